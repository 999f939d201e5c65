//! Lists the calls that the cluster would make, and turns the results of their rehearsal into findings.
//!
//! This crate starts no agent. The caller of the check plays the calls against emulated devices.

use std::collections::{BTreeMap, BTreeSet};

use crate::finding::{CheckFinding, FindingKind, Severity, join_with_and};
use crate::fix::ConfigChange;
use crate::plan::NodePlan;
use crate::report::{DeviceRehearsal, NodeFenceability, NodeReport};
use crate::rules::map_entry;
use crate::setup::DeviceCandidate;

/// A function that rehearses calls, and returns a result for each of them in their order.
pub type Rehearser<'a> = dyn Fn(&[PlannedCall]) -> Vec<CallOutcome> + 'a;

/// A call with which the cluster would fence a node. Its options may be secrets, so it cannot be printed.
#[derive(Clone, Eq, PartialEq)]
pub struct PlannedCall {
    /// The name of the agent.
    pub agent: String,
    /// The action that the agent gets.
    pub action: String,
    /// The parameters of the resource.
    pub options: BTreeMap<String, String>,
    /// The plug that the agent gets, unless it controls only one machine.
    pub plug: Option<String>,
    /// Whether that plug is the name of the node.
    pub is_node_name: bool,
    /// Whether Pacemaker 3 or a later version makes the call.
    pub is_pacemaker_3: bool,
}

/// The result of rehearsing one call.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum CallOutcome {
    /// The agent has run against an emulated device.
    Played {
        /// The id of that device.
        model: String,
        /// The duration of a call that works.
        seconds: u64,
        /// The options that could not be rehearsed.
        left_out: Vec<String>,
        /// The options that the call lacks, and that were set to reach the emulated device.
        supplied: Vec<String>,
        /// The settings with which the agent does not fence.
        mistakes: Vec<RehearsedMistake>,
    },
    /// The agent's own `validate-all` refuses the options.
    Refused {
        /// The further options with which it accepts them.
        names: Vec<String>,
        /// What the agent said.
        said: String,
    },
    /// The agent accepts the options, but fences only with a login that they lack.
    NoLogin {
        /// The id of the emulated device.
        model: String,
        /// The options of that login.
        names: Vec<String>,
    },
    /// It cannot be rehearsed here, for this reason.
    Impossible(String),
    /// The user has stopped the rehearsal.
    Interrupted,
}

/// A setting with which the agent did not fence.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct RehearsedMistake {
    /// The setting.
    pub setting: MistakenSetting,
    /// Whether the agent reported success all the same.
    pub is_lie: bool,
    /// What the agent said. It is empty if the agent did not end.
    pub said: String,
}

/// The part of a call that is wrong.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum MistakenSetting {
    /// The plug.
    Plug {
        /// Another spelling of it, with which the call has worked.
        correction: Option<String>,
        /// A plug of the right form.
        example: String,
    },
    /// The option of this name.
    Option(String),
    /// The agent's timeout of this name, which is too short.
    Timeout(String),
}

/// One use of a device for a node.
struct DeviceUse<'a> {
    node: &'a str,
    candidate: &'a DeviceCandidate<'a>,
    /// The name of Pacemaker's action.
    action: &'static str,
    /// The time that Pacemaker allows for it.
    limit_seconds: u32,
    /// The position of its call among all calls.
    call: usize,
}

/// What the rehearsal adds to a report.
#[derive(Default)]
pub(crate) struct RehearsalReport {
    pub(crate) devices: Vec<DeviceRehearsal>,
    pub(crate) findings: Vec<CheckFinding>,
    /// The nodes and devices for which the agent did not fence, each with whether it reported success.
    failures: BTreeMap<(String, String), bool>,
}

