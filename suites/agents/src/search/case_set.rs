//! The complete set: the cases that every run of an agent on a device plays first. docs/reference/search.md defines it.
//!
//! It depends only on the agent's metadata, the device's description, the number of exchanges in the healthy runs, and the lines that
//! its cases reach.
//!
//! The cases come in rounds, the first of each kind before the second of any, so that `--cases N` meets every kind early.
//!
//! A *start* is an action with the initial state of its plug. A *silence* is a case in which the answer to one exchange is dropped.
//! The healthy cases come first, then the rounds, then the silences, and last the follow-ups.

mod builder;
mod focus;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use fencelab_devices::fault::{Fault, FaultKind};
use fencelab_devices::{DeviceSpec, Power};

use self::builder::SetBuilder;
pub(super) use self::focus::ChangeFocus;
use super::defaults::default_plug;
use super::follow_up::{FollowUpExtent, FollowUps};
use super::sequence::{CaseTier, NextCase, PlannedCase};
use super::single_faults;
use super::space::SearchSpace;
use crate::check;
use crate::execution::substitutes::DeviceSubstitutes;
use crate::model::case::{Action, Case};
use crate::model::case_runs::RequiredRuns;
use crate::model::change::CaseChange;
use crate::model::coverage::SetPart;
use crate::model::directed_case::DirectedCase;
use crate::model::property::Property;

/// The number of starts, from the most revealing one, that get every value of each fault.
const THOROUGH_STARTS: usize = 2;

/// A case of the set.
#[derive(Clone, Debug)]
struct SetEntry {
    part: SetPart,
    /// What it tries, in words that do not depend on the device, such as the name of a fault.
    kind: String,
    /// Whether one of an agent's devices can play this kind for all of them.
    is_shared: bool,
    case: Case,
    /// It is chosen when the case is handed out, because loading all shapes of a device takes long.
    plug: Option<PlugChoice>,
    needs: RequiredRuns,
}

impl SetEntry {
    fn plain(part: SetPart, case: Case) -> Self {
        SetEntry { part, kind: String::new(), is_shared: false, case, plug: None, needs: RequiredRuns::Once }
    }
}

/// The plug to ask for on a device of another shape.
#[derive(Clone, Copy, Debug)]
enum PlugChoice {
    /// The usual one, or the one in its place.
    Usual,
    /// The last one, whose name is the longest.
    Last,
}

/// An action from an initial state, with the options that choose how the agent carries it out.
struct SetStart {
    action: Action,
    power: Power,
    method: Option<CaseChange>,
}

/// A healthy case that is played again with a silence at its exchanges.
struct HealthyDialogue {
    case: Case,
    /// Whether all exchanges get one, or only the first two and the last of each kind of request.
    has_all: bool,
    /// The numbers of those exchanges, once it has been played.
    exchanges: Option<Vec<u32>>,
}

impl HealthyDialogue {
    /// Returns the number of its silences. Without its healthy run it counts one, so the set stays incomplete.
    fn silences(&self) -> u64 {
        self.exchanges.as_ref().map_or(1, |exchanges| exchanges.len() as u64)
    }
}

/// The cases of the set that have not been handed out.
pub(super) struct CaseSet {
    entries: VecDeque<SetEntry>,
    /// The healthy cases whose exchanges get a silence each.
    dialogues: Vec<HealthyDialogue>,
    property: Option<Property>,
    /// The number of cases of each part that have not been judged.
    left: BTreeMap<SetPart, u64>,
    size: u64,
    /// The number of cases that other devices play.
    pub(super) shared: u64,
    /// The source of the cases after all others, until it has none left.
    pub(super) follow_ups: Option<FollowUps>,
    /// In a comparison, it chooses among the cases after the healthy ones.
    pub(super) focus: Option<ChangeFocus>,
    /// The healthy cases in which the agent has failed.
    failed: Vec<Case>,
    /// Whether the cases after the healthy ones have begun.
    is_past_healthy: bool,
}

