//! Replaces the random delays of `pcmk_delay_max` by their worst case, so that no verdict depends on luck.
//!
//! Pacemaker draws a whole number of seconds from `pcmk_delay_base` up to, and not including, `pcmk_delay_max`.
//!
//! In a run with matched delays, a node stays on for 3 s after the power command or sbd message. The reason is that two
//! nodes never request fencing at exactly the same moment. In a real cluster, slightly different random delays can cancel
//! out that time difference, and the 3 s cover this case.
//!
//! When it picks the delays, the drill takes `priority-fencing-delay` and the `delay` of the agents into account. Setting a
//! different delay for each node on one device requires Pacemaker 2.1.2 or later.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_check::{WiredDevice, WiredRacer};
use fencelab_cib::Element;

use super::resources::pair_set;
use crate::wording::join_with_and;

/// Two commands that are less than this number of seconds apart may both be carried out.
const NEAR_SECONDS: i64 = 3;

/// The `pcmk_delay_base` and the `pcmk_delay_max` for each node, of the devices that have a random delay.
#[derive(Clone, Debug, Default)]
pub(super) struct RandomDelays(BTreeMap<String, BTreeMap<String, (u32, u32)>>);

/// The draw of the delays with which the commands of two nodes are closest to each other.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct WorstRace {
    /// The device and the node of each command, and the seconds that are drawn for it.
    draws: [(String, String, u32); 2],
    /// The time between the commands.
    pub(crate) gap_seconds: u64,
    /// The share of all draws that are as close.
    chance: f64,
    /// The share of all draws in which the commands are less than [`NEAR_SECONDS`] apart.
    near_chance: f64,
}

impl RandomDelays {
    pub(super) fn new(devices: &[WiredDevice]) -> Self {
        let random = devices.iter().filter(|device| device.delays.values().any(|(base, max)| max > base));
        Self(random.map(|device| (device.id.clone(), device.delays.clone())).collect())
    }

    /// Returns a sentence about the delays, if there are any.
    pub(super) fn remark(&self) -> Option<String> {
        let ids = join_with_and(self.0.keys());
        (!ids.is_empty()).then(|| {
            format!(
                "The delay of {ids} is random (pcmk_delay_max). The drill used \
                the longest delay, except in a fence race."
            )
        })
    }

    /// Returns the CIB with the delays of a race, and with all others at their longest.
    pub(super) fn pin(&self, cib: &Element, race: Option<&WorstRace>) -> Element {
        let mut cib = cib.clone();
        cib.visit(&mut |primitive| {
            let id = primitive.get("id").to_owned();
            let Some(delays) = self.0.get(&id).filter(|_| primitive.name == "primitive") else { return };
            let seconds = delays.iter().map(|(node, (base, max))| {
                let drawn = race.iter().flat_map(|race| &race.draws).find(|it| it.0 == id && it.1 == *node);
                (node.as_str(), base + drawn.map_or((max - base).saturating_sub(1), |(.., seconds)| *seconds))
            });
            set_delays(primitive, &seconds.collect());
        });
        cib
    }
}

fn set_delays(primitive: &mut Element, seconds: &BTreeMap<&str, u32>) {
    let options = match Vec::from_iter(BTreeSet::from_iter(seconds.values()))[..] {
        // Some versions of Pacemaker add only pcmk_delay_max to their timeout, so it stays and leaves one value to draw.
        [same] => vec![("pcmk_delay_base", format!("{same}s")), ("pcmk_delay_max", format!("{}s", same + 1))],
        _ => {
            let entries = Vec::from_iter(seconds.iter().map(|(node, seconds)| format!("{node}:{seconds}s")));
            vec![("pcmk_delay_base", entries.join(";"))]
        }
    };

    let id = primitive.get("id").to_owned();
    let pairs = pair_set("", options.iter().map(|(name, value)| (*name, value.as_str()))).children;
    let Some(set) = primitive.children.iter_mut().find(|set| set.name == "instance_attributes") else {
        return;
    };
    set.children.retain(|pair| !pair.get("name").starts_with("pcmk_delay_"));
    for pair in pairs {
        let pair_id = format!("drill-{id}-{}", pair.get("name"));
        set.children.push(pair.with("id", pair_id));
    }
}

