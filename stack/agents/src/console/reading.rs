//! Parses power states and refusals from the answers of a console, by patterns that each dialect provides.

use super::{
    pattern::{contains_pattern, line_with, whole_line_regex},
    plug::ConsolePlug,
    text::one_line,
};
use crate::{
    failure::{AgentFailure, FailedStep, FailureKind},
    fence::{ListedOutlet, PowerState},
};

/// A device's words for on and off. Case is ignored, and any other word is an unknown state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StateWords {
    pub(crate) on: &'static [&'static str],
    pub(crate) off: &'static [&'static str],
}

/// The words that most devices use.
pub(crate) const ON_OFF: StateWords = StateWords { on: &["on"], off: &["off"] };

impl StateWords {
    /// Returns the state that a word means.
    pub(crate) fn read(self, word: &str) -> PowerState {
        let word = word.trim();
        let is_one_of = |words: &[&str]| words.iter().any(|known| known.eq_ignore_ascii_case(word));
        match (is_one_of(self.on), is_one_of(self.off)) {
            (true, false) => PowerState::On,
            (false, true) => PowerState::Off,
            _ => PowerState::Unknown(format!(
                "the device says {:?}, which is neither on nor off",
                one_line(word)
            )),
        }
    }
}

/// The way in which the group `state` of a row becomes a power state.
#[derive(Clone, Copy, Debug)]
pub(crate) enum StateParser {
    /// It is looked up in the device's words.
    Words(StateWords),
    /// A function interprets it.
    Code(fn(&str) -> PowerState),
}

/// The format of the rows that show states in an answer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RowFormat {
    /// The pattern of a whole row, without surrounding blanks. It has the group `state`, and `plug` if the
    /// row names its plug. The optional groups are `name` (an alias), `id` (the plug's name in orders) and
    /// `same` (which must equal `plug`).
    pub(crate) row: &'static str,
    /// The line above the first row, for tables that may be preceded by text that looks like a row. Without
    /// that line, the answer has no table.
    pub(crate) below: Option<&'static str>,
    /// The pattern of lines that name the plug of the whole answer in the group `plug`, for example by its
    /// name and by its number. One of them must name the requested plug.
    pub(crate) about: Option<&'static str>,
    /// Whether an answer without such a line is invalid.
    pub(crate) names_itself: bool,
    /// Whether the plug may be given by the group `id` or `name`, too.
    pub(crate) by_name: bool,
    pub(crate) state_parser: StateParser,
}

impl RowFormat {
    /// Returns a format whose rows are recognized by their pattern alone.
    pub(crate) const fn new(row: &'static str, words: StateWords) -> Self {
        Self {
            row,
            below: None,
            about: None,
            names_itself: false,
            by_name: false,
            state_parser: StateParser::Words(words),
        }
    }

    /// Requires this line above the rows.
    pub(crate) const fn below(self, line: &'static str) -> Self {
        Self { below: Some(line), ..self }
    }

    /// Sets the lines that name the plug of the answer, if the device prints them.
    pub(crate) const fn about(self, line: &'static str) -> Self {
        Self { about: Some(line), ..self }
    }

    /// Sets the lines that name the plug of the answer, and requires one.
    pub(crate) const fn names_itself(self, line: &'static str) -> Self {
        Self { about: Some(line), names_itself: true, ..self }
    }

    /// Allows the plug to be given by its alias or its id.
    pub(crate) const fn by_name(self) -> Self {
        Self { by_name: true, ..self }
    }

    /// Sets a function that interprets the state in place of words.
    pub(crate) const fn with_state_parser(self, state_parser: fn(&str) -> PowerState) -> Self {
        Self { state_parser: StateParser::Code(state_parser), ..self }
    }

    fn parse_state(&self, state: &str) -> PowerState {
        match self.state_parser {
            StateParser::Words(words) => words.read(state),
            StateParser::Code(state_parser) => state_parser(state),
        }
    }

