//! Checks a transcript, and reports each problem with its position and a hint.

mod snmp;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::time::Duration;

use fencelab_secrets::fields::FieldFinder;
use fencelab_secrets::http;
use serde_json::Value;

use crate::joined::{JoinedLine, LineJoiner};
use crate::review::{self, MaskingReview};
use crate::scan::{SecretScan, join, searchable};
use crate::text::LineReader;
use crate::values::{OpenQuestion, open_questions};
use crate::{
    ActionMark, Error, EventKind, FormatVersion, MessageBody, TranscriptEvent, TranscriptHeader, decode,
    encode, json, redact,
};

/// One problem in a transcript.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct LintFinding {
    /// The file's name, as it was given.
    pub file: String,
    /// The line, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
    /// The dotted path of the field, or `None` if the finding is about the whole line.
    pub field: Option<String>,
    /// What is wrong.
    pub what: String,
    /// How to fix it.
    pub mend: String,
    /// Whether it is a warning or an error.
    pub severity: LintSeverity,
}

/// The severity of a finding.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum LintSeverity {
    /// The file can be read, but should be fixed before others rely on it.
    Warning,
    /// The file violates the format, or holds a secret.
    Error,
}

impl fmt::Display for LintFinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let severity = match self.severity {
            LintSeverity::Warning => "warning",
            LintSeverity::Error => "error",
        };
        write!(f, "{}:{}:{}: {severity}: ", self.file, self.line, self.column)?;
        if let Some(field) = &self.field {
            write!(f, "field `{field}` ")?;
        }
        write!(f, "{}; {}", self.what, self.mend)
    }
}

/// The options of the lint: what to check besides the format.
#[derive(Clone, Debug, Default)]
pub struct Rules {
    /// The secrets that must not occur.
    pub scan: SecretScan,
    /// Whether this is a scratch recording, which needs no `captured`, `by`, `licence` and `provenance`.
    pub scratch: bool,
}

/// Returns all findings of a text, in the order of its lines. `name` is the file name in the findings.
pub fn lint(name: &str, text: &str, rules: &Rules) -> Vec<LintFinding> {
    bytes(name, text.as_bytes(), rules)
}

/// Lints bytes that need not be valid UTF-8.
pub fn bytes(name: &str, text: &[u8], rules: &Rules) -> Vec<LintFinding> {
    read(name, &mut &*text, rules)
}

/// Lints a stream of any size.
pub fn read(name: &str, text: &mut dyn std::io::BufRead, rules: &Rules) -> Vec<LintFinding> {
    read_reviewed(name, text, rules, &mut MaskingReview::default())
}

/// Lints a stream, and adds what is masked and what may still be a secret to a review.
pub fn read_reviewed(
    name: &str,
    text: &mut dyn std::io::BufRead,
    rules: &Rules,
    review: &mut MaskingReview,
) -> Vec<LintFinding> {
    let mut lint = FileLinter {
        review,
        name,
        rules,
        findings: Vec::new(),
        latest_time: None,
        sessions: HashMap::new(),
        marks: BTreeMap::new(),
        joiner: LineJoiner::default(),
    };
    let mut lines = LineReader::new(name, text);
    let mut version = None;
    while let Some(next) = lines.next() {
        match next {
            Err(error) => lint.add_error(error),
            Ok((number, line)) => match version {
                None => version = Some(lint.check_header(number, &line)),
                Some(version) => lint.check_event(number, &line, version),
            },
        }
    }
    if version.is_none() {
        lint.add_error(lines.error(
            1,
            "the file has no header",
            "the first line must be the header: {\"transcript\":\"1.0\",…}",
        ));
    }
    lint.check_unfinished();
    for line in lint.joiner.finish() {
        lint.check_joined_line(&line);
    }
    lint.findings.sort_by_key(|finding| finding.line);
    lint.findings
}

/// The state of a session at the line that is being checked.
#[derive(Clone, Copy, PartialEq)]
enum SessionState {
    Open,
    Closed,
}

