//! SNMP v1, v2c and v3.

use std::ops::Range;
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use fencelab_transcript::Map;
use fencelab_transcript::scan::{self, SHORTEST, SecretScan};
use fencelab_wire::Secret;
use fencelab_wire::snmp::tap::{SnmpCredential, Tap};
use fencelab_wire::snmp::{
    Message, PduBody, PduKind, ScopedData, ScopedPdu, UsmParameters, V3Message, Version, body,
};
use fencelab_wire::tap::{Direction, TapEvent};
use serde_json::Value;

use super::arcs::{self, OidSecret};
use super::datagrams::BodyMasker;
use super::{
    DatagramProtocol, DatagramSettings, DeviceLink, LateLogins, RecordedProtocol, SessionContext, TapFactory,
};

/// The name of an SNMP body in a transcript (FORMAT.md, 6.5).
pub const BODY: &str = "snmp";

/// The name of a community in `redacted`.
const COMMUNITY: &str = "snmp.community";
/// The length of the longest community that is searched for without having been given.
const COMMUNITY_BYTES_MAX: usize = 255;
/// The name of an SNMPv3 passphrase in `redacted`.
const PASSPHRASE: &str = "password";
/// The name in `redacted` of SNMPv3's authentication parameters, which allow an offline search for the
/// passphrase.
const AUTHENTICATION: &str = "usm.authentication";

/// The community in exported datagrams.
const PLACEHOLDER: &str = "redacted";

// The tags of BER.
const INTEGER: u8 = 0x02;
const OCTET_STRING: u8 = 0x04;
const SEQUENCE: u8 = 0x30;

/// SNMP over UDP.
#[derive(Clone, Copy, Debug)]
pub struct SnmpOverUdp;

/// Returns a link with these communities and users. With a user's passphrases, encrypted messages are
/// recorded in plain text.
pub fn link(credentials: Vec<SnmpCredential>) -> DeviceLink {
    link_with_late_logins(credentials, LateLogins::default())
}

/// Like [`link`], and first tries the logins that are `late` for each client. They are not masked.
pub fn link_with_late_logins(
    credentials: Vec<SnmpCredential>,
    late: LateLogins<SnmpCredential>,
) -> DeviceLink {
    let named = named_secrets(&credentials);
    let secrets =
        named.iter().fold(SecretScan::new(), |scan, (name, secret)| scan.with(*name, secret.expose()));
    DeviceLink::from_datagrams(datagrams_with(credentials, late), secrets)
}

/// Returns the datagram settings for these communities and users.
pub fn datagrams(credentials: Vec<SnmpCredential>) -> DatagramSettings {
    datagrams_with(credentials, LateLogins::default())
}

fn datagrams_with(credentials: Vec<SnmpCredential>, late: LateLogins<SnmpCredential>) -> DatagramSettings {
    let named = named_secrets(&credentials);
    let arcs: Vec<OidSecret> =
        named.iter().filter_map(|(name, secret)| OidSecret::new(name, secret.expose())).collect();
    let clean =
        (!arcs.is_empty()).then(|| -> Arc<BodyMasker> { Arc::new(move |body| arcs::mask(&arcs, body)) });
    let taps = move || -> TapFactory {
        let (credentials, late) = (credentials.clone(), late.clone());
        let seen_secrets = Arc::default();
        Box::new(move || {
            let tap = Tap::new([&lock(&late)[..], &credentials].concat());
            Box::new(RecordingTap { tap, seen_secrets: Arc::clone(&seen_secrets) })
        })
    };
    DatagramSettings::new(&SnmpOverUdp, taps).with_masker(clean)
}

/// Turns a community that was only observed into a secret to search for. Short ones and the two defaults are
/// exempt, because they would match ordinary text.
pub(crate) fn observed_community(community: &[u8]) -> Option<scan::Secret> {
    let is_default = [&b"public"[..], b"private"].iter().any(|word| community.eq_ignore_ascii_case(word));
    (!is_default && (SHORTEST..=COMMUNITY_BYTES_MAX).contains(&community.len()))
        .then(|| scan::Secret { name: COMMUNITY.to_owned(), value: community.to_vec() })
}

