//! Reads recordings, and plays their requests to an emulated device in virtual time.
//!
//! The crates `fencelab-learn` and `fencelab-verify` share this code. [`story`] is the model that all protocols have in
//! common, and each protocol's module has its reader and its client.

pub mod answer_times;
pub mod call_player;
pub mod console;
pub mod difference;
pub mod http;
pub mod ipmi;
pub mod redfish;
pub mod snmp;
pub mod story;
pub mod trial;
pub mod words;

use fencelab_transcript::Transcript;

use difference::AnswerDifference;

/// A transcript and the file name by which notes and the description call it.
#[derive(Clone, Debug)]
pub struct NamedTranscript {
    /// A file name without folder, such as `off.jsonl`.
    pub name: String,
    /// Its content.
    pub transcript: Transcript,
}

/// The result of sending every recorded request to a device in virtual time, and comparing the answers.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct EvidenceCheck {
    /// The number of requests that were sent.
    pub asked: usize,
    /// The number of requests that were answered as recorded.
    pub agreed: usize,
    /// The requests that were answered differently.
    pub differences: Vec<AnswerDifference>,
    /// Sentences that say what was not compared, and why.
    pub excluded: Vec<String>,
    /// Sentences that say for which plugs the part of the recorded agent was played with success.
    pub played: Vec<String>,
}

impl EvidenceCheck {
    /// Returns whether every recorded order is accepted and every recorded power is shown. Other differences
    /// are only remarks.
    #[must_use]
    pub fn serves(&self) -> bool {
        !self.differences.iter().any(|difference| difference.power)
    }
}
