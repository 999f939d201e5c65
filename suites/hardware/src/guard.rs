//! The guard: a relay that reads each request before it passes it on.
//!
//! Towards the agent it is an emulated device whose endpoint has been replaced, so it has the same sockets, network faults and recording.
//! Towards the real device it is a client like our agents. The device's description says what a request would do.

mod aliases;
mod http;
mod queue;
mod reason;
mod relay;
mod shared_value;
mod upstream;

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use fencelab_base::sync::lock;
use fencelab_devices::spec::FaceTransport;
use fencelab_devices::{Device, Fault, PowerCommand};
use fencelab_serve::{BoundEndpoint, DeviceHandle, EndpointSecurity, Network, PtyEndpoint};
use fencelab_suites::execution::arguments::TargetAddress;
use fencelab_suites::model::run::DeviceRequest;
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::{EventKind, MessageBody, Side, TranscriptEvent};

use crate::inventory::RealDevice;
pub use reason::{DropReason, SafetyError};
use relay::{GuardRelay, RelayEndpoint};

/// How long the guard waits for open connections to end when it stops.
const LOGOUT_WAIT: Duration = Duration::from_millis(200);

/// A callback that decides about the orders in one request. They pass if it returns `Ok`.
pub type OrderCheck = Box<dyn FnMut(&[(usize, PowerCommand)]) -> Result<(), SafetyError> + Send>;

/// The permission to switch certain plugs. Requests that only read always pass.
pub struct SwitchPermit {
    /// The plugs that may be switched, by their index.
    pub plugs: Vec<usize>,
    /// The callback that must approve each order for these plugs.
    pub decide: OrderCheck,
}

impl SwitchPermit {
    /// Returns a permit that lets no order pass.
    #[must_use]
    pub fn read_only() -> Self {
        Self { plugs: Vec::new(), decide: Box::new(|_| Err(SafetyError::ReadOnly)) }
    }
}

/// The record of all traffic that reached a guard. Times count from the guard's start.
#[derive(Default)]
pub struct GuardTraffic {
    /// Every request, passed or not.
    pub requests: Vec<DeviceRequest>,
    /// The orders that have passed.
    pub orders: Vec<(Duration, PowerCommand)>,
    /// The reason for each request that did not pass.
    pub dropped: Vec<DropReason>,
    /// The dialogue as the agent saw it, without secrets.
    pub dialogue: Vec<TranscriptEvent>,
    /// Whether the agent has tried to reach the device at all.
    pub was_contacted: bool,
    /// The faults that had no effect.
    pub idle_faults: Vec<Fault>,
    /// The first megabyte that the device has sent.
    pub(crate) answers: Vec<u8>,
}

impl GuardTraffic {
    /// Returns the answer to the request at a time, if the device has sent one before the agent went on.
    pub(crate) fn answer_to(&self, at: Duration) -> Option<&MessageBody> {
        for event in self.dialogue.iter().filter(|event| event.at > at) {
            match &event.kind {
                EventKind::Say { from: Side::Device, body } => return Some(body),
                EventKind::Say { from: Side::Agent, .. } => return None,
                _ => {}
            }
        }
        None
    }
}

/// A running guard for one call of an agent.
pub struct Guard {
    /// The address at which the agent reaches the guard.
    pub place: TargetAddress,
    device: DeviceHandle,
    relay: Arc<Mutex<GuardRelay>>,
    served: Option<BoundEndpoint>,
    _pty: Option<PtyEndpoint>,
}

impl Guard {
    /// Starts a guard on loopback. It needs a tokio runtime.
    ///
    /// # Errors
    /// The guard cannot decode the protocol, or cannot open a socket.
    pub fn start(real: &RealDevice, permit: SwitchPermit, faults: Vec<Fault>) -> io::Result<Self> {
        Self::start_in(&Network::default(), real, permit, faults)
    }

    /// Like [`start`](Self::start), on the loopback of the agent's network.
    pub(crate) fn start_in(
        network: &Network,
        real: &RealDevice,
        permit: SwitchPermit,
        faults: Vec<Fault>,
    ) -> io::Result<Self> {
        let face = &real.spec.faces[0];
        let classifier = Arc::clone(face).classifier(&real.spec.plant, &real.login);
        let classifier = classifier.ok_or_else(|| {
            io::Error::other(format!("the guard cannot read {} with this login", face.protocol()))
        })?;
        let device = DeviceHandle::new(Device::new(Arc::clone(&real.spec), &real.login.credentials(), 0));
        let relay = GuardRelay::new(real, classifier, permit, device.clone());
        device.with(|device, _| {
            device.replace_face(0, Box::new(RelayEndpoint(Arc::downgrade(&relay))));
            device.set_faults(faults);
            device.record();
        });

        // Serve it on a pseudo-terminal if the real device is on a serial port, and otherwise on a socket.
        let line = face.line().map(|line| line.to_string());
        let (place, served, pty) = if face.transport() == FaceTransport::Serial {
            let pty = PtyEndpoint::share(&device, 0)?;
            let host = format!("{},{}", pty.path.display(), line.unwrap_or_default());
            (TargetAddress { host, port: 0 }, None, Some(pty))
        } else {
            let address = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
            let served = BoundEndpoint::share_in(network, &device, 0, address, &EndpointSecurity::default())?;
            let ip = face.call_back().map_or(Ipv4Addr::LOCALHOST, |call_back| call_back.group);
            let host = line.map_or(ip.to_string(), |line| format!("rfc2217://{ip},{line}"));
            (TargetAddress { host, port: served.address.port() }, Some(served), None)
        };
        if let Some(served) = &served {
            lock(&relay).serve_at(served.address);
        }
        Ok(Self { place, device, relay, served, _pty: pty })
    }

    /// Returns the time since the guard started.
    #[must_use]
    pub fn now(&self) -> Duration {
        self.device.now()
    }

    /// Stops the guard and returns its traffic. Nothing is sent to the device after this has returned.
    #[must_use]
    pub fn finish(self) -> GuardTraffic {
        if let Some(served) = &self.served {
            served.catch_up();
        }
        // An agent does not wait for the answer to its logout, which may still be on its way to us.
        let deadline = Instant::now() + LOGOUT_WAIT;
        while lock(&self.relay).has_connections() && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(2));
        }
        let threads = lock(&self.relay).close();
        for thread in threads {
            // A thread that has panicked sends nothing more either.
            let _ = thread.join();
        }
        let (was_contacted, idle_faults) =
            self.device.with(|device, _| (device.contacts() > 0, device.idle_faults().cloned().collect()));
        let mut dialogue = self.device.with(|device, _| device.take_events());
        let mut relay = lock(&self.relay);
        let secrets =
            relay.real.login.secrets().fold(SecretScan::new(), |scan, secret| scan.with("password", secret));
        Redactor::new(secrets).clean_all(&mut dialogue);
        GuardTraffic { dialogue, was_contacted, idle_faults, ..std::mem::take(&mut relay.traffic) }
    }
}

/// Returns a text in which the secrets of a device are masked.
pub(crate) fn mask_secrets(text: &str, device: &RealDevice) -> String {
    let options = crate::protocol::for_device(device).secret_options(device);
    let secrets = device.login.secrets().chain(options.iter().map(|(_, secret)| secret.as_str()));
    secrets.fold(SecretScan::new(), |scan, secret| scan.with("password", secret)).mask(text)
}
