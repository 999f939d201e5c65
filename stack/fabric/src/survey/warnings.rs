//! Finds the settings that would spoil a measurement, each with the command that fixes it.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::cause::{WarningCause, WarningKind};
use super::{HostSurvey, NetworkEnd, PortSurvey, SharedNetwork, Subnet};

/// The locked memory that is enough for the longest messages between a few nodes.
const LOCKED_MEMORY_NEEDED: u64 = 64 << 20;

/// A setting that would spoil a measurement.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct SetupWarning {
    /// The host on which it is fixed.
    pub host: String,
    /// What identifies the problem in a comparison. Reports before format 1.13 lack it.
    #[serde(default)]
    pub(crate) cause: Option<WarningCause>,
    /// What is wrong.
    pub problem: String,
    /// How to fix it.
    pub fix: String,
}

impl SetupWarning {
    /// Returns whether two warnings are about the same problem on the same host, whatever their wording.
    pub(crate) fn is_same_problem(&self, other: &Self) -> bool {
        let has_same_cause = match (&self.cause, &other.cause) {
            (Some(cause), Some(other_cause)) => cause == other_cause,
            (Some(cause), None) => cause.matches_earlier_text(&other.problem),
            (None, Some(other_cause)) => other_cause.matches_earlier_text(&self.problem),
            (None, None) => self.problem == other.problem,
        };
        self.host == other.host && has_same_cause
    }
}

impl fmt::Display for SetupWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}. Fix: {}", self.host, self.problem, self.fix)
    }
}

/// The cause of a problem, its description, and its fix.
type Finding = (WarningCause, String, String);

/// Returns the warnings about some hosts and the networks between them, in the order of the hosts.
pub(crate) fn warnings(hosts: &[HostSurvey], networks: &[SharedNetwork]) -> Vec<SetupWarning> {
    let mut all = Vec::new();
    for (node, host) in hosts.iter().enumerate() {
        let mut found: Vec<Finding> = inactive_ports(host, hosts).chain(down_interfaces(host)).collect();
        let host_checks =
            [missing_adapter(host, hosts), missing_provider(host), locked_memory(host), governor(host)];
        found.extend(host_checks.into_iter().flatten());
        for network in networks {
            let Some(end) = network.ends.get(node) else { continue };
            let end_checks = [closed_device(host, end), different_interface(end, network)];
            found.extend(end_checks.into_iter().flatten());
            found.extend(slower_port(node, hosts, network).filter(|_| has_lost_lanes(host, end)));
            if let Some(port) = port_of(host, end) {
                let port_checks = [
                    distant_adapter(host, port),
                    narrow_pcie(host, port),
                    deep_sleep(host),
                    moderation(host, end),
                ];
                found.extend(port_checks.into_iter().flatten());
            }
        }
        for (cause, problem, fix) in found {
            let warning = SetupWarning { host: host.host.clone(), cause: Some(cause), problem, fix };
            if !all.contains(&warning) {
                all.push(warning);
            }
        }
    }
    all
}

/// Returns what limits a measurement although the hosts may be set up correctly, for example with mixed adapters.
pub(crate) fn notes(hosts: &[HostSurvey], networks: &[SharedNetwork]) -> Vec<SetupWarning> {
    let mut all = Vec::new();
    for (node, host) in hosts.iter().enumerate() {
        for network in networks {
            let Some(end) = network.ends.get(node) else { continue };
            let found = [
                slower_port(node, hosts, network).filter(|_| !has_lost_lanes(host, end)),
                smaller_port_mtu(node, hosts, network),
                second_interface(host, end, network),
            ];
            for (cause, problem, fix) in found.into_iter().flatten() {
                all.push(SetupWarning { host: host.host.clone(), cause: Some(cause), problem, fix });
            }
        }
    }
    all.dedup();
    all
}

/// Returns those warnings that concern one network, its ports, or a host as a whole.
pub(crate) fn warnings_about_network(hosts: &[HostSurvey], network: &SharedNetwork) -> Vec<SetupWarning> {
    let subnet = network.subnet.as_ref().and_then(|subnet| subnet.parse::<Subnet>().ok());
    let mut reduced = hosts.to_vec();
    for (node, host) in reduced.iter_mut().enumerate() {
        host.ports.retain(|port| port.is_measured(node, std::slice::from_ref(network)));
        host.addresses.retain(|address| subnet.is_some_and(|subnet| subnet.contains(address.ip)));
    }
    warnings(&reduced, std::slice::from_ref(network))
}

fn port_of<'a>(host: &'a HostSurvey, end: &NetworkEnd) -> Option<&'a PortSurvey> {
    host.ports.iter().find(|port| Some(&port.device) == end.device.as_ref() && Some(port.number) == end.port)
}

