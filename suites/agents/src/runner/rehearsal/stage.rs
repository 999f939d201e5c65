//! Plays single calls of a rehearsal, each in a sandbox, and judges them by the true state of the plugs.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::{DeviceSpec, Power, RequestOutcome};

use super::options::{connection_options, is_given, is_supplied};
use super::plugs::FittedPlugs;
use super::shared::SharedWork;
use super::{CallMistake, ClusterCall, RehearsalObstacle, WrongSetting};
use crate::execution::discovery::AgentUnderTest;
use crate::execution::loopback::ProcessEnvironment;
use crate::execution::stop::StopHandle;
use crate::model::agent::Agent;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case, SWITCH};
use crate::model::case_runs::RequiredRuns;
use crate::model::environment::AgentVariables;
use crate::model::metadata::AgentMetadata;
use crate::model::protocol::{self, AgentOptions};
use crate::model::run::{AgentExit, AgentRun};
use crate::search::executors;
use fencelab_exec::agent_sandbox;
use fencelab_exec::testability::{self, MissingNeed};

/// The number of characters that are kept of what an agent said.
const MAX_MESSAGE_CHARS: usize = 200;
/// A timeout, in seconds, that is long enough for every emulated device.
const LONG_TIMEOUT: &str = "120";

/// The result of one call.
#[derive(Debug)]
pub(super) enum CallResult {
    /// It switched its plugs off, and no others, in this time.
    Fenced(Duration),
    /// It reported success with these words, and did not do that.
    Lied(String),
    /// It reported a failure with these words.
    Failed(String),
    /// It took longer than any case may take.
    Unfinished,
}

impl CallResult {
    fn new(run: &AgentRun, plugs: &FittedPlugs) -> Self {
        let is_requested = |id: &String| plugs.plugs.iter().any(|plug| plug.id.as_ref() == Some(id));
        let went_off = |id: &String| run.target.plug_changes(id).any(|change| change.power == Power::Off);
        // A reset restarts a machine, although its plug stays on.
        let is_fenced =
            plugs.plugs.iter().all(|plug| plug.id.as_ref().is_some_and(|id| went_off(id) || run.pulses > 0))
                && run.target.changes.iter().all(|change| is_requested(&change.plug));
        match run.exit {
            AgentExit::Code(0) if is_fenced => Self::Fenced(run.took()),
            AgentExit::Code(0) => Self::Lied(last_words(&run.stdout, &run.exit)),
            AgentExit::Killed => Self::Unfinished,
            _ => Self::Failed(last_words(&run.stderr, &run.exit)),
        }
    }

    pub(super) fn said(&self) -> &str {
        match self {
            Self::Lied(said) | Self::Failed(said) => said,
            Self::Fenced(_) | Self::Unfinished => "",
        }
    }

    pub(super) fn into_mistake(self, setting: WrongSetting) -> CallMistake {
        CallMistake { setting, is_lie: matches!(self, Self::Lied(_)), said: self.said().to_owned() }
    }
}

/// Returns the last line of an output that has a meaning, without the time that ClusterLabs' library puts before it.
pub(super) fn last_words(output: &str, exit: &AgentExit) -> String {
    let mut lines = output.lines().map(|line| line.rsplit("ERROR: ").next().unwrap_or(line).trim());
    let last = lines.rfind(|line| !line.is_empty() && !line.starts_with("Please use '-h'"));
    last.map_or_else(|| exit.to_string(), |line| line.chars().take(MAX_MESSAGE_CHARS).collect())
}

/// The agent of one call, with all that is needed to run it.
pub(super) struct RehearsalStage<'a> {
    processes: &'a ProcessEnvironment,
    shared: &'a SharedWork,
    call: &'a ClusterCall,
    subject: Arc<AgentUnderTest>,
    stop: &'a StopHandle,
    /// The parts of a login that some run has taken from the emulated device, although the cluster lacks them.
    borrowed: RefCell<BTreeSet<String>>,
    /// The options that the last run which fenced has got, although the cluster lacks them.
    supplied: RefCell<Vec<String>>,
    /// The options that no run gets.
    omitted: Vec<String>,
}

