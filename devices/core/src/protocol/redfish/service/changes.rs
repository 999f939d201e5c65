//! `PATCH`, which changes a resource and moves no plug.

use std::sync::Arc;

use fencelab_wire::http::{Request, Response};
use serde_json::{Value, json};

use super::media::{self, is_media};
use super::{RedfishService, answer, boot, dell, lists};
use crate::plant::Plant;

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
        Self::new("PropertyValueTypeError", property)
    }

    pub(super) fn new(message: &'static str, property: &str) -> Self {
        Self { message, property: property.to_owned() }
    }

    pub(super) fn answer(&self) -> Response {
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
    Err(WrongValue::new("PropertyValueNotInList", name))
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
            || dell::is_attributes(resource)
            || self.bios_of(path).is_some()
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

        if let Some(bios) = self.bios_of(path) {
            return self.patch_bios(&bios, path, &wanted, plant);
        }
        if dell::is_attributes(&stored) {
            return self.patch_attributes(path, &wanted, plant);
        }

        // The properties are written into a copy, which is stored only if all of them are valid.
        let mut outcome = PatchOutcome::default();
        let mut choice = None;
        // Annotations change nothing.
        for (name, value) in wanted.iter().filter(|(name, _)| !name.contains('@')) {
            let result = match self.boot_plug(path) {
                Some(plug) if name == "Boot" => {
                    let system =
                        self.face.content().systems.get(plug).and_then(|uri| self.current(uri, plant));
                    let target_enables = self.face.provisioning.target_enables_boot;
                    match boot::change(
                        &system.unwrap_or_default(),
                        &mut stored,
                        value,
                        target_enables,
                        &mut outcome,
                    ) {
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
        if is_media(&stored)
            && let Err(refusal) = self.update_drive(path, &mut stored, &wanted, plant)
        {
            return refusal.answer();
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
}

/// Writes one property other than `Boot`.
fn write_property(
    resource: &mut Value,
    name: &str,
    value: &Value,
    outcome: &mut PatchOutcome,
) -> Result<(), WrongValue> {
    if is_media(resource) && media::is_passing(resource, name, value) {
        outcome.written += 1;
        return Ok(());
    }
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
