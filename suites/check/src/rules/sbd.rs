//! Rules about the daemon sbd and its disks. Those about fencing by the watchdog alone are in `watchdog`.

use std::collections::BTreeSet;

use fencelab_fenced::PacemakerRelease;
use fencelab_fenced::cib::{FenceResource, RenamedOption, VersionSource, WatchdogTimeout};

use super::RuleContext;
use crate::finding::{CheckFinding, FindingKind, Severity, join_with_and};
use crate::fix::ConfigChange;
use crate::plan::NodePlan;
use crate::sbd::{DEFAULT_MSGWAIT, SbdAgent, split_disks};
use crate::setup::DeviceCandidate;

const DISKS_MAX: usize = 3;
/// The least `stonith-timeout` that `external/sbd` accepts.
const PLUGIN_TIMEOUT_MIN: u32 = 20;
const TIMEOUT_ACTIONS: [&str; 5] = ["flush", "noflush", "reboot", "crashdump", "off"];

/// Returns the resources that fence a node by a message on the disks.
pub(super) fn disk_devices<'a>(context: &RuleContext<'a>) -> Vec<(&'a FenceResource, SbdAgent)> {
    let is_used =
        |id: &str| context.plans.iter().any(|plan| plan.used().any(|candidate| candidate.id() == id));
    let devices =
        context.setup.cib.devices.iter().filter_map(|resource| Some((resource, SbdAgent::of(resource)?)));
    devices.filter(|(resource, _)| is_used(&resource.id)).collect()
}

/// Returns whether sbd has disks, as far as the input shows.
pub(super) fn has_disks(context: &RuleContext<'_>) -> bool {
    let sbd = context.simulation.sbd;
    sbd.disks()
        .map_or(!sbd.headers.is_empty() || !disk_devices(context).is_empty(), |disks| !disks.is_empty())
}

/// Returns whether a node can count as fenced because sbd is meant to reset it.
pub(super) fn is_relied_on(context: &RuleContext<'_>) -> bool {
    context.plans.iter().any(|plan| plan.watchdog.is_some()) || !disk_devices(context).is_empty()
}

/// Returns a time with the margin of a fifth that the vendors add.
pub(super) fn with_margin(seconds: u32) -> u32 {
    seconds + seconds.div_ceil(5)
}

