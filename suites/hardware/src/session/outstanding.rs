//! Follows the orders that have passed the guard, until each is seen done or is cancelled.

use fencelab_base::sync::lock;
use fencelab_devices::{Power, PowerCommand};
use fencelab_suites::StopHandle;

use super::NodeSession;
use crate::access::GuardedCall;
use crate::inventory::NodeOutlet;
use crate::journal::OrderPurpose;
use crate::orders::{OpenOrders, OrderStep};
use crate::witness::RUN_POLL_SECONDS;
use crate::{Error, clock, protocol};

impl NodeSession<'_> {
    /// Notes what a device has told an agent about these outlets. The lab does not read them during a call, so it would miss a reboot.
    pub(super) fn note_call(&self, outlets: &[usize], call: &GuardedCall) {
        let mut interlock = lock(&self.interlock);
        for index in outlets {
            let outlet = &self.node.outlets[*index];
            if call.is_refused {
                interlock.observe(*index, |journal, _| journal.orders.note_refusal(call.origin));
            }
            // A repeated answer may be older than it seems.
            let claims = outlet.device.spec.claims(&call.traffic.dialogue);
            for claim in claims.iter().filter(|claim| claim.plug == *outlet.id() && !claim.again) {
                let Some(power) = claim.power else { continue };
                let at = call.origin + claim.at.as_secs_f64();
                interlock.observe(*index, |journal, limits| journal.note_state(power, at, limits));
            }
        }
    }

    /// Reads the feeds that are about to be cycled, until a time. A node with another feed does not restart, so nothing else shows the cycle.
    pub(super) fn watch_cycles(&self, until: f64, stop: &StopHandle) {
        let is_cycled = |index: &usize| {
            let interlock = lock(&self.interlock);
            interlock.journals[*index].orders.outstanding().any(|(command, _)| command == PowerCommand::Cycle)
        };
        loop {
            let feeds: Vec<usize> = (0..self.node.feeds().count()).filter(is_cycled).collect();
            if feeds.is_empty() || clock::now() >= until || stop.is_requested() {
                return;
            }
            // The caller reads the outlets afterwards, and reports what fails then.
            feeds.into_iter().for_each(|index| drop(self.read(index, stop)));
            clock::wait_until(clock::now() + RUN_POLL_SECONDS, stop);
        }
    }

    /// Gives the orders that would undo a state their time, and then tries to cancel them. Returns the present state of the outlet.
    ///
    /// An order that is left is an error for a test. Restoring goes on, so that the node runs while the lab waits.
    pub(super) fn settle_orders(
        &self,
        index: usize,
        wanted: Power,
        purpose: OrderPurpose,
        stop: &StopHandle,
    ) -> Result<Power, Error> {
        let outlet = &self.node.outlets[index];
        let can_cancel = outlet.device.cancels && protocol::for_device(&outlet.device).can_cancel(outlet);
        let mut is_announced = false;
        loop {
            let power = self.read(index, stop)?;
            let orders = lock(&self.interlock).journals[index].orders.clone();
            match orders.next_step(wanted, clock::now(), can_cancel, &self.node.limits) {
                OrderStep::Cancel => self.cancel(index, purpose, stop)?,
                OrderStep::Watch => {
                    if !is_announced && let Some(why) = describe_wait(outlet, &orders, wanted) {
                        (self.notify)(&format!("Waiting, because {why}."));
                        is_announced = true;
                    }
                    self.wait_until(clock::now() + RUN_POLL_SECONDS, "", stop)?;
                }
                OrderStep::Proceed | OrderStep::Overdue => {
                    return match orders.outstanding_against(wanted) {
                        Some((command, _)) if purpose != OrderPurpose::Restoring => {
                            Err(Error::Refused(outlet.describe_outstanding(command)))
                        }
                        _ => Ok(power),
                    };
                }
            }
        }
    }

    /// Waits until the orders that cannot be seen have expired. One that arrived during a case would undo the
    /// agent's work, and the agent would be blamed.
    pub(super) fn wait_for_unseen_orders(&self, index: usize, stop: &StopHandle) -> Result<(), Error> {
        let time = lock(&self.interlock).journals[index].orders.last_expiry(&self.node.limits);
        self.wait_until(time, "for an order that may still arrive", stop)
    }

    /// Asks a device to cancel the orders for an outlet. If it does not, they stay open.
    fn cancel(&self, index: usize, purpose: OrderPurpose, stop: &StopHandle) -> Result<(), Error> {
        let outlet = &self.node.outlets[index];
        self.access.verify(&self.node, outlet, stop)?;
        lock(&self.interlock)
            .permit(&[(index, PowerCommand::Cancel)], purpose)
            .map_err(|why| Error::Refused(why.to_string()))?;
        let asked_at = clock::now();
        let result = protocol::for_device(&outlet.device).cancel(outlet);
        lock(&self.interlock).observe(index, |journal, limits| {
            journal.orders.note_cancellation(result.is_ok(), asked_at, limits)
        });
        (self.notify)(&match result {
            Ok(()) => format!("The orders for {outlet} that were not seen done are cancelled."),
            Err(why) => format!("The orders for {outlet} cannot be cancelled: {why}."),
        });
        self.wait_for_devices(stop)
    }
}

/// Returns why an outlet cannot be left in a state yet.
fn describe_wait(outlet: &NodeOutlet, orders: &OpenOrders, wanted: Power) -> Option<String> {
    if let Some((command, _)) = orders.outstanding_against(wanted) {
        return Some(outlet.describe_outstanding(command));
    }

    let command = orders.open_against(wanted)?;
    Some(format!("an order \"{command}\" for {outlet} may still take effect"))
}
