//! Runs built-in agents in this process and in virtual time, against two emulated devices and without
//! sockets.

use std::cell::RefCell;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use fencelab_agents::Invocation;
use fencelab_devices::{Device, DeviceSpec};
use fencelab_link::memory::{MemoryWorld, Peer};
use fencelab_link::{StreamTransport, World};

use crate::execution::arguments::{AgentInput, TargetAddress};
use crate::execution::connection;
use crate::execution::discovery::AgentUnderTest;
use crate::execution::emulation::{self, DeviceSnapshot};
use crate::execution::executor::{CaseExecutor, RepeatRules, add_plain_run, with_earlier_runs};
use crate::execution::second_call;
use crate::execution::substitutes::DeviceSubstitutes;
use crate::model::account::Account;
use crate::model::call_detail::{AddressForm, IpFamily};
use crate::model::case::Case;
use crate::model::case_runs::{PlayedCase, RequiredRuns, RunClock};
use crate::model::connection::{ConnectionDetails, playable};
use crate::model::protocol;
use crate::model::run::{AgentExit, AgentResult, AgentRun};
use crate::model::time_limits::TimeLimits;

/// The target's address, and the neighbour's next to it (RFC 5737: for documentation, never routed).
const HOSTS: [&str; 2] = ["192.0.2.10", "192.0.2.11"];
/// The target's IPv6 address (RFC 3849) and host name (RFC 2606), for cases that ask for them.
const IPV6_HOST: Ipv6Addr = Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 0x10);
const HOST_NAME: &str = "device.example";
/// The number of runs when a case is repeated. It is larger than the session table of a real BMC.
const REPETITIONS: u32 = 24;
/// The name of the password script in the simulated world.
const SCRIPT: &str = "lab-password";

/// The executor for one built-in agent on one device.
pub(crate) struct MemoryExecutor {
    subject: Arc<AgentUnderTest>,
    substitutes: Arc<DeviceSubstitutes>,
    rules: RepeatRules,
}

impl MemoryExecutor {
    pub(crate) fn new(
        subject: Arc<AgentUnderTest>,
        substitutes: Arc<DeviceSubstitutes>,
        rules: RepeatRules,
    ) -> Self {
        MemoryExecutor { subject, substitutes, rules }
    }
}

impl CaseExecutor for MemoryExecutor {
    fn play(&self, case: &Case, needs: RequiredRuns, record: bool) -> Option<PlayedCase> {
        let spec = self.substitutes.for_case(case)?;
        let case = self.substitutes.with_intended_node(case, &spec);
        let case = &*playable(&case, &spec, &self.subject.metadata);
        let record = record || needs == RequiredRuns::AlsoInPlainForm;
        let mut devices = MemoryDevices::prepare(&self.subject, &spec, case, record);
        let run = devices.run(&self.subject, case);
        let retry = match needs {
            RequiredRuns::RetryWithoutFaults => {
                devices.heal(emulation::recovery_time(&spec, case));
                Some(devices.run(&self.subject, case))
            }
            RequiredRuns::Repeated => {
                self.rules.repeat(REPETITIONS, case, || Ok::<_, ()>(devices.run(&self.subject, case))).ok()
            }
            RequiredRuns::Once
            | RequiredRuns::AlsoWithArguments
            | RequiredRuns::WithToolsWatched
            | RequiredRuns::WithSurvivorsWatched
            | RequiredRuns::AlsoInPlainForm => None,
        };
        let also_with_arguments = needs == RequiredRuns::AlsoWithArguments
            && AgentInput::can_use_arguments(case, &self.subject.metadata);
        let other = also_with_arguments.then(|| {
            let argv = case.with_arguments();
            MemoryDevices::prepare(&self.subject, &spec, &argv, record).run(&self.subject, &argv)
        });
        let played =
            PlayedCase { run, retry, other, plain: None, spec, earlier: None, clock: RunClock::Virtual };
        let played = add_plain_run(self, case, needs, played, |plain| {
            self.play(plain, RequiredRuns::Once, true).ok_or(())
        })
        .ok()?;
        with_earlier_runs(played, &self.subject, |subject| {
            MemoryExecutor::new(subject, Arc::clone(&self.substitutes), self.rules)
                .play(case, needs, record)
                .ok_or(())
        })
        .ok()
    }

    fn subject(&self) -> &Arc<AgentUnderTest> {
        &self.subject
    }

    fn spec(&self) -> &Arc<DeviceSpec> {
        self.substitutes.spec()
    }
}

