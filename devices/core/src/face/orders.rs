//! The orders that a device has accepted, as data that a checker can judge.

use std::time::Duration;

use crate::plant::{BootOverride, PowerCommand};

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

/// A write that a device has accepted and that switches no plug, such as a boot device.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct AcceptedSetting {
    /// When it reached the endpoint.
    pub at: Duration,
    /// The number of its exchange, as faults count them.
    pub exchange: u32,
    /// What was written, for example "the boot device network". It has no other values, because those may be passwords.
    pub name: String,
}

impl AcceptedSetting {
    const BOOT: &str = "the boot device ";

    pub(crate) fn name_of_boot(boot: Option<BootOverride>) -> String {
        let mode = match boot.map(|boot| (boot.is_uefi, boot.is_persistent)) {
            Some((true, true)) => " (UEFI, persistent)",
            Some((true, false)) => " (UEFI)",
            Some((false, true)) => " (persistent)",
            Some((false, false)) | None => "",
        };
        format!("{}`{}`{mode}", Self::BOOT, boot.map_or("none", |boot| boot.device.name()))
    }

    /// Returns whether it is another boot device for the same server as `earlier`.
    #[must_use]
    pub fn replaces(&self, earlier: &Self) -> bool {
        let [own, other] =
            [self, earlier].map(|it| it.name.strip_prefix(Self::BOOT).map(|rest| rest.split(" for ").nth(1)));
        own.is_some() && own == other && self.name != earlier.name
    }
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
