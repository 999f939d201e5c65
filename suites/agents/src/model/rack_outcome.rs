//! What a run of a user's own command has left undone.

use fencelab_devices::{AcceptedOrder, Power, PowerCommand};

/// The first part of a job that a run has not done.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum JobFlaw {
    /// The device has not accepted the setting of this name.
    NoSetting(String),
    /// It has accepted the setting only after the server was started.
    LateSetting(String),
    /// The command has replaced this setting by another one.
    ReplacedSetting(String),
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
