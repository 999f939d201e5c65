//! Makes the device of a walk or a crawl in memory, as `import --folder` does on the disk.

use std::collections::BTreeMap;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_devices::RedfishResources;
use fencelab_mibs::readings;
use fencelab_recorder::anonymize::PrivacySurvey;
use fencelab_recorder::import::walk;
use fencelab_transcript::actions::ActionKind;
use fencelab_transcript::{DeviceIdentity, EventKind, Transcript};
use fencelab_verify::DeviceRecording;
use fencelab_wire::snmp::Value;

use super::mockups;
use super::walks::device::WalkedDevice;

/// The note for a device of which no power command was recorded.
const NO_ORDER: &str = "unknown: no power command was recorded, so the answers, delays and refusals for power commands are assumed";

/// A device that is not written yet.
pub(crate) struct DeviceDraft {
    /// The text of `device.toml`.
    pub(crate) description: String,
    /// The contents of its other files, by their names.
    pub(crate) files: BTreeMap<String, Vec<u8>>,
    /// What the user must know about it, one line for each fact.
    pub(crate) notes: Vec<String>,
    /// For a learnt device: how many recorded requests it answers as recorded, and how many it gets wrong.
    pub(crate) proof: Option<(usize, usize)>,
}

impl DeviceDraft {
    /// The name that a crawl has in the folder of its own device.
    pub(crate) const CRAWL_FILE: &str = RedfishResources::FILE;

    /// Makes a device of the first recording if that is a crawl, or a walk without a recorded order beside it.
    pub(crate) fn of_snapshot(
        recordings: &[&DeviceRecording],
        identity: &DeviceIdentity,
        credit: Option<&str>,
    ) -> Result<Option<Self>, VerbError> {
        let is_order_recorded = recordings.iter().any(|recording| has_order(recording));
        let mut draft = match recordings.first() {
            Some(DeviceRecording::Crawl { name, resources }) => {
                let Some(resources) = RedfishResources::new(resources.clone()) else {
                    let words = format!(
                        "{name} contains nothing that can be switched, so it does not describe a fence device"
                    );
                    return Err(VerbError::new(ExitKind::Input, words));
                };
                Self::of_crawl(&resources, identity, credit)
            }
            Some(DeviceRecording::Transcript(named))
                if walk::objects(&named.transcript) > 0 && !is_order_recorded =>
            {
                Self::of_walk(&named.name, &named.transcript)
            }
            _ => return Ok(None),
        };
        if !is_order_recorded {
            draft.notes.push(NO_ORDER.to_owned());
        }
        Ok(Some(draft))
    }

    fn of_crawl(resources: &RedfishResources, identity: &DeviceIdentity, credit: Option<&str>) -> Self {
        let plugs = resources.machines().collect::<Vec<_>>().join(", ");
        let mut notes =
            vec![format!("certain: {} resources are as recorded; the plugs are {plugs}", resources.count())];
        notes.extend(resources.warnings());
        Self {
            description: mockups::device_toml(identity, resources, credit),
            files: BTreeMap::from([(RedfishResources::FILE.to_owned(), resources.file().into_bytes())]),
            notes,
            proof: None,
        }
    }

    fn of_walk(file_name: &str, transcript: &Transcript) -> Self {
        let device = WalkedDevice::new(transcript);
        let mut notes = vec![format!("certain: {} objects are as recorded", walk::objects(transcript))];
        notes.extend(device.notes());
        Self {
            description: device.description(file_name),
            files: BTreeMap::from([(file_name.to_owned(), transcript.canonical().into_bytes())]),
            notes,
            proof: None,
        }
    }
}

/// Returns whether a recording has the mark of a power command.
fn has_order(recording: &DeviceRecording) -> bool {
    let DeviceRecording::Transcript(named) = recording else { return false };
    named.transcript.events.iter().any(|event| match &event.kind {
        EventKind::Mark(mark) => {
            mark.action.as_deref().is_some_and(|name| ActionKind::from_name(name).switches())
        }
        _ => false,
    })
}

/// Tells a survey what the table of MIB families knows about the objects of a transcript.
pub(crate) fn add_known_labels(survey: &mut PrivacySurvey, transcript: &Transcript) {
    let device = WalkedDevice::new(transcript);
    for family in &device.survey.families {
        for column in &family.columns {
            let labels =
                readings(column, &device.objects).into_iter().filter_map(|(_, value)| column.label(&value));
            labels.for_each(|label| survey.add_name(&label));
        }
        let text = |instance: &fencelab_mibs::NamedInstance| match device.objects.get(&instance.oid)? {
            Value::OctetString(bytes) => std::str::from_utf8(bytes).ok(),
            _ => None,
        };
        for serial in family.serial.iter().filter_map(text) {
            survey.add_serial(serial);
        }
        let products = [&family.manufacturer, &family.model, &family.firmware].into_iter().flatten();
        products.filter_map(text).for_each(|product| survey.add_product(product));
    }
}
