//! Makes the objects and states of the MIB families that `family` names.
//!
//! A family is the outlet table of one MIB, as the crate `fencelab-mibs` has it. Each of its columns becomes
//! an object with an instance for each outlet.

mod columns;

use std::borrow::Cow;
use std::collections::BTreeMap;

use fencelab_mibs::{MibFamily, NamedInstance, OutletId, OutletState, SYS_OBJECT_ID, parse_families};
use fencelab_wire::snmp::{Oid, Value};
use toml::Spanned;

use crate::error::{Error, suggest};
use crate::protocol::snmp::described::{
    InstanceRow, ObjectContent, ObjectType, RecordedValue, SnmpAppearance, SnmpObject, SnmpState, ValueSource,
};
use crate::protocol::snmp::written::RawSnmpFace;
use crate::rule::{DocumentedState, StateMeaning};
use crate::spec::PlantSpec;
use crate::spec::lower::file_here;
use crate::spec::pattern::PlugPattern;
use crate::spec::place::SpecSource;
use crate::spec::raw::{RawIdentity, SpannedText};
use crate::spec::text::WordOrNumber;
use columns::ColumnSource;

/// The serial number of a device that describes none.
const SERIAL: &str = "LAB000000001";

/// What the families give an endpoint besides objects.
#[derive(Default)]
pub(super) struct FamilyParts {
    pub(super) names: Vec<String>,
    pub(super) states: Vec<SnmpState>,
    pub(super) serials: Vec<Oid>,
    pub(super) until_switched: BTreeMap<Oid, RecordedValue>,
}

/// Adds the objects of the families and their instances after the described ones, which take precedence.
///
/// `objects` and `rows` hold what the description has itself, and are extended. `recorded` has the rows of
/// its walks and transcripts.
pub(super) fn add(
    raw: &RawSnmpFace,
    device: &RawIdentity,
    plant: &PlantSpec,
    recorded: &[InstanceRow],
    objects: &mut Vec<SnmpObject>,
    rows: &mut Vec<InstanceRow>,
    place: &SpecSource<'_>,
) -> Result<FamilyParts, Error> {
    let mut parts = FamilyParts::default();
    let families = named_families(raw, place)?;
    let all_columns = || families.iter().flat_map(|family| &family.columns);
    if let Some(name) =
        raw.with.iter().find(|name| !all_columns().any(|column| column.name == *name.get_ref()))
    {
        let hint = suggest(
            name.get_ref(),
            all_columns().filter(|column| column.optional).map(|column| column.name.as_str()),
        );
        return Err(place.error(
            name,
            format!("no family of the device has a column `{}`", name.get_ref()),
            hint,
        ));
    }
    let Some(at) = &raw.family else { return Ok(parts) };
    let outlets = outlets(&families, plant).map_err(|what| place.error(at, what, None))?;
    let has_column = |outlet: &OutletId| all_columns().any(|column| column.instance(outlet).is_some());
    if raw.is_resized && !outlets.iter().all(has_column) {
        return Err(place.error(at, format!("this family cannot have {} outlets", outlets.len()), None));
    }
    let source = ColumnSource::new(&families, raw, plant, outlets, recorded);

    // A column gets an object unless the description has one of that name.
    let described_count = objects.len();
    let find_described = |objects: &[SnmpObject], name: &str| {
        objects[..described_count].iter().position(|object| object.name == name)
    };
    for family in &families {
        for column in &family.columns {
            let mut index = find_described(objects, &column.name);
            if index.is_none()
                && let Some(generated) = source.describe(family, column, objects.len())
            {
                index = Some(objects.len());
                objects.push(generated.object);
                rows.extend(generated.rows);
                parts.until_switched.extend(generated.until_switched);
            }
            // A plug exists and can be switched, so the states that deny this are left out.
            let is_of_plug = |name: &str| {
                !matches!(OutletState::named(name), OutletState::Absent | OutletState::NotSwitchable)
            };
            for (name, codes) in column.states.iter().filter(|(name, _)| is_of_plug(name)) {
                if let Some(object) = index
                    && let Some(code) = codes.first()
                {
                    let seen = SnmpAppearance { object, shown: Ok(code.clone()) };
                    let source = family.sources.first().map(|source| format!("{source}, {}", column.name));
                    state(&mut parts.states, name, source).seen.push(seen);
                }
            }
        }
        // An instance about the whole device is added only if it is neither described nor recorded.
        for (instance, value) in constants(family, device, plant, source.is_walk()) {
            let is_new = !objects.iter().any(|object| object.name == instance.name);
            if is_new && !source.has(&instance.oid) && !rows.iter().any(|row| row.oid == instance.oid) {
                add_constant(instance, value, objects, rows);
            }
        }
        parts.serials.extend(family.serial.iter().map(|serial| serial.oid.clone()));
        parts.names.push(family.name.clone());
    }
    // A described instance wins over a recorded one.
    for row in rows
        .iter()
        .filter(|row| matches!(row.cell, ValueSource::Described { object, .. } if object < described_count))
    {
        parts.until_switched.remove(&row.oid);
    }
    Ok(parts)
}

