//! The configuration of a cluster, seen from the nodes that are to be fenced.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv6Addr;

use fencelab_base::address::split_port;
use fencelab_fenced::FenceAction;
use fencelab_fenced::cib::{DevicePlacement, FenceResource, FencingCib, NodeKind};
use fencelab_fenced::device::{AgentCapabilities, Device, HostCheck};

use crate::agents::{self, AgentOptions, DescribedAgent, HardwareKind, MetadataOrigin, known_agent};
use crate::finding::join_with_and;
use crate::plugins::{GluePlugin, OptionRole, PluginHosts, agent_name};

/// The metadata that is assumed for an agent that has none.
const USUAL_METADATA: &str = "<resource-agent><parameter name='port'/><action name='on'/><action name='off'/>\
                              <action name='reboot'/><action name='status'/><action name='list'/></resource-agent>";

/// The options that select what an agent switches, besides the address and the plug.
const SELECTORS: [&str; 18] = [
    "ipport",
    "switch",
    "target",
    "systems_uri",
    "redfish_uri",
    "managed",
    "serial_device",
    "multicast_address",
    "key_file",
    "devices",
    "key",
    "uuid",
    "region",
    "zone",
    "project",
    "resourceGroup",
    "namespace",
    "status_file",
];

/// The agents that find a node by its name, and that the vendors' guides set up without a host list.
const BY_NAME: [&str; 6] =
    ["external/ec2", "external/sbd", "fence_azure_arm", "fence_gce", "fence_sbd", "fence_scsi"];

/// The fencing configuration of a cluster, with the metadata of the agents that it uses.
pub(crate) struct ClusterSetup {
    pub(crate) cib: FencingCib,
    /// The agents that have metadata, with that metadata as the daemon reads it.
    agents: BTreeMap<String, (DescribedAgent, String)>,
    /// The agents and options that the cluster uses, but that the installed release of the agent lacks.
    newer_options: BTreeSet<String>,
    /// The devices with a delay for each node, which this Pacemaker reads as no delay.
    pub(crate) ignored_delay_maps: Vec<String>,
}

/// The reason why a device may fence a node.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum TargetClaim {
    /// Its host list or host map names the node, or the option in which a plugin has its nodes.
    Named,
    /// It accepts any node.
    AnyNode,
    /// Pacemaker asks the device.
    Asked,
}

/// How certain it is that Pacemaker may use a device for a node.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum TargetEvidence {
    /// The configuration says so.
    Stated,
    /// The device is asked, and finds the node by its name, as the vendors' guides intend.
    Customary,
    /// The device is asked, and nothing shows what it will answer.
    Assumed,
}

/// The machines that a device can switch.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum DeviceReach {
    /// What it switches depends on the node that is to be fenced.
    EachNode,
    /// It switches the same machine, whichever node is to be fenced.
    Fixed,
    /// Its agent is not known.
    Unknown,
}

/// What an agent switches to fence one node.
struct SwitchedPlace<'a> {
    address: Option<&'a str>,
    plug: Option<&'a str>,
    argument: Option<(&'a str, &'a str)>,
    reach: DeviceReach,
}

/// A device as it would be used to fence one node.
#[derive(Clone)]
pub(crate) struct DeviceCandidate<'a> {
    pub(crate) resource: &'a FenceResource,
    pub(crate) device: &'a Device,
    pub(crate) options: AgentOptions<'a>,
    pub(crate) claim: TargetClaim,
    pub(crate) evidence: TargetEvidence,
    pub(crate) reach: DeviceReach,
    /// The node whose name is the plug. It may be another one than that which is to be fenced.
    pub(crate) named_node: Option<&'a str>,
    pub(crate) plugin: Option<GluePlugin>,
    pub(crate) hardware: HardwareKind,
    /// The nodes that can run it for this node, without the node itself.
    pub(crate) runners: Vec<&'a str>,
    pub(crate) runs_on_target: bool,
    pub(crate) address: Option<&'a str>,
    pub(crate) plug: Option<&'a str>,
    /// The name and value of the parameter that Pacemaker passes, if the device has a fixed plug besides it.
    argument: Option<(&'a str, &'a str)>,
}

/// The identity of one piece of hardware, which several resources can share. It may hold any option's value,
/// so it must not be printed.
#[derive(Clone, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct HardwareUnit<'a> {
    /// The address, or the agent if it has none.
    place: String,
    selectors: [Option<&'a str>; SELECTORS.len()],
}

