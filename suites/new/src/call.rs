//! One call of the agent on the real device, and its result.

use fencelab_devices::Power;
use fencelab_suites::Action;
use fencelab_transcript::{ActionMark, EventKind, MessageBody, Side, Transcript};

use crate::plug::parse_state;
use crate::requests::{self, SentRequest};

const QUOTED_CHARS: usize = 200;

/// Runs the agent on the real device, and records it.
pub trait AgentCaller {
    /// No interrupt may end a call that `is_restoring`.
    fn call(&self, request: Request<'_>, is_restoring: bool) -> RecordedCall;

    /// Returns whether the user wants the session to end.
    fn is_interrupted(&self) -> bool;

    /// Returns whether the agent speaks a protocol that only BMCs have.
    fn speaks_to_bmc(&self) -> bool;
}

/// What the agent is asked to do.
#[derive(Clone, Copy)]
pub struct Request<'a> {
    pub action: Action,
    pub plug: &'a str,
    pub method: Option<&'a str>,
    pub has_wrong_password: bool,
}

impl<'a> Request<'a> {
    pub fn new(action: Action, plug: &'a str) -> Self {
        Self { action, plug, method: None, has_wrong_password: false }
    }

    pub fn is_for_all_plugs(&self) -> bool {
        matches!(self.action, Action::List | Action::ListStatus | Action::Monitor)
    }
}

/// One finished call.
#[derive(Clone)]
pub struct RecordedCall {
    pub action: Action,
    /// It is `None` unless the device has answered.
    pub transcript: Option<Transcript>,
    /// It is `None` unless the device has answered and the agent has ended by itself.
    pub exit: Option<i32>,
    pub stdout: String,
    /// Whether the agent has ended without sending anything, as for an action that it lacks.
    pub is_unsent: bool,
    /// The last lines of the agent and the recorder, masked and indented.
    pub quotation: String,
}

/// Returns the state that a `status` has reported. Some agents print it, and end with 0 in any case.
pub(crate) fn reported_state(exit: i32, stdout: &str) -> Option<Power> {
    let by_exit = match exit {
        0 => Power::On,
        2 => Power::Off,
        _ => return None,
    };
    stdout.lines().find_map(|line| line.strip_prefix("Status:")).map_or(Some(by_exit), parse_state)
}

impl RecordedCall {
    /// Returns the state that a `status` reports.
    pub fn state(&self) -> Option<Power> {
        reported_state(self.exit?, &self.stdout)
    }

    pub(crate) fn requests(&self) -> Vec<SentRequest> {
        self.transcript.as_ref().map(|transcript| requests::read(&transcript.events)).unwrap_or_default()
    }

    pub fn describe_failure(&self) -> String {
        self.exit.map_or("failed".to_owned(), |code| format!("exited with {code}"))
    }

    /// Returns the last line of text that the device has sent. The recorder has masked its secrets.
    pub fn last_answer(&self) -> Option<String> {
        let line = self.transcript.as_ref()?.events.iter().rev().find_map(|event| match &event.kind {
            EventKind::Say { from: Side::Device, body: MessageBody::Text(text) } => {
                text.lines().rfind(|line| line.contains(char::is_alphabetic))
            }
            _ => None,
        })?;
        Some(line.chars().take(QUOTED_CHARS).collect())
    }

    pub fn marks(&mut self) -> impl Iterator<Item = &mut ActionMark> {
        let events = self.transcript.iter_mut().flat_map(|transcript| &mut transcript.events);
        events.filter_map(|event| match &mut event.kind {
            EventKind::Mark(mark) => Some(mark),
            _ => None,
        })
    }
}
