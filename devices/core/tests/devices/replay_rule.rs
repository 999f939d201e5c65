//! The times of a replay and its rule for differences, which are the same for all protocols.

use std::net::SocketAddr;
use std::time::Duration;

use fencelab_devices::replay::{DivergenceKind, ReplayOutcome, ReplayVerdict, Timeline};
use fencelab_devices::time::Pace;
use fencelab_devices::{Credentials, Device, DeviceSpec, Fault, Power, recorded_timeline};
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::turns::TurnBuilder;
use fencelab_transcript::{
    ActionMark, DeviceIdentity, LinkInfo, Map, Side, Transcript, TranscriptEvent, TranscriptHeader,
};
use serde_json::json;

use crate::support::{self, IpmiBench, LANPLUS, ms};

const PROTOCOLS: [&str; 6] = ["ssh", "serial", "tls", "http", "redfish", "command"];

/// Returns a request for plug 3 as it is sent.
fn request(protocol: &str, verb: &str) -> String {
    match (protocol, verb) {
        // This read has the word of a command.
        ("http", "status") => "GET /outlets?start=0 HTTP/1.1\r\n\r\n".to_owned(),
        ("http", _) => format!("GET /outlet?id=3&do={verb} HTTP/1.1\r\n\r\n"),
        ("redfish", "status" | "version") => format!("GET /redfish/v1/{verb} HTTP/1.1\r\n\r\n"),
        ("redfish", _) => {
            format!("POST /redfish/v1/3.Reset HTTP/1.1\r\nContent-Length: {}\r\n\r\n{verb}", verb.len())
        }
        ("command", _) => format!("{}\n", json!({"program": "pdu", "arguments": [verb, "3"]})),
        ("tls", _) => format!("<RIBCL>\r\n<POWER DO=\"{verb}\"/>\r\n</RIBCL>\r\n"),
        _ => format!("{verb} 3\r\n"),
    }
}

/// Returns a session with one request, whose answer takes 400 ms.
fn exchange(protocol: &str, session: u32, at: Duration, verb: &str, answer: &str) -> Vec<TranscriptEvent> {
    let request = request(protocol, verb);
    let end = at + ms(400);
    let mut events = vec![TranscriptEvent::open(at, session, Map::new())];
    if protocol == "command" {
        let call = serde_json::from_str(&request).unwrap();
        let answer = json!({"stdout": answer, "exit": 0});
        events.push(TranscriptEvent::say_object(at, session, Side::Agent, protocol, call));
        events.push(TranscriptEvent::say_object(end, session, Side::Device, protocol, answer));
        return events;
    }

    let mut turns = TurnBuilder::new(session, Redactor::default()).with_pauses();
    events.extend(turns.push(at, Side::Agent, request.as_bytes()));
    let answer = if matches!(protocol, "http" | "redfish") {
        format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{answer}", answer.len())
    } else {
        // The echo comes at once, so only the pause within the turn has the time.
        events.extend(turns.push(at, Side::Device, request.as_bytes()));
        format!("{answer}\r\n> ")
    };
    events.extend(turns.push(end, Side::Device, answer.as_bytes()));
    events.extend(turns.close(end, Side::Agent));
    events
}

/// Returns an off whose plug is still on 4 s after the command, and off after 6 s. The status has a clock.
fn recorded(protocol: &str) -> Transcript {
    let plug = Some("3".to_owned());
    let mut events = vec![TranscriptEvent::mark(ms(0), 0, ActionMark::begin("off", plug.clone()))];
    let steps = [
        (0, "status", "ON"),
        (1, "off", "ok"),
        (3, "status", "ON"),
        (5, "status", "ON"),
        (7, "status", "OFF"),
    ];
    for (session, (second, verb, answer)) in (1..).zip(steps) {
        events.extend(exchange(protocol, session, ms(second * 1000), verb, &format!("{answer} at {second}")));
    }
    events.push(TranscriptEvent::mark(ms(8000), 0, ActionMark::end("off", plug, Some(0))));
    Transcript { header: header(protocol), events }
}

