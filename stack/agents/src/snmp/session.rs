//! Sends requests to one SNMP device, with retransmission and a time limit.

use std::time::Duration;

use fencelab_wire::snmp::{
    Binding, ErrorStatus, Oid, Pdu, PduKind, Value, Version,
    manager::{Manager, ManagerProgress},
};

use super::{dialect::type_name, refusal::refusal, settings::SnmpSettings};
use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep, FailureCode},
    line::{DatagramProtocol, ExchangeResult, RetryingLink, SINGLE_TRY},
};

/// The maximum number of rounds for one request, in which the device may correct its engine id or its time.
const ROUNDS_MAX: u32 = 4;

/// The number of objects in each request of a walk, if the version has GetBulk.
const BULK_REPETITIONS: u16 = 20;

/// The number of refusals after which a request is repeated, because a damaged datagram can cause one.
const REFUSALS_TOLERATED: u32 = 1;

/// An SNMP session with one device.
pub(crate) struct SnmpSession {
    line: RetryingLink,
    protocol: ProtocolState,
}

/// The state of the protocol, which builds requests and checks answers.
struct ProtocolState {
    manager: Manager,
    /// The number of refusals of the current request.
    refusals: u32,
}

impl DatagramProtocol for ProtocolState {
    type Progress = ManagerProgress;

    fn retransmission(&mut self, context: &mut RunContext<'_>) -> Vec<u8> {
        self.manager.retransmit(context.now(), &mut |buf| context.random(buf))
    }

    fn handle_datagram(
        &mut self,
        context: &mut RunContext<'_>,
        datagram: &[u8],
    ) -> Result<Option<ManagerProgress>, AgentFailure> {
        let now = context.now();
        match self.manager.receive(now, datagram, &mut |buf| context.random(buf)) {
            Ok(ManagerProgress::Ignored(why)) => {
                context.debug(&format!("a datagram is passed over: {why}"));
                Ok(None)
            }
            Ok(progress) => Ok(Some(progress)),
            Err(refused) if self.refusals < REFUSALS_TOLERATED && !context.is_single_try => {
                self.refusals += 1;
                context.info(&format!("{refused}; asking again"));
                Ok(Some(ManagerProgress::Send(self.retransmission(context))))
            }
            Err(refused) => Err(refusal(&refused)),
        }
    }
}

/// The result of reading one object.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum ObjectReading {
    /// Its value.
    Value(Value),
    /// The object does not exist. This is the protocol's name for the error.
    Missing(&'static str),
    /// A description of any other answer, such as an error or another object.
    Odd(String),
}

impl SnmpSession {
    /// Opens a session, without sending anything.
    fn open(context: &mut RunContext<'_>, settings: &SnmpSettings) -> Result<Self, AgentFailure> {
        let manager = Manager::new(settings.login.clone())
            .map_err(|error| AgentFailure::permanent(FailedStep::Options, error.to_string()))?;
        Ok(Self {
            line: RetryingLink::open(context, &settings.target)?,
            protocol: ProtocolState { manager, refusals: 0 },
        })
    }

