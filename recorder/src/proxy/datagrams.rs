//! The thread that relays datagrams and does nothing else.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::time::{Duration, Instant};

use fencelab_wire::tap::Direction;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

use super::{ProxyLimits, RelayMessage, WriterQueue};
use crate::link::{Admission, Gatekeeper};

/// The largest size of a datagram.
const DATAGRAM_BYTES_MAX: usize = 65_536;

/// The most requests that are still relayed after the relay was told to stop.
const LAST_DATAGRAMS_MAX: usize = 64;

/// One client, with its own socket to the device so that the device can distinguish clients.
struct DatagramClient {
    number: u64,
    address: SocketAddr,
    upstream: UdpSocket,
    /// The time of the last datagram from or to this client.
    last_active: Instant,
}

/// Whether a socket had a datagram to relay.
#[derive(PartialEq, Eq)]
enum PollOutcome {
    Nothing,
    Something,
}

/// The relay between the listening socket and the device, with its table of clients.
pub(super) struct DatagramRelay {
    socket: UdpSocket,
    device: SocketAddr,
    limits: ProxyLimits,
    to_writer: WriterQueue,
    /// Its other end is closed when the relay has to stop.
    stopped: UnixStream,
    clients: Vec<DatagramClient>,
    clients_seen: u64,
    buffer: Vec<u8>,
    gate: Option<Gatekeeper>,
}

impl DatagramRelay {
    pub(super) fn new(
        socket: UdpSocket,
        device: SocketAddr,
        limits: ProxyLimits,
        to_writer: WriterQueue,
        stopped: UnixStream,
    ) -> io::Result<Self> {
        socket.set_nonblocking(true)?;
        let clients = Vec::new();
        let buffer = vec![0; DATAGRAM_BYTES_MAX];
        Ok(Self { socket, device, limits, to_writer, stopped, clients, clients_seen: 0, buffer, gate: None })
    }

    pub(super) fn with_gate(self, gate: Option<Gatekeeper>) -> Self {
        Self { gate, ..self }
    }

    /// Relays until the other end of `stopped` is closed, or waiting fails.
    pub(super) fn run(mut self) -> io::Result<()> {
        while !self.wait()? {
            self.expire_idle_clients();
        }

        // A client may have sent its last request just before it ended.
        for _ in 0..LAST_DATAGRAMS_MAX {
            if self.pass_to_device(Instant::now()) == PollOutcome::Nothing {
                break;
            }
        }
        Ok(())
    }

    fn pass_to_device(&mut self, mut at: Instant) -> PollOutcome {
        let (length, from) = match self.socket.recv_from(&mut self.buffer) {
            Ok(received) => received,
            Err(error) if error.kind() == ErrorKind::WouldBlock => return PollOutcome::Nothing,
            // The error belongs to an earlier send to a client that has gone. The socket still works.
            Err(_) => return PollOutcome::Something,
        };
        let Some(client) = self.client(from, at) else { return PollOutcome::Something };
        let (Some(client), Some(datagram)) = (self.clients.get_mut(client), self.buffer.get(..length)) else {
            return PollOutcome::Something;
        };
        let mut admission = Admission::Recorded;
        if let Some(gate) = &mut self.gate {
            admission = gate.admit(client.number, Direction::ToDevice, datagram);
            // The time that the gate has taken is not the device's.
            at = Instant::now();
        }
        if admission == Admission::HeldBack {
            return PollOutcome::Something;
        }
        // The device may be down and come back. The client sees silence, as it would without the proxy.
        if let Err(error) = client.upstream.send(datagram) {
            self.to_writer.send(unreachable(&error));
        }
        client.last_active = at;
        let client = client.number;
        let direction = Direction::ToDevice;
        if admission == Admission::Recorded {
            self.to_writer.send(RelayMessage::Datagram { at, client, direction, bytes: datagram.to_vec() });
        }
        PollOutcome::Something
    }

    /// Returns the index of the client at this address. A new client gets its own socket.
    fn client(&mut self, address: SocketAddr, now: Instant) -> Option<usize> {
        if let Some(known) = self.clients.iter().position(|client| client.address == address) {
            return Some(known);
        }
        self.make_room();
        let upstream = match upstream(self.device) {
            Ok(upstream) => upstream,
            Err(error) => {
                tracing::debug!("cannot reach {} for {address}: {error}", self.device);
                self.to_writer.send(unreachable(&error));
                return None;
            }
        };
        self.clients_seen += 1;
        self.clients.push(DatagramClient { number: self.clients_seen, address, upstream, last_active: now });
        Some(self.clients.len() - 1)
    }

