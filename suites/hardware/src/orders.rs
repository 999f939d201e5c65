//! The orders for one outlet that have passed the guard, and may still move it. It reads no clock: all times are passed in, as seconds.
//!
//! A device may carry an order out after any delay, so time alone never settles an order that has to change the outlet. Only seeing that
//! change does, or cancelling the order. An order that would change nothing cannot be seen, and expires instead.
//!
//! Orders may overtake each other, and a cancellation may overtake an order. So each order stays open for at
//! least `off-within`, unless a change was seen that no other order can have caused.
//!
//! An order whose change has yet to be seen is called visible or outstanding. It has no `expires`.

#[cfg(test)]
mod tests;
mod watched;

use fencelab_devices::{Power, PowerCommand};
use serde::{Deserialize, Serialize};

pub use self::watched::WatchedOrders;
use crate::inventory::NodeLimits;

/// The seconds after which a cancellation that has failed is tried again.
const CANCEL_PAUSE: f64 = 60.0;

/// The open orders of an outlet, and the observations that are needed to settle them.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "kebab-case")]
pub(crate) struct OpenOrders {
    /// The oldest comes first.
    list: Vec<OpenOrder>,
    /// The last state that was seen, and since when it has been seen.
    state: Option<Power>,
    changed_at: f64,
    /// The boot id that the node has had since the outlet went on.
    boot: Option<u64>,
    /// When the outlet was first seen after the newest order.
    first_seen: Option<f64>,
    /// Whether the node has kept its boot beyond that time. A later restart then says nothing about an "off".
    has_outlived: bool,
    /// The commands of the orders that have expired since the last cancellation. A slow device may still
    /// hold them.
    expired: Vec<PowerCommand>,
    #[serde(skip)]
    next_cancel: f64,
}

/// An order that may still move its outlet.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
struct OpenOrder {
    command: PowerCommand,
    at: f64,
    /// When it counts as done, if its effect cannot be seen. See also [`Self::open_until`].
    expires: Option<f64>,
    /// Whether it is a cycle, or the "on" that is left of one.
    is_cycle: bool,
}

/// What has to happen before an outlet can be left in a state.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum OrderStep {
    /// No order would undo that state.
    Proceed,
    /// Read the outlet again, because an order still has time.
    Watch,
    /// Ask the device to cancel its orders.
    Cancel,
    /// An order has had its time, and may come at any moment or never.
    Overdue,
}

impl OpenOrder {
    fn new(command: PowerCommand, at: f64) -> Self {
        Self { command, at, expires: None, is_cycle: command == PowerCommand::Cycle }
    }

    /// Returns the state into which it brings the outlet first. A reset changes none.
    fn first_state(&self) -> Option<Power> {
        match self.command {
            PowerCommand::On => Some(Power::On),
            PowerCommand::Off | PowerCommand::SoftOff | PowerCommand::Cycle => Some(Power::Off),
            PowerCommand::Reset | PowerCommand::Nmi | PowerCommand::Cancel => None,
        }
    }

    fn would_undo(&self, power: Power) -> bool {
        self.command == PowerCommand::Cycle || self.first_state() != Some(power)
    }

    fn could_lead_to(&self, power: Power) -> bool {
        self.command == PowerCommand::Cycle || self.first_state() == Some(power)
    }

    /// Returns whether it may still be on its way to the device.
    fn has_time(&self, now: f64, limits: &NodeLimits) -> bool {
        now < self.at + limits.off_within
    }

    /// Stops waiting to see its effect. It still gets its time.
    fn let_expire(&mut self) {
        self.expires.get_or_insert(self.at);
    }

    /// Returns when it expires, which is never before each of its changes has had `off-within`.
    fn open_until(&self, limits: &NodeLimits) -> Option<f64> {
        let changes = if self.command == PowerCommand::Cycle { 2.0 } else { 1.0 };
        Some(self.expires?.max(self.at + changes * limits.off_within))
    }
}

impl OpenOrders {
    /// Returns the orders of an outlet for which only this is known: it was ordered into a state, and not seen in it.
    pub(crate) fn awaiting(power: Power, at: f64) -> Self {
        let command = if power == Power::On { PowerCommand::On } else { PowerCommand::Off };
        let list = vec![OpenOrder::new(command, at)];
        Self { list, state: Some(power.opposite()), ..Self::default() }
    }

    /// Moves times that lie in the future to `now`. The clock may have been set back since they were stored.
    pub(crate) fn limit_times(&mut self, now: f64) {
        self.changed_at = self.changed_at.min(now);
        for order in self.list.iter_mut().filter(|order| order.at > now) {
            order.expires = order.expires.map(|expires| expires - (order.at - now));
            order.at = now;
        }
    }

    /// Returns the orders that have to be seen done.
    fn visible(&self) -> impl Iterator<Item = &OpenOrder> {
        self.list.iter().filter(|order| order.expires.is_none())
    }

