//! Writes a learnt SNMP device as a `device.toml`.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use fencelab_devices::Power;
use fencelab_wire::snmp::{Binding, Oid, Value};
use toml_edit::{Item, Table};

use crate::description::{self, Description};
use crate::device::{LearnOptions, NamedTranscript, RECORDED};
use crate::follow::OrderEffect;
use crate::note::Certainty;
use crate::snmp::index::{PlugName, TemplateArc};
use crate::snmp::model::{ControlObject, ControlReadback, FieldLocation, SnmpModel, SnmpPlug, StatusObject};
use crate::snmp::read::{SnmpEvidence, SnmpLogins, code};
use crate::story::EvidenceLine;
use crate::timing;
use crate::values::{IntoItem, TableEdits, braces, in_braces, list, remarked, table};

/// The most characters in the name of a state.
const STATE_NAME_MAX: usize = 60;

pub(crate) fn write<'a>(
    read: &SnmpEvidence,
    found: &SnmpModel,
    transcripts: &'a [NamedTranscript],
    options: &LearnOptions,
) -> Description<'a> {
    let writer = SnmpWriter { read, found };
    let mut face = face(&read.access);
    face.set("object", writer.objects());
    face.set("state", writer.states());
    let device = description::device(transcripts, options, None);
    Description { transcripts, device, plant: writer.plant(), face: ("snmp", face) }
}

/// Returns why a model cannot be written as a device.
pub(crate) fn find_obstacle(read: &SnmpEvidence, found: &SnmpModel) -> Option<String> {
    if found.plugs.is_empty() {
        return Some("the plug's name does not fit the object that changes".to_owned());
    }
    let writer = SnmpWriter { read, found };
    let states = found.status.iter().flat_map(|it| [(&it.location, &it.on), (&it.location, &it.off)]);
    let orders = found.control.orders.values().flatten().map(|(code, _)| (&found.control.location, code));
    let (location, code) =
        states.chain(orders).find(|(location, code)| !fits(writer.kind(location), code))?;
    Some(format!("{} has values of several types, such as {code:?}", location.template.describe()))
}

/// The writer of an SNMP device's draft.
struct SnmpWriter<'a> {
    read: &'a SnmpEvidence,
    found: &'a SnmpModel,
}

