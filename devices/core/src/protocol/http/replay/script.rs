//! Prepares an HTTP transcript for strict replay: each request with its answer, in the order in which they
//! were sent on any connection.

use std::borrow::Cow;
use std::collections::HashMap;
use std::time::Duration;

use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::names::NameKind;
use fencelab_secrets::{PLACEHOLDER, SecretMasker, apply, fits_masks, http};
use fencelab_transcript::redact::OMITTED;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript, TranscriptEvent, uploads};
use fencelab_wire::http::coding::{CodingList, UNPACKED_LIMIT};
use fencelab_wire::http::relay::{WebServer, move_answers};
use fencelab_wire::http::{Request, RequestParser, Response, ResponseParser, comparable_form};

use crate::credentials::Credentials;
use crate::protocol::http::proofs::mask_computed;
use crate::replay::ReplayLogin;
use crate::replay::request::{Purpose, RecordedRequest};
use crate::replay::volatile::{VolatileWords, WordPairs};
use crate::wording;

/// An HTTP transcript, prepared for replay.
#[derive(Debug, Default)]
pub struct HttpScript {
    /// The requests and their answers, in the order in which they were asked.
    pub exchanges: Vec<HttpExchange>,
}

/// A recorded HTTP request and its answer.
#[derive(Debug)]
pub struct HttpExchange {
    /// The line of the transcript, from 1.
    pub line: usize,
    /// When it was asked.
    pub at: Duration,
    request_bytes: Vec<u8>,
    /// The note about what the recording has left out of the request.
    pub(crate) omitted: Option<String>,
    /// The bytes of the answer, which are empty if there was none.
    pub(super) answer: Vec<u8>,
    /// The delay of the answer.
    pub(crate) delay: Duration,
    /// Whether the device disconnected after it.
    pub(super) hangs_up: bool,
}

/// What a client may send in the place of a mask that no name marks.
#[derive(Debug, Default)]
pub(crate) struct ClientSecrets {
    /// It knows the lab's password and the client's own secrets.
    pub(super) masker: SecretMasker,
    /// Whether any other word will do, too.
    pub(super) takes_any: bool,
}

impl ClientSecrets {
    pub(crate) fn new(login: &ReplayLogin, credentials: &Credentials) -> Self {
        Self { masker: login.masker(credentials), takes_any: login.takes_any_password }
    }

    fn fits(&self, recorded: &[u8], actual: &[u8]) -> bool {
        let comparable = comparable_form(recorded);
        let actual_comparable = comparable_form(actual);
        if comparable == actual_comparable {
            return true;
        }
        let masked = comparable_form(&apply(actual, &self.masker.edits(actual, None), PLACEHOLDER));
        if comparable == masked {
            return true;
        }
        // The comparable form lacks the blanks, which show where an argument with signs ends.
        self.takes_any
            && (fits_masks(&comparable, &masked)
                || fits_masks(&comparable, &actual_comparable)
                || fits_masks(recorded, actual))
    }
}

impl HttpScript {
    /// Finds the exchanges in a transcript.
    pub fn from_transcript(transcript: &Transcript) -> Self {
        let mut script = Self::default();
        // The current exchange of each session.
        let mut open: HashMap<u32, usize> = HashMap::new();
        for (index, event) in transcript.events.iter().enumerate() {
            match &event.kind {
                // The header is line 1.
                EventKind::Say { from, body } => script.add_data(index + 2, event, *from, body, &mut open),
                EventKind::Close(Side::Device) => {
                    let last = open.remove(&event.session).and_then(|last| script.exchanges.get_mut(last));
                    if let Some(last) = last {
                        last.hangs_up = true;
                    }
                }
                _ => {}
            }
        }
        script
    }