impl RehearsalReport {
    /// Rehearses each device for each of its nodes. `known` has the findings of the rules, which are not repeated.
    pub(crate) fn new<'a>(
        plans: &'a [NodePlan<'a>],
        cluster_timeout: u32,
        is_pacemaker_3: bool,
        known: &[CheckFinding],
        rehearse: &Rehearser<'_>,
    ) -> Self {
        // List the calls. Equal calls are played only once, so each use of a device refers to its call by
        // position.
        let mut calls = Vec::new();
        let mut obstacles = BTreeMap::new();
        let mut uses = BTreeMap::<&str, Vec<DeviceUse<'_>>>::new();
        for (plan, candidate) in
            plans.iter().flat_map(|plan| plan.used().map(move |candidate| (plan, candidate)))
        {
            let mut orders = plan.best.calls.iter().chain(&plan.worst.calls);
            let uses = uses.entry(candidate.id()).or_default();
            let Some(order) =
                orders.find(|order| order.device == candidate.id() && order.action.is_fencing())
            else {
                continue;
            };
            // A device that is only assumed to know the node may never get this call.
            if plan.known(candidate.id()).is_none() {
                continue;
            }
            if let Some(why) = find_obstacle(candidate, known) {
                obstacles.insert(candidate.id(), why);
                continue;
            }
            let call = plan_call(plan.name, candidate, &order.command, is_pacemaker_3);
            let position = calls.iter().position(|other| *other == call).unwrap_or_else(|| {
                calls.push(call);
                calls.len() - 1
            });
            let limit_seconds = candidate.device.timeout(order.action).unwrap_or(cluster_timeout);
            uses.push(DeviceUse {
                node: plan.name,
                candidate,
                action: order.action.name(),
                limit_seconds,
                call: position,
            });
        }

        // Play them, and turn the results of each device into findings.
        let outcomes = rehearse(&calls);
        let mut report = Self::default();
        for (device, uses) in uses {
            let outcome = |device_use: &DeviceUse<'_>| {
                outcomes.get(device_use.call).unwrap_or(&CallOutcome::Interrupted)
            };
            let results = Vec::from_iter(uses.iter().map(|device_use| (device_use, outcome(device_use))));
            report.add_device(device, &results, obstacles.remove(device));
            // A note does not fail the check, so it cannot stand for a finding of the rehearsal.
            let is_known = |kind: FindingKind| {
                let mut counted = known.iter().filter(|finding| finding.severity != Severity::Note);
                counted.any(|finding| finding.kind == kind && finding.devices.iter().any(|id| id == device))
            };
            report.findings.extend(results.iter().find_map(|result| lacking_options(device, result)));
            if !is_known(FindingKind::LyingOption) {
                report.findings.extend(wrong_plugs(device, &results));
                report.findings.extend(wrong_options(device, &results));
            }
            if !is_known(FindingKind::ShortTimeout) {
                report.findings.extend(late_call(device, &results));
            }
        }
        if outcomes.len() < calls.len() || outcomes.contains(&CallOutcome::Interrupted) {
            let reason = "The rehearsal was interrupted.";
            report.findings.push(
                CheckFinding::new(FindingKind::NotEvaluated, reason)
                    .remedy("Run the check again, or skip the rehearsal with --no-rehearsal."),
            );
        }
        report
    }

    /// Adds the summary of one device, and records the nodes that it did not fence. `obstacle` is the reason
    /// why it was not rehearsed, if that is known already.
    fn add_device(&mut self, device: &str, results: &[UseResult<'_>], mut obstacle: Option<String>) {
        let (mut nodes, mut failed_nodes) = (Vec::new(), Vec::new());
        let (mut models, mut all_left_out) = (BTreeSet::new(), BTreeSet::new());
        let mut all_supplied = BTreeSet::new();
        if results.is_empty() {
            obstacle.get_or_insert(
                "no node can call it, or the configuration does not say which nodes it fences".to_owned(),
            );
        }
        for (device_use, outcome) in results {
            match outcome {
                CallOutcome::Played { model, left_out, supplied, mistakes, .. } => {
                    nodes.push(device_use.node.to_owned());
                    models.insert(model.clone());
                    all_left_out.extend(left_out.iter().cloned());
                    all_supplied.extend(supplied.iter().cloned());
                    if !mistakes.is_empty() {
                        failed_nodes.push(device_use.node.to_owned());
                    }
                    // The real device may be faster than the emulated one.
                    for mistake in mistakes
                        .iter()
                        .filter(|mistake| !matches!(mistake.setting, MistakenSetting::Timeout(_)))
                    {
                        *self.failures.entry((device_use.node.to_owned(), device.to_owned())).or_default() |=
                            mistake.is_lie;
                    }
                }
                CallOutcome::Refused { names, .. } => {
                    self.failures.insert((device_use.node.to_owned(), device.to_owned()), false);
                    obstacle = Some(format!("it lacks {}", join_with_and(names)));
                }
                CallOutcome::NoLogin { names, .. } => {
                    obstacle = Some(format!("it lacks {}", join_with_and(names)));
                }
                CallOutcome::Impossible(why) => obstacle = Some(why.clone()),
                CallOutcome::Interrupted => obstacle = Some("it was interrupted".to_owned()),
            }
        }
        self.devices.push(DeviceRehearsal {
            device: device.to_owned(),
            nodes,
            failed_nodes,
            models: models.into_iter().collect(),
            left_out: all_left_out.into_iter().collect(),
            supplied: all_supplied.into_iter().collect(),
            obstacle,
        });
    }

    /// Returns the part of the report about a node. One that its agents did not fence has no times.
    pub(crate) fn node_report(&self, plan: &NodePlan<'_>) -> NodeReport {
        match self.fenceability(plan) {
            fenceable if fenceable == plan.fenceable => plan.report(),
            fenceable => NodeReport { fenceable, best_seconds: None, worst_seconds: None, ..plan.report() },
        }
    }

    /// Returns whether a node can be fenced, now that its agents have run.
    fn fenceability(&self, plan: &NodePlan<'_>) -> NodeFenceability {
        let failure = |device: &String| self.failures.get(&(plan.name.to_owned(), device.clone())).copied();
        for route in &plan.routes {
            let failures = Vec::from_iter(route.iter().filter_map(failure));
            if failures.is_empty() {
                return plan.fenceable;
            }
            // Pacemaker believes the agents of this route, and tries no other.
            if failures.iter().all(|is_lie| *is_lie) {
                break;
            }
        }
        if plan.routes.is_empty() { plan.fenceable } else { NodeFenceability::No }
    }
}

