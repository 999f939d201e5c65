//! What the scenarios share: configurations, commands on nodes, and clusters of one running node.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};
use fencelab_cib::Element;
use fencelab_drill::harness::{Cluster, ClusterBlueprint, MachinePlan, pacemaker};

/// How long a scenario waits for anything. It only guards against hangs.
pub(crate) const PATIENCE_SECONDS: f64 = 120.0;

/// Returns the path of a file of the workspace.
pub(crate) fn source(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

/// Returns a corosync.conf with the nodes n1, n2 and so on, whose addresses begin with `network`.
pub(crate) fn corosync_conf(network: &str, nodes: usize, totem: &[&str], quorum: &[&str]) -> String {
    let node = |n| format!("node {{\nname: n{n}\nnodeid: {n}\nring0_addr: {network}.{n}\n}}\n");
    let lines = |settings: &[&str]| String::from_iter(settings.iter().map(|line| format!("{line}\n")));
    format!(
        "totem {{\nversion: 2\ncluster_name: lab\ntransport: udpu\n{}}}\nsystem {{\nsched_rr: no\n}}\n\
         logging {{\nto_syslog: yes\nto_logfile: yes\nlogfile: /var/log/corosync.log\ntimestamp: on\n}}\n\
         quorum {{\nprovider: corosync_votequorum\n{}}}\nnodelist {{\n{}}}\n",
        lines(totem),
        lines(quorum),
        String::from_iter((1..=nodes).map(node))
    )
}

/// Returns the pairs of a set of attributes, for settings such as `name=value`.
pub(crate) fn pairs<'a>(id: &str, settings: impl IntoIterator<Item = &'a str>) -> String {
    let settings = settings.into_iter().filter_map(|setting| setting.split_once('='));
    settings
        .map(|(name, value)| format!("<nvpair id='{id}-{name}' name='{name}' value='{value}'/>"))
        .collect()
}

/// Returns a CIB with the nodes n1, n2 and so on. `rest` has the resources, constraints and levels.
pub(crate) fn cib(nodes: usize, properties: &[&str], rest: &str) -> anyhow::Result<Element> {
    let nodes = String::from_iter((1..=nodes).map(|n| format!("<node id='{n}' uname='n{n}'/>")));
    let properties = pairs("options", properties.iter().copied());
    Ok(Element::parse(&format!(
        "<cib validate-with='pacemaker-3.5' admin_epoch='1' epoch='1' num_updates='0'><configuration>\
         <crm_config><cluster_property_set id='options'>{properties}</cluster_property_set></crm_config>\
         <nodes>{nodes}</nodes>{rest}</configuration><status/></cib>"
    ))?)
}

/// Runs a command on a node, and returns its output if it succeeds.
pub(crate) fn run(cluster: &mut Cluster<'_>, node: usize, command: &str) -> anyhow::Result<String> {
    let output = cluster.run(node, command)?;
    ensure!(output.is_success, "`{command}` has failed: {}", output.text);
    Ok(output.text)
}

/// Repeats a command on the first node until it succeeds.
pub(crate) fn await_success(cluster: &mut Cluster<'_>, command: &str) -> anyhow::Result<()> {
    let deadline = cluster.now() + PATIENCE_SECONDS;
    while let Err(error) = run(cluster, 0, command) {
        if cluster.now() > deadline {
            return Err(error);
        }
        cluster.wait(0.5)?;
    }
    Ok(())
}

/// Makes a folder that can replace /usr/sbin, with the programs of the cluster and one script under several names.
pub(crate) fn make_sbin(folder: &Path, system: &Path, agent: &Path, names: &[&str]) -> anyhow::Result<()> {
    fs::create_dir_all(folder)?;
    for name in ["cibadmin", "corosync", "corosync-cmapctl", "pacemakerd", "stonith_admin"] {
        let program = system.join("usr/sbin").join(name);
        fs::copy(&program, folder.join(name))
            .with_context(|| format!("cannot copy {}", program.display()))?;
    }
    for name in names {
        fs::copy(agent, folder.join(name))?;
    }
    Ok(())
}

/// Describes a cluster in which only n1 runs. It starts corosync, and then `daemons`.
pub(crate) fn lone_node(
    system: &Path,
    files: Vec<(PathBuf, String)>,
    replacements: Vec<(PathBuf, PathBuf)>,
    daemons: &str,
) -> ClusterBlueprint {
    let script = format!("{}\ncorosync\n{}\n{daemons}", pacemaker::MAKE_FOLDERS, pacemaker::AWAIT_COROSYNC);
    ClusterBlueprint {
        system: system.to_owned(),
        nodes: vec![MachinePlan { name: "n1".to_owned(), script, replacements, ..MachinePlan::default() }],
        arbiter: None,
        devices: Vec::new(),
        files,
        boot_time: Duration::ZERO,
    }
}

/// Returns the command for a Python script of this crate.
pub(crate) fn python(script: &str) -> Command {
    let mut command = Command::new("/usr/bin/python3");
    command.arg("-B").arg(source("suites/drill/scripts").join(script));
    command
}

/// Does some work in a temporary folder, which stays if the work fails.
pub(crate) fn in_scratch_folder(work: impl FnOnce(&Path) -> anyhow::Result<()>) -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    work(folder.path()).with_context(|| format!("the logs are in {}", folder.keep().display()))
}
