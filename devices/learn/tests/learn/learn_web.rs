//! Tests of learning web servers: what is learnt for outlet 3 must switch its neighbours, and no other outlet.

use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::{Credentials, Device, Power};
use fencelab_learn::{Certainty, LearnError, LearnOptions, LearnedDevice, NamedTranscript, learn};
use fencelab_transcript::{
    ActionMark, DeviceIdentity, LinkInfo, Map, Side, Transcript, TranscriptEvent, TranscriptHeader,
};

use crate::learn_console::{orders, says};
use crate::support::peer;

/// Returns the bytes of a request that is written as `METHOD TARGET CONTENT`.
fn request(line: &str) -> String {
    let mut parts = line.splitn(3, ' ');
    let [method, target, content] = [(); 3].map(|()| parts.next().unwrap_or_default());
    format!("{method} {target} HTTP/1.1\r\nHost: pdu\r\nContent-Length: {}\r\n\r\n{content}", content.len())
}

/// Returns a recording of an action on outlet 3.
pub(crate) fn recording(action: &str, exchanges: &[(String, String)]) -> NamedTranscript {
    recording_of("3", action, exchanges)
}

/// The answer that a recording has with the status 404.
pub(crate) const NOT_FOUND: &str = r#"{"kind":"Status","reason":"NotFound"}"#;

pub(crate) fn recording_of(plug: &str, action: &str, exchanges: &[(String, String)]) -> NamedTranscript {
    let plug = Some(plug.to_owned());
    let mut events = vec![TranscriptEvent::mark(Duration::ZERO, 0, ActionMark::begin(action, plug.clone()))];
    let mut at = Duration::ZERO;
    for (session, (line, answer)) in (1..).zip(exchanges) {
        at += Duration::from_secs(1);
        let kind = if line.ends_with(".gif") { "image/gif" } else { "text/plain" };
        let status = if answer == NOT_FOUND { "404 Not Found" } else { "200 OK" };
        let answer = format!(
            "HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {}\r\n\r\n{answer}",
            answer.len()
        );
        events.push(TranscriptEvent::open(at, session, Map::new()));
        events.push(TranscriptEvent::say_text(at, session, Side::Agent, request(line)));
        events.push(TranscriptEvent::say_text(at, session, Side::Device, answer));
    }
    events.push(TranscriptEvent::mark(at, 0, ActionMark::end(action, plug, Some(0))));
    let header =
        TranscriptHeader::new(DeviceIdentity::new("Example", "Strip"), LinkInfo::new("http", "tcp", 80));
    NamedTranscript { name: format!("{action}.jsonl"), transcript: Transcript { header, events } }
}

