//! Finds what speaks against a device in the other columns of its MIB families, although its states and orders agree.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_mibs::{OutletColumn, OutletId, OutletState};
use fencelab_wire::snmp::Value;

use super::exchanges::SnmpExchange;

/// A meter may show up to this many watts for an outlet that is off.
const IDLE_WATTS: f64 = 10.0;

/// What a recording first shows of each outlet.
#[derive(Default)]
struct OutletFacts<'a> {
    states: BTreeMap<OutletId, OutletState<'a>>,
    /// The outlets in each column of names.
    named: BTreeMap<&'a str, BTreeSet<OutletId>>,
    loaded: BTreeSet<OutletId>,
    switchable: Vec<bool>,
}

impl<'a> OutletFacts<'a> {
    fn add(&mut self, column: &'a OutletColumn, outlet: OutletId, value: &Value) {
        if let Some(is_switchable) = column.is_switchable(value) {
            self.switchable.push(is_switchable);
        }
        let load = value.as_number().and_then(|load| i32::try_from(load).ok()).zip(column.watts);
        if column.shows_power() {
            self.states.entry(outlet).or_insert(column.state(value));
        } else if column.is_label {
            self.named.entry(column.name.as_str()).or_default().insert(outlet);
        } else if load.is_some_and(|(load, unit)| f64::from(load) * unit > IDLE_WATTS) {
            self.loaded.insert(outlet);
        }
    }

    /// Returns whether outlets draw power, and all of them read as off. A single one may have been switched during the walk.
    fn has_load_only_when_off(&self) -> bool {
        let count =
            |state| self.loaded.iter().filter(|outlet| self.states.get(*outlet) == Some(&state)).count();
        count(OutletState::Off) > 1 && count(OutletState::On) == 0
    }

    /// Returns whether the names start or end at other outlets than the states, although there are as many.
    fn has_shifted_names(&self) -> bool {
        self.named
            .values()
            .any(|named| named.len() == self.states.len() && !named.iter().eq(self.states.keys()))
    }
}

/// Returns a sentence for each reason to doubt that the recorded unit switches like the device.
pub(super) fn doubts(columns: &[&OutletColumn], exchanges: &[SnmpExchange]) -> Vec<&'static str> {
    let mut facts = OutletFacts::default();
    let walk = exchanges
        .iter()
        .take_while(|exchange| exchange.write().is_none())
        .filter(|exchange| exchange.is_walk());
    for binding in walk.flat_map(SnmpExchange::readings) {
        for column in columns {
            for (outlet, value) in column.split(&binding.object, &binding.value) {
                facts.add(column, outlet, &value);
            }
        }
    }
    let doubts = [
        (
            !facts.switchable.is_empty() && !facts.switchable.contains(&true),
            "the recorded unit says that none of its outlets can be switched; it is a metering-only model",
        ),
        (
            facts.has_load_only_when_off(),
            "all outlets that draw power read as off; the unit may use different codes for on and off",
        ),
        (facts.has_shifted_names(), "the outlets' names and states use different indexes"),
    ];
    doubts.into_iter().filter(|(holds, _)| *holds).map(|(_, doubt)| doubt).collect()
}
