//! Dialects for command lines, which are described entirely by data.

use super::{
    dialect::{ConsoleDialect, no_such_order},
    pattern::OutputEnding,
    plug::{self, ConsolePlug, PlugNotation},
    reading::{PlugRow, RefusalPatterns, RowFormat},
    step::ConsoleInput,
    talk::ConsoleDialogue,
    terminal::PagerPrompt,
};
use crate::{
    failure::{AgentFailure, FailedStep},
    fence::{ListedOutlet, PowerState, WantedState},
};

/// A query: the inputs to send, the way to parse the answer to the last one, and the inputs that return to
/// the prompt.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ConsoleQuery {
    pub(crate) ask: &'static [ConsoleInput],
    pub(crate) rows: RowFormat,
    pub(crate) back: &'static [ConsoleInput],
}

impl ConsoleQuery {
    pub(crate) const fn new(ask: &'static [ConsoleInput], rows: RowFormat) -> Self {
        Self { ask, rows, back: &[] }
    }

    pub(crate) const fn back(self, back: &'static [ConsoleInput]) -> Self {
        Self { back, ..self }
    }
}

/// The way to switch a console to English when it answers in another language.
///
/// The agent switches only after such an answer. A console that speaks English gets no further commands, which a restricted
/// shell or the guard of a hardware lab might refuse.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LanguageSwitch {
    /// Returns whether the answer to a query is in English. It need not recognise refusals.
    pub(crate) is_english: fn(&str) -> bool,
    pub(crate) inputs: &'static [ConsoleInput],
}

/// A dialect that consists of queries and orders on a command line.
pub(crate) struct LineDialect {
    pub(crate) start: &'static [ConsoleInput],
    pub(crate) power: ConsoleQuery,
    /// The query for all plugs, or `None` if the device has none.
    pub(crate) list: Option<ConsoleQuery>,
    pub(crate) on: &'static [ConsoleInput],
    pub(crate) off: &'static [ConsoleInput],
    pub(crate) cycle: Option<&'static [ConsoleInput]>,
    pub(crate) refusals: RefusalPatterns,
    /// Questions that interrupt the output, each with the agent's reply.
    pub(crate) pagers: &'static [(&'static str, &'static str)],
    /// Whether orders name the plug by the `id` of its row.
    pub(crate) orders_by_id: bool,
    /// The notation of the plugs in the list.
    pub(crate) notation: PlugNotation,
    pub(crate) language: Option<LanguageSwitch>,
    pub(crate) quit: &'static [&'static str],
}

