//! Typescripts of script(1) of util-linux, with or without a timing file (script(1) and scriptreplay(1) of util-linux 2.38).
//!
//! A typescript consists of a line `Script started on …`, the terminal's output (with `--log-io`, also its
//! input), and a line `Script done on …`. The timing file gives the size and delay of each piece. Its classic
//! format is `DELAY BYTES`. Its advanced format has `O DELAY BYTES` for output, `I DELAY BYTES` for input, `S
//! DELAY SIGNAL` and `H DELAY NAME VALUE`.

mod entry;
mod marks;
mod script;

use std::time::Duration;

use fencelab_transcript::Side;
use fencelab_transcript::turns::Prompts;

use super::pexpect;
use super::session::{ImportedSession, SessionEventKind};
use super::source::{SourceFile, add_duration, lines};
use entry::TimingEntry;
use marks::is_first;
use script::ScriptFile;

/// The files that script(1) wrote for one recording.
#[derive(Clone, Copy, Debug)]
pub(super) struct TypescriptFiles<'a> {
    /// The output (`--log-out`), or output and input together (`--log-io`).
    pub(super) log: SourceFile<'a>,
    /// The input (`--log-in`).
    pub(super) typed: Option<SourceFile<'a>>,
    /// The timing file (`--log-timing`).
    pub(super) timing: Option<SourceFile<'a>>,
}

/// Returns whether this is a typescript.
pub(super) fn is_typescript(bytes: &[u8]) -> bool {
    is_first(bytes.split(|byte| *byte == b'\n').find(|line| !line.is_empty()).unwrap_or_default())
}

/// Returns whether this is a timing file of the advanced format, which is easily mistaken for the typescript.
pub(in super::super) fn is_timing(bytes: &[u8]) -> bool {
    bytes.starts_with(b"H 0.000000 ")
}

/// Parses a typescript. Problems are added to `warnings` with their position.
pub(super) fn read(
    files: &TypescriptFiles<'_>,
    prompts: &Prompts,
    warnings: &mut Vec<String>,
) -> ImportedSession {
    let log = ScriptFile::parse(files.log, warnings);
    let mut session =
        ImportedSession { began: log.start_time(), command: log.command(), ..ImportedSession::default() };
    let typed = files.typed.map(|source| ScriptFile::parse(source, warnings));
    match files.timing {
        Some(timing) => read_with_timing(timing, (log, typed), &mut session, prompts, warnings),
        None => {
            session.push_bytes(Duration::ZERO, Side::Device, log.rest);
            if let Some(typed) = typed.filter(|typed| !typed.rest.is_empty()) {
                warnings.push(format!(
                    "{}: this input is left out, because only the timing file shows when it was typed; \
                     give that file with --timing",
                    typed.name()
                ));
            }
        }
    }
    if !session.has_agent_input {
        let what = "a typescript of the terminal's output: what was typed shows only where it was echoed";
        session.omissions = Some(what.into());
    }
    session
}

/// Splits the recording into events as the timing file describes.
fn read_with_timing(
    timing: SourceFile<'_>,
    (mut log, mut typed): (ScriptFile<'_>, Option<ScriptFile<'_>>),
    session: &mut ImportedSession,
    prompts: &Prompts,
    warnings: &mut Vec<String>,
) {
    let mut now = Duration::ZERO;
    let mut names = LogFileNames::default();
    let mut has_unread_input = false;
    for (at, line) in lines(timing.bytes) {
        if line.trim_ascii().is_empty() {
            continue;
        }
        let Some((entry, time)) =
            TimingEntry::parse(line).and_then(|(entry, delay)| Some((entry, add_duration(now, delay)?)))
        else {
            warnings.push(format!(
                "{}: this is not a valid line of a timing file; the rest of the recording is kept without \
                 times",
                timing.position(at)
            ));
            break;
        };
        now = time;
        let missing_bytes = match entry {
            TimingEntry::Output(count) => {
                let (bytes, missing_bytes) = log.take(count);
                session.push_bytes(now, Side::Device, bytes);
                missing_bytes
            }
            TimingEntry::Input(count) => {
                let (bytes, missing_bytes) = match &mut typed {
                    Some(typed) => typed.take(count),
                    None if names.is_one_file() => log.take(count),
                    None => {
                        has_unread_input |= count > 0;
                        continue;
                    }
                };
                session.has_agent_input = true;
                session.push_bytes(now, Side::Agent, bytes);
                missing_bytes
            }
            TimingEntry::Signal(words) => {
                session.push(now, SessionEventKind::Note(format!("signal {words}")));
                0
            }
            TimingEntry::Header(words) => {
                names.learn(words, session);
                0
            }
        };
        if missing_bytes > 0 {
            warnings.push(format!(
                "{}: the recording has {missing_bytes} bytes fewer than the timing file says; it was cut off, or belongs to another timing file",
                timing.position(at)
            ));
            break;
        }
    }
    if has_unread_input {
        let file = names.input.as_deref().unwrap_or("another file");
        warnings.push(format!(
            "the typed input is in {file}; give that file with --input to include it in the transcript"
        ));
    }
    for (side, script) in [(Side::Agent, typed.as_ref()), (Side::Device, Some(&log))] {
        if let Some(script) = script.filter(|script| !script.rest.is_empty()) {
            warnings.push(format!(
                "{}: the remaining {} bytes have no time, and are placed at the end",
                script.position(),
                script.rest.len()
            ));
            session.has_agent_input |= side == Side::Agent;
        }
    }
    // What is left has no times, like a log of pexpect. So its input is placed where the device echoes it or asks for it.
    let typed = typed.map_or(&[][..], |typed| typed.rest);
    let [log, typed] = [log.rest, typed].map(|bytes| SourceFile { name: timing.name, bytes });
    for event in pexpect::read_separate(log, typed, prompts, &mut Vec::new()).events {
        session.push(now, event.what);
    }
}

