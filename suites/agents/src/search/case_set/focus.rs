//! Chooses the cases of a comparison by what reaches the change. See suites/agents/README.md.
//!
//! The set has each *variation*, such as a fault or an option, with several starts. A variation is first
//! played only with the starts whose healthy runs came nearest to the change. These cases are its *probes*.
//! Its other starts follow if a probe shows something about the change that the healthy run did not.
//!
//! The cases come in batches, each of which begins when the last has ended, so timing decides nothing.

mod approach;
mod reach;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use fencelab_devices::Power;

use self::approach::Approach;
use self::reach::{ChangeReach, Sign};
use super::{PlugChoice, SetEntry, has_same_start};
use crate::model::case::{Action, Case};
use crate::model::case_runs::PlayedCase;
use crate::model::coverage::SetPart;
use crate::model::source::{Point, RunTrace};
use crate::model::verdict::Breach;
use crate::search::follow_up::FollowUpExtent;
use crate::search::pair::TestPair;

/// The number of probes in a batch.
const BATCH: usize = 64;
/// The number of variations with the same signs that get their other starts.
const ALIKE_VARIATIONS: usize = 2;

/// A case that has been played.
struct Observation {
    case: Case,
    trace: RunTrace,
    signs: BTreeSet<Sign>,
    is_idle: bool,
}

/// A start, with what its healthy run has shown.
struct Start {
    healthy: Observation,
    /// How near it came to each goal, or `None` if another start came nearer by a call.
    approaches: Vec<Option<Approach>>,
}

impl Start {
    fn is_near(&self) -> bool {
        self.approaches.iter().any(Option::is_some)
    }
}

/// The choice of cases for one agent on one device.
pub(in crate::search) struct ChangeFocus {
    reach: ChangeReach,
    /// Whether a changed line that is not reached fails the run.
    is_strict: bool,
    is_twin: bool,
    /// Whether either version has contacted the device in any case.
    made_contact: bool,
    /// The most revealing one comes first.
    starts: Vec<Start>,
    unreached: BTreeSet<Point>,
    probes: VecDeque<SetEntry>,
    /// The other cases, by their variation.
    held_back: BTreeMap<String, Vec<SetEntry>>,
    /// The cases of this batch as they were handed out, each with its entry.
    begun: Vec<(Case, SetEntry)>,
    /// Those that have been played, by their position.
    observed: BTreeMap<u64, Observation>,
    /// How often these signs were seen. Differences between the versions are counted for each kind of case.
    seen: BTreeMap<(Vec<Sign>, Option<String>), usize>,
}

impl ChangeFocus {
    /// Returns `None` if the change is not fully known, so that any case may reach it.
    pub(in crate::search) fn new(pair: &TestPair, is_strict: bool) -> Option<Self> {
        let reach = ChangeReach::new(&pair.subject)?;
        Some(ChangeFocus {
            is_strict,
            is_twin: pair.is_twin,
            made_contact: false,
            unreached: reach.required_points(),
            reach,
            starts: Vec::new(),
            probes: VecDeque::new(),
            held_back: BTreeMap::new(),
            begun: Vec::new(),
            observed: BTreeMap::new(),
            seen: BTreeMap::new(),
        })
    }

    /// Notes that an entry is handed out as this case.
    pub(super) fn begin(&mut self, case: &Case, entry: SetEntry) {
        self.begun.push((case.clone(), entry));
    }

    /// Notes what a case of the set has shown.
    pub(in crate::search) fn observe(
        &mut self,
        position: u64,
        case: &Case,
        played: &PlayedCase,
        breaches: &[Breach],
    ) {
        let trace = played.run.trace().cloned().unwrap_or_default();
        let earlier = played.earlier.as_ref().and_then(|earlier| earlier.played.run.trace());
        self.unreached
            .retain(|point| !trace.reaches(*point) && !earlier.is_some_and(|it| it.reaches(*point)));

        self.made_contact |=
            played.run.made_contact || played.earlier.as_ref().is_some_and(|it| it.played.run.made_contact);

        let (signs, is_idle) = (self.reach.signs(played, breaches), !played.run.idle_faults.is_empty());
        self.observed.insert(position, Observation { case: case.clone(), trace, signs, is_idle });
    }

