//! Tests of `fencelab bench fabric` with rings of real corosync in namespaces, compared with corosync's own
//! cpgbench. `cargo xtask ci` installs and builds what they need.

use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Instant;

use fencelab_fabric::bench::{FabricReport, LoadKind, MeasuredCase, NodeFailure, TransportResults};
use fencelab_fabric::transport::TransportKind;
use fencelab_peers::{HANG_LIMIT, is_campaign, run};

use crate::{bench, measure};

fn find_transport(report: &FabricReport, kind: TransportKind) -> &TransportResults {
    report.transports.iter().find(|tested| tested.kind == kind).unwrap()
}

fn case<'a>(tested: &'a TransportResults, load: LoadKind, offer: Option<&str>) -> &'a MeasuredCase {
    tested.cases.iter().find(|case| case.load == load && case.offer.as_deref() == offer).unwrap()
}

fn cpgbench() -> PathBuf {
    let path = std::env::var_os("FENCELAB_CPGBENCH").map(PathBuf::from);
    path.expect("FENCELAB_CPGBENCH: where cpgbench is; `cargo xtask ci` builds it in target/tools/cpgbench")
}

/// Makes three runs in turn with cpgbench. Both must derive their figures from their counts in the same way.
///
/// Their rates are comparable only on a quiet machine, so only a campaign compares them: if one is more than twice the other, it
/// counts something else.
#[test]
fn what_it_measures_is_what_cpgbench_measures() {
    let kinds: &[TransportKind] = if is_campaign() {
        &[TransportKind::CorosyncKnet, TransportKind::CorosyncUdpu]
    } else {
        &[TransportKind::CorosyncKnet]
    };
    let options = "--parts rings --offer flood-one --sizes 64 --seconds 2 --repeat 3 --token 3000";
    for kind in kinds {
        let report = measure(&format!("--transport {kind} {options} --cpgbench {}", cpgbench().display()));
        let tested = find_transport(&report, *kind);
        let own = case(tested, LoadKind::Ring, Some("flood-one"));
        let theirs = case(tested, LoadKind::Cpgbench, None);
        assert_eq!((own.runs.len(), theirs.runs.len()), (3, 3));
        for figures in own.runs.iter().chain(&theirs.runs).map(|run| &run.figures) {
            assert_eq!(figures["bytes_per_write"], 64.0, "{kind}: {figures:?}");
            let megabytes = figures["messages_per_s"] * 64.0 / 1e6;
            // cpgbench prints three decimals.
            assert!((figures["megabytes_per_s"] - megabytes).abs() < 0.002, "{kind}: {figures:?}");
            // The runtime of our ring is the mean of three nodes, which need not get the processor equally.
            let counted = figures["messages_per_s"] * figures["runtime_s"] / figures["received"];
            assert!((0.5..2.0).contains(&counted), "{kind}: {figures:?}");
        }
        if is_campaign() {
            let ratio = own.median("messages_per_s").unwrap() / theirs.median("messages_per_s").unwrap();
            assert!((0.5..2.0).contains(&ratio), "{kind}: {ratio} of cpgbench's; {tested:#?}");
        }
        for flaw in ["sequence_errors", "length_errors", "crc_errors", "changes"] {
            assert_eq!(own.median(flaw), Some(0.0), "{kind}: {flaw}");
        }
        // The other nodes have left the group, so only the sender reports when a message arrived.
        for figure in ["cpu_us", "rotation_mean_us", "rtt_min_us", "rtt_avg_us", "rtt_max_us"] {
            let value = own.median(figure).unwrap();
            assert!(value > 0.0, "{kind}: {figure} {value}");
        }
    }
}

