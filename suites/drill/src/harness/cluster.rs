//! A running cluster. It advances only while one of its methods waits.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::net::IpAddr;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use fencelab_devices::fault::Fault;
use fencelab_devices::{Credentials, Device};
use fencelab_serve::{BoundEndpoint, DeviceHandle, EndpointSecurity};
use fencelab_suites::StopHandle;
use tokio::runtime::{Builder, Runtime};

use super::hub::{self, Hub};
use super::journal::Journal;
use super::node::NodeProcess;
use super::power::NodePower;
use super::watchdog::{SelfFencing, Watchdog};
use super::{ClusterBlueprint, MachinePlan};
use crate::inside::{self, CommandOutput, NodeLayout, NodeRequest};
use crate::{DrillError, NodeChange, TimelineEntry};

/// How often the devices and the journal are read.
const TICK: Duration = Duration::from_millis(40);
/// How long a command on a node may take, in seconds.
const COMMAND_TIMEOUT: f64 = 150.0;
/// The names of the journal and of the folder of sbd's disks, in the memory of the hub.
const JOURNAL_FILE: &str = "journal";
const DISK_FOLDER: &str = "shared-disks";
/// The folder in which our own programs keep their flight recorders.
const FLIGHT_RECORDERS: &str = "/dev/shm/fencelab-0";

/// A node with its power.
struct Node {
    power: NodePower,
    state: NodeState,
    /// The watchdog of its present boot.
    watchdog: Option<Watchdog>,
}

enum NodeState {
    Off,
    /// It has power, and starts its daemons at this time.
    Booting(f64),
    Running {
        process: NodeProcess,
        is_hung: bool,
    },
}

/// Nodes, devices and their network. Dropping it ends them all.
pub struct Cluster<'a> {
    blueprint: &'a ClusterBlueprint,
    stop: &'a StopHandle,
    logs: PathBuf,
    journal: Journal,
    nodes: Vec<Node>,
    /// The nodes that are each cut off from all others.
    isolated: BTreeSet<usize>,
    dead_devices: BTreeSet<usize>,
    /// The longest time for which the machine has not let the harness run.
    pub(crate) longest_stall: Duration,
    devices: Vec<DeviceHandle>,
    _arbiter: Option<NodeProcess>,
    _endpoints: Vec<BoundEndpoint>,
    _runtime: Runtime,
    hub: Hub,
}

impl<'a> Cluster<'a> {
    /// Starts the devices and boots all nodes. Each node writes its logs into a folder below `logs`.
    pub fn boot(
        blueprint: &'a ClusterBlueprint,
        logs: &Path,
        stop: &'a StopHandle,
    ) -> Result<Self, DrillError> {
        fs::create_dir_all(logs)?;
        let logs = logs.canonicalize()?;
        let endpoints = blueprint.devices.iter().flat_map(|device| &device.endpoints);
        let hub = Hub::start(&Vec::from_iter(endpoints.map(|(_, address)| address.ip())))?;
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let (devices, endpoints) = serve_devices(blueprint, &hub, &runtime)?;

        let to_node = |plan: &MachinePlan| Node {
            power: NodePower::connect(&plan.power, &devices),
            state: NodeState::Off,
            watchdog: None,
        };
        fs::create_dir(hub.outer_path(DISK_FOLDER))?;
        let mut cluster = Self {
            blueprint,
            stop,
            journal: Journal::create(&hub.outer_path(JOURNAL_FILE))?,
            logs,
            nodes: blueprint.nodes.iter().map(to_node).collect(),
            isolated: BTreeSet::new(),
            dead_devices: BTreeSet::new(),
            longest_stall: Duration::ZERO,
            devices,
            _arbiter: None,
            _endpoints: endpoints,
            _runtime: runtime,
            hub,
        };

        if let Some(plan) = &blueprint.arbiter {
            cluster._arbiter = Some(cluster.start_machine(plan, blueprint.nodes.len(), &[])?);
        }
        for node in 0..blueprint.nodes.len() {
            cluster.start_node(node)?;
        }
        Ok(cluster)
    }

    /// Returns the seconds since the cluster was made.
    pub fn now(&self) -> f64 {
        self.journal.now()
    }

    pub(crate) fn timeline(&self) -> &[TimelineEntry] {
        &self.journal.entries
    }

    /// Returns the folder that has a folder of logs for each node.
    pub fn logs(&self) -> &Path {
        &self.logs
    }

