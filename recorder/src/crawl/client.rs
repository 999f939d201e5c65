//! The HTTP client of a crawl. It has one connection to one device, and asks for one thing at a time.

use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use data_encoding::BASE64;
use fencelab_base::encoding::{decode, find_invalid_line};
use fencelab_link::{LinkError, ReadResult, StreamLink, StreamTransport, World};
use fencelab_wire::http::coding::CodingList;
use fencelab_wire::http::relay::{WebServer, make_relative};
use fencelab_wire::http::{BODY_LIMIT, Request, Response, ResponseParser};
use serde_json::{Value, json};

use super::CrawlSettings;
use super::queue::own_address;
use crate::import::mockup::address::{self, ROOT};
use crate::proxy::{CheckedLink, DeviceAddress};

/// How long a device may take to accept a connection.
const CONNECT_TIME: Duration = Duration::from_secs(10);
/// How long a device may take to answer.
const ANSWER_TIME: Duration = Duration::from_secs(60);
/// How often a wait looks for an interrupt.
const POLL_TIME: Duration = Duration::from_millis(200);
/// The wait after a device has said that it is busy, unless it names one.
const BUSY_TIME: Duration = Duration::from_secs(2);
/// The most requests for one resource, with redirects and repetitions.
const CRAWL_ATTEMPTS_MAX: usize = 5;

/// Why a resource was not read.
#[derive(Debug, thiserror::Error)]
pub(super) enum ReadError {
    #[error("interrupted")]
    Interrupted,
    #[error("the login is refused")]
    Denied,
    /// The device does not answer, or stays busy.
    #[error("{0}")]
    Unanswered(String),
    /// The device has answered with something else.
    #[error("{0}")]
    Unusable(String),
}

impl From<LinkError> for ReadError {
    fn from(error: LinkError) -> Self {
        Self::Unanswered(error.to_string())
    }
}

struct OpenSession {
    token: String,
    /// The URI at which it is closed, if the device has named one.
    uri: Option<String>,
}

pub(super) struct ServiceClient<'a> {
    settings: &'a CrawlSettings,
    world: &'a mut dyn World,
    stop: &'a AtomicBool,
    site: WebServer,
    stream: Option<Box<dyn StreamLink>>,
    session: Option<OpenSession>,
    /// The time before which nothing more is read.
    resting_until: Duration,
    bytes_read: usize,
}

impl<'a> ServiceClient<'a> {
    pub(super) fn new(settings: &'a CrawlSettings, world: &'a mut dyn World, stop: &'a AtomicBool) -> Self {
        let site = WebServer::new(settings.is_tls, &settings.target.host, settings.target.port)
            .with_addresses(settings.address);
        Self {
            settings,
            world,
            stop,
            site,
            stream: None,
            session: None,
            resting_until: Duration::ZERO,
            bytes_read: 0,
        }
    }

    pub(super) fn bytes_read(&self) -> usize {
        self.bytes_read
    }

    pub(super) fn token(&self) -> Option<&str> {
        self.session.as_ref().map(|session| session.token.as_str())
    }

    /// Reads a resource. Its links to the device itself become paths.
    pub(super) fn read(&mut self, uri: &str) -> Result<Value, ReadError> {
        let mut uri = uri.to_owned();
        // The error for when all attempts are used up. Each attempt that is repeated overwrites it.
        let mut failure = ReadError::Interrupted;
        for _ in 0..CRAWL_ATTEMPTS_MAX {
            self.rest()?;
            let start = self.world.now();
            let response = self.exchange(self.request("GET", &uri)?)?;
            let now = self.world.now();
            // A controller is slow when it has other work, so it gets a third of the time for that.
            self.resting_until = now + (now - start) / 2;
            match response.status {
                200 => return self.resource(&response),
                401 => return Err(ReadError::Denied),
                301 | 302 | 303 | 307 | 308 => {
                    uri = self.location(&response).unwrap_or_default();
                    failure = ReadError::Unusable("too many redirects".to_owned());
                }
                429 | 503 => {
                    let seconds =
                        response.headers.get("retry-after").and_then(|text| text.trim().parse().ok());
                    self.resting_until =
                        now + seconds.map_or(BUSY_TIME, Duration::from_secs).min(ANSWER_TIME);
                    failure = ReadError::Unanswered("the device stays busy".to_owned());
                }
                status => return Err(ReadError::Unusable(format!("status {status}"))),
            }
        }
        Err(failure)
    }

