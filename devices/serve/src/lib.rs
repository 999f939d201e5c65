//! Devices behind real sockets, as many in one process as there are file descriptors.
//!
//! Each face has one task, and a stream has one more for each connection. Each transport has a module: `datagram`, `stream`,
//! `ssh`, `tls`, `call_back`, and `pty` for pseudo-terminals.

mod call_back;
mod datagram;
mod pty;
mod rack;
mod ssh;
mod stream;
mod tls;

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::Notify;
use tokio::task::JoinHandle;

use fencelab_devices::Device;
use fencelab_devices::spec::Transport;

use datagram::Datagrams;
pub use fencelab_wire::tls::authority_certificate;
pub use pty::Pty;
use rack::Router;
pub use rack::{By, Rack};

/// A device that others can reach too: the control interface, the test.
#[derive(Clone, Debug)]
pub struct Shared {
    device: Arc<Mutex<Device>>,
    start: Instant,
    changed: Arc<Notify>,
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
    fn wake(&self) {
        self.changed.notify_waiters();
        self.changed.notify_one();
    }

    fn lock(&self) -> MutexGuard<'_, Device> {
        // A panic elsewhere leaves a device that is still whole: all its changes are single steps.
        self.device.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// One face of a device on a socket. Dropping it closes the socket.
#[derive(Debug)]
pub struct Served {
    /// Where it listens.
    pub address: SocketAddr,
    /// The device.
    pub device: Shared,
    /// The face's index.
    pub face: usize,
    task: JoinHandle<()>,
    datagrams: Option<Arc<Datagrams>>,
}

impl Served {
    /// Serves face number `face` of `device` on `bind` (port 0: the kernel chooses). Needs a tokio runtime.
    ///
    /// # Errors
    /// The socket cannot be bound.
    pub fn start(device: Device, face: usize, bind: SocketAddr) -> io::Result<Self> {
        Self::share(&Shared::new(device), face, bind)
    }

    /// The same for a device that has other faces or users already.
    ///
    /// # Errors
    /// The socket cannot be bound; or the face is a serial line, which no socket carries but a [`Pty`].
    pub fn share(device: &Shared, face: usize, bind: SocketAddr) -> io::Result<Self> {
        let device = device.clone();
        let spec = device.lock().spec().faces.get(face).cloned();
        let spec = spec.ok_or_else(|| {
            io::Error::new(io::ErrorKind::InvalidInput, format!("the device has no endpoint {face}"))
        })?;
        let mut datagrams = None;
        let (address, task) = match spec.transport() {
            Transport::Ssh => ssh::listen(&device, face, bind)?,
            Transport::Tcp => match spec.call_back() {
                Some(how) => call_back::listen(&device, face, bind, how)?,
                None => stream::listen(&device, face, bind)?,
            },
            Transport::Tls => tls::listen(&device, face, bind)?,
            Transport::Serial => {
                return Err(io::Error::new(
                    io::ErrorKind::Unsupported,
                    "a serial line has no socket; see Pty",
                ));
            }
            Transport::Udp => {
                let socket = datagrams.insert(Datagrams::bind(bind, Router::Single(device.clone()), face)?);
                (socket.address, tokio::spawn(Arc::clone(socket).run()))
            }
        };
        Ok(Self { address, device, face, task, datagrams })
    }

    /// Since the device was started.
    #[must_use]
    pub fn now(&self) -> Duration {
        self.device.now()
    }

    /// Looks at or changes the device, advanced to the present and after [`Self::catch_up`].
    pub fn with<T>(&self, act: impl FnOnce(&mut Device, Duration) -> T) -> T {
        self.catch_up();
        self.device.with(act)
    }

    /// Returns when the device has handled every datagram that has arrived. A client may send one and exit without waiting for
    /// the answer, so call this before you judge what a client did.
    pub fn catch_up(&self) {
        if let Some(datagrams) = &self.datagrams {
            datagrams.catch_up();
            // The task has to send the answers that are due later.
            self.device.wake();
        }
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        self.task.abort();
    }
}