/// Finds the RDMA ports of a host that are not active, and probably should be.
fn inactive_ports<'a>(host: &'a HostSurvey, hosts: &'a [HostSurvey]) -> impl Iterator<Item = Finding> + 'a {
    host.ports.iter().filter(|port| !port.is_active()).filter_map(|port| {
        let PortSurvey { device, number, state, physical_state, .. } = port;
        // The link is trained, and waits to be configured.
        if port.is_infiniband && matches!(state.as_str(), "INIT" | "ARMED") {
            return Some((
                WarningKind::NoSubnetManager.with(&[device, number, state]),
                format!(
                    "port {number} of {device} is in the state {state}: no subnet manager has configured it"
                ),
                String::from(
                    "`systemctl start opensm` on one host, or enable the subnet manager of the switch",
                ),
            ));
        }
        if is_spare(port, host, hosts) {
            return None;
        }
        let fix = match (port.is_infiniband, physical_state.as_str()) {
            (true, "Disabled") => format!("`ibportstate -C {device} -P {number} -D 0 {number} enable`"),
            (true, _) => {
                format!("check its cable and the switch; `ibstat {device} {number}` must show LinkUp")
            }
            (false, _) => format!(
                "check its cable, and run `ip link set NAME up` for the interface \
                 that `rdma link show {device}/{number}` names"
            ),
        };
        Some((
            WarningKind::InactivePort.with(&[device, number, state, physical_state]),
            format!("port {number} of {device} is {state} ({physical_state})"),
            fix,
        ))
    })
}

/// Returns whether a port is probably meant to have no cable, as the second port of many adapters is.
fn is_spare(port: &PortSurvey, host: &HostSurvey, hosts: &[HostSurvey]) -> bool {
    let active_count = |host: &HostSurvey| host.ports.iter().filter(|port| port.is_active()).count();
    let mut attachments = host.addresses.iter().filter_map(|address| address.rdma.as_ref());
    let has_address = attachments.any(|rdma| rdma.device == port.device && rdma.port == port.number);

    // With mixed adapters, another host may use a port of the same name, while this host uses another one instead.
    let is_missed_by = |other: &HostSurvey| {
        let is_used = other
            .ports
            .iter()
            .any(|it| it.is_active() && it.device == port.device && it.number == port.number);
        is_used && (has_address || active_count(other) > active_count(host))
    };
    active_count(host) > 0 && !hosts.iter().any(is_missed_by)
}

fn down_interfaces(host: &HostSurvey) -> impl Iterator<Item = Finding> + '_ {
    let down = host.addresses.iter().filter(|address| address.is_down && address.interface.is_ipoib());
    down.map(|address| {
        let name = &address.interface.name;
        if address.is_enabled {
            let fix = String::from(
                "`ibstat` must show its port as Active, which needs a cable and a subnet manager",
            );
            return (
                WarningKind::NoCarrier.with(&[name]),
                format!("the IPoIB interface {name} has no carrier"),
                fix,
            );
        }
        (
            WarningKind::InterfaceDown.with(&[name]),
            format!("the IPoIB interface {name} is down"),
            format!("`ip link set {name} up`"),
        )
    })
}

fn missing_adapter(host: &HostSurvey, hosts: &[HostSurvey]) -> Option<Finding> {
    let other = hosts
        .iter()
        .find(|other| host.devices.is_empty() && other.ports.iter().any(PortSurvey::is_active))?;
    Some((
        WarningKind::NoAdapter.with(&[]),
        format!("this host has no RDMA device, but {} has one, so RDMA is not measured", other.host),
        String::from("load the driver of its adapter until `ibv_devinfo` shows it, or leave this host out"),
    ))
}

/// Finds an RDMA device that sysfs shows on a network, but that libibverbs cannot open.
fn closed_device(host: &HostSurvey, end: &NetworkEnd) -> Option<Finding> {
    let (device, opened) = (end.device.as_ref()?, host.verbs.as_ref().ok()?);
    opened.iter().all(|port| port.device != *device).then(|| {
        (
            WarningKind::UnusableDevice.with(&[device]),
 format!("{device} cannot be used"),
            format!(
                "install its provider and give this user access to /dev/infiniband/uverbs*, until `ibv_devinfo -d {device}` shows it"
            ),
        )
    })
}

/// Finds a host that has an active port, but on which libibverbs shows no device at all.
fn missing_provider(host: &HostSurvey) -> Option<Finding> {
    let device = host.ports.iter().find(|port| port.is_active()).map(|port| &port.device)?;
    host.verbs.as_ref().err().map(|why| {
        (WarningKind::UnusableDevice.with(&[device]), format!("{device} cannot be used"), why.clone())
    })
}

