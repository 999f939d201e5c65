//! The answers of an agent that has the [recording of a command](crate::replay::job) laid over it.

use std::sync::Arc;

use fencelab_wire::snmp::{Binding, ErrorStatus, Pdu, PduKind, Value};

use super::SnmpAgent;
use super::read::AnswerBinding;
use crate::face::FaceContext;
use crate::face::exchange::RequestProgress;
use crate::protocol::snmp::described::SnmpFailure;
use crate::protocol::snmp::job::{SnmpStep, name_of};
use crate::replay::job::StepRole;

impl SnmpAgent {
    /// Replaces the values that follow no plug with the recorded ones.
    pub(super) fn show_recorded_values(
        &mut self,
        answers: &mut [AnswerBinding],
        progress: &mut RequestProgress,
        context: &FaceContext<'_>,
    ) {
        let Some(job) = &mut self.job else { return };
        let script = Arc::clone(&job.script);
        job.note_request(answers.iter().any(|answer| self.spec.shows_power_at(&answer.object)));
        for answer in answers.iter().filter(|answer| answer.value != Err(SnmpFailure::EndOfMibView)) {
            if script.steps().iter().all(|step| step.exchange.binding.object != answer.object) {
                job.note_unrecorded_read(progress.now, name_of(&answer.object, false));
            }
        }
        for answer in answers.iter_mut().filter(|answer| answer.value.is_ok()) {
            let is_same = |step: &SnmpStep| step.binding.object == answer.object && step.status.is_some();
            let Some(read) = job.read(&script, is_same, is_same) else { continue };
            progress.delay = progress.delay.max(read.took);
            if self.spec.shows_power_at(&answer.object) && !script.options.has_recorded_power {
                continue;
            }

            let alters = context.faults.alters_unsupported_reads;
            let is_altered = job.note_answer(&read, |one, other| one.binding == other.binding, alters);
            let value = &read.later.last().unwrap_or(&read.exchange).binding.value;
            let is_unwritten =
                read.later.is_empty() && read.missing.last().is_some_and(|it| it.binding.value == *value);
            answer.value = Ok(if is_unwritten || is_altered { other_than(value) } else { value.clone() });
        }
    }

    /// Returns the status with which the real device has answered a Set that switches no known plug.
    pub(super) fn recorded_status(&self, binding: &Binding) -> Option<ErrorStatus> {
        let job = self.job.as_ref()?;
        let step = &job.script.steps()[job.find_write(|step| step.binding == *binding)?];
        step.exchange.status.filter(|_| !step.is_power())
    }

    /// Notes how a request was answered in the end.
    pub(super) fn tell_job(
        &mut self,
        pdu: &Pdu,
        is_accepted: bool,
        progress: &mut RequestProgress,
        context: &mut FaceContext<'_>,
    ) {
        let Some(job) = self.job.as_mut().filter(|_| pdu.kind == PduKind::Set) else { return };
        job.note_request(false);
        for binding in &pdu.bindings {
            match (job.find_write(|step| step.binding == *binding), self.spec.role_of_write(binding, false)) {
                (Some(index), _) => {
                    progress.delay = progress.delay.max(job.delay_of(index));
                    job.note_write(progress.now, index, is_accepted, context);
                }
                (None, StepRole::Setting(setting)) => {
                    job.note_unrecorded(progress.now, setting, is_accepted, context)
                }
                (None, _) if is_accepted => job.note_other_power(),
                (None, _) => {}
            }
        }
    }
}

/// Returns what an instance holds before a write, if no recording shows that.
fn other_than(value: &Value) -> Value {
    match value {
        Value::Integer(number) => Value::Integer(if *number == 1 { 2 } else { 1 }),
        Value::OctetString(text) => {
            Value::OctetString(if text.is_empty() { b"-".to_vec() } else { Vec::new() })
        }
        Value::Counter32(number) => Value::Counter32(u32::from(*number == 0)),
        Value::Gauge32(number) => Value::Gauge32(u32::from(*number == 0)),
        _ => Value::Null,
    }
}
