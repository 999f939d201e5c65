//! The events of a transcript: messages, the starts and ends of sessions, and marks.

use std::time::Duration;

use serde_json::Value;

use crate::{Map, RecordedBytes};

/// One line after the header: a turn of the dialogue, the start or end of a session, or a mark.
#[derive(Clone, Debug, PartialEq)]
pub struct TranscriptEvent {
    /// `t`: time since the start, in seconds; written with at most microseconds.
    pub at: Duration,
    /// `s`: the number of the session, which is unique in the transcript. 0 means outside any session.
    pub session: u32,
    /// What happened.
    pub kind: EventKind,
    /// The fields besides those of the kind, in their order. `close` and `mark` can have them too.
    pub extra: Map,
}

/// One of the two parties of a dialogue.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum Side {
    /// The fence agent, or another client in its place.
    Agent,
    /// The fencing device.
    Device,
}

/// The kind of an event, with the data of that kind.
#[derive(Clone, Debug, PartialEq)]
pub enum EventKind {
    /// `open`: a session begins. The fields depend on the protocol, such as version, cipher and user.
    Open(Map),
    /// `close`: a session ends; `close` names who ended it.
    Close(Side),
    /// `from`: one side sends something.
    Say {
        /// The sender.
        from: Side,
        /// What it sends.
        body: MessageBody,
    },
    /// `mark`: an annotation of the dialogue.
    Mark(ActionMark),
    /// A kind of event of a newer minor version; all its fields are in [`TranscriptEvent::extra`].
    Other,
}

/// The content of a message: text, bytes or a decoded object.
#[derive(Clone, Debug, PartialEq)]
pub enum MessageBody {
    /// `text`: characters.
    Text(String),
    /// `hex`: bytes.
    Hex(RecordedBytes),
    /// A message of a protocol, under the protocol's name: `ipmi`, `rmcp+`, `asf`, `snmp` …
    Object {
        /// The field's name.
        protocol: String,
        /// Its value: an object or an array.
        value: Value,
    },
}

/// An annotation of the dialogue: which action ran on which plug, and what was known about the power states.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ActionMark {
    /// `mark`: `begin`, `end`, `note`, or a word of the writer's own.
    pub phase: String,
    /// `action`: the action of the fence agent API: `off`, `status` …
    pub action: Option<String>,
    /// `plug`: the plug it is about.
    pub plug: Option<String>,
    /// `before`: plug → `on`, `off` or `unknown`, as known when it began.
    pub before: Map,
    /// `exit`: the agent's exit code.
    pub exit: Option<i32>,
    /// `after`: plug → `on`, `off` or `unknown`, as known when it ended.
    pub after: Map,
}

impl ActionMark {
    /// The phase that starts an action.
    pub const BEGIN: &'static str = "begin";
    /// The phase that ends an action.
    pub const END: &'static str = "end";
    /// The phase of a remark, whose words are in the extra field `text`.
    pub const NOTE: &'static str = "note";

    /// Creates a mark that has only a phase.
    pub fn new(phase: impl Into<String>) -> Self {
        Self { phase: phase.into(), ..Self::default() }
    }

    /// Creates the mark for the start of an action.
    pub fn begin(action: impl Into<String>, plug: Option<String>) -> Self {
        Self { action: Some(action.into()), plug, ..Self::new(Self::BEGIN) }
    }

    /// Creates the mark for the end of an action.
    pub fn end(action: impl Into<String>, plug: Option<String>, exit: Option<i32>) -> Self {
        Self { action: Some(action.into()), plug, exit, ..Self::new(Self::END) }
    }
}

impl TranscriptEvent {
    /// Creates an event of any kind. `at` is cut to whole microseconds, the resolution of a transcript.
    pub fn new(at: Duration, session: u32, kind: EventKind) -> Self {
        let at = Duration::from_micros(u64::try_from(at.as_micros()).unwrap_or(u64::MAX));
        Self { at, session, kind, extra: Map::new() }
    }

    /// Creates the start of a session.
    pub fn open(at: Duration, session: u32, details: Map) -> Self {
        Self::new(at, session, EventKind::Open(details))
    }

    /// Creates the end of a session.
    pub fn close(at: Duration, session: u32, by: Side) -> Self {
        Self::new(at, session, EventKind::Close(by))
    }

    /// Creates a message of text.
    pub fn say_text(at: Duration, session: u32, from: Side, text: impl Into<String>) -> Self {
        Self::new(at, session, EventKind::Say { from, body: MessageBody::Text(text.into()) })
    }

    /// Creates a message of bytes.
    pub fn say_hex(at: Duration, session: u32, from: Side, bytes: impl Into<RecordedBytes>) -> Self {
        Self::new(at, session, EventKind::Say { from, body: MessageBody::Hex(bytes.into()) })
    }

    /// Creates a decoded message of a protocol. `value` is an object or an array.
    pub fn say_object(
        at: Duration,
        session: u32,
        from: Side,
        protocol: impl Into<String>,
        value: Value,
    ) -> Self {
        Self::new(
            at,
            session,
            EventKind::Say { from, body: MessageBody::Object { protocol: protocol.into(), value } },
        )
    }

    /// Creates a mark.
    pub fn mark(at: Duration, session: u32, mark: ActionMark) -> Self {
        Self::new(at, session, EventKind::Mark(mark))
    }

    /// Adds an extra field.
    #[must_use]
    pub fn with(mut self, field: impl Into<String>, value: impl Into<Value>) -> Self {
        self.extra.insert(field.into(), value.into());
        self
    }
}

impl Side {
    /// Returns the name that the file uses: `agent` or `device`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Agent => "agent",
            Self::Device => "device",
        }
    }

    /// Returns the side that has this name.
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Agent, Self::Device].into_iter().find(|side| side.name() == name)
    }
}

impl std::fmt::Display for Side {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}
