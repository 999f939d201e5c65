//! Strict replay of a console from a fixed transcript, in virtual time.

use std::net::SocketAddr;
use std::time::Duration;

use fencelab_devices::{Credentials, Device, DeviceSpec, Fault, Power};
use fencelab_transcript::Transcript;
use proptest::prelude::*;

use crate::support::console::any_transcript;

/// Two sessions: an off by the user `apc` with a status before and after, and a wrong password. Line 1 is the
/// header.
const RECORDED: &str = r#"{"transcript":"1.0","device":{"vendor":"ACME","model":"PDU"},"link":{"protocol":"PROTOCOL","transport":"tcp"},"redacted":["password"]}
{"t":0.0,"s":0,"mark":"begin","action":"off","plug":"3","before":{"3":"on"}}
{"t":0.1,"s":1,"open":{}}
{"t":0.2,"s":1,"from":"device","text":"User: "}
{"t":0.3,"s":1,"from":"agent","text":"apc\r\n"}
{"t":0.4,"s":1,"from":"device","text":"apc\r\nPassword: "}
{"t":0.5,"s":1,"from":"agent","text":"********\r\n"}
{"t":0.6,"s":1,"from":"device","text":"\r\n> "}
{"t":0.7,"s":1,"from":"agent","text":"status 3\r\n"}
{"t":0.8,"s":1,"from":"device","text":"status 3\r\n3 is on\r\n> "}
{"t":1.0,"s":1,"from":"agent","text":"off 3\r\n"}
{"t":1.5,"s":1,"from":"device","text":"off 3\r\nok\r\n> "}
{"t":2.0,"s":1,"from":"agent","text":"status 3\r\n"}
{"t":2.1,"s":1,"from":"device","text":"status 3\r\n3 is off\r\n> "}
{"t":2.2,"s":1,"from":"agent","text":"\u001bexit\r\n"}
{"t":2.3,"s":1,"from":"device","text":"Bye\r\n"}
{"t":2.4,"s":1,"close":"device"}
{"t":2.5,"s":0,"mark":"end","action":"off","plug":"3","exit":0,"after":{"3":"off"}}
{"t":3.0,"s":2,"open":{}}
{"t":3.1,"s":2,"from":"device","text":"User: "}
{"t":3.2,"s":2,"from":"agent","text":"apc\r\n"}
{"t":3.3,"s":2,"from":"device","text":"apc\r\nPassword: "}
{"t":3.4,"s":2,"from":"agent","text":"********\r\n"}
{"t":3.5,"s":2,"from":"device","text":"\r\nUser: "}
{"t":3.6,"s":2,"close":"agent"}
"#;

fn transcript(protocol: &str) -> Transcript {
    let text = RECORDED.replace("PROTOCOL", protocol);
    Transcript::parse("recorded.jsonl", &text).unwrap_or_else(|error| panic!("{error}"))
}

/// A client of a replayed console, in virtual time.
struct ReplayTerminal {
    device: Device,
    now: Duration,
    peer: SocketAddr,
    is_over: bool,
}

impl ReplayTerminal {
    fn new() -> Self {
        let spec = DeviceSpec::from_transcript(transcript("serial")).unwrap();
        let mut device = Device::new(spec, &Credentials::default(), 9);
        device.record();
        let peer = SocketAddr::from(([127, 0, 0, 1], 40_000));
        Self { device, now: Duration::ZERO, peer, is_over: false }
    }

    fn connect(&mut self) -> String {
        self.is_over = false;
        self.device.connect(self.now, 0, self.peer, None);
        self.take_output()
    }

    fn take_output(&mut self) -> String {
        let mut text = Vec::new();
        for output in self.device.take_output(self.now) {
            self.is_over |= output.bytes.is_empty();
            text.extend(output.bytes);
        }
        String::from_utf8(text).unwrap()
    }

