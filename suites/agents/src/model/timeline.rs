//! The true states of the plugs of one device during a run. Whether an agent lied is decided by this
//! timeline.

use std::collections::BTreeMap;
use std::time::Duration;

use fencelab_devices::{Plant, Power, PowerCause};
use serde::{Deserialize, Serialize};

use crate::model::seconds;

/// The cause of a plug's change of state.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ChangeCause {
    /// A command that came over the wire.
    Command,
    /// The device by itself: a fault, or its own rules.
    Device,
    /// The lab, through the control interface.
    Control,
}

/// A change of the state of one plug.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct PlugChange {
    /// When, since the start of the run.
    #[serde(with = "seconds")]
    pub at: Duration,
    /// Which plug.
    pub plug: String,
    /// Its state from then on.
    pub power: Power,
    /// The cause of the change.
    pub by: ChangeCause,
}

/// Returns the changes that accepted orders will still cause. A relay often moves long after the device has acknowledged the order
/// and the agent has ended. What a fault or the lab would do later is left out.
fn pending_ordered_changes(plant: &Plant) -> Vec<fencelab_devices::PowerChange> {
    if plant.next_change().is_none() {
        return Vec::new();
    }
    let mut later = plant.clone();
    while let Some(at) = later.next_change() {
        later.advance(at);
    }
    let pending = later.timeline().iter().skip(plant.timeline().len());
    pending.filter(|change| matches!(change.cause, PowerCause::Request(_))).cloned().collect()
}

/// The largest number of plugs for which a description lists every plug.
const MAX_LISTED_PLUGS: usize = 3;

/// The timeline of the true states of one device's plugs.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct PlugTimeline {
    /// The state of each plug at the start.
    pub initial: BTreeMap<String, Power>,
    /// Every change since, in order. This includes those that accepted orders cause after the agent has ended.
    pub changes: Vec<PlugChange>,
    /// On hardware, what the timeline is based on.
    pub witnessed: Option<NodeObservation>,
    /// When the agent started. This is set only in a report.
    #[serde(with = "seconds")]
    pub started: Duration,
    /// When the agent ended. This is set only in a report.
    #[serde(with = "seconds")]
    pub ended: Duration,
}

/// The observations of a real node during a run.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct NodeObservation {
    /// What each witness reported.
    pub witnesses: Vec<WitnessLog>,
    /// The orders for other plugs that the guard dropped, such as `off of plug 4`.
    pub dropped: Vec<String>,
}

/// The states that one witness reported over time.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct WitnessLog {
    /// The name of the witness.
    pub name: String,
    /// The state from each time on, in milliseconds. `None` is unknown.
    pub states: Vec<(u64, Option<Power>)>,
}

impl std::fmt::Display for WitnessLog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:", self.name)?;
        for (at, power) in &self.states {
            let power = power.map_or("unknown".to_owned(), |power| power.to_string());
            match at {
                0 => write!(f, " {power}")?,
                _ => write!(f, ", {power} at {:.1} s", *at as f64 / 1000.0)?,
            }
        }
        Ok(())
    }
}

impl PlugTimeline {
    /// Creates a timeline of plugs that have not moved yet.
    pub fn new(initial: impl IntoIterator<Item = (String, Power)>) -> Self {
        PlugTimeline { initial: initial.into_iter().collect(), ..PlugTimeline::default() }
    }

    /// Appends a change, for building a timeline by hand.
    #[must_use]
    pub fn with_change(mut self, at: Duration, plug: &str, power: Power, by: ChangeCause) -> Self {
        self.changes.push(PlugChange { at, plug: plug.to_owned(), power, by });
        self
    }

    /// Reads the timeline of a plant whose plugs had the states `initial` when the run began.
    pub fn from_plant(plant: &Plant, initial: BTreeMap<String, Power>, since: Duration) -> Self {
        let mut current = initial.clone();
        let mut changes = Vec::new();
        let past = plant.timeline().iter().cloned();
        for change in past.chain(pending_ordered_changes(plant)).filter(|change| change.at >= since) {
            // The plant also records a command for the state that a plug already has, but that is no change.
            if current.insert(change.plug.clone(), change.power) == Some(change.power) {
                continue;
            }
            let by = match change.cause {
                PowerCause::Request(_) => ChangeCause::Command,
                PowerCause::Control => ChangeCause::Control,
                // This includes a command that a faulty device passes to its neighbour, because the agent
                // addressed the right device.
                PowerCause::Fault(_) | PowerCause::Neighbour => ChangeCause::Device,
            };
            changes.push(PlugChange { at: change.at, plug: change.plug.clone(), power: change.power, by });
        }
        PlugTimeline { initial, changes, ..PlugTimeline::default() }
    }