    /// Opens a session where the root says.
    pub(super) fn log_in(&mut self, root: &Value) -> Result<(), ReadError> {
        let (user, password) = self.settings.login.as_ref().ok_or(ReadError::Denied)?;
        let usual = format!("{ROOT}/SessionService/Sessions");
        let uri = root.pointer("/Links/Sessions/@odata.id").and_then(Value::as_str).unwrap_or(&usual);
        let mut request = self.session_request("POST", uri)?.with_header("Content-Type", "application/json");
        request.body = json!({"UserName": user, "Password": String::from_utf8_lossy(password.expose())})
            .to_string()
            .into_bytes();
        // On a new connection nothing is repeated, so no second session is opened.
        self.stream = None;
        let response = self.exchange(request)?;
        let token = response
            .headers
            .get("x-auth-token")
            .map(str::trim)
            .filter(|token| !token.contains(char::is_control));
        match (response.status, token) {
            (401, _) => Err(ReadError::Denied),
            (200..300, Some(token)) => {
                let uri = self.location(&response).or_else(|| self.own_address_in(&response));
                self.session = Some(OpenSession { token: token.to_owned(), uri });
                Ok(())
            }
            (status, _) => Err(ReadError::Unusable(format!("status {status} without a token"))),
        }
    }

    /// Closes the session, if there is one.
    pub(super) fn log_out(&mut self) -> Result<(), ReadError> {
        let Some(session) = &self.session else { return Ok(()) };
        let request = self.session_request("DELETE", session.uri.as_deref().unwrap_or_default())?;
        match self.exchange(request)?.status {
            200..300 => Ok(()),
            status => Err(ReadError::Unusable(format!("status {status}"))),
        }
    }

    /// Returns a request that changes something. Whatever the device names, it can only be about sessions.
    fn session_request(&self, method: &str, uri: &str) -> Result<Request, ReadError> {
        let address = address::folded(&own_address(uri).unwrap_or_default());
        // A login is posted to the collection of sessions, and a logout deletes one of its members.
        let segments_after_collection = if method == "DELETE" { 1 } else { 0 };
        if address.rsplit('/').nth(segments_after_collection) != Some("sessions") {
            return Err(ReadError::Unusable(
                "the device returned an address outside its collection of sessions".to_owned(),
            ));
        }
        self.request(method, uri)
    }

    fn request(&self, method: &str, uri: &str) -> Result<Request, ReadError> {
        if own_address(uri).is_none() {
            return Err(ReadError::Unusable("the link points outside the Redfish service".to_owned()));
        }
        let escaped = |byte: u8| {
            if byte.is_ascii_graphic() { char::from(byte).to_string() } else { format!("%{byte:02X}") }
        };
        let request = Request::new(method, uri.bytes().map(escaped).collect::<String>())
            .with_header("Host", self.site.authority())
            .with_header("Accept", "application/json")
            .with_header("OData-Version", "4.0");
        Ok(match (&self.session, &self.settings.login) {
            (Some(session), _) => request.with_header("X-Auth-Token", &session.token),
            (None, Some((user, password))) if !self.settings.uses_session => {
                let login = BASE64.encode(&[user.as_bytes(), b":", password.expose()].concat());
                request.with_header("Authorization", format!("Basic {login}"))
            }
            (None, _) => request,
        })
    }

    fn location(&self, response: &Response) -> Option<String> {
        String::from_utf8(make_relative(response.headers.get("location")?.trim().as_bytes(), &self.site)).ok()
    }

    /// Returns the resource in an answer. One with an invalid byte could only be saved with a wrong value.
    fn resource(&mut self, response: &Response) -> Result<Value, ReadError> {
        let content = self.content(response)?;
        let resource = self.parse(&content)?;
        match find_invalid_line(&content) {
            Some(line) => Err(ReadError::Unusable(format!("line {line} has a byte that is not valid UTF-8"))),
            None => Ok(resource),
        }
    }

    /// Returns the address that an answer gives itself. Its other values do not matter.
    fn own_address_in(&mut self, response: &Response) -> Option<String> {
        let content = self.content(response).ok()?;
        address::of_value(&self.parse(&content).ok()?)
    }

