//! Checks the table `[face.snmp]`, and builds the description of the endpoint.

mod answers;
mod family;
mod object;
mod rules;
mod security;

use std::sync::Arc;

use fencelab_wire::snmp::{Oid, Value};

use crate::error::{Error, suggest};
use crate::protocol::snmp::described::{
    ErrorOverrides, InstanceRow, InstanceTable, KeyCache, ObjectContent, ObjectType, SnmpAppearance,
    SnmpFace, SnmpFailure, SnmpObject, ValueSource,
};
use crate::protocol::snmp::written as raw;
use crate::protocol::snmp::written::RawSnmpValue;
use crate::rule::{DocumentedState, StateMeaning, WireState};
use crate::spec::PlantSpec;
use crate::spec::lower::{rule, word};
use crate::spec::place::SpecSource;
use crate::spec::raw::{RawIdentity, SpannedText};
use crate::spec::text::{WordOrNumber, hex};

/// sysDescr, sysObjectID and sysUpTime (RFC 3418).
const SYS_DESCR: [u32; 9] = [1, 3, 6, 1, 2, 1, 1, 1, 0];
const SYS_OBJECT_ID: [u32; 9] = [1, 3, 6, 1, 2, 1, 1, 2, 0];
const SYS_UP_TIME: [u32; 9] = [1, 3, 6, 1, 2, 1, 1, 3, 0];
/// The subtree of the enterprise numbers.
const ENTERPRISES: [u32; 6] = [1, 3, 6, 1, 4, 1];

