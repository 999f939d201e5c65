//! The measurements of `benches/README.md`, and the peers of each.

use std::process::Command;

use crate::apt::AptPackage;
use crate::needs::{Prerequisites, ToolDownload};
use crate::python::{self, FAKENOS, MITMPROXY, SNMPSIM, SUSHY_TOOLS, VIRTUALBMC};
use crate::step::{cargo, run, workspace_root};
use crate::{ci, host, peers, tools};

/// A measurement that fails if it misses a target.
pub(crate) struct BenchRun {
    name: &'static str,
    packages: &'static [AptPackage],
    downloads: &'static [&'static ToolDownload],
    command: fn() -> Command,
}

const OPENIPMI: &[AptPackage] = &[("ipmi_sim", "openipmi")];

/// The options of `fencelab bench fabric` with which it searches for the lowest token timeouts.
const TIMEOUT_OPTIONS: &str =
    "--transport udp,tcp,rc,ud,ipoib-ud,ipoib-rc --waiting events --parts timeout --seconds 0.5";

/// The benches that have no option `--write`.
const ONLY_PRINTING: &[&str] = &["worse-link", "timeouts", "codecs"];

const ALL: &[BenchRun] = &[
    BenchRun { name: "sessions", packages: OPENIPMI, downloads: &[], command: || program("sessions") },
    BenchRun { name: "swarm", packages: &[], downloads: &[], command: || program("swarm") },
    BenchRun { name: "regressions", packages: &[], downloads: &[], command: || program("regressions") },
    BenchRun {
        name: "gets",
        packages: &[("snmpd", "snmpd"), ("snmpget", "snmp")],
        downloads: &[&python::GET_SNMPSIM],
        command: || program("gets"),
    },
    BenchRun { name: "pdus", packages: &[], downloads: &[&python::GET_SNMPSIM], command: || program("pdus") },
    BenchRun {
        name: "redfish",
        packages: &[],
        downloads: &[&python::GET_MITMPROXY, &python::GET_SUSHY_TOOLS],
        command: || program("redfish --rounds 3"),
    },
    BenchRun { name: "agent", packages: peers::LAB, downloads: &[], command: || program("agent --rounds 3") },
    BenchRun {
        name: "consoles",
        packages: &[],
        downloads: &[&python::GET_FAKENOS],
        command: || program("consoles --rounds 3 --seconds 2 --fakenos-devices 100"),
    },
    BenchRun { name: "cases", packages: &[], downloads: &[], command: || program("cases") },
    BenchRun { name: "searching", packages: peers::LAB, downloads: &[], command: || program("searching") },
    BenchRun { name: "proxy", packages: OPENIPMI, downloads: &[], command: || program("proxy") },
    BenchRun {
        name: "requests",
        packages: &[("/usr/sbin/nginx", "nginx-light"), ("socat", "socat")],
        downloads: &[],
        command: || program("requests"),
    },
    BenchRun {
        name: "loopback",
        packages: &[("qperf", "qperf"), ("sockperf", "sockperf")],
        downloads: &[],
        command: || program("interconnect --only loopback"),
    },
    BenchRun {
        name: "worse-link",
        packages: &[("ip", "iproute2"), ("jq", "jq"), ("/usr/sbin/nft", "nftables")],
        downloads: &[],
        command: || {
            let mut script = host::as_root(workspace_root().join("benches/compare/worse-link.sh"));
            script.arg(tools::target().join("release/fencelab")).arg(tools::target().join("worse-link"));
            script
        },
    },
    BenchRun {
        name: "guests",
        packages: peers::KERNEL_TOOLS,
        downloads: &[&peers::GUEST_IMAGE],
        command: || program("interconnect --only guests --kernel uml --rounds 7"),
    },
    BenchRun {
        name: "one-sided",
        packages: peers::KERNEL_TOOLS,
        downloads: &[&peers::GUEST_IMAGE],
        command: || program("interconnect --only one-sided --kernel uml"),
    },
    // This has no target: it prints the timeouts that it finds.
    BenchRun {
        name: "timeouts",
        packages: peers::KERNEL_TOOLS,
        downloads: &[&peers::GUEST_IMAGE],
        command: || {
            let mut command = program("xtask guest --kernel uml --nodes 3 --mtu 4200 --limit 1500 --bench");
            command.arg(TIMEOUT_OPTIONS).arg("--html").arg(tools::target().join("timeouts.html"));
            command
        },
    },
    BenchRun {
        name: "machines",
        packages: &[
            ("/usr/include/libvirt/libvirt.h", "libvirt-dev"),
            ("/usr/share/doc/python3-dev", "python3-dev"),
            ("corosync", "corosync"),
            ("fence_ipmilan", "fence-agents"),
            ("ip", "iproute2"),
            ("ipmitool", "ipmitool"),
            ("libvirtd", "libvirt-daemon"),
            ("pacemakerd", "pacemaker"),
            ("pkg-config", "pkg-config"),
            ("qemu-system-x86_64", "qemu-system-x86"),
            ("stonith_admin", "pacemaker-cli-utils"),
            ("virsh", "libvirt-clients"),
        ],
        downloads: &[&python::GET_VIRTUALBMC],
        command: || {
            let mut script = host::as_root(workspace_root().join("benches/compare/machines.sh"));
            script.arg(VIRTUALBMC.bin().join("..")).arg(tools::target().join("release"));
            script
        },
    },
    BenchRun {
        name: "blackbox",
        packages: &[("/usr/include/qb/qbdefs.h", "libqb-dev")],
        downloads: &[],
        command: || {
            let mut command = cargo();
            command.args([
                "run",
                "--release",
                "--locked",
                "--package=fencelab-microbenches",
                "--bin=blackbox",
                "--",
            ]);
            command
        },
    },
    // These have no targets: criterion prints each time, and its change since the last run.
    BenchRun {
        name: "codecs",
        packages: &[],
        downloads: &[],
        command: || {
            let mut command = cargo();
            command.args(["bench", "--locked", "--package=fencelab-microbenches", "--bench=*"]);
            command.arg("--no-default-features");
            command
        },
    },
];

