//! Checks of the source: formatting, lints, documentation and dependencies.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use anyhow::ensure;

use crate::apt::AptPackage;
use crate::python::LINTERS;
use crate::step::{cargo, linting, output, run, workspace_root};
use crate::tools;

/// The linters that Debian has.
pub(crate) const PACKAGES: &[AptPackage] = &[("git", "git"), ("shellcheck", "shellcheck")];

/// Build scripts compile these libraries, so they are in no target of cargo.
const PRELOADED: [&str; 4] = [
    "suites/exec/preload/home.rs",
    "suites/exec/preload/observe.rs",
    "suites/exec/preload/redirect.rs",
    "suites/drill/preload/sbd.rs",
];
const EDITION: &str = "--edition=2024";

pub(crate) fn format(name: &str) -> anyhow::Result<()> {
    run(name, cargo().args(["fmt", "--all", "--check"]))?;
    run(
        name,
        Command::new("rustfmt").current_dir(workspace_root()).args(["--check", EDITION]).args(PRELOADED),
    )
}

/// Lints the code without features, in the build that `cargo test` uses. The step `build` lints the rest.
pub(crate) fn clippy(name: &str) -> anyhow::Result<()> {
    run(name, linting(cargo()).args(["test", "--locked", "--no-run", "--quiet"]))?;

    for library in PRELOADED {
        let mut clippy = Command::new("clippy-driver");
        clippy.current_dir(workspace_root()).args([library, EDITION, "--crate-type=lib", "--emit=metadata"]);
        clippy.args(["-Dwarnings", "-Dclippy::undocumented_unsafe_blocks"]);
        run(name, clippy.arg("--out-dir").arg(tools::own_root()))?;
    }
    Ok(())
}

/// Checks that `cargo run` and `cargo test` use the same libraries. Small changes of a profile or of a
/// dependency can make cargo build most crates twice.
pub(crate) fn demo_reuses_the_build() -> anyhow::Result<()> {
    let for_tests = built_files(&["test", "--no-run"])?;
    let for_demo = built_files(&["build", "--bin=fencelab"])?;
    let built_twice: Vec<_> = for_demo.difference(&for_tests).collect();

    ensure!(!for_demo.is_empty(), "cargo has named no file that it builds");
    ensure!(
        built_twice.is_empty(),
        "`cargo test` does not reuse these files of `cargo run`: {built_twice:#?}"
    );
    Ok(())
}

/// Runs cargo, and returns one file for each crate that the command needs.
fn built_files(arguments: &[&str]) -> anyhow::Result<BTreeSet<String>> {
    let messages = output(linting(cargo()).args(arguments).args(["--locked", "--message-format=json"]))?;

    let mut files = BTreeSet::new();
    for message in serde_json::Deserializer::from_slice(&messages).into_iter::<serde_json::Value>() {
        files.extend(message?["filenames"][0].as_str().map(str::to_owned));
    }
    Ok(files)
}

/// Checks licences, sources and duplicate versions. Advisories change without a commit, so they must not fail one.
pub(crate) fn dependencies(name: &str) -> anyhow::Result<()> {
    run(name, tools::DENY.command()?.args(["check", "bans", "licenses", "sources"]))
}

/// Builds the documentation of the libraries, only while a processor has nothing else to do.
pub(crate) fn documentation(name: &str, build_options: &[&str]) -> anyhow::Result<()> {
    let mut idle = linting(Command::new("chrt"));
    idle.args(["--idle", "0"]).arg(cargo().get_program()).current_dir(workspace_root());
    idle.args(["test", "--workspace", "--doc", "--no-fail-fast"]).args(build_options);
    run(name, idle.env("RUSTDOC", workspace_root().join("xtask/rustdoc.sh")))
}

