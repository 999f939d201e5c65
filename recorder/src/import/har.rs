//! Imports HTTP archives (HAR 1.2), in which browsers and proxies save HTTP traffic, and the cassettes of VCR.

mod cassette;
mod entry;
mod losses;
mod yaml;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use fencelab_base::text::{JsonLines, read_json};
use fencelab_transcript::Transcript;
use fencelab_transcript::redact::Redactor;
use serde_json::Value;

use self::entry::{HarEntry, HarServer};
use self::losses::{ArchiveLosses, EntryLoss};
use super::console::ConsoleOptions;
use super::console::transcript::partly_masked;
use crate::link::ClientTrust;
use crate::link::console::StreamCarrier;
use crate::link::web::{HTTP, HTTPS, REDFISH, WebProtocol};
use crate::link::{RecordedProtocol, StreamSettings};

/// The bytes at the start of a file in which an archive must begin.
const START_BYTES: usize = 4 << 10;

/// The result of importing an HTTP archive.
#[derive(Clone, Debug)]
pub struct HarImport {
    /// One transcript for each server, by its name. If a host was asked with and without TLS, the name of the plain server begins
    /// with `http://`.
    pub dialogues: BTreeMap<String, Transcript>,
    /// The name of the server that is most likely the device. The others may only serve fonts and scripts, or redirect.
    pub device: String,
    /// Warnings for the user about what could not be read.
    pub warnings: Vec<String>,
}

/// Returns whether these bytes are an archive: a JSON object that begins with `log`, or a cassette.
pub fn is_archive(bytes: &[u8]) -> bool {
    let (start, _) = JsonLines::read(bytes.get(..START_BYTES).unwrap_or(bytes));
    let text: String = String::from_utf8_lossy(&start).split_whitespace().collect();
    text.split_once('{').is_some_and(|(_, members)| members.starts_with("\"log\":{"))
        || cassette::is_cassette(bytes)
}

/// Imports an archive. `name` identifies it in errors and in the header's provenance.
///
/// # Errors
/// The bytes are not an archive, or it has no requests.
pub fn import(name: &str, bytes: &[u8], options: &ConsoleOptions) -> Result<HarImport, String> {
    let mut losses = ArchiveLosses::default();
    let (entries, notes) = if cassette::is_cassette(bytes) {
        (cassette::entries(name, bytes, &mut losses)?, Vec::new())
    } else {
        archive_entries(name, bytes)?
    };
    let readable = read_entries(&entries, &mut losses);
    let warnings = [notes, losses.warnings(name)].concat();
    if readable.is_empty() {
        let reasons: String = warnings.iter().map(|warning| format!("\n{warning}")).collect();
        return Err(format!("{name}: the file contains no usable request{reasons}"));
    }

    let start = readable.iter().filter_map(|entry| entry.at).min();
    let is_dated = start.is_some() && !losses.has(EntryLoss::NoZone) && !losses.has(EntryLoss::Untimed);
    let mut servers: BTreeMap<HarServer, Vec<HarEntry>> = BTreeMap::new();
    for entry in readable {
        servers.entry(entry.server.clone()).or_default().push(entry);
    }
    let encrypted: Vec<String> =
        servers.keys().filter(|server| server.is_encrypted).map(|server| server.name.clone()).collect();
    let label = |server: &HarServer| {
        let is_second = !server.is_encrypted && encrypted.contains(&server.name);
        if is_second { format!("http://{}", server.name) } else { server.name.clone() }
    };
    // The device is the server that has answered the most calls.
    let device = servers.iter().min_by_key(|(_, entries)| Reverse(calls(entries)));
    let device = device.map(|(server, _)| label(server)).unwrap_or_default();

    let base_name = name.rsplit('/').next().unwrap_or(name);
    let mut redactor = Redactor::new(options.secrets.clone());
    let dialogues = servers.into_iter().map(|(server, entries)| {
        let web = protocol(&entries);
        let carrier =
            if web.name() == HTTP.name() { StreamCarrier::Http } else { StreamCarrier::Https(None) };
        let streams =
            StreamSettings { carrier, prompts: options.prompts.clone(), trust: ClientTrust::default() };
        let sessions =
            entries.into_iter().map(|entry| entry.into_session(start.unwrap_or_default(), is_dated));
        (label(&server), partly_masked(base_name, web, &streams, sessions.collect(), options, &mut redactor))
    });
    let mut dialogues: BTreeMap<String, Transcript> = dialogues.collect();
    // One server may get a token from another.
    dialogues.values_mut().for_each(|transcript| redactor.clean_all(&mut transcript.events));
    if cassette::is_cassette(bytes) || losses.has(EntryLoss::Untimed) {
        dialogues.values_mut().for_each(|transcript| transcript.header.mark_times_as_invented());
    }
    Ok(HarImport { dialogues, device, warnings })
}

