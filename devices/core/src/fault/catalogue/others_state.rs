//! The fault `others-state`: the device mixes up the states of its plugs.

use super::prelude::*;
use crate::plant::Plug;

pub(super) const ENTRY: Entry = Entry {
    name: "others-state",
    what: "a status answer names the right plug but reports the next plug's state (on a single-plug device, the opposite state)",
    basis: SourceBasis::Possible,
    group: FaultGroup::Status,
    argument: FaultArgument::None,
    make: |_| FaultKind::OthersState,
    is_supported: |_| true,
    condition: FaultCondition::Misled,
    tolerance: FaultTolerance::Never,
    traits: &[FaultTrait::KeepsAnswers],
    lingers: LingerTime::Zero,
};

pub(super) fn effect() -> FaultEffect {
    FaultEffect::on_power(|plant, plug, _| {
        let true_power = plant.plugs().get(plug)?.power();
        Some(plant.plug_after(plug).map_or(true_power.opposite(), Plug::power))
    })
}
