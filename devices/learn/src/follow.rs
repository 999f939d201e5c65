//! Finds, for any protocol, the fields that follow a plug's power, the requests that switch it, and how long
//! that takes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::knowledge::{KnownPower, PlugEvidence, PowerKnowledge};
use crate::story::{ActionGoal, EvidenceLine, FieldExchange, FieldRecordings};
use fencelab_devices::{Power, PowerCommand};

/// The values that a field showed while a plug's power was known, each with the first line that shows it.
#[derive(Clone, Debug, Default)]
pub(crate) struct ObservedValues {
    /// While it was on, according to the marks.
    pub(crate) on: BTreeMap<String, EvidenceLine>,
    /// While it was off.
    pub(crate) off: BTreeMap<String, EvidenceLine>,
    /// While it is only presumed to have been on.
    pub(crate) maybe_on: BTreeMap<String, EvidenceLine>,
    /// While it is only presumed to have been off.
    pub(crate) maybe_off: BTreeMap<String, EvidenceLine>,
    /// Whether a status, on, off or reboot of this plug asked for the field by name, which means that an
    /// agent relies on it.
    pub(crate) asked: bool,
}

/// The values of a field that follows a plug's power, for on and for off.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct PowerValues {
    pub(crate) on: BTreeMap<String, EvidenceLine>,
    pub(crate) off: BTreeMap<String, EvidenceLine>,
    /// Whether both powers were known from marks. Otherwise one was presumed.
    pub(crate) is_reported: bool,
}

impl ObservedValues {
    /// Returns whether the field was seen both while the plug was on and while it was off.
    fn covers_both_powers(&self) -> bool {
        let was_seen_on = !self.on.is_empty() || !self.maybe_on.is_empty();
        let was_seen_off = !self.off.is_empty() || !self.maybe_off.is_empty();
        was_seen_on && was_seen_off
    }

    /// Returns the values for on and off, if no value was seen with both powers. Presumed values count only
    /// for a power that has no stated ones.
    pub(crate) fn follows(&self) -> Option<PowerValues> {
        let are_disjoint = |on: &BTreeMap<String, EvidenceLine>, off: &BTreeMap<String, EvidenceLine>| {
            !on.is_empty() && !off.is_empty() && on.keys().all(|value| !off.contains_key(value))
        };
        if are_disjoint(&self.on, &self.off) {
            return Some(PowerValues { on: self.on.clone(), off: self.off.clone(), is_reported: true });
        }
        let on = if self.on.is_empty() { &self.maybe_on } else { &self.on };
        let off = if self.off.is_empty() { &self.maybe_off } else { &self.off };
        (are_disjoint(on, off) && (self.on.is_empty() || self.off.is_empty())).then(|| PowerValues {
            on: on.clone(),
            off: off.clone(),
            is_reported: false,
        })
    }
}

/// An index of every reading of every field, in the order of the recordings.
pub(crate) struct ReadingIndex<'a, K> {
    story: &'a FieldRecordings<K>,
    witnesses: Vec<PlugEvidence<'a, K>>,
    fields: BTreeMap<&'a K, Vec<FieldReading<'a>>>,
}

/// One reading of a field.
struct FieldReading<'a> {
    /// The index of the recording.
    file: usize,
    place: &'a EvidenceLine,
    value: &'a String,
}

impl<'a, K: Clone + Ord> ReadingIndex<'a, K> {
    pub(crate) fn new(story: &'a FieldRecordings<K>) -> Self {
        let mut fields: BTreeMap<&K, Vec<_>> = BTreeMap::new();
        for (file, recording) in story.iter().enumerate() {
            for exchange in &recording.exchanges {
                for (field, value) in fields_read(exchange) {
                    fields.entry(field).or_default().push(FieldReading {
                        file,
                        place: &exchange.place,
                        value,
                    });
                }
            }
        }
        Self { story, witnesses: story.iter().map(PlugEvidence::new).collect(), fields }
    }

