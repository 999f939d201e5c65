//! Helpers that inspect imported console sessions.

use fencelab_recorder::import::console::{Imported, Options};
use fencelab_recorder::link::console::Serial;
use fencelab_transcript::{Side, Transcript};

pub(crate) fn serial() -> Options {
    Options { protocol: Some(&Serial), ..Options::default() }
}

pub(crate) fn only(imported: &Imported) -> &Transcript {
    let [transcript] = imported.transcripts.as_slice() else {
        panic!("{} transcripts", imported.transcripts.len())
    };
    transcript
}

/// Returns all text that the device sent.
pub(crate) fn by_device(said: &[(Side, String)]) -> String {
    said.iter().filter(|(side, _)| *side == Side::Device).map(|(_, text)| text.as_str()).collect()
}
