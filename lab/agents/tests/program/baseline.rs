//! `compare` and `--baseline` with reports of real runs.

use crate::fixture::agents::{BROKEN_MONITOR, FIX, NO_ORDER, PDU, sample_agent};
use crate::fixture::{Exit, Fixture};

#[test]
fn a_finding_is_fixed_only_when_its_case_was_played_again() {
    let fixture = Fixture::with_sample_agent(&[]);
    fixture
        .run(&format!("test ./fence_mine {PDU} --action off --fault state-unknown --json old.json"))
        .assert_exit(Exit::Findings)
        .assert_prints("(class: lie)");
    let hunt = format!("hunt ./fence_mine {PDU} --action off --cases 1");
    fixture.run(&format!("{hunt} --json short.json")).assert_success().assert_prints("no findings");
    fixture.run("compare old.json short.json").assert_success().assert_prints("0 new, 1 not tested again");
    fixture
        .run("compare short.json old.json")
        .assert_exit(Exit::Untested)
        .assert_prints("0 new, 1 not comparable");

    let with_baseline = format!("{hunt} --baseline old.json");
    fixture
        .run(&format!("{with_baseline} --json same.json"))
        .assert_success()
        .assert_prints("baseline: 0 new, 1 unchanged")
        .assert_prints("1 expected finding");
    // The bug is still there, but this version gives up before the fault can act.
    fixture.write_sample_agent(&[("\nlog_in\n", "\nlog_in\nexit 1\n")]);
    fixture
        .run(&format!("{with_baseline} --json hidden.json"))
        .assert_exit(Exit::Findings)
        .assert_prints("CANNOT FENCE")
        .assert_prints("1 not tested again");
    fixture.write_sample_agent(&[FIX]);
    fixture
        .run(&format!("{with_baseline} --json fixed.json"))
        .assert_success()
        .assert_prints("baseline: 0 new, 1 fixed");
    fixture.run("compare old.json fixed.json --html c.html").assert_success().assert_prints("0 new, 1 fixed");
    assert!(fixture.read("c.html").contains("Fixed"));
    fixture.run("compare fixed.json same.json").assert_exit(Exit::Findings).assert_prints("1 new");
}

#[test]
fn only_what_is_worse_fails_a_run_with_a_baseline() {
    let fixture = Fixture::with_sample_agent(&[BROKEN_MONITOR]);
    // These are the healthy runs.
    let hunt = format!("hunt ./fence_mine {PDU} --property every-action --cases 10");
    fixture.run(&format!("{hunt} --json old.json")).assert_exit(Exit::Findings).assert_prints("1 finding. ");
    fixture
        .run(&format!("{hunt} --baseline old.json --json same.json"))
        .assert_success()
        .assert_prints("0 new, 1 unchanged");

    // The same class under the same condition, in another action.
    fixture.write_sample_agent(&[BROKEN_MONITOR, ("list) list_plugs ;;", "list) exit 1 ;;")]);
    fixture
        .run(&format!("{hunt} --baseline old.json --json new.json"))
        .assert_exit(Exit::Findings)
        .assert_prints("1 new, 1 unchanged")
        .assert_prints("1 finding, 1 expected. ");

    fixture
        .run("compare old.json new.json --json c.json")
        .assert_exit(Exit::Findings)
        .assert_prints("again     fencelab test apc/rpdu-cli");
    let comparison = fixture.read_json("c.json");
    assert_eq!((&comparison["findings"][0]["action"], &comparison["holds"]), (&"list".into(), &false.into()));

    fixture.write_sample_agent(&[NO_ORDER]);
    fixture
        .run(&format!("{hunt} --baseline old.json --json new.json"))
        .assert_exit(Exit::Findings)
        .assert_prints("1 fixed");
}

#[test]
fn the_name_of_an_agent_does_not_choose_the_cases() {
    let fixture = Fixture::with_sample_agent(&[]);
    fixture.write_program("fence_copy", &sample_agent(&[]));
    let [mine, copy] = ["mine", "copy"].map(|name| {
        let words = format!("hunt ./fence_{name} {PDU} --property parity --action status --cases 8");
        fixture.run_with_report(&words).report()["coverage"][0]["passed"].clone()
    });
    assert!(mine == copy && mine.as_str().unwrap().len() > 100, "{mine} {copy}");
}

/// The stored baseline has only cases of `off`.
const WITH_OLD_BASELINE: &str = "test ./fence_mine apc/rpdu-cli --suite properties --baseline old.json";

#[test]
fn an_old_baseline_excuses_new_cases_of_its_unsafe_cause() {
    let fixture = Fixture::with_sample_agent(&[]);
    fixture.copy("lab/tests/stored/report-1.6.json", "old.json");

    let run = fixture.run_with_report(&format!("{WITH_OLD_BASELINE} --cases 40"));

    run.assert_success();
    assert!(
        run.findings().iter().any(|it| it["harm"] == "unsafe" && it["excuse"] == "baseline-lacks-case"),
        "{run}"
    );
}

#[test]
fn an_old_baseline_does_not_excuse_a_new_unsafe_cause() {
    let fixture = Fixture::with_sample_agent(&[("[[ $state == on ]] || exit 2", "exit 2")]);
    fixture.copy("lab/tests/stored/report-1.6.json", "old.json");

    let run = fixture.run_with_report(&format!("{WITH_OLD_BASELINE} --cases 10"));

    run.assert_exit(Exit::Findings);
    let first = &run.findings()[0];
    assert!(first["action"] == "status" && first["harm"] == "unsafe" && first["excuse"].is_null(), "{run}");
}