/// A fixed rate offers the same load on either ring, over the same links.
#[test]
fn the_rings_are_measured_beside_each_other() {
    let start = Instant::now();
    let report = measure(
        "--transport udp,corosync-knet --parts rings --offer idle,50 --sizes 300 --seconds 1 --repeat 1",
    );
    // Three nodes cannot have offered more, however the machine has delayed them.
    let offered = 3.0 * 50.0 * start.elapsed().as_secs_f64();
    for kind in [TransportKind::Udp, TransportKind::CorosyncKnet] {
        let rate = case(find_transport(&report, kind), LoadKind::Ring, Some("50/s"));
        let received = rate.median("received").unwrap();
        assert!(0.0 < received && received <= offered, "{kind}: {received} of at most {offered}");
        assert_eq!(rate.median("bytes_per_write"), Some(300.0), "{kind}");
        let idle = case(find_transport(&report, kind), LoadKind::Ring, Some("idle"));
        assert_eq!(idle.median("received"), Some(0.0), "{kind}");
    }
    let interface = report.environments[0].interface.as_ref().unwrap();
    assert_eq!((interface.name.as_str(), interface.driver.as_deref()), ("eth0", None));
    assert!(report.emulated(find_transport(&report, TransportKind::CorosyncKnet)).unwrap().contains("eth0"));
}

#[test]
fn corosync_notices_each_failure_after_the_token_timeout() {
    let report = measure("--transport corosync-udpu --parts detection --detection-token 1000 --repeat 1");
    let detections = &find_transport(&report, TransportKind::CorosyncUdpu).detection;
    assert_eq!(detections.len(), NodeFailure::ALL.len());
    for detection in detections {
        let took = detection.median_ms().unwrap();
        // No node can detect the failure before the token is lost.
        assert!(took > 1000.0, "{}: {took} ms", detection.how.name());
    }
}

/// Returns the processes that have this mark in their environment.
fn descendants(mark: &str) -> Vec<String> {
    let mark = format!("FENCELAB_TEST={mark}");
    let processes = std::fs::read_dir("/proc").unwrap().flatten().map(|entry| entry.path());
    let has_mark = |path: &PathBuf| {
        let environment = std::fs::read(path.join("environ")).unwrap_or_default();
        environment.split(|byte| *byte == 0).any(|variable| variable == mark.as_bytes())
    };
    let name = |path: PathBuf| std::fs::read_to_string(path.join("comm")).unwrap_or_default();
    processes.filter(has_mark).map(name).collect()
}

/// Waits until `holds` is true of the marked processes.
fn until(mark: &str, holds: impl Fn(&[String]) -> bool) {
    let start = Instant::now();
    loop {
        let all = descendants(mark);
        if holds(&all) {
            return;
        }
        assert!(start.elapsed() < HANG_LIMIT, "{all:?}");
        std::thread::yield_now();
    }
}

#[test]
fn a_bench_that_is_killed_leaves_nothing() {
    let mark = format!("killed-{}", std::process::id());
    let words = "--transport corosync-udpu --parts rings --offer idle --seconds 600 --repeat 1";
    let mut child = bench()
        .args(words.split_whitespace())
        .env("FENCELAB_TEST", &mark)
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    // Each process ends when it has lost its peer.
    let mut stderr_lines = BufReader::new(child.stderr.take().unwrap()).lines();
    assert!(stderr_lines.next().is_some_and(|line| line.is_ok()));
    until(&mark, |all| all.iter().filter(|name| name.trim_end() == "corosync").count() == 3);
    child.kill().unwrap();
    child.wait().unwrap();
    until(&mark, <[String]>::is_empty);
}

#[test]
fn what_corosync_would_not_take_is_refused_before_anything_is_measured() {
    for (words, expected) in [
        ("--transport corosync-knet --detection-token 100", "at least 127 ms"),
        ("--transport corosync-knet --parts rings --token 126", "at least 127 ms"),
        ("--transport corosync-knet --cpgbench /nowhere/cpgbench", "/nowhere/cpgbench"),
        ("--transport corosync-tcp", "corosync-udpu"),
        ("--namespaces --node 127.0.0.1:1 --node 127.0.0.1:2", "cannot be used with"),
    ] {
        let ran = run(bench().args(words.split_whitespace()));
        assert_ne!(ran.code, Some(0), "{words}");
        assert!(ran.text().contains(expected), "{words}: {}", ran.text());
    }
}
