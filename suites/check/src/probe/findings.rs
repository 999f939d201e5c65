//! Turns the results of a probe into findings.

use std::collections::BTreeSet;

use super::device::PlugReading;
use super::experiments::OptionChange;
use super::outcome::{ListedPlug, PlugState};
use super::{Probe, ProbeTarget, failures, is_online, labels, systems};
use crate::finding::{CheckFinding, FindingKind, Severity, join_with_and};
use crate::fix::ConfigChange;
use crate::log;
use crate::rules::RuleContext;

/// The number of a device's plugs that a finding shows.
const PLUGS_SHOWN: usize = 12;

/// Removes the fixes that would make a device work while it would then switch the wrong machine. The plan could order
/// them after a fix with a placeholder, but only another probe can show that the device is then right.
fn withhold_harmful_fixes(findings: &mut [CheckFinding]) {
    let harmful = findings.iter().filter(|it| it.kind.is_harmful() && it.severity != Severity::Note);
    let devices = BTreeSet::from_iter(harmful.flat_map(|finding| finding.devices.clone()));
    for finding in findings.iter_mut().filter(|finding| !finding.kind.is_harmful()) {
        if finding.devices.iter().any(|id| devices.contains(id)) {
            finding.changes.clear();
        }
    }
}

/// Adds the findings of a probe to those of the rules and of the rehearsal. Returns the devices that may switch the
/// wrong machine, to judge by the labels.
pub(super) fn add_from_probe<'a>(
    probe: &Probe<'a>,
    context: &RuleContext<'a>,
    findings: &mut Vec<CheckFinding>,
) -> Vec<String> {
    let mut doubted_nodes = BTreeSet::new();
    for (target, reading) in &probe.results {
        if let Some(mislabelling) = labels::compare(probe, target, &reading.labels, context) {
            findings.push(mislabelling.finding);
            doubted_nodes.extend(mislabelling.nodes);
        }
    }
    // A host map that is wrong on one PDU is probably wrong on the second PDU too, even if that has no labels.
    let targets = probe.results.iter().map(|(target, _)| target);
    let doubted = targets.filter(|target| target.nodes.iter().any(|node| doubted_nodes.contains(node)));
    let doubted = BTreeSet::from_iter(doubted.map(|target| target.candidate.id()));

    findings.extend(from_results(probe, context, findings, &doubted));
    withhold_harmful_fixes(findings);
    doubted.into_iter().map(str::to_owned).collect()
}

/// Returns the findings for the states and the failures of the plugs. `known` has all findings so far, and `doubted`
/// has the devices that may switch the wrong machine, to judge by the labels.
fn from_results(
    probe: &Probe<'_>,
    context: &RuleContext<'_>,
    known: &[CheckFinding],
    doubted: &BTreeSet<&str>,
) -> Vec<CheckFinding> {
    let mut findings: Vec<CheckFinding> = Vec::new();
    for (target, reading) in &probe.results {
        let finding = match &reading.result {
            Ok(PlugState::On { .. }) => unconfirmed_state(target, reading).map(CheckFinding::into_note),
            Ok(PlugState::Off { listed }) => {
                plug_is_off(target, listed, context).or_else(|| unconfirmed_state(target, reading))
            }
            Ok(PlugState::Unknown { plug, listed }) => plug_is_unknown(probe, target, plug, listed, context),
            Err(failure) => Some(failures::finding(target, failure, &probe.from, context)),
        };
        let Some(finding) = finding else { continue };

        // A device that fails as a whole does so for each of its nodes.
        match findings.iter_mut().find(|other| other.reason == finding.reason) {
            Some(other) => other.nodes.extend(target.nodes.iter().map(|node| (*node).to_owned())),
            None => findings.push(finding.nodes(&target.nodes).devices([target.candidate.id()])),
        }
    }
    findings.extend(shared_machines(probe, known));

    let mut changed = Vec::from_iter(
        probe.results.iter().filter_map(|(target, reading)| Some((target.candidate.id(), reading.change?))),
    );
    changed.dedup();
    let fixes = Vec::from_iter(
        changed.into_iter().map(|(id, change)| works_with(probe, id, change, known, &findings, doubted)),
    );
    findings.extend(fixes);
    findings
}

