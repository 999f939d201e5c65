//! Applies rules and faults to orders. This is the same for every protocol.

use std::time::Duration;

use super::exchange::RequestProgress;
use crate::face::{FaceContext, NeighbourCommand, RequestEffect};
use crate::fault::{FaultEffect, OrderInTransit, PlannedFlap, RequestKind};
use crate::plant::{Plant, Power, PowerCause, PowerCommand};
use crate::rule::DeviceRule;

/// The part of a rule that says whether and when an order is carried out.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OrderHandling {
    is_done: bool,
    delay: Option<Duration>,
    /// Whether the rule itself switches the plug, regardless of the answer.
    moves: bool,
}

impl Default for OrderHandling {
    /// Carries out the order after the plug's usual delay.
    fn default() -> Self {
        Self { is_done: true, delay: None, moves: false }
    }
}

impl OrderHandling {
    /// Takes the settings from the rule, or the defaults if there is none.
    pub(crate) fn from_rule<M, F>(rule: Option<&DeviceRule<M, F>>) -> Self {
        rule.map_or_else(Self::default, |rule| Self {
            is_done: rule.done,
            delay: rule.done_after,
            moves: rule.moves.is_some(),
        })
    }

    /// Returns the same for an order that is never carried out.
    pub(crate) fn never(self) -> Self {
        Self { is_done: false, ..self }
    }

    /// Returns the same with this delay, unless a rule has given one.
    pub(crate) fn or_after(self, delay: Duration) -> Self {
        Self { delay: self.delay.or(Some(delay)), ..self }
    }

    /// Returns whether a plug is switched regardless of the answer.
    pub(crate) fn moves(self) -> bool {
        self.moves
    }
}

/// Notes an order for the plug at this index as accepted, lets rules and faults change it, and passes what is
/// left of it to the plant.
///
/// `progress` gets the effects of the order. `op` is what the order counts as in the scope of faults.
pub(super) fn act(
    progress: &mut RequestProgress,
    plug: usize,
    command: PowerCommand,
    handling: OrderHandling,
    context: &mut FaceContext<'_>,
    op: RequestKind,
) {
    let now = progress.now;
    let Some(name) = context.plant.plugs().get(plug).map(|plug| plug.name().to_owned()) else { return };
    context.log.orders.note(now, &name, command, progress.has_usual_answer());

    // There is no `..`, so that the compiler points here when a fault adds a field.
    let Some(PlannedOrder { plug, delay, cause, flap }) =
        plan(now, &name, command, handling, context, &mut progress.effects, op)
    else {
        return;
    };
    // No recording shows that repeating a command postpones it, which would starve an agent that polls so.
    if context.draft.is_some() && is_under_way(context.plant, &plug, command, now, delay) {
        return;
    }

    // A sleeping guest cannot react to the power button, so only these two commands reach it.
    match command {
        PowerCommand::Off => context.faults.end_sleep(&plug, Power::Off, now.saturating_add(delay)),
        PowerCommand::On => context.faults.end_sleep(&plug, Power::On, now.saturating_add(delay)),
        _ => {}
    }

    let power_before = context.plant.power_at(&plug, now);
    context.plant.command_after(now, &plug, command, delay, cause);
    if let Some(flap) = flap {
        flap_back(now, context.plant, &plug, power_before, flap);
    }
}

/// Returns whether a plug will reach the goal of a command within its delay anyway.
fn is_under_way(plant: &Plant, plug: &str, command: PowerCommand, now: Duration, delay: Duration) -> bool {
    let Some(goal) = command.goal() else { return false };
    plant.power_at(plug, now) != Some(goal)
        && plant.pending_end(plug).is_some_and(|(at, power)| power == goal && at <= now.saturating_add(delay))
}

/// An order after rules and faults have changed it.
///
/// Code that carries it out must destructure it without `..`, so that a new field cannot be ignored by accident.
pub(crate) struct PlannedOrder {
    /// The plug that it moves, which may be another one than was named.
    pub(crate) plug: String,
    pub(crate) delay: Duration,
    pub(crate) cause: PowerCause,
    pub(crate) flap: Option<PlannedFlap>,
}

/// Applies rules and faults to an order for the plug of this name. Returns `None` if it moves no plug of this device.
pub(crate) fn plan(
    now: Duration,
    name: &str,
    command: PowerCommand,
    handling: OrderHandling,
    context: &mut FaceContext<'_>,
    effects: &mut Vec<RequestEffect>,
    op: RequestKind,
) -> Option<PlannedOrder> {
    if !handling.is_done {
        effects.push(RequestEffect::IgnoredByRule(command));
        return None;
    }
    let mut order = OrderInTransit {
        plant: context.plant,
        named_plug: name,
        plug: Some(name.to_owned()),
        delay: handling
            .delay
            .map_or(context.plant.timing().until(command), |delay| context.pace.stretch(delay)),
        is_done: true,
        misled_by: None,
        flap: None,
    };

    let changes = context.faults.acting(now, op, |_, fault_effect| {
        let FaultEffect::Order(change) = fault_effect else { return None };
        Some(change.clone())
    });
    for (change, fault) in changes {
        change(&mut order, &fault);
        if !order.is_done {
            effects.push(RequestEffect::IgnoredByFault(fault));
            return None;
        }
        effects.push(RequestEffect::Fault(fault));
    }

    // There is no `..`, so that the compiler points here when a fault adds a field.
    let OrderInTransit { plug: target, delay, misled_by, flap, plant: _, named_plug: _, is_done: _ } = order;
    let Some(target) = target else {
        context.neighbours.push(NeighbourCommand { at: now, command });
        effects.push(RequestEffect::PassedToNeighbour(command));
        return None;
    };
    // The client asked for another plug, so the cause of this change is the fault and not the request.
    let cause = misled_by.map_or_else(|| PowerCause::Request(context.log.next_number()), PowerCause::Fault);
    effects.push(RequestEffect::Order { command, plug: target.clone(), delay });
    Some(PlannedOrder { plug: target, delay, cause, flap })
}

/// Schedules the `flap` fault: after the ordered change the plug falls back, and later changes again.
fn flap_back(now: Duration, plant: &mut Plant, plug: &str, power_before: Option<Power>, flap: PlannedFlap) {
    // The ordered change is either still pending, or has happened at once. An order that changes nothing does
    // not flap.
    let (end, power) = match plant.pending_end(plug) {
        Some(end) => end,
        None => match plant.power_at(plug, now) {
            Some(power) if Some(power) != power_before => (now, power),
            _ => return,
        },
    };
    plant.schedule_more(plug, &flap.changes_after(end, power), &PowerCause::Fault(flap.fault));
}
