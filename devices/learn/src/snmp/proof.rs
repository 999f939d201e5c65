//! Checks an SNMP device against the recordings by sending every request again, in virtual time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::{EventKind, Side, Transcript};
use fencelab_wire::snmp::{Binding, Oid, Pdu, PduKind, Value, Version};

use crate::description::Description;
use crate::device::{EvidenceCheck, NamedTranscript};
use crate::difference::AnswerDifference;
use crate::error::LearnError;
use crate::snmp::player::{CommunityLogin, SnmpPlayer};
use crate::snmp::read;
use crate::snmp::read::{SnmpEvidence, code};
use crate::story::{EvidenceLine, FIRST_EVENT_LINE};
use fencelab_devices::PowerCommand;
use fencelab_devices::protocol::snmp::described::{
    InstanceRow, InstanceTable, ObjectContent, SnmpFace, SnmpObject, ValueSource,
};
use fencelab_devices::spec::DeviceSpec;
use fencelab_devices::{Credentials, Device, Power};

/// Loads a description that names no files, with the recorded objects.
pub(crate) fn spec(
    description: &Description<'_>,
    entries: &[Binding],
) -> Result<Arc<DeviceSpec>, LearnError> {
    let parsed = description.load()?;
    let mut spec = DeviceSpec::clone(&parsed);
    // The recorded objects are not in a file yet. They get the precedence that the file would have, above the
    // built-in objects.
    for face in &mut spec.faces {
        let Some(mut snmp_face) = face.downcast_ref::<SnmpFace>().cloned() else { continue };
        let (described, builtin): (Vec<InstanceRow>, Vec<InstanceRow>) = snmp_face
            .table
            .rows()
            .iter()
            .cloned()
            .partition(|row| matches!(row.cell, ValueSource::Described { .. }));
        let recorded = entries.iter().map(|entry| InstanceRow {
            oid: entry.object.clone(),
            value: entry.value.clone(),
            cell: ValueSource::Recorded,
        });
        let rows = described.into_iter().chain(recorded).chain(builtin).collect();
        let prefixes = snmp_face.objects.iter().map(|object| object.prefix.clone()).collect();
        snmp_face.table = Arc::new(InstanceTable::new(rows, prefixes));
        *face = Arc::new(snmp_face);
    }
    Ok(Arc::new(spec))
}

/// Sends the recorded requests, and compares the answers. Each recording starts with the powers that it first
/// shows.
pub(crate) fn prove(
    spec: &Arc<DeviceSpec>,
    read: &SnmpEvidence,
    transcripts: &[NamedTranscript],
) -> Result<EvidenceCheck, LearnError> {
    let Some(((_, face), login)) = spec.endpoint::<SnmpFace>().zip(CommunityLogin::of(spec)) else {
        return Err(LearnError::Unspoken { device: spec.id.clone(), protocol: "snmp v1 or v2c".to_owned() });
    };
    let mut proof = EvidenceCheck::default();
    let mut excluded = SnmpExclusions::default();
    for named in transcripts {
        let name: Arc<str> = Arc::from(named.name.as_str());
        let mut replay = SnmpVerifier {
            player: SnmpPlayer::new(Device::new(Arc::clone(spec), &Credentials::default(), 1), &login),
            version: login.version,
            objects: PlugObjects(&face),
            read,
            name: &name,
            proof: &mut proof,
            excluded: &mut excluded,
        };
        replay.start(&named.transcript);
        replay.transcript(&named.transcript);
    }
    proof.excluded = excluded.into_sentences();
    Ok(proof)
}

/// The counts of the SNMP answers that were not compared, by reason.
#[derive(Default)]
struct SnmpExclusions {
    clocks: usize,
    restless: BTreeSet<String>,
    drifted: BTreeSet<String>,
    unanswered: usize,
    readers: usize,
}

impl SnmpExclusions {
    fn into_sentences(self) -> Vec<String> {
        let mut sentences = Vec::new();
        if self.clocks > 0 {
            sentences
                .push(format!("{} values of clocks and counters, which only have to exist", self.clocks));
        }
        for (objects, why) in [
            (self.restless, "which changed without a power command"),
            (self.drifted, "which was different in a later recording"),
        ] {
            sentences.extend(objects.into_iter().map(|object| format!("the value of {object}, {why}")));
        }
        if self.unanswered > 0 {
            sentences.push(format!("{} requests without an answer in the recording", self.unanswered));
        }
        if self.readers > 0 {
            sentences.push(format!("{} writes by clients with read-only access", self.readers));
        }
        sentences
    }
}

/// A recorded request that the emulated device has got already.
struct PendingRequest {
    place: EvidenceLine,
    request: Pdu,
    /// The answer of the emulated device.
    answer: Option<Pdu>,
}

/// The comparison of one SNMP recording with an emulated device.
struct SnmpVerifier<'a> {
    player: SnmpPlayer,
    /// The version for requests that were not recorded in version 1.
    version: Version,
    objects: PlugObjects<'a>,
    read: &'a SnmpEvidence,
    name: &'a Arc<str>,
    proof: &'a mut EvidenceCheck,
    excluded: &'a mut SnmpExclusions,
}

