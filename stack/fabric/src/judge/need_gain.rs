//! Judges for one need by what factor RDMA is better than IP, or why that is unknown.
//!
//! Each gain is reported as a factor with a 95 % confidence interval. Calculating the interval requires five runs. For bulk
//! data, the interval is widened to allow for a timing error of 10 ms in each stream. RDMA counts as better or worse if the
//! interval excludes 1 and the difference is at least 5 %. Otherwise, the two are "about the same" if the whole interval lies
//! between 0.8 and 1.25. If it does not, the outcome is unknown. The outcome is also unknown if a transport on the
//! slower side has failed.

use crate::bench::{FabricReport, TransportResults};
use crate::transport::{TransportKind, WaitMode};
use fencelab_base::statistics::RatioInterval;
use serde::Serialize;

use super::need::{ClusterNeed, Measurement, RunSource};
use super::{evidence, format_number, format_size};

/// A difference below this factor does not matter, even if it is beyond the noise.
pub(super) const WORTH_MENTIONING: f64 = 1.05;
/// An interval that reaches this factor, for either side, does not show that the two are about the same.
const CLEAR_GAIN: f64 = 1.25;

/// The comparison for one need, between the best transport of each side.
#[derive(Serialize)]
pub struct NeedGain {
    pub(super) need: ClusterNeed,
    /// What both sides have done.
    operation: &'static str,
    /// The best transport of RDMA.
    pub rdma: SideResult,
    /// The best transport of IP.
    pub ip: SideResult,
    /// The unit of their values.
    pub unit: &'static str,
    /// How many times better RDMA is.
    factor: f64,
    /// The confidence interval of the factor, from the scatter of the runs alone.
    interval: Option<(f64, f64)>,
    pub(super) outcome: GainOutcome,
    pub(super) text: String,
    /// The need with the size of its messages.
    #[serde(skip)]
    pub title: String,
    /// Whether the messages had a size that can show the need.
    #[serde(skip)]
    pub(super) has_right_size: bool,
    /// Whether it is shown with its way of waiting.
    #[serde(skip)]
    pub(super) names_waiting: bool,
}

/// The result of the best transport of one side.
#[derive(Serialize)]
pub struct SideResult {
    transport: String,
    /// The number of connections or queue pairs of a stream, if it has several.
    variant: Option<String>,
    pub(super) value: f64,
    /// The bound of the value's systematic error.
    error: Option<f64>,
    /// The value of each run.
    #[serde(skip)]
    pub runs: Vec<f64>,
    /// The transport, its way of waiting, and the index of its network.
    #[serde(skip)]
    pub route: (TransportKind, WaitMode, Option<usize>),
    /// How often the receiver was not ready in a run.
    #[serde(skip)]
    rnr: f64,
}

/// Whether RDMA is better.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum GainOutcome {
    Gains,
    Loses,
    Nothing,
    /// The runs, their errors or their messages do not allow any of the others.
    Unknown,
}

/// The transports of one side of a comparison, in one way of waiting.
pub(super) struct ComparedSide<'a> {
    /// Those with results.
    pub(super) measured: Vec<&'a TransportResults>,
    /// One that has failed, and might have been the best.
    pub(super) failed: Option<&'a TransportResults>,
}

