//! Converts parsed console sessions into a transcript.

use std::time::Duration;

use fencelab_transcript::redact::Redactor;
use fencelab_transcript::{DeviceIdentity, LinkInfo, Map, Side, Transcript, TranscriptHeader};
use fencelab_wire::Secret;

use super::ConsoleOptions;
use super::echo_mask::EchoMasker;
use super::session::{ImportedSession, SessionEventKind};
use crate::dialogues::{StreamEvent, StreamTranscriber, device_echoes};
use crate::link::console::StreamCarrier;
use crate::link::{RecordedProtocol, StreamSettings};
use crate::redacting_writer;

/// The silence that ends a turn of the device in files that lack the agent's input.
const WAIT: Duration = Duration::from_millis(500);
/// The latest time that a transcript can hold, in whole seconds. A later one comes from a damaged file.
const LATEST: Duration = Duration::from_secs(999_999_999);

/// Returns the transcript of all sessions of one device. `file` names their source, and `streams` describes
/// their protocol.
pub(in super::super) fn transcript(
    file: &str,
    protocol: &'static dyn RecordedProtocol,
    streams: &StreamSettings,
    sessions: Vec<ImportedSession>,
    options: &ConsoleOptions,
) -> Transcript {
    let mut redactor = Redactor::new(options.secrets.clone());
    let mut transcript = partly_masked(file, protocol, streams, sessions, options, &mut redactor);
    redactor.clean_all(&mut transcript.events);
    transcript
}

/// Returns a transcript in which a secret is masked from the point where its session names it. The redactor learns all of them.
pub(in super::super) fn partly_masked(
    file: &str,
    protocol: &'static dyn RecordedProtocol,
    streams: &StreamSettings,
    sessions: Vec<ImportedSession>,
    options: &ConsoleOptions,
    redactor: &mut Redactor,
) -> Transcript {
    let began = sessions.iter().find_map(|session| session.began);
    let port = sessions.iter().find_map(|session| session.port).or(protocol.ports().first().copied());
    let identity = options.device.clone().unwrap_or_else(|| DeviceIdentity::new("unknown", "unknown"));
    let header = TranscriptHeader {
        captured: began.map(redacting_writer::format_captured),
        by: options.by.clone(),
        provenance: Some(TranscriptHeader::imported_from(file)),
        redacted: protocol.redacted().iter().copied().map(String::from).collect(),
        ..TranscriptHeader::new(identity, LinkInfo::new(protocol.name(), protocol.transport(), port))
    };
    // Sessions may overlap, so their events are merged by time.
    let numbered = (0..).zip(sessions);
    let mut merged: Vec<(Duration, u64, StreamEvent)> = numbered
        .flat_map(|(number, session)| {
            stream_events(session, streams).map(move |(at, event)| (at, number, event))
        })
        .collect();
    merged.sort_by_key(|(at, _, _)| *at);
    let mut dialogues = StreamTranscriber::new(streams, &options.secrets);
    let mut events = Vec::new();
    for (at, number, event) in merged {
        events.extend(dialogues.take_ready(at));
        dialogues.handle_event(at, number, event);
    }
    events.extend(dialogues.finish());
    redactor.extend(&dialogues.take_secrets());
    Transcript { header, events }
}

/// Returns the stream events of a session with their times.
fn stream_events(
    session: ImportedSession,
    streams: &StreamSettings,
) -> impl Iterator<Item = (Duration, StreamEvent)> + use<> {
    let details = [("error", session.error), ("unheard", session.omissions)];
    let details: Map =
        details.into_iter().filter_map(|(name, text)| Some((name.to_owned(), text?.into()))).collect();
    let mut timeline = vec![(session.opened, StreamEvent::Begins(details))];
    let secrets = session.secrets.into_iter();
    timeline.extend(secrets.map(|secret| (session.opened, StreamEvent::Secret(Secret::new(secret)))));
    let chunks = session.events.iter().filter_map(|event| match &event.what {
        SessionEventKind::Data(side, bytes) => Some((*side, bytes.as_slice())),
        _ => None,
    });
    let is_terminal = !matches!(streams.carrier, StreamCarrier::Http | StreamCarrier::Https(_));
    if is_terminal && device_echoes(chunks) {
        timeline.push((session.opened, StreamEvent::Echoes));
    }
    let mut echo_masker = (!session.has_agent_input).then(|| EchoMasker::new(streams.prompts.clone()));
    let mut last = session.opened;
    for event in session.events {
        let at = event.at;
        let mut push_event = |stream_event| timeline.push((at, stream_event));
        match (event.what, &mut echo_masker) {
            (SessionEventKind::Data(Side::Device, bytes), Some(echo_masker)) => {
                if at.saturating_sub(last) >= WAIT {
                    echo_masker.handle_pause();
                    push_event(StreamEvent::Waits);
                }
                push_event(StreamEvent::Bytes(Side::Device, echo_masker.filter(&bytes)));
            }
            (SessionEventKind::Data(side, bytes), _) => push_event(StreamEvent::Bytes(side, bytes)),
            // Without a terminal there is no prompt, and a password is known by its name.
            (SessionEventKind::SecretDue, _) if !is_terminal => {}
            (SessionEventKind::SecretDue, _) => push_event(StreamEvent::SecretDue),
            (SessionEventKind::Lost(side, text), _) => push_event(StreamEvent::Lost(side, text)),
            (SessionEventKind::Note(text), _) => push_event(StreamEvent::Note(text)),
            (SessionEventKind::Closed(by), _) => push_event(StreamEvent::Ends(by, Map::new())),
        }
        last = at;
    }
    timeline.into_iter().map(|(at, event)| (at.min(LATEST), event))
}
