//! The files and the start scripts of the machines.

use std::net::IpAddr;
use std::path::PathBuf;

use fencelab_cib::Element;
use fencelab_devices::Credentials;

use super::addresses::AddressBook;
use super::cib::ALERT;
use super::device_options::KEY_FILE;
use super::resources::DUMMY;
use super::sbd::{SETTINGS_FILES, SbdPlan};
use crate::harness::MachinePlan;
use crate::harness::pacemaker::{AWAIT_COROSYNC, MAKE_FOLDERS, cluster_files};
use crate::inside::{JOURNAL, RESOURCE_AGENTS};

pub(super) fn for_all_nodes(
    cib: &Element,
    corosync: &str,
    book: &AddressBook,
    sbd: Option<&SbdPlan>,
) -> Vec<(PathBuf, String)> {
    let dummy = format!("{RESOURCE_AGENTS}/{}", DUMMY.join("/"));
    let files = [
        ("/etc/hosts", book.hosts_file()),
        (KEY_FILE, Credentials::default().password),
        (ALERT, include_str!("alert.sh").to_owned()),
        (&dummy, include_str!("dummy.sh").to_owned()),
    ];
    let settings = sbd.into_iter().flat_map(|sbd| SETTINGS_FILES.map(|path| (path, sbd.settings.clone())));
    let files = files.into_iter().chain(settings).map(|(path, text)| (path.into(), text));
    cluster_files(Some(cib), corosync).into_iter().chain(files).collect()
}

/// Returns the script that starts a node. Its name must be a host name.
pub(super) fn node_script(name: &str, has_quorum_device: bool, sbd: Option<&SbdPlan>) -> String {
    let prepare_sbd = sbd.map(SbdPlan::preparation).unwrap_or_default();
    // As under systemd, Pacemaker starts only after sbd has.
    let start_sbd = if sbd.is_some() { "sbd $SBD_OPTS -p /run/sbd.pid watch &&" } else { "" };
    let quorum_device = if has_quorum_device { "corosync-qdevice -f &" } else { "" };
    format!(
        "export DRILL_NODE={name} PCMK_logfile=/var/log/pacemaker.log PCMK_logfacility=none
         mkdir /var/lib/drill-booted 2>/dev/null || export DRILL_REBOOTED=1
         {MAKE_FOLDERS}
         {prepare_sbd}
         if corosync; then
           {AWAIT_COROSYNC}
           {quorum_device}
           {start_sbd} pacemakerd
         fi
         echo {name} pacemaker-ended >>{JOURNAL}"
    )
}

/// Returns the server of a quorum device.
pub(super) fn arbiter(address: IpAddr) -> MachinePlan {
    MachinePlan {
        name: "quorum-device".to_owned(),
        addresses: vec![address],
        script: "mkdir -p /run/corosync-qnetd && corosync-qnetd -f -4 -s off".to_owned(),
        ..MachinePlan::default()
    }
}