/// Returns the secrets of these credentials with their names.
fn named_secrets(credentials: &[SnmpCredential]) -> Vec<NamedSecret> {
    let secrets_of = |credential: &SnmpCredential| -> Vec<NamedSecret> {
        match credential {
            SnmpCredential::Community(community) => vec![(COMMUNITY, community.clone())],
            SnmpCredential::User(user) => {
                user.passphrases().map(|passphrase| (PASSPHRASE, passphrase.clone())).collect()
            }
        }
    };
    let mut secrets = Vec::new();
    // A user whose protocols are not known is given once for each of them.
    for secret in credentials.iter().flat_map(secrets_of) {
        if !secrets.contains(&secret) {
            secrets.push(secret);
        }
    }
    secrets
}

/// An SNMP tap that numbers communities across the whole recording (FORMAT.md, 6.6) instead of for each
/// client.
#[derive(Debug)]
struct RecordingTap {
    tap: Tap,
    seen_secrets: Arc<Mutex<Vec<Secret>>>,
}

/// Communities that get a number of their own; all others share the last one.
const COMMUNITIES_MAX: usize = 256;

impl fencelab_wire::tap::Tap for RecordingTap {
    fn observe(&mut self, direction: Direction, datagram: &[u8]) -> Vec<TapEvent> {
        let mut events = self.tap.observe(direction, datagram);
        for event in &mut events {
            match event {
                TapEvent::Open { details, .. } => {
                    if let (Some(access), Some(number)) = (details.get_mut("access"), self.number(datagram)) {
                        *access = number.into();
                    }
                }
                // The datagram's own community may be spelled out in an identifier, as the index of a table.
                TapEvent::Say { value, .. } => {
                    let community = SnmpOverUdp.clear_secret(datagram);
                    let arcs = community.and_then(|community| OidSecret::new(COMMUNITY, &community.value));
                    arcs::mask(arcs.as_slice(), value);
                }
                _ => {}
            }
        }
        events
    }
}

impl RecordingTap {
    /// Returns the number of a datagram's community, counted from 1 in the order of their first use.
    fn number(&self, datagram: &[u8]) -> Option<usize> {
        let MessageStart { rest, .. } = start(datagram)?;
        let community = rest.get(community(rest)?)?;
        // No thread panics while it holds the lock, and the data would be valid anyway.
        let mut seen_secrets = lock(&self.seen_secrets);
        let known = seen_secrets.iter().position(|known| known.expose() == community);
        let position = known.unwrap_or_else(|| {
            if seen_secrets.len() < COMMUNITIES_MAX {
                seen_secrets.push(Secret::new(community));
            }
            seen_secrets.len().min(COMMUNITIES_MAX) - 1
        });
        Some(position + 1)
    }
}

/// A secret with its name in `redacted`.
type NamedSecret = (&'static str, Secret);

impl RecordedProtocol for SnmpOverUdp {
    fn name(&self) -> &'static str {
        "snmp"
    }

    fn spelling(&self) -> &'static str {
        "SNMP"
    }

    fn ports(&self) -> &'static [u16] {
        &[161]
    }

    fn redacted(&self) -> &'static [&'static str] {
        &[COMMUNITY, PASSPHRASE, AUTHENTICATION]
    }

    fn as_datagrams(&self) -> Option<&dyn DatagramProtocol> {
        Some(self)
    }
}

impl DatagramProtocol for SnmpOverUdp {
    fn needs_keys(&self, datagram: &[u8]) -> bool {
        // The lowest two flags of SNMPv3 ask for authentication and privacy (RFC 3412, 6.4).
        matches!(Message::parse(datagram), Ok(Message::V3(message)) if message.flags & 0b11 != 0)
    }

