//! Imports HTTP archives (HAR 1.2), in which browsers and proxies save HTTP traffic.

use std::collections::BTreeMap;
use std::time::Duration;

use data_encoding::BASE64;
use fencelab_base::encoding::to_utf8;
use fencelab_secrets::fields::{FieldFinder, SensitiveField, TextSyntax};
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::{Side, Transcript};
use fencelab_wire::http::{Headers, Request, Response};
use serde_json::Value;

use super::console::ConsoleOptions;
use super::console::session::{ImportedSession, SessionEventKind};
use super::console::transcript::partly_masked;
use crate::link::console::StreamCarrier;
use crate::link::web::{HTTP, HTTPS, REDFISH, WebProtocol};
use crate::link::{RecordedProtocol, StreamSettings};

/// The header fields that describe the transfer and not the content. Lengths are recomputed.
const TRANSFER_HEADERS: [&str; 3] = ["content-encoding", "content-length", "transfer-encoding"];

/// The result of importing an HTTP archive.
#[derive(Clone, Debug)]
pub struct HarImport {
    /// One transcript for each server, by its name.
    pub dialogues: BTreeMap<String, Transcript>,
    /// Warnings for the user about what could not be read.
    pub warnings: Vec<String>,
}

/// Returns whether these bytes are an archive: a JSON object that begins with `log`.
pub fn is_archive(bytes: &[u8]) -> bool {
    let start = bytes.get(..bytes.len().min(256)).unwrap_or_default();
    let text: String = String::from_utf8_lossy(start).split_whitespace().collect();
    text.starts_with("{\"log\":{")
}

/// Imports an archive. `name` identifies it in errors and in the header's provenance.
///
/// # Errors
/// The bytes are not an archive, or it has no requests.
pub fn import(name: &str, bytes: &[u8], options: &ConsoleOptions) -> Result<HarImport, String> {
    let archive: Value = serde_json::from_slice(&to_utf8(bytes)).map_err(|error| {
        format!("{name}:{}:{}: this is no whole HAR file: {error}", error.line(), error.column())
    })?;
    let entries = archive.pointer("/log/entries").and_then(Value::as_array);
    let entries = entries.ok_or_else(|| format!("{name}: this is no HAR file: it has no `log.entries`"))?;
    let mut warnings = Vec::new();
    let mut read: Vec<HarEntry> = Vec::new();
    for (number, entry) in (1..).zip(entries) {
        match HarEntry::from_json(entry) {
            Some(entry) => read.push(entry),
            None => {
                warnings.push(format!("{name}: entry {number} has no time or no address, and is left out"))
            }
        }
    }
    let empty = read.iter().filter(|entry| entry.lacks_content).count();
    if empty > 0 {
        warnings.push(format!(
            "{name}: {empty} answers are without their content; save the archive with contents"
        ));
    }
    let frames = entries.iter().filter_map(|entry| entry.get("_webSocketMessages")?.as_array());
    let frames: usize = frames.map(Vec::len).sum();
    if frames > 0 {
        warnings.push(format!(
            "{name}: {frames} messages of WebSocket are left out, because they cannot be replayed"
        ));
    }
    let Some(start) = read.iter().map(|entry| entry.at).min() else {
        return Err(format!("{name}: nothing is said in it"));
    };
    let mut servers: BTreeMap<String, Vec<HarEntry>> = BTreeMap::new();
    for entry in read {
        servers.entry(entry.server.name.clone()).or_default().push(entry);
    }
    let short = name.rsplit('/').next().unwrap_or(name);
    let mut redactor = Redactor::new(options.secrets.clone());
    let dialogues = servers.into_iter().map(|(name, entries)| {
        let web = protocol(&entries);
        let carrier = if web.name() == HTTP.name() { StreamCarrier::Http } else { StreamCarrier::Https };
        let streams = StreamSettings { carrier, prompts: options.prompts.clone() };
        let sessions = entries.into_iter().map(|entry| entry.into_session(start)).collect();
        (name, partly_masked(short, web, &streams, sessions, options, &mut redactor))
    });
    let mut dialogues: BTreeMap<String, Transcript> = dialogues.collect();
    // One server may get a token from another.
    dialogues.values_mut().for_each(|transcript| redactor.clean_all(&mut transcript.events));
    Ok(HarImport { dialogues, warnings })
}

/// Guesses a server's protocol from the requests to it.
fn protocol(entries: &[HarEntry]) -> &'static WebProtocol {
    let is_redfish = entries.iter().any(|entry| entry.request.target.starts_with("/redfish/v1"));
    match entries.first() {
        Some(entry) if !entry.server.is_encrypted => &HTTP,
        _ if is_redfish => &REDFISH,
        _ => &HTTPS,
    }
}

/// The server to which a request went.
struct HarServer {
    /// Its host name, with the port if that is not the usual one.
    name: String,
    port: u16,
    is_encrypted: bool,
}