impl LineDialect {
    /// Returns a dialect with one query for the state, and one order each for on and off.
    pub(crate) const fn new(
        power: ConsoleQuery,
        on: &'static [ConsoleInput],
        off: &'static [ConsoleInput],
        quit: &'static [&'static str],
    ) -> Self {
        Self {
            start: &[],
            power,
            list: None,
            on,
            off,
            cycle: None,
            refusals: RefusalPatterns { line: None, absent: None, taken: None },
            pagers: &[],
            orders_by_id: false,
            notation: PlugNotation::Word,
            language: None,
            quit,
        }
    }

    /// Declares that the answer to the query for a state has the states of all plugs.
    pub(crate) const fn lists_all(self) -> Self {
        Self { list: Some(self.power), ..self }
    }

    /// Sets a separate query for the list of plugs.
    pub(crate) const fn lists(self, list: ConsoleQuery) -> Self {
        Self { list: Some(list), ..self }
    }

    /// Sets the inputs that prepare a session.
    pub(crate) const fn starts(self, start: &'static [ConsoleInput]) -> Self {
        Self { start, ..self }
    }

    /// Sets the order for a power cycle.
    pub(crate) const fn cycles(self, cycle: &'static [ConsoleInput]) -> Self {
        Self { cycle: Some(cycle), ..self }
    }

    /// Sets the lines with which the device refuses commands.
    pub(crate) const fn refuses(self, refusals: RefusalPatterns) -> Self {
        Self { refusals, ..self }
    }

    /// Sets the questions that interrupt the output, and the replies to them.
    pub(crate) const fn pages(self, pagers: &'static [(&'static str, &'static str)]) -> Self {
        Self { pagers, ..self }
    }

    /// Makes orders name the plug by the `id` of its row.
    pub(crate) const fn orders_by_id(self) -> Self {
        Self { orders_by_id: true, ..self }
    }

    /// Sets the notation of the plugs in the list.
    pub(crate) const fn list_notation(self, notation: PlugNotation) -> Self {
        Self { notation, ..self }
    }

    /// Declares that the console may answer in another language.
    pub(crate) const fn switches_language(self, language: LanguageSwitch) -> Self {
        Self { language: Some(language), ..self }
    }

    fn pagers(&self) -> Vec<PagerPrompt> {
        self.pagers
            .iter()
            .map(|(pattern, reply)| PagerPrompt { ending: OutputEnding::distinctive(pattern), reply })
            .collect()
    }

    /// Sends a query and returns to the prompt. Names in rows may contain any words, so only an answer
    /// without rows is checked for a refusal.
    fn ask(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        query: &ConsoleQuery,
        plug: &ConsolePlug,
    ) -> Result<String, AgentFailure> {
        let pagers = self.pagers();
        let Some((last, leading_inputs)) = query.ask.split_last() else { return Ok(String::new()) };
        talk.send_all(leading_inputs, plug, &self.refusals, &pagers)?;
        let line = talk.fill(last.line, plug);
        let mut answer = talk.send(&last.may_fail(), plug, &self.refusals, &pagers)?;
        if let Some(language) = &self.language
            && !(language.is_english)(&answer.text)
        {
            self.refusals.check(&answer.text, &plug.name, &line)?;
            talk.send_all(language.inputs, plug, &self.refusals, &pagers)?;
            answer = talk.send(&last.may_fail(), plug, &self.refusals, &pagers)?;
        }
        if query.rows.read(&answer.text).rows.is_empty() {
            self.refusals.check(&answer.text, &plug.name, &line)?;
        }
        talk.send_all(query.back, plug, &self.refusals, &pagers)?;
        Ok(answer.text)
    }

    /// Queries the state of each outlet.
    pub(crate) fn ask_each(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        outlets: &mut [ListedOutlet],
    ) -> Result<(), AgentFailure> {
        for outlet in outlets {
            // A plug whose name cannot be sent safely is not queried.
            if let Ok(plug) = self.notation.parse_plug(&outlet.plug, false) {
                outlet.state = self.power(talk, &plug)?;
            }
        }
        Ok(())
    }

    fn row(&self, talk: &mut ConsoleDialogue<'_, '_>, plug: &ConsolePlug) -> Result<PlugRow, AgentFailure> {
        let answer = self.ask(talk, &self.power, plug)?;
        self.power.rows.find(&answer, plug)
    }

    /// Sends the inputs of an order. With `orders_by_id`, it first reads the plug's row to find its `id`.
    fn order(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        inputs: &[ConsoleInput],
        plug: &ConsolePlug,
    ) -> Result<(), AgentFailure> {
        let mut plug = plug.clone();
        if self.orders_by_id {
            let row = self.row(talk, &plug)?;
            let id = row.id.or(row.plug).and_then(|id| plug::word(&id));
            plug.written = id.ok_or_else(|| {
                AgentFailure::transient(
                    FailedStep::Command,
                    format!("plug {}: the device does not tell its number", plug.name),
                )
            })?;
        }
        let pagers = self.pagers();
        for input in inputs {
            let answer = talk.send(input, &plug, &self.refusals, &pagers)?;
            // Only the order itself must be confirmed, not the inputs that lead to it or back.
            if input.slow && input.until.is_none() {
                self.refusals.check_order(&answer.text, &plug.name, &talk.fill(input.line, &plug))?;
            }
        }
        Ok(())
    }
}

impl ConsoleDialect for LineDialect {
    fn start(&self, talk: &mut ConsoleDialogue<'_, '_>) -> Result<(), AgentFailure> {
        talk.send_all(self.start, &ConsolePlug::default(), &self.refusals, &self.pagers())?;
        Ok(())
    }

    fn power(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        plug: &ConsolePlug,
    ) -> Result<PowerState, AgentFailure> {
        Ok(self.row(talk, plug)?.state)
    }

    fn set(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        plug: &ConsolePlug,
        wanted: WantedState,
    ) -> Result<(), AgentFailure> {
        let inputs = match wanted {
            WantedState::On => self.on,
            WantedState::Off => self.off,
        };
        self.order(talk, inputs, plug)
    }

    fn cycle(&self, talk: &mut ConsoleDialogue<'_, '_>, plug: &ConsolePlug) -> Result<(), AgentFailure> {
        self.order(talk, self.cycle.ok_or_else(no_such_order)?, plug)
    }

    fn list(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        states: bool,
    ) -> Result<Option<Vec<ListedOutlet>>, AgentFailure> {
        let Some(list) = &self.list else { return Ok(None) };
        let answer = self.ask(talk, list, &ConsolePlug::default())?;
        let mut outlets = list.rows.read(&answer).outlets();
        // The list shows states only if the pattern of its rows has the group `state`.
        let list_has_states = list.rows.row.contains("<state>");
        if states && !list_has_states {
            self.ask_each(talk, &mut outlets)?;
        }
        Ok(Some(outlets))
    }

    fn quit(&self) -> &'static [&'static str] {
        self.quit
    }
}
