//! Tests of learning whole calls of an agent over HTTP: logins, refusals, and each answer that holds a state.

use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::{Credentials, Device, Power};
use fencelab_learn::{Certainty, LearnOptions, LearnedDevice, NamedTranscript, learn};
use fencelab_transcript::{EventKind, MessageBody};

use crate::learn_console::says;
use crate::learn_web::{after, ask, recording_of};

type Dialogue<'a> = &'a [(&'a str, &'a str)];

/// Records an off and an on of plug 3. `$B` is the state before the action, and `$S` that after it.
fn switching(dialogue: Dialogue<'_>) -> Vec<NamedTranscript> {
    Vec::from([("off", "on"), ("on", "off")].map(|(action, before)| {
        let exchanges = dialogue.iter().map(|(request, answer)| {
            [request, answer].map(|text| text.replace("$B", before).replace("$S", action)).into()
        });
        recording_of("3", action, &Vec::from_iter(exchanges))
    }))
}

fn call(plug: &str, action: &str, dialogue: Dialogue<'_>) -> NamedTranscript {
    let exchanges = dialogue.iter().map(|(request, answer)| ((*request).to_owned(), (*answer).to_owned()));
    recording_of(plug, action, &Vec::from_iter(exchanges))
}

/// Records a status that the device refuses. Its agent wrongly exits with 0.
fn trial(kind: &str, plug: &str, dialogue: Dialogue<'_>) -> NamedTranscript {
    let mut named = call(plug, "status", dialogue);
    named.transcript.header.extra.insert("trial".to_owned(), kind.into());
    named
}

fn learned(recordings: &[NamedTranscript]) -> LearnedDevice {
    let options = LearnOptions { plugs: vec!["2".to_owned(), "3".to_owned()], ..LearnOptions::default() };
    let learned = learn(recordings, &options).unwrap();
    assert!(learned.proof.serves(), "{:#?}\n{}", learned.proof, learned.toml);
    learned
}

fn draft(recordings: &[NamedTranscript]) -> Device {
    Device::new(Arc::clone(&learned(recordings).spec), &Credentials::default(), 1)
}

fn content(device: &mut Device, request: &str) -> String {
    ask(device, request).split_once("\r\n\r\n").unwrap().1.to_owned()
}

fn is_refused(device: &mut Device, request: &str) -> bool {
    ask(device, request).starts_with("HTTP/1.1 401")
}

/// Records a relay whose requests all end with this login.
fn relay(login: &str) -> Vec<NamedTranscript> {
    let [status, order] = ["", "%20$S"].map(|word| format!("GET /cm?cmnd=Power3{word}{login}"));
    let [before, after] = [r#"{"POWER3":"$B"}"#, r#"{"POWER3":"$S"}"#];
    switching(&[(&status, before), (&order, after), (&status, after)])
}

const LOGIN: &str = "POST /login uid=admin&password=********";
const SESSION: Dialogue<'_> = &[
    (LOGIN, "sid=********"),
    ("GET /outlet/3?sid=********", "$B"),
    ("POST /outlet/3/$S?sid=********", "done"),
    ("GET /outlet/3?sid=********", "$S"),
    ("GET /logout?sid=********", "bye"),
];

#[test]
fn a_login_in_a_query_takes_the_recorded_user_and_that_of_the_lab() {
    let mut device = draft(&relay("&user=admin&password=********"));

    for (user, password, is_wrong) in [
        ("admin", "fencelab", false),
        ("lab", "fencelab", false),
        ("eve", "fencelab", true),
        ("admin", "other", true),
    ] {
        let request = format!("GET /cm?cmnd=Power3&user={user}&password={password}");
        assert_eq!(is_refused(&mut device, &request), is_wrong, "{request}");
    }
}

#[test]
fn a_token_holds_from_the_login_to_the_logout() {
    let mut device = draft(&switching(SESSION));
    assert!(is_refused(&mut device, "GET /outlet/3?sid=none"));

    let token = content(&mut device, "POST /login uid=lab&password=fencelab");
    assert_eq!(content(&mut device, &format!("GET /outlet/3?{token}")), "on");

    ask(&mut device, &format!("GET /logout?{token}"));
    assert!(is_refused(&mut device, &format!("GET /outlet/3?{token}")));
}

