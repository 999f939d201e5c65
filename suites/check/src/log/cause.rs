//! The causes that lines of logs can prove: why a fencing began, and what went wrong in it.

use serde::{Deserialize, Serialize};

use super::fencing::LogLine;
use crate::CheckFinding;

macro_rules! causes {
    ($($kind:ident $name:literal $statement:literal $advice:literal,)*) => {
        /// The kinds of causes.
        #[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
        pub enum CauseKind {
            $(#[doc = $statement] #[serde(rename = $name)] $kind,)*
        }

        impl CauseKind {
            /// All kinds.
            pub const ALL: &[Self] = &[$(Self::$kind),*];

            /// Returns its name in reports.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self { $(Self::$kind => $name,)* }
            }

            /// Returns what the lines prove, with the placeholders NODE, DEVICE and DETAIL, and what to do next.
            pub(super) fn texts(self) -> (&'static str, &'static str) {
                match self { $(Self::$kind => ($statement, $advice),)* }
            }
        }
    };
}

causes! {
    TokenLost "token-lost"
        "corosync lost its token, and NODE dropped out of the cluster."
        "No log line from NODE shows that it noticed the loss. If the log of NODE ends here, the node crashed, hung or lost power, so read the event log of its BMC or hypervisor. If you have not passed the log of NODE, add it.",
    CorosyncStalled "corosync-stalled"
        "corosync on NODE did not run for DETAIL ms, and NODE dropped out of the cluster."
        "Look for a snapshot, migration or overload of the machine. A longer token timeout tolerates such pauses.",
    MessagesLost "messages-lost"
        "corosync could not receive some messages despite many retransmissions, and NODE dropped out of the cluster."
        "Check the network between the nodes for lost packets, a wrong MTU, and filters.",
    NodeLeft "node-left"
        "NODE left the cluster without a clean shutdown."
        "Add the corosync log. Add the log of NODE.",
    PacemakerLost "pacemaker-lost"
        "Pacemaker's controller on NODE disappeared without a clean shutdown."
        "Read the log of NODE for a daemon that crashed or was killed.",
    NodeUnseen "node-unseen"
        "The cluster started without NODE, and fences a node that it has never seen."
        "Start all nodes together, or set wait_for_all in corosync.conf. If NODE was up, check its firewall and corosync.conf.",
    StopFailed "stop-failed"
        "The resource DETAIL could not be stopped on NODE, and Pacemaker fences a node after a failed stop."
        "Find out from the lines of the resource agent why the stop failed. If it timed out, raise the timeout of stop.",
    ResourceFailed "resource-failed"
        "DETAIL failed on NODE in an operation with on-fail=fence."
        "Find out from the lines of the resource agent why it failed. For stop, on-fail=fence is the default.",
    RemoteLost "remote-lost"
        "The cluster lost its connection to the remote or guest node NODE."
        "Check pacemaker-remoted on NODE, and the network to its port 3121.",
    TicketLost "ticket-lost"
        "The site lost a ticket with loss-policy=fence while NODE ran a resource that needs it."
        "Read the log of booth, or find out who revoked the ticket.",
    QuorumLost "quorum-lost"
        "NODE was in a partition without quorum, and no-quorum-policy says to fence such nodes."
        "Read the log of corosync for why the other nodes were lost.",
    TerminateAttribute "terminate-attribute"
        "Someone requested the fencing with the node attribute `terminate`, as `crm node fence` does."
        "",
    ManualRequest "manual-request"
        "Someone requested the fencing with stonith_admin, as `pcs stonith fence` does."
        "",
    OtherClient "other-client"
        "The fencing was requested by the program DETAIL, not by Pacemaker's scheduler."
        "DLM and cman request fencing in this way when they lose a node.",
    Unfencing "unfencing"
        "Pacemaker unfences NODE, as it does when a node joins or a device that provides unfencing is added or changed."
        "",
    SelfReset "self-reset"
        "sbd reset NODE by itself, after this warning: DETAIL."
        "sbd resets a node that has lost its disks, quorum or Pacemaker. The warnings of sbd before the reset show which of these was lost.",
    OtherReason "other-reason"
        "Pacemaker's scheduler gave this reason: DETAIL."
        "",

    NoDevice "no-device"
        "No node found a fence device that it can use for NODE."
        "Check that a device is enabled, is allowed on another node, and has NODE in pcmk_host_list or pcmk_host_map. The map is needed if the device knows the machine by another name.",
    NoDeviceLeft "no-device-left"
        "No node has a fence device for the target, or each device has already failed: DETAIL."
        "Check that pcmk_host_list or pcmk_host_map has the exact name of the node, and add the lines around this one. With diskless sbd, this message is normal.",
    TargetUnknown "target-unknown"
        "NODE is not the name of a node of this cluster."
        "Use the name that `crm_node -l` shows.",
    NotInHostList "not-in-host-list"
        "No node found a fence device for NODE. The name is not in pcmk_host_list or pcmk_host_map of DEVICE."
        "If NODE has its own device, that device is disabled or is not allowed on the other nodes; see `pcs constraint`. If DEVICE really switches NODE, add the node's name to its list, exactly as `crm_node -l` shows the name.",
    NotInDeviceList "not-in-device-list"
        "No node found a fence device for NODE. Pacemaker asked DEVICE for its plugs, and got none with this name."
        "Set pcmk_host_map to map NODE to its plug, or to the name of its virtual machine.",
    OnlyTargetHasDevice "only-target-has-device"
        "Only NODE itself can use the device that fences it: DEVICE."
        "Allow the device on the other nodes.",
    ListFailed "list-failed"
        "No node found a fence device for NODE, because DEVICE could not list its plugs."
        "`fencelab check --probe` shows why it fails. With pcmk_host_map, Pacemaker needs no list.",
    NoDeviceDefined "no-device-defined"
        "Fencing is enabled, but the cluster has no fence device, so Pacemaker starts no resources."
        "Create a fence device for each node.",
    FencingDisabled "fencing-disabled"
        "NODE needs fencing, but fencing is disabled."
        "Create and test fence devices, and enable fencing.",
    NoQuorum "no-quorum"
        "The partition that lost NODE had no quorum, so it did not fence."
        "Bring back enough nodes for a majority. A cluster of two needs two_node or a quorum device in corosync.conf. If another partition had quorum, add its logs.",
    AgentTimeout "agent-timeout"
        "The agent of DEVICE did not finish in time, so Pacemaker killed it."
        "Ask the device with `fencelab check --probe`. If the device answers, raise the timeout of that action.",
    RequestTimeout "request-timeout"
        "No result arrived within the timeout of the request."
        "Add the log of the node that ran the device. Compare stonith-timeout with the time that the agent needs.",
    AgentMissing "agent-missing"
        "The agent of DEVICE is not installed on the node that tried it."
        "Install the agent on all nodes.",
    ToolMissing "tool-missing"
        "The agent of DEVICE lacks a program or a library: DETAIL."
        "Install that program or library on all nodes, or correct the option that holds its path.",
    BadOption "bad-option"
        "The agent of DEVICE refused its options: DETAIL."
        "Correct the options of the device.",
    CertificateRefused "certificate-refused"
        "The agent of DEVICE does not trust the certificate of the device."
        "Install the certificate of its issuer on all nodes, and use the name that is in the certificate.",
    LoginRefused "login-refused"
        "DEVICE refused the login: DETAIL."
        "Check the user and the password or key, and that they have not expired.",
    NotPermitted "not-permitted"
        "The account of DEVICE lacks a permission: DETAIL."
        "Allow the account to read and switch the power of each node.",
    PlugUnknown "plug-unknown"
        "DEVICE does not know the plug or machine that it was given: DETAIL."
        "Compare pcmk_host_map with the output of the agent's list action.",
    ObjectUnknown "object-unknown"
        "DEVICE does not offer the SNMP object that the agent asked for."
        "Check that the outlet exists, that the agent fits the model, and that the community may write.",
    DeviceUnreachable "device-unreachable"
        "The agent could not connect to DEVICE: DETAIL."
        "Check the address, the port, routes and firewalls from each node.",
    NoAnswer "no-answer"
        "The agent got no answer from DEVICE in time."
        "Check the address, firewalls and the device's power. Devices also ignore a wrong SNMP community, IPMI version or multicast key.",
    ConnectionLost "connection-lost"
        "DEVICE closed the connection without an answer: DETAIL."
        "Check that the port speaks the agent's protocol, that the device has a free session, and that no proxy is in the way.",
    WrongProtocol "wrong-protocol"
        "DEVICE does not accept this version or cipher of IPMI: DETAIL."
        "Set lanplus=1, and a cipher that the BMC allows, which is usually 3 or 17.",
    DeviceError "device-error"
        "DEVICE is busy or has an internal error: DETAIL."
        "Read the device's own log, and try the status action again later.",
    OneOfSeveral "one-of-several"
        "The agent of DEVICE prints the same message for several causes: DETAIL."
        "Run `fencelab check --probe` to ask the device.",
    NoSession "no-session"
        "The agent could not connect or log in to DEVICE."
        "The message is the same for a wrong address, password, protocol and certificate. `fencelab check --probe` finds out which cause applies.",
    StatusUnreadable "status-unreadable"
        "The agent could not read the power state from DEVICE."
        "Agents print this message for a plug or machine name that the device does not know. With IPMI, they also print it for a wrong address, a wrong password or a missing lanplus=1. `fencelab check --probe` finds out which cause applies.",
    PowerUnchanged "power-unchanged"
        "DEVICE did not report the new power state in time: DETAIL."
        "Raise power_timeout if the machine is slow to switch. Check that the account may switch it, and that the system does not turn the command into a clean shutdown.",
    LeftOff "left-off"
        "NODE was fenced, but DEVICE did not report that its power came back: DETAIL."
        "If NODE is still off, switch it on. Raise power_wait if the device ignores an early power-on, or power_timeout if it is slow.",
    OwnKey "own-key"
        "DEVICE was asked to remove the reservation key of the node that ran it."
        "A node cannot fence itself with reservations. If another node ran the device, give each node its own key.",
    NotUnfenced "not-unfenced"
        "DEVICE has no key file on the node that ran it. Unfencing writes that file."
        "Set the meta attribute provides=unfencing, and check that the unfencing of this node succeeded.",
    ReservationFailed "reservation-failed"
        "DEVICE could not change or read a reservation: DETAIL."
        "Check that each disk supports SCSI-3 persistent reservations, and compare its keys with those of the nodes.",
    DiskUnusable "disk-unusable"
        "DEVICE could not use its disks: DETAIL."
        "Check that each node sees the disks under the configured names, and for sbd that `sbd dump` reads them.",
    SbdTimeout "sbd-timeout"
        "The power_timeout of DEVICE is not longer than the msgwait of its disk."
        "Raise power_timeout and stonith-timeout above msgwait.",
    WatchdogRefused "watchdog-refused"
        "Fencing by watchdog is not set up correctly: DETAIL."
        "Each node needs a watchdog device and a running sbd, and stonith-watchdog-timeout must be longer than SBD_WATCHDOG_TIMEOUT.",
    SbdUnhealthy "sbd-unhealthy"
        "sbd warned that it may have to reset the node: DETAIL."
        "sbd resets the node if the problem lasts until the watchdog expires. Check the node's quorum and load and, if sbd has disks, their latency.",
    NoDump "no-dump"
        "DEVICE got no message from a crash kernel in time."
        "That is normal unless the node has crashed. A power device must follow in the next level.",
    AgentCrashed "agent-crashed"
        "The agent of DEVICE crashed with an exception: DETAIL."
        "`fencelab check --probe` shows whether the agent also fails when it only reads the state.",
    HandshakeFailed "handshake-failed"
        "The agent and DEVICE have no TLS or SSH version or algorithm in common: DETAIL."
        "Check that the port speaks that protocol. Update the firmware of an old device, or allow its algorithm in ssh_options or in the node's crypto policy.",
    NoCredentials "no-credentials"
        "The agent of DEVICE found no credentials for its cloud: DETAIL."
        "Give each node its role, identity or service account, or give the device a login.",
    TooManyMachines "too-many-machines"
        "The agent reports that DEVICE has more virtual machines than the device can list in one response: DETAIL."
        "Set the option `filter`, or use an account that sees only the nodes. fence_vmware_rest says this for any HTTP status 400, so check a filter that is already set.",
    WrongPowerState "wrong-power-state"
        "DEVICE refused the command in the present state of the machine: DETAIL."
        "A machine that is off cannot be cycled, so use method=onoff. If it was just switching, raise power_wait.",
    BlockedLocally "blocked-locally"
        "The node itself denied the agent a file or a connection: DETAIL."
        "Check the permissions of that file, and look for SELinux denials with `ausearch -m avc`.",
    NoMetadata "no-metadata"
        "A fence agent is not installed, or fails when asked for its metadata: DETAIL."
        "Run the agent with `-o metadata` on each node, and install the agent or its missing library.",
    SettingRefused "setting-refused"
        "The cluster refused a setting of a fence device: DETAIL."
        "Compare the options with those that `stonith_admin --metadata --agent AGENT` lists.",
    FencerLost "fencer-lost"
        "Pacemaker has no connection to its own fencing daemon: DETAIL."
        "Check that the cluster runs on that node. Look in the earlier lines for a crash or overload of the fencing daemon, or for a stop of corosync.",
    SbdDiskFailed "sbd-disk-failed"
        "sbd cannot read or write a disk, or finds no valid header on it: DETAIL."
        "Run `sbd -d DISK dump` on that node. Check the names in SBD_DEVICE, and that iSCSI or multipath is up before sbd starts.",
    SbdDisksDiffer "sbd-disks-differ"
        "The SBD disks have different timeouts: DETAIL."
        "Compare them with `sbd -d DISK dump`. Create them again only while the cluster is stopped.",
    SbdSlotNotCleared "sbd-slot-not-cleared"
        "sbd does not start, because the node's slot still holds the message of its last fencing: DETAIL."
        "When the node has rebooted, run `sbd -d DISK message NAME clear`. SBD_STARTMODE=clean requires this step.",
    SbdStartTimeout "sbd-start-timeout"
        "systemd stopped sbd before it had finished starting: DETAIL."
        "Make TimeoutStartSec of sbd.service longer than SBD_DELAY_START and msgwait, and check that its disks answer.",
    CorosyncRefused "corosync-refused"
        "The configuration of corosync is incomplete or wrong: DETAIL."
        "Correct corosync.conf on all nodes. With corosync 3, `corosync -t` tests it.",
    CorosyncBlocked "corosync-blocked"
        "corosync cannot exchange messages with other nodes: DETAIL."
        "Check the firewalls for its UDP ports, and that all nodes have the same corosync.conf and authkey.",
    CorosyncPaused "corosync-paused"
        "corosync got no CPU time for DETAIL ms. A pause beyond the token timeout gets its node fenced."
        "Look for a snapshot, migration or overload of the machine. A longer token timeout tolerates such pauses.",
    WaitsForAll "waits-for-all"
        "corosync waits for all nodes to join, and the logs end before it has quorum. Without quorum, the cluster normally fences no missing node."
        "Start the other nodes, or add the later logs. The option wait_for_all causes this wait, and two_node turns that option on.",
    SettingsDiffer "settings-differ"
        "The nodes have different settings: DETAIL."
        "Compare that file on all nodes, and copy the right one to the others.",
    CycleMethod "cycle-method"
        "With method=cycle, an agent can report success before the node is off, and pcs warns: DETAIL."
        "Set method=onoff for these devices.",
    TargetSurvived "target-survived"
        "NODE was running when it learned that it had been fenced."
        "Check that the device switches the right plug and waits until it is off, and that NODE does not boot before the result arrives. This message is normal only for a device that cuts off storage, such as fence_scsi.",
    FenceRace "fence-race"
        "NODE and DETAIL tried to fence each other at the same time."
        "Give one of them a head start with pcmk_delay_base or priority-fencing-delay.",
    FenceLoop "fence-loop"
        "DETAIL was fenced by NODE, started again without reaching it, and then fenced NODE in turn."
        "Repair the network between them. To prevent the loop, make each node wait for the other at boot: set wait_for_all in corosync.conf, and do not use no-quorum-policy=ignore.",
}

/// A cause that lines of the logs prove.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct LoggedCause {
    /// Its kind.
    pub kind: CauseKind,
    /// The causes for which the agent writes these same words, if there are several.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub candidates: Vec<CauseKind>,
    /// The devices that it is about.
    pub devices: Vec<String>,
    /// What the lines prove.
    pub statement: String,
    /// What they leave open, and what to do next. It can be empty.
    pub advice: String,
    /// The lines that prove it.
    pub lines: Vec<LogLine>,
    /// The findings in the configuration that fit it, with their fixes.
    pub findings: Vec<CheckFinding>,
}
