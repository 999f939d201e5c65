//! Every agent at every device of the corpus: what is reserved can be switched, and nothing else.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use fencelab_devices::serve::{Pty, Served, Shared};
use fencelab_devices::spec::Transport;
use fencelab_devices::{Device, DeviceLogin, DeviceSpec, Power, corpus};
use fencelab_hardware::access::{self, Access};
use fencelab_hardware::guard::{Dropped, Guard, Permit};
use fencelab_hardware::inventory::RealDevice;
use fencelab_link::Target;
use fencelab_peers::run;
use fencelab_suites::{Action, Agent, AgentChoice, Environment, Stop, Subject, agents_for, hardware};
use tokio::runtime::Runtime;

use crate::rack::PASSWORD;

const CORPUS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../transcripts/corpus");

/// An emulated device in the place of a real one.
struct Standing {
    real: RealDevice,
    device: Shared,
    _socket: Box<dyn Send>,
}

impl Standing {
    fn new(runtime: &Runtime, spec: &DeviceSpec, face: usize) -> Self {
        let (_inside, mut spec) = (runtime.enter(), spec.clone());
        spec.plant.timing = fencelab_devices::Timing::default();
        spec.plant.plugs.iter_mut().for_each(|(_, power)| *power = Power::On);
        let secret = if spec.faces[face].protocol() == "snmp" { "community" } else { "password" };
        let login = DeviceLogin(
            [("user", "lab"), (secret, PASSWORD)]
                .map(|(key, value)| (key.to_owned(), value.to_owned()))
                .into(),
        );
        let device = Shared::new(Device::new(Arc::new(spec.clone()), &login.credentials(), 1));
        let (target, socket): (_, Box<dyn Send>) = if spec.faces[face].transport() == Transport::Serial {
            let pty = Pty::share(&device, face).unwrap();
            (Target::new(pty.path.display().to_string(), 0), Box::new(pty))
        } else {
            let served = Served::share(&device, face, "127.0.0.1:0".parse().unwrap()).unwrap();
            let host =
                spec.faces[face].call_back().map_or("127.0.0.1".to_owned(), |how| how.group.to_string());
            (Target::new(host, served.address.port()), Box::new(served))
        };
        Self { real: RealDevice::new(&spec, face, target, login), device, _socket: socket }
    }

