//! Tests with the sysfs trees of InfiniBand hosts, written from Documentation/ABI/stable/sysfs-class-infiniband
//! and Documentation/infiniband/ipoib.rst of Linux.

use super::*;

const PORT: &str = "sys/class/infiniband/mlx5_0/ports/1";

/// Files, each with its new content.
type FileChanges<'a> = &'a [(&'a str, &'a str)];

/// Returns a sound host with Ethernet, IPoIB and the bridge of a container runtime, after `changes` to its files.
fn host(number: u8, changes: FileChanges<'_>) -> HostSurvey {
    let guid = format!("ec:0d:9a:03:00:44:c3:{number:02x}");
    let files = [
        ("proc/sys/kernel/hostname", format!("h{number}")),
        ("sys/class/net/ib0/address", format!("00:00:10:87:fe:80:00:00:00:00:00:00:{guid}")),
        ("PORT/gids/0", format!("fe80:0000:0000:0000:ec0d:9a03:0044:c3{number:02x}")),
    ];
    let constant = [
        ("proc/self/status", "CapEff:\t0000000000000000\nCpus_allowed_list:\t0-3"),
        ("proc/self/limits", "Max locked memory         unlimited            unlimited            bytes"),
        ("sys/devices/system/cpu/cpu0/cpufreq/scaling_governor", "performance"),
        ("sys/class/net/eth0/type", "1"),
        ("sys/class/net/eth0/mtu", "1500"),
        ("sys/class/net/docker0/type", "1"),
        ("sys/class/net/ib0/type", "32"),
        ("sys/class/net/ib0/mtu", "2044"),
        ("sys/class/net/ib0/mode", "datagram"),
        ("sys/class/net/ib0/operstate", "up"),
        ("sys/class/net/ib0/pkey", "0xffff"),
        ("sys/class/infiniband/mlx5_0/device/numa_node", "0"),
        ("sys/class/infiniband/mlx5_0/device/local_cpulist", "0-3,8-11"),
        ("PORT/link_layer", "InfiniBand"),
        ("PORT/state", "4: ACTIVE"),
        ("PORT/phys_state", "5: LinkUp"),
        ("PORT/rate", "100 Gb/sec (4X EDR)"),
        ("PORT/pkeys/0", "0xffff"),
        // The second port of the adapter has no cable.
        ("sys/class/infiniband/mlx5_1/ports/1/link_layer", "InfiniBand"),
        ("sys/class/infiniband/mlx5_1/ports/1/state", "1: DOWN"),
        ("sys/class/infiniband/mlx5_1/ports/1/phys_state", "2: Polling"),
    ];
    let root = tempfile::tempdir().unwrap();
    let files = files.iter().map(|(file, value)| (*file, value.as_str()));
    for (file, value) in files.chain(constant).chain(changes.iter().copied()) {
        let path = root.path().join(file.replace("PORT", PORT));
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, format!("{value}\n")).unwrap();
    }
    let addresses = [
        ("lo", String::from("127.0.0.1"), 8),
        ("eth0", format!("fd00::{number}"), 64),
        ("eth0", format!("fe80::{number}"), 64),
        ("eth0", format!("192.168.0.{number}"), 24),
        ("docker0", String::from("172.17.0.1"), 16),
        ("ib0", format!("10.1.{number}.1"), 16),
    ]
    .map(|(name, ip, prefix)| InterfaceAddress {
        interface: name.into(),
        ip: ip.parse().unwrap(),
        prefix,
    });
    let verbs = vec![VerbsPort { device: "mlx5_0".into(), number: 1, mtu: 4096 }];
    HostSurvey::read(root.path(), addresses[5].ip, &addresses, Ok(verbs))
}

fn described(networks: &[SharedNetwork]) -> Vec<String> {
    networks.iter().map(ToString::to_string).collect()
}

