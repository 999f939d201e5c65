//! Plays the rounds of a plan on the real device, and puts its plugs back however that ends.

mod aim;
mod bank;
mod first_status;
mod further_plugs;
mod restoring;
mod second_plug;
mod witness;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::{harmless_lines, print_notice};
use fencelab_devices::Power;
use fencelab_exec::sandbox::agents;
use fencelab_suites::Action;
use fencelab_suites::draft_proof::{Observation, PowerWitness, TRIAL};
use fencelab_transcript::{ActionMark, Transcript, review};

use super::folder::DraftFolder;
use super::listing::{self, Listing};
use super::masking::CallMasker;
use super::plan::{ONLY_PLUG, RecordingPlan, Round, describe_plug};
use super::plug_places::PlugCommands;
use super::recorder::{RecordedCall, Recorder, Request};
use super::requests::{SentRequest, StatusRequests};
use super::route::{Route, spoken_link};
use super::watch::Watch;
use crate::protocol::LinkName;
use crate::questions::Questions;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The usual wait for a change that may be over already, or that the agent cannot see.
const UNSEEN_CHANGE: Duration = Duration::from_secs(5);
/// The default of `--settle`.
const USUAL_SETTLE: Duration = Duration::from_secs(20);

/// Records the rounds of a plan to which the user has agreed.
pub(super) fn record(
    recorder: &Recorder<'_>,
    routes: Vec<Route>,
    plan: &RecordingPlan,
    folder: &mut DraftFolder,
    questions: &mut Questions,
) -> Result<(), VerbError> {
    folder.reserve()?;
    // The replays of this session repeat the call that the user has just given.
    fencelab_suites::trust_stored_calls();
    let needs_sandbox = |route: &Route| !route.call.holds("{port}") && !route.call.holds("{path}");
    if recorder.args.test.network.host_network
        && recorder.args.link != Some(LinkName::Command)
        && routes.iter().all(needs_sandbox)
    {
        print_notice(
            "warning: --host-network has no effect. The agent has no option for a port, so fencelab records it in a sandbox",
        );
    }

    let (route, first_status) = find_route(recorder, &routes, plan, !folder.notes.unrestored.is_empty())?;
    eprintln!("Recording {} over {}:", route.device, route.link_name());
    let mut session = Session {
        recorder,
        plan,
        folder,
        // With --yes, a script may be running on a terminal that nobody watches.
        questions: (questions.has_terminal() && !recorder.args.yes).then_some(questions),
        route,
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
        masker: start_masking(recorder, plan, first_status.as_ref()),
        warnings: BTreeSet::new(),
    };

    let (trials, rounds): (Vec<&Round>, Vec<&Round>) =
        plan.rounds.iter().partition(|it| **it == Round::WrongLogin);
    if recorder.agent.may_lack_plugs {
        session.check_has_plugs(first_status.as_ref())?;
    }
    session.await_earlier_orders();
    session.restore()?;
    session.check_earlier_witness()?;
    if let Some(status) = &first_status {
        session.prove_status(status)?;
    }
    session.look(first_status.as_ref())?;
    let played = rounds.into_iter().try_for_each(|round| session.play(round));
    if let Err(unrestored) = session.restore() {
        if let Err(failure) = played {
            eprintln!("fencelab: {}", harmless_lines(&failure.error.to_string()));
        }
        return Err(unrestored);
    }
    played?;

    // A wrong login may lock the account, so it comes when nothing is left to restore.
    trials.into_iter().try_for_each(|round| session.play(round))?;
    check_interrupt(recorder)
}

fn start_masking(
    recorder: &Recorder<'_>,
    plan: &RecordingPlan,
    first_status: Option<&RecordedCall>,
) -> CallMasker {
    let mut masker = CallMasker::new(&recorder.agent.program);
    let known = recorder
        .args
        .keep
        .iter()
        .chain(&plan.plugs)
        .chain([&recorder.args.device, &recorder.agent.login.user]);
    known.for_each(|value| masker.sorter.keep(value));
    if let Some(transcript) = first_status.and_then(|status| status.transcript.as_ref()) {
        masker.note_call(transcript);
    }
    masker
}

