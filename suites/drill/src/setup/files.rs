//! The files and the start scripts of the machines.

use std::net::IpAddr;
use std::path::PathBuf;

use fencelab_cib::Element;
use fencelab_devices::Credentials;

use super::addresses::AddressBook;
use super::cib::ALERT;
use super::device_options::KEY_FILE;
use super::resources::WITNESS;
use crate::harness::MachinePlan;
use crate::inside::{JOURNAL, RESOURCE_AGENTS};

/// An ordinary user has only one id, so Pacemaker's user is root too.
const USERS: &str = "root:x:0:0::/root:/bin/sh\nhacluster:x:0:0::/var/lib/pacemaker:/bin/false\n";
const GROUPS: &str = "root:x:0:\nhaclient:x:0:\n";
const NAME_SERVICES: &str = "passwd: files\ngroup: files\nhosts: files\nservices: files\nprotocols: files\n";
const FOLDERS: &str = "/run/crm /run/corosync-qdevice /var/lib/corosync /var/lib/pacemaker/pengine \
    /var/lib/pacemaker/cores /var/lib/pacemaker/blackbox";

pub(super) fn for_all_nodes(cib: &Element, corosync: &str, book: &AddressBook) -> Vec<(PathBuf, String)> {
    let witness = format!("{RESOURCE_AGENTS}/{}", WITNESS.join("/"));
    let files = [
        ("/etc/passwd", USERS.to_owned()),
        ("/etc/group", GROUPS.to_owned()),
        ("/etc/nsswitch.conf", NAME_SERVICES.to_owned()),
        ("/etc/hosts", book.hosts_file()),
        ("/etc/corosync/corosync.conf", corosync.to_owned()),
        // Nobody else can reach the network, so the key need not be secret.
        ("/etc/corosync/authkey", "drill".repeat(64)),
        ("/var/lib/pacemaker/cib/cib.xml", format!("{cib:#}")),
        ("/var/lib/pacemaker/cib/cib.xml.sig", cib.file_digest()),
        (KEY_FILE, Credentials::default().password),
        (ALERT, include_str!("alert.sh").to_owned()),
        (&witness, include_str!("witness.sh").to_owned()),
    ];
    files.into_iter().map(|(path, text)| (path.into(), text)).collect()
}

/// Returns the script that starts a node. Its name must be a host name.
pub(super) fn node_script(name: &str, has_quorum_device: bool) -> String {
    let quorum_device = if has_quorum_device { "corosync-qdevice -f &" } else { "" };
    format!(
        "export DRILL_NODE={name} PCMK_logfile=/var/log/pacemaker.log PCMK_logfacility=none
         mkdir -p {FOLDERS}
         if corosync; then
           # corosync returns before it takes clients.
           for attempt in $(seq 100); do corosync-cmapctl totem >/dev/null 2>&1 && break; sleep 0.2; done
           {quorum_device}
           pacemakerd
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
