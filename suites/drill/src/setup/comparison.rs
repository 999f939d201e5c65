//! Compares the cluster that is booted with the one that was given.
//!
//! Both are taken apart into settings. One that only one of them has is a [`Difference`], unless this module lists it
//! as harmless. So whatever the setup drops without knowing it prevents a pass.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_cib::{Element, is_secret};
use fencelab_quorum::conf::ConfSection;

use super::cib::{DROPPED_PROPERTIES, REFERENCES};
use super::resources::{agent_of, is_remote_node};
use crate::cib_parts::is_plain;
use crate::difference::Difference;
use crate::wording::join_with_and;

const RESOURCES: [&str; 5] = ["bundle", "clone", "group", "primitive", "template"];
/// The other elements that own settings, each with its name in a sentence.
const OWNERS: [(&str, &str); 11] = [
    ("alerts", "the alerts"),
    ("crm_config", "the cluster"),
    ("fencing-level", "the fencing level"),
    ("node", "the node"),
    ("op_defaults", "the operation defaults"),
    ("rsc_colocation", "the constraint"),
    ("rsc_defaults", "the resource defaults"),
    ("rsc_location", "the constraint"),
    ("rsc_order", "the constraint"),
    ("rsc_ticket", "the constraint"),
    ("tag", "the tag"),
];
/// The attributes of an operation that only concern the real agent, or the time of a monitor.
const AGENT_ATTRIBUTES: [&str; 5] =
    ["OCF_CHECK_LEVEL", "depth", "interval-origin", "record-pending", "trace_ra"];
/// The options of a fence device that say where it is, how to log in, and where the agent's tools and logs are.
/// The emulated device has its own address, certificate and login.
const ACCESS_OPTIONS: &str = "api_path cipher cmd_prompt community hexadecimal_kg identity_file inet4_only \
    inet6_only ip_family ipmitool ipport key_file multicast_address notls passwd_method pve_node pve_node_auto \
    redfish-uri redfish_uri snmp_auth_prot snmp_priv_prot snmp_sec_level ssh_options ssl_insecure ssl_secure \
    sudo systems-uri systems_uri tls1.0 use_sudo userid";
/// The sections of corosync.conf that decide who is a member and who has quorum.
const COROSYNC_SECTIONS: [&str; 5] =
    ["totem", "totem.interface", "quorum", "quorum.device", "quorum.device.net"];
/// The options of those sections that concern addresses, encryption or corosync 2. They change no timeout or vote.
const NETWORK_OPTIONS: &str = "bindnetaddr broadcast crypto_cipher crypto_hash crypto_model force_ip_version host \
    ip_version key keyfile knet_transport mcastaddr mcastport nodeid port ringnumber rrp_mode secauth threads tls \
    transport ttl version vsftype";

/// An attribute or a pair in a CIB. One without a name stands for its owner itself.
#[derive(Clone, Debug, Default, Eq, Ord, PartialEq, PartialOrd)]
struct Setting<'a> {
    /// The name and the id of the resource, node, constraint or section that it belongs to.
    owner: (&'a str, &'a str),
    /// The elements between the owner and it.
    path: Vec<&'a str>,
    name: &'a str,
    value: &'a str,
}

/// What decides whether a setting may be missing.
struct CibComparison<'a> {
    /// The ids of the resources, tags and constraints that were not booted, and that need no sentence of their own.
    covered: BTreeSet<&'a str>,
    /// The names of the node attributes that a rule, a colocation or a level reads.
    used_attributes: BTreeSet<&'a str>,
    /// The names of the nodes that are booted.
    members: BTreeSet<&'a str>,
    /// The ids of the remote nodes.
    remote_nodes: BTreeSet<&'a str>,
}

