//! Get, GetNext and GetBulk (RFC 1157 §4.1.2, §4.1.3; RFC 3416 §4.2.1 to §4.2.3).

use std::collections::HashMap;
use std::time::Duration;

use fencelab_wire::snmp::{Oid, Pdu, PduKind, Value, Version};

use crate::face::Context;
use crate::face::exchange::Exchange;
use crate::fault::Op;
use crate::plant::{Plant, Power};
use crate::protocol::snmp::agent::{Asker, SnmpAgent};
use crate::protocol::snmp::described::SnmpFace;
use crate::protocol::snmp::described::{Access, Cell, Content, Failure, Object, Shows, Table};

/// One binding of an answer that is being built.
#[derive(Clone, Debug)]
pub(super) struct Said {
    pub(super) object: Oid,
    /// The row that it is about, if there is one.
    pub(super) row: Option<usize>,
    pub(super) value: Result<Value, Failure>,
}

impl SnmpFace {
    /// Returns what a request that only reads is about. The endpoint and the guard both ask this.
    pub(crate) fn query_op(&self, pdu: &Pdu) -> Op {
        let row = |object: &Oid| match pdu.kind {
            PduKind::Get => self.table.find(object),
            PduKind::GetNext | PduKind::GetBulk => Some(self.table.after(object)),
            _ => None,
        };
        let about_power =
            |object: &Oid| match row(object).and_then(|row| self.table.row(row)).map(|row| &row.cell) {
                Some(Cell::Described { object, .. }) => {
                    self.objects.get(*object).is_some_and(Object::tells_power)
                }
                _ => false,
            };
        if pdu.bindings.iter().any(|binding| about_power(&binding.object)) { Op::Status } else { Op::Other }
    }
}

impl SnmpAgent {
    /// Returns the kind of a request, such as whether it reads the power of a plug.
    pub(super) fn op(&self, pdu: &Pdu, plant: &Plant) -> Op {
        if pdu.kind == PduKind::Set { self.set_op(pdu, plant) } else { self.spec.query_op(pdu) }
    }

    /// Returns the bindings of the answer, or `None` if a rule suppresses it.
    pub(super) fn answer_bindings(
        &mut self,
        spec: &SnmpFace,
        asker: Asker<'_>,
        pdu: &Pdu,
        max_size: usize,
        context: &mut Context<'_>,
        exchange: &mut Exchange,
    ) -> Option<Vec<Said>> {
        if pdu.kind == PduKind::Set {
            return self.write(spec, asker, pdu, context, exchange);
        }
        let mut said = self.read(exchange.now, spec, asker, pdu, max_size, context.plant);
        if !spec.rules.is_empty() && !self.obey(spec, pdu, &mut said, context, exchange) {
            return None;
        }
        for lie in exchange.lies(context) {
            self.tell(spec, &lie, context.plant, &mut said);
        }
        Some(said)
    }

    fn read(
        &self,
        now: Duration,
        spec: &SnmpFace,
        asker: Asker<'_>,
        pdu: &Pdu,
        max_size: usize,
        plant: &Plant,
    ) -> Vec<Said> {
        let asked = pdu.bindings.iter().map(|binding| &binding.object);
        match pdu.kind {
            PduKind::Get => asked.map(|object| self.get(now, spec, asker, object, plant)).collect(),
            PduKind::GetNext => asked
                .map(|object| {
                    let from = spec.table.after(object);
                    self.step(now, spec, asker, object, from, plant)
                })
                .collect(),
            PduKind::GetBulk => self.bulk(now, spec, asker, pdu, max_size, plant),
            _ => Vec::new(),
        }
    }

    fn get(&self, now: Duration, spec: &SnmpFace, asker: Asker<'_>, object: &Oid, plant: &Plant) -> Said {
        let row = spec.table.find(object).filter(|row| is_seen(&spec.table, *row, asker));
        let value = row.and_then(|row| self.value(now, row, plant));
        let value = value.ok_or_else(|| missing(spec, object));
        Said { object: object.clone(), row, value }
    }