/// Checks the whole table, and returns the description of the endpoint.
pub(crate) fn face(
    raw: &raw::RawSnmpFace,
    device: &RawIdentity,
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<SnmpFace, Error> {
    let lacks = subtrees(&raw.lacks, place)?;
    let (mut objects, mut rows) = object::objects(&raw.object, plant, place)?;
    let mut recorded = Vec::new();
    let mut skipped = Vec::new();
    for name in &raw.answers {
        answers::add(name, &mut recorded, &mut skipped, place)?;
    }
    let families = family::add(raw, device, plant, &recorded, &mut objects, &mut rows, place)?;
    // The table keeps the first row of each instance, so described rows win over recorded ones, and those
    // over the built-in ones.
    rows.append(&mut recorded);
    rows.extend(builtin(device));
    rows.retain(|row| !lacks.iter().any(|subtree| row.oid.starts_with(subtree)));
    let prefixes = objects.iter().map(|object| object.prefix.clone()).collect();
    let table = InstanceTable::new(rows, prefixes);

    let mut states = rule::states(&raw.state, |seen| rules::appearance(seen, &objects, place), place)?;
    for state in families.states {
        if !states.iter().any(|described| described.state.name == state.state.name) {
            states.push(state);
        }
    }
    if states.is_empty() {
        states = default_states(&objects);
    }
    let dialect = rules::SnmpDialect { objects: &objects, plant };
    let rules =
        raw.rule.iter().map(|raw| rule::rule(&dialect, raw, &states, place)).collect::<Result<_, _>>()?;
    Ok(SnmpFace {
        takes_any_community: false,
        job: None,
        versions: security::versions(raw.versions.as_deref(), place)?,
        communities: security::communities(raw.communities.as_deref(), place)?,
        users: security::users(raw.users.as_deref(), place)?,
        engine_id: raw.engine_id.as_ref().map(|text| security::engine_id(text, place)).transpose()?,
        enterprise: enterprise(&table),
        context: raw.context.clone().unwrap_or_default(),
        max_size: security::max_size(raw.max_size.as_ref(), place)?,
        errors: errors(&raw.errors, place)?,
        objects,
        states,
        rules,
        families: families.names,
        serials: families.serials,
        until_switched: Arc::new(families.until_switched),
        table: Arc::new(table),
        skipped,
        keys: Arc::new(KeyCache::default()),
    })
}

/// Returns the objects that every agent has (RFC 3418). Described and recorded ones take precedence.
fn builtin(device: &RawIdentity) -> [InstanceRow; 2] {
    let firmware = device.firmware.as_deref().unwrap_or_default();
    let text = format!("{} {} {firmware}", device.vendor.get_ref(), device.model.get_ref());
    [
        InstanceRow {
            oid: Oid::from(SYS_DESCR),
            value: Value::text(text.trim_end()),
            cell: ValueSource::Recorded,
        },
        InstanceRow { oid: Oid::from(SYS_UP_TIME), value: Value::TimeTicks(0), cell: ValueSource::UpTime },
    ]
}

/// Returns the enterprise number in sysObjectID.
fn enterprise(table: &InstanceTable) -> u32 {
    let row = table.find(&Oid::from(SYS_OBJECT_ID)).and_then(|index| table.row(index));
    match row.map(|row| &row.value) {
        Some(Value::ObjectId(id)) => {
            id.below(&Oid::from(ENTERPRISES)).and_then(|below| below.first().copied()).unwrap_or_default()
        }
        _ => 0,
    }
}

/// Returns the states on and off, as the objects' codes define them.
fn default_states(objects: &[SnmpObject]) -> Vec<WireState<SnmpAppearance>> {
    let state_for = |name: &str, means: StateMeaning| {
        let seen = objects.iter().enumerate().filter_map(|(object, described)| match &described.content {
            ObjectContent::Power(shows) => {
                let value = if means == StateMeaning::On { &shows.on } else { &shows.off };
                Some(SnmpAppearance { object, shown: Ok(value.clone()) })
            }
            _ => None,
        });
        let state = DocumentedState::new(name, means, "the codes of the objects");
        WireState { state, seen: seen.collect() }
    };
    [state_for("power-on", StateMeaning::On), state_for("power-off", StateMeaning::Off)]
        .into_iter()
        .filter(|documented| !documented.seen.is_empty())
        .collect()
}

fn errors(raw: &raw::RawSnmpErrors, place: &SpecSource<'_>) -> Result<ErrorOverrides, Error> {
    let read = |text: &Option<SpannedText>| text.as_ref().map(|text| failure(text, place)).transpose();
    Ok(ErrorOverrides {
        read_only: read(&raw.read_only)?,
        no_access: read(&raw.no_access)?,
        no_such: read(&raw.no_such)?,
        wrong_value: read(&raw.wrong_value)?,
    })
}

fn failure(text: &SpannedText, place: &SpecSource<'_>) -> Result<SnmpFailure, Error> {
    SnmpFailure::by_name(text.get_ref()).ok_or_else(|| {
        let hint = suggest(text.get_ref(), SnmpFailure::names());
        place.error(text, format!("there is no error `{}`", text.get_ref()), hint)
    })
}

fn oid(text: &SpannedText, place: &SpecSource<'_>) -> Result<Oid, Error> {
    text.get_ref().trim().parse().map_err(|error| place.error(text, format!("{error}"), None))
}

fn subtrees(texts: &[SpannedText], place: &SpecSource<'_>) -> Result<Vec<Oid>, Error> {
    texts.iter().map(|text| oid(text, place)).collect()
}

/// Parses the key `type`. Also returns whether the object's texts are written in hex.
fn kind(text: &SpannedText, place: &SpecSource<'_>) -> Result<(ObjectType, bool), Error> {
    let words = [
        ("integer", (ObjectType::Integer, false)),
        ("string", (ObjectType::Octets, false)),
        ("hex", (ObjectType::Octets, true)),
        ("oid", (ObjectType::ObjectId, false)),
        ("ip", (ObjectType::IpAddress, false)),
        ("counter", (ObjectType::Counter, false)),
        ("gauge", (ObjectType::Gauge, false)),
        ("ticks", (ObjectType::Ticks, false)),
        ("opaque", (ObjectType::Opaque, true)),
        ("counter64", (ObjectType::Counter64, false)),
    ];
    word(text, &words, place)
}

/// Converts a raw value to an object's type. With `is_hex`, a text stands for octets.
fn value(at: &RawSnmpValue, kind: ObjectType, is_hex: bool, place: &SpecSource<'_>) -> Result<Value, Error> {
    one_value(at.get_ref(), kind, is_hex).map_err(|what| {
        let hint = "the value must be of the object's `type`".to_owned();
        place.error(at, what, Some(hint))
    })
}

fn one_value(written: &WordOrNumber, kind: ObjectType, is_hex: bool) -> Result<Value, String> {
    match written {
        WordOrNumber::Number(number) => number_value(*number, kind),
        WordOrNumber::Word(text) => text_value(text, kind, is_hex),
    }
}

fn number_value(number: i64, kind: ObjectType) -> Result<Value, String> {
    let out_of_range = |_| format!("{number} does not fit the type");
    let unsigned = || u32::try_from(number).map_err(out_of_range);
    match kind {
        ObjectType::Integer => {
            i32::try_from(number).map(|number| Value::Integer(number.into())).map_err(out_of_range)
        }
        ObjectType::Counter => unsigned().map(Value::Counter32),
        ObjectType::Gauge => unsigned().map(Value::Gauge32),
        ObjectType::Ticks => unsigned().map(Value::TimeTicks),
        ObjectType::Counter64 => u64::try_from(number).map(Value::Counter64).map_err(out_of_range),
        ObjectType::Octets | ObjectType::ObjectId | ObjectType::IpAddress | ObjectType::Opaque => {
            Err(format!("this must be a text, not the number {number}"))
        }
    }
}

fn text_value(text: &str, kind: ObjectType, is_hex: bool) -> Result<Value, String> {
    match kind {
        ObjectType::Octets if is_hex => hex(text).map(Value::OctetString),
        ObjectType::Octets => Ok(Value::text(text)),
        ObjectType::Opaque => hex(text).map(Value::Opaque),
        ObjectType::ObjectId => text.trim().parse().map(Value::ObjectId).map_err(|error| format!("{error}")),
        ObjectType::IpAddress => match text.trim().parse::<std::net::Ipv4Addr>() {
            Ok(address) => Ok(Value::IpAddress(address.octets())),
            Err(_) => Err(format!("`{text}` is no IPv4 address")),
        },
        // A template may have turned a number into text.
        ObjectType::Integer
        | ObjectType::Counter
        | ObjectType::Gauge
        | ObjectType::Ticks
        | ObjectType::Counter64 => match text.trim().parse() {
            Ok(number) => number_value(number, kind),
            Err(_) => Err(format!("this must be a number, not the text `{text}`")),
        },
    }
}
