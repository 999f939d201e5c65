//! Confirms the findings of external agents by an ordinary start: as a new process, and in real time.
//! One finding of each cause is enough.
//!
//! Slow confirmations start during the search, because they mostly sleep. Since the search loads the machine, these early
//! attempts can confirm a finding but never refute it.
//!
//! fencelab rules out load if the agent succeeds in the confirmation, and the original case had no fault and took no
//! virtual time. If the original case ran in real time, load may have caused the finding itself. fencelab then reports that
//! it could not decide the case.

mod early;
mod margin;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::Duration;

use fencelab_base::process::hold_up::HoldUpMeter;
use fencelab_base::sync::lock;

pub(super) use self::early::EarlyRepetitions;
use crate::execution::agent_runner::StartMode;
use crate::execution::loopback::ProcessEnvironment;
use crate::execution::parallel::run_queues;
use crate::model::call_detail::CallDetail;
use crate::model::cell::totals;
use crate::model::excuse::Excuse;
use crate::model::finding::{Confirmation, Finding, Repetition, SpoiltConfirmation};
use crate::model::harm::{Harm, Symptom};
use crate::model::promise::POLLING_LIMIT;
use crate::model::property::Property;
use crate::model::suite::Suite;
use crate::model::untested::{UntestedPart, UntestedReason};
use crate::model::verdict::BreachClass;
use crate::report::{GraveTrouble, ReportBuilder, TroubleKind};
use crate::search::executors;
use crate::search::pair::{TestPair, pair_of};
use crate::search::plan::{Plan, RunProgress};

/// A case that takes longer is not repeated, because it would hold up the whole run.
const LONGEST_REPETITION: Duration = Duration::from_secs(180);

/// The place of a finding: the index of its cell, and its index there.
type FindingPlace = (usize, usize);

/// What an ordinary start has shown of a finding.
enum Outcome {
    /// It showed in the last of this number of repetitions.
    Shown(u32),
    /// It was not repeated, because another finding of its cause has shown.
    SameCause,
    /// It was not repeated, because that would take this long.
    TooSlow(Duration),
    /// It did not show, but the load of the machine can explain that.
    Spoilt(SpoiltConfirmation),
    /// It did not show. The text says how the agent ended.
    Absent(String),
}

/// Confirms the failures of these agents that are neither expected nor in the baseline. One that does not
/// show is replaced by a trouble, so that the run cannot pass, unless load has spoilt its repetition.
pub(super) fn run(
    work: &mut ReportBuilder<'_>,
    plan: &Plan,
    pairs: &[TestPair],
    processes: &ProcessEnvironment,
    early: &EarlyRepetitions<'_>,
    on_progress: &mut dyn FnMut(&RunProgress),
) {
    work.unite_equal_findings();
    let report = work.build();
    let mut causes: BTreeMap<&str, Vec<(FindingPlace, &Finding)>> = BTreeMap::new();
    for (cell_index, findings) in report.cells.iter().map(|cell| &cell.findings).enumerate() {
        for (index, finding) in findings.iter().enumerate() {
            if needs_confirmation(plan, finding) {
                causes.entry(&finding.cause).or_default().push(((cell_index, index), finding));
            }
        }
    }

    if causes.is_empty() {
        return;
    }

    let (cases, findings) = totals(&report.cells);
    let outcomes = HoldUpMeter::run(|meter| {
        let confirmer = Confirmer {
            plan,
            pairs,
            processes,
            meter,
            early,
            machine: RwLock::default(),
            outcomes: Mutex::default(),
        };
        run_queues(
            Vec::new(),
            causes.into_values().collect(),
            plan.concurrency,
            &plan.stop,
            &|findings| confirmer.confirm_cause(findings),
            &mut |done| {
                on_progress(&RunProgress {
                    suite: Suite::Properties,
                    doing: "confirming one finding of each cause in real time".to_owned(),
                    cases,
                    planned: None,
                    findings,
                    done,
                    left: None,
                });
            },
        );
        confirmer.outcomes.into_inner().unwrap_or_else(PoisonError::into_inner)
    });

    // From the end, so that a removal does not move the findings that are still to come.
    for (place @ (cell_index, index), outcome) in outcomes.into_iter().rev() {
        let reported = &report.cells[cell_index].findings[index];
        let finding = &mut work.cells[cell_index].findings[index];
        match outcome {
            Outcome::Shown(repetitions) => {
                finding.confirmed = Some(Confirmation::RealTime);
                // The run that found it counts, too.
                finding.rate = (2, 1 + repetitions);
            }
            Outcome::SameCause => finding.confirmed = Some(Confirmation::SameCause),
            Outcome::TooSlow(took) => leave_unconfirmed(plan, finding, took),
            Outcome::Spoilt(spoilt) if was_virtual(reported) => finding.spoilt_confirmation = Some(spoilt),
            // The same load may have caused a finding that was made in real time.
            Outcome::Spoilt(spoilt) => withdraw(work, place, reported, describe_undecided(reported, spoilt)),
            Outcome::Absent(exit) => withdraw(work, place, reported, describe_disagreement(reported, &exit)),
        }
    }
}

