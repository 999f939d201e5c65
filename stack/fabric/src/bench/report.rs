//! The report of a benchmark, as it is stored in JSON.

use std::collections::BTreeMap;

use fencelab_base::statistics::median;
use serde::{Deserialize, Serialize};

use super::comparison_plan::PlannedComparison;
use super::control::LoopbackControl;
use super::host_pair::HostPair;
use super::linked_nodes::LinkedNodes;
use super::load_kind::CaseKey;
pub use super::load_kind::LoadKind;
use super::port_errors::PortErrors;
use super::recorded::RecordedFigures;
use super::subject::BenchSubject;
use super::timeout::RAISE_FACTOR;
use super::tools::ToolResult;
use crate::measure::{KernelTime, LatencyQuantiles, MachineCpuTime, MachineEnvironment};
use crate::survey::{HostTuning, SetupWarning, SharedNetwork};
use crate::transport::{
    DeliveryGuarantees, NodeId, RdmaEndpoint, RdmaPriority, TransportCounters, TransportKind,
    TransportLimits, WaitMode,
};

/// The results of one benchmark, with its settings and machines.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct FabricReport {
    /// The version of the format.
    pub fabric: String,
    /// When it began (RFC 3339).
    pub started: String,
    /// The command line.
    pub command: String,
    /// How it was measured.
    pub settings: BenchSettings,
    /// The names of the hosts in the order of the nodes, from version 1.13 on. Nodes on this machine have none.
    #[serde(default)]
    pub hosts: Vec<String>,
    /// The hosts of the parts that use only two, from version 1.14 on. Without it, they are the first two hosts.
    #[serde(default)]
    pub typical_pair: Option<[String; 2]>,
    /// The transports that were to be measured, each with a way of waiting, from version 1.13 on.
    #[serde(default)]
    pub planned_transports: Vec<(TransportKind, WaitMode)>,
    /// The nodes' machines, in their order.
    pub environments: Vec<MachineEnvironment>,
    /// The networks that were measured, if the benchmark has chosen them.
    #[serde(default)]
    pub networks: Vec<SharedNetwork>,
    /// Whether it has looked for all networks of the hosts, from version 1.12 on. One that is missing has failed then.
    #[serde(default)]
    pub all_networks: bool,
    /// The subnets that were tried and carry no UDP between all hosts, from version 1.13 on.
    #[serde(default)]
    pub silent_networks: Vec<String>,
    /// The settings of the hosts that may have spoiled the results.
    #[serde(default)]
    pub warnings: Vec<SetupWarning>,
    /// The same about other networks than that of the answer, from version 1.12 on.
    #[serde(default)]
    pub notes: Vec<SetupWarning>,
    /// The settings of each host that can limit an adapter, from version 1.12 on.
    #[serde(default)]
    pub tuning: Vec<HostTuning>,
    /// The comparisons of RDMA with IP, from version 1.12 on. [`Self::comparisons`] also works for earlier ones.
    #[serde(default)]
    pub planned_comparisons: Option<Vec<PlannedComparison>>,
    /// The largest possible difference between the nodes' clocks, in microseconds.
    pub clock_error_us: f64,
    /// What was measured, for each transport and way of waiting.
    pub transports: Vec<TransportResults>,
    /// The error counters of the ports that were used, from version 2.1 on.
    #[serde(default)]
    pub port_errors: Vec<PortErrors>,
    /// The results of perftest and qperf that were given as a baseline.
    #[serde(default)]
    pub other_tools: Vec<ToolResult>,
    /// The figures of the recording whose load was replayed, from version 1.9 on.
    #[serde(default)]
    pub recorded: Option<RecordedFigures>,
    /// The reason why it ended before everything was measured.
    #[serde(default)]
    pub broken_off: Option<String>,
    /// Whether the user interrupted it.
    #[serde(default)]
    pub interrupted: bool,
    /// The machine of each node, with its processor time when the benchmark began.
    #[serde(skip)]
    machines: BTreeMap<NodeId, (MachineEnvironment, Option<MachineCpuTime>)>,
}

