//! Reads logs of pexpect: `logfile_read` and `logfile_send` as two files, or `logfile`, which mixes both
//! directions. None of them has times or names the sender.
//!
//! The sent lines are located by their echo, and passwords by their prompts. If that fails, a warning gives
//! the position.

use std::time::Duration;

use fencelab_transcript::Side;
use fencelab_transcript::turns::Prompts;

use super::session::{ImportedSession, SessionEventKind};
use super::source::{SourceFile, find, lines};

/// The number of bytes at the end of a line that are checked for a prompt.
const PROMPT_BYTES_MAX: usize = 256;

/// Merges the received and the sent file into a session. Doubts are added to `warnings` with their position.
pub(super) fn read_separate(
    received: SourceFile<'_>,
    sent: SourceFile<'_>,
    prompts: &Prompts,
    warnings: &mut Vec<String>,
) -> ImportedSession {
    let mut session = ImportedSession {
        has_agent_input: true,
        omissions: Some(
            "the order of what the two sides said is that of the echoes; there are no times".into(),
        ),
        ..ImportedSession::default()
    };
    // The offsets up to which the received and the sent file have been used.
    let mut at = 0;
    let mut next_place = 0;
    for whole in typed_lines(sent.bytes) {
        let place = next_place;
        next_place += whole.len();
        let text = whole.trim_ascii_end();
        let rest = received.bytes.get(at..).unwrap_or_default();
        let echo = if text.is_empty() { None } else { find_echo(rest, text) };
        let before = rest.get(..echo.unwrap_or(rest.len())).unwrap_or_default();
        // The line was sent just before its echo. If a prompt for a secret comes earlier, the line is the answer to that.
        let next = find_secret_prompt(before, prompts).or(echo);
        if next.is_none() {
            warnings.push(format!(
                "{}: the device did not echo this input, so it is placed at the same position as the \
                 previous line",
                sent.position(place)
            ));
        }
        let next = at + next.unwrap_or_default();
        session.push_bytes(Duration::ZERO, Side::Device, received.bytes.get(at..next).unwrap_or_default());
        session.push_bytes(Duration::ZERO, Side::Agent, whole);
        at = next;
    }
    session.push_bytes(Duration::ZERO, Side::Device, received.bytes.get(at..).unwrap_or_default());
    session
}

/// Splits input into lines with their endings: a terminal sends CR, a program LF or both.
fn typed_lines(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut rest = bytes;
    std::iter::from_fn(move || {
        let end = rest.iter().position(|byte| matches!(byte, b'\r' | b'\n'));
        let end =
            end.map_or(rest.len(), |end| end + if rest.get(end..end + 2) == Some(b"\r\n") { 2 } else { 1 });
        let (line, after) = rest.split_at(end.min(rest.len()));
        rest = after;
        (!line.is_empty()).then_some(line)
    })
}

/// Finds the echo of a line.
fn find_echo(bytes: &[u8], line: &[u8]) -> Option<usize> {
    let mut from = 0;
    loop {
        let at = from + find(bytes.get(from..)?, line)?;
        let after = bytes.get(at + line.len());
        if after.is_none_or(|byte| matches!(byte, b'\r' | b'\n')) {
            return Some(at);
        }
        from = at + 1;
    }
}

/// Returns the part of a line up to and including `end`, limited to the length of a prompt.
fn line(bytes: &[u8], begin: usize, end: usize) -> &[u8] {
    bytes.get(begin.max(end.saturating_sub(PROMPT_BYTES_MAX))..=end).unwrap_or_default()
}

/// Finds the end of the first prompt for a secret, including the blanks after it.
fn find_secret_prompt(bytes: &[u8], prompts: &Prompts) -> Option<usize> {
    let mut begin = 0;
    for (at, byte) in bytes.iter().enumerate() {
        match byte {
            b'\r' | b'\n' => begin = at + 1,
            b':' | b'>' | b'?' if prompts.asks_for_secret(line(bytes, begin, at)) => {
                let after = bytes.get(at + 1..).unwrap_or_default();
                return Some(at + 1 + after.iter().take_while(|byte| **byte == b' ').count());
            }
            _ => {}
        }
    }
    None
}