/// Finds the settings with which sbd does not run, or does not reset its node.
pub(super) fn daemon(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    use FindingKind::{BrokenSbd, NotEvaluated, SbdSetting, UnsafeSbd};
    let is_relied_on = is_relied_on(context);
    // Beside other devices, the file may be one that a package has left there.
    if !is_relied_on && !context.setup.cib.devices.is_empty() {
        return Vec::new();
    }
    let sbd = context.simulation.sbd;
    // Without any device and without a list of disks, sbd may have disks, so the rows for sbd without disks
    // do not apply.
    let has_disks = has_disks(context) || !is_relied_on && sbd.disks().is_none();
    let is_action = |text: &str| {
        text.split(',').count() <= 2 && text.split(',').all(|action| TIMEOUT_ACTIONS.contains(&action))
    };
    let has_gap = |list: &str| list.trim_end_matches(';').split(';').any(|disk| disk.trim().is_empty());
    let has_other_separator =
        |list: &str| list.split(';').any(|disk| disk.contains(",/") || disk.trim().contains(" /"));
    // Each row has a condition, and the kind, reason and remedy of its finding.
    let problems = [
        (
            is_relied_on && context.setup.cib.options.flag("have-watchdog", true) == Ok(false),
            SbdSetting,
            "The cluster relies on sbd, but have-watchdog is false, so Pacemaker has not found sbd running. Without sbd, a node does not reset itself.",
            "Enable the service sbd on each node, and restart the cluster.",
        ),
        (
            !sbd.has_watchdog(),
            UnsafeSbd,
            "The settings of sbd switch its watchdog off. A node that hangs is then not reset, although the cluster considers it fenced.",
            "Set SBD_WATCHDOG_DEV to a watchdog device, and remove SBD_WATCHDOG=no or a double -W.",
        ),
        (
            sbd.only_pretends(),
            UnsafeSbd,
            "SBD_OPTS has -Z more than once, which is meant for tests. sbd then does not reset its node at once, although the cluster considers the node fenced.",
            "Remove -Z.",
        ),
        (
            !has_disks && sbd.reset_seconds() == Some(0),
            UnsafeSbd,
            "The watchdog timeout is 0, which disables sbd's timeout action.",
            "Set SBD_WATCHDOG_TIMEOUT to 5 or more.",
        ),
        (
            !sbd.watches_pacemaker() && !has_disks,
            UnsafeSbd,
            "sbd has no disks and does not watch Pacemaker, so a node that loses quorum keeps running while the cluster considers it fenced.",
            "Set SBD_PACEMAKER=yes, and remove a double -P.",
        ),
        (
            !sbd.watches_pacemaker() && has_disks,
            SbdSetting,
            "sbd does not watch Pacemaker, so an outage of its disks resets all nodes. With SBD_SYNC_RESOURCE_STARTUP=yes, sbd does not even start.",
            "Set SBD_PACEMAKER=yes, and remove a double -P.",
        ),
        (
            sbd.disks().is_some_and(|disks| disks.len() > DISKS_MAX),
            BrokenSbd,
            "sbd has more than three disks, so it does not start.",
            "Use one to three disks.",
        ),
        (
            sbd.variable("SBD_DEVICE").is_some_and(has_other_separator),
            BrokenSbd,
            "SBD_DEVICE has commas or blanks between its disks, so sbd reads the whole value as one path.",
            "Separate the disks with semicolons.",
        ),
        (
            sbd.variable("SBD_DEVICE").is_some_and(has_gap),
            SbdSetting,
            "SBD_DEVICE has an empty entry. sbd skips that entry, but the fence agents for sbd treat it as a disk.",
            "Remove the extra semicolon.",
        ),
        (
            sbd.variable("SBD_TIMEOUT_ACTION").is_some_and(|text| !is_action(text)),
            BrokenSbd,
            "sbd does not start with this SBD_TIMEOUT_ACTION. Valid values combine flush or noflush with reboot, crashdump or off, for example flush,reboot.",
            "Correct or remove the setting.",
        ),
        (
            sbd.variable("SBD_WATCHDOG_TIMEOUT").is_some() && sbd.timeout_variable().is_none(),
            NotEvaluated,
            "SBD_WATCHDOG_TIMEOUT is not a time such as 5, so the timeouts that depend on it are not checked.",
            "Correct or remove the setting.",
        ),
    ];
    let found = problems.into_iter().filter(|(holds, ..)| *holds);
    found.map(|(_, kind, reason, remedy)| CheckFinding::new(kind, reason).remedy(remedy)).collect()
}

/// Finds the devices that write to other disks than those which sbd reads, or that separate their disks
/// wrongly.
pub(super) fn other_disks(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let watched = context.simulation.sbd.disks();
    let finding_for_device = |(resource, agent): (&FenceResource, SbdAgent)| {
        let id = &resource.id;
        let (option, separator) = agent.disk_option();
        let given = resource.options.get(option).ok()?;
        let fix = watched.as_ref().map(|disks| ConfigChange::option(id, option, disks.join(separator)));
        let wrong_separator = if separator == "," { ";/" } else { ",/" };
        let finding = if watched.as_ref().is_some_and(Vec::is_empty) {
            let reason = format!(
                "{id} fences a node by writing a message to a disk, but the settings of sbd have no SBD_DEVICE. No node reads that message, so a node keeps running while the cluster considers it fenced."
            );
            CheckFinding::new(FindingKind::UnsafeSbd, reason)
        } else if given?.replace(' ', "").contains(wrong_separator) {
            let reason = format!(
                "The disks in the {option} of {id} must be separated by `{separator}`, or else its agent will fail."
            );
            CheckFinding::new(FindingKind::InvalidValue, reason).fixed_by(fix)
        } else if BTreeSet::from_iter(split_disks(given?, separator)) != BTreeSet::from_iter(watched.clone()?)
        {
            let reason = format!(
                "The {option} of {id} differs from SBD_DEVICE. Unless both settings name the same disks, a node may never read the message, and keep running while the cluster considers it fenced."
            );
            CheckFinding::new(FindingKind::SbdSetting, reason).fixed_by(fix)
        } else {
            return None;
        };
        Some(finding.devices([id]))
    };
    disk_devices(context).into_iter().filter_map(finding_for_device).collect()
}

