//! An HTTP client that sends one request after another on a single connection.

use std::time::Duration;

use fencelab_link::{LinkTarget, ReadResult, StreamLink, StreamTransport};
use fencelab_wire::{
    Secret,
    http::{Request, Response, ResponseParser},
};

use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep, FailureCode, link_failure},
    uri::{self, LinkDestination},
};

/// The maximum number of requests in a chain of redirects.
const REDIRECTS: usize = 5;

/// The pause before a retry, if a device gave no answer or is not ready.
const BACK_OFF: Duration = Duration::from_millis(500);

/// An HTTP client for one server and one user.
pub(crate) struct HttpClient {
    pub(crate) target: LinkTarget,
    transport: StreamTransport,
    /// The value of the header field `Authorization`.
    authorization: Secret,
    /// Returns whether the explanation of a refusal shows that it is transient.
    is_transient_refusal: fn(&str) -> bool,
    open: Option<HttpConnection>,
}

/// An open connection to the server.
struct HttpConnection {
    stream: Box<dyn StreamLink>,
    answers: ResponseParser,
}

impl HttpClient {
    /// Creates a client that logs in with this name and password (RFC 7617), without connecting yet.
    /// `is_transient_refusal` classifies the explanation of a refusal.
    pub(crate) fn new(
        target: LinkTarget,
        transport: StreamTransport,
        (user, password): (&str, &Secret),
        is_transient_refusal: fn(&str) -> bool,
    ) -> Self {
        let login = [user.as_bytes(), b":", password.expose()].concat();
        let authorization = format!("Basic {}", data_encoding::BASE64.encode(&login));
        Self {
            target,
            transport,
            authorization: Secret::from(authorization.as_str()),
            is_transient_refusal,
            open: None,
        }
    }

    /// Requests a resource until the device returns it or refuses permanently. A GET changes nothing, so it
    /// is safe to repeat. Redirects are followed only to paths that `may_redirect` accepts. Returns the final
    /// path and its answer.
    pub(crate) fn get(
        &mut self,
        context: &mut RunContext<'_>,
        uri: &str,
        may_redirect: &dyn Fn(&str) -> bool,
        until: Duration,
    ) -> Result<(String, Response), AgentFailure> {
        loop {
            let failure = match self.ask(context, Request::new("GET", uri), may_redirect, until) {
                // Some devices send empty answers for a moment after an order.
                Ok((_, response)) if response.body.trim_ascii().is_empty() => {
                    AgentFailure::transient(FailedStep::Parse, format!("GET {uri}: the answer is empty"))
                }
                Ok(answer) => return Ok(answer),
                Err(failure) => failure,
            };
            let wake = context.now().saturating_add(BACK_OFF);
            if !context.may_retry(&failure) || wake >= until {
                return Err(failure);
            }
            context.info(&format!("{failure}; asking again"));
            context.sleep_until(wake);
        }
    }

    /// Sends an order once. If it is not answered, the caller must find out whether it has arrived. Redirects
    /// are followed only to paths that `may_redirect` accepts.
    pub(crate) fn post(
        &mut self,
        context: &mut RunContext<'_>,
        uri: &str,
        body: &str,
        may_redirect: &dyn Fn(&str) -> bool,
        until: Duration,
    ) -> Result<(), AgentFailure> {
        // The device may have closed an idle connection, and would then leave the order unanswered.
        self.open = None;
        let mut request = Request::new("POST", uri).with_header("Content-Type", "application/json");
        request.body = body.as_bytes().to_vec();
        self.ask(context, request, may_redirect, until).map(drop)
    }

