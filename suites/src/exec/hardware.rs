//! Plays cases on a real node behind a real device.

use std::cell::RefCell;
use std::sync::Arc;

use fencelab_devices::DeviceSpec;

use crate::exec::discovery::Subject;
use crate::exec::executor::Stage;
use crate::model::case::Case;
use crate::model::case_runs::{Needs, Played};
use crate::model::run::Run;

/// A real node behind a real device, on which cases can be played.
pub trait Hardware {
    /// Brings the node into the state of the case, and runs the agent.
    ///
    /// # Errors
    /// The run proves nothing about the agent.
    fn play(&self, subject: &Subject, case: &Case, watches_tools: bool) -> Result<Run, Unjudged>;
}

/// The reason why a case on hardware is not judged. A report with such a case does not pass.
#[derive(Clone, Debug)]
pub enum Unjudged {
    /// Only this case is skipped.
    Case(String),
    /// This case and all later ones are skipped.
    Rest(String),
}

/// The executor for one agent on one real device.
pub(crate) struct RealStage<'a> {
    hardware: &'a dyn Hardware,
    spec: &'a Arc<DeviceSpec>,
    subject: &'a Arc<Subject>,
    unjudged: RefCell<Option<Unjudged>>,
}

impl<'a> RealStage<'a> {
    pub(crate) fn new(
        hardware: &'a dyn Hardware,
        spec: &'a Arc<DeviceSpec>,
        subject: &'a Arc<Subject>,
    ) -> Self {
        RealStage { hardware, spec, subject, unjudged: RefCell::new(None) }
    }

    /// Returns why a run since the last call could not be judged, if there was such a run.
    pub(crate) fn take_skip_reason(&self) -> Option<Unjudged> {
        self.unjudged.take()
    }
}

impl Stage for RealStage<'_> {
    fn play(&self, case: &Case, needs: Needs, _record: bool) -> Option<Played> {
        let play = |case: &Case| {
            let run = self.hardware.play(self.subject, case, needs == Needs::WithToolsWatched);
            run.map_err(|why| self.unjudged.replace(Some(why))).ok()
        };
        let run = play(case)?;
        let other = (needs == Needs::AlsoWithArguments).then(|| play(&case.by_argv())).flatten();
        Some(Played { run, retry: None, other, spec: Arc::clone(self.spec) })
    }

    fn subject(&self) -> &Arc<Subject> {
        self.subject
    }

    fn spec(&self) -> &Arc<DeviceSpec> {
        self.spec
    }
}
