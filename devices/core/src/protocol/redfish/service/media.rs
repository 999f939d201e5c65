//! Virtual media. The service never fetches an image, but passes it on to a real machine.

use std::sync::Arc;

use fencelab_wire::http::Response;
use serde_json::{Map, Value, json};

use super::changes::WrongValue;
use super::{RedfishService, answer};
use crate::plant::{MediaImage, Plant};
use crate::protocol::redfish::address;

/// The property with which an iLO starts from a drive once.
const BOOT_ON_NEXT_RESET: &str = "/Hpe/BootOnNextServerReset";

pub(super) fn is_media(resource: &Value) -> bool {
    address::schema(resource) == Some("VirtualMedia")
}

/// Returns whether a drive takes a property of a `PATCH` without keeping it.
pub(super) fn is_passing(drive: &Value, name: &str, value: &Value) -> bool {
    match name {
        "UserName" | "Password" | "TransferProtocolType" | "TransferMethod" => {
            value.is_string() || value.is_null()
        }
        "Oem" => [&drive["Oem"], value]
            .iter()
            .all(|oem| oem.pointer(BOOT_ON_NEXT_RESET).is_some_and(Value::is_boolean)),
        _ => false,
    }
}

fn is_cd_drive(drive: &Value) -> bool {
    drive["MediaTypes"].as_array().is_none_or(|types| types.iter().any(|kind| kind == "CD" || kind == "DVD"))
}

impl RedfishService {
    /// Answers the action `InsertMedia` of the resource at this address.
    pub(super) fn insert_media(&mut self, path: &str, body: &[u8], plant: &mut Plant) -> Response {
        let Ok(wanted) = serde_json::from_slice::<Map<String, Value>>(body) else {
            return answer::error(400, "MalformedJSON");
        };
        let Some(image) = wanted.get("Image").and_then(Value::as_str).filter(|image| !image.is_empty())
        else {
            return answer::error_about(400, "ActionParameterMissing", Some("Image"));
        };
        let flag = |name: &str| wanted.get(name).map_or(Some(true), Value::as_bool);
        let (Some(_), Some(is_protected)) = (flag("Inserted"), flag("WriteProtected")) else {
            return answer::error(400, "ActionParameterValueTypeError");
        };
        self.change_media(path, json!({"Image": image, "WriteProtected": is_protected}), &wanted, plant)
    }

    /// Answers the action `EjectMedia` of the resource at this address.
    pub(super) fn eject_media(&mut self, path: &str, plant: &mut Plant) -> Response {
        let wanted = Map::from_iter([("Image".to_owned(), Value::Null)]);
        self.change_media(path, json!({"Image": null}), &wanted, plant)
    }

    fn change_media(
        &mut self,
        path: &str,
        properties: Value,
        wanted: &Map<String, Value>,
        plant: &mut Plant,
    ) -> Response {
        let (Some(Value::Object(mut drive)), Value::Object(properties)) =
            (self.tree.get(path).cloned(), properties)
        else {
            return answer::error(404, "ResourceMissingAtURI");
        };
        drive.extend(properties);
        let mut drive = Value::Object(drive);
        if let Err(refusal) = self.update_drive(path, &mut drive, wanted, plant) {
            return refusal.answer();
        }
        Arc::make_mut(&mut self.tree).insert(path.to_owned(), drive);
        answer::common(Response::new(204))
    }

    /// Carries out a request whose `Image` has been written into a copy of the drive. After an error, nothing has changed.
    pub(super) fn update_drive(
        &mut self,
        path: &str,
        drive: &mut Value,
        wanted: &Map<String, Value>,
        plant: &mut Plant,
    ) -> Result<(), WrongValue> {
        if wanted.contains_key("Image") || wanted.contains_key("Inserted") {
            show_image(drive, wanted.get("Inserted").and_then(Value::as_bool).unwrap_or(true));
            self.pass_to_machine(path, drive, wanted, plant)?;
        }
        if wanted.get("Oem").and_then(|oem| oem.pointer(BOOT_ON_NEXT_RESET)?.as_bool()) == Some(true)
            && drive["Oem"].pointer(BOOT_ON_NEXT_RESET).is_some()
            && let Some(plug) = self.owning_plug(path)
        {
            self.boot_from(plug, if is_cd_drive(drive) { "Cd" } else { "Usb" }, true, plant);
        }
        Ok(())
    }

    /// Gives the image of a drive to the real machine, if there is one. An image that cannot reach the machine is refused.
    fn pass_to_machine(
        &self,
        path: &str,
        drive: &Value,
        wanted: &Map<String, Value>,
        plant: &mut Plant,
    ) -> Result<(), WrongValue> {
        let Some(url) = drive["Image"].as_str().filter(|_| drive["Inserted"] == true) else {
            plant.eject_image(path);
            return Ok(());
        };
        let text = |name: &str| wanted.get(name).and_then(Value::as_str).unwrap_or_default().to_owned();
        let image = MediaImage { url: url.to_owned(), user: text("UserName"), password: text("Password") };
        let is_accepted = match self.owning_plug(path) {
            Some(plug) if plant.is_driven(plug) => {
                is_cd_drive(drive) && plant.insert_image(plug, path, image)
            }
            Some(_) => true,
            None => (0..plant.plugs().len()).all(|plug| !plant.is_driven(plug)),
        };
        if is_accepted { Ok(()) } else { Err(WrongValue::new("CouldNotEstablishConnection", "Image")) }
    }
}

/// Makes the other properties of virtual media agree with its `Image`.
fn show_image(media: &mut Value, is_inserted: bool) {
    let image = media.get("Image").and_then(Value::as_str).filter(|image| !image.is_empty());
    let properties = [
        ("Inserted", json!(is_inserted && image.is_some())),
        ("ImageName", json!(image.map(address::last_segment))),
        ("ConnectedVia", json!(if image.is_some() { "URI" } else { "NotConnected" })),
    ];
    if let Value::Object(media) = media {
        media.extend(properties.map(|(name, value)| (name.to_owned(), value)));
    }
}
