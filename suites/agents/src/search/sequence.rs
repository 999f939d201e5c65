//! The endless search that follows the [complete set](super::case_set) of one agent on one device. A *start* is an action with an
//! initial state of the plug. The queue leaves out the cases that the set has had.
//!
//! Its parts come in the following order, by which journals of version 1 have numbered their cases:
//!
//! - The healthy run from each start.
//!
//! - The directed cases, which each try one rule of the contract.
//!
//! - Answers that arrive in pieces.
//!
//! - In turn: each change on a healthy device, each single fault, each fault at each place of the healthy
//!   dialogue, and pairs of all those. If cases are cheap, also every two of the simplest faults with nothing
//!   else that could hide their effect.
//!
//! - Without end, random cases that build on earlier cases with new behaviour.
//!
//! Only the seed and the agent's behaviour decide the order. A random case waits until all cases before it
//! have ended, so it does not matter which of them ended first.

mod items;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use chacha20::ChaCha8Rng;
use chacha20::rand_core::SeedableRng;
use fencelab_devices::Power;
use fencelab_devices::fault::Fault;

use self::items::{
    CompactCase, ItemVariation, change_items, required_runs, single_fault_items, sort_by_priority, to_index,
    two_fault_items,
};
use super::directed;
use super::exchanges::HealthyExchange;
use super::pairwise::{PairwiseGenerator, random_below};
use super::single_faults;
use super::space::{SearchSpace, search_scope};
use super::split_answers;
use crate::check;
use crate::check::definition::SearchScope;
use crate::model::case::{Action, Case};
use crate::model::case_runs::RequiredRuns;
use crate::model::change::CaseChange;
use crate::model::coverage::SetPart;
use crate::model::property::Property;
use crate::search::random_faults::RandomFaults;

/// A case that is to be played.
#[derive(Clone, Debug)]
pub(crate) struct PlannedCase {
    /// Its position in the sequence, from 0.
    pub(crate) number: u64,
    pub(crate) case: Case,
    pub(crate) needs: RequiredRuns,
    pub(crate) tier: CaseTier,
}

/// The part of a search that a case belongs to.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum CaseTier {
    /// The case of a finding in an earlier report.
    Baseline,
    /// A case of the complete set.
    Set(SetPart),
    /// Any other case in which one thing is unusual, or two of the simplest faults are combined.
    Systematic,
    /// A combination of several things, or a random case.
    Extra,
}

impl PlannedCase {
    /// The number of a case that does not come from the sequence.
    pub(crate) const OUTSIDE: u64 = u64::MAX;
}

/// The answer to a request for the next case.
pub(crate) enum NextCase<T = PlannedCase> {
    /// This case is next.
    Case(Box<T>),
    /// There is no case until the running ones have ended.
    Wait,
    /// There are no more cases.
    Done,
}

/// The step at which the sequence had to wait, and will continue.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum WaitingStep {
    /// The faults at places need the exchanges of all healthy runs.
    Places,
    /// A new generation of random cases needs the results of all earlier cases.
    Draw,
}

/// The information that the sequence gets back from a played case.
#[derive(Clone, Debug)]
pub(crate) struct CaseFeedback {
    /// The checksum of the agent's behaviour ([`mark`](super::exchanges::behaviour_mark)).
    pub(crate) mark: u64,
    /// The exchanges at which to inject faults, if it was a healthy run.
    pub(crate) places: Vec<HealthyExchange>,
}

/// The order in which the queues take turns, until all are empty.
const TURNS: [QueueKind; 12] = [
    QueueKind::Single,
    QueueKind::Unusual,
    QueueKind::Pair,
    QueueKind::Place,
    QueueKind::Two,
    QueueKind::Pair,
    QueueKind::Single,
    QueueKind::Pair,
    QueueKind::Unusual,
    QueueKind::Place,
    QueueKind::Two,
    QueueKind::Pair,
];

/// One of the queues that take turns: changes, single faults, faults at places, pairwise cases, and two
/// simple faults.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum QueueKind {
    Unusual,
    Single,
    Place,
    Pair,
    Two,
}

/// The number of random cases between two updates of the pool that they build on.
const GENERATION: u64 = 256;

/// The largest number of faults in a random case.
const MAX_FAULTS: usize = 3;

/// The start of a case: its action, and the initial state of the plug.
type CaseStart = (Action, Power);

