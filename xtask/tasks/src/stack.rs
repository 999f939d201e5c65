//! Tests the daemons of our cluster stack together with real ones.

use std::path::PathBuf;
use std::process::Command;

use anyhow::ensure;

use crate::campaign_size::CampaignSize;
use crate::host::as_root;
use crate::needs::{Prerequisites, ToolDownload};
use crate::step::{cargo_test, guarded, run, workspace_root};
use crate::{apt, peers, tools};

fn programs() -> PathBuf {
    tools::target().join("debug")
}

/// The kernel and the programs for a guest that crashes and dumps.
pub(crate) const CRASH_KERNEL: ToolDownload = ToolDownload {
    name: "from Debian: a kernel and busybox for a guest that crashes",
    is_there: || crash_packages().join("unpacked").exists(),
    fetch: || {
        const UNPACK: &str = "apt-get download busybox-static $(apt-cache depends linux-image-cloud-amd64 | sed -n 's/.*Depends: //p') \
                              && for file in *.deb; do dpkg-deb -x $file . || exit; done && touch unpacked";
        apt::update()?;
        std::fs::create_dir_all(crash_packages())?;
        run("kdump: packages", Command::new("sh").args(["-c", UNPACK]).current_dir(crash_packages()))
    },
};

fn crash_packages() -> PathBuf {
    tools::own_root().join("kdump")
}

pub(crate) fn kdump(step: &str) -> anyhow::Result<()> {
    run(
        step,
        guarded(workspace_root().join("stack/cluster/kdump/tests/panic.sh"))
            .arg(programs())
            .arg(crash_packages()),
    )
}

pub(crate) fn pacemaker(step: &str) -> anyhow::Result<()> {
    run(step, guarded(programs().join("fencelab")).args(["stack", "pacemaker", "--our-fencer", "n1"]))
}

/// Runs a script of `suites/cluster/scripts` as root, for a campaign. Blanks separate the arguments.
pub(crate) fn script(name: &str, arguments: &str) -> anyhow::Result<()> {
    let mut command = as_root(format!("PROGRAMS={}", programs().display()));
    // A site of booth can break its own rules when datagrams are lost, which must not fail the campaign.
    command.arg("LOSS=0").arg(workspace_root().join(format!("suites/cluster/scripts/{name}.sh")));
    run(name, command.args(arguments.split_whitespace()))
}

/// Debian's source of Pacemaker. It is GPL, so it is fetched and never committed.
const PACEMAKER_SOURCE: ToolDownload = ToolDownload {
    name: "from Debian: the source of Pacemaker",
    is_there: || pacemaker_source().join("cts/cts-fencing.in").exists(),
    fetch: || {
        let archive = peers::source("pacemaker", &pacemaker_source())?;
        let mut tar = Command::new("tar");
        run(
            "cts: unpack",
            tar.args(["--strip-components=1", "-xf"]).arg(archive).current_dir(pacemaker_source()),
        )
    },
};

fn pacemaker_source() -> PathBuf {
    tools::own_root().join("pacemaker")
}

/// Returns what Pacemaker's own tests need.
pub(crate) fn cts_needs() -> Prerequisites {
    let programs = vec![
        ("/usr/include/pacemaker", "pacemaker-dev"),
        ("/usr/lib/python3/dist-packages/psutil", "python3-psutil"),
        ("corosync", "corosync"),
        ("ip", "iproute2"),
        ("pacemakerd", "pacemaker"),
        ("pkg-config", "pkg-config"),
        ("stonith_admin", "pacemaker-cli-utils"),
        ("xmllint", "libxml2-utils"),
        ("xsltproc", "xsltproc"),
    ];
    Prerequisites { libraries: Vec::new(), programs, downloads: vec![&PACEMAKER_SOURCE] }
}

/// Returns what the drills need, and the comparison of their readers with pcs and crmsh.
pub(crate) fn drill_needs() -> Prerequisites {
    let programs = [peers::LAB, peers::CLUSTER, &[("pcs", "pcs"), ("crm", "crmsh")]].concat();
    Prerequisites { libraries: Vec::new(), programs, downloads: vec![&PACEMAKER_SOURCE] }
}

/// Returns what the comparison of the two fencing daemons needs.
pub(crate) fn fencing_needs() -> Prerequisites {
    let programs = vec![
        ("corosync", "corosync"),
        ("ip", "iproute2"),
        ("pacemakerd", "pacemaker"),
        ("python3", "python3"),
        ("stonith_admin", "pacemaker-cli-utils"),
    ];
    Prerequisites { programs, ..Prerequisites::default() }
}

/// Plays 2,000 generated configurations against both fencing daemons.
pub(crate) fn fencing_campaign(size: CampaignSize) -> anyhow::Result<()> {
    run("fencing", example("pacemaker")?.args(["fencers", "0", size.choose("2000", "20"), "2"]))
}

/// Runs cts-cli with our cibadmin, and exchanges patches for the scheduler's configurations.
pub(crate) fn cts_cli() -> anyhow::Result<()> {
    let folder = pacemaker_source();
    let mut test = cargo_test("cluster");
    test.args(["patches_of_each_side", "--", "--nocapture"]);
    run("cts: patches", test.env("FENCELAB_CIBS", folder.join("cts/scheduler/xml")))?;
    run("cts-cli", guarded(workspace_root().join("xtask/cts-cli.sh")).arg(programs()).arg(folder))
}

