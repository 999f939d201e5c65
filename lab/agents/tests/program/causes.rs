//! How the findings of a run are grouped into causes.

use std::collections::BTreeSet;

use crate::fixture::agents::{BROKEN_MONITOR, NO_ORDER, PDU};
use crate::fixture::{Exit, Fixture};

#[test]
fn two_bugs_with_one_symptom_are_two_causes() {
    let fixture = Fixture::with_sample_agent(&[
        ("list) list_plugs ;;", "list) fail 'no list' ;;"),
        (BROKEN_MONITOR.0, "monitor) fail 'no monitor' ;;"),
    ]);

    let run = fixture.run_with_report(&format!("hunt ./fence_mine {PDU} --property every-action --cases 10"));

    run.assert_exit(Exit::Findings);
    assert_eq!(run.report()["causes"].as_array().unwrap().len(), 2, "{run}");
}

#[test]
fn findings_of_several_suites_have_unique_ids() {
    let fixture = Fixture::with_sample_agent(&[NO_ORDER]);

    let run = fixture.run_with_report(&format!("test ./fence_mine {PDU} --action off --cases 2"));

    let count = |key: &str| BTreeSet::from_iter(run.findings().iter().map(|it| it[key].as_str())).len();
    assert!(count("suite") > 1, "{run}");
    assert_eq!(count("id"), run.findings().len());
}

#[test]
fn merging_one_report_changes_no_cause() {
    let fixture = Fixture::with_sample_agent(&[NO_ORDER, BROKEN_MONITOR]);
    let run = fixture.run_with_report(&format!("hunt ./fence_mine {PDU} --cases 10"));

    fixture.run("merge report.json --json merged.json").assert_exit(Exit::Findings);

    let causes = &run.report()["causes"];
    assert!(causes.as_array().unwrap().len() > 1, "{run}");
    assert_eq!(&fixture.read_json("merged.json")["causes"], causes);
}