impl CaseSet {
    pub(super) fn new(space: &SearchSpace, property: Option<Property>) -> Self {
        let mut builder = SetBuilder { space, property, starts: set_starts(space), entries: Vec::new() };
        builder.add_healthy();
        let healthy = std::mem::take(&mut builder.entries);
        builder.add_variations();
        let has_silences = space.singles.iter().any(|(_, fault)| fault.kind == FaultKind::Drop);
        let mut dialogues = Vec::new();
        if has_silences {
            dialogues.extend(builder.starts.iter().enumerate().map(|(index, start)| HealthyDialogue {
                case: builder.case(start, &[]),
                has_all: space.is_exhaustive
                    || index < THOROUGH_STARTS
                    || (space.is_stream && !is_read_only(start.action)),
                exchanges: None,
            }));
        }
        let entries = healthy.into_iter().chain(in_rounds(builder.entries, property, space)).collect();
        let mut set = CaseSet {
            entries,
            dialogues,
            property,
            left: BTreeMap::new(),
            size: 0,
            shared: 0,
            follow_ups: None,
            focus: None,
            failed: Vec::new(),
            is_past_healthy: false,
        };
        set.count();
        set
    }

    /// Lets a change choose the cases. Those that it `asks_for` come right after the healthy ones.
    pub(super) fn focus_on(&mut self, focus: ChangeFocus, space: &SearchSpace, asks_for: Vec<Case>) {
        // This run shows which conditions the agent decides without a device.
        let metadata = Case { action: Action::Metadata, ..space.base_case() };
        self.entries.push_front(SetEntry::plain(SetPart::Healthy, metadata));
        self.entries.extend(asks_for.into_iter().map(|case| SetEntry::plain(SetPart::FollowUps, case)));
        self.focus = Some(focus);
        self.count();
    }

    /// Returns the number of cases that the focus has left out.
    pub(super) fn spared(&self) -> u64 {
        self.focus.as_ref().map_or(0, ChangeFocus::spared) as u64
    }

    fn count(&mut self) {
        self.left.clear();
        for entry in &self.entries {
            *self.left.entry(entry.part).or_default() += 1;
        }
        self.size = self.entries.len() as u64;
    }

    /// Returns the kinds that it can share with other devices of its agent.
    pub(super) fn shared_kinds(&self) -> BTreeSet<String> {
        self.entries.iter().filter(|entry| entry.is_shared).map(|entry| entry.kind.clone()).collect()
    }

    /// Leaves these kinds to other devices.
    pub(super) fn leave_out(&mut self, kinds: &BTreeSet<String>) {
        let before = self.size;
        self.entries.retain(|entry| !(entry.is_shared && kinds.contains(&entry.kind)));
        self.count();
        self.shared += before - self.size;
    }

    /// Returns its size. It grows when the healthy runs have shown their exchanges, and shrinks by the cases that turn out impossible.
    pub(super) fn size(&self) -> u64 {
        self.size + self.focus.as_ref().map_or(0, ChangeFocus::pending) as u64
    }

    /// Estimates its final size, with the silences and follow-ups that are added last.
    pub(super) fn expected_size(&self) -> u64 {
        let silences: u64 = self.dialogues.iter().map(HealthyDialogue::silences).sum();
        self.size() + silences + self.follow_ups.as_ref().map_or(0, FollowUps::pending) as u64
    }

    /// Returns whether cases are still to be handed out.
    pub(super) fn has_more(&self) -> bool {
        !self.entries.is_empty() || !self.dialogues.is_empty() || self.follow_ups.is_some()
    }

    /// Returns whether healthy cases are still to be handed out.
    pub(super) fn has_healthy(&self) -> bool {
        self.entries.front().is_some_and(|entry| entry.part == SetPart::Healthy)
    }

    /// Notes that the agent has failed in a healthy case, so that this start is hardly varied.
    pub(super) fn mark_failed(&mut self, healthy: &Case) {
        if self.property.is_none() {
            self.failed.push(healthy.clone());
        }
    }

