//! The states of a plug, the commands that change them, and the time that each command takes.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The true power of a plug.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Power {
    /// The attached machine has power.
    On,
    /// The attached machine has no power.
    Off,
}

impl Power {
    /// Returns the other state.
    #[must_use]
    pub fn opposite(self) -> Self {
        match self {
            Self::On => Self::Off,
            Self::Off => Self::On,
        }
    }
}

impl fmt::Display for Power {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::On => "on",
            Self::Off => "off",
        })
    }
}

/// The power that an answer reports for one plug.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ReportedPower {
    /// The name of the plug.
    pub plug: String,
    /// The reported power, or `None` if the answer means neither on nor off.
    pub power: Option<Power>,
}

/// A command for a plug.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum PowerCommand {
    /// Switch on. It has no effect if the plug is on.
    On,
    /// Switch off at once. It has no effect if the plug is off.
    Off,
    /// Switch off, wait for [`PlugDelays::cycle`], and switch on. It has no effect if the plug is off.
    Cycle,
    /// Pulse the reset line: no change of power, a [`SignalPulse`](super::SignalPulse).
    Reset,
    /// Diagnostic interrupt: no change of power, a [`SignalPulse`](super::SignalPulse).
    Nmi,
    /// Ask the operating system to shut down: off after [`PlugDelays::soft_off`].
    SoftOff,
    /// Cancel the orders that have not been carried out yet.
    Cancel,
}

impl PowerCommand {
    /// Returns the name used in `device.toml`, in fault expressions and in logs.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::On => "on",
            Self::Off => "off",
            Self::Cycle => "cycle",
            Self::Reset => "reset",
            Self::Nmi => "nmi",
            Self::SoftOff => "soft-off",
            Self::Cancel => "cancel",
        }
    }

    /// Returns the power that the command ends with, unless the plug changes twice or not at all.
    #[must_use]
    pub fn goal(self) -> Option<Power> {
        match self {
            Self::Off | Self::SoftOff => Some(Power::Off),
            Self::On => Some(Power::On),
            Self::Cycle | Self::Reset | Self::Nmi | Self::Cancel => None,
        }
    }

    /// Returns whether a machine boots after the command.
    #[must_use]
    pub fn starts(self) -> bool {
        matches!(self, Self::On | Self::Cycle | Self::Reset)
    }

    /// Every command.
    pub const ALL: [Self; 7] =
        [Self::On, Self::Off, Self::Cycle, Self::Reset, Self::Nmi, Self::SoftOff, Self::Cancel];
}

impl fmt::Display for PowerCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The delays of a device's plugs.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct PlugDelays {
    /// From the command off to no power.
    pub off: Duration,
    /// From the command on to power.
    pub on: Duration,
    /// Between the off and the on of a cycle (IPMI 2.0 §28.3 asks for at least one second).
    pub cycle: Duration,
    /// From the command soft-off to no power.
    pub soft_off: Duration,
    /// From power-on until the attached machine is up.
    pub boot: Duration,
}

impl PlugDelays {
    /// Returns the delay from a command to its first effect.
    #[must_use]
    pub fn until(&self, command: PowerCommand) -> Duration {
        match command {
            PowerCommand::On => self.on,
            PowerCommand::Off | PowerCommand::Cycle => self.off,
            PowerCommand::SoftOff => self.soft_off,
            PowerCommand::Reset | PowerCommand::Nmi | PowerCommand::Cancel => Duration::ZERO,
        }
    }
}

impl Default for PlugDelays {
    fn default() -> Self {
        Self {
            off: Duration::ZERO,
            on: Duration::ZERO,
            cycle: Duration::from_secs(1),
            soft_off: Duration::from_secs(5),
            boot: Duration::ZERO,
        }
    }
}
