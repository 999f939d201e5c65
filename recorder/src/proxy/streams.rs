//! Relays streams. Each client gets a task and its own connection to the device.

mod ahead;
mod http;
mod recording;
mod relay;
pub(super) mod ssh;
mod tls;
mod web_proxy;

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

use fencelab_transcript::Map;
use tokio::net::TcpStream;
use tokio::runtime::{Builder, Runtime};

pub(super) use recording::{ClientGuard, ConnectedClients, ReporterFactory, StreamReporter};

pub use self::ahead::{DeviceReach, EarlyConnections, SilentDevice};
pub(crate) use self::tls::checked::CheckedLink;
use super::DeviceAddress;
use crate::link::StreamSettings;
use crate::link::console::StreamCarrier;

/// Threads for all streams.
const THREADS: usize = 2;
/// The pause after a failure to accept a connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(10);

/// Starts relaying the connections to `listener`, and returns its address.
pub(super) fn start(
    listener: TcpListener,
    device: DeviceAddress,
    link: &StreamSettings,
    (reporters, early): (ReporterFactory, EarlyConnections),
) -> io::Result<(SocketAddr, Runtime)> {
    if matches!(link.carrier, StreamCarrier::Serial(_)) {
        return Err(io::Error::new(
            io::ErrorKind::Unsupported,
            "a serial line needs a serial port, not a network address",
        ));
    }
    listener.set_nonblocking(true)?;
    let address = listener.local_addr()?;
    let runtime = Builder::new_multi_thread()
        .worker_threads(THREADS)
        .thread_name("fencelab-relay")
        .enable_all()
        .build()?;
    let listener = {
        let _guard = runtime.enter();
        tokio::net::TcpListener::from_std(listener)?
    };
    runtime.spawn(accept(listener, device, link.clone(), (reporters, early)));
    Ok((address, runtime))
}

/// Accepts clients until the runtime stops.
async fn accept(
    listener: tokio::net::TcpListener,
    device: DeviceAddress,
    link: StreamSettings,
    shared: (ReporterFactory, EarlyConnections),
) {
    loop {
        match listener.accept().await {
            Ok((client, _)) => {
                tokio::spawn(serve(client, device.clone(), link.clone(), shared.clone()));
            }
            // Out of file descriptors, or the client has gone already: the next one may succeed.
            Err(error) => {
                tracing::debug!(%error, "a connection was not accepted");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// Connects one client to the device, and relays until the end.
async fn serve(
    client: TcpStream,
    device: DeviceAddress,
    link: StreamSettings,
    (reporters, early): (ReporterFactory, EarlyConnections),
) {
    let _client = reporters.register_client();
    let (accepted, upstream) = match early.take().await {
        Ok(connection) => connection,
        Err(error) => {
            // It is too late to refuse the connection, so close it at once.
            tracing::debug!("cannot reach {}: {error}", device.socket);
            return reporters.refuse(Map::new(), format!("the device cannot be reached: {error}"));
        }
    };
    for socket in [&client, &upstream] {
        // A keystroke must not wait for the next one.
        let _ = socket.set_nodelay(true);
        // Telnet's Synch marks one byte as urgent. It is still part of the stream, but by default the kernel
        // would remove it.
        let _ = rustix::net::sockopt::set_socket_oobinline(socket, true);
    }
    match link.carrier {
        StreamCarrier::Http => http::relay_plain(client, upstream, &device, reporters).await,
        StreamCarrier::Https(certificate) => {
            tls::relay(client, upstream, &device, (certificate, &link.trust), accepted, reporters).await;
        }
        StreamCarrier::Raw | StreamCarrier::Telnet | StreamCarrier::Serial(_) => {
            let reporter = reporters.open(Map::new());
            relay::relay(client, upstream, reporter).await;
        }
        StreamCarrier::Ssh(identity) => {
            ssh::relay(client, upstream, (identity, link.trust), accepted, reporters).await;
        }
    }
}
