//! BIOS settings: a client writes pending attributes, and the next start applies them (DMTF DSP0266, 9.10).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use fencelab_wire::http::Response;
use serde_json::{Map, Value};

use super::changes::WrongValue;
use super::{RedfishService, answer};
use crate::plant::Plant;
use crate::protocol::redfish::address;

/// The attributes that wait for a start, by the address of their settings resource.
pub(super) type PendingStore = BTreeMap<String, PendingSettings>;

#[derive(Debug)]
pub(super) struct PendingSettings {
    bios: String,
    plug: usize,
    attributes: Map<String, Value>,
    /// When the machine had last started at the time when the attributes were scheduled.
    last_start: Option<Duration>,
    /// The id of the job that applies them. A service that has Dell's jobs applies nothing without one.
    pub(super) job: Option<String>,
}

impl PendingSettings {
    pub(super) fn schedule(&mut self, job: String, plant: &Plant) {
        (self.job, self.last_start) = (Some(job), plant.last_start(self.plug));
    }
}

/// Returns the `Attributes` of a `PATCH`, if `current` has each of them with the same type.
pub(super) fn checked_attributes<'a>(
    wanted: &'a Map<String, Value>,
    current: &Value,
) -> Result<&'a Map<String, Value>, WrongValue> {
    if let Some(other) = wanted.keys().find(|name| *name != "Attributes" && !name.contains('@')) {
        return Err(WrongValue::new("PropertyNotWritable", other));
    }
    let attributes = wanted.get("Attributes").and_then(Value::as_object).filter(|all| !all.is_empty());
    let attributes = attributes.ok_or_else(|| WrongValue::new("NoOperation", "Attributes"))?;
    for (name, value) in attributes {
        let old = current["Attributes"].get(name).ok_or_else(|| WrongValue::new("PropertyUnknown", name))?;
        if !old.is_null() && std::mem::discriminant(old) != std::mem::discriminant(value) {
            return Err(WrongValue::wrong_type(name));
        }
    }
    Ok(attributes)
}

impl RedfishService {
    /// Returns the address of the BIOS whose pending settings are at this address.
    pub(super) fn bios_of(&self, settings: &str) -> Option<String> {
        self.face.content().routes.bios_settings.get(settings).cloned()
    }

    /// Answers a `PATCH` of pending settings.
    pub(super) fn patch_bios(
        &mut self,
        bios: &str,
        path: &str,
        wanted: &Map<String, Value>,
        plant: &Plant,
    ) -> Response {
        // The settings would not reach a real machine.
        let Some(plug) = self.owning_plug(bios).filter(|plug| !plant.is_driven(*plug)) else {
            return answer::error_about(400, "PropertyNotWritable", Some("Attributes"));
        };
        let attributes = match self.check_bios(bios, wanted) {
            Ok(attributes) => attributes,
            Err(wrong) => return wrong.answer(),
        };
        if self.bios.get(path).is_some_and(|pending| pending.job.is_some()) {
            return answer::error(400, "ResourceInUse");
        }

        let pending = self.bios.entry(path.to_owned()).or_insert_with(|| PendingSettings {
            bios: bios.to_owned(),
            plug,
            attributes: Map::new(),
            last_start: plant.last_start(plug),
            job: None,
        });
        pending.attributes.extend(attributes.clone());
        self.write_attributes(path, attributes);
        if self.has_jobs() && wanted.contains_key("@Redfish.SettingsApplyTime") {
            return self.schedule_with_task(path, plant);
        }
        answer::resource(200, &self.current(path, plant).unwrap_or_default())
    }

    fn check_bios<'a>(
        &self,
        bios: &str,
        wanted: &'a Map<String, Value>,
    ) -> Result<&'a Map<String, Value>, WrongValue> {
        let apply_time = wanted.get("@Redfish.SettingsApplyTime").map(|time| &time["ApplyTime"]);
        if apply_time.is_some_and(|time| time != "OnReset") {
            return Err(WrongValue::new("PropertyValueNotInList", "ApplyTime"));
        }
        let attributes = checked_attributes(wanted, self.tree.get(bios).unwrap_or(&Value::Null))?;

        let registries = self.tree.values().filter(|it| address::schema(it) == Some("AttributeRegistry"));
        let own = registries.filter(|it| it["@odata.id"].as_str().is_some_and(|uri| uri.starts_with(bios)));
        for entry in own.filter_map(|it| it["RegistryEntries"]["Attributes"].as_array()).flatten() {
            let name = entry["AttributeName"].as_str().unwrap_or_default();
            if let (Some(value), Some(listed)) = (attributes.get(name), entry["Value"].as_array())
                && entry["Type"] == "Enumeration"
                && listed.iter().all(|it| it["ValueName"] != *value)
            {
                return Err(WrongValue::new("PropertyValueNotInList", name));
            }
        }
        Ok(attributes)
    }

    pub(super) fn write_attributes(&mut self, path: &str, attributes: &Map<String, Value>) {
        let resource = Arc::make_mut(&mut self.tree).get_mut(path);
        if let Some(Value::Object(stored)) = resource.and_then(|it| it.get_mut("Attributes")) {
            stored.extend(attributes.clone());
        }
    }

    /// Applies the pending settings of each machine that has started since they were scheduled.
    pub(super) fn apply_bios_settings(&mut self, plant: &Plant) {
        let needs_job = self.has_jobs();
        let due = self.bios.extract_if(.., |_, pending| {
            plant.last_start(pending.plug) != pending.last_start && (pending.job.is_some() || !needs_job)
        });
        for (path, pending) in Vec::from_iter(due) {
            self.write_attributes(&pending.bios, &pending.attributes);
            // Settings that list all attributes go on showing the new values. Others show only what is pending.
            let first = self.face.content().tree.get(&path);
            if first.is_some_and(|it| it["Attributes"].as_object().is_some_and(Map::is_empty)) {
                self.reset_resource(&path);
            }
            if let Some(job) = pending.job {
                self.complete_job(&job);
            }
        }
    }

    pub(super) fn reset_resource(&mut self, path: &str) {
        if let Some(first) = self.face.content().tree.get(path) {
            Arc::make_mut(&mut self.tree).insert(path.to_owned(), first.clone());
        }
    }
}
