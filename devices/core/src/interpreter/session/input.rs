//! Decodes what a client types: bytes become lines and keys, and those become commands of the description.

use fencelab_transcript::redact::PLACEHOLDER;
use regex::{Captures, Regex};

use super::InterpreterEndpoint;
use super::line::{ConsoleInput, ConsoleSession, PlugFilter};
use super::output::ConsoleOutput;
use super::scope::AnswerScope;
use crate::face::{DecodedRequest, IncomingBytes};
use crate::fault::RequestKind;
use crate::interpreter::described::{CommandTrigger, ConsoleMode, InputUnit};
use crate::interpreter::locale;

/// The groups that a pattern has captured, by name.
pub(super) type CapturedGroups = Vec<(String, String)>;

/// A line or a key, with the command that it is.
pub(crate) struct ParsedInput {
    pub(crate) op: RequestKind,
    pub(super) typed: ConsoleInput,
    /// The index of the command in its mode, and what its pattern caught.
    pub(super) command: Option<(usize, CapturedGroups)>,
    /// The conditions on the plugs that its answer lists.
    pub(crate) filters: Vec<PlugFilter>,
    /// What its protocol adds to the answer.
    pub(crate) scope: AnswerScope,
}

fn groups(pattern: &Regex, captures: &Captures<'_>) -> CapturedGroups {
    let group = |name: &str| Some((name.to_owned(), captures.name(name)?.as_str().to_owned()));
    pattern.capture_names().flatten().filter_map(group).collect()
}

impl ParsedInput {
    /// Returns a line that is no command.
    pub(crate) fn unknown(line: String) -> Self {
        let typed = ConsoleInput::Line(line);
        Self {
            op: RequestKind::Other,
            typed,
            command: None,
            filters: Vec::new(),
            scope: AnswerScope::default(),
        }
    }

    /// Replaces the line, and masks the groups whose name and text `is_secret` accepts.
    pub(crate) fn mask(&mut self, line: &str, is_secret: impl Fn(&str, &str) -> bool) {
        self.typed = ConsoleInput::Line(line.to_owned());
        let Some((_, caught)) = &mut self.command else { return };
        for (name, text) in caught {
            if is_secret(name, text) {
                PLACEHOLDER.clone_into(text);
            }
        }
    }

    /// Returns the index of the command in its mode, or `None` if the mode has no such command.
    pub(crate) fn command_index(&self) -> Option<usize> {
        self.command.as_ref().map(|(index, _)| *index)
    }

    /// Returns what the group of this name caught.
    pub(crate) fn caught(&self, group: &str) -> Option<&str> {
        let (_, caught) = self.command.as_ref()?;
        caught.iter().find(|(name, _)| name == group).map(|(_, text)| text.as_str())
    }

    /// Returns what the group of this name caught, for a protocol that must decode it.
    pub(crate) fn caught_mut(&mut self, group: &str) -> Option<&mut String> {
        let (_, caught) = self.command.as_mut()?;
        caught.iter_mut().find(|(name, _)| name == group).map(|(_, text)| text)
    }
}

/// Some bytes of a connection, decoded up to the end of their first line or key.
///
/// A command can change the mode, and with it the meaning of what follows. So the rest is decoded after it has been answered.
pub(crate) struct DecodedKeystrokes {
    /// The session after the decoded part.
    pub(super) session: ConsoleSession,
    /// The echo of the decoded part, and the answers of telnet.
    pub(super) output: ConsoleOutput,
    pub(super) first: Option<ParsedInput>,
    pub(super) rest: std::vec::IntoIter<u8>,
}