/// The generator of pairwise cases, with the faults that its last two dimensions stand for.
struct PairwiseCases {
    cover: PairwiseGenerator,
    /// The values of the last dimension but one.
    singles: Vec<Fault>,
    /// The values of the last dimension.
    plain: Vec<Fault>,
}

/// The choice of the faults that are paired with everything else.
#[derive(Clone, Copy, Debug)]
enum PairedFaults {
    /// The simplest fault of each kind.
    Plain,
    /// All faults.
    All,
}

impl PairwiseCases {
    /// Creates the generator. Its dimensions are the start, each kind of change, and two faults. Value 0 of
    /// each is the usual one.
    fn new(space: &SearchSpace, pairing: PairedFaults) -> Self {
        let all = space.singles.iter();
        let plain: Vec<Fault> =
            all.clone().filter(|(priority, _)| *priority == 0).map(|(_, fault)| fault.clone()).collect();
        let singles: Vec<Fault> = match pairing {
            PairedFaults::Plain => plain.clone(),
            PairedFaults::All => all.map(|(_, fault)| fault.clone()).collect(),
        };
        let mut sizes = vec![space.starts.len()];
        // A wrong login or another device hides the effect of everything else, so these are not paired.
        let hides = |change: &CaseChange| matches!(change, CaseChange::Login(..) | CaseChange::Impostor(_));
        sizes.extend(
            space
                .dimensions
                .iter()
                .map(|changes| if changes.first().is_some_and(hides) { 1 } else { changes.len() + 1 }),
        );
        sizes.extend([singles.len() + 1, plain.len() + 1]);
        let cover = PairwiseGenerator::new(sizes, matches!(pairing, PairedFaults::Plain));
        PairwiseCases { cover, singles, plain }
    }
}

/// The endless sequence of the cases of one agent on one device.
pub(crate) struct CaseSequence {
    space: SearchSpace,
    property: Option<Property>,
    /// Whether cases take almost no time, so that each may be played twice.
    is_cheap: bool,
    waiting: Option<WaitingStep>,
    random: ChaCha8Rng,
    /// The starts whose healthy runs have not been handed out.
    healthy: VecDeque<CaseStart>,
    /// The places of the healthy run from each start, by its number, as they become known.
    places: BTreeMap<usize, Vec<HealthyExchange>>,
    /// The queue of the changes on a healthy device.
    unusual: VecDeque<CompactCase>,
    /// The queue of the single faults.
    single: VecDeque<CompactCase>,
    /// The queue of the cases with two of the simplest faults.
    two: VecDeque<CompactCase>,
    /// The queue of the faults at single exchanges. It is `None` until the healthy runs have ended.
    placed: Option<VecDeque<CompactCase>>,
    /// The pairs of the current pairing that are still to be covered.
    pairs: Option<PairwiseCases>,
    /// The pairings that have not begun, the one with the simplest faults first.
    pairings: VecDeque<PairedFaults>,
    /// The position in [`TURNS`].
    turn: usize,
    draws: RandomFaults,
    /// The number that the next case gets.
    given: u64,
    /// The cases that have been handed out and have not ended, by their number.
    running: BTreeMap<u64, Case>,
    /// The marks whose case is in the pool. A *mark* is the checksum of what the agent did in a case.
    seen: BTreeSet<u64>,
    /// For each other mark, the case with the lowest number that showed it.
    novel: BTreeMap<u64, (u64, Case)>,
    /// The cases with new behaviour, on which random cases build.
    pool: Vec<Case>,
    /// The number of the first random case.
    guided_from: Option<u64>,
    /// The number of cases with answers in pieces that were handed out.
    pieces: usize,
    /// The number of directed cases that were handed out.
    directed: usize,
    /// How often a case with an answer in pieces could have come, to space those cases out.
    split_answer_turns: u64,
}

impl CaseSequence {
    pub(crate) fn new(space: SearchSpace, property: Option<Property>, is_cheap: bool, seed: u64) -> Self {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let unusual = change_items(&space, property, is_cheap, &mut random);
        let single = single_fault_items(&space, property, is_cheap, &mut random);
        let two = if is_cheap { two_fault_items(&space, property, &mut random) } else { VecDeque::new() };
        let draws = RandomFaults::new(space.kinds.clone(), &space.protocol, space.states.clone(), seed);
        CaseSequence {
            healthy: space.starts.iter().copied().collect(),
            property,
            is_cheap,
            waiting: None,
            random,
            places: BTreeMap::new(),
            unusual,
            single,
            two,
            placed: None,
            pairs: None,
            pairings: VecDeque::from([PairedFaults::Plain, PairedFaults::All]),
            turn: 0,
            draws,
            given: 0,
            running: BTreeMap::new(),
            seen: BTreeSet::new(),
            novel: BTreeMap::new(),
            pool: Vec::new(),
            guided_from: None,
            pieces: 0,
            directed: 0,
            split_answer_turns: 0,
            space,
        }
    }

