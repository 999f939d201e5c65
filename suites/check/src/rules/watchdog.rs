//! Rules for clusters in which a lost node counts as fenced once its watchdog has had time to reset it.

use fencelab_fenced::PacemakerRelease;
use fencelab_fenced::cib::{RenamedOption, WatchdogTimeout};

use super::RuleContext;
use super::race::quorate_halves;
use super::sbd::{has_disks, set_timeout, with_margin};
use crate::finding::{CheckFinding, FindingKind};
use crate::fix::ConfigChange;
use crate::plan::NodePlan;
use crate::sbd::{self, WATCHDOG_AGENT, WATCHDOG_ID};

/// The default of `quorum.device.sync_timeout`, in milliseconds.
const DEFAULT_SYNC_TIMEOUT: u32 = 30_000;

fn option_name(context: &RuleContext<'_>) -> &'static str {
    context.setup.cib.options.name(RenamedOption::WATCHDOG)
}

fn set_wait(context: &RuleContext<'_>, seconds: u32) -> ConfigChange {
    ConfigChange::Property { name: option_name(context), value: seconds.to_string() }
}

/// Returns the time that the cluster waits for a watchdog, if it does so for any node.
pub(super) fn wait_seconds(context: &RuleContext<'_>) -> Option<u32> {
    context.plans.iter().find_map(|plan| plan.watchdog)
}

/// Returns why the watchdog does not fence a node that has no other way, if sbd seems to be meant for that.
pub(super) fn why_unused(context: &RuleContext<'_>, plan: &NodePlan<'_>) -> Option<String> {
    let (cib, sbd) = (&context.setup.cib, context.simulation.sbd);
    let name = option_name(context);
    let runs_sbd = cib.options.flag("have-watchdog", false) == Ok(true);
    if !plan.candidates.is_empty() {
        None
    } else if sbd.watchdog_wait(cib).is_some() {
        Some(if sbd::is_left_out(cib, plan.name) {
            format!(
                "it has no device, and is not in the pcmk_host_list of {WATCHDOG_ID}. If sbd runs on that node, add the node to the list"
            )
        } else {
            format!("it has levels, and none of them is the device {WATCHDOG_ID}")
        })
    } else if cib.options.watchdog_timeout() == Ok(WatchdogTimeout::Automatic) {
        Some(format!(
            "{name} is negative, which disables watchdog fencing because SBD_WATCHDOG_TIMEOUT is not set"
        ))
    } else if runs_sbd && has_disks(context) {
        Some("sbd runs, but no device of the type fence_sbd writes to its disks for this node".to_owned())
    } else {
        runs_sbd.then(|| {
            format!("sbd runs, but Pacemaker uses it only with a device of the type fence_sbd, or without disks if {name} is set")
        })
    }
}

/// Finds the resources for the watchdog that Pacemaker ignores.
pub(super) fn ignored_devices(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let cib = &context.setup.cib;
    let is_off = cib.options.watchdog_timeout() == Ok(WatchdogTimeout::Off);
    let mut findings = Vec::new();
    for resource in &cib.devices {
        let id = &resource.id;
        let has_watchdog_agent = resource.agent.as_deref() == Some(WATCHDOG_AGENT);
        let cause = match (has_watchdog_agent, id == WATCHDOG_ID) {
            (true, _) if is_off => format!("{} is not set", option_name(context)),
            (true, false) => format!(
                "its id is not {WATCHDOG_ID}. Its host list has no effect, so Pacemaker assumes that every node has a watchdog"
            ),
            (false, true) => format!("that id is reserved for the agent {WATCHDOG_AGENT}"),
            _ => continue,
        };
        let reason = format!("Pacemaker ignores the device {id}, because {cause}.");
        findings.push(CheckFinding::new(FindingKind::SbdSetting, reason).devices([id]));
    }
    findings
}

/// Finds that the cluster waits less than the watchdog needs, or longer than a request may take.
pub(super) fn timeouts(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let Some(wait) = wait_seconds(context) else { return Vec::new() };
    let (options, sbd) = (&context.setup.cib.options, context.simulation.sbd);
    let name = option_name(context);
    // Without SBD_WATCHDOG_TIMEOUT in the input, the length of an automatic wait is a guess.
    let is_known =
        sbd.timeout_variable().is_some() || options.watchdog_timeout() != Ok(WatchdogTimeout::Automatic);
    let longest = sbd.reset_seconds().max(sbd.timeout_variable());
    let fix = longest.map(|seconds| set_wait(context, 2 * seconds));
    let mut findings = Vec::new();
    if let Some(variable) = sbd.timeout_variable().filter(|seconds| wait < *seconds) {
        let reason = format!(
            "{name} is {wait} s, which is less than the SBD_WATCHDOG_TIMEOUT of {variable} s. Pacemaker shuts down on each node that has this setting."
        );
        findings.push(CheckFinding::new(FindingKind::BrokenSbd, reason).fixed_by(fix));
    } else if let Some(reset) = sbd.reset_seconds().filter(|seconds| is_known && wait <= *seconds) {
        let reason = format!(
            "The cluster considers a lost node fenced after {wait} s ({name}), but the node's watchdog may take {reset} s to fire after sbd notices the loss."
        );
        findings.push(CheckFinding::new(FindingKind::UnsafeSbd, reason).fixed_by(fix));
    }
    // Later releases extend the timeout of such a request.
    let limit = context.simulation.timeout;
    if is_known && with_margin(limit) <= wait && options.version.release < PacemakerRelease(2, 1, 8) {
        let reason = format!(
            "A fencing request times out after {limit} s plus 20 %, but the cluster waits {wait} s for the watchdog. Before Pacemaker 2.1.8, the request then times out."
        );
        let fix = set_timeout(context, with_margin(wait));
        findings.push(CheckFinding::new(FindingKind::ShortTimeout, reason).fixed_by([fix]));
    }
    findings
}

/// Finds that the cluster waits for the watchdog although sbd has disks, with which it survives a loss of quorum.
pub(super) fn with_disks(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let resets_without_quorum = context.setup.cib.options.no_quorum_policy() == Ok("fence")
        && context.quorum.is_none_or(|rules| !rules.two_node);
    let Some(wait) = wait_seconds(context) else { return Vec::new() };
    if !has_disks(context) || resets_without_quorum {
        return Vec::new();
    }
    let reason = format!(
        "The cluster considers a lost node fenced after {wait} s ({}), even if no message has reached the node. But sbd does not reset a node that can still read its disks. That option is meant for sbd without disks.",
        option_name(context)
    );
    // The fix switches the wait off, so it is offered only if each of these nodes also has a working device.
    let is_spare =
        context.plans.iter().all(|plan| plan.watchdog.is_none() || plan.first_choice().next().is_some());
    vec![CheckFinding::new(FindingKind::SbdSetting, reason).fixed_by(is_spare.then(|| set_wait(context, 0)))]
}

/// Finds two nodes without a third vote. sbd without disks resets a node that is alone.
pub(super) fn two_nodes(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let members: Vec<_> = context.setup.members().collect();
    if members.len() != 2 || wait_seconds(context).is_none() || has_disks(context) {
        return Vec::new();
    }
    let finding = |kind, text: &str| {
        let reason = format!("sbd without disks needs a third vote in a cluster of two nodes. {text}");
        CheckFinding::new(kind, reason).nodes(&members)
    };
    match context.quorum {
        None => {
            vec![finding(
                FindingKind::SbdNotChecked,
                "Only corosync.conf shows whether there is a quorum device.",
            )]
        }
        Some(rules) if rules.device_votes > 0 || rules.votes.len() != 2 => Vec::new(),
        Some(rules) if quorate_halves(rules) == 1 => {
            vec![
                finding(
                    FindingKind::BrokenSbd,
                    "This cluster uses one node as the tie breaker, so if that node fails, the other node resets itself too.",
                )
                .into_note(),
            ]
        }
        Some(_) => vec![
            finding(
                FindingKind::BrokenSbd,
                "If either node fails, the other resets itself too, and no resource is recovered.",
            )
            .remedy("Add a quorum device, a third node or a shared disk."),
        ],
    }
}

/// Finds a quorum device that may decide later than the watchdog. sbd then does not trust the quorum.
pub(super) fn quorum_device(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let has_device = context.quorum.is_some_and(|rules| rules.device_votes > 0);
    if !has_device || has_disks(context) {
        return Vec::new();
    }
    let (Some(file), Some(wait)) = (context.corosync, wait_seconds(context)) else { return Vec::new() };
    let sync =
        file.number("quorum.device.sync_timeout").ok().flatten().unwrap_or(DEFAULT_SYNC_TIMEOUT) / 1000;
    let reset = context.simulation.sbd.reset_seconds();
    let reason = format!(
        "The quorum device may take {sync} s to decide (sync_timeout). With a shorter watchdog timeout, sbd does not trust the quorum, so nodes reset themselves or never start."
    );
    let remedy = format!(
        "Set SBD_WATCHDOG_TIMEOUT to {} on each node, and {} to twice that.",
        sync + 5,
        option_name(context)
    );
    let finding = CheckFinding::new(FindingKind::BrokenSbd, reason).remedy(remedy);
    let is_fixed = context.setup.cib.options.watchdog_timeout() != Ok(WatchdogTimeout::Automatic);
    match reset {
        Some(reset) if reset < sync => vec![finding],
        // The watchdog timeout is not known, but Pacemaker runs only if it is at most this wait.
        None if is_fixed && wait < sync => vec![finding.into_note()],
        _ => Vec::new(),
    }
}
