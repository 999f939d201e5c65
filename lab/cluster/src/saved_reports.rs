//! Renders the saved reports of the verbs of this crate, for `fencelab show`.

use std::path::Path;

use fencelab_common::exit::VerbError;
use fencelab_common::report::envelope::ReportHead;
use fencelab_common::report::publish::VerbResult;
use fencelab_common::report::saved::{read, render};
use fencelab_common::terminal::{self, TermPainter, harmless_lines};

use crate::report;
use crate::report::check::text::CheckFile;
use crate::report::drill::result::DrillResult;
use crate::report::ocf::OcfResult;
use crate::report::quorum::QuorumFile;

pub fn check(path: &Path, pen: TermPainter) -> Result<String, VerbError> {
    let file: CheckFile = read(path)?;
    Ok(file.conclusion().after(&file.whole_text(), terminal::width(), pen))
}

/// The answer that an earlier format has stored lacks the verdict, so the conclusion is always derived again.
pub fn drill(path: &Path, pen: TermPainter) -> Result<String, VerbError> {
    let report = report::drill::read(path)?;
    let result = DrillResult(&report);
    Ok(result.conclusion().after(&result.details(pen), terminal::width(), pen))
}

pub fn ocf(path: &Path, head: ReportHead, pen: TermPainter) -> Result<String, VerbError> {
    let result: OcfResult = read(path)?;
    Ok(render(head, result.details(pen), Some(result.conclusion()), pen))
}

pub fn quorum(path: &Path, head: ReportHead, pen: TermPainter) -> Result<String, VerbError> {
    Ok(render(head, harmless_lines(&read::<QuorumFile>(path)?.text), None, pen))
}
