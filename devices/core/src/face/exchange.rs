//! The steps that rules and faults take for one request, whatever its protocol.
//!
//! Each protocol calls these steps itself, usually in this order, and words the results in its own terms:
//!
//! 1. [`RequestProgress::begin`]: a fault may end the request before it is carried out.
//! 2. [`RequestProgress::is_refused`] and [`RequestProgress::answer_faults`]: a fault may replace or change the answer.
//! 3. [`RequestProgress::find_rule`] and [`RequestProgress::lies`]: a rule or a fault may change what is reported and done.
//! 4. [`RequestProgress::switch`]: an order reaches the plug.
//! 5. [`RequestProgress::restructure`]: a fault may change a part of the finished answer.
//! 6. [`RequestProgress::log`], and [`FaceContext::reset`] with [`RequestProgress::reset`].
//!
//! Each step counts towards the `nth` and `first` of the faults and rules that it looks at. Stored findings therefore depend on which
//! steps a protocol skips after an error, and on whether it asks for lies before or after its rules.

use std::time::Duration;

use super::control::{self, OrderHandling};
use super::{FaceContext, LoggedAnswer, RequestEffect};
use crate::fault::{
    AnswerFault, AnswerPart, FalsePower, FalseReport, Fault, FaultEffect, FaultEngine, FaultSupport,
    RequestKind, ResetPhase, StructureChange,
};
use crate::plant::PowerCommand;
use crate::rule::{DeviceRule, ResetKind, RuleAnswer};

/// One request while it is answered, with what rules and faults have done to it so far.
#[derive(Debug)]
pub(crate) struct RequestProgress {
    pub(crate) now: Duration,
    pub(crate) op: RequestKind,
    /// Whether an answer is sent at all.
    pub(crate) is_answered: bool,
    /// The delay of the answer.
    pub(crate) delay: Duration,
    /// What the device forgets after the request.
    pub(crate) reset: Option<ResetKind>,
    /// The rules, faults and orders that took part.
    pub(crate) effects: Vec<RequestEffect>,
    /// How many of the effects come from orders on their way to a plug. Those leave the answer as it is.
    order_effects: usize,
}

impl RequestProgress {
    pub(crate) fn new(now: Duration, op: RequestKind) -> Self {
        Self {
            now,
            op,
            is_answered: true,
            delay: Duration::ZERO,
            reset: None,
            effects: Vec::new(),
            order_effects: 0,
        }
    }

    /// Applies the faults that drop the request, end sessions or restart the controller, and returns whether the request
    /// is carried out.
    pub(crate) fn begin(&mut self, context: &mut FaceContext<'_>) -> bool {
        if let Some(fault) = context.faults.find_drop(self.now, self.op) {
            self.note_fault(&fault);
            self.is_answered = false;
            return false;
        }
        let reset_of = |_: &Fault, effect: &FaultEffect| match *effect {
            FaultEffect::EndSessions => Some((ResetPhase::Before, ResetKind::Sessions)),
            FaultEffect::Restart { phase, silence } => Some((phase, ResetKind::Bmc(silence))),
            // These act in other steps. They are listed so that the compiler points here until a new effect has its step.
            FaultEffect::Datagram(_)
            | FaultEffect::RefuseLogin
            | FaultEffect::RefuseSecondSession
            | FaultEffect::Order(_)
            | FaultEffect::Power(_)
            | FaultEffect::Report(_)
            | FaultEffect::Answer(_)
            | FaultEffect::Structure(..) => None,
        };
        for ((phase, reset), fault) in context.faults.acting(self.now, self.op, reset_of) {
            self.note_fault(&fault);
            self.reset = Some(reset);
            // A reset before or during the request loses the answer. Only one before it also loses the
            // request.
            self.is_answered &= phase == ResetPhase::After;
            if phase == ResetPhase::Before {
                return false;
            }
        }
        true
    }

    /// Returns whether a fault keeps the client out. This is for protocols in which each request is also a login.
    pub(crate) fn is_refused(&mut self, context: &mut FaceContext<'_>) -> bool {
        let refuses = |effect: &FaultEffect| matches!(effect, FaultEffect::RefuseLogin);
        let Some(fault) = context.faults.first_acting(self.now, self.op, refuses) else { return false };
        self.note_fault(&fault);
        true
    }

    /// Returns the faults that replace or change the answer, among those that the protocol has.
    pub(crate) fn answer_faults(
        &mut self,
        protocol: &FaultSupport,
        context: &mut FaceContext<'_>,
    ) -> Vec<AnswerFault> {
        self.acting_faults(context.faults, |fault, effect| match effect {
            FaultEffect::Answer(change) if fault.kind.is_supported_by(protocol) => Some(change.clone()),
            _ => None,
        })
    }

