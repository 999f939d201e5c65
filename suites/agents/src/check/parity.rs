//! `parity`: options on the command line and on standard input give the same run.

use fencelab_devices::RequestOutcome;
use fencelab_devices::replay::volatile::pieces;

use super::advice::{AdviceRow, AgentAdvice};
use super::definition::{
    Checker, FindingKey, GuessRule, JudgedCase, JudgedRun, PropertyDefinition, PropertyRuns, PropertyTarget,
    SameCause, SearchScope,
};
use crate::model::case::{Action, Case};
use crate::model::case_runs::RequiredRuns;
use crate::model::property::Property;
use crate::model::protocol::{self, RequestFlow};
use crate::model::run::AgentRun;
use crate::model::timeline::PlugTimeline;
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::Parity,
    checker: Checker::Outcome(judge),
    is_exercised_by: |action, _| {
        matches!(action, Action::Off | Action::On | Action::Reboot | Action::Status | Action::Monitor)
    },
    runs: PropertyRuns {
        judged: JudgedRun::WithArguments,
        ..PropertyRuns::always(RequiredRuns::AlsoWithArguments)
    },
    skip_reason,
    directed_cases: |_| Vec::new(),
    search: SearchScope::WithoutFaults,
    control_case: |_| None,
    same_cause: SameCause::Never,
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[AdviceRow {
        class: BreachClass::Refusal,
        action: None,
        advice: AgentAdvice {
            should: "do the same with options as arguments as with options on standard input",
            why: "The fence agent API allows both ways to pass options, and they have to give the same result.",
        },
    }],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

