//! The answers of `bench fabric`, from stored reports, so that the machine's load cannot change them.

use serde_json::{Value, json};

use crate::fixture::{Exit, Fixture};

const COMPARE: &str = "bench fabric --report now.json --baseline before.json";

fn data(name: &str) -> String {
    format!("{}/../stack/fabric/tests/data/{name}", env!("CARGO_MANIFEST_DIR"))
}

fn stored(version: &str) -> Value {
    serde_json::from_slice(&std::fs::read(data(&format!("report-{version}.json"))).unwrap()).unwrap()
}

/// Returns a report of UDP on a link of 20 Mbit/s, from a busy machine.
fn limited_link() -> Value {
    stored("1.8")
}

/// Changes a figure in all runs of a load.
fn changed(mut report: Value, load: &str, figure: &str, change: fn(f64) -> f64) -> Value {
    let cases = report["transports"][0]["cases"].as_array_mut().unwrap();
    let case = cases.iter_mut().find(|case| case["load"] == load).unwrap();
    for run in case["runs"].as_array_mut().unwrap() {
        run["figures"][figure] = change(run["figures"][figure].as_f64().unwrap()).into();
    }
    report
}

fn with_reports(before: &Value, now: &Value) -> Fixture {
    let folder = Fixture::new();
    folder.write("before.json", before.to_string());
    folder.write("now.json", now.to_string());
    folder
}

#[test]
fn half_the_rate_fails_and_leads_every_output() {
    let now = changed(limited_link(), "stream", "megabytes_per_s", |rate| rate / 2.0);
    let folder = with_reports(&limited_link(), &now);
    let run = folder.run(&format!("{COMPARE} --json out.json --html out.html --junit out.xml"));

    let headline = "WORSE than the baseline, in 1 of 3 key figures.";
    assert_eq!(run.assert_exit(Exit::Findings).stdout().lines().next(), Some(headline));
    let report = folder.read_json("out.json");
    assert_eq!([&report["answer"]["what"], &report["comparison"]["verdict"]], [headline, "worse"]);
    assert_eq!(report["exit"], 1);
    assert_eq!(folder.run("show out.json").stdout().lines().last(), Some(headline));
    assert!(folder.read("out.xml").contains(&format!("<failure message=\"{headline}")));
    let page = folder.read("out.html");
    let (top, _) = page.split_once("<h2>").unwrap();
    assert!(top.contains(headline) && top.contains("<svg"), "{top}");
}

#[test]
fn more_bandwidth_is_better_but_does_not_make_up_for_loss() {
    let faster = changed(limited_link(), "stream", "megabytes_per_s", |rate| rate * 2.0);
    with_reports(&limited_link(), &faster).run(COMPARE).assert_success().assert_prints("BETTER");

    for sign in ["lost", "transport_retransmits"] {
        with_reports(&limited_link(), &changed(faster.clone(), "ping-pong", sign, |_| 4.0))
            .run(COMPARE)
            .assert_exit(Exit::Findings)
            .assert_prints("loss (ping-pong 1 KiB) was 0 %, and is now 0.943 %");
    }
}

#[test]
fn a_sender_that_overruns_the_link_by_more_changes_nothing() {
    let now = changed(limited_link(), "stream", "lost", |lost| lost * 10.0);
    with_reports(&limited_link(), &now).run(COMPARE).assert_success().assert_prints("THE SAME");
}

#[test]
fn a_rate_that_busy_processors_limit_is_undecided() {
    let before = changed(limited_link(), "stream", "answers_cpu_us", |_| 400.0);
    let folder =
        with_reports(&before, &changed(before.clone(), "stream", "megabytes_per_s", |rate| rate / 2.0));

    folder.run(&format!("{COMPARE} --junit out.xml")).assert_exit(Exit::Untested).assert_prints("UNDECIDED");

    assert!(folder.read("out.xml").contains("<error message=\"UNDECIDED"));
}

#[test]
fn strict_changes_no_decided_comparison() {
    let strict = format!("{COMPARE} --strict");
    let faster = changed(limited_link(), "stream", "megabytes_per_s", |rate| rate * 2.0);
    with_reports(&limited_link(), &limited_link()).run(&strict).assert_success();
    with_reports(&limited_link(), &faster).run(&strict).assert_success();
    with_reports(&faster, &limited_link()).run(&strict).assert_exit(Exit::Findings);
}

