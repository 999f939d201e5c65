//! Finds the object that takes orders, and what it returns when it is read.

use std::collections::BTreeMap;

use crate::error::LearnError;
use crate::follow::{AcceptedOrder, OrderEffect};
use crate::note::{Certainty, LearnNote};
use crate::snmp::columns;
use crate::snmp::columns::PlugNumbering;
use crate::snmp::index::{OidTemplate, TemplateArc, TemplateFit};
use crate::snmp::model::{ControlObject, ControlReadback, FieldLocation, SnmpPlug, StatusObject};
use crate::snmp::read::{SnmpEvidence, SnmpField};
use crate::story::{ActionGoal, EvidenceLine};

/// Finds the object that orders are written to, and what each value does.
pub(crate) fn control(
    read: &SnmpEvidence,
    naming: &PlugNumbering,
    orders: &[AcceptedOrder<SnmpField>],
    status: &StatusObject,
    notes: &mut Vec<LearnNote>,
) -> Result<ControlObject, LearnError> {
    // Start from the clearest order: one whose action wrote nothing else, and preferably an off.
    let Some(base) = orders.iter().min_by_key(|order| (!order.alone, order.effect != OrderEffect::Off))
    else {
        return Err(no_order(read));
    };
    let mut fields: BTreeMap<String, Vec<SnmpField>> = BTreeMap::new();
    for order in orders {
        fields.entry(order.plug.clone()).or_default().push(order.field.clone());
    }
    let pairs = columns::gather(&(base.plug.clone(), base.field.clone()), &fields);
    let fit = place(read, naming, base, &pairs, status)?;
    let location = FieldLocation { template: fit.template.clone(), parted: base.field.part.is_some() };
    let is_control_field =
        |plug: &str, field: &SnmpField| location.field(&naming.numbers(plug)).as_ref() == Some(field);

    let mut codes_by_effect: BTreeMap<OrderEffect, Vec<(String, EvidenceLine)>> = BTreeMap::new();
    let mut others: Vec<&AcceptedOrder<SnmpField>> = Vec::new();
    for order in orders {
        if !is_control_field(&order.plug, &order.field) {
            others.push(order);
            continue;
        }
        let codes = codes_by_effect.entry(order.effect).or_default();
        if !codes.iter().any(|(code, _)| *code == order.value) {
            codes.push((order.value.clone(), order.place.clone()));
        }
    }
    refuse_toggle(&codes_by_effect, &fit.template)?;
    // If a reboot sent only the value for off, that value is an off. The device did not switch the plug on
    // again by itself.
    let on_off_codes: Vec<String> = [OrderEffect::On, OrderEffect::Off]
        .iter()
        .filter_map(|effect| codes_by_effect.get(effect))
        .flatten()
        .map(|(code, _)| code.clone())
        .collect();
    if let Some(cycle) = codes_by_effect.get_mut(&OrderEffect::Cycle) {
        cycle.retain(|(code, _)| !on_off_codes.contains(code));
    }
    codes_by_effect.retain(|_, codes| !codes.is_empty());

    let mut doubts = fit.doubts.clone();
    if !fit.certain && doubts.is_empty() {
        doubts.push("only one plug was recorded".to_owned());
    }
    let certainty = if doubts.is_empty() { Certainty::Certain } else { Certainty::Likely };
    let control = ControlObject {
        accepts: accepted_values(read, &location, &codes_by_effect),
        location,
        orders: codes_by_effect,
        value: None,
        certainty,
        doubt: doubts.join("; "),
    };
    note(&control, &others, notes);
    Ok(control)
}

fn no_order(read: &SnmpEvidence) -> LearnError {
    let acts = || read.story.iter().flat_map(|recording| &recording.acts);
    let moving =
        acts().find(|act| act.plug.is_some() && matches!(act.goal, ActionGoal::Power(_) | ActionGoal::Cycle));
    match moving.or(acts().find(|act| act.plug.is_some())) {
        Some(act) => {
            LearnError::NoOrder { plug: act.plug.clone().unwrap_or_default(), place: act.place.clone() }
        }
        None => LearnError::NoMarks,
    }
}

