//! Plugs that power something real. Such a plug changes only after its driver has started or stopped that thing, so the device never
//! reports "off" for a machine that still runs.

use std::task::Waker;
use std::time::Duration;

use super::{MediaImage, PendingChange, Plant, Plug, Power, PowerCause, PowerCommand};

/// The load of a plug that is on and has no driver: a small server.
const USUAL_WATTS: u32 = 96;

/// The link from a plug to the task that starts and stops its real machine.
#[derive(Clone, Debug)]
pub(super) struct PlugDriver {
    waker: Waker,
    watts: u32,
    /// Commands for the machine that do not cut its power.
    signals: Vec<PowerCommand>,
    /// Says whether an image can reach the machine.
    pub(super) takes_image: fn(&MediaImage) -> bool,
}

impl Plug {
    /// Returns its load.
    #[must_use]
    pub fn watts(&self) -> u32 {
        if self.power == Power::On {
            self.driver.as_ref().map_or(USUAL_WATTS, |driver| driver.watts)
        } else {
            0
        }
    }

    /// Returns when its next change is due, and to what.
    #[must_use]
    pub fn ordered(&self) -> Option<(Duration, Power)> {
        self.pending.front().map(|pending| (pending.at, pending.power))
    }

    /// Returns when it changes without the help of a driver.
    pub(super) fn next_change(&self) -> Option<Duration> {
        if self.driver.is_some() {
            return None;
        }
        self.ordered().map(|(at, _)| at)
    }

    pub(super) fn wake_driver(&self) {
        if let Some(driver) = &self.driver {
            driver.waker.wake_by_ref();
        }
    }

    /// Wakes the driver, and leaves it the command if that is a shutdown, a reset or an interrupt. The driver
    /// finds other commands among the pending changes. Returns whether the plug has a driver.
    pub(super) fn notify_driver(&mut self, command: PowerCommand) -> bool {
        let Some(driver) = &mut self.driver else { return false };
        if matches!(command, PowerCommand::SoftOff | PowerCommand::Reset | PowerCommand::Nmi)
            && !driver.signals.contains(&command)
        {
            driver.signals.push(command);
        }
        driver.waker.wake_by_ref();
        true
    }
}

impl Plant {
    /// Gives a plug a driver, which is woken by each order. `takes_image` says which images can reach its machine.
    pub fn drive(&mut self, plug: usize, waker: Waker, takes_image: fn(&MediaImage) -> bool) {
        if let Some(plug) = self.plugs.get_mut(plug) {
            plug.driver = Some(Box::new(PlugDriver { waker, watts: 0, signals: Vec::new(), takes_image }));
        }
    }

    /// Returns whether a plug powers a real machine.
    pub(crate) fn is_driven(&self, plug: usize) -> bool {
        self.plugs.get(plug).is_some_and(|plug| plug.driver.is_some())
    }

    fn driver(&mut self, plug: usize) -> Option<&mut PlugDriver> {
        self.plugs.get_mut(plug)?.driver.as_deref_mut()
    }

    /// Sets the load that a driven plug has while it is on.
    pub fn set_watts(&mut self, plug: usize, watts: u32) {
        if let Some(driver) = self.driver(plug) {
            driver.watts = watts;
        }
    }

    /// Returns the resets, interrupts and shutdowns that were ordered since the last call.
    pub fn take_signals(&mut self, plug: usize) -> Vec<PowerCommand> {
        self.driver(plug).map(|driver| std::mem::take(&mut driver.signals)).unwrap_or_default()
    }

    /// Records that a driven plug really has this power now, ordered or not.
    pub fn confirm(&mut self, plug: usize, power: Power) {
        let order = self
            .plugs
            .get_mut(plug)
            .and_then(|plug| plug.pending.pop_front_if(|pending| pending.power == power));
        self.change(
            plug,
            PendingChange {
                at: self.now,
                power,
                cause: order.map_or(PowerCause::Control, |order| order.cause),
            },
        );
    }

    /// Forgets the orders for a driven plug, because they could not be carried out.
    pub fn give_up(&mut self, plug: usize) {
        if let Some(plug) = self.plugs.get_mut(plug) {
            plug.pending.clear();
        }
    }
}