    fn type_text(&mut self, text: &str) -> String {
        self.device.handle(self.now, 0, self.peer, text.as_bytes());
        self.take_output()
    }

    /// Types the recorded off with this line ending, in one piece or byte by byte.
    fn off(&mut self, enter: &str, cut: bool) -> String {
        let mut received = self.connect();
        for line in ["lab", "fencelab", "status 3", "off 3", "status 3", "\u{1b}exit"] {
            let line = format!("{line}{enter}");
            if cut {
                received.extend(line.chars().map(|c| self.type_text(&c.to_string())));
            } else {
                received.push_str(&self.type_text(&line));
            }
        }
        received
    }

    fn divergences(&self) -> Vec<String> {
        self.device.divergences().iter().map(ToString::to_string).collect()
    }
}

#[test]
fn what_was_recorded_is_sent_however_the_questions_are_cut() {
    for enter in ["\r\n", "\r", "\n", "\r\0"] {
        for cut in [false, true] {
            let mut partner = ReplayTerminal::new();
            let received = partner.off(enter, cut);
            let expected = "User: apc\r\nPassword: \r\n> status 3\r\n3 is on\r\n> off 3\r\nok\r\n> status 3\r\n3 is off\r\n> Bye\r\n";
            assert_eq!(received, expected, "{enter:?} {cut}");
            assert!(partner.is_over && partner.divergences().is_empty(), "{:?}", partner.divergences());
            let asked: Vec<&str> =
                partner.device.requests().iter().map(|request| request.request.as_str()).collect();
            assert_eq!(asked, ["apc", "********", "status 3", "off 3", "status 3", "\u{1b}exit"]);
            let recording: String =
                partner.device.take_events().iter().map(|event| format!("{event:?}")).collect();
            assert!(!recording.contains("fencelab"), "{recording}");
        }
    }
}

/// Returns a client at the end of the second recorded session, in which the agent disconnected.
fn at_the_end_of_the_record() -> ReplayTerminal {
    let mut partner = ReplayTerminal::new();
    partner.off("\r", false);
    partner.connect();
    partner.type_text("lab\r");
    assert_eq!(partner.type_text("fencelab\r"), "\r\nUser: ");
    partner
}

#[test]
fn a_goodbye_that_the_record_lacks_is_no_deviation() {
    for goodbye in ["4", "exit\r"] {
        let mut partner = at_the_end_of_the_record();
        assert_eq!(partner.type_text(goodbye), "");
        partner.type_text("");
        assert_eq!(partner.divergences(), [""; 0], "{goodbye:?}");
    }
}

#[test]
fn who_asks_on_behind_the_record_is_hung_up() {
    let mut partner = at_the_end_of_the_record();
    assert_eq!(partner.type_text("off 3\r"), "");
    assert!(!partner.is_over);
    partner.now += Duration::from_secs(2);
    partner.device.advance(partner.now);
    assert_eq!(partner.take_output(), "");
    assert!(partner.is_over);
    let divergences = partner.divergences();
    assert!(matches!(&*divergences, [one] if one.contains("got `off 3`")), "{divergences:?}");

    // Nor is it a goodbye if more than one line comes.
    let mut partner = at_the_end_of_the_record();
    partner.type_text("off 3\rexit\r");
    assert!(partner.is_over && partner.divergences().len() == 1, "{:?}", partner.divergences());
}

#[test]
fn a_goodbye_after_the_last_answer_need_not_come() {
    let mut partner = ReplayTerminal::new();
    partner.connect();

    partner.type_text("lab\rfencelab\rstatus 3\roff 3\rstatus 3\r");

    assert_eq!(partner.device.replay_outcome().unwrap().divergences, []);
}