/// Finds the disks whose `msgwait` leaves the watchdog too little time, and disks that disagree.
pub(super) fn headers(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let headers = &context.simulation.sbd.headers;
    let timeouts: BTreeSet<_> =
        headers.iter().filter_map(|header| header.watchdog.zip(header.msgwait)).collect();
    let finding_for_header = |&(watchdog, msgwait): &(u32, u32)| {
        let (kind, effect) = if msgwait <= watchdog {
            (
                FindingKind::UnsafeSbd,
                "The cluster considers a hung node fenced before the watchdog has reset that node.",
            )
        } else {
            (
                FindingKind::SbdSetting,
                "A node that hangs just before it would read the message may still be running when the cluster considers it fenced.",
            )
        };
        let reason = format!(
            "An SBD disk has a msgwait of {msgwait} s and a watchdog timeout of {watchdog} s. {effect}"
        );
        let remedy = format!(
            "Stop the cluster, and create the header again with `sbd -d DISK -1 {watchdog} -4 {} create`.",
            2 * watchdog
        );
        (msgwait < 2 * watchdog).then(|| CheckFinding::new(kind, reason).remedy(remedy))
    };
    let differ = "The SBD disks have different timeouts, so the time to fence a node depends on which disks that node can read. Stop the cluster, and create all headers with the same values.";
    let differ = (timeouts.len() > 1).then(|| CheckFinding::new(FindingKind::SbdSetting, differ));
    timeouts.iter().filter_map(finding_for_header).chain(differ).collect()
}

/// Finds the timeouts that end an agent while it waits for `msgwait`.
pub(super) fn short_timeouts(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let Some(msgwait) = context.simulation.sbd.msgwait() else { return Vec::new() };
    let mut findings = Vec::new();
    for plan in context.plans {
        for call in plan.best.calls.iter().chain(&plan.worst.calls).filter(|call| call.action.is_fencing()) {
            let Some(candidate) = plan.candidate(&call.device) else { continue };
            let Some(agent) = SbdAgent::of(candidate.resource) else { continue };
            let id = candidate.id();
            let needed = msgwait + candidate.options.shortest_time(&call.command);
            let device_timeout = candidate.device.timeout(call.action);
            let limit = device_timeout.unwrap_or(context.simulation.timeout);
            let advised = with_margin(needed).max(PLUGIN_TIMEOUT_MIN);
            let found = if limit < needed {
                let reason = format!(
                    "Pacemaker gives {id} {limit} s for {}, but sbd waits for its msgwait of {msgwait} s. The node is reset, but Pacemaker reports that fencing failed.",
                    call.action
                );
                let change = match device_timeout {
                    Some(_) => ConfigChange::option(
                        id,
                        &format!("pcmk_{}_timeout", call.action),
                        format!("{advised}s"),
                    ),
                    None => set_timeout(context, advised),
                };
                Some(CheckFinding::new(FindingKind::ShortTimeout, reason).fixed_by([change]))
            } else if agent == SbdAgent::Plugin {
                plugin_timeout(context, candidate, msgwait)
            } else {
                power_timeout(context, candidate, msgwait)
            };
            findings.extend(found.map(|finding| finding.devices([id])));
        }
    }
    findings
}

/// Returns why a node cannot be fenced and the fix, if the cause is in the setup of sbd.
pub(super) fn why_unfenceable(
    context: &RuleContext<'_>,
    plan: &NodePlan<'_>,
) -> Option<(String, Vec<ConfigChange>)> {
    let is_used = |finding: &CheckFinding| plan.first_choice().any(|used| finding.devices == [used.id()]);
    let mut too_short = short_timeouts(context).into_iter();
    let finding = too_short.find(|finding| finding.severity != Severity::Note && is_used(finding))?;
    Some((format!("{} does not finish in time", join_with_and(finding.devices)), finding.changes))
}

