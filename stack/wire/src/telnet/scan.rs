//! Scans the framing of RFC 854 and 855 byte by byte, to separate data, commands and subnegotiations.

use super::command::{IAC, SB, SE, Verb};
use super::opt::Opt;

/// An element of the stream that one byte has completed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Event {
    /// A byte of data; IAC IAC is one.
    Data(u8),
    /// IAC and a command without parameters.
    Command(u8),
    /// IAC, a verb and an option.
    Negotiation(Verb, Opt),
    /// A subnegotiation has begun.
    Begin(Opt),
    /// A byte of it; IAC IAC is one.
    Inside(u8),
    /// It is complete.
    End,
}

/// The result of scanning one byte.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) struct Step {
    /// Whether another command has interrupted a subnegotiation, which then never completes. This byte
    /// belongs to that command. The peer has forgotten either to end the subnegotiation or to double an IAC,
    /// and real clients and servers read it in the same way.
    pub(super) broken: bool,
    /// The completed element, if any.
    pub(super) event: Option<Event>,
}

/// The position of the next byte within the framing.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) enum Scan {
    /// Among data.
    #[default]
    Data,
    /// After IAC.
    Command,
    /// After IAC and a verb.
    Option(Verb),
    /// After IAC SB.
    Begin,
    /// After IAC SB IAC.
    BeginIac,
    /// In a subnegotiation.
    Inside,
    /// After an IAC in a subnegotiation.
    InsideIac,
}

impl Scan {
    /// Scans one byte.
    pub(super) fn step(&mut self, byte: u8) -> Step {
        let (next, event) = match (*self, byte) {
            (Self::Data, IAC) => (Self::Command, None),
            (Self::Data, data) => (Self::Data, Some(Event::Data(data))),
            (Self::Command, command) => Self::command(command),
            (Self::Option(verb), opt) => (Self::Data, Some(Event::Negotiation(verb, Opt(opt)))),
            (Self::Begin, IAC) => (Self::BeginIac, None),
            (Self::Begin, opt) | (Self::BeginIac, opt @ IAC) => (Self::Inside, Some(Event::Begin(Opt(opt)))),
            (Self::Inside, IAC) => (Self::InsideIac, None),
            (Self::Inside, data) | (Self::InsideIac, data @ IAC) => (Self::Inside, Some(Event::Inside(data))),
            (Self::InsideIac, SE) => (Self::Data, Some(Event::End)),
            (Self::BeginIac | Self::InsideIac, command) => {
                let event;
                (*self, event) = Self::command(command);
                return Step { broken: true, event };
            }
        };
        *self = next;
        Step { broken: false, event }
    }

    /// Scans the byte after IAC.
    fn command(byte: u8) -> (Self, Option<Event>) {
        match (byte, Verb::from_byte(byte)) {
            (IAC, _) => (Self::Data, Some(Event::Data(IAC))),
            (SB, _) => (Self::Begin, None),
            (_, Some(verb)) => (Self::Option(verb), None),
            (command, None) => (Self::Data, Some(Event::Command(command))),
        }
    }
}
