//! What has happened to the nodes of a cluster, in order.

use serde::{Deserialize, Serialize};

/// One change on one node.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct TimelineEntry {
    /// The time since the failure. It is negative for the start of the cluster.
    pub seconds: f64,
    /// The node.
    pub node: String,
    /// What has changed.
    pub change: NodeChange,
    /// The service, the device or the other node that the change is about.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub subject: String,
}

/// The kinds of changes. Those about other nodes are what Pacemaker believes, and all others are the true state.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeChange {
    /// It gets power, and begins to boot.
    PowerOn,
    /// It has booted, and starts corosync.
    Booted,
    /// It loses its power, or is reset. The subject is `watchdog` or `sbd` if no device has done that.
    PowerOff,
    /// A device has accepted the command to switch it off.
    OffOrdered,
    /// All its processes stand still.
    Hangs,
    /// Its services can no longer be stopped.
    StopFails,
    /// It can no longer read the disks of SBD.
    DisksLost,
    /// It is cut off from the other nodes.
    Isolated,
    /// It reaches the other nodes again.
    Reconnected,
    /// Its Pacemaker has ended.
    PacemakerEnded,
    /// It has started a service.
    Started,
    /// It has stopped a service.
    Stopped,
    /// It has promoted a service.
    Promoted,
    /// It has demoted a service.
    Demoted,
    /// It counts a node as a member.
    MemberJoined,
    /// It has lost a member.
    MemberLost,
    /// It has heard that a node is fenced.
    FencingSucceeded,
    /// It has heard that a node could not be fenced.
    FencingFailed,
}

impl TimelineEntry {
    /// Reads a line of the journal, which has the node, the change and its subject.
    pub(crate) fn parse(seconds: f64, line: &str) -> Option<Self> {
        let mut words = line.split_whitespace();
        let node = words.next()?.to_owned();
        let change = serde_json::from_value(words.next()?.into()).ok()?;
        Some(Self { seconds, node, change, subject: words.next().unwrap_or_default().to_owned() })
    }

    /// Reads entries such as `0 a hangs, 9 a power-off`.
    #[cfg(test)]
    pub(crate) fn parse_all(entries: &str) -> Vec<Self> {
        let parse = |entry: &str| {
            let (seconds, line) = entry.trim().split_once(' ').unwrap();
            Self::parse(seconds.parse().unwrap(), line).unwrap()
        };
        entries.split(',').map(parse).collect()
    }
}
