//! What has become of a request that a replay has recognised.

use std::time::Duration;

use crate::face::{FaceContext, FaceReply, LoggedAnswer, ReportedPower, RequestEffect, RequestOutcome};
use crate::fault::RequestKind;
use crate::replay::third_state;

/// A request that was played, for the protocol to answer.
#[derive(Debug)]
pub(crate) struct PlayedRequest {
    /// The index of the recorded request.
    pub(crate) index: usize,
    pub(crate) kind: RequestKind,
    /// What a fault puts in the place of the recorded answer.
    pub(crate) interruption: Option<Interruption>,
    /// The false state that a fault puts into the answer.
    pub(crate) false_state: Option<FalseState>,
    /// Whether a fault has made the device forget its sessions.
    pub(crate) ends_sessions: bool,
    /// The state that the recorded answer reports.
    pub(crate) reported: Vec<ReportedPower>,
    pub(super) effects: Vec<RequestEffect>,
    /// What the recorded answer means, if that is known.
    pub(super) outcome: Option<RequestOutcome>,
}

/// What a fault puts in the place of a recorded answer.
#[derive(Debug)]
pub(crate) enum Interruption {
    /// The device sends nothing, and hangs up if it can.
    HangUp,
    /// The protocol's error of this name.
    Error(String),
}

/// A state that a fault shows, by the indexes of the recorded requests whose answers make it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum FalseState {
    /// The answer that was recorded at the other power.
    Recorded(usize),
    /// Neither on nor off. `on_again` is a second answer for on, or else the same one.
    Third { on: usize, off: usize, on_again: usize },
}

impl FalseState {
    /// Returns the request whose answer gives all that is not the state.
    pub(crate) fn base(self) -> usize {
        match self {
            Self::Recorded(index) | Self::Third { on: index, .. } => index,
        }
    }

    /// Returns the false form of some bytes of an answer.
    pub(crate) fn bytes(self, recorded: impl Fn(usize) -> Vec<u8>) -> Vec<u8> {
        let Self::Third { on, off, on_again } = self else { return recorded(self.base()) };
        let on = recorded(on);
        third_state::in_bytes(&on, &recorded(off), &recorded(on_again)).unwrap_or(on)
    }

    /// Returns the false form of a number of an answer, such as an exit code.
    pub(crate) fn number(self, recorded: impl Fn(usize) -> Option<i64>) -> Option<i64> {
        let own = recorded(self.base())?;
        let Self::Third { off, on_again, .. } = self else { return Some(own) };
        let other = recorded(off).filter(|other| *other != own && recorded(on_again) == Some(own));
        Some(other.map_or(own, |other| third_state::in_number(own, other)))
    }
}

impl PlayedRequest {
    /// Returns a request that gets its recorded answer, and on which no fault has acted.
    pub(crate) fn as_recorded(index: usize, kind: RequestKind) -> Self {
        Self {
            index,
            kind,
            interruption: None,
            false_state: None,
            ends_sessions: false,
            reported: Vec::new(),
            effects: Vec::new(),
            outcome: None,
        }
    }

    /// Returns the reply with the recorded answer.
    pub(crate) fn reply(&self, bytes: Vec<u8>, delay: Duration) -> FaceReply {
        let reported = if self.interruption.is_none() { self.reported.clone() } else { Vec::new() };
        FaceReply { bytes, delay, op: self.kind, reported }
    }

    /// Writes the request into the log. `recorded` is its recorded answer, if it had one.
    pub(crate) fn log(
        &self,
        now: Duration,
        session: u32,
        request: String,
        recorded: Option<LoggedAnswer>,
        context: &mut FaceContext<'_>,
    ) {
        let answer = match &self.interruption {
            Some(Interruption::HangUp) => None,
            Some(Interruption::Error(name)) => Some(LoggedAnswer::new(RequestOutcome::Refused, name)),
            None => recorded.map(|it| LoggedAnswer { outcome: self.outcome.unwrap_or(it.outcome), ..it }),
        };
        context.log_request(now, session, (self.kind, request), answer, &self.effects);
    }
}