    /// Takes over the cases that follow the healthy ones, which must have ended, and chooses the probes.
    pub(super) fn choose_probes(&mut self, entries: Vec<SetEntry>) {
        self.measure_starts();

        let mut chosen = BTreeSet::new();
        let mut variations: BTreeMap<String, Vec<(usize, usize)>> = BTreeMap::new();
        let mut kinds = BTreeSet::new();
        for (index, entry) in entries.iter().enumerate() {
            if self.is_pointless(entry) {
                continue;
            }
            let Some(start) = self.start_of(&entry.case) else {
                chosen.insert(index);
                continue;
            };
            variations.entry(variation(entry)).or_default().push((start, index));

            // The source cannot show every way to the change, so fencing always meets each kind.
            let fences = start == 0 || entry.case.uses_cycle();
            let is_sample = fences && kinds.insert((start, &entry.kind));
            // Firmware often differs in one action only.
            let is_firmware = entry.part == SetPart::Variants && self.starts[start].is_near();
            if (is_sample || is_firmware) && self.depends_on_answers() {
                chosen.insert(index);
            }
        }

        for mut cases in variations.into_values() {
            cases.sort_unstable();
            let (_, first) = cases[0];
            let starts = Vec::from_iter(cases.iter().map(|(start, _)| *start));
            let nearest = self.nearest_starts(&starts, &entries[first]);
            chosen.extend(cases.iter().filter(|(start, _)| nearest.contains(start)).map(|(_, index)| index));
        }

        for (index, entry) in entries.into_iter().enumerate() {
            if chosen.contains(&index) {
                self.probes.push_back(entry);
            } else {
                self.held_back.entry(variation(&entry)).or_default().push(entry);
            }
        }
        self.sort_probes();
    }

    /// Returns whether the agent cannot notice what is unusual in a case, or meets it on another device.
    fn is_pointless(&self, entry: &SetEntry) -> bool {
        let is_on_each_device = !entry.is_shared && matches!(entry.part, SetPart::Faults | SetPart::Silences);
        // A line that no healthy run reaches may handle an error of just this device.
        (self.is_twin && self.unreached.is_empty() && is_on_each_device)
            || (!self.made_contact && !matches!(entry.part, SetPart::Options | SetPart::Variants))
    }

    /// Puts the near starts first. Each meets every kind once before any twice, and the parts take turns.
    fn sort_probes(&mut self) {
        let mut rounds: BTreeMap<_, usize> = BTreeMap::new();
        let mut turns: BTreeMap<_, usize> = BTreeMap::new();
        let mut keyed = Vec::new();
        for probe in std::mem::take(&mut self.probes) {
            let start = self.start_of(&probe.case);
            let round = rounds.entry((start, probe.kind.clone())).or_default();
            *round += 1;
            let turn = turns.entry((start, *round, probe.part)).or_default();
            *turn += 1;

            let is_far = !start.is_some_and(|start| self.starts[start].is_near());
            keyed.push(((is_far, *round, *turn), probe));
        }
        keyed.sort_by_key(|(key, _)| *key);
        self.probes = keyed.into_iter().map(|(_, probe)| probe).collect();
    }

    /// Returns the cases that the last batch has asked for, and the next probes. It is empty at the end.
    pub(super) fn next_batch(&mut self) -> Vec<SetEntry> {
        let begun = std::mem::take(&mut self.begun);
        let mut batch = Vec::new();
        for observation in std::mem::take(&mut self.observed).into_values() {
            for (_, entry) in begun.iter().filter(|(case, _)| *case == observation.case) {
                batch.extend(self.release(entry, &observation));
            }
        }

        batch.extend(self.probes.drain(..BATCH.min(self.probes.len())));
        batch
    }

    /// Returns the number of probes that are in no batch yet.
    pub(super) fn pending(&self) -> usize {
        self.probes.len()
    }

    /// Returns the number of cases that nothing has asked for.
    pub(super) fn spared(&self) -> usize {
        self.held_back.values().map(Vec::len).sum()
    }

    /// Returns how many follow-ups are needed, if any.
    pub(super) fn follow_up_extent(&self) -> Option<FollowUpExtent> {
        let has_unreached = !self.unreached.is_empty();
        if has_unreached && self.is_strict {
            return Some(FollowUpExtent::All);
        }
        if has_unreached && self.made_contact && self.depends_on_answers() {
            return Some(FollowUpExtent::WhileGaining);
        }
        // An option may have led to the change, and only follow-ups add faults to it.
        (has_unreached || self.depends_on_answers() || !self.seen.is_empty()).then_some(FollowUpExtent::Few)
    }

