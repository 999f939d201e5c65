//! Lays out the pairs of a transport as a matrix, and finds the hosts and the links that stand out.

use super::change::{self, FabricChange, LATENCY_SCHEDULING_US, LossCount};
use super::key_comparison::spurious_share;
use super::place::FaultPlace;
use super::{busy_warning, format_number};
use crate::bench::{FabricReport, HostPair, LoadKind, PARTNERS_MAX, TransportResults, median};

/// A pair stands out if even its best run is worse than a good pair by this factor.
const STANDS_OUT: f64 = 1.5;
/// The factor on shared processors, as long as a pair has so few runs that all of them may have been disturbed.
const STANDS_OUT_EARLY: f64 = 3.0;
const EARLY_RUNS_MAX: usize = 2;

/// The results of one transport between the pairs of hosts.
pub struct HostMatrix<'a> {
    /// The transport.
    pub transport: &'a TransportResults,
    /// The names of the rows and of the columns.
    pub hosts: &'a [String],
    /// Whether the figures say nothing about hardware.
    pub is_emulated: bool,
    /// Whether the nodes have had to wait for processors.
    is_shared: bool,
    /// The latency of a good pair in microseconds, and its bandwidth in Gbit/s.
    usual_latency: f64,
    usual_bandwidth: f64,
}

/// What one host has achieved when it sent to another one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum MatrixCell {
    /// The two were not measured together.
    Empty,
    /// Nothing got through.
    Dead,
    /// The medians of the runs.
    Measured {
        /// Half of a round trip, in microseconds.
        latency_us: f64,
        /// The bandwidth in Gbit/s.
        gigabits: f64,
        /// The part of the wire's rate that this is, if that rate is known.
        wire_share: Option<f64>,
        /// Whether the latency, the bandwidth or the loss is much worse than that of other pairs.
        stands_out: bool,
    },
}

impl<'a> HostMatrix<'a> {
    /// Returns the matrix of each transport that has one.
    pub fn all(report: &'a FabricReport) -> Vec<Self> {
        report
            .transports
            .iter()
            .filter(|row| !row.pairs.is_empty())
            .map(|row| Self::new(report, row))
            .collect()
    }

    fn new(report: &'a FabricReport, transport: &'a TransportResults) -> Self {
        let latencies = transport.pairs.iter().filter_map(|pair| median(pair.latencies()));
        let streams =
            transport.pairs.iter().flat_map(|pair| pair.hosts.iter().map(|host| pair.bandwidths(host)));
        let is_emulated = report.emulated(transport).is_some();
        Self {
            transport,
            hosts: &report.hosts,
            is_emulated,
            is_shared: is_emulated || busy_warning(report).is_some(),
            usual_latency: good_cost(latencies.collect()),
            usual_bandwidth: good_cost(streams.filter_map(median).map(f64::recip).collect()).recip(),
        }
    }

    /// Returns the name of the transport, with the rate of its wires.
    pub fn title(&self) -> String {
        let rates = || self.transport.pairs.iter().filter_map(|pair| pair.wire_gigabits);
        let wire = match (rates().reduce(f64::min), rates().reduce(f64::max)) {
            (Some(low), Some(high)) if low < high => format!("links of {low} to {high} Gbit/s"),
            (Some(rate), _) => format!("link of {rate} Gbit/s"),
            _ => String::from("link rate unknown"),
        };
        format!(
            "{}; {wire}{}",
            self.transport.full_title(),
            if self.is_emulated { " (EMULATED)" } else { "" }
        )
    }

    /// Says which pairs were chosen, if there are too many hosts to measure all.
    pub fn coverage(&self) -> Option<String> {
        let hosts = self.hosts.len();
        (hosts > PARTNERS_MAX + 1).then(|| {
            format!(
                "{} of the {} pairs were measured: each host with up to {PARTNERS_MAX} others.",
                self.transport.pairs.len(),
                hosts * (hosts - 1) / 2
            )
        })
    }

