//! An HTTP proxy that lets a device answer for the hosts of its `[sandbox]`. It refuses all other hosts, and never opens a
//! connection.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use fencelab_base::address::split_port;
use fencelab_devices::spec::SandboxSpec;
use fencelab_wire::http::{Request, RequestParser, Response};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::{JoinHandle, JoinSet};

use crate::endpoint::BoundEndpoint;
use crate::network::Network;
use crate::security::EndpointSecurity;
use crate::stream::{self, StreamPump};
use crate::tls::{self, HANDSHAKE_RECORD};

/// The size of one read.
const READ_SIZE: usize = 4096;
/// The address from which the device sees the proxy's clients come. One that connects directly may have the same port.
const CLIENT_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);

/// A proxy in front of one endpoint. Dropping it closes its socket.
#[derive(Debug)]
pub struct EmulatedProxy {
    /// The address on which it listens.
    pub address: SocketAddr,
    task: JoinHandle<()>,
}

impl EmulatedProxy {
    /// Listens on a free port at the address of `endpoint`. Needs a tokio runtime.
    ///
    /// # Errors
    /// The socket cannot be bound, or the endpoint takes no plain or TLS connections.
    pub fn start(
        network: &Network,
        endpoint: &BoundEndpoint,
        sandbox: &SandboxSpec,
        security: &EndpointSecurity,
    ) -> io::Result<Self> {
        let pump =
            endpoint.pump.clone().ok_or_else(|| io::Error::other("this endpoint cannot have a proxy"))?;
        let (address, listener) = stream::open(network, SocketAddr::new(endpoint.address.ip(), 0))?;
        let (sandbox, device) = (sandbox.clone(), endpoint.address);
        let route = Arc::new(ProxyRoute { pump, sandbox, device, security: security.clone() });
        let task = tokio::spawn(async move {
            let mut connections = JoinSet::new();
            let on_connection = |stream, peer: SocketAddr| {
                connections.spawn(Arc::clone(&route).converse(stream, (CLIENT_ADDRESS, peer.port()).into()));
                while connections.try_join_next().is_some() {}
            };
            stream::accept(&listener, on_connection).await;
        });
        Ok(Self { address, task })
    }
}

impl Drop for EmulatedProxy {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// What the proxy does with one request.
#[derive(Debug, Eq, PartialEq)]
enum ProxyAction {
    /// The device takes over the connection, under this name.
    Tunnel(String),
    /// The device gets these bytes.
    Pass(Vec<u8>),
    /// The connection ends with this status.
    Refuse(u16),
}

/// Decides about a request (RFC 9112, 3.2.2 and 3.2.3). The address of the device counts as one of its hosts.
fn decide(mut request: Request, sandbox: &SandboxSpec, device: SocketAddr) -> ProxyAction {
    let is_tunnel = request.method == "CONNECT";
    let target = std::mem::take(&mut request.target);
    let url = target.strip_prefix("http://").or_else(|| target.strip_prefix("https://"));
    let Some(url) = (if is_tunnel { Some(target.as_str()) } else { url }) else {
        return ProxyAction::Refuse(400);
    };
    let (authority, path) = url.split_at(url.find(['/', '?']).unwrap_or(url.len()));
    let (host, port) = split_port(authority).unwrap_or((authority, None));
    let is_device = host.parse() == Ok(device.ip()) && port.is_none_or(|port| port == device.port());
    if !is_device && !sandbox.has_host(host) {
        tracing::debug!(host, "the emulated proxy has refused a host");
        return ProxyAction::Refuse(403);
    }
    if is_tunnel {
        return ProxyAction::Tunnel(host.to_owned());
    }
    request.target = if path.starts_with('/') { path.to_owned() } else { format!("/{path}") };
    // The parser has read all the content already, and joined its chunks.
    for name in ["proxy-connection", "proxy-authorization", "transfer-encoding", "expect"] {
        request.headers.remove(name);
    }
    if request.headers.get("host").is_none() {
        request.headers.push("Host", authority);
    }
    ProxyAction::Pass(request.to_bytes())
}

/// What all connections of a proxy share.
struct ProxyRoute {
    pump: Arc<StreamPump>,
    sandbox: SandboxSpec,
    device: SocketAddr,
    security: EndpointSecurity,
}

impl ProxyRoute {
    /// Serves one connection. The device hears of it only when a request is meant for the device.
    async fn converse(self: Arc<Self>, mut stream: TcpStream, peer: SocketAddr) {
        let _ = stream.set_nodelay(true);
        let mut requests = RequestParser::default();
        let mut buffer = vec![0; READ_SIZE];
        // The device's output, from the first request that is passed to it.
        let mut output = None;
        loop {
            let action = match requests.take() {
                Ok(request) => request.map(|request| decide(request, &self.sandbox, self.device)),
                Err(_) => Some(ProxyAction::Refuse(400)),
            };
            match action {
                Some(ProxyAction::Tunnel(host)) if output.is_none() => {
                    return self.tunnel(stream, peer, &host).await;
                }
                Some(ProxyAction::Tunnel(_)) => break refuse(&mut stream, 400).await,
                Some(ProxyAction::Refuse(status)) => break refuse(&mut stream, status).await,
                Some(ProxyAction::Pass(bytes)) => {
                    output.get_or_insert_with(|| self.pump.connect(peer, None));
                    self.pump.feed(peer, &bytes);
                    continue;
                }
                None => {}
            }
            tokio::select! {
                biased;
                Some(piece) = async { Some(output.as_mut()?.recv().await.unwrap_or_default()) } => {
                    if piece.is_empty() {
                        let _ = stream.shutdown().await;
                        return;
                    }
                    if stream.write_all(&piece).await.is_err() {
                        break;
                    }
                }
                read = stream.read(&mut buffer) => match read {
                    Ok(length @ 1..) => requests.feed(&buffer[..length]),
                    _ => break,
                },
            }
        }
        if output.is_some() {
            self.pump.feed(peer, &[]);
        }
    }

