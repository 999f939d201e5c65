//! Records the traffic of an emulated device as the events of a transcript.

mod calls;
mod streams;

use std::collections::HashMap;
use std::net::SocketAddr;
use std::time::Duration;

use fencelab_transcript::redact::Redactor;
use fencelab_transcript::scan::Secret;
use fencelab_transcript::turns::TurnBuilder;
use fencelab_transcript::{RecordedBytes, Side, TranscriptEvent};
use fencelab_wire::tap::{Direction, Tap, TapEvent};

use crate::device::DeviceOutput;
use crate::face::TrafficListener;
use crate::spec::claims::{REPORTED_KEY, reported_states};
use calls::CallRecorder;
use streams::StreamRecorder;

/// The number of events that are kept between two calls of [`TrafficRecorder::take`]. Later ones are lost.
const EVENT_LIMIT: usize = 1 << 20;

/// The recorder of a device, with one listener for each endpoint.
#[derive(Debug)]
pub(super) struct TrafficRecorder {
    listeners: Vec<ActiveListener>,
    sessions: SessionNumbers,
    events: Vec<TranscriptEvent>,
}

/// The running listener of one endpoint.
#[derive(Debug)]
enum ActiveListener {
    Datagrams(Box<dyn Tap>),
    Streams(StreamRecorder),
    Calls(CallRecorder),
}

/// The mapping from each endpoint's session numbers to those of the recording, which start at 1.
#[derive(Debug, Default)]
struct SessionNumbers(HashMap<(usize, u32), u32>);

impl SessionNumbers {
    /// Returns the number of a session in the recording. 0 means no session, and stays 0.
    fn number(&mut self, face: usize, session: u32) -> u32 {
        if session == 0 {
            return 0;
        }
        let next = u32::try_from(self.0.len()).unwrap_or(u32::MAX).saturating_add(1);
        *self.0.entry((face, session)).or_insert(next)
    }
}

impl TrafficRecorder {
    pub(super) fn new(listeners: Vec<TrafficListener>) -> Self {
        let activate = |listener| match listener {
            TrafficListener::Datagrams(tap) => ActiveListener::Datagrams(tap),
            TrafficListener::Calls(credentials) => ActiveListener::Calls(CallRecorder::new(credentials)),
            TrafficListener::Streams { telnet, http, redactor } => {
                ActiveListener::Streams(StreamRecorder::new(telnet, http, redactor))
            }
        };
        let listeners = listeners.into_iter().map(activate).collect();
        Self { listeners, sessions: SessionNumbers::default(), events: Vec::new() }
    }

    /// Records that a client has connected.
    pub(super) fn open(&mut self, at: Duration, face: usize, peer: SocketAddr, user: Option<&str>) {
        if let Some(ActiveListener::Streams(streams)) = self.listeners.get_mut(face) {
            let number = streams.open(peer);
            let session = self.sessions.number(face, number);
            let mut details = fencelab_transcript::Map::new();
            if let Some(user) = user {
                details.insert("user".to_owned(), user.into());
            }
            self.events.push(TranscriptEvent::open(at, session, details));
        } else if let Some(ActiveListener::Calls(calls)) = self.listeners.get_mut(face) {
            let events = calls.open(at, peer);
            self.keep(face, events);
        }
    }

    /// Records bytes that reach an endpoint. `is_secret` is set if they are a password.
    pub(super) fn record_input(
        &mut self,
        at: Duration,
        face: usize,
        peer: SocketAddr,
        bytes: &[u8],
        is_secret: bool,
    ) {
        if self.events.len() >= EVENT_LIMIT {
            return;
        }
        match self.listeners.get_mut(face) {
            Some(ActiveListener::Streams(streams)) => {
                let events = streams.record_input(at, peer, bytes, is_secret);
                self.keep(face, events);
            }
            Some(ActiveListener::Calls(calls)) => {
                let events = calls.record_input(at, peer, bytes);
                self.keep(face, events);
            }
            Some(ActiveListener::Datagrams(_)) => self.tap(at, face, Direction::ToDevice, bytes),
            None => {}
        }
    }

