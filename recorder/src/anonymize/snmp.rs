//! Finds and replaces the private values in the variables of SNMP.
//!
//! In a transcript, a variable is the array `[object, type, value]`.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::Ipv6Addr;

use fencelab_base::hex;
use fencelab_transcript::{EventKind, MessageBody, RecordedBytes, Side, TranscriptEvent};
use regex::bytes::regex;
use serde_json::Value;

use super::kind::{PrivateKind, PrivateValue};
use super::snmp_index::{self, AddressTables};
use super::survey::PrivacySurvey;
use super::table::ReplacementTable;
use super::unknown::{DeviceNeed, UnknownSearch};
use super::vocabulary::{is_ordinary, looks_like_serial};

const SYS_DESCR: &str = "1.3.6.1.2.1.1.1.0";
const SYS_OBJECT_ID: &str = "1.3.6.1.2.1.1.2.0";
const ENGINE_ID: &str = "1.3.6.1.6.3.10.2.1.1.0";
const ENTERPRISES: &str = "1.3.6.1.4.1.";

/// The makers and models of UPS-MIB and ENTITY-MIB.
const PRODUCT_OBJECTS: [&str; 4] = [
    "1.3.6.1.2.1.33.1.1.1.",
    "1.3.6.1.2.1.33.1.1.2.",
    "1.3.6.1.2.1.47.1.1.1.1.12.",
    "1.3.6.1.2.1.47.1.1.1.1.13.",
];

/// The columns ifDescr and ifName of IF-MIB.
const PORT_COLUMNS: [&str; 2] = ["1.3.6.1.2.1.2.2.1.2.", "1.3.6.1.2.1.31.1.1.1.1."];

/// The columns below mib-2 that hold MAC addresses: those of interfaces, and those of the tables of neighbours.
const MAC_COLUMNS: [&str; 4] = ["2.2.1.6.", "3.1.1.2.", "4.22.1.2.", "4.35.1.4."];

/// The objects and columns below 1.3.6.1 whose meaning is known. The texts of other vendors' objects are judged by their shape.
const OBJECTS: [(PrivateKind, &str); 8] = [
    (PrivateKind::Contact, "2.1.1.4 4.1.850.1.2.3.1.2.1.3"),
    (PrivateKind::Host, "2.1.1.5"),
    (PrivateKind::Location, "2.1.1.6 4.1.318.1.1.26.2.1.4 4.1.318.1.1.26.4.1.1.4 4.1.1718.3.1.3"),
    (PrivateKind::Address, "2.1.3.1.1.3"),
    (PrivateKind::Identifier, "2.1.47.1.1.1.1.19"),
    (
        PrivateKind::Serial,
        "2.1.47.1.1.1.1.11 2.1.47.1.1.1.1.15 4.1.318.1.1.4.1.5 4.1.318.1.1.12.1.6 4.1.318.1.1.26.2.1.9 4.1.850.1.1.2.1.1.5",
    ),
    (PrivateKind::User, "6.3.15.1.2.2.1.3"),
    (
        PrivateKind::Name,
        "2.1.31.1.1.1.18 2.1.33.1.1.5 2.1.47.1.1.1.1.14 4.1.318.1.1.4.3.3 4.1.318.1.1.4.4.2.1.4 4.1.318.1.1.4.5.2.1.3 \
         4.1.318.1.1.12.1.1 4.1.318.1.1.12.3.3.1.1.2 4.1.318.1.1.12.3.4.1.1.2 4.1.318.1.1.12.3.5.1.1.2 4.1.318.1.1.26.2.1.3 \
         4.1.850.1.1.1.2.1.6 4.1.13742.6.3.2.2.1.13",
    ),
];

/// A column with fewer different texts holds states or types rather than names.
const FEWEST_NAMES: usize = 3;

fn pdu(event: &TranscriptEvent) -> Option<&Value> {
    match &event.kind {
        EventKind::Say { body: MessageBody::Object { protocol, value }, .. } if protocol == "snmp" => {
            Some(value)
        }
        _ => None,
    }
}

fn pdu_mut(event: &mut TranscriptEvent) -> Option<&mut Value> {
    match &mut event.kind {
        EventKind::Say { body: MessageBody::Object { protocol, value }, .. } if protocol == "snmp" => {
            Some(value)
        }
        _ => None,
    }
}

fn variables(pdu: &Value) -> impl Iterator<Item = &Value> {
    pdu["vars"].as_array().into_iter().flatten()
}

