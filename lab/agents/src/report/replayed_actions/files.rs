//! Renders the result of a replay for programs: as JSON and as JUnit XML.

use std::time::Duration;

use fencelab_common::conclusion::Conclusion;
use fencelab_common::exit::VerbError;
use fencelab_common::report::envelope::{Envelope, ReportKind};
use fencelab_common::report::{junit_file, this_program};
use quick_junit::{TestCase, TestCaseStatus, TestSuite};
use serde::{Deserialize, Deserializer};
use serde_json::json;

use super::{ReplayReport, ReplayRow, RowResult};

pub(super) fn json(report: &ReplayReport, conclusion: &Conclusion) -> Result<String, VerbError> {
    let mut json = json!({
        "by": this_program(),
        "folder": report.folder,
        "seconds": report.took.as_secs_f64(),
        "recorded_seconds": report.recorded_seconds(),
        "actions": report.rows,
    });
    for section in &report.sections {
        json[section.key] = section.json.clone();
    }
    Envelope::new(ReportKind::Replay, conclusion, &json).render()
}

/// Reads the rows of a JSON report, in which an unsafe row has the result of any other difference.
pub(super) fn read_rows<'de, D: Deserializer<'de>>(stored: D) -> Result<Vec<ReplayRow>, D::Error> {
    let mut rows = Vec::<ReplayRow>::deserialize(stored)?;
    rows.iter_mut().filter(|row| row.is_unsafe).for_each(|row| row.result = RowResult::Unsafe);
    Ok(rows)
}

pub(super) fn read_seconds<'de, D: Deserializer<'de>>(stored: D) -> Result<Duration, D::Error> {
    Duration::try_from_secs_f64(f64::deserialize(stored)?).map_err(serde::de::Error::custom)
}

pub(super) fn junit(report: &ReplayReport) -> Vec<TestSuite> {
    let mut suite = TestSuite::new(report.folder.as_str());
    suite.add_test_cases(report.rows.iter().map(test_case));

    let sections = report.sections.iter().filter_map(|section| section.junit.clone());
    [suite].into_iter().chain(sections).collect()
}

fn test_case(row: &ReplayRow) -> TestCase {
    let mut status = match row.result {
        RowResult::Unsafe | RowResult::Differs => junit_file::failure(),
        RowResult::NotReplayed => junit_file::error(),
        RowResult::AsRecorded => TestCaseStatus::success(),
        RowResult::Skipped => TestCaseStatus::skipped(),
    };
    status.set_message(row.reason.as_str());
    status.set_description(format!("{}: {}\n{}", row.title(), row.reason, row.dialogue.join("\n")));

    let mut case = TestCase::new(row.name.as_str(), status);
    case.set_classname(row.agent.as_deref().unwrap_or("transcript"));
    if !row.notes.is_empty() {
        case.set_system_out(row.notes.join("\n"));
    }
    case.set_time(Duration::from_secs_f64(row.replayed_seconds.unwrap_or_default()));
    case
}
