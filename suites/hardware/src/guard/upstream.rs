//! The guard's connection to the real device, for one client.

use std::os::fd::BorrowedFd;
use std::sync::mpsc::TryRecvError;
use std::time::{Duration, Instant};

use fencelab_link::live::LiveWorld;
use fencelab_link::{DatagramLink, LinkError, ReadResult, StreamLink, World};
use fencelab_wire::virt::{self, VirtHash};

use super::queue::QueueReceiver;
use crate::clock;
use crate::inventory::RealDevice;

/// How long opening a connection may take.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);
/// The shortest and the longest wait for a link, during which no request is sent.
const POLL_MIN: Duration = Duration::from_micros(300);
const POLL_MAX: Duration = Duration::from_millis(20);

/// A request that the guard has let pass.
pub(super) struct ApprovedRequest {
    pub(super) bytes: Vec<u8>,
    /// A check that runs just before the request is sent, and returns whether it is still safe.
    pub(super) last_check: Option<Box<dyn FnOnce() -> bool + Send>>,
}

impl ApprovedRequest {
    fn into_bytes_if_safe(self) -> Option<Vec<u8>> {
        if let Some(is_safe) = self.last_check
            && !is_safe()
        {
            return None;
        }
        Some(self.bytes)
    }
}

/// Forwards `requests` until their sender is dropped or the device closes the connection.
pub(super) fn run(device: &RealDevice, requests: &QueueReceiver<ApprovedRequest>, answer: &dyn Fn(Vec<u8>)) {
    if let Err(error) = open(device, requests).and_then(|mut link| relay(&mut *link, requests, answer)) {
        tracing::debug!("the guard lost {}: {error}", device.name);
    }
    if device.spec.faces[0].transport().is_stream() {
        answer(Vec::new());
    }
}

fn open(
    device: &RealDevice,
    requests: &QueueReceiver<ApprovedRequest>,
) -> Result<Box<dyn StreamLink>, LinkError> {
    let face = &device.spec.faces[0];
    let mut world = LiveWorld::quiet();
    if !face.transport().is_stream() {
        return Ok(Box::new(DatagramStream(world.datagrams(&device.target)?)));
    }
    if face.call_back().is_none() {
        return world.stream(&device.target, &device.stream_transport(), CONNECT_TIMEOUT);
    }
    // fence_virtd answers a multicast request by connecting to the address in it, which must be ours.
    let request = requests
        .messages
        .recv()
        .ok()
        .and_then(ApprovedRequest::into_bytes_if_safe)
        .and_then(|bytes| virt::VirtRequest::parse(&bytes));
    let request = request.ok_or_else(|| LinkError::Io {
        target: device.target.clone(),
        why: "no request has passed".to_owned(),
    })?;
    let key = device.login.credentials().password;
    let signed_request = |address| {
        virt::VirtRequest { call_back: Some(address), ..request.clone() }
            .to_bytes(VirtHash::Sha256, key.as_bytes())
    };
    world.call_back(&device.target, &signed_request, Duration::from_secs(2), CONNECT_TIMEOUT)
}

/// Sends requests and passes answers back, until either side ends.
fn relay(
    link: &mut dyn StreamLink,
    requests: &QueueReceiver<ApprovedRequest>,
    answer: &dyn Fn(Vec<u8>),
) -> Result<(), LinkError> {
    let mut last_activity = Instant::now();
    loop {
        match requests.messages.try_recv() {
            Ok(request) => {
                if let Some(bytes) = request.into_bytes_if_safe() {
                    link.send(&bytes)?;
                }
            }
            Err(TryRecvError::Disconnected) => return Ok(()),
            Err(TryRecvError::Empty) => match receive(link, requests, last_activity)? {
                ReadResult::Bytes(bytes) => answer(bytes),
                ReadResult::Silence => continue,
                ReadResult::End => return Ok(()),
            },
        }
        last_activity = Instant::now();
    }
}

/// Waits for the device, but returns silence when there may be a request to send.
fn receive(
    link: &mut dyn StreamLink,
    requests: &QueueReceiver<ApprovedRequest>,
    last_activity: Instant,
) -> Result<ReadResult, LinkError> {
    if link.descriptor().is_none() {
        // Such a link cannot be woken, so it waits briefly, and longer while nothing happens.
        return link.receive(link.now() + (last_activity.elapsed() / 4).clamp(POLL_MIN, POLL_MAX));
    }

    let result = link.receive(link.now())?;
    if result == ReadResult::Silence
        && let Some(socket) = link.descriptor()
    {
        requests.wait_with(socket);
    }
    Ok(result)
}

/// An adapter that gives datagrams the interface of a stream. A closed port counts as silence, because the
/// device may come back.
struct DatagramStream(Box<dyn DatagramLink>);

impl StreamLink for DatagramStream {
    fn now(&self) -> Duration {
        self.0.now()
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        self.0.descriptor()
    }

    fn send(&mut self, bytes: &[u8]) -> Result<(), LinkError> {
        let _ = self.0.send(bytes);
        Ok(())
    }

    fn receive(&mut self, until: Duration) -> Result<ReadResult, LinkError> {
        // Unlike a stream, a link for datagrams does not return what has arrived once `until` has passed.
        let has_input =
            self.descriptor().is_some_and(|socket| clock::wait_for_input([socket], Duration::ZERO));
        let until = if has_input { until.max(self.now() + POLL_MAX) } else { until };
        Ok(self.0.receive(until).unwrap_or_default().map_or(ReadResult::Silence, ReadResult::Bytes))
    }
}