/// Returns what the booted CIB lacks of the given one. The options of devices are compared where they are chosen.
pub(super) fn of_cib(given: &Element, booted: &Element) -> Vec<Difference> {
    let (given_settings, booted_settings) = (settings(given), settings(booted));
    let comparison = CibComparison::new(given, &booted_settings);

    let mut missing = BTreeMap::<_, BTreeSet<&str>>::new();
    for setting in given_settings.difference(&booted_settings).filter(|it| !comparison.is_harmless(it)) {
        missing.entry(setting.owner).or_default().insert(setting.name);
    }
    missing.into_iter().map(|(owner, names)| comparison.describe(owner, &names)).collect()
}

/// Returns whether an option of a fence device may be set, changed or removed for the emulated device.
pub(super) fn is_access_option(name: &str) -> bool {
    is_listed(ACCESS_OPTIONS, name) || is_secret(name) || name.ends_with("_path") || name.ends_with("_script")
}

/// Returns the difference of a device whose agent runs with other values of these options.
pub(super) fn of_options(id: &str, names: &[String]) -> Difference {
    let what = format!("The drill had to set or remove these options of {id}: {}.", join_with_and(names));
    Difference::new(what).with_advice(format!(
        "Correct {id} if it lacks an option that your device needs. Otherwise, choose an \
         emulated model that matches your device with --device {id}=DEVICE."
    ))
}

/// Returns the difference of a device that lacks these parts of a login.
pub(super) fn of_login(id: &str, names: &[String]) -> Difference {
    let names = join_with_and(names);
    Difference::new(format!("{id} lacks {names}, so the drill used the login of the emulated device."))
        .with_condition(format!("you give {id} a valid login"))
        .with_advice(format!("Set {names} on {id}."))
}

pub(super) fn of_remote_node(name: &str) -> Difference {
    Difference::new(format!(
        "The drill cannot boot the remote node {name}, so it did not test the loss of that node."
    ))
}

/// Returns what the booted corosync.conf lacks of the given one.
pub(super) fn of_corosync(given: &ConfSection, booted: &ConfSection) -> Option<Difference> {
    let mut missing = Vec::new();
    for path in COROSYNC_SECTIONS {
        let booted = Vec::from_iter(booted.sections(path).into_iter().flat_map(ConfSection::options));
        let given = given.sections(path).into_iter().flat_map(ConfSection::options);
        let lacking =
            given.filter(|option| !booted.contains(option) && !is_listed(NETWORK_OPTIONS, option.0));
        missing.extend(lacking.map(|(name, _)| format!("{path}.{name}")));
    }
    (!missing.is_empty())
        .then(|| Difference::new(format!("corosync ran without {}.", join_with_and(missing))))
}

impl<'a> CibComparison<'a> {
    fn new(given: &'a Element, booted: &BTreeSet<Setting<'a>>) -> Self {
        let booted_ids = BTreeSet::from_iter(booted.iter().map(|setting| setting.owner.1));
        let resources = RESOURCES.into_iter().chain(["tag"]).flat_map(|kind| given.all(kind));
        let left_out = Vec::from_iter(resources.filter(|it| !booted_ids.contains(it.get("id"))));
        let left_out_ids = BTreeSet::from_iter(left_out.iter().map(|it| it.get("id")));

        // The scheduler answers for a service that is not booted, and for the constraints on it.
        let is_service = |it: &&&Element| {
            let agent = agent_of(given, it);
            let is_empty = ["clone", "group"].contains(&it.name.as_str()) && it.all("primitive").is_empty();
            agent.get("class") != "stonith" && !is_remote_node(agent) && !is_empty
        };
        let mut covered = BTreeSet::from_iter(left_out.iter().filter(is_service).map(|it| it.get("id")));
        let constraints = given.all("constraints").into_iter().flat_map(|section| &section.children);
        for element in constraints.chain(given.all("tag")) {
            if element.name == "rsc_ticket" || references(element).any(|id| left_out_ids.contains(id)) {
                covered.insert(element.get("id"));
            }
        }

        let remote_nodes = left_out.iter().filter(|it| is_remote_node(agent_of(given, it)));
        Self {
            covered,
            members: booted.iter().filter(|it| it.owner.0 == "node").map(|it| it.owner.1).collect(),
            used_attributes: used_attributes(given),
            remote_nodes: remote_nodes.map(|it| it.get("id")).collect(),
        }
    }

