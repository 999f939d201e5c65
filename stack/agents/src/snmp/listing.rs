//! Lists all plugs of an SNMP device, with their names and states.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_wire::snmp::{Oid, Value};

use super::{
    dialect::{ListingStyle, SnmpDialect},
    index::{PlugNumbers, TableColumn},
    interfaces,
    names::text,
    session::SnmpSession,
};
use crate::{
    context::RunContext,
    failure::AgentFailure,
    fence::{ListedOutlet, PowerState},
};

/// Returns the plugs in the order of their numbers.
pub(crate) fn outlets(
    context: &mut RunContext<'_>,
    session: &mut SnmpSession,
    dialect: &SnmpDialect,
) -> Result<Vec<ListedOutlet>, AgentFailure> {
    match dialect.listing {
        ListingStyle::Named | ListingStyle::Numbered => numbered(context, session, dialect),
        ListingStyle::Interfaces | ListingStyle::Ports => by_interface(context, session, dialect),
    }
}

/// Lists plugs by number. A plug that is in only one of the tables is listed too, so a table that ends early
/// hides no plug.
fn numbered(
    context: &mut RunContext<'_>,
    session: &mut SnmpSession,
    dialect: &SnmpDialect,
) -> Result<Vec<ListedOutlet>, AgentFailure> {
    let names = match &dialect.names {
        Some(column) => values(context, session, column)?,
        None => BTreeMap::new(),
    };
    let states = PlugStates::walk(context, session, dialect)?;
    let plugs: BTreeSet<&PlugNumbers> = names.keys().chain(states.status.keys()).collect();
    let outlets = plugs.into_iter().filter_map(|numbers| {
        if states.is_absent(numbers) {
            return None;
        }
        let plug = dialect.notation.show(numbers);
        let alias = match dialect.listing {
            ListingStyle::Numbered => plug.clone(),
            _ => names.get(numbers).and_then(text).unwrap_or_default(),
        };
        Some(ListedOutlet { plug, alias, state: states.power_state(numbers) })
    });
    states.check_not_hidden(outlets.collect())
}

/// Lists interfaces by their descriptions.
fn by_interface(
    context: &mut RunContext<'_>,
    session: &mut SnmpSession,
    dialect: &SnmpDialect,
) -> Result<Vec<ListedOutlet>, AgentFailure> {
    let interfaces = interfaces::walk(context, session)?;
    let states = PlugStates::walk(context, session, dialect)?;
    let outlets = interfaces.iter().filter_map(|interface| {
        let (plug, numbers) = match dialect.listing {
            ListingStyle::Ports => {
                let numbers = dialect.notation.parse(&interface.description, None).ok().flatten()?;
                (interface.description.clone(), numbers)
            }
            _ => (interfaces::plug(interface, &interfaces), vec![interface.index]),
        };
        Some(ListedOutlet { plug, alias: interface.alias.clone(), state: states.power_state(&numbers) })
    });
    states.check_not_hidden(outlets.collect())
}

/// The values that show the states of all plugs.
struct PlugStates<'d> {
    dialect: &'d SnmpDialect,
    status: BTreeMap<PlugNumbers, Value>,
    confirmation: BTreeMap<PlugNumbers, Value>,
}

impl<'d> PlugStates<'d> {
    fn walk(
        context: &mut RunContext<'_>,
        session: &mut SnmpSession,
        dialect: &'d SnmpDialect,
    ) -> Result<Self, AgentFailure> {
        let status = values(context, session, &dialect.status.column)?;
        let confirmation = match &dialect.confirmation {
            Some(confirmation) => values(context, session, &confirmation.column)?,
            None => BTreeMap::new(),
        };
        Ok(Self { dialect, status, confirmation })
    }

    /// Fails if the device names its outlets and shows the state of none. A view that hides the states looks like this,
    /// and such an account cannot fence.
    fn check_not_hidden(&self, outlets: Vec<ListedOutlet>) -> Result<Vec<ListedOutlet>, AgentFailure> {
        if self.status.is_empty() && !outlets.is_empty() {
            let column = self.dialect.status.column.name;
            let message = format!("the device shows no {column}; check that the account may read it");
            return Err(AgentFailure::no_plugs(message));
        }
        Ok(outlets)
    }

    fn is_absent(&self, numbers: &PlugNumbers) -> bool {
        let Some(absent_code) = self.dialect.absent else { return false };
        self.status.get(numbers) == Some(&Value::Integer(absent_code.into()))
    }

    fn power_state(&self, numbers: &PlugNumbers) -> PowerState {
        let codes = &self.dialect.status;
        let Some(value) = self.status.get(numbers) else {
            return PowerState::Unknown(format!("the device does not tell its {}", codes.column.name));
        };
        match (codes.read(value), &self.dialect.confirmation) {
            (PowerState::Off, Some(confirmation)) => confirmation.judge(self.confirmation.get(numbers)),
            (state, _) => state,
        }
    }
}

/// Reads the values of a column, by plug.
fn values(
    context: &mut RunContext<'_>,
    session: &mut SnmpSession,
    column: &TableColumn,
) -> Result<BTreeMap<PlugNumbers, Value>, AgentFailure> {
    let base: Oid = column.oid();
    let walked = session.walk(context, &base)?;
    let values =
        walked.into_iter().filter_map(|binding| Some((column.plug_numbers(&binding.object)?, binding.value)));
    Ok(values.collect())
}
