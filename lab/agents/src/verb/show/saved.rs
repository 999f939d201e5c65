//! Renders a saved report, or one of its findings in full.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::Path;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal;
use fencelab_common::terminal::{TermPainter, TextRole, harmless};
use fencelab_suites::{Finding, shell_quote};

use crate::outcome::RunOutcome;
use crate::report::summary::{self, SummaryOptions};
use crate::report::{finding_choice, finding_text, json, recent_runs};

/// Renders the report in a file.
pub fn report(file: &Path, verbose: bool, pen: TermPainter) -> Result<String, VerbError> {
    let command = format!("fencelab show {}", shell_quote(&file.to_string_lossy()));
    Ok(render_report(&json::load(file)?, &command, verbose, pen))
}

/// Renders the report of the last run.
pub(super) fn last_report(verbose: bool, pen: TermPainter) -> Result<String, VerbError> {
    let Some(file) = recent_runs::files().into_iter().next() else {
        let words = "there is no recent run of `test` or `hunt` to show; name a JSON report or a transcript: \
             fencelab show FILE";
        return Err(VerbError::new(ExitKind::Usage, words));
    };
    Ok(render_report(&json::load(&file)?, "fencelab show", verbose, pen))
}

/// Renders a finding of a report, or of a folder of findings.
pub(super) fn finding_in(source: &Path, id: &str, pen: TermPainter) -> Result<String, VerbError> {
    let mut findings = finding_choice::load(source)?;
    if source.is_dir() {
        // A folder may hold several runs, and each of them numbers its causes from 1.
        findings.iter_mut().for_each(|finding| finding.cause.clear());
    }
    render_finding(&findings, id, source.display(), pen)
}

/// Renders a finding of the newest run that has it.
pub(super) fn recent_finding(id: &str, pen: TermPainter) -> Result<String, VerbError> {
    // A report that cannot be read, such as one of a later release, must not hide the others.
    for outcome in recent_runs::files().iter().filter_map(|file| json::load(file).ok()) {
        let findings = Vec::from_iter(outcome.report.findings().into_iter().cloned());
        if findings.iter().any(|finding| finding_choice::has_id(finding, id)) {
            let run = format!("the run of {}", harmless(&outcome.started));
            return Ok(origin(&outcome, pen) + &render_finding(&findings, id, run, pen)?);
        }
    }
    let words = format!(
        "there is no file `{id}`, and no recent run has a finding with this id; name the report that \
         contains the finding: fencelab show REPORT.json {id}"
    );
    Err(VerbError::new(ExitKind::Input, words))
}

fn render_report(outcome: &RunOutcome, show_command: &str, verbose: bool, pen: TermPainter) -> String {
    let view =
        SummaryOptions { runs: "", width: terminal::width(), pen, verbose, show_command: Some(show_command) };
    let details = summary::render(outcome, &BTreeMap::new(), "", view);
    origin(outcome, pen) + &summary::conclusion(outcome, view).after(&details, view.width, pen)
}

/// Says which run is shown, because the agent may have changed since.
fn origin(outcome: &RunOutcome, pen: TermPainter) -> String {
    let words = format!("From the run of {}: {}", outcome.started, outcome.command);
    format!("{}\n\n", pen.paint(TextRole::Faint, harmless(&words)))
}

fn render_finding(
    findings: &[Finding],
    id: &str,
    source: impl Display,
    pen: TermPainter,
) -> Result<String, VerbError> {
    let finding = finding_choice::choose(findings, id, source)?;
    Ok(finding_text::render_whole(finding, findings, terminal::width(), pen))
}