/// Notes that a finding was seen only in virtual time. An untidy one is then too little to stop a change.
fn leave_unconfirmed(plan: &Plan, finding: &mut Finding, took: Duration) {
    finding.only_in_virtual_time = Some(took.as_secs());

    let is_comparison = plan.earlier.keys().any(|agent| agent.to_string() == finding.agent);
    if is_comparison && finding.harm() == Some(Harm::Untidy) {
        finding.class = BreachClass::Change;
        finding.set_excuse(Excuse::NotWorse, None);
    }
}

/// Replaces a finding by a trouble. Its cases no longer count as played.
fn withdraw(
    work: &mut ReportBuilder<'_>,
    (cell_index, index): FindingPlace,
    finding: &Finding,
    trouble: UntestedPart,
) {
    work.cells[cell_index].findings.remove(index);
    if finding.harm() == Some(Harm::Unsafe) {
        let (path, line) = finding.place.as_ref().map(|at| (at.path.clone(), at.line)).unzip();
        let path = path.or_else(|| pair_of(&work.pairs, finding)?.subject.agent.source_path());
        work.add_grave(GraveTrouble { kind: TroubleKind::PossiblyUnsafe, part: trouble, path, line });
    } else {
        work.troubles.push(trouble);
    }

    for coverage in &mut work.coverage {
        if coverage.agent == finding.agent && coverage.device == finding.device {
            for key in &finding.cases {
                coverage.forget(*key);
            }
        }
    }
}

/// What the repetitions of a run share.
struct Confirmer<'a> {
    plan: &'a Plan,
    pairs: &'a [TestPair],
    processes: &'a ProcessEnvironment,
    meter: &'a HoldUpMeter,
    early: &'a EarlyRepetitions<'a>,
    /// Each repetition holds this lock. One that must run alone holds it for writing.
    machine: RwLock<()>,
    outcomes: Mutex<BTreeMap<FindingPlace, Outcome>>,
}

impl Confirmer<'_> {
    /// Plays the quickest finding of a cause first, and the next one only if that does not show.
    fn confirm_cause(&self, mut findings: Vec<(FindingPlace, &Finding)>) {
        findings.sort_by_key(|(_, finding)| {
            finding.repetition.as_ref().map(|repetition| repetition.took.as_secs())
        });

        let mut has_shown = false;
        for (place, finding) in findings {
            let outcome = if has_shown { Some(Outcome::SameCause) } else { self.confirm(finding) };
            if let Some(outcome) = outcome {
                has_shown |= matches!(outcome, Outcome::Shown(_));
                lock(&self.outcomes).insert(place, outcome);
            }
        }
    }

    fn confirm(&self, finding: &Finding) -> Option<Outcome> {
        if self.early.has_shown(finding) {
            return Some(Outcome::Shown(1));
        }

        if let Some(took) = excessive_duration(finding) {
            return Some(Outcome::TooSlow(took));
        }

        let beside_others = self.machine.read().unwrap_or_else(PoisonError::into_inner);
        let first = self.repeat(finding, 1)?;
        drop(beside_others);
        if !matches!(first, Outcome::Spoilt(_)) {
            return Some(first);
        }

        // The load may have been that of the other repetitions, and the meter has counted their waits, too.
        let _alone = self.machine.write().unwrap_or_else(PoisonError::into_inner);
        Some(self.repeat(finding, 2).unwrap_or(first))
    }

    /// Returns `None` if the run was interrupted, or the case cannot be started. The finding then stays,
    /// unconfirmed.
    fn repeat(&self, finding: &Finding, attempt: u32) -> Option<Outcome> {
        let repetition = finding.repetition.as_ref()?;
        let pair = pair_of(self.pairs, finding)?;
        let executor = executors::for_agent(
            Some(self.processes),
            Arc::clone(&repetition.spec),
            Arc::new(pair.subject.unfollowed()),
            &self.plan.stop,
        )?;

        let (played, held_up) = self
            .meter
            .measure(|| executor.play_ordinarily(&repetition.case, repetition.needs, start_mode(finding)));
        let played = played?;
        if (repetition.shows)(&played) {
            return Some(Outcome::Shown(attempt));
        }

        // Load makes an agent slower, so it cannot hide that one is late without any fault.
        let margin = margin::of(finding, repetition, &played).filter(|_| !is_healthy_hang(finding));
        Some(match margin {
            Some(margin) if held_up >= margin => Outcome::Spoilt(SpoiltConfirmation { held_up, margin }),
            _ => {
                Outcome::Absent(format!("{} after {:.1} s", played.run.exit, played.run.took().as_secs_f64()))
            }
        })
    }
}

