//! Compares an SNMP device with a walk or a dialogue. Each object that was read is asked for by name, so an
//! object that the device lacks does not shift the rest of a walk.

mod exchanges;
mod outlets;
mod plausibility;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fencelab_devices::protocol::snmp::described::{ObjectContent, SnmpObject};
use fencelab_devices::time::{PowerStep, early_reads};
use fencelab_devices::{Credentials, Device, DeviceSpec, Plug, PowerCommand, SnmpFace};
use fencelab_mibs::{SYS_OBJECT_ID, WalkSurvey, object_id};
use fencelab_player::NamedTranscript;
use fencelab_player::snmp::player::{CommunityLogin, SnmpPlayer};
use fencelab_wire::snmp::{Binding, ErrorStatus, Oid, Pdu, Value};

use self::exchanges::SnmpExchange;
use self::outlets::OutletObjects;
use super::comparison::Comparison;
use super::comparison::DifferenceWeight::{self, Detail, Identity, Lacking, Remark, Switching, Version};
use crate::VerifyError;

const ENTERPRISES: [u32; 6] = [1, 3, 6, 1, 4, 1];
/// The enterprises of UCD-SNMP and Net-SNMP, whose sysObjectID the devices of many vendors keep.
const SHARED_ENTERPRISES: [u32; 2] = [2021, 8072];
/// A larger last number of an instance is taken for another index, not for a further outlet.
const OUTLET_NUMBER_MAX: u32 = 64;

pub(super) fn compare(
    spec: &Arc<DeviceSpec>,
    named: &NamedTranscript,
) -> Result<Option<Comparison>, VerifyError> {
    let Some((_, face)) = spec.endpoint::<SnmpFace>() else { return Ok(None) };
    let mut comparison = Comparison::default();
    let Some(login) = CommunityLogin::of(spec) else {
        comparison.add_gap("the device has no community, and the comparison uses only SNMP v1 or v2c");
        return Ok(Some(comparison));
    };
    let mut client = SnmpPlayer::new(Device::new(Arc::clone(spec), &Credentials::default(), 1), &login);
    let identities = read_identities(&mut client, named, &mut comparison);
    // Most devices are of another vendor, and a walk takes long to read.
    if let Some(identities) = identities.as_ref().filter(|identities| identities.are_of_two_vendors()) {
        identities.add_difference(Identity, &mut comparison);
        comparison.is_other_vendor = true;
        return Ok(Some(comparison));
    }
    let (exchanges, unanswered) = exchanges::read(named)?;
    if unanswered > 0 {
        comparison.add_note(format!("{unanswered} requests without an answer in the recording"));
    }
    let survey = exchanges::survey(&exchanges);
    if let Some(identities) = &identities {
        identities.compare(&survey, &mut comparison);
    }
    let objects = OutletObjects::new(&face, survey);
    for (plug, power) in objects.powers_at_start(&exchanges) {
        if let Some((name, _)) = spec.plant.plugs.get(plug) {
            client.device.plant_mut().set(client.now, name, power);
        }
    }
    comparison.is_standard = true;
    let walked = objects.compare_indexes(&exchanges, spec.plant.plugs.len(), &mut comparison);
    for doubt in plausibility::doubts(&objects.documented, &exchanges) {
        comparison.add_gap(doubt);
    }
    let device_orders = face.objects.iter().flat_map(|object| &object.orders).map(|(_, order)| *order);
    let unseen_orders =
        device_orders.filter(|order| [PowerCommand::On, PowerCommand::Off].contains(order)).collect();
    let is_accepted = |exchange: &&SnmpExchange| exchange.write().is_some() && exchange.answer.error.is_ok();
    let mut verifier = SnmpVerifier {
        writers: exchanges.iter().filter(is_accepted).map(|exchange| exchange.community).collect(),
        client,
        objects,
        walked,
        comparison,
        steps: Vec::new(),
        late: Vec::new(),
        agreeing: BTreeMap::new(),
        unseen_orders,
        opposite: Vec::new(),
        has_written: false,
        has_state: false,
        has_order: false,
    };
    exchanges.iter().for_each(|exchange| verifier.exchange(exchange));
    Ok(Some(verifier.finish()))
}