/// The file names in the headers of an advanced timing file.
#[derive(Default)]
struct LogFileNames {
    input: Option<String>,
    output: Option<String>,
}

impl LogFileNames {
    /// Reads a header line of the timing file. A file name is kept here, and any other fact goes into the session.
    fn learn(&mut self, words: &str, session: &mut ImportedSession) {
        let (name, value) = words.split_once(' ').unwrap_or((words, ""));
        match name {
            "INPUT_LOG" => self.input = Some(base_name(value)),
            "OUTPUT_LOG" => self.output = Some(base_name(value)),
            "START_TIME" => session.began = value.parse().ok().or(session.began),
            "COMMAND" => session.command = Some(value.into()),
            "EXIT_CODE" => {
                let last = session.events.last().map_or(Duration::ZERO, |last| last.at);
                session.push(
                    last,
                    SessionEventKind::Note(format!("the recorded command ended with status {value}")),
                );
            }
            _ => {}
        }
    }

    /// Returns whether both directions are in one file (`--log-io`).
    fn is_one_file(&self) -> bool {
        self.input.is_some() && self.input == self.output
    }
}

/// Returns a file's name without its folders, which belong to another machine.
fn base_name(path: &str) -> String {
    path.rsplit('/').next().unwrap_or(path).to_owned()
}

#[cfg(test)]
mod tests {
    use super::super::session::tests::{describe_events, text_sent_by};
    use super::*;

    const OUT: &str = "Script started on 2026-11-27 18:58:43+00:00 [COMMAND=\"telnet 10.0.0.5\" TERM=\"xterm\" COLUMNS=\"80\"]\nlogin: admin\r\n> \nScript done on 2026-11-27 18:58:44+00:00 [COMMAND_EXIT_CODE=\"3\"]\n";
    const IN: &str = "Script started on 2026-11-27 18:58:43+00:00 [COMMAND=\"telnet 10.0.0.5\"]\nadmin\r\nScript done on 2026-11-27 18:58:44+00:00 [COMMAND_EXIT_CODE=\"3\"]\n";
    const ADVANCED: &str = "H 0.000000 START_TIME 2026-11-27 18:58:43+00:00\nH 0.000000 COMMAND telnet 10.0.0.5\nH 0.000000 OUTPUT_LOG /a/out\nH 0.000000 INPUT_LOG /a/in\nO 0.25 7\nI 1.000000 6\nO 0.000062 7\nS 0.5 SIGWINCH ROWS=30 COLS=90\nO 0.25 2\nH 0.000000 DURATION 2.0\nH 0.000000 EXIT_CODE 3\n";

    fn source<'a>(name: &'a str, text: &'a str) -> SourceFile<'a> {
        SourceFile { name, bytes: text.as_bytes() }
    }

    fn parse_typescript(
        out: &str,
        typed: Option<&str>,
        timing: Option<&str>,
    ) -> (ImportedSession, Vec<String>) {
        let mut warnings = Vec::new();
        let files = TypescriptFiles {
            log: source("out", out),
            typed: typed.map(|text| source("in", text)),
            timing: timing.map(|text| source("timing", text)),
        };
        (read(&files, &Prompts::new(), &mut warnings), warnings)
    }

