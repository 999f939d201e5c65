//! The objects of a device that show or switch power, and the comparison of their indexes with a walk.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_devices::protocol::snmp::described::{ObjectContent, SnmpObject, ValueSource};
use fencelab_devices::{Power, PowerCommand, SnmpFace};
use fencelab_mibs::{OutletColumn, OutletId, OutletState, WalkSurvey};
use fencelab_wire::snmp::{Binding, Oid, Value};

use super::exchanges::SnmpExchange;
use crate::comparison::{Comparison, DifferenceWeight};

/// A view of a device's objects that knows which of them are about power.
pub(super) struct OutletObjects<'a> {
    face: &'a SnmpFace,
    /// An object for each subtree that shows or switches power.
    columns: BTreeMap<&'a Oid, &'a SnmpObject>,
    /// The arcs that follow the number of the outlet in each of these subtrees, such as the type of a sensor.
    endings: BTreeMap<&'a Oid, &'a [u32]>,
    /// The columns of the device's MIB families. They know more codes than the device shows.
    pub(super) documented: Vec<&'static OutletColumn>,
    /// The outlets of the recorded unit, as `import` finds them.
    survey: WalkSurvey,
}

impl<'a> OutletObjects<'a> {
    pub(super) fn new(face: &'a SnmpFace, survey: WalkSurvey) -> Self {
        let about_power = face.objects.iter().filter(|object| object.shows_power() || object.moves_power());
        let families = face.families.iter().filter_map(|name| fencelab_mibs::family(name));
        let columns: BTreeMap<_, _> = about_power.map(|object| (&object.prefix, object)).collect();
        Self {
            face,
            endings: columns.keys().map(|prefix| (*prefix, common_ending(face, prefix))).collect(),
            columns,
            documented: families.flat_map(|family| &family.columns).collect(),
            survey,
        }
    }

