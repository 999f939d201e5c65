//! The state of one console session, and its line editor.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::interpreter::described::{
    CommandTrigger, EnterKey, InputUnit, InterpreterSpec, PagerSpec, PlugView,
};
use crate::interpreter::session::end::StreamEnd;
use crate::interpreter::session::output::ConsoleOutput;
use crate::interpreter::session::scope::AnswerScope;
use crate::plant::PowerCommand;

/// The maximum length of a line. Longer ones are truncated.
const LINE_LIMIT: usize = 1024;

const CTRL_C: u8 = 3;
const BACKSPACE: u8 = 8;
const CTRL_U: u8 = 21;
const DELETE: u8 = 127;

/// The state of one console session, including one that has not logged in yet.
#[derive(Clone, Debug)]
pub(super) struct ConsoleSession {
    pub(super) number: u32,
    pub(super) stage: LoginStage,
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
    /// Whether the client has named the namesake of that plug.
    pub(super) is_namesake: bool,
    /// Whether the client has set an English locale.
    pub(super) is_english: bool,
    /// The conditions on the plugs that texts list.
    pub(super) filters: Vec<PlugFilter>,
    /// What the protocol adds to the answer to a single request.
    pub(super) scope: AnswerScope,
    /// The orders of the last command, each with the index of its plug.
    pub(super) orders: Vec<(usize, PowerCommand)>,
    /// The rest of a long text, with its pager.
    pub(super) rest: Option<PagedText>,
    pub(super) end: StreamEnd,
    /// The column of the cursor.
    pub(super) column: usize,
    /// The last line of the latest prompt.
    pub(super) prompt: String,
    /// How long the device will lose input after the current output.
    pub(super) turns_deaf: Option<Duration>,
    /// The time until which the device loses input.
    pub(super) deaf_until: Duration,
    /// The time until which the device is still sending.
    pub(super) free_at: Duration,
    /// When input last arrived.
    pub(super) last_received: Duration,
    /// Whether no input has arrived yet.
    pub(super) is_fresh: bool,
    /// Whether the session ends after the current output.
    pub(super) is_over: bool,
    /// The exit status of the last command, which is 1 if it was refused. It is `None` if the device did not
    /// answer.
    pub(super) status: Option<u32>,
}

/// A condition that narrows a list of plugs: a field of the plug has one of some values.
#[derive(Clone, Debug)]
pub(crate) struct PlugFilter {
    /// `id`, `shows`, or the name of a column.
    pub(crate) field: String,
    pub(crate) values: Vec<String>,
}

impl PlugFilter {
    pub(super) fn accepts(&self, plug: &PlugView) -> bool {
        let value = match self.field.as_str() {
            "id" => Some(&plug.id),
            "shows" => Some(&plug.shows),
            column => plug.columns.get(column),
        };
        value.is_some_and(|value| self.values.contains(value))
    }
}

/// The rest of a text that is shown in pages.
#[derive(Clone, Debug)]
pub(super) struct PagedText {
    pub(super) lines: Vec<String>,
    pub(super) pager: PagerSpec,
}

/// The progress of a session's login.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum LoginStage {
    User,
    Password { user: String },
    In,
}

/// A complete input: a line or a single key.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum ConsoleInput {
    /// A line, without its end.
    Line(String),
    /// A key that needs no Enter.
    Key(u8),
}

impl ConsoleSession {
    pub(super) fn new(number: u32, now: Duration, negotiates: bool) -> Self {
        Self {
            number,
            stage: LoginStage::User,
            user: None,
            tries: 0,
            buffer: Vec::new(),
            after_cr: false,
            mode: 0,
            typed: BTreeMap::new(),
            plug: None,
            is_namesake: false,
            is_english: false,
            filters: Vec::new(),
            scope: AnswerScope::default(),
            orders: Vec::new(),
            rest: None,
            end: StreamEnd::new(negotiates),
            column: 0,
            prompt: String::new(),
            turns_deaf: None,
            deaf_until: Duration::ZERO,
            free_at: now,
            last_received: now,
            is_fresh: true,
            is_over: false,
            status: Some(0),
        }
    }