impl SnmpVerifier<'_> {
    /// Gives every plug the power that this recording first shows. An order before any reading is presumed to
    /// change the power.
    fn start(&mut self, transcript: &Transcript) {
        let mut settled: BTreeMap<usize, Power> = BTreeMap::new();
        let mut sets = BTreeSet::new();
        for event in &transcript.events {
            let Ok(Some((side, pdu))) = read::pdu(event) else { continue };
            if side == Side::Agent && pdu.kind == PduKind::Set {
                sets.insert((event.session, pdu.request_id));
                for (plug, command) in pdu.bindings.iter().filter_map(|binding| self.objects.orders(binding))
                {
                    let before = if command == PowerCommand::On { Power::Off } else { Power::On };
                    settled.entry(plug).or_insert(before);
                }
            }
            // The answer to a Set repeats what was written.
            if side == Side::Device && !sets.contains(&(event.session, pdu.request_id)) {
                for (plug, power) in pdu.bindings.iter().flat_map(|binding| self.objects.shows(binding)) {
                    settled.entry(plug).or_insert(power);
                }
            }
        }
        let names: Vec<String> =
            self.player.device.plant().plugs().iter().map(|plug| plug.name().to_owned()).collect();
        for (plug, power) in settled {
            if let Some(name) = names.get(plug) {
                self.player.device.plant_mut().set(Duration::ZERO, name, power);
            }
        }
    }

    fn transcript(&mut self, transcript: &Transcript) {
        // The requests that wait for their recorded answer, by session and id.
        let mut pending_requests: BTreeMap<(u32, i32), PendingRequest> = BTreeMap::new();
        let mut one_sided = BTreeSet::new();
        // v3 answers as v2c does.
        let mut versions: BTreeMap<u32, Version> = BTreeMap::new();
        // The sessions whose community was never allowed to write. The draft is asked with one that is.
        let mut readers = BTreeSet::new();
        for (index, event) in transcript.events.iter().enumerate() {
            let place = EvidenceLine { file: Arc::clone(self.name), line: index + FIRST_EVENT_LINE };
            if let EventKind::Open(details) = &event.kind {
                if read::is_one_sided(details) {
                    one_sided.insert(event.session);
                }
                let access = details.get("access").and_then(serde_json::Value::as_u64);
                if access.is_some_and(|number| self.read.access.communities.get(&number) != Some(&true)) {
                    readers.insert(event.session);
                }
                if details.get("version").and_then(serde_json::Value::as_str) == Some("1") {
                    versions.insert(event.session, Version::V1);
                }
            }
            // The transcript has already been parsed once without an error.
            let Ok(Some((side, pdu))) = read::pdu(event) else { continue };
            let key = (event.session, pdu.request_id);
            match side {
                Side::Agent if pdu.kind.is_request() => {
                    if pending_requests.get(&key).is_some_and(|pending| pending.request == pdu) {
                        continue;
                    }
                    if pdu.kind == PduKind::Set && readers.contains(&event.session) {
                        self.excluded.readers += 1;
                        continue;
                    }
                    let version = versions.get(&event.session).copied().unwrap_or(self.version);
                    let answer = self.ask(event.at, version, &pdu);
                    if pending_requests.insert(key, PendingRequest { place, request: pdu, answer }).is_some()
                    {
                        self.excluded.unanswered += 1;
                    }
                }
                Side::Device if pdu.kind == PduKind::Response => {
                    if let Some(PendingRequest { place, request, answer }) = pending_requests.remove(&key) {
                        self.compare(place, &request, &pdu, answer.as_ref());
                    } else if one_sided.contains(&event.session) {
                        self.check_walk(event.at, &place, &pdu);
                    }
                }
                _ => {}
            }
        }
        self.excluded.unanswered += pending_requests.len();
    }

    /// Checks a walk that was imported without its requests, by asking for each object.
    fn check_walk(&mut self, at: Duration, place: &EvidenceLine, pdu: &Pdu) {
        for binding in pdu.bindings.iter().filter(|binding| !binding.value.is_exception()) {
            let request = Pdu::new(PduKind::Get, pdu.request_id, vec![Binding::ask(binding.object.clone())]);
            let answer = self.ask(at, self.version, &request);
            self.compare(place.clone(), &request, &request.answer(vec![binding.clone()]), answer.as_ref());
        }
    }

    fn ask(&mut self, at: Duration, version: Version, pdu: &Pdu) -> Option<Pdu> {
        self.player.wait_until(at);
        self.player.ask_in(version, pdu)
    }

    fn compare(&mut self, place: EvidenceLine, request: &Pdu, recorded: &Pdu, learnt: Option<&Pdu>) {
        self.proof.asked += 1;
        if learnt.is_some_and(|learnt| self.same(recorded, learnt)) {
            self.proof.agreed += 1;
            return;
        }
        self.proof.differences.push(AnswerDifference {
            place,
            request: describe_pdu(request),
            recorded: describe_pdu(recorded),
            learnt: learnt.map_or_else(|| "no answer".to_owned(), describe_pdu),
            power: self.misleads(request, recorded, learnt),
        });
    }

    /// Returns whether an order is not accepted as recorded, or a plug at rest shows another power.
    fn misleads(&self, request: &Pdu, recorded: &Pdu, learnt: Option<&Pdu>) -> bool {
        if request.kind == PduKind::Set {
            return learnt.is_none_or(|learnt| learnt.error.is_ok() != recorded.error.is_ok());
        }
        let shown = |pdu: &Pdu| -> BTreeMap<usize, Power> {
            pdu.bindings.iter().flat_map(|binding| self.objects.shows(binding)).collect()
        };
        let learnt = learnt.map(shown).unwrap_or_default();
        let plugs = self.player.device.plant().plugs();
        let turning = |plug: &usize| plugs.get(*plug).is_some_and(fencelab_devices::Plug::is_turning);
        shown(recorded).iter().any(|(plug, power)| !turning(plug) && learnt.get(plug) != Some(power))
    }

    fn same(&mut self, recorded: &Pdu, learnt: &Pdu) -> bool {
        if (recorded.error, recorded.index) != (learnt.error, learnt.index)
            || recorded.bindings.len() != learnt.bindings.len()
        {
            return false;
        }
        let pairs: Vec<_> = recorded.bindings.iter().zip(&learnt.bindings).collect();
        pairs.into_iter().all(|(recorded, learnt)| {
            recorded.object == learnt.object
                && (recorded.value == learnt.value
                    || self.is_volatile(&recorded.object, &recorded.value, &learnt.value))
        })
    }

    /// Returns whether no description can predict a value: a clock, a counter, or one that changed by itself.
    fn is_volatile(&mut self, object: &Oid, recorded: &Value, learnt: &Value) -> bool {
        if std::mem::discriminant(recorded) != std::mem::discriminant(learnt) {
            return false;
        }
        if matches!(recorded, Value::TimeTicks(_) | Value::Counter32(_) | Value::Counter64(_)) {
            self.excluded.clocks += 1;
            return true;
        }
        if self.objects.find_object(object).is_some() {
            return false;
        }
        let Some(seen) = self.read.table.objects.get(object) else { return false };
        if seen.restless {
            self.excluded.restless.insert(object.to_string());
        } else if seen.drifted {
            self.excluded.drifted.insert(object.to_string());
        }
        seen.restless || seen.drifted
    }
}