fn header(protocol: &str) -> TranscriptHeader {
    TranscriptHeader::new(DeviceIdentity::new("ACME", "PDU"), LinkInfo::new(protocol, "tcp", None))
}

fn replay(transcript: Transcript, pace: Pace) -> Device {
    Device::new(DeviceSpec::from_transcript(transcript).unwrap().at_pace(pace), &Credentials::default(), 1)
}

/// Sends a request in a new session. Returns the answer, and how long it took.
fn ask(device: &mut Device, at: Duration, verb: &str) -> (String, Duration) {
    let peer = SocketAddr::from(([127, 0, 0, 1], 40_000));
    let request = request(device.spec().faces[0].protocol(), verb);
    device.connect(at, 0, peer, None);
    device.handle(at, 0, peer, request.as_bytes());

    let (mut answer, mut now) = (Vec::new(), at);
    while let Some(wake) = device.next_wake().filter(|wake| *wake < at + ms(5000)) {
        now = wake;
        answer.extend(device.take_output(now).into_iter().flat_map(|output| output.bytes));
    }
    device.handle(now, 0, peer, &[]);
    (String::from_utf8(answer).unwrap(), now - at)
}

/// Sends a request every two seconds.
fn outcome(protocol: &str, verbs: &str) -> ReplayOutcome {
    let mut device = replay(recorded(protocol), Pace::RECORDED);
    for (step, verb) in (0..).zip(verbs.split(' ')) {
        ask(&mut device, ms(2000 * step), verb);
    }
    device.replay_outcome().unwrap()
}

#[test]
fn answers_take_their_recorded_time_at_each_pace() {
    for protocol in PROTOCOLS {
        for (pace, took) in [(Pace::INSTANT, 0), (Pace::RECORDED, 400), (Pace::slower(3.0), 1200)] {
            let mut device = replay(recorded(protocol), pace);

            assert_eq!(ask(&mut device, ms(0), "status").1, ms(took), "{protocol}");
        }
    }
}

#[test]
fn the_power_follows_the_clock_however_often_it_is_read() {
    for protocol in PROTOCOLS {
        for (factor, pause, off_at) in [(1.0, 500, 5000), (1.0, 9000, 5000), (3.0, 2000, 15_000)] {
            let mut device = replay(recorded(protocol), Pace::slower(factor));
            ask(&mut device, ms(0), "off");

            for at in (1..12).map(|poll| poll * pause) {
                let (answer, _) = ask(&mut device, ms(at), "status");
                assert!(
                    answer.contains(if at < off_at { "ON" } else { "OFF" }),
                    "{protocol} at {at}: {answer}"
                );
            }
            assert_eq!(device.plant().plugs()[0].last(Power::Off), Some(ms(off_at)), "{protocol}");
        }
    }
}

#[test]
fn with_invented_times_the_power_follows_the_polls() {
    for protocol in PROTOCOLS {
        let mut transcript = recorded(protocol);
        transcript.header.mark_times_as_invented();
        let mut device = replay(transcript, Pace::RECORDED);
        assert_eq!(ask(&mut device, ms(0), "off").1, ms(0));

        let is_off = [0; 3].map(|at| ask(&mut device, ms(at), "status").0.contains("OFF"));

        assert_eq!(is_off, [false, false, true], "{protocol}");
    }
}

#[test]
fn more_or_fewer_reads_and_sessions_are_harmless() {
    for protocol in PROTOCOLS {
        assert_eq!(
            outcome(protocol, "status off status status status").verdict(),
            ReplayVerdict::Same,
            "{protocol}"
        );
        for verbs in ["status status off status status status status", "off status"] {
            let outcome = outcome(protocol, verbs);

            assert_eq!(outcome.verdict(), ReplayVerdict::Harmless, "{protocol}: {outcome:?}");
        }
    }
}