/// Splits one file into both directions. Doubts are added to `warnings` with their position.
///
/// Each line is cut in two: the device's output, and then what was sent. In `pdu> status\nstatus\r\n`, the first `status` was
/// sent, because the next line repeats it. A sent text that has no echo is masked.
pub(super) fn read_combined(
    log: SourceFile<'_>,
    prompts: &Prompts,
    warnings: &mut Vec<String>,
) -> ImportedSession {
    let mut session = ImportedSession {
        has_agent_input: true,
        omissions: Some("the sides were told apart by echoes and line ends; there are no times".into()),
        ..ImportedSession::default()
    };
    // Lines from a terminal end in CR LF, and those that pexpect sends in LF alone.
    let is_terminal = find(log.bytes, b"\r\n").is_some();
    for (at, line) in lines(log.bytes) {
        let end = at + line.len() + 1;
        let whole = log.bytes.get(at..end).unwrap_or(line);
        let after = log.bytes.get(end..).unwrap_or_default();
        let text = line.strip_suffix(b"\r").unwrap_or(line);
        let has_lf = whole.len() > line.len();
        let ends_in_bare_lf = is_terminal && has_lf && !line.ends_with(b"\r");
        let input_start = if has_lf { find_input(text, after, ends_in_bare_lf, prompts) } else { None };
        // Some devices end their lines in LF CR.
        let is_unknown =
            input_start.is_none() && ends_in_bare_lf && !text.is_empty() && !after.starts_with(b"\r");
        if is_unknown {
            warnings.push(format!(
                "{}: this line contains input that the device did not echo, so the input is masked",
                log.position(at)
            ));
        }
        let prompt_end = || text.iter().rposition(|byte| b":>?#$%]".contains(byte)).map_or(0, |end| end + 1);
        let split = match input_start {
            Some(start) => start,
            None if is_unknown => prompt_end(),
            // Only the line feed was sent.
            None if ends_in_bare_lf => text.len(),
            None => whole.len(),
        };
        let (device, agent) = whole.split_at(split.min(whole.len()));
        session.push_bytes(Duration::ZERO, Side::Device, device);
        if is_unknown {
            session.push(Duration::ZERO, SessionEventKind::SecretDue);
        }
        session.push_bytes(Duration::ZERO, Side::Agent, agent);
    }
    session
}

/// Finds where the sent text begins in a line.
fn find_input(line: &[u8], after: &[u8], ends_in_bare_lf: bool, prompts: &Prompts) -> Option<usize> {
    // A secret is not echoed.
    if let Some(prompt) = find_secret_prompt(line, prompts) {
        return (prompt < line.len() || ends_in_bare_lf).then_some(prompt);
    }
    let echo = after.split(|byte| matches!(byte, b'\r' | b'\n')).next().unwrap_or_default();
    if echo.is_empty() {
        return None;
    }
    let before = line.strip_suffix(echo)?;
    // A device may also print the same line twice, but not after a prompt.
    let is_prompt = before.trim_ascii_end().last().is_some_and(|byte| b":>?#$%]".contains(byte));
    (ends_in_bare_lf || is_prompt).then_some(before.len())
}

#[cfg(test)]
mod tests {
    use super::super::session::tests::describe_events;
    use super::*;

    fn words(session: &ImportedSession) -> Vec<String> {
        describe_events(session).into_iter().map(|(_, words)| words).collect()
    }

    fn source<'a>(name: &'a str, text: &'a str) -> SourceFile<'a> {
        SourceFile { name, bytes: text.as_bytes() }
    }

    #[test]
    fn one_file_is_taken_apart_by_the_echoes() {
        let mut warnings = Vec::new();
        let log = "login: lab\nlab\r\nPassword: geheim\n\r\nstatus?\r\nstatus?\r\n> st\nst\r\non\r\n> ";
        let session = read_combined(source("log", log), &Prompts::new(), &mut warnings);
        let expected = ["d:login: ", "a:lab\\n", "d:lab\\r\\n", "d:Password: ", "a:geheim\\n", "d:\\r\\n"];
        let words = words(&session);
        assert_eq!(words[..6], expected);
        assert_eq!(words[6..8], ["d:status?\\r\\n", "d:status?\\r\\n"], "a line twice is no echo");
        assert_eq!(words[8..], ["d:> ", "a:st\\n", "d:st\\r\\n", "d:on\\r\\n", "d:> "]);
        assert_eq!(warnings, [""; 0]);
        let carriage = read_combined(source("log", "> st\r\nst\r\non\r\n> "), &Prompts::new(), &mut warnings);
        assert_eq!(describe_events(&carriage)[1].1, "a:st\\r\\n");
        let hidden = read_combined(source("log", "\r\nmore st\non\r\n"), &Prompts::new(), &mut warnings);
        assert_eq!(describe_events(&hidden)[1..3], [(0, "s".into()), (0, "a:more st\\n".into())]);
        assert!(warnings[0].starts_with("log:2:1: this line contains input"), "{warnings:?}");
    }

    #[test]
    fn two_files_are_put_together_by_the_echoes() {
        let mut warnings = Vec::new();
        let read = source("read", "login: lab\r\nPassword: \r\n> st\r\non\r\n> ");
        let session =
            read_separate(read, source("sent", "lab\ngeheim\nst\nquit\n"), &Prompts::new(), &mut warnings);
        let expected = [
            "d:login: ",
            "a:lab\\n",
            "d:lab\\r\\nPassword: ",
            "a:geheim\\n",
            "d:\\r\\n> ",
            "a:st\\n",
            "a:quit\\n",
            "d:st\\r\\non\\r\\n> ",
        ];
        assert_eq!(words(&session), expected);
        assert!(warnings[0].starts_with("sent:4:1: the device did not echo"), "{warnings:?}");
    }
}
