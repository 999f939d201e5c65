//! Makes the plan of `bench fabric` from its options and from what the hosts have.

use std::path::{Path, PathBuf};

use clap::ValueEnum;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_fabric::bench::{
    self, BenchParts, BenchPlan, BenchSettings, FabricReport, HostInspection, PlannedNetwork, ProbeScope,
};
use fencelab_fabric::survey::SharedNetwork;
use fencelab_fabric::transport::{Error, RdmaPriority, WaitMode};
use fencelab_fabric::{BenchStop, NodePlacement};

use super::args::{BenchPart, FabricArgs, parse_offer};
use crate::verb::node::worker_command;
use crate::verb::recorded_load::RecordedLoad;
use crate::verb::sizes::all_sizes;
use crate::verb::transports::{choose_kinds, kinds, names_ipoib};

/// Looks at the hosts. Also returns whether the run needs their real IPoIB, which cannot be measured.
pub(super) fn inspect(args: &FabricArgs, plan: &BenchPlan) -> Result<(HostInspection, bool), VerbError> {
    // Nodes on loopback measure no wire, so their settings do not matter.
    let mut inspection = if plan.nodes.is_remote() || args.check || !args.ip.is_loopback() {
        bench::inspect(&plan.nodes, &args.hosts.network, &plan.stop).map_err(to_failure)?
    } else {
        HostInspection::of_loopback()
    };
    // If `ipoib` is named, the hosts' IPoIB network is measured even if the nodes were given addresses of another one.
    let mut lacks_ipoib = false;
    if names_ipoib(&args.transport) && !inspection.is_ipoib_blocked() {
        if let Some(network) = inspection.other_ipoib.take() {
            inspection.networks.push(network);
        }
        if let Some(warning) = inspection.unused_ipoib() {
            lacks_ipoib = plan.nodes.is_remote();
            inspection.warnings.push(warning);
        }
    }
    let (kinds, on_ipoib) = choose_kinds(&args.transport, args.hosts.is_used(), has_ipoib(&inspection));
    let has_rdma = kinds.iter().any(|kind| kind.is_rdma());
    let has_ip = !on_ipoib.is_empty() || kinds.iter().any(|kind| !kind.is_rdma());
    // A blocked IPoIB leaves open what the user has asked by name, or the comparison.
    let needs_ipoib = !on_ipoib.is_empty() || has_rdma && has_ip || inspection.are_networks_named && has_ip;
    lacks_ipoib |= needs_ipoib && inspection.is_ipoib_blocked();
    if has_rdma {
        inspection.focus_on_ipoib(args.device.as_deref());
    } else {
        inspection.networks.retain(|network| network.subnet.is_some());
    }

    // RDMA is required if the user has named one of its transports, or a device.
    let requires_rdma = has_rdma && !args.transport.is_empty() || args.device.is_some();
    let scope = match (args.check, requires_rdma) {
        (true, true) => ProbeScope::Required,
        (true, false) => ProbeScope::All,
        (false, _) => ProbeScope::ForPlan,
    };
    if scope == ProbeScope::Required {
        inspection.require_rdma(args.device.as_deref());
    }
    if has_rdma {
        inspection.probe_rdma(plan, scope).map_err(to_failure)?;
    }
    Ok((inspection, lacks_ipoib))
}

/// Returns whether the hosts share real IPoIB. If it is blocked, an emulation must not take its place.
fn has_ipoib(inspection: &HostInspection) -> bool {
    inspection.networks.iter().any(SharedNetwork::is_ipoib) || inspection.is_ipoib_blocked()
}

/// Leaves out what a node of an earlier version cannot measure, unless the user has chosen it.
pub(super) fn leave_out_new_parts(parts: &mut BenchParts, chosen: &[BenchPart]) -> Result<(), VerbError> {
    // The default of `--parts` is the list of all parts.
    let has_chosen_parts = chosen != BenchPart::value_variants();
    if (parts.locks || parts.one_sided) && has_chosen_parts {
        let words = "the parts `locks` and `one-sided` need this version of fencelab on every node";
        return Err(VerbError::new(ExitKind::Network, words));
    }
    (parts.locks, parts.one_sided) = (false, false);
    Ok(())
}

/// Completes the plan with the transports, which depend on the networks that were found.
pub(super) fn choose_transports(plan: &mut BenchPlan, args: &FabricArgs, inspection: &HostInspection) {
    let (kinds, on_ipoib) = choose_kinds(&args.transport, args.hosts.is_used(), has_ipoib(inspection));
    if args.hosts.is_used()
        || inspection.networks.len() > 1
        || inspection.networks.iter().any(|it| it.unbound)
    {
        plan.networks =
            PlannedNetwork::assign(&inspection.networks, &kinds, on_ipoib, args.device.as_deref());
    }
    if !inspection.are_networks_named {
        PlannedNetwork::mark_optional(&mut plan.networks);
    }
    plan.kinds = on_ipoib.iter().filter(|kind| !kinds.contains(kind)).chain(&kinds).copied().collect();
    plan.silent_networks = inspection.silent_networks();
    plan.warnings.clone_from(&inspection.warnings);
    plan.notes.clone_from(&inspection.notes);
    plan.tuning = inspection.tuning();
}

