//! The handle by which tasks and callers share a device and its clock.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use fencelab_devices::Device;
use tokio::sync::Notify;

/// A shared handle to a running device, for its sockets, the control interface and tests.
#[derive(Clone, Debug)]
pub struct DeviceHandle {
    pub(crate) device: Arc<Mutex<Device>>,
    pub(crate) start: Instant,
    pub(crate) changed: Arc<Notify>,
}

impl DeviceHandle {
    /// Wraps a device, and starts its clock.
    #[must_use]
    pub fn new(device: Device) -> Self {
        Self { device: Arc::new(Mutex::new(device)), start: Instant::now(), changed: Arc::new(Notify::new()) }
    }

    /// Returns the time since the device was started.
    #[must_use]
    pub fn now(&self) -> Duration {
        self.start.elapsed()
    }

    /// Advances the device to the present, and calls `act` with it.
    pub fn with<T>(&self, act: impl FnOnce(&mut Device, Duration) -> T) -> T {
        let mut device = self.lock();
        let now = self.now();
        device.advance(now);
        let result = act(&mut device, now);
        drop(device);
        // Removing a fault may have made output due.
        self.wake();
        result
    }

    /// Wakes the tasks of all endpoints, so that they check the device again.
    pub(crate) fn wake(&self) {
        self.changed.notify_waiters();
        self.changed.notify_one();
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Device> {
        // A panic elsewhere leaves the device consistent, because all its changes are single steps.
        self.device.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
