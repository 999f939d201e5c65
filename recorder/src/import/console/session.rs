//! The common form into which all console formats are parsed, before the bytes are grouped into turns.

use std::time::Duration;

use fencelab_transcript::Side;

/// One console session as a file records it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in super::super) struct ImportedSession {
    /// The wall clock at the start of the file, if it was written down.
    pub(in super::super) began: Option<jiff::Timestamp>,
    /// When the session was opened. All times count from the start of the file.
    pub(in super::super) opened: Duration,
    /// What happened, in the order of time.
    pub(in super::super) events: Vec<SessionEvent>,
    /// The recorded command line. It may contain a secret, so it is never written.
    pub(in super::super) command: Option<String>,
    /// The device's port, if it is known.
    pub(in super::super) port: Option<u16>,
    /// A description of what the file lacks.
    pub(in super::super) omissions: Option<String>,
    /// Why the session failed to start.
    pub(in super::super) error: Option<String>,
    /// Whether the file contains the agent's input. If not, the device's echo may still contain its
    /// passwords.
    pub(in super::super) has_agent_input: bool,
    /// The secrets that were identified in the file itself.
    pub(in super::super) secrets: Vec<Vec<u8>>,
}

/// An event of a session, with its time since the start of the file.
#[derive(Clone, Debug, PartialEq)]
pub(in super::super) struct SessionEvent {
    pub(in super::super) at: Duration,
    pub(in super::super) what: SessionEventKind,
}

/// The content of an event of a session.
#[derive(Clone, Debug, PartialEq)]
pub(in super::super) enum SessionEventKind {
    /// A side sent these bytes.
    Data(Side, Vec<u8>),
    /// The agent's next input is a secret, up to the end of its line.
    SecretDue,
    /// A side sent bytes that the file lacks, with an optional note about them.
    Lost(Side, Option<String>),
    /// A note that is not part of the dialogue.
    Note(String),
    /// A side ended the session.
    Closed(Side),
}

impl ImportedSession {
    pub(in super::super) fn push(&mut self, at: Duration, what: SessionEventKind) {
        self.events.push(SessionEvent { at, what });
    }

    /// Adds bytes of one side, unless they are empty.
    pub(in super::super) fn push_bytes(&mut self, at: Duration, from: Side, bytes: &[u8]) {
        if !bytes.is_empty() {
            self.push(at, SessionEventKind::Data(from, bytes.to_vec()));
        }
    }

    /// Returns whether neither side sent anything.
    pub(in super::super) fn is_silent(&self) -> bool {
        !self.events.iter().any(|event| matches!(event.what, SessionEventKind::Data(..)))
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Returns everything that one side sent.
    pub(in super::super) fn text_sent_by(session: &ImportedSession, side: Side) -> String {
        let bytes = |event: &SessionEvent| match &event.what {
            SessionEventKind::Data(from, bytes) if *from == side => bytes.clone(),
            _ => Vec::new(),
        };
        String::from_utf8(session.events.iter().flat_map(bytes).collect()).unwrap()
    }

    /// Describes each event by a letter and its text: `d` the device, `a` the agent, `s` a secret is due, `l`
    /// something was lost, `n` a note, `c` a close.
    pub(in super::super) fn describe_events(session: &ImportedSession) -> Vec<(u64, String)> {
        let words = |event: &SessionEvent| match &event.what {
            SessionEventKind::Data(side, bytes) => format!("{}:{}", &side.name()[..1], bytes.escape_ascii()),
            SessionEventKind::SecretDue => "s".into(),
            SessionEventKind::Lost(side, words) => {
                format!("l:{side}:{}", words.as_deref().unwrap_or_default())
            }
            SessionEventKind::Note(words) => format!("n:{words}"),
            SessionEventKind::Closed(side) => format!("c:{side}"),
        };
        let millis = |event: &SessionEvent| u64::try_from(event.at.as_millis()).unwrap();
        session.events.iter().map(|event| (millis(event), words(event))).collect()
    }
}
