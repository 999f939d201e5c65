//! How the SNMP tests reach a device: directly, or through a relay that changes its answers.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    net::SocketAddr,
    ops::{Deref, DerefMut},
    rc::Rc,
    sync::Arc,
    time::Duration,
};

use fencelab_devices::DeviceSpec;
use fencelab_link::memory::Peer;
use fencelab_wire::{
    Secret,
    snmp::{
        Message, Oid, Pdu, PduBody, PduKind, Value, Version,
        agent::{AcceptedRequest, Agent, AgentOutcome, Config},
        usm::{AuthProtocol, PrivProtocol, User},
    },
};

use crate::emulated::{AgentRun, DevicePeer, PASSWORD, TestBench, USER};

/// The privacy passphrase of the relay's user. An emulated device uses its one password for privacy, too.
pub(crate) const RELAY_PRIVACY: &str = "fencelab-privacy";

/// A function that takes a request and the device's answer, and returns the answer to send, or `None` for silence.
pub(crate) type RewriteAnswer = Box<dyn FnMut(&Pdu, Pdu) -> Option<Pdu>>;

/// A bench on which an SNMP device has the address `pdu`.
pub(crate) struct SnmpBench {
    bench: TestBench,
    relay: Option<Rc<RefCell<RewritingRelay>>>,
}

impl SnmpBench {
    /// Returns a bench on which agents reach the device directly.
    pub(crate) fn new(spec: &Arc<DeviceSpec>) -> Self {
        let mut bench = healthy(spec);
        bench.world.route("pdu", 161, bench.peer.clone());
        Self { bench, relay: None }
    }

    /// Returns a bench on which each answer of the device passes through `rewrite`.
    pub(crate) fn rewriting(
        spec: &Arc<DeviceSpec>,
        rewrite: impl FnMut(&Pdu, Pdu) -> Option<Pdu> + 'static,
    ) -> Self {
        let mut bench = healthy(spec);
        let relay = Rc::new(RefCell::new(RewritingRelay::new(bench.peer.clone(), Box::new(rewrite))));
        bench.world.route("pdu", 161, relay.clone());
        Self { bench, relay: Some(relay) }
    }

    /// Returns a bench on which one object has this value in all answers.
    pub(crate) fn overriding(spec: &Arc<DeviceSpec>, object: &str, value: Value) -> Self {
        let object: Oid = object.parse().unwrap();
        Self::rewriting(spec, move |request, mut answer| {
            for binding in &mut answer.bindings {
                if request.kind != PduKind::Set && binding.object == object {
                    binding.value = value.clone();
                }
            }
            Some(answer)
        })
    }

    /// Adds the faults of an expression, such as `not-done@off`.
    pub(crate) fn with_faults(self, expression: &str) -> Self {
        Self { bench: self.bench.with_faults(expression), ..self }
    }

    /// Returns whether an agent has sent a Set through the relay.
    pub(crate) fn was_written_to(&self) -> bool {
        self.relay.as_ref().expect("the bench has a relay").borrow().has_passed_set
    }

    /// Runs an agent with SNMP v2c. `args` follow the address and the login.
    pub(crate) fn play(&mut self, agent: &str, args: &[&str]) -> AgentRun {
        self.play_version(agent, "2c", args)
    }

    /// Runs an agent with the version `1`, `2c` or `3`.
    pub(crate) fn play_version(&mut self, agent: &str, version: &str, args: &[&str]) -> AgentRun {
        let (auth, privacy) =
            if self.relay.is_some() { ("SHA-256", RELAY_PRIVACY) } else { ("SHA", PASSWORD) };
        let login: &[&str] = match version {
            "3" => &["-l", USER, "-p", PASSWORD, "-P", privacy, "-E", "authPriv", "-b", auth, "-B", "AES"],
            _ => &["-c", PASSWORD],
        };
        let run = self.run_with_args(agent, &[&["-a", "pdu", "-d", version], login, args].concat());
        self.assert_hidden(privacy, &run);
        run
    }
}

