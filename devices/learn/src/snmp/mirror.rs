//! Finds further objects that show the same power, such as tables of other MIBs and control objects that can
//! be read.
//!
//! Such an object is called a mirror. `shown` holds the values that each field had while each recorded plug
//! was on and while it was off.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use fencelab_wire::snmp::Oid;

use crate::note::{Certainty, LearnNote};
use crate::snmp::ValuesByPlug;
use crate::snmp::columns::PlugNumbering;
use crate::snmp::index::{OidTemplate, TemplateArc};
use crate::snmp::model::{ControlObject, FieldLocation, SnmpPlug, StatusObject};
use crate::snmp::read::{SnmpEvidence, SnmpField, code};
use crate::snmp::status::is_state;
use crate::story::EvidenceLine;
use fencelab_devices::Power;

/// The minimum number of rows with each power in a single walk. With fewer, a match could be chance.
const ROWS_MIN: usize = 2;
/// The most objects that a note names.
const OBJECTS_SHOWN: usize = 4;

/// Returns all columns besides the first that show the power of every plug.
pub(crate) fn mirrors(
    read: &SnmpEvidence,
    naming: &PlugNumbering,
    shown: &ValuesByPlug,
    status: &StatusObject,
    control: &ControlObject,
    plugs: &[SnmpPlug],
    notes: &mut Vec<LearnNote>,
) -> Vec<StatusObject> {
    if let Some(plug) = &status.only {
        return mirrors_for_one_plug(read, shown, status, plug, notes);
    }
    let template = &status.location.template;
    let place = if status.location.parted { None } else { template.first_place() };
    let Some((prefix, index)) = place.and_then(|at| template.arcs.split_at_checked(at)) else {
        return Vec::new();
    };
    let fixed: Vec<(usize, u32)> =
        index.iter().enumerate().filter_map(|(at, arc)| Some((at, arc.fixed()?))).collect();
    let status_column: Vec<u32> = prefix.iter().filter_map(|arc| arc.fixed()).collect();
    // The candidates are the other columns whose index has the same form as that of the status object.
    let mut locations: Vec<FieldLocation> = read
        .table
        .columns(index.len(), &fixed)
        .into_iter()
        .filter(|column| column.prefix != status_column)
        .map(|column| {
            let arcs =
                column.prefix.iter().copied().map(TemplateArc::Fixed).chain(index.iter().copied()).collect();
            FieldLocation { template: OidTemplate { arcs }, parted: false }
        })
        .collect();
    // The object that takes orders may count its rows in another way.
    if !control.location.parted
        && control.location != status.location
        && !locations.contains(&control.location)
    {
        locations.push(control.location.clone());
    }
    let mut mirrors = Vec::new();
    for location in locations {
        let Some(mirror) = mirror(read, naming, shown, plugs, location) else { continue };
        let mut text = format!(
            "{} also shows {} for on and {} for off",
            mirror.location.template.describe(),
            mirror.on,
            mirror.off
        );
        if !mirror.doubt.is_empty() {
            text = format!("{text} ({})", mirror.doubt);
        }
        notes.push(LearnNote::new(mirror.certainty, "status", text).with_evidence(&mirror.places));
        mirrors.push(mirror);
    }
    mirrors
}

/// Returns the other objects that follow one plug and that its actions asked for. It is used if the plug's
/// arc is unknown.
fn mirrors_for_one_plug(
    read: &SnmpEvidence,
    shown: &ValuesByPlug,
    status: &StatusObject,
    plug: &str,
    notes: &mut Vec<LearnNote>,
) -> Vec<StatusObject> {
    let mut others = Vec::new();
    for (field, values) in shown.get(plug).into_iter().flatten() {
        let arcs: Vec<TemplateArc> =
            crate::snmp::columns::arcs(field).into_iter().map(TemplateArc::Fixed).collect();
        let Some(follows) = values.follows() else { continue };
        let is_other_object = field.part.is_none() && arcs != status.location.template.arcs;
        if !(is_other_object && values.asked && follows.is_reported && is_state(read, field)) {
            continue;
        }
        let (Some((on, on_place)), Some((off, off_place))) =
            (follows.on.first_key_value(), follows.off.first_key_value())
        else {
            continue;
        };
        let text = format!("{} also shows {on} for on and {off} for off", field.object);
        notes.push(LearnNote::new(Certainty::Certain, "status", text).with_evidence([on_place, off_place]));
        others.push(StatusObject {
            location: FieldLocation { template: OidTemplate { arcs }, parted: false },
            on: on.clone(),
            off: off.clone(),
            also: vec![],
            certainty: Certainty::Certain,
            doubt: String::new(),
            places: vec![on_place.clone(), off_place.clone()],
            only: status.only.clone(),
        });
    }
    others
}