/// Returns a function that reads an instance of the device.
pub(super) fn value_reader(spec: &Arc<DeviceSpec>) -> Option<impl FnMut(&Oid) -> Option<Value>> {
    spec.endpoint::<SnmpFace>()?;
    let device = Device::new(Arc::clone(spec), &Credentials::default(), 1);
    let mut client = CommunityLogin::of(spec).map(|login| SnmpPlayer::new(device, &login));
    Some(move |instance: &Oid| client.as_mut()?.get(instance))
}

/// The sysObjectID of the recording and that of the device.
struct ObjectIdentities {
    line: usize,
    recorded: Oid,
    emulated: Oid,
}

fn read_identities(
    client: &mut SnmpPlayer,
    named: &NamedTranscript,
    comparison: &mut Comparison,
) -> Option<ObjectIdentities> {
    let object = Oid::from(SYS_OBJECT_ID);
    let recorded = exchanges::first_value(named, &object);
    let Some((line, recorded)) = recorded.and_then(|(line, value)| Some((line, object_id(&value)?))) else {
        comparison.add_note("sysObjectID, which the recording does not have");
        return None;
    };
    Some(ObjectIdentities { line, recorded, emulated: object_id(&client.get(&object)?)? })
}

fn enterprise(id: &Oid) -> Option<u32> {
    id.below(&Oid::from(ENTERPRISES))?.first().copied()
}

impl ObjectIdentities {
    fn are_of_two_vendors(&self) -> bool {
        enterprise(&self.recorded) != enterprise(&self.emulated)
    }

    fn add_difference(&self, weight: DifferenceWeight, comparison: &mut Comparison) {
        comparison.add_difference(weight, Some(self.line), "sysObjectID", &self.recorded, &self.emulated);
    }

    /// Compares two identifiers of one vendor. The models of a MIB family are one line of products.
    fn compare(&self, survey: &WalkSurvey, comparison: &mut Comparison) {
        let family = if survey.switched.is_empty() { None } else { survey.families.first() };
        if self.recorded != self.emulated {
            if family.is_none_or(|family| family.claim(Some(&self.emulated)).is_none()) {
                return self.add_difference(Identity, comparison);
            }
            self.add_difference(Version, comparison);
        }
        if enterprise(&self.recorded).is_some_and(|number| !SHARED_ENTERPRISES.contains(&number)) {
            comparison.add_agreement(Identity);
        } else {
            comparison.add_note("the vendor, because many vendors' devices share this sysObjectID");
        }
    }
}

/// A reading at which the device shows another value than the recording.
struct DifferingReading {
    line: usize,
    /// The recorded value.
    expected: String,
    /// The value of the emulated device.
    actual: String,
}

/// The comparison of the exchanges of one recording, in their order.
struct SnmpVerifier<'a> {
    client: SnmpPlayer,
    objects: OutletObjects<'a>,
    /// The columns whose indexes were compared as a whole.
    walked: BTreeSet<&'a Oid>,
    /// The communities with which the recording has written something.
    writers: BTreeSet<Option<u64>>,
    comparison: Comparison,
    /// The writes, and the readings of a power with whether they agree.
    steps: Vec<PowerStep<Oid, bool>>,
    /// The readings that differ after a write, each with its index in `steps` and the name of its object.
    late: Vec<(usize, String, DifferingReading)>,
    /// How often each object has shown a plug as recorded, by its name.
    agreeing: BTreeMap<String, usize>,
    /// The device's orders to switch on and off, as long as the recording has shown no object that takes them.
    unseen_orders: Vec<PowerCommand>,
    /// The readings with the code of the other power than the recording has first shown for the plug. Each has the
    /// name of its object.
    opposite: Vec<(String, DifferingReading)>,
    has_written: bool,
    /// Whether a reading has shown a plug as on or off.
    has_state: bool,
    /// Whether an object that takes orders was read, or was written with success.
    has_order: bool,
}

