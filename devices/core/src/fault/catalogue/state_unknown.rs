//! The fault `state-unknown`: the device reports neither on nor off.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "state-unknown",
    what: "a status answer has a documented state that means neither on nor off, or an error if there is none",
    basis: SourceBasis::Documented,
    group: FaultGroup::Status,
    argument: FaultArgument::None,
    make: |_| FaultKind::StateUnknown,
    is_supported: |_| true,
    condition: FaultCondition::NoState,
    tolerance: FaultTolerance::Never,
    traits: &[FaultTrait::AllowsLogout, FaultTrait::KeepsAnswers, FaultTrait::HidesState],
    lingers: LingerTime::Zero,
};

pub(super) fn effect() -> FaultEffect {
    FaultEffect::Report(FalseReport::Unknown)
}
