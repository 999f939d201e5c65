//! An HTTP client that sends one request after another on a single connection.

use std::time::Duration;

use fencelab_link::{Heard, Stream, Target, Way};
use fencelab_wire::{
    Secret,
    http::{Request, Response, Responses},
};

use crate::{
    context::Context,
    failure::{Failure, Step, unreachable},
    uri::{self, Destination},
};

/// The maximum number of requests in a chain of redirects.
const REDIRECTS: usize = 5;

/// The pause before a retry, if a device gave no answer or is not ready.
const BACK_OFF: Duration = Duration::from_millis(500);

/// An HTTP client for one server and one user.
pub(crate) struct Client {
    pub(crate) target: Target,
    way: Way,
    /// The value of the header field `Authorization`.
    authorization: Secret,
    /// Returns whether the explanation of a refusal shows that it is transient.
    may_pass: fn(&str) -> bool,
    open: Option<Connection>,
}

/// An open connection to the server.
struct Connection {
    stream: Box<dyn Stream>,
    answers: Responses,
}

impl Client {
    /// Creates a client that logs in with this name and password (RFC 7617), without connecting yet.
    /// `may_pass` classifies the explanation of a refusal.
    pub(crate) fn new(
        target: Target,
        way: Way,
        (user, password): (&str, &Secret),
        may_pass: fn(&str) -> bool,
    ) -> Self {
        let login = [user.as_bytes(), b":", password.expose()].concat();
        let authorization = format!("Basic {}", data_encoding::BASE64.encode(&login));
        Self { target, way, authorization: Secret::from(authorization.as_str()), may_pass, open: None }
    }

