//! `bench fabric --hosts` with OpenSSH, between three sets of namespaces on two networks.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use fencelab_base::process::ProcessGroup;
use fencelab_fabric::NodeNamespaces;
use fencelab_fabric::bench::FabricReport;
use fencelab_peers::{HANG_LIMIT, ProgramOutput, Sshd, is_campaign, run};
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, geteuid};

use crate::read_report;

const HOSTS: usize = 3;
/// A run that lasts until it is ended.
const ENDLESS: &str = "--transport udp --parts rings --offer idle --seconds 0.1 --repeat 10000";

/// The hosts `a`, `b` and `c`, each with an sshd. The bench runs on `a`.
struct SshHosts {
    servers: Vec<ProcessGroup>,
    namespaces: NodeNamespaces,
    /// The keys and the configuration of the servers.
    sshd: Sshd,
}

impl SshHosts {
    fn start() -> Self {
        let namespaces = NodeNamespaces::create(HOSTS).unwrap();
        let mut hosts = Self { servers: Vec::new(), namespaces, sshd: Sshd::start("") };
        let (user, key) = (Sshd::user(), hosts.sshd.identity());
        let mut config = String::new();
        // sshd cannot be root in a user namespace, so there it runs as the user again.
        let as_user =
            if geteuid().is_root() { String::new() } else { format!("unshare --map-user={}", geteuid()) };
        for (node, name) in ["a", "b", "c"].into_iter().enumerate() {
            let (number, address) = (node + 1, NodeNamespaces::address(node));
            // Both networks share a wire, so each interface must answer ARP only for its own address.
            hosts.run_on(
                node,
                &format!(
                    "mkdir /run/sshd; echo 1 > /proc/sys/net/ipv4/conf/all/arp_ignore; \
                     ip link add net1 link eth0 mtu 1400 type macvlan; \
                     ip address add 10.78.0.{number}/24 dev net1; ip link set net1 up"
                ),
            );
            let file = hosts.sshd.path("sshd_config");
            let server = format!(
                "exec {as_user} /usr/sbin/sshd -D -f {} -o ListenAddress={address}:2222",
                file.display()
            );
            hosts.servers.push(ProcessGroup::spawn(hosts.shell(node, &server)).unwrap());
            wait_until("sshd listens", || hosts.run_on(node, "ss -ltn").contains(":2222"));
            config += &format!("Host {name}\nHostName {address}\n");
        }
        // The default key exchange of OpenSSH 9 would take a third of a test's processor time.
        config += &format!(
            "Host *\nPort 2222\nUser {user}\nIdentityFile {}\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n\
             LogLevel ERROR\nKexAlgorithms curve25519-sha256\n",
            key.display()
        );
        std::fs::write(hosts.sshd.path("ssh_config"), config).unwrap();
        hosts
    }

    fn shell(&self, node: usize, script: &str) -> Command {
        let words = self.namespaces.enter(node);
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).args(["/bin/sh", "-ec", script]);
        command
    }

    fn run_on(&self, node: usize, script: &str) -> String {
        let ran = run(&mut self.shell(node, script));
        assert_eq!(ran.code, Some(0), "{script}: {}", ran.text());
        ran.stdout
    }

    fn report_path(&self) -> PathBuf {
        self.sshd.path("report.json")
    }

    /// Returns the command for a bench. It enters only the network of `a`, so that it can get a signal.
    fn bench(&self, options: &str) -> Command {
        let mut words = self.namespaces.enter(0);
        words.retain(|word| word != "--pid" && word != "--mount");
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).arg(env!("CARGO_BIN_EXE_fencelab"));
        command.args("bench fabric --hosts a,b,c --waiting events".split(' ')).args(options.split(' '));
        command.arg("--ssh").arg(format!("ssh -F {}", self.sshd.path("ssh_config").display()));
        if !options.contains("--check") {
            command.arg("--json").arg(self.report_path());
        }
        command
    }

    /// Starts an endless bench, calls `disturb` with its process id once it has results, and waits for its end.
    fn disturbed_bench(&mut self, disturb: impl FnOnce(&mut Self, Pid)) -> (ProgramOutput, FabricReport) {
        let mut bench = self.bench(ENDLESS).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(bench.stderr.take().unwrap()).lines().map_while(Result::ok);
        assert!(lines.by_ref().any(|line| line.starts_with("step ") && line.contains("ring")));
        // Each run has a new socket, so one is over when a second has been seen.
        let mut sockets = BTreeSet::new();
        wait_until("a run is over", || {
            sockets.extend(self.run_on(2, "ss -Huan").split_whitespace().nth(3).map(str::to_owned));
            sockets.len() > 1
        });
        assert_eq!(self.node_processes(2).len(), 2);
        disturb(self, Pid::from_raw(bench.id().try_into().unwrap()));
        let stderr = lines.collect::<Vec<_>>().join("\n");
        let output = bench.wait_with_output().unwrap();
        let stdout = String::from_utf8(output.stdout).unwrap();
        (ProgramOutput { code: output.status.code(), stdout, stderr }, read_report(&self.report_path()))
    }

    /// Returns the parent's id and the command line of each process of a node on a host.
    fn node_processes(&self, node: usize) -> Vec<String> {
        let all = self.run_on(node, "ps -eo ppid=,args=");
        all.lines()
            .filter(|line| line.contains("fencelab bench"))
            .map(|line| line.trim().to_owned())
            .collect()
    }

    fn assert_no_node_is_left(&self, hosts: usize) {
        (0..hosts).for_each(|node| assert_eq!(self.node_processes(node), [""; 0]));
    }
}

