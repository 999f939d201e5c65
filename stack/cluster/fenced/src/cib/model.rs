//! The fencing configuration of a whole cluster.

use std::collections::BTreeMap;

use jiff::ZonedDateTime;

use super::document::CibDocument;
use super::location::{LocationIndex, LocationVerdict};
use super::nodes::{CibNode, NodeKind};
use super::operations;
use super::options::ClusterOptions;
use super::resources::{self, CibResource};
use super::values::AttributeValues;
use crate::device::{Device, possible_targets};
use crate::error::required_attribute;
use crate::topology::FencingTopology;
use crate::{ConfigError, ConfigProblem, Element, FenceAction, FencerConfig, UnreadableDevice};

/// The fencing configuration of a CIB, evaluated at one point in time.
#[derive(Clone, Debug)]
pub struct FencingCib {
    /// The options of the cluster.
    pub options: ClusterOptions,
    /// The nodes, including remote nodes and guests that only a resource defines.
    pub nodes: Vec<CibNode>,
    /// The resources of the class `stonith`, in the order of the document.
    pub devices: Vec<FenceResource>,
    /// The levels.
    pub topology: FencingTopology,
    /// Whether a rule about dates was evaluated, so that a later reading may differ.
    pub depends_on_time: bool,
}

/// A resource of the class `stonith`.
#[derive(Clone, Debug)]
pub struct FenceResource {
    /// Its id.
    pub id: String,
    /// Its type as it is written, such as `fence_ipmilan` or `external/ssh`, unless its template is missing.
    pub agent: Option<String>,
    /// Its options as they are written, without those that depend on a node. They may be secrets.
    pub options: AttributeValues,
    /// The device that these options describe, wherever it may run.
    pub device: Result<Device, ConfigError>,
    /// Its placement on each cluster node, by the name of the node.
    pub placements: BTreeMap<String, DevicePlacement>,
    /// The seconds that its operations allow for a monitor.
    operation_timeout: Result<u32, ConfigError>,
}

impl FenceResource {
    /// Returns the seconds within which the monitor of this device must end, for Pacemaker to start it and to keep it started.
    ///
    /// # Errors
    /// The timeout depends on something that cannot be evaluated.
    pub fn monitor_timeout(&self, device: &Device) -> Result<u32, ConfigError> {
        device.timeout(FenceAction::Monitor).map_or_else(|| self.operation_timeout.clone(), Ok)
    }
}

/// The answer to whether a node may use a device.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum DevicePlacement {
    /// The node may use it, with these options.
    Allowed(Box<Device>),
    /// The resource is stopped by its `target-role`.
    Disabled,
    /// The constraints with these ids forbid it. The health of the node counts as `node-health-strategy`.
    Banned(Vec<String>),
    /// The cluster is not symmetric, and no constraint allows it.
    NotOptedIn,
    /// The resource stands for the watchdog, and its agent is never run.
    Watchdog,
    /// Its options or constraints cannot be evaluated for the node.
    Unreadable(UnreadableDevice),
}

impl FencingCib {
    /// Reads a `cib` or `configuration` element. `now` is the time and the time zone for rules about dates.
    ///
    /// # Errors
    /// The element holds no configuration. All other errors are kept in the parts that they affect.
    pub fn read(root: &Element, now: &ZonedDateTime) -> Result<Self, ConfigError> {
        Self::evaluate(root, now, None)
    }

    /// Does what [`read`](Self::read) does, but places the devices only on one node, which need not be in the CIB yet.
    ///
    /// # Errors
    /// The element holds no configuration.
    pub fn read_for(root: &Element, now: &ZonedDateTime, node: &str) -> Result<Self, ConfigError> {
        Self::evaluate(root, now, Some(node))
    }