    /// Sends a request, and follows redirects within the device. The caller interprets the content of a
    /// successful answer.
    fn ask(
        &mut self,
        context: &mut RunContext<'_>,
        mut request: Request,
        may_redirect: &dyn Fn(&str) -> bool,
        until: Duration,
    ) -> Result<(String, Response), AgentFailure> {
        let authorization = String::from_utf8_lossy(self.authorization.expose()).into_owned();
        request = request
            .with_header("Host", self.target.to_string())
            .with_header("Authorization", authorization)
            .with_header("Accept", "application/json")
            // Some Redfish services refuse a request without it.
            .with_header("OData-Version", "4.0")
            .with_header("User-Agent", concat!("fence-agents/", env!("CARGO_PKG_VERSION")));
        for _ in 0..REDIRECTS {
            let request_line = format!("{} {}", request.method, request.target);
            context.debug(&format!("{}: {request_line}", self.target));
            let response = self.exchange(context, &request, until).map_err(|failure| {
                let message = format!("{request_line}: {}", failure.message);
                AgentFailure { message, ..failure }
            })?;
            context.debug(&format!("{request_line}: status {}", response.status));
            match response.status {
                // The command was accepted, and its result can be read elsewhere (RFC 9110 §15.4.4).
                303 if request.method == "POST" => return Ok((request.target, response)),
                301..=303 | 307 | 308 => {}
                status => {
                    let checked = self.check_status(&request_line, response);
                    let checked =
                        checked.map_err(|failure| failure.with_code(FailureCode::HttpStatus(status)));
                    return Ok((request.target, checked?));
                }
            }
            let Some(location) = response.headers.get("location").filter(|location| !location.is_empty())
            else {
                return Err(AgentFailure::permanent(
                    FailedStep::Parse,
                    format!("{request_line}: the device redirected the request without giving an address"),
                ));
            };
            request.target = match uri::resolve(&self.target, &request.target, location) {
                LinkDestination::Own(path) if may_redirect(&path) => path,
                // A device that only adds a slash may use a name of its own that the agent does not know.
                LinkDestination::Foreign(path)
                    if path != request.target && uri::is_same(&path, &request.target) =>
                {
                    path
                }
                _ => {
                    let message = format!(
                        "{request_line}: redirected to {location:?}, which may belong to another machine; if that is the right machine, give its address in the options"
                    );
                    return Err(AgentFailure::permanent(FailedStep::Parse, message));
                }
            };
        }
        Err(AgentFailure::permanent(
            FailedStep::Command,
            format!("{}: the request was redirected {REDIRECTS} times", request.target),
        ))
    }

    /// Sends one request, and returns its answer.
    fn exchange(
        &mut self,
        context: &mut RunContext<'_>,
        request: &Request,
        until: Duration,
    ) -> Result<Response, AgentFailure> {
        let mut connection = match self.open.take() {
            Some(connection) => connection,
            None => {
                let until = until.min(context.until(context.timing.login()));
                let stream = context.stream(&self.target, &self.transport, until);
                let stream = stream.map_err(|error| link_failure(&error))?;
                HttpConnection { stream, answers: ResponseParser::default() }
            }
        };
        let limit = context.timing.login().saturating_add(context.timing.shell());
        let until = until.min(context.until(limit));
        connection.stream.send(&request.to_bytes()).map_err(|error| link_failure(&error))?;
        loop {
            let answer = connection.answers.take(&request.method);
            let answer = answer.map_err(|refused| AgentFailure::transient(FailedStep::Parse, refused.why))?;
            if let Some(response) = answer {
                // Unrequested bytes would be taken for the answer to the next request.
                if !response.is_last() && connection.answers.is_silent() {
                    self.open = Some(connection);
                }
                return Ok(response);
            }
            match connection.stream.receive(until).map_err(|error| link_failure(&error))? {
                ReadResult::Bytes(bytes) => connection.answers.feed(&bytes),
                ReadResult::Silence => {
                    let failure = AgentFailure::transient(FailedStep::Command, "no answer in time");
                    return Err(failure.with_code(FailureCode::Silence));
                }
                ReadResult::End => {
                    return match connection.answers.take_last() {
                        // A refusal is clear without its explanation.
                        Some((response, is_whole)) if is_whole || response.status >= 300 => Ok(response),
                        Some(_) => Err(AgentFailure::transient(
                            FailedStep::Command,
                            "the device closed the connection in the middle of its answer",
                        )),
                        None => Err(AgentFailure::transient(
                            FailedStep::Command,
                            "the device closed the connection without an answer",
                        )),
                    };
                }
            }
        }
    }

    /// Converts a status that is not a success to a failure.
    fn check_status(&self, request_line: &str, response: Response) -> Result<Response, AgentFailure> {
        match response.status {
            200..=299 => Ok(response),
            401 => {
                let message =
                    format!("{request_line}: the device rejected the user name or password (status 401)");
                Err(AgentFailure::permanent(FailedStep::Login, message))
            }
            // The device is busy, is starting, or has to finish something first.
            408 | 409 | 423 | 425 | 429 | 500 | 502..=504 => Err(AgentFailure::transient(
                FailedStep::Command,
                format!("{request_line}: {}", reason(&response)),
            )),
            _ if (self.is_transient_refusal)(&String::from_utf8_lossy(&response.body)) => {
                Err(AgentFailure::transient(
                    FailedStep::Command,
                    format!("{request_line}: {}", reason(&response)),
                ))
            }
            _ => Err(AgentFailure::permanent(
                FailedStep::Command,
                format!("{request_line}: {}", reason(&response)),
            )),
        }
    }
}

/// Returns the explanation in the body of a refusal.
fn reason(response: &Response) -> String {
    /// The maximum length of an explanation in a message.
    const LENGTH_MAX: usize = 300;
    let text = String::from_utf8_lossy(&response.body);
    let text: String =
        text.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(LENGTH_MAX).collect();
    let status = response.status;
    if text.is_empty() { format!("status {status}") } else { format!("status {status}: {text}") }
}