impl HardwareUnit<'_> {
    /// Returns whether two units would be one if they had the same address.
    pub(crate) fn selects_like(&self, other: &Self) -> bool {
        self.selectors == other.selectors
    }
}

impl ClusterSetup {
    pub(crate) fn new(mut cib: FencingCib, find_agent: &dyn Fn(&str) -> Option<DescribedAgent>) -> Self {
        let mut agents = BTreeMap::new();
        for name in cib.devices.iter().filter_map(|resource| resource.agent.as_deref()) {
            agents.entry(name.to_owned()).or_insert_with(|| find_agent(name));
        }
        let mut newer_options = BTreeSet::new();
        // The cluster may have another release of an agent than this machine.
        let widened = |(name, agent): (String, Option<DescribedAgent>)| {
            let mut agent = agent?;
            if let Some(known) = known_agent(&name) {
                let users = cib.devices.iter().filter(|resource| resource.agent.as_ref() == Some(&name));
                let given = users.flat_map(|resource| resource.options.names());
                let newer =
                    given.filter(|option| known.metadata.takes(option) && !agent.metadata.takes(option));
                newer_options.extend(newer.map(|option| format!("{option} of {name}")));
                agent.metadata = agent.metadata.widened(known.metadata);
            }
            let text = agent.metadata.to_xml().to_string();
            Some((name, (agent, text)))
        };
        let agents = agents.into_iter().filter_map(widened).collect();
        let ignored_delay_maps = crate::version::drop_unknown_delay_maps(&mut cib);
        Self { cib, agents, newer_options, ignored_delay_maps }
    }

    pub(crate) fn agent(&self, name: &str) -> Option<&DescribedAgent> {
        self.agents.get(name).map(|(agent, _)| agent)
    }

    /// Returns remarks on the metadata that is not from an installed agent.
    pub(crate) fn remarks(&self) -> Vec<String> {
        let built_in = self.agents.iter().filter(|(_, (agent, _))| agent.origin == MetadataOrigin::BuiltIn);
        let built_in = join_with_and(built_in.map(|(name, _)| name));
        let newer = join_with_and(&self.newer_options);
        let mut remarks = Vec::new();
        if !built_in.is_empty() {
            remarks.push(format!("The metadata of {built_in} comes from fencelab's built-in tables."));
        }
        if !newer.is_empty() {
            remarks.push(format!(
                "The agents on this machine do not have {newer}, but other releases of fence-agents do."
            ));
        }
        remarks
    }

    /// Returns what an agent prints as its metadata.
    pub(crate) fn metadata_text(&self, agent: &str) -> &str {
        self.agents.get(agent).map_or(USUAL_METADATA, |(_, text)| text)
    }

    pub(crate) fn options<'a>(&'a self, device: &'a Device) -> AgentOptions<'a> {
        AgentOptions {
            given: &device.parameters,
            metadata: self.agent(agent_name(device)).map(|agent| &agent.metadata),
        }
    }

    /// Returns the nodes that run a fencer.
    pub(crate) fn members(&self) -> impl Iterator<Item = &str> {
        self.cib.nodes.iter().filter(|node| node.kind == NodeKind::Cluster).map(|node| node.name.as_str())
    }

    pub(crate) fn is_node(&self, name: &str) -> bool {
        self.cib.nodes.iter().any(|node| node.name.eq_ignore_ascii_case(name))
    }

    pub(crate) fn resource(&self, id: &str) -> Option<&FenceResource> {
        self.cib.devices.iter().find(|resource| resource.id == id)
    }

    /// Returns the devices that may fence a node, wherever they can run.
    pub(crate) fn candidates<'a>(&'a self, node: &'a str) -> Vec<DeviceCandidate<'a>> {
        self.cib.devices.iter().filter_map(|resource| self.candidate(resource, node)).collect()
    }