impl InterpreterEndpoint {
    /// Decodes bytes of a connection. The request is `None` if the connection has ended.
    pub(super) fn decode_keystrokes(
        &self,
        input: &IncomingBytes<'_>,
    ) -> DecodedRequest<Option<DecodedKeystrokes>> {
        let mut session = match self.sessions.get(&input.peer) {
            Some(session) if !input.bytes.is_empty() => session.clone(),
            _ => return DecodedRequest { request: None, op: RequestKind::Session, is_complete: false },
        };
        let mut output = ConsoleOutput::new(RequestKind::Other);
        let (data, reply) = session.end.decode(input.bytes);
        output.raw(reply);
        let mut rest = data.into_iter();
        let first = self.next_input(&mut session, &mut rest, &mut output);
        let op = match first.as_ref().map(|first| first.op) {
            _ if !session.is_logged_in() => RequestKind::Session,
            None => RequestKind::Other,
            Some(op) if rest.as_slice().is_empty() => op,
            Some(op) => self.forecast_op(op, session.clone(), rest.clone()),
        };
        DecodedRequest {
            op,
            is_complete: first.is_some(),
            request: Some(DecodedKeystrokes { session, output, first, rest }),
        }
    }

    /// Returns what a first input and the bytes after it are about, if the mode stays the same. A fault for
    /// orders must also hit one that a client sends together with other lines.
    fn forecast_op(
        &self,
        first: RequestKind,
        mut session: ConsoleSession,
        mut rest: std::vec::IntoIter<u8>,
    ) -> RequestKind {
        let mut echo = ConsoleOutput::new(RequestKind::Other);
        let inputs = std::iter::from_fn(|| self.next_input(&mut session, &mut rest, &mut echo));
        RequestKind::of_batch(std::iter::once(first).chain(inputs.map(|input| input.op))).unwrap_or(first)
    }

    /// Takes bytes up to the end of a line or a key, and echoes them. Returns `None` if they end before that.
    pub(super) fn next_input(
        &self,
        session: &mut ConsoleSession,
        bytes: &mut std::vec::IntoIter<u8>,
        echo: &mut ConsoleOutput,
    ) -> Option<ParsedInput> {
        let typed = bytes.find_map(|byte| session.handle_byte(byte, &self.spec, echo))?;
        Some(self.parse(session.mode, typed))
    }

    /// Parses one request of a protocol that has no modes as the command at this index. Returns `None` if it does not match.
    pub(crate) fn parse_request(&self, index: usize, request: &str) -> Option<ParsedInput> {
        let command = self.spec.mode(0)?.commands.get(index)?;
        let CommandTrigger::Line(pattern) = &command.on else { return None };
        let caught = groups(pattern, &pattern.captures(request)?);
        let unknown = ParsedInput::unknown(request.to_owned());
        Some(ParsedInput { op: self.spec.request_kind(command), command: Some((index, caught)), ..unknown })
    }

    /// Finds the command that a line or a key is in a mode.
    pub(super) fn parse(&self, mode: usize, typed: ConsoleInput) -> ParsedInput {
        let unknown = ParsedInput::unknown(String::new());
        let Some(mode) = self.spec.mode(mode) else { return ParsedInput { typed, ..unknown } };
        let found = match &typed {
            ConsoleInput::Line(line) if self.spec.translates => {
                match_command(mode, &ConsoleInput::Line(locale::without_locale(line)))
            }
            _ => match_command(mode, &typed),
        };
        let Some((index, caught)) = found else {
            return ParsedInput { typed, ..unknown };
        };
        let op = self.spec.request_kind(&mode.commands[index]);
        ParsedInput { op, typed, command: Some((index, caught)), ..unknown }
    }
}

/// Returns the index of the command that a line or a key is in a mode, and what its pattern caught.
fn match_command(mode: &ConsoleMode, typed: &ConsoleInput) -> Option<(usize, CapturedGroups)> {
    let mut buffer = [0; 4];
    let (key, text) = match typed {
        ConsoleInput::Line(text) => (None, Some(text.as_str())),
        // In a mode of keys, patterns are matched against single characters.
        ConsoleInput::Key(key) if mode.input == InputUnit::Key => {
            (Some(*key), Some(&*char::from(*key).encode_utf8(&mut buffer)))
        }
        ConsoleInput::Key(key) => (Some(*key), None),
    };
    let (index, captures) = mode.find_command(key, text)?;
    let caught = match (&mode.commands[index].on, captures) {
        (CommandTrigger::Line(pattern), Some(captures)) => groups(pattern, &captures),
        _ => Vec::new(),
    };
    Some((index, caught))
}
