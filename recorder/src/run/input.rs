//! Looks at the options that a command gets on standard input, in order to mark its action and to fill in placeholders.

use std::io::{self, IsTerminal, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::process::Stdio;
use std::time::Duration;

use crate::shared_input::SharedInput;

/// The time to wait for the end of the options. Piped options arrive at once, and a pipe that stays open for
/// another reason must not keep the command from starting.
pub(super) const PATIENCE: Duration = Duration::from_millis(500);

/// What a command would read from the standard input of this program.
#[derive(Clone, Eq, PartialEq)]
pub enum CommandInput {
    /// These bytes, and then its end. They stay in the input.
    Complete(Vec<u8>),
    /// What a person or another program has yet to write.
    Open,
}

impl CommandInput {
    /// Looks at standard input.
    #[must_use]
    pub fn peek() -> Self {
        let stdin = io::stdin();
        let Some(input) = SharedInput::new(stdin.as_fd()) else {
            return if stdin.is_terminal() { Self::Open } else { Self::Complete(Vec::new()) };
        };
        if !input.is_complete(PATIENCE) {
            return Self::Open;
        }
        let bytes = input.peek().ok().filter(|bytes| input.waiting().ok() == Some(bytes.len()));
        bytes.map_or(Self::Open, Self::Complete)
    }
}

/// The text that is waiting on standard input before the command starts.
#[derive(Debug)]
pub(super) struct PipedOptions {
    input: SharedInput,
    pub(super) text: String,
}

impl PipedOptions {
    /// Returns the options, if the input is a complete text. They stay in the input.
    pub(super) fn peek(input: BorrowedFd<'_>, patience: Duration) -> Option<Self> {
        let input = SharedInput::new(input).filter(|input| input.is_complete(patience))?;
        let text = String::from_utf8(input.peek().ok()?).ok()?;
        (input.waiting().ok()? == text.len() && !text.trim().is_empty()).then_some(Self { input, text })
    }

    /// Returns the input for the command. That is our own, unless there are placeholders to fill.
    pub(super) fn into_stdin(self, fill: impl Fn(&[String]) -> Vec<String>) -> io::Result<Stdio> {
        let filled = fill(std::slice::from_ref(&self.text)).concat();
        if filled == self.text {
            return Ok(Stdio::inherit());
        }
        self.input.consume(self.text.len())?;
        let (stdin, mut to) = io::pipe()?;
        // The thread is detached, because the command may never read its input.
        std::thread::spawn(move || to.write_all(filled.as_bytes()));
        Ok(stdin.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_count_only_when_they_are_complete_and_stay_in_the_input() {
        let (reader, mut writer) = io::pipe().unwrap();
        writer.write_all(b"action=off\n").unwrap();
        assert!(PipedOptions::peek(reader.as_fd(), Duration::ZERO).is_none(), "more may come");
        writer.write_all(b"plug=3\n").unwrap();
        drop(writer);
        let options = PipedOptions::peek(reader.as_fd(), fencelab_peers::HANG_LIMIT).unwrap();
        assert_eq!(options.text, "action=off\nplug=3\n");
        assert_eq!(io::read_to_string(reader).unwrap(), options.text);
    }
}
