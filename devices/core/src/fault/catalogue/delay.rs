//! The fault `delay`: the network is slow.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "delay",
    what: "the datagram is delayed by the given time",
    basis: SourceBasis::Documented,
    group: FaultGroup::Network,
    argument: FaultArgument::milliseconds(1, 30_000),
    make: |given| FaultKind::Delay(given.time),
    is_supported: |_| true,
    condition: FaultCondition::OtherAnswer,
    tolerance: FaultTolerance::IfTrafficIsInTime,
    traits: &[FaultTrait::SafeOnHardware, FaultTrait::SlowsEverything],
    lingers: LingerTime::ArgumentTimes(1),
};

pub(super) fn effect(time: Duration) -> FaultEffect {
    FaultEffect::on_datagram(move |datagram| {
        Some(vec![TimedDatagram { due: datagram.due.saturating_add(time), ..datagram.clone() }])
    })
}
