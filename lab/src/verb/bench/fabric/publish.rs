//! Prints and writes the results of `bench fabric`, and derives its exit code.

use std::path::PathBuf;

use fencelab_fabric::bench::FabricReport;
use fencelab_fabric::judge::{BaselineComparison, FabricChange};

use super::args::FabricArgs;
use crate::exit::{ExitKind, VerbError};
use crate::output;
use crate::report::fabric::FabricResult;
use crate::report::publish::ReportOptions;
use crate::report::{fabric as render, history};
use crate::terminal::TermPainter;
use crate::verb::bench::baseline::FabricBaseline;

/// The report files that a benchmark writes besides standard output.
pub(super) struct ReportFiles {
    reports: ReportOptions,
    history: Option<PathBuf>,
    started: String,
}

impl ReportFiles {
    /// Checks now that the files can be written, so that a long benchmark does not fail at its end.
    pub(super) fn from_args(args: &FabricArgs) -> Result<Self, VerbError> {
        args.reports.check()?;
        args.history.as_deref().map_or(Ok(()), output::check_report_file)?;
        let now = jiff::Timestamp::now();
        let started = jiff::Timestamp::from_second(now.as_second()).unwrap_or(now).to_string();
        Ok(Self { reports: args.reports.clone(), history: args.history.clone(), started })
    }

    /// Adds the start time and the command line to a new report, and writes every file that can be written.
    pub(super) fn write(
        &self,
        report: &mut FabricReport,
        comparison: Option<&BaselineComparison>,
        exit: ExitKind,
    ) -> Result<(), VerbError> {
        self.stamp(report);
        let written = self.reports.write_files(&FabricResult { report, comparison, exit });
        output::last_failure([written, self.write_history(report)])
    }

    fn stamp(&self, report: &mut FabricReport) {
        if report.started.is_empty() {
            (report.started, report.command) = (self.started.clone(), command());
        }
    }

    fn write_history(&self, report: &FabricReport) -> Result<(), VerbError> {
        self.history.as_ref().map_or(Ok(()), |path| history::write(path, &render::history(report)))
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

    let result = judge(report, comparison.as_ref(), has_tools).map(|exit| match exit {
        ExitKind::Findings => exit,
        _ => gap.unwrap_or(exit),
    });
    let exit = result.as_ref().map_or_else(|failure| failure.exit, |exit| *exit);

    files.stamp(report);
    let shown = FabricResult { report, comparison: comparison.as_ref(), exit };
    let published = files.reports.publish(&shown, TermPainter::stdout(args.color)).map(drop);
    output::last_failure([published, files.write_history(report)]).and(result)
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
        Some(comparison) if comparison.lacks_answer() => Ok(ExitKind::Untested),
        _ => Ok(ExitKind::Success),
    }
}

/// Returns the command line. None of its options takes a secret.
fn command() -> String {
    let args = std::env::args().skip(1);
    std::iter::once(String::from("fencelab")).chain(args).collect::<Vec<_>>().join(" ")
}