    /// Returns the actions that get fewer cases, because they fail on the healthy device.
    pub(super) fn failed_actions(&self) -> BTreeSet<Action> {
        self.failed.iter().map(|case| case.action).collect()
    }

    /// Leaves one case of each kind to the starts that have failed. A fault or an option may still turn their
    /// failure into a lie, but its further values and places would mostly repeat that failure.
    fn thin_out_failed(&mut self) {
        let mut seen = BTreeSet::new();
        for entry in std::mem::take(&mut self.entries) {
            let start = self.failed.iter().position(|failed| has_same_start(failed, &entry.case));
            if start.is_none_or(|start| seen.insert((start, entry.kind.clone()))) {
                self.entries.push_back(entry);
            } else {
                self.take_back(entry.part);
            }
        }
    }

    /// Returns the parts of which cases have not been judged.
    pub(super) fn missing(&self) -> BTreeSet<SetPart> {
        let parts = self.left.iter().filter(|(_, left)| **left > 0).map(|(part, _)| *part);
        let mut parts: BTreeSet<SetPart> = parts.collect();
        if !self.dialogues.is_empty() {
            parts.insert(SetPart::Silences);
        }
        if self.follow_ups.is_some() {
            parts.insert(SetPart::FollowUps);
        }
        parts
    }

    /// Returns the next case. `is_running` says whether earlier ones have not ended.
    ///
    /// The silences and the follow-ups are added only when the list is empty, and wait for the cases that they depend on. The caller
    /// reports back on each case by `mark_judged` or `take_back`. A case without such a report stays missing.
    pub(super) fn next(
        &mut self,
        space: &SearchSpace,
        substitutes: &DeviceSubstitutes,
        is_running: bool,
    ) -> NextCase {
        if !self.is_past_healthy && !self.has_healthy() {
            if is_running {
                return NextCase::Wait;
            }
            self.is_past_healthy = true;
            self.thin_out_failed();
            self.hand_over_to_focus();
        }
        if self.entries.is_empty() {
            self.add_silences();
        }
        while self.entries.is_empty() && self.follow_ups.is_some() {
            if is_running {
                return NextCase::Wait;
            }
            match self.focus.as_mut().map(ChangeFocus::next_batch) {
                Some(batch) if !batch.is_empty() => self.append(batch),
                _ => self.add_follow_ups(space),
            }
        }
        let Some(entry) = self.entries.pop_front() else { return NextCase::Done };
        let SetEntry { part, plug, needs, .. } = entry;
        let mut case = entry.case.clone();
        if let Some(choice) = plug
            && let Some(spec) = substitutes.for_case(&case)
        {
            choose_plug(&mut case, choice, &spec);
            space.normalize(&mut case);
        }
        if let Some(focus) = &mut self.focus {
            focus.begin(&case, entry);
        }
        NextCase::Case(Box::new(PlannedCase {
            number: PlannedCase::OUTSIDE,
            case,
            needs,
            tier: CaseTier::Set(part),
        }))
    }

    /// Notes that a case has been judged. `places` are its notable exchanges in order, if it was healthy.
    pub(super) fn mark_judged(&mut self, part: SetPart, case: &Case, places: Option<&[u32]>) {
        self.left.entry(part).and_modify(|left| *left = left.saturating_sub(1));

        let Some(places) = places else { return };
        let last = places.last().copied().unwrap_or(0);
        for dialogue in self.dialogues.iter_mut().filter(|dialogue| dialogue.case == *case) {
            dialogue.exchanges = Some(if dialogue.has_all { (1..=last).collect() } else { places.to_vec() });
        }
    }

    /// Takes back a case that the device cannot take, or that equals an earlier one.
    pub(super) fn take_back(&mut self, part: SetPart) {
        self.left.entry(part).and_modify(|left| *left = left.saturating_sub(1));
        self.size = self.size.saturating_sub(1);
    }

    fn hand_over_to_focus(&mut self) {
        let Some(mut focus) = self.focus.take() else { return };
        self.add_silences();

        let (asked_for, others): (Vec<_>, Vec<_>) =
            self.entries.drain(..).partition(|entry| entry.part == SetPart::FollowUps);
        self.entries = asked_for.into();
        for entry in &others {
            self.take_back(entry.part);
        }
        focus.choose_probes(others);
        self.focus = Some(focus);
    }

