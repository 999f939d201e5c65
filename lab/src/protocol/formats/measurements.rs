//! Reads the output of perftest and qperf, which becomes figures for `bench fabric` and not a transcript.

use std::io::Read as _;
use std::path::Path;

use fencelab_base::input::InputKind;
use fencelab_fabric::bench::ToolFigures;

use super::{ImportFormat, ImportSourceArgs, unpack};
use crate::exit::{ExitKind, VerbError};
use crate::output;
use crate::terminal::print_notice;

/// The bytes at the start of a file in which a result must stand for the file to be recognised.
const START_BYTES: u64 = 64 << 10;

/// Returns the figures in the file of `import`, or `None` if it is not the output of one of these tools.
pub(crate) fn import_measurements(args: &ImportSourceArgs) -> Result<Option<ToolFigures>, VerbError> {
    if args.from.is_some_and(|format| !matches!(format, ImportFormat::Perftest)) {
        return Ok(None);
    }
    let is_dialogue = args.link.is_some() || args.timing.is_some() || args.input.is_some();
    // Looking into a pipe would take its bytes away from the other formats.
    if args.from.is_none() && (is_dialogue || !args.file.is_file()) {
        return Ok(None);
    }
    let file = unpack(&args.file)?;
    if args.from.is_none() {
        let mut start = Vec::new();
        let read = std::fs::File::open(&file).and_then(|file| file.take(START_BYTES).read_to_end(&mut start));
        if read.is_err() || !ToolFigures::is_tool_output(&start) {
            return Ok(None);
        }
    }
    if let Some(folder) = &args.folder {
        return Err(super::not_a_walk(&args.file, folder));
    }
    parse_measurements(&args.file, &output::read(&file, InputKind::Report)?).map(Some)
}

/// Parses the output of the tools, and says which lines and tests it leaves out.
pub(crate) fn parse_measurements(path: &Path, bytes: &[u8]) -> Result<ToolFigures, VerbError> {
    let name = path.display();
    let (figures, notes) = ToolFigures::read(bytes);
    let figures = figures.map_err(|error| {
        VerbError::new(ExitKind::Input, notes.explain(&name, format_args!("{name}:{error}")))
    })?;
    super::warn(&notes.warnings(&name));
    if !figures.skipped.is_empty() {
        let tests = figures.skipped.join(", ");
        print_notice(format!(
            "{}: these tests were left out, because `bench fabric` has no equivalent: {tests}",
            path.display()
        ));
    }
    if figures.results.iter().any(|result| result.bytes.is_none()) {
        print_notice(format!(
            "{}: qperf did not print its message size; run qperf with -vvu",
            path.display()
        ));
    }
    Ok(figures)
}