/// Returns why the emulated device would hide a mistake of the call, or only repeat one.
fn find_obstacle(candidate: &DeviceCandidate<'_>, known: &[CheckFinding]) -> Option<String> {
    let is_about_options = |finding: &&CheckFinding| {
        [FindingKind::InvalidValue, FindingKind::MissingOption, FindingKind::UnusableAddress]
            .contains(&finding.kind)
            && finding.severity == finding.kind.severity()
            && finding.devices.iter().any(|id| id == candidate.id())
    };
    if let Some(finding) = known.iter().find(is_about_options) {
        return Some(format!("fix its {} first", finding.kind.name()));
    }
    // The emulated device brings its own disks. Only newer agents find the real ones without this option.
    let is_required = candidate.options.metadata?.parameters.get("devices")?.is_required;
    (is_required && candidate.options.explicit("devices").is_none())
        .then(|| "it lacks the option `devices`, without which older agents fail".to_owned())
}

fn plan_call(node: &str, candidate: &DeviceCandidate<'_>, action: &str, is_pacemaker_3: bool) -> PlannedCall {
    let mut options = candidate.device.parameters.clone();
    // BMCs that differ only in their addresses make the same call.
    for name in ["ip", "ipaddr"] {
        options.entry(name.to_owned()).and_modify(|address| "ADDRESS".clone_into(address));
    }
    PlannedCall {
        agent: candidate.device.agent.clone(),
        action: action.to_lowercase(),
        options,
        plug: candidate.plug.map(str::to_owned),
        is_node_name: candidate.plug == Some(node),
        is_pacemaker_3,
    }
}

type UseResult<'a> = (&'a DeviceUse<'a>, &'a CallOutcome);

/// Returns the mistakes of all uses of a device, each with the emulated device that has shown it.
fn mistakes<'a>(
    results: &'a [UseResult<'a>],
) -> impl Iterator<Item = (&'a DeviceUse<'a>, &'a str, &'a RehearsedMistake)> {
    results.iter().flat_map(|(device_use, outcome)| match outcome {
        CallOutcome::Played { model, mistakes, .. } => {
            mistakes.iter().map(|mistake| (*device_use, model.as_str(), mistake)).collect()
        }
        _ => Vec::new(),
    })
}

/// Returns the finding for a call that works only with further options.
fn lacking_options(device: &str, (device_use, outcome): &UseResult<'_>) -> Option<CheckFinding> {
    let agent = &device_use.candidate.device.agent;
    let (kind, names, effect) = match outcome {
        CallOutcome::Refused { names, said } => {
            (FindingKind::MissingOption, names, format!("refuses its options: \"{said}\""))
        }
        CallOutcome::NoLogin { model, names } => {
            let effect = format!(
                "failed on the emulated {model}. These options work only if your device needs no login"
            );
            (FindingKind::NoLogin, names, effect)
        }
        _ => return None,
    };

    let reason = format!("{device} lacks {}, so {agent} {effect}.", join_with_and(names));
    let values =
        names.iter().map(|name| (name.clone(), if name == "ssh" { "1" } else { "VALUE" }.to_owned()));
    let change = ConfigChange::Options { device: device.to_owned(), values: values.collect() };
    Some(CheckFinding::new(kind, reason).devices([device]).fixed_by([change]))
}

/// Describes what an agent has done with a setting, and returns the kind of that finding.
fn describe(
    device_use: &DeviceUse<'_>,
    model: &str,
    mistake: &RehearsedMistake,
    setting: &str,
) -> (FindingKind, String) {
    let (agent, node, said) = (&device_use.candidate.device.agent, device_use.node, &mistake.said);
    let answer = if said.is_empty() { "did not end".to_owned() } else { format!("said \"{said}\"") };
    let start = format!("With {setting}, {agent} {answer} on the emulated {model}");
    if mistake.is_lie {
        (
            FindingKind::RehearsalLied,
            format!("{start}, but {node} was not fenced. The cluster would trust this false report."),
        )
    } else {
        (FindingKind::RehearsalFailed, format!("{start}, and did not fence {node}."))
    }
}

