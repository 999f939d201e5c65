//! The daemons of the stack among real ones.

use std::path::PathBuf;
use std::process::Command;

use crate::step::{cargo, run, workspace_root};
use crate::{apt, peers, tools};

fn programs() -> PathBuf {
    tools::own_root().with_file_name("debug")
}

/// Unpacks what a guest needs to crash and dump, and returns the folder.
pub(crate) fn crash_packages() -> anyhow::Result<PathBuf> {
    const UNPACK: &str = "apt-get download busybox-static $(apt-cache depends linux-image-cloud-amd64 | sed -n 's/.*Depends: //p') \
                          && for file in *.deb; do dpkg-deb -x $file . || exit; done && touch unpacked";
    let folder = tools::own_root().join("kdump");
    if !folder.join("unpacked").exists() {
        std::fs::create_dir_all(&folder)?;
        run("kdump: packages", Command::new("sh").args(["-c", UNPACK]).current_dir(&folder))?;
    }
    Ok(folder)
}

pub(crate) fn kdump(step: &str) -> anyhow::Result<()> {
    run(
        step,
        Command::new(workspace_root().join("stack/kdump/tests/panic.sh"))
            .arg(programs())
            .arg(crash_packages()?),
    )
}

pub(crate) fn pacemaker(step: &str) -> anyhow::Result<()> {
    run(step, peers::as_root(programs().join("fencelab")).args(["stack", "pacemaker", "--our-fencer", "n1"]))
}

/// Installs what the scripts in `suites/cluster` run.
pub(crate) fn install() -> anyhow::Result<()> {
    apt::install_programs(&[
        ("bird", "bird2"),
        ("boothd", "booth"),
        ("corosync-qdevice", "corosync-qdevice"),
        ("corosync-qnetd", "corosync-qnetd"),
        ("ctdbd", "ctdb"),
        ("dig", "bind9-dnsutils"),
        ("ldapadd", "ldap-utils"),
        ("named", "bind9"),
        ("nft", "nftables"),
        ("ocf-tester", "resource-agents"),
        ("pgrep", "procps"),
        ("slapd", "slapd"),
        ("smbclient", "smbclient"),
        ("smbd", "samba"),
        ("vtysh", "frr"),
    ])
}

/// Runs the script of a step in `suites/cluster`, once for each list of arguments.
pub(crate) fn script(step: &str, runs: &[&str]) -> anyhow::Result<()> {
    crate::ci::side_by_side(runs.iter().map(|arguments| {
        move || {
            let mut command = peers::as_root(format!("PROGRAMS={}", programs().display()));
            // A site of booth can break its own rules when datagrams are lost, which must not fail CI.
            command
                .arg("LOSS=0")
                .arg(workspace_root().join(format!("suites/cluster/{step}.sh")))
                .args(arguments.split_whitespace());
            run(step, &mut command)
        }
    }))
}

/// Returns Debian's source of Pacemaker. It is GPL, so it is fetched and never committed.
fn pacemaker_source() -> anyhow::Result<PathBuf> {
    let folder = tools::own_root().join("pacemaker");
    if !folder.join("cts/cts-fencing.in").exists() {
        apt::install(&[
            "corosync",
            "gcc",
            "libxml2-utils",
            "pacemaker",
            "pacemaker-cli-utils",
            "pacemaker-dev",
            "pkg-config",
            "python3-psutil",
            "xsltproc",
        ])?;
        run(
            "cts: unpack",
            Command::new("tar")
                .args(["--strip-components=1", "-xf"])
                .arg(peers::source("pacemaker", &folder)?)
                .current_dir(&folder),
        )?;
    }
    Ok(folder)
}

/// Runs cts-cli with our cibadmin, and exchanges patches for the scheduler's configurations.
pub(crate) fn cts_cli() -> anyhow::Result<()> {
    let folder = pacemaker_source()?;
    let test = ["test", "--locked", "-p", "fencelab-cib", "patches_of_each_side", "--", "--nocapture"];
    run("cts: patches", cargo().args(test).env("FENCELAB_CIBS", folder.join("cts/scheduler/xml")))?;
    run("cts-cli", Command::new(workspace_root().join("xtask/cts-cli.sh")).arg(programs()).arg(folder))
}

/// Runs cts-fencing against our daemon.
pub(crate) fn cts(options: &[String]) -> anyhow::Result<()> {
    let folder = pacemaker_source()?;
    run("cts: daemon", cargo().args(["build", "--locked", "-p", "fencelab-fenced"]))?;
    run(
        "cts",
        peers::as_root(workspace_root().join("xtask/cts.sh")).arg(programs()).arg(folder).args(options),
    )
}
