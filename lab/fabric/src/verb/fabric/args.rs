//! The options of `bench fabric`.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use fencelab_common::report::publish::ReportOptions;
use fencelab_common::terminal::ColorChoice;
use fencelab_fabric::load::OfferedLoad;
use fencelab_fabric::transport::WaitMode;

use crate::verb::hosts::HostArgs;
use crate::verb::node::parse_address;
use crate::verb::sizes::{SizeSweep, parse_sweep};
use crate::verb::transports::{TransportGroup, parse_transports};

/// The text below the options of `bench fabric --help`.
pub const EXAMPLES: &str = "\
Examples:
  fencelab bench fabric --quick
      Only finds the lowest stable token timeout, in a few short runs, with all nodes on this machine.
  fencelab bench fabric --hosts a,b,c --html now.html
      Starts a node on each host over ssh, and measures UDP, TCP and RDMA on every network that the hosts share.
  fencelab bench fabric --hosts a,b,c --transport rdma,ipoib
      Compares only RDMA with IPoIB.
  fencelab bench fabric --hosts a,b,c --check
      Only lists the networks and the comparisons, sends one RC message over each, and names the settings that would spoil the result.
  fencelab bench fabric --hosts a,b --transport rc --parts one-sided --sizes 2..8M --queue-pairs 1,4 --baseline write_bw.txt
      Measures RDMA write and read over all sizes, and shows the figures of `ib_write_bw -a` beside them.
  fencelab bench fabric --parts pairs,rings --baseline before.json
      Says whether latency, throughput and loss are worse than in an earlier run.

Exit codes:
  0  Every transport named in --transport was measured. Without that option, transports that the machine lacks are skipped.
  1  The fabric is worse than the baseline, a link in the baseline no longer works, --strict found an outlier, or --check found a problem.
  4  The baseline cannot be compared with this run.
  5  A transport or a node failed, or none of the default transports could be measured.
  8  The result is incomplete: a transport named in --transport or a network named in --network was not measured, a firewall blocks IPoIB, RDMA and ipoib are named but cannot be compared, this run lacks a network, a host or a figure of the baseline, a host was too busy to tell whether a link has become slower, or SIGINT or SIGTERM interrupted the bench.

Only the network that the answer is based on must be measured. Other networks are optional, unless the baseline includes them. Whatever was measured is always reported and saved.";