/// The state of the lint while it goes through one file.
struct FileLinter<'a> {
    name: &'a str,
    rules: &'a Rules,
    review: &'a mut MaskingReview,
    findings: Vec<LintFinding>,
    /// The latest time of the events so far.
    latest_time: Option<Duration>,
    sessions: HashMap<u32, SessionState>,
    /// The actions that have begun and not ended, by action and plug, with the lines in which they began.
    marks: BTreeMap<(Option<String>, Option<String>), Vec<usize>>,
    joiner: LineJoiner,
}

/// The line that is being checked, with its number.
struct NumberedLine<'a> {
    number: usize,
    line: &'a str,
}

impl FileLinter<'_> {
    fn add_finding(
        &mut self,
        at: &NumberedLine<'_>,
        field: &str,
        severity: LintSeverity,
        what: impl Into<String>,
        hint: impl Into<String>,
    ) {
        let path: Vec<&str> = field.split('.').filter(|name| !name.is_empty()).collect();
        self.findings.push(LintFinding {
            file: self.name.into(),
            line: at.number,
            column: json::column(at.line, json::locate(at.line, &path)),
            field: (!path.is_empty()).then(|| field.into()),
            what: what.into(),
            mend: hint.into(),
            severity,
        });
    }

    fn add_error(&mut self, error: Error) {
        let (line, column) = error.place().map_or((1, 1), |place| (place.line, place.column));
        let field = error.field().map(String::from);
        let (what, hint) = match error {
            Error::Line { what, hint, .. } => (what, hint),
            other => (other.to_string(), "see there".into()),
        };
        self.findings.push(LintFinding {
            file: self.name.into(),
            line,
            column,
            field,
            what,
            mend: hint,
            severity: LintSeverity::Error,
        });
    }

    fn check_header(&mut self, number: usize, line: &str) -> FormatVersion {
        let at = NumberedLine { number, line };
        let header = match decode::parse_header_line(self.name, number, line) {
            Ok(header) => header,
            Err(error) => {
                self.add_error(error);
                return FormatVersion::CURRENT;
            }
        };
        if !self.rules.scratch {
            self.check_required_fields(&at, &header);
        }
        if header.captured.as_deref().is_some_and(|time| !is_rfc3339(time)) {
            self.add_finding(
                &at,
                "captured",
                LintSeverity::Error,
                "is not a time",
                "write an RFC 3339 time, such as 2026-11-22T13:10:04Z",
            );
        }
        for leak in self.rules.scan.header(&header) {
            self.add_finding(
                &at,
                &leak.field,
                LintSeverity::Error,
                format!("contains the secret `{}`", leak.secret),
                "replace it with ********",
            );
        }
        self.check_canonical_form(&at, header.version, &encode::header(&header));
        header.version
    }

    fn check_required_fields(&mut self, at: &NumberedLine<'_>, header: &TranscriptHeader) {
        for (field, is_present, hint) in [
            (
                "captured",
                header.captured.is_some(),
                "add the time at which the recording started, such as 2026-11-22T13:10:04Z",
            ),
            ("by", header.by.is_some(), "add the program that recorded it, with its version"),
            ("licence", header.licence.is_some(), "add an SPDX expression, such as CC0-1.0"),
            ("provenance", header.provenance.is_some(), "describe where the recording comes from"),
        ] {
            if !is_present {
                self.add_finding(at, field, LintSeverity::Warning, "is missing", hint);
            }
        }
    }

    fn check_event(&mut self, number: usize, line: &str, version: FormatVersion) {
        let at = NumberedLine { number, line };
        let event = match decode::parse_event_line(self.name, number, line, version) {
            Ok(event) => event,
            Err(error) => return self.add_error(error),
        };
        if self.latest_time.is_some_and(|latest| event.at < latest) {
            self.add_finding(
                &at,
                "t",
                LintSeverity::Error,
                "goes back in time",
                "order the events by their time",
            );
        }
        self.latest_time = Some(self.latest_time.unwrap_or_default().max(event.at));
        self.check_session(&at, &event);
        match &event.kind {
            EventKind::Mark(mark) => self.check_mark(&at, mark),
            EventKind::Open(details) => {
                for (name, value) in details {
                    self.check_secret_fields(&at, &join("open", name), value);
                }
            }
            EventKind::Say { body: MessageBody::Object { protocol, value }, .. } => {
                self.check_body(&at, protocol, value)
            }
            _ => {}
        }
        for (name, value) in &event.extra {
            self.check_secret_fields(&at, name, value);
        }
        for leak in self.rules.scan.event(&event) {
            let what = format!("contains the secret `{}`", leak.secret);
            self.add_finding(
                &at,
                &leak.field,
                LintSeverity::Error,
                what,
                "redact it: ******** for characters, xx for a byte",
            );
        }
        for joined in self.joiner.push(number, &event) {
            self.check_joined_line(&joined);
        }
        self.check_masking(&at, &event);
        review::add_event(self.review, &format!("{}:{number}", self.name), &event);
        self.check_canonical_form(&at, version, &encode::event(&event));
    }

    /// Reports the secrets that are spread over several events.
    fn check_joined_line(&mut self, line: &JoinedLine) {
        for secret in line.leaks(&self.rules.scan) {
            self.findings.push(LintFinding {
                file: self.name.into(),
                line: line.start(),
                column: 1,
                field: None,
                what: format!(
                    "the secret `{}` is split across this event and the following ones",
                    secret.name
                ),
                mend: "replace the first part with ******** and remove the other parts".into(),
                severity: LintSeverity::Error,
            });
        }
    }

    /// Reports what the recorder would have masked or left out of a turn.
    fn check_masking(&mut self, at: &NumberedLine<'_>, event: &TranscriptEvent) {
        for OpenQuestion { number, .. } in open_questions(std::slice::from_ref(event)) {
            let what = "has a masked value that may or may not be a secret, so no replay can pass";
            let hint = format!("run `fencelab fmt` with --secret {number}, or with --keep {number}=VALUE");
            self.add_finding(at, "", LintSeverity::Warning, what, hint);
        }
        let (field, content) = match &event.kind {
            EventKind::Say { body: MessageBody::Text(text), .. } => ("text", text.clone().into_bytes()),
            EventKind::Say { body: MessageBody::Hex(bytes), .. } => ("hex", searchable(bytes)),
            _ => return,
        };
        let fields =
            http::texts(&content).into_iter().flat_map(|(text, syntax)| FieldFinder::new(syntax).find(&text));
        let names: BTreeSet<String> =
            fields.filter(|field| field.is_secret() && !field.is_masked()).map(|field| field.name).collect();
        for name in names {
            let what = format!("has a value for `{name}`, which is the name of a secret");
            self.add_finding(
                at,
                field,
                LintSeverity::Warning,
                what,
                "if the value is a secret, replace it with ********",
            );
        }
        let (messages, _) = http::split(&content);
        for why in messages.iter().filter_map(|message| message.why_unreadable(&message.content())) {
            let what = format!("has content that cannot be checked for secrets: {why}");
            self.add_finding(at, field, LintSeverity::Warning, what, "remove it, or record it again");
        }
    }

    /// Follows the opening and closing of sessions, and reports an event that does not fit the state of its session.
    fn check_session(&mut self, at: &NumberedLine<'_>, event: &TranscriptEvent) {
        let number = event.session;
        let state = self.sessions.get(&number).copied();
        let (what, hint) = match (&event.kind, state) {
            (EventKind::Mark(_) | EventKind::Other, _) => return,
            (EventKind::Open(_) | EventKind::Close(_), _) if number == 0 => (
                format!("is 0, which means \"no session\" and cannot be {}", "opened or closed"),
                "number sessions from 1".to_owned(),
            ),
            (_, _) if number == 0 => return,
            (EventKind::Open(_), None) => {
                self.sessions.insert(number, SessionState::Open);
                return;
            }
            (EventKind::Open(_), Some(_)) => (
                format!("is {number}, which was opened before"),
                "give each session its own number".to_owned(),
            ),
            (_, Some(SessionState::Closed)) => (
                format!("is {number}, which is already closed"),
                "move `close` after this event, or use a new session number".to_owned(),
            ),
            (EventKind::Say { body, .. }, None) if is_session_setup(body) => return,
            (kind, None) => {
                if matches!(kind, EventKind::Close(_)) {
                    self.sessions.insert(number, SessionState::Closed);
                }
                (
                    format!("is {number}, which was never opened"),
                    format!("put {{\"t\":…,\"s\":{number},\"open\":{{}}}} before it, or write 0"),
                )
            }
            (kind, Some(SessionState::Open)) => {
                if matches!(kind, EventKind::Close(_)) {
                    self.sessions.insert(number, SessionState::Closed);
                }
                return;
            }
        };
        self.add_finding(at, "s", LintSeverity::Error, what, hint);
    }

    fn check_mark(&mut self, at: &NumberedLine<'_>, mark: &ActionMark) {
        let key = (mark.action.clone(), mark.plug.clone());
        match mark.phase.as_str() {
            ActionMark::BEGIN => self.marks.entry(key).or_default().push(at.number),
            ActionMark::END => {
                let begin_line = self.marks.get_mut(&key).and_then(Vec::pop);
                if begin_line.is_none() {
                    let hint = "add a `begin` mark for the same action and plug before this line";
                    self.add_finding(
                        at,
                        "mark",
                        LintSeverity::Error,
                        "ends an action that has no `begin` mark",
                        hint,
                    );
                }
            }
            ActionMark::NOTE => {}
            other => {
                let what = format!("is {other:?}, which is not a known mark");
                self.add_finding(
                    at,
                    "mark",
                    LintSeverity::Warning,
                    what,
                    "write \"begin\", \"end\" or \"note\"",
                );
            }
        }
        for (field, states) in [("before", &mark.before), ("after", &mark.after)] {
            for (plug, state) in states {
                if !matches!(state.as_str(), Some("on" | "off" | "unknown")) {
                    let what = format!("is {state}, which is not a power state");
                    self.add_finding(
                        at,
                        &join(field, plug),
                        LintSeverity::Error,
                        what,
                        "write \"on\", \"off\" or \"unknown\"",
                    );
                }
            }
        }
    }

    fn check_body(&mut self, at: &NumberedLine<'_>, protocol: &str, value: &Value) {
        if let Some(range) = redact::secret_range(protocol, value) {
            let data = value
                .get("data")
                .and_then(Value::as_str)
                .and_then(|data| data.parse::<crate::RecordedBytes>().ok());
            // If masking a copy changes it, the secret bytes were not masked.
            let is_unmasked = data.is_some_and(|mut data| data.mask(range.clone()));
            if is_unmasked {
                let what = format!(
                    "contains an authentication code or password in bytes {} to {}",
                    range.start,
                    range.end - 1
                );
                self.add_finding(
                    at,
                    &join(protocol, "data"),
                    LintSeverity::Error,
                    what,
                    "write xx for each of these bytes",
                );
            }
        }
        if let ("ipmi" | "rmcp+" | "asf", Some(Value::String(data))) = (protocol, value.get("data"))
            && let Err(why) = data.parse::<crate::RecordedBytes>()
        {
            let hint = "write two hex digits per byte, and `xx` for a redacted byte";
            self.add_finding(at, &join(protocol, "data"), LintSeverity::Error, why.to_string(), hint);
        }
        if protocol == "snmp" {
            for snmp::Problem { field, what, hint } in snmp::find_problems(value) {
                self.add_finding(at, field, LintSeverity::Error, what, hint);
            }
        }
        self.check_secret_fields(at, protocol, value);
    }

    /// Reports the fields whose name says that they hold a secret.
    fn check_secret_fields(&mut self, at: &NumberedLine<'_>, field: &str, value: &Value) {
        match value {
            Value::String(text) if redact::is_secret_field(field) && !redact::is_masked(text) => {
                self.add_finding(
                    at,
                    field,
                    LintSeverity::Error,
                    "has a name that indicates a secret",
                    "replace it with ********",
                );
            }
            Value::Object(map) => {
                map.iter().for_each(|(name, value)| self.check_secret_fields(at, &join(field, name), value))
            }
            Value::Array(list) => list.iter().for_each(|value| self.check_secret_fields(at, field, value)),
            _ => {}
        }
    }

    fn check_canonical_form(&mut self, at: &NumberedLine<'_>, version: FormatVersion, canonical: &str) {
        if version.is_writable() && at.line != canonical {
            let offset = at.line.bytes().zip(canonical.bytes()).take_while(|(a, b)| a == b).count();
            self.add_finding(
                at,
                "",
                LintSeverity::Warning,
                "the line is not in canonical form",
                "run `fencelab fmt` on the file",
            );
            if let Some(finding) = self.findings.last_mut() {
                finding.column = json::column(at.line, offset);
            }
        }
    }

    fn check_unfinished(&mut self) {
        let begin_lines: Vec<usize> = self.marks.values().flatten().copied().collect();
        for line in begin_lines {
            self.findings.push(LintFinding {
                file: self.name.into(),
                line,
                column: 1,
                field: Some("mark".into()),
                what: "begins an action that has no `end` mark".into(),
                mend: "add an `end` mark, or check whether the recording was cut short".into(),
                severity: LintSeverity::Warning,
            });
        }
    }
}

