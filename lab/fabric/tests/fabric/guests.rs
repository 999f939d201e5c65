//! Tests of `fencelab bench fabric` over verbs between real kernels, in three guests with soft-RoCE.
//!
//! A boot takes seconds, so one set of guests serves all tests. Figures are printed, but checked only where
//! other work on the machine cannot change them. Each case takes a second or more, so only a campaign tries
//! UDP and TCP everywhere, messages of 16 KiB, idle rings, and the detection of failures over UD.

mod over_ssh;
mod perftest;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use fencelab_fabric::bench::{FabricReport, LoadKind, TransportResults};
use fencelab_guest::{BenchResults, GuestBench, Lab, Options};
use fencelab_peers::is_campaign;

const NODES: usize = 3;
/// The MTU with which RoCE carries 4096 bytes in one packet.
const MTU: u16 = 4200;
/// The time limit for a benchmark that hangs. It is longer than other limits, because a benchmark has many
/// steps and guests are emulated.
const LONG: Duration = Duration::from_secs(600);
/// The token timeout for failures, in milliseconds. It is much longer than the stalls that a busy host causes
/// in a guest.
const TOKEN_MS: f64 = 1500.0;

#[test]
fn verbs_between_kernels() {
    let folder = tempfile::tempdir().unwrap();
    let options = Options { mtu: MTU, ..Options::default() }.program(stripped(folder.path()));
    let lab = Lab::boot(NODES, options).unwrap_or_else(|error| panic!("{error}"));
    for step in [
        the_check_sends_a_message_in_the_traffic_class,
        messages_come_whole,
        polled_pairs,
        write_and_read,
        perftest::a_capture_is_replayed_as_tshark_counts_it,
        rings_turn,
        lost_connections_are_made_anew,
        failures_are_noticed,
    ] {
        let started = Instant::now();
        step(&lab);
        eprintln!("{:.1} s", started.elapsed().as_secs_f32());
    }
}

/// Returns a copy of the program without debug information, because guests keep it in their memory.
fn stripped(folder: &Path) -> PathBuf {
    let path = folder.join("fencelab");
    let strip = Command::new("strip").arg("-o").arg(&path).arg(env!("CARGO_BIN_EXE_fencelab")).status();
    assert!(strip.expect("`strip` of Debian's package binutils").success());
    path
}

fn bench(lab: &Lab, options: &str) -> (FabricReport, BenchResults) {
    let options: Vec<_> = options.split(' ').collect();
    let bench = GuestBench::start(lab, &options).unwrap_or_else(|error| panic!("{error}"));
    let found = bench.wait_for_results(LONG).unwrap_or_else(|error| panic!("{error}"));
    eprint!("{}", String::from_utf8_lossy(&found.ran.stdout));
    assert!(found.ran.is_success(), "{}", found.nodes);
    let report: FabricReport = serde_json::from_slice(&found.report).unwrap();
    for tested in &report.transports {
        assert_eq!(tested.unavailable, None, "{}", tested.kind);
        let emulated = report.emulated(tested);
        assert!(emulated.is_some(), "{} is said to be hardware", tested.kind);
        assert_eq!(tested.endpoints.len(), tested.devices.len(), "{}", tested.kind);
    }
    (report, found)
}

fn sizes(tested: &TransportResults, load: LoadKind) -> Vec<usize> {
    tested.cases.iter().filter(|case| case.load == load).map(|case| case.bytes).collect()
}

/// Asserts that no message was lost. One that arrives with another length counts as lost, as it would if the
/// header of a datagram were left on it.
fn none_lost(report: &FabricReport) {
    for tested in &report.transports {
        for case in tested.cases.iter().filter(|case| case.load == LoadKind::PingPong) {
            assert_eq!(case.median("lost"), Some(0.0), "{}, {} bytes", tested.kind, case.bytes);
        }
    }
}

/// Returns the transports for pairs and rings.
fn transports() -> &'static str {
    if is_campaign() { "udp,tcp,rc,ud,ipoib-ud,ipoib-rc" } else { "rc,ud,ipoib-ud,ipoib-rc" }
}