fn needs_confirmation(plan: &Plan, finding: &Finding) -> bool {
    let is_known = finding.expected.is_some() || plan.baseline.iter().any(|known| known.id == finding.id);
    finding.repetition.is_some() && !is_known && finding.class.is_failure()
}

/// Returns how long a repetition would take, if that is too long. That of a hang ends as soon as the agent is late.
fn excessive_duration(finding: &Finding) -> Option<Duration> {
    // A user's own command has no timeouts after which it would be late.
    let runs_to_end = |it: &Repetition| start_mode(finding) == StartMode::Cold || it.took >= POLLING_LIMIT;
    let repetition = finding.repetition.as_ref().filter(|it| it.was_virtual && runs_to_end(it))?;
    // A repetition would only sit through the wait in which the boot device expires.
    let is_expiry = finding.symptom == Some(Symptom::ExpiredBootDevice);
    (repetition.took > LONGEST_REPETITION || is_expiry).then_some(repetition.took)
}

/// Returns how the agent of a repetition is started. For a hang, it need not run on once it is late.
fn start_mode(finding: &Finding) -> StartMode {
    if is_healthy_hang(finding) && finding.is_of(Property::MeetsDeadline) {
        return StartMode::UntilDeadline;
    }
    let is_unbounded = finding.class == BreachClass::Hang && finding.is_of(Property::Bounded);
    if is_unbounded || is_healthy_hang(finding) { StartMode::UntilLate } else { StartMode::Cold }
}

/// Returns whether the agent hangs on a device that it can reach, and that has no fault.
fn is_healthy_hang(finding: &Finding) -> bool {
    let is_healthy = |repetition: &Repetition| {
        repetition.case.faults.is_empty() && !repetition.case.details.iter().any(CallDetail::prevents_contact)
    };
    finding.class == BreachClass::Hang && finding.repetition.as_ref().is_some_and(is_healthy)
}

fn was_virtual(finding: &Finding) -> bool {
    finding.repetition.as_ref().is_some_and(|repetition| repetition.was_virtual)
}

fn describe_undecided(finding: &Finding, spoilt: SpoiltConfirmation) -> UntestedPart {
    let Finding { check, class, action, agent, device, evidence, replay, .. } = finding;
    let message = format!(
        "a finding of `{check}` ({class}) in `{action}` by {agent} on {device} is undecided. In real \
         time, {evidence}. This did not happen again, but {spoilt}. To decide, run this on an idle machine: {replay}"
    );
    unconfirmed(finding, UntestedReason::Undecided, message)
}

fn describe_disagreement(finding: &Finding, exit: &str) -> UntestedPart {
    let Finding { check, class, action, agent, device, evidence, replay, .. } = finding;
    let (what, first) = if was_virtual(finding) {
        ("virtual time and real time disagree", "In virtual time")
    } else {
        ("two runs disagree", "In parallel with other cases")
    };
    let message = format!(
        "{what} about `{check}` ({class}) in `{action}` by {agent} on {device}. {first}, {evidence}. \
         This did not happen in a normal run in real time ({exit}). To decide, run: {replay} --real-time"
    );
    unconfirmed(finding, UntestedReason::Disagreement, message)
}

fn unconfirmed(finding: &Finding, reason: UntestedReason, message: String) -> UntestedPart {
    let Finding { check, class, action, agent, device, .. } = finding;
    let subject = format!("{check} ({class}) in {action}");
    UntestedPart::new(reason, message).with_agent(agent).with_device(device).with_subject(subject)
}
