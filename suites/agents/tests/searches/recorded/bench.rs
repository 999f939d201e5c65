//! A test bench on which a built-in agent runs one action after another against a console, in virtual time.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use fencelab_agents::Invocation;
use fencelab_devices::{ConsoleCarrier, Credentials, Device, DeviceSpec, Fault, Power, corpus};
use fencelab_link::memory::{MemoryWorld, Peer};
use fencelab_link::{StreamTransport, World};
use fencelab_transcript::{
    ActionMark, ClientIdentity, DeviceIdentity, LinkInfo, Transcript, TranscriptEvent, TranscriptHeader,
};

/// RFC 5737: for documentation, never routed.
const HOST: &str = "192.0.2.10";
/// The pause between two runs.
const REST: Duration = Duration::from_secs(10);

/// An emulated device as the peer of an in-memory link.
struct DevicePeer {
    device: Device,
    face: usize,
}

impl Peer for DevicePeer {
    fn connect(&mut self, now: Duration, from: SocketAddr, way: &StreamTransport) -> bool {
        let StreamTransport::Ssh(login) = way else {
            self.device.connect(now, self.face, from, None);
            return true;
        };
        let password = login.password.as_ref();
        let password = password.map(|password| String::from_utf8_lossy(password.expose()).into_owned());
        let admitted = self.device.admits(now, self.face, &login.user, password.as_deref());
        if admitted {
            self.device.connect(now, self.face, from, Some(&login.user));
        }
        admitted
    }

    fn deliver(&mut self, now: Duration, from: SocketAddr, bytes: &[u8]) {
        self.device.handle(now, self.face, from, bytes);
    }

    fn next(&self) -> Option<Duration> {
        self.device.next_wake()
    }

    fn take(&mut self, now: Duration) -> Vec<(SocketAddr, Vec<u8>)> {
        self.device.take_output(now).into_iter().map(|output| (output.to, output.bytes)).collect()
    }
}

/// A test bench with one console and one agent.
pub(crate) struct ConsoleBench {
    peer: Rc<RefCell<DevicePeer>>,
    agent: String,
    /// The options that an operator gives any agent for this device.
    agent_input: String,
    now: Duration,
    runs: u64,
}

/// The result of one action.
#[derive(Debug, PartialEq)]
pub(crate) struct ConsoleResult {
    pub(crate) exit: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

/// Returns the endpoint that uses this carrier.
pub(crate) fn face_over(spec: &DeviceSpec, carrier: ConsoleCarrier) -> Option<usize> {
    spec.faces.iter().position(|face| face.carrier() == Some(carrier))
}

impl ConsoleBench {
    /// Creates a bench that reaches the device over `carrier`. The agent gets the operator's options from the
    /// description `options`.
    pub(crate) fn new(
        spec: &Arc<DeviceSpec>,
        carrier: ConsoleCarrier,
        agent: &str,
        options: &DeviceSpec,
    ) -> Self {
        let bench = Self::without_recording(spec, carrier, agent, options);
        {
            let device = &mut bench.peer.borrow_mut().device;
            device.record();
            device.keep_requests(1 << 16);
        }
        bench
    }

    /// Creates the same bench without recording.
    pub(crate) fn without_recording(
        spec: &Arc<DeviceSpec>,
        carrier: ConsoleCarrier,
        agent: &str,
        options: &DeviceSpec,
    ) -> Self {
        let device = Device::new(Arc::clone(spec), &Credentials::default(), 5);
        let face = face_over(spec, carrier).unwrap_or_else(|| panic!("{}: no {}", spec.id, carrier.name()));
        let mut agent_input = String::new();
        if carrier == ConsoleCarrier::Ssh {
            agent_input.push_str("ssh=1\n");
        }
        agent_input.extend(options.options.iter().map(|(key, value)| format!("{key}={value}\n")));
        let peer = Rc::new(RefCell::new(DevicePeer { device, face }));
        ConsoleBench { peer, agent: agent.to_owned(), agent_input, now: Duration::ZERO, runs: 0 }
    }