impl NeedGain {
    /// Compares the best transports of both sides. Returns `None` if one side has no result.
    pub(super) fn new(
        need: ClusterNeed,
        report: &FabricReport,
        rdma: &ComparedSide<'_>,
        ip: &ComparedSide<'_>,
    ) -> Option<Self> {
        let source = need.source(&rdma.measured, &ip.measured)?;
        let best = [need.best(&rdma.measured, source)?, need.best(&ip.measured, source)?];
        let [rdma_result, ip_result] = best.each_ref().map(|best| SideResult::new(need, report, best));
        let [numerator, denominator] = in_order(need, best.each_ref());
        let definition = need.definition();
        let size = match source {
            RunSource::CasesLike(model) if model.bytes > 0 => format!(" ({})", format_size(model.bytes)),
            _ => String::new(),
        };
        let mut gain = Self {
            need,
            operation: "send",
            rdma: rdma_result,
            ip: ip_result,
            unit: definition.unit,
            factor: need.usable(numerator.median) / need.usable(denominator.median),
            interval: interval(need, numerator, denominator),
            outcome: GainOutcome::Unknown,
            text: String::new(),
            title: format!("{}{size}", definition.title),
            has_right_size: need.wrong_size(source).is_none(),
            names_waiting: false,
        };

        let (outcome, conclusion) = match need.wrong_size(source) {
            Some(why) => unknown(why),
            None => gain.judge(),
        };
        let loser = if outcome == GainOutcome::Gains { ip } else { rdma };
        let (outcome, conclusion) = match loser.failed.filter(|_| outcome != GainOutcome::Unknown) {
            Some(failed) => {
                unknown(&format!("it is unknown whether RDMA gains, because {} has failed", failed.title()))
            }
            None => (outcome, conclusion),
        };

        let [rdma_text, ip_text] = [&gain.rdma, &gain.ip].map(|side| side.describe(gain.unit));
        gain.outcome = outcome;
        gain.text = format!("{}: {conclusion}. {rdma_text}; {ip_text}.", gain.title);
        Some(gain)
    }

    /// Returns the words that say how the nodes have waited for messages.
    pub(super) fn waiting_words(&self) -> &'static str {
        match self.rdma.route.1 {
            WaitMode::Polled => "with polling",
            WaitMode::Events => "with sleeping",
        }
    }

    /// Adds those words to its title, so that it can stand beside the other way of waiting.
    pub(super) fn name_waiting(&mut self) {
        let title = format!("{}, {}", self.title, self.waiting_words());
        self.text = self.text.replacen(&self.title, &title, 1);
        (self.title, self.names_waiting) = (title, true);
    }

    /// Says whether RDMA gains, or why that cannot be said.
    fn judge(&self) -> (GainOutcome, String) {
        let minimum = evidence::corosync_minimum_ms();
        if self.need == ClusterNeed::TokenTimeout && self.rdma.value.max(self.ip.value) <= minimum {
            let text =
                format!("RDMA gains nothing, because corosync accepts no token timeout below {minimum} ms");
            return (GainOutcome::Nothing, text);
        }
        let [numerator, denominator] = in_order(self.need, [&self.rdma, &self.ip]);
        let (Some(numerator_error), Some(denominator_error)) = (numerator.error, denominator.error) else {
            return unknown(
                "RDMA and IP are not compared, because the kernel's receive processing was not measured",
            );
        };
        let Some((low, high)) = self.interval else {
            return unknown("there are too few runs to say whether RDMA gains (use --repeat 5)");
        };

        // Each side may be wrong by its whole error, in the direction that matters.
        let [above, below] = [numerator_error / numerator.value, denominator_error / denominator.value];
        let lowest = low * (1.0 - above).max(0.0) / (1.0 + below);
        let highest = high * (1.0 + above) / (1.0 - below).max(0.0);
        let (outcome, text) = judge_factor(self.factor, lowest, highest);
        let is_hidden_by_error =
            judge_factor(self.factor, low, high).0 != GainOutcome::Unknown || highest.is_infinite();
        if outcome == GainOutcome::Unknown && is_hidden_by_error {
            return unknown("it is unknown whether RDMA gains, because the difference is within the errors");
        }

        // If only one side held a timeout below corosync's minimum, the factor was computed with that minimum.
        let lower = self.rdma.value.min(self.ip.value);
        if self.need.usable(lower) > lower {
            return (outcome, format!("{text}, counted from corosync's minimum of {minimum} ms"));
        }
        (outcome, text)
    }
}

impl SideResult {
    fn new(need: ClusterNeed, report: &FabricReport, best: &Measurement<'_>) -> Self {
        Self {
            transport: best.transport.title().to_owned(),
            variant: best.case.filter(|_| need.is_of_stream()).and_then(|case| case.offer.clone()),
            value: best.median,
            error: need.systematic_error(report, best),
            runs: best.runs.clone(),
            route: (best.transport.kind, best.transport.waiting, best.transport.network),
            rnr: best.case.and_then(|case| case.median("rnr")).unwrap_or_default(),
        }
    }