    fn add_data(
        &mut self,
        line: usize,
        event: &TranscriptEvent,
        from: Side,
        body: &MessageBody,
        open: &mut HashMap<u32, usize>,
    ) {
        let bytes = match body {
            MessageBody::Text(text) => text.clone().into_bytes(),
            MessageBody::Hex(bytes) => bytes.to_lossy(),
            MessageBody::Object { .. } => return,
        };
        let last = open.get(&event.session).and_then(|last| self.exchanges.get_mut(*last));
        match (from, last) {
            (Side::Device, Some(last)) => {
                if last.answer.is_empty() {
                    last.delay = event.at.saturating_sub(last.at);
                }
                last.answer.extend(without_provisional(&bytes));
            }
            // Output without a request is not an answer.
            (Side::Device, None) => {}
            (Side::Agent, Some(last)) if last.answer.is_empty() => last.request_bytes.extend(bytes),
            (Side::Agent, _) => {
                open.insert(event.session, self.exchanges.len());
                self.exchanges.push(HttpExchange {
                    line,
                    at: event.at,
                    request_bytes: bytes,
                    omitted: event
                        .extra
                        .get(OMITTED)
                        .map(|note| note.as_str().unwrap_or_default().to_owned()),
                    answer: Vec::new(),
                    delay: Duration::ZERO,
                    hangs_up: false,
                });
            }
        }
    }
}

/// Parses a whole answer to a request with this method.
pub(super) fn parse_answer(answer: &[u8], method: &str) -> Option<Response> {
    let mut responses = ResponseParser::default();
    responses.feed(answer);
    // Without a length, its content ends with the connection.
    responses.take(method).ok()?.or_else(|| Some(responses.take_last().filter(|(_, is_whole)| *is_whole)?.0))
}

/// Returns what Redfish says that a request is for.
pub(super) fn standard_purpose(method: &str, target: &str) -> Option<Purpose> {
    let address = target.strip_prefix("/redfish/")?.trim_end_matches('/');
    match method {
        "GET" | "HEAD" => Some(Purpose::Read),
        "POST" if address.ends_with(".Reset") || address.ends_with(".PowerControl") => Some(Purpose::Command),
        _ => address.contains("/Sessions").then_some(Purpose::Login),
    }
}

/// Returns the system or the outlet of Redfish that a request is about.
fn standard_target(target: &str) -> Option<String> {
    let parts = Vec::from_iter(target.strip_prefix("/redfish/")?.split('/'));
    let collection = parts.iter().position(|part| ["Systems", "Outlets"].contains(part))?;
    Some(parts.get(..collection + 2)?.join("/"))
}

/// Returns the name of a request in messages, with the kind of reset that it asks for.
pub(super) fn request_name(method: &str, target: &str, content: &[u8]) -> String {
    let content: serde_json::Value = serde_json::from_slice(content).unwrap_or_default();
    match content["ResetType"].as_str() {
        Some(kind) => format!("`{method} {target}` with {}", kind.escape_debug()),
        None => format!("`{method} {target}`"),
    }
}

/// Returns the target and the content of a request, without what a client computes anew each time.
pub(super) fn request_text(target: &str, content: &[u8]) -> String {
    let parts = [target.as_bytes(), &in_usual_form(content)];
    parts.map(|part| String::from_utf8_lossy(&comparable_form(&mask_computed(part))).into_owned()).join(" ")
}

/// Returns an answer without the provisional ones before it, such as `100 Continue` (RFC 9110, 15.2). The replay asks for the
/// content of a request by itself.
fn without_provisional(answer: &[u8]) -> &[u8] {
    let is_provisional = |message: &&http::RawHttpMessage<'_>| {
        // The status follows the eight bytes of `HTTP/1.1`.
        matches!(message.bytes.get(8..12), Some(b" 100" | b" 102" | b" 103"))
    };
    let length =
        http::split(answer).0.iter().take_while(is_provisional).map(|message| message.bytes.len()).sum();
    &answer[length..]
}

/// Returns the content of a request as the recorder would have written it: unpacked.
pub(super) fn content(request: &Request) -> Vec<u8> {
    let unpacked = CodingList::from_headers(&request.headers)
        .and_then(|codings| codings.decode(&request.body, UNPACKED_LIMIT));
    unpacked.unwrap_or_else(|_| request.body.clone())
}

