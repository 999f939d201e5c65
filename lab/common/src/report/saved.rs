//! Reads a saved report of any verb, and renders it again.

use std::path::Path;

use fencelab_base::input::InputKind;
use serde::de::DeserializeOwned;

use super::envelope::ReportHead;
use crate::conclusion::Conclusion;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::terminal::{self, TermPainter};
use crate::{input, output};

pub fn read<T: DeserializeOwned>(path: &Path) -> Result<T, VerbError> {
    let bytes = output::read(path, InputKind::Report)?;
    input::json(path.display(), &bytes, "the report is damaged; generate the report again")
        .or_exit(ExitKind::Input)
}

/// Renders the evidence of a report, and then its conclusion. The first reports of some kinds have stored no
/// conclusion, and get the `derived` one.
pub fn render(head: ReportHead, details: String, derived: Option<Conclusion>, pen: TermPainter) -> String {
    match head.conclusion.or(derived) {
        Some(conclusion) => conclusion.after(&details, terminal::width(), pen),
        None => details,
    }
}
