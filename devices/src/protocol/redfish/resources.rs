//! Holds the resources of a real Redfish service, and writes the description of a device with them.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use serde_json::Value;

use crate::protocol::redfish::described::RESETS;
use crate::spec::toml_text::{list, quoted};

/// The values of `ResetType` that every service accepts if it can fence.
const USUAL: [&str; 3] = ["On", "ForceOff", "ForceRestart"];

/// The resources of a service by URI, without trailing slashes. At least one of its systems can be switched.
#[derive(Clone, Debug)]
pub struct RedfishResources(BTreeMap<String, Value>);

impl RedfishResources {
    /// The name of their file in the folder of a device.
    pub const FILE: &'static str = "resources.json";

    /// Returns `None` if no system accepts a reset, because the service is then not a fencing device.
    #[must_use]
    pub fn new(resources: BTreeMap<String, Value>) -> Option<Self> {
        let resources = Self(resources);
        let is_one = resources.machines().next().is_some();
        is_one.then_some(resources)
    }

    /// Returns the number of resources.
    #[must_use]
    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// Returns the ids of the systems that accept a reset, which become the plugs.
    pub fn machines(&self) -> impl Iterator<Item = &str> {
        self.systems().filter(|(_, system)| takes_resets(system)).map(|(id, _)| id)
    }

    /// Returns a property of the first such system, for example its `Manufacturer`.
    #[must_use]
    pub fn system_property(&self, property: &str) -> Option<&str> {
        let mut machines = self.systems().map(|(_, system)| system).filter(|system| takes_resets(system));
        machines.next()?.get(property)?.as_str().filter(|text| !text.trim().is_empty())
    }

    fn systems(&self) -> impl Iterator<Item = (&str, &Value)> {
        self.0.iter().filter_map(|(address, system)| {
            let id = address.strip_prefix("/redfish/v1/Systems/").filter(|id| !id.contains('/'))?;
            Some((id, system))
        })
    }

    /// Returns the text of [`FILE`](Self::FILE), with one resource on each line so that two files can be
    /// compared.
    #[must_use]
    pub fn file(&self) -> String {
        let line =
            |(address, resource): (&String, &Value)| format!("{}:{resource}", Value::from(address.as_str()));
        format!("{{\n{}\n}}\n", self.0.iter().map(line).collect::<Vec<_>>().join(",\n"))
    }

    /// Returns the tables `[plant]` and `[face.redfish]` of the description. `plant` holds further lines for
    /// the first.
    #[must_use]
    pub fn tables(&self, plant: &str) -> String {
        let mut text = String::from("\n[plant]\nplugs = [\n");
        for (id, system) in self.systems().filter(|(_, system)| takes_resets(system)) {
            let power = if system.get("PowerState") == Some(&"Off".into()) { "off" } else { "on" };
            let _ = writeln!(text, "  {{ name = {}, power = \"{power}\" }},", quoted(id));
        }
        let allowed: Vec<&str> = self
            .systems()
            .filter_map(|(_, system)| system.pointer("/Actions/#ComputerSystem.Reset"))
            .chain(self.0.iter().filter(is_about_a_system).map(|(_, resource)| resource))
            .flat_map(allowed)
            .collect();
        let known = RESETS.iter().map(|reset| reset.name).filter(|reset| allowed.contains(reset));
        let mut resets: Vec<&str> = known.collect();
        if resets.is_empty() {
            resets = USUAL.to_vec();
        }
        let _ = write!(
            text,
            "]\n{plant}\n[face.redfish]\nresources = {}\nresets = [{}]\n",
            quoted(Self::FILE),
            list(resets)
        );
        let others: Vec<&str> =
            self.systems().filter(|(_, system)| !takes_resets(system)).map(|(id, _)| id).collect();
        if !others.is_empty() {
            let _ = writeln!(text, "other-systems = [{}]", list(others));
        }
        text
    }

    /// Returns the resources.
    pub fn into_inner(self) -> BTreeMap<String, Value> {
        self.0
    }
}

/// Returns whether a resource describes an action of a system. Chassis and managers have resets of their own.
fn is_about_a_system((address, resource): &(&String, &Value)) -> bool {
    address.starts_with("/redfish/v1/Systems/") && resource.get("Parameters").is_some()
}

fn takes_resets(system: &Value) -> bool {
    system.pointer("/Actions/#ComputerSystem.Reset").is_some()
}

/// Returns the values of `ResetType` that an action or its `ActionInfo` lists.
fn allowed(action: &Value) -> Vec<&str> {
    let parameters = action.get("Parameters").and_then(Value::as_array).into_iter().flatten();
    let lists = std::iter::once(action.get("ResetType@Redfish.AllowableValues"))
        .chain(parameters.map(|parameter| parameter.get("AllowableValues")));
    lists.flatten().filter_map(Value::as_array).flatten().filter_map(Value::as_str).collect()
}
