//! Sets up the two emulated devices of a case, and observes them before and after a run. The executors in
//! virtual and in real time share this.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::fault::Fault;
use fencelab_devices::{Credentials, Device, DeviceSpec, Power, ReplayFace, RequestCounts};

use crate::execution::request_counts;
use crate::model::account::Account;
use crate::model::case::{Action, Case};
use crate::model::conduct::DeviceNotes;
use crate::model::connection::ConnectionFacts;
use crate::model::no_rights;
use crate::model::protocol;
use crate::model::run::{AgentResult, AgentRun, DeviceRequest};
use crate::model::timeline::PlugTimeline;

/// Fills in the names that the agent is given for the plugs, if they are not those in `[plant]`.
pub(crate) fn with_plug_names<'a>(spec: &DeviceSpec, case: &'a Case) -> Cow<'a, Case> {
    if case.by_name {
        Cow::Owned(Case { names: spec.display_names(), ..case.clone() })
    } else if let Some(given) = &spec.plant.naming.given {
        Cow::Owned(Case { names: given.by_plug.clone(), ..case.clone() })
    } else {
        Cow::Borrowed(case)
    }
}

/// Returns the account that the devices of a case know.
pub(crate) fn account(spec: &DeviceSpec, case: &Case) -> Account {
    let face = spec.faces.get(protocol::for_device(spec).face(spec, &case.options));
    // The agent, or a request of the draft, may have the recorded user built in.
    let user = spec.provenance.call.as_ref().and_then(|call| call.user.as_deref());
    Account::for_case(case, face.map(|face| &**face), user)
}

/// Returns the third plug, or the last one if there are fewer.
pub(crate) fn default_plug<T>(plugs: &[T]) -> Option<&T> {
    plugs.get(2).or(plugs.last())
}

/// Returns the initial state of each plug. The requested plug has the state of the case, and the others
/// follow a pattern that depends on the seed. Mixed states make a wrong list, or a plug that is mistaken for
/// another, visible.
///
/// A power command for the wrong plug shows only if it changes that plug. So on a healthy device, all others start in
/// the state that the action would disturb. Only an agent's cases for the default plug of a described device keep the
/// mixed states, because several known bugs need them. Those runs also switch the device's other plugs.
pub(crate) fn initial_states<'a>(
    spec: &'a DeviceSpec,
    case: &'a Case,
) -> impl Iterator<Item = (&'a String, Power)> {
    // The multiplication spreads a small seed over all bits. Each plug then takes one of those bits.
    let pattern = case.seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let is_default = default_plug(&spec.plant.plugs).is_some_and(|(name, _)| *name == case.plug);
    let is_mixed = !case.faults.is_empty() || is_default && !spec.is_draft() && !case.is_job;
    let disturbed = disturbed_state(case.action).filter(|_| !is_mixed);
    spec.plant.plugs.iter().enumerate().map(move |(index, (plug, usual))| {
        let flipped = pattern >> (index % 61) & 1 == 1;
        let power = if *plug == case.plug || case.is_job && case.also.contains(plug) {
            case.power
        } else if let Some(power) = disturbed {
            power
        } else if flipped {
            usual.opposite()
        } else {
            *usual
        };
        (plug, power)
    })
}

/// Returns the state that an action takes a plug out of.
fn disturbed_state(action: Action) -> Option<Power> {
    if action == Action::Reboot { Some(Power::On) } else { action.final_power().map(Power::opposite) }
}

/// Creates the target device of a case and its neighbour. Both are of the same model, so an agent that uses
/// the wrong address succeeds there and is caught.
pub(crate) fn create_devices(
    spec: &Arc<DeviceSpec>,
    case: &Case,
    account: &Account,
    record: bool,
) -> (Device, Device) {
    let neighbour = create_device(spec, case, account, case.seed ^ 0x6e65_6967);
    (create_target(spec, case, account, record), neighbour)
}

/// Creates the target device of a case, with its faults.
pub(super) fn create_target(spec: &Arc<DeviceSpec>, case: &Case, account: &Account, record: bool) -> Device {
    let mut target = create_device(spec, case, account, case.seed);
    target.set_faults([no_rights::faults(spec, case.login), case.faults.clone()].concat());
    if record {
        target.record();
    }
    target
}

/// Creates a healthy device whose plugs have the initial states of a case.
pub(super) fn create_device(spec: &Arc<DeviceSpec>, case: &Case, account: &Account, seed: u64) -> Device {
    let credentials =
        Credentials { user: account.user.clone(), password: account.password.clone(), kg: None };
    let mut device = Device::new(Arc::clone(spec), &credentials, seed);
    // The plugs of a replay begin as they were recorded.
    if !is_replay(spec) {
        device.plant_mut().start_with(initial_states(spec, case).map(|(_, power)| power));
    }
    device.lift_idle_limits();
    // This starts the counting.
    device.take_tally();
    device
}

/// Returns whether a device replays one transcript in its recorded order.
pub(super) fn is_replay(spec: &DeviceSpec) -> bool {
    spec.faces
        .first()
        .is_some_and(|face| face.downcast_ref::<ReplayFace>().is_some_and(|it| !it.follows_plug()))
}

/// Returns how long the device may still behave unusually after its faults were cleared, by its own rules or
/// by late effects of the faults.
pub(crate) fn recovery_time(spec: &DeviceSpec, case: &Case) -> Duration {
    let lingering = case.faults.iter().map(|fault| fault.kind.lingers());
    lingering.fold(spec.recovery_time(), Duration::saturating_add)
}

