//! Reads the marks of a transcript as actions: what the agent was asked to do, and how that ended.
//!
//! `FORMAT.md`, section 4, says what the marks mean.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::{ActionMark, EventKind, Map, Transcript};

/// The power of a plug, as a mark states it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum MarkedPower {
    /// `on`.
    On,
    /// `off`.
    Off,
}

/// What an action has to do with the power.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ActionKind {
    /// It brings its plug to this power.
    Switch(MarkedPower),
    /// It switches its plug off and on again.
    Cycle,
    /// It reports the power of its plug.
    Status,
    /// It switches nothing, and is not about the power of one plug, as a list or a walk.
    Survey,
    /// It may do anything.
    Unknown,
}

impl ActionKind {
    /// The names of actions that all verbs know, each with its kind.
    pub const NAMED: [(&'static str, Self); 13] = [
        ("off", Self::Switch(MarkedPower::Off)),
        ("on", Self::Switch(MarkedPower::On)),
        ("reboot", Self::Cycle),
        ("cycle", Self::Cycle),
        ("reset", Self::Cycle),
        ("disable", Self::Switch(MarkedPower::Off)),
        ("enable", Self::Switch(MarkedPower::On)),
        ("status", Self::Status),
        ("list", Self::Survey),
        ("list-status", Self::Survey),
        ("monitor", Self::Survey),
        ("get", Self::Survey),
        ("walk", Self::Survey),
    ];

    /// Returns the kind of the action with this name.
    pub fn from_name(name: &str) -> Self {
        Self::NAMED.iter().find(|(known, _)| *known == name).map_or(Self::Unknown, |(_, kind)| *kind)
    }

    /// Returns whether such an action sends a power command.
    pub fn switches(self) -> bool {
        matches!(self, Self::Switch(_) | Self::Cycle)
    }

    /// Returns whether such an action is known to switch nothing.
    pub fn only_reads(self) -> bool {
        matches!(self, Self::Status | Self::Survey)
    }
}

/// A mark with its place in a transcript.
#[derive(Clone, Copy, Debug)]
pub struct PlacedMark<'a> {
    /// Its index among the events.
    pub index: usize,
    /// Its fields.
    pub mark: &'a ActionMark,
}

impl PlacedMark<'_> {
    /// Returns its line in the canonical text.
    pub fn line(&self) -> usize {
        self.index + Transcript::FIRST_EVENT_LINE
    }
}

/// One action of an agent, from its `begin` to its `end`.
#[derive(Clone, Copy, Debug)]
pub struct MarkedAction<'a> {
    /// The mark `begin`.
    pub begin: PlacedMark<'a>,
    /// The mark `end`, unless the recording was cut off.
    pub end: Option<PlacedMark<'a>>,
}

impl<'a> MarkedAction<'a> {
    /// Returns its name, such as `off`.
    pub fn name(&self) -> Option<&'a str> {
        self.marks().find_map(|mark| mark.action.as_deref())
    }

    /// Returns what it has to do with the power.
    pub fn kind(&self) -> ActionKind {
        self.name().map_or(ActionKind::Unknown, ActionKind::from_name)
    }

    /// Returns the plug that it is about.
    pub fn plug(&self) -> Option<&'a str> {
        self.marks().find_map(|mark| mark.plug.as_deref())
    }

    /// Returns the exit code of the agent.
    pub fn exit(&self) -> Option<i32> {
        self.end?.mark.exit
    }

    /// Returns the plugs whose power was known when it began.
    pub fn powers_before(&self) -> Vec<(&'a str, MarkedPower)> {
        known_powers(&self.begin.mark.before)
    }

    /// Returns the plugs whose power was known when it ended.
    pub fn powers_after(&self) -> Vec<(&'a str, MarkedPower)> {
        self.end.map(|end| known_powers(&end.mark.after)).unwrap_or_default()
    }

    /// Returns the power that its own plug had when it began.
    pub fn power_before(&self) -> Option<MarkedPower> {
        self.own_power(&self.begin.mark.before)
    }

    /// Returns the power that its own plug had when it ended.
    pub fn power_after(&self) -> Option<MarkedPower> {
        self.own_power(&self.end?.mark.after)
    }

    /// Returns the power that a `status` has found. A fence agent ends it with 0 for on and with 2 for off, but some
    /// only print the power and always end with 0.
    pub fn found_power(&self) -> Option<MarkedPower> {
        let by_exit = match (self.kind(), self.exit()?) {
            (ActionKind::Status, 0) => MarkedPower::On,
            (ActionKind::Status, 2) => MarkedPower::Off,
            _ => return None,
        };
        Some(self.power_after().unwrap_or(by_exit))
    }

    fn marks(&self) -> impl Iterator<Item = &'a ActionMark> {
        std::iter::once(self.begin).chain(self.end).map(|placed| placed.mark)
    }

    /// The marks of a device with one plug need not name it.
    fn own_power(&self, states: &Map) -> Option<MarkedPower> {
        let only = states.values().next().filter(|_| states.len() == 1);
        parse_power(self.plug().and_then(|plug| states.get(plug)).or(only)?)
    }
}

