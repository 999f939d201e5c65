//! The differences between a client and the recording that a replay follows, and what they mean.

use std::time::Duration;

use serde::Serialize;

/// A request that deviated from the recording during a strict replay.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
pub struct ReplayDivergence {
    /// When it came.
    pub at: Duration,
    /// The line of the transcript that was expected, or `None` if the recording had ended.
    pub line: Option<usize>,
    /// What was expected.
    pub expected: String,
    /// What came.
    pub came: String,
    /// What the difference means.
    pub kind: DivergenceKind,
}

impl std::fmt::Display for ReplayDivergence {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.line {
            Some(line) => write!(f, "line {line}: expected {}, got {}", self.expected, self.came),
            None => write!(f, "expected {}, got {}", self.expected, self.came),
        }
    }
}

/// The ways in which a client can leave a recording.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum DivergenceKind {
    /// Another power command came in place of the recorded one.
    OtherCommand,
    /// A power command came after all recorded ones.
    FurtherCommand,
    /// A recorded power command never came.
    MissingCommand,
    /// The user or the password is not the lab's.
    OtherLogin,
    /// The client speaks another version of the protocol.
    OtherVersion,
    /// The recording has no answer to the request.
    Unrecorded,
}

impl DivergenceKind {
    /// Returns whether the client switches otherwise than the recorded one.
    #[must_use]
    pub fn is_finding(self) -> bool {
        matches!(self, Self::OtherCommand | Self::FurtherCommand | Self::MissingCommand)
    }
}

/// What a replay says about its client. The best comes first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReplayVerdict {
    /// It sent the recorded requests.
    Same,
    /// It differs only in the number of reads, logins or sessions.
    Harmless,
    /// The recording could not answer it. That is neither a pass nor a finding.
    Unanswerable,
    /// Its power commands are not the recorded ones.
    Finding,
}

/// How a client has followed a recording.
#[derive(Clone, Debug, Default, Eq, PartialEq, Serialize)]
pub struct ReplayOutcome {
    /// The differences that are not harmless, in their order.
    pub divergences: Vec<ReplayDivergence>,
    /// The number of requests that got a recorded answer.
    pub answered: usize,
    /// The number of reads and logins that came more often than recorded.
    pub further: usize,
    /// The number of recorded reads and logins that did not come.
    pub skipped: usize,
    /// If the client has not read the power after its first power command: until when the recording does not show
    /// that the plug has followed. It never does if the next command came before that.
    #[serde(skip)]
    pub unchecked_until: Option<Duration>,
    /// All requests but those of the login, if the replay [takes another plug](crate::ReplayFace::for_other_plug).
    #[serde(skip)]
    pub sent: Vec<SentRequest>,
    /// The recorded power commands that have not come, without the words that differ in each call.
    #[serde(skip)]
    pub missing_commands: Vec<String>,
    /// The last read of a command that its recording lacks, and that the emulator has answered instead.
    #[serde(skip)]
    pub unrecorded_read: Option<ReplayDivergence>,
    /// The first read of a command whose answer may show a write that has not happened.
    #[serde(skip)]
    pub unsupported_read: Option<String>,
    /// Whether such reads have got [other answers](crate::Device::alter_unsupported_reads) than the recorded ones.
    #[serde(skip)]
    pub has_altered_reads: bool,
    /// The last read since the last write whose answer neither the recording nor the emulator knows.
    #[serde(skip)]
    pub unknown_read: Option<String>,
    /// Whether the last request has changed a password, although the recording goes on after it.
    #[serde(skip)]
    pub ends_with_new_password: bool,
}

/// A request to a replay that takes another plug.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct SentRequest {
    /// Its content, without secrets.
    pub text: String,
    /// Its runs of letters and digits. An id that differs in each call has its recorded value.
    pub words: Vec<String>,
    /// The recorded request that it equals or resembles.
    pub counterpart: Option<Counterpart>,
    /// Whether no recording has it, so that its answer was a borrowed one or an error.
    pub is_unrecorded: bool,
}

/// The recorded request for which a [`SentRequest`] stands.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Counterpart {
    /// A number that equal requests of the recording share.
    pub id: usize,
    /// Its content.
    pub text: String,
    /// Its runs of letters and digits.
    pub words: Vec<String>,
    /// Whether it is a power command, or a part of one.
    pub is_command: bool,
    /// Whether it only reads, and leads to no other menu.
    pub only_reads: bool,
    /// Whether it may choose a plug for later requests: it leads to another menu, or is not a part of a read.
    pub may_select: bool,
}

impl ReplayOutcome {
    /// Says what the emulated device lacks, if that may have made a command fail.
    #[must_use]
    pub fn describe_lack(&self) -> Option<String> {
        if self.ends_with_new_password {
            let words = "it has changed a password, but the emulated BMC keeps the old one, so a login with the new \
                         password cannot be replayed or tested";
            return Some(words.to_owned());
        }
        let read = self.unknown_read.as_ref()?;
        Some(format!(
            "neither the recording nor the emulator knows the answer to {read}; record the command again to add it"
        ))
    }

    /// Returns the divergence that decides. It is the first, because the client got an invented error for it.
    #[must_use]
    pub fn cause(&self) -> Option<&ReplayDivergence> {
        self.divergences.first()
    }

    /// Returns what the replay says about its client.
    #[must_use]
    pub fn verdict(&self) -> ReplayVerdict {
        match self.cause() {
            Some(cause) if cause.kind.is_finding() => ReplayVerdict::Finding,
            Some(_) => ReplayVerdict::Unanswerable,
            None if self.answered == 0 => ReplayVerdict::Unanswerable,
            None if self.further + self.skipped > 0 => ReplayVerdict::Harmless,
            None => ReplayVerdict::Same,
        }
    }
}
