//! `same-behaviour`: two versions of an agent do the same in a case in which the other properties judge them alike.

use std::collections::BTreeSet;

use fencelab_devices::{Power, RequestLog};

use super::interface;
use crate::check::every_action::{check_contract, quote_last_message};
use crate::check::require_contact;
use crate::model::case::{Action, Case, LoginKind};
use crate::model::case_runs::{EarlierRuns, PlayedCase};
use crate::model::metadata::AgentMetadata;
use crate::model::run::{AgentRun, DeviceRequest};
use crate::model::timeline::ChangeCause;
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence, Property};

/// A difference between two runs: its class, and the evidence.
pub(super) type RunDifference = (BreachClass, String);

/// Compares the run of the tested version with that of the earlier one, and returns the gravest difference. `has_lied` says whether
/// the earlier version lied in this case.
pub(super) fn check(case: &Case, played: &PlayedCase, earlier: &EarlierRuns, has_lied: bool) -> CheckResult {
    let new = &played.run;
    let old = &earlier.played.run;
    // When a fault acts depends on timing, and so do the requests and messages that follow.
    let is_steady = [played, &earlier.played].iter().all(|it| it.actual_case(case).faults.is_empty());
    let mut differences = Vec::new();
    differences.extend(compare_success(case, new, old, is_steady));
    if case.action == Action::Metadata
        && let (Ok(new), Ok(old)) = (AgentMetadata::parse(&new.stdout), AgentMetadata::parse(&old.stdout))
    {
        differences.extend(interface::compare(&new, &old));
        differences.extend(interface::compare_ports(&new, &old, &played.spec));
    }
    differences.extend(compare_plugs(case, new, old, is_steady));
    differences.extend(is_steady.then(|| compare_requests(new, old)).flatten());
    differences.extend(compare_output(case.action, new, old));
    // An option that the earlier version ignored may forbid what it did. And a fix may cost a success that was a lie.
    let knows_all = case.options.keys().all(|key| earlier.metadata.parameters.contains_key(key));
    let is_fair = knows_all && !(has_lied && new.exit != old.exit);
    let graded = differences.into_iter().map(|(class, evidence)| match class {
        BreachClass::Refusal if !is_fair => (BreachClass::Change, evidence),
        _ => (class, evidence),
    });
    match graded.min_by_key(|(class, _)| *class) {
        Some((class, evidence)) => CheckResult::broken(Property::SameBehaviour, class, evidence),
        None if case.action.is_offline() => CheckResult::Held(PassEvidence::SameRuns(0)),
        None => require_contact(new, CheckResult::Held(PassEvidence::SameRuns(new.requests.len()))),
    }
}

/// Compares the exit codes. It is worse to lose a success, and better to gain one, only if the success was well founded.
fn compare_success(case: &Case, new: &AgentRun, old: &AgentRun, is_steady: bool) -> Option<RunDifference> {
    let works = |run: &AgentRun| has_worked(case, run, is_steady);
    let action = case.action;
    if works(old)
        && let Err(what) = check_contract(case, new)
    {
        return Some((
            BreachClass::Refusal,
            format!("{action} worked in the earlier version, and does not now: {what}"),
        ));
    }
    if works(new)
        && let Err(what) = check_contract(case, old)
    {
        return Some((
            BreachClass::Improvement,
            format!("{action} works now, and did not in the earlier version: {what}"),
        ));
    }
    let evidence =
        || format!("{}, and {} in the earlier version{}", new.exit, old.exit, quote_last_message(new));
    (new.exit != old.exit).then(|| (BreachClass::Change, evidence()))
}

/// Returns whether a run did what the contract says, and not by luck: an agent that takes every answer for "off" is right whenever the
/// plug is off.
fn has_worked(case: &Case, run: &AgentRun, is_steady: bool) -> bool {
    let was_shown = |power: Option<Power>| {
        case.plugs().all(|plug| {
            let power = power.or_else(|| run.target.state_at(plug, run.ended));
            power.is_some_and(|power| run.device_reported(plug, power))
        })
    };
    let is_founded = match case.action {
        Action::Off | Action::On | Action::Enable | Action::Disable | Action::Status => was_shown(None),
        Action::Reboot if case.uses_cycle() => is_steady,
        Action::Reboot => was_shown(Some(Power::Off)),
        // Under a fault, a success of these may only mean that the agent has not noticed it. The same goes for an incomplete call.
        Action::Monitor | Action::List | Action::ListStatus | Action::Diag => is_steady && run.made_contact,
        Action::Metadata | Action::Manpage | Action::ValidateAll => case.details.is_empty(),
    };
    is_founded
        && case.login == LoginKind::Right
        && case.impostor.is_none()
        && check_contract(case, run).is_ok()
}

