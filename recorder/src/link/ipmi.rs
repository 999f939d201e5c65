//! IPMI over LAN: IPMI 1.5 sessions and RMCP+.

use fencelab_base::sync::lock;
use fencelab_transcript::RecordedBytes;
use fencelab_transcript::scan::SecretScan;
use fencelab_wire::ipmi::asf::AsfMessage;
use fencelab_wire::ipmi::tap::{IpmiCredential, Tap};
use fencelab_wire::ipmi::{LanMessage, rmcp, rmcpplus, session};
use fencelab_wire::tap::Direction;
use serde_json::Value;

use super::{
    DatagramProtocol, DatagramSettings, DeviceLink, LateLogins, RecordedProtocol, SessionContext, TapFactory,
};

// The offsets of the fields that come before any encryption: RMCP's header, then that of ASF or of an IPMI session.
const CLASS_OFFSET: usize = 3;
const AUTH_TYPE_OFFSET: usize = 4;
const PAYLOAD_TYPE_OFFSET: usize = 5;
const SESSION_ID: std::ops::Range<usize> = 6..10;
const ASF_TYPE_OFFSET: usize = 8;
// The offsets of the IPMI message: in RMCP+, and in IPMI 1.5 without and with an authentication code.
const RMCP_PLUS_MESSAGE_OFFSET: usize = 16;
const PLAIN_MESSAGE_OFFSET: usize = 14;
const AUTHENTICATED_MESSAGE_OFFSET: usize = 30;

const RMCP_VERSION: u8 = 6;
const CLASS_ASF: u8 = 6;
const CLASS_IPMI: u8 = 7;
/// The enterprise number with which each message of ASF begins.
const ASF_IANA: [u8; 4] = [0, 0, 0x11, 0xbe];
const AUTH_NONE: u8 = 0;
const AUTH_RMCP_PLUS: u8 = 6;

/// IPMI over LAN.
#[derive(Clone, Copy, Debug)]
pub struct IpmiOverLan;

/// Returns a link to a BMC. With the right credentials, encrypted sessions are recorded in plain text.
pub fn link(credentials: Vec<IpmiCredential>) -> DeviceLink {
    link_with_guesses(credentials, LateLogins::default())
}

/// Like [`link`], and also tries `guesses` at each login. Most of them are ordinary words, so they are not masked.
pub fn link_with_guesses(
    credentials: Vec<IpmiCredential>,
    guesses: LateLogins<IpmiCredential>,
) -> DeviceLink {
    let secrets = credentials.iter().fold(SecretScan::new(), |scan, credential| {
        let scan = scan.with("password", credential.password.expose());
        match &credential.kg {
            Some(kg) => scan.with("kg", kg.expose()),
            None => scan,
        }
    });
    let taps = move || -> TapFactory {
        let (credentials, guesses) = (credentials.clone(), guesses.clone());
        Box::new(move || Box::new(Tap::new([&credentials[..], &lock(&guesses)].concat())))
    };
    DeviceLink::from_datagrams(DatagramSettings::new(&IpmiOverLan, taps), secrets)
}

impl RecordedProtocol for IpmiOverLan {
    fn name(&self) -> &'static str {
        "ipmi"
    }

    fn spelling(&self) -> &'static str {
        "IPMI"
    }

    /// The ports of RMCP: plain, and the secure one that nobody uses (IPMI 2.0, 13.1.1).
    fn ports(&self) -> &'static [u16] {
        &[623, 664]
    }

    fn redacted(&self) -> &'static [&'static str] {
        &["password", "kg", "rakp.code", "user.password", "channel.key", "snmp.community"]
    }

    fn as_datagrams(&self) -> Option<&dyn DatagramProtocol> {
        Some(self)
    }
}

impl DatagramProtocol for IpmiOverLan {
    /// Accepts RMCP that carries ASF or IPMI.
    fn recognises(&self, datagram: &[u8]) -> bool {
        match datagram {
            [RMCP_VERSION, 0, _, class, rest @ ..] => match class & 0x9f {
                CLASS_ASF => rest.starts_with(&ASF_IANA),
                // The session header begins with a type of authentication.
                CLASS_IPMI => rest.len() >= 10 && matches!(rest.first(), Some(0 | 1 | 2 | 4 | 5 | 6)),
                _ => false,
            },
            _ => false,
        }
    }

