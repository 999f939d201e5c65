//! Tests of the comparison with a baseline and of the matrix, on reports whose figures are made up.

mod every_run;
mod repeats;

use serde_json::json;

use super::*;
use crate::bench::{AloneRuns, HostPair, MessageCount, PairRun, PingRun};
use crate::judge::{FabricAnswer, HostMatrix};
use crate::survey::WarningKind;

/// Returns a stored report of UDP between two nodes, without a matrix.
fn old_report() -> FabricReport {
    let mut report: FabricReport =
        serde_json::from_str(include_str!("../../../tests/data/report-1.8.json")).unwrap();
    report.transports[0].label = None;
    report
}

/// Returns the same report with a matrix of three hosts.
fn report() -> FabricReport {
    let mut report = old_report();
    report.hosts = ["a", "b", "c"].map(String::from).into();
    report.settings.nodes = 3;
    let run = PairRun {
        ping: PingRun {
            latency_us: 200.0,
            least_latency_us: 180.0,
            count: MessageCount { messages: 2000, lost: 0 },
        },
        full_frames: None,
        gigabits_per_s: [8.0; 2],
        receiver_load: [0.1; 2],
    };
    report.transports[0].pairs = Vec::from([["a", "b"], ["a", "c"], ["b", "c"]].map(|hosts| HostPair {
        hosts: hosts.map(String::from),
        wire_gigabits: Some(10.0),
        runs: vec![run.clone(); 5],
        alone: AloneRuns::default(),
        failure: None,
    }));
    report
}

/// Returns that report with a change to each run of some pairs.
fn changed(pairs: &[usize], change: fn(&mut PairRun)) -> FabricReport {
    let mut report = report();
    for pair in pairs {
        report.transports[0].pairs[*pair].runs.iter_mut().for_each(change);
    }
    report
}

fn answer(before: &FabricReport, now: &FabricReport) -> String {
    let comparison = BaselineComparison::new(before, now, false);
    [vec![comparison.headline()], comparison.reasons()].concat().join("\n")
}

fn is_undecided(before: &FabricReport, now: &FabricReport) -> bool {
    BaselineComparison::new(before, now, false).verdict == FabricChange::Undecided
}

#[test]
fn an_unchanged_fabric_is_the_same_and_no_host_stands_out() {
    assert_eq!(answer(&report(), &report()), "THE SAME as the baseline, in 6 of 6 key figures.");
    assert_eq!(HostMatrix::all(&report())[0].findings(), [""; 0]);
}

#[test]
fn a_slow_third_host_is_worse_and_named() {
    assert_eq!(
        answer(&report(), &changed(&[1, 2], |run| run.gigabits_per_s[1] /= 2.0)),
        "WORSE than the baseline, in 1 of 6 key figures.\n\
         udp events: bandwidth of the worst pair (from c to a) was 1\u{202f}000 MB/s, and is now 500 MB/s. It is worse on every link of c."
    );
}

#[test]
fn one_run_blames_no_host() {
    let mut report = changed(&[0, 1], |run| run.ping.latency_us *= 4.0);
    report.transports[0].pairs.iter_mut().for_each(|pair| pair.runs.truncate(1));

    assert_eq!(HostMatrix::all(&report)[0].findings(), [""; 0]);
    assert_eq!(
        HostMatrix::all(&report)[0].suspicions(),
        [
            "With udp: the latency rises from 200 to 800 us in some pairs. The runs so far do not confirm that."
        ]
    );
}

#[test]
fn the_fastest_round_trips_decide_where_a_busy_machine_scatters_the_medians() {
    let verdict = |least_latency_us| {
        let mut now = report();
        for (run, latency_us) in
            now.transports[0].pairs[2].runs.iter_mut().zip([400.0, 500.0, 600.0, 900.0, 1500.0])
        {
            run.ping = PingRun { latency_us, least_latency_us, ..run.ping };
        }
        BaselineComparison::new(&report(), &now, false).verdict
    };
    assert_eq!([verdict(180.0), verdict(360.0)], [FabricChange::Undecided, FabricChange::Worse]);
}

