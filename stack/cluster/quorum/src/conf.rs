//! Parses the syntax of `corosync.conf`.

use fencelab_base::encoding::{INVALID_BYTE, has_invalid_byte};

use crate::NODES_MAX;

const DEPTH_MAX: usize = 16;

/// An error in a `corosync.conf`.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum ConfigError {
    /// A line goes on after the brace that opens a section.
    #[error("line {0}: corosync allows nothing after `{{`; move the rest to the next line")]
    TextAfterBrace(usize),
    /// Sections are nested too deeply.
    #[error("line {0}: sections are nested deeper than {DEPTH_MAX}")]
    TooDeep(usize),
    /// A closing brace has no open section.
    #[error("line {0}: this `}}` closes no section")]
    StrayBrace(usize),
    /// A line is neither an option nor a brace.
    #[error("line {0}: expected `name: value`, `name {{` or `}}`; a comment starts with `#`")]
    BadLine(usize),
    /// A line that is no comment has an invalid byte.
    #[error("line {0}: {INVALID_BYTE}")]
    InvalidByte(usize),
    /// The section with this line and name is not closed.
    #[error("line {0}: the section `{1}` lacks its `}}`")]
    OpenSection(usize, String),
    /// An option has a value that is not understood.
    #[error("line {line}: {name} must be {expected}, not {value:?}")]
    BadValue {
        /// The line of the option.
        line: usize,
        /// Its name.
        name: String,
        /// Its value.
        value: String,
        /// The values that it can have.
        expected: &'static str,
    },
    /// The option with this path is missing or empty.
    #[error("the option {0} is missing")]
    MissingOption(&'static str),
    /// The file does not load votequorum.
    #[error(
        "every partition is always quorate, because the section `quorum` lacks `provider: corosync_votequorum` (in lower case)"
    )]
    NoVotequorum,
    /// There are no nodes, or too many.
    #[error("the section `nodelist` must have 1 to {NODES_MAX} nodes")]
    NodeCount,
    /// The node in this line has no id, and no IPv4 address to make one from.
    #[error("line {0}: the node needs a nodeid")]
    MissingNodeId(usize),
    /// The node in this line repeats an id.
    #[error("line {0}: an earlier node has the nodeid {1}, too")]
    DuplicateNodeId(usize, u32),
    /// Options do not fit together.
    #[error(transparent)]
    Conflict(#[from] OptionConflict),
}

/// A conflict between options that are each valid alone.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum OptionConflict {
    #[error(
        "corosync refuses a device together with two_node, last_man_standing, auto_tie_breaker or allow_downscale"
    )]
    DeviceWithSpecialRule,
    #[error("with an odd number of votes, auto_tie_breaker and last_man_standing need wait_for_all")]
    OddVotesWithoutWaiting,
    #[error("expected_votes must exceed the votes of the device by 2 or more")]
    DeviceTooHeavy,
    #[error("with expected_votes or quorum_votes, the section `device` needs `votes`")]
    DeviceVotesUnknown,
    #[error(
        "corosync-qdevice does not start with ffsplit, its default algorithm, unless the section `device` has `votes: 1` and each node has one vote"
    )]
    FfsplitVotes,
    #[error("corosync-qdevice does not start without a section `nodelist`")]
    DeviceWithoutNodeList,
    #[error("the tie_breaker of the device is not the nodeid of any node")]
    UnknownTieBreaker,
    #[error(
        "the model heuristics needs `exec_NAME: COMMAND` in the section `heuristics`, whose mode must not be off"
    )]
    NoHeuristics,
}

/// Parses a boolean as corosync-qdevice does.
pub(crate) fn parse_switch(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "on" | "yes" | "1" => Some(true),
        "off" | "no" | "0" => Some(false),
        _ => None,
    }
}

/// A section of `corosync.conf` with its options and subsections, or the whole file.
#[derive(Debug, Default)]
pub struct ConfSection {
    name: String,
    pub(crate) line: usize,
    options: Vec<ConfOption>,
    sections: Vec<ConfSection>,
}

/// A line of the form `name: value`.
#[derive(Debug)]
struct ConfOption {
    name: String,
    value: String,
    line: usize,
}

