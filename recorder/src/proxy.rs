//! A live proxy that relays between clients and one device, and records the traffic.
//!
//! Every datagram and every byte of a stream is passed on unchanged, so errors, timing and refusals are the
//! device's own, and there is no second session table that could diverge. There are two exceptions: SSH and
//! TLS are terminated on both sides, and HTTP gets other names in `Host` and in links. The relay does nothing
//! else, to keep the round trip short. A separate thread follows the sessions, decrypts, redacts and writes.

mod datagrams;
mod serial;
mod streams;
mod writer;

use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener, UdpSocket};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use fencelab_base::sync::lock;
use fencelab_transcript::ActionMark;
use fencelab_wire::tap::Direction;

use crate::dialogues::StreamEvent;
use crate::link::console::StreamCarrier;
use crate::link::{Gatekeeper, LinkKind, StreamSettings};
use crate::{DeviceLink, ListenLocation, RedactingWriter};
use datagrams::DatagramRelay;
pub(crate) use streams::CheckedLink;
#[cfg(feature = "fuzzing")]
pub use streams::ssh::fuzz::take as fuzz_ssh;
use streams::{ConnectedClients, ReporterFactory};
pub use streams::{DeviceReach, EarlyConnections, SilentDevice};
use writer::EventWriter;

/// The time that the stream relay may take to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// The most datagrams or pieces of streams that wait to be written. When the queue is full, the relay blocks:
/// it loses nothing, and new data waits in the kernel.
const QUEUE_MAX: usize = 65_536;

/// The limits on the clients that a proxy keeps and waits for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct ProxyLimits {
    /// The most datagram clients at a time. For a new one, the client that has been silent longest is
    /// forgotten.
    pub clients_max: usize,
    /// The silence after which a datagram client is forgotten. Streams end by themselves.
    pub idle: Duration,
    /// The time to wait for a command's connections to close after the command has ended.
    pub settle: Duration,
}

impl Default for ProxyLimits {
    /// 256 clients, 5 minutes, half a second.
    fn default() -> Self {
        Self { clients_max: 256, idle: Duration::from_secs(300), settle: Duration::from_millis(500) }
    }
}

/// The totals and warnings of a finished recording.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct RecordingSummary {
    /// The number of clients, including those that sent nothing.
    pub clients: u64,
    /// The last reason why the device could not be reached.
    pub unreachable: Option<String>,
    /// The number of datagrams or turns from clients to the device.
    pub to_device: u64,
    /// The number of datagrams or turns from the device to clients.
    pub from_device: u64,
    /// Events written.
    pub events: u64,
    /// The number of events that had to be masked completely, because a secret was left in them.
    pub masked: u64,
    /// The distinct reasons why requests may have bypassed the proxy.
    pub warnings: Vec<String>,
    /// The other servers for which clients have asked the recorder as their proxy, such as `https://example.com`.
    pub refused_servers: Vec<String>,
}

/// The address of the device, and its name in HTTP and TLS.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DeviceAddress {
    /// Where the proxy connects.
    pub socket: SocketAddr,
    /// Its host name, if it was given by one.
    pub name: Option<String>,
    /// The other addresses of that name.
    pub others: Vec<IpAddr>,
    /// Whether this address leads the client to the proxy, so that links in HTTP can keep it.
    pub is_redirected: bool,
}

impl From<SocketAddr> for DeviceAddress {
    fn from(socket: SocketAddr) -> Self {
        Self { socket, name: None, others: Vec::new(), is_redirected: false }
    }
}

/// The socket at which a proxy waits for clients.
#[derive(Debug)]
pub enum ProxySocket {
    /// For a link that carries datagrams.
    Datagrams(UdpSocket),
    /// For a link that carries streams.
    Streams(TcpListener),
}

impl ProxySocket {
    /// Returns the address to which it is bound.
    ///
    /// # Errors
    /// The system has no resources for the question.
    pub fn local_address(&self) -> io::Result<SocketAddr> {
        match self {
            Self::Datagrams(socket) => socket.local_addr(),
            Self::Streams(listener) => listener.local_addr(),
        }
    }
}

/// A running proxy. If it is dropped without [`finish`](Self::finish), it stops and still writes what it has
/// relayed.
pub struct RecordingProxy {
    place: ListenLocation,
    started: Instant,
    settle_limit: Duration,
    early_connections: Option<EarlyConnections>,
    to_writer: WriterQueue,
    relaying: Mutex<Option<RelayHandle>>,
    writer_thread: Mutex<Option<JoinHandle<Result<RecordingSummary, fencelab_transcript::Error>>>>,
}

/// The handle of the thread or runtime that relays.
enum RelayHandle {
    /// The thread ends when this socket is closed.
    Datagrams(UnixStream, JoinHandle<()>),
    Streams(tokio::runtime::Runtime, Arc<ConnectedClients>),
}

