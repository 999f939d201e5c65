//! Tests that a learnt console has all plugs, and that each answer follows them.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::fault::RequestKind;
use fencelab_devices::{Credentials, Device};
use fencelab_learn::{Certainty, LearnError, LearnOptions, LearnedDevice, NamedTranscript, learn};
use fencelab_transcript::{Map, Side, TranscriptEvent};
use fencelab_verify::{FitVerdict, verify_evidence};

use crate::learn_console::{learned, orders, recording, says};

/// Returns a recording of lines with their answers, at a console without echo.
fn session(action: &str, plug: Option<&str>, exit: i32, lines: &[(&str, &str)]) -> NamedTranscript {
    let mut turns = vec!["> ".to_owned()];
    for (line, answer) in lines {
        turns.extend([format!("{line}\n"), format!("{answer}> ")]);
    }
    NamedTranscript {
        name: format!("{action}-{plug:?}.jsonl"),
        ..recording(action, plug, Some(exit), &turns)
    }
}

/// Returns an off and an on. `show` reads the plug, and has one answer while it is on and one while it is off.
fn off_and_on(plug: &str, show: &str, [on, off]: [&str; 2]) -> Vec<NamedTranscript> {
    vec![
        session("off", Some(plug), 0, &[(show, on), (&format!("off {plug}"), ""), (show, off)]),
        session("on", Some(plug), 0, &[(show, off), (&format!("on {plug}"), ""), (show, on)]),
    ]
}

/// Types lines at a draft that has passed its proof. Returns the device and its last answer.
fn type_at(draft: &LearnedDevice, lines: &[&str]) -> (Device, String) {
    assert!(draft.proof.serves(), "{:#?}\n{}", draft.proof, draft.toml);
    let mut device = Device::new(Arc::clone(&draft.spec), &Credentials::default(), 1);
    let peer = SocketAddr::from(([127, 0, 0, 1], 1));
    let mut now = Duration::ZERO;
    device.connect(now, 0, peer, None);
    for line in lines {
        device.take_output(now);
        device.handle(now, 0, peer, format!("{line}\r").as_bytes());
        now += Duration::from_secs(5);
    }

    let bytes: Vec<u8> = device.take_output(now).into_iter().flat_map(|output| output.bytes).collect();
    (device, String::from_utf8_lossy(&bytes).replace('\r', ""))
}

pub(crate) fn last_answer(draft: &LearnedDevice, lines: &[&str]) -> String {
    type_at(draft, lines).1
}

fn plugs(draft: &LearnedDevice) -> Vec<&str> {
    draft.spec.plant.plugs.iter().map(|(name, _)| name.as_str()).collect()
}

pub(crate) fn trial(kind: &str, mut named: NamedTranscript) -> NamedTranscript {
    named.transcript.header.extra.insert("trial".to_owned(), kind.into());
    named
}

const MACHINES: &str = "\
Vmid   Name         File
7      node1        [store1] node1/node1.vmx
2 disks are attached
12     web server   [store1] web/web.vmx
13     node10       [store1] node10/node10.vmx
104    db           [store1] db/db.vmx
";

/// Returns an off and an on of a machine that is chosen by its id.
fn hypervisor() -> Vec<NamedTranscript> {
    let (list, on, off) = (("vms", MACHINES), ("state 7", "Powered on\n"), ("state 7", "Powered off\n"));
    vec![
        session("off", Some("node1"), 0, &[list, on, ("stop 7", "Job for 7\n"), off]),
        session("on", Some("node1"), 0, &[list, off, ("start 7", "Job for 7\n"), on]),
    ]
}

#[test]
fn each_listed_machine_is_chosen_by_its_id() {
    let draft = learned(&hypervisor());
    assert_eq!(draft.proof.differences, [], "{}", draft.toml);
    assert_eq!(plugs(&draft), ["node1", "web server", "node10", "db"]);
    assert_eq!(last_answer(&draft, &["stop 104"]), "Job for 104\n> ");
    assert_eq!(last_answer(&draft, &["stop 12", "stop 13", "state 12"]), "Powered off\n> ");
    assert_eq!(last_answer(&draft, &["stop 12", "stop 13", "state 7"]), "Powered on\n> ");
}