fn variables_mut(pdu: &mut Value) -> impl Iterator<Item = &mut Value> {
    pdu.get_mut("vars").and_then(Value::as_array_mut).into_iter().flatten()
}

fn arcs(variable: &Value) -> Option<Vec<u32>> {
    snmp_index::parse(variable[0].as_str()?)
}

/// Returns what an object holds, if `OBJECTS` lists it or its column.
fn known_kind(oid: &str) -> Option<PrivateKind> {
    let below = oid.strip_prefix("1.3.6.1.")?;
    let holds = |column: &str| below.strip_prefix(column).is_some_and(|index| index.starts_with('.'));
    OBJECTS.iter().find(|(_, columns)| columns.split(' ').any(holds)).map(|(kind, _)| *kind)
}

/// Collects the private values in all variables. The unknown texts of vendors are judged last, a whole column at a time.
pub(super) fn survey(survey: &mut PrivacySurvey, file: &str, events: &[TranscriptEvent]) {
    // The texts by column, and then by row.
    let mut columns = BTreeMap::<&str, BTreeMap<&str, Vec<u8>>>::new();
    for pdu in events.iter().filter_map(pdu) {
        survey.add(PrivateKind::Address, pdu["agent"].as_str().unwrap_or_default().as_bytes());
        for variable in variables(pdu) {
            let oid = variable[0].as_str().unwrap_or_default();
            survey.place = format!("{file}, {oid}");
            snmp_index::survey(survey, &arcs(variable).unwrap_or_default());
            let value = variable[2].as_str().unwrap_or_default().as_bytes();
            let text = match variable[1].as_str() {
                Some("ip") => {
                    survey.add(PrivateKind::Address, value);
                    None
                }
                Some("string") => read_octets(survey, oid, value),
                Some("hex") => hex::decode(value).and_then(|bytes| read_octets(survey, oid, &bytes)),
                _ => None,
            };
            if let (Some(text), Some((column, row))) = (text, oid.rsplit_once('.')) {
                columns.entry(column).or_default().insert(row, text);
            }
        }
    }
    for (column, rows) in columns {
        survey.place = format!("{file}, {column}");
        read_column(survey, &rows);
    }
    survey.port_names.extend(port_names(events));
}

/// Returns the names of interfaces that differ from several others only in their last number, as `GigabitEthernet0/7` does.
fn port_names(events: &[TranscriptEvent]) -> impl Iterator<Item = Vec<u8>> {
    let mut series = BTreeMap::<&str, BTreeSet<&str>>::new();
    for variable in events.iter().filter_map(pdu).flat_map(variables) {
        if let (Some(oid), Some(name)) = (variable[0].as_str(), variable[2].as_str())
            && PORT_COLUMNS.iter().any(|column| oid.starts_with(column))
        {
            series.entry(name.trim_end_matches(|c: char| c.is_ascii_digit())).or_default().insert(name);
        }
    }
    let names = series.into_values().filter(|names| names.len() >= FEWEST_NAMES).flatten();
    names.map(|name| name.to_ascii_lowercase().into_bytes())
}

/// Returns the bytes of a value in hex, of which some may be masked.
pub(super) fn bytes(digits: &str) -> Option<Vec<u8>> {
    Some(digits.parse::<RecordedBytes>().ok()?.to_lossy())
}

/// Returns an octet string without the zeros that pad it, if it is a text.
fn as_text(bytes: &[u8]) -> Option<&[u8]> {
    let text = &bytes[..bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)];
    (!text.iter().any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace())).then_some(text)
}

/// Returns whether a text is a measurement, a version, a date or a row of states.
fn is_reading(text: &[u8]) -> bool {
    let reading_pattern = regex!(
        r"(?i-u)^(?:v?[-+\d.,:/ ]*[a-z%]{0,3}|[a-z]{3} +\d+,? \d{4}.*|[\d/.:+TZ -]*|(?:\W*(?:on|off|yes|no))+\W*)$"
    );
    // The pattern allows a unit of three letters without a number, but three letters alone may be a name.
    reading_pattern.is_match(text) && !(text.len() == 3 && text.iter().all(u8::is_ascii_alphabetic))
}

/// Returns whether an event marks any action but a walk.
fn is_action_of_agent(event: &TranscriptEvent) -> bool {
    let EventKind::Mark(mark) = &event.kind else { return false };
    mark.action.as_ref().is_some_and(|action| action != "walk")
}

