//! Gives each row of a table its role, by the comparison that replays use too.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_devices::replay::effects::{self, ComparedCall, ComparedRequest};
use fencelab_devices::{Power, PowerCommand};

use super::{RowRole, TableCall, TableRequest, power_before};
use crate::follow::OrderEffect;
use crate::story::ActionGoal;

/// Returns the commands by their rows, if there is one for off and one for on.
pub(crate) fn find(
    calls: &[TableCall],
    requests: &[TableRequest],
    plug: &str,
) -> Option<BTreeMap<usize, OrderEffect>> {
    let compare = |TableCall { act, exchanges }: &TableCall| ComparedCall {
        goal: match act.goal {
            ActionGoal::Power(Power::Off) => Some(PowerCommand::Off),
            ActionGoal::Power(Power::On) => Some(PowerCommand::On),
            ActionGoal::Cycle => Some(PowerCommand::Cycle),
            ActionGoal::Status | ActionGoal::Other => None,
        },
        has_switched: act.has_succeeded() && power_before(act, plug).map(ActionGoal::Power) != Some(act.goal),
        rows: exchanges.iter().map(|exchange| exchange.row).collect(),
    };
    let described = requests.iter().map(|it| ComparedRequest { text: &it.text, is_safe: it.is_safe });
    let commands =
        effects::find_commands(&Vec::from_iter(calls.iter().map(compare)), &Vec::from_iter(described))?;

    let effect = |command| match command {
        PowerCommand::Off => OrderEffect::Off,
        PowerCommand::On => OrderEffect::On,
        _ => OrderEffect::Cycle,
    };
    Some(commands.into_iter().map(|(row, command)| (row, effect(command))).collect())
}

/// Returns the role of each row, if the commands are known.
pub(super) fn roles(calls: &[TableCall], requests: &[TableRequest], plug: &str) -> Option<Vec<RowRole>> {
    let mut roles = vec![RowRole::Unknown; requests.len()];
    for exchange in calls.iter().filter(|call| call.act.is_reading).flat_map(|call| &call.exchanges) {
        roles[exchange.row] = RowRole::Reads;
    }

    // An agent without `status` may still look at the plug. Both directions then send that request.
    if calls.iter().all(|call| call.act.goal != ActionGoal::Status) {
        let [off, on] = [Power::Off, Power::On].map(|power| rows_of(calls, ActionGoal::Power(power)));
        for row in off.intersection(&on).filter(|row| requests[**row].is_safe) {
            roles[*row] = RowRole::Reads;
        }
    }

    for (command, effect) in find(calls, requests, plug)? {
        let confirmations = &requests[command].confirmations;
        for row in confirmations.iter().chain([&command]) {
            roles[*row] = RowRole::Asks;
        }
        roles[*confirmations.last().unwrap_or(&command)] = RowRole::Orders(effect);
    }
    Some(roles)
}

fn rows_of(calls: &[TableCall], goal: ActionGoal) -> BTreeSet<usize> {
    let exchanges = calls.iter().filter(|call| call.act.goal == goal).flat_map(|call| &call.exchanges);
    exchanges.map(|exchange| exchange.row).collect()
}
