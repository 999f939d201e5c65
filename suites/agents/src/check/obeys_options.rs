//! `obeys-options`: each option does what it is documented to do, and nothing else.
//!
//! Some options have a rule that one run can decide. All others are judged by a second run of the case in its
//! [plain form](crate::model::plain_case).

mod rules;

use super::advice::{AdviceRow, OBEY_OPTION};
use super::definition::{
    CheckResults, Checker, FindingKey, GuessRule, JudgedCase, PropertyDefinition, PropertyRuns,
    PropertyTarget, SameCause, SearchScope,
};
use super::every_action::quote_last_message;
use super::parity;
use crate::model::case::{Action, Case};
use crate::model::case_runs::{PlainRun, PlayedCase, RequiredRuns};

use crate::model::plain_case::RunLikeness;
use crate::model::property::Property;
use crate::model::protocol;
use crate::model::run::AgentRun;
use crate::model::verdict::{Breach, BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::ObeysOptions,
    checker: Checker::AfterOthers(judge),
    is_exercised_by: |action, _| !action.is_offline() && action != Action::Diag,
    runs: PropertyRuns::always(RequiredRuns::AlsoInPlainForm),
    skip_reason,
    // search/directed/options.rs lists the cases, because they combine options with the plugs and faults of the search.
    directed_cases: |_| Vec::new(),
    search: SearchScope::Usual,
    control_case: |_| None,
    same_cause: SameCause::Never,
    finding_key: FindingKey::Options,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[AdviceRow { class: BreachClass::Refusal, action: None, advice: OBEY_OPTION }],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

fn skip_reason(target: &PropertyTarget<'_>) -> Option<&'static str> {
    let has_cases = target.is_replay || target.with_directed_cases.contains(&Property::ObeysOptions);
    (!has_cases).then_some("the agent has no option to try")
}

/// Judges a case, given the results of the other checkers.
///
/// What breaks another property only with the options of the case becomes a breach of this one, so that one
/// cause gives one finding, which names the option.
fn judge(
    &JudgedCase { case, played, metadata, .. }: &JudgedCase<'_>,
    results: &mut CheckResults,
) -> CheckResult {
    let by_rule = rules::check(case, metadata, &played.spec, &played.run);
    let by_comparison = played.plain.as_deref().map(|plain| {
        let plain_results = super::judge::judge(&plain.played, &plain.form.case, metadata);
        compare(played, case, plain, results, &plain_results)
    });
    // A breach of the comparison comes first, then any result of a rule, and then the other results of the comparison.
    let result = match (by_rule, by_comparison) {
        (_, Some(broken @ CheckResult::Broken(_))) => broken,
        (CheckResult::NotObserved(_), Some(result)) => result,
        (result, _) => result,
    };
    // This breach names the option, so the properties about the result do not report the same run again.
    if played.plain.is_some() && matches!(result, CheckResult::Broken(_)) {
        take_breaches(results, |breach| is_about_result(breach.property));
    }
    result
}

/// Compares a run with that of its plain form, and takes the breaches that the options cause out of `results`.
fn compare(
    played: &PlayedCase,
    case: &Case,
    plain: &PlainRun,
    results: &mut CheckResults,
    plain_results: &CheckResults,
) -> CheckResult {
    let likeness = plain.form.likeness;
    let plain_run = &plain.played.run;
    let breaks_plain = |property: Property| {
        plain_results
            .iter()
            .any(|(checked, result)| *checked == property && matches!(result, CheckResult::Broken(_)))
    };

    // If the options allow a failure, drop each refusal and whatever the plain form breaks too. Otherwise a plain form
    // that fails leaves nothing to compare with.
    let allows_failure = match likeness {
        RunLikeness::SameRequests | RunLikeness::SameResult => false,
        RunLikeness::SameResultOrFailure | RunLikeness::MayFail => true,
    };
    if allows_failure {
        take_breaches(results, |breach| {
            breach.class == BreachClass::Refusal || breaks_plain(breach.property)
        });
    } else if Property::ALL.into_iter().any(|property| is_about_result(property) && breaks_plain(property)) {
        return CheckResult::not_exercised("the case also fails without its options");
    }
    if is_list(case) && case.options.contains_key("separator") {
        // The other checkers read lists with commas. The comparison below reads this one.
        take_breaches(results, |breach| breach.class == BreachClass::Lie);
    }

    // The options have caused the breaches that remain.
    let caused = take_breaches(results, |breach| {
        is_about_result(breach.property)
            || (breach.class == BreachClass::Crash && !breaks_plain(breach.property))
    });
    if let Some(breach) = caused.into_iter().min_by_key(Breach::gravity) {
        let evidence = format!("{}; this does not happen in the plain call", breach.evidence);
        return CheckResult::broken(DEFINITION.property, breach.class, evidence).with_symptom(breach.symptom);
    }

    // Without a breach, the two runs must still be as alike as the options demand.
    let difference = match likeness {
        RunLikeness::MayFail => None,
        RunLikeness::SameResult | RunLikeness::SameResultOrFailure => {
            result_difference(case, &played.run, plain_run)
        }
        RunLikeness::SameRequests => result_difference(case, &played.run, plain_run).or_else(|| {
            let flow = protocol::request_flow(&played.spec);
            let (sent, usual) = parity::differing_requests(flow, &played.run, plain_run)?;
            Some(format!("the agent sent {sent} instead of {usual}"))
        }),
    };
    match difference {
        Some(what) => {
            let evidence = format!("{} differs from an equivalent plain call: {what}", case.action);
            CheckResult::broken(DEFINITION.property, BreachClass::Refusal, evidence)
        }
        None => CheckResult::Held(PassEvidence::OptionsObeyed),
    }
}

/// Returns whether a property is about the result of an action. The others, such as a leak or a session that stays open, keep
/// their own findings, and do not prevent a comparison.
fn is_about_result(property: Property) -> bool {
    matches!(super::definition(property).checker, Checker::Outcome(_))
}

/// Removes the chosen breaches from the results, and returns them.
fn take_breaches(results: &mut CheckResults, is_chosen: impl Fn(&Breach) -> bool) -> Vec<Breach> {
    let mut taken = Vec::new();
    for (_, result) in results.iter_mut() {
        if let CheckResult::Broken(breach) = &*result
            && is_chosen(breach)
        {
            taken.push(breach.clone());
            *result = CheckResult::not_exercised("the case tests an option");
        }
    }
    taken
}

fn is_list(case: &Case) -> bool {
    matches!(case.action, Action::List | Action::ListStatus)
}

/// Describes how the result of a run differs from that of its plain form, if it does.
fn result_difference(case: &Case, run: &AgentRun, plain: &AgentRun) -> Option<String> {
    if run.exit != plain.exit {
        return Some(format!("{} instead of {}{}", run.exit, plain.exit, quote_last_message(run)));
    }
    let sorted_moves = |run| {
        let mut moves = parity::moves(run);
        // Several plugs may switch in any order.
        moves.sort_by_key(|(plug, _)| *plug);
        moves
    };
    if sorted_moves(&run.target) != sorted_moves(&plain.target) {
        return Some(format!("{} instead of {}", run.target.describe(), plain.target.describe()));
    }
    if !is_list(case) {
        return None;
    }
    let separator = case.options.get("separator").map_or(",", String::as_str);
    // A name may contain a comma, so the first one of each line is the only one that surely separates.
    let is_same_line = |line: &str, plain_line: &str| {
        line.replace(separator, ",") == plain_line.replace(separator, ",")
            && plain_line
                .split_once(',')
                .is_none_or(|(plug, _)| line.starts_with(&format!("{plug}{separator}")))
    };
    let is_listed = |plain_line: &&str| run.stdout.lines().any(|line| is_same_line(line, plain_line));
    let missing = plain.stdout.lines().find(|plain_line| !is_listed(plain_line))?;
    Some(format!("the list lacks the line \"{}\"", missing.replacen(',', separator, 1)))
}