#[test]
fn steadily_higher_medians_alone_prove_nothing_on_a_busy_machine() {
    let verdict = |change| BaselineComparison::new(&report(), &changed(&[2], change), false).verdict;
    assert_eq!(verdict(|run| run.ping.latency_us *= 3.0), FabricChange::Undecided);
    assert_eq!(
        verdict(|run| (run.ping.latency_us, run.ping.least_latency_us) = (600.0, 540.0)),
        FabricChange::Worse
    );
}

#[test]
fn one_bad_link_blames_no_host() {
    for change in [
        |run: &mut PairRun| (run.ping.latency_us, run.ping.least_latency_us) = (400.0, 360.0),
        |run: &mut PairRun| run.ping.count.lost = 20,
    ] {
        assert!(answer(&report(), &changed(&[2], change)).ends_with("It is worse between b and c."));
    }
}

#[test]
fn a_host_stands_out_without_a_baseline() {
    assert_eq!(
        FabricAnswer::new(&changed(&[0, 1], |run| run.gigabits_per_s = [2.0; 2]), None).headline,
        "Host a is an outlier with udp: the bandwidth falls from 8.00 to 2.00 Gbit/s on every link of a."
    );
}

#[test]
fn a_dead_host_is_worse_even_on_an_optional_network() {
    let (mut before, mut now) = (report(), report());
    (before.transports[0].optional, now.transports[0].optional) = (true, true);
    for pair in &mut now.transports[0].pairs[1..] {
        (pair.runs, pair.failure) = (Vec::new(), Some(String::from("no answer")));
    }

    assert_eq!(
        answer(&before, &now),
        "WORSE than the baseline: a link that worked in the baseline no longer works.\n\
         udp events: nothing gets through on every link of c."
    );
}

#[test]
fn a_network_that_is_missing_is_dead_only_if_the_run_has_tried_it() {
    let mut before = report();
    let interface = json!({"name": "eth1", "kind": 1, "mtu": 1500});
    let ends = ["a", "b", "c"].map(|host| json!({"host": host, "ip": "10.0.0.1", "interface": interface}));
    before.networks = vec![serde_json::from_value(json!({"subnet": "10.0.0.0/8", "ends": ends})).unwrap()];
    before.transports[0].network = Some(0);
    let mut now = report();
    now.planned_transports = now.transports.drain(..).map(|row| (row.kind, row.waiting)).collect();
    assert!(is_undecided(&before, &now));

    now.silent_networks = vec![String::from("10.0.0.0/8")];
    assert_eq!(BaselineComparison::new(&before, &now, false).verdict, FabricChange::Worse);
}

#[test]
fn what_this_run_has_left_out_does_not_pass() {
    let mut without_host = report();
    without_host.hosts.pop();
    without_host.transports[0].pairs.truncate(1);
    let mut without_case = report();
    without_case.transports[0].cases.pop();
    let mut without_transport = report();
    without_transport.transports[0].kind = "tcp".parse().unwrap();

    for (now, missing) in [
        (without_host, "host c, which is not in this run"),
        (without_case, "for bandwidth (stream 1 KiB)"),
        (without_transport, "udp events: this run did not measure it"),
    ] {
        assert!(is_undecided(&report(), &now), "{missing}");
        assert!(answer(&report(), &now).contains(missing), "{}", answer(&report(), &now));
    }
}

#[test]
fn each_size_of_the_baseline_is_judged() {
    let mut before = report();
    let mut longer = before.transports[0].cases[0].clone();
    longer.bytes = 8192;
    before.transports[0].cases.push(longer);
    let mut now = before.clone();
    for run in &mut now.transports[0].cases[2].runs {
        run.figures.insert(String::from("latency_p50_us"), 1e6);
    }

    assert!(answer(&before, &now).contains("latency p50 (ping-pong 8 KiB) was"));
}

#[test]
fn an_old_baseline_says_which_pair_it_covers() {
    assert_eq!(
        answer(&old_report(), &changed(&[1, 2], |run| run.ping.latency_us *= 20.0)),
        "THE SAME as the baseline, in 3 of 3 key figures, for the pair of the first two nodes."
    );
}

