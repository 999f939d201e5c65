//! Turns the user's files into a cluster that the harness can build.

mod addresses;
mod cib;
mod corosync;
mod device_options;
mod devices;
mod files;
mod resources;
mod system;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_check::{CheckReport, ClusterWiring, NodeReport};
use fencelab_cib::Element;
use fencelab_devices::DeviceSpec;
use fencelab_fenced::device::parse_seconds;

use self::addresses::{AddressBook, is_host_name};
use self::cib::DrillCib;
use self::corosync::{CorosyncSetup, Member};
use self::devices::DeviceSetup;
use self::system::NodeSystem;
use crate::DrillError;
use crate::harness::{ClusterBlueprint, MachinePlan};
use crate::service::Service;

const NODES: std::ops::RangeInclusive<usize> = 2..=5;
/// The default of `dc-deadtime`, which Pacemaker also takes for a value that it cannot read.
const DEADTIME_SECONDS: f64 = 20.0;

/// How the nodes and devices of a drill are made.
#[derive(Clone, Debug)]
pub struct SetupOptions {
    /// The root of the system whose programs the nodes run.
    pub system: PathBuf,
    /// The emulated devices that list each agent.
    pub models: BTreeMap<String, Vec<Arc<DeviceSpec>>>,
    /// The devices that the user has chosen.
    pub chosen_models: Vec<ModelChoice>,
    /// The cables that are not as the configuration says.
    pub cables: Vec<Cable>,
    /// The time from the return of the power to the start of corosync.
    pub boot_time: Duration,
    /// The program that takes the place of all fence agents.
    pub agents: Option<PathBuf>,
    /// The program that takes the place of Pacemaker's fencing daemon, and the nodes on which it does.
    pub fencer: Option<(PathBuf, Vec<String>)>,
}

/// An emulated device that the user has chosen.
#[derive(Clone, Debug)]
pub struct ModelChoice {
    /// The resource that it stands for. Without one, it stands for all whose agents it lists.
    pub resource: Option<String>,
    /// The device.
    pub model: Arc<DeviceSpec>,
}

/// The node that a plug really powers. It is written as `DEVICE[:PLUG]=NODE`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Cable {
    device: String,
    plug: Option<String>,
    node: String,
}

impl FromStr for Cable {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (outlet, node) =
            text.rsplit_once('=').ok_or("write DEVICE:PLUG=NODE, or DEVICE=NODE for a BMC")?;
        let (device, plug) =
            outlet.split_once(':').map_or((outlet, None), |(device, plug)| (device, Some(plug)));
        Ok(Self { device: device.to_owned(), plug: plug.map(str::to_owned), node: node.to_owned() })
    }
}

