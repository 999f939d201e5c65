//! Plays the rounds of a plan on the real device, and puts its plugs back however that ends.

mod aim;
mod bank;
mod first_status;
mod further_plugs;
mod looking;
mod restoring;
mod second_plug;
mod switching;
mod witness;

use std::collections::BTreeMap;

use fencelab_devices::Power;
use fencelab_suites::Action;
use fencelab_suites::draft_proof::{Observation, TRIAL};
use fencelab_transcript::{ActionMark, Transcript};

pub use self::first_status::check_readable;
use crate::agent::RealAgent;
use crate::call::{AgentCaller, RecordedCall, Request};
use crate::error::Error;
use crate::folder::DraftFolder;
use crate::listing::{self, Listing};
use crate::options::RecordingOptions;
use crate::plan::{RecordingPlan, Round};
use crate::plug::describe_plug;
use crate::plug_places::PlugCommands;
use crate::requests::StatusRequests;
use crate::user::{Progress, SessionUser};
use crate::watch::Watch;

/// What the user has agreed to.
#[derive(Clone, Copy)]
pub struct SessionTask<'a> {
    pub agent: &'a RealAgent,
    pub options: &'a RecordingOptions,
    pub plan: &'a RecordingPlan,
}

/// Records the rounds of a plan into a [reserved](DraftFolder::reserve) folder. `first_status` is a call of `status` for
/// the first plug, if that action works.
pub fn record(
    SessionTask { agent, options, plan }: SessionTask<'_>,
    first_status: Option<&RecordedCall>,
    folder: &mut DraftFolder,
    caller: &dyn AgentCaller,
    user: &mut dyn SessionUser,
) -> Result<(), Error> {
    let mut session = Session {
        agent,
        options,
        plan,
        folder,
        caller,
        user,
        reads_state: first_status.is_some(),
        is_restoring: false,
        is_disabling: false,
        states: BTreeMap::new(),
        watch: None,
        status_requests: StatusRequests::default(),
        commands: BTreeMap::new(),
        list: None,
        second_status: None,
        doubtful_plug: None,
        recordings: Vec::new(),
    };

    let (trials, rounds): (Vec<&Round>, Vec<&Round>) =
        plan.rounds.iter().partition(|it| **it == Round::WrongLogin);
    if agent.may_lack_plugs {
        session.check_has_plugs(first_status)?;
    }
    session.await_earlier_orders();
    session.restore()?;
    session.check_earlier_witness()?;
    if let Some(status) = first_status {
        session.prove_status(status)?;
    }
    session.look(first_status)?;
    let played = rounds.into_iter().try_for_each(|round| session.play(round));
    if let Err(unrestored) = session.restore() {
        if let Err(failure) = played {
            session.user.tell(Progress::Failed(&failure));
        }
        return Err(unrestored);
    }
    played?;

    // A wrong login may lock the account, so it comes when nothing is left to restore.
    trials.into_iter().try_for_each(|round| session.play(round))?;
    session.check_interrupt()
}

struct Session<'a> {
    agent: &'a RealAgent,
    options: &'a RecordingOptions,
    plan: &'a RecordingPlan,
    folder: &'a mut DraftFolder,
    caller: &'a dyn AgentCaller,
    user: &'a mut dyn SessionUser,
    /// Whether `status` works. If not, the agent's exit codes are all that is known.
    reads_state: bool,
    is_restoring: bool,
    /// Whether `disable` and `enable` stand for `off` and `on`. It stays set if their round fails.
    is_disabling: bool,
    /// The state of each named plug. A plug is missing while an order for it is not confirmed.
    states: BTreeMap<String, Power>,
    /// The way to see all plugs, with its last result.
    watch: Option<(Watch, Listing)>,
    status_requests: StatusRequests,
    /// The power commands that `off` and `on` have sent for each plug.
    commands: BTreeMap<String, PlugCommands>,
    /// The longest list that the agent has printed. It is `None` unless one works.
    list: Option<String>,
    /// The recorded `status` of a plug that is not switched.
    second_status: Option<(String, Transcript)>,
    /// A made-up plug that has had the state and the requests of the first one.
    doubtful_plug: Option<String>,
    /// The recordings of the current round, each with its action.
    recordings: Vec<(String, Transcript)>,
}

