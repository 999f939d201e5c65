//! The rule for clusters of two nodes, which may both fence when they lose contact.

use std::collections::BTreeSet;

use fencelab_fenced::PacemakerRelease;
use fencelab_fenced::cib::VersionSource;
use fencelab_quorum::cluster::QuorumCluster;
use fencelab_quorum::rules::QuorumRules;

use super::cluster_options::{obey_quorum, quorum_policy};
use super::names::map_entry;
use super::{RuleContext, priorities};
use crate::agents::HardwareKind;
use crate::finding::{CheckFinding, FindingKind, FindingRole, join_with_and};
use crate::fix::ConfigChange;
use crate::plan::NodePlan;
use crate::repair_plan::RepairPlan;
use crate::setup::DeviceCandidate;
use crate::version::knows_delay_maps;

/// The seconds by which one node must be ahead. With less, both orders may be under way before either takes
/// effect.
const HEAD_START_MIN: u64 = 3;
/// The head start for an iLO 3 or 4, which takes 4 s to switch off (fence_ipmilan(8)). With 5 s, drills end with both nodes off.
const SLOW_HEAD_START_MIN: u64 = 8;
const SLOW_AGENTS: [&str; 2] = ["fence_ilo3", "fence_ilo4"];
const ADVISED_DELAY: u64 = 15;
/// The delay that is advised beside a longer `priority-fencing-delay`, which must still decide.
const ADVISED_SHORT_DELAY: u64 = 5;

/// The first release that has `pcmk_delay_base`.
const DELAY_BASE: PacemakerRelease = PacemakerRelease(1, 1, 18);

const LOOP: &str = "While the network stays split, the two nodes reboot each other in turn.";

/// Returns how many of two nodes have quorum after a split.
pub(super) fn quorate_halves(rules: &QuorumRules) -> usize {
    if rules.device_votes > 0 {
        return 1;
    }
    let mut cluster = QuorumCluster::all_up(rules);
    rules.votes.keys().for_each(|id| cluster.form(&[*id].into()));
    cluster.voters.values().filter(|voter| voter.decision().is_quorate()).count()
}

/// Two nodes that may both fence after a split.
#[derive(Clone, Debug)]
pub struct WiredRace {
    /// The two nodes.
    pub racers: [WiredRacer; 2],
    /// The plan for the cluster if even a random delay counts as a race. It gives the first node a fixed head start.
    pub plan: RepairPlan,
    pub(crate) finding: CheckFinding,
}

/// The time at which the power command for a node is sent, in seconds after the request.
#[derive(Clone, Debug)]
pub struct WiredRacer {
    /// The node.
    pub node: String,
    /// The id of the device that sends the command.
    pub device: String,
    /// The time without any random delay.
    pub earliest: u64,
    /// The difference between the device's `pcmk_delay_max` and its `pcmk_delay_base`.
    pub random_delay: u64,
}

/// Returns the race of a cluster with two nodes, unless quorum lets at most one of them fence.
pub(crate) fn wired_race(context: &RuleContext<'_>) -> Option<WiredRace> {
    let [first, second] = member_plans(context)[..] else { return None };
    if fencing_nodes(context) < 2 {
        return None;
    }
    let racers = [command_time(context, first)?, command_time(context, second)?];
    Some(WiredRace { racers, plan: RepairPlan::default(), finding: fence_race(context, first, second) })
}

fn member_plans<'a>(context: &RuleContext<'a>) -> Vec<&'a NodePlan<'a>> {
    context.plans.iter().filter(|plan| context.setup.members().any(|member| member == plan.name)).collect()
}

