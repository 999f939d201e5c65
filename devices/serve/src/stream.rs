//! Serves stream endpoints with a listening socket, a task for each connection, and one task for timed
//! output.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_devices::ShellVariables;
use tokio::io::{AsyncWriteExt, Interest};
use tokio::net::TcpStream;
use tokio::net::tcp::ReadHalf;
use tokio::sync::{Notify, mpsc};
use tokio::task::{JoinHandle, JoinSet};

use crate::handle::DeviceHandle;
use crate::network::Network;
use crate::tape::{ClientAction, DeviceReaction};
use fencelab_devices::DeviceOutput;

/// The size of one read.
const READ_SIZE: usize = 4096;
/// The maximum numbers of lines and of bytes that are handled without yielding to other tasks.
const LINES_AT_ONCE: usize = 8;
const BYTES_AT_ONCE: usize = 256;
/// The most bytes that are held back for a client that does not pause.
const HELD_LIMIT: usize = 1 << 16;
/// The pause after the listener has failed to accept.
const ACCEPT_PAUSE: Duration = Duration::from_millis(10);

/// The channel to each open connection.
type OutputSenders = HashMap<SocketAddr, mpsc::UnboundedSender<Vec<u8>>>;

/// The link between one stream endpoint and its connections. It feeds input to the device, and routes output
/// to each client.
#[derive(Debug)]
pub(super) struct StreamPump {
    pub(super) device: DeviceHandle,
    face: usize,
    open: Mutex<OutputSenders>,
    held: Mutex<Option<HeldInput>>,
    /// Signals that the next wake-up time may have changed, or that input is held.
    wake_changed: Notify,
}

/// Input that waits, in virtual time, until its program has finished writing. Faults act on the pieces that a device gets, and the
/// pieces that reads return depend on the load of the machine.
#[derive(Debug)]
struct HeldInput {
    peer: SocketAddr,
    bytes: Vec<u8>,
    is_in_portions: bool,
}

/// A single command that the device is running.
#[derive(Debug)]
pub(super) struct RunningCommand {
    /// Its output, in the same form as that of a [connection](StreamPump::connect).
    pub(super) output: mpsc::UnboundedReceiver<Vec<u8>>,
    /// Its exit status, if it has one.
    pub(super) status: Option<u32>,
}

impl StreamPump {
    pub(super) fn new(device: &DeviceHandle, face: usize) -> Arc<Self> {
        Arc::new(Self {
            device: device.clone(),
            face,
            open: Mutex::default(),
            held: Mutex::default(),
            wake_changed: Notify::new(),
        })
    }

    /// Returns the result of `work`, or `None` if it outlasts a limit with which the emulator protects itself from idle clients.
    pub(super) async fn within_idle_limit<T>(
        &self,
        limit: Duration,
        work: impl Future<Output = T>,
    ) -> Option<T> {
        let has_limits = self.device.lock().has_idle_limits();
        self.device.clock.timeout(if has_limits { limit } else { Duration::MAX }, work).await
    }

    /// Waits as long as the device needs for a handshake of TLS or SSH.
    pub(super) async fn wait_for_handshake(&self) {
        let time = self.device.lock().begin_handshake(self.face);
        if !time.is_zero() {
            self.device.clock.sleep(time).await;
        }
    }

    /// Returns whether the device prompts for the login itself.
    pub(super) fn prompts_for_login(&self) -> bool {
        self.device.lock().prompts_for_login(self.face)
    }

    pub(super) fn offers_interactive_login(&self) -> bool {
        self.device.lock().offers_interactive_login(self.face)
    }

    /// Returns whether a user may open a session with this password.
    pub(super) fn admits(&self, peer: SocketAddr, user: &str, password: &str) -> bool {
        let login = ClientAction::LogIn { user: user.to_owned(), password: password.to_owned() };
        self.react(peer, login).is_accepted
    }

