//! The inputs and the result of learning.

use std::io;
use std::path::Path;
use std::sync::Arc;

pub use fencelab_player::{EvidenceCheck, NamedTranscript};

use super::note::LearnNote;
use super::story::{self, AgentAction};
use fencelab_devices::spec::DeviceSpec;

/// Returns the marked actions of a recording.
pub(crate) fn acts_of(named: &NamedTranscript) -> Vec<AgentAction> {
    story::acts(&named.name.as_str().into(), &named.transcript)
}

/// Facts that the user adds to the recordings. By default they are taken from the header of the first
/// transcript.
#[derive(Clone, Debug, Default)]
pub struct LearnOptions {
    /// The usual name of the vendor.
    pub vendor: Option<String>,
    /// The usual name of the model.
    pub model: Option<String>,
    /// The firmware.
    pub firmware: Option<String>,
    /// The names of further plugs, for a console or a web server whose recordings do not list them.
    pub plugs: Vec<String>,
    /// The words from which the agent reads the state at a web server or a program, if an experiment has shown them.
    pub state_words: Option<StateWords>,
    /// The plugs that the agent lists, if that is known. Other rows of a table of SNMP are no plugs.
    pub listed_plugs: Option<Vec<String>>,
}

/// The texts by which a device shows the power of a plug.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct StateWords {
    /// The text while it is on.
    pub on: String,
    /// The text while it is off.
    pub off: String,
}

/// A learnt device: its draft, the notes about it, and the result of checking it.
#[derive(Clone, Debug)]
pub struct LearnedDevice {
    /// The text of `device.toml`.
    pub toml: String,
    /// The name and the text of a file of recorded data that the description refers to.
    pub recorded: Option<(&'static str, String)>,
    /// What was and was not found, with the certain notes first.
    pub notes: Vec<LearnNote>,
    /// The comparison of the device's answers with the recordings.
    pub proof: EvidenceCheck,
    /// The learnt device.
    pub spec: Arc<DeviceSpec>,
}

/// The name of the file with the recorded objects.
pub const RECORDED: &str = "recorded.snmprec";

impl LearnedDevice {
    /// Writes the device's folder: the description, the recorded objects, and the transcripts as its evidence.
    ///
    /// # Errors
    /// The folder holds a device already, or cannot be written.
    pub fn write(&self, folder: &Path, transcripts: &[NamedTranscript]) -> io::Result<()> {
        if holds_device(folder) {
            let what = format!("{} already contains a device", folder.display());
            return Err(io::Error::new(io::ErrorKind::AlreadyExists, what));
        }
        self.replace(folder, transcripts)
    }

    /// Like [`write`](Self::write), but replaces a device that the folder already holds. Files that the new
    /// device does not have are kept.
    ///
    /// # Errors
    /// The folder cannot be written. It is then unchanged.
    pub fn replace(&self, folder: &Path, transcripts: &[NamedTranscript]) -> io::Result<()> {
        self.with_files(transcripts, |files| fencelab_base::atomic::write_folder(folder, files))
    }

    /// Calls `take` with the name and the content of each file of the device's folder.
    pub(crate) fn with_files<T>(
        &self,
        transcripts: &[NamedTranscript],
        take: impl FnOnce(&[(&str, &[u8])]) -> T,
    ) -> T {
        let texts: Vec<String> = transcripts.iter().map(|named| named.transcript.canonical()).collect();
        let names = transcripts.iter().map(|named| evidence_name(&named.name));
        let mut files: Vec<(&str, &[u8])> = names.zip(texts.iter().map(String::as_bytes)).collect();
        if let Some((name, recorded)) = &self.recorded {
            files.push((name, recorded.as_bytes()));
        }
        files.push((DESCRIPTION, self.toml.as_bytes()));
        take(&files)
    }
}

const DESCRIPTION: &str = "device.toml";

/// Returns whether a folder holds a device.
#[must_use]
pub fn holds_device(folder: &Path) -> bool {
    folder.join(DESCRIPTION).exists()
}

/// Returns the name of a transcript in the device's folder.
pub(crate) fn evidence_name(name: &str) -> &str {
    name.rsplit(['/', '\\']).next().unwrap_or(name)
}
