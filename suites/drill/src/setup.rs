//! Turns the user's files into a cluster that the harness can build.

mod addresses;
mod attributes;
mod cib;
mod comparison;
mod corosync;
mod delays;
mod device_options;
mod devices;
mod files;
mod forecast;
mod given;
mod installed_scheduler;
mod old_properties;
mod plugs;
mod resources;
mod sbd;
mod system;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_base::timeout::parse_seconds;
use fencelab_check::{CheckReport, ClusterTool, ClusterWiring, NodeReport, WiredRace};
use fencelab_cib::Element;
use fencelab_devices::DeviceSpec;

use self::addresses::{AddressBook, is_host_name};
use self::cib::DrillCib;
use self::corosync::{CorosyncSetup, Member};
use self::delays::{RandomDelays, WorstRace};
use self::devices::DeviceSetup;
pub(crate) use self::given::GivenCluster;
pub use self::installed_scheduler::InstalledScheduler;
use self::sbd::SbdPlan;
use self::system::NodeSystem;
use crate::DrillError;
use crate::cib_parts::entries;
use crate::difference::Difference;
use crate::harness::{ClusterBlueprint, MachinePlan};
use crate::inside::SBD_LIBRARY;
use crate::scheduler::Forecast;
use crate::service::Service;
use crate::wording::join_with_and;

const NODES: std::ops::RangeInclusive<usize> = 2..=5;
const SBD_AGENTS: [&str; 2] = ["fence_sbd", "fence_watchdog"];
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
    pub(crate) device: String,
    plug: Option<String>,
    pub(crate) node: String,
}

impl Display for Cable {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.plug {
            Some(plug) => write!(out, "{}:{plug}={}", self.device, self.node),
            None => write!(out, "{}={}", self.device, self.node),
        }
    }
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

/// A cluster with all that is needed to predict its failures, and if possible to run them.
#[derive(Clone, Debug)]
pub struct Drill {
    pub(crate) given: GivenCluster,
    /// The cluster to boot, or the reason why there is none.
    pub(crate) setup: Result<DrillSetup, DrillError>,
}

impl Drill {
    /// Prepares a drill, from what [`fencelab_check::read_wiring`] returns.
    ///
    /// # Errors
    /// An option does not fit the cluster.
    pub fn new(
        wiring: ClusterWiring,
        check: CheckReport,
        options: &SetupOptions,
    ) -> Result<Self, DrillError> {
        let mut given = GivenCluster::new(&wiring, &check, &options.system);
        let setup = DrillSetup::new(wiring, check, options);
        match &setup {
            Err(error @ DrillError::Usage(_)) => return Err(error.clone()),
            Ok(setup) => given.check.cluster.clone_from(&setup.check.cluster),
            Err(_) => {}
        }
        Ok(Self { given, setup })
    }
}

/// A cluster that is ready to be booted.
#[derive(Clone, Debug)]
pub struct DrillSetup {
    pub(crate) blueprint: ClusterBlueprint,
    /// The services that should run.
    pub(crate) services: Vec<Service>,
    /// The services for which only the scheduler answers.
    pub(crate) simulated: Vec<Service>,
    /// The services that do not run in the healthy cluster.
    pub(crate) idle: Vec<Service>,
    /// The CIB of the nodes, with its delays still random.
    cib: Element,
    random_delays: RandomDelays,
    /// The race after a split, if there are two nodes and both may fence.
    pub(crate) race: Option<WiredRace>,
    /// The worst draw of the random delays in that race, and the cluster that has it.
    pub(crate) worst_race: Option<WorstRace>,
    race_blueprint: Option<ClusterBlueprint>,
    pub(crate) tool: ClusterTool,
    /// What the scheduler has answered. It is empty until the drill has asked.
    pub(crate) forecast: Forecast,
    /// The watchdog timeout in seconds, if sbd has disks.
    pub(crate) disk_watchdog_seconds: Option<u32>,
    /// The cables that only the real devices know.
    pub(crate) guessed_cables: Vec<Cable>,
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
    /// The ids of the devices that fence through sbd.
    pub(crate) sbd_devices: Vec<String>,
    /// Sentences about what is harmless, and not as in the real cluster.
    pub(crate) remarks: Vec<String>,
    /// Sentences about the usual values that stand in for missing input. They are conditions of the verdict.
    pub(crate) assumptions: Vec<String>,
    /// What prevents a pass.
    pub(crate) differences: Vec<Difference>,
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

