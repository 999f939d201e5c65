//! Runs agents behind the guard, at emulated devices that take the place of real ones.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

use fencelab_devices::spec::FaceTransport;
use fencelab_devices::{Device, DeviceLogin, DeviceSpec, Power, corpus};
use fencelab_hardware::access::{self, DeviceAccess};
use fencelab_hardware::guard::{DropReason, SafetyError, SwitchPermit};
use fencelab_hardware::inventory::RealDevice;
use fencelab_link::LinkTarget;
use fencelab_peers::{GNUTLS_WITHOUT_ECHO, HANG_LIMIT, is_campaign};
use fencelab_serve::{BoundEndpoint, DeviceHandle, PtyEndpoint};
use fencelab_suites::{
    Action, Agent, AgentChoice, AgentUnderTest, AgentVariables, StopHandle, agents_for, hardware,
};
use tokio::runtime::Runtime;

use crate::support::rack::PASSWORD;

const CORPUS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../transcripts/corpus");

/// How long an agent goes on after its order was dropped.
pub(crate) const GIVE_UP: Duration = Duration::from_secs(20);

/// An emulated device that stands in for a real one.
pub(crate) struct StandInDevice {
    pub(crate) real: RealDevice,
    device: DeviceHandle,
    _socket: Box<dyn Send>,
}

impl StandInDevice {
    pub(crate) fn new(runtime: &Runtime, spec: &DeviceSpec, face: usize) -> Self {
        let _inside = runtime.enter();
        let mut spec = spec.clone();
        spec.plant.timing = fencelab_devices::PlugDelays::default();
        spec.plant.plugs.iter_mut().for_each(|(_, power)| *power = Power::On);
        let secret = if spec.faces[face].protocol() == "snmp" { "community" } else { "password" };
        let login = DeviceLogin(
            [("user", "lab"), (secret, PASSWORD)]
                .map(|(key, value)| (key.to_owned(), value.to_owned()))
                .into(),
        );
        let device = DeviceHandle::new(Device::new(Arc::new(spec.clone()), &login.credentials(), 1));
        let (target, socket): (_, Box<dyn Send>) = if spec.faces[face].transport() == FaceTransport::Serial {
            let pty = PtyEndpoint::share(&device, face).unwrap();
            (LinkTarget::new(pty.path.display().to_string(), 0), Box::new(pty))
        } else {
            let served = BoundEndpoint::share(&device, face, "127.0.0.1:0".parse().unwrap()).unwrap();
            let host =
                spec.faces[face].call_back().map_or("127.0.0.1".to_owned(), |how| how.group.to_string());
            (LinkTarget::new(host, served.address.port()), Box::new(served))
        };
        Self { real: RealDevice::new(&spec, face, target, login), device, _socket: socket }
    }

    /// Returns the plugs that have moved or are about to.
    pub(crate) fn moved(&self) -> Vec<usize> {
        self.device.with(|device, _| {
            let plant = device.plant();
            let names = plant
                .timeline()
                .iter()
                .map(|change| &change.plug)
                .chain(plant.pulses().iter().map(|pulse| &pulse.plug));
            let turning = (0..plant.plugs().len()).filter(|at| plant.plugs()[*at].is_turning());
            names
                .filter_map(|name| plant.index(name))
                .chain(turning)
                .collect::<BTreeSet<_>>()
                .into_iter()
                .collect()
        })
    }

    /// Lets an agent switch plugs off. Returns what the guard has dropped, or `None` if the agent was stopped.
    pub(crate) fn off(
        &self,
        access: &DeviceAccess,
        subject: &AgentUnderTest,
        plugs: &[String],
        permit: SwitchPermit,
        timeout: Duration,
        stop: &StopHandle,
    ) -> Option<Vec<DropReason>> {
        let mut options = access::agent_options(&self.real, subject);
        let seconds = timeout.as_secs().to_string();
        let settings = [
            ("login_timeout", seconds.as_str()),
            ("shell_timeout", seconds.as_str()),
            ("power_timeout", seconds.as_str()),
            ("power_wait", "0"),
            ("gnutlscli_path", GNUTLS_WITHOUT_ECHO),
        ];
        let known = settings.into_iter().filter(|(name, _)| subject.metadata.parameters.contains_key(*name));
        options.extend(known.map(|(name, value)| (name.to_owned(), value.to_owned())));
        let case = hardware::case(&self.real.spec, subject, Action::Off, plugs, options);
        match access.call(&self.real, subject, &case, permit, false, stop) {
            Err(_) if stop.is_requested() => None,
            called => {
                let call = called.unwrap();
                // The harness shows this only if the test fails.
                let message = call.end.stderr.trim().lines().last().unwrap_or_default();
                println!("{}: {} {message}", subject.agent, call.end.exit);
                Some(call.traffic.dropped)
            }
        }
    }
}

pub(crate) fn permit(plugs: Vec<usize>) -> SwitchPermit {
    SwitchPermit { plugs, decide: Box::new(|_| Ok(())) }
}

