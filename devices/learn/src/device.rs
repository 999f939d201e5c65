//! What is learnt from, and what comes of it.

use std::io;
use std::path::Path;
use std::sync::Arc;

use fencelab_transcript::Transcript;

use super::difference::Difference;
use super::note::Note;
use fencelab_devices::spec::DeviceSpec;

/// A transcript and the file name by which notes and the description call it.
#[derive(Clone, Debug)]
pub struct Named {
    /// A file name without folder, such as `off.jsonl`.
    pub name: String,
    /// Its content.
    pub transcript: Transcript,
}

/// What the recordings do not say. The default takes everything from the header of the first transcript.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The vendor as people say it.
    pub vendor: Option<String>,
    /// The model as people say it.
    pub model: Option<String>,
    /// The firmware.
    pub firmware: Option<String>,
}

/// A device that was learnt.
#[derive(Clone, Debug)]
pub struct Learned {
    /// The text of `device.toml`.
    pub toml: String,
    /// The name and the text of a file with what was recorded, which the description names.
    pub recorded: Option<(&'static str, String)>,
    /// What was found and what was not, the certain first.
    pub notes: Vec<Note>,
    /// How the learnt device answers what was recorded.
    pub proof: Proof,
    /// The learnt device.
    pub spec: Arc<DeviceSpec>,
}

/// The name of the file with the recorded objects.
pub const RECORDED: &str = "recorded.snmprec";

/// Every recorded request, put to the learnt device in virtual time.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Proof {
    /// Requests that were put again.
    pub asked: usize,
    /// How many were answered as recorded.
    pub agreed: usize,
    /// The others.
    pub differences: Vec<Difference>,
    /// What was not compared, and why, in words.
    pub excluded: Vec<String>,
}

impl Proof {
    /// Whether every recorded order is taken and every recorded power is shown. Other differences are remarks.
    #[must_use]
    pub fn serves(&self) -> bool {
        !self.differences.iter().any(|difference| difference.power)
    }
}

impl Learned {
    /// Writes the device's folder: the description, the recorded objects, and the transcripts as its evidence.
    ///
    /// # Errors
    /// The folder holds a device already, or cannot be written.
    pub fn write(&self, folder: &Path, transcripts: &[Named]) -> io::Result<()> {
        if holds_device(folder) {
            let what = format!("{} holds a device already", folder.display());
            return Err(io::Error::new(io::ErrorKind::AlreadyExists, what));
        }
        self.replace(folder, transcripts)
    }

    /// The same, in place of a device that the folder may hold. Files that the new device does not have stay.
    ///
    /// # Errors
    /// The folder cannot be written. It is then unchanged.
    pub fn replace(&self, folder: &Path, transcripts: &[Named]) -> io::Result<()> {
        let texts: Vec<String> = transcripts.iter().map(|named| named.transcript.canonical()).collect();
        let names = transcripts.iter().map(|named| evidence_name(&named.name));
        let mut files: Vec<(&str, &[u8])> = names.zip(texts.iter().map(String::as_bytes)).collect();
        if let Some((name, recorded)) = &self.recorded {
            files.push((name, recorded.as_bytes()));
        }
        files.push((DESCRIPTION, self.toml.as_bytes()));
        fencelab_transcript::atomic::write_folder(folder, &files)
    }
}

const DESCRIPTION: &str = "device.toml";

/// Whether a folder holds a device.
#[must_use]
pub fn holds_device(folder: &Path) -> bool {
    folder.join(DESCRIPTION).exists()
}

/// The name of a transcript in the device's folder.
pub(crate) fn evidence_name(name: &str) -> &str {
    name.rsplit(['/', '\\']).next().unwrap_or(name)
}
