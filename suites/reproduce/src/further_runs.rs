//! Runs the agent of a finding on the healthy device. These dialogues have what a fixed agent goes on to ask.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::{DeviceSpec, Power, SiteVariation};
use fencelab_suites::model::timeline::PlugTimeline;
use fencelab_suites::{Action, AgentChoice, Finding, OptionMode, Plan, Property, Suite, run_plan};
use fencelab_transcript::Transcript;

use super::call::leads_outside;
use super::checkout::{CheckoutAgent, shown_variable};

/// One call of the agent without a fault.
#[derive(Clone, PartialEq)]
pub(super) struct FurtherCase {
    action: Action,
    plugs: Vec<String>,
    power: Power,
    shape: String,
}

/// What was said in a run, and what the plugs did.
pub(super) struct FurtherRun {
    pub(super) transcript: Transcript,
    pub(super) timeline: PlugTimeline,
}

/// Returns the calls that are worth making: that of the finding without its trouble, and the orders for each plug alone.
/// `is_same_agent` leaves out a call that would only repeat the finding.
pub(super) fn cases(finding: &Finding, shape: &SiteVariation, is_same_agent: bool) -> Vec<FurtherCase> {
    if finding.action.is_offline() {
        return Vec::new();
    }
    let power = if finding.power == "off" { Power::Off } else { Power::On };
    let mut calls = vec![(finding.action, finding.plugs.clone(), power)];
    if matches!(finding.action, Action::ListStatus | Action::Monitor) {
        // These ask what a list asks, if they get that far.
        calls.push((Action::List, finding.plugs.clone(), power));
    }
    for plug in finding.plugs.iter().filter(|plug| finding.truth.initial.contains_key(*plug)) {
        let mut add = |action, power| calls.push((action, vec![plug.clone()], power));
        match finding.action.final_power() {
            Some(goal) => {
                add(finding.action, goal.opposite());
                // The order alone may go wrong in the same way, before the agent has seen the new state.
                if finding.fault.is_empty() {
                    add(Action::Status, goal);
                }
            }
            None if finding.action == Action::Reboot => {
                add(Action::Off, Power::On);
                add(Action::On, Power::Off);
            }
            None => {}
        }
    }

    // Each call is made on the device without its quirk, and then also without its variant.
    let without_quirk = SiteVariation { quirk: None, ..shape.clone() };
    let shapes = [without_quirk.to_string(), SiteVariation { variant: None, ..without_quirk }.to_string()];
    // Without a fault, an unusual call or a dropped option, the same agent would only repeat the run of the finding.
    // For `parity` it would not, because further runs pass their options on standard input.
    let would_repeat_finding = is_same_agent
        && !finding.is_of(Property::Parity)
        && finding.fault.is_empty()
        && finding.call_details.is_empty()
        && options(finding).count() == finding.options.len();
    let finding_case =
        FurtherCase { action: finding.action, plugs: finding.plugs.clone(), power, shape: shape.to_string() };
    let mut cases = Vec::new();
    for shape in &shapes {
        for (action, plugs, power) in calls.iter().cloned() {
            let case = FurtherCase { action, plugs, power, shape: shape.clone() };
            let is_known = cases.contains(&case) || (would_repeat_finding && case == finding_case);
            if !is_known {
                cases.push(case);
            }
        }
    }
    cases
}

/// Returns the options of a finding that are kept. A flag that is switched off may be its very cause.
fn options(finding: &Finding) -> impl Iterator<Item = (String, String)> {
    let options = finding.options.iter().filter_map(|option| option.split_once('='));
    let is_kept = |(key, value): &(&str, &str)| {
        let key = key.trim().replace('-', "_");
        !["0", "no", "off", "false"].contains(value)
            && !["ip", "ipaddr"].contains(&key.as_str())
            && !leads_outside(&key)
            && !value.contains(['\n', '\r'])
    };
    options.filter(is_kept).map(|(key, value)| (key.to_owned(), value.to_owned()))
}

/// Plays the further cases with the agent of the finding, or with a fixed one.
/// A case that cannot be played, as when the agent is not on this machine, is left out.
pub(super) fn play(
    finding: &Finding,
    spec: &Arc<DeviceSpec>,
    shape: &SiteVariation,
    fixed: Option<&Path>,
) -> Vec<FurtherRun> {
    let mut plan = Plan::new(vec![Arc::clone(spec)]);
    let path = fixed.map_or_else(|| PathBuf::from(&finding.agent), Path::to_owned);
    // As in the file, another agent has a library of its own.
    let own_library = shown_variable(finding, "PYTHONPATH").filter(|_| fixed.is_none());
    // A user who has given a program a library has chosen both.
    let is_chosen = own_library.is_some() && path.is_file();
    let checkout = if is_chosen { None } else { CheckoutAgent::open(finding, &path) };
    let prepared = checkout.as_ref().and_then(CheckoutAgent::prepare);
    plan.agents = vec![prepared.map_or(AgentChoice::Path(path), AgentChoice::Exact)];
    plan.suites = vec![Suite::Properties];
    // Every action can be played for this property, and it holds on a healthy device. So no time goes into reducing a finding.
    plan.property = Some(Property::Bounded);
    plan.faults = Some(Vec::new());
    plan.budget = Some(Duration::ZERO);
    plan.impostor.clone_from(&finding.impostor);
    plan.by_name = finding.by_name;
    plan.call = (OptionMode::Stdin, finding.login, false);
    plan.options = options(finding).collect();
    plan.seed = finding.seed;
    plan.warm = false;
    if let Some(path) = own_library.map(str::to_owned).or_else(|| std::env::var("PYTHONPATH").ok()) {
        plan.environment.set("PYTHONPATH", &path);
    }
    let trials = cases(finding, shape, fixed.is_none()).into_iter().flat_map(|case| {
        let FurtherCase { action, plugs, power, shape } = case;
        let plan = Plan { action: Some(action), plugs, power: Some(power), shape, ..plan.clone() };
        run_plan(&plan, &mut |_| {}).trials
    });
    trials
        .filter_map(|trial| Some(FurtherRun { transcript: trial.transcript?, timeline: trial.timeline }))
        .collect()
}
