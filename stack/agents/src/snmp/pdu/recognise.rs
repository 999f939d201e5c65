//! Finds the MIB family of a PDU. Its sysObjectID says which family to try first, and its columns decide.

use fencelab_mibs::{FamilyCondition, MibFamily, OutletId, by_likelihood};
use fencelab_wire::snmp::{Oid, Value};

use super::outlets::{OutletTables, power_columns};
use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep},
    snmp::{identify::identity_hint, session::SnmpSession},
};

/// The root of all objects of SNMP.
const ISO: [u32; 1] = [1];

/// Returns the first family whose states the device has.
pub(super) fn family(
    context: &mut RunContext<'_>,
    session: &mut SnmpSession,
) -> Result<&'static MibFamily, AgentFailure> {
    let identity = identity_hint(context, session)?;
    let families = by_likelihood(identity.as_ref());
    if let Some(family) = find_switched(context, session, &families, identity.as_ref())? {
        context.info(&format!("family: {} ({} {})", family.name, family.vendor, family.title));
        return Ok(family);
    }
    if let Some(family) = families.iter().find(|family| family.claim(identity.as_ref()).is_some()) {
        return Err(metered(family));
    }
    let identity =
        identity.map_or("it has no sysObjectID".to_owned(), |oid| format!("its sysObjectID is {oid}"));
    let message = format!("the device has none of the tables of outlets that this agent knows; {identity}");
    Err(AgentFailure::no_plugs(message))
}

/// Returns the first family with orders that the device has.
fn find_switched(
    context: &mut RunContext<'_>,
    session: &mut SnmpSession,
    families: &[&'static MibFamily],
    identity: Option<&Oid>,
) -> Result<Option<&'static MibFamily>, AgentFailure> {
    let mut gaps = KnownGaps::default();
    let mut skipped = Vec::new();
    for &family in
        families.iter().filter(|family| family.columns.iter().any(|column| !column.orders.is_empty()))
    {
        if family.claim(identity).is_none() && !gaps.may_have_states(context, session, family)? {
            skipped.push(family);
        } else if has_family(context, session, family)? {
            return Ok(Some(family));
        }
    }
    // Some firmware answers GetNext wrongly for an identifier that it lacks, so the skipped families are asked for after all.
    for family in skipped {
        if has_family(context, session, family)? {
            return Ok(Some(family));
        }
    }
    Ok(None)
}

/// Returns the failure for a device of a family that has nothing to switch.
pub(super) fn metered(family: &MibFamily) -> AgentFailure {
    let message = format!(
        "this device of {} shows no outlet that can be switched; it may be a metered PDU, or the account may not \
         see its outlets",
        family.vendor
    );
    AgentFailure::no_plugs(message)
}

/// The ranges of identifiers in which the device has no object. One answer to GetNext rules out many families, each of
/// which would otherwise cost several requests.
#[derive(Default)]
struct KnownGaps {
    /// Each identifier that was asked for, and the object that follows it, if there is one.
    answers: Vec<(Oid, Option<Oid>)>,
}

impl KnownGaps {
    /// Returns whether the device has any object in a table that holds the states of a family.
    fn may_have_states(
        &mut self,
        context: &mut RunContext<'_>,
        session: &mut SnmpSession,
        family: &MibFamily,
    ) -> Result<bool, AgentFailure> {
        for column in power_columns(family) {
            // The column itself may be the instance, which GetNext would skip.
            let prefix = column.oid.prefix();
            let table = Oid::from(prefix.as_arcs().split_last().map_or(&[][..], |(_, table)| table));
            match self.object_after(context, session, &table) {
                Ok(Some(next)) if next.starts_with(&table) => return Ok(true),
                Ok(_) => {}
                // An answer that makes no sense rules nothing out.
                Err(failure) if failure.step == FailedStep::Parse => return Ok(true),
                Err(failure) => return Err(failure),
            }
        }
        Ok(false)
    }

    /// Returns the object that follows an identifier. The device is asked only if no earlier answer shows it.
    fn object_after(
        &mut self,
        context: &mut RunContext<'_>,
        session: &mut SnmpSession,
        start: &Oid,
    ) -> Result<Option<Oid>, AgentFailure> {
        for (asked, next) in &self.answers {
            if asked <= start && next.as_ref().is_none_or(|next| next > start) {
                return Ok(next.clone());
            }
        }
        let next = session.next_below(context, &Oid::from(ISO), start)?;
        self.answers.push((start.clone(), next.clone()));
        Ok(next)
    }
}

fn has_family(
    context: &mut RunContext<'_>,
    session: &mut SnmpSession,
    family: &'static MibFamily,
) -> Result<bool, AgentFailure> {
    let mut tables = OutletTables::new(session, family);
    let mut has_states = false;
    for column in power_columns(family) {
        // Most devices have a first outlet, and one request is quicker than a walk.
        has_states = tables.value(context, column, &OutletId::first())?.is_some()
            || !tables.walk(context, column)?.is_empty();
        if has_states {
            break;
        }
    }
    Ok(has_states
        && family.meets_conditions(|condition| match condition {
            FamilyCondition::Text { oid, .. } => tables.get(context, oid),
            FamilyCondition::Subtree { oid, .. } => {
                Ok(tables.has_subtree(context, oid)?.then_some(Value::Null))
            }
        })?)
}
