//! The fault `flap`: the plug falls back for a while after it was switched.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "flap",
    what: "the plug switches, reverts after the given time, and stays in its old state for the same time",
    basis: SourceBasis::Possible,
    group: FaultGroup::Control,
    argument: FaultArgument::milliseconds(1, 10_000),
    make: |given| FaultKind::Flap(given.time),
    is_supported: |_| true,
    condition: FaultCondition::Relay,
    tolerance: FaultTolerance::Never,
    traits: &[],
    lingers: LingerTime::ArgumentTimes(2),
};

pub(super) fn effect(period: Duration) -> FaultEffect {
    FaultEffect::on_order(move |order, fault| {
        order.flap = Some(PlannedFlap { period, fault: fault.to_owned() })
    })
}
