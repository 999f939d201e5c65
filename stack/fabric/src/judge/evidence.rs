//! Summarises the search for a token timeout, and derives the advice that follows from it.

use crate::bench::{IntervalEstimate, SafeTimeout};
use crate::transport::TransportKind;
use serde::Serialize;

/// The default of `token` in corosync.conf(5) of corosync 3.1.7.
pub(super) const COROSYNC_DEFAULT_MS: f64 = 3000.0;
/// The advised timeout is at least this many times every measured figure.
pub(super) const MARGIN: f64 = 3.0;
/// How long a timeout must hold before one below the default is advised. Short runs miss the rare stalls that cause failovers.
pub(super) const LONG_ENOUGH_S: f64 = 600.0;

/// The lowest token timeout that corosync accepts.
pub(super) fn corosync_minimum_ms() -> f64 {
    TransportKind::CorosyncKnet.least_token().as_secs_f64() * 1e3
}

/// The summary of all runs with one token timeout.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct TimeoutRuns {
    /// The timeout in milliseconds.
    pub token_ms: f64,
    /// The number of runs.
    pub runs: usize,
    /// The number of runs in which a healthy node was taken for failed.
    pub failures: usize,
    /// The total duration of the runs without a failure.
    pub held_s: f64,
}

/// The summary of the timeout search on one transport.
#[derive(Debug, Serialize)]
pub struct TimeoutEvidence {
    /// The timeout at which the search ended.
    pub result_ms: f64,
    /// The timeouts that held in every run, in ascending order.
    pub(super) held: Vec<TimeoutRuns>,
    /// The timeouts that failed at least once, in ascending order.
    pub(super) failed: Vec<TimeoutRuns>,
    /// The longest time between two tokens. corosync does not report it.
    pub longest_gap_ms: Option<f64>,
    /// Whether the search was interrupted.
    pub(super) unfinished: bool,
}

impl TimeoutEvidence {
    /// Summarises a search.
    pub fn from_search(search: &SafeTimeout) -> Self {
        let mut all: Vec<TimeoutRuns> = Vec::new();
        for &(token_ms, runs, failures) in search.tried.iter().filter(|(_, runs, _)| *runs > 0) {
            let passes = u32::try_from(runs.saturating_sub(failures)).unwrap_or(u32::MAX);
            let held_s = f64::from(passes) * search.seconds;
            match all.iter_mut().find(|tried| is_same(tried.token_ms, token_ms)) {
                Some(tried) => {
                    tried.runs += runs;
                    tried.failures += failures;
                    tried.held_s += held_s;
                }
                None => all.push(TimeoutRuns { token_ms, runs, failures, held_s }),
            }
        }
        all.sort_by(|a, b| a.token_ms.total_cmp(&b.token_ms));
        let (held, failed) = all.into_iter().partition(|tried| tried.failures == 0);
        Self {
            result_ms: search.milliseconds,
            held,
            failed,
            longest_gap_ms: (search.longest_gap_ms > 0.0).then_some(search.longest_gap_ms),
            unfinished: search.unfinished,
        }
    }

    /// Returns the runs with the timeout at which the search ended.
    pub fn result(&self) -> Option<&TimeoutRuns> {
        self.held.iter().chain(&self.failed).find(|tried| is_same(tried.token_ms, self.result_ms))
    }

    /// Returns the highest timeout that has failed.
    pub fn highest_failed_ms(&self) -> Option<f64> {
        self.failed.last().map(|tried| tried.token_ms)
    }
}

/// Returns whether two timeouts are equal. Halving a timeout may change its last nanosecond.
fn is_same(a_ms: f64, b_ms: f64) -> bool {
    (a_ms - b_ms).abs() < 1e-4
}

/// Returns the range within which a difference between two searches counts as noise. Its ends need not have been tried.
pub fn noise(search: &SafeTimeout) -> IntervalEstimate {
    let (low, high) = search.interval();
    let high = high.max(TimeoutEvidence::from_search(search).highest_failed_ms().unwrap_or(0.0));
    IntervalEstimate { value: search.milliseconds, low, high }
}

/// A reason why a measurement does not justify a timeout below corosync's default.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum MeasurementDoubt {
    Emulated,
    Unfinished,
    TooShort,
}

/// The token timeout to configure.
#[derive(Debug, PartialEq, Serialize)]
pub(super) struct TimeoutAdvice {
    pub(super) token_ms: f64,
    pub(super) margin: f64,
    pub(super) doubts: Vec<MeasurementDoubt>,
}

