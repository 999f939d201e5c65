//! Prints and writes the results of `bench fabric`, and derives its exit code.

use std::path::PathBuf;

use fencelab_fabric::bench::FabricReport;
use fencelab_fabric::judge::{BaselineComparison, FabricChange};

use super::args::FabricArgs;
use crate::exit::{ExitKind, VerbError};
use crate::output;
use crate::report::{fabric as render, history};
use crate::terminal::{self, TermPainter};
use crate::verb::bench::baseline::FabricBaseline;

/// The report files that a benchmark writes besides standard output.
pub(super) struct ReportFiles {
    json: Option<PathBuf>,
    html: Option<PathBuf>,
    junit: Option<PathBuf>,
    history: Option<PathBuf>,
    started: String,
}

impl ReportFiles {
    /// Checks now that the files can be written, so that a long benchmark does not fail at its end.
    pub(super) fn from_args(args: &FabricArgs) -> Result<Self, VerbError> {
        for path in [&args.json, &args.html, &args.junit, &args.history].into_iter().flatten() {
            output::check_writable(path, true)?;
        }
        let now = jiff::Timestamp::now();
        let started = jiff::Timestamp::from_second(now.as_second()).unwrap_or(now).to_string();
        Ok(Self {
            json: args.json.clone(),
            html: args.html.clone(),
            junit: args.junit.clone(),
            history: args.history.clone(),
            started,
        })
    }

    /// Adds the start time and the command line to a new report, and writes every file that can be written.
    pub(super) fn write(
        &self,
        report: &mut FabricReport,
        comparison: Option<&BaselineComparison>,
        exit: ExitKind,
    ) -> Result<(), VerbError> {
        if report.started.is_empty() {
            (report.started, report.command) = (self.started.clone(), command());
        }

        let mut results = Vec::new();
        if let Some(path) = &self.json {
            results.push(output::to_file(path, render::json(report, comparison, exit)?.as_bytes()));
        }
        if let Some(path) = &self.html {
            results.push(output::to_file(path, render::page(report, comparison).as_bytes()));
        }
        if let (Some(path), Some(comparison)) = (&self.junit, comparison) {
            results.push(output::to_file(path, render::junit(comparison)?.as_bytes()));
        }
        if let Some(path) = &self.history {
            results.push(history::write(path, &render::history(report)));
        }
        results.into_iter().collect()
    }
}

/// Prints and writes the results, and returns the exit code. `gap` is the code for what could not be measured, which
/// counts unless the baseline has shown something graver.
pub(super) fn publish(
    report: &mut FabricReport,
    baseline: FabricBaseline,
    gap: Option<ExitKind>,
    files: &ReportFiles,
    args: &FabricArgs,
) -> Result<ExitKind, VerbError> {
    let has_tools = !baseline.tools.is_empty();
    if has_tools {
        report.other_tools = baseline.tools;
    }
    let comparison = baseline.report.map(|before| BaselineComparison::new(&before, report, args.strict));

    let pen = TermPainter::stdout(args.color);
    let printed =
        output::to_stdout(render::terminal(report, comparison.as_ref(), pen, terminal::width()).as_bytes());
    let result = judge(report, comparison.as_ref(), has_tools).map(|exit| match exit {
        ExitKind::Findings => exit,
        _ => gap.unwrap_or(exit),
    });
    files.write(
        report,
        comparison.as_ref(),
        result.as_ref().map_or_else(|failure| failure.exit, |exit| *exit),
    )?;
    printed.and(result)
}

/// Returns the exit code of the comparison with the baseline.
fn judge(
    report: &FabricReport,
    comparison: Option<&BaselineComparison>,
    has_tools: bool,
) -> Result<ExitKind, VerbError> {
    match comparison {
        Some(BaselineComparison { verdict: FabricChange::Worse, .. }) => Ok(ExitKind::Findings),
        _ if report.interrupted => Ok(ExitKind::Untested),
        Some(BaselineComparison { refused: Some(why), .. }) => Err(VerbError::new(ExitKind::Refused, why)),
        _ if has_tools && report.beside_tools().iter().all(|row| row.ours.is_none()) => {
            let words = "this run has no measurement that matches the other tools' results: the \
                transport, message size, number of queue pairs and --waiting mode must be the \
                same, and either both or neither must be emulated";
            Err(VerbError::new(ExitKind::Refused, words))
        }
        Some(BaselineComparison { verdict: FabricChange::Undecided, .. }) => Ok(ExitKind::Untested),
        _ => Ok(ExitKind::Success),
    }
}

/// Returns the command line. None of its options takes a secret.
fn command() -> String {
    let args = std::env::args().skip(1);
    std::iter::once(String::from("fencelab")).chain(args).collect::<Vec<_>>().join(" ")
}
