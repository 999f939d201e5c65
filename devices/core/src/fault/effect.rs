//! What a fault can do to a device. The pipeline and the protocols know only these effects, and no kinds of faults, so a new
//! fault that uses them works in every protocol.

use std::sync::Arc;
use std::time::Duration;

use crate::fault::{AnswerPart, ResetPhase, StructureChange, WordEdge};
use crate::plant::{Plant, Power, ReportedPower};

/// Returns the datagrams that take the place of one, or `None` if the fault does nothing to it.
type DatagramChange = Arc<dyn Fn(&TimedDatagram) -> Option<Vec<TimedDatagram>> + Send + Sync>;

/// Changes a power command. The text is the fault as it is written, for the cause of a change.
type OrderChange = Arc<dyn Fn(&mut OrderInTransit<'_>, &str) + Send + Sync>;

/// Returns the power to report for the plug at an index, given the time of the request.
type PowerSource = Arc<dyn Fn(&Plant, usize, Duration) -> Option<Power> + Send + Sync>;

/// What a fault does, and at which step of a request.
pub(crate) enum FaultEffect {
    /// Changes a datagram in the network.
    Datagram(DatagramChange),
    /// Ends all sessions instead of answering.
    EndSessions,
    /// Restarts the controller, which forgets its sessions and is silent for a time.
    Restart { phase: ResetPhase, silence: Duration },
    /// Refuses every login.
    RefuseLogin,
    /// Refuses a login while another session is open.
    RefuseSecondSession,
    /// Changes a power command on its way to the plug.
    Order(OrderChange),
    /// Reports on or off from another source than the plug.
    Power(PowerSource),
    /// Reports something else in place of on or off.
    Report(FalseReport),
    /// Replaces or changes any answer.
    Answer(AnswerFault),
    /// Changes a part of the finished answer.
    Structure(StructureChange, AnswerPart),
}

impl FaultEffect {
    pub(super) fn on_datagram(
        change: impl Fn(&TimedDatagram) -> Option<Vec<TimedDatagram>> + Send + Sync + 'static,
    ) -> Self {
        Self::Datagram(Arc::new(change))
    }

    pub(super) fn on_order(change: impl Fn(&mut OrderInTransit<'_>, &str) + Send + Sync + 'static) -> Self {
        Self::Order(Arc::new(change))
    }

    pub(super) fn on_power(
        source: impl Fn(&Plant, usize, Duration) -> Option<Power> + Send + Sync + 'static,
    ) -> Self {
        Self::Power(Arc::new(source))
    }
}

/// A datagram, or a chunk of a stream, on its way through the network.
#[derive(Clone, Debug)]
pub(crate) struct TimedDatagram {
    pub(crate) due: Duration,
    /// The number of its request.
    pub(crate) exchange: u32,
    /// Whether it waits to be overtaken by the next datagram.
    pub(crate) held: bool,
    pub(crate) is_of_stream: bool,
    pub(crate) bytes: Vec<u8>,
    /// The states that the bytes report.
    pub(crate) reported: Vec<ReportedPower>,
}

impl TimedDatagram {
    /// The delay of a held datagram that no other one overtakes.
    pub(crate) const HOLD_LIMIT: Duration = Duration::from_secs(1);

    pub(crate) fn new(due: Duration, exchange: u32, is_of_stream: bool, bytes: Vec<u8>) -> Self {
        Self { due, exchange, held: false, is_of_stream, bytes, reported: Vec::new() }
    }

    /// Notes that a client can no longer read a state from the bytes.
    pub(super) fn mark_damaged(&mut self) {
        self.reported.clear();
    }
}

/// A power command between the endpoint that has accepted it and the plug.
pub(crate) struct OrderInTransit<'a> {
    pub(crate) plant: &'a Plant,
    /// The plug that the client has named.
    pub(crate) named_plug: &'a str,
    /// The plug that is switched. `None` stands for the plug of the neighbour device.
    pub(crate) plug: Option<String>,
    /// The time until it is switched.
    pub(crate) delay: Duration,
    /// Whether it is carried out at all.
    pub(crate) is_done: bool,
    /// The fault that has sent it to another plug.
    pub(crate) misled_by: Option<String>,
    pub(crate) flap: Option<PlannedFlap>,
}

/// A temporary return of a plug to its old state, after a commanded change.
pub(crate) struct PlannedFlap {
    /// The time before the plug falls back, and also the time for which it stays there.
    pub(crate) period: Duration,
    /// The fault as it is written.
    pub(crate) fault: String,
}

impl PlannedFlap {
    /// Returns the two changes that follow a commanded change to `power` at the time `at`.
    pub(crate) fn changes_after(&self, at: Duration, power: Power) -> [(Duration, Power); 2] {
        let back = at.saturating_add(self.period);
        [(back, power.opposite()), (back.saturating_add(self.period), power)]
    }
}

/// A false answer about power. Each protocol encodes it in its own way.
#[derive(Clone)]
pub(crate) enum FalseReport {
    /// There is no such plug. Unlike the others, this also answers power commands.
    Absent,
    /// On or off, which need not be the state of the plug.
    Power(FalsePower),
    /// A documented state, for the plug at this index or for all plugs.
    State(String, Option<usize>),
    /// A state that means neither on nor off.
    Unknown,
    /// This number in place of a code.
    Number(i64),
    /// An answer without content.
    Empty,
}

impl FalseReport {
    /// Returns whether it changes what is said about the plug at this index.
    pub(crate) fn concerns(&self, plug: usize) -> bool {
        !matches!(self, Self::State(_, Some(only)) if *only != plug)
    }

    /// Returns the power that it reports for the plug at this index, on a device that has no states but `on` and `off`.
    pub(crate) fn on_or_off(&self, plant: &Plant, plug: usize) -> Option<Power> {
        match self {
            Self::Power(false_power) => false_power.of(plant, plug),
            Self::State(name, _) => Some(if name == "on" { Power::On } else { Power::Off }),
            Self::Absent | Self::Unknown | Self::Number(_) | Self::Empty => None,
        }
    }
}

/// The power that a fault reports in one answer. It is computed on demand, because a device may have a thousand plugs.
#[derive(Clone)]
pub(crate) struct FalsePower {
    pub(crate) source: PowerSource,
    /// The time of the request.
    pub(crate) now: Duration,
}

impl FalsePower {
    /// Returns the power to report for the plug at this index, or `None` if there is no such plug.
    pub(crate) fn of(&self, plant: &Plant, plug: usize) -> Option<Power> {
        (self.source)(plant, plug, self.now)
    }
}

/// A change to an answer that depends on its encoding, so that each protocol has to make it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum AnswerFault {
    /// The error of this name replaces the answer, and nothing is done.
    Error(String),
    /// The error of this name comes with the usual content, and nothing is done.
    ErrorWithBody(String),
    /// The content ends after this number of bytes.
    Short(u16),
    /// The content is longer by this number of bytes.
    Longer(u16),
    /// The answer pauses at this edge of each word that shows power.
    SplitWord(WordEdge),
    /// The answer is about the object of the next plug.
    OtherObject,
    /// The values have another type.
    OtherType,
    /// The answer has the id of another request.
    OtherId,
    /// The encoding has the error of this number, from 1.
    Malformed(u16),
}

