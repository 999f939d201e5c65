//! The fault `bmc-reset`: the management controller restarts at a power command.

use super::prelude::*;

pub(super) const ENTRY: Entry = Entry {
    name: "bmc-reset",
    what: "the controller restarts before, during or after the command, and is silent for the given time (during: the command executes but is not answered)",
    basis: SourceBasis::Documented,
    group: FaultGroup::Control,
    argument: FaultArgument::PhaseAndTime { min: Duration::from_millis(100), max: Duration::from_secs(60) },
    make: |given| FaultKind::BmcReset(given.phase, given.time),
    is_supported: |_| true,
    condition: FaultCondition::Silence,
    tolerance: FaultTolerance::Never,
    traits: &[],
    lingers: LingerTime::ArgumentTimes(1),
};

pub(super) fn effect(phase: ResetPhase, silence: Duration) -> FaultEffect {
    FaultEffect::Restart { phase, silence }
}
