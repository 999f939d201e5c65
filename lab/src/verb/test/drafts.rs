//! The emulated devices on which a recorded command may be tested, the most faithful first.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_devices::DeviceSpec;
use fencelab_learn::{self as learn, LearnOptions, LearnedDevice, NamedTranscript, RecordedJob, ReplayDraft};
use fencelab_suites::{CommandPromise, shell_quote};
use fencelab_transcript::actions::{ActionKind, MarkedPower};

use crate::exit::{ExitKind, VerbError};
use crate::verb::replay::ChosenRecording;
use crate::wire_marks;

/// A function that makes a draft from recordings.
type DraftMaker = fn(&[NamedTranscript], CommandPromise) -> Result<LearnedDevice, String>;

const MAKERS: [DraftMaker; 2] = [template, replay];

/// Yields the drafts of the recordings, and then the known devices that take the recorded power command.
pub(super) struct RecordedDevices {
    folder: PathBuf,
    name: String,
    recordings: Vec<NamedTranscript>,
    promise: CommandPromise,
    makers: std::array::IntoIter<DraftMaker, { MAKERS.len() }>,
    known: std::vec::IntoIter<Arc<DeviceSpec>>,
    /// The reason why the last draft could not be made.
    obstacle: String,
}

impl RecordedDevices {
    /// The drafts are written below `folder`.
    pub(super) fn new(folder: &Path, chosen: &ChosenRecording, promise: CommandPromise) -> Self {
        let transcript = &chosen.recording.transcript;
        let mut known = learn::devices_switched_by(transcript, &wire_marks::known_devices);
        // A job of settings alone shows too little for a draft of Redfish.
        if !["ipmi", "snmp"].contains(&transcript.header.link.protocol.as_str())
            && !transcript.actions().iter().any(|it| it.kind().switches())
        {
            let devices = wire_marks::devices_with("face.redfish").filter(|spec| spec.faces.len() == 1);
            known.extend(devices.filter(|spec| !RecordedJob::play(spec, transcript).settings.is_empty()));
        }
        Self {
            folder: folder.to_owned(),
            name: chosen.name.clone(),
            recordings: chosen.all.clone(),
            promise,
            makers: MAKERS.into_iter(),
            known: known.into_iter(),
            obstacle: String::new(),
        }
    }

    /// Returns the error for recordings that have given no device. It names the recording that is missing.
    pub(super) fn explain_lack(&self, path: &str, words: &[String]) -> VerbError {
        let actions = Vec::from_iter(self.recordings.iter().flat_map(|named| named.transcript.actions()));
        let has = |kind| actions.iter().any(|action| action.kind() == kind);
        let powers = [("off", MarkedPower::Off), ("on", MarkedPower::On)];
        let mut missing =
            Vec::from_iter(powers.iter().filter(|it| !has(ActionKind::Switch(it.1))).map(|it| it.0));
        if missing.is_empty() && !has(ActionKind::Status) {
            missing.push("status");
        }
        if missing.is_empty() {
            return VerbError::new(
                ExitKind::Untested,
                format!("fencelab cannot build an emulated device from {path}: {}", self.obstacle),
            );
        }

        let link = self.recordings.first().map_or("LINK", |named| &named.transcript.header.link.protocol);
        let plug = actions
            .iter()
            .find_map(|action| action.plug())
            .map(|plug| format!(" --plug {}", shell_quote(plug)));
        let folder = if Path::new(path).is_dir() { shell_quote(path) } else { "recordings".to_owned() };
        let program = shell_quote(&words[0]);
        let commands = String::from_iter(missing.iter().map(|action| {
            format!(
                "\n  fencelab record --link {link} --device ADDRESS --action {action}{} -o {folder}/{action}.jsonl -- {program} …",
                plug.as_deref().unwrap_or_default()
            )
        }));
        let words = format!(
            "the command was not tested, because no standard says how this device switches, and {path} does not show it. \
             Also record `{}` for the same plug:{commands}\nThen put all recordings into {folder}, and name that folder",
            missing.join("` and `")
        );
        VerbError::new(ExitKind::Untested, words)
    }

    fn write(&self, learned: &LearnedDevice) -> Result<Arc<DeviceSpec>, String> {
        let folder = self.folder.join(self.makers.len().to_string()).join("recorded").join(&self.name);
        learned.write(&folder, &self.recordings).map_err(|error| error.to_string())?;
        DeviceSpec::load(&folder).map_err(|error| error.to_string())
    }
}

impl Iterator for RecordedDevices {
    type Item = Arc<DeviceSpec>;

    fn next(&mut self) -> Option<Self::Item> {
        while let Some(make) = self.makers.next() {
            match make(&self.recordings, self.promise).and_then(|learned| self.write(&learned)) {
                Ok(spec) => return Some(spec),
                Err(why) => self.obstacle = why,
            }
        }
        self.known.next()
    }
}

fn template(recordings: &[NamedTranscript], _: CommandPromise) -> Result<LearnedDevice, String> {
    let learned = learn::learn(recordings, &LearnOptions::default()).map_err(|error| error.to_string())?;
    if learned.proof.serves() {
        Ok(learned)
    } else {
        Err("the learned device does not switch as recorded".to_owned())
    }
}

fn replay(recordings: &[NamedTranscript], promise: CommandPromise) -> Result<LearnedDevice, String> {
    let draft = ReplayDraft::new(recordings).map_err(|error| error.to_string())?;
    // Such a draft would repeat the recorded "off" for a running server, and the command would be blamed for believing it.
    // If no answer differs between an off and an on, the command has not read the state at all.
    let kinds =
        Vec::from_iter(recordings.iter().flat_map(|named| named.transcript.actions()).map(|it| it.kind()));
    let has_both =
        [MarkedPower::Off, MarkedPower::On].iter().all(|it| kinds.contains(&ActionKind::Switch(*it)));
    if promise == CommandPromise::NewState && !draft.shows_state() && !has_both {
        return Err("the recordings do not show which answer has the power state".to_owned());
    }
    draft.write(&LearnOptions::default()).map_err(|error| error.to_string())
}
