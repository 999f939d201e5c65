//! Says which outlet powers which node, as far as a configuration shows it, for a caller that builds the cluster.

mod sbd;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use fencelab_cib::Element;
use fencelab_cib::hardware::HardwareKind;
use fencelab_fenced::cib::{ClusterOptions, DevicePlacement, FenceResource, RenamedOption};
use regex::regex;

pub use self::sbd::WiredSbd;
use crate::input::has_unread;
use crate::plugins::GluePlugin;
use crate::rules::{RuleContext, wired_race};
pub use crate::rules::{WiredRace, WiredRacer};
use crate::sbd::{SbdAgent, SbdSetup, WATCHDOG_AGENT};
use crate::setup::{DeviceCandidate, DeviceReach, HardwareUnit, TargetEvidence, plugin_hosts};
use crate::{CheckInput, ClusterTool};

/// The nodes and devices of a cluster. It holds secrets, so it cannot be printed.
#[derive(Default)]
pub struct ClusterWiring {
    /// The CIB. If it was made from a text, it lacks most ids.
    pub cib: Element,
    /// The text of corosync.conf.
    pub corosync: Option<String>,
    /// The nodes that run corosync.
    pub members: Vec<String>,
    /// The fence devices.
    pub devices: Vec<WiredDevice>,
    /// The properties that take effect in the cluster's version of Pacemaker, in the words that all versions know.
    pub properties: BTreeMap<String, String>,
    /// The properties whose rules cannot be evaluated.
    pub unknown_properties: Vec<String>,
    /// The settings of SBD, if it can reset a node.
    pub sbd: Option<WiredSbd>,
    /// The lines that may decide where services run and that were not applied, as a part of a sentence.
    pub unapplied_lines: Option<String>,
    /// Whether the input is a listing that leaves out the attributes of the nodes.
    pub lacks_node_attributes: bool,
    /// The place of the first utilization of a service, if the input leaves out the capacities of the nodes.
    pub utilization_without_capacities: Option<String>,
    /// The race after a split, if there are two nodes and both may fence.
    pub race: Option<WiredRace>,
    /// The program with which the cluster seems to be configured.
    pub tool: ClusterTool,
}

/// A fence device with its outlets.
#[derive(Clone)]
pub struct WiredDevice {
    /// The id of the resource.
    pub id: String,
    /// The name of its agent.
    pub agent: String,
    /// The kind of its hardware.
    pub hardware: HardwareKind,
    /// The metadata of its agent.
    pub metadata: String,
    /// All its options, or `None` if they depend on rules.
    pub options: Option<BTreeMap<String, String>>,
    /// What it switches for any node, or else for the names in its host list or map.
    pub outlets: Vec<WiredOutlet>,
    /// Whether it fences through SBD, and so switches nothing.
    pub is_of_sbd: bool,
    /// The option that lists the disks of SBD, and its separator.
    pub disk_option: Option<(&'static str, &'static str)>,
    /// The option in which a plugin of cluster-glue has its nodes.
    pub host_option: Option<&'static str>,
    /// Its `pcmk_delay_base` and its `pcmk_delay_max` in seconds, for each member that it may fence.
    pub delays: BTreeMap<String, (u32, u32)>,
}

/// Something that a device switches.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct WiredOutlet {
    /// The number of the piece of hardware. Several devices can have the same.
    pub unit: usize,
    /// Its host, which may have a port.
    pub address: Option<String>,
    /// The plug, unless the hardware controls only one machine.
    pub plug: Option<String>,
    /// The node that it powers. If the configuration uses it for several, this is the most likely one.
    pub node: Option<String>,
    /// Whether only the device itself knows that the outlet is that node's.
    pub is_guessed: bool,
}

/// The use of an outlet for a node.
struct OutletClaim<'a> {
    node: &'a str,
    candidate: &'a DeviceCandidate<'a>,
    unit: usize,
    plug: Option<&'a str>,
}

impl<'a> OutletClaim<'a> {
    fn outlet(&self) -> (usize, Option<&'a str>) {
        // Agents read 01 as 1.
        let is_number = |plug: &&str| plug.parse::<u32>().is_ok();
        (self.unit, self.plug.filter(is_number).map(|plug| plug.trim_start_matches('0')).or(self.plug))
    }

    /// Returns the outlet, which powers the node of `owner`.
    fn to_outlet(&self, owner: Option<&OutletClaim<'_>>) -> WiredOutlet {
        WiredOutlet {
            unit: self.unit,
            address: self.candidate.address.map(str::to_owned),
            plug: self.plug.map(str::to_owned),
            node: owner.map(|owner| owner.node.to_owned()),
            is_guessed: owner.is_some_and(|owner| owner.candidate.evidence == TargetEvidence::Assumed),
        }
    }