/// A request and its answer.
struct HarEntry {
    server: HarServer,
    at: jiff::Timestamp,
    /// The time until the response arrived.
    took: Duration,
    request: Request,
    /// `None` if there was no response.
    response: Option<Response>,
    lacks_content: bool,
    /// The secrets of the parts of the entry that are not kept: the login in the address, and the lists of cookies.
    secrets: Vec<Vec<u8>>,
}

impl HarEntry {
    fn from_json(entry: &Value) -> Option<Self> {
        let asked = entry.get("request")?;
        let answered = entry.get("response");
        let (server, target) = split_url(asked.get("url")?.as_str()?)?;
        let mut request = Request::new(asked.get("method")?.as_str()?, target);
        request.headers = headers(asked);
        if request.headers.get("host").is_none() {
            request.headers.push("Host", server.name.clone());
        }
        request.body = asked
            .get("postData")
            .map(|data| form(data, &mut request.headers).unwrap_or_else(|| content(data)))
            .unwrap_or_default();
        let status = answered.and_then(|answered| answered.get("status")).and_then(Value::as_u64);
        let status = status.and_then(|status| u16::try_from(status).ok()).filter(|status| *status > 0);
        let content_object = answered.and_then(|answered| answered.get("content"));
        let response = status.map(|status| {
            let mut response = Response::new(status);
            response.headers = answered.map(headers).unwrap_or_default();
            response.body = content_object.map(content).unwrap_or_default();
            response
        });
        let size = content_object
            .and_then(|content_object| content_object.get("size"))
            .and_then(Value::as_i64)
            .unwrap_or_default();
        let took = entry.get("time").and_then(Value::as_f64).unwrap_or_default().clamp(0.0, 86_400_000.0);
        Some(Self {
            server,
            at: entry.get("startedDateTime")?.as_str()?.parse().ok()?,
            took: Duration::from_secs_f64(took / 1000.0),
            lacks_content: size > 0 && response.as_ref().is_some_and(|response| response.body.is_empty()),
            secrets: secrets(entry),
            request,
            response,
        })
    }

    /// Converts the entry into a session of its own.
    fn into_session(self, start: jiff::Timestamp) -> ImportedSession {
        let opened = Duration::try_from(self.at.duration_since(start)).unwrap_or_default();
        let mut session = ImportedSession {
            began: Some(start),
            opened,
            port: Some(self.server.port),
            has_agent_input: true,
            secrets: self.secrets,
            ..ImportedSession::default()
        };
        session.push_bytes(opened, Side::Agent, &self.request.to_bytes());
        let end = opened + self.took;
        if let Some(response) = self.response {
            session.push_bytes(end, Side::Device, &response.to_bytes(self.request.method == "HEAD"));
        }
        session.push(end, SessionEventKind::Closed(Side::Agent));
        session
    }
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
    let (place, target) = rest.split_at(end);
    let name = place.rsplit('@').next().filter(|name| !name.is_empty())?;
    // The colons of an IPv6 address stand in brackets.
    let port =
        name.rsplit(']').next().and_then(|end| end.rsplit_once(':')).and_then(|(_, port)| port.parse().ok());
    let port = port.unwrap_or(if is_encrypted { 443 } else { 80 });
    let target = if target.starts_with('/') { target.to_owned() } else { format!("/{target}") };
    Some((HarServer { name: name.to_owned(), port, is_encrypted }, target))
}

fn headers(message: &Value) -> Headers {
    let mut headers = Headers::default();
    for field in message.get("headers").and_then(Value::as_array).into_iter().flatten() {
        let part = |part: &str| field.get(part).and_then(Value::as_str);
        if let (Some(name), Some(value)) = (part("name"), part("value")) {
            // HTTP/2 writes method and target as fields, too.
            let is_kept =
                !name.starts_with(':') && !TRANSFER_HEADERS.contains(&name.to_ascii_lowercase().as_str());
            if is_kept {
                // Browsers join the values of a repeated field, such as `Set-Cookie`, with line ends.
                let lines = value.split(['\r', '\n']).filter(|line| !line.is_empty() || value.is_empty());
                lines.for_each(|line| headers.push(name, line));
            }
        }
    }
    headers
}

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
fn form(data: &Value, headers: &mut Headers) -> Option<Vec<u8>> {
    let text =
        |value: &Value, name: &str| value.get(name).and_then(Value::as_str).unwrap_or_default().to_owned();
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
    let escaped = |text: &str| -> String {
        let escape = |byte: u8| match byte {
            b' ' => "+".to_owned(),
            _ if byte.is_ascii_alphanumeric() || b"*-._".contains(&byte) => char::from(byte).to_string(),
            _ => format!("%{byte:02X}"),
        };
        text.bytes().map(escape).collect()
    };
    let pairs: Vec<String> =
        pairs.map(|(name, value)| format!("{}={}", escaped(&name), escaped(&value))).collect();
    Some(pairs.join("&").into_bytes())
}