/// A view of the described objects that maps values to plugs.
struct PlugObjects<'a>(&'a SnmpFace);

impl PlugObjects<'_> {
    /// Returns the described object of an instance, with its plugs.
    fn find_object(&self, instance: &Oid) -> Option<(&SnmpObject, &[usize])> {
        match &self.0.table.row(self.0.table.find(instance)?)?.cell {
            ValueSource::Described { object, plugs, .. } => Some((self.0.objects.get(*object)?, plugs)),
            ValueSource::Recorded | ValueSource::Kept | ValueSource::UpTime => None,
        }
    }

    /// Returns the powers that a value shows.
    fn shows(&self, binding: &Binding) -> Vec<(usize, Power)> {
        let Some((object, plugs)) = self.find_object(&binding.object) else { return Vec::new() };
        let power = |is_on: bool, is_off: bool| match (is_on, is_off) {
            (true, _) => Some(Power::On),
            (_, true) => Some(Power::Off),
            _ => None,
        };
        match (&object.content, &binding.value) {
            (ObjectContent::Power(shows), value) => {
                let power = power(shows.on == *value, shows.off == *value);
                plugs.first().copied().zip(power).into_iter().collect()
            }
            (ObjectContent::Each(each), Value::OctetString(octets)) => {
                let elements = each.elements(std::str::from_utf8(octets).unwrap_or_default());
                let powers =
                    elements.into_iter().map(|element| power(element == each.on, element == each.off));
                plugs.iter().zip(powers).filter_map(|(plug, power)| Some((*plug, power?))).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns the order that a written value gives.
    fn orders(&self, binding: &Binding) -> Option<(usize, PowerCommand)> {
        let (object, plugs) = self.find_object(&binding.object)?;
        let (_, command) = object.orders.iter().find(|(value, _)| *value == binding.value)?;
        Some((*plugs.first()?, *command))
    }
}

/// Formats a PDU in one line.
fn describe_pdu(pdu: &Pdu) -> String {
    if !pdu.error.is_ok() && pdu.kind == PduKind::Response {
        return format!("{} at {}", pdu.error, pdu.index);
    }
    let binding = |binding: &Binding| match &binding.value {
        Value::Null => binding.object.to_string(),
        value => format!("{} = {}", binding.object, code(value)),
    };
    let first_bindings: Vec<String> = pdu.bindings.iter().take(3).map(binding).collect();
    let more = if pdu.bindings.len() > first_bindings.len() { ", …" } else { "" };
    let kind = if pdu.kind == PduKind::Response { String::new() } else { format!("{} ", pdu.kind.name()) };
    format!("{kind}{}{more}", first_bindings.join(", "))
}