impl ConfSection {
    /// Reads a file.
    ///
    /// # Errors
    /// corosync would refuse its syntax, or an option has an invalid byte.
    pub fn parse(text: &str) -> Result<Self, ConfigError> {
        let mut current = Self::default();
        let mut outer = Vec::new();
        for (line, text) in (1..).zip(text.lines().map(str::trim)) {
            if text.is_empty() || text.starts_with('#') {
                continue;
            }
            if has_invalid_byte(text) {
                return Err(ConfigError::InvalidByte(line));
            }
            if let Some((name, rest)) = text.split_once('{') {
                if !rest.is_empty() {
                    return Err(ConfigError::TextAfterBrace(line));
                }
                if outer.len() == DEPTH_MAX {
                    return Err(ConfigError::TooDeep(line));
                }
                outer.push(std::mem::replace(
                    &mut current,
                    Self { name: name.trim().to_owned(), line, ..Self::default() },
                ));
            } else if let Some((name, value)) = text.split_once(':') {
                current.options.push(ConfOption {
                    name: name.trim().to_owned(),
                    value: value.trim().to_owned(),
                    line,
                });
            } else if text == "}" {
                let parent = outer.pop().ok_or(ConfigError::StrayBrace(line))?;
                let closed = std::mem::replace(&mut current, parent);
                current.sections.push(closed);
            } else {
                return Err(ConfigError::BadLine(line));
            }
        }
        if !outer.is_empty() {
            return Err(ConfigError::OpenSection(current.line, current.name));
        }
        Ok(current)
    }

    /// Returns the sections at a path such as `nodelist.node`.
    #[must_use]
    pub fn sections(&self, path: &str) -> Vec<&Self> {
        path.split_terminator('.').fold(vec![self], |found, name| {
            found
                .into_iter()
                .flat_map(|section| &section.sections)
                .filter(|section| section.name == name)
                .collect()
        })
    }

    /// Returns the names and values of this section's own options.
    pub fn options(&self) -> impl Iterator<Item = (&str, &str)> {
        self.options.iter().map(|option| (option.name.as_str(), option.value.as_str()))
    }

    /// Returns the option at a path. If there are several, it is the last.
    fn option(&self, path: &str) -> Option<&ConfOption> {
        let (section, name) = path.rsplit_once('.').unwrap_or(("", path));
        self.sections(section)
            .into_iter()
            .flat_map(|section| &section.options)
            .rfind(|option| option.name == name)
    }

    /// Returns the value at a path such as `totem.cluster_name`.
    #[must_use]
    pub fn get(&self, path: &str) -> Option<&str> {
        self.option(path).map(|option| option.value.as_str())
    }

    /// Returns a value as a number.
    ///
    /// # Errors
    /// It is something else.
    pub fn number(&self, path: &str) -> Result<Option<u32>, ConfigError> {
        self.read(path, "a number", |text| text.parse().ok())
    }

    /// Returns a value that `parse` understands. `expected` describes those values for the error.
    pub(crate) fn read<T>(
        &self,
        path: &str,
        expected: &'static str,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<Option<T>, ConfigError> {
        let Some(ConfOption { name, value, line }) = self.option(path) else { return Ok(None) };
        let error =
            || ConfigError::BadValue { line: *line, name: name.clone(), value: value.clone(), expected };
        parse(value).map(Some).ok_or_else(error)
    }

    /// Returns a value that must be there and must not be empty.
    pub(crate) fn required(&self, path: &'static str) -> Result<String, ConfigError> {
        self.get(path)
            .filter(|value| !value.is_empty())
            .map(str::to_owned)
            .ok_or(ConfigError::MissingOption(path))
    }

    /// Returns the names of the options and sections within the sections at a path.
    pub(crate) fn names_within(&self, path: &str) -> impl Iterator<Item = &str> {
        self.sections(path).into_iter().flat_map(|section| {
            section
                .options()
                .map(|(name, _)| name)
                .chain(section.sections.iter().map(|inner| inner.name.as_str()))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_syntax_is_refused_with_its_line() {
        for (text, error) in [
            ("a { b: 1 }", ConfigError::TextAfterBrace(1)),
            (&"a {\n".repeat(17), ConfigError::TooDeep(17)),
            ("a {\n}\n}", ConfigError::StrayBrace(3)),
            ("# comment\n\n// comment", ConfigError::BadLine(3)),
            ("# K\u{fffd}ln\nname: k\u{fffd}ln", ConfigError::InvalidByte(2)),
            ("a {\nb {\n}", ConfigError::OpenSection(1, "a".to_owned())),
        ] {
            assert_eq!(ConfSection::parse(text).unwrap_err(), error);
        }
    }

    #[test]
    fn the_last_value_of_a_path_counts() {
        let file = ConfSection::parse("a {\nn: 1\nurl: http://x:1\n}\na {\nn: 2\nempty:\n}").unwrap();
        assert_eq!(file.number("a.n"), Ok(Some(2)));
        assert_eq!(file.number("n"), Ok(None));
        assert_eq!(file.get("a.url"), Some("http://x:1"));
        assert_eq!(file.required("a.empty"), Err(ConfigError::MissingOption("a.empty")));
        assert_eq!(
            file.number("a.empty").unwrap_err().to_string(),
            "line 7: empty must be a number, not \"\""
        );
    }
}
