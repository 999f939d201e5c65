use std::time::Duration;

use fencelab_transcript::{DeviceIdentity, LinkInfo, Side, Transcript, TranscriptEvent, TranscriptHeader};
use serde_json::{Value, json};

use crate::{Certainty, LearnOptions, LearnedDevice, NamedTranscript};

const SYSTEM: &str = "/redfish/v1/Systems/1";

/// A request line with its content, and the status and content of the answer.
type Exchange = (String, Value, u16, Value);

fn get(target: &str, resource: Value) -> Exchange {
    (format!("GET {target}"), Value::Null, 200, resource)
}

fn reset(kind: &str, status: u16) -> Exchange {
    (format!("POST {SYSTEM}/Actions/ComputerSystem.Reset"), json!({"ResetType": kind}), status, json!({}))
}

fn system(power: &str) -> Value {
    let action = json!({"target": format!("{SYSTEM}/Actions/ComputerSystem.Reset"), "@Redfish.ActionInfo": format!("{SYSTEM}/Info")});
    json!({"@odata.id": SYSTEM, "Id": "1", "PowerState": power, "Actions": {"#ComputerSystem.Reset": action},
        "Links": {"ManagedBy": [{"@odata.id": "/redfish/v1/Managers/bmc"}], "Chassis": [{"@odata.id": "/redfish/v1/Chassis/gone"}]}})
}

/// Returns a recording of HTTPS whose answers end with their connections.
fn recording(exchanges: &[Exchange]) -> [NamedTranscript; 1] {
    let mut transcript = Transcript {
        header: TranscriptHeader::new(DeviceIdentity::new("Acme", "BMC"), LinkInfo::new("https", "tls", 443)),
        events: Vec::new(),
    };
    for (session, (line, content, status, answer)) in (1..).zip(exchanges) {
        let at = Duration::from_secs(session.into());
        let content = if content.is_null() { String::new() } else { content.to_string() };
        let head = format!(
            "{line} HTTP/1.1\r\nHost: bmc\r\nContent-Type: application/json\r\nContent-Length: {}",
            content.len()
        );
        transcript.events.extend([
            TranscriptEvent::say_text(at, session, Side::Agent, format!("{head}\r\n\r\n{content}")),
            TranscriptEvent::say_text(
                at,
                session,
                Side::Device,
                format!("HTTP/1.1 {status} X\r\n\r\n{answer}"),
            ),
        ]);
    }
    [NamedTranscript { name: "a.jsonl".to_owned(), transcript }]
}

fn learn(exchanges: &[Exchange]) -> (LearnedDevice, Value) {
    let learnt = crate::learn(&recording(exchanges), &LearnOptions::default()).unwrap();
    let resources = serde_json::from_str(&learnt.recorded.as_ref().unwrap().1).unwrap();
    (learnt, resources)
}

#[test]
fn what_was_not_read_is_filled_in_and_named() {
    let exchanges = [
        get("/app/config.json", json!({"theme": "dark"})),
        get(SYSTEM, system("On")),
        ("GET /redfish/v1/Chassis/gone".to_owned(), Value::Null, 404, json!({})),
        reset("GracefulShutdown", 204),
        get(SYSTEM, system("Off")),
    ];
    let (learnt, resources) = learn(&exchanges);
    assert_eq!(learnt.proof.differences, []);
    assert_eq!(resources[SYSTEM], system("On"));
    assert_eq!(resources["/redfish/v1"]["Systems"]["@odata.id"], "/redfish/v1/Systems");
    assert_eq!(resources["/redfish/v1/Systems"]["Members"], json!([{"@odata.id": SYSTEM}]));
    assert!(
        resources.get("/redfish/v1/Chassis/gone").is_none() && resources.get("/app/config.json").is_none()
    );
    let unknown = learnt.notes.iter().filter(|note| note.certainty == Certainty::Unknown);
    let unknown = format!("{:?}", unknown.collect::<Vec<_>>());
    for address in ["/redfish/v1,", "/redfish/v1/Managers/bmc,", "/redfish/v1/Systems/1/Info"] {
        assert!(unknown.contains(address), "{address}: {unknown}");
    }
    assert_eq!(crate::check(&learnt.spec, &recording(&exchanges)).unwrap(), learnt.proof);
}

