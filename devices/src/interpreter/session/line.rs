//! The state of one console session, and its line editor.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::interpreter::described::{Console, Enter, Input, Pager, Trigger};
use crate::interpreter::session::end::StreamEnd;
use crate::interpreter::session::output::Output;

/// The maximum length of a line. Longer ones are truncated.
const LINE_LIMIT: usize = 1024;

/// The state of one console session, including one that has not logged in yet.
#[derive(Clone, Debug)]
pub(super) struct Line {
    pub(super) number: u32,
    pub(super) stage: Stage,
    pub(super) user: Option<String>,
    /// The number of wrong logins.
    pub(super) tries: u32,
    /// The line so far.
    buffer: Vec<u8>,
    /// Whether the last byte was a CR, so that a following LF or NUL is ignored.
    after_cr: bool,
    pub(super) mode: usize,
    /// The latest value of each group that a pattern has captured.
    pub(super) typed: BTreeMap<String, String>,
    /// The chosen plug.
    pub(super) plug: Option<usize>,
    /// The rest of a long text, with its pager.
    pub(super) rest: Option<Rest>,
    pub(super) end: StreamEnd,
    /// The column of the cursor.
    pub(super) column: usize,
    /// The time until which the device is still sending.
    pub(super) free_at: Duration,
    /// When input last arrived.
    pub(super) heard: Duration,
    /// Whether no input has arrived yet.
    pub(super) is_fresh: bool,
    /// Whether the session ends after the current output.
    pub(super) is_over: bool,
    /// The exit status of the last command, which is 1 if it was refused. It is `None` if the device did not
    /// answer.
    pub(super) status: Option<u32>,
}

/// The rest of a text that is shown in pages.
#[derive(Clone, Debug)]
pub(super) struct Rest {
    pub(super) lines: Vec<String>,
    pub(super) pager: Pager,
}

/// The progress of a session's login.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum Stage {
    User,
    Password { user: String },
    In,
}

/// A complete input: a line or a single key.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum Typed {
    /// A line, without its end.
    Line(String),
    /// A key that needs no Enter.
    Key(u8),
}

impl Line {
    pub(super) fn new(number: u32, now: Duration, negotiates: bool) -> Self {
        Self {
            number,
            stage: Stage::User,
            user: None,
            tries: 0,
            buffer: Vec::new(),
            after_cr: false,
            mode: 0,
            typed: BTreeMap::new(),
            plug: None,
            rest: None,
            end: StreamEnd::new(negotiates),
            column: 0,
            free_at: now,
            heard: now,
            is_fresh: true,
            is_over: false,
            status: Some(0),
        }
    }

    /// Returns whether single keys are commands now.
    pub(super) fn takes_keys(&self, console: &Console) -> bool {
        self.rest.is_some() || console.mode(self.mode).is_some_and(|mode| mode.input == Input::Key)
    }

    /// Handles one byte, and echoes it if the console does. Returns the input once a line or a key is
    /// complete.
    pub(super) fn typed(&mut self, byte: u8, console: &Console, output: &mut Output) -> Option<Typed> {
        let after_cr = std::mem::replace(&mut self.after_cr, byte == b'\r');
        let is_end = match (console.enter, byte) {
            (Enter::Any, b'\n' | 0) if after_cr => return None,
            (Enter::Any | Enter::Each, b'\r' | b'\n') | (Enter::Cr, b'\r') | (Enter::Lf, b'\n') => true,
            (Enter::Each, 0) if after_cr => return None,
            (Enter::Cr, b'\n' | 0) | (Enter::Lf, b'\r') => return None,
            _ => false,
        };
        if self.is_in() && self.takes_keys(console) {
            return Some(Typed::Key(if is_end { b'\r' } else { byte }));
        }
        if is_end {
            let line = std::mem::take(&mut self.buffer);
            if console.echo {
                output.say("\n", self, console);
            }
            return Some(Typed::Line(String::from_utf8_lossy(&line).into_owned()));
        }
        if self.is_in() && self.is_key(byte, console) {
            self.buffer.clear();
            return Some(Typed::Key(byte));
        }
        self.edit(byte, console, output);
        None
    }

    /// Returns whether this control character is a command of the mode.
    pub(super) fn is_key(&self, byte: u8, console: &Console) -> bool {
        let mode = console.mode(self.mode);
        mode.is_some_and(|mode| {
            mode.commands.iter().any(|command| matches!(command.on, Trigger::Key(key) if key == byte))
        })
    }

    fn edit(&mut self, byte: u8, console: &Console, output: &mut Output) {
        let secret = matches!(self.stage, Stage::Password { .. });
        match byte {
            // Backspace and delete.
            8 | 127 => {
                if self.buffer.pop().is_some() && console.echo && !secret {
                    output.raw(self.end.encode(b"\x08 \x08"));
                    self.column = self.column.saturating_sub(1);
                }
            }
            // Ctrl-C and Ctrl-U discard the line.
            3 | 21 => self.buffer.clear(),
            // Other control characters are ignored.
            0..=31 => {}
            _ => {
                if self.buffer.len() >= LINE_LIMIT {
                    return;
                }
                self.buffer.push(byte);
                if !console.echo {
                    return;
                }
                match (&console.login, secret) {
                    (Some(login), true) => output.say(&login.mask.clone(), self, console),
                    _ => output.echo(byte, self, console),
                }
            }
        }
    }
}