/// A cluster that is ready to be drilled.
#[derive(Debug)]
pub struct DrillSetup {
    pub(crate) blueprint: ClusterBlueprint,
    /// The services that should run.
    pub(crate) services: Vec<Service>,
    /// What `check` says of the configuration.
    pub(crate) check: CheckReport,
    /// What distinguishes each node from the others, apart from its name.
    pub(crate) node_kinds: Vec<String>,
    /// How long a node that boots alone waits for the others.
    pub(crate) deadtime_seconds: f64,
    /// The CIB and the corosync.conf of the nodes, by the names of their files.
    pub(crate) files: [(&'static str, String); 2],
    /// The names of the agents.
    pub(crate) agents: BTreeSet<String>,
    /// Sentences about what is not as in the real cluster.
    pub(crate) remarks: Vec<String>,
    /// Sentences about what the input lacks. With any, the cluster cannot pass.
    pub(crate) gaps: Vec<String>,
}

impl DrillSetup {
    /// Prepares a drill, from what [`fencelab_check::read_wiring`] returns.
    ///
    /// # Errors
    /// The cluster cannot be drilled, or a package is missing.
    pub fn new(
        mut wiring: ClusterWiring,
        mut check: CheckReport,
        options: &SetupOptions,
    ) -> Result<Self, DrillError> {
        check_support(&wiring)?;
        check_names(&wiring, options)?;
        move_cables(&mut wiring, &options.cables)?;

        if check.pacemaker.as_ref().is_some_and(|pacemaker| pacemaker.version.starts_with('3')) {
            cib::use_old_property_names(&mut wiring.cib);
        }

        let mut book = AddressBook::default();
        let listed = cib::entries(&wiring.cib, "nodes");
        let find_node = |name: &String| listed.iter().find(|node| node.get("uname") == name);
        let nodes = Vec::from_iter(wiring.members.iter().filter_map(find_node));
        let corosync = CorosyncSetup::new(wiring.corosync.as_deref(), &nodes, &mut book)?;
        check.cluster = check.cluster.or(corosync.cluster_name.clone());
        let taken = Vec::from_iter(
            corosync.members.iter().flat_map(|member| &member.links).map(|(_, address)| *address),
        );
        let devices = DeviceSetup::new(&wiring.devices, options, &taken, &mut book)?;

        let system = NodeSystem { root: options.system.clone() };
        let agents = BTreeSet::from_iter(wiring.devices.iter().map(|device| device.agent.clone()));
        let quorum_device: &[_] = if corosync.arbiter.is_some() { &system::QUORUM_DEVICE } else { &[] };
        system.require(
            &[&system::CLUSTER, quorum_device].concat(),
            &Vec::from_iter(agents.iter().map(String::as_str)),
        )?;

        let schema = system.schema(wiring.cib.get("validate-with"));
        let cib = DrillCib::new(&wiring.cib, &corosync.members, &devices.options, &schema);
        let mut remarks = [cib.remarks, corosync.remarks.clone(), devices.remarks().collect()].concat();
        let mut gaps = [wiring.gaps.clone(), cib.gaps].concat();
        note_unread_constraints(&wiring.cib, &cib.services, &mut remarks, &mut gaps);

        let mut nodes = Vec::new();
        for member in &corosync.members {
            nodes.push(MachinePlan {
                name: member.name.clone(),
                addresses: node_addresses(member, &devices, &mut book),
                script: files::node_script(&member.name, corosync.arbiter.is_some()),
                replacements: replacements(&member.name, &agents, options, &system),
                power: devices.supplies.get(&member.name).cloned().unwrap_or_default(),
            });
        }
        let node_kinds = corosync
            .members
            .iter()
            .zip(&nodes)
            .map(|(member, node)| node_kind(member, node, &check, options));

        Ok(Self {
            node_kinds: node_kinds.collect(),
            blueprint: ClusterBlueprint {
                system: options.system.clone(),
                nodes,
                arbiter: corosync.arbiter.map(files::arbiter),
                devices: devices.plans,
                files: files::for_all_nodes(&cib.root, &corosync.text, &book),
                boot_time: options.boot_time,
            },
            deadtime_seconds: property(&wiring.cib, "dc-deadtime")
                .and_then(|text| parse_seconds(&text))
                .map_or(DEADTIME_SECONDS, f64::from),
            files: [("cib.xml", format!("{:#}", cib.root)), ("corosync.conf", corosync.text)],
            services: cib.services,
            check,
            agents,
            remarks,
            gaps,
        })
    }

    pub(crate) fn node_names(&self) -> impl Iterator<Item = &str> {
        self.blueprint.nodes.iter().map(|node| node.name.as_str())
    }

    pub(crate) fn node_number(&self, name: &str) -> Option<usize> {
        self.node_names().position(|other| other == name)
    }

    /// Returns the routes and times that `check` has found for a node.
    pub(crate) fn node_report(&self, name: &str) -> Option<&NodeReport> {
        self.check.nodes.iter().find(|node| node.name == name)
    }

    /// Returns the numbers of the emulated devices that a resource uses.
    pub(crate) fn devices_of(&self, resource: &str) -> Vec<usize> {
        let devices = self.blueprint.devices.iter().enumerate();
        devices
            .filter(|(_, device)| device.resources.iter().any(|id| id == resource))
            .map(|(number, _)| number)
            .collect()
    }
}

fn check_support(wiring: &ClusterWiring) -> Result<(), DrillError> {
    let refuse = |reason: String| Err(DrillError::Unsupported(reason));
    if wiring.uses_sbd || wiring.devices.iter().any(|device| device.agent.ends_with("sbd")) {
        return refuse(
            "it uses SBD, and the nodes of a drill have no watchdog; `fencelab check` reads its settings"
                .to_owned(),
        );
    }
    if !NODES.contains(&wiring.members.len()) {
        let (count, least, most) = (wiring.members.len(), NODES.start(), NODES.end());
        return refuse(format!("a drill runs {least} to {most} nodes, and the input lists {count}"));
    }
    match wiring.members.iter().find(|name| !is_host_name(name) || name.len() > 64) {
        Some(name) => refuse(format!("the node `{name}` cannot be a host name")),
        None => Ok(()),
    }
}

/// Refuses an option that names a node or a resource which the cluster lacks.
fn check_names(wiring: &ClusterWiring, options: &SetupOptions) -> Result<(), DrillError> {
    let fencer_nodes = options.fencer.iter().flat_map(|(_, nodes)| nodes);
    for node in fencer_nodes.chain(options.cables.iter().map(|cable| &cable.node)) {
        if !wiring.members.contains(node) {
            return Err(DrillError::Usage(format!(
                "there is no node {node}; the nodes are {}",
                wiring.members.join(", ")
            )));
        }
    }

    for ModelChoice { resource, model } in &options.chosen_models {
        let mut devices = wiring.devices.iter();
        match resource {
            Some(id) if !devices.any(|device| device.id == *id) => {
                return Err(DrillError::Usage(format!("there is no fence device {id} for any node")));
            }
            None if !devices.any(|device| model.agents.contains(&device.agent)) => {
                let reason = format!(
                    "{} lists none of the cluster's agents; write --device RESOURCE=DEVICE",
                    model.id
                );
                return Err(DrillError::Usage(reason));
            }
            _ => {}
        }
    }
    Ok(())
}

fn move_cables(wiring: &mut ClusterWiring, cables: &[Cable]) -> Result<(), DrillError> {
    for cable in cables {
        let named = wiring
            .devices
            .iter()
            .filter(|device| device.id == cable.device)
            .flat_map(|device| &device.outlets);
        let unit = named.filter(|outlet| outlet.plug == cable.plug).map(|outlet| outlet.unit).next();
        let unit = unit.ok_or_else(|| {
            let plug = cable.plug.as_ref().map(|plug| format!(":{plug}")).unwrap_or_default();
            DrillError::Usage(format!(
                "the configuration switches no {}{plug}; `fencelab check` shows its plugs",
                cable.device
            ))
        })?;

        let outlets = wiring.devices.iter_mut().flat_map(|device| &mut device.outlets);
        for outlet in outlets.filter(|outlet| outlet.unit == unit && outlet.plug == cable.plug) {
            outlet.node = Some(cable.node.clone());
        }
    }
    Ok(())
}

/// Says that the readers of texts skip the constraints between services. With priorities, those decide who wins a split.
fn note_unread_constraints(
    cib: &Element,
    services: &[Service],
    remarks: &mut Vec<String>,
    gaps: &mut Vec<String>,
) {
    if cib.attribute("epoch").is_some() || services.len() < 2 {
        return;
    }

    let has_priorities =
        property(cib, "priority-fencing-delay").is_some_and(|delay| parse_seconds(&delay) != Some(0));
    let notes = if has_priorities { gaps } else { remarks };
    notes
        .push("Orders and colocations are read only from a CIB, which `cibadmin --query` prints.".to_owned());
}

/// Returns the addresses of a node's links, and one more if a device has another version of IP.
fn node_addresses(member: &Member, devices: &DeviceSetup, book: &mut AddressBook) -> Vec<IpAddr> {
    let mut addresses = Vec::from_iter(member.links.iter().map(|(_, address)| *address));
    if !addresses.iter().any(IpAddr::is_ipv4) {
        addresses.push(book.spare());
    }
    let needs_ipv6 =
        devices.plans.iter().flat_map(|plan| &plan.endpoints).any(|(_, socket)| socket.is_ipv6());
    if needs_ipv6 && !addresses.iter().any(IpAddr::is_ipv6) {
        addresses.push(book.spare_ipv6());
    }
    addresses
}

fn replacements(
    node: &str,
    agents: &BTreeSet<String>,
    options: &SetupOptions,
    system: &NodeSystem,
) -> Vec<(PathBuf, PathBuf)> {
    let mut replacements = Vec::new();
    if let Some(program) = &options.agents {
        replacements.extend(agents.iter().map(|agent| (program.clone(), Path::new("/usr/sbin").join(agent))));
    }
    if let Some((program, _)) =
        options.fencer.as_ref().filter(|(_, nodes)| nodes.iter().any(|name| name == node))
    {
        replacements.push((program.clone(), system.fencer()));
    }
    replacements
}

/// Returns a text that is the same for nodes which are fenced alike.
fn node_kind(member: &Member, plan: &MachinePlan, check: &CheckReport, options: &SetupOptions) -> String {
    let report = check.nodes.iter().find(|node| node.name == member.name);
    let routes = report.iter().flat_map(|report| &report.routes);
    let routes = Vec::from_iter(
        routes.map(|route| Vec::from_iter(route.devices.iter().map(|it| (&it.agent, it.from.len())))),
    );
    let times = report.map(|report| (report.best_seconds, report.worst_seconds));

    let is_concerned = |finding: &&fencelab_check::CheckFinding| finding.nodes.contains(&member.name);
    let findings = Vec::from_iter(check.findings.iter().filter(is_concerned).map(|finding| finding.kind));
    let supplies = [plan.power.bmcs.len(), plan.power.managers.len(), plan.power.feeds.len()];
    let is_recabled = options.cables.iter().any(|cable| cable.node == member.name);
    format!("{:?}", (routes, times, findings, supplies, is_recabled, &member.votes, &plan.replacements))
}

fn property(cib: &Element, name: &str) -> Option<String> {
    let sets = Element::new("crm_config").with_children(cib::entries(cib, "crm_config"));
    resources::value(&sets, "cluster_property_set", name).map(str::to_owned)
}