    /// Renames the folder of the logs. The nodes go on writing into it.
    pub(crate) fn rename_logs(&mut self, name: &str) -> io::Result<()> {
        let new = self.logs.with_file_name(name);
        fs::rename(&self.logs, &new)?;
        self.logs = new;
        Ok(())
    }

    /// Returns whether a device is about to switch something off.
    pub(crate) fn is_switching_off(&self) -> bool {
        self.nodes.iter().any(|node| node.power.is_going_off())
    }

    /// Lets the cluster run until `is_done` or for `seconds`, and returns whether it is done.
    pub(crate) fn wait_until(
        &mut self,
        seconds: f64,
        mut is_done: impl FnMut(&Self) -> bool,
    ) -> Result<bool, DrillError> {
        let end = self.now() + seconds;
        while !is_done(self) {
            if self.now() >= end {
                return Ok(false);
            }
            self.tick()?;
        }
        Ok(true)
    }

    /// Lets the cluster run for a time.
    pub fn wait(&mut self, seconds: f64) -> Result<(), DrillError> {
        self.wait_until(seconds, |_| false).map(drop)
    }

    /// Runs a shell script on a node. It fails if the node does not run until the script has ended.
    pub fn run(&mut self, node: usize, script: &str) -> Result<CommandOutput, DrillError> {
        let NodeState::Running { process, is_hung: false } = &mut self.nodes[node].state else {
            return Ok(CommandOutput::default());
        };
        process.begin_script(script)?;

        let mut output = None;
        let has_ended = self.wait_until(COMMAND_TIMEOUT, |cluster| {
            let NodeState::Running { process, .. } = &cluster.nodes[node].state else { return true };
            output = process.take_output();
            output.is_some()
        })?;
        if !has_ended {
            let program = script.split_whitespace().next().unwrap_or_default();
            return Err(DrillError::Machine(format!("{program} did not finish within {COMMAND_TIMEOUT} s")));
        }
        Ok(output.unwrap_or_default())
    }

    /// Writes a file on a node. It may be larger than a script can be.
    pub(crate) fn write(&mut self, node: usize, path: &str, text: String) -> io::Result<()> {
        match &mut self.nodes[node].state {
            NodeState::Running { process, .. } => process.request(&NodeRequest::Write(path.into(), text)),
            _ => Err(io::Error::other("the node is not running")),
        }
    }

    /// Returns the words that make another program run a command on a node, or `None` if the node does not run.
    pub fn command_prefix(&self, node: usize) -> Option<Vec<String>> {
        let NodeState::Running { process, .. } = &self.nodes[node].state else { return None };
        let namespaces = [("user", "user"), ("mount", "mnt"), ("net", "net"), ("pid", "pid_for_children")];
        let options = namespaces.map(|(option, file)| format!("--{option}=/proc/{}/ns/{file}", process.id()));
        Some(["nsenter", "--preserve-credentials"].map(str::to_owned).into_iter().chain(options).collect())
    }

    /// Adds a change of a node to the timeline.
    pub(crate) fn record(&mut self, node: usize, change: NodeChange) -> io::Result<()> {
        self.journal.record(&self.blueprint.nodes[node].name, change, "")
    }

    /// Stops all processes of a node. It keeps its power.
    pub(crate) fn hang(&mut self, node: usize) -> io::Result<()> {
        if let NodeState::Running { process, is_hung } = &mut self.nodes[node].state {
            process.request(&NodeRequest::Freeze)?;
            *is_hung = true;
        }
        self.record(node, NodeChange::Hangs)
    }

    /// Lets the power of a node fail, and that of its BMC.
    pub(crate) fn cut_power(&mut self, node: usize) {
        self.nodes[node].power.cut();
    }

    /// Cuts a node off from the others, also in its later boots. All nodes still reach the devices and the arbiter.
    pub fn isolate(&mut self, node: usize) -> io::Result<()> {
        self.record(node, NodeChange::Isolated)?;
        self.isolated.insert(node);
        self.for_each_running_node(hub::block)
    }

    /// Undoes [`Self::isolate`].
    pub(crate) fn heal(&mut self) -> io::Result<()> {
        self.for_each_running_node(hub::unblock)?;
        std::mem::take(&mut self.isolated)
            .into_iter()
            .try_for_each(|node| self.record(node, NodeChange::Reconnected))
    }

    /// Makes all devices switch off later by this time.
    pub(crate) fn set_lag(&mut self, lag: Duration) {
        self.nodes.iter_mut().for_each(|node| node.power.lag = lag);
    }

