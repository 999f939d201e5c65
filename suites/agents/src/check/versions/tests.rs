//! Tests of the comparison of two versions, on runs that are written by hand.

use std::path::Path;
use std::time::Duration;

use fencelab_devices::RequestOutcome::{self, Accepted, Goodbye, Refused, Unknown};
use fencelab_devices::{DeviceSpec, Fault, Power};
use fencelab_transcript::{Side, TranscriptEvent};

use super::*;
use crate::model::case::Action;
use crate::model::run::{AgentRun, DeviceRequest, PowerClaim};
use crate::model::timeline::PlugTimeline;

/// Returns a run with a plug that is off all the time.
fn run(exit: i32) -> AgentRun {
    AgentRun::for_test(PlugTimeline::new([("1".to_owned(), Power::Off)]), exit, Duration::from_secs(1))
}

fn shown_off(mut run: AgentRun) -> AgentRun {
    run.claims.push(PowerClaim {
        at: Duration::ZERO,
        plug: "1".to_owned(),
        power: Some(Power::Off),
        again: false,
    });
    run
}

fn asking(mut run: AgentRun, requests: &[(&str, RequestOutcome)]) -> AgentRun {
    let request = |&(request, outcome): &(&str, RequestOutcome)| DeviceRequest {
        outcome,
        ..DeviceRequest::for_test(request)
    };
    (run.requests, run.ended) = (requests.iter().map(request).collect(), Duration::ZERO);
    run
}

fn status() -> Case {
    Case::healthy("v/m", "a", Action::Status, "1", Power::Off)
}

/// Compares two runs, each with the class of its breach of one property, and returns the breaches that are left.
fn compare(
    case: &Case,
    new: (AgentRun, Option<BreachClass>),
    old: (AgentRun, Option<BreachClass>),
) -> Vec<Breach> {
    compare_with(case, AgentMetadata::default(), new, old)
}

fn compare_with(
    case: &Case,
    metadata: AgentMetadata,
    new: (AgentRun, Option<BreachClass>),
    old: (AgentRun, Option<BreachClass>),
) -> Vec<Breach> {
    let spec = DeviceSpec::load(
        &Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus/generic/ipmi-2.0"),
    )
    .unwrap();
    let played = |run| PlayedCase {
        run,
        retry: None,
        other: None,
        plain: None,
        spec: spec.clone(),
        earlier: None,
        clock: crate::RunClock::Virtual,
    };
    let property = |class| if class == BreachClass::Leak { Property::NoLeak } else { Property::Bounded };
    let results = |class: Option<BreachClass>| {
        Vec::from_iter(class.map(|class| ("check", CheckResult::broken(property(class), class, "seen"))))
    };
    let earlier = EarlierRuns::new(played(old.0), metadata);
    let mut left = results(new.1);
    let behaviour = keep_differences(case, &played(new.0), &earlier, &mut left, results(old.1));
    left.into_iter()
        .map(|(_, result)| result)
        .chain([behaviour])
        .filter_map(CheckResult::into_breach)
        .collect()
}

fn classes(case: &Case, new: AgentRun, old: AgentRun) -> Vec<BreachClass> {
    compare(case, (new, None), (old, None)).iter().map(|breach| breach.class).collect()
}

#[test]
fn only_a_breach_that_is_new_or_graver_stays() {
    use BreachClass::{Hang, Improvement, Lie};
    let left = |new, old| -> Vec<BreachClass> {
        compare(&status(), (run(2), new), (run(2), old)).iter().map(|breach| breach.class).collect()
    };
    assert_eq!(left(None, None), []);
    assert_eq!(left(Some(Lie), Some(Lie)), []);
    assert_eq!(left(Some(Lie), None), [Lie]);
    assert_eq!(left(Some(Lie), Some(Hang)), [Lie]);
    assert_eq!(left(Some(Hang), Some(Lie)), [Improvement]);
    assert_eq!(left(None, Some(Lie)), [Improvement]);
}

#[test]
fn an_old_leak_hides_no_new_one() {
    let in_arguments = || AgentRun { children: Some(vec![vec!["tool".to_owned(), run(2).secret]]), ..run(2) };
    let in_log_too = || AgentRun { stderr: run(2).secret, ..in_arguments() };
    let left = |new, old| -> Vec<(BreachClass, bool)> {
        let leak = Some(BreachClass::Leak);
        let breaches = compare(&status(), (new, leak), (old, leak));
        breaches.iter().map(|breach| (breach.class, breach.evidence.contains("the log"))).collect()
    };
    assert_eq!(left(in_log_too(), in_arguments()), [(BreachClass::Leak, true)]);
    assert_eq!(left(in_arguments(), in_log_too()), [(BreachClass::Improvement, true)]);
    assert_eq!(left(in_arguments(), in_arguments()), []);
}