    /// Offers each change of structure to `apply`, which returns whether it has changed the answer. The others stay idle.
    pub(crate) fn restructure(
        &mut self,
        faults: &mut FaultEngine,
        apply: impl FnMut(StructureChange, &AnswerPart) -> bool,
    ) {
        if self.is_answered {
            let acting = faults.apply_to_structure(self.now, self.op, apply);
            self.effects.extend(acting.into_iter().map(RequestEffect::Fault));
        }
    }

    /// Returns the lies about power that faults put into the answer.
    ///
    /// Only status requests get them, except that a plug can also be absent for a power command.
    pub(crate) fn lies(&mut self, context: &mut FaceContext<'_>) -> Vec<FalseReport> {
        let now = self.now;
        let is_status = self.op == RequestKind::Status;
        let is_about_power = is_status || RequestKind::Control.covers(self.op);
        self.acting_faults(context.faults, |fault, effect| match (effect, &fault.scope.plug) {
            (FaultEffect::Report(FalseReport::Absent), _) if is_about_power => Some(FalseReport::Absent),
            _ if !is_status => None,
            // This is `state(NAME)@plug=PLUG`. It does not act if the device has no such plug.
            (FaultEffect::Report(FalseReport::State(name, _)), Some(plug)) => {
                Some(FalseReport::State(name.clone(), Some(context.plant.index(plug)?)))
            }
            (FaultEffect::Report(report), _) => Some(report.clone()),
            (FaultEffect::Power(source), _) => {
                Some(FalseReport::Power(FalsePower { source: source.clone(), now }))
            }
            _ => None,
        })
    }

    /// Returns the first rule that holds for a plug, among those that `matches` accepts. The rule's silence, delay and reset are
    /// applied here, and the caller applies the fields of its own protocol.
    pub(crate) fn find_rule<'a, M, F>(
        &mut self,
        rules: &'a [DeviceRule<M, F>],
        plug: Option<usize>,
        context: &mut FaceContext<'_>,
        matches: impl FnMut(&M) -> bool,
    ) -> Option<&'a DeviceRule<M, F>> {
        let rule = context.rules.find(self.now, rules, plug, context.plant, matches)?;
        // A sleeping machine has power, but the device does not treat it as one that runs.
        if rule.on.while_power == Some(crate::plant::Power::On)
            && context.faults.has_sleeping_machine(self.now)
        {
            return None;
        }
        // One request can name several objects, and the same rule can hold for each of them.
        let effect = RequestEffect::Rule(rule.line);
        if self.effects.last() != Some(&effect) {
            self.effects.push(effect);
        }
        self.reset = rule.resets.or(self.reset);
        match &rule.answer {
            RuleAnswer::Silence => self.is_answered = false,
            RuleAnswer::Say(say) => self.delay = self.delay.max(say.delay),
        }
        Some(rule)
    }

    /// Gives an order to a plug, with what faults do to it on the way.
    pub(crate) fn switch(
        &mut self,
        plug: usize,
        command: PowerCommand,
        handling: OrderHandling,
        context: &mut FaceContext<'_>,
    ) {
        self.switch_as(self.op, plug, command, handling, context);
    }

    /// Gives one of several different orders in a request to a plug. `op` is what it counts as in the scope of faults.
    pub(crate) fn switch_as(
        &mut self,
        op: RequestKind,
        plug: usize,
        command: PowerCommand,
        handling: OrderHandling,
        context: &mut FaceContext<'_>,
    ) {
        let before = self.effects.len();
        control::act(self, plug, command, handling, context, op);
        self.order_effects += self.effects.len() - before;
    }

    /// Returns whether no rule or fault has acted so far that may have delayed or replaced the answer.
    pub(super) fn has_usual_answer(&self) -> bool {
        self.effects.len() == self.order_effects
    }

    /// Returns whether a fault has acted on an order, and none on the answer.
    pub(crate) fn has_disturbed_order(&self) -> bool {
        self.has_usual_answer() && self.effects.iter().any(RequestEffect::is_fault)
    }

    /// Writes the request into the log. `answer` is `None` if there was none.
    pub(crate) fn log(
        &self,
        session: u32,
        request: String,
        answer: Option<LoggedAnswer>,
        context: &mut FaceContext<'_>,
    ) {
        context.log_request(self.now, session, (self.op, request), answer, &self.effects);
    }

    /// Returns what `choose` makes of each fault that acts on this request, and notes those faults for the log.
    pub(crate) fn acting_faults<T>(
        &mut self,
        faults: &mut FaultEngine,
        choose: impl FnMut(&Fault, &FaultEffect) -> Option<T>,
    ) -> Vec<T> {
        let mut choices = Vec::new();
        for (choice, fault) in faults.acting(self.now, self.op, choose) {
            self.note_fault(&fault);
            choices.push(choice);
        }
        choices
    }

    fn note_fault(&mut self, fault: &str) {
        self.effects.push(RequestEffect::Fault(fault.to_owned()));
    }
}
