//! Tests of the order of cases.

use std::path::Path;

use fencelab_devices::DeviceSpec;

use super::*;
use crate::execution::discovery::AgentUnderTest;
use crate::execution::substitutes::ImpostorIndex;
use crate::model::agent::Agent;
use crate::model::metadata::AgentMetadata;
use crate::search::plan::Plan;

const SEED: u64 = 7;
/// The search is not narrowed to one property.
const ALL_PROPERTIES: Option<Property> = None;

pub(in crate::search) fn console() -> std::sync::Arc<DeviceSpec> {
    DeviceSpec::load(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus/hpe/ilo-mp"))
        .unwrap()
}

/// Returns the space of an agent on a console.
pub(in crate::search) fn space() -> SearchSpace {
    let spec = console();
    let metadata =
        AgentMetadata { actions: vec![Action::Status, Action::Off, Action::On], ..AgentMetadata::default() };
    let agent = Agent::Builtin("a".to_owned());
    let environment = crate::model::environment::AgentVariables::default();
    let subject = AgentUnderTest {
        agent,
        metadata,
        run: fencelab_agents::run,
        environment,
        library: Vec::new(),
        fingerprint: fencelab_exec::fingerprint::AgentFingerprint::default(),
        earlier: None,
        lines: None,
        command: None,
    };
    let mut space =
        SearchSpace::new(&spec, &subject, &Plan::new(Vec::new()), &mut ImpostorIndex::default()).unwrap();
    // These have numbers and faults of their own. A test that needs some adds them.
    space.directed.clear();
    space
}

/// Returns the first cases of a sequence on a console.
fn cases(change: impl FnOnce(&mut SearchSpace)) -> Vec<PlannedCase> {
    let mut space = space();
    change(&mut space);
    let is_cheap = true;
    let mut sequence = CaseSequence::new(space, ALL_PROPERTIES, is_cheap, SEED);
    let next = || {
        let NextCase::Case(planned) = sequence.next() else { return None };
        sequence.learn(planned.number, Some(CaseFeedback { mark: planned.number, places: Vec::new() }));
        Some(*planned)
    };
    std::iter::from_fn(next).take(400).collect()
}

#[test]
fn answers_in_pieces_come_early_and_leave_every_other_case_its_number() {
    let with = cases(|_| {});
    let is_cut = |planned: &&PlannedCase| planned.case.fault_expression().starts_with("split-word");
    // An answer is cut at each `WordEdge`. The starts are `status` with the plug on and with it off, `off`, and `on`.
    let (edges, starts) = (4, 4);
    assert_eq!(with.iter().take(100).filter(is_cut).count(), edges * starts);
    let others = with.iter().filter(|planned| planned.number < split_answers::FIRST_NUMBER);
    let without = cases(|space| space.pieces.clear());
    assert!(others.clone().count() > 200, "most of the cases must be compared");
    assert!(others.zip(&without).all(|(one, two)| (one.number, &one.case) == (two.number, &two.case)));
}

/// Runs a small sequence well into its random cases, with `width` cases at a time that end in reverse order.
/// `salt` changes their feedback.
fn side_by_side(width: usize, salt: u32) -> Vec<Case> {
    let mut space = space();
    space.singles.truncate(3);
    space.dimensions.iter_mut().for_each(|changes| changes.truncate(1));
    let is_cheap = false;
    let mut sequence = CaseSequence::new(space, ALL_PROPERTIES, is_cheap, SEED);
    let mut cases = Vec::new();
    let mut running = Vec::new();
    while cases.len() < 2000 {
        let waits = match sequence.next() {
            NextCase::Case(planned) => {
                running.push(planned.number);
                cases.push(planned.case);
                false
            }
            NextCase::Wait => true,
            NextCase::Done => panic!("a sequence has no end"),
        };
        if waits || running.len() == width {
            let number = running.pop().unwrap();
            // The salt moves the exchange that gets faults, and changes how many cases in a row behave alike.
            let places = vec![HealthyExchange { number: 1 + salt, kind: String::new(), is_order: true }];
            let cases_per_behaviour = u64::from(5 + salt);
            sequence.learn(number, Some(CaseFeedback { mark: number / cases_per_behaviour, places }));
        }
    }
    // More than two generations of random cases have run, so some could build on other random cases.
    assert!(sequence.guided_from.is_some_and(|from| from + 2 * GENERATION < sequence.given));
    cases
}

#[test]
fn the_order_in_which_cases_end_changes_nothing() {
    let one_by_one = side_by_side(1, 0);
    assert!(side_by_side(40, 0) == one_by_one);
    assert!(side_by_side(1, 1) != one_by_one, "other feedback must change the sequence");
}
