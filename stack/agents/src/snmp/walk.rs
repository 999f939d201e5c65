//! Walks an SNMP table, and checks that the walk is complete, ordered and finite.

use std::time::Duration;

use fencelab_wire::snmp::{Binding, ErrorStatus, Oid, Pdu, PduKind, Value, Version};

use super::session::{SnmpSession, describe_error, repeats_request};
use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep},
};

/// The time that a walk may take in addition to that of one request.
const WALK_EXTRA: Duration = Duration::from_secs(30);

/// The maximum number of objects in a walk. No table of outlets or interfaces is larger, so a longer walk is
/// endless.
const OBJECTS_MAX: usize = 20_000;

impl SnmpSession {
    /// Returns all objects below `base`, in order. A walk that does not end as the protocol specifies is a
    /// failure, not a short list.
    pub(crate) fn walk(
        &mut self,
        context: &mut RunContext<'_>,
        base: &Oid,
    ) -> Result<Vec<Binding>, AgentFailure> {
        let end = context.until(context.timing.exchange().saturating_add(WALK_EXTRA));
        let mut found: Vec<Binding> = Vec::new();
        let mut bulk = self.version() != Version::V1;
        loop {
            let last = found.last().map_or(base, |binding| &binding.object).clone();
            let kind = if bulk { PduKind::GetBulk } else { PduKind::GetNext };
            let until = end.min(context.until(context.timing.exchange()));
            let pdu = self.ask(context, kind, vec![Binding::ask(last.clone())], until)?;
            match page(&pdu, base, &last) {
                // Some devices refuse GetBulk although their version has it.
                Err(why) if bulk && found.is_empty() => {
                    context.info(&format!("{why}; asking for one object after the other"));
                    bulk = false;
                }
                Err(why) => return Err(AgentFailure::transient(FailedStep::Parse, why)),
                Ok(page) => {
                    found.extend(page.bindings);
                    if page.last {
                        context.debug(&format!("{base} has {} objects", found.len()));
                        return Ok(found);
                    }
                }
            }
            if found.len() > OBJECTS_MAX {
                let message = format!("the walk of {base} does not end after {} objects", found.len());
                return Err(AgentFailure::permanent(FailedStep::Parse, message));
            }
            if context.now() >= end || context.is_cancelled() {
                let message =
                    format!("the walk of {base} was not over in time; it had {} objects", found.len());
                return Err(AgentFailure::transient(FailedStep::Reach, message));
            }
        }
    }

    /// Returns the first object below `base`, with a single request.
    pub(crate) fn first(
        &mut self,
        context: &mut RunContext<'_>,
        base: &Oid,
    ) -> Result<Option<Oid>, AgentFailure> {
        self.next_below(context, base, base)
    }

    /// Returns the object that follows `last`, unless it lies outside of `base`.
    pub(crate) fn next_below(
        &mut self,
        context: &mut RunContext<'_>,
        base: &Oid,
        last: &Oid,
    ) -> Result<Option<Oid>, AgentFailure> {
        let until = context.until(context.timing.exchange());
        let pdu = self.ask(context, PduKind::GetNext, vec![Binding::ask(last.clone())], until)?;
        let page = page(&pdu, base, last).map_err(|why| AgentFailure::transient(FailedStep::Parse, why))?;
        Ok(page.bindings.into_iter().next().map(|binding| binding.object))
    }
}

/// The objects that one answer adds to a walk.
struct WalkPage {
    bindings: Vec<Binding>,
    /// Whether the walk is over.
    last: bool,
}

/// Checks one answer of a walk below `base` whose previous object was `last`.
fn page(pdu: &Pdu, base: &Oid, last: &Oid) -> Result<WalkPage, String> {
    match pdu.error {
        ErrorStatus::NO_ERROR => {}
        // RFC 1157 §4.1.3: this is how v1 reports the end. The answer repeats the request.
        ErrorStatus::NO_SUCH_NAME if repeats_request(pdu, last) => {
            return Ok(WalkPage { bindings: Vec::new(), last: true });
        }
        error => return Err(format!("the walk of {base} ends with {}", describe_error(error))),
    }
    let mut page = WalkPage { bindings: Vec::new(), last: false };
    let mut last = last;
    for binding in &pdu.bindings {
        if binding.value == Value::EndOfMibView || !binding.object.starts_with(base) {
            if binding.object < *last {
                return Err(format!("the walk of {base} turns back from {last} to {}", binding.object));
            }
            page.last = true;
            return Ok(page);
        }
        if binding.object <= *last {
            return Err(format!("the walk of {base} does not move on from {last}"));
        }
        if binding.value.is_exception() {
            return Err(format!("the walk of {base} meets an object that is not there: {}", binding.object));
        }
        page.bindings.push(binding.clone());
        last = &binding.object;
    }
    if page.bindings.is_empty() {
        return Err(format!("the walk of {base} is answered with nothing"));
    }
    Ok(page)
}

#[cfg(test)]
mod tests {
    use super::*;

    const BASE: [u32; 3] = [1, 3, 6];

    type Objects = &'static [(&'static [u32], Value)];

    fn turn(error: ErrorStatus, bindings: &[(&[u32], Value)]) -> Result<(usize, bool), String> {
        let bindings = bindings
            .iter()
            .map(|(object, value)| Binding { object: Oid::from(*object), value: value.clone() });
        let pdu = Pdu { error, ..Pdu::new(PduKind::Response, 1, bindings.collect()) };
        page(&pdu, &Oid::from(BASE), &Oid::from([1, 3, 6, 5])).map(|page| (page.bindings.len(), page.last))
    }

    #[test]
    fn pages_and_ends() {
        let one = Value::Integer(1);
        let next: &[u32] = &[1, 3, 6, 6];
        let beyond: &[u32] = &[1, 3, 7];
        let ok = ErrorStatus::NO_ERROR;
        assert_eq!(turn(ok, &[(next, one.clone())]), Ok((1, false)));
        assert_eq!(turn(ok, &[(next, one.clone()), (beyond, one.clone())]), Ok((1, true)));
        assert_eq!(turn(ok, &[(beyond, one.clone())]), Ok((0, true)));
        assert_eq!(turn(ok, &[(&[1, 3, 6, 5], Value::EndOfMibView)]), Ok((0, true)));
        assert_eq!(turn(ErrorStatus::NO_SUCH_NAME, &[(&[1, 3, 6, 5], Value::Null)]), Ok((0, true)));
    }

    #[test]
    fn what_is_no_walk_is_an_error() {
        const ONE: Value = Value::Integer(1);
        let ok = ErrorStatus::NO_ERROR;
        let cases: [(ErrorStatus, Objects); 9] = [
            (ok, &[]),
            (ErrorStatus::NO_SUCH_NAME, &[]),
            (ErrorStatus::NO_SUCH_NAME, &[(&[1, 3, 6, 4], Value::Null)]),
            (ok, &[(&[1, 3, 6, 5], ONE)]),
            (ok, &[(&[1, 3, 6, 4], ONE)]),
            (ok, &[(&[1, 3, 5], ONE)]),
            (ok, &[(&[1, 3, 6, 7], ONE), (&[1, 3, 6, 6], ONE)]),
            (ok, &[(&[1, 3, 6, 6], Value::NoSuchInstance)]),
            (ErrorStatus::GEN_ERR, &[]),
        ];
        for (error, bindings) in cases {
            assert!(turn(error, bindings).is_err(), "{error} {bindings:?}");
        }
    }
}
