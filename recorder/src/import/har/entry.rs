//! Reads one entry of an archive: a request and its answer, as a browser has written them.

use std::time::Duration;

use data_encoding::BASE64_NOPAD;
use fencelab_base::address::split_port;
use fencelab_secrets::fields::{FieldFinder, SensitiveField, TextSyntax};
use fencelab_transcript::Side;
use fencelab_wire::http::{Headers, Request, Response};
use jiff::Timestamp;
use serde_json::Value;

use super::losses::EntryLoss;
use crate::import::console::session::{ImportedSession, SessionEventKind};

/// The header fields that describe the transfer and not the content. Lengths are recomputed.
const TRANSFER_HEADERS: [&str; 3] = ["content-encoding", "content-length", "transfer-encoding"];

/// A request that has taken longer than a day counts as one day.
const DAY_MILLIS: f64 = 86_400_000.0;

/// The server to which a request went.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct HarServer {
    /// Its host name, with the port if that is not the usual one.
    pub(super) name: String,
    port: u16,
    pub(super) is_encrypted: bool,
}

/// A request and its answer.
pub(super) struct HarEntry {
    pub(super) server: HarServer,
    /// `None` if the time cannot be read. A time without a zone is taken for UTC.
    pub(super) at: Option<Timestamp>,
    /// The time until the response arrived.
    duration: Duration,
    pub(super) request: Request,
    /// `None` if there was no response.
    pub(super) response: Option<Response>,
    pub(super) losses: Vec<EntryLoss>,
    /// The secrets of the parts of the entry that are not kept: the login in the address, and the lists of cookies.
    secrets: Vec<Vec<u8>>,
}

impl HarEntry {
    /// Reads an entry, or returns why it is left out.
    pub(super) fn from_json(entry: &Value) -> Result<Self, EntryLoss> {
        let request_json = &entry["request"];
        let url = request_json["url"].as_str().ok_or(EntryLoss::NoRequest)?;
        let is_web =
            |(scheme, _): (&str, &str)| ["http", "https"].contains(&scheme.to_ascii_lowercase().as_str());
        if !url.split_once(':').is_none_or(is_web) {
            return Err(EntryLoss::OtherScheme);
        }
        let (server, target) = split_url(url).ok_or(EntryLoss::NoRequest)?;
        let method =
            request_json["method"].as_str().filter(|method| is_token(method)).ok_or(EntryLoss::NoRequest)?;
        if let Some(loss) = answered_by_browser(entry) {
            return Err(loss);
        }
        let mut losses = Vec::new();
        let mut request = Request::new(method, escape_blanks(&target));
        request.headers = headers(request_json, &mut losses);
        if request.headers.get("host").is_none() {
            request.headers.push("Host", server.name.clone());
        }
        request.body = request_content(request_json, &mut request.headers, &mut losses);
        let response = response(&entry["response"], method, &mut losses);
        let duration = number(&entry["time"]).filter(|duration| duration.is_finite()).unwrap_or_default();
        let duration = Duration::from_secs_f64(duration.clamp(0.0, DAY_MILLIS) / 1000.0);
        let at = time(&entry["startedDateTime"], &mut losses);
        Ok(Self { server, at, duration, request, response, losses, secrets: secrets(entry) })
    }

    /// Converts the entry into a session of its own. `start` is the time of the first entry.
    pub(super) fn into_session(self, start: Timestamp, is_dated: bool) -> ImportedSession {
        let opened = Duration::try_from(self.at.unwrap_or(start).duration_since(start)).unwrap_or_default();
        let mut session = ImportedSession {
            began: is_dated.then_some(start),
            opened,
            port: Some(self.server.port),
            has_agent_input: true,
            secrets: self.secrets,
            ..ImportedSession::default()
        };
        session.push_bytes(opened, Side::Agent, &self.request.to_bytes());
        let end = opened + self.duration;
        if let Some(response) = self.response {
            session.push_bytes(end, Side::Device, &response.to_bytes(self.request.method == "HEAD"));
        }
        // Whoever reads the transcript later must not take an empty content for the device's.
        let is_of_content = |loss: &&EntryLoss| {
            matches!(loss, EntryLoss::NoRequestContent | EntryLoss::NoContent | EntryLoss::BadEncoding)
        };
        for loss in self.losses.iter().filter(is_of_content) {
            session.push(end, SessionEventKind::Note(loss.describe().to_owned()));
        }
        session.push(end, SessionEventKind::Closed(Side::Agent));
        session
    }
}

