//! Follows the channels of a connection (RFC 4254), and records those in which a shell or a command runs.

use std::collections::VecDeque;
use std::io;

use fencelab_transcript::setup::SetupTimes;
use fencelab_transcript::{Map, Side};

use super::super::recording::{ReporterFactory, StreamReporter};
use super::login::LoginState;
use super::message::{
    CHANNEL_CLOSE, CHANNEL_DATA, CHANNEL_EOF, CHANNEL_EXTENDED_DATA, CHANNEL_FAILURE,
    CHANNEL_OPEN_CONFIRMATION, CHANNEL_REQUEST, CHANNEL_SUCCESS, DISCONNECT, SshFields,
};

/// The channels that the client has opened.
pub(super) struct ChannelTable {
    reporters: ReporterFactory,
    open: Vec<SshChannel>,
    /// Whether a session has begun. The set-up of the connection is over then.
    has_session: bool,
}

/// The state of one channel, and its recording once a shell or a command runs.
#[derive(Default)]
struct SshChannel {
    /// Each side has its own number for the channel. A message names that of its receiver.
    client_number: u32,
    device_number: u32,
    /// The fields of its `open`.
    details: Map,
    /// The set-up of the connection, if this is its first session.
    setup: SetupTimes,
    /// The extra fields of its `close`.
    outcome: Map,
    /// For each request that the device has yet to answer, whether it starts the session.
    unanswered: VecDeque<bool>,
    /// Whether the client has asked for a shell, a command or a subsystem, and the device has not refused.
    is_requested: bool,
    reporter: Option<StreamReporter>,
    ended_by: Option<Side>,
}

impl ChannelTable {
    pub(super) fn new(reporters: ReporterFactory) -> Self {
        Self { reporters, open: Vec::new(), has_session: false }
    }

    /// Gives the first session the time that the device has taken so far.
    pub(super) fn note_setup(&mut self, times: SetupTimes) {
        self.has_session |= self.open.iter().any(|channel| channel.reporter.is_some());
        if let (Some(first), false) = (self.open.first_mut(), self.has_session) {
            first.setup = times;
        }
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
            let device_number = fields.number()?;
            self.open.push(SshChannel {
                client_number: recipient,
                device_number,
                details: login.details.clone(),
                ..SshChannel::default()
            });
        }
        let is_meant = |channel: &SshChannel| match from {
            Side::Device => channel.client_number == recipient,
            Side::Agent => channel.device_number == recipient,
        };
        let Some(index) = self.open.iter().position(is_meant) else { return Ok(()) };
        let channel = &mut self.open[index];
        match (kind, from) {
            (CHANNEL_DATA | CHANNEL_EXTENDED_DATA, _) => {
                if kind == CHANNEL_EXTENDED_DATA {
                    fields.number()?;
                }
                if let Some(reporter) = channel.begin_recording(&self.reporters, login) {
                    reporter.record_bytes(from, fields.string()?);
                }
            }
            (CHANNEL_REQUEST, Side::Agent) => channel.request(fields, &self.reporters, login)?,
            (CHANNEL_REQUEST, Side::Device) => channel.note_outcome(fields)?,
            // The device answers the requests in their order. Only the answer to one that starts the session matters.
            (CHANNEL_SUCCESS, Side::Device) => {
                let starts_session = channel.unanswered.pop_front() == Some(true);
                if starts_session {
                    channel.begin_recording(&self.reporters, login);
                }
            }
            (CHANNEL_FAILURE, Side::Device) => {
                let starts_session = channel.unanswered.pop_front() == Some(true);
                if starts_session {
                    channel.is_requested = false;
                    self.reporters.refuse(channel.details.clone(), "the device refuses it".to_owned());
                    channel.details.retain(|name, _| name != "command" && name != "subsystem");
                }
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
    /// Begins the recording if a session has been requested and is not recorded yet. Returns its reporter, if it has one.
    fn begin_recording(
        &mut self,
        reporters: &ReporterFactory,
        login: &LoginState,
    ) -> Option<&StreamReporter> {
        if self.is_requested && self.reporter.is_none() {
            let mut details = self.details.clone();
            self.setup.write_to(&mut details);
            let reporter = self.reporter.insert(reporters.open(details));
            login.secrets.iter().for_each(|secret| reporter.add_secret(secret.clone()));
        }
        self.reporter.as_ref()
    }

    /// Handles a request of the client, and notes its details for the `open`.
    fn request(
        &mut self,
        mut fields: SshFields<'_>,
        reporters: &ReporterFactory,
        login: &LoginState,
    ) -> io::Result<()> {
        let name = fields.string()?;
        let wants_answer = fields.flag()?;
        let starts_session = matches!(name, b"shell" | b"exec" | b"subsystem");
        self.is_requested |= starts_session;
        if wants_answer {
            self.unanswered.push_back(starts_session);
        }
        let mut detail = |name: &str, value| drop(self.details.insert(name.to_owned(), value));
        match name {
            b"exec" => detail("command", fields.text()?.into()),
            b"subsystem" => detail("subsystem", fields.text()?.into()),
            b"pty-req" => {
                detail("terminal", fields.text()?.into());
                detail("window", vec![fields.number()?, fields.number()?].into());
            }
            b"break" => {
                if let Some(reporter) = self.begin_recording(reporters, login) {
                    reporter.note(format!("the client sends a break of {} ms", fields.number()?));
                }
            }
            _ => {}
        }
        if starts_session && !wants_answer {
            self.begin_recording(reporters, login);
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
        if let Some(reporter) = self.reporter {
            reporter.close(self.ended_by.unwrap_or(by), self.outcome);
        }
    }
}