    /// Traps and informs.
    fn client_ports(&self) -> &'static [u16] {
        &[162]
    }

    /// Accepts a sequence that begins with a version, followed by a community and a PDU or by the header of
    /// v3.
    fn recognises(&self, datagram: &[u8]) -> bool {
        let Some(MessageStart { version, rest, .. }) = start(datagram) else { return false };
        match (version, tlv(rest)) {
            (0 | 1, Some(community)) => {
                let pdu = rest.get(community.end..).and_then(|pdu| pdu.first());
                community.tag == OCTET_STRING && pdu.is_some_and(|tag| matches!(tag, 0xa0..=0xa8))
            }
            (3, Some(header)) => header.tag == SEQUENCE,
            _ => false,
        }
    }

    /// Decides by the kind of PDU. An encrypted message shows only whether it expects a response.
    fn direction(&self, datagram: &[u8]) -> Option<Direction> {
        let Ok(parsed) = Message::parse_prefix(datagram) else { return None };
        let to_device = match parsed.message.body() {
            Some(PduBody::TrapV1(_)) => false,
            Some(PduBody::Pdu(pdu)) => match pdu.kind {
                PduKind::Get | PduKind::GetNext | PduKind::GetBulk | PduKind::Set => true,
                PduKind::Response | PduKind::Report | PduKind::Trap | PduKind::Inform => false,
                PduKind::Unknown(_) => return None,
            },
            None => match parsed.message {
                Message::V3(V3Message { flags, .. }) => flags & V3Message::REPORTABLE != 0,
                Message::Community { .. } => return None,
            },
        };
        Some(if to_device { Direction::ToDevice } else { Direction::FromDevice })
    }

    /// Finds the community or the authentication parameters, even if the rest of the message is malformed.
    fn secrets(&self, datagram: &[u8]) -> Vec<(Range<usize>, &'static str)> {
        let Some(MessageStart { version, rest, at }) = start(datagram) else { return Vec::new() };
        let found = if version == 3 { authentication(rest) } else { community(rest) };
        let name = if version == 3 { AUTHENTICATION } else { COMMUNITY };
        found.map(|range| (at + range.start..at + range.end, name)).into_iter().collect()
    }

    fn clear_secret(&self, datagram: &[u8]) -> Option<scan::Secret> {
        if !self.recognises(datagram) {
            return None;
        }
        let MessageStart { rest, .. } = start(datagram)?;
        observed_community(rest.get(community(rest)?)?)
    }

    /// Uses the session's version, or else v2c, with a placeholder as the community. Messages of v3 get no
    /// authentication or encryption.
    fn datagram(&self, session: &SessionContext<'_>, body: &str, value: &Value) -> Result<Vec<u8>, String> {
        if body != BODY {
            return Err(format!("`{body}` is not a known kind of datagram"));
        }
        let (body, context) =
            body::from_json(value).map_err(|error| format!("it is not an SNMP message: {error}"))?;
        let detail =
            |name: &str| session.details.and_then(|details| details.get(name)).and_then(Value::as_str);
        let version = match (&body, detail("version").map(str::parse)) {
            (PduBody::TrapV1(_), _) => Version::V1,
            (_, Some(Ok(version))) => version,
            (_, _) if context.is_empty() => Version::V2c,
            _ => Version::V3,
        };
        let message = match version {
            Version::V1 | Version::V2c => {
                Message::Community { version, community: Secret::from(PLACEHOLDER), body }
            }
            Version::V3 => Message::V3(unsecured_message(session.details, body, context)),
        };
        Ok(message.emit())
    }

    fn is_notification(&self, body: &str, value: &Value) -> bool {
        let pdu = value.get("pdu").and_then(Value::as_str);
        body == BODY && matches!(pdu, Some("trap" | "trap-v1" | "inform"))
    }
}

/// Returns a v3 message of the session's user without any security.
fn unsecured_message(details: Option<&Map>, body: PduBody, context: Vec<u8>) -> V3Message {
    let text = |name: &str| details.and_then(|details| details.get(name)).and_then(Value::as_str);
    let engine_id = text("engine").and_then(|hex| hex.parse::<fencelab_transcript::RecordedBytes>().ok());
    let engine_id = engine_id.map(|bytes| bytes.to_lossy()).unwrap_or_default();
    let (id, is_request) = match &body {
        PduBody::Pdu(pdu) => (pdu.request_id & i32::MAX, pdu.kind.is_request()),
        PduBody::TrapV1(_) => (0, false),
    };
    V3Message {
        id,
        max_size: 65_507,
        flags: if is_request { V3Message::REPORTABLE } else { 0 },
        model: V3Message::USM,
        usm: UsmParameters {
            engine_id: engine_id.clone(),
            user: text("user").unwrap_or_default().as_bytes().to_vec(),
            ..UsmParameters::default()
        },
        data: ScopedData::Plain(ScopedPdu { engine_id, context, body }),
    }
}

/// The start of a message: its version, and the bytes after that with their offset.
struct MessageStart<'a> {
    version: u8,
    rest: &'a [u8],
    at: usize,
}

