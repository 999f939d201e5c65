//! Writes a learnt SNMP device as a `device.toml` and a table of recorded objects.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use fencelab_wire::snmp::{Binding, Oid, Value, walk};

use crate::description;
use crate::description::quoted;
use crate::device::{LearnOptions, NamedTranscript, RECORDED};
use crate::escape::escape_controls;
use crate::follow::OrderEffect;
use crate::note::Certainty;
use crate::snmp::index::{PlugName, TemplateArc};
use crate::snmp::model::{ControlObject, ControlReadback, FieldLocation, SnmpModel, SnmpPlug, StatusObject};
use crate::snmp::read::{SnmpEvidence, SnmpLogins, code};
use crate::story::EvidenceLine;
use crate::timing;
use fencelab_devices::Power;
use fencelab_devices::duration;

/// The texts of an SNMP device's draft.
pub(crate) struct SnmpDraft {
    pub(crate) toml: String,
    /// The description without the names of files, which do not exist yet.
    pub(crate) bare: String,
    pub(crate) recorded: String,
    pub(crate) entries: Vec<Binding>,
}

pub(crate) fn write(
    read: &SnmpEvidence,
    found: &SnmpModel,
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
) -> SnmpDraft {
    let entries = first_values(read);
    let writer = SnmpWriter { read, found, transcripts, options };
    SnmpDraft {
        toml: writer.text(true),
        bare: writer.text(false),
        recorded: walk::to_snmprec(&entries),
        entries,
    }
}

/// The most characters in the name of a state.
const STATE_NAME_MAX: usize = 60;

/// A further value of the status object, which becomes a `[[face.snmp.state]]`.
struct DraftState<'a> {
    name: String,
    means: &'static str,
    code: &'a str,
    place: &'a EvidenceLine,
}

/// The writer of an SNMP device's draft.
struct SnmpWriter<'a> {
    read: &'a SnmpEvidence,
    found: &'a SnmpModel,
    transcripts: &'a [NamedTranscript],
    options: &'a LearnOptions,
}