    /// Returns a resource as a candidate for a node, with the address and plug that its agent would use,
    /// unless it is not for that node.
    fn candidate<'a>(&'a self, resource: &'a FenceResource, node: &'a str) -> Option<DeviceCandidate<'a>> {
        // Find the nodes that can run it for this target. Its options can differ between nodes, so those on
        // another node are preferred to those on the target, and then to those of the resource itself.
        let is_static = |device: &Device| {
            device.check(None) == HostCheck::StaticList
                && (device.host_check.is_some() || device.host_list.is_some() || device.host_map.is_some())
        };
        let may_fence = |device: &&Device| !is_static(device) || device.names(node);
        let placed = resource.placements.iter().filter_map(|(runner, placement)| match placement {
            DevicePlacement::Allowed(device) if may_fence(&&**device) => Some((runner.as_str(), &**device)),
            _ => None,
        });
        let (on_target, others): (Vec<_>, Vec<_>) = placed.partition(|(runner, _)| *runner == node);
        let device = others.iter().chain(&on_target).map(|(_, device)| *device).next();
        let device = device.or(resource.device.as_ref().ok().filter(may_fence))?;
        let capabilities = AgentCapabilities::parse(self.metadata_text(&device.agent));
        let check = device.check(capabilities.as_ref());
        let plugin = GluePlugin::find(agent_name(device));
        // A plugin answers `list` with the nodes in one of its options.
        let hosts = match plugin {
            Some(plugin) if check == HostCheck::DynamicList => plugin.hosts(device),
            _ => None,
        };
        if let Some(hosts) = &hosts
            && hosts.entries.iter().all(|(name, _)| !name.eq_ignore_ascii_case(device.plug(node)))
        {
            return None;
        }
        // Find what it switches, and how certain it is that Pacemaker uses it for this node.
        let options = self.options(device);
        let place = match plugin {
            Some(plugin) => plugin_place(plugin, device, node),
            None => agent_place(device, options, device.plug_parameter(capabilities.as_ref()), node),
        };
        let claim = match check {
            HostCheck::StaticList => TargetClaim::Named,
            HostCheck::DynamicList if hosts.is_some() => TargetClaim::Named,
            HostCheck::None => TargetClaim::AnyNode,
            // The agent reports the state of the same machine, whichever node it is asked about.
            HostCheck::Status if place.reach == DeviceReach::Fixed => TargetClaim::AnyNode,
            HostCheck::Status | HostCheck::DynamicList => TargetClaim::Asked,
        };
        // A number is an outlet, even if a node has it as its name.
        let name = place.plug.filter(|plug| plug.parse::<u32>().is_err());
        let mut names = self.cib.nodes.iter().map(|listed| listed.name.as_str());
        let named_node = name.and_then(|plug| names.find(|name| name.eq_ignore_ascii_case(plug)));
        let evidence = match (claim, place.reach) {
            (TargetClaim::Named | TargetClaim::AnyNode, _) => TargetEvidence::Stated,
            (_, DeviceReach::Fixed) if named_node == Some(node) => TargetEvidence::Stated,
            (_, DeviceReach::EachNode) if finds_by_name(device) => TargetEvidence::Customary,
            _ => TargetEvidence::Assumed,
        };
        // A device whose fixed plug is named after another node, and that no other node can run, is not for
        // this one.
        let is_for_another =
            place.reach == DeviceReach::Fixed && named_node.is_some_and(|named| named != node);
        if evidence == TargetEvidence::Assumed && is_for_another && others.is_empty() {
            return None;
        }
        Some(DeviceCandidate {
            resource,
            device,
            options,
            claim,
            evidence,
            reach: place.reach,
            named_node,
            plugin,
            hardware: agents::hardware(device),
            runners: others.iter().map(|(runner, _)| *runner).collect(),
            runs_on_target: !on_target.is_empty(),
            address: place.address.map(extract_host),
            plug: place.plug.map(without_secret),
            argument: place.argument,
        })
    }
}

/// Returns whether a device's agent needs only the name of a node.
pub(crate) fn finds_by_name(device: &Device) -> bool {
    BY_NAME.contains(&agent_name(device))
}

/// Returns what a plugin switches. It gets the name of the node, and no plug.
fn plugin_place<'a>(plugin: GluePlugin, device: &'a Device, node: &'a str) -> SwitchedPlace<'a> {
    let fixed = plugin.value(device, OptionRole::Plug);
    let (plug, reach) = if fixed.is_some() || plugin.option(OptionRole::Host).is_some() {
        (fixed, DeviceReach::Fixed)
    } else {
        let mut entries = plugin.hosts(device).into_iter().flat_map(|hosts| hosts.entries);
        let mapped = entries.find(|(name, _)| name.eq_ignore_ascii_case(node)).and_then(|(_, plug)| plug);
        (mapped.or(Some(node)), DeviceReach::EachNode)
    };
    let address =
        plugin.value(device, OptionRole::Address).filter(|address| !extract_host(address).is_empty());
    SwitchedPlace { address, plug, argument: None, reach }
}

