//! Renders a saved report of `bench fabric`, for `fencelab show`.

use std::path::Path;

use fencelab_common::exit::VerbError;
use fencelab_common::report::envelope::ReportHead;
use fencelab_common::report::saved;
use fencelab_common::terminal::{self, TermPainter};

use crate::report;

/// The baseline is not in the file, so of a comparison only the conclusion can be shown.
pub fn render(path: &Path, head: ReportHead, pen: TermPainter) -> Result<String, VerbError> {
    let details = report::terminal(&saved::read(path)?, None, pen, terminal::width());
    Ok(saved::render(head, details, None, pen))
}

#[cfg(test)]
mod tests {
    use fencelab_common::report::envelope::ReportKind;
    use fencelab_fabric::bench::FabricReport;

    #[test]
    fn the_envelope_names_the_format_of_the_library() {
        assert_eq!(ReportKind::BenchFabric.format(), FabricReport::FORMAT);
    }
}