/// Passes all variables to a search for what is not understood.
pub(super) fn search(search: &mut UnknownSearch<'_>, file: &str, events: &[TranscriptEvent]) {
    // An agent, or a client that asks for single objects, may look for a word in them.
    let is_call = |pdu: &&Value| pdu["pdu"] == "get" || pdu["pdu"] == "set";
    let asked: BTreeSet<&str> = events
        .iter()
        .filter_map(pdu)
        .filter(is_call)
        .flat_map(variables)
        .filter_map(|variable| variable[0].as_str())
        .collect();
    let is_of_agent = events.iter().any(is_action_of_agent);
    for variable in events.iter().filter_map(pdu).flat_map(variables) {
        // A variable without a numeric identifier, or with a fourth item, is read as plain JSON.
        let (Some(oid), Some(arcs), None) = (variable[0].as_str(), arcs(variable), variable.get(3)) else {
            search.read_json("", variable);
            continue;
        };
        search.place = format!("{file}, {oid}");
        snmp_index::search(search, &arcs);
        search.read_json("", &variable[1]);
        let value = variable[2].as_str().unwrap_or_default();
        let value_type = if variable[2].is_string() { variable[1].as_str() } else { None };
        let octets = match value_type {
            Some("oid") if let Some(arcs) = snmp_index::parse(value) => {
                snmp_index::search(search, &arcs);
                continue;
            }
            Some("string") => value.as_bytes().to_vec(),
            Some(kind)
                if let Some(bytes) = bytes(value)
                    && kind != "ip" =>
            {
                bytes
            }
            _ => {
                search.read_json("", &variable[2]);
                continue;
            }
        };
        search_octets(search, oid, &octets, is_of_agent || asked.contains(oid));
    }
}

/// Passes an octet string to the search. `may_be_interpreted` says whether a client may look for a word in it.
fn search_octets(search: &mut UnknownSearch<'_>, oid: &str, octets: &[u8], may_be_interpreted: bool) {
    let is_vendors = oid.starts_with(ENTERPRISES);
    // Short binary values such as bit masks are often valid Latin-1. So a text must be UTF-8, or over two thirds ASCII.
    let is_readable = |text: &&[u8]| {
        std::str::from_utf8(text).is_ok()
            || text.iter().filter(|byte| byte.is_ascii()).count() * 3 > text.len() * 2
    };
    // This is the form DateAndTime of RFC 2579.
    let is_date = matches!(octets, [7 | 8, _, 1..=12, 1..=31, ..]) && matches!(octets.len(), 8 | 11);
    match as_text(octets).filter(is_readable) {
        _ if oid == ENGINE_ID => search.read_binary(octets),
        None if is_date => {}
        None => search.read_opaque(octets),
        Some(text) if is_vendors && may_be_interpreted => {
            search.read_words(text, search.need_of(Side::Device));
        }
        Some(text) if oid == SYS_DESCR || is_reading(text) => search.read_words(text, DeviceNeed::Unneeded),
        Some(text) if is_vendors => search.read_free_text(text),
        Some(text) => search.read_value(text, DeviceNeed::Unneeded),
    }
}

/// Reads an octet string. Returns it if it is a text of a vendor's object whose meaning is not known.
fn read_octets(survey: &mut PrivacySurvey, oid: &str, bytes: &[u8]) -> Option<Vec<u8>> {
    let is_text = as_text(bytes).is_some();
    let text = as_text(bytes).unwrap_or_default();
    let is_binary = !is_text || std::str::from_utf8(text).is_err();
    let kind = known_kind(oid);
    let holds_macs = MAC_COLUMNS
        .iter()
        .any(|column| oid.strip_prefix("1.3.6.1.2.1.").is_some_and(|below| below.starts_with(column)));
    match (kind, bytes) {
        _ if oid == ENGINE_ID => read_engine(survey, bytes),
        (Some(PrivateKind::Address), &[a, b, c, d]) => {
            survey.add_value(PrivateKind::Address, PrivateValue::V4([a, b, c, d].into()))
        }
        (Some(kind), _) if is_text => {
            survey.add(kind, text);
            survey.read_shapes("", text);
        }
        (Some(kind), _) => survey.add_value(kind, PrivateValue::Bytes(bytes.to_vec())),
        // The target of a notification is an address and a port.
        (None, &[a, b, c, d, _, _]) if oid.starts_with("1.3.6.1.6.3.12.1.2.1.3.") => {
            survey.add_value(PrivateKind::Address, PrivateValue::V4([a, b, c, d].into()));
        }
        // Six bytes may also be the states of outlets, as bits or as small numbers.
        (None, [_, _, _, _, _, _])
            if holds_macs || is_binary && bytes.iter().collect::<BTreeSet<_>>().len() >= 5 =>
        {
            survey.add_guess(PrivateKind::Mac, PrivateValue::Bytes(bytes.to_vec()));
        }
        // Four or sixteen binary bytes may be an IP address. Other binary values are not judged here.
        (None, &[a, b, c, d]) if is_binary && !are_states(bytes) => {
            survey.add_guess(PrivateKind::Address, PrivateValue::V4([a, b, c, d].into()));
        }
        (None, _) if !is_text || is_binary && bytes.len() == 16 => {
            if let Ok(octets) = <[u8; 16]>::try_from(bytes) {
                survey.add_guess(PrivateKind::Address, PrivateValue::V6(Ipv6Addr::from(octets)));
            }
        }
        // What is left is a text whose meaning is not known.
        (None, _) => {
            survey.read_shapes("", text);
            if PRODUCT_OBJECTS.iter().any(|column| oid.starts_with(column)) {
                survey.add_product(&String::from_utf8_lossy(text));
            }
            if oid == SYS_DESCR {
                survey.add_description(&String::from_utf8_lossy(text));
            }
            return oid.starts_with(ENTERPRISES).then(|| text.trim_ascii().to_vec());
        }
    }
    None
}