    /// Makes the nodes go on for this time after sbd has asked for their reset.
    pub(crate) fn set_reset_lag(&mut self, lag: Duration) {
        for watchdog in self.nodes.iter_mut().filter_map(|node| node.watchdog.as_mut()) {
            watchdog.lag = lag.as_secs_f64();
        }
    }

    /// Makes a device stop answering. Its plugs stay as they are.
    pub(crate) fn kill_device(&mut self, device: usize) {
        self.dead_devices.insert(device);
    }

    /// Makes each read of sbd's disks fail, on all nodes.
    pub(crate) fn lose_disks(&mut self) -> io::Result<()> {
        for disk in fs::read_dir(self.hub.outer_path(DISK_FOLDER))? {
            let disk = disk?;
            if disk.file_type()?.is_file() {
                fs::File::create(disk.path())?;
            }
        }
        (0..self.nodes.len()).try_for_each(|node| self.record(node, NodeChange::DisksLost))
    }

    /// Replaces the faults of a device.
    pub fn set_faults(&self, device: usize, faults: Vec<Fault>) {
        self.devices[device].with(|device, _| device.set_faults(faults));
    }

    /// Calls a function with the process of each running node, and the addresses that it cannot reach.
    fn for_each_running_node(&self, change: fn(u32, &[IpAddr]) -> io::Result<()>) -> io::Result<()> {
        for (number, node) in self.nodes.iter().enumerate() {
            if let NodeState::Running { process, .. } = &node.state {
                change(process.id(), &self.unreachable_from(number))?;
            }
        }
        Ok(())
    }

    fn unreachable_from(&self, node: usize) -> Vec<IpAddr> {
        let is_cut_off =
            |other| other != node && (self.isolated.contains(&other) || self.isolated.contains(&node));
        let others = self.blueprint.nodes.iter().enumerate().filter(|(other, _)| is_cut_off(*other));
        others.flat_map(|(_, plan)| plan.addresses.iter().copied()).collect()
    }

    fn tick(&mut self) -> Result<(), DrillError> {
        let before = Instant::now();
        std::thread::sleep(TICK);
        self.longest_stall = self.longest_stall.max(before.elapsed().saturating_sub(TICK));
        if self.stop.is_requested() {
            return Err(DrillError::Interrupted);
        }

        self.journal.read()?;
        for node in 0..self.nodes.len() {
            self.follow_power(node)?;
        }
        self.update_devices();
        Ok(())
    }

    fn follow_power(&mut self, number: usize) -> Result<(), DrillError> {
        let now = self.now();
        let node = &mut self.nodes[number];
        let self_fencing = node.watchdog.as_mut().map(|watchdog| watchdog.poll(now)).transpose()?.flatten();
        if self_fencing == Some(SelfFencing::Off) {
            node.power.shut_down();
        }

        let is_hung = matches!(node.state, NodeState::Running { is_hung: true, .. });
        let news = node.power.take_commands(&self.devices, is_hung);
        let is_on = node.power.is_on();
        for device in news.ordered_off {
            let name = self.blueprint.devices[device].resources.join(",");
            self.journal.record(&self.blueprint.nodes[number].name, NodeChange::OffOrdered, &name)?;
        }

        if !is_on || news.is_reset || self_fencing.is_some() {
            self.switch_off(number, self_fencing.map_or("", SelfFencing::subject))?;
        }
        self.nodes[number].power.show(&self.devices);

        match self.nodes[number].state {
            NodeState::Off if is_on => {
                self.nodes[number].state =
                    NodeState::Booting(self.now() + self.blueprint.boot_time.as_secs_f64());
                Ok(self.record(number, NodeChange::PowerOn)?)
            }
            NodeState::Booting(until) if until <= self.now() => self.start_node(number),
            _ => Ok(()),
        }
    }

    /// `cause` is empty if a device has done it.
    fn switch_off(&mut self, node: usize, cause: &str) -> io::Result<()> {
        self.nodes[node].watchdog = None;
        match std::mem::replace(&mut self.nodes[node].state, NodeState::Off) {
            NodeState::Off => Ok(()),
            NodeState::Booting(_) => self.record(node, NodeChange::PowerOff),
            NodeState::Running { mut process, .. } => {
                process.request(&NodeRequest::Freeze)?;
                self.journal.record(&self.blueprint.nodes[node].name, NodeChange::PowerOff, cause)?;
                hub::disconnect(process.id())
            }
        }
    }