    pub(crate) fn space(&self) -> &SearchSpace {
        &self.space
    }

    /// Returns a new sequence over the same space.
    pub(crate) fn restart(&self, seed: u64) -> Self {
        CaseSequence::new(self.space.clone(), self.property, self.is_cheap, seed)
    }

    /// Returns whether a case is one of the healthy runs with which the sequence begins.
    pub(crate) fn is_start(&self, planned: &PlannedCase) -> bool {
        planned.number < self.space.starts.len() as u64
    }

    /// Returns the next case. The caller reports its result by [`learn`](Self::learn), or later calls may wait for it.
    pub(crate) fn next(&mut self) -> NextCase {
        if let Some((action, power)) = self.healthy.pop_front() {
            let case = self.space.case(action, power, &[]);
            let needs =
                self.property.map_or(RequiredRuns::Once, |property| check::required_runs(property, &case));
            return self.hand_out(case, needs, CaseTier::Systematic);
        }
        if let Some(next) = self.hand_out_directed(self.directed) {
            self.directed += 1;
            return next;
        }
        // After a wait, go on at the step that waited. Otherwise the number of waits would change the order of the cases.
        match self.waiting.take() {
            Some(WaitingStep::Draw) => return self.next_random(),
            Some(WaitingStep::Places) => {}
            None => {
                if let Some(next) = self.next_split_answer() {
                    return next;
                }
            }
        }
        loop {
            // The queues take turns until one has a case. When all are empty, the random cases begin.
            let Some(queue) = TURNS.get(self.turn % TURNS.len()).copied() else { return NextCase::Done };
            // The places are known only when all healthy runs have ended.
            if queue == QueueKind::Place && self.placed.is_none() {
                if self.places.len() < self.space.starts.len() && !self.running.is_empty() {
                    self.waiting = Some(WaitingStep::Places);
                    return NextCase::Wait;
                }
                self.placed = Some(sort_by_priority(self.items_at_places(), &mut self.random));
            }
            self.turn += 1;
            let item = match queue {
                QueueKind::Unusual => self.unusual.pop_front(),
                QueueKind::Single => self.single.pop_front(),
                QueueKind::Two => self.two.pop_front(),
                QueueKind::Place => self.placed.as_mut().and_then(VecDeque::pop_front),
                QueueKind::Pair => None,
            };
            let planned = match item {
                Some(item) => self.expand_item(item).map(|case| (case, item.needs, CaseTier::Systematic)),
                None if queue == QueueKind::Pair => {
                    self.next_pairwise().map(|(case, needs)| (case, needs, CaseTier::Extra))
                }
                None => None,
            };
            if let Some((case, needs, tier)) = planned {
                return self.hand_out(case, needs, tier);
            }
            let is_empty = self.unusual.is_empty()
                && self.single.is_empty()
                && self.two.is_empty()
                && self.placed.as_ref().is_some_and(VecDeque::is_empty)
                && self.open_pairs() == 0;
            if is_empty {
                return self.next_random();
            }
        }
    }

    /// Returns the directed case with this index, and remembers it as running.
    fn hand_out_directed(&mut self, at: usize) -> Option<NextCase> {
        let wanted = self.space.directed.get(at)?;
        let (action, power) = wanted.start;
        let case = self.space.case(action, power, &Vec::from_iter(&wanted.changes));
        let needs = check::required_runs(wanted.property, &case);
        let number = directed::FIRST_NUMBER + u64::try_from(at).unwrap_or_default();
        self.running.insert(number, case.clone());
        Some(NextCase::Case(Box::new(PlannedCase { number, case, needs, tier: CaseTier::Systematic })))
    }

    /// Returns the next case with an answer in pieces, if it is its turn. All cuts come in a row, and the
    /// other such cases at intervals.
    fn next_split_answer(&mut self) -> Option<NextCase> {
        let split_answer = self.space.pieces.get(self.pieces)?;
        self.split_answer_turns += 1;
        if !self.split_answer_turns.is_multiple_of(split_answer.period()) {
            return None;
        }
        self.pieces += 1;
        self.hand_out_split_answer(self.pieces - 1)
    }