/// The queue of the thread that writes the transcript. A channel prepares all its slots at once, so the messages are boxed.
#[derive(Clone, Debug)]
struct WriterQueue(SyncSender<Box<RelayMessage>>);

impl WriterQueue {
    fn send(&self, message: RelayMessage) {
        // The writer lives until `finish`, which reports any failure.
        let _ = self.0.send(Box::new(message));
    }
}

/// A message from the relay to the thread that writes the transcript.
enum RelayMessage {
    Datagram {
        at: Instant,
        client: u64,
        direction: Direction,
        bytes: Vec<u8>,
    },
    /// A client was forgotten.
    Gone {
        client: u64,
    },
    /// The device cannot be reached, and why.
    Unreachable {
        why: String,
    },
    /// Requests may bypass the proxy, for this reason.
    Warning(String),
    /// A client has asked for this other server.
    RefusedServer(String),
    /// An event of a stream.
    Stream {
        at: Instant,
        stream: u64,
        event: StreamEvent,
    },
    Mark {
        at: Instant,
        mark: Box<ActionMark>,
    },
    Finish,
}

impl RecordingProxy {
    /// Starts relaying from `listen` to `device`, and recording to `writer`. With port 0, the kernel chooses a
    /// port. With the link's credentials, encrypted sessions are recorded in plain text.
    ///
    /// # Errors
    /// The address cannot be bound, the threads cannot be started, or the link is a serial line.
    pub fn start(
        listen: SocketAddr,
        device: impl Into<DeviceAddress>,
        link: DeviceLink,
        writer: RedactingWriter,
    ) -> io::Result<Self> {
        Self::start_limited(listen, device, link, writer, ProxyLimits::default())
    }

    /// Starts a proxy like [`RecordingProxy::start`], with other limits.
    ///
    /// # Errors
    /// As [`RecordingProxy::start`].
    pub fn start_limited(
        listen: SocketAddr,
        device: impl Into<DeviceAddress>,
        link: DeviceLink,
        writer: RedactingWriter,
        limits: ProxyLimits,
    ) -> io::Result<Self> {
        let socket = match link.kind() {
            LinkKind::Datagrams(_) => UdpSocket::bind(listen).map(ProxySocket::Datagrams),
            LinkKind::Streams(_) => TcpListener::bind(listen).map(ProxySocket::Streams),
        };
        let socket = socket
            .map_err(|error| io::Error::new(error.kind(), format!("cannot listen on {listen}: {error}")))?;
        Self::start_at(socket, device.into(), link, writer, limits)
    }

    /// Starts a proxy at a bound socket, which may belong to another network namespace.
    ///
    /// # Errors
    /// The threads cannot be started, or the socket does not suit the link.
    pub fn start_at(
        socket: ProxySocket,
        device: DeviceAddress,
        link: DeviceLink,
        writer: RedactingWriter,
        limits: ProxyLimits,
    ) -> io::Result<Self> {
        let mut early_connections = None;
        let mut proxy = Self::begin(link, writer, limits.settle, |kind, to_writer| match (kind, socket) {
            (LinkKind::Datagrams(datagrams), ProxySocket::Datagrams(socket)) => {
                relay_datagrams(socket, device.socket, limits, to_writer, Gatekeeper::new(datagrams))
            }
            (LinkKind::Streams(streams), ProxySocket::Streams(listener)) => {
                let reporters = ReporterFactory::new(to_writer);
                let clients = Arc::clone(reporters.clients());
                let early = early_connections.insert(EarlyConnections::new(device.socket, reporters.clone()));
                let (address, runtime) =
                    streams::start(listener, device, streams, (reporters, early.clone()))?;
                Ok((ListenLocation::from_address(address), RelayHandle::Streams(runtime, clients)))
            }
            _ => Err(io::Error::new(io::ErrorKind::InvalidInput, "the link needs another kind of socket")),
        })?;
        proxy.early_connections = early_connections;
        Ok(proxy)
    }

    /// Starts relaying between a serial port and a new pseudo-terminal, which clients open instead of the
    /// port.
    ///
    /// # Errors
    /// The port cannot be opened or configured, no pseudo-terminal is available, or the link is not a serial
    /// line.
    pub fn start_serial(port: &Path, link: DeviceLink, writer: RedactingWriter) -> io::Result<Self> {
        Self::begin(link, writer, ProxyLimits::default().settle, |kind, to_writer| match kind {
            LinkKind::Streams(StreamSettings { carrier: StreamCarrier::Serial(line), .. }) => {
                let reporters = ReporterFactory::new(to_writer);
                let clients = Arc::clone(reporters.clients());
                let (path, runtime) = serial::start(port, *line, reporters)?;
                Ok((ListenLocation::Path(path), RelayHandle::Streams(runtime, clients)))
            }
            _ => Err(io::Error::new(
                io::ErrorKind::Unsupported,
                "this protocol needs a network address, not a serial port",
            )),
        })
    }

