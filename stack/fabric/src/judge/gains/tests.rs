//! Tests of the comparisons, on reports whose figures are made up.

use crate::bench::{CONTENDED, LoadKind, MeasuredCase, RunFigures, UNCONTENDED};
use serde_json::{Value, json};

use super::*;
use crate::judge::evidence::tests::search;
use crate::judge::tests::stored_report;

/// Returns a case with five runs that scatter by 2 % around a value.
fn case(load: LoadKind, bytes: usize, offer: Option<&str>, figure: &str, value: f64) -> MeasuredCase {
    let run = |part: f64| RunFigures {
        figures: [(figure.to_owned(), value * part)].into(),
        ..RunFigures::default()
    };
    MeasuredCase {
        load,
        bytes,
        offer: offer.map(String::from),
        runs: [0.98, 0.99, 1.0, 1.01, 1.02].map(run).into(),
    }
}

/// Returns a report of hardware with UDP on Ethernet, and UDP and RC on InfiniBand.
fn report() -> FabricReport {
    let mut report = stored_report();
    report.settings.seconds = 1.0;
    let network = |name, kind, subnet, device| {
        let interface = json!({"name": name, "kind": kind, "mtu": 2044, "driver": "mlx5_core", "mode": null});
        let end = json!({"host": "a", "ip": "10.0.0.1", "interface": interface, "device": device, "port": 1});
        serde_json::from_value(json!({"subnet": subnet, "ends": [end, end]})).unwrap()
    };
    report.networks =
        vec![network("eth0", 1, "192.168.0.0/24", "mlx5_1"), network("ib0", 32, "10.0.0.0/8", "mlx5_0")];
    let row =
        |kind, network, label: &str, [timeout, free, contended, short, long]: [f64; 5]| TransportResults {
            kind,
            network: Some(network),
            label: Some(label.to_owned()),
            timeout: Some(search(timeout, 1.0, &[(timeout, 20, 0), (timeout / 2.0, 10, 4)])),
            detection: Vec::new(),
            cases: vec![
                case(LoadKind::Locks, 128, Some(UNCONTENDED), "lock_p50_us", free),
                case(LoadKind::Locks, 128, Some(CONTENDED), "locks_per_s", contended),
                case(LoadKind::PingPong, 64, None, "latency_p50_us", free / 4.0),
                case(LoadKind::Stream, 64, None, "gigabits_per_s", short),
                case(LoadKind::Stream, 65_536, None, "gigabits_per_s", long),
            ],
            ..report.transports[0].clone()
        };
    report.transports = vec![
        row(TransportKind::Udp, 0, "Ethernet", [1.0, 1.0, 9000.0, 99.0, 99.0]),
        row(TransportKind::Udp, 1, "IPoIB", [80.0, 40.0, 1000.0, 1.0, 30.0]),
        row(TransportKind::Rc, 1, "RC", [10.0, 4.0, 1010.0, 5.0, 15.0]),
    ];
    report
}

fn texts(report: &FabricReport) -> Vec<String> {
    let gains = &RdmaGains::all(report)[0];
    std::iter::once(gains.title()).chain(gains.lines()).collect()
}

fn line(report: &FabricReport, start: &str) -> String {
    texts(report).into_iter().find(|line| line.starts_with(start)).unwrap()
}

fn headline(report: &FabricReport) -> String {
    super::super::answer::FabricAnswer::new(report, None).headline
}

#[test]
fn each_need_says_whether_rdma_gains_over_ipoib() {
    assert_eq!(
        headline(&report()),
        "Compared with IPoIB, RDMA is better in latency (1.00 against 10.0 us); worse in bandwidth (15.0 against 30.0 Gbit/s)."
    );
    assert_eq!(
        texts(&report()),
        [
            "RDMA on 10.0.0.0/8 compared with IPoIB, events",
            "Latency, one way in a ping-pong of sends (64 B): RDMA is better by a factor of 10.00 (9.71 to 10.30). \
             1.00 us with RC; 10.0 us with IPoIB.",
            "Bulk data, a stream of sends (64 KiB): RDMA is worse by a factor of 2.00 (1.90 to 2.10). 15.0 ± 0.150 Gbit/s with RC; \
             30.0 ± 0.300 Gbit/s with IPoIB.",
            "Failure detection, lowest token timeout: RDMA gains nothing, because corosync accepts no token timeout below 127 ms. \
             10.0 ms with RC; 80.0 ms with IPoIB.",
            "Locks without contention, wait (128 B): RDMA is better by a factor of 10.00 (9.71 to 10.30). 4.00 us with RC; \
             40.0 us with IPoIB.",
            "Locks with contention, rate (128 B): RDMA and IP are about the same, at a factor of 1.01 (0.98 to 1.04). \
             1\u{202f}010 locks/s with RC; 1\u{202f}000 locks/s with IPoIB.",
        ]
    );
}