fn the_check_sends_a_message_in_the_traffic_class(lab: &Lab) {
    const PORT: u16 = 7001;
    let mut line = String::from("fencelab bench fabric --check --tclass 104 --sl 3");
    let mut nodes = Vec::new();
    for node in lab.nodes() {
        let address = format!("{}:{PORT}", node.address());
        nodes.push(node.spawn(["fencelab", "bench", "node", "--listen", &address]).unwrap());
        node.wait_until_listening(PORT).unwrap();
        line += &format!(" --node {address}");
    }
    let capture = tempfile::NamedTempFile::new().unwrap();
    lab.switch().capture(capture.path()).unwrap();
    let text = lab.node(1).spawn(line.split(' ')).unwrap().wait(LONG).unwrap().text();
    lab.switch().end_capture().unwrap();
    eprint!("{text}");
    assert!(text.contains("RC message on 10.77.0.0/24: every node has answered"), "{text}");
    for node in 1..=NODES {
        let words = format!("rxe0, port 1, partition 0xffff (index 0), GID ::ffff:10.77.0.{node} (index ");
        assert!(text.contains(&words), "{text}");
    }
    // These are the EtherType of IPv4, its header with the protocol UDP, and the destination port of RoCE.
    let is_roce = |bytes: &&[u8]| {
        bytes[..3] == [8, 0, 0x45] && bytes[11] == 17 && bytes[24..] == 4791_u16.to_be_bytes()
    };
    let frames = std::fs::read(capture.path()).unwrap();
    let classes: Vec<u8> = frames.windows(26).filter(is_roce).map(|bytes| bytes[3]).collect();
    assert!(!classes.is_empty() && classes.iter().all(|class| *class == 104), "{classes:?}");
}

fn messages_come_whole(lab: &Lab) {
    let all_sizes: &[usize] = if is_campaign() { &[1, 4096, 4097, 16_384] } else { &[1, 4096, 4097] };
    let options = format!(
        "--transport {} --waiting events --parts pairs --sizes {} --repeat 1 --seconds 0.1 --iterations 20 --warm-up 2",
        transports(),
        all_sizes.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
    );
    let (report, found) = bench(lab, &options);
    none_lost(&report);
    for tested in &report.transports {
        // A datagram of verbs is no longer than the port's MTU.
        let expected: &[usize] = if tested.kind.name() == "ud" { &[1, 4096] } else { all_sizes };
        assert_eq!(sizes(tested, LoadKind::PingPong), expected, "{}", tested.kind);
        assert_eq!(sizes(tested, LoadKind::Stream), expected, "{}", tested.kind);
    }
    let page = String::from_utf8(found.page).unwrap();
    assert!(page.contains("<svg") && page.contains("ipoib-rc") && page.contains("emulated"), "{page}");
}

fn polled_pairs(lab: &Lab) {
    let (report, _) = bench(
        lab,
        "--transport rc,ud --waiting polled --parts pairs --sizes 64,1024 --repeat 1 --seconds 0.1 --iterations 20 --warm-up 2",
    );
    none_lost(&report);
}

/// Each node checks that the data has arrived, and fails the run otherwise.
fn write_and_read(lab: &Lab) {
    let (waiting, sizes) = if is_campaign() { ("events,polled", "1,64K") } else { ("events", "5000") };
    let options = format!(
        "--transport rc --waiting {waiting} --parts one-sided --sizes {sizes} --queue-pairs 2 --repeat 1 --seconds 0.1 \
         --iterations 150 --warm-up 2"
    );
    let (report, _) = bench(lab, &options);
    for tested in &report.transports {
        let values = |load, figure| -> Vec<f64> {
            tested
                .cases
                .iter()
                .filter(|case| case.load == load)
                .flat_map(|case| case.values(figure))
                .collect()
        };
        for (load, figure) in [
            (LoadKind::WriteLatency, "latency_p50_us"),
            (LoadKind::ReadLatency, "read_p50_us"),
            (LoadKind::WriteStream, "gigabits_per_s"),
            (LoadKind::ReadStream, "gigabits_per_s"),
            (LoadKind::Stream, "gigabits_per_s"),
        ] {
            let values = values(load, figure);
            assert!(
                values.len() == sizes.split(',').count() && values.iter().all(|value| *value > 0.0),
                "{load:?}: {values:?}"
            );
        }
    }
}

