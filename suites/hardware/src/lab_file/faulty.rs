//! A lab's file with mistakes. Its devices can still be asked for what the file lacks.

use std::sync::Arc;

use fencelab_suites::StopHandle;

use crate::access::DeviceAccess;
use crate::inventory::LabNode;
use crate::{Error, StateStore};

/// The mistakes of a lab's file. Nothing can be switched by it.
pub struct FaultyLab {
    /// One message for each.
    pub mistakes: Vec<String>,
    /// The nodes, with those of their outlets that were understood.
    pub(super) nodes: Vec<Arc<LabNode>>,
}

impl FaultyLab {
    /// Adds where the devices of these nodes, or of all, disagree with the file. A node that is in use is not disturbed.
    pub fn ask_devices(&mut self, names: &[String], access: &DeviceAccess, store: Option<&StateStore>) {
        let stop = StopHandle::default();
        for node in self.nodes.iter().filter(|node| names.is_empty() || names.contains(&node.name)) {
            let wanted = store.map(|store| store.try_lock(&format!("{}.wanted", node.key())));
            if matches!(wanted, Some(Ok(None))) {
                continue;
            }
            let problems =
                node.outlets.iter().flat_map(|outlet| access.identity_problems(node, outlet, &stop));
            for problem in problems.map(|problem| problem.to_string()) {
                if !self.mistakes.contains(&problem) {
                    self.mistakes.push(problem);
                }
            }
        }
    }
}

impl From<Error> for FaultyLab {
    fn from(error: Error) -> Self {
        Self { mistakes: vec![error.to_string()], nodes: Vec::new() }
    }
}

impl From<FaultyLab> for Error {
    fn from(lab: FaultyLab) -> Self {
        Self::Input(lab.mistakes.join("\n"))
    }
}
