//! Checks of what is not written in Rust.

use std::fs;
use std::process::Command;

use super::tools;
use super::tree::output;
use crate::apt;
use crate::step::{run, workspace_root};

/// Checks our shell scripts, and the style and the types of our Python sources.
///
/// # Errors
/// When one of them has a fault.
pub(crate) fn check_scripts() -> anyhow::Result<()> {
    apt::install_programs(&[("shellcheck", "shellcheck")])?;
    let mut shellcheck = Command::new("shellcheck");
    shellcheck.args(["--severity=warning", "--external-sources", "--source-path=SCRIPTDIR"]);
    run("scripts: shellcheck", shellcheck.current_dir(workspace_root()).args(shell_scripts()?))?;
    let configuration = "--config=python/pyproject.toml";
    let mut ruff = tools::python("ruff")?;
    ruff.current_dir(workspace_root()).args([
        "check",
        configuration,
        "python",
        "suites/src/warm",
        "benches/src",
    ]);
    run("scripts: ruff", &mut ruff)?;
    let mut mypy = tools::python("mypy")?;
    mypy.current_dir(workspace_root()).args(["--config-file=python/pyproject.toml", "python/fencelab"]);
    run(
        "scripts: mypy",
        mypy.args(["suites/src/warm/plan.py", "suites/src/warm/server.py", "benches/src/static_server.py"]),
    )
}

/// The files that git has and a shell runs.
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