/// Returns whether a message sets up a session, and so may come before its `open`.
fn is_session_setup(body: &MessageBody) -> bool {
    let MessageBody::Object { protocol, value } = body else { return false };
    let number = |name: &str| value.get(name).and_then(Value::as_u64);
    let is_text = |name: &str, text: &str| value.get(name).and_then(Value::as_str) == Some(text);
    let is_empty = |name: &str| value.get(name).and_then(Value::as_array).is_some_and(Vec::is_empty);
    // The network functions of an application's request and its response, and the command Activate Session.
    const NETFN_APP: u64 = 6;
    const NETFN_APP_RESPONSE: u64 = 7;
    const ACTIVATE_SESSION: u64 = 0x3a;
    match protocol.as_str() {
        "rmcp+" => true,
        // This is the engine discovery of SNMPv3.
        "snmp" => is_text("pdu", "report") || (is_text("pdu", "get") && is_empty("vars")),
        "ipmi" => {
            matches!(number("netfn"), Some(NETFN_APP | NETFN_APP_RESPONSE))
                && number("cmd") == Some(ACTIVATE_SESSION)
        }
        _ => false,
    }
}

/// Returns whether a time looks like `2026-11-22T13:10:04Z`. A fraction and an offset are allowed.
fn is_rfc3339(time: &str) -> bool {
    const DATE_AND_TIME: &str = "0000-00-00T00:00:00";
    let Some((start, mut rest)) = time.split_at_checked(DATE_AND_TIME.len()) else { return false };
    if let Some(fraction) = rest.strip_prefix('.') {
        let digits = fraction.bytes().take_while(u8::is_ascii_digit).count();
        if digits == 0 {
            return false;
        }
        rest = fraction.get(digits..).unwrap_or_default();
    }
    has_shape(start, DATE_AND_TIME) && (rest == "Z" || has_shape(rest, "+00:00") || has_shape(rest, "-00:00"))
}

/// Returns whether a text matches a pattern in which `0` stands for any digit.
fn has_shape(text: &str, pattern: &str) -> bool {
    let fits =
        |(byte, expected): (u8, u8)| if expected == b'0' { byte.is_ascii_digit() } else { byte == expected };
    text.len() == pattern.len() && text.bytes().zip(pattern.bytes()).all(fits)
}
