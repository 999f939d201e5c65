//! Finds the object that an agent reads for a plug's power, and its codes.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use fencelab_wire::snmp::{Oid, Value};

use crate::error::LearnError;
use crate::follow::{AcceptedOrder, PowerValues, ReadingIndex};
use crate::note::{Certainty, LearnNote};
use crate::snmp::ValuesByPlug;
use crate::snmp::columns;
use crate::snmp::columns::PlugNumbering;
use crate::snmp::index::{OidTemplate, TemplateArc, TemplateFit};
use crate::snmp::model::{FieldLocation, StatusObject};
use crate::snmp::read::{SnmpEvidence, SnmpField};
use fencelab_devices::Power;

/// The longest text that may be the code of a state.
const CODE_BYTES_MAX: usize = 16;

/// A field that follows a plug's power, and may be its status object.
struct StatusCandidate {
    plug: String,
    field: SnmpField,
    follows: PowerValues,
    /// Whether its codes are the same as those of the orders.
    like_orders: bool,
}

/// Finds the main status object, and how the plugs are numbered.
///
/// A follower is a field whose values follow the power of one plug. The followers are tried as the `base`,
/// the likeliest first. Each is paired with the most similar field of every other plug, and the first base
/// whose pairs have a common template wins.
pub(crate) fn primary(
    read: &SnmpEvidence,
    shown: &ValuesByPlug,
    orders: &[AcceptedOrder<SnmpField>],
    notes: &mut Vec<LearnNote>,
) -> Result<(PlugNumbering, StatusObject), LearnError> {
    // Prefer the fields that the agent asked for by name to those that it only came upon in a walk.
    let mut followers = followers(read, shown, orders, true);
    if followers.is_empty() {
        followers = self::followers(read, shown, orders, false);
    }
    let mut failed = None;
    for base in &followers {
        let pairs =
            columns::gather(&(base.plug.clone(), base.field.clone()), &candidates(&followers, shown, base));
        let (naming, fit) = match columns::name(&pairs, &read.table) {
            Ok(named) => named,
            Err(why) if pairs.len() == 1 => {
                let text = format!(
                    "only plug {} was recorded, which does not show how {} depends on the plug \
                     ({why}), so the draft has only this plug; record the status of a second plug",
                    base.plug, base.field.object
                );
                notes.push(
                    LearnNote::new(Certainty::Unknown, "plugs", text).with_evidence(base.follows.on.values()),
                );
                (PlugNumbering::Numbers, fixed(&base.field))
            }
            Err(why) => {
                failed.get_or_insert_with(|| LearnError::NoPlace {
                    plug: base.plug.clone(),
                    object: base.field.object.to_string(),
                    why,
                    place: first(&base.follows),
                });
                continue;
            }
        };
        let status = describe(base, &followers, &pairs, &fit, shown);
        note(&status, &fit, &naming, notes);
        return Ok((naming, status));
    }
    Err(failed.unwrap_or_else(|| no_status(read, shown)))
}

fn fixed(field: &SnmpField) -> TemplateFit {
    let arcs = columns::arcs(field).into_iter().map(TemplateArc::Fixed).collect();
    TemplateFit { template: OidTemplate { arcs }, certain: false, doubts: Vec::new() }
}

fn first(follows: &PowerValues) -> crate::story::EvidenceLine {
    let places = follows.on.values().chain(follows.off.values());
    places.min().cloned().unwrap_or_else(|| crate::story::EvidenceLine { file: "".into(), line: 0 })
}