/// Returns content without what its format leaves to the client, such as the order of the members of JSON.
pub(crate) fn in_usual_form(content: &[u8]) -> Vec<u8> {
    let Ok(mut json) = serde_json::from_slice::<serde_json::Value>(content) else {
        return without_boundary(content);
    };
    json.sort_all_objects();
    json.to_string().into_bytes()
}

/// Returns multipart content without the text of its boundary, which the client chooses at random (RFC 2046, 5.1.1).
fn without_boundary(content: &[u8]) -> Vec<u8> {
    let last = content.trim_ascii_end().rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
    let Some(boundary) = last.strip_suffix(b"--").filter(|boundary| boundary.starts_with(b"--")) else {
        return content.to_vec();
    };
    let lines = content.split_inclusive(|byte| *byte == b'\n');
    let mut replaced = Vec::new();
    for line in lines {
        match line.strip_prefix(boundary) {
            Some(rest) => {
                replaced.extend_from_slice(b"--boundary");
                replaced.extend_from_slice(rest);
            }
            None => replaced.extend_from_slice(line),
        }
    }
    replaced
}

impl HttpExchange {
    /// Returns the method and the target.
    pub(crate) fn method_and_target(&self) -> (&str, &str) {
        let line = self.request_bytes.split(|byte| *byte == b'\r').next().unwrap_or_default();
        let mut words = std::str::from_utf8(line).unwrap_or_default().split(' ');
        (words.next().unwrap_or_default(), words.next().unwrap_or_default())
    }

    /// Returns the server as the recorded client named it.
    pub fn site(&self, is_tls: bool) -> Option<WebServer> {
        let lines =
            self.request_bytes.split(|byte| *byte == b'\n').take_while(|line| !line.trim_ascii().is_empty());
        let mut fields = lines.filter_map(|line| std::str::from_utf8(line).ok()?.split_once(':'));
        WebServer::parse(is_tls, fields.find(|(name, _)| name.eq_ignore_ascii_case("host"))?.1)
    }

    /// Parses the request and the answer. Returns `None` if one is missing, truncated, or shorter than its
    /// stated length because secrets were masked.
    pub fn parts(&self) -> Option<(Request, Response)> {
        let mut requests = RequestParser::default();
        requests.feed(&self.request_bytes);
        let request = requests.take().ok()??;
        let response = parse_answer(&self.answer, &request.method)?;
        Some((request, response))
    }

    /// Returns whether only the end of the connection marks the end of the answer (RFC 9112, 6.3). The recording may have
    /// ended before the device hung up.
    pub(super) fn ends_with_connection(&self) -> bool {
        let mut responses = ResponseParser::default();
        responses.feed(&self.answer);
        responses.take(self.method_and_target().0) == Ok(None)
            && responses.take_last().is_some_and(|(_, is_whole)| is_whole)
    }

    pub(crate) fn content(&self) -> Vec<u8> {
        let mut requests = RequestParser::default();
        requests.feed(&self.request_bytes);
        if let Ok(Some(request)) = requests.take() {
            return content(&request);
        }
        // Content that was masked or truncated differs from its stated length.
        let end = self.request_bytes.windows(4).position(|four| four == b"\r\n\r\n");
        end.and_then(|end| self.request_bytes.get(end + 4..)).unwrap_or_default().to_vec()
    }