impl SnmpWriter<'_> {
    fn plant(&self) -> Table {
        let plugs = &self.found.plugs;
        let mut plant = table! {
            "plugs" => match as_range(plugs, &self.found.name) {
                Some((name, power)) => braces! {
                    "count" => u32::try_from(plugs.len()).ok(),
                    "name" => (name != "{plug}").then_some(&name),
                    "power" => power,
                },
                None => description::plugs(plugs.iter().map(|plug| (&plug.name, plug.power))),
            },
        };
        if plugs.iter().any(|plug| !plug.is_power_reported) {
            plant.explain("plugs", "unknown: the state of some plugs was never queried, so they start on.");
        }
        for (power, found) in [(Power::Off, &self.found.off), (Power::On, &self.found.on)] {
            timing::add_delay(&mut plant, &power.to_string(), timing::switching(power), &found.delay);
        }
        plant
    }

    fn objects(&self) -> Vec<Table> {
        let control = &self.found.control;
        let mut objects = Vec::new();
        for (number, status) in (1..).zip(&self.found.status) {
            let name = if number == 1 { "status".to_owned() } else { format!("status-{number}") };
            let as_control = (status.location == control.location).then_some(control);
            objects.push(self.status(&name, status, as_control, number == 1));
        }
        if !self.found.status.iter().any(|status| status.location == control.location) {
            objects.push(self.control(control));
        }
        if let Some((column, labels)) = &self.found.labels {
            objects.push(
                table! { "name" => "label", "oid" => format!("{column}.{{plug}}"), "names" => list(labels) },
            );
        }
        objects.extend(self.writable());
        objects
    }

    /// Returns the keys that every object has.
    fn object(
        &self,
        name: &str,
        location: &FieldLocation,
        doubt: &str,
        source: Option<&EvidenceLine>,
    ) -> Table {
        let oid = if location.parted {
            TemplateArc::format_arcs(location.template.arcs.split_last().map_or(&[][..], |(_, arcs)| arcs))
        } else {
            location.template.text(self.is_plain())
        };
        let only_plug = self.found.plugs.first().filter(|_| location.template.first_place().is_none());
        let object = table! {
            "name" => name,
            "oid" => oid,
            "type" => self.kind(location),
            "plugs" => only_plug.map(|plug| list([&plug.name])),
            "source" => source,
        };
        if doubt.is_empty() { object } else { remarked(&format!("likely: {doubt}"), object) }
    }

    fn status(
        &self,
        name: &str,
        status: &StatusObject,
        control: Option<&ControlObject>,
        is_main_status: bool,
    ) -> Table {
        let doubt = if status.certainty == Certainty::Certain { "" } else { status.doubt.as_str() };
        let mut object = self.object(name, &status.location, doubt, status.places.first());
        if status.location.parted {
            let base = self.found.plugs.first().and_then(|plug| status.location.field(&plug.numbers));
            let separator = base.and_then(|field| self.read.separators.get(&field.object));
            let separator = separator.map_or(",", String::as_str);
            object
                .set("each", braces! { "on" => &status.on, "off" => &status.off, "separator" => separator });
            object.set("writable", control.map(|_| true));
            return object;
        }

        let kind = self.kind(&status.location);
        let mut shows = table! { "on" => literal(kind, &status.on), "off" => literal(kind, &status.off) };
        for (key, timing) in [("turning-on", &self.found.on), ("turning-off", &self.found.off)] {
            let code = timing.transient_value.as_ref().filter(|code| is_main_status && fits(kind, code));
            shows.set(key, code.map(|code| literal(kind, code)));
        }
        object.set("shows", in_braces(shows));
        if let Some(control) = control {
            add_orders(&mut object, kind, control);
        }
        object
    }

    fn control(&self, control: &ControlObject) -> Table {
        let source = control.orders.values().flatten().map(|(_, place)| place).next();
        let mut object = self.object("control", &control.location, &control.doubt, source);
        let kind = self.kind(&control.location);
        if let Some(ControlReadback::Same(code)) = &control.value {
            object.set("value", literal(kind, code));
            object.explain("value", "likely: the object always had this value when it was read.");
        }
        add_orders(&mut object, kind, control);
        if matches!(control.value, Some(ControlReadback::Last)) {
            let comment = "The recordings do not show what a read returns, so the draft returns the last power command.";
            object.explain("orders", comment);
        }
        object
    }

    /// Returns the objects that were written to and belong to no plug.
    fn writable(&self) -> Vec<Table> {
        let locations =
            || self.found.status.iter().map(|status| &status.location).chain([&self.found.control.location]);
        let described: BTreeSet<Oid> = (self.found.plugs.iter())
            .flat_map(|plug| locations().filter_map(|location| Some(location.field(&plug.numbers)?.object)))
            .collect();
        let mut objects = Vec::new();
        for (oid, written) in &self.read.written {
            let first = self.read.table.objects.get(oid).map_or(written, |seen| &seen.first);
            let (kind, value) = (type_name(first), code(first));
            if described.contains(oid) || kind == "hex" || value.contains(['{', '}']) {
                continue;
            }
            objects.push(remarked(
                "likely: it was written once, and keeps what is written",
                table! { "oid" => oid.to_string(), "type" => kind, "value" => literal(kind, &value), "writable" => true },
            ));
        }
        objects
    }

    /// Returns the values of the status object, if it has more than one for on and one for off.
    fn states(&self) -> Vec<Table> {
        let Some(status) = self.found.status.first().filter(|status| !status.location.parted) else {
            return Vec::new();
        };
        let kind = self.kind(&status.location);
        let also = status.also.iter().map(|(code, power, place)| (code, Some(*power), place));
        let neither = self.found.neither.iter().map(|(code, place)| (code, None, place));
        // A value of another type than the object's is not a state. It was damaged in transit.
        let further = Vec::from_iter(also.chain(neither).filter(|(code, ..)| fits(kind, code)));
        if further.is_empty() {
            return Vec::new();
        }

        let source = status.places.first().map(ToString::to_string).unwrap_or_default();
        let mut states = vec![
            description::state("power-on", Power::On, seen(kind, &status.on), &source),
            description::state("power-off", Power::Off, seen(kind, &status.off), &source),
        ];
        let mut known = BTreeSet::new();
        for (code, power, place) in further {
            let name = state_name(power, code);
            if !known.insert(name.clone()) {
                continue;
            }
            states.push(match power {
                Some(power) => description::state(name.trim(), power, seen(kind, code), place),
                None => remarked(
                    "seen, but what it means is unknown",
                    description::state(name.trim(), "neither", seen(kind, code), place),
                ),
            });
        }
        states
    }

    /// Returns whether the name of each plug is one number.
    fn is_plain(&self) -> bool {
        self.found.name.numbers.len() == 1 && self.found.name.around.iter().all(String::is_empty)
    }

    fn kind(&self, location: &FieldLocation) -> &'static str {
        let objects = self.found.plugs.iter().filter_map(|plug| Some(location.field(&plug.numbers)?.object));
        let value = |object: Oid| {
            self.read.written.get(&object).or(self.read.table.objects.get(&object).map(|seen| &seen.first))
        };
        objects.filter_map(value).next().map_or("integer", type_name)
    }
}

