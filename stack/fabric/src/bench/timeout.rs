//! Searches for the lowest token timeout at which no healthy node is declared failed.

use std::time::Duration;

use super::report::SafeTimeout;
use super::rings::{self, RingRun};
use super::session::BenchSession;
use super::subject::BenchSubject;
use crate::load::{OfferedLoad, RingResult};
use crate::transport::Error;

/// A timeout that no gap between tokens reaches.
const UNREACHABLE_TIMEOUT: Duration = Duration::from_secs(10);
/// The factor above the longest gap at which the search begins.
const MARGIN: f64 = 1.25;
/// The factor by which a timeout is raised when it does not hold.
pub(super) const RAISE_FACTOR: f64 = 1.5;

/// The numbers of runs that decide how thorough a search is.
#[derive(Clone, Copy, Debug)]
pub(super) struct SearchEffort {
    /// The number of runs that measure the longest gap between tokens.
    gap_runs: usize,
    /// The number of runs in which a timeout has to hold.
    runs: usize,
    /// Whether the lowest timeout has to hold in a second series of runs. Among many that are tried, one will
    /// hold by luck.
    confirms: bool,
    /// How long the nodes may take to find each other.
    discovery_limit: Duration,
}

/// The effort for the first result.
pub(super) const QUICK_SEARCH: SearchEffort =
    SearchEffort { gap_runs: 1, runs: 3, confirms: false, discovery_limit: Duration::from_secs(5) };
/// The effort for the final result.
pub(super) const FULL_SEARCH: SearchEffort =
    SearchEffort { gap_runs: 3, runs: 10, confirms: true, discovery_limit: Duration::from_secs(15) };

impl SearchEffort {
    /// Returns the usual number of runs of a search: one timeout that holds, half of it that does not, and
    /// one that is too low or too high.
    pub(super) fn trials(self) -> usize {
        self.gap_runs + self.runs * if self.confirms { 4 } else { 2 }
    }
}

/// Does a quick search for each transport, with the first way of waiting.
pub(super) fn first(session: &mut BenchSession<'_, '_>) -> Result<(), Error> {
    let plan = session.plan;
    for subject in
        plan.subjects().into_iter().filter(|subject| plan.waitings.first() == Some(&subject.waiting))
    {
        find(session, subject, QUICK_SEARCH)?;
    }
    Ok(())
}

/// Does the thorough search. The result of the quick one, some minutes earlier, widens its interval.
pub(super) fn measure(session: &mut BenchSession<'_, '_>, subject: BenchSubject) -> Result<(), Error> {
    find(session, subject, FULL_SEARCH)
}

/// Searches for the timeout of one transport, and stores it in the report. If the search ends early, the lowest
/// timeout that has held by then is stored as unfinished.
fn find(
    session: &mut BenchSession<'_, '_>,
    subject: BenchSubject,
    effort: SearchEffort,
) -> Result<(), Error> {
    let seconds = session.plan.settings.seconds;
    let mut found = None;
    let ended = session.attempt(subject, "the search for a token timeout", |session| {
        let mut run = |token, activity: &str| {
            session.progress.begin(subject, activity);
            trial(session, subject, token, effort.discovery_limit)
        };
        TimeoutSearch {
            effort,
            shortest: subject.kind.least_token(),
            seconds,
            run: &mut run,
            tried: Vec::new(),
            found: &mut found,
        }
        .run()
    });
    let results = session.report.results_mut(subject);
    // An interrupted search does not replace a complete one.
    if let Some(found) = found
        && (!found.unfinished || results.timeout.is_none())
    {
        results.timeout = Some(found.with_interval(results.timeout.as_ref()));
    }
    ended.map(|_| ())
}

/// The result of one run with some token timeout.
#[derive(Clone, Copy, Debug)]
struct TimeoutTrial {
    /// The longest time between two tokens.
    gap: Duration,
    /// Whether a node was declared failed.
    failed: bool,
}