impl<'a> RehearsalStage<'a> {
    pub(super) fn new(
        processes: &'a ProcessEnvironment,
        shared: &'a SharedWork,
        call: &'a ClusterCall,
        stop: &'a StopHandle,
    ) -> Result<Self, RehearsalObstacle> {
        let model = call.models.first().ok_or(RehearsalObstacle::NoModel)?;
        let environment = AgentVariables::default();
        agent_sandbox::check_support(&model.sandbox.clone().unwrap_or_default())
            .map_err(|error| RehearsalObstacle::Machine(error.to_string()))?;
        // This comes first, because it shows where the agent looks for its modules.
        let subject = shared.agents.get(call.program.clone(), || {
            let loaded = AgentUnderTest::load_sandboxed(Agent::External(call.program.clone()), &environment);
            loaded.map(Arc::new).map_err(|error| RehearsalObstacle::Machine(error.to_string()))
        });
        let missing = testability::missing_needs(&call.program, &environment);
        let is_confined = testability::is_confined(&call.program);
        // An import may be optional, which only a run shows. The libraries of a cloud never are.
        if is_confined && !missing.is_empty() {
            return Err(RehearsalObstacle::Machine(MissingNeed::describe(&missing)));
        }
        let stage = Self {
            processes,
            shared,
            call,
            subject: subject?,
            stop,
            borrowed: RefCell::default(),
            supplied: RefCell::default(),
            omitted: Vec::new(),
        };
        if !missing.is_empty()
            && !matches!(stage.play(&FittedPlugs::usual(model), &AgentOptions::new())?, CallResult::Fenced(_))
        {
            return Err(RehearsalObstacle::Machine(MissingNeed::describe(&missing)));
        }
        Ok(stage)
    }

    pub(super) fn metadata(&self) -> &AgentMetadata {
        &self.subject.metadata
    }

    /// Plays the call with these options in addition to those that the emulated device needs.
    pub(super) fn play(
        &self,
        plugs: &FittedPlugs,
        options: &AgentOptions,
    ) -> Result<CallResult, RehearsalObstacle> {
        let run = self.run(self.call.action, plugs, options)?;
        let result = CallResult::new(&run, plugs);
        if let CallResult::Fenced(_) = result {
            let passed = run.call.stdin.iter().filter_map(|line| line.split_once('='));
            let supplied =
                passed.filter(|(name, value)| is_supplied(name, value, &self.call.options, self.metadata()));
            self.supplied.replace(supplied.map(|(name, _)| name.to_owned()).collect());
        }
        Ok(result)
    }

    pub(super) fn supplied(&self) -> Vec<String> {
        self.supplied.borrow().clone()
    }

    /// Returns what the agent says if it gives up without a supplied option, before it contacts the device.
    ///
    /// Pacemaker starts a device with `monitor`, which has no node.
    pub(super) fn refusal_without(
        &mut self,
        name: &str,
        plugs: &FittedPlugs,
        options: &AgentOptions,
    ) -> Result<Option<String>, RehearsalObstacle> {
        let has_monitor = self.metadata().actions.contains(&Action::Monitor);
        self.omitted.push(name.to_owned());
        let run = self.run(if has_monitor { Action::Monitor } else { self.call.action }, plugs, options);
        self.omitted.pop();

        let run = run?;
        let has_given_up = matches!(run.exit, AgentExit::Code(1..)) && !run.made_contact;
        Ok(has_given_up.then(|| last_words(&run.stderr, &run.exit)))
    }

    /// Takes the borrowed parts of the login away from all further runs, and returns their names.
    pub(super) fn omit_borrowed_login(&mut self) -> Vec<String> {
        self.omitted.extend(self.borrowed.take());
        self.omitted.clone()
    }

    fn note_borrowed_login(&self, run: &AgentRun) {
        for (name, value) in run.call.stdin.iter().filter_map(|line| line.split_once('=')) {
            // The record of a call has the name of each secret in place of its value.
            let is_login = protocol::USER.contains(&name) || value == format!("<{name}>");
            if is_login && !is_given(name, &self.call.options, self.metadata()) {
                self.borrowed.borrow_mut().insert(name.to_owned());
            }
        }
    }

    /// Returns whether the agent refuses an option before it contacts any device.
    pub(super) fn refuses(
        &self,
        plugs: &FittedPlugs,
        options: &AgentOptions,
        name: &str,
    ) -> Result<bool, RehearsalObstacle> {
        let mut others = options.clone();
        others.remove(name);
        let validates =
            |options| self.run(Action::ValidateAll, plugs, options).map(|run| run.exit.is_success());
        Ok(!validates(options)? && validates(&others)?)
    }

