//! The common model of recordings for all protocols: exchanges that read and write fields, and the marked
//! actions around them.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::Transcript;
use fencelab_transcript::actions::{ActionKind, MarkedAction, MarkedPower};

use fencelab_devices::{Power, PowerCommand};

/// The line of a transcript's first event. Lines count from 1, and the header comes first.
pub const FIRST_EVENT_LINE: usize = Transcript::FIRST_EVENT_LINE;
/// The exit code with which the `status` of a fence agent reports that a plug is on.
pub const EXIT_ON: i32 = 0;
/// The exit code with which it reports that a plug is off.
pub const EXIT_OFF: i32 = 2;

/// A line of a recording that is cited as evidence. It is shown as `file:line`.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct EvidenceLine {
    /// The recording's name.
    pub file: Arc<str>,
    /// The line in its canonical form (the header is line 1).
    pub line: usize,
}

impl fmt::Display for EvidenceLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

/// The goal of a marked action for its plug.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ActionGoal {
    /// To have this power afterwards.
    Power(Power),
    /// To be off, then on.
    Cycle,
    /// To read the power.
    Status,
    /// Something that says nothing about the power of one plug.
    Other,
}

impl ActionGoal {
    /// Returns the command that reaches it, if it needs one.
    pub fn command(self) -> Option<PowerCommand> {
        match self {
            Self::Power(Power::Off) => Some(PowerCommand::Off),
            Self::Power(Power::On) => Some(PowerCommand::On),
            Self::Cycle => Some(PowerCommand::Cycle),
            Self::Status | Self::Other => None,
        }
    }
}

/// An action of an agent, such as `off`, between its begin and end marks.
#[derive(Clone, Debug)]
pub struct AgentAction {
    /// The plug that its mark names.
    pub plug: Option<String>,
    /// What it was to achieve.
    pub goal: ActionGoal,
    /// Whether it is known to switch nothing, as a status or a list.
    pub is_reading: bool,
    /// The line of its begin mark. Lines give an order even where times are equal.
    pub begin: usize,
    /// The line of its end mark, or the last line if there is none.
    pub end: usize,
    /// The exit code of the agent.
    pub exit: Option<i32>,
    /// The powers that its begin mark states.
    pub before: Vec<(String, Power)>,
    /// The powers that its end mark states.
    pub after: Vec<(String, Power)>,
    /// Its begin mark, for messages.
    pub place: EvidenceLine,
}

impl AgentAction {
    /// Returns an action that only reads, and to which all lines of a recording belong.
    pub fn reading_throughout(place: EvidenceLine) -> Self {
        Self {
            plug: None,
            goal: ActionGoal::Other,
            is_reading: true,
            begin: 0,
            end: usize::MAX - 1,
            exit: None,
            before: Vec::new(),
            after: Vec::new(),
            place,
        }
    }

    /// Returns whether it reads the device as a whole, as a list does.
    pub fn is_listing(&self) -> bool {
        self.is_reading && self.goal == ActionGoal::Other
    }

    /// Returns the power that a status has found.
    pub fn found(&self, plug: &str) -> Option<Power> {
        let reported = self.after.iter().find(|(name, _)| name == plug).map(|(_, power)| *power);
        reported.or(match self.exit {
            Some(EXIT_ON) => Some(Power::On),
            Some(EXIT_OFF) => Some(Power::Off),
            _ => None,
        })
    }

    /// Like [`Self::has_succeeded`], but a status that reports "off" by its exit code counts too.
    pub fn has_worked(&self) -> bool {
        self.has_succeeded() || (self.goal == ActionGoal::Status && self.exit == Some(EXIT_OFF))
    }

    /// Returns whether the action is known to have reached its goal.
    pub fn has_succeeded(&self) -> bool {
        let reported_after =
            |plug: &String| self.after.iter().find(|(name, _)| name == plug).map(|(_, power)| *power);
        match (self.exit, self.goal, self.plug.as_ref().and_then(reported_after)) {
            (_, ActionGoal::Power(wanted), Some(found)) => wanted == found,
            (exit, ..) => exit == Some(0),
        }
    }
}

/// A request and its answer, reduced to the fields that they write and report. `K` is the protocol's name for
/// a field.
#[derive(Clone, Debug)]
pub struct FieldExchange<K> {
    /// When it was asked.
    pub at: Duration,
    /// The request's line.
    pub place: EvidenceLine,
    /// The marked action in which it was asked, by its index.
    pub act: Option<usize>,
    /// Whether it named the fields that it wanted, and did not just come upon them in a walk.
    pub named: bool,
    /// Fields that it wrote.
    pub wrote: Vec<(K, String)>,
    /// Whether an answer confirmed the write.
    pub accepted: bool,
    /// The fields that the answer reports.
    pub reported: Vec<(K, String)>,
}

