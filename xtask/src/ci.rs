//! The steps of `cargo xtask ci`.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Command;
use std::thread;

use anyhow::{anyhow, bail};

use self::Work::{InOrder, SideBySide, Step};
use crate::step::{cargo, linting, run, workspace_root};
use crate::{judges, package, peers, stack, tools};

/// A step with its name, or several of them.
enum Work {
    Step(&'static str, fn(&str) -> anyhow::Result<()>),
    InOrder(&'static [Work]),
    SideBySide(&'static [Work]),
}

/// What is built and tested.
const FEATURES: [&str; 2] =
    ["--features", "fencelab/verbs,fencelab/corosync,fencelab/old-tls,fencelab/labgrid"];

const DOCTESTS: [&str; 4] = ["test", "--workspace", "--doc", "--locked"];

/// Work that waits for the network or for timeouts stands beside work that computes.
const ALL: Work = InOrder(&[
    SideBySide(&[
        Step("fmt", |name| run(name, cargo().args(["fmt", "--all", "--check"]))),
        Step("libraries", |_| peers::install_libraries()),
        Step("deny", |name| {
            // Advisories live in a database on the network and change without a commit: not a gate.
            run(name, tools::command(&tools::DENY)?.args(["check", "bans", "licenses", "sources"]))
        }),
    ]),
    SideBySide(&[
        Step("programs and clippy", build),
        InOrder(&[
            Step("peers", |_| peers::install()),
            Step("scripts", |_| package::check_scripts()),
            Step("tools", install_tools),
        ]),
    ]),
    SideBySide(&[
        Step("packages", |_| package::try_out()),
        Step("kdump", stack::kdump),
        Step("pacemaker", stack::pacemaker),
        Step("judges", judges::judge),
        Step("doctests", |name| {
            // With other features cargo would build our crates a second time.
            run(name, linting(cargo()).args(DOCTESTS).args(FEATURES))
        }),
    ]),
    Step("tests", list_tests),
    SideBySide(&[Step("docs", document), InOrder(&[Step("tests", run_tests), CLUSTERS])]),
]);

/// The scripts in `suites/cluster`.
const CLUSTERS: Work = SideBySide(&[
    Step("configuration", |name| stack::script(name, &[""])),
    Step("ocf", |name| stack::script(name, &[""])),
    Step("quorum", |name| {
        stack::script(
            name,
            &["by_command by_http master_wins downscale", "our_arbiter their_arbiter their_lms"],
        )
    }),
    Step("resources", |name| stack::script(name, &["bird frr dns", "samba"])),
    Step("tickets", |name| {
        stack::script(
            name,
            &["obb failover", "bob failover", "obo their_client", "ooo reconnection", "ooo manual"],
        )
    }),
]);

/// Builds and lints everything. Tests of one crate start the programs of another, which cargo builds only when asked.
fn build(name: &str) -> anyhow::Result<()> {
    // `--all-targets` would build programs that have no tests a second time, as benches.
    let targets = ["--bins", "--tests", "--examples", "--bench", "*"];
    run(name, linting(cargo()).args(["build", "--workspace", "--locked"]).args(targets).args(FEATURES))
}

/// Later steps would install these by themselves, with one processor idle.
fn install_tools(_: &str) -> anyhow::Result<()> {
    package::install_tools()?;
    judges::install()?;
    peers::cpgbench()?;
    peers::fence_virtd()?;
    peers::labgrid()?;
    stack::install()?;
    stack::crash_packages()?;
    tools::command(&tools::NEXTEST).map(drop)
}

/// Returns the file that lists the programs of the tests. With it, nextest does not wait for the lock of cargo, which `docs` holds.
fn test_list() -> PathBuf {
    tools::own_root().join("tests.json")
}

fn list_tests(name: &str) -> anyhow::Result<()> {
    let mut nextest = linting(tools::command(&tools::NEXTEST)?);
    nextest.args(["nextest", "list", "--workspace", "--locked"]).args(FEATURES);
    nextest.args(["--list-type", "binaries-only", "--message-format", "json"]);
    fs::create_dir_all(tools::own_root())?;
    run(name, nextest.stdout(File::create(test_list())?))
}

fn run_tests(name: &str) -> anyhow::Result<()> {
    let mut nextest = Command::new(workspace_root().join("xtask/short-tables.sh"));
    nextest.arg(tools::command(&tools::NEXTEST)?.get_program()).current_dir(workspace_root());
    nextest.args(["nextest", "run", "--binaries-metadata"]).arg(test_list());
    // Agents of the field sleep for most of their time: with one test a processor, the machine would do so, too.
    let threads = thread::available_parallelism().map_or(2, usize::from) * 3;
    nextest.args(["--test-threads", &threads.to_string()]);
    // Real corosync is measured beside its own bench.
    nextest.env("FENCELAB_CPGBENCH", peers::cpgbench()?);
    nextest.env("FENCELAB_FENCE_VIRTD", peers::fence_virtd()?);
    nextest.env("FENCELAB_LABGRID", peers::labgrid()?);
    nextest.env("SNMPCONFPATH", workspace_root().join("xtask/net-snmp"));
    run(name, &mut nextest)
}

/// Builds the documentation of the libraries, only while a processor has nothing else to do.
fn document(name: &str) -> anyhow::Result<()> {
    let mut idle = linting(Command::new("chrt"));
    idle.args(["--idle", "0"]).arg(cargo().get_program()).current_dir(workspace_root());
    run(name, idle.args(DOCTESTS).args(FEATURES).env("RUSTDOC", workspace_root().join("xtask/rustdoc.sh")))
}

impl Work {
    fn names(&self) -> Vec<&'static str> {
        match self {
            Step(name, _) => vec![name],
            InOrder(all) | SideBySide(all) => all.iter().flat_map(Self::names).collect(),
        }
    }

    /// Runs the steps whose name fits.
    fn run(&self, fits: &(impl Fn(&str) -> bool + Sync)) -> anyhow::Result<()> {
        match self {
            Step(name, step) if fits(name) => step(name),
            Step(..) => Ok(()),
            InOrder(all) => all.iter().try_for_each(|work| work.run(fits)),
            SideBySide(all) => side_by_side(all.iter().map(|work| || work.run(fits))),
        }
    }
}

/// Runs every step, or the one that is called `only`, or those whose name contains it.
///
/// # Errors
/// At the first step that fails, or when `only` names none.
pub(crate) fn run_steps(only: Option<&str>) -> anyhow::Result<()> {
    let names = BTreeSet::from_iter(ALL.names());
    let is_name = only.is_some_and(|word| names.contains(word));
    let fits = |name: &str| only.is_none_or(|word| if is_name { name == word } else { name.contains(word) });
    if !names.iter().any(|name| fits(name)) {
        bail!(
            "no step is called {:?}; there are {}",
            only.unwrap_or_default(),
            Vec::from_iter(names).join(", ")
        );
    }
    ALL.run(&fits)
}

/// Does all of it at the same time.
///
/// # Errors
/// When one has failed, after the others are done.
pub(crate) fn side_by_side<F: FnOnce() -> anyhow::Result<()> + Send>(
    all: impl Iterator<Item = F>,
) -> anyhow::Result<()> {
    thread::scope(|scope| {
        let running: Vec<_> = all.map(|one| scope.spawn(one)).collect();
        let ended =
            running.into_iter().map(|one| one.join().unwrap_or_else(|_| Err(anyhow!("it has panicked"))));
        // Each is waited for before the first error counts.
        ended.collect::<Vec<_>>().into_iter().collect()
    })
}