fn warnings_about(hosts: &[HostSurvey]) -> Vec<String> {
    warnings(hosts, &shared_networks(hosts, &[]).unwrap()).iter().map(ToString::to_string).collect()
}

fn notes_about(hosts: &[HostSurvey]) -> Vec<String> {
    notes(hosts, &shared_networks(hosts, &[]).unwrap()).iter().map(ToString::to_string).collect()
}

#[test]
fn each_link_between_all_hosts_is_found_once() {
    let hosts = [host(1, &[]), host(2, &[]), host(3, &[])];
    let networks = shared_networks(&hosts, &[]).unwrap();
    assert_eq!(
        described(&networks),
        [
            "192.168.0.0/24, Ethernet (eth0, MTU 1500)",
            "10.1.0.0/16, IPoIB (ib0, datagram mode, MTU 2044), with RDMA on mlx5_0"
        ]
    );
    assert_eq!(networks[1].ends[2].ip.to_string(), "10.1.3.1");
    assert_eq!(network_of_nodes(&hosts).as_ref(), networks.get(1));
    assert_eq!(infiniband_without_ip(&hosts, &networks), []);
    assert_eq!(omitted_ports(&hosts, &networks), []);
    assert_eq!(warnings_about(&hosts), [""; 0]);
}

#[test]
fn a_named_subnet_must_connect_all_hosts() {
    let hosts = [host(1, &[]), host(2, &[])];
    let find = |subnet: &str| shared_networks(&hosts, &[subnet.parse().unwrap()]);
    assert_eq!(described(&find("fd00::/8").unwrap()), ["fd00::/8, Ethernet (eth0, MTU 1500)"]);
    assert!(find("10.1.1.0/24").unwrap_err().starts_with("h2 has no address in 10.1.1.0/24"));
    assert!(find("172.17.0.0/16").unwrap_err().contains("the same address"));
    let down = [("sys/class/net/eth0/operstate", "down"), ("sys/class/net/ib0/operstate", "down")];
    let error = shared_networks(&[host(1, &[]), host(2, &down)], &[]).unwrap_err();
    assert!(error.contains("share no subnet") && error.contains("192.168.0.1/24"), "{error}");
    let alias = host(1, &[("proc/sys/kernel/hostname", "alias")]);
    let error = shared_networks(&[host(1, &[]), host(2, &[]), alias], &[]).unwrap_err();
    assert!(error.starts_with("h1 and alias have the same addresses"), "{error}");
    for wrong in ["10.0.0.0", "10.0.0.0/33", "ib0/8", "::/129"] {
        wrong.parse::<Subnet>().unwrap_err();
    }
}

#[test]
fn infiniband_is_found_without_ipoib() {
    let hosts = [host(1, &[]), host(2, &[("sys/class/net/ib0/operstate", "down")])];
    let networks = shared_networks(&hosts, &[]).unwrap();
    assert_eq!(networks.len(), 1);
    let [bare] = &infiniband_without_ip(&hosts, &networks)[..] else { panic!("one network was expected") };
    assert_eq!(bare.to_string(), "InfiniBand without IPoIB, with RDMA on mlx5_0");
    assert_eq!(bare.ends[1].ip.to_string(), "192.168.0.2");
}

#[test]
fn an_interface_of_a_partition_has_the_index_of_its_key() {
    let changes =
        [("sys/class/net/ib0/pkey", "0x8005"), ("PORT/pkeys/1", "0x0000"), ("PORT/pkeys/2", "0x0005")];
    let rdma = host(1, &changes).addresses[5].rdma.clone().unwrap();
    assert_eq!((rdma.device.as_str(), rdma.port, rdma.partition), ("mlx5_0", 1, Some(2)));
}

#[test]
fn an_ethernet_interface_has_the_roce_port_that_names_it() {
    let changes = [("sys/class/infiniband/mlx5_1/ports/1/gid_attrs/ndevs/3", "eth0")];
    assert_eq!(host(1, &changes).addresses[3].rdma.as_ref().unwrap().device, "mlx5_1");
}

