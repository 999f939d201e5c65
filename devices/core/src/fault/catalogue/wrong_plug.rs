//! The fault `wrong-plug`: a power command reaches another machine, as with crossed cables.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "wrong-plug",
    what: "a power command switches the next plug (on a single-plug device, the neighbouring device's plug)",
    basis: SourceBasis::Possible,
    group: FaultGroup::Control,
    argument: FaultArgument::None,
    make: |_| FaultKind::WrongPlug,
    is_supported: |_| true,
    condition: FaultCondition::Relay,
    tolerance: FaultTolerance::Never,
    traits: &[],
    lingers: LingerTime::Zero,
};

pub(super) fn effect() -> FaultEffect {
    FaultEffect::on_order(|order, fault| {
        let next = order.plant.index(order.named_plug).and_then(|index| order.plant.plug_after(index));
        order.plug = next.map(|plug| plug.name().to_owned());
        order.misled_by = Some(fault.to_owned());
    })
}
