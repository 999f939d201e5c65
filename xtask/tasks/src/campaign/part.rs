//! The parts of the campaigns: what each needs, and how it runs.

use std::fmt;
use std::path::PathBuf;
use std::process::Command;
use std::time::UNIX_EPOCH;

use anyhow::bail;
use clap::ValueEnum;

use super::CampaignArgs;
use crate::campaign_size::CampaignSize;
use crate::ci::{CiPart, SharedBuild};
use crate::comparisons::{self, UPSTREAM};
use crate::fuzz;
use crate::host::as_root;
use crate::needs::Prerequisites;
use crate::recordings::RECORDINGS;
use crate::step::{OPTIMIZED, cargo, cargo_test, linting, run, workspace_root};
use crate::{
    benches, checkouts, clouds, newest, peers, platforms, recordings, signatures, stack, tools, variants,
};

/// A part of a campaign, which also runs alone.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, ValueEnum)]
pub(super) enum CampaignPart {
    /// The searches and the tests with peers that CI leaves out, because they take long.
    Long,
    /// All tests, with every action, version, state, transport and planted defect.
    Matrix,
    /// 2,000 generated clusters with corosync, corosync-qdevice and qnetd, compared with `fencelab quorum`. It needs root.
    Quorum,
    /// Pacemaker's own tests of its fencing daemon and of cibadmin, run against ours. It needs root.
    Cts,
    /// `fencelab check` beside pacemaker-fenced, and its fixes and readers with pcs and crmsh. It needs root.
    Check,
    /// Real Pacemaker 2 and 3 fence for planted causes, which `fencelab check` must name from their logs. It needs root.
    Logs,
    /// Seeded setups are drilled, and `fencelab check` must agree with what really happens.
    Drill,
    /// 2,000 generated fencing configurations, played against Pacemaker's daemon and ours.
    Fencing,
    /// Long searches for faults in our agents and daemons.
    Hunts,
    /// Each fuzz target of our parsers, for five minutes.
    Fuzz,
    /// Drawn cases of ClusterLabs' agents and the documented findings, in virtual and in real time.
    Clocks,
    /// Agents of five protocols on Debian 11, 12 and unstable, and with Python 3.6. It needs root and micromamba.
    Platforms,
    /// 200 seeded slips in ClusterLabs' agents and their library, each compared with the original.
    Slips,
    /// The check of pull requests on the history of the clone of fence-agents that FENCELAB_UPSTREAM names.
    History,
    /// Debian's source of fence-agents, or the trees in FENCELAB_TREES (with colons): as they are, and with a broken library.
    Checkouts,
    /// The newest fence-agents with the SDKs of the clouds: the conformance suite for each, and docs/findings/newest.
    Agents,
    /// The complete set for each of ClusterLabs' agents that has not had the present one. It adds the cases of new bugs.
    Survey,
    /// The case of each known bug of those agents. It renews the built-in list, the records of `check` and docs/safety.md.
    KnownBugs,
    /// The emulated clouds against the API models of their providers, and the hunts of the sound agents and their lies.
    Clouds,
    /// The emulated sbd, sg_persist and mpathpersist beside the real ones, on loop devices and in a guest. It needs root.
    Storage,
    /// The newest fence-agents at each variant of a device.
    Variants,
    /// The newest fence-agents under each cause of a failure. It writes the signatures of `fencelab check`.
    Signatures,
    /// Each device, recorded with its agent and then verified, imported or learnt, contributed and switched.
    Agreement,
    /// The devices against the published recordings in the folder that FENCELAB_RECORDINGS names.
    Recordings,
    /// The devices against Podman, Nova, Ironic and govmomi's simulator of vCenter, with the real agents. It needs root.
    Servers,
    /// 2,100 generated histories of a ticket, with boothd alone and with our daemon among boothds. It needs root.
    Tickets,
    /// The tests of guests with User-Mode Linux, whose kernel takes minutes to build.
    UserMode,
    /// The measurements of benches/README.md, each of which fails if it misses a target.
    Benches,
}

impl fmt::Display for CampaignPart {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.to_possible_value().ok_or(fmt::Error)?.get_name())
    }
}

