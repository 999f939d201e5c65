//! Set (RFC 1157 §4.1.5, RFC 3416 §4.2.5), which applies all bindings or none.

use fencelab_wire::snmp::{Binding, ErrorStatus, Pdu, Value};

use crate::face::Context;
use crate::face::control::{Doing, Lie};
use crate::face::exchange::Exchange;
use crate::fault::Op;
use crate::plant::{Command, Plant, Power};
use crate::protocol::snmp::agent::alter::Verdict;
use crate::protocol::snmp::agent::read::{Said, is_seen, missing, power};
use crate::protocol::snmp::agent::{Asker, SnmpAgent};
use crate::protocol::snmp::described::SnmpFace;
use crate::protocol::snmp::described::{Cell, Content, Each, Failure, Object};

/// The effect of one binding of a Set: orders for plugs, and a value to store.
#[derive(Debug, Default)]
struct Deed {
    orders: Vec<(usize, Command)>,
    keep: Option<Value>,
}

/// An effect that has passed the checks, with its row and the rule's handling of its orders.
struct Planned {
    row: Option<usize>,
    deed: Deed,
    doing: Doing,
}

impl SnmpAgent {
    /// Carries out a Set. Returns the bindings of the answer, or `None` if a rule suppresses it.
    pub(super) fn write(
        &mut self,
        spec: &SnmpFace,
        asker: Asker<'_>,
        pdu: &Pdu,
        context: &mut Context<'_>,
        exchange: &mut Exchange,
    ) -> Option<Vec<Said>> {
        let lies = exchange.lies(context);
        let is_absent = lies.iter().any(|lie| matches!(lie, Lie::Absent));
        let mut said = Vec::new();
        let mut planned = Vec::new();
        let mut is_answered = true;
        for binding in &pdu.bindings {
            let row = spec.table.find(&binding.object).filter(|row| is_seen(&spec.table, *row, asker));
            let checked = if is_absent && exchange.op != Op::Other {
                Err(Failure::NoSuchInstance)
            } else {
                check(spec, asker, binding, row, context.plant)
            };
            let mut plan = Planned { row, deed: Deed::default(), doing: Doing::default() };
            let mut one = Said { object: binding.object.clone(), row, value: Ok(binding.value.clone()) };
            match checked {
                Ok(deed) => plan.deed = deed,
                Err(failure) => one.value = Err(failure),
            }
            if !spec.rules.is_empty() {
                match self.rule_for(spec, pdu, &mut one, Some(&binding.value), context, exchange) {
                    Verdict::None => {}
                    Verdict::Rule { doing, moves, is_silent } => {
                        plan.doing = doing;
                        is_answered &= !is_silent;
                        if is_silent || one.value.is_err() {
                            plan.deed = Deed::default();
                        }
                        if let Some(command) = moves {
                            plan.deed.orders = plugs(spec, row).iter().map(|plug| (*plug, command)).collect();
                        }
                    }
                }
            }
            said.push(one);
            planned.push(plan);
        }
        let fails = said.iter().any(|one| one.value.is_err());
        for plan in planned {
            // A plug that a rule switches regardless of its answer is always switched. The rest is applied
            // only if all of it can be.
            let moves_anyway = plan.doing.moves();
            if (fails || !is_answered) && !moves_anyway {
                continue;
            }
            for (plug, command) in plan.deed.orders {
                let order = Op::Command(command);
                if !fails {
                    context.rules.acknowledged(exchange.now, order, plug);
                }
                exchange.switch_as(order, plug, command, plan.doing, context);
            }
            if let (Some(row), Some(value), false) = (plan.row, plan.deed.keep, fails) {
                self.written
                    .extend(self.spec.same_names(row).into_iter().map(|other| (other, value.clone())));
                self.written.insert(row, value);
            }
        }
        is_answered.then_some(said)
    }