/// Returns a report in which RDMA and IPoIB fill the link. RDMA needs a fortieth of the processor time.
fn with_full_link() -> FabricReport {
    let mut report = report();
    for (row, seconds) in [(1, 0.6), (2, 0.015)] {
        let mut stream = case(LoadKind::Stream, 65_536, None, "gigabits_per_s", 95.0);
        let figures = [("asks_s_per_gb", seconds), ("answers_s_per_gb", seconds), ("cpu_error_us", 0.1)];
        stream
            .runs
            .iter_mut()
            .for_each(|run| run.figures.extend(figures.map(|(name, it)| (name.to_owned(), it))));
        report.transports[row].cases[4] = stream;
    }
    report
}

#[test]
fn the_headline_has_both_ways_of_waiting_and_the_processor_time() {
    let mut report = with_full_link();
    for (row, latency_us) in [(1, 8.0), (2, 0.5)] {
        let mut polled = TransportResults { waiting: WaitMode::Polled, ..report.transports[row].clone() };
        polled.cases[2] = case(LoadKind::PingPong, 64, None, "latency_p50_us", latency_us);
        report.transports.push(polled);
    }
    assert_eq!(
        headline(&report),
        "Compared with IPoIB, RDMA is better in latency with polling (0.500 against 8.00 us), latency with sleeping (1.00 \
         against 10.0 us) and processor time (0.030 against 1.20 s/GB); about the same in bandwidth (95.0 against 95.0 Gbit/s)."
    );

    report.transports[3].cases[4] = case(LoadKind::Stream, 65_536, None, "gigabits_per_s", 40.0);
    assert!(headline(&report).contains("bandwidth with polling (95.0 against 40.0 Gbit/s)"));

    report.transports[2].cases[0] = report.transports[1].cases[0].clone();
    let summary = RdmaGains::main(&report).unwrap().summary_for_cluster().unwrap();
    assert!(summary.starts_with("RDMA is better in free locks with polling;"), "{summary}");
}

#[test]
fn only_a_link_without_any_difference_shows_no_gain() {
    let mut report = with_full_link();
    report.transports[2].cases[2] = report.transports[1].cases[2].clone();
    assert!(!headline(&report).contains("no gain"), "{}", headline(&report));

    report.transports[2].cases[4] = report.transports[1].cases[4].clone();
    assert!(headline(&report).contains("RDMA shows no gain in latency"), "{}", headline(&report));
}

#[test]
fn nothing_is_claimed_without_an_interval() {
    let mut report = report();
    report.transports[2].cases[0].runs.truncate(4);
    report.transports[1].timeout = Some(search(400.0, 1.0, &[(400.0, 20, 0), (200.0, 10, 4)]));
    let timeout = line(&report, "Failure");
    assert!(
        timeout.contains("better by a factor of 3.15 (1.57 to 3.15), counted from corosync's minimum"),
        "{timeout}"
    );
    assert!(line(&report, "Locks without").contains("too few runs"));
}

#[test]
fn ipoib_gives_the_answer_and_each_further_network_has_its_own_comparison() {
    let mut report = report();
    report.transports.push(TransportResults { network: Some(0), ..report.transports[2].clone() });
    assert_eq!(
        RdmaGains::all(&report).iter().map(RdmaGains::title).collect::<Vec<_>>(),
        [
            "RDMA on 10.0.0.0/8 compared with IPoIB, events",
            "RDMA on 192.168.0.0/24 compared with plain IP, events"
        ]
    );

    report.transports.remove(1);
    assert_eq!(
        headline(&report),
        "It is unknown what RDMA gains on 10.0.0.0/8: IP was not measured on the RDMA port."
    );
}

#[test]
fn rdma_is_not_compared_with_ip_on_another_wire() {
    let mut report = report();
    let adapter = json!({"name": "mlx5_1", "driver": "mlx5_core", "is_emulated": false, "ports": []});
    for machine in &mut report.environments {
        machine.devices = vec![serde_json::from_value(adapter.clone()).unwrap()];
    }
    let mut why_none = |carries_ip: bool| {
        let end = json!({"device": "mlx5_1", "port": 1, "partition_index": 0, "gid": "fe80::1", "gid_index": 0,
            "lid": 1, "carries_ip": carries_ip});
        report.transports[2].endpoints = vec![serde_json::from_value(end).unwrap()];
        RdmaGains::why_none(&report)
    };
    assert!(why_none(false).unwrap().contains("a different link"));
    assert_eq!(why_none(true), None);
}

