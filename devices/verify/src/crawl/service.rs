//! Reads a Redfish service by its links, whether it is recorded or emulated.

use std::collections::BTreeMap;

use serde_json::Value;

use super::client::RedfishClient;
use crate::vendor;

pub(super) const ROOT: &str = "/redfish/v1";
/// The most pages of one collection that are read, because pages may link in a circle.
const PAGES_MAX: usize = 1024;

/// The resources of a recording by their address, which has no slash at its end.
pub(crate) type RecordedResources = BTreeMap<String, Value>;

/// Returns the address that a link leads to.
pub(super) fn link(value: Option<&Value>) -> Option<&str> {
    value?.get("@odata.id")?.as_str()
}

pub(super) fn text<'a>(resource: &'a Value, property: &str) -> Option<&'a str> {
    resource.get(property)?.as_str()
}

/// Something that has Redfish resources.
pub(super) trait ResourceSource {
    fn resource(&mut self, address: &str) -> Option<Value>;

    /// Returns the addresses of the members of a collection that the root links to.
    fn members(&mut self, collection: &str) -> Option<Vec<String>> {
        let root = self.resource(ROOT).unwrap_or_default();
        let usual = format!("{ROOT}/{collection}");
        let mut page = self.resource(link(root.get(collection)).unwrap_or(&usual))?;
        let mut members = Vec::new();
        for _ in 0..PAGES_MAX {
            let listed = page.get("Members")?.as_array()?;
            members.extend(listed.iter().filter_map(|member| link(Some(member))).map(str::to_owned));
            let Some(next) = text(&page, "Members@odata.nextLink") else { return Some(members) };
            page = self.resource(next)?;
        }
        None
    }

    /// Returns the members of a collection that can be read.
    fn member_resources(&mut self, collection: &str) -> Vec<Value> {
        let members = self.members(collection).unwrap_or_default();
        members.iter().filter_map(|address| self.resource(address)).collect()
    }

    /// Returns the names that tell who made the service. `Vendor` alone counts where the root has it, because
    /// one vendor's controller stands in the machines of many.
    fn vendors(&mut self) -> Vec<String> {
        let root = self.resource(ROOT).unwrap_or_default();
        let named = |resources: &[Value], property: &str| -> Vec<String> {
            let names = resources.iter().filter_map(|resource| text(resource, property));
            names.filter(|name| vendor::is_name(name)).map(str::to_owned).collect()
        };
        let mut names = named(std::slice::from_ref(&root), "Vendor");
        if !names.is_empty() {
            return names;
        }
        let managers = self.member_resources("Managers");
        names = named(&self.member_resources("Systems"), "Manufacturer");
        if names.is_empty() {
            // Further chassis are parts, such as the backplane of another maker.
            names.extend(named(&self.member_resources("Chassis"), "Manufacturer").into_iter().take(1));
        }
        names.extend(named(&managers, "Manufacturer"));
        let extensions =
            managers.iter().chain([&root]).filter_map(|resource| resource.get("Oem")?.as_object());
        names.extend(extensions.flat_map(|oem| oem.keys()).filter(|key| !key.contains('@')).cloned());
        // Some firmware names its maker only as the model of its manager. A model with digits is a board or a chip.
        if !names.is_empty() {
            let models = named(&managers, "Model");
            names.extend(models.into_iter().filter(|model| !model.contains(|c: char| c.is_ascii_digit())));
        }
        names
    }
}

impl ResourceSource for &RecordedResources {
    fn resource(&mut self, address: &str) -> Option<Value> {
        self.get(address.trim_end_matches('/')).cloned()
    }
}

impl ResourceSource for RedfishClient {
    fn resource(&mut self, address: &str) -> Option<Value> {
        self.get(address)
    }
}