    /// Returns the name of the transport, with its variant.
    pub fn name(&self) -> String {
        match &self.variant {
            Some(variant) => format!("{}, {variant}", self.transport),
            None => self.transport.clone(),
        }
    }

    fn describe(&self, unit: &str) -> String {
        let error = self.error.filter(|error| *error > 0.0);
        let error = error.map_or_else(String::new, |error| format!(" ± {}", format_number(error)));
        let rnr =
            if self.rnr > 0.0 { format!(", {:.0} RNR in a run", self.rnr.ceil()) } else { String::new() };
        format!("{}{error} {unit} with {}{rnr}", format_number(self.value), self.name())
    }
}

/// Orders the sides so that the first divided by the second is above 1 if RDMA is better.
fn in_order<T>(need: ClusterNeed, [rdma, ip]: [T; 2]) -> [T; 2] {
    if need.is_more_better() { [rdma, ip] } else { [ip, rdma] }
}

fn unknown(why: &str) -> (GainOutcome, String) {
    (GainOutcome::Unknown, why.to_owned())
}

/// Returns the interval of the ratio of two measurements, if their runs give a finite one.
fn interval(
    need: ClusterNeed,
    numerator: &Measurement<'_>,
    denominator: &Measurement<'_>,
) -> Option<(f64, f64)> {
    let (low, high) = if need == ClusterNeed::TokenTimeout {
        // A search has only one result, so its noise takes the place of the scatter of runs.
        let numerator = evidence::noise(numerator.transport.timeout.as_ref()?);
        let denominator = evidence::noise(denominator.transport.timeout.as_ref()?);
        let low = need.usable(numerator.low) / need.usable(denominator.high);
        let high = need.usable(numerator.high) / need.usable(denominator.low);
        (low, high)
    } else {
        let ratio = RatioInterval::from_runs(&denominator.runs, &numerator.runs)?;
        (ratio.low, ratio.high)
    };
    if low.is_finite() && high.is_finite() { Some((low, high)) } else { None }
}

/// Judges the factor by which RDMA is better, with its interval from `low` to `high`.
///
/// A gain or a loss needs an interval that excludes 1, and a factor that is worth mentioning. Otherwise the outcome is
/// unknown if the interval still allows a clear gain or a clear loss.
fn judge_factor(factor: f64, low: f64, high: f64) -> (GainOutcome, String) {
    let times = |factor: f64, low: f64, high: f64| {
        if high.is_finite() {
            format!("a factor of {factor:.2} ({low:.2} to {high:.2})")
        } else {
            format!("a factor of at least {low:.2}")
        }
    };
    if low > 1.0 && factor >= WORTH_MENTIONING {
        (GainOutcome::Gains, format!("RDMA is better by {}", times(factor, low, high)))
    } else if high < 1.0 && factor <= 1.0 / WORTH_MENTIONING {
        (GainOutcome::Loses, format!("RDMA is worse by {}", times(1.0 / factor, 1.0 / high, 1.0 / low)))
    } else if high >= CLEAR_GAIN || low <= 1.0 / CLEAR_GAIN {
        unknown(&format!(
            "the runs scatter too much to say whether RDMA gains; they show {}",
            times(factor, low, high)
        ))
    } else {
        (GainOutcome::Nothing, format!("RDMA and IP are about the same, at {}", times(factor, low, high)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wide_interval_does_not_show_that_nothing_is_gained() {
        assert_eq!(judge_factor(4.0, 0.9, 12.0).0, GainOutcome::Unknown);
        assert_eq!(judge_factor(0.26, 0.25, 1.03).0, GainOutcome::Unknown);
        assert_eq!(judge_factor(1.0, 0.9, 1.1).0, GainOutcome::Nothing);
    }
}
