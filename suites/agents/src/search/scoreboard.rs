//! Counts the results of the cases of one agent on one device: a cell for each property, and the coverage.

use std::collections::BTreeMap;
use std::time::Duration;

use super::journal::CaseResult;
use super::sequence::{CaseTier, PlannedCase};
use crate::check::definition::JudgedRun;
use crate::check::{definition, same_cause};
use crate::model::case::{Action, Case};
use crate::model::case_runs::RequiredRuns;
use crate::model::cell::ReportCell;
use crate::model::coverage::{BrokenChecks, CaseCoverage, CaseKey};
use crate::model::property::Property;
use crate::model::protocol::AgentOptions;
use crate::model::suite::Suite;
use crate::model::verdict::{Breach, CheckResult, ObservationGap, PassEvidence};

/// The results of the search for one agent on one device.
pub(super) struct Scoreboard {
    pub(super) cells: BTreeMap<Property, ReportCell>,
    pub(super) coverage: CaseCoverage,
    pub(super) cases: u64,
    /// A built-in agent plays millions of extra cases, too many to list in a report.
    is_builtin: bool,
}

/// Returns the key under which a case counts for a property. `options` are its unusual ones.
///
/// A case with further runs has two keys: one for its first run, and one for all runs. The second is only for a property that
/// needs those runs.
pub(super) fn key(planned: &PlannedCase, options: &AgentOptions, property: Property) -> CaseKey {
    let runs = definition(property).runs;
    let is_needed = [runs.without_faults, runs.with_faults].contains(&planned.needs);
    let needs = if is_needed && has_own_key(planned.needs) { planned.needs } else { RequiredRuns::Once };
    CaseKey::new(Suite::Properties, &planned.case, options, needs)
}

/// Returns whether a case with these runs counts as another case than with a single ordinary run.
fn has_own_key(needs: RequiredRuns) -> bool {
    !matches!(needs, RequiredRuns::Once | RequiredRuns::WithSurvivorsWatched)
}

/// Returns what a case broke in these runs. For a single ordinary run, the properties that judge a further run do not count.
fn broken_checks(check_results: &[(Property, CheckResult)], needs: RequiredRuns) -> BrokenChecks {
    let mut broken = BrokenChecks::new();
    for (property, check_result) in check_results {
        if let CheckResult::Broken(breach) = check_result
            && (needs != RequiredRuns::Once || definition(*property).runs.judged == JudgedRun::First)
        {
            broken.insert((property.to_string(), breach.class));
        }
    }
    broken
}

impl Scoreboard {
    pub(super) fn new(
        cells: BTreeMap<Property, ReportCell>,
        coverage: CaseCoverage,
        is_builtin: bool,
    ) -> Self {
        Scoreboard { cells, coverage, cases: 0, is_builtin }
    }

    /// Counts a case that was played, and returns its result for the journal and what it broke.
    pub(super) fn add(
        &mut self,
        planned: &PlannedCase,
        check_results: &[(Property, CheckResult)],
        took: Duration,
    ) -> (CaseResult, Vec<Breach>) {
        self.count(planned, took);
        let mut result = CaseResult::default();
        let mut breaches = Vec::new();
        for (property, check_result) in check_results {
            if same_cause::repeats_other_breach(*property, check_results, &|other| {
                self.cells.contains_key(&other)
            }) {
                continue;
            }
            let Some(cell) = self.cells.get_mut(property) else { continue };
            cell.record(check_result);
            match check_result {
                CheckResult::Held(_) => result.held.push(*property),
                CheckResult::Broken(breach) => breaches.push(breach.clone()),
                CheckResult::NotObserved(ObservationGap::DeviceLied(_)) => result.deceived.push(*property),
                CheckResult::NotObserved(
                    ObservationGap::NotExercised(_) | ObservationGap::Invented { .. },
                ) => {}
            }
        }
        if result.deceived.contains(&Property::NoFalseOff) {
            self.note_deception(&planned.case);
        }
        result.broke = !breaches.is_empty();
        (result, breaches)
    }

