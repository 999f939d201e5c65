//! Lets a client use the recorder as its HTTP proxy (RFC 9112, 3.2.2 and 3.2.3). Only the recorded device is
//! served, and the transcript has the requests as a direct client would send them.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use fencelab_wire::http::relay::{HttpRelay, RelayMode, WebServer, split_target};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::DeviceAddress;
use super::recording::{RefusedServer, ReporterFactory};

/// The answer to a request for another host.
pub(super) const FORBIDDEN: &[u8] =
    b"HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";
const ESTABLISHED: &[u8] = b"HTTP/1.1 200 Connection established\r\n\r\n";
/// The longest head of a request to the proxy.
const HEAD_BYTES: usize = 16_384;
/// A first line that arrives in pieces is looked at again after this pause, at most [`LINE_TRIES`] times.
const LINE_PAUSE: Duration = Duration::from_millis(10);
const LINE_TRIES: usize = 200;

/// The way from one client to the device.
pub(super) struct WebRoute<'a> {
    device: &'a DeviceAddress,
    /// Where the client has reached the recorder.
    local: SocketAddr,
    is_tls: bool,
    /// Whether the client has asked the recorder, as its proxy, for the device.
    is_proxied: bool,
}

impl<'a> WebRoute<'a> {
    /// Returns the route of a client that takes the recorder for the device, or `None` if it has gone.
    pub(super) fn direct(client: &TcpStream, device: &'a DeviceAddress, is_tls: bool) -> Option<Self> {
        Some(Self { device, local: client.local_addr().ok()?, is_tls, is_proxied: false })
    }

    /// Looks at a client's first request, and answers a `CONNECT`. Returns `None` if the client is refused.
    pub(super) async fn accept(
        client: &mut TcpStream,
        device: &'a DeviceAddress,
        is_tls: bool,
        reporters: &ReporterFactory,
    ) -> Option<Self> {
        let route = Self::direct(client, device, is_tls)?;
        let line = peek_line(client).await.unwrap_or_default();
        let Some(target) = ProxyTarget::parse(&line) else { return Some(route) };

        let is_tunnel = target.path.is_none();
        let is_served = route.serves(&target) && (is_tunnel || !is_tls);
        if is_tunnel || !is_served {
            skip_head(client).await?;
        }
        if !is_served {
            reporters.refuse_server(target.refusal());
            let _ = client.write_all(FORBIDDEN).await;
            return None;
        }
        if is_tunnel {
            client.write_all(ESTABLISHED).await.ok()?;
        }
        Some(Self { is_proxied: route.is_device(&target), ..route })
    }

    /// Returns the address at which the client has reached the recorder.
    pub(super) fn local_address(&self) -> IpAddr {
        self.local.ip()
    }

    /// Returns the names and addresses for the recorder's certificate.
    pub(super) fn names(&self) -> Vec<String> {
        let addresses = self.device_addresses().chain([self.local.ip()]).map(|address| address.to_string());
        addresses.chain(self.device.name.clone()).collect()
    }

    pub(super) fn new_relay(&self) -> HttpRelay {
        let device = match &self.device.name {
            Some(name) => WebServer::new(self.is_tls, name, self.device.socket.port()),
            None => WebServer::from_address(self.is_tls, self.device.socket),
        };
        let device = device.with_addresses(self.device_addresses());

        // In a sandbox, the device's own name and port lead to the recorder, so links can keep them.
        let is_inside = self.local.ip().is_loopback() || self.local.ip() == self.device.socket.ip();
        let has_device_port = is_inside && self.local.port() == self.device.socket.port();
        let recorder = if self.is_proxied || has_device_port || self.device.is_redirected {
            device.clone().with_addresses([self.local.ip()])
        } else {
            WebServer::from_address(self.is_tls, self.local)
        };
        HttpRelay::new(device, recorder, RelayMode::Observe)
    }