    fn is_harmless(&self, setting: &Setting<'_>) -> bool {
        let Setting { owner: (kind, id), path, name, value } = setting;
        let is_pair = path.last() == Some(&"nvpair");
        match *kind {
            _ if *name == "description" => true,
            // The entry of a remote node, or of a guest, goes with its resource.
            "node" if !self.members.contains(id) || path.is_empty() => true,
            "node" => is_pair && !is_plain(name, value) && !self.used_attributes.contains(name),
            _ if self.covered.contains(id) => true,
            "crm_config" if DROPPED_PROPERTIES.contains(name) => true,
            // A dummy takes the place of the agent and its options.
            _ if path.is_empty() => RESOURCES.contains(kind) && ["class", "provider", "type"].contains(name),
            _ if RESOURCES.contains(kind) && path.contains(&"instance_attributes") => true,
            _ if path.contains(&"op") && AGENT_ATTRIBUTES.contains(name) => true,
            // These are notes of agents and people.
            _ => is_pair && !is_plain(name, value),
        }
    }

    fn describe(&self, (kind, id): (&str, &str), names: &BTreeSet<&str>) -> Difference {
        if self.remote_nodes.contains(id) {
            return of_remote_node(id);
        }

        let noun = OWNERS.iter().find(|(name, _)| *name == kind).map_or("the resource", |(_, noun)| noun);
        let owner = format!("{noun} {id}");
        Difference::new(if names.contains("") {
            format!("The drill ran without {}.", owner.trim_end())
        } else {
            format!("The drill ran without {} of {}.", join_with_and(names), owner.trim_end())
        })
    }
}

fn is_listed(list: &str, name: &str) -> bool {
    list.split_whitespace().any(|listed| listed == name)
}

/// Returns the ids of the resources and tags that a constraint or a tag names.
fn references(element: &Element) -> impl Iterator<Item = &str> {
    let members = ["resource_ref", "obj_ref"].into_iter().flat_map(|kind| element.all(kind));
    REFERENCES.iter().filter_map(|name| element.attribute(name)).chain(members.map(|member| member.get("id")))
}

fn used_attributes(given: &Element) -> BTreeSet<&str> {
    const READERS: [(&str, &str); 4] = [
        ("expression", "attribute"),
        ("fencing-level", "target-attribute"),
        ("rsc_colocation", "node-attribute"),
        ("rule", "score-attribute"),
    ];
    let names_in =
        |(kind, name)| given.all(kind).into_iter().filter_map(move |element| element.attribute(name));
    READERS.into_iter().flat_map(names_in).collect()
}

fn settings(cib: &Element) -> BTreeSet<Setting<'_>> {
    let mut all = BTreeSet::new();
    for section in cib.named("configuration").flat_map(|configuration| &configuration.children) {
        add_settings(section, Setting::default(), &mut all);
    }
    all
}

/// Adds the settings in an element. `place` has the owner and the path of its parent.
fn add_settings<'a>(element: &'a Element, mut place: Setting<'a>, all: &mut BTreeSet<Setting<'a>>) {
    let kind = element.name.as_str();
    if RESOURCES.contains(&kind) || OWNERS.iter().any(|(name, _)| *name == kind) {
        let id = element.attribute("uname").unwrap_or(element.get("id"));
        place = Setting { owner: (kind, id), ..Setting::default() };
        all.insert(place.clone());
    } else {
        place.path.push(kind);
        place.path.extend((kind == "op").then(|| element.get("name")));
    }

    if kind == "nvpair" && element.attribute("id-ref").is_none() {
        all.insert(Setting { name: element.get("name"), value: element.get("value"), ..place });
        return;
    }
    // Only in a reference does an id say something.
    let attributes = element.attributes.iter().filter(|(name, _)| name != "id" || kind.ends_with("_ref"));
    all.extend(attributes.map(|(name, value)| Setting { name, value, ..place.clone() }));
    element.children.iter().for_each(|child| add_settings(child, place.clone(), all));
}
