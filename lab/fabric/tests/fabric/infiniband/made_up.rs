//! Hosts with made-up adapters: network namespaces, a written sysfs, and the stand-in for libibverbs.

use std::fmt::Write;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use fencelab_peers::{ProgramOutput, run};
use serde_json::Value;

pub(super) const HOSTS: [&str; 16] =
    ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l", "m", "n", "o", "p"];
/// The subnet of the interface that [`MadeUpHosts::add_ipoib`] makes first.
pub(super) const FIRST_IPOIB: &str = "10.77.1.0/24";

/// It takes the place of ssh. If there is a file `hook`, its commands run before each order to the second host.
const HOP: &str = r#"while [ "$1" != -- ]; do shift; done
export STAND_IN_FABRIC=$PWD STAND_IN_ADAPTERS=/sys/class/infiniband LD_LIBRARY_PATH=$PWD
enter() { exec nsenter --net="/run/netns/$2" unshare --mount sh -c 'mount --bind "$0" /sys/class && exec sh -c "$1"' "$2" "$3"; }
if [ "$2" = b ] && [ -e hook ]; then
    enter "$@" < <(while IFS= read -r order; do . ./hook; printf '%s\n' "$order"; done)
fi
enter "$@"
"#;

/// A port, which all hosts have.
#[derive(Clone, Copy, Debug)]
pub(super) struct MadeUpPort {
    pub(super) device: &'static str,
    pub(super) number: u8,
}

/// How an IPoIB interface sits on its port.
#[derive(Clone, Copy, Debug)]
pub(super) enum IpoibShape {
    Plain,
    /// A child in another partition.
    Child,
    /// A bond, whose active member is on the port.
    Bond,
}

/// The hosts `a`, `b` and so on, which begin with only Ethernet.
pub(super) struct MadeUpHosts {
    folder: tempfile::TempDir,
    names: &'static [&'static str],
    /// The commands that set up their networks.
    script: String,
    port_count: u8,
    subnet_count: u8,
}

impl MadeUpHosts {
    pub(super) fn new() -> Self {
        Self::with_count(2)
    }

    pub(super) fn with_count(count: usize) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/../stack/fabric/tests/infiniband/stand_in.c");
        let mut compiler = Command::new("cc");
        compiler.args(["-shared", "-fPIC", "-pthread", source, "-o", "libibverbs.so.1"]).current_dir(&folder);
        let compiled = run(&mut compiler);
        assert_eq!(compiled.code, Some(0), "this needs the package libibverbs-dev: {}", compiled.text());
        fs::write(folder.path().join("hop"), HOP).unwrap();