/// A kind of web server. In its texts, `$S` is the word for the state of outlet 3, and `$T` is a time.
struct WebStrip {
    status: &'static str,
    answer: &'static str,
    order: &'static str,
    reply: &'static str,
    words: [&'static str; 2],
}

impl WebStrip {
    fn recordings(&self) -> [NamedTranscript; 2] {
        let [on, off] = self.words;
        let mut time = 1_700_000_000_000_u64;
        [("off", on, off), ("on", off, on)].map(|(action, before, after)| {
            let steps = [
                (self.status, self.answer, before),
                (self.order, self.reply, after),
                ("GET /led-$S.gif", "GIF", after),
                (self.status, self.answer, after),
            ];
            let exchanges = steps.map(|(line, answer, word)| {
                time += 1_234;
                [line, answer].map(|text| text.replace("$S", word).replace("$T", &time.to_string())).into()
            });
            recording(action, &exchanges)
        })
    }
}

pub(crate) fn ask(device: &mut Device, line: &str) -> String {
    let now = Duration::from_secs(1);
    device.connect(now, 0, peer(), None);
    device.handle(now, 0, peer(), request(line).as_bytes());
    String::from_utf8(device.take_output(now).into_iter().flat_map(|output| output.bytes).collect()).unwrap()
}

/// Sends an order and a reading to a learnt device. Returns the plugs that are off, and the answer to the reading.
pub(crate) fn after(learned: &LearnedDevice, order: &str, status: &str) -> (Vec<String>, String) {
    assert!(learned.proof.serves(), "{:#?}\n{}", learned.proof, learned.toml);
    let mut device = Device::new(Arc::clone(&learned.spec), &Credentials::default(), 1);
    ask(&mut device, order);
    let answer = ask(&mut device, status);
    let off = device.plant().plugs().iter().filter(|plug| plug.power() == Power::Off);
    (off.map(|plug| plug.name().to_owned()).collect(), answer)
}

fn with_plugs(recordings: &[NamedTranscript]) -> Result<LearnedDevice, LearnError> {
    learn(
        recordings,
        &LearnOptions { plugs: ["1", "2", "3", "4"].map(str::to_owned).to_vec(), ..LearnOptions::default() },
    )
}

#[test]
fn the_outlets_of_a_list_become_plugs() {
    let rows = "<tr><td>1</td><td>Web server</td><td class=ON>ON</td></tr>\n<tr><td>2</td><td>Mail</td><td class=ON>ON</td></tr>\n\
                <tr><td>3</td><td>Data</td><td class=$S>$S</td></tr>\n";
    let json = r#"{"time":$T,"outlets":[{"id":1,"state":"$O"},{"id":2,"state":"$O"},{"id":3,"state":"$S"}]}"#
        .replace("$O", "on")
        .leak();
    for (strip, order, shown) in [
        (
            WebStrip {
                status: "GET /all?_=$T",
                answer: json,
                order: "POST /set outlet=3&to=$S",
                reply: "ok",
                words: ["on", "off"],
            },
            "POST /set to=off&outlet=2",
            r#"{"id":2,"state":"off"},{"id":3,"state":"on"}"#,
        ),
        (
            WebStrip {
                status: "GET /",
                answer: rows,
                order: "GET /set?3=$S",
                reply: rows,
                words: ["ON", "OFF"],
            },
            "GET /set?2=OFF",
            "Mail</td><td class=OFF>OFF</td></tr>\n<tr><td>3</td><td>Data</td><td class=ON>ON",
        ),
        (
            WebStrip {
                status: "GET /s",
                answer: "P01=1<br>P02=1<br>P03=$S",
                order: "GET /s?P03=$S",
                reply: "",
                words: ["1", "0"],
            },
            "GET /s?P02=0",
            "P01=1<br>P02=0<br>P03=1",
        ),
        (
            WebStrip {
                status: "GET /s",
                answer: "[true,true,$S,true]",
                order: "PUT /outlets/2/state $S",
                reply: "",
                words: ["true", "false"],
            },
            "PUT /outlets/1/state false",
            "[true,false,true,true]",
        ),
    ] {
        let learned = learn(&strip.recordings(), &LearnOptions::default()).unwrap();
        let (off, answer) = after(&learned, order, &strip.status.replace("$T", "5"));
        assert!(off == ["2"] && answer.contains(shown), "{off:?} {answer}\n{}", learned.toml);
    }
}

#[test]
fn a_rule_holds_for_plugs_that_are_given_and_for_any_order_of_keys() {
    let strip = WebStrip {
        status: r#"POST /rpc {"id":3,"method":"Get","params":{"port":3}}"#,
        answer: r#"{"result":{"id":3,"on":$S},"id":3}"#,
        order: r#"POST /rpc {"id":4,"method":"Set","params":{"port":3,"on":$S}}"#,
        reply: r#"{"id":4}"#,
        words: ["true", "false"],
    };
    let alone = learn(&strip.recordings(), &LearnOptions::default()).unwrap();
    assert!(
        alone.notes.iter().any(|note| note.certainty == Certainty::Unknown && note.text.contains("--plugs"))
    );
    let order = r#"POST /rpc { "params": {"on": false, "port": 4}, "method": "Set", "id": 8 }"#;
    let status = r#"POST /rpc {"method":"Get","params":{"port":4},"id":9}"#;
    let (off, answer) = after(&with_plugs(&strip.recordings()).unwrap(), order, status);
    assert!(off == ["4"] && answer.ends_with(r#"{"result":{"id":4,"on":false},"id":9}"#), "{off:?} {answer}");
}

#[test]
fn an_id_that_follows_no_rule_gives_no_neighbours() {
    let strip = WebStrip {
        status: "GET /vm/abc",
        answer: "$S",
        order: "POST /vm/abc/$S",
        reply: "",
        words: ["up", "down"],
    };
    assert_eq!(with_plugs(&strip.recordings()).unwrap_err(), LearnError::NoSuchPlug("1".to_owned()));
    let learned = learn(&strip.recordings(), &LearnOptions::default()).unwrap();
    assert_eq!(after(&learned, "POST /vm/abc/down", "GET /vm/abc").0, ["3"]);
}

#[test]
fn of_two_requests_before_a_change_neither_is_an_order() {
    let exchanges = [("GET /3", "on"), ("POST /3/a", ""), ("POST /3/b", ""), ("GET /3", "off")];
    let off = recording("off", &exchanges.map(|(line, answer)| (line.to_owned(), answer.to_owned())));
    let learned = learn(&[off], &LearnOptions::default()).unwrap();
    assert_eq!(orders(&learned), [""; 0]);
    assert_eq!(learned.toml.matches("harmless = false  # This request may switch").count(), 2);
    assert!(!learned.proof.serves());
}

const LIST: &str =
    r#"[{"id":1,"state":"on"},{"id":2,"state":"on"},{"id":3,"state":"$S"},{"id":4,"state":"on"}]"#;

/// Learns an off and an on with these exchanges. `$B` is the word for the state before the action, and `$S` that after it.
pub(crate) fn learn_both(
    exchanges: &[(&str, &str)],
    [on, off]: [&str; 2],
) -> Result<LearnedDevice, LearnError> {
    let recordings = [("off", on, off), ("on", off, on)].map(|(action, before, after)| {
        let fill = |text: &str| text.replace("$B", before).replace("$S", after);
        recording(action, &Vec::from_iter(exchanges.iter().map(|(line, answer)| (fill(line), fill(answer)))))
    });
    learn(&recordings, &LearnOptions::default())
}

/// Learns a strip from these requests between two readings of a list.
fn learn_between(list: &str, requests: &[&str]) -> Result<LearnedDevice, LearnError> {
    let before = list.replace("$S", "$B");
    let mut exchanges = vec![("GET /all", before.as_str())];
    exchanges.extend(requests.iter().map(|request| (*request, "ok")));
    exchanges.push(("GET /all", list));
    learn_both(&exchanges, ["on", "off"])
}

fn is_harmless(learned: &LearnedDevice, path: &str) -> bool {
    let table = learned.toml.split("\n\n").find(|table| table.contains(&format!("match = \"GET {path}")));
    !table.unwrap().contains("harmless = false")
}

#[test]
fn a_request_that_could_name_the_plug_in_another_way_gives_no_neighbours() {
    for order in
        [r#"POST /set {"delay":3,"relay":2,"to":"$S"}"#, "POST /set o1=on&o3=$S&o4=on", "POST /set 3=$S&4=on"]
    {
        let learned = learn_between(LIST, &[order]).unwrap();
        assert_eq!(learned.spec.plant.plugs.len(), 1, "{}", learned.toml);
        assert!(says(&learned, Certainty::Unknown, "how requests name other plugs"));
        assert_eq!(after(&learned, &order.replace("$S", "off"), "GET /all").0, ["3"]);
    }
}

#[test]
fn a_get_that_may_commit_an_order_is_not_harmless() {
    let learned = learn_between(LIST, &["POST /set outlet=3&to=$S", "GET /apply"]).unwrap();
    assert!(is_harmless(&learned, "/all") && !is_harmless(&learned, "/apply"), "{}", learned.toml);
    assert!(
        says(&learned, Certainty::Likely, "`POST /set`")
            && !says(&learned, Certainty::Certain, "`POST /set`")
    );
}

#[test]
fn a_toggle_that_is_answered_with_the_list_is_not_harmless() {
    let before = LIST.replace("$S", "$B");
    let learned = learn_both(&[("GET /all", &before), ("GET /toggle/3", LIST)], ["on", "off"]).unwrap();
    assert!(!is_harmless(&learned, "/toggle") && !learned.proof.serves(), "{}", learned.toml);
}

#[test]
fn an_order_that_is_answered_like_a_status_shows_its_change() {
    let exchanges = [("GET /relay/3", r#"{"ison":$B}"#), ("GET /relay/3?turn=$S", r#"{"ison":$S}"#)];
    let learned = learn_both(&exchanges, ["true", "false"]).unwrap();
    let (off, answer) = after(&learned, "GET /relay/3?turn=false", "GET /relay/3");
    assert!(off == ["3"] && answer.ends_with(r#"{"ison":false}"#), "{off:?} {answer}");
}

#[test]
fn a_mark_must_name_the_row_that_changes_unless_the_list_counts_from_zero() {
    let list = |ids: [u8; 4], own: usize| {
        let row = |(at, id): (usize, &u8)| {
            format!(r#"{{"id":{id},"state":"{}"}}"#, if at == own { "$S" } else { "on" })
        };
        format!("[{}]", Vec::from_iter(ids.iter().enumerate().map(row)).join(","))
    };
    for own in [1, 3] {
        let learned = learn_between(&list([1, 2, 3, 4], own), &["POST /set to=$S"]);
        assert!(
            matches!(learned, Err(LearnError::WrongPlug { changed, .. }) if changed == (own + 1).to_string())
        );
    }
    assert!(learn_between(&list([0, 1, 2, 3], 2), &["POST /set relay=2&to=$S"]).unwrap().proof.serves());
}

#[test]
fn a_login_of_json_rpc_is_answered_with_the_id_of_its_call() {
    let login = |password: &str, id: u8| {
        format!(
            r#"POST /rpc {{"method":"user.login","params":{{"user":"lab","password":"{password}"}},"id":{id}}}"#
        )
    };
    let recordings = [("off", "on"), ("on", "off")].map(|(action, before)| {
        let status = |state: &str| ("GET /state?outlet=3".to_owned(), format!(r#"{{"state":"{state}"}}"#));
        let logged_in = (login("********", 1), r#"{"result":"ok","id":1}"#.to_owned());
        let order = (format!("POST /set outlet=3&to={action}"), "ok".to_owned());
        recording(action, &[logged_in, status(before), order, status(action)])
    });
    let mut device = Device::new(with_plugs(&recordings).unwrap().spec, &Credentials::default(), 1);
    let answer = ask(&mut device, &login("fencelab", 41));
    assert!(answer.replace(' ', "").ends_with(r#""id":41}"#), "{answer}");
}
