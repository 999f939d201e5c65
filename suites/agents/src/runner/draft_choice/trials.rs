//! Runs an agent on drafts that are not stored yet.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use fencelab_devices::fault::Fault;
use fencelab_devices::{DeviceSpec, Power, SiteVariation};
use fencelab_learn::{LearnedDevice, NamedTranscript, RENAMED_VARIANT, TriedState};
use tempfile::TempDir;

use crate::exec::loopback::ProcessEnvironment;
use crate::model::agent::AgentChoice;
use crate::model::case::{Action, Case};
use crate::model::case_runs::RequiredRuns;
use crate::model::run::AgentExit;
use crate::runner::regression::find_recorded_actions;
use crate::runner::{draft_proof, plug_naming};
use crate::search::executors;
use crate::search::pair::{TestPair, load_pairs};
use crate::search::plan::Plan;

/// The exit code with which `status` reports off.
const REPORTS_OFF: AgentExit = AgentExit::Code(2);

/// An agent, and a folder with its recordings.
pub(super) struct AgentTrials {
    folder: TempDir,
    plan: Plan,
    processes: ProcessEnvironment,
    /// The agent on the first draft. All drafts have the same call, so it is asked for its metadata once.
    first_pair: OnceCell<Option<TestPair>>,
}

impl AgentTrials {
    /// Returns `None` if this machine cannot run agents. The test will say why.
    pub(super) fn new(program: &Path, transcripts: &[NamedTranscript]) -> Option<Self> {
        let folder = tempfile::tempdir().ok()?;
        for named in transcripts {
            std::fs::write(
                folder.path().join(Path::new(&named.name).file_name()?),
                named.transcript.canonical(),
            )
            .ok()?;
        }

        let mut plan = Plan { agents: vec![AgentChoice::Path(program.to_owned())], ..Plan::new(Vec::new()) };
        if let Ok(folders) = std::env::var(draft_proof::MODULE_PATH) {
            plan.environment.set_hidden(draft_proof::MODULE_PATH, &folders);
        }
        // All drafts have the same id, so a run on one must not stand for that on another.
        let processes = ProcessEnvironment::new(plan.warm, plan.real_time).ok()?.without_derived_runs();
        Some(Self { folder, plan, processes, first_pair: OnceCell::new() })
    }

    /// Returns the recorded actions that go differently on a draft, or `None` if none can be repeated.
    pub(super) fn failing_actions(&self, description: &str) -> Option<BTreeSet<Action>> {
        let pair = self.pair(description)?;
        let episodes = find_recorded_actions(&self.plan, &pair).ok()?;
        Some(
            draft_proof::find_flaws(&self.plan, &pair, Some(&self.processes), episodes)?
                .into_keys()
                .collect(),
        )
    }

    /// Returns whether `status` reports off while the plug of a draft is on.
    pub(super) fn says_off(&self, description: &str) -> bool {
        self.pair(description).is_some_and(|pair| self.status(&pair, Vec::new()) == Some(REPORTS_OFF))
    }

    /// Returns those of some further states for which `status` reports off.
    pub(super) fn read_as_off(
        &self,
        learned: &LearnedDevice,
        mut states: Vec<TriedState>,
    ) -> Vec<TriedState> {
        let Some(pair) = self.pair(&learned.with_states(&states)) else { return Vec::new() };
        states.retain(|state| {
            let fault = format!("state({})", state.name()).parse::<Fault>();
            fault.is_ok_and(|fault| self.status(&pair, vec![fault]) == Some(REPORTS_OFF))
        });
        states
    }

    /// Returns what `status` reports for a plug that is on, in the variant of a draft that has other names.
    pub(super) fn renamed_status(&self, description: &str) -> Option<Power> {
        let pair = self.pair(description)?;
        let shape = SiteVariation { variant: Some(RENAMED_VARIANT.to_owned()), ..SiteVariation::default() };
        let spec = DeviceSpec::load_shaped(self.folder.path(), &shape).ok()?;

        let mut case = self.status_case(&pair)?;
        case.plug = spec.plant.plugs.get(pair.spec.plant.index(&case.plug)?)?.0.clone();
        match self.play(&TestPair { spec, ..pair }, &case)? {
            AgentExit::Code(0) => Some(Power::On),
            exit => (exit == REPORTS_OFF).then_some(Power::Off),
        }
    }

    fn status(&self, pair: &TestPair, faults: Vec<Fault>) -> Option<AgentExit> {
        self.play(pair, &Case { faults, ..self.status_case(pair)? })
    }

    /// Returns the recorded `status` of a plug that was switched, while that plug is on.
    fn status_case(&self, pair: &TestPair) -> Option<Case> {
        let episodes = find_recorded_actions(&self.plan, pair).ok()?;
        let off = episodes.iter().find(|episode| episode.action == Action::Off)?;
        let status =
            episodes.iter().find(|episode| episode.action == Action::Status && episode.plug == off.plug)?;

        Some(Case { power: Power::On, ..draft_proof::healthy_case(&self.plan, pair, status) })
    }

    fn play(&self, pair: &TestPair, case: &Case) -> Option<AgentExit> {
        let (spec, subject) = (Arc::clone(&pair.spec), Arc::clone(&pair.subject));
        let executor = executors::for_agent(Some(&self.processes), spec, subject, &self.plan.stop)?;
        Some(executor.play(case, RequiredRuns::Once, true)?.run.exit)
    }

    fn pair(&self, description: &str) -> Option<TestPair> {
        std::fs::write(self.folder.path().join("device.toml"), description).ok()?;
        let spec = DeviceSpec::load(self.folder.path())
            .inspect_err(|error| tracing::debug!(%error, "a draft cannot be tried"))
            .ok()?;

        let first = self.first_pair.get_or_init(|| {
            let plan = Plan { devices: vec![Arc::clone(&spec)], ..self.plan.clone() };
            let mut troubles = Vec::new();
            let pair = load_pairs(&plan, &|_, _| true, &mut troubles, &mut Vec::new()).pop();
            if let Some(trouble) = troubles.first().filter(|_| pair.is_none()) {
                tracing::warn!("the agent cannot help to choose the draft: {}", trouble.message);
            }
            pair
        });
        let mut pairs = [TestPair { spec, ..first.clone()? }];
        plug_naming::choose(&self.plan, &mut pairs, Some(&self.processes));
        pairs.into_iter().next()
    }
}
