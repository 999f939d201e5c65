//! The part `signatures` of a campaign, which teaches `fencelab check` what the errors of agents mean.

use std::path::Path;
use std::process::Command;

use crate::campaign_size::CampaignSize;
use crate::step::{run, workspace_root};
use crate::{newest, tools};

/// Writes the table from the newest agents.
pub(crate) fn generate(program: &Path) -> anyhow::Result<()> {
    let version = std::fs::read_to_string(newest::folder().join("version"))?;
    run("generate signatures", &mut script("generate", program, &newest::folder(), version.trim()))
}

/// Measures a program that was built with that table on the installed agents.
pub(crate) fn measure(program: &Path, size: CampaignSize) -> anyhow::Result<()> {
    let mut measure = script("measure", program, Path::new("/usr/sbin"), "installed");
    run("measure signatures", measure.args(size.sample_arguments("--sample=20")))
}

fn script(job: &str, program: &Path, agents: &Path, release: &str) -> Command {
    let mut script = Command::new(workspace_root().join("xtask/signatures/main.py"));
    script.arg(job).arg(program).arg(agents).arg(tools::target().join("signatures").join(release));
    script.env("PYTHONDONTWRITEBYTECODE", "1");
    script
}