    /// Returns the signs that the outlet is the node's own, from the strongest.
    fn strength(&self) -> [bool; 4] {
        let candidate = self.candidate;
        [
            candidate.named_node == Some(self.node),
            candidate.evidence != TargetEvidence::Assumed,
            candidate.id().ends_with(self.node),
            !candidate.runs_on_target,
        ]
    }

    fn is_bmc(&self) -> bool {
        self.candidate.hardware == HardwareKind::Bmc && self.candidate.reach == DeviceReach::Fixed
    }
}

impl CheckInput {
    /// Returns the tool with which the cluster seems to be configured.
    #[must_use]
    pub fn likely_tool(&self) -> ClusterTool {
        self.tool.or(self.cib.as_ref().map(guess_tool)).unwrap_or_default()
    }
}

/// Returns the tool that has written a CIB, by the ids that each tool makes up and by the agents that only SUSE ships.
fn guess_tool(cib: &Element) -> ClusterTool {
    let has_id = |kind, fits: fn(&str) -> bool| cib.all(kind).iter().any(|element| fits(element.get("id")));
    if has_id("op", |id| id.contains("-interval-")) {
        return ClusterTool::Pcs;
    }

    let is_of_suse = |it: &&Element| it.get("provider") == "suse" || it.get("type").starts_with("external/");
    let is_of_crmsh = has_id("meta_attributes", |id| {
        ["rsc-options", "op-options", "build-resource-defaults"].contains(&id)
    }) || has_id("op", |id| regex!(r"-(?:monitor|start|stop)-\d+\w*$").is_match(id))
        || cib.all("primitive").iter().any(is_of_suse);
    if is_of_crmsh { ClusterTool::Crmsh } else { ClusterTool::Pcs }
}

impl ClusterWiring {
    /// Returns whether the input shows which nodes are online.
    #[must_use]
    pub fn has_status(&self) -> bool {
        self.cib.all("node_state").iter().any(|state| state.attribute("in_ccm").is_some())
    }

    pub(crate) fn from_input(input: &CheckInput) -> Self {
        Self {
            corosync: input.corosync.clone(),
            unapplied_lines: (!input.gaps.unapplied.is_empty())
                .then(|| crate::gaps::examples(&input.gaps.unapplied)),
            lacks_node_attributes: input.gaps.lacks_node_attributes,
            utilization_without_capacities: input.gaps.utilization_without_capacities.clone(),
            tool: input.likely_tool(),
            ..Self::default()
        }
    }

    pub(crate) fn add(&mut self, context: &RuleContext<'_>, sbd: &SbdSetup) {
        let setup = context.setup;
        self.cib = context.root.clone();
        // Pacemaker would refuse a rule that was not understood. `unapplied_lines` names it.
        self.cib
            .visit(&mut |it| it.children.retain(|child| child.name != "rsc_location" || !has_unread(child)));
        self.race = wired_race(context);
        self.members = setup.members().map(str::to_owned).collect();
        self.add_properties(&setup.cib.options);
        self.sbd = WiredSbd::new(sbd, &setup.cib);

        let other_names = other_names(context);
        let other_candidates = Vec::from_iter(other_names.iter().flat_map(|name| setup.candidates(name)));
        let mut units = Vec::new();
        let claims = list_claims(context, &mut units);
        let owners = choose_owners(&claims);
        for resource in &setup.cib.devices {
            let mut outlets = Vec::new();
            for claim in claims.iter().filter(|claim| claim.candidate.id() == resource.id) {
                outlets.push(claim.to_outlet(owners.get(&claim.outlet()).copied()));
            }
            if outlets.is_empty() {
                for candidate in other_candidates.iter().filter(|candidate| candidate.id() == resource.id) {
                    let claims = claims_of("", candidate, &mut units);
                    outlets.extend(claims.iter().map(|claim| claim.to_outlet(None)));
                }
            }
            outlets.sort();
            outlets.dedup();
            self.devices.push(WiredDevice::new(context, resource, outlets));
        }
    }

    fn add_properties(&mut self, options: &ClusterOptions) {
        for name in options.values.names() {
            let renamed = RenamedOption::ALL.into_iter().find(|it| it.old == name || it.new == name);
            if renamed.is_some_and(|option| options.name(option) != name) {
                continue;
            }

            let old_name = renamed.map_or(name, |option| option.old).to_owned();
            match options.values.get(name) {
                Ok(value) => self.properties.extend(value.map(|value| (old_name, value.to_owned()))),
                Err(_) => self.unknown_properties.push(name.to_owned()),
            }
        }
        if options.no_quorum_policy() == Ok("fence") {
            self.properties.insert("no-quorum-policy".to_owned(), "suicide".to_owned());
        }
    }
}

