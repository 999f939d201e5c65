//! Recordings of asciinema: asciicast v1, v2 and v3 (docs.asciinema.org/manual/asciicast).
//!
//! Version 1 is one JSON object whose `stdout` is a list of `[DELAY, TEXT]`. Versions 2 and 3 are JSON Lines: a header, then
//! `[TIME, CODE, TEXT]`, where TIME is since the start in 2 and since the last event in 3. `o` is what was written to the
//! terminal and `i` what was typed; most recordings do not hold it. `m` is a marker, `r` a new size, `x` (3) the exit status.

use std::time::Duration;

use fencelab_transcript::Side;
use serde_json::{Deserializer, Value};

use super::session::{ImportedSession, SessionEventKind};
use super::source::{SourceFile, add_duration, find, lines, seconds};

/// Returns the version of a cast, or `None` if this is not a cast.
pub(super) fn version(bytes: &[u8]) -> Option<u64> {
    if !bytes.trim_ascii_start().starts_with(b"{") {
        return None;
    }

    if let Some(Ok(header)) = Deserializer::from_slice(bytes).into_iter::<Value>().next() {
        let is_cast =
            header.get("width").is_some() || header.get("term").is_some() || header.get("stdout").is_some();
        return if is_cast { header.get("version").and_then(Value::as_u64) } else { None };
    }
    // A damaged cast of version 1 cannot be parsed as a whole object.
    (find(bytes, b"\"stdout\"").is_some() && find(bytes, b"\"version\"").is_some()).then_some(1)
}

/// Parses a cast of this version. Problems are added to `warnings` with their position.
///
/// # Errors
/// The version is not known.
pub(super) fn read(
    source: SourceFile<'_>,
    version: u64,
    warnings: &mut Vec<String>,
) -> Result<ImportedSession, String> {
    let mut session = match version {
        1 => read_v1(source, warnings),
        2 => read_json_lines(source, TimeBase::SinceStart, warnings),
        3 => read_json_lines(source, TimeBase::SinceLast, warnings),
        other => {
            return Err(format!(
                "{}: this asciinema recording has version {other}; only versions 1, 2 and 3 are supported",
                source.position(0)
            ));
        }
    };
    if !session.has_agent_input {
        let what = "a cast without input events: what was typed shows only where it was echoed";
        session.omissions = Some(what.into());
    }
    Ok(session)
}

/// Creates a session from the header.
fn session_from_header(header: Option<&Value>) -> ImportedSession {
    let get = |name: &str| header.and_then(|header| header.get(name));
    let command = get("command").or_else(|| get("title")).and_then(Value::as_str).map(str::to_owned);
    let began = get("timestamp").and_then(Value::as_i64);
    let began = began.and_then(|second| jiff::Timestamp::from_second(second).ok());
    ImportedSession { began, command, ..ImportedSession::default() }
}

/// Parses version 1 frame by frame, so that a damaged file yields the frames before the damage.
fn read_v1(source: SourceFile<'_>, warnings: &mut Vec<String>) -> ImportedSession {
    let mut session = session_from_header(serde_json::from_slice::<Value>(source.bytes).ok().as_ref());
    let mut now = Duration::ZERO;
    let Some(mut at) = find_frames(source.bytes) else {
        warnings.push(format!("{}: the file has no list named `stdout`", source.position(0)));
        return session;
    };
    loop {
        let rest = source.bytes.get(at..).unwrap_or_default();
        let blanks = rest.iter().take_while(|byte| byte.is_ascii_whitespace() || **byte == b',').count();
        let rest = rest.get(blanks..).unwrap_or_default();
        at += blanks;
        if rest.starts_with(b"]") {
            return session;
        }
        let mut frame = Deserializer::from_slice(rest).into_iter::<(f64, String)>();
        let read = match frame.next() {
            Some(Ok((delay, text))) => seconds(delay)
                .and_then(|delay| add_duration(now, delay))
                .map(|time| (time, text))
                .ok_or_else(|| "its delay is invalid".to_owned()),
            Some(Err(error)) => Err(describe_error(&error)),
            None => Err("the file ends here".into()),
        };
        match read {
            Ok((time, text)) => {
                now = time;
                session.push_bytes(now, Side::Device, text.as_bytes());
                at += frame.byte_offset();
            }
            Err(what) => {
                warnings.push(format!(
                    "{}: this frame cannot be read: {what}; everything before it is kept",
                    source.position(at)
                ));
                return session;
            }
        }
    }
}