    /// Returns the exchange in the form that all protocols share.
    pub(super) fn to_request(&self) -> RecordedRequest {
        let (method, target) = self.method_and_target();
        let answer = String::from_utf8_lossy(&self.answer);
        // The status follows the nine bytes of `HTTP/1.1 `. The header fields have clocks, and do not count.
        let is_success = matches!(self.answer.get(9), Some(b'2' | b'3'));
        let body = answer.split_once("\r\n\r\n").filter(|_| is_success).map(|(_, body)| body.to_owned());
        let content = request_text(target, &self.content());
        RecordedRequest {
            line: self.line,
            at: self.at,
            took: (!self.answer.is_empty()).then_some(self.delay),
            purpose: self.purpose(&content),
            name: request_name(method, target, &self.content()),
            content,
            place: method.to_owned(),
            answer: body,
            writes: !matches!(method, "GET" | "HEAD" | "OPTIONS"),
            target: standard_target(target),
            ..RecordedRequest::default()
        }
    }

    fn purpose(&self, text: &str) -> Purpose {
        let (method, target) = self.method_and_target();
        if self.is_refused() {
            return Purpose::Login;
        }
        if let Some(purpose) = standard_purpose(method, target) {
            return purpose;
        }

        // Some devices take the password with every request, so that alone makes no login.
        let fields = FieldFinder::new(TextSyntax::Data).find(&self.content());
        let has_password = fields.iter().any(|field| field.kind == NameKind::Password);
        let is_login = (has_password || method == "DELETE") && wording::names_session(text);
        if is_login || wording::logs_out(text) { Purpose::Login } else { Purpose::Unknown }
    }

    /// Returns whether the recorded request has the field `Authorization`.
    pub(super) fn is_authorized(&self) -> bool {
        self.has_field("authorization")
    }

    /// Returns whether the recorded request has a header field, whose name is given in lower case.
    pub(crate) fn has_field(&self, name: &str) -> bool {
        self.field(name).is_some()
    }

    /// Returns the value of a header field of the recorded request.
    pub(crate) fn field(&self, name: &str) -> Option<String> {
        String::from_utf8_lossy(&self.request_bytes).lines().find_map(|line| {
            let (own, value) = line.split_once(':')?;
            own.eq_ignore_ascii_case(name).then(|| value.trim().to_owned())
        })
    }

    /// Returns the answer without its framing, even if masks have changed its length. `client` is a request and whether
    /// it came over TLS. The links then lead to the server as that request names it.
    pub(crate) fn response(&self, client: Option<(&Request, bool)>) -> Option<Response> {
        let method = self.method_and_target().0;
        let sites = client.and_then(|(request, is_tls)| self.sites(request, is_tls));
        let moved = sites.map(|(recorded, own)| move_answers(&self.answer, method, &recorded, &own));

        let mut responses = ResponseParser::default();
        responses.feed(moved.as_ref().unwrap_or(&self.answer));
        let mut response = responses.take(method).ok()?.or_else(|| Some(responses.take_last()?.0))?;
        for name in ["content-length", "transfer-encoding", "connection"] {
            response.headers.remove(name);
        }
        Some(response)
    }

    /// Returns whether a request to the same address has the recorded query and content, apart from the login.
    pub(crate) fn is_repeated_at_same_address(
        &self,
        request: &Request,
        is_tls: bool,
        secrets: &ClientSecrets,
    ) -> bool {
        let (mut request, target) = (request.clone(), self.method_and_target().1);
        if !target.contains('?') && !request.target.contains('?') {
            target.clone_into(&mut request.target);
        }
        super::is_repeated_by(
            self,
            &request,
            self.sites(&request, is_tls).as_ref(),
            secrets,
            &VolatileWords::default(),
        )
    }

    /// Returns the server as the recorded client has named it, and as a request names it.
    fn sites(&self, request: &Request, is_tls: bool) -> Option<(WebServer, WebServer)> {
        self.site(is_tls).zip(WebServer::parse(is_tls, request.headers.get("host")?))
    }