#[test]
fn each_spoiling_setting_gives_one_warning_with_its_fix() {
    let limit =
        ("proc/self/limits", "Max locked memory         8388608              8388608              bytes");
    let cases: [(FileChanges<'_>, &str, &str); 14] = [
        (&[("PORT/state", "2: INIT")], "no subnet manager", "`systemctl start opensm`"),
        (&[("PORT/rate", "25 Gb/sec (1X EDR)")], "runs at 25 Gb/sec (1X EDR), but that of h1", "`iblinkinfo"),
        (&[("sys/class/net/ib0/operstate", "down")], "ib0 is down", "`ip link set ib0 up`"),
        (
            &[("sys/class/net/ib0/operstate", "down"), ("sys/class/net/ib0/flags", "0x1003")],
            "ib0 has no carrier",
            "`ibstat`",
        ),
        (&[("sys/class/net/eth0/mtu", "9000")], "eth0 has an MTU of 9000", "`ip link set eth0 mtu 1500`"),
        (
            &[("sys/class/net/ib0/mode", "connected"), ("sys/class/net/ib0/mtu", "65520")],
            "ib0 is in connected mode",
            "`echo datagram > /sys/class/net/ib0/mode`",
        ),
        (&[limit], "only 8192 KiB", "memlock unlimited"),
        (&[limit], "only 8192 KiB", "PropagateResourceLimitsExcept=MEMLOCK"),
        (&[("sys/devices/system/cpu/cpu5/cpufreq/scaling_governor", "powersave")], "powersave", "`cpupower"),
        (
            &[("proc/self/status", "Cpus_allowed_list:\t4-7")],
            "restricted to another NUMA node",
            "without `numactl`",
        ),
        (&pcie("8"), "(8 GT/s x8) carries at most 63 of the port's 100 Gbit/s", "`lspci -vv`"),
        (&deep_state("0"), "idle state C6, which adds up to 133 us", "`cpupower idle-set"),
        (
            &[("PORT/state", "1: DOWN"), ("PORT/phys_state", "2: Polling"), SECOND_IS_ACTIVE],
            "port 1 of mlx5_0 is DOWN (Polling)",
            "`ibstat mlx5_0 1`",
        ),
        (
            &[("PORT/state", "1: DOWN"), ("PORT/phys_state", "3: Disabled"), SECOND_IS_ACTIVE],
            "(Disabled)",
            "`ibportstate -C mlx5_0",
        ),
    ];
    for (changes, problem, fix) in cases {
        let mut found = warnings_about(&[host(1, &[]), host(2, changes)]);
        // A change to one port also decides whether the spare port is worth a warning.
        found.retain(|warning| !warning.contains("of mlx5_1"));
        let [warning] = &found[..] else { panic!("{changes:?}: {found:?}") };
        let (found_problem, found_fix) = warning.split_once(". Fix: ").unwrap();
        assert!(warning.starts_with("h2: ") && found_problem.contains(problem), "{warning}");
        assert!(found_fix.contains(fix), "{warning}");
    }
    let privileged = [limit, ("proc/self/status", "CapEff:\t000001ffffffffff\nCpus_allowed_list:\t0")];
    assert_eq!(warnings_about(&[host(1, &[]), host(2, &privileged)]), [""; 0]);
}

fn pcie(lanes: &str) -> [(&str, &str); 2] {
    [
        ("sys/class/infiniband/mlx5_0/device/current_link_speed", "8.0 GT/s PCIe"),
        ("sys/class/infiniband/mlx5_0/device/current_link_width", lanes),
    ]
}

fn deep_state(is_disabled: &str) -> [(&str, &str); 3] {
    [
        ("sys/devices/system/cpu/cpu0/cpuidle/state3/name", "C6"),
        ("sys/devices/system/cpu/cpu0/cpuidle/state3/latency", "133"),
        ("sys/devices/system/cpu/cpu0/cpuidle/state3/disable", is_disabled),
    ]
}

#[test]
fn settings_that_limit_nothing_are_recorded_without_a_warning() {
    let two_sockets = ("proc/self/status", "Cpus_allowed_list:\t0-15");
    let mut second = host(2, &[&pcie("16")[..], &deep_state("1"), &[two_sockets]].concat());
    let mut warnings_with = |adaptive: &str| {
        let printed =
            format!("Coalesce parameters for ib0:\nAdaptive RX: {adaptive}  TX: on\n\nrx-usecs:\t64\n");
        second.tuning.moderation = Vec::from_iter(InterruptModeration::parse("ib0", &printed));
        warnings_about(&[host(1, &[]), second.clone()])
    };

    assert!(matches!(&warnings_with("off")[..], [one] if one.contains("moderation of ib0 adds up to 64 us")));
    assert_eq!(warnings_with("on"), [""; 0]);
    assert_eq!(
        second.tuning().unwrap().describe(),
        "h2: PCIe 8 GT/s x16 for mlx5_0; deepest idle state unknown; interrupt moderation adaptive from 64 us on ib0"
    );
}

#[test]
fn a_pcie_link_is_no_problem_if_it_carries_the_payload_or_cannot_be_better() {
    let qdr = [pcie("8")[1], (pcie("8")[0].0, "5.0 GT/s PCIe"), ("PORT/rate", "40 Gb/sec (4X QDR)")];
    let maximum = [
        ("sys/class/infiniband/mlx5_0/device/max_link_speed", "8.0 GT/s PCIe"),
        ("sys/class/infiniband/mlx5_0/device/max_link_width", "8"),
    ];
    for changes in [&qdr[..], &[pcie("8"), maximum].concat()] {
        assert_eq!(warnings_about(&[host(1, changes), host(2, changes)]), [""; 0]);
    }
}

#[test]
fn each_warning_is_recognised_in_a_report_that_has_only_its_text() {
    let changes = [
        ("PORT/rate", "25 Gb/sec (1X EDR)"),
        ("sys/class/infiniband/mlx5_1/ports/1/state", "2: INIT"),
        ("sys/class/net/eth0/mtu", "9000"),
        ("sys/class/net/ib0/mode", "connected"),
        ("sys/devices/system/cpu/cpu5/cpufreq/scaling_governor", "powersave"),
        ("proc/self/limits", "Max locked memory         8388608              8388608              bytes"),
    ];
    let hosts = [host(1, &pcie("8")), host(2, &changes), host(3, &deep_state("0"))];
    let found = warnings(&hosts, &shared_networks(&hosts, &[]).unwrap());
    assert_eq!(found.len(), 8, "{found:#?}");

    for warning in &found {
        let stored = SetupWarning { cause: None, ..warning.clone() };
        assert_eq!(Vec::from_iter(found.iter().filter(|other| other.is_same_problem(&stored))), [warning]);
    }
}

#[test]
fn the_warnings_about_one_network_leave_out_the_others() {
    let changes = [("sys/class/net/eth0/mtu", "9000"), SECOND_IS_ACTIVE, ("PORT/rate", "25 Gb/sec (1X EDR)")];
    let hosts = [host(1, &[]), host(2, &changes)];
    let found = warnings_about_network(&hosts, &shared_networks(&hosts, &[]).unwrap()[1]);
    assert_eq!(warnings_about(&hosts).len(), 3);
    assert!(matches!(&found[..], [one] if one.problem.contains("runs at 25")), "{found:?}");
}

const SECOND_IS_ACTIVE: (&str, &str) = ("sys/class/infiniband/mlx5_1/ports/1/state", "4: ACTIVE");

#[test]
fn what_only_libibverbs_knows_is_checked_too() {
    let with = |verbs| warnings_about(&[host(1, &[]), HostSurvey { verbs, ..host(2, &[]) }]);
    assert_eq!(with(Err("install it".into())), ["h2: mlx5_0 cannot be used. Fix: install it"]);
    let verbs = Ok(vec![VerbsPort { device: "mlx5_0".into(), number: 1, mtu: 2048 }]);
    let small = notes_about(&[host(1, &[]), HostSurvey { verbs, ..host(2, &[]) }]);
    assert!(
        matches!(&small[..], [one] if one.contains("an MTU of 2048, but that of h1 is 4096")),
        "{small:?}"
    );
}

#[test]
fn a_host_on_which_rdma_cannot_run_is_named() {
    let other = vec![VerbsPort { device: "mlx5_1".into(), number: 1, mtu: 4096 }];
    let closed = warnings_about(&[host(1, &[]), HostSurvey { verbs: Ok(other), ..host(2, &[]) }]);
    assert!(matches!(&closed[..], [one] if one.starts_with("h2: mlx5_0 cannot be used")), "{closed:?}");
    let bare =
        HostSurvey { devices: Vec::new(), ports: Vec::new(), verbs: Err("none".into()), ..host(2, &[]) };
    assert_eq!(bare.lacks_rdma(None).unwrap().problem, "no RDMA device can be opened");
    let missing = warnings_about(&[host(1, &[]), bare]);
    assert!(
        matches!(&missing[..], [one] if one.starts_with("h2: this host has no RDMA device")),
        "{missing:?}"
    );
    assert_eq!(host(1, &[]).lacks_rdma(Some("mlx5_0")), None);
    assert!(host(1, &[]).lacks_rdma(Some("mlx5_9")).unwrap().problem.contains("mlx5_9"));
}

#[test]
fn roce_ports_of_different_rates_give_a_note() {
    let roce = |number, rate| {
        host(
            number,
            &[("PORT/link_layer", "Ethernet"), ("PORT/gid_attrs/ndevs/0", "eth0"), ("PORT/rate", rate)],
        )
    };
    let found = notes_about(&[roce(1, "100 Gb/sec (4X EDR)"), roce(2, "10 Gb/sec (1X QDR)")]);
    assert!(
        found.iter().any(|it| it.contains("runs at 10 Gb/sec") && it.ends_with("`ethtool eth0`")),
        "{found:?}"
    );
}

#[test]
fn real_ipoib_that_is_not_measured_is_named() {
    let hosts = [host(1, &[]), host(2, &[])];
    let networks = shared_networks(&hosts, &[]).unwrap();
    assert_eq!(unused_ipoib(&hosts, &networks), None);
    assert!(unused_ipoib(&hosts, &networks[..1]).unwrap().problem.starts_with("ib0 is real IPoIB"));
}

#[test]
fn a_network_that_is_left_out_is_named() {
    let omitted = |last: HostSurvey| -> Vec<String> {
        let hosts = [host(1, &[]), host(2, &[]), last];
        let found = omitted_networks(&hosts, &shared_networks(&hosts, &[]).unwrap());
        found.iter().map(|warning| format!("{}: {}", warning.host, warning.problem)).collect()
    };
    assert_eq!(omitted(host(3, &[])), [""; 0]);
    assert_eq!(
        omitted(host(3, &[("sys/class/net/eth0/operstate", "down")])),
        ["h3: fd00::/64 is not measured: eth0 is down", "h3: 192.168.0.0/24 is not measured: eth0 is down"]
    );
    let mut without_ipoib = host(3, &[]);
    without_ipoib.addresses.pop();
    assert_eq!(
        omitted(without_ipoib),
        [
            "h3: 10.1.0.0/16 is not measured: this host has no address in that subnet",
            "h3: the hosts have InfiniBand but share no IPoIB, so real IPoIB is not measured"
        ]
    );
}

#[test]
fn a_subnet_with_two_interfaces_of_a_host_is_measured_on_the_faster_one() {
    let mut hosts = [host(1, &[]), host(2, &[])];
    hosts[1].addresses[3].ip = "10.2.0.2".parse().unwrap();
    let networks = shared_networks(&hosts, &["10.0.0.0/8".parse().unwrap()]).unwrap();
    let found = notes(&hosts, &networks);
    let is_named =
        |it: &SetupWarning| it.host == "h2" && it.problem.starts_with("ib0 and eth0 are both in 10.0.0.0/8");
    assert!(found.iter().any(is_named), "{found:?}");
}

#[test]
fn each_active_port_is_measured_or_named() {
    let third = [
        ("sys/class/infiniband/mlx5_2/ports/1/link_layer", "InfiniBand"),
        ("sys/class/infiniband/mlx5_2/ports/1/state", "4: ACTIVE"),
    ];
    let both = [SECOND_IS_ACTIVE, third[0], third[1]];
    let outcome = |first: FileChanges<'_>, second: FileChanges<'_>| -> Vec<String> {
        let hosts = [host(1, first), host(2, second)];
        let mut networks = shared_networks(&hosts, &[]).unwrap();
        networks.extend(infiniband_without_ip(&hosts, &networks));
        let devices = |it: &SharedNetwork| {
            Vec::from_iter(it.ends.iter().filter_map(|end| end.device.clone())).join(" ")
        };
        let omitted =
            omitted_ports(&hosts, &networks).into_iter().map(|it| format!("{}: {}", it.host, it.problem));
        networks[2..].iter().map(devices).chain(omitted).collect()
    };
    assert_eq!(outcome(&both, &both), ["mlx5_1 mlx5_1", "mlx5_2 mlx5_2"]);
    assert_eq!(outcome(&[SECOND_IS_ACTIVE], &third), ["mlx5_1 mlx5_2"]);
    assert_eq!(
        outcome(&both, &third),
        ["mlx5_2 mlx5_2", "h1: port 1 of mlx5_1 is not measured: another host has no matching active port"]
    );
    let roce = [SECOND_IS_ACTIVE, ("sys/class/infiniband/mlx5_1/ports/1/link_layer", "Ethernet")];
    assert!(
        outcome(&[], &roce)[0].starts_with("h2: port 1 of mlx5_1 is not measured: the port has no address")
    );
}

#[test]
fn mixed_adapters_give_a_note_and_no_warning() {
    // The second host has an older adapter, and its spare port has the name of the port that the first host uses.
    let mut older = host(2, &[("PORT/rate", "56 Gb/sec (4X FDR)")]);
    older.ports[0].device = String::from("mlx4_0");
    older.ports[1].device = String::from("mlx5_0");
    older.addresses[5].rdma.as_mut().unwrap().device = String::from("mlx4_0");
    older.verbs = Ok(vec![VerbsPort { device: "mlx4_0".into(), number: 1, mtu: 4096 }]);
    let hosts = [host(1, &[]), older];

    assert_eq!(warnings_about(&hosts), [""; 0]);
    assert!(matches!(&notes_about(&hosts)[..], [one] if one.starts_with("h2: port 1 of mlx4_0 runs at 56")));
}

#[test]
fn the_rate_of_a_wire_is_that_of_its_data() {
    let changes = [("PORT/rate", "40 Gb/sec (4X QDR)"), ("sys/class/net/eth0/speed", "25000")];
    let networks =
        shared_networks(&[host(1, &changes), host(2, &[("sys/class/net/eth0/speed", "-1")])], &[]).unwrap();
    let rates = |network: &SharedNetwork| Vec::from_iter(network.ends.iter().map(|end| end.megabits));

    assert_eq!(rates(&networks[0]), [Some(25_000), None]);
    assert_eq!(rates(&networks[1]), [Some(32_000), Some(100_000)]);
}
