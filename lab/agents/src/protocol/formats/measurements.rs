//! Reads the output of perftest and qperf, which becomes figures for `bench fabric` and not a transcript.

use std::io::Read as _;
use std::path::Path;

use fencelab_base::input::InputKind;
use fencelab_common::exit::VerbError;
use fencelab_common::output;

use super::{ImportFormat, ImportSourceArgs, unpack};

/// The bytes at the start of a file in which a result must stand for the file to be recognised.
const START_BYTES: u64 = 64 << 10;

/// The output of these tools, as the fabric's crate reads it.
#[derive(Clone, Copy)]
pub struct MeasurementFormat {
    /// Returns whether the start of a file is such an output.
    pub recognise: fn(&[u8]) -> bool,
    pub to_json: fn(&Path, &[u8]) -> Result<String, VerbError>,
}

/// Returns the JSON of the figures in the file of `import`, or `None` if it is not the output of one of these tools.
pub(crate) fn import_measurements(
    args: &ImportSourceArgs,
    tools: MeasurementFormat,
) -> Result<Option<String>, VerbError> {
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
        if read.is_err() || !(tools.recognise)(&start) {
            return Ok(None);
        }
    }
    if let Some(folder) = &args.folder {
        return Err(super::not_a_walk(&args.file, folder));
    }
    (tools.to_json)(&args.file, &output::read(&file, InputKind::Report)?).map(Some)
}