    /// Returns the columns of the recorded unit's families that have an instance for each outlet.
    fn surveyed_columns(&self) -> impl Iterator<Item = &'static OutletColumn> {
        let families = if self.survey.switched.is_empty() { &[] } else { &self.survey.families[..] };
        families.iter().copied().flat_map(|family| &family.columns).filter(|column| column.list.is_none())
    }

    fn surveyed_outlet(&self, instance: &Oid) -> Option<OutletId> {
        self.surveyed_columns().find_map(|column| column.outlet(instance))
    }

    /// Returns whether an instance is in the row of an outlet that the recorded unit lacks, or only meters.
    pub(super) fn is_filler(&self, instance: &Oid) -> bool {
        self.column(instance).is_some()
            && self
                .surveyed_outlet(instance)
                .is_some_and(|outlet| !self.survey.switched.contains_key(&outlet))
    }

    /// Returns what the family says of a value, unless the description has other codes for that object.
    fn documented_state(&self, binding: &Binding) -> Option<OutletState<'static>> {
        let ObjectContent::Power(codes) = &self.described(&binding.object)?.0.content else { return None };
        let column: &'static OutletColumn =
            self.documented.iter().copied().find(|column| column.outlet(&binding.object).is_some())?;
        let has_same_codes = column.code("on") == Some(&codes.on) && column.code("off") == Some(&codes.off);
        has_same_codes.then(|| column.state(&binding.value))
    }

    /// Returns the object about power that an instance belongs to, also if the device lacks the instance.
    pub(super) fn column(&self, instance: &Oid) -> Option<&'a SnmpObject> {
        let (prefix, object) = self.columns.iter().rev().find(|(prefix, _)| instance.starts_with(prefix))?;
        // If the number of the outlet is not the last arc, the subtree has other objects too. An instance
        // must then have the ending of the column and, if a MIB family knows the column, be an outlet of that
        // family.
        let ending = self.endings.get(prefix).copied().unwrap_or_default();
        let is_surveyed = || self.surveyed_columns().any(|column| column.oid.prefix() == **prefix);
        let belongs_to_column = ending.is_empty()
            || instance.as_arcs().ends_with(ending)
                && (self.surveyed_outlet(instance).is_some() || !is_surveyed());
        belongs_to_column.then_some(*object)
    }

    /// Returns the described object of an instance with its index, and its plugs.
    fn find(&self, instance: &Oid) -> Option<(usize, &'a SnmpObject, &'a [usize])> {
        match &self.face.table.row(self.face.table.find(instance)?)?.cell {
            ValueSource::Described { object, plugs, .. } => {
                Some((*object, self.face.objects.get(*object)?, plugs))
            }
            _ => None,
        }
    }

    /// Returns the described object of an instance, with its plugs.
    pub(super) fn described(&self, instance: &Oid) -> Option<(&'a SnmpObject, &'a [usize])> {
        self.find(instance).map(|(_, object, plugs)| (object, plugs))
    }

    /// Returns whether the description knows this value as a state, such as one between on and off.
    pub(super) fn is_passing_state(&self, binding: &Binding) -> bool {
        let Some((index, object, _)) = self.find(&binding.object) else { return false };
        let ObjectContent::Power(codes) = &object.content else { return false };
        let value = Some(&binding.value);
        let mut looks = self.face.states.iter().flat_map(|state| &state.seen);
        let is_known = [&codes.turning_on, &codes.turning_off].iter().any(|code| code.as_ref() == value)
            || looks.any(|look| look.object == index && look.shown.as_ref().ok() == value)
            || matches!(self.documented_state(binding), Some(OutletState::Neither(_)));
        is_known && binding.value != codes.on && binding.value != codes.off
    }

    /// Returns the power that a value shows for each plug, in order. An element that is neither is `None`.
    pub(super) fn powers(&self, binding: &Binding) -> Vec<Option<Power>> {
        let power = |is_on: bool, is_off: bool| match (is_on, is_off) {
            (true, _) => Some(Power::On),
            (false, true) => Some(Power::Off),
            (false, false) => None,
        };
        match (self.described(&binding.object).map(|(object, _)| &object.content), &binding.value) {
            (Some(ObjectContent::Power(codes)), value) => {
                let state = self.documented_state(binding);
                let is_on = codes.on == *value || state == Some(OutletState::On);
                vec![power(is_on, codes.off == *value || state == Some(OutletState::Off))]
            }
            (Some(ObjectContent::Each(each)), Value::OctetString(octets)) => {
                let text = String::from_utf8_lossy(octets);
                // A text without a separator may pad its entries with spaces, and is then split at those.
                let is_filled = each.separator.is_empty() && each.on.ends_with(' ');
                let elements = if is_filled { text.split(' ').collect() } else { each.elements(&text) };
                let elements = elements.into_iter().map(str::trim).filter(|element| !element.is_empty());
                elements.map(|element| power(element == each.on.trim(), element == each.off.trim())).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns the power that each plug first shows. An order before any reading is presumed to change it.
    pub(super) fn powers_at_start(&self, exchanges: &[SnmpExchange]) -> BTreeMap<usize, Power> {
        let mut start = BTreeMap::new();
        for exchange in exchanges {
            for binding in exchange.write().iter().flat_map(|request| &request.bindings) {
                let Some((object, plugs)) = self.described(&binding.object) else { continue };
                let Some((_, order)) = object.orders.iter().find(|(code, _)| *code == binding.value) else {
                    continue;
                };
                for plug in plugs {
                    start.entry(*plug).or_insert(if *order == PowerCommand::On {
                        Power::Off
                    } else {
                        Power::On
                    });
                }
            }
            for binding in exchange.readings() {
                let Some((_, plugs)) = self.described(&binding.object) else { continue };
                for (plug, power) in plugs.iter().zip(self.powers(binding)) {
                    if let Some(power) = power {
                        start.entry(*plug).or_insert(power);
                    }
                }
            }
        }
        start
    }

    /// Compares the indexes of each column that the recording walked, and returns those columns.
    pub(super) fn compare_indexes(
        &self,
        exchanges: &[SnmpExchange],
        plugs: usize,
        comparison: &mut Comparison,
    ) -> BTreeSet<&'a Oid> {
        // For each column: the line at which a walk entered it from before, and the indexes that were read.
        let mut found: BTreeMap<&Oid, (Option<usize>, BTreeSet<&[u32]>)> = BTreeMap::new();
        for exchange in exchanges.iter().filter(|exchange| exchange.is_walk()) {
            for binding in exchange.readings() {
                let Some(column) = self.column(&binding.object) else { continue };
                let (entered, indexes) = found.entry(&column.prefix).or_default();
                *entered = entered.or(exchange.enters(&column.prefix).then_some(exchange.line));
                indexes.extend(binding.object.below(&column.prefix));
            }
        }
        let mut walked = BTreeSet::new();
        for (prefix, column) in &self.columns {
            let Some((line @ Some(_), recorded)) = found.remove(prefix) else { continue };
            walked.insert(*prefix);
            let mut recorded: Vec<&[u32]> = recorded.into_iter().collect();
            // Tables are filled up to the size of the largest model.
            while recorded.last().is_some_and(|index| self.is_filler(&prefix.child(index))) {
                recorded.pop();
            }
            let rows = self.face.table.rows().iter();
            let column_rows =
                rows.filter(|row| self.column(&row.oid).is_some_and(|other| other.prefix == **prefix));
            let emulated: Vec<&[u32]> = column_rows.filter_map(|row| row.oid.below(prefix)).collect();
            if recorded.len() != emulated.len() {
                comparison.plug_counts.insert((plugs + recorded.len()).saturating_sub(emulated.len()));
            }
            // A unit that only has fewer outlets agrees. One with further outlets is a gap, as long as its
            // indexes start like the device's and look like outlets. Any other numbering is a difference.
            if emulated.starts_with(&recorded) {
                continue;
            }
            let is_documented = |index: &&[u32]| self.surveyed_outlet(&prefix.child(index)).is_some();
            let are_outlets = is_counted_through(&recorded) || recorded.iter().all(is_documented);
            if recorded.first() != emulated.first() || !are_outlets {
                let subject = format!("the indexes of {}", column.name);
                let [recorded, emulated] = [&recorded, &emulated].map(|indexes| span(indexes));
                comparison.add_difference(DifferenceWeight::Switching, line, &subject, recorded, emulated);
            } else if recorded.iter().any(|index| emulated.binary_search(index).is_err()) {
                comparison.add_gap(
                    "the recorded unit has outlets that no configuration of the emulated device has",
                );
            }
        }
        walked
    }
}

/// Returns the arcs with which all instances about power in a subtree end. It is empty if there is only one.
fn common_ending<'a>(face: &'a SnmpFace, prefix: &Oid) -> &'a [u32] {
    let is_about_power = |cell: &ValueSource| {
        let ValueSource::Described { object, .. } = cell else { return false };
        face.objects.get(*object).is_some_and(|described| {
            described.prefix == *prefix && (described.shows_power() || described.moves_power())
        })
    };
    let rows = face.table.rows().iter().filter(|row| is_about_power(&row.cell));
    let mut indexes = rows.filter_map(|row| row.oid.below(prefix));
    let Some(first) = indexes.next() else { return &[] };
    let shared =
        |other: &[u32]| first.iter().rev().zip(other.iter().rev()).take_while(|(a, b)| a == b).count();
    &first[first.len() - indexes.map(shared).min().unwrap_or_default()..]
}

