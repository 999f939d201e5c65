//! Queries for SNMP. The device's description names the objects to read.

use fencelab_devices::SnmpFace;
use fencelab_link::World;
use fencelab_link::live::LiveWorld;
use fencelab_transcript::MessageBody;
use fencelab_wire::snmp::manager::{Config, Manager, ManagerProgress};
use fencelab_wire::snmp::{Binding, ErrorStatus, Oid, Pdu, PduKind, Value, body};

use super::{AgentOptionList, DeviceQueries, ExchangeStep, QueryError, QueryResult, exchange, fill_random};
use crate::inventory::{NodeOutlet, RealDevice};

/// The queries for a device that speaks SNMP.
pub(super) struct SnmpQueries;

impl DeviceQueries for SnmpQueries {
    fn identity(&self, device: &RealDevice) -> QueryResult<Option<Vec<String>>> {
        let configured: Vec<Oid> = device
            .serial_at
            .iter()
            .map(|text| text.parse())
            .collect::<Result<_, _>>()
            .map_err(QueryError::wrong_setting)?;
        let mut texts = Vec::new();
        for object in if configured.is_empty() { face(device)?.serial_objects() } else { configured } {
            if let Some(Value::OctetString(bytes)) = get(device, object)? {
                texts.push(
                    String::from_utf8(bytes)
                        .unwrap_or_else(|not_utf8| fencelab_base::hex::encode(not_utf8.as_bytes())),
                );
            }
        }
        Ok(Some(texts))
    }

    fn options(&self, device: &RealDevice) -> QueryResult<AgentOptionList> {
        let config = manager_config(device)?;
        let login = &device.login;
        let mut options = vec![("snmp_version", config.version.to_string())];
        if config.user.is_some() {
            options.extend([
                ("username", login.credentials().user),
                ("snmp_sec_level", config.level.to_string()),
                ("snmp_auth_prot", login.get("auth").unwrap_or("SHA").to_uppercase()),
                ("snmp_priv_prot", login.get("privacy").unwrap_or("AES").to_uppercase()),
            ]);
        }
        Ok(options.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
    }

    fn secret_options(&self, device: &RealDevice) -> AgentOptionList {
        match device.login.get("privacy-password") {
            Some(secret) => vec![("snmp_priv_passwd".to_owned(), secret.to_owned())],
            None => Vec::new(),
        }
    }

    fn is_refusal(&self, answer: &MessageBody) -> bool {
        let MessageBody::Object { value, .. } = answer else { return false };
        // RFC 3416, 4.2.5: commitFailed and undoFailed come only after the device has begun to assign values. genErr names
        // no cause, so it does not prove that nothing was switched.
        let may_act = [
            ErrorStatus::NO_ERROR,
            ErrorStatus::GEN_ERR,
            ErrorStatus::COMMIT_FAILED,
            ErrorStatus::UNDO_FAILED,
        ];
        body::from_json(value)
            .is_ok_and(|(message, _)| message.pdu().is_some_and(|pdu| !may_act.contains(&pdu.error)))
    }

    fn can_cancel(&self, outlet: &NodeOutlet) -> bool {
        face(&outlet.device).is_ok_and(|face| !face.cancellations(outlet.index).is_empty())
    }

    fn cancel(&self, outlet: &NodeOutlet) -> QueryResult<()> {
        for binding in face(&outlet.device)?.cancellations(outlet.index) {
            let error = request(&outlet.device, PduKind::Set, binding)?.error;
            if !error.is_ok() {
                return Err(QueryError::BadAnswer(format!(
                    "the device answers {}",
                    error.standard_name().unwrap_or("with an error")
                )));
            }
        }
        Ok(())
    }

    fn can_measure(&self, outlet: &NodeOutlet) -> bool {
        face(&outlet.device).is_ok_and(|face| face.load_object(outlet.index).is_some())
    }

    fn watts(&self, outlet: &NodeOutlet) -> QueryResult<f64> {
        let (object, unit) = face(&outlet.device)?
            .load_object(outlet.index)
            .ok_or(QueryError::Unsupported("the device measures no load"))?;
        match get(&outlet.device, object)? {
            Some(Value::Gauge32(number)) => Ok(f64::from(number) * unit),
            // Devices without a meter answer -1.
            Some(Value::Integer(number @ 0..)) => Ok(number as f64 * unit),
            _ => Err(QueryError::bad_answer("the device reports no load")),
        }
    }
}

fn face(device: &RealDevice) -> QueryResult<&SnmpFace> {
    device.spec.faces[0].downcast_ref().ok_or(QueryError::Unsupported("its objects are not described"))
}

fn manager_config(device: &RealDevice) -> QueryResult<Config> {
    face(device)?.manager(&device.login).map_err(QueryError::WrongSetting)
}

/// Reads one object. Returns `None` if the device answers with an error or with another object.
pub(crate) fn get(device: &RealDevice, object: Oid) -> QueryResult<Option<Value>> {
    let answer = request(device, PduKind::Get, Binding::ask(object.clone()))?;
    if !answer.error.is_ok() {
        return Ok(None);
    }
    let binding = answer.bindings.iter().find(|binding| binding.object == object);
    Ok(binding.map(|binding| binding.value.clone()))
}

/// Sends a request about one object, and returns the answer.
fn request(device: &RealDevice, kind: PduKind, binding: Binding) -> QueryResult<Pdu> {
    let mut world = LiveWorld::quiet();
    let mut link = world.datagrams(&device.target)?;
    let mut manager = Manager::new(manager_config(device)?).map_err(QueryError::wrong_setting)?;
    let first = manager.request(world.now(), kind, vec![binding], &mut fill_random);
    exchange(&mut *link, &first, |datagram| {
        let Some(datagram) = datagram else {
            return Ok(ExchangeStep::Send(manager.retransmit(world.now(), &mut fill_random)));
        };
        Ok(
            match manager.receive(world.now(), &datagram, &mut fill_random).map_err(QueryError::bad_answer)? {
                ManagerProgress::Send(next) => ExchangeStep::Send(next),
                ManagerProgress::Answer(answer) => ExchangeStep::Done(answer),
                _ => ExchangeStep::Wait,
            },
        )
    })
}
