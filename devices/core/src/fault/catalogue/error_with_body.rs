//! The fault `error-with-body`: the device refuses a request, but its answer has the usual content.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "error-with-body",
    what: "the device returns the given protocol error with the content of a successful answer, and does not execute the request",
    basis: SourceBasis::Possible,
    group: FaultGroup::Answer,
    argument: FaultArgument::OneOf(ErrorNames::WithBody),
    make: |given| FaultKind::ErrorWithBody(given.word.clone()),
    is_supported: |_| true,
    condition: FaultCondition::Error,
    tolerance: FaultTolerance::Never,
    traits: &[FaultTrait::AllowsLogoutIfScoped],
    lingers: LingerTime::Zero,
};

pub(super) fn effect(name: String) -> FaultEffect {
    FaultEffect::Answer(AnswerFault::ErrorWithBody(name))
}