    /// Returns whether a request with this content equals the recorded one, apart from the login.
    pub(super) fn is_asked_by(&self, request: &Request, content: &[u8], secrets: &ClientSecrets) -> bool {
        let is_same =
            |recorded: &[u8], actual: &[u8]| secrets.fits(&mask_computed(recorded), &mask_computed(actual));
        let (method, target) = self.method_and_target();
        if method != request.method || !is_same(target.as_bytes(), request.target.as_bytes()) {
            return false;
        }
        let has_content = |content: &[u8]| is_same(&in_usual_form(&self.content()), &in_usual_form(content));
        match self.omitted.as_deref() {
            None => has_content(content),
            Some(note) if uploads::has_digests(note) => {
                uploads::without_files(content).is_some_and(|(rest, own)| own == note && has_content(&rest))
            }
            Some(note) => {
                // A boundary of another length changes the length of a form.
                let has_other_boundary = self.field("content-type").map(|it| it.len())
                    != request.headers.get("content-type").map(str::len);
                has_other_boundary
                    || uploads::omitted_length(note).is_none_or(|length| length == content.len())
            }
        }
    }

    /// Pairs the volatile words of the recorded target and content with those of a new request.
    fn pair_words(&self, request: &Request, volatile: &VolatileWords) -> [WordPairs; 2] {
        let [recorded, sent] =
            [&self.content(), &request.body].map(|it| String::from_utf8_lossy(it).into_owned());
        [volatile.pair(self.method_and_target().1, &request.target), volatile.pair(&recorded, &sent)]
    }

