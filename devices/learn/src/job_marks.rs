//! Marks the recording of a command with the action that its requests make up.
//!
//! IPMI, Redfish and RIBCL define their power commands, so one recording gives a device that says what they do. For SNMP,
//! the known devices do.

use std::sync::Arc;

use fencelab_devices::DeviceSpec;
use fencelab_devices::protocol::redfish::described::RESETS;
use fencelab_transcript::call::CallTemplate;
use fencelab_transcript::{EventKind, Transcript};
use fencelab_wire::snmp::PduKind;

use crate::device::{LearnOptions, NamedTranscript};
use crate::recorded_job::RecordedJob;
use crate::{redfish, ribcl, snmp};

/// The mark of `snmpset`, which does not say what was set.
const UNSPECIFIC_ACTION: &str = "set";

/// A function that loads the known devices with SNMP. It is called only if a recording has a Set.
pub type KnownDevices<'a> = &'a dyn Fn() -> Vec<Arc<DeviceSpec>>;

/// Returns the known devices that the Sets of a recording switch. Vendors reuse objects, so there are none unless all
/// of them agree.
#[must_use]
pub fn devices_switched_by(transcript: &Transcript, known: KnownDevices<'_>) -> Vec<Arc<DeviceSpec>> {
    let mut pdus = transcript.events.iter().filter_map(|event| snmp::read::pdu(event).ok()?);
    if !pdus.any(|(_, pdu)| pdu.kind == PduKind::Set) {
        return Vec::new();
    }

    let played = known().into_iter().map(|spec| (RecordedJob::play(&spec, transcript).commands, spec));
    let (commands, devices): (Vec<_>, Vec<_>) = played.filter(|(commands, _)| !commands.is_empty()).unzip();
    if commands.iter().all(|other| *other == commands[0]) { devices } else { Vec::new() }
}

/// Returns the job of a recording whose protocol says what its requests do, and whether that job names its plugs.
fn standard_job(transcript: &Transcript, known: KnownDevices<'_>) -> Option<(RecordedJob, bool)> {
    let recordings = [NamedTranscript { name: "job.jsonl".to_owned(), transcript: transcript.clone() }];
    let protocol = transcript.header.link.protocol.as_str();
    if protocol == "snmp" {
        return Some((RecordedJob::play(devices_switched_by(transcript, known).first()?, transcript), true));
    }
    if protocol != "ipmi" && !redfish::is_spoken_in(&recordings) && !ribcl::is_spoken_in(&recordings) {
        return None;
    }
    let spec = crate::learn(&recordings, &LearnOptions::default()).ok()?.spec;
    Some((RecordedJob::play(&spec, transcript), redfish::switches_outlet(&recordings[0])))
}

/// Writes the action and the plug into the marks of a recorded command, where they are missing. Returns whether a mark
/// has changed. An action that the user or the command line has named stays.
pub fn complete_marks(transcript: &mut Transcript, known: KnownDevices<'_>) -> bool {
    let actions = transcript.actions();
    let [action] = actions.as_slice() else { return false };
    let call = CallTemplate::from_header(&transcript.header).filter(names_reset_type);
    let old_name = action.name().map(str::to_owned);
    if call.is_none() && old_name.as_ref().is_some_and(|name| name != UNSPECIFIC_ACTION) {
        return false;
    }
    let Some((job, names_plugs)) = standard_job(transcript, known) else { return false };
    let [switched] = job.plugs()[..] else { return false };
    let Some(name) = job.action().filter(|name| Some(*name) != old_name.as_deref()) else { return false };

    let plug = action.plug().or(names_plugs.then_some(switched)).map(str::to_owned);
    let places =
        Vec::from_iter([Some(action.begin), action.end].into_iter().flatten().map(|mark| mark.index));
    for index in places {
        if let EventKind::Mark(mark) = &mut transcript.events[index].kind {
            mark.action = Some(name.to_owned());
            mark.plug.clone_from(&plug);
        }
    }
    // A replay must still call the program with its own word.
    if let (Some(mut call), Some(word)) = (call, old_name) {
        let word = call.actions.remove(&word).unwrap_or(word);
        call.actions.insert(name.to_owned(), word);
        call.write_to(&mut transcript.header);
    }
    true
}

/// Returns whether a call is like `reset ForceOff`. Redfish calls every power command a reset, so the word before the
/// type does not say what happens.
fn names_reset_type(call: &CallTemplate) -> bool {
    let mut from_action = call.options.iter().skip_while(|option| option.value != "{action}");
    from_action.any(|option| RESETS.iter().any(|reset| reset.name == option.value))
}
