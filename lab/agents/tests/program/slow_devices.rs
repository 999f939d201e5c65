//! What `learn`, `verify` and `import` make of the times of a recording.

use serde_json::json;

use crate::fixture::{Exit, Fixture};

/// Returns an off over Redfish with a request every two seconds. `later` are the states after the command.
fn recording(answer_time: f64, later: &[&str]) -> String {
    let system = "/redfish/v1/Systems/1";
    let reset = format!("{system}/Actions/ComputerSystem.Reset");
    let mut exchanges = vec![
        ("GET /redfish/v1".to_owned(), "", json!({"Systems": {"@odata.id": "/redfish/v1/Systems"}})),
        ("GET /redfish/v1/Systems".to_owned(), "", json!({"Members": [{"@odata.id": system}]})),
    ];
    for state in ["On"].iter().chain(later) {
        let actions = json!({"#ComputerSystem.Reset": {"target": reset}});
        let resource = json!({"Id": "1", "Manufacturer": "ACME", "PowerState": state, "Actions": actions});
        exchanges.push((format!("GET {system}"), "", resource));
    }
    exchanges.insert(3, (format!("POST {reset}"), r#"{"ResetType":"ForceOff"}"#, json!({})));

    let link = json!({"protocol": "redfish", "transport": "tls"});
    let mut lines =
        vec![json!({"transcript": "1.0", "device": {"vendor": "ACME", "model": "BMC"}, "link": link})];
    for (session, (request, content, answer)) in (1..).zip(exchanges) {
        let at = f64::from(2 * session);
        let request = message(&format!("{request} HTTP/1.1\r\nHost: bmc"), content);
        let answer = message("HTTP/1.1 200 OK", &answer.to_string());
        lines.push(json!({"t": at, "s": session, "open": {}}));
        lines.push(json!({"t": at, "s": session, "from": "agent", "text": request}));
        lines.push(json!({"t": at + answer_time, "s": session, "from": "device", "text": answer}));
    }
    lines.iter().map(|line| format!("{line}\n")).collect()
}

fn message(start: &str, content: &str) -> String {
    format!("{start}\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n{content}", content.len())
}

fn with_draft(recording: &str) -> Fixture {
    let fixture = Fixture::new();
    fixture.write("off.jsonl", recording);
    fixture.run("learn off.jsonl -o my/bmc").assert_success();
    fixture
}

#[test]
fn a_draft_has_the_recorded_times() {
    let draft = with_draft(&recording(1.5, &["On", "Off"])).read("my/bmc/device.toml");

    assert!(draft.contains(r#"status = "1500ms""#) && draft.contains(r#"delay = { off = "3s""#), "{draft}");
}

#[test]
fn invented_times_are_not_learnt() {
    let invented = recording(1.5, &["On", "Off"]).replacen("}}\n", "},\"times\":\"invented\"}\n", 1);

    let draft = with_draft(&invented).read("my/bmc/device.toml");

    assert!(!draft.contains("answer =") && draft.contains(r#"delay = { off = "1ms""#), "{draft}");
}

#[test]
fn a_slower_unit_differs_only_in_a_detail() {
    let fixture = with_draft(&recording(0.25, &["Off"]));

    for slower in [recording(0.25, &["On", "On", "Off"]), recording(1.5, &["Off"])] {
        fixture.write("slower.jsonl", slower);

        fixture.run("verify my/bmc slower.jsonl").assert_success().assert_prints("detail");
    }
}

#[test]
fn a_unit_that_never_switches_is_not_just_slower() {
    let fixture = with_draft(&recording(0.25, &["Off"]));
    fixture.write("stuck.jsonl", recording(0.25, &["On", "On"]));

    fixture.run("verify my/bmc stuck.jsonl").assert_exit(Exit::Findings);
}

#[test]
fn the_times_of_a_cassette_are_marked_as_invented() {
    let fixture = Fixture::new();
    let request = json!({"method": "GET", "uri": "http://strip/status"});
    let response = json!({"status": {"code": 200}, "body": {"string": "on"}});
    fixture.write(
        "tape.json",
        json!({"http_interactions": [{"request": request, "response": response}]}).to_string(),
    );

    fixture.run("import tape.json -o tape.jsonl").assert_success();

    assert!(fixture.read("tape.jsonl").contains(r#""times":"invented""#));
}