/// Reads the outer sequence of a message and its version, which must fit into one byte.
fn start(datagram: &[u8]) -> Option<MessageStart<'_>> {
    let outer = tlv(datagram).filter(|outer| outer.tag == SEQUENCE)?;
    let inside = datagram.get(outer.start..)?;
    let number = tlv(inside).filter(|number| number.tag == INTEGER)?;
    let (last, leading) = inside.get(number.start..number.end)?.split_last()?;
    let at = outer.start + number.end;
    if leading.iter().any(|byte| *byte != 0) {
        return None;
    }
    Some(MessageStart { version: *last, rest: datagram.get(at..)?, at })
}

/// Returns the range of the community in the bytes after the version.
fn community(rest: &[u8]) -> Option<Range<usize>> {
    let community = tlv(rest).filter(|community| community.tag == OCTET_STRING)?;
    Some(community.start..community.end)
}

/// Finds the authentication parameters. After the header comes an octet string with a sequence of engine id,
/// boots, time, user and these parameters.
fn authentication(rest: &[u8]) -> Option<Range<usize>> {
    let mut at = tlv(rest)?.end;
    for tag in [OCTET_STRING, SEQUENCE] {
        at += tlv(rest.get(at..)?).filter(|outer| outer.tag == tag)?.start;
    }
    for _ in 0..4 {
        at += tlv(rest.get(at..)?)?.end;
    }
    let parameters = tlv(rest.get(at..)?)?;
    Some(at + parameters.start..at + parameters.end)
}

/// A BER tag and the range of its contents. Truncated contents end with the input.
struct Tlv {
    tag: u8,
    start: usize,
    end: usize,
}

/// Reads the tag and the length with which bytes begin. A length of more than four bytes counts as reaching to the end.
fn tlv(bytes: &[u8]) -> Option<Tlv> {
    let tag = *bytes.first()?;
    let length = *bytes.get(1)?;
    let (start, length) = match length {
        0..0x80 => (2, usize::from(length)),
        // The indefinite form: until the bytes end.
        0x80 => (2, bytes.len()),
        _ => {
            let count = usize::from(length & 0x7f);
            let digits = bytes.get(2..2 + count)?;
            let length = digits.iter().fold(0_usize, |length, byte| length << 8 | usize::from(*byte));
            (2 + count, if count > 4 { bytes.len() } else { length })
        }
    };
    Some(Tlv { tag, start, end: start.saturating_add(length).min(bytes.len()) })
}

#[cfg(test)]
mod tests {
    use fencelab_wire::snmp::{Binding, Oid, Pdu, TrapV1, Value};

    use super::*;

    fn message(version: Version, kind: PduKind) -> Vec<u8> {
        let bindings = vec![Binding { object: Oid::from([1, 3, 6, 1]), value: Value::Null }];
        let body = PduBody::Pdu(Pdu::new(kind, 7, bindings));
        match version {
            Version::V3 => {
                let mut message = unsecured_message(None, body, b"ctx".to_vec());
                message.usm.user = b"lab".to_vec();
                message.usm.auth = b"0123456789ab".to_vec();
                Message::V3(message).emit()
            }
            version => Message::Community { version, community: Secret::from("s3cret"), body }.emit(),
        }
    }

    #[test]
    fn snmp_is_known_by_its_bytes() {
        for version in Version::ALL {
            let datagram = message(version, PduKind::Get);
            assert!(SnmpOverUdp.recognises(&datagram), "{version}");
            assert!(
                !SnmpOverUdp.recognises(&datagram[1..]) && !SnmpOverUdp.recognises(&datagram[..4]),
                "{version}"
            );
        }
        // An LDAP bind and a Kerberos request, which are BER as well; DNS; nothing.
        for other in [
            &[0x30, 12, 2, 1, 1, 0x60, 7, 2, 1, 3, 4, 0, 0x80, 0][..],
            &[0x6a, 0x81, 0x80, 0x30, 0x7e, 0xa1, 3, 2, 1, 5],
            b"\x12\x34\x01\x00\x00\x01",
            b"",
        ] {
            assert!(!SnmpOverUdp.recognises(other), "{other:x?}");
        }
    }