/// One recording in the common model: its exchanges and its marked actions.
#[derive(Clone, Debug)]
pub struct FieldRecording<K> {
    /// The marked actions.
    pub acts: Vec<AgentAction>,
    /// The exchanges, in order.
    pub exchanges: Vec<FieldExchange<K>>,
}

impl<K> FieldRecording<K> {
    /// Returns the indexes of the exchanges of each marked action.
    pub fn exchanges_by_action(&self) -> Vec<Vec<usize>> {
        let mut indexes = vec![Vec::new(); self.acts.len()];
        for (index, exchange) in self.exchanges.iter().enumerate() {
            if let Some(indexes) = exchange.act.and_then(|act| indexes.get_mut(act)) {
                indexes.push(index);
            }
        }
        indexes
    }
}

/// All recordings in the common model. Each has its own clock.
pub type FieldRecordings<K> = Vec<FieldRecording<K>>;

/// Returns the marked actions of a transcript, in the order in which they began.
pub fn acts(name: &Arc<str>, transcript: &Transcript) -> Vec<AgentAction> {
    let after_last_line = transcript.events.len() + FIRST_EVENT_LINE;
    let to_act = |action: MarkedAction<'_>| AgentAction {
        plug: action.plug().map(str::to_owned),
        goal: goal_of(action.kind()),
        is_reading: action.kind().only_reads(),
        begin: action.begin.line(),
        end: action.end.map_or(after_last_line, |end| end.line()),
        exit: action.exit(),
        before: owned_powers(action.powers_before()),
        after: owned_powers(action.powers_after()),
        place: EvidenceLine { file: Arc::clone(name), line: action.begin.line() },
    };
    transcript.actions().into_iter().filter(|action| action.name().is_some()).map(to_act).collect()
}

/// A map from the lines of a transcript to its marked actions. Each entry has a line, and the index of the action
/// that holds from there on.
#[derive(Clone, Debug, Default)]
pub struct ActionIndex(Vec<(usize, Option<usize>)>);

impl ActionIndex {
    /// Builds the map from actions in the order in which they began.
    pub fn new(acts: &[AgentAction]) -> Self {
        // Each change is a line, the index of an action, and whether that action begins or ends there.
        let begins = acts.iter().enumerate().map(|(index, act)| (act.begin, index, true));
        // The line of the end mark still belongs to the action.
        let ends = acts.iter().enumerate().map(|(index, act)| (act.end + 1, index, false));
        let mut changes: Vec<(usize, usize, bool)> = begins.chain(ends).collect();
        changes.sort_unstable();
        let mut open = BTreeSet::new();
        let mut lines = Vec::new();
        for (line, index, begins) in changes {
            if begins {
                open.insert(index);
            } else {
                open.remove(&index);
            }
            lines.push((line, open.last().copied()));
        }
        Self(lines)
    }

    /// Returns the action that a line belongs to: the open one that began last.
    pub fn act(&self, line: usize) -> Option<usize> {
        let next = self.0.partition_point(|(from, _)| *from <= line);
        let (_, act) = self.0.get(next.checked_sub(1)?)?;
        *act
    }
}

/// Returns for each action the items at its lines.
pub fn by_action<T>(acts: &[AgentAction], lines: impl Iterator<Item = (usize, T)>) -> Vec<Vec<T>> {
    let index = ActionIndex::new(acts);
    let mut items: Vec<Vec<T>> = acts.iter().map(|_| Vec::new()).collect();
    for (line, item) in lines {
        if let Some(act) = index.act(line) {
            items[act].push(item);
        }
    }
    items
}

fn goal_of(kind: ActionKind) -> ActionGoal {
    match kind {
        ActionKind::Switch(power) => ActionGoal::Power(power.into()),
        ActionKind::Cycle => ActionGoal::Cycle,
        ActionKind::Status => ActionGoal::Status,
        ActionKind::Survey | ActionKind::Unknown => ActionGoal::Other,
    }
}

fn owned_powers(powers: Vec<(&str, MarkedPower)>) -> Vec<(String, Power)> {
    powers.into_iter().map(|(plug, power)| (plug.to_owned(), power.into())).collect()
}
