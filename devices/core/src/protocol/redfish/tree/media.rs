//! Builds the drives for virtual media.

use serde_json::{Map, Value, json};

use super::{collection, join, resource};
use crate::protocol::redfish::actions::{EJECT_MEDIA, INSERT_MEDIA, usual_target};
use crate::protocol::redfish::address::link;
use crate::protocol::redfish::described::RedfishFace;
use crate::protocol::redfish::provisioning::{DriveOwner, MediaDrive};

pub(super) fn collection_uri(owner_uri: &str) -> String {
    format!("{owner_uri}/VirtualMedia")
}

/// Adds the drives of a system or a manager, and returns the link to them if there are any.
pub(super) fn add(
    face: &RedfishFace,
    owner: DriveOwner,
    owner_uri: &str,
    resources: &mut Vec<Value>,
) -> Option<Value> {
    let usual = [MediaDrive {
        id: "Cd".to_owned(),
        of: DriveOwner::System,
        types: vec!["CD".to_owned(), "DVD".to_owned()],
        only_patch: false,
        properties: Map::new(),
    }];
    let drives = if face.provisioning.media.is_empty() { &usual[..] } else { &face.provisioning.media };

    let list = collection_uri(owner_uri);
    let mut members = Vec::new();
    for drive in drives.iter().filter(|drive| drive.of == owner) {
        let uri = format!("{list}/{}", drive.id);
        resources.push(empty_drive(&uri, drive));
        members.push(uri);
    }
    if members.is_empty() {
        return None;
    }
    resources.push(collection(&list, "VirtualMedia", "VirtualMedia", &members));
    Some(link(&list))
}

fn empty_drive(uri: &str, drive: &MediaDrive) -> Value {
    let more = json!({
        "MediaTypes": drive.types, "Image": null, "ImageName": null, "Inserted": false,
        "WriteProtected": true, "ConnectedVia": "NotConnected",
    });
    let mut shown = resource(uri, "VirtualMedia.v1_6_0.VirtualMedia", &drive.id, "VirtualMedia", more);
    if !drive.only_patch {
        let actions = [INSERT_MEDIA, EJECT_MEDIA]
            .map(|name| (format!("#{name}"), json!({"target": usual_target(uri, name)})));
        shown["Actions"] = Value::from_iter(actions);
    }
    join(&mut shown, &drive.properties);
    shown
}