    /// Decides by the network function or the payload type. Returns `None` for an encrypted packet.
    fn direction(&self, datagram: &[u8]) -> Option<Direction> {
        let direction =
            |is_request: bool| Some(if is_request { Direction::ToDevice } else { Direction::FromDevice });
        let message_offset = match *datagram.get(CLASS_OFFSET)? & 0x1f {
            CLASS_ASF => return direction(*datagram.get(ASF_TYPE_OFFSET)? & 0x80 != 0),
            CLASS_IPMI => match *datagram.get(AUTH_TYPE_OFFSET)? {
                AUTH_RMCP_PLUS => match *datagram.get(PAYLOAD_TYPE_OFFSET)? {
                    // Open Session and RAKP alternate between requests and responses.
                    kind @ 0x10..=0x15 => return direction(kind & 1 == 0),
                    // An unencrypted IPMI message, without or with authentication.
                    0x00 | 0x40 => RMCP_PLUS_MESSAGE_OFFSET,
                    _ => return None,
                },
                AUTH_NONE => PLAIN_MESSAGE_OFFSET,
                _ => AUTHENTICATED_MESSAGE_OFFSET,
            },
            _ => return None,
        };
        // The network function of a request is even.
        let netfn = *datagram.get(message_offset + 1)? >> 2;
        direction(netfn & 1 == 0)
    }

    /// An RMCP+ packet has the id that its receiver gave the session (IPMI 2.0, section 13.6).
    fn receiver(&self, datagram: &[u8]) -> Option<u32> {
        let id = datagram.get(SESSION_ID)?;
        if datagram[AUTH_TYPE_OFFSET] != AUTH_RMCP_PLUS {
            return None;
        }
        id.try_into().ok().map(u32::from_le_bytes)
    }

    fn needs_keys(&self, datagram: &[u8]) -> bool {
        rmcp::ipmi(datagram).and_then(rmcpplus::RmcpPlusPacket::parse).is_some_and(|packet| packet.encrypted)
    }

    /// IPMI messages travel in IPMI 1.5 packets without authentication, set-up payloads of RMCP+ in RMCP+ packets.
    fn datagram(&self, session: &SessionContext<'_>, body: &str, value: &Value) -> Result<Vec<u8>, String> {
        match body {
            "ipmi" => encode_message(session.number, value),
            "rmcp+" => encode_setup(value),
            "asf" => AsfMessage::from_json(value)
                .map(|asf| asf.emit())
                .ok_or_else(|| "it is not an ASF message".into()),
            other => Err(format!("`{other}` is not a known kind of datagram")),
        }
    }
}

fn encode_message(session: u32, value: &Value) -> Result<Vec<u8>, String> {
    let message: LanMessage = serde_json::from_value(value.clone())
        .map_err(|error| format!("it is not an IPMI message: {error}"))?;
    let message = message.emit();
    if message.len() <= 255 {
        return Ok(session::V15Packet { id: session, ..session::V15Packet::sessionless(&message) }.emit());
    }
    // The message is too long for IPMI 1.5, so use unencrypted RMCP+.
    let plain = rmcpplus::RmcpPlusPacket::sessionless(rmcpplus::PayloadType::Ipmi, &message);
    Ok(rmcpplus::RmcpPlusPacket { id: session, ..plain }.emit())
}

fn encode_setup(value: &Value) -> Result<Vec<u8>, String> {
    let field =
        |name: &str| value.get(name).and_then(Value::as_str).ok_or_else(|| format!("`{name}` is missing"));
    let name = field("payload")?;
    let kind =
        rmcpplus::PayloadType::from_name(name).ok_or_else(|| format!("`{name}` is not a payload type"))?;
    let data: RecordedBytes = field("data")?.parse().map_err(|error| format!("`data` {error}"))?;
    Ok(rmcpplus::RmcpPlusPacket::sessionless(kind, &data.to_lossy()).emit())
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) const PING: [u8; 12] = [6, 0, 0xff, 6, 0, 0, 0x11, 0xbe, 0x80, 0, 0, 0];
    pub(crate) const CHASSIS_STATUS: [u8; 21] =
        [6, 0, 0xff, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 7, 0x20, 0x00, 0xe0, 0x81, 0x04, 0x01, 0x7a];

    #[test]
    fn rmcp_is_known_by_its_bytes() {
        let is_rmcp = |bytes: &[u8]| IpmiOverLan.recognises(bytes);
        assert!(is_rmcp(&PING) && is_rmcp(&CHASSIS_STATUS));
        assert!(
            !is_rmcp(&PING[..7]) && !is_rmcp(&[]) && !is_rmcp(&[6, 0, 0xff, 9, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0])
        );
    }
}
