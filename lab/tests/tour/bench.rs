//! `fencelab bench fabric` from end to end, on loopback.
//!
//! These tests hold even if the nodes get no processor time while they measure. Those that need samples are
//! in the target `searches`. The unit tests of `fencelab-fabric` check rates and timeouts in virtual time.

use std::io::{BufRead, BufReader, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::process::{Output, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use fencelab_fabric::bench::{BenchObserver, BenchParts, BenchPlan, BenchSettings, FabricReport};
use fencelab_fabric::judge::FabricGate;
use fencelab_fabric::load::OfferedLoad;
use fencelab_fabric::transport::{TransportKind, WaitMode};
use fencelab_fabric::{BenchStop, NodePlacement};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::fixture::fabric::bench;
use crate::fixture::recordings::cluster;
use crate::process::{ServingProgram, all_output, fencelab, run};

#[test]
fn a_recorded_clusters_load_is_put_on_another_transport() {
    let folder = tempfile::tempdir().unwrap();
    let recording = folder.path().join("tuesday.jsonl");
    std::fs::write(
        &recording,
        cluster(&[(0.0, 4, 100), (0.1, 9, 3000), (0.15, 4, 64), (0.2, 9, 1), (0.2, 4, 500)]),
    )
    .unwrap();
    let load = ["--repeat", "1", "--parts", "rings", "--waiting", "events", "--transport", "tcp", "--load"];
    // With this token timeout no slow node is taken for failed, which would lose messages.
    let load = [&load[..], &[recording.to_str().unwrap(), "--token", "120000"]].concat();
    let (output, report) = bench(folder.path(), &load);
    assert_eq!(output.status.code(), Some(0), "{}", all_output(&output));
    let report = report.unwrap();
    let case = &report.transports[0].cases[0];
    assert_eq!(case.offer.as_deref(), Some("5 recorded messages"));
    assert_eq!(case.runs[0].figures["behind"], 0.0);
    // Each of the two senders receives the other's messages, and the third node receives all.
    assert_eq!(case.runs[0].quantiles["delivery"].count, 2 + 3 + 5);

    // The recording has more senders than the benchmark has nodes.
    std::fs::write(&recording, cluster(&[(0.0, 1, 1), (0.0, 2, 1), (0.0, 3, 1), (0.0, 4, 1)])).unwrap();
    let (output, _) = bench(folder.path(), &load);
    assert_eq!(output.status.code(), Some(3), "{}", all_output(&output));
    assert!(all_output(&output).contains("the recording has 4 nodes"), "{}", all_output(&output));
}

/// Starts a proxy in front of a node. It forwards everything, except that it answers some orders to run a
/// ring (counted from 0) itself.
fn start_failing_proxy(node: SocketAddr, fails: fn(usize) -> bool, is_gone_then: bool) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        let mut rings = 0;
        loop {
            let (mut bench, _) = listener.accept().unwrap();
            let mut node = TcpStream::connect(node).unwrap();
            let answers = BufReader::new(node.try_clone().unwrap());
            let mut to = bench.try_clone().unwrap();
            std::thread::spawn(move || {
                for line in answers.lines().map_while(Result::ok) {
                    let _ = writeln!(to, "{line}");
                }
            });
            for line in BufReader::new(bench.try_clone().unwrap()).lines().map_while(Result::ok) {
                let is_ring = line.starts_with(r#"{"ring""#);
                if is_ring && fails(rings) {
                    if is_gone_then {
                        // Before the answer, because the bench connects again as soon as it has that. Unlike closing, this also
                        // works while the child of another thread has a copy of the socket.
                        rustix::net::shutdown(&listener, rustix::net::Shutdown::Both).unwrap();
                    }
                    writeln!(bench, r#"{{"failed":"its cable is out"}}"#).unwrap();
                    if is_gone_then {
                        return;
                    }
                } else {
                    writeln!(node, "{line}").unwrap();
                }
                rings += usize::from(is_ring);
            }
            // The other thread has it, too.
            let _ = node.shutdown(Shutdown::Both);
        }
    });
    address
}

/// Runs a benchmark of rings three times, over udp and tcp in turn, with a node that fails in some of them.
fn rings_that_fail(fails: fn(usize) -> bool, is_gone_then: bool) -> (Output, FabricReport, String) {
    let folder = tempfile::tempdir().unwrap();
    let json = folder.path().join("report.json");
    let page = folder.path().join("report.html");
    let mut nodes: Vec<ServingProgram> =
        (0..2).map(|_| ServingProgram::start(fencelab().args(["bench", "node"]))).collect();
    let mut addresses: Vec<SocketAddr> =
        nodes.iter_mut().map(|node| node.line().split([' ', ';']).nth(3).unwrap().parse().unwrap()).collect();
    addresses[0] = start_failing_proxy(addresses[0], fails, is_gone_then);
    let mut command = fencelab();
    command.args([
        "bench",
        "fabric",
        "--repeat",
        "3",
        "--parts",
        "rings",
        "--seconds",
        "0.1",
        "--offer",
        "idle",
    ]);
    command
        .args(["--transport", "udp,tcp", "--waiting", "events", "--json"])
        .arg(&json)
        .arg("--html")
        .arg(&page);
    for address in &addresses {
        command.arg("--node").arg(format!("localhost:{}", address.port()));
    }
    let output = run(&mut command);
    let bytes = std::fs::read(&json).unwrap_or_else(|error| panic!("{error}: {}", all_output(&output)));
    let report = serde_json::from_slice(&bytes).unwrap();
    (output, report, std::fs::read_to_string(page).unwrap())
}

#[test]
fn a_ring_that_fails_is_reported_and_the_others_are_measured() {
    let (output, report, page) = rings_that_fail(|ring| ring == 2, false);
    let text = all_output(&output);
    assert_eq!(output.status.code(), Some(5), "{text}");
    let [udp, tcp] = &report.transports[..] else { panic!("{text}") };
    assert_eq!((udp.cases[0].runs.len(), tcp.cases[0].runs.len()), (2, 3), "{text}");
    assert_eq!(udp.troubles, ["ring, 0 bytes, idle: node 0: its cable is out"]);
    assert_eq!((&tcp.troubles[..], &report.broken_off), (&[][..], &None));
    for shown in [&text, &page] {
        assert!(shown.contains("its cable is out"), "{shown}");
    }
    assert!(page.contains("incomplete"), "{page}");
}

#[test]
fn a_transport_that_always_fails_is_left_alone_after_a_while() {
    // udp's are all of them at first; tcp's are those that are left.
    let (output, report, _) = rings_that_fail(|ring| ring % 2 == 0, false);
    let text = all_output(&output);
    assert_eq!(output.status.code(), Some(5), "{text}");
    let [udp, tcp] = &report.transports[..] else { panic!("{text}") };
    assert_eq!((udp.cases.len(), udp.troubles.len()), (0, 3), "{text}");
    assert_eq!((tcp.cases[0].runs.len(), tcp.troubles.len()), (3, 0), "{text}");
}

#[test]
fn what_was_measured_before_a_node_was_gone_is_kept() {
    let (output, report, page) = rings_that_fail(|ring| ring == 3, true);
    let text = all_output(&output);
    assert_eq!(output.status.code(), Some(5), "{text}");
    let runs: Vec<usize> = report.transports.iter().map(|tested| tested.cases[0].runs.len()).collect();
    assert_eq!(runs, [2, 1], "{text}");
    let why = report.broken_off.unwrap();
    // The report still says whose figures these are.
    assert!(report.environments.len() == 2 && text.contains("EMULATED"), "{text}");
    assert!(
        why.contains("node 0 at") && text.contains(&why) && page.contains("ended before everything"),
        "{text}"
    );
}

#[test]
fn the_figures_of_other_tools_stand_beside_ours() {
    let folder = tempfile::tempdir().unwrap();
    let data = |name| format!("{}/../stack/fabric/tests/data/tools/{name}", env!("CARGO_MANIFEST_DIR"));
    let imported = folder.path().join("imported.json");
    let output = run(fencelab().args(["import", &data("write-bw-gbits.json"), "-o"]).arg(&imported));
    assert_eq!(output.status.code(), Some(0), "{}", all_output(&output));
    let output = run(fencelab().args(["import", "--from", "perftest", &data("failed.txt")]));
    assert_eq!(output.status.code(), Some(3), "{}", all_output(&output));

    let options = "--repeat 1 --parts pairs --transport udp --waiting events --baseline";
    let mut options: Vec<&str> = options.split(' ').chain(imported.to_str()).collect();
    let (output, _) = bench(folder.path(), &options);
    assert_eq!(output.status.code(), Some(4), "{}", all_output(&output));
    let qperf = data("qperf-unified-bits.txt");
    options.extend(["--baseline", &qperf]);
    let (output, report) = bench(folder.path(), &options);
    let text = all_output(&output);
    assert_eq!(output.status.code(), Some(0), "{text}");
    assert_eq!(report.unwrap().other_tools.len(), 2);
    let has_row = |words: [&str; 3]| text.lines().any(|line| words.iter().all(|word| line.contains(word)));
    assert!(has_row(["UDP over loopback", "udp_bw", "0.051"]), "{text}");
    assert!(has_row(["no such case", "ib_write_bw", "0.151"]), "{text}");
}

#[cfg(not(feature = "corosync"))]
#[test]
fn a_program_without_corosync_says_so_and_goes_on() {
    let folder = tempfile::tempdir().unwrap();
    let more = [
        "--repeat",
        "1",
        "--parts",
        "pairs,rings",
        "--waiting",
        "events",
        "--transport",
        "corosync-knet,udp",
        "--offer",
        "idle",
    ];
    let (output, report) = bench(folder.path(), &more);
    assert_eq!(output.status.code(), Some(8), "{}", all_output(&output));
    assert!(all_output(&output).contains("built without the feature `corosync`"), "{}", all_output(&output));
    let report = report.unwrap();
    let kinds: Vec<(&str, bool)> =
        report.transports.iter().map(|tested| (tested.kind.name(), tested.cases.is_empty())).collect();
    assert_eq!(kinds, [("udp", false), ("corosync-knet", true)]);
}

#[test]
fn a_named_transport_that_is_missing_is_no_success() {
    let folder = tempfile::tempdir().unwrap();
    let (output, report) = bench(folder.path(), &["--transport", "rc", "--parts", "pairs"]);
    assert_eq!(output.status.code(), Some(5), "{}", all_output(&output));
    assert!(report.unwrap().transports.iter().all(|tested| tested.unavailable.is_some()));
}

/// A watcher that counts the steps of a benchmark.
struct StepCounter(Arc<AtomicUsize>);

impl BenchObserver for StepCounter {
    fn progress(&mut self, _: &str, step: usize, steps: usize) {
        assert_eq!((step, steps), (self.0.load(Ordering::Relaxed) + 1, 1000));
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    fn first_answer(&mut self, _: &FabricReport) {}
}

#[test]
fn an_interrupted_bench_keeps_what_was_measured() {
    let steps = Arc::new(AtomicUsize::new(0));
    let seen = Arc::clone(&steps);
    let command = vec![env!("CARGO_BIN_EXE_fencelab").into(), "bench".into(), "worker".into()];
    let plan = BenchPlan {
        nodes: NodePlacement::Here { count: 2, command, ip: std::net::Ipv4Addr::LOCALHOST.into() },
        kinds: vec![TransportKind::Udp],
        networks: Vec::new(),
        all_networks: false,
        silent_networks: Vec::new(),
        warnings: Vec::new(),
        notes: Vec::new(),
        tuning: Vec::new(),
        waitings: vec![WaitMode::Events],
        device: None,
        settings: BenchSettings {
            nodes: 2,
            sizes: vec![64],
            repeat: 1000,
            iterations: 10,
            warm_up: 1,
            seconds: 0.05,
            token_ms: 1000.0,
            detection_token_ms: 250.0,
            packet: 1408,
            priority: fencelab_fabric::transport::RdmaPriority::default(),
        },
        queue_pairs: vec![1],
        offers: vec![OfferedLoad::Nothing],
        parts: BenchParts {
            matrix: false,
            pairs: false,
            one_sided: false,
            rings: true,
            locks: false,
            timeout: false,
            detection: false,
        },
        cpgbench: None,
        quick: false,
        // The stop comes after the third run has begun.
        stop: BenchStop::when(move || seen.load(Ordering::Relaxed) >= 3),
    };
    let report = fencelab_fabric::bench::run(&plan, &FabricGate::default(), &mut StepCounter(steps)).unwrap();
    assert!(report.interrupted && report.is_incomplete());
    assert_eq!(report.transports[0].cases[0].runs.len(), 2);
    assert!(report.transports[0].troubles.is_empty());
}

#[test]
fn a_signal_ends_a_bench_with_a_report() {
    let folder = tempfile::tempdir().unwrap();
    let json = folder.path().join("now.json");
    let page = folder.path().join("now.html");
    let mut command = fencelab();
    command.args(["bench", "fabric", "--transport", "udp", "--json"]).arg(&json).arg("--html").arg(&page);
    let mut bench = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(bench.stderr.take().unwrap()).lines();
    // The program catches signals before it prints how long it will take.
    assert!(lines.next().unwrap().unwrap().contains("This takes about"));
    kill(Pid::from_raw(bench.id().try_into().unwrap()), Signal::SIGTERM).unwrap();
    let rest: Vec<String> = lines.map_while(Result::ok).collect();
    let output = bench.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(8), "{rest:?}");
    let report: FabricReport = serde_json::from_slice(&std::fs::read(&json).unwrap()).unwrap();
    assert!(report.interrupted);
    for shown in [String::from_utf8(output.stdout).unwrap(), std::fs::read_to_string(&page).unwrap()] {
        assert!(shown.contains("interrupted"), "{shown}");
    }
}
