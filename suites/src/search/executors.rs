//! Chooses the executor for an agent, and connects it to the checkers.

use std::sync::Arc;

use fencelab_devices::DeviceSpec;

use crate::check::{every_action, heals};
use crate::exec::discovery::Subject;
use crate::exec::executor::{RepeatRules, Stage};
use crate::exec::loopback::{Arena, ProcessStage};
use crate::exec::memory::MemoryStage;
use crate::exec::stop::{Cut, Stop};
use crate::exec::substitutes::StandIns;

/// The checkers that decide when a case has been repeated often enough.
pub(crate) const REPEAT_RULES: RepeatRules = RepeatRules {
    has_worked: |case, run| every_action::works(case, run).is_ok(),
    has_healed: |case, run| heals::check(case, run).is_held(),
};

/// Returns the executor for an agent on a device, for suites that have no deadline. Returns `None` for an
/// external agent if processes cannot be run.
pub(crate) fn for_agent<'a>(
    processes: Option<&'a Arena>,
    spec: Arc<DeviceSpec>,
    subject: Arc<Subject>,
    stop: &Stop,
) -> Option<Box<dyn Stage + 'a>> {
    let substitutes = Arc::new(StandIns::of(spec));
    if subject.agent.is_builtin() {
        return Some(Box::new(MemoryStage::new(subject, substitutes, REPEAT_RULES)));
    }
    let cutoff = Cut::new(None, stop);
    Some(Box::new(ProcessStage::new(processes?, subject, substitutes, cutoff, REPEAT_RULES)))
}
