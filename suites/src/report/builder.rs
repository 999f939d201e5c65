//! Collects the results of the suites, and puts the report together.

use std::sync::Arc;
use std::time::{Duration, Instant};

use fencelab_devices::DeviceSpec;

use super::{cause, expected, missing};
use crate::model::cell::Cell;
use crate::model::coverage::{Coverage, SearchEnd};
use crate::model::fault_run::Trial;
use crate::model::shell::quoted;
use crate::report::{DeviceNote, Report};
use crate::search::pair::Pair;
use crate::search::plan::Plan;

/// The results that a run has collected so far, from which a report can be built at any time.
pub(crate) struct Work<'a> {
    plan: &'a Plan,
    pub(crate) start: Instant,
    /// The time that the property suite was given.
    pub(crate) budget: Duration,
    pub(crate) case_limit: Option<u64>,
    pub(crate) ended_by: Option<SearchEnd>,
    pub(crate) pairs: Vec<Pair>,
    pub(crate) cells: Vec<Cell>,
    pub(crate) coverage: Vec<Coverage>,
    pub(crate) troubles: Vec<String>,
    pub(crate) trials: Vec<Trial>,
}

impl<'a> Work<'a> {
    pub(crate) fn new(plan: &'a Plan) -> Self {
        Work {
            plan,
            start: Instant::now(),
            budget: Duration::ZERO,
            case_limit: None,
            ended_by: None,
            pairs: Vec::new(),
            cells: Vec::new(),
            coverage: Vec::new(),
            troubles: Vec::new(),
            trials: Vec::new(),
        }
    }

    /// Builds the report of everything that was played so far.
    pub(crate) fn report(&self) -> Report {
        let variables = self.plan.environment.arguments().flat_map(|variable| ["--env".to_owned(), variable]);
        let again: String = self
            .plan
            .again
            .iter()
            .cloned()
            .chain(variables)
            .map(|word| format!(" {}", quoted(&word)))
            .collect();
        let mut cells = self.cells.clone();
        for cell in &mut cells {
            for finding in &mut cell.findings {
                if let Some(path) = self.plan.paths.get(&finding.device) {
                    let [by_id, by_path] =
                        [&finding.device, path].map(|name| format!("test {} ", quoted(name)));
                    finding.replay = finding.replay.replacen(&by_id, &by_path, 1);
                }
                finding.replay += &again;
            }
        }
        let causes = cause::name(&mut cells, &self.pairs);
        let note = |spec: &Arc<DeviceSpec>| DeviceNote {
            id: spec.id.clone(),
            provenance: spec.provenance.to_string(),
        };
        let mut report = Report {
            seed: self.plan.seed,
            budget: self.budget,
            case_limit: self.case_limit,
            ended_by: self.ended_by,
            took: self.start.elapsed(),
            devices: self.plan.devices.iter().map(note).collect(),
            mended: Vec::new(),
            not_observed: Vec::new(),
            coverage: Coverage::merge(self.coverage.iter().cloned()),
            cells,
            causes,
            troubles: self.troubles.clone(),
            trials: self.trials.clone(),
        };
        expected::apply(self.plan, &self.pairs, &mut report);
        report.not_observed = missing::observations(self.plan, &report, &self.pairs);
        report
    }
}
