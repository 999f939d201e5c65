//! Turns causes and unreached lines into remarks on lines of source. SARIF and GitHub's annotations show the same remarks.

use fencelab_suites::{BreachClass, Finding, Report, SourcePlace, UnreachedLine};

use super::{advice, agent_label, place, unreached};
use crate::terminal::harmless;
use crate::wording::counted;

/// The rule of the remarks on unreached lines. The rule of a finding is its property.
pub(super) const UNREACHED_RULE: &str = "unreached-line";

/// How much a remark weighs.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum RemarkLevel {
    /// It fails the run.
    Error,
    /// It would fail a strict run.
    Warning,
    /// It is expected, or no failure.
    Note,
}

impl RemarkLevel {
    /// Returns the name in SARIF. For errors and warnings it is GitHub's, too.
    pub(super) fn name(self) -> &'static str {
        match self {
            RemarkLevel::Error => "error",
            RemarkLevel::Warning => "warning",
            RemarkLevel::Note => "note",
        }
    }
}

/// What a tool shows beside a line of source.
pub(super) struct SourceRemark<'a> {
    pub(super) level: RemarkLevel,
    pub(super) rule: &'a str,
    pub(super) title: String,
    /// The text, which is safe to print and may have several lines.
    pub(super) message: String,
    /// The file. A built-in agent has none.
    pub(super) path: Option<&'a str>,
    pub(super) line: Option<u32>,
}

/// Returns the remark on a group of findings, which is about the first of them.
pub(super) fn for_findings<'a>(report: &'a Report, findings: &[&'a Finding]) -> Option<SourceRemark<'a>> {
    let (first, others) = findings.split_first()?;
    let level = match (&first.expected, first.class) {
        (None, _) => RemarkLevel::Error,
        (Some(_), BreachClass::CheckOnHardware) => RemarkLevel::Warning,
        (Some(_), _) => RemarkLevel::Note,
    };
    let mut lines = vec![
        format!(
            "{} by {} on {}, {}: {}",
            first.action,
            agent_label(&first.agent).0,
            first.device,
            place::condition(first),
            first.evidence
        ),
        format!("The agent should {}.", advice::for_finding(first).should),
    ];
    if let Some(source) = &first.place {
        lines.push(format!("It was decided at {}.", place::describe(source)));
    }
    if !others.is_empty() {
        lines.push(format!("This cause has {}.", counted(findings.len(), "finding")));
    }
    lines.push(format!("To see it again: {}", first.replay));
    Some(SourceRemark {
        level,
        rule: &first.check,
        title: harmless(&format!("{} ({})", first.check, first.grade())),
        message: lines.iter().map(|line| harmless(line)).collect::<Vec<_>>().join("\n"),
        path: first
            .place
            .as_ref()
            .map(|source| source.path.as_str())
            .or_else(|| file_of_agent(report, &first.agent)),
        line: first.place.as_ref().map(|SourcePlace { line, .. }| *line.max(&1)),
    })
}

/// Returns the file that people edit. For a checkout that is the template, which the label of the agent may not name.
fn file_of_agent<'a>(report: &'a Report, agent: &'a str) -> Option<&'a str> {
    let own_file =
        report.sources.iter().find(|file| !file.library && file.agents.iter().any(|name| name == agent));
    match own_file {
        Some(file) => Some(file.path.as_str()),
        None if agent.starts_with("builtin:") => None,
        None => Some(agent),
    }
}

/// Returns the remark on a changed line that no case has reached.
pub(super) fn for_unreached<'a>(report: &Report, line: &'a UnreachedLine) -> SourceRemark<'a> {
    SourceRemark {
        level: if report.strict { RemarkLevel::Error } else { RemarkLevel::Warning },
        rule: UNREACHED_RULE,
        title: "a changed line was not reached".to_owned(),
        message: unreached::message(line),
        path: Some(&line.path),
        line: Some(line.line.max(1)),
    }
}
