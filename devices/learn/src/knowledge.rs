//! Works out at which lines of a recording the power of a plug is known. Marks and exit codes state it, and
//! it stays known until something may have switched the plug.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use crate::story::{ActionGoal, AgentAction, FieldExchange, FieldRecording};
use fencelab_devices::Power;

/// A known power, and whether a mark or an exit code stated it. Otherwise it is only presumed, because an
/// agent that sends an order has found the other power.
type KnownPower = Option<(Power, bool)>;

/// The known power of one plug over the lines of a recording.
#[derive(Clone, Debug, Default)]
pub(crate) struct PowerKnowledge {
    /// What is known from each line until the next entry.
    from: BTreeMap<usize, KnownPower>,
}

impl PowerKnowledge {
    /// Returns the power at a line, and whether it was stated.
    pub(crate) fn at(&self, line: usize) -> KnownPower {
        *self.from.range(..=line).next_back()?.1
    }

    /// Returns the ranges of lines in which the plug is known to have this power.
    pub(crate) fn spans(&self, power: Power) -> impl Iterator<Item = Range<usize>> {
        let ends = self.from.keys().skip(1).copied().chain([usize::MAX]);
        let spans = self.from.iter().zip(ends);
        spans
            .filter(move |((_, known), _)| known.is_some_and(|(known, _)| known == power))
            .map(|((from, _), to)| *from..to)
    }

    /// Sets what is known for a range of lines, replacing what was known before.
    fn learn(&mut self, from: usize, until: usize, known: KnownPower) {
        if from >= until {
            return;
        }
        let after = self.at(until);
        let within: Vec<usize> = self.from.range(from..=until).map(|(line, _)| *line).collect();
        for line in within {
            self.from.remove(&line);
        }
        self.from.insert(from, known);
        self.from.insert(until, after);
    }
}

/// An index of a recording by plug, from which one plug's power is worked out without looking at the others.
pub(crate) struct PlugEvidence<'a, K> {
    recording: &'a FieldRecording<K>,
    /// The exchanges of each action.
    own: Vec<Vec<usize>>,
    /// The actions that say something about each plug.
    about: HashMap<&'a str, Vec<usize>>,
    /// The lines at which each plug may have been switched, which are the orders in its actions. Orders that
    /// may be about any plug are under `None`.
    moves: HashMap<Option<&'a str>, Vec<usize>>,
}

impl<'a, K> PlugEvidence<'a, K> {
    pub(crate) fn new(recording: &'a FieldRecording<K>) -> Self {
        let mut about: HashMap<&str, Vec<usize>> = HashMap::new();
        for (index, act) in recording.acts.iter().enumerate() {
            let reported = act.before.iter().chain(&act.after).map(|(plug, _)| plug);
            for plug in reported.chain(&act.plug) {
                let acts = about.entry(plug).or_default();
                if acts.last() != Some(&index) {
                    acts.push(index);
                }
            }
        }
        let mut moves: HashMap<Option<&str>, Vec<usize>> = HashMap::new();
        for exchange in recording.exchanges.iter().filter(|exchange| !exchange.wrote.is_empty()) {
            let act = exchange.act.and_then(|act| recording.acts.get(act));
            moves.entry(act.and_then(|act| act.plug.as_deref())).or_default().push(exchange.place.line);
        }
        moves.values_mut().for_each(|lines| lines.sort_unstable());
        Self { recording, own: recording.exchanges_by_action(), about, moves }
    }

    /// Works out the power of a plug from the marks.
    pub(crate) fn knowledge(&self, plug: &str) -> PowerKnowledge {
        let moves: Vec<&Vec<usize>> =
            [None, Some(plug)].iter().filter_map(|plug| self.moves.get(plug)).collect();
        let next = |line: usize| {
            moves.iter().filter_map(|lines| lines.get(lines.partition_point(|at| *at <= line))).min()
        };
        let first = moves.iter().filter_map(|lines| lines.first()).min();
        let mut knowledge = PowerKnowledge::default();
        let mut last: Option<(usize, Power)> = None;
        for (from, to, power) in self.stated_ranges(plug) {
            // Nothing has switched the plug since the recording began, so it had this power from the start.
            let from = if last.is_none() && first.is_none_or(|at| *at > from) { 0 } else { from };
            let until = next(to).copied().unwrap_or(usize::MAX);
            // Somebody may have pressed a button, so older knowledge ends where newer knowledge differs.
            if let Some((end, _)) = last.filter(|(_, other)| *other != power) {
                knowledge.learn(from, end, None);
            }
            knowledge.learn(from, until, Some((power, true)));
            last = Some((until, power));
        }
        for (from, to, power) in self.presumed_ranges(plug) {
            if knowledge.at(from).is_none() && knowledge.at(to).is_none() {
                knowledge.learn(from, to, Some((power, false)));
            }
        }
        knowledge
    }

