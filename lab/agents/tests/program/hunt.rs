//! `hunt`: a number of cases decides what is played and found, and an agent that cannot be tested never passes.

use std::path::Path;

use serde_json::{Value, json};

use crate::fixture::{Exit, Fixture, Run};

/// Returns the command of each finding, which says everything about its case.
fn commands(run: &Run) -> Vec<&str> {
    run.findings().iter().map(|finding| finding["replay"].as_str().unwrap()).collect()
}

const TWO_DEVICES: &str = "--device apc/rpdu --device generic/ipmi-2.0 --property no-false-off --action off";

/// Returns the cases in a journal, sorted.
fn cases(journal: &Path) -> Vec<String> {
    let text = std::fs::read_to_string(journal).unwrap();
    let case = |line: &str| {
        let line: Value = serde_json::from_str(line).unwrap();
        format!("{} {}", line["device"], line["case"])
    };
    let mut cases: Vec<String> = text.lines().skip(1).map(case).collect();
    cases.sort();
    cases
}

#[test]
fn the_number_of_jobs_changes_neither_the_cases_nor_the_findings() {
    let fixture = Fixture::with_moody_agent();
    let [one, many] = [1, 16].map(|jobs| {
        let words = format!("{TWO_DEVICES} --cases 80 --jobs {jobs} --journal {jobs}.journal");
        fixture.run_with_report(&format!("hunt ./fence_moody {words}"))
    });
    one.assert_exit(Exit::Findings);
    assert_eq!(one.report()["cases"], 80, "{one}");
    assert_eq!(cases(&fixture.path("1.journal")), cases(&fixture.path("16.journal")));
    assert_eq!(commands(&one), commands(&many));
    assert_eq!((&one.report()["case-limit"], &one.report()["ended-by"]), (&json!(80), &json!("cases")));
    for part in ["the search runs 80 cases. ", " of 80 cases, ", "; 80 cases in "] {
        one.assert_prints(part);
    }
}

#[test]
fn the_first_finding_is_the_same_with_any_number_of_jobs() {
    let fixture = Fixture::with_moody_agent();
    let [one, many] = [1, 16].map(|jobs| {
        fixture.run_with_report(&format!(
            "hunt ./fence_moody {TWO_DEVICES} --cases 1000000 --first --jobs {jobs}"
        ))
    });
    one.assert_exit(Exit::Findings);
    assert_eq!(one.report()["ended-by"], "first-finding", "{one}");
    assert_eq!(commands(&one), commands(&many));
}

#[test]
fn the_output_says_that_the_time_ended_a_search() {
    let fixture = Fixture::new();
    let words = "--device generic/ipmi-2.0 --cases 1000000000000 --budget 200ms";
    let hunted = fixture.run_with_report(&format!("hunt builtin:fence_ipmilan {words}"));
    assert_eq!(hunted.report()["ended-by"], "budget");
    hunted.assert_prints("The search ran out of time before");
}

#[test]
fn merged_shards_have_the_cases_of_the_whole_search() {
    let fixture = Fixture::new();
    for part in 1..=2 {
        fixture.run(&format!("hunt builtin {TWO_DEVICES} --cases 51 --shard {part}/2 --json {part}.json"));
    }

    let merged = fixture.run_with_report("merge 1.json 2.json --verbose");

    merged.assert_prints("The search ended at its limit of 51 cases.");
    assert_eq!(merged.report()["cases"], 51);
}

#[test]
fn an_agent_that_cannot_be_tested_is_never_a_success() {
    let fixture = Fixture::new();
    let script = "#!/bin/sh\nfence_no_such_tool\n";
    let words = "--device generic/ipmi-2.0 --cases 5";

    fixture.write("fence_text", script);
    fixture
        .run(&format!("hunt ./fence_text {words}"))
        .assert_exit(Exit::Untested)
        .assert_prints("run: chmod +x");

    fixture.write_program("fence_mine", script);
    let run = fixture.run_with_report(&format!("hunt ./fence_mine {words}"));
    run.assert_exit(Exit::Untested).assert_prints("fence_no_such_tool");
    assert_eq!(run.report()["holds"], false);
    assert_eq!(run.report()["cases"], 0);
}

#[test]
fn a_hunt_without_a_limit_has_every_check_of_a_test() {
    let fixture = Fixture::with_moody_agent();
    // The first finding ends the hunt, which would otherwise go on for 40 s.
    let words = "./fence_moody generic/ipmi-2.0 --property no-false-off --action off --first";
    let [test, hunt] = ["test", "hunt"].map(|verb| {
        let run = fixture.run_with_report(&format!("{verb} {words}"));
        run.assert_exit(Exit::Findings).assert_prints("(suites: regression, conformance, properties)");
        run
    });
    hunt.assert_prints("the cases that the options select, and then goes on for 40 s.");
    let checks = |report: &Value| {
        Vec::from_iter(
            report["table"]
                .as_array()
                .unwrap()
                .iter()
                .map(|cell| format!("{} {}", cell["suite"], cell["check"])),
        )
    };
    assert_eq!(checks(test.report()), checks(hunt.report()));
    assert_eq!(test.report()["findings"][0]["id"], hunt.report()["findings"][0]["id"]);
}

#[test]
fn only_test_warns_that_its_budget_is_no_limit() {
    let fixture = Fixture::new();
    let options = "builtin:fence_ipmilan generic/ipmi-2.0 --action status --suite properties --budget 1ms";
    fixture.run(&format!("test {options}")).assert_prints("exceeds --budget");
    fixture.run(&format!("test {options} --cases 1")).assert_never_prints("exceeds --budget");
    fixture.run(&format!("hunt {options}")).assert_never_prints("exceeds --budget");
}
