//! The steps of `cargo xtask ci`, in the order in which they fail fastest.

use std::thread;

use anyhow::{anyhow, bail};

use crate::step::{cargo, run, workspace_root};
use crate::{judges, package, peers, stack, tools};

type Step = (&'static str, fn(&str) -> anyhow::Result<()>);

/// What is built and tested.
const FEATURES: [&str; 2] =
    ["--features", "fencelab/verbs,fencelab/corosync,fencelab/old-tls,fencelab/labgrid"];

/// Those of a row run side by side: one waits for the network while the other computes.
const STEPS: &[&[Step]] = &[
    &[("fmt", |name| run(name, cargo().args(["fmt", "--all", "--check"])))],
    &[
        ("peers", |_| {
            peers::install()?;
            peers::install_for_verbs()?;
            peers::install_for_corosync()?;
            peers::install_for_old_tls()
        }),
        // Without features, which also shows that the workspace needs no C library.
        ("docs", |name| {
            run(
                name,
                cargo()
                    .args(["doc", "--workspace", "--no-deps", "--locked"])
                    .env("RUSTDOCFLAGS", "-D warnings"),
            )
        }),
    ],
    &[
        ("clippy", |name| {
            let clippy = ["clippy", "--workspace", "--all-targets", "--locked"];
            run(name, cargo().args(clippy).args(FEATURES).args(["--", "-D", "warnings"]))
        }),
        ("scripts", |_| package::check_scripts()),
        ("deny", |name| {
            // Advisories live in a database on the network and change without a commit: not a gate.
            run(name, tools::command(&tools::DENY)?.args(["check", "bans", "licenses", "sources"]))
        }),
    ],
    &[
        ("programs", |name| {
            // Tests of one crate start the programs of another, which cargo builds only when asked. With the tests, for what
            // those depend on would make cargo build all of it a second time.
            let build = ["build", "--workspace", "--bins", "--tests", "--locked"];
            run(name, cargo().args(build).args(FEATURES))
        }),
        // Later steps would install these by themselves, with one processor idle.
        ("tools", |_| {
            package::install_tools()?;
            judges::install()?;
            peers::cpgbench()?;
            peers::fence_virtd()?;
            peers::labgrid()?;
            stack::install()?;
            stack::crash_packages()?;
            tools::command(&tools::NEXTEST).map(drop)
        }),
    ],
    &[("tests", |name| {
        let nextest = ["nextest", "run", "--workspace", "--locked"];
        let mut command = tools::command(&tools::NEXTEST)?;
        // Real corosync is measured beside its own bench.
        command.args(nextest).args(FEATURES).env("FENCELAB_CPGBENCH", peers::cpgbench()?);
        // Agents of the field sleep for most of their time: with one test a processor, the machine would do so, too.
        let threads = std::thread::available_parallelism().map_or(2, usize::from) * 3;
        command.args(["--test-threads", &threads.to_string()]);
        command.env("FENCELAB_FENCE_VIRTD", peers::fence_virtd()?);
        command.env("FENCELAB_LABGRID", peers::labgrid()?);
        command.env("SNMPCONFPATH", workspace_root().join("xtask/net-snmp"));
        run(name, &mut command)
    })],
    &[
        ("packages", |_| package::try_out()),
        ("kdump", stack::kdump),
        ("pacemaker", stack::pacemaker),
        ("judges", judges::judge),
        ("doctests", |name| {
            // With other features cargo would build our crates a second time.
            run(name, cargo().args(["test", "--workspace", "--doc", "--locked"]).args(FEATURES))
        }),
    ],
    &[
        ("configuration", |name| stack::script(name, &[""])),
        ("ocf", |name| stack::script(name, &[""])),
        ("quorum", |name| {
            stack::script(
                name,
                &["by_command by_http master_wins downscale", "our_arbiter their_arbiter their_lms"],
            )
        }),
        ("resources", |name| stack::script(name, &["bird frr dns", "samba"])),
        ("tickets", |name| {
            stack::script(
                name,
                &["obb failover", "bob failover", "obo their_client", "ooo reconnection", "ooo manual"],
            )
        }),
    ],
];

/// Runs every step, or the one that is called `only`, or those whose name contains it.
///
/// # Errors
/// At the first step that fails, or when `only` names none.
pub(crate) fn run_steps(only: Option<&str>) -> anyhow::Result<()> {
    let is_name = only.is_some_and(|word| STEPS.iter().copied().flatten().any(|(name, _)| *name == word));
    let fits = |name: &str| only.is_none_or(|word| if is_name { name == word } else { name.contains(word) });
    if !STEPS.iter().copied().flatten().any(|(name, _)| fits(name)) {
        let names: Vec<&str> = STEPS.iter().copied().flatten().map(|(name, _)| *name).collect();
        bail!("no step is called {:?}; there are {}", only.unwrap_or_default(), names.join(", "));
    }
    for row in STEPS {
        side_by_side(row.iter().filter(|(name, _)| fits(name)).map(|(name, step)| || step(name)))?;
    }
    Ok(())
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