    /// Returns whether an order has yet to be seen bringing the outlet into this state.
    pub(crate) fn awaits(&self, power: Power) -> bool {
        self.visible().any(|order| order.first_state() == Some(power))
    }

    /// Returns the orders that have yet to be seen done, each with the time at which it passed.
    pub(crate) fn outstanding(&self) -> impl Iterator<Item = (PowerCommand, f64)> {
        self.visible().map(|order| (order.command, order.at))
    }

    /// Returns the newest outstanding order that would undo a state, with its time.
    pub(crate) fn outstanding_against(&self, power: Power) -> Option<(PowerCommand, f64)> {
        self.visible().filter(|order| order.would_undo(power)).last().map(|order| (order.command, order.at))
    }

    /// Returns the newest open order that would undo a state, whether or not it can be seen.
    pub(crate) fn open_against(&self, power: Power) -> Option<PowerCommand> {
        self.list.iter().rfind(|order| order.would_undo(power)).map(|order| order.command)
    }

    /// Returns when the last of the orders that cannot be seen expires, or 0 if there is none.
    pub(crate) fn last_expiry(&self, limits: &NodeLimits) -> f64 {
        self.list.iter().filter_map(|order| order.open_until(limits)).fold(0.0, f64::max)
    }

    /// Notes an order that passes. The orders of one request have the same time.
    pub(crate) fn add(&mut self, command: PowerCommand, at: f64) {
        // An interrupt has no effect on power, and nobody has checked that the device takes a cancellation.
        if matches!(command, PowerCommand::Nmi | PowerCommand::Cancel) {
            return;
        }
        let mut order = OpenOrder::new(command, at);
        // A reset can be seen if the boot id is known. Any other order can be seen unless the outlet has its
        // state already, and no earlier outstanding order takes it out of that state.
        let is_visible = match order.first_state() {
            None => self.boot.is_some(),
            Some(power) => {
                let leaves_that_state =
                    |other: &OpenOrder| other.at < at && other.first_state() == Some(power.opposite());
                self.state != Some(power) || self.visible().any(leaves_that_state)
            }
        };
        if !is_visible {
            order.let_expire();
        }
        self.list.push(order);
        (self.first_seen, self.has_outlived) = (None, false);
    }

    /// Notes that the orders since a time are not expected to act, for example because the device has refused them. They still get
    /// their time, since some devices report an error and switch nevertheless.
    pub(crate) fn note_refusal(&mut self, since: f64) {
        self.list.iter_mut().filter(|order| order.at >= since).for_each(OpenOrder::let_expire);
    }

    /// Notes the state that the outlet had at a time. Returns false if a later change is known already.
    pub(crate) fn note_state(&mut self, power: Power, at: f64, limits: &NodeLimits) -> bool {
        if at < self.changed_at {
            return false;
        }
        if self.list.last().is_some_and(|order| order.at <= at) {
            self.first_seen.get_or_insert(at);
        }
        if self.state != Some(power) {
            (self.state, self.changed_at, self.boot) = (Some(power), at, None);
            self.explain_change(power, at, limits);
        }
        self.remove_expired(at, limits);
        true
    }

    fn remove_expired(&mut self, now: f64, limits: &NodeLimits) {
        for order in self.list.extract_if(.., |order| order.open_until(limits).is_some_and(|end| end <= now))
        {
            if !self.expired.contains(&order.command) {
                self.expired.push(order.command);
            }
        }
    }

    fn resets(&mut self) -> impl Iterator<Item = &mut OpenOrder> {
        self.list.iter_mut().filter(|order| order.command == PowerCommand::Reset)
    }