/// Returns why the request never reached the device, in the words of Chrome, Firefox, Safari or Playwright.
fn answered_by_browser(entry: &Value) -> Option<EntryLoss> {
    let response = &entry["response"];
    let fields = |names: &'static [&str]| names.iter().flat_map(|name| [&entry[name], &response[name]]);
    let is_set = |value: &Value| value == true || value.as_str().is_some_and(|text| !text.is_empty());
    let contains_word =
        |value: &Value, word: &str| value.as_str().is_some_and(|text| text.to_lowercase().contains(word));
    let status = number(&response["status"]).unwrap_or_default();
    let is_cached = fields(&["_fromCache", "_servedFromCache", "_fetchedViaServiceWorker"]).any(is_set)
        || fields(&["_fetchType"]).any(|kind| contains_word(kind, "cache") || contains_word(kind, "worker"));
    // With 304 the device was asked, and only the content came from the cache.
    if is_cached && status != 304.0 || contains_word(&response["statusText"], "internal redirect") {
        return Some(EntryLoss::Cached);
    }
    let is_blocked = fields(&["_blockedReason", "_blocked_reason"]).any(is_set)
        || fields(&["_error", "_failureText"]).any(|error| contains_word(error, "blocked_by_client"));
    (is_blocked && status <= 0.0).then_some(EntryLoss::Blocked)
}

/// Reads a number, which some programs write as a text.
fn number(value: &Value) -> Option<f64> {
    value.as_f64().or_else(|| value.as_str()?.trim().parse().ok())
}

fn time(value: &Value, losses: &mut Vec<EntryLoss>) -> Option<Timestamp> {
    let text = value.as_str().unwrap_or_default();
    if let Ok(time) = text.parse() {
        return Some(time);
    }
    let local = format!("{text}Z").parse().ok();
    losses.push(if local.is_some() { EntryLoss::NoZone } else { EntryLoss::NoTime });
    local
}

fn is_token(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic() && byte != b':')
}

/// Encodes what would end the target in a request line.
fn escape_blanks(target: &str) -> String {
    let escape = |c: char| if c <= ' ' { format!("%{:02X}", u32::from(c)) } else { c.to_string() };
    target.chars().map(escape).collect()
}

/// Reads the answer. Returns `None` if the request failed or the status is invalid, and notes which of the two it is.
fn response(response_json: &Value, method: &str, losses: &mut Vec<EntryLoss>) -> Option<Response> {
    let status = number(&response_json["status"]);
    let Some(status) = (100..600).find(|code: &u16| status == Some(f64::from(*code))) else {
        let has_failed = response_json["status"].is_null() || status.is_some_and(|status| status <= 0.0);
        losses.push(if has_failed { EntryLoss::NoAnswer } else { EntryLoss::BadStatus });
        return None;
    };
    let mut response = Response::new(status);
    response.headers = headers(response_json, losses);
    // The content that a browser shows for these is that of its cache.
    if method == "HEAD" || status == 304 {
        return Some(response);
    }
    let size = [&response_json["content"]["size"], &response_json["bodySize"]].into_iter().find_map(number);
    let has_size = size.is_some_and(|size| size > 0.0);
    match content(&response_json["content"]) {
        None => losses.push(EntryLoss::BadEncoding),
        Some(content) if content.is_empty() && has_size => losses.push(EntryLoss::NoContent),
        Some(content) => response.body = content,
    }
    let is_text =
        response_json["content"]["text"].as_str().is_some_and(|text| text.as_bytes() == response.body);
    if is_text && !response.body.is_ascii() {
        let had_other_charset = declare_utf8(&mut response.headers);
        if had_other_charset {
            losses.push(EntryLoss::Transcoded);
        }
    }
    Some(response)
}