    /// Forgets the clients that have been silent longest until there is room for a new one.
    fn make_room(&mut self) {
        while self.clients.len() >= self.limits.clients_max.max(1) {
            let oldest = self.clients.iter().enumerate().min_by_key(|(_, client)| client.last_active);
            let Some((place, _)) = oldest else { return };
            let client = self.clients.swap_remove(place);
            self.to_writer.send(RelayMessage::Gone { client: client.number });
        }
    }

    fn expire_idle_clients(&mut self) {
        let now = Instant::now();
        let idle = self.limits.idle;
        let to_writer = &self.to_writer;
        self.clients.retain(|client| {
            let keep = now.saturating_duration_since(client.last_active) < idle;
            if !keep {
                to_writer.send(RelayMessage::Gone { client: client.number });
            }
            keep
        });
    }

    /// Sleeps until a datagram arrives or idle clients are due to expire, and passes on one datagram of each socket
    /// that has any. Returns whether to stop.
    fn wait(&mut self) -> io::Result<bool> {
        let sweep = (self.limits.idle / 2).max(Duration::from_millis(10));
        let timeout = PollTimeout::try_from(sweep).unwrap_or(PollTimeout::MAX);
        let readable = |descriptor| PollFd::new(descriptor, PollFlags::POLLIN);
        let mut descriptors: Vec<PollFd<'_>> = [self.stopped.as_fd(), self.socket.as_fd()]
            .into_iter()
            .chain(self.clients.iter().map(|client| client.upstream.as_fd()))
            .map(readable)
            .collect();
        match poll(&mut descriptors, timeout) {
            Ok(_) | Err(nix::errno::Errno::EINTR) => {}
            Err(error) => return Err(error.into()),
        }
        let ready: Vec<bool> =
            descriptors.iter().map(|descriptor| descriptor.any().unwrap_or(false)).collect();
        // The first two descriptors are `stopped` and the listening socket, and those of the clients follow.
        let now = Instant::now();
        for (client, _) in self.clients.iter_mut().zip(ready.iter().skip(2)).filter(|(_, ready)| **ready) {
            pass_to_client(client, &self.socket, &mut self.buffer, &self.to_writer, &mut self.gate, now);
        }
        if ready.get(1) == Some(&true) {
            self.pass_to_device(now);
        }
        Ok(ready.first().copied().unwrap_or(false))
    }
}

fn pass_to_client(
    client: &mut DatagramClient,
    socket: &UdpSocket,
    buffer: &mut [u8],
    to_writer: &WriterQueue,
    gate: &mut Option<Gatekeeper>,
    at: Instant,
) -> PollOutcome {
    let length = match client.upstream.recv(buffer) {
        Ok(length) => length,
        Err(error) if error.kind() == ErrorKind::WouldBlock => return PollOutcome::Nothing,
        // The error belongs to an earlier send (port unreachable). An answer may still come.
        Err(error) => {
            to_writer.send(unreachable(&error));
            return PollOutcome::Something;
        }
    };
    let Some(datagram) = buffer.get(..length) else { return PollOutcome::Something };
    if let Err(error) = socket.send_to(datagram, client.address) {
        tracing::debug!("to {}: {error}", client.address);
    }
    client.last_active = at;
    let client = client.number;
    let direction = Direction::FromDevice;
    // The gate follows the answers too, but holds back only requests.
    if gate.as_mut().is_none_or(|gate| gate.admit(client, direction, datagram) != Admission::Unrecorded) {
        to_writer.send(RelayMessage::Datagram { at, client, direction, bytes: datagram.to_vec() });
    }
    PollOutcome::Something
}

fn unreachable(error: &io::Error) -> RelayMessage {
    RelayMessage::Unreachable { why: format!("the device cannot be reached: {error}") }
}

/// Returns a socket that is connected to the device, so that it receives from nobody else.
fn upstream(device: SocketAddr) -> io::Result<UdpSocket> {
    let any: IpAddr =
        if device.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0))?;
    socket.set_nonblocking(true)?;
    socket.connect(device)?;
    Ok(socket)
}