    /// Settles the order that has caused a change. If several may have done so, they expire instead.
    ///
    /// The likely cause is the oldest order that fits the change, with cycles preferred. Further orders that
    /// fit are its repetitions. The outlet has their state now, so they can no longer be seen done.
    fn explain_change(&mut self, power: Power, at: f64, limits: &NodeLimits) {
        // A machine without power is not reset, but a late reset may find it running again.
        if power == Power::Off {
            self.resets().for_each(OpenOrder::let_expire);
        }

        let is_cause_known =
            self.list.iter().filter(|order| order.at <= at && order.could_lead_to(power)).count() == 1;
        let could_cause = |order: &OpenOrder| order.at <= at && order.first_state() == Some(power);
        let Some(start) = self.list.iter().position(could_cause) else { return };
        let orders_opposite =
            |order: &OpenOrder| order.expires.is_none() && order.first_state() == Some(power.opposite());

        // The possible causes end before the next outstanding order for the opposite state.
        let end = (start..self.list.len())
            .find(|index| orders_opposite(&self.list[*index]))
            .unwrap_or(self.list.len());
        let candidates = start..end;
        let mut causes: Vec<usize> =
            candidates.clone().filter(|index| could_cause(&self.list[*index])).collect();
        // If both a cycle and another order fit, the other one stays open, because its delay may be quite different.
        let is_cycle = |index: &usize| self.list[*index].is_cycle;
        if causes.iter().any(is_cycle) {
            causes.retain(is_cycle);
        }
        let first_cause = self.list[causes[0]];
        // What a device has told the agent is noted only after the call, so a repetition may be younger than the change.
        causes.extend(
            candidates.filter(|index| {
                self.list[*index].at > at && self.list[*index].command == first_cause.command
            }),
        );

        for index in &causes[1..] {
            // A device that took longer than `off-within` for the first order may do so again.
            let order = &mut self.list[*index];
            let pause = if order.command == PowerCommand::Cycle { limits.off_within } else { 0.0 };
            let expires = at + (order.at - first_cause.at).min(limits.order_patience()) + pause;
            order.expires = Some(order.expires.map_or(expires, |earlier| earlier.max(expires)));
        }
        // The "off" of a cycle is done now, and its "on" is still to come.
        if first_cause.command == PowerCommand::Cycle {
            let remaining_on = OpenOrder { is_cycle: true, ..OpenOrder::new(PowerCommand::On, at) };
            self.list.insert(causes[0] + 1, remaining_on);
        }
        // An order that expires keeps its time, because something else may have caused the change.
        if is_cause_known && first_cause.expires.is_none() {
            self.list.remove(causes[0]);
        } else {
            self.list[causes[0]].let_expire();
        }
    }

    /// Settles the reset that has restarted the node. If other orders may have done so, it expires instead.
    fn explain_reset(&mut self) {
        if self.list.iter().filter(|order| order.would_undo(Power::On)).count() == 1 {
            self.list.retain(|order| order.command != PowerCommand::Reset);
        } else {
            self.resets().for_each(OpenOrder::let_expire);
        }
    }

    /// Notes a beat of the node. A new boot shows a reset, or a time without power that no reading has caught.
    pub(crate) fn note_beat(&mut self, boot: u64, at: f64, limits: &NodeLimits) {
        if self.state != Some(Power::On) || at < self.changed_at {
            return;
        }
        if self.boot.is_some_and(|known_boot| known_boot != boot) {
            // The node has restarted, although the outlet was never seen off. An outstanding reset explains that.
            // So does a cycle, or an "off" followed by an "on", which are then settled as if both changes had
            // been seen.
            let commands: Vec<_> = self.outstanding().map(|(command, _)| command).collect();
            let mut after_leading_ons = commands.iter().skip_while(|command| **command == PowerCommand::On);
            // A cycle that is wrongly taken for done still ends with power, but an "off" does not.
            let may_have_missed_outage =
                !self.has_outlived || after_leading_ons.clone().next() == Some(&PowerCommand::Cycle);
            if commands.contains(&PowerCommand::Reset) {
                self.explain_reset();
            } else if may_have_missed_outage
                && after_leading_ons.any(|command| matches!(command, PowerCommand::Cycle | PowerCommand::On))
            {
                // After a lone "off" the outlet would still be off, so the node has restarted for another reason.
                self.note_state(Power::Off, at, limits);
                self.note_state(Power::On, at, limits);
            }
        } else {
            self.has_outlived |= self.first_seen.is_some_and(|seen| seen <= at);
        }
        self.boot = Some(boot);
    }

    /// Notes the result of an attempt to cancel all orders, which began at this time.
    pub(crate) fn note_cancellation(&mut self, is_accepted: bool, at: f64, limits: &NodeLimits) {
        if !is_accepted {
            self.next_cancel = at + CANCEL_PAUSE;
            return;
        }

        // The device cannot cancel an order that has not reached it yet.
        self.list.retain(|order| order.has_time(at, limits));
        self.list.iter_mut().for_each(OpenOrder::let_expire);
        self.expired.clear();
    }

    /// Stops waiting for the orders that have to be seen. The others expire by themselves.
    pub(crate) fn forget_outstanding(&mut self) {
        self.list.retain(|order| order.expires.is_some());
        self.expired.clear();
    }

    /// Returns what has to happen before the outlet can be left in a state. The outlet must just have been read.
    pub(crate) fn next_step(
        &self,
        wanted: Power,
        now: f64,
        can_cancel: bool,
        limits: &NodeLimits,
    ) -> OrderStep {
        let opposing_orders = || self.list.iter().filter(|order| order.would_undo(wanted));
        if opposing_orders().any(|order| order.has_time(now, limits)) {
            return OrderStep::Watch;
        }

        let is_opposed = self.open_against(wanted).is_some();
        let was_opposed = self.expired.iter().any(|command| OpenOrder::new(*command, now).would_undo(wanted));
        if can_cancel && now >= self.next_cancel && (is_opposed || was_opposed) {
            OrderStep::Cancel
        } else if !is_opposed {
            OrderStep::Proceed
        } else if opposing_orders().any(|order| order.expires.is_some()) {
            OrderStep::Watch
        } else {
            OrderStep::Overdue
        }
    }
}
