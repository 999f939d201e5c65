//! What Dell's scripts need from an iDRAC: its jobs, and the attributes that choose the boot device.

use std::sync::Arc;

use fencelab_wire::http::{Request, Response};
use serde_json::{Map, Value, json};

use super::bios::checked_attributes;
use super::changes::WrongValue;
use super::{RedfishService, answer, not_allowed};
use crate::plant::Plant;
use crate::protocol::redfish::address::{self, TASKS, link};
use crate::protocol::redfish::tree::resource;

/// The number of jobs that are kept.
const JOBS_MAX: u64 = 32;
const FIRST_BOOT_DEVICE: &str = "ServerBoot.1.FirstBootDevice";
const BOOT_ONCE: &str = "ServerBoot.1.BootOnce";
/// The values of `FirstBootDevice`, in which the case does not matter, with the boot target of each.
const BOOT_DEVICES: [(&str, &str); 8] = [
    ("Normal", "None"),
    ("PXE", "Pxe"),
    ("HDD", "Hdd"),
    ("BIOS", "BiosSetup"),
    ("CD-DVD", "Cd"),
    ("VCD-DVD", "Cd"),
    ("FDD", "Floppy"),
    ("vFDD", "Floppy"),
];

pub(super) fn is_attributes(resource: &Value) -> bool {
    address::schema(resource) == Some("DellAttributes")
}

fn job_id(number: u64) -> String {
    format!("JID_{number:012}")
}

/// Returns the properties of a job or its task that show the state. Dell's scripts compare the messages.
fn job_state(is_task: bool, is_done: bool) -> Value {
    let (job, task, message, percent) = if is_done {
        ("Completed", "Completed", "Job completed successfully.", 100)
    } else {
        ("Scheduled", "Pending", "Task successfully scheduled.", 0)
    };
    let state = json!({"JobState": job, "Message": message, "PercentComplete": percent});
    if !is_task {
        return state;
    }
    json!({
        "TaskState": task, "TaskStatus": "OK", "PercentComplete": percent,
        "Messages": [{"MessageId": "Base.1.18.Success", "Message": message}], "Oem": {"Dell": state},
    })
}

/// Returns the attributes in the XML of a configuration, with the names that Redfish uses.
fn attributes_in(configuration: &str) -> Option<Map<String, Value>> {
    let elements = configuration.split("<Attribute ").skip(1);
    elements
        .map(|element| {
            let (tag, rest) = element.split_once('>')?;
            let name = tag.strip_prefix("Name=")?.trim().trim_matches(['"', '\'']);
            Some((name.replace('#', "."), rest.split_once('<')?.0.trim().into()))
        })
        .collect()
}

impl RedfishService {
    pub(super) fn has_jobs(&self) -> bool {
        !self.face.content().routes.jobs.is_empty()
    }

    pub(super) fn is_job_list(&self, path: &str) -> bool {
        self.face.content().routes.jobs.iter().any(|list| list == path)
    }

    /// Answers a request that creates a job for pending settings, or deletes a job.
    pub(super) fn write_job(&mut self, path: &str, request: &Request, plant: &Plant) -> Response {
        match (request.method.as_str(), self.is_job_list(path)) {
            ("POST", true) => {
                let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
                let settings = address::from_link(&body["TargetSettingsURI"]).unwrap_or_default();
                match self.bios.get(&settings).map(|pending| pending.job.is_some()) {
                    None => answer::error_about(400, "PropertyValueError", Some("TargetSettingsURI")),
                    Some(true) => answer::error(400, "ResourceInUse"),
                    Some(false) => {
                        let id = self.schedule(&settings, plant);
                        answer::success(200).with_header("Location", format!("{path}/{id}"))
                    }
                }
            }
            ("DELETE", false) => self.delete_known_job(address::last_segment(path)),
            _ => not_allowed(self.methods(path)),
        }
    }

    /// Creates the job for pending settings, and answers with its task.
    pub(super) fn schedule_with_task(&mut self, settings: &str, plant: &Plant) -> Response {
        accepted(&self.schedule(settings, plant))
    }

    fn schedule(&mut self, settings: &str, plant: &Plant) -> String {
        let id = self.add_job("BIOSConfiguration", false);
        if let Some(pending) = self.bios.get_mut(settings) {
            pending.schedule(id.clone(), plant);
        }
        id
    }

    /// Returns the collections that list each job. In one of them, it appears as a task.
    fn job_lists(&self) -> Vec<String> {
        self.face.content().routes.jobs.iter().cloned().chain([TASKS.to_owned()]).collect()
    }

    fn add_job(&mut self, kind: &str, is_done: bool) -> String {
        self.job_count += 1;
        if let Some(oldest) = self.job_count.checked_sub(JOBS_MAX) {
            self.delete_job(&job_id(oldest));
        }
        let id = job_id(self.job_count);
        for list in self.job_lists() {
            let uri = format!("{list}/{id}");
            let schema = if list == TASKS { "Task.v1_7_0.Task" } else { "DellJob.v1_2_0.DellJob" };
            let mut job = resource(&uri, schema, &id, kind, job_state(list == TASKS, is_done));
            if list != TASKS {
                job["JobType"] = kind.into();
            }
            self.change_members(&list, |members| members.push(link(&uri)));
            Arc::make_mut(&mut self.tree).insert(uri, job);
        }
        id
    }

