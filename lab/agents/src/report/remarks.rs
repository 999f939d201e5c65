//! Turns causes and unreached lines into remarks on lines of source. SARIF and GitHub's annotations show the same remarks.

use std::path::Path;

use fencelab_common::terminal::{harmless, harmless_lines};
use fencelab_common::wording::counted;
use fencelab_suites::{BreachClass, Excuse, Finding, GraveTrouble, Report, TroubleKind, UnreachedLine};

use super::{advice, agent_label, differences, place, unreached};
use crate::outcome::RunOutcome;

/// The rule of the remarks on unreached lines. The rule of a finding is its property.
pub(super) const UNREACHED_RULE: &str = "unreached-line";
/// The rule of the remarks on what could not be tested at all.
pub(super) const UNTESTED_RULE: &str = "not-tested";
/// The rule of the remarks on agents that are gone or do not start.
pub(super) const UNUSABLE_RULE: &str = "unusable-agent";
/// The rule of the remarks on unsafe findings that did not show again.
pub(super) const UNCONFIRMED_RULE: &str = "possibly-unsafe";

/// How much a remark weighs.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum RemarkLevel {
    /// It fails the run.
    Error,
    /// Somebody should look at it.
    Warning,
}

impl RemarkLevel {
    /// Returns the name in SARIF and on GitHub.
    pub(super) fn name(self) -> &'static str {
        match self {
            RemarkLevel::Error => "error",
            RemarkLevel::Warning => "warning",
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
    pub(super) line: u32,
    /// The findings that it is about, if any.
    pub(super) findings: Vec<&'a Finding>,
}

/// Returns the remarks of a run on the repository in `root`. The weightiest come first, because GitHub shows
/// only ten of each level.
pub(super) fn collect<'a>(outcome: &'a RunOutcome, root: &Path) -> Vec<SourceRemark<'a>> {
    let report = &outcome.report;
    let files = report.unreached.chunk_by(|left, right| left.path == right.path);
    let (followed, untested): (Vec<_>, Vec<_>) = files.partition(|lines| report.has_followed(&lines[0].path));
    let failures = outcome.failures().map(|(_, findings)| findings);
    let mut of_new_agents = outcome.harmful_causes();
    of_new_agents.retain(|findings| findings.iter().all(|it| it.excuse == Some(Excuse::NewAgent)));
    let groups =
        failures.chain(of_new_agents).chain(differences::groups(outcome, BreachClass::CheckOnHardware));

    let mut remarks =
        Vec::from_iter(untested.into_iter().filter_map(|lines| for_untested_file(report, lines)));
    for trouble in report.troubles.iter().chain(&report.not_observed) {
        let grave = outcome.grave_troubles.iter().find(|grave| grave.part.message == *trouble);
        remarks.push(grave.map_or_else(|| for_trouble(trouble), |grave| for_grave_trouble(report, grave)));
    }
    remarks.extend(groups.filter_map(|findings| for_findings(report, &findings, root)));
    remarks.extend(followed.into_iter().flatten().map(|line| for_unreached(report, line)));
    remarks.sort_by_key(|remark| remark.level);
    remarks
}

/// Returns the remark on a group of findings, which is about the first of them.
fn for_findings<'a>(report: &'a Report, findings: &[&'a Finding], root: &Path) -> Option<SourceRemark<'a>> {
    let (first, others) = findings.split_first()?;
    let level = if first.expected.is_none() { RemarkLevel::Error } else { RemarkLevel::Warning };
    let location = locate(report, first, root);

    let mut lines = vec![
        format!(
            "{} by {} on {}, {}: {}",
            first.action,
            agent_label(&first.agent).0,
            first.device,
            place::triggers(first),
            first.evidence
        ),
        format!("The {} should {}.", first.subject_kind().noun(), advice::for_finding(first).should),
    ];
    if first.is_static() {
        lines[0] = format!("{}: {}", agent_label(&first.agent).0, first.evidence);
    }
    lines.extend(
        first
            .said
            .swallowed
            .iter()
            .map(|exception| format!("The agent caught and hid this exception: {exception}.")),
    );
    if let Some(source) = &first.place {
        lines.push(format!("The result was decided at {}.", place::describe(source)));
    }
    if !others.is_empty() {
        lines.push(format!("This cause has {}.", counted(findings.len(), "finding")));
    }
    lines.push(format!("To repeat the case: {}", first.replay));
    Some(SourceRemark {
        level,
        rule: &first.check,
        title: harmless(&format!("{} ({})", first.check, first.grade())),
        message: lines.iter().map(|line| harmless(line)).collect::<Vec<_>>().join("\n"),
        path: location.map(|(path, _)| path),
        line: location.map_or(1, |(_, line)| line.max(1)),
        findings: findings.to_vec(),
    })
}

/// Returns the file and the line at which a finding is shown. No service can show an installed library, so
/// the agent stands in for it.
fn locate<'a>(report: &'a Report, finding: &'a Finding, root: &Path) -> Option<(&'a str, u32)> {
    let decided = finding.place.as_ref().map(|at| (at.path.as_str(), at.line));
    let candidates = decided.into_iter().chain(line_of_agent(report, &finding.agent));
    candidates.min_by_key(|(path, _)| place::path_below(root, path).starts_with('/'))
}