    /// Returns the next instance that the sender may see, from a row on.
    fn step(
        &self,
        now: Duration,
        spec: &SnmpFace,
        asker: Asker<'_>,
        object: &Oid,
        from: usize,
        plant: &Plant,
    ) -> Said {
        let found = next_seen(&spec.table, from, asker).and_then(|index| {
            let row = spec.table.row(index)?;
            Some((index, row.oid.clone(), self.value(now, index, plant)?))
        });
        match found {
            Some((index, object, value)) => Said { object, row: Some(index), value: Ok(value) },
            None => Said { object: object.clone(), row: None, value: Err(Failure::EndOfMibView) },
        }
    }

    fn bulk(
        &self,
        now: Duration,
        spec: &SnmpFace,
        asker: Asker<'_>,
        pdu: &Pdu,
        max_size: usize,
        plant: &Plant,
    ) -> Vec<Said> {
        let once = pdu.non_repeaters().min(pdu.bindings.len());
        let (once, repeated) = pdu.bindings.split_at(once);
        let mut said: Vec<Said> = once
            .iter()
            .map(|binding| {
                let from = spec.table.after(&binding.object);
                self.step(now, spec, asker, &binding.object, from, plant)
            })
            .collect();
        let mut size: usize = said.iter().map(least_size).sum();
        // The position of each column: its last name, and the row to continue from.
        let mut columns: Vec<(Oid, usize)> = repeated
            .iter()
            .map(|binding| (binding.object.clone(), spec.table.after(&binding.object)))
            .collect();
        for _ in 0..pdu.max_repetitions() {
            let mut is_end = true;
            for (name, from) in &mut columns {
                let next = self.step(now, spec, asker, name, *from, plant);
                size += least_size(&next);
                is_end &= next.row.is_none();
                *from = next.row.map_or(spec.table.rows().len(), |row| row + 1);
                name.clone_from(&next.object);
                said.push(next);
            }
            // The codec cuts off what does not fit. The answer ends with the first row in which all columns
            // have ended.
            if is_end || size > max_size {
                break;
            }
        }
        said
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
        Cell::Recorded => row.value.clone(),
        Cell::Kept => written.get(&index).unwrap_or(&row.value).clone(),
        Cell::UpTime => Value::TimeTicks(ticks(now.saturating_sub(started))),
        Cell::Described { object, plugs, .. } => {
            if let (Some(Object { watts: Some(unit), kind, .. }), [plug]) =
                (spec.objects.get(*object), &**plugs)
            {
                let watts = plant.plugs().get(*plug)?.watts();
                return Some(kind.of_number((f64::from(watts) / unit).round() as i64));
            }
            match spec.objects.get(*object).map(|object| &object.content) {
                Some(Content::Power(shows)) => {
                    let plug = plugs.first().copied().unwrap_or_default();
                    code(shows, plant, plug)
                }
                Some(Content::Each(each)) => {
                    let powers = plugs.iter().map(|plug| power(plant, *plug));
                    Value::OctetString(each.text(powers).into_bytes())
                }
                Some(Content::Fixed) | None => written.get(&index).unwrap_or(&row.value).clone(),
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
    let Cell::Described { object, plugs, .. } = &spec.table.row(index)?.cell else { return None };
    match &spec.objects.get(*object)?.content {
        Content::Power(shows) => {
            let power = power_of(*plugs.first()?)?;
            Some(if power == Power::On { shows.on.clone() } else { shows.off.clone() })
        }
        Content::Each(each) => {
            let powers: Option<Vec<Power>> = plugs.iter().map(|plug| power_of(*plug)).collect();
            Some(Value::OctetString(each.text(powers?.into_iter()).into_bytes()))
        }
        Content::Fixed => None,
    }
}

/// Returns a value with this number instead of the power codes. It has the object's type, and in a string it
/// stands for each plug.
pub(super) fn number_in_place(spec: &SnmpFace, index: usize, number: i64) -> Option<Value> {
    let Cell::Described { object, plugs, .. } = &spec.table.row(index)?.cell else { return None };
    let object = spec.objects.get(*object)?;
    match &object.content {
        Content::Power(_) => Some(object.kind.of_number(number)),
        Content::Each(each) => {
            let elements = vec![number.to_string(); plugs.len()];
            Some(Value::OctetString(elements.join(&each.separator).into_bytes()))
        }
        Content::Fixed => None,
    }
}

fn ticks(time: Duration) -> u32 {
    // It wraps after 497 days (RFC 2578 §7.1.8).
    u32::try_from((time.as_millis() / 10) & u128::from(u32::MAX)).unwrap_or_default()
}

pub(super) fn power(plant: &Plant, plug: usize) -> Power {
    plant.plugs().get(plug).map_or(Power::Off, crate::plant::Plug::power)
}

fn code(shows: &Shows, plant: &Plant, plug: usize) -> Value {
    let turning = |code: &Option<Value>| {
        let turns = plant.plugs().get(plug).is_some_and(crate::plant::Plug::is_turning);
        code.clone().filter(|_| turns)
    };
    match power(plant, plug) {
        Power::On => turning(&shows.turning_off).unwrap_or_else(|| shows.on.clone()),
        Power::Off => turning(&shows.turning_on).unwrap_or_else(|| shows.off.clone()),
    }
}

/// Returns the failure for an instance that does not exist.
pub(super) fn missing(spec: &SnmpFace, object: &Oid) -> Failure {
    spec.errors.no_such.unwrap_or_else(|| {
        if spec.table.has_object_of(object) { Failure::NoSuchInstance } else { Failure::NoSuchObject }
    })
}

/// Returns whether the sender may see a row. v1 has no Counter64 (RFC 3584 §4.2.2.1).
pub(super) fn is_seen(table: &Table, row: usize, asker: Asker<'_>) -> bool {
    let Some(row) = table.row(row) else { return false };
    let is_known = asker.version != Version::V1 || !matches!(row.value, Value::Counter64(_));
    is_known && asker.access.sees(&row.oid)
}

/// Returns the first row from `from` on that the sender may see. Hidden subtrees are skipped as a whole.
fn next_seen(table: &Table, mut from: usize, asker: Asker<'_>) -> Option<usize> {
    loop {
        let row = table.row(from)?;
        if is_seen(table, from, asker) {
            return Some(from);
        }
        from = match leap(asker.access, &row.oid) {
            Leap::Step => from + 1,
            Leap::To(oid) => table.rows().partition_point(|row| row.oid < oid).max(from + 1),
            Leap::End => return None,
        };
    }
}

/// The place at which a walk continues after a row that the sender may not see.
enum Leap {
    /// To the next row.
    Step,
    /// To the first row that is not before this.
    To(Oid),
    /// There is nothing more.
    End,
}

fn leap(access: &Access, oid: &Oid) -> Leap {
    if let Some(hidden) = access.hides.iter().find(|subtree| oid.starts_with(subtree)) {
        // The first identifier after a subtree is its root with the last arc incremented.
        let mut arcs = hidden.as_arcs().to_vec();
        while let Some(last) = arcs.pop() {
            if let Some(next) = last.checked_add(1) {
                arcs.push(next);
                return Leap::To(Oid::from(arcs));
            }
        }
        return Leap::End;
    }
    if access.view.is_empty() || access.view.iter().any(|subtree| oid.starts_with(subtree)) {
        return Leap::Step;
    }
    let ahead = access.view.iter().filter(|subtree| *subtree > oid).min();
    ahead.map_or(Leap::End, |subtree| Leap::To(subtree.clone()))
}

/// Returns a lower bound on the encoded size of a binding.
fn least_size(said: &Said) -> usize {
    let value = match &said.value {
        Ok(Value::OctetString(octets) | Value::Opaque(octets)) => octets.len(),
        Ok(Value::ObjectId(object)) => object.as_arcs().len(),
        _ => 0,
    };
    said.object.as_arcs().len() + value + 5
}
