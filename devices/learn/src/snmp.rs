//! Learns an SNMP device: which objects take orders, which report power, and how their identifiers depend on
//! the plug.

mod audit;
mod columns;
mod control;
mod documented;
mod index;
mod mirror;
mod model;
mod parts;
mod plugs;
mod proof;
pub(crate) mod read;
mod status;
mod table;
mod timing;
pub(crate) mod write;

pub(crate) use fencelab_player::snmp::player;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fencelab_wire::snmp::{Oid, walk};

pub(crate) use self::audit::audit;
use self::index::PlugName;
use self::model::{FieldLocation, SnmpModel, SnmpPlug};
use self::read::{RefusedWrite, SnmpEvidence, SnmpField};
use self::timing::OrderTimer;
use crate::device::{EvidenceCheck, LearnOptions, LearnedDevice, NamedTranscript, RECORDED};
use crate::error::LearnError;
use crate::follow;
use crate::follow::{ObservedValues, ReadingIndex};
use crate::note::{Certainty, LearnNote};
use crate::story::{ActionGoal, AgentAction};
use crate::trial;
use fencelab_devices::Power;
use fencelab_devices::spec::DeviceSpec;

/// The most refused writes that get a note.
const REFUSALS_SHOWN: usize = 8;

/// Learns a device from SNMP transcripts.
pub(crate) fn learn(
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
) -> Result<LearnedDevice, LearnError> {
    let ordinary = trial::without_trials(transcripts);
    let mut read = read::read(&ordinary)?;
    let mut found = match find(&read, options) {
        Err(error @ LearnError::NoStatus { .. }) => find_by_mib(&mut read)?.ok_or(error)?,
        found => found?,
    };
    let description = write::write(&read, &found, transcripts, options);
    let entries = write::first_values(&read);
    let spec = proof::spec(&description, &entries)?;
    let mut proof = proof::prove(&spec, &read, &ordinary)?;
    audit::rehearse(&spec, &found, &ordinary, &mut proof);
    let mut notes = std::mem::take(&mut found.notes);
    notes.sort_by_key(|note| note.certainty);
    let recorded = Some((RECORDED, walk::to_snmprec(&entries)));
    Ok(LearnedDevice { toml: description.text(), recorded, notes, proof, spec })
}

/// Sends the recorded requests to a described device, and compares the answers.
pub(crate) fn check(
    spec: &Arc<DeviceSpec>,
    transcripts: &[NamedTranscript],
) -> Result<EvidenceCheck, LearnError> {
    let ordinary = trial::without_trials(transcripts);
    proof::prove(spec, &read::read(&ordinary)?, &ordinary)
}

/// The values that each field showed for each plug, by the plug's name in the recordings.
pub(crate) type ValuesByPlug = BTreeMap<String, BTreeMap<SnmpField, ObservedValues>>;

