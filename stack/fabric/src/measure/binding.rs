//! Keeps a node on the processors that are near its adapter, as `numactl --cpunodebind` would.

use std::path::Path;

use nix::sched::{CpuSet, sched_getaffinity, sched_setaffinity};
use nix::unistd::Pid;

use crate::device::read_value;
use crate::survey::parse_processors;

/// For these calls, the id 0 means the calling thread.
const THIS_THREAD: Pid = Pid::from_raw(0);

/// The processors with which a node was started. It never leaves them.
pub(crate) struct ProcessorBinding(Option<CpuSet>);

impl ProcessorBinding {
    pub(crate) fn of_this_thread() -> Self {
        Self(sched_getaffinity(THIS_THREAD).ok())
    }

    /// Moves the calling thread to those that are near an RDMA device. Without any, it gets all of them back.
    ///
    /// Linux takes memory from the NUMA node that touches it first, so this has to come before the buffers.
    pub(crate) fn move_near(&self, device: Option<&str>) {
        let Some(allowed) = self.0 else { return };
        let folder = Path::new("/sys/class/infiniband");
        let list = device.and_then(|device| read_value(&folder.join(device).join("device/local_cpulist")));

        let mut near = CpuSet::new();
        let mut has_any = false;
        for processor in parse_processors(&list.unwrap_or_default()).into_iter().map(|it| it as usize) {
            if allowed.is_set(processor) == Ok(true) {
                has_any |= near.set(processor).is_ok();
            }
        }
        if let Err(error) = sched_setaffinity(THIS_THREAD, if has_any { &near } else { &allowed }) {
            tracing::warn!(%error, "the node cannot be bound to the processors of its adapter");
        }
    }
}