/// Finds where the plug's number is in the control object. One plug alone says little, so the index of the
/// status object is used then.
fn place(
    read: &SnmpEvidence,
    naming: &PlugNumbering,
    base: &AcceptedOrder<SnmpField>,
    pairs: &[(String, SnmpField)],
    status: &StatusObject,
) -> Result<TemplateFit, LearnError> {
    // If orders go to the status object, its template and its certainty apply to them, too.
    let is_status_field = |(plug, field): &(String, SnmpField)| {
        status.location.field(&naming.numbers(plug)).as_ref() == Some(field)
    };
    if status.location.template.first_place().is_some() && pairs.iter().all(is_status_field) {
        let certain = status.certainty == Certainty::Certain;
        let doubts = if certain { vec![] } else { vec![status.doubt.clone()] };
        return Ok(TemplateFit { template: status.location.template.clone(), certain, doubts });
    }
    if pairs.len() == 1 {
        let numbers = naming.numbers(&base.plug);
        let arcs = columns::arcs(&base.field);
        if status.location.parted == base.field.part.is_some()
            && let Some((template, exact)) = transplant(&status.location.template, &arcs, &numbers)
        {
            let certain = status.certainty == Certainty::Certain && status.location.template == template;
            let doubt = if exact {
                "only one plug was switched, so the plug number is assumed to \
                 have the same position as in the status OID"
            } else {
                "only one plug was switched, and this OID has a different number where the status \
                 OID has the plug number; both are assumed to increase together"
            };
            let doubts = if certain { vec![] } else { vec![doubt.to_owned()] };
            return Ok(TemplateFit { template, certain, doubts });
        }
        // The status object has no arc for the plug, so the control object needs none.
        if status.location.template.first_place().is_none() {
            let template = OidTemplate { arcs: arcs.into_iter().map(TemplateArc::Fixed).collect() };
            return Ok(TemplateFit { template, certain: false, doubts: vec![] });
        }
    }
    columns::fit(naming, pairs, &read.table).map_err(|why| LearnError::NoPlace {
        plug: base.plug.clone(),
        object: base.field.object.to_string(),
        why,
        place: base.place.clone(),
    })
}

/// Applies the status template to another object, aligning the two at their ends. Also returns whether the
/// offsets are exactly those of the status. They may differ by a little, for a control table that counts from
/// another start.
fn transplant(status: &OidTemplate, arcs: &[u32], numbers: &[u32]) -> Option<(OidTemplate, bool)> {
    const OFFSET_DIFFERENCE_MAX: i64 = 2;
    let shift = i64::try_from(arcs.len()).ok()? - i64::try_from(status.arcs.len()).ok()?;
    let mut template = OidTemplate { arcs: arcs.iter().copied().map(TemplateArc::Fixed).collect() };
    let mut has_number = false;
    let mut exact = true;
    for (at, arc) in status.arcs.iter().enumerate() {
        let TemplateArc::Number { number_index, offset } = *arc else { continue };
        let at = usize::try_from(i64::try_from(at).ok()? + shift).ok()?;
        let found = i64::from(*arcs.get(at)?) - i64::from(*numbers.get(number_index)?);
        if (found - offset).abs() > OFFSET_DIFFERENCE_MAX {
            return None;
        }
        exact &= found == offset;
        *template.arcs.get_mut(at)? = TemplateArc::Number { number_index, offset: found };
        has_number = true;
    }
    (has_number && template.instance(numbers).as_deref() == Some(arcs)).then_some((template, exact))
}

/// Fails if one value switches both off and on.
fn refuse_toggle(
    codes_by_effect: &BTreeMap<OrderEffect, Vec<(String, EvidenceLine)>>,
    template: &OidTemplate,
) -> Result<(), LearnError> {
    for (off, off_place) in codes_by_effect.get(&OrderEffect::Off).into_iter().flatten() {
        for (on, on_place) in codes_by_effect.get(&OrderEffect::On).into_iter().flatten() {
            if on == off {
                return Err(LearnError::Toggles {
                    request: format!("{} = {on}", template.describe()),
                    off: off_place.clone(),
                    on: on_place.clone(),
                });
            }
        }
    }
    Ok(())
}

/// The maximum count of numbers in a name.
const NUMBERS_MAX: usize = 16;