/// Returns the status object at a location, if its values follow the power of all plugs.
fn mirror(
    read: &SnmpEvidence,
    naming: &PlugNumbering,
    shown: &ValuesByPlug,
    plugs: &[SnmpPlug],
    location: FieldLocation,
) -> Option<StatusObject> {
    let field = |numbers: &[u32]| location.field(numbers).filter(|field| is_state(read, field));
    let fields: Vec<(&SnmpPlug, SnmpField)> =
        plugs.iter().filter_map(|plug| Some((plug, field(&plug.numbers)?))).collect();
    if fields.len() < plugs.len() {
        return None;
    }
    // The evidence from the recorded actions.
    let mut codes: Option<(String, String)> = None;
    let mut places: Vec<EvidenceLine> = Vec::new();
    for (plug, values) in shown {
        let Some(values) = field(&naming.numbers(plug)).and_then(|field| values.get(&field)) else {
            continue;
        };
        if values.on.is_empty() || values.off.is_empty() {
            continue;
        }
        let follows = values
            .follows()
            .filter(|follows| follows.is_reported && follows.on.len() == 1 && follows.off.len() == 1)?;
        let (on, on_place) = follows.on.first_key_value()?;
        let (off, off_place) = follows.off.first_key_value()?;
        if codes.as_ref().is_some_and(|codes| *codes != (on.clone(), off.clone())) {
            return None;
        }
        codes = Some((on.clone(), off.clone()));
        places.extend([on_place.clone(), off_place.clone()]);
    }
    // The evidence from all rows as they were first read.
    let mut rows: HashMap<Power, BTreeMap<String, usize>> = HashMap::new();
    for (plug, field) in fields.iter().filter(|(plug, _)| plug.is_power_reported) {
        let seen = read.table.objects.get(&field.object)?;
        *rows.entry(plug.power).or_default().entry(code(&seen.first)).or_default() += 1;
        places.push(seen.place.clone());
    }
    let single_value = |power: Power| {
        let values = rows.get(&power)?;
        let (value, count) = values.first_key_value()?;
        if values.len() == 1 { Some((value.clone(), *count)) } else { None }
    };
    let agrees = |power: Power, value: &String| {
        rows.get(&power).is_none_or(|values| values.keys().all(|found| found == value))
    };
    // Codes that the actions have shown are certain, if no row contradicts them. Without such codes, enough
    // rows must agree on one value for each power.
    let (on, off, certainty, doubt) = match codes {
        Some((on, off)) if agrees(Power::On, &on) && agrees(Power::Off, &off) => {
            (on, off, Certainty::Certain, String::new())
        }
        Some(_) => return None,
        None => match (single_value(Power::On), single_value(Power::Off)) {
            (Some((on, on_rows)), Some((off, off_rows)))
                if on != off && on_rows >= ROWS_MIN && off_rows >= ROWS_MIN =>
            {
                let doubt = format!(
                    "it was never read after a power command, but it matches the status in \
                     {on_rows} rows that are on and {off_rows} that are off"
                );
                (on, off, Certainty::Likely, doubt)
            }
            _ => return None,
        },
    };
    Some(StatusObject { location, on, off, also: vec![], certainty, doubt, places, only: None })
}

/// Adds notes about other objects that changed and are in no column of plugs.
pub(crate) fn note_unexplained(
    shown: &ValuesByPlug,
    status: &[StatusObject],
    control: &ControlObject,
    plugs: &[SnmpPlug],
    read: &SnmpEvidence,
    notes: &mut Vec<LearnNote>,
) {
    let locations = || status.iter().map(|status| &status.location).chain([&control.location]);
    let described: BTreeSet<Oid> = plugs
        .iter()
        .flat_map(|plug| locations().filter_map(|location| Some(location.field(&plug.numbers)?.object)))
        .chain(read.written.keys().cloned())
        .collect();
    let follows = |field: &SnmpField| {
        let (plug, values) = shown.iter().find_map(|(plug, fields)| {
            Some((plug, fields.get(field)?.follows().filter(|follows| follows.is_reported)?))
        })?;
        let joined =
            |codes: &BTreeMap<String, EvidenceLine>| codes.keys().cloned().collect::<Vec<_>>().join("/");
        Some(format!(" ({} while {plug} is on, {} while off)", joined(&values.on), joined(&values.off)))
    };
    let mut changed = Vec::new();
    for (object, seen) in &read.table.objects {
        let field = SnmpField { object: object.clone(), part: None };
        if seen.changed && !seen.drifted && !described.contains(object) && is_state(read, &field) {
            changed.push((field, &seen.place));
        }
    }
    if changed.is_empty() {
        return;
    }
    let describe = |field: &SnmpField| format!("{}{}", field.object, follows(field).unwrap_or_default());
    let examples: Vec<String> =
        changed.iter().take(OBJECTS_SHOWN).map(|(field, _)| describe(field)).collect();
    let more = changed.len().saturating_sub(examples.len());
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    let text = format!(
        "some objects changed for no known reason; the draft keeps their first values: {}{more}",
        examples.join(", ")
    );
    notes.push(
        LearnNote::new(Certainty::Unknown, "objects", text)
            .with_evidence(changed.iter().map(|(_, place)| *place)),
    );
}