    /// Returns a request with the recorded words at the places where each call has others.
    pub(super) fn with_recorded_words<'a>(
        &self,
        request: &'a Request,
        volatile: &VolatileWords,
    ) -> Cow<'a, Request> {
        let mut request = Cow::Borrowed(request);
        if volatile.is_empty() {
            return request;
        }

        let [target, body] = self.pair_words(&request, volatile);
        if let Some(target) = target.as_recorded {
            request.to_mut().target = target;
        }
        if let Some(body) = body.as_recorded {
            request.to_mut().body = body.into_bytes();
        }
        request
    }

    /// Returns the recorded answer, which repeats the volatile words of this request in place of the recorded ones.
    pub(super) fn answer_to(&self, request: &Request, volatile: &VolatileWords) -> Vec<u8> {
        let echoed = || {
            let (_, mut response) = self.parts()?;
            let recorded = String::from_utf8(response.body).ok()?;
            let pairs = self.pair_words(request, volatile);
            let body = pairs.iter().fold(recorded.clone(), |body, pairs| pairs.echo(&body));

            response.headers.remove("content-length");
            response.headers.remove("transfer-encoding");
            (body != recorded).then(|| Response { body: body.into_bytes(), ..response }.to_bytes(false))
        };
        (!volatile.is_empty()).then(echoed).flatten().unwrap_or_else(|| self.answer.clone())
    }

    /// Returns whether the device refused the login.
    pub(crate) fn is_refused(&self) -> bool {
        [b"HTTP/1.1 401", b"HTTP/1.0 401"].iter().any(|start| self.answer.starts_with(&start[..]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_same(recorded: &str, actual: &str) -> bool {
        is_asked(recorded, actual, false)
    }

    fn is_asked(recorded: &str, actual: &str, takes_any: bool) -> bool {
        let exchange = HttpExchange {
            line: 2,
            at: Duration::ZERO,
            request_bytes: format!("POST / HTTP/1.1\r\nContent-Length: {}\r\n\r\n{recorded}", recorded.len())
                .into_bytes(),
            omitted: None,
            answer: Vec::new(),
            delay: Duration::ZERO,
            hangs_up: false,
        };
        let mut masker = SecretMasker::default();
        masker.known.add_login("lab", b"fencelab");
        exchange.is_asked_by(
            &Request::new("POST", "/"),
            actual.as_bytes(),
            &ClientSecrets { masker, takes_any },
        )
    }

    #[test]
    fn the_order_after_a_password_is_compared() {
        for order in ["+cmd=setpower+p61=", ";p61=", ",p61,"] {
            let recorded = format!("user=admin+pass=********{order}0");
            assert!(is_same(&recorded, &format!("user=lab+pass=fencelab{order}0")), "{order}");
            assert!(!is_same(&recorded, &format!("user=lab+pass=fencelab{order}1")), "{order}");
        }
        assert!(!is_same("pin=3&state=0", "pin=4&state=0"));
    }

    #[test]
    fn the_password_of_the_lab_may_be_encoded_or_hashed_under_any_name() {
        for form in fencelab_secrets::password_forms("lab", b"fencelab") {
            let form = form.replace('+', "%2B").replace('=', "%3D");
            assert!(is_same("word=********&to=off", &format!("word={form}&to=off")), "{form}");
        }
        assert!(!is_same("word=********&to=off", "word=b3RoZXI%3D&to=off"));
    }

    #[test]
    fn any_password_fits_a_mask_in_xml_but_the_plug_is_compared() {
        let call = |text: &str, plug: u8| {
            format!(
                "<methodCall><methodName>power</methodName><params>\n<param><value><string>{text}</string></value></param>\n\
                 <param><value><int>{plug}</int></value></param>\n</params></methodCall>"
            )
        };
        for (recorded, sent) in [
            ("********", "Maple41Tq"),
            ("********", "a&amp;b&lt;c/d:e 9"),
            ("********", "abc"),
            ("unlock ******** now", "unlock a&amp;b/c now"),
        ] {
            assert!(is_asked(&call(recorded, 3), &call(sent, 3), true), "{sent}");
            assert!(!is_asked(&call(recorded, 3), &call(sent, 4), true), "{sent}");
            assert!(!is_asked(&call(recorded, 3), &call(sent, 3), false), "{sent}");
        }
    }

    #[test]
    fn a_signature_and_its_nonce_are_not_compared_but_an_id_is() {
        let [first, second] = ["0a", "1b"].map(|digits| digits.repeat(16));

        assert!(is_same(&format!("nonce=1&sig={first}"), &format!("nonce=2&sig={second}")));
        assert!(!is_same(&format!("id={first}"), &format!("id={second}")));
    }

    #[test]
    fn provisional_answers_are_skipped_and_the_last_may_end_with_the_connection() {
        for (framing, hangs_up) in [("", true), ("Content-Length: 2\r\n", false)] {
            let turns = [
                (
                    Side::Agent,
                    "POST / HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n".to_owned(),
                ),
                (Side::Device, "HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 100 Continue\r\n\r\n".to_owned()),
                (Side::Agent, "on".to_owned()),
                (Side::Device, format!("HTTP/1.1 200 OK\r\n{framing}\r\nok")),
            ];
            let mut script = HttpScript::default();
            let mut open = HashMap::new();
            for (side, text) in turns {
                let event = TranscriptEvent::say_text(Duration::ZERO, 1, side, "");
                script.add_data(2, &event, side, &MessageBody::Text(text), &mut open);
            }
            let [exchange] = script.exchanges.as_slice() else { panic!("{script:?}") };
            let (request, response) = exchange.parts().unwrap();
            assert_eq!([request.body, response.body], [b"on", b"ok"]);
            assert_eq!(exchange.ends_with_connection(), hangs_up);
        }
    }

    #[test]
    fn json_is_compared_by_its_structure() {
        assert!(is_same(r#"{"to": "off", "plug": 3}"#, r#"{"plug":3,"to":"off"}"#));
        assert!(!is_same(r#"{"to": "off", "plug": 3}"#, r#"{"plug":4,"to":"off"}"#));
    }

    #[test]
    fn the_boundary_of_a_form_is_not_compared() {
        let form = |boundary: &str, password: &str, plug: &str| {
            let part = |name: &str, value: &str| {
                format!("--{boundary}\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n")
            };
            format!("{}{}--{boundary}--\r\n", part("pw", password), part("plug", plug))
        };
        let recorded = form("----a1", PLACEHOLDER, "3");
        assert!(is_same(&recorded, &form("----b22", "fencelab", "3")));
        assert!(!is_same(&recorded, &form("----b22", "fencelab", "4")));
    }
}