/// Returns the words that keep a sentence about fencing true while fencing is switched off.
fn condition_of_fencing(context: &RuleContext<'_>) -> &'static str {
    if context.setup.cib.options.is_fencing_enabled() == Ok(false) { " once fencing is enabled" } else { "" }
}

fn ignores_quorum(context: &RuleContext<'_>) -> bool {
    context.setup.cib.options.no_quorum_policy() == Ok("ignore")
}

/// Returns how many of two nodes may fence after a split.
fn fencing_nodes(context: &RuleContext<'_>) -> usize {
    // Quorum decides who may fence only if its rules are known, are not ignored, and are for two nodes.
    // Otherwise the check assumes that both nodes fence.
    let deciding_rules = context.quorum.filter(|rules| !ignores_quorum(context) && rules.votes.len() == 2);
    deciding_rules.map_or(2, quorate_halves)
}

/// Returns the time of the power command that stops a node, if the node can be fenced.
fn command_time(context: &RuleContext<'_>, plan: &NodePlan<'_>) -> Option<WiredRacer> {
    if !plan.best.is_fenced {
        return None;
    }
    let (call, candidate) = plan.best.calls.iter().find_map(|call| {
        plan.first_choice().find(|candidate| candidate.id() == call.device).map(|candidate| (call, candidate))
    })?;
    let (shortest, longest) = candidate.device.delays(context.simulation.action, plan.name);
    Some(WiredRacer {
        node: plan.name.to_owned(),
        device: candidate.id().to_owned(),
        earliest: call.start + u64::from(candidate.options.delay(&call.command)),
        random_delay: (longest - shortest).into(),
    })
}

/// Returns the seconds by which `priority-fencing-delay` favours a node with a higher priority, if it applies.
fn priority_delay(context: &RuleContext<'_>) -> Option<u64> {
    let options = &context.setup.cib.options;
    let mut pairs = context.root.all("meta_attributes").into_iter().flat_map(|set| set.named("nvpair"));
    let has_priorities =
        pairs.any(|pair| pair.get("name") == "priority" && !["", "0"].contains(&pair.get("value")));
    // Distributions have added this option to 1.1.23 and to 2.0.3.
    let release = options.version.release;
    let knows_option = release >= PacemakerRelease(2, 0, 3)
        || (PacemakerRelease(1, 1, 23)..PacemakerRelease(2, 0, 0)).contains(&release);
    let delay = options.priority_fencing_delay().ok().map(u64::from);
    delay.filter(|delay| has_priorities && knows_option && *delay > 0)
}

/// Finds the delays for each node that this Pacemaker cannot read. A race that follows is a finding of its own.
pub(super) fn ignored_delay_maps(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let ids = &context.setup.ignored_delay_maps;
    if ids.is_empty() {
        return Vec::new();
    }

    let reason = format!(
        "Pacemaker {} ignores the pcmk_delay_base of {}, because per-node delays need Pacemaker 2.1.2 or later.",
        context.setup.cib.options.version.name,
        join_with_and(ids)
    );
    vec![CheckFinding::new(FindingKind::IgnoredOption, reason).devices(ids).into_note()]
}

/// Finds that both of two nodes would fence at the same time.
pub(super) fn two_nodes(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let [first, second] = member_plans(context)[..] else { return Vec::new() };
    let has_race = fencing_nodes(context) == 2 && is_race(context, first, second);
    Vec::from_iter(has_race.then(|| fence_race(context, first, second)))
}

/// Finds two nodes that fence each other in turn for as long as the network stays split.
pub(super) fn fence_loop(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let options = &context.setup.cib.options;
    let has_quorum_at_boot = context.quorum.is_some_and(|rules| rules.two_node && !rules.wait_for_all);
    let ignores_quorum = options.no_quorum_policy() == Ok("ignore");
    let fences_unseen_nodes = options.flag("startup-fencing", true) == Ok(true);
    let members = || context.plans.iter().filter(|plan| context.setup.members().any(|it| it == plan.name));
    // A node that only loses its disks, or stays off, does not come back by itself.
    let comes_back = |plan: &NodePlan<'_>| {
        plan.best.is_fenced && plan.best.calls.iter().any(|call| ["reboot", "on"].contains(&&*call.command))
    };
    if !fences_unseen_nodes || members().count() != 2 || !members().all(comes_back) {
        return Vec::new();
    }

    let mut findings = Vec::new();
    if has_quorum_at_boot {
        let reason = format!(
            "With wait_for_all: 0, a node that boots alone has quorum and fences the other{}. {LOOP}",
            condition_of_fencing(context)
        );
        let remedy = "Remove wait_for_all: 0 from corosync.conf, or do not start the cluster at boot.";
        findings.push(CheckFinding::new(FindingKind::FenceLoop, reason).remedy(remedy));
    }
    if ignores_quorum {
        findings.push(loop_without_quorum(context));
    }
    findings.into_iter().map(|finding| finding.nodes(members().map(|plan| plan.name))).collect()
}

