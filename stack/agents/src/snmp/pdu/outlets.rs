//! Reads the columns of a MIB family on a device, and judges what they say about an outlet.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_mibs::{MibFamily, OutletColumn, OutletId, OutletOrder, OutletState, readings};
use fencelab_wire::snmp::{Oid, Value};

use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep},
    fence::PowerState,
    snmp::{
        dialect::type_name,
        session::{ObjectReading, SnmpSession},
    },
};

/// What the device says about an outlet.
pub(super) enum OutletReading {
    State(PowerState),
    /// There is no such outlet, for this reason.
    Absent(String),
    /// It cannot be switched, for this reason.
    Metered(String),
}

/// The object that takes an order for an outlet, and the code to write to it.
pub(super) struct OrderObject {
    pub(super) column: &'static OutletColumn,
    pub(super) object: Oid,
    pub(super) code: &'static Value,
}

/// The tables of outlets of a device, during one query or command.
pub(super) struct OutletTables<'s> {
    session: &'s mut SnmpSession,
    pub(super) family: &'static MibFamily,
    /// The subtrees that were walked. Their instances are not asked for again.
    walked: Vec<Oid>,
    objects: BTreeMap<Oid, Value>,
}

/// Returns the columns that can give the state of an outlet, best first. An optional list only repeats a table.
pub(super) fn power_columns(family: &MibFamily) -> impl Iterator<Item = &OutletColumn> {
    family.columns.iter().filter(|column| column.shows_power() && !(column.optional && column.list.is_some()))
}

/// Returns the columns that say whether an outlet exists and can be switched, apart from its first state.
fn obstacle_columns(family: &MibFamily) -> impl Iterator<Item = &OutletColumn> {
    let first_power_column = power_columns(family).next().map(|column| &column.name);
    family.columns.iter().filter(move |column| {
        let has_obstacle_codes = column.code("absent").or(column.code("not-switchable")).is_some();
        column.tells_switchable()
            || (has_obstacle_codes && !column.optional && Some(&column.name) != first_power_column)
    })
}

fn interpret(column: &OutletColumn, value: &Value) -> OutletReading {
    let message = || format!("{} is {}", column.name, type_name(value));
    match column.state(value) {
        OutletState::On => OutletReading::State(PowerState::On),
        OutletState::Off => OutletReading::State(PowerState::Off),
        OutletState::Absent => OutletReading::Absent(message()),
        OutletState::NotSwitchable => OutletReading::Metered(message()),
        OutletState::Neither(name) => unknown(format!("{} ({name}), which is neither on nor off", message())),
        OutletState::Undocumented => unknown(format!("{}, which is not a documented state", message())),
    }
}

fn unknown(why: String) -> OutletReading {
    OutletReading::State(PowerState::Unknown(why))
}

impl<'s> OutletTables<'s> {
    pub(super) fn new(session: &'s mut SnmpSession, family: &'static MibFamily) -> Self {
        Self { session, family, walked: Vec::new(), objects: BTreeMap::new() }
    }

    /// Reads an instance. `None` means that the device says that it has none.
    pub(super) fn get(
        &mut self,
        context: &mut RunContext<'_>,
        object: &Oid,
    ) -> Result<Option<Value>, AgentFailure> {
        if self.walked.iter().any(|subtree| object.starts_with(subtree)) {
            return Ok(self.objects.get(object).cloned());
        }
        match self.session.get(context, object)? {
            ObjectReading::Value(value) => Ok(Some(value)),
            ObjectReading::Missing(_) => Ok(None),
            ObjectReading::Odd(why) => Err(AgentFailure::transient(FailedStep::Parse, why)),
        }
    }

    pub(super) fn has_subtree(
        &mut self,
        context: &mut RunContext<'_>,
        subtree: &Oid,
    ) -> Result<bool, AgentFailure> {
        Ok(self.session.first(context, subtree)?.is_some())
    }

    pub(super) fn write(
        &mut self,
        context: &mut RunContext<'_>,
        object: &Oid,
        value: Value,
    ) -> Result<(), AgentFailure> {
        self.session.set(context, object, value)
    }

    /// Reads the instance of an outlet in a column.
    pub(super) fn value(
        &mut self,
        context: &mut RunContext<'_>,
        column: &OutletColumn,
        outlet: &OutletId,
    ) -> Result<Option<Value>, AgentFailure> {
        column.instance(outlet).map_or(Ok(None), |object| self.get(context, &object))
    }

    /// Returns all values of a column.
    pub(super) fn walk(
        &mut self,
        context: &mut RunContext<'_>,
        column: &OutletColumn,
    ) -> Result<Vec<(OutletId, Value)>, AgentFailure> {
        let prefix = column.oid.prefix();
        if !self.walked.iter().any(|subtree| prefix.starts_with(subtree)) {
            let found = self.session.walk(context, &prefix)?;
            self.objects.extend(found.into_iter().map(|binding| (binding.object, binding.value)));
            self.walked.push(prefix);
        }
        Ok(readings(column, &self.objects))
    }

