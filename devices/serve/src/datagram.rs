//! Serves an endpoint on a UDP socket.
//!
//! One task waits for the socket or for the device's next wake-up, whichever is first. The device is locked only while a
//! datagram is handled.

mod socket;

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use fencelab_base::pty::register_fd;
use fencelab_base::sync::lock;
use tokio::io::unix::AsyncFd;

use crate::network::Network;
use crate::router::DatagramRouter;
use crate::tape::ClientAction;
use fencelab_devices::DeviceOutput;
use socket::AnsweringSocket;

/// The longest datagram that is read: RMCP+ needs less than a kilobyte, a Set of SNMP with a hundred objects a few.
const DATAGRAM_LIMIT: usize = 16_384;

/// The number of datagrams that a task handles in one turn, so that a flood at one device does not starve the
/// others.
const DATAGRAMS_PER_TURN: usize = 32;

/// More datagrams than a socket holds by default. A client that goes on sending cannot keep `catch_up` busy for longer.
const WAITING_MAX: usize = 1024;

/// The UDP socket of an endpoint, with the devices behind it.
#[derive(Debug)]
pub(super) struct UdpEndpoint {
    pub(super) address: SocketAddr,
    socket: AsyncFd<AnsweringSocket>,
    router: DatagramRouter,
    face: usize,
    /// It is held from reading a datagram until the device has handled it.
    reading: Mutex<()>,
}

impl UdpEndpoint {
    pub(super) fn bind(
        network: &Network,
        bind: SocketAddr,
        router: DatagramRouter,
        face: usize,
    ) -> io::Result<Arc<Self>> {
        let socket = network.bind_datagrams(bind)?;
        socket.set_nonblocking(true)?;
        let address = network.shown_address(socket.local_addr()?);
        let socket = register_fd(AnsweringSocket::new(socket)?)?;
        Ok(Arc::new(Self { address, socket, router, face, reading: Mutex::new(()) }))
    }

    pub(super) async fn run(self: Arc<Self>) {
        let first_device = self.router.first();
        loop {
            // Register for changes before reading the wake-up time, so that no change in between is missed.
            let changed = first_device.changed.notified();
            let readable = match self.router.next_wake(self.face) {
                None => tokio::select! {
                    readable = self.socket.readable() => readable.ok(),
                    () = changed => None,
                },
                Some(at) => {
                    tokio::select! {
                        readable = self.socket.readable() => readable.ok(),
                        () = changed => None,
                        () = first_device.clock.sleep_until(at) => None,
                    }
                }
            };
            match readable {
                Some(mut ready) => {
                    if self.answer(DATAGRAMS_PER_TURN) {
                        ready.clear_ready();
                    }
                }
                None => {
                    for device in self.router.devices() {
                        let now = device.now();
                        let due = device.lock().take_output_for(now, self.face);
                        send(self.socket.get_ref(), due);
                    }
                }
            }
        }
    }

    /// Handles the datagrams that wait in the socket, on the caller's thread.
    pub(super) fn catch_up(&self) {
        self.answer(WAITING_MAX);
    }

    /// Hands up to `remaining` datagrams to the device, sending each answer before it reads the next datagram.
    /// Returns whether the socket was found empty.
    ///
    /// The buffer lives here and not in the task, so that ten thousand tasks fit into memory.
    fn answer(&self, mut remaining: usize) -> bool {
        let _reading = lock(&self.reading);
        let socket = self.socket.get_ref();
        let face = self.face;
        let mut buffer = [0; DATAGRAM_LIMIT];
        while remaining > 0 {
            let (length, peer) = match socket.recv_from(&mut buffer) {
                Ok(received) => received,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return true,
                // Errors of a datagram socket are about earlier output (port unreachable): the next read may succeed.
                Err(_) => {
                    remaining -= 1;
                    continue;
                }
            };
            remaining -= 1;
            let datagram = buffer.get(..length).unwrap_or_default();
            let device = self.router.device(face, datagram);
            send(socket, device.react(face, peer, ClientAction::Send(datagram.into())).due);
        }
        false
    }
}

/// Sends datagrams. One that the kernel does not take is lost, as on any network.
fn send(socket: &AnsweringSocket, outputs: Vec<DeviceOutput>) {
    for output in outputs {
        if let Err(error) = socket.send_to(&output.bytes, output.to) {
            tracing::debug!(%error, to = %output.to, "an answer was not sent");
        }
    }
}
