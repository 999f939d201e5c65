//! Recorded HTTP exchanges, and a client that sends them to a device again in virtual time.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use data_encoding::BASE64;
use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::http::relay::{WebServer, make_relative, move_links};
use fencelab_wire::http::{Headers, Request, Response, ResponseParser};

use super::login::with_lab_login;
use super::masks;
use crate::NamedTranscript;
use crate::story::EvidenceLine;
use fencelab_devices::Plug;
use fencelab_devices::protocol::http::replay::script::HttpScript;
use fencelab_devices::spec::FaceTransport;
use fencelab_devices::{Credentials, Device, HttpFace};

/// A client waits this long for an answer.
const PATIENCE: Duration = Duration::from_secs(5);

/// The name by which the client calls an emulated device. No real one has it (RFC 2606).
pub const OWN_HOST: &str = "device.invalid";

fn own_site(is_tls: bool) -> WebServer {
    WebServer::new(is_tls, OWN_HOST, if is_tls { 443 } else { 80 })
}

/// Returns a content in which the links to [`OWN_HOST`] are paths. A description may write them in either way.
pub fn with_relative_links(content: &[u8]) -> String {
    String::from_utf8_lossy(&make_relative(content, &own_site(true))).into_owned()
}

/// The complete HTTP exchanges of one transcript.
pub struct HttpRecording {
    /// The exchanges, in the order of their requests.
    pub exchanges: Vec<ParsedExchange>,
    /// The number of requests without a complete answer, or with masked content.
    pub missing: usize,
}

/// A recorded HTTP request and its response, both parsed.
#[derive(Clone)]
pub struct ParsedExchange {
    /// The line of its request.
    pub place: EvidenceLine,
    /// When it was recorded.
    pub at: Duration,
    /// What the client sent.
    pub request: Request,
    /// What the device answered.
    pub response: Response,
}

impl HttpRecording {
    /// Turns the device's links to itself into paths, because an emulated device has another address.
    pub fn from_transcript(named: &NamedTranscript) -> Self {
        Self::read(named, |text, site, _| make_relative(text, site))
    }

    /// Keeps these links absolute, as many clients need them, and makes them lead to [`OWN_HOST`].
    pub fn with_absolute_links(named: &NamedTranscript) -> Self {
        Self::read(named, |text, site, is_tls| move_links(text, site, &own_site(is_tls)))
    }

    fn read(named: &NamedTranscript, change_links: fn(&[u8], &WebServer, bool) -> Vec<u8>) -> Self {
        let is_tls = named.transcript.header.link.transport == FaceTransport::Tls.name();
        let file: Arc<str> = named.name.as_str().into();
        let exchanges = HttpScript::from_transcript(&named.transcript).exchanges;
        let count = exchanges.len();
        let parsed: Vec<ParsedExchange> = exchanges
            .iter()
            .filter_map(|exchange| {
                let (request, mut response) = exchange.parts()?;
                if let Some(site) = exchange.site(is_tls) {
                    change_texts(&mut response, |text| change_links(text, &site, is_tls));
                }
                let place = EvidenceLine { file: Arc::clone(&file), line: exchange.line };
                Some(ParsedExchange { place, at: exchange.at, request, response })
            })
            .collect();
        Self { missing: count - parsed.len(), exchanges: parsed }
    }
}

/// Changes the content and the value of each header field.
pub fn change_texts(response: &mut Response, change: impl Fn(&[u8]) -> Vec<u8>) {
    response.headers = changed_headers(&response.headers, &change);
    response.body = change(&response.body);
}

/// Changes the target, the content and the value of each header field.
pub fn change_request(request: &mut Request, change: impl Fn(&[u8]) -> Vec<u8>) {
    request.target = String::from_utf8_lossy(&change(request.target.as_bytes())).into_owned();
    request.headers = changed_headers(&request.headers, &change);
    request.body = change(&request.body);
}

fn changed_headers(headers: &Headers, change: impl Fn(&[u8]) -> Vec<u8>) -> Headers {
    let mut changed = Headers::default();
    for (name, value) in headers.iter() {
        changed.push(name, String::from_utf8_lossy(&change(value.as_bytes())));
    }
    changed
}

