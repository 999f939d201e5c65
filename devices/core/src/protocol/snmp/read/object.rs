//! Checks the `[[face.snmp.object]]` entries, and expands each into its instances.

use crate::spec::lower::plug;
use std::collections::HashMap;

use fencelab_wire::snmp::{Oid, Value};
use toml::Spanned;

use crate::error::{Error, suggest};
use crate::plant::{Power, PowerCommand};
use crate::protocol::snmp::described::{
    InstanceRow, ObjectContent, ObjectType, PowerCodes, PowerString, SnmpObject, ValueSource,
};
use crate::protocol::snmp::read::{kind, one_value, value};
use crate::protocol::snmp::written as raw;
use crate::spec::PlantSpec;
use crate::spec::lower::not_empty;
use crate::spec::pattern::{PatternInput, PlugPattern};
use crate::spec::place::SpecSource;
use crate::spec::text::WordOrNumber;

/// A `[[face.snmp.object]]` entry with its position in the file.
type RawObject = Spanned<raw::RawSnmpObject>;

/// The identifier and the plugs of an instance that is being built.
struct ObjectInstance {
    oid: Oid,
    plugs: Vec<usize>,
}

/// Returns the objects and all their instances.
pub(super) fn objects(
    raw: &[RawObject],
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<(Vec<SnmpObject>, Vec<InstanceRow>), Error> {
    let mut objects: Vec<SnmpObject> = Vec::new();
    let mut rows = Vec::new();
    let mut seen: HashMap<Oid, usize> = HashMap::new();
    for (index, raw) in raw.iter().enumerate() {
        let object = object(raw.get_ref(), place)?;
        if let Some(name) = &raw.get_ref().name
            && objects.iter().any(|other| other.name == object.name)
        {
            return Err(place.error(name, format!("the object `{}` is defined twice", object.name), None));
        }
        let plugs = object_plugs(raw.get_ref(), plant, place)?;
        for instance in instances(raw.get_ref(), &object, &plugs, plant, place)? {
            if let Some(other) = seen.insert(instance.oid.clone(), index) {
                let other_name = objects.get(other).map_or("this object", |other| other.name.as_str());
                let what = format!("{} is defined twice; it is also of {other_name}", instance.oid);
                let hint = "put a placeholder into the oid, for example {plug}".to_owned();
                return Err(place.error(&raw.get_ref().oid, what, Some(hint)));
            }
            let value =
                initial(raw.get_ref(), &object, &plugs, instance.plugs.first().copied(), plant, place)?;
            rows.push(row(raw.get_ref(), &object, index, instance, value));
        }
        objects.push(object);
    }
    Ok((objects, rows))
}

/// Checks one entry, without its instances.
fn object(raw: &raw::RawSnmpObject, place: &SpecSource<'_>) -> Result<SnmpObject, Error> {
    let pattern = |text: &crate::spec::raw::SpannedText| {
        PlugPattern::parse(text.get_ref().trim()).map_err(|what| place.error(text, what, None))
    };
    let oid = pattern(&raw.oid)?;
    let (kind, is_hex) = infer_type(raw, place)?;
    let shows =
        raw.shows.as_ref().map(|shows| self::shows(shows.get_ref(), kind, is_hex, place)).transpose()?;
    let orders = orders(raw, kind, is_hex, place)?;
    let accepts = raw.accepts.iter().flatten();
    let accepts: Vec<Value> = accepts.map(|at| value(at, kind, is_hex, place)).collect::<Result<_, _>>()?;
    let is_last = raw.value.as_ref().is_some_and(|at| is_last(at.get_ref(), &orders, kind));
    let mut writable = raw.writable.as_ref().is_some_and(|writable| *writable.get_ref());

    // At most one key may say where the value comes from.
    let sources = [raw.shows.is_some(), raw.each.is_some(), raw.names.is_some(), raw.value.is_some()];
    match sources.into_iter().filter(|is_given| *is_given).count() {
        // No value is described, so the object returns what was written last.
        0 if !orders.is_empty() => writable = true,
        0 => {
            let hint = "write `value`, `names`, `shows`, `each` or `orders`".to_owned();
            return Err(place.error(&raw.oid, "an object without a value", Some(hint)));
        }
        1 => writable |= is_last,
        _ => {
            let what = "`value`, `names`, `shows` and `each` exclude each other";
            return Err(place.error(&raw.oid, what, Some("keep one of them".to_owned())));
        }
    }

    let content = match (shows, &raw.each) {
        (Some(shows), _) => {
            if writable && let Some(at) = &raw.writable {
                let hint = "describe in `orders` what a written value does".to_owned();
                return Err(place.error(
                    at,
                    "an object that shows the power of a plug cannot store a value",
                    Some(hint),
                ));
            }
            ObjectContent::Power(shows)
        }
        (None, Some(at)) => ObjectContent::Each(each(at, raw, kind, place)?),
        (None, None) => ObjectContent::Fixed,
    };

    let name = match &raw.name {
        Some(name) => not_empty(name, place)?,
        None => raw.oid.get_ref().trim().trim_start_matches('.').to_owned(),
    };
    let prefix = prefix(raw, &oid, place)?;
    let source = raw.source.as_ref().map(|text| not_empty(text, place)).transpose()?;
    if let Some(watts) =
        raw.watts.as_ref().filter(|watts| !watts.get_ref().is_normal() || *watts.get_ref() < 0.0)
    {
        return Err(place.error(watts, "the watts of one unit must be above 0", None));
    }
    let watts = raw.watts.as_ref().map(|watts| *watts.get_ref());
    Ok(SnmpObject { watts, name, oid, prefix, kind, is_hex, content, orders, accepts, writable, source })
}

/// Returns the object's `type`, or infers it from the other keys.
fn infer_type(raw: &raw::RawSnmpObject, place: &SpecSource<'_>) -> Result<(ObjectType, bool), Error> {
    if let Some(text) = &raw.kind {
        return kind(text, place);
    }
    // Beside `orders`, a word such as `"last"` does not make the object a text.
    let is_text = matches!(&raw.value, Some(at) if matches!(at.get_ref(), WordOrNumber::Word(_)))
        && raw.orders.is_none();
    let octets = raw.each.is_some() || raw.names.is_some() || is_text;
    Ok((if octets { ObjectType::Octets } else { ObjectType::Integer }, false))
}

/// Returns whether a value is the keyword `"last"`. For a text object without `orders` it is an ordinary
/// text.
fn is_last(written: &WordOrNumber, orders: &[(Value, PowerCommand)], kind: ObjectType) -> bool {
    matches!(written, WordOrNumber::Word(word) if word == "last")
        && (kind != ObjectType::Octets || !orders.is_empty())
}

fn shows(
    raw: &raw::RawSnmpPowerCodes,
    kind: ObjectType,
    is_hex: bool,
    place: &SpecSource<'_>,
) -> Result<PowerCodes, Error> {
    let read = |at: &raw::RawSnmpValue| value(at, kind, is_hex, place);
    let shows = PowerCodes {
        on: read(&raw.on)?,
        off: read(&raw.off)?,
        turning_on: raw.turning_on.as_ref().map(read).transpose()?,
        turning_off: raw.turning_off.as_ref().map(read).transpose()?,
        others: Vec::new(),
    };
    if shows.on == shows.off {
        return Err(place.error(&raw.off, "on and off look the same", None));
    }
    Ok(shows)
}

fn orders(
    raw: &raw::RawSnmpObject,
    kind: ObjectType,
    is_hex: bool,
    place: &SpecSource<'_>,
) -> Result<Vec<(Value, PowerCommand)>, Error> {
    let Some(at) = &raw.orders else { return Ok(Vec::new()) };
    let table = at.get_ref();
    let all = [
        (&table.on, PowerCommand::On),
        (&table.off, PowerCommand::Off),
        (&table.cycle, PowerCommand::Cycle),
        (&table.reset, PowerCommand::Reset),
        (&table.nmi, PowerCommand::Nmi),
        (&table.soft_off, PowerCommand::SoftOff),
        (&table.cancel, PowerCommand::Cancel),
    ];
    let mut orders: Vec<(Value, PowerCommand)> = Vec::new();
    for (values, command) in all {
        let Some(at) = values else { continue };
        for written in &at.get_ref().0 {
            let value = one_value(written, kind, is_hex).map_err(|what| place.error(at, what, None))?;
            if orders.iter().any(|(other, _)| *other == value) {
                return Err(place.error(at, "one value stands for two orders", None));
            }
            orders.push((value, command));
        }
    }
    if orders.is_empty() {
        let hint = "for example orders = { on = 1, off = 2 }".to_owned();
        return Err(place.error(at, "`orders` is empty", Some(hint)));
    }
    Ok(orders)
}

fn each(
    at: &Spanned<raw::RawSnmpPlugString>,
    raw: &raw::RawSnmpObject,
    kind: ObjectType,
    place: &SpecSource<'_>,
) -> Result<PowerString, Error> {
    let each = at.get_ref();
    let separator = each.separator.clone().unwrap_or_else(|| ",".to_owned());
    if kind != ObjectType::Octets || raw.orders.is_some() || raw.accepts.is_some() {
        let what = "`each` is for a type = \"string\" without `orders` and `accepts`";
        return Err(place.error(at, what, Some("writable = true lets it be written".to_owned())));
    }
    let is_ambiguous = |word: &str| word.is_empty() || (!separator.is_empty() && word.contains(&separator));
    if each.on == each.off || is_ambiguous(&each.on) || is_ambiguous(&each.off) {
        return Err(place.error(at, "the elements of `each` cannot be distinguished", None));
    }
    // Without a separator, elements are found by their length.
    if separator.is_empty() && each.on.len() != each.off.len() {
        return Err(place.error(at, "without a separator both elements need the same length", None));
    }
    Ok(PowerString { on: each.on.clone(), off: each.off.clone(), separator })
}

/// Returns the subtree of all instances: the identifier up to its first placeholder, or that of a scalar
/// without its final 0.
fn prefix(raw: &raw::RawSnmpObject, pattern: &PlugPattern, place: &SpecSource<'_>) -> Result<Oid, Error> {
    let fixed_part = pattern.prefix();
    let text = if pattern.is_constant() {
        fixed_part.strip_suffix(".0").unwrap_or(fixed_part)
    } else {
        match fixed_part.rsplit_once('.') {
            Some((whole_arcs, _)) => whole_arcs,
            None => "",
        }
    };
    text.parse().map_err(|error| place.error(&raw.oid, format!("{error}"), None))
}

/// Returns the indexes of the object's plugs, in the device's order.
fn object_plugs(
    raw: &raw::RawSnmpObject,
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<Vec<usize>, Error> {
    let Some(names) = &raw.plugs else { return Ok((0..plant.plugs.len()).collect()) };
    names.iter().map(|name| plug(name, name.get_ref(), plant, place)).collect()
}

/// Expands the identifier of an object for its plugs.
///
/// An identifier without placeholders has one instance. Any other has one for each plug, except that an
/// object with `each` joins the plugs that get the same identifier.
fn instances(
    raw: &raw::RawSnmpObject,
    object: &SnmpObject,
    plugs: &[usize],
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<Vec<ObjectInstance>, Error> {
    let read = |text: &str| -> Result<Oid, Error> {
        text.parse().map_err(|error| place.error(&raw.oid, format!("{error}"), None))
    };
    let is_each = matches!(object.content, ObjectContent::Each(_));
    if object.oid.is_constant() {
        let oid = read(object.oid.prefix())?;
        let about_power = object.shows_power() || object.moves_power();
        // One order may switch a group of plugs, but it must say which.
        let is_group = raw.plugs.is_some() && !object.shows_power();
        if about_power && !is_each && !is_group && plugs.len() != 1 {
            let hint = "put {plug} into the oid, or name the plugs that are switched together, for example \
                        plugs = [\"1\", \"2\"]"
                .to_owned();
            let what = format!("one instance for the power of {} plugs", plugs.len());
            return Err(place.error(&raw.oid, what, Some(hint)));
        }
        let plugs = if about_power || raw.plugs.is_some() { plugs.to_vec() } else { Vec::new() };
        return Ok(vec![ObjectInstance { oid, plugs }]);
    }
    let mut instances: Vec<ObjectInstance> = Vec::new();
    let mut known: HashMap<Oid, usize> = HashMap::new();
    for index in plugs {
        let Some(input) = pattern_input(*index, plugs, plant) else { continue };
        let text = object.oid.expand(input).map_err(|what| place.error(&raw.oid, what, None))?;
        let oid = read(&text)?;
        match known.get(&oid).and_then(|other| instances.get_mut(*other)) {
            // Plugs with the same identifier share one string.
            Some(other) if is_each => other.plugs.push(*index),
            Some(_) => {
                let hint = "use placeholders that differ for each plug".to_owned();
                return Err(place.error(&raw.oid, format!("two plugs have {oid}"), Some(hint)));
            }
            None => {
                known.insert(oid.clone(), instances.len());
                instances.push(ObjectInstance { oid, plugs: vec![*index] });
            }
        }
    }
    Ok(instances)
}

/// Returns the plug at an index, as patterns see it.
fn pattern_input<'a>(index: usize, chosen: &[usize], plant: &'a PlantSpec) -> Option<PatternInput<'a>> {
    let (plug, _) = plant.plugs.get(index)?;
    Some(PatternInput { plug, place: index + 1, count: chosen.len() })
}

fn row(
    raw: &raw::RawSnmpObject,
    object: &SnmpObject,
    index: usize,
    instance: ObjectInstance,
    value: Value,
) -> InstanceRow {
    let ObjectInstance { oid, plugs } = instance;
    let below = oid.below(&object.prefix).unwrap_or_default();
    let suffix: String = below.iter().map(|arc| format!(".{arc}")).collect();
    let label = if raw.name.is_some() { format!("{}{suffix}", object.name) } else { oid.to_string() };
    let cell = ValueSource::Described { object: index, plugs: plugs.into(), label: label.into() };
    InstanceRow { oid, value, cell }
}

/// Returns the initial value of an instance.
///
/// `chosen` has all plugs of the object, and `plug` is the first plug of this instance, if it is about any.
fn initial(
    raw: &raw::RawSnmpObject,
    object: &SnmpObject,
    chosen: &[usize],
    plug: Option<usize>,
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<Value, Error> {
    if let Some(at) = &raw.names {
        let names = at.get_ref();
        let position = plug.and_then(|index| chosen.iter().position(|other| *other == index));
        return match position.and_then(|position| names.get(position)) {
            Some(name) if names.len() == chosen.len() => Ok(Value::text(name)),
            _ => {
                let what = format!("{} names for {} plugs", names.len(), chosen.len());
                Err(place.error(
                    at,
                    what,
                    Some("give one name for each plug, and put {plug} into the oid".to_owned()),
                ))
            }
        };
    }
    match &raw.value {
        Some(at) if !is_last(at.get_ref(), &object.orders, object.kind) => {
            let expanded = |pattern: Result<PlugPattern, String>, input: PatternInput<'_>| {
                let text = pattern.and_then(|pattern| pattern.expand(input));
                text.map(WordOrNumber::Word).map_err(|what| place.error(at, what, None))
            };
            let written = match (at.get_ref(), plug.and_then(|index| pattern_input(index, chosen, plant))) {
                (WordOrNumber::Word(text), Some(input)) => expanded(PlugPattern::parse(text), input)?,
                // A text that is about no plug stays as it is, including its brackets, unless it counts the
                // plugs.
                (WordOrNumber::Word(text), None) => match PlugPattern::parse(text) {
                    Ok(pattern) if pattern.counts() => {
                        expanded(Ok(pattern), PatternInput { plug: "", place: 0, count: chosen.len() })?
                    }
                    _ => WordOrNumber::Word(text.clone()),
                },
                (WordOrNumber::Number(number), _) => WordOrNumber::Number(*number),
            };
            one_value(&written, object.kind, object.is_hex).map_err(|what| {
                let hint = "the value must be of the object's `type`".to_owned();
                place.error(at, what, Some(hint))
            })
        }
        _ => {
            // Before the first write, it shows the order that leads to the current power.
            let power = plug.and_then(|index| plant.plugs.get(index)).map_or(Power::On, |(_, power)| *power);
            let wanted = if power == Power::On { PowerCommand::On } else { PowerCommand::Off };
            let order = object.orders.iter().find(|(_, command)| *command == wanted);
            Ok(order.map_or_else(|| empty(object.kind), |(value, _)| value.clone()))
        }
    }
}

fn empty(kind: ObjectType) -> Value {
    match kind {
        ObjectType::Integer => Value::Integer(0),
        ObjectType::Octets => Value::OctetString(Vec::new()),
        ObjectType::ObjectId => Value::ObjectId(Oid::from([0, 0])),
        ObjectType::IpAddress => Value::IpAddress([0; 4]),
        ObjectType::Counter => Value::Counter32(0),
        ObjectType::Gauge => Value::Gauge32(0),
        ObjectType::Ticks => Value::TimeTicks(0),
        ObjectType::Opaque => Value::Opaque(Vec::new()),
        ObjectType::Counter64 => Value::Counter64(0),
    }
}

/// Finds an object by its name.
pub(super) fn by_name(
    text: &crate::spec::raw::SpannedText,
    objects: &[SnmpObject],
    place: &SpecSource<'_>,
) -> Result<usize, Error> {
    objects.iter().position(|object| object.name == *text.get_ref()).ok_or_else(|| {
        let hint = suggest(text.get_ref(), objects.iter().map(|object| object.name.as_str()));
        place.error(text, format!("there is no object `{}`", text.get_ref()), hint)
    })
}
