//! Interprets a recorded HTTP exchange as Redfish.

use serde_json::Value;

use crate::http::exchange::ParsedExchange;
use fencelab_devices::protocol::redfish::described::RESETS;
use fencelab_devices::{Power, PowerCommand};

/// The root path of every service.
pub const ROOT: &str = "/redfish/v1";
/// The actions that switch, each with the parameter that says how.
const POWER_ACTIONS: [(&str, &str); 3] = [
    ("ComputerSystem.Reset", "ResetType"),
    ("Chassis.Reset", "ResetType"),
    ("Outlet.PowerControl", "PowerState"),
];

/// A request to switch a system, a chassis or an outlet.
pub struct ResetRequest<'a> {
    /// The address of what is switched.
    pub owner: &'a str,
    /// The address of the action.
    pub target: &'a str,
    /// The value of its parameter, such as `ForceOff`.
    pub kind: String,
    /// What it means, unless that depends on the power or is unknown.
    pub command: Option<PowerCommand>,
}

impl ParsedExchange {
    /// Returns the path of the request, without the query and a trailing slash.
    pub fn address(&self) -> &str {
        let target = self.request.target.split('?').next().unwrap_or_default();
        target.trim_end_matches('/')
    }

    /// Returns whether the request is for the service, and not for a web page beside it.
    pub fn is_redfish(&self) -> bool {
        self.address().strip_prefix(ROOT).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }

    /// Returns what the exchange read of a resource. A query may have expanded it, or selected a part.
    pub fn view(&self) -> Option<Value> {
        let is_read = self.request.method == "GET" && self.response.status == 200;
        if !is_read {
            return None;
        }
        serde_json::from_slice(&self.response.body).ok().filter(Value::is_object)
    }

    /// Returns the resource, if the exchange read a whole one.
    pub fn resource(&self) -> Option<Value> {
        // Pages add a query of their own to get past caches.
        let query = self.request.target.split_once('?').map_or("", |(_, query)| query);
        let is_whole = query.is_empty() || query.starts_with("_=") && !query.contains('&');
        if is_whole { self.view() } else { None }
    }

    /// Returns whether the answer is no error.
    pub fn is_accepted(&self) -> bool {
        self.response.status < 400
    }

    /// Returns whether the answer is an error that depends on the state of the service, and not on the request or the login.
    pub fn is_refused_for_now(&self) -> bool {
        matches!(self.response.status, 409 | 423 | 429 | 500 | 503)
    }

    /// Returns the request as a reset, if it is one that is about power.
    pub fn reset(&self) -> Option<ResetRequest<'_>> {
        if self.request.method != "POST" {
            return None;
        }
        let target = self.address();
        let (owner, action) = target.split_once("/Actions/")?;
        let (_, parameter) = POWER_ACTIONS.iter().find(|(name, _)| *name == action)?;
        let body: Value = serde_json::from_slice(&self.request.body).ok()?;
        let kind = body.get(parameter)?.as_str()?.to_owned();
        let known = RESETS.iter().find(|reset| reset.name == kind).and_then(|reset| reset.command);
        // `Off` cuts the power of an outlet, but as a `ResetType` it asks a system to shut down.
        let is_outlet_off = *parameter == "PowerState" && kind == "Off";
        let command = if is_outlet_off { Some(PowerCommand::Off) } else { known };
        Some(ResetRequest { owner, target, kind, command })
    }

    /// Returns the address of the system, chassis or outlet and the command, if the request is a reset whose
    /// meaning is known.
    pub fn order(&self) -> Option<(String, PowerCommand)> {
        let reset = self.reset()?;
        Some((reset.owner.to_owned(), reset.command?))
    }

    /// Returns whether the request is a reset that is about power.
    pub fn is_reset(&self) -> bool {
        self.reset().is_some()
    }

    /// Returns the power that the answer reports for the resource that was read.
    pub fn own_power(&self) -> Option<Power> {
        self.reported_power(self.address())?
    }

    /// Returns the power that the answer reports for the system, chassis or outlet at this address. `None`
    /// means that the exchange does not read its power, and `Some(None)` that it is neither on nor off.
    pub fn reported_power(&self, system: &str) -> Option<Option<Power>> {
        if self.address() != system {
            return None;
        }
        let resource = self.view()?;
        Some(match resource.get("PowerState")?.as_str()? {
            "On" => Some(Power::On),
            "Off" => Some(Power::Off),
            _ => None,
        })
    }
}