/// Does one run under the heaviest load of the plan: a flood of messages of the middle size. Nodes that do
/// not even find each other count as declared failed.
fn trial(
    session: &mut BenchSession<'_, '_>,
    subject: BenchSubject,
    token: Duration,
    discovery_limit: Duration,
) -> Result<TimeoutTrial, Error> {
    let settings = &session.plan.settings;
    session.link(subject, settings.packet)?;
    let mut sizes = settings.sizes.clone();
    sizes.sort_unstable();
    let bytes = sizes.get(sizes.len() / 2).copied().unwrap_or(1024);
    let ring = RingRun { token, seconds: settings.seconds, bytes, offer: &OfferedLoad::Flood };
    let Ok(results) = rings::run_ring(&mut session.group, settings, &ring, discovery_limit)? else {
        return Ok(TimeoutTrial { gap: token, failed: true });
    };
    let gap = |result: &RingResult| result.rotation.quantiles().map_or(0.0, |quantiles| quantiles.max);
    let longest_gap_us = results.iter().map(gap).fold(0.0, f64::max);
    Ok(TimeoutTrial {
        gap: Duration::from_secs_f64(longest_gap_us / 1e6),
        failed: results.iter().any(|result| result.changes > 0),
    })
}

/// The state of one search for the lowest safe timeout.
struct TimeoutSearch<'a> {
    effort: SearchEffort,
    /// The shortest timeout that the transport accepts. The kernel's own timers are not finer than 1 ms.
    shortest: Duration,
    /// The duration of a run in seconds.
    seconds: f64,
    /// Does one run with a timeout. The text describes the run in the progress report.
    run: &'a mut dyn FnMut(Duration, &str) -> Result<TimeoutTrial, Error>,
    /// The timeouts that were tried so far, as in [`SafeTimeout::tried`].
    tried: Vec<(f64, usize, usize)>,
    /// The lowest timeout that has held so far.
    found: &'a mut Option<SafeTimeout>,
}

