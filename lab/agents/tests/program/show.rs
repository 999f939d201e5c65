//! `show` with transcripts, with saved reports, and with findings by their ids.

use fencelab_peers::captures;
use insta::assert_snapshot;

use crate::fixture::{Exit, Fixture, Run};
use crate::texts::HEADER;

/// A search that finds two causes. With one job, it always derives the same cases from others.
const SEARCH: &str = "hunt ./fence_moody generic/ipmi-2.0 --property no-false-off --action off --cases 40 \
                      --jobs 1 --json r.json";
const OTHER_RUN: &str = "test builtin:fence_apc_snmp apc/rpdu --action status --fault=";

fn after_search() -> (Fixture, Run) {
    let fixture = Fixture::with_moody_agent();
    let search = fixture.run(SEARCH);
    search.assert_exit(Exit::Findings);
    (fixture, search)
}

/// Returns the arguments that a search offers for seeing a finding.
fn offer(search: &Run) -> &str {
    let mut lines = search.stdout().lines();
    let offer = lines.find_map(|line| line.strip_prefix("To see the dialogue: fencelab "));
    offer.unwrap_or_else(|| panic!("{search}"))
}

/// Creates a fixture with `a.jsonl`, in which a BMC refuses an off and sends an escape sequence.
fn with_transcript() -> Fixture {
    let lines = [
        HEADER,
        r#"{"t":0.5,"s":1,"from":"agent","ipmi":{"netfn":0,"cmd":2,"seq":3,"data":"00"}}"#,
        r#"{"t":0.6,"s":1,"from":"device","ipmi":{"netfn":1,"cmd":2,"seq":3,"cc":213,"data":""}}"#,
        r#"{"t":0.7,"s":1,"from":"device","text":"\u001b[2J"}"#,
        r#"{"t":0.8,"s":0,"mark":"end","action":"off","exit":1}"#,
    ];
    let fixture = Fixture::new();
    fixture.write("a.jsonl", lines.join("\n") + "\n");
    fixture
}

/// Creates a fixture in which a packet capture has been imported as `a.jsonl`.
fn with_imported(capture: &str) -> Fixture {
    let fixture = Fixture::new();
    fixture.copy(captures::own(capture), "a.pcap");
    fixture.run("import a.pcap -o a.jsonl").assert_success();
    fixture
}

#[test]
fn a_transcript_is_shown_with_its_escapes_as_text() {
    let run = with_transcript().run("show a.jsonl");

    assert_snapshot!(run.assert_success());
    run.assert_never_prints("\x1b");
}

#[test]
fn colours_can_be_asked_for() {
    let run = with_transcript().run("show --color always a.jsonl");

    assert_snapshot!(run.assert_success());
}

#[test]
fn the_calls_of_a_program_are_shown() {
    let run = Fixture::with_switch_recordings().run("show off.jsonl");

    assert_snapshot!(run.assert_success());
}

#[test]
fn the_statistics_of_a_ring_are_shown() {
    let run = with_imported("corosync/corosync3-knet-nocrypto.pcap").run("show --statistics a.jsonl");

    assert_snapshot!(run.assert_success());
}

#[test]
fn a_device_has_no_statistics() {
    let run = with_imported("ipmi/ipmisim-ipmitool-lan15-md5.pcap").run("show --statistics a.jsonl");

    assert_snapshot!(run.assert_exit(Exit::Usage));
}

#[test]
fn a_missing_file_is_named() {
    let run = Fixture::new().run("show /no/such/file.jsonl");

    assert_snapshot!(run.assert_exit(Exit::Input));
}

#[test]
fn other_json_is_not_called_a_report() {
    let fixture = Fixture::new();
    fixture.write("other.json", "{\n\"findings\": []}\n");

    let run = fixture.run("show other.json");

    assert_snapshot!(run.assert_exit(Exit::Input));
}

#[test]
fn there_is_nothing_to_show_before_the_first_run() {
    let run = Fixture::new().run("show");

    assert_snapshot!(run.assert_exit(Exit::Usage));
}

#[test]
fn the_last_run_is_shown_again() {
    let (fixture, search) = after_search();

    let run = fixture.run("show");

    assert_snapshot!(run.assert_success());
    assert_eq!(offer(&run), offer(&search));
}

#[test]
fn the_newest_of_two_runs_is_shown() {
    let fixture = Fixture::new();
    fixture.run("test builtin:fence_ipmilan hpe/ilo4 --action status --fault=").assert_success();
    fixture.run(OTHER_RUN).assert_success();

    let run = fixture.run("show");

    assert_snapshot!(run.assert_success());
}

#[test]
fn a_saved_report_is_shown() {
    let (fixture, _) = after_search();

    let run = fixture.run("show r.json");

    assert_snapshot!(run.assert_success());
}

#[test]
fn a_finding_of_an_earlier_run_is_found_by_its_id() {
    let (fixture, _) = after_search();
    let report = fixture.read_json("r.json");
    let id = report["findings"][1]["id"].as_str().unwrap();
    fixture.run(OTHER_RUN).assert_success();

    for (name, words) in [
        ("whole_id", id.to_owned()),
        ("start_of_an_id_in_capitals", id[..6].to_uppercase()),
        ("id_in_a_report", format!("r.json {id}")),
        ("id_in_a_folder", format!("fencelab-findings {id}")),
    ] {
        assert_snapshot!(name, fixture.run(&format!("show {words}")).assert_success());
    }
}

#[test]
fn an_id_that_a_report_lacks_is_answered_with_its_ids() {
    let (fixture, _) = after_search();

    let run = fixture.run("show r.json 0123456789");

    assert_snapshot!(run.assert_exit(Exit::Usage));
}

#[test]
fn an_id_that_no_recent_run_has_is_rejected() {
    let (fixture, _) = after_search();

    let run = fixture.run("show 0123456789");

    assert_snapshot!(run.assert_exit(Exit::Input));
}

#[test]
fn a_run_that_cannot_be_kept_points_to_its_findings() {
    let fixture = Fixture::with_moody_agent();
    fixture.write("state/fencelab", "a file in place of the folder");
    let search = fixture.run_command(fixture.command(SEARCH).env("XDG_STATE_HOME", fixture.path("state")));

    let run = fixture.run(offer(search.assert_exit(Exit::Findings)));

    assert_snapshot!(run.assert_success());
}

#[test]
fn a_kept_report_has_no_secret() {
    let fixture = Fixture::with_moody_agent();

    fixture.run("test ./fence_moody generic/ipmi-2.0 --action status --fault= --env API_TOKEN=Walnut775");

    let runs = "../home/.local/state/fencelab/runs";
    let kept = fixture.read(&format!("{runs}/{}", fixture.list(runs)[0]));
    assert!(kept.contains("API_TOKEN"), "{kept}");
    assert!(!kept.contains("Walnut775"), "{kept}");
}