fn locked_memory(host: &HostSurvey) -> Option<Finding> {
    let limit =
        host.locked_memory.filter(|limit| *limit < LOCKED_MEMORY_NEEDED && !host.devices.is_empty())?;
    Some((
        WarningKind::LockedMemory.with(&[&(limit >> 10)]),
        format!(
            "only {} KiB of memory may be locked, which is too little for long RDMA messages",
            limit >> 10
        ),
        String::from(
            "`echo '* - memlock unlimited' > /etc/security/limits.d/rdma.conf`, and log in \
             again. With Slurm, set LimitMEMLOCK=infinity in slurmd's unit and \
             PropagateResourceLimitsExcept=MEMLOCK in slurm.conf; otherwise a job step \
             inherits the limit of the shell that submits it",
        ),
    ))
}

fn governor(host: &HostSurvey) -> Option<Finding> {
    let governor = host.governors.iter().find(|governor| *governor != "performance")?;
    Some((
        WarningKind::Governor.with(&[governor]),
        format!("the processor governor is {governor}, so latencies depend on the load"),
        String::from("`cpupower frequency-set --governor performance`"),
    ))
}

/// Finds an adapter none of whose processors the node may use. Otherwise the node moves there by itself.
fn distant_adapter(host: &HostSurvey, port: &PortSurvey) -> Option<Finding> {
    let (node, local) = port.numa.as_ref()?;
    if local.is_empty() || !host.processors.is_disjoint(local) {
        return None;
    }
    Some((
        WarningKind::DistantAdapter.with(&[&port.device, node]),
        format!("{} is on NUMA node {node}, but the bench is restricted to another NUMA node", port.device),
        String::from(
            "start the bench without `numactl` or `taskset`; with Slurm, \
             allocate the whole host (`--exclusive`)",
        ),
    ))
}

/// Finds a slot that limits a port. A limit of the adapter itself has no fix, and is only recorded.
fn narrow_pcie(host: &HostSurvey, port: &PortSurvey) -> Option<Finding> {
    let link = host.tuning.pcie.iter().find(|link| link.device == port.device && !link.is_at_maximum)?;
    let rate =
        port.megabits().map(|megabits| f64::from(megabits) / 1e3).filter(|rate| link.gigabits() < *rate)?;
    Some((
        WarningKind::NarrowPcie.with(&[&port.device, &link.gigatransfers, &format!("x{}", link.lanes)]),
        format!(
            "the PCIe link of {} ({} GT/s x{}) carries at most {:.0} of the port's {rate} Gbit/s",
            port.device,
            link.gigatransfers,
            link.lanes,
            link.gigabits()
        ),
        String::from(
            "move the adapter to a slot in which `lspci -vv` shows the same \
             speed and width for LnkSta as for LnkCap",
        ),
    ))
}

fn deep_sleep(host: &HostSurvey) -> Option<Finding> {
    let state = host.tuning.idle_state.as_ref().filter(|state| state.is_slow())?;
    Some((
        WarningKind::DeepSleep.with(&[&state.name]),
        format!(
            "the processors use the idle state {}, which adds up to {} us to the latency of a sleeping node",
            state.name, state.wake_up_us
        ),
        String::from("`cpupower idle-set --disable-by-latency 11`, or `tuned-adm profile network-latency`"),
    ))
}

fn moderation(host: &HostSurvey, end: &NetworkEnd) -> Option<Finding> {
    let name = &end.interface.name;
    let setting = host.tuning.moderation.iter().find(|it| it.interface == *name && it.is_long())?;
    Some((
        WarningKind::Moderation.with(&[name, &setting.delay_us]),
        format!("the interrupt moderation of {name} adds up to {} us to the latency of IP", setting.delay_us),
        format!("`ethtool -C {name} adaptive-rx on`, or a lower `rx-usecs`"),
    ))
}

/// Finds another interface in the same subnet. IP is measured on only one of them.
fn second_interface(host: &HostSurvey, end: &NetworkEnd, network: &SharedNetwork) -> Option<Finding> {
    let subnet: Subnet = network.subnet.as_ref()?.parse().ok()?;
    let mut inside = host.addresses.iter().filter(|address| !address.is_down && subnet.contains(address.ip));
    let name = &end.interface.name;
    let other = &inside.find(|address| address.interface != end.interface)?.interface.name;
    Some((
        WarningKind::SecondInterface.with(&[name, other, &subnet]),
        format!("{name} and {other} are both in {subnet}, and IP is measured only on {name}"),
        format!("to measure {other}, give --network a subnet that contains only its addresses"),
    ))
}