fn skip_reason(target: &PropertyTarget<'_>) -> Option<&'static str> {
    if target.metadata.call.as_ref().is_some_and(|call| call.words.is_some()) {
        return Some("the agent was recorded with arguments, so only Pacemaker's calls use standard input");
    }
    (!target.can_use_arguments)
        .then_some("its options cannot be given as arguments without showing the password")
}

fn judge(&JudgedCase { case, run, played, spec, .. }: &JudgedCase<'_>) -> Option<CheckResult> {
    let with_arguments = played.other.as_ref()?;
    Some(check(case, protocol::request_flow(spec), with_arguments, run))
}

/// Checks that two runs of one case, with arguments and with standard input, have the same exit, standard
/// output, requests and plug changes.
///
/// Times may differ. Over a stream the last request may be missing, because the connection can close before
/// the device reads it.
pub fn check(case: &Case, flow: RequestFlow, argv: &AgentRun, stdin: &AgentRun) -> CheckResult {
    let difference = if argv.exit != stdin.exit {
        Some(format!("{} with arguments, {} with standard input", argv.exit, stdin.exit))
    } else if argv.stdout != stdin.stdout && !case.is_verbose() {
        // A log may show times, ports and addresses, which differ between any two runs.
        Some("standard output differs".to_owned())
    } else if moves(&argv.target) != moves(&stdin.target) || moves(&argv.neighbour) != moves(&stdin.neighbour)
    {
        Some(format!(
            "with arguments {}; with standard input {}",
            argv.target.describe(),
            stdin.target.describe()
        ))
    } else {
        differing_requests(flow, argv, stdin).map(|(argv, stdin)| {
            format!("the agent sent {argv} with arguments, but {stdin} with standard input")
        })
    };
    match difference {
        None => CheckResult::Held(PassEvidence::SameRuns(stdin.requests.len())),
        Some(what) => {
            let evidence =
                format!("{} differs between options as arguments and on standard input: {what}", case.action);
            CheckResult::broken(DEFINITION.property, BreachClass::Refusal, evidence)
        }
    }
}

pub(super) fn moves(timeline: &PlugTimeline) -> Vec<(&str, fencelab_devices::Power)> {
    timeline.changes.iter().map(|change| (change.plug.as_str(), change.power)).collect()
}

/// Returns the first request in which the two runs differ. A repeated request counts once, because the
/// number of polls depends on timing.
pub(super) fn differing_requests(
    flow: RequestFlow,
    argv: &AgentRun,
    stdin: &AgentRun,
) -> Option<(String, String)> {
    let left = request_names(flow, argv);
    let right = request_names(flow, stdin);
    // Over a stream, the device may miss the last request of one run. That is harmless if it had no effect in the other.
    let lacks_only_last = |shorter: &[String], longer: &[String], longer_run: &AgentRun| {
        matches!(flow, RequestFlow::Stream | RequestFlow::WithRandomIds)
            && longer_run.requests.last().is_some_and(|last| last.effects.is_empty())
            && longer.split_last().is_some_and(|(_, rest)| rest == shorter)
    };
    if left == right || lacks_only_last(&left, &right, stdin) || lacks_only_last(&right, &left, argv) {
        return None;
    }
    let common_count = left.iter().zip(&right).take_while(|(a, b)| a == b).count();
    let first_different =
        |names: &[String]| names.get(common_count).cloned().unwrap_or_else(|| "nothing more".to_owned());
    Some((first_different(&left), first_different(&right)))
}

/// Returns the names of the requests of a run that can be compared, each once.
fn request_names(flow: RequestFlow, run: &AgentRun) -> Vec<String> {
    // An agent may close the connection before the device has read its logout.
    let mut requests = run.requests.as_slice();
    while let [rest @ .., last] = requests
        && last.may_be_logout()
    {
        requests = rest;
    }
    // A library may poll an operation in a thread of its own, at any point or not at all.
    let requests = requests.iter().filter(|request| request.outcome != RequestOutcome::Polled);
    let mut names: Vec<String> = requests.map(|request| request.request.clone()).collect();
    if flow == RequestFlow::WithRandomIds {
        names = names.iter().map(|name| without_ids(name)).collect();
    }
    let mut seen = std::collections::BTreeSet::new();
    names.retain(|name| seen.insert(name.clone()));
    if flow == RequestFlow::Parallel {
        names.sort();
    }
    names
}

/// Replaces each word that has a digit and is too long for the number of a plug.
fn without_ids(request: &str) -> String {
    let is_id = |word: &str| word.len() > 3 && word.contains(|letter: char| letter.is_ascii_digit());
    pieces(request).into_iter().map(|piece| if is_id(piece) { "…" } else { piece }).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_devices::Power;

    use super::*;
    use crate::model::run::DeviceRequest;
    use crate::model::timeline::ChangeCause;

    fn run(exit: i32) -> AgentRun {
        let timeline = PlugTimeline::new([("1".to_owned(), Power::On)]);
        AgentRun::for_test(timeline, exit, Duration::from_secs(1))
    }

    fn case() -> Case {
        Case::healthy("v/m", "a", Action::Off, "1", Power::On)
    }

    #[test]
    fn only_a_log_may_differ() {
        let (quiet, mut talking, mut case) = (run(0), run(0), case());
        talking.stdout = "port 40312\n".to_owned();
        assert!(!check(&case, RequestFlow::Stream, &quiet, &talking).is_held());
        case.options.insert("debug".to_owned(), "1".to_owned());
        assert!(check(&case, RequestFlow::Stream, &quiet, &talking).is_held());
    }

    fn asked(run: &mut AgentRun, names: &[&str]) {
        run.requests = names.iter().map(|name| DeviceRequest::for_test(name)).collect();
    }

    #[test]
    fn the_same_run_twice() {
        assert!(check(&case(), RequestFlow::Datagrams, &run(0), &run(0)).is_held());
    }

    #[test]
    fn each_difference_is_seen() {
        assert!(
            check(&case(), RequestFlow::Datagrams, &run(0), &run(1))
                .into_breach()
                .unwrap()
                .evidence
                .contains("exit 1")
        );
        let mut other = run(0);
        other.stdout = "Success".to_owned();
        assert!(check(&case(), RequestFlow::Datagrams, &other, &run(0)).into_breach().is_some());
        let mut moved = run(0);
        moved.target = moved.target.with_change(Duration::ZERO, "1", Power::Off, ChangeCause::Command);
        assert!(check(&case(), RequestFlow::Datagrams, &moved, &run(0)).into_breach().is_some());
    }

    #[test]
    fn a_different_question_is_seen_and_one_more_poll_is_not() {
        let mut argv = run(0);
        let mut stdin = run(0);
        asked(&mut argv, &["status", "off", "status"]);
        asked(&mut stdin, &["status", "off", "status", "status"]);
        assert!(check(&case(), RequestFlow::Datagrams, &argv, &stdin).is_held());
        asked(&mut stdin, &["status", "cycle"]);
        assert!(
            check(&case(), RequestFlow::Datagrams, &argv, &stdin)
                .into_breach()
                .unwrap()
                .evidence
                .contains("cycle")
        );
    }

    #[test]
    fn parallel_requests_may_arrive_in_any_order() {
        let (mut argv, mut stdin) = (run(0), run(0));
        asked(&mut argv, &["list a", "list b"]);
        asked(&mut stdin, &["list b", "list a"]);
        assert!(check(&case(), RequestFlow::Parallel, &argv, &stdin).is_held());
        assert!(check(&case(), RequestFlow::Stream, &argv, &stdin).into_breach().is_some());
        asked(&mut stdin, &["list a"]);
        assert!(check(&case(), RequestFlow::Parallel, &argv, &stdin).into_breach().is_some());
    }

    #[test]
    fn the_poll_of_an_operation_may_come_at_any_point() {
        let (mut argv, mut stdin) = (run(0), run(0));
        asked(&mut argv, &["off", "operation", "status"]);
        asked(&mut stdin, &["off", "status", "operation"]);
        assert!(check(&case(), RequestFlow::Datagrams, &argv, &stdin).into_breach().is_some());
        for poll in [&mut argv.requests[1], &mut stdin.requests[2]] {
            poll.outcome = RequestOutcome::Polled;
        }
        assert!(check(&case(), RequestFlow::Datagrams, &argv, &stdin).is_held());
    }

    #[test]
    fn the_last_word_to_a_console_may_not_be_received() {
        let mut argv = run(0);
        let mut stdin = run(0);
        asked(&mut argv, &["status", "off", "quit"]);
        asked(&mut stdin, &["status", "off"]);
        assert!(check(&case(), RequestFlow::Stream, &argv, &stdin).is_held());
        assert!(check(&case(), RequestFlow::Datagrams, &argv, &stdin).into_breach().is_some());
        let command = fencelab_devices::PowerCommand::Off;
        let order =
            fencelab_devices::RequestEffect::Order { command, plug: "1".to_owned(), delay: Duration::ZERO };
        argv.requests.last_mut().unwrap().effects.push(order);
        assert!(
            check(&case(), RequestFlow::Stream, &argv, &stdin).into_breach().is_some(),
            "an order is no goodbye"
        );
        asked(&mut argv, &["status", "off", "help", "quit"]);
        assert!(
            check(&case(), RequestFlow::Stream, &argv, &stdin).into_breach().is_some(),
            "more than one word"
        );
    }
}