    /// Returns the case with an answer in pieces that has this index, and remembers it as running.
    fn hand_out_split_answer(&mut self, at: usize) -> Option<NextCase> {
        let split_answer = self.space.pieces.get(at)?;
        let (action, power) = split_answer.start;
        let case = self.space.case(action, power, &[&split_answer.change]);
        let needs = self.needs(split_answer.is_cut(), false);
        let number = split_answers::FIRST_NUMBER + u64::try_from(at).unwrap_or_default();
        self.running.insert(number, case.clone());
        Some(NextCase::Case(Box::new(PlannedCase { number, case, needs, tier: CaseTier::Systematic })))
    }

    /// Returns the case that an item stands for.
    fn expand_item(&self, item: CompactCase) -> Option<Case> {
        let (action, power) = *self.space.starts.get(usize::from(item.start))?;
        let single = |number: u16| self.space.singles.get(usize::from(number)).map(|(_, fault)| fault);
        let change = match item.variation {
            ItemVariation::Nothing => return Some(self.space.case(action, power, &[])),
            ItemVariation::Change(dimension, number) => {
                self.space.dimensions.get(usize::from(dimension))?.get(usize::from(number))?.clone()
            }
            ItemVariation::Fault(number) => CaseChange::Faults(vec![single(number)?.clone()]),
            ItemVariation::Two(first, second) => {
                CaseChange::Faults(vec![single(first)?.clone(), single(second)?.clone()])
            }
            ItemVariation::At(number, exchange) => {
                CaseChange::Faults(vec![single_faults::at_exchange(single(number)?, exchange)])
            }
        };
        Some(self.space.case(action, power, &[&change]))
    }

    /// Returns the number of pairs that no case has covered yet. It begins the next pairing when the current
    /// one has none left.
    fn open_pairs(&mut self) -> usize {
        loop {
            if let Some(pairs) = &self.pairs
                && pairs.cover.open_count() > 0
            {
                return pairs.cover.open_count();
            }
            let Some(pairing) = self.pairings.pop_front() else { return 0 };
            self.pairs = Some(PairwiseCases::new(&self.space, pairing));
        }
    }

    /// Numbers a case, and remembers it as running.
    fn hand_out(&mut self, case: Case, needs: RequiredRuns, tier: CaseTier) -> NextCase {
        let number = self.given;
        self.given += 1;
        self.running.insert(number, case.clone());
        NextCase::Case(Box::new(PlannedCase { number, case, needs, tier }))
    }

    /// Records the feedback from a case. `None` means that it was not played to its end.
    pub(crate) fn learn(&mut self, number: u64, feedback: Option<CaseFeedback>) {
        let Some(case) = self.running.remove(&number) else { return };
        // Directed cases and those with answers in pieces have numbers of their own, and do not influence the sequence.
        if number >= split_answers::FIRST_NUMBER {
            return;
        }
        let Some(feedback) = feedback else { return };
        if let Ok(start) = usize::try_from(number)
            && start < self.space.starts.len()
        {
            self.places.insert(start, feedback.places);
        }
        let is_first = self.novel.get(&feedback.mark).is_none_or(|(other, _)| number < *other);
        if is_first && !self.seen.contains(&feedback.mark) {
            self.novel.insert(feedback.mark, (number, case));
        }
    }

    /// Returns a case that covers a pair that is still open.
    fn next_pairwise(&mut self) -> Option<(Case, RequiredRuns)> {
        if search_scope(self.property) == SearchScope::WithoutFaults
            && self.space.dimensions.iter().all(Vec::is_empty)
        {
            return None;
        }
        // This call begins the next pairing if the current one is finished.
        self.open_pairs();
        // Try a few times, because not every change applies to every action.
        const ATTEMPTS: usize = 4;
        for _ in 0..ATTEMPTS {
            let pairs = self.pairs.as_mut()?;
            let values = pairs.cover.next(&mut self.random)?;
            // The values are the start, one for each kind of change, and two faults. 0 stands for no change and for no fault.
            let [start_index, change_values @ .., single_value, plain_value] = values.as_slice() else {
                return None;
            };
            let (action, power) = *self.space.starts.get(*start_index)?;

            let single = single_value.checked_sub(1).and_then(|index| pairs.singles.get(index));
            let plain = plain_value.checked_sub(1).and_then(|index| pairs.plain.get(index));
            let mut faults: Vec<Fault> = single.into_iter().chain(plain).cloned().collect();
            faults.dedup();
            let fault_count = faults.len();
            let fault_change = CaseChange::Faults(faults);

            let unusual = self.space.dimensions.iter().zip(change_values);
            let mut changes: Vec<&CaseChange> =
                unusual.filter_map(|(changes, value)| changes.get(value.checked_sub(1)?)).collect();
            if fault_count > 0 {
                changes.push(&fault_change);
            }
            changes.retain(|change| change.applies_to(action));

            if changes.len() > 1 || fault_count > 1 {
                let has_more_options = changes.iter().any(|change| matches!(change, CaseChange::Options(_)));
                // Arguments and standard input may agree on a healthy device and differ under a fault, especially with extra
                // options. So one in four cases compares them, and three in four of those with extra options.
                let phase = self.given % 4;
                let compares_modes = phase == 0 || (has_more_options && phase < 3);
                let needs = if self.property.is_none() && self.is_cheap && compares_modes {
                    RequiredRuns::AlsoWithArguments
                } else {
                    self.needs(fault_count > 0, false)
                };
                return Some((self.space.case(action, power, &changes), needs));
            }
        }
        None
    }

