//! The thread that converts relayed traffic into events and writes them.

use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use fencelab_transcript::{Event, Kind, Side};
use fencelab_wire::tap::Direction;

use super::{Note, Summary};
use crate::dialogues::{Dialogues, Said, WAITS};
use crate::link::Carries;
use crate::listen::Listeners;
use crate::{Link, Tape};

/// The time for which datagrams are batched in a busy dialogue. Meanwhile the relay need not wake the writer,
/// which would cost more than relaying. A killed program loses at most this much.
const GATHER: Duration = Duration::from_millis(2);

/// The interval at which silent streams are checked for turns that have timed out.
const LOOK: Duration = Duration::from_secs(WAITS.as_secs() / 4);

/// The number of different warnings that are kept.
const WARNINGS_MAX: usize = 16;

/// The writer that converts the relay's messages into events of a transcript.
pub(super) struct Scribe {
    tape: Tape,
    started: Instant,
    converter: Ears,
    summary: Summary,
    failed: Option<fencelab_transcript::Error>,
}

/// The converter for the link's kind of traffic.
enum Ears {
    Datagrams(Listeners<u64>),
    Streams(Box<Dialogues>),
}

impl Scribe {
    pub(super) fn new(tape: Tape, link: &Link, started: Instant) -> Self {
        let converter = match link.carries() {
            Carries::Datagrams(datagrams) => Ears::Datagrams(Listeners::new(datagrams)),
            Carries::Streams(streams) => Ears::Streams(Box::new(Dialogues::new(streams, link.secrets()))),
        };
        Self { tape, started, converter, summary: Summary::default(), failed: None }
    }

    /// Writes until it is asked to finish. It continues after an error, because the next event may succeed.
    pub(super) fn write(mut self, messages: &Receiver<Note>) -> Result<Summary, fencelab_transcript::Error> {
        // The first message of a burst wakes the writer, and the rest find it awake.
        'dialogue: loop {
            let mut next = match messages.recv_timeout(LOOK) {
                Ok(note) => Some(note),
                Err(RecvTimeoutError::Timeout) => {
                    self.write_what_is_ready(self.started.elapsed());
                    None
                }
                Err(RecvTimeoutError::Disconnected) => break,
            };
            while let Some(note) = next.take() {
                if !self.note(note) {
                    break 'dialogue;
                }
                next = messages.try_recv().ok().or_else(|| {
                    std::thread::sleep(GATHER);
                    messages.try_recv().ok()
                });
            }
        }
        if let Ears::Streams(dialogues) = &mut self.converter {
            let rest = dialogues.end();
            self.turns(rest);
        }
        self.tape.finish()?;
        let summary = Summary { events: self.tape.events(), masked: self.tape.masked(), ..self.summary };
        self.failed.map_or(Ok(summary), Err)
    }

    /// Handles one message of the relay, and returns whether more may come.
    fn note(&mut self, note: Note) -> bool {
        match (note, &mut self.converter) {
            (Note::Finish, _) => return false,
            (Note::Unreachable { why }, _) => self.summary.unreachable = Some(why),
            (Note::Warning(warning), _) => {
                let warnings = &mut self.summary.warnings;
                if warnings.len() < WARNINGS_MAX && !warnings.contains(&warning) {
                    warnings.push(warning);
                }
            }
            (Note::Datagram { at, client, direction, bytes }, Ears::Datagrams(listeners)) => {
                // Clients are numbered in their order of arrival.
                self.summary.clients = self.summary.clients.max(client);
                match direction {
                    Direction::ToDevice => self.summary.to_device += 1,
                    Direction::FromDevice => self.summary.from_device += 1,
                }
                let at = at.duration_since(self.started);
                let known = listeners.secrets().len();
                let events = listeners.observe(client, at, direction, &bytes);
                self.tape.know(&listeners.secrets()[known..]);
                for event in events {
                    self.record(event);
                }
            }
            (Note::Gone { client }, Ears::Datagrams(listeners)) => listeners.forget(&client),
            (Note::Stream { at, stream, said }, Ears::Streams(dialogues)) => {
                let at = at.duration_since(self.started);
                if let Said::Begins(details) = &said
                    && let Some(why) = details.get("error").and_then(serde_json::Value::as_str)
                {
                    self.summary.unreachable = Some(why.to_owned());
                }
                dialogues.hear(at, stream, said);
                self.write_what_is_ready(at);
            }
            (Note::Mark { at, mark }, converter) => {
                let at = at.duration_since(self.started);
                let mark = Event::mark(at, 0, *mark);
                match converter {
                    Ears::Datagrams(_) => self.record(mark),
                    Ears::Streams(dialogues) => {
                        dialogues.note(mark);
                        self.write_what_is_ready(at);
                    }
                }
            }
            // The relay and the converter are always of the same kind.
            (Note::Datagram { .. } | Note::Gone { .. } | Note::Stream { .. }, _) => {}
        }
        true
    }

    fn write_what_is_ready(&mut self, now: Duration) {
        if let Ears::Streams(dialogues) = &mut self.converter {
            let ready = dialogues.ready(now);
            self.turns(ready);
        }
    }

    fn turns(&mut self, events: Vec<Event>) {
        if let Ears::Streams(dialogues) = &mut self.converter {
            self.tape.know(&dialogues.take_secrets());
        }
        for event in events {
            match event.kind {
                Kind::Say { from: Side::Agent, .. } => self.summary.to_device += 1,
                Kind::Say { from: Side::Device, .. } => self.summary.from_device += 1,
                _ => {}
            }
            self.record(event);
        }
    }

    fn record(&mut self, event: Event) {
        if let Err(error) = self.tape.record(event)
            && self.failed.is_none()
        {
            tracing::error!("an event could not be recorded: {error}");
            self.failed = Some(error);
        }
    }
}
