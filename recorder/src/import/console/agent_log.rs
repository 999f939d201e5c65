//! Reads the logs that ClusterLabs' fence agents write with `--verbose` or into `--debug-file` (as observed
//! in fence-agents 4.12.1). A record is `DATE TIME,MS LEVEL: TEXT` and may span several lines. `Running
//! command: …` begins a session, and `Sent: …` and `Received: …` hold the dialogue. Older versions write only
//! the text, and pacemaker wraps each line in its own log.
//!
//! The log has gaps, which the transcript marks: an agent does not log the reply to the user name, nor the
//! device's last output before the agent gives up. The log contains the password in plain text.

mod records;
mod wrapped;

use std::time::Duration;

use jiff::civil::DateTime;

use fencelab_base::text::TextNotes;
use fencelab_transcript::Side;
use fencelab_transcript::turns::Prompts;

use super::session::{ImportedSession, SessionEvent, SessionEventKind};
use super::source::{SourceFile, lines};
use crate::import::marks::{AGENT_SAYS, FAILURES};
use records::{RecordContent, SHELL, is_result, records};
pub(super) use records::{begins_record, split_record};
pub(super) use wrapped::unwrap;

/// The note between two lines that an agent has sent without logging an answer.
pub const LOG_GAP: &str = "the log does not hold what the device said here, if anything";

/// Returns whether this is the log of an agent that has run a tool or asked a web server. It has no dialogue.
pub(in super::super) fn is_log_without_dialogue(bytes: &[u8]) -> bool {
    let is_dated = |record: &records::LogRecord| record.time != DateTime::ZERO;
    records(bytes).first().is_some_and(is_dated) && !is_agent_log(bytes)
}

/// Returns whether this is an agent's log, which has a record of something that was run, sent or received.
pub(super) fn is_agent_log(bytes: &[u8]) -> bool {
    let records = records(bytes);
    let mut run = false;
    let mut sent = false;
    let mut received = false;
    for record in &records {
        match record.content(bytes) {
            RecordContent::Run(_) => run = true,
            RecordContent::Sent(_) => sent = true,
            RecordContent::Received(_) => received = true,
            RecordContent::Else(_) => {}
        }
    }
    // Without timestamps, a single such line may well come from a device.
    let has_stamps = records.first().is_some_and(|first| first.time != DateTime::ZERO);
    if has_stamps { run || sent || received } else { sent && (run || received) }
}

/// Extracts an agent's log from terminal output, whose lines end in CR LF.
pub(super) fn extract_from_terminal(session: &ImportedSession) -> Option<Vec<u8>> {
    let chunks = session.events.iter().filter_map(|event| match &event.what {
        SessionEventKind::Data(Side::Device, bytes) => Some(bytes.as_slice()),
        _ => None,
    });
    let shown: Vec<u8> = chunks.flatten().copied().collect();
    let mut text = Vec::with_capacity(shown.len());
    for (_, line) in lines(&shown) {
        text.extend_from_slice(line.strip_suffix(b"\r").unwrap_or(line));
        text.push(b'\n');
    }
    is_agent_log(&text).then_some(text)
}

/// Removes the carriage return at the end of each record, if the log was saved with the line ends of Windows.
fn without_added_returns(bytes: &[u8]) -> Option<Vec<u8>> {
    let records = records(bytes);
    let run = records.iter().find(|record| matches!(record.content(bytes), RecordContent::Run(_)))?;
    let (_, run_line) = lines(&bytes[run.at..]).next()?;
    if !run_line.ends_with(b"\r") {
        return None;
    }
    let mut text = Vec::with_capacity(bytes.len());
    let mut from = 0;
    for to in records.iter().map(|record| record.at).chain([bytes.len()]) {
        text.extend(&bytes[from..to]);
        from = to;
        if text.ends_with(b"\r\n") {
            text.remove(text.len() - 2);
        }
    }
    Some(text)
}