/// The settings of a benchmark: sizes, durations, repetitions and timeouts.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct BenchSettings {
    /// The number of nodes in the ring.
    pub nodes: usize,
    /// The message sizes in bytes.
    pub sizes: Vec<usize>,
    /// The number of runs of each case.
    pub repeat: usize,
    /// The number of round trips of a ping-pong.
    pub iterations: u64,
    /// The number of round trips before them that are not measured.
    pub warm_up: u64,
    /// The duration of a stream and of a ring, in seconds.
    pub seconds: f64,
    /// The token timeout while the ring is measured, in milliseconds.
    pub token_ms: f64,
    /// The token timeout for failures, in milliseconds.
    pub detection_token_ms: f64,
    /// The longest packet of the ring, in bytes. Longer messages are fragmented.
    pub packet: usize,
    /// The priority of RDMA packets.
    #[serde(default)]
    pub priority: RdmaPriority,
}

/// The results of one transport with one way of waiting.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct TransportResults {
    /// The transport.
    pub kind: TransportKind,
    /// How messages are awaited.
    pub waiting: WaitMode,
    /// The index of its network in [`FabricReport::networks`].
    #[serde(default)]
    pub network: Option<usize>,
    /// Its name for people, from version 1.7 on.
    #[serde(default)]
    pub label: Option<String>,
    /// The RDMA device that each node has used for `rc` and `ud`.
    #[serde(default)]
    pub devices: Vec<String>,
    /// The ports of those devices, from version 1.8 on.
    #[serde(default)]
    pub endpoints: Vec<RdmaEndpoint>,
    /// Whether the answer is complete without it, because it is on a further network.
    #[serde(default)]
    pub optional: bool,
    /// Why it could not be measured.
    pub unavailable: Option<String>,
    /// Whether the results are emulated, and say nothing about hardware. It is `None` if nothing was
    /// measured, or in a report of version 1.4 or earlier. [`FabricReport::emulated`] also works for those.
    #[serde(default)]
    pub emulated: Option<bool>,
    /// The reason why they are emulated.
    #[serde(default)]
    pub emulated_because: Option<String>,
    /// The measurements that failed, and are therefore missing below.
    #[serde(default)]
    pub troubles: Vec<String>,
    /// The sizes that it can carry.
    pub limits: Option<TransportLimits>,
    /// Its delivery guarantees.
    pub guarantees: Option<DeliveryGuarantees>,
    /// Whether its IP packets may have used another interface than that of the network, from version 1.13 on.
    #[serde(default)]
    pub may_leave_interface: bool,
    /// The matrix of the hosts, from version 1.13 on.
    #[serde(default)]
    pub pairs: Vec<HostPair>,
    /// The measured cases.
    pub cases: Vec<MeasuredCase>,
    /// What the hosts achieved over loopback while a figure did not recover, from version 1.14 on.
    #[serde(default)]
    pub controls: Vec<LoopbackControl>,
    /// The lowest token timeout without a false failover.
    pub timeout: Option<SafeTimeout>,
    /// The times until failures were detected.
    pub detection: Vec<DetectionTimes>,
}

/// All runs of one load with one message size.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct MeasuredCase {
    /// The load.
    pub load: LoadKind,
    /// The size of a message in bytes.
    pub bytes: usize,
    /// The variant of the load: what each node offers to a ring, the queue pairs or connections of a stream that has several,
    /// or whether locks are contended.
    pub offer: Option<String>,
    /// The runs.
    pub runs: Vec<RunFigures>,
}

/// The figures of one run.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct RunFigures {
    /// Figures by their names, see [`FIGURES`](super::FIGURES).
    pub figures: BTreeMap<String, f64>,
    /// All quantiles of what was timed, in microseconds.
    pub quantiles: BTreeMap<String, LatencyQuantiles>,
    /// For a ring that has lost packets, how many each node has missed, from version 2.1 on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missed: Vec<u64>,
}