#[test]
fn ip_that_may_have_left_its_interface_gives_no_gain() {
    let mut report = report();
    report.transports[1].may_leave_interface = true;
    assert!(
        headline(&report).starts_with("It is unknown what RDMA gains on 10.0.0.0/8: IP could not be bound")
    );
}

#[test]
fn without_ipoib_the_headline_names_the_card() {
    let mut report = report();
    report.networks[1].ends.iter_mut().for_each(|end| end.interface.kind = 1);
    assert!(headline(&report).starts_with("Compared with plain IP on mlx5_0, RDMA is better"));
}

#[test]
fn figures_that_follow_an_unknown_gain_name_their_network() {
    let mut report = report();
    report.transports.remove(1);
    let reasons = crate::judge::FabricAnswer::new(&report, None).reasons;
    let expected =
        "The latency p50 (ping-pong 64 B) on 192.168.0.0/24, Ethernet (eth0, MTU 2044), is 0.250 us.";
    assert!(reasons.iter().any(|reason| reason == expected), "{reasons:?}");
}

#[test]
fn bandwidth_is_that_of_sends_over_the_best_number_of_connections() {
    let mut report = report();
    report.transports[2].cases.push(case(LoadKind::WriteStream, 65_536, None, "gigabits_per_s", 99.0));
    report.transports[1].cases.push(case(
        LoadKind::Stream,
        65_536,
        Some("8 connections"),
        "gigabits_per_s",
        60.0,
    ));
    assert!(line(&report, "Bulk").ends_with("60.0 ± 0.600 Gbit/s with IPoIB, 8 connections."));
}

#[test]
fn a_side_does_not_lose_if_one_of_its_transports_has_failed() {
    let mut report = report();
    let troubles = vec![String::from("not linked")];
    let failed =
        TransportResults { cases: Vec::new(), timeout: None, troubles, ..report.transports[1].clone() };
    report.transports.push(TransportResults {
        kind: TransportKind::Tcp,
        label: Some("TCP".into()),
        ..failed
    });
    assert!(line(&report, "Latency").contains("unknown whether RDMA gains, because TCP has failed"));
    assert!(line(&report, "Bulk").contains("RDMA is worse"));
}

/// Returns a report of a replay, in which each run of RDMA and of IPoIB has these figures.
fn replayed(figures: [Value; 2]) -> FabricReport {
    let mut report = report();
    report.clock_error_us = 1500.0;
    for (row, figures) in [2, 1].into_iter().zip(figures) {
        let runs = vec![json!({"figures": figures, "quantiles": {}}); 5];
        let case = json!({"load": "replay", "bytes": 0, "runs": runs});
        report.transports[row].cases = vec![serde_json::from_value(case).unwrap()];
    }
    report
}

#[test]
fn a_difference_within_the_error_of_the_clocks_is_unknown() {
    let delay = |rdma: Value, ip: Value| line(&replayed([rdma, ip]), "Recorded messages, delay");
    let run = |delay: f64, error: f64| json!({"transfer_p50_us": delay, "clock_error_us": error});

    assert!(delay(run(4.0, 1.0), run(60.0, 10.0)).contains("better by a factor of 15.00 (10.00 to 23.33)"));
    assert!(delay(run(2.0, 3.0), run(60.0, 10.0)).contains("better by a factor of at least 10.00"));
    assert!(delay(run(10.0, 8.0), run(20.0, 8.0)).contains("within the errors. 10.0 ± 8.00 us with RC"));
    // An earlier report has only the error of ssh, by which all delays can look like zero.
    let earlier = json!({"transfer_p50_us": 0.001});
    assert!(delay(earlier.clone(), earlier).contains("within the errors"));
}

#[test]
fn processor_time_is_compared_only_with_that_of_the_kernels() {
    let time = |figures| line(&replayed(figures), "Recorded messages, processor time");
    assert!(time([5, 20].map(|it| json!({"cpu_us": it}))).contains("not compared"));
    assert!(time([5, 20].map(|it| json!({"cpu_us": it, "cpu_error_us": 1}))).contains("RDMA is better"));
}

#[test]
fn what_cannot_be_judged_is_named() {
    let mut report = report();
    report.transports[1].cases.pop();
    assert!(line(&report, "Bulk").contains("(64 B): these messages are too short"));
    assert_eq!(headline(&report), "Compared with IPoIB, RDMA is better in latency (1.00 against 10.0 us).");
    report.transports[1].cases.pop();
    assert_eq!(
        line(&report, "Bulk"),
        "Bulk data, a stream of sends: not judged, because either RDMA or IP has no result."
    );
    assert_eq!(RdmaGains::why_none(&report), None);

    report.transports[1].kind = TransportKind::IpoibUd;
    assert!(RdmaGains::why_none(&report).unwrap().contains("only one of RDMA and IP is emulated"));
}