#[test]
fn a_client_that_half_closes_gets_each_answer_and_then_the_end() {
    for faults in [None, Some("delay(1s)@to-device"), Some("delay(1s)@from-device")] {
        let spec = DeviceSpec::from_transcript(transcript("raw")).unwrap();
        let mut partner =
            ReplayTerminal { device: Device::new(spec, &Credentials::default(), 9), ..ReplayTerminal::new() };
        partner.device.keep_recorded_timing(true);
        partner.device.set_faults(faults.map_or(Vec::new(), |faults| Fault::parse_all(faults).unwrap()));
        let mut received = partner.connect() + &partner.type_text("lab\nfencelab\noff 3\n");

        assert!(partner.device.half_close(partner.now, 0, partner.peer));
        while !partner.is_over {
            partner.now = partner.device.next_wake().unwrap();
            received += &partner.take_output();
        }

        assert_eq!(received, "User: apc\r\nPassword: \r\n> off 3\r\nok\r\n> ", "{faults:?}");
        assert_eq!((partner.divergences().len(), partner.device.next_wake()), (0, None), "{faults:?}");
    }
}

#[test]
fn a_half_close_without_due_answers_ends_the_connection_at_once() {
    let spec = DeviceSpec::from_transcript(transcript("raw")).unwrap();
    let mut partner =
        ReplayTerminal { device: Device::new(spec, &Credentials::default(), 9), ..ReplayTerminal::new() };
    partner.connect();

    assert!(!partner.device.half_close(partner.now, 0, partner.peer));
    assert_eq!((partner.device.sessions(), partner.device.next_wake()), (0, None));
}

#[test]
fn the_command_for_another_plug_is_a_finding() {
    let mut partner = ReplayTerminal::new();
    partner.connect();

    partner.type_text("lab\rfencelab\roff 4\r");

    assert_eq!(partner.divergences(), ["line 11: expected `off 3`, got `off 4`"]);
    assert!(partner.device.divergences()[0].kind.is_finding());
}

#[test]
fn an_answer_that_the_next_line_has_overtaken_can_be_read_again() {
    let overtaken = RECORDED
        .replace("PROTOCOL", "serial")
        .replace("{\"t\":2.1,\"s\":1,\"from\":\"device\",\"text\":\"status 3\\r\\n3 is off\\r\\n> \"}\n", "")
        .replace("Bye", r"status 3\r\n3 is off\r\n> Bye");
    let spec = DeviceSpec::from_transcript(Transcript::parse("raced.jsonl", &overtaken).unwrap()).unwrap();
    let mut partner =
        ReplayTerminal { device: Device::new(spec, &Credentials::default(), 9), ..ReplayTerminal::new() };
    partner.connect();
    partner.type_text("lab\rfencelab\roff 3\r");

    for _ in 0..2 {
        assert_eq!(partner.type_text("status 3\r"), "status 3\r\n3 is off\r\n> ");
    }
}

#[test]
fn a_prompt_that_the_next_line_has_overtaken_stays_with_its_answer() {
    let overtaken = RECORDED
        .replace("PROTOCOL", "serial")
        .replace(r"3 is on\r\n> ", r"3 is on\r\n")
        .replace(r"off 3\r\nok", r"> of\rff 3\r\nok");
    let spec = DeviceSpec::from_transcript(Transcript::parse("raced.jsonl", &overtaken).unwrap()).unwrap();
    let mut partner =
        ReplayTerminal { device: Device::new(spec, &Credentials::default(), 9), ..ReplayTerminal::new() };
    partner.connect();
    partner.type_text("lab\rfencelab\r");

    assert_eq!(partner.type_text("status 3\r"), "status 3\r\n3 is on\r\n> ");
    assert_eq!(partner.type_text("off 3\r"), "of\rff 3\r\nok\r\n> ");
}

#[test]
fn the_plug_moves_with_the_order() {
    let mut partner = ReplayTerminal::new();
    partner.connect();
    for line in ["lab\r", "fencelab\r", "status 3\r"] {
        partner.type_text(line);
    }
    assert_eq!(partner.device.plant().power_at("3", partner.now), Some(Power::On));
    partner.type_text("off 3\r");
    assert_eq!(partner.device.plant().power_at("3", partner.now), Some(Power::Off));
}

