//! Collects the resources that a dialogue shows, and fills in those that other clients need to get to a machine.
//!
//! An agent reads only what it needs: with `--systems-uri`, `fence_redfish` never asks for the root.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_player::redfish::exchange::{ROOT, ResetRequest};
use fencelab_player::redfish::is_about_logins;
use serde_json::{Value, json};

use crate::http::exchange::ParsedExchange;
use crate::note::{Certainty, LearnNote};
use fencelab_devices::PowerCommand;
use fencelab_devices::protocol::redfish::described::RESETS;

const ID: &str = "@odata.id";
const RESET: &str = "#ComputerSystem.Reset";
const ALLOWED: &str = "ResetType@Redfish.AllowableValues";
/// The values of `ResetType` that a made-up list has besides the recorded ones.
const USUAL: [&str; 3] = ["On", "ForceOff", "ForceRestart"];
/// The collections from which clients start, with the type of their members.
const COLLECTIONS: [(&str, &str); 3] =
    [("Systems", "ComputerSystem"), ("Chassis", "Chassis"), ("Managers", "Manager")];

/// The resources of a draft.
pub(super) struct DraftResources {
    pub(super) resources: BTreeMap<String, Value>,
    /// The addresses of those that no recording shows.
    made_up: BTreeSet<String>,
    /// The addresses of recorded systems to which a reset was added.
    extended: BTreeSet<String>,
    /// The addresses at which the device said that it has nothing.
    absent: BTreeSet<String>,
    /// All values of `ResetType`, if a system took one that no list has.
    pub(super) resets: Option<Vec<&'static str>>,
}

impl DraftResources {
    pub(super) fn new(exchanges: &[&ParsedExchange]) -> Self {
        let absent = exchanges
            .iter()
            .filter(|exchange| exchange.request.method == "GET" && exchange.response.status == 404);
        let mut draft = Self {
            resources: recorded(exchanges),
            made_up: BTreeSet::new(),
            extended: BTreeSet::new(),
            resets: None,
            absent: absent.map(|exchange| exchange.address().to_owned()).collect(),
        };
        let accepted = exchanges.iter().filter(|exchange| exchange.is_accepted());
        let resets: Vec<ResetRequest<'_>> = accepted.filter_map(|exchange| exchange.reset()).collect();
        resets
            .iter()
            .filter(|reset| is_member(reset.owner, "Systems"))
            .for_each(|reset| draft.add_reset(reset, &resets));
        draft.add_reset_lists(&resets);
        draft.resets = draft.with_unlisted(&resets);
        let links = links(&draft.resources);
        COLLECTIONS.iter().for_each(|(name, kind)| draft.add_collection(name, kind, &links));
        draft.add_way_to_outlets();
        draft.add_root(exchanges);
        draft
    }

    /// Returns the number of resources that the recordings show.
    pub(super) fn recorded_count(&self) -> usize {
        self.resources.len() - self.made_up.len()
    }

    /// Returns the notes about what is not known.
    pub(super) fn notes(&self) -> Vec<LearnNote> {
        let mut dangling = links(&self.resources);
        dangling.retain(|link| {
            !self.resources.contains_key(link) && !self.absent.contains(link) && !is_about_logins(link)
        });
        let advice = "to read all resources, use `fencelab record --link redfish --crawl`";
        let lists = [
            (
                &self.made_up,
                "these resources were not recorded, so the draft makes them up \
                to let other clients find the machines",
            ),
            (
                &self.extended,
                "these systems accepted a reset type that they did not advertise, so the draft adds it",
            ),
            (&dangling, "these resources were not recorded, so the draft does not have them"),
        ];
        let note = |(addresses, words): (&BTreeSet<String>, &str)| {
            let names: Vec<&str> = addresses.iter().take(NAMES_SHOWN).map(String::as_str).collect();
            let more = if addresses.len() > names.len() {
                format!(" and {} more", addresses.len() - names.len())
            } else {
                String::new()
            };
            LearnNote::new(
                Certainty::Unknown,
                "resources",
                format!("{words}: {}{more}; {advice}", names.join(", ")),
            )
        };
        lists.into_iter().filter(|(addresses, _)| !addresses.is_empty()).map(note).collect()
    }

