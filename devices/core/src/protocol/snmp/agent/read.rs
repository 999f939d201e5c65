//! Get, GetNext and GetBulk (RFC 1157 §4.1.2, §4.1.3; RFC 3416 §4.2.1 to §4.2.3).

use std::collections::HashMap;
use std::time::Duration;

use fencelab_wire::snmp::{Oid, Pdu, PduKind, Value, Version};

use crate::face::FaceContext;
use crate::face::exchange::RequestProgress;
use crate::fault::RequestKind;
use crate::plant::{Plant, Power};
use crate::protocol::snmp::agent::restructure::restructured_bindings;
use crate::protocol::snmp::agent::{SnmpAgent, SnmpRequester};
use crate::protocol::snmp::described::SnmpFace;
use crate::protocol::snmp::described::{
    AccessRights, InstanceTable, ObjectContent, PowerCodes, SnmpFailure, SnmpObject, ValueSource,
};

/// One binding of an answer that is being built.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct AnswerBinding {
    pub(super) object: Oid,
    /// The row that it is about, if there is one.
    pub(super) row: Option<usize>,
    pub(super) value: Result<Value, SnmpFailure>,
}

impl SnmpFace {
    /// Returns what a request that only reads is about. The endpoint and the guard both ask this.
    pub(crate) fn query_op(&self, pdu: &Pdu) -> RequestKind {
        let row = |object: &Oid| match pdu.kind {
            PduKind::Get => self.table.find(object),
            PduKind::GetNext | PduKind::GetBulk => Some(self.table.after(object)),
            _ => None,
        };
        let about_power =
            |object: &Oid| match row(object).and_then(|row| self.table.row(row)).map(|row| &row.cell) {
                Some(ValueSource::Described { object, .. }) => {
                    self.objects.get(*object).is_some_and(SnmpObject::shows_power)
                }
                _ => false,
            };
        if pdu.bindings.iter().any(|binding| about_power(&binding.object)) {
            RequestKind::Status
        } else {
            RequestKind::Other
        }
    }
}

impl SnmpAgent {
    /// Returns the kind of a request, such as whether it reads the power of a plug.
    pub(super) fn op(&self, pdu: &Pdu, plant: &Plant) -> RequestKind {
        if pdu.kind == PduKind::Set { self.set_op(pdu, plant) } else { self.spec.query_op(pdu) }
    }

    /// Returns the bindings of the answer, or `None` if a rule suppresses it.
    pub(super) fn answer_bindings(
        &mut self,
        spec: &SnmpFace,
        requester: SnmpRequester<'_>,
        pdu: &Pdu,
        max_size: usize,
        context: &mut FaceContext<'_>,
        progress: &mut RequestProgress,
    ) -> Option<Vec<AnswerBinding>> {
        if pdu.kind == PduKind::Set {
            return self.write(spec, requester, pdu, context, progress);
        }
        let now = progress.now;
        let mut answers = restructured_bindings(spec, pdu.kind, progress, context, |missing, plant| {
            self.read(now, spec, SnmpRequester { missing, ..requester }, pdu, max_size, plant)
        });
        self.show_recorded_values(&mut answers, progress, context);
        let is_answered =
            spec.rules.is_empty() || self.apply_rules(spec, pdu, &mut answers, context, progress);
        if !is_answered {
            return None;
        }
        for lie in progress.lies(context) {
            self.apply_false_report(spec, &lie, context.plant, &mut answers);
        }
        Some(answers)
    }

    fn read(
        &self,
        now: Duration,
        spec: &SnmpFace,
        requester: SnmpRequester<'_>,
        pdu: &Pdu,
        max_size: usize,
        plant: &Plant,
    ) -> Vec<AnswerBinding> {
        let names = pdu.bindings.iter().map(|binding| &binding.object);
        match pdu.kind {
            PduKind::Get => names.map(|object| self.get(now, spec, requester, object, plant)).collect(),
            PduKind::GetNext => names
                .map(|object| {
                    let from = spec.table.after(object);
                    self.step(now, spec, requester, object, from, plant)
                })
                .collect(),
            PduKind::GetBulk => self.bulk(now, spec, requester, pdu, max_size, plant),
            _ => Vec::new(),
        }
    }

    fn get(
        &self,
        now: Duration,
        spec: &SnmpFace,
        requester: SnmpRequester<'_>,
        object: &Oid,
        plant: &Plant,
    ) -> AnswerBinding {
        let row = spec.table.find(object).filter(|row| is_visible(&spec.table, *row, requester));
        let value = row.and_then(|row| self.value(now, row, plant));
        let value = value.ok_or_else(|| missing(spec, object));
        AnswerBinding { object: object.clone(), row, value }
    }