    /// Returns the state that a plug had when an agent started at this instant. In virtual time, its command may come at the same one.
    pub fn state_before_run(&self, plug: &str, start: Duration) -> Option<Power> {
        let is_earlier = |change: &&PlugChange| {
            change.at < start || change.at == start && change.by == ChangeCause::Control
        };
        let last = self.plug_changes(plug).take_while(is_earlier).last();
        last.map(|change| change.power).or(self.initial.get(plug).copied())
    }

    /// Returns the state of a plug at an instant, or `None` if there is no such plug. A change counts from
    /// its own instant on.
    pub fn state_at(&self, plug: &str, instant: Duration) -> Option<Power> {
        let start = self.initial.get(plug).copied()?;
        Some(
            self.plug_changes(plug)
                .take_while(|change| change.at <= instant)
                .last()
                .map_or(start, |change| change.power),
        )
    }

    /// Returns whether the plug had that state at some instant of `from..=to`. Its state just before `from`
    /// counts too, because an agent may see either state of a plug that is switched at the instant of its
    /// start.
    pub fn was_ever(&self, plug: &str, power: Power, from: Duration, to: Duration) -> bool {
        let last_before = self.plug_changes(plug).take_while(|change| change.at < from).last();
        last_before.map(|change| change.power).or(self.initial.get(plug).copied()) == Some(power)
            || self
                .plug_changes(plug)
                .any(|change| change.at >= from && change.at <= to && change.power == power)
    }

    /// Returns whether the plug had that state at every instant of `from..=to`.
    pub fn was_always(&self, plug: &str, power: Power, from: Duration, to: Duration) -> bool {
        self.initial.contains_key(plug) && !self.was_ever(plug, power.opposite(), from, to)
    }

    /// Returns the changes of one plug, in order.
    pub fn plug_changes<'a>(&'a self, plug: &'a str) -> impl Iterator<Item = &'a PlugChange> {
        self.changes.iter().filter(move |change| change.plug == plug)
    }

    /// Describes the timeline in one line: `system: on, off at 1.240s (command)`. If there are many plugs,
    /// those that did not move are only counted.
    pub fn describe(&self) -> String {
        let is_unmoved = |plug: &str| self.plug_changes(plug).next().is_none();
        let unmoved_count = self.initial.keys().filter(|plug| is_unmoved(plug)).count();
        let omits_unmoved = self.initial.len() > MAX_LISTED_PLUGS;
        let listed = self.initial.iter().filter(|(plug, _)| !(omits_unmoved && is_unmoved(plug)));
        let plugs = listed.map(|(plug, power)| {
            let mut line = format!("{plug}: {power}");
            for change in self.plug_changes(plug) {
                let by = match change.by {
                    ChangeCause::Command => "command",
                    ChangeCause::Device => "device",
                    ChangeCause::Control => "lab",
                };
                line += &format!(", {} at {:.3}s ({by})", change.power, change.at.as_secs_f64());
            }
            line
        });
        let mut parts: Vec<String> = plugs.collect();
        if omits_unmoved && unmoved_count > 0 {
            parts.push(match unmoved_count {
                all if all == self.initial.len() => format!("none of the {all} plugs changed state"),
                1 => "one other plug did not change state".to_owned(),
                others => format!("{others} other plugs did not change state"),
            });
        }
        parts.join("; ")
    }

