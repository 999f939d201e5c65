//! The fifth layer: the report of a test run. The same types are written as JSON, read back, merged, compared
//! and rendered.
//!
//! Its cells, findings and coverage are defined in the model, because the search fills them in.

mod builder;
mod cause;
mod expected;
mod grave;
mod hardware;
mod lines;
mod missing;
mod old_format;
mod old_troubles;
mod safety;
mod trades;
mod unrecorded;

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub(crate) use self::builder::ReportBuilder;
pub use self::grave::{GraveTrouble, RunResults, TroubleKind};
pub use self::hardware::HardwareRun;
pub use self::safety::{Safety, SafetyRating, SafetyVerdict};
use crate::model::cell::{ReportCell, Verdict};
use crate::model::coverage::{CaseCoverage, SearchEnd};
use crate::model::excuse::Excuse;
use crate::model::expected::FixedFinding;
use crate::model::fault_run::FaultRun;
use crate::model::finding::Finding;
use crate::model::harm::Harm;
use crate::model::origin::{LoadedLibrary, OmittedAgents};
use crate::model::seconds;
use crate::model::source_report::{SourceCoverage, UnknownCoverage, UnreachedLine};
use crate::model::subject_kind::SubjectKind;
use crate::model::untested::{UntestedPart, UntestedReason};
use crate::model::verdict::BreachClass;

/// The results of a run of [`crate::run_plan`]. A stored report has these fields, and the findings of all
/// cells in one list.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Report {
    /// The seed from which every case was drawn.
    #[serde(default)]
    pub seed: u64,
    /// The time that the property suite was given; 0 if it had no time limit.
    #[serde(default, with = "seconds")]
    pub budget: Duration,
    /// The number of cases that the property suite was given; in a shard, that shard's part of them.
    pub case_limit: Option<u64>,
    /// What ended the search; `None` if there was none.
    pub ended_by: Option<SearchEnd>,
    /// Whether the search began with the complete set, as it does since format 1.7.
    #[serde(default)]
    pub fixed_set: bool,
    /// How long the whole run took.
    #[serde(default, rename = "seconds", with = "seconds")]
    pub took: Duration,
    /// The causes of the findings, the most severe first. A cause has one entry, however many cases, actions,
    /// devices and agents with shared code show it.
    #[serde(default)]
    pub causes: Vec<FindingCause>,
    /// One cell for each agent × device × suite × check.
    #[serde(rename = "table")]
    pub cells: Vec<ReportCell>,
    /// The devices that were tried, in the order in which they were given.
    #[serde(default)]
    pub devices: Vec<DeviceNote>,
    /// Expected findings that did not occur although all planned cases were played.
    #[serde(default)]
    pub mended: Vec<FixedFinding>,
    /// Messages about what could not be tested at all, such as an agent without metadata.
    #[serde(default)]
    pub troubles: Vec<String>,
    /// What the user asked for and the run did not observe, such as a fault that never acted.
    #[serde(default)]
    pub not_observed: Vec<String>,
    /// The data behind the sentences of `troubles` and `not_observed`. [`Report::upgrade`] adds it to a report
    /// before format 1.11.
    #[serde(default)]
    pub untested: Vec<UntestedPart>,
    /// What was played of each agent on each device.
    #[serde(default)]
    pub coverage: Vec<CaseCoverage>,
    /// The library that each agent loaded, where that could be seen.
    #[serde(default)]
    pub libraries: Vec<LoadedLibrary>,
    /// The source files of the agents, with the lines that ran.
    #[serde(default)]
    pub sources: Vec<SourceCoverage>,
    /// The external agents whose lines cannot be followed.
    #[serde(default)]
    pub unknown_coverage: Vec<UnknownCoverage>,
    /// In a comparison, the changed lines and branches that no case has reached.
    #[serde(default)]
    pub unreached: Vec<UnreachedLine>,
    /// Whether unreached lines, and differences that must be checked on hardware, fail the run.
    #[serde(default)]
    pub strict: bool,
    /// The agents of a checkout that were left out. They do not keep the run from passing.
    #[serde(default)]
    pub omitted: Vec<OmittedAgents>,
    /// Why it is right that nothing was tested, such as a change that touches no agent.
    pub nothing_to_test: Option<String>,
    /// The runs under the fault that the user named. Empty in a search.
    #[serde(skip)]
    pub trials: Vec<FaultRun>,
}

/// A device that was tested, with the origin of its description.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct DeviceNote {
    /// `vendor/model`.
    pub id: String,
    /// `recorded`, `imported` or `described`, in words.
    pub provenance: String,
    /// What was really tested, if `id` is only its model.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hardware: Option<HardwareRun>,
    /// The hosts at which a command has met a copy of it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<String>,
}

/// A group of findings that need the same fix.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct FindingCause {
    /// `C1`, `C2`, …
    pub id: String,
    /// The harm of its gravest finding, unless it is a difference that is no failure.
    #[serde(default)]
    pub harm: Option<Harm>,
    /// What goes wrong in that finding, and when.
    #[serde(default)]
    pub title: String,
    /// How an administrator can avoid all its findings of that harm.
    #[serde(default)]
    pub workaround: Option<String>,
    /// The kind of breach.
    pub class: BreachClass,
    /// The condition of that finding, in words.
    pub condition: String,
    /// The properties that it breaks.
    pub properties: Vec<String>,
    /// Labels of the agents that show it.
    pub agents: Vec<String>,
    /// The devices on which it shows.
    pub devices: Vec<String>,
    /// The [`id`](Finding::id)s of its findings, the gravest first.
    pub findings: Vec<String>,
    /// Whether every one of its findings was expected.
    pub expected: bool,
}

