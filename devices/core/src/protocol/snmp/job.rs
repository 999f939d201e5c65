//! The recorded job of a command on an SNMP agent. Each binding is a step, however the client groups them.

use std::sync::Arc;

use fencelab_transcript::Transcript;
use fencelab_wire::snmp::{Binding, ErrorStatus, Oid, PduKind, Value};

use super::described::{InstanceRow, SnmpFace, SnmpObject, ValueSource};
use super::replay::script::{SnmpExchange, SnmpScript};
use crate::face::orders::Setting;
use crate::replay::job::{JobOptions, JobScript, JobStep, StepRole};

/// A value that was read or written, and the status of that request.
#[derive(Debug)]
pub(crate) struct SnmpStep {
    pub(super) binding: Binding,
    /// `None` if there was no answer, or no value to read.
    pub(super) status: Option<ErrorStatus>,
}

/// Names a request for one instance.
pub(super) fn name_of(instance: &Oid, is_write: bool) -> String {
    format!("a {} of {instance}", if is_write { "Set" } else { "read" })
}

impl SnmpFace {
    /// Returns the same endpoint with the recording of a command laid over it. It has each instance that was recorded.
    pub(crate) fn with_job(&self, recording: &Transcript, options: &JobOptions) -> Self {
        let script = SnmpScript::from_transcript(recording);
        let steps = Vec::from_iter(script.exchanges.iter().flat_map(|exchange| self.steps_of(exchange)));
        let job = JobScript::new(steps, options, |one, other| one.binding == other.binding);
        let rows = job.steps().iter().filter(|step| step.is_accepted && !step.is_power()).map(|step| {
            let Binding { object, value } = step.exchange.binding.clone();
            InstanceRow { oid: object, value, cell: ValueSource::Kept }
        });

        let mut face = self.set_up_as_recorded(recording, &options.login);
        face.table = Arc::new(self.table.with_further(rows));
        face.job = Some(Arc::new(job));
        face
    }

    fn steps_of(&self, exchange: &SnmpExchange) -> Vec<JobStep<SnmpStep>> {
        let status = exchange.answer.as_ref().map(|(answer, _)| answer.error);
        let is_accepted = status.is_some_and(|status| status.is_ok());
        let step = |binding: &Binding, role| JobStep {
            name: name_of(&binding.object, exchange.request.kind == PduKind::Set),
            role,
            line: exchange.line,
            at: exchange.at,
            is_accepted,
            took: exchange.answer.as_ref().map(|(_, took)| *took).unwrap_or_default(),
            exchange: SnmpStep { binding: binding.clone(), status },
        };
        if exchange.request.kind == PduKind::Set {
            return exchange
                .request
                .bindings
                .iter()
                .map(|it| step(it, self.role_of_write(it, true)))
                .collect();
        }

        let read = exchange.answer.iter().filter(|_| is_accepted).flat_map(|(answer, _)| &answer.bindings);
        let has_value = |it: &&Binding| {
            !matches!(it.value, Value::NoSuchObject | Value::NoSuchInstance | Value::EndOfMibView)
        };
        let role =
            |it: &Binding| if self.shows_power_at(&it.object) { StepRole::Look } else { StepRole::Read };
        let mut steps = Vec::from_iter(read.filter(has_value).map(|it| step(it, role(it))));

        // An instance that the real device lacks has no answer to repeat, but asking for it is no difference.
        let asked = exchange.request.bindings.iter().filter(|_| exchange.request.kind == PduKind::Get);
        for binding in asked {
            if steps.iter().all(|it| it.exchange.binding.object != binding.object) {
                let exchange = SnmpStep { binding: binding.clone(), status: None };
                steps.push(JobStep { is_accepted: false, exchange, ..step(binding, StepRole::Read) });
            }
        }
        steps
    }

    /// Returns what a Set is for. Only the name of a recorded one has its value, which is known to be no secret.
    pub(super) fn role_of_write(&self, Binding { object, value }: &Binding, is_recorded: bool) -> StepRole {
        if let Some(described) = self.object_at(object).filter(|it| it.moves_power()) {
            let order = described.orders.iter().find(|(known, _)| known == value);
            if order.is_some() || described.orders.is_empty() {
                return StepRole::Power { starts: order.is_some_and(|(_, command)| command.starts()) };
            }
        }
        let name = match value {
            Value::Integer(number) => format!("{object} = {number}"),
            Value::OctetString(text) if is_recorded => {
                format!("{object} = {:?}", String::from_utf8_lossy(text))
            }
            _ => format!("a value for {object}"),
        };
        StepRole::Setting(Setting::new(name, object.to_string()))
    }

    /// Returns whether the value of an instance follows a plug.
    pub(super) fn shows_power_at(&self, instance: &Oid) -> bool {
        self.object_at(instance).is_some_and(|object| object.shows_power() || object.watts.is_some())
    }

    fn object_at(&self, instance: &Oid) -> Option<&SnmpObject> {
        match self.table.row(self.table.find(instance)?)?.cell {
            ValueSource::Described { object, .. } => self.objects.get(object),
            _ => None,
        }
    }
}
