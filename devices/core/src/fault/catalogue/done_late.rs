//! The fault `done-late`: the relay is slow.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "done-late",
    what: "a power command takes the given time longer than usual to take effect",
    basis: SourceBasis::Seen,
    group: FaultGroup::Control,
    argument: FaultArgument::milliseconds(1, 60_000),
    make: |given| FaultKind::DoneLate(given.time),
    is_supported: |_| true,
    condition: FaultCondition::Relay,
    tolerance: FaultTolerance::IfRelayIsInTime,
    traits: &[FaultTrait::AllowsLogout, FaultTrait::KeepsAnswers],
    lingers: LingerTime::ArgumentTimes(1),
};

pub(super) fn effect(time: Duration) -> FaultEffect {
    FaultEffect::on_order(move |order, _| order.delay = order.delay.saturating_add(time))
}
