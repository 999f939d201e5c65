//! Finds the plugs of an SNMP device: those in the recordings, and the other rows of their table.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_wire::snmp::Oid;

use crate::note::{Certainty, LearnNote};
use crate::snmp::ValuesByPlug;
use crate::snmp::columns::PlugNumbering;
use crate::snmp::index::{PlugName, TemplateArc};
use crate::snmp::model::{SnmpPlug, StatusObject};
use crate::snmp::parts;
use crate::snmp::read::{SnmpEvidence, SnmpField, code};
use crate::snmp::table::common;
use crate::story::EvidenceLine;
use fencelab_devices::Power;

/// The maximum number of rows in a table of plugs.
const PLUGS_MAX: usize = 4096;
/// The most plugs that a note names.
const PLUGS_SHOWN: usize = 8;

/// The rows of one column, as the numbers of the plugs that they may stand for.
struct ColumnRows {
    /// The name of the column, for notes.
    column: String,
    /// Whether it is the column of the status object.
    is_status_column: bool,
    /// The number of arcs that it shares with the status object.
    shared_arcs: usize,
    numbers: BTreeSet<Vec<u32>>,
}

/// The name of each plug, by its numbers. The plug `2:5` has the numbers 2 and 5.
type PlugsByNumbers = BTreeMap<Vec<u32>, String>;

/// Values of the status object that are neither on nor off, such as those of rows that are not plugs.
pub(crate) type NonPlugValues = Vec<(String, EvidenceLine)>;

/// Returns all plugs in the order of their numbers, and the values of the rows that are not plugs.
pub(crate) fn plugs(
    read: &SnmpEvidence,
    naming: &PlugNumbering,
    status: &StatusObject,
    shown: &ValuesByPlug,
    listed: Option<&[String]>,
    notes: &mut Vec<LearnNote>,
) -> (Vec<SnmpPlug>, NonPlugValues) {
    let is_candidate = |plug: &String| status.only.as_ref().is_none_or(|only| only == plug);
    let shape = shape(shown.keys().filter(|plug| is_candidate(plug)).map(|plug| naming.canonical(plug)));

    let mut recorded = PlugsByNumbers::new();
    for (plug, fields) in shown.iter().filter(|(plug, _)| is_candidate(plug)) {
        let asked: Vec<&SnmpField> =
            fields.iter().filter(|(_, values)| values.asked).map(|(field, _)| field).collect();
        recorded.extend(recorded_plug(plug, &asked, naming, status, &shape, notes));
    }

    let mut rows = recorded.clone();
    if status.only.is_none() {
        let is_listed = |row: &[u32]| listed.is_none_or(|listed| listed.contains(&shape.with(row)));
        for row in table_rows(read, naming, status, &recorded, &is_listed, notes) {
            let name = shape.with(&row);
            rows.entry(row).or_insert(name);
        }
    }
    separate_non_plugs(read, status, rows, &recorded, notes)
}

/// Returns the column in which the agent has looked up the names of plugs, with the text of each plug.
pub(crate) fn labels(
    read: &SnmpEvidence,
    naming: &PlugNumbering,
    plugs: &[SnmpPlug],
) -> Option<(Oid, Vec<String>)> {
    let PlugNumbering::Index(indexes) = naming else { return None };
    let rows = read.table.column_of_texts(&indexes.keys().map(String::as_str).collect())?;
    let (_, column) = rows.values().next()?.split_last()?;

    let mut texts = Vec::new();
    for plug in plugs {
        let instance = Oid::from([column, &plug.numbers].concat());
        texts.push(code(&read.table.objects.get(&instance)?.first));
    }
    Some((Oid::new(column), texts))
}

/// Returns the numbers of a recorded plug and its name in the draft.
///
/// A plug is kept only if its name has as many numbers as the others, and if its actions `asked` for its status object or for
/// nothing. Otherwise it is a plug of another kind, or none at all.
fn recorded_plug(
    plug: &str,
    asked: &[&SnmpField],
    naming: &PlugNumbering,
    status: &StatusObject,
    shape: &PlugName,
    notes: &mut Vec<LearnNote>,
) -> Option<(Vec<u32>, String)> {
    let (name, numbers) = (naming.canonical(plug), naming.numbers(plug));
    let is_complete_name =
        numbers.len() == shape.numbers.len() && PlugName::parse(&name).with(&numbers) == name;
    let has_status =
        status.location.field(&numbers).is_some_and(|field| asked.is_empty() || asked.contains(&&field));
    if !is_complete_name || !has_status {
        let text = format!(
            "{plug:?} uses a different kind of object than the other plugs, so the draft leaves it out"
        );
        notes.push(LearnNote::new(Certainty::Unknown, "plugs", text));
        return None;
    }
    let draft_name = shape.with(&numbers);
    if draft_name != name {
        let text = format!("{plug:?} uses the objects of plug {draft_name}, so the draft gives it that name");
        notes.push(LearnNote::new(Certainty::Likely, "plugs", text));
    }
    Some((numbers, draft_name))
}