    #[test]
    fn both_directions_with_their_times() {
        let (session, warnings) = parse_typescript(OUT, Some(IN), Some(ADVANCED));
        assert_eq!(warnings, [""; 0]);
        let words = [
            (250, "d:login: "),
            (1250, "a:admin\\r"),
            (1250, "d:admin\\r\\n"),
            (1750, "n:signal SIGWINCH ROWS=30 COLS=90"),
            (2000, "d:> "),
            (2000, "n:the recorded command ended with status 3"),
        ];
        assert_eq!(describe_events(&session), words.map(|(at, words)| (at, words.to_owned())));
        assert_eq!(session.began.unwrap().to_string(), "2026-11-27T18:58:43Z");
        assert_eq!((session.command.as_deref(), session.omissions), (Some("telnet 10.0.0.5"), None));
    }

    #[test]
    fn both_directions_in_one_file() {
        let both = OUT.replace("login: admin", "login: admin\radmin");
        let timing = ADVANCED.replace("/a/in", "/a/out");
        let (session, warnings) = parse_typescript(&both, None, Some(&timing));
        assert_eq!(warnings, [""; 0]);
        assert_eq!(
            (text_sent_by(&session, Side::Agent), text_sent_by(&session, Side::Device)),
            ("admin\r".into(), "login: admin\r\n> ".into())
        );
    }

    #[test]
    fn the_classic_format_and_no_timing_at_all_hold_the_device_output() {
        let (session, warnings) = parse_typescript(OUT, None, Some("0.5 7\n1.5 9\n"));
        assert_eq!(warnings, [""; 0]);
        assert_eq!(describe_events(&session), [(500, "d:login: ".into()), (2000, "d:admin\\r\\n> ".into())]);
        assert!(session.omissions.unwrap().contains("only where it was echoed"));
        let (session, _) = parse_typescript(OUT, None, None);
        assert_eq!(describe_events(&session), [(0, "d:login: admin\\r\\n> ".into())]);
        assert_eq!(session.command.as_deref(), Some("telnet 10.0.0.5"));
    }

    #[test]
    fn words_in_another_language_do_not_shift_the_times() {
        let german = |text: &str| {
            text.replace("Script started on", "Skript gestartet auf")
                .replace("Script done on", "Skript beendet auf")
        };
        let (session, warnings) = parse_typescript(&german(OUT), Some(&german(IN)), Some(ADVANCED));
        let (english, _) = parse_typescript(OUT, Some(IN), Some(ADVANCED));
        assert_eq!((session, warnings), (english, Vec::new()));
    }

    #[test]
    fn what_was_typed_stands_at_its_prompt_also_without_a_time() {
        let out = OUT.replace("admin\r\n", "admin\r\nPassword: \r\n");
        let typed = IN.replace("admin\r", "admin\rgeheim\r");
        for end in [0, 4, 6] {
            let timing: String = ADVANCED.split_inclusive('\n').take(end).collect();
            let (session, _) = parse_typescript(&out, Some(&typed), Some(&timing));
            let words: String = describe_events(&session).into_iter().map(|(_, words)| words).collect();
            assert!(words.contains("Password: a:geheim\\rd:\\r\\n> "), "{end}: {words}");
        }
    }

    #[test]
    fn what_was_typed_but_not_named_is_reported() {
        let (session, warnings) = parse_typescript(OUT, None, Some(ADVANCED));
        assert!(session.omissions.is_some() && !session.has_agent_input);
        assert_eq!(
            warnings,
            ["the typed input is in in; give that file with --input to include it in the transcript"]
        );
        let (_, warnings) = parse_typescript(OUT, Some(IN), None);
        assert!(warnings[0].contains("only the timing file shows"), "{warnings:?}");
    }

    #[test]
    fn damage_is_reported_with_its_place_and_the_rest_is_kept() {
        let bad = "0.5 7\n0.5 x\n1.0 2\n";
        let (session, warnings) = parse_typescript(OUT, None, Some(bad));
        assert!(warnings[0].starts_with("timing:2:1: this is not a valid line"), "{warnings:?}");
        assert!(warnings[1].starts_with("out:2:8: the remaining 9 bytes"), "{warnings:?}");
        assert_eq!(text_sent_by(&session, Side::Device), "login: admin\r\n> ");
        let (session, warnings) =
            parse_typescript(&OUT[..OUT.find("\r\n> ").unwrap()], None, Some("0.5 7\n0.5 9\n"));
        assert!(warnings[0].starts_with("out:2:13: the line `Script done"), "{warnings:?}");
        assert!(warnings[1].starts_with("timing:2:1: the recording has 4 bytes fewer"), "{warnings:?}");
        assert_eq!(text_sent_by(&session, Side::Device), "login: admin");
        let (_, warnings) = parse_typescript(&format!("{OUT}{OUT}"), None, None);
        assert!(warnings[0].contains("script --append"), "{warnings:?}");
    }
}