    /// Returns the exchanges of the actions that read or switch a plug.
    pub(crate) fn exchanges_on(&self, plug: &str) -> impl Iterator<Item = &'a FieldExchange<K>> {
        let own = self.acts(plug).filter(move |(_, act)| act.plug.as_deref() == Some(plug));
        own.filter(|(_, act)| act.wish != ActionGoal::Other).flat_map(|(index, _)| self.exchanges(index))
    }

    /// Returns the actions that say something about a plug, with their index.
    fn acts(&self, plug: &str) -> impl Iterator<Item = (usize, &'a AgentAction)> {
        let about = self.about.get(plug).map(Vec::as_slice).unwrap_or_default();
        about.iter().filter_map(|index| Some((*index, self.recording.acts.get(*index)?)))
    }

    /// Returns the ranges of lines for which a mark or an exit code states the power.
    fn stated_ranges(&self, plug: &str) -> Vec<(usize, usize, Power)> {
        let mut reported = Vec::new();
        for (index, act) in self.acts(plug) {
            let of = |powers: &[(String, Power)]| {
                powers.iter().find(|(name, _)| name == plug).map(|(_, power)| *power)
            };
            if let Some(power) = of(&act.before) {
                reported.push((act.begin, act.begin, power));
            }
            let own = act.plug.as_deref() == Some(plug);
            let by_exit = match (act.wish, act.exit) {
                (ActionGoal::Look, Some(0)) if own => Some(Power::On),
                (ActionGoal::Look, Some(2)) if own => Some(Power::Off),
                (ActionGoal::Power(power), _) if own && act.has_succeeded() => Some(power),
                _ => None,
            };
            match (of(&act.after).or(by_exit), act.wish) {
                (Some(power), ActionGoal::Look) if own => reported.push((act.begin, act.end, power)),
                (Some(power), _) => reported.push((
                    if own { self.conclusion_line(index, act) } else { act.end },
                    act.end,
                    power,
                )),
                (None, _) => {}
            }
        }
        reported.sort_by_key(|(from, ..)| *from);
        reported
    }

    /// Returns the line from which an action's final state holds: its last reading after its last order.
    fn conclusion_line(&self, index: usize, act: &AgentAction) -> usize {
        let ordered = self.exchanges(index).any(|exchange| !exchange.wrote.is_empty());
        let look = self
            .exchanges(index)
            .next_back()
            .filter(|last| last.wrote.is_empty() && !last.reported.is_empty());
        match (look, ordered) {
            (Some(look), true) => look.place.line,
            (_, false) => act.begin,
            (None, true) => act.end,
        }
    }

    /// Returns the exchanges of an action.
    fn exchanges(&self, act: usize) -> impl DoubleEndedIterator<Item = &'a FieldExchange<K>> {
        let own = self.own.get(act).map(Vec::as_slice).unwrap_or_default();
        own.iter().filter_map(|index| self.recording.exchanges.get(*index))
    }

    /// Returns the ranges in which the power is presumed: from the begin of an action until its order, the
    /// plug had the opposite power.
    fn presumed_ranges(&self, plug: &str) -> Vec<(usize, usize, Power)> {
        let own = self.acts(plug).filter(|(_, act)| act.plug.as_deref() == Some(plug) && act.has_succeeded());
        own.filter_map(|(index, act)| {
            let power = match act.wish {
                ActionGoal::Power(power) => power.opposite(),
                // A reboot does not show in which state the agent found the plug.
                ActionGoal::Cycle | ActionGoal::Look | ActionGoal::Other => return None,
            };
            let order =
                self.exchanges(index).find(|exchange| !exchange.wrote.is_empty() && exchange.accepted)?;
            Some((act.begin, order.place.line, power))
        })
        .collect()
    }
}
