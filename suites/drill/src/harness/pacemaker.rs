//! What corosync and Pacemaker need on a node.

use std::path::PathBuf;

use fencelab_cib::Element;

/// The command that creates the folders of the daemons.
pub const MAKE_FOLDERS: &str = "mkdir -p /run/crm /run/corosync-qdevice /var/lib/corosync /var/lib/pacemaker/cib \
    /var/lib/pacemaker/pengine /var/lib/pacemaker/cores /var/lib/pacemaker/blackbox";
/// The command that waits for corosync, which returns before it takes clients.
pub const AWAIT_COROSYNC: &str =
    "for attempt in $(seq 100); do corosync-cmapctl totem >/dev/null 2>&1 && break; sleep 0.2; done";

/// An ordinary user has only one id, so Pacemaker's user is root too.
const USERS: &str = "root:x:0:0::/root:/bin/sh\nhacluster:x:0:0::/var/lib/pacemaker:/bin/false\n";
const GROUPS: &str = "root:x:0:\nhaclient:x:0:\n";
const NAME_SERVICES: &str = "passwd: files\ngroup: files\nhosts: files\nservices: files\nprotocols: files\n";

/// Returns the paths and texts of the files of a node. Without a CIB, Pacemaker begins with an empty one.
#[must_use]
pub fn cluster_files(cib: Option<&Element>, corosync: &str) -> Vec<(PathBuf, String)> {
    let files = [
        ("/etc/passwd", USERS.to_owned()),
        ("/etc/group", GROUPS.to_owned()),
        ("/etc/nsswitch.conf", NAME_SERVICES.to_owned()),
        ("/etc/corosync/corosync.conf", corosync.to_owned()),
        // Nobody else can reach the network, so the key need not be secret.
        ("/etc/corosync/authkey", "drill".repeat(64)),
    ];
    files
        .into_iter()
        .map(|(path, text)| (path.into(), text))
        .chain(cib.into_iter().flat_map(cib_files))
        .collect()
}

/// Returns the paths and texts of a CIB and of its digest.
pub(crate) fn cib_files(cib: &Element) -> [(PathBuf, String); 2] {
    [
        ("/var/lib/pacemaker/cib/cib.xml".into(), format!("{cib:#}")),
        ("/var/lib/pacemaker/cib/cib.xml.sig".into(), cib.file_digest()),
    ]
}
