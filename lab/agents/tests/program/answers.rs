//! The headline, the exit code and the reports of each verb that judges give one answer, whichever reports are chosen.
//!
//! The rows of `ocf` are in the target `cluster`, and those of `drill` in `scenarios`.

use serde_json::Value;

use crate::fixture::agents::FIX;
use crate::fixture::answers::{Answer, FAILED, PASSED, UNDECIDED, assert_agrees, last_headline};
use crate::fixture::{Fixture, cibs};
use crate::{replay_folder, verify};

/// Each row makes a fixture, and has the commands that give each answer there.
type Row = (fn() -> Fixture, &'static [(&'static str, Answer)]);

const TABLE: [Row; 9] = [
    (
        with_agents,
        &[
            ("test ./fixed apc/rpdu-cli --action off --power on --fault state-unknown", PASSED),
            ("test ./fence_mine apc/rpdu-cli --action off --power on --fault state-unknown", FAILED),
            ("test ./fixed apc/rpdu-cli --action status --fault drop@cycle", UNDECIDED),
            ("hunt builtin:fence_apc_snmp apc/rpdu --cases 5", PASSED),
            ("hunt ./hasty apc/rpdu-cli --action off --cases 1", FAILED),
            ("hunt ./orphan apc/rpdu-cli --cases 1", UNDECIDED),
            ("bench agent ./fixed apc/rpdu-cli --action off --virtual-time --against ./fence_mine", PASSED),
            ("bench agent ./slow apc/rpdu-cli --action off --virtual-time --against ./fixed", FAILED),
            // One round in real time is too few to tell a change from noise.
            (
                "bench agent builtin:fence_apc_snmp apc/rpdu --action status --rounds 1 --against builtin",
                UNDECIDED,
            ),
        ],
    ),
    (
        with_saved_runs,
        &[
            ("merge passed.json", PASSED),
            ("merge passed.json failed.json", FAILED),
            ("merge undecided.json", UNDECIDED),
            ("compare failed.json passed.json", PASSED),
            ("compare passed.json failed.json", FAILED),
            ("compare passed.json undecided.json", UNDECIDED),
        ],
    ),
    (
        with_replays,
        &[
            ("replay tapes", PASSED),
            ("replay tapes --option power_timeout=5", FAILED),
            ("replay broken", UNDECIDED),
        ],
    ),
    (
        verify::with_walks,
        &[
            ("verify acme/unit same", PASSED),
            ("verify acme/unit other", FAILED),
            ("verify acme/unit identity", UNDECIDED),
        ],
    ),
    (
        with_fabric_reports,
        &[
            ("bench fabric --report before.json --baseline before.json", PASSED),
            ("bench fabric --report lossy.json --baseline before.json", FAILED),
            ("bench fabric --report interrupted.json --baseline before.json", UNDECIDED),
        ],
    ),
    (cibs::with_cluster, &[("check --no-rehearsal cib.xml", PASSED)]),
    (cibs::with_shared_plug, &[("check --no-rehearsal cib.xml", FAILED)]),
    (cibs::with_unknown_agent, &[("check --no-rehearsal cib.xml", UNDECIDED)]),
    (
        with_quorum,
        &[
            ("quorum corosync.conf --down 1", PASSED),
            ("quorum corosync.conf --split 1/2", FAILED),
            ("quorum corosync.conf", UNDECIDED),
        ],
    ),
];

fn with_agents() -> Fixture {
    let fixture = Fixture::with_sample_agent(&[]);
    let fixed = crate::fixture::agents::sample_agent(&[FIX]);
    fixture.write_program("fixed", &fixed);
    fixture.write_program("hasty", &fixed.replace("\nlog_in\n", "\nexit 0\n"));
    fixture.write_program("orphan", "#!/no/such/interpreter\n");
    fixture.write_program("slow", &fixed.replace("\nlog_in\n", "\nlog_in\nsleep 2\n"));
    fixture
}

fn with_saved_runs() -> Fixture {
    let fixture = with_agents();
    let (_, runs) = TABLE[0];
    for (command, answer) in &runs[..3] {
        fixture.run(&format!("{command} --json {}.json", answer.json)).assert_exit(answer.exit);
    }
    fixture
}

fn with_replays() -> Fixture {
    let fixture = replay_folder::with_folder();
    fixture.write("broken/off.jsonl", replay_folder::slow_off().replace("fence_strip", "fence_missing"));
    fixture
}