#[test]
fn each_connection_takes_the_next_session() {
    let mut partner = ReplayTerminal::new();
    partner.off("\r", false);
    assert_eq!(partner.connect(), "User: ");
    partner.type_text("lab\r");
    // A login that was refused in the recording is refused again, whatever the password.
    assert_eq!(partner.type_text("fencelab\r"), "\r\nUser: ");
    partner.type_text("");
    // The first session follows the last.
    assert!(partner.off("\n", true).ends_with("Bye\r\n"));
    assert_eq!(partner.divergences(), [""; 0]);
}

#[test]
fn who_deviates_is_hung_up_and_reported_by_line() {
    let mut partner = ReplayTerminal::new();
    partner.connect();
    partner.type_text("lab\r");
    partner.type_text("fencelab\r");
    for c in "status 4".chars() {
        assert_eq!(partner.type_text(&c.to_string()), "");
        assert!(!partner.is_over, "the rest of the line is waited for");
    }
    partner.type_text("\r");
    assert!(partner.is_over);
    assert_eq!(partner.divergences(), ["line 9: expected `status 3`, got `status 4`"]);

    // A line that never ends, a wrong password, another user, and more than was recorded.
    let mut partner = ReplayTerminal::new();
    partner.connect();
    partner.type_text("x");
    assert!(!partner.is_over);
    partner.now = partner.device.next_wake().unwrap();
    partner.take_output();
    assert!(partner.is_over && partner.now == Duration::from_secs(1));
    assert_eq!(partner.divergences(), ["line 5: expected `apc`, got `x`"]);

    let mut partner = ReplayTerminal::new();
    partner.connect();
    partner.type_text("lab\r");
    partner.type_text("secret\r");
    assert!(partner.is_over);
    assert_eq!(partner.divergences(), ["line 7: expected the lab's password, got another password"]);

    let mut partner = ReplayTerminal::new();
    partner.off("\r", false);
    partner.connect();
    for line in ["lab\r", "fencelab\r", "fencelab\r"] {
        partner.type_text(line);
    }
    // It might have been a goodbye.
    partner.now = partner.device.next_wake().unwrap();
    partner.take_output();
    assert!(partner.is_over);
    assert_eq!(partner.divergences(), ["expected the end of the session, got `********`"]);
}

#[test]
fn the_recorded_time_can_be_kept() {
    let mut partner = ReplayTerminal::new();
    partner.device.keep_recorded_timing(true);
    assert_eq!(partner.connect(), "");
    partner.now = Duration::from_millis(100);
    assert_eq!(partner.take_output(), "User: ");
    partner.type_text("lab\rfencelab\rstatus 3\roff 3\r");
    assert!(!partner.take_output().contains("ok"));
    partner.now += Duration::from_millis(499);
    assert!(!partner.take_output().contains("ok"));
    partner.now += Duration::from_millis(1);
    assert!(partner.take_output().ends_with("ok\r\n> "));
}

