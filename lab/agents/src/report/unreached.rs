//! Lists the changed lines that a comparison has not tested. The list comes first in every report, because the rest says nothing about
//! these lines.

use fencelab_common::terminal::{TermPainter, TextRole, harmless, wrap_text};
use fencelab_suites::{Report, UnreachedLine};

use super::place::{shown_path, source_line};

/// How many lines are listed in the terminal without `--verbose`.
const LISTED: usize = 12;

/// Returns the title of the list.
pub(super) fn title(report: &Report) -> &'static str {
    if report.unreached.iter().any(|line| report.fails_for(line)) {
        "Changed lines that were not reached (these fail the run because of --strict)"
    } else {
        "Changed lines that were not reached"
    }
}

/// Returns the file and the line, such as `agents/fence_x.py:39`.
pub(super) fn location(line: &UnreachedLine) -> String {
    format!("{}:{}", shown_path(&line.path), line.line.max(1))
}

/// Returns a sentence for a tool that shows the file and the line itself.
pub(super) fn message(line: &UnreachedLine) -> String {
    let text = if line.text.is_empty() { String::new() } else { format!(": {}", source_line(&line.text)) };
    format!("This line {}{text}", line.gap.describe())
}

/// Renders the list for the terminal.
pub(super) fn render(report: &Report, verbose: bool, width: Option<u16>, pen: TermPainter) -> String {
    if report.unreached.is_empty() {
        return String::new();
    }
    let listed = if verbose { usize::MAX } else { LISTED };
    let role = if report.strict { TextRole::Bad } else { TextRole::Odd };
    let mut text = pen.paint(role, title(report)) + "\n";
    for line in report.unreached.iter().take(listed) {
        let words = harmless(&format!("{} {}", location(line), line.gap.describe()));
        text += &format!("  {}\n", wrap_text(&words, 2, width));
        if !line.text.is_empty() {
            text += &format!("    {} {}\n", pen.paint(TextRole::Faint, "|"), source_line(&line.text));
        }
    }
    let omitted = report.unreached.len().saturating_sub(listed);
    if omitted > 0 {
        text += &format!("… and {omitted} more. Use --verbose, --html or --json to see them all.\n");
    }
    text
}