    /// Starts the relay by calling `relay`, and then the thread that writes what it reports.
    fn begin(
        link: DeviceLink,
        writer: RedactingWriter,
        settle_limit: Duration,
        relay: impl FnOnce(&LinkKind, WriterQueue) -> io::Result<(ListenLocation, RelayHandle)>,
    ) -> io::Result<Self> {
        let started = Instant::now();
        let (sender, receiver) = sync_channel(QUEUE_MAX);
        let to_writer = WriterQueue(sender);
        let (place, relaying) = relay(link.kind(), to_writer.clone())?;
        let writer_thread = std::thread::Builder::new()
            .name("fencelab-scribe".into())
            .spawn(move || EventWriter::new(writer, &link, started).write(&receiver))?;
        Ok(Self {
            place,
            started,
            settle_limit,
            early_connections: None,
            to_writer,
            relaying: Mutex::new(Some(relaying)),
            writer_thread: Mutex::new(Some(writer_thread)),
        })
    }

    /// Returns where clients reach the proxy.
    pub fn location(&self) -> &ListenLocation {
        &self.place
    }

    /// Returns the means to connect to the device before a client does, if the link carries streams over TCP.
    pub fn early_connections(&self) -> Option<&EarlyConnections> {
        self.early_connections.as_ref()
    }

    /// Names another address at which clients reach the proxy, because their sandbox redirects it.
    #[must_use]
    pub fn shown_at(mut self, address: SocketAddr) -> Self {
        self.place = ListenLocation::from_address(address);
        self
    }

    /// Returns the time since the start, as the transcript counts it.
    pub fn now(&self) -> Duration {
        self.started.elapsed()
    }

    /// Adds a mark to the transcript, after everything that has been relayed so far.
    pub fn mark(&self, mark: ActionMark) {
        self.to_writer.send(RelayMessage::Mark { at: Instant::now(), mark: Box::new(mark) });
    }

    /// Waits briefly until all connections are closed, so that the last bytes of clients that have exited
    /// come before the next mark. Connections that stay open only cost the time limit. With datagrams it
    /// returns at once.
    pub fn settle(&self) {
        let clients = match &*lock(&self.relaying) {
            Some(RelayHandle::Streams(_, clients)) => Arc::clone(clients),
            _ => return,
        };
        clients.wait_until_gone(self.settle_limit);
    }

    /// Stops relaying, writes the remaining events and returns the totals. A second call has nothing to
    /// report. A command that is still running can no longer reach the proxy.
    ///
    /// # Errors
    /// The first event that could not be written, if any.
    pub fn finish(&self) -> Result<RecordingSummary, fencelab_transcript::Error> {
        self.end().unwrap_or(Ok(RecordingSummary::default()))
    }

    /// Stops the relay and then the writer. Returns `None` if that has been done before, or if the writer has panicked.
    fn end(&self) -> Option<Result<RecordingSummary, fencelab_transcript::Error>> {
        let relaying = lock(&self.relaying).take();
        let mut connected = 0;
        match relaying {
            Some(RelayHandle::Datagrams(stop, relay)) => {
                drop(stop);
                // If the relay panicked, its thread has printed that. What it relayed is still written.
                let _ = relay.join();
            }
            Some(RelayHandle::Streams(runtime, clients)) => {
                runtime.shutdown_timeout(STOP_TIMEOUT);
                connected = clients.total();
            }
            None => {}
        }
        self.to_writer.send(RelayMessage::Finish);
        let writer_thread = lock(&self.writer_thread).take();
        let summary = writer_thread?.join().ok()?;
        Some(summary.map(|summary| RecordingSummary { clients: summary.clients.max(connected), ..summary }))
    }
}

impl Drop for RecordingProxy {
    fn drop(&mut self) {
        if let Some(Err(error)) = self.end() {
            tracing::error!("the recording is not complete: {error}");
        }
    }
}

fn relay_datagrams(
    socket: UdpSocket,
    device: SocketAddr,
    limits: ProxyLimits,
    to_writer: WriterQueue,
    gate: Option<Gatekeeper>,
) -> io::Result<(ListenLocation, RelayHandle)> {
    let address = socket.local_addr()?;
    let (stop, stopped) = UnixStream::pair()?;
    let relay = DatagramRelay::new(socket, device, limits, to_writer, stopped)?.with_gate(gate);
    let relay = std::thread::Builder::new().name("fencelab-relay".into()).spawn(move || {
        if let Err(error) = relay.run() {
            tracing::error!("the proxy on {address} stopped: {error}");
        }
    })?;
    Ok((ListenLocation::from_address(address), RelayHandle::Datagrams(stop, relay)))
}