    pub(super) fn complete_job(&mut self, id: &str) {
        for list in self.job_lists() {
            let job = Arc::make_mut(&mut self.tree).get_mut(&format!("{list}/{id}"));
            if let (Some(Value::Object(job)), Value::Object(state)) = (job, job_state(list == TASKS, true)) {
                job.extend(state);
            }
        }
    }

    /// Answers the action `DeleteJobQueue`.
    pub(super) fn delete_jobs(&mut self, body: &[u8]) -> Response {
        let body: Value = serde_json::from_slice(body).unwrap_or_default();
        match body["JobID"].as_str() {
            None => answer::error_about(400, "ActionParameterMissing", Some("JobID")),
            Some("JID_CLEARALL" | "JID_CLEARALL_FORCE") => {
                let lists = self.face.content().routes.jobs.iter().filter_map(|list| self.tree.get(list));
                for job in Vec::from_iter(lists.flat_map(|list| address::linked(list, "/Members"))) {
                    self.delete_job(address::last_segment(&job));
                }
                answer::success(200)
            }
            Some(id) => self.delete_known_job(id),
        }
    }

    fn delete_known_job(&mut self, id: &str) -> Response {
        if self.delete_job(id) { answer::success(200) } else { answer::error(404, "ResourceMissingAtURI") }
    }

    /// Deletes a job with the settings that it would have applied. Returns whether it existed.
    fn delete_job(&mut self, id: &str) -> bool {
        let cancelled = self.bios.extract_if(.., |_, pending| pending.job.as_deref() == Some(id));
        for (settings, _) in Vec::from_iter(cancelled) {
            self.reset_resource(&settings);
        }
        let mut has_existed = false;
        for list in self.job_lists() {
            let uri = format!("{list}/{id}");
            has_existed |= Arc::make_mut(&mut self.tree).remove(&uri).is_some();
            self.change_members(&list, |members| {
                members.retain(|it| address::from_link(it).as_ref() != Some(&uri))
            });
        }
        has_existed
    }

    fn change_members(&mut self, list: &str, change: impl FnOnce(&mut Vec<Value>)) {
        let Some(list) = Arc::make_mut(&mut self.tree).get_mut(list) else { return };
        if let Some(Value::Array(members)) = list.get_mut("Members") {
            change(members);
            list["Members@odata.count"] = members.len().into();
        }
    }

    /// Answers a `PATCH` of the iDRAC's own attributes, which change at once.
    pub(super) fn patch_attributes(
        &mut self,
        path: &str,
        wanted: &Map<String, Value>,
        plant: &mut Plant,
    ) -> Response {
        self.set_attributes(path, wanted, plant)
            .map_or_else(|wrong| wrong.answer(), |()| answer::success(200))
    }

    /// Answers the action `ImportSystemConfiguration`, for a configuration in the request that sets attributes of the iDRAC.
    pub(super) fn import_configuration(&mut self, body: &[u8], plant: &mut Plant) -> Response {
        let body: Value = serde_json::from_slice(body).unwrap_or_default();
        let mut resources = self.tree.iter().filter(|(_, resource)| is_attributes(resource));
        let owner = resources.find(|(_, it)| it["Attributes"].get(FIRST_BOOT_DEVICE).is_some());
        let attributes = body["ImportBuffer"].as_str().and_then(attributes_in);
        let (Some(path), Some(attributes)) = (owner.map(|(path, _)| path.clone()), attributes) else {
            return answer::error(400, "ActionNotSupported");
        };

        let wanted = Map::from_iter([("Attributes".to_owned(), attributes.into())]);
        match self.set_attributes(&path, &wanted, plant) {
            Ok(()) => accepted(&self.add_job("ImportConfiguration", true)),
            Err(wrong) => wrong.answer(),
        }
    }

    fn set_attributes(
        &mut self,
        path: &str,
        wanted: &Map<String, Value>,
        plant: &mut Plant,
    ) -> Result<(), WrongValue> {
        let current = self.tree.get(path).unwrap_or(&Value::Null);
        let attributes = checked_attributes(wanted, current)?;
        let is_once = attributes.get(BOOT_ONCE).unwrap_or(&current["Attributes"][BOOT_ONCE]) != "Disabled";
        if let (Some(device), Some(plug)) = (attributes.get(FIRST_BOOT_DEVICE), self.owning_plug(path)) {
            let known = BOOT_DEVICES
                .iter()
                .find(|(name, _)| device.as_str().is_some_and(|it| it.eq_ignore_ascii_case(name)));
            let (_, target) =
                known.ok_or_else(|| WrongValue::new("PropertyValueNotInList", FIRST_BOOT_DEVICE))?;
            self.boot_from(plug, target, is_once, plant);
        }
        self.write_attributes(path, attributes);
        Ok(())
    }
}

fn accepted(job: &str) -> Response {
    answer::success(202).with_header("Location", format!("{TASKS}/{job}"))
}
