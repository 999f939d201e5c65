//! Compares values with those that the vendors recommend. Other values can work, so each finding is a note.

use fencelab_base::timeout::parse_seconds;
use fencelab_fenced::cib::RenamedOption;

use super::RuleContext;
use super::sbd::{disk_devices, has_disks, is_relied_on, with_margin};
use super::watchdog::wait_seconds;
use crate::finding::{CheckFinding, FindingKind};

/// The values that the guides for SAP have on one platform, as SUSE's Trento checks them.
struct SapGuide {
    /// The end of a sentence that names the platform.
    place: &'static str,
    /// The agents that exist only on this platform.
    agents: &'static [&'static str],
    /// The least `stonith-timeout`, in seconds.
    fencing_timeout: u32,
    /// corosync's `token`, in milliseconds. `consensus` is a fifth more.
    token: u32,
    /// The watchdog timeout on the disks of sbd, in seconds.
    disk_watchdog: u32,
}

const AZURE_AGENT_TIMEOUT: u32 = 900;
const PRIORITY_DELAY: u32 = 30;
const CLOUDS: [SapGuide; 3] = [
    SapGuide {
        place: " on Azure",
        agents: &["fence_azure_arm", "azure-lb", "azure-events", "azure-events-az"],
        fencing_timeout: 144,
        token: 30_000,
        disk_watchdog: 60,
    },
    SapGuide {
        place: " on AWS",
        agents: &["fence_aws", "external/ec2", "aws-vpc-move-ip", "aws-vpc-route53"],
        fencing_timeout: 600,
        token: 30_000,
        disk_watchdog: 15,
    },
    SapGuide {
        place: " on Google Cloud",
        agents: &["fence_gce", "external/gcpstonith", "gcp-vpc-move-route", "gcp-vpc-move-vip", "gcp-ilb"],
        fencing_timeout: 300,
        token: 20_000,
        disk_watchdog: 15,
    },
];
const ELSEWHERE: SapGuide =
    SapGuide { place: "", agents: &[], fencing_timeout: 150, token: 5000, disk_watchdog: 15 };

fn notes(reasons: Vec<String>) -> Vec<CheckFinding> {
    reasons.into_iter().map(|reason| CheckFinding::new(FindingKind::RecommendedValue, reason)).collect()
}

/// Returns corosync's `token` and `consensus` in milliseconds, if its file sets the token.
fn membership_times(context: &RuleContext<'_>) -> Option<(u32, u32)> {
    let number = |path| context.corosync?.number(path).ok()?;
    let token = number("totem.token")?;
    Some((token, number("totem.consensus").unwrap_or(token.saturating_add(token / 5))))
}

/// Compares the timeouts of sbd with the formulas of SUSE and Red Hat.
pub(super) fn for_sbd(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    if !is_relied_on(context) {
        return Vec::new();
    }
    let (options, sbd) = (&context.setup.cib.options, context.simulation.sbd);
    let wait = wait_seconds(context);
    let mut reasons = Vec::new();
    // This range and the next hold the times that work, but are below the advice. Other rules report shorter
    // ones.
    if let (Some(wait), Some(reset)) = (wait, sbd.reset_seconds())
        && (reset + 1..2 * reset).contains(&wait)
    {
        let name = options.name(RenamedOption::WATCHDOG);
        reasons.push(format!(
            "{name} is {wait} s. The vendors recommend twice the watchdog timeout of {reset} s."
        ));
    }

    let fencing_time = if has_disks(context) { sbd.msgwait() } else { wait };
    let limit = context.simulation.timeout;
    if let Some(time) = fencing_time
        && (time + 1..with_margin(time)).contains(&limit)
    {
        let name = options.name(RenamedOption::TIMEOUT);
        reasons.push(format!(
            "{name} is {limit} s, and sbd needs {time} s. The vendors recommend 120 % of the time that sbd needs."
        ));
    }

    let is_started_at_once = sbd.variable("SBD_STARTMODE") != Some("clean");
    let membership =
        membership_times(context).map_or(0, |(token, consensus)| token / 1000 + consensus / 1000);
    if is_started_at_once
        && let Some(time) = fencing_time
        && let Some(delay) = sbd.variable("SBD_DELAY_START")
        && !fencelab_cib::is_true(delay)
    {
        let least = time + membership;
        if parse_seconds(delay).unwrap_or(0) < least {
            reasons.push(format!("A node that boots in less than {least} s rejoins before its fencing has finished, and Pacemaker then shuts down on that node. For virtual machines, the vendors recommend an SBD_DELAY_START of at least that time."));
        }
    }

    let is_unstable = |disk: &&str| {
        ["/dev/sd", "/dev/vd", "/dev/xvd", "/dev/nvme", "/dev/dm-"]
            .iter()
            .any(|prefix| disk.starts_with(prefix))
    };
    if sbd.disks().is_some_and(|disks| disks.iter().any(is_unstable)) {
        reasons.push("SBD_DEVICE has a name that may belong to another disk after a reboot. The vendors recommend the names in /dev/disk/by-id.".to_owned());
    }
    notes(reasons)
}

