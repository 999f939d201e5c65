//! The JSON report of each verb says what it is, and `show` prints it.

use insta::assert_snapshot;
use serde_json::{Value, json};

use crate::fixture::{Exit, Fixture};

const FAULTY_RUN: &str = "test ./fence_mine apc/rpdu-cli --action off --power on --fault=error(busy)@status";

/// Runs a command that writes r.json, and checks that report.
#[track_caller]
fn assert_writes(fixture: &Fixture, command: &str, kind: &str, exit: Exit) {
    fixture.run(&format!("{command} --json r.json")).assert_exit(exit);
    assert_describes_itself(fixture, kind, exit);
}

#[track_caller]
fn assert_describes_itself(fixture: &Fixture, kind: &str, exit: Exit) {
    let Value::Object(mut report) = fixture.read_json("r.json") else { panic!("it is no object") };
    assert_eq!(Vec::from_iter(report.keys().take(4)), ["kind", "format", "exit", "answer"]);
    assert_eq!([&report["kind"], &report["exit"]], [&json!(kind), &json!(exit as u8)]);

    let answer = report["answer"].get("what").unwrap_or(&report["answer"]).as_str().unwrap();
    let shown = fixture.run("show r.json");
    let shown = Vec::from_iter(shown.assert_success().stdout().split_whitespace()).join(" ");
    assert!(!answer.is_empty() && shown.contains(answer), "{answer}\n{shown}");

    // Earlier builds wrote no kind, and PowerShell saves UTF-16.
    report.remove("kind");
    if kind == "replay" {
        // Those builds had the version under this name.
        report.insert("replay".to_owned(), json!("1.0"));
    }
    let text = format!("\u{feff}{}", Value::Object(report));
    fixture.write("old.json", Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes)));
    fixture.run("show old.json").assert_success();
}

#[test]
fn test() {
    assert_writes(&Fixture::with_sample_agent(&[]), FAULTY_RUN, "test", Exit::Findings);
}

#[test]
fn compare() {
    let fixture = Fixture::with_sample_agent(&[]);
    fixture.run(&format!("{FAULTY_RUN} --json a.json")).assert_exit(Exit::Findings);

    assert_writes(&fixture, "compare a.json a.json", "compare", Exit::Success);
}

#[test]
fn replay() {
    let fixture = Fixture::new();
    fixture.write("tapes/off.jsonl", crate::replay_folder::slow_off());

    // The recorded agent is missing.
    assert_writes(&fixture, "replay tapes", "replay", Exit::Untested);
}

#[test]
fn bench_agent() {
    let command = "bench agent ./fence_mine apc/rpdu-cli --virtual-time --action off";

    assert_writes(&Fixture::with_sample_agent(&[]), command, "bench-agent", Exit::Success);
}

#[test]
fn bench_fabric() {
    let fixture = Fixture::new();
    fixture.write("a.json", include_str!("../../../../stack/fabric/tests/data/report-1.8.json"));

    assert_writes(&fixture, "bench fabric --report a.json", "bench-fabric", Exit::Success);
}

#[test]
fn check() {
    let fixture = Fixture::new();
    fixture.write("pacemaker.log", include_str!("../../../../docs/examples/broken-cluster/pacemaker.log"));

    assert_writes(&fixture, "check pacemaker.log", "check", Exit::Findings);
}

#[test]
fn verify() {
    let fixture = Fixture::new();
    fixture.write("walk", "1.3.6.1.2.1.1.2.0|6|1.3.6.1.4.1.32473.1\n");
    let run = fixture.run("verify apc/rpdu walk --json");
    fixture.write("r.json", run.assert_exit(Exit::Findings).stdout());

    assert_describes_itself(&fixture, "verify", Exit::Findings);
}

/// The verb needs root, so this is a report as an earlier build wrote it.
#[test]
fn the_report_of_ocf_is_shown() {
    let finding = json!({
        "property": "no-false-stop", "condition": "none", "what": "stop leaves the service running", "steps": "start,stop",
        "story": [["start", "0", "running", ""], ["stop", "0", "running", ""]], "expected": null,
    });
    let agent =
        json!({"agent": "web", "path": "/web", "service": ["port 80"], "cases": 9, "findings": [finding]});
    let fixture = Fixture::new();
    fixture.write("r.json", json!({"ocf_report": "1.0", "seed": 1, "agents": [agent]}).to_string());

    assert_snapshot!(fixture.run("show r.json").assert_success());
}

#[test]
fn a_damaged_report_is_named() {
    let fixture = Fixture::new();
    fixture.write("r.json", r#"{"kind": "replay", "format": "1.1", "actions": 7}"#);

    assert_snapshot!(fixture.run("show r.json").assert_exit(Exit::Input));
}

#[test]
fn a_report_that_is_cut_off_is_named() {
    let fixture = Fixture::new();
    fixture.write("r.json", "{\n\"kind\": \"replay\",\n\"format\": \"1.1\",\n\"actions\": [");

    assert_snapshot!(fixture.run("show r.json").assert_exit(Exit::Input));
}

#[test]
fn an_accepted_finding_is_shown_with_its_commands() {
    let fixture = Fixture::new();
    fixture.write("cib.xml", include_str!("../../../../docs/examples/broken-cluster/cib.xml"));
    fixture.run("check cib.xml --no-rehearsal --accept unfenceable-node --json r.json");

    let run = fixture.run("show r.json");

    run.assert_prints("accepted error: unfenceable-node").assert_prints("\n    pcs stonith update pdu ");
}

#[test]
fn a_slowdown_is_shown_with_its_figure() {
    let bench = "bench agent ./fence_mine apc/rpdu-cli --virtual-time --action off";
    let fixture = Fixture::with_sample_agent(&[]);
    fixture.run(&format!("{bench} --json old.json")).assert_success();
    fixture.write_sample_agent(&[("\nlog_in\n", "\nlog_in\nsleep 2\n")]);
    fixture.run(&format!("{bench} --baseline old.json --json r.json")).assert_exit(Exit::Findings);

    fixture
        .run("show r.json")
        .assert_prints("Speed: WORSE")
        .assert_prints("worse: fence_mine on apc/rpdu-cli: said: ");
}

#[test]
fn an_agent_without_results_is_not_shown_as_passed() {
    let fixture = Fixture::new();
    fixture.write("r.json", r#"{"ocf_report": "1.0", "seed": 1, "agents": [{"agent": "web"}]}"#);

    fixture.run("show r.json").assert_exit(Exit::Input).assert_prints("the report is damaged");
}
