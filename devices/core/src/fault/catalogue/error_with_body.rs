//! The fault `error-with-body`: the device refuses a request, but its answer has the usual content.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "error-with-body",
    what: "the device answers with this error of the protocol and the content of a good answer, and does nothing",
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