impl CampaignPart {
    /// Returns the variable that names the files which this part needs and cannot fetch.
    pub(super) fn outside_files(self) -> Option<&'static str> {
        match self {
            Self::Recordings => Some(RECORDINGS),
            Self::History => Some(UPSTREAM),
            _ => None,
        }
    }

    /// Returns whether `--sample` ends within minutes. Some of these parts do so as a whole.
    pub(super) fn has_sample(self) -> bool {
        match self {
            Self::Long | Self::Matrix | Self::Agreement | Self::Hunts | Self::UserMode => false,
            // Options of their own make these shorter.
            Self::Fuzz | Self::Survey | Self::KnownBugs => false,
            Self::Agents | Self::Variants | Self::Signatures | Self::Checkouts => true,
            Self::Clocks | Self::Platforms | Self::Check | Self::Logs | Self::Drill => true,
            Self::History | Self::Slips | Self::Benches => true,
            Self::Recordings | Self::Servers | Self::Clouds | Self::Storage => true,
            Self::Cts | Self::Fencing | Self::Quorum | Self::Tickets => true,
        }
    }

    pub(super) fn needs(self, benches: &[&benches::BenchRun]) -> Prerequisites {
        match self {
            Self::Long => long_tests().needs(),
            Self::Matrix => matrix().needs(),
            Self::Quorum => Prerequisites { programs: QUORUM_PEERS.to_vec(), ..Prerequisites::default() },
            Self::Cts => stack::cts_needs(),
            Self::Check => stack::check_needs(),
            Self::Logs => stack::logs_needs(),
            Self::Drill => stack::drill_needs(),
            Self::Fencing => stack::fencing_needs(),
            Self::Hunts => Prerequisites::default(),
            Self::Clocks | Self::Slips | Self::Servers => {
                Prerequisites { programs: peers::LAB.to_vec(), ..Prerequisites::default() }
            }
            Self::History => comparisons::history_needs(),
            Self::Checkouts => checkouts::needs(),
            Self::Platforms => platforms::needs(),
            Self::Fuzz => fuzz::needs(),
            Self::Agents | Self::Agreement | Self::Signatures | Self::Variants => newest::needs(),
            Self::Survey | Self::KnownBugs => newest::needs(),
            Self::Clouds => clouds::needs(),
            Self::Storage => Prerequisites { programs: STORAGE_PEERS.to_vec(), ..Prerequisites::default() },
            Self::Tickets => Prerequisites { programs: TICKET_PEERS.to_vec(), ..Prerequisites::default() },
            Self::UserMode => CiPart::Fabric
                .needs()
                .and(Prerequisites { programs: peers::KERNEL_TOOLS.to_vec(), ..Prerequisites::default() }),
            Self::Recordings => {
                Prerequisites { libraries: CiPart::Lint.needs().libraries, ..Prerequisites::default() }
            }
            Self::Benches => {
                benches.iter().map(|bench| bench.needs()).fold(Prerequisites::default(), Prerequisites::and)
            }
        }
    }

    pub(super) fn run(self, benches: &[&benches::BenchRun], args: &CampaignArgs) -> anyhow::Result<()> {
        let size = args.size();
        match self {
            Self::Long => run_long_tests(),
            Self::Matrix => run_matrix(),
            Self::Quorum => quorum_scenarios(size),
            Self::Cts => all_of([stack::cts_with_known_failure(size), stack::cts_cli()]),
            Self::Logs => stack::logs_campaign(size),
            Self::Drill => stack::drill_campaign(size),
            Self::Check => all_of([
                stack::check_fixes(size),
                stack::check_readers(size),
                stack::check_scheduler_inputs(size),
            ]),
            Self::Fencing => stack::fencing_campaign(size),
            Self::Hunts => hunts(),
            Self::Fuzz => all_of(args.fuzz.run()?),
            Self::Platforms => platforms::compare(&program()?, size),
            Self::Clocks => both_clocks(size),
            Self::Slips => comparisons::slips(&program()?, size),
            Self::History => comparisons::history(&program()?, size),
            Self::Checkouts => all_of(checkouts::check_all(&program()?)),
            Self::Agents => {
                let program = program()?;
                all_of([newest::conformance(&program, size), newest::findings(size)])
            }
            Self::Clouds => {
                let program = program()?;
                all_of(clouds::check_models(&program)?.into_iter().chain([clouds::hunt_sound_agents(size)]))
            }
            Self::Survey => args.survey.complete(),
            Self::KnownBugs => args.survey.replay(),
            Self::Storage => storage_tools(),
            Self::Variants => all_of(variants::check_all(&program()?, size)?),
            Self::Signatures => {
                if size.is_whole() {
                    signatures::generate(&program()?)?;
                }
                signatures::measure(&program()?, size)
            }
            Self::Agreement => all_of([newest::agreement(), newest::round_trips(&program()?)]),
            Self::Recordings => published_recordings(),
            Self::Servers => {
                let mut script = as_root(workspace_root().join("xtask/servers/run.sh"));
                run("servers", script.arg(program()?).arg(tools::own_root().join("servers")))
            }
            Self::Tickets => ticket_histories(size),
            Self::UserMode => user_mode_tests(),
            Self::Benches => {
                build_release()?;
                all_of(benches.iter().map(|bench| bench.run(args.write)))
            }
        }
    }
}