/// Returns the current state of every plug of a device.
pub(crate) fn plug_states(device: &Device) -> BTreeMap<String, Power> {
    device.plant().plugs().iter().map(|plug| (plug.name().to_owned(), plug.power())).collect()
}

/// Returns the requests that have reached a device since an instant.
pub(crate) fn requests_since(device: &Device, since: Duration) -> Vec<DeviceRequest> {
    let recent = device.requests().iter().filter(|entry| entry.at >= since);
    recent
        .map(|entry| DeviceRequest {
            exchange: entry.exchange,
            at: entry.at,
            request: entry.request.clone(),
            answer: entry.answer.clone(),
            effect: entry.effect.clone(),
            kind: entry.kind,
            outcome: entry.outcome,
            origin: entry.origin,
            effects: entry.effects.clone(),
        })
        .collect()
}

/// Returns whether a requested plug takes no diagnostic interrupt at the endpoint that the agent talks to.
fn lacks_interrupt(spec: &DeviceSpec, case: &Case) -> bool {
    let face = spec.faces.get(protocol::for_device(spec).face(spec, &case.options));
    let mut plugs = case.plugs().filter_map(|plug| spec.plant.index(plug));
    face.is_some_and(|face| plugs.any(|plug| face.lacks_interrupt(plug)))
}

/// The devices' side of a run that has just ended: timelines, requests and dialogue.
pub(crate) struct DeviceObservations {
    target: PlugTimeline,
    neighbour: PlugTimeline,
    pulses: usize,
    made_contact: bool,
    idle_faults: Vec<Fault>,
    requests: Vec<DeviceRequest>,
    strayed: Vec<DeviceRequest>,
    pub(super) dialogue: Vec<fencelab_transcript::TranscriptEvent>,
    notes: DeviceNotes,
}

/// The state of both devices at the start of a run.
pub(crate) struct DeviceSnapshot {
    started: Duration,
    target: BTreeMap<String, Power>,
    neighbour: BTreeMap<String, Power>,
    pulses: usize,
    contacts: u64,
    orders: usize,
    neighbour_orders: usize,
    sessions: usize,
    logins: u32,
    tally: RequestCounts,
}

impl DeviceSnapshot {
    /// Takes a snapshot before the agent starts.
    pub(crate) fn new(target: &Device, neighbour: &Device, started: Duration) -> Self {
        DeviceSnapshot {
            started,
            target: plug_states(target),
            neighbour: plug_states(neighbour),
            pulses: target.plant().pulses().len(),
            contacts: target.contacts(),
            orders: target.orders().len(),
            neighbour_orders: neighbour.orders().len(),
            sessions: target.sessions(),
            logins: target.logins(),
            tally: target.tally(),
        }
    }

    /// Collects what has happened since the snapshot. Both devices must have been advanced to the end of the
    /// run.
    pub(crate) fn observe_since(
        self,
        case: &Case,
        target: &mut Device,
        neighbour: &Device,
    ) -> DeviceObservations {
        let mut access = target.plant().access().clone();
        access.changes.retain(|change| change.at >= self.started);
        let requests = requests_since(target, self.started);
        DeviceObservations {
            dialogue: target.take_events(),
            notes: DeviceNotes {
                orders: target.orders().get(self.orders..).unwrap_or_default().to_vec(),
                neighbour_orders: neighbour
                    .orders()
                    .get(self.neighbour_orders..)
                    .unwrap_or_default()
                    .to_vec(),
                settings: target.settings().iter().filter(|it| it.at >= self.started).cloned().collect(),
                missed_boot_device: target.plant().missed_boot_device(self.started),
                status_requests: target.status_requests(),
                lacks_interrupt: lacks_interrupt(target.spec(), case),
                counts: request_counts::since(self.tally, target, &requests),
                logins: target.logins().saturating_sub(self.logins),
                sessions_left: target.sessions().saturating_sub(self.sessions),
                access,
                plug_names: target.spec().plant.naming.accepted.clone(),
                has_left_recording: target.divergences().iter().any(|request| request.at >= self.started),
                replay: target.replay_outcome(),
            },
            target: PlugTimeline::from_plant(target.plant(), self.target, self.started),
            neighbour: PlugTimeline::from_plant(neighbour.plant(), self.neighbour, self.started),
            pulses: target.plant().pulses().len().saturating_sub(self.pulses),
            made_contact: target.contacts() > self.contacts,
            idle_faults: target.idle_faults().filter(|fault| case.faults.contains(fault)).cloned().collect(),
            requests,
            strayed: requests_since(neighbour, self.started),
        }
    }
}

impl DeviceObservations {
    /// Combines it with the agent's side into a run.
    pub(crate) fn into_run(
        self,
        spec: &DeviceSpec,
        agent: AgentResult,
        (started, ended): (Duration, Duration),
        recorded: bool,
    ) -> AgentRun {
        AgentRun {
            call: agent.call,
            exit: agent.exit,
            stdout: agent.stdout,
            stderr: agent.stderr,
            started,
            ended,
            target: self.target,
            neighbour: self.neighbour,
            pulses: self.pulses,
            made_contact: self.made_contact,
            connection: ConnectionFacts::default(),
            idle_faults: self.idle_faults,
            requests: self.requests,
            strayed: self.strayed,
            claims: spec.claims(&self.dialogue),
            recorded,
            dialogue: self.dialogue,
            children: agent.children,
            process: agent.process,
            device: Some(self.notes),
            secret: agent.secret,
        }
        .without_secrets(&agent.other_secrets)
    }
}