impl TimeoutAdvice {
    pub(super) fn from_evidence(evidence: &TimeoutEvidence, is_emulated: bool) -> Self {
        let is_long =
            evidence.result().is_some_and(|runs| runs.failures == 0 && runs.held_s >= LONG_ENOUGH_S);
        let mut doubts = Vec::new();
        if is_emulated {
            doubts.push(MeasurementDoubt::Emulated);
        }
        if evidence.unfinished {
            doubts.push(MeasurementDoubt::Unfinished);
        }
        if !is_long {
            doubts.push(MeasurementDoubt::TooShort);
        }
        let highest = [evidence.highest_failed_ms(), evidence.longest_gap_ms]
            .into_iter()
            .flatten()
            .fold(evidence.result_ms, f64::max);
        let floor = if doubts.is_empty() { corosync_minimum_ms() } else { COROSYNC_DEFAULT_MS };
        // Rounded up to 10 ms, because more digits would suggest a precision that the search does not have.
        let token_ms = ((highest * MARGIN).max(floor) / 10.0).ceil() * 10.0;
        Self { token_ms, margin: MARGIN, doubts }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Returns a search that ended at `result_ms`, with runs of `seconds`.
    pub(in crate::judge) fn search(
        result_ms: f64,
        seconds: f64,
        tried: &[(f64, usize, usize)],
    ) -> SafeTimeout {
        SafeTimeout {
            milliseconds: result_ms,
            interval_ms: None,
            unfinished: false,
            runs: 10,
            further_runs: 10,
            half_failed: Some(1),
            seconds,
            longest_gap_ms: 0.0,
            tried: tried.to_vec(),
        }
    }

    /// Returns a search in which `result_ms` held for exactly ten minutes.
    fn long(result_ms: f64) -> SafeTimeout {
        search(result_ms, 30.0, &[(result_ms, 10, 0), (result_ms / 2.0, 10, 4), (result_ms, 10, 0)])
    }

    fn advice(search: &SafeTimeout, is_emulated: bool) -> (f64, Vec<MeasurementDoubt>) {
        let advice = TimeoutAdvice::from_evidence(&TimeoutEvidence::from_search(search), is_emulated);
        (advice.token_ms, advice.doubts)
    }

    #[test]
    fn runs_are_added_up_and_one_failure_makes_a_timeout_failed() {
        let tried = [(40.0, 10, 0), (20.0, 10, 0), (20.0, 4, 1), (40.0, 10, 0)];
        let evidence = TimeoutEvidence::from_search(&search(40.0, 0.5, &tried));
        assert_eq!(evidence.held, [TimeoutRuns { token_ms: 40.0, runs: 20, failures: 0, held_s: 10.0 }]);
        assert_eq!(evidence.failed, [TimeoutRuns { token_ms: 20.0, runs: 14, failures: 1, held_s: 6.5 }]);
    }

    #[test]
    fn advice_has_a_margin_above_what_held_what_failed_and_the_longest_gap() {
        assert_eq!(advice(&long(101.0), false), (310.0, vec![]));
        assert_eq!(advice(&SafeTimeout { longest_gap_ms: 200.0, ..long(101.0) }, false), (600.0, vec![]));
        let mut failed_higher = long(101.0);
        failed_higher.tried.push((150.0, 3, 1));
        assert_eq!(advice(&failed_higher, false), (450.0, vec![]));
    }

    #[test]
    fn advice_is_never_below_the_minimum_of_corosync() {
        assert_eq!(advice(&long(2.0), false), (130.0, vec![]));
    }

    #[test]
    fn a_weak_measurement_never_gives_advice_below_the_default() {
        assert_eq!(advice(&long(20.0), true), (3000.0, vec![MeasurementDoubt::Emulated]));
        let unfinished = SafeTimeout { unfinished: true, ..long(20.0) };
        assert_eq!(advice(&unfinished, false), (3000.0, vec![MeasurementDoubt::Unfinished]));
        let short = SafeTimeout { seconds: 29.9, ..long(20.0) };
        let failed_once = search(20.0, 3600.0, &[(20.0, 2, 1), (20.0, 20, 0)]);
        for weak in [short, failed_once, search(20.0, 3600.0, &[])] {
            assert_eq!(advice(&weak, false), (3000.0, vec![MeasurementDoubt::TooShort]), "{weak:?}");
        }
    }

    #[test]
    fn the_margin_also_applies_above_the_default() {
        assert_eq!(advice(&long(1500.0), true), (4500.0, vec![MeasurementDoubt::Emulated]));
    }

    #[test]
    fn the_noise_covers_a_failure_above_the_result() {
        let search = search(16.0, 1.0, &[(28.0, 8, 1), (16.0, 10, 0), (8.0, 10, 4)]);
        assert_eq!(noise(&search), IntervalEstimate { value: 16.0, low: 8.0, high: 28.0 });
    }
}
