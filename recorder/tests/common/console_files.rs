//! Helpers that inspect imported console sessions.

use fencelab_recorder::import::console::{ConsoleImport, ConsoleOptions};
use fencelab_recorder::link::console::SerialConsole;
use fencelab_transcript::{Side, Transcript};

pub(crate) fn serial() -> ConsoleOptions {
    ConsoleOptions { protocol: Some(&SerialConsole), ..ConsoleOptions::default() }
}

pub(crate) fn single_transcript(imported: &ConsoleImport) -> &Transcript {
    let [transcript] = imported.transcripts.as_slice() else {
        panic!("{} transcripts", imported.transcripts.len())
    };
    transcript
}

/// Returns all text that the device sent.
pub(crate) fn device_text(turns: &[(Side, String)]) -> String {
    turns.iter().filter(|(side, _)| *side == Side::Device).map(|(_, text)| text.as_str()).collect()
}