#[test]
fn strict_needs_a_baseline_that_is_judged() {
    let folder = with_reports(&Value::Null, &limited_link());
    folder.copy(data("tools/qperf-unified-bits.txt"), "qperf.txt");
    folder.run("bench fabric --report now.json --baseline qperf.txt --strict").assert_exit(Exit::Usage);
}

#[test]
fn a_baseline_whose_replay_did_not_wait_is_named() {
    let mut before = limited_link();
    before["recorded"] = json!({"traffic": "IP", "nodes": 2, "figures": {}, "notes": []});
    let mut now = before.clone();
    now["recorded"]["waiting_messages"] = 199.into();
    with_reports(&before, &now).run(COMPARE).assert_success().assert_prints("did not wait for replies");
}

#[test]
fn a_few_repeated_segments_of_long_messages_prove_no_loss_on_a_busy_machine() {
    let mut before = limited_link();
    before["transports"][0]["kind"] = "tcp".into();
    before["transports"][0]["cases"][0]["bytes"] = 8192.into();
    let now = changed(before.clone(), "ping-pong", "transport_retransmits", |_| 4.0);
    with_reports(&before, &now).run(COMPARE).assert_exit(Exit::Untested).assert_prints("UNDECIDED");
}

#[test]
fn reports_without_a_common_case_are_no_success() {
    with_reports(&stored("1.4"), &limited_link())
        .run(COMPARE)
        .assert_exit(Exit::Untested)
        .assert_prints("nothing could be compared");
}

#[test]
fn each_earlier_format_is_a_baseline() {
    let latency = ("ping-pong", "latency_p50_us");
    for (version, (load, figure)) in [("1.4", latency), ("1.6", latency), ("1.7", ("locks", "lock_p50_us"))] {
        let mut now = stored(version);
        now["fabric"] = "1.9".into();
        with_reports(&stored(version), &now).run(COMPARE).assert_success();

        let slower = changed(now, load, figure, |time| time * 1000.0);
        with_reports(&stored(version), &slower).run(COMPARE).assert_exit(Exit::Findings);
    }
}

#[test]
fn compare_names_the_command_for_fabric_reports() {
    let run = with_reports(&limited_link(), &limited_link()).run("compare before.json now.json");

    run.assert_exit(Exit::Input)
        .assert_prints("before.json is a report of `fencelab bench fabric`")
        .assert_prints("`fencelab bench fabric --report NEW.json --baseline OLD.json`");
}

#[test]
fn a_busy_machine_is_named_without_a_search_for_timeouts() {
    let folder = with_reports(&Value::Null, &limited_link());
    folder.run("bench fabric --report now.json").assert_prints("The machine was busy");
}

#[test]
fn the_history_has_a_bandwidth_as_a_time() {
    let folder = with_reports(&Value::Null, &changed(limited_link(), "stream", "megabytes_per_s", |_| 4.0));
    folder.run("bench fabric --report now.json --history history.json").assert_success();
    assert_eq!(
        folder.read_json("history.json")[1],
        json!({"name": "udp, events: bandwidth (stream 1 KiB)", "unit": "us/MB", "value": 250_000.0})
    );
}

#[test]
fn the_difference_from_the_streams_of_qperf_is_explained() {
    let mut report = limited_link();
    report["transports"][0]["cases"][1]["bytes"] = 64.into();
    let folder = with_reports(&Value::Null, &report);
    folder.copy(data("tools/qperf-unified-bits.txt"), "qperf.txt");
    folder.run("bench fabric --report now.json --baseline qperf.txt").assert_prints("qperf passes one");
}

/// Returns the report of a replay with a delay of 40 us over TCP and 10 us over RC. Over ssh, the clocks agree to 42 us.
fn replay_report(clock_error_over_the_link_us: Option<u32>) -> Value {
    let mut report = limited_link();
    report["recorded"] = json!({"traffic": "IP", "nodes": 2, "figures": {"received": 777}, "notes": []});
    report["transports"] = Value::from_iter([("tcp", 40), ("rc", 10)].map(|(kind, delay)| {
        let mut figures = json!({"transfer_p50_us": delay, "cpu_us": 5, "received": 776});
        if let Some(error) = clock_error_over_the_link_us {
            figures["clock_error_us"] = error.into();
        }
        let run = json!({"figures": figures, "quantiles": {}});
        let case = json!({"load": "replay", "bytes": 0, "runs": vec![run; 5]});
        json!({"kind": kind, "waiting": "events", "cases": [case], "detection": []})
    }));
    report
}

