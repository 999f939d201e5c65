//! What an agent did apart from its result: the orders that it gave, what it left behind, and how its caller ended it.

use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::replay::ReplayOutcome;
use fencelab_devices::spec::PlugNames;
use fencelab_devices::{AcceptedOrder, AcceptedSetting, BootDevice, DiskAccess, RequestCounts};

use crate::model::rack_outcome::RackOutcome;
use crate::model::source::RunTrace;

/// What an emulated device has noted of its client during a run.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct DeviceNotes {
    /// The orders that it accepted.
    pub orders: Vec<AcceptedOrder>,
    /// The other writes that it accepted.
    pub settings: Vec<AcceptedSetting>,
    /// A boot device that had expired when its server was started.
    pub missed_boot_device: Option<BootDevice>,
    /// The number of requests for a state that have reached it since it was made.
    pub status_requests: u64,
    /// The orders that the device at the next address accepted.
    pub neighbour_orders: Vec<AcceptedOrder>,
    /// Whether a requested plug takes no diagnostic interrupt at the endpoint that the agent was sent to.
    pub lacks_interrupt: bool,
    /// The numbers of its requests.
    pub counts: RequestCounts,
    /// The number of sessions that the client has opened.
    pub logins: u32,
    /// By how many the open sessions have grown.
    pub sessions_left: usize,
    /// The paths over which nodes could not write at the end, and the changes during the run.
    pub access: DiskAccess,
    /// Whether it is a replay, and got a request to which its recording has no answer.
    pub has_left_recording: bool,
    /// How the requests compare with the recording, if it is a replay.
    pub replay: Option<ReplayOutcome>,
    /// The further names of its plugs that the agent takes.
    pub plug_names: Vec<PlugNames>,
}

/// What the caller of an agent's process has noted.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct ProcessNotes {
    /// The files and folders that the agent left in its folder.
    pub files: Vec<String>,
    /// The programs that went on running after it. `None` if they were not watched.
    pub programs: Option<Vec<String>>,
    /// The signal with which the caller ended it, if the case asked for one.
    pub signal: Option<CallerSignal>,
    /// The points of its source that it reached, if they were followed.
    pub trace: Option<Arc<RunTrace>>,
    /// For a user's own command, what has happened to its other devices.
    pub rack: RackOutcome,
}

/// The way in which a caller ended an agent that waited for a silent device.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum CallerSignal {
    /// It got SIGTERM, and ended.
    Terminated,
    /// It got SIGTERM, and was killed because it still ran after this time.
    TerminationIgnored(Duration),
    /// It was killed at this time limit.
    KilledAtLimit(Duration),
    /// It was killed before its time limit, because nothing depended on when it would end.
    KilledEarly,
}