/// Returns the finding for a device that answers only with a change.
///
/// A device that fails does no harm. So the command is given only if the device then works for each node, and has no finding
/// that the change would turn into a wrong fencing.
fn works_with(
    probe: &Probe<'_>,
    id: &str,
    (name, value): OptionChange,
    known: &[CheckFinding],
    probed: &[CheckFinding],
    doubted: &BTreeSet<&str>,
) -> CheckFinding {
    let harmful =
        known.iter().filter(|finding| finding.kind.is_harmful() && finding.severity != Severity::Note);
    let probed = probed.iter().filter(|finding| finding.severity != Severity::Note);
    let obstacles = harmful.chain(probed).filter(|finding| finding.devices.iter().any(|other| other == id));
    let mut obstacles = BTreeSet::from_iter(obstacles.map(|finding| finding.kind.name()));
    obstacles.extend(doubted.contains(id).then_some(FindingKind::CrossedNames.name()));

    let targets = probe.results.iter().map(|(target, _)| target).filter(|target| target.candidate.id() == id);
    let finding = if obstacles.is_empty() {
        CheckFinding::new(
            FindingKind::ProbeFailed,
            format!("{id} fails with its current options, but works with {name}={value}."),
        )
        .fixed_by([ConfigChange::option(id, name, value)])
    } else {
        let kinds = join_with_and(obstacles);
        let reason = format!(
            "{id} fails with its current options, and has a further problem ({kinds}). The device answers with {name}={value}, but that change alone would not make fencing work correctly."
        );
        CheckFinding::new(FindingKind::ProbeFailed, reason)
            .remedy(format!("Fix the finding {kinds} first, and then run the probe again."))
    };
    finding.nodes(targets.flat_map(|target| &target.nodes)).devices([id])
}

/// Finds the nodes whose options differ, and lead to one machine: by two names of a host, or two paths of a Redfish system.
fn shared_machines(probe: &Probe<'_>, known: &[CheckFinding]) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    for (position, (first, reading)) in probe.results.iter().enumerate() {
        for (second, other) in &probe.results[position + 1..] {
            let system = system_of(reading)
                .filter(|own| system_of(other).is_some_and(|theirs| systems::is_same_path(own, theirs)));
            // The rules have compared the addresses that are spelt alike.
            let is_alias = first.candidate.address != second.candidate.address && first.has_plug_of(second);
            let is_same = first.is_at_service_of(second) && (system.is_some() || is_alias);
            let nodes = BTreeSet::from_iter(first.nodes.iter().chain(&second.nodes).copied());
            let is_known = known.iter().any(|finding| {
                finding.kind == FindingKind::SharedPlug
                    && nodes.iter().all(|node| finding.nodes.iter().any(|other| other == node))
            });
            if !is_same || nodes.len() < 2 || is_known {
                continue;
            }

            let devices = BTreeSet::from_iter([first.candidate.id(), second.candidate.id()]);
            let (nodes_text, devices_text) = (join_with_and(&nodes), join_with_and(&devices));
            let (reason, remedy) = match system {
                Some(system) => (
                    format!("{devices_text} would fence {nodes_text} through the same system, {system}."),
                    "Give each node the address and the systems_uri of its own machine.",
                ),
                None => (
                    format!(
                        "{devices_text} would fence {nodes_text} through the same machine, because the host names resolve to the same address."
                    ),
                    "Give each node the address or the plug of its own machine.",
                ),
            };
            let finding = CheckFinding::new(FindingKind::SharedPlug, reason).remedy(remedy);
            findings.push(finding.nodes(nodes).devices(devices));
        }
    }
    findings
}

fn system_of(reading: &PlugReading) -> Option<&str> {
    match &reading.result {
        Ok(PlugState::On { system }) => system.as_deref(),
        _ => None,
    }
}

