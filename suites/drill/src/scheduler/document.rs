//! The CIB that the scheduler gets, and the node attributes in its status.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use fencelab_check::is_present;
use fencelab_cib::{Element, is_secret, is_true};

use super::failures::PastedFailure;
use super::placement::Placement;
use crate::cib_parts::{entries, is_plain};
use crate::difference::Difference;
use crate::service::{PROMOTION_SCORE, Service};
use crate::wording::join_with_and;

/// The attributes of Pacemaker itself, which would stop or fence a node of the drill.
const OWN_ATTRIBUTES: [&str; 4] = ["#feature-set", "probe_complete", "shutdown", "terminate"];
/// That of Pacemaker 2.0. The scheduler refuses one that is newer than itself, and reads fail counts by it.
const FEATURE_SET: &str = "3.1.0";

/// The user's CIB without its passwords. Its other options may still be private, so it is never printed or logged.
#[derive(Clone)]
pub(crate) struct GivenCib(Element);

impl fmt::Debug for GivenCib {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("GivenCib")
    }
}

impl GivenCib {
    /// `original` is the root of the CIB as it was read. `has_schema` says whether the nodes have its schema.
    pub(crate) fn new(mut cib: Element, original: &Element, has_schema: bool) -> Self {
        // A node attribute such as `hsm_token` only looks like a secret, if a constraint places services by it.
        let readers =
            [("expression", "attribute"), ("rule", "score-attribute"), ("rsc_colocation", "node-attribute")];
        let names = readers
            .iter()
            .flat_map(|(kind, name)| cib.all(kind).into_iter().map(|it| it.get(name).to_owned()));
        let needed = BTreeSet::from_iter(names);
        let may_stay = |name: &str| !is_secret(name) || needed.contains(name);
        cib.visit(&mut |set| set.children.retain(|it| it.name != "nvpair" || may_stay(it.get("name"))));

        // The scheduler needs an old schema to upgrade the CIB. With any, it validates the CIB after each action.
        let schema = original.get("validate-with");
        let is_old = ["pacemaker-1.", "pacemaker-2."].iter().any(|start| schema.starts_with(start));
        cib.set("validate-with", if is_old && has_schema { schema } else { "none" });

        let features = Some(original.get("crm_feature_set")).filter(|named| named.starts_with("3.0."));
        cib.set("crm_feature_set", features.unwrap_or(FEATURE_SET));
        Self(cib.with("have-quorum", 1).with("admin_epoch", 0).with("epoch", 1).with("num_updates", 0))
    }

    pub(super) fn has_resource(&self, id: &str) -> bool {
        ["primitive", "bundle"].iter().flat_map(|kind| self.0.all(kind)).any(|it| it.get("id") == id)
    }

    /// Returns the names of the remote nodes. A guest node is not among them, because it is lost with its host.
    pub(super) fn remote_nodes(&self) -> Vec<&str> {
        remote_nodes(&self.0)
    }

    /// Returns whether the status shows where the services run.
    pub(crate) fn shows_services(&self) -> bool {
        self.0.all("lrm_rsc_op").len() > PastedFailure::all(&self.0).len()
    }

    /// Returns the ids of the services in a primitive, group, clone or bundle.
    pub(crate) fn members_of(&self, id: &str) -> Vec<&str> {
        let resources = ["primitive", "group", "clone", "bundle"].iter().flat_map(|kind| self.0.all(kind));
        let named = resources.filter(|resource| resource.get("id") == id);
        named.flat_map(|it| it.all("primitive").into_iter().chain([it])).map(|it| it.get("id")).collect()
    }

    /// Returns the difference for the failed actions in the status whose effect the drill cannot work out.
    pub(crate) fn unapplied_failures(&self) -> Option<Difference> {
        self.unapplied(PastedFailure::all(&self.0))
    }

    /// Does the same without the failures of fence devices, which `check` reports by itself.
    pub(crate) fn unapplied_service_failures(&self) -> Option<Difference> {
        self.unapplied(
            PastedFailure::all(&self.0).into_iter().filter(PastedFailure::may_lead_to_fencing).collect(),
        )
    }