/// Returns the change that sets the cluster's timeout for fencing.
pub(super) fn set_timeout(context: &RuleContext<'_>, seconds: u32) -> ConfigChange {
    let name = context.setup.cib.options.name(RenamedOption::TIMEOUT);
    ConfigChange::Property { name, value: format!("{seconds}s") }
}

/// Finds a `stonith-timeout` that `external/sbd` refuses. It demands a fifth more than `msgwait`.
fn plugin_timeout(
    context: &RuleContext<'_>,
    candidate: &DeviceCandidate<'_>,
    msgwait: u32,
) -> Option<CheckFinding> {
    let least = (msgwait + msgwait / 5).max(PLUGIN_TIMEOUT_MIN);
    let timeout = context.simulation.timeout;
    let reason = format!(
        "With a msgwait of {msgwait} s, external/sbd fails while stonith-timeout is below {least} s, and then overwrites that option. stonith-timeout is now {timeout} s."
    );
    (timeout < least && !candidate.options.is_set("timeout_bypass")).then(|| {
        CheckFinding::new(FindingKind::ShortTimeout, reason)
            .fixed_by([set_timeout(context, with_margin(least))])
    })
}

/// Finds a `power_timeout` with which `fence_sbd` gives up before `msgwait` has passed. An agent that lifts
/// this timeout is not affected, but gets a note if the version of Pacemaker is only assumed.
fn power_timeout(
    context: &RuleContext<'_>,
    candidate: &DeviceCandidate<'_>,
    msgwait: u32,
) -> Option<CheckFinding> {
    let version = &context.setup.cib.options.version;
    let seconds = candidate.options.seconds("power_timeout");
    // The agents that came with these releases did not yet lift their timeouts under Pacemaker.
    let applies = match candidate.options.explicit("disable_timeout") {
        Some(value) => !fencelab_cib::is_true(value),
        None => version.release < PacemakerRelease(2, 0, 5),
    };
    if !(1..=msgwait).contains(&seconds) || !applies && version.source != VersionSource::Assumed {
        return None;
    }
    let reason = format!(
        "The power_timeout of {} is {seconds} s, and sbd waits for its msgwait of {msgwait} s. fence_sbd then gives up too early if it is older than 4.7, runs under Pacemaker 1, or has disable_timeout=false.",
        candidate.id()
    );
    let change = ConfigChange::option(candidate.id(), "power_timeout", with_margin(msgwait));
    let finding = CheckFinding::new(FindingKind::ShortTimeout, reason).fixed_by([change]);
    Some(if applies { finding } else { finding.into_note() })
}

/// Says which files would allow more checks, and what the times assume without them.
pub(super) fn missing_files(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let sbd = context.simulation.sbd;
    let lacks_dump = has_disks(context) && sbd.msgwait().is_none();
    let files = [
        (!sbd.has_settings(), "/etc/sysconfig/sbd (/etc/default/sbd on Debian)"),
        (lacks_dump, "the output of `sbd -d DISK dump`"),
        (context.corosync.is_none(), "corosync.conf"),
    ];
    let files: Vec<_> = files.into_iter().filter(|(lacks, _)| *lacks).map(|(_, name)| name).collect();
    if files.is_empty() || !is_relied_on(context) {
        return Vec::new();
    }
    let is_automatic = context.setup.cib.options.watchdog_timeout() == Ok(WatchdogTimeout::Automatic);
    let assumed = if lacks_dump {
        format!(" The times assume sbd's default msgwait of {DEFAULT_MSGWAIT} s.")
    } else if is_automatic && sbd.timeout_variable().is_none() {
        " The times assume sbd's default watchdog timeout.".to_owned()
    } else {
        String::new()
    };
    let reason = format!(
        "The cluster relies on sbd. To check more of sbd's settings and timeouts, add {} to the input.{assumed}",
        join_with_and(files)
    );
    vec![CheckFinding::new(FindingKind::SbdNotChecked, reason)]
}
