//! Set (RFC 1157 §4.1.5, RFC 3416 §4.2.5), which applies all bindings or none.

use fencelab_wire::snmp::{Binding, ErrorStatus, Pdu, Value};

use crate::face::FaceContext;
use crate::face::control::OrderHandling;
use crate::face::exchange::RequestProgress;
use crate::fault::FalseReport;
use crate::fault::RequestKind;
use crate::plant::{Plant, Power, PowerCommand};
use crate::protocol::snmp::agent::alter::RuleResult;
use crate::protocol::snmp::agent::read::{AnswerBinding, is_visible, missing, power};
use crate::protocol::snmp::agent::{SnmpAgent, SnmpRequester};
use crate::protocol::snmp::described::SnmpFace;
use crate::protocol::snmp::described::{ObjectContent, PowerString, SnmpFailure, SnmpObject, ValueSource};

/// The effect of one binding of a Set: orders for plugs, and a value to store.
#[derive(Debug, Default)]
struct WriteEffect {
    orders: Vec<(usize, PowerCommand)>,
    keep: Option<Value>,
}

/// An effect that has passed the checks, with its row and the rule's handling of its orders.
struct PlannedWrite {
    row: Option<usize>,
    effect: WriteEffect,
    handling: OrderHandling,
}

impl SnmpAgent {
    /// Carries out a Set. Returns the bindings of the answer, or `None` if a rule suppresses it.
    pub(super) fn write(
        &mut self,
        spec: &SnmpFace,
        requester: SnmpRequester<'_>,
        pdu: &Pdu,
        context: &mut FaceContext<'_>,
        progress: &mut RequestProgress,
    ) -> Option<Vec<AnswerBinding>> {
        let lies = progress.lies(context);
        let is_absent = lies.iter().any(|lie| matches!(lie, FalseReport::Absent));

        // First check each binding and apply the rules to it, without changing anything.
        let mut answers = Vec::new();
        let mut planned = Vec::new();
        let mut is_answered = true;
        for binding in &pdu.bindings {
            let row = spec.table.find(&binding.object).filter(|row| is_visible(&spec.table, *row, requester));
            let recorded = self.recorded_status(binding);
            let checked = match recorded {
                _ if is_absent && progress.op != RequestKind::Other => Err(SnmpFailure::NoSuchInstance),
                Some(status) if status.is_ok() => {
                    Ok(WriteEffect { orders: Vec::new(), keep: Some(binding.value.clone()) })
                }
                Some(status) => Err(SnmpFailure::Error(status)),
                None => check(spec, requester, binding, row, context.plant),
            };
            let mut plan =
                PlannedWrite { row, effect: WriteEffect::default(), handling: OrderHandling::default() };
            let mut answer =
                AnswerBinding { object: binding.object.clone(), row, value: Ok(binding.value.clone()) };
            match checked {
                Ok(effect) => plan.effect = effect,
                Err(failure) => answer.value = Err(failure),
            }
            if !spec.rules.is_empty() && recorded.is_none() {
                match self.rule_for(spec, pdu, &mut answer, Some(&binding.value), context, progress) {
                    RuleResult::None => {}
                    RuleResult::Rule { handling, moves, is_silent } => {
                        plan.handling = handling;
                        is_answered &= !is_silent;
                        if is_silent || answer.value.is_err() {
                            plan.effect = WriteEffect::default();
                        }
                        if let Some(command) = moves {
                            plan.effect.orders =
                                plugs(spec, row).iter().map(|plug| (*plug, command)).collect();
                        }
                    }
                }
            }
            answers.push(answer);
            planned.push(plan);
        }

        let fails = answers.iter().any(|answer| answer.value.is_err());
        self.tell_job(pdu, !fails && is_answered, progress, context);
        for plan in planned {
            // A plug that a rule switches regardless of its answer is always switched. The rest is applied
            // only if all of it can be.
            let moves_anyway = plan.handling.moves();
            if (fails || !is_answered) && !moves_anyway {
                continue;
            }
            for (plug, command) in plan.effect.orders {
                let order = RequestKind::Command(command);
                if !fails {
                    context.rules.note_order(progress.now, order, plug);
                }
                progress.switch_as(order, plug, command, plan.handling, context);
            }
            if !fails
                && let Some(row) = plan.row
                && let Some(value) = plan.effect.keep
            {
                // The name of an outlet is stored in every table that repeats it.
                self.written
                    .extend(self.spec.same_names(row).into_iter().map(|other| (other, value.clone())));
                self.written.insert(row, value);
            }
        }
        is_answered.then_some(answers)
    }

