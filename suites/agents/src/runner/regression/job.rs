//! Plays one recorded action with one agent, against a replay or against the described device.

use std::collections::BTreeMap;
use std::sync::Arc;

use fencelab_devices::time::Pace;
use fencelab_devices::{DeviceSpec, Power, ReplayFace};
use fencelab_transcript::Transcript;

use super::actions::{RecordedAction, recorded_case};
use super::call::OwnCall;
use super::emulated_job::EmulatedJob;
use crate::execution::admission::Admission;
use crate::execution::client::ClientCommand;
use crate::execution::discovery::AgentUnderTest;
use crate::execution::loopback::ProcessEnvironment;
use crate::model::call_detail::{CallDetail, KeyKind};
use crate::model::case::{Case, SWITCH};
use crate::model::case_runs::{PlayedCase, RequiredRuns};
use crate::model::endpoint_choice;
use crate::search::executors;
use crate::search::plan::Plan;

/// A recorded action, and the agent that is to repeat it.
#[derive(Clone, Debug)]
pub struct ReplayJob {
    /// The device that says how the agent is called and confined.
    pub device: Arc<DeviceSpec>,
    /// The agent.
    pub subject: Arc<AgentUnderTest>,
    /// The action.
    pub recorded: RecordedAction,
    /// The user's own command, if that takes the place of a call of the agent.
    pub command: Option<Arc<dyn ClientCommand>>,
    /// The devices that were recorded in the same run of that command, and are served together with this one.
    pub rack: Vec<ReplayJob>,
    /// The device that answers that command, unless the recording is replayed request by request.
    pub emulated: Option<Arc<EmulatedJob>>,
}

/// What a replay does differently from the recording.
#[derive(Clone, Debug)]
pub struct ReplaySettings {
    /// The factor for all times of the device. With 0, it has no delays.
    pub slowdown: f64,
    /// Options of the agent, which override the recorded ones and those of the plan.
    pub options: BTreeMap<String, String>,
    /// Whether the programs that the agent starts are noted.
    pub watches_programs: bool,
    /// Whether the agent is told that the fencing daemon runs it.
    pub as_service: bool,
    /// Whether the options are inferred although the call is known, as they were for an older baseline.
    pub infers_options: bool,
}

impl Default for ReplaySettings {
    fn default() -> Self {
        Self {
            slowdown: 1.0,
            options: BTreeMap::new(),
            watches_programs: false,
            as_service: false,
            infers_options: false,
        }
    }
}

/// A plug that was not switched during the recording.
pub(crate) struct SecondPlug {
    pub(crate) name: String,
    /// The recordings of its `status`, if there are any.
    pub(crate) statuses: Vec<Arc<Transcript>>,
}

/// What answers the agent.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum Counterpart {
    Replay,
    Description,
}

impl ReplayJob {
    pub(crate) fn new(
        device: &Arc<DeviceSpec>,
        subject: &Arc<AgentUnderTest>,
        recorded: RecordedAction,
    ) -> Self {
        Self {
            // A console that was recorded over SSH is reached over SSH.
            device: endpoint_choice::with_first(device, &recorded.transcript.header.link.protocol),
            subject: Arc::clone(subject),
            recorded,
            command: None,
            rack: Vec::new(),
            emulated: None,
        }
    }

    /// Returns whether the agent gets the call of the transcript.
    pub(crate) fn has_own_call(&self) -> bool {
        OwnCall::of(self).is_some()
    }

    pub(super) fn play(
        &self,
        plan: &Plan,
        processes: Option<&ProcessEnvironment>,
        counterpart: Counterpart,
        settings: &ReplaySettings,
    ) -> Result<(Case, PlayedCase), String> {
        let stage = match counterpart {
            Counterpart::Replay => self.replay_device()?.at_pace(Pace::slower(settings.slowdown)),
            Counterpart::Description => Arc::clone(&self.device),
        };
        let case = recorded_case(plan, &self.device, &stage, &self.subject, &self.recorded);
        self.play_case(plan, processes, (counterpart, stage), case, settings)
    }