impl TimeoutSearch<'_> {
    /// Starts a little above the longest gap between tokens. A timeout that fails is raised, and one whose half
    /// also holds is halved. The search ends at a timeout that holds while its half fails or is not accepted.
    fn run(mut self) -> Result<(), Error> {
        let mut longest_gap = Duration::ZERO;
        for _ in 0..self.effort.gap_runs {
            longest_gap =
                longest_gap.max((self.run)(UNREACHABLE_TIMEOUT, "the longest gap between tokens")?.gap);
        }
        let mut timeout = longest_gap.mul_f64(MARGIN).max(self.shortest);
        loop {
            let holds = self.failures(timeout, 1)? == 0;
            if !holds && timeout >= UNREACHABLE_TIMEOUT {
                return Err(Error::Unfit(format!(
                    "the ring is unstable even with a token timeout of \
                     {timeout:.1?}; check that all nodes reach each other"
                )));
            }
            if !holds {
                timeout = timeout.mul_f64(RAISE_FACTOR);
                continue;
            }
            // It is recorded as unfinished, in case the search is interrupted.
            self.record_result(timeout, longest_gap, None, true);
            // A timeout is not the lowest if half of it also holds.
            let half = (timeout / 2).max(self.shortest);
            let half_failed =
                if half < timeout { Some(self.failures(half, self.effort.runs)?) } else { None };
            if half_failed == Some(0) {
                timeout = half;
                continue;
            }
            // A thorough search runs a second series, because the first may have held by luck.
            let is_confirmed = !self.effort.confirms || self.failures(timeout, 1)? == 0;
            if is_confirmed {
                self.record_result(timeout, longest_gap, half_failed, false);
                return Ok(());
            }
            timeout = timeout.mul_f64(RAISE_FACTOR);
        }
    }

    /// Does a series of runs with a timeout, and returns the number that failed. It stops after `failures_max`
    /// failures.
    fn failures(&mut self, timeout: Duration, failures_max: usize) -> Result<usize, Error> {
        let milliseconds = timeout.as_secs_f64() * 1e3;
        let mut failed = 0;
        let mut runs = 0;
        while runs < self.effort.runs && failed < failures_max {
            failed +=
                usize::from((self.run)(timeout, &format!("token timeout of {milliseconds:.1} ms"))?.failed);
            runs += 1;
        }
        self.tried.push((milliseconds, runs, failed));
        Ok(failed)
    }

    fn record_result(
        &mut self,
        timeout: Duration,
        longest_gap: Duration,
        half_failed: Option<usize>,
        unfinished: bool,
    ) {
        *self.found = Some(SafeTimeout {
            milliseconds: timeout.as_secs_f64() * 1e3,
            interval_ms: None,
            unfinished,
            runs: self.effort.runs,
            further_runs: if self.effort.confirms && !unfinished { self.effort.runs } else { 0 },
            half_failed,
            seconds: self.seconds,
            longest_gap_ms: longest_gap.as_secs_f64() * 1e3,
            tried: self.tried.clone(),
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEAST: Duration = Duration::from_millis(1);

    /// Searches on a simulated ring whose gaps between tokens repeat these times. It is interrupted after
    /// `runs` runs.
    fn search(effort: SearchEffort, gaps_ms: &[u64], runs: usize) -> Option<SafeTimeout> {
        let mut found = None;
        let mut count = 0;
        let mut run = |token, _: &str| {
            if count == runs {
                return Err(Error::Stopped);
            }
            let gap = Duration::from_millis(gaps_ms[count % gaps_ms.len()]);
            count += 1;
            Ok(TimeoutTrial { gap, failed: gap >= token })
        };
        let search = TimeoutSearch {
            effort,
            shortest: LEAST,
            seconds: 1.0,
            run: &mut run,
            tried: Vec::new(),
            found: &mut found,
        };
        let ended = search.run();
        assert_eq!(ended.is_err(), found.as_ref().is_none_or(|found: &SafeTimeout| found.unfinished));
        found
    }

    #[test]
    fn the_lowest_that_holds_is_found_with_an_interval() {
        for effort in [QUICK_SEARCH, FULL_SEARCH] {
            let found = search(effort, &[40, 30, 35], usize::MAX).unwrap().with_interval(None);
            assert!((found.milliseconds - 50.0).abs() < 1e-9, "{found:?}");
            let (low, high) = found.interval();
            assert!(low <= 25.0 && high >= 50.0 && high / low < 5.0, "{found:?}");
            // Three runs give a wider interval than twenty.
            assert_eq!(high > 60.0, !effort.confirms, "{found:?}");
            assert!(found.half_failed.is_some_and(|failed| failed > 0) && !found.unfinished);
        }
    }

    #[test]
    fn a_first_look_that_was_too_long_is_corrected() {
        // The first measurement was disturbed.
        let gaps: Vec<u64> = std::iter::once(400).chain(std::iter::repeat_n(10, 500)).collect();
        let found = search(QUICK_SEARCH, &gaps, usize::MAX).unwrap();
        assert!((10.0..40.0).contains(&found.milliseconds), "{found:?}");
    }

    #[test]
    fn an_interrupted_search_keeps_what_held() {
        assert_eq!(search(FULL_SEARCH, &[40], 2), None);
        assert_eq!(search(FULL_SEARCH, &[40], 12), None);
        let found = search(FULL_SEARCH, &[40], 15).unwrap();
        assert!(found.unfinished && (found.milliseconds - 50.0).abs() < 1e-9, "{found:?}");
        assert_eq!(found.interval(), (40.0, 50.0));
    }

    #[test]
    fn a_ring_that_never_holds_ends_the_search() {
        let mut run = |token, _: &str| Ok(TimeoutTrial { gap: token, failed: true });
        let search = TimeoutSearch {
            effort: QUICK_SEARCH,
            shortest: LEAST,
            seconds: 1.0,
            run: &mut run,
            tried: Vec::new(),
            found: &mut None,
        };
        assert!(search.run().unwrap_err().to_string().contains("even with a token timeout of 12.5s"));
    }

    #[test]
    fn a_second_search_widens_the_interval() {
        let first = search(QUICK_SEARCH, &[20], usize::MAX).unwrap().with_interval(None);
        let second = search(FULL_SEARCH, &[40], usize::MAX).unwrap().with_interval(Some(&first));
        assert!((second.milliseconds - 50.0).abs() < 1e-9);
        assert!(first.interval().0 < 12.5);
        assert_eq!(second.interval(), (12.5, 50.0));
        assert!(second.tried.starts_with(&first.tried) && second.tried.len() > first.tried.len());
    }

    #[test]
    fn a_transport_that_takes_no_shorter_timeout_ends_the_search() {
        let found = search(FULL_SEARCH, &[0], usize::MAX).unwrap();
        assert_eq!((found.milliseconds, found.half_failed, found.interval()), (1.0, None, (1.0, 1.0)));
    }
}
