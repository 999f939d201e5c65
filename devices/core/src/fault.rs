//! Injected failures. A fault is a value that is independent of the protocol, combines with others, and can
//! be written in one line.
//!
//! ```text
//! drop@from-device,status,first=2 + done-late(3s)@off
//! ```
//! An expression is a list of faults joined by `+`. Each has a kind, arguments in brackets, and a scope after
//! `@`. A part of the scope that is left out does not restrict the fault. The parts are:
//!
//! - a direction: `to-device` or `from-device`;
//!
//! - a kind of request: `session`, `status`, `control`, `off`, `on`, `cycle`, `reset`, `nmi`, `soft-off` or
//!   `other`;
//!
//! - `exchange=N`: only the Nth request since the faults were set, and its answer;
//!
//! - `same-as=N`: the Nth request, and each later one with the same content (IPMI, Redfish and SNMP);
//!
//! - `after-order`: only the requests that follow the first power command;
//!
//! - `after-on`: only the requests that follow the first command to switch on;
//!
//! - an end: `nth=N` (only the Nth time), `first=N` (the first N times) or `for=D` (for a duration after its
//!   first match).

mod argument;
mod catalogue;
mod effect;
mod engine;
mod entry;
pub(crate) mod parse;
mod source;
mod structure;
mod support;

use std::fmt;
use std::time::Duration;

use crate::duration;
use crate::plant::PowerCommand;

pub use argument::{ArgumentValues, ErrorNames, FaultArgument, ResetPhase, WordEdge};
pub use catalogue::{CATALOGUE, FaultKind};
pub(crate) use effect::{
    AnswerFault, FalsePower, FalseReport, FaultEffect, OrderInTransit, PlannedFlap, TimedDatagram,
};
pub(crate) use engine::FaultEngine;
use entry::LingerTime;
pub use entry::{Entry, FaultCondition, FaultGroup, FaultTolerance, FaultTrait};
pub use parse::FaultError;
pub use structure::{AnswerPart, StructureChange};
pub(crate) use structure::{ODD_NUMBER, StatedAnswer, restructured};
pub(crate) use support::FaultSupport;

/// An injected failure: what goes wrong, and where and when.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Fault {
    /// What goes wrong.
    pub kind: FaultKind,
    /// Where and when.
    pub scope: FaultScope,
}

/// The direction in which a datagram travels.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum FaultDirection {
    /// From the agent.
    ToDevice,
    /// To the agent.
    FromDevice,
}

impl FaultDirection {
    /// Both.
    pub const ALL: [Self; 2] = [Self::ToDevice, Self::FromDevice];

    /// Returns the word used in expressions.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::ToDevice => "to-device",
            Self::FromDevice => "from-device",
        }
    }
}

/// The kind of a request, by which faults and rules select it.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum RequestKind {
    /// Finding, opening and closing a session.
    Session,
    /// Asking for the power state.
    Status,
    /// Any power [`PowerCommand`].
    Control,
    /// Exactly this command.
    Command(PowerCommand),
    /// Anything else.
    Other,
}

impl RequestKind {
    /// Every operation.
    pub const ALL: [Self; 10] = [
        Self::Session,
        Self::Status,
        Self::Control,
        Self::Command(PowerCommand::Off),
        Self::Command(PowerCommand::On),
        Self::Command(PowerCommand::Cycle),
        Self::Command(PowerCommand::Reset),
        Self::Command(PowerCommand::Nmi),
        Self::Command(PowerCommand::SoftOff),
        Self::Other,
    ];

    /// Returns the word used in expressions.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Session => "session",
            Self::Status => "status",
            Self::Control => "control",
            Self::Command(command) => command.name(),
            Self::Other => "other",
        }
    }

    /// Returns what requests that travel together count as: their first power command, or else a status
    /// query, or else a step of the session. Returns `None` if there are no requests.
    pub(crate) fn of_batch(kinds: impl IntoIterator<Item = Self>) -> Option<Self> {
        kinds.into_iter().min_by_key(|kind| match kind {
            Self::Command(_) => 0,
            Self::Control => 1,
            Self::Status => 2,
            Self::Session => 3,
            Self::Other => 4,
        })
    }

    /// Returns whether a scope of `self` includes a request of the kind `asked`.
    #[must_use]
    pub fn covers(self, asked: Self) -> bool {
        self == asked || (self == Self::Control && matches!(asked, Self::Command(_)))
    }
}

/// The conditions under which a fault acts. The default is everywhere and always.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct FaultScope {
    /// Only datagrams of this direction.
    pub direction: Option<FaultDirection>,
    /// Only requests of this kind, and their answers.
    pub on: Option<RequestKind>,
    /// Only the Nth request, from 1, and its answer. All requests since the faults were set are counted,
    /// whatever their kind. A repeated request is counted again.
    pub exchange: Option<u32>,
    /// Only the Nth request, which is counted as for `exchange`, and each later one with the same content.
    pub same_as: Option<u32>,
    /// Only the requests that follow the first power command.
    pub after_order: bool,
    /// Only the requests that follow the first command to switch on.
    pub after_on: bool,
    /// Only the Nth time that the rest of the scope holds, from 1.
    pub nth: Option<u32>,
    /// The first N times.
    pub first: Option<u32>,
    /// Only for this duration after the first match.
    pub window: Option<Duration>,
    /// Only what an answer says about the plug of this name. Only the fault `state` has this scope.
    pub plug: Option<String>,
}

