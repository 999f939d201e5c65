//! Measurements of `bench fabric` on loopback. They need processor time while they run.
//!
//! A busy machine changes every figure, so these tests check counts, sums and lower limits.

use fencelab_fabric::bench::{FabricReport, LoadKind, MeasuredCase, NodeFailure};

use crate::fixture::fabric::bench;
use crate::fixture::recordings::cluster;
use crate::process::{all_output, fencelab, run};

/// Returns the number of samples of a distribution in the first run. It is 0 if the nodes got no processor time during the run.
fn samples(case: &MeasuredCase, name: &str) -> u64 {
    case.runs[0].quantiles.get(name).map_or(0, |quantiles| quantiles.count)
}

#[test]
fn a_bench_measures_pairs_and_rings_over_every_transport_of_the_machine() {
    let folder = tempfile::tempdir().unwrap();
    let page = folder.path().join("report.html");
    let more =
        ["--repeat", "1", "--parts", "pairs,rings", "--waiting", "events", "--html", page.to_str().unwrap()];
    let (output, report) = bench(folder.path(), &more);
    let text = all_output(&output);
    assert_eq!(output.status.code(), Some(0), "{text}");
    assert!(text.contains("EMULATED") && text.contains("loopback"), "{text}");
    assert!(text.contains("Skipped: rc, ud, ipoib-ud, ipoib-rc."), "{text}");
    let report = report.unwrap();
    let measured = |kind: &str| report.transports.iter().find(|tested| tested.kind.name() == kind).unwrap();
    for kind in ["udp", "multicast", "tcp"] {
        let tested = measured(kind);
        assert_eq!(tested.unavailable, None);
        let of = |load: LoadKind| tested.cases.iter().filter(move |case| case.load == load);
        assert_eq!(of(LoadKind::PingPong).count(), 2);
        assert_eq!(of(LoadKind::Stream).count(), 2);
        // Idle once, a rate and a flood of both sizes.
        assert_eq!(of(LoadKind::Ring).count(), 5);
        for case in of(LoadKind::PingPong) {
            assert!(case.median("latency_p50_us").unwrap() > 0.5, "{kind}: {case:?}");
            // Each round trip is measured or lost. The 20 of the warm-up count only if they are lost.
            let answered = samples(case, "latency");
            let lost = case.median("lost").unwrap() as u64;
            assert!(answered <= 200 && (200..=220).contains(&(answered + lost)), "{kind}: {case:?}");
            assert!(answered > lost, "{kind}: {case:?}");
        }
        for case in of(LoadKind::Ring) {
            if let Some(rotation) = case.runs[0].quantiles.get("rotation") {
                assert!(rotation.p50 <= rotation.p99 && rotation.p99 <= rotation.max, "{kind}: {case:?}");
                assert!((0.0..1.0).contains(&case.median("wire_share").unwrap()), "{kind}: {case:?}");
            }
            // Each delivery on each of the three nodes is timed, as a node's own message or as another's.
            let delivered = (case.median("received").unwrap() * 3.0).round() as u64;
            assert_eq!(samples(case, "rtt") + samples(case, "delivery"), delivered, "{kind}: {case:?}");
        }
        assert!(of(LoadKind::Ring).any(|case| samples(case, "rotation") > 0), "{kind}: {tested:?}");
        for (offer, has_messages) in [("idle", false), ("100/s", true), ("flood", true)] {
            let cases = of(LoadKind::Ring).filter(|case| case.offer.as_deref() == Some(offer));
            let delivered: u64 = cases.map(|case| samples(case, "delivery")).sum();
            assert_eq!(delivered > 0, has_messages, "{kind}, {offer}: {tested:?}");
        }
    }
    for kind in ["rc", "ud"] {
        let why = measured(kind).unavailable.clone().unwrap();
        assert!(text.contains(&why), "{text}");
    }
    let page = std::fs::read_to_string(page).unwrap();
    assert!(page.contains("<svg") && page.contains("Token rotation") && page.contains("emulated"), "{page}");
}

#[test]
fn locks_are_measured_with_and_without_contention() {
    let folder = tempfile::tempdir().unwrap();
    let more = ["--repeat", "1", "--parts", "locks", "--waiting", "events", "--transport", "udp,tcp"];
    let (output, report) = bench(folder.path(), &more);
    assert_eq!(output.status.code(), Some(0), "{}", all_output(&output));
    assert!(all_output(&output).contains("A lock manager"), "{}", all_output(&output));
    for tested in &report.unwrap().transports {
        let variants: Vec<_> =
            tested.cases.iter().map(|case| (case.load, case.offer.as_deref().unwrap())).collect();
        assert_eq!(variants, [(LoadKind::Locks, "uncontended"), (LoadKind::Locks, "contended")]);
        assert!(tested.cases.iter().any(|case| samples(case, "lock") > 0), "{tested:?}");
    }
}

