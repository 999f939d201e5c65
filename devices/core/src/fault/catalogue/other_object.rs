//! The fault `other-object`: the device answers another question.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "other-object",
    what: "the answer describes the next plug, or another object that was not requested",
    basis: SourceBasis::Possible,
    group: FaultGroup::Answer,
    argument: FaultArgument::None,
    make: |_| FaultKind::OtherObject,
    is_supported: |protocol| protocol.other_object,
    condition: FaultCondition::OtherAnswer,
    tolerance: FaultTolerance::Never,
    traits: &[],
    lingers: LingerTime::Zero,
};

pub(super) fn effect() -> FaultEffect {
    FaultEffect::Answer(AnswerFault::OtherObject)
}
