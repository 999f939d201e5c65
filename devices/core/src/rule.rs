//! The checked states and rules. When a rule applies and what it does to power is the same for all protocols.
//! What it matches (`M`) and what it changes in an answer (`F`) is specific to each.

use std::time::Duration;

use crate::plant::{Power, PowerCommand};

/// The meaning of a documented state for the power of a plug.
#[derive(Clone, Copy, Debug, Eq, PartialEq, serde::Deserialize, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum StateMeaning {
    /// The plug is on.
    On,
    /// The plug is off.
    Off,
    /// Nothing may be concluded.
    Neither,
}

/// A state that the device documents.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DocumentedState {
    /// Its name, which is unique in the endpoint.
    pub name: String,
    /// What it means for power.
    pub means: StateMeaning,
    /// Document and section, or transcript.
    pub source: String,
    /// For a sleeping machine, the goals of the power commands that end the state.
    pub ended_by: Vec<Power>,
}

impl DocumentedState {
    /// Creates a state that no power command ends.
    pub(crate) fn new(name: impl Into<String>, means: StateMeaning, source: impl Into<String>) -> Self {
        Self { name: name.into(), means, source: source.into(), ended_by: Vec::new() }
    }
}

/// A documented state together with its appearances on the wire.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct WireState<A> {
    /// The state.
    pub state: DocumentedState,
    /// Its appearance in each kind of answer.
    pub seen: Vec<A>,
}

/// A rule of `device.toml`: when it applies, and how it changes the answer and the order.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DeviceRule<M, F> {
    /// When it applies.
    pub on: RuleCondition<M>,
    /// What is answered instead.
    pub answer: RuleAnswer<F>,
    /// If `false`, the order is acknowledged but not carried out.
    pub done: bool,
    /// The delay that replaces the plug's own.
    pub done_after: Option<Duration>,
    /// What the plug does instead of what was asked.
    pub moves: Option<PowerCommand>,
    /// The state that the device loses after the answer.
    pub resets: Option<ResetKind>,
    /// Document and section, or transcript.
    pub source: String,
    /// The line of the rule in `device.toml`.
    pub line: usize,
}

/// The state that a device loses after a rule or a fault.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ResetKind {
    /// All sessions.
    Sessions,
    /// All sessions, and nothing is answered for this duration.
    Bmc(Duration),
}

/// The conditions under which a rule applies. Parts that are `None` do not restrict it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct RuleCondition<M> {
    /// The requests that it matches, in the protocol's terms.
    pub what: M,
    /// Only while the plug has this true state.
    pub while_power: Option<Power>,
    /// Only after the newest such event.
    pub after: Option<RuleEvent>,
    /// Only for this duration after that event.
    pub window: Option<Duration>,
    /// Only the first N times.
    pub first: Option<u32>,
    /// Only the Nth time, from 1.
    pub nth: Option<u32>,
    /// Only every Nth time.
    pub every: Option<u32>,
}

/// The event at which the time window of a rule begins.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum RuleEvent {
    /// The true state became on.
    PowerOn,
    /// The true state became off.
    PowerOff,
    /// An order to switch on was acknowledged.
    OnCommand,
    /// An order to switch off, or to shut down, was acknowledged.
    OffCommand,
    /// An order to cycle was acknowledged.
    CycleCommand,
    /// An order to reset was acknowledged.
    ResetCommand,
    /// The controller reset itself.
    BmcReset,
    /// The run began.
    Start,
}

/// The answer that a rule prescribes.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum RuleAnswer<F> {
    /// No answer.
    Silence,
    /// The usual answer with some parts changed.
    Say(AnswerChange<F>),
}

/// The parts of an answer that a rule changes.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct AnswerChange<F> {
    /// The state to show, as an index into the endpoint's states.
    pub state: Option<usize>,
    /// The delay of the answer.
    pub delay: Duration,
    /// The changes that are specific to the protocol.
    pub fields: F,
}

/// Returns the longest time window of these rules, which is how long they can keep a device from its usual
/// behaviour.
pub(crate) fn longest_window<M, F>(rules: &[DeviceRule<M, F>]) -> Duration {
    rules.iter().filter_map(|rule| rule.on.window).max().unwrap_or_default()
}