    /// Returns whether neither side has disconnected.
    pub(super) fn is_open(&self, peer: SocketAddr) -> bool {
        self.senders().contains_key(&peer)
    }

    /// Opens a connection. Its output comes in chunks, and an empty one ends it.
    pub(super) fn connect(&self, peer: SocketAddr, user: Option<&str>) -> mpsc::UnboundedReceiver<Vec<u8>> {
        self.connect_shell(peer, user, ShellVariables::default(), None)
    }

    /// Opens a connection for a client that may have given variables to its shell.
    pub(super) fn connect_shell(
        &self,
        peer: SocketAddr,
        user: Option<&str>,
        variables: ShellVariables,
        command: Option<String>,
    ) -> mpsc::UnboundedReceiver<Vec<u8>> {
        let (sender, receiver) = mpsc::unbounded_channel();
        self.senders().insert(peer, sender);
        let connect = ClientAction::Connect { user: user.map(str::to_owned), variables, command };
        self.react(peer, connect);
        receiver
    }

    /// Returns whether the device carries out single commands.
    pub(super) fn takes_commands(&self) -> bool {
        self.device.lock().takes_commands(self.face)
    }

    /// Returns whether the device takes a command line as one text.
    pub(super) fn takes_whole_commands(&self) -> bool {
        self.device.lock().takes_whole_commands(self.face)
    }

    /// Opens a connection with a command instead of a shell.
    pub(super) fn carry_out(&self, peer: SocketAddr, user: &str, command: &str) -> RunningCommand {
        let (sender, output) = mpsc::unbounded_channel();
        self.senders().insert(peer, sender);
        let run = ClientAction::Run { user: user.to_owned(), command: command.to_owned() };
        let reaction = self.react(peer, run);
        RunningCommand { output, status: reaction.status }
    }

    /// Signals that the client has closed the input of its SSH channel. If the endpoint does not support that, the
    /// connection is closed.
    pub(super) fn finish(&self, peer: SocketAddr) {
        let reaction = self.react(peer, ClientAction::Finish);
        if !reaction.is_accepted {
            self.feed(peer, &[]);
        }
    }

    /// Signals that the client has closed its sending side of TCP. Its output ends after the answers that are on their way.
    pub(super) fn half_close(&self, peer: SocketAddr) {
        if !self.react(peer, ClientAction::HalfClose).is_accepted {
            self.senders().remove(&peer);
        }
    }

    /// Waits for the next output for a client that has [half-closed](Self::half_close) its connection. Returns `None` at the
    /// end, or if the client has answered earlier output with a reset, because it has gone altogether.
    pub(super) async fn last_output(
        &self,
        (stream, peer): (&TcpStream, SocketAddr),
        output: &mut mpsc::UnboundedReceiver<Vec<u8>>,
    ) -> Option<Vec<u8>> {
        tokio::select! {
            biased;
            piece = output.recv() => piece.filter(|piece| !piece.is_empty()),
            _ = stream.ready(Interest::ERROR) => {
                self.feed(peer, &[]);
                None
            }
        }
    }

    /// Feeds input to the device. It may be thousands of pasted commands, so they are handled a few at a
    /// time, and other tasks run in between.
    pub(super) async fn feed_in_portions(&self, peer: SocketAddr, bytes: &[u8]) {
        if self.hold(peer, bytes, true) {
            return;
        }
        for (index, portion) in portions(bytes).enumerate() {
            if index > 0 {
                tokio::task::yield_now().await;
                // The device may have disconnected after the previous portion.
                if !self.is_open(peer) {
                    return;
                }
            }
            self.feed(peer, portion);
        }
    }

    /// Feeds input to the device in one piece.
    pub(super) fn feed_whole(&self, peer: SocketAddr, bytes: &[u8]) {
        if !self.hold(peer, bytes, false) {
            self.feed(peer, bytes);
        }
    }

