//! Writes and recognises the JSON reports of all verbs, which begin with their kind, format, exit code and answer.
//!
//! docs/reference/reports.md describes these members. What follows them is the business of each verb, and is in lab/REPORTS.md.

use std::collections::BTreeMap;
use std::fmt;

use anyhow::Context;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::conclusion::{Answer, Conclusion};
use crate::exit::{ExitKind, OrExit, VerbError};

/// The verb whose result a report holds.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReportKind {
    /// Also of `hunt`, `merge` and `new`.
    Test,
    Compare,
    Replay,
    BenchAgent,
    BenchFabric,
    Check,
    Drill,
    Ocf,
    Quorum,
    Verify,
}

/// The members by which a report is recognised if it was written before reports had a `kind`.
const EARLIER_REPORTS: [(ReportKind, &[&str]); 8] = [
    (ReportKind::Test, &["format", "findings", "table"]),
    (ReportKind::Compare, &["format", "old", "new", "counts"]),
    (ReportKind::Replay, &["replay", "actions"]),
    (ReportKind::BenchAgent, &["format", "action", "rows"]),
    (ReportKind::BenchFabric, &["fabric", "transports"]),
    (ReportKind::Check, &["verdict", "fencings"]),
    (ReportKind::Ocf, &["ocf_report"]),
    (ReportKind::Verify, &["fits", "recordings"]),
];

/// Each report of any version has one of these members near its start. `runs` is that of SARIF.
const FIRST_MEMBERS: [&str; 6] = ["format", "answer", "fabric", "replay", "ocf_report", "runs"];

impl ReportKind {
    /// The kinds that the manual lists.
    pub const ALL: [Self; 10] = [
        Self::Test,
        Self::Compare,
        Self::Replay,
        Self::BenchAgent,
        Self::BenchFabric,
        Self::Check,
        Self::Drill,
        Self::Ocf,
        Self::Quorum,
        Self::Verify,
    ];

    /// Returns the version that this program writes. The first number changes when a member is removed or changes
    /// its meaning, and the second when one is added.
    pub const fn format(self) -> &'static str {
        match self {
            Self::Test => "1.19",
            Self::Replay | Self::Ocf => "2.0",
            Self::Compare => "1.4",
            Self::BenchAgent => "1.3",
            Self::BenchFabric | Self::Drill => "2.1",
            Self::Check => "1.2",
            Self::Verify => "1.1",
            Self::Quorum => "1.0",
        }
    }

    /// Returns the command that writes this kind of report.
    pub const fn command(self) -> &'static str {
        match self {
            Self::Test => "test",
            Self::Compare => "compare",
            Self::Replay => "replay",
            Self::BenchAgent => "bench agent",
            Self::BenchFabric => "bench fabric",
            Self::Check => "check",
            Self::Drill => "drill",
            Self::Ocf => "ocf",
            Self::Quorum => "quorum",
            Self::Verify => "verify",
        }
    }

    /// Refuses a version that this program would misread. It reads all earlier ones. `name` is the name of the file.
    pub fn check_format(self, format: &str, name: &str) -> anyhow::Result<()> {
        let major = |format: &str| format.split('.').next()?.parse::<u32>().ok();
        let newest = major(self.format()).unwrap_or_default();
        anyhow::ensure!(
            major(format).is_some_and(|major| (1..=newest).contains(&major)),
            "{name} is a report of format {format}, and this fencelab reads up to {newest}.x; use the fencelab that wrote it"
        );
        Ok(())
    }
}

/// A report as it is written.
#[derive(Serialize)]
pub struct Envelope<'a, Body> {
    kind: ReportKind,
    format: &'static str,
    exit: u8,
    #[serde(skip_serializing_if = "Option::is_none")]
    answer: Option<&'a str>,
    #[serde(flatten)]
    body: &'a Body,
    result: Answer,
    #[serde(skip_serializing_if = "Option::is_none")]
    headline: Option<&'a str>,
}

impl<'a, Body: Serialize> Envelope<'a, Body> {
    /// Wraps a result whose `answer` is its headline.
    pub fn new(kind: ReportKind, conclusion: &'a Conclusion, body: &'a Body) -> Self {
        Self {
            answer: Some(&conclusion.headline),
            headline: None,
            ..Self::around_answer(kind, conclusion, body)
        }
    }

    /// Wraps a result that has its own `answer`, which is an object with the member `what`.
    pub fn around_answer(kind: ReportKind, conclusion: &'a Conclusion, body: &'a Body) -> Self {
        Self {
            kind,
            format: kind.format(),
            exit: conclusion.exit().code(),
            result: conclusion.answer,
            answer: None,
            headline: Some(&conclusion.headline),
            body,
        }
    }

    /// Returns the text of the file.
    pub fn render(&self) -> Result<String, VerbError> {
        let json = serde_json::to_string_pretty(self).context("cannot write the report as JSON");
        Ok(json.or_exit(ExitKind::System)? + "\n")
    }

    /// Returns the text with all that is not ASCII escaped, because JSON passes some control characters on to a terminal.
    pub fn render_ascii(&self) -> Result<String, VerbError> {
        Ok(self.render()?.encode_utf16().map(escape_unit).collect())
    }
}