    /// Adds a secret that a client has just sent without being prompted for it.
    pub(super) fn add_secret(&mut self, face: usize, peer: SocketAddr, secret: &str) {
        match self.listeners.get_mut(face) {
            Some(ActiveListener::Streams(streams)) => streams.add_secret(peer, secret),
            Some(ActiveListener::Calls(calls)) => calls.add_secret(peer, secret),
            Some(ActiveListener::Datagrams(_)) | None => {}
        }
    }

    /// Records bytes that an endpoint sends.
    pub(super) fn record_output(&mut self, at: Duration, output: &DeviceOutput) {
        if self.events.len() >= EVENT_LIMIT {
            return;
        }
        match self.listeners.get_mut(output.face) {
            Some(ActiveListener::Streams(streams)) => {
                let events = streams.record_output(at, output);
                self.keep(output.face, events);
            }
            Some(ActiveListener::Calls(calls)) => {
                let events = calls.record_output(at, output);
                self.keep(output.face, events);
            }
            Some(ActiveListener::Datagrams(_)) => {
                let earlier = self.events.len();
                self.tap(at, output.face, Direction::FromDevice, &output.bytes);
                if let Some(event) = self.events[earlier..].last_mut().filter(|_| !output.reported.is_empty())
                {
                    event.extra.insert(REPORTED_KEY.to_owned(), reported_states(output.reported.clone()));
                }
            }
            None => {}
        }
    }

    /// Stores the events of an endpoint, with the session numbers of the recording.
    fn keep(&mut self, face: usize, events: Vec<TranscriptEvent>) {
        for mut event in events {
            event.session = self.sessions.number(face, event.session);
            self.events.push(event);
        }
    }

    /// Decodes a datagram, and stores the events that it yields.
    fn tap(&mut self, at: Duration, face: usize, direction: Direction, bytes: &[u8]) {
        let Some(ActiveListener::Datagrams(tap)) = self.listeners.get_mut(face) else { return };
        let side = |from_device: bool| if from_device { Side::Device } else { Side::Agent };
        for tap_event in tap.observe(direction, bytes) {
            let event = match tap_event {
                TapEvent::Open { session, details } => {
                    TranscriptEvent::open(at, self.sessions.number(face, session), details)
                }
                TapEvent::Say { session, from_device, protocol, value, .. } => {
                    let session = self.sessions.number(face, session);
                    TranscriptEvent::say_object(at, session, side(from_device), protocol, value)
                }
                TapEvent::Opaque { session, from_device, bytes, why } => {
                    let session = self.sessions.number(face, session);
                    TranscriptEvent::say_hex(
                        at,
                        session,
                        side(from_device),
                        RecordedBytes::from(bytes.as_slice()),
                    )
                    .with("why", why)
                }
                TapEvent::Close { session, by_device } => {
                    TranscriptEvent::close(at, self.sessions.number(face, session), side(by_device))
                }
            };
            self.events.push(event);
        }
    }

    /// Returns the events since the last call, including the turns that are not finished.
    pub(super) fn take(&mut self) -> Vec<TranscriptEvent> {
        let (mut events, secrets) = self.take_with(TurnBuilder::flush);
        if !secrets.is_empty() {
            // A stream masks a secret only from the point where it is named.
            let mut redactor = Redactor::default();
            redactor.extend(&secrets);
            for event in &mut events {
                redactor.clean(event);
            }
        }
        events
    }

    /// Returns the events since the last call, and the secrets that appeared in them. `end` ends the open
    /// turns.
    pub(super) fn take_with(
        &mut self,
        end: fn(&mut TurnBuilder) -> Vec<TranscriptEvent>,
    ) -> (Vec<TranscriptEvent>, Vec<Secret>) {
        let mut secrets = Vec::new();
        for face in 0..self.listeners.len() {
            if let Some(ActiveListener::Streams(streams)) = self.listeners.get_mut(face) {
                let events = streams.take(end);
                secrets.extend(streams.take_secrets());
                self.keep(face, events);
            } else if let Some(ActiveListener::Calls(calls)) = self.listeners.get_mut(face) {
                let events = calls.take();
                self.keep(face, events);
            }
        }
        let mut events = std::mem::take(&mut self.events);
        // Turns of several sessions end in another order than they begin.
        events.sort_by_key(|event| event.at);
        (events, secrets)
    }
}