    /// Returns the kind of a Set, for the scope of faults.
    pub(super) fn set_op(&self, pdu: &Pdu, plant: &Plant) -> Op {
        let table = &self.spec.table;
        let mut op = Op::Other;
        for binding in &pdu.bindings {
            let Some(row) = table.find(&binding.object).and_then(|index| table.row(index)) else { continue };
            let Cell::Described { object, plugs, .. } = &row.cell else { continue };
            let Some(object) = self.spec.objects.get(*object).filter(|object| object.moves_power()) else {
                continue;
            };
            match deed(object, plugs, &binding.value, plant) {
                Ok(deed) => match deed.orders.first() {
                    Some((_, command)) => return Op::Command(*command),
                    // The value is accepted but switches nothing: it is a string without changes, or one of
                    // `accepts`.
                    None if matches!(object.content, Content::Each(_)) => op = Op::Control,
                    None => {}
                },
                Err(_) => op = Op::Control,
            }
        }
        op
    }
}

fn plugs(spec: &SnmpFace, row: Option<usize>) -> &[usize] {
    match row.and_then(|row| spec.table.row(row)).map(|row| &row.cell) {
        Some(Cell::Described { plugs, .. }) => plugs,
        _ => &[],
    }
}

/// Checks that a binding can be written, in the order of RFC 3416 §4.2.5, and returns its effect.
fn check(
    spec: &SnmpFace,
    asker: Asker<'_>,
    binding: &Binding,
    row: Option<usize>,
    plant: &Plant,
) -> Result<Deed, Failure> {
    if !asker.access.write {
        return Err(spec.errors.no_access.unwrap_or(Failure::Error(ErrorStatus::NO_ACCESS)));
    }
    let row = row.and_then(|row| spec.table.row(row));
    let row = row.ok_or_else(|| missing(spec, &binding.object))?;
    let read_only = || spec.errors.read_only.unwrap_or(Failure::Error(ErrorStatus::NOT_WRITABLE));
    if row.cell == Cell::Kept {
        let is_fit = binding.value.tag() == row.value.tag();
        let keep = Some(binding.value.clone());
        return if is_fit {
            Ok(Deed { keep, ..Deed::default() })
        } else {
            Err(Failure::Error(ErrorStatus::WRONG_TYPE))
        };
    }
    let Cell::Described { object, plugs, .. } = &row.cell else { return Err(read_only()) };
    let object = spec.objects.get(*object).filter(|object| object.takes_writes()).ok_or_else(read_only)?;
    deed(object, plugs, &binding.value, plant).map_err(|failure| match (failure, spec.errors.wrong_value) {
        (Failure::Error(ErrorStatus::WRONG_VALUE), Some(own)) => own,
        _ => failure,
    })
}

/// Returns the effect of writing a value.
fn deed(object: &Object, plugs: &[usize], value: &Value, plant: &Plant) -> Result<Deed, Failure> {
    if !object.kind.fits(value) {
        return Err(Failure::Error(ErrorStatus::WRONG_TYPE));
    }
    let wrong = Failure::Error(ErrorStatus::WRONG_VALUE);
    if let Content::Each(each) = &object.content {
        let orders = changes(each, plugs, value, plant).ok_or(wrong)?;
        return Ok(Deed { orders, keep: None });
    }
    let keep = object.writable.then(|| value.clone());
    if let Some((_, command)) = object.orders.iter().find(|(known, _)| known == value) {
        let orders = plugs.iter().map(|plug| (*plug, *command)).collect();
        return Ok(Deed { orders, keep });
    }
    let takes_any = object.writable && object.orders.is_empty() && object.accepts.is_empty();
    if takes_any || object.accepts.contains(value) {
        return Ok(Deed { orders: Vec::new(), keep });
    }
    Err(wrong)
}

/// Returns the orders in a string of all plugs, which are those whose element differs from their power.
/// Returns `None` if the value is not such a string.
fn changes(each: &Each, plugs: &[usize], value: &Value, plant: &Plant) -> Option<Vec<(usize, Command)>> {
    let Value::OctetString(octets) = value else { return None };
    let elements = each.elements(std::str::from_utf8(octets).ok()?);
    if elements.len() != plugs.len() {
        return None;
    }
    let mut orders = Vec::new();
    for (plug, element) in plugs.iter().zip(elements) {
        let (wanted, command) = match element {
            element if element == each.on => (Power::On, Command::On),
            element if element == each.off => (Power::Off, Command::Off),
            _ => return None,
        };
        if power(plant, *plug) != wanted {
            orders.push((*plug, command));
        }
    }
    Some(orders)
}
