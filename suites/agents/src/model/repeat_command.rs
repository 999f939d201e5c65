//! The command that repeats a finding. It is a value until a report shows it or stores it.

use std::fmt;

use fencelab_base::shell::{UnclosedQuote, shell_quote, split_words};
use serde::{Deserialize, Serialize};

/// The option that names the agent.
const AGENT: &str = "--agent";
/// The option whose value is always shown in quotes, so that a user can add parentheses to it.
const FAULT: &str = "--fault";
/// The word before a user's own command.
const END_OF_OPTIONS: &str = "--";

/// A call of fencelab, such as `fencelab test apc/rpdu --agent fence_apc_snmp --fault 'drop'`.
///
/// It is displayed as a line for a shell. Reports store that line, and it is parsed when they are read.
#[derive(Clone, Debug, Default, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(from = "String", into = "String")]
pub struct RepeatCommand {
    /// The program and its verb.
    head: Vec<String>,
    /// The id or the path that follows the verb.
    device: Option<String>,
    arguments: Vec<Argument>,
    /// The user's own command, if that was tested in place of an agent.
    tested_command: Vec<String>,
}

#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Argument {
    /// A flag, or a word that belongs to no option.
    Word(String),
    /// An option with its value. If it `is_joined`, it is one word: `--name=value`.
    Option { name: String, value: String, is_joined: bool },
}

impl RepeatCommand {
    /// Creates `fencelab test DEVICE`.
    pub(crate) fn test(device: &str) -> Self {
        let head = vec!["fencelab".to_owned(), "test".to_owned()];
        Self { head, device: Some(device.to_owned()), ..Self::default() }
    }

    /// Creates a command from its unquoted words. The first word is the program.
    pub fn from_words(words: impl IntoIterator<Item = String>) -> Self {
        let mut words = words.into_iter().peekable();
        let head = words.by_ref().take(2).collect();
        let device = words.next_if(|word| !word.starts_with('-'));

        let mut command = Self { head, device, ..Self::default() };
        command.add_words(words);
        command
    }

    /// Adds the unquoted words of further options. Words after `--` are the user's own command.
    pub(crate) fn add_words(&mut self, words: impl IntoIterator<Item = String>) {
        let mut words = words.into_iter().peekable();
        while let Some(word) = words.next() {
            if word == END_OF_OPTIONS {
                self.tested_command.extend(words);
                return;
            }

            let argument = if !word.starts_with("--") {
                Argument::Word(word)
            } else if let Some((name, value)) = word.split_once('=') {
                Argument::Option { name: name.to_owned(), value: value.to_owned(), is_joined: true }
            } else if let Some(value) = words.next_if(|next| !next.starts_with('-')) {
                Argument::Option { name: word, value, is_joined: false }
            } else {
                Argument::Word(word)
            };
            self.arguments.push(argument);
        }
    }

    pub(crate) fn add_flag(&mut self, name: &str) {
        self.arguments.push(Argument::Word(name.to_owned()));
    }

    pub(crate) fn add_option(&mut self, name: &str, value: impl fmt::Display) {
        let value = value.to_string();
        // After a blank, a value that begins with a dash would be taken for an option.
        let is_joined = value.starts_with('-');
        self.arguments.push(Argument::Option { name: name.to_owned(), value, is_joined });
    }

    pub(crate) fn set_tested_command(&mut self, words: Vec<String>) {
        self.tested_command = words;
    }

    /// Returns the device as the user has named it: by its id, or by a path.
    pub fn device(&self) -> Option<&str> {
        self.device.as_deref()
    }

    pub(crate) fn set_device(&mut self, device: &str) {
        self.device = Some(device.to_owned());
    }

    /// Replaces the value of `--agent`.
    pub fn set_agent(&mut self, agent: &str) {
        for argument in &mut self.arguments {
            if let Argument::Option { name, value, .. } = argument
                && name.as_str() == AGENT
            {
                agent.clone_into(value);
            }
        }
    }

    /// Returns the value of an option such as `--corpus`.
    pub fn option(&self, wanted: &str) -> Option<&str> {
        self.arguments.iter().find_map(|argument| match argument {
            Argument::Option { name, value, .. } if name == wanted => Some(value.as_str()),
            _ => None,
        })
    }