/// Compares what the agent did to the plugs.
fn compare_plugs(case: &Case, new: &AgentRun, old: &AgentRun, is_steady: bool) -> Option<RunDifference> {
    let moves = |run: &AgentRun| {
        let ordered = run.target.changes.iter().filter(|change| change.by == ChangeCause::Command);
        let mut moves: Vec<String> =
            ordered.map(|change| format!("plug {} {}", change.plug, change.power)).collect();
        moves.extend((run.pulses > 0).then(|| "a reset or an interrupt".to_owned()));
        moves
    };
    let [now, then] = [new, old].map(moves);
    // A reset leaves the plug on, so its success looks the same whether or not the device has carried it out.
    let must_act =
        is_steady && case.action == Action::Reboot && new.exit.is_success() && old.exit.is_success();
    let class = match (now.is_empty(), then.is_empty()) {
        _ if now == then => return None,
        (true, _) if must_act => BreachClass::Refusal,
        (_, true) if must_act => BreachClass::Improvement,
        _ => BreachClass::Change,
    };
    let [now, then] =
        [now, then].map(|moves| if moves.is_empty() { "nothing".to_owned() } else { moves.join(", ") });
    Some((class, format!("its orders caused {now}, and those of the earlier version {then}")))
}

/// Compares the requests. Their number and order do not count, because polls depend on timing.
fn compare_requests(new: &AgentRun, old: &AgentRun) -> Option<RunDifference> {
    let added = requests_not_in(new, old);
    let dropped = requests_not_in(old, new);
    // A refused request beside the old ones may only ask whether the firmware is newer. In the place of one, it is a mistake.
    let replaced = |refused: &[&DeviceRequest], accepted: &[&DeviceRequest]| {
        let refused = refused.iter().find(|request| request.outcome.is_error())?;
        let accepted = accepted.iter().find(|request| !request.outcome.is_error())?;
        // The log does not quote the errors of a console.
        let answer = if refused.answer == RequestLog::OK { "an error" } else { &refused.answer };
        Some(format!(
            "`{}`, which the device refuses ({answer}), in place of `{}`",
            refused.request, accepted.request
        ))
    };
    match (replaced(&added, &dropped), replaced(&dropped, &added)) {
        (Some(what), None) => return Some((BreachClass::Refusal, format!("it now sends {what}"))),
        (None, Some(what)) => {
            return Some((BreachClass::Improvement, format!("the earlier version sent {what}")));
        }
        _ => {}
    }
    let evidence = match (added.first(), dropped.first()) {
        (Some(added), Some(dropped)) => {
            format!("it now sends `{}`, and no longer `{}`", added.request, dropped.request)
        }
        (Some(added), None) => format!("it now sends `{}`, too", added.request),
        (None, Some(dropped)) => format!("it no longer sends `{}`", dropped.request),
        (None, None) => return None,
    };
    Some((BreachClass::Change, evidence))
}

/// Returns the requests of `run` that `other` lacks.
fn requests_not_in<'a>(run: &'a AgentRun, other: &AgentRun) -> Vec<&'a DeviceRequest> {
    let known: BTreeSet<&str> = other.requests.iter().map(|request| request.request.as_str()).collect();
    // An agent may close the connection before the device has read its last line.
    let requests = match run.requests.split_last() {
        Some((last, rest)) if last.may_be_logout() => rest,
        _ => &run.requests,
    };
    requests.iter().filter(|request| !known.contains(request.request.as_str())).collect()
}

/// Compares standard output, and the last message of a failure.
fn compare_output(action: Action, new: &AgentRun, old: &AgentRun) -> Option<RunDifference> {
    // The numbers in metadata and in lists are the same in every run.
    let is_fixed = matches!(action, Action::Metadata | Action::Manpage | Action::List | Action::ListStatus);
    let steady = if is_fixed { without_paths } else { without_numbers };
    let first_other = |run: &AgentRun, other: &AgentRun| {
        let known: BTreeSet<String> = other.stdout.lines().map(steady).collect();
        run.stdout.lines().find(|line| !known.contains(&steady(line))).map(|line| line.trim().to_owned())
    };
    let evidence = match (first_other(new, old), first_other(old, new)) {
        (Some(now), Some(then)) => format!("it now prints \"{now}\", and no longer \"{then}\""),
        (Some(now), None) => format!("it now prints \"{now}\", too"),
        (None, Some(then)) => format!("it no longer prints \"{then}\""),
        (None, None) => {
            let [now, then] = [new, old].map(|run| without_numbers(&quote_last_message(run)));
            if new.exit.is_success() || now == then {
                return None;
            }
            let [now, then] =
                [now, then].map(|it| it.strip_prefix("; it wrote ").unwrap_or("nothing").to_owned());
            format!("its last message is {now}, and was {then}")
        }
    };
    Some((BreachClass::Change, evidence))
}

/// Replaces paths, which differ between two versions, and addresses in memory.
fn without_paths(line: &str) -> String {
    let is_place = |word: &str| word.contains('/') && !word.contains(['<', '>']) || word.contains("0x");
    line.split(' ').map(|word| if is_place(word) { "…" } else { word }).collect::<Vec<_>>().join(" ")
}

/// Also replaces numbers, because times, addresses and ports differ from run to run.
fn without_numbers(line: &str) -> String {
    let mut masked = String::new();
    for c in without_paths(line).chars().map(|c| if c.is_ascii_digit() { 'N' } else { c }) {
        if !(c == 'N' && masked.ends_with('N')) {
            masked.push(c);
        }
    }
    masked
}