/// Compares `priority-fencing-delay` with the delays of the devices, which can cancel it out.
pub(super) fn for_priorities(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let priority = context.setup.cib.options.priority_fencing_delay().unwrap_or(0);
    let delays = context.plans.iter().flat_map(|plan| {
        plan.first_choice().map(|candidate| candidate.device.delays(context.simulation.action, plan.name))
    });
    let delay = delays.map(|(_, longest)| longest).max().unwrap_or(0);
    if !(1..2 * delay).contains(&priority) {
        return Vec::new();
    }
    notes(vec![format!(
        "priority-fencing-delay is {priority} s, and a device adds up to {delay} s, so the more important node may still lose a race. Pacemaker recommends twice the longest delay."
    )])
}

/// Compares a cluster that runs SAP with the guide for its platform.
pub(super) fn for_sap(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let agents: Vec<_> =
        context.root.all("primitive").into_iter().map(|primitive| primitive.get("type")).collect();
    if !agents.iter().any(|agent| agent.starts_with("SAP")) {
        return Vec::new();
    }
    let guide = CLOUDS
        .iter()
        .find(|guide| guide.agents.iter().any(|agent| agents.contains(agent)))
        .unwrap_or(&ELSEWHERE);
    let (options, sbd) = (&context.setup.cib.options, context.simulation.sbd);
    let timeout =
        if agents.contains(&"fence_azure_arm") { AZURE_AGENT_TIMEOUT } else { guide.fencing_timeout };
    let has_two_instances = agents.contains(&"SAPInstance") && context.setup.members().count() == 2;
    let (token, consensus) = membership_times(context).unzip();
    let disks = if disk_devices(context).is_empty() { None } else { sbd.disks().map(|disks| disks.len()) };
    let priority_delay = if has_two_instances { options.priority_fencing_delay().ok() } else { None };
    let watchdog = sbd.headers.iter().filter_map(|header| header.watchdog).min();
    // Each row has a setting, its value if that is known, the least recommended value, and their unit.
    let rows = [
        (options.name(RenamedOption::TIMEOUT), Some(context.simulation.timeout), timeout, " s"),
        ("priority-fencing-delay", priority_delay, PRIORITY_DELAY, " s"),
        ("corosync's token", token, guide.token, " ms"),
        ("corosync's consensus", consensus, with_margin(guide.token), " ms"),
        ("the watchdog timeout on the SBD disks", watchdog, guide.disk_watchdog, " s"),
        ("the number of SBD disks", disks.and_then(|count| count.try_into().ok()), 3, ""),
    ];
    let mut differences = Vec::new();
    for (name, value, least, unit) in rows {
        if let Some(value) = value
            && value < least
        {
            differences.push(format!("{least}{unit} for {name} (here {value}{unit})"));
        }
    }
    let is_azure = guide.place == CLOUDS[0].place;
    let mode = if is_azure { "always" } else { "clean" };
    if disks.is_some() && sbd.variable("SBD_STARTMODE").is_some_and(|actual| actual != mode) {
        differences.push(format!("SBD_STARTMODE={mode}"));
    }
    if differences.is_empty() {
        return Vec::new();
    }
    notes(vec![format!(
        "For SAP{}, SUSE recommends {}.",
        guide.place,
        crate::finding::join_with_and(differences)
    )])
}