    fn evaluate(root: &Element, now: &ZonedDateTime, only_node: Option<&str>) -> Result<Self, ConfigError> {
        let configuration =
            [root].into_iter().chain(&root.children).find(|element| element.name == "configuration");
        let configuration =
            configuration.ok_or_else(|| ConfigProblem::Missing("a configuration").in_element(root))?;
        let document = CibDocument::new(configuration, now);
        let options = ClusterOptions::read(&document, root.get("crm_feature_set"));
        let primitives = resources::primitives(&document);
        let mut nodes = nodes(&document, &options, &primitives, root.attribute("dc-uuid"));
        if let Some(name) = only_node
            && !nodes.iter().any(|node| node.name.eq_ignore_ascii_case(name))
        {
            nodes.push(CibNode::unlisted(name, NodeKind::Cluster, &options));
        }
        let is_runner = |node: &&CibNode| match only_node {
            Some(name) => node.name.eq_ignore_ascii_case(name),
            None => node.kind == NodeKind::Cluster,
        };
        let reader = DeviceReader {
            document: &document,
            options: &options,
            locations: LocationIndex::from_document(&document, &primitives),
            runners: nodes.iter().filter(is_runner).collect(),
        };
        let devices = primitives.iter().filter_map(|resource| reader.read(resource)).collect();
        let topology = topology(&document);
        Ok(Self { options, nodes, devices, topology, depends_on_time: document.has_read_time() })
    }

    /// Returns the devices and levels of the daemon on a cluster node.
    #[must_use]
    pub fn configuration(&self, node: &str) -> FencerConfig {
        let mut configuration = FencerConfig { topology: self.topology.clone(), ..FencerConfig::default() };
        for FenceResource { id, placements, .. } in &self.devices {
            match placements.iter().find(|(name, _)| name.eq_ignore_ascii_case(node)) {
                Some((_, DevicePlacement::Allowed(device))) => {
                    configuration.devices.insert(id.clone(), (**device).clone());
                }
                Some((_, DevicePlacement::Unreadable(device))) => {
                    configuration.unreadable.insert(id.clone(), device.clone());
                }
                _ => {}
            }
        }
        configuration
    }
}

/// Returns the listed nodes, and the remote nodes and guests that resources define.
fn nodes<'a>(
    document: &CibDocument<'a>,
    options: &ClusterOptions,
    primitives: &[CibResource<'a>],
    coordinator: Option<&str>,
) -> Vec<CibNode> {
    let listed = document.entries("nodes", "node").into_iter();
    let mut nodes: Vec<_> =
        listed.filter_map(|element| CibNode::read(document, element, options, coordinator)).collect();
    for resource in primitives {
        let Some((name, kind)) = node_defined_by(resource) else { continue };
        match nodes.iter_mut().find(|node| node.name.eq_ignore_ascii_case(name)) {
            Some(node) if node.kind == NodeKind::Remote => node.kind = kind,
            Some(_) => {}
            None => nodes.push(CibNode::unlisted(name, kind, options)),
        }
    }
    nodes
}

/// Returns the name and kind of the remote node or guest that a resource defines, if it defines one.
fn node_defined_by<'a>(resource: &CibResource<'a>) -> Option<(&'a str, NodeKind)> {
    let element = resource.element;
    if let Ok(agent) = resource.agent()
        && agent.get("class") == "ocf"
        && agent.get("provider") == "pacemaker"
        && agent.get("type") == "remote"
    {
        return Some((element.attribute("id")?, NodeKind::Remote));
    }
    // Pacemaker looks for this name only in the resource itself, and ignores rules.
    let mut pairs = element.named("meta_attributes").flat_map(|set| set.named("nvpair"));
    let pair = pairs.find(|pair| pair.attribute("name") == Some("remote-node"))?;
    Some((pair.attribute("value")?, NodeKind::Guest))
}

