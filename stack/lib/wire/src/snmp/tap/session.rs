//! Groups SNMP messages into sessions. A session is all traffic in one version with one community, or of one
//! user at one level in one context of one engine.
//!
//! In v3, some messages come before the session is known: the discovery of the engine, and requests that
//! cannot be read. They are given a number in advance, `Tap::reserved`, and the next v3 session that opens
//! takes that number. This module also caches the users' keys.

use super::{CachedKeys, KEYS_MAX, REQUESTS_MAX, SESSIONS_MAX, Tap};
use crate::hex::hex;
use crate::snmp::usm::{LocalKeys, SecurityLevel};
use crate::snmp::{V3Message, Version};
use crate::tap::TapEvent;
use serde_json::{Map, Value};
use std::sync::Arc;

/// The values that identify a session.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum SessionIdentity {
    /// The version and the number of the community, from 1.
    Community(Version, usize),
    User {
        name: Vec<u8>,
        level: SecurityLevel,
        context: Vec<u8>,
        engine: Vec<u8>,
    },
}

/// A session that the listener has opened.
#[derive(Clone, Debug)]
pub(super) struct TapSession {
    number: u32,
    key: SessionIdentity,
}

/// The sender of a request that could not be read.
#[derive(Clone, Debug)]
pub(super) struct UnreadSender {
    name: Vec<u8>,
    level: SecurityLevel,
}

/// A request of v3 that may still be answered.
#[derive(Clone, Debug)]
pub(super) struct TrackedRequest {
    message_id: i32,
    /// Its session, which may not be open yet.
    session: u32,
    /// The sender, if the session is not open. It is reported with the refusal.
    sender: Option<UnreadSender>,
}

impl Tap {
    /// Returns the number of a session, and an `Open` event if it is new.
    pub(super) fn session(&mut self, key: SessionIdentity) -> (u32, Option<TapEvent>) {
        if let Some(session) = self.sessions.iter().find(|session| session.key == key) {
            return (session.number, None);
        }
        let number = match key {
            SessionIdentity::User { .. } => self.reserved.take(),
            SessionIdentity::Community(..) => None,
        };
        let number = number.unwrap_or_else(|| self.number());
        let details = self.details(&key);
        self.open(number, key);
        (number, Some(TapEvent::Open { session: number, details }))
    }

    fn open(&mut self, number: u32, key: SessionIdentity) {
        if self.sessions.len() >= SESSIONS_MAX {
            self.sessions.pop_front();
        }
        self.sessions.push_back(TapSession { number, key });
    }

    fn number(&mut self) -> u32 {
        self.last_number = self.last_number.saturating_add(1);
        self.last_number
    }

    /// Returns the session that a setup message belongs to: the reserved one, or else the last one of v3. If
    /// there is neither, it reserves a number.
    pub(super) fn setup_session(&mut self) -> u32 {
        let is_v3 = |session: &&TapSession| matches!(session.key, SessionIdentity::User { .. });
        match (self.reserved, self.sessions.iter().rev().find(is_v3)) {
            (Some(reserved), _) => reserved,
            (None, Some(session)) => session.number,
            (None, None) => {
                let number = self.number();
                self.reserved = Some(number);
                number
            }
        }
    }

    /// Remembers a request, so that its report is assigned to the same session.
    pub(super) fn remember_request(&mut self, message_id: i32, session: u32, sender: Option<UnreadSender>) {
        if self.requests.len() >= REQUESTS_MAX {
            self.requests.pop_front();
        }
        self.requests.push_back(TrackedRequest { message_id, session, sender });
    }

    /// Remembers an unreadable request. Its session opens only when the agent refuses or answers it.
    pub(super) fn remember_unread(&mut self, message: &V3Message, level: SecurityLevel) {
        let number = self.reserved.unwrap_or_else(|| self.number());
        self.reserved = Some(number);
        self.remember_request(
            message.id,
            number,
            Some(UnreadSender { name: message.usm.user.clone(), level }),
        );
    }

    /// Returns the session of the request with this msgID, and its sender if the session is not open. The
    /// sender is returned only once.
    pub(super) fn find_request(&mut self, message_id: i32) -> Option<(u32, Option<UnreadSender>)> {
        let request = self.requests.iter_mut().rev().find(|request| request.message_id == message_id)?;
        let sender = request.sender.take();
        let is_waiting = self.reserved == Some(request.session);
        Some((request.session, if is_waiting { sender } else { None }))
    }

    /// Opens the session of an unreadable request, with the reason in `field`.
    pub(super) fn open_unread(
        &mut self,
        sender: UnreadSender,
        engine: &[u8],
        field: &str,
        why: String,
    ) -> Option<TapEvent> {
        let number = self.reserved.take()?;
        let UnreadSender { name, level } = sender;
        let key = SessionIdentity::User { name, level, context: Vec::new(), engine: engine.to_vec() };
        let mut details = self.details(&key);
        details.insert(field.into(), why.into());
        Some(TapEvent::Open { session: number, details })
    }

    /// Returns the details for [`TapEvent::Open`] (FORMAT.md, 6.6).
    fn details(&self, key: &SessionIdentity) -> Map<String, Value> {
        let mut details = Map::new();
        match key {
            SessionIdentity::Community(version, access) => {
                details.insert("version".into(), version.name().into());
                details.insert("access".into(), (*access).into());
            }
            SessionIdentity::User { name, level, context, engine } => {
                details.insert("version".into(), Version::V3.name().into());
                details.insert("user".into(), String::from_utf8_lossy(name).into_owned().into());
                details.insert("level".into(), level.name().into());
                let fitted = self.fitted_user.and_then(|position| self.users.get(position));
                let known = fitted.into_iter().chain(&self.users).find(|user| user.name().as_bytes() == name);
                if level.is_authenticated()
                    && let Some(auth) = known.and_then(|user| user.auth())
                {
                    details.insert("auth".into(), auth.name().into());
                }
                if level.is_encrypted()
                    && let Some(privacy) = known.and_then(|user| user.privacy())
                {
                    details.insert("privacy".into(), privacy.name().into());
                }
                details.insert("engine".into(), hex(engine).into());
                if !context.is_empty() {
                    details.insert("context".into(), String::from_utf8_lossy(context).into_owned().into());
                }
            }
        }
        details
    }

    /// Returns the keys of a user for an engine.
    pub(super) fn keys(&mut self, position: usize, engine: &[u8]) -> Option<Arc<LocalKeys>> {
        if let Some(cached) =
            self.keys.iter().find(|cached| cached.user == position && cached.engine == engine)
        {
            return Some(Arc::clone(&cached.keys));
        }
        let keys = Arc::new(self.users.get(position)?.localize(engine));
        if self.keys.len() >= KEYS_MAX {
            self.keys.pop_front();
        }
        self.keys.push_back(CachedKeys { user: position, engine: engine.to_vec(), keys: Arc::clone(&keys) });
        Some(keys)
    }
}
