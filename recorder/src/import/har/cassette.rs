//! Converts the cassettes in which the tests of API clients keep real HTTP traffic into the entries of an archive.
//!
//! Ruby's VCR, VCR.py, Betamax, go-vcr and PHP-VCR write the same things under slightly different names, in YAML or JSON.

use data_encoding::BASE64;
use fencelab_base::encoding::to_utf8;
use fencelab_wire::http::coding::ContentCoding;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::START_BYTES;
use super::losses::{ArchiveLosses, EntryLoss};
use super::yaml;

/// The names of the list of interactions.
const LISTS: [&str; 2] = ["http_interactions", "interactions"];
/// Cassettes have whole seconds, so this distance keeps the order of the entries within one.
const STEP: SignedDuration = SignedDuration::from_millis(2);
/// The most bytes to which one content is unpacked.
const UNPACKED_MAX: usize = 16 << 20;

/// Returns whether these bytes begin like a cassette.
pub(super) fn is_cassette(bytes: &[u8]) -> bool {
    let start = to_utf8(bytes.get(..START_BYTES).unwrap_or(bytes));
    let start = String::from_utf8_lossy(&start);
    let packed: String = start.split_whitespace().collect();
    let is_json = packed.starts_with('{');
    let has_list = |list: &&str| {
        start.lines().any(|line| line.trim_end().strip_suffix(':') == Some(*list))
            || is_json && packed.contains(&format!("\"{list}\":[{{"))
    };
    // PHP-VCR writes only the list.
    LISTS.iter().any(has_list) || packed.trim_start_matches("---").starts_with("-request:")
}

/// Returns the interactions of a cassette as the entries of an archive.
pub(super) fn entries(name: &str, bytes: &[u8], losses: &mut ArchiveLosses) -> Result<Vec<Value>, String> {
    let bytes = to_utf8(bytes);
    let text = String::from_utf8_lossy(&bytes);
    let damaged =
        |line: usize, reason: &str| format!("{name}:{line}: this is not a complete cassette: {reason}");
    let cassette: Value = if text.trim_start().starts_with('{') {
        serde_json::from_str(&text).map_err(|error| damaged(error.line(), &error.to_string()))?
    } else {
        yaml::read(&text).map_err(|error| damaged(error.line, &error.reason))?
    };
    let interactions = cassette.as_array().or_else(|| first(&cassette, &LISTS).as_array());
    let interactions =
        interactions.ok_or_else(|| format!("{name}: this cassette has no list of interactions"))?;
    let mut previous: Option<Timestamp> = None;
    let mut entries = Vec::new();
    for (number, interaction) in (1..).zip(interactions) {
        let after = |distance| previous.and_then(|previous| previous.checked_add(distance).ok());
        let at = match time(interaction) {
            Some(at) => after(STEP).map_or(at, |earliest| at.max(earliest)),
            None => {
                losses.add(number, EntryLoss::Untimed);
                after(SignedDuration::from_secs(1)).unwrap_or_default()
            }
        };
        previous = Some(at);
        entries.push(entry(interaction, at));
    }
    Ok(entries)
}

/// Returns the first of these members that has a value.
fn first<'a>(object: &'a Value, names: &[&str]) -> &'a Value {
    names.iter().map(|name| &object[name]).find(|value| !value.is_null()).unwrap_or(&Value::Null)
}

/// Returns when an interaction was recorded, or else the time of the server.
fn time(interaction: &Value) -> Option<Timestamp> {
    let parse = |text: &str| {
        let http = jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(text).ok();
        http.or_else(|| text.parse().ok()).or_else(|| format!("{text}Z").parse().ok())
    };
    let recorded = interaction["recorded_at"].as_str().and_then(parse);
    recorded.or_else(|| parse(&header(&interaction["response"], "date")?))
}

/// Returns an address with a stand-in for a server that has none on the web: a Unix socket, or the placeholder by which a cassette
/// hides its server, such as `<DOCKER_HOST>`.
fn web_address(address: &str) -> String {
    let is_socket = address.split_once("://").is_some_and(|(scheme, _)| scheme.ends_with("unix"));
    let target = match address.strip_prefix('<') {
        Some(rest) => rest.split_once('>').map(|(_, target)| target),
        None if is_socket => address.split_once(".sock").map(|(_, target)| target),
        None => None,
    };
    target.map_or_else(|| address.to_owned(), |target| format!("http://localhost{target}"))
}

/// Converts an interaction into an entry of HAR. Its duration is not known, and is given as one millisecond.
fn entry(interaction: &Value, at: Timestamp) -> Value {
    let (request, response) = (&interaction["request"], &interaction["response"]);
    let status = [&response["status"]["code"], first(response, &["code", "status_code", "status"])];
    json!({
        "startedDateTime": at.to_string(),
        "time": 1,
        "request": {
            "method": request["method"].as_str().map(str::to_ascii_uppercase),
            "url": first(request, &["uri", "url"]).as_str().map(web_address),
            "headers": headers(request),
            "postData": content(request),
        },
        "response": {
            "status": status.into_iter().find(|status| !status.is_null()),
            "headers": headers(response),
            "content": content(response),
        },
    })
}

/// Returns the header fields of a message. Each has a value or a list of them.
fn fields(message: &Value) -> impl Iterator<Item = (&String, Option<String>)> {
    let members = message["headers"].as_object().into_iter().flatten();
    members.flat_map(|(name, values)| {
        let values = values.as_array().map_or(std::slice::from_ref(values), Vec::as_slice);
        values.iter().map(move |value| {
            (name, bytes(value).map(|content| String::from_utf8_lossy(&content).into_owned()))
        })
    })
}

