//! `test` and the lines of a bash agent: coverage, the line of a finding, and `--against`.

use insta::assert_snapshot;
use serde_json::Value;

use crate::fixture::agents::{FIX, PDU, sample_agent};
use crate::fixture::{Exit, Fixture};

/// With one job, the number of processors does not decide which cases are derived from others.
const AGAINST: &str = "test ./fence_mine --against ../old --jobs 1";
const STATUS: &str = "--suite properties --action status --power on";

const CHANGE_IN_LIST: (&str, &str) = ("cannot list the plugs", "cannot list them");
const OTHER_LINE_END: (&str, &str) = (r"printf '%s\r\n'", r"printf '%s\n'");

/// Returns for each statement of a function whether it ran.
fn statements_that_ran(report: &Value, function: &str) -> Vec<bool> {
    let statements = report["sources"][0]["statements"].as_array().unwrap().iter();
    statements.filter(|it| it["function"] == function).map(|it| it["ran"] == true).collect()
}

#[test]
fn findings_at_one_line_have_one_cause() {
    let fixture = Fixture::with_sample_agent(&[]);

    let run = fixture
        .run_with_report(&format!("test ./fence_mine {PDU} --power on --fault error(busy)@status,first=1"));

    assert_snapshot!(run.assert_exit(Exit::Findings));
    assert!(run.findings().len() > 1);
    assert_eq!(run.report()["causes"].as_array().unwrap().len(), 1);
    assert_eq!(run.findings()[0]["place"]["function"], "read_state");
}

#[test]
fn the_report_says_which_statements_ran() {
    let fixture = Fixture::with_sample_agent(&[]);

    let run = fixture.run_with_report(&format!("test ./fence_mine {PDU} {STATUS} --fault="));

    assert_snapshot!(run.assert_success());
    assert_eq!(statements_that_ran(run.report(), "ask"), [true; 2]);
    assert_eq!(statements_that_ran(run.report(), "list_plugs"), [false; 5]);
}

#[test]
fn a_changed_comment_needs_no_case() {
    let fixture = Fixture::with_changed_agent(("# Sets $state", "# This sets $state"));

    let run = fixture.run_with_report(&format!("{AGAINST} apc/rpdu-cli --strict"));

    assert_snapshot!(run.assert_success());
    assert_eq!(run.report()["cases"], 0);
}

#[test]
fn an_unreached_change_is_named() {
    let fixture = Fixture::with_changed_agent(CHANGE_IN_LIST);

    let run = fixture.run_with_report(&format!("{AGAINST} {PDU} {STATUS} --cases 2"));

    assert_snapshot!(run.assert_success());
    assert_eq!(run.report()["unreached"][0]["gap"], "never-ran");
}

#[test]
fn an_unreached_change_fails_a_strict_run() {
    let fixture = Fixture::with_changed_agent(CHANGE_IN_LIST);

    let run = fixture.run(&format!("{AGAINST} {PDU} {STATUS} --cases 2 --strict"));

    assert_snapshot!(run.assert_exit(Exit::Findings));
}

#[test]
fn a_reached_change_passes_a_strict_run() {
    let fixture = Fixture::with_changed_agent(CHANGE_IN_LIST);

    let run = fixture.run(&format!("{AGAINST} {PDU} --suite properties --action list --cases 2 --strict"));

    assert_snapshot!(run.assert_success());
}

#[test]
fn another_line_end_must_be_checked_on_hardware() {
    let fixture = Fixture::with_changed_agent(OTHER_LINE_END);

    let run = fixture.run(&format!("{AGAINST} {PDU} {STATUS} --cases 1"));

    assert_snapshot!(run.assert_success());
}

#[test]
fn another_line_end_fails_a_strict_run() {
    let fixture = Fixture::with_changed_agent(OTHER_LINE_END);

    let run = fixture.run(&format!("{AGAINST} {PDU} {STATUS} --cases 1 --strict"));

    assert_snapshot!(run.assert_exit(Exit::Findings));
}

#[test]
fn a_shorter_wait_fails_a_strict_run() {
    let fixture = Fixture::with_changed_agent((r#""$PROMPT" "$shell_timeout""#, r#""$PROMPT" 3"#));

    let run = fixture.run(&format!("{AGAINST} apc/rpdu-cli {STATUS} --fault drop@status --strict"));

    assert_snapshot!(run.assert_exit(Exit::Findings));
}

#[test]
fn a_random_value_in_the_output_is_no_difference() {
    let changes = [FIX, ("\nlog_in\n", "\necho request $(od -An -N4 -tu4 /dev/urandom)\nlog_in\n")];
    let fixture = Fixture::with_sample_agent(&changes);
    fixture.write_program("fence_old", &sample_agent(&changes));

    let run = fixture
        .run(&format!("test ./fence_mine --against ./fence_old {PDU} {STATUS} --cases 3 --jobs 1 --strict"));

    assert_snapshot!(run.assert_success());
}

#[test]
fn a_failure_on_a_healthy_device_ends_the_comparison_early() {
    let fixture = Fixture::with_changed_agent(("\"olStatus $plug\"", "\"olState $plug\""));

    let run = fixture.run_with_report(&format!("{AGAINST} {PDU} --seed 1"));

    assert_snapshot!(run.assert_exit(Exit::Findings));
    assert!(run.report()["cases"].as_u64().unwrap() < 20);
    assert_eq!(run.findings()[0]["place"]["function"], "read_state");
}

#[test]
fn a_line_that_prints_the_false_state_is_named() {
    let fixture = Fixture::with_sample_agent(&[
        (FIX.0, "\t*) state=$(guess) ;;"),
        ("\nlog_in() {", "\nguess() {\n\tset -e\n\techo \"off\"\n}\nlog_in() {"),
    ]);

    let run = fixture.run_with_report(&format!("test ./fence_mine {PDU} {STATUS} --fault state-unknown"));

    assert_eq!(run.findings()[0]["place"]["function"], "guess");
}
