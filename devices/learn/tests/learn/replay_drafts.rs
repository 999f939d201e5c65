//! Tests of the draft that replays its recordings, at devices whose answers have no known word.

use std::net::SocketAddr;
use std::time::Duration;

use fencelab_devices::{Credentials, Device, Fault, Power};
use fencelab_learn::{LearnOptions, NamedTranscript, ReplayDraft, ReplayDraftError, StateWords};
use fencelab_transcript::{EventKind, Map, MessageBody, RecordedBytes, Side, TranscriptEvent};

use crate::learn_console::recording;

/// Returns a recording of a console whose prompt counts. `+` and `-` stand for a reading, and a line that begins
/// with `?` is asked about.
fn counting_console(action: &str, exit: i32, lines: &[&str]) -> NamedTranscript {
    let mut turns = vec!["0 box> ".to_owned()];
    for (count, line) in (1..).zip(lines) {
        let (typed, answer) = match *line {
            "+" => ("zeige 3", format!("3: in Betrieb\n{count} box> ")),
            "-" => ("zeige 3", format!("3: gesperrt\n{count} box> ")),
            line => match line.strip_prefix('?') {
                Some(asked) => (asked, "Sicher? ".to_owned()),
                None => (line, format!("{count} box> ")),
            },
        };
        turns.extend([format!("{typed}\n"), format!("{typed}\n{answer}")]);
    }
    let mut named = recording(action, Some("3"), Some(exit), &turns);
    "raw".clone_into(&mut named.transcript.header.link.protocol);
    named
}

fn with_statuses(off: &[&str], on: &[&str]) -> Vec<NamedTranscript> {
    vec![
        counting_console("status", 0, &["+"]),
        counting_console("off", 0, off),
        counting_console("status", 2, &["-"]),
        counting_console("on", 0, on),
    ]
}

fn plain_recordings() -> Vec<NamedTranscript> {
    with_statuses(&["+", "sperre 3", "-"], &["-", "starte 3", "+"])
}

/// One connection to a draft. Each request comes a second after the last one.
struct Client {
    device: Device,
    now: Duration,
    greeting: Vec<u8>,
}

const PEER: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(std::net::Ipv4Addr::LOCALHOST), 40_000);

impl Client {
    fn new(recordings: &[NamedTranscript], faults: &str) -> Self {
        let learned = ReplayDraft::new(recordings).unwrap().write(&LearnOptions::default()).unwrap();
        let mut device = Device::new(learned.spec, &Credentials::default(), 1);
        device.set_faults(Fault::parse_all(faults).unwrap());
        device.connect(Duration::ZERO, 0, PEER, None);

        let mut client = Self { device, now: Duration::ZERO, greeting: Vec::new() };
        client.greeting = client.wait();
        client
    }

    fn wait(&mut self) -> Vec<u8> {
        self.now += Duration::from_secs(1);
        self.device.take_output(self.now).into_iter().flat_map(|output| output.bytes).collect()
    }

    fn send(&mut self, bytes: &[u8]) -> Vec<u8> {
        self.device.handle(self.now, 0, PEER, bytes);
        self.wait()
    }

    fn say(&mut self, line: &str) -> String {
        String::from_utf8(self.send(format!("{line}\r\n").as_bytes())).unwrap()
    }

    fn power(&self) -> Power {
        self.device.plant().plugs()[0].power()
    }
}

#[test]
fn the_answers_follow_the_plug_in_any_order_of_commands() {
    let mut client = Client::new(&plain_recordings(), "");

    for (command, shown) in [
        ("starte 3", "in Betrieb"),
        ("sperre 3", "gesperrt"),
        ("sperre 3", "gesperrt"),
        ("starte 3", "in Betrieb"),
    ] {
        client.say(command);
        assert!((0..5).all(|_| client.say("zeige 3").contains(shown)), "{command}");
    }
}

#[test]
fn an_ignored_command_leaves_the_answers_as_they_were() {
    let mut client = Client::new(&plain_recordings(), "not-done@off");

    client.say("sperre 3");

    assert!(client.say("zeige 3").contains("in Betrieb"));
    assert_eq!(client.power(), Power::On);
}

