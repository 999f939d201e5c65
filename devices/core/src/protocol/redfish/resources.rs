//! Holds the resources of a real Redfish service, and writes the description of a device with them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use serde_json::Value;

use super::actions::{ListedAction, POWER_STATE, RESET_TYPE, SYSTEM_RESET};
use super::address::{self, MANAGERS, ROOT, ResourceTree, SYSTEMS};
use super::described::{PlugKind, usual_resets};
use super::gaps;
use super::routes::ServiceRoutes;
use super::topology::{ServiceTopology, shown_power};
use crate::plant::Power;
use crate::spec::toml_text::quoted;

/// The resources of a service by URI, without trailing slashes. At least one of them can be switched.
#[derive(Clone, Debug)]
pub struct RedfishResources {
    tree: ResourceTree,
    plugs: Vec<RecordedPlug>,
}

/// A system, outlet or slot that becomes a plug.
#[derive(Clone, Debug)]
struct RecordedPlug {
    name: String,
    address: String,
    kind: PlugKind,
}

impl RedfishResources {
    /// The name of their file in the folder of a device.
    pub const FILE: &'static str = "resources.json";

    /// Returns `None` if no system, outlet or slot can be switched, because the service is then not a fencing device.
    #[must_use]
    pub fn new(tree: BTreeMap<String, Value>) -> Option<Self> {
        let decoded = decoded(&tree);
        let found = ServiceTopology::new(&decoded).find_plugs();
        let addresses: Vec<&str> = found.iter().map(|(uri, _)| *uri).collect();
        // The address as it was recorded is the one that works in a URL.
        let recorded: BTreeMap<String, &String> =
            tree.keys().map(|uri| (address::from_path(uri), uri)).collect();
        let plug = |(uri, kind): &(&str, PlugKind)| {
            let address = recorded.get(*uri)?.trim_end_matches('/').to_owned();
            Some(RecordedPlug { name: plug_name(uri, &addresses), address, kind: *kind })
        };
        let plugs: Vec<RecordedPlug> = found.iter().filter_map(plug).collect();
        (!plugs.is_empty()).then_some(Self { tree, plugs })
    }

    /// Gives the plug another name than its id, if it is a system and the only one.
    pub fn name_only_system(&mut self, name: &str) {
        if let [RecordedPlug { name: own, kind: PlugKind::System, .. }] = self.plugs.as_mut_slice() {
            name.clone_into(own);
        }
    }

    /// Returns the number of resources.
    #[must_use]
    pub fn count(&self) -> usize {
        self.tree.len()
    }

    /// Returns the names of the plugs: the systems, outlets and slots that can be switched.
    pub fn machines(&self) -> impl Iterator<Item = &str> {
        self.plugs.iter().map(|plug| plug.name.as_str())
    }

    /// Returns whether all plugs are systems, which is what `fence_redfish` can switch.
    #[must_use]
    pub fn has_only_systems(&self) -> bool {
        self.plugs.iter().all(|plug| plug.kind == PlugKind::System)
    }

    /// Returns a property of the device, for example its `Manufacturer`.
    ///
    /// It is that of the first plug, or else of its PDU, its chassis or the root.
    #[must_use]
    pub fn system_property(&self, property: &str) -> Option<&str> {
        let first = self.plugs.first()?;
        let uri = first.address.as_str();
        let chassis =
            self.tree.get(uri).map(|plug| address::linked(plug, "/Links/Chassis")).unwrap_or_default();
        let enclosures = self
            .tree
            .iter()
            .filter(|(_, resource)| resource.get("ChassisType").is_some_and(|kind| kind == "Enclosure"));
        let places: Vec<&str> = match first.kind {
            PlugKind::System => std::iter::once(uri).chain(chassis.iter().map(String::as_str)).collect(),
            PlugKind::Outlet => vec![address::parent(address::parent(uri))],
            PlugKind::Slot => enclosures.map(|(enclosure, _)| enclosure.as_str()).chain([uri]).collect(),
        };
        let in_root = match property {
            "Manufacturer" => "Vendor",
            "Model" => "Product",
            other => other,
        };
        places.into_iter().find_map(|place| self.text(place, property)).or_else(|| self.text(ROOT, in_root))
    }

    /// Returns the version of the firmware of the manager that provides the service.
    #[must_use]
    pub fn firmware(&self) -> Option<&str> {
        let linked =
            |uri: &str, pointer: &str| self.tree.get(uri).map(|resource| address::linked(resource, pointer));
        let managers = [linked(ROOT, "/Links/ManagerProvidingService"), linked(MANAGERS, "/Members")];
        self.text(managers.iter().flatten().flatten().next()?, "FirmwareVersion")
    }

    fn text(&self, uri: &str, property: &str) -> Option<&str> {
        self.tree.get(uri)?.get(property)?.as_str().map(str::trim).filter(|text| !text.is_empty())
    }

    /// Returns a sentence for each way in which the device will differ from the recording.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let mut tree = decoded(&self.tree);
        let plugs: Vec<String> = self.plugs.iter().map(|plug| address::from_path(&plug.address)).collect();
        let mut warnings = Vec::new();