    /// Returns whether the command has a flag such as `--by-name`.
    pub fn has_flag(&self, wanted: &str) -> bool {
        self.arguments.iter().any(|argument| matches!(argument, Argument::Word(word) if word == wanted))
    }

    /// Returns the words after the program, to start it without a shell.
    pub fn arguments(&self) -> Vec<String> {
        self.words(|word, _| word.to_owned()).into_iter().skip(1).collect()
    }

    /// Returns all words. `quote` gets each text, and the name of the option if the text is its value.
    fn words(&self, quote: impl Fn(&str, Option<&str>) -> String) -> Vec<String> {
        let mut words = Vec::from_iter(self.head.iter().chain(&self.device).map(|word| quote(word, None)));
        for argument in &self.arguments {
            match argument {
                Argument::Word(word) => words.push(quote(word, None)),
                Argument::Option { name, value, is_joined: true } => {
                    words.push(format!("{}={}", quote(name, None), quote(value, Some(name))));
                }
                Argument::Option { name, value, is_joined: false } => {
                    words.extend([quote(name, None), quote(value, Some(name))]);
                }
            }
        }
        if !self.tested_command.is_empty() {
            words.push(END_OF_OPTIONS.to_owned());
            words.extend(self.tested_command.iter().map(|word| quote(word, None)));
        }
        words
    }
}

fn quote_for_shell(text: &str, option: Option<&str>) -> String {
    let quoted = shell_quote(text);
    if option == Some(FAULT) && quoted == text { format!("'{text}'") } else { quoted }
}

impl fmt::Display for RepeatCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.words(quote_for_shell).join(" "))
    }
}

impl From<String> for RepeatCommand {
    /// Parses a stored line. A damaged line must not keep its report from opening, so an open quote ends with the line.
    fn from(line: String) -> Self {
        Self::from_words(split_words(&line).unwrap_or_else(|UnclosedQuote(words)| words))
    }
}

impl From<RepeatCommand> for String {
    fn from(command: RepeatCommand) -> Self {
        command.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> RepeatCommand {
        line.to_owned().into()
    }

    #[test]
    fn a_stored_line_is_written_as_it_was_read() {
        for line in [
            "",
            "fencelab test a/b --agent '/my agents/fence_x' --plug=-1 --by-name --fault 'drop' --against=c0de",
            r"fencelab test 'it'\''s' --option 'name=a b' --fault '' --strict",
            "fencelab test off.jsonl --fault 'delay(2s)' -- ./power.sh --fault drop -- 'a b'",
            "fencelab hunt --against main .",
        ] {
            assert_eq!(parse(line).to_string(), line);
        }
    }

    #[test]
    fn a_value_with_a_dash_is_joined_to_its_option() {
        let mut command = RepeatCommand::test("a/b");

        command.add_option("--plug", "3");
        command.add_option("--plug", "-a");

        assert_eq!(command.to_string(), "fencelab test a/b --plug 3 --plug=-a");
    }

    #[test]
    fn only_the_named_part_changes() {
        let mut command =
            parse("fencelab test fence_x --agent fence_x --option 'x=test fence_x --agent fence_x'");

        command.set_device("my devices/pdu");
        command.set_agent("/opt/fence_x");

        assert_eq!(
            command.arguments(),
            [
                "test",
                "my devices/pdu",
                "--agent",
                "/opt/fence_x",
                "--option",
                "x=test fence_x --agent fence_x"
            ]
        );
    }

    #[test]
    fn the_options_of_a_tested_command_are_not_those_of_fencelab() {
        let command = parse("fencelab test off.jsonl --seed=7 -- ./power.sh --corpus mine --by-name");

        assert_eq!((command.device(), command.option("--seed")), (Some("off.jsonl"), Some("7")));
        assert_eq!((command.option("--corpus"), command.has_flag("--by-name")), (None, false));
    }

    #[test]
    fn a_line_with_an_open_quote_is_read() {
        assert_eq!(parse("fencelab test a/b --fault 'drop").option("--fault"), Some("drop"));
    }
}
