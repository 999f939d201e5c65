//! The single inputs from which dialects build their queries and orders.

/// One input for a console, and the output that must follow it.
///
/// The input may contain `{plug}`, which becomes the plug in the dialect's notation, and the other
/// placeholders that [`ConsoleDialogue`](super::talk::ConsoleDialogue) fills in.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ConsoleInput {
    /// The line.
    pub(crate) line: &'static str,
    /// Whether the input is sent without a line ending, as the keys of some menus are.
    pub(crate) bare: bool,
    /// The pattern that ends the output, or `None` for the prompt. It may contain `{plug}`, too.
    pub(crate) until: Option<&'static str>,
    /// The line to send if the prompt comes instead of `until`. Without it, that prompt is a refusal.
    pub(crate) otherwise: Option<&'static str>,
    /// Whether the input changes the prompt. If `until` is set, it then becomes the only prompt.
    pub(crate) new_prompt: bool,
    /// Whether a refusal is ignored.
    pub(crate) may_fail: bool,
    /// Whether the input is an order, whose answer may come only after the power has changed.
    pub(crate) slow: bool,
}

impl ConsoleInput {
    /// Returns a line after which the device prompts again.
    pub(crate) const fn line(line: &'static str) -> Self {
        Self {
            line,
            bare: false,
            until: None,
            otherwise: None,
            new_prompt: false,
            may_fail: false,
            slow: false,
        }
    }

    /// Returns a key, which is sent without a line ending.
    pub(crate) const fn key(line: &'static str) -> Self {
        Self { bare: true, ..Self::line(line) }
    }

    /// Sets the pattern that ends the output in place of the prompt.
    pub(crate) const fn until(self, pattern: &'static str) -> Self {
        Self { until: Some(pattern), ..self }
    }

    /// Sets the line to send if the prompt comes instead.
    pub(crate) const fn otherwise(self, line: &'static str) -> Self {
        Self { otherwise: Some(line), ..self }
    }

    /// Declares that the input changes the prompt.
    pub(crate) const fn new_prompt(self) -> Self {
        Self { new_prompt: true, ..self }
    }

    /// Ignores a refusal.
    pub(crate) const fn may_fail(self) -> Self {
        Self { may_fail: true, ..self }
    }

    /// Allows the answer to take as long as a change of power.
    pub(crate) const fn slow(self) -> Self {
        Self { slow: true, ..self }
    }
}
