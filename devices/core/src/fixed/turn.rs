//! Handles the requests that arrive together on one connection, applying rules and faults.
//!
//! For each request, a protocol calls [`RequestTurn::request`], then [`RequestTurn::report`] for each plug
//! that its answer shows, and at last [`RequestTurn::answer`]. The first call finds the faults and lies that
//! the later ones apply.

use std::fmt;
use std::time::Duration;

use super::FixedController;
use crate::credentials::Credentials;
use crate::face::control::OrderHandling;
use crate::face::exchange::RequestProgress;
use crate::face::{FaceContext, FaceReply, LoggedAnswer, ReportedPower, RequestLog, RequestOutcome};
use crate::fault::{AnswerFault, FalseReport, RequestKind, StatedAnswer, WordEdge};
use crate::plant::{Plant, Power, PowerCommand};
use crate::rule::ResetKind;

/// The pause inside an answer that arrives in pieces. A client on a busy machine must not find both pieces at once.
const PAUSE: Duration = Duration::from_millis(480);

/// What an answer shows in place of a plug's power. It means neither on nor off.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum NoPowerState {
    Unknown,
    Number(i64),
    Empty,
}

impl fmt::Display for NoPowerState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown => f.write_str("Unknown"),
            Self::Number(number) => write!(f, "{number}"),
            Self::Empty => Ok(()),
        }
    }
}

/// The reason why a request is refused. Each protocol has its own codes for these.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum RefusalReason {
    Denied,
    Busy,
    Syntax,
    NoSuchPlug,
}

impl RefusalReason {
    pub(super) const NAMES: [(&str, Self); 4] = [
        ("denied", Self::Denied),
        ("busy", Self::Busy),
        ("syntax", Self::Syntax),
        ("no-such-plug", Self::NoSuchPlug),
    ];

    /// The names of the refusals, as arguments of faults.
    pub(crate) const ERRORS: &[&str] =
        &[Self::NAMES[0].0, Self::NAMES[1].0, Self::NAMES[2].0, Self::NAMES[3].0];

    pub(crate) fn name(self) -> &'static str {
        Self::NAMES.iter().find(|(_, refusal)| *refusal == self).map_or("", |(name, _)| name)
    }

    fn from_fault(fault: &AnswerFault) -> Option<Self> {
        let (AnswerFault::Error(name) | AnswerFault::ErrorWithBody(name)) = fault else { return None };
        Self::NAMES.iter().find(|(known, _)| known == name).map(|(_, refusal)| *refusal)
    }
}

/// The device's state while it answers the requests that arrived together.
pub(crate) struct RequestTurn<'t, 'c> {
    /// The connection ends after the answers.
    pub(crate) hangs_up: bool,
    /// The device throws away what has arrived after this request.
    pub(crate) discards_rest: bool,
    pub(crate) replies: Vec<FaceReply>,
    now: Duration,
    controller: &'t FixedController,
    context: &'t mut FaceContext<'c>,
    /// The delay of the next answer.
    delay: Duration,
    current: CurrentRequest,
}

/// The state of the request that is being answered.
#[derive(Default)]
struct CurrentRequest {
    op: Option<RequestKind>,
    faults: Vec<AnswerFault>,
    lies: Vec<FalseReport>,
    reported: Vec<ReportedPower>,
    is_silent: bool,
}

impl<'t, 'c> RequestTurn<'t, 'c> {
    pub(super) fn new(
        now: Duration,
        controller: &'t FixedController,
        context: &'t mut FaceContext<'c>,
    ) -> Self {
        let hangs_up = context.rules.is_restarting(now);
        Self {
            hangs_up,
            discards_rest: false,
            replies: Vec::new(),
            now,
            controller,
            context,
            delay: Duration::ZERO,
            current: CurrentRequest::default(),
        }
    }

    pub(crate) fn plant(&self) -> &Plant {
        self.context.plant
    }

