//! The daemons of the stack among real ones.

use std::path::PathBuf;
use std::process::Command;

use crate::step::{cargo, run, workspace_root};
use crate::{peers, tools};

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

/// Runs cts-fencing of Debian's source of Pacemaker. It is GPL, so it is fetched and never committed.
pub(crate) fn cts(options: &[String]) -> anyhow::Result<()> {
    let folder = tools::own_root().join("pacemaker");
    if !folder.join("cts/cts-fencing.in").exists() {
        crate::package::tools::apt_install(&[
            "corosync",
            "gcc",
            "libxml2-utils",
            "pacemaker",
            "pacemaker-cli-utils",
            "pacemaker-dev",
            "pkg-config",
            "python3-psutil",
        ])?;
        run(
            "cts: unpack",
            Command::new("tar")
                .args(["--strip-components=1", "-xf"])
                .arg(peers::source("pacemaker", &folder)?)
                .current_dir(&folder),
        )?;
    }
    run("cts: daemon", cargo().args(["build", "--locked", "-p", "fencelab-fenced"]))?;
    run(
        "cts",
        peers::as_root(workspace_root().join("xtask/cts.sh")).arg(programs()).arg(folder).args(options),
    )
}
