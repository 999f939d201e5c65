//! Renders the saved report of any verb.

use std::path::Path;

use fencelab_base::input::InputKind;
use fencelab_fabric::bench::FabricReport;
use fencelab_host::terminal::harmless_lines;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::saved;
use crate::conclusion::Conclusion;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::report::compare::file::ComparisonFile;
use crate::report::envelope::{ReportHead, ReportKind};
use crate::report::ocf::OcfResult;
use crate::report::publish::VerbResult;
use crate::report::quorum::QuorumFile;
use crate::report::replay::ReplayReport;
use crate::report::{drill, fabric};
use crate::speed::file::TimingFile;
use crate::speed::{summary, table};
use crate::terminal::{self, TermPainter};
use crate::verb::verify::file::VerificationFile;
use crate::{input, output};

/// Returns the text for the report in a file, of which `head` has been read.
pub(super) fn render(
    path: &Path,
    head: ReportHead,
    verbose: bool,
    pen: TermPainter,
) -> Result<String, VerbError> {
    // The first reports of some kinds have no conclusion, so it is derived again where that is possible.
    let (details, derived) = match head.kind {
        ReportKind::Test => return saved::report(path, verbose, pen),
        // The answer that an earlier format has stored lacks the verdict, and the report has all that it takes.
        ReportKind::Drill => {
            let report = drill::read(path)?;
            return Ok(report.conclusion().after(&report.details(pen), terminal::width(), pen));
        }
        ReportKind::Ocf => with_conclusion(&read::<OcfResult>(path)?, pen),
        ReportKind::Replay => replay(path, pen)?,
        ReportKind::BenchAgent => {
            let timings = TimingFile::read(path)?;
            (table::for_terminal(&timings), Some(summary::bench_conclusion(&timings, false)))
        }
        // The baseline is not in the file, so of a comparison only the conclusion can be shown.
        ReportKind::BenchFabric => {
            (fabric::terminal(&read::<FabricReport>(path)?, None, pen, terminal::width()), None)
        }
        ReportKind::Check => (text(&check_lines(read(path)?)), None),
        ReportKind::Compare => (text(&read::<ComparisonFile>(path)?.lines()), None),
        ReportKind::Quorum => (harmless_lines(&read::<QuorumFile>(path)?.text), None),
        ReportKind::Verify => (text(&read::<VerificationFile>(path)?.lines()), None),
    };

    Ok(match head.conclusion.or(derived) {
        Some(conclusion) => conclusion.after(&details, terminal::width(), pen),
        None => details,
    })
}

fn read<T: DeserializeOwned>(path: &Path) -> Result<T, VerbError> {
    let bytes = output::read(path, InputKind::Report)?;
    input::json(path.display(), &bytes, "the report is damaged; generate the report again")
        .or_exit(ExitKind::Input)
}

fn text(lines: &[String]) -> String {
    harmless_lines(&(lines.join("\n") + "\n"))
}

fn with_conclusion(result: &impl VerbResult, pen: TermPainter) -> (String, Option<Conclusion>) {
    (result.details(pen), Some(result.conclusion()))
}

fn replay(path: &Path, pen: TermPainter) -> Result<(String, Option<Conclusion>), VerbError> {
    let (mut details, conclusion) = with_conclusion(&read::<ReplayReport>(path)?, pen);
    // A replay with --no-delays has no times.
    if let Some(timings) = TimingFile::read(path).ok().filter(TimingFile::is_compared) {
        details += &format!("\n{}", table::changes_for_terminal(&timings));
    }
    Ok((details, conclusion))
}

#[derive(Deserialize)]
struct SavedCheck {
    /// Earlier formats have no plan, but commands in each finding.
    plan: Option<fencelab_check::RepairPlan>,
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
        let fix = fix.filter(|_| report.plan.is_none());
        let commands = fix.into_iter().flat_map(|SavedFix { pcs, crm }| pcs.into_iter().chain(crm));
        lines.extend(commands.map(|command| format!("    {command}")));
        lines.push(String::new());
    }
    if let Some(plan) = report.plan.filter(|plan| !plan.is_empty()) {
        lines.extend([String::new(), "Plan:".to_owned()]);
        let steps = plan.lines(fencelab_check::ClusterTool::Pcs).into_iter().chain(plan.commands.crm);
        lines.extend(steps.map(|line| format!("    {line}")));
    }
    lines.push(format!("Result: {}.", report.verdict));
    lines
}