/// Parses a log into one session for each command that was run. Problems are added to `warnings` with their
/// position.
pub(super) fn read(
    source: SourceFile<'_>,
    prompts: &Prompts,
    warnings: &mut Vec<String>,
) -> Vec<ImportedSession> {
    let restored = without_added_returns(source.bytes);
    let source = SourceFile { bytes: restored.as_deref().unwrap_or(source.bytes), ..source };
    let records = records(source.bytes);
    let mut notes = TextNotes::default();
    for record in records.iter().filter(|record| record.level == SHELL) {
        notes.add_shell_line(record.line);
    }
    warnings.extend(notes.warnings(source.name));
    if let Some(first) = records.first()
        && !source.bytes[..first.at].trim_ascii().is_empty()
    {
        warnings.push(format!(
            "{}: the text before the first record ({} bytes) is not from a fence agent, and is left out",
            source.position(0),
            first.at
        ));
    }
    if let Some(last) = records.last()
        && last.level != SHELL
        && !source.bytes.ends_with(b"\n")
    {
        warnings
            .push(format!("{}: this record was cut off; the beginning is kept", source.position(last.at)));
    }

    let start = records.first().map(|first| first.time);
    let mut sessions = Vec::new();
    let mut now = Duration::ZERO;
    let mut builder: Option<SessionBuilder<'_>> = None;
    for record in &records {
        // The timestamps are local wall-clock time, which jumps when the clock is set or summer time ends.
        let since = start.map(|start| record.time.duration_since(start)).unwrap_or_default();
        now = now.max(Duration::try_from(since).unwrap_or_default());
        if let RecordContent::Run(command) = record.content(source.bytes) {
            if let Some(previous) = builder.take() {
                sessions.push(previous.finish());
            }
            builder = Some(SessionBuilder::new(now, command, prompts));
            continue;
        }
        match &mut builder {
            Some(builder) => builder.read(now, record.level, record.content(source.bytes)),
            None if matches!(
                record.content(source.bytes),
                RecordContent::Sent(_) | RecordContent::Received(_)
            ) =>
            {
                warnings.push(format!(
                    "{}: the log begins in the middle of a session",
                    source.position(record.at)
                ));
                let mut partial = SessionBuilder::new(now, b"", prompts);
                partial.session.omissions = Some("the log begins in the middle of the session".into());
                partial.session.push(now, SessionEventKind::Lost(Side::Device, None));
                partial.read(now, record.level, record.content(source.bytes));
                builder = Some(partial);
            }
            None => {}
        }
    }
    if let Some(last) = builder {
        sessions.push(last.finish());
    }
    sessions
}

/// A builder of one session from the records of a log.
struct SessionBuilder<'a> {
    session: ImportedSession,
    prompts: &'a Prompts,
    /// Whether the client is telnet and has not printed anything yet. Until then, input is for telnet and not
    /// for the device.
    before_telnet: bool,
    /// What the agent has sent since the device's last output, each with its index among the events.
    sent: Vec<(usize, Vec<u8>)>,
    /// Whether the device's last output asked for a user name, so the agent is logging in.
    is_logging_in: bool,
    /// The last line of the device's first output, which is its prompt for the user name.
    first_prompt: Option<Vec<u8>>,
}

impl<'a> SessionBuilder<'a> {
    fn new(opened: Duration, command: &[u8], prompts: &'a Prompts) -> Self {
        let command = String::from_utf8_lossy(command).into_owned();
        let program = command.split_whitespace().next().unwrap_or_default();
        let before_telnet = program.rsplit('/').next() == Some("telnet");
        let session = ImportedSession {
            command: Some(command),
            has_agent_input: true,
            opened,
            ..ImportedSession::default()
        };
        Self { session, prompts, before_telnet, sent: Vec::new(), is_logging_in: false, first_prompt: None }
    }

    fn read(&mut self, at: Duration, level: &str, content: RecordContent<'_>) {
        match content {
            RecordContent::Sent(bytes) if self.before_telnet => {
                self.session.port = port(bytes).or(self.session.port)
            }
            RecordContent::Sent(bytes) => self.handle_sent(at, bytes),
            RecordContent::Received(bytes) => self.handle_received(at, bytes),
            RecordContent::Else(text) if level == "ERROR" || level == "WARNING" => {
                self.handle_failure(at, text)
            }
            // A log without timestamps has no levels either.
            RecordContent::Else(text)
                if FAILURES.iter().any(|failure| text.starts_with(failure.as_bytes())) =>
            {
                self.handle_failure(at, text)
            }
            RecordContent::Else(text) if is_pexpect_exception(text) => self.handle_failure(at, text),
            RecordContent::Else(text) if is_result(text.trim_ascii_end()) => {
                let text = String::from_utf8_lossy(text.trim_ascii_end());
                self.session.push(at, SessionEventKind::Note(format!("{AGENT_SAYS}{text}")));
            }
            RecordContent::Run(_) | RecordContent::Else(_) => {}
        }
    }