#[test]
fn other_power_commands_are_findings() {
    for protocol in PROTOCOLS {
        for (verbs, kind) in [
            ("status reboot", DivergenceKind::OtherCommand),
            ("status off off", DivergenceKind::FurtherCommand),
            ("status off status status status status off", DivergenceKind::FurtherCommand),
            ("status off status on", DivergenceKind::FurtherCommand),
            ("status status", DivergenceKind::MissingCommand),
        ] {
            assert_eq!(
                outcome(protocol, verbs).cause().map(|cause| cause.kind),
                Some(kind),
                "{protocol}: {verbs}"
            );
        }
    }
}

#[test]
fn an_unrecorded_request_is_neither_a_pass_nor_a_finding() {
    for protocol in PROTOCOLS {
        assert_eq!(outcome(protocol, "status version").verdict(), ReplayVerdict::Unanswerable, "{protocol}");
    }
}

#[test]
fn a_status_from_before_the_command_is_not_repeated_after_it() {
    for protocol in PROTOCOLS {
        let mut transcript = recorded(protocol);
        transcript.events.retain(|event| event.session < 3);
        let mut device = replay(transcript, Pace::RECORDED);

        ask(&mut device, ms(0), "status");
        ask(&mut device, ms(1000), "off");
        ask(&mut device, ms(9000), "status");

        assert_eq!(device.replay_outcome().unwrap().verdict(), ReplayVerdict::Unanswerable, "{protocol}");
    }
}

#[test]
fn waiting_longer_than_a_recording_that_never_saw_the_change_is_not_judged() {
    let mut impatient = slow_bmc(Pace::RECORDED);
    impatient.device.record();
    assert!(matches!(impatient.open(LANPLUS), Some(Ok(()))));
    impatient.status();
    impatient.close();
    fence(&mut impatient, ms(2000));
    let recording = Transcript { header: header("ipmi"), events: impatient.device.take_events() };
    let mut patient = IpmiBench::from_device(replay(recording, Pace::RECORDED));

    fence(&mut patient, ms(9000));

    assert_eq!(patient.device.replay_outcome().unwrap().verdict(), ReplayVerdict::Unanswerable);
}

fn slow_bmc(pace: Pace) -> IpmiBench {
    let times =
        "answer = { login = \"150ms\", status = \"200ms\", command = \"300ms\" }\ndelay = { off = \"5s\"";
    let spec = support::parse(&support::toml("").replace("delay = { off = \"500ms\"", times));
    IpmiBench::from_device(Device::new(spec.at_pace(pace), &Credentials::default(), 1))
}

/// Switches off as an agent does. Returns whether it saw the plug off within the timeout, and when it ended.
fn fence(bench: &mut IpmiBench, timeout: Duration) -> (bool, Duration) {
    assert!(matches!(bench.open(LANPLUS), Some(Ok(()))));
    assert_eq!(bench.control(0), Some(0));

    let deadline = bench.now + timeout;
    while bench.now < deadline {
        if bench.status() == Some(Ok(Power::Off)) {
            return (true, bench.now);
        }
        bench.sleep(ms(1000));
    }
    (false, bench.now)
}

fn slow_bmc_recording() -> Transcript {
    let mut bench = slow_bmc(Pace::RECORDED);
    bench.device.record();
    fence(&mut bench, ms(60_000));
    Transcript { header: header("ipmi"), events: bench.device.take_events() }
}

#[test]
fn with_each_timeout_an_agent_ends_on_the_replay_as_on_the_device() {
    let recording = slow_bmc_recording();
    for seconds in 1..10 {
        let timeout = Duration::from_secs(seconds);

        let on_device = fence(&mut slow_bmc(Pace::RECORDED), timeout);
        let on_replay =
            fence(&mut IpmiBench::from_device(replay(recording.clone(), Pace::RECORDED)), timeout);

        assert_eq!(on_replay, on_device, "{seconds} s");
        assert_eq!(on_device.0, seconds >= 5);
    }
}

#[test]
fn each_kind_of_answer_is_measured() {
    let times = Timeline::answer_times(&[recorded_timeline(&slow_bmc_recording()).unwrap()]);

    assert_eq!([times.login, times.status, times.command], [150, 200, 300].map(ms));
}