/// Returns the numbers of all rows in the table of the recorded plugs, or none if that table was not walked.
fn table_rows(
    read: &SnmpEvidence,
    naming: &PlugNumbering,
    status: &StatusObject,
    recorded: &PlugsByNumbers,
    is_listed: &dyn Fn(&[u32]) -> bool,
    notes: &mut Vec<LearnNote>,
) -> BTreeSet<Vec<u32>> {
    let Some(mut rows) = best(read, naming, status, recorded) else {
        let text = format!(
            "only {} recorded; to add the other plugs, record a list \
             of plugs or a walk of the whole table",
            if recorded.len() == 1 { "one plug was" } else { "these plugs were" }
        );
        notes.push(LearnNote::new(Certainty::Unknown, "plugs", text));
        return BTreeSet::new();
    };
    let unlisted = rows.numbers.extract_if(.., |row| !is_listed(row)).count();
    let mut text =
        format!("the draft has {} plugs, one for each recorded row of {}", rows.numbers.len(), rows.column);
    if unlisted > 0 {
        text += " that the agent lists";
    }
    notes.push(LearnNote::new(status.certainty, "plugs", text));
    rows.numbers
}

/// Makes plugs of the rows. A row that shows neither on nor off, such as a missing outlet, is not a plug unless an action was
/// about it.
fn separate_non_plugs(
    read: &SnmpEvidence,
    status: &StatusObject,
    rows: PlugsByNumbers,
    recorded: &PlugsByNumbers,
    notes: &mut Vec<LearnNote>,
) -> (Vec<SnmpPlug>, NonPlugValues) {
    let mut plugs = Vec::new();
    let mut other_values: BTreeMap<String, (usize, EvidenceLine)> = BTreeMap::new();
    for (numbers, name) in rows {
        if let Some((value, place)) = status.location.field(&numbers).and_then(|field| first(read, &field))
            && status.reads(&value).is_none()
            && !recorded.contains_key(&numbers)
        {
            let (count, _) = other_values.entry(value).or_insert((0, place));
            *count += 1;
        } else {
            plugs.push(SnmpPlug { name, numbers, power: Power::On, is_power_reported: false });
        }
    }
    for (value, (count, place)) in &other_values {
        let text = format!(
            "{count} rows show {value}, which is neither on nor off, so \
             the draft does not treat them as plugs"
        );
        notes.push(LearnNote::new(Certainty::Unknown, "plugs", text).with_evidence([place]));
    }
    (plugs, other_values.into_iter().map(|(value, (_, place))| (value, place)).collect())
}

/// Returns the form of the plugs' names: plain numbers if any name is plain, or else the most common form.
fn shape(names: impl Iterator<Item = String>) -> PlugName {
    let mut shapes: BTreeMap<Vec<String>, (usize, PlugName)> = BTreeMap::new();
    for name in names.map(|name| PlugName::parse(&name)) {
        let (count, _) = shapes.entry(name.around.clone()).or_insert((0, name));
        *count += 1;
    }
    let best = shapes.into_values().max_by_key(|(count, name)| (name.is_plain(), *count));
    best.map_or_else(|| PlugName::parse(""), |(_, name)| name)
}

/// Returns the first value of a field.
pub(crate) fn first(read: &SnmpEvidence, field: &SnmpField) -> Option<(String, EvidenceLine)> {
    let seen = read.table.objects.get(&field.object)?;
    let value = match field.part {
        None => code(&seen.first),
        Some(part) => parts::split(&seen.first)?.parts.get(usize::try_from(part).ok()?)?.clone(),
    };
    Some((value, seen.place.clone()))
}

/// Returns the column that lists the plugs. It must have all `known` plugs and further rows, unless it is a
/// column of their names.
///
/// Columns of the status object's table come first, or else those nearest to it. Among them the longest wins,
/// because a column that was not walked to its end lacks rows.
fn best(
    read: &SnmpEvidence,
    naming: &PlugNumbering,
    status: &StatusObject,
    known: &PlugsByNumbers,
) -> Option<ColumnRows> {
    if let Some(named) = by_name(read, naming, status, known) {
        return Some(named);
    }
    let mut found =
        if status.location.parted { in_texts(read, status, known) } else { in_columns(read, status, known) };
    found.retain(|rows| {
        known.keys().all(|plug| rows.numbers.contains(plug)) && rows.numbers.len() > known.len()
    });
    found.retain(|rows| rows.numbers.len() <= PLUGS_MAX);
    // The number of arcs that all columns of the status object's table share.
    let table = status.location.template.first_place().unwrap_or_default().saturating_sub(1);
    found
        .into_iter()
        .max_by_key(|rows| (rows.shared_arcs.min(table), rows.numbers.len(), rows.is_status_column))
}

/// Completes a plug's numbers. Those that are not in the identifier are the same for all plugs.
fn complete_numbers(read: Vec<Option<u32>>, known: &PlugsByNumbers) -> Option<Vec<u32>> {
    let model = known.keys().next()?;
    let number =
        |(number_index, number): (usize, Option<u32>)| number.or_else(|| model.get(number_index).copied());
    read.into_iter().enumerate().map(number).collect()
}