    fn unapplied(&self, mut failures: Vec<PastedFailure>) -> Option<Difference> {
        failures.retain(|failure| !failure.is_applied(&self.0));
        let names = join_with_and(failures.iter().map(PastedFailure::name));
        let what =
            format!("The status shows a failed action of {names}, and fencelab cannot apply its effect.");
        let advice =
            "Repair and clean up the failed resources, or pass the CIB as XML, from `cibadmin --query`.";
        (!failures.is_empty()).then(|| Difference::new(what).with_advice(advice))
    }

    /// Returns whether the whole cluster is in maintenance.
    pub(crate) fn is_in_maintenance(&self) -> bool {
        let mut properties = self.0.all("crm_config").into_iter().flat_map(|section| section.all("nvpair"));
        properties.any(|pair| pair.get("name") == "maintenance-mode" && pair.is("value"))
    }

    /// Returns the members that the status shows as offline.
    pub(crate) fn offline_nodes<'a>(&self, members: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
        let is_offline = |state: &Element| ["offline", "0"].contains(&state.get("crmd"));
        members.filter(|node| node_state(&self.0, node).is_some_and(is_offline)).collect()
    }

    /// Returns the difference for the members that are in maintenance, on which no dummy service starts.
    pub(crate) fn maintenance<'a>(&self, members: impl Iterator<Item = &'a str>) -> Option<Difference> {
        let nodes = Vec::from_iter(
            members.filter(|node| attribute(&self.0, node, "maintenance").is_some_and(is_true)),
        );
        let what = format!(
            "Pacemaker manages nothing on {}, because the node attribute `maintenance` is set.",
            join_with_and(&nodes)
        );
        (!nodes.is_empty()).then(|| Difference::in_input(what))
    }

    /// Returns the name of a failed action in a pasted status that may make Pacemaker fence a node.
    pub(crate) fn unreadable_failure(&self) -> Option<String> {
        PastedFailure::all(&self.0)
            .iter()
            .find(|failure| failure.may_lead_to_fencing())
            .map(PastedFailure::name)
    }

    /// Returns the CIB with its nodes as the status shows them. Services that it does not show can be started.
    pub(super) fn as_it_is(&self, members: &[&str], services: &[&Service], has_quorum: bool) -> Element {
        let mut cib = self.0.clone().with("have-quorum", u8::from(has_quorum));
        for member in BTreeSet::from_iter(members) {
            let Some(state) = node_state(&self.0, member) else { continue };
            bring_online(&mut cib, member);
            let [is_member, is_running] = ["in_ccm", "crmd"].map(|name| is_present(state.get(name)));
            let own = child(
                child(&mut cib, |it| it.name == "status", "status"),
                |it| it.get("uname") == *member,
                "node_state",
            );
            own.set("in_ccm", is_member);
            own.set("crmd", if is_running { "online" } else { "offline" });
            for name in ["join", "expected"] {
                own.set(name, state.attribute(name).unwrap_or(if is_running { "member" } else { "down" }));
            }
        }
        if !self.shows_services() {
            let promotable = services.iter().filter(|service| service.promoted_max.is_some());
            promotable.for_each(|service| complete_scores(&mut cib, members, service));
        }
        cib
    }

    /// Returns the CIB with all members online, its tickets granted, and promotion scores for each service without any.
    pub(super) fn while_all_is_well(&self, members: &[&str], services: &[&Service]) -> Element {
        let mut cib = self.0.clone();
        // The order of the states decides between equal nodes, and each tool lists the nodes in another order.
        for member in BTreeSet::from_iter(members) {
            bring_online(&mut cib, member);
            remove_attributes(&mut cib, member, |name| OWN_ATTRIBUTES.contains(&name));
        }
        grant_tickets(&mut cib);
        PastedFailure::all(&cib).iter().for_each(|failure| failure.apply(&mut cib));

        for service in services {
            for node in members {
                remove_attributes(&mut cib, node, |name| service.attributes.follows_role(name));
            }
            if service.promoted_max.is_some() {
                complete_scores(&mut cib, members, service);
            }
        }
        cib
    }
}

pub(super) fn remote_nodes(cib: &Element) -> Vec<&str> {
    let is_connection = |it: &&Element| it.get("provider") == "pacemaker" && it.get("type") == "remote";
    cib.all("primitive").into_iter().filter(is_connection).map(|it| it.get("id")).collect()
}

