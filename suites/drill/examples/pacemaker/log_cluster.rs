//! The cluster in which causes are planted. Each of its three nodes has an iLO 4 and feeds from two PDUs, and writes
//! log files and a journal.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};
use fencelab_cib::Element;
use fencelab_devices::corpus::Corpus;
use fencelab_drill::harness::{
    Cluster, ClusterBlueprint, DevicePlan, DevicePlug, MachinePlan, PowerSupplies, pacemaker,
};

use crate::support::{self, source};

pub(crate) const NODES: [&str; 3] = ["n1", "n2", "n3"];
/// The number of the first PDU among the devices.
pub(crate) const PDU: usize = 3;
/// The devices share one address, and have the ports from 6231 on.
const DEVICES: [&str; 5] = ["hpe/ilo4", "hpe/ilo4", "hpe/ilo4", "apc/rpdu", "apc/rpdu"];
/// A node that is back before the result of its fencing would hear that result, and stop. The result waits for a new
/// membership, which takes 12 s.
const BOOT_TIME: Duration = Duration::from_secs(20);

/// A resource agent whose actions fail while a file of their name exists.
const SERVICE: &str = r#"#!/bin/sh
[ ! -e "/run/fail-$1" ] || exit 1
case $1 in
  meta-data) echo '<resource-agent name="service"><version>1.0</version><parameters/><actions/></resource-agent>' ;;
  start) touch /run/service ;;
  stop) rm -f /run/service ;;
  monitor) [ -e /run/service ] || exit 7 ;;
esac
"#;

/// journald needs a control group, which it gets in namespaces of its own. The file `flushed` makes it write to /var/log.
const START_JOURNAL: &str = "
    mkdir -p /var/log/journal /run/systemd/journal /sys/fs/cgroup
    touch /run/systemd/journal/flushed
    ln -s /run/systemd/journal/dev-log /dev/log
    unshare --mount --cgroup sh -c 'mount -t cgroup2 -o ro none /sys/fs/cgroup && exec /lib/systemd/systemd-journald' &
    until [ -S /dev/log ]; do sleep 0.1; done";

/// The part that n3 has in the cluster.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) enum ThirdNode {
    Member,
    /// It is configured, but does not start its daemons.
    StaysDown,
    Remote,
    /// The cluster has only two nodes.
    Absent,
}

impl ThirdNode {
    /// Returns the number of nodes that corosync knows.
    pub(crate) fn members(self) -> usize {
        if matches!(self, Self::Member | Self::StaysDown) { 3 } else { 2 }
    }
}

pub(crate) fn blueprint(system: &Path, cib: &Element, third: ThirdNode) -> anyhow::Result<ClusterBlueprint> {
    let quorum: &[&str] = match third {
        // Otherwise the two nodes that boot first could fence the third.
        ThirdNode::Member => &["wait_for_all: 1"],
        ThirdNode::StaysDown => &[],
        ThirdNode::Remote | ThirdNode::Absent => &["two_node: 1"],
    };
    let corosync = support::corosync_conf("192.0.2", third.members(), &["token: 5000"], quorum);
    let mut files = pacemaker::cluster_files(Some(cib), &corosync);
    files.push(("/usr/lib/ocf/resource.d/lab/service".into(), SERVICE.to_owned()));
    files.push(("/etc/machine-id".into(), "1".repeat(32) + "\n"));

    Ok(ClusterBlueprint {
        system: system.to_owned(),
        nodes: (0..3).map(|number| machine(number, system, third)).collect(),
        arbiter: None,
        devices: devices()?,
        files,
        boot_time: BOOT_TIME,
    })
}

fn address(last: u8) -> IpAddr {
    Ipv4Addr::new(192, 0, 2, last).into()
}

fn devices() -> anyhow::Result<Vec<DevicePlan>> {
    let corpus = Corpus::default().and_directory(&source("transcripts/corpus"));
    let mut plans = Vec::new();
    for (port, id) in (6231..).zip(DEVICES) {
        let endpoints = vec![(0, SocketAddr::new(address(100), port))];
        plans.push(DevicePlan { resources: Vec::new(), spec: corpus.find(id)?, endpoints });
    }
    Ok(plans)
}

fn machine(number: u8, system: &Path, third: ThirdNode) -> MachinePlan {
    let daemons = match third {
        ThirdNode::StaysDown | ThirdNode::Absent if number == 2 => String::new(),
        ThirdNode::Remote if number == 2 => "pacemaker-remoted".to_owned(),
        _ => format!("corosync\n{}\npacemakerd", pacemaker::AWAIT_COROSYNC),
    };
    let script = format!(
        "export PCMK_logfile=/var/log/pacemaker.log PCMK_authkey_location=/etc/corosync/authkey
         {}\n{START_JOURNAL}\n{daemons}",
        pacemaker::MAKE_FOLDERS
    );

    let node = usize::from(number);
    let agents = "usr/lib/ocf/resource.d/pacemaker";
    MachinePlan {
        name: NODES[node].to_owned(),
        addresses: vec![address(number + 1)],
        script,
        replacements: vec![(system.join(agents), Path::new("/").join(agents))],
        power: PowerSupplies {
            bmcs: vec![DevicePlug { device: node, plug: 0 }],
            managers: Vec::new(),
            feeds: [PDU, PDU + 1].map(|device| vec![DevicePlug { device, plug: node }]).into(),
        },
        has_sbd: false,
    }
}

/// Returns whether Pacemaker has logged a text on a node.
pub(crate) fn has_logged(cluster: &Cluster<'_>, node: &str, text: &str) -> bool {
    let log = fs::read(cluster.logs().join(node).join("pacemaker.log")).unwrap_or_default();
    String::from_utf8_lossy(&log).contains(text)
}

/// Saves the status and the logs of all nodes, the journal in three formats.
pub(crate) fn save_logs(cluster: &mut Cluster<'_>, folder: &Path) -> anyhow::Result<()> {
    fs::write(folder.join("history.txt"), cluster.run(0, "stonith_admin --history '*' --verbose")?.text)?;
    fs::write(folder.join("status.txt"), cluster.run(0, "crm_mon --one-shot --inactive")?.text)?;

    for node in NODES {
        let logs = cluster.logs().join(node);
        if !logs.join("pacemaker.log").exists() {
            continue;
        }
        for name in ["pacemaker.log", "corosync.log"].into_iter().filter(|name| logs.join(name).exists()) {
            fs::copy(logs.join(name), folder.join(format!("{node}.{name}")))?;
        }
        for format in ["short", "short-iso", "short-precise"] {
            fs::write(folder.join(format!("{node}.{format}.log")), journal(logs.join("journal"), format)?)?;
        }
    }
    Ok(())
}

fn journal(folder: PathBuf, format: &str) -> anyhow::Result<Vec<u8>> {
    let mut command = Command::new("journalctl");
    command.args(["--quiet", "--output", format, "--directory"]).arg(folder);
    let output = command.output().context("cannot start journalctl")?;
    ensure!(!output.stdout.is_empty(), "the journal is empty: {}", String::from_utf8_lossy(&output.stderr));
    Ok(output.stdout)
}