fn content(content_object: &Value) -> Vec<u8> {
    let text = content_object.get("text").and_then(Value::as_str).unwrap_or_default();
    let is_packed = content_object.get("encoding").and_then(Value::as_str) == Some("base64");
    let packed = is_packed.then(|| BASE64.decode(text.as_bytes()).ok()).flatten();
    packed.unwrap_or_else(|| text.as_bytes().to_vec())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn entry(method: &str, url: &str, second: u8, content: &Value) -> Value {
        json!({
            "startedDateTime": format!("2026-12-24T10:00:{second:02}.000+01:00"),
            "time": 12.5,
            "request": {"method": method, "url": url, "headers": [
                {"name": ":authority", "value": "bmc"},
                {"name": "Authorization", "value": "Basic bGFiOmdlaGVpbQ=="},
            ]},
            "response": {"status": 200, "headers": [{"name": "Content-Encoding", "value": "br"}], "content": content},
        })
    }

    fn imported(entries: &[Value]) -> Result<HarImport, String> {
        let archive = json!({"log": {"version": "1.2", "entries": entries}}).to_string();
        assert!(is_archive(archive.as_bytes()));
        import("a/bmc.har", format!("\u{feff}{archive}").as_bytes(), &ConsoleOptions::default())
    }

    #[test]
    fn each_server_has_a_transcript_without_secrets() {
        let power = json!({"size": 20, "text": "eyJQb3dlclN0YXRlIjoiT24ifQ==", "encoding": "base64"});
        let read = imported(&[
            entry("GET", "https://bmc/redfish/v1/Systems/1#top", 1, &power),
            entry("GET", "http://lab:geheim@[::1]:8080?a=b", 0, &json!({"size": 3})),
            json!({"request": {}}),
        ])
        .unwrap();
        let names: Vec<&String> = read.dialogues.keys().collect();
        assert_eq!(names, ["[::1]:8080", "bmc"]);
        let text = |name: &str| read.dialogues[name].lines().collect::<String>();
        let bmc = text("bmc");
        assert!(bmc.contains(r#""protocol":"redfish","transport":"tls","port":443"#), "{bmc}");
        assert!(
            bmc.contains("GET /redfish/v1/Systems/1 HTTP/1.1") && bmc.contains("Basic ********"),
            "{bmc}"
        );
        assert!(bmc.contains(r#"{\"PowerState\":\"On\"}"#) && bmc.contains(r#"{"t":1.0125"#), "{bmc}");
        let other = text("[::1]:8080");
        assert!(other.contains("GET /?a=b HTTP/1.1") && other.contains(r#""port":8080"#), "{other}");
        assert!(!other.contains("geheim") && !other.contains(":authority"), "{other}");
        assert_eq!(read.warnings.len(), 2, "{:?}", read.warnings);
    }

    #[test]
    fn a_form_is_made_of_its_parameters_and_its_secrets_are_masked_on_every_server() {
        let mut login = entry("POST", "http://pdu/", 1, &json!({}));
        let params = json!([{"name": "pw", "value": "Wal&nut 77"}, {"name": "outlet", "value": "3"}]);
        login["request"]["postData"] = json!({"params": params});
        login["request"]["cookies"] = json!([{"name": "id", "value": "7f3c9a51e2"}]);
        let echo = entry("GET", "http://other/7f3c9a51e2", 0, &json!({"text": "<b>Wal&amp;nut 77</b>"}));
        let read = imported(&[echo, login]).unwrap();
        let pdu = read.dialogues["pdu"].canonical();
        let other = read.dialogues["other"].canonical();
        assert!(pdu.contains(r"Content-Length: 20\r\n\r\npw=********&outlet=3"), "{pdu}");
        assert!(other.contains("GET /******** ") && other.contains(r"15\r\n\r\n<b>********</b>"), "{other}");
    }

    #[test]
    fn joined_fields_are_split_and_websocket_gets_a_warning() {
        let mut entry = entry("GET", "http://pdu/", 0, &json!({"text": "ok"}));
        entry["response"]["headers"] = json!([{"name": "Set-Cookie", "value": "a=Abc123xyz\nb=Def456uvw"}]);
        entry["_webSocketMessages"] = json!([{"type": "send", "data": "off 3"}]);
        let read = imported(&[entry]).unwrap();
        let text = read.dialogues["pdu"].canonical();
        assert!(text.contains(r"Set-Cookie: a=********\r\nSet-Cookie: b=********\r\n"), "{text}");
        assert!(matches!(&read.warnings[..], [warning] if warning.contains("1 messages of WebSocket")));
    }

    #[test]
    fn invalid_input_is_refused_with_a_reason() {
        assert!(imported(&[]).unwrap_err().contains("nothing is said"));
        let error = import("x.har", b"{\"log\":{", &ConsoleOptions::default()).unwrap_err();
        assert!(error.starts_with("x.har:1:8: this is no whole HAR file"), "{error}");
        assert!(!is_archive(b"{\"transcript\":\"1.0\"}"));
    }
}