/// Returns the finding for a state that only the installed agent could read, although there is a built-in agent.
fn unconfirmed_state(target: &ProbeTarget<'_>, reading: &PlugReading) -> Option<CheckFinding> {
    let reason = format!(
        "Only the installed agent of {} could read the state, so fencelab could not confirm it. The built-in agent failed: {}.",
        target.candidate.id(),
        reading.unconfirmed.as_ref()?
    );
    Some(
        CheckFinding::new(FindingKind::NotEvaluated, reason)
            .remedy("Compare the state with what the device itself shows."),
    )
}

/// Returns the words for what a target switches.
pub(super) fn describe_plug(target: &ProbeTarget<'_>) -> String {
    target.candidate.plug.map_or_else(|| "its machine".to_owned(), |plug| format!("the plug {plug}"))
}

fn plug_is_off(
    target: &ProbeTarget<'_>,
    listed: &[ListedPlug],
    context: &RuleContext<'_>,
) -> Option<CheckFinding> {
    let states = Vec::from_iter(target.nodes.iter().map(|node| is_online(context.root, node)));
    if states.contains(&Some(false)) {
        return None;
    }

    let (id, nodes) = (target.candidate.id(), join_with_and(&target.nodes));
    let subject = describe_plug(target);
    let effect = format!(
        "The cluster would consider {nodes} fenced while it is still running.{}",
        describe_list(listed, context)
    );
    let remedy = "Correct the plug or the address";
    if states.contains(&None) {
        let reason = format!(
            "{id} says that {subject} is off, and the input does not say whether {nodes} is online. If {nodes} is online, this state is wrong. {effect}"
        );
        let finding = CheckFinding::new(FindingKind::PlugOff, reason)
            .remedy(format!("{remedy}, unless the node is off."));
        return Some(CheckFinding { severity: Severity::Unknown, ..finding });
    }
    Some(CheckFinding::new(
        FindingKind::PlugOff,
        format!("{nodes} is online, but {id} says that {subject} is off. {effect}"),
    ))
}

fn plug_is_unknown(
    probe: &Probe<'_>,
    target: &ProbeTarget<'_>,
    plug: &str,
    listed: &[ListedPlug],
    context: &RuleContext<'_>,
) -> Option<CheckFinding> {
    // Pacemaker skips a device that it asks, and that does not know the node.
    let has_other_device =
        |node: &&str| probe.results.iter().any(|(other, _)| probe.knows(other.candidate.id(), node));
    let is_in_level = context
        .plans
        .iter()
        .any(|plan| target.nodes.contains(&plan.name) && plan.has_in_levels(target.candidate.id()));
    if target.is_asked() && !is_in_level && target.nodes.iter().all(has_other_device) {
        return None;
    }

    let (id, nodes) = (target.candidate.id(), join_with_and(&target.nodes));
    if target.candidate.options.takes(systems::OPTION) {
        let plug = log::quote_agent(plug, context.root);
        let reason = format!(
            "{id} fences {nodes} through the system {plug}, but the device has no such system.{}",
            describe_list(listed, context)
        );
        return Some(CheckFinding::new(FindingKind::PlugUnknown, reason).remedy(format!(
            "Set systems_uri to the system of {nodes}. Do not remove the option, because the agent would then switch the last system in the list."
        )));
    }
    let reason = format!(
        "{id} fences {nodes} through the plug {plug}, but the device has no such plug.{}",
        describe_list(listed, context)
    );
    Some(CheckFinding::new(FindingKind::PlugUnknown, reason))
}

pub(super) fn describe_list(listed: &[ListedPlug], context: &RuleContext<'_>) -> String {
    let describe = |row: &ListedPlug| {
        let text = row
            .get(1)
            .filter(|label| **label != row[0])
            .map_or_else(|| row[0].clone(), |label| format!("{} ({label})", row[0]));
        log::quote_agent(&text, context.root)
    };
    let more =
        listed.len().checked_sub(PLUGS_SHOWN).filter(|count| *count > 0).map(|count| format!("{count} more"));
    match join_with_and(listed.iter().take(PLUGS_SHOWN).map(describe).chain(more)) {
        names if names.is_empty() => names,
        names => format!(" The device lists {names}."),
    }
}