impl WiredDevice {
    fn new(context: &RuleContext<'_>, resource: &FenceResource, outlets: Vec<WiredOutlet>) -> Self {
        let agent = resource.agent.clone().unwrap_or_default();
        let mut options = plain_options(resource);
        if let Some(options) = &mut options
            && context.setup.ignored_delay_maps.contains(&resource.id)
        {
            options.remove("pcmk_delay_base");
        }

        let disk_option = SbdAgent::of(resource).map(SbdAgent::disk_option);
        let plugin = GluePlugin::find(&agent);
        let mut delays = BTreeMap::new();
        for plan in context.plans.iter().filter(|plan| context.setup.members().any(|it| it == plan.name)) {
            if let Some(candidate) = plan.candidate(&resource.id) {
                delays.insert(
                    plan.name.to_owned(),
                    candidate.device.delays(context.simulation.action, plan.name),
                );
            }
        }
        Self {
            delays,
            id: resource.id.clone(),
            hardware: plugin.map_or_else(|| HardwareKind::from_agent(&agent), |plugin| plugin.hardware),
            metadata: context.setup.metadata_text(&agent).to_owned(),
            is_of_sbd: disk_option.is_some() || agent == WATCHDOG_AGENT,
            disk_option,
            host_option: resource.device.as_ref().ok().and_then(plugin_hosts).map(|hosts| hosts.option),
            agent,
            options,
            outlets,
        }
    }
}

/// Returns the names that devices list, and that are not those of members.
fn other_names<'a>(context: &RuleContext<'a>) -> Vec<&'a str> {
    let mut names = Vec::new();
    for device in context.setup.cib.devices.iter().filter_map(|resource| resource.device.as_ref().ok()) {
        names.extend(device.host_list.iter().flatten().map(String::as_str));
        names.extend(device.host_map.iter().flat_map(|map| map.entries()).map(|(name, _)| name.as_str()));
        names.extend(plugin_hosts(device).into_iter().flat_map(|hosts| hosts.entries).map(|(name, _)| name));
    }
    names.retain(|name| !context.setup.members().any(|member| member.eq_ignore_ascii_case(name)));
    names.sort_unstable();
    names.dedup();
    names
}

/// Returns the options of a device if they can be read, and are the same on all nodes.
fn plain_options(resource: &FenceResource) -> Option<BTreeMap<String, String>> {
    let device = resource.device.as_ref().ok()?;
    let differs = |placement: &DevicePlacement| match placement {
        DevicePlacement::Allowed(placed) => placed.parameters != device.parameters,
        _ => false,
    };
    resource.options.all().ok().filter(|_| !resource.placements.values().any(differs))
}

fn list_claims<'a>(context: &RuleContext<'a>, units: &mut Vec<HardwareUnit<'a>>) -> Vec<OutletClaim<'a>> {
    let mut claims = Vec::new();
    for plan in context.plans.iter().filter(|plan| context.setup.members().any(|member| member == plan.name))
    {
        for candidate in &plan.candidates {
            claims.extend(claims_of(plan.name, candidate, units));
        }
    }
    claims
}

/// Returns the outlets that a device switches for a node. `units` has the hardware that is known so far.
fn claims_of<'a>(
    node: &'a str,
    candidate: &'a DeviceCandidate<'a>,
    units: &mut Vec<HardwareUnit<'a>>,
) -> Vec<OutletClaim<'a>> {
    let unit = units.iter().position(|unit| *unit == candidate.unit()).unwrap_or_else(|| {
        units.push(candidate.unit());
        units.len() - 1
    });
    let mut plugs = Vec::from_iter(candidate.plugs().into_iter().map(Some));
    if plugs.is_empty() {
        plugs.push(None);
    }
    plugs.into_iter().map(|plug| OutletClaim { node, candidate, unit, plug }).collect()
}

/// Gives each outlet to one node. A server has only one BMC.
fn choose_owners<'a, 'c>(
    claims: &'c [OutletClaim<'a>],
) -> BTreeMap<(usize, Option<&'a str>), &'c OutletClaim<'a>> {
    let mut ranked = Vec::from_iter(claims);
    ranked.sort_by_key(|claim| Reverse(claim.strength()));

    let mut owners = BTreeMap::<_, &OutletClaim<'_>>::new();
    for claim in ranked {
        let has_other_bmc = owners.values().any(|other| {
            other.node == claim.node && other.is_bmc() && other.candidate.address != claim.candidate.address
        });
        if !(claim.is_bmc() && has_other_bmc) {
            owners.entry(claim.outlet()).or_insert(claim);
        }
    }
    owners
}
