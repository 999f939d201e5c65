//! Renders the result of a replay for programs: as JSON and as JUnit XML.

use std::time::Duration;

use fencelab_host::terminal::harmless_page;
use quick_junit::{NonSuccessKind, Report as JunitReport, TestCase, TestCaseStatus, TestSuite};
use serde_json::json;

use super::{ReplayReport, ReplayRow, RowResult};
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::report::this_program;

/// The version of the JSON, which docs/replaying.md describes.
const FORMAT: &str = "1.0";

pub(crate) fn json(report: &ReplayReport) -> Result<String, VerbError> {
    let answers = Vec::from_iter(report.answers().into_iter().map(|(_, answer)| answer));
    let mut json = json!({
        "replay": FORMAT,
        "answer": answers.join(" "),
        "exit": report.exit().code(),
        "by": this_program(),
        "folder": report.folder,
        "seconds": report.took.as_secs_f64(),
        "recorded_seconds": report.recorded_seconds(),
        "actions": report.rows,
    });
    for section in &report.sections {
        json[section.key] = section.json.clone();
    }
    serde_json::to_string_pretty(&json).map(|text| text + "\n").or_exit(ExitKind::System)
}

pub(crate) fn junit(report: &ReplayReport) -> Result<String, VerbError> {
    let mut suite = TestSuite::new(report.folder.as_str());
    suite.add_test_cases(report.rows.iter().map(test_case));

    let mut junit = JunitReport::new("fencelab replay");
    junit.set_time(report.took).add_test_suite(suite);
    junit.add_test_suites(report.sections.iter().filter_map(|section| section.junit.clone()));
    junit.to_string().map(|text| harmless_page(&text)).or_exit(ExitKind::System)
}

fn test_case(row: &ReplayRow) -> TestCase {
    let mut status = match row.result {
        RowResult::Unsafe | RowResult::Differs => TestCaseStatus::non_success(NonSuccessKind::Failure),
        RowResult::NotReplayed => TestCaseStatus::non_success(NonSuccessKind::Error),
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