    #[test]
    fn the_kind_of_pdu_determines_the_direction() {
        for version in [Version::V2c, Version::V3] {
            for (kind, to_device) in
                [(PduKind::Set, true), (PduKind::Response, false), (PduKind::Inform, false)]
            {
                let direction = SnmpOverUdp.direction(&message(version, kind));
                assert_eq!(direction == Some(Direction::ToDevice), to_device, "{version} {kind:?}");
            }
        }
        assert_eq!(SnmpOverUdp.direction(b"junk"), None);
    }

    #[test]
    fn what_must_not_be_kept_is_found_also_in_what_is_broken() {
        for (version, secret) in
            [(Version::V1, &b"s3cret"[..]), (Version::V2c, b"s3cret"), (Version::V3, b"0123456789ab")]
        {
            let datagram = message(version, PduKind::Get);
            let place = datagram.windows(secret.len()).position(|window| window == secret).unwrap();
            // If the datagram ends within the secret, the part that is present is masked.
            for length in place..=datagram.len() {
                let end = (place + secret.len()).min(length);
                let found = SnmpOverUdp.secrets(&datagram[..length]);
                assert_eq!(
                    found.first().map(|(range, _)| range.clone()),
                    Some(place..end),
                    "{version}, {length} bytes"
                );
            }
            let mut broken = datagram;
            broken[1] ^= 0x15;
            assert_eq!(SnmpOverUdp.secrets(&broken).len(), 1, "{version}");
        }
        for junk in [&b""[..], b"0", &[0x30, 0x80], &[0x30, 0x84, 0xff, 0xff, 0xff, 0xff, 2, 1, 1, 4, 0x89]] {
            let _ = SnmpOverUdp.secrets(junk);
        }
    }

    #[test]
    fn a_message_of_a_transcript_becomes_a_datagram() {
        let body = PduBody::Pdu(Pdu::new(PduKind::GetNext, 9, Vec::new()));
        let context = b"bank 1".to_vec();
        let value = body::to_json(&body, &context);
        let mut details = Map::new();
        details.insert("version".into(), "3".into());
        details.insert("user".into(), "lab".into());
        let session = SessionContext { number: 1, details: Some(&details) };
        let datagram = SnmpOverUdp.datagram(&session, BODY, &value).unwrap();
        let Ok(Message::V3(V3Message { usm, data: ScopedData::Plain(scoped), .. })) =
            Message::parse(&datagram)
        else {
            panic!("{datagram:x?}");
        };
        assert_eq!((usm.user.as_slice(), scoped.body, scoped.context), (&b"lab"[..], body, context));
        let trap = TrapV1 {
            enterprise: Oid::from([1, 3]),
            agent: [10, 0, 0, 1],
            generic: 6,
            specific: 1,
            ticks: 3,
            bindings: Vec::new(),
        };
        let value = body::to_json(&trap.into(), b"");
        let datagram = SnmpOverUdp.datagram(&SessionContext::default(), BODY, &value).unwrap();
        assert_eq!(Message::parse(&datagram).unwrap().version(), Version::V1);
        assert!(SnmpOverUdp.is_notification(BODY, &value));
        assert!(SnmpOverUdp.datagram(&SessionContext::default(), "ipmi", &value).is_err());
    }

    #[test]
    fn a_community_that_was_not_given_is_masked_in_values_unless_it_is_a_default() {
        use fencelab_transcript::redact::Redactor;

        for (community, is_kept) in [("Zk7m", false), ("public", true), ("private", true)] {
            let object = Oid::from([1, 3, 90, 107, 55, 109]);
            let bindings = vec![Binding { object, value: Value::text(community) }];
            let body = PduBody::Pdu(Pdu::new(PduKind::Response, 7, bindings));
            let answer =
                Message::Community { version: Version::V2c, community: Secret::from(community), body };
            let mut listeners = crate::listen::DatagramTranscriber::new(&datagrams(Vec::new()));
            let mut events =
                listeners.observe(1, std::time::Duration::ZERO, Direction::FromDevice, &answer.emit());
            let mut redactor = Redactor::default();
            redactor.extend(listeners.secrets());
            redactor.clean_all(&mut events);
            let written = format!("{events:?}");
            assert_eq!(
                [written.contains(community), written.contains("90.107.55.109")],
                [is_kept; 2],
                "{written}"
            );
        }
    }
}
