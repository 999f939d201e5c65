//! The field of a transcript's header that says with which other devices it was recorded.

use fencelab_transcript::TranscriptHeader;
use serde::{Deserialize, Serialize};

const FIELD: &str = "rack";

/// The place of a device among those of one recording.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) struct RackPlace {
    /// The time at which the recording began. All its transcripts have the same.
    pub(crate) run: String,
    /// The position of the device's `--device`, from 0.
    pub(crate) position: usize,
}

impl RackPlace {
    pub(crate) fn of(header: &TranscriptHeader) -> Option<Self> {
        Self::deserialize(header.extra.get(FIELD)?).ok()
    }

    pub(crate) fn write_to(&self, header: &mut TranscriptHeader) {
        header.extra.insert(FIELD.to_owned(), serde_json::to_value(self).unwrap_or_default());
    }
}
