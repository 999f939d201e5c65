//! Searches with the sample agent: derived runs, what only some cases show, and an old baseline.

use serde_json::{Value, json};

use crate::fixture::agents::{FIX, NO_ORDER};
use crate::fixture::{Exit, Fixture, Run};

const OFF: &str = "test ./fence_mine apc/rpdu-cli --suite properties --action off --power on";

fn clock_counts(run: &Run) -> &Value {
    &run.report()["coverage"][0]["clock"]
}

#[test]
fn a_derived_run_is_judged_by_the_plug_of_its_own_case() {
    // This agent believes an acknowledgement, so it cannot tell a relay that never moves from one that does.
    let trusting = ("\tsend_command \"$1\"\n", "\tsend_command \"$1\"\n\treturn\n");
    let fixture = Fixture::with_sample_agent(&[]);
    let starts = fixture.path("starts");
    let counted = format!("\necho >>'{}'\nlog_in\n", starts.display());
    fixture.write_sample_agent(&[FIX, trusting, ("\nlog_in\n", &counted)]);
    let run = fixture.run_with_report(&format!("{OFF} --property no-false-off --verbose"));
    run.assert_exit(Exit::Findings).assert_prints("that the options select were judged");
    let [played, derived] = ["virtual-time", "derived"].map(|it| clock_counts(&run)[it].as_u64().unwrap());
    let started = std::fs::read(starts).unwrap().len() as u64;
    assert!(derived > 50 && started < played + derived, "{started} starts: {run}");
    let coverage = &run.report()["coverage"][0];
    assert!(coverage["broken"].as_object().unwrap().len() > 1, "{run}");
    fixture
        .run_with_report(&format!("{OFF} --fault not-done"))
        .assert_exit(Exit::Findings)
        .assert_prints("no-false-off");
}

#[test]
fn an_agent_that_gives_up_its_check_after_the_order_is_caught() {
    let gives_up = ("\twhile read_state && ", "\twhile (read_state) && read_state && ");
    let words = format!("{OFF} --property no-false-off --option shell_timeout=1");
    Fixture::with_sample_agent(&[FIX, gives_up])
        .run_with_report(&words)
        .assert_exit(Exit::Findings)
        .assert_prints("after-order");
    Fixture::with_sample_agent(&[FIX])
        .run_with_report(&words)
        .assert_success()
        .assert_prints("cases that you chose.");
}

#[test]
fn each_action_is_watched_for_leaks_and_leftovers() {
    let untidy = "[[ $action == on ]] && { sh -c : \"$password\"; setsid sleep 300 <&- >&- 2>&- 3>&- & }";
    let fixture = Fixture::with_sample_agent(&[FIX, ("\nlog_in\n", &format!("\n{untidy}\nlog_in\n"))]);
    let run = fixture.run_with_report("test ./fence_mine apc/rpdu-cli --suite properties");
    let findings = run.findings();
    let found = Vec::from_iter(findings.iter().filter(|it| it["action"] == "on").map(|it| &it["property"]));
    assert!(found.contains(&&json!("no-leak")) && found.contains(&&json!("no-leftovers")), "{run}");
}

#[test]
fn a_lock_that_a_failure_leaves_is_seen_by_the_next_run() {
    let fixture = Fixture::with_sample_agent(&[]);
    // The address tells the cases apart, and stays the same within one.
    let lock = format!("'{}/'$ip", fixture.path(".").display());
    let locked = format!("\nmkdir {lock} || fail locked\nlog_in\n");
    let unlocked = format!("\tswitch \"$action\"\n\trmdir {lock}\n");
    fixture.write_sample_agent(&[FIX, ("\nlog_in\n", &locked), ("\tswitch \"$action\"\n", &unlocked)]);
    let words =
        format!("{OFF} --property heals --cases 12 --option shell_timeout=1 --option login_timeout=1");
    fixture.run_with_report(&words).assert_exit(Exit::Findings).assert_prints("heals");
}

#[test]
fn a_baseline_from_before_the_complete_set_fails_only_for_its_own_cases() {
    let fixture = Fixture::with_sample_agent(&[]);
    fixture.copy("lab/tests/stored/report-1.6.json", "old.json");
    let words = "test ./fence_mine apc/rpdu-cli --suite properties --action off --baseline old.json";
    fixture
        .run_with_report(words)
        .assert_success()
        .assert_prints("Compared with the baseline: 0 new")
        .assert_prints("2 unchanged");
    fixture.write_sample_agent(&[NO_ORDER]);
    fixture
        .run_with_report(&format!("{words} --cases 5"))
        .assert_exit(Exit::Findings)
        .assert_prints("on a healthy device");
}