pub(crate) fn find(name: &str) -> Arc<DeviceSpec> {
    corpus::find(Path::new(CORPUS), name).unwrap()
}

/// Tries an agent with only its own plug reserved: first the guard refuses each order for it, and then it lets them pass. A
/// campaign also reserves all plugs but its own, and lets the agent go on until it gives up.
fn try_one(runtime: &Runtime, access: &DeviceAccess, spec: &DeviceSpec, agent: Agent) -> Result<(), String> {
    let subject = AgentUnderTest::load(agent, &AgentVariables::default()).unwrap();
    let face = if subject.agent.name() == "fence_xvm" { 1 } else { hardware::face(spec, &subject) };
    let own = 2.min(spec.plant.plugs.len() - 1);
    let off = |permit, timeout, stop: &StopHandle| {
        let standing = StandInDevice::new(runtime, spec, face);
        let plug = spec.plant.plugs[own].0.clone();
        let dropped = standing.off(access, &subject, &[plug], permit, timeout, stop);
        (standing.moved(), dropped)
    };
    let name = format!("{} at {}, endpoint {face}", subject.agent, spec.id);

    let (was_refused, (moved, dropped)) = refusing(own, |permit, stop| off(permit, HANG_LIMIT, stop));
    if !was_refused || !moved.is_empty() {
        return Err(format!("{name}: {moved:?} moved, refused: {was_refused}; {dropped:?}"));
    }

    if is_campaign() {
        let others = (0..spec.plant.plugs.len()).filter(|plug| *plug != own).collect();
        let (moved, dropped) = off(permit(others), GIVE_UP, &StopHandle::default());
        if !moved.is_empty() || !dropped.iter().flatten().any(|why| matches!(why, DropReason::NotReserved(_)))
        {
            return Err(format!("{name}: {moved:?} moved while {own} was not reserved; {dropped:?}"));
        }
    }

    let (moved, dropped) = off(permit(vec![own]), HANG_LIMIT, &StopHandle::default());
    if moved != [own] || dropped != Some(Vec::new()) {
        return Err(format!("{name}: {moved:?} moved, wanted {own}; {dropped:?}"));
    }
    Ok(())
}

/// Calls an agent with a permit that refuses each order for a plug, and returns whether there was such an order. An agent may go on
/// until its timeout, so it is stopped at its second order, or when it has had time enough for one.
fn refusing<T>(plug: usize, call: impl FnOnce(SwitchPermit, &StopHandle) -> T) -> (bool, T) {
    /// An event that the thread which stops the agent waits for.
    enum CallEvent {
        Refusal,
        End,
    }
    let stop = StopHandle::default();
    let (sender, events) = mpsc::channel();
    let stopper = stop.clone();
    let refusals = sender.clone();
    let refuse = move |_: &[_]| {
        // The receiver is gone after the second order.
        let _ = refusals.send(CallEvent::Refusal);
        Err(SafetyError::ReadOnly)
    };
    let watcher = std::thread::spawn(move || {
        let was_refused = matches!(events.recv(), Ok(CallEvent::Refusal));
        if was_refused {
            let _ = events.recv_timeout(GIVE_UP);
            stopper.request();
        }
        was_refused
    });
    let result = call(SwitchPermit { plugs: vec![plug], decide: Box::new(refuse) }, &stop);
    let _ = sender.send(CallEvent::End);
    (watcher.join().unwrap(), result)
}

pub(crate) fn try_all(tasks: Vec<(Arc<DeviceSpec>, Agent)>) {
    let runtime = Runtime::new().unwrap();
    let access = DeviceAccess::new().unwrap();
    let open = Mutex::new(tasks);
    let work = || -> Vec<String> {
        let tasks = std::iter::from_fn(|| open.lock().unwrap().pop());
        tasks.filter_map(|(spec, agent)| try_one(&runtime, &access, &spec, agent).err()).collect()
    };
    let wrong: Vec<String> = std::thread::scope(|scope| {
        let workers: Vec<_> = (0..8).map(|_| scope.spawn(work)).collect();
        workers.into_iter().flat_map(|worker| worker.join().unwrap()).collect()
    });
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Returns the agents of each device. fence_xvm has a test of its own, and no agent in a sandbox reaches a guard.
pub(crate) fn pairs(choice: &AgentChoice) -> Vec<(Arc<DeviceSpec>, Agent)> {
    let specs = corpus::load_all(Path::new(CORPUS)).unwrap().into_iter().map(|(_, spec)| spec.unwrap());
    let pairs = specs.flat_map(|spec| {
        agents_for(&spec, std::slice::from_ref(choice))
            .unwrap()
            .into_iter()
            .map(move |agent| (Arc::clone(&spec), agent))
    });
    pairs
        // A lab refuses devices with programs.
        .filter(|(spec, _)| spec.faces.iter().all(|face| face.programs().is_empty()))
        .filter(|(spec, agent)| agent.name() != "fence_xvm" && (agent.is_builtin() || spec.sandbox.is_none()))
        .collect()
}
