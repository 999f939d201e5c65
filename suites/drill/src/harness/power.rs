//! Works out from the commands that its devices have accepted whether a node has power.
//!
//! The plugs change only in [`NodePower::show`], so a device never reports "off" for a node that still runs.

use std::task::Waker;
use std::time::Duration;

use fencelab_devices::{Plant, Power, PowerCommand};
use fencelab_serve::DeviceHandle;

use super::{DevicePlug, PowerSupplies};

/// The power of one node.
pub(super) struct NodePower {
    supplies: PowerSupplies,
    is_switched_on: bool,
    /// Whether each feed is on.
    feeds: Vec<bool>,
    /// Whether the power has failed between the outlets and the node.
    is_cut: bool,
    /// How much later than their descriptions say the devices switch it off.
    pub(super) lag: Duration,
    /// The outlets that have a command to switch off, which is not yet due.
    announced: Vec<DevicePlug>,
    /// The commands that are carried out, and that the devices do not show yet.
    done: Vec<(DevicePlug, Power)>,
}

/// What the devices have asked of a node, apart from its power.
#[derive(Default)]
pub(super) struct PowerNews {
    /// The devices that have newly accepted a command to switch it off.
    pub(super) ordered_off: Vec<usize>,
    pub(super) is_reset: bool,
}

impl NodePower {
    pub(super) fn connect(supplies: &PowerSupplies, devices: &[DeviceHandle]) -> Self {
        for outlet in supplies.outlets() {
            with_plant(devices, outlet, |plant, _| {
                // The cluster asks for the commands, and need not be woken.
                plant.drive(outlet.plug, Waker::noop().clone(), |_| false);
                plant.confirm(outlet.plug, Power::On);
            });
        }
        Self {
            supplies: supplies.clone(),
            is_switched_on: true,
            feeds: vec![true; supplies.feeds.len()],
            is_cut: false,
            lag: Duration::ZERO,
            announced: Vec::new(),
            done: Vec::new(),
        }
    }

    fn is_fed(&self) -> bool {
        !self.is_cut && (self.feeds.is_empty() || self.feeds.contains(&true))
    }

    pub(super) fn is_on(&self) -> bool {
        self.is_fed() && self.is_switched_on
    }

    /// Returns whether a device is about to switch something of the node off.
    pub(super) fn is_going_off(&self) -> bool {
        !self.announced.is_empty()
    }

    /// Lets the power fail. A hypervisor or a chassis can start the machine again, and a PDU cannot.
    pub(super) fn cut(&mut self) {
        if self.supplies.managers.is_empty() {
            self.is_cut = true;
        } else {
            self.is_switched_on = false;
        }
    }

    /// Lets the node switch itself off.
    pub(super) fn shut_down(&mut self) {
        self.is_switched_on = false;
    }

    /// Returns the devices that are without power themselves.
    pub(super) fn unpowered_devices(&self) -> impl Iterator<Item = usize> {
        self.supplies.bmcs.iter().filter(|_| !self.is_fed()).map(|bmc| bmc.device)
    }

    /// Carries out the commands that are due. A node that hangs does not hear a request to shut down.
    pub(super) fn take_commands(&mut self, devices: &[DeviceHandle], is_hung: bool) -> PowerNews {
        let mut news = PowerNews::default();
        let was_announced = std::mem::take(&mut self.announced);
        for outlet in Vec::from_iter(self.supplies.outlets()) {
            let (command, signals) = with_plant(devices, outlet, |plant, now| {
                let is_due = |at, power| if power == Power::Off { at + self.lag <= now } else { at <= now };
                let command =
                    plant.plugs()[outlet.plug].ordered().map(|(at, power)| (is_due(at, power), power));
                (command, plant.take_signals(outlet.plug))
            });

            news.is_reset |= signals.contains(&PowerCommand::Reset);
            if signals.contains(&PowerCommand::SoftOff) && !is_hung {
                self.is_switched_on = false;
            }

            let Some((is_due, power)) = command else { continue };
            if power == Power::Off && !was_announced.contains(&outlet) {
                news.ordered_off.push(outlet.device);
            }
            if is_due {
                self.switch(outlet, power);
            } else if power == Power::Off {
                self.announced.push(outlet);
            }
        }
        news
    }

    fn switch(&mut self, outlet: DevicePlug, power: Power) {
        match self.supplies.feeds.iter().position(|feed| feed.contains(&outlet)) {
            Some(feed) => self.feeds[feed] = power == Power::On,
            None => self.is_switched_on = power == Power::On,
        }
        self.done.push((outlet, power));
    }

    /// Makes all plugs of the node show the present state.
    pub(super) fn show(&mut self, devices: &[DeviceHandle]) {
        for (outlet, power) in self.done.drain(..) {
            with_plant(devices, outlet, |plant, _| plant.confirm(outlet.plug, power));
        }

        let mut states = Vec::from_iter(self.supplies.switches().map(|outlet| (outlet, self.is_on())));
        for (feed, is_on) in self.supplies.feeds.iter().zip(&self.feeds) {
            states.extend(feed.iter().map(|outlet| (*outlet, *is_on)));
        }
        for (outlet, is_on) in states {
            let power = if is_on { Power::On } else { Power::Off };
            with_plant(devices, outlet, |plant, _| {
                if plant.plugs()[outlet.plug].power() != power {
                    plant.confirm(outlet.plug, power);
                }
            });
        }
    }
}

fn with_plant<T>(
    devices: &[DeviceHandle],
    outlet: DevicePlug,
    act: impl FnOnce(&mut Plant, Duration) -> T,
) -> T {
    devices[outlet.device].with(|device, now| act(device.plant_mut(), now))
}