    /// Parses the rows of an answer.
    pub(crate) fn read(&self, answer: &str) -> PlugTable {
        let row = whole_line_regex(self.row);
        let mut in_table = self.below.is_none();
        let mut rows = Vec::new();
        for line in answer.lines().map(str::trim).filter(|line| !line.is_empty()) {
            if !in_table {
                in_table = self.below.is_some_and(|below| contains_pattern(below, line));
                continue;
            }
            let Some(found) = row.captures(line) else { continue };
            let group = |name: &str| found.name(name).map(|found| found.as_str().trim().to_owned());
            let mut state = match group("state") {
                Some(word) => self.parse_state(&word),
                None => not_asked(),
            };
            let plug = group("plug");
            if let (Some(same), Some(plug)) = (group("same"), &plug)
                && same != *plug
            {
                state = PowerState::Unknown(format!(
                    "the row {:?} gives two numbers, so what it is about is not sure",
                    one_line(line)
                ));
            }
            rows.push(PlugRow { plug, name: group("name").unwrap_or_default(), id: group("id"), state });
        }
        PlugTable { rows, has_heading: in_table, by_name: self.by_name }
    }

    /// Returns what an answer reports about one plug. The state is unknown if the answer names only other
    /// plugs (see `about`), or has rows but names no plug although it must (see `names_itself`).
    pub(crate) fn find(&self, answer: &str, plug: &ConsolePlug) -> Result<PlugRow, AgentFailure> {
        if let Some(about) = self.about {
            let about = whole_line_regex(about);
            let plug_in_line =
                |line: &str| Some(about.captures(line.trim())?.name("plug")?.as_str().trim().to_owned());
            let named: Vec<String> = answer.lines().filter_map(plug_in_line).collect();
            let is_requested = |name: &String| *name == plug.name || *name == plug.written;
            match named.first() {
                Some(other) if !named.iter().any(is_requested) => {
                    let why = format!(
                        "asked for plug {}, the device answers about {:?}",
                        plug.name,
                        one_line(other)
                    );
                    return Ok(PlugRow::unknown(why));
                }
                None if self.names_itself && !self.read(answer).rows.is_empty() => {
                    return Ok(PlugRow::unknown("the answer does not say what it is about".to_owned()));
                }
                _ => {}
            }
        }
        self.read(answer).find(answer, &plug.name)
    }
}

/// The contents of the row of one plug.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct PlugRow {
    pub(crate) plug: Option<String>,
    pub(crate) name: String,
    pub(crate) id: Option<String>,
    pub(crate) state: PowerState,
}

impl PlugRow {
    fn unknown(why: String) -> Self {
        Self { plug: None, name: String::new(), id: None, state: PowerState::Unknown(why) }
    }
}

/// The parsed rows of an answer.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct PlugTable {
    pub(crate) rows: Vec<PlugRow>,
    /// Whether the beginning of the table was seen.
    pub(crate) has_heading: bool,
    pub(crate) by_name: bool,
}

impl PlugTable {
    /// Returns the row of a plug. A plug with two rows is unknown. A plug counts as absent only if the table
    /// has other rows.
    pub(crate) fn find(&self, answer: &str, plug: &str) -> Result<PlugRow, AgentFailure> {
        let rows_where = |predicate: &dyn Fn(&PlugRow) -> bool| {
            self.rows.iter().filter(|row| predicate(row)).cloned().collect::<Vec<PlugRow>>()
        };
        // A row that names no plug is about the plug that was queried.
        let mut found = rows_where(&|row| row.plug.as_deref().is_none_or(|row_plug| row_plug == plug));
        if found.is_empty() && self.by_name {
            found = rows_where(&|row| row.id.as_deref() == Some(plug));
        }
        if found.is_empty() && self.by_name {
            found = rows_where(&|row| row.name == plug);
        }
        match found.as_slice() {
            [row] => Ok(row.clone()),
            [] if self.has_heading && !self.rows.is_empty() => {
                let labels =
                    self.rows.iter().flat_map(|row| [row.plug.as_ref(), row.id.as_ref(), Some(&row.name)]);
                Err(not_listed(plug, labels.flatten()))
            }
            [] => Ok(PlugRow::unknown(match answer.lines().map(one_line).find(|line| !line.is_empty()) {
                Some(line) => format!("nothing in the answer tells the state; it begins with {line:?}"),
                None => "the answer is empty".to_owned(),
            })),
            several => {
                Ok(PlugRow::unknown(format!("{} rows of the answer tell a state of it", several.len())))
            }
        }
    }

