//! Collects what the recordings of a learnt device show.

use fencelab_transcript::Transcript;

use crate::origin::Draft;
use crate::spec::raw::RawDeviceFile;

/// Returns the facts of a draft, or `None` if the device was not learnt.
pub(super) fn read(file: &RawDeviceFile, evidence: &[Transcript]) -> Option<Draft> {
    if !file.device.provenance.get_ref().learnt {
        return None;
    }

    let face = file.faces.first()?;
    let is_state_proved = file.device.provenance.get_ref().state_proved;
    let mut draft = Draft { refusals: face.known_refusals(), is_state_proved, ..Draft::default() };
    for transcript in evidence {
        draft.requests.extend(face.request_keys(transcript));
        for action in transcript.actions() {
            let Some(name) = action.name() else { continue };
            draft.actions.insert((name.to_owned(), action.plug().map(str::to_owned)));
        }
    }
    Some(draft)
}
