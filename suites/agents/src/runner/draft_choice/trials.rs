//! Runs an agent on drafts that are not stored yet.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_devices::fault::Fault;
use fencelab_devices::{DeviceSpec, Invention, LeftOut, Power, SiteVariation};
use fencelab_learn::{LearnedDevice, NamedTranscript, RENAMED_VARIANT, TriedState};
use tempfile::TempDir;

use crate::AgentVariables;
use crate::execution::loopback::ProcessEnvironment;
use crate::model::agent::AgentChoice;
use crate::model::case::{Action, Case};
use crate::model::case_runs::RequiredRuns;
use crate::model::run::{AgentExit, AgentRun};
use crate::runner::plug_trial::TrialResult;
use crate::runner::regression::find_recorded_actions;
use crate::runner::{draft_proof, plug_naming, plug_trial};
use crate::search::executors;
use crate::search::pair::{TestPair, load_pairs};
use crate::search::plan::Plan;

/// The exit code with which `status` reports off.
const REPORTS_OFF: AgentExit = AgentExit::Code(2);

/// An agent, and a folder with its recordings.
pub(super) struct AgentTrials {
    pub(super) program: PathBuf,
    folder: TempDir,
    plan: Plan,
    processes: ProcessEnvironment,
    /// The plug of which only the `status` was recorded, to compare it with the switched one.
    second_plug: Option<String>,
    /// The agent on the first draft. All drafts have the same call, so it is asked for its metadata once.
    first_pair: OnceCell<Option<TestPair>>,
}

impl AgentTrials {
    /// Returns `None` if this machine cannot run agents. The test will say why.
    pub(super) fn new(
        program: &Path,
        variables: AgentVariables,
        transcripts: &[NamedTranscript],
    ) -> Option<Self> {
        let folder = tempfile::tempdir().ok()?;
        for named in transcripts {
            std::fs::write(
                folder.path().join(Path::new(&named.name).file_name()?),
                named.transcript.canonical(),
            )
            .ok()?;
        }

        let agents = vec![AgentChoice::Path(program.to_owned())];
        let plan = Plan { agents, environment: variables, ..Plan::new(Vec::new()) };
        // All drafts have the same id, so a run on one must not stand for that on another.
        let processes = ProcessEnvironment::new(plan.warm, plan.real_time).ok()?.without_derived_runs();
        let second_plug = transcripts.iter().find_map(|named| plug_trial::second_plug_of(&named.transcript));
        let second_plug = second_plug.filter(|_| plug_trial::is_harmless());
        Some(Self {
            program: program.to_owned(),
            folder,
            plan,
            processes,
            second_plug,
            first_pair: OnceCell::new(),
        })
    }

    /// Returns how the recorded actions go differently on a draft, or `None` if none can be repeated.
    pub(super) fn flaws(&self, learned: &LearnedDevice) -> Option<BTreeMap<Action, String>> {
        let pair = self.pair_of_draft(learned)?;
        let episodes = find_recorded_actions(&self.plan, &pair).ok()?;
        draft_proof::find_flaws(&self.plan, &pair, Some(&self.processes), episodes)
    }

    /// Returns the difference for which a test would blame a draft, and judge nothing.
    pub(super) fn blame(&self, learned: &LearnedDevice) -> Option<String> {
        let flaws =
            draft_proof::flaws_of_draft(&self.plan, &self.pair_of_draft(learned)?, Some(&self.processes));
        draft_proof::essential_flaw(&flaws).cloned()
    }

    /// Says what happens if a draft has the second plug, and the agent's `off` for it does not switch exactly that one.
    pub(super) fn second_plug_failure(&self, learned: &LearnedDevice) -> Option<String> {
        let plug = self.second_plug.as_ref().filter(|plug| learned.spec.plant.index(plug).is_some())?;
        let Some(run) = self.switch_off(learned, plug) else {
            return Some(format!("`off` of plug {plug} cannot be run there"));
        };

        let mut switched = run.target.changes.iter().map(|change| &change.plug);
        if let Some(other) = switched.find(|switched| *switched != plug) {
            return Some(format!("`off` of plug {plug} switches plug {other} there"));
        }
        let has_worked = run.exit.is_success() && run.target.changes.len() == 1;
        (!has_worked).then(|| format!("`off` of plug {plug} does not work there"))
    }