#[test]
fn an_old_baseline_does_not_hide_a_slow_host() {
    let now = changed(&[1, 2], |run| run.gigabits_per_s = [2.0; 2]);
    let comparison = BaselineComparison::new(&old_report(), &now, false);

    assert_eq!(
        FabricAnswer::new(&now, Some(&comparison)).cautions[0],
        "Host c is an outlier with udp: the bandwidth falls from 8.00 to 2.00 Gbit/s on every link of c."
    );
}

#[test]
fn a_dead_port_with_a_detour_is_not_the_same() {
    let mut now = report();
    now.transports[0].may_leave_interface = true;

    assert!(is_undecided(&report(), &now));
    assert_eq!(
        answer(&report(), &now),
        "UNDECIDED: only some of the results could be compared with the baseline.\n\
         Not compared: udp events: its packets now get through only if they are allowed to use another interface."
    );
    assert!(answer(&now, &now).starts_with("THE SAME"));
}

/// Returns a report of all networks of three hosts. The first host has this name for its interface.
fn on_network(subnet: &str, first_interface: &str) -> FabricReport {
    let ends = [("a", first_interface), ("b", "eth1"), ("c", "eth1")].map(|(host, name)| {
        json!({"host": host, "ip": "10.0.0.1", "interface": {"name": name, "kind": 1, "mtu": 1500}})
    });
    let mut report = report();
    report.networks = vec![serde_json::from_value(json!({"subnet": subnet, "ends": ends})).unwrap()];
    report.transports[0].network = Some(0);
    report.all_networks = true;
    report
}

#[test]
fn another_name_for_an_interface_is_no_dead_network() {
    let before = on_network("10.0.0.0/8", "eth1");
    let verdict = |subnet| BaselineComparison::new(&before, &on_network(subnet, "enp3s0"), false).verdict;

    assert_eq!(verdict("10.0.0.0/8"), FabricChange::Same);
    assert_ne!(verdict("192.168.0.0/24"), FabricChange::Same);
}

#[test]
fn too_few_runs_do_not_pass() {
    // Without the cases, which refuse a comparison of their own accord, only the matrix is left.
    let mut enough = report();
    enough.transports[0].cases.clear();
    let mut few = enough.clone();
    few.settings.repeat = 4;
    few.transports[0].pairs.iter_mut().for_each(|pair| pair.runs.truncate(4));
    assert!(!is_undecided(&enough, &enough));

    for (before, now) in [(&enough, &few), (&few, &enough)] {
        assert!(is_undecided(before, now));
        assert!(answer(before, now).contains("need --repeat 5 or more"), "{}", answer(before, now));
    }
}

/// Returns the warnings that the answer calls new when host c is dead and the baseline has one stored warning.
fn new_warnings(stored: serde_json::Value) -> Vec<String> {
    let (mut before, mut now) = (report(), report());
    before.warnings = vec![serde_json::from_value(stored).unwrap()];
    now.warnings = vec![SetupWarning {
        host: String::from("c"),
        cause: Some(WarningKind::DistantAdapter.with(&[&"mlx5_1", &0])),
        problem: String::from("today's wording"),
        fix: String::from("today's fix"),
    }];
    for pair in &mut now.transports[0].pairs[1..] {
        (pair.runs, pair.failure) = (Vec::new(), Some(String::from("no answer")));
    }

    let reasons = BaselineComparison::new(&before, &now, false).reasons();
    reasons.into_iter().filter(|line| line.starts_with("New since")).collect()
}

const NEW_WARNING: &str = "New since the baseline: c: today's wording. Fix: today's fix";

#[test]
fn a_warning_is_new_by_its_cause_and_not_by_its_wording() {
    let stored = |host: &str, kind: &str, device: &str| {
        let cause = json!({"kind": kind, "values": [device, "0"]});
        json!({"host": host, "cause": cause, "problem": "another wording", "fix": "another fix"})
    };

    assert_eq!(new_warnings(stored("c", "distant-adapter", "mlx5_1")), [""; 0]);
    assert_eq!(new_warnings(stored("b", "distant-adapter", "mlx5_1")), [NEW_WARNING]);
    assert_eq!(new_warnings(stored("c", "distant-adapter", "mlx5_0")), [NEW_WARNING]);
    assert_eq!(new_warnings(stored("c", "of-a-later-version", "mlx5_1")), [NEW_WARNING]);
}

