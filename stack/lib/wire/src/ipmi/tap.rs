//! A passive listener between a client and a BMC. It follows the sessions, verifies what it can, and decrypts
//! the messages if it has the passwords. It never sends.
//!
//! Sessions are numbered from 1 in the order in which they appear. The number 0 stands for "no session".

mod observed_session;
mod redact;
mod v15;
mod v20;

use super::{LanBody, LanMessage, NetFn, asf, rmcp, rmcpplus, session};
use crate::Secret;
use crate::ipmi::command::number::{ACTIVATE_SESSION, CLOSE_SESSION};
use crate::tap::{self, Direction, TapEvent};
use observed_session::ObservedSession;
pub use redact::redacted_data;

/// The credentials of a login that may occur in the traffic.
#[derive(Clone, Debug)]
pub struct IpmiCredential {
    /// The user. With `None`, the password is tried for every user.
    pub username: Option<String>,
    /// The password.
    pub password: Secret,
    /// The BMC's key, for two-key logins.
    pub kg: Option<Secret>,
}

/// A passive listener that decodes the IPMI traffic between one client and one BMC.
#[derive(Clone, Debug)]
pub struct Tap {
    credentials: Vec<IpmiCredential>,
    sessions: Vec<ObservedSession>,
    /// Get Session Challenge requests not answered yet: sequence number and user.
    challenged: Vec<(u8, String)>,
    /// The number of the last session.
    last_number: u32,
}

impl tap::Tap for Tap {
    fn observe(&mut self, direction: Direction, datagram: &[u8]) -> Vec<TapEvent> {
        let observed = ObservedDatagram { from_device: direction == Direction::FromDevice, datagram };
        let Some(body) = rmcp::ipmi(datagram) else { return vec![observed.presence()] };
        if let Some(packet) = rmcpplus::RmcpPlusPacket::parse(body) {
            self.observe_v20(observed, &packet)
        } else if let Some(packet) = session::V15Packet::parse(body) {
            self.observe_v15(observed, &packet)
        } else {
            vec![observed.opaque(0, "cut short, or no ipmi session header")]
        }
    }
}

/// The number of sessions that are remembered. Beyond it, ended ones are forgotten first, then the oldest.
const SESSIONS_MAX: usize = 256;
/// The number of unanswered challenges that are remembered.
const CHALLENGES_MAX: usize = 32;

impl Tap {
    /// Creates a listener with these credentials.
    #[must_use]
    pub fn new(credentials: Vec<IpmiCredential>) -> Self {
        Self { credentials, sessions: Vec::new(), challenged: Vec::new(), last_number: 0 }
    }

    /// Starts tracking a new session.
    fn track_session(&mut self, make: impl FnOnce(u32) -> ObservedSession) -> &mut ObservedSession {
        if self.sessions.len() >= SESSIONS_MAX {
            let oldest = self.sessions.iter().position(|session| session.is_closed).unwrap_or(0);
            self.sessions.remove(oldest);
        }
        self.last_number += 1;
        let at = self.sessions.len();
        self.sessions.push(make(self.last_number));
        &mut self.sessions[at]
    }

    /// Returns the event for a message of a session, followed by the events that it causes.
    fn message_events(
        &mut self,
        observed: ObservedDatagram<'_>,
        session: u32,
        message: &LanMessage,
    ) -> Vec<TapEvent> {
        let community_asked = self.by_number(session).is_some_and(|tracked| tracked.asks_community(message));
        let (value, redacted) = redact::message(message, community_asked);
        let (netfn, command, _) = message.command();
        let sets_up = (netfn.request(), command) == (NetFn::APP, ACTIVATE_SESSION);
        let from_device = observed.from_device;
        let mut events =
            vec![TapEvent::Say { session, from_device, protocol: "ipmi", value, redacted, sets_up }];
        let Some(tracked) = self.by_number(session) else { return events };
        // Close Session names the session to end, which may be another one. That session counts as closed
        // only when the response confirms it.
        match (netfn.request(), command, netfn.is_response()) {
            (NetFn::APP, CLOSE_SESSION, false) => {
                let target = message.data().first_chunk().map(|id| u32::from_le_bytes(*id));
                tracked.closing = target.map(|target| (message.seq, target));
            }
            (NetFn::APP, CLOSE_SESSION, true) => {
                let closing = tracked.closing.take_if(|(seq, _)| *seq == message.seq);
                let has_succeeded =
                    matches!(&message.body, LanBody::Response(answer) if answer.completion.is_ok());
                if has_succeeded
                    && let Some((_, target)) = closing
                    && let Some(closed) =
                        self.sessions.iter_mut().rev().find(|tracked| tracked.bmc == Some(target))
                {
                    closed.is_closed = true;
                    events.push(TapEvent::Close { session: closed.number, by_device: false });
                }
            }
            _ => tracked.note_community(message),
        }
        events
    }

    fn by_number(&mut self, number: u32) -> Option<&mut ObservedSession> {
        self.sessions.iter_mut().rev().find(|tracked| tracked.number == number)
    }
}

/// One observed datagram and its direction.
#[derive(Clone, Copy)]
struct ObservedDatagram<'a> {
    from_device: bool,
    datagram: &'a [u8],
}

impl ObservedDatagram<'_> {
    fn opaque(self, session: u32, why: &str) -> TapEvent {
        let Self { from_device, datagram } = self;
        TapEvent::Opaque { session, from_device, bytes: datagram.to_vec(), why: why.to_owned() }
    }

    /// Returns the event for a plain ping or pong, and an opaque event for anything else.
    fn presence(self) -> TapEvent {
        match asf::AsfMessage::parse(self.datagram) {
            Some(message) if message.is_plain() => TapEvent::Say {
                session: 0,
                from_device: self.from_device,
                protocol: "asf",
                value: message.to_json(),
                redacted: Vec::new(),
                sets_up: false,
            },
            _ => self.opaque(0, "not an ipmi or asf message"),
        }
    }
}
