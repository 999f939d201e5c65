//! What a recorded exchange means in Redfish.

use serde_json::Value;

use crate::http::heard::Heard;
use fencelab_devices::protocol::redfish::described::RESETS;
use fencelab_devices::{Command, Power};

impl Heard {
    /// The address, without a question and without a slash at the end.
    pub(super) fn address(&self) -> &str {
        let target = self.request.target.split('?').next().unwrap_or_default();
        target.trim_end_matches('/')
    }

    /// The whole resource that was read.
    pub(super) fn resource(&self) -> Option<Value> {
        let is_read = self.request.method == "GET" && self.response.status == 200;
        // A question asks for another view of it.
        let is_whole = is_read && !self.request.target.contains('?');
        let resource: Value = serde_json::from_slice(&self.response.body).ok().filter(|_| is_whole)?;
        resource.is_object().then_some(resource)
    }

    pub(super) fn is_accepted(&self) -> bool {
        self.response.status < 400
    }

    /// The address of the system that is ordered to do something, and what.
    pub(super) fn order(&self) -> Option<(String, Command)> {
        let (system, _) = self.address().split_once("/Actions/ComputerSystem.Reset")?;
        let body: Value = serde_json::from_slice(&self.request.body).ok()?;
        let kind = body.get("ResetType")?.as_str()?;
        let reset = RESETS.iter().find(|reset| reset.name == kind)?;
        Some((system.to_owned(), reset.command?))
    }

    /// The power that this says of a system; `None` within: neither on nor off.
    pub(super) fn power_of(&self, system: &str) -> Option<Option<Power>> {
        let resource = self.resource().filter(|_| self.address() == system)?;
        Some(match resource.get("PowerState")?.as_str()? {
            "On" => Some(Power::On),
            "Off" => Some(Power::Off),
            _ => None,
        })
    }
}
