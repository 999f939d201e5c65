//! Collects the results of the suites, and puts the report together.

use std::sync::Arc;
use std::time::{Duration, Instant};

use fencelab_devices::DeviceSpec;

use super::{cause, expected, lines, missing, trades};
use crate::execution::tested_command::TestedCommand;
use crate::model::cell::ReportCell;
use crate::model::coverage::{CaseCoverage, SearchEnd};
use crate::model::fault_run::FaultRun;
use crate::model::finding::Finding;
use crate::model::origin::OmittedAgents;
use crate::model::untested::UntestedPart;
use crate::report::{DeviceNote, GraveTrouble, Report};
use crate::search::pair::TestPair;
use crate::search::plan::Plan;

/// The results that a run has collected so far, from which a report can be built at any time.
pub(crate) struct ReportBuilder<'a> {
    plan: &'a Plan,
    pub(crate) start: Instant,
    /// The time that the property suite was given.
    pub(crate) budget: Duration,
    pub(crate) case_limit: Option<u64>,
    pub(crate) ended_by: Option<SearchEnd>,
    pub(crate) pairs: Vec<TestPair>,
    pub(crate) cells: Vec<ReportCell>,
    pub(crate) coverage: Vec<CaseCoverage>,
    pub(crate) troubles: Vec<UntestedPart>,
    pub(crate) grave_troubles: Vec<GraveTrouble>,
    pub(crate) omitted: Vec<OmittedAgents>,
    pub(crate) trials: Vec<FaultRun>,
}

impl<'a> ReportBuilder<'a> {
    pub(crate) fn new(plan: &'a Plan) -> Self {
        ReportBuilder {
            plan,
            start: Instant::now(),
            budget: Duration::ZERO,
            case_limit: None,
            ended_by: None,
            pairs: Vec::new(),
            cells: Vec::new(),
            coverage: Vec::new(),
            troubles: Vec::new(),
            grave_troubles: Vec::new(),
            omitted: Vec::new(),
            trials: Vec::new(),
        }
    }

    pub(crate) fn add_grave(&mut self, trouble: GraveTrouble) {
        self.troubles.push(trouble.part.clone());
        self.grave_troubles.push(trouble);
    }

    /// Keeps one of the findings that differ only in their cases. The findings of the report then have the same
    /// positions as those here.
    pub(crate) fn unite_equal_findings(&mut self) {
        self.cells.iter_mut().for_each(cause::unite_equal_findings);
    }

    fn tested_command(&self) -> Option<&TestedCommand> {
        self.plan.subjects.iter().find_map(|subject| subject.command.as_deref())
    }

    /// Adds what the user typed to the command of a finding: the device's path, further options and variables.
    fn complete_command(&self, finding: &mut Finding) {
        let command = &mut finding.replay;
        if let Some(path) = self.plan.paths.get(&finding.device) {
            command.set_device(path);
        }
        command.add_words(self.plan.again.iter().cloned());
        for variable in self.plan.environment.arguments() {
            command.add_option("--env", variable);
        }
        if let Some(tested) = self.tested_command() {
            command.set_tested_command(tested.shown_words());
        }
    }

    /// Builds the report of everything that was played so far.
    pub(crate) fn build(&self) -> Report {
        let tested_command = self.tested_command();
        let mut cells = self.cells.clone();
        for cell in &mut cells {
            cause::unite_equal_findings(cell);
            for finding in &mut cell.findings {
                self.complete_command(finding);
                if let Some((command, place)) = tested_command.zip(finding.place.as_mut()) {
                    place.context.retain(|(number, _)| *number == place.line);
                    place.context.iter_mut().for_each(|(_, text)| *text = command.mask(text));
                }
                if self.plan.fails(finding) {
                    (finding.expected, finding.excuse) = (None, None);
                }
            }
        }

        trades::apply(&mut cells);
        // A run that has stopped at such a difference has not played enough to pass.
        if !self.plan.first {
            trades::excuse_effects_of_fixes(&mut cells);
        }
        let device_note = |spec: &Arc<DeviceSpec>| DeviceNote {
            id: spec.id.clone(),
            provenance: spec.provenance.with_sources(),
            hardware: None,
            copies: tested_command.map(|command| command.hosts_with_copy_of(&spec.id)).unwrap_or_default(),
        };
        let mut libraries: Vec<_> =
            self.pairs.iter().filter_map(|pair| pair.subject.loaded_library()).collect();
        libraries.sort_by(|left, right| left.agent.cmp(&right.agent));
        libraries.dedup();
        let mut report = Report {
            seed: self.plan.seed,
            budget: self.budget,
            case_limit: self.case_limit,
            ended_by: self.ended_by,
            fixed_set: true,
            took: self.start.elapsed(),
            devices: self.plan.devices.iter().map(device_note).collect(),
            mended: Vec::new(),
            not_observed: Vec::new(),
            coverage: CaseCoverage::merge(self.coverage.iter().cloned()),
            cells,
            causes: Vec::new(),
            libraries,
            sources: Vec::new(),
            unknown_coverage: Vec::new(),
            unreached: Vec::new(),
            strict: self.plan.strict,
            omitted: self.omitted.clone(),
            nothing_to_test: None,
            troubles: Vec::new(),
            untested: Vec::new(),
            trials: self.trials.clone(),
        };
        self.troubles.iter().for_each(|trouble| report.add_trouble(trouble.clone()));
        super::unrecorded::add(self.plan, &self.pairs, &mut report);
        report.group_findings();
        for coverage in &mut report.coverage {
            let pair = self.pairs.iter().find(|pair| pair.subject.agent.to_string() == coverage.agent);
            coverage.fingerprint = pair.map(|pair| pair.subject.code_checksum()).unwrap_or_default();
            coverage.set_version = CaseCoverage::SET_VERSION;
        }
        // A user's own script may hold passwords, so a report shows only the masked line of each finding.
        if tested_command.is_none() {
            lines::add(&self.pairs, &mut report);
        }
        if report.has_ended_early() {
            // The run has failed before it has tried to reach them.
            report.unreached.clear();
        }
        expected::apply(self.plan, &self.pairs, &mut report);
        missing::add(self.plan, &self.pairs, &mut report);
        report
    }
}