#[test]
fn a_token_without_a_telling_name_is_learnt() {
    let mut device = draft(&switching(&[
        (LOGIN, "handle-for-$S"),
        ("GET /handle-for-$S/3", "$B"),
        ("POST /handle-for-$S/3/$S", "done"),
        ("GET /handle-for-$S/3", "$S"),
    ]));

    let token = content(&mut device, "POST /login uid=lab&password=fencelab");
    assert_eq!(content(&mut device, &format!("GET /{token}/3")), "on");
    assert!(is_refused(&mut device, "GET /handle-for-on/3"));
}

#[test]
fn all_cookies_of_a_login_are_set_for_any_host_and_demanded() {
    let mut recordings =
        switching(&[(LOGIN, "welcome"), ("GET /3", "$B"), ("GET /3?to=$S", ""), ("GET /3", "$S")]);
    for event in recordings.iter_mut().flat_map(|named| &mut named.transcript.events) {
        let EventKind::Say { body: MessageBody::Text(text), .. } = &mut event.kind else { continue };
        if text.ends_with("welcome") {
            *text =
                text.replacen("\r\n", "\r\nSet-Cookie: S=********; Domain=pdu\r\nSet-Cookie: lang=en\r\n", 1);
        } else if text.starts_with("GET") {
            *text = text.replacen("\r\n", "\r\nCookie: S=********\r\n", 1);
        }
    }
    let mut device = draft(&recordings);

    let answer = ask(&mut device, "POST /login uid=lab&password=fencelab");
    assert!(
        answer.contains(": S=") && answer.contains(": lang=en") && !answer.contains("Domain"),
        "{answer}"
    );
    assert!(is_refused(&mut device, "GET /3"));
}

#[test]
fn a_refused_login_becomes_the_refusal() {
    let mut recordings = switching(SESSION);
    recordings.insert(0, trial("wrong-login", "3", &[(LOGIN, "denied")]));
    let mut device = draft(&recordings);

    assert_eq!(content(&mut device, "POST /login uid=admin&password=other"), "denied");
    assert!(content(&mut device, "POST /login uid=admin&password=fencelab").starts_with("sid="));
}

#[test]
fn a_hashed_challenge_is_accepted() {
    let login = format!("POST /login uid=admin&password={}", "5e".repeat(16));

    assert!(content(&mut draft(&switching(SESSION)), &login).starts_with("sid="));
}