impl SnmpWriter<'_> {
    fn text(&self, names_files: bool) -> String {
        let mut text = description::head(self.transcripts);
        description::device(&mut text, self.transcripts, self.options, names_files, None);
        text.push_str("\n[plant]\n");
        self.plant(&mut text);
        text.push_str("\n[face.snmp]\n");
        text += &access(&self.read.access);
        if names_files {
            let _ = writeln!(text, "answers = [{}]", quoted(RECORDED));
        }
        self.objects(&mut text);
        self.states(&mut text);
        text
    }

    fn plant(&self, text: &mut String) {
        let plugs = &self.found.plugs;
        if plugs.iter().any(|plug| !plug.is_power_reported) {
            text.push_str("# unknown: the state of some plugs was never queried, so they start on.\n");
        }
        match as_range(plugs, &self.found.name) {
            Some((name, power)) => {
                let name =
                    if name == "{plug}" { String::new() } else { format!(", name = {}", quoted(&name)) };
                let _ = writeln!(text, "plugs = {{ count = {}{name}, power = \"{power}\" }}", plugs.len());
            }
            None => {
                text.push_str("plugs = [\n");
                for plug in plugs {
                    let _ = writeln!(
                        text,
                        "    {{ name = {}, power = \"{}\" }},",
                        quoted(&plug.name),
                        plug.power
                    );
                }
                text.push_str("]\n");
            }
        }
        let mut parts = Vec::new();
        for (power, found) in [(Power::Off, &self.found.off), (Power::On, &self.found.on)] {
            let (_, sentence) = timing::sentence(timing::switching(power), &found.delay);
            let _ = writeln!(text, "# {}.", escape_controls(&sentence));
            parts.push(format!("{power} = \"{}\"", duration::format(timing::value(&found.delay))));
        }
        let _ = writeln!(text, "delay = {{ {} }}", parts.join(", "));
    }

    fn objects(&self, text: &mut String) {
        let control = &self.found.control;
        for (number, status) in (1..).zip(&self.found.status) {
            let name = if number == 1 { "status".to_owned() } else { format!("status-{number}") };
            let as_control = (status.location == control.location).then_some(control);
            self.status(text, &name, status, as_control, number == 1);
        }
        if !self.found.status.iter().any(|status| status.location == control.location) {
            self.control(text, control);
        }
        if let Some((column, labels)) = &self.found.labels {
            let _ = writeln!(text, "\n[[face.snmp.object]]\nname = \"label\"\noid = \"{column}.{{plug}}\"");
            let _ = writeln!(text, "names = [{}]", description::list(labels.iter().map(String::as_str)));
        }
        self.writable(text);
    }

    /// Writes the keys that every object has, and returns the name of its type.
    fn head(
        &self,
        text: &mut String,
        name: &str,
        location: &FieldLocation,
        doubt: &str,
        places: &[EvidenceLine],
    ) -> &'static str {
        text.push_str("\n[[face.snmp.object]]");
        if !doubt.is_empty() {
            let _ = write!(text, " # likely: {}", escape_controls(doubt));
        }
        let object = if location.parted {
            TemplateArc::format_arcs(location.template.arcs.split_last().map_or(&[][..], |(_, arcs)| arcs))
        } else {
            location.template.text(self.is_plain())
        };
        let kind = self.kind(location);
        let _ = writeln!(text, "\nname = {}\noid = {}\ntype = \"{kind}\"", quoted(name), quoted(&object));
        if location.template.first_place().is_none()
            && let Some(plug) = self.found.plugs.first()
        {
            let _ = writeln!(text, "plugs = [{}]", quoted(&plug.name));
        }
        if let Some(place) = places.first() {
            let _ = writeln!(text, "source = {}", quoted(&place.to_string()));
        }
        kind
    }

    fn status(
        &self,
        text: &mut String,
        name: &str,
        status: &StatusObject,
        control: Option<&ControlObject>,
        is_main_status: bool,
    ) {
        let doubt = if status.certainty == Certainty::Certain { "" } else { status.doubt.as_str() };
        let kind = self.head(text, name, &status.location, doubt, &status.places);
        if status.location.parted {
            let base = self.found.plugs.first().and_then(|plug| status.location.field(&plug.numbers));
            let separator = base.and_then(|field| self.read.separators.get(&field.object).cloned());
            let _ = writeln!(
                text,
                "each = {{ on = {}, off = {}, separator = {} }}",
                quoted(&status.on),
                quoted(&status.off),
                quoted(separator.as_deref().unwrap_or(","))
            );
            if control.is_some() {
                text.push_str("writable = true\n");
            }
            return;
        }
        let mut shows = format!("on = {}, off = {}", literal(kind, &status.on), literal(kind, &status.off));
        for (key, timing) in [("turning-on", &self.found.on), ("turning-off", &self.found.off)] {
            if is_main_status
                && let Some(code) = &timing.transient_value
                && fits(kind, code)
            {
                let _ = write!(shows, ", {key} = {}", literal(kind, code));
            }
        }
        let _ = writeln!(text, "shows = {{ {shows} }}");
        if let Some(control) = control {
            orders(text, kind, control);
        }
    }

    fn control(&self, text: &mut String, control: &ControlObject) {
        let places: Vec<EvidenceLine> =
            control.orders.values().flatten().map(|(_, place)| place.clone()).collect();
        let kind = self.head(text, "control", &control.location, &control.doubt, &places);
        match &control.value {
            Some(ControlReadback::Same(code)) => {
                text.push_str("# likely: the object always had this value when it was read.\n");
                let _ = writeln!(text, "value = {}", literal(kind, code));
            }
            Some(ControlReadback::Last) => {
                text.push_str(
                    "# The recordings do not show what a read returns, so the \
                    draft returns the last power command.\n",
                );
            }
            None => {}
        }
        orders(text, kind, control);
    }

    /// Writes the objects that were written to and belong to no plug.
    fn writable(&self, text: &mut String) {
        let locations =
            || self.found.status.iter().map(|status| &status.location).chain([&self.found.control.location]);
        let described: BTreeSet<Oid> = (self.found.plugs.iter())
            .flat_map(|plug| locations().filter_map(|location| Some(location.field(&plug.numbers)?.object)))
            .collect();
        for (object, written) in &self.read.written {
            let is_described = described.contains(object);
            let first = self.read.table.objects.get(object).map_or(written, |seen| &seen.first);
            let kind = type_name(first);
            let value = code(first);
            if is_described || kind == "hex" || value.contains(['{', '}']) {
                continue;
            }
            let _ = writeln!(
                text,
                "\n[[face.snmp.object]] # likely: it was written once, and keeps what is written\noid = {}\ntype = \"{kind}\"\nvalue = {}\nwritable = true",
                quoted(&object.to_string()),
                literal(kind, &value)
            );
        }
    }

    fn states(&self, text: &mut String) {
        let Some(status) = self.found.status.first().filter(|status| !status.location.parted) else { return };
        let kind = self.kind(&status.location);
        let mut states: Vec<DraftState<'_>> = Vec::new();
        let mut known = BTreeSet::new();
        // A value of another type than the object's is not a state. It was damaged in transit.
        for (code, power, place) in status.also.iter().filter(|(code, ..)| fits(kind, code)) {
            let means = if *power == Power::On { "on" } else { "off" };
            states.push(DraftState { name: format!("{power}-{code}"), means, code, place });
        }
        for (code, place) in self.found.neither.iter().filter(|(code, _)| fits(kind, code)) {
            states.push(DraftState { name: format!("seen-{code}"), means: "neither", code, place });
        }
        if states.is_empty() {
            return;
        }
        let source = status.places.first().map(ToString::to_string).unwrap_or_default();
        for (name, code) in [("on", &status.on), ("off", &status.off)] {
            let _ = writeln!(
                text,
                "\n[[face.snmp.state]]\nname = \"power-{name}\"\nmeans = \"{name}\"\nseen = [{{ object = \"status\", value = {} }}]\nsource = {}",
                literal(kind, code),
                quoted(&source)
            );
        }
        for DraftState { name, means, code, place } in states {
            let name: String = name
                .chars()
                .filter(|c| !"()@,+\"".contains(*c) && !c.is_control())
                .take(STATE_NAME_MAX)
                .collect();
            if !known.insert(name.clone()) {
                continue;
            }
            let comment = if means == "neither" { " # seen, but what it means is unknown" } else { "" };
            let _ = writeln!(
                text,
                "\n[[face.snmp.state]]{comment}\nname = {}\nmeans = \"{means}\"\nseen = [{{ object = \"status\", value = {} }}]\nsource = {}",
                quoted(name.trim()),
                literal(kind, code),
                quoted(&place.to_string())
            );
        }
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

/// Returns the keys of the face for its versions and logins.
pub(crate) fn access(access: &SnmpLogins) -> String {
    let mut text = String::new();
    if !access.versions.is_empty() {
        let seen =
            escape_controls(&access.versions.iter().map(String::as_str).collect::<Vec<_>>().join(", "));
        let _ = writeln!(
            text,
            "# Versions that were seen: {seen}. Whether the device speaks others is not known."
        );
    }
    // A community that never wrote anything may be read-only. Its name is masked in the recording.
    let read_only_count = access.communities.values().filter(|wrote| !**wrote).count();
    let has_reader = access.communities.len() > 1 && read_only_count > 0;
    if access.is_built_in && !access.communities.is_empty() {
        let public = if has_reader { "read" } else { "write" };
        text.push_str(
            "# The agent was given no community, so the draft also accepts `public` and `private`.\n",
        );
        let _ = writeln!(
            text,
            "communities = [{{ name = \"lab\" }}, {{ name = \"private\", access = \"write\" }}, \
             {{ name = \"public\", access = \"{public}\" }}]"
        );
    } else if has_reader {
        text.push_str(
            "# likely: one of the communities was only used for \
             reading, so the draft makes it read-only.\n",
        );
        text.push_str("communities = [{ name = \"lab\", access = \"write\" }, { name = \"public\", access = \"read\" }]\n");
    }
    if !access.users.is_empty() {
        let users: Vec<String> = access
            .users
            .iter()
            .map(|(name, auth, privacy)| {
                // The first user becomes the lab's own user, whatever its recorded name.
                let is_first_user = access.users.first().is_some_and(|(first, ..)| first == name);
                let name = if is_first_user { "lab" } else { name };
                let part = |key: &str, value: &Option<String>| {
                    value
                        .as_ref()
                        .filter(|value| *value != "none")
                        .map(|value| format!(", {key} = {}", quoted(value)))
                };
                let parts =
                    [part("auth", auth), part("privacy", privacy)].into_iter().flatten().collect::<String>();
                format!("{{ name = {}{parts}, access = \"write\" }}", quoted(name))
            })
            .collect();
        let _ = writeln!(text, "users = [{}]", users.join(", "));
    }
    text
}

/// Returns the name pattern and the power of the plugs, if they are numbered from 1 and all alike.
fn as_range(plugs: &[SnmpPlug], name: &PlugName) -> Option<(String, Power)> {
    let power = plugs.first()?.power;
    // The last number counts up. Those before it must be the same in all plugs.
    let (_, fixed) = name.numbers.split_last()?;
    for (plug, number) in plugs.iter().zip(1..) {
        let wanted: Vec<u32> = fixed.iter().copied().chain([number]).collect();
        if plug.numbers != wanted || plug.power != power || plug.name != name.with(&wanted) {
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
    (!name.around.iter().any(|around| around.contains(['{', '}']))).then_some((text, power))
}

fn orders(text: &mut String, kind: &str, control: &ControlObject) {
    let mut parts = Vec::new();
    for effect in [OrderEffect::On, OrderEffect::Off, OrderEffect::Cycle] {
        let Some(codes) = control.orders.get(&effect) else { continue };
        let codes: Vec<String> = codes.iter().map(|(code, _)| literal(kind, code)).collect();
        let codes = match codes.as_slice() {
            [code] => code.clone(),
            codes => format!("[{}]", codes.join(", ")),
        };
        parts.push(format!("{} = {codes}", effect.name()));
    }
    for effect in [OrderEffect::On, OrderEffect::Off] {
        if !control.orders.contains_key(&effect) {
            let _ = writeln!(text, "# No {} was recorded.", effect.name());
        }
    }
    let _ = writeln!(text, "orders = {{ {} }}", parts.join(", "));
    if !control.accepts.is_empty() {
        let taken = control.accepts.iter().filter(|(code, _)| fits(kind, code));
        let codes: Vec<String> = taken.map(|(code, _)| literal(kind, code)).collect();
        let _ = writeln!(
            text,
            "# The device accepted these values, but their effect is unknown.\naccepts = [{}]",
            codes.join(", ")
        );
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

pub(crate) fn literal(kind: &str, code: &str) -> String {
    match kind {
        "integer" | "counter" | "gauge" | "ticks" | "counter64" if code.parse::<i64>().is_ok() => {
            code.to_owned()
        }
        _ => quoted(code),
    }
}
