//! The cases that follow from what the fixed cases of the set have shown. suites/agents/README.md describes them.
//!
//! The first case that reaches a point of the agent's source is a *seed*, and is varied. The follow-ups come in generations, each of
//! which begins when all earlier cases have ended, so that timing has no part in them.
//!
//! A seed is known by its *position*, which is its number in the search. The first generations vary each new seed. The later, *aimed*
//! ones vary all seeds, the nearest first, for as long as a changed line has not been reached.

mod conditions;
pub(crate) mod inputs;
mod variations;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use self::variations::{SourceWords, Variation};
use super::space::SearchSpace;
use crate::execution::discovery::AgentUnderTest;
use crate::model::call_detail::{AddressForm, CallDetail};
use crate::model::case::{Action, Case};
use crate::model::case_runs::{PlayedCase, RunClock};
use crate::model::change::CaseChange;
use crate::model::plain_case::RunLikeness;
use crate::model::run::AgentExit;
use crate::model::run_text::WAIT_TOLERANCE;
use crate::model::source::{AgentSources, Point, RunTrace, Statement};
use fencelab_base::fnv;

/// The number of cases in each generation, for all devices of an agent together.
const GENERATIONS: [usize; 2] = [240, 60];
/// The same for the further generations that are played while changed lines have not been reached.
const AIMED_GENERATIONS: [usize; 3] = [400, 300, 300];
/// The size below which the share of one device does not fall.
const MIN_SHARE: usize = 20;
/// The number of seeds that get each guessed plug or option, which can show only a crash or a leak.
const GUESS_ROUNDS: usize = 3;
/// The most cases with a longer wait that are played again with other timeouts.
const SLOWER_CASES: usize = 20;

/// How many follow-ups are played.
#[derive(Clone, Copy)]
pub(super) enum FollowUpExtent {
    All,
    /// A part of each generation. An aimed one follows another only if that has reached a changed line.
    WhileGaining,
    /// A third of the first generations, and no aimed ones.
    Few,
}

/// A case that was the first to reach something.
struct Seed {
    case: Case,
    trace: Arc<RunTrace>,
    /// The words in the answers of the device, in their order.
    answered: Vec<String>,
    exchanges: u32,
}

impl Seed {
    /// Returns the smallest number of lines between a statement that it has reached and a goal in the same function.
    fn distance_to(&self, goals: &[&Statement], sources: &AgentSources) -> u32 {
        let mut distance = u32::MAX;
        for reached in self.trace.points().iter().filter_map(|point| sources.statement(*point)) {
            for goal in goals.iter().filter(|goal| goal.function == reached.function) {
                distance = distance.min(goal.line.abs_diff(reached.line));
            }
        }
        distance
    }
}

/// A variation of one seed. Candidates are played in the order of their first three fields.
struct Candidate {
    /// It grows with the number of seeds that get the same variation before this one.
    round: usize,
    /// A checksum of the name of the variation, which mixes the variations of one round.
    checksum: u64,
    /// The position of the seed.
    position: u64,
    variation: Variation,
}

/// The state of the follow-ups of one agent on one device.
pub(super) struct FollowUps {
    subject: Arc<AgentUnderTest>,
    /// The earliest case that has reached each point, by its position.
    first_position: BTreeMap<Point, u64>,
    seeds: BTreeMap<u64, Seed>,
    /// The points that the earlier version has reached.
    reached_earlier: BTreeSet<Point>,
    /// The cases that both versions have failed, by their position.
    failed_alike: BTreeMap<u64, Case>,
    /// The cases in which the tested version ended sooner, and neither found the device, by their position.
    without_contact: BTreeMap<u64, Case>,
    /// The cases in which the tested version took longer than the earlier one, with its time, by their position.
    slower: BTreeMap<u64, (Case, Duration)>,
    /// The variations that have been handed out, each with the position of its seed.
    tried: BTreeSet<(u64, String)>,
    /// The position from which seeds have not been varied.
    new_from: u64,
    generation: usize,
    /// The number of devices that share the cases.
    pub(super) devices: usize,
}

impl FollowUps {
    /// Returns `None` if nothing can follow, because the agent has neither known lines nor an earlier version.
    pub(super) fn new(subject: &Arc<AgentUnderTest>) -> Option<Self> {
        if subject.followed().is_none() && subject.earlier.is_none() {
            return None;
        }
        Some(FollowUps {
            subject: Arc::clone(subject),
            first_position: BTreeMap::new(),
            seeds: BTreeMap::new(),
            reached_earlier: BTreeSet::new(),
            failed_alike: BTreeMap::new(),
            without_contact: BTreeMap::new(),
            slower: BTreeMap::new(),
            tried: BTreeSet::new(),
            new_from: 0,
            generation: 0,
            devices: 1,
        })
    }

