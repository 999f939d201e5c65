//! Renders the saved report of any verb.

use std::path::Path;

use fencelab_base::input::InputKind;
use fencelab_cluster_suites::ocf::AgentReport;
use fencelab_fabric::bench::FabricReport;
use fencelab_host::terminal::harmless_lines;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};

use super::saved;
use crate::compare::FindingChange;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::report::envelope::{ReportHead, ReportKind};
use crate::report::{drill, fabric, ocf};
use crate::speed::file::TimingFile;
use crate::speed::{summary, table};
use crate::terminal::{self, TermPainter, harmless};
use crate::{input, output};

/// Returns the text for the report in a file, of which `head` has been read.
pub(super) fn render(
    path: &Path,
    head: ReportHead,
    verbose: bool,
    pen: TermPainter,
) -> Result<String, VerbError> {
    Ok(match head.kind {
        ReportKind::Test => saved::report(path, verbose, pen)?,
        ReportKind::Drill => drill::text(&drill::read(path)?),
        ReportKind::Ocf => ocf::text(&read::<SavedOcf>(path)?.agents) + "\n",
        ReportKind::BenchAgent => timings_text(head.answer, path)?,
        ReportKind::BenchFabric => fabric_text(head.answer, &read(path)?, pen),
        ReportKind::Check => text(None, check_lines(read(path)?)),
        ReportKind::Compare => text(head.answer, comparison_lines(read(path)?)),
        ReportKind::Replay => text(head.answer, replay_lines(read(path)?)),
        ReportKind::Verify => text(head.answer, fit_lines(read(path)?)),
    })
}

fn read<T: DeserializeOwned>(path: &Path) -> Result<T, VerbError> {
    let bytes = output::read(path, InputKind::Report)?;
    input::json(path.display(), &bytes, "the report is damaged; generate the report again")
        .or_exit(ExitKind::Input)
}

/// Joins an answer and the lines of its evidence.
fn text(answer: Option<String>, lines: Vec<String>) -> String {
    let paragraphs = answer.into_iter().chain((!lines.is_empty()).then(|| lines.join("\n")));
    harmless_lines(&(Vec::from_iter(paragraphs).join("\n\n") + "\n"))
}

#[derive(Deserialize)]
struct SavedOcf {
    agents: Vec<AgentReport>,
}

fn timings_text(answer: Option<String>, path: &Path) -> Result<String, VerbError> {
    let timings = TimingFile::read(path)?;
    let answer = answer.unwrap_or_else(|| summary::answer(&timings));
    Ok(text(Some(answer), speed_lines(read(path)?)) + &table::for_terminal(&timings))
}

/// The verdicts of a timing file, which [`TimingFile`] does not read back.
#[derive(Default, Deserialize)]
struct SavedSpeed {
    rows: Vec<SavedRow>,
}

#[derive(Deserialize)]
struct SavedRow {
    device: String,
    comparison: Option<SavedRowComparison>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct SavedRowComparison {
    verdict: String,
    reasons: Vec<String>,
}

fn speed_lines(speed: SavedSpeed) -> Vec<String> {
    let mut lines = Vec::new();
    for SavedRow { device, comparison } in speed.rows {
        let SavedRowComparison { verdict, reasons } = comparison.unwrap_or_default();
        lines.extend(reasons.iter().map(|reason| format!("{verdict}: {device}: {reason}")));
    }
    lines
}

#[derive(Deserialize)]
struct SavedFabric {
    comparison: Option<IgnoredAny>,
    #[serde(flatten)]
    report: FabricReport,
}

fn fabric_text(answer: Option<String>, saved: &SavedFabric, pen: TermPainter) -> String {
    // The baseline is not in the file, so of a comparison only the answer can be shown.
    let comparison = answer.filter(|_| saved.comparison.is_some());
    let comparison = comparison.map(|answer| harmless(&answer) + "\n\n").unwrap_or_default();
    comparison + &fabric::terminal(&saved.report, None, pen, terminal::width())
}

#[derive(Deserialize)]
struct SavedReplay {
    actions: Vec<SavedAction>,
    #[serde(default)]
    speed: SavedSpeed,
}

#[derive(Deserialize)]
struct SavedAction {
    name: String,
    result: String,
    reason: String,
}

fn replay_lines(report: SavedReplay) -> Vec<String> {
    let mut lines = speed_lines(report.speed);
    for SavedAction { name, result, reason } in report.actions {
        lines.push(format!("  {result:12}  {name}  {reason}").trim_end().to_owned());
    }
    lines
}

#[derive(Deserialize)]
struct SavedCheck {
    /// The first reports have none.
    answer: Option<SavedAnswer>,
    verdict: String,
    findings: Vec<SavedFinding>,
}

#[derive(Deserialize)]
struct SavedAnswer {
    what: String,
    why: String,
    advice: String,
}

#[derive(Deserialize)]
struct SavedFinding {
    severity: String,
    kind: String,
    reason: String,
    #[serde(default)]
    accepted: bool,
    fix: Option<SavedFix>,
}

#[derive(Deserialize)]
struct SavedFix {
    pcs: Vec<String>,
    crm: Vec<String>,
}

fn check_lines(report: SavedCheck) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(SavedAnswer { what, why, advice }) = report.answer {
        lines.extend([what, format!("Why: {why}"), format!("Do:  {advice}"), String::new()]);
    }
    for SavedFinding { severity, kind, reason, accepted, fix } in report.findings {
        let accepted = if accepted { "accepted " } else { "" };
        lines.extend([format!("{accepted}{severity}: {kind}"), format!("  {reason}")]);
        let commands = fix.into_iter().flat_map(|SavedFix { pcs, crm }| pcs.into_iter().chain(crm));
        lines.extend(commands.map(|command| format!("    {command}")));
        lines.push(String::new());
    }
    lines.push(format!("Result: {}.", report.verdict));
    lines
}

#[derive(Deserialize)]
struct SavedComparison {
    #[serde(default)]
    troubles: Vec<String>,
    findings: Vec<SavedChange>,
}

#[derive(Deserialize)]
struct SavedChange {
    status: String,
    agent: String,
    device: String,
    evidence: String,
    replay: String,
}

fn comparison_lines(report: SavedComparison) -> Vec<String> {
    let mut lines = Vec::new();
    for SavedChange { status, agent, device, evidence, replay } in report.findings {
        if status != FindingChange::Same.name() {
            lines
                .extend([format!("{status}: {agent} on {device}: {evidence}"), format!("  again  {replay}")]);
        }
    }
    lines.extend(report.troubles.iter().map(|trouble| format!("problem: {trouble}")));
    lines
}

#[derive(Deserialize)]
struct SavedVerification {
    recordings: Vec<SavedRecording>,
}

#[derive(Deserialize)]
struct SavedRecording {
    name: String,
    devices: Vec<SavedFit>,
}

#[derive(Deserialize)]
struct SavedFit {
    id: String,
    verdict: String,
}

fn fit_lines(report: SavedVerification) -> Vec<String> {
    let mut lines = Vec::new();
    for SavedRecording { name, devices } in report.recordings {
        lines.push(name);
        lines.extend(devices.iter().map(|SavedFit { id, verdict }| format!("  {verdict:12}  {id}")));
    }
    lines
}