impl SnmpVerifier<'_> {
    fn exchange(&mut self, exchange: &SnmpExchange) {
        self.client.wait_until(exchange.at);
        if let Some(request) = exchange.write() {
            return self.write(exchange, request);
        }
        for binding in exchange.readings() {
            self.reading(exchange.line, binding);
        }
        for instance in exchange.absent() {
            let Some(column) = self.objects.column(instance) else { continue };
            if let Some(emulated) = self.client.get(instance) {
                self.suggest_plugs(instance, 1);
                let recorded = format!("no {instance}");
                self.comparison.add_difference(
                    Switching,
                    Some(exchange.line),
                    &column.name,
                    recorded,
                    text(&emulated),
                );
            }
        }
    }

    /// Notes that the unit may have as many plugs as the last number of an instance says, less `fewer`.
    fn suggest_plugs(&mut self, instance: &Oid, fewer: u32) {
        let number = instance.as_arcs().iter().rev().find(|arc| **arc != 0);
        let count = number.filter(|number| **number <= OUTLET_NUMBER_MAX).map(|number| number - fewer);
        self.comparison.plug_counts.extend(count.and_then(|count| usize::try_from(count).ok()));
    }

    fn write(&mut self, exchange: &SnmpExchange, request: &Pdu) {
        let recorded = exchange.answer.error;
        let is_reader = exchange.community.is_some() && !self.writers.contains(&exchange.community);
        if is_reader || [ErrorStatus::NO_ACCESS, ErrorStatus::AUTHORIZATION_ERROR].contains(&recorded) {
            return self.comparison.add_note("writes by clients with read-only access");
        }
        self.steps.push(PowerStep { is_command: true, read: None });
        self.has_written = true;
        let instances = || request.bindings.iter().map(|binding| &binding.object);
        let is_order = instances().any(|instance| self.objects.column(instance).is_some());
        let emulated = self.client.ask(request).map(|answer| answer.error);
        if emulated.is_some_and(|error| error.is_ok() == recorded.is_ok()) {
            self.has_order |= is_order && recorded.is_ok();
            self.comparison.has_command |= is_order && recorded.is_ok();
            return self.comparison.add_agreement(if is_order && recorded.is_ok() {
                Switching
            } else {
                Remark
            });
        }
        // A write to an object that the device does not know may well be the order of the real one.
        let is_harmless = !is_order && instances().all(|instance| self.objects.described(instance).is_some());
        let written: Vec<String> = request
            .bindings
            .iter()
            .map(|binding| format!("{} = {}", binding.object, text(&binding.value)))
            .collect();
        let result =
            |error: ErrorStatus| if error.is_ok() { "success".to_owned() } else { error.to_string() };
        self.comparison.add_difference(
            if is_harmless { Detail } else { Switching },
            Some(exchange.line),
            &format!("set {}", written.join(", ")),
            result(recorded),
            emulated.map_or_else(|| "no answer".to_owned(), result),
        );
    }

    fn reading(&mut self, line: usize, recorded: &Binding) {
        let instance = &recorded.object;
        if self.objects.is_filler(instance) {
            return self.comparison.add_note("rows of outlets that are absent, or cannot be switched");
        }
        let described = self.objects.described(instance);
        let Some(emulated) = self.client.get(instance) else { return self.missing(line, recorded) };
        let emulated = Binding { object: instance.clone(), value: emulated };
        let about_power = described.filter(|(object, _)| object.shows_power() || object.moves_power());
        if recorded.value.tag() != emulated.value.tag() {
            let name = described.map_or_else(|| subtree(instance), |(object, _)| object.name.clone());
            let weight = if about_power.is_some() { Switching } else { Detail };
            let [recorded, emulated] = [recorded, &emulated].map(|binding| type_name(&binding.value));
            self.comparison.add_difference(
                weight,
                Some(line),
                &format!("the type of {name}"),
                recorded,
                emulated,
            );
        } else if let Some((object, plugs)) = about_power {
            self.has_state |= self.objects.powers(recorded).iter().any(Option::is_some);
            self.unseen_orders.retain(|unseen| object.orders.iter().all(|(_, order)| order != unseen));
            self.has_order |= object.moves_power();
            self.comparison.is_standard &= !instance.starts_with(&Oid::from(ENTERPRISES));
            self.power_reading(line, object, plugs, recorded, &emulated);
        } else if let Some((object, _)) = described.filter(|(object, _)| names_a_version(&object.name)) {
            let [recorded, emulated] = [recorded, &emulated].map(|binding| text(&binding.value));
            self.comparison.compare(Version, Some(line), &object.name, &recorded, &emulated);
        } else {
            // The values of all other objects differ between two units or two moments.
            self.comparison.add_agreement(Detail);
        }
    }

    /// Weighs a recorded object that the device does not have.
    fn missing(&mut self, line: usize, recorded: &Binding) {
        let instance = &recorded.object;
        let shown = || format!("{instance} = {}", text(&recorded.value));
        match self.objects.column(instance) {
            // The indexes of this column were compared as a whole, which has covered the missing row.
            Some(column)
                if self.walked.contains(&column.prefix) && self.objects.described(instance).is_none() => {}
            Some(column) => {
                self.suggest_plugs(instance, 0);
                self.comparison.add_difference(
                    Switching,
                    Some(line),
                    &column.name,
                    shown(),
                    "no such instance",
                );
            }
            None => {
                let subject = format!("objects below {}", subtree(instance));
                self.comparison.add_difference(Lacking, Some(line), &subject, instance, "no such object");
            }
        }
    }

    /// Compares a reading of an object that shows or switches power. A difference that may have a harmless
    /// reason is kept in `late` or `opposite`, and weighed later.
    fn power_reading(
        &mut self,
        line: usize,
        object: &SnmpObject,
        plugs: &[usize],
        recorded: &Binding,
        emulated: &Binding,
    ) {
        let expected = format!("{} = {}", recorded.object, text(&recorded.value));
        let actual = text(&emulated.value);
        let powers = self.objects.powers(recorded);
        let device_plugs = self.client.device.plant().plugs();
        // A text with another number of entries suggests a unit with another number of plugs.
        if matches!(object.content, ObjectContent::Each(_)) && powers.len() != plugs.len() {
            self.comparison.plug_counts.extend((powers.len() * device_plugs.len()).checked_div(plugs.len()));
        }
        let is_turning = plugs.iter().any(|plug| device_plugs.get(*plug).is_some_and(Plug::is_turning));
        let is_same = recorded.value == emulated.value;
        // Another value is as good if it stands for the same powers. That does not hold for a text that is
        // written back to switch, which must agree in its spaces, too.
        let is_code = matches!(object.content, ObjectContent::Power(_)) && powers != [None];
        let shows_the_same = (is_code || !object.moves_power()) && powers == self.objects.powers(emulated);
        if is_same || shows_the_same || !object.shows_power() {
            self.comparison.add_agreement(Switching);
            *self.agreeing.entry(object.name.clone()).or_default() += 1;
            if !is_same {
                self.comparison.add_difference(Remark, Some(line), &object.name, expected, actual);
            }
            self.steps.push(PowerStep { is_command: false, read: Some((recorded.object.clone(), true)) });
        } else if is_turning || self.objects.is_passing_state(recorded) {
            self.comparison.add_note("readings of a plug that was switching, or in another documented state");
        } else if self.has_written {
            self.late.push((
                self.steps.len(),
                object.name.clone(),
                DifferingReading { line, expected, actual },
            ));
            self.steps.push(PowerStep { is_command: false, read: Some((recorded.object.clone(), false)) });
        } else if matches!(powers.as_slice(), [Some(_)]) {
            // The recording itself has shown the other power for this plug, with no order in between.
            self.opposite.push((object.name.clone(), DifferingReading { line, expected, actual }));
        } else {
            self.comparison.add_difference(Switching, Some(line), &object.name, expected, actual);
        }
    }

    fn weigh_late(&mut self) {
        let early = early_reads(&self.steps);
        for (step, name, DifferingReading { line, expected, actual }) in std::mem::take(&mut self.late) {
            let (weight, when) = if early[step] { (Detail, "soon after") } else { (Switching, "after") };
            self.comparison.add_difference(
                weight,
                Some(line),
                &format!("{name} {when} a power command"),
                expected,
                actual,
            );
        }
    }

    fn finish(mut self) -> Comparison {
        self.weigh_late();
        for (name, agreeing) in &self.agreeing {
            if self.opposite.iter().filter(|(other, _)| other == name).count() > *agreeing {
                self.comparison
                    .gaps
                    .push(format!("for most outlets, {name} contradicts the other status objects"));
            }
        }
        for (name, DifferingReading { line, expected, actual }) in std::mem::take(&mut self.opposite) {
            // A walk takes time, and outlets may be switched during it. With swapped codes, no outlet would agree.
            if self.agreeing.contains_key(&name) {
                let subject = format!("{name}, in which the recording contradicts itself");
                self.comparison.add_difference(Remark, Some(line), &subject, expected, actual);
            } else {
                self.comparison.add_difference(Switching, Some(line), &name, expected, actual);
            }
        }
        let gap = match (self.has_state, self.has_order) {
            _ if self.comparison.count(Switching) > 0 => None,
            (true, true) if self.has_written || self.unseen_orders.is_empty() => None,
            (true, true) => Some(
                "the recording lacks the object that switches an outlet off, or the one that switches it on",
            ),
            (true, false) => Some(
                "the recording has outlet states, but no object that accepts power \
                    commands; the unit may be a metering-only model",
            ),
            (false, true) => Some("the recording has no object that shows an outlet as on or off"),
            (false, false) => Some(
                "the recording has no OID for the state or the control of an outlet; \
                 either the walk is incomplete, or the unit is a metering-only model",
            ),
        };
        self.comparison.has_command |= gap.is_none() && !self.walked.is_empty();
        if let Some(gap) = gap {
            self.comparison.gaps.push(gap.to_owned());
        }
        self.comparison
    }
}