    /// Calls the agent for one of two plugs, against a replay that takes both.
    pub(crate) fn play_for_plug(
        &self,
        plan: &Plan,
        processes: Option<&ProcessEnvironment>,
        second: &SecondPlug,
        plug: &str,
    ) -> Result<(Case, PlayedCase), String> {
        let others = [&self.recorded.others[..], &second.statuses[..]].concat();
        let face = ReplayFace::for_other_plug(self.recorded.transcript.clone(), &others, &second.name);
        let mut replay = Arc::unwrap_or_clone(self.replay_device()?);
        replay.faces = vec![Arc::new(face.ok_or("its protocol cannot be replayed")?)];
        let stage = Arc::new(replay).at_pace(Pace::slower(1.0));

        let mut case = recorded_case(plan, &self.device, &stage, &self.subject, &self.recorded);
        plug.clone_into(&mut case.plug);
        // With this seed, the recorded plug has its recorded state although the case names another.
        case.seed = 0;
        if self.subject.metadata.parameters.contains_key(SWITCH) {
            case.set_switch_option();
        }
        self.play_case(plan, processes, (Counterpart::Replay, stage), case, &ReplaySettings::default())
    }

    fn play_case(
        &self,
        plan: &Plan,
        processes: Option<&ProcessEnvironment>,
        (counterpart, stage): (Counterpart, Arc<DeviceSpec>),
        mut case: Case,
        settings: &ReplaySettings,
    ) -> Result<(Case, PlayedCase), String> {
        let mut given = plan.options.clone();
        given.extend(settings.options.clone());
        let subject = match OwnCall::of(self) {
            Some(call) if counterpart == Counterpart::Replay && !settings.infers_options => {
                case.options = call.options(&given);
                if call.logs_in_by_key() {
                    case.details.insert(CallDetail::KeyFile(KeyKind::Right));
                }
                call.subject(&given)
            }
            _ => {
                case.options.extend(settings.options.clone());
                Arc::clone(&self.subject)
            }
        };
        let subject = self.admit(subject, &given)?;
        case.as_service = settings.as_service;

        let executor = executors::for_agent(processes, stage, subject, &plan.stop)
            .ok_or("external agents cannot be run here")?;
        let runs =
            if settings.watches_programs { RequiredRuns::WithToolsWatched } else { RequiredRuns::Once };
        let played = executor.play(&case, runs, true).ok_or("the agent could not be run")?;
        Ok((case, played))
    }

    /// Returns the agent with the restriction that the values from this transcript demand.
    fn admit(
        &self,
        subject: Arc<AgentUnderTest>,
        given: &BTreeMap<String, String>,
    ) -> Result<Arc<AgentUnderTest>, String> {
        if self.device.folder.is_built_in() {
            return Ok(subject);
        }
        let mut environment = subject.environment.clone();
        let values = self.recorded.stored_values(subject.metadata.printed(), subject.agent.is_builtin());
        Admission { agent: &subject.agent, spec: &self.device, given }.admit(values, &mut environment)?;
        if environment == subject.environment {
            return Ok(subject);
        }

        let earlier = subject.earlier.clone().map(|earlier| self.admit(earlier, given)).transpose()?;
        Ok(Arc::new(AgentUnderTest { environment, earlier, ..Arc::unwrap_or_clone(subject) }))
    }

    pub(super) fn replay_device(&self) -> Result<Arc<DeviceSpec>, String> {
        let replay = DeviceSpec::from_recordings(self.recorded.transcript.clone(), &self.recorded.others);
        let mut replay = Arc::unwrap_or_clone(replay.map_err(|error| error.to_string())?);
        replay.sandbox.clone_from(&self.device.sandbox);
        replay.provenance.call.clone_from(&self.device.provenance.call);
        // A plug of unknown state begins on, which would hide how long an `on` has to wait for it.
        if self.recorded.action.final_power() == Some(Power::On)
            && self.recorded.timeline().is_some_and(|it| !it.power_changes().is_empty())
        {
            replay.plant.plugs.iter_mut().for_each(|(_, power)| *power = Power::Off);
        }
        Ok(Arc::new(replay))
    }
}