#[test]
fn a_signature_is_accepted_and_not_judged() {
    let recordings = relay(&format!("&apikey=********&sig={}", "5e".repeat(16)));

    assert!(learned(&recordings).toml.contains(r#"unchecked-login = ["user", "password"]"#));
    assert_eq!(content(&mut draft(&recordings), "GET /cm?cmnd=Power3&apikey=a&sig=b"), r#"{"POWER3":"on"}"#);
}

#[test]
fn a_key_is_checked_if_another_one_was_refused() {
    let mut recordings = relay("&apikey=********");
    recordings.push(trial("wrong-login", "3", &[("GET /cm?cmnd=Power3&apikey=********", "denied")]));
    let mut device = draft(&recordings);

    assert_eq!(content(&mut device, "GET /cm?cmnd=Power3&apikey=other"), "denied");
    assert_eq!(content(&mut device, "GET /cm?cmnd=Power3&apikey=fencelab"), r#"{"POWER3":"on"}"#);
}

#[test]
fn a_missing_plug_gets_the_recorded_answer() {
    for (recorded, asked) in [("99", "7"), ("none", "other")] {
        let mut recordings = relay("");
        let (request, answer) = (format!("GET /cm?cmnd=Power{recorded}"), format!("no relay {recorded}"));
        recordings.push(trial("missing-plug", recorded, &[(&request, &answer)]));

        assert_eq!(
            content(&mut draft(&recordings), &format!("GET /cm?cmnd=Power{asked}")),
            format!("no relay {asked}")
        );
    }
}

#[test]
fn each_plug_answers_under_its_own_key() {
    let mut device = draft(&relay(""));

    assert_eq!(content(&mut device, "GET /cm?cmnd=Power2%20off"), r#"{"POWER2":"off"}"#);
    assert_eq!(content(&mut device, "GET /cm?cmnd=Power2"), r#"{"POWER2":"off"}"#);
}

#[test]
fn the_answer_to_a_command_shows_that_the_plug_has_not_switched_yet() {
    let mut spec = Arc::unwrap_or_clone(learned(&relay("")).spec);
    spec.plant.timing.off = Duration::from_secs(5);
    let mut device = Device::new(Arc::new(spec), &Credentials::default(), 1);

    assert_eq!(content(&mut device, "GET /cm?cmnd=Power3%20off"), r#"{"POWER3":"on"}"#);
}

#[test]
fn a_state_that_only_a_list_has_read_follows_its_plug() {
    let mut recordings = relay("");
    recordings.push(call("3", "list", &[("GET /info/2", r#"{"name":"web","power":"on"}"#)]));

    let (_, answer) = after(&learned(&recordings), "GET /cm?cmnd=Power2%20off", "GET /info/2");
    assert!(answer.ends_with(r#""power":"off"}"#), "{answer}");
}

#[test]
fn a_reboot_by_cycle_is_learnt_although_no_answer_shows_it() {
    let mut recordings = relay("");
    let status = ("GET /cm?cmnd=Power3", r#"{"POWER3":"on"}"#);
    recordings.push(call("3", "reboot", &[status, ("POST /outlet/3 do=cycle", "done")]));

    assert_eq!(after(&learned(&recordings), "POST /outlet/2 do=cycle", status.0).0, ["2"]);
}

#[test]
fn a_cycle_is_learnt_although_its_agent_repeats_it_and_fails() {
    let mut reboot = call("3", "reboot", &[("POST /3/reboot", "done"); 2]);
    if let EventKind::Mark(end) = &mut reboot.transcript.events.last_mut().unwrap().kind {
        end.exit = Some(1);
    }
    let mut recordings = switching(&[("GET /3", "$B"), ("POST /3/$S", "done"), ("GET /3", "$S")]);
    recordings.push(reboot);

    assert_eq!(after(&learned(&recordings), "POST /2/reboot", "GET /2").0, ["2"]);
}

/// Returns a page of eight outlets, whose states are the bits of a number.
fn page(states: u8) -> String {
    let mut page = format!("<html><!-- state={states:02x} --><table>\n");
    for outlet in 1..=8 {
        let cells = match (states >> (outlet - 1)) & 1 {
            0 => format!("<font color=red>OFF</font><td><a href=set?{outlet}=ON>Start</a><td>-"),
            _ => format!("<font color=green>ON</font><td><a href=set?{outlet}=OFF>Stop</a><td>Cycle it"),
        };
        page += &format!("<tr><td>{outlet}<td>{}<td>{cells}</tr>\n", "name ".repeat(outlet));
    }
    page
}

#[test]
fn each_row_of_a_page_follows_its_plug_with_its_colour_and_links() {
    let [on, off] = [0b1011_1111, 0b1011_1011].map(page);
    let mut device = draft(&[
        call("3", "off", &[("GET /", &on), ("GET /set?3=OFF", ""), ("GET /", &off)]),
        call("3", "on", &[("GET /", &off), ("GET /set?3=ON", ""), ("GET /", &on)]),
    ]);

    for order in ["1=OFF", "3=OFF", "7=ON", "8=OFF"] {
        ask(&mut device, &format!("GET /set?{order}"));
    }
    assert_eq!(content(&mut device, "GET /"), page(0b0111_1010));
}

#[test]
fn a_question_in_the_script_of_a_link_is_no_state() {
    let [on, off] = [page(0b100) + r#"<a onclick="confirm('All OFF?')">"#, page(0)];

    learned(&[call("3", "off", &[("GET /", &on), ("GET /set?3=OFF", ""), ("GET /", &off)])]);
}

/// Records a list in which plug 2 is neither on nor off.
fn listed(order: &str) -> Vec<NamedTranscript> {
    let list = r#"[{"id":1,"state":"on"},{"id":2,"state":"paused"},{"id":3,"state":"$S"}]"#;
    switching(&[("GET /", &list.replace("$S", "$B")), (order, ""), ("GET /", list)])
}

#[test]
fn a_plug_in_a_third_state_follows_its_power() {
    let (_, answer) = after(&learned(&listed("POST /3/$S")), "POST /2/off", "GET /");

    assert!(answer.contains(r#"{"id":2,"state":"off"}"#), "{answer}");
}

#[test]
fn listed_plugs_that_the_draft_lacks_are_named() {
    let learned = learn(&listed("POST /abc/$S"), &LearnOptions::default()).unwrap();

    assert!(says(&learned, Certainty::Unknown, "also lists 1, 2, which the draft lacks"));
}

#[test]
fn a_client_that_reads_no_state_is_learnt_by_the_words_of_its_commands() {
    let mut device = draft(&switching(&[("POST /outlet/3/$S", "done")]));

    ask(&mut device, "POST /outlet/2/off");
    assert_eq!(device.plant().plugs()[0].power(), Power::Off);
}

#[test]
fn unconfirmed_commands_that_contradict_their_marks_are_not_learnt() {
    assert!(learn(&switching(&[("POST /outlet/3/$B", "done")]), &LearnOptions::default()).is_err());
}

#[test]
fn a_system_may_switch_faster_in_a_reboot_than_in_an_off() {
    for root in ["/redfish/v1", "/api"] {
        let system = format!("{root}/Systems/3");
        let recordings =
            [("off", "On ForceOff On On On On On Off"), ("reboot", "On ForceOff Off ForceOn Off On")].map(
                |(action, steps)| {
                    let exchanges = steps.split(' ').map(|word| match word {
                        "On" | "Off" => {
                            (format!("GET {system}"), format!(r#"{{"Id":"3","PowerState":"{word}"}}"#))
                        }
                        _ => (
                            format!(r#"POST {system}/Actions/ComputerSystem.Reset {{"ResetType":"{word}"}}"#),
                            String::new(),
                        ),
                    });
                    recording_of("3", action, &Vec::from_iter(exchanges))
                },
            );

        let learned = learn(&recordings, &LearnOptions::default()).unwrap();
        assert!(learned.proof.serves(), "{root}: {:#?}", learned.proof);
    }
}

#[test]
fn a_state_that_is_only_read_before_the_command_is_the_earlier_one() {
    let actions = [("off", "shutdown", "on", 1), ("on", "boot", "off", 2), ("reboot", "reboot", "on", 1)];
    let recordings = actions.map(|(action, word, before, code)| {
        let (state, order) = (format!(r#"{{"status":{code}}}"#), format!("POST /vm/3/{word}"));
        let mut named = call("3", action, &[("GET /vm/3", &state), (&order, "{}")]);
        let EventKind::Mark(mark) = &mut named.transcript.events[0].kind else { unreachable!() };
        mark.before.insert("3".to_owned(), before.into());
        named
    });

    let toml = learned(&recordings).toml;

    assert!(toml.contains(r#"on = "1", off = "2""#) && toml.contains(r#"orders = "off""#), "{toml}");
}

#[test]
fn a_command_without_its_content_gets_the_challenge_of_digest() {
    let mut recordings =
        switching(&[("POST /3", "who"), ("GET /3", "$B"), ("POST /3 turn=$S", "ok"), ("GET /3", "$S")]);
    for (index, event) in recordings.iter_mut().flat_map(|it| it.transcript.events.iter_mut().enumerate()) {
        let EventKind::Say { body: MessageBody::Text(text), .. } = &mut event.kind else { continue };
        *text = if index <= 3 {
            text.replace("200 OK", "401 Unauthorized\r\nWWW-Authenticate: Digest realm=\"pdu\", nonce=\"7\"")
        } else {
            text.replace("Host: pdu", "Host: pdu\r\nAuthorization: Digest ********")
        };
    }

    assert!(ask(&mut draft(&recordings), "POST /3").contains("Digest realm"));
}

#[test]
fn an_unconfirmed_off_for_another_id_than_the_on_is_not_learnt() {
    let off = call("web", "off", &[("POST /vm/8101/stop", "done")]);
    let on = call("web", "on", &[("POST /vm/8100/start", "done")]);

    assert!(learn(&[off, on], &LearnOptions::default()).is_err());
}
