//! Strict replay of HTTP.
//!
//! Each request is compared with the recording by method, target and content, whatever its connection. Header
//! fields are not compared. Recorded users, passwords and tokens are masked and match any value, but a
//! password must be the lab's or a hash. Links to the recorded `Host` lead to the replay.

pub mod script;

use std::net::SocketAddr;
use std::time::Duration;

use data_encoding::BASE64;
use fencelab_secrets::fields::{FieldFinder, SensitiveField, TextSyntax};
use fencelab_secrets::names::NameKind;
use fencelab_secrets::password_forms;
use fencelab_wire::http::relay::{WebServer, move_answers, move_links};
use fencelab_wire::http::{Request, Response};

use self::script::{ClientSecrets, HttpExchange, HttpScript};
use crate::credentials::Credentials;
use crate::face::{FaceContext, FaceReply, LoggedAnswer};
use crate::fault::RequestKind;
use crate::protocol::http::proofs::has_hash;
use crate::protocol::http::server::{HttpEndpoint, HttpHandler};
use crate::replay::marks;
use crate::replay::playback::{FalseState, Interruption, Matcher, Playback, StrayRequest};
use crate::replay::request::Purpose;
use crate::replay::table::ReplaySource;
use crate::replay::volatile::VolatileWords;
use crate::replay::{DivergenceKind, ReplayDivergence, ReplayOutcome, ReplaySupport, Timeline};
use crate::spec::FaceTransport;

/// Returns the replay functions for transcripts with these protocol names.
pub(crate) const fn replay_support(names: &'static [&'static str]) -> ReplaySupport {
    ReplaySupport { names, ..REPLAYED }
}

const REPLAYED: ReplaySupport = ReplaySupport {
    names: &[],
    port: |name| if name == "http" { 80 } else { 443 },
    client: |name| match name {
        "http" => "curl -u {user}:{password} http://{host}:{port}/",
        "https" => "curl -k -u {user}:{password} https://{host}:{port}/",
        _ => "curl -k -u {user}:{password} https://{host}:{port}/redfish/v1/",
    },
    transport: |link| {
        if link.transport == FaceTransport::Tls.name() { FaceTransport::Tls } else { FaceTransport::Tcp }
    },
    has_table: true,
    has_errors: true,
    timeline,
    // The plugs are those that the marks name.
    // The marks of a single server name no plug.
    plugs_at_start: |transcript| marks::plugs_with_default(transcript, Some("system")),
    player: |source, credentials, _| Box::new(HttpEndpoint::new(HttpPlayer::new(source, credentials))),
};

fn timeline(source: ReplaySource<'_>) -> Timeline {
    let script = HttpScript::from_transcript(source.transcript);
    Timeline::new(source, script.exchanges.iter().map(HttpExchange::to_request).collect(), None)
}

/// The handler that replays an HTTP transcript.
#[derive(Debug)]
struct HttpPlayer {
    script: HttpScript,
    credentials: Credentials,
    secrets: ClientSecrets,
    playback: Playback,
    is_tls: bool,
}

impl HttpHandler for HttpPlayer {
    // The recorded device may have answered without it.
    const NEEDS_HOST: bool = false;

    type Call = ();

    fn decode(&self, request: &Request) -> (RequestKind, ()) {
        if self.playback.is_draft() {
            let kind = self.playback.expected_kind(&|index| self.is_same(index, request));
            return (kind.unwrap_or(RequestKind::Other), ());
        }
        // One recording does not say which requests report power, so any request that reads may.
        (if request.method == "GET" { RequestKind::Status } else { RequestKind::Control }, ())
    }