    /// Walks the columns that a list needs, and returns the outlets that have a state.
    pub(super) fn walk_states(
        &mut self,
        context: &mut RunContext<'_>,
    ) -> Result<Vec<OutletId>, AgentFailure> {
        for column in obstacle_columns(self.family) {
            self.walk(context, column)?;
        }
        let mut outlets: Vec<OutletId> = Vec::new();
        for column in power_columns(self.family) {
            // Skip a column that can hold any of the outlets found so far, because it only repeats them.
            let repeats_outlets = outlets.iter().any(|outlet| column.instance(outlet).is_some());
            if !repeats_outlets {
                outlets.extend(self.walk(context, column)?.into_iter().map(|(outlet, _)| outlet));
            }
        }
        Ok(outlets)
    }

    /// Returns the outlet that a plug names by its numbers or by a unique name.
    pub(super) fn find(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
    ) -> Result<OutletId, AgentFailure> {
        let family = self.family;
        if let Some(outlet) = OutletId::parse(plug, &family.separator) {
            if power_columns(family).any(|column| column.instance(&outlet).is_some()) {
                return Ok(outlet);
            }
            let form = family.index.join(&family.separator).to_uppercase();
            let message =
                format!("plug {plug} is not valid for this kind of device; a plug is {form}, or a name");
            return Err(AgentFailure::permanent(FailedStep::Options, message));
        }

        // The plug is a name. The first column of labels that has it decides.
        let mut message = format!("no plug of the device is called {plug}");
        for column in family.columns.iter().filter(|column| column.is_label) {
            let named = self
                .walk(context, column)?
                .into_iter()
                .filter(|(_, value)| column.label(value).as_deref() == Some(plug));
            let named: BTreeSet<OutletId> = named.map(|(outlet, _)| outlet).collect();
            match named.first() {
                None => continue,
                Some(outlet) if named.len() == 1 => return Ok(outlet.clone()),
                Some(_) => {}
            }
            let width = family.name_width(&named);
            let plugs: Vec<String> =
                named.iter().map(|outlet| outlet.name(width, &family.separator)).collect();
            message = format!(
                "{plug} is the name of {} plugs ({}); use the plug's number instead",
                plugs.len(),
                plugs.join(", ")
            );
            break;
        }
        Err(AgentFailure::permanent(FailedStep::Command, message))
    }

    /// Returns why an outlet cannot be fenced, if the device says that it cannot. Its state may read as off then.
    pub(super) fn obstacle(
        &mut self,
        context: &mut RunContext<'_>,
        outlet: &OutletId,
    ) -> Result<Option<OutletReading>, AgentFailure> {
        for column in obstacle_columns(self.family) {
            let Some(value) = self.value(context, column, outlet)? else { continue };
            let message = format!("{} is {}", column.name, type_name(&value));
            match (column.is_switchable(&value), interpret(column, &value)) {
                (Some(false), _) => return Ok(Some(OutletReading::Metered(message))),
                (None, _) if column.tells_switchable() => {
                    let message = format!("{message}, which does not say whether the outlet can be switched");
                    return Err(AgentFailure::transient(FailedStep::Parse, message));
                }
                (_, OutletReading::State(_)) => {}
                (_, obstacle) => return Ok(Some(obstacle)),
            }
        }
        Ok(None)
    }

    /// Returns the state in the first column that has the outlet, and the name of that column.
    pub(super) fn first_state(
        &mut self,
        context: &mut RunContext<'_>,
        outlet: &OutletId,
    ) -> Result<(OutletReading, &'static str), AgentFailure> {
        for column in power_columns(self.family) {
            let Some(mut value) = self.value(context, column, outlet)? else { continue };
            if column.list.is_some() {
                let elements = self.elements(context, column, outlet, &value)?;
                let Some((_, element)) =
                    elements.into_iter().find(|(element_outlet, _)| element_outlet == outlet)
                else {
                    continue;
                };
                value = element;
            }
            return Ok((interpret(column, &value), &column.name));
        }
        // An outlet that has a name exists, and may have power.
        for column in self.family.columns.iter().filter(|column| column.is_label) {
            if self.value(context, column, outlet)?.is_some() {
                return Ok((
                    unknown("the outlet has a name but no state; it may be only metered".to_owned()),
                    "",
                ));
            }
        }
        Ok((OutletReading::Absent("the outlet has neither a state nor a name".to_owned()), ""))
    }