impl Report {
    /// Returns whether the run passes: something was observed, nothing failed, and nothing that was asked for is missing. Expected
    /// findings do not count against it.
    pub fn holds(&self) -> bool {
        let is_complete = self.troubles.is_empty() && self.not_observed.is_empty();
        let is_observed = self.nothing_to_test.is_some() || self.cells.iter().any(ReportCell::is_observed);
        let has_reached_enough = !self.strict || self.unreached.is_empty();
        is_complete && !self.has_failed() && is_observed && has_reached_enough
    }

    /// Returns whether the run passes, has no expected findings, observed every check that applies, and played the complete set.
    pub fn holds_in_full(&self) -> bool {
        self.holds()
            && self.cells.iter().all(|cell| cell.verdict == Verdict::Pass || cell.skipped)
            && self.coverage.iter().all(|coverage| coverage.basics_left == 0)
    }

    /// Returns whether the run has tested agents or a user's own command.
    pub fn subject_kind(&self) -> SubjectKind {
        let has_agent = self.coverage.iter().any(|coverage| coverage.promise.is_none());
        SubjectKind::from_promise(self.coverage.first().filter(|_| !has_agent).and_then(|it| it.promise))
    }

    /// Returns the run on a real device of this model, if there was one.
    pub fn hardware(&self, device: &str) -> Option<&HardwareRun> {
        self.devices.iter().find(|note| note.id == device)?.hardware.as_ref()
    }

    /// Returns whether the run was ended by a signal.
    pub fn is_interrupted(&self) -> bool {
        self.untested.iter().any(|part| part.reason == UntestedReason::Interrupted)
    }

    /// Adds something that could not be tested, unless the report has it.
    pub fn add_trouble(&mut self, part: UntestedPart) {
        add_once(&mut self.troubles, part.message.clone());
        add_once(&mut self.untested, part);
    }

    /// Adds something that was asked for and not observed, unless the report has it.
    pub fn add_not_observed(&mut self, part: UntestedPart) {
        add_once(&mut self.not_observed, part.message.clone());
        add_once(&mut self.untested, part);
    }

    /// Returns whether a finding has left cases unplayed.
    pub fn has_ended_early(&self) -> bool {
        matches!(self.ended_by, Some(SearchEnd::FirstFinding | SearchEnd::Worse))
    }

    /// The beginning of the message in `troubles` that marks an interrupted run.
    pub const INTERRUPTED: &str = "interrupted after";

    /// Marks each finding as expected for which `reason` returns a reason, and decides the verdicts again.
    pub fn mark_expected(&mut self, reason: &dyn Fn(&Finding) -> Option<String>) {
        self.update_excuses(&|finding| {
            if finding.expected.is_none()
                && let Some(reason) = reason(finding)
            {
                finding.set_excuse(Excuse::Listed, Some(reason));
            }
        });
    }

    /// Lets `update` excuse each finding, and decides the verdicts again.
    pub fn update_excuses(&mut self, update: &dyn Fn(&mut Finding)) {
        let mut unexpected = BTreeSet::new();
        for cell in &mut self.cells {
            for finding in &mut cell.findings {
                update(finding);
                if finding.expected.is_none() {
                    unexpected.insert(finding.cause.clone());
                }
            }
            cell.decide_verdict();
        }
        for cause in &mut self.causes {
            cause.expected = !unexpected.contains(&cause.id);
        }
    }

    /// Returns whether any cell has failed, as it does with an unexpected finding, or a strict run has left changed lines out.
    pub fn has_failed(&self) -> bool {
        self.cells.iter().any(|cell| cell.verdict == Verdict::Fail)
            || self.unreached.iter().any(|line| self.fails_for(line))
    }

    /// Returns whether an unreached line counts against the change. It does not if the run had no chance to reach it.
    pub fn fails_for(&self, line: &UnreachedLine) -> bool {
        self.strict && self.troubles.is_empty() && self.has_followed(&line.path)
    }

    /// Returns whether cases have run this file, with its lines followed.
    pub fn has_followed(&self, path: &str) -> bool {
        self.sources.iter().any(|file| file.path == path && file.statements.iter().any(|it| it.ran))
    }

    /// Returns every finding, unexpected ones first.
    pub fn findings(&self) -> Vec<&Finding> {
        let mut findings: Vec<&Finding> = self.cells.iter().flat_map(|cell| &cell.findings).collect();
        findings.sort_by_key(|finding| finding.expected.is_some());
        findings
    }

    /// Returns the number of cases that were run.
    pub fn cases(&self) -> u64 {
        self.cells.iter().map(|cell| cell.cases).sum()
    }
}

fn add_once<T: PartialEq>(all: &mut Vec<T>, item: T) {
    if !all.contains(&item) {
        all.push(item);
    }
}
