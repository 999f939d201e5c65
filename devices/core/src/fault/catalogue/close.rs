//! The fault `close`: the device hangs up.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "close",
    what: "the device drops all sessions instead of answering (with SNMPv3 the engine restarts, and with v1 or v2c the answer is lost)",
    basis: SourceBasis::Documented,
    group: FaultGroup::Session,
    argument: FaultArgument::None,
    make: |_| FaultKind::Close,
    is_supported: |_| true,
    condition: FaultCondition::Silence,
    tolerance: FaultTolerance::Never,
    traits: &[FaultTrait::EndsService, FaultTrait::HidesState, FaultTrait::FailsOneExchange],
    lingers: LingerTime::Zero,
};

pub(super) fn effect() -> FaultEffect {
    FaultEffect::EndSessions
}