/// Checks our shell scripts, and the style and the types of our Python sources.
pub(crate) fn scripts() -> anyhow::Result<()> {
    let mut shellcheck = Command::new("shellcheck");
    shellcheck.args(["--severity=warning", "--external-sources", "--source-path=SCRIPTDIR"]);
    run("scripts: shellcheck", shellcheck.current_dir(workspace_root()).args(shell_scripts()?))?;
    let configuration = "--config=python/pyproject.toml";
    let mut ruff = LINTERS.command("ruff");
    ruff.current_dir(workspace_root()).args([
        "check",
        configuration,
        "python",
        "suites/exec/src/checkout",
        "suites/exec/src/library",
        "suites/exec/src/lines",
        "suites/exec/src/flaws",
        "suites/exec/src/stubs",
        "suites/exec/src/testability",
        "suites/exec/src/warm",
        "benches/compare/src",
        "docs/examples/fence_strip",
        "packaging/ci",
        "suites/reproduce/src/parts",
        "lab/agents/tests/peers/clients/power",
        "lab/agents/tests/peers/replay_command/observing",
        "suites/cluster/scripts",
        "suites/drill/scripts",
        "benches/compare/drill.py",
        "stack/cluster/cib/agents.py",
        "xtask/book",
        "xtask/history.py",
        "xtask/provision.py",
        "xtask/servers",
        "xtask/signatures",
        "xtask/round-trips.py",
        "xtask/slips.py",
        "suites/agents/tests/models",
        "suites/agents/tests/sound",
    ]);
    ruff.args(sound_agents()?);
    run("scripts: ruff", &mut ruff)?;
    oldest_python()?;
    // Scripts in different folders may have the same name, so each group is checked by itself.
    for sources in [
        "suites/exec/src/library/probe.py suites/exec/src/testability",
        "python/fencelab packaging/ci benches/compare/src/static_server.py",
        "--python-version=3.11 suites/drill/scripts/oracle.py suites/drill/scripts/readers.py benches/compare/drill.py",
        "suites/reproduce/src/parts",
        "suites/exec/src/warm/plan.py suites/exec/src/warm/shortcuts.py suites/exec/src/warm/server.py \
         suites/exec/src/lines/follow.py",
        "suites/exec/src/lines/instrument.py suites/exec/src/checkout suites/exec/src/flaws suites/exec/src/stubs",
        "--python-version=3.11 xtask/history.py xtask/slips.py xtask/round-trips.py",
        "stack/cluster/cib/agents.py suites/cluster/scripts/check.py suites/cluster/scripts/qnetd.py suites/drill/scripts/fencing",
        "--python-version=3.11 suites/cluster/scripts/ticket-histories",
        "--python-version=3.11 suites/drill/scripts/calls",
        "--python-version=3.11 xtask/signatures",
    ] {
        let mut mypy = LINTERS.command("mypy");
        mypy.current_dir(workspace_root()).arg("--config-file=python/pyproject.toml");
        run("scripts: mypy", mypy.args(sources.split(' ')))?;
    }
    // MkDocs has an environment of its own, and the libraries of the clouds are installed only for a campaign.
    let mut mypy = LINTERS.command("mypy");
    mypy.current_dir(workspace_root()).args(["--config-file=python/pyproject.toml", "--scripts-are-modules"]);
    mypy.args([
        "--python-version=3.11",
        "--ignore-missing-imports",
        "docs/examples/fence_strip",
        "suites/agents/tests/models",
        "suites/agents/tests/sound",
        "xtask/book",
        "xtask/servers",
    ]);
    run("scripts: mypy", mypy.args(sound_agents()?))
}

/// Checks that what runs in the user's Python needs no more than 3.6, which RHEL 8 and SLES 15 have.
fn oldest_python() -> anyhow::Result<()> {
    let mut vermin = LINTERS.command("vermin");
    vermin.current_dir(workspace_root());
    vermin.args(["--target=3.6-", "--eval-annotations", "--violations", "--no-tips"]);
    vermin.args([
        "docs/examples",
        "suites/reproduce/src/parts",
        "packaging/ci",
        "python/fencelab",
        "suites/exec/src",
    ]);
    run("scripts: vermin", &mut vermin)
}

/// Returns the sound agents, which the linters do not find by themselves because their names have no extension.
fn sound_agents() -> anyhow::Result<Vec<String>> {
    let mut git = Command::new("git");
    let files =
        output(git.current_dir(workspace_root()).args(["ls-files", "suites/agents/tests/sound/fence_*"]))?;
    Ok(String::from_utf8(files)?.lines().map(str::to_owned).collect())
}

/// Returns the shell scripts that git tracks.
fn shell_scripts() -> anyhow::Result<Vec<String>> {
    let files = output(Command::new("git").current_dir(workspace_root()).args(["ls-files", "-z"]))?;
    let files = String::from_utf8(files)?;
    let is_script = |file: &&str| {
        let start = fs::read(workspace_root().join(file)).unwrap_or_default();
        let first = String::from_utf8_lossy(start.split(|byte| *byte == b'\n').next().unwrap_or_default());
        first.starts_with("#!") && first.ends_with("sh")
    };
    Ok(files.split('\0').filter(is_script).map(str::to_owned).collect())
}
