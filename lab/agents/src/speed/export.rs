//! Turns a measurement into what other tools read: JSON, JUnit, and the entries of a history.

use fencelab_common::conclusion::Conclusion;
use fencelab_common::report::envelope::{Envelope, ReportKind};
use fencelab_common::report::history::HistoryEntry;
use fencelab_common::report::junit_file;
use fencelab_compare::speed::figures::{FIGURES, FigureKind, MARGIN};
use fencelab_compare::speed::file::{BenchRow, SeriesClock, TimingFile};
use fencelab_compare::speed::verdict::SpeedVerdict;
use quick_junit::{TestCase, TestCaseStatus, TestSuite};

use super::summary;

pub(crate) fn json<'a>(timings: &'a TimingFile, conclusion: &'a Conclusion) -> Envelope<'a, TimingFile> {
    Envelope::new(ReportKind::BenchAgent, conclusion, timings)
}

pub(crate) fn junit(timings: &TimingFile) -> TestSuite {
    let mut suite = TestSuite::new("speed");
    for row in &timings.rows {
        let notes = summary::notes(row).into_iter().map(|(label, note)| format!("{label}: {note}"));
        let mut status = status(row);
        status.set_message(Vec::from_iter(notes).join("; "));
        suite.add_test_case(TestCase::new(row.title(), status));
    }
    suite
}

fn status(row: &BenchRow) -> TestCaseStatus {
    let verdict = row.verdict();
    if verdict == Some(SpeedVerdict::Worse) || row.has_no_room() {
        junit_file::failure()
    } else if row.is_open() {
        junit_file::error()
    } else if verdict == Some(SpeedVerdict::NotCompared) || !row.series.is_complete() {
        TestCaseStatus::skipped()
    } else {
        TestCaseStatus::success()
    }
}

pub(super) fn history(timings: &TimingFile) -> Vec<HistoryEntry> {
    let mut entries = Vec::new();
    for row in timings.rows.iter().filter(|row| row.series.is_complete()) {
        // The two clocks must not share a curve.
        let clock = if row.series.clock == SeriesClock::Real { " (real time)" } else { "" };
        for figure in FIGURES.iter().filter(|figure| figure.name != MARGIN.name) {
            let Some(value) = row.series.median(figure) else { continue };
            entries.push(HistoryEntry {
                name: format!("{}: {}{clock}", row.title(), figure.name),
                unit: if figure.kind == FigureKind::Count { "count" } else { "s" },
                value: (value * 1000.0).round() / 1000.0,
            });
        }
    }
    entries
}
