//! Chooses the recorded answers by the true power of the plug, and lets the recorded commands switch it.
//!
//! The order of the recording then only decides between equally good answers.

use std::cmp::Reverse;
use std::time::Duration;

use super::{Interruption, Matcher, Playback, PlayedRequest};
use crate::face::control::OrderHandling;
use crate::face::exchange::RequestProgress;
use crate::face::{FaceContext, LoggedAnswer, ReportedPower, RequestOutcome};
use crate::fault::{AnswerFault, FaultEffect, RequestKind};
use crate::plant::Plant;
use crate::replay::DivergenceKind;
use crate::replay::request::Purpose;

impl Playback {
    /// Returns whether the recordings are those of a draft, whose answers always follow the plug.
    pub(crate) fn is_draft(&self) -> bool {
        self.timeline.follows_plug
    }

    /// A fault of a power command has no place in the recorded order, so any replay follows its plug under one.
    pub(super) fn follows_plug(&self, context: &FaceContext<'_>) -> bool {
        self.is_draft() || context.faults.has(|_, effect| matches!(effect, FaultEffect::Order(_)))
    }

    /// Returns what a recorded request counts as in the scope of faults.
    pub(crate) fn kind(&self, index: usize) -> RequestKind {
        let purpose = self.purpose(index);
        if self.is_draft() { self.timeline.power.rows[index].kind(purpose) } else { purpose.kind() }
    }

    /// Returns what a request will count as, before it is played. It is `None` unless a draft has the request.
    pub(crate) fn expected_kind(&self, matches: Matcher<'_>) -> Option<RequestKind> {
        let count = if self.is_draft() { self.is_played.len() } else { 0 };
        self.nearest(0..count).find(|index| matches(*index)).map(|index| self.kind(index))
    }

    /// Returns the best of the recorded requests that equal a new one.
    pub(super) fn find_by_power(&self, matches: Matcher<'_>, plant: &Plant) -> Option<usize> {
        let rank = |index: &usize| {
            let (request, row) = (&self.timeline.requests[*index], self.timeline.power.rows[*index]);
            let is_next = *index == self.next;
            // The same "yes" may confirm both off and on.
            let confirms = is_next
                && request.purpose == Purpose::Command
                && index.checked_sub(1).is_some_and(|last| self.purpose(last) == Purpose::Command);
            let present = plant.plugs().get(self.plug_of(*index, plant)).map(|plug| plug.power());
            let fit = match row.power {
                Some(power) if Some(power) == present => 2,
                None => 1,
                Some(_) => 0,
            };
            let has_worked = request.answer.is_some() && request.took.is_some();
            (confirms, fit, has_worked, row.shows_power && row.is_marked, is_next, Reverse(*index))
        };
        (0..self.is_played.len()).filter(|index| matches(*index)).max_by_key(rank)
    }

    /// Lets the faults act on a request, and gives its power command to the plug.
    pub(super) fn play_by_power(
        &mut self,
        now: Duration,
        index: usize,
        context: &mut FaceContext<'_>,
    ) -> PlayedRequest {
        self.next = index + 1;
        let (request, row) = (&self.timeline.requests[index], self.timeline.power.rows[index]);
        let plug = self.plug_of(index, context.plant);
        let mut progress = RequestProgress::new(now, row.kind(request.purpose));

        let is_carried_out = progress.begin(context);
        let has_errors = is_carried_out && self.is_draft();
        let error = has_errors.then(|| progress.error(context)).flatten();
        if let Some(command) = row.command.filter(|_| is_carried_out && error.is_none()) {
            progress.switch(plug, command, OrderHandling::default(), context);
        }

        let lies = if has_errors && error.is_none() { progress.lies(context) } else { Vec::new() };

        let name = context.plant.plugs().get(plug).map(|plug| plug.name().to_owned());
        let reported = name.zip(row.reports).map(|(plug, power)| ReportedPower { plug, power: Some(power) });
        let mut played = PlayedRequest {
            index,
            false_state: None,
            kind: progress.op,
            interruption: if progress.is_answered {
                error.map(Interruption::Error)
            } else {
                Some(Interruption::HangUp)
            },
            ends_sessions: context.reset(now, progress.reset),
            reported: Vec::from_iter(reported),
            effects: progress.effects,
            outcome: Some(RequestOutcome::from_success(request.answer.is_some())),
        };
        if let Some(lie) = lies.last().filter(|_| played.interruption.is_none()) {
            self.falsify(&mut played, lie, context.plant);
        }
        played
    }

    /// Logs a request for which a draft has no answer. The verdict must not rest on the error that it gets.
    pub(super) fn log_unrecorded(
        now: Duration,
        kind: DivergenceKind,
        name: &str,
        context: &mut FaceContext<'_>,
    ) {
        let (request_kind, answer) = if kind == DivergenceKind::OtherLogin {
            (RequestKind::Session, context.refused_login("wrong login"))
        } else {
            (RequestKind::Other, LoggedAnswer::unknown())
        };
        context.log_request(now, 1, (request_kind, name.replace('`', "")), Some(answer), &[]);
    }

    /// Returns the index of the plug that a recorded request is about.
    pub(super) fn plug_of(&self, index: usize, plant: &Plant) -> usize {
        self.timeline.effects[index].plug.as_deref().and_then(|name| plant.index(name)).unwrap_or(0)
    }
}

impl RequestProgress {
    /// Returns the name of the error that a fault puts in the place of the answer.
    fn error(&mut self, context: &mut FaceContext<'_>) -> Option<String> {
        let errors = self.acting_faults(context.faults, |_, effect| match effect {
            FaultEffect::Answer(AnswerFault::Error(name)) => Some(name.clone()),
            _ => None,
        });
        errors.into_iter().next()
    }
}
