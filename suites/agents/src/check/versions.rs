//! Compares two versions of an agent that have played the same case, and keeps only what differs.
//!
//! A breach that both versions have is no result. One that only the tested version has stays a breach. One that only the earlier
//! version had becomes an [improvement](BreachClass::Improvement). Where the properties agree, [`behaviour`] compares the runs.

mod behaviour;
mod dialogue;
pub(crate) mod interface;
mod slowdown;

pub(super) use behaviour::DEFINITION;

use super::judge::{judge as judge_version, judge_named as judge_named_version};
use super::no_leak;
use crate::model::call_detail::CallDetail;
use crate::model::case::Case;
use crate::model::case_runs::{EarlierRuns, PlayedCase};
use crate::model::harm::{Harm, Symptom};
use crate::model::metadata::AgentMetadata;
use crate::model::property::Property;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::verdict::{Breach, BreachClass, CheckResult};

/// A function that judges one version of an agent.
type VersionJudge = fn(&PlayedCase, &Case, &AgentMetadata) -> Vec<(Property, CheckResult)>;

/// Judges a case of a search. If an earlier version has played it too, only the differences count.
pub(crate) fn judge(
    played: &PlayedCase,
    case: &Case,
    metadata: &AgentMetadata,
) -> Vec<(Property, CheckResult)> {
    judge_both(judge_version, played, case, metadata)
}

/// Does the same for a case that the user has named.
pub(crate) fn judge_named(
    played: &PlayedCase,
    case: &Case,
    metadata: &AgentMetadata,
) -> Vec<(Property, CheckResult)> {
    judge_both(judge_named_version, played, case, metadata)
}

/// Returns whether the earlier version has a breach like this one in a case, or a graver one.
pub(crate) fn earlier_breaks(earlier: &EarlierRuns, case: &Case, breach: &Breach) -> bool {
    if breach.property == Property::SameBehaviour {
        return super::contract::check_contract(case, &earlier.played.run).is_err();
    }

    let results = judge_version(&earlier.played, case, &earlier.metadata).into_iter();
    let mut breaches = results.filter_map(|(_, result)| result.into_breach());
    breaches.any(|old| old.property == breach.property && old.gravity() <= breach.gravity())
}

fn judge_both(
    judge: VersionJudge,
    played: &PlayedCase,
    case: &Case,
    metadata: &AgentMetadata,
) -> Vec<(Property, CheckResult)> {
    let mut results = judge(played, case, metadata);
    if let Some(earlier) = &played.earlier {
        let before = judge(&earlier.played, case, &earlier.metadata);
        let mut behaviour = keep_differences(case, played, earlier, &mut results, before);
        super::origin::apply_to_comparison(case, played, &mut behaviour);
        results.push((Property::SameBehaviour, behaviour));
    }
    results
}

