//! The part `signatures` of a campaign, which teaches `fencelab check` what the errors of agents mean.

use std::path::Path;
use std::process::Command;

use crate::step::{run, workspace_root};
use crate::{newest, tools};

/// Writes the table from the newest agents.
pub(crate) fn generate(program: &Path) -> anyhow::Result<()> {
    let version = std::fs::read_to_string(newest::folder().join("version"))?;
    step("generate", program, &newest::folder(), version.trim())
}

/// Measures a program that was built with that table on the installed agents.
pub(crate) fn measure(program: &Path) -> anyhow::Result<()> {
    step("measure", program, Path::new("/usr/sbin"), "installed")
}

fn step(name: &str, program: &Path, agents: &Path, release: &str) -> anyhow::Result<()> {
    let mut script = Command::new(workspace_root().join("xtask/signatures/main.py"));
    script.arg(name).arg(program).arg(agents).arg(tools::target().join("signatures").join(release));
    run(&format!("{name} signatures"), script.env("PYTHONDONTWRITEBYTECODE", "1"))
}
