//! Imports the answers of an iLO, as `hpilo_cli --save-response` and `locfg.pl` save them.

use std::time::Duration;

use fencelab_base::text::{RecordedText, RecordingFormat};
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::{DeviceIdentity, Map, Side, Transcript, TranscriptEvent, TranscriptHeader};

use super::console::ConsoleOptions;
use crate::link::web;

/// The number of bytes at the start of an answer that are searched for RIBCL.
const START_BYTES: usize = 2048;

/// The lines of a saved answer.
struct AnswerLines;

impl RecordingFormat for AnswerLines {
    fn is_own_line(&self, line: &[u8]) -> bool {
        line.starts_with(b"HTTP/1.") || line.starts_with(b"<?xml")
    }
}

/// Returns the answer in a file, with or without the HTTP around it.
#[must_use]
pub fn find(bytes: &[u8]) -> Option<RecordedText<'_>> {
    let mut answer = RecordedText::read(bytes, &AnswerLines)?;
    let above = answer.bytes.iter().take_while(|byte| **byte == b'\n').count();
    answer.bytes.to_mut().drain(..above);
    let start = String::from_utf8_lossy(answer.bytes.get(..START_BYTES).unwrap_or(&answer.bytes));
    (start.contains("<RIBCL") && start.contains("<RESPONSE")).then_some(answer)
}

/// Returns a transcript with one session for each file, which is given by its name and its content. The request
/// was not saved, so a name such as `get_fw_version.raw` is kept as the session's `query`.
#[must_use]
pub fn import(source: &str, files: &[(String, Vec<u8>)], options: &ConsoleOptions) -> Transcript {
    let mut redactor = Redactor::new(options.secrets.clone());
    let mut events = Vec::new();
    for (session, (name, bytes)) in (1..).zip(files) {
        let mut details = Map::new();
        details.insert("unheard".into(), "imported from a saved answer: the request is not known".into());
        let query = name.split('.').next().unwrap_or_default().to_ascii_uppercase();
        if query.starts_with("GET_") && query.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
            details.insert("query".into(), query.into());
        }
        let answer = match std::str::from_utf8(bytes) {
            Ok(text) => TranscriptEvent::say_text(Duration::ZERO, session, Side::Device, text),
            Err(_) => TranscriptEvent::say_hex(Duration::ZERO, session, Side::Device, bytes.clone()),
        };
        redactor.learn(&answer);
        events.extend([
            TranscriptEvent::open(Duration::ZERO, session, details),
            answer,
            TranscriptEvent::close(Duration::ZERO, session, Side::Device),
        ]);
    }
    for event in &mut events {
        redactor.redact(event);
        redactor.clean(event);
    }
    let is_http = files.iter().any(|(_, bytes)| bytes.starts_with(b"HTTP/"));
    let link = web::link(if is_http { &web::HTTPS } else { &web::TLS }, &[]).info(options.port);
    let identity = options.device.clone().unwrap_or_else(|| DeviceIdentity::new("unknown", "unknown"));
    let header = TranscriptHeader {
        by: options.by.clone(),
        provenance: Some(format!("answers of an iLO, {}", TranscriptHeader::imported_from(source))),
        ..TranscriptHeader::new(identity, link)
    };
    Transcript { header, events }
}