    pub(crate) fn credentials(&self) -> &Credentials {
        &self.controller.credentials
    }

    pub(crate) fn random<const N: usize>(&mut self) -> [u8; N] {
        let mut bytes = [0; N];
        (self.context.random)(&mut bytes);
        bytes
    }

    /// Delays the answer to an order by the usual time of that order, and makes it count as a report that the
    /// order is done.
    pub(crate) fn confirm(&mut self, plug: usize, command: PowerCommand) {
        let timing = self.plant().timing();
        let restart = if command == PowerCommand::Cycle { timing.cycle + timing.on } else { Duration::ZERO };
        self.delay = self.delay.saturating_add(timing.until(command) + restart);
        let power = Some(if command == PowerCommand::On { Power::On } else { Power::Off });
        self.current
            .reported
            .push(ReportedPower { plug: self.context.plant.plugs()[plug].name().to_owned(), power });
    }

    /// Keeps a password, right or wrong, out of recordings.
    pub(crate) fn conceal(&mut self, password: &str) {
        if !password.is_empty() {
            self.context.secrets.push(password.to_owned());
        }
    }

    /// Logs a request and carries it out, unless it is refused by the protocol, a rule or a fault.
    ///
    /// `checked` is the result of the protocol's own checks: a refusal, or else the plug of the request if it
    /// has one.
    pub(crate) fn request(
        &mut self,
        name: &str,
        op: RequestKind,
        checked: Result<Option<usize>, RefusalReason>,
    ) -> Result<(), RefusalReason> {
        let mut progress = RequestProgress::new(self.now, op);
        let is_carried_out = progress.begin(self.context);
        // The reset of a fault is applied after that of a rule, so that its time of silence wins.
        let reset_by_fault = progress.reset.take();
        self.current = CurrentRequest { op: Some(op), ..CurrentRequest::default() };
        let result = if is_carried_out {
            checked.and_then(|plug| self.carry_out(plug, &mut progress))
        } else {
            Err(RefusalReason::Busy)
        };
        self.current.is_silent = !progress.is_answered;
        self.delay = self.delay.saturating_add(progress.delay);
        self.reset(progress.reset);
        self.reset(reset_by_fault);
        let answer = progress.is_answered.then(|| match result {
            Ok(()) => LoggedAnswer::new(RequestOutcome::Accepted, RequestLog::OK),
            Err(refusal) => LoggedAnswer::new(RequestOutcome::Refused, refusal.name()),
        });
        progress.log(0, name.to_owned(), answer, self.context);
        result
    }

    /// Applies the faults and then the rules to a request, and passes its order to the plug.
    fn carry_out(
        &mut self,
        plug: Option<usize>,
        progress: &mut RequestProgress,
    ) -> Result<(), RefusalReason> {
        let op = progress.op;
        let behaviour = &self.controller.behaviour;
        self.current.faults = progress.answer_faults(behaviour.faults, self.context);
        self.current.lies = progress.lies(self.context);
        if let Some(refusal) = self.current.faults.iter().find_map(RefusalReason::from_fault) {
            return Err(refusal);
        }
        if self.current.lies.iter().any(|lie| matches!(lie, FalseReport::Absent)) {
            return Err(RefusalReason::NoSuchPlug);
        }

        let (rule, refusal) = behaviour.apply_rules(plug, progress, self.context, &mut self.current.lies);
        // A refused request orders nothing, but a rule with `moves` switches the plug regardless of the
        // answer.
        let ordered =
            if let (RequestKind::Command(command), None) = (op, refusal) { Some(command) } else { None };
        if let (Some(command), Some(plug)) = (rule.and_then(|rule| rule.moves).or(ordered), plug) {
            self.context.rules.note_order(self.now, op, plug);
            progress.switch(plug, command, OrderHandling::from_rule(rule), self.context);
        }
        refusal.map_or(Ok(()), Err)
    }

    fn reset(&mut self, reset: Option<ResetKind>) {
        self.hangs_up |= self.context.reset(self.now, reset);
    }