/// Returns one finding for all plugs of a device that have failed. It describes the first lie, or else the
/// first failure.
fn wrong_plugs(device: &str, results: &[UseResult<'_>]) -> Option<CheckFinding> {
    let mut wrong = BTreeMap::new();
    let mut shown = None::<(&DeviceUse<'_>, &str, &RehearsedMistake, String)>;
    for (device_use, model, mistake) in mistakes(results) {
        let MistakenSetting::Plug { correction, example } = &mistake.setting else { continue };
        wrong.insert(device_use.node, correction.as_deref().unwrap_or("PLUG"));
        if shown.as_ref().is_none_or(|(_, _, other, _)| mistake.is_lie && !other.is_lie) {
            let advice = match correction {
                Some(plug) => format!("The agent works with the plug {plug}."),
                None => format!("The agent works with a plug such as {example}."),
            };
            shown = Some((device_use, model, mistake, advice));
        }
    }
    let (first, model, mistake, advice) = shown?;
    let setting = format!("the plug {} of {device}", first.candidate.plug?);
    let (kind, mut reason) = describe(first, model, mistake, &setting);
    reason += &format!(" {advice}");
    let others = Vec::from_iter(wrong.keys().filter(|node| **node != first.node));
    if !others.is_empty() {
        reason += &format!(" The plugs of {} fail too.", join_with_and(others));
    }
    // The fix corrects the option that fixes the plug, or else the host map.
    let settings = first.candidate.device;
    let change =
        match ["key", "plug", "port"].into_iter().find(|name| settings.parameters.contains_key(*name)) {
            Some(name) => ConfigChange::option(device, name, wrong[first.node]),
            None => {
                let entries = settings.host_map.iter().flat_map(|map| map.entries());
                let kept =
                    entries.filter(|(name, _)| !wrong.keys().any(|node| node.eq_ignore_ascii_case(name)));
                let mut map = BTreeMap::from_iter(kept.map(|(name, plug)| (name.as_str(), plug.as_str())));
                // A map becomes the list of the device's nodes, so it must name all of them.
                if settings.host_map.is_none() {
                    for (device_use, _) in results {
                        map.insert(device_use.node, device_use.node);
                    }
                }
                map.extend(&wrong);
                let entries = Vec::from_iter(map.into_iter().map(|(name, plug)| map_entry(name, plug)));
                ConfigChange::option(device, "pcmk_host_map", entries.join(";"))
            }
        };
    Some(CheckFinding::new(kind, reason).nodes(wrong.keys()).devices([device]).fixed_by([change]))
}

/// Returns a finding for each option of a device with which the agent did not fence.
fn wrong_options(device: &str, results: &[UseResult<'_>]) -> Vec<CheckFinding> {
    let mut findings = BTreeMap::<&str, CheckFinding>::new();
    for (device_use, model, mistake) in mistakes(results) {
        let (MistakenSetting::Option(name) | MistakenSetting::Timeout(name)) = &mistake.setting else {
            continue;
        };
        let finding = findings.entry(name).or_insert_with(|| {
            let (kind, reason) = describe(device_use, model, mistake, &format!("the {name} of {device}"));
            let (kind, advice) = match mistake.setting {
                MistakenSetting::Timeout(_) => {
                    (FindingKind::ShortTimeout, "The agent works with a longer timeout.")
                }
                _ => (kind, "The agent works without this option."),
            };
            let change = ConfigChange::option(device, name, "");
            CheckFinding::new(kind, format!("{reason} {advice}")).devices([device]).fixed_by([change])
        });
        finding.nodes.push(device_use.node.to_owned());
    }
    findings.into_values().collect()
}

/// Finds a device whose agent takes longer than Pacemaker allows.
fn late_call(device: &str, results: &[UseResult<'_>]) -> Option<CheckFinding> {
    results.iter().find_map(|(device_use, outcome)| {
        let CallOutcome::Played { model, seconds, .. } = outcome else { return None };
        let action = device_use.action;
        let limit = device_use.limit_seconds;
        if *seconds <= u64::from(limit) {
            return None;
        }
        let reason = format!(
            "Pacemaker gives {device} {limit} s for {action}, but {} took {seconds} s on the emulated {model}.",
            device_use.candidate.device.agent
        );
        // The real device may be much slower than the emulated one.
        let advised = format!("{}s", (2 * seconds).max(60).next_multiple_of(10));
        let change = ConfigChange::option(device, &format!("pcmk_{action}_timeout"), advised);
        Some(CheckFinding::new(FindingKind::ShortTimeout, reason).devices([device]).fixed_by([change]))
    })
}
