//! Runs agents against the emulated devices of the corpus, in memory and in virtual time.

use std::{
    cell::{Ref, RefCell, RefMut},
    net::SocketAddr,
    path::{Path, PathBuf},
    rc::Rc,
    sync::Arc,
    time::Duration,
};

use fencelab_agents::{Invocation, Outcome, run};
use fencelab_devices::{Credentials, Device, DeviceSpec, Fault, Power};
use fencelab_link::{
    StreamTransport, World,
    memory::{MemoryWorld, Peer},
};
use toml::{Table, Value};

pub(crate) const USER: &str = "lab";
/// The password of every user. It is also the SNMP community.
pub(crate) const PASSWORD: &str = "fencelab-secret";

/// The `device.toml` of a device of the corpus, which a test may change before it is loaded.
pub(crate) struct DeviceFile {
    folder: PathBuf,
    table: Table,
}

impl DeviceFile {
    /// Reads the device with this id, such as `apc/rpdu`.
    pub(crate) fn read(id: &str) -> Self {
        Self::read_replacing(id, &[])
    }

    /// Reads a device, and replaces the first text of each pair with the second.
    pub(crate) fn read_replacing(id: &str, replacements: &[(&str, &str)]) -> Self {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus").join(id);
        let mut text = std::fs::read_to_string(folder.join("device.toml")).expect(id);
        for (old, new) in replacements {
            assert!(text.contains(old), "{id} does not contain {old:?}");
            text = text.replace(old, new);
        }
        Self { folder, table: text.parse().expect(id) }
    }

    /// Sets a key, such as `plant.delay.off`.
    pub(crate) fn set(mut self, key: &str, value: impl Into<Value>) -> Self {
        let (table, name) = self.parent(key);
        table.insert(name.to_owned(), value.into());
        self
    }

    /// Removes a key.
    pub(crate) fn remove(mut self, key: &str) -> Self {
        let (table, name) = self.parent(key);
        table.remove(name).expect(key);
        self
    }

    /// Returns the table that holds a key, and the last part of the key.
    fn parent<'k>(&mut self, key: &'k str) -> (&mut Table, &'k str) {
        let (path, name) = key.rsplit_once('.').expect("the key is in a table");
        let table = path.split('.').fold(&mut self.table, |table, part| {
            table.entry(part).or_insert_with(|| Table::new().into()).as_table_mut().expect(key)
        });
        (table, name)
    }

    pub(crate) fn load(&self) -> Arc<DeviceSpec> {
        let file = self.folder.join("device.toml");
        DeviceSpec::parse(&file, &self.table.to_string(), self.folder.as_path())
            .unwrap_or_else(|error| panic!("{error}"))
    }
}

/// The index of the endpoint that agents reach.
const FIRST_FACE: usize = 0;

/// The first endpoint of an emulated device, as the peer of an agent's links.
pub(crate) struct DevicePeer {
    pub(crate) device: Device,
    /// Whether the host reports that nothing listens on the port.
    pub(crate) is_port_closed: bool,
}

impl DevicePeer {
    pub(crate) fn new(spec: &Arc<DeviceSpec>, bmc_key: Option<&str>) -> Self {
        let credentials =
            Credentials { user: USER.into(), password: PASSWORD.into(), kg: bmc_key.map(str::to_owned) };
        let mut device = Device::new(Arc::clone(spec), &credentials, 1);
        device.keep_requests(100_000);
        Self { device, is_port_closed: false }
    }
}

impl Peer for DevicePeer {
    fn connect(&mut self, now: Duration, from: SocketAddr, way: &StreamTransport) -> bool {
        let mut user = None;
        if let StreamTransport::Ssh(login) = way {
            let password = login.password.as_ref().map(|password| String::from_utf8_lossy(password.expose()));
            if !self.device.admits(now, FIRST_FACE, &login.user, password.as_deref()) {
                return false;
            }
            user = Some(login.user.as_str());
        }
        self.device.connect(now, FIRST_FACE, from, user);
        true
    }

    fn deliver(&mut self, now: Duration, from: SocketAddr, bytes: &[u8]) {
        self.device.handle(now, FIRST_FACE, from, bytes);
    }

    fn next(&self) -> Option<Duration> {
        self.device.next_wake()
    }

    fn take(&mut self, now: Duration) -> Vec<(SocketAddr, Vec<u8>)> {
        self.device.take_output(now).into_iter().map(|output| (output.to, output.bytes)).collect()
    }

    fn refuses(&self, _: Duration) -> bool {
        self.is_port_closed
    }
}

/// An emulated device in a world whose time continues from one run of an agent to the next.
pub(crate) struct TestBench {
    pub(crate) world: MemoryWorld,
    pub(crate) peer: Rc<RefCell<DevicePeer>>,
}