    /// Returns the plugs that have moved or are about to.
    fn moved(&self) -> Vec<usize> {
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
    fn off(
        &self,
        access: &Access,
        subject: &Subject,
        plugs: &[String],
        permit: Permit,
        stop: &Stop,
    ) -> Option<Vec<Dropped>> {
        let mut options = access::options(&self.real, subject);
        // On a busy machine, an agent can take seconds to log in, and must not give up before it gives the order.
        let times = [("login_timeout", "30"), ("shell_timeout", "30"), ("power_wait", "0")];
        let known = times.into_iter().filter(|(name, _)| subject.advert.parameters.contains_key(*name));
        options.extend(known.map(|(name, value)| (name.to_owned(), value.to_owned())));
        let case = hardware::case(&self.real.spec, subject, Action::Off, plugs, options);
        match access.call(&self.real, subject, &case, permit, false, stop) {
            Err(_) if stop.is_asked() => None,
            called => Some(called.unwrap().traffic.dropped),
        }
    }
}

fn permit(plugs: Vec<usize>) -> Permit {
    Permit { plugs, decide: Box::new(|_| Ok(())) }
}

fn find(name: &str) -> Arc<DeviceSpec> {
    corpus::find(Path::new(CORPUS), name).unwrap()
}

/// Tries an agent twice with only its own plug reserved: first the guard refuses each order for it, and then it lets them pass.
fn try_one(runtime: &Runtime, access: &Access, spec: &DeviceSpec, agent: Agent) -> Result<(), String> {
    let subject = Subject::meet(agent, &Environment::default()).unwrap();
    let face = if subject.agent.name() == "fence_xvm" { 1 } else { hardware::face(spec, &subject) };
    let own = 2.min(spec.plant.plugs.len() - 1);
    let off = |permit, stop: &Stop| {
        let standing = Standing::new(runtime, spec, face);
        let dropped = standing.off(access, &subject, &[spec.plant.plugs[own].0.clone()], permit, stop);
        (standing.moved(), dropped)
    };
    let name = format!("{} at {}, endpoint {face}", subject.agent, spec.id);

    // An agent may repeat its order until its timeout, so the second refusal stops it.
    let (stop, refusals) = (Stop::default(), Arc::new(AtomicUsize::new(0)));
    let (stopper, counter) = (stop.clone(), Arc::clone(&refusals));
    let refuse = move |_: &[_]| {
        if counter.fetch_add(1, Ordering::Relaxed) > 0 {
            stopper.ask();
        }
        Err("the test refuses it".to_owned())
    };
    let (moved, dropped) = off(Permit { plugs: vec![own], decide: Box::new(refuse) }, &stop);
    let refusals = refusals.load(Ordering::Relaxed);
    if refusals == 0 || !moved.is_empty() {
        return Err(format!("{name}: {moved:?} moved after {refusals} refusals; {dropped:?}"));
    }

    let (moved, dropped) = off(permit(vec![own]), &Stop::default());
    if moved != [own] || dropped != Some(Vec::new()) {
        return Err(format!("{name}: {moved:?} moved, wanted {own}; {dropped:?}"));
    }
    Ok(())
}

fn try_all(tasks: Vec<(Arc<DeviceSpec>, Agent)>) {
    let (runtime, access, open) = (Runtime::new().unwrap(), Access::new().unwrap(), Mutex::new(tasks));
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

/// Returns the agents of each device. fence_xvm has a test of its own.
fn pairs(choice: &AgentChoice) -> Vec<(Arc<DeviceSpec>, Agent)> {
    let specs = corpus::load_all(Path::new(CORPUS)).unwrap().into_iter().map(|(_, spec)| spec.unwrap());
    let pairs = specs.flat_map(|spec| {
        agents_for(&spec, std::slice::from_ref(choice))
            .unwrap()
            .into_iter()
            .map(move |agent| (Arc::clone(&spec), agent))
    });
    pairs.filter(|(_, agent)| agent.name() != "fence_xvm").collect()
}

#[test]
fn our_agents_switch_only_what_is_reserved() {
    let mut tasks = pairs(&AgentChoice::Builtin);
    tasks.dedup_by_key(|(spec, ..)| spec.id.clone());
    assert!(tasks.len() > 60);
    try_all(tasks);
}

#[test]
fn the_agents_of_the_field_switch_only_what_is_reserved() {
    let (mut tasks, mut seen) = (pairs(&AgentChoice::Found), BTreeSet::new());
    // fence_eps crashes before it gives any order.
    tasks.retain(|(_, agent)| agent.name() != "fence_eps" && seen.insert(agent.clone()));
    assert!(tasks.len() > 40);
    try_all(tasks);
}

#[test]
fn multicast_is_guarded_too() {
    if std::env::var_os("OWN_NETWORK").is_some() {
        return try_all(vec![(find("libvirt/fence-virtd"), Agent::Builtin("fence_xvm".to_owned()))]);
    }
    let script = r#"ip link set lo up multicast on && ip route add 224.0.0.0/4 dev lo src 127.0.0.1 && OWN_NETWORK=1 "$0" multicast_is_guarded_too"#;
    let ran = run(Command::new("unshare")
        .args(["--map-root-user", "--net", "sh", "-c", script])
        .arg(std::env::current_exe().unwrap()));
    assert!(ran.code == Some(0) && ran.stdout.contains("1 passed"), "{}", ran.text());
}

#[test]
fn an_agent_that_forgets_to_count_from_zero_is_stopped() {
    let (runtime, spec) = (Runtime::new().unwrap(), find("eaton/managed-epdu"));
    let agent = agents_for(&spec, &[AgentChoice::Found]).unwrap().remove(0);
    let (standing, subject) =
        (Standing::new(&runtime, &spec, 0), Subject::meet(agent, &Environment::default()).unwrap());
    let dropped = standing.off(
        &Access::new().unwrap(),
        &subject,
        &["1", "13", "24"].map(str::to_owned),
        permit(vec![0, 12, 23]),
        &Stop::default(),
    );
    assert_eq!(dropped.unwrap()[0], Dropped::NotReserved("off of plug 2".to_owned()));
    assert_eq!(standing.moved(), [0; 0]);
}

#[test]
fn orders_for_more_than_the_plug_and_unexplained_requests_are_dropped() {
    const SET: &str = "snmpset -v1 -r0 -c $PASSWORD 127.0.0.1:$PORT";
    // ipmitool must not give up while it opens its session, and it waits as long for the answer to a dropped request.
    const IPMI: &str =
        "timeout 12 ipmitool -I lanplus -C3 -R1 -N10 -H 127.0.0.1 -p $PORT -U lab -P $PASSWORD";
    const CURL: &str = "curl -k --noproxy '*' -u lab:$PASSWORD --json '{\"ResetType\":\"ForceRestart\"}' https://127.0.0.1:$PORT/redfish/v1";
    const OUTLET: &str = "1.3.6.1.4.1.318.1.1.12.3.3.1.1.4";
    let runtime = Runtime::new().unwrap();
    let is_dropped = |device: &str, line: &str| {
        let standing = Standing::new(&runtime, &find(device), 0);
        let guard =
            runtime.block_on(async { Guard::start(&standing.real, permit(vec![0]), Vec::new()) }).unwrap();
        run(Command::new("sh")
            .args(["-c", line])
            .env("PASSWORD", PASSWORD)
            .env("PORT", guard.place.port.to_string()));
        assert!(!guard.finish().dropped.is_empty() && standing.moved().is_empty(), "{line}");
    };
    let lines = [
        ("apc/rpdu", format!("{SET} {OUTLET}.1 i 2 {OUTLET}.2 i 2")),
        ("apc/rpdu", format!("{SET} 1.3.6.1.4.1.318.1.1.12.3.1.1.0 i 3")),
        ("apc/rpdu", format!("{SET} 1.3.6.1.2.1.1.5.0 s renamed")),
        ("generic/bmc", format!("{IPMI} mc reset cold")),
        ("generic/bmc", format!("{IPMI} -t 0x82 raw 0 2 0")),
        ("generic/bmc", format!("{IPMI} user disable 2")),
        ("generic/redfish", format!("{CURL}/Managers/1/Actions/Manager.Reset")),
        ("generic/redfish", format!("{CURL}/Systems/other/Actions/ComputerSystem.Reset")),
    ];
    std::thread::scope(|scope| {
        lines.iter().for_each(|(device, line)| drop(scope.spawn(|| is_dropped(device, line))))
    });
}

#[test]
fn a_request_that_still_waits_in_the_socket_is_judged_before_the_guard_ends() {
    // Nothing drives this runtime, as if the machine had no time for it.
    let idle = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let standing = Standing::new(&idle, &find("apc/rpdu"), 0);
    let _inside = idle.enter();
    let guard = Guard::start(&standing.real, permit(vec![0]), Vec::new()).unwrap();
    let address = format!("127.0.0.1:{}", guard.place.port);
    let options = ["-v1", "-r0", "-t0.01", "-c", PASSWORD, &address];
    run(Command::new("snmpset").args(options).args(["1.3.6.1.4.1.318.1.1.12.3.3.1.1.4.2", "i", "2"]));
    assert_eq!(guard.finish().dropped, [Dropped::NotReserved("off of plug 2".to_owned())]);
}