    fn needs(&self, has_fault: bool, is_revealing: bool) -> RequiredRuns {
        required_runs(self.property, has_fault, self.is_cheap || is_revealing)
    }

    /// Returns an item for each kind of fault at each place of the healthy runs.
    fn items_at_places(&self) -> Vec<CompactCase> {
        let mut placed = Vec::new();
        let kinds = single_faults::distinct_kinds(&self.space.singles);
        for (start, places) in &self.places {
            let Some((action, power)) = self.space.starts.get(*start).copied() else { continue };
            let rank = self.space.rank((action, power));
            for place in places {
                for number in &kinds {
                    let Some((priority, fault)) = self.space.singles.get(*number) else { continue };
                    let variation = ItemVariation::At(to_index(*number), place.number);
                    if single_faults::can_act_at(fault, place)
                        && CaseChange::Faults(vec![fault.clone()]).applies_to(action)
                    {
                        let priority = rank + (*priority).min(1);
                        placed.push(CompactCase {
                            priority,
                            start: to_index(*start),
                            variation,
                            needs: self.needs(true, false),
                        });
                    }
                }
            }
        }
        placed
    }

    /// Returns a random case. It adds random faults and changes to a start, or to an earlier case that showed
    /// new behaviour.
    fn next_random(&mut self) -> NextCase {
        let first_random_number = *self.guided_from.get_or_insert(self.given);
        // The pool changes only between generations, while no case runs, so that timing cannot affect it.
        if (self.given - first_random_number).is_multiple_of(GENERATION) {
            if !self.running.is_empty() {
                self.waiting = Some(WaitingStep::Draw);
                return NextCase::Wait;
            }
            self.seen.extend(self.novel.keys());
            let by_number: BTreeMap<u64, Case> = std::mem::take(&mut self.novel).into_values().collect();
            self.pool.extend(by_number.into_values());
        }
        let random = &mut self.random;
        let start = self.space.starts.get(random_below(random, self.space.starts.len())).copied();
        // There is nothing to draw for an action that needs no device.
        let Some((action, power)) = start.filter(|(action, _)| !action.is_offline()) else {
            return NextCase::Done;
        };
        // Three in four cases build on an earlier one.
        let mut case = match self.pool.get(random_below(random, self.pool.len())) {
            Some(old) if random_below(random, 4) > 0 => old.clone(),
            _ => self.space.case(action, power, &[]),
        };
        let fresh: Vec<Fault> =
            if self.space.singles.is_empty() { Vec::new() } else { self.draws.draw().unwrap_or_default() };
        let has_fault = !fresh.is_empty();
        // Keep some of the old faults, up to three in all, because one fault may open a path that another one
        // breaks.
        let keep = random_below(random, case.faults.len() + 1);
        case.faults.truncate(keep);
        case.faults.extend(fresh);
        case.faults.truncate(MAX_FAULTS);
        // Each dimension is changed in one of six cases.
        for changes in &self.space.dimensions {
            if random_below(random, 6) == 0
                && let Some(change) = changes.get(random_below(random, changes.len()))
                && change.applies_to(case.action)
            {
                change.apply(&mut case);
            }
        }
        case.seed = self.space.base_case().seed.wrapping_add(self.given);
        self.space.normalize(&mut case);
        let needs = self.needs(has_fault, false);
        self.hand_out(case, needs, CaseTier::Extra)
    }
}

#[cfg(test)]
pub(super) mod tests;
