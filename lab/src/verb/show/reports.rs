//! Renders the saved report of any verb.

use std::path::Path;

use fencelab_base::input::InputKind;
use fencelab_fabric::bench::FabricReport;
use fencelab_host::terminal::harmless_lines;
use serde::de::DeserializeOwned;

use super::saved;
use crate::conclusion::Conclusion;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::report::check::text::CheckFile;
use crate::report::compare::file::ComparisonFile;
use crate::report::envelope::{ReportHead, ReportKind};
use crate::report::ocf::OcfResult;
use crate::report::publish::VerbResult;
use crate::report::quorum::QuorumFile;
use crate::report::replay::ReplayReport;
use crate::report::{drill, fabric};
use crate::speed::file::TimingFile;
use crate::speed::{summary, table};
use crate::terminal::{self, TermPainter};
use crate::verb::verify::file::VerificationFile;
use crate::{input, output};

/// Returns the text for the report in a file, of which `head` has been read.
pub(super) fn render(
    path: &Path,
    head: ReportHead,
    verbose: bool,
    pen: TermPainter,
) -> Result<String, VerbError> {
    // The first reports of some kinds have no conclusion, so it is derived again where that is possible.
    let (details, derived) = match head.kind {
        ReportKind::Test => return saved::report(path, verbose, pen),
        // The answer that an earlier format has stored lacks the verdict, and the report has all that it takes.
        ReportKind::Drill => {
            let report = drill::read(path)?;
            return Ok(report.conclusion().after(&report.details(pen), terminal::width(), pen));
        }
        ReportKind::Ocf => with_conclusion(&read::<OcfResult>(path)?, pen),
        ReportKind::Replay => replay(path, pen)?,
        ReportKind::BenchAgent => {
            let timings = TimingFile::read(path)?;
            (table::for_terminal(&timings), Some(summary::bench_conclusion(&timings, false)))
        }
        // The baseline is not in the file, so of a comparison only the conclusion can be shown.
        ReportKind::BenchFabric => {
            (fabric::terminal(&read::<FabricReport>(path)?, None, pen, terminal::width()), None)
        }
        ReportKind::Check => {
            let file: CheckFile = read(path)?;
            return Ok(file.conclusion().after(&file.whole_text(), terminal::width(), pen));
        }
        ReportKind::Compare => (text(&read::<ComparisonFile>(path)?.lines()), None),
        ReportKind::Quorum => (harmless_lines(&read::<QuorumFile>(path)?.text), None),
        ReportKind::Verify => (text(&read::<VerificationFile>(path)?.lines()), None),
    };

    Ok(match head.conclusion.or(derived) {
        Some(conclusion) => conclusion.after(&details, terminal::width(), pen),
        None => details,
    })
}

fn read<T: DeserializeOwned>(path: &Path) -> Result<T, VerbError> {
    let bytes = output::read(path, InputKind::Report)?;
    input::json(path.display(), &bytes, "the report is damaged; generate the report again")
        .or_exit(ExitKind::Input)
}

fn text(lines: &[String]) -> String {
    harmless_lines(&(lines.join("\n") + "\n"))
}

fn with_conclusion(result: &impl VerbResult, pen: TermPainter) -> (String, Option<Conclusion>) {
    (result.details(pen), Some(result.conclusion()))
}

fn replay(path: &Path, pen: TermPainter) -> Result<(String, Option<Conclusion>), VerbError> {
    let (mut details, conclusion) = with_conclusion(&read::<ReplayReport>(path)?, pen);
    // A replay with --no-delays has no times.
    if let Some(timings) = TimingFile::read(path).ok().filter(TimingFile::is_compared) {
        details += &format!("\n{}", table::changes_for_terminal(&timings));
    }
    Ok((details, conclusion))
}
