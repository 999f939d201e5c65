//! Writes figures for github-action-benchmark, which keeps and draws their history.
//!
//! The format is that of its tool `customSmallerIsBetter`: an array of the `BenchmarkResult` in its
//! `src/extract.ts`.

use std::path::Path;

use serde::Serialize;

use crate::exit::{ExitKind, OrExit, VerbError};
use crate::output;

/// One figure, of which less is better.
#[derive(Debug, Serialize)]
pub struct HistoryEntry {
    /// The tracker joins the runs by this name, so it must be unique and must not depend on the machine.
    pub name: String,
    pub unit: &'static str,
    pub value: f64,
}

pub fn write(path: &Path, entries: &[HistoryEntry]) -> Result<(), VerbError> {
    // JSON has `null` for a number that is not finite, and the tracker would read that as 0.
    let finite: Vec<_> = entries.iter().filter(|entry| entry.value.is_finite()).collect();
    output::to_file(path, &serde_json::to_vec_pretty(&finite).or_exit(ExitKind::System)?)
}
