//! Changes to resources that move no plug: `PATCH`, and the actions of virtual media. An image is never fetched.

use std::sync::Arc;

use fencelab_wire::http::{Request, Response};
use serde_json::{Map, Value, json};

use super::{RedfishService, answer, boot, lists};
use crate::plant::Plant;
use crate::protocol::redfish::address;

const LED: &str = "IndicatorLED";
const INDICATOR: &str = "LocationIndicatorActive";

/// A value that a property does not take.
pub(super) struct WrongValue {
    /// The id of the message that refuses it.
    message: &'static str,
    property: String,
}

impl WrongValue {
    pub(super) fn wrong_type(property: &str) -> Self {
        Self { message: "PropertyValueTypeError", property: property.to_owned() }
    }

    fn answer(&self) -> Response {
        answer::error_about(400, self.message, Some(&self.property))
    }
}

/// Checks that a value is among those that an object lists for a property, or else among the `usual` ones.
pub(super) fn check_listed(
    object: &Value,
    name: &str,
    value: &Value,
    usual: &[&str],
) -> Result<(), WrongValue> {
    let text = value.as_str().ok_or_else(|| WrongValue::wrong_type(name))?;
    let listed = object.get(format!("{name}@Redfish.AllowableValues")).and_then(Value::as_array);
    if listed.map_or_else(|| usual.contains(&text), |listed| listed.contains(value)) {
        return Ok(());
    }
    Err(WrongValue { message: "PropertyValueNotInList", property: name.to_owned() })
}

fn is_media(resource: &Value) -> bool {
    address::schema(resource) == Some("VirtualMedia")
}

/// The properties of a `PATCH`, sorted by whether they can be written.
#[derive(Default)]
pub(super) struct PatchOutcome {
    pub(super) written: usize,
    pub(super) read_only: Vec<String>,
}

impl RedfishService {
    /// Returns whether a resource has a property that can be changed.
    pub(super) fn is_writable(&self, path: &str) -> bool {
        let Some(resource) = self.tree.get(path).filter(|resource| resource.is_object()) else {
            return false;
        };
        self.boot_plug(path).is_some()
            || is_media(resource)
            || [LED, INDICATOR, "AssetTag"].iter().any(|name| resource.get(name).is_some())
    }

    /// Answers a `PATCH` of a resource. If any value is wrong, nothing changes (DMTF DSP0266, 7.6).
    pub(super) fn patch(&mut self, path: &str, request: &Request, plant: &mut Plant) -> Response {
        let (Some(shown), Some(mut stored)) = (self.current(path, plant), self.tree.get(path).cloned())
        else {
            return answer::error(404, "ResourceMissingAtURI");
        };
        if request.headers.get("if-match").is_some_and(|known| !lists(known, &answer::entity_tag(&shown))) {
            return answer::error(412, "PreconditionFailed");
        }
        let Ok(Value::Object(wanted)) = serde_json::from_slice(&request.body) else {
            return answer::error(400, "MalformedJSON");
        };

        // The properties are written into a copy, which is stored only if all of them are valid.
        let mut outcome = PatchOutcome::default();
        let mut choice = None;
        // Annotations change nothing.
        for (name, value) in wanted.iter().filter(|(name, _)| !name.contains('@')) {
            let result = match self.boot_plug(path) {
                Some(plug) if name == "Boot" => {
                    let system =
                        self.face.content().systems.get(plug).and_then(|uri| self.current(uri, plant));
                    match boot::change(&system.unwrap_or_default(), &mut stored, value, &mut outcome) {
                        Ok(new_choice) => {
                            choice = new_choice.map(|new_choice| (plug, new_choice));
                            Ok(())
                        }
                        Err(wrong) => Err(wrong),
                    }
                }
                _ => write_property(&mut stored, name, value, &mut outcome),
            };
            if let Err(wrong) = result {
                return wrong.answer();
            }
        }
        if outcome.written == 0 {
            return match outcome.read_only.first() {
                Some(name) => answer::error_about(400, "PropertyNotWritable", Some(name)),
                None => answer::error(400, "NoOperation"),
            };
        }
        if is_media(&stored) && (wanted.contains_key("Image") || wanted.contains_key("Inserted")) {
            show_image(&mut stored, wanted.get("Inserted").and_then(Value::as_bool).unwrap_or(true));
        }
        Arc::make_mut(&mut self.tree).insert(path.to_owned(), stored);
        if let Some((plug, choice)) = choice {
            self.boots.choose(plug, choice, plant);
        }

        let mut shown = self.current(path, plant).unwrap_or_default();
        let tag = answer::entity_tag(&shown);
        if !outcome.read_only.is_empty() {
            let ignored =
                outcome.read_only.iter().map(|name| answer::info("PropertyNotWritable", Some(name)));
            shown["@Message.ExtendedInfo"] = ignored.collect();
            shown["@odata.etag"] = tag.into();
        }
        answer::resource(200, &shown)
    }

