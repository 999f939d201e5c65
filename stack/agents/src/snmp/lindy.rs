//! Lindy PDUs, which keep the states of all outlets of a switch in one string such as `1,1,0,…`. An order for
//! one outlet writes them all. The agent therefore writes back what it has read with one element changed, and
//! then checks the other outlets.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_wire::snmp::{Oid, Value};

use super::{
    device::no_such_order,
    dialect::{is_known, type_name},
    identify::{identity, unknown_device},
    index::{IndexArc, IndexNotation, PlugNumbers, TableColumn},
    names::{text, unique_plug},
    session::{ObjectReading, SnmpSession},
    settings::SnmpSettings,
};
use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep, FailureKind},
    fence::{Fence, ListedOutlet, PowerState, WantedState},
};

const IDENTITIES: &[&[u32]] = &[&[1, 3, 6, 1, 4, 1, 17_420]];
const NAME: &str = "Lindy PDU";

/// The subtree of the switches.
const SWITCHES: &[u32] = &[1, 3, 6, 1, 4, 1, 17_420, 1, 2, 9];

/// The states of the outlets of a switch.
const STATES: TableColumn = TableColumn {
    name: "outlet states",
    base: SWITCHES,
    index: &[IndexArc::Part(0, 0), IndexArc::Fixed(13), IndexArc::Fixed(0)],
};

/// The arc below a switch that has the names of its outlets.
const NAMES_ARC: u32 = 14;

/// The names of the outlets. Each is the first of several fields that commas separate.
const NAMES: TableColumn = TableColumn {
    name: "outlet name",
    base: SWITCHES,
    index: &[IndexArc::Part(0, 0), IndexArc::Fixed(NAMES_ARC), IndexArc::Part(1, 0), IndexArc::Fixed(0)],
};

/// The number of attached switches and then their numbers, separated by commas.
const ATTACHED: &[u32] = &[1, 3, 6, 1, 4, 1, 17_420, 1, 2, 5, 0];

/// The maximum number of outlets. A string with more elements is not a list of states.
const OUTLETS_MAX: usize = 1024;

/// A Lindy PDU, with the orders of this run.
pub(crate) struct LindyFence {
    settings: SnmpSettings,
    session: Option<SnmpSession>,
    identified: bool,
    numbers_by_plug: BTreeMap<String, PlugNumbers>,
    /// The number of outlets of each switch, once its names and its string have agreed on it.
    counts: BTreeMap<u32, usize>,
    /// The orders of this run. The string may show an order late, and writing back the old state would undo
    /// it.
    ordered: BTreeMap<PlugNumbers, bool>,
}

impl LindyFence {
    pub(crate) fn new(settings: SnmpSettings) -> Self {
        Self {
            settings,
            session: None,
            identified: false,
            numbers_by_plug: BTreeMap::new(),
            counts: BTreeMap::new(),
            ordered: BTreeMap::new(),
        }
    }

    /// Returns the session, after checking that the device is a Lindy PDU.
    fn session(&mut self, context: &mut RunContext<'_>) -> Result<&mut SnmpSession, AgentFailure> {
        let session = SnmpSession::get_or_open(&mut self.session, context, &self.settings)?;
        if !self.identified {
            match identity(context, session)? {
                Some(identity) if is_known(IDENTITIES, &identity) => self.identified = true,
                other => return Err(unknown_device(other.as_ref(), &[NAME])),
            }
        }
        Ok(session)
    }

    /// Returns the switch and the outlet of a plug.
    fn plug_numbers(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
    ) -> Result<PlugNumbers, AgentFailure> {
        if let Some(numbers) = self.numbers_by_plug.get(plug) {
            return Ok(numbers.clone());
        }
        let parsed = IndexNotation::Switched.parse(plug, self.settings.switch);
        let numbers = match parsed.map_err(|why| AgentFailure::permanent(FailedStep::Options, why))? {
            Some(numbers) => numbers,
            None => {
                let walked = self.session(context)?.walk(context, &Oid::from(SWITCHES))?;
                let matching = walked.iter().filter_map(|binding| {
                    let numbers = NAMES.plug_numbers(&binding.object)?;
                    (first_field(&binding.value)? == plug).then_some(numbers)
                });
                unique_plug(plug, matching.collect(), IndexNotation::Switched)?
            }
        };
        self.numbers_by_plug.insert(plug.to_owned(), numbers.clone());
        Ok(numbers)
    }

    /// Reads the states of all outlets of a switch. The inner error is the reason why they are unknown.
    fn read(
        &mut self,
        context: &mut RunContext<'_>,
        switch: u32,
    ) -> Result<Result<Vec<bool>, String>, AgentFailure> {
        let Some(object) = STATES.object(&[switch]) else {
            return Err(AgentFailure::permanent(FailedStep::Options, format!("there is no switch {switch}")));
        };
        let session = self.session(context)?;
        let states = match session.get(context, &object)? {
            ObjectReading::Value(value) => elements(&value),
            ObjectReading::Odd(why) => Err(why),
            ObjectReading::Missing(problem) => {
                let message = format!("the device has no switch {switch} ({object}: {problem})");
                return Err(AgentFailure::permanent(FailedStep::Command, message));
            }
        };
        Ok(states.and_then(|states| match self.counts.get(&switch) {
            Some(&count) if count != states.len() => Err(format!(
                "the string of switch {switch} has {} elements now, and had {count} before",
                states.len()
            )),
            _ => Ok(states),
        }))
    }

