//! Lists the single faults of a search: every kind in the catalogue with the values that are worth trying,
//! and the places in a dialogue where each can act.

use std::time::Duration;

use fencelab_devices::fault::{
    ArgumentValues, Entry, Fault, FaultArgument, FaultDirection, FaultGroup, FaultKind, FaultTrait,
    RequestKind, ResetPhase, WordEdge,
};

use super::exchanges::HealthyExchange;
use crate::model::time_limits::TimeLimits;

/// The lengths and offsets in a datagram that are tried, because trying all would take too long.
const BYTES: [u16; 12] = [0, 1, 2, 4, 8, 12, 16, 20, 28, 36, 44, 56];

/// The errors that only the complete set plays, because they would renumber the cases of old journals.
const UNNUMBERED_ERRORS: [&str; 4] = ["http-302", "http-429", "http-502", "http-504"];

/// Returns the words that the search chooses from for the argument of a fault.
pub(super) fn numbered_words(entry: &Entry, protocol: &str) -> Vec<&'static str> {
    entry.words(protocol).iter().copied().filter(|word| !UNNUMBERED_ERRORS.contains(word)).collect()
}

/// Returns every kind of fault with every value, each with its priority. The first value of a kind in its first scope has
/// priority 0, which comes first. Its other values and scopes have priority 1.
pub(crate) fn list(
    kinds: &[&'static Entry],
    protocol: &str,
    states: &[String],
    timing: &TimeLimits,
) -> Vec<(u8, Fault)> {
    let mut singles = Vec::new();
    for entry in kinds {
        let values = values(entry, protocol, states, timing);
        for (number, kind) in values.into_iter().enumerate() {
            let rank = if number == 0 { 0 } else { 1 };
            for (scope, fault) in scopes(entry.group, Fault::new(kind)).into_iter().enumerate() {
                // Further values get only the first scope, which is the most revealing.
                if scope == 0 || number == 0 {
                    singles.push((rank + u8::from(scope > 0), fault));
                }
            }
        }
    }
    singles
}

/// Returns a fault in each scope that is worth trying, the most revealing first.
fn scopes(group: FaultGroup, fault: Fault) -> Vec<Fault> {
    match group {
        FaultGroup::Network if fault.kind.entry().has(FaultTrait::SlowsEverything) => {
            let on_answers_to = |kind| fault.clone().on(kind).towards(FaultDirection::FromDevice);
            vec![
                fault.clone(),
                on_answers_to(RequestKind::Status),
                on_answers_to(RequestKind::Control),
                on_answers_to(RequestKind::Session),
            ]
        }
        // First the faults that hit only the answers, so that the device still does what was requested.
        FaultGroup::Network => [RequestKind::Status, RequestKind::Control, RequestKind::Session]
            .into_iter()
            .map(|kind| fault.clone().on(kind).towards(FaultDirection::FromDevice))
            .chain([fault.clone(), fault.clone().towards(FaultDirection::ToDevice).on(RequestKind::Control)])
            .collect(),
        FaultGroup::Session => vec![fault.clone(), fault.clone().on(RequestKind::Control), fault.first(1)],
        FaultGroup::Control => vec![fault.clone(), fault.first(1)],
        FaultGroup::Status => vec![fault.clone(), fault.clone().first(1), fault.on(RequestKind::Status)],
        FaultGroup::Answer => {
            vec![fault.clone().on(RequestKind::Status), fault.clone(), fault.on(RequestKind::Control)]
        }
    }
}

/// Returns the index of the first fault of each kind and value, ignoring scopes.
pub(crate) fn distinct_kinds(singles: &[(u8, Fault)]) -> Vec<usize> {
    let mut seen = std::collections::BTreeSet::new();
    let mut indices = Vec::new();
    for (index, (_, fault)) in singles.iter().enumerate() {
        if seen.insert(fault.kind.to_string()) {
            indices.push(index);
        }
    }
    indices
}

/// Returns whether a fault can act at an exchange.
pub(crate) fn can_act_at(fault: &Fault, place: &HealthyExchange) -> bool {
    match fault.kind.entry().group {
        FaultGroup::Control => place.is_order,
        FaultGroup::Status => !place.is_order,
        FaultGroup::Network | FaultGroup::Session | FaultGroup::Answer => true,
    }
}

/// Limits a fault's kind to one exchange. A network fault then hits the answer.
pub(crate) fn at_exchange(fault: &Fault, exchange: u32) -> Fault {
    let fault_at = Fault::new(fault.kind.clone()).exchange(exchange);
    match fault.kind.entry().group {
        FaultGroup::Network => fault_at.towards(FaultDirection::FromDevice),
        FaultGroup::Session | FaultGroup::Control | FaultGroup::Status | FaultGroup::Answer => fault_at,
    }
}

/// Returns the values of a kind that are worth trying, the simplest first.
fn values(entry: &Entry, protocol: &str, states: &[String], timing: &TimeLimits) -> Vec<FaultKind> {
    let usual = ArgumentValues::default;
    let with_number = |number: i64| entry.make(&ArgumentValues { number, ..usual() });
    let with_word = |word: &str| entry.make(&ArgumentValues { word: word.to_owned(), ..usual() });
    match entry.argument {
        FaultArgument::None => vec![entry.make(&usual())],
        FaultArgument::Time { min, max } => times(entry.group, min, max, timing)
            .into_iter()
            .map(|time| entry.make(&ArgumentValues { time, ..usual() }))
            .collect(),
        FaultArgument::PhaseAndTime { min, max } => {
            let times = times(entry.group, min, max, timing);
            // In each phase, one restart that ends soon and one that outlasts every timeout.
            let soon = times.get(1).or(times.first());
            let late = times.last();
            let times = soon.into_iter().chain(late);
            times
                .flat_map(|&time| {
                    ResetPhase::ALL.map(|phase| entry.make(&ArgumentValues { time, phase, ..usual() }))
                })
                .collect()
        }
        FaultArgument::Bytes { min, max } => {
            let places = BYTES.into_iter().filter(|place| (min..=max).contains(place));
            places.map(|place| with_number(place.into())).collect()
        }
        FaultArgument::Number { min, max } => (min..=max).map(|number| with_number(number.into())).collect(),
        FaultArgument::Value(numbers) => numbers.iter().copied().map(with_number).collect(),
        FaultArgument::OneOf(_) => numbered_words(entry, protocol).into_iter().map(with_word).collect(),
        FaultArgument::Edge => {
            WordEdge::ALL.into_iter().map(|edge| entry.make(&ArgumentValues { edge, ..usual() })).collect()
        }
        // Only the answers of a run tell which parts there are.
        FaultArgument::Structure => Vec::new(),
        FaultArgument::State => states.iter().map(|state| with_word(state)).collect(),
    }
}

/// Returns durations around the agent's timeouts: well below and just below its wait for an answer and for
/// the plug, just above those and its polling interval, and far beyond all of them.
///
/// For a network fault, the first is a delay that the agent tolerates but that adds up. For other faults, it
/// is one that the agent has to wait for.
fn times(group: FaultGroup, min: Duration, max: Duration, timing: &TimeLimits) -> Vec<Duration> {
    let answer_timeout = timing.seconds("shell_timeout");
    let power_timeout = timing.seconds("power_timeout");
    // An agent that is told not to sleep between polls still pauses a little. Existing agents take one
    // second.
    let sleep = timing.seconds("stonith_status_sleep");
    let poll_interval = if sleep > 0.0 { sleep } else { 1.0 };
    let mut seconds = [
        power_timeout * 0.5,
        0.2,
        answer_timeout * 0.8,
        poll_interval * 1.2,
        answer_timeout * 1.5,
        power_timeout * 0.9,
        power_timeout + 1.5,
        power_timeout * 3.0,
    ];
    if group == FaultGroup::Network {
        seconds.swap(0, 2);
    }
    let mut times: Vec<Duration> = seconds
        .into_iter()
        .map(|secs| Duration::from_millis((secs * 1000.0) as u64).clamp(min, max))
        .collect();
    let mut seen = std::collections::BTreeSet::new();
    times.retain(|time| seen.insert(*time));
    times
}