    /// Returns how many cases the generations that have not begun may have, apart from those for changed lines.
    pub(super) fn pending(&self) -> usize {
        GENERATIONS.iter().skip(self.generation).map(|size| (size / self.devices).max(MIN_SHARE)).sum()
    }

    /// Notes a case of the set. Returns whether it is the first to reach a point, as far as is known by now.
    pub(super) fn observe(&mut self, position: u64, case: &Case, played: &PlayedCase) -> bool {
        if let Some(earlier) = played.earlier.as_ref().map(|earlier| &earlier.played.run) {
            if case.faults.is_empty() && !played.run.exit.is_success() && played.run.exit == earlier.exit {
                self.failed_alike.insert(position, case.clone());
            }
            // Waits are compared only in virtual time, and not if the lab has ended the run.
            let has_exact_time =
                !matches!(played.clock, RunClock::Real(_)) && played.run.exit != AgentExit::Killed;
            let is_fixed_case = self.generation == 0;
            if is_fixed_case && has_exact_time && played.run.took() >= earlier.took() + WAIT_TOLERANCE {
                self.slower.insert(position, (case.clone(), played.run.took()));
            }
            let has_contact = played.run.made_contact || earlier.made_contact;
            if is_fixed_case
                && has_exact_time
                && !has_contact
                && case.faults.is_empty()
                && played.run.took() + WAIT_TOLERANCE <= earlier.took()
            {
                self.without_contact.insert(position, case.clone());
            }
            self.reached_earlier.extend(earlier.trace().into_iter().flat_map(RunTrace::points));
        }
        let Some(trace) = played.run.process.as_ref().and_then(|process| process.trace.clone()) else {
            return false;
        };
        let mut is_first = false;
        for point in trace.points() {
            let first_position = self.first_position.entry(*point).or_insert(position);
            *first_position = position.min(*first_position);
            is_first |= *first_position == position;
        }
        if is_first {
            let exchanges = played.run.requests.last().map_or(0, |request| request.exchange);
            let answered = variations::answered_words(&played.run);
            let mut case = case.clone();
            if has_unsuitable_choice(played) {
                case.details.insert(CallDetail::Guessed);
            }
            self.seeds.insert(position, Seed { case, trace, answered, exchanges });
        }
        is_first
    }

    /// Returns the cases of the next generation, or `None` after the last.
    pub(super) fn next_generation(
        &mut self,
        space: &SearchSpace,
        extent: FollowUpExtent,
    ) -> Option<Vec<Case>> {
        // Cases end in any order, so an earlier case may since have reached all points of a seed. Such a seed is dropped.
        let firsts: BTreeSet<u64> = self.first_position.values().copied().collect();
        self.seeds.retain(|position, _| firsts.contains(position));
        let is_aimed = self.generation >= GENERATIONS.len();
        let size = *GENERATIONS.iter().chain(&AIMED_GENERATIONS).nth(self.generation)?;
        let divisor = match (extent, is_aimed) {
            (FollowUpExtent::All, _) => 1,
            (FollowUpExtent::WhileGaining, false) => 2,
            (FollowUpExtent::Few, false) => 3,
            (FollowUpExtent::WhileGaining, true)
                if self.generation == GENERATIONS.len() || self.has_gained() =>
            {
                4
            }
            (_, true) => return None,
        };
        let size = (size / self.devices).max(MIN_SHARE) / divisor;
        self.generation += 1;
        let seeds = if is_aimed {
            self.seeds_near_change()
        } else {
            Vec::from_iter(self.seeds.range(self.new_from..).map(|(position, _)| *position))
        };
        if is_aimed && seeds.is_empty() {
            return None;
        }
        self.new_from = firsts.last().map_or(0, |last| last + 1);
        // A case that both versions have failed is also played with each of its options and details alone.
        let failed = std::mem::take(&mut self.failed_alike);
        let mut cases: Vec<Case> = failed.values().flat_map(|case| variations::parts(space, case)).collect();
        for (case, took) in std::mem::take(&mut self.slower).values().take(SLOWER_CASES) {
            cases.extend(variations::raised_timeouts(space, &self.subject.metadata, case, *took));
        }
        // An agent that ignores the option for the port may take it from the address.
        for mut case in std::mem::take(&mut self.without_contact).into_values().take(SLOWER_CASES) {
            case.details.insert(CallDetail::Address(AddressForm::WithPort));
            cases.push(case);
        }
        if self.generation == 1 {
            cases.splice(..0, inputs::cases(space, &self.subject));
        }
        cases.extend(self.vary(space, &seeds, is_aimed, size));
        Some(cases)
    }

