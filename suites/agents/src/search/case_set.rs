//! The complete set: the cases that every run of an agent on a device plays first. docs/hunting.md defines it.
//!
//! It depends only on the agent's metadata, the device's description, the number of exchanges in the healthy runs, and the lines that
//! its cases reach.
//!
//! The cases come in rounds, the first of each kind before the second of any, so that `--cases N` meets every kind early.
//!
//! A *start* is an action with the initial state of its plug. A *silence* is a case in which the answer to one exchange is dropped.
//! The healthy cases come first, then the rounds, then the silences, and last the follow-ups.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use fencelab_devices::fault::{Fault, FaultArgument, FaultGroup, FaultKind, FaultTrait, RequestKind};
use fencelab_devices::{DeviceSpec, Power};

use super::defaults::default_plug;
use super::follow_up::FollowUps;
use super::sequence::{CaseTier, NextCase, PlannedCase};
use super::single_faults;
use super::space::{SearchSpace, search_scope};
use crate::check;
use crate::check::definition::SearchScope;
use crate::exec::substitutes::DeviceSubstitutes;
use crate::model::case::{Action, Case};
use crate::model::case_runs::RequiredRuns;
use crate::model::change::CaseChange;
use crate::model::coverage::SetPart;
use crate::model::property::Property;

/// The number of starts, from the most revealing one, that get every value of each fault.
const THOROUGH_STARTS: usize = 2;

/// A status of each class that a client of HTTP may treat in a way of its own.
const HTTP_STATUSES: [u16; 10] = [302, 401, 403, 404, 409, 429, 500, 502, 503, 504];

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
        builder.add_directed();
        builder.add_further_runs();
        builder.add_changes();
        builder.add_faults();
        builder.add_failed_checks();
        builder.add_http_statuses();
        builder.add_pieces();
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
            failed: Vec::new(),
            is_past_healthy: false,
        };
        set.count();
        set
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
        self.size
    }

    /// Estimates its final size, with the silences and follow-ups that are added last.
    pub(super) fn expected_size(&self) -> u64 {
        let silences: u64 = self.dialogues.iter().map(HealthyDialogue::silences).sum();
        self.size + silences + self.follow_ups.as_ref().map_or(0, FollowUps::pending) as u64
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
        }
        if self.entries.is_empty() {
            self.add_silences();
        }
        while self.entries.is_empty() && self.follow_ups.is_some() {
            if is_running {
                return NextCase::Wait;
            }
            self.add_follow_ups(space);
        }
        let Some(SetEntry { part, mut case, plug, needs, .. }) = self.entries.pop_front() else {
            return NextCase::Done;
        };
        if let Some(choice) = plug
            && let Some(spec) = substitutes.for_case(&case)
        {
            choose_plug(&mut case, choice, &spec);
            space.normalize(&mut case);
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

    fn add_follow_ups(&mut self, space: &SearchSpace) {
        let Some(mut cases) =
            self.follow_ups.as_mut().and_then(|follow_ups| follow_ups.next_generation(space))
        else {
            self.follow_ups = None;
            return;
        };
        cases.retain(|case| !self.failed.iter().any(|failed| has_same_start(failed, case)));
        let (part, needs) = (SetPart::FollowUps, RequiredRuns::Once);
        *self.left.entry(part).or_default() += cases.len() as u64;
        self.size += cases.len() as u64;
        let entry = |case| SetEntry { part, kind: String::new(), is_shared: false, case, plug: None, needs };
        self.entries.extend(cases.into_iter().map(entry));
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
    /// False for the cases that are made for the one property of the search, so that they come first.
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
            is_undirected: index >= directed_count,
            round: *round,
            turn: *turn,
            part: entry.part,
        };
        keyed.push((order, entry));
    }
    keyed.sort_by_key(|(key, _)| *key);
    keyed.into_iter().map(|(_, entry)| entry).collect()
}

/// The set while it is listed.
struct SetBuilder<'a> {
    space: &'a SearchSpace,
    property: Option<Property>,
    starts: Vec<SetStart>,
    entries: Vec<SetEntry>,
}