    /// Returns whether `off` for the second plug switches the recorded plug of a template, while the recordings neither
    /// confirm nor refute that. A replay would then drop the finding.
    pub(super) fn alone_shows_fixed_plug(&self, template: &LearnedDevice) -> bool {
        let (Some(second), Some(pair)) = (&self.second_plug, self.pair_of_draft(template)) else {
            return false;
        };
        let result = plug_trial::run_for(&self.plan, &pair, Some(&self.processes), second);
        let Some(TrialResult::Unproved(recorded)) = result else { return false };
        self.switch_off(template, second)
            .is_some_and(|run| run.target.changes.iter().any(|it| it.plug == recorded))
    }

    fn switch_off(&self, learned: &LearnedDevice, plug: &str) -> Option<AgentRun> {
        let pair = self.pair_of_draft(learned)?;
        let episodes = find_recorded_actions(&self.plan, &pair).ok()?;
        let off = episodes.iter().find(|episode| episode.action.final_power() == Some(Power::Off))?;

        let case = Case { plug: plug.to_owned(), ..draft_proof::healthy_case(&self.plan, &pair, off) };
        self.run(&pair, &case)
    }

    /// Returns the plugs that the agent lists on a draft, if its list calls them as the draft does.
    pub(super) fn listed_plugs(&self, learned: &LearnedDevice) -> Option<Vec<String>> {
        if learned.spec.provenance.left_out.contains(&LeftOut::List) {
            return None;
        }
        let pair = self.pair_of_draft(learned)?;
        let episodes = find_recorded_actions(&self.plan, &pair).ok()?;
        let list = episodes.iter().find(|episode| episode.action == Action::List && episode.exit == 0)?;
        let run = self.run(&pair, &draft_proof::healthy_case(&self.plan, &pair, list))?;

        let first_columns = run.stdout.lines().filter_map(|line| line.split(',').next());
        let listed = Vec::from_iter(first_columns.map(|name| name.trim().to_owned()));
        let switched =
            episodes.iter().find(|episode| episode.action.final_power().is_some())?.plug.as_ref()?;
        (listed.contains(switched) && pair.spec.plant.index(switched).is_some()).then_some(listed)
    }

    /// Returns whether `status` works for a plug of a draft. An agent without that action is taken to know any plug.
    pub(super) fn has_status_for(&self, learned: &LearnedDevice, plug: &str) -> bool {
        let Some(pair) = self.pair_of_draft(learned) else { return true };
        let Some(case) = self.status_case(&pair) else { return true };
        self.play(&pair, &Case { plug: plug.to_owned(), ..case }) == Some(AgentExit::Code(0))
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

    /// Returns whether `status` gets a fixed answer that has a word for a state.
    pub(super) fn meets_frozen_state(&self, learned: &LearnedDevice) -> bool {
        let pair = learned.state_words().and_then(|_| self.pair_of_draft(learned));
        let run = pair.and_then(|pair| self.run(&pair, &self.status_case(&pair)?));
        run.is_some_and(|run| {
            run.requests.iter().any(|it| it.origin.invention() == Some(Invention::FrozenState))
        })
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
        let off = episodes.iter().find(|episode| episode.action.final_power() == Some(Power::Off))?;
        let status =
            episodes.iter().find(|episode| episode.action == Action::Status && episode.plug == off.plug)?;

        Some(Case { power: Power::On, ..draft_proof::healthy_case(&self.plan, pair, status) })
    }

    fn play(&self, pair: &TestPair, case: &Case) -> Option<AgentExit> {
        self.run(pair, case).map(|run| run.exit)
    }

    fn run(&self, pair: &TestPair, case: &Case) -> Option<AgentRun> {
        let (spec, subject) = (Arc::clone(&pair.spec), Arc::clone(&pair.subject));
        let executor = executors::for_agent(Some(&self.processes), spec, subject, &self.plan.stop)?;
        Some(executor.play(case, RequiredRuns::Once, true)?.run)
    }

    fn pair_of_draft(&self, learned: &LearnedDevice) -> Option<TestPair> {
        if let Some((name, objects)) = &learned.recorded {
            std::fs::write(self.folder.path().join(name), objects).ok()?;
        }
        self.pair(&learned.toml)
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