    /// Adds bytes to the held input. Returns false in real time, where nothing is held.
    fn hold(&self, peer: SocketAddr, bytes: &[u8], is_in_portions: bool) -> bool {
        if !self.device.clock.is_virtual() {
            return false;
        }
        if self.held().as_ref().is_some_and(|held| held.peer != peer || held.bytes.len() > HELD_LIMIT) {
            self.release_input();
        }
        self.held().get_or_insert(HeldInput { peer, bytes: Vec::new(), is_in_portions }).bytes.extend(bytes);
        self.wake_changed.notify_one();
        true
    }

    /// Feeds the held input to the device, and returns whether there was any.
    pub(super) fn release_input(&self) -> bool {
        let Some(HeldInput { peer, bytes, is_in_portions }) = self.held().take() else { return false };
        let pieces = if is_in_portions { portions(&bytes).collect() } else { vec![bytes.as_slice()] };
        for piece in pieces {
            if !self.is_open(peer) {
                break;
            }
            if !piece.is_empty() {
                self.feed(peer, piece);
            }
        }
        true
    }

    fn held(&self) -> MutexGuard<'_, Option<HeldInput>> {
        lock(&self.held)
    }

    /// Passes an action of a client on, after the input that came before it, and sends the output that is due.
    fn react(&self, peer: SocketAddr, action: ClientAction<'_>) -> DeviceReaction {
        self.release_input();
        let senders = self.senders();
        let mut reaction = self.device.react(self.face, peer, action);
        self.route(senders, std::mem::take(&mut reaction.due));
        reaction
    }

    /// Feeds bytes to the device at once. No bytes mean that the client has disconnected.
    pub(super) fn feed(&self, peer: SocketAddr, bytes: &[u8]) {
        self.react(peer, ClientAction::Send(bytes.into()));
        if bytes.is_empty() {
            self.senders().remove(&peer);
        }
    }

    /// Sets the line settings of the client's end of a serial line.
    pub(super) fn set_client_line(&self, line: Option<fencelab_wire::serial::Line>) {
        self.device.lock().set_client_line(self.face, line);
    }

    fn senders(&self) -> MutexGuard<'_, OutputSenders> {
        lock(&self.open)
    }

    /// Sends output to its clients. Lock `senders` before taking the output from the device, or another task could send later
    /// output first.
    fn route(&self, mut senders: MutexGuard<'_, OutputSenders>, due: Vec<DeviceOutput>) {
        for output in due {
            let is_end = output.bytes.is_empty();
            if let Some(sender) = senders.get(&output.to) {
                // A client that has left needs no answer.
                let _ = sender.send(output.bytes);
            }
            if is_end {
                senders.remove(&output.to);
            }
        }
        drop(senders);
        self.wake_changed.notify_one();
    }

    /// Sends timed output when it is due. Never returns.
    pub(super) async fn run(&self) {
        loop {
            if self.held().is_some() {
                self.device.clock.wait_for_programs().await;
                self.release_input();
            }
            // Register for changes before reading the wake-up time, so that no change in between is missed.
            let wake_changed = self.wake_changed.notified();
            let changed = self.device.changed.notified();
            let wake = self.device.lock().next_wake_for(self.face);
            match wake {
                None => tokio::select! { () = wake_changed => {} () = changed => {} },
                Some(at) => {
                    tokio::select! {
                        () = wake_changed => {}
                        () = changed => {}
                        () = self.device.clock.sleep_until(at) => {}
                    }
                }
            }
            let senders = self.senders();
            let now = self.device.now();
            let due = self.device.lock().take_output_for(now, self.face);
            if !due.is_empty() {
                self.route(senders, due);
            }
        }
    }
}

/// Splits bytes into portions of a few lines.
fn portions(mut bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let ends = bytes.iter().enumerate().filter(|(_, byte)| matches!(byte, b'\r' | b'\n'));
        let end = ends.map(|(at, _)| at + 1).nth(LINES_AT_ONCE - 1);
        let (portion, rest) = bytes.split_at(end.unwrap_or(bytes.len()).min(BYTES_AT_ONCE).min(bytes.len()));
        bytes = rest;
        (!portion.is_empty()).then_some(portion)
    })
}

