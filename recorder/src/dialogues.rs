//! Converts the bytes of concurrent streams into transcript events: turns, in chronological order.

mod dialogue;
mod echo;
mod queue;

use std::collections::HashMap;
use std::time::Duration;

use fencelab_transcript::redact::Redactor;
use fencelab_transcript::scan::{self, SecretScan};
use fencelab_transcript::turns::TurnBuilder;
use fencelab_transcript::{EventKind, Map, MessageBody, Side, TranscriptEvent};
use fencelab_wire::Secret;

use crate::link::StreamSettings;
use dialogue::StreamState;
pub(crate) use echo::device_echoes;
pub use echo::unechoed_warning;
use queue::{OrderedEvents, StreamTimes};

/// The silence after which a side's turn is over (FORMAT.md, 3). It also limits how long an unfinished turn
/// delays the turns of other streams.
pub const TURN_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns whether an event begins a request or a response of HTTP.
pub fn is_http(event: &TranscriptEvent) -> bool {
    let EventKind::Say { body: MessageBody::Text(text), .. } = &event.kind else { return false };
    let first = text.lines().next().unwrap_or_default();
    first.starts_with("HTTP/1.") || first.ends_with(" HTTP/1.1") || first.ends_with(" HTTP/1.0")
}

/// Something that happened on one stream; the input of [`StreamTranscriber`].
#[derive(Clone, Debug)]
pub enum StreamEvent {
    /// The stream begins, with the details of its `open`. If they include `error`, nothing follows.
    Begins(Map),
    /// A secret was given outside the stream, and may also occur in it.
    Secret(Secret),
    /// The agent's next input is a secret, up to the end of its line.
    SecretDue,
    /// The device echoes input, so a line that it does not echo is a secret.
    Echoes,
    /// This side sent bytes that are unknown, with an optional note about them.
    Lost(Side, Option<String>),
    /// Bytes exactly as this side sent them.
    Bytes(Side, Vec<u8>),
    /// A note that is not part of the dialogue. It ends the turn.
    Note(String),
    /// The speaker is waiting, so its turn is over.
    Waits,
    /// This side ends the stream, with extra fields for the `close`.
    Ends(Side, Map),
}

/// The converter from all streams of one recording to events in chronological order. The caller identifies
/// each stream by a number, which it must not reuse.
#[derive(Debug)]
pub struct StreamTranscriber {
    link: StreamSettings,
    redactor: Redactor,
    by_stream: HashMap<u64, StreamState>,
    /// The number of the last session in the transcript.
    last_session: u32,
    waiting: OrderedEvents,
    /// For each stream, the start of its earliest event that is not complete yet.
    pending_starts: StreamTimes,
    /// For each stream with an unfinished turn, the time of its last bytes.
    last_activity: StreamTimes,
    /// The secrets that the streams have shown since the caller last took them.
    found: Vec<scan::Secret>,
}

impl StreamTranscriber {
    /// Creates a converter without streams. The given secrets are masked wherever they occur.
    pub fn new(link: &StreamSettings, secrets: &SecretScan) -> Self {
        let redactor = Redactor::new(secrets.clone());
        Self {
            link: link.clone(),
            redactor,
            by_stream: HashMap::new(),
            last_session: 0,
            waiting: OrderedEvents::default(),
            pending_starts: StreamTimes::default(),
            last_activity: StreamTimes::default(),
            found: Vec::new(),
        }
    }

    /// Handles one event of a stream. Time must not go back.
    pub fn handle_event(&mut self, at: Duration, stream: u64, event: StreamEvent) {
        if let StreamEvent::Begins(details) = event {
            self.begin(at, stream, details);
        } else if let StreamEvent::Ends(side, extra) = event {
            if let Some(mut dialogue) = self.by_stream.remove(&stream) {
                self.waiting.extend(dialogue.flush());
                self.found.extend(dialogue.take_secrets());
                let end = TranscriptEvent::close(at, dialogue.session(), side);
                self.waiting.push(TranscriptEvent { extra, ..end });
            }
        } else if let Some(dialogue) = self.by_stream.get_mut(&stream) {
            self.waiting.extend(dialogue.handle_event(at, event));
            self.found.extend(dialogue.take_secrets());
        }
        let dialogue = self.by_stream.get(&stream);
        self.pending_starts.set(stream, dialogue.and_then(StreamState::pending_since));
        self.last_activity.set(stream, dialogue.map(StreamState::last_activity));
    }