    /// Returns whether the last generation was the first to reach a part of the change.
    fn has_gained(&self) -> bool {
        let Some(change) = self.subject.followed().and_then(|agent| agent.change.as_ref()) else {
            return false;
        };
        change.goals().filter_map(|goal| self.first_position.get(&goal)).any(|first| *first >= self.new_from)
    }

    /// Returns the seeds from which an unreached line of the change may be reached, the nearest first. None if all were reached.
    fn seeds_near_change(&self) -> Vec<u64> {
        let Some(agent) = self.subject.followed() else { return Vec::new() };
        let Some(change) = &agent.change else { return Vec::new() };
        let sources = &agent.sources;
        let earlier = self
            .subject
            .earlier
            .as_ref()
            .and_then(|earlier| earlier.followed())
            .map(|earlier| &earlier.sources);
        let unreached = change.goals().filter(|point| {
            !self.first_position.contains_key(point) && !self.reached_earlier.contains(point)
        });
        let goals: Vec<&Statement> = unreached
            .filter_map(|point| sources.statement(point).or_else(|| earlier?.statement(point)))
            .collect();
        if goals.is_empty() {
            return Vec::new();
        }
        let mut seeds = Vec::from_iter(self.seeds.keys().copied());
        seeds.sort_by_cached_key(|position| self.seeds[position].distance_to(&goals, sources));
        seeds
    }

    /// Returns up to `size` variations of these seeds. Each variation is tried once for switching and once for listing, before any is
    /// tried again.
    fn vary(&mut self, space: &SearchSpace, seeds: &[u64], is_aimed: bool, size: usize) -> Vec<Case> {
        let Some(agent) = self.subject.followed() else { return Vec::new() };
        let words = SourceWords::new(agent, &self.subject.metadata);

        // Group the untried variations by their name, and by whether the seed lists plugs.
        let mut by_name: BTreeMap<(String, bool), Vec<(u64, Variation)>> = BTreeMap::new();
        for position in seeds {
            let seed = &self.seeds[position];
            let is_listing = matches!(seed.case.action, Action::List | Action::ListStatus | Action::Monitor);
            for variation in variations::list(space, &words, seed, is_aimed) {
                if !self.tried.contains(&(*position, variation.name.clone())) {
                    by_name
                        .entry((variation.name.clone(), is_listing))
                        .or_default()
                        .push((*position, variation));
                }
            }
        }

        let mut candidates = Vec::new();
        for ((name, _), mut uses) in by_name {
            let checksum = fnv::hash_words([name.as_str()]) >> 32;
            // After the first seed, each variation goes on with another one, so that all seeds get their share.
            if !is_aimed
                && let Some(rest) = uses.get_mut(1..)
                && !rest.is_empty()
            {
                rest.rotate_left(usize::try_from(checksum).unwrap_or_default() % rest.len());
            }
            for (index, (position, variation)) in uses.into_iter().enumerate() {
                // A variation that the changed lines suggest comes first, and gets eight seeds in each round.
                let round = if variation.is_about_change { index / 8 } else { index + 1 };
                candidates.push(Candidate { round, checksum, position, variation });
            }
        }
        candidates.sort_by_key(|candidate| (candidate.round, candidate.checksum, candidate.position));

        candidates.truncate(size);
        if !space.is_exhaustive && !is_aimed {
            let guess = CaseChange::Detail(CallDetail::Guessed);
            candidates.retain(|it| it.round <= GUESS_ROUNDS || !it.variation.changes.contains(&guess));
        }

        let chosen = candidates.into_iter().map(|Candidate { position, variation, .. }| {
            self.tried.insert((position, variation.name));
            let mut case = self.seeds[&position].case.clone();
            for change in &variation.changes {
                change.apply(&mut case);
            }
            space.normalize(&mut case);
            case
        });
        chosen.collect()
    }
}

/// Returns whether an option has a value that is meant for another device, such as another operating system of the host.
/// The agent may then fail, also in the variations of the case.
fn has_unsuitable_choice(played: &PlayedCase) -> bool {
    played.plain.as_deref().is_some_and(|plain| {
        plain.form.likeness == RunLikeness::MayFail && plain.played.run.exit != played.run.exit
    })
}