    fn handle_sent(&mut self, at: Duration, bytes: &[u8]) {
        if !self.sent.is_empty() {
            self.session.push(at, SessionEventKind::Note(LOG_GAP.into()));
        }
        self.sent.push((self.session.events.len(), bytes.to_vec()));
        self.session.push_bytes(at, Side::Agent, bytes);
    }

    fn handle_received(&mut self, at: Duration, bytes: &[u8]) {
        self.before_telnet = false;
        let line = last_line(bytes);
        if self.is_logging_in {
            self.mark_password(self.prompts.asks_for_secret(line));
        }
        self.sent.clear();
        // The first output is taken for the prompt for the user name. If it comes again, another login begins.
        let asks_again =
            self.first_prompt.as_deref().is_some_and(|first| !first.is_empty() && line.ends_with(first));
        self.is_logging_in = self.first_prompt.is_none() || asks_again;
        self.first_prompt.get_or_insert_with(|| line.trim_ascii().to_vec());
        self.session.push_bytes(at, Side::Device, bytes);
    }

    /// Marks the password among several lines that were sent with nothing received between them. The first is
    /// the user name and the last is the password, whose prompt the agent saw but did not log. If that prompt
    /// comes only now, the last line is the user name again, with another line ending.
    fn mark_password(&mut self, prompt_comes: bool) {
        let lines = self.sent.iter().filter(|(_, line)| !line.trim_ascii().is_empty());
        if !prompt_comes && let Some((index, _)) = lines.skip(1).last() {
            let time = self.session.events.get(*index).map_or(Duration::ZERO, |event| event.at);
            self.session.events.insert(*index, SessionEvent { at: time, what: SessionEventKind::SecretDue });
        }
    }

    /// Handles the record in which the agent explains why it gave up.
    fn handle_failure(&mut self, at: Duration, text: &[u8]) {
        let text = String::from_utf8_lossy(text);
        let first = text.lines().next().unwrap_or_default().trim();
        if first.is_empty() {
            return;
        }
        if self.session.is_silent() {
            self.session.error.get_or_insert_with(|| first.to_owned());
        }
        self.session.push(at, SessionEventKind::Note(format!("{AGENT_SAYS}{first}")));
    }

    fn finish(mut self) -> ImportedSession {
        if self.is_logging_in {
            self.mark_password(false);
        }
        self.session
    }
}

/// Returns whether this is an exception of pexpect. The text after it has the unlogged output, but not as a
/// dialogue.
fn is_pexpect_exception(text: &[u8]) -> bool {
    text.starts_with(b"Timeout exceeded") || text.starts_with(b"End Of File (EOF)")
}

/// Returns the port in telnet's command `open HOST -PORT`.
fn port(command: &[u8]) -> Option<u16> {
    let text = std::str::from_utf8(command).ok()?.trim().strip_prefix("open ")?;
    text.split_whitespace().nth(1)?.trim_start_matches('-').parse().ok()
}