/// Returns the first route by which the agent reaches the device, and its `status` if that works.
fn find_route(
    recorder: &Recorder<'_>,
    routes: &[Route],
    plan: &RecordingPlan,
    must_restore: bool,
) -> Result<(Route, Option<RecordedCall>), VerbError> {
    let status = recorder.agent.has(Action::Status).then_some(Action::Status);
    let mut quotation = String::new();
    let mut has_answer = false;
    // The order for the state that the plug has already changes nothing.
    for action in status.into_iter().chain(plan.state.map(|power| recorder.agent.order_for(power))) {
        // An agent that ignores a guessed port must not send an order to its usual port on this machine.
        for route in routes.iter().filter(|route| action == Action::Status || !route.is_guess) {
            check_interrupt(recorder)?;
            let (mut route, call) = first_call(recorder, route, Request::new(action, plan.first_plug()));
            if quotation.is_empty() || call.transcript.is_some() {
                quotation.clone_from(&call.quotation);
            }
            let Some(transcript) = &call.transcript else { continue };
            has_answer = true;
            if action != Action::Status && call.exit != Some(0) {
                return Err(failed_first_order(&call, plan.first_plug()));
            }
            if action == Action::Status && call.state().is_none() {
                // Each further failed login brings a lockout nearer.
                break;
            }

            // A plug of an earlier call is restored first, however bad the recording is.
            if !must_restore {
                first_status::check_readable(transcript, !recorder.agent.login.password.is_empty())?;
            }

            let may_be_redfish = recorder.args.link.is_none() && route.link == LinkName::Https;
            if may_be_redfish && transcript.canonical().contains("GET /redfish/v1") {
                route.link = LinkName::Redfish;
            }
            let has_status = action == Action::Status && !may_ignore_status(recorder, plan, &call);
            return Ok((route, has_status.then_some(call)));
        }
    }

    let links = Vec::from_iter(BTreeSet::from_iter(routes.iter().map(Route::link_name))).join(", ");
    let name = describe_plug(plan.first_plug());
    let what = if has_answer {
        format!("the agent could not read the state of {name} over {links}")
    } else {
        format!("the agent exited without reaching the device (tried: {links})")
    };
    let mut words = format!(
        "{what}, so nothing was switched:{quotation}\nCheck its options, or name the protocol with --link."
    );
    if !has_answer && recorder.agent.port.is_none() {
        words += " If the device has a port of its own, such as 502 for Modbus, write --device as HOST:PORT.";
    }
    if !has_answer && routes.iter().all(|route| route.link == LinkName::Raw) {
        words += " fencelab records UDP only for IPMI and SNMP. If the agent runs a client for another UDP protocol, record \
                  that program with `--link command --device PROGRAM`.";
    }
    if !has_answer && recorder.agent.call.has_arguments() {
        words += " If the agent reads only standard input, give its options there, as lines of NAME=VALUE.";
    }
    if plan.state.is_none() {
        words +=
            " If the agent has no working `status`, give the current state with --state on or --state off.";
    }
    if recorder.agent.may_lack_action {
        words += " If the option for its action is called neither `action` nor `option`, add that option with the value `status`.";
    }
    Err(VerbError::new(ExitKind::Network, words + &network_advice(recorder)))
}

/// Calls the agent over a route. If bare TCP was only assumed, and the agent speaks a known protocol, it is called again over that.
fn first_call(recorder: &Recorder<'_>, route: &Route, request: Request<'_>) -> (Route, RecordedCall) {
    let call = recorder.call(route, request, false);
    let is_assumed = recorder.args.link.is_none() && route.link == LinkName::Raw;
    let Some(link) = call.transcript.as_ref().filter(|_| is_assumed).and_then(spoken_link) else {
        return (route.clone(), call);
    };

    let route = Route { link, ..route.clone() };
    let call = recorder.call(&route, request, false);
    (route, call)
}