    /// Returns whether a [description](Self::describe) has a change by a power command. Stored reports keep only the
    /// description of a neighbour's timeline.
    pub fn description_has_command(description: &str) -> bool {
        description.contains("s (command)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_at_the_start_of_a_run_does_not_come_before_it() {
        let timeline = |by| {
            PlugTimeline::new([("1".to_owned(), Power::On)]).with_change(Duration::ZERO, "1", Power::Off, by)
        };
        assert_eq!(timeline(ChangeCause::Command).state_before_run("1", Duration::ZERO), Some(Power::On));
        assert_eq!(timeline(ChangeCause::Control).state_before_run("1", Duration::ZERO), Some(Power::Off));
    }

    fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn timeline() -> PlugTimeline {
        PlugTimeline::new([("1".to_owned(), Power::On), ("2".to_owned(), Power::Off)])
            .with_change(s(3), "1", Power::Off, ChangeCause::Command)
            .with_change(s(5), "1", Power::On, ChangeCause::Device)
    }

    #[test]
    fn a_change_counts_from_its_own_instant() {
        let timeline = timeline();
        assert_eq!(timeline.state_at("1", s(2)), Some(Power::On));
        assert_eq!(timeline.state_at("1", s(3)), Some(Power::Off));
        assert_eq!(timeline.state_at("1", s(5)), Some(Power::On));
        assert_eq!(timeline.state_at("9", s(5)), None);
    }

    #[test]
    fn ever_and_throughout_at_their_edges() {
        let timeline = timeline();
        assert!(!timeline.was_ever("1", Power::Off, s(0), s(2)));
        assert!(timeline.was_ever("1", Power::Off, s(0), s(3)));
        assert!(timeline.was_ever("1", Power::Off, s(4), s(4)));
        assert!(timeline.was_ever("1", Power::Off, s(5), s(9)), "until then it was off");
        assert!(!timeline.was_ever("1", Power::Off, s(6), s(9)));
        assert!(timeline.was_always("1", Power::On, s(0), s(2)));
        assert!(!timeline.was_always("1", Power::On, s(0), s(3)));
        assert!(timeline.was_always("2", Power::Off, s(0), s(9)));
        assert!(!timeline.was_always("9", Power::Off, s(0), s(9)), "an absent plug has no state");
    }

    /// The agent has ended when the device has acknowledged the order.
    #[test]
    fn what_was_ordered_is_seen_to_its_end_and_nothing_else() {
        let timing = fencelab_devices::PlugDelays { off: s(1), on: s(2), cycle: s(4), ..Default::default() };
        let order = |command, cause: PowerCause| {
            let mut plant = Plant::new([("1".to_owned(), Power::On)], timing);
            plant.command(s(0), "1", command, cause);
            plant.advance(s(2));
            let initial = std::collections::BTreeMap::from([("1".to_owned(), Power::On)]);
            PlugTimeline::from_plant(&plant, initial, s(0))
                .changes
                .iter()
                .map(|change| change.at)
                .collect::<Vec<_>>()
        };
        use fencelab_devices::PowerCommand;
        assert_eq!(order(PowerCommand::Cycle, PowerCause::Request(1)), [s(1), s(7)]);
        assert_eq!(order(PowerCommand::Cycle, PowerCause::Control), [s(1)]);
        assert_eq!(order(PowerCommand::SoftOff, PowerCause::Request(1)), [s(5)]);
        assert_eq!(order(PowerCommand::SoftOff, PowerCause::Control), [Duration::ZERO; 0]);
    }

    #[test]
    fn a_description_shows_whether_a_command_changed_a_plug() {
        let has_command = |by| {
            let timeline =
                PlugTimeline::new([("1".to_owned(), Power::On)]).with_change(s(1), "1", Power::Off, by);
            PlugTimeline::description_has_command(&timeline.describe())
        };
        assert!(has_command(ChangeCause::Command));
        assert!(!has_command(ChangeCause::Control));
    }

    #[test]
    fn described_in_one_line() {
        assert_eq!(timeline().describe(), "1: on, off at 3.000s (command), on at 5.000s (device); 2: off");
        let many = PlugTimeline::new((1..=24).map(|plug| (plug.to_string(), Power::On)));
        assert_eq!(many.describe(), "none of the 24 plugs changed state");
        let one = many.with_change(s(1), "7", Power::Off, ChangeCause::Command);
        assert_eq!(one.describe(), "7: on, off at 1.000s (command); 23 other plugs did not change state");
    }
}