#[test]
fn a_replay_says_what_rdma_would_change_beside_the_recorded_figures() {
    let folder = with_reports(&Value::Null, &replay_report(Some(1)));
    let run = folder.run("bench fabric --report now.json --html out.html");

    let headline = "RDMA (emulated) is better in delay; its gain is unknown in processor time.";
    for shown in [run.stdout(), &folder.read("out.html")] {
        assert!(shown.contains(headline) && shown.contains("777"), "{shown}");
    }
}

#[test]
fn a_stored_replay_shows_no_gain_within_the_error_of_its_clocks() {
    with_reports(&Value::Null, &replay_report(None))
        .run("bench fabric --report now.json")
        .assert_prints("the gain of RDMA (emulated) is unknown in delay");
}

#[test]
fn a_further_transport_is_named_and_fails_nothing() {
    let mut now = limited_link();
    let mut further = now["transports"][0].clone();
    further["kind"] = "tcp".into();
    now["transports"].as_array_mut().unwrap().push(further);

    with_reports(&limited_link(), &now).run(COMPARE).assert_success().assert_prints("not in the baseline");
}

#[test]
fn repeated_segments_are_no_loss_of_a_replay() {
    let mut report = limited_link();
    report["transports"] = Value::from_iter([("udp", 1, 0), ("tcp", 0, 99)].map(|(kind, lost, resent)| {
        let figures = json!({"received": 99, "lost": lost, "transport_retransmits": resent});
        let case = json!({"load": "replay", "bytes": 0, "runs": [{"figures": figures, "quantiles": {}}]});
        json!({"kind": kind, "waiting": "events", "cases": [case], "detection": []})
    }));
    let folder = with_reports(&Value::Null, &report);

    folder.run("bench fabric --report now.json --history history.json").assert_prints("is 0 to 1.00 %");

    let history = folder.read_json("history.json");
    assert_eq!(json!([history[2]["value"], history[3]["value"]]), json!([0.0, 50.0]), "{history}");
}

#[test]
fn a_baseline_without_a_matrix_names_the_pair_that_it_covers() {
    with_reports(&stored("1.12"), &stored("1.12"))
        .run(COMPARE)
        .assert_success()
        .assert_prints("THE SAME as the baseline, in 3 of 3 key figures, for the pair of alpha and beta.");
}

/// Returns a report of four hosts from a busy machine, in which n3 sends at this share of its rate.
fn four_hosts(share: f64) -> Value {
    let mut report = stored("1.13");
    for pair in report["transports"][1]["pairs"].as_array_mut().unwrap() {
        let Some(sender) = pair["hosts"].as_array().unwrap().iter().position(|host| host == "n3") else {
            continue;
        };
        for run in pair["runs"].as_array_mut().unwrap() {
            let rate = &mut run["gigabits_per_s"][sender];
            *rate = (rate.as_f64().unwrap() * share).into();
        }
    }
    report
}

#[test]
fn a_halved_link_fails_on_a_busy_machine() {
    with_reports(&four_hosts(1.0), &four_hosts(0.5))
        .run(COMPARE)
        .assert_exit(Exit::Findings)
        .assert_prints("It is worse on every link of n3.");
}

#[test]
fn only_strict_fails_for_an_outlier_of_the_baseline() {
    let folder = with_reports(&four_hosts(0.5), &four_hosts(0.5));

    folder.run(COMPARE).assert_success();
    folder
        .run(&format!("{COMPARE} --strict"))
        .assert_exit(Exit::Findings)
        .assert_prints("Host n3 is an outlier");
}

#[test]
fn the_page_has_a_small_cell_for_each_pair_of_64_hosts() {
    let mut report = stored("1.13");
    report["hosts"] = Value::from_iter((1..=64).map(|number| format!("n{number}")));
    let folder = with_reports(&Value::Null, &report);

    folder.run("bench fabric --report now.json --html out.html").assert_success();

    let page = folder.read("out.html");
    assert_eq!(page.matches("</i>").count(), 2 * 64 * 64);
    assert!(page.contains("aria-label=\"n1 to n2: 0.098 Gbit/s (98 %), "), "{page}");
}