fn topology(document: &CibDocument<'_>) -> FencingTopology {
    let mut topology = FencingTopology::default();
    for level in document.entries("fencing-topology", "fencing-level") {
        topology.add_element(level);
    }
    for node in document.entries("nodes", "node") {
        // Pacemaker follows no `id-ref` when it matches a level.
        for pair in node.named("instance_attributes").flat_map(|set| set.named("nvpair")) {
            if let [Some(node), Some(name), Some(value)] =
                [node.attribute("uname"), pair.attribute("name"), pair.attribute("value")]
            {
                topology.add_attribute(node, name, value);
            }
        }
    }
    topology
}

/// The context that turns a resource into a [`FenceResource`].
struct DeviceReader<'a, 'r> {
    document: &'r CibDocument<'a>,
    options: &'r ClusterOptions,
    locations: LocationIndex<'a>,
    /// The nodes for which the placement of each device is evaluated.
    runners: Vec<&'r CibNode>,
}

impl<'a> DeviceReader<'a, '_> {
    /// Reads a resource. Returns `None` if it is certainly not a fence device.
    fn read(&self, resource: &CibResource<'a>) -> Option<FenceResource> {
        let agent = resource.agent().ok();
        if let Some(agent) = agent
            && !agent.get("class").eq_ignore_ascii_case("stonith")
        {
            return None;
        }
        let placement = |node: &&CibNode| {
            let placement = self.placement(resource, node).unwrap_or_else(|error| {
                DevicePlacement::Unreadable(UnreadableDevice { error, targets: self.targets(resource, node) })
            });
            (node.name.clone(), placement)
        };
        Some(FenceResource {
            id: resource.element.attribute("id")?.to_owned(),
            agent: agent.and_then(|agent| agent.attribute("type")).map(str::to_owned),
            options: resource.parameters(self.document, None),
            device: self.device(resource, None),
            placements: self.runners.iter().map(placement).collect(),
            operation_timeout: operations::monitor_timeout(self.document, resource),
        })
    }

    fn placement(&self, resource: &CibResource<'a>, node: &CibNode) -> Result<DevicePlacement, ConfigError> {
        if resource.agent()?.attribute("type") == Some("fence_watchdog") {
            return Ok(DevicePlacement::Watchdog);
        }
        // An unreadable `target-role` is an error only if the constraints allow the device on this node.
        let is_disabled = resource.is_disabled(self.document);
        if is_disabled == Ok(true) {
            return Ok(DevicePlacement::Disabled);
        }
        Ok(match self.locations.permission(self.document, self.options, resource, node)? {
            LocationVerdict::Banned(constraints) => DevicePlacement::Banned(constraints),
            LocationVerdict::NotOptedIn => DevicePlacement::NotOptedIn,
            LocationVerdict::Allowed => {
                is_disabled?;
                DevicePlacement::Allowed(Box::new(self.device(resource, Some(&node.attributes))?))
            }
        })
    }

    fn device(
        &self,
        resource: &CibResource<'a>,
        node: Option<&AttributeValues>,
    ) -> Result<Device, ConfigError> {
        let mut agent = required_attribute(resource.agent()?, "type")?;
        let mut options = resource.parameters(self.document, node).all()?;
        // The plugins of Linux-HA are run through a wrapper.
        if !agent.starts_with("fence_") {
            options.insert("plugin".to_owned(), agent.to_owned());
            agent = "fence_legacy";
        }
        let meta = resource.meta(self.document, node);
        let provides_unfencing =
            meta.get("provides")?.is_some_and(|value| value.eq_ignore_ascii_case("unfencing"));
        Device::for_release(self.options.version.release, agent, &options, provides_unfencing)
            .map_err(|error| ConfigProblem::from(error).in_element(resource.element))
    }

    /// Returns the nodes that a device with unreadable options might be meant for, or `None` for any node.
    fn targets(&self, resource: &CibResource<'a>, node: &CibNode) -> Option<Vec<String>> {
        resource.agent().ok()?;
        let options = resource.parameters(self.document, Some(&node.attributes));
        let [check, list, map] =
            ["pcmk_host_check", "pcmk_host_list", "pcmk_host_map"].map(|name| options.get(name).ok());
        possible_targets(check?, list?, map?)
    }
}
