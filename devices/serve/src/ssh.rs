//! Serves consoles over SSH. A real SSH server feeds the same pump as plain TCP does.
//!
//! Each connection has its own task, which copies bytes between the socket and the SSH session. When that
//! task ends, the session finds its stream closed and ends too, so nothing outlives the endpoint.

mod client;
mod command;
mod list;

use std::borrow::Cow;
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use fencelab_link::ssh;
use russh::server::{Config, run_stream};
use russh::{Limits, SshId};
use tokio::io::{DuplexStream, copy, duplex, split};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinHandle, JoinSet};

use crate::handle::DeviceHandle;
use crate::network::Network;
use crate::security::{EndpointSecurity, KeyLogin};
use crate::stream;
use crate::stream::StreamPump;
use client::SshClient;
use fencelab_devices::ConsoleFace;
use fencelab_devices::protocol::console::{HALF_OPEN_LIMIT, HALF_OPEN_TIME};
use fencelab_devices::spec::FaceSpec;

/// The size of the buffer between the socket and the session, in each direction.
const BUFFER_SIZE: usize = 65_536;
/// The number of passwords that a client may try if the device's description has no login.
const DEFAULT_TRIES: u32 = 3;

/// The number of password attempts that an SSH endpoint allows, and their delay.
#[derive(Clone, Copy, Debug)]
struct LoginPolicy {
    /// The number of wrong passwords that ends the connection.
    tries: u32,
    /// The delay from a password to the answer.
    delay: Duration,
}

impl LoginPolicy {
    /// Takes the settings from a console's description. A replay gets the defaults.
    fn from_face(face: Option<&Arc<dyn FaceSpec>>) -> Self {
        let console = face.and_then(|face| face.downcast_ref::<ConsoleFace>());
        let login = console.and_then(|face| face.console.login.as_ref());
        Self {
            tries: login.map_or(DEFAULT_TRIES, |login| login.tries),
            delay: login.map_or(Duration::ZERO, |login| login.delay),
        }
    }

    fn config(self, key_login: Option<&KeyLogin>) -> Config {
        let mut config = Config::default();
        config.server_id = SshId::Standard(Cow::Borrowed("SSH-2.0-fencelab"));
        config.methods = client::methods(key_login);
        // The library would wait in real time. A password takes its delay on the device's clock.
        config.auth_rejection_time = Duration::ZERO;
        // A client first asks for the available methods, which counts as a wrong password.
        config.max_auth_attempts = usize::try_from(self.tries).unwrap_or(usize::MAX).saturating_add(1);
        config.keys = ssh::keys();
        config.preferred = ssh::server();
        config.limits = Limits::default();
        // The device decides how long a client may be idle.
        config.inactivity_timeout = None;
        config
    }
}

/// Listens for connections to an endpoint.
pub(super) fn listen(
    network: &Network,
    device: &DeviceHandle,
    face: usize,
    bind: SocketAddr,
    security: EndpointSecurity,
) -> io::Result<(SocketAddr, JoinHandle<()>)> {
    let (address, listener) = stream::open(network, bind)?;
    let pump = StreamPump::new(device, face);
    let policy = LoginPolicy::from_face(device.lock().spec().faces.get(face));
    let task = tokio::spawn(async move {
        // Built for the first client, so that a thousand unused devices need none.
        let config: OnceLock<Arc<Config>> = OnceLock::new();
        let mut connections = JoinSet::new();
        let mut pending_clients = PendingClients::default();
        let on_connection = |stream: TcpStream, peer: SocketAddr| {
            security.handshakes.record_attempt();
            let key_login = security.key_login.clone();
            let config = Arc::clone(config.get_or_init(|| Arc::new(policy.config(key_login.as_ref()))));
            // This says whether the client is at the console, and not only connected.
            let presence = watch::Sender::new(false);
            let arrived = presence.subscribe();
            let client = SshClient::new(Arc::clone(&pump), peer, policy, key_login, presence.clone());
            let task =
                connections.spawn(serve_connection(stream, config, client, Arc::clone(&pump), presence));
            pending_clients.add(task, arrived);
            while connections.try_join_next().is_some() {}
        };
        tokio::select! { () = stream::accept(&listener, on_connection) => {} () = pump.run() => {} }
    });
    Ok((address, task))
}

/// The connections that have not reached the console yet, oldest first.
#[derive(Default)]
struct PendingClients(VecDeque<(AbortHandle, watch::Receiver<bool>)>);

impl PendingClients {
    /// Adds a connection, and ends the oldest if there are too many.
    fn add(&mut self, task: AbortHandle, presence: watch::Receiver<bool>) {
        self.0.retain(|(task, presence)| !task.is_finished() && !*presence.borrow());
        if self.0.len() >= HALF_OPEN_LIMIT
            && let Some((oldest, _)) = self.0.pop_front()
        {
            oldest.abort();
        }
        self.0.push_back((task, presence));
    }
}

/// Serves one connection.
async fn serve_connection(
    stream: TcpStream,
    config: Arc<Config>,
    client: SshClient,
    pump: Arc<StreamPump>,
    presence: watch::Sender<bool>,
) {
    // Send each keystroke at once.
    let _ = stream.set_nodelay(true);
    pump.wait_for_handshake().await;
    let (inside, outside) = duplex(BUFFER_SIZE);
    let session = async {
        let ended = match run_stream(config, inside, client).await {
            Ok(session) => session.await,
            Err(error) => Err(error),
        };
        if let Err(error) = ended {
            tracing::debug!(%error, "a connection over SSH ended");
        }
    };
    tokio::select! {
        _ = async { tokio::join!(session, relay(stream, outside)) } => {}
        () = away_too_long(&pump, presence.subscribe()) => {}
    }
}

/// Copies bytes until one side has closed.
async fn relay(mut stream: TcpStream, outside: DuplexStream) {
    let (mut from_client, mut to_client) = stream.split();
    let (mut from_session, mut to_session) = split(outside);
    // The reason why one side has closed does not matter to the other.
    tokio::select! {
        _ = copy(&mut from_client, &mut to_session) => {}
        _ = copy(&mut from_session, &mut to_client) => {}
    }
}

/// Returns when the client has not been at the console for too long.
async fn away_too_long(pump: &StreamPump, mut presence: watch::Receiver<bool>) {
    loop {
        let arrival = presence.wait_for(|is_present| *is_present);
        if !matches!(pump.within_idle_limit(HALF_OPEN_TIME, arrival).await, Some(Ok(_))) {
            return;
        }
        if presence.wait_for(|is_present| !*is_present).await.is_err() {
            return;
        }
    }
}
