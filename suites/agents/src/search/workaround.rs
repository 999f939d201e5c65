//! Finds out by experiment what an administrator can do about a finding.
//!
//! A workaround counts only if it removes the finding, and the agent still fences a healthy device. It is then tried in the
//! finding's own case, with that variant and those faults. If the node cannot be fenced there, the advice says so.

use std::sync::Arc;

use fencelab_devices::Power;
use fencelab_devices::fault::FaultKind;

use super::defaults::base_options;
use super::diagnosis::FailingRun;
use super::executors;
use crate::check;
use crate::check::contract::check_contract;
use crate::execution::discovery::{AgentUnderTest, builtin_names};
use crate::execution::executor::CaseExecutor;
use crate::execution::stop::StopHandle;
use crate::model::agent::Agent;
use crate::model::case::{Action, Case};
use crate::model::case_runs::{PlayedCase, RequiredRuns};
use crate::model::condition::Condition;
use crate::model::excuse::LibraryBug;
use crate::model::finding::Finding;
use crate::model::harm::{Harm, Symptom};
use crate::model::job::FAULTY_DEVICE;
use crate::model::protocol;
use crate::model::run::AgentRun;

/// A change of the configuration that removes a finding.
pub(super) struct Workaround {
    /// The advice, in words that follow "to avoid it".
    pub(super) advice: String,
    /// The option that it changes, and the new value. An empty value removes the option.
    pub(super) option: Option<(String, String)>,
    /// Whether the node cannot be fenced in the finding's case, although the finding is gone.
    pub(super) fails_to_fence: bool,
}

impl Workaround {
    fn new(advice: String, option: Option<(String, String)>) -> Self {
        Workaround { advice, option, fails_to_fence: false }
    }

    /// Adds the warning that the workaround removes only this symptom.
    fn with_warning(self, symptom: Option<Symptom>) -> Self {
        let removed =
            if symptom.is_some_and(Symptom::is_false_state) { "the false report" } else { "the symptom" };
        let advice =
            format!("{}; this only removes {removed}, and fencing fails under this condition", self.advice);
        Workaround { advice, fails_to_fence: true, ..self }
    }
}

/// A workaround that has not been played yet.
struct Candidate {
    workaround: Workaround,
    /// The failing case with the change.
    case: Case,
}

/// Returns the first workaround that fences the node in the failing case, or else the first that removes the finding.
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

    let mut partial = None;
    for Candidate { workaround, case } in candidates {
        if !removes_finding(failing, &case) {
            continue;
        }
        if fences_in_case(failing.executor, failing.case, &case) {
            return Some(workaround);
        }
        partial.get_or_insert(workaround);
    }

    if is_unsafe && let Some((workaround, executor)) = builtin_agent(failing) {
        if fences_in_case(&*executor, failing.case, failing.case) {
            return Some(workaround);
        }
        partial.get_or_insert(workaround);
    }
    partial.map(|workaround| workaround.with_warning(finding.symptom))
}

/// Returns whether the finding is gone in a changed case, without a new danger and without breaking the healthy device.
fn removes_finding(failing: &FailingRun<'_>, changed: &Case) -> bool {
    failing.passing_run(changed).is_some_and(|run| !is_only_judged_differently(failing, changed, &run))
        && is_safe(failing.executor, changed)
        && fences_healthy_device(failing.executor, changed, failing.plain_case())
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
        Condition::Option(name, _) if name == FAULTY_DEVICE && failing.case.is_job => return None,
        Condition::Option(name, value) if !name.ends_with("_timeout") => format!("do not set {name}={value}"),
        _ => return None,
    };
    let option = match trigger {
        Condition::Option(name, _) => Some((name.clone(), String::new())),
        _ => None,
    };
    Some(Candidate {
        workaround: Workaround::new(advice, option),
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
        Candidate { workaround: Workaround::new(advice, Some((name, value))), case }
    };
    options.into_iter().map(candidate).collect()
}

/// Returns the advice to use the built-in agent of the same name, and that agent's executor, if it passes the case.
fn builtin_agent(failing: &FailingRun<'_>) -> Option<(Workaround, Box<dyn CaseExecutor>)> {
    let (spec, tested) = (failing.executor.spec(), failing.executor.subject());
    let name = tested.agent.name();
    let is_for_device = builtin_names().contains(&name) && spec.agents.iter().any(|listed| listed == name);
    if tested.agent.is_builtin() || !is_for_device || spec.sandbox.is_some() {
        return None;
    }

    let builtin = AgentUnderTest::load(Agent::Builtin(name.to_owned()), &tested.environment).ok()?;
    let plain = Case { options: base_options(spec, &builtin, failing.given), ..failing.plain_case() };
    let executor = executors::for_agent(None, Arc::clone(spec), Arc::new(builtin), &StopHandle::default())?;
    let works = is_safe(&*executor, failing.case) && fences_healthy_device(&*executor, failing.case, plain);
    works.then(|| (Workaround::new(format!("use fencelab's own {name}"), None), executor))
}

/// Returns whether a case reaches the device, and shows nothing unsafe.
fn is_safe(executor: &dyn CaseExecutor, case: &Case) -> bool {
    let Some(played) = executor.play(case, RequiredRuns::Once, true) else { return false };
    played.run.made_contact && !shows_danger(executor, case, &played)
}

fn shows_danger(executor: &dyn CaseExecutor, case: &Case, played: &PlayedCase) -> bool {
    let results = check::judge(played, case, &executor.subject().metadata).into_iter();
    let mut breaches = results.filter_map(|(_, result)| result.into_breach());
    breaches.any(|breach| breach.harm() == Some(Harm::Unsafe))
}

/// Returns whether the agent fences a healthy device with the options of a changed case.
fn fences_healthy_device(executor: &dyn CaseExecutor, changed: &Case, plain: Case) -> bool {
    let mut case = Case { action: changed.action, ..plain };
    case.options.extend(changed.options.clone());
    fences(executor, case)
}

/// Returns whether the agent fences all plugs of the `failing` case when it is called as in the `changed` one.
fn fences_in_case(executor: &dyn CaseExecutor, failing: &Case, changed: &Case) -> bool {
    if !changed.also.is_empty() {
        return fences(executor, changed.clone());
    }

    // If the workaround is to name only one plug, each plug needs a call of its own.
    failing.plugs().all(|plug| fences(executor, Case { plug: plug.clone(), ..changed.clone() }))
}

/// Returns whether the agent switches the running node of a case off, reports that, and does nothing dangerous.
fn fences(executor: &dyn CaseExecutor, case: Case) -> bool {
    let action = if case.action.promises_off() { case.action } else { Action::Off };
    let case = Case { action, power: Power::On, ..case };

    let Some(played) = executor.play(&case, RequiredRuns::Once, false) else { return false };
    // A plug that returns by itself may do so only after the run has ended.
    let comes_back =
        played.actual_case(&case).faults.iter().any(|fault| matches!(fault.kind, FaultKind::Flap(_)));
    !comes_back && check_contract(&case, &played.run).is_ok() && !shows_danger(executor, &case, &played)
}
