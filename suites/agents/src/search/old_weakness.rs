//! Experiments that show whether the earlier version has a weakness too, although it has passed the case.

use super::defaults::{base_options, default_plug};
use super::exchanges::{fault_places, request_name};
use crate::check::contract::check_contract;
use crate::check::versions::earlier_breaks;
use crate::execution::executor::CaseExecutor;
use crate::model::case::{Case, SWITCH};
use crate::model::case_runs::{EarlierRuns, PlayedCase, RequiredRuns};
use crate::model::harm::Harm;
use crate::model::property::Property;
use crate::model::protocol::AgentOptions;
use crate::model::run::{AgentRun, DeviceRequest};
use crate::model::verdict::{Breach, BreachClass, CheckResult};

/// The most places at which the earlier version gets the fault.
const MAX_PLACES: usize = 8;

/// These miss a weakness that shows in every third run once in 650 times.
const FURTHER_RUNS: usize = 16;

/// Returns whether the earlier version has passed by chance, as one does that believes the last of several answers.
pub(super) fn shows_by_chance(
    executor: &dyn CaseExecutor,
    case: &Case,
    played: &PlayedCase,
    breach: &Breach,
) -> bool {
    // Of two runs that both break the contract, one can still be worse. Further runs say nothing about that.
    let has_passed = played.earlier.as_ref().is_some_and(|earlier| !earlier_breaks(earlier, case, breach));
    if !has_passed || !breach.class.is_failure() || case.faults.is_empty() && case.shape.is_empty() {
        return false;
    }

    let needs = crate::check::required_runs(breach.property, case);
    let mut runs = (0..FURTHER_RUNS).map_while(|_| executor.repeat_earlier(case, needs));
    runs.any(|earlier| earlier_breaks(&earlier, case, breach))
}

/// Withdraws the differences that come only from the place of a fault.
///
/// One request more or fewer moves all later ones. The earlier version is therefore played again with the
/// fault at the request that it has hit in the tested one.
pub(super) fn withdraw_moved(
    executor: &dyn CaseExecutor,
    case: &Case,
    played: &PlayedCase,
    results: &mut [(Property, CheckResult)],
) {
    if played.earlier.is_none() || !results.iter().any(|(_, result)| matches!(result, CheckResult::Broken(_)))
    {
        return;
    }

    let Some(moved) = MovedFault::find(executor, case) else { return };
    for (_, result) in results {
        if let CheckResult::Broken(breach) = result
            && (!breach.class.is_failure() || moved.is_old_weakness(executor, breach))
        {
            *result = CheckResult::not_exercised("the fault has hit another request of the earlier version");
        }
    }
}

/// Turns the failures that a repair has uncovered into differences, unless they are unsafe.
///
/// An earlier version that failed this action on the healthy device never got as far as these weaknesses.
pub(crate) fn excuse_uncovered<Check>(
    executor: &dyn CaseExecutor,
    case: &Case,
    results: &mut [(Check, CheckResult)],
) {
    let mut breaches = Vec::from_iter(results.iter_mut().filter_map(|(_, result)| match result {
        CheckResult::Broken(breach) if breach.class.is_failure() && breach.harm() != Some(Harm::Unsafe) => {
            Some(breach)
        }
        _ => None,
    }));
    if executor.subject().earlier.is_none() || breaches.is_empty() || !is_repaired(executor, case) {
        return;
    }

    for breach in &mut breaches {
        breach.evidence = format!(
            "the earlier version failed this action on the healthy device, and the repair uncovers this {}: {}",
            breach.class, breach.evidence
        );
        breach.class = BreachClass::Change;
    }
}

/// Returns whether only the tested version can do the action of a case on the healthy device.
fn is_repaired(executor: &dyn CaseExecutor, case: &Case) -> bool {
    let spec = executor.spec();
    let Some((plug, _)) = default_plug(&spec.plant.plugs) else { return false };
    let mut plain = Case::healthy(&case.device, &case.agent, case.action, plug, case.power);
    plain.options = base_options(spec, executor.subject(), &AgentOptions::new());
    if case.options.contains_key(SWITCH) {
        plain.set_switch_option();
    }

    let only_new_passes = |healthy: &Case| {
        let Some(played) = executor.play(healthy, RequiredRuns::Once, false) else { return false };
        let has_failed = |run: &AgentRun| check_contract(healthy, run).is_err() && !run.exit.is_success();
        check_contract(healthy, &played.run).is_ok()
            && played.earlier.is_some_and(|earlier| has_failed(&earlier.played.run))
    };
    // The agent may need options that the user has given.
    only_new_passes(&plain)
        || case.options != plain.options && only_new_passes(&Case { options: case.options.clone(), ..plain })
}

/// A fault before which the two versions have sent different requests.
struct MovedFault<'a> {
    case: &'a Case,
    /// Its index in the case.
    index: usize,
    /// The case without it.
    without: Case,
    /// What the earlier version does in that case.
    earlier: Box<EarlierRuns>,
    /// The request of the tested version that it hits.
    hit: Option<DeviceRequest>,
}

impl<'a> MovedFault<'a> {
    fn find(executor: &dyn CaseExecutor, case: &'a Case) -> Option<Self> {
        let index = case.faults.iter().rposition(|fault| fault.scope.exchange.is_some())?;
        // The device does not see a request that is lost, so only a run without the fault shows it.
        let mut without = case.clone();
        let exchange = without.faults.remove(index).scope.exchange?;
        let PlayedCase { run, earlier, .. } = executor.play(&without, RequiredRuns::Once, true)?;
        let earlier = earlier?;

        let until_fault = |run: &AgentRun| {
            let requests = run.requests.iter().filter(|request| request.exchange <= exchange);
            Vec::from_iter(requests.map(|request| (request.exchange, request.kind.name())))
        };
        let hit = run.requests.iter().find(|request| request.exchange == exchange).cloned();
        let old = &earlier.played.run;
        let same = exchanges(old, |request| Some(request_name(request)) == hit.as_ref().map(request_name));
        let has_moved =
            until_fault(&run) != until_fault(old) || !same.is_empty() && !same.contains(&exchange);
        has_moved.then_some(MovedFault { case, index, without, earlier, hit })
    }

    fn is_old_weakness(&self, executor: &dyn CaseExecutor, breach: &Breach) -> bool {
        let Some(hit) = &self.hit else { return earlier_breaks(&self.earlier, &self.without, breach) };

        // A new request may fail as the most similar old ones did, but must not add a way to be unsafe.
        let old = &self.earlier.played.run;
        let mut similar = exchanges(old, |request| request_name(request) == request_name(hit));
        if similar.is_empty() && breach.harm() != Some(Harm::Unsafe) {
            let has_kind = old.requests.iter().any(|request| request.kind == hit.kind);
            similar = exchanges(old, |request| request.kind == hit.kind || !has_kind);
        }

        let mut places = fault_places(old);
        places.retain(|place| similar.contains(&place.number));
        places.iter().take(MAX_PLACES).any(|place| {
            let mut case = self.case.clone();
            case.faults[self.index].scope.exchange = Some(place.number);
            let played = executor.play(&case, crate::check::required_runs(breach.property, &case), true);
            played.and_then(|it| it.earlier).is_some_and(|earlier| earlier_breaks(&earlier, &case, breach))
        })
    }
}

fn exchanges(run: &AgentRun, is_wanted: impl Fn(&DeviceRequest) -> bool) -> Vec<u32> {
    run.requests.iter().filter(|request| is_wanted(request)).map(|request| request.exchange).collect()
}