impl TestBench {
    /// Returns a bench on which no address leads to the device yet.
    pub(crate) fn new(peer: DevicePeer) -> Self {
        Self { world: MemoryWorld::new(42), peer: Rc::new(RefCell::new(peer)) }
    }

    /// Returns the device as it is now.
    pub(crate) fn device(&self) -> Ref<'_, Device> {
        self.device_mut().advance(self.world.now());
        Ref::map(self.peer.borrow(), |peer| &peer.device)
    }

    fn device_mut(&self) -> RefMut<'_, Device> {
        RefMut::map(self.peer.borrow_mut(), |peer| &mut peer.device)
    }

    /// Adds the faults of an expression, such as `not-done@off`.
    pub(crate) fn with_faults(self, expression: &str) -> Self {
        let faults = self.device().faults().cloned().chain(Fault::parse_all(expression).unwrap()).collect();
        self.device_mut().set_faults(faults);
        self
    }

    /// Returns whether each fault has had an effect.
    pub(crate) fn have_faults_acted(&self) -> bool {
        self.device().idle_faults().next().is_none()
    }

    /// Sets the true state of a plug.
    pub(crate) fn set_power(&self, plug: &str, power: Power) {
        assert!(self.device_mut().plant_mut().set(self.world.now(), plug, power), "there is no plug {plug}");
    }

    /// Returns the names of the plugs that are off.
    pub(crate) fn plugs_off(&self) -> Vec<String> {
        let device = self.device();
        let off = device.plant().plugs().iter().filter(|plug| plug.power() == Power::Off);
        off.map(|plug| plug.name().to_owned()).collect()
    }

    /// Returns the name of the plug for each change of the true state so far.
    pub(crate) fn changes(&self) -> Vec<String> {
        self.device().plant().timeline().iter().map(|change| change.plug.clone()).collect()
    }

    /// Returns the plug and the command of each order that the device has accepted, including those that changed nothing.
    pub(crate) fn orders(&self) -> Vec<(String, String)> {
        let device = self.device();
        let effects = device.requests().iter().filter_map(|request| request.effect.as_deref());
        // The log has an order as `off of 7 in 500ms`.
        let parse = |effect: &str| {
            let (command, plug) = effect.rsplit_once(" in ")?.0.split_once(" of ")?;
            Some((plug.to_owned(), command.to_owned()))
        };
        effects.flat_map(|effect| effect.split("; ")).filter_map(parse).collect()
    }

    /// Returns the time and the name of each request so far.
    pub(crate) fn requests(&self) -> Vec<(Duration, String)> {
        self.device().requests().iter().map(|request| (request.at, request.request.clone())).collect()
    }

    /// Runs an agent with these arguments.
    pub(crate) fn run_with_args(&mut self, agent: &str, args: &[&str]) -> AgentRun {
        let args = args.iter().map(|&arg| arg.to_owned()).collect();
        self.run(&Invocation { program: agent.to_owned(), args, ..Invocation::default() })
    }

    /// Runs an agent with this standard input.
    pub(crate) fn run_with_stdin(&mut self, agent: &str, stdin: String) -> AgentRun {
        self.run(&Invocation { program: agent.to_owned(), stdin: Some(stdin), ..Invocation::default() })
    }

    fn run(&mut self, invocation: &Invocation) -> AgentRun {
        let start = self.world.now();
        self.world.set_patience(start + Duration::from_secs(600));
        let outcome = run(invocation, &mut self.world);
        let run = AgentRun { outcome, seconds: (self.world.now() - start).as_secs_f64() };
        self.assert_hidden(PASSWORD, &run);
        run
    }

    /// Panics if a secret is in the output of a run or in the log.
    pub(crate) fn assert_hidden(&self, secret: &str, run: &AgentRun) {
        assert!(!format!("{run:?}").contains(secret), "{run:?}");
        for line in self.world.log_lines() {
            assert!(!line.line.contains(secret), "{}", line.line);
        }
    }
}

/// The outcome of one run of an agent, and its duration in virtual time.
#[derive(Debug)]
pub(crate) struct AgentRun {
    pub(crate) outcome: Outcome,
    pub(crate) seconds: f64,
}

/// Panics unless the run has this exit code and this standard output.
#[track_caller]
pub(crate) fn expect(ran: &AgentRun, exit: i32, stdout: &str) {
    assert_eq!((ran.outcome.exit, ran.outcome.stdout.as_str()), (exit, stdout), "{ran:?}");
}

/// Panics unless the run has failed in this step, with a last line that contains `text`.
#[track_caller]
pub(crate) fn expect_failure(ran: &AgentRun, step: &str, text: &str) {
    expect(ran, 1, "");
    let line = ran.outcome.stderr.lines().last().unwrap_or_default();
    assert!(line.starts_with(&format!("ERROR: Failed: {step}: ")) && line.contains(text), "{ran:?}");
}
