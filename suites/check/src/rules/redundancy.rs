//! Rules that check whether a node can still be fenced after one more failure.

use std::collections::BTreeSet;

use super::RuleContext;
use super::remedies::{allow_elsewhere, set_levels};
use crate::agents::HardwareKind;
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::ownership::OwnDevice;
use crate::plan::NodePlan;
use crate::setup::{DeviceCandidate, TargetClaim};
use crate::simulation::FailureScenario;

/// Returns the plans that these rules apply to. There are none with a watchdog, because a node whose devices
/// fail then resets itself.
fn plans<'a>(context: &RuleContext<'a>) -> impl Iterator<Item = &'a NodePlan<'a>> {
    let has_fallback = context.setup.cib.options.uses_watchdog;
    let setup = context.setup;
    let has_peer = move |plan: &NodePlan<'_>| setup.members().any(|member| member != plan.name);
    context.plans.iter().filter(move |plan| plan.best.is_fenced && !has_fallback && has_peer(plan))
}

/// Finds the nodes whose fencing depends on one device, or on one other node.
pub(super) fn single_failures(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    let mut without_spare = Vec::new();
    for plan in plans(context) {
        let vital = vital_devices(context, plan);
        if !vital.is_empty() {
            match unused_spare(context, plan, &vital) {
                Some(finding) => findings.push(finding),
                None => without_spare.push((plan.name, vital)),
            }
        }
        findings.extend(lost_runner(context, plan));
    }
    findings.extend(one_route(&without_spare));
    findings
}

/// Returns the ids of the devices that use the same hardware as a candidate.
fn on_same_unit<'a>(plan: &NodePlan<'a>, candidate: &DeviceCandidate<'a>) -> Vec<&'a str> {
    plan.candidates.iter().filter(|other| other.unit() == candidate.unit()).map(DeviceCandidate::id).collect()
}

/// Returns the devices without which a node cannot be fenced.
fn vital_devices<'a>(context: &RuleContext<'_>, plan: &'a NodePlan<'a>) -> Vec<&'a DeviceCandidate<'a>> {
    // sbd needs only a majority of its disks.
    let is_redundant = |candidate: &DeviceCandidate<'_>| {
        let disks = candidate.options.get(if candidate.plugin.is_some() { "sbd_device" } else { "devices" });
        ["fence_sbd", "external/sbd"].contains(&crate::plugins::agent_name(candidate.device))
            && disks.is_some_and(|disks| disks.split_terminator([',', ';']).count() > 2)
    };
    let is_vital = |candidate: &&DeviceCandidate<'_>| {
        !is_redundant(candidate)
            && !context
                .simulation
                .play(plan, &FailureScenario::Silent(on_same_unit(plan, candidate)))
                .is_fenced
    };
    plan.first_choice().filter(is_vital).collect()
}

/// Returns the devices that are the node's own and could fence it, but that its levels leave out.
pub(super) fn spares(context: &RuleContext<'_>, plan: &NodePlan<'_>) -> Vec<OwnDevice> {
    let is_spare = |candidate: &&DeviceCandidate<'_>| {
        candidate.claim == TargetClaim::Named
            && !candidate.runners.is_empty()
            && candidate.hardware.switches()
            && plan.used().all(|used| used.unit() != candidate.unit())
    };
    plan.candidates
        .iter()
        .filter(is_spare)
        .filter_map(|candidate| context.ownership.own(plan, candidate.id()))
        .collect()
}

