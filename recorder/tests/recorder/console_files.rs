//! Files of script, asciinema and pexpect: with secrets, cut off, and damaged.

use fencelab_peers::captures;
use fencelab_recorder::import::console::{
    ConsoleFormat, ConsoleImport, ConsoleOptions, ImportError, RecordingSources, SourceFile, import,
};
use fencelab_recorder::import::{ImportKind, recognise};
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::{Side, Transcript};
use proptest::prelude::*;

use crate::common::console::turns;
use crate::common::console_files::{device_text, serial, single_transcript};

fn read(bytes: &[u8], options: &ConsoleOptions) -> Result<ConsoleImport, ImportError> {
    let file = SourceFile { name: "f", bytes };
    import(&RecordingSources { file, timing: None, input: None }, options)
}

#[test]
fn what_cannot_be_imported_is_reported_in_words() {
    for (text, words) in [
        ("", "f:1:1: the file is empty"),
        (
            "H 0.000000 SHELL /bin/sh\n",
            "f:1:1: this is the timing file of a typescript; import the typescript itself",
        ),
        ("{\"transcript\":\"1.0\"}\n", "f:1:1: it looks like a transcript already"),
        ("{\"version\":4,\"term\":{}}\n", "f:1:1: this asciinema recording has version 4"),
        ("{\"version\":2,\"width\":80}\n", "f: the file contains no dialogue"),
        (
            "{\"version\":2,\"width\":80}\n[0,\"o\",\"x\"]\n",
            "f: the file does not show which protocol was used",
        ),
        (
            "2026-11-27 18:55:28,798 INFO: Running command: /usr/bin/telnet\n",
            "f: the file contains no dialogue",
        ),
    ] {
        let error = read(text.as_bytes(), &ConsoleOptions::default()).unwrap_err().to_string();
        assert!(error.starts_with(words), "{text}: {error}");
    }
}

#[test]
fn an_echoed_secret_is_masked_even_without_the_agent_input() {
    let cast = "{\"version\":2,\"width\":80,\"command\":\"telnet pdu\"}\n[0,\"o\",\"Password: \"]\n[1,\"o\",\"geh\"]\n[1.5,\"o\",\"eim\\r\\nok geheim\\r\\n> \"]\n";
    let secrets = SecretScan::new().with("password", "geheim");
    let imported =
        read(cast.as_bytes(), &ConsoleOptions { secrets: secrets.clone(), ..ConsoleOptions::default() })
            .unwrap();
    let transcript = single_transcript(&imported);
    let text: String = turns(transcript).into_iter().map(|(_, text)| text).collect();
    assert_eq!(text, "Password: ********\r\nok ********\r\n> ");
    assert_eq!(transcript.find_leaks(&secrets), []);
    assert_eq!(transcript.header.link.protocol, "telnet");
}

#[test]
fn a_password_within_a_line_is_masked_alone() {
    let cast = "{\"version\":2,\"width\":80,\"command\":\"telnet netio\"}\n[0,\"o\",\"100 HELLO 1 - KSHELL\\r\\n\"]\n[1,\"i\",\"login lab xy\\r\\n\"]\n[2,\"o\",\"login lab geheim\\r\\n250 OK\\r\\n\"]\n";
    let imported = read(cast.replace("xy", "geheim").as_bytes(), &ConsoleOptions::default()).unwrap();
    let expected = [
        (Side::Device, "100 HELLO 1 - KSHELL\r\n"),
        (Side::Agent, "login lab ********\r\n"),
        (Side::Device, "login lab ********\r\n250 OK\r\n"),
    ];
    assert_eq!(turns(single_transcript(&imported)), expected.map(|(side, text)| (side, text.to_owned())));
    // This secret is too short to be searched for elsewhere.
    let short = read(cast.as_bytes(), &ConsoleOptions::default()).unwrap();
    assert_eq!(turns(single_transcript(&short))[1].1, "login lab ********\r\n");
}