/// Returns whether only an exit code of 0 speaks for a `status` that the agent does not advertise, and the user doubts.
///
/// An agent may end like that after any action that it does not know.
fn may_ignore_status(recorder: &Recorder<'_>, plan: &RecordingPlan, status: &RecordedCall) -> bool {
    let mut words = status.stdout.split(|letter: char| !letter.is_alphanumeric());
    recorder.agent.metadata.is_none()
        && plan.state == Some(Power::On)
        && status.exit == Some(0)
        && !words.any(|word| word.eq_ignore_ascii_case("on"))
}

/// Returns a further line for the message about a call that has failed on the real device.
fn network_advice(recorder: &Recorder<'_>) -> String {
    let is_isolated = agents::is_isolated() && recorder.args.link != Some(LinkName::Command);
    if is_isolated { format!("\nNote that {}.", agents::ADVICE) } else { String::new() }
}

/// The same order would have to restore the plug, and its exit code would be the only sign of that.
fn failed_first_order(order: &RecordedCall, plug: &str) -> VerbError {
    let answer = order.last_answer().map(|text| format!("\nThe device's last answer: {text}"));
    let words = format!(
        "`{}` of {} {}, so the plug was not switched any further.{}{}\n\
         If the device has accepted the command, fix the agent: it must exit with 0 on success, or a cluster \
         treats every fencing as failed. Otherwise check its options.",
        order.action,
        describe_plug(plug),
        order.describe_failure(),
        order.quotation,
        answer.unwrap_or_default()
    );
    VerbError::new(ExitKind::Command, words)
}

fn check_interrupt(recorder: &Recorder<'_>) -> Result<(), VerbError> {
    if recorder.is_interrupted() {
        return Err(VerbError::new(
            ExitKind::Untested,
            "interrupted; run the same command again to record what is missing",
        ));
    }
    Ok(())
}

/// A user who raises `--settle` has a slow device, where an early order could overtake the one before it.
fn unseen_wait(settle: Duration) -> Duration {
    if settle > USUAL_SETTLE { settle } else { settle.min(UNSEEN_CHANGE) }
}

struct Session<'a> {
    recorder: &'a Recorder<'a>,
    plan: &'a RecordingPlan,
    folder: &'a mut DraftFolder,
    /// The terminal, until the user has been asked whether a machine is off.
    questions: Option<&'a mut Questions>,
    route: Route,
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
    masker: CallMasker,
    /// The warnings that were printed.
    warnings: BTreeSet<String>,
}