/// Corrects the character set of a content that the browser has converted to UTF-8 (HAR 1.2, `content.text`). Returns whether
/// the header named another one.
fn declare_utf8(headers: &mut Headers) -> bool {
    let kind = headers.get("content-type").unwrap_or_default().to_owned();
    let is_other = |parameter: &&str| {
        let parameter = parameter.trim().to_ascii_lowercase();
        parameter
            .strip_prefix("charset=")
            .is_some_and(|name| !["utf-8", "utf8"].contains(&name.trim_matches('"')))
    };
    let Some(other) = kind.split(';').find(is_other) else { return false };
    headers.remove("content-type");
    headers.push("Content-Type", kind.replace(other, " charset=utf-8"));
    true
}

/// Returns the content of a request, and adds or corrects its `Content-Type` in `headers` where the archive calls for that.
fn request_content(request_json: &Value, headers: &mut Headers, losses: &mut Vec<EntryLoss>) -> Vec<u8> {
    let data = &request_json["postData"];
    if let Some(form) = form(data, headers) {
        let is_whole = |param: &Value| param["name"].is_string() && !param["fileName"].is_string();
        if !data["params"].as_array().into_iter().flatten().all(is_whole) {
            losses.push(EntryLoss::NoRequestContent);
        }
        return form;
    }
    let Some(content) = content(data) else {
        losses.push(EntryLoss::BadEncoding);
        return Vec::new();
    };
    if content.is_empty() && number(&request_json["bodySize"]).is_some_and(|size| size > 0.0) {
        losses.push(EntryLoss::NoRequestContent);
    }
    if headers.get("content-type").is_none()
        && let Some(kind) = data["mimeType"].as_str()
        && !content.is_empty()
        && !kind.is_empty()
        && !kind.contains(char::is_control)
    {
        headers.push("Content-Type", kind);
    }
    content
}

/// Splits a URL into the server and the request target. A login and a fragment are dropped.
fn split_url(url: &str) -> Option<(HarServer, String)> {
    let (scheme, rest) = url.split_once("://")?;
    let is_encrypted = match scheme.to_ascii_lowercase().as_str() {
        "http" => false,
        "https" => true,
        _ => return None,
    };
    let rest = rest.split('#').next().unwrap_or_default();
    let end = rest.find(['/', '?']).unwrap_or(rest.len());
    let (authority, target) = rest.split_at(end);
    let name = authority.rsplit('@').next().filter(|name| !name.is_empty())?;
    let port = split_port(name)?.1.unwrap_or(if is_encrypted { 443 } else { 80 });
    let target = if target.starts_with('/') { target.to_owned() } else { format!("/{target}") };
    Some((HarServer { name: name.to_owned(), port, is_encrypted }, target))
}

fn headers(message: &Value, losses: &mut Vec<EntryLoss>) -> Headers {
    let mut headers = Headers::default();
    let mut cookies = Vec::new();
    for field in message["headers"].as_array().into_iter().flatten() {
        let name = field["name"].as_str().unwrap_or_default();
        // HTTP/2 writes the method, the target, the host and the status as fields, too.
        if name.starts_with(':') || TRANSFER_HEADERS.contains(&name.to_ascii_lowercase().as_str()) {
            continue;
        }
        let value = match scalar(&field["value"]) {
            Some(value) if is_token(name) => value,
            _ => {
                losses.push(EntryLoss::BadField);
                continue;
            }
        };
        // Browsers join the values of a repeated field, such as `Set-Cookie`, with line ends.
        for line in value.split(['\r', '\n']).filter(|line| !line.is_empty() || value.is_empty()) {
            if name.eq_ignore_ascii_case("cookie") {
                cookies.push(line.to_owned());
            } else {
                headers.push(name, line);
            }
        }
    }
    // HTTP/2 has a field for each cookie, and HTTP/1.1 only one for all (RFC 9113, 8.2.3).
    if !cookies.is_empty() {
        headers.push("Cookie", cookies.join("; "));
    }
    headers
}

