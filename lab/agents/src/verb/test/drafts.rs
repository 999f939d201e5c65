//! The emulated devices on which a recorded command may be tested, the most faithful first.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_devices::DeviceSpec;
use fencelab_learn::{self as learn, LearnOptions, LearnedDevice, NamedTranscript, RecordedJob};
use fencelab_suites::draft_choice::{ChosenDraft, DraftClient, DraftKind, choose_draft};
use fencelab_suites::{CommandPromise, shell_quote};
use fencelab_transcript::actions::{ActionKind, MarkedPower};

use crate::verb::replay::ChosenRecording;
use crate::wire_marks;

/// How far the search for a device has come.
#[derive(Clone, Copy, Debug)]
enum SearchStage {
    Start,
    AfterTemplate,
    AfterDrafts,
}

/// Yields the drafts of the recordings, and then the known devices that take the recorded power command.
pub(super) struct RecordedDevices {
    folder: PathBuf,
    name: String,
    recordings: Vec<NamedTranscript>,
    promise: CommandPromise,
    stage: SearchStage,
    known: std::vec::IntoIter<Arc<DeviceSpec>>,
    /// The reason why the last draft could not be made.
    obstacle: String,
    /// Why the template was rejected, if the last device is a replay.
    pub(super) rejections: Vec<String>,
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
            stage: SearchStage::Start,
            rejections: Vec::new(),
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

    /// Returns the next device. `failure` says how the command has failed on the last one.
    pub(super) fn next_device(&mut self, failure: &str) -> Option<Arc<DeviceSpec>> {
        self.rejections.clear();
        let client = match self.stage {
            SearchStage::Start => DraftClient::Unknown,
            SearchStage::AfterTemplate => DraftClient::FailedOnTemplate(failure),
            SearchStage::AfterDrafts => return self.known.next(),
        };
        self.draft(client).map_err(|why| self.obstacle = why).ok().or_else(|| self.known.next())
    }

    fn draft(&mut self, client: DraftClient<'_>) -> Result<Arc<DeviceSpec>, String> {
        self.stage = SearchStage::AfterDrafts;
        let chosen = choose_draft(&self.recordings, &LearnOptions::default(), client)
            .map_err(|none| none.to_string())?;
        let ChosenDraft { learned, kind } = &chosen;
        if learned.wrong_lists(&self.recordings).is_none() {
            return Err("the learned device does not switch as recorded".to_owned());
        }

        if let DraftKind::UnprovedReplay { shows_state } = kind {
            // Such a draft would repeat the recorded "off" for a running server, and the command would be blamed for
            // believing it. If no answer differs between an off and an on, the command has not read the state at all.
            if self.promise == CommandPromise::NewState && !shows_state && !self.has_off_and_on() {
                return Err("the recordings do not show which answer has the power state".to_owned());
            }
            self.rejections = chosen.rejections().map(str::to_owned).collect();
            return self.write("replay", learned);
        }
        self.stage = SearchStage::AfterTemplate;
        self.write("template", learned)
    }

    fn has_off_and_on(&self) -> bool {
        let actions = self.recordings.iter().flat_map(|named| named.transcript.actions());
        let kinds = Vec::from_iter(actions.map(|action| action.kind()));
        [MarkedPower::Off, MarkedPower::On].iter().all(|power| kinds.contains(&ActionKind::Switch(*power)))
    }

    fn write(&self, kind: &str, learned: &LearnedDevice) -> Result<Arc<DeviceSpec>, String> {
        let folder = self.folder.join(kind).join("recorded").join(&self.name);
        learned.write(&folder, &self.recordings).map_err(|error| error.to_string())?;
        DeviceSpec::load(&folder).map_err(|error| error.to_string())
    }
}