    /// Lets the device answer inside a tunnel, with TLS if the client begins with it.
    async fn tunnel(&self, mut stream: TcpStream, peer: SocketAddr, host: &str) {
        let mut first = [0];
        if stream.write_all(b"HTTP/1.1 200 Connection established\r\n\r\n").await.is_err()
            || !matches!(stream.peek(&mut first).await, Ok(1))
        {
            return;
        }
        let pump = Arc::clone(&self.pump);
        if first != [HANDSHAKE_RECORD] {
            return stream::converse(stream, peer, pump, self.pump.connect(peer, None)).await;
        }
        self.security.handshakes.record_attempt();
        match fencelab_wire::tls::acceptor_for_names(&[host], self.security.certificate)
            .and_then(|accept| accept())
        {
            Ok(session) => {
                tls::converse(stream, peer, pump, session, Arc::clone(&self.security.handshakes)).await
            }
            Err(error) => tracing::error!(%error, "the emulated proxy cannot start TLS"),
        }
    }
}

async fn refuse(stream: &mut TcpStream, status: u16) {
    let mut response = Response::new(status).with_header("Connection", "close");
    response.body = b"This emulated proxy answers only for the hosts of its device.\n".to_vec();
    let _ = stream.write_all(&response.to_bytes(false)).await.and(stream.shutdown().await);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_requests_for_the_listed_hosts_reach_the_device() {
        use ProxyAction::{Pass, Refuse, Tunnel};
        let sandbox = SandboxSpec { hosts: vec!["*.example.com".to_owned()], ..SandboxSpec::default() };
        let passed =
            |target: &str| Pass(format!("GET {target} HTTP/1.1\r\nHost: a.example.com\r\n\r\n").into());
        for (method, target, action) in [
            ("CONNECT", "a.example.com:443", Tunnel("a.example.com".to_owned())),
            ("CONNECT", "example.org:443", Refuse(403)),
            ("GET", "http://a.example.com/b?c", passed("/b?c")),
            ("GET", "http://a.example.com?c", passed("/?c")),
            ("GET", "http://example.org/a.example.com", Refuse(403)),
            ("GET", "http://a.example.com:80@example.org/", Refuse(403)),
            ("CONNECT", "127.0.0.1:4000", Tunnel("127.0.0.1".to_owned())),
            ("CONNECT", "127.0.0.1:4001", Refuse(403)),
            ("GET", "/b", Refuse(400)),
        ] {
            let request = Request::new(method, target).with_header("Proxy-Connection", "keep-alive");
            assert_eq!(decide(request, &sandbox, ([127, 0, 0, 1], 4000).into()), action, "{target}");
        }
    }
}