        let options = &mut options.clone();
        let with_other_plugs = plugs::use_proved(&mut wiring, &check, options);

        let mut given = cib::given_cib(&wiring);
        attributes::add_favourable(&mut given);
        let mut book = AddressBook::default();
        let listed = entries(&given, "nodes");
        let find_node = |name: &String| listed.iter().find(|node| node.get("uname") == name);
        let nodes = Vec::from_iter(wiring.members.iter().filter_map(find_node));
        let corosync = CorosyncSetup::new(wiring.corosync.as_deref(), &nodes, &mut book)?;
        check.cluster = check.cluster.or(corosync.cluster_name.clone());

        let links = corosync.members.iter().flat_map(|member| &member.links);
        let taken = Vec::from_iter(links.map(|(_, address)| *address));
        let mut devices = DeviceSetup::new(&wiring, options, &taken, &mut book)?;
        let sbd = plan_sbd(&wiring, &mut devices);

        let system = NodeSystem { root: options.system.clone() };
        let booted_devices = wiring.devices.iter().filter(|device| devices.options.contains_key(&device.id));
        let agents = BTreeSet::from_iter(booted_devices.map(|device| device.agent.clone()));
        require_programs(&system, &corosync, sbd.is_some(), &agents)?;

        let named_schema = wiring.cib.get("validate-with");
        let cib = DrillCib::new(&given, &corosync.members, &devices.options, &system.schema(named_schema));
        let differences = [
            sbd.iter().flat_map(|sbd| sbd.differences.clone()).collect(),
            devices.differences.clone(),
            cib.differences,
            comparison::of_cib(&given, &cib.root),
            Vec::from_iter(corosync.difference.clone()),
        ];

        let mut nodes = Vec::new();
        for member in &corosync.members {
            nodes.push(MachinePlan {
                name: member.name.clone(),
                addresses: node_addresses(member, &devices, &mut book),
                script: files::node_script(&member.name, corosync.arbiter.is_some(), sbd.as_ref()),
                replacements: replacements(&member.name, &agents, options, &system),
                power: devices.supplies.get(&member.name).cloned().unwrap_or_default(),
                has_sbd: sbd.is_some(),
            });
        }
        let members = corosync.members.iter().zip(&nodes);
        let node_kinds = members.map(|(member, node)| node_kind(member, node, &check, options)).collect();
        let deadtime = wiring.properties.get("dc-deadtime").and_then(|text| parse_seconds(text));

        Ok(Self {
            node_kinds,
            remarks: [cib.remarks, corosync.remarks.clone(), devices.remarks().collect()].concat(),
            assumptions: assumptions(&wiring, &corosync, &with_other_plugs),
            differences: differences.concat(),
            blueprint: ClusterBlueprint {
                system: options.system.clone(),
                nodes,
                arbiter: corosync.arbiter.map(files::arbiter),
                devices: devices.plans,
                files: files::for_all_nodes(&cib.root, &corosync.text, &book, sbd.as_ref()),
                boot_time: options.boot_time,
            },
            deadtime_seconds: deadtime.map_or(DEADTIME_SECONDS, f64::from),
            files: [("cib.xml", format!("{:#}", cib.root)), ("corosync.conf", corosync.text)],
            services: cib.services,
            simulated: cib.simulated,
            idle: Vec::new(),
            cib: cib.root,
            random_delays: RandomDelays::new(&wiring.devices),
            race: wiring.race.clone(),
            worst_race: None,
            race_blueprint: None,
            tool: wiring.tool,
            forecast: Forecast::default(),
            disk_watchdog_seconds: sbd.filter(SbdPlan::has_disks).map(|sbd| sbd.watchdog_seconds()),
            guessed_cables: guessed_cables(&wiring),
            sbd_devices: wiring.devices.iter().filter(|it| it.is_of_sbd).map(|it| it.id.clone()).collect(),
            check,
            agents,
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
    if wiring.sbd.is_some() && SBD_LIBRARY.is_empty() {
        return refuse(
            "the cluster uses SBD, which the drill supports only with glibc on x86-64 and AArch64".to_owned(),
        );
    }
    if !NODES.contains(&wiring.members.len()) {
        let (count, least, most) = (wiring.members.len(), NODES.start(), NODES.end());
        return refuse(format!("a drill supports {least} to {most} nodes, but the input lists {count}"));
    }
    match wiring.members.iter().find(|name| !is_host_name(name) || name.len() > 64) {
        Some(name) => refuse(format!("the node name `{name}` is not a valid host name")),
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
                return Err(DrillError::Usage(format!("no node has a fence device called {id}")));
            }
            None if !devices.any(|device| model.agents.contains(&device.agent)) => {
                let reason = format!(
                    "{} supports none of the cluster's fence agents; name the \
                     resource with --device RESOURCE=DEVICE",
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
                "the configuration does not use {}{plug} to fence any node; \
                 `fencelab check` shows the configured plugs",
                cable.device
            ))
        })?;