/// The value that an agent gets for one of its options.
#[derive(Clone, Copy)]
struct OptionValue<'a> {
    text: &'a str,
    /// Whether Pacemaker passes another value for each node.
    depends_on_node: bool,
}

/// Returns what an agent switches, if Pacemaker passes the node's plug in `parameter`.
///
/// The address and the plug each come from the device or from Pacemaker. Whether one of them depends on the
/// node decides the [`DeviceReach`].
fn agent_place<'a>(
    device: &'a Device,
    options: AgentOptions<'a>,
    parameter: Option<&'a str>,
    node: &'a str,
) -> SwitchedPlace<'a> {
    let passed = OptionValue { text: device.plug(node), depends_on_node: true };
    // The value of an option that has several names.
    let value = |names: &[&str]| {
        if parameter.is_some_and(|name| names.contains(&name)) {
            return Some(passed);
        }
        let given = names.iter().find_map(|name| device.parameters.get(*name))?;
        Some(OptionValue { text: given.as_str(), depends_on_node: false })
    };
    let mut address = value(&["ip", "ipaddr"]);
    let mut plug = value(&["plug", "port"]);
    if options.takes("port_as_ip") {
        // Such an agent controls one machine, and uses the plug only as its address.
        if options.is_set("port_as_ip") {
            address = plug.or(address);
        }
        plug = None;
    } else if options.metadata.is_some() && !options.takes("plug") && !options.takes("port") {
        // Such an agent has no plugs. If it takes `nodename`, that name selects the machine.
        plug = match options.explicit("nodename") {
            _ if !options.takes("nodename") => None,
            Some(name) => Some(OptionValue { text: name, depends_on_node: false }),
            None => Some(OptionValue { text: node, depends_on_node: true }),
        };
    }

    // `pcmk_host_argument` may name another option, such as `uuid`.
    let is_other_argument = |name: &&str| {
        !["ip", "ipaddr", "plug", "port"].contains(name)
            && !fencelab_cib::is_secret(name)
            && (options.metadata.is_none() || options.takes(name))
    };
    let mut argument = parameter.filter(is_other_argument);
    if ["fence_mpath", "fence_scsi"].contains(&device.agent.as_str()) {
        // A reservation key overrides the plug.
        plug = value(&["key"]).or(plug);
    }
    // Without a plug, the other parameter that Pacemaker passes takes its place.
    if value(&["plug", "port"]).is_none() && argument.is_some() {
        plug = Some(passed);
        argument = None;
    }
    let has_map = device.host_map.is_some() && parameter.is_some();
    let follows_node = argument.is_some() || address.iter().chain(&plug).any(|value| value.depends_on_node);
    // Without metadata, only a host map or a fixed plug shows what the agent switches.
    let reach = match (options.metadata, follows_node) {
        (None, true) if !has_map => DeviceReach::Unknown,
        (None, false) if plug.is_none() => DeviceReach::Unknown,
        (_, false) if address.or(plug).is_some() || options.takes("port_as_ip") => DeviceReach::Fixed,
        _ => DeviceReach::EachNode,
    };
    SwitchedPlace {
        address: address.map(|value| value.text),
        plug: plug.map(|value| value.text),
        argument: argument.map(|name| (name, passed.text)),
        reach,
    }
}

/// Cuts a plug before the `=` of a secret. A forgotten quote can put `password=…` after a plug.
fn without_secret(plug: &str) -> &str {
    let before =
        plug.match_indices('=').map(|(at, _)| &plug[..at]).find(|name| fencelab_cib::is_secret(name));
    before.unwrap_or(plug)
}

/// Returns the longest prefix of a text that can be a host name.
pub(crate) fn host_name(text: &str) -> &str {
    text.split(|c: char| !c.is_alphanumeric() && !"-._".contains(c)).next().unwrap_or_default()
}

