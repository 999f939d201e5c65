//! Draws random faults with proptest's strategies: any kind that the protocol has, with any value and any
//! scope that applies to it.

use std::time::Duration;

use fencelab_devices::PowerCommand;
use fencelab_devices::fault::{
    ArgumentValues, Entry, Fault, FaultArgument, FaultDirection, FaultGroup, FaultScope, RequestKind,
    ResetPhase, WordEdge,
};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::{SBoxedStrategy, ValueTree};
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

/// A seeded source of random faults.
pub(crate) struct RandomFaults {
    strategy: SBoxedStrategy<Vec<Fault>>,
    runner: TestRunner,
}

impl RandomFaults {
    /// Creates a source of faults of these kinds. `states` are the states that the device documents.
    pub(crate) fn new(kinds: Vec<&'static Entry>, protocol: &str, states: Vec<String>, seed: u64) -> Self {
        let mut bytes = [0; 32];
        for (slot, byte) in bytes.iter_mut().zip(seed.to_le_bytes()) {
            *slot = byte;
        }
        let rng = TestRng::from_seed(RngAlgorithm::ChaCha, &bytes);
        let strategy = if kinds.is_empty() {
            Just(Vec::new()).sboxed()
        } else {
            proptest::collection::vec(fault(kinds, protocol.to_owned(), states), 0..=3).sboxed()
        };
        RandomFaults { strategy, runner: TestRunner::new_with_rng(Config::default(), rng) }
    }

    /// Draws the faults for the next case, up to three.
    pub(crate) fn draw(&mut self) -> Option<Vec<Fault>> {
        Some(self.strategy.new_tree(&mut self.runner).ok()?.current())
    }
}

/// Returns a strategy for one fault of these kinds, with the values of this protocol and any scope that
/// applies to it.
fn fault(kinds: Vec<&'static Entry>, protocol: String, states: Vec<String>) -> impl Strategy<Value = Fault> {
    let states = if states.is_empty() { vec![String::new()] } else { states };
    // A position in the range of times, and whether the time may be long. See `time_in_range`.
    let time = (0..=1000_u32, any::<bool>());
    let scope = (
        proptest::option::of(select(FaultDirection::ALL.to_vec())),
        proptest::option::of(select(RequestKind::ALL.to_vec())),
        proptest::option::of(prop_oneof![
            (1..=4_u32).prop_map(FaultWindow::First),
            (1..=6_u32).prop_map(FaultWindow::Nth),
            (1..=60_u32).prop_map(FaultWindow::For)
        ]),
    );
    (select(kinds), 0..=1000_u16, time, select(states), select(ResetPhase::ALL.to_vec()), scope).prop_map(
        move |(entry, drawn, (permille, long), state, phase, (direction, on, window))| {
            let mut values = ArgumentValues { phase, ..ArgumentValues::default() };
            match entry.argument {
                FaultArgument::Bytes { min, max } | FaultArgument::Number { min, max } => {
                    values.number = (min + drawn % (max - min + 1)).into();
                }
                FaultArgument::Value(numbers) => {
                    values.number = pick_wrapping(numbers, drawn).unwrap_or_default()
                }
                FaultArgument::OneOf(_) => {
                    let words = super::single_faults::numbered_words(entry, &protocol);
                    values.word = pick_wrapping(&words, drawn).unwrap_or_default().to_owned();
                }
                FaultArgument::Time { min, max } | FaultArgument::PhaseAndTime { min, max } => {
                    values.time = time_in_range(min, max, permille, long);
                }
                FaultArgument::State => values.word = state,
                FaultArgument::Edge => {
                    values.edge = pick_wrapping(&WordEdge::ALL, drawn).unwrap_or(values.edge)
                }
                // Only the answers of a run show which parts there are, so the search does not draw them.
                FaultArgument::Structure => {}
                FaultArgument::None => {}
            }
            let direction = if entry.group == FaultGroup::Network { direction } else { None };
            let on = on.filter(|request_kind| is_valid_scope(entry.group, *request_kind));
            let mut scope = FaultScope { direction, on, ..FaultScope::default() };
            match window {
                Some(FaultWindow::First(count)) => scope.first = Some(count),
                Some(FaultWindow::Nth(count)) => scope.nth = Some(count),
                Some(FaultWindow::For(seconds)) => scope.window = Some(Duration::from_secs(seconds.into())),
                None => {}
            }
            Fault { kind: entry.make(&values), scope }
        },
    )
}