#[test]
fn a_repair_excuses_neither_a_new_leak_nor_a_new_lie() {
    use BreachClass::{Crash, Leak, Lie};
    let left = |class| -> Vec<BreachClass> {
        let breaches = compare(&status(), (run(2), Some(class)), (run(1), Some(Crash)));
        breaches.iter().map(|breach| breach.class).collect()
    };
    assert_eq!(left(Leak), [Leak]);
    assert_eq!(left(Lie), [Lie]);
}

#[test]
fn a_lost_success_is_worse_unless_it_was_luck() {
    let mut case = status();
    case.faults = Fault::parse_all("drop").unwrap();
    assert_eq!(classes(&case, run(1), shown_off(run(2))), [BreachClass::Refusal]);
    assert_eq!(classes(&case, shown_off(run(2)), run(1)), [BreachClass::CheckOnHardware]);
    assert_eq!(classes(&case, run(1), run(2)), [BreachClass::CheckOnHardware], "the device had not said off");
    case.options.insert("strict".to_owned(), "1".to_owned());
    assert_eq!(
        classes(&case, run(1), shown_off(run(2))),
        [BreachClass::CheckOnHardware],
        "the earlier version lacks the option"
    );
}

#[test]
fn a_refused_request_is_worse_in_place_of_an_accepted_one() {
    let sends = |requests: &[(&str, RequestOutcome)]| asking(run(2), requests);
    let right = [("reset", Accepted), ("power", Accepted)];
    let misspelt = [("rest", Unknown), ("power", Accepted)];
    let probing = [("version", Refused), ("reset", Accepted), ("power", Accepted), ("power", Accepted)];
    assert_eq!(classes(&status(), sends(&misspelt), sends(&right)), [BreachClass::Refusal]);
    assert_eq!(classes(&status(), sends(&right), sends(&misspelt)), [BreachClass::CheckOnHardware]);
    assert_eq!(classes(&status(), sends(&probing), sends(&right)), [BreachClass::CheckOnHardware]);
    assert_eq!(classes(&status(), sends(&probing[1..]), sends(&right)), [], "one more poll");
}

#[test]
fn only_the_logout_of_a_console_may_get_lost() {
    let without = asking(run(2), &[("power", Accepted)]);
    let mut with = asking(run(2), &[("power", Accepted), ("LOGOUT", Goodbye)]);
    assert_eq!(classes(&status(), without.clone(), with.clone()), [BreachClass::CheckOnHardware]);

    with.dialogue.push(TranscriptEvent::say_text(Duration::ZERO, 1, Side::Agent, "LOGOUT\r\n"));
    assert_eq!(classes(&status(), without.clone(), with.clone()), []);
    assert_eq!(classes(&status(), with, without), []);
}

#[test]
fn a_reboot_that_no_longer_resets_is_worse() {
    let mut case = Case { action: Action::Reboot, ..status() };
    let reset = || AgentRun { pulses: 1, ..run(0) };
    assert_eq!(classes(&case, run(0), reset()), [BreachClass::Refusal]);
    assert_eq!(classes(&case, reset(), run(0)), [BreachClass::Improvement]);
    case.action = Action::Off;
    assert_eq!(classes(&case, run(0), reset()), [BreachClass::CheckOnHardware]);
}

#[test]
fn a_cycle_that_no_longer_works_is_worse_although_its_success_counted_as_a_lie() {
    let mut case = Case { action: Action::Reboot, ..status() };
    let metadata = AgentMetadata {
        parameters: [("method".to_owned(), Default::default())].into(),
        ..Default::default()
    };
    case.options.insert("method".to_owned(), "cycle".to_owned());
    let on = |exit| AgentRun {
        pulses: 1,
        ..AgentRun::for_test(PlugTimeline::new([("1".to_owned(), Power::On)]), exit, Duration::ZERO)
    };
    let left = compare_with(&case, metadata, (on(1), None), (on(0), Some(BreachClass::Lie)));
    assert_eq!(Vec::from_iter(left.iter().map(|breach| breach.class)), [BreachClass::Refusal]);
}