    /// Returns the fields that a plug's actions asked for, and those that were seen both while it was on and
    /// while it was off. No other field can follow the plug, and a table of all plugs and all fields would be
    /// large.
    pub(crate) fn observed_values(&self, plug: &str) -> BTreeMap<K, ObservedValues> {
        let knowledge_by_file = self.knowledge_by_file(plug);
        let named = self
            .witnesses
            .iter()
            .flat_map(|witness| witness.exchanges_on(plug))
            .filter(|exchange| exchange.named);
        let asked: BTreeSet<&K> = named.flat_map(fields_read).map(|(field, _)| field).collect();
        let [on, off] = [Power::On, Power::Off].map(|power| self.during(&knowledge_by_file, power));
        let length = |during: &[&[FieldExchange<K>]]| during.iter().map(|span| span.len()).sum::<usize>();
        // A field that was seen with both powers occurs in both sets of readings, so it is enough to search
        // the smaller.
        let shorter = if length(&on) < length(&off) { on } else { off };
        let seen = shorter.into_iter().flatten().flat_map(fields_read).map(|(field, _)| field);
        let fields: BTreeSet<&K> = seen.chain(asked.iter().copied()).collect();
        let shown = fields.into_iter().map(|field| {
            let mut shown = ObservedValues { asked: asked.contains(field), ..ObservedValues::default() };
            for FieldReading { file, place, value } in self.fields.get(field).into_iter().flatten() {
                let values = match knowledge_by_file.get(*file).and_then(|knowledge| knowledge.at(place.line))
                {
                    Some(KnownPower { power: Power::On, is_stated: true }) => &mut shown.on,
                    Some(KnownPower { power: Power::Off, is_stated: true }) => &mut shown.off,
                    Some(KnownPower { power: Power::On, is_stated: false }) => &mut shown.maybe_on,
                    Some(KnownPower { power: Power::Off, is_stated: false }) => &mut shown.maybe_off,
                    None => continue,
                };
                if !values.contains_key(*value) {
                    values.insert((*value).clone(), (*place).clone());
                }
            }
            (field.clone(), shown)
        });
        shown.filter(|(_, shown)| shown.asked || shown.covers_both_powers()).collect()
    }

    /// Returns the number of fields that were seen while a plug was known to be on, and to be off.
    pub(crate) fn count_fields(&self, plug: &str) -> [usize; 2] {
        let knowledge_by_file = self.knowledge_by_file(plug);
        [Power::On, Power::Off].map(|power| {
            let is_reported = |FieldReading { file, place, .. }: &FieldReading<'_>| {
                knowledge_by_file.get(*file).is_some_and(|knowledge| {
                    knowledge.at(place.line) == Some(KnownPower { power, is_stated: true })
                })
            };
            self.fields.values().filter(|readings| readings.iter().any(is_reported)).count()
        })
    }

    fn knowledge_by_file(&self, plug: &str) -> Vec<PowerKnowledge> {
        self.witnesses.iter().map(|witness| witness.knowledge(plug)).collect()
    }

    /// Returns the exchanges during which a plug had this power. Exchanges are sorted by line.
    fn during(&self, knowledge_by_file: &[PowerKnowledge], power: Power) -> Vec<&'a [FieldExchange<K>]> {
        let mut during = Vec::new();
        for (recording, knowledge) in self.story.iter().zip(knowledge_by_file) {
            let before =
                |line: usize| recording.exchanges.partition_point(|exchange| exchange.place.line < line);
            let spans = knowledge.spans(power).map(|span| before(span.start)..before(span.end));
            during.extend(spans.filter_map(|span| recording.exchanges.get(span)));
        }
        during
    }
}

/// Returns the fields that an exchange reads. The answer to a write does not count, because it only repeats
/// the written value.
fn fields_read<K>(exchange: &FieldExchange<K>) -> impl Iterator<Item = &(K, String)> {
    let fields: &[(K, String)] = if exchange.wrote.is_empty() { &exchange.reported } else { &[] };
    fields.iter()
}

/// An order that the device accepted during a successful action.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct AcceptedOrder<K> {
    pub(crate) plug: String,
    pub(crate) effect: OrderEffect,
    pub(crate) field: K,
    pub(crate) value: String,
    pub(crate) place: EvidenceLine,
    /// Whether the action wrote no other field.
    pub(crate) alone: bool,
}