impl FaultScope {
    /// Returns whether the fault ends by itself.
    #[must_use]
    pub fn heals(&self) -> bool {
        self.exchange.is_some() || self.nth.is_some() || self.first.is_some() || self.window.is_some()
    }
}

impl Fault {
    /// Creates a fault that acts everywhere and always.
    #[must_use]
    pub fn new(kind: FaultKind) -> Self {
        Self { kind, scope: FaultScope::default() }
    }

    /// Restricts the fault to datagrams of this direction.
    #[must_use]
    pub fn towards(mut self, direction: FaultDirection) -> Self {
        self.scope.direction = Some(direction);
        self
    }

    /// Restricts the fault to requests of this kind.
    #[must_use]
    pub fn on(mut self, op: RequestKind) -> Self {
        self.scope.on = Some(op);
        self
    }

    /// Restricts the fault to the Nth request, from 1.
    #[must_use]
    pub fn exchange(mut self, exchange: u32) -> Self {
        self.scope.exchange = Some(exchange);
        self
    }

    /// Restricts the fault to the Nth request, from 1, and to its repetitions.
    #[must_use]
    pub fn same_as(mut self, exchange: u32) -> Self {
        self.scope.same_as = Some(exchange);
        self
    }

    /// Restricts the fault to the requests that follow the first power command.
    #[must_use]
    pub fn after_order(mut self) -> Self {
        self.scope.after_order = true;
        self
    }

    /// Restricts the fault to its Nth match, from 1.
    #[must_use]
    pub fn nth(mut self, nth: u32) -> Self {
        self.scope.nth = Some(nth);
        self
    }

    /// Restricts the fault to its first N matches.
    #[must_use]
    pub fn first(mut self, first: u32) -> Self {
        self.scope.first = Some(first);
        self
    }

    /// Restricts the fault to this duration after its first match.
    #[must_use]
    pub fn lasting(mut self, window: Duration) -> Self {
        self.scope.window = Some(window);
        self
    }

    /// Restricts the fault `state` to the plug of this name.
    #[must_use]
    pub fn of_plug(mut self, plug: &str) -> Self {
        self.scope.plug = Some(plug.to_owned());
        self
    }

    /// Writes an expression that [`parse_all`](Self::parse_all) reads back.
    #[must_use]
    pub fn display_all(faults: &[Self]) -> String {
        faults.iter().map(Self::to_string).collect::<Vec<_>>().join(" + ")
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.kind, self.scope)
    }
}

impl FaultKind {
    /// Returns the word used in expressions.
    #[must_use]
    pub fn name(&self) -> &'static str {
        self.entry().name
    }

    /// Returns whether this kind of fault has a trait.
    #[must_use]
    pub fn has(&self, wanted: FaultTrait) -> bool {
        self.entry().has(wanted)
    }

    /// Returns how long the fault can still have effects after it was cleared, such as a late datagram, a
    /// late change of a plug, or a restart of the controller.
    #[must_use]
    pub fn lingers(&self) -> Duration {
        match self.entry().lingers {
            LingerTime::Zero => Duration::ZERO,
            LingerTime::Fixed(time) => time,
            LingerTime::ArgumentTimes(factor) => self.arguments().time.saturating_mul(factor),
        }
    }

    /// Returns whether a protocol has this kind of fault, and its word if it takes one.
    pub(crate) fn is_supported_by(&self, protocol: &FaultSupport) -> bool {
        let entry = self.entry();
        let takes_word = matches!(entry.argument, FaultArgument::OneOf(_));
        entry.is_supported_by(protocol)
            && (!takes_word || entry.supported_words(protocol).contains(&self.arguments().word.as_str()))
    }
}

impl fmt::Display for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.name(), self.entry().argument.format(&self.arguments()))
    }
}

impl fmt::Display for FaultScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut separator = '@';
        let mut write_part = |text: String| {
            let result = write!(f, "{separator}{text}");
            separator = ',';
            result
        };
        if let Some(direction) = self.direction {
            write_part(direction.name().to_owned())?;
        }
        if let Some(op) = self.on {
            write_part(op.name().to_owned())?;
        }
        if let Some(plug) = &self.plug {
            write_part(format!("plug={plug}"))?;
        }
        if let Some(exchange) = self.exchange {
            write_part(format!("exchange={exchange}"))?;
        }
        if let Some(exchange) = self.same_as {
            write_part(format!("same-as={exchange}"))?;
        }
        if self.after_order {
            write_part("after-order".to_owned())?;
        }
        if self.after_on {
            write_part("after-on".to_owned())?;
        }
        if let Some(nth) = self.nth {
            write_part(format!("nth={nth}"))?;
        }
        if let Some(first) = self.first {
            write_part(format!("first={first}"))?;
        }
        if let Some(window) = self.window {
            write_part(format!("for={}", duration::format(window)))?;
        }
        Ok(())
    }
}