impl Session<'_> {
    fn call(&self, request: Request<'_>) -> RecordedCall {
        self.caller.call(request, self.is_restoring)
    }

    fn check_interrupt(&self) -> Result<(), Error> {
        if self.caller.is_interrupted() { Err(Error::Interrupted) } else { Ok(()) }
    }

    fn action_for(&self, wanted: Power) -> Action {
        match wanted {
            Power::On if self.is_disabling => Action::Enable,
            Power::Off if self.is_disabling => Action::Disable,
            _ => self.agent.order_for(wanted),
        }
    }

    /// Asks for the state of a plug, which may settle an outstanding command.
    fn status(&mut self, plug: &str) -> RecordedCall {
        let status = self.call(Request::new(Action::Status, plug));
        if let (Some(orders), Some(state)) = (self.folder.notes.orders.get_mut(plug), status.state()) {
            orders.note_state(state);
        }
        status
    }

    fn play(&mut self, round: &Round) -> Result<(), Error> {
        self.check_interrupt()?;
        let first = self.plan.first_plug();
        if self.repeats_suspect_command(round) {
            self.user.tell(Progress::LeftOut(round));
            return Ok(());
        }
        match round {
            Round::Read(action) => self.read(*action),
            Round::Switch(plug) => self.switch_and_back(plug)?,
            Round::Disable => {
                self.is_disabling = true;
                self.switch_and_back(first)?;
                self.is_disabling = false;
            }
            Round::Reboot(method) => self.reboot(first, method.as_deref())?,
            Round::MissingPlug | Round::WrongLogin if !self.reads_state => {}
            Round::MissingPlug => self.try_missing_plug(first)?,
            Round::WrongLogin => {
                let call =
                    self.call(Request { has_wrong_password: true, ..Request::new(Action::Status, first) });
                self.keep(call, None, Observation::default());
            }
        }
        self.check_interrupt()?;

        let name = round.name();
        let mut recordings = std::mem::take(&mut self.recordings);
        for (_, transcript) in recordings.iter_mut().filter(|_| round.is_trial()) {
            transcript.header.extra.insert(TRIAL.to_owned(), name.clone().into());
        }
        let actions = Vec::from_iter(recordings.iter().map(|(action, _)| action.as_str()));
        self.user.tell(Progress::Recorded { round, actions: &actions });
        self.save(&name, recordings)?;

        // The round is saved first, so that a later call need not send the same command again.
        if self.has_outstanding_cycle(first) {
            let words =
                format!("`reboot` of {} failed after the agent had sent a command", describe_plug(first));
            return Err(Error::Command(words));
        }
        Ok(())
    }

    /// Adds a call to the current round. `state` is that of its plug when it began.
    fn keep(&mut self, mut call: RecordedCall, state: Option<Power>, observation: Observation) {
        let is_status = call.action == Action::Status;
        for mark in call.marks() {
            let (Some(plug), Some(state)) = (mark.plug.clone(), state) else { continue };
            if mark.phase == ActionMark::BEGIN {
                mark.before.insert(plug, state.to_string().into());
            } else if is_status {
                mark.after.insert(plug, state.to_string().into());
            }
        }

        let Some(mut transcript) = call.transcript.filter(|_| call.exit.is_some()) else { return };
        observation.write_to(&mut transcript.header);
        self.user.note_call(&mut transcript);
        self.recordings.push((call.action.to_string(), transcript));
    }

    /// Masks the values that may be secrets in the recordings of a round, and saves them.
    fn save(&mut self, round: &str, mut recordings: Vec<(String, Transcript)>) -> Result<(), Error> {
        // A draft needs the ids by which the agent knows the plugs.
        let ids = self.list.as_deref().map(listing::ids).unwrap_or_default();
        self.user.mask(&mut recordings, &ids)?;
        self.folder.save_round(round, &recordings)
    }

    /// Returns whether a call shows an action of the agent. Without metadata, a failed one may not exist.
    fn is_real_action(&self, call: &RecordedCall) -> bool {
        call.exit == Some(0) || self.agent.metadata.is_some()
    }

    fn read(&mut self, action: Action) {
        let call = self.call(Request::new(action, self.plan.first_plug()));
        if self.is_real_action(&call) {
            let lines = if action == Action::Monitor { 0 } else { call.stdout.lines().count() };
            self.keep(call, None, Observation { lines, ..Observation::default() });
        }
    }
}
