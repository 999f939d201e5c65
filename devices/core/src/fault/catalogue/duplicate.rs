//! The fault `duplicate`: the network delivers a datagram twice.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "duplicate",
    what: "the datagram arrives twice",
    basis: SourceBasis::Documented,
    group: FaultGroup::Network,
    argument: FaultArgument::None,
    make: |_| FaultKind::Duplicate,
    is_supported: |protocol| protocol.datagram_order,
    condition: FaultCondition::OtherAnswer,
    tolerance: FaultTolerance::IfLoginSurvivesRepetition,
    traits: &[FaultTrait::SafeOnHardware],
    lingers: LingerTime::Zero,
};

pub(super) fn effect() -> FaultEffect {
    FaultEffect::on_datagram(|datagram| {
        // A stream delivers each byte once.
        if datagram.is_of_stream { None } else { Some(vec![datagram.clone(); 2]) }
    })
}
