//! Finds the known unsafe bugs of ClusterLabs' agents that a cluster can meet.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_cib::is_true;

use super::RuleContext;
use super::options::one_device_for_each_plug;
use crate::agents::AgentOptions;
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::fix::ConfigChange;
use crate::plan::NodePlan;
use crate::setup::DeviceCandidate;
use crate::unsafe_bugs::{self, UnsafeBug};

const TABLE: &str = "docs/safety.md";

/// Reports each setting that triggers a bug. What applies to every user of an agent is a note.
pub(super) fn unsafe_agents(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    let mut users = BTreeMap::<&str, BTreeMap<&str, AgentOptions<'_>>>::new();
    for plan in context.plans {
        for candidate in plan.used() {
            let agent = &candidate.device.agent;
            users.entry(agent).or_default().insert(candidate.id(), candidate.options);
            findings.extend(
                unsafe_bugs::of_agent(agent).filter_map(|bug| triggered(context, plan, candidate, bug)),
            );
        }
    }

    for (agent, devices) in &users {
        let (avoidable, others): (Vec<_>, Vec<_>) = unsafe_bugs::of_agent(agent)
            .filter(|bug| bug.settings.is_empty() && !bug.several_plugs)
            .partition(|bug| bug.workaround_option.is_some());
        findings.extend(avoidable.into_iter().filter_map(|bug| missing_precaution(agent, devices, bug)));
        findings.extend(note_for_all_users(agent, devices, &others));
    }
    findings
}

/// Returns a finding if a device has all the settings that a bug needs.
fn triggered(
    context: &RuleContext<'_>,
    plan: &NodePlan<'_>,
    candidate: &DeviceCandidate<'_>,
    bug: &UnsafeBug,
) -> Option<CheckFinding> {
    let id = candidate.id();
    let mut calls = plan.best.calls.iter().chain(&plan.worst.calls).filter(|call| call.device == id);
    if bug.action == "reboot" && !calls.any(|call| call.command == "reboot") {
        return None;
    }

    let mut settings = Vec::new();
    for (name, needed) in &bug.settings {
        let value = candidate.options.explicit(name).filter(|value| means_the_same(value, needed))?;
        settings.push(format!("{name}={value}"));
    }
    if bug.several_plugs {
        if candidate.plugs().len() < 2 {
            return None;
        }
        settings.push(format!("several plugs for {}", plan.name));
    }
    if settings.is_empty() {
        return None;
    }

    let reason = format!(
        "{id} has {}. {} ({TABLE}).{}",
        join_with_and(settings),
        bug.describe(&candidate.device.agent),
        bug.limit_of_fix()
    );
    let finding = CheckFinding::new(FindingKind::LyingOption, reason).devices([id]);
    Some(match (&bug.workaround_option, &bug.workaround) {
        // Removing a flag does not turn it off if the agent sets it by default.
        (Some((name, _)), _) if default(candidate.options, name).is_some_and(is_true) => finding,
        (Some((name, value)), _) => finding.fixed_by([ConfigChange::option(id, name, value)]),
        (None, Some(_)) if bug.several_plugs => {
            finding.fixed_by(one_device_for_each_plug(context, plan, candidate, &candidate.plugs()))
        }
        (None, Some(workaround)) => finding.remedy(format!("To avoid it, {workaround}.")),
        (None, None) => finding,
    })
}

fn default<'a>(options: AgentOptions<'a>, name: &str) -> Option<&'a str> {
    options.metadata?.parameters.get(name)?.default.as_deref()
}

/// Returns whether two values of an option are equal, or are two spellings of yes or of no.
fn means_the_same(left: &str, right: &str) -> bool {
    let is_false = |value: &str| ["0", "false", "no", "off"].iter().any(|no| value.eq_ignore_ascii_case(no));
    left.eq_ignore_ascii_case(right) || is_false(left) && is_false(right) || is_true(left) && is_true(right)
}

/// Returns a note for the devices that leave an option at a default with which a bug shows.
///
/// It is no error, because the bug also needs something of the device that the configuration does not show.
fn missing_precaution(
    agent: &str,
    devices: &BTreeMap<&str, AgentOptions<'_>>,
    bug: &UnsafeBug,
) -> Option<CheckFinding> {
    let (name, value) = bug.workaround_option.as_ref()?;
    let has_default = |options: &AgentOptions<'_>| {
        let default = default(*options, name);
        options
            .explicit(name)
            .is_none_or(|given| default.is_some_and(|default| means_the_same(given, default)))
    };
    let ids =
        BTreeSet::from_iter(devices.iter().filter(|(_, options)| has_default(options)).map(|(id, _)| *id));
    if ids.is_empty() {
        return None;
    }

    // A path on the emulated device is not that on the user's.
    let value = value.rsplit_once('/').map_or(value.clone(), |(collection, _)| format!("{collection}/ID"));
    let reason = format!(
        "{name}={value} is not set for {}. {} ({TABLE}).{}",
        join_with_and(&ids),
        bug.describe(agent),
        bug.limit_of_fix()
    );
    let changes = ids.iter().map(|id| ConfigChange::option(id, name, &value));
    Some(CheckFinding::new(FindingKind::LyingOption, reason).devices(&ids).fixed_by(changes).into_note())
}

/// Returns one line about the bugs that no option is known to prevent.
fn note_for_all_users(
    agent: &str,
    devices: &BTreeMap<&str, AgentOptions<'_>>,
    bugs: &[&UnsafeBug],
) -> Option<CheckFinding> {
    let (first, others) = bugs.split_first()?;
    let more = match others.len() {
        0 => String::new(),
        1 => "; the agent has one more such bug".to_owned(),
        count => format!("; the agent has {count} more such bugs"),
    };

    let reason = format!("{}{more} ({TABLE}).", first.describe(agent));
    Some(CheckFinding::new(FindingKind::LyingAgent, reason).devices(devices.keys()))
}