/// Compares an interface with the others on its network. The mode comes first, because it limits the MTU.
fn different_interface(end: &NetworkEnd, network: &SharedNetwork) -> Option<Finding> {
    network.subnet.as_ref()?;
    let (name, mtu) = (&end.interface.name, end.interface.mtu);
    let modes: BTreeSet<&String> =
        network.ends.iter().filter_map(|end| end.interface.mode.as_ref()).collect();
    if modes.len() > 1 {
        // Every adapter supports datagram mode, but not every one supports connected mode.
        let other = network.ends.iter().find(|end| end.interface.mode.as_deref() == Some("datagram"))?;
        let mode = end.interface.mode.as_ref().filter(|mode| *mode != "datagram")?;
        return Some((
            WarningKind::DifferentMode.with(&[name, mode]),
            format!("{name} is in {mode} mode, but that of {} is in datagram mode", other.host),
            format!("`echo datagram > /sys/class/net/{name}/mode`"),
        ));
    }
    // The lowest MTU is the one that every host, and probably the switch, supports.
    let lowest =
        network.ends.iter().min_by_key(|end| end.interface.mtu).filter(|low| low.interface.mtu < mtu)?;
    Some((
        WarningKind::DifferentMtu.with(&[name, &mtu, &lowest.interface.mtu]),
        format!("{name} has an MTU of {mtu}, but that of {} is {}", lowest.host, lowest.interface.mtu),
        format!("`ip link set {name} mtu {}`, or raise it on all hosts", lowest.interface.mtu),
    ))
}

/// The RDMA port of a host on a network, with the values that are compared between hosts.
struct ComparedPort<'a> {
    host: &'a HostSurvey,
    port: &'a PortSurvey,
    /// Its MTU, if it is an InfiniBand port that libibverbs shows.
    mtu: Option<u32>,
}

impl<'a> ComparedPort<'a> {
    fn find(node: usize, hosts: &'a [HostSurvey], network: &SharedNetwork) -> Option<Self> {
        let host = hosts.get(node)?;
        let port = port_of(host, network.ends.get(node)?)?;
        let mut verbs_ports = host.verbs.iter().flatten();
        let verbs_port =
            verbs_ports.find(|shown| shown.device == port.device && u32::from(shown.number) == port.number);
        let mtu = if port.is_infiniband { verbs_port.map(|shown| shown.mtu) } else { None };
        Some(Self { host, port, mtu })
    }
}

/// Returns whether an InfiniBand link runs on a single lane. No adapter is built that way, so the others have failed.
fn has_lost_lanes(host: &HostSurvey, end: &NetworkEnd) -> bool {
    port_of(host, end).is_some_and(|port| port.is_infiniband && port.rate.contains("(1X"))
}

/// Finds a port that is slower than another one on its network.
fn slower_port(node: usize, hosts: &[HostSurvey], network: &SharedNetwork) -> Option<Finding> {
    let port = ComparedPort::find(node, hosts, network)?.port;
    let megabits = port.megabits()?;
    let mut others = (0..hosts.len()).filter_map(|other| ComparedPort::find(other, hosts, network));
    let fast = others.find(|other| other.port.megabits() > Some(megabits))?;

    let PortSurvey { device, number, rate, .. } = port;
    let tool = match network.ends.get(node) {
        Some(end) if !port.is_infiniband => format!("ethtool {}", end.interface.name),
        _ => format!("iblinkinfo -C {device} -P {number}"),
    };
    Some((
        WarningKind::SlowerPort.with(&[device, number, rate]),
        format!(
            "port {number} of {device} runs at {rate}, but that of {} at {}",
            fast.host.host, fast.port.rate
        ),
        format!("if the adapter supports a higher rate, check its link with `{tool}`"),
    ))
}

/// Finds an InfiniBand port whose MTU is smaller than that of another one on its network.
fn smaller_port_mtu(node: usize, hosts: &[HostSurvey], network: &SharedNetwork) -> Option<Finding> {
    let ComparedPort { port: PortSurvey { device, number, .. }, mtu, .. } =
        ComparedPort::find(node, hosts, network)?;
    let mtu = mtu?;
    let mut others = (0..hosts.len()).filter_map(|other| ComparedPort::find(other, hosts, network));
    let other = others.find(|other| other.mtu > Some(mtu))?;
    Some((
        WarningKind::SmallerPortMtu.with(&[device, number, &mtu]),
        format!(
            "port {number} of {device} has an MTU of {mtu}, but that of {} is {}",
            other.host.host, other.mtu?
        ),
        format!("compare `ibv_devinfo -d {device}` on both; the subnet manager sets the MTU of each link"),
    ))
}
