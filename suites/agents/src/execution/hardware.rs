//! Plays cases on a real node behind a real device.

use std::cell::RefCell;
use std::sync::Arc;

use fencelab_devices::DeviceSpec;

use crate::execution::discovery::AgentUnderTest;
use crate::execution::executor::CaseExecutor;
use crate::model::case::Case;
use crate::model::case_runs::{PlayedCase, RequiredRuns, RunClock};
use crate::model::run::AgentRun;

/// A real node behind a real device, on which cases can be played.
pub trait HardwareTarget {
    /// Brings the node into the state of the case, and runs the agent.
    ///
    /// # Errors
    /// The run proves nothing about the agent.
    fn play(
        &self,
        subject: &AgentUnderTest,
        case: &Case,
        watches_tools: bool,
    ) -> Result<AgentRun, SkipReason>;
}

/// The reason why a case on hardware is not judged. A report with such a case does not pass.
#[derive(Clone, Debug)]
pub enum SkipReason {
    /// Only this case is skipped.
    Case(String),
    /// This case and all later ones are skipped.
    Rest(String),
}

/// The executor for one agent on one real device.
pub(crate) struct HardwareExecutor<'a> {
    hardware: &'a dyn HardwareTarget,
    spec: &'a Arc<DeviceSpec>,
    subject: &'a Arc<AgentUnderTest>,
    skip_reason: RefCell<Option<SkipReason>>,
}

impl<'a> HardwareExecutor<'a> {
    pub(crate) fn new(
        hardware: &'a dyn HardwareTarget,
        spec: &'a Arc<DeviceSpec>,
        subject: &'a Arc<AgentUnderTest>,
    ) -> Self {
        HardwareExecutor { hardware, spec, subject, skip_reason: RefCell::new(None) }
    }

    /// Returns why a run since the last call could not be judged, if there was such a run.
    pub(crate) fn take_skip_reason(&self) -> Option<SkipReason> {
        self.skip_reason.take()
    }
}

impl CaseExecutor for HardwareExecutor<'_> {
    fn play(&self, case: &Case, needs: RequiredRuns, _record: bool) -> Option<PlayedCase> {
        let play = |case: &Case| {
            let run = self.hardware.play(self.subject, case, needs == RequiredRuns::WithToolsWatched);
            run.map_err(|why| self.skip_reason.replace(Some(why))).ok()
        };
        let run = play(case)?;
        let other =
            if needs == RequiredRuns::AlsoWithArguments { play(&case.with_arguments()) } else { None };
        let clock = RunClock::Real("the device is real".to_owned());
        Some(PlayedCase {
            run,
            retry: None,
            other,
            plain: None,
            spec: Arc::clone(self.spec),
            earlier: None,
            clock,
        })
    }

    fn subject(&self) -> &Arc<AgentUnderTest> {
        self.subject
    }

    fn spec(&self) -> &Arc<DeviceSpec> {
        self.spec
    }
}