fn escape_unit(unit: u16) -> String {
    match u8::try_from(unit) {
        Ok(byte @ ..0x7f) => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    }
}

/// What a saved report says about itself.
#[derive(Debug, Eq, PartialEq)]
pub struct ReportHead {
    pub kind: ReportKind,
    /// The first reports of some kinds have none.
    pub conclusion: Option<Conclusion>,
}

/// The members of an envelope. They can have any value in the JSON of other programs.
#[derive(Deserialize)]
struct HeadMembers {
    #[serde(default)]
    kind: Value,
    #[serde(default)]
    format: Value,
    #[serde(default)]
    exit: Value,
    #[serde(default)]
    answer: Value,
    #[serde(default)]
    headline: Value,
}

/// Finds out which report a text is, and returns `None` if it is no report. `name` is the name of its file.
///
/// # Errors
/// If it is a report that is damaged, or that only a later version can read.
pub fn recognise(text: &[u8], name: &str) -> anyhow::Result<Option<ReportHead>> {
    let members = match serde_json::from_slice::<BTreeMap<String, IgnoredAny>>(text) {
        Ok(members) => members,
        Err(error) if begins_like_report(&String::from_utf8_lossy(text)) => {
            anyhow::bail!("{name} is cut off or damaged ({error}); create the report again")
        }
        Err(_) => return Ok(None),
    };
    let Ok(head) = serde_json::from_slice::<HeadMembers>(text) else { return Ok(None) };

    let by_members =
        EARLIER_REPORTS.iter().find(|(_, names)| names.iter().all(|name| members.contains_key(*name)));
    let kind = match (ReportKind::deserialize(&head.kind), by_members) {
        (Ok(kind), _) if head.format.is_string() => kind,
        _ if head.kind.is_string() && head.format.is_string() && head.exit.is_u64() => {
            anyhow::bail!("{name} is a report of the kind {}; use the fencelab that wrote it", head.kind)
        }
        (_, Some((kind, _))) => *kind,
        _ => return Ok(None),
    };
    if let Some(format) = head.format.as_str() {
        kind.check_format(format, name)?;
    }

    let texts = [&head.headline, &head.answer, &head.answer["what"], &head.answer["headline"]];
    let headline = texts.into_iter().find_map(Value::as_str);
    let answer = u8::deserialize(&head.exit).map_or(Answer::Undecided, Answer::from_code);
    Ok(Some(ReportHead { kind, conclusion: headline.map(|it| Conclusion::new(answer, it.to_owned())) }))
}

/// Returns whether a text begins like one of our reports in JSON. It may be cut anywhere.
pub fn begins_like_report(text: &str) -> bool {
    /// Notes whether the members that could be read include one of a report.
    struct MemberSearch<'a>(&'a mut bool);

    impl<'de> serde::de::Visitor<'de> for MemberSearch<'_> {
        type Value = ();

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("an object")
        }

        fn visit_map<A: serde::de::MapAccess<'de>>(self, mut members: A) -> Result<(), A::Error> {
            while let Some(name) = members.next_key::<String>()? {
                *self.0 |= FIRST_MEMBERS.contains(&name.as_str());
                members.next_value::<serde::de::IgnoredAny>()?;
            }
            Ok(())
        }
    }

    let mut is_report = false;
    let mut json = serde_json::Deserializer::from_str(text);
    let _ = serde::Deserializer::deserialize_map(&mut json, MemberSearch(&mut is_report));
    is_report
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn head(json: &Value) -> anyhow::Result<Option<ReportHead>> {
        recognise(json.to_string().as_bytes(), "r.json")
    }

    #[test]
    fn a_report_begins_with_its_envelope_and_is_recognised_by_it() {
        let body = json!({"seed": 1});
        let conclusion = Conclusion::new(Answer::Undecided, "No.".to_owned());
        let text = Envelope::new(ReportKind::Ocf, &conclusion, &body).render().unwrap();

        let compact = text.replace([' ', '\n'], "");
        assert_eq!(
            compact,
            r#"{"kind":"ocf","format":"2.0","exit":8,"answer":"No.","seed":1,"result":"undecided"}"#
        );
        assert_eq!(
            recognise(text.as_bytes(), "r.json").unwrap(),
            Some(ReportHead { kind: ReportKind::Ocf, conclusion: Some(conclusion) })
        );
    }

    #[test]
    fn the_json_of_other_programs_is_no_report() {
        for other in [json!({"kind": "Pod"}), json!({"kind": "test"}), json!({"answer": 42}), json!([1])] {
            assert_eq!(head(&other).unwrap(), None, "{other}");
        }
    }

    #[test]
    fn a_report_of_a_later_version_is_refused_by_name() {
        let other_format = head(&json!({"kind": "drill", "format": "3.0"})).unwrap_err();
        let other_kind =
            head(&json!({"kind": "moon", "format": "1.0", "exit": 0, "ocf_report": "1.0"})).unwrap_err();

        assert!(other_format.to_string().contains("format 3.0, and this fencelab reads up to 2.x"));
        assert!(other_kind.to_string().contains("of the kind \"moon\""));
    }
}