/// The offset of the first frame.
fn find_frames(bytes: &[u8]) -> Option<usize> {
    let name = b"\"stdout\"";
    let after_name = find(bytes, name)? + name.len();
    let rest = bytes.get(after_name..)?;
    let list = rest.iter().position(|byte| !byte.is_ascii_whitespace() && *byte != b':')?;
    (rest.get(list) == Some(&b'[')).then_some(after_name + list + 1)
}

/// The point from which the time of an event is counted.
#[derive(Clone, Copy)]
enum TimeBase {
    SinceStart,
    SinceLast,
}

/// Parses versions 2 and 3.
fn read_json_lines(source: SourceFile<'_>, times: TimeBase, warnings: &mut Vec<String>) -> ImportedSession {
    let mut lines = lines(source.bytes).filter(|(_, line)| !line.trim_ascii().is_empty());
    let header = lines.next().and_then(|(_, line)| serde_json::from_slice::<Value>(line).ok());
    let mut session = session_from_header(header.as_ref());
    let mut now = Duration::ZERO;
    for (at, line) in lines.filter(|(_, line)| !line.starts_with(b"#")) {
        let (time, code, text) = match serde_json::from_slice::<(f64, String, String)>(line) {
            Ok(event) => event,
            Err(error) => {
                let position = source.position(at + error.column().saturating_sub(1));
                warnings.push(format!("{position}: the event is left out: {}", describe_error(&error)));
                continue;
            }
        };
        let time = match times {
            TimeBase::SinceStart => seconds(time),
            TimeBase::SinceLast => seconds(time).and_then(|delay| add_duration(now, delay)),
        };
        let Some(time) = time else {
            warnings.push(format!("{}: the event is left out: its time is invalid", source.position(at)));
            continue;
        };
        // With two writers, events may be slightly out of order.
        now = now.max(time);
        match code.as_str() {
            "o" => session.push_bytes(now, Side::Device, text.as_bytes()),
            "i" => {
                session.has_agent_input = true;
                session.push_bytes(now, Side::Agent, text.as_bytes());
            }
            "m" => session.push(now, SessionEventKind::Note(format!("marker {text}").trim_end().into())),
            "r" => session.push(now, SessionEventKind::Note(format!("the window has {text} now"))),
            "x" => session
                .push(now, SessionEventKind::Note(format!("the recorded command ended with status {text}"))),
            other => warnings.push(format!(
                "{}: the unknown event `{}` is left out",
                source.position(at),
                other.escape_debug()
            )),
        }
    }
    session
}

/// Describes an error of serde_json without its position, which refers to only a part of the file.
fn describe_error(error: &serde_json::Error) -> String {
    let text = error.to_string();
    text.split_once(" at line ").map_or(text.clone(), |(what, _)| what.to_owned())
}

#[cfg(test)]
mod tests {
    use super::super::session::tests::describe_events;
    use super::*;

    fn parse_cast(text: &str) -> (ImportedSession, Vec<String>) {
        let mut warnings = Vec::new();
        let source = SourceFile { name: "c", bytes: text.as_bytes() };
        let version = version(text.as_bytes()).unwrap();
        (read(source, version, &mut warnings).unwrap(), warnings)
    }

    fn events(session: &ImportedSession) -> Vec<(u64, String)> {
        describe_events(session)
    }

    fn expected(events: &[(u64, &str)]) -> Vec<(u64, String)> {
        events.iter().map(|(at, words)| (*at, (*words).to_owned())).collect()
    }