/// Returns whether four bytes are the states of outlets, as small numbers or as a mask of up to eight bits.
fn are_states(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte < 8) || bytes.ends_with(&[0, 0, 0])
}

/// Judges the texts of one column. Names of outlets differ from row to row, and are not sentences, dates or base64.
fn read_column(survey: &mut PrivacySurvey, rows: &BTreeMap<&str, Vec<u8>>) {
    let no_name_pattern = regex!(r"(?i-u)=$|\d\d/\d\d/\d\d|\d 20\d\d$");
    let is_sentence = |text: &&&Vec<u8>| {
        let is_word = |word: &&[u8]| word.len() >= 3 && word.iter().all(u8::is_ascii_alphabetic);
        text.split(|byte| *byte == b' ').filter(is_word).count() >= 3
    };
    let texts: BTreeSet<&Vec<u8>> = rows.values().collect();
    let (serials, others): (Vec<_>, Vec<_>) = texts.into_iter().partition(|text| looks_like_serial(text));
    let words: Vec<&Vec<u8>> = others.into_iter().filter(|text| !is_reading(text)).collect();
    let named_rows = rows
        .values()
        .filter(|text| !is_ordinary(text) && !is_reading(text) && !looks_like_serial(text))
        .count();
    // A name may occur twice, because a machine may have two power supplies.
    let holds_names = words.len() >= FEWEST_NAMES
        && named_rows <= words.len() * 2
        && !words.iter().any(|text| no_name_pattern.is_match(text))
        && words.iter().filter(is_sentence).count() * 2 < words.len();
    for serial in serials {
        survey.add_guess(PrivateKind::Serial, PrivateValue::Word(serial.clone()));
    }
    if holds_names {
        for word in words {
            survey.add_guess(PrivateKind::Name, PrivateValue::parse(word));
        }
    }
}

/// Reads the id of an engine. After the vendor, its fifth byte says what the rest is (RFC 3411, 5).
pub(super) fn read_engine(survey: &mut PrivacySurvey, id: &[u8]) {
    match id.get(4..).unwrap_or_default() {
        &[1, a, b, c, d] => survey.add_value(PrivateKind::Address, PrivateValue::V4([a, b, c, d].into())),
        [4, text @ ..] if text.is_ascii() => survey.add(PrivateKind::Name, text),
        [_, rest @ ..] => survey.add_value(PrivateKind::Identifier, PrivateValue::Bytes(rest.to_vec())),
        [] => {}
    }
}

pub(super) fn replace_engine(table: &ReplacementTable, id: &mut Value) {
    replace_hex(id, |bytes| {
        if let [_, _, _, _, 1, address @ ..] = bytes {
            table.replace_v4(address);
        }
        table.replace_fixed(bytes);
    });
}

/// Changes the bytes of a value in hex. Its masked bytes stay masked.
pub(super) fn replace_hex(value: &mut Value, change: impl FnOnce(&mut [u8])) {
    let Some(Ok(mut recorded)) = value.as_str().map(str::parse::<RecordedBytes>) else {
        return;
    };
    let mut bytes = recorded.to_lossy();
    change(&mut bytes);
    for (old, new) in recorded.0.iter_mut().zip(bytes) {
        if old.is_some() {
            *old = Some(new);
        }
    }
    *value = recorded.to_string().into();
}