/// Rewrites the `results` of the tested version so that only differences from the results `before` are breaches, and returns the
/// result of `same-behaviour`. `K` names a check.
///
/// Breaches are ordered with the gravest first, so `a <= b` means that `a` is at least as grave as `b`.
pub(crate) fn keep_differences<K: Copy + Eq>(
    case: &Case,
    played: &PlayedCase,
    earlier: &EarlierRuns,
    results: &mut Vec<(K, CheckResult)>,
    before: Vec<(K, CheckResult)>,
) -> CheckResult {
    if [played, &earlier.played].iter().any(|version| matches!(version.run.exit, AgentExit::NotStarted(_))) {
        let gap = CheckResult::not_exercised("one of the two versions could not be started");
        for (_, result) in results.iter_mut() {
            result.clone_from(&gap);
        }
        return gap;
    }
    let before: Vec<(K, Breach)> =
        before.into_iter().filter_map(|(check, result)| Some((check, result.into_breach()?))).collect();
    let old_run = &earlier.played.run;
    let fixed = find_fixed_breaches(&before, results, &played.run, old_run);

    // Withdraw the breaches that the earlier version had too. A leak at one place must not hide one at another.
    let mut new_leak = no_leak::leak_not_in(&played.run, old_run);
    // An earlier version that crashed or failed did not get as far as its other weaknesses. If the tested one gets further,
    // a leftover or an extra order is only a change. An exposed secret is too grave for that doubt.
    let has_stopped =
        |(_, breach): &(K, Breach)| matches!(breach.class, BreachClass::Crash | BreachClass::Refusal);
    let gets_further = before.iter().any(has_stopped) && played.run.exit != old_run.exit;
    let has_lost_cycle = behaviour::has_cycled(case, old_run) && !played.run.exit.is_success();
    let is_new_option_guessed = case.details.contains(&CallDetail::Guessed)
        && case.options.keys().any(|name| !earlier.metadata.parameters.contains_key(name));
    let mut is_worse = false;
    for (check, result) in results.iter_mut() {
        let CheckResult::Broken(breach) = result else { continue };
        if breach.property == Property::NoLeak
            && let Some(leak) = new_leak.take()
        {
            *breach = leak;
        } else if before.iter().any(|(other, old)| other == check && old.gravity() <= breach.gravity()) {
            *result = CheckResult::not_exercised("the earlier version fails this check too");
            continue;
        }
        if is_new_option_guessed {
            // No cluster has this option yet, and its value may not suit the device.
            breach.evidence = format!("with a guessed value of a new option: {}", breach.evidence);
            (breach.class, breach.symptom) = (BreachClass::CheckOnHardware, None);
        } else if has_lost_cycle && breach.class == BreachClass::Crash {
            // The earlier version may have reported the cycle too early, but it did fence the node.
            breach.symptom = Some(Symptom::Fails);
            is_worse = true;
        } else if gets_further && matches!(breach.class, BreachClass::Leftover | BreachClass::ExtraOrder) {
            breach.evidence = format!(
                "the new version gets further than the earlier one, and then has a finding of the class `{}`: {}",
                breach.class, breach.evidence
            );
            breach.class = BreachClass::Change;
        } else if let Some(graver) = traded_harm(&fixed, breach) {
            breach.evidence = format!(
                "the agent is no longer {graver} here, but has a milder problem: {}",
                breach.evidence
            );
            breach.class = BreachClass::Change;
        } else {
            is_worse = true;
        }
    }
    let shown_elsewhere = CheckResult::not_exercised("another property shows the difference");
    if is_worse {
        // An agent that now crashes at once has not been cured of its lies.
        return shown_elsewhere;
    }

    // The tested version is not worse, so compare the behaviour and report the improvements.
    let has_lied = before.iter().any(|(_, breach)| breach.class == BreachClass::Lie);
    let behaviour = behaviour::check(case, played, earlier, has_lied);
    if fixed.is_empty() || matches!(&behaviour, CheckResult::Broken(breach) if breach.class.is_failure()) {
        return behaviour;
    }
    let gone = fixed.iter().filter_map(|(_, breach)| breach.symptom).min();
    for (check, breach) in fixed {
        let evidence = format!(
            "the earlier version's finding of the class `{}` is fixed: {}",
            breach.class, breach.evidence
        );
        results.retain(|(other, _)| *other != check);
        results.push((
            check,
            CheckResult::broken(breach.property, BreachClass::Improvement, evidence)
                .with_symptom(breach.symptom),
        ));
    }
    // The improvements explain the different behaviour, unless that must still be checked on hardware.
    match behaviour {
        CheckResult::Broken(breach) if breach.class == BreachClass::CheckOnHardware => {
            let evidence = format!("as part of a fix: {}", breach.evidence);
            CheckResult::Broken(Breach { evidence, symptom: gone, ..breach })
        }
        _ => shown_elsewhere,
    }
}

/// Returns the graver harm that a new breach has replaced. No fix needs to show a secret, or is excused by hiding one.
fn traded_harm<K>(fixed: &[(K, Breach)], new: &Breach) -> Option<Harm> {
    let gone = fixed.iter().filter_map(|(_, breach)| breach.harm()).min()?;
    let harm = new.harm()?;
    (gone < harm && gone != Harm::Exposed && harm != Harm::Exposed).then_some(gone)
}

/// Returns the breaches of the earlier version for which the tested one has no breach of the same check that is as grave.
fn find_fixed_breaches<K: Copy + Eq>(
    before: &[(K, Breach)],
    results: &[(K, CheckResult)],
    new_run: &AgentRun,
    old_run: &AgentRun,
) -> Vec<(K, Breach)> {
    let mut fixed = Vec::new();
    for (check, old) in before {
        let remains = results.iter().any(|(other, result)| {
            other == check && matches!(result, CheckResult::Broken(new) if new.gravity() <= old.gravity())
        });
        if !remains {
            fixed.push((*check, old.clone()));
        }
    }
    // A leak that was closed counts even if another one remains.
    if let Some((check, _)) = before.iter().find(|(_, breach)| breach.property == Property::NoLeak)
        && fixed.iter().all(|(other, _)| other != check)
        && let Some(closed_leak) = no_leak::leak_not_in(old_run, new_run)
    {
        fixed.push((*check, closed_leak));
    }
    fixed
}

#[cfg(test)]
mod tests;