fn bring_online(cib: &mut Element, member: &str) {
    let nodes = entries(cib, "nodes");
    let id = nodes.iter().find(|node| node.get("uname") == member).and_then(|node| node.attribute("id"));
    let id = id.unwrap_or(member);
    cib.visit(&mut |node| {
        if node.name == "node" && node.get("uname") == member {
            node.set("id", id);
        }
    });

    let is_own = |it: &Element| it.name == "node_state" && it.get("uname") == member;
    let state = child(child(cib, |it| it.name == "status", "status"), is_own, "node_state");
    // Pacemaker 2.1.7 began to write times here, which earlier versions take for false.
    let online = [("in_ccm", "true"), ("crmd", "online"), ("join", "member"), ("expected", "member")];
    [("id", id), ("uname", member)]
        .into_iter()
        .chain(online)
        .for_each(|(name, value)| state.set(name, value));
}

fn grant_tickets(cib: &mut Element) {
    let names = Vec::from_iter(cib.all("rsc_ticket").iter().map(|it| it.get("ticket").to_owned()));
    for name in names {
        let tickets =
            child(child(cib, |it| it.name == "status", "status"), |it| it.name == "tickets", "tickets");
        if tickets.children.iter().all(|state| state.get("id") != name) {
            tickets.children.push(Element::new("ticket_state").with("id", name).with("granted", true));
        }
    }
}

/// Gives a promotion score to each member that lacks one, unless the real agent runs there and has set none.
fn complete_scores(cib: &mut Element, members: &[&str], service: &Service) {
    // Old versions added the number of the instance to the name.
    let name = service.score_attribute();
    let mut has_any = false;
    cib.visit(&mut |pair| {
        if pair.name == "nvpair" && pair.get("name").split(':').next() == Some(&name) {
            pair.set("name", &name);
            has_any = true;
        }
    });

    for node in members {
        if !has_any || !node_state(cib, node).is_some_and(|state| is_running(state, service)) {
            add_score(cib, node, service);
        }
    }
}

/// Returns whether the last action in the status of a node has left a service running.
fn is_running(state: &Element, service: &Service) -> bool {
    let histories = state.all("lrm_resource").into_iter();
    let own = histories.filter(|it| it.get("id").split(':').next() == Some(&service.id));
    let last = own.flat_map(|it| it.named("lrm_rsc_op")).max_by_key(|it| it.number::<i64>("call-id"));
    // These are the exit codes for a service that runs, and for one that is promoted.
    last.is_some_and(|it| it.get("operation") != "stop" && ["0", "8"].contains(&it.get("rc-code")))
}

/// Gives a node the score of a healthy instance, unless it has one. Returns whether it had none.
fn add_score(cib: &mut Element, node: &str, service: &Service) -> bool {
    let name = service.score_attribute();
    attribute(cib, node, &name).is_none() && set_attribute(cib, node, &name, &PROMOTION_SCORE.to_string())
}

/// Sets the attributes that the agents of the running services would. Returns whether any has changed.
pub(super) fn set_agent_attributes(cib: &mut Element, placement: &Placement, services: &[&Service]) -> bool {
    let mut has_changed = false;
    let nodes = Vec::from_iter(cib.all("node_state").iter().map(|state| state.get("uname").to_owned()));
    for service in services {
        for node in nodes.iter().filter(|node| !placement.runs_on_any(service, &[node])) {
            for (name, value) in &service.attributes.stopped {
                has_changed |= attribute(cib, node, name).is_some() && set_attribute(cib, node, name, value);
            }
        }
        for (node, is_promoted) in placement.instances(service) {
            let attributes = &service.attributes;
            let values = if is_promoted { &attributes.promoted } else { &attributes.started };
            for (name, value) in values {
                if attributes.follows_role(name) || attribute(cib, node, name).is_none() {
                    has_changed |= set_attribute(cib, node, name, value);
                }
            }
            // The node of a bundle's container exists only while that runs.
            let is_member = node_state(cib, node).is_some_and(|state| state.attribute("join").is_some());
            if service.promoted_max.is_some() && !is_member {
                has_changed |= add_score(cib, node, service);
            }
        }
    }
    has_changed
}

