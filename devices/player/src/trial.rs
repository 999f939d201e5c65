//! Recognises the recordings of calls that were meant to fail. They show a refusal, and never a plug or a state.

use std::borrow::Cow;

use crate::NamedTranscript;

/// A call that was recorded to see how the device refuses it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Trial {
    /// It named a plug that does not exist.
    MissingPlug,
    /// It used a wrong login.
    WrongLogin,
}

impl Trial {
    /// Returns the trial that a recording is, if it is one.
    pub fn of(named: &NamedTranscript) -> Option<Self> {
        match named.transcript.header.extra.get("trial")?.as_str()? {
            "missing-plug" => Some(Self::MissingPlug),
            "wrong-login" => Some(Self::WrongLogin),
            _ => None,
        }
    }
}

/// Returns the other recordings, for a protocol whose specification defines its refusals.
pub fn without_trials(transcripts: &[NamedTranscript]) -> Cow<'_, [NamedTranscript]> {
    if transcripts.iter().all(|named| Trial::of(named).is_none()) {
        return Cow::Borrowed(transcripts);
    }
    transcripts.iter().filter(|named| Trial::of(named).is_none()).cloned().collect()
}
