//! A test bench for one agent and one device, with any description, any options and several runs in a row. It
//! shows the defects that the suites cannot provoke yet, which proves that every entry of the table is a real
//! defect.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use fencelab_agents::{Invocation, Outcome};
use fencelab_devices::{Credentials, Device, DeviceSpec, Fault, Power};
use fencelab_link::World;
use fencelab_link::memory::{MemoryWorld, Peer};

use super::fixture::{self, mutation::AgentProtocol};

const HOST: &str = "192.0.2.10";
const PASSWORD: &str = "correct-horse";
/// How long the caller waits for an agent whose timeouts are disabled.
pub(crate) const PATIENCE: Duration = Duration::from_secs(100);

/// A function that changes a datagram on its way from the device.
pub(crate) type RewriteFn = fn(Vec<u8>) -> Vec<u8>;

/// An emulated device as the peer of an in-memory link, with a function that rewrites its answers.
struct DevicePeer(Device, RewriteFn);

impl Peer for DevicePeer {
    fn deliver(&mut self, now: Duration, from: SocketAddr, bytes: &[u8]) {
        self.0.handle(now, 0, from, bytes);
    }

    fn next(&self) -> Option<Duration> {
        self.0.next_wake()
    }

    fn take(&mut self, now: Duration) -> Vec<(SocketAddr, Vec<u8>)> {
        self.0.take_output(now).into_iter().map(|output| (output.to, (self.1)(output.bytes))).collect()
    }
}

/// The way in which an agent is called.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct BenchCall {
    /// `key=value` pairs besides address and account, separated by blanks.
    pub(crate) options: &'static str,
    /// Whether the options are given as arguments.
    pub(crate) by_argv: bool,
    /// Whether the fencing daemon runs the agent.
    pub(crate) as_service: bool,
}

/// The result of one call.
pub(crate) struct CallResult {
    pub(crate) exit: i32,
    pub(crate) stdout: String,
    pub(crate) took: Duration,
    /// Whether the password appears where others can read it.
    pub(crate) leaks: bool,
}

/// A device whose virtual time continues from run to run.
pub(crate) struct MutantBench {
    speaks: AgentProtocol,
    peer: Rc<RefCell<DevicePeer>>,
    now: Duration,
    runs: u64,
}

impl MutantBench {
    /// Creates a device from its description in the corpus, with one text replaced and these faults. All its
    /// plugs are on.
    pub(crate) fn new(speaks: AgentProtocol, change: (&str, &str), trouble: &str) -> Self {
        let folder = super::folder(speaks);
        let text = std::fs::read_to_string(folder.join("device.toml")).unwrap();
        assert!(text.contains(change.0), "{} does not stand in the description", change.0);
        let text = text.replace(change.0, change.1);
        let spec: Arc<DeviceSpec> = DeviceSpec::parse(&folder.join("device.toml"), &text, &folder).unwrap();
        let credentials = Credentials { user: "lab".to_owned(), password: PASSWORD.to_owned(), kg: None };
        let mut device = Device::new(spec, &credentials, 1);
        if !trouble.is_empty() {
            device.set_faults(Fault::parse_all(trouble).unwrap());
        }
        MutantBench {
            speaks,
            peer: Rc::new(RefCell::new(DevicePeer(device, |bytes| bytes))),
            now: Duration::ZERO,
            runs: 0,
        }
    }

    /// Changes the device's answers in a way that no fault does yet.
    pub(crate) fn rewrite(&mut self, rewrite: RewriteFn) {
        self.peer.borrow_mut().1 = rewrite;
    }

    /// Clears all faults.
    pub(crate) fn heal(&mut self) {
        self.peer.borrow_mut().0.clear_faults();
    }

    /// Returns the true state of a plug.
    pub(crate) fn power(&self, plug: &str) -> Option<Power> {
        let peer = self.peer.borrow();
        peer.0.plant().plugs().iter().find(|it| it.name() == plug).map(|it| it.power())
    }

    /// Runs an agent, and waits until the device has no pending changes.
    pub(crate) fn run(&mut self, program: &str, call: &BenchCall) -> CallResult {
        self.runs += 1;
        // A run that drew the same random numbers as the last one would look like a retransmission.
        let mut world = MemoryWorld::new(self.runs);
        let port = if self.speaks == AgentProtocol::Ipmi { 623 } else { 161 };
        world.route(HOST, port, Rc::clone(&self.peer) as Rc<RefCell<dyn Peer>>);
        world.advance_to(self.now);
        world.set_patience(self.now + PATIENCE);
        let account = match self.speaks {
            AgentProtocol::Ipmi => format!("username=lab password={PASSWORD}"),
            AgentProtocol::Snmp => format!("community={PASSWORD}"),
        };
        let words = format!("ip={HOST} {account} {}", call.options);
        let words = words.split_whitespace().map(|word| word.replace('~', " "));
        let args = words.clone().map(|word| format!("--{}", word.replacen('_', "-", 1)));
        let invocation = Invocation {
            program: program.to_owned(),
            args: args.filter(|_| call.by_argv).collect(),
            stdin: (!call.by_argv).then(|| words.collect::<Vec<_>>().join("\n")),
            env: if call.as_service {
                BTreeMap::from([("PCMK_service".to_owned(), "pacemaker-fenced".to_owned())])
            } else {
                BTreeMap::new()
            },
        };
        let Outcome { exit, stdout, stderr } = fixture::run(&invocation, &mut world);
        let took = world.now() - self.now;
        self.now = world.now();
        let leaks = stderr.contains(PASSWORD) || world.files().values().any(|text| text.contains(PASSWORD));
        CallResult { exit, stdout, took, leaks }
    }
}