/// Returns all benches, or those that a word names.
///
/// # Errors
/// When it names none.
pub(crate) fn select(only: Option<&str>) -> anyhow::Result<Vec<&'static BenchRun>> {
    let names = ci::select(&ALL.iter().map(|bench| bench.name).collect::<Vec<_>>(), only)?;
    Ok(ALL.iter().filter(|bench| names.contains(&bench.name)).collect())
}

impl BenchRun {
    pub(crate) fn needs(&self) -> Prerequisites {
        let python = if self.downloads.is_empty() { &[] } else { python::PACKAGES };
        Prerequisites {
            libraries: Vec::new(),
            programs: [self.packages, python].concat(),
            downloads: self.downloads.to_vec(),
        }
    }

    /// Runs the bench. With `write`, it also puts its table into the README, if it can do so.
    pub(crate) fn run(&self, write: bool) -> anyhow::Result<()> {
        let mut command = (self.command)();
        if write && !ONLY_PRINTING.contains(&self.name) {
            command.arg("--write");
        }
        run(&format!("bench {}", self.name), &mut command)
    }
}

/// Returns the command for a program of the release build and its arguments, which are separated by blanks.
fn program(line: &str) -> Command {
    let mut words = line.split(' ');
    let mut command = Command::new(tools::target().join("release").join(words.next().unwrap_or_default()));
    command.args(words);
    command.env("FAKENOS_PYTHON", FAKENOS.bin().join("python"));
    command.env("MITMDUMP", MITMPROXY.bin().join("mitmdump"));
    command.env("SNMPSIM", SNMPSIM.bin().join("snmpsim-command-responder"));
    command.env("SUSHY_EMULATOR", SUSHY_TOOLS.bin().join("sushy-emulator"));
    command
}