#[test]
fn a_crash_with_a_guessed_value_is_worse_only_for_an_option_that_existed() {
    let mut case = status();
    case.options.insert("disable_ssl".to_owned(), "1".to_owned());
    case.details.insert(CallDetail::Guessed);
    let class_with = |parameters: &[&str]| {
        let parameters = parameters.iter().map(|name| ((*name).to_owned(), Default::default())).collect();
        let metadata = AgentMetadata { parameters, ..Default::default() };
        compare_with(&case, metadata, (run(1), Some(BreachClass::Crash)), (run(2), None))[0].class
    };

    assert_eq!(class_with(&[]), BreachClass::CheckOnHardware);
    assert_eq!(class_with(&["disable_ssl"]), BreachClass::Crash);
}

#[test]
fn a_shorter_wait_and_another_list_must_be_checked_on_hardware() {
    let after = |seconds| AgentRun { ended: Duration::from_secs(seconds), ..run(2) };
    assert_eq!(classes(&status(), after(5), after(10)), [BreachClass::CheckOnHardware]);
    assert_eq!(classes(&status(), after(10), after(5)), [BreachClass::Change]);
    let listing = |text: &str| AgentRun { stdout: text.to_owned(), ..run(0) };
    let list = Case { action: Action::List, ..status() };
    assert_eq!(classes(&list, listing("1,a\n"), listing("1,a\n2,b\n")), [BreachClass::CheckOnHardware]);
    assert_eq!(classes(&list, listing("2,b\n1,a\n"), listing("1,a\n2,b\n")), []);
}

#[test]
fn messages_differ_by_their_words_and_not_by_times_or_addresses() {
    let failing = |message: &str| AgentRun { stderr: message.to_owned(), ..run(1) };
    let first = || failing("10:00:09,5 ERROR: no answer from 127.64.0.2:4100 in /tmp/a/lib.py");
    assert_eq!(
        classes(
            &status(),
            first(),
            failing("10:00:10,25 ERROR: no answer from 127.64.10.4:39 in /tmp/b/lib.py")
        ),
        []
    );
    assert_eq!(
        classes(&status(), first(), failing("10:00:09,5 ERROR: wrong password")),
        [BreachClass::Change]
    );
}

#[test]
fn metadata_may_gain_but_not_lose() {
    let printing = |parameters: &str| AgentRun {
        stdout: format!(
            r#"<resource-agent name="x"><parameter name="ip"/>{parameters}<action name="off"/></resource-agent>"#
        ),
        ..run(0)
    };
    let case = Case { action: Action::Metadata, ..status() };
    let delay = |default: &str| {
        printing(&format!(r#"<parameter name="delay"><content default="{default}"/></parameter>"#))
    };
    let evidence = |new, old| {
        compare(&case, (new, None), (old, None)).pop().map(|breach| (breach.class, breach.evidence))
    };
    let lost = "its metadata no longer has the option delay".to_owned();
    assert_eq!(evidence(printing(""), delay("0")), Some((BreachClass::Refusal, lost)));
    let changed = "its metadata now has the default `5` for delay in place of `0`".to_owned();
    assert_eq!(evidence(delay("5"), delay("0")), Some((BreachClass::CheckOnHardware, changed)));
    assert_eq!(classes(&case, delay("0"), printing("")), [BreachClass::Change]);
    assert_eq!(classes(&case, delay("0"), delay("0")), []);
    let port = |default: u16| {
        printing(&format!(r#"<parameter name="ipport"><content default="{default}"/></parameter>"#))
    };
    assert_eq!(classes(&case, port(63), port(623)), [BreachClass::Refusal]);
    assert_eq!(classes(&case, port(623), port(63)), [BreachClass::CheckOnHardware]);
    let zone = |attributes: &str| printing(&format!(r#"<parameter name="zone" {attributes}/>"#));
    assert_eq!(classes(&case, zone(r#"required="1""#), zone(r#"required="0""#)), [BreachClass::Refusal]);
    assert_eq!(classes(&case, zone(r#"required="1""#), printing("")), [BreachClass::Refusal]);
    assert_eq!(classes(&case, zone(r#"required="0""#), zone(r#"required="1""#)), [BreachClass::Improvement]);
    assert_eq!(classes(&case, zone(r#"unique="1" "#), zone(r#"unique="0" "#)), [BreachClass::Change]);
}