/// An emulated device as the peer of in-memory links.
struct DevicePeer {
    device: Device,
    /// The index of the endpoint that the agent talks to.
    face: usize,
    /// Where a device with the wrong-plug fault sends its commands.
    neighbour: Option<Rc<RefCell<DevicePeer>>>,
    /// Whether a client that verifies the certificate refuses it. Links in memory have no real handshake.
    has_wrong_certificate: bool,
    /// The password that the right key stands for, if the device accepts only that key.
    key_password: Option<String>,
    /// Whether a handshake has failed, which the device does not notice.
    had_failed_handshake: bool,
}

impl DevicePeer {
    fn new(device: Device, face: usize) -> Self {
        DevicePeer {
            device,
            face,
            neighbour: None,
            has_wrong_certificate: false,
            key_password: None,
            had_failed_handshake: false,
        }
    }

    /// Delivers the commands that a fault has redirected to the neighbour.
    fn forward_to_neighbour(&mut self) {
        let commands = self.device.take_neighbour_commands();
        if let Some(neighbour) = &self.neighbour {
            for command in &commands {
                neighbour.borrow_mut().device.apply_neighbour_command(command);
            }
        }
    }
}

impl Peer for DevicePeer {
    fn connect(&mut self, now: Duration, from: SocketAddr, way: &StreamTransport) -> bool {
        let fails_handshake = match way {
            StreamTransport::Tls { is_checked } => *is_checked && self.has_wrong_certificate,
            StreamTransport::Ssh(login) => {
                self.key_password.is_some()
                    && !login.identity.as_deref().is_some_and(connection::is_right_key)
            }
            _ => false,
        };
        if fails_handshake {
            self.had_failed_handshake = true;
            return false;
        }
        let user = match way {
            StreamTransport::Ssh(login) => {
                let password = login
                    .password
                    .as_ref()
                    .map(|password| String::from_utf8_lossy(password.expose()).into_owned());
                let password = self.key_password.clone().or(password);
                if !self.device.admits(now, self.face, &login.user, password.as_deref()) {
                    return false;
                }
                Some(login.user.as_str())
            }
            _ => None,
        };
        self.device.connect(now, self.face, from, user);
        self.forward_to_neighbour();
        true
    }

    fn deliver(&mut self, now: Duration, from: SocketAddr, bytes: &[u8]) {
        self.device.handle(now, self.face, from, bytes);
        self.forward_to_neighbour();
    }

    fn next(&self) -> Option<Duration> {
        self.device.next_wake()
    }

    fn take(&mut self, now: Duration) -> Vec<(SocketAddr, Vec<u8>)> {
        let output = self.device.take_output(now);
        self.forward_to_neighbour();
        output.into_iter().map(|output| (output.to, output.bytes)).collect()
    }
}

/// Returns the host under which the target is routed, and the address that the agent is given.
fn unusual_address(form: AddressForm, port: u16) -> (String, TargetAddress) {
    let address = match form.family() {
        IpFamily::V4 => IpAddr::from(Ipv4Addr::new(192, 0, 2, 10)),
        IpFamily::V6 => IpAddr::from(IPV6_HOST),
    };
    let (host, port) = connection::spell_address(Some(form), SocketAddr::new(address, port), HOST_NAME);
    let route = if form == AddressForm::Name { host.clone() } else { address.to_string() };
    (route, TargetAddress { host, port })
}

/// The target device of a case and its neighbour, with a virtual clock that continues from run to run.
struct MemoryDevices {
    spec: Arc<DeviceSpec>,
    account: Account,
    target: Rc<RefCell<DevicePeer>>,
    neighbour: Rc<RefCell<DevicePeer>>,
    now: Duration,
    runs: u64,
    record: bool,
}

impl MemoryDevices {
    /// Creates the devices as the call of a case finds them, which may be after a first call.
    fn prepare(subject: &AgentUnderTest, spec: &Arc<DeviceSpec>, case: &Case, record: bool) -> Self {
        let Some(first) = second_call::first_call(case) else { return Self::new(spec, case, record) };

        let mut devices = Self::new(spec, &first, record);
        devices.run(subject, &first);
        devices.heal(second_call::PAUSE);
        second_call::change_device(
            &mut devices.target.borrow_mut().device,
            devices.now,
            case,
            &devices.account,
            record,
        );
        devices
    }