fn known_powers(states: &Map) -> Vec<(&str, MarkedPower)> {
    states.iter().filter_map(|(plug, value)| Some((plug.as_str(), parse_power(value)?))).collect()
}

fn parse_power(value: &Value) -> Option<MarkedPower> {
    match value.as_str()? {
        "on" => Some(MarkedPower::On),
        "off" => Some(MarkedPower::Off),
        _ => None,
    }
}

impl Transcript {
    /// Returns the marked actions, in the order in which they began.
    pub fn actions(&self) -> Vec<MarkedAction<'_>> {
        let mut actions = Vec::new();
        let mut open = OpenActions::default();
        for (index, event) in self.events.iter().enumerate() {
            let EventKind::Mark(mark) = &event.kind else { continue };
            let placed = PlacedMark { index, mark };
            if mark.phase == ActionMark::BEGIN {
                open.add(mark, actions.len());
                actions.push(MarkedAction { begin: placed, end: None });
            } else if mark.phase == ActionMark::END
                && let Some(begun) = open.take(mark, &actions)
            {
                actions[begun].end = Some(placed);
            }
        }
        actions
    }
}

/// The action and the plug that a mark names.
type MarkSubject<'a> = [Option<&'a str>; 2];

fn subject(mark: &ActionMark) -> MarkSubject<'_> {
    [mark.action.as_deref(), mark.plug.as_deref()]
}

/// The actions that have not ended yet, each by its index.
#[derive(Default)]
struct OpenActions<'a> {
    by_subject: BTreeMap<MarkSubject<'a>, Vec<usize>>,
    all: BTreeSet<usize>,
}

impl<'a> OpenActions<'a> {
    fn add(&mut self, begin: &'a ActionMark, index: usize) {
        self.by_subject.entry(subject(begin)).or_default().push(index);
        self.all.insert(index);
    }

    /// Removes the action to which an `end` belongs, and returns it.
    fn take(&mut self, end: &'a ActionMark, actions: &[MarkedAction<'a>]) -> Option<usize> {
        let mut wanted = subject(end);
        if self.by_subject.get(&wanted).is_none_or(Vec::is_empty) {
            // In a file that was written by hand, only one of the two marks may have the action or the plug.
            let latest = subject(actions[*self.all.last()?].begin.mark);
            if contradict(wanted, latest) {
                return None;
            }
            wanted = latest;
        }

        let index = self.by_subject.get_mut(&wanted)?.pop()?;
        self.all.remove(&index);
        Some(index)
    }
}

fn contradict(one: MarkSubject<'_>, other: MarkSubject<'_>) -> bool {
    one.into_iter().zip(other).any(|pair| matches!(pair, (Some(one), Some(other)) if one != other))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::{DeviceIdentity, LinkInfo, TranscriptEvent, TranscriptHeader};

    fn transcript(marks: impl IntoIterator<Item = ActionMark>) -> Transcript {
        let header = TranscriptHeader::new(DeviceIdentity::new("a", "b"), LinkInfo::new("raw", "tcp", 1));
        let events = marks.into_iter().map(|mark| TranscriptEvent::mark(Duration::ZERO, 0, mark));
        Transcript { header, events: events.collect() }
    }

    fn begin(action: &str, plug: &str) -> ActionMark {
        ActionMark::begin(action, Some(plug.to_owned()))
    }

    fn end(action: &str, plug: &str, exit: i32) -> ActionMark {
        ActionMark::end(action, Some(plug.to_owned()), Some(exit))
    }

    fn exits(marks: impl IntoIterator<Item = ActionMark>) -> Vec<Option<i32>> {
        transcript(marks).actions().iter().map(MarkedAction::exit).collect()
    }

    #[test]
    fn an_end_belongs_to_the_begin_of_the_same_action_and_plug() {
        let marks = [begin("off", "1"), begin("off", "2"), end("off", "1", 0), end("off", "2", 1)];

        assert_eq!(exits(marks), [Some(0), Some(1)]);
    }

    #[test]
    fn an_end_of_another_action_ends_nothing() {
        assert_eq!(exits([begin("off", "1"), end("status", "1", 2)]), [None]);
    }

    #[test]
    fn an_end_may_leave_out_its_action_and_its_plug() {
        let bare = ActionMark { exit: Some(0), ..ActionMark::new(ActionMark::END) };

        assert_eq!(exits([begin("off", "1"), bare]), [Some(0)]);
    }

    #[test]
    fn the_stated_power_counts_before_the_exit_code_of_a_status() {
        let found = |exit, stated: Option<&str>| {
            let mut last = end("status", "1", exit);
            last.after.extend(stated.map(|power| ("1".to_owned(), power.into())));
            transcript([begin("status", "1"), last]).actions()[0].found_power()
        };

        assert_eq!([found(0, None), found(2, None)], [Some(MarkedPower::On), Some(MarkedPower::Off)]);
        assert_eq!([found(0, Some("off")), found(1, Some("off"))], [Some(MarkedPower::Off), None]);
    }
}