    /// Adds an event that belongs to no stream.
    pub fn add_event(&mut self, event: TranscriptEvent) {
        self.waiting.push(event);
    }

    /// Removes and returns the events that can be written, because no earlier event can arrive any more.
    pub fn take_ready(&mut self, now: Duration) -> Vec<TranscriptEvent> {
        // End the turns that have been silent too long, or one idle stream would delay all others.
        while let Some((active_at, stream)) = self.last_activity.first()
            && now.saturating_sub(active_at) >= TURN_TIMEOUT
        {
            if let Some(dialogue) = self.by_stream.get_mut(&stream) {
                self.waiting.extend(dialogue.give_up());
                self.found.extend(dialogue.take_secrets());
            }
            self.pending_starts.set(stream, self.by_stream.get(&stream).and_then(StreamState::pending_since));
            self.last_activity.set(stream, None);
        }
        self.waiting.take(self.pending_starts.first().map(|(until, _)| until))
    }

    /// Returns all remaining events. Streams that have not ended get no `close`.
    pub fn finish(&mut self) -> Vec<TranscriptEvent> {
        // Sort by session, so that events with equal times have a fixed order.
        let mut unfinished: Vec<&mut StreamState> = self.by_stream.values_mut().collect();
        unfinished.sort_by_key(|dialogue| dialogue.session());
        for dialogue in unfinished {
            self.waiting.extend(dialogue.flush());
            self.found.extend(dialogue.take_secrets());
        }
        self.pending_starts = StreamTimes::default();
        self.waiting.take(None)
    }

    /// Returns the secrets that the streams have shown since the last call. Each is masked only in the rest of its own stream, so
    /// the caller must mask it in all other events.
    pub fn take_secrets(&mut self) -> Vec<scan::Secret> {
        std::mem::take(&mut self.found)
    }