    fn append(&mut self, entries: impl IntoIterator<Item = SetEntry>) {
        for entry in entries {
            *self.left.entry(entry.part).or_default() += 1;
            self.size += 1;
            self.entries.push_back(entry);
        }
    }

    fn add_follow_ups(&mut self, space: &SearchSpace) {
        let extent = self.focus.as_ref().map_or(Some(FollowUpExtent::All), ChangeFocus::follow_up_extent);
        let Some(mut cases) =
            self.follow_ups.as_mut().and_then(|follow_ups| follow_ups.next_generation(space, extent?))
        else {
            self.follow_ups = None;
            return;
        };
        cases.retain(|case| !self.failed.iter().any(|failed| has_same_start(failed, case)));
        self.append(cases.into_iter().map(|case| SetEntry::plain(SetPart::FollowUps, case)));
    }

    fn add_silences(&mut self) {
        for dialogue in std::mem::take(&mut self.dialogues) {
            let count = dialogue.silences();
            *self.left.entry(SetPart::Silences).or_default() += count;
            self.size += count;
            for exchange in dialogue.exchanges.unwrap_or_default() {
                let faults = vec![single_faults::at_exchange(&Fault::new(FaultKind::Drop), exchange)];
                let case = Case { faults, ..dialogue.case.clone() };
                let needs = self
                    .property
                    .map_or(RequiredRuns::Once, |property| check::required_runs(property, &case));
                let (part, kind) = (SetPart::Silences, String::new());
                self.entries.push_back(SetEntry { part, kind, is_shared: false, case, plug: None, needs });
            }
        }
    }
}

/// Lists the cases of the set without playing any. So it has silences only at the first exchanges.
pub(crate) fn list_cases(space: &SearchSpace, spec: &Arc<DeviceSpec>) -> Vec<Case> {
    const EXCHANGES: u32 = 8;
    let substitutes = DeviceSubstitutes::new(Arc::clone(spec));
    let mut set = CaseSet::new(space, None);
    for dialogue in &mut set.dialogues {
        dialogue.exchanges = Some((1..=EXCHANGES).collect());
    }
    let next = || match set.next(space, &substitutes, false) {
        NextCase::Case(planned) => Some(planned.case),
        NextCase::Wait | NextCase::Done => None,
    };
    std::iter::from_fn(next).filter(|case| substitutes.for_case(case).is_some()).collect()
}

fn has_same_start(one: &Case, other: &Case) -> bool {
    one.action == other.action && one.power == other.power && one.uses_cycle() == other.uses_cycle()
}

fn choose_plug(case: &mut Case, choice: PlugChoice, spec: &DeviceSpec) {
    let plugs = &spec.plant.plugs;
    let plug = match choice {
        PlugChoice::Usual if spec.plant.index(&case.plug).is_some() => None,
        PlugChoice::Usual => default_plug(plugs),
        PlugChoice::Last => plugs.last(),
    };
    if let Some((name, _)) = plug {
        case.plug.clone_from(name);
    }
}

/// Returns each action from the state in which it has work to do, `status` from both, and `reboot` by each method.
fn set_starts(space: &SearchSpace) -> Vec<SetStart> {
    let mut starts: Vec<SetStart> = Vec::new();
    for (action, power) in space.starts.iter().chain(&space.further_starts).copied() {
        if action != Action::Status && starts.iter().any(|other| other.action == action) {
            continue;
        }
        starts.push(SetStart { action, power, method: None });
        if action == Action::Reboot {
            let methods = space.other_methods().into_iter();
            starts.extend(methods.map(|method| SetStart { action, power, method: Some(method) }));
        }
    }
    starts
}

/// The position of an entry in the set. The fields are compared in this order.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
struct EntryOrder {
    /// False for the cases that are made for the one property of the search or for one write of a job, so that they come first.
    is_undirected: bool,
    /// Its number among the entries of its kind.
    round: usize,
    /// Its number among the entries of its part in that round.
    turn: usize,
    part: SetPart,
}