    /// Returns the session, and opens it if necessary.
    pub(crate) fn get_or_open<'s>(
        session: &'s mut Option<Self>,
        context: &mut RunContext<'_>,
        settings: &SnmpSettings,
    ) -> Result<&'s mut Self, AgentFailure> {
        Ok(match session {
            Some(session) => session,
            None => session.insert(Self::open(context, settings)?),
        })
    }

    /// Returns the version of SNMP.
    pub(crate) fn version(&self) -> Version {
        self.protocol.manager.config().version
    }

    /// Reads one object.
    pub(crate) fn get(
        &mut self,
        context: &mut RunContext<'_>,
        object: &Oid,
    ) -> Result<ObjectReading, AgentFailure> {
        let until = context.until(context.timing.exchange());
        let pdu = self.ask(context, PduKind::Get, vec![Binding::ask(object.clone())], until)?;
        let reading = read(&pdu, object);
        match &reading {
            ObjectReading::Value(value) => context.debug(&format!("{object} is {}", type_name(value))),
            ObjectReading::Missing(what) => context.debug(&format!("{object}: {what}")),
            ObjectReading::Odd(what) => context.debug(what),
        }
        Ok(reading)
    }

    /// Writes one object. `Ok` means that the device has confirmed the request.
    pub(crate) fn set(
        &mut self,
        context: &mut RunContext<'_>,
        object: &Oid,
        value: Value,
    ) -> Result<(), AgentFailure> {
        let until = context.until(context.timing.exchange());
        context.debug(&format!("{object} is set to {}", type_name(&value)));
        let binding = Binding { object: object.clone(), value: value.clone() };
        let pdu = self.ask(context, PduKind::Set, vec![binding], until)?;
        check_set_answer(context, &pdu, object, &value)
    }

    /// Sends a request and returns its answer, or gives up at `until`.
    pub(crate) fn ask(
        &mut self,
        context: &mut RunContext<'_>,
        kind: PduKind,
        bindings: Vec<Binding>,
        until: Duration,
    ) -> Result<Pdu, AgentFailure> {
        let now = context.now();
        let random = &mut |buf: &mut [u8]| context.random(buf);
        let datagram = match kind {
            PduKind::GetBulk => self.protocol.manager.bulk(now, 0, BULK_REPETITIONS, bindings, random),
            _ => self.protocol.manager.request(now, kind, bindings, random),
        };
        self.exchange(context, datagram, until)
    }

    /// Sends a datagram until the device answers it.
    fn exchange(
        &mut self,
        context: &mut RunContext<'_>,
        mut datagram: Vec<u8>,
        until: Duration,
    ) -> Result<Pdu, AgentFailure> {
        self.protocol.refusals = 0;
        let tries = if context.is_single_try { 1 } else { u32::MAX };
        for _ in 0..ROUNDS_MAX {
            if context.is_single_try {
                self.line.first_try = SINGLE_TRY;
            }
            match self.line.exchange(context, &mut self.protocol, &datagram, until, tries)? {
                ExchangeResult::Progress(ManagerProgress::Answer(pdu))
                    if context.is_single_try && pdu.error == ErrorStatus::AUTHORIZATION_ERROR =>
                {
                    let message = format!("the device answers {}", describe_error(pdu.error));
                    return Err(AgentFailure::permanent(FailedStep::Command, message)
                        .with_code(FailureCode::Privilege));
                }
                ExchangeResult::Progress(ManagerProgress::Answer(pdu)) => return Ok(pdu),
                ExchangeResult::Progress(ManagerProgress::Send(next)) => datagram = next,
                ExchangeResult::Progress(ManagerProgress::Ready | ManagerProgress::Ignored(_)) => break,
                ExchangeResult::Silence(silence) => {
                    let message = format!("no answer from {}{}", self.line.target, self.silence_hint());
                    return Err(self.line.timeout_failure(silence, FailedStep::Reach, message));
                }
            }
        }
        let message = format!("{} wants the question in another way again and again", self.line.target);
        Err(AgentFailure::transient(FailedStep::Login, message))
    }

    /// Returns the likely reasons for silence. A device does not answer a wrong community (RFC 1157 §4.1),
    /// and some also ignore messages that they cannot decrypt.
    fn silence_hint(&self) -> &'static str {
        let config = self.protocol.manager.config();
        match config.version {
            Version::V3 if config.level.is_encrypted() && self.protocol.manager.engine_id().is_some() => {
                "; a wrong password for the encryption looks so"
            }
            Version::V3 => "",
            _ => crate::log::COMMUNITY_HINT,
        }
    }
}

/// Interprets the answer to a request for one object. An answer about any other object is invalid.
fn read(pdu: &Pdu, object: &Oid) -> ObjectReading {
    match pdu.error {
        ErrorStatus::NO_ERROR => {}
        // RFC 1157 §4.1.2: a refusal repeats the request. If it names another object, the request was
        // damaged.
        ErrorStatus::NO_SUCH_NAME if repeats_request(pdu, object) => {
            return ObjectReading::Missing("noSuchName");
        }
        error => {
            return ObjectReading::Odd(format!("the device answers {} to {object}", describe_error(error)));
        }
    }
    match pdu.bindings.as_slice() {
        [binding] if binding.object == *object => match &binding.value {
            Value::NoSuchObject => ObjectReading::Missing("noSuchObject"),
            Value::NoSuchInstance => ObjectReading::Missing("noSuchInstance"),
            value => ObjectReading::Value(value.clone()),
        },
        [binding] => {
            ObjectReading::Odd(format!("asked for {object}, the device answers about {}", binding.object))
        }
        bindings => ObjectReading::Odd(format!(
            "asked for {object}, the device answers with {} objects",
            bindings.len()
        )),
    }
}