    /// Answers the action `InsertMedia` of the resource at this address.
    pub(super) fn insert_media(&mut self, path: &str, body: &[u8]) -> Response {
        let Ok(wanted) = serde_json::from_slice::<Map<String, Value>>(body) else {
            return answer::error(400, "MalformedJSON");
        };
        let Some(image) = wanted.get("Image").and_then(Value::as_str).filter(|image| !image.is_empty())
        else {
            return answer::error_about(400, "ActionParameterMissing", Some("Image"));
        };
        let flag = |name: &str| wanted.get(name).map_or(Some(true), Value::as_bool);
        let (Some(is_inserted), Some(is_protected)) = (flag("Inserted"), flag("WriteProtected")) else {
            return answer::error(400, "ActionParameterValueTypeError");
        };
        self.change_media(path, json!({"Image": image, "WriteProtected": is_protected}), is_inserted)
    }

    /// Answers the action `EjectMedia` of the resource at this address.
    pub(super) fn eject_media(&mut self, path: &str) -> Response {
        self.change_media(path, json!({"Image": null}), false)
    }

    fn change_media(&mut self, path: &str, properties: Value, is_inserted: bool) -> Response {
        let Some(media) = Arc::make_mut(&mut self.tree).get_mut(path) else {
            return answer::error(404, "ResourceMissingAtURI");
        };
        if let (Some(media), Value::Object(properties)) = (media.as_object_mut(), properties) {
            media.extend(properties);
        }
        show_image(media, is_inserted);
        answer::common(Response::new(204))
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

/// Writes one property other than `Boot`.
fn write_property(
    resource: &mut Value,
    name: &str,
    value: &Value,
    outcome: &mut PatchOutcome,
) -> Result<(), WrongValue> {
    let exists = resource.get(name).is_some();
    let has_right_type = match name {
        LED if exists => check_listed(resource, name, value, &["Lit", "Blinking", "Off"]).map(|()| true)?,
        INDICATOR if exists => value.is_boolean(),
        "AssetTag" if exists => value.is_string(),
        "Image" if is_media(resource) => value.is_string() || value.is_null(),
        "Inserted" | "WriteProtected" if is_media(resource) => value.is_boolean(),
        _ => {
            outcome.read_only.push(name.to_owned());
            return Ok(());
        }
    };
    if !has_right_type {
        return Err(WrongValue::wrong_type(name));
    }
    outcome.written += 1;
    resource[name] = value.clone();
    // The two properties show the same light.
    let (twin, shown) = match name {
        LED => (INDICATOR, json!(value != "Off")),
        INDICATOR => (LED, json!(if value == true { "Blinking" } else { "Off" })),
        _ => return Ok(()),
    };
    if let Some(twin) = resource.get_mut(twin) {
        *twin = shown;
    }
    Ok(())
}
