//! Follows one machine of a recording on a device of its own, so that a site may have any names and any number of them.

use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::{AcceptedOrder, Credentials, Device, DeviceSpec, HttpFace, Power, PowerCommand};
use fencelab_player::http::exchange::{HttpReplayClient, ParsedExchange};
use fencelab_wire::http::Response;

use crate::dialogue::is_turning;

/// A reading that differs from the device.
pub(super) struct OtherReading {
    /// The index of its exchange.
    pub(super) step: usize,
    pub(super) recorded: String,
    pub(super) emulated: String,
}

/// The last power command that the recorded service has accepted for a machine.
#[derive(Clone)]
pub(super) struct SentOrder {
    /// The index of its exchange.
    pub(super) step: usize,
    pub(super) accepted: AcceptedOrder,
    /// Whether it asks for the power that the machine already had.
    pub(super) changes_nothing: bool,
    /// Whether the recording or the description says that its effect may come after the answer.
    pub(super) may_take_time: bool,
}

/// What the last reading since the last power command has shown.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum LastReading {
    Nothing,
    Power(Power),
    /// A documented state such as `stopping` or `paused`.
    OtherState,
}

/// The device that gets the orders for one recorded machine.
pub(super) struct FollowedMachine {
    client: HttpReplayClient,
    pub(super) order: Option<SentOrder>,
    /// The index of the last exchange at which the device and the recording agreed on the power.
    pub(super) agreed_at: Option<usize>,
    /// Whether the recording has not yet shown the effect of the last order.
    pub(super) is_awaited: bool,
    /// The last reading that still had another power after that order.
    pub(super) late: Option<OtherReading>,
    pub(super) last_reading: LastReading,
    /// A refused order that the device refuses only once the last order has been carried out. The next reading must
    /// show that it was.
    pub(super) doubtful_refusal: Option<usize>,
}

/// Returns the power that a command asks for, if it leads straight there.
fn wanted_power(command: PowerCommand) -> Option<Power> {
    match command {
        PowerCommand::On => Some(Power::On),
        PowerCommand::Off | PowerCommand::SoftOff => Some(Power::Off),
        PowerCommand::Cycle | PowerCommand::Reset | PowerCommand::Nmi | PowerCommand::Cancel => None,
    }
}

impl SentOrder {
    /// Returns the power after the command has been carried out.
    pub(super) fn final_power(&self) -> Power {
        wanted_power(self.accepted.command).unwrap_or(Power::On)
    }
}

impl FollowedMachine {
    pub(super) fn new(spec: &Arc<DeviceSpec>, index: usize) -> Self {
        let client = HttpReplayClient::new(Device::new(Arc::clone(spec), &Credentials::default(), 1), index);
        let last_reading = LastReading::Nothing;
        Self {
            client,
            order: None,
            agreed_at: None,
            is_awaited: false,
            late: None,
            last_reading,
            doubtful_refusal: None,
        }
    }

    /// Gives the device the power that the recording shows at an exchange.
    pub(super) fn assume(&mut self, step: usize, now: Duration, power: Power) {
        for (name, _) in &Arc::clone(self.client.device.spec()).plant.plugs {
            self.client.device.plant_mut().set(now, name, power);
        }
        (self.agreed_at, self.is_awaited, self.late) = (Some(step), false, None);
    }

    /// Returns the power of the device, or `None` while it switches.
    pub(super) fn power(&mut self, now: Duration) -> Option<Power> {
        let device = &mut self.client.device;
        device.advance(now);
        let ordered = self.order.as_ref().and_then(|order| device.plant().index(&order.accepted.plug));
        let plug = device.plant().plugs().get(ordered.unwrap_or(0))?;
        // The answers of a service that lags may show the old state for a while after the change.
        let lag = device.spec().endpoint::<HttpFace>().map_or(Duration::ZERO, |(_, face)| face.lag);
        let is_fresh = plug.last(plug.power()).is_some_and(|at| now < at.saturating_add(lag));
        if is_turning(device) || (self.is_awaited && is_fresh) { None } else { Some(plug.power()) }
    }

    /// Returns the last order, if the recording has not yet shown its effect.
    pub(super) fn awaited(&self) -> Option<&SentOrder> {
        if self.is_awaited { self.order.as_ref() } else { None }
    }

    /// Returns whether the last reading has shown the power that the last order asks for.
    pub(super) fn is_seen_done(&self) -> bool {
        let wanted = self.order.as_ref().and_then(|order| wanted_power(order.accepted.command));
        wanted.is_some_and(|power| self.last_reading == LastReading::Power(power))
    }

    /// Returns whether the last reading has shown that the last order was not yet carried out.
    pub(super) fn is_seen_switching(&self) -> bool {
        let wanted = self.order.as_ref().and_then(|order| wanted_power(order.accepted.command));
        self.last_reading == LastReading::OtherState
            || wanted.is_some_and(|power| self.last_reading == LastReading::Power(power.opposite()))
    }

    /// Carries the last order out at once, because the recorded machine was faster than the device.
    pub(super) fn catch_up(&mut self, step: usize, now: Duration) {
        let Some(power) = self.order.as_ref().map(SentOrder::final_power) else { return };
        // The old device would keep its operation pending.
        self.client.device = Device::new(Arc::clone(self.client.device.spec()), &Credentials::default(), 1);
        self.assume(step, now, power);
    }

    /// Sends a recorded order, and returns the device's answer. One that comes before any reading is presumed
    /// to change the power. If the recorded service has accepted the order, its effect is awaited from now
    /// on.
    pub(super) fn send(
        &mut self,
        step: usize,
        exchange: &ParsedExchange,
        order: &AcceptedOrder,
    ) -> Option<Response> {
        if self.agreed_at.is_none() {
            let before = if order.command == PowerCommand::On { Power::Off } else { Power::On };
            self.assume(step, exchange.at, before);
        }
        let power = self.power(exchange.at);
        let before = if self.is_awaited { None } else { power };
        let answer = self.client.ask(exchange);
        if exchange.response.status < 400 {
            let may_take_time = exchange.response.status == 202
                || order.command == PowerCommand::SoftOff
                || is_turning(&self.client.device)
                || self.awaited().is_some_and(|earlier| earlier.may_take_time);
            let changes_nothing = before.is_some() && before == wanted_power(order.command);
            let accepted = AcceptedOrder { at: exchange.at, ..order.clone() };
            self.order = Some(SentOrder { step, accepted, changes_nothing, may_take_time });
            (self.is_awaited, self.last_reading, self.doubtful_refusal) = (true, LastReading::Nothing, None);
        }
        answer
    }

    /// Returns whether the device accepts a request that comes right after its last order.
    pub(super) fn accepts_at_once(&mut self, exchange: &ParsedExchange) -> bool {
        let at = self.order.as_ref().map_or(exchange.at, |order| order.accepted.at);
        self.client.send(at, &exchange.request).is_some_and(|answer| answer.status < 400)
    }
}