impl Deref for SnmpBench {
    type Target = TestBench;

    fn deref(&self) -> &TestBench {
        &self.bench
    }
}

impl DerefMut for SnmpBench {
    fn deref_mut(&mut self) -> &mut TestBench {
        &mut self.bench
    }
}

fn healthy(spec: &Arc<DeviceSpec>) -> TestBench {
    TestBench::new(DevicePeer::new(spec, None)).with_faults("delay(5ms)@from-device")
}

/// A relay for answers that no fault or rule of an emulated device gives, such as unknown types and endless walks.
///
/// It has no objects of its own. It ends the agent's v3 security, so that a changed answer is still authentic, and passes
/// each request on to the device with a community.
struct RewritingRelay {
    engine: Agent,
    device: Rc<RefCell<DevicePeer>>,
    rewrite: RewriteAnswer,
    /// The requests that the device has not answered yet, by their ids.
    pending: BTreeMap<i32, AcceptedRequest>,
    /// What the engine has answered by itself, such as discoveries.
    reports: Vec<(SocketAddr, Vec<u8>)>,
    has_passed_set: bool,
}

impl RewritingRelay {
    fn new(device: Rc<RefCell<DevicePeer>>, rewrite: RewriteAnswer) -> Self {
        let auth = (AuthProtocol::Sha256, Secret::from(PASSWORD));
        let privacy = (PrivProtocol::Aes128, Secret::from(RELAY_PRIVACY));
        let config = Config {
            versions: vec![Version::V1, Version::V2c, Version::V3],
            communities: vec![Secret::from(PASSWORD)],
            users: vec![User::new(USER, Some(auth), Some(privacy))],
            engine_id: vec![0x80, 0, 1, 0x3e, 4, b'l', b'a', b'b'],
            max_size: 4_000,
        };
        let engine = Agent::new(Arc::new(config));
        Self { engine, device, rewrite, pending: BTreeMap::new(), reports: Vec::new(), has_passed_set: false }
    }
}

/// Stands in for random salts, which these tests do not need.
fn fill_salt(salt: &mut [u8]) {
    salt.fill(1);
}

impl Peer for RewritingRelay {
    fn deliver(&mut self, now: Duration, from: SocketAddr, bytes: &[u8]) {
        match self.engine.receive(now, &mut fill_salt, bytes) {
            AgentOutcome::Nothing(_) => {}
            AgentOutcome::Reply(report) => self.reports.push((from, report)),
            AgentOutcome::Request(request) => {
                self.has_passed_set |= request.pdu.kind == PduKind::Set;
                let message = Message::Community {
                    version: if request.version == Version::V1 { Version::V1 } else { Version::V2c },
                    community: Secret::from(PASSWORD),
                    body: PduBody::Pdu(request.pdu.clone()),
                };
                self.device.borrow_mut().deliver(now, from, &message.emit());
                self.pending.insert(request.pdu.request_id, *request);
            }
        }
    }

    fn next(&self) -> Option<Duration> {
        if self.reports.is_empty() { self.device.borrow().next() } else { Some(Duration::ZERO) }
    }

    fn take(&mut self, now: Duration) -> Vec<(SocketAddr, Vec<u8>)> {
        let mut output = std::mem::take(&mut self.reports);
        for (to, bytes) in self.device.borrow_mut().take(now) {
            let message = Message::parse(&bytes).expect("the device answers in SNMP");
            let answer = message.body().and_then(PduBody::pdu).expect("the answer has a PDU").clone();
            let request = self.pending.remove(&answer.request_id).expect("the answer has a request");
            if let Some(answer) = (self.rewrite)(&request.pdu, answer) {
                output.push((to, self.engine.respond(now, &request.ticket, &answer, &mut fill_salt)));
            }
        }
        output
    }
}
