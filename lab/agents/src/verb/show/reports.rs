//! Renders the saved reports of the verbs of this crate.

use std::path::Path;

use fencelab_common::exit::VerbError;
use fencelab_common::report::envelope::ReportHead;
use fencelab_common::report::publish::VerbResult;
use fencelab_common::report::saved::{read, render};
use fencelab_common::terminal::{TermPainter, harmless_lines};
use fencelab_compare::speed::file::TimingFile;

pub use super::saved::report as test;
use crate::report::compare::file::ComparisonFile;
use crate::report::replayed_actions::ReplayReport;
use crate::speed::{read_timings, summary, table};
use crate::verb::verify::file::VerificationFile;

pub fn replay(path: &Path, head: ReportHead, pen: TermPainter) -> Result<String, VerbError> {
    let report: ReplayReport = read(path)?;
    let mut details = report.details(pen);
    // A replay with --no-delays has no times.
    if let Some(timings) = read_timings(path).ok().filter(TimingFile::is_compared) {
        details += &format!("\n{}", table::changes_for_terminal(&timings));
    }
    Ok(render(head, details, Some(report.conclusion()), pen))
}

pub fn timings(path: &Path, head: ReportHead, pen: TermPainter) -> Result<String, VerbError> {
    let timings = read_timings(path)?;
    Ok(render(head, table::for_terminal(&timings), Some(summary::bench_conclusion(&timings, false)), pen))
}

pub fn comparison(path: &Path, head: ReportHead, pen: TermPainter) -> Result<String, VerbError> {
    Ok(render(head, text(&read::<ComparisonFile>(path)?.lines()), None, pen))
}

pub fn verification(path: &Path, head: ReportHead, pen: TermPainter) -> Result<String, VerbError> {
    Ok(render(head, text(&read::<VerificationFile>(path)?.lines()), None, pen))
}

fn text(lines: &[String]) -> String {
    harmless_lines(&(lines.join("\n") + "\n"))
}
