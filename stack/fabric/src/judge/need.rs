//! The things that a cluster wants from its interconnect, and the measurements that show each.

use crate::bench::{
    BULK_BYTES, CONTENDED, FabricReport, LoadKind, MeasuredCase, NodeFailure, RunFigures, TransportResults,
    UNCONTENDED,
};
use fencelab_base::statistics::median;
use serde::Serialize;

use super::{evidence, replay};

/// Longer messages show the bandwidth, and not the latency.
const SHORT_BYTES: usize = 4 << 10;
/// How late a node may notice the first or the last message of a stream: about one time slice of the scheduler.
const STREAM_EDGE_SECONDS: f64 = 0.01;

/// Something that a cluster needs from its interconnect.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum ClusterNeed {
    Latency,
    BulkData,
    BulkProcessorTime,
    TokenTimeout,
    Detection,
    OrderedLatency,
    OrderedRate,
    FreeLocks,
    ContendedLocks,
    RecordedDelay,
    RecordedRoundTrip,
    RecordedProcessorTime,
}

/// How a need is named and measured.
pub(super) struct NeedDefinition {
    pub(super) title: &'static str,
    /// Its name within a sentence.
    pub(super) noun: &'static str,
    /// The figure of a case that measures it. It is empty if the need is not measured by cases.
    figure: &'static str,
    pub(super) unit: &'static str,
}

/// The measurements of a transport that count for a need.
#[derive(Clone, Copy)]
pub(super) enum RunSource<'a> {
    TimeoutSearch,
    KilledNodes,
    /// The cases with the message size and the offer of this one.
    CasesLike(&'a MeasuredCase),
}

/// The runs of one measurement of a transport.
pub(super) struct Measurement<'a> {
    pub(super) transport: &'a TransportResults,
    pub(super) case: Option<&'a MeasuredCase>,
    pub(super) median: f64,
    pub(super) runs: Vec<f64>,
}

impl ClusterNeed {
    pub(super) const ALL: [Self; 12] = [
        Self::Latency,
        Self::BulkData,
        Self::BulkProcessorTime,
        Self::TokenTimeout,
        Self::Detection,
        Self::OrderedLatency,
        Self::OrderedRate,
        Self::FreeLocks,
        Self::ContendedLocks,
        Self::RecordedDelay,
        Self::RecordedRoundTrip,
        Self::RecordedProcessorTime,
    ];

    pub(super) fn definition(self) -> NeedDefinition {
        let (title, noun, figure, unit) = match self {
            Self::Latency => ("Latency, one way in a ping-pong of sends", "latency", "latency_p50_us", "us"),
            Self::BulkData => ("Bulk data, a stream of sends", "bandwidth", "gigabits_per_s", "Gbit/s"),
            Self::BulkProcessorTime => {
                ("Processor time of both hosts for that stream", "processor time", "asks_s_per_gb", "s/GB")
            }
            Self::TokenTimeout => ("Failure detection, lowest token timeout", "token timeout", "", "ms"),
            Self::Detection => {
                ("Failure detection, at the same token timeout", "failure detection", "", "ms")
            }
            // The sender's own clock times this, so the error between the clocks of hosts does not enter.
            Self::OrderedLatency => ("Ordered messages, delay", "delay", "rtt_avg_us", "us"),
            Self::OrderedRate => ("Ordered messages, rate", "message rate", "messages_per_s", "messages/s"),
            Self::FreeLocks => ("Locks without contention, wait", "free locks", "lock_p50_us", "us"),
            Self::ContendedLocks => {
                ("Locks with contention, rate", "contended locks", "locks_per_s", "locks/s")
            }
            Self::RecordedDelay => ("Recorded messages, delay", "delay", "transfer_p50_us", "us"),
            Self::RecordedRoundTrip => ("Recorded messages, ordered round trip", "delay", "rtt_avg_us", "us"),
            Self::RecordedProcessorTime => {
                ("Recorded messages, processor time", "processor time", "cpu_us", "us")
            }
        };
        NeedDefinition { title, noun, figure, unit }
    }

    /// Returns whether it is a property of the link itself. These lead the answer.
    pub(super) fn is_of_link(self) -> bool {
        self == Self::Latency || self.is_of_stream()
    }

    /// Returns whether the fastest stream of the longest messages shows it.
    pub(super) fn is_of_stream(self) -> bool {
        matches!(self, Self::BulkData | Self::BulkProcessorTime)
    }

    pub(super) fn is_more_better(self) -> bool {
        matches!(self, Self::OrderedRate | Self::ContendedLocks | Self::BulkData)
    }

    fn is_measured_by(self, case: &MeasuredCase) -> bool {
        let offer = case.offer.as_deref().unwrap_or_default();
        match (self, case.load) {
            // IP can neither write nor read the peer's memory, so only sends are compared.
            (Self::Latency, LoadKind::PingPong) | (Self::BulkData, LoadKind::Stream) => true,
            (Self::BulkProcessorTime, LoadKind::Stream) => !seconds_per_gigabyte(case).is_empty(),
            // The delay is measured at a fixed rate, whose offer ends in `/s`.
            (Self::OrderedLatency, LoadKind::Ring) => offer.ends_with("/s"),
            (Self::OrderedRate, LoadKind::Ring) => offer == "flood",
            (Self::FreeLocks, LoadKind::Locks) => offer == UNCONTENDED,
            (Self::ContendedLocks, LoadKind::Locks) => offer == CONTENDED,
            (Self::RecordedRoundTrip, LoadKind::Ring) => replay::is_replayed(case),
            // A ring spends its processor time on the token, which goes round as fast as it can.
            (Self::RecordedDelay | Self::RecordedProcessorTime, LoadKind::Replay) => true,
            _ => false,
        }
    }

