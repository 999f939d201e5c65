//! Learns the identity of a BMC, and the logins that it accepts.

use std::collections::BTreeSet;

use fencelab_wire::ipmi::NetFn;
use fencelab_wire::ipmi::cipher_suite::ids_in_records;
use fencelab_wire::ipmi::command::number;
use fencelab_wire::ipmi::command::{Payload as _, app::DeviceId};

use crate::ipmi::read::{CAPABILITIES, CIPHER_SUITES, IpmiEvidence};
use crate::note::{Certainty, LearnNote};
use crate::story::EvidenceLine;
use fencelab_devices::protocol::ipmi::commands::CommandId;

const DEVICE_ID: CommandId = CommandId::from_netfn(NetFn::APP, number::GET_DEVICE_ID);

/// Authentication types by their bit in the capabilities (table 22-15), as a description names them.
const AUTH_TYPES: [(u8, &str); 5] = [(0, "none"), (1, "md2"), (2, "md5"), (4, "password"), (5, "oem")];

/// In the request for the capabilities and in its answer: the data of IPMI 2.0 are asked for, or are present.
const EXTENDED_DATA: u8 = 0x80;
/// In the versions of the capabilities: the channel takes sessions of IPMI 1.5, and of IPMI 2.0.
const SUPPORTS_V15: u8 = 0x01;
const SUPPORTS_V20: u8 = 0x02;
/// In the login status of the capabilities.
const PER_MESSAGE_AUTH_DISABLED: u8 = 0x10;
const NULL_USER_ENABLED: u8 = 0x02;
/// In the last byte of the request for the cipher suites: list by suite, and the index of the part of the list.
const LIST_BY_SUITE: u8 = 0x80;
const LIST_INDEX_MASK: u8 = 0x3f;

/// Makers of BMCs by their enterprise number, for recordings that do not name the vendor.
const MAKERS: [(u32, &str); 12] = [
    (2, "IBM"),
    (11, "HPE"),
    (42, "Sun"),
    (119, "NEC"),
    (343, "Intel"),
    (674, "Dell"),
    (2011, "Huawei"),
    (5771, "Cisco"),
    (10368, "Fujitsu"),
    (10876, "Supermicro"),
    (15370, "Gigabyte"),
    (19046, "Lenovo"),
];

/// The learnt identity and login settings of a BMC. `None` and empty lists mean unknown.
#[derive(Default)]
pub(super) struct BmcAccess {
    pub(super) v15: bool,
    pub(super) v20: bool,
    pub(super) auth_types: Option<Vec<&'static str>>,
    pub(super) suites: Vec<u8>,
    pub(super) answers_suites: Option<bool>,
    pub(super) answers_ping: bool,
    pub(super) per_message_auth: bool,
    pub(super) echoes_privilege: bool,
    pub(super) nameless_user: bool,
    pub(super) channel: Option<u8>,
    pub(super) oem: (u32, u8),
    pub(super) guid: Option<[u8; 16]>,
    pub(super) device_id: Option<DeviceId>,
}

impl BmcAccess {
    pub(super) fn from_recordings(recordings: &[IpmiEvidence], notes: &mut Vec<LearnNote>) -> Self {
        let was_pinged = recordings.iter().any(|recording| recording.pings > 0);
        let has_answered_ping = recordings.iter().any(|recording| recording.pongs > 0);
        let mut access = Self {
            answers_ping: !was_pinged || has_answered_ping,
            per_message_auth: true,
            echoes_privilege: recordings.iter().any(|recording| recording.echoes_privilege == Some(true)),
            guid: recordings.iter().find_map(|recording| recording.guid),
            ..Self::default()
        };
        access.identity(recordings, notes);
        access.capabilities(recordings, notes);
        access.cipher_suites(recordings, notes);
        access.suites_question(recordings, notes);
        if !access.answers_ping {
            notes.push(LearnNote::new(
                Certainty::Likely,
                "sessions",
                "the device does not answer the RMCP presence ping",
            ));
        }
        access
    }

