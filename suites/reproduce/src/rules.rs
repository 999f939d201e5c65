//! Chooses the rules of `parts/rules.py` by which a reproducer judges the agent.

use anyhow::{Context, bail};
use fencelab_suites::check::why_no_reproducer;
use fencelab_suites::model::run::AgentExit;
use fencelab_suites::{Action, BreachClass, Finding, Property};

use super::exchanges::Dialogue;

/// How a run is judged.
pub(super) struct Judgement {
    /// The names of the rules. The first one that is broken decides.
    pub(super) rules: Vec<&'static str>,
    /// What even a fixed agent must get to: `request`, `connection`, or nothing. A run that does not proves nothing.
    pub(super) must_reach: &'static str,
}

/// Returns the rules for a finding, or the reason why there are none.
///
/// Most findings get the rules of `truthfulness`, with the rule for their own mistake added, usually in front. The arms
/// that return `only` judge by that one rule.
pub(super) fn choose(finding: &Finding) -> anyhow::Result<Judgement> {
    if let Some(property) = finding.property()
        && let Some(reason) = why_no_reproducer(property)
    {
        bail!("the property {property} {reason}");
    }
    let only = |rule, must_reach| Ok(Judgement { rules: vec![rule], must_reach });
    let check = finding.check.as_str();
    let mut rules = truthfulness(finding);
    match (finding.property(), finding.class) {
        (Some(Property::Parity), _) => return only("other_result_with_stdin", "request"),
        (Some(Property::MeetsDeadline), _) => rules.insert(0, "missed_deadline"),
        (Some(Property::ClosesSessions), _) => rules.insert(0, "open_session"),
        (Some(Property::NoLeftovers), _) => rules.extend(["leftover_file", "leftover_program"]),
        (Some(Property::VerifiesCertificate), BreachClass::Leak | BreachClass::Lie) => {
            return only("forbidden_contact", "connection");
        }
        (Some(Property::ReachesDevice), BreachClass::Lie) => return only("forbidden_contact", ""),
        (Some(Property::Validates), BreachClass::Lie) => return only("undue_success", ""),
        (Some(Property::HonestMonitor), BreachClass::Lie) => return only("undue_success", "request"),
        (Some(Property::ObeysOptions), BreachClass::Refusal) if is_cycle(finding) => {
            return only("cycle_by_two_orders", "");
        }
        (Some(Property::ObeysOptions), BreachClass::Refusal) if has_succeeded(finding) => {
            bail!("a reproducer has no rule for the meaning of this option")
        }
        (_, BreachClass::Crash) => rules.insert(0, "abnormal_end"),
        (_, BreachClass::Hang) => rules.insert(0, "endless_wait"),
        (Some(Property::NoLeak), _) => return only("leaked_password", "request"),
        (Some(Property::NoExtraOrder), BreachClass::WrongPlug) if finding.action.final_power().is_some() => {
            rules.insert(0, "order_away_from_goal");
        }
        (Some(Property::NoExtraOrder), BreachClass::ExtraOrder) if finding.action == Action::Reboot => {
            rules.splice(0..0, ["needless_order", "second_cycle"]);
        }
        (Some(Property::NoExtraOrder), BreachClass::ExtraOrder) => rules.insert(0, "needless_order"),
        (_, BreachClass::Refusal) => rules.insert(0, "needless_failure"),
        (_, BreachClass::Lie | BreachClass::WrongPlug) => {}
        (_, class) => bail!("a reproducer has no rule for the class {} of {check}", class.name()),
    }
    Ok(Judgement { rules, must_reach: "request" })
}

/// Adds the rules for disks, where a node that is on may still have lost a disk, or have got only one.
pub(super) fn add_for_disks(judgement: &mut Judgement, finding: &Finding) {
    if judgement.rules.contains(&"wrong_plug") {
        judgement.rules.push("stray_access");
    }
    if finding.action == Action::On && finding.is_of(Property::EveryAction) {
        judgement.rules.push("partial_unfencing");
    }
}

/// Returns the request that closes a session: the last one of a run that logs out, if the finding's own run lacks it.
pub(super) fn find_logout(
    finding_dialogue: &Dialogue,
    with_logout: Option<&Dialogue>,
) -> anyhow::Result<String> {
    let last = with_logout.and_then(|dialogue| dialogue.last());
    let last = last.filter(|exchange| exchange.tells.is_empty() && exchange.switches.is_empty());
    let missing =
        last.filter(|last| finding_dialogue.iter().all(|exchange| exchange.request != last.request));
    missing
        .map(|exchange| exchange.request.clone())
        .context("no run of the agent shows a logout; give --fixed an agent that logs out")
}

fn has_succeeded(finding: &Finding) -> bool {
    finding.said.exit == AgentExit::Code(0).to_string()
}

fn is_cycle(finding: &Finding) -> bool {
    has_succeeded(finding) && finding.options.iter().any(|option| option == "method=cycle")
}

/// Returns the rules by which the result of an action is true. They apply to most findings, so that a fix cannot replace one
/// fault by a lie.
fn truthfulness(finding: &Finding) -> Vec<&'static str> {
    // Under a fault, these properties ask only that what is reported is true.
    let is_complete = !matches!(
        finding.property(),
        Some(Property::NoFalseOff | Property::NoFalseStatus | Property::NoCrash | Property::Bounded)
    );
    match finding.action {
        Action::On | Action::Off | Action::Enable | Action::Disable => vec!["wrong_plug", "false_success"],
        Action::Reboot if finding.is_of(Property::EveryAction) && !is_cycle(finding) => {
            vec!["wrong_plug", "false_reboot", "false_success"]
        }
        Action::Reboot => vec!["wrong_plug", "false_reboot"],
        Action::Status => vec!["wrong_plug", "false_status"],
        Action::ListStatus if finding.is_of(Property::CompleteList) => {
            vec!["false_list", "incomplete_list", "withheld_state"]
        }
        Action::ListStatus if is_complete => vec!["false_list", "incomplete_list"],
        Action::ListStatus => vec!["false_list"],
        Action::List => vec!["incomplete_list"],
        Action::Monitor if finding.class == BreachClass::Lie => vec!["undue_success"],
        _ => Vec::new(),
    }
}
