//! Decodes what a client types: bytes become lines and keys, and those become commands of the description.

use super::Console;
use super::line::{Line, Typed};
use super::output::Output;
use crate::face::{DecodedRequest, IncomingBytes};
use crate::fault::Op;
use crate::interpreter::described::{Input, Trigger};

/// The groups that a pattern has captured, by name.
pub(super) type Caught = Vec<(String, String)>;

/// A line or a key, with the command that it is.
pub(crate) struct ParsedInput {
    pub(crate) op: Op,
    pub(super) typed: Typed,
    /// The index of the command in its mode, and what its pattern caught.
    pub(super) command: Option<(usize, Caught)>,
}

impl ParsedInput {
    /// Returns the index of the command in its mode, or `None` if the mode has no such command.
    pub(crate) fn command_index(&self) -> Option<usize> {
        self.command.as_ref().map(|(index, _)| *index)
    }

    /// Returns what the group of this name caught.
    pub(crate) fn caught(&self, group: &str) -> Option<&str> {
        let (_, caught) = self.command.as_ref()?;
        caught.iter().find(|(name, _)| name == group).map(|(_, text)| text.as_str())
    }
}

/// Some bytes of a connection, decoded up to the end of their first line or key.
///
/// A command can change the mode, and with it the meaning of what follows. So the rest is decoded after it has been answered.
pub(crate) struct Keystrokes {
    /// The session after the decoded part.
    pub(super) line: Line,
    /// The echo of the decoded part, and the answers of telnet.
    pub(super) output: Output,
    pub(super) first: Option<ParsedInput>,
    pub(super) rest: std::vec::IntoIter<u8>,
}

impl Console {
    /// Decodes bytes of a connection. The request is `None` if the connection has ended.
    pub(super) fn decode_keystrokes(&self, input: &IncomingBytes<'_>) -> DecodedRequest<Option<Keystrokes>> {
        let Some(mut line) = self.lines.get(&input.peer).filter(|_| !input.bytes.is_empty()).cloned() else {
            return DecodedRequest { request: None, op: Op::Session, is_complete: false };
        };
        let mut output = Output::new(Op::Other);
        let (data, reply) = line.end.decode(input.bytes);
        output.raw(reply);
        let mut rest = data.into_iter();
        let first = self.next_input(&mut line, &mut rest, &mut output);
        let op = match first.as_ref().map(|first| first.op) {
            _ if !line.is_in() => Op::Session,
            None => Op::Other,
            Some(Op::Other) => self.forecast_op(line.clone(), rest.clone()),
            Some(op) => op,
        };
        DecodedRequest {
            op,
            is_complete: first.is_some(),
            request: Some(Keystrokes { line, output, first, rest }),
        }
    }

    /// Returns what the rest of some bytes is about if the mode stays the same. A fault for orders must also hit one that a client
    /// sends together with an empty line.
    fn forecast_op(&self, mut line: Line, mut rest: std::vec::IntoIter<u8>) -> Op {
        let mut echo = Output::new(Op::Other);
        let inputs = std::iter::from_fn(|| self.next_input(&mut line, &mut rest, &mut echo));
        inputs.map(|input| input.op).find(|op| *op != Op::Other).unwrap_or(Op::Other)
    }

    /// Takes bytes up to the end of a line or a key, and echoes them. Returns `None` if they end before that.
    pub(super) fn next_input(
        &self,
        line: &mut Line,
        bytes: &mut std::vec::IntoIter<u8>,
        echo: &mut Output,
    ) -> Option<ParsedInput> {
        let typed = bytes.find_map(|byte| line.typed(byte, &self.spec, echo))?;
        Some(self.parse(line.mode, typed))
    }

    /// Parses one request of a protocol that has no modes.
    pub(crate) fn parse_request(&self, request: String) -> ParsedInput {
        self.parse(0, Typed::Line(request))
    }

    /// Finds the command that a line or a key is in a mode.
    pub(super) fn parse(&self, mode: usize, typed: Typed) -> ParsedInput {
        let found = self.spec.mode(mode).and_then(|mode| {
            let mut buffer = [0; 4];
            let (key, text) = match &typed {
                Typed::Line(text) => (None, Some(text.as_str())),
                // In a mode of keys, patterns are matched against single characters.
                Typed::Key(key) => (
                    Some(*key),
                    (mode.input == Input::Key).then_some(&*char::from(*key).encode_utf8(&mut buffer)),
                ),
            };
            let (index, captures) = mode.find_command(key, text)?;
            let command = &mode.commands[index];
            let caught = match (&command.on, captures) {
                (Trigger::Line(pattern), Some(captures)) => {
                    let group =
                        |name: &str| Some((name.to_owned(), captures.name(name)?.as_str().to_owned()));
                    pattern.capture_names().flatten().filter_map(group).collect()
                }
                _ => Vec::new(),
            };
            Some((self.spec.op_of(command), (index, caught)))
        });
        let (op, command) = found.unzip();
        ParsedInput { op: op.unwrap_or(Op::Other), typed, command }
    }
}
