//! A passive listener between a manager and an agent. It verifies what it can, and decrypts messages if it
//! has the users' passphrases. It never sends, and its output never contains a community.

mod mask;
mod session;
mod v3;

use super::message::ParsedMessage;
use super::usm::{LocalKeys, User};
use super::{Message, PduBody, body};
use crate::Secret;
use crate::tap::{Direction, TapEvent};
use session::{SessionIdentity, TapSession, TrackedRequest};
use std::collections::VecDeque;
use std::sync::Arc;

/// A community or user that may occur in the traffic.
#[derive(Clone, Debug)]
pub enum SnmpCredential {
    /// A community to keep out of the output. Messages of v1 and v2c are decoded without it, too.
    Community(Secret),
    /// A user whose v3 messages are verified and decrypted.
    User(User),
}

/// A second decoder, which cross-checks ours.
pub type SecondDecoder = fn(&[u8]) -> Result<Message, String>;

/// A passive listener that decodes the SNMP traffic between one manager and one agent.
#[derive(Clone, Debug)]
pub struct Tap {
    communities: Vec<Secret>,
    users: Vec<User>,
    /// The index of the user with whose keys the last message was read.
    fitted_user: Option<usize>,
    decoder: Option<SecondDecoder>,
    sessions: VecDeque<TapSession>,
    /// Communities in the order of their appearance.
    seen_communities: Vec<Secret>,
    /// The cached keys, the newest last.
    keys: VecDeque<CachedKeys>,
    /// Requests of v3 that may still be answered; the newest last.
    requests: VecDeque<TrackedRequest>,
    /// The number of the next v3 session, of which only the setup has been seen.
    reserved: Option<u32>,
    /// The number of the last session.
    last_number: u32,
}

/// The keys of one user for one engine.
#[derive(Clone, Debug)]
struct CachedKeys {
    /// The index of the user.
    user: usize,
    engine: Vec<u8>,
    keys: Arc<LocalKeys>,
}

/// The numbers of sessions, communities, keys and requests that are remembered.
const SESSIONS_MAX: usize = 256;
const COMMUNITIES_MAX: usize = 256;
const KEYS_MAX: usize = 64;
const REQUESTS_MAX: usize = 256;

impl Tap {
    /// Creates a listener with these communities and users.
    #[must_use]
    pub fn new(credentials: Vec<SnmpCredential>) -> Self {
        let mut communities = Vec::new();
        let mut users = Vec::new();
        for credential in credentials {
            match credential {
                SnmpCredential::Community(community) => communities.push(community),
                SnmpCredential::User(user) => users.push(user),
            }
        }
        Self {
            communities,
            users,
            fitted_user: None,
            decoder: None,
            sessions: VecDeque::new(),
            seen_communities: Vec::new(),
            keys: VecDeque::new(),
            requests: VecDeque::new(),
            reserved: None,
            last_number: 0,
        }
    }

    /// Creates a listener with a second decoder. A datagram on which the two disagree is opaque. For an
    /// encrypted message, the second decoder also gets the decrypted PDU, inside a message without security.
    #[must_use]
    pub fn with_decoder(credentials: Vec<SnmpCredential>, decoder: SecondDecoder) -> Self {
        Self { decoder: Some(decoder), ..Self::new(credentials) }
    }

    /// Checks that the second decoder, if any, gives the same result.
    fn cross_check(&self, datagram: &[u8], message: &Message) -> Result<(), String> {
        let Some(decoder) = self.decoder else { return Ok(()) };
        match decoder(datagram) {
            Ok(other) if other == *message => Ok(()),
            Ok(_) => Err("two decoders read it differently".to_owned()),
            Err(error) => Err(format!("another decoder does not read it: {error}")),
        }
    }

    fn message(
        &mut self,
        observed: ObservedMessage<'_>,
        parsed: &ParsedMessage,
    ) -> Result<Vec<TapEvent>, String> {
        self.cross_check(observed.datagram, &parsed.message)?;
        match &parsed.message {
            Message::V3(message) => Ok(self.observe_v3(observed, parsed, message)),
            Message::Community { version, community, body } => {
                let access = self.community_number(community);
                let (session, opened) = self.session(SessionIdentity::Community(*version, access));
                let redacted = vec!["snmp.community"];
                Ok(opened
                    .into_iter()
                    .chain([observed.message_event(session, body, &[], redacted, false)])
                    .collect())
            }
        }
    }

    /// Returns the number of a community, from 1.
    fn community_number(&mut self, community: &Secret) -> usize {
        let known = self.seen_communities.iter().position(|known| known == community);
        let position = known.unwrap_or_else(|| {
            if self.seen_communities.len() < COMMUNITIES_MAX {
                self.seen_communities.push(community.clone());
                self.seen_communities.len() - 1
            } else {
                COMMUNITIES_MAX
            }
        });
        position + 1
    }
}

impl crate::tap::Tap for Tap {
    fn observe(&mut self, direction: Direction, datagram: &[u8]) -> Vec<TapEvent> {
        let observed = ObservedMessage { from_device: direction == Direction::FromDevice, datagram };
        let decoded = Message::parse_prefix(datagram).map_err(|error| error.to_string());
        let decoded = decoded.and_then(|parsed| match datagram.len() - parsed.length {
            0 => self.message(observed, &parsed),
            trailing => Err(format!("{trailing} bytes follow the message")),
        });
        let mut events = decoded.unwrap_or_else(|why| vec![observed.opaque(0, why)]);
        for event in &mut events {
            if let TapEvent::Opaque { bytes, .. } = event {
                mask::communities(bytes, self.communities.iter().chain(&self.seen_communities));
            }
        }
        events
    }
}

/// One observed datagram and its direction.
#[derive(Clone, Copy)]
struct ObservedMessage<'a> {
    from_device: bool,
    datagram: &'a [u8],
}

impl ObservedMessage<'_> {
    fn opaque(self, session: u32, why: String) -> TapEvent {
        TapEvent::Opaque { session, from_device: self.from_device, bytes: self.datagram.to_vec(), why }
    }

    fn message_event(
        self,
        session: u32,
        pdu: &PduBody,
        context: &[u8],
        redacted: Vec<&'static str>,
        sets_up: bool,
    ) -> TapEvent {
        let value = body::to_json(pdu, context);
        TapEvent::Say { session, from_device: self.from_device, protocol: "snmp", value, redacted, sets_up }
    }
}
