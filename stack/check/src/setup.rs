//! The configuration of a cluster, seen from the nodes that are to be fenced.

use std::collections::BTreeMap;
use std::net::Ipv6Addr;

use fencelab_fenced::FenceAction;
use fencelab_fenced::cib::{DevicePlacement, FenceResource, FencingCib, NodeKind};
use fencelab_fenced::device::{AgentCapabilities, Device, HostCheck};

use crate::agents::{AgentOptions, DescribedAgent, HardwareKind};

/// The metadata that is assumed for an agent that has none.
const USUAL_METADATA: &str = "<resource-agent><parameter name='port'/><action name='on'/><action name='off'/>\
                              <action name='reboot'/><action name='status'/><action name='list'/></resource-agent>";

/// The options that select what an agent switches, besides the address and the plug.
const SELECTORS: [&str; 17] = [
    "ipport",
    "switch",
    "target",
    "systems_uri",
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

/// The fencing configuration of a cluster, with the metadata of the agents that it uses.
pub(crate) struct ClusterSetup {
    pub(crate) cib: FencingCib,
    /// The agents that have metadata, with that metadata as the daemon reads it.
    agents: BTreeMap<String, (DescribedAgent, String)>,
}

/// The reason why a device may fence a node.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum TargetClaim {
    /// Its host list or host map names the node.
    Named,
    /// It accepts any node.
    AnyNode,
    /// Pacemaker asks the device.
    Asked,
}

/// A device as it would be used to fence one node.
#[derive(Clone)]
pub(crate) struct DeviceCandidate<'a> {
    pub(crate) resource: &'a FenceResource,
    pub(crate) device: &'a Device,
    pub(crate) options: AgentOptions<'a>,
    pub(crate) claim: TargetClaim,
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

impl ClusterSetup {
    pub(crate) fn new(cib: FencingCib, find_agent: &dyn Fn(&str) -> Option<DescribedAgent>) -> Self {
        let mut agents = BTreeMap::new();
        for name in cib.devices.iter().filter_map(|resource| resource.agent.as_deref()) {
            agents.entry(name.to_owned()).or_insert_with(|| find_agent(name));
        }
        let with_text = |(name, agent): (String, Option<DescribedAgent>)| {
            let text = agent.as_ref()?.metadata.to_xml().to_string();
            Some((name, (agent?, text)))
        };
        Self { cib, agents: agents.into_iter().filter_map(with_text).collect() }
    }

    pub(crate) fn agent(&self, name: &str) -> Option<&DescribedAgent> {
        self.agents.get(name).map(|(agent, _)| agent)
    }

    pub(crate) fn agents(&self) -> impl Iterator<Item = (&str, &DescribedAgent)> {
        self.agents.iter().map(|(name, (agent, _))| (name.as_str(), agent))
    }

    /// Returns what an agent prints as its metadata.
    pub(crate) fn metadata_text(&self, agent: &str) -> &str {
        self.agents.get(agent).map_or(USUAL_METADATA, |(_, text)| text)
    }

