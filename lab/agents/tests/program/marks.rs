//! Files that are marked afterwards, and learnt.

use insta::assert_snapshot;
use serde_json::json;

use crate::fixture::{Exit, Fixture};

/// Returns the archive of a browser that logs in to a strip, switches outlet 2 off, and switches it on again.
fn archive() -> String {
    let list = |state: &str| format!("<outlet1>on</outlet1><outlet2>{state}</outlet2><outlet3>on</outlet3>");
    let calls = [
        ("POST", "/login", "user=admin&password=Wal9nut77", "text/html", String::new()),
        ("GET", "/logo.png", "", "image/png", "PNG".to_owned()),
        ("GET", "/status.xml", "", "text/xml", list("on")),
        ("POST", "/control", "outlet=2&state=0", "text/html", String::new()),
        ("GET", "/status.xml", "", "text/xml", list("off")),
        ("POST", "/control", "outlet=2&state=1", "text/html", String::new()),
        ("GET", "/status.xml", "", "text/xml", list("on")),
    ];
    let entries = (0..).zip(calls).map(|(second, (method, path, form, kind, text))| {
        json!({
            "startedDateTime": format!("2026-03-04T10:00:0{second}Z"),
            "request": {"method": method, "url": format!("http://pdu{path}"), "postData": {"text": form}},
            "response": {"status": 200, "headers": [{"name": "Content-Type", "value": kind}], "content": {"text": text}},
        })
    });
    json!({"log": {"entries": Vec::from_iter(entries)}}).to_string()
}

fn with_archive() -> Fixture {
    let fixture = Fixture::new();
    fixture.write("pdu.har", archive());
    fixture
}

/// Creates a fixture with `both.jsonl`, which is the archive marked wrongly at first, and then as a reboot.
fn with_marked_archive() -> Fixture {
    let fixture = with_archive();
    fixture
        .run("import pdu.har --action status --plug 1 -o wrong.jsonl")
        .assert_success()
        .assert_prints("without a result");
    fixture
        .run("import wrong.jsonl --action reboot --plug 2 -o both.jsonl")
        .assert_success()
        .assert_prints("2 existing marks");
    fixture
}

#[test]
fn learn_says_how_to_import_an_archive() {
    let run = with_archive().run("learn pdu.har -o strip");

    assert_snapshot!(run.assert_exit(Exit::Input));
}

#[test]
fn learn_says_how_to_add_marks() {
    let fixture = with_archive();
    fixture.run("import pdu.har -o plain.jsonl").assert_success().assert_prints("events of pdu");

    let run = fixture.run("learn plain.jsonl -o strip");

    assert_snapshot!(run.assert_exit(Exit::Input));
}

#[test]
fn import_rejects_a_state_for_an_off() {
    let fixture = with_archive();

    let run = fixture.run("import pdu.har --action off --state on -o x.jsonl");

    assert_snapshot!(run.assert_exit(Exit::Usage));
    assert_eq!(fixture.list("."), ["pdu.har"]);
}

#[test]
fn import_rejects_fewer_actions_than_sessions() {
    let fixture = with_archive();

    let run = fixture.run("import pdu.har --action off,on -o x.jsonl");

    assert_snapshot!(run.assert_exit(Exit::Usage));
    assert_eq!(fixture.list("."), ["pdu.har"]);
}

#[test]
fn learn_rejects_a_plug_that_the_answers_lack() {
    let run = with_marked_archive().run("learn both.jsonl --plugs 1-4 -o strip");

    assert_snapshot!(run.assert_exit(Exit::Input));
}

#[test]
fn an_archive_with_marks_becomes_a_device() {
    let fixture = with_marked_archive();

    let run = fixture.run("learn both.jsonl -o strip");

    assert_snapshot!(run.assert_success());
    assert_snapshot!("device_of_an_archive", fixture.read("strip/device.toml"));
    fixture.run("lint strip").assert_success();
}

#[test]
fn import_takes_each_action_that_record_marks() {
    for action in ["reset", "disable", "list-status"] {
        let fixture = with_archive();

        fixture.run(&format!("import pdu.har --action {action} -o marked.jsonl")).assert_success();

        assert!(fixture.read("marked.jsonl").contains(&format!(r#""action":"{action}""#)));
    }
}

#[test]
fn one_session_with_an_off_and_an_on_can_be_contributed() {
    let facts = "--vendor Acme --model R4 --firmware 1 --licence CC0-1.0 --contributor Acme --keep-rest";
    let fixture = with_archive();

    let run = fixture.run(&format!("contribute pdu.har --plug 2 {facts}"));

    run.assert_success().assert_prints("an off that is followed by an on");
}

#[test]
fn import_masks_what_may_be_secret_unless_it_is_kept() {
    const TOKEN: &str = "a1b2c3d4e5f6a7b8c9d0e1f2a3b4";
    let fixture = Fixture::new();
    fixture.write("pdu.har", archive().replace("/control", &format!("/{TOKEN}/control?x=Maple41Tq")));

    fixture.run("import pdu.har -o masked.jsonl").assert_success().assert_prints("2 masked values");
    fixture.run("import pdu.har --keep Maple41Tq -o kept.jsonl").assert_success();
    fixture.run("fmt kept.jsonl --secret 1").assert_success();

    assert!(fixture.read("masked.jsonl").contains("POST /**?1**/control?x=**?2** "));
    assert!(fixture.read("kept.jsonl").contains("POST /********/control?x=Maple41Tq "));
}
