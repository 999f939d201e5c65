//! The subtrees that a walk skips unless they are requested explicitly. They are irrelevant to plugs, and
//! list the device's processes, whose arguments may include passwords.

use std::fmt;

use fencelab_transcript::{EventKind, MessageBody, TranscriptEvent};
use fencelab_wire::snmp::Oid;
use serde_json::Value;

/// The subtrees, each with a description of its contents.
const SUBTREES: [(&[u32], &str); 9] = [
    // hrSWRunTable of HOST-RESOURCES-MIB.
    (&[1, 3, 6, 1, 2, 1, 25, 4, 2], "the processes of the device and their arguments"),
    // communityString of PowerNet-MIB.
    (&[1, 3, 6, 1, 4, 1, 318, 2, 1, 2, 1, 3], "the communities of the device's traps"),
    // prTable and extTable of UCD-SNMP-MIB, nsExtendObjects of NET-SNMP-EXTEND-MIB.
    (&[1, 3, 6, 1, 4, 1, 2021, 2], "the processes that the device watches and the commands that repair them"),
    (&[1, 3, 6, 1, 4, 1, 2021, 8], "the commands that the SNMP agent runs and what they print"),
    // The same column of CyberPower.
    (&[1, 3, 6, 1, 4, 1, 3808, 2, 1, 2, 1, 3], "the communities of the device's traps"),
    (&[1, 3, 6, 1, 4, 1, 8072, 1, 3, 2], "the commands that the SNMP agent runs and what they print"),
    // The PDUs of DigiPower and Lindy.
    (&[1, 3, 6, 1, 4, 1, 17420, 0, 104], "the community of the device"),
    // The table of trap receivers of ATEN's PDUs.
    (
        &[1, 3, 6, 1, 4, 1, 21317, 1, 3, 2, 2, 3, 4, 7, 1, 3],
        "the communities and passwords of the device's traps",
    ),
    // snmpCommunityTable of SNMP-COMMUNITY-MIB.
    (&[1, 3, 6, 1, 6, 3, 18, 1, 1], "the communities that the device accepts"),
];

/// A private subtree that a walk skips.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PrivateSubtree {
    /// The subtree.
    pub root: Oid,
    /// A description of its contents.
    pub what: &'static str,
}

impl PrivateSubtree {
    /// Returns the subtrees that a walk of `root` skips. A subtree that is requested explicitly is not among
    /// them.
    pub(crate) fn under_root(root: &Oid) -> Vec<Self> {
        let subtrees = SUBTREES.map(|(arcs, what)| Self { root: Oid::from(arcs), what });
        subtrees.into_iter().filter(|left_out| !root.starts_with(&left_out.root)).collect()
    }

    /// Returns the object from which the walk continues after this subtree.
    pub(super) fn end(&self) -> Oid {
        let mut arcs = self.root.as_arcs().to_vec();
        if let Some(last) = arcs.last_mut() {
            *last += 1;
        }
        Oid::from(arcs)
    }
}

impl fmt::Display for PrivateSubtree {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({}) is left out; add --walk {} to record it", self.root, self.what, self.root)
    }
}

/// Removes the objects of these subtrees from a response, because a GetBulk may run into them.
pub(super) fn remove_private_objects(left_out: &[PrivateSubtree], event: &mut TranscriptEvent) {
    let EventKind::Say { body: MessageBody::Object { value, .. }, .. } = &mut event.kind else { return };
    let Some(Value::Array(bindings)) = value.get_mut("vars") else { return };
    bindings.retain(|binding| {
        let object = binding.get(0).and_then(Value::as_str).and_then(|text| text.parse::<Oid>().ok());
        !object.is_some_and(|object| left_out.iter().any(|subtree| object.starts_with(&subtree.root)))
    });
}
