//! The regression suite: repeats every recorded action with the agent that it was recorded with.
//!
//! Each marked action of a device's transcripts is repeated twice. A replay of the transcript shows
//! whether the agent still reaches the recorded result from the same answers at the same times. The described
//! device shows whether the description still behaves like the recording. A built-in agent that sends other
//! requests than the recorded ones runs only against the described device.
//!
//! Every transcript is also compared with the described device as `fencelab verify` does it, which needs no
//! marks and no agent.

mod actions;
mod call;
mod command;
mod emulated_job;
mod evidence;
mod job;
mod loader;
mod pace;
mod plug;
pub mod replay;
mod task;
mod verdict;

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use fencelab_base::sync::lock;

pub use self::actions::TRIAL;
pub(super) use self::actions::{RecordedAction, find_recorded_actions, recorded_case};
pub(super) use self::evidence::check_recordings;
use self::job::Counterpart;
pub(super) use self::job::{ReplayJob, SecondPlug};
use self::task::{RegressionTask, RepetitionResult};
use crate::execution::loopback::ProcessEnvironment;
use crate::execution::parallel::run_queues;
use crate::model::cell::ReportCell;
use crate::model::coverage::CaseCoverage;
use crate::model::protocol;
use crate::model::suite::{RECORD_AGAIN, REGRESSION, Suite};
use crate::model::untested::{UntestedPart, UntestedReason};
use crate::model::verdict::CheckResult;
use crate::search::pair::TestPair;
use crate::search::plan::{Plan, RunProgress};

/// Plays the suite. `done` holds the numbers of cases and findings of the earlier suites.
pub(crate) fn run(
    plan: &Plan,
    pairs: &[TestPair],
    processes: Option<&ProcessEnvironment>,
    on_progress: &mut dyn FnMut(&RunProgress),
    done: (u64, u64),
    troubles: &mut Vec<UntestedPart>,
) -> (Vec<ReportCell>, Vec<CaseCoverage>) {
    let mut results_by_pair: Vec<Mutex<(ReportCell, CaseCoverage)>> = Vec::new();
    let mut builtin = Vec::new();
    let mut external = Vec::new();
    for (index, pair) in pairs.iter().enumerate() {
        let mut cell =
            ReportCell::new(&pair.subject.agent.to_string(), &pair.spec.id, Suite::Regression, REGRESSION);
        match find_recorded_actions(plan, pair) {
            Ok(episodes) => {
                let is_builtin = pair.subject.agent.is_builtin();
                let queue = if is_builtin { &mut builtin } else { &mut external };
                for episode in episodes {
                    let job = ReplayJob::new(&pair.spec, &pair.subject, episode);
                    if !is_builtin
                        || protocol::for_device(&job.device).replays_to_builtin(&job.recorded.transcript)
                    {
                        queue.push(RegressionTask {
                            pair: index,
                            job: job.clone(),
                            counterpart: Counterpart::Replay,
                        });
                    }
                    queue.push(RegressionTask { pair: index, job, counterpart: Counterpart::Description });
                }
            }
            Err(why) => cell.skip(&why),
        }
        let coverage = CaseCoverage::new(&cell.agent, &cell.device);
        results_by_pair.push(Mutex::new((cell, coverage)));
    }

    let doing = Mutex::new(String::new());
    let failed: Mutex<BTreeSet<UntestedPart>> = Mutex::default();
    let work = |task: RegressionTask| {
        let (Some(pair), Some(pair_results)) = (pairs.get(task.pair), results_by_pair.get(task.pair)) else {
            return;
        };
        *lock(&doing) = format!("{} on {}", pair.subject.agent, pair.spec.id);
        let begun = Instant::now();
        let RepetitionResult { result, finding, made_contact, clock, unjudged } = match task
            .repeat(plan, pair, processes)
        {
            Ok(repeated) => repeated,
            // An interrupted run already reports that it is incomplete.
            Err(_) if plan.stop.is_requested() => return,
            Err(why) => {
                let label = &task.job.recorded.label;
                let (agent, why) =
                    (pair.subject.agent.to_string(), format!("{label} was not repeated: {why}"));
                let part = UntestedPart::of_pair(UntestedReason::NotRepeated, &agent, &pair.spec.id, &why);
                lock(&failed).insert(part.with_subject(label));
                return;
            }
        };
        let (cell, coverage) = &mut *lock(pair_results);
        if !matches!(result, CheckResult::NotObserved(_)) {
            coverage.record(
                task.key(),
                finding.iter().map(|finding| (finding.check.clone(), finding.class)).collect(),
            );
        }
        coverage.made_contact |= made_contact;
        coverage.unjudged.add(unjudged);
        if !pair.subject.agent.is_builtin() {
            coverage.count_clock(&clock);
        }
        cell.cases += 1;
        cell.record(&result);
        cell.took += begun.elapsed();
        if let Some(finding) = finding {
            cell.findings.push(finding);
        }
    };
    run_queues(builtin, external, plan.concurrency, &plan.stop, &work, &mut |share| {
        let (mut cases, mut findings) = done;
        for pair_results in &results_by_pair {
            let (cell, _) = &*lock(pair_results);
            cases += cell.cases;
            findings += cell.findings.len() as u64;
        }
        let doing = lock(&doing).clone();
        on_progress(&RunProgress {
            suite: Suite::Regression,
            doing,
            cases,
            planned: None,
            findings,
            done: share,
            left: None,
        });
    });

    troubles.extend(failed.into_inner().unwrap_or_else(PoisonError::into_inner));
    let (mut cells, coverage): (Vec<ReportCell>, _) = results_by_pair
        .into_iter()
        .map(|pair_results| pair_results.into_inner().unwrap_or_else(PoisonError::into_inner))
        .unzip();
    for (cell, pair) in cells.iter_mut().zip(pairs) {
        // The described device was made from the same recording, so its result alone proves too little.
        // An agent with another name and only standard options may be no copy, and so may ask in its own way.
        let call = pair.subject.metadata.call.as_ref();
        if call.is_none_or(|call| {
            call.template.agent_name() == pair.subject.agent.name() || call.carries("{host}")
        }) {
            cell.require_no_gap(RECORD_AGAIN);
        }
        cell.findings.sort_by(|left, right| left.evidence.cmp(&right.evidence));
        cell.explain(if plan.stop.is_requested() {
            "interrupted"
        } else {
            "no recorded action could be repeated"
        });
    }
    (cells, coverage)
}
