//! Finds the power commands by their effect: each is a request that only the actions with that effect have.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_devices::Power;

use super::{RowRole, TableCall, TableRequest, power_before};
use crate::follow::OrderEffect;
use crate::story::ActionGoal;

/// Returns the commands by their rows, if there is one for off and one for on.
pub(crate) fn find(
    calls: &[TableCall],
    requests: &[TableRequest],
    plug: &str,
) -> Option<BTreeMap<usize, OrderEffect>> {
    let mut commands = BTreeMap::new();
    for power in [Power::Off, Power::On] {
        let goal = ActionGoal::Power(power);
        // A reboot may consist of an off and an on.
        let shared = rows_of(calls, |call| call.act.goal != goal && call.act.goal != ActionGoal::Cycle);
        let switching = calls.iter().filter(|call| {
            call.act.goal == goal && call.act.has_succeeded() && power_before(&call.act, plug) != Some(power)
        });

        let found = Vec::from_iter(switching.filter_map(|call| own_request(call, &shared, requests)));
        if found.is_empty() {
            return None;
        }
        commands.extend(found.into_iter().map(|row| (row, OrderEffect::from_power(power))));
    }

    let shared = rows_of(calls, |call| call.act.goal != ActionGoal::Cycle);
    for call in calls.iter().filter(|call| call.act.goal == ActionGoal::Cycle && call.act.has_succeeded()) {
        if !call.exchanges.iter().any(|exchange| commands.contains_key(&exchange.row)) {
            commands.extend(own_request(call, &shared, requests).map(|row| (row, OrderEffect::Cycle)));
        }
    }
    Some(commands)
}

/// Returns the role of each row, if the commands are known.
pub(super) fn roles(calls: &[TableCall], requests: &[TableRequest], plug: &str) -> Option<Vec<RowRole>> {
    let mut roles = vec![RowRole::Unknown; requests.len()];
    for row in rows_of(calls, |call| call.act.is_reading) {
        roles[row] = RowRole::Reads;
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

fn rows_of(calls: &[TableCall], is_wanted: impl Fn(&TableCall) -> bool) -> BTreeSet<usize> {
    calls.iter().filter(|call| is_wanted(call)).flat_map(|call| &call.exchanges).map(|it| it.row).collect()
}

/// Returns the first request of a call that is not shared. A client may look something up before its command.
fn own_request(call: &TableCall, shared: &BTreeSet<usize>, requests: &[TableRequest]) -> Option<usize> {
    let own = call.exchanges.iter().map(|exchange| exchange.row).filter(|row| !shared.contains(row));
    own.min_by_key(|row| requests[*row].is_safe)
}