fn rings_turn(lab: &Lab) {
    let offers: &[&str] = if is_campaign() { &["idle", "20"] } else { &["20"] };
    let options = format!(
        "--transport {} --waiting events --parts rings --sizes 1024 --offer {} --token 5000 --repeat 1 --seconds 2",
        transports(),
        offers.join(",")
    );
    let (report, _) = bench(lab, &options);
    for tested in &report.transports {
        assert_eq!(tested.cases.len(), offers.len(), "{}", tested.kind);
        for case in &tested.cases {
            assert!(case.runs[0].quantiles["rotation"].count > 0, "{}", tested.kind);
            assert_eq!(case.median("changes"), Some(0.0), "{}: a false failover", tested.kind);
            let has_messages = case.median("received").unwrap() > 0.0;
            assert_eq!(has_messages, case.offer.as_deref() != Some("idle"), "{}: {case:?}", tested.kind);
        }
    }
}

/// A node is cut off for longer than its connections survive. When its link is back, they are made anew and
/// the ring has all nodes again. corosync's former RDMA transport needed a restart for that.
fn lost_connections_are_made_anew(lab: &Lab) {
    // On a busy machine, the cut begins late, and the ring must still run when the node is back.
    let options = "--transport rc,tcp --waiting events --parts rings --sizes 1024 --offer 20 --token 1000 --repeat 1 --seconds 22";
    let options: Vec<_> = options.split(' ').collect();
    let bench = GuestBench::start(lab, &options).unwrap_or_else(|error| panic!("{error}"));
    for kind in ["rc", "tcp"] {
        bench
            .leader()
            .wait_for(&format!("{kind} (events): ring"), LONG)
            .unwrap_or_else(|error| panic!("{error}"));
        let before = lab.switch().counts(NODES).received;
        // The rings are running.
        while lab.switch().counts(NODES).received < before + 200 {
            assert!(lab.node(1).run(["sleep", "0.1"]).unwrap().is_success());
        }
        lab.switch().cut(NODES);
        let ran = lab.node(1).run(["sleep", "4"]);
        lab.switch().reconnect(NODES);
        assert!(ran.unwrap().is_success());
    }
    let found = bench.wait_for_results(LONG).unwrap_or_else(|error| panic!("{error}"));
    eprint!("{}", String::from_utf8_lossy(&found.ran.stdout));
    assert!(found.ran.is_success(), "{}", found.nodes);
    let report: FabricReport = serde_json::from_slice(&found.report).unwrap();
    for tested in &report.transports {
        let figure = |name| tested.cases[0].median(name).unwrap();
        eprintln!("{}: {} changes, {} reconnects", tested.kind, figure("changes"), figure("reconnects"));
    }
    let [rc, tcp] = &report.transports[..] else { panic!("{:?}", report.transports) };
    // Out and in again, as each node sees it; a connection has two ends, and the third node has two connections.
    assert!(rc.cases[0].median("changes").unwrap() >= 6.0);
    assert!(rc.cases[0].median("reconnects").unwrap() >= 4.0);
    // The connections that TCP has kept open go on.
    assert!(tcp.cases[0].median("changes").unwrap() >= 6.0);
    assert_eq!(tcp.cases[0].median("reconnects"), Some(0.0));
}

fn failures_are_noticed(lab: &Lab) {
    let transports = if is_campaign() { "rc,ud" } else { "rc" };
    let (report, _) = bench(
        lab,
        &format!(
            "--transport {transports} --waiting events --parts detection --repeat 1 --detection-token {TOKEN_MS}"
        ),
    );
    for tested in &report.transports {
        assert_eq!(tested.detection.len(), 3, "{}", tested.kind);
        for detection in &tested.detection {
            let took = detection.median_ms().unwrap();
            assert!(took >= TOKEN_MS, "{}, {}: {took} ms", tested.kind, detection.how.name());
        }
    }
}
