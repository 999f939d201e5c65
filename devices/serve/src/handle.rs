//! The handle by which tasks and callers share a device and its clock.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use fencelab_devices::Device;
use tokio::sync::Notify;

/// A device that others can reach too: the control interface, the test.
#[derive(Clone, Debug)]
pub struct Shared {
    pub(crate) device: Arc<Mutex<Device>>,
    pub(crate) start: Instant,
    pub(crate) changed: Arc<Notify>,
}

impl Shared {
    /// The device; its time starts now.
    #[must_use]
    pub fn new(device: Device) -> Self {
        Self { device: Arc::new(Mutex::new(device)), start: Instant::now(), changed: Arc::new(Notify::new()) }
    }

    /// Since the device was started.
    #[must_use]
    pub fn now(&self) -> Duration {
        self.start.elapsed()
    }

    /// Looks at or changes the device, advanced to the present.
    pub fn with<T>(&self, act: impl FnOnce(&mut Device, Duration) -> T) -> T {
        let mut device = self.lock();
        let now = self.now();
        device.advance(now);
        let result = act(&mut device, now);
        drop(device);
        // Faults that were lifted may have made output due.
        self.wake();
        result
    }

    /// Lets every face look again.
    pub(crate) fn wake(&self) {
        self.changed.notify_waiters();
        self.changed.notify_one();
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Device> {
        // A panic elsewhere leaves a device that is still whole: all its changes are single steps.
        self.device.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