/// Options of `bench fabric`.
#[derive(Args, Debug)]
pub struct FabricArgs {
    /// The transports to measure: udp, multicast, tcp (together: ip), rc, ud (together: rdma), ipoib, corosync-knet, corosync-udpu
    /// (together: corosync).
    ///
    /// ipoib is UDP and TCP over the real IPoIB interfaces, if the nodes have them. Otherwise it stands for ipoib-ud and ipoib-rc, which
    /// are an emulation of IPoIB in user space. The corosync transports run real corosync daemons, and imply --namespaces.
    ///
    /// If a transport that is named here cannot be measured, the exit code is 8, or 5 if none can. The default is udp,
    /// tcp and rdma with --hosts, and otherwise ip, rdma and ipoib. Default transports that the machines lack are skipped.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_transports)]
    pub(super) transport: Vec<TransportGroup>,
    #[command(flatten)]
    pub(super) hosts: HostArgs,
    /// Measure nothing: only list the networks, the comparisons of RDMA with IP, and the settings of the hosts that would spoil the result.
    ///
    /// The check also sends one RC message over each network with RDMA, and shows the device, port, partition and GID of each host.
    #[arg(long, conflicts_with_all = ["namespaces", "json", "junit", "markdown", "html", "baseline", "history"])]
    pub(super) check: bool,
    /// Only search for the lowest token timeout that is stable in three runs, using the first mode in --waiting.
    ///
    /// No other part runs. The option has no effect if --parts leaves out `timeout`.
    #[arg(long)]
    pub(super) quick: bool,
    /// Put each node into network namespaces of its own on this machine, with a link between them. Needs root, or user namespaces.
    #[arg(long, conflicts_with_all = ["node", "ip"])]
    pub(super) namespaces: bool,
    /// Also run corosync's own benchmark cpgbench, built from corosync's source, and show its results.
    #[arg(long, value_name = "FILE")]
    pub(super) cpgbench: Option<PathBuf>,
    /// How a node waits for messages: it sleeps until one comes (events), or polls continuously (polled).
    #[arg(long, value_delimiter = ',', value_enum, default_values_t = [WaitingName::Events, WaitingName::Polled])]
    pub(super) waiting: Vec<WaitingName>,
    /// The number of nodes, all on this machine.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(2..=64))]
    pub(super) nodes: u8,
    /// The address of a node on another machine, where `fencelab bench node` runs. Give it once for each node.
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_address, conflicts_with_all = ["nodes", "ip"])]
    pub(super) node: Vec<SocketAddr>,
    /// The IP address that the nodes on this machine use.
    #[arg(long, default_value_t = IpAddr::V4(Ipv4Addr::LOCALHOST))]
    pub(super) ip: IpAddr,
    /// The name of the RDMA adapter, such as mlx5_0. The default is the adapter that has the node's IP address.
    #[arg(long, value_name = "NAME")]
    pub(super) device: Option<String>,
    /// The traffic class of RDMA packets, as in perftest. On RoCE it is 4 times the DSCP of the lossless queue, such as 104 for 26.
    #[arg(long, value_name = "0-255", default_value_t = 0)]
    pub(super) tclass: u8,
    /// The service level of RDMA packets, as in perftest.
    #[arg(long, value_name = "0-15", default_value_t = 0, value_parser = clap::value_parser!(u8).range(0..=15))]
    pub(super) sl: u8,
    /// The sizes of messages, in bytes or with K or M. A range such as 2..8M doubles the size at each step, as perftest -a does.
    #[arg(long, value_delimiter = ',', default_values = ["64", "1024", "65536"], value_parser = parse_sweep)]
    pub(super) sizes: Vec<SizeSweep>,
    /// The numbers of queue pairs to use when the `one-sided` part measures bandwidth.
    #[arg(long, value_name = "COUNTS", value_delimiter = ',', default_values_t = [1], value_parser = clap::value_parser!(u8).range(1..=64))]
    pub(super) queue_pairs: Vec<u8>,
    /// What each node of the ring sends: nothing (idle), a number of messages per second, as many as possible (flood), or as many as
    /// possible from the first node only (flood-one), as cpgbench does.
    #[arg(long, value_delimiter = ',', default_values_t = [String::from("idle"), String::from("100"), String::from("flood")], value_parser = check_offer)]
    pub(super) offer: Vec<String>,
    /// Replay the traffic of a recorded cluster instead of --offer. Give a transcript of corosync, RoCE, InfiniBand or IP traffic
    /// (docs/fabric/captures.md).
    #[arg(long, value_name = "FILE")]
    pub(super) load: Option<PathBuf>,
    /// The parts of the bench to run. With --hosts, the bench always measures the pairs of hosts first.
    #[arg(long, value_delimiter = ',', value_enum, default_values_t = [BenchPart::Pairs, BenchPart::OneSided, BenchPart::Rings, BenchPart::Locks, BenchPart::Timeout, BenchPart::Detection])]
    pub(super) parts: Vec<BenchPart>,
    /// How many times to repeat each measurement. A comparison with a baseline needs five runs. A figure that falls short of the
    /// baseline gets up to 15 further runs.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..))]
    pub(super) repeat: u16,
    /// The duration of each run, in seconds.
    #[arg(long, default_value_t = 1.0, value_parser = parse_seconds)]
    pub(super) seconds: f64,
    /// The number of round trips in a ping-pong.
    #[arg(long, default_value_t = 2000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) iterations: u64,
    /// The number of warm-up round trips, which are not measured.
    #[arg(long, default_value_t = 200)]
    pub(super) warm_up: u64,
    /// The token timeout while the ring is measured, in milliseconds. corosync 3.1.7 uses 3000 unless it is configured otherwise.
    #[arg(long, default_value_t = 1000.0, value_parser = parse_milliseconds)]
    pub(super) token: f64,
    /// The token timeout while failure detection is measured, in milliseconds.
    #[arg(long, default_value_t = 250.0, value_parser = parse_milliseconds)]
    pub(super) detection_token: f64,
    /// The maximum packet size in the ring, in bytes. Longer messages are split.
    #[arg(long, default_value_t = 1408, value_parser = parse_packet_size)]
    pub(super) packet: usize,
    /// Compare with the JSON report of an earlier run, and fail if the fabric is worse. The output of perftest
    /// or qperf is shown next to the results, but not judged. Repeat the option for each file.
    #[arg(long, value_name = "FILE")]
    pub(super) baseline: Vec<PathBuf>,
    /// Also fail if a host or a link is an outlier among the others, even if it already was one in the baseline.
    #[arg(long, requires = "baseline")]
    pub(super) strict: bool,
    /// Measure nothing: show this JSON report, or compare it with --baseline.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["check", "quick", "transport", "parts", "load", "node", "hosts"])]
    pub(super) report: Option<PathBuf>,
    /// Write the key figures to this file for github-action-benchmark (customSmallerIsBetter).
    #[arg(long, value_name = "FILE")]
    pub(super) history: Option<PathBuf>,
    #[command(flatten)]
    pub(super) reports: ReportOptions,
    /// When to use colours.
    #[arg(long, value_enum, default_value_t)]
    pub(super) color: ColorChoice,
}