    /// Returns the cell of a sender and a receiver.
    pub fn cell(&self, from: &str, to: &str) -> MatrixCell {
        let Some(pair) = self.transport.pairs.iter().find(|pair| pair.is_between(from, to)) else {
            return MatrixCell::Empty;
        };
        let (Some(latency_us), Some(gigabits)) = (median(pair.latencies()), median(pair.bandwidths(from)))
        else {
            return MatrixCell::Dead;
        };
        MatrixCell::Measured {
            latency_us,
            gigabits,
            wire_share: pair.wire_gigabits.map(|wire| gigabits / wire),
            stands_out: self.is_late(pair) || self.is_slow(pair, from) || self.is_lossy(pair),
        }
    }

    /// Returns a sentence for each way in which a host or a link stands out.
    pub fn findings(&self) -> Vec<String> {
        let pairs = &self.transport.pairs;
        let latencies = pairs.iter().filter_map(|pair| median(pair.latencies()));
        let bandwidths =
            pairs.iter().flat_map(|pair| pair.hosts.iter().filter_map(|host| median(pair.bandwidths(host))));
        let losses = pairs.iter().map(|pair| 100.0 * LossCount::total(&LossCount::of_pair(pair)).share());

        let slow = format!(
            "the bandwidth falls from {} to {} Gbit/s",
            format_number(self.usual_bandwidth),
            format_number(bandwidths.fold(f64::INFINITY, f64::min))
        );
        let late = format!(
            "the latency rises from {} to {} us",
            format_number(self.usual_latency),
            format_number(latencies.fold(0.0, f64::max))
        );
        let lossy = format!(
            "up to {} % of the messages are lost or sent again",
            format_number(losses.fold(0.0, f64::max))
        );
        let findings = [
            self.finding("nothing gets through", HostPair::is_dead),
            self.finding(&slow, |pair| pair.hosts.iter().any(|host| self.is_slow(pair, host))),
            self.finding(&late, |pair| self.is_late(pair)),
            self.finding(&lossy, |pair| self.is_lossy(pair)),
        ];
        findings.into_iter().flatten().collect()
    }

    fn finding(&self, problem: &str, is_bad: impl Fn(&HostPair) -> bool) -> Option<String> {
        let place =
            FaultPlace::find(&Vec::from_iter(self.transport.pairs.iter().map(|pair| (pair, is_bad(pair)))))?;
        let start = match &place.hosts[..] {
            [host] => format!("Host {host} is an outlier with"),
            _ => String::from("With"),
        };
        Some(format!("{start} {}: {problem} {}.", self.transport.title(), place.describe()))
    }

    fn factor(&self, pair: &HostPair) -> f64 {
        if self.is_shared && pair.runs.len() <= EARLY_RUNS_MAX { STANDS_OUT_EARLY } else { STANDS_OUT }
    }

    fn is_late(&self, pair: &HostPair) -> bool {
        let limit =
            self.usual_latency * self.factor(pair) + if self.is_shared { LATENCY_SCHEDULING_US } else { 0.0 };
        !pair.runs.is_empty() && pair.latencies().iter().all(|latency| *latency > limit)
    }

    fn is_slow(&self, pair: &HostPair, sender: &str) -> bool {
        !pair.runs.is_empty()
            && pair.bandwidths(sender).iter().all(|rate| rate * self.factor(pair) < self.usual_bandwidth)
    }

    /// Compares the losses with those of a link that has carried as many messages and lost none.
    fn is_lossy(&self, pair: &HostPair) -> bool {
        let runs = LossCount::of_pair(pair);
        let sound = Vec::from_iter(runs.iter().map(|run| LossCount { lost: 0.0, ..*run }));
        let spurious = spurious_share(self.transport.kind, LoadKind::PingPong, 0);
        change::of_losses(&sound, &runs, spurious) == FabricChange::Worse
    }
}

/// Returns a value at the end of the best third. One bad host of three spoils two thirds of the pairs, so the median
/// could be one of its values.
fn good_cost(mut costs: Vec<f64>) -> f64 {
    costs.sort_by(f64::total_cmp);
    costs.get(costs.len().saturating_sub(1) / 3).copied().unwrap_or(f64::INFINITY)
}
