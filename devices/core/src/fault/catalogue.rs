//! The list of all kinds of faults. Each has a file in `catalogue/`, with its `ENTRY` and its `effect`, and a row here.

mod bmc_reset;
mod close;
mod cut;
mod delay;
mod done_late;
mod drop;
mod duplicate;
mod empty;
mod error;
mod error_with_body;
mod flap;
mod garble;
mod longer;
mod malformed;
mod not_done;
mod one_session;
mod other_id;
mod other_object;
mod other_type;
mod others_state;
mod plug_absent;
mod refuse;
mod reorder;
mod restructure;
mod short;
mod split;
mod split_word;
mod stale;
mod state;
mod state_unknown;
mod value;
mod wrong_plug;

/// The names that the file of a fault needs.
mod prelude {
    pub(super) use std::time::Duration;

    pub(super) use crate::basis::SourceBasis;
    pub(super) use crate::fault::entry::LingerTime;
    pub(super) use crate::fault::{
        AnswerFault, AnswerPart, Entry, ErrorNames, FalseReport, FaultArgument, FaultCondition, FaultEffect,
        FaultGroup, FaultKind, FaultTolerance, FaultTrait, PlannedFlap, ResetPhase, StructureChange,
        TimedDatagram, WordEdge,
    };
}

use std::time::Duration;

use crate::fault::argument::ArgumentPart;
use crate::fault::{AnswerPart, ArgumentValues, Entry, FaultEffect, ResetPhase, StructureChange, WordEdge};

