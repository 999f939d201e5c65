//! The installed programs that the nodes run.

use std::path::{Path, PathBuf};

use fencelab_exec::programs::find_program;

use crate::DrillError;
use crate::wording::join_with_and;

/// A file that a drill needs, with its packages in Debian, and in Red Hat's and SUSE's systems.
pub(super) type Requirement = (&'static str, &'static str, &'static str);

pub(super) const SCHEDULER: Requirement = ("usr/sbin/crm_mon", "pacemaker-cli-utils", "pacemaker-cli");
pub(super) const CLUSTER: [Requirement; 4] = [
    ("usr/sbin/corosync", "corosync", "corosync"),
    ("usr/sbin/pacemakerd", "pacemaker", "pacemaker"),
    SCHEDULER,
    ("usr/lib/ocf/resource.d", "pacemaker-resource-agents", "resource-agents"),
];
pub(super) const QUORUM_DEVICE: [Requirement; 2] = [
    ("usr/sbin/corosync-qdevice", "corosync-qdevice", "corosync-qdevice"),
    ("usr/bin/corosync-qnetd", "corosync-qnetd", "corosync-qnetd"),
];
pub(super) const SBD: Requirement = ("usr/sbin/sbd", "sbd", "sbd");
const GLUE: Requirement = ("usr/sbin/stonith", "cluster-glue", "cluster-glue");
const IP: Requirement = ("ip", "iproute2", "iproute");
const FENCERS: [&str; 2] = ["usr/lib/pacemaker/pacemaker-fenced", "usr/libexec/pacemaker/pacemaker-fenced"];

/// The root of a system: this machine's, or one that is unpacked in a folder.
#[derive(Clone, Debug)]
pub(super) struct NodeSystem {
    pub(super) root: PathBuf,
}

impl NodeSystem {
    /// Checks that all of these files and agents are installed, and says how to install the others.
    pub(super) fn require(&self, files: &[Requirement], agents: &[&str]) -> Result<(), DrillError> {
        // Pacemaker takes any agent that is not named like this for a plugin of cluster-glue.
        let (agents, plugins): (Vec<&str>, Vec<&str>) =
            agents.iter().partition(|it| it.starts_with("fence_"));
        let files = files.iter().copied().chain((!plugins.is_empty()).then_some(GLUE));
        let mut missing = Vec::from_iter(files.filter(|(path, ..)| !self.root.join(path).exists()));
        missing.extend(find_program(IP.0).is_none().then_some(IP));
        let mut names = Vec::from_iter(missing.iter().map(|(_, debian, _)| *debian));

        let lacking = Vec::from_iter(
            agents.into_iter().filter(|agent| !self.root.join("usr/sbin").join(agent).is_file()),
        );
        if !lacking.is_empty() {
            names.extend(lacking);
            missing.push(("", "fence-agents", "fence-agents-all"));
        }
        if missing.is_empty() {
            return Ok(());
        }

        let place = if self.root == Path::new("/") {
            "this machine".to_owned()
        } else {
            self.root.display().to_string()
        };
        let (debian, others): (Vec<_>, Vec<_>) =
            missing.iter().map(|(_, debian, other)| (*debian, *other)).unzip();
        Err(DrillError::Machine(format!(
            "{place} lacks {}; run `sudo apt install {}` or `sudo dnf install {}`",
            join_with_and(names),
            debian.join(" "),
            others.join(" ")
        )))
    }

    /// Returns the path of Pacemaker's fencing daemon on a node.
    pub(super) fn fencer(&self) -> PathBuf {
        let found = FENCERS.into_iter().find(|path| self.root.join(path).exists());
        Path::new("/").join(found.unwrap_or(FENCERS[0]))
    }

    pub(super) fn has_schema(&self, name: &str) -> bool {
        !name.contains('/') && self.root.join(format!("usr/share/pacemaker/{name}.rng")).is_file()
    }

    /// Returns the schema for a CIB that names this one.
    ///
    /// The drill's alert needs version 3, whose last schema also takes most of what older ones do.
    pub(super) fn schema(&self, named: &str) -> String {
        let is_recent = ["pacemaker-3.", "pacemaker-4."].iter().any(|start| named.starts_with(start));
        if is_recent && self.has_schema(named) {
            return named.to_owned();
        }

        let mut names = (0..=20).rev().map(|minor| format!("pacemaker-3.{minor}"));
        names.find(|name| self.has_schema(name)).unwrap_or_else(|| "pacemaker-3.0".to_owned())
    }
}
