//! Replays transcripts to agents and to the user's commands outside of a suite, as `fencelab replay` does.

use std::io;
use std::sync::OnceLock;

use fencelab_exec::testability::{MissingNeed, missing_needs};

pub use super::actions::{RecordedAction, TRIAL};
use super::job::Counterpart;
pub use super::job::{ReplayJob, ReplaySettings};
pub use super::loader::JobLoader;
pub use super::pace::MissingTime;
pub use super::plug::PlugVerdict;
pub use super::verdict::ActionVerdict;
pub use crate::execution::client::{ClientCommand, ClientOutput, ClientSettings, PreparedClient};
use crate::execution::loopback::ProcessEnvironment;
use crate::execution::parallel::run_queues;
pub use crate::execution::run_error::RunError;
use crate::model::case::Case;
use crate::model::case_runs::RunClock;
use crate::model::required::PLUG;
use crate::model::run::AgentRun;
use crate::model::suite::Suite;
use crate::search::plan::{Plan, RunProgress};

/// The result of one job.
#[derive(Clone, Debug)]
pub struct ReplayedAction {
    /// Whether the agent did what was recorded.
    pub verdict: ActionVerdict,
    /// Whether its success was true, whatever it has sent.
    pub plug: PlugVerdict,
    /// Set if it was much faster than in the recording, because that lacks some of its waits.
    pub missing_time: Option<MissingTime>,
    /// The plug and the options that it was given.
    pub case: Case,
    /// What it did.
    pub run: AgentRun,
    /// The clock on which it ran.
    pub clock: RunClock,
    /// What a command of the user has written.
    pub output: Option<ClientOutput>,
    /// In a rack, the position of the device that all this is about. That device has the gravest verdict.
    pub position: usize,
}

/// The resources that the replays of a run share.
pub struct Replayer<'a> {
    /// The options and variables of all agents, the clock, and the handle that ends the run.
    pub plan: &'a Plan,
    processes: ProcessEnvironment,
}

impl std::fmt::Debug for Replayer<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Replayer").finish_non_exhaustive()
    }
}

impl<'a> Replayer<'a> {
    /// Prepares to run agents.
    ///
    /// # Errors
    /// The system refuses threads or temporary files.
    pub fn new(plan: &'a Plan) -> io::Result<Self> {
        let processes = ProcessEnvironment::new(plan.warm, plan.real_time)?.without_derived_runs();
        Ok(Self { plan, processes })
    }

    /// Replays one action.
    ///
    /// # Errors
    /// The agent could not be run.
    pub fn replay(&self, job: &ReplayJob, settings: &ReplaySettings) -> Result<ReplayedAction, RunError> {
        if let Some(client) = &job.command {
            return super::command::replay(job, &**client, (&self.processes, &self.plan.stop), settings);
        }
        let (case, played) = job.play(self.plan, Some(&self.processes), Counterpart::Replay, settings)?;

        // A tool that this machine lacks is no fault of the agent.
        if !played.run.made_contact
            && !played.run.exit.is_success()
            && let Some(program) = job.subject.agent.program()
        {
            let missing = missing_needs(program, &job.subject.environment);
            if !missing.is_empty() {
                return Err(MissingNeed::describe(&missing).into());
            }
        }

        let plug = PlugVerdict::new(&job.recorded, &case, &played.run);
        let verdict = ActionVerdict::on_replay(&job.recorded, &played.run, &plug);
        if verdict != ActionVerdict::AsRecorded && lacks_plug(job) {
            return Err("the recording names no plug; mark it with `fencelab import FILE --action ACTION --plug PLUG`"
                .to_owned().into());
        }

        let verdict = verdict.require_evidence(&played.run);
        let is_comparable = verdict == ActionVerdict::AsRecorded && settings.slowdown == 1.0;
        let missing_time = MissingTime::find(self.plan, job, played.run.took()).filter(|_| is_comparable);
        Ok(ReplayedAction {
            verdict,
            plug,
            missing_time,
            case,
            run: played.run,
            clock: played.clock,
            output: None,
            position: 0,
        })
    }

    /// Replays the actions in parallel, and returns a result for each, in their order.
    pub fn replay_all(
        &self,
        jobs: &[ReplayJob],
        settings: &ReplaySettings,
        on_progress: &mut dyn FnMut(&RunProgress),
    ) -> Vec<Result<ReplayedAction, RunError>> {
        let results = vec![OnceLock::new(); jobs.len()];
        let (builtin, external) =
            jobs.iter().zip(&results).partition(|(job, _)| job.subject.agent.is_builtin());

        run_queues(
            builtin,
            external,
            self.plan.concurrency,
            &self.plan.stop,
            &|(job, slot): (&ReplayJob, &OnceLock<_>)| {
                let result = self.replay(job, settings);
                if !self.plan.stop.is_requested() {
                    slot.get_or_init(|| result);
                }
            },
            &mut |done| on_progress(&progress(&results, done)),
        );
        results
            .into_iter()
            .map(|slot| slot.into_inner().unwrap_or_else(|| Err("interrupted".to_owned().into())))
            .collect()
    }
}

/// Returns whether the agent had to be given a plug that nobody has recorded.
fn lacks_plug(job: &ReplayJob) -> bool {
    let metadata = &job.subject.metadata;
    job.recorded.plug.is_none()
        && !job.recorded.is_for_all_plugs()
        && metadata.call.is_none()
        && metadata.find_parameter(PLUG).is_some()
        && !metadata.parameters.contains_key("port_as_ip")
}

fn progress(results: &[OnceLock<Result<ReplayedAction, RunError>>], done: f64) -> RunProgress {
    let ended = results.iter().filter_map(OnceLock::get);
    let differing = ended
        .clone()
        .flatten()
        .filter(|it| matches!(it.verdict, ActionVerdict::Differs(_) | ActionVerdict::Lies(_)));
    RunProgress {
        suite: Suite::Regression,
        doing: String::new(),
        cases: ended.count() as u64,
        planned: Some(results.len() as u64),
        findings: differing.count() as u64,
        done,
        left: None,
    }
}