#[test]
fn an_order_alone_or_an_expanded_collection_shows_a_system() {
    let (learnt, resources) = learn(&[reset("On", 204)]);
    assert_eq!((learnt.proof.agreed, &resources[SYSTEM]["PowerState"]), (1, &json!("Off")));
    let (_, resources) = learn(&[get("/redfish/v1/Systems?$expand=.", json!({"Members": [system("Off")]}))]);
    assert_eq!(resources[SYSTEM], system("Off"));
}

#[test]
fn a_reset_that_was_taken_need_not_be_listed() {
    let mut unlisted = system("On");
    unlisted["Actions"]["#ComputerSystem.Reset"].as_object_mut().unwrap().remove("@Redfish.ActionInfo");
    let (learnt, resources) = learn(&[get(SYSTEM, unlisted.clone()), reset("PowerCycle", 204)]);
    assert_eq!((learnt.proof.agreed, &resources[SYSTEM]), (2, &unlisted), "{:?}", learnt.proof);
}

#[test]
fn switching_that_was_not_recorded_fails_the_proof() {
    let (learnt, _) = learn(&[get(SYSTEM, system("On")), reset("PushPowerButton", 204)]);
    assert!(learnt.proof.serves(), "{:?}", learnt.proof);
    let proof = crate::check(&learnt.spec, &recording(&[reset("PushPowerButton", 400)])).unwrap();
    assert!(!proof.serves() && proof.differences[0].learnt.contains("plug 1"), "{proof:?}");
}

#[test]
fn a_page_that_only_reads_redfish_is_other_http() {
    let switch = ("POST /api/power".to_owned(), json!({"state": 0}), 200, json!({}));
    assert!(!super::is_spoken_in(&recording(&[
        get(SYSTEM, system("On")),
        switch,
        get(SYSTEM, system("Off"))
    ])));
}

#[test]
fn a_transitional_state_is_kept() {
    let states = ["On", "PoweringOff", "Off"].map(|state| get(SYSTEM, system(state)));
    let [on, turning, off] = states;
    let (learnt, _) = learn(&[on, reset("ForceOff", 204), turning, off]);
    assert!(learnt.toml.contains("shows-turning = true"), "{}", learnt.toml);
}

#[test]
fn an_order_that_is_refused_for_a_time_or_without_need_becomes_a_rule() {
    let [on, off] = ["On", "Off"].map(|state| get(SYSTEM, system(state)));
    let exchanges = [
        on.clone(),
        reset("On", 409),
        reset("ForceOff", 204),
        off,
        reset("On", 503),
        reset("On", 503),
        reset("On", 204),
        on,
    ];
    let (learnt, _) = learn(&exchanges);
    assert_eq!(learnt.proof.differences, []);
    for condition in [r#"while-power = "on" }"#, r#"after = "power-off", for = "3500ms" }"#] {
        assert!(learnt.toml.contains(condition), "{}", learnt.toml);
    }
    // Another recording may have begun long after the last change.
    let later = recording(&[get(SYSTEM, system("Off")), reset("On", 204)]);
    assert_eq!(crate::check(&learnt.spec, &later).unwrap().differences, []);
}

#[test]
fn the_reset_type_off_is_timed_as_a_shutdown() {
    let [on, off] = ["On", "Off"].map(|state| get(SYSTEM, system(state)));
    let (learnt, _) = learn(&[on.clone(), reset("Off", 204), on.clone(), on, off]);
    assert_eq!(learnt.proof.differences, []);
    assert!(learnt.toml.contains("soft-off"), "{}", learnt.toml);
}
