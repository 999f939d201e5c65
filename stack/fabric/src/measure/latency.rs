//! Histograms of latencies, which can be merged across nodes.

use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};

/// The longest latency that is distinguished, in nanoseconds: an hour.
const LATENCY_MAX_NS: u64 = 3_600_000_000_000;

/// A histogram of latencies in nanoseconds, with three significant digits.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(from = "Vec<(u64, u64)>", into = "Vec<(u64, u64)>")]
pub struct LatencyHistogram(Histogram<u64>);

impl Default for LatencyHistogram {
    fn default() -> Self {
        // Only invalid bounds could make this fail.
        Self(Histogram::new_with_bounds(1, LATENCY_MAX_NS, 3).unwrap_or_else(|error| unreachable!("{error}")))
    }
}

impl LatencyHistogram {
    /// Records one latency in nanoseconds.
    pub fn record(&mut self, nanoseconds: u64) {
        self.0.saturating_record(nanoseconds.max(1));
    }

    /// Adds the latencies of another histogram.
    pub fn add(&mut self, other: &Self) {
        for (value, count) in pairs(&other.0) {
            self.0.saturating_record_n(value, count);
        }
    }

    /// Returns the number of latencies.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.0.len()
    }

    /// Returns the number of latencies of at least these nanoseconds.
    pub(crate) fn count_from(&self, nanoseconds: u64) -> u64 {
        self.0.count_between(nanoseconds, LATENCY_MAX_NS)
    }

    /// Returns how many values exceed the lowest one by at least some nanoseconds.
    pub(crate) fn count_later_by(&self, nanoseconds: u64) -> u64 {
        self.count_from(self.0.min().saturating_add(nanoseconds).min(LATENCY_MAX_NS))
    }

    /// Returns the quantiles, or `None` if the histogram is empty.
    #[must_use]
    pub fn quantiles(&self) -> Option<LatencyQuantiles> {
        let quantile_us = |quantile| micros(self.0.value_at_quantile(quantile));
        (!self.0.is_empty()).then(|| LatencyQuantiles {
            count: self.0.len(),
            min: micros(self.0.min()),
            mean: self.0.mean() / 1000.0,
            p50: quantile_us(0.5),
            p99: quantile_us(0.99),
            p999: quantile_us(0.999),
            p9999: quantile_us(0.9999),
            max: micros(self.0.max()),
        })
    }
}

fn micros(nanoseconds: u64) -> f64 {
    std::time::Duration::from_nanos(nanoseconds).as_secs_f64() * 1e6
}

fn pairs(histogram: &Histogram<u64>) -> impl Iterator<Item = (u64, u64)> + '_ {
    histogram.iter_recorded().map(|item| (item.value_iterated_to(), item.count_at_value()))
}

impl From<Vec<(u64, u64)>> for LatencyHistogram {
    fn from(pairs: Vec<(u64, u64)>) -> Self {
        let mut latency = Self::default();
        for (value, count) in pairs {
            latency.0.saturating_record_n(value.max(1), count);
        }
        latency
    }
}

impl From<LatencyHistogram> for Vec<(u64, u64)> {
    fn from(latency: LatencyHistogram) -> Self {
        pairs(&latency.0).collect()
    }
}

/// The quantiles of a histogram that reports show, in microseconds.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Serialize)]
pub struct LatencyQuantiles {
    /// The number of latencies.
    pub count: u64,
    /// The shortest.
    pub min: f64,
    /// Their mean.
    pub mean: f64,
    /// The median, which perftest calls typical.
    pub p50: f64,
    /// The 99th percentile.
    pub p99: f64,
    /// The 99.9th percentile.
    pub p999: f64,
    /// The 99.99th percentile.
    pub p9999: f64,
    /// The longest.
    pub max: f64,
}
