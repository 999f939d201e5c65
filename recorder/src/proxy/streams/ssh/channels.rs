//! Follows the channels of a connection (RFC 4254), and records those in which a shell or a command runs.

use std::collections::VecDeque;
use std::io;

use fencelab_transcript::{Map, Side};

use super::super::recording::{ReporterFactory, StreamReporter};
use super::login::LoginState;
use super::message::{
    CHANNEL_CLOSE, CHANNEL_DATA, CHANNEL_EOF, CHANNEL_EXTENDED_DATA, CHANNEL_FAILURE,
    CHANNEL_OPEN_CONFIRMATION, CHANNEL_REQUEST, CHANNEL_SUCCESS, DISCONNECT, SshFields,
};

/// The channels that the client has opened.
pub(super) struct ChannelTable {
    exchange: ReporterFactory,
    open: Vec<SshChannel>,
}

/// The state of one channel, and its recording once a shell or a command runs.
#[derive(Default)]
struct SshChannel {
    /// Its numbers at the client and at the device.
    numbers: (u32, u32),
    /// The fields of its `open`.
    details: Map,
    /// The extra fields of its `close`.
    outcome: Map,
    /// For each request that the device has yet to answer, whether it starts the session.
    unanswered: VecDeque<bool>,
    is_requested: bool,
    line: Option<StreamReporter>,
    ended_by: Option<Side>,
}

impl ChannelTable {
    pub(super) fn new(exchange: ReporterFactory) -> Self {
        Self { exchange, open: Vec::new() }
    }

    /// Takes a message before it is passed on.
    pub(super) fn observe(&mut self, from: Side, message: &[u8], login: &LoginState) -> io::Result<()> {
        let mut fields = SshFields(message);
        let kind = fields.byte()?;
        if kind == DISCONNECT {
            // The other side may react to it, and hang up before the sender does.
            for channel in &mut self.open {
                channel.ended_by.get_or_insert(from);
            }
        }
        if !(CHANNEL_OPEN_CONFIRMATION..=CHANNEL_FAILURE).contains(&kind) {
            return Ok(());
        }
        let recipient = fields.number()?;
        if (kind, from) == (CHANNEL_OPEN_CONFIRMATION, Side::Device) {
            let numbers = (recipient, fields.number()?);
            self.open.push(SshChannel { numbers, details: login.details.clone(), ..SshChannel::default() });
        }
        let is_meant =
            |it: &SshChannel| recipient == if from == Side::Device { it.numbers.0 } else { it.numbers.1 };
        let Some(index) = self.open.iter().position(is_meant) else { return Ok(()) };
        let channel = &mut self.open[index];
        match (kind, from) {
            (CHANNEL_DATA | CHANNEL_EXTENDED_DATA, _) => {
                if kind == CHANNEL_EXTENDED_DATA {
                    fields.number()?;
                }
                if let Some(line) = channel.line(&self.exchange, login) {
                    line.record_bytes(from, fields.string()?);
                }
            }
            (CHANNEL_REQUEST, Side::Agent) => channel.request(fields, &self.exchange, login)?,
            (CHANNEL_REQUEST, Side::Device) => channel.note_outcome(fields)?,
            (CHANNEL_SUCCESS, Side::Device) if channel.unanswered.pop_front() == Some(true) => {
                channel.line(&self.exchange, login);
            }
            (CHANNEL_FAILURE, Side::Device) if channel.unanswered.pop_front() == Some(true) => {
                channel.is_requested = false;
                self.exchange.refuse(channel.details.clone(), "the device refuses it".to_owned());
                channel.details.retain(|name, _| name != "command" && name != "subsystem");
            }
            (CHANNEL_EOF, Side::Device) | (CHANNEL_CLOSE, Side::Agent) => {
                channel.ended_by.get_or_insert(from);
            }
            (CHANNEL_CLOSE, Side::Device) => self.open.remove(index).close(from),
            _ => {}
        }
        Ok(())
    }

    /// Ends all sessions, because one side has ended the connection.
    pub(super) fn close(self, by: Side) {
        self.open.into_iter().for_each(|channel| channel.close(by));
    }
}

impl SshChannel {
    /// Returns the session, which begins now if it has been requested.
    fn line(&mut self, exchange: &ReporterFactory, login: &LoginState) -> Option<&StreamReporter> {
        if self.is_requested && self.line.is_none() {
            let line = self.line.insert(exchange.open(self.details.clone()));
            login.secrets.iter().for_each(|secret| line.add_secret(secret.clone()));
        }
        self.line.as_ref()
    }

    fn request(
        &mut self,
        mut fields: SshFields<'_>,
        exchange: &ReporterFactory,
        login: &LoginState,
    ) -> io::Result<()> {
        let name = fields.string()?;
        let wants_answer = fields.flag()?;
        let starts = matches!(name, b"shell" | b"exec" | b"subsystem");
        self.is_requested |= starts;
        self.unanswered.extend(wants_answer.then_some(starts));
        let mut detail = |name: &str, value| drop(self.details.insert(name.to_owned(), value));
        match name {
            b"exec" => detail("command", fields.text()?.into()),
            b"subsystem" => detail("subsystem", fields.text()?.into()),
            b"pty-req" => {
                detail("terminal", fields.text()?.into());
                detail("window", vec![fields.number()?, fields.number()?].into());
            }
            b"break" => {
                if let Some(line) = self.line(exchange, login) {
                    line.note(format!("the client sends a break of {} ms", fields.number()?));
                }
            }
            _ => {}
        }
        if starts && !wants_answer {
            self.line(exchange, login);
        }
        Ok(())
    }

    fn note_outcome(&mut self, mut fields: SshFields<'_>) -> io::Result<()> {
        let (name, value) = match (fields.string()?, fields.flag()?) {
            (b"exit-status", _) => ("status", fields.number()?.into()),
            (b"exit-signal", _) => ("signal", fields.text()?.into()),
            _ => return Ok(()),
        };
        self.outcome.insert(name.to_owned(), value);
        Ok(())
    }

    fn close(self, by: Side) {
        if let Some(line) = self.line {
            line.close(self.ended_by.unwrap_or(by), self.outcome);
        }
    }
}