impl WorstRace {
    /// Returns the worst draw, or `None` if neither command has a random delay.
    pub(super) fn new(racers: &[WiredRacer; 2], priority_delays: &BTreeMap<String, u64>) -> Option<Self> {
        let [first, second] = racers;
        let earliest = |it: &WiredRacer| (it.earliest + priority_delays.get(&it.node).unwrap_or(&0)) as i64;
        let [first_values, second_values] = [first, second].map(|it| it.random_delay.max(1) as i64);
        if first_values == 1 && second_values == 1 {
            return None;
        }

        // The commands leave together if the first draw is longer than the second by `tie`.
        let tie = earliest(second) - earliest(first);
        let closest = tie.clamp(1 - second_values, first_values - 1);
        let chance_of = |difference: i64| {
            let pairs = first_values.min(second_values + difference) - difference.max(0);
            pairs.max(0) as f64 / (first_values as f64 * second_values as f64)
        };
        let draw =
            |it: &WiredRacer, seconds: i64| (it.device.clone(), it.node.clone(), seconds.max(0) as u32);
        Some(Self {
            draws: [draw(first, closest), draw(second, -closest)],
            gap_seconds: tie.abs_diff(closest),
            chance: chance_of(closest),
            near_chance: (tie + 1 - NEAR_SECONDS..tie + NEAR_SECONDS).map(chance_of).sum(),
        })
    }

    /// Returns sentences about the case that was run, and how likely it is.
    pub(crate) fn describe(&self) -> String {
        let when = match self.gap_seconds {
            0 => "in the same second".to_owned(),
            seconds => format!("{seconds} s apart"),
        };
        format!(
            "The split ran with the worst case of the random delay (pcmk_delay_max), in which the \
             nodes send their power commands {when}; the chance of that is 1 in {:.0}.",
            1.0 / self.chance
        )
    }

    /// Returns a sentence about the draws that are almost as bad, if there are any.
    pub(crate) fn describe_near(&self) -> Option<String> {
        let percent = (100.0 * self.near_chance).ceil();
        (self.near_chance > self.chance).then(|| {
            format!("In {percent:.0}% of all splits, the power commands are less than {NEAR_SECONDS} s apart, which can also be too close.")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the worst race of `a` and `b`, whose commands each have an earliest time and a random delay.
    fn worst(a: (u64, u64), b: (u64, u64), priority_of_a: u64) -> Option<WorstRace> {
        let racers = [("a", a), ("b", b)].map(|(node, (earliest, random_delay))| WiredRacer {
            node: node.to_owned(),
            device: "pdu".to_owned(),
            earliest,
            random_delay,
        });
        WorstRace::new(&racers, &[("a".to_owned(), priority_of_a)].into())
    }

    #[test]
    fn the_worst_race_and_its_chances_agree_with_a_count_of_all_draws() {
        for (a, b, priority) in
            [((0, 15), (0, 15), 0), ((0, 15), (0, 0), 0), ((5, 4), (0, 30), 0), ((0, 15), (0, 15), 30)]
        {
            let mut gaps = Vec::new();
            for first in 0..a.1 {
                gaps.extend(
                    (0..u64::max(b.1, 1)).map(|second| u64::abs_diff(a.0 + priority + first, b.0 + second)),
                );
            }
            let least = *gaps.iter().min().unwrap();
            let share_up_to =
                |limit| gaps.iter().filter(|gap| **gap <= limit).count() as f64 / gaps.len() as f64;

            let race = worst(a, b, priority).unwrap();
            let [first, second] = [0, 1].map(|number| u64::from(race.draws[number].2));
            assert_eq!((race.gap_seconds, (a.0 + priority + first).abs_diff(b.0 + second)), (least, least));
            assert!((race.chance - share_up_to(least)).abs() < 1e-9);
            assert!((race.near_chance - share_up_to(2)).abs() < 1e-9);
        }
        assert_eq!(worst((15, 0), (0, 0), 0), None);
    }

    #[test]
    fn no_delay_in_the_booted_cib_is_random() {
        let delays =
            RandomDelays([("pdu".into(), [("a".into(), (0, 15)), ("b".into(), (0, 15))].into())].into());
        let cib = r#"<primitive id="pdu"><instance_attributes><nvpair name="pcmk_delay_max" value="15"/></instance_attributes></primitive>"#;
        let values = |race: Option<WorstRace>| {
            let pinned = delays.pin(&Element::parse(cib).unwrap(), race.as_ref());
            Vec::from_iter(pinned.all("nvpair").iter().map(|pair| pair.get("value").to_owned()))
        };

        assert_eq!(values(None), ["14s", "15s"]);
        assert_eq!(values(worst((0, 15), (0, 15), 0)), ["0s", "1s"]);
        assert_eq!(values(worst((0, 15), (0, 15), 10)), ["a:0s;b:10s"]);
    }
}