        let outlets = wiring.devices.iter_mut().flat_map(|device| &mut device.outlets);
        for outlet in outlets.filter(|outlet| outlet.unit == unit && outlet.plug == cable.plug) {
            outlet.node = Some(cable.node.clone());
            outlet.is_guessed = false;
        }
    }
    Ok(())
}

fn guessed_cables(wiring: &ClusterWiring) -> Vec<Cable> {
    let mut cables = Vec::new();
    for device in &wiring.devices {
        for outlet in device.outlets.iter().filter(|outlet| outlet.is_guessed) {
            let to_cable = |node| Cable { device: device.id.clone(), plug: outlet.plug.clone(), node };
            cables.extend(outlet.node.clone().map(to_cable));
        }
    }
    cables
}

/// Plans sbd, and adds the options of the devices that use it.
fn plan_sbd(wiring: &ClusterWiring, devices: &mut DeviceSetup) -> Option<SbdPlan> {
    let mut plan = SbdPlan::new(wiring.sbd.as_ref()?, &wiring.devices, &wiring.members);
    for device in wiring.devices.iter().filter(|device| device.is_of_sbd && device.options.is_some()) {
        devices.options.insert(device.id.clone(), plan.device_options(device));
    }
    Some(plan)
}

fn require_programs(
    system: &NodeSystem,
    corosync: &CorosyncSetup,
    has_sbd: bool,
    agents: &BTreeSet<String>,
) -> Result<(), DrillError> {
    let mut files = system::CLUSTER.to_vec();
    files.extend(corosync.arbiter.iter().flat_map(|_| system::QUORUM_DEVICE));
    files.extend(has_sbd.then_some(system::SBD));
    system.require(&files, &Vec::from_iter(agents.iter().map(String::as_str)))
}

fn assumptions(wiring: &ClusterWiring, corosync: &CorosyncSetup, with_other_plugs: &[String]) -> Vec<String> {
    let mut sentences = Vec::new();
    if !with_other_plugs.is_empty() {
        sentences.push(format!(
            "The emulated device cannot have the plugs of {}, so the drill used others. `fencelab check --probe` tests the real plugs.",
            join_with_and(with_other_plugs)
        ));
    }
    if !corosync.assumed.is_empty() {
        let assumed = join_with_and(&corosync.assumed);
        sentences.push(format!("Without a complete corosync.conf, the drill assumes {assumed}."));
    }
    if wiring.lacks_node_attributes {
        sentences.push(
            "Without the output of `pcs node attribute`, the drill assumes that no node is in standby."
                .to_owned(),
        );
    }
    sentences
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
        // We have no agents for SBD, and no plugins.
        let ours = agents
            .iter()
            .filter(|agent| agent.starts_with("fence_") && !SBD_AGENTS.contains(&agent.as_str()));
        replacements.extend(ours.map(|agent| (program.clone(), Path::new("/usr/sbin").join(agent))));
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

#[cfg(test)]
mod tests;
