//! Prints and writes the results of `bench fabric`.

use std::path::PathBuf;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::output;
use fencelab_common::report::history;
use fencelab_common::report::publish::{ReportOptions, VerbResult};
use fencelab_common::terminal::TermPainter;
use fencelab_fabric::bench::FabricReport;
use fencelab_fabric::judge::BaselineComparison;

use super::args::FabricArgs;
use crate::report as render;
use crate::report::{FabricResult, MeasurementGap};
use crate::verb::baseline::FabricBaseline;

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

    /// Writes every file that can be written, for a bench that is still measuring.
    pub(super) fn write_preliminary(&self, report: &mut FabricReport) -> Result<(), VerbError> {
        self.stamp(report);
        let result =
            FabricResult { report, comparison: None, has_tools: false, gap: Some(MeasurementGap::Missing) };
        let written = self.reports.write_files(&result);
        output::last_failure([written, self.write_history(report)])
    }

    /// Adds the start time and the command line to a new report.
    fn stamp(&self, report: &mut FabricReport) {
        if report.started.is_empty() {
            (report.started, report.command) = (self.started.clone(), command());
        }
    }

    fn write_history(&self, report: &FabricReport) -> Result<(), VerbError> {
        self.history.as_ref().map_or(Ok(()), |path| history::write(path, &render::history(report)))
    }
}

/// Prints and writes the results, and returns the exit code.
pub(super) fn publish(
    report: &mut FabricReport,
    baseline: FabricBaseline,
    gap: Option<MeasurementGap>,
    files: &ReportFiles,
    args: &FabricArgs,
) -> Result<ExitKind, VerbError> {
    let has_tools = !baseline.tools.is_empty();
    if has_tools {
        report.other_tools = baseline.tools;
    }
    let comparison = baseline.report.map(|before| BaselineComparison::new(&before, report, args.strict));

    files.stamp(report);
    let result = FabricResult { report, comparison: comparison.as_ref(), has_tools, gap };
    let published = files.reports.publish(&result, TermPainter::stdout(args.color)).map(drop);
    output::last_failure([published, files.write_history(report)])?;

    let exit = result.conclusion().exit();
    result.refusal().map_or(Ok(exit), |why| Err(VerbError::new(exit, why)))
}

/// Returns the command line. None of its options takes a secret.
fn command() -> String {
    let args = std::env::args().skip(1);
    std::iter::once(String::from("fencelab")).chain(args).collect::<Vec<_>>().join(" ")
}