fn wait_until(what: &str, mut is_so: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_so() {
        assert!(start.elapsed() < HANG_LIMIT, "waited in vain until {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

#[test]
fn one_command_measures_each_network_and_leaves_nothing() {
    let hosts = SshHosts::start();
    hosts.run_on(1, "ip link set net1 mtu 1450");
    let ran = run(&mut hosts
        .bench("--transport udp,tcp --parts pairs --sizes 64 --seconds 0.05 --iterations 20 --repeat 1"));
    assert_eq!(ran.code, Some(0), "{}", ran.text());
    hosts.assert_no_node_is_left(HOSTS);
    let report = read_report(&hosts.report_path());
    let rows: Vec<&str> =
        report.transports.iter().filter(|row| row.has_figures()).map(|row| row.title()).collect();
    assert_eq!(
        rows,
        [
            "UDP over Ethernet (eth0, MTU 1500)",
            "TCP over Ethernet (eth0, MTU 1500)",
            "UDP over Ethernet (net1, MTU 1400)",
            "TCP over Ethernet (net1, MTU 1400)"
        ]
    );
    let warning = "b: net1 has an MTU of 1450, but that of a is 1400. Fix: `ip link set net1 mtu 1400`";
    assert!(ran.stderr.contains(warning) && ran.stdout.contains(warning), "{}", ran.text());
    // The traffic of the rows of net1 has really used it.
    let received = hosts.run_on(1, "cat /sys/class/net/net1/statistics/rx_packets");
    assert!(received.trim().parse::<u64>().unwrap() > 2 * 220, "{received}");
}

/// No software device has IPoIB, so the folder of the second interface in sysfs is covered by one that says so.
#[test]
fn ipoib_means_the_real_one_where_the_hosts_have_it() {
    let hosts = SshHosts::start();
    let cover = "mount -t tmpfs tmpfs /sys/class/net/net1/; cd /sys/class/net/net1; \
                 echo 32 > type; echo 2044 > mtu; echo datagram > mode; echo up > operstate";
    for node in 0..HOSTS {
        hosts.run_on(node, cover);
    }
    let ran = run(&mut hosts
        .bench("--transport ipoib --parts pairs --sizes 64 --seconds 0.05 --iterations 20 --repeat 1"));
    assert_eq!(ran.code, Some(0), "{}", ran.text());
    let report = read_report(&hosts.report_path());
    let rows: Vec<(&str, bool)> =
        report.transports.iter().map(|row| (row.title(), row.has_figures())).collect();
    assert_eq!(
        rows,
        [
            ("UDP over IPoIB (net1, datagram mode, MTU 2044)", true),
            ("TCP over IPoIB (net1, datagram mode, MTU 2044)", true)
        ]
    );

    // On one machine, the packets to the address of that interface go over loopback.
    let here = format!(
        "{} bench fabric --ip 10.78.0.1 --transport udp,ipoib --waiting events --parts pairs --sizes 64 --seconds 0.05 \
         --iterations 20 --repeat 1 2>&1 || true",
        env!("CARGO_BIN_EXE_fencelab")
    );
    let text = hosts.run_on(0, &here);
    assert!(text.contains("UDP over loopback") && !text.contains("UDP over IPoIB"), "{text}");
    assert!(text.contains("net1 is real IPoIB, but it does not connect the nodes"), "{text}");

    // Nodes that were started by hand on Ethernet find it too.
    let node = |node| {
        let listen = format!("{}:7400", NodeNamespaces::address(node));
        let script = format!("exec {} bench node --expose --listen {listen}", env!("CARGO_BIN_EXE_fencelab"));
        let process = ProcessGroup::spawn(hosts.shell(node, &script)).unwrap();
        wait_until("the node listens", || hosts.run_on(node, "ss -ltn").contains(":7400"));
        (process, format!("--node {listen}"))
    };
    let nodes = [node(0), node(1)];
    let by_hand = here.replace("--ip 10.78.0.1", &format!("{} {}", nodes[0].1, nodes[1].1));
    let text = hosts.run_on(0, &by_hand);
    assert!(text.contains("UDP over Ethernet") && text.contains("TCP over IPoIB (net1"), "{text}");
}

#[test]
fn a_network_that_loses_long_packets_does_not_pass() {
    let hosts = SshHosts::start();
    for node in 0..HOSTS {
        // The segments of ssh stay short enough for the bridge.
        hosts.run_on(node, "ip link set eth0 mtu 9000 && ip route replace 10.77.0.0/24 dev eth0 advmss 1400");
    }
    let options =
        "--transport udp --parts pairs --sizes 4096 --seconds 0.05 --iterations 1 --warm-up 0 --repeat 1";
    let ran = run(&mut hosts.bench(options));
    assert_eq!(ran.code, Some(5), "{}", ran.text());
    for words in ["b: eth0 has an MTU of 9000, but packets of 8952 bytes are lost", "no message was answered"]
    {
        assert!(ran.text().contains(words), "{words}: {}", ran.text());
    }
}

/// Slurm needs root, so a script in place of `srun` checks its options, and goes on by ssh.
#[test]
fn inside_an_allocation_the_nodes_start_by_srun() {
    let hosts = SshHosts::start();
    let srun = hosts.sshd.path("srun");
    let script = format!(
        "#!/bin/sh -e\ntest -z \"$SLURM_LABELIO\"\ntest \"$1 $2\" = '--nodes=1 --ntasks=1'\nwhile [ \"$1\" != sh ]; do host=${{1#--nodelist=}}; shift; done\n\
         exec ssh -F {} \"$host\" \"$3\"\n",
        hosts.sshd.path("ssh_config").display()
    );
    let check = format!(
        "cat > {srun} <<'END'\n{script}END\nchmod +x {srun}\nPATH={}:$PATH SLURM_JOB_ID=1 SLURM_LABELIO=1 {} bench fabric --hosts a,b,c --check || true",
        srun.parent().unwrap().display(),
        env!("CARGO_BIN_EXE_fencelab"),
        srun = srun.display()
    );
    let text = hosts.run_on(0, &check);
    assert!(text.contains("Network: 10.78.0.0/24"), "{text}");
}

#[test]
fn what_keeps_a_run_from_starting_is_named() {
    let hosts = SshHosts::start();
    let ran = run(&mut hosts.bench("--check --remote-command /no/fencelab"));
    assert_eq!(ran.code, Some(5), "{}", ran.text());
    assert!(
        ran.stderr.contains("cannot start a node on a") && ran.stderr.contains("/no/fencelab"),
        "{}",
        ran.text()
    );

    for (fault, warning) in [
        (
            "ip neighbour replace 10.78.0.1 lladdr 02:00:00:00:00:99 dev net1",
            "c: 10.78.0.0/24 is not measured: the host does not answer",
        ),
        ("ip route add blackhole 10.78.0.1/32", "10.78.0.0/24 is not measured: node 2: sending to 10.78.0.1"),
    ] {
        hosts.run_on(2, fault);
        let ran = run(&mut hosts.bench("--check"));
        assert_eq!(ran.code, Some(1), "{}", ran.text());
        assert!(
            ran.stdout.contains("Network: 10.77.0.0/24") && !ran.stdout.contains("Network: 10.78"),
            "{}",
            ran.text()
        );
        assert!(ran.stdout.contains(warning), "{}", ran.text());
    }

    let mut named = hosts.bench(
        "--network 10.77.0.0/24 --network 10.78.0.0/24 --transport udp --parts pairs --sizes 64 --seconds 0.05 --iterations 20 --repeat 1",
    );
    let ran =
        run(named.args(["--remote-command", concat!("cd /; LC_ALL=C ", env!("CARGO_BIN_EXE_fencelab"))]));
    assert_eq!(ran.code, Some(8), "{}", ran.text());
    assert!(read_report(&hosts.report_path()).transports[0].has_figures());

    hosts.run_on(2, "ip link set net1 down");
    let ran = run(&mut hosts.bench("--check"));
    assert_eq!(ran.code, Some(1), "{}", ran.text());
    assert!(ran.stdout.contains("c: 10.78.0.0/24 is not measured: net1 is down"), "{}", ran.text());
    hosts.assert_no_node_is_left(HOSTS);
}

#[test]
fn an_interrupted_run_leaves_nothing() {
    let mut hosts = SshHosts::start();
    let (ran, report) = hosts.disturbed_bench(|_, bench| kill(bench, Signal::SIGINT).unwrap());
    assert_eq!(ran.code, Some(8), "{}", ran.text());
    assert!(report.interrupted && report.transports[0].has_figures());
    hosts.assert_no_node_is_left(HOSTS);
}

/// In a campaign the host loses its link, which both sides notice only by their time limits. Otherwise its
/// sshd is killed.
#[test]
fn a_lost_host_ends_the_run_and_leaves_nothing() {
    let mut hosts = SshHosts::start();
    let (ran, report) = hosts.disturbed_bench(|hosts, _| {
        if is_campaign() {
            hosts.run_on(2, "ip link set eth0 down");
            return;
        }
        hosts.servers.pop();
        let node = hosts.node_processes(2).into_iter().find(|line| line.contains("--stdio")).unwrap();
        hosts.run_on(2, &format!("kill -KILL {}", node.split(' ').next().unwrap()));
    });
    assert_eq!(ran.code, Some(5), "{}", ran.text());
    assert!(report.transports[0].has_figures());
    assert!(report.broken_off.unwrap().contains("cannot start a node on c"), "{}", ran.text());
    hosts.assert_no_node_is_left(HOSTS - 1);
    wait_until("the node on the lost host ends", || hosts.node_processes(2).is_empty());
}