fn last_line(bytes: &[u8]) -> &[u8] {
    bytes.rsplit(|byte| matches!(byte, b'\r' | b'\n')).next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::super::session::tests::describe_events;
    use super::*;

    /// Returns a log in the agents' layout, with one record per second.
    fn log(records: &[&str]) -> String {
        let line = |(second, record): (usize, &&str)| {
            let level = if record.starts_with("Running") { "INFO" } else { "DEBUG" };
            match record.strip_prefix("!") {
                Some(error) => format!("2026-11-27 18:55:{second:02},500 ERROR: {error}\n"),
                None => format!("2026-11-27 18:55:{second:02},500 {level}: {record}\n"),
            }
        };
        records.iter().enumerate().map(line).collect()
    }

    fn parse_log(text: &str) -> (Vec<ImportedSession>, Vec<String>) {
        let mut warnings = Vec::new();
        (read(SourceFile { name: "log", bytes: text.as_bytes() }, &Prompts::new(), &mut warnings), warnings)
    }

    fn words(session: &ImportedSession) -> Vec<String> {
        describe_events(session).into_iter().map(|(_, words)| words).collect()
    }

    const MISSING: &str = "n:the log does not hold what the device said here, if anything";

    #[test]
    fn the_lines_of_a_login_over_telnet() {
        let text = log(&[
            "Running command: /usr/bin/telnet",
            "Sent: set binary\n",
            "Sent: open 10.0.0.5 -2323\n",
            "Received: User Name :",
            "Sent: apc\r\n",
            "Sent: geheim\r\n",
            "Received:  ******\r\n\r\n>",
            "Sent: 1\r\n",
            "Received:  1\r\n2026-11-27 is no record\r\n>",
        ]);
        let (sessions, warnings) = parse_log(&text);
        assert_eq!((sessions.len(), warnings), (1, Vec::new()));
        let expected = [
            "d:User Name :",
            "a:apc\\r\\n",
            MISSING,
            "s",
            "a:geheim\\r\\n",
            "d: ******\\r\\n\\r\\n>",
            "a:1\\r\\n",
            "d: 1\\r\\n2026-11-27 is no record\\r\\n>",
        ];
        assert_eq!(words(&sessions[0]), expected);
        assert_eq!((sessions[0].port, describe_events(&sessions[0])[0].0), (Some(2323), 3000));
    }

    #[test]
    fn a_name_that_is_sent_twice_is_no_password_but_what_is_sent_again_after_a_failure_is_one() {
        let twice = log(&[
            "Running command: telnet",
            "Received: login:",
            "Sent: lab\r\n",
            "Sent: lab\n",
            "Received: Password",
            "Sent: geheim\n",
        ]);
        assert!(!words(&parse_log(&twice).0[0]).contains(&"s".to_owned()), "the core sees the prompt itself");
        let again = log(&[
            "Running command: telnet",
            "Received: login:",
            "Sent: lab\r\n",
            "Sent: wrong\r\n",
            "Received: \r\nlogin:",
            "Sent: \r",
            "Sent: lab\r",
            "Sent: geheim\r",
            "Timeout exceeded.\nbuffer (last 100 chars): 'geheim'",
            "!Unable to connect/login to fencing device\n\n",
        ]);
        let words = words(&parse_log(&again).0[0]);
        let due = words.iter().filter(|words| *words == "s").count();
        assert_eq!(due, 2, "{words:?}");
        let end = &words[words.len() - 2..];
        assert_eq!(
            end,
            ["n:the agent: Timeout exceeded.", "n:the agent: Unable to connect/login to fencing device"]
        );
    }

    #[test]
    fn a_command_between_two_runs_is_not_part_of_the_dialogue() {
        for end in ["Received: ok\r\nroot@bmc:~# ", "Sent: exit\r\n"] {
            let run = log(&["Running command: ssh bmc", "Received: Welcome\r\nroot@bmc:~# ", end]);
            for command in ["ops@jump:~$ cat second.log", "ready? fence_x -v \\\n  -p geheim"] {
                let (sessions, warnings) = parse_log(&format!("{run}{command}\n{run}"));
                assert_eq!(words(&sessions[0]), words(&parse_log(&run).0[0]), "{command}");
                assert_eq!(warnings, ["log:6: a prompt or command of a shell is left out"]);
            }
        }
    }

    #[test]
    fn several_runs_damage_and_a_connection_that_failed() {
        let one = log(&["Running command: ssh lab@x -p 22", "Received: password:", "Sent: geheim\n"]);
        let failed = log(&["Running command: telnet", "Sent: open x -23\n", "!Unable to connect/login\n"]);
        let (sessions, warnings) = parse_log(&format!("{one}{failed}"));
        assert_eq!((sessions.len(), warnings), (2, Vec::new()));
        assert_eq!(sessions[1].error.as_deref(), Some("Unable to connect/login"));
        let (sessions, warnings) = parse_log(&format!("Status: ON\n{}", &one[..one.len() - 3]));
        assert!(warnings[0].starts_with("log:1:1: the text before"), "{warnings:?}");
        assert!(warnings[1].starts_with("log:4:1: this record was cut off"), "{warnings:?}");
        assert_eq!(words(&sessions[0]), ["d:password:", "a:gehei"]);
        let (sessions, warnings) = parse_log(&one[one.find('\n').unwrap() + 1..]);
        assert!(warnings[0].starts_with("log:1:1: the log begins in the middle"), "{warnings:?}");
        assert!(sessions[0].omissions.is_some());
        assert_eq!(words(&sessions[0])[0], "l:device:", "it may have been a prompt");
        assert!(
            !is_agent_log(b"2026-11-27 18:55:28,798 INFO: Executing: ipmitool\n")
                && is_agent_log(one.as_bytes())
        );
    }
}
