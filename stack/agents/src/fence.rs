//! The interface that each agent implements for its device. All other logic is shared.

use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep},
};

/// The power state of a plug, as far as it is known.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum PowerState {
    /// The device reports, in a documented way, that the plug has power.
    On,
    /// The device reports, in a documented way, that the plug has no power.
    Off,
    /// Any other answer, with a description of it. It never counts as off.
    Unknown(String),
}

impl PowerState {
    /// Returns the word that agents print.
    pub(crate) fn word(&self) -> &'static str {
        match self {
            Self::On => "ON",
            Self::Off => "OFF",
            Self::Unknown(_) => "UNKNOWN",
        }
    }
}

/// The power state that an order asks for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum WantedState {
    /// With power.
    On,
    /// Without power.
    Off,
}

impl WantedState {
    /// Returns whether a reported state is this one.
    pub(crate) fn matches(self, state: &PowerState) -> bool {
        matches!((self, state), (Self::On, PowerState::On) | (Self::Off, PowerState::Off))
    }

    /// Returns the word that agents print.
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::On => "ON",
            Self::Off => "OFF",
        }
    }
}

/// A plug in the output of `list`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct ListedOutlet {
    /// The value for the option `plug`.
    pub(crate) plug: String,
    /// The name that an operator gave the plug. It may be empty.
    pub(crate) alias: String,
    /// Its state.
    pub(crate) state: PowerState,
}

/// A system of a Redfish service.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ListedSystem {
    /// The value for the option `systems_uri`.
    pub path: String,
    /// The name of its host, or its own name.
    pub name: Option<String>,
}

/// The queries and orders of one kind of fencing device.
///
/// Each call is one query or one command, and keeps the time limit of a single exchange (see
/// [`RunTimeouts`](crate::timing::RunTimeouts)). The caller polls and retries. `plug` is empty for a device with a
/// single plug, and is the address of the device under `port_as_ip`.
pub(crate) trait Fence {
    /// Queries the power state. An answer that cannot be understood is `Ok(Unknown)`, and no answer is a
    /// failure.
    fn power(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<PowerState, AgentFailure>;

    /// Returns whether the device may temporarily report off for a plug that has power. The order is then
    /// sent anyway.
    fn doubts_off(&self) -> bool {
        false
    }

    /// Orders the plug on or off; `Ok` means that the device accepted the order, not that it is done.
    fn set(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        wanted: WantedState,
    ) -> Result<(), AgentFailure>;

    /// Orders a power cycle as one command; `Ok` means that the device accepted it.
    fn cycle(&mut self, _context: &mut RunContext<'_>, _plug: &str) -> Result<(), AgentFailure> {
        Err(AgentFailure::permanent(FailedStep::Command, "there is no such order to this device"))
    }

    /// Sends a diagnostic interrupt.
    fn diag(&mut self, _context: &mut RunContext<'_>, _plug: &str) -> Result<(), AgentFailure> {
        Err(AgentFailure::permanent(FailedStep::Command, "there is no such order to this device"))
    }

    /// Lists the plugs, or returns `None` for a device with a single, unnamed plug. Their states need only be
    /// valid if `states` is set, which saves a query for each plug on some devices.
    fn list(
        &mut self,
        _context: &mut RunContext<'_>,
        _states: bool,
    ) -> Result<Option<Vec<ListedOutlet>>, AgentFailure> {
        Ok(None)
    }

    /// Returns the path of the system that [`power`](Self::power) has read, if the device is a service with
    /// systems. It fails if that resource cannot be switched.
    fn chosen_system(&mut self, _plug: &str) -> Result<Option<String>, AgentFailure> {
        Ok(None)
    }

    /// Lists the systems of such a service. Unlike plugs, they are not the output of the action `list`.
    fn systems(&mut self, _context: &mut RunContext<'_>, _plug: &str) -> Option<Vec<ListedSystem>> {
        None
    }

    /// Ends the session. It is called once, even after a failure, and ignores errors.
    fn close(&mut self, _context: &mut RunContext<'_>) {}
}
