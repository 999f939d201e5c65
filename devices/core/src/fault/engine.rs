//! Matches the faults of a device to requests, and counts the matches.

use std::fmt;
use std::time::Duration;

use crate::fault::{
    AnswerPart, Fault, FaultDirection, FaultEffect, FaultGroup, FaultKind, RequestKind, StructureChange,
    TimedDatagram,
};
use crate::plant::{Power, PowerCommand};
use crate::rule::DocumentedState;

/// The number of datagrams that one can become. Combined faults multiply the copies, and a few show any effect.
const COPIES_MAX: usize = 16;

/// The current faults of a device, with their counts.
#[derive(Debug, Default)]
pub(crate) struct FaultEngine {
    active: Vec<ActiveFault>,
    /// The number of requests since the faults were set.
    requests: u32,
    /// The number of the request that is being handled.
    exchange: u32,
    /// The number of the first request that was a power command.
    first_order: Option<u32>,
    /// The same for a command to switch on.
    first_on: Option<u32>,
    /// Whether a recorded answer is altered if it may show a write that has not happened.
    pub(crate) alters_unsupported_reads: bool,
}

/// Where a request stands among those since the faults were set.
#[derive(Clone, Copy)]
struct RequestPosition {
    /// The number of the request.
    exchange: u32,
    /// Whether a power command has come before it.
    is_after_order: bool,
    is_after_on: bool,
}

/// A fault that is set, with the number and the start time of its matches.
struct ActiveFault {
    fault: Fault,
    effect: FaultEffect,
    matches: u32,
    since: Option<Duration>,
    has_acted: bool,
    /// If it is the state of a sleeping machine, the goals of the power commands that end it.
    ended_by: Vec<Power>,
    /// When such a command takes effect.
    until: Option<Duration>,
    /// For the scope `same-as`, the content of its request, and the number of the last request with that content.
    repeated: Option<(Vec<u8>, u32)>,
}

impl fmt::Debug for ActiveFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({} matches)", self.fault, self.matches)
    }
}

impl ActiveFault {
    /// Returns whether the fault acts on this request. Counts a match if the direction, kind and exchange
    /// fit.
    fn count_and_decide(
        &mut self,
        now: Duration,
        direction: Option<FaultDirection>,
        op: RequestKind,
        position: RequestPosition,
    ) -> bool {
        if self.until.is_some_and(|until| now >= until) {
            return false;
        }

        let scope = &self.fault.scope;
        // A fault of power commands applies to all of them unless its scope names one.
        let needs_power_command = self.fault.kind.entry().group == FaultGroup::Control && scope.on.is_none();
        if needs_power_command && !RequestKind::Control.covers(op) {
            return false;
        }
        // Only the network knows a direction, so elsewhere a scope with one never holds.
        if scope.direction.is_some_and(|wanted| Some(wanted) != direction)
            || scope.on.is_some_and(|wanted| !wanted.covers(op))
            || scope.exchange.is_some_and(|wanted| wanted != position.exchange)
            || scope.same_as.is_some() && self.repeated.as_ref().is_none_or(|it| it.1 != position.exchange)
            || scope.after_order && !position.is_after_order
            || scope.after_on && !position.is_after_on
        {
            return false;
        }
        self.matches = self.matches.saturating_add(1);
        let since = *self.since.get_or_insert(now);
        scope.nth.is_none_or(|nth| self.matches == nth)
            && scope.first.is_none_or(|first| self.matches <= first)
            && scope.window.is_none_or(|window| now < since.saturating_add(window))
    }
}

fn drops_by_content(fault: &Fault) -> bool {
    fault.kind == FaultKind::Drop && fault.scope.same_as.is_some() && fault.scope.direction.is_none()
}

impl FaultEngine {
    /// `states` are those that the device documents.
    pub(crate) fn new(faults: Vec<Fault>, states: &[&DocumentedState]) -> Self {
        let ended_by = |fault: &Fault| {
            let FaultKind::State(name) = &fault.kind else { return None };
            Some(states.iter().find(|state| state.name == *name)?.ended_by.clone())
        };
        let active = faults
            .into_iter()
            .map(|fault| ActiveFault {
                effect: fault.kind.effect(),
                ended_by: ended_by(&fault).unwrap_or_default(),
                until: None,
                repeated: None,
                fault,
                matches: 0,
                since: None,
                has_acted: false,
            })
            .collect();
        Self { active, ..Self::default() }
    }

    /// Returns whether a fault keeps a machine asleep.
    pub(crate) fn has_sleeping_machine(&self, now: Duration) -> bool {
        self.active
            .iter()
            .any(|active| !active.ended_by.is_empty() && active.until.is_none_or(|until| now < until))
    }

    /// Ends the states of a sleeping machine at the time at which a power command with this goal takes effect.
    pub(crate) fn end_sleep(&mut self, plug: &str, goal: Power, at: Duration) {
        for active in &mut self.active {
            let is_of_plug = active.fault.scope.plug.as_ref().is_none_or(|only| only == plug);
            if is_of_plug && active.ended_by.contains(&goal) {
                active.until.get_or_insert(at);
            }
        }
    }

    /// Starts a new request, to which all following queries refer.
    pub(crate) fn begin_exchange(&mut self) {
        self.requests = self.requests.saturating_add(1);
        self.exchange = self.requests;
    }

    /// Returns the number of the current request, from 1. It is 0 for a request that came before the faults
    /// were set.
    pub(crate) fn exchange(&self) -> u32 {
        self.exchange
    }