#[test]
fn a_slow_plug_shows_its_old_state_until_it_has_switched() {
    let mut client = Client::new(&plain_recordings(), "done-late(2500ms)");

    client.say("sperre 3");

    assert_eq!([0; 3].map(|_| client.say("zeige 3").contains("gesperrt")), [false, false, true]);
}

#[test]
fn an_unknown_state_is_neither_of_the_recorded_ones() {
    let answer = Client::new(&plain_recordings(), "state-unknown").say("zeige 3");

    assert!(answer.contains("3: Unknown") && answer.ends_with("box> "), "{answer}");
}

#[test]
fn a_stale_answer_shows_the_state_before_the_command() {
    let mut client = Client::new(&plain_recordings(), "stale(10s)");

    client.say("sperre 3");

    assert!(client.say("zeige 3").contains("in Betrieb"));
    assert_eq!(client.power(), Power::Off);
}

#[test]
fn bare_tcp_gets_no_options_of_telnet() {
    assert_eq!(Client::new(&plain_recordings(), "").greeting, b"0 box> ");
}

#[test]
fn the_draft_knows_its_delays_and_the_words_that_follow_the_power() {
    let draft =
        ReplayDraft::new(&with_statuses(&["+", "sperre 3", "+", "-"], &["-", "starte 3", "+"])).unwrap();

    let timing = draft.write(&LearnOptions::default()).unwrap().spec.plant.timing;
    assert!(timing.off > timing.on);
    let words = StateWords { on: "in Betrieb".to_owned(), off: "gesperrt".to_owned() };
    assert!(draft.possible_state_words().contains(&words));
}

#[test]
fn a_command_acts_only_with_its_own_confirmation() {
    let mut recordings = with_statuses(&["+", "?sperre 3", "ja", "-"], &["-", "?starte 3", "ja", "+"]);
    recordings.push(counting_console("reboot", 0, &["+", "?sperre 3", "ja", "-", "?starte 3", "ja", "+"]));
    let mut client = Client::new(&recordings, "");

    let powers = ["starte 3", "ja", "sperre 3", "ja", "sperre 3", "ja", "starte 3", "ja"].map(|line| {
        client.say(line);
        client.power() == Power::On
    });

    assert_eq!(powers, [true, true, true, false, false, false, false, true]);
}

#[test]
fn a_toggle_is_played_only_if_a_status_has_shown_it() {
    let mut client = Client::new(&with_statuses(&["+", "wechsle 3", "-"], &["-", "wechsle 3", "+"]), "");
    for power in [Power::Off, Power::On] {
        client.say("wechsle 3");
        assert_eq!(client.power(), power);
    }

    let blind = [counting_console("off", 0, &["wechsle 3"]), counting_console("on", 0, &["wechsle 3"])];
    assert_eq!(ReplayDraft::new(&blind).unwrap_err(), ReplayDraftError::SameCommand);
}

#[test]
fn an_agent_without_status_has_a_draft_of_its_commands() {
    let recordings = [counting_console("off", 0, &["sperre 3"]), counting_console("on", 0, &["starte 3"])];
    let mut client = Client::new(&recordings, "");

    client.say("sperre 3");

    assert_eq!(client.power(), Power::Off);
}

#[test]
fn an_off_that_only_reads_gives_no_draft() {
    let recordings = with_statuses(&["+", "-"], &["-", "starte 3", "+"]);

    assert_eq!(ReplayDraft::new(&recordings).unwrap_err(), ReplayDraftError::NoCommand(Power::Off));
}

#[test]
fn a_request_that_was_never_recorded_is_logged_as_unknown() {
    let mut client = Client::new(&plain_recordings(), "");

    client.say("sperre 4");

    let last = client.device.requests().last().unwrap();
    assert_eq!((last.request.as_str(), last.origin.invention().is_some()), ("sperre 4", true));
    assert_eq!(client.power(), Power::On);
}

