//! Renders the result of a replay for programs: as JSON and as JUnit XML.

use std::time::Duration;

use quick_junit::{TestCase, TestCaseStatus, TestSuite};
use serde_json::json;

use super::{ReplayReport, ReplayRow, RowResult};
use crate::exit::VerbError;
use crate::report::envelope::{Envelope, ReportKind};
use crate::report::{junit_file, this_program};

pub(crate) fn json(report: &ReplayReport) -> Result<String, VerbError> {
    let answers = Vec::from_iter(report.answers().into_iter().map(|(_, answer)| answer));
    let mut json = json!({
        "replay": ReportKind::Replay.format(),
        "by": this_program(),
        "folder": report.folder,
        "seconds": report.took.as_secs_f64(),
        "recorded_seconds": report.recorded_seconds(),
        "actions": report.rows,
    });
    for section in &report.sections {
        json[section.key] = section.json.clone();
    }
    Envelope::new(ReportKind::Replay, report.exit(), answers.join(" "), &json).render()
}

pub(crate) fn junit(report: &ReplayReport) -> Result<String, VerbError> {
    let mut suite = TestSuite::new(report.folder.as_str());
    suite.add_test_cases(report.rows.iter().map(test_case));

    let sections = report.sections.iter().filter_map(|section| section.junit.clone());
    junit_file::render("replay", Some(report.took), [suite].into_iter().chain(sections))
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
