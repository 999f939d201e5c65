//! What the configuration adds to the lines of logs.

use std::collections::BTreeMap;

use fencelab_cib::Element;
use fencelab_fenced::PacemakerRelease;

use crate::sbd::SbdSetup;

/// The way in which a cluster uses sbd.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum SbdMode {
    Disks,
    Diskless,
}

/// The facts that the input states about the cluster. Nothing in it is assumed.
pub(crate) struct KnownSetup {
    /// All nodes. It is empty unless the input lists them all.
    pub(super) nodes: Vec<String>,
    /// The agent of each fence device.
    pub(super) agents: BTreeMap<String, String>,
    pub(super) release: Option<PacemakerRelease>,
    pub(super) sbd: Option<SbdMode>,
    /// Whether an agent waits by its own option `delay`, of which Pacemaker logs nothing.
    pub(super) has_agent_delay: bool,
}

impl KnownSetup {
    pub(crate) fn new(
        cib: Option<&Element>,
        lists_all_nodes: bool,
        sbd_settings: Option<&BTreeMap<String, String>>,
    ) -> Self {
        let empty = Element::new("cib");
        let cib = cib.unwrap_or(&empty);
        let mut devices = cib.all("primitive");
        devices.retain(|primitive| primitive.get("class") == "stonith");
        let agents =
            devices.iter().map(|device| (device.get("id").to_owned(), device.get("type").to_owned()));
        let mut delays = devices.iter().flat_map(|device| values(device, "delay"));

        Self {
            nodes: if lists_all_nodes { nodes(cib) } else { Vec::new() },
            agents: agents.collect(),
            release: values(cib, "dc-version").find_map(PacemakerRelease::parse),
            sbd: sbd_mode(sbd_settings, cib, &devices),
            has_agent_delay: delays.any(|delay| delay.parse::<u32>().is_ok_and(|seconds| seconds > 0)),
        }
    }
}

fn values<'a>(element: &'a Element, name: &'a str) -> impl Iterator<Item = &'a str> {
    element
        .all("nvpair")
        .into_iter()
        .filter(move |pair| pair.get("name") == name)
        .map(|pair| pair.get("value"))
}

/// Returns the names of the members, the remote nodes and the guests.
fn nodes(cib: &Element) -> Vec<String> {
    let members = cib.all("node").into_iter().chain(cib.all("node_state"));
    let mut names: Vec<_> = members.map(|node| node.get("uname")).filter(|name| !name.is_empty()).collect();
    if names.is_empty() {
        return Vec::new();
    }

    let remotes = cib.all("primitive").into_iter().filter(|primitive| primitive.get("type") == "remote");
    names.extend(remotes.map(|primitive| primitive.get("id")).chain(values(cib, "remote-node")));
    names.sort_unstable();
    names.dedup();
    names.into_iter().map(str::to_owned).collect()
}

fn sbd_mode(
    settings: Option<&BTreeMap<String, String>>,
    cib: &Element,
    devices: &[&Element],
) -> Option<SbdMode> {
    if let Some(disks) = SbdSetup::new(settings.cloned(), None).disks() {
        return Some(if disks.is_empty() { SbdMode::Diskless } else { SbdMode::Disks });
    }
    if devices.iter().any(|device| device.get("type").ends_with("sbd")) {
        return Some(SbdMode::Disks);
    }

    let mut waits = values(cib, "stonith-watchdog-timeout").chain(values(cib, "fencing-watchdog-timeout"));
    waits.any(|wait| wait.contains(|c| matches!(c, '1'..='9'))).then_some(SbdMode::Diskless)
}