/// A frame of a relay board. It has the bytes of both line endings.
fn frame(code: char) -> Vec<u8> {
    vec![0xa0, b'\r', b'\n', code as u8 - b'0']
}

/// Returns a recording in which each digit is a frame. The client and the device take turns, and `_` is no answer.
fn relay_board(action: &str, exit: i32, codes: &str) -> NamedTranscript {
    let turns =
        std::iter::once(String::new()).chain(codes.chars().map(|code| code.to_string().replace('_', "")));
    let mut named = recording(action, Some("3"), Some(exit), &Vec::from_iter(turns));
    "serial".clone_into(&mut named.transcript.header.link.protocol);
    for event in &mut named.transcript.events {
        if let EventKind::Say { body, .. } = &mut event.kind
            && let MessageBody::Text(code) = body
        {
            *body = MessageBody::Hex(RecordedBytes::from(Vec::from_iter(code.chars().flat_map(frame))));
        }
    }
    named
}

#[test]
fn binary_frames_follow_the_plug_whether_a_command_is_answered_or_not() {
    for (off, on) in [("510050", "501151"), ("510_50", "501_51")] {
        let recordings = [
            relay_board("status", 0, "51"),
            relay_board("off", 0, off),
            relay_board("status", 2, "50"),
            relay_board("on", 0, on),
        ];
        for (faults, state) in [("", '0'), ("not-done", '1')] {
            let mut client = Client::new(&recordings, faults);

            client.send(&frame('0'));

            assert_eq!(
                [0; 2].map(|_| client.send(&frame('5'))),
                [frame(state), frame(state)],
                "{off} {faults}"
            );
        }
    }
}

/// Returns a recording in which the client and the device take turns, and the client begins.
fn spoken(protocol: &str, action: &str, exit: i32, turns: &[&str]) -> NamedTranscript {
    let turns = Vec::from_iter([""].iter().chain(turns).map(|turn| (*turn).to_owned()));
    let mut named = recording(action, Some("3"), Some(exit), &turns);
    protocol.clone_into(&mut named.transcript.header.link.protocol);
    named
}

#[test]
fn a_short_command_without_an_answer_is_told_from_the_next_query() {
    for (query, [off, on], [is_off, is_on]) in [
        ("[", ["q", "g"], ["\x00", "\x04"]),
        ("[", ["\r", "\x03"], ["0", "1"]),
        ("?", ["A3", "B3"], ["1101\n", "1111\n"]),
        ("S3", ["c", "C"], ["aus", "an"]),
    ] {
        let recordings = [
            spoken("serial", "status", 0, &[query, is_on]),
            spoken("serial", "off", 0, &[query, is_on, &format!("{off}{query}"), is_off]),
            spoken("serial", "status", 2, &[query, is_off]),
            spoken("serial", "on", 0, &[query, is_off, &format!("{on}{query}"), is_on]),
        ];
        for (faults, state) in [("", is_off), ("not-done", is_on)] {
            let mut client = Client::new(&recordings, faults);

            client.send(off.as_bytes());

            for _ in 0..2 {
                assert_eq!(client.send(query.as_bytes()), state.replace('\n', "\r\n").as_bytes(), "{off:?}");
            }
        }
    }
}

#[test]
fn a_request_that_carries_the_login_may_still_read_or_switch() {
    let post = |rest: &str| {
        let form = format!("login=admin&password=********&{rest}");
        format!("POST / HTTP/1.1\nContent-Length: {}\n\n{form}", form.len())
    };
    let [is_off, is_on] = ["0", "1"].map(|state| format!("HTTP/1.1 200 OK\nContent-Length: 1\n\n{state}"));
    let done = "HTTP/1.1 200 OK\nContent-Length: 2\n\nok";

    for query in [post("r=3"), "GET /3 HTTP/1.1\n\n".to_owned()] {
        let recordings = [
            spoken("http", "status", 0, &[&query, &is_on]),
            spoken("http", "off", 0, &[&query, &is_on, &post("r=3&v=0"), done, &query, &is_off]),
            spoken("http", "status", 2, &[&query, &is_off]),
            spoken("http", "on", 0, &[&query, &is_off, &post("r=3&v=1"), done, &query, &is_on]),
        ];

        assert!(ReplayDraft::new(&recordings).unwrap().shows_state(), "{query}");
    }
}