#[test]
fn a_last_line_may_be_missing_only_if_it_has_ended_the_session() {
    for (answer, missing) in [(r"Bye\r\n", 0), (r"Bye\r\nUser: ", 0), (r"ok\r\n> ", 1)] {
        let text =
            RECORDED.replace("PROTOCOL", "serial").replace(r"\u001bexit", "/X").replace(r"Bye\r\n", answer);
        let text = text.replace(r#""close":"device""#, r#""close":"agent""#);
        let spec = DeviceSpec::from_transcript(Transcript::parse("x.jsonl", &text).unwrap()).unwrap();
        let mut partner = ReplayTerminal::new();
        partner.device = Device::new(spec, &Credentials::default(), 9);

        partner.connect();
        for line in ["lab\r", "fencelab\r", "status 3\r", "off 3\r", "status 3\r"] {
            partner.type_text(line);
        }

        assert_eq!(partner.device.replay_outcome().unwrap().divergences.len(), missing, "{answer}");
    }
}

/// The password in the dialogue may be that of sudo, so only the opening shows how the client has logged in.
#[test]
fn ssh_asks_for_the_password_as_it_did_in_the_recording() {
    for (method, is_asked_by_ssh, is_interactive) in
        [("none", false, true), ("password", true, false), ("keyboard-interactive", true, true)]
    {
        let opening = format!(r#""open":{{"user":"apc","auth":"{method}"}}"#);
        let text = RECORDED.replace("PROTOCOL", "ssh").replace(r#""open":{}"#, &opening);
        let spec = DeviceSpec::from_transcript(Transcript::parse("recorded.jsonl", &text).unwrap()).unwrap();

        let device = Device::new(spec, &Credentials::default(), 9);

        assert_eq!(device.prompts_for_login(0), !is_asked_by_ssh, "{method}");
        assert_eq!(device.offers_interactive_login(0), is_interactive, "{method}");
    }
}

#[test]
fn over_ssh_the_lab_s_login_is_asked_for() {
    let text = RECORDED.replace("PROTOCOL", "ssh").replace(r#""open":{}"#, r#""open":{"user":"apc"}"#);
    let asks = Transcript::parse("asks.jsonl", &text).unwrap();
    let without = |line: &&str| {
        ["apc", "********", "User:"].iter().all(|word| !line.contains(&format!("text\":\"{word}")))
    };
    let text: String = text.lines().filter(without).map(|line| format!("{line}\n")).collect();
    let lets_in = Transcript::parse("lets-in.jsonl", &text).unwrap();
    for (transcript, admitted) in [(asks, [true; 4]), (lets_in, [true, true, false, false])] {
        let mut device =
            Device::new(DeviceSpec::from_transcript(transcript).unwrap(), &Credentials::default(), 1);
        let tries = [("lab", "fencelab"), ("apc", "fencelab"), ("lab", "apc"), ("root", "fencelab")];
        let found = tries.map(|(user, password)| device.admits(Duration::ZERO, 0, user, Some(password)));
        assert_eq!(found, admitted);
    }
}

proptest! {
    #[test]
    fn any_transcript_is_replayed_without_a_panic(
        transcript in any_transcript(),
        bytes in prop::collection::vec(any::<Vec<u8>>(), 0..8),
    ) {
        let mut device = Device::new(DeviceSpec::from_transcript(transcript).unwrap(), &Credentials::default(), 1);
        let peer = SocketAddr::from(([127, 0, 0, 1], 1));
        device.connect(Duration::ZERO, 0, peer, None);
        for bytes in bytes {
            device.handle(Duration::ZERO, 0, peer, &bytes);
            device.take_output(Duration::ZERO);
        }
    }
}

#[test]
fn the_labs_user_may_log_in_after_enter_was_taken_for_a_name() {
    let first_prompt = r#"{"t":0.2,"s":1,"from":"device","text":"User: "}"#;
    let waking = [
        r#"{"t":0.1,"s":1,"from":"agent","text":"\r\n"}"#,
        r#"{"t":0.1,"s":1,"from":"device","text":"\r\nPassword: "}"#,
        r#"{"t":0.1,"s":1,"from":"agent","text":"********\r\n"}"#,
        first_prompt,
    ];
    let woken = RECORDED.replace("PROTOCOL", "serial").replace(first_prompt, &waking.join("\n"));
    let spec = DeviceSpec::from_transcript(Transcript::parse("woken.jsonl", &woken).unwrap()).unwrap();
    let mut partner =
        ReplayTerminal { device: Device::new(spec, &Credentials::default(), 9), ..ReplayTerminal::new() };
    partner.connect();

    partner.type_text("\r\rlab\rfencelab\r");

    assert_eq!(partner.type_text("status 3\r"), "status 3\r\n3 is on\r\n> ");
}