        // Plugs whose power or reset types were not recorded.
        for (plug, uri) in self.plugs.iter().zip(&plugs) {
            let Some(resource) = tree.get(uri) else { continue };
            let name = &plug.name;
            if shown_power(resource).is_none() {
                let shown = resource.get(POWER_STATE).map_or_else(|| "missing".to_owned(), Value::to_string);
                warnings.push(format!("the PowerState of {name} is {shown}, so its plug starts as on"));
            }
            let reset = ListedAction::find(uri, resource, SYSTEM_RESET);
            if reset.is_some_and(|reset| reset.values(RESET_TYPE, &tree).is_none_or(|all| all.is_empty())) {
                let usual: Vec<&str> = usual_resets().iter().map(|reset| reset.name).collect();
                warnings.push(format!(
                    "{name} lists no reset types, so it takes {}; set `resets` in device.toml if it has others",
                    usual.join(", ")
                ));
            }
        }

        let added = gaps::fill(&mut tree, &plugs);
        if !added.is_empty() {
            warnings.push(format!("the device adds what the recording lacks: {}", added.join(", ")));
        }

        // Listed systems that are not plugs.
        let routes = ServiceRoutes::new(&tree, &plugs, None);
        let listed = tree.get(SYSTEMS).map(|list| address::linked(list, "/Members")).unwrap_or_default();
        for other in listed.iter().filter(|system| !plugs.contains(system)) {
            let name = address::last_segment(other);
            warnings.push(match (tree.contains_key(other), routes.followers.contains_key(other)) {
                (false, _) => {
                    format!("the system {name} is listed but was not recorded, so it is answered with 404")
                }
                (true, true) => {
                    format!("the system {name} takes no reset; it shows the power of its machine")
                }
                (true, false) => {
                    format!("the system {name} takes no reset; it keeps the power that was recorded")
                }
            });
        }

        // Plugs that a client cannot find.
        for (plug, uri) in self.plugs.iter().zip(&plugs) {
            let members = tree.get(address::parent(uri)).map(|list| address::linked(list, "/Members"));
            if members.is_some_and(|members| !members.iter().any(|member| member.eq_ignore_ascii_case(uri))) {
                warnings.push(format!(
                    "{} is not listed in its collection, so a client must be given its address, {}",
                    plug.name, plug.address
                ));
            }
        }

        // Features that the recorded service advertises, but that are not emulated.
        if tree.get(ROOT).is_some_and(|root| root["ProtocolFeaturesSupported"]["FilterQuery"] == true) {
            warnings.push("the query $filter is not emulated, so the root does not advertise it".to_owned());
        }
        if !routes.unplayed.is_empty() {
            let names: Vec<String> = routes.unplayed.into_iter().collect();
            warnings.push(format!(
                "these are listed but cannot be emulated, and get an error: {}",
                names.join(", ")
            ));
        }
        warnings
    }

    /// Returns the text of [`FILE`](Self::FILE), with one resource on each line so that two files can be
    /// compared.
    #[must_use]
    pub fn file(&self) -> String {
        let line =
            |(address, resource): (&String, &Value)| format!("{}:{resource}", Value::from(address.as_str()));
        format!("{{\n{}\n}}\n", self.tree.iter().map(line).collect::<Vec<_>>().join(",\n"))
    }

    /// Returns the tables `[plant]` and `[face.redfish]` of the description.
    #[must_use]
    pub fn tables(&self) -> String {
        let mut text = String::from("\n[plant]\nplugs = [\n");
        for plug in &self.plugs {
            let power = self.tree.get(&plug.address).and_then(shown_power).unwrap_or(Power::On);
            let _ = writeln!(text, "  {{ name = {}, power = \"{power}\" }},", quoted(&plug.name));
        }
        let _ = write!(text, "]\n\n[face.redfish]\nresources = {}\n", quoted(Self::FILE));
        for plug in self.plugs.iter().filter(|plug| plug.address != format!("{SYSTEMS}/{}", plug.name)) {
            let _ = writeln!(text, "addresses.{} = {}", quoted(&plug.name), quoted(&plug.address));
        }
        text
    }

    /// Returns the resources.
    pub fn into_inner(self) -> BTreeMap<String, Value> {
        self.tree
    }
}

/// Returns the resources by their decoded addresses, which is the form in which addresses are compared.
fn decoded(tree: &ResourceTree) -> ResourceTree {
    tree.iter().map(|(uri, resource)| (address::from_path(uri), resource.clone())).collect()
}

/// Returns the id of a resource, or a longer name if another plug has that id too, as the outlets of two PDUs may.
fn plug_name(uri: &str, plug_uris: &[&str]) -> String {
    // `parts` is the number of segments of the equipment's address that precede the id. For
    // `RackPDUs/2/Outlets/A1`, 0 gives `A1`, 1 gives `2-A1`, and 2 gives `RackPDUs-2-A1`.
    let name = |uri: &str, parts: usize| {
        let equipment = address::parent(address::parent(uri));
        let ancestors =
            address::below(equipment, ROOT).into_iter().flat_map(|path| path.rsplit('/')).take(parts);
        ancestors.fold(address::last_segment(uri).to_owned(), |name, part| format!("{part}-{name}"))
    };
    // The outlets of one PDU are all named in the same form.
    let (siblings, others): (Vec<&str>, Vec<&str>) =
        plug_uris.iter().partition(|other| address::parent(other) == address::parent(uri));
    let is_unique = |parts: &usize| {
        let taken: BTreeSet<String> = others.iter().map(|other| name(other, *parts)).collect();
        siblings.iter().all(|sibling| !taken.contains(&name(sibling, *parts)))
    };
    (0..3).find(is_unique).map_or_else(|| uri.to_owned(), |parts| name(uri, parts))
}