fn named_families(raw: &RawSnmpFace, place: &SpecSource<'_>) -> Result<Vec<Cow<'static, MibFamily>>, Error> {
    let Some(at) = &raw.family else { return Ok(Vec::new()) };
    let mut families: Vec<Cow<'static, MibFamily>> = Vec::new();
    for name in &at.get_ref().0 {
        let WordOrNumber::Word(name) = name else {
            return Err(place.error(at, "the name of a family is a text", None));
        };
        let family = match (fencelab_mibs::family(name), name.strip_suffix(".toml")) {
            (Some(family), _) => Cow::Borrowed(family),
            (None, Some(stem)) => Cow::Owned(read_file(&Spanned::new(at.span(), name.clone()), stem, place)?),
            (None, None) => {
                let hint = suggest(name, fencelab_mibs::families().iter().map(|family| family.name.as_str()));
                return Err(place.error(at, format!("there is no family `{name}`"), hint));
            }
        };
        if families.iter().any(|other| other.name == family.name) {
            return Err(place.error(at, format!("the family `{name}` is named twice"), None));
        }
        families.push(family);
    }
    Ok(families)
}

/// Reads a family from the device's folder. Of a file with several roots, it takes the first.
fn read_file(name: &SpannedText, stem: &str, place: &SpecSource<'_>) -> Result<MibFamily, Error> {
    file_here(name, &[".toml"], place)?;
    let invalid = |what: String| place.error(name, format!("{}: {what}", name.get_ref()), None);
    let bytes = place.folder.read(name.get_ref()).map_err(|error| invalid(error.to_string()))?;
    let families = parse_families(stem, &String::from_utf8_lossy(&bytes)).map_err(invalid)?;
    families.into_iter().next().ok_or_else(|| invalid("it has no family".to_owned()))
}

/// Returns the outlet of each plug.
fn outlets(families: &[Cow<'_, MibFamily>], plant: &PlantSpec) -> Result<Vec<OutletId>, String> {
    let Some(first) = families.first() else { return Err("`family` is empty".to_owned()) };
    let widest = families.iter().map(|family| family.index.len()).max().unwrap_or(1);
    let mut plugs: BTreeMap<OutletId, &str> = BTreeMap::new();
    let mut outlets = Vec::new();
    for (plug, _) in &plant.plugs {
        let Some(outlet) = OutletId::parse(plug, &first.separator).filter(|outlet| outlet.width() <= widest)
        else {
            let form = first.index.join(&first.separator).to_uppercase();
            return Err(format!("the plug `{plug}` is no outlet of {}; write {form}, from 1", first.name));
        };
        if let Some(other) = plugs.insert(outlet.clone(), plug) {
            return Err(format!("the plugs `{other}` and `{plug}` are the same outlet"));
        }
        outlets.push(outlet);
    }
    Ok(outlets)
}

/// Returns the state of this name, and adds it if it is new.
fn state<'a>(states: &'a mut Vec<SnmpState>, name: &str, source: Option<String>) -> &'a mut SnmpState {
    let at = states.iter().position(|known| known.state.name == name).unwrap_or_else(|| {
        let means = match OutletState::named(name) {
            OutletState::On => StateMeaning::On,
            OutletState::Off => StateMeaning::Off,
            _ => StateMeaning::Neither,
        };
        states.push(SnmpState { state: DocumentedState::new(name, means, String::new()), seen: Vec::new() });
        states.len() - 1
    });

    // An agent may read the state from any column of the device, so it cites them all.
    let cited = &mut states[at].state.source;
    if let Some(source) = source.filter(|source| !cited.contains(source)) {
        *cited = if cited.is_empty() { source } else { format!("{cited}; {source}") };
    }
    &mut states[at]
}

/// Returns the instances that are about the whole device. A walk gets no texts that it does not have.
fn constants(
    family: &MibFamily,
    device: &RawIdentity,
    plant: &PlantSpec,
    is_walk: bool,
) -> Vec<(NamedInstance, Value)> {
    let mut constants = Vec::new();
    if let Some(identity) = family.object_ids.first() {
        let name = "sysObjectID".to_owned();
        let instance = NamedInstance { name, oid: Oid::from(SYS_OBJECT_ID), is_gauge: false };
        constants.push((instance, Value::ObjectId(identity.clone())));
    }
    if let Some(count) = &family.count {
        let kind = if count.is_gauge { ObjectType::Gauge } else { ObjectType::Integer };
        let plugs = i64::try_from(plant.plugs.len()).unwrap_or_default();
        constants.push((count.clone(), kind.value_from_number(plugs)));
    }
    if is_walk {
        return constants;
    }
    let texts = [
        (&family.manufacturer, Some(device.vendor.get_ref().as_str())),
        (&family.model, Some(device.model.get_ref().as_str())),
        (&family.firmware, device.firmware.as_deref()),
        (&family.serial, Some(SERIAL)),
    ];
    for (instances, text) in texts {
        if let Some(instance) = instances.first()
            && let Some(text) = text
        {
            constants.push((instance.clone(), Value::text(text)));
        }
    }
    constants
}

fn add_constant(
    instance: NamedInstance,
    value: Value,
    objects: &mut Vec<SnmpObject>,
    rows: &mut Vec<InstanceRow>,
) {
    let NamedInstance { name, oid, .. } = instance;
    let (Ok(pattern), Some((last, prefix))) =
        (PlugPattern::parse(&oid.to_string()), oid.as_arcs().split_last())
    else {
        return;
    };
    let label = format!("{name}.{last}").into();
    let cell = ValueSource::Described { object: objects.len(), plugs: Box::default(), label };
    objects.push(SnmpObject {
        name,
        oid: pattern,
        prefix: Oid::from(prefix),
        kind: columns::type_of(&value),
        is_hex: false,
        content: ObjectContent::Fixed,
        orders: Vec::new(),
        accepts: Vec::new(),
        writable: false,
        watts: None,
        source: None,
    });
    rows.push(InstanceRow { oid, value, cell });
}
