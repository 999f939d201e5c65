//! The log of the requests that reached a device, which tests can inspect.

use std::time::Duration;

use fencelab_secrets::SecretMasker;
use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use serde::Serialize;

use super::orders::OrderHistory;
use super::{RequestEffect, RequestOutcome};
use crate::fault::RequestKind;
use crate::origin::AnswerOrigin;

/// A log entry: one request, its answer and its effect.
#[derive(Clone, Debug, Serialize)]
pub struct RequestLog {
    /// The number of the entry, from 1. A change of a plug names it as its cause.
    pub number: u64,
    /// The number of the exchange, as faults count them (`exchange=N`).
    pub exchange: u32,
    /// When it reached the endpoint.
    pub at: Duration,
    /// The index of the endpoint.
    pub face: usize,
    /// The id of the session, or 0 outside any session.
    pub session: u32,
    /// The name of the request.
    pub request: String,
    /// The answer, such as a completion code and data, or `nothing`.
    pub answer: String,
    /// The plug that it switched, and the rules and faults that acted on it.
    pub effect: Option<String>,
    /// What the request was about.
    #[serde(skip)]
    pub kind: RequestKind,
    /// What the answer means.
    #[serde(skip)]
    pub outcome: RequestOutcome,
    /// Where the answer comes from.
    #[serde(skip)]
    pub origin: AnswerOrigin,
    /// What the request did, and what rules and faults did to it.
    #[serde(skip)]
    pub effects: Vec<RequestEffect>,
}

impl RequestLog {
    /// The answer to a command that the device knows, where the log does not quote it.
    pub const OK: &str = "ok";
    /// The answer after which a console hangs up.
    pub const GOODBYE: &str = "goodbye";
    /// The answer to a request that asks how far an operation is.
    pub const POLLED: &str = "ok, polled";
    /// The answer to an unknown command.
    pub const UNKNOWN: &str = "no such command";
}

/// A bounded history of the newest requests.
#[derive(Debug)]
pub(crate) struct RequestHistory {
    entries: Vec<RequestLog>,
    limit: usize,
    next_number: u64,
    pub(crate) orders: OrderHistory,
}

impl Default for RequestHistory {
    /// Keeps 256 requests, so that ten thousand devices fit into one process.
    fn default() -> Self {
        Self { entries: Vec::new(), limit: 256, next_number: 1, orders: OrderHistory::default() }
    }
}

impl RequestHistory {
    pub(crate) fn entries(&self) -> &[RequestLog] {
        let surplus = self.entries.len().saturating_sub(self.limit);
        self.entries.get(surplus..).unwrap_or_default()
    }

    pub(crate) fn keep(&mut self, limit: usize) {
        self.limit = limit.max(1);
    }

    /// Returns the number that the next entry gets.
    pub(crate) fn next_number(&self) -> u64 {
        self.next_number
    }

    /// Notes that the answer to the request of this number was an error. Only the protocol around the interpreter can see that.
    pub(crate) fn note_refusal(&mut self, number: u64) {
        if let Some(entry) = self.newest(number).filter(|entry| entry.outcome == RequestOutcome::Accepted) {
            entry.outcome = RequestOutcome::Refused;
        }
    }

    /// Notes that a fault has damaged the requests from this number on, which explains why they are unknown.
    pub(crate) fn note_damage(&mut self, number: u64) {
        for entry in self.entries.iter_mut().rev().take_while(|entry| entry.number >= number) {
            if entry.origin == AnswerOrigin::UNKNOWN_REQUEST {
                entry.origin = AnswerOrigin::Injected;
            }
        }
    }

    /// Notes that the token of the request of this number has expired with it.
    pub(crate) fn note_token_expiry(&mut self, number: u64) {
        if let Some(entry) = self.newest(number) {
            entry.effects.push(RequestEffect::TokenExpiry);
        }
    }

    /// Notes a fault that has acted on the answer to the newest request after that was logged.
    pub(crate) fn note_late_fault(&mut self, fault: String) {
        if let Some(entry) = self.entries.last_mut() {
            let effect = RequestEffect::Fault(fault);
            entry.effect = Some(match entry.effect.take() {
                Some(earlier) => format!("{earlier}; {effect}"),
                None => effect.to_string(),
            });
            entry.effects.push(effect);
        }
    }

    fn newest(&mut self, number: u64) -> Option<&mut RequestLog> {
        self.entries.last_mut().filter(|entry| entry.number == number)
    }

    pub(crate) fn push(&mut self, mut entry: RequestLog) {
        // Only the first two words name the request. What follows them may be a new password.
        tracing::trace!(
            request = SecretMasker::default()
                .mask(first_two_words(&entry.request), Some(FieldFinder::new(TextSyntax::Data))),
            session = entry.session,
            effect = entry.effect
        );
        entry.number = self.next_number;
        self.next_number += 1;
        // The log grows to one and a half times its limit before it is trimmed, so that trimming is rare.
        if self.entries.len() >= self.limit.saturating_add(self.limit / 2).saturating_add(1) {
            let surplus = self.entries.len().saturating_sub(self.limit.saturating_sub(1));
            self.entries.drain(..surplus.min(self.entries.len()));
        }
        self.entries.push(entry);
    }
}

/// Returns a request up to its second space.
fn first_two_words(request: &str) -> &str {
    match request.match_indices(' ').nth(1) {
        Some((end, _)) => &request[..end],
        None => request,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_the_newest() {
        let mut log = RequestHistory::default();
        log.keep(10);
        for number in 1..=1000 {
            let entry = RequestLog {
                exchange: 0,
                number: 0,
                at: Duration::ZERO,
                face: 0,
                session: 0,
                request: String::new(),
                answer: String::new(),
                effect: None,
                kind: RequestKind::Other,
                outcome: RequestOutcome::Accepted,
                origin: AnswerOrigin::Described,
                effects: Vec::new(),
            };
            log.push(entry);
            assert_eq!(log.entries().len(), (number as usize).min(10));
            assert_eq!(log.entries().last().map(|entry| entry.number), Some(number));
            assert!(log.entries.len() <= 16);
        }
    }
}