/// Returns a sample file of each format, to be damaged.
fn samples() -> Vec<(&'static str, ConsoleFormat)> {
    vec![
        (
            "Script started on 2026-11-27 18:58:43+00:00 [COMMAND=\"sh\"]\nlogin: lab\r\n> \nScript done on 2026-11-27 18:58:44+00:00\n",
            ConsoleFormat::Script,
        ),
        (
            "{\"version\":1,\"width\":80,\"height\":24,\"stdout\":[[0.25,\"login: \"],[1.5,\"lab\\r\\n> \"]]}",
            ConsoleFormat::Asciicast,
        ),
        (
            "{\"version\":3,\"term\":{\"cols\":80}}\n[0.25,\"o\",\"login: \"]\n# c\n[1.5,\"i\",\"lab\\r\"]\n[0,\"x\",\"0\"]\n",
            ConsoleFormat::Asciicast,
        ),
        (
            "2026-11-27 18:55:28,798 INFO: Running command: /usr/bin/telnet\n2026-11-27 18:55:28,817 DEBUG: Sent: open x -23\n\n2026-11-27 18:55:28,925 DEBUG: Received: telnet> open\r\nEscape character is '^]'.\r\nlogin: \n2026-11-27 18:55:28,925 DEBUG: Sent: lab\r\n\n2026-11-27 18:55:28,976 DEBUG: Sent: geheim\r\n\n",
            ConsoleFormat::AgentLog,
        ),
        ("login: lab\nlab\r\nPassword: geheim\n\r\n> st\nst\r\n", ConsoleFormat::Pexpect),
    ]
}

const TIMING: &str = "H 0.000000 OUTPUT_LOG out\nO 0.25 7\nI 1.0 3\nS 0.1 SIGWINCH\nO 0.5 9\n";

fn check(imported: Result<ConsoleImport, ImportError>) {
    for transcript in imported.iter().flat_map(|imported| &imported.transcripts) {
        let text = transcript.canonical();
        assert_eq!(Transcript::parse("t", &text).unwrap().canonical(), text);
    }
}

#[test]
fn a_file_that_is_cut_off_anywhere_gives_what_is_there() {
    for (sample, format) in samples() {
        let options = ConsoleOptions { format: Some(format), ..serial() };
        let whole = turns(single_transcript(&read(sample.as_bytes(), &options).unwrap()));
        let whole: String = device_text(&whole);
        for cut in 0..sample.len() {
            let imported = read(&sample.as_bytes()[..cut], &options);
            if let (Ok(imported), ConsoleFormat::Asciicast | ConsoleFormat::AgentLog) = (&imported, format) {
                assert!(
                    whole.starts_with(&device_text(&turns(single_transcript(imported)))),
                    "{format:?} {cut}"
                );
            }
            check(imported);
        }
    }
}

proptest! {
    #[test]
    fn no_bytes_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200), other in proptest::collection::vec(any::<u8>(), 0..60)) {
        let _ = recognise(&bytes);
        for format in [ConsoleFormat::Script, ConsoleFormat::Asciicast, ConsoleFormat::AgentLog, ConsoleFormat::Pexpect] {
            let options = ConsoleOptions { format: Some(format), ..serial() };
            check(read(&bytes, &options));
            let file = SourceFile { name: "f", bytes: &bytes };
            let more = Some(SourceFile { name: "g", bytes: &other });
            check(import(&RecordingSources { file, timing: more, input: None }, &options));
            check(import(&RecordingSources { file, timing: None, input: more }, &options));
            check(import(&RecordingSources { file, timing: more, input: more }, &options));
        }
    }

    #[test]
    fn no_damage_panics(at in any::<u16>(), byte in any::<u8>(), cut in any::<u16>(), more in "[OISH] [0-9.]{1,4} [0-9]{1,3}\n{0,2}") {
        for (sample, format) in samples() {
            let options = ConsoleOptions { format: Some(format), ..serial() };
            let mut bytes = sample.as_bytes().to_vec();
            let at = usize::from(at) % bytes.len();
            bytes[at] = byte;
            bytes.truncate(bytes.len() - usize::from(cut) % 20);
            let _ = recognise(&bytes);
            check(read(&bytes, &options));
            let mut timing = TIMING.as_bytes().to_vec();
            let damaged = at % timing.len();
            timing[damaged] = byte;
            timing.extend(more.bytes());
            let sources = RecordingSources {
                file: SourceFile { name: "f", bytes: &bytes },
                timing: Some(SourceFile { name: "t", bytes: &timing }),
                input: Some(SourceFile { name: "i", bytes: sample.as_bytes() }),
            };
            check(import(&sources, &options));
        }
    }
}

/// The formats are detected from the contents, also by the general `recognise`.
#[test]
fn the_samples_are_recognised() {
    for (sample, format) in samples() {
        let expected = (format != ConsoleFormat::Pexpect).then_some(ImportKind::Console(format));
        assert_eq!(recognise(sample.as_bytes()).ok(), expected, "{sample}");
    }
    let capture = std::fs::read(captures::own("telnet/telnetd-login.pcap")).unwrap();
    assert_eq!(recognise(&capture), Ok(ImportKind::Capture));
    let walk = std::fs::read(captures::own("snmprec/snmpd-outlet-strip.snmprec")).unwrap();
    assert_eq!(recognise(&walk), Ok(ImportKind::Walk));
}