#[test]
fn a_recorded_cluster_is_replayed_over_the_transports_that_are_named() {
    let folder = tempfile::tempdir().unwrap();
    let recording = folder.path().join("tuesday.jsonl");
    std::fs::write(&recording, cluster(&[(0.0, 1, 100), (0.1, 2, 3000), (0.15, 3, 64), (0.2, 4, 1)]))
        .unwrap();
    let json = folder.path().join("report.json");
    let output =
        run(fencelab().arg("replay").arg(&recording).args(["--transport", "udp,tcp", "--json"]).arg(&json));
    assert_eq!(output.status.code(), Some(0), "{}", all_output(&output));
    let report: FabricReport = serde_json::from_slice(&std::fs::read(&json).unwrap()).unwrap();
    let kinds: Vec<&str> = report.transports.iter().map(|tested| tested.kind.name()).collect();
    assert_eq!(kinds, ["udp", "tcp"]);
    for tested in &report.transports {
        let [case] = &tested.cases[..] else { panic!("{:?}", tested.cases) };
        assert_eq!(case.offer.as_deref(), Some("4 recorded messages"));
        // There are as many nodes as senders, and each receives from the three others.
        assert_eq!(case.runs[0].quantiles["delivery"].count, 12);
    }
}

#[test]
fn failures_are_noticed_after_the_token_timeout_and_consensus() {
    let folder = tempfile::tempdir().unwrap();
    let more = [
        "--repeat",
        "1",
        "--parts",
        "detection",
        "--waiting",
        "events",
        "--transport",
        "udp,tcp",
        "--detection-token",
        "1000",
    ];
    let (output, report) = bench(folder.path(), &more);
    assert_eq!(output.status.code(), Some(0), "{}", all_output(&output));
    for tested in &report.unwrap().transports {
        assert_eq!(tested.detection.iter().map(|found| found.how).collect::<Vec<_>>(), NodeFailure::ALL);
        for found in &tested.detection {
            assert_eq!((found.token_ms, found.expected_ms.round()), (1000.0, 2250.0));
            let took = found.runs_ms[0];
            // The timeouts add up to 2.2 s, less the time that the token had been away when the node failed.
            assert!(took > 1000.0, "{} {:?} {took} ms", tested.kind, found.how);
        }
    }
}

#[test]
fn a_baseline_is_compared_if_both_have_runs_enough() {
    let folder = tempfile::tempdir().unwrap();
    let few =
        ["--repeat", "1", "--parts", "rings", "--transport", "udp", "--waiting", "events", "--offer", "idle"];
    let many = [&few[2..], &["--repeat", "5"]].concat();
    let (output, _) = bench(folder.path(), &few);
    assert_eq!(output.status.code(), Some(0), "{}", all_output(&output));
    let baseline = folder.path().join("baseline.json");
    std::fs::rename(folder.path().join("report.json"), &baseline).unwrap();
    let compared = [&many[..], &["--baseline", baseline.to_str().unwrap()]].concat();
    let (output, _) = bench(folder.path(), &compared);
    assert_eq!(output.status.code(), Some(4), "{}", all_output(&output));
    assert!(all_output(&output).contains("1 runs are too few to compare"), "{}", all_output(&output));
    std::fs::rename(folder.path().join("report.json"), &baseline).unwrap();
    let (output, _) = bench(folder.path(), &compared);
    let text = all_output(&output);
    // The machine's load decides the verdict, and the exit code must follow it.
    let code = if text.contains("UNDECIDED") { 8 } else { text.contains("WORSE than the baseline").into() };
    assert_eq!(output.status.code(), Some(code), "{text}");
    assert!(text.contains("Compared with the baseline") && text.contains("token rotation p50"), "{text}");

    // Emulated and real transports never share a table.
    let text = std::fs::read_to_string(&baseline).unwrap();
    let mut report: serde_json::Value = serde_json::from_str(&text).unwrap();
    for environment in report["environments"].as_array_mut().unwrap() {
        environment["interface"] = serde_json::json!({"name": "ib0", "kind": 32, "mtu": 2044, "driver": "mlx5_core", "mode": "datagram"});
    }
    std::fs::write(&baseline, report.to_string()).unwrap();
    let (output, _) = bench(folder.path(), &compared);
    assert_eq!(output.status.code(), Some(4), "{}", all_output(&output));
    assert!(
        all_output(&output).contains("Emulated and hardware results cannot be compared"),
        "{}",
        all_output(&output)
    );
}

#[test]
fn the_first_answer_has_a_verdict() {
    let folder = tempfile::tempdir().unwrap();
    let more = ["--quick", "--transport", "udp,rdma", "--waiting", "events"];
    let (output, report) = bench(folder.path(), &more);
    let text = all_output(&output);
    assert_eq!(output.status.code(), Some(8), "{text}");
    assert!(text.contains("named in --transport, but not measured: rc, ud"), "{text}");
    let report = report.unwrap();
    let [udp, rc, ud] = &report.transports[..] else { panic!("{text}") };
    let timeout = udp.timeout.as_ref().unwrap();
    assert!(timeout.interval().0 <= timeout.milliseconds && timeout.milliseconds <= timeout.interval().1);
    assert_eq!((udp.emulated, rc.emulated, ud.emulated), (Some(true), None, None));
    for words in ["held in 3 runs (0.6 s in all)", "\nAdvice: ", "RDMA was not measured", "This takes about"]
    {
        assert!(text.contains(words), "{text}");
    }
    for words in ["safe", "medians of", "ping-pong"] {
        assert!(!text.contains(words), "{text}");
    }
}
