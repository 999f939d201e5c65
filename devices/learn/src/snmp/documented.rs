//! Takes the states from the table of MIB families, for an agent that only writes and never reads a state.
//!
//! The word of such an agent is not enough: a wrong code or a wrong outlet would be learnt as the right one.

use fencelab_devices::Power;
use fencelab_mibs::{MibFamily, OutletId, OutletOrder, families};
use fencelab_wire::snmp::{Oid, Value};

use crate::error::LearnError;
use crate::note::{Certainty, LearnNote};
use crate::snmp::read::{SnmpEvidence, SnmpField, code};
use crate::snmp::table::ObservedObject;
use crate::story::{ActionGoal, AgentAction, EvidenceLine, FieldExchange, FieldRecording};

/// What a status would have read after a recorded order.
struct DocumentedReading {
    plug: String,
    power: Power,
    object: Oid,
    value: Value,
    /// The line of the order.
    place: EvidenceLine,
}

/// Adds a status for each off and on, and returns a note about it. Returns `None` unless the table has all their
/// objects.
///
/// # Errors
/// By the table, an order has another effect or another outlet than its mark says.
pub(super) fn add_states(read: &mut SnmpEvidence) -> Result<Option<LearnNote>, LearnError> {
    let mut readings = Vec::new();
    for recording in &read.story {
        for exchange in recording.exchanges.iter().filter(|exchange| exchange.accepted) {
            let Some(act) = exchange.act.and_then(|act| recording.acts.get(act)) else { continue };
            let (ActionGoal::Power(power), Some(plug)) = (act.goal, &act.plug) else { continue };
            for (field, written) in &exchange.wrote {
                let order =
                    RecordedWrite { plug, power, object: &field.object, written, place: &exchange.place };
                let results = families().iter().filter_map(|family| order.reading(family, read));
                let Some(reading) = results.min_by_key(Result::is_err) else { return Ok(None) };
                readings.push(reading?);
            }
        }
    }

    // A state that was read and did not follow the orders must not be overruled.
    if readings.is_empty() || readings.iter().any(|reading| was_asked_for(read, &reading.object)) {
        return Ok(None);
    }

    let text = "the agent never reads the power state, so no recording shows that a \
        plug was switched; the draft follows the vendor's MIB";
    let note =
        LearnNote::new(Certainty::Unknown, "status", text).with_evidence(readings.iter().map(|it| &it.place));
    readings.sort_by_key(|reading| reading.power != Power::On);
    for reading in readings {
        reading.add_to(read);
    }
    Ok(Some(note))
}

fn was_asked_for(read: &SnmpEvidence, object: &Oid) -> bool {
    let exchanges = read.story.iter().flat_map(|recording| &recording.exchanges);
    let gets = exchanges.filter(|exchange| exchange.named && exchange.wrote.is_empty());
    gets.flat_map(|exchange| &exchange.reported).any(|(field, _)| field.object == *object)
}

/// A value that an off or an on has written.
struct RecordedWrite<'a> {
    plug: &'a str,
    power: Power,
    object: &'a Oid,
    written: &'a str,
    place: &'a EvidenceLine,
}

impl RecordedWrite<'_> {
    /// Returns `None` if the family does not have the object or the plug.
    fn reading(
        &self,
        family: &MibFamily,
        read: &SnmpEvidence,
    ) -> Option<Result<DocumentedReading, LearnError>> {
        let columns = || family.columns.iter().filter(|column| column.list.is_none());
        let mut controls = columns().filter(|column| !column.orders.is_empty());
        let (control, outlet) = controls.find_map(|column| Some((column, column.outlet(self.object)?)))?;

        let wanted = if self.power == Power::On { OutletOrder::On } else { OutletOrder::Off };
        let mut codes =
            control.orders.iter().filter(|(order, _)| *order == wanted).flat_map(|(_, codes)| codes);
        if outlet != self.marked_outlet(family, read)? || !codes.any(|value| code(value) == self.written) {
            return Some(Err(LearnError::AgainstMib {
                goal: self.power,
                plug: self.plug.to_owned(),
                request: format!("{} to {} of outlet {}", self.written, control.name, outlet.last()),
                place: self.place.clone(),
            }));
        }

        let status = [control].into_iter().chain(columns()).find(|column| column.shows_power())?;
        Some(Ok(DocumentedReading {
            plug: self.plug.to_owned(),
            power: self.power,
            object: status.instance(&outlet)?,
            value: status.code(&self.power.to_string())?.clone(),
            place: self.place.clone(),
        }))
    }

    /// Returns the outlet that has the plug's name as its label, or else as its number.
    fn marked_outlet(&self, family: &MibFamily, read: &SnmpEvidence) -> Option<OutletId> {
        let labels = family.columns.iter().filter(|column| column.is_label);
        let mut rows = labels.flat_map(|column| {
            let objects = read.table.objects.iter();
            objects.filter_map(|(object, seen)| Some((column.outlet(object)?, column.label(&seen.first)?)))
        });
        let labelled = rows.find(|(_, label)| label.replace(' ', "_") == self.plug.replace(' ', "_"));
        labelled.map(|(outlet, _)| outlet).or_else(|| OutletId::parse(self.plug, &family.separator))
    }
}

impl DocumentedReading {
    /// Adds it as a recording of its own, so that it says nothing about the time that switching takes.
    fn add_to(self, read: &mut SnmpEvidence) {
        let Self { plug, power, object, value, place } = self;
        let status = AgentAction {
            plug: Some(plug.clone()),
            goal: ActionGoal::Status,
            after: vec![(plug, power)],
            ..AgentAction::reading_throughout(place.clone())
        };
        let exchange = FieldExchange {
            at: std::time::Duration::ZERO,
            place: place.clone(),
            act: Some(0),
            named: true,
            wrote: Vec::new(),
            accepted: false,
            reported: vec![(SnmpField { object: object.clone(), part: None }, code(&value))],
        };
        read.story.push(FieldRecording { acts: vec![status], exchanges: vec![exchange] });

        let seen = ObservedObject { first: value, place, changed: true, restless: false, drifted: false };
        read.table.objects.entry(object).or_insert(seen);
    }
}
