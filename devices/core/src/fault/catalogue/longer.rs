//! The fault `longer`: an answer has more content than usual.

use super::prelude::*;

/// The number of extra bytes and bindings. With many more, the answer would not fit into a datagram.
const EXTRA: FaultArgument = FaultArgument::Bytes { min: 1, max: 32 };

pub(super) const ENTRY: Entry = Entry {
    name: "longer",
    what: "the answer is padded with N zero bytes but correctly framed (with SNMP, strings are padded and bindings for N more plugs are added)",
    basis: SourceBasis::Possible,
    group: FaultGroup::Answer,
    argument: EXTRA,
    make: |given| FaultKind::Longer(given.count()),
    is_supported: |_| true,
    condition: FaultCondition::NoState,
    tolerance: FaultTolerance::Never,
    traits: &[],
    lingers: LingerTime::Zero,
};

pub(super) fn effect(length: u16) -> FaultEffect {
    FaultEffect::Answer(AnswerFault::Longer(length))
}