fn header(message: &Value, wanted: &str) -> Option<String> {
    fields(message).find(|(name, _)| name.eq_ignore_ascii_case(wanted))?.1
}

fn headers(message: &Value) -> Vec<Value> {
    fields(message).map(|(name, value)| json!({"name": name, "value": value})).collect()
}

/// Returns the bytes of a text or of a content, or `None` if they cannot be decoded.
fn bytes(value: &Value) -> Option<Vec<u8>> {
    match value {
        Value::Null => Some(Vec::new()),
        Value::String(text) => Some(text.clone().into_bytes()),
        Value::Number(number) => Some(number.to_string().into_bytes()),
        Value::Object(members) => match members.get(yaml::BASE64).and_then(Value::as_str) {
            Some(text) => BASE64.decode(text.split_whitespace().collect::<String>().as_bytes()).ok(),
            None => bytes(members.get("string")?),
        },
        Value::Bool(_) | Value::Array(_) => None,
    }
}

/// Returns the content of a message. An archive has it unpacked, and a cassette may have it as it was sent.
fn content(message: &Value) -> Value {
    let Some(sent) = bytes(first(message, &["body", "content"])) else {
        return json!({"encoding": "unknown"});
    };
    let coding = header(message, "content-encoding").and_then(|name| ContentCoding::from_name(name.trim()));
    let unpacked = coding.and_then(|coding| coding.decode(&sent, UNPACKED_MAX).ok());
    json!({"encoding": "base64", "text": BASE64.encode(&unpacked.unwrap_or(sent))})
}

#[cfg(test)]
mod tests {
    use super::super::{import, is_archive};
    use super::*;
    use crate::import::console::ConsoleOptions;

    fn imported(cassette: &str) -> Result<(String, String), String> {
        assert!(is_archive(cassette.as_bytes()), "{cassette}");
        let read = import("c.yml", cassette.as_bytes(), &ConsoleOptions::default())?;
        assert!(read.dialogues.keys().all(|server| server == "pve:8006" || server.starts_with("localhost")));
        Ok((read.dialogues.values().next().unwrap().canonical(), read.warnings.join("\n")))
    }

    #[test]
    fn each_dialect_gives_the_same_dialogue() {
        let packed = BASE64.encode(&ContentCoding::Gzip.encode(b"is running"));
        let ruby = "---\nhttp_interactions:\n- request:\n    method: post\n    uri: URL\n    body:\n      \
                    encoding: UTF-8\n      string: password=Walnut77x\n  response:\n    status:\n      code: 202\n    \
                    body:\n      string: !binary |-\n        aXMgcnVu\n        bmluZw==\n    http_version: \n  \
                    recorded_at: Wed, 27 Mar 2019 15:14:19 GMT\n";
        let python = format!(
            "interactions:\n- request: {{body: password=Walnut77x, method: POST, uri: 'URL'}}\n  response:\n    \
             body:\n      string: !!binary {packed}\n    headers:\n      Content-Encoding: [gzip]\n      \
             date: ['Wed, 27 Mar 2019 15:14:19 GMT']\n    status: {{code: 202}}\n"
        );
        let go = "version: 2\ninteractions:\n- request: {body: password=Walnut77x, method: POST, url: 'URL'}\n  \
                  response: {body: is running, status: 202 Accepted, code: 202}\n";
        let php = "-\n  request: {method: POST, url: 'URL', body: password=Walnut77x}\n  \
                   response: {status: {code: '202'}, headers: {Server: x}, body: 'is running'}\n";
        let betamax = r#"{"http_interactions": [{"recorded_at": "2019-03-27T15:14:19",
            "request": {"method": "POST", "uri": "URL", "body": {"string": "password=Walnut77x"}},
            "response": {"status": {"code": 202}, "body": {"base64_string": "aXMgcnVubmluZw=="}}}]}"#;
        for (cassette, has_time) in
            [(ruby, true), (python.as_str(), true), (go, false), (php, false), (betamax, true)]
        {
            let (text, warnings) = imported(&cassette.replace("URL", "https://pve:8006/start")).unwrap();
            for part in ["POST /start HTTP/1.1", "password=********", "HTTP/1.1 202", r"\r\n\r\nis running"] {
                assert!(text.contains(part), "{part}: {text}");
            }
            assert_eq!(text.contains(r#""captured":"2019-03-27T15:14:19"#), has_time, "{text}");
            assert_eq!(warnings.is_empty(), has_time, "{warnings}");
        }
    }

    #[test]
    fn a_socket_or_a_placeholder_stands_for_a_server() {
        for server in ["<DOCKER_HOST>", "unix:///var/run/docker.sock", "http+unix://%2Frun%2Fdocker.sock"] {
            let cassette = format!(
                "interactions:\n- request: {{method: GET, uri: '{server}/v1.16/info'}}\n  response: {{code: 200, body: x}}\n"
            );
            let (text, _) = imported(&cassette).unwrap();
            assert!(text.contains("GET /v1.16/info HTTP/1.1"), "{server}: {text}");
        }
    }

    #[test]
    fn a_damaged_cassette_is_refused_with_its_line() {
        let cut = imported("interactions:\n- request:\n    body: 'abc").unwrap_err();
        assert!(cut.starts_with("c.yml:3: this is not a complete cassette"), "{cut}");
        let deep = imported(&format!("interactions:\n{}x", "- ".repeat(200))).unwrap_err();
        assert!(deep.contains("nested too deeply"), "{deep}");
        let level = |n: usize| format!("- &a{} [{}]\n", n + 1, format!("*a{n},").repeat(9));
        let repeated = format!("interactions:\n- &a0 x\n{}", (0..20).map(level).collect::<String>());
        assert!(imported(&repeated).unwrap_err().contains("aliases expand to too much data"));
    }
}