/// Returns a warning if a node has a second device that its levels leave out.
fn unused_spare(
    context: &RuleContext<'_>,
    plan: &NodePlan<'_>,
    vital: &[&DeviceCandidate<'_>],
) -> Option<CheckFinding> {
    let spares = spares(context, plan);
    if spares.is_empty() {
        return None;
    }
    let ids: Vec<_> = vital.iter().map(|candidate| candidate.id()).collect();
    let reason = format!(
        "If {} does not answer, nothing can fence {}, because its levels leave out {}.",
        ids.join(" or "),
        plan.name,
        join_with_and(spares.iter().map(OwnDevice::id))
    );
    let finding = CheckFinding::new(FindingKind::SingleFailure, reason).nodes([plan.name]).devices(ids);
    Some(finding.fixed_by(set_levels(
        context,
        plan,
        [context.ownership.own_routes(plan), vec![spares]].concat(),
    )))
}

/// Returns one note for all nodes that have no second way to be fenced, as in most of the vendors' guides.
fn one_route(nodes: &[(&str, Vec<&DeviceCandidate<'_>>)]) -> Option<CheckFinding> {
    let vital = || nodes.iter().flat_map(|(_, devices)| devices);
    let ids: BTreeSet<_> = vital().map(|candidate| candidate.id()).collect();
    let names = nodes.iter().map(|(name, _)| name);
    let hint = if vital().any(|candidate| candidate.hardware == HardwareKind::Bmc) {
        " A BMC does not answer when its server has lost power. A second fencing level with a PDU covers that case."
    } else {
        ""
    };
    let reason = format!(
        "There is no second way to fence {}, so the cluster waits if {} does not answer. The vendors' guides accept this risk.{hint}",
        join_with_and(names.clone()),
        Vec::from_iter(ids.iter().copied()).join(" or ")
    );
    (!nodes.is_empty())
        .then(|| CheckFinding::new(FindingKind::SingleFailure, reason).nodes(names).devices(ids).into_note())
}

/// Finds that only one other node can run the device of a node, although the cluster has more.
fn lost_runner(context: &RuleContext<'_>, plan: &NodePlan<'_>) -> Option<CheckFinding> {
    let has_third = context.setup.members().filter(|member| *member != plan.name).count() > 1;
    if !has_third {
        return None;
    }
    let (candidate, runner) = plan.first_choice().find_map(|candidate| match candidate.runners[..] {
        [runner] if !context.simulation.play(plan, &FailureScenario::Down(runner)).is_fenced => {
            Some((candidate, runner))
        }
        _ => None,
    })?;
    let reason = format!(
        "If {runner} is down, nothing can fence {}, because no other node can run {}.",
        plan.name,
        candidate.id()
    );
    let finding =
        CheckFinding::new(FindingKind::SingleFailure, reason).nodes([plan.name]).devices([candidate.id()]);
    Some(finding.fixed_by(allow_elsewhere(context, candidate, Some(plan.name))))
}

/// Finds the nodes that have one PDU and a BMC. If that PDU is dead the node is off, but neither the PDU nor
/// the BMC can confirm it.
pub(super) fn shared_power(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let depends_on_one_pdu = |plan: &&NodePlan<'_>| {
        let pdus: BTreeSet<_> = plan
            .used()
            .filter(|candidate| candidate.hardware == HardwareKind::Pdu)
            .map(DeviceCandidate::unit)
            .collect();
        let powered: Vec<_> = plan
            .used()
            .filter(|candidate| matches!(candidate.hardware, HardwareKind::Pdu | HardwareKind::Bmc))
            .collect();
        pdus.len() == 1
            && powered.iter().any(|candidate| candidate.hardware == HardwareKind::Bmc)
            && !context
                .simulation
                .play(
                    plan,
                    &FailureScenario::Silent(powered.iter().map(|candidate| candidate.id()).collect()),
                )
                .is_fenced
    };
    let nodes: Vec<_> = plans(context).filter(depends_on_one_pdu).map(|plan| plan.name).collect();
    if nodes.is_empty() {
        return Vec::new();
    }
    let reason = format!(
        "The power of {} comes from a single PDU. If that PDU loses power, the BMC stops answering too, and the cluster waits until you confirm with `stonith_admin --confirm NODE` that the node is off.",
        join_with_and(&nodes)
    );
    vec![CheckFinding::new(FindingKind::SharedPower, reason).nodes(nodes)]
}
