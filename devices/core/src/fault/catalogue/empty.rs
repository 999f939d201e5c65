//! The fault `empty`: a status answer has no content.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "empty",
    what: "a status answer is well-formed, but has no content",
    basis: SourceBasis::Possible,
    group: FaultGroup::Status,
    argument: FaultArgument::None,
    make: |_| FaultKind::Empty,
    is_supported: |_| true,
    condition: FaultCondition::NoState,
    tolerance: FaultTolerance::Never,
    traits: &[FaultTrait::FailsOneExchange],
    lingers: LingerTime::Zero,
};

pub(super) fn effect() -> FaultEffect {
    FaultEffect::Report(FalseReport::Empty)
}