/// The result of a search for the lowest token timeout that holds.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct SafeTimeout {
    /// The lowest timeout that held, in milliseconds.
    pub milliseconds: f64,
    /// Its interval in milliseconds, which also covers earlier searches of the same benchmark.
    #[serde(default)]
    pub interval_ms: Option<(f64, f64)>,
    /// Whether the search was interrupted, so that a lower timeout may hold too.
    #[serde(default)]
    pub unfinished: bool,
    /// The number of runs in which it held.
    pub runs: usize,
    /// The number of further runs in which it held, after half of it had failed.
    #[serde(default)]
    pub further_runs: usize,
    /// The number of `runs` in which half of the timeout failed, or `None` if the transport accepts no lower
    /// one.
    pub half_failed: Option<usize>,
    /// The duration of a run in seconds.
    pub seconds: f64,
    /// The longest time between two tokens while the timeout was out of reach, in milliseconds. It is 0 for
    /// corosync, which does not report it.
    pub longest_gap_ms: f64,
    /// Each timeout that was tried: its milliseconds, its runs, and the runs in which a node was wrongly
    /// declared failed.
    pub tried: Vec<(f64, usize, usize)>,
}

/// The way in which a node is made to fail.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeFailure {
    /// Its process is killed.
    Killed,
    /// Its process is stopped, and its sockets stay open.
    Frozen,
    /// Its packets no longer get through.
    CutOff,
}

impl NodeFailure {
    /// All kinds of failure.
    pub const ALL: [Self; 3] = [Self::Killed, Self::Frozen, Self::CutOff];

    /// Returns a short name for people.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Killed => "killed",
            Self::Frozen => "frozen",
            Self::CutOff => "cut off",
        }
    }
}

/// The measured times from the failure of a node until the others had a ring without it.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct DetectionTimes {
    /// How the node failed.
    pub how: NodeFailure,
    /// The token timeout, in milliseconds.
    pub token_ms: f64,
    /// The protocol's upper bound, in milliseconds: the token timeout, the consensus, and forming the ring.
    pub expected_ms: f64,
    /// For each run, the time until all the others had the new ring, in milliseconds.
    pub runs_ms: Vec<f64>,
}

impl SafeTimeout {
    /// Returns the uncertainty of the result, in milliseconds. Its bounds need not have been tried.
    #[must_use]
    pub fn interval(&self) -> (f64, f64) {
        self.interval_ms.unwrap_or_else(|| self.bracket())
    }

    /// Returns the highest lower timeout that failed, and the lowest that held.
    fn bracket(&self) -> (f64, f64) {
        let failed = self.tried.iter().filter(|(tried, _, failed)| *failed > 0 && *tried < self.milliseconds);
        let low = failed.map(|(tried, ..)| *tried).max_by(f64::total_cmp);
        // If no lower timeout has failed, an unfinished search still knows that one as short as the longest gap
        // would. A finished search has then reached the shortest timeout that the transport accepts.
        let low = low.unwrap_or(if self.unfinished { self.longest_gap_ms } else { self.milliseconds });
        (low.min(self.milliseconds), self.milliseconds)
    }

    /// Returns the result with its interval.
    ///
    /// The interval also covers an earlier search, because changes on the machine in between are part of the
    /// noise.
    ///
    /// A timeout that held in only a few runs may fail in the next, and the same short search gives another
    /// result a minute later. So without further runs, the interval is one step of the search wider at both
    /// ends.
    pub(super) fn with_interval(self, earlier: Option<&Self>) -> Self {
        let (low, high) = self.bracket();
        let (earlier_low, earlier_high) = earlier.map_or((low, high), Self::bracket);
        let wider = if self.further_runs == 0 && self.half_failed.is_some() { RAISE_FACTOR } else { 1.0 };
        let interval_ms = Some((low.min(earlier_low) / wider, high.max(earlier_high) * wider));
        // A failure in the earlier search was observed too, so it stays in the report.
        let tried = earlier.into_iter().chain([&self]).flat_map(|search| search.tried.clone()).collect();
        Self { interval_ms, tried, ..self }
    }
}

impl DetectionTimes {
    /// Returns the median of the runs, in milliseconds.
    #[must_use]
    pub fn median_ms(&self) -> Option<f64> {
        median(self.runs_ms.clone())
    }
}