    /// Returns the measurement that this need has to itself. The other needs are measured by cases.
    fn own_source(self) -> Option<RunSource<'static>> {
        match self {
            Self::TokenTimeout => Some(RunSource::TimeoutSearch),
            Self::Detection => Some(RunSource::KilledNodes),
            _ => None,
        }
    }

    /// Returns the load under which both sides are compared: the longest messages that both carry for bulk data, and
    /// otherwise the shortest.
    pub(super) fn source<'a>(
        self,
        rdma: &[&TransportResults],
        ip: &[&'a TransportResults],
    ) -> Option<RunSource<'a>> {
        if let Some(source) = self.own_source() {
            return Some(source);
        }
        let cases = ip.iter().copied().flat_map(|tested| &tested.cases);
        let shared = cases.filter(|case| {
            self.is_measured_by(case) && self.best(rdma, RunSource::CasesLike(case)).is_some()
        });
        let model = match self {
            _ if self.is_of_stream() => shared.max_by_key(|case| case.bytes),
            _ => shared.min_by_key(|case| case.bytes),
        };
        model.map(RunSource::CasesLike)
    }

    /// Says why messages of the size that was measured cannot show this need.
    pub(super) fn wrong_size(self, source: RunSource<'_>) -> Option<&'static str> {
        let RunSource::CasesLike(model) = source else { return None };
        match self {
            Self::Latency if model.bytes > SHORT_BYTES => {
                Some("these messages are too long to say whether RDMA gains (use --sizes 64)")
            }
            _ if self.is_of_stream() && model.bytes < BULK_BYTES => {
                Some("these messages are too short to say whether RDMA gains (use --sizes 64K)")
            }
            _ => None,
        }
    }

    /// Returns the runs of each measurement of this need on a transport, with their case if they have one.
    fn runs<'a>(
        self,
        tested: &'a TransportResults,
        source: RunSource<'_>,
    ) -> Vec<(Option<&'a MeasuredCase>, Vec<f64>)> {
        match source {
            RunSource::TimeoutSearch => {
                tested.timeout.iter().map(|search| (None, vec![search.milliseconds])).collect()
            }
            RunSource::KilledNodes => {
                let killed = tested.detection.iter().filter(|found| found.how == NodeFailure::Killed);
                killed.map(|found| (None, found.runs_ms.clone())).collect()
            }
            RunSource::CasesLike(model) => {
                // The offer of a stream is its number of connections, of which each side gets its best.
                let is_like = |case: &MeasuredCase| {
                    case.bytes == model.bytes && (self.is_of_stream() || case.offer == model.offer)
                };
                let cases = tested.cases.iter().filter(|case| self.is_measured_by(case) && is_like(case));
                cases.map(|case| (Some(case), case.values(self.definition().figure))).collect()
            }
        }
    }

    /// Returns whether one of these transports has measured it.
    pub(super) fn is_measured_in(self, side: &[&TransportResults]) -> bool {
        side.iter().any(|tested| match self.own_source() {
            Some(source) => !self.runs(tested, source).is_empty(),
            None => tested.cases.iter().any(|case| self.is_measured_by(case)),
        })
    }

    /// Returns the best measurement among some transports.
    pub(super) fn best<'a>(
        self,
        side: &[&'a TransportResults],
        source: RunSource<'_>,
    ) -> Option<Measurement<'a>> {
        if self == Self::BulkProcessorTime {
            let fastest = Self::BulkData.best(side, source)?;
            let runs = seconds_per_gigabyte(fastest.case?);
            return Some(Measurement {
                median: median(runs.clone()).filter(|it| *it > 0.0)?,
                runs,
                ..fastest
            });
        }
        let mut measurements = Vec::new();
        for &transport in side {
            for (case, runs) in self.runs(transport, source) {
                if let Some(median) = median(runs.clone())
                    && median > 0.0
                {
                    measurements.push(Measurement { transport, case, median, runs });
                }
            }
        }
        let sign = if self.is_more_better() { 1.0 } else { -1.0 };
        measurements.into_iter().max_by(|a, b| (sign * a.median).total_cmp(&(sign * b.median)))
    }

    /// Returns the part of a figure that counts. A cluster cannot use a lower token timeout than corosync accepts.
    pub(super) fn usable(self, value: f64) -> f64 {
        if self == Self::TokenTimeout { value.max(evidence::corosync_minimum_ms()) } else { value }
    }

    /// Returns the most by which a median can be wrong however many runs there are, or `None` if nothing bounds that.
    pub(super) fn systematic_error(
        self,
        report: &FabricReport,
        measurement: &Measurement<'_>,
    ) -> Option<f64> {
        let stated = |figure| measurement.case?.median(figure);
        // Only nodes on one machine have one clock. The kernel receives there in the time of the sender.
        let processor_error_us = stated("cpu_error_us").or((report.clock_error_us == 0.0).then_some(0.0));
        match self {
            Self::BulkData => Some(measurement.median * STREAM_EDGE_SECONDS / report.settings.seconds),
            Self::RecordedDelay => stated("clock_error_us").or(Some(report.clock_error_us)),
            Self::RecordedProcessorTime => processor_error_us,
            Self::BulkProcessorTime => Some(processor_error_us? * 1e3 / measurement.case?.bytes as f64),
            // One clock times each of these from its start to its end.
            _ => Some(0.0),
        }
    }
}

/// Returns for each run of a stream the processor time that its sender and its receiver have spent on a gigabyte.
fn seconds_per_gigabyte(case: &MeasuredCase) -> Vec<f64> {
    let both =
        |run: &RunFigures| Some(run.figures.get("asks_s_per_gb")? + run.figures.get("answers_s_per_gb")?);
    case.runs.iter().filter_map(both).collect()
}
