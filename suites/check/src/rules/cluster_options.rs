//! Rules about the options of the whole cluster.

use fencelab_base::spelling;
use fencelab_fenced::cib::RenamedOption;

use super::RuleContext;
use super::dependencies::option;
use crate::finding::{CheckFinding, FindingKind};
use crate::fix::ConfigChange;

/// The options about fencing and quorum that have had only one name.
const OTHER_OPTIONS: [&str; 7] = [
    "concurrent-fencing",
    "expected-quorum-votes",
    "fence-remote-without-quorum",
    "have-watchdog",
    "no-quorum-policy",
    "priority-fencing-delay",
    "startup-fencing",
];
/// An option with one of these in its name is taken to be about fencing.
const TOPICS: [&str; 5] = ["stonith", "fenc", "watchdog", "quorum", "pcmk_"];

/// Finds the options with which resources can start while another node may still run them.
pub(super) fn split_brain(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let options = &context.setup.cib.options;
    let unsafe_option = |reason: &str| CheckFinding::new(FindingKind::UnsafeOption, reason);
    let set = |name, value: &str| [ConfigChange::Property { name, value: value.to_owned() }];
    let mut findings = Vec::new();
    // Two nodes have no majority to lose, so the rules about their race and their loop cover them.
    if options.no_quorum_policy() == Ok("ignore") && context.setup.members().count() > 2 {
        let reason = "no-quorum-policy is ignore, so an isolated node takes over the resources of the healthy majority, and fences that majority if it can.";
        findings.push(obey_quorum(context, unsafe_option(reason)));
    }
    if options.flag("startup-fencing", true) == Ok(false) {
        let reason = "startup-fencing is false, so Pacemaker assumes that a node is down, without fencing it, if the node has not been seen since the cluster started. That node may still be running resources that Pacemaker then starts elsewhere.";
        let finding =
            unsafe_option(reason).remedy("Set startup-fencing=true, but only when each node can be fenced.");
        findings.push(finding.fixed_by(set("startup-fencing", "true")));
    }
    let mut defaults =
        context.root.all("rsc_defaults").into_iter().flat_map(|defaults| defaults.named("meta_attributes"));
    // A set with a rule is meant for chosen resources.
    let skips_fencing = defaults.any(|set| {
        let requires = set.named("nvpair").find(|pair| pair.get("name") == "requires");
        set.named("rule").next().is_none()
            && requires.is_some_and(|pair| ["nothing", "quorum"].contains(&pair.get("value")))
    });
    if skips_fencing {
        findings.push(
            unsafe_option(
                "The resource default `requires` lets every resource start before a lost node has been fenced.",
            )
            .remedy("Remove this default, and set `requires` only on resources that can safely run twice."),
        );
    }
    if options.flag("maintenance-mode", false) == Ok(true) {
        let reason = "maintenance-mode is true, so Pacemaker recovers no service when a node is lost.";
        let remedy = "When the maintenance is over, set maintenance-mode=false.";
        findings.push(CheckFinding::new(FindingKind::NoFailover, reason).remedy(remedy));
    }
    findings
}

/// Gives a finding the fix that makes the cluster obey quorum.
pub(super) fn obey_quorum(context: &RuleContext<'_>, finding: CheckFinding) -> CheckFinding {
    let policy = quorum_policy(context);
    let change = ConfigChange::Property { name: "no-quorum-policy", value: policy.to_owned() };
    finding.remedy(format!("Set no-quorum-policy={policy}.")).fixed_by([change])
}

/// Returns the policy for a loss of quorum. A cluster file system cannot be unmounted without quorum, so it must freeze.
pub(super) fn quorum_policy(context: &RuleContext<'_>) -> &'static str {
    let needs_quorum_to_stop = context.root.all("primitive").into_iter().any(|resource| {
        resource.get("type") == "controld" || matches!(option(resource, "fstype"), Some("gfs2" | "ocfs2"))
    });
    if needs_quorum_to_stop { "freeze" } else { "stop" }
}

/// Finds the options that seem to be about fencing, and that no known version of Pacemaker has.
pub(super) fn unknown_names(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let known =
        || RenamedOption::ALL.into_iter().flat_map(|option| [option.old, option.new]).chain(OTHER_OPTIONS);
    let finding_for_name = |name: &str| {
        let lower = name.to_lowercase();
        let similar = spelling::nearest(&lower, known(), 2);
        let hint = similar.map(|known| format!(" Did you mean {known}?")).unwrap_or_default();
        let reason = format!(
            "The cluster option {name} seems to be about fencing, but fencelab knows no version of Pacemaker that has this option.{hint}"
        );
        (similar.is_some() || TOPICS.iter().any(|topic| lower.contains(topic)))
            .then(|| CheckFinding::new(FindingKind::NotEvaluated, reason))
    };
    let names = context.setup.cib.options.values.names();
    names.filter(|name| known().all(|known| known != *name)).filter_map(finding_for_name).collect()
}
