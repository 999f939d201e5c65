//! Runs the steps of a task. Each step is a named child process that must succeed.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::{Command, ExitStatus};
use std::thread;
use std::time::Instant;

use anyhow::{Context, anyhow, bail};

/// Returns the root of the workspace, which is two folders above this crate.
pub(crate) fn workspace_root() -> PathBuf {
    let mut root = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
    root.pop();
    root.pop();
    root
}

/// Returns a command for the cargo that started us, so that a pinned toolchain stays pinned.
pub(crate) fn cargo() -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.current_dir(workspace_root());
    command
}

/// The option of cargo that optimizes the crates in which searches spend their time.
pub(crate) const OPTIMIZED: &str = "--config=.cargo/optimized.toml";

/// Returns the command that runs the test programs of this name, in the optimized build.
pub(crate) fn cargo_test(name: &str) -> Command {
    let mut command = cargo();
    command.args(["test", "--locked", OPTIMIZED, &format!("--test={name}")]);
    command
}

/// Makes cargo compile our crates with `xtask/rustc.sh`. All steps that share a build must do so.
pub(crate) fn linting(mut cargo: Command) -> Command {
    cargo.env("RUSTC_WORKSPACE_WRAPPER", workspace_root().join("xtask/rustc.sh"));
    cargo
}

/// Returns a command that runs a script with a generous limit, as a guard against hangs.
pub(crate) fn guarded(program: impl AsRef<std::ffi::OsStr>) -> Command {
    let mut command = Command::new("timeout");
    command.args(["--foreground", "--verbose", "--kill-after=30s", "30m"]).arg(program);
    command
}

/// Runs `command`, shows how long it took, and fails if it failed.
///
/// # Errors
/// When the program can't be started or exits with anything but 0.
pub(crate) fn run(name: &str, command: &mut Command) -> anyhow::Result<()> {
    eprintln!("=== {name}");
    remove_cargo_variables(command);
    // In a job of GitHub, fencelab would print annotations, which show planted bugs as errors.
    command.env_remove("GITHUB_ACTIONS");
    let started = Instant::now();
    let own_path = command.get_envs().find(|(name, _)| *name == "PATH").and_then(|(_, value)| value);
    let path = path_with_sbin(own_path.map(OsString::from).or_else(|| std::env::var_os("PATH")));
    let status = command
        .env("PATH", path)
        .status()
        .with_context(|| format!("{name}: can't start {:?}", command.get_program()))?;
    report(name, status, started)
}

/// Keeps cargo's variables for this crate from a child. Some build scripts would run again because of them,
/// and all that depends on those would be built twice: here, and when somebody calls cargo by hand.
fn remove_cargo_variables(command: &mut Command) {
    for (variable, _) in std::env::vars_os() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|own| variable.to_string_lossy().starts_with(own)) {
            command.env_remove(variable);
        }
    }
}

/// Extends a search path by the folders in which distributions put fence agents and SNMP daemons.
fn path_with_sbin(path: Option<OsString>) -> OsString {
    let path = path.unwrap_or_default();
    let folders = std::env::split_paths(&path).chain(["/usr/sbin", "/sbin"].map(PathBuf::from));
    std::env::join_paths(folders).unwrap_or(path)
}

fn report(name: &str, status: ExitStatus, started: Instant) -> anyhow::Result<()> {
    let seconds = started.elapsed().as_secs();
    if status.success() {
        eprintln!("=== {name}: ok, {seconds} s");
        return Ok(());
    }
    bail!("{name} failed after {seconds} s with {status}")
}

/// Runs a command, and returns its standard output.
///
/// # Errors
/// When it can't be started or fails.
pub(crate) fn output(command: &mut Command) -> anyhow::Result<Vec<u8>> {
    remove_cargo_variables(command);
    let output = command.output().with_context(|| format!("cannot start {:?}", command.get_program()))?;
    if !output.status.success() {
        bail!("{command:?} failed: {}", String::from_utf8_lossy(&output.stderr));
    }
    Ok(output.stdout)
}

/// Runs all functions in parallel.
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
        // All threads are joined before the first error is returned.
        ended.collect::<Vec<_>>().into_iter().collect()
    })
}
