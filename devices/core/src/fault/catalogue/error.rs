//! The fault `error`: the device refuses a request.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "error",
    what: "the device returns the given protocol error with no content, and does not execute the request",
    basis: SourceBasis::Documented,
    group: FaultGroup::Answer,
    argument: FaultArgument::OneOf(ErrorNames::Alone),
    make: |given| FaultKind::Error(given.word.clone()),
    is_supported: |_| true,
    condition: FaultCondition::Error,
    tolerance: FaultTolerance::IfTransient,
    traits: &[
        FaultTrait::AllowsLogoutIfScoped,
        FaultTrait::ReplacesData,
        FaultTrait::HidesState,
        FaultTrait::FailsOneExchange,
    ],
    lingers: LingerTime::Zero,
};

pub(super) fn effect(name: String) -> FaultEffect {
    FaultEffect::Answer(AnswerFault::Error(name))
}