/// Replaces the private values in all variables, and reorders the walks whose identifiers have changed.
pub(super) fn replace(table: &ReplacementTable, events: &mut [TranscriptEvent]) {
    // Find the tables of vendors that are indexed by an address.
    let mut tables = AddressTables::default();
    for variable in events.iter().filter_map(pdu).flat_map(variables).filter(|variable| variable[1] == "ip") {
        if let (Some(arcs), Some(Ok(address))) = (arcs(variable), variable[2].as_str().map(str::parse)) {
            tables.add(&arcs, address);
        }
    }

    // Replace the values, and the indexes in the identifiers.
    let walks = walking_events(events);
    let old_order: BTreeSet<Vec<u32>> = walked(events, &walks).into_keys().collect();
    let mut renamed = HashMap::new();
    for pdu in events.iter_mut().filter_map(pdu_mut) {
        for variable in variables_mut(pdu) {
            replace_value(table, &tables, variable);
            if let Some(old) = arcs(variable) {
                let new = tables.replace(table, &old);
                if new != old {
                    variable[0] = snmp_index::format(&new).into();
                    renamed.insert(old, new);
                }
            }
        }
    }

    // A walk must still ascend. So the object that was the nth gives its place to the one that is the nth now.
    let old_order = old_order.into_iter().map(|old| renamed.get(&old).cloned().unwrap_or(old));
    let moves: HashMap<Vec<u32>, Value> = old_order
        .zip(walked(events, &walks))
        .filter(|(old, (new, _))| old != new)
        .map(|(old, (_, new))| (old, new))
        .collect();
    for index in walks {
        for variable in pdu_mut(&mut events[index]).into_iter().flat_map(variables_mut) {
            match arcs(variable).and_then(|arcs| moves.get(&arcs)) {
                // A request has only the identifier, and an answer has the value too.
                Some(new) if variable[2].is_null() => variable[0] = new[0].clone(),
                Some(new) => *variable = new.clone(),
                None => {}
            }
        }
    }
}

/// Returns the indexes of the requests for the next objects, and of the answers to them.
fn walking_events(events: &[TranscriptEvent]) -> Vec<usize> {
    let mut is_walking = HashMap::new();
    let mut walks = Vec::new();
    for (index, event) in events.iter().enumerate() {
        let Some(pdu) = pdu(event) else { continue };
        let key = (event.session, pdu["id"].as_i64());
        if pdu["pdu"] != "response" {
            is_walking.insert(key, pdu["pdu"] == "get-next" || pdu["pdu"] == "get-bulk");
        }
        // An imported walk has only answers.
        if is_walking.get(&key) != Some(&false) {
            walks.push(index);
        }
    }
    walks
}

/// Returns the first value of each object that a walk has met.
fn walked(events: &[TranscriptEvent], walks: &[usize]) -> BTreeMap<Vec<u32>, Value> {
    // The events are read backwards, because the map keeps the last value for each key.
    let all = walks.iter().rev().filter_map(|index| pdu(&events[*index])).flat_map(variables);
    all.filter(|variable| !variable[2].is_null())
        .filter_map(|variable| Some((arcs(variable)?, variable.clone())))
        .collect()
}

fn replace_value(table: &ReplacementTable, tables: &AddressTables, variable: &mut Value) {
    let Some([Value::String(oid), kind, value]) = variable.as_array_mut().map(Vec::as_mut_slice) else {
        return;
    };
    let text = value.as_str().unwrap_or_default();
    match kind.as_str().unwrap_or_default() {
        "oid" if let Some(arcs) = snmp_index::parse(text) => {
            if oid != SYS_OBJECT_ID {
                *value = snmp_index::format(&tables.replace(table, &arcs)).into();
            }
        }
        "ip" => *value = table.replace_text(text).into(),
        "string" => {
            // The bytes of a MAC address may be readable by chance, and those of its replacement are not.
            let bytes = super::edit::apply(text.as_bytes(), &table.edits(text.as_bytes()));
            match String::from_utf8(bytes.clone()) {
                Ok(new) if !new.contains('\0') => *value = new.into(),
                _ => {
                    *kind = "hex".into();
                    *value = hex::encode(&bytes).into();
                }
            }
        }
        _ if oid == ENGINE_ID => replace_engine(table, value),
        _ if value.is_string() && bytes(text).is_some() => replace_hex(value, |bytes| {
            // These are the lengths of an IPv4 address, and of one with a port.
            if matches!(bytes.len(), 4 | 6) {
                table.replace_v4(bytes);
            }
            table.replace_fixed(bytes);
        }),
        _ => table.replace_json(value),
    }
}