/// Returns a text, a number or a boolean as text.
fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

/// Returns the secrets in the URL and in the lists of cookies. They are put into a JSON text, which the usual finder can read.
fn secrets(entry: &Value) -> Vec<Vec<u8>> {
    let lists =
        ["/request/cookies", "/response/cookies"].map(|list| entry.pointer(list).and_then(Value::as_array));
    let cookies = lists.into_iter().flatten().flatten().filter_map(|cookie| cookie.get("value"));
    let text =
        serde_json::json!({"url": entry.pointer("/request/url"), "cookies": cookies.collect::<Vec<_>>()});
    FieldFinder::new(TextSyntax::Data)
        .find(text.to_string().as_bytes())
        .iter()
        .flat_map(SensitiveField::secrets)
        .collect()
}

/// Returns the content of a request that the archive has only as a list of parameters (HAR 1.2, `postData`).
///
/// It is multipart if the type names a boundary. Otherwise it is URL-encoded, and `headers` are changed to say so.
fn form(data: &Value, headers: &mut Headers) -> Option<Vec<u8>> {
    let text = |value: &Value, name: &str| scalar(&value[name]).unwrap_or_default();
    let params = data
        .get("params")?
        .as_array()
        .filter(|params| !params.is_empty() && text(data, "text").is_empty())?;
    let pairs = params.iter().map(|param| (text(param, "name"), text(param, "value")));
    let kind = headers.get("content-type").map_or_else(|| text(data, "mimeType"), str::to_owned);
    if let Some((_, boundary)) = kind.split_once("boundary=") {
        let boundary = boundary.split(';').next().unwrap_or_default().trim_matches('"');
        let part = |(name, value): (String, String)| {
            format!(
                "--{boundary}\r\nContent-Disposition: form-data; name=\"{}\"\r\n\r\n{value}\r\n",
                name.replace('"', "%22")
            )
        };
        return Some(format!("{}--{boundary}--\r\n", pairs.map(part).collect::<String>()).into_bytes());
    }
    headers.remove("content-type");
    headers.push("Content-Type", "application/x-www-form-urlencoded");
    let pairs: Vec<String> =
        pairs.map(|(name, value)| format!("{}={}", form_encode(&name), form_encode(&value))).collect();
    Some(pairs.join("&").into_bytes())
}

/// Encodes a name or a value of a form as `application/x-www-form-urlencoded`.
fn form_encode(text: &str) -> String {
    let escape = |byte: u8| match byte {
        b' ' => "+".to_owned(),
        _ if byte.is_ascii_alphanumeric() || b"*-._".contains(&byte) => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    text.bytes().map(escape).collect()
}

/// Returns the content of a message, or `None` if it cannot be decoded.
fn content(content: &Value) -> Option<Vec<u8>> {
    let text = if content["text"].is_null() { String::new() } else { scalar(&content["text"])? };
    let encoding = content["encoding"].as_str().or(content["_encoding"].as_str()).unwrap_or_default();
    match encoding.to_ascii_lowercase().as_str() {
        "" | "utf-8" | "utf8" | "identity" => Some(text.into_bytes()),
        "base64" => {
            // Programs break its lines, leave out the padding, or use the alphabet for URLs.
            let joined =
                text.split_ascii_whitespace().collect::<String>().replace('-', "+").replace('_', "/");
            BASE64_NOPAD.decode(joined.trim_end_matches('=').as_bytes()).ok()
        }
        _ => None,
    }
}
