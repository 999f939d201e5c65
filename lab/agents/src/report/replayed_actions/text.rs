//! Renders the evidence of a replay for the terminal.

use fencelab_common::terminal::{harmless, wrap_untrusted};

use super::{ReplayReport, ReplayRow, RowResult};

/// The number of files that are named for one reason.
const NAMED_FILES: usize = 5;

pub(super) fn details(report: &ReplayReport, width: Option<u16>) -> String {
    let rows: Vec<&ReplayRow> =
        report.rows.iter().filter(|row| row.result != RowResult::AsRecorded).collect();
    let mut text = String::new();
    for group in rows.chunk_by(|one, next| one.reason == next.reason) {
        text.push('\n');
        for row in group.iter().take(NAMED_FILES) {
            text += &format!("{}: {}\n", row.result.label(), harmless(&row.title()));
        }
        if group.len() > NAMED_FILES {
            text += &format!("… and {} more\n", group.len() - NAMED_FILES);
        }
        text += &format!("  {}\n", wrap_untrusted(&group[0].reason, 2, width));
    }
    for (title, note) in report.notes() {
        text += &format!("\nnote: {}\n  {}\n", harmless(&title), wrap_untrusted(note, 2, width));
    }

    for section in report.sections.iter().filter(|section| !section.text.is_empty()) {
        text += &format!("\n{}\n", section.text.trim_end());
    }
    for remark in report.remarks() {
        text += &format!("\n{}\n", wrap_untrusted(&remark, 0, width));
    }
    text
}