    /// Notes what has made the agent report a running node as off, if the case has only one such thing.
    pub(super) fn note_deception(&mut self, case: &Case) {
        let name = match case.faults.as_slice() {
            _ if case.flag("missing_as_off") => return,
            [] if case.shape.is_empty() => "its usual answers",
            [] => &case.shape,
            [fault] if case.shape.is_empty() => fault.kind.name(),
            _ => return,
        };
        self.coverage.deceived_by.insert(name.to_owned());
    }

    /// Records in the coverage what a case broke, for comparisons. This includes properties that this run was
    /// not asked to report.
    pub(super) fn record_coverage(
        &mut self,
        planned: &PlannedCase,
        options: &AgentOptions,
        check_results: &[(Property, CheckResult)],
    ) {
        if self.is_builtin && planned.tier == CaseTier::Extra {
            return;
        }
        // `None` stands for any property.
        let is_observed = |wanted: Option<Property>| {
            check_results.iter().any(|(property, check_result)| {
                wanted.is_none_or(|wanted| wanted == *property)
                    && !matches!(check_result, CheckResult::NotObserved(_))
            })
        };
        let mut record = |needs| {
            let key = CaseKey::new(Suite::Properties, &planned.case, options, needs);
            self.coverage.record(key, broken_checks(check_results, needs));
        };
        if is_observed(None) {
            record(RequiredRuns::Once);
        }
        // The further runs of a case count only if they observed what they are for.
        if has_own_key(planned.needs) && is_observed(planned.needs.purpose()) {
            record(planned.needs);
        }
    }

    /// Counts a case that passed in an earlier session.
    pub(super) fn recall(&mut self, planned: &PlannedCase, options: &AgentOptions, result: &CaseResult) {
        // Earlier releases wrote `no-leak` into the journal although they had not watched the arguments.
        let was_watched = self.is_builtin || planned.needs == RequiredRuns::WithToolsWatched;
        let held = result.held.iter().filter(|property| was_watched || **property != Property::NoLeak);
        let held = held.map(|property| (*property, CheckResult::Held(PassEvidence::Journal)));
        let lied = || CheckResult::device_lied("the device reported something false");
        let check_results: Vec<_> =
            held.chain(result.deceived.iter().map(|property| (*property, lied()))).collect();
        self.add(planned, &check_results, Duration::ZERO);
        self.coverage.made_contact |= !check_results.is_empty();
        // The journal lacks the properties that a narrowed search left out, and version 1 does not say
        // whether a fault acted. An earlier release did not judge the later properties, so its cases did not pass them.
        let has_later = result.held.iter().any(|property| !property.is_in_every_report());
        if self.cells.len() > 1 && has_later && !result.idle && !result.imported {
            self.record_coverage(planned, options, &check_results);
        }
    }

    /// Counts a case in its tier, and in the cell that it is mostly about.
    fn count(&mut self, planned: &PlannedCase, took: Duration) {
        self.cases += 1;
        self.coverage.played += u64::from(matches!(planned.tier, CaseTier::Set(_)));
        let main_property = planned.needs.purpose().unwrap_or(match planned.case.action {
            Action::Off | Action::Reboot | Action::Disable => Property::NoFalseOff,
            Action::Status | Action::ListStatus => Property::NoFalseStatus,
            Action::On | Action::Enable => Property::Idempotent,
            Action::Monitor
            | Action::List
            | Action::Diag
            | Action::Call
            | Action::Metadata
            | Action::Manpage
            | Action::ValidateAll => Property::Bounded,
        });
        let property = if self.cells.contains_key(&main_property) {
            Some(main_property)
        } else {
            self.cells.keys().next().copied()
        };
        if let Some(cell) = property.and_then(|property| self.cells.get_mut(&property)) {
            cell.cases += 1;
            cell.took += took;
        }
    }
}
