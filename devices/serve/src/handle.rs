//! The handle by which tasks and callers share a device and its clock.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_clock::Clock;
use fencelab_devices::Device;
use tokio::sync::Notify;

use crate::tape::{ClientAction, DeviceReaction, DeviceTape};

/// A shared handle to a running device, for its sockets, the control interface and tests.
#[derive(Clone, Debug)]
pub struct DeviceHandle {
    device: Arc<Mutex<Device>>,
    pub(crate) clock: Clock,
    pub(crate) changed: Arc<Notify>,
    /// What clients have done, if the clock is virtual. In real time, a replay would not be exact.
    tape: Option<Arc<Mutex<DeviceTape>>>,
}

impl DeviceHandle {
    /// Wraps a device, and starts its clock.
    #[must_use]
    pub fn new(device: Device) -> Self {
        Self::on_clock(device, Clock::real())
    }

    /// Wraps a device that follows this clock.
    #[must_use]
    pub fn on_clock(device: Device, clock: Clock) -> Self {
        let tape = clock.is_virtual().then(Arc::default);
        Self { device: Arc::new(Mutex::new(device)), clock, changed: Arc::new(Notify::new()), tape }
    }

    /// Keeps a tape in real time too.
    #[must_use]
    pub fn with_tape(self) -> Self {
        Self { tape: Some(Arc::default()), ..self }
    }

    /// Wraps another device behind the same socket.
    pub(crate) fn sibling(clock: &Clock, changed: &Arc<Notify>, device: Device) -> Self {
        Self { changed: Arc::clone(changed), ..Self::on_clock(device, clock.clone()) }
    }

    /// Hands the action of a client to the device.
    pub(crate) fn react(&self, face: usize, peer: SocketAddr, action: ClientAction<'_>) -> DeviceReaction {
        self.clock.count_request();
        let mut device = self.lock();
        let now = self.now();
        if let Some(tape) = &self.tape {
            lock(tape).push(now, face, peer, &action);
        }
        action.apply(&mut device, now, face, peer)
    }

    /// Returns what clients have done since the last call, or `None` in real time.
    #[must_use]
    pub fn take_tape(&self) -> Option<DeviceTape> {
        Some(std::mem::take(&mut *lock(self.tape.as_ref()?)))
    }

    /// Returns the time since the device was started.
    #[must_use]
    pub fn now(&self) -> Duration {
        self.clock.now()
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
        lock(&self.device)
    }
}