/// Over what the load of a recorded cluster goes.
#[derive(Args, Debug)]
pub struct ReplayLoadArgs {
    /// Replay the traffic of a recorded cluster over these transports. Streams keep their pace, and requests wait for their
    /// replies. `bench fabric --load` does the same with all options of the bench.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_transports, help_heading = "A cluster's load")]
    pub(crate) transport: Vec<TransportGroup>,
    /// The address of a node on another machine, where `fencelab bench node` runs. Give it once for each node. By default, all nodes run
    /// on this machine.
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_address, requires = "transport", help_heading = "A cluster's load")]
    pub(super) node: Vec<SocketAddr>,
}

impl ReplayLoadArgs {
    pub fn is_given(&self) -> bool {
        !self.transport.is_empty()
    }
}

/// How messages are awaited.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum WaitingName {
    Events,
    Polled,
}

impl std::fmt::Display for WaitingName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(WaitMode::from(*self).name())
    }
}

impl From<WaitingName> for WaitMode {
    fn from(name: WaitingName) -> Self {
        match name {
            WaitingName::Events => Self::Events,
            WaitingName::Polled => Self::Polled,
        }
    }
}

/// A part of the bench.
#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
pub(super) enum BenchPart {
    /// Latency and throughput between a typical pair of nodes, as perftest and qperf measure them.
    Pairs,
    /// Latency and bandwidth of RDMA write and read between two nodes, for the transport rc.
    OneSided,
    /// Token rotation and message delivery of a ring under each load.
    Rings,
    /// Small requests and replies among all nodes, as a lock manager makes them, with and without contention.
    Locks,
    /// The lowest token timeout at which no healthy node is declared failed.
    Timeout,
    /// How long it takes until a killed, frozen or disconnected node is removed from the ring.
    Detection,
}

impl std::fmt::Display for BenchPart {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Pairs => "pairs",
            Self::OneSided => "one-sided",
            Self::Rings => "rings",
            Self::Locks => "locks",
            Self::Timeout => "timeout",
            Self::Detection => "detection",
        })
    }
}

fn parse_packet_size(text: &str) -> Result<usize, String> {
    match text.parse() {
        // A commit token of 64 nodes has to go through.
        Ok(bytes @ 1024..=65_507) => Ok(bytes),
        _ => Err(String::from("expected a packet size from 1024 to 65507 bytes")),
    }
}

fn parse_seconds(text: &str) -> Result<f64, String> {
    let seconds = text.parse().ok().filter(|seconds| (0.05..=3600.0).contains(seconds));
    seconds.ok_or_else(|| String::from("seconds: 0.05 to 3600"))
}

fn parse_milliseconds(text: &str) -> Result<f64, String> {
    let milliseconds = text.parse().ok().filter(|milliseconds| (1.0..=600_000.0).contains(milliseconds));
    milliseconds.ok_or_else(|| String::from("milliseconds: 1 to 600000"))
}

/// Validates an offer, and returns it as it was typed.
fn check_offer(text: &str) -> Result<String, String> {
    parse_offer(text).map(|_| text.to_owned())
}

pub(super) fn parse_offer(text: &str) -> Result<OfferedLoad, String> {
    match text {
        "idle" => Ok(OfferedLoad::Nothing),
        "flood" => Ok(OfferedLoad::Flood),
        "flood-one" => Ok(OfferedLoad::FloodOne),
        rate => match rate.parse() {
            Ok(rate) if (0.01..=1e7).contains(&rate) => Ok(OfferedLoad::Rate(rate)),
            _ => Err(String::from(
                "expected `idle`, `flood`, `flood-one`, or a number of \
                 messages per second from 0.01 to 10000000",
            )),
        },
    }
}
