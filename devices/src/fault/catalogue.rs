//! The list of all fault kinds and their arguments, from which searches draw faults and the manual is
//! checked.

use std::time::Duration;

use crate::fault::{FaultKind, FaultSupport, ResetPhase, WordEdge};

/// The catalogue entry of one kind of fault.
#[derive(Debug)]
pub struct Entry {
    /// The word in expressions.
    pub name: &'static str,
    /// What it acts on.
    pub group: FaultGroup,
    /// The argument in the brackets.
    pub argument: FaultArgument,
    /// One sentence, with units.
    pub what: &'static str,
    /// Returns whether a protocol has it.
    is_supported: fn(&FaultSupport) -> bool,
}

/// The part of a device that a fault acts on, which decides the scopes that it can have.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum FaultGroup {
    /// Datagrams of one or both directions.
    Network,
    /// Sessions: no direction.
    Session,
    /// Power commands (scope: one of them, or all): no direction.
    Control,
    /// Status queries: no direction; `plug-absent` also power commands.
    Status,
    /// Answers to any request: no direction.
    Answer,
}

/// The list of a protocol's error names from which an argument is taken.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ErrorNames {
    /// The errors that take the place of an answer.
    Alone,
    /// The errors that can come with the content of a good answer.
    WithBody,
}

/// The type of a fault's argument, with the range that searches draw from. Values outside the range are
/// accepted, too.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum FaultArgument {
    /// Nothing.
    None,
    /// A duration.
    Time {
        /// The least worth drawing.
        min: Duration,
        /// The most worth drawing.
        max: Duration,
    },
    /// A byte count or place in a datagram.
    Bytes {
        /// The least worth drawing.
        min: u16,
        /// The most worth drawing: what an IPMI answer has.
        max: u16,
    },
    /// A number that selects one of several variants.
    Number {
        /// The least.
        min: u16,
        /// The most.
        max: u16,
    },
    /// Any number. Each of the listed ones tests a different case.
    Value(&'static [i64]),
    /// One of these words; each protocol has its own ([`Entry::words`]).
    OneOf(ErrorNames),
    /// The name of a state of the device ([`DeviceSpec::states`](crate::DeviceSpec::states)).
    State,
    /// An [`WordEdge`] of a word.
    Edge,
    /// A [`ResetPhase`] and a duration.
    PhaseAndTime {
        /// The least worth drawing.
        min: Duration,
        /// The most worth drawing.
        max: Duration,
    },
}

const fn common_entry(
    name: &'static str,
    group: FaultGroup,
    argument: FaultArgument,
    what: &'static str,
) -> Entry {
    Entry { name, group, argument, what, is_supported: |_| true }
}

/// Creates the entry of a kind that applies only to some protocols.
const fn entry_for(
    is_supported: fn(&FaultSupport) -> bool,
    name: &'static str,
    group: FaultGroup,
    argument: FaultArgument,
    what: &'static str,
) -> Entry {
    Entry { name, group, argument, what, is_supported }
}

const fn time(min_ms: u64, max_ms: u64) -> FaultArgument {
    FaultArgument::Time { min: Duration::from_millis(min_ms), max: Duration::from_millis(max_ms) }
}

const BYTES: FaultArgument = FaultArgument::Bytes { min: 1, max: 63 };

/// The number of bytes that remain of an answer's content. An IPMI status has three or four.
const LEFT: FaultArgument = FaultArgument::Bytes { min: 0, max: 5 };

/// The number of extra bytes and bindings. With many more, the answer would not fit into a datagram.
const MORE: FaultArgument = FaultArgument::Bytes { min: 1, max: 32 };

/// Numbers that a device may show in place of a documented code: small codes, the limits of 8, 16 and 32 bits, and, for
/// SNMP, negative ones and one of more than 32 bits, which some agents send.
const ODD_NUMBERS: [i64; 19] = [
    0,
    1,
    2,
    3,
    4,
    5,
    6,
    7,
    8,
    9,
    10,
    100,
    255,
    65_535,
    2_147_483_647,
    -1,
    -2,
    -2_147_483_648,
    4_294_967_297,
];

/// The number of kinds of malformed BER that the codec can produce.
const MALFORMED: u16 = 16;