    fn begin(&mut self, at: Duration, stream: u64, details: Map) {
        self.last_session = self.last_session.saturating_add(1);
        if details.contains_key("error") {
            self.waiting.push(TranscriptEvent::open(at, self.last_session, details));
            return;
        }
        let turns = TurnBuilder::new(self.last_session, self.redactor.clone())
            .with_pauses()
            .with_prompts(self.link.prompts.clone());
        self.by_stream.insert(stream, StreamState::new(turns, &self.link.carrier, at, details));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::link::{LinkKind, console};

    fn dialogues() -> StreamTranscriber {
        let link = console::telnet(&[]);
        let LinkKind::Streams(streams) = link.kind() else { panic!("{link:?}") };
        StreamTranscriber::new(streams, link.secrets())
    }

    fn at(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn lines(events: &[TranscriptEvent]) -> Vec<(u64, u32)> {
        events.iter().map(|event| (event.at.as_secs(), event.session)).collect()
    }

    fn bytes(side: Side, bytes: &[u8]) -> StreamEvent {
        StreamEvent::Bytes(side, bytes.to_vec())
    }

    #[test]
    fn what_began_first_is_written_first() {
        let mut dialogues = dialogues();
        for stream in [7, 8] {
            dialogues.handle_event(at(1), stream, StreamEvent::Begins(Map::new()));
        }
        dialogues.handle_event(at(2), 7, bytes(Side::Device, b"login: "));
        dialogues.handle_event(at(3), 8, bytes(Side::Device, b"login: "));
        dialogues.handle_event(at(4), 8, bytes(Side::Agent, b"lab\r"));
        dialogues.handle_event(at(5), 8, StreamEvent::Ends(Side::Agent, Map::new()));
        assert_eq!(dialogues.take_ready(at(5)), []);
        dialogues.handle_event(at(6), 7, bytes(Side::Agent, b"lab\r"));
        assert_eq!(lines(&dialogues.take_ready(at(6))), [(1, 2), (1, 1), (2, 1), (3, 2), (4, 2), (5, 2)]);
        assert_eq!(lines(&dialogues.finish()), [(6, 1)]);
    }

    #[test]
    fn a_silent_stream_does_not_delay_the_others() {
        let mut dialogues = dialogues();
        dialogues.handle_event(at(1), 1, StreamEvent::Begins(Map::new()));
        dialogues.handle_event(at(1), 1, bytes(Side::Device, b"Password: "));
        dialogues.add_event(TranscriptEvent::mark(at(2), 0, fencelab_transcript::ActionMark::new("note")));
        assert_eq!(dialogues.take_ready(at(10)), []);
        assert_eq!(lines(&dialogues.take_ready(at(11))), [(1, 1), (1, 1), (2, 0)]);
        // The prompt has been written, and is remembered.
        dialogues.handle_event(at(60), 1, bytes(Side::Agent, b"geheim\r"));
        assert_eq!(dialogues.finish(), [TranscriptEvent::say_text(at(60), 1, Side::Agent, "********\r")]);
    }

    #[test]
    fn what_was_negotiated_stands_in_the_open() {
        let mut dialogues = dialogues();
        dialogues.handle_event(at(1), 1, StreamEvent::Begins(Map::new()));
        dialogues.handle_event(at(1), 1, bytes(Side::Device, b"\xff\xfb\x01\xff\xfd\x1fUser: "));
        dialogues.handle_event(
            at(1),
            1,
            bytes(Side::Agent, b"\xff\xfd\x01\xff\xfb\x1f\xff\xfa\x1f\0\x50\0\x18\xff\xf0"),
        );
        dialogues.handle_event(at(2), 1, bytes(Side::Agent, b"lab\r\n"));
        let events = dialogues.finish();
        let details = serde_json::json!({"agent": ["NAWS"], "device": ["ECHO"]});
        assert_eq!(events[0], TranscriptEvent::open(at(1), 1, details.as_object().unwrap().clone()));
        assert_eq!(
            events[1..],
            [
                TranscriptEvent::say_text(at(1), 1, Side::Device, "User: "),
                TranscriptEvent::say_text(at(2), 1, Side::Agent, "lab\r\n"),
            ]
        );
    }

    #[test]
    fn what_is_typed_while_telnet_hides_it_is_a_secret() {
        let mut dialogues = dialogues();
        dialogues.handle_event(at(1), 1, StreamEvent::Begins(Map::new()));
        for (side, text) in [
            (Side::Device, &b"Who? "[..]),
            (Side::Agent, b"lab\r\n"),
            (Side::Device, b"\xff\xfb\x01Magic word? "),
            (Side::Agent, b"\xff\xfd\x01"),
            (Side::Agent, b"sesame\r\n"),
            (Side::Device, b"\xff\xfc\x01\r\n> "),
            (Side::Agent, b"status\r\n"),
        ] {
            dialogues.handle_event(at(1), 1, bytes(side, text));
        }
        let events = dialogues.finish();
        let agent = |event: &&TranscriptEvent| {
            matches!(event.kind, fencelab_transcript::EventKind::Say { from: Side::Agent, .. })
        };
        let agent: Vec<TranscriptEvent> = events.iter().filter(agent).cloned().collect();
        let text = |text| TranscriptEvent::say_text(at(1), 1, Side::Agent, text);
        assert_eq!(agent, [text("lab\r\n"), text("********\r\n"), text("status\r\n")]);
    }

    #[test]
    fn a_line_that_is_masked_only_for_its_missing_echo_is_reported() {
        for (prompt, is_reported) in [("Password: ", false), ("Magic word? ", true)] {
            let mut dialogues = dialogues();
            dialogues.handle_event(at(1), 1, StreamEvent::Begins(Map::new()));
            dialogues.handle_event(at(1), 1, StreamEvent::Echoes);
            for (side, text) in [(Side::Device, prompt), (Side::Agent, "sesame\r"), (Side::Device, "\r\n> ")]
            {
                dialogues.handle_event(at(1), 1, bytes(side, text.as_bytes()));
            }
            let warning = unechoed_warning(&dialogues.finish());
            assert_eq!(warning.is_some_and(|text| text.starts_with("1 typed line is masked")), is_reported);
        }
    }

    #[test]
    fn a_refusal_is_an_open_with_an_error() {
        let mut dialogues = dialogues();
        let details: Map = [("error".to_owned(), "refused".into())].into_iter().collect();
        dialogues.handle_event(at(1), 1, StreamEvent::Begins(details.clone()));
        dialogues.handle_event(at(1), 1, StreamEvent::Ends(Side::Device, Map::new()));
        assert_eq!(dialogues.take_ready(at(1)), [TranscriptEvent::open(at(1), 1, details)]);
    }
}