#[test]
fn the_text_before_a_state_is_not_the_name_of_its_plug() {
    let list = |state| format!(" 4    web   {state}\n 7    dns   ON\n 9    log   ON\n");
    let draft = learned(&off_and_on("web", "show", [&list("ON"), &list("OFF")]));

    assert_eq!(plugs(&draft), ["web", "dns", "log"]);
    assert!(draft.toml.contains("before1") && draft.spec.display_names().is_empty(), "{}", draft.toml);
}

#[test]
fn a_list_without_states_is_a_status_for_faults() {
    let (device, _) = type_at(&learned(&hypervisor()), &["vms"]);
    assert_eq!(device.requests().last().unwrap().kind, RequestKind::Status);
}

#[test]
fn a_list_that_asks_for_each_machine_follows_each() {
    let sweep = [("vms", MACHINES), ("state 7", "Powered on\n"), ("state 12", "Powered off\n")];
    let draft = learned(&[vec![session("list-status", None, 0, &sweep)], hypervisor()].concat());
    assert_eq!(last_answer(&draft, &["state 12"]), "Powered off\n> ");
    assert_eq!(last_answer(&draft, &["start 12", "state 12"]), "Powered on\n> ");
}

#[test]
fn a_search_for_a_name_finds_the_row_of_that_machine() {
    let search = ("vms | grep node1", "7      node1        [store1] node1/node1.vmx\n");
    let (on, off) = (("state 7", "Powered on\n"), ("state 7", "Powered off\n"));
    let draft = learned(&[
        session("list", None, 0, &[("vms", MACHINES)]),
        session("off", Some("node1"), 0, &[search, on, ("stop 7", ""), off]),
        session("on", Some("node1"), 0, &[search, off, ("start 7", ""), on]),
    ]);
    assert_eq!(last_answer(&draft, &["vms | grep db"]), "104    db           [store1] db/db.vmx\n> ");
}

#[test]
fn a_lamp_beside_the_power_is_no_second_plug() {
    let list = |state| {
        format!("Power\n0 {state:3}  Good  Off  Basic\n1 On   Good  Off  Basic\n2 On   Good  Off  Basic\n")
    };
    assert_eq!(plugs(&learned(&off_and_on("0", "show", [&list("On"), &list("Off")]))), ["0", "1", "2"]);
}

#[test]
fn the_state_in_the_answer_to_an_order_follows_the_plug() {
    let (on, off) = ("Outlet 3: ON\n", "Outlet 3: OFF\n");
    let draft = learned(&[
        session("off", Some("3"), 0, &[("show 3", on), ("off 3", off), ("show 3", off)]),
        session("on", Some("3"), 0, &[("show 3", off), ("on 3", on), ("show 3", on)]),
    ]);
    assert_eq!(draft.toml.matches("plug.shows").count(), 3, "{}", draft.toml);
    assert_eq!(last_answer(&draft, &["off 3"]), "Outlet 3: OFF\n> ");
}

#[test]
fn a_logout_ends_the_session_even_if_a_client_was_faster_once() {
    let turns = ["> ", "exit\n"].map(str::to_owned);
    let [hasty, mut patient] = ["monitor", "list"].map(|action| recording(action, None, Some(0), &turns));
    patient.transcript.events.push(TranscriptEvent::close(Duration::from_secs(1), 1, Side::Device));
    let (device, _) = type_at(&learned(&[vec![hasty, patient], outlet_3()].concat()), &["exit"]);
    assert_eq!(device.sessions(), 0);
}

