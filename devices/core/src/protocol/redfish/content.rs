//! The resources and routes with which every device of one description starts.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use serde_json::{Value, json};

use super::actions::POWER_STATE;
use super::address::{self, ACCOUNTS, CHASSIS, ROOT, ResourceTree, SESSION_SERVICE, link};
use super::described::{PlugKind, RedfishFace};
use super::routes::{self, ServiceRoutes};
use super::topology::{self, shown_power};
use super::{gaps, query, tree};
use crate::plant::Power;

/// The constant part of a Redfish service.
#[derive(Debug)]
pub(super) struct ServiceContent {
    pub(super) tree: Arc<ResourceTree>,
    pub(super) routes: ServiceRoutes,
    /// The address of each of the description's systems.
    pub(super) systems: Vec<String>,
    /// The addresses at which the case does not matter, by their spelling in small letters.
    by_lowercase: BTreeMap<String, String>,
}

/// The content of a description, once it was needed. A search makes thousands of devices from one description.
#[derive(Debug, Default)]
pub(crate) struct ContentCache(OnceLock<ServiceContent>);

impl Clone for ContentCache {
    /// Returns an empty cache, because a description is cloned to be changed.
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl RedfishFace {
    pub(super) fn content(&self) -> &ServiceContent {
        self.content.0.get_or_init(|| ServiceContent::new(self))
    }

    /// Returns whether a client has to choose between several plugs, or between systems that look like machines.
    #[must_use]
    pub fn needs_choice(&self) -> bool {
        let tree = &self.content().tree;
        let listed = tree.get(ROOT).and_then(|root| tree.get(&address::from_link(root.get("Systems")?)?));
        let members = listed.map(|list| address::linked(list, "/Members")).unwrap_or_default();
        let is_machine = |member: &&String| {
            tree.get(*member).is_none_or(|system| system.get("SystemType").is_none_or(|kind| kind != "OS"))
        };
        self.systems.iter().filter(|system| system.plug.is_some()).count() > 1
            || members.iter().filter(is_machine).count() > 1
    }
}

impl ServiceContent {
    fn new(face: &RedfishFace) -> Self {
        let systems: Vec<String> =
            face.systems.iter().map(|system| address::from_path(&system.address)).collect();
        let powered = face.systems.iter().zip(&systems).filter(|(system, _)| system.plug.is_some());
        let plugs: Vec<String> = powered.map(|(_, path)| path.clone()).collect();
        let mut tree = match &face.resources {
            Some(resources) => recorded(face, resources, &plugs),
            None => tree::described(face),
        };
        add_serial(face, &systems, &mut tree);
        add_chassis_readings(face, &plugs, &mut tree);
        let resets = (face.states_resets || face.resources.is_none()).then_some(face.resets.as_slice());
        let mut routes = ServiceRoutes::new(&tree, &plugs, resets);
        let ignores_case = face.provisioning.ignores_case;
        let resources = tree.keys().filter(|_| ignores_case || face.resources.is_some());
        let targets = routes.targets().filter(|_| ignores_case);
        let by_lowercase =
            resources.chain(targets).map(|path| (path.to_ascii_lowercase(), path.clone())).collect();
        // A board looks like a second machine, and only the description says that it is a part of the first.
        routes.followers.extend(face.boards.iter().map(|id| (format!("{}/{id}", address::SYSTEMS), vec![0])));
        Self { routes, tree: Arc::new(tree), systems, by_lowercase }
    }

    /// Returns the address that a request is for.
    pub(super) fn resolve(&self, target: &str) -> String {
        let path = self.spelled(address::from_target(target));
        query::only_member(&self.tree, target, &path).map_or(path, |member| self.spelled(member))
    }

    /// Returns the service's own spelling of an address. Some services ignore the case, and their own links rely on that.
    pub(super) fn spelled(&self, path: String) -> String {
        if self.by_lowercase.is_empty()
            || self.tree.contains_key(&path)
            || self.routes.find_action(&path).is_some()
        {
            return path;
        }
        self.by_lowercase.get(&path.to_ascii_lowercase()).cloned().unwrap_or(path)
    }
}

/// Returns the resources of a recording. Only the accounts and sessions are generated, because the service has to know them.
fn recorded(face: &RedfishFace, resources: &ResourceTree, plugs: &[String]) -> ResourceTree {
    let mut tree: ResourceTree =
        resources.iter().map(|(path, resource)| (address::from_path(path), resource.clone())).collect();
    gaps::fill(&mut tree, plugs);
    // The recorded sessions and accounts are removed. The first address is where the root advertises its
    // sessions.
    let mut live_collections = routes::session_addresses(&tree);
    let logins = tree::logins(face, &live_collections[0]);
    live_collections.push(ACCOUNTS.to_owned());
    tree.retain(|path, _| {
        !live_collections.iter().any(|list| path == list || address::below(path, list).is_some())
    });
    for (path, resource) in tree::by_address(logins) {
        tree.entry(path).or_insert(resource);
    }
    if let Some(Value::Object(service)) = tree.get_mut(SESSION_SERVICE) {
        service.entry("Sessions").or_insert_with(|| link(&live_collections[0]));
    }
    if let Some(root) = tree.get_mut(ROOT) {
        query::limit_features(root);
    }
    tree
}

/// Gives the serial number to the systems and slots, and to the PDU of the outlets.
fn add_serial(face: &RedfishFace, systems: &[String], tree: &mut ResourceTree) {
    let Some(serial) = &face.serial else { return };
    for path in systems {
        let is_outlet = face.plug_kind == PlugKind::Outlet
            || tree.get(path).is_some_and(|resource| {
                !topology::is_system(path, resource) && !topology::is_chassis(path, resource)
            });
        // The PDU is two levels above an outlet, as in `RackPDUs/1/Outlets/A1`.
        let holder = if is_outlet { address::parent(address::parent(path)) } else { path };
        if let Some(Value::Object(holder)) = tree.get_mut(holder) {
            holder.insert("SerialNumber".to_owned(), serial.as_str().into());
        }
    }
}

/// Gives the chassis the power and the load that the description asks for.
fn add_chassis_readings(face: &RedfishFace, plugs: &[String], tree: &mut ResourceTree) {
    let is_off = plugs.iter().all(|plug| tree.get(plug).and_then(shown_power) == Some(Power::Off));
    let Some(Value::Object(chassis)) = tree.get_mut(&format!("{CHASSIS}/{}", face.chassis)) else { return };
    if face.chassis_power {
        chassis.entry(POWER_STATE).or_insert_with(|| if is_off { "Off" } else { "On" }.into());
    }
    if face.chassis_load {
        let uri = tree::meter(face);
        chassis.insert("EnvironmentMetrics".to_owned(), link(&uri));
        let kind = "EnvironmentMetrics.v1_3_0.EnvironmentMetrics";
        let more = json!({"PowerWatts": {"Reading": 0}});
        tree.insert(
            uri.clone(),
            tree::resource(&uri, kind, "EnvironmentMetrics", "Environment Metrics", more),
        );
    }
}