    /// Returns a request without what is meant for a proxy. A client may use one connection for several
    /// hosts, so each request is checked. The error is about another host.
    pub(super) fn direct_request(&self, request: Vec<u8>) -> Result<Vec<u8>, RefusedServer> {
        let mut lines = request.split_inclusive(|byte| *byte == b'\n');
        let mut direct = lines.next().unwrap_or_default().to_vec();
        let target = ProxyTarget::parse(&direct);
        if let Some(other) = target.as_ref().filter(|target| !self.serves(target)) {
            return Err(other.refusal());
        }
        if !self.is_proxied && target.is_none() {
            return Ok(request);
        }

        if let Some(ProxyTarget { text, path: Some(path), .. }) = target {
            direct = String::from_utf8_lossy(&direct).replacen(&text, &path, 1).into_bytes();
        }
        let mut is_head = true;
        for line in lines {
            is_head &= !line.trim_ascii().is_empty();
            if !(is_head && line.to_ascii_lowercase().starts_with(b"proxy-")) {
                direct.extend(line);
            }
        }
        Ok(direct)
    }

    fn device_addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.device.others.iter().copied().chain([self.device.socket.ip()])
    }

    fn serves(&self, target: &ProxyTarget) -> bool {
        self.is_device(target) || target.is_at(self.local.ip(), self.local.port())
    }

    fn is_device(&self, target: &ProxyTarget) -> bool {
        let port = self.device.socket.port();
        self.device.name.as_ref().is_some_and(|name| target.is_named(name, port))
            || self.device_addresses().any(|address| target.is_at(address, port))
    }
}

/// The server that a request to a proxy is meant for.
struct ProxyTarget {
    /// The target as the client wrote it.
    text: String,
    /// It is `None` if the host is malformed.
    server: Option<WebServer>,
    is_tls: bool,
    /// The target for a direct request. `CONNECT` has none.
    path: Option<String>,
}

impl ProxyTarget {
    /// Reads a request line. Returns `None` if it names no server.
    fn parse(line: &[u8]) -> Option<Self> {
        let line = String::from_utf8_lossy(line);
        let mut words = line.split_whitespace();
        let (method, text) = (words.next()?, words.next()?);
        let (authority, path) = match split_target(text) {
            Some((authority, path)) => (authority, Some(path)),
            None if method == "CONNECT" => (text, None),
            None => return None,
        };

        let is_tls = !text.to_ascii_lowercase().starts_with("http://");
        let without_login = authority.rsplit('@').next()?.to_ascii_lowercase();
        Some(Self { text: text.to_owned(), server: WebServer::parse(is_tls, &without_login), is_tls, path })
    }

    fn is_named(&self, host: &str, port: u16) -> bool {
        self.server == Some(WebServer::new(self.is_tls, &host.to_ascii_lowercase(), port))
    }

    fn is_at(&self, address: IpAddr, port: u16) -> bool {
        let is_localhost = address == Ipv4Addr::LOCALHOST || address == Ipv6Addr::LOCALHOST;
        self.is_named(&address.to_string(), port) || is_localhost && self.is_named("localhost", port)
    }

    /// Describes it without the path, which may hold a secret.
    fn refusal(&self) -> RefusedServer {
        let Some(server) = &self.server else {
            let warning = "a request for a malformed host was refused".to_owned();
            return RefusedServer { name: "a malformed host".to_owned(), warning };
        };
        let scheme = if self.is_tls { "https" } else { "http" };
        let host = server.authority();
        let name = format!("{scheme}://{host}");
        let warning = format!(
            "a request for {name} was refused; if that is the device, use `--link {scheme} --device {host}`"
        );
        RefusedServer { name, warning }
    }
}

/// Returns the first line of a request, and leaves it in the socket. TLS and other protocols have none.
async fn peek_line(client: &TcpStream) -> Option<Vec<u8>> {
    let mut buffer = vec![0; HEAD_BYTES];
    for _ in 0..LINE_TRIES {
        let length = client.peek(&mut buffer).await.ok()?;
        let line = buffer.get(..length)?.split_inclusive(|byte| *byte == b'\n').next()?;
        if !line.first()?.is_ascii_uppercase() {
            return None;
        }
        if line.ends_with(b"\n") || length == HEAD_BYTES {
            return Some(line.to_vec());
        }
        tokio::time::sleep(LINE_PAUSE).await;
    }
    None
}

/// Reads the head of a request byte by byte, because what follows belongs to the tunnel.
async fn skip_head(client: &mut TcpStream) -> Option<()> {
    let mut head = Vec::new();
    while head.len() < HEAD_BYTES {
        head.push(client.read_u8().await.ok()?);
        if head.ends_with(b"\n\r\n") || head.ends_with(b"\n\n") {
            return Some(());
        }
    }
    None
}