#[test]
fn a_goodbye_that_one_client_has_missed_makes_no_further_mode() {
    let hasty = recording("monitor", None, Some(0), &["> ", "/X\n"].map(str::to_owned));
    let patient = recording("list", None, Some(0), &["> ", "/X\n", "Disconnected.\n"].map(str::to_owned));

    let draft = learned(&[vec![hasty, patient], outlet_3()].concat());

    assert_eq!(draft.proof.differences, [], "{}", draft.toml);
    assert_eq!(last_answer(&draft, &["show 3", "/X"]), "Disconnected.\n");
}

#[test]
fn commands_that_come_with_the_ssh_connection_are_learnt() {
    let recordings = [("off", "on"), ("on", "off")].map(|(action, before)| {
        let mut events = Vec::new();
        for (session, (verb, answer)) in (1..).zip([("state", before), (action, "done"), ("state", action)]) {
            let details = Map::from_iter([("command".to_owned(), format!("{verb} vm1 2>&1").into())]);
            events.push(TranscriptEvent::open(Duration::ZERO, session, details));
            events.push(TranscriptEvent::say_text(
                Duration::ZERO,
                session,
                Side::Device,
                format!("{answer}\n"),
            ));
            events.push(TranscriptEvent::close(Duration::ZERO, session, Side::Device));
        }

        let mut named = recording(action, Some("vm1"), Some(0), &[]);
        named.transcript.header.link.protocol = "ssh".to_owned();
        named.transcript.events.splice(1..2, events);
        named
    });
    let draft = learned(&recordings);
    assert_eq!(draft.proof.played, ["the agent's requests work for plug vm1: off, on, status"]);
    assert!(!draft.toml.contains("2>"), "{}", draft.toml);
}

#[test]
fn a_reset_that_no_status_shows_is_a_likely_cycle() {
    let reset = session("reboot", Some("node1"), 0, &[("vms", MACHINES), ("reset 7", "")]);
    let draft = learned(&[hypervisor(), vec![reset]].concat());
    assert!(orders(&draft)[2].ends_with(": cycle") && says(&draft, Certainty::Likely, "`reset 7`"));
    assert!(draft.proof.serves());
}

#[test]
fn a_status_that_always_ends_with_0_is_not_believed() {
    let mut recordings = hypervisor();
    recordings
        .insert(1, session("status", Some("node1"), 0, &[("vms", MACHINES), ("state 7", "Powered off\n")]));
    let draft = learned(&recordings);
    assert!(draft.proof.serves() && says(&draft, Certainty::Likely, "exits with 0 even"));
}

#[test]
fn an_on_that_sends_the_stop_is_blamed_on_the_agent() {
    let off = ("state 7", "Powered off\n");
    let mut recordings = hypervisor();
    recordings[1] = session("on", Some("node1"), 1, &[("vms", MACHINES), off, ("stop 7", ""), off]);
    let error = learn(&recordings, &LearnOptions::default()).unwrap_err();
    assert!(matches!(&error, LearnError::OppositeOrder { request, .. } if request == "stop 7"), "{error}");
}

fn grid([a, b, c, d]: [&str; 4]) -> String {
    format!("Breaker: On\n 1)...web  : {a:3}   2)...db   : {b:3}\n 3)...mail : {c:3}   4)...log  : {d:3}\n")
}

#[test]
fn both_columns_of_a_list_are_plugs() {
    let draft = learned(&off_and_on("3", "show", [&grid(["On"; 4]), &grid(["On", "On", "Off", "On"])]));
    assert_eq!(last_answer(&draft, &["off 1", "off 4", "show"]), grid(["Off", "On", "On", "Off"]) + "> ");
}

#[test]
fn the_list_in_the_answer_to_an_order_follows_all_plugs() {
    let (on, off) = (grid(["On"; 4]), grid(["On", "On", "Off", "On"]));
    let draft = learned(&[
        session("off", Some("3"), 0, &[("show", &on), ("off 3", &off), ("show", &off)]),
        session("on", Some("3"), 0, &[("show", &off), ("on 3", &on), ("show", &on)]),
    ]);
    assert_eq!(last_answer(&draft, &["off 1", "off 4"]), grid(["Off", "On", "On", "Off"]) + "> ");
}