impl AnswerFault {
    /// Returns the name of the first error that replaces the answer.
    pub(crate) fn find_error(faults: &[Self]) -> Option<&str> {
        faults.iter().find_map(|fault| if let Self::Error(name) = fault { Some(name.as_str()) } else { None })
    }

    /// Returns the name of the first error that comes with the usual content.
    pub(crate) fn find_error_with_body(faults: &[Self]) -> Option<&str> {
        faults
            .iter()
            .find_map(|fault| if let Self::ErrorWithBody(name) = fault { Some(name.as_str()) } else { None })
    }

    /// Returns where the answer pauses, relative to the words that show power.
    pub(crate) fn find_word_edge(faults: &[Self]) -> Option<WordEdge> {
        faults.iter().find_map(|fault| if let Self::SplitWord(edge) = fault { Some(*edge) } else { None })
    }

    /// Shortens or lengthens an answer that is text. Its first `head` characters always stay. A text that has lost more than
    /// white space reports no state.
    pub(crate) fn resize_text(&self, text: &mut String, head: usize, reported: &mut Vec<ReportedPower>) {
        match *self {
            Self::Short(length) => {
                if text.chars().count() > usize::from(length) {
                    let shortened: String = text.chars().take(head + usize::from(length)).collect();
                    if shortened.trim_end() != text.trim_end() {
                        reported.clear();
                    }
                    *text = shortened;
                }
            }
            Self::Longer(length) => {
                text.extend(std::iter::repeat_n('x', length.into()));
                text.push('\n');
            }
            // These have acted while the text was made.
            Self::Error(_) | Self::ErrorWithBody(_) | Self::SplitWord(_) | Self::OtherObject => {}
            // A text has no types, no ids and no encoding rules.
            Self::OtherType | Self::OtherId | Self::Malformed(_) => {}
        }
    }
}
