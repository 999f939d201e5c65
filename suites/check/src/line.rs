//! A line of a report's text, before it is fitted to a terminal.

/// One line of a report. Its texts may come from outside, so the caller makes them harmless.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct TextLine {
    /// The label or the indentation. If the text is wrapped, its further lines are indented as much.
    pub prefix: String,
    /// What follows the prefix.
    pub text: String,
    /// Whether it is a command or a quotation, which must stay whole.
    pub is_verbatim: bool,
}

impl TextLine {
    pub(crate) fn prose(prefix: &str, text: impl Into<String>) -> Self {
        Self { prefix: prefix.to_owned(), text: text.into(), is_verbatim: false }
    }

    pub(crate) fn verbatim(prefix: &str, text: impl Into<String>) -> Self {
        Self { is_verbatim: true, ..Self::prose(prefix, text) }
    }

    /// Returns an empty line and a heading.
    pub(crate) fn heading(text: impl Into<String>) -> Vec<Self> {
        vec![Self::default(), Self::prose("", text)]
    }
}
