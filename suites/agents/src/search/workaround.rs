//! Finds out by experiment what an administrator can do about a finding.
//!
//! A workaround counts only if the case passes with it, and the agent still fences a healthy device.

use std::sync::Arc;

use fencelab_devices::Power;

use super::defaults::base_options;
use super::diagnosis::FailingRun;
use super::executors;
use crate::check;
use crate::check::contract::check_contract;
use crate::exec::discovery::{AgentUnderTest, builtin_names};
use crate::exec::executor::CaseExecutor;
use crate::exec::stop::StopHandle;
use crate::model::agent::Agent;
use crate::model::case::{Action, Case};
use crate::model::case_runs::RequiredRuns;
use crate::model::condition::Condition;
use crate::model::excuse::LibraryBug;
use crate::model::finding::Finding;
use crate::model::harm::{Harm, Symptom};
use crate::model::protocol;
use crate::model::run::AgentRun;

/// A change of the configuration that removes a finding.
pub(super) struct Workaround {
    /// The advice, in words that follow "to avoid it".
    pub(super) advice: String,
    /// The option that it changes, and the new value. An empty value removes the option.
    pub(super) option: Option<(String, String)>,
}

/// A workaround that has not been played yet.
struct Candidate {
    workaround: Workaround,
    /// The failing case with the change.
    case: Case,
}

/// Returns the first workaround that has passed.
pub(super) fn find(failing: &FailingRun<'_>, finding: &Finding) -> Option<Workaround> {
    // Experiments would move real power, and an emulation proves nothing about the hardware.
    if failing.run.target.witnessed.is_some() {
        return None;
    }

    let is_unsafe = finding.harm() == Some(Harm::Unsafe);
    let mut candidates = Vec::from_iter(finding.triggers.iter().filter_map(|it| avoid(failing, finding, it)));
    if is_unsafe {
        candidates.extend(precautions(failing));
    }

    let works = |Candidate { case, .. }: &Candidate| {
        failing.passing_run(case).is_some_and(|run| !is_only_judged_differently(failing, case, &run))
            && is_safe(failing.executor, case)
            && still_fences(failing.executor, case, failing.plain_case())
    };
    match candidates.into_iter().find(works) {
        Some(candidate) => Some(candidate.workaround),
        None if is_unsafe => builtin_agent(failing),
        None => None,
    }
}

/// Returns whether an agent reports the same false "off" with other options, which only excuse it.
///
/// This is so without `missing_as_off=0` if the agent takes a missing plug for off by default.
fn is_only_judged_differently(failing: &FailingRun<'_>, changed: &Case, run: &AgentRun) -> bool {
    failing.breach.symptom == Some(Symptom::FalseOff)
        && changed.plugs().eq(failing.case.plugs())
        && run.exit == failing.run.exit
        && run.target.changes.is_empty()
}

/// Returns the change that takes a condition away, if the configuration decides it.
fn avoid(failing: &FailingRun<'_>, finding: &Finding, trigger: &Condition) -> Option<Candidate> {
    let advice = match trigger {
        Condition::SeveralPlugs => "name only one plug in each call".to_owned(),
        Condition::ByName => "use the number of the plug, and not its name".to_owned(),
        Condition::Option(name, _) if finding.library_bug() == Some(LibraryBug::FalseFlagIsSet) => {
            format!("leave {name} out")
        }
        Condition::Option(name, value) if !name.ends_with("_timeout") => format!("do not set {name}={value}"),
        _ => return None,
    };
    let option = match trigger {
        Condition::Option(name, _) => Some((name.clone(), String::new())),
        _ => None,
    };
    Some(Candidate {
        workaround: Workaround { advice, option },
        case: failing.without(failing.case, trigger),
    })
}

/// Returns the options that make an agent more careful than it is by default.
fn precautions(failing: &FailingRun<'_>) -> Vec<Candidate> {
    let case = failing.case;
    let parameters = &failing.executor.subject().metadata.parameters;
    let default_method = parameters.get("method").and_then(|it| it.default.as_deref());

    let mut options = protocol::for_device(failing.executor.spec()).precautions(&case.plug);
    if case.action == Action::Reboot && (case.uses_cycle() || default_method == Some("cycle")) {
        options.insert("method".to_owned(), "onoff".to_owned());
    }
    options.retain(|name, value| parameters.contains_key(name) && case.options.get(name) != Some(&*value));

    let candidate = |(name, value): (String, String)| {
        let advice = format!("set {name}={value}");
        let mut case = case.clone();
        case.options.insert(name.clone(), value.clone());
        Candidate { workaround: Workaround { advice, option: Some((name, value)) }, case }
    };
    options.into_iter().map(candidate).collect()
}

/// Returns the advice to use the built-in agent of the same name, if that passes the case.
fn builtin_agent(failing: &FailingRun<'_>) -> Option<Workaround> {
    let (spec, tested) = (failing.executor.spec(), failing.executor.subject());
    let name = tested.agent.name();
    let is_for_device = builtin_names().contains(&name) && spec.agents.iter().any(|listed| listed == name);
    if tested.agent.is_builtin() || !is_for_device || spec.sandbox.is_some() {
        return None;
    }

    let builtin = AgentUnderTest::load(Agent::Builtin(name.to_owned()), &tested.environment).ok()?;
    let plain = Case { options: base_options(spec, &builtin, failing.given), ..failing.plain_case() };
    let executor = executors::for_agent(None, Arc::clone(spec), Arc::new(builtin), &StopHandle::default())?;
    let works = is_safe(&*executor, failing.case) && still_fences(&*executor, failing.case, plain);
    works.then(|| Workaround { advice: format!("use fencelab's own {name}"), option: None })
}

/// Returns whether a case reaches the device, and shows nothing unsafe.
fn is_safe(executor: &dyn CaseExecutor, case: &Case) -> bool {
    let Some(played) = executor.play(case, RequiredRuns::Once, true) else { return false };
    let results = check::judge(&played, case, &executor.subject().metadata).into_iter();
    let mut breaches = results.filter_map(|(_, result)| result.into_breach());
    played.run.made_contact && breaches.all(|breach| breach.harm() != Some(Harm::Unsafe))
}

/// Returns whether the agent fences a healthy device with the options of a changed case.
fn still_fences(executor: &dyn CaseExecutor, changed: &Case, plain: Case) -> bool {
    let action = if changed.action.promises_off() { changed.action } else { Action::Off };
    let mut case = Case { action, power: Power::On, ..plain };
    case.options.extend(changed.options.clone());

    let played = executor.play(&case, RequiredRuns::Once, false);
    played.is_some_and(|played| played.run.exit.is_success() && check_contract(&case, &played.run).is_ok())
}