    /// Returns whether single keys are commands now.
    pub(super) fn takes_keys(&self, console: &InterpreterSpec) -> bool {
        self.rest.is_some() || console.mode(self.mode).is_some_and(|mode| mode.input == InputUnit::Key)
    }

    /// Handles one byte, and echoes it if the console does. Returns the input once a line or a key is
    /// complete.
    pub(super) fn handle_byte(
        &mut self,
        byte: u8,
        console: &InterpreterSpec,
        output: &mut ConsoleOutput,
    ) -> Option<ConsoleInput> {
        let after_cr = std::mem::replace(&mut self.after_cr, byte == b'\r');
        // `enter` says which bytes end a line. The arms that return swallow the other half of CR LF or CR
        // NUL.
        let is_end = match (console.enter, byte) {
            (EnterKey::Any, b'\n' | 0) if after_cr => return None,
            (EnterKey::Any | EnterKey::Each, b'\r' | b'\n')
            | (EnterKey::Cr, b'\r')
            | (EnterKey::Lf, b'\n') => true,
            (EnterKey::Each, 0) if after_cr => return None,
            (EnterKey::Cr, b'\n' | 0) | (EnterKey::Lf, b'\r') => return None,
            _ => false,
        };
        if self.is_logged_in() && self.takes_keys(console) {
            return Some(ConsoleInput::Key(if is_end { b'\r' } else { byte }));
        }
        if is_end {
            let line = std::mem::take(&mut self.buffer);
            if console.echo {
                self.echo_line_end(&line, console, output);
            }
            return Some(ConsoleInput::Line(String::from_utf8_lossy(&line).into_owned()));
        }
        if self.is_logged_in() && self.is_key(byte, console) {
            self.buffer.clear();
            return Some(ConsoleInput::Key(byte));
        }
        self.edit(byte, console, output);
        None
    }

    /// Echoes the end of a line. Only commands pass through the terminal's line editor, and a login does not.
    fn echo_line_end(&mut self, line: &[u8], console: &InterpreterSpec, output: &mut ConsoleOutput) {
        if !self.is_logged_in() {
            return output.write_text("\n", self, console);
        }
        let terminal = &console.terminal;
        output.raw(self.end.encode(&terminal.before_line_end(&self.prompt, line)));
        output.write_text("\n", self, console);
        if terminal.repeats_line {
            output.raw(self.end.encode(line));
            output.write_text("\n", self, console);
        }
        output.raw(self.end.encode(terminal.after_line.as_bytes()));
    }

    /// Returns whether this control character is a command of the mode.
    pub(super) fn is_key(&self, byte: u8, console: &InterpreterSpec) -> bool {
        let mode = console.mode(self.mode);
        mode.is_some_and(|mode| {
            mode.commands.iter().any(|command| matches!(command.on, CommandTrigger::Key(key) if key == byte))
        })
    }

    /// Applies a byte to the line that is being typed, and echoes it.
    fn edit(&mut self, byte: u8, console: &InterpreterSpec, output: &mut ConsoleOutput) {
        let is_password = matches!(self.stage, LoginStage::Password { .. });
        match byte {
            BACKSPACE | DELETE => {
                if self.buffer.pop().is_some() && console.echo && !is_password {
                    output.raw(self.end.encode(b"\x08 \x08"));
                    self.column = self.column.saturating_sub(1);
                }
            }
            CTRL_C | CTRL_U => self.buffer.clear(),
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
                match (&console.login, is_password) {
                    (Some(login), true) => output.write_text(&login.mask.clone(), self, console),
                    _ => output.echo(byte, self, console),
                }
                if self.is_logged_in() {
                    output.raw(self.end.encode(&console.terminal.after_echo(&self.prompt, &self.buffer)));
                }
            }
        }
    }
}