    /// Returns the kind of a Set, for the scope of faults.
    ///
    /// The first order in it decides. Without any, it is still `Control` if it writes a wrong value to an
    /// object that switches, or a string of all plugs that changes none.
    pub(super) fn set_op(&self, pdu: &Pdu, plant: &Plant) -> RequestKind {
        let table = &self.spec.table;
        let mut op = RequestKind::Other;
        for binding in &pdu.bindings {
            let Some(row) = table.find(&binding.object).and_then(|index| table.row(index)) else { continue };
            let ValueSource::Described { object, plugs, .. } = &row.cell else { continue };
            let Some(object) = self.spec.objects.get(*object).filter(|object| object.moves_power()) else {
                continue;
            };
            match write_effect(object, plugs, &binding.value, plant) {
                Ok(effect) => match effect.orders.first() {
                    Some((_, command)) => return RequestKind::Command(*command),
                    // The value is accepted, but switches nothing.
                    None if matches!(object.content, ObjectContent::Each(_)) => op = RequestKind::Control,
                    None => {}
                },
                Err(_) => op = RequestKind::Control,
            }
        }
        op
    }
}

fn plugs(spec: &SnmpFace, row: Option<usize>) -> &[usize] {
    match row.and_then(|row| spec.table.row(row)).map(|row| &row.cell) {
        Some(ValueSource::Described { plugs, .. }) => plugs,
        _ => &[],
    }
}

/// Checks that a binding can be written, in the order of RFC 3416 §4.2.5, and returns its effect.
fn check(
    spec: &SnmpFace,
    requester: SnmpRequester<'_>,
    binding: &Binding,
    row: Option<usize>,
    plant: &Plant,
) -> Result<WriteEffect, SnmpFailure> {
    if !requester.access.write {
        return Err(spec.errors.no_access.unwrap_or(SnmpFailure::Error(ErrorStatus::NO_ACCESS)));
    }
    let row = row.and_then(|row| spec.table.row(row));
    let row = row.ok_or_else(|| missing(spec, &binding.object))?;
    let read_only = || spec.errors.read_only.unwrap_or(SnmpFailure::Error(ErrorStatus::NOT_WRITABLE));
    if row.cell == ValueSource::Kept {
        let has_same_type = binding.value.tag() == row.value.tag();
        let keep = Some(binding.value.clone());
        return if has_same_type {
            Ok(WriteEffect { keep, ..WriteEffect::default() })
        } else {
            Err(SnmpFailure::Error(ErrorStatus::WRONG_TYPE))
        };
    }
    let ValueSource::Described { object, plugs, .. } = &row.cell else { return Err(read_only()) };
    let object = spec.objects.get(*object).filter(|object| object.takes_writes()).ok_or_else(read_only)?;
    write_effect(object, plugs, &binding.value, plant).map_err(|failure| {
        match (failure, spec.errors.wrong_value) {
            (SnmpFailure::Error(ErrorStatus::WRONG_VALUE), Some(replacement)) => replacement,
            _ => failure,
        }
    })
}

/// Returns the effect of writing a value.
fn write_effect(
    object: &SnmpObject,
    plugs: &[usize],
    value: &Value,
    plant: &Plant,
) -> Result<WriteEffect, SnmpFailure> {
    if !object.kind.fits(value) {
        return Err(SnmpFailure::Error(ErrorStatus::WRONG_TYPE));
    }
    let wrong = SnmpFailure::Error(ErrorStatus::WRONG_VALUE);
    if let ObjectContent::Each(each) = &object.content {
        let orders = changes(each, plugs, value, plant).ok_or(wrong)?;
        return Ok(WriteEffect { orders, keep: None });
    }
    let keep = object.writable.then(|| value.clone());
    if let Some((_, command)) = object.orders.iter().find(|(known, _)| known == value) {
        let orders = plugs.iter().map(|plug| (*plug, *command)).collect();
        return Ok(WriteEffect { orders, keep });
    }
    let takes_any = object.writable && object.orders.is_empty() && object.accepts.is_empty();
    if takes_any || object.accepts.contains(value) {
        return Ok(WriteEffect { orders: Vec::new(), keep });
    }
    Err(wrong)
}

/// Returns the orders in a string of all plugs, which are those whose element differs from their power.
/// Returns `None` if the value is not such a string.
fn changes(
    each: &PowerString,
    plugs: &[usize],
    value: &Value,
    plant: &Plant,
) -> Option<Vec<(usize, PowerCommand)>> {
    let Value::OctetString(octets) = value else { return None };
    let elements = each.elements(std::str::from_utf8(octets).ok()?);
    if elements.len() != plugs.len() {
        return None;
    }
    let mut orders = Vec::new();
    for (plug, element) in plugs.iter().zip(elements) {
        let (wanted, command) = match element {
            element if element == each.on => (Power::On, PowerCommand::On),
            element if element == each.off => (Power::Off, PowerCommand::Off),
            _ => return None,
        };
        if power(plant, *plug) != wanted {
            orders.push((*plug, command));
        }
    }
    Some(orders)
}