impl Session<'_> {
    fn call(&self, request: Request<'_>) -> RecordedCall {
        self.recorder.call(&self.route, request, self.is_restoring)
    }

    fn action_for(&self, wanted: Power) -> Action {
        match wanted {
            Power::On if self.is_disabling => Action::Enable,
            Power::Off if self.is_disabling => Action::Disable,
            _ => self.recorder.agent.order_for(wanted),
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

    /// Reads the first state of all plugs. A doubt about it stops the session, because it is to be restored.
    fn look(&mut self, first_status: Option<&RecordedCall>) -> Result<(), VerbError> {
        let first = self.plan.first_plug();
        if first != ONLY_PLUG {
            let lists = RefCell::new(Vec::new());
            let watch = Watch::start(self.recorder.agent, first, &|request| {
                let call = self.call(request);
                if request.action != Action::Status && call.exit == Some(0) {
                    lists.borrow_mut().push(call.stdout.clone());
                }
                call
            });
            self.watch = watch;
            self.list = lists.into_inner().into_iter().max_by_key(|list| listing::ids(list).len());
            if self.watch.is_none() {
                eprintln!(
                    "  The agent does not list the states of all plugs, so fencelab may not see whether another plug changes state."
                );
            }
        }

        for plug in &self.plan.plugs {
            let given = self.states.get(plug).copied().or(self.plan.state);
            let listed = self.watch.as_ref().and_then(|(_, listing)| listing.state_of(plug));
            let status = self.reads_state.then(|| self.status(plug));
            if let Some((status, earlier)) = status.as_ref().zip(first_status).filter(|_| plug == first) {
                self.status_requests = StatusRequests::new(&status.requests(), &earlier.requests());
            }
            let state = status.map_or(given, |status| status.state());
            let name = describe_plug(plug);
            let Some(state) = state else {
                return Err(VerbError::new(
                    ExitKind::Command,
                    format!("`status` of {name} fails; check --plug"),
                ));
            };

            for (source, other) in [("the agent's list", listed), ("--state", given)] {
                if other == Some(state.opposite()) {
                    let words =
                        format!("{name} seems {state}, but {source} says otherwise, so it was not switched");
                    return Err(VerbError::new(ExitKind::Refused, words));
                }
            }
            self.states.insert(plug.clone(), state);
        }
        Ok(())
    }

    fn play(&mut self, round: &Round) -> Result<(), VerbError> {
        check_interrupt(self.recorder)?;
        let first = self.plan.first_plug();
        if self.repeats_suspect_command(round) {
            eprintln!("  {:14} left out, because it may switch another plug again", round.name());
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
        check_interrupt(self.recorder)?;

        let name = round.name();
        let mut recordings = std::mem::take(&mut self.recordings);
        for (_, transcript) in recordings.iter_mut().filter(|_| round.is_trial()) {
            transcript.header.extra.insert(TRIAL.to_owned(), name.clone().into());
        }
        let actions = Vec::from_iter(recordings.iter().map(|(action, _)| action.as_str())).join(", ");
        eprintln!("  {name:14} {}", if actions.is_empty() { "(nothing to record)" } else { &actions });
        self.save(&name, recordings)?;

        // The round is saved first, so that a later call need not send the same command again.
        if self.has_outstanding_cycle(first) {
            let words =
                format!("`reboot` of {} failed after the agent had sent a command", describe_plug(first));
            return Err(VerbError::new(ExitKind::Command, words));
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
        let identity = &self.recorder.args.identity;
        transcript.header.device = identity.device();
        identity.fill_header(&mut transcript.header);
        observation.write_to(&mut transcript.header);

        self.masker.note_call(&transcript);
        self.recordings.push((call.action.to_string(), transcript));
    }

    /// Masks the values that may be secrets in the recordings of a round, and saves them.
    fn save(&mut self, round: &str, mut recordings: Vec<(String, Transcript)>) -> Result<(), VerbError> {
        // A draft needs the ids by which the agent knows the plugs.
        let ids = self.list.as_deref().map(listing::ids).unwrap_or_default();
        ids.iter().for_each(|id| self.masker.sorter.keep(id));
        let mut transcripts = Vec::from_iter(recordings.iter_mut().map(|(_, transcript)| transcript));
        self.masker
            .mask(&mut transcripts, self.questions.as_deref_mut(), &|| self.recorder.is_interrupted())?;

        for (action, transcript) in &recordings {
            if let Some(line) = review::review_transcript(transcript).suspects_line()
                && self.warnings.insert(line.clone())
            {
                print_notice(format_args!("{action}: {line}"));
            }
        }
        self.folder.save_round(round, &recordings)
    }

    /// Returns whether a call shows an action of the agent. Without metadata, a failed one may not exist.
    fn is_real_action(&self, call: &RecordedCall) -> bool {
        call.exit == Some(0) || self.recorder.agent.metadata.is_some()
    }

    fn read(&mut self, action: Action) {
        let call = self.call(Request::new(action, self.plan.first_plug()));
        if self.is_real_action(&call) {
            let lines = if action == Action::Monitor { 0 } else { call.stdout.lines().count() };
            self.keep(call, None, Observation { lines, ..Observation::default() });
        }
    }

    fn switch_and_back(&mut self, plug: &str) -> Result<(), VerbError> {
        let first = self.known_state(plug)?;
        // An earlier yes was about the recordings that are replaced now. Only a new yes replaces a no.
        let is_replaced = |witness: &mut PowerWitness| witness.plug == plug && witness.lost_power;
        self.folder.notes.witness.take_if(|witness| is_replaced(witness) && !self.is_disabling);
        let mut bank = None;
        if self.reads_state {
            let status = self.status(plug);
            if status.state() != Some(first) {
                let words =
                    format!("{} is no longer {first}, although it was not switched", describe_plug(plug));
                self.note_first_state(plug)?;
                return Err(VerbError::new(ExitKind::Findings, words + &status.quotation));
            }
            bank = self.watch_bank(plug, first, &status);
            self.keep(status, Some(first), Observation::default());
        }

        let away = self.switch(plug, first.opposite())?;
        if plug == self.plan.first_plug() {
            self.check_doubtful_plug(plug)?;
        }
        let companions = self.find_companions(plug, &away, first.opposite());
        if let Some(bank) = &mut bank {
            self.note_bank(bank, &away);
        }
        let back = self.switch(plug, first)?;
        self.check_companions(plug, &companions, first)?;
        if let Some(bank) = bank {
            self.check_bank(&bank)?;
        }
        let (off, on) = if first == Power::On { (away, back) } else { (back, away) };
        self.check_commands(plug, &off, &on)
    }

    fn known_state(&self, plug: &str) -> Result<Power, VerbError> {
        let state = self.states.get(plug).copied();
        state.ok_or_else(|| {
            VerbError::new(ExitKind::Refused, format!("the state of {} is not known", describe_plug(plug)))
        })
    }

    /// Switches a plug, and returns the requests by which the agent has done that.
    fn switch(&mut self, plug: &str, wanted: Power) -> Result<Vec<SentRequest>, VerbError> {
        check_interrupt(self.recorder)?;
        let before = self.note_first_state(plug)?;
        let order = self.send(Request::new(self.action_for(wanted), plug))?;
        // An order that failed or was interrupted may still be carried out, and must not undo the restoring.
        let status = self.wait_for(plug, wanted, self.recorder.args.settle);
        let list = self.check_others(plug)?;
        check_interrupt(self.recorder)?;

        let name = describe_plug(plug);
        let action = order.action;
        let state = status.as_ref().map_or(Some(wanted), RecordedCall::state);
        if order.exit != Some(0) {
            let mut words = format!("`{action}` of {name} {} on the real device", order.describe_failure());
            if self.reads_state && state == Some(wanted) {
                words += ", although the plug was switched. In that case, an agent must exit with 0";
            }
            words += &order.quotation;
            words += &self.describe_commands(plug, &order);
            if !self.recorder.agent.has_off_and_on() {
                words += "\nThe agent's metadata lists only `disable` and `enable`. If the agent accepts `off` and `on`, add them to the metadata.";
            } else if !self.reads_state || state != Some(wanted) {
                words += &network_advice(self.recorder);
            }
            return Err(VerbError::new(ExitKind::Command, words));
        }
        if state != Some(wanted) {
            let words = format!(
                "`{action}` reported success on the real device, but `status` does not show {name} as {wanted}. \
                 Fix the agent, or give a slow device more time with --settle.{}{}",
                if self.recorder.agent.metadata.is_none() {
                    " If the agent has no `status`, add --state."
                } else {
                    ""
                },
                self.describe_commands(plug, &order)
            );
            return Err(VerbError::new(ExitKind::Findings, words));
        }

        self.states.insert(plug.to_owned(), wanted);
        if wanted == Power::Off {
            self.ask_witness(plug)?;
        }
        let requests = order.requests();
        self.keep(order, Some(before), Observation::default());
        if let Some(status) = status {
            self.keep(status, state, Observation::default());
        }
        if let Some(mut list) = list {
            // The marks of a list name no plug, and the learner cannot know which row has changed.
            for mark in list.marks().filter(|mark| mark.phase == ActionMark::BEGIN) {
                mark.before.insert(plug.to_owned(), wanted.to_string().into());
            }
            let listed = self.watch.as_ref().and_then(|(_, listing)| listing.state_of(plug));
            self.keep(
                list,
                None,
                Observation { showed_off: listed == Some(Power::Off), ..Observation::default() },
            );
        }
        Ok(requests)
    }

    /// Records a reboot, also one that fails or leaves the plug off. The test judges it.
    fn reboot(&mut self, plug: &str, method: Option<&str>) -> Result<(), VerbError> {
        if self.known_state(plug)? == Power::Off {
            self.switch(plug, Power::On)?;
        }
        check_interrupt(self.recorder)?;
        self.note_first_state(plug)?;
        let order = self.send(Request { method, ..Request::new(Action::Reboot, plug) })?;

        // A device that cycles by itself may not even have begun when the agent ends.
        let settle = self.recorder.args.settle;
        let requests = order.requests();
        let has_own_command =
            self.status_requests.may_have_switched(&requests) && !self.has_known_command(plug, &requests);
        let delay = match method {
            _ if self.has_outstanding_cycle(plug) => settle,
            Some("onoff") => Duration::ZERO,
            _ if has_own_command => settle,
            _ => unseen_wait(settle),
        };
        let showed_off =
            self.wait_for(plug, Power::Off, delay).is_some_and(|it| it.state() == Some(Power::Off));
        let status = self.wait_for(plug, Power::On, settle);
        self.check_others(plug)?;
        self.check_aim(plug, Action::Reboot, &requests)?;

        let Some(state) = status.as_ref().map_or(Some(Power::On), RecordedCall::state) else {
            let words = format!("`status` of {} fails after `reboot`", describe_plug(plug));
            return Err(VerbError::new(ExitKind::Command, words));
        };
        self.states.insert(plug.to_owned(), state);
        if self.is_real_action(&order) {
            self.keep(
                order,
                Some(Power::On),
                Observation { showed_off, lines: 0, unknown: !self.reads_state },
            );
        }
        if let Some(status) = status {
            self.keep(status, Some(state), Observation::default());
        }
        Ok(())
    }

    /// Asks until the plug has this state or the time is over. Returns the last `status`, if there is one.
    fn wait_for(&mut self, plug: &str, wanted: Power, limit: Duration) -> Option<RecordedCall> {
        if !self.reads_state {
            std::thread::sleep(unseen_wait(limit));
            return None;
        }

        let started = Instant::now();
        loop {
            let status = self.status(plug);
            if status.state() == Some(wanted) || started.elapsed() >= limit {
                return Some(status);
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Fails if the list shows that another plug has moved. Returns the call of the list.
    fn check_others(&mut self, plug: &str) -> Result<Option<RecordedCall>, VerbError> {
        let Some((watch, before)) = self.watch.take() else { return Ok(None) };
        let Some((now, call)) = watch.read(plug, &|request| self.call(request)) else {
            let words = "the agent no longer shows the states of the other plugs; check them";
            return Err(VerbError::new(ExitKind::Command, words));
        };

        let moved = before.others_moved(&now, plug);
        if moved.is_empty() {
            self.watch = Some((watch, now));
            return Ok(call);
        }

        // A named plug is restored, whatever has moved it.
        for other in
            self.plan.plugs.iter().filter(|it| *it != plug && before.state_of(it) != now.state_of(it))
        {
            self.note_first_state(other)?;
        }
        let words = format!(
            "ANOTHER PLUG HAS CHANGED STATE while the agent switched plug {plug}: {}.\n\
             fencelab switches only the plugs given with --plug, so restore any other plug yourself.",
            self.recorder.agent.login.secrets.mask_known(&moved.join("; "))
        );
        Err(VerbError::new(ExitKind::Findings, words))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_raised_settle_time_is_waited_in_full() {
        assert_eq!([0, 20, 60].map(|settle| unseen_wait(Duration::from_secs(settle)).as_secs()), [0, 5, 60]);
    }
}