/// Sorts entries into rounds. Within a round the parts take turns. A search for one property begins with the cases made for it.
fn in_rounds(entries: Vec<SetEntry>, property: Option<Property>, space: &SearchSpace) -> Vec<SetEntry> {
    // The directed cases are at the front of `entries`.
    let directed_count = if property.is_some() { space.directed.len() } else { 0 };
    let mut rounds: BTreeMap<String, usize> = BTreeMap::new();
    let mut turns: BTreeMap<(usize, SetPart), usize> = BTreeMap::new();
    let mut keyed = Vec::new();
    for (index, entry) in entries.into_iter().enumerate() {
        let round = rounds.entry(entry.kind.clone()).or_default();
        *round += 1;
        let turn = turns.entry((*round, entry.part)).or_default();
        *turn += 1;
        let order = EntryOrder {
            is_undirected: index >= directed_count && entry.kind != DirectedCase::ONE_WRITE,
            round: *round,
            turn: *turn,
            part: entry.part,
        };
        keyed.push((order, entry));
    }
    keyed.sort_by_key(|(key, _)| *key);
    keyed.into_iter().map(|(_, entry)| entry).collect()
}

/// Returns whether an action only asks the device.
fn is_read_only(action: Action) -> bool {
    matches!(action, Action::Status | Action::Monitor | Action::List | Action::ListStatus)
}

#[cfg(test)]
mod tests {
    use super::builder::needs_order;
    use super::*;
    use crate::search::sequence::tests::{console, space};

    fn fault_names<'a>(faults: impl Iterator<Item = &'a Fault>) -> BTreeSet<&'static str> {
        faults.map(|fault| fault.kind.entry().name).collect()
    }

    #[test]
    fn each_action_meets_each_kind_of_fault_that_can_act_on_it() {
        let (space, spec) = (space(), console());
        let cases = list_cases(&space, &spec);
        let played =
            |action| fault_names(cases.iter().filter(|it| it.action == action).flat_map(|it| &it.faults));
        let singles = || space.singles.iter().map(|(_, fault)| fault);
        for action in [Action::Off, Action::On] {
            assert!(played(action).is_superset(&fault_names(singles())), "{action}");
        }
        assert!(played(Action::Status).is_superset(&fault_names(singles().filter(|it| !needs_order(it)))));
        assert!(
            cases
                .iter()
                .filter(|it| it.action == Action::Status)
                .all(|it| !it.faults.iter().any(needs_order))
        );
    }

    #[test]
    fn the_first_cases_have_each_kind_of_fault() {
        let space = space();
        let set = CaseSet::new(&space, None);
        let kinds: BTreeSet<&str> = set.entries.iter().map(|entry| entry.kind.as_str()).collect();
        let first = set.entries.iter().filter(|entry| entry.part != SetPart::Healthy).take(kinds.len());
        let all = fault_names(space.singles.iter().map(|(_, fault)| fault));
        assert!(fault_names(first.flat_map(|entry| &entry.case.faults)).is_superset(&all));
    }

    #[test]
    fn the_set_is_incomplete_until_each_exchange_has_had_its_silence() {
        let (space, substitutes) = (space(), DeviceSubstitutes::new(console()));
        let mut set = CaseSet::new(&space, None);
        let mut silences = BTreeSet::new();
        while let NextCase::Case(planned) = set.next(&space, &substitutes, false) {
            let CaseTier::Set(part) = planned.tier else { panic!("{planned:?} is not of the set") };
            assert!(set.missing().contains(&SetPart::Silences));
            if part == SetPart::Silences && planned.case.action == Action::Off {
                silences.insert(planned.case.fault_expression());
            }
            set.mark_judged(part, &planned.case, (part == SetPart::Healthy).then_some(&[30][..]));
        }
        assert_eq!(silences.len(), 30);
        assert!(set.missing().is_empty());
    }
}
