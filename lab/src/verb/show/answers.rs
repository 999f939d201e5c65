//! Prints the saved reports of `drill`, `replay` and `check`.

use std::collections::BTreeMap;
use std::path::Path;

use fencelab_host::terminal::harmless_lines;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};

use crate::exit::{ExitKind, OrExit, VerbError};
use crate::input;
use crate::report::drill;

#[derive(Deserialize)]
struct SavedReplay {
    answer: String,
    actions: Vec<SavedAction>,
}

#[derive(Deserialize)]
struct SavedAction {
    name: String,
    result: String,
    reason: String,
}

#[derive(Deserialize)]
struct SavedCheck {
    /// The first reports have none.
    answer: Option<SavedAnswer>,
    verdict: String,
    findings: Vec<SavedFinding>,
}

#[derive(Deserialize)]
struct SavedAnswer {
    what: String,
    why: String,
    advice: String,
}

#[derive(Deserialize)]
struct SavedFinding {
    severity: String,
    kind: String,
    reason: String,
}

/// Returns the text of a file with these members, or `None` if it is none of these reports.
pub(super) fn text(path: &Path, members: &BTreeMap<String, IgnoredAny>) -> Result<Option<String>, VerbError> {
    let has = |names: [&str; 2]| names.iter().all(|name| members.contains_key(*name));
    let lines = if has(["kind", "scenarios"]) {
        return Ok(Some(drill::text(&drill::read(path)?)));
    } else if has(["replay", "actions"]) {
        replay_lines(read(path)?)
    } else if has(["verdict", "fencings"]) {
        check_lines(read(path)?)
    } else {
        return Ok(None);
    };
    Ok(Some(harmless_lines(&(lines.join("\n") + "\n"))))
}

fn read<T: DeserializeOwned>(path: &Path) -> Result<T, VerbError> {
    let report = serde_json::from_reader(input::text(path)?);
    report
        .map_err(|error| anyhow::anyhow!("{} is a damaged report: {error}", path.display()))
        .or_exit(ExitKind::Input)
}

fn replay_lines(report: SavedReplay) -> Vec<String> {
    let mut lines = vec![report.answer, String::new()];
    for SavedAction { name, result, reason } in report.actions {
        lines.push(format!("  {result:12}  {name}  {reason}").trim_end().to_owned());
    }
    lines
}

fn check_lines(report: SavedCheck) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(SavedAnswer { what, why, advice }) = report.answer {
        lines.extend([what, format!("Why: {why}"), format!("Do:  {advice}"), String::new()]);
    }
    for SavedFinding { severity, kind, reason } in report.findings {
        lines.extend([format!("{severity}: {kind}"), format!("  {reason}"), String::new()]);
    }
    lines.push(format!("Result: {}.", report.verdict));
    lines
}
