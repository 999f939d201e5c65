//! `bench fabric` from `--hosts` to the headline, on made-up InfiniBand hosts whose truth is known. These tests show
//! its logic, and nothing about the speed of an adapter.

mod draws;
mod gate;
mod made_up;
mod repeats;

use made_up::{FIRST_IPOIB, IpoibShape, MadeUpHosts, MadeUpPort};
use serde_json::{Value, json};

const SHORT: &str = "--waiting events --parts pairs --sizes 64 --seconds 0.05 --iterations 2 --repeat 1";

fn with_ipoib() -> (MadeUpHosts, MadeUpPort) {
    let mut hosts = MadeUpHosts::new();
    let port = hosts.add_port("mlx5_0", 1, "InfiniBand");
    hosts.add_ipoib(port, IpoibShape::Plain);
    (hosts, port)
}

fn need<'a>(report: &'a Value, name: &str) -> &'a Value {
    report["gains"][0]["needs"].as_array().unwrap().iter().find(|it| it["need"] == name).unwrap()
}

#[track_caller]
fn assert_has(text: &str, words: &str) {
    assert!(text.contains(words), "{words:?} is not in:\n{text}");
}

#[test]
fn the_check_shows_the_plan_and_an_unrelated_card_fails_nothing() {
    let (mut hosts, _) = with_ipoib();
    hosts.add_iwarp("irdma0");
    hosts.write("net/eth0/mtu", |host| format!("{}", 1500 - u16::from(host)));

    let check = hosts.bench("--check --transport rdma,ipoib");
    assert_has(&check.stdout, &format!("Main comparison: rc, ud against udp, tcp on {FIRST_IPOIB}"));
    assert_has(&check.stdout, "cannot measure iWARP");
    assert_has(&check.stdout, "Note: a: eth0 has an MTU of 1499");
    // The machine that runs the test may have warnings of its own, about its processors.
    let mut warnings = check.stdout.lines().filter(|line| line.starts_with("Warning"));
    assert!(warnings.all(|line| !line.contains("eth0") && !line.contains("irdma0")), "{}", check.stdout);

    let (report, _) = hosts.measure(&format!("{SHORT} --transport rdma,ipoib"), 0);
    assert_eq!(
        report["planned_comparisons"],
        json!([{"network": 0, "rdma": ["rc", "ud"], "ip": ["udp", "tcp"]}])
    );
    assert_eq!(hosts.log(), "");
}

#[test]
fn a_firewall_is_named_and_roce_does_not_give_the_answer() {
    let (mut hosts, _) = with_ipoib();
    hosts.add_roce("mlx5_1");
    hosts.prepare("nft 'add table inet f; add chain inet f i { type filter hook input priority 0; }; add rule inet f i iifname ib0 drop'");

    let (report, text) = hosts.measure(SHORT, 8);

    assert_has(&text, &format!("a firewall seems to block IPoIB on {FIRST_IPOIB}, because RC gets through"));
    assert!(!text.contains("no matching active port"), "{text}");
    assert_eq!(
        report["answer"]["what"],
        "It is unknown what RDMA gains on InfiniBand (mlx5_0, port 1): a firewall seems to block its IPoIB."
    );
}

#[test]
fn a_dead_infiniband_link_is_the_answer_and_does_not_pass_a_baseline() {
    let (mut hosts, port) = with_ipoib();
    hosts.add_roce("mlx5_1");
    let options = SHORT.replace("--repeat 1", "--transport rc,tcp");
    hosts.measure(&options, 0);
    std::fs::rename(hosts.path("report.json"), hosts.path("good.json")).unwrap();
    let on_b =
        |down: &'static str, up: &'static str| move |host| String::from(if host == 2 { down } else { up });
    hosts.write(&format!("{}/state", port.folder()), on_b("1: DOWN", "4: ACTIVE"));
    hosts.write("net/ib0/operstate", on_b("down", "up"));

    let (report, _) = hosts.measure(&options, 0);
    let compared = hosts.run("\"$0\" bench fabric --report report.json --baseline good.json");

    assert_has(report["answer"]["what"].as_str().unwrap(), "InfiniBand does not connect all hosts");
    assert_has(&compared.stdout, "RC (mlx5_0), events: its network no longer connects the hosts");
    assert_eq!(compared.code, Some(1));
}

#[test]
fn rdma_and_ipoib_on_different_adapters_give_no_answer() {
    let (mut hosts, _) = with_ipoib();
    hosts.add_port("mlx5_1", 1, "InfiniBand");
    let choice = "--transport rdma,ipoib --device mlx5_1";

    assert_eq!(hosts.bench(&format!("--check {choice}")).code, Some(1));
    assert_has(&hosts.measure(&format!("{SHORT} {choice}"), 8).1, "IP was not measured on the RDMA port");
}

