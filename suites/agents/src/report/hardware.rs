//! The real node that a run has tested, and how much of its plan was judged.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A run on real hardware. Its question is its plan, which is smaller than the complete set of an emulated device.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct HardwareRun {
    /// The name of the node in the lab's file.
    pub node: String,
    /// The name of the device there.
    pub device: String,
    /// The serial number of the device.
    pub serial: String,
    /// The number of cases in the plan.
    pub planned: usize,
    /// How many of those were judged.
    pub judged: usize,
    /// Whether options have left out cases that the lab allows.
    pub narrowed: bool,
}

impl HardwareRun {
    /// Says what a safe verdict covers.
    pub(super) fn describe_scope(&self) -> String {
        format!(
            "This verdict covers the {} cases of the plan. An emulated device can test many more faults.",
            self.planned
        )
    }
}

impl fmt::Display for HardwareRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} through {} (hardware)", self.node, self.device)
    }
}