    /// Returns the next instance that the sender may see, from a row on.
    fn step(
        &self,
        now: Duration,
        spec: &SnmpFace,
        requester: SnmpRequester<'_>,
        object: &Oid,
        from: usize,
        plant: &Plant,
    ) -> AnswerBinding {
        let found = next_visible(&spec.table, from, requester).and_then(|index| {
            let row = spec.table.row(index)?;
            Some((index, row.oid.clone(), self.value(now, index, plant)?))
        });
        match found {
            Some((index, object, value)) => AnswerBinding { object, row: Some(index), value: Ok(value) },
            None => {
                AnswerBinding { object: object.clone(), row: None, value: Err(SnmpFailure::EndOfMibView) }
            }
        }
    }

    fn bulk(
        &self,
        now: Duration,
        spec: &SnmpFace,
        requester: SnmpRequester<'_>,
        pdu: &Pdu,
        max_size: usize,
        plant: &Plant,
    ) -> Vec<AnswerBinding> {
        let (non_repeaters, repeated) = pdu.bindings.split_at(pdu.non_repeaters().min(pdu.bindings.len()));
        let mut answers: Vec<AnswerBinding> = non_repeaters
            .iter()
            .map(|binding| {
                let from = spec.table.after(&binding.object);
                self.step(now, spec, requester, &binding.object, from, plant)
            })
            .collect();
        let mut size: usize = answers.iter().map(min_encoded_size).sum();
        // The position of each column: its last name, and the row to continue from.
        let mut columns: Vec<(Oid, usize)> = repeated
            .iter()
            .map(|binding| (binding.object.clone(), spec.table.after(&binding.object)))
            .collect();
        for _ in 0..pdu.max_repetitions() {
            let mut is_end = true;
            for (name, from) in &mut columns {
                let next = self.step(now, spec, requester, name, *from, plant);
                size += min_encoded_size(&next);
                is_end &= next.row.is_none();
                *from = next.row.map_or(spec.table.rows().len(), |row| row + 1);
                name.clone_from(&next.object);
                answers.push(next);
            }
            // The codec cuts off what does not fit. The answer ends with the first row in which all columns
            // have ended.
            if is_end || size > max_size {
                break;
            }
        }
        answers
    }
}

/// Returns the value of a row: what was written, the true state, or the described value.
pub(super) fn value(
    spec: &SnmpFace,
    written: &HashMap<usize, Value>,
    started: Duration,
    now: Duration,
    index: usize,
    plant: &Plant,
) -> Option<Value> {
    let row = spec.table.row(index)?;
    Some(match &row.cell {
        ValueSource::Recorded => row.value.clone(),
        ValueSource::Kept => written.get(&index).unwrap_or(&row.value).clone(),
        ValueSource::UpTime => Value::TimeTicks(ticks(now.saturating_sub(started))),
        ValueSource::Described { object, plugs, .. } => {
            // A recorded value that depends on the power is shown until one of its plugs is switched.
            if let Some(recorded) = spec.until_switched.get(&row.oid)
                && plugs.iter().zip(&recorded.powers).all(|(plug, power)| was_always(plant, *plug, *power))
            {
                return Some(recorded.value.clone());
            }
            // A meter shows the load of its plug in its own unit.
            if let (Some(SnmpObject { watts: Some(unit), kind, .. }), [plug]) =
                (spec.objects.get(*object), &**plugs)
            {
                let watts = plant.plugs().get(*plug)?.watts();
                return Some(kind.value_from_number((f64::from(watts) / unit).round() as i64));
            }
            match spec.objects.get(*object).map(|object| &object.content) {
                Some(ObjectContent::Power(shows)) => {
                    let plug = plugs.first().copied().unwrap_or_default();
                    code(shows, plant, plug)
                }
                Some(ObjectContent::Each(each)) => {
                    let powers = plugs.iter().map(|plug| power(plant, *plug));
                    Value::OctetString(each.text(powers).into_bytes())
                }
                Some(ObjectContent::Fixed) | None => written.get(&index).unwrap_or(&row.value).clone(),
            }
        }
    })
}

/// Returns the value that an object that shows power would have if the plugs had this power.
pub(super) fn value_if(
    spec: &SnmpFace,
    index: usize,
    power_of: impl Fn(usize) -> Option<Power>,
) -> Option<Value> {
    let ValueSource::Described { object, plugs, .. } = &spec.table.row(index)?.cell else { return None };
    match &spec.objects.get(*object)?.content {
        ObjectContent::Power(shows) => {
            let power = power_of(*plugs.first()?)?;
            Some(if power == Power::On { shows.on.clone() } else { shows.off.clone() })
        }
        ObjectContent::Each(each) => {
            let powers: Option<Vec<Power>> = plugs.iter().map(|plug| power_of(*plug)).collect();
            Some(Value::OctetString(each.text(powers?.into_iter()).into_bytes()))
        }
        ObjectContent::Fixed => None,
    }
}

