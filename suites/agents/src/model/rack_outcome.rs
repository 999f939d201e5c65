//! What a run of a user's own command has left undone.

use fencelab_devices::{AcceptedOrder, BootDevice, Power, PowerCommand};

/// The first part of a job that a run has not done.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum JobFlaw {
    /// The device has not accepted the setting of this name.
    NoSetting(String),
    /// It has accepted the setting only after the server was started.
    LateSetting(String),
    /// It has accepted the first setting only before the second, which came first in the recording.
    EarlySetting(String, String),
    /// The command has replaced this setting by another one.
    ReplacedSetting(String),
    /// The BMC had forgotten this boot device when the server was started.
    ExpiredBootDevice(BootDevice),
    /// It has not accepted this power command for the plug.
    NoCommand(PowerCommand, String),
    /// It has accepted this power command for the plug, in place of the recorded one or after it.
    OtherCommand(PowerCommand, String),
    /// The plug has not reached this state.
    NotReached(Power, String),
    /// The plug has left this last state again.
    Left(Power, String),
    /// The plug has not reached this state, but the device has reported it.
    Misreported(Power, String),
}

impl JobFlaw {
    /// The words before a write that is missing.
    const MISSING: &str = "the device has not accepted ";
    const COMMAND: &str = "the power command ";

    /// Returns the name of the missing setting in the evidence of a breach.
    pub(crate) fn setting_in(evidence: &str) -> Option<&str> {
        evidence
            .split_once(Self::MISSING)
            .map(|(_, name)| name)
            .filter(|name| !name.starts_with(Self::COMMAND))
    }
}

impl std::fmt::Display for JobFlaw {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::NoSetting(name) => write!(f, "{}{name}", Self::MISSING),
            Self::LateSetting(name) => write!(f, "{name} came only after the server was started"),
            Self::EarlySetting(name, other) => {
                write!(f, "{name} came before {other}, unlike in the job")
            }
            Self::ReplacedSetting(name) => write!(f, "it has replaced {name} by another one"),
            Self::ExpiredBootDevice(device) => write!(
                f,
                "the boot device `{}` had expired when the server was started, because a BMC forgets it after 60 s \
                 without a power command",
                device.name()
            ),
            Self::NoCommand(command, plug) => {
                write!(f, "{}{}`{command}` for plug {plug}", Self::MISSING, Self::COMMAND)
            }
            Self::OtherCommand(command, plug) => {
                write!(f, "its power command was `{command}` for plug {plug}, unlike in the job")
            }
            Self::NotReached(power, plug) | Self::Misreported(power, plug) => {
                write!(f, "plug {plug} had not gone {power}")
            }
            Self::Left(power, plug) => write!(f, "plug {plug} was {} again", power.opposite()),
        }
    }
}

/// What has happened to the devices of a rack that had no faults.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct RackOutcome {
    /// The first flaw of their jobs, with the index of that job.
    pub flaw: Option<(usize, JobFlaw)>,
    /// A power command that one of them has accepted for a plug that the job does not include, with the name of the device.
    pub stray: Option<(String, AcceptedOrder)>,
    /// Whether the fallback devices have done the job of the device with the faults.
    pub has_fallen_back: bool,
}
