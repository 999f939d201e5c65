//! The repeats and their controls, on made-up hosts whose links are far slower than any processor.

use serde_json::{Value, json};

use super::assert_has;
use super::gate::{BusyLoops, processors};
use super::made_up::MadeUpHosts;

const OPTIONS: &str =
    "--transport tcp --waiting events --parts pairs --sizes 64 --seconds 0.05 --iterations 2";

fn with_limit(count: usize) -> MadeUpHosts {
    let mut hosts = MadeUpHosts::with_count(count);
    hosts.limit_ip("eth0", 40.0);
    hosts
}

/// Returns the command that limits what leaves an interface to a fraction of the rate of the other links.
fn throttle(interface: &str) -> String {
    format!("tc qdisc replace dev {interface} root tbf rate 8mbit burst 70k latency 100ms")
}

fn save_baseline(hosts: &MadeUpHosts) {
    hosts.measure(OPTIONS, 0);
    std::fs::rename(hosts.path("report.json"), hosts.path("good.json")).unwrap();
}

fn compare(hosts: &MadeUpHosts, code: i32) -> (Value, String) {
    hosts.measure(&format!("{OPTIONS} --baseline good.json"), code)
}

#[test]
fn a_host_whose_loopback_is_slow_too_leaves_the_gate_undecided_only_if_it_is_busy() {
    let mut hosts = with_limit(2);
    // Idle hosts with real cards would need no control.
    for host in ["a", "b"] {
        std::fs::remove_file(hosts.path(host).join("net/eth0/device/driver")).unwrap();
    }
    save_baseline(&hosts);
    hosts.prepare_on(1, &throttle("eth0"));
    hosts.prepare_on(1, &throttle("lo"));

    let loops = BusyLoops::start(processors().div_ceil(4));
    let (mut report, _) = compare(&hosts, 8);
    drop(loops);

    assert_has(report["answer"]["what"].as_str().unwrap(), "b was too busy to tell");
    let repeats = report["transports"][0]["pairs"][0]["alone"]["gigabits_per_s"][1].as_array().unwrap();
    assert_eq!(repeats.len(), 15);

    report["environments"].as_array_mut().unwrap().iter_mut().for_each(|host| host["others_busy"] = 0.into());
    std::fs::write(hosts.path("idle.json"), report.to_string()).unwrap();
    assert_eq!(hosts.run("\"$0\" bench fabric --report idle.json --baseline good.json").code, Some(1));
}

#[test]
fn a_cable_that_loses_only_long_frames_is_worse() {
    let mut hosts = with_limit(3);
    save_baseline(&hosts);
    hosts.drop_on(2, "iifname eth0 meta length gt 1000 numgen inc mod 10 0");

    let (report, _) = compare(&hosts, 1);

    let figures = report["comparison"]["figures"].as_array().unwrap();
    let loss = figures.iter().find(|it| it["figure"] == "pair_frame_loss_percent").unwrap();
    assert_eq!([&loss["verdict"], &loss["hosts"]], [&json!("worse"), &json!(["c"])]);
}

#[test]
fn the_parts_for_two_hosts_avoid_a_slow_first_host() {
    let mut hosts = with_limit(3);
    hosts.prepare_on(0, &throttle("eth0"));

    let (report, text) = hosts.measure(&format!("{OPTIONS} --repeat 1"), 0);

    assert_eq!(report["typical_pair"], json!(["b", "c"]));
    assert_has(&text, "Host a is an outlier");
}