fn banks() -> LearnedDevice {
    let list = |state| format!("Bank A\n1 web {state}\n2 dns ON\n3 old FAULT\nBank B\n4 log ON\n5 ftp OFF\n");
    learned(&off_and_on("1", "show", [&list("ON"), &list("OFF")]))
}

#[test]
fn a_list_goes_on_after_a_heading() {
    assert!(last_answer(&banks(), &["off 4", "on 5", "show"]).ends_with("Bank B\n4 log OFF\n5 ftp ON\n> "));
}

#[test]
fn a_row_with_a_third_state_is_named() {
    assert!(says(&banks(), Certainty::Unknown, "`3 old FAULT`"));
}

fn outlet_3() -> Vec<NamedTranscript> {
    off_and_on("3", "show 3", ["Outlet 3 (web): ON\n", "Outlet 3 (web): OFF\n"])
}

#[test]
fn two_plugs_keep_their_labels_and_follow_their_power() {
    let second = off_and_on("5", "show 5", ["Outlet 5 (db): ON\n", "Outlet 5 (db): OFF\n"]);
    let draft = learned(&[outlet_3(), second].concat());
    assert_eq!(draft.proof.differences, [], "{}", draft.toml);
}

#[test]
fn a_missing_plug_teaches_only_the_refusal() {
    let missing = trial("missing-plug", session("status", Some("99"), 1, &[("show 99", "No outlet 99\n")]));
    let draft = learned(&[outlet_3(), vec![missing]].concat());
    assert_eq!(plugs(&draft), ["3"]);
    assert_eq!(last_answer(&draft, &["show 42"]), "No outlet 42\n> ");
}

#[test]
fn a_draft_with_named_plugs_fits_the_recording_of_a_missing_one() {
    let state = |name| off_and_on(name, &format!("show {name}"), ["State: running\n", "State: stopped\n"]);
    let missing =
        trial("missing-plug", session("status", Some("nosuch"), 1, &[("show nosuch", "No such machine\n")]));
    let draft = learned(&[state("web"), state("db"), vec![missing.clone()]].concat());

    let comparison = verify_evidence(&draft.spec, missing).unwrap();

    assert_ne!(comparison.verdict(), FitVerdict::Differs, "{:?}", comparison.differences);
    assert!(!comparison.differences.is_empty());
}

#[test]
fn the_proof_fails_for_a_plug_in_the_middle_whose_state_is_fixed() {
    let list = |state| format!("1 web {state}\n2 dns ON\n4 log ON\n");
    let mut recordings = off_and_on("1", "show", [&list("ON"), &list("OFF")]);
    recordings.push(session("list", None, 0, &[("all", "1 a ON\n2 b ON\n3 c ON\n4 d ON\n5 e ON\n")]));
    let proof = learned(&recordings).proof;
    assert!(proof.differences.iter().any(|it| it.power && it.request.ends_with("plug 5, 3")), "{proof:#?}");
}

#[test]
fn a_second_state_that_lags_does_not_hide_the_on() {
    let booting = ("state", "Power: On\nState: Booting OS or in unsupported OS\n");
    let testing = ("state", "Power: On\nState: System is in POST\n");
    let off = ("state", "Power: Off\nState: System power off/State unknown\n");
    let lagging = ("state", "Power: On\nState: System power off/State unknown\n");
    let draft = learned(&[
        session("off", None, 0, &[booting, ("power off", "ok\n"), off]),
        session("reboot", None, 0, &[testing, ("power off", "ok\n"), off, ("power on", "ok\n"), lagging]),
    ]);
    assert!(last_answer(&draft, &["power off", "power on", "state"]).starts_with("Power: On\n"));
}
