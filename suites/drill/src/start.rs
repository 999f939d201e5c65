//! Waits until a new cluster is healthy. Otherwise a fault of the drill would be blamed on the cluster.

use std::path::Path;

use fencelab_base::shell::shell_quote;
use fencelab_cib::Element;

use crate::harness::Cluster;
use crate::state::ClusterState;
use crate::wording::name_some;
use crate::{DrillError, DrillSetup, NodeChange, TimelineEntry};

/// How long a start may take after the nodes have stopped waiting for each other.
const START_SECONDS: f64 = 120.0;
const POLL_SECONDS: f64 = 2.0;
/// The number of polls for which an idle cluster may still start a service. Node attributes arrive late.
const IDLE_POLLS: usize = 4;
/// Pacemaker's fencing daemon can miss the devices of the first CIB (ClusterLabs/pacemaker#3855). It reads them again
/// for a new constraint. This one matches no resource.
const READ_DEVICES_AGAIN: &str = "cibadmin --modify --allow-create --scope constraints --xml-text \
    '<rsc_location id=\"drill-start\" rsc-pattern=\"^$\" node=\"none\" score=\"0\"/>'";
/// Removes the constraints of [`steering_command`].
const END_STEERING: &str =
    r#"cibadmin --delete-all --force --xpath "//rsc_location[starts-with(@id, 'drill-place-')]""#;
const ATTRIBUTES_SCRIPT: &str = "/run/drill/attributes";

/// Returns when all nodes are online, all devices have started, all judged services run, and the cluster is idle.
pub(crate) fn wait_for_health(cluster: &mut Cluster<'_>, setup: &DrillSetup) -> Result<(), DrillError> {
    // Asking Pacemaker costs more than all else in a start, so it begins only when something has happened.
    let has_news = |entry: &TimelineEntry| entry.change == NodeChange::Started || is_accident(entry);
    cluster.wait_until(setup.deadtime_seconds + 15.0, |cluster| cluster.timeline().iter().any(has_news))?;

    let deadline = cluster.now() + START_SECONDS;
    let mut idle_polls = 0;
    let (mut has_steered, mut is_steering) = (false, false);
    while cluster.now() < deadline {
        cluster.wait(POLL_SECONDS)?;
        check_accidents(cluster)?;
        if !is_idle(cluster, setup)? || !has_quorum_device_voted(cluster, setup)? {
            continue;
        }

        idle_polls += 1;
        if idle_polls == 1 {
            cluster.run(0, READ_DEVICES_AGAIN)?;
            set_attributes(cluster, setup)?;
            continue;
        }
        if std::mem::take(&mut is_steering) {
            cluster.run(0, END_STEERING)?;
            continue;
        }

        let state = ClusterState::after(cluster.timeline());
        if let Some(command) = steering_command(&state, setup).filter(|_| !has_steered) {
            cluster.run(0, &command)?;
            (has_steered, is_steering, idle_polls) = (true, true, 1);
            continue;
        }
        let missing = setup.services.iter().filter(|service| !state.is_available(service, &[]));
        match &Vec::from_iter(missing.map(|service| service.id.as_str()))[..] {
            [] => return Ok(()),
            missing if idle_polls > IDLE_POLLS => {
                let names = name_some(missing);
                return Err(DrillError::Unhealthy(format!(
                    "Pacemaker has not started {names} on the booted nodes"
                )));
            }
            _ => {}
        }
    }

    let evidence = first_error(cluster.logs(), &setup.blueprint.nodes[0].name);
    Err(DrillError::Unhealthy(format!(
        "its nodes were not all online, connected and idle after {:.0} s{evidence}",
        cluster.now()
    )))
}

/// Gives the nodes the fail counts and other attributes of the user's status, and their promotion scores.
fn set_attributes(cluster: &mut Cluster<'_>, setup: &DrillSetup) -> Result<(), DrillError> {
    let mut script = String::from("set -e\n");
    for node in setup.node_names() {
        for (name, value) in setup.forecast.attributes.get(node).into_iter().flatten() {
            let [name, value] = [name, value].map(|word| shell_quote(word));
            script += &format!("attrd_updater --node={node} --name={name} --update={value}\n");
        }
    }

    cluster.write(0, ATTRIBUTES_SCRIPT, script)?;
    let output = cluster.run(0, &format!("sh {ATTRIBUTES_SCRIPT}"))?;
    if !output.is_success {
        return Err(DrillError::Unhealthy(format!(
            "its node attributes cannot be set ({})",
            output.text.trim()
        )));
    }
    Ok(())
}