    /// Returns the maker's name, if it is a well-known one.
    pub(super) fn maker(&self) -> Option<&'static str> {
        let id = self.device_id.as_ref()?.manufacturer_id();
        MAKERS.iter().find(|(number, _)| *number == id).map(|(_, name)| *name)
    }

    /// Returns the firmware version, if its minor revision is valid BCD.
    pub(super) fn firmware(&self) -> Option<String> {
        let id = self.device_id.as_ref()?;
        let high = id.firmware_minor >> 4;
        let low = id.firmware_minor & 0x0f;
        (high < 10 && low < 10).then(|| format!("{}.{high}{low}", id.firmware_major & 0x7f))
    }

    fn identity(&mut self, recordings: &[IpmiEvidence], notes: &mut Vec<LearnNote>) {
        let found = answers(recordings, DEVICE_ID)
            .find_map(|(_, data, place)| Some((DeviceId::parse(data).ok()?, place)));
        let Some((id, place)) = found else {
            let text = "the device's identity was never queried (Get Device ID); \
                 record `ipmitool … mc info` to learn it";
            notes.push(LearnNote::new(Certainty::Unknown, "identity", text));
            return;
        };
        let maker = id.manufacturer_id();
        self.device_id = Some(id);
        let maker = self
            .maker()
            .map_or_else(|| format!("manufacturer {maker}"), |name| format!("{name} (manufacturer {maker})"));
        let firmware = self.firmware().map(|version| format!(", firmware {version}")).unwrap_or_default();
        let product = self.device_id.as_ref().map(|id| id.product).unwrap_or_default();
        let text = format!("{maker}, product 0x{product:04x}{firmware}");
        notes.push(LearnNote::new(Certainty::Certain, "identity", text).with_evidence([&place]));
    }

    fn capabilities(&mut self, recordings: &[IpmiEvidence], notes: &mut Vec<LearnNote>) {
        let logins = || {
            recordings
                .iter()
                .flat_map(|recording| recording.logins.iter().map(move |login| (recording, login)))
        };
        self.v15 = logins().any(|(_, login)| login.is_v15);
        self.v20 = logins().any(|(_, login)| !login.is_v15);
        let mut places: Vec<EvidenceLine> = Vec::new();
        for (request, data, place) in answers(recordings, CAPABILITIES) {
            let &[channel, types, login_status, versions, oem0, oem1, oem2, aux, ..] = data else { continue };
            // The BMC reports its versions only to a client that asks for them.
            if request.first().is_some_and(|channel| channel & EXTENDED_DATA != 0)
                && types & EXTENDED_DATA != 0
            {
                self.v15 |= versions & SUPPORTS_V15 != 0;
                self.v20 |= versions & SUPPORTS_V20 != 0;
            }
            let named = AUTH_TYPES.iter().filter(|(bit, _)| types & (1 << bit) != 0).map(|(_, name)| *name);
            self.auth_types.get_or_insert_with(|| named.collect());
            self.per_message_auth = login_status & PER_MESSAGE_AUTH_DISABLED == 0;
            self.nameless_user |= login_status & NULL_USER_ENABLED != 0;
            if self.channel.is_none() && (1..=11).contains(&channel) {
                self.channel = Some(channel);
            }
            self.oem = (u32::from_le_bytes([oem0, oem1, oem2, 0]), aux);
            places.push(place);
        }
        if self.auth_types.is_none() {
            let used = |name: &str| logins().any(|(_, login)| login.auth.as_deref() == Some(name));
            let used: Vec<&str> =
                AUTH_TYPES.iter().map(|(_, name)| *name).filter(|name| used(name)).collect();
            if !used.is_empty() {
                self.auth_types = Some(used);
            }
        }
        let versions = match (self.v15, self.v20) {
            (true, true) => "IPMI 1.5 and 2.0",
            (true, false) => "IPMI 1.5",
            _ => "IPMI 2.0",
        };
        let certainty = if places.is_empty() { Certainty::Likely } else { Certainty::Certain };
        notes.push(
            LearnNote::new(certainty, "sessions", format!("the device accepts sessions of {versions}"))
                .with_evidence(&places),
        );
    }

    fn cipher_suites(&mut self, recordings: &[IpmiEvidence], notes: &mut Vec<LearnNote>) {
        let mut parts: Vec<(u8, &[u8], EvidenceLine)> = answers(recordings, CIPHER_SUITES)
            .filter_map(|(request, data, place)| match request {
                // The list is read by suite, not by algorithm, in parts of 16 bytes.
                [_, _, index] if index & LIST_BY_SUITE != 0 => {
                    Some((index & LIST_INDEX_MASK, data.get(1..)?, place))
                }
                _ => None,
            })
            .collect();
        parts.sort_by_key(|(index, ..)| *index);
        parts.dedup_by_key(|(index, ..)| *index);
        let records: Vec<u8> = parts.iter().flat_map(|(_, records, _)| *records).copied().collect();
        let listed = ids_in_records(&records);
        let used: Vec<(u8, EvidenceLine)> = recordings
            .iter()
            .flat_map(|recording| recording.logins.iter().map(move |login| (recording, login)))
            .filter_map(|(recording, login)| Some((login.cipher?, recording.place(login.line))))
            .collect();
        let opened: BTreeSet<u8> = used.iter().map(|(suite, _)| *suite).collect();
        self.suites.clone_from(&listed);
        self.suites.extend(opened.iter().filter(|suite| !listed.contains(suite)));
        let names = |suites: &[u8]| suites.iter().map(u8::to_string).collect::<Vec<_>>().join(", ");
        let all = names(&self.suites);
        if !listed.is_empty() {
            let text = format!("the device lists the cipher suites {all}");
            notes.push(
                LearnNote::new(Certainty::Certain, "sessions", text)
                    .with_evidence(parts.iter().map(|(.., place)| place)),
            );
        } else if !opened.is_empty() {
            let text = format!(
                "sessions were opened with cipher suite {all}; the device may accept other suites, but \
                 the draft does not. Record `ipmitool … channel getciphers ipmi` for the list"
            );
            notes.push(
                LearnNote::new(Certainty::Unknown, "sessions", text)
                    .with_evidence(used.iter().map(|(_, place)| place)),
            );
        }
    }

    /// Finds out whether the device answers the question for its cipher suites outside a session.
    fn suites_question(&mut self, recordings: &[IpmiEvidence], notes: &mut Vec<LearnNote>) {
        let mut places: Vec<EvidenceLine> = Vec::new();
        let mut is_answered = false;
        for recording in recordings {
            for exchange in
                recording.script.outside.iter().filter(|exchange| is_command(exchange, CIPHER_SUITES))
            {
                places.push(recording.place(exchange.line));
                is_answered |= exchange.answer.is_some();
            }
        }
        if places.is_empty() {
            return;
        }
        self.answers_suites = Some(is_answered);
        if !is_answered {
            let text =
                "the device does not answer the query for its cipher suites, which makes ipmitool wait 14 s";
            notes.push(LearnNote::new(Certainty::Certain, "sessions", text).with_evidence(&places));
        }
    }
}

/// Returns whether an exchange is this command.
pub(super) fn is_command(
    exchange: &fencelab_devices::protocol::ipmi::replay::script::IpmiExchange,
    id: CommandId,
) -> bool {
    (exchange.request.netfn.0, exchange.request.command) == (id.netfn, id.cmd)
}

/// Returns the data of every successful answer to a command, with the data of its request.
fn answers(recordings: &[IpmiEvidence], id: CommandId) -> impl Iterator<Item = (&[u8], &[u8], EvidenceLine)> {
    recordings.iter().flat_map(move |recording| {
        recording.exchanges().into_iter().filter_map(move |exchange| {
            let (response, _) = exchange.answer.as_ref()?;
            (is_command(exchange, id) && response.completion.is_ok()).then(|| {
                (exchange.request.data.as_slice(), response.data.as_slice(), recording.place(exchange.line))
            })
        })
    })
}