    pub(crate) fn options<'a>(&'a self, device: &'a Device) -> AgentOptions<'a> {
        AgentOptions { given: &device.parameters, metadata: self.agent(&device.agent).map(|it| &it.metadata) }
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
        let is_static = |device: &Device| {
            device.check(None) == HostCheck::StaticList
                && (device.host_check.is_some() || device.host_list.is_some() || device.host_map.is_some())
        };
        let may_fence = |device: &&Device| !is_static(device) || device.names(node);
        let placed = resource.placements.iter().filter_map(|(runner, placement)| match placement {
            DevicePlacement::Allowed(device) if may_fence(&&**device) => Some((runner.as_str(), &**device)),
            _ => None,
        });
        let (own, others): (Vec<_>, Vec<_>) = placed.partition(|(runner, _)| *runner == node);
        let device = others.iter().chain(&own).map(|(_, device)| *device).next();
        let device = device.or(resource.device.as_ref().ok().filter(may_fence))?;
        let metadata = AgentCapabilities::parse(self.metadata_text(&device.agent));
        let options = self.options(device);
        let passed = device.plug_parameter(metadata.as_ref()).map(|name| (name, device.plug(node)));
        let value = |names: &[&str]| {
            let given = names.iter().find_map(|name| device.parameters.get(*name).map(String::as_str));
            passed.filter(|(name, _)| names.contains(name)).map(|(_, plug)| plug).or(given)
        };
        let mut address = value(&["ip", "ipaddr"]);
        let mut plug = value(&["plug", "port"]);
        if options.takes("port_as_ip") {
            // Such an agent controls one machine, and uses the plug only as its address.
            address = plug.take().filter(|_| options.is_set("port_as_ip")).or(address);
        } else if options.metadata.is_some() && !options.takes("plug") && !options.takes("port") {
            plug = options.takes("nodename").then(|| options.explicit("nodename").unwrap_or(node));
        }
        let is_other_argument = |(name, _): &(&str, &str)| {
            !["ip", "ipaddr", "plug", "port"].contains(name)
                && !fencelab_cib::is_secret(name)
                && (options.metadata.is_none() || options.takes(name))
        };
        let mut argument = passed.filter(is_other_argument);
        if ["fence_mpath", "fence_scsi"].contains(&device.agent.as_str()) {
            // A reservation key overrides the plug.
            plug = value(&["key"]).or(plug);
        }
        if value(&["plug", "port"]).is_none() {
            plug = argument.take().map(|(_, value)| value).or(plug);
        }
        let claim = match device.check(metadata.as_ref()) {
            HostCheck::StaticList => TargetClaim::Named,
            HostCheck::None => TargetClaim::AnyNode,
            // The agent reports the state of the same machine, whichever node it is asked about.
            HostCheck::Status
                if [address, plug].iter().all(|it| *it != passed.map(|(_, plug)| plug) || it.is_none()) =>
            {
                TargetClaim::AnyNode
            }
            HostCheck::Status | HostCheck::DynamicList => TargetClaim::Asked,
        };
        Some(DeviceCandidate {
            resource,
            device,
            options,
            claim,
            hardware: HardwareKind::from_agent(&device.agent),
            runners: others.iter().map(|(runner, _)| *runner).collect(),
            runs_on_target: !own.is_empty(),
            address: address.map(extract_host),
            plug: plug.map(without_secret),
            argument,
        })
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
        .is_some_and(|it| it.parse::<Ipv6Addr>().is_ok());
    let has_port = host.split_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    if is_ipv6 || has_port { host } else { host_name(host) }
}

impl<'a> DeviceCandidate<'a> {
    pub(crate) fn id(&self) -> &'a str {
        &self.resource.id
    }

    pub(crate) fn unit(&self) -> HardwareUnit<'a> {
        let place = self.address.map_or_else(|| self.device.agent.clone(), str::to_lowercase);
        // A port that is left out equals the usual port, and one device is reached with several protocols.
        let default_port =
            self.options.metadata.and_then(|it| it.parameters.get("ipport")?.default.as_deref());
        let selector = |name| {
            let passed = self.argument.filter(|(passed, _)| *passed == name).map(|(_, value)| value);
            let is_implied = |value| {
                name == "ipport" && Some(value) == default_port || name == "key" && Some(value) == self.plug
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
        let separator = self.options.explicit("plug_separator").filter(|it| !it.is_empty()).unwrap_or(",");
        self.plug.into_iter().flat_map(|plug| plug.split(separator)).map(str::trim).collect()
    }

    /// Returns the hardware and plug of each outlet that is switched. The list is empty if the options do not
    /// determine them.
    pub(crate) fn outlets(&self) -> Vec<(HardwareUnit<'a>, Option<&'a str>)> {
        if self.plug.is_none() && self.address.is_some() {
            return vec![(self.unit(), None)];
        }
        // Agents read 01 as 1.
        let number =
            |plug: &'a str| if plug.parse::<u32>().is_ok() { plug.trim_start_matches('0') } else { plug };
        self.plugs().into_iter().map(|plug| (self.unit(), Some(number(plug)))).collect()
    }
}
