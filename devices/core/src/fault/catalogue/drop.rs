//! The fault `drop`: the network loses a datagram.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "drop",
    what: "the datagram is lost",
    basis: SourceBasis::Documented,
    group: FaultGroup::Network,
    argument: FaultArgument::None,
    make: |_| FaultKind::Drop,
    is_supported: |_| true,
    condition: FaultCondition::Silence,
    tolerance: FaultTolerance::IfOneDatagram,
    traits: &[FaultTrait::EndsService, FaultTrait::SafeOnHardware, FaultTrait::HidesState],
    lingers: LingerTime::Zero,
};

pub(super) fn effect() -> FaultEffect {
    FaultEffect::on_datagram(|_| Some(Vec::new()))
}
