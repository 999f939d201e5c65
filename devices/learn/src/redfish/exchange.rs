//! Interprets a recorded HTTP exchange as Redfish.

use serde_json::Value;

use crate::http::exchange::ParsedExchange;
use fencelab_devices::protocol::redfish::described::RESETS;
use fencelab_devices::{Power, PowerCommand};

impl ParsedExchange {
    /// Returns the path of the request, without the query and a trailing slash.
    pub(super) fn address(&self) -> &str {
        let target = self.request.target.split('?').next().unwrap_or_default();
        target.trim_end_matches('/')
    }

    /// Returns the resource, if the exchange read a whole one.
    pub(super) fn resource(&self) -> Option<Value> {
        let is_read = self.request.method == "GET" && self.response.status == 200;
        // A query asks for another view of the resource.
        let is_whole = is_read && !self.request.target.contains('?');
        let resource: Value = serde_json::from_slice(&self.response.body).ok().filter(|_| is_whole)?;
        resource.is_object().then_some(resource)
    }

    pub(super) fn is_accepted(&self) -> bool {
        self.response.status < 400
    }

    /// Returns the URI of the system and the command, if the request is an order.
    pub(super) fn order(&self) -> Option<(String, PowerCommand)> {
        let (system, _) = self.address().split_once("/Actions/ComputerSystem.Reset")?;
        let body: Value = serde_json::from_slice(&self.request.body).ok()?;
        let kind = body.get("ResetType")?.as_str()?;
        let reset = RESETS.iter().find(|reset| reset.name == kind)?;
        Some((system.to_owned(), reset.command?))
    }

    /// Returns the power that the answer reports for a system. `Some(None)` means neither on nor off.
    pub(super) fn reported_power(&self, system: &str) -> Option<Option<Power>> {
        let resource = self.resource().filter(|_| self.address() == system)?;
        Some(match resource.get("PowerState")?.as_str()? {
            "On" => Some(Power::On),
            "Off" => Some(Power::Off),
            _ => None,
        })
    }
}