/// Returns a changed line of an agent that ran, or else the top of the file that people edit. For a checkout
/// that is the template, which the label of the agent may not name.
fn line_of_agent<'a>(report: &'a Report, agent: &'a str) -> Option<(&'a str, u32)> {
    let mut files = report.sources.iter().filter(|file| file.agents.iter().any(|name| name == agent));
    let statements = files.clone().flat_map(|file| file.statements.iter().map(move |it| (file, it)));
    let changed =
        statements.filter(|(_, it)| it.changed && it.ran).min_by_key(|(_, it)| it.function.is_none());
    if let Some((file, statement)) = changed {
        return Some((&file.path, statement.line));
    }

    match files.find(|file| !file.library) {
        Some(file) => Some((&file.path, 1)),
        None if agent.starts_with("builtin:") => None,
        None => {
            let name = Path::new(agent).file_name();
            let changed = report.unreached.iter().find(|line| Path::new(&line.path).file_stem() == name);
            Some(changed.map_or((agent, 1), |line| (&line.path, line.line)))
        }
    }
}

fn for_unreached<'a>(report: &Report, line: &'a UnreachedLine) -> SourceRemark<'a> {
    SourceRemark {
        level: if report.fails_for(line) { RemarkLevel::Error } else { RemarkLevel::Warning },
        rule: UNREACHED_RULE,
        title: "a changed line was not reached".to_owned(),
        message: unreached::message(line),
        path: Some(&line.path),
        line: line.line.max(1),
        findings: Vec::new(),
    }
}

/// Returns one remark for all changed lines of a file that no case has followed.
fn for_untested_file<'a>(report: &Report, lines: &'a [UnreachedLine]) -> Option<SourceRemark<'a>> {
    let first = lines.first()?;
    let name = Path::new(&first.path).file_stem().unwrap_or_default();
    let omission = report.omitted.iter().find(|it| it.agents.iter().any(|agent| name == agent.as_str()));
    let reason = omission.map_or("see the summary", |omission| &omission.reason);

    let words = format!("The changes in this file were not tested: {reason}.");
    Some(SourceRemark { path: Some(&first.path), line: first.line.max(1), ..for_trouble(&words) })
}

fn for_grave_trouble<'a>(report: &Report, trouble: &'a GraveTrouble) -> SourceRemark<'a> {
    let (rule, title) = match trouble.kind {
        TroubleKind::UnusableAgent => (UNUSABLE_RULE, "an agent is unusable"),
        TroubleKind::PossiblyUnsafe => (UNCONFIRMED_RULE, "unsafe once, but not confirmed"),
        TroubleKind::CutShort => return for_trouble(&trouble.part.message),
    };
    let path = trouble.path.as_deref();
    let changed = report.unreached.iter().find(|it| Some(it.path.as_str()) == path).map(|it| it.line);
    let line = trouble.line.or(changed).unwrap_or(1).max(1);

    SourceRemark {
        level: RemarkLevel::Error,
        rule,
        title: title.to_owned(),
        path,
        line,
        ..for_trouble(&trouble.part.message)
    }
}

fn for_trouble(trouble: &str) -> SourceRemark<'static> {
    SourceRemark {
        level: RemarkLevel::Warning,
        rule: UNTESTED_RULE,
        title: "not tested".to_owned(),
        message: harmless_lines(trouble),
        path: None,
        line: 1,
        findings: Vec::new(),
    }
}