/// The effect of a recorded order.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum OrderEffect {
    On,
    Off,
    Cycle,
}

impl OrderEffect {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::On => "on",
            Self::Off => "off",
            Self::Cycle => "cycle",
        }
    }

    /// Returns the effect as the end of a sentence.
    pub(crate) fn describe(self) -> &'static str {
        match self {
            Self::On => "switches a plug on",
            Self::Off => "switches a plug off",
            Self::Cycle => "switches a plug off and on again",
        }
    }

    pub(crate) fn command(self) -> PowerCommand {
        match self {
            Self::On => PowerCommand::On,
            Self::Off => PowerCommand::Off,
            Self::Cycle => PowerCommand::Cycle,
        }
    }

    pub(crate) fn from_command(command: PowerCommand) -> Self {
        match command {
            PowerCommand::On => Self::On,
            PowerCommand::Off => Self::Off,
            _ => Self::Cycle,
        }
    }

    pub(crate) fn from_power(power: Power) -> Self {
        match power {
            Power::On => Self::On,
            Power::Off => Self::Off,
        }
    }
}

/// Returns the orders of all actions that succeeded.
pub(crate) fn orders<K: Clone + Ord>(story: &FieldRecordings<K>) -> Vec<AcceptedOrder<K>> {
    let mut orders = Vec::new();
    for recording in story {
        for (act, indexes) in recording.acts.iter().zip(recording.exchanges_by_action()) {
            let Some(plug) = &act.plug else { continue };
            if !act.has_succeeded() {
                continue;
            }
            let sent: Vec<(&K, &String, &EvidenceLine)> = indexes
                .iter()
                .filter_map(|index| recording.exchanges.get(*index))
                .filter(|exchange| exchange.accepted)
                .flat_map(|exchange| {
                    exchange.wrote.iter().map(|(field, value)| (field, value, &exchange.place))
                })
                .collect();
            let fields: BTreeSet<&K> = sent.iter().map(|(field, ..)| *field).collect();
            let mut values: Vec<&String> = sent.iter().map(|(_, value, _)| *value).collect();
            values.dedup();
            for (field, value, place) in &sent {
                let effect = match act.goal {
                    ActionGoal::Power(power) => OrderEffect::from_power(power),
                    // In a reboot, two orders to one field are off and on. A single one is the device's own
                    // cycle.
                    ActionGoal::Cycle if fields.len() == 1 && values.len() == 1 => OrderEffect::Cycle,
                    ActionGoal::Cycle if fields.len() == 1 && values.len() == 2 => {
                        if values.first() == Some(value) { OrderEffect::Off } else { OrderEffect::On }
                    }
                    ActionGoal::Cycle | ActionGoal::Status | ActionGoal::Other => continue,
                };
                orders.push(AcceptedOrder {
                    plug: plug.clone(),
                    effect,
                    field: (*field).clone(),
                    value: (*value).clone(),
                    place: (*place).clone(),
                    alone: fields.len() == 1,
                });
            }
        }
    }
    orders
}

/// The bounds on the delay from an order to the change of power. The change comes after every reading of the
/// old power, and no later than any reading of the new one.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct DelayBounds {
    /// The latest reading, measured from the order, that did not show the new power yet.
    pub(crate) after: Option<(Duration, EvidenceLine)>,
    /// The earliest reading of the new power.
    pub(crate) within: Option<(Duration, EvidenceLine)>,
}

/// The values that were shown during a change and mean neither on nor off.
pub(crate) type TransientValues = Vec<(String, EvidenceLine)>;