/// Returns the finding for two nodes that fence without quorum, which `wait_for_all` therefore cannot stop.
fn loop_without_quorum(context: &RuleContext<'_>) -> CheckFinding {
    let reason = format!(
        "With no-quorum-policy=ignore, a node that boots alone fences the other without quorum{}. {LOOP}",
        condition_of_fencing(context)
    );
    let finding = CheckFinding::new(FindingKind::FenceLoop, reason);
    if !has_votequorum(context) {
        return finding.remedy(
            "Keep that policy, because this old cluster stack may ignore two_node. Do not start the cluster at boot, or set stonith-action=off.",
        );
    }
    let policy = quorum_policy(context);
    match context.quorum.map(quorate_halves) {
        // With the command alone, the survivor of a failure would no longer fence.
        Some(0) => finding
            .remedy(format!("Set two_node: 1 in corosync.conf, or add a quorum device. Then set no-quorum-policy={policy}.")),
        Some(_) => obey_quorum(context, finding),
        None => finding.remedy(
            format!("Make sure that corosync.conf has two_node: 1 or a quorum device, and only then set no-quorum-policy={policy}."),
        ),
    }
}

/// Returns whether Pacemaker gets its quorum from corosync 2 or later, and not from Heartbeat, CMAN or its own plugin.
fn has_votequorum(context: &RuleContext<'_>) -> bool {
    let options = &context.setup.cib.options;
    let stack = options.values.get("cluster-infrastructure").ok().flatten();
    stack.is_none_or(|stack| stack == "corosync") && !is_before(context, PacemakerRelease(1, 1, 7))
}

fn is_before(context: &RuleContext<'_>, release: PacemakerRelease) -> bool {
    let version = &context.setup.cib.options.version;
    version.source == VersionSource::DcVersion && version.release < release
}

fn needed_head_start(first: &NodePlan<'_>, second: &NodePlan<'_>) -> u64 {
    let mut devices = first.first_choice().chain(second.first_choice());
    let is_slow = devices.any(|candidate| SLOW_AGENTS.contains(&candidate.device.agent.as_str()));
    if is_slow { SLOW_HEAD_START_MIN } else { HEAD_START_MIN }
}

/// Returns whether each node can fence the other, and nothing keeps their power commands apart.
fn is_race(context: &RuleContext<'_>, first: &NodePlan<'_>, second: &NodePlan<'_>) -> bool {
    let (Some(first_time), Some(second_time)) = (command_time(context, first), command_time(context, second))
    else {
        return false;
    };
    let needed = needed_head_start(first, second);
    let fixed_lead = first_time.earliest.abs_diff(second_time.earliest);
    let is_ahead = fixed_lead >= needed;
    let has_head_start = match priority_delay(context) {
        // Either node may have the higher priority, so its delay may cancel the fixed one.
        Some(delay) => {
            delay.abs_diff(fixed_lead) >= needed && (is_ahead || !priorities::can_tie(context.root))
        }
        None => is_ahead,
    };
    // A random delay favours neither node, but it makes a tie unlikely.
    let has_random_delay = first_time.random_delay.max(second_time.random_delay) >= needed;
    !has_head_start && !has_random_delay
}