impl SetBuilder<'_> {
    fn case(&self, start: &SetStart, changes: &[&CaseChange]) -> Case {
        self.space.case(
            start.action,
            start.power,
            &Vec::from_iter(start.method.iter().chain(changes.iter().copied())),
        )
    }

    /// Returns an entry that is played on each device. `needs` holds unless the search is about one property.
    fn entry(&self, part: SetPart, kind: impl Into<String>, case: Case, needs: RequiredRuns) -> SetEntry {
        let needs = self.property.map_or(needs, |property| check::required_runs(property, &case));
        SetEntry { part, kind: kind.into(), is_shared: false, case, plug: None, needs }
    }

    fn add_healthy(&mut self) {
        let plain = self.space.starts.iter().map(|(action, power)| self.space.case(*action, *power, &[]));
        let mut cases: Vec<Case> = plain.collect();
        for case in self.starts.iter().map(|start| self.case(start, &[])) {
            if !cases.contains(&case) {
                cases.push(case);
            }
        }
        self.entries = cases
            .into_iter()
            .map(|case| self.entry(SetPart::Healthy, "", case, RequiredRuns::Once))
            .collect();
    }

    fn add_directed(&mut self) {
        for directed in &self.space.directed {
            for case in self.by_each_method(directed.part, directed.start, &Vec::from_iter(&directed.changes))
            {
                let needs = check::required_runs(directed.property, &case);
                let (part, kind, is_shared) = (directed.part, directed.kind.to_owned(), directed.is_shared);
                self.entries.push(SetEntry { part, kind, is_shared, case, plug: None, needs });
            }
        }
    }

    /// Returns the case with these changes. A `reboot` at a variant is also played by each other method.
    fn by_each_method(
        &self,
        part: SetPart,
        (action, power): (Action, Power),
        changes: &[&CaseChange],
    ) -> Vec<Case> {
        let mut cases = vec![self.case(&SetStart { action, power, method: None }, changes)];
        if part == SetPart::Variants && action == Action::Reboot {
            for method in self.space.other_methods() {
                cases.push(self.case(&SetStart { action, power, method: Some(method) }, changes));
            }
        }
        cases
    }

    /// Adds the healthy cases with the runs that `parity`, `no-leak` and `heals` need.
    fn add_further_runs(&mut self) {
        if self.property.is_some() || self.space.base_case().action.is_offline() {
            return;
        }
        for (index, start) in self.starts.iter().enumerate() {
            let mut further_runs = vec![RequiredRuns::AlsoWithArguments, RequiredRuns::WithToolsWatched];
            if index < THOROUGH_STARTS {
                further_runs.push(RequiredRuns::Repeated);
            }
            for needs in further_runs {
                let entry = self.entry(SetPart::Options, format!("{needs:?}"), self.case(start, &[]), needs);
                self.entries.push(SetEntry { is_shared: index > 0, ..entry });
            }
        }
    }

    /// Adds each other way to call the agent, each other plug and each other shape, with each action.
    fn add_changes(&mut self) {
        let space = self.space;
        for (number, change) in space.dimensions.iter().flat_map(|changes| changes.iter().enumerate()) {
            for (index, start) in
                self.starts.iter().enumerate().filter(|(_, start)| change.applies_to(start.action))
            {
                // These replace all options, including the method.
                let has_options = matches!(change, CaseChange::Options(_) | CaseChange::Login(..));
                // The two most revealing starts also get the further runs that suit this kind of change.
                let needs = match (change, index) {
                    _ if has_options && start.method.is_some() => continue,
                    // Verbose options and refused logins produce the most output, so they are the most likely to leak.
                    (_, 0) if has_options => RequiredRuns::WithToolsWatched,
                    (CaseChange::Options(_) | CaseChange::Asked(_), 1) => RequiredRuns::AlsoWithArguments,
                    _ => RequiredRuns::Once,
                };
                let case = self.case(start, &[change]);
                let (part, kind) = match change {
                    CaseChange::Shape(shape) => (SetPart::Shapes, shape.clone()),
                    CaseChange::Asked(_) => (SetPart::Shapes, format!("plugs {number}")),
                    CaseChange::ByName => (SetPart::Shapes, "by name".to_owned()),
                    CaseChange::Options(_) | CaseChange::Login(..) => {
                        (SetPart::Options, format!("{:?} {:?}", case.login, space.replay_options(&case)))
                    }
                    CaseChange::Impostor(_) => (SetPart::Faults, "impostor".to_owned()),
                    CaseChange::Call(..) | CaseChange::Detail(_) | CaseChange::Faults(_) => {
                        (SetPart::Options, format!("{change:?}"))
                    }
                };
                // How a plug is addressed differs between devices.
                let is_shared = !(index == 0 && matches!(change, CaseChange::Asked(_) | CaseChange::ByName));
                let entry = SetEntry { is_shared, ..self.entry(part, kind, case, needs) };
                if matches!(change, CaseChange::Shape(_)) {
                    self.entries.extend(self.plugs_of_shape(entry, index));
                } else {
                    self.entries.push(entry);
                }
            }
        }
    }

    /// Returns the cases of one action on a device of another shape: by number and by name, and for two plugs.
    fn plugs_of_shape(&self, entry: SetEntry, start: usize) -> Vec<SetEntry> {
        if !CaseChange::ByName.applies_to(entry.case.action) {
            return vec![entry];
        }
        let choices: &[Option<PlugChoice>] = match (self.space.has_fixed_plugs, start < THOROUGH_STARTS) {
            (true, _) => &[None],
            (false, true) => &[Some(PlugChoice::Usual), Some(PlugChoice::Last)],
            (false, false) => &[Some(PlugChoice::Usual)],
        };
        let has_names = self.space.dimensions.iter().flatten().any(|change| *change == CaseChange::ByName);
        let mut entries = Vec::new();
        for plug in choices.iter().copied() {
            entries.push(SetEntry { plug, ..entry.clone() });
            if has_names && (self.space.is_exhaustive || start < THOROUGH_STARTS) {
                entries.push(SetEntry {
                    plug,
                    case: Case { by_name: true, ..entry.case.clone() },
                    ..entry.clone()
                });
            }
        }
        entries
    }

    /// Adds each kind of fault in each scope with each action. The most revealing starts get all its values, and the others the
    /// first, the last and each documented state.
    fn add_faults(&mut self) {
        let singles = &self.space.singles;
        let name = |fault: &Fault| fault.kind.entry().name;
        let mut planned = Vec::new();
        for (index, start) in self.starts.iter().enumerate() {
            for (priority, fault) in singles {
                let mut values =
                    singles.iter().map(|(_, other)| other).filter(|other| name(other) == name(fault));
                let first_and_last = [values.next(), values.next_back()];
                let is_state = matches!(fault.kind.entry().argument, FaultArgument::State);
                let is_wanted = index < THOROUGH_STARTS
                    || is_state
                    || first_and_last.iter().flatten().any(|end| end.kind == fault.kind);
                if !is_wanted || (is_read_only(start.action) && needs_order(fault)) {
                    continue;
                }
                if *priority > 0 && !is_state && !self.needs_each_form(index, start.action, fault) {
                    continue;
                }
                // Priority 0 is the first value of a kind in its first scope. With the most revealing starts, each device
                // plays that itself, and with the very first start it is also retried for `heals`.
                let is_plainest = *priority == 0 && index < THOROUGH_STARTS;
                let needs = if *priority == 0 && index == 0 {
                    RequiredRuns::RetryWithoutFaults
                } else {
                    RequiredRuns::Once
                };
                let case = self.case(start, &[&CaseChange::Faults(vec![fault.clone()])]);
                let entry = if is_state {
                    // Each device has states of its own.
                    self.entry(SetPart::States, fault.kind.to_string(), case, needs)
                } else {
                    SetEntry {
                        is_shared: !is_plainest,
                        ..self.entry(SetPart::Faults, name(fault), case, needs)
                    }
                };
                // One step of priority weighs as much as two starts. All starts after the third rank alike.
                let rank = usize::from(*priority) * 2 + index.min(3);
                planned.push((rank, entry));
            }
        }
        planned.sort_by_key(|(rank, _)| *rank);
        self.entries.extend(planned.into_iter().map(|(_, entry)| entry));
    }

    /// Returns whether a start gets a kind of fault in its further values and scopes, too.
    fn needs_each_form(&self, start: usize, action: Action, fault: &Fault) -> bool {
        if self.space.is_exhaustive {
            return true;
        }

        match fault.kind {
            // The first piece of a datagram is a datagram that was cut.
            FaultKind::Split(_) if !self.space.is_stream => false,
            _ if start == 0 => true,
            // The code that decodes packets is the same for all actions. On a stream, the damage reaches the
            // text in which the agent looks for the state.
            FaultKind::Cut(_)
            | FaultKind::Split(_)
            | FaultKind::Garble(_)
            | FaultKind::Duplicate
            | FaultKind::Reorder
            | FaultKind::Longer(_)
            | FaultKind::Malformed(_)
            | FaultKind::OtherId => self.space.is_stream && start < THOROUGH_STARTS,
            // These neither switch a plug nor report a state, but a monitor must notice each outage.
            _ if action == Action::Monitor => fault.kind.ends_service(),
            _ => !matches!(action, Action::Diag | Action::List),
        }
    }

    /// Adds the cases in which an order is not carried out, and the agent cannot read the state afterwards. A fault that is there from
    /// the start usually stops an agent before it gets to that check.
    fn add_failed_checks(&mut self) {
        let singles =
            self.space.singles.iter().filter(|(priority, _)| *priority == 0).map(|(_, fault)| fault);
        let Some(not_done) = singles.clone().find(|fault| fault.kind == FaultKind::NotDone) else { return };
        let failures = singles.filter(|fault| fault.kind.entry().has(FaultTrait::HidesState));
        for failure in failures {
            let faults = vec![not_done.clone(), failure.clone().on(RequestKind::Status).after_order()];
            let change = CaseChange::Faults(faults);
            for (index, start) in self.starts.iter().enumerate() {
                if matches!(start.action, Action::Off | Action::Reboot | Action::On) {
                    let kind = format!("{} after the order", failure.kind.name());
                    let entry =
                        self.entry(SetPart::Faults, kind, self.case(start, &[&change]), RequiredRuns::Once);
                    self.entries.push(SetEntry { is_shared: index > 0, ..entry });
                }
            }
        }
    }

    /// Adds each class of HTTP status for the actions that can report a running node as off: in place of each
    /// answer, of the state, of the answer to the power command, and of the state after that command.
    fn add_http_statuses(&mut self) {
        if search_scope(self.property) == SearchScope::SplitAnswers {
            return;
        }

        let errors = HTTP_STATUSES.map(|status| Fault::new(FaultKind::Error(format!("http-{status}"))));
        for error in errors.iter().filter(|error| self.space.can_have(error)) {
            let no_state = error.clone().on(RequestKind::Status);
            let placings = [
                vec![no_state.clone()],
                vec![error.clone()],
                vec![error.clone().on(RequestKind::Control)],
                vec![Fault::new(FaultKind::NotDone), no_state.after_order()],
            ];

            for faults in placings {
                let is_about_order = faults.iter().any(needs_order);
                let change = CaseChange::Faults(faults);
                for start in self.starts.iter().filter(|start| start.power == Power::On) {
                    if start.action.promises_off() || (start.action == Action::Status && !is_about_order) {
                        let case = self.case(start, &[&change]);
                        let entry = self.entry(SetPart::Faults, error.to_string(), case, RequiredRuns::Once);
                        self.entries.push(SetEntry { is_shared: true, ..entry });
                    }
                }
            }
        }
    }

    /// Adds the answers that are cut next to the state, and the quirks. Texts of every length are left to the search for that property.
    fn add_pieces(&mut self) {
        for piece in &self.space.pieces {
            let (action, power) = piece.start;
            let case = self.space.case(action, power, &[&piece.change]);
            let (part, kind) = match (piece.is_cut(), piece.is_quirk()) {
                (true, _) => (SetPart::Faults, case.fault_expression()),
                (_, true) => (SetPart::Variants, case.shape),
                _ if search_scope(self.property) == SearchScope::SplitAnswers => {
                    (SetPart::Shapes, "lengths".to_owned())
                }
                _ => continue,
            };
            for case in self.by_each_method(part, piece.start, &[&piece.change]) {
                let entry = self.entry(part, kind.clone(), case, RequiredRuns::Once);
                self.entries.push(SetEntry { is_shared: piece.is_quirk(), ..entry });
            }
        }
    }
}

/// Returns whether an action only asks the device.
fn is_read_only(action: Action) -> bool {
    matches!(action, Action::Status | Action::Monitor | Action::List | Action::ListStatus)
}

/// Returns whether a fault acts only on a power command.
fn needs_order(fault: &Fault) -> bool {
    fault.kind.entry().group == FaultGroup::Control
        || matches!(fault.scope.on, Some(RequestKind::Control | RequestKind::Command(_)))
}

#[cfg(test)]
mod tests {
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