/// Returns the delay of all orders to `power`. `is_status` names the field that shows a plug's power, and
/// `meaning` returns the meaning of a value.
///
/// `is_order` gets a plug, a field and a written value, and says whether that write is such an order.
pub(crate) fn delay<K: Clone + Ord>(
    story: &FieldRecordings<K>,
    power: Power,
    is_order: &dyn Fn(&str, &K, &str) -> bool,
    is_status: &dyn Fn(&str, &K) -> bool,
    meaning: &dyn Fn(&str) -> Option<Power>,
) -> (DelayBounds, TransientValues) {
    let mut delay = DelayBounds::default();
    let mut transient_values = Vec::new();
    for recording in story {
        for (act, exchanges) in recording.acts.iter().zip(recording.exchanges_by_action()) {
            let Some(plug) = act.plug.as_deref() else { continue };
            if !act.has_succeeded() {
                continue;
            }
            let exchanges =
                exchanges.into_iter().filter_map(|index| Some((index, recording.exchanges.get(index)?)));
            let order = exchanges.filter(|(_, exchange)| exchange.accepted).find(|(_, exchange)| {
                exchange.wrote.iter().any(|(field, value)| is_order(plug, field, value))
            });
            let Some((order, FieldExchange { at: sent, wrote, .. })) = order else { continue };
            // Until the next other write, the plug is switching to this power or has reached it.
            let later = recording.exchanges.iter().skip(order + 1).skip_while(|other| other.wrote == *wrote);
            let later = later.take_while(|other| other.wrote.is_empty());
            let mut has_arrived = false;
            for reading in later {
                // Readings after the plug has reached it say nothing about the delay.
                if has_arrived {
                    break;
                }
                let elapsed = reading.at.saturating_sub(*sent);
                for (_, value) in reading.reported.iter().filter(|(field, _)| is_status(plug, field)) {
                    match meaning(value) {
                        Some(seen) if seen == power => {
                            has_arrived = true;
                            if delay.within.as_ref().is_none_or(|(best, _)| elapsed < *best) {
                                delay.within = Some((elapsed, reading.place.clone()));
                            }
                        }
                        other => {
                            if delay.after.as_ref().is_none_or(|(best, _)| elapsed > *best) {
                                delay.after = Some((elapsed, reading.place.clone()));
                            }
                            if other.is_none() {
                                transient_values.push((value.clone(), reading.place.clone()));
                            }
                        }
                    }
                }
            }
        }
    }
    (delay, transient_values)
}

impl DelayBounds {
    /// Narrows the bounds by a reading that came `elapsed` after an order. Of two readings with equal times, the
    /// order of their places decides.
    pub(crate) fn add_reading(&mut self, elapsed: Duration, place: &EvidenceLine, shows_new_power: bool) {
        let bound = (elapsed, place.clone());
        if shows_new_power {
            if self.within.as_ref().is_none_or(|earliest| bound < *earliest) {
                self.within = Some(bound);
            }
        } else if self.after.as_ref().is_none_or(|latest| bound > *latest) {
            self.after = Some(bound);
        }
    }

    /// Returns a round value between the bounds, or `None` if they contradict each other. It is zero if the
    /// old power was never read.
    pub(crate) fn estimate(&self) -> Option<Duration> {
        let Some((low, _)) = &self.after else { return Some(Duration::ZERO) };
        let Some((high, _)) = &self.within else { return Some(*low + Duration::from_millis(1)) };
        (low < high).then(|| fencelab_devices::time::change_between(*low, *high))
    }
}

/// Formats a time in seconds, to the millisecond.
pub(crate) fn format_seconds(time: Duration) -> String {
    let text = format!("{:.3}", time.as_secs_f64());
    format!("{} s", text.trim_end_matches('0').trim_end_matches('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> Option<(Duration, EvidenceLine)> {
        Some((Duration::from_millis(millis), EvidenceLine { file: "a".into(), line: 1 }))
    }

    #[test]
    fn a_delay_is_a_short_decimal_between_its_bounds() {
        for (after, within, chosen) in [
            (None, at(800), Some(0)),
            (at(250), at(800), Some(500)),
            (at(0), at(1_000), Some(500)),
            (at(1_002), at(2_002), Some(1_500)),
            (at(2_100), at(4_200), Some(3_000)),
            (at(1_001), at(1_003), Some(1_002)),
            (at(400), None, Some(401)),
            (at(400), at(400), None),
        ] {
            let delay = DelayBounds { after, within };
            assert_eq!(delay.estimate(), chosen.map(Duration::from_millis), "{delay:?}");
        }
    }
}