    /// Switches the devices themselves, and passes on the commands that the fault `wrong-plug` sends to the next one.
    fn update_devices(&self) {
        let mut silent = self.dead_devices.clone();
        silent.extend(self.nodes.iter().flat_map(|node| node.power.unpowered_devices()));

        for (number, handle) in self.devices.iter().enumerate() {
            let commands = handle.with(|device, _| {
                device.set_powered(!silent.contains(&number));
                device.take_neighbour_commands()
            });
            for command in commands {
                self.devices[(number + 1) % self.devices.len()]
                    .with(|next, _| next.apply_neighbour_command(&command));
            }
        }
    }

    fn start_node(&mut self, node: usize) -> Result<(), DrillError> {
        self.record(node, NodeChange::Booted)?;
        if self.blueprint.nodes[node].has_sbd {
            let [device, reset] = watchdog_files(node).map(|name| self.hub.outer_path(&name));
            self.nodes[node].watchdog = Some(Watchdog::create(&device, &reset)?);
        }
        let process = self.start_machine(&self.blueprint.nodes[node], node, &self.unreachable_from(node))?;
        self.nodes[node].state = NodeState::Running { process, is_hung: false };
        Ok(())
    }

    fn start_machine(
        &mut self,
        plan: &MachinePlan,
        number: usize,
        blocked: &[IpAddr],
    ) -> Result<NodeProcess, DrillError> {
        let layout = self.layout(plan, number)?;
        let mut process = NodeProcess::launch(self.hub.id())?;
        process.request(&NodeRequest::Prepare(layout)).map_err(|error| hub::refusal(&error.to_string()))?;

        self.hub.connect(process.id(), number, &plan.addresses)?;
        hub::block(process.id(), blocked)?;
        process.request(&NodeRequest::Start(plan.script.clone()))?;
        Ok(process)
    }

    fn layout(&self, plan: &MachinePlan, number: usize) -> io::Result<NodeLayout> {
        let logs = self.logs.join(&plan.name);
        fs::create_dir_all(&logs)?;
        let mut shared =
            vec![(logs.clone(), "/var/log".into()), (Hub::inner_path(JOURNAL_FILE), inside::JOURNAL.into())];
        if plan.has_sbd {
            let [device, reset] = watchdog_files(number);
            let files = [(DISK_FOLDER, inside::DISKS), (&device, inside::WATCHDOG), (&reset, inside::RESET)];
            shared.extend(files.map(|(name, path)| (Hub::inner_path(name), path.into())));
        }
        if !plan.replacements.is_empty() {
            let recorders = logs.join("flight-recorders");
            fs::DirBuilder::new().recursive(true).mode(0o700).create(&recorders)?;
            shared.push((recorders, FLIGHT_RECORDERS.into()));
        }

        Ok(NodeLayout {
            name: plan.name.clone(),
            disk: number,
            system: self.blueprint.system.clone(),
            shared,
            replacements: plan.replacements.clone(),
            files: self.blueprint.files.clone(),
            has_sbd: plan.has_sbd,
        })
    }
}

impl Drop for Cluster<'_> {
    fn drop(&mut self) {
        // No node should log the end of another.
        for node in &mut self.nodes {
            if let NodeState::Running { process, .. } = &mut node.state {
                let _ = process.request(&NodeRequest::Freeze);
            }
        }
    }
}

fn watchdog_files(node: usize) -> [String; 2] {
    ["watchdog", "reset"].map(|name| format!("{name}-{node}"))
}

fn serve_devices(
    blueprint: &ClusterBlueprint,
    hub: &Hub,
    runtime: &Runtime,
) -> io::Result<(Vec<DeviceHandle>, Vec<BoundEndpoint>)> {
    let _entered = runtime.enter();
    let (mut devices, mut endpoints) = (Vec::new(), Vec::new());
    for (seed, plan) in (1..).zip(&blueprint.devices) {
        let device = DeviceHandle::new(Device::new(plan.spec.clone(), &Credentials::default(), seed));
        for (face, address) in &plan.endpoints {
            let endpoint =
                BoundEndpoint::share_in(&hub.network, &device, *face, *address, &EndpointSecurity::default());
            let cannot_listen =
                |error| io::Error::other(format!("{} cannot listen on {address}: {error}", plan.spec.id));
            endpoints.push(endpoint.map_err(cannot_listen)?);
        }
        devices.push(device);
    }
    Ok((devices, endpoints))
}
