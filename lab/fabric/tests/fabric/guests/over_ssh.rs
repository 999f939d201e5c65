//! `bench fabric --hosts` between three guests with soft-RoCE and two networks. It takes minutes, so only a
//! campaign runs it.

use fencelab_fabric::bench::FabricReport;
use fencelab_guest::{Lab, Options, Process};
use fencelab_peers::Sshd;
use nix::sys::signal::Signal;

use super::{LONG, MTU, NODES, stripped};

/// The script that gives a guest a VLAN as its second network, and an sshd. Its argument is the guest's number.
/// The shell would prefer its own `ip`, which lacks options.
const SET_UP: &str = r"set -e
modprobe 8021q
/bin/ip link add vlan2 link eth0 mtu 1500 type vlan id 2
/bin/ip address add 10.78.0.$1/24 dev vlan2
/bin/ip link set vlan2 up
echo sshd:x:100:100::/run/sshd:/bin/false >> /etc/passwd
mkdir -p /run/sshd /root/.ssh
chmod 600 /etc/ssh/host /etc/ssh/key
printf 'IdentityFile /etc/ssh/key\nStrictHostKeyChecking no\nLogLevel ERROR\nKexAlgorithms curve25519-sha256\n' > /root/.ssh/config
printf 'HostKey /etc/ssh/host\nAuthorizedKeysFile /etc/ssh/key.pub\nStrictModes no\n' > /etc/ssh/sshd_config
/bin/sshd < /dev/null > /dev/null";
/// A run that lasts until it is ended.
const ENDLESS: &str = "--transport rc --network 10.77.0.0/24 --parts locks --seconds 0.1 --repeat 10000";

#[test]
#[ignore = "takes too long for CI: cargo xtask campaign matrix"]
fn one_command_measures_all_rows_and_leaves_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let keys = Sshd::start("");
    let mut options = Options { mtu: MTU, ..Options::default() }
        .program(stripped(folder.path()))
        .program("/usr/sbin/sshd")
        .program("/usr/bin/ssh");
    for name in ["host", "key", "key.pub"] {
        options = options.file(keys.path(name), format!("/etc/ssh/{name}"));
    }
    let lab = Lab::boot(NODES, options).unwrap_or_else(|error| panic!("{error}"));
    for node in lab.nodes() {
        let ran = node.run(["sh", "-c", SET_UP, "sh", &node.number().to_string()]).unwrap();
        assert!(ran.is_success(), "{}", ran.text());
        node.wait_until_listening(22).unwrap();
    }

    let all = "--parts pairs,one-sided,rings,locks --sizes 1024 --offer 20 --token 5000 --seconds 0.3 --iterations 20 \
               --warm-up 2 --repeat 1";
    let (report, text) = finish(&lab, &start(&lab, all), 0, NODES);
    let rows: Vec<&str> =
        report.transports.iter().filter(|row| row.has_figures()).map(|row| row.title()).collect();
    assert_eq!(
        rows,
        [
            "UDP over Ethernet (eth0, MTU 4200)",
            "TCP over Ethernet (eth0, MTU 4200)",
            "RC (rxe0, eth0)",
            "UD (rxe0, eth0)",
            "UDP over Ethernet (vlan2, MTU 1500)",
            "TCP over Ethernet (vlan2, MTU 1500)",
            "RC (rxe0, vlan2)",
            "UD (rxe0, vlan2)",
        ]
    );
    for words in ["/24 compared with plain IP", "Ordered messages", "Locks with contention", "Bulk data"] {
        assert!(text.contains(words), "{text}");
    }

    let bench = start(&lab, ENDLESS);
    wait_until_measuring(&lab, &bench);
    bench.signal(Signal::SIGINT).unwrap();
    assert!(finish(&lab, &bench, 8, NODES).0.interrupted);

    let bench = start(&lab, ENDLESS);
    wait_until_measuring(&lab, &bench);
    lab.node(NODES).kill();
    let (report, text) = finish(&lab, &bench, 5, NODES - 1);
    assert!(report.broken_off.unwrap().contains("cannot start a node on node3"), "{text}");
}

fn start(lab: &Lab, options: &str) -> Process {
    let line = "fencelab bench fabric --hosts node1,node2,node3 --waiting events --json /tmp/report.json";
    lab.node(1).spawn(line.split(' ').chain(options.split(' '))).unwrap()
}

/// Waits until a bench has results. It prints its progress every ten seconds, and the locks follow the matrix.
fn wait_until_measuring(lab: &Lab, bench: &Process) {
    while bench.output().matches(": locks, ").count() < 2 {
        assert!(!bench.is_over(), "{}", bench.output());
        assert!(lab.node(1).run(["sleep", "0.5"]).unwrap().is_success());
    }
    assert!(processes(lab, NODES).contains("bench worker"));
}

fn processes(lab: &Lab, node: usize) -> String {
    lab.node(node).run(["ps", "-o", "args"]).unwrap().text()
}

/// Waits for the end of a bench, checks that the first `running` guests have nothing left of it, and returns its
/// report and its output.
fn finish(lab: &Lab, bench: &Process, code: i32, running: usize) -> (FabricReport, String) {
    let ran = bench.wait(LONG).unwrap_or_else(|error| panic!("{error}"));
    eprintln!("{}", ran.text());
    assert_eq!(ran.code, Some(code));
    for node in 1..=running {
        let left = processes(lab, node);
        assert!(!left.contains(" bench "), "node{node}: {left}");
    }
    (serde_json::from_slice(&lab.node(1).get("/tmp/report.json").unwrap()).unwrap(), ran.text())
}