fn with_fabric_reports() -> Fixture {
    let before: Value =
        serde_json::from_str(include_str!("../../../../stack/fabric/tests/data/report-1.8.json")).unwrap();
    let (mut lossy, mut interrupted) = (before.clone(), before.clone());
    for case in lossy["transports"][0]["cases"].as_array_mut().unwrap() {
        for run in case["runs"].as_array_mut().unwrap() {
            run["figures"]["lost"] = 40.into();
        }
    }
    interrupted["interrupted"] = true.into();

    let fixture = Fixture::new();
    for (name, report) in [("before", before), ("lossy", lossy), ("interrupted", interrupted)] {
        fixture.write(&format!("{name}.json"), report.to_string());
    }
    fixture
}

fn with_quorum() -> Fixture {
    let nodes =
        String::from_iter((1..=2).map(|id| format!("node {{\nnodeid: {id}\nring0_addr: n{id}\n}}\n")));
    let fixture = Fixture::new();
    let quorum = "quorum {\nprovider: corosync_votequorum\ntwo_node: 1\n}\n";
    fixture.write("corosync.conf", format!("totem {{\nversion: 2\n}}\nnodelist {{\n{nodes}}}\n{quorum}"));
    fixture
}

#[test]
fn every_verb_gives_one_answer_in_all_its_outputs() {
    for (make_fixture, runs) in TABLE {
        let fixture = make_fixture();
        for (command, answer) in runs {
            assert_agrees(&fixture, command, *answer);
        }
    }
}

#[test]
fn a_run_that_is_merged_twice_counts_once() {
    let fixture = Fixture::new();
    for name in ["a", "b"] {
        fixture
            .run(&format!("hunt builtin:fence_apc_snmp apc/rpdu --cases 5 --json {name}.json"))
            .assert_success();
    }
    fixture.write("copy.json", fixture.read_json("a.json").to_string());

    fixture.run("merge a.json a.json copy.json").assert_prints("the 5 cases");
    fixture.run("merge a.json b.json").assert_prints("the 10 cases");
}

#[test]
fn json_without_a_file_is_printed_instead_of_the_text() {
    let fixture = verify::with_walks();

    for command in [
        "hunt builtin:fence_apc_snmp apc/rpdu --cases 1 --json",
        "verify acme/unit same --json",
        "verify --json acme/unit same",
        "verify acme/unit --json same",
    ] {
        let report: Value = serde_json::from_str(fixture.run(command).assert_success().stdout()).unwrap();

        assert_eq!(report["result"], "passed", "{command}");
    }
}

#[test]
fn a_narrowed_run_says_what_was_asked() {
    let run = Fixture::new().run("hunt builtin:fence_apc_snmp apc/rpdu --cases 40");

    assert_eq!(
        last_headline(run.assert_success().stdout()),
        "fence_apc_snmp (built-in) on apc/rpdu: PASSED. No finding in the 40 cases that you chose."
    );
}

#[test]
fn list_without_arguments_fits_a_screen_and_points_to_the_rest() {
    let run = Fixture::new().run("list");

    run.assert_success().assert_prints("apc/rpdu-cli").assert_prints("fencelab list faults");
    assert!(run.stdout().lines().count() <= 50, "{run}");
}

/// These were written before reports had a `result`.
#[test]
fn stored_reports_open_with_their_verdict() {
    for (name, verdict) in [
        ("test-1.16", "POSSIBLY UNSAFE"),
        ("compare-1.3", "Nothing is worse"),
        ("replay-1.2", "AS RECORDED"),
        ("bench-agent-1.2", "Speed: off by"),
        ("check-1.0", "A node cannot be fenced"),
        ("drill-1.3", "NOT DRILLED"),
        ("ocf-1.1", "findings: 0 new"),
        ("verify-1.0", "differs"),
    ] {
        let fixture = Fixture::new();
        fixture.copy(format!("lab/tests/stored/reports/{name}.json"), "r.json");

        fixture.run("show r.json").assert_success().assert_prints(verdict);
    }
}

#[test]
fn stored_reports_serve_as_baselines() {
    let fixture = Fixture::with_sample_agent(&[]);
    for (name, command) in [
        ("test-1.16", "hunt ./fence_mine apc/rpdu-cli --action off --cases 1"),
        ("bench-agent-1.2", "bench agent builtin:fence_apc_snmp apc/rpdu --action off"),
    ] {
        fixture.copy(format!("lab/tests/stored/reports/{name}.json"), "old.json");

        fixture.run(&format!("{command} --baseline old.json")).assert_success().assert_never_prints("UNSAFE");
    }
}