/// Returns the rows of each column whose index has the same form as that of the status object. If that object is
/// `COLUMN.1.{plug}`, the index is `1.{plug}`, and `OTHER.1.7` is the row of plug 7 in another column.
fn in_columns(read: &SnmpEvidence, status: &StatusObject, known: &PlugsByNumbers) -> Vec<ColumnRows> {
    let template = &status.location.template;
    let count = known.keys().next().map_or(0, Vec::len);
    let Some((prefix, index)) = template.first_place().and_then(|at| template.arcs.split_at_checked(at))
    else {
        return Vec::new();
    };
    let prefix: Vec<u32> = prefix.iter().filter_map(|arc| arc.fixed()).collect();
    let fixed: Vec<(usize, u32)> =
        index.iter().enumerate().filter_map(|(at, arc)| Some((at, arc.fixed()?))).collect();
    let rows = |column: crate::snmp::table::TableColumn| {
        let whole = |tail: &Vec<u32>| template.read(&[prefix.as_slice(), tail].concat(), count);
        let numbers = column.tails.iter().filter_map(|tail| complete_numbers(whole(tail)?, known)).collect();
        ColumnRows {
            column: fencelab_wire::snmp::Oid::from(column.prefix.as_slice()).to_string(),
            is_status_column: column.prefix == prefix,
            shared_arcs: common(&column.prefix, &prefix),
            numbers,
        }
    };
    read.table.columns(index.len(), &fixed).into_iter().map(rows).collect()
}

/// Returns the parts of the status texts, such as `1,1,0`, as the rows of one column.
fn in_texts(read: &SnmpEvidence, status: &StatusObject, known: &PlugsByNumbers) -> Vec<ColumnRows> {
    let template = &status.location.template;
    let count = known.keys().next().map_or(0, Vec::len);
    let mut numbers = BTreeSet::new();
    for (object, seen) in &read.table.objects {
        let Some(list) = parts::split(&seen.first) else { continue };
        for (part, _) in (0..).zip(&list.parts) {
            let arcs: Vec<u32> = object.as_arcs().iter().copied().chain([part]).collect();
            if let Some(plug) = template.read(&arcs, count).and_then(|read| complete_numbers(read, known)) {
                numbers.insert(plug);
            }
        }
    }
    let object = TemplateArc::format_arcs(template.arcs.split_last().map_or(&[][..], |(_, arcs)| arcs));
    vec![ColumnRows {
        column: format!("the text in {object}"),
        is_status_column: true,
        shared_arcs: 0,
        numbers,
    }]
}

/// Returns the plugs whose names are in the table: all rows of that column whose names have the same form.
fn by_name(
    read: &SnmpEvidence,
    naming: &PlugNumbering,
    status: &StatusObject,
    known: &PlugsByNumbers,
) -> Option<ColumnRows> {
    let text_names: BTreeSet<&str> =
        known.values().map(String::as_str).filter(|name| !PlugName::parse(name).is_plain()).collect();
    if *naming != PlugNumbering::Numbers || text_names.is_empty() || text_names.len() != known.len() {
        return None;
    }
    let rows = read.table.column_of_texts(&text_names)?;
    let (numbers, shape) =
        known.iter().next().map(|(numbers, name)| (numbers, PlugName::parse(name).around))?;
    let column =
        rows.values().next().and_then(|arcs| arcs.split_last()).map(|(_, prefix)| prefix.to_vec())?;
    let names = rows.keys().map(|text| PlugName::parse(text)).filter(|name| name.around == shape);
    // A number that has no arc in the object cannot differ between plugs.
    let reachable = |name: &PlugName| {
        name.numbers.iter().zip(numbers).enumerate().all(|(number_index, (number, known_number))| {
            number == known_number || status.location.template.places(number_index)
        })
    };
    let numbers = names.filter(reachable).map(|name| name.numbers).collect();
    let column = format!("{} that are named alike", fencelab_wire::snmp::Oid::from(column));
    Some(ColumnRows { column, is_status_column: false, shared_arcs: 0, numbers })
}

/// Sets the power that each plug had when the recordings began.
pub(crate) fn powers(
    read: &SnmpEvidence,
    status: &StatusObject,
    plugs: &mut [SnmpPlug],
    notes: &mut Vec<LearnNote>,
) {
    let mut unreported = Vec::new();
    for plug in plugs {
        let first = status.location.field(&plug.numbers).and_then(|field| first(read, &field));
        match first.and_then(|(value, _)| status.reads(&value)) {
            Some(power) => (plug.power, plug.is_power_reported) = (power, true),
            None => unreported.push(plug.name.clone()),
        }
    }
    if !unreported.is_empty() {
        let examples: Vec<&str> = unreported.iter().take(PLUGS_SHOWN).map(String::as_str).collect();
        let more = if unreported.len() > examples.len() { " …" } else { "" };
        let text = format!(
            "the power state of {} plugs was not recorded, so the draft starts with them on: {}{more}",
            unreported.len(),
            examples.join(", ")
        );
        notes.push(LearnNote::new(Certainty::Unknown, "power", text));
    }
}
