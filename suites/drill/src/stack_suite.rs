//! The suite of `fencelab stack pacemaker`: four fencings in a row, on a cluster that is always the same.

use std::path::Path;

use fencelab_cib::Element;
use fencelab_devices::fault::Fault;
use fencelab_suites::StopHandle;

use crate::harness::Cluster;
use crate::start::wait_for_health;
use crate::{DrillError, DrillSetup, NodeChange};

/// The CIB and the corosync.conf of the cluster.
pub const CONFIGURATION: [&str; 2] =
    [include_str!("stack_suite/cib.xml"), include_str!("stack_suite/corosync.conf")];

/// How long each step may take. It only guards against hangs.
const STEP_SECONDS: f64 = 120.0;
/// A daemon must also notice a device that is added while it runs.
const ADD_DEVICE: &str = "cibadmin --create --scope resources --xml-text '<primitive id=\"spare\" class=\"stonith\" type=\"fence_apc_snmp\">\
    <instance_attributes id=\"spare-options\"><nvpair id=\"spare-ip\" name=\"ip\" value=\"192.0.2.112\"/>\
    <nvpair id=\"spare-community\" name=\"community\" value=\"fencelab\"/>\
    <nvpair id=\"spare-map\" name=\"pcmk_host_map\" value=\"n4:4\"/></instance_attributes></primitive>'";

/// One fencing.
struct Step {
    title: &'static str,
    /// The number of the node that runs the command.
    runner: usize,
    command: &'static str,
    target: &'static str,
    /// A resource whose device stops answering before.
    silent: Option<&'static str>,
}

const STEPS: [Step; 4] = [
    Step {
        title: "n3 reboots n2, which has two feeds on one PDU",
        runner: 2,
        command: "stonith_admin --reboot n2",
        target: "n2",
        silent: None,
    },
    Step {
        title: "n2 reboots n1 by its BMC",
        runner: 1,
        command: "stonith_admin --reboot n1",
        target: "n1",
        silent: None,
    },
    Step {
        title: "the daemons of n3 are killed",
        runner: 2,
        command: "(sleep 1; kill -s KILL -- -1) >/dev/null 2>&1 &",
        target: "n3",
        silent: None,
    },
    Step {
        title: "n1 reboots n3, whose BMC is silent, by two PDUs",
        runner: 0,
        command: "stonith_admin --reboot n3",
        target: "n3",
        silent: Some("bmc3"),
    },
];

/// Plays the steps on a setup of [`CONFIGURATION`], and returns whether all hold. `print` gets a line for each.
///
/// # Errors
/// The cluster does not work.
pub fn run(
    setup: &DrillSetup,
    logs: &Path,
    stop: &StopHandle,
    print: &dyn Fn(&str),
) -> Result<bool, DrillError> {
    let mut cluster = Cluster::boot(&setup.blueprint, logs, stop)?;
    wait_for_health(&mut cluster, setup)?;
    cluster.run(0, ADD_DEVICE)?;
    if !eventually(&mut cluster, |cluster| {
        Ok(cluster.run(0, "stonith_admin --list-registered")?.text.contains("spare"))
    })? {
        return Err(DrillError::Unhealthy(
            "the fencing daemon of n1 has not noticed a new device".to_owned(),
        ));
    }

    for step in &STEPS {
        match play(&mut cluster, setup, step)? {
            Ok(seconds) => print(&format!("ok     {} (fenced after {seconds:.0} s)", step.title)),
            Err(reason) => {
                print(&format!("wrong  {}: {reason}", step.title));
                for entry in cluster.timeline() {
                    print(&format!(
                        "{:7.1} s  {} {:?} {}",
                        entry.seconds, entry.node, entry.change, entry.subject
                    ));
                }
                return Ok(false);
            }
        }
    }
    Ok(true)
}

/// Plays one step, and returns how long the fencing took or what is wrong.
fn play(
    cluster: &mut Cluster<'_>,
    setup: &DrillSetup,
    step: &Step,
) -> Result<Result<f64, String>, DrillError> {
    for device in step.silent.iter().flat_map(|resource| setup.devices_of(resource)) {
        cluster.set_faults(
            device,
            Fault::parse_all("drop").map_err(|error| DrillError::Usage(error.to_string()))?,
        );
    }
    let (begun, earlier) = (cluster.now(), cluster.timeline().len());
    let has_happened = |cluster: &Cluster<'_>, change| {
        let mut entries = cluster.timeline()[earlier..].iter().filter(|entry| entry.change == change);
        entries.any(|entry| {
            entry.subject == step.target || entry.subject.is_empty() && entry.node == step.target
        })
    };

    let output = cluster.run(step.runner, step.command)?;
    if !output.is_success
        || !cluster.wait_until(STEP_SECONDS, |cluster| has_happened(cluster, NodeChange::FencingSucceeded))?
    {
        return Ok(Err(format!("the cluster did not fence the node. {}", output.text.trim())));
    }
    if !has_happened(cluster, NodeChange::PowerOff) {
        return Ok(Err("the cluster reports the node as fenced, but the node never lost power".to_owned()));
    }

    let seconds = cluster.now() - begun;
    let is_back = cluster.wait_until(STEP_SECONDS, |cluster| has_happened(cluster, NodeChange::Booted))?
        && eventually(cluster, |cluster| {
            Ok(cluster.run(0, "crm_mon --one-shot")?.text.contains("Online: [ n1 n2 n3 ]"))
        })?
        && eventually(cluster, histories_agree)?;
    Ok(if is_back {
        Ok(seconds)
    } else {
        Err("the node did not come back, or the fencing histories differ".to_owned())
    })
}

/// Asks each second until something holds, and returns whether it does in time.
fn eventually(
    cluster: &mut Cluster<'_>,
    holds: impl Fn(&mut Cluster<'_>) -> Result<bool, DrillError>,
) -> Result<bool, DrillError> {
    let deadline = cluster.now() + STEP_SECONDS;
    while !holds(cluster)? {
        if cluster.now() >= deadline {
            return Ok(false);
        }
        cluster.wait(1.0)?;
    }
    Ok(true)
}

/// Returns whether all nodes know of the same successful fencings.
fn histories_agree(cluster: &mut Cluster<'_>) -> Result<bool, DrillError> {
    let mut histories = Vec::new();
    for node in 0..3 {
        let text = cluster.run(node, "stonith_admin --history '*' --verbose --output-as xml")?.text;
        let Ok(history) = Element::parse(&text) else { return Ok(false) };
        let successes =
            history.all("fence_event").into_iter().filter(|event| event.get("status") == "success");
        let mut events =
            Vec::from_iter(successes.map(|event| event.shallow().with("completed", "").to_string()));
        events.sort();
        histories.push(events);
    }
    Ok(!histories[0].is_empty() && histories.iter().all(|history| *history == histories[0]))
}