    /// Makes the following queries refer to an earlier request, whose delivery was delayed.
    pub(crate) fn resume_exchange(&mut self, exchange: u32) {
        self.exchange = exchange;
    }

    /// Notes the content of the current request, without what differs each time that it is sent.
    pub(crate) fn note_content(&mut self, content: impl Fn() -> Vec<u8>) {
        for active in self.active.iter_mut().filter(|active| active.fault.scope.same_as.is_some()) {
            let content = content();
            if active.fault.scope.same_as == Some(self.exchange)
                || active.repeated.as_ref().is_some_and(|(known, _)| *known == content)
            {
                active.repeated = Some((content, self.exchange));
            }
        }
    }

    /// Notes the kind of the current request, and returns its position.
    fn locate(&mut self, op: RequestKind) -> RequestPosition {
        if RequestKind::Control.covers(op) {
            self.first_order.get_or_insert(self.exchange);
        }
        let is_after_order = self.first_order.is_some_and(|order| order < self.exchange);
        if op == RequestKind::Command(PowerCommand::On) {
            self.first_on.get_or_insert(self.exchange);
        }
        let is_after_on = self.first_on.is_some_and(|order| order < self.exchange);
        RequestPosition { exchange: self.exchange, is_after_order, is_after_on }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.active.is_empty()
    }

    pub(crate) fn faults(&self) -> impl Iterator<Item = &Fault> {
        self.active.iter().map(|active| &active.fault)
    }

    /// Returns whether any fault that is set satisfies `is_wanted`, whatever its scope. This counts no match.
    pub(crate) fn has(&self, is_wanted: impl Fn(&Fault, &FaultEffect) -> bool) -> bool {
        self.active.iter().any(|active| is_wanted(&active.fault, &active.effect))
    }

    /// Returns the faults that have not acted on anything so far. One that is set twice has acted if either copy has, because
    /// callers cannot tell the copies apart.
    pub(crate) fn idle(&self) -> impl Iterator<Item = &Fault> {
        let has_acted =
            |fault: &Fault| self.active.iter().any(|active| active.has_acted && active.fault == *fault);
        self.faults().filter(move |fault| !has_acted(fault))
    }

    /// Returns the fault that drops the current request for its content, which the network cannot read.
    pub(crate) fn find_drop(&mut self, now: Duration, op: RequestKind) -> Option<String> {
        let mut acting = self.acting(now, op, |fault, _| drops_by_content(fault).then_some(()));
        acting.pop().map(|((), fault)| fault)
    }

    /// Applies the faults of the network to a datagram, and returns what is left of it.
    pub(crate) fn apply_to_datagram(
        &mut self,
        direction: FaultDirection,
        op: RequestKind,
        datagram: TimedDatagram,
    ) -> Vec<TimedDatagram> {
        let (now, position) = (datagram.due, self.locate(op));
        let mut datagrams = vec![datagram];
        for active in &mut self.active {
            if !matches!(active.effect, FaultEffect::Datagram(_)) || drops_by_content(&active.fault) {
                continue;
            }
            let acts = active.count_and_decide(now, Some(direction), op, position);
            if acts && let FaultEffect::Datagram(change) = &active.effect {
                for datagram in std::mem::take(&mut datagrams) {
                    match change(&datagram) {
                        Some(replacements) => {
                            active.has_acted = true;
                            datagrams.extend(replacements);
                        }
                        None => datagrams.push(datagram),
                    }
                }
                datagrams.truncate(COPIES_MAX);
            }
        }
        // An empty chunk would end the stream.
        datagrams.retain(|datagram| !(datagram.is_of_stream && datagram.bytes.is_empty()));
        datagrams
    }

    /// Calls `apply` with each change of structure whose scope covers an answer. It returns whether that changed anything.
    /// Returns the faults that did.
    pub(crate) fn apply_to_structure(
        &mut self,
        now: Duration,
        op: RequestKind,
        mut apply: impl FnMut(StructureChange, &AnswerPart) -> bool,
    ) -> Vec<String> {
        let mut acting = Vec::new();
        let position = self.locate(op);
        for active in &mut self.active {
            if !matches!(active.effect, FaultEffect::Structure(..)) {
                continue;
            }
            let acts = active.count_and_decide(now, None, op, position);
            let FaultEffect::Structure(change, part) = &active.effect else { continue };
            let has_changed_answer = acts && apply(*change, part);
            if has_changed_answer {
                active.has_acted = true;
                acting.push(active.fault.to_string());
            }
        }
        acting
    }

    /// Returns what `choose` makes of each fault that it selects and that acts on this request, with that fault as it is
    /// written. They come in the order in which they were set.
    pub(crate) fn acting<T>(
        &mut self,
        now: Duration,
        op: RequestKind,
        mut choose: impl FnMut(&Fault, &FaultEffect) -> Option<T>,
    ) -> Vec<(T, String)> {
        let mut acting = Vec::new();
        let position = self.locate(op);
        for active in &mut self.active {
            let Some(chosen) = choose(&active.fault, &active.effect) else { continue };
            let acts = active.count_and_decide(now, None, op, position);
            if acts {
                active.has_acted = true;
                acting.push((chosen, active.fault.to_string()));
            }
        }
        acting
    }

    /// Returns the first fault, as it is written, whose effect `is_wanted` selects and that acts on this request.
    pub(crate) fn first_acting(
        &mut self,
        now: Duration,
        op: RequestKind,
        is_wanted: impl Fn(&FaultEffect) -> bool,
    ) -> Option<String> {
        let acting = self.acting(now, op, |_, effect| is_wanted(effect).then_some(()));
        acting.into_iter().next().map(|((), fault)| fault)
    }
}