/// Returns the entries of a HAR file, and the warnings about its text.
fn archive_entries(name: &str, bytes: &[u8]) -> Result<(Vec<Value>, Vec<String>), String> {
    let (archive, notes) = read_json(bytes, |text| serde_json::from_slice::<Value>(text));
    let mut archive = archive.map_err(|error| {
        let place = format!("{name}:{}:{}", error.line(), error.column());
        notes.explain(name, format_args!("{place}: this is not a complete HAR file: {error}"))
    })?;
    match archive.pointer_mut("/log/entries").map(Value::take) {
        Some(Value::Array(entries)) => Ok((entries, notes.warnings(name))),
        _ => Err(format!("{name}: this is not a HAR file: it has no `log.entries`")),
    }
}

/// Reads the entries that went to a server, and notes all that is lost.
fn read_entries(entries: &[Value], losses: &mut ArchiveLosses) -> Vec<HarEntry> {
    let mut read: Vec<HarEntry> = Vec::new();
    for (number, json) in (1..).zip(entries) {
        if json["_webSocketMessages"].as_array().is_some_and(|frames| !frames.is_empty()) {
            losses.add(number, EntryLoss::Frames);
        }
        match HarEntry::from_json(json) {
            Ok(mut entry) => {
                entry.losses.iter().for_each(|loss| losses.add(number, *loss));
                entry.at = entry.at.or_else(|| read.last()?.at);
                read.push(entry);
            }
            Err(loss) => losses.add(number, loss),
        }
    }
    read
}