    fn measure_starts(&mut self) {
        self.begun.clear();
        let observed = std::mem::take(&mut self.observed).into_values();
        let (offline, healthy): (Vec<_>, Vec<_>) =
            observed.partition(|it| it.case.action == Action::Metadata);
        let offline = offline.into_iter().next().map(|it| it.trace).unwrap_or_default();

        let all = Vec::from_iter(healthy.iter().map(|it| self.reach.approaches(&it.trace, &offline)));
        let goals = 0..all.first().map_or(0, Vec::len);
        let fewest_calls = Vec::from_iter(goals.map(|goal| all.iter().map(|it| it[goal].calls).min()));

        // A start without a trace stays unknown, and so gets all its cases.
        for (healthy, approaches) in healthy.into_iter().zip(all).filter(|(it, _)| it.trace.last.is_some()) {
            let approaches = approaches.into_iter().zip(&fewest_calls);
            let approaches =
                approaches.map(|(it, fewest)| (Some(it.calls) == *fewest).then_some(it)).collect();
            self.starts.push(Start { healthy, approaches });
        }
    }

    fn start_of(&self, case: &Case) -> Option<usize> {
        self.starts.iter().position(|start| has_same_start(&start.healthy.case, case))
    }

    /// Returns whether an answer of the device may lead to the change, or decide what it does.
    fn depends_on_answers(&self) -> bool {
        let mut approaches = self.starts.iter().flat_map(|start| &start.approaches).flatten();
        self.starts.is_empty() || approaches.any(|approach| !approach.needs_other_call)
    }

    /// Returns the first few of these starts that together come as near to each goal as all of them.
    fn nearest_starts(&self, starts: &[usize], entry: &SetEntry) -> BTreeSet<usize> {
        let mut nearest = BTreeSet::new();
        for goal in 0..self.starts.first().map_or(0, |start| start.approaches.len()) {
            let approaches = starts
                .iter()
                .filter_map(|start| Some((*start, self.starts[*start].approaches.get(goal)?.as_ref()?)))
                .filter(|(_, approach)| !approach.needs_other_call || changes_call(entry));
            let fewest = approaches.clone().map(|(_, approach)| approach.statements).min();

            let mut covered = BTreeSet::new();
            for (start, approach) in approaches.filter(|(_, it)| Some(it.statements) == fewest) {
                if !approach.turns.is_subset(&covered) {
                    covered.extend(&approach.turns);
                    nearest.insert(start);
                }
            }
        }
        nearest
    }

    /// Returns the other cases of a probe's variation, if the probe gives a reason to play them.
    fn release(&mut self, probe: &SetEntry, observation: &Observation) -> Vec<SetEntry> {
        let Some(start) = self.start_of(&probe.case) else { return Vec::new() };
        let is_near = self.starts[start].is_near();
        // A fault that never acted may be meant for a request of another action.
        if !(self.is_news(start, probe, observation) || observation.is_idle && is_near) {
            return Vec::new();
        }

        let key = variation(probe);
        let others = self.held_back.remove(&key).unwrap_or_default().into_iter();
        let (released, kept) = others.partition(|other| {
            !is_near || self.start_of(&other.case).is_none_or(|start| self.starts[start].is_near())
        });
        self.held_back.insert(key, kept);
        released
    }

    fn is_news(&mut self, start: usize, probe: &SetEntry, observation: &Observation) -> bool {
        // The other starts show how grave a failure is, and whether it is the price of a fix.
        if observation.signs.iter().any(|sign| matches!(sign, Sign::Breach(_, class) if class.is_failure())) {
            return true;
        }

        let signs = Vec::from_iter(observation.signs.difference(&self.starts[start].healthy.signs).copied());
        if signs.is_empty() {
            return false;
        }

        let differs = signs.iter().any(|sign| !matches!(sign, Sign::Reaches(_)));
        let count = self.seen.entry((signs, differs.then(|| probe.kind.clone()))).or_default();
        *count += 1;
        *count <= ALIKE_VARIATIONS
    }
}

/// Returns what a case has in common with the same case from another start.
fn variation(entry: &SetEntry) -> String {
    let mut case = Case { action: Action::Off, power: Power::On, ..entry.case.clone() };
    case.options.remove("method");
    format!("{} {:?} {case:?}", entry.kind, entry.plug)
}

/// Returns whether the agent may get other options or plugs than in a healthy run.
fn changes_call(entry: &SetEntry) -> bool {
    match entry.part {
        SetPart::Faults | SetPart::States | SetPart::Silences => false,
        SetPart::Shapes => {
            entry.case.shape.is_empty() || entry.case.by_name && !matches!(entry.plug, Some(PlugChoice::Last))
        }
        SetPart::Variants => entry.case.variation().variant.is_some(),
        SetPart::Healthy | SetPart::Options | SetPart::FollowUps => true,
    }
}
