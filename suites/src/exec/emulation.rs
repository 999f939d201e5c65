//! Where a case is played: the shared shape of virtual time in this process and of real processes on real sockets.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::fault::Fault;
use fencelab_devices::{Credentials, Device, DeviceSpec, Power};

use crate::model::account::Account;
use crate::model::case::Case;
use crate::model::run::{AgentEnd, Request, Run};
use crate::model::timeline::Truth;

/// A case with the names that people gave the plugs of this device, if the agent is to be told those.
pub(crate) fn named<'a>(spec: &DeviceSpec, case: &'a Case) -> Cow<'a, Case> {
    if case.by_name { Cow::Owned(Case { names: spec.called(), ..case.clone() }) } else { Cow::Borrowed(case) }
}

/// The states in which a case finds the plugs: the asked one as the case says, the others in a pattern that the seed decides,
/// so that a list has something to tell and a plug that is mistaken for another shows.
pub(crate) fn states<'a>(spec: &'a DeviceSpec, case: &'a Case) -> impl Iterator<Item = (&'a String, Power)> {
    let pattern = case.seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    spec.plant.plugs.iter().enumerate().map(move |(at, (plug, usual))| {
        let flipped = pattern >> (at % 61) & 1 == 1;
        let power = match (*plug == case.plug, flipped) {
            (true, _) => case.power,
            (false, true) => usual.opposite(),
            (false, false) => *usual,
        };
        (plug, power)
    })
}

/// The two devices of a rack. The neighbour is of the same kind, so that whoever mistakes one for the other finds it willing.
pub(crate) fn devices(
    spec: &Arc<DeviceSpec>,
    case: &Case,
    account: &Account,
    record: bool,
) -> (Device, Device) {
    let credentials =
        Credentials { user: account.user.clone(), password: account.password.clone(), kg: None };
    let mut target = Device::new(Arc::clone(spec), &credentials, case.seed);
    let mut neighbour = Device::new(Arc::clone(spec), &credentials, case.seed ^ 0x6e65_6967);
    for device in [&mut target, &mut neighbour] {
        device.plant_mut().start_with(states(spec, case).map(|(_, power)| power));
    }
    target.set_faults(case.faults.clone());
    if record {
        target.record();
    }
    (target, neighbour)
}

/// How long the device of a case may behave unusually after its faults were cleared: what it does by itself, and what of the
/// faults is still to come.
pub(crate) fn convalescence(spec: &DeviceSpec, case: &Case) -> Duration {
    let lingering = case.faults.iter().map(|fault| fault.kind.lingers());
    lingering.fold(spec.convalescence(), Duration::saturating_add)
}

/// The state of every plug of a device now.
pub(crate) fn powers(device: &Device) -> BTreeMap<String, Power> {
    device.plant().plugs().iter().map(|plug| (plug.name().to_owned(), plug.power())).collect()
}

/// What has reached a device since an instant.
pub(crate) fn requests(device: &Device, since: Duration) -> Vec<Request> {
    let late = device.requests().iter().filter(|entry| entry.at >= since);
    late.map(|entry| Request {
        exchange: entry.exchange,
        at: entry.at,
        request: entry.request.clone(),
        answer: entry.answer.clone(),
        effect: entry.effect.clone(),
    })
    .collect()
}

/// What the plant and the wire say of a run that has just ended.
pub(crate) struct Aftermath {
    target: Truth,
    neighbour: Truth,
    pulses: usize,
    made_contact: bool,
    idle_faults: Vec<Fault>,
    requests: Vec<Request>,
    strayed: Vec<Request>,
    dialogue: Vec<fencelab_transcript::Event>,
}

/// What was true of both devices when a run began.
pub(crate) struct Before {
    started: Duration,
    target: BTreeMap<String, Power>,
    neighbour: BTreeMap<String, Power>,
    pulses: usize,
    contacts: u64,
}

impl Before {
    /// Looks at the devices before the agent starts.
    pub(crate) fn look(target: &Device, neighbour: &Device, started: Duration) -> Self {
        Before {
            started,
            target: powers(target),
            neighbour: powers(neighbour),
            pulses: target.plant().pulses().len(),
            contacts: target.contacts(),
        }
    }

    /// Looks again after it has ended. Both devices must have been advanced to that instant.
    pub(crate) fn after(self, target: &mut Device, neighbour: &Device) -> Aftermath {
        Aftermath {
            dialogue: target.take_events(),
            target: Truth::of(target.plant(), self.target, self.started),
            neighbour: Truth::of(neighbour.plant(), self.neighbour, self.started),
            pulses: target.plant().pulses().len().saturating_sub(self.pulses),
            made_contact: target.contacts() > self.contacts,
            idle_faults: target.idle_faults().cloned().collect(),
            requests: requests(target, self.started),
            strayed: requests(neighbour, self.started),
        }
    }
}

impl Aftermath {
    /// Puts a run together.
    pub(crate) fn into_run(
        self,
        spec: &DeviceSpec,
        agent: AgentEnd,
        span: (Duration, Duration),
        recorded: bool,
    ) -> Run {
        Run {
            call: agent.call,
            exit: agent.exit,
            stdout: agent.stdout,
            stderr: agent.stderr,
            started: span.0,
            ended: span.1,
            target: self.target,
            neighbour: self.neighbour,
            pulses: self.pulses,
            made_contact: self.made_contact,
            idle_faults: self.idle_faults,
            requests: self.requests,
            strayed: self.strayed,
            claims: spec.claims(&self.dialogue),
            recorded,
            dialogue: self.dialogue,
            children: agent.children,
            secret: agent.secret,
        }
    }
}