/// Returns a value with this number instead of the power codes. It has the object's type, and in a string it
/// stands for each plug.
pub(super) fn number_in_place(spec: &SnmpFace, index: usize, number: i64) -> Option<Value> {
    let ValueSource::Described { object, plugs, .. } = &spec.table.row(index)?.cell else { return None };
    let object = spec.objects.get(*object)?;
    match &object.content {
        ObjectContent::Power(_) => Some(object.kind.value_from_number(number)),
        ObjectContent::Each(each) => {
            let elements = vec![number.to_string(); plugs.len()];
            Some(Value::OctetString(elements.join(&each.separator).into_bytes()))
        }
        ObjectContent::Fixed => None,
    }
}

/// Returns whether a plug has had this power since the start, and is not about to change.
fn was_always(plant: &Plant, plug: usize, power: Power) -> bool {
    let plug = plant.plugs().get(plug);
    plug.is_some_and(|plug| plug.power() == power && plug.last(power).is_none() && !plug.is_turning())
}

fn ticks(time: Duration) -> u32 {
    // It wraps after 497 days (RFC 2578 §7.1.8).
    u32::try_from((time.as_millis() / 10) & u128::from(u32::MAX)).unwrap_or_default()
}

pub(super) fn power(plant: &Plant, plug: usize) -> Power {
    plant.plugs().get(plug).map_or(Power::Off, crate::plant::Plug::power)
}

/// Returns the code with which an object shows the true state of a plug.
fn code(shows: &PowerCodes, plant: &Plant, plug: usize) -> Value {
    let is_turning = plant.plugs().get(plug).is_some_and(crate::plant::Plug::is_turning);
    let (steady, turning) = match power(plant, plug) {
        Power::On => (&shows.on, &shows.turning_off),
        Power::Off => (&shows.off, &shows.turning_on),
    };
    match turning {
        Some(code) if is_turning => code.clone(),
        _ => steady.clone(),
    }
}

/// Returns the failure for an instance that does not exist.
pub(super) fn missing(spec: &SnmpFace, object: &Oid) -> SnmpFailure {
    spec.errors.no_such.unwrap_or_else(|| {
        if spec.table.has_object_for(object) {
            SnmpFailure::NoSuchInstance
        } else {
            SnmpFailure::NoSuchObject
        }
    })
}

/// Returns whether the sender may see a row. v1 has no Counter64 (RFC 3584 §4.2.2.1).
pub(super) fn is_visible(table: &InstanceTable, row: usize, requester: SnmpRequester<'_>) -> bool {
    if requester.missing.binary_search(&row).is_ok() {
        return false;
    }
    let Some(row) = table.row(row) else { return false };
    let fits_version = requester.version != Version::V1 || !matches!(row.value, Value::Counter64(_));
    fits_version && requester.access.sees(&row.oid)
}

/// Returns the first row from `from` on that the sender may see. Hidden subtrees are skipped as a whole.
fn next_visible(table: &InstanceTable, mut from: usize, requester: SnmpRequester<'_>) -> Option<usize> {
    loop {
        let row = table.row(from)?;
        if is_visible(table, from, requester) {
            return Some(from);
        }
        from = match skip_hidden(requester.access, &row.oid) {
            WalkSkip::Step => from + 1,
            WalkSkip::To(oid) => table.rows().partition_point(|row| row.oid < oid).max(from + 1),
            WalkSkip::End => return None,
        };
    }
}

/// The place at which a walk continues after a row that the sender may not see.
enum WalkSkip {
    /// To the next row.
    Step,
    /// To the first row that is not before this.
    To(Oid),
    /// There is nothing more.
    End,
}

/// Returns where a walk continues after an instance that these rights do not show.
fn skip_hidden(access: &AccessRights, oid: &Oid) -> WalkSkip {
    if let Some(hidden) = access.hides.iter().find(|subtree| oid.starts_with(subtree)) {
        // The first identifier after a subtree is its root with the last arc incremented.
        let mut arcs = hidden.as_arcs().to_vec();
        while let Some(last) = arcs.pop() {
            if let Some(next) = last.checked_add(1) {
                arcs.push(next);
                return WalkSkip::To(Oid::from(arcs));
            }
        }
        return WalkSkip::End;
    }
    // The rights do show it, so it is invisible for another reason, such as its type in v1.
    if access.view.is_empty() || access.view.iter().any(|subtree| oid.starts_with(subtree)) {
        return WalkSkip::Step;
    }
    // It is outside the view, so the walk jumps to the next subtree of the view.
    let ahead = access.view.iter().filter(|subtree| *subtree > oid).min();
    ahead.map_or(WalkSkip::End, |subtree| WalkSkip::To(subtree.clone()))
}

/// Returns a lower bound on the encoded size of a binding.
fn min_encoded_size(binding: &AnswerBinding) -> usize {
    let value = match &binding.value {
        Ok(Value::OctetString(octets) | Value::Opaque(octets)) => octets.len(),
        Ok(Value::ObjectId(object)) => object.as_arcs().len(),
        _ => 0,
    };
    binding.object.as_arcs().len() + value + 5
}