    fn content(&mut self, response: &Response) -> Result<Vec<u8>, ReadError> {
        let content = CodingList::from_headers(&response.headers)
            .and_then(|codings| codings.decode(&response.body, BODY_LIMIT));
        let content = content.map_err(|error| ReadError::Unusable(error.to_string()))?;
        self.bytes_read += content.len();
        Ok(content)
    }

    fn parse(&self, content: &[u8]) -> Result<Value, ReadError> {
        let text = make_relative(decode(content).as_bytes(), &self.site);
        serde_json::from_slice(&text)
            .ok()
            .filter(Value::is_object)
            .ok_or_else(|| ReadError::Unusable("the answer is not a JSON object".to_owned()))
    }

    /// Sleeps until `resting_until`, unless the crawl is interrupted.
    fn rest(&mut self) -> Result<(), ReadError> {
        while !self.stop.load(Ordering::Relaxed) {
            match self.resting_until.saturating_sub(self.world.now()) {
                Duration::ZERO => return Ok(()),
                left => self.world.sleep(left.min(POLL_TIME)),
            }
        }
        Err(ReadError::Interrupted)
    }

    /// Sends a request on the open connection, and on a new one if there is none or it has ended.
    fn exchange(&mut self, request: Request) -> Result<Response, ReadError> {
        // A device may close a connection at any time between two requests.
        if let Some(stream) = self.stream.take()
            && let Some(response) = self.exchange_on(stream, &request)?
        {
            return Ok(response);
        }
        let stream = self.connect()?;
        self.exchange_on(stream, &request)?
            .ok_or_else(|| ReadError::Unanswered("the device closed the connection".to_owned()))
    }

    fn connect(&mut self) -> Result<Box<dyn StreamLink>, LinkError> {
        let CrawlSettings { target, address, is_tls, authorities, .. } = self.settings;
        let now = self.world.now();
        if let (true, Some(authorities), Some(address)) = (is_tls, authorities, address) {
            let name = target.host.parse::<IpAddr>().is_err().then(|| target.host.clone());
            let device = DeviceAddress { name, ..SocketAddr::new(*address, target.port).into() };
            return Ok(Box::new(CheckedLink::open(&device, authorities, now)?));
        }
        let transport = if *is_tls {
            StreamTransport::Tls { is_checked: authorities.is_some() }
        } else {
            StreamTransport::Tcp
        };
        self.world.stream(target, &transport, now + CONNECT_TIME)
    }

    /// Sends a request and reads its answer. The connection is kept for the next request if the device leaves it open.
    ///
    /// Returns `None` if the connection ends before the first byte of an answer.
    fn exchange_on(
        &mut self,
        mut stream: Box<dyn StreamLink>,
        request: &Request,
    ) -> Result<Option<Response>, ReadError> {
        if stream.send(&request.to_bytes()).is_err() {
            return Ok(None);
        }
        let until = stream.now() + ANSWER_TIME;
        let mut parser = ResponseParser::default();
        while stream.now() < until {
            // A login or a logout is awaited, or its session would stay open.
            if request.method == "GET" && self.stop.load(Ordering::Relaxed) {
                return Err(ReadError::Interrupted);
            }
            match stream.receive(until.min(stream.now() + POLL_TIME)) {
                Ok(ReadResult::Bytes(bytes)) => parser.feed(&bytes),
                Ok(ReadResult::Silence) => continue,
                Ok(ReadResult::End) | Err(_) if parser.is_silent() => return Ok(None),
                Ok(ReadResult::End) | Err(_) => {
                    return match parser.take_last() {
                        Some((response, is_whole)) if is_whole => Ok(Some(response)),
                        _ => Err(ReadError::Unanswered("the answer is cut off".to_owned())),
                    };
                }
            }
            if let Some(response) =
                parser.take(&request.method).map_err(|error| ReadError::Unusable(error.why.to_owned()))?
            {
                self.stream = (!response.is_last() && parser.is_silent()).then_some(stream);
                return Ok(Some(response));
            }
        }
        Err(ReadError::Unanswered(format!("no answer within {} s", ANSWER_TIME.as_secs())))
    }
}