/// Returns the values that were accepted outside any action that shows their effect.
fn accepted_values(
    read: &SnmpEvidence,
    location: &FieldLocation,
    codes_by_effect: &BTreeMap<OrderEffect, Vec<(String, EvidenceLine)>>,
) -> Vec<(String, EvidenceLine)> {
    let mut accepts: Vec<(String, EvidenceLine)> = Vec::new();
    let writes =
        read.story.iter().flat_map(|recording| &recording.exchanges).filter(|exchange| exchange.accepted);
    for exchange in writes {
        for (field, value) in &exchange.wrote {
            let is_control_field = field.part.is_some() == location.parted
                && location.template.read(&columns::arcs(field), NUMBERS_MAX).is_some();
            let known = codes_by_effect.values().flatten().chain(&accepts).any(|(code, _)| code == value);
            if is_control_field && !known {
                accepts.push((value.clone(), exchange.place.clone()));
            }
        }
    }
    accepts
}

fn note(control: &ControlObject, others: &[&AcceptedOrder<SnmpField>], notes: &mut Vec<LearnNote>) {
    let object = control.location.template.describe();
    for (effect, codes) in &control.orders {
        for (code, place) in codes {
            let mut text = format!("writing {code} to {object} {}", effect.describe());
            if !control.doubt.is_empty() {
                text.push_str(&format!(" ({})", control.doubt));
            }
            notes.push(LearnNote::new(control.certainty, "orders", text).with_evidence([place]));
        }
    }
    for effect in [OrderEffect::Off, OrderEffect::On] {
        if !control.orders.contains_key(&effect) {
            let text =
                format!("no power {} was recorded, so the draft does not support that action", effect.name());
            notes.push(LearnNote::new(Certainty::Unknown, "orders", text));
        }
    }
    for (code, place) in &control.accepts {
        let text = format!("{object} accepts {code}, but the recordings do not show what that value does");
        notes.push(LearnNote::new(Certainty::Unknown, "orders", text).with_evidence([place]));
    }
    for order in others {
        let text = format!(
            "the agent also wrote {} to {} to switch plug {} {}, for an unknown reason",
            order.value,
            order.field.object,
            order.plug,
            order.effect.name()
        );
        notes.push(LearnNote::new(Certainty::Unknown, "orders", text).with_evidence([&order.place]));
    }
}

/// Returns the error for orders whose dependence on the plug cannot be described.
pub(crate) fn no_place(control: &ControlObject, why: String) -> LearnError {
    let place = control.orders.values().flatten().map(|(_, place)| place.clone()).next();
    LearnError::NoPlace {
        plug: "N".to_owned(),
        object: control.location.template.describe(),
        why,
        place: place.unwrap_or_else(|| EvidenceLine { file: "".into(), line: 0 }),
    }
}

/// Finds what the control object returns when it is read, if it does not report power.
pub(crate) fn readback(
    read: &SnmpEvidence,
    status: &[StatusObject],
    plugs: &[SnmpPlug],
    control: &mut ControlObject,
    notes: &mut Vec<LearnNote>,
) {
    if status.iter().any(|status| status.location == control.location) || control.location.parted {
        return;
    }
    let seen: Vec<_> = plugs
        .iter()
        .filter_map(|plug| read.table.objects.get(&control.location.field(&plug.numbers)?.object))
        .collect();
    let object = control.location.template.describe();
    let codes: std::collections::BTreeSet<String> =
        seen.iter().map(|seen| crate::snmp::read::code(&seen.first)).collect();
    let places = || seen.iter().map(|seen| &seen.place);
    match codes.iter().collect::<Vec<_>>().as_slice() {
        [] => {
            let text = format!(
                "the recordings do not show what reading {object} returns; \
                    the draft returns the last power command"
            );
            control.value = Some(ControlReadback::Last);
            notes.push(LearnNote::new(Certainty::Unknown, "read-back", text));
        }
        [code] if !seen.iter().any(|seen| seen.changed) => {
            control.value = Some(ControlReadback::Same((*code).clone()));
            let text = format!("{object} always shows {code}");
            notes.push(LearnNote::new(Certainty::Likely, "read-back", text).with_evidence(places()));
        }
        _ => {
            control.value = Some(ControlReadback::Last);
            let text = format!(
                "{object} does not change with the power state; the draft \
                returns the last value that was written"
            );
            notes.push(LearnNote::new(Certainty::Likely, "read-back", text).with_evidence(places()));
        }
    }
}