/// Builds the model of the device: its status object, its control object, its plugs, the delays, and the
/// further objects that show the power.
fn find(read: &SnmpEvidence, options: &LearnOptions) -> Result<SnmpModel, LearnError> {
    let shown = observe_marked_plugs(read)?;
    let orders = follow::orders(&read.story);
    let mut notes = Vec::new();
    let (naming, status) = status::primary(read, &shown, &orders, &mut notes)?;
    let mut control = control::control(read, &naming, &orders, &status, &mut notes)?;
    let (mut plugs, mut neither) =
        plugs::plugs(read, &naming, &status, &shown, options.listed_plugs.as_deref(), &mut notes);
    LearnError::limit(plugs.len())?;
    plugs::powers(read, &status, &mut plugs, &mut notes);
    let timer = OrderTimer { evidence: read, numbering: &naming, status: &status, control: &control };
    let [off, on] = [Power::Off, Power::On].map(|power| timer.measure(power, &mut neither, &mut notes));

    // Each plug needs a control object of its own, which is either its status object or that of no plug.
    let mut status_oids = objects(&status.location, &plugs);
    let control_oids = objects(&control.location, &plugs);
    // One text such as `1,1,0` may take the orders of all plugs, but only if it is also their status.
    let orders_go_to_shared_text = control.location.parted;
    let overlaps_status = !status_oids.is_disjoint(&control_oids);
    if control.location != status.location && (overlaps_status || orders_go_to_shared_text) {
        let what = status.location.template.describe();
        return Err(control::no_place(
            &control,
            format!("it overlaps {what}, which reports the power state"),
        ));
    }
    if control_oids.len() < plugs.len() && !orders_go_to_shared_text {
        return Err(control::no_place(&control, "several plugs would share the same OID".to_owned()));
    }

    // Add the further objects that show the power.
    let mut status_objects = Vec::new();
    for mirror in mirror::mirrors(read, &naming, &shown, &status, &control, &plugs, &mut notes) {
        let mirror_objects = objects(&mirror.location, &plugs);
        // One object cannot belong to two plugs.
        if status_oids.is_disjoint(&mirror_objects)
            && (mirror.location == control.location || control_oids.is_disjoint(&mirror_objects))
        {
            status_oids.extend(mirror_objects);
            status_objects.push(mirror);
        }
    }
    status_objects.insert(0, status);
    control::readback(read, &status_objects, &plugs, &mut control, &mut notes);
    mirror::note_unexplained(&shown, &status_objects, &control, &plugs, read, &mut notes);
    note_access_and_refusals(read, &mut notes);
    let name = PlugName::parse(plugs.first().map_or("", |plug| plug.name.as_str()));
    let labels = plugs::labels(read, &naming, &plugs);
    let found = SnmpModel { name, labels, plugs, status: status_objects, control, off, on, neither, notes };
    match write::find_obstacle(read, &found) {
        Some(why) => Err(LearnError::NoStatus { plug: shown.into_keys().next().unwrap_or_default(), why }),
        None => Ok(found),
    }
}

/// Builds the model of a device whose states were never read, if its MIB is known.
fn find_by_mib(read: &mut SnmpEvidence) -> Result<Option<SnmpModel>, LearnError> {
    let Some(note) = documented::add_states(read)? else { return Ok(None) };
    let mut found = find(read, &LearnOptions::default())?;
    for note in &mut found.notes {
        note.certainty = note.certainty.max(Certainty::Likely);
    }
    found.notes.push(note);
    Ok(Some(found))
}

/// Returns the objects of all plugs.
fn objects(location: &FieldLocation, plugs: &[SnmpPlug]) -> BTreeSet<Oid> {
    plugs.iter().filter_map(|plug| Some(location.field(&plug.numbers)?.object)).collect()
}

/// Returns the observed values for every plug that a marked action is about.
fn observe_marked_plugs(read: &SnmpEvidence) -> Result<ValuesByPlug, LearnError> {
    let acts = || {
        read.story.iter().flat_map(|recording| &recording.acts).filter(|act| act.goal != ActionGoal::Other)
    };
    let plugs: BTreeSet<&String> = acts()
        .flat_map(|act| act.plug.iter().chain(act.before.iter().chain(&act.after).map(|(plug, _)| plug)))
        .collect();
    let Some(first) = acts().find(|act| act.plug.is_some()) else { return Err(LearnError::NoMarks) };
    let shows_power = |act: &AgentAction| act.has_worked() || !act.after.is_empty();
    if !acts().any(shows_power) {
        return Err(LearnError::NothingDone { place: first.place.clone() });
    }
    LearnError::limit(plugs.len())?;
    let readings = ReadingIndex::new(&read.story);
    Ok(plugs.into_iter().map(|plug| (plug.clone(), readings.observed_values(plug))).collect())
}

/// Adds notes about the device as a whole.
fn note_access_and_refusals(read: &SnmpEvidence, notes: &mut Vec<LearnNote>) {
    let access = &read.access;
    if !access.versions.is_empty() {
        let versions = access.versions.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
        let text = format!(
            "SNMP version {versions} was recorded; the draft also speaks the \
             other versions, although the device may not"
        );
        notes.push(LearnNote::new(Certainty::Unknown, "access", text));
    }
    if !access.contexts.is_empty() {
        let contexts = access.contexts.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
        let text = format!(
            "the device was queried in the SNMP contexts {contexts}; the draft answers in any context"
        );
        notes.push(LearnNote::new(Certainty::Unknown, "access", text));
    }
    for RefusedWrite { object, value, error, place } in read.refused.iter().take(REFUSALS_SHOWN) {
        let text = format!("the device refused to set {object} to {value} ({error}), for an unknown reason");
        notes.push(LearnNote::new(Certainty::Unknown, "orders", text).with_evidence([place]));
    }
}
