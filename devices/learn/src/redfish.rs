//! Learns a Redfish service: the resources that were read, and how long a system takes to switch.
//!
//! The specification says which requests switch and which report, so marks are not needed here.

mod refusals;
mod rehearsal;
mod resources;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use toml_edit::{DocumentMut, Item, Table};

use crate::description::{self, Description};
use crate::device::{EvidenceCheck, LearnOptions, LearnedDevice, NamedTranscript};
use crate::error::LearnError;
use crate::follow::DelayBounds;
use crate::http::exchange::{HttpRecording, ParsedExchange};
use crate::note::{Certainty, LearnNote};
use crate::values::{TableEdits, list};
use crate::{only_plug, timing};
use fencelab_devices::HttpFace;
use fencelab_devices::RedfishFace;
use fencelab_devices::RedfishResources;
use fencelab_devices::spec::DeviceSpec;
use fencelab_devices::{Power, PowerCommand};
use fencelab_player::redfish::proof;
use refusals::OrderKind;
use resources::DraftResources;

/// An order whose delay can be measured.
struct TimedOrder {
    /// Its key in the description.
    key: &'static str,
    command: PowerCommand,
    /// The resulting power.
    power: Power,
    /// Its name in notes.
    what: &'static str,
}

const TIMED: [TimedOrder; 3] = [
    TimedOrder { key: "off", command: PowerCommand::Off, power: Power::Off, what: "switching off" },
    TimedOrder { key: "on", command: PowerCommand::On, power: Power::On, what: "switching on" },
    TimedOrder {
        key: "soft-off",
        command: PowerCommand::SoftOff,
        power: Power::Off,
        what: "a soft shutdown",
    },
];

/// Returns whether recordings of HTTP are Redfish, whatever their headers call them. The page of a controller may read by
/// Redfish and switch by requests of its own, and is then other HTTP.
pub(crate) fn is_spoken_in(transcripts: &[NamedTranscript]) -> bool {
    let protocols = || transcripts.iter().map(|named| named.transcript.header.link.protocol.as_str());
    if !protocols().all(|protocol| ["redfish", "https", "http"].contains(&protocol)) {
        return false;
    }
    let recordings: Vec<HttpRecording> = transcripts.iter().map(HttpRecording::from_transcript).collect();
    let (inside, outside): (Vec<&ParsedExchange>, Vec<&ParsedExchange>) = recordings
        .iter()
        .flat_map(|recording| &recording.exchanges)
        .partition(|exchange| exchange.is_redfish());

    // Find out whether a resource was read with two different power states.
    let mut states = BTreeMap::new();
    let mut views = inside
        .iter()
        .filter_map(|exchange| Some((exchange.address(), exchange.view()?.get("PowerState")?.clone())));
    let has_switched =
        views.any(|(address, state)| states.insert(address, state.clone()).is_some_and(|old| old != state));
    let is_switched_outside = has_switched && !outside.is_empty();
    // It is Redfish if it has a reset, or if it reads resources and nothing else seems to have switched them.
    inside.iter().any(|exchange| exchange.reset().is_some())
        || inside.iter().any(|exchange| exchange.view().is_some()) && !is_switched_outside
}

/// Returns whether a recording switches an outlet of a PDU, and not a server.
pub(crate) fn switches_outlet(named: &NamedTranscript) -> bool {
    let exchanges = HttpRecording::from_transcript(named).exchanges;
    exchanges.iter().filter_map(ParsedExchange::reset).any(|reset| reset.owner.contains("/Outlets/"))
}

/// Returns whether a device has a Redfish service, and no description of other HTTP that its recordings could be about.
pub(crate) fn is_described_by(spec: &DeviceSpec) -> bool {
    spec.endpoint::<RedfishFace>().is_some() && spec.endpoint::<HttpFace>().is_none()
}