/// Every kind of fault.
pub const CATALOGUE: &[Entry] = &[
    common_entry("drop", FaultGroup::Network, FaultArgument::None, "the datagram is lost"),
    common_entry("delay", FaultGroup::Network, time(1, 30_000), "the datagram arrives later by this time"),
    entry_for(
        |protocol| protocol.datagram_order,
        "duplicate",
        FaultGroup::Network,
        FaultArgument::None,
        "the datagram arrives twice",
    ),
    entry_for(
        |protocol| protocol.datagram_order,
        "reorder",
        FaultGroup::Network,
        FaultArgument::None,
        "the datagram arrives after the next one, or 1 s later if there is no next one",
    ),
    common_entry("cut", FaultGroup::Network, BYTES, "only the first N bytes of the datagram arrive"),
    common_entry(
        "split",
        FaultGroup::Network,
        BYTES,
        "the datagram arrives in two pieces: N bytes, then the rest",
    ),
    entry_for(
        |protocol| protocol.split_word,
        "split-word",
        FaultGroup::Answer,
        FaultArgument::Edge,
        "a status answer arrives in pieces, cut at each word that shows power: after its key, or before, inside or after the word",
    ),
    common_entry(
        "garble",
        FaultGroup::Network,
        BYTES,
        "byte N of the datagram is inverted (counted from 0, modulo the length)",
    ),
    common_entry(
        "close",
        FaultGroup::Session,
        FaultArgument::None,
        "the device drops all sessions instead of answering; SNMPv3: the engine restarts; SNMPv1 and v2c: the answer is lost",
    ),
    common_entry(
        "refuse",
        FaultGroup::Session,
        FaultArgument::None,
        "no session can be opened: insufficient resources; SNMP: the community or user is unknown",
    ),
    entry_for(
        |protocol| protocol.one_session,
        "one-session",
        FaultGroup::Session,
        FaultArgument::None,
        "a second session at the same time is refused: insufficient resources",
    ),
    common_entry(
        "not-done",
        FaultGroup::Control,
        FaultArgument::None,
        "a power command is acknowledged, but no plug changes",
    ),
    common_entry(
        "done-late",
        FaultGroup::Control,
        time(1, 60_000),
        "a power command takes effect later by this time than the plug's own delay",
    ),
    common_entry(
        "state-unknown",
        FaultGroup::Status,
        FaultArgument::None,
        "a status answer has a documented state that means neither on nor off, or an error if there is none",
    ),
    common_entry(
        "state",
        FaultGroup::Status,
        FaultArgument::State,
        "a status answer has this documented state",
    ),
    common_entry("stale", FaultGroup::Status, time(1, 60_000), "a status answer is out of date by this time"),
    common_entry(
        "plug-absent",
        FaultGroup::Status,
        FaultArgument::None,
        "the device answers that there is no such plug",
    ),
    common_entry(
        "wrong-plug",
        FaultGroup::Control,
        FaultArgument::None,
        "a power command switches the next plug, or the plug of the neighbour device if there is only one",
    ),
    common_entry(
        "flap",
        FaultGroup::Control,
        time(1, 10_000),
        "this time after a commanded change the plug returns to its old state, and stays there for as long",
    ),
    common_entry(
        "bmc-reset",
        FaultGroup::Control,
        FaultArgument::PhaseAndTime { min: Duration::from_millis(100), max: Duration::from_secs(60) },
        "the controller restarts before, during (done, not answered) or after the command, and is silent for this time",
    ),
    common_entry(
        "value",
        FaultGroup::Status,
        FaultArgument::Value(&ODD_NUMBERS),
        "a status answer has this number in place of a documented code (IPMI: modulo 256)",
    ),
    common_entry(
        "empty",
        FaultGroup::Status,
        FaultArgument::None,
        "a status answer is well-formed, but has no content",
    ),
    common_entry(
        "others-state",
        FaultGroup::Status,
        FaultArgument::None,
        "a status answer has the state of the next plug under the right name; for a single plug, the opposite state",
    ),
    common_entry(
        "error",
        FaultGroup::Answer,
        FaultArgument::OneOf(ErrorNames::Alone),
        "the device answers with this error of the protocol, without content, and does nothing",
    ),
    common_entry(
        "error-with-body",
        FaultGroup::Answer,
        FaultArgument::OneOf(ErrorNames::WithBody),
        "the device answers with this error of the protocol and the content of a good answer, and does nothing",
    ),
    common_entry(
        "short",
        FaultGroup::Answer,
        LEFT,
        "the content of the answer ends after N bytes, correctly framed; SNMP: texts are cut, and N of several bindings remain",
    ),
    common_entry(
        "longer",
        FaultGroup::Answer,
        MORE,
        "the answer has N additional zero bytes, correctly framed; SNMP: texts are longer, and the bindings of N more plugs follow",
    ),
    entry_for(
        |protocol| protocol.other_object,
        "other-object",
        FaultGroup::Answer,
        FaultArgument::None,
        "the answer is about the object of the next plug, or about one that was not requested",
    ),
    entry_for(
        |protocol| protocol.other_type,
        "other-type",
        FaultGroup::Answer,
        FaultArgument::None,
        "the values in the answer have another type: numbers as text, text as numbers",
    ),
    entry_for(
        |protocol| protocol.other_id,
        "other-id",
        FaultGroup::Answer,
        FaultArgument::None,
        "the answer has the request number of another request",
    ),
    entry_for(
        |protocol| protocol.malformed,
        "malformed",
        FaultGroup::Answer,
        FaultArgument::Number { min: 1, max: MALFORMED },
        "the answer has an encoding error; N chooses which",
    ),
];