/// Replaces a text in bytes, unless they are binary.
pub fn replace(bytes: &[u8], from: &str, to: &str) -> Vec<u8> {
    std::str::from_utf8(bytes).map_or_else(|_| bytes.to_vec(), |text| text.replace(from, to).into_bytes())
}

/// An HTTP client of an emulated device, in virtual time.
pub struct HttpReplayClient {
    /// The emulated device.
    pub device: Device,
    /// The index of the HTTP endpoint.
    index: usize,
    request_count: u16,
    /// Whether the device takes the login in the recorded way. Any other device gets HTTP Basic.
    repeats_login: bool,
    /// The token of the last login.
    token: Option<String>,
}

impl HttpReplayClient {
    /// Returns a client of this device.
    pub fn new(device: Device, index: usize) -> Self {
        let repeats_login = device
            .spec()
            .endpoint::<HttpFace>()
            .is_some_and(|(at, face)| at == index && face.has_learnt_login());
        Self { device, index, request_count: 0, repeats_login, token: None }
    }

    /// Returns whether a plug is switching, so that its state depends on the timing.
    pub fn is_turning(&self) -> bool {
        self.device.plant().plugs().iter().any(Plug::is_turning)
    }

    /// Sends a recorded request at its recorded time.
    pub fn ask(&mut self, exchange: &ParsedExchange) -> Option<Response> {
        self.ask_instead(exchange, &exchange.request)
    }

    /// Sends a request in place of a recorded one. A token in the answer is kept, and masked as recorded.
    pub fn ask_instead(&mut self, exchange: &ParsedExchange, request: &Request) -> Option<Response> {
        let mut response = self.send(exchange.at, request)?;
        if self.repeats_login
            && let Some(token) = masks::issued_token(&exchange.response, &response)
        {
            change_texts(&mut response, |text| replace(text, &token, PLACEHOLDER));
            self.token = Some(token);
        }
        Some(response)
    }

    /// Returns a request with the lab's login in place of the recorded one.
    fn with_login(&self, recorded: &Request) -> Request {
        let Credentials { user, password, .. } = Credentials::default();
        let mut request = recorded.clone();
        request.target = String::from_utf8_lossy(&with_lab_login(recorded.target.as_bytes())).into_owned();
        request.body = with_lab_login(&recorded.body);

        if self.repeats_login {
            let secret = self.token.as_ref().unwrap_or(&password);
            change_request(&mut request, |text| replace(text, PLACEHOLDER, secret));
            let scheme = recorded.headers.get("authorization").unwrap_or_default().to_ascii_lowercase();
            if !scheme.starts_with("basic") && !scheme.starts_with("digest") {
                return request;
            }
        }

        for name in ["Authorization", "X-Auth-Token", "Cookie"] {
            request.headers.remove(name);
        }
        let login = BASE64.encode(format!("{user}:{password}").as_bytes());
        request.with_header("Authorization", format!("Basic {login}"))
    }

    /// Sends a request as the lab's user, over a new connection.
    pub fn send(&mut self, at: Duration, recorded: &Request) -> Option<Response> {
        self.request_count = self.request_count.wrapping_add(1);
        let peer = SocketAddr::from(([192, 0, 2, 1], self.request_count));
        let mut request = self.with_login(recorded);
        for name in ["Connection", "Expect", "Host", "Content-Length", "Transfer-Encoding"] {
            request.headers.remove(name);
        }
        request.headers.push("Host", OWN_HOST);
        request.headers.push("Connection", "close");

        self.device.connect(at, self.index, peer, None);
        self.device.handle(at, self.index, peer, &request.to_bytes());
        let mut now = at;
        let mut responses = ResponseParser::default();
        loop {
            for output in self.device.take_output_for(now, self.index) {
                responses.feed(&output.bytes);
            }
            if let Ok(Some(response)) = responses.take(&request.method) {
                return Some(response);
            }
            now =
                self.device.next_wake_for(self.index).filter(|wake| *wake > now && *wake <= at + PATIENCE)?;
        }
    }
}