/// Returns the fields that follow a plug, the likeliest first. `asked` selects those that its actions asked
/// for by name, or else those that they did not ask for.
fn followers(
    read: &SnmpEvidence,
    shown: &ValuesByPlug,
    orders: &[AcceptedOrder<SnmpField>],
    asked: bool,
) -> Vec<StatusCandidate> {
    let mut written: HashMap<&str, BTreeSet<&str>> = HashMap::new();
    for order in orders {
        written.entry(&order.plug).or_default().insert(&order.value);
    }
    let mut followers = Vec::new();
    for (plug, fields) in shown {
        for (field, values) in
            fields.iter().filter(|(field, values)| values.asked == asked && is_code(read, field))
        {
            if !asked && !is_state(read, field) {
                continue;
            }
            let Some(follows) = values.follows() else { continue };
            let like_orders = written.get(plug.as_str()).is_some_and(|values| {
                values.iter().any(|value| follows.on.contains_key(*value) || follows.off.contains_key(*value))
            });
            followers.push(StatusCandidate {
                plug: plug.clone(),
                field: field.clone(),
                follows,
                like_orders,
            });
        }
    }
    // In a list only the parts count, because the whole text follows every plug.
    let object = |follower: &StatusCandidate| (follower.plug.clone(), follower.field.object.clone());
    let parted: BTreeSet<(String, Oid)> =
        followers.iter().filter(|follower| follower.field.part.is_some()).map(object).collect();
    followers.retain(|follower| follower.field.part.is_some() || !parted.contains(&object(follower)));
    followers.sort_by_cached_key(|follower| {
        let ordered = written.contains_key(follower.plug.as_str());
        (!follower.follows.is_reported, !ordered, !follower.like_orders, first(&follower.follows))
    });
    followers
}

/// Returns whether a field has a type that can hold a state. Counters and clocks cannot.
fn is_code(read: &SnmpEvidence, field: &SnmpField) -> bool {
    read.table.objects.get(&field.object).is_some_and(|seen| {
        matches!(&seen.first, Value::Integer(_) | Value::Gauge32(_))
            || matches!(&seen.first, Value::OctetString(bytes) if bytes.len() <= CODE_BYTES_MAX || field.part.is_some())
    })
}

/// Returns whether a field can hold a state and does not change by itself.
pub(crate) fn is_state(read: &SnmpEvidence, field: &SnmpField) -> bool {
    is_code(read, field) && read.table.objects.get(&field.object).is_some_and(|seen| !seen.restless)
}

/// Returns each other plug's candidates for the role of `base`: the fields that follow it, or else those that
/// its actions asked for.
fn candidates(
    followers: &[StatusCandidate],
    shown: &ValuesByPlug,
    base: &StatusCandidate,
) -> BTreeMap<String, Vec<SnmpField>> {
    let mut following: BTreeMap<&String, Vec<SnmpField>> = BTreeMap::new();
    for follower in followers {
        following.entry(&follower.plug).or_default().push(follower.field.clone());
    }
    let is_base_code =
        |value: &String| base.follows.on.contains_key(value) || base.follows.off.contains_key(value);
    shown
        .iter()
        .map(|(plug, fields)| {
            let mut candidates = following.remove(plug).unwrap_or_default();
            if candidates.is_empty() && base.field.part.is_none() {
                let asked = fields.iter().filter(|(field, values)| {
                    field.part.is_none()
                        && values.asked
                        && (values.on.keys().any(is_base_code) || values.off.keys().any(is_base_code))
                });
                candidates.extend(asked.map(|(field, _)| field.clone()));
            }
            (plug.clone(), candidates)
        })
        .collect()
}

