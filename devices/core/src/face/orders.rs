//! The orders that a device has accepted, as data that a checker can judge.

use std::time::Duration;

use crate::plant::PowerCommand;

/// The number of orders that a device keeps. Those that follow are not noted.
const ORDERS_MAX: usize = 256;

/// An order for a plug that a device has accepted, whether or not it was carried out.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct AcceptedOrder {
    /// When it reached the endpoint.
    pub at: Duration,
    /// The plug that the client named.
    pub plug: String,
    /// What it meant for the plug at that time. A toggle is noted as on or off.
    pub command: PowerCommand,
    /// Whether the device acknowledged it in the usual way. A rule or a fault may have changed the answer to any other.
    pub is_acknowledged: bool,
    /// The number of requests for a state that had reached the device before it.
    pub looks_before: u64,
}

/// A write of a user's command that switches no known plug, such as a boot device.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Setting {
    /// Its name in messages, without secrets.
    pub name: String,
    /// What it changes. A later write with the same target replaces it.
    pub target: String,
    /// A number that it shares with the recorded writes of the same values, or `None` if there are none.
    pub recorded_as: Option<usize>,
    /// Whether it has its effect again when it is repeated, as a `POST` does.
    pub acts_each_time: bool,
}

impl Setting {
    pub(crate) fn new(name: String, target: String) -> Self {
        Self { name, target, recorded_as: None, acts_each_time: false }
    }
}

/// A setting that the real device has accepted in a recording.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct RecordedSetting {
    /// What was written.
    pub setting: Setting,
    /// How often a server was started after it. A boot device that comes after its start has no effect.
    pub later_starts: usize,
    /// Where it stands among the other writes.
    pub place: RecordedPlace,
}

/// The place of a setting among the writes to its device. The default allows any order.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct RecordedPlace {
    /// How many of the first settings had their answers when it was sent. The others before it were still under way.
    pub earlier_settings: usize,
    /// How often a server was started before it.
    pub earlier_starts: usize,
    /// The number of other power commands before it.
    pub earlier_stops: usize,
    /// The number of those after it.
    pub later_stops: usize,
}

/// A setting that an emulated device has accepted.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct AcceptedSetting {
    /// When it reached the endpoint.
    pub at: Duration,
    /// The number of its exchange, as faults count them.
    pub exchange: u32,
    /// What was written.
    pub setting: Setting,
}

/// The accepted writes of a device, and the count of the requests for a state between them.
#[derive(Debug, Default)]
pub(crate) struct OrderHistory {
    pub(crate) orders: Vec<AcceptedOrder>,
    pub(crate) settings: Vec<AcceptedSetting>,
    pub(crate) status_requests: u64,
}

impl OrderHistory {
    /// Notes that the answer to the last order was a failure, although the order has been passed on.
    pub(crate) fn mark_last_as_failed(&mut self) {
        if let Some(order) = self.orders.last_mut() {
            order.is_acknowledged = false;
        }
    }

    pub(crate) fn note_setting(&mut self, setting: AcceptedSetting) {
        if self.settings.len() < ORDERS_MAX {
            self.settings.push(setting);
        }
    }

    pub(crate) fn note(&mut self, at: Duration, plug: &str, command: PowerCommand, is_acknowledged: bool) {
        if self.orders.len() < ORDERS_MAX {
            let plug = plug.to_owned();
            self.orders.push(AcceptedOrder {
                at,
                plug,
                command,
                is_acknowledged,
                looks_before: self.status_requests,
            });
        }
    }
}