    /// Requests a resource until the device returns it or refuses permanently. A GET changes nothing, so it
    /// is safe to repeat. Redirects are followed only to paths that `may_redirect` accepts. Returns the final
    /// path and its answer.
    pub(crate) fn get(
        &mut self,
        context: &mut Context<'_>,
        uri: &str,
        may_redirect: &dyn Fn(&str) -> bool,
        until: Duration,
    ) -> Result<(String, Response), Failure> {
        loop {
            let failure = match self.ask(context, Request::new("GET", uri), may_redirect, until) {
                // Some devices send empty answers for a moment after an order.
                Ok((_, response)) if response.body.trim_ascii().is_empty() => {
                    Failure::passing(Step::Parse, format!("GET {uri}: the answer is empty"))
                }
                Ok(answer) => return Ok(answer),
                Err(failure) => failure,
            };
            let wake = context.now().saturating_add(BACK_OFF);
            if !failure.is_passing() || wake >= until || context.cancelled() {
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
        context: &mut Context<'_>,
        uri: &str,
        body: &str,
        may_redirect: &dyn Fn(&str) -> bool,
        until: Duration,
    ) -> Result<(), Failure> {
        // The device may have closed an idle connection, and would then leave the order unanswered.
        self.open = None;
        let mut request = Request::new("POST", uri).with("Content-Type", "application/json");
        request.body = body.as_bytes().to_vec();
        self.ask(context, request, may_redirect, until).map(drop)
    }

    /// Sends a request, and follows redirects within the device. The caller interprets the content of a
    /// successful answer.
    fn ask(
        &mut self,
        context: &mut Context<'_>,
        mut request: Request,
        may_redirect: &dyn Fn(&str) -> bool,
        until: Duration,
    ) -> Result<(String, Response), Failure> {
        let authorization = String::from_utf8_lossy(self.authorization.expose()).into_owned();
        request = request
            .with("Host", self.target.to_string())
            .with("Authorization", authorization)
            .with("Accept", "application/json")
            .with("User-Agent", concat!("fence-agents/", env!("CARGO_PKG_VERSION")));
        for _ in 0..REDIRECTS {
            let what = format!("{} {}", request.method, request.target);
            context.debug(&format!("{}: {what}", self.target));
            let response = self.exchange(context, &request, until).map_err(|failure| {
                let seen = format!("{what}: {}", failure.seen);
                Failure { seen, ..failure }
            })?;
            context.debug(&format!("{what}: status {}", response.status));
            match response.status {
                // The command was accepted, and its result can be read elsewhere (RFC 9110 §15.4.4).
                303 if request.method == "POST" => return Ok((request.target, response)),
                301..=303 | 307 | 308 => {}
                _ => return Ok((request.target, self.judge(&what, response)?)),
            }
            let Some(location) = response.headers.get("location").filter(|location| !location.is_empty())
            else {
                return Err(Failure::lasting(Step::Parse, format!("{what}: sent on to no address")));
            };
            request.target = match uri::resolve(&self.target, &request.target, location) {
                Destination::Own(path) if may_redirect(&path) => path,
                // A device that only adds a slash may use a name of its own that the agent does not know.
                Destination::Foreign(path)
                    if path != request.target && uri::is_same(&path, &request.target) =>
                {
                    path
                }
                _ => {
                    let seen = format!(
                        "{what}: redirected to {location:?}, which may belong to another machine; if that is the one that is meant, give its address in the options"
                    );
                    return Err(Failure::lasting(Step::Parse, seen));
                }
            };
        }
        Err(Failure::lasting(Step::Command, format!("{}: sent on {REDIRECTS} times", request.target)))
    }

    /// Sends one request, and returns its answer.
    fn exchange(
        &mut self,
        context: &mut Context<'_>,
        request: &Request,
        until: Duration,
    ) -> Result<Response, Failure> {
        let mut connection = match self.open.take() {
            Some(connection) => connection,
            None => {
                let until = until.min(context.until(context.timing.login()));
                let stream = context.stream(&self.target, &self.way, until);
                let stream = stream.map_err(|error| unreachable(&error))?;
                Connection { stream, answers: Responses::default() }
            }
        };
        let limit = context.timing.login().saturating_add(context.timing.shell());
        let until = until.min(context.until(limit));
        connection.stream.send(&request.bytes()).map_err(|error| unreachable(&error))?;
        loop {
            let answer = connection.answers.take(&request.method);
            let answer = answer.map_err(|refused| Failure::passing(Step::Parse, refused.why))?;
            if let Some(response) = answer {
                // Unrequested bytes would be taken for the answer to the next request.
                if !response.is_last() && connection.answers.is_silent() {
                    self.open = Some(connection);
                }
                return Ok(response);
            }
            match connection.stream.receive(until).map_err(|error| unreachable(&error))? {
                Heard::Bytes(bytes) => connection.answers.hear(&bytes),
                Heard::Silence => return Err(Failure::passing(Step::Command, "no answer in time")),
                Heard::End => {
                    return match connection.answers.take_last() {
                        // A refusal is clear without its explanation.
                        Some((response, is_whole)) if is_whole || response.status >= 300 => Ok(response),
                        Some(_) => {
                            Err(Failure::passing(Step::Command, "the device hung up while it answered"))
                        }
                        None => Err(Failure::passing(Step::Command, "the device hung up without an answer")),
                    };
                }
            }
        }
    }

    /// Converts a status that is not a success to a failure.
    fn judge(&self, what: &str, response: Response) -> Result<Response, Failure> {
        match response.status {
            200..=299 => Ok(response),
            401 => {
                let seen = format!("{what}: the device does not take this user and password (status 401)");
                Err(Failure::lasting(Step::Login, seen))
            }
            // The device is busy, is starting, or has to finish something first.
            408 | 409 | 423 | 425 | 429 | 500 | 502..=504 => {
                Err(Failure::passing(Step::Command, format!("{what}: {}", reason(&response))))
            }
            _ if (self.may_pass)(&String::from_utf8_lossy(&response.body)) => {
                Err(Failure::passing(Step::Command, format!("{what}: {}", reason(&response))))
            }
            _ => Err(Failure::lasting(Step::Command, format!("{what}: {}", reason(&response)))),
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
