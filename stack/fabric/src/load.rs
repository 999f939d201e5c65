//! The loads that a node runs: ping-pong, streams, RDMA write and read, locks, the ring, and replays.

mod clocks;
mod locks;
mod one_sided;
mod parallel_stream;
mod pingpong;
mod replay;
mod ring;
mod span;
mod status;
mod stream;

use std::sync::atomic::{AtomicBool, Ordering};

pub use clocks::{ClockLoad, ClockOffset};
pub use locks::{LockLoad, LockResult};
pub use one_sided::{OneSidedLoad, OneSidedResult, OneSidedTest};
pub use pingpong::{PairRole, PingPongLoad, PingPongResult};
pub use replay::{
    RecordedTransfer, ReplayEvent, ReplayLoad, ReplayResult, SendRule, TransferStep, send_rules,
};
pub use ring::{DefectCounts, OfferedLoad, RecordedMessage, RingEvent, RingLoad, RingResult};
pub use status::RingNodeStatus;
pub use stream::{StreamLoad, StreamResult};

pub(crate) use replay::{ReplayRun, longest_piece};
pub(crate) use {
    clocks::compare_clocks, locks::run_locks, one_sided::one_sided, parallel_stream::parallel_stream,
    pingpong::ping_pong, ring::run_ring, stream::stream,
};
#[cfg(feature = "corosync")]
pub(crate) use {
    ring::{MessageSource, RingSnapshot, seconds},
    span::MeasuredPeriod,
};

/// The flags with which another thread stops a running load, or cuts its node off.
#[derive(Debug, Default)]
pub struct LoadControl {
    stop: AtomicBool,
    cut: AtomicBool,
}

impl LoadControl {
    /// Stops the load.
    pub fn stop(&self) {
        self.stop.store(true, Ordering::Relaxed);
    }

    /// Cuts the node off from all others, or reconnects it.
    pub fn cut(&self, is_cut: bool) {
        self.cut.store(is_cut, Ordering::Relaxed);
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    pub(crate) fn is_cut(&self) -> bool {
        self.cut.load(Ordering::Relaxed)
    }
}