    /// Returns the power that the answer reports for a plug.
    pub(crate) fn report(&mut self, index: usize) -> Result<Power, NoPowerState> {
        let plant = &*self.context.plant;
        let plug = plant.plugs().get(index).ok_or(NoPowerState::Empty)?;
        // The last lie about the plug wins. The state of a rule is the first in the list, so any fault
        // overrides it.
        let shown = match self.current.lies.iter().rfind(|lie| lie.concerns(index)) {
            None | Some(FalseReport::Absent) => Ok(plug.power()),
            Some(lie @ (FalseReport::Power(_) | FalseReport::State(..))) => {
                Ok(lie.on_or_off(plant, index).unwrap_or(plug.power()))
            }
            Some(FalseReport::Unknown) => Err(NoPowerState::Unknown),
            Some(FalseReport::Number(number)) => Err(NoPowerState::Number(*number)),
            Some(FalseReport::Empty) => Err(NoPowerState::Empty),
        };
        self.current.reported.push(ReportedPower { plug: plug.name().to_owned(), power: shown.ok() });
        shown
    }

    /// Returns where a fault wants the word for the power to be cut.
    pub(crate) fn edge(&self) -> Option<WordEdge> {
        AnswerFault::find_word_edge(&self.current.faults)
    }

    /// Returns the answer to the last request with all changes of structure. `opposite` is the answer for the other power.
    pub(crate) fn restructure(&mut self, text: String, opposite: &str) -> String {
        let Some(op) = self.current.op else { return text };
        if self.current.is_silent {
            return text;
        }
        let states = self.current.reported.iter().map(|report| (report.power, opposite.to_owned())).collect();
        let mut answer = StatedAnswer { text, states };
        let apply = |change, part: &_| answer.restructure(change, part);
        for fault in self.context.faults.apply_to_structure(self.now, op, apply) {
            self.context.log.note_late_fault(fault);
        }
        for (report, (power, _)) in self.current.reported.iter_mut().zip(answer.states) {
            report.power = power;
        }
        answer.text
    }

    /// Sends the answer to the last request, with a pause after `cut` bytes.
    pub(crate) fn answer(&mut self, mut bytes: Vec<u8>, cut: Option<usize>) {
        let CurrentRequest { op, faults, mut reported, is_silent, .. } = std::mem::take(&mut self.current);
        let op = op.unwrap_or(RequestKind::Other);
        for fault in faults {
            match fault {
                AnswerFault::Short(left) if usize::from(left) < bytes.len() => {
                    bytes.truncate(left.into());
                    reported.clear();
                }
                AnswerFault::Longer(more) => bytes.resize(bytes.len() + usize::from(more), b'x'),
                // The answer is short enough already, or the fault has acted while the answer was made.
                AnswerFault::Short(_)
                | AnswerFault::Error(_)
                | AnswerFault::ErrorWithBody(_)
                | AnswerFault::SplitWord(_) => {}
                // These protocols have one object in an answer, and no types, ids or encoding rules.
                AnswerFault::OtherObject
                | AnswerFault::OtherType
                | AnswerFault::OtherId
                | AnswerFault::Malformed(_) => {}
            }
        }
        if is_silent || bytes.is_empty() {
            return;
        }
        if let Some(cut) = cut.filter(|cut| (1..bytes.len()).contains(cut)) {
            self.replies.push(FaceReply::new(bytes.drain(..cut).collect(), self.delay, op));
            self.delay = self.delay.saturating_add(PAUSE);
        }
        self.replies.push(FaceReply { bytes, delay: self.delay, op, reported });
    }

    pub(super) fn into_replies(mut self) -> Vec<FaceReply> {
        let op = self.replies.last().map_or(RequestKind::Other, |last| last.op);
        if self.hangs_up {
            self.replies.push(FaceReply { delay: self.delay, ..FaceReply::end(op) });
        }
        self.replies
    }
}