impl FabricReport {
    /// The version of the format that is written. The measurements of 1.x can still be compared with it.
    pub const FORMAT: &str = "2.1";

    pub(super) fn new(settings: BenchSettings) -> Self {
        Self {
            fabric: Self::FORMAT.to_owned(),
            started: String::new(),
            command: String::new(),
            settings,
            hosts: Vec::new(),
            typical_pair: None,
            planned_transports: Vec::new(),
            environments: Vec::new(),
            networks: Vec::new(),
            all_networks: false,
            silent_networks: Vec::new(),
            warnings: Vec::new(),
            notes: Vec::new(),
            tuning: Vec::new(),
            planned_comparisons: None,
            clock_error_us: 0.0,
            transports: Vec::new(),
            port_errors: Vec::new(),
            other_tools: Vec::new(),
            recorded: None,
            broken_off: None,
            interrupted: false,
            machines: BTreeMap::new(),
        }
    }

    /// Notes that the user has interrupted the benchmark.
    pub(super) fn interrupt(&mut self) {
        self.interrupted = true;
        self.broken_off = Some("interrupted; the results so far are kept".to_owned());
    }

    /// Returns whether anything was measured.
    pub(super) fn has_figures(&self) -> bool {
        self.transports.iter().any(TransportResults::has_figures)
    }

    /// Returns the names of the hosts in the order of the nodes. Before version 1.13, only the networks have them.
    #[must_use]
    pub fn host_names(&self) -> Vec<&str> {
        match self.networks.first() {
            Some(network) if self.hosts.is_empty() => {
                network.ends.iter().map(|end| end.host.as_str()).collect()
            }
            _ => self.hosts.iter().map(String::as_str).collect(),
        }
    }

    /// Returns the hosts of the parts that use only two, if the hosts have names.
    #[must_use]
    pub fn pair_hosts(&self) -> Option<[&str; 2]> {
        match &self.typical_pair {
            Some([one, other]) => Some([one, other]),
            None => self.host_names().first_chunk().copied(),
        }
    }

    /// Returns whether a required measurement is missing although its transport is available.
    #[must_use]
    pub fn is_incomplete(&self) -> bool {
        self.broken_off.is_some()
            || self.transports.iter().any(|tested| !tested.optional && !tested.troubles.is_empty())
    }

    /// Records the machines and the ports of nodes that have linked a transport. The first call for a node keeps its
    /// processor time, and later calls measure from that how busy other programs have kept the machine.
    pub(super) fn record_link(&mut self, subject: BenchSubject, linked: &LinkedNodes) {
        for ((node, machine), cpu_time) in
            linked.nodes.iter().zip(&linked.environments).zip(&linked.cpu_times)
        {
            let (known, before) = self.machines.entry(*node).or_insert_with(|| (machine.clone(), *cpu_time));
            let others_busy = cpu_time.zip(*before).and_then(|(now, before)| now.others_since(&before));
            *known = MachineEnvironment { others_busy, port_counters: Vec::new(), ..machine.clone() };
        }
        for (node, machine) in linked.nodes.iter().zip(&linked.environments) {
            let host = self.hosts.get(*node).unwrap_or(&machine.host).clone();
            self.record_port_errors(&host, &machine.port_counters);
        }
        self.environments = (0..).map_while(|node| Some(self.machines.get(&node)?.0.clone())).collect();
        self.results_mut(subject).may_leave_interface |= linked.transport.may_leave_interface;

        // The lists of a transport are in the order of the nodes, so a later pair cannot fill them.
        if linked.nodes.starts_with(&[0, 1]) {
            self.clock_error_us = linked.clock_error_us;
            let results = self.results_mut(subject);
            results.devices.clone_from(&linked.devices);
            results.endpoints.clone_from(&linked.endpoints);
        }
    }

    /// Returns the results of a transport, and adds an empty entry if there is none.
    pub(super) fn results_mut(&mut self, subject: BenchSubject) -> &mut TransportResults {
        let BenchSubject { kind, waiting, network } = subject;
        let is_same = |results: &TransportResults| {
            (results.kind, results.waiting, results.network) == (kind, waiting, network)
        };
        let index = self.transports.iter().position(is_same).unwrap_or_else(|| {
            self.transports.push(TransportResults { network, ..TransportResults::new(kind, waiting) });
            self.transports.len() - 1
        });
        &mut self.transports[index]
    }
}

