//! Redfish: the resources that were read, and how long a system takes to obey.
//!
//! The specification says what orders and what reports, so marks are not needed here.

mod heard;
mod proof;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;
use std::sync::Arc;

use serde_json::Value;

use crate::description;
use crate::device::{Learned, Named, Options, Proof};
use crate::error::LearnError;
use crate::follow::Delay;
use crate::http::heard::Recording;
use crate::note::{Certainty, Note};
use crate::timing;
use fencelab_devices::RedfishFace;
use fencelab_devices::RedfishResources;
use fencelab_devices::duration;
use fencelab_devices::spec::DeviceSpec;
use fencelab_devices::{Command, Power};

/// Orders whose duration can be seen: the key of the description, the order, what it brings, and what it is called.
const TIMED: [(&str, Command, Power, &str); 3] = [
    ("off", Command::Off, Power::Off, "switching off"),
    ("on", Command::On, Power::On, "switching on"),
    ("soft-off", Command::SoftOff, Power::Off, "a soft shutdown"),
];

/// Learns from transcripts that are all of Redfish.
pub(crate) fn learn(transcripts: &[Named], options: &Options) -> Result<Learned, LearnError> {
    let recordings: Vec<Recording> = transcripts.iter().map(Recording::of).collect();
    let Some(resources) = RedfishResources::new(resources(&recordings)) else {
        return Err(LearnError::NoSystem);
    };
    let mut notes = Vec::new();
    let machines: Vec<&str> = resources.machines().collect();
    let text = format!("{} resources were read; the machines are {}", resources.count(), machines.join(", "));
    notes.push(Note::new(Certainty::Certain, "resources", text));
    let mut delays = String::new();
    for (key, command, power, what) in TIMED {
        let Some(delay) = delay(&recordings, command, power) else {
            if command != Command::SoftOff {
                let text = format!(
                    "no power {key} was recorded, and the draft obeys at once; record `fence_redfish --action={key}`"
                );
                notes.push(Note::new(Certainty::Unknown, "orders", text));
            }
            continue;
        };
        let _ = writeln!(
            delays,
            "# {}\ndelay.{key} = \"{}\"",
            timing::sentence(what, &delay).1,
            duration::format(timing::value(&delay))
        );
        notes.push(timing::note(what, &delay));
    }
    let options = named(options, transcripts, &resources);
    let written = |files: bool| {
        let mut text = description::head(transcripts);
        description::device(&mut text, transcripts, &options, files, Some("fence_redfish"));
        text + &resources.tables(&delays)
    };
    let spec = spec(&written(false), &resources)?;
    let proof = proof::prove(&spec, &recordings);
    notes.sort_by_key(|note| note.certainty);
    let recorded = Some((RedfishResources::FILE, resources.file()));
    Ok(Learned { toml: written(true), recorded, notes, proof, spec })
}

/// Puts what was recorded to a device that is described already.
pub(crate) fn check(spec: &Arc<DeviceSpec>, transcripts: &[Named]) -> Result<Proof, LearnError> {
    if spec.endpoint::<RedfishFace>().is_none() {
        return Err(LearnError::Unspoken { device: spec.id.clone(), protocol: "redfish".to_owned() });
    }
    let recordings: Vec<Recording> = transcripts.iter().map(Recording::of).collect();
    Ok(proof::prove(spec, &recordings))
}

/// Each resource as it was first read.
fn resources(recordings: &[Recording]) -> BTreeMap<String, Value> {
    let mut resources = BTreeMap::new();
    for heard in recordings.iter().flat_map(|recording| &recording.heard) {
        if let Some(resource) = heard.resource() {
            resources.entry(heard.address().to_owned()).or_insert(resource);
        }
    }
    resources
}

/// A machine says what it is, where the recordings do not.
fn named(options: &Options, transcripts: &[Named], resources: &RedfishResources) -> Options {
    let known = transcripts.iter().any(|named| named.transcript.header.device.vendor != "unknown");
    let told = |given: &Option<String>, property: &str| {
        given.clone().or_else(|| resources.told(property).filter(|_| !known).map(str::to_owned))
    };
    Options {
        vendor: told(&options.vendor, "Manufacturer"),
        model: told(&options.model, "Model"),
        firmware: options.firmware.clone(),
    }
}

/// From an order to the power that it brings; `None`: it was never given.
fn delay(recordings: &[Recording], command: Command, power: Power) -> Option<Delay> {
    let mut delay = None;
    for recording in recordings {
        for (index, order) in recording.heard.iter().enumerate() {
            let given = order.order().filter(|(_, given)| *given == command && order.is_accepted());
            let Some((system, _)) = given else { continue };
            let delay = delay.get_or_insert_with(Delay::default);
            let later = recording.heard.iter().skip(index + 1).take_while(|other| other.order().is_none());
            for look in later {
                let Some(shown) = look.power_of(&system) else { continue };
                let since = (look.at.saturating_sub(order.at), look.place.clone());
                let is_over = shown == Some(power);
                let (bound, is_better): (_, fn(_, _) -> bool) = match is_over {
                    true => (&mut delay.within, |new, old| new < old),
                    false => (&mut delay.after, |new, old| new > old),
                };
                if bound.as_ref().is_none_or(|(best, _)| is_better(since.0, *best)) {
                    *bound = Some(since);
                }
                if is_over {
                    break;
                }
            }
        }
    }
    delay
}

/// The learnt device itself: its resources are in no file yet.
fn spec(toml: &str, resources: &RedfishResources) -> Result<Arc<DeviceSpec>, LearnError> {
    let line = format!("resources = {}\n", description::quoted(RedfishResources::FILE));
    let toml = toml.replace(&line, "");
    let parsed =
        DeviceSpec::parse(Path::new("device.toml"), &toml, Path::new(".")).map_err(LearnError::Broken)?;
    let resources = Arc::new(resources.clone().into_inner());
    let mut spec = DeviceSpec::clone(&parsed);
    for face in &mut spec.faces {
        if let Some(mut with) = face.of::<RedfishFace>().cloned() {
            with.resources = Some(Arc::clone(&resources));
            *face = Arc::new(with);
        }
    }
    Ok(Arc::new(spec))
}