    fn new(spec: &Arc<DeviceSpec>, case: &Case, record: bool) -> Self {
        let account = emulation::account(spec, case);
        let (target, neighbour) = emulation::create_devices(spec, case, &account, record);
        let face = protocol::for_device(spec).face(spec, &case.options);
        let neighbour = Rc::new(RefCell::new(DevicePeer::new(neighbour, face)));
        let details = ConnectionDetails::from_case(case);
        let target = DevicePeer {
            neighbour: Some(Rc::clone(&neighbour)),
            has_wrong_certificate: details.has_wrong_certificate(),
            key_password: details.key.map(|_| account.password.clone()),
            ..DevicePeer::new(target, face)
        };
        let target = Rc::new(RefCell::new(target));
        MemoryDevices {
            spec: Arc::clone(spec),
            account,
            target,
            neighbour,
            now: Duration::ZERO,
            runs: 0,
            record,
        }
    }

    fn run(&mut self, subject: &AgentUnderTest, case: &Case) -> AgentRun {
        self.runs += 1;
        let started = self.now;

        // Build the world of the agent: both devices at their addresses, the password, and the time limit.
        let mut world = MemoryWorld::new(case.seed.rotate_left(17) ^ self.runs);
        let protocol = protocol::for_device(&self.spec);
        let face = self.spec.faces.get(self.target.borrow().face).map(|face| &**face);
        let port = face.map_or(0, |face| face.default_port());
        let [(host, agent_host), (next_host, _)] = HOSTS.map(|address| protocol.host(face, address));
        let (host, place) = match ConnectionDetails::from_case(case).address {
            Some(form) => unusual_address(form, port),
            None => (host, TargetAddress { host: agent_host, port }),
        };
        if case.details.connect_failure().is_none() {
            world.route(host, port, Rc::clone(&self.target) as Rc<RefCell<dyn Peer>>);
        }
        world.route(next_host, port, Rc::clone(&self.neighbour) as Rc<RefCell<dyn Peer>>);
        world.script(protocol.key_file().unwrap_or(SCRIPT), self.account.for_login(case.login).password);
        world.advance_to(started);
        let exchanges = protocol.exchange_counts(&self.spec, case.by_name);
        let bound = TimeLimits::new(case, &subject.metadata.defaults(), exchanges).kill_time(case.action);
        world.set_patience(started.saturating_add(bound));
        let before =
            DeviceSnapshot::new(&self.target.borrow().device, &self.neighbour.borrow().device, started);

        let case = &emulation::with_plug_names(&self.spec, case);
        let mut call = AgentInput::new(case, &subject.metadata, &*protocol, &place, &self.account, SCRIPT);
        let env = AgentInput::environment(case);
        let password = self.account.for_login(case.login).password;
        let shown = call.to_redacted_call(subject.agent.name(), &env, &[&password, SCRIPT]);
        call.fill_secrets(&subject.environment);
        let invocation = Invocation {
            program: subject.agent.name().to_owned(),
            stdin: call.args.is_empty().then_some(call.stdin),
            args: call.args,
            env,
        };
        let outcome = (subject.run)(&invocation, &mut world);

        // The log and the files of the agent count as its standard error.
        let ended = world.now();
        self.now = ended;
        self.advance(ended);
        let mut stderr = outcome.stderr;
        for line in world.log_lines() {
            stderr.push_str(&line.line);
            stderr.push('\n');
        }
        stderr.extend(world.files().values().map(String::as_str));
        let result = AgentResult {
            call: shown,
            exit: AgentExit::Code(outcome.exit),
            stdout: outcome.stdout,
            stderr,
            // A built-in agent starts no programs.
            children: Some(Vec::new()),
            process: None,
            other_secrets: subject.environment.secrets(&[], &password),
            secret: password,
        }
        .masked();
        let after =
            before.observe_since(case, &mut self.target.borrow_mut().device, &self.neighbour.borrow().device);
        let mut run = after.into_run(&self.spec, result, (started, ended), self.record);
        // A failed handshake is a contact that the device has not noticed. The flag is reset for the next run.
        run.made_contact |= std::mem::take(&mut self.target.borrow_mut().had_failed_handshake);
        run.connection.knows_authority = true;
        run
    }

    /// Clears all faults and lets `time` pass.
    fn heal(&mut self, time: Duration) {
        self.target.borrow_mut().device.clear_faults();
        self.now += time;
        self.advance(self.now);
        // Answers that were still on their way are lost, because the links of the last run are closed.
        let _ = self.target.borrow_mut().device.take_output(self.now);
    }

    fn advance(&self, now: Duration) {
        let mut target = self.target.borrow_mut();
        target.device.advance(now);
        target.forward_to_neighbour();
        drop(target);
        self.neighbour.borrow_mut().device.advance(now);
    }
}
