//! The lines of a bash agent: coverage, the line of a finding, and comparisons that aim at a change.

use crate::sample_agent::{AgentFolder, FIX, RunResult};

const STATUS: &str = "--suite properties --action status --power on";

/// Compares the fixed sample agent after these replacements with itself before them.
fn compare(changes: &[(&str, &str)], words: &str) -> RunResult {
    let shop = AgentFolder::new(&[FIX]);
    let old = tempfile::tempdir().unwrap();
    std::fs::copy(shop.path().join("fence_mine"), old.path().join("fence_mine")).unwrap();
    shop.write_agent(&[&[FIX], changes].concat());
    shop.run("r.json", &format!("test ./fence_mine apc/rpdu-cli --against {} {words}", old.path().display()))
}

#[test]
fn the_bug_of_the_sample_agent_is_one_cause_with_its_line() {
    let words = "test ./fence_mine apc/rpdu-cli --power on --fault error(busy)@status";
    let run = AgentFolder::new(&[]).run("r.json", words).expect(1, "*) state=off ;;");
    let findings = run.report["findings"].as_array().unwrap();
    assert!(findings.len() > 1 && run.report["causes"].as_array().unwrap().len() == 1, "{}", run.text);
    assert_eq!(findings[0]["place"]["function"], "read_state");
    let source = &run.report["sources"][0];
    let ran = |function: &str| {
        let statements = source["statements"].as_array().unwrap().iter();
        Vec::from_iter(statements.filter(|it| it["function"] == function).map(|it| it["ran"] == true))
    };
    assert_eq!([ran("ask"), ran("list_plugs")], [vec![true; 2], vec![false; 5]]);
}

#[test]
fn a_comment_is_not_played() {
    let run =
        compare(&[("# Sets $state", "# This sets $state")], "--strict").expect(0, "apart from comments");
    assert_eq!(run.report["cases"], 0);
}

#[test]
fn a_changed_line_that_never_ran_is_named_and_fails_a_strict_run() {
    let change = [("cannot list the plugs", "cannot list them")];
    let words = format!("{STATUS} --cases 2");
    let run = compare(&change, &words).expect(0, "no differences, but 1 changed line was not reached");
    assert_eq!(run.report["unreached"][0]["gap"], "never-ran");
    compare(&change, &format!("{words} --strict")).expect(1, "cannot list them");
    let run = compare(&change, "--suite properties --action list --cases 2 --strict");
    run.expect(0, "\nno differences, but the run is incomplete: ");
}

#[test]
fn another_line_end_and_a_shorter_wait_must_be_checked_on_hardware() {
    let line_end = [(r"printf '%s\r\n'", r"printf '%s\n'")];
    compare(&line_end, &format!("{STATUS} --cases 1")).expect(0, "1 to check on hardware");
    compare(&line_end, &format!("{STATUS} --cases 1 --strict")).expect(1, r"\r\n");
    let impatient = [("\"$PROMPT\" \"$shell_timeout\"", "\"$PROMPT\" 3")];
    compare(&impatient, &format!("{STATUS} --fault drop@status --strict")).expect(1, "it waits 3.0 s");
}

#[test]
fn a_longer_wait_must_be_checked_on_hardware_only_if_it_ignores_its_former_option() {
    let wait = r#""$PROMPT" "$shell_timeout""#;
    let words = format!("{STATUS} --strict");
    compare(&[(wait, r#""$PROMPT" "$((shell_timeout + 1))""#)], &words).expect(0, "it ends after");
    compare(&[(wait, r#""$PROMPT" 21"#)], &words).expect(1, "shell_timeout=60");
}

#[test]
fn a_value_that_is_new_in_each_run_is_no_difference() {
    let shop = AgentFolder::new(&[FIX, ("\nlog_in\n", "\necho \"request $SRANDOM\"\nlog_in\n")]);
    std::fs::copy(shop.path().join("fence_mine"), shop.path().join("fence_old")).unwrap();
    let words = format!("test ./fence_mine apc/rpdu-cli --against ./fence_old {STATUS} --cases 3 --strict");
    shop.run("r.json", &words).expect(0, "\nno differences, but the run is incomplete: ");
}

#[test]
fn an_agent_that_fails_on_a_healthy_device_ends_the_comparison_at_once() {
    let run = compare(&[("\"olStatus $plug\"", "\"olState $plug\"")], "--seed 1").expect(1, "ended early");
    assert!(run.report["cases"].as_u64().unwrap() < 20, "{}", run.text);
    assert_eq!(run.report["findings"][0]["place"]["function"], "read_state");
}