/// Defines [`FaultKind`] and [`CATALOGUE`] from rows of the form `Variant(arguments) => module`, so that neither can lack a fault.
macro_rules! catalogue {
    ($($(#[$doc:meta])* $variant:ident $(($($part:ident: $type:ty),+))? => $module:ident,)+) => {
        /// The kind of a fault, with its arguments.
        #[derive(Clone, Debug, Eq, PartialEq)]
        pub enum FaultKind {
            $($(#[$doc])* $variant $(($($type),+))?,)+
        }

        /// Every kind of fault.
        pub const CATALOGUE: &[Entry] = &[$($module::ENTRY),+];

        impl FaultKind {
            /// Returns its entry in the [`CATALOGUE`].
            #[must_use]
            pub fn entry(&self) -> &'static Entry {
                match self {
                    $(Self::$variant { .. } => &$module::ENTRY,)+
                }
            }

            /// Returns the values from which [`Entry::make`] makes this fault.
            #[must_use]
            pub fn arguments(&self) -> ArgumentValues {
                let mut values = ArgumentValues::default();
                match self.clone() {
                    $(Self::$variant $(($($part),+))? => { $($($part.store(&mut values);)+)? })+
                }
                values
            }

            /// Returns what it does to a device.
            pub(crate) fn effect(&self) -> FaultEffect {
                match self.clone() {
                    $(Self::$variant $(($($part),+))? => $module::effect($($($part),+)?),)+
                }
            }
        }
    };
}

// Add a new row at the end, because a seeded search tries the faults in this order.
catalogue! {
    /// The datagram is lost.
    Drop => drop,
    /// The datagram is delayed by this duration.
    Delay(time: Duration) => delay,
    /// The datagram comes twice.
    Duplicate => duplicate,
    /// The datagram comes after the next one of its direction, or a second later if there is none.
    Reorder => reorder,
    /// The datagram is truncated to this number of bytes.
    Cut(length: u16) => cut,
    /// The datagram is split in two after this number of bytes.
    Split(length: u16) => split,
    /// A status answer of a console comes in pieces, cut at this edge of each word that shows power.
    SplitWord(edge: WordEdge) => split_word,
    /// The byte at this offset (modulo the length) is inverted.
    Garble(offset: u16) => garble,
    /// The device ends the session instead of answering. In a protocol without sessions it just does not
    /// answer.
    Close => close,
    /// Every login is refused.
    Refuse => refuse,
    /// Only one session at a time.
    OneSession => one_session,
    /// A power command is acknowledged, but nothing moves.
    NotDone => not_done,
    /// A power command is carried out this much later than usual.
    DoneLate(time: Duration) => done_late,
    /// A status query is answered with the first documented state that means neither on nor off, or with an error.
    StateUnknown => state_unknown,
    /// A status query is answered with this documented state.
    State(name: String) => state,
    /// A status query is answered with the state of this long ago.
    Stale(age: Duration) => stale,
    /// The device says that there is no such plug.
    PlugAbsent => plug_absent,
    /// A power command moves the next plug, or the neighbour device's where there is one plug.
    WrongPlug => wrong_plug,
    /// After a commanded change, the plug falls back after this duration, and changes again after the same
    /// duration.
    Flap(period: Duration) => flap,
    /// The management controller restarts: sessions are forgotten and nothing is answered for this time.
    BmcReset(phase: ResetPhase, silence: Duration) => bmc_reset,
    /// A status query is answered with this number in place of a documented code.
    Value(number: i64) => value,
    /// A status query is answered without content.
    Empty => empty,
    /// A status query is answered with the state of the next plug, or the opposite where there is one plug.
    OthersState => others_state,
    /// The answer is this error of the protocol, and nothing is done.
    Error(name: String) => error,
    /// Like `Error`, but the answer also has its normal content.
    ErrorWithBody(name: String) => error_with_body,
    /// The content of the answer ends after this number of bytes, or of bindings.
    Short(length: u16) => short,
    /// The content of the answer is longer by this number of bytes and bindings.
    Longer(length: u16) => longer,
    /// The answer is about the next plug's object.
    OtherObject => other_object,
    /// The answer's values have another type.
    OtherType => other_type,
    /// The answer has the id of another request.
    OtherId => other_id,
    /// The answer is malformed. The number, from 1, selects the way.
    Malformed(number: u16) => malformed,
    /// A part of the answer has another structure. The fault is idle where that changes nothing, or would invert a state.
    Restructure(change: StructureChange, part: AnswerPart) => restructure,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault::{Fault, FaultGroup, FaultSupport};
    use crate::protocol::PROTOCOLS;

    #[test]
    fn each_entry_makes_its_own_kind_and_that_reads_back() {
        for entry in CATALOGUE {
            let mut protocols = PROTOCOLS.iter().flat_map(|protocol| protocol.endpoints);
            let protocol = protocols.find(|protocol| entry.is_for(protocol)).expect(entry.name);
            let kind = entry.example(protocol, "power-on");
            assert_eq!(kind.name(), entry.name);
            assert_eq!(entry.make(&kind.arguments()), kind);
            let fault = Fault::new(kind).exchange(7);
            assert_eq!(fault.to_string().parse(), Ok(fault));
        }
    }

    /// The search chooses scopes by the group, so a fault in the wrong group would never act.
    #[test]
    fn each_effect_belongs_to_the_group_of_its_entry() {
        for entry in CATALOGUE {
            let group = match entry.make(&ArgumentValues::default()).effect() {
                FaultEffect::Datagram(_) => FaultGroup::Network,
                FaultEffect::EndSessions | FaultEffect::RefuseLogin | FaultEffect::RefuseSecondSession => {
                    FaultGroup::Session
                }
                FaultEffect::Restart { .. } | FaultEffect::Order(_) => FaultGroup::Control,
                FaultEffect::Power(_) | FaultEffect::Report(_) => FaultGroup::Status,
                FaultEffect::Answer(_) | FaultEffect::Structure(..) => FaultGroup::Answer,
            };
            assert_eq!(entry.group, group, "{}", entry.name);
        }
    }

    /// The steps that apply these effects do not ask for the protocol.
    #[test]
    fn faults_of_power_commands_and_of_the_status_exist_in_every_protocol() {
        for entry in CATALOGUE {
            if matches!(entry.group, FaultGroup::Control | FaultGroup::Status) {
                assert!(entry.is_supported_by(&FaultSupport::NONE), "{}", entry.name);
            }
        }
    }

    #[test]
    fn denials_and_outages_are_errors_of_their_protocol() {
        for support in PROTOCOLS.iter().map(|protocol| protocol.faults) {
            for name in support.denial.iter().chain(support.outages) {
                assert!(support.errors.contains(name), "{name}");
            }
        }
    }
}