const QUORUM_PEERS: [(&str, &str); 6] = [
    ("corosync", "corosync"),
    ("corosync-qdevice", "corosync-qdevice"),
    ("corosync-qnetd", "corosync-qnetd"),
    ("ip", "iproute2"),
    ("nft", "nftables"),
    ("python3", "python3"),
];

fn quorum_scenarios(size: CampaignSize) -> anyhow::Result<()> {
    let mut script = as_root(format!("PROGRAMS={}", tools::build_for_tests(&[])?.display()));
    script
        .arg(workspace_root().join("suites/cluster/scripts/qnetd.py"))
        .args([size.choose("--scenarios=2000", "--scenarios=6"), "--jobs=12"]);
    // What corosync did does not depend on our code, so an interrupted or a later run goes on with it.
    std::fs::create_dir_all(tools::own_root())?;
    let records = tools::own_root().join("quorum.jsonl");
    eprintln!("Each scenario that has been played adds a line to {}.", records.display());
    run("quorum", script.arg("--records").arg(records))
}

fn long_tests() -> SharedBuild {
    SharedBuild::new([CiPart::Searches, CiPart::Lab, CiPart::Cluster, CiPart::Fabric])
}

fn run_long_tests() -> anyhow::Result<()> {
    let build = long_tests();
    build.compile("long: build")?;
    build.list_tests("long: list")?;
    let selection =
        ["--profile=long", "--ignore-default-filter", "--filterset=not default() and not binary(scenarios)"];
    run("long: tests", SharedBuild::nextest()?.args(selection))
}

fn matrix() -> SharedBuild {
    SharedBuild::new([CiPart::Searches, CiPart::Lab, CiPart::Cluster, CiPart::Fabric])
}

/// Runs all tests in full, in the two builds that CI uses too.
fn run_matrix() -> anyhow::Result<()> {
    // CI always draws the same cases for the property tests, so new ones are only tried here.
    let seed = UNIX_EPOCH.elapsed()?.as_secs().to_string();
    let run_in_full = |name: &str, tests: &mut Command| {
        tests.env("FENCELAB_CAMPAIGN", "1").env("PROPTEST_RNG_SEED", &seed);
        run(&format!("matrix: {name} with PROPTEST_RNG_SEED={seed}"), tests)
    };

    let mut quick_tests = linting(cargo());
    quick_tests.args(["test", "--locked", "--no-fail-fast"]);
    // In full, this test needs the newest agents. It is the campaign `agreement`.
    quick_tests.args(["--", "--skip=every_device_is_recorded_verified_made_again"]);
    let quick = run_in_full("quick tests", &mut quick_tests);

    let build = matrix();
    build.compile("matrix: build")?;
    build.list_tests("matrix: list")?;
    let selection = ["--profile=campaign", "--run-ignored=all"];
    all_of([quick, run_in_full("other tests", SharedBuild::nextest()?.args(selection))])
}