/// Counts the requests that were answered with more than a redirection or a part of a page.
fn calls(entries: &[HarEntry]) -> usize {
    let answers = entries.iter().filter_map(|entry| entry.response.as_ref());
    let is_call = |status: u16, kind: &str| {
        status < 300 && !["image/", "font", "css", "script"].iter().any(|part| kind.contains(part))
    };
    answers
        .filter(|answer| is_call(answer.status, answer.headers.get("content-type").unwrap_or_default()))
        .count()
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
        assert!(matches!(&read.warnings[..], [warning] if warning.contains("entry 1: WebSocket messages")));
    }

    /// Imports a good entry and a second one with these changes. Returns the text of the transcript, and the warnings.
    fn with_second(changes: &[(&str, Value)]) -> (String, String) {
        let mut second = entry("GET", "http://pdu/second", 1, &json!({"text": "two"}));
        for (path, value) in changes {
            *path.split('/').fold(&mut second, |at, key| &mut at[key]) = value.clone();
        }
        let read = imported(&[entry("GET", "http://pdu/first", 0, &json!({"text": "one"})), second]).unwrap();
        (read.dialogues["pdu"].canonical(), read.warnings.join("\n"))
    }

    #[test]
    fn other_spellings_are_read_without_a_warning() {
        for (path, value, wanted) in [
            ("response/status", json!("202"), "HTTP/1.1 202"),
            ("response/status", json!(202.0), "HTTP/1.1 202"),
            ("response/content", json!({"encoding": "base64", "text": "b3V0bGV0\r\nIG9mZg"}), "outlet off"),
            ("request/postData", json!({"params": [{"name": "outlet", "value": 3}]}), "outlet=3"),
            ("request/url", json!("http://pdu/a b"), "GET /a%20b HTTP"),
        ] {
            let (text, warnings) = with_second(&[(path, value)]);
            assert!(text.contains(wanted) && warnings.is_empty(), "{path}: {text} {warnings}");
        }
    }

    #[test]
    fn converted_text_is_declared_as_utf8() {
        let headers = json!([{"name": "Content-Type", "value": "text/html; charset=ISO-8859-1"}]);
        let (text, warnings) =
            with_second(&[("response/headers", headers), ("response/content", json!({"text": "Küche"}))]);
        assert!(text.contains("text/html; charset=utf-8") && text.contains("Küche"), "{text}");
        assert!(warnings.contains("entry 2: the browser converted"), "{warnings}");
    }

    #[test]
    fn each_loss_has_a_warning_that_names_its_entry() {
        let failed = ("response/status", json!(0));
        for (changes, is_kept, wanted) in [
            (vec![("_fromCache", json!("disk"))], false, "its cache"),
            (vec![("response/statusText", json!("Internal Redirect"))], false, "without asking the device"),
            (
                vec![failed.clone(), ("response/_error", json!("net::ERR_BLOCKED_BY_CLIENT"))],
                false,
                "blocked",
            ),
            (vec![("request/url", json!("data:image/png;base64,second"))], false, "neither http nor"),
            (vec![("request/method", json!("GET /x"))], false, "method or URL is invalid"),
            (vec![("request/url", json!("http://pdu:80800/second"))], false, "method or URL is invalid"),
            (vec![failed], true, "failed"),
            (vec![("response/status", json!("fine"))], true, "status is not a number"),
            (
                vec![("response/content", json!({"encoding": "base64", "text": "tw*o"}))],
                true,
                "invalid Base64",
            ),
            (vec![("response/content", json!({"size": 3}))], true, "answer's body is missing"),
            (vec![("request/bodySize", json!(9))], true, "request's body is missing"),
            (vec![("request/headers", json!([{"name": "X"}]))], true, "header field"),
            (vec![("startedDateTime", json!("2026-12-24T10:00:01"))], true, "no time zone"),
            (vec![("startedDateTime", json!("noon"))], true, "time cannot be read"),
        ] {
            let (text, warnings) = with_second(&changes);
            assert!(warnings.contains("entry 2: ") && warnings.contains(wanted), "{wanted}: {warnings}");
            assert_eq!(text.contains("/second"), is_kept, "{wanted}: {text}");
            assert!(!text.contains("tw*o"), "{text}");
        }
    }

    #[test]
    fn a_redirection_to_tls_is_a_server_of_its_own() {
        let mut first = entry("GET", "http://bmc/", 0, &json!({}));
        first["response"]["status"] = json!(301);
        let read = imported(&[first, entry("GET", "https://bmc/redfish/v1/", 1, &json!({}))]).unwrap();
        let protocol = |name: &str| read.dialogues[name].header.link.protocol.as_str();
        assert_eq!([protocol(&read.device), protocol("http://bmc")], ["redfish", "http"]);
    }

    #[test]
    fn invalid_input_is_refused_with_a_reason() {
        assert!(imported(&[]).unwrap_err().contains("no usable request"));
        assert!(
            imported(&[json!(7)])
                .unwrap_err()
                .contains("entry 1: the request is left out, because its method")
        );
        let error = import("x.har", b"{\"log\":{", &ConsoleOptions::default()).unwrap_err();
        assert!(error.starts_with("x.har:1:8: this is not a complete HAR file"), "{error}");
        assert!(!is_archive(b"{\"transcript\":\"1.0\"}"));
    }
}
