//! No report replaces a user's input, and each replaces an earlier report.

use std::fs;
use std::io::Write;

use insta::assert_snapshot;

use crate::fixture::agents::{FIX, PDU};
use crate::fixture::{Exit, Fixture};

const CIB: &str = r#"<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
  <configuration><crm_config/><nodes><node id="1" uname="n1"/></nodes><resources/><constraints/></configuration>
</cib>
"#;
const COROSYNC: &str = "totem {\n  version: 2\n}\nquorum {\n  provider: corosync_votequorum\n}\n\
    nodelist {\n  node {\n    ring0_addr: n1\n    nodeid: 1\n  }\n}\n";
const LOG: &str = include_str!("../../../../docs/examples/broken-cluster/pacemaker.log");
const DRAW: &str = "quorum corosync.conf --heal --svg";

fn with_cluster() -> Fixture {
    let fixture = Fixture::with_sample_agent(&[]);
    fixture.write("cib.xml", CIB);
    fixture.write("corosync.conf", COROSYNC);
    fixture.write("pacemaker.log", LOG);
    fixture
}

fn gzip(text: &str) -> Vec<u8> {
    let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    packed.write_all(text.as_bytes()).unwrap();
    packed.finish().unwrap()
}

fn as_windows_saves(text: &str) -> Vec<u8> {
    format!("\u{feff}{}", text.replace('\n', "\r\n")).encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn a_swallowed_operand_is_given_back_in_the_advice() {
    let fixture = with_cluster();

    let run = fixture.run("check --json cib.xml pacemaker.log");

    assert_snapshot!(run.assert_exit(Exit::Refused));
    assert_eq!(fixture.read("cib.xml"), CIB);
}

#[test]
fn every_report_of_every_verb_keeps_a_cib() {
    let fixture = with_cluster();
    let of_suites = "json html junit markdown sarif lcov";
    let verbs = [
        ("check pacemaker.log", "json html"),
        ("test ./fence_mine", of_suites),
        ("hunt ./fence_mine", of_suites),
        ("merge a.json", of_suites),
        ("compare a.json b.json", "json html"),
        ("replay .", "json html junit markdown history"),
        ("bench agent ./fence_mine", "json junit history"),
        ("bench fabric --baseline a.json", "json html junit history"),
        ("ocf ./fence_mine", "json html junit"),
        ("quorum corosync.conf", "svg"),
    ];

    for (verb, options) in verbs {
        for option in options.split(' ') {
            let run = fixture.run(&format!("{verb} --{option} cib.xml"));
            run.assert_exit(Exit::Refused).assert_prints("cib.xml holds a CIB");
        }
    }
    assert_eq!(fixture.read("cib.xml"), CIB);
}

#[test]
fn each_kind_of_input_is_kept_however_it_was_saved() {
    let fixture = with_cluster();
    let texts = [
        (CIB, "a CIB"),
        ("<?xml version=\"1.0\"?>\n<!-- saved -->\n<cib epoch=\"1\">\n<configuration>\n", "a CIB"),
        (COROSYNC, "a configuration"),
        ("pcs property set stonith-enabled=true\n", "a configuration"),
        ("node 1: n1\nprimitive bmc stonith:fence_ipmilan params ip=bmc1\n", "a configuration"),
        ("SBD_DEVICE=/dev/sdb\nSBD_WATCHDOG_TIMEOUT=5\n", "a configuration"),
        (include_str!("../../../tests/support/lab.toml"), "a configuration"),
        (include_str!("hardware/console.toml"), "a configuration"),
        ("# the BMC\nuser = admin\npassword=not quoted\n", "credentials"),
        (include_str!("../../../../docs/examples/lab/lab.credentials"), "credentials"),
        ("ip=bmc1\npasswd=hunter2\n", "credentials"),
        (include_str!("../../../../docs/examples/cluster.conf"), "a configuration"),
        (LOG, "a log"),
        ("[  12.345678] watchdog: watchdog0: watchdog did not stop!\n", "a log"),
        ("Dec 29 09:39:23 n1 cron[7]: nothing about a cluster\n", "a log"),
        (include_str!("../../../tests/stored/switch/off.jsonl"), "a transcript"),
        (".1.3.6.1.2.1.1.1.0 = STRING: \"PDU\"\n.1.3.6.1.2.1.1.7.0 = INTEGER: 72\n", "a recording"),
        ("#!/bin/sh\nexit 0\n", "an agent"),
    ];
    let saved = texts.into_iter().flat_map(|(text, kind)| {
        let with_mark = format!("\u{feff}{text}").into_bytes();
        [text.into(), with_mark, as_windows_saves(text), gzip(text)].map(|bytes| (bytes, kind))
    });
    let binary =
        [(fs::read("/bin/sh").unwrap(), "an agent"), (b"\x28\xb5\x2f\xfd\0\0".to_vec(), "packed files")];

    for (bytes, kind) in saved.chain(binary) {
        fixture.write("mine", &bytes);
        let run = fixture.run(&format!("{DRAW} mine"));
        run.assert_exit(Exit::Refused).assert_prints(&format!("mine holds {kind}"));
        assert_eq!(fs::read(fixture.path("mine")).unwrap(), bytes);
    }
}

#[test]
fn an_input_of_the_same_command_is_kept_under_any_name() {
    let fixture = with_cluster();
    fixture.copy("lab/tests/stored/report-1.6.json", "old.json");
    fixture.write("secret", "hunter2");
    std::os::unix::fs::symlink("old.json", fixture.path("soft")).unwrap();
    fs::hard_link(fixture.path("old.json"), fixture.path("hard")).unwrap();

    for line in [
        "compare old.json old.json --html soft",
        "merge old.json --html hard",
        "test ./fence_mine --baseline old.json --html old.json",
        "test ./fence_mine --option password_file=secret --json ./secret",
    ] {
        fixture.run(line).assert_exit(Exit::Refused).assert_prints("is an input of this command");
    }
}

#[test]
fn merge_may_add_to_one_of_its_reports() {
    let fixture = Fixture::new();
    fixture.copy("lab/tests/stored/report-1.6.json", "all.json");

    fixture.run("merge all.json --json all.json");

    assert_eq!(fixture.read_json("all.json")["format"], "1.19");
}

#[test]
fn a_run_may_renew_its_baseline() {
    let fixture = Fixture::with_sample_agent(&[FIX]);
    let test = format!("test ./fence_mine {PDU} --action status --suite conformance --json old.json");
    fixture.run(&test).assert_success();

    fixture.run(&format!("{test} --baseline old.json")).assert_success();

    assert!(fixture.read("old.json").contains("--baseline"));
}

#[test]
fn earlier_reports_and_other_files_are_replaced() {
    let fixture = with_cluster();
    fixture.copy("lab/tests/stored/switch/off.jsonl", "recorded/off.jsonl");
    let files = "--json out/1 --html out/2 --junit out/3 --markdown out/4 --sarif out/5 --lcov out/6";
    fixture.write("out/empty", "");
    fixture.write("out/notes", "Ask Kim about the rack.\n");
    fixture.write("out/table", "time,seconds\n2027-01-01T10:00:00Z,1.5\n2027-01-02T10:00:00Z,1.4\n");
    fixture.run(&format!("test ./fence_mine {PDU} --action off --fault state-unknown {files}"));
    fixture.run("check --no-rehearsal cib.xml pacemaker.log --json out/7 --html out/8");
    fixture.run("compare out/1 out/1 --json out/9 --html out/10");
    fixture.run("replay recorded --json out/11 --html out/12 --junit out/13 --markdown out/14");
    fixture.run(&format!("bench agent ./fence_mine {PDU} --rounds 1 --json out/15 --history out/16"));
    fixture.run(&format!("{DRAW} out/17"));

    let names = fixture.list("out");
    assert_eq!(names.len(), 20, "{names:?}");
    for name in names {
        fixture.run(&format!("{DRAW} out/{name}")).assert_success();
        assert!(fixture.read(&format!("out/{name}")).contains("<svg"));
    }
}

#[test]
fn standard_output_takes_a_report_wherever_it_leads() {
    let fixture = with_cluster();

    fixture.run(&format!("{DRAW} /dev/stdout")).assert_success().assert_prints("<svg");
    let mut into_log = fixture.shell(&format!("\"$0\" {DRAW} /dev/stdout >>pacemaker.log"));
    fixture.run_command(&mut into_log).assert_success();
}
