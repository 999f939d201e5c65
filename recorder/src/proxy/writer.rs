//! The thread that converts relayed traffic into events and writes them.

use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use fencelab_transcript::{EventKind, Side, TranscriptEvent};
use fencelab_wire::tap::Direction;

use super::{RecordingSummary, RelayMessage};
use crate::dialogues::{StreamEvent, StreamTranscriber, TURN_TIMEOUT};
use crate::link::LinkKind;
use crate::listen::DatagramTranscriber;
use crate::{DeviceLink, RedactingWriter};

/// The time for which datagrams are batched in a busy dialogue. Meanwhile the relay need not wake the writer,
/// which would cost more than relaying. A killed program loses at most this much.
const BATCH_TIME: Duration = Duration::from_millis(2);

/// The interval at which silent streams are checked for turns that have timed out.
const CHECK_INTERVAL: Duration = Duration::from_secs(TURN_TIMEOUT.as_secs() / 4);

/// The number of different warnings that are kept.
const WARNINGS_MAX: usize = 16;

/// The writer that converts the relay's messages into events of a transcript.
pub(super) struct EventWriter {
    writer: RedactingWriter,
    started: Instant,
    converter: TrafficConverter,
    summary: RecordingSummary,
    failed: Option<fencelab_transcript::Error>,
}

/// The converter for the link's kind of traffic.
enum TrafficConverter {
    Datagrams(DatagramTranscriber<u64>),
    Streams(Box<StreamTranscriber>),
}

impl EventWriter {
    pub(super) fn new(writer: RedactingWriter, link: &DeviceLink, started: Instant) -> Self {
        let converter = match link.kind() {
            LinkKind::Datagrams(datagrams) => {
                TrafficConverter::Datagrams(DatagramTranscriber::new(datagrams))
            }
            LinkKind::Streams(streams) => {
                TrafficConverter::Streams(Box::new(StreamTranscriber::new(streams, link.secrets())))
            }
        };
        Self { writer, started, converter, summary: RecordingSummary::default(), failed: None }
    }

    /// Writes until it is asked to finish. It continues after an error, because the next event may succeed.
    pub(super) fn write(
        mut self,
        messages: &Receiver<Box<RelayMessage>>,
    ) -> Result<RecordingSummary, fencelab_transcript::Error> {
        // The first message of a burst wakes the writer, and the rest find it awake.
        'dialogue: loop {
            let mut next = match messages.recv_timeout(CHECK_INTERVAL) {
                Ok(message) => Some(message),
                Err(RecvTimeoutError::Timeout) => {
                    self.write_what_is_ready(self.started.elapsed());
                    None
                }
                Err(RecvTimeoutError::Disconnected) => break,
            };
            while let Some(message) = next.take() {
                if !self.handle_message(*message) {
                    break 'dialogue;
                }
                next = messages.try_recv().ok().or_else(|| {
                    std::thread::sleep(BATCH_TIME);
                    messages.try_recv().ok()
                });
            }
        }
        if let TrafficConverter::Streams(dialogues) = &mut self.converter {
            let rest = dialogues.finish();
            self.record_turns(rest);
        }
        self.writer.finish()?;
        let summary =
            RecordingSummary { events: self.writer.events(), masked: self.writer.masked(), ..self.summary };
        self.failed.map_or(Ok(summary), Err)
    }

    /// Handles one message of the relay, and returns whether more may come.
    fn handle_message(&mut self, message: RelayMessage) -> bool {
        match (message, &mut self.converter) {
            (RelayMessage::Finish, _) => return false,
            (RelayMessage::Unreachable { why }, _) => self.summary.unreachable = Some(why),
            (RelayMessage::Warning(warning), _) => keep_if_new(&mut self.summary.warnings, warning),
            (RelayMessage::RefusedServer(name), _) => keep_if_new(&mut self.summary.refused_servers, name),
            (
                RelayMessage::Datagram { at, client, direction, bytes },
                TrafficConverter::Datagrams(transcriber),
            ) => {
                // Clients are numbered in their order of arrival.
                self.summary.clients = self.summary.clients.max(client);
                match direction {
                    Direction::ToDevice => self.summary.to_device += 1,
                    Direction::FromDevice => self.summary.from_device += 1,
                }
                let at = at.duration_since(self.started);
                let known = transcriber.secrets().len();
                let events = transcriber.observe(client, at, direction, &bytes);
                self.writer.add_secrets(&transcriber.secrets()[known..]);
                for event in events {
                    self.record(event);
                }
            }
            (RelayMessage::Gone { client }, TrafficConverter::Datagrams(transcriber)) => {
                transcriber.forget(&client)
            }
            (
                RelayMessage::Stream { at, stream, event: stream_event },
                TrafficConverter::Streams(dialogues),
            ) => {
                let at = at.duration_since(self.started);
                if let StreamEvent::Begins(details) = &stream_event
                    && let Some(why) = details.get("error").and_then(serde_json::Value::as_str)
                {
                    self.summary.unreachable = Some(why.to_owned());
                }
                dialogues.handle_event(at, stream, stream_event);
                self.write_what_is_ready(at);
            }
            (RelayMessage::Mark { at, mark }, converter) => {
                let at = at.duration_since(self.started);
                let mark = TranscriptEvent::mark(at, 0, *mark);
                match converter {
                    TrafficConverter::Datagrams(_) => self.record(mark),
                    TrafficConverter::Streams(dialogues) => {
                        dialogues.add_event(mark);
                        self.write_what_is_ready(at);
                    }
                }
            }
            // The relay and the converter are always of the same kind.
            (RelayMessage::Datagram { .. } | RelayMessage::Gone { .. } | RelayMessage::Stream { .. }, _) => {}
        }
        true
    }

    fn write_what_is_ready(&mut self, now: Duration) {
        if let TrafficConverter::Streams(dialogues) = &mut self.converter {
            let ready = dialogues.take_ready(now);
            self.record_turns(ready);
        }
    }

    fn record_turns(&mut self, events: Vec<TranscriptEvent>) {
        if let TrafficConverter::Streams(dialogues) = &mut self.converter {
            self.writer.add_secrets(&dialogues.take_secrets());
        }
        for event in events {
            match event.kind {
                EventKind::Say { from: Side::Agent, .. } => self.summary.to_device += 1,
                EventKind::Say { from: Side::Device, .. } => self.summary.from_device += 1,
                _ if self.summary.from_device == 0 && crate::redacting_writer::is_answer(&event) => {
                    self.summary.from_device = 1
                }
                _ => {}
            }
            self.record(event);
        }
    }

    fn record(&mut self, event: TranscriptEvent) {
        if let Err(error) = self.writer.record(event)
            && self.failed.is_none()
        {
            tracing::error!("an event could not be recorded: {error}");
            self.failed = Some(error);
        }
    }
}

fn keep_if_new(texts: &mut Vec<String>, text: String) {
    if texts.len() < WARNINGS_MAX && !texts.contains(&text) {
        texts.push(text);
    }
}
