//! Turns the results of a probe into findings.

use super::diagnosis::{ListedPlug, PlugState, ProbeFailure};
use super::{ContactError, Probe, ProbeTarget, is_online};
use crate::finding::{CheckFinding, FindingKind, Severity, join_with_and};
use crate::fix::ConfigChange;
use crate::log::{self, CauseKind};
use crate::rules::RuleContext;

/// The number of a device's plugs that a finding shows.
const PLUGS_SHOWN: usize = 12;

pub(super) fn from_probe(probe: &Probe<'_>, context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut findings: Vec<CheckFinding> = Vec::new();
    for (target, result) in &probe.results {
        let finding = match result {
            Ok(PlugState::On) => None,
            Ok(PlugState::Off(listed)) => plug_is_off(target, listed, context),
            Ok(PlugState::Unknown(listed)) => plug_is_unknown(probe, target, listed, context),
            Err(failure) => Some(failed(target, failure, &probe.from, context)),
        };
        let Some(finding) = finding else { continue };

        // A device that fails as a whole does so for each of its nodes.
        match findings.iter_mut().find(|other| other.reason == finding.reason) {
            Some(other) => other.nodes.extend(target.nodes.iter().map(|node| (*node).to_owned())),
            None => findings.push(finding.nodes(&target.nodes).devices([target.candidate.id()])),
        }
    }
    findings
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
    let subject =
        target.candidate.plug.map_or_else(|| "its machine".to_owned(), |plug| format!("the plug {plug}"));
    let effect =
        format!("The cluster would count {nodes} as fenced while it runs.{}", describe_list(listed, context));
    let remedy = "Correct the plug or the address";
    if states.contains(&None) {
        let reason = format!(
            "{id} says that {subject} is off, and the input does not say whether {nodes} is online. If it is, that is wrong. {effect}"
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

    let (id, plug, nodes) =
        (target.candidate.id(), target.candidate.plug.unwrap_or_default(), join_with_and(&target.nodes));
    let reason = format!("{id} does not list {plug}, the plug of {nodes}.{}", describe_list(listed, context));
    Some(CheckFinding::new(FindingKind::PlugUnknown, reason))
}

fn describe_list(listed: &[ListedPlug], context: &RuleContext<'_>) -> String {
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
        names => format!(" The device has {names}."),
    }
}

fn failed(
    target: &ProbeTarget<'_>,
    failure: &ProbeFailure,
    from: &str,
    context: &RuleContext<'_>,
) -> CheckFinding {
    let id = target.candidate.id();
    let error =
        |reason: String, remedy: &str| CheckFinding::new(FindingKind::ProbeFailed, reason).remedy(remedy);
    match failure {
        ProbeFailure::NotAsked(why) => {
            CheckFinding::new(FindingKind::NotEvaluated, format!("{id} was not asked: {why}."))
                .remedy("Remove that obstacle, and run the probe again on a node.")
        }
        ProbeFailure::UnusableFile { option, path, defect } => error(
            format!("{id} fails, and its {option}, {path}, {defect} on {from}."),
            "Correct the file on each node, or the option.",
        ),
        ProbeFailure::UnknownPrompt(prompt) => error(
            format!("{id} logs in, but its agent does not go on at the prompt \"{prompt}\"."),
            "Correct cmd_prompt, or use the agent for this device.",
        ),
        ProbeFailure::NotSsh(port) => error(
            format!("{id} fails, because it uses SSH, and port {port} of the device does not."),
            "Correct ipport, or enable SSH on the device.",
        ),
        ProbeFailure::IgnoredLogin => error(
            format!("{id} fails, because the device answers SNMP but ignores this login."),
            "Check the community, or the keys and their protocols, and from which addresses the device accepts them.",
        ),
        ProbeFailure::Unreachable { host, port, error: contact } => {
            let finding = error(
                format!("{id} fails, because {}.", describe_contact(host, *port, contact, from)),
                "Check the address, the port and the firewall.",
            );
            // A server often cannot reach its own BMC.
            let is_member = context.setup.members().any(|member| member == from);
            match target.candidate.runners.first() {
                Some(runner)
                    if is_member
                        && !target.candidate.runners.contains(&from)
                        && *contact == ContactError::Silent =>
                {
                    CheckFinding {
                        severity: Severity::Unknown,
                        ..finding.remedy(format!("Run the probe on {runner}, which would use this device."))
                    }
                }
                _ => finding,
            }
        }
        ProbeFailure::Certificate(why) => error(
            format!("{id} fails, because {from} does not trust the certificate of the device ({why})."),
            "Install the authority of the certificate on each node, and use the name that it is for. ssl_insecure=1 turns the check off.",
        ),
        ProbeFailure::WorksWith((name, value)) => {
            let change =
                if value.is_empty() { format!("without {name}") } else { format!("with {name}={value}") };
            CheckFinding::new(
                FindingKind::ProbeFailed,
                format!("{id} fails as it is configured. It works {change}."),
            )
            .fixed_by([ConfigChange::option(id, name, value)])
        }
        ProbeFailure::Said { action, words, cause, is_reachable, obstacle } => {
            let said =
                if words.is_empty() { "did not end in time".to_owned() } else { format!("said \"{words}\"") };
            let meaning =
                cause.and_then(describe_cause).map(|name| format!(" That means {name}.")).unwrap_or_default();
            let contact = match is_reachable {
                Some(true) if cause.is_none() => " The device does answer at its address.",
                _ => "",
            };
            let limit = obstacle
                .as_ref()
                .map(|why| format!(" No further option was tried: {why}."))
                .unwrap_or_default();
            let remedy = if meaning.is_empty() {
                "Compare the options with the settings of the device."
            } else {
                "Correct that, and run the probe again."
            };
            error(
                format!("The {action} of {id} fails, and its agent {said}.{meaning}{contact}{limit}"),
                remedy,
            )
        }
    }
}

fn describe_contact(host: &str, port: u16, error: &ContactError, from: &str) -> String {
    match error {
        ContactError::UnknownName => format!("{from} finds no address for the name {host}"),
        ContactError::Refused => format!("nothing listens on port {port} of {host}"),
        ContactError::Silent | ContactError::Certificate(_) => {
            format!("port {port} of {host} does not answer {from}")
        }
    }
}

fn describe_cause(cause: CauseKind) -> Option<&'static str> {
    match cause {
        CauseKind::LoginRefused => Some("that the device refuses the user, the password or a key"),
        CauseKind::NotPermitted => {
            Some("that the account lacks a right, or needs a higher level of security")
        }
        _ => log::cause_in_words(cause),
    }
}