/// Returns the command that moves the services to where the table has them, if any is elsewhere.
///
/// Where a service first starts depends on which node is ready first, and a sticky service would stay there.
fn steering_command(state: &ClusterState<'_>, setup: &DrillSetup) -> Option<String> {
    let mut constraints = Element::new("constraints");
    let mut is_misplaced = false;
    for service in setup.services.iter().filter(|it| it.running_max == Some(1) && it.promoted_max.is_none()) {
        let row = setup.forecast.rows.iter().find(|row| row.id == service.id);
        let Some(node) = row.and_then(|row| row.nodes.first()) else { continue };
        is_misplaced |= state.places(service) != [node];

        let location =
            Element::new("rsc_location").with("id", format!("drill-place-{}", constraints.children.len()));
        constraints
            .children
            .push(location.with("rsc", &service.id).with("node", node).with("score", "INFINITY"));
    }

    let xml = shell_quote(&constraints.to_string());
    is_misplaced.then(|| format!("cibadmin --modify --allow-create --scope constraints --xml-text {xml}"))
}

fn is_accident(entry: &TimelineEntry) -> bool {
    matches!(entry.change, NodeChange::PowerOff | NodeChange::PacemakerEnded)
}

fn check_accidents(cluster: &Cluster<'_>) -> Result<(), DrillError> {
    let Some(TimelineEntry { node, change, .. }) = cluster.timeline().iter().find(|entry| is_accident(entry))
    else {
        return Ok(());
    };
    Err(DrillError::Unhealthy(match change {
        NodeChange::PowerOff => format!("{node} was fenced or reset"),
        _ => format!("corosync, sbd or Pacemaker exited on {node}{}", first_error(cluster.logs(), node)),
    }))
}

/// Returns whether all nodes are online and have nothing left to do. It fails if an action has failed.
fn is_idle(cluster: &mut Cluster<'_>, setup: &DrillSetup) -> Result<bool, DrillError> {
    let Ok(status) = Element::parse(&cluster.run(0, "crm_mon --output-as xml")?.text) else {
        return Ok(false);
    };
    if let Some(failure) = status.all("failure").first() {
        return Err(action_failed(failure, cluster.logs()));
    }

    let nodes = Vec::from_iter(status.named("nodes").flat_map(|nodes| nodes.named("node")));
    let leader =
        nodes.iter().find(|node| node.is("is_dc")).and_then(|node| setup.node_number(node.get("name")));
    match leader {
        Some(leader) if nodes.iter().all(|node| node.is("online") && !node.is("pending")) => {
            Ok(cluster.run(leader, "crmadmin --status \"$(uname -n)\"")?.text.contains("S_IDLE"))
        }
        _ => Ok(false),
    }
}

fn has_quorum_device_voted(cluster: &mut Cluster<'_>, setup: &DrillSetup) -> Result<bool, DrillError> {
    if setup.blueprint.arbiter.is_none() {
        return Ok(true);
    }
    for node in 0..setup.blueprint.nodes.len() {
        if !cluster.run(node, "corosync-qdevice-tool -s")?.text.contains("Connected") {
            return Ok(false);
        }
    }
    Ok(true)
}

fn action_failed(failure: &Element, logs: &Path) -> DrillError {
    let (node, task) = (failure.get("node"), failure.get("task"));
    let resource = failure.get("op_key").rsplitn(3, '_').last().unwrap_or_default();
    DrillError::Unhealthy(format!(
        "the {task} of {resource} failed on {node}{}; `fencelab check` tests its \
         options, and --device selects another emulated model",
        first_error(logs, node)
    ))
}

/// Quotes the first error in the logs of a node, as the end of a sentence.
fn first_error(logs: &Path, node: &str) -> String {
    const MARKS: [&str; 4] = ["ERROR: ", " error: ", " crit: ", " error   "];
    for name in ["pacemaker.log", "corosync.log", "console.log"] {
        let bytes = std::fs::read(logs.join(node).join(name)).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes).replace('\t', " ");
        let is_console = name == "console.log";
        let mut errors = text.lines().filter_map(|line| {
            let marked = MARKS.iter().find_map(|mark| Some(line.split_once(mark)?.1));
            marked.or(is_console.then_some(line))
        });
        if let Some(error) = errors.find(|error| !error.trim().is_empty()) {
            return format!(" (\"{}\")", String::from_iter(error.trim_matches([' ', ']']).chars().take(200)));
        }
    }
    String::new()
}