    /// Runs the agent.
    pub(crate) fn run(&mut self, action: &str, plug: Option<&str>) -> ConsoleResult {
        self.runs += 1;
        let mut world = MemoryWorld::new(self.runs);
        let port = {
            let peer = self.peer.borrow();
            peer.device.spec().faces[peer.face].default_port()
        };
        world.route(HOST, port, Rc::clone(&self.peer) as Rc<RefCell<dyn Peer>>);
        world.advance_to(self.now);
        let mut stdin = format!(
            "action={action}\nip={HOST}\nipport={port}\nusername=lab\npassword=fencelab\n{}",
            self.agent_input
        );
        stdin.extend(plug.map(|plug| format!("plug={plug}\n")));
        let invocation =
            Invocation { program: self.agent.clone(), stdin: Some(stdin), args: vec![], env: [].into() };
        let outcome = fencelab_agents::run(&invocation, &mut world);
        self.now = world.now() + REST;
        self.peer.borrow_mut().device.advance(self.now);
        ConsoleResult { exit: outcome.exit, stdout: outcome.stdout, stderr: outcome.stderr }
    }

    /// From now on the device has these faults.
    pub(crate) fn set_faults(&mut self, faults: Vec<Fault>) {
        self.peer.borrow_mut().device.set_faults(faults);
    }

    /// Returns the power of all plugs.
    pub(crate) fn powers(&self) -> Vec<(String, Power)> {
        let peer = self.peer.borrow();
        let plugs = peer.device.plant().plugs();
        plugs.iter().map(|plug| (plug.name().to_owned(), plug.power())).collect()
    }

    pub(crate) fn power(&self, plug: &str) -> Option<Power> {
        self.peer.borrow().device.plant().power_at(plug, self.now)
    }

    /// Returns where the requests to a replay differed from the recording.
    pub(crate) fn divergences(&self) -> Vec<fencelab_devices::replay::ReplayDivergence> {
        self.peer.borrow().device.divergences().to_vec()
    }

    /// Runs actions, and returns their transcript with marks and their results.
    pub(crate) fn record_actions(
        &mut self,
        actions: &[(&str, Option<&str>)],
    ) -> (Transcript, Vec<ConsoleResult>) {
        let header = {
            let peer = self.peer.borrow();
            let spec = peer.device.spec();
            let face = &peer.device.spec().faces[peer.face];
            let device = DeviceIdentity::new(spec.vendor.clone(), spec.model.clone());
            let link = LinkInfo::new(face.protocol(), face.transport().name(), Some(face.default_port()));
            TranscriptHeader {
                speaker: Some(ClientIdentity {
                    version: Some(format!("fencelab {}", env!("CARGO_PKG_VERSION"))),
                    ..ClientIdentity::new(self.agent.clone())
                }),
                licence: Some("CC0-1.0".to_owned()),
                provenance: Some("recorded from an emulation, for a test".to_owned()),
                redacted: vec!["password".to_owned()],
                ..TranscriptHeader::new(device, link)
            }
        };
        let mut events = Vec::new();
        let mut all = Vec::new();
        for (action, plug) in actions {
            let begin = self.now;
            let name = plug.map(str::to_owned);
            let seen = self.run(action, *plug);
            let new_events = self.peer.borrow_mut().device.take_events();
            let end = new_events.last().map_or(begin, |event| event.at).max(self.now - REST);
            events.push(TranscriptEvent::mark(begin, 0, ActionMark::begin(*action, name.clone())));
            events.extend(new_events);
            events.push(TranscriptEvent::mark(end, 0, ActionMark::end(*action, name, Some(seen.exit))));
            all.push(seen);
        }
        (Transcript { header, events }, all)
    }
}

/// Returns the described consoles.
pub(crate) fn consoles() -> Vec<Arc<DeviceSpec>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus");
    let all = corpus::load_all(&root).unwrap().into_iter().map(|(_, spec)| spec.unwrap());
    let consoles: Vec<_> = all.filter(|spec| spec.faces[0].carrier().is_some()).collect();
    assert!(consoles.len() >= 35, "{}", consoles.len());
    consoles
}

/// Runs a check on each console, and reports all failures rather than only the first.
pub(crate) fn with_each(
    specs: &[Arc<DeviceSpec>],
    what: impl Fn(&Arc<DeviceSpec>) + std::panic::RefUnwindSafe,
) {
    let mut failed = Vec::new();
    for spec in specs {
        let run = std::panic::catch_unwind(AssertUnwindSafe(|| what(spec)));
        if let Err(panic) = run {
            let what = panic.downcast_ref::<String>().cloned().unwrap_or_default();
            failed.push(format!("=== {}: {}", spec.id, what.chars().take(6000).collect::<String>()));
        }
    }
    assert!(failed.is_empty(), "{} failed\n{}", failed.len(), failed.join("\n"));
}
