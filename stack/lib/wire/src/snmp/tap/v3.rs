//! Verifies and decrypts observed SNMPv3 messages.

use super::session::SessionIdentity;
use super::{ObservedMessage, Tap};
use crate::snmp::ber::BerReader;
use crate::snmp::message::ParsedMessage;
use crate::snmp::usm::envelope::{decrypt, is_authentic, open, with_scoped};
use crate::snmp::usm::{EngineCounter, LocalKeys, SecurityLevel};
use crate::snmp::{Message, Pdu, PduBody, PduKind, ScopedData, ScopedPdu, UsmParameters, V3Message};
use crate::tap::TapEvent;
use std::sync::Arc;

impl Tap {
    pub(super) fn observe_v3(
        &mut self,
        observed: ObservedMessage<'_>,
        parsed: &ParsedMessage,
        message: &V3Message,
    ) -> Vec<TapEvent> {
        let Some(level) = SecurityLevel::from_bits(message.flags) else {
            return vec![observed.opaque(0, "encrypted, but not authenticated".to_owned())];
        };
        let scoped = match self.read(observed, parsed, message, level) {
            Ok(scoped) => scoped,
            Err(why) => return self.observe_unreadable(observed, message, level, why),
        };
        match &scoped.body {
            PduBody::Pdu(pdu) if is_discovery(level, message, pdu) => {
                let session = self.setup_session();
                self.remember_request(message.id, session, None);
                vec![observed.message_event(session, &scoped.body, &scoped.context, Vec::new(), true)]
            }
            PduBody::Pdu(pdu) if pdu.kind == PduKind::Report => self.report(observed, message, pdu, &scoped),
            _ => {
                let key = SessionIdentity::User {
                    name: message.usm.user.clone(),
                    level,
                    context: scoped.context.clone(),
                    engine: message.usm.engine_id.clone(),
                };
                let (session, opened) = self.session(key);
                if !observed.from_device {
                    self.remember_request(message.id, session, None);
                }
                let event = observed.message_event(session, &scoped.body, &scoped.context, Vec::new(), false);
                opened.into_iter().chain([event]).collect()
            }
        }
    }

    /// Returns the content of a message, verified as far as possible, or the reason why it cannot be read.
    fn read(
        &mut self,
        observed: ObservedMessage<'_>,
        parsed: &ParsedMessage,
        message: &V3Message,
        level: SecurityLevel,
    ) -> Result<ScopedPdu, String> {
        let contradiction = |_| "flags and contents contradict each other".to_owned();
        if level == SecurityLevel::NoAuthNoPriv {
            return open(None, level, message).map_err(contradiction);
        }
        let name = String::from_utf8_lossy(&message.usm.user).into_owned();
        let is_named = |user: &crate::snmp::usm::User| user.name().as_bytes() == message.usm.user;
        let positions: Vec<usize> =
            self.users.iter().enumerate().filter(|(_, user)| is_named(user)).map(|(at, _)| at).collect();
        if positions.is_empty() && !level.is_encrypted() {
            // The message is not encrypted, but without the key its authenticity is unknown.
            return open(None, level, message).map_err(contradiction);
        }
        if positions.is_empty() {
            return Err(format!("encrypted, and no passphrase of user {name:?} is given"));
        }

        // Several of the given users may have this name. The first whose protocols and passphrases fit is used.
        let mut failure = None;
        for position in self.fitted_user.filter(|it| positions.contains(it)).into_iter().chain(positions) {
            let keys = self.keys(position, &message.usm.engine_id);
            let Some(keys) = keys.filter(|keys| is_authentic(keys, observed.datagram, parsed)) else {
                continue;
            };
            let scoped = match &message.data {
                ScopedData::Encrypted(text) if level.is_encrypted() => {
                    self.decrypt_pdu(message, &keys, text, &name)
                }
                _ => open(Some(&keys), level, message).map_err(contradiction),
            };
            match scoped {
                Ok(scoped) => {
                    self.fitted_user = Some(position);
                    return Ok(scoped);
                }
                Err(why) => failure = failure.or(Some(why)),
            }
        }
        Err(failure
            .unwrap_or_else(|| format!("the authentication passphrase given for user {name:?} does not fit")))
    }

