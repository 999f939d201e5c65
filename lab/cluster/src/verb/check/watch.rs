//! Shows `fencelab check --probe` the HTTP traffic of an installed agent. The transcript stays in memory.
//!
//! The agent keeps its options, and gets the recorder as its HTTP proxy. An agent that ignores the proxy still
//! reaches its own device. An agent that verifies certificates refuses the recorder's certificate, so its password
//! never travels over a connection that was not verified.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, ToSocketAddrs};
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use fencelab_check::{AgentAnswer, HttpExchange, WatchedAnswer, WebServer};
use fencelab_recorder::link::web;
use fencelab_recorder::proxy::DeviceAddress;
use fencelab_recorder::{RecordingProxy, RedactingWriter};
use fencelab_transcript::{DeviceIdentity, EventKind, MessageBody, Side, TranscriptHeader, TranscriptReader};
use fencelab_wire::http::{RequestParser, ResponseParser};

use super::contact;

/// The size at which a transcript stops growing.
const TRANSCRIPT_BYTES_MAX: usize = 32 << 20;

/// A recorder on loopback that relays to one web server.
pub(super) struct WireWatcher {
    proxy: RecordingProxy,
    variable: &'static str,
    transcript: MemoryFile,
}

impl WireWatcher {
    /// Returns `None` if the server accepts no connection, or if the recorder cannot start.
    pub(super) fn start(server: &WebServer) -> Option<Self> {
        let addresses = Vec::from_iter((server.host.as_str(), server.port).to_socket_addrs().ok()?);
        let device = DeviceAddress {
            socket: *addresses.iter().find(|address| contact::connect(**address).is_ok())?,
            name: server.host.parse::<IpAddr>().is_err().then(|| server.host.clone()),
            others: addresses.iter().map(SocketAddr::ip).collect(),
            is_redirected: false,
        };
        let (protocol, variable) =
            if server.uses_tls { (&web::HTTPS, "https_proxy") } else { (&web::HTTP, "http_proxy") };
        let link = web::link(protocol, &[]);

        let transcript = MemoryFile::default();
        let header = TranscriptHeader::new(DeviceIdentity::new("unknown", "unknown"), link.info(None));
        let writer =
            RedactingWriter::from_writer(Box::new(transcript.clone()), header, link.secrets().clone())
                .ok()?;
        let proxy = RecordingProxy::start((Ipv4Addr::LOCALHOST, 0).into(), device, link, writer).ok()?;
        Some(Self { proxy, variable, transcript })
    }

    /// Returns the environment variable that leads an agent to the recorder.
    pub(super) fn proxy_variable(&self) -> (&'static str, String) {
        (self.variable, format!("http://{}", self.proxy.location()))
    }

    /// Stops the recorder, and adds what it has seen to the answer of the agent.
    pub(super) fn finish(self, answer: AgentAnswer) -> WatchedAnswer {
        self.proxy.settle();
        let summary = self.proxy.finish().ok();
        let exchanges = read_exchanges(&lock(&self.transcript.0));
        let was_hindered = summary.is_none_or(|summary| {
            !summary.refused_servers.is_empty() || summary.clients > 0 && exchanges.is_empty()
        });
        WatchedAnswer { answer, exchanges, was_hindered }
    }
}

#[derive(Clone, Default)]
struct MemoryFile(Arc<Mutex<Vec<u8>>>);

impl Write for MemoryFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut content = lock(&self.0);
        if content.len() < TRANSCRIPT_BYTES_MAX {
            content.extend_from_slice(bytes);
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Both directions of one connection.
#[derive(Default)]
struct Connection {
    requests: RequestParser,
    responses: ResponseParser,
}

/// Returns the requests of a transcript with the status of their responses, one connection after the other.
fn read_exchanges(transcript: &[u8]) -> Vec<HttpExchange> {
    let Ok(mut reader) = TranscriptReader::new("the probe's recording", transcript) else {
        return Vec::new();
    };
    let mut connections = BTreeMap::<u32, Connection>::new();
    while let Some((_, Ok(event))) = reader.next_line() {
        let EventKind::Say { from, body } = event.kind else { continue };
        let bytes = match body {
            MessageBody::Text(text) => text.into_bytes(),
            MessageBody::Hex(bytes) => bytes.to_lossy(),
            MessageBody::Object { .. } => continue,
        };
        let connection = connections.entry(event.session).or_default();
        match from {
            Side::Agent => connection.requests.feed(&bytes),
            Side::Device => connection.responses.feed(&bytes),
        }
    }

    let mut exchanges = Vec::new();
    for Connection { mut requests, mut responses } in connections.into_values() {
        while let Ok(Some(request)) = requests.take() {
            let response = responses.take(&request.method).ok().flatten();
            let response = response.or_else(|| responses.take_last().map(|(response, _)| response));
            exchanges.push(HttpExchange {
                has_credentials: ["authorization", "cookie"]
                    .iter()
                    .any(|name| request.headers.get(name).is_some()),
                method: request.method,
                target: request.target,
                body: request.body,
                status: response.map(|response| response.status),
            });
        }
    }
    exchanges
}