#[test]
fn one_session_with_an_off_and_an_on_is_enough() {
    let session = counting_console("reboot", 0, &["+", "sperre 3", "-", "starte 3", "+"]);
    let mut client = Client::new(&[session], "");

    client.say("sperre 3");

    assert!(client.say("zeige 3").contains("gesperrt"));
    let blind = counting_console("reboot", 0, &["stop 3", "start 3"]);
    assert_eq!(ReplayDraft::new(&[blind]).unwrap_err(), ReplayDraftError::NoOff);
}

#[test]
fn a_byte_that_counts_the_frames_may_have_any_value_and_is_repeated() {
    assert_counter_is_found(|_| ());
}

#[test]
fn a_counter_may_go_on_in_the_next_connection() {
    assert_counter_is_found(|events| {
        let mut session = 0;
        let mut split = Vec::new();
        for mut event in events.drain(..).filter(|event| !matches!(event.kind, EventKind::Open(_))) {
            if matches!(event.kind, EventKind::Say { from: Side::Agent, .. }) {
                session += 1;
                split.push(TranscriptEvent::open(event.at, session, Map::new()));
            }
            event.session *= session;
            split.push(event);
        }
        *events = split;
    });
}

#[track_caller]
fn assert_counter_is_found(change: fn(&mut Vec<TranscriptEvent>)) {
    let mut recordings = [
        relay_board("status", 0, "51"),
        relay_board("off", 0, "510050"),
        relay_board("status", 2, "50"),
        relay_board("on", 0, "501151"),
    ];
    for named in &mut recordings {
        let bodies = named.transcript.events.iter_mut().filter_map(|event| match &mut event.kind {
            EventKind::Say { body: MessageBody::Hex(bytes), .. } => Some(bytes),
            _ => None,
        });
        for (turn, bytes) in (2..).zip(bodies) {
            *bytes = RecordedBytes::from([vec![turn / 2], bytes.to_lossy()].concat());
        }
        change(&mut named.transcript.events);
    }
    let mut client = Client::new(&recordings, "");
    let counted = |number: u8, code| [vec![number], frame(code)].concat();

    assert_eq!(client.send(&counted(77, '5')), counted(77, '1'));
    client.send(&counted(78, '0'));
    assert_eq!(client.send(&counted(79, '5')), counted(79, '0'));
}

#[test]
fn an_unknown_state_that_is_a_valid_mask_counts_as_on() {
    let mut client = Client::new(
        &[
            relay_board("status", 0, "51"),
            relay_board("off", 0, "510050"),
            relay_board("status", 2, "50"),
            relay_board("on", 0, "501151"),
        ],
        "state-unknown",
    );
    // Only a new connection is recorded.
    client.device.handle(client.now, 0, PEER, &[]);
    client.device.record();
    client.device.connect(client.now, 0, PEER, None);

    assert_eq!(client.send(&frame('5')), frame('3'));
    client.send(&[]);

    let events = client.device.take_events();
    let claims = client.device.spec().claims(&events);
    assert_eq!(Vec::from_iter(claims.iter().map(|claim| claim.power)), [Some(Power::On)]);
}

#[test]
fn a_random_id_in_a_line_may_have_any_value() {
    let call = |action, exit, lines: &[(&str, &str)]| {
        let turns = lines.iter().flat_map(|(line, answer)| [format!("{line}\n"), format!("{answer}\n> ")]);
        recording(action, Some("3"), Some(exit), &Vec::from_iter(["> ".to_owned()].into_iter().chain(turns)))
    };
    let recordings = [
        call("status", 0, &[("zeige 3 id=k81a", "k81a hell")]),
        call("off", 0, &[("sperre 3 id=p27f", "p27f")]),
        call("status", 2, &[("zeige 3 id=z55c", "z55c dunkel")]),
        call("on", 0, &[("starte 3 id=m90d", "m90d")]),
    ];
    let mut client = Client::new(&recordings, "");

    client.say("sperre 3 id=a11a");

    assert_eq!(client.say("zeige 3 id=b22b"), "b22b dunkel\r\n> ");
}