#[test]
fn a_replay_is_judged_by_clocks_that_are_compared_over_the_link() {
    let (mut hosts, _) = with_ipoib();
    // A message needs 50 ms over IPoIB.
    hosts.limit_ip("ib0", 4.0);
    hosts.delay_orders();
    let mut events = vec![
        json!({"transcript": "1.0", "device": {"vendor": "a", "model": "b"}, "link": {"protocol": "ip", "transport": "ip"}}),
        json!({"t": 0.0, "s": 1, "open": {"agent": "10.77.0.1:40000", "device": "10.77.0.2:40001"}}),
    ];
    events.extend(
        [0.0, 0.15, 0.3]
            .map(|at| json!({"t": at, "s": 1, "from": "agent", "ip": {"type": "udp", "bytes": 60_000}})),
    );
    std::fs::write(
        hosts.path("load.jsonl"),
        String::from_iter(events.iter().map(|event| format!("{event}\n"))),
    )
    .unwrap();

    let (report, _) =
        hosts.measure("--transport rc,ipoib --waiting events --parts rings --load load.jsonl", 0);

    let delay = need(&report, "recorded-delay");
    assert_eq!(delay["outcome"], "gains", "{delay}");
    assert!(delay["rdma"]["error"].as_f64().unwrap() < report["clock_error_us"].as_f64().unwrap(), "{delay}");
}

#[test]
fn each_side_gets_its_best_setup_and_the_page_draws_what_the_headline_says() {
    let (mut hosts, port) = with_ipoib();
    hosts.limit_rdma(port, 160.0);
    hosts.limit_ip("ib0", 40.0);
    let slot = [("local_cpulist", "0"), ("current_link_speed", "8.0 GT/s PCIe"), ("current_link_width", "8")];
    hosts.write_all("infiniband/mlx5_0/device", &slot);

    let options =
        "--waiting events --parts pairs,one-sided --sizes 32K --seconds 0.05 --iterations 1 --repeat 1";
    let (report, text) = hosts.measure(&format!("{options} --transport rc,ipoib --html page.html"), 0);

    for words in [
        "32 KiB, 8 connections",
        "RNR",
        "PCIe 8 GT/s x8 for mlx5_0",
        "carries at most 63 of the port's 100 Gbit/s",
    ] {
        assert_has(&text, words);
    }
    assert_eq!(report["environments"][1]["processors"], 1);
    // Each node has one region for the latency of writes.
    assert_eq!(hosts.log(), "a region has strict ordering\n".repeat(2));
    let page = std::fs::read_to_string(hosts.path("page.html")).unwrap();
    assert_has(page.split_once("<h2>").unwrap().0, "<b>Bulk data, a stream of sends (32 KiB)</b>");
}

#[test]
fn the_matrix_comes_first_and_names_a_slow_host() {
    let mut hosts = MadeUpHosts::with_count(3);
    hosts.write_all("net/eth0", &[("speed", "40")]);
    hosts.limit_ip("eth0", 40.0);
    hosts.prepare_on(2, "tc qdisc replace dev eth0 root tbf rate 2mbit burst 34k latency 10ms");

    let (report, text) = hosts.measure(&format!("{SHORT} --transport udp --html page.html"), 0);

    let pairs = report["transports"][0]["pairs"].as_array().unwrap();
    assert_eq!(
        Value::from_iter(pairs.iter().map(|pair| pair["hosts"].clone())),
        json!([["a", "b"], ["a", "c"], ["b", "c"]])
    );
    assert_has(&text, "First answer, from one short run between the hosts");
    for shown in [text, std::fs::read_to_string(hosts.path("page.html")).unwrap()] {
        assert_has(
            &shown,
            "Host c is an outlier with UDP over Ethernet (eth0, MTU 1500): the bandwidth falls",
        );
        assert_has(&shown, "link of 0.04 Gbit/s");
    }
}

#[test]
fn of_ten_hosts_each_is_measured_with_seven_others() {
    let mut hosts = MadeUpHosts::with_count(10);
    hosts.limit_ip("eth0", 100.0);

    let (_, text) = hosts.measure(&format!("{SHORT} --transport tcp"), 0);

    assert_has(&text, "35 of the 45 pairs were measured");
}

/// Returns hosts with IPoIB, whose routes lead its packets over Ethernet. One of the two interfaces drops them.
fn with_detour(interface: &str) -> MadeUpHosts {
    let (mut hosts, _) = with_ipoib();
    hosts.prepare("ip route add 10.77.1.$((3 - n))/32 via 10.77.0.$((3 - n))");
    hosts.prepare(&format!(
        "nft 'add table ip f; add chain ip f i {{ type filter hook input priority 0; }}; add rule ip f i iifname {interface} ip daddr {FIRST_IPOIB} drop'"
    ));
    hosts
}