        let names = &HOSTS[..count];
        let script = format!(
            "mount -t tmpfs tmpfs /run; for host in {}; do ip netns add $host; done\n",
            names.join(" ")
        );
        let mut hosts = Self { folder, names, script, port_count: 0, subnet_count: 0 };
        hosts.write("net/lo/type", |_| String::from("772"));
        hosts.prepare("ip link set lo up");
        hosts.add_interface("eth0", 1, 1500);
        hosts
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Writes a file below `/sys/class` on each host. `value` gets the number of the host, from 1.
    pub(super) fn write(&self, file: &str, value: impl Fn(u8) -> String) {
        for (number, host) in (1..).zip(self.names) {
            let path = self.path(host).join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, value(number) + "\n").unwrap();
        }
    }

    pub(super) fn write_all(&self, folder: &str, files: &[(&str, &str)]) {
        for (file, value) in files {
            self.write(&format!("{folder}/{file}"), |_| (*value).to_owned());
        }
    }

    /// Runs a command in the network of each host before each bench.
    pub(super) fn prepare(&mut self, command: &str) {
        (0..self.names.len()).for_each(|host| self.prepare_on(host, command));
    }

    /// The same on one host, which is counted from 0.
    pub(super) fn prepare_on(&mut self, host: usize, command: &str) {
        writeln!(self.script, "n={}; nsenter --net=/run/netns/{} {command}", host + 1, HOSTS[host]).unwrap();
    }

    /// Replaces a file below `/sys/class` on one host, which is counted from 0.
    pub(super) fn write_on(&self, host: usize, file: &str, value: impl ToString) {
        let path = self.path(HOSTS[host]).join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, value.to_string() + "\n").unwrap();
    }

    pub(super) fn delay_orders(&self) {
        fs::write(self.path("hook"), "sleep 0.003").unwrap();
    }

    /// Runs some commands whenever the second host gets an order of this name.
    pub(super) fn run_before_order(&self, name: &str, commands: &str) {
        fs::write(self.path("hook"), format!(r#"case $order in *'{{"{name}":'*) {commands};; esac"#))
            .unwrap();
    }

    /// Limits what each host sends over an interface.
    pub(super) fn limit_ip(&mut self, interface: &str, megabits: f64) {
        self.prepare(&format!(
            "tc qdisc add dev {interface} root tbf rate {megabits:.0}mbit burst 34k latency 100ms"
        ));
    }

    /// Delays the short packets that each host sends over its nth interface, by the nanoseconds in a file below its
    /// `/sys/class`.
    pub(super) fn delay_ip(&mut self, index: usize, file: &str) {
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/fabric/tests/fabric/infiniband/delay.c");
        writeln!(self.script, "test -e delay || cc '{source}' -o delay").unwrap();
        for host in self.names {
            let port = format!("switch{index}{host}");
            let chain =
                format!("add chain netdev d {port} {{ type filter hook ingress device {port} priority 0; }}");
            writeln!(
                self.script,
                "nft 'add table netdev d; {chain}; add rule netdev d {port} ip length <= 256 drop'"
            )
            .unwrap();
            writeln!(self.script, "./delay {port} switch{index} $(cat {host}/{file})").unwrap();
        }
    }

    /// Starts another program on a host. It loses TCP segments, and packets on some RDMA ports.
    pub(super) fn add_lossy_neighbour(&mut self, host: usize, ports: impl Iterator<Item = MadeUpPort>) {
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/fabric/tests/fabric/infiniband/neighbour.c");
        writeln!(self.script, "test -e neighbour || cc '{source}' -o neighbour").unwrap();
        self.drop_on(host, "iifname lo tcp dport 8873");
        let counter =
            |port: MadeUpPort| format!(" {}/{}/hw_counters/packet_seq_err", HOSTS[host], port.folder());
        self.prepare_on(host, &format!("./neighbour{}", String::from_iter(ports.map(counter))));
    }

    /// Drops the packets that reach a host and match a rule of nftables.
    pub(super) fn drop_on(&mut self, host: usize, rule: &str) {
        let chain = "add table ip f; add chain ip f i { type filter hook input priority 0; }";
        self.prepare_on(host, &format!("nft '{chain}; add rule ip f i {rule} drop'"));
    }

    /// Repeats some commands in the network of a host, for as long as the bench runs.
    pub(super) fn keep_running_on(&mut self, host: usize, commands: &str) {
        self.prepare_on(host, &format!("sh -c 'while :; do {commands}; done' >/dev/null 2>&1 &"));
    }

    pub(super) fn limit_rdma(&self, port: MadeUpPort, megabits: f64) {
        self.write(&format!("{}/stand_in/bytes_per_s", port.folder()), |_| {
            format!("{:.0}", megabits * 125e3)
        });
    }

    fn add_driver(&self, folder: &str) {
        self.write_all(folder, &[("device/vendor", "0x15b3")]);
        for host in self.names {
            let link = self.path(host).join(folder).join("device/driver");
            // Both ports of an adapter have one driver.
            let _ = std::os::unix::fs::symlink("../../../bus/pci/drivers/mlx5_core", link);
        }
    }

    fn add_interface(&mut self, name: &str, kind: u8, mtu: u16) {
        let folder = format!("net/{name}");
        self.write_all(
            &folder,
            &[("type", &kind.to_string()), ("mtu", &mtu.to_string()), ("operstate", "up")],
        );
        self.add_driver(&folder);

        let switch = format!("switch{}", self.subnet_count);
        writeln!(self.script, "ip link add {switch} up type bridge").unwrap();
        for host in self.names {
            let cable = format!(
                "{switch}{host} mtu 33000 master {switch} up type veth peer name {name} netns {host}"
            );
            writeln!(self.script, "ip link add {cable}").unwrap();
        }
        self.prepare(&format!("ip address add 10.77.{}.$n/24 dev {name}", self.subnet_count));
        // Fragments that a limited link drops would block the receiver for half a minute, so 32 KiB fit into a packet.
        self.prepare(&format!("ip link set {name} mtu 33000 up"));
        self.subnet_count += 1;
    }

    /// Adds a port whose link layer is `InfiniBand` or `Ethernet`.
    pub(super) fn add_port(&mut self, device: &'static str, number: u8, link_layer: &str) -> MadeUpPort {
        let port = MadeUpPort { device, number };
        self.port_count += 1;
        let serial = self.port_count;
        self.add_driver(&format!("infiniband/{device}"));
        self.write(&format!("infiniband/{device}/node_guid"), |host| {
            format!("0200:0000:0000:{serial:02x}{host:02x}")
        });

        let folder = port.folder();
        let files = [("state", "4: ACTIVE"), ("rate", "100 Gb/sec (4X EDR)"), ("pkeys/0", "0xffff")];
        self.write_all(&folder, &[&files[..], &[("link_layer", link_layer)]].concat());
        self.write(&format!("{folder}/gids/0"), |host| {
            format!("fe80:0000:0000:0000:0200:0000:0000:{serial:02x}{host:02x}")
        });
        if link_layer == "InfiniBand" {
            self.write(&format!("{folder}/lid"), |host| format!("0x{serial:02x}{host:02x}"));
        }
        port
    }

    pub(super) fn unplug(&self, port: MadeUpPort) {
        self.write_all(&port.folder(), &[("state", "1: DOWN"), ("phys_state", "2: Polling")]);
    }

    /// Puts `eth0` on a card that speaks iWARP.
    pub(super) fn add_iwarp(&mut self, device: &'static str) -> MadeUpPort {
        let port = self.add_port(device, 1, "Ethernet");
        self.write_all(&port.folder(), &[("gid_attrs/ndevs/0", "eth0")]);
        port
    }

    /// Puts `eth0` on a card that speaks RoCE. It differs from iWARP by a GID for the address.
    pub(super) fn add_roce(&mut self, device: &'static str) -> MadeUpPort {
        let port = self.add_iwarp(device);
        self.write_all(&port.folder(), &[("gid_attrs/types/3", "RoCE v2")]);
        self.write(&format!("{}/gids/3", port.folder()), |host| {
            format!("0000:0000:0000:0000:0000:ffff:0a4d:{host:04x}")
        });
        port
    }

    /// Adds an IPoIB interface in a subnet of its own, and returns its name.
    pub(super) fn add_ipoib(&mut self, port: MadeUpPort, shape: IpoibShape) -> String {
        let member = format!("ib{}", self.subnet_count - 1);
        let (name, key) = match shape {
            IpoibShape::Plain => (member.clone(), "ff:ff"),
            IpoibShape::Child => (format!("{member}.8005"), "80:05"),
            IpoibShape::Bond => (format!("bond{}", self.subnet_count), "ff:ff"),
        };
        self.add_interface(&name, 32, 2044);
        self.write_all(&port.folder(), &[("pkeys/1", "0x8005")]);

        let on_port = if matches!(shape, IpoibShape::Bond) {
            self.write_all(&format!("net/{name}"), &[("bonding/active_slave", &member)]);
            format!("net/{member}")
        } else {
            format!("net/{name}")
        };
        let broadcast = format!("00:ff:ff:ff:ff:12:40:1b:{key}:00:00:00:00:00:00:ff:ff:ff:ff");
        self.write_all(&on_port, &[("mode", "datagram"), ("broadcast", &broadcast)]);
        self.write(&format!("{on_port}/address"), |host| {
            let gid = self.path(HOSTS[usize::from(host) - 1]).join(port.folder()).join("gids/0");
            format!("00:00:10:87:{}", fs::read_to_string(gid).unwrap().trim())
        });
        name
    }

    pub(super) fn bench(&self, options: &str) -> ProgramOutput {
        self.run(&format!("\"$0\" bench fabric --hosts {} --ssh 'bash hop' {options}", self.names.join(",")))
    }

    /// Sets up the hosts, and runs a command in which `$0` is fencelab. The namespaces end with it.
    pub(super) fn run(&self, command: &str) -> ProgramOutput {
        let script = format!("{}exec {command}", self.script);
        let mut unshare = Command::new("unshare");
        unshare.args([
            "--map-root-user",
            "--net",
            "--pid",
            "--kill-child",
            "--mount-proc",
            "sh",
            "-ec",
            &script,
        ]);
        let path = format!("{}:/usr/sbin", std::env::var("PATH").unwrap());
        run(unshare.arg(env!("CARGO_BIN_EXE_fencelab")).env("PATH", path).current_dir(&self.folder))
    }

    /// Runs a bench that must end with this code, and returns its report and its output.
    #[track_caller]
    pub(super) fn measure(&self, options: &str, code: i32) -> (Value, String) {
        let ran = self.bench(&format!("--json report.json --warm-up 0 {options}"));
        assert_eq!(ran.code, Some(code), "{}{}", ran.text(), self.log());
        (serde_json::from_slice(&fs::read(self.path("report.json")).unwrap()).unwrap(), ran.text())
    }

    /// Returns the complaints of the stand-in.
    pub(super) fn log(&self) -> String {
        fs::read_to_string(self.path("log")).unwrap_or_default()
    }
}

impl MadeUpPort {
    pub(super) fn folder(self) -> String {
        format!("infiniband/{}/ports/{}", self.device, self.number)
    }
}