    /// Reads the states before an order. They must be complete, because writing the string back would lose
    /// any missing ones.
    fn read_to_write(
        &mut self,
        context: &mut RunContext<'_>,
        switch: u32,
    ) -> Result<Vec<bool>, AgentFailure> {
        let states =
            self.read(context, switch)?.map_err(|why| AgentFailure::transient(FailedStep::Parse, why))?;
        match self.check_length(context, switch, states.len())? {
            Some(problem) => {
                Err(AgentFailure::permanent(FailedStep::Parse, format!("{problem}; nothing is written")))
            }
            None => Ok(states),
        }
    }

    /// Returns what is wrong with a string of this length. It must have an element for each outlet that the
    /// device names.
    fn check_length(
        &mut self,
        context: &mut RunContext<'_>,
        switch: u32,
        count: usize,
    ) -> Result<Option<String>, AgentFailure> {
        if self.counts.contains_key(&switch) {
            return Ok(None);
        }
        let names = self.names(context, switch)?;
        let highest_outlet = names.keys().next_back().copied().unwrap_or(0);
        if names.len() > count || usize::try_from(highest_outlet).unwrap_or(usize::MAX) > count {
            return Ok(Some(format!(
                "the string of switch {switch} has {count} elements, but the device names {} outlets, up to {highest_outlet}",
                names.len()
            )));
        }
        self.counts.insert(switch, count);
        Ok(None)
    }

    /// Reads the names of the outlets of a switch.
    fn names(
        &mut self,
        context: &mut RunContext<'_>,
        switch: u32,
    ) -> Result<BTreeMap<u32, String>, AgentFailure> {
        let base = Oid::from(SWITCHES).child(&[switch, NAMES_ARC]);
        let walked = self.session(context)?.walk(context, &base)?;
        let name = |binding: &fencelab_wire::snmp::Binding| {
            Some((*NAMES.plug_numbers(&binding.object)?.get(1)?, first_field(&binding.value)?))
        };
        Ok(walked.iter().filter_map(name).collect())
    }

    /// Returns the switches to list: the one that the options name, or all that the device has.
    fn switches(&mut self, context: &mut RunContext<'_>) -> Result<Vec<u32>, AgentFailure> {
        if let Some(switch) = self.settings.switch {
            return Ok(vec![switch]);
        }
        let attached = match self.session(context)?.get(context, &Oid::from(ATTACHED))? {
            ObjectReading::Value(value) => text(&value),
            ObjectReading::Missing(_) | ObjectReading::Odd(_) => None,
        };
        let switches: Option<Vec<u32>> =
            attached.and_then(|text| text.split(',').map(|field| field.trim().parse().ok()).collect());
        match switches.as_deref() {
            Some([_, switches @ ..]) if !switches.is_empty() => Ok(switches.to_vec()),
            _ => {
                let message = "the device does not tell which switches it has; the option switch names one";
                Err(AgentFailure::permanent(FailedStep::Parse, message))
            }
        }
    }

    /// Returns the plugs that changed between two reads, apart from those that this run has ordered.
    fn other_changes(&self, switch: u32, before: &[bool], after: &[bool]) -> Vec<String> {
        let outlets = (1_u32..).zip(before.iter().zip(after));
        outlets
            .filter(|(outlet, (before, after))| {
                before != after && !self.ordered.contains_key(&vec![switch, *outlet])
            })
            .map(|(outlet, _)| IndexNotation::Switched.show(&[switch, outlet]))
            .collect()
    }
}