#[test]
fn a_reworded_warning_is_not_new_beside_a_baseline_without_causes() {
    let stored = |problem: &str| json!({"host": "c", "problem": problem, "fix": "another fix"});
    let distant = |device: &str| {
        stored(&format!("{device} is on NUMA node 0, and the bench may only run on another one"))
    };

    assert_eq!(new_warnings(distant("mlx5_1")), [""; 0]);
    assert_eq!(new_warnings(distant("mlx5_10")), [NEW_WARNING]);
    assert_eq!(new_warnings(stored("port 0 of mlx5_1 is DOWN (Polling)")), [NEW_WARNING]);
}

/// Returns a replayed ring whose token is always equally fast.
fn replayed_ring(messages: u64, mean_us: f64, p99_us: f64) -> FabricReport {
    let rtt = json!({"count": messages, "min": 1, "mean": mean_us, "p50": 1, "p99": p99_us, "p999": 1, "p9999": 1, "max": 1});
    let figures = json!({"rotation_p50_us": 50, "rtt_avg_us": mean_us, "received": 1000});
    let runs = vec![json!({"figures": figures, "quantiles": {"rtt": rtt}}); 5];
    let case = json!({"load": "ring", "bytes": 0, "offer": "86 recorded messages", "runs": runs});
    let mut report = old_report();
    report.transports[0].cases = vec![serde_json::from_value(case).unwrap()];
    report
}

#[test]
fn a_replayed_ring_is_judged_by_its_messages() {
    let text = answer(&replayed_ring(86, 1500.0, 3000.0), &replayed_ring(86, 9800.0, 3000.0));
    assert!(
        text.starts_with("WORSE") && text.contains("ordered round trip (ring, 86 recorded messages)"),
        "{text}"
    );
}

#[test]
fn the_slowest_messages_count_if_a_run_has_enough() {
    let verdict = |messages| {
        let [before, now] = [3000.0, 30_000.0].map(|p99_us| replayed_ring(messages, 1500.0, p99_us));
        BaselineComparison::new(&before, &now, false).verdict
    };
    assert_eq!([verdict(100), verdict(99)], [FabricChange::Worse, FabricChange::Same]);
}

#[test]
fn idle_tokens_do_not_dilute_the_loss_of_a_replay_and_its_receiver_is_named() {
    let ring = |retransmits: u32| {
        let figures =
            json!({"received": 56, "retransmits": retransmits, "runtime_s": 1, "rotation_mean_us": 50});
        let runs = vec![json!({"figures": figures, "quantiles": {}, "missed": [0, 0, retransmits]}); 5];
        let case = json!({"load": "ring", "bytes": 0, "offer": "56 recorded messages", "runs": runs});
        let mut report = report();
        report.transports[0].cases = vec![serde_json::from_value(case).unwrap()];
        report
    };

    let text = answer(&ring(0), &ring(3));

    assert!(text.ends_with("and is now 2.61 %. It is worse for the packets that c receives."), "{text}");
}

#[test]
fn the_counter_of_a_whole_port_fails_nothing() {
    let verdict = |format: &str, figure: &str| {
        let mut before = old_report();
        (before.fabric, before.transports[0].kind) = (format.to_owned(), "rc".parse().unwrap());
        let mut now = before.clone();
        now.transports[0].cases[0]
            .runs
            .iter_mut()
            .for_each(|run| run.figures.extend([(figure.to_owned(), 50.0)]));
        BaselineComparison::new(&before, &now, false).verdict
    };

    assert_eq!(verdict("2.1", "port_retransmits"), FabricChange::Same);
    assert_eq!(verdict("2.1", "transport_retransmits"), FabricChange::Worse);
    // Until then, that figure was the counter of the port.
    assert_eq!(verdict("2.0", "transport_retransmits"), FabricChange::Undecided);
}
