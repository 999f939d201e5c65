//! Lists those cases of the complete set that are known before any has been played.

use fencelab_devices::Power;
use fencelab_devices::fault::{Fault, FaultArgument, FaultGroup, FaultKind, FaultTrait, RequestKind};

use super::{PlugChoice, SetEntry, SetStart, THOROUGH_STARTS, is_read_only};
use crate::check;
use crate::check::definition::SearchScope;
use crate::model::case::{Action, Case};
use crate::model::case_runs::RequiredRuns;
use crate::model::change::CaseChange;
use crate::model::coverage::SetPart;
use crate::model::property::Property;
use crate::search::space::{SearchSpace, search_scope};

/// A status of each class that a client of HTTP may treat in a way of its own.
const HTTP_STATUSES: [u16; 10] = [302, 401, 403, 404, 409, 429, 500, 502, 503, 504];

/// The set while it is listed.
pub(super) struct SetBuilder<'a> {
    pub(super) space: &'a SearchSpace,
    pub(super) property: Option<Property>,
    pub(super) starts: Vec<SetStart>,
    pub(super) entries: Vec<SetEntry>,
}

impl SetBuilder<'_> {
    /// Adds all cases but the healthy ones.
    pub(super) fn add_variations(&mut self) {
        self.add_directed();
        self.add_further_runs();
        self.add_changes();
        self.add_faults();
        self.add_failed_checks();
        self.add_http_statuses();
        self.add_pieces();
    }

    pub(super) fn case(&self, start: &SetStart, changes: &[&CaseChange]) -> Case {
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

    pub(super) fn add_healthy(&mut self) {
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

    /// Adds the answers that are cut next to the state, names of many lengths, and the quirks. The other lengths are left to
    /// the search for that property.
    fn add_pieces(&mut self) {
        for piece in &self.space.pieces {
            let (action, power) = piece.start;
            let case = self.space.case(action, power, &[&piece.change]);
            let (part, kind) = match (piece.is_cut(), piece.is_quirk()) {
                (true, _) => (SetPart::Faults, case.fault_expression()),
                (_, true) => (SetPart::Variants, case.shape),
                _ if piece.has_length_of_set()
                    || search_scope(self.property) == SearchScope::SplitAnswers =>
                {
                    (SetPart::Shapes, "lengths".to_owned())
                }
                _ => continue,
            };
            for case in self.by_each_method(part, piece.start, &[&piece.change]) {
                let entry = self.entry(part, kind.clone(), case, RequiredRuns::Once);
                let is_renamed = part == SetPart::Shapes && !self.space.has_fixed_plugs;
                let plug = is_renamed.then_some(PlugChoice::Usual);
                self.entries.push(SetEntry { is_shared: piece.is_quirk(), plug, ..entry });
            }
        }
    }
}

/// Returns whether a fault acts only on a power command.
pub(super) fn needs_order(fault: &Fault) -> bool {
    fault.kind.entry().group == FaultGroup::Control
        || matches!(fault.scope.on, Some(RequestKind::Control | RequestKind::Command(_)))
}
