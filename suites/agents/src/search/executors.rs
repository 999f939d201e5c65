//! Chooses the executor for an agent, and connects it to the checkers.

use std::sync::Arc;

use fencelab_devices::DeviceSpec;

use crate::check::contract::check_contract;
use crate::check::heals;
use crate::execution::discovery::AgentUnderTest;
use crate::execution::executor::{CaseExecutor, RepeatRules};
use crate::execution::loopback::{ProcessEnvironment, ProcessExecutor};
use crate::execution::memory::MemoryExecutor;
use crate::execution::stop::{CaseCutoff, StopHandle};
use crate::execution::substitutes::DeviceSubstitutes;

/// The checkers that decide when a case has been repeated often enough.
pub(crate) const REPEAT_RULES: RepeatRules = RepeatRules {
    has_worked: |case, run| check_contract(case, run).is_ok(),
    has_healed: |case, run| heals::check(case, run).is_held(),
};

/// Returns the executor for an agent on a device, for suites that have no deadline. Returns `None` for an
/// external agent if processes cannot be run.
pub(crate) fn for_agent<'a>(
    processes: Option<&'a ProcessEnvironment>,
    spec: Arc<DeviceSpec>,
    subject: Arc<AgentUnderTest>,
    stop: &StopHandle,
) -> Option<Box<dyn CaseExecutor + 'a>> {
    let substitutes = Arc::new(DeviceSubstitutes::new(spec));
    if subject.agent.is_builtin() {
        return Some(Box::new(MemoryExecutor::new(subject, substitutes, REPEAT_RULES)));
    }
    let cutoff = CaseCutoff::new(None, stop);
    Some(Box::new(ProcessExecutor::new(processes?, subject, substitutes, cutoff, REPEAT_RULES)))
}