    /// Returns the state of an outlet. It is off only if no other column objects, such as by a pending order.
    pub(super) fn state(
        &mut self,
        context: &mut RunContext<'_>,
        outlet: &OutletId,
    ) -> Result<OutletReading, AgentFailure> {
        let (reading, first_column) = self.first_state(context, outlet)?;
        if !matches!(reading, OutletReading::State(PowerState::Off)) {
            return Ok(reading);
        }
        // The other columns of states must agree. Columns that also take orders are left out, because what
        // they read is often not the state.
        let is_witness = |column: &&OutletColumn| {
            !column.states.is_empty() && column.orders.is_empty() && !column.optional && column.list.is_none()
        };
        for column in
            self.family.columns.iter().filter(is_witness).filter(|column| column.name != first_column)
        {
            let Some(value) = self.value(context, column, outlet)? else { continue };
            match column.state(&value) {
                OutletState::Off => {}
                OutletState::Undocumented if !column.shows_power() => {}
                OutletState::On => {
                    return Ok(unknown(format!("{first_column} shows off, but {} shows on", column.name)));
                }
                _ => return Ok(interpret(column, &value)),
            }
        }
        // An outlet whose timer is about to switch it on does not count as off.
        for column in self.family.columns.iter().filter(|column| column.counts_down_to_power(outlet)) {
            let seconds = self.value(context, column, outlet)?.and_then(|value| value.as_number());
            if let Some(seconds) = seconds
                && seconds > 0
            {
                return Ok(unknown(format!(
                    "{first_column} shows off, but {} takes effect in {seconds} s",
                    column.name
                )));
            }
        }
        Ok(reading)
    }

    /// Returns the column, the instance and the code of an order, or `None` if the outlet takes no orders.
    ///
    /// If several columns take the order, the first whose instance exists on the device is used.
    pub(super) fn order(
        &mut self,
        context: &mut RunContext<'_>,
        outlet: &OutletId,
        order: OutletOrder,
    ) -> Result<Option<OrderObject>, AgentFailure> {
        let mut candidates = Vec::new();
        for column in &self.family.columns {
            if let Some(object) = column.instance(outlet)
                && let Some(code) = column.order(order)
            {
                candidates.push(OrderObject { column, object, code });
            }
        }
        let is_only_candidate = candidates.len() == 1;
        let state_column = power_columns(self.family).find(|column| column.instance(outlet).is_some());
        for candidate in candidates {
            let column = candidate.column;
            // If the state is read from the object that is written, then another object in its place, such as a
            // threshold, would falsely confirm the order.
            let confirms_itself = column.list.is_none()
                && state_column.is_some_and(|state_column| state_column.name == column.name);
            if is_only_candidate && !confirms_itself {
                return Ok(Some(candidate));
            }
            match self.get(context, &candidate.object)? {
                None => {}
                Some(value) if confirms_itself && column.state(&value) == OutletState::Undocumented => {
                    let message = format!(
                        "{} is {}, which is not a documented state; with this firmware the object may have a different meaning, so nothing is written",
                        column.name,
                        type_name(&value)
                    );
                    return Err(AgentFailure::permanent(FailedStep::Command, message));
                }
                Some(_) => return Ok(Some(candidate)),
            }
        }
        Ok(None)
    }

    /// Reads the list that has the state of an outlet.
    pub(super) fn whole_list(
        &mut self,
        context: &mut RunContext<'_>,
        column: &OutletColumn,
        outlet: &OutletId,
    ) -> Result<Vec<(OutletId, Value)>, AgentFailure> {
        let elements = match self.value(context, column, outlet)? {
            Some(value) => self.elements(context, column, outlet, &value)?,
            None => Vec::new(),
        };
        if elements.iter().any(|(element_outlet, _)| element_outlet == outlet) {
            return Ok(elements);
        }
        Err(AgentFailure::permanent(
            FailedStep::Command,
            format!("{} has no element for the plug", column.name),
        ))
    }

    /// Splits a list, and fails if it is cut short. Then its last element may be incomplete, and writing it back
    /// would lose the others.
    fn elements(
        &mut self,
        context: &mut RunContext<'_>,
        column: &OutletColumn,
        outlet: &OutletId,
        list: &Value,
    ) -> Result<Vec<(OutletId, Value)>, AgentFailure> {
        let elements = column.instance(outlet).map(|object| column.split(&object, list)).unwrap_or_default();
        let next = outlet.sibling(elements.last().map_or(1, |(last, _)| last.last().saturating_add(1)));
        for names in self.family.columns.iter().filter(|column| column.is_label) {
            if self.value(context, names, &next)?.is_some() {
                let message = format!(
                    "{} has {} elements, but the device names more outlets",
                    column.name,
                    elements.len()
                );
                return Err(AgentFailure::transient(FailedStep::Parse, message));
            }
        }
        Ok(elements)
    }
}