/// Returns whether a refusal is about the requested object.
pub(super) fn repeats_request(pdu: &Pdu, object: &Oid) -> bool {
    matches!(pdu.bindings.as_slice(), [binding] if binding.object == *object)
}

/// Checks the answer to a request that wrote one object.
fn check_set_answer(
    context: &mut RunContext<'_>,
    pdu: &Pdu,
    object: &Oid,
    value: &Value,
) -> Result<(), AgentFailure> {
    if !pdu.error.is_ok() {
        let message = format!("the device refuses to set {object}: {}", describe_error(pdu.error));
        return Err(if is_transient(pdu.error) {
            AgentFailure::transient(FailedStep::Command, message)
        } else {
            AgentFailure::permanent(FailedStep::Command, message)
        });
    }
    match pdu.bindings.as_slice() {
        [binding] if binding.object == *object => {
            if binding.value != *value {
                // RFC 3416 §4.2.5: the answer repeats the request. Only a later status shows what the device
                // has really done.
                context.warn(&format!(
                    "{object} was set to {}, and the device confirms {}",
                    type_name(value),
                    type_name(&binding.value)
                ));
            }
            Ok(())
        }
        [binding] => Err(AgentFailure::transient(
            FailedStep::Command,
            format!("{object} was set, and the device confirms {}", binding.object),
        )),
        bindings => Err(AgentFailure::transient(
            FailedStep::Command,
            format!("{object} was set, and the device confirms {} objects", bindings.len()),
        )),
    }
}

/// Returns the standard name of an error, with an explanation.
pub(crate) fn describe_error(error: ErrorStatus) -> String {
    match (error.standard_name(), error.meaning()) {
        (Some(name), Some(meaning)) => format!("{name} ({meaning})"),
        _ => format!("error {}", error.0),
    }
}

/// Returns whether an error is one that busy devices report, so that a retry may succeed.
fn is_transient(error: ErrorStatus) -> bool {
    matches!(
        error,
        ErrorStatus::GEN_ERR
            | ErrorStatus::TOO_BIG
            | ErrorStatus::INCONSISTENT_VALUE
            | ErrorStatus::RESOURCE_UNAVAILABLE
            | ErrorStatus::COMMIT_FAILED
            | ErrorStatus::UNDO_FAILED
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const ASKED: [u32; 5] = [1, 3, 6, 1, 7];

    fn answer(error: ErrorStatus, bindings: &[(&[u32], Value)]) -> ObjectReading {
        let bindings = bindings
            .iter()
            .map(|(object, value)| Binding { object: Oid::from(*object), value: value.clone() })
            .collect();
        read(&Pdu { error, ..Pdu::new(PduKind::Response, 1, bindings) }, &Oid::from(ASKED))
    }

    #[test]
    fn only_an_answer_about_the_requested_object_counts() {
        let off = Value::Integer(2);
        assert_eq!(
            answer(ErrorStatus::NO_ERROR, &[(&ASKED, off.clone())]),
            ObjectReading::Value(off.clone())
        );
        assert_eq!(
            answer(ErrorStatus::NO_SUCH_NAME, &[(&ASKED, off.clone())]),
            ObjectReading::Missing("noSuchName")
        );
        assert_eq!(
            answer(ErrorStatus::NO_ERROR, &[(&ASKED, Value::NoSuchInstance)]),
            ObjectReading::Missing("noSuchInstance")
        );
        let other: &[u32] = &[1, 3, 6, 1, 8];
        for (error, bindings) in [
            (ErrorStatus::NO_ERROR, &[(other, off.clone())][..]),
            (ErrorStatus::NO_ERROR, &[]),
            (ErrorStatus::NO_ERROR, &[(&ASKED, off.clone()), (other, off.clone())]),
            (ErrorStatus::GEN_ERR, &[(&ASKED, off.clone())]),
            (ErrorStatus::TOO_BIG, &[]),
            (ErrorStatus::NO_SUCH_NAME, &[]),
            (ErrorStatus::NO_SUCH_NAME, &[(other, Value::Null)]),
            (ErrorStatus(-1), &[(&ASKED, off.clone())]),
            (ErrorStatus(99), &[(&ASKED, off.clone())]),
        ] {
            assert!(matches!(answer(error, bindings), ObjectReading::Odd(_)), "{error} {bindings:?}");
        }
    }
}