#[test]
fn a_counter_at_the_start_of_each_line_is_no_command() {
    let call = |action, exit, codes: &str| {
        let mut turns = vec!["ready\n".to_owned()];
        for (count, code) in (1..).zip(codes.chars()) {
            let (line, answer) = match code {
                '+' => ("GET 3", "VAL 3 closed"),
                '-' => ("GET 3", "VAL 3 open"),
                '0' => ("SET 3 open", "ACK"),
                _ => ("SET 3 closed", "ACK"),
            };
            turns.extend([format!("#{count} {line}\n"), format!("#{count} {answer}\n")]);
        }
        recording(action, Some("3"), Some(exit), &turns)
    };
    let recordings = [
        call("status", 0, "+"),
        call("off", 0, "0-"),
        call("status", 2, "-"),
        call("on", 0, "1+"),
        call("reboot", 0, "0-1+"),
    ];
    let mut client = Client::new(&recordings, "not-done@on");

    let answers =
        ["#1 SET 3 open", "#2 GET 3", "#3 SET 3 closed", "#4 GET 3", "#5 GET 3"].map(|it| client.say(it));

    assert_eq!(answers.concat(), "#1 ACK\r\n#2 VAL 3 open\r\n#3 ACK\r\n#4 VAL 3 open\r\n#5 VAL 3 open\r\n");
    assert_eq!(client.power(), Power::Off);
}

/// Returns the recordings of a relay board after a change of each frame. `change` gets the numbers of the call and
/// of the frame in it.
fn changed_frames(prefix: &str, change: impl Fn(u8, u8, Vec<u8>) -> Vec<u8>) -> Vec<NamedTranscript> {
    let calls = [
        ("status", 0, "51"),
        ("off", 0, "0050"),
        ("status", 2, "50"),
        ("on", 0, "1151"),
        ("status", 0, "51"),
    ];
    let mut recordings = Vec::new();
    for (call, (action, exit, codes)) in (0..).zip(calls) {
        let mut named = relay_board(action, exit, &format!("{prefix}{codes}"));
        named.name = format!("{call}.jsonl");
        let bodies = named.transcript.events.iter_mut().filter_map(|event| match &mut event.kind {
            EventKind::Say { body: MessageBody::Hex(bytes), .. } => Some(bytes),
            _ => None,
        });
        for (turn, bytes) in (0..).zip(bodies) {
            *bytes = RecordedBytes::from(change(call, turn, bytes.to_lossy()));
        }
        recordings.push(named);
    }
    recordings
}

#[test]
fn a_random_id_in_a_frame_may_have_any_value_and_is_repeated() {
    let recordings =
        changed_frames("", |call, turn, bytes| [vec![call * 37, 200 - call - turn / 2 * 9], bytes].concat());
    let mut client = Client::new(&recordings, "");
    let with_id = |id: [u8; 2], code| [id.to_vec(), frame(code)].concat();

    assert_eq!(client.send(&with_id([1, 2], '5')), with_id([1, 2], '1'));
    client.send(&with_id([90, 13], '0'));
    assert_eq!(client.send(&with_id([7, 7], '5')), with_id([7, 7], '0'));
}

#[test]
fn a_client_may_introduce_itself_with_any_name() {
    let greeting = |name: u8| [frame('7'), vec![name, name + 1]].concat();
    let recordings =
        changed_frames("78", |call, turn, bytes| if turn == 0 { greeting(call * 3) } else { bytes });
    let mut client = Client::new(&recordings, "");

    assert_eq!(client.send(&greeting(99)), frame('8'));
    client.send(&frame('0'));
    assert_eq!(client.power(), Power::Off);
}