#[test]
fn ip_keeps_to_its_port_whatever_the_routes_say() {
    let options = SHORT.replace("--sizes 64", "--sizes 32K --transport rc,ipoib");

    let (report, _) = with_detour("eth0").measure(&options, 0);

    assert_eq!(report["gains"][0]["against"], "ipoib");
}

#[test]
fn the_gain_is_unknown_if_ip_gets_through_only_by_another_wire() {
    let (report, _) = with_detour("ib0").measure(&format!("{SHORT} --transport rc,ipoib"), 8);

    assert_has(
        report["answer"]["what"].as_str().unwrap(),
        "IP could not be bound to the interface of the RDMA port",
    );
}

/// A library with which `setsockopt` refuses to bind, as Linux before 5.7 does for ordinary users.
const REFUSING_KERNEL: &str = "#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
int setsockopt(int socket, int level, int name, const void *value, socklen_t length) {
    if (level == SOL_SOCKET && name == SO_BINDTODEVICE) return errno = EPERM, -1;
    return syscall(SYS_setsockopt, socket, level, name, value, length);
}";

#[test]
fn where_binding_is_refused_the_routes_decide_whether_the_gain_is_known() {
    for (hosts, code) in [(with_ipoib().0, 0), (with_detour("ib0"), 8)] {
        std::fs::write(hosts.path("refuse.c"), REFUSING_KERNEL).unwrap();
        assert_eq!(hosts.run("cc -shared -fPIC refuse.c -o refuse.so").code, Some(0));
        let command = "--remote-command \"LD_PRELOAD=./refuse.so $0\"";

        let (report, _) = hosts.measure(&format!("{SHORT} --transport rc,ipoib {command}"), code);

        assert_eq!(report["transports"][0]["may_leave_interface"], code != 0);
        // The probe has got through, so only the routes can have told.
        assert_eq!(report["networks"][0]["unbound"], Value::Null);
    }
}

#[test]
fn a_rising_error_counter_names_its_port_and_a_neighbour_loses_nothing_of_ours() {
    let (mut hosts, port) = with_ipoib();
    hosts.write_all(&port.folder(), &[("counters/symbol_error", "7"), ("hw_counters/packet_seq_err", "0")]);
    let file = format!("b/{}/counters/symbol_error", port.folder());
    hosts.keep_running_on(1, &format!("echo $(($(cat {file}) + 1)) >new; mv new {file}; sleep 0.1"));
    hosts.add_lossy_neighbour(0, [port].into_iter());
    // The kernel sends a first segment again after a second.
    hosts.prepare_on(0, "sleep 1");

    let (report, text) = hosts.measure(&format!("{SHORT} --transport rc,ipoib"), 0);

    assert_has(&text, "Check the cable at port 1 of mlx5_0 on b: symbol_error rose by");
    assert!(!text.contains("mlx5_0 on a"), "{text}");
    assert_has(&text, "That counter belongs to the whole port");
    let tcp = report["transports"].as_array().unwrap().iter().find(|row| row["kind"] == "tcp").unwrap();
    // A late answer can make TCP repeat one of ours.
    assert!(tcp["pairs"][0]["runs"][0]["lost"].as_u64().unwrap() < 3, "{}", tcp["pairs"]);
}

#[test]
fn a_port_is_read_after_its_link_has_died_and_a_blind_counter_is_named() {
    let (hosts, port) = with_ipoib();
    let [symbols, downed] =
        ["symbol_error", "link_downed"].map(|name| format!("{}/counters/{name}", port.folder()));
    hosts.write_on(0, &symbols, "N/A (no PMA)");
    hosts.write_on(1, &symbols, 65535);
    hosts.write_on(1, &downed, 1);
    hosts.write_on(1, &format!("{}/stand_in/is_dead", port.folder()), 0);
    // The port fails when its host gets the first order for a stream of RC, so no later link can be made.
    let fail = format!("echo 2 >b/{downed}; echo 1 >b/{}/stand_in/is_dead", port.folder());
    hosts.run_before_order("one-sided", &fail);

    let text = hosts.bench(&format!("{SHORT} --transport rc --warm-up 0")).text();

    assert_has(&text, "Check the cable at port 1 of mlx5_0 on b: link_downed rose by 1");
    assert_has(&text, "on a may have gone uncounted: its counters could not always be read");
    assert_has(&text, "on b may have gone uncounted: symbol_error cannot count any higher");
}

#[test]
fn the_check_names_hosts_without_an_adapter() {
    assert_has(&MadeUpHosts::new().bench("--check").stdout, "b has no RDMA adapter");
}