#[test]
fn a_pace_stretches_a_described_device() {
    let [usual, slow] = [1.0, 3.0].map(|factor| {
        let mut bench = slow_bmc(Pace::slower(factor));
        fence(&mut bench, ms(60_000));
        bench.device.plant().plugs()[0].last(Power::Off).unwrap()
    });

    assert_eq!(slow, 3 * usual);
}

#[test]
fn each_document_of_ribcl_is_replayed_by_itself() {
    let (script, document) = ("<RIBCL>\r\n", "<?xml version=\"1.0\"?>\r\n<RIBCL></RIBCL>\n");
    let header = TranscriptHeader::new(DeviceIdentity::new("Acme", "iLO"), LinkInfo::new("tls", "tls", 443));
    let events = vec![
        TranscriptEvent::open(ms(0), 1, Map::new()),
        TranscriptEvent::say_text(ms(0), 1, Side::Agent, script.to_owned()),
        TranscriptEvent::say_text(ms(1), 1, Side::Device, document.repeat(2)),
    ];
    let spec = DeviceSpec::from_transcript(Transcript { header, events }).unwrap();
    let mut device = Device::new(spec, &Credentials::default(), 1);
    let peer = SocketAddr::from(([192, 0, 2, 1], 40_000));

    device.connect(ms(0), 0, peer, None);
    device.handle(ms(0), 0, peer, script.as_bytes());
    device.advance(ms(1000));

    let pieces = Vec::from_iter(device.take_output(ms(1000)).into_iter().map(|output| output.bytes));
    assert_eq!(pieces, [document.as_bytes(); 2]);
}

#[test]
fn under_a_fault_of_the_command_the_answers_follow_the_plug() {
    for protocol in PROTOCOLS {
        for (fault, shown) in [("not-done@off", "ON"), ("done-late(1s)", "OFF")] {
            let mut device = replay(recorded(protocol), Pace::RECORDED);
            device.set_faults(Fault::parse_all(fault).unwrap());
            ask(&mut device, ms(0), "off");

            assert!(ask(&mut device, ms(60_000), "status").0.contains(shown), "{protocol}: {fault}");
        }
    }
}

/// Replays resets of Redfish systems in another order. Each is the name of a system and a kind of reset.
fn reordered_resets(recorded: [&str; 3], sent: [&str; 3]) -> ReplayVerdict {
    let request = |reset: &str| {
        let (system, kind) = reset.split_at(1);
        format!(
            "POST /redfish/v1/Systems/{system}/A.Reset HTTP/1.1\r\nContent-Length: {}\r\n\r\n{kind}",
            kind.len()
        )
    };
    let mut events = Vec::new();
    for (session, reset) in (1..).zip(recorded) {
        let at = ms(1000 * u64::from(session));
        events.push(TranscriptEvent::say_text(at, session, Side::Agent, request(reset)));
        events.push(TranscriptEvent::say_text(at + ms(1), session, Side::Device, "HTTP/1.1 204 OK\r\n\r\n"));
    }

    let mut device = replay(Transcript { header: header("redfish"), events }, Pace::INSTANT);
    for (port, reset) in (40_000..).zip(sent) {
        let peer = SocketAddr::from(([127, 0, 0, 1], port));
        device.connect(ms(0), 0, peer, None);
        device.handle(ms(0), 0, peer, request(reset).as_bytes());
    }
    device.replay_outcome().unwrap().verdict()
}

#[test]
fn the_order_of_commands_counts_for_each_plug() {
    let recorded = ["1off", "2off", "1on"];

    assert_eq!(reordered_resets(recorded, ["2off", "1off", "1on"]), ReplayVerdict::Same);
    assert_eq!(reordered_resets(recorded, ["1off", "1on", "2off"]), ReplayVerdict::Same);
    assert_eq!(reordered_resets(recorded, ["2off", "1on", "1off"]), ReplayVerdict::Finding);
    assert_eq!(reordered_resets(recorded, ["3off", "1off", "1on"]), ReplayVerdict::Finding);
}
