//! The implementation of `Fence` for every PDU in the table of MIB families.

mod outlets;
mod recognise;

use std::collections::{BTreeMap, BTreeSet};

use fencelab_mibs::{OutletColumn, OutletId, OutletOrder, OutletState};
use fencelab_wire::snmp::Value;

use super::{session::SnmpSession, settings::SnmpSettings};
use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep, FailureKind},
    fence::{Fence, ListedOutlet, PowerState, WantedState},
};
use outlets::{OrderObject, OutletReading, OutletTables};

/// A PDU of any family.
pub(crate) struct PduFence {
    settings: SnmpSettings,
    session: Option<SnmpSession>,
    family: Option<&'static fencelab_mibs::MibFamily>,
    /// The outlets of the plugs that are known to have a switch.
    outlets: BTreeMap<String, OutletId>,
    /// The orders of this run. A list of states may show an order late, and writing back the old state would undo
    /// it.
    ordered: BTreeMap<OutletId, Value>,
}

impl PduFence {
    pub(crate) fn new(settings: SnmpSettings) -> Self {
        Self { settings, session: None, family: None, outlets: BTreeMap::new(), ordered: BTreeMap::new() }
    }

    /// Returns the tables of the device. It is asked for its family at most once.
    fn tables(&mut self, context: &mut RunContext<'_>) -> Result<OutletTables<'_>, AgentFailure> {
        let session = SnmpSession::get_or_open(&mut self.session, context, &self.settings)?;
        let family = match self.family {
            Some(family) => family,
            None => *self
                .family
                .insert(within_query_time(context, |context| recognise::family(context, session))?),
        };
        Ok(OutletTables::new(session, family))
    }

    /// Returns the outlet of a plug, and fails unless it can be switched.
    fn outlet(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<OutletId, AgentFailure> {
        if let Some(outlet) = self.outlets.get(plug) {
            return Ok(outlet.clone());
        }
        let mut tables = self.tables(context)?;
        let outlet = tables.find(context, plug)?;
        // An obstacle is `Absent` or `Metered`, and `outcome` turns both into a failure.
        if let Some(obstacle) = tables.obstacle(context, &outlet)? {
            outcome(plug, obstacle)?;
        }
        self.outlets.insert(plug.to_owned(), outlet.clone());
        Ok(outlet)
    }
}

/// Runs a query with one time limit for all its requests. Their number depends on the device, so the limits of single
/// requests would add up to any time.
fn within_query_time<R>(
    context: &mut RunContext<'_>,
    query: impl FnOnce(&mut RunContext<'_>) -> Result<R, AgentFailure>,
) -> Result<R, AgentFailure> {
    let Some(limit) = context.timing.query() else { return query(context) };
    let end = context.now().saturating_add(limit);
    let outer_deadline = context.deadline;
    context.deadline = Some(context.until(limit));
    let result = query(context);
    context.deadline = outer_deadline;
    if result.is_err() && context.now() >= end {
        let message = format!(
            "the device answers too slowly to finish a query in {} s; raise shell_timeout",
            limit.as_secs()
        );
        return Err(AgentFailure::transient(FailedStep::Reach, message));
    }
    result
}

/// Converts a reading to the state of a plug, or to the failure for a plug that cannot be fenced.
fn outcome(plug: &str, reading: OutletReading) -> Result<PowerState, AgentFailure> {
    let (message, kind) = match reading {
        OutletReading::State(state) => return Ok(state),
        OutletReading::Absent(why) => (format!("the device has no such plug ({why})"), FailureKind::Absent),
        OutletReading::Metered(why) => {
            (format!("the outlet is only metered, and cannot be switched ({why})"), FailureKind::Permanent)
        }
    };
    Err(AgentFailure {
        step: FailedStep::Command,
        message: format!("plug {plug}: {message}"),
        code: None,
        kind,
    })
}

/// Returns the list of states to write: the present one, with the orders of this run.
fn changed_list(
    column: &OutletColumn,
    present: Vec<(OutletId, Value)>,
    ordered: &BTreeMap<OutletId, Value>,
) -> Result<Value, AgentFailure> {
    let mut elements = Vec::new();
    for (outlet, value) in &present {
        match ordered.get(outlet).unwrap_or(value) {
            value @ Value::OctetString(element)
                if matches!(column.state(value), OutletState::On | OutletState::Off) =>
            {
                elements.push(element.as_slice());
            }
            _ => {
                let message = format!(
                    "element {} of {} is neither on nor off; nothing is written",
                    outlet.last(),
                    column.name
                );
                return Err(AgentFailure::transient(FailedStep::Parse, message));
            }
        }
    }
    Ok(Value::OctetString(elements.join(column.list.as_deref().unwrap_or_default().as_bytes())))
}

impl Fence for PduFence {
    fn power(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<PowerState, AgentFailure> {
        within_query_time(context, |context| {
            let outlet = self.outlet(context, plug)?;
            outcome(plug, self.tables(context)?.state(context, &outlet)?)
        })
    }

    fn set(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        wanted: WantedState,
    ) -> Result<(), AgentFailure> {
        let outlet = self.outlet(context, plug)?;
        let order = if wanted == WantedState::On { OutletOrder::On } else { OutletOrder::Off };
        let mut ordered = self.ordered.clone();
        let mut tables = self.tables(context)?;
        let Some(OrderObject { column, object, code }) = tables.order(context, &outlet, order)? else {
            return outcome(plug, OutletReading::Metered("it has no object for orders".to_owned())).map(drop);
        };
        ordered.insert(outlet.clone(), code.clone());
        let value = match column.list {
            Some(_) => changed_list(column, tables.whole_list(context, column, &outlet)?, &ordered)?,
            None => code.clone(),
        };
        let result = tables.write(context, &object, value);
        // Even an order that was not confirmed may be carried out.
        self.ordered = ordered;
        result
    }

    fn list(
        &mut self,
        context: &mut RunContext<'_>,
        states: bool,
    ) -> Result<Option<Vec<ListedOutlet>>, AgentFailure> {
        let mut tables = self.tables(context)?;
        let family = tables.family;

        // Take each alias from the first column of labels that has one.
        let mut outlets: BTreeSet<OutletId> = BTreeSet::new();
        let mut aliases = BTreeMap::new();
        for column in family.columns.iter().filter(|column| column.is_label && !column.optional) {
            for (outlet, value) in tables.walk(context, column)? {
                outlets.insert(outlet.clone());
                if let Some(alias) = column.label(&value).filter(|alias| !alias.is_empty()) {
                    aliases.entry(outlet).or_insert(alias);
                }
            }
            if !outlets.is_empty() && aliases.len() == outlets.len() {
                break;
            }
        }
        // An outlet that is in only one of the tables is listed too, so a table that ends early hides none.
        outlets.extend(tables.walk_states(context)?);

        // List only the outlets that can be switched.
        let mut listed = Vec::new();
        for outlet in outlets {
            if tables.obstacle(context, &outlet)?.is_some() {
                continue;
            }
            let reading = if states {
                tables.state(context, &outlet)?
            } else {
                let (reading, _column_name) = tables.first_state(context, &outlet)?;
                reading
            };
            if let OutletReading::State(state) = reading {
                listed.push((outlet, state));
            }
        }
        if listed.is_empty() {
            return Err(recognise::metered(family));
        }
        let width = family.name_width(listed.iter().map(|(outlet, _)| outlet));
        let listed = listed.into_iter().map(|(outlet, state)| ListedOutlet {
            plug: outlet.name(width, &family.separator),
            alias: aliases.remove(&outlet).unwrap_or_default(),
            state,
        });
        Ok(Some(listed.collect()))
    }
}