/// Returns the host and port of an address. A URL or a typing error may put a password before it or after it.
fn extract_host(address: &str) -> &str {
    let rest = without_secret(address).split_whitespace().next().unwrap_or_default();
    let rest = rest.split_once("://").map_or(rest, |(_, rest)| rest).rsplit('@').next().unwrap_or_default();
    let host =
        rest.split(|c: char| !c.is_alphanumeric() && !"-._:[]%".contains(c)).next().unwrap_or_default();
    let is_ipv6 = host
        .trim_start_matches('[')
        .split([']', '%'])
        .next()
        .is_some_and(|address| address.parse::<Ipv6Addr>().is_ok());
    let has_port = matches!(split_port(host), Some((_, Some(_))));
    if is_ipv6 || has_port { host } else { host_name(host) }
}

impl<'a> DeviceCandidate<'a> {
    pub(crate) fn id(&self) -> &'a str {
        &self.resource.id
    }

    pub(crate) fn unit(&self) -> HardwareUnit<'a> {
        let place = self.address.map_or_else(|| agent_name(self.device).to_owned(), str::to_lowercase);
        // A port that is left out equals the usual port, and one device is reached with several protocols.
        let default_port =
            self.options.metadata.and_then(|metadata| metadata.parameters.get("ipport")?.default.as_deref());
        let selector = |name| {
            let passed = self.argument.filter(|(passed, _)| *passed == name).map(|(_, value)| value);
            let is_implied = |value| {
                // Only the path of a system selects a machine.
                name == "redfish_uri"
                    && (!str::contains(value, "/Systems/") || self.options.explicit("systems_uri").is_some())
                    || name == "ipport" && Some(value) == default_port
                    || name == "key" && Some(value) == self.plug
            };
            passed.or(self.options.explicit(name)).filter(|value| !is_implied(*value))
        };
        HardwareUnit { place, selectors: SELECTORS.map(selector) }
    }

    /// Returns the action that the agent gets for `off`, which is also the first half of a reboot by several
    /// devices.
    pub(crate) fn off_command(&self) -> String {
        self.device.command(FenceAction::Off).to_lowercase()
    }

    /// Returns the plugs of one call.
    pub(crate) fn plugs(&self) -> Vec<&'a str> {
        let separator =
            self.options.explicit("plug_separator").filter(|separator| !separator.is_empty()).unwrap_or(",");
        self.plug.into_iter().flat_map(|plug| plug.split(separator)).map(str::trim).collect()
    }

    /// Returns the nodes of a plugin, if Pacemaker takes them from there.
    pub(crate) fn hosts(&self) -> Option<PluginHosts<'a>> {
        plugin_hosts(self.device)
    }

    /// Returns the different plugs that the entries of its map give a node.
    pub(crate) fn mapped_plugs(&self, node: &str) -> Vec<&'a str> {
        let map_entries = self.device.host_map.iter().flat_map(|map| map.entries());
        let plugin_entries = self.hosts().into_iter().flat_map(|hosts| hosts.entries);
        let entries =
            map_entries.map(|(name, plug)| (name.as_str(), Some(plug.as_str()))).chain(plugin_entries);
        let node_entries = entries
            .filter(|(name, _)| self.reach == DeviceReach::EachNode && name.eq_ignore_ascii_case(node));
        Vec::from_iter(node_entries.filter_map(|(_, plug)| plug).collect::<BTreeSet<_>>())
    }

    /// Returns the name of the option that has the address.
    pub(crate) fn address_option(&self) -> &'static str {
        let usual = if self.device.parameters.contains_key("ipaddr") { "ipaddr" } else { "ip" };
        self.plugin.and_then(|plugin| plugin.option(OptionRole::Address)).unwrap_or(usual)
    }

    /// Returns the name of the option that fixes the plug, if the device has one.
    pub(crate) fn plug_option(&self) -> Option<&'static str> {
        let names = match self.plugin {
            Some(plugin) => Vec::from_iter(plugin.option(OptionRole::Plug)),
            None => vec!["key", "plug", "port", "nodename"],
        };
        names.into_iter().find(|name| self.plug.is_some() && self.device.parameters.contains_key(*name))
    }
}

/// Returns the nodes of a plugin, unless options of Pacemaker override them.
pub(crate) fn plugin_hosts(device: &Device) -> Option<PluginHosts<'_>> {
    let is_listed = device.host_list.is_none() && device.host_map.is_none() && device.host_check.is_none();
    if !is_listed && device.host_check != Some(HostCheck::DynamicList) {
        return None;
    }
    GluePlugin::find(agent_name(device))?.hosts(device)
}