    const V1: &str = "{\n \"version\": 1, \"width\": 80, \"height\": 24, \"duration\": 1.75,\n \"command\": \"ssh pdu\",\n \"stdout\": [\n  [0.25, \"login: \"],\n  [1.5, \"adm\\u001b\\r\\n\"]\n ]\n}\n";
    const V2: &str = "{\"version\": 2, \"width\": 80, \"height\": 24, \"timestamp\": 1504467315}\n[0.25, \"o\", \"login: \"]\n[1.75, \"i\", \"admin\\r\"]\n[1.75, \"o\", \"admin\\r\\n\"]\n[2.0, \"m\", \"\"]\n[2.5, \"r\", \"90x30\"]\n";
    const V3: &str = "{\"version\":3,\"term\":{\"cols\":80,\"rows\":24},\"command\":\"telnet x\"}\n# a comment\n[0.25, \"o\", \"login: \"]\n[1.5, \"i\", \"admin\\r\"]\n[0.0, \"o\", \"admin\\r\\n\"]\n[0.25, \"x\", \"0\"]\n";

    #[test]
    fn all_three_versions() {
        let (session, warnings) = parse_cast(V1);
        assert_eq!(warnings, [""; 0]);
        assert_eq!(events(&session), expected(&[(250, "d:login: "), (1750, "d:adm\\x1b\\r\\n")]));
        assert_eq!(session.command.as_deref(), Some("ssh pdu"));
        assert!(session.omissions.is_some());
        let dialogue = [(250, "d:login: "), (1750, "a:admin\\r"), (1750, "d:admin\\r\\n")];
        let (session, warnings) = parse_cast(V2);
        assert_eq!(warnings, [""; 0]);
        let notes = [(2000, "n:marker"), (2500, "n:the window has 90x30 now")];
        assert_eq!(events(&session), expected(&[&dialogue[..], &notes].concat()));
        assert_eq!(session.began.unwrap().to_string(), "2017-09-03T19:35:15Z");
        assert_eq!(session.omissions, None);
        let (session, warnings) = parse_cast(V3);
        assert_eq!(warnings, [""; 0]);
        let end = [(2000, "n:the recorded command ended with status 0")];
        assert_eq!(events(&session), expected(&[&dialogue[..], &end].concat()));
    }

    #[test]
    fn damage_is_reported_with_its_place_and_the_rest_is_kept() {
        let (session, warnings) = parse_cast(&V1[..V1.find("\\u001b").unwrap()]);
        assert_eq!(events(&session), expected(&[(250, "d:login: ")]));
        assert!(warnings[0].starts_with("c:6:3: this frame cannot be read: EOF"), "{warnings:?}");
        let (session, warnings) = parse_cast(&V2.replace("\"i\"", "i"));
        assert_eq!(events(&session)[1], (1750, "d:admin\\r\\n".into()));
        assert!(warnings[0].starts_with("c:3:8: the event is left out: "), "{warnings:?}");
        let (_, warnings) = parse_cast(&V3.replace("1.5", "-1.5"));
        assert_eq!(warnings, ["c:4:1: the event is left out: its time is invalid"]);
        let (_, warnings) = parse_cast(&V3.replace("\"x\"", "\"y\""));
        assert_eq!(warnings, ["c:6:1: the unknown event `y` is left out"]);
    }

    #[test]
    fn casts_are_distinguished_from_other_files() {
        for other in ["", "{", "[1]", "{\"transcript\":\"1.0\"}", "{\"version\":2}", "Script started on x"] {
            assert_eq!(version(other.as_bytes()), None, "{other}");
        }
        let new = "{\"version\": 9, \"term\": {}}\n";
        let error = read(SourceFile { name: "c", bytes: new.as_bytes() }, 9, &mut Vec::new()).unwrap_err();
        assert_eq!(
            error,
            "c:1:1: this asciinema recording has version 9; only versions 1, 2 and 3 are supported"
        );
    }
}