/// Returns the finding for a race. Its fix delays the first device in each route of `first`, which
/// then wins.
fn fence_race(context: &RuleContext<'_>, first: &NodePlan<'_>, second: &NodePlan<'_>) -> CheckFinding {
    let proviso = match context.quorum {
        None if !ignores_quorum(context) && context.quorum_error.is_none() && has_votequorum(context) => {
            " A quorum device or a tie breaker prevents this; pass --corosync to check for one."
        }
        _ => "",
    };
    let condition = condition_of_fencing(context);
    let ignored = if context.setup.ignored_delay_maps.is_empty() {
        ""
    } else {
        " This Pacemaker ignores a pcmk_delay_base that names nodes."
    };
    let mut role = FindingRole::Ordinary;
    let priority = match priority_delay(context) {
        Some(_) if priorities::can_tie(context.root) => {
            role = FindingRole::RestsOnColocations;
            " priority-fencing-delay does not help while both have resources of the same priority."
        }
        Some(_) => " priority-fencing-delay and the delays of the devices can cancel each other.",
        None => "",
    };
    let reason = format!(
        "If {} and {} lose contact{condition}, each fences the other at the same time, and both may go down.{ignored}{priority} A delay on the devices that fence {0} lets {0} win.{proviso}",
        first.name, second.name
    );
    let leading = first.routes.iter().filter_map(|ids| first.candidate(ids.first()?));
    // One device can lead several levels.
    let mut seen = BTreeSet::new();
    let leading: Vec<_> = leading
        .filter(|candidate| candidate.hardware != HardwareKind::CrashWatcher && seen.insert(candidate.id()))
        .collect();
    let finding =
        CheckFinding::new(FindingKind::FenceRace, reason).nodes([first.name, second.name]).role(role);
    let finding = finding.devices(leading.iter().map(|candidate| candidate.id()));
    let changes: Option<Vec<_>> =
        leading.iter().map(|candidate| head_start(context, candidate, first, second)).collect();
    match changes {
        Some(changes) => {
            // A random delay for the second node could use up the head start.
            let random = second.first_choice().filter(|it| it.device.delay_max.is_some() && !seen.contains(it.id()));
            let removals = random.map(|it| ConfigChange::option(it.id(), "pcmk_delay_max", ""));
            finding.fixed_by(changes.into_iter().chain(removals))
        }
        None if is_before(context, DELAY_BASE) && !leading.iter().all(|it| it.options.takes("delay")) => finding.remedy(
            "Add a third node, or upgrade Pacemaker, because neither this version nor the agent has an option for a fixed delay.",
        ),
        None => finding.remedy(format!(
            "With this version of Pacemaker, use a separate device for each node, and delay only the device that fences {} by {ADVISED_DELAY} s.",
            first.name
        )),
    }
}

/// Returns the change that delays a device of the node `first`, so that this node wins the race.
///
/// It is never a random delay, with which both nodes still go off in some splits.
fn head_start(
    context: &RuleContext<'_>,
    candidate: &DeviceCandidate<'_>,
    first: &NodePlan<'_>,
    second: &NodePlan<'_>,
) -> Option<ConfigChange> {
    let id = candidate.id();
    let is_shared = second.used().any(|other| other.id() == id);
    let version = &context.setup.cib.options.version;
    // Before 2.1.2, one device cannot have a delay for each node.
    if is_shared && !knows_delay_maps(version) {
        return None;
    }
    // The agents of ClusterLabs have a delay of their own, and the plugins of cluster-glue have none.
    if is_before(context, DELAY_BASE) {
        return candidate.options.takes("delay").then(|| ConfigChange::option(id, "delay", ADVISED_DELAY));
    }

    let (first_base, _) = candidate.device.delays(context.simulation.action, first.name);
    let (second_base, _) = candidate.device.delays(context.simulation.action, second.name);
    let short = ADVISED_SHORT_DELAY.max(needed_head_start(first, second));
    let is_priority_long = priority_delay(context).is_some_and(|delay| delay >= 2 * short);
    let advised = if is_priority_long { short } else { ADVISED_DELAY };
    let mut delay = format!("{}s", u64::from(first_base) + advised);
    if is_shared {
        delay = [map_entry(first.name, &delay), map_entry(second.name, &format!("{second_base}s"))].join(";");
    }
    let mut values = vec![("pcmk_delay_base", delay.as_str())];
    // pcmk_delay_max would limit the delay, or add a random one.
    if candidate.device.delay_max.is_some() {
        values.push(("pcmk_delay_max", ""));
    }
    Some(ConfigChange::options(id, values))
}
