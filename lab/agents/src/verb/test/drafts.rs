//! The emulated device on which a recorded command is tested. Only the recordings decide which one that is.

use std::path::Path;
use std::sync::Arc;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::{harmless, print_notice};
use fencelab_devices::DeviceSpec;
use fencelab_learn::{JobDevice, LearnOptions, LearnedDevice};
use fencelab_suites::draft_choice::{DraftClient, DraftKind, choose_draft};
use fencelab_suites::{CommandPromise, shell_quote};
use fencelab_transcript::actions::{ActionKind, MarkedPower};

use crate::verb::replay::ChosenRecording;
use crate::wire_marks;

/// An emulated device for a recording.
pub(super) struct RecordedDevice {
    pub(super) spec: Arc<DeviceSpec>,
    /// Whether a standard says which requests read, so that the recording can be laid over the device.
    pub(super) is_standard: bool,
}

/// The recordings of one device.
pub(super) struct DeviceSource<'a> {
    /// The drafts are written below this folder.
    pub(super) folder: &'a Path,
    pub(super) chosen: &'a ChosenRecording,
    pub(super) promise: CommandPromise,
}

impl DeviceSource<'_> {
    /// Returns the device, or the reason why no draft could be made.
    pub(super) fn device(&self) -> Result<RecordedDevice, String> {
        let ChosenRecording { recording, all, .. } = self.chosen;
        let of_draft = |spec| RecordedDevice { spec, is_standard: false };
        let Some(standard) = JobDevice::choose(recording, all, &wire_marks::known_devices) else {
            return self.draft(DraftClient::Unknown).map(of_draft);
        };

        // The marks may show that a vendor's own command switches.
        let is_marked = recording.transcript.actions().iter().any(|action| action.kind().switches());
        let client = match standard {
            JobDevice::Described(_) if recording.transcript.header.link.protocol != "snmp" => {
                DraftClient::Unknown
            }
            _ => DraftClient::NeedsReplay("its standard has no such power command"),
        };
        if is_marked
            && !standard.is_switched_by(&recording.transcript)
            && let Ok(spec) = self.draft(client)
        {
            return Ok(of_draft(spec));
        }
        let spec = match standard {
            JobDevice::Learned(learned) => self.write(&learned)?,
            JobDevice::Described(spec) => spec,
        };
        Ok(RecordedDevice { spec, is_standard: true })
    }

    /// Returns the error for recordings that have given no device. It names the recording that is missing.
    pub(super) fn explain_lack(&self, obstacle: &str, path: &str, words: &[String]) -> VerbError {
        let recordings = &self.chosen.all;
        let actions = Vec::from_iter(recordings.iter().flat_map(|named| named.transcript.actions()));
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
                format!("fencelab cannot build an emulated device from {path}: {obstacle}"),
            );
        }

        let link = &self.chosen.recording.transcript.header.link.protocol;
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

    fn draft(&self, client: DraftClient<'_>) -> Result<Arc<DeviceSpec>, String> {
        let recordings = &self.chosen.all;
        let draft =
            choose_draft(recordings, &LearnOptions::default(), client).map_err(|none| none.to_string())?;
        if draft.learned.wrong_lists(recordings).is_none() {
            return Err("the learned device does not switch as recorded".to_owned());
        }

        if let DraftKind::UnprovedReplay { shows_state } = draft.kind {
            // Such a draft would repeat the recorded "off" for a running server, and the command would be blamed for
            // believing it. If no answer differs between an off and an on, the command has not read the state at all.
            if self.promise == CommandPromise::NewState && !shows_state && !self.has_off_and_on() {
                return Err("the recordings do not show which answer has the power state".to_owned());
            }
            for why in draft.rejections() {
                print_notice(harmless(&format!("{} is replayed, because {why}", self.chosen.name)));
            }
        }
        self.write(&draft.learned)
    }

    fn has_off_and_on(&self) -> bool {
        let actions = self.chosen.all.iter().flat_map(|named| named.transcript.actions());
        let kinds = Vec::from_iter(actions.map(|action| action.kind()));
        [MarkedPower::Off, MarkedPower::On].iter().all(|power| kinds.contains(&ActionKind::Switch(*power)))
    }

    fn write(&self, learned: &LearnedDevice) -> Result<Arc<DeviceSpec>, String> {
        let folder = self.folder.join("drafts/recorded").join(&self.chosen.name);
        learned.write(&folder, &self.chosen.all).map_err(|error| error.to_string())?;
        DeviceSpec::load(&folder).map_err(|error| error.to_string())
    }
}
