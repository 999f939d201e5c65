//! Begins slow repetitions while the search goes on, because an agent in real time mostly sleeps.
//!
//! The search loads the machine, so such a repetition can confirm a finding, but never refute one.

use std::sync::{Arc, Mutex, OnceLock};
use std::thread::Scope;
use std::time::Duration;

use fencelab_base::sync::lock;

use crate::execution::executor::CaseExecutor;
use crate::execution::loopback::{ProcessEnvironment, ProcessExecutor};
use crate::execution::stop::CaseCutoff;
use crate::execution::substitutes::DeviceSubstitutes;
use crate::model::cause_key::CauseKey;
use crate::model::finding::{Finding, Repetition};
use crate::search::excuses;
use crate::search::executors::REPEAT_RULES;
use crate::search::pair::TestPair;
use crate::search::plan::Plan;

/// A quicker repetition waits for the end of the search, when the machine is idle.
const WORTH_STARTING: Duration = Duration::from_secs(3);

/// The quickest finding of each cause so far.
pub(in crate::runner) struct EarlyRepetitions<'a> {
    plan: &'a Plan,
    pairs: &'a [TestPair],
    attempts: Mutex<Vec<Arc<Attempt>>>,
}

struct Attempt {
    cause: Option<CauseKey>,
    repetition: Repetition,
    cutoff: CaseCutoff,
    has_shown: OnceLock<bool>,
}

impl<'a> EarlyRepetitions<'a> {
    pub(in crate::runner) fn new(plan: &'a Plan, pairs: &'a [TestPair]) -> Self {
        EarlyRepetitions { plan, pairs, attempts: Mutex::default() }
    }

    /// Begins to repeat a new finding, if it is slow and its cause has no quicker one.
    pub(in crate::runner) fn offer<'scope>(
        &self,
        scope: &'scope Scope<'scope, '_>,
        processes: &'scope ProcessEnvironment,
        finding: &Finding,
    ) {
        let Some(repetition) = finding.repetition.as_ref().filter(|it| it.was_virtual) else { return };
        let Some(TestPair { subject, .. }) = super::pair_of(self.pairs, finding) else { return };
        if !super::needs_confirmation(self.plan, finding) || excuses::is_excused(self.plan, subject, finding)
        {
            return;
        }

        if super::excessive_duration(finding).is_some() {
            return;
        }

        let mut attempts = lock(&self.attempts);
        if let Some(index) = attempts.iter().position(|attempt| attempt.cause == finding.cause_key) {
            if attempts[index].repetition.took.as_secs() <= repetition.took.as_secs() {
                return;
            }
            attempts.remove(index).cutoff.end();
        }
        let running = attempts.iter().filter(|attempt| attempt.has_shown.get().is_none()).count();
        let attempt = Arc::new(Attempt {
            cause: finding.cause_key.clone(),
            repetition: repetition.clone(),
            cutoff: CaseCutoff::new(None, &self.plan.stop),
            has_shown: OnceLock::new(),
        });
        attempts.push(Arc::clone(&attempt));
        if repetition.took < WORTH_STARTING || running + 1 >= self.plan.concurrency {
            attempt.has_shown.get_or_init(|| false);
            return;
        }

        let substitutes = Arc::new(DeviceSubstitutes::new(Arc::clone(&repetition.spec)));
        let subject = Arc::new(subject.unfollowed());
        let executor =
            ProcessExecutor::new(processes, subject, substitutes, attempt.cutoff.clone(), REPEAT_RULES);
        let start_mode = super::start_mode(finding);
        scope.spawn(move || {
            let Repetition { case, needs, shows, .. } = &attempt.repetition;
            let played = executor.play_ordinarily(case, *needs, start_mode);
            attempt.has_shown.get_or_init(|| played.is_some_and(|played| shows(&played)));
        });
    }

    /// Waits for the early repetition of a finding, if it has one, and returns whether the finding showed.
    pub(super) fn has_shown(&self, finding: &Finding) -> bool {
        let Some(repetition) = &finding.repetition else { return false };
        let is_own = |attempt: &&Arc<Attempt>| Arc::ptr_eq(&attempt.repetition.shows, &repetition.shows);
        let attempt = lock(&self.attempts).iter().find(is_own).cloned();
        attempt.is_some_and(|attempt| *attempt.has_shown.wait())
    }

    /// Ends the repetitions that still run.
    pub(in crate::runner) fn cancel(&self) {
        for attempt in lock(&self.attempts).iter() {
            attempt.cutoff.end();
        }
    }
}