    /// Converts the rows to a list of plugs.
    pub(crate) fn outlets(self) -> Vec<ListedOutlet> {
        let outlet = |row: PlugRow| Some(ListedOutlet { plug: row.plug?, alias: row.name, state: row.state });
        self.rows.into_iter().filter_map(outlet).collect()
    }
}

/// Returns the placeholder for a state that was not queried.
pub(crate) fn not_asked() -> PowerState {
    PowerState::Unknown("the device was not asked for it".to_owned())
}

/// Returns the failure for a plug that no row of a whole list matches.
///
/// If the list has it as a name, in another case or without leading zeros, the plug exists, and `missing_as_off` must not take
/// it for off.
pub(crate) fn not_listed<'a>(plug: &str, mut labels: impl Iterator<Item = &'a String>) -> AgentFailure {
    let normalize = |text: &str| text.trim_start_matches('0').to_lowercase();
    match labels.find(|label| !label.is_empty() && normalize(label) == normalize(plug)) {
        Some(label) => {
            let message = format!(
                "plug {plug}: the device lists {:?}; give the plug as `list` prints it in its first column",
                one_line(label)
            );
            AgentFailure::permanent(FailedStep::Command, message)
        }
        None => absent(plug, "the device lists other plugs, and not this one"),
    }
}

/// Returns the failure for a plug that the device does not know.
pub(crate) fn absent(plug: &str, message: &str) -> AgentFailure {
    AgentFailure {
        step: FailedStep::Command,
        message: format!("plug {plug}: {message}"),
        code: None,
        kind: FailureKind::Absent,
    }
}

/// The patterns of the lines with which a device refuses or accepts a command.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RefusalPatterns {
    /// A line that refuses a command.
    pub(crate) line: Option<&'static str>,
    /// A line that says that there is no such plug.
    pub(crate) absent: Option<&'static str>,
    /// A line that the answer to each accepted order has.
    pub(crate) taken: Option<&'static str>,
}

impl RefusalPatterns {
    /// Returns the patterns of a device that refuses with this line.
    pub(crate) const fn line(line: &'static str) -> Self {
        Self { line: Some(line), absent: None, taken: None }
    }

    /// Sets the line that reports that there is no such plug.
    pub(crate) const fn absent(self, line: &'static str) -> Self {
        Self { absent: Some(line), ..self }
    }

    /// Sets the line that the answer to each accepted order has.
    pub(crate) const fn taken(self, line: &'static str) -> Self {
        Self { taken: Some(line), ..self }
    }

    /// Fails if an answer refuses the command.
    pub(crate) fn check(&self, answer: &str, plug: &str, command: &str) -> Result<(), AgentFailure> {
        if let Some(line) = self.absent.and_then(|absent| line_with(absent, answer)) {
            return Err(absent(plug, &format!("the device answers {:?}", one_line(line))));
        }
        if let Some(line) = self.line.and_then(|refused| line_with(refused, answer)) {
            let message = format!("the device answers {:?} to {:?}", one_line(line), one_line(command));
            return Err(AgentFailure::permanent(FailedStep::Command, message));
        }
        Ok(())
    }