    /// Returns whether an option is a timeout, and the call works with a longer one.
    pub(super) fn is_too_short(
        &self,
        plugs: &FittedPlugs,
        options: &AgentOptions,
        name: &str,
    ) -> Result<bool, RehearsalObstacle> {
        if !name.ends_with("timeout") || name == "disable_timeout" {
            return Ok(false);
        }
        let mut longer = options.clone();
        longer.insert(name.to_owned(), LONG_TIMEOUT.to_owned());
        Ok(matches!(self.play(plugs, &longer)?, CallResult::Fenced(_)))
    }

    /// Returns whether the agent looks for a plug in a place that the usual call does not read, such as a list of groups. The real
    /// device may have it there.
    pub(super) fn looks_elsewhere(&self, plugs: &FittedPlugs) -> Result<bool, RehearsalObstacle> {
        let requests =
            |plugs| self.run(self.call.action, plugs, &AgentOptions::new()).map(|run| run.requests);
        let usual = FittedPlugs::usual(&plugs.spec);
        let (sent, usual) = (requests(plugs)?, requests(&usual)?);
        Ok(sent.iter().filter(|request| request.outcome == RequestOutcome::Accepted).any(|request| {
            !plugs.words().iter().any(|word| request.request.contains(word))
                && usual.iter().all(|other| other.request != request.request)
        }))
    }

    /// Returns the usual spelling of the plugs, if the call works with it.
    pub(super) fn find_correction(
        &self,
        plugs: &FittedPlugs,
        options: &AgentOptions,
    ) -> Result<Option<String>, RehearsalObstacle> {
        let mut corrected = plugs.clone();
        for plug in &mut corrected.plugs {
            plug.word = plug.usual_spelling.clone().unwrap_or_else(|| plug.word.clone());
        }
        if corrected.words() == plugs.words() {
            return Ok(None);
        }
        let text = corrected.words().join(options.get("plug_separator").map_or(",", String::as_str));
        let mut options = options.clone();
        options.entry("key".to_owned()).and_modify(|key| key.clone_from(&text));
        Ok(matches!(self.play(&corrected, &options)?, CallResult::Fenced(_)).then_some(text))
    }

    fn run(
        &self,
        action: Action,
        plugs: &FittedPlugs,
        options: &AgentOptions,
    ) -> Result<AgentRun, RehearsalObstacle> {
        let spec = self.sandboxed(&plugs.spec);
        let ids = Vec::from_iter(
            plugs.plugs.iter().map(|plug| plug.id.clone().unwrap_or_else(|| plug.word.clone())),
        );
        let (first, others) = ids.split_first().ok_or(RehearsalObstacle::NoModel)?;
        let mut case = Case::healthy(&spec.id, &self.subject.agent.to_string(), action, first, Power::On);
        // With this seed, all other plugs have their described states.
        case.seed = 0;
        case.also = others.to_vec();
        case.options = connection_options(&spec, &self.call.options, self.metadata());
        case.options.extend(options.clone());
        // The case names the plugs by their ids. With `names`, the agent gets the cluster's words in their place.
        if plugs.is_usual && self.metadata().parameters.contains_key(SWITCH) {
            case.set_switch_option();
        } else if !options.contains_key("key") {
            case.names = ids.iter().cloned().zip(plugs.words().into_iter().map(str::to_owned)).collect();
        }
        let omitted = self.omitted.iter().cloned().map(CallDetail::Without);
        case.details = omitted.chain([CallDetail::Pacemaker(self.call.pacemaker)]).collect();
        let played = if plugs.is_usual {
            self.shared.usual_runs.get(case.clone(), || self.execute(spec, &case))
        } else {
            self.execute(spec, &case)
        };
        match played {
            Some(run) => {
                self.note_borrowed_login(&run);
                Ok(run)
            }
            None if self.stop.is_requested() => Err(RehearsalObstacle::Interrupted),
            None => Err(RehearsalObstacle::Machine("the emulated device could not be started".to_owned())),
        }
    }

    fn execute(&self, spec: Arc<DeviceSpec>, case: &Case) -> Option<AgentRun> {
        let executor =
            executors::for_agent(Some(self.processes), spec, Arc::clone(&self.subject), self.stop)?;
        Some(executor.play(case, RequiredRuns::Once, false)?.run)
    }

    /// Returns the device with a sandbox, so that no packet can leave whatever the agent makes of its options.
    fn sandboxed(&self, spec: &DeviceSpec) -> Arc<DeviceSpec> {
        let sandbox = testability::sandbox_for(&self.subject.agent, spec).unwrap_or_default();
        Arc::new(DeviceSpec { sandbox: Some(sandbox), ..spec.clone() })
    }
}