/// Collects the codes for on and off over all plugs.
fn describe(
    base: &StatusCandidate,
    followers: &[StatusCandidate],
    pairs: &[(String, SnmpField)],
    fit: &TemplateFit,
    shown: &ValuesByPlug,
) -> StatusObject {
    let paired: BTreeSet<(&String, &SnmpField)> = pairs.iter().map(|(plug, field)| (plug, field)).collect();
    let paired_followers =
        || followers.iter().filter(|follower| paired.contains(&(&follower.plug, &follower.field)));
    let commonest_code = |which: fn(&PowerValues) -> &BTreeMap<String, crate::story::EvidenceLine>| {
        let mut counts: BTreeMap<&String, usize> = BTreeMap::new();
        paired_followers()
            .flat_map(|follower| which(&follower.follows).keys())
            .for_each(|code| *counts.entry(code).or_default() += 1);
        counts.into_iter().max_by_key(|(_, count)| *count).map(|(code, _)| code.clone()).unwrap_or_default()
    };
    let on = commonest_code(|follows| &follows.on);
    let off = commonest_code(|follows| &follows.off);
    let mut also: Vec<(String, Power, crate::story::EvidenceLine)> = Vec::new();
    let mut places = Vec::new();
    for follower in paired_followers() {
        for (codes, power, main) in
            [(&follower.follows.on, Power::On, &on), (&follower.follows.off, Power::Off, &off)]
        {
            for (code, place) in codes {
                places.push(place.clone());
                if code != main && !also.iter().any(|(other, ..)| other == code) {
                    also.push((code.clone(), power, place.clone()));
                }
            }
        }
    }
    let is_reported = base.follows.is_reported;
    let mut doubts: Vec<String> = fit.doubts.clone();
    if !is_reported {
        doubts.push(
            "one of the two values was not confirmed, but inferred from the state \
             that the plug must have had before the power command"
                .to_owned(),
        );
    }
    for (plug, field) in pairs {
        let Some(values) = shown.get(plug).and_then(|fields| fields.get(field)) else { continue };
        if values.on.contains_key(&off) || values.off.contains_key(&on) {
            doubts.push(format!("plug {plug} was once reported with the opposite value"));
        }
        // A script that does not wait reads the old state after its order, but its mark means the new one.
        if let Some(place) = values.maybe_on.get(&off).or_else(|| values.maybe_off.get(&on)) {
            doubts.push(format!(
                "plug {plug} showed the same value before the power command, at {place}. If the \
                 recorded program did not wait until the plug had switched, on and off are swapped \
                 here; in that case, record again with a program that waits"
            ));
        }
    }
    places.sort();
    StatusObject {
        location: FieldLocation { template: fit.template.clone(), parted: base.field.part.is_some() },
        on,
        off,
        also,
        certainty: if fit.certain && doubts.is_empty() { Certainty::Certain } else { Certainty::Likely },
        doubt: if doubts.is_empty() && !fit.certain {
            "only one plug was recorded".to_owned()
        } else {
            doubts.join("; ")
        },
        places,
        only: fit.template.first_place().is_none().then(|| base.plug.clone()),
    }
}

fn note(status: &StatusObject, fit: &TemplateFit, naming: &PlugNumbering, notes: &mut Vec<LearnNote>) {
    let what = if status.location.parted { "a part of the text in " } else { "" };
    let mut text =
        format!("{what}{} shows {} for on and {} for off", fit.template.describe(), status.on, status.off);
    if !status.doubt.is_empty() {
        text.push_str(&format!(" ({})", status.doubt));
    }
    notes.push(LearnNote::new(status.certainty, "status", text).with_evidence(&status.places));
    for (code, power, place) in &status.also {
        let text = format!(
            "the status object also showed {code} while the power was {power}; the \
            recordings do not show what sets this value apart"
        );
        notes.push(LearnNote::new(Certainty::Unknown, "status", text).with_evidence([place]));
    }
    if let PlugNumbering::Index(map) = naming {
        let names: Vec<String> =
            map.keys().map(|plug| format!("{plug:?} is {}", naming.canonical(plug))).collect();
        let text = format!(
            "the plugs' names do not match their OIDs, so the draft \
             names the plugs by their table index: {}",
            names.join(", ")
        );
        notes.push(LearnNote::new(Certainty::Certain, "plugs", text));
    }
}

/// Returns the error that no status was found, about the plug with the most readings.
fn no_status(read: &SnmpEvidence, shown: &ValuesByPlug) -> LearnError {
    let readings = ReadingIndex::new(&read.story);
    let seen: Vec<(&String, [usize; 2])> =
        shown.keys().map(|plug| (plug, readings.count_fields(plug))).collect();
    let (on_count, plug_on) =
        seen.iter().map(|(plug, [on, _])| (*on, (*plug).clone())).max().unwrap_or_default();
    let (off_count, plug_off) =
        seen.iter().map(|(plug, [_, off])| (*off, (*plug).clone())).max().unwrap_or_default();
    let why = match (on_count, off_count) {
        (0, 0) => "nothing was read while the plug's power state was known".to_owned(),
        (_, 0) => "nothing was read while the plug was off".to_owned(),
        (0, _) => "nothing was read while the plug was on".to_owned(),
        (on_count, off_count) if plug_on == plug_off => {
            format!(
                "{on_count} objects were read while the plug was on and {off_count} while it \
                 was off, and none of them changes with the power state"
            )
        }
        _ => "no plug was read both while on and while off".to_owned(),
    };
    LearnError::NoStatus { plug: if on_count == 0 { plug_off } else { plug_on }, why }
}