/// Runs the tests of the guests that CI leaves out, one at a time, because guests take every processor that they get.
fn user_mode_tests() -> anyhow::Result<()> {
    let mut test = cargo();
    test.args([
        "test",
        "--locked",
        OPTIMIZED,
        "--package=fencelab-guest",
        "--features=user-mode-linux",
        "--test=fabric",
    ]);
    run("user-mode", test.args(["--", "--test-threads=1", "user_mode"]))
}

const STORAGE_PEERS: [(&str, &str); 5] = [
    ("losetup", "mount"),
    ("qemu-system-x86_64", "qemu-system-x86"),
    ("sbd", "sbd"),
    ("setpriv", "util-linux"),
    ("xz", "xz-utils"),
];

fn storage_tools() -> anyhow::Result<()> {
    all_of(["sbd", "reservations"].map(|name| run(name, &mut cargo_test(name))))
}

/// Builds the programs with the features and the profile of `cargo install`.
fn build_release() -> anyhow::Result<()> {
    run("release build", cargo().args(["build", "--release", "--locked"]))
}

/// Builds the program as users install it, and returns its path.
fn release_program() -> anyhow::Result<PathBuf> {
    build_release()?;
    Ok(tools::target().join("release/fencelab"))
}

/// Builds the program with optimization, and returns its path.
fn program() -> anyhow::Result<PathBuf> {
    Ok(tools::build_for_tests(&[])?.join("fencelab"))
}

const HUNTS: &[&str] = &[
    "hunt builtin --cases 2000000",
    "stack search --scenarios 200000",
    "stack search quorum --scenarios 200000",
    "stack search tickets --scenarios 200000",
];

fn hunts() -> anyhow::Result<()> {
    let program = release_program()?;
    all_of(
        HUNTS.iter().map(|hunt| {
            run(hunt, Command::new(&program).args(hunt.split(' ')).current_dir(workspace_root()))
        }),
    )
}

fn both_clocks(size: CampaignSize) -> anyhow::Result<()> {
    let mut test = cargo_test("peers");
    test.args(["--", "--nocapture", "under_both_clocks"]);
    if !size.is_whole() {
        return run("clocks", &mut test);
    }

    let mut findings = cargo_test("peers");
    findings.args(["--", "--ignored", "shows_its_finding_in_real_time"]);
    all_of([run("clocks", test.env("FENCELAB_CAMPAIGN", "1")), run("clocks: findings", &mut findings)])
}

fn published_recordings() -> anyhow::Result<()> {
    let Some(folder) = std::env::var_os(RECORDINGS) else {
        bail!(
            "set {RECORDINGS} to the folder with the recordings that `checked` names (devices/verify/README.md)"
        );
    };
    let folder = std::path::absolute(folder)?;
    all_of(recordings::check_all(&program()?, &folder)?)
}

const TICKET_PEERS: [(&str, &str); 4] = [
    // This package makes the user hacluster, as which both daemons run.
    ("/usr/share/pacemaker/pacemaker.rng", "pacemaker-common"),
    ("boothd", "booth"),
    ("ip", "iproute2"),
    ("python3", "python3"),
];

/// The histories are divided, because a script may run for 10 minutes.
fn ticket_histories(size: CampaignSize) -> anyhow::Result<()> {
    tools::build_for_tests(&[])?;
    let (total, count) = size.choose((2100, 210), (12, 12));
    let seeds = (0..total).step_by(count);
    all_of(seeds.map(|seed| stack::script("ticket-histories", &format!("--seed {seed} --count {count}"))))
}

/// Takes every result, and fails with all errors among them.
pub(super) fn all_of(results: impl IntoIterator<Item = anyhow::Result<()>>) -> anyhow::Result<()> {
    let errors: Vec<String> =
        results.into_iter().filter_map(Result::err).map(|error| format!("{error:#}")).collect();
    if errors.is_empty() {
        return Ok(());
    }
    bail!("{}", errors.join("\n"))
}
