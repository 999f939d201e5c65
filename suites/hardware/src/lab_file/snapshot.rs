//! A snapshot is a lab's file with one node, which depends on neither the original file nor the working directory.

use std::path::Path;

use fencelab_devices::corpus::Corpus;
use toml::{Table, Value};

use crate::Error;
use crate::inventory::logins::LoginTable;
use crate::inventory::{LabInventory, LabNode};

/// Returns the snapshot of a node. It has no comments, in which somebody may have noted a password.
pub(super) fn take(mut file: Table, node: &LabNode, credentials: &Path) -> String {
    let absolute = |path: &Path| {
        Value::from(std::path::absolute(path).unwrap_or_else(|_| path.to_owned()).display().to_string())
    };
    file.insert("credentials".to_owned(), absolute(credentials));
    if let Some((coordinator, _)) = &node.place {
        file.insert("coordinator".to_owned(), coordinator.as_str().into());
    }
    if let Some(Value::Table(protect)) = file.get_mut("protect") {
        // Protected outlets name devices that the snapshot leaves out, and a node with such an outlet is
        // never switched.
        protect.remove("outlets");
    }
    if let Some(Value::Table(nodes)) = file.get_mut("node") {
        nodes.retain(|name, _| name == node.name);
    }
    if let Some(Value::Table(devices)) = file.get_mut("device") {
        devices.retain(|name, entry| {
            let mut used = node.outlets.iter().chain(&node.meters).map(|outlet| &outlet.device);
            let (Some(device), Value::Table(entry)) = (used.find(|device| device.name == name), entry) else {
                return false;
            };
            entry.insert("serial".to_owned(), device.serial.as_str().into());
            if let Some(folder) = device.spec.folder.directory() {
                entry.insert("like".to_owned(), absolute(folder));
            }
            if let Some(agent) = device.agent.as_deref() {
                entry.insert("agent".to_owned(), agent.into());
            }
            true
        });
    }
    file.to_string()
}

impl LabNode {
    /// Reads a snapshot that was taken of the file at `path`. Without `logins`, it reads the credentials file.
    pub(crate) fn from_snapshot(
        path: &Path,
        text: &str,
        logins: Option<LoginTable>,
        corpus: &Corpus,
    ) -> Result<Self, Error> {
        let lab = LabInventory::parse(path, text.to_owned(), logins, corpus)
            .map_err(|lab| Error::Input(format!("the journal's copy of {}", Error::from(lab))))?;
        Ok(Self::clone(&lab.nodes[0]))
    }
}