/// Returns the first value of each recorded object. A described object gets its value from the emulation instead.
pub(crate) fn first_values(read: &SnmpEvidence) -> Vec<Binding> {
    let objects = read.table.objects.iter();
    objects.map(|(object, seen)| Binding { object: object.clone(), value: seen.first.clone() }).collect()
}

fn seen(kind: &str, code: &str) -> Table {
    table! { "object" => "status", "value" => literal(kind, code) }
}

fn state_name(power: Option<Power>, code: &str) -> String {
    let name = power.map_or_else(|| format!("seen-{code}"), |power| format!("{power}-{code}"));
    name.chars().filter(|c| !"()@,+\"".contains(*c) && !c.is_control()).take(STATE_NAME_MAX).collect()
}

/// Returns the keys of the face for its recorded objects, its versions and its logins.
fn face(access: &SnmpLogins) -> Table {
    let mut face = table! { "answers" => list([RECORDED]) };
    if !access.versions.is_empty() {
        let seen = Vec::from_iter(access.versions.iter().map(String::as_str)).join(", ");
        let comment =
            format!("Versions that were seen: {seen}. Whether the device speaks others is not known.");
        face.explain("answers", &comment);
    }

    // A community that never wrote anything may be read-only. Its name is masked in the recording.
    let has_reader = access.communities.len() > 1 && access.communities.values().any(|wrote| !wrote);
    let public = table! { "name" => "public", "access" => if has_reader { "read" } else { "write" } };
    if access.is_built_in && !access.communities.is_empty() {
        let private = table! { "name" => "private", "access" => "write" };
        face.set("communities", list([table! { "name" => "lab" }, private, public]));
        let comment = "The agent was given no community, so the draft also accepts `public` and `private`.";
        face.explain("communities", comment);
    } else if has_reader {
        face.set("communities", list([table! { "name" => "lab", "access" => "write" }, public]));
        let comment =
            "likely: one of the communities was only used for reading, so the draft makes it read-only.";
        face.explain("communities", comment);
    }

    if let Some((first_user, ..)) = access.users.first() {
        let users = access.users.iter().map(|(name, auth, privacy)| {
            table! {
                // The first user becomes the lab's own user, whatever its recorded name.
                "name" => if name == first_user { "lab" } else { name },
                "auth" => auth.as_ref().filter(|auth| *auth != "none"),
                "privacy" => privacy.as_ref().filter(|privacy| *privacy != "none"),
                "access" => "write",
            }
        });
        face.set("users", list(users));
    }
    face
}