/// Returns whether each index follows the one before it, as the outlets of one or several banks do.
fn is_counted_through(indexes: &[&[u32]]) -> bool {
    let Some(first) = indexes.first() else { return true };
    indexes.iter().zip(indexes.iter().skip(1)).all(|(before, next)| {
        let same = before.iter().zip(*next).take_while(|(left, right)| left == right).count();
        let is_next = |at: usize| before[at].checked_add(1) == Some(next[at]);
        // In the next bank, the numbers start again or go on.
        [before.len(), next.len()] == [first.len(); 2]
            && same < next.len()
            && is_next(same)
            && (same + 1..next.len()).all(|at| next[at] == first[at] || is_next(at))
    })
}

/// Formats the first two indexes and the last one.
fn span(indexes: &[&[u32]]) -> String {
    let text = |index: &&[u32]| index.iter().map(|arc| format!(".{arc}")).collect::<String>();
    match indexes {
        [first, second, _, .., last] => format!("{}, {} … {}", text(first), text(second), text(last)),
        few => few.iter().map(text).collect::<Vec<_>>().join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn banks_are_counted_through_and_other_steps_are_not() {
        assert!(is_counted_through(&[&[1, 1], &[1, 2], &[2, 1], &[2, 2]]));
        assert!(is_counted_through(&[&[1, 1], &[1, 2], &[2, 3]]));
        assert!(!is_counted_through(&[&[1], &[3]]));
        assert!(!is_counted_through(&[&[1, 1], &[1, 2], &[2, 0]]));
        assert!(!is_counted_through(&[&[1], &[1, 1]]));
    }
}
