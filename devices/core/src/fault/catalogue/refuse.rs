//! The fault `refuse`: the device refuses every login.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "refuse",
    what: "the device refuses new sessions for lack of resources (with SNMP, it rejects the community or user)",
    basis: SourceBasis::Documented,
    group: FaultGroup::Session,
    argument: FaultArgument::None,
    make: |_| FaultKind::Refuse,
    is_supported: |_| true,
    condition: FaultCondition::Silence,
    tolerance: FaultTolerance::Never,
    traits: &[FaultTrait::EndsService],
    lingers: LingerTime::Zero,
};

pub(super) fn effect() -> FaultEffect {
    FaultEffect::RefuseLogin
}