    fn answer(
        &mut self,
        now: Duration,
        _peer: SocketAddr,
        request: &Request,
        (): (),
        context: &mut FaceContext<'_>,
        replies: &mut Vec<FaceReply>,
    ) -> bool {
        let Some(index) = self.find(now, request, context) else {
            let answer = Response::new(501).with_header("Connection", "close").to_bytes(false);
            replies.push(FaceReply::new(answer, Duration::ZERO, RequestKind::Other));
            return true;
        };
        let exchange = &self.script.exchanges[index];
        if !exchange.is_refused()
            && !self.secrets.takes_any
            && !is_let_in(request, &script::content(request), &exchange.content(), &self.credentials)
        {
            let expected = Some((exchange.line, "the lab's login".to_owned()));
            self.playback.note(
                now,
                DivergenceKind::OtherLogin,
                expected,
                "another user or password".to_owned(),
                context,
            );
            let answer = Response::new(401).with_header("Connection", "close").to_bytes(false);
            replies.push(FaceReply::new(answer, Duration::ZERO, RequestKind::Session));
            return true;
        }

        let played = self.playback.play(now, index, context);
        let answer = (!exchange.answer.is_empty()).then(LoggedAnswer::as_recorded);
        played.log(now, 1, format!("{} {}", request.method, request.target), answer, context);
        if let Some(interruption) = &played.interruption {
            if let Interruption::Error(name) = interruption {
                let status = name.trim_start_matches("http-").parse().unwrap_or(500);
                let answer = Response::new(status).with_header("Connection", "close").to_bytes(false);
                replies.push(played.reply(answer, Duration::ZERO));
            }
            return true;
        }

        if !exchange.answer.is_empty() {
            let mut answer = match played.false_state {
                Some(state) => self.false_answer(state, request),
                None => exchange.answer_to(request, self.playback.volatile()),
            };
            if let Some((recorded, replay)) = &exchange.site(self.is_tls).zip(self.own_name(request)) {
                answer = move_answers(&answer, &request.method, recorded, replay);
            }
            replies.push(played.reply(answer, exchange.delay));
        }
        exchange.hangs_up || exchange.ends_with_connection() || request.is_last()
    }

    fn divergences(&self) -> &[ReplayDivergence] {
        self.playback.divergences()
    }

    fn replay_outcome(&self) -> Option<ReplayOutcome> {
        self.playback.outcome()
    }
}

impl HttpPlayer {
    fn new(source: ReplaySource<'_>, credentials: &Credentials) -> Self {
        let transcript = source.transcript;
        Self {
            secrets: ClientSecrets::new(source.login, credentials),
            script: HttpScript::from_transcript(transcript),
            credentials: credentials.clone(),
            playback: Playback::new(timeline(source)),
            is_tls: transcript.header.link.transport == FaceTransport::Tls.name(),
        }
    }

    /// Returns an answer with a false state in its content.
    fn false_answer(&self, state: FalseState, request: &Request) -> Vec<u8> {
        let recorded =
            |index: usize| self.script.exchanges[index].answer_to(request, self.playback.volatile());
        let parsed = |index: usize| script::parse_answer(&recorded(index), &request.method);
        let Some(mut response) = parsed(state.base()) else { return recorded(state.base()) };

        response.body = state.bytes(|index| parsed(index).map(|it| it.body).unwrap_or_default());
        response.headers.remove("content-length");
        response.headers.remove("transfer-encoding");
        response.to_bytes(false)
    }

    /// Returns the name by which the client calls this server.
    fn own_name(&self, request: &Request) -> Option<WebServer> {
        WebServer::parse(self.is_tls, request.headers.get("host")?)
    }

    /// Returns whether a request is the recorded one with this index.
    fn is_same(&self, index: usize, request: &Request) -> bool {
        let sites = self.script.exchanges[index].site(self.is_tls).zip(self.own_name(request));
        is_repeated_by(
            &self.script.exchanges[index],
            request,
            sites.as_ref(),
            &self.secrets,
            self.playback.volatile(),
        )
    }

    /// Returns the exchange that answers a request, or notes a divergence.
    fn find(&mut self, now: Duration, request: &Request, context: &mut FaceContext<'_>) -> Option<usize> {
        let exchanges = &self.script.exchanges;
        let (volatile, replay) = (self.playback.volatile().clone(), self.own_name(request));
        let matches: Matcher<'_> = &|index| {
            let sites = exchanges[index].site(self.is_tls).zip(replay.clone());
            is_repeated_by(&exchanges[index], request, sites.as_ref(), &self.secrets, &volatile)
        };
        // A client that answers a challenge sends each request twice, and only the first is refused.
        let is_authorized = request.headers.get("authorization").is_some();
        let found = (self.playback)
            .find(now, &|index| exchanges[index].is_authorized() == is_authorized && matches(index), context)
            .or_else(|| self.playback.find(now, matches, context));

        if found.is_some() {
            return found;
        }

