//! Measures how long a BMC takes to switch.

use fencelab_devices::Power;

use super::power::{CYCLE, IpmiField, PowerHistory};
use crate::follow::{self, DelayBounds};
use crate::story::FieldExchange;

/// Returns the delay from an order to the power that it leads to.
pub(super) fn of_order(history: &PowerHistory, value: u8, power: Power) -> DelayBounds {
    let wanted = value.to_string();
    let is_order = |_: &str, field: &IpmiField, value: &str| *field == IpmiField::Control && value == wanted;
    let is_status = |_: &str, field: &IpmiField| *field == IpmiField::Power;
    let reads = |value: &str| match value {
        "on" => Some(Power::On),
        "off" => Some(Power::Off),
        _ => None,
    };
    let (delay, _) = follow::delay(&history.story, power, &is_order, &is_status, &reads);
    delay
}

/// Returns the delay from a power cycle until the power is back.
pub(super) fn of_cycle(history: &PowerHistory) -> DelayBounds {
    let mut delay = DelayBounds::default();
    for fields in &history.story {
        for (index, order) in fields.exchanges.iter().enumerate() {
            if !order.accepted || !order.wrote.iter().any(|(_, value)| *value == CYCLE.to_string()) {
                continue;
            }
            let readings =
                || fields.exchanges.iter().skip(index + 1).take_while(|reading| reading.wrote.is_empty());
            let shows = |reading: &&FieldExchange<IpmiField>, power: &str| {
                reading.reported.iter().any(|(_, value)| value == power)
            };
            let Some(off) = readings().position(|reading| shows(&reading, "off")) else { continue };
            if let Some(last_off) = readings().skip(off).take_while(|reading| shows(reading, "off")).last() {
                delay.add_reading(last_off.at.saturating_sub(order.at), &last_off.place, false);
            }
            if let Some(first_on) = readings().skip(off).find(|reading| shows(reading, "on")) {
                delay.add_reading(first_on.at.saturating_sub(order.at), &first_on.place, true);
            }
        }
    }
    delay
}
