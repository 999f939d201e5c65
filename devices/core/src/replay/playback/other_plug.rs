//! Lets a client that is called for another plug follow a recording, and notes all that it sends.
//!
//! A request for that plug gets the answer of its own recorded `status`, or borrows that of the most similar request.

use std::time::Duration;

use super::{Matcher, Playback};
use crate::face::FaceContext;
use crate::face::divergence::{Counterpart, SentRequest};
use crate::replay::likeness::{self, Likeness, PlugPair};
use crate::replay::purposes;
use crate::replay::request::Purpose;

/// The most requests that are noted. Later ones only repeat a poll.
const SENT_LIMIT: usize = 4096;

impl Playback {
    pub(crate) fn takes_other_plug(&self) -> bool {
        self.timeline.other_plug.is_some()
    }

    /// Finds the recorded request whose answer an unknown one can borrow, among the `allowed` ones.
    pub(crate) fn find_similar(
        &mut self,
        now: Duration,
        content: &str,
        allowed: Matcher<'_>,
        context: &FaceContext<'_>,
    ) -> Option<usize> {
        if !self.takes_other_plug() {
            return None;
        }

        let mut similar = self.similar_requests(content, allowed);
        let mut found = None;
        for equally_near in similar.chunk_by(|(_, left), (_, right)| left.distance == right.distance) {
            found = self.find(now, &|index| equally_near.iter().any(|(it, _)| *it == index), context);
            if found.is_some() {
                break;
            }
        }

        // Without an answer, the nearest request still shows what this one was meant to do.
        similar.retain(|(index, _)| found.is_none_or(|found| found == *index));
        let nearest = similar.into_iter().next();
        let request = self.describe_sent(content, nearest, true);
        self.is_borrowing = found.is_some();
        self.note_sent(request);
        found
    }

    /// Notes a request that gets its own recorded answer.
    pub(super) fn note_recorded(&mut self, index: usize) {
        if !self.takes_other_plug() || std::mem::take(&mut self.is_borrowing) {
            return;
        }

        let (request, _) = self.timeline.request(index);
        if request.purpose == Purpose::Login {
            return;
        }
        let is_candidate = |own: usize| {
            own == index || self.is_of_table(index) && self.timeline.requests[own].purpose == Purpose::Read
        };
        let nearest = self.similar_requests(&request.content, &is_candidate).into_iter().next();
        self.note_sent(self.describe_sent(&request.content, nearest, false));
    }

    /// Returns the requests of the followed recording that resemble this one, the nearest first.
    fn similar_requests(&self, content: &str, allowed: Matcher<'_>) -> Vec<(usize, Likeness)> {
        let mut similar = Vec::new();
        for index in (0..self.timeline.requests.len()).filter(|index| allowed(*index)) {
            let (request, plug) = self.timeline.request(index);
            let (Some(recorded), Some(other)) = (plug, self.timeline.other_plug.as_deref()) else { continue };
            let likeness = likeness::compare(&request.content, content, PlugPair { recorded, other });
            similar.extend(likeness.map(|likeness| (index, likeness)));
        }
        similar.sort_by_key(|(_, likeness)| likeness.distance);
        similar
    }

    /// Returns `None` for a part of a login, which may hold a secret.
    fn describe_sent(
        &self,
        content: &str,
        nearest: Option<(usize, Likeness)>,
        is_unrecorded: bool,
    ) -> Option<SentRequest> {
        let text = Vec::from_iter(content.split_whitespace()).join(" ");
        let Some((index, Likeness { words, distance })) = nearest else {
            return Some(SentRequest {
                text,
                words: likeness::words(content),
                counterpart: None,
                is_unrecorded,
            });
        };

        let requests = &self.timeline.requests;
        let recorded = &requests[index];
        let is_read = recorded.purpose == Purpose::Read && !self.changes_prompt(index);
        let counterpart = Counterpart {
            id: requests.iter().position(|earlier| earlier.key() == recorded.key()).unwrap_or(index),
            text: Vec::from_iter(recorded.content.split_whitespace()).join(" "),
            words: likeness::words(&recorded.content),
            is_command: recorded.purpose == Purpose::Command,
            only_reads: is_read && (!recorded.writes || self.has_several_answers(index)),
            may_select: !is_read,
        };
        let is_unrecorded = is_unrecorded && distance > 0;
        (recorded.purpose != Purpose::Login).then_some(SentRequest {
            text,
            words,
            counterpart: Some(counterpart),
            is_unrecorded,
        })
    }

    fn has_several_answers(&self, index: usize) -> bool {
        let requests = &self.timeline.requests;
        purposes::varying(requests).contains(&requests[index].key())
    }

    /// Returns whether a line leads to another menu. In HTTP, the place of a request is only its method.
    fn changes_prompt(&self, index: usize) -> bool {
        let [request, next, ..] = &self.timeline.requests[index..] else { return false };
        next.purpose != Purpose::Login && !next.writes && next.place != request.place
    }

    fn note_sent(&mut self, request: Option<SentRequest>) {
        if self.outcome.sent.len() < SENT_LIMIT {
            self.outcome.sent.extend(request);
        }
    }
}
