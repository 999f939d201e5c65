//! The way of a request through a device, which is the same for all protocols.
//!
//! ```text
//! bytes -> decode -> faults of the network -> recording -> silence after a reset -> answer -> faults of the network -> bytes
//! ```
//!
//! The protocol provides `decode` and `answer` (see `RequestHandler`). While it answers, a `RequestProgress` applies the rules and the other
//! faults, and writes the log.

use std::any::Any;
use std::net::SocketAddr;
use std::time::Duration;

use chacha20::rand_core::Rng;

use super::Device;
use super::network::{IncomingDatagram, Route};
use crate::face::{DecodedRequest, IncomingBytes};
use crate::fault::RequestKind;

/// A request in the form of its own protocol.
type AnyRequest = DecodedRequest<Box<dyn Any>>;

impl Device {
    /// Takes bytes that have reached the network before a face. All that was due before them has been done.
    pub(super) fn arrive(&mut self, now: Duration, face: usize, peer: SocketAddr, bytes: &[u8]) {
        self.pass_to_face(now, face, peer, bytes);
        if bytes.is_empty() && self.is_stream(face) {
            self.network.end(face, peer);
        }
    }

    /// Like [`arrive`](Self::arrive), but the end of a stream leaves the queued output alone.
    pub(super) fn pass_to_face(&mut self, now: Duration, face: usize, peer: SocketAddr, bytes: &[u8]) {
        let Some(decoded) = self.decode(now, face, peer, bytes) else { return };
        if decoded.is_complete {
            self.faults.begin_exchange();
        }
        let is_stream = self.is_stream(face);
        // Without faults, the bytes skip the simulated network.
        if self.faults.is_empty() {
            self.answer(now, face, peer, bytes, decoded);
        } else {
            self.network.arrive(now, &mut self.faults, decoded.op, Route { face, peer, is_stream }, bytes);
            if let Some(first) = self.network.next_arrival(now) {
                // Bytes that are late, damaged or repeated may mean something else, so they are decoded again.
                let is_untouched = (self.arrival_time(&first), first.face, first.peer) == (now, face, peer)
                    && first.bytes == bytes;
                let was_known_until_damaged = decoded.op != RequestKind::Other && first.bytes != bytes;
                let number = self.log.next_number();
                self.deliver(first, is_untouched.then_some(decoded));
                if was_known_until_damaged {
                    self.log.note_damage(number);
                }
            }
            self.advance(now);
        }
    }

    /// Gives a face what has come through the network. `decoded` is its request, if that is known already.
    pub(super) fn deliver(&mut self, arrival: IncomingDatagram, decoded: Option<AnyRequest>) {
        let now = self.arrival_time(&arrival);
        let IncomingDatagram { exchange, face, peer, bytes, .. } = arrival;
        self.faults.resume_exchange(exchange);
        // What a request asks for can depend on the plugs, as with a string that holds the states of all of them.
        self.plant.advance(now);
        if let Some(decoded) = decoded.or_else(|| self.decode(now, face, peer, &bytes)) {
            self.answer(now, face, peer, &bytes, decoded);
        }
    }

    /// Returns the time at which a face gets an arrival, which is never before the previous one.
    fn arrival_time(&self, arrival: &IncomingDatagram) -> Duration {
        arrival.due.max(self.network.last_processed)
    }

    /// Decodes bytes without any effect. Returns `None` if there is no such face.
    fn decode(&self, now: Duration, face: usize, peer: SocketAddr, bytes: &[u8]) -> Option<AnyRequest> {
        // The random source is copied only if the protocol draws from it.
        let mut copy = None;
        let random =
            &mut |buffer: &mut [u8]| copy.get_or_insert_with(|| self.copy_random()).fill_bytes(buffer);
        Some(self.faces.get(face)?.decode_any(IncomingBytes { now, peer, bytes, plant: &self.plant, random }))
    }

    /// Records and counts a request, lets its face answer, and sends the answers into the network.
    fn answer(&mut self, now: Duration, face: usize, peer: SocketAddr, bytes: &[u8], decoded: AnyRequest) {
        // Even without power, a device must learn that a connection has ended.
        if !self.has_power && !bytes.is_empty() {
            return;
        }
        self.network.last_processed = now;
        if let Some(recording) = &mut self.recording {
            let is_secret = self.faces.get(face).is_some_and(|face| face.awaits_secret(peer));
            recording.record_input(now, face, peer, bytes, is_secret);
        }

        let DecodedRequest { request, op, is_complete } = decoded;
        let looks_before = self.log.orders.status_requests;
        // On a connection that has outlived the reset, the protocol decides how it ends.
        let replies = if !self.is_stream(face) && self.is_restarting(now, face) {
            Vec::new()
        } else {
            self.with_face(face, |face, context| face.answer_any(now, peer, request, context))
                .unwrap_or_default()
        };

        // The log counts each query of a batch. One that the endpoint has ignored is still an attempt to look.
        if op == RequestKind::Status && self.log.orders.status_requests == looks_before {
            self.log.orders.status_requests += 1;
        }
        if is_complete && let Some(counts) = &mut self.request_counts {
            counts.requests += 1;
            counts.unanswered += u32::from(replies.is_empty());
            counts.orders += u32::from(RequestKind::Control.covers(op));
        }
        let secrets = std::mem::take(&mut self.secrets);
        if let Some(recording) = &mut self.recording {
            secrets.iter().for_each(|secret| recording.add_secret(face, peer, secret));
        }
        // The echo of a key is no answer.
        let at = if is_complete { self.answer_time(now, op) } else { now };
        self.send_replies(at, face, replies);
        if bytes.is_empty() {
            self.network.end_if_half_closed(now, face, peer);
        }
    }
}