/// Puts the hosts into the order of a baseline, so that the same pairs are measured.
pub(super) fn follow_order_of(before: &FabricReport, nodes: &mut NodePlacement) {
    if let NodePlacement::Hosts { hosts, .. } = nodes {
        let known = before.host_names();
        hosts.sort_by_key(|host| known.iter().position(|name| name == host).unwrap_or(known.len()));
    }
}

/// Returns the plan without its transports.
pub(super) fn plan(args: &FabricArgs, recorded: Option<RecordedLoad>) -> Result<BenchPlan, VerbError> {
    let nodes = match &args.node[..] {
        [] if args.hosts.is_used() => args.hosts.placement()?,
        [] if uses_namespaces(args) => {
            NodePlacement::Apart { count: args.nodes.into(), command: worker_command()? }
        }
        [] => NodePlacement::Here { count: args.nodes.into(), command: worker_command()?, ip: args.ip },
        [_] => {
            return Err(VerbError::new(
                ExitKind::Usage,
                String::from("one --node is not enough: a ring needs two nodes or more"),
            ));
        }
        many => NodePlacement::There(many.to_vec()),
    };
    let count = match &nodes {
        NodePlacement::Here { count, .. } | NodePlacement::Apart { count, .. } => *count,
        NodePlacement::There(addresses) => addresses.len(),
        NodePlacement::Hosts { hosts, .. } => hosts.len(),
    };
    let offers = match recorded {
        Some(recorded) => vec![recorded.into_offer(count)?],
        None => args.offer.iter().filter_map(|text| parse_offer(text).ok()).collect(),
    };
    let has = |part| args.parts.contains(&part);
    Ok(BenchPlan {
        nodes,
        kinds: Vec::new(),
        networks: Vec::new(),
        all_networks: args.hosts.is_used() && args.hosts.network.is_empty() && args.device.is_none(),
        silent_networks: Vec::new(),
        warnings: Vec::new(),
        notes: Vec::new(),
        tuning: Vec::new(),
        waitings: args.waiting.iter().copied().map(WaitMode::from).collect(),
        device: args.device.clone(),
        settings: BenchSettings {
            nodes: count,
            sizes: all_sizes(&args.sizes),
            repeat: args.repeat.into(),
            iterations: args.iterations,
            warm_up: args.warm_up,
            seconds: args.seconds,
            token_ms: args.token,
            detection_token_ms: args.detection_token,
            packet: args.packet,
            priority: RdmaPriority { traffic_class: args.tclass, service_level: args.sl },
        },
        queue_pairs: args.queue_pairs.iter().copied().map(usize::from).collect(),
        offers,
        parts: BenchParts {
            // Nodes that were started by hand get a matrix where the other parts would use only two of them.
            matrix: args.hosts.is_used()
                || !args.node.is_empty() && (has(BenchPart::Pairs) || has(BenchPart::OneSided)),
            pairs: has(BenchPart::Pairs),
            one_sided: has(BenchPart::OneSided),
            rings: has(BenchPart::Rings),
            locks: has(BenchPart::Locks),
            timeout: has(BenchPart::Timeout),
            detection: has(BenchPart::Detection),
        },
        cpgbench: args.cpgbench.as_deref().map(program).transpose()?,
        quick: args.quick,
        stop: BenchStop::default(),
    })
}

/// Returns whether each node gets namespaces of its own. A build without corosync reports those transports as
/// unavailable, and needs no namespaces for the others.
fn uses_namespaces(args: &FabricArgs) -> bool {
    args.namespaces
        || cfg!(feature = "corosync") && kinds(&args.transport).iter().any(|kind| kind.is_corosync())
}

/// Returns the absolute path of a program, which it needs inside namespaces.
fn program(path: &Path) -> Result<PathBuf, VerbError> {
    let failure = |error| VerbError::new(ExitKind::Input, format!("{}: {error}", path.display()));
    path.canonicalize().map_err(failure)
}

pub(super) fn to_failure(error: Error) -> VerbError {
    let exit = match error {
        Error::NoDevice(_) | Error::System { .. } => ExitKind::Network,
        Error::Unfit(_) => ExitKind::System,
        Error::Stopped => ExitKind::Untested,
    };
    VerbError::new(exit, error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_node_is_spared_the_new_parts_unless_they_were_chosen() {
        let mut parts = BenchParts {
            matrix: true,
            pairs: true,
            one_sided: true,
            rings: true,
            locks: true,
            timeout: true,
            detection: true,
        };
        assert!(leave_out_new_parts(&mut parts, &[BenchPart::Pairs, BenchPart::Locks]).is_err());
        assert!(leave_out_new_parts(&mut parts, BenchPart::value_variants()).is_ok());
        assert!(parts.pairs && parts.rings && !parts.locks && !parts.one_sided);
    }
}