    /// Adds a resource of this type with the properties in `properties`, unless it was recorded or is known to be absent.
    fn make_up(&mut self, address: &str, kind: &str, properties: Value) {
        if self.resources.contains_key(address) || self.absent.contains(address) {
            return;
        }
        let mut resource = json!({ID: address, "@odata.type": format!("#{kind}.{kind}"), "Name": kind});
        if !kind.ends_with("Collection") {
            resource["@odata.type"] = format!("#{kind}.v1_0_0.{kind}").into();
            resource["Id"] = address.rsplit('/').next().into();
        }
        if let (Value::Object(fields), Value::Object(properties)) = (&mut resource, properties) {
            fields.extend(properties);
        }
        self.resources.insert(address.to_owned(), resource);
        self.made_up.insert(address.to_owned());
    }

    /// Makes sure that a system which took a reset exists, and lists the action.
    fn add_reset(&mut self, reset: &ResetRequest<'_>, all: &[ResetRequest<'_>]) {
        let power = if reset.command == Some(PowerCommand::On) { "Off" } else { "On" };
        self.make_up(reset.owner, "ComputerSystem", json!({"PowerState": power}));
        let Some(Value::Object(system)) = self.resources.get_mut(reset.owner) else { return };
        let Value::Object(actions) = system.entry("Actions").or_insert_with(|| json!({})) else { return };
        if !actions.contains_key(RESET) {
            actions.insert(
                RESET.to_owned(),
                json!({"target": reset.target, ALLOWED: reset_types(reset.owner, all)}),
            );
            if !self.made_up.contains(reset.owner) {
                self.extended.insert(reset.owner.to_owned());
            }
        }
    }

    /// Makes up the lists of reset types to which systems link, and which nobody read.
    fn add_reset_lists(&mut self, resets: &[ResetRequest<'_>]) {
        let list = |(address, system): (&String, &Value)| {
            let action = system.get("Actions")?.get(RESET)?;
            let types = action.get(ALLOWED).cloned().unwrap_or_else(|| reset_types(address, resets).into());
            Some((action.get("@Redfish.ActionInfo")?.as_str()?.trim_end_matches('/').to_owned(), types))
        };
        for (address, types) in self.resources.iter().filter_map(list).collect::<Vec<_>>() {
            let parameter = json!({"Name": "ResetType", "Required": true, "DataType": "String", "AllowableValues": types});
            self.make_up(&address, "ActionInfo", json!({"Parameters": [parameter]}));
        }
    }

    /// Returns the listed reset types together with the recorded ones, unless the lists have all of these.
    fn with_unlisted(&self, resets: &[ResetRequest<'_>]) -> Option<Vec<&'static str>> {
        let systems = format!("{ROOT}/Systems/");
        let below = self.resources.iter().filter(|(address, _)| address.starts_with(&systems));
        let lists = below.flat_map(|(_, resource)| {
            [&resource["Actions"][RESET][ALLOWED], &resource["Parameters"][0]["AllowableValues"]]
        });
        let mut known: BTreeSet<&str> =
            lists.filter_map(Value::as_array).flatten().filter_map(Value::as_str).collect();
        if known.is_empty() {
            known.extend(USUAL);
        }
        let listed = known.len();
        known.extend(
            resets.iter().filter(|reset| reset.owner.starts_with(&systems)).map(|reset| reset.kind.as_str()),
        );
        (known.len() > listed)
            .then(|| RESETS.iter().map(|reset| reset.name).filter(|name| known.contains(name)).collect())
    }

    /// Makes up a collection and its members, as far as a recorded resource is one of them or links to them.
    fn add_collection(&mut self, name: &str, kind: &str, links: &BTreeSet<String>) {
        let collection = format!("{ROOT}/{name}");
        let known = self
            .resources
            .keys()
            .chain(links)
            .filter(|address| is_member(address, name) && !self.absent.contains(*address));
        let members: BTreeSet<String> = known.cloned().collect();
        // Clients refuse a resource without the properties that its schema requires.
        let required = match kind {
            "Chassis" => json!({"ChassisType": "Other"}),
            "Manager" => json!({"ManagerType": "BMC"}),
            _ => Value::Null,
        };
        members.iter().for_each(|member| self.make_up(member, kind, required.clone()));
        if !members.is_empty() || links.contains(&collection) {
            let members: Vec<Value> = members.iter().map(|member| json!({ID: member})).collect();
            self.make_up(
                &collection,
                &format!("{kind}Collection"),
                json!({"Members@odata.count": members.len(), "Members": members}),
            );
        }
    }

    /// Makes up what lies between the root and the outlets of a PDU, from the outlets upwards.
    fn add_way_to_outlets(&mut self) {
        let equipment = format!("{ROOT}/PowerEquipment/");
        let is_outlet = |address: &&String| {
            address
                .strip_prefix(&equipment)
                .is_some_and(|rest| matches!(rest.split('/').collect::<Vec<_>>()[..], [_, _, "Outlets", _]))
        };
        let mut level: Vec<String> = self.resources.keys().filter(is_outlet).cloned().collect();
        for kind in ["OutletCollection", "PowerDistribution", "PowerDistributionCollection", "PowerEquipment"]
        {
            let mut parents: BTreeMap<&str, serde_json::Map<String, Value>> = BTreeMap::new();
            for (address, (parent, name)) in
                level.iter().filter_map(|address| Some((address, address.rsplit_once('/')?)))
            {
                parents.entry(parent).or_default().insert(name.to_owned(), json!({ID: address}));
            }
            for (parent, children) in &parents {
                let members = json!({"Members@odata.count": children.len(), "Members": Vec::from_iter(children.values())});
                self.make_up(
                    parent,
                    kind,
                    if kind.ends_with("Collection") { members } else { children.clone().into() },
                );
            }
            level = parents.into_keys().map(str::to_owned).collect();
        }
    }

    fn add_root(&mut self, exchanges: &[&ParsedExchange]) {
        let is_login = |exchange: &&&ParsedExchange| {
            exchange.request.method == "POST"
                && exchange.is_accepted()
                && exchange.address().ends_with("/Sessions")
        };
        let usual = format!("{ROOT}/SessionService/Sessions");
        let sessions = exchanges.iter().find(is_login).map_or(usual.as_str(), |login| login.address());
        let mut root =
            json!({"Id": "RootService", "RedfishVersion": "1.0.0", "Links": {"Sessions": {ID: sessions}}});
        let read = self.resources.keys().filter_map(|address| address.strip_prefix(ROOT)?.strip_prefix('/'));
        // Every emulated service has these two.
        for name in read.filter(|name| !name.contains('/')).chain(["SessionService", "AccountService"]) {
            root[name] = json!({ID: format!("{ROOT}/{name}")});
        }
        self.make_up(ROOT, "ServiceRoot", root);
    }
}

/// How many addresses a note names.
const NAMES_SHOWN: usize = 12;

fn is_member(address: &str, collection: &str) -> bool {
    address.rsplit_once('/').is_some_and(|(parent, _)| parent == format!("{ROOT}/{collection}"))
}

fn reset_types(system: &str, resets: &[ResetRequest<'_>]) -> Vec<String> {
    let recorded = resets.iter().filter(|reset| reset.owner == system).map(|reset| reset.kind.as_str());
    BTreeSet::from_iter(recorded.chain(USUAL)).into_iter().map(str::to_owned).collect()
}

/// Returns each resource as it was first read. One that was never read by itself is taken from a query, or from another
/// resource in which it was expanded.
fn recorded(exchanges: &[&ParsedExchange]) -> BTreeMap<String, Value> {
    let mut resources = BTreeMap::new();
    let whole = exchanges.iter().filter_map(|exchange| Some((exchange.address(), exchange.resource()?)));
    let views: Vec<(&str, Value)> =
        exchanges.iter().filter_map(|exchange| Some((exchange.address(), exchange.view()?))).collect();
    for (address, resource) in whole {
        resources.entry(address.to_owned()).or_insert(resource);
    }
    for (address, view) in &views {
        resources.entry((*address).to_owned()).or_insert_with(|| view.clone());
        visit_links(view, &mut |address, inner| {
            if inner.get("Id").is_some() && !resources.contains_key(address) {
                resources.insert(address.to_owned(), inner.clone());
            }
        });
    }
    resources
}

fn links(resources: &BTreeMap<String, Value>) -> BTreeSet<String> {
    let mut found = Vec::new();
    resources
        .values()
        .for_each(|resource| visit_links(resource, &mut |address, _| found.push(address.to_owned())));
    found.into_iter().collect()
}

/// Calls `visit` with each object inside a value that names a resource of the service, and with that address.
fn visit_links(value: &Value, visit: &mut dyn FnMut(&str, &Value)) {
    let fields = value.as_object().into_iter().flat_map(|fields| fields.values());
    for inner in fields.chain(value.as_array().into_iter().flatten()) {
        if let Some(uri) = inner
            .get(ID)
            .and_then(Value::as_str)
            .filter(|uri| uri.starts_with(ROOT) && !uri.contains(['#', '?']))
        {
            visit(uri.trim_end_matches('/'), inner);
        }
        visit_links(inner, visit);
    }
}