/// Learns a device from Redfish transcripts.
pub(crate) fn learn(
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
) -> Result<LearnedDevice, LearnError> {
    let recordings: Vec<HttpRecording> = transcripts.iter().map(HttpRecording::from_transcript).collect();
    let exchanges = recordings.iter().flat_map(|recording| &recording.exchanges);
    let draft = DraftResources::new(&exchanges.filter(|exchange| exchange.is_redfish()).collect::<Vec<_>>());
    let mut notes = draft.notes();
    let count = draft.recorded_count();
    let Some(mut resources) = RedfishResources::new(draft.resources) else {
        return Err(LearnError::NoSystem);
    };
    if let Some(name) = only_plug::marked_name(transcripts) {
        resources.name_only_system(&name);
    }
    if transcripts.iter().any(|named| named.transcript.header.link.protocol == "http") {
        let text = "the service was recorded without TLS, but the draft uses TLS, \
             because Redfish requires it for a login";
        notes.push(LearnNote::new(Certainty::Unknown, "transport", text));
    }
    let machines: Vec<&str> = resources.machines().collect();
    let text = format!("{count} resources were read; the machines are {}", machines.join(", "));
    notes.push(LearnNote::new(Certainty::Certain, "resources", text));

    // Measure each kind of order, and find out when the service refuses it.
    let [mut plant, mut face] = imported_tables(&resources);
    let mut rules = Vec::new();
    for TimedOrder { key, command, power, what } in TIMED {
        rules.extend(OrderKind { recordings: &recordings, key, command, goal: power }.rules(&mut notes));
        let Some(delay) = delay(&recordings, command, power) else {
            if command != PowerCommand::SoftOff {
                let text = format!(
                    "no power {key} was recorded, so the draft carries it out \
                     immediately; record `fence_redfish --action={key}`"
                );
                notes.push(LearnNote::new(Certainty::Unknown, "orders", text));
            }
            continue;
        };
        timing::add_delay(&mut plant, key, what, &delay);
        notes.push(timing::note(what, &delay));
    }

    // Find out whether the service shows that a system is still switching.
    for exchange in recordings.iter().flat_map(|recording| &recording.exchanges) {
        for (power, state) in [(Power::Off, "PoweringOff"), (Power::On, "PoweringOn")] {
            if !face.contains_key("shows-turning")
                && exchange.view().is_some_and(|view| view["PowerState"] == state)
            {
                face.set("shows-turning", true);
                notes.push(timing::state_note(state, power, &exchange.place));
            }
        }
    }

    // Write the draft, and check it against the recordings.
    face.set("resets", draft.resets.map(list));
    face.explain("resets", "A system accepted a reset type that it did not advertise.");
    face.set("rule", rules);
    let options = with_identity(options, transcripts, &resources);
    let device = description::device(transcripts, &options, Some("fence_redfish"));
    let description = Description { transcripts, device, plant, face: ("redfish", face) };
    let spec = spec(&description, &resources)?;
    let mut proof = proof::prove(&spec, &recordings);
    rehearsal::rehearse(&spec, transcripts, &recordings, &mut proof);
    notes.sort_by_key(|note| note.certainty);
    let recorded = Some((RedfishResources::FILE, resources.file()));
    Ok(LearnedDevice { toml: description.text(), recorded, notes, proof, spec })
}

/// Returns `[plant]` and `[face.redfish]` as a mockup with these resources would get them.
fn imported_tables(resources: &RedfishResources) -> [Table; 2] {
    let mut tables: DocumentMut = resources.tables().parse().unwrap_or_default();
    let found: [Item; 2] =
        [std::mem::take(&mut tables["plant"]), std::mem::take(&mut tables["face"]["redfish"])];
    found.map(|table| table.into_table().unwrap_or_default())
}

/// Sends the recorded requests to a described device, and compares the answers.
pub(crate) fn check(
    spec: &Arc<DeviceSpec>,
    transcripts: &[NamedTranscript],
) -> Result<EvidenceCheck, LearnError> {
    if spec.endpoint::<RedfishFace>().is_none() {
        return Err(LearnError::Unspoken { device: spec.id.clone(), protocol: "redfish".to_owned() });
    }
    let recordings: Vec<HttpRecording> = transcripts.iter().map(HttpRecording::from_transcript).collect();
    Ok(proof::prove(spec, &recordings))
}

/// Takes the vendor and the model from the system's resource if the recordings do not name them.
fn with_identity(
    options: &LearnOptions,
    transcripts: &[NamedTranscript],
    resources: &RedfishResources,
) -> LearnOptions {
    let has_vendor = transcripts.iter().any(|named| named.transcript.header.device.vendor != "unknown");
    let given_or_recorded = |given: &Option<String>, property: &str| {
        if given.is_some() || has_vendor {
            given.clone()
        } else {
            resources.system_property(property).map(str::to_owned)
        }
    };
    LearnOptions {
        vendor: given_or_recorded(&options.vendor, "Manufacturer"),
        model: given_or_recorded(&options.model, "Model"),
        ..options.clone()
    }
}

/// Returns the delay from an order to the resulting power, or `None` if the order was never given.
fn delay(recordings: &[HttpRecording], command: PowerCommand, power: Power) -> Option<DelayBounds> {
    let mut delay = None;
    for recording in recordings {
        for (index, order) in recording.exchanges.iter().enumerate() {
            let given = order.order().filter(|(_, given)| *given == command && order.is_accepted());
            let Some((system, _)) = given else { continue };
            let delay = delay.get_or_insert_with(DelayBounds::default);
            let later =
                recording.exchanges.iter().skip(index + 1).take_while(|other| other.order().is_none());
            for reading in later {
                let Some(shown) = reading.reported_power(&system) else { continue };
                let elapsed = reading.at.saturating_sub(order.at);
                delay.add_reading(elapsed, &reading.place, shown == Some(power));
                if shown == Some(power) {
                    break;
                }
            }
        }
    }
    delay
}

/// Loads the draft as a device. The resources are added directly, because they are not in a file yet.
fn spec(description: &Description<'_>, resources: &RedfishResources) -> Result<Arc<DeviceSpec>, LearnError> {
    let parsed = description.load()?;
    let resources = Arc::new(resources.clone().into_inner());
    let mut spec = DeviceSpec::clone(&parsed);
    for face in &mut spec.faces {
        if let Some(mut redfish_face) = face.downcast_ref::<RedfishFace>().cloned() {
            redfish_face.resources = Some(Arc::clone(&resources));
            *face = Arc::new(redfish_face);
        }
    }
    Ok(Arc::new(spec))
}
