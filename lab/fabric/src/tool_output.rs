//! Reads the output of perftest and qperf, for `import` and for `bench fabric --baseline`.

use std::path::Path;

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::terminal::print_notice;
use fencelab_fabric::bench::ToolFigures;

/// Returns whether the start of a file has a result of one of the tools.
pub fn recognise(start: &[u8]) -> bool {
    ToolFigures::is_tool_output(start)
}

/// Returns the figures as the JSON that `import` writes.
pub fn to_json(path: &Path, bytes: &[u8]) -> Result<String, VerbError> {
    Ok(serde_json::to_string_pretty(&parse(path, bytes)?).or_exit(ExitKind::System)? + "\n")
}

/// Parses the output of the tools, and says which lines and tests it leaves out.
pub(crate) fn parse(path: &Path, bytes: &[u8]) -> Result<ToolFigures, VerbError> {
    let name = path.display();
    let (figures, notes) = ToolFigures::read(bytes);
    let figures = figures.map_err(|error| {
        VerbError::new(ExitKind::Input, notes.explain(&name, format_args!("{name}:{error}")))
    })?;
    notes.warnings(&name).iter().for_each(print_notice);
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