impl TransportResults {
    pub(super) fn new(kind: TransportKind, waiting: WaitMode) -> Self {
        Self {
            kind,
            waiting,
            network: None,
            label: None,
            devices: Vec::new(),
            endpoints: Vec::new(),
            optional: false,
            unavailable: None,
            emulated: None,
            emulated_because: None,
            troubles: Vec::new(),
            limits: None,
            guarantees: None,
            may_leave_interface: false,
            pairs: Vec::new(),
            cases: Vec::new(),
            controls: Vec::new(),
            timeout: None,
            detection: Vec::new(),
        }
    }

    /// Returns whether anything was measured.
    #[must_use]
    pub fn has_figures(&self) -> bool {
        !self.cases.is_empty()
            || self.timeout.is_some()
            || !self.detection.is_empty()
            || self.pairs.iter().any(|pair| !pair.runs.is_empty())
    }

    pub(crate) fn subject(&self) -> BenchSubject {
        BenchSubject { kind: self.kind, waiting: self.waiting, network: self.network }
    }

    /// Adds a run to its case.
    pub(super) fn add(&mut self, load: LoadKind, bytes: usize, offer: Option<String>, run: RunFigures) {
        let same = |case: &&mut MeasuredCase| case.load == load && case.bytes == bytes && case.offer == offer;
        match self.cases.iter_mut().find(same) {
            Some(case) => case.runs.push(run),
            None => self.cases.push(MeasuredCase { load, bytes, offer, runs: vec![run] }),
        }
    }
}

impl MeasuredCase {
    pub(crate) fn key(&self) -> CaseKey {
        CaseKey { load: self.load, bytes: self.bytes, offer: self.offer.clone() }
    }

    /// Returns the value of a figure in each run that has it.
    #[must_use]
    pub fn values(&self, figure: &str) -> Vec<f64> {
        self.runs.iter().filter_map(|run| run.figures.get(figure).copied()).collect()
    }

    /// Returns the median of a figure over the runs.
    #[must_use]
    pub fn median(&self, figure: &str) -> Option<f64> {
        median(self.values(figure))
    }
}

impl RunFigures {
    pub(super) fn put(&mut self, figure: &str, value: f64) {
        if value.is_finite() {
            self.figures.insert(figure.to_owned(), value);
        }
    }

    /// Stores a bandwidth in both units.
    pub(super) fn put_bandwidth(&mut self, bytes_per_second: f64) {
        self.put("megabytes_per_s", bytes_per_second / 1e6);
        self.put("gigabits_per_s", bytes_per_second / 125e6);
    }

    /// Stores the error of a processor time that includes the kernels. Without this figure, it does not include them.
    pub(super) fn put_cpu_error(&mut self, kernel: Option<&[KernelTime]>, messages: f64) {
        if let Some(times) = kernel {
            self.put("cpu_error_us", times.iter().map(|time| time.error).sum::<f64>() * 1e6 / messages);
        }
    }

    /// Stores quantiles, and the figures among them that are compared.
    pub(super) fn put_quantiles(&mut self, name: &str, quantiles: Option<LatencyQuantiles>) {
        let Some(quantiles) = quantiles else { return };
        let LatencyQuantiles { mean, p50, p99, p999, max, .. } = quantiles;
        for (statistic, value) in [("p50", p50), ("mean", mean), ("p99", p99), ("p999", p999), ("max", max)] {
            let figure = format!("{name}_{statistic}_us");
            if super::figure(&figure).is_some() {
                self.put(&figure, value);
            }
        }
        self.quantiles.insert(name.to_owned(), quantiles);
    }