/// Returns the entry of a kind. A test checks that every kind has one, so the fallback to the first entry
/// only avoids a panic.
pub(super) fn entry(kind: &FaultKind) -> &'static Entry {
    const FALLBACK: Entry = common_entry("", FaultGroup::Network, FaultArgument::None, "");
    CATALOGUE.iter().find(|entry| entry.name == kind.name()).unwrap_or(const { &FALLBACK })
}

impl Entry {
    /// Returns the syntax of the fault, such as `drop` or `delay(DURATION)`.
    #[must_use]
    pub fn usage(&self) -> String {
        let argument = match self.argument {
            FaultArgument::None => "",
            FaultArgument::Time { .. } => "(DURATION)",
            FaultArgument::Bytes { .. } => "(BYTES)",
            FaultArgument::Number { .. } | FaultArgument::Value(_) => "(NUMBER)",
            FaultArgument::OneOf(_) => "(NAME)",
            FaultArgument::State => "(STATE)",
            FaultArgument::Edge => "(PLACE)",
            FaultArgument::PhaseAndTime { .. } => "(PHASE,DURATION)",
        };
        format!("{}{argument}", self.name)
    }

    /// Returns the words that a protocol has for the argument, or none if the argument is no such word.
    pub(crate) fn supported_words(&self, protocol: &FaultSupport) -> &'static [&'static str] {
        match self.argument {
            FaultArgument::OneOf(ErrorNames::Alone) => protocol.errors,
            FaultArgument::OneOf(ErrorNames::WithBody) => protocol.errors_with_body,
            _ => &[],
        }
    }

    /// Returns whether a protocol has this kind of fault.
    pub(crate) fn is_supported_by(&self, protocol: &FaultSupport) -> bool {
        (self.is_supported)(protocol)
    }

    /// Builds the fault from the arguments that it takes, and ignores the others. A byte count is clamped to
    /// its range. `word` is the name of a state or of an [`WordEdge`], or one of [`words`](Self::words),
    /// depending on the kind.
    #[must_use]
    pub fn with(&self, number: i64, time: Duration, word: &str, phase: ResetPhase) -> FaultKind {
        let bytes = u16::try_from(number.max(0)).unwrap_or(u16::MAX);
        match self.name {
            "delay" => FaultKind::Delay(time),
            "duplicate" => FaultKind::Duplicate,
            "reorder" => FaultKind::Reorder,
            "cut" => FaultKind::Cut(bytes),
            "split" => FaultKind::Split(bytes),
            "split-word" => {
                let edge = WordEdge::ALL.into_iter().find(|edge| edge.name() == word);
                FaultKind::SplitWord(edge.unwrap_or(WordEdge::Before))
            }
            "garble" => FaultKind::Garble(bytes),
            "close" => FaultKind::Close,
            "refuse" => FaultKind::Refuse,
            "one-session" => FaultKind::OneSession,
            "not-done" => FaultKind::NotDone,
            "done-late" => FaultKind::DoneLate(time),
            "state-unknown" => FaultKind::StateUnknown,
            "state" => FaultKind::State(word.to_owned()),
            "stale" => FaultKind::Stale(time),
            "plug-absent" => FaultKind::PlugAbsent,
            "wrong-plug" => FaultKind::WrongPlug,
            "flap" => FaultKind::Flap(time),
            "bmc-reset" => FaultKind::BmcReset(phase, time),
            "value" => FaultKind::Value(number),
            "empty" => FaultKind::Empty,
            "others-state" => FaultKind::OthersState,
            "error" => FaultKind::Error(word.to_owned()),
            "error-with-body" => FaultKind::ErrorWithBody(word.to_owned()),
            "short" => FaultKind::Short(bytes),
            "longer" => FaultKind::Longer(bytes),
            "other-object" => FaultKind::OtherObject,
            "other-type" => FaultKind::OtherType,
            "other-id" => FaultKind::OtherId,
            "malformed" => FaultKind::Malformed(bytes),
            _ => FaultKind::Drop,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencelab_wire::snmp::Distortion;

    #[test]
    fn what_the_catalogue_names_the_protocol_has() {
        assert_eq!(usize::from(MALFORMED), Distortion::ALL.len());
    }

    #[test]
    fn the_documented_table_is_this_one() {
        let page = include_str!("../../../docs/faults.md");
        let rows: Vec<(&str, &str)> = page
            .lines()
            .skip_while(|line| *line != "## All faults")
            .skip(1)
            .take_while(|line| !line.starts_with("## "))
            .filter_map(|line| line.strip_prefix("| `")?.strip_suffix(" |")?.split_once("` | "))
            .collect();
        let own: Vec<(String, &str)> = CATALOGUE.iter().map(|entry| (entry.usage(), entry.what)).collect();
        assert_eq!(rows, own.iter().map(|(usage, what)| (usage.as_str(), *what)).collect::<Vec<_>>());
    }
}