/// Returns whether the name of an object says that it holds a model or a version.
fn names_a_version(name: &str) -> bool {
    let name = name.to_lowercase();
    ["model", "firmware", "version", "partnumber"].iter().any(|word| name.contains(word))
        && !["serial", "date", "time"].iter().any(|word| name.contains(word))
}

/// Returns the group that an instance belongs to, which sums up many of them in one line.
fn subtree(instance: &Oid) -> String {
    let arcs = instance.as_arcs();
    let length = if arcs.starts_with(&ENTERPRISES) { 10 } else { 7 };
    Oid::new(&arcs[..length.min(arcs.len().saturating_sub(1))]).to_string()
}

fn text(value: &Value) -> String {
    match value {
        Value::OctetString(bytes) => format!("\"{}\"", String::from_utf8_lossy(bytes)),
        Value::ObjectId(object) => object.to_string(),
        other => other.as_number().map_or_else(|| type_name(other).to_owned(), |number| number.to_string()),
    }
}

fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Integer(_) => "INTEGER",
        Value::OctetString(_) => "OCTET STRING",
        Value::ObjectId(_) => "OBJECT IDENTIFIER",
        Value::IpAddress(_) => "IpAddress",
        Value::Counter32(_) => "Counter32",
        Value::Gauge32(_) => "Gauge32",
        Value::TimeTicks(_) => "TimeTicks",
        Value::Opaque(_) => "Opaque",
        Value::Counter64(_) => "Counter64",
        _ => "another type",
    }
}
