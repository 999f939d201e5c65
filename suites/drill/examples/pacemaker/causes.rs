//! Makes real Pacemaker write logs with known causes, for the tests of `fencelab check`.

use std::fs;
use std::path::Path;

use anyhow::{Context, ensure};
use fencelab_devices::fault::Fault;
use fencelab_drill::harness::Cluster;
use fencelab_suites::StopHandle;

use self::Step::{Isolate, Logged, LoggedOn, PduFault, Request, Run, Wait};
use crate::log_cluster::{self, NODES, PDU, ThirdNode, has_logged};
use crate::support::{self, PATIENCE_SECONDS, await_success, pairs, run};

/// A cluster mostly waits, so several can run at once.
const JOBS: usize = 4;

/// One thing that a scenario does or waits for. Nodes are counted from 0.
enum Step {
    Run(usize, String),
    /// n1 asks for a reboot of n3, which may fail.
    Request,
    Isolate(usize),
    PduFault(&'static str),
    Logged(&'static str),
    LoggedOn(usize, &'static str),
    Wait(f64),
}

const FENCED: Step = Logged("Peer n3 was terminated");
const GIVES_UP: Step = Logged("giving up");
const DB_ON_N3: &str = "<rsc_location id='db-on-n3' rsc='db' node='n3' score='100'/>";
const TICKET: &str = "<rsc_ticket id='site' rsc='db' ticket='site' loss-policy='fence'/>";
const BMC_ONLY_ON_N1: &str = "<rsc_location id='only-bmc3' rsc='bmc3'><rule id='rule-bmc3' score='-INFINITY'>\
    <expression id='not-bmc3' attribute='#uname' operation='ne' value='n1'/></rule></rsc_location>";
const BMC_THEN_PDU: &str = "<fencing-topology><fencing-level id='n3-1' target='n3' index='1' devices='bmc3'/>\
    <fencing-level id='n3-2' target='n3' index='2' devices='pdu'/></fencing-topology>";
const REMOTE_N3: &str = "<primitive id='n3' class='ocf' provider='pacemaker' type='remote'>\
    <instance_attributes id='n3-options'><nvpair id='n3-server' name='server' value='192.0.2.3'/></instance_attributes>\
    <operations><op id='n3-start' name='start' interval='0' timeout='25s'/>\
    <op id='n3-monitor' name='monitor' interval='5s'/></operations></primitive>";
const UNFENCING: &str = "<meta_attributes id='meta'><nvpair id='provides' name='provides' value='unfencing'/>\
    </meta_attributes></primitive>";

/// A configuration, and what happens to it once the cluster is idle.
struct Scenario {
    name: &'static str,
    third: ThirdNode,
    resources: String,
    constraints: String,
    levels: &'static str,
    steps: Vec<Step>,
}

fn scenario(name: &'static str, resources: String, steps: impl Into<Vec<Step>>) -> Scenario {
    Scenario {
        name,
        third: ThirdNode::Member,
        resources,
        constraints: String::new(),
        levels: "",
        steps: steps.into(),
    }
}

impl Scenario {
    fn constrained(self, constraints: &str) -> Self {
        Self { constraints: self.constraints + constraints, ..self }
    }

    fn with(self, third: ThirdNode) -> Self {
        Self { third, ..self }
    }
}

/// Returns the scenarios that differ in why a fencing begins.
fn triggers() -> Vec<Scenario> {
    let on = |node, command: &str| Run(node, command.to_owned());
    let with_db = |on_fail| bmc(3, "") + &service(on_fail);
    let unfencer = pdu("pcmk_host_map=n1:1;n2:2;n3:3").replace("</primitive>", UNFENCING);
    let pause =
        [on(2, "pkill -STOP corosync"), Logged("will be fenced"), on(2, "pkill -CONT corosync"), FENCED];
    let revocation = [
        on(0, "crm_ticket --ticket site --grant --force"),
        Logged("Result of start operation for db"),
        on(0, "crm_ticket --ticket site --revoke --force"),
        FENCED,
    ];
    let lost_remote =
        [Logged("Result of start operation for db on n3"), on(2, "pkill -KILL pacemaker"), FENCED];
    let race = [Isolate(0), LoggedOn(0, "Requesting that"), LoggedOn(1, "Requesting that"), Wait(8.0)];
    let terminate = on(0, "crm_attribute --type status --node n3 --name terminate --update true");

    vec![
        scenario("cable", bmc(3, ""), [Isolate(2), FENCED]),
        scenario("paused", bmc(3, "pcmk_delay_base=8s"), pause),
        scenario("killed", bmc(3, ""), [on(2, "pkill -KILL pacemaker"), FENCED]),
        scenario("stop", with_db("restart"), [on(2, "touch /run/fail-stop /run/fail-monitor"), FENCED])
            .constrained(DB_ON_N3),
        scenario("on-fail", with_db("fence"), [on(2, "touch /run/fail-monitor"), FENCED])
            .constrained(DB_ON_N3),
        scenario("unseen", bmc(3, ""), [FENCED]).constrained(BMC_ONLY_ON_N1).with(ThirdNode::StaysDown),
        scenario("command", bmc(3, ""), [Request]),
        scenario("attribute", bmc(3, ""), [terminate, FENCED]),
        scenario("ticket", with_db("restart"), revocation).constrained(DB_ON_N3).constrained(TICKET),
        scenario("remote", with_db("restart") + REMOTE_N3, lost_remote)
            .constrained(DB_ON_N3)
            .with(ThirdNode::Remote),
        scenario(
            "unfencing",
            bmc(3, ""),
            [Run(0, create(&unfencer)), Logged("Operation 'on' targeting n3 by")],
        ),
        scenario("race", bmc(1, "") + &bmc(2, ""), race).with(ThirdNode::Absent),
        scenario("healthy", with_db("restart"), []),
    ]
}

/// Returns the scenarios that differ in what goes wrong.
fn failures() -> Vec<Scenario> {
    let without_tool = || bmc(3, "ipmitool_path=/opt/ipmitool");
    let impatient_pdu = pdu("pcmk_host_map=n3:3 disable_timeout=false power_timeout=3");
    let confirm = Run(0, "stonith_admin --confirm n3".to_owned());

    vec![
        scenario("host-list", pdu("pcmk_host_map=node3:3"), [Isolate(2), GIVES_UP]),
        scenario("outlet-names", pdu(""), [Isolate(2), GIVES_UP]),
        scenario("password", bmc(3, "verbose=1").replace("'fencelab'", "'Wr0ngSecret9'"), [Request]),
        scenario("plug", pdu("pcmk_host_map=n3:77"), [Isolate(2), GIVES_UP]),
        scenario("silent", pdu("pcmk_host_map=n3:3"), [PduFault("drop"), Request]),
        scenario("short-timeout", bmc(3, "pcmk_reboot_timeout=2 power_wait=9"), [Request]),
        scenario("no-login", device("apc", "fence_apc", "pcmk_host_map=n3:3"), [Request]),
        scenario("no-agent", device("gone", "fence_gone", "pcmk_host_list=n3"), [Request]),
        scenario("no-tool", without_tool(), [Request]),
        scenario("stuck", impatient_pdu, [PduFault("not-done"), Request]),
        scenario("wrong-outlet", pdu("pcmk_host_map=n3:7"), [Request, Logged("allegedly")]),
        scenario("no-devices", service("restart"), [Logged("no STONITH resources")]),
        scenario(
            "no-quorum",
            bmc(2, "") + &bmc(3, ""),
            [Isolate(1), Isolate(2), Logged("until quorum is attained")],
        ),
        Scenario {
            levels: BMC_THEN_PDU,
            ..scenario("second-level", without_tool() + &pdu("pcmk_host_map=n3:3"), [Isolate(2), FENCED])
        },
        scenario("confirmed", pdu("pcmk_host_map=node3:3"), [Isolate(2), GIVES_UP, confirm]),
    ]
}

/// Returns a fence device. Blanks separate its options.
fn device(id: &str, agent: &str, options: &str) -> String {
    let options = pairs(id, ["ip=192.0.2.100"].into_iter().chain(options.split_whitespace()));
    format!(
        "<primitive id='{id}' class='stonith' type='{agent}'>\
         <instance_attributes id='{id}-options'>{options}</instance_attributes></primitive>"
    )
}

fn bmc(node: usize, options: &str) -> String {
    let login = "lanplus=1 cipher=3 username=lab password=fencelab";
    device(
        &format!("bmc{node}"),
        "fence_ipmilan",
        &format!("ipport=623{node} {login} pcmk_host_list=n{node} {options}"),
    )
}

fn pdu(options: &str) -> String {
    device("pdu", "fence_apc_snmp", &format!("ipport=6234 community=fencelab {options}"))
}

fn service(on_fail: &str) -> String {
    format!(
        "<primitive id='db' class='ocf' provider='lab' type='service'>\
         <operations><op id='db-monitor' name='monitor' interval='2s' on-fail='{on_fail}'/></operations></primitive>"
    )
}

/// Returns the command that adds a resource.
fn create(resource: &str) -> String {
    format!("cibadmin --create --scope resources --xml-text \"{resource}\"")
}

/// Plays the scenarios of these names, or all, and saves the logs of each in a folder of its name.
pub(crate) fn play_all(system: &Path, folder: &Path, names: &[String]) -> anyhow::Result<()> {
    let system = system.canonicalize()?;
    let mut scenarios = Vec::from_iter(triggers().into_iter().chain(failures()));
    scenarios.retain(|scenario| names.is_empty() || names.iter().any(|name| name == scenario.name));
    ensure!(scenarios.len() >= names.len(), "not all of these are scenarios: {}", names.join(", "));

    let results = fencelab_base::parallel::map(JOBS, scenarios.iter(), |scenario| {
        let saved = folder.join(scenario.name);
        let result = support::in_scratch_folder(|logs| play(scenario, &system, logs, &saved));
        match &result {
            Ok(()) => println!("saved the logs of {}", scenario.name),
            Err(error) => println!("{} did not go as planned: {error:#}", scenario.name),
        }
        result
    });
    ensure!(results.iter().all(Result::is_ok), "a scenario did not go as planned");
    Ok(())
}

fn play(scenario: &Scenario, system: &Path, logs: &Path, saved: &Path) -> anyhow::Result<()> {
    let Scenario { third, resources, constraints, levels, .. } = scenario;
    let rest = format!("<resources>{resources}</resources><constraints>{constraints}</constraints>{levels}");
    let cib = support::cib(third.members(), &["dc-deadtime=5s", "stonith-max-attempts=2"], &rest)?;
    let blueprint = log_cluster::blueprint(system, &cib, *third)?;

    let stop = StopHandle::default();
    let cluster = &mut Cluster::boot(&blueprint, logs, &stop)?;
    await_log(cluster, &NODES, "State transition S_TRANSITION_ENGINE -> S_IDLE")?;
    if resources.contains("stonith") {
        // The fencing daemon can miss the devices of the first CIB (ClusterLabs/pacemaker#3855), and reads them
        // again for a new resource.
        let spare = device("spare", "fence_apc_snmp", "ipport=6235 community=fencelab pcmk_host_map=n4:4");
        await_success(cluster, &create(&spare))?;
        await_log(cluster, &NODES, "Result of start operation for spare")?;
    }
    for step in &scenario.steps {
        take_step(cluster, step)?;
    }
    // The other nodes log the result a moment later.
    cluster.wait(3.0)?;

    if saved.exists() {
        fs::remove_dir_all(saved)?;
    }
    fs::create_dir_all(saved)?;
    fs::write(saved.join("cib.xml"), format!("{cib:#}"))?;
    log_cluster::save_logs(cluster, saved).context("cannot save the logs")
}

fn take_step(cluster: &mut Cluster<'_>, step: &Step) -> anyhow::Result<()> {
    match step {
        Run(node, command) => drop(run(cluster, *node, command)?),
        Request => drop(cluster.run(0, "stonith_admin --reboot n3 --timeout 40")?),
        Isolate(node) => cluster.isolate(*node)?,
        PduFault(fault) => cluster.set_faults(PDU, Fault::parse_all(fault)?),
        Logged(text) => await_log(cluster, &NODES, text)?,
        LoggedOn(node, text) => await_log(cluster, &[NODES[*node]], text)?,
        Wait(seconds) => cluster.wait(*seconds)?,
    }
    Ok(())
}

/// Waits until one of these nodes has logged a text.
fn await_log(cluster: &mut Cluster<'_>, nodes: &[&str], text: &str) -> anyhow::Result<()> {
    let deadline = cluster.now() + PATIENCE_SECONDS;
    while !nodes.iter().any(|node| has_logged(cluster, node, text)) {
        ensure!(cluster.now() < deadline, "no node has logged: {text}");
        cluster.wait(0.5)?;
    }
    Ok(())
}