    fn decrypt_pdu(
        &self,
        message: &V3Message,
        keys: &Arc<LocalKeys>,
        text: &[u8],
        name: &str,
    ) -> Result<ScopedPdu, String> {
        let plain = decrypt(Some(keys), message, text)
            .map_err(|_| format!("no privacy passphrase is given for user {name:?}, or lengths cannot be"))?;
        let wrong = |_| format!("the privacy passphrase given for user {name:?} does not fit");
        let scoped = ScopedPdu::parse(&plain).map_err(wrong)?;
        if self.decoder.is_some() {
            // Give the second decoder the same bytes, without padding, in a message without security.
            let mut reader = BerReader::new(&plain);
            let bytes = reader.any("scoped pdu").ok().and_then(|_| plain.get(..reader.offset()));
            let usm = UsmParameters { auth: Vec::new(), privacy: Vec::new(), ..message.usm.clone() };
            let flags = message.flags & V3Message::REPORTABLE;
            let clear = Message::V3(V3Message {
                flags,
                usm,
                data: ScopedData::Plain(scoped.clone()),
                ..message.clone()
            });
            let emitted = clear.emit_located();
            let datagram = with_scoped(&emitted, scoped.emit().len(), bytes.unwrap_or_default());
            self.cross_check(&datagram.bytes, &clear)?;
        }
        Ok(scoped)
    }

    /// Returns the events for a message that cannot be read.
    fn observe_unreadable(
        &mut self,
        observed: ObservedMessage<'_>,
        message: &V3Message,
        level: SecurityLevel,
        why: String,
    ) -> Vec<TapEvent> {
        if !observed.from_device {
            if level.is_authenticated() {
                self.remember_unread(message, level);
            }
            return vec![observed.opaque(0, why)];
        }
        // The agent answers a request that was also unreadable, so a session exists although we cannot
        // decrypt it.
        match self.find_request(message.id) {
            Some((session, Some(sender))) => {
                let opened = self.open_unread(sender, &message.usm.engine_id, "unreadable", why.clone());
                opened.into_iter().chain([observed.opaque(session, why)]).collect()
            }
            request => vec![observed.opaque(request.map_or(0, |(session, _)| session), why)],
        }
    }

    /// Returns the events for a report, which always continues or ends the setup of a session.
    fn report(
        &mut self,
        observed: ObservedMessage<'_>,
        message: &V3Message,
        report: &Pdu,
        scoped: &ScopedPdu,
    ) -> Vec<TapEvent> {
        let (session, sender) = self.find_request(message.id).unwrap_or_else(|| (self.setup_session(), None));
        let event = observed.message_event(session, &scoped.body, &scoped.context, Vec::new(), true);
        let counter = report.bindings.first().and_then(|binding| EngineCounter::from_oid(&binding.object));
        let refused = match counter {
            Some(EngineCounter::UnknownEngines | EngineCounter::NotInTimeWindows) | None => None,
            Some(counter) => sender.and_then(|sender| {
                let why = format!("refused: {}", counter.name());
                self.open_unread(sender, &message.usm.engine_id, "error", why)
            }),
        };
        [event].into_iter().chain(refused).collect()
    }
}

/// Returns whether a request only asks for the engine's id (RFC 3414 §4).
fn is_discovery(level: SecurityLevel, message: &V3Message, pdu: &Pdu) -> bool {
    let is_anonymous = message.usm.engine_id.is_empty() || message.usm.user.is_empty();
    level == SecurityLevel::NoAuthNoPriv
        && pdu.kind == PduKind::Get
        && pdu.bindings.is_empty()
        && is_anonymous
}