    /// Fails unless an answer accepts the order.
    pub(crate) fn check_order(&self, answer: &str, plug: &str, command: &str) -> Result<(), AgentFailure> {
        self.check(answer, plug, command)?;
        match self.taken {
            Some(taken) if line_with(taken, answer).is_none() => {
                let message = format!("the device does not confirm {:?}", one_line(command));
                Err(AgentFailure::transient(FailedStep::Command, message))
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plug(name: &str) -> ConsolePlug {
        ConsolePlug { name: name.to_owned(), written: format!("/system1/outlet{name}"), switch: None }
    }

    const ROWS: RowFormat = RowFormat::new(r"(?P<plug>\d+): (?P<name>.*): (?P<state>\S+)", ON_OFF);
    const ANSWER: &str =
        "\nE000: Success\n 1: web: On\n 11: db: Off\n 12: odd: Wait\n 13: a: On\n 13: b: Off\n";

    fn state(plug: &str) -> PowerState {
        ROWS.find(ANSWER, &self::plug(plug)).unwrap().state
    }

    #[test]
    fn only_the_word_for_off_is_off_and_only_of_the_very_plug() {
        assert_eq!(state("1"), PowerState::On);
        assert_eq!(state("11"), PowerState::Off);
        assert!(matches!(state("12"), PowerState::Unknown(_)));
        assert!(matches!(state("13"), PowerState::Unknown(_)), "two rows");
        assert_eq!(ROWS.find(ANSWER, &plug("2")).unwrap_err().kind, FailureKind::Absent);
        assert_eq!(ROWS.find(ANSWER, &plug("web")).unwrap_err().kind, FailureKind::Permanent, "not by name");
        assert_eq!(
            ROWS.find(ANSWER, &plug("01")).unwrap_err().kind,
            FailureKind::Permanent,
            "but not missing"
        );
        assert_eq!(ROWS.by_name().find(ANSWER, &plug("db")).unwrap().state, PowerState::Off);
        for nothing in ["", "\n", "1: web: Off or so", "x 1: web: Off", "E102: Parameter Error"] {
            assert!(
                matches!(ROWS.find(nothing, &plug("1")).unwrap().state, PowerState::Unknown(_)),
                "{nothing:?}"
            );
        }
    }

    #[test]
    fn a_table_begins_where_it_begins() {
        let rows = RowFormat::new(r"(?P<plug>\S+)\s+(?P<state>\S+)", ON_OFF).below("^NAME +STATE$");
        let answer = "b off\nNAME STATE\na on\n";
        assert_eq!(rows.find(answer, &plug("a")).unwrap().state, PowerState::On);
        assert_eq!(rows.find(answer, &plug("b")).unwrap_err().kind, FailureKind::Absent);
        assert!(matches!(rows.find("a off", &plug("a")).unwrap().state, PowerState::Unknown(_)), "no table");
        assert!(
            matches!(rows.find("NAME STATE\n", &plug("a")).unwrap().state, PowerState::Unknown(_)),
            "an empty table"
        );
    }

    #[test]
    fn an_answer_about_another_plug_is_none() {
        let rows = RowFormat::new(r"Power: (?P<state>\S+)", ON_OFF).about(r"Blade #(?P<plug>\d+) Status.*");
        assert_eq!(rows.find("Blade #3 Status\nPower: Off", &plug("3")).unwrap().state, PowerState::Off);
        assert!(matches!(
            rows.find("Blade #3 Status\nPower: Off", &plug("13")).unwrap().state,
            PowerState::Unknown(_)
        ));
        assert_eq!(rows.find("Power: Off", &plug("3")).unwrap().state, PowerState::Off, "it does not say");
        let named =
            RowFormat::new(r"State: (?P<state>\S+)", ON_OFF).names_itself(r"(?:Name|UUID): (?P<plug>.*)");
        assert_eq!(named.find("Name: a\nUUID: 3\nState: off", &plug("3")).unwrap().state, PowerState::Off);
        for other in ["State: off", "Name: a\nUUID: 4\nState: off"] {
            assert!(
                matches!(named.find(other, &plug("3")).unwrap().state, PowerState::Unknown(_)),
                "{other}"
            );
        }
        let path = RowFormat::new(r"is (?P<state>\S+)", ON_OFF).about(r"(?P<plug>/system1/outlet\d+)");
        assert_eq!(path.find("/system1/outlet3\nis off", &plug("3")).unwrap().state, PowerState::Off);
        let same = RowFormat::new(r"(?P<plug>\d+) (?P<same>\d+) (?P<state>\S+)", ON_OFF);
        assert_eq!(same.find("4 4 off", &plug("4")).unwrap().state, PowerState::Off);
        assert!(matches!(same.find("4 5 off", &plug("4")).unwrap().state, PowerState::Unknown(_)));
    }

    #[test]
    fn refusals() {
        let refusals = RefusalPatterns::line("^E1").absent("no such").taken("^E000");
        assert!(refusals.check_order("E000: Success", "1", "x").is_ok());
        assert!(refusals.check_order("", "1", "x").unwrap_err().is_transient());
        assert!(!refusals.check("\nE102: Parameter Error", "1", "x").unwrap_err().is_transient());
        assert_eq!(refusals.check("no such plug", "1", "x").unwrap_err().kind, FailureKind::Absent);
    }
}