/// Listens for connections to an endpoint.
pub(super) fn listen(
    network: &Network,
    pump: Arc<StreamPump>,
    bind: SocketAddr,
) -> io::Result<(SocketAddr, JoinHandle<()>)> {
    let (address, listener) = open(network, bind)?;
    let task = tokio::spawn(async move {
        let mut connections = JoinSet::new();
        let on_connection = |stream, peer| {
            connections.spawn(converse(stream, peer, Arc::clone(&pump), pump.connect(peer, None)));
            while connections.try_join_next().is_some() {}
        };
        tokio::select! { () = accept(&listener, on_connection) => {} () = pump.run() => {} }
    });
    Ok((address, task))
}

/// Opens a listening socket.
pub(super) fn open(network: &Network, bind: SocketAddr) -> io::Result<(SocketAddr, tokio::net::TcpListener)> {
    let listener = network.listen(bind)?;
    listener.set_nonblocking(true)?;
    let address = network.shown_address(listener.local_addr()?);
    Ok((address, tokio::net::TcpListener::from_std(listener)?))
}

/// Accepts connections. Never returns.
pub(super) async fn accept(
    listener: &tokio::net::TcpListener,
    mut on_connection: impl FnMut(TcpStream, SocketAddr),
) {
    loop {
        match listener.accept().await {
            Ok((stream, peer)) => on_connection(stream, peer),
            // Out of file descriptors, or the client has gone already: the next one may succeed.
            Err(error) => {
                tracing::debug!(%error, "a connection was not accepted");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// Serves one connection.
pub(super) async fn converse(
    mut stream: TcpStream,
    peer: SocketAddr,
    pump: Arc<StreamPump>,
    mut output: mpsc::UnboundedReceiver<Vec<u8>>,
) {
    // Send each keystroke at once.
    let _ = stream.set_nodelay(true);
    // A byte that telnet marks as urgent is part of the stream.
    let _ = rustix::net::sockopt::set_socket_oobinline(&stream, true);
    let (reader, mut writer) = stream.split();
    let mut buffer = vec![0; READ_SIZE];
    loop {
        tokio::select! {
            biased;
            piece = output.recv() => match piece {
                // A client that has left may have sent a last line, so only the read ends the connection.
                Some(piece) if !piece.is_empty() => _ = writer.write_all(&piece).await,
                _ => {
                    let _ = writer.shutdown().await;
                    return;
                }
            },
            read = read(&reader, &mut buffer) => match read {
                Ok(length) if length > 0 => pump.feed_in_portions(peer, buffer.get(..length).unwrap_or_default()).await,
                Ok(_) => break,
                Err(_) => return pump.feed(peer, &[]),
            },
        }
    }

    pump.half_close(peer);
    while let Some(piece) = pump.last_output((&stream, peer), &mut output).await {
        let _ = stream.write_all(&piece).await;
    }
}

/// Waits for bytes. `AsyncRead` takes a short read to mean that the socket is empty, and waits for more. That
/// is wrong here, because a read also stops before an urgent byte.
async fn read(reader: &ReadHalf<'_>, buffer: &mut [u8]) -> io::Result<usize> {
    loop {
        reader.readable().await?;
        match reader.try_read(buffer) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            read => return read,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_pasted_is_answered_in_portions() {
        let lengths = |bytes: &[u8]| portions(bytes).map(<[u8]>::len).collect::<Vec<_>>();
        assert_eq!(lengths(b"lab\r\nfencelab\r\n/S\r\n"), [19]);
        assert_eq!(lengths(&b"/S\r\n".repeat(9)), [16, 16, 4]);
        assert_eq!(lengths(&b"/S\r".repeat(9)), [24, 3]);
        assert_eq!(lengths(&[b' '; 600]), [256, 256, 88]);
        assert_eq!(lengths(b""), [0; 0]);
    }
}
