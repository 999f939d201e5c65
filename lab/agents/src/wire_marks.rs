//! Marks the recording of a script with the action that its power commands show.

use std::path::Path;
use std::sync::{Arc, LazyLock};

use fencelab_devices::DeviceSpec;
use fencelab_learn::{JobDevice, NamedTranscript, RecordedJob};
use fencelab_suites::shell_quote;
use fencelab_transcript::Transcript;

/// Adds the action and the plug to marks that lack them. Returns whether a mark has changed.
pub(crate) fn complete(transcript: &mut Transcript) -> bool {
    fencelab_learn::complete_marks(transcript, &known_devices)
}

/// Returns whether a standard shows the writes of a recording, which then needs no marks to be tested.
pub(crate) fn has_job(transcript: &Transcript) -> bool {
    let named = [NamedTranscript { name: "job.jsonl".to_owned(), transcript: transcript.clone() }];
    JobDevice::choose(&named[0], &named, &known_devices)
        .is_some_and(|device| !RecordedJob::play(device.spec(), transcript).is_empty())
}

/// Returns the devices with SNMP that are inside the program.
pub(crate) fn known_devices() -> Vec<Arc<DeviceSpec>> {
    static DEVICES: LazyLock<Vec<Arc<DeviceSpec>>> = LazyLock::new(|| devices_with("face.snmp").collect());
    DEVICES.clone()
}

/// Loads the devices inside the program whose description has this table. Loading all would take much longer.
fn devices_with(table: &str) -> impl Iterator<Item = Arc<DeviceSpec>> {
    let folders = fencelab_corpus::embedded().and_then(|corpus| corpus.folders().ok()).unwrap_or_default();
    let with_table = folders.into_iter().filter(move |folder| {
        folder.read("device.toml").is_ok_and(|text| String::from_utf8_lossy(&text).contains(table))
    });
    with_table.flat_map(DeviceSpec::load)
}

/// Says how to mark a recording without switching the device again.
pub(crate) fn advice(path: &Path, has_one_plug: bool) -> String {
    let file = if path.is_dir() { "FILE".to_owned() } else { shell_quote(&path.display().to_string()) };
    let plug = if has_one_plug { "" } else { " --plug 3" };
    format!(
        "If the recorded client switched a plug, mark the action, for example with `fencelab import {file} \
         --action off{plug} -o marked.jsonl`"
    )
}