/// Returns the name pattern and the power of the plugs, if they are numbered from 1 and all alike.
fn as_range(plugs: &[SnmpPlug], name: &PlugName) -> Option<(String, Power)> {
    let power = plugs.first()?.power;
    // The last number counts up. Those before it must be the same in all plugs.
    let (_, fixed) = name.numbers.split_last()?;
    for (plug, number) in plugs.iter().zip(1..) {
        let wanted: Vec<u32> = fixed.iter().copied().chain([number]).collect();
        if plug.numbers != wanted || plug.power != power {
            return None;
        }
    }
    let mut text = name.around.first().cloned()?;
    for (position, around) in name.around.iter().enumerate().skip(1) {
        if position == name.numbers.len() {
            text.push_str("{plug}");
        } else {
            let _ = write!(text, "{}", name.numbers.get(position - 1)?);
        }
        text.push_str(around);
    }
    // A pattern has no leading zeros.
    let is_spelled =
        |(plug, number): (&SnmpPlug, u32)| text.replace("{plug}", &number.to_string()) == plug.name;
    let has_braces = name.around.iter().any(|around| around.contains(['{', '}']));
    (!has_braces && plugs.iter().zip(1..).all(is_spelled)).then_some((text, power))
}

fn add_orders(object: &mut Table, kind: &str, control: &ControlObject) {
    let mut orders = Table::new();
    for effect in [OrderEffect::On, OrderEffect::Off, OrderEffect::Cycle] {
        match control.orders.get(&effect).map(Vec::as_slice) {
            Some([(code, _)]) => orders.set(effect.name(), literal(kind, code)),
            Some(codes) => orders.set(effect.name(), list(codes.iter().map(|(code, _)| literal(kind, code)))),
            None => {}
        }
    }
    object.set("orders", in_braces(orders));
    for effect in [OrderEffect::On, OrderEffect::Off] {
        if !control.orders.contains_key(&effect) {
            object.explain("orders", &format!("No {} was recorded.", effect.name()));
        }
    }

    if !control.accepts.is_empty() {
        let taken = control.accepts.iter().filter(|(code, _)| fits(kind, code));
        object.set("accepts", list(taken.map(|(code, _)| literal(kind, code))));
        object.explain("accepts", "The device accepted these values, but their effect is unknown.");
    }
}

/// Returns the name of a value's type in `device.toml`.
pub(crate) fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Integer(_) => "integer",
        Value::OctetString(bytes) => match std::str::from_utf8(bytes) {
            Ok(text) if !text.chars().any(char::is_control) => "string",
            _ => "hex",
        },
        Value::ObjectId(_) => "oid",
        Value::IpAddress(_) => "ip",
        Value::Counter32(_) => "counter",
        Value::Gauge32(_) => "gauge",
        Value::TimeTicks(_) => "ticks",
        Value::Counter64(_) => "counter64",
        _ => "hex",
    }
}

/// Returns whether an object of this type can hold a value.
fn fits(kind: &str, code: &str) -> bool {
    match kind {
        "integer" => code.parse::<i64>().is_ok(),
        "counter" | "gauge" | "ticks" | "counter64" => code.parse::<u64>().is_ok(),
        "oid" => code.parse::<Oid>().is_ok(),
        "ip" => code.parse::<std::net::Ipv4Addr>().is_ok(),
        _ => true,
    }
}

fn literal(kind: &str, code: &str) -> Item {
    match (kind, code.parse::<i64>()) {
        ("integer" | "counter" | "gauge" | "ticks" | "counter64", Ok(number)) => number.into(),
        _ => code.into_item(),
    }
}
