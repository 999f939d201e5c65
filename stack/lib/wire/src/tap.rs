//! The interface that the passive listeners of all protocols share.

use serde_json::{Map, Value};

/// The direction of a datagram.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum Direction {
    /// From the client to the device.
    ToDevice,
    /// From the device to the client.
    FromDevice,
}

/// An event that a listener has observed: a message, or the start or end of a session.
#[derive(Clone, Debug, PartialEq)]
pub enum TapEvent {
    /// A session was opened.
    Open {
        /// Number of the session, counted from 1 in the order of appearance.
        session: u32,
        /// The details of the session, as FORMAT.md defines the protocol's `open`.
        details: Map<String, Value>,
    },
    /// A decoded message in plain text.
    Say {
        /// The session; 0 = outside any.
        session: u32,
        /// Whether the device sent it.
        from_device: bool,
        /// The body's name in a transcript: `"ipmi"`, `"rmcp+"`, `"asf"`, `"snmp"`.
        protocol: &'static str,
        /// The message as a transcript's object.
        value: Value,
        /// The names of the secrets that were replaced by `xx`.
        redacted: Vec<&'static str>,
        /// Whether it is part of its session's setup, and so comes before `Open`.
        sets_up: bool,
    },
    /// A datagram that could not be understood or decrypted.
    Opaque {
        /// The session, as far as it is known; 0 = none.
        session: u32,
        /// Whether the device sent it.
        from_device: bool,
        /// The whole datagram.
        bytes: Vec<u8>,
        /// The reason.
        why: String,
    },
    /// A session ended.
    Close {
        /// The session.
        session: u32,
        /// Whether the device ended it by itself.
        by_device: bool,
    },
}

/// A passive listener between one client and one device: it never sends.
pub trait Tap: std::fmt::Debug + Send {
    /// Handles one datagram. It accepts any bytes and never panics. Each datagram yields exactly one
    /// [`TapEvent::Say`] or [`TapEvent::Opaque`], surrounded by the session events that it causes.
    fn observe(&mut self, direction: Direction, datagram: &[u8]) -> Vec<TapEvent>;
}
