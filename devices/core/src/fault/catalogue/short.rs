//! The fault `short`: the content of an answer ends early.

use super::prelude::*;

/// The number of bytes that remain of an answer's content. An IPMI status has three or four.
const REMAINING: FaultArgument = FaultArgument::Bytes { min: 0, max: 5 };

pub(super) const ENTRY: Entry = Entry {
    name: "short",
    what: "the answer is truncated to N bytes but correctly framed (with SNMP, strings are truncated and only N bindings remain)",
    basis: SourceBasis::Possible,
    group: FaultGroup::Answer,
    argument: REMAINING,
    make: |given| FaultKind::Short(given.count()),
    is_supported: |_| true,
    condition: FaultCondition::NoState,
    tolerance: FaultTolerance::Never,
    traits: &[],
    lingers: LingerTime::Zero,
};

pub(super) fn effect(length: u16) -> FaultEffect {
    FaultEffect::Answer(AnswerFault::Short(length))
}