    #[expect(clippy::cast_precision_loss, reason = "counts of a run are far below 2^52")]
    pub(super) fn put_counters(&mut self, counters: &[TransportCounters]) {
        let sum = |field: fn(&TransportCounters) -> u64| counters.iter().map(field).sum::<u64>() as f64;
        self.put("dropped", sum(|counters| counters.dropped));
        self.put("refused", sum(|counters| counters.refused));
        if !counters.iter().any(|counters| counters.is_rnr_unknown) {
            self.put("rnr", sum(|counters| counters.rnr));
        }
        if !counters.iter().any(|counters| counters.are_retransmits_unknown) {
            self.put("transport_retransmits", sum(|counters| counters.retransmits));
        }
        if counters.iter().any(|counters| counters.port_retransmits > 0) {
            self.put("port_retransmits", sum(|counters| counters.port_retransmits));
        }
        self.put("reconnects", sum(|counters| counters.reconnects));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    /// Returns whether everything in `old` is also in `new`, which may have further fields.
    fn is_in(old: &Value, new: &Value) -> bool {
        match (old, new) {
            (Value::Object(old), Value::Object(new)) => {
                old.iter().all(|(name, value)| new.get(name).is_some_and(|new| is_in(value, new)))
            }
            (Value::Array(old), Value::Array(new)) => {
                old.len() == new.len() && old.iter().zip(new).all(|(old, new)| is_in(old, new))
            }
            (Value::Number(old), Value::Number(new)) => old.as_f64() == new.as_f64(),
            _ => old == new,
        }
    }

    #[test]
    fn stored_reports_open_whole_and_can_be_compared_with() {
        assert_opens(&serde_json::from_str(include_str!("../../tests/data/report-1.4.json")).unwrap());
        let mut stored: Value =
            serde_json::from_str(include_str!("../../tests/data/report-1.6.json")).unwrap();
        serde_json::from_value::<FabricReport>(stored.clone()).unwrap();
        // Version 1.6 has only added the verdicts, which are made anew from the rest.
        stored.as_object_mut().unwrap().remove("verdicts").unwrap();
        stored["fabric"] = "1.5".into();
        assert_opens(&stored);
        let mut stored: Value =
            serde_json::from_str(include_str!("../../tests/data/report-1.7.json")).unwrap();
        serde_json::from_value::<FabricReport>(stored.clone()).unwrap();
        stored.as_object_mut().unwrap().retain(|name, _| name != "verdicts" && name != "gains");
        assert_opens(&stored);
        let derived = ["kind", "format", "exit", "answer", "comparison", "verdicts", "gains"];
        for text in [
            include_str!("../../tests/data/report-1.12.json"),
            include_str!("../../tests/data/report-1.13.json"),
        ] {
            let mut stored: Value = serde_json::from_str(text).unwrap();
            stored.as_object_mut().unwrap().retain(|name, _| !derived.contains(&name.as_str()));
            assert_opens(&stored);
        }
    }

    fn assert_opens(old: &Value) {
        let mut report: FabricReport = serde_json::from_value(old.clone()).unwrap();
        assert!(is_in(old, &serde_json::to_value(&report).unwrap()));
        // The same runs, as this version writes them.
        let before = report.clone();
        report.fabric = FabricReport::FORMAT.to_owned();
        report.annotate();
        let compared = crate::bench::compare(&before, &report).unwrap();
        assert!(!compared.is_empty() && compared.iter().all(|one| !one.ratio.is_significant()));
    }

    #[test]
    fn each_result_says_whether_it_is_emulated() {
        let text = include_str!("../../tests/data/report-1.4.json");
        let mut report: FabricReport = serde_json::from_str(text).unwrap();
        let emulated_flags = |report: &mut FabricReport| {
            report.annotate();
            let json = serde_json::to_value(report).unwrap();
            [0, 1].map(|place: usize| json["transports"][place]["emulated"].clone())
        };
        // The second transport had no device, and so no result.
        assert_eq!(emulated_flags(&mut report), [Value::Bool(true), Value::Null]);
        let interface = crate::measure::NetworkInterface {
            name: String::from("eth0"),
            kind: 1,
            mtu: 9000,
            driver: Some(String::from("mlx5_core")),
            mode: None,
        };
        report.environments.iter_mut().for_each(|machine| machine.interface = Some(interface.clone()));
        assert_eq!(emulated_flags(&mut report), [Value::Bool(false), Value::Null]);
    }
}