/// Picks an element by a number of any size, which wraps around.
fn pick_wrapping<T: Copy>(all: &[T], number: u16) -> Option<T> {
    all.get(usize::from(number).checked_rem(all.len())?).copied()
}

/// The part of a scope that says which requests a fault hits: the first few, the nth, or those within some
/// seconds.
#[derive(Clone, Copy, Debug)]
enum FaultWindow {
    First(u32),
    Nth(u32),
    For(u32),
}

/// Maps `permille`, from 0 to 1000, to a time in the range. Short times matter more, so unless `long` is set the
/// result stays in the first tenth. Whole milliseconds keep fault expressions short.
fn time_in_range(min: Duration, max: Duration, permille: u32, long: bool) -> Duration {
    let range = max.saturating_sub(min) / if long { 1 } else { 10 };
    let time = min + range * permille / 1000;
    Duration::from_millis(u64::try_from(time.as_millis()).unwrap_or(u64::MAX))
}

/// Returns whether faults of a group can be limited to this kind of request.
fn is_valid_scope(group: FaultGroup, kind: RequestKind) -> bool {
    match group {
        FaultGroup::Network => true,
        FaultGroup::Session => {
            kind == RequestKind::Session || kind == RequestKind::Status || kind == RequestKind::Control
        }
        FaultGroup::Control => {
            matches!(
                kind,
                RequestKind::Control
                    | RequestKind::Command(PowerCommand::Off | PowerCommand::On | PowerCommand::Cycle)
            )
        }
        FaultGroup::Status => kind == RequestKind::Status,
        FaultGroup::Answer => kind == RequestKind::Status || kind == RequestKind::Control,
    }
}

#[cfg(test)]
mod tests {
    use fencelab_devices::fault::CATALOGUE;

    use super::*;

    fn runner() -> TestRunner {
        TestRunner::deterministic()
    }

    #[test]
    fn every_kind_is_drawn_and_every_drawn_fault_reads_back() {
        let mut seen = std::collections::BTreeSet::new();
        let strategy = fault(
            CATALOGUE.iter().filter(|entry| entry.is_for("snmp")).collect(),
            "snmp".to_owned(),
            vec!["power-fault".to_owned()],
        );
        let mut runner = runner();
        for _ in 0..2000 {
            let fault = strategy.new_tree(&mut runner).unwrap().current();
            seen.insert(fault.kind.name());
            assert_eq!(fault.to_string().parse(), Ok(fault));
        }
        let all = CATALOGUE.iter().filter(|entry| entry.is_for("snmp")).count();
        assert_eq!(seen.len(), all);
    }

    #[test]
    fn every_edge_of_a_word_is_drawn() {
        let strategy = fault(vec![Entry::find("split-word").unwrap()], "telnet".to_owned(), Vec::new());
        let mut runner = runner();
        let drawn: Vec<WordEdge> = (0..100)
            .map(|_| strategy.new_tree(&mut runner).unwrap().current().kind.arguments().edge)
            .collect();
        assert!(WordEdge::ALL.iter().all(|edge| drawn.contains(edge)), "{drawn:?}");
    }

    #[test]
    fn times_stay_in_their_range() {
        let min = Duration::from_millis(1);
        let max = Duration::from_secs(60);
        assert_eq!(time_in_range(min, max, 0, true), min);
        assert!(time_in_range(min, max, 1000, true) <= max);
        assert!(time_in_range(min, max, 1000, false) <= max / 10 + min);
    }
}