        let target = self.secrets.masker.mask(&request.target, Some(FieldFinder::new(TextSyntax::Data)));
        let body = String::from_utf8_lossy(&script::content(request)).into_owned();
        let body = self.secrets.masker.mask(&body, Some(FieldFinder::new(TextSyntax::Data)));
        let has_same_form = |index: usize| {
            let (method, _) = exchanges[index].method_and_target();
            method == request.method && exchanges[index].is_authorized() == is_authorized
        };
        let masked = script::request_text(&target, body.as_bytes());
        let similar = self.playback.find_similar(now, &masked, &has_same_form, context);
        if similar.is_none() {
            let stray = StrayRequest {
                name: script::request_name(&request.method, &target, &script::content(request)),
                content: &script::request_text(&target, &script::content(request)),
                is_command: script::standard_purpose(&request.method, &target) == Some(Purpose::Command),
            };
            self.playback.refuse(now, stray, matches, context);
        }
        similar
    }
}

/// Returns whether a request is the recorded one, either as it is or with its links to the replay led back to the recorded server.
fn is_repeated_by(
    exchange: &HttpExchange,
    request: &Request,
    sites: Option<&(WebServer, WebServer)>,
    secrets: &ClientSecrets,
    volatile: &VolatileWords,
) -> bool {
    let request = &*exchange.with_recorded_words(request, volatile);
    let is_same = |request: &Request| exchange.is_asked_by(request, &script::content(request), secrets);
    is_same(request)
        || sites.is_some_and(|(recorded, replay)| is_same(&rewrite_links(request, replay, recorded)))
}

/// Returns a request in which the links to `from` lead to `to`.
fn rewrite_links(request: &Request, from: &WebServer, to: &WebServer) -> Request {
    let target = String::from_utf8_lossy(&move_links(request.target.as_bytes(), from, to)).into_owned();
    Request { target, body: move_links(&request.body, from, to), ..request.clone() }
}

/// Returns whether each password in a request is the lab's, also encoded or hashed, or the one that an old recording has in the
/// clear. Tokens are not checked, because the replay has issued them and knows them only masked. Neither is a
/// hash, which may include a challenge.
fn is_let_in(request: &Request, content: &[u8], recorded: &[u8], lab: &Credentials) -> bool {
    let login = BASE64.encode(format!("{}:{}", lab.user, lab.password).as_bytes());
    let basic = request.headers.get("authorization").and_then(|value| value.strip_prefix("Basic "));
    let passwords = |content: &[u8]| {
        FieldFinder::new(TextSyntax::Data)
            .find(content)
            .into_iter()
            .filter(|field| field.kind == NameKind::Password)
    };
    let mut accepted: Vec<Vec<u8>> = passwords(recorded).flat_map(|field| field.readings()).collect();
    accepted.push(lab.password.clone().into_bytes());
    accepted.extend(password_forms(&lab.user, lab.password.as_bytes()).into_iter().map(String::into_bytes));
    let is_accepted = |field: SensitiveField| {
        field.is_masked()
            || field.readings().iter().any(|value| has_hash(value))
            || accepted.iter().any(|password| field.shows(content, password))
    };
    basic.is_none_or(|shown| shown.trim() == login) && passwords(content).all(is_accepted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hashed_challenge_is_let_in() {
        let form = format!("Username=admin&Password={}", "5e".repeat(16));

        assert!(is_let_in(&Request::new("POST", "/"), form.as_bytes(), b"", &Credentials::default()));
    }

    #[test]
    fn who_shows_a_password_must_show_the_labs() {
        let lab = Credentials { user: "lab".to_owned(), password: "a+b".to_owned(), kg: None };
        let asks = |value: &str| {
            is_let_in(&Request::new("GET", "/").with_header("Authorization", value), b"", b"", &lab)
        };
        assert!(asks(&format!("Basic {}", BASE64.encode(b"lab:a+b"))));
        assert!(!asks(&format!("Basic {}", BASE64.encode(b"lab:a+c"))));
        let is_accepted = |body: &str| is_let_in(&Request::new("POST", "/"), body.as_bytes(), b"", &lab);
        assert!(
            is_accepted("user=x&password=a%2Bb")
                && is_accepted(r#"{"Password":"a+b"}"#)
                && is_accepted("<x cookie=\"********\"/>")
        );
        assert!(
            is_accepted("pin=3&state=0") && is_accepted("pass=a+b+cmd=off") && is_accepted("pass=a+b,off")
        );
        assert!(is_accepted("password=YSti") && !is_accepted("password=YStj"));
        assert!(!is_accepted("pin=4711&state=0") && !is_accepted("pass=a+bc+cmd=off"));
        assert!(!is_accepted("user=x&password=a%2Bc") && !is_accepted(r#"{"Password":"a"}"#));
    }
}