/// Returns what the campaign of `fencelab check` needs.
pub(crate) fn check_needs() -> Prerequisites {
    let programs = vec![("crm", "crmsh"), ("fence_ipmilan", "fence-agents"), ("pcs", "pcs")];
    cts_needs().and(Prerequisites { programs, ..Prerequisites::default() })
}

/// Returns what the campaign for logs needs.
pub(crate) fn logs_needs() -> Prerequisites {
    let programs = vec![
        ("/usr/share/keyrings/debian-archive-keyring.gpg", "debian-archive-keyring"),
        ("ip", "iproute2"),
        ("journalctl", "systemd"),
        ("mmdebstrap", "mmdebstrap"),
    ];
    Prerequisites { programs, ..Prerequisites::default() }
}

/// Plays the scenarios with planted causes on two releases of Debian, and checks the explanations of their logs.
pub(crate) fn logs_campaign(size: CampaignSize) -> anyhow::Result<()> {
    tools::build_for_tests(&["--example=pacemaker"])?;
    let folder = tools::own_root().join("logs");
    for release in size.choose(&["bookworm", "trixie"][..], &["bookworm"]) {
        let mut script = as_root(workspace_root().join("suites/drill/scripts/logs.sh"));
        run(&format!("logs: {release}"), script.arg(programs()).arg(&folder).arg(release))?;
    }
    let mut test = cargo_test("check");
    test.args(["--", "logs::real", "--include-ignored"]);
    run("logs: causes", test.env("FENCELAB_LOGS", folder.join("logs")))
}

/// Tests the readers with pcs and crmsh, compares `fencelab check` with drills, and drills planted mistakes. The files and logs of each setup stay until the next run.
pub(crate) fn drill_campaign(size: CampaignSize) -> anyhow::Result<()> {
    tools::build_for_tests(&[])?;
    let folder = tools::own_root().join("drills");
    if folder.exists() {
        std::fs::remove_dir_all(&folder)?;
    }
    let mut readers = Command::new(workspace_root().join("suites/drill/scripts/readers.py"));
    readers.arg(programs().join("fencelab")).arg(folder.join("readers"));
    readers.arg(pacemaker_source().join("cts/scheduler/xml"));
    run("drill: readers", readers.args(size.sample_arguments("0 3")))?;

    for name in ["oracle", "mistakes"] {
        let mut script = Command::new(workspace_root().join(format!("suites/drill/scripts/{name}.py")));
        script.arg(programs().join("fencelab")).arg(folder.join(name));
        // The comparison needs setups that fail and sound ones, and the four from seed 4 have both.
        run(&format!("drill: {name}"), script.args(size.sample_arguments("4 4")))?;
    }
    Ok(())
}

/// Applies the commands that `fencelab check` prints.
pub(crate) fn check_fixes(size: CampaignSize) -> anyhow::Result<()> {
    run("check: fixes", example("apply_fixes")?.args(size.sample_arguments("stonith-enabled")))
}

/// Compares the check of generated CIBs with that of the forms that pcs and crmsh print of them.
pub(crate) fn check_readers(size: CampaignSize) -> anyhow::Result<()> {
    run("check: readers", example("compare_readers")?.args(size.sample_arguments("0 2")))
}

fn example(name: &str) -> anyhow::Result<Command> {
    let folder = tools::build_for_tests(&[&format!("--example={name}")])?;
    let mut command = Command::new(folder.join("examples").join(name));
    command.current_dir(workspace_root());
    Ok(command)
}

/// Checks the scheduler's configurations, and compares a sample with pacemaker-fenced.
pub(crate) fn check_scheduler_inputs(size: CampaignSize) -> anyhow::Result<()> {
    tools::build_for_tests(&[])?;
    let mut script = as_root(workspace_root().join("suites/cluster/scripts/check.py"));
    script.arg(programs().join("fencelab")).arg(pacemaker_source().join("cts/scheduler/xml"));
    run("check", script.args(size.sample_arguments("--sample=3")))
}

/// Runs cts-fencing against our daemon.
pub(crate) fn cts(options: &[String]) -> anyhow::Result<()> {
    run("cts", cts_command()?.args(options))
}

/// Runs cts-fencing, and fails unless all tests pass but the one that stack/cluster/fenced/README.md explains.
pub(crate) fn cts_with_known_failure(size: CampaignSize) -> anyhow::Result<()> {
    const KNOWN: &str = "FAILURE - 'standalone_low_level_api_test'";
    let log = tools::own_root().join("cts-fencing.log");
    let mut command = cts_command()?;
    command.args(size.sample_arguments("--run-only-pattern topology_simple"));
    eprintln!("cts-fencing writes to {}", log.display());
    let Err(error) = run("cts", command.stdout(std::fs::File::create(&log)?)) else { return Ok(()) };
    let text = std::fs::read_to_string(&log)?;
    let has_one_failure = text.lines().any(|line| line.trim() == "Fail:1");
    ensure!(has_one_failure && text.contains(KNOWN), "{error}; see {}", log.display());
    eprintln!("=== cts: only the known test failed");
    Ok(())
}

fn cts_command() -> anyhow::Result<Command> {
    tools::build_for_tests(&[])?;
    let mut command = as_root(workspace_root().join("xtask/cts.sh"));
    command.arg(programs()).arg(pacemaker_source());
    Ok(command)
}