/// Sets the attributes by which Pacemaker remembers the unfencings of a transition. `crm_simulate` does not, so the
/// scheduler would unfence again and again, and restart the services each time.
///
/// `#digests-secure` stays unset. Under [`FEATURE_SET`] it ignores the `pcmk_*` options, which newer clusters heed.
pub(super) fn record_unfencings(cib: &mut Element, graph: &Element) {
    for unfencing in
        graph.all("attributes").into_iter().filter(|it| it.get("CRM_meta_stonith_action") == "on")
    {
        let node = unfencing.get("CRM_meta_on_node");
        set_attribute(cib, node, "#node-unfenced", "1");
        set_attribute(cib, node, "#digests-all", unfencing.get("CRM_meta_digests_all"));
    }
}

/// Returns the attributes in the status of each node. Of equal promotion scores, that of the promoted node is raised.
pub(super) fn start_attributes(
    cib: &Element,
    placement: &Placement,
    services: &[&Service],
) -> BTreeMap<String, Vec<(String, String)>> {
    let mut cib = cib.clone();
    for service in services {
        let name = service.score_attribute();
        for (node, _) in placement.instances(service).filter(|(_, is_promoted)| *is_promoted) {
            if let Some(score) = attribute(&cib, node, &name).and_then(|score| score.parse::<i32>().ok()) {
                set_attribute(&mut cib, node, &name, &score.saturating_add(1).to_string());
            }
        }
    }

    let pairs_of = |state: &Element| {
        let pairs = status_attributes(state).filter(|(name, value)| is_plain(name, value));
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    };
    cib.all("node_state").into_iter().map(|state| (state.get("uname").to_owned(), pairs_of(state))).collect()
}

pub(super) fn status_attributes(state: &Element) -> impl Iterator<Item = (&str, &str)> {
    let pairs = state.named("transient_attributes").flat_map(|sets| sets.all("nvpair"));
    pairs.map(|pair| (pair.get("name"), pair.get("value")))
}

fn node_state<'a>(cib: &'a Element, node: &str) -> Option<&'a Element> {
    cib.named("status").flat_map(|status| status.named("node_state")).find(|state| state.get("uname") == node)
}

/// Returns an attribute of a node. One in the status overrides a permanent one.
pub(super) fn attribute<'a>(cib: &'a Element, node: &str, name: &str) -> Option<&'a str> {
    let entries = cib.named("configuration").flat_map(|it| it.named("nodes")).flat_map(|it| &it.children);
    let permanent = entries.filter(|entry| entry.get("uname") == node).flat_map(|entry| entry.all("nvpair"));
    let permanent = permanent.map(|pair| (pair.get("name"), pair.get("value")));
    let mut pairs = node_state(cib, node).into_iter().flat_map(status_attributes).chain(permanent);
    pairs.find(|(other, _)| *other == name).map(|(_, value)| value)
}

/// Sets an attribute in the status of a node, and returns whether it has changed.
pub(super) fn set_attribute(cib: &mut Element, node: &str, name: &str, value: &str) -> bool {
    if attribute(cib, node, name) == Some(value) {
        return false;
    }

    let status = child(cib, |it| it.name == "status", "status");
    let Some(state) = status.children.iter_mut().find(|state| state.get("uname") == node) else {
        return false;
    };
    let id = state.get("id").to_owned();
    let sets = child(state, |it| it.name == "transient_attributes", "transient_attributes");
    sets.set("id", &id);
    let set = child(sets, |it| it.name == "instance_attributes", "instance_attributes");
    set.set("id", format!("status-{id}"));

    let pair = child(set, |pair| pair.get("name") == name, "nvpair");
    [("id", format!("status-{id}-{name}").as_str()), ("name", name), ("value", value)]
        .into_iter()
        .for_each(|(key, text)| pair.set(key, text));
    true
}

/// Removes attributes from the status of a node.
pub(super) fn remove_attributes(cib: &mut Element, node: &str, is_removed: impl Fn(&str) -> bool) {
    let status = child(cib, |it| it.name == "status", "status");
    for state in status.children.iter_mut().filter(|state| state.get("uname") == node) {
        state.visit(&mut |set| set.children.retain(|it| it.name != "nvpair" || !is_removed(it.get("name"))));
    }
}

/// Returns the first child that fits. If there is none, it adds one with this name.
fn child<'a>(owner: &'a mut Element, fits: impl Fn(&Element) -> bool, name: &str) -> &'a mut Element {
    let place = owner.children.iter().position(fits).unwrap_or_else(|| {
        owner.children.push(Element::new(name));
        owner.children.len() - 1
    });
    &mut owner.children[place]
}