impl Fence for LindyFence {
    fn power(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<PowerState, AgentFailure> {
        let numbers = self.plug_numbers(context, plug)?;
        let (switch, outlet) = split(&numbers);
        let states = match self.read(context, switch)? {
            Ok(states) => states,
            Err(why) => return Ok(PowerState::Unknown(why)),
        };
        // A truncated string may end within an element, so the last one is trusted only if the string has an
        // element for every named outlet.
        let is_last = usize::try_from(outlet) == Ok(states.len());
        if is_last && let Some(problem) = self.check_length(context, switch, states.len())? {
            return Ok(PowerState::Unknown(problem));
        }
        match string_position(outlet).and_then(|at| states.get(at)) {
            Some(true) => Ok(PowerState::On),
            Some(false) => Ok(PowerState::Off),
            None => {
                let message = out_of_range(plug, switch, states.len());
                Err(AgentFailure {
                    step: FailedStep::Command,
                    message,
                    code: None,
                    kind: FailureKind::Absent,
                })
            }
        }
    }

    fn set(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        wanted: WantedState,
    ) -> Result<(), AgentFailure> {
        let numbers = self.plug_numbers(context, plug)?;
        let (switch, outlet) = split(&numbers);
        let before = self.read_to_write(context, switch)?;
        let (Some(object), Some(_)) =
            (STATES.object(&[switch]), string_position(outlet).and_then(|at| before.get(at)))
        else {
            return Err(AgentFailure::permanent(
                FailedStep::Command,
                out_of_range(plug, switch, before.len()),
            ));
        };

        // Write back the states that were read, with all orders of this run applied to them.
        self.ordered.insert(numbers, wanted == WantedState::On);
        let written = (1..)
            .zip(&before)
            .map(|(outlet, &on)| self.ordered.get(&vec![switch, outlet]).copied().unwrap_or(on))
            .map(|on| if on { "1" } else { "0" });
        let string = written.collect::<Vec<_>>().join(",");
        self.session(context)?.set(context, &object, Value::text(&string))?;

        // Check that the other outlets have kept their states.
        let after =
            self.read(context, switch)?.map_err(|why| AgentFailure::transient(FailedStep::Verify, why))?;
        let changed = self.other_changes(switch, &before, &after);
        if !changed.is_empty() {
            // Another agent that fences at the same moment has the same effect, so this order has not failed.
            context.error(&format!(
                "while plug {plug} was ordered, other plugs changed: {}",
                changed.join(", ")
            ));
        }
        Ok(())
    }

    fn cycle(&mut self, _: &mut RunContext<'_>, _: &str) -> Result<(), AgentFailure> {
        Err(no_such_order())
    }

    fn diag(&mut self, _: &mut RunContext<'_>, _: &str) -> Result<(), AgentFailure> {
        Err(no_such_order())
    }

    fn list(
        &mut self,
        context: &mut RunContext<'_>,
        _: bool,
    ) -> Result<Option<Vec<ListedOutlet>>, AgentFailure> {
        let mut outlets = Vec::new();
        for switch in self.switches(context)? {
            let names = self.names(context, switch)?;
            let states = self.read(context, switch)?;
            let known_states = states.as_ref().map_or(&[][..], Vec::as_slice);
            let all: BTreeSet<u32> =
                (1..).zip(known_states).map(|(outlet, _)| outlet).chain(names.keys().copied()).collect();
            for outlet in all {
                let state = match &states {
                    Ok(states) => match string_position(outlet).and_then(|at| states.get(at)) {
                        Some(true) => PowerState::On,
                        Some(false) => PowerState::Off,
                        None => PowerState::Unknown("the string has no element for it".to_owned()),
                    },
                    Err(why) => PowerState::Unknown(why.clone()),
                };
                let alias = names.get(&outlet).cloned().unwrap_or_default();
                outlets.push(ListedOutlet {
                    plug: IndexNotation::Switched.show(&[switch, outlet]),
                    alias,
                    state,
                });
            }
        }
        if outlets.is_empty() {
            return Err(AgentFailure::no_plugs("the device has no outlets to list"));
        }
        Ok(Some(outlets))
    }

    fn close(&mut self, _: &mut RunContext<'_>) {}
}

/// Returns the switch and the outlet. Each plug of this agent has both.
fn split(numbers: &[u32]) -> (u32, u32) {
    (numbers.first().copied().unwrap_or(0), numbers.get(1).copied().unwrap_or(0))
}

fn out_of_range(plug: &str, switch: u32, count: usize) -> String {
    format!("plug {plug}: switch {switch} has {count} outlets")
}

/// Returns the position of an outlet in the string.
fn string_position(outlet: u32) -> Option<usize> {
    usize::try_from(outlet.checked_sub(1)?).ok()
}

fn first_field(value: &Value) -> Option<String> {
    text(value)?.split(',').next().map(|field| field.trim().to_owned())
}

/// Parses a string of states, which may contain only `0` and `1`, separated by commas.
fn elements(value: &Value) -> Result<Vec<bool>, String> {
    let Value::OctetString(bytes) = value else {
        return Err(format!("the states of the outlets are {}, not a string", type_name(value)));
    };
    let element = |field: &[u8]| match field {
        b"0" => Some(false),
        b"1" => Some(true),
        _ => None,
    };
    let states: Option<Vec<bool>> = bytes.split(|byte| *byte == b',').map(element).collect();
    states.filter(|states| states.len() <= OUTLETS_MAX).ok_or_else(|| {
        format!(
            "the states of the outlets are {:?}, not zeros and ones with commas between",
            String::from_utf8_lossy(bytes.get(..OUTLETS_MAX).unwrap_or(bytes))
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_zeros_and_ones_are_states() {
        assert_eq!(elements(&Value::text("1,1,0")), Ok(vec![true, true, false]));
        assert_eq!(elements(&Value::text("0")), Ok(vec![false]));
        let long = vec!["0"; OUTLETS_MAX + 1].join(",");
        for text in ["", ",", "1,", "1,,0", "1,2,0", "1 ,0", "1,0\n", "on,off", "10", "0,0,-1", long.as_str()]
        {
            assert!(elements(&Value::text(text)).is_err(), "{text:?}");
        }
        assert!(elements(&Value::text(long.strip_suffix(",0").unwrap())).is_ok());
        assert!(elements(&Value::Integer(0)).is_err());
    }
}
