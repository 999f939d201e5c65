//! The campaign `comparisons`, whose parts `history` and `slips` measure what `--against` catches and what it costs.

use std::path::Path;
use std::process::Command;

use anyhow::Context;

use crate::campaign_size::CampaignSize;
use crate::needs::Prerequisites;
use crate::python::{self, GET_SDKS, SDKS};
use crate::step::{run, workspace_root};
use crate::{peers, tools};

/// The variable that names a clone of ClusterLabs/fence-agents.
pub(crate) const UPSTREAM: &str = "FENCELAB_UPSTREAM";

pub(crate) fn history_needs() -> Prerequisites {
    let programs = [peers::LAB, python::PACKAGES, &[("git", "git")]].concat();
    Prerequisites { programs, downloads: vec![&GET_SDKS], ..Prerequisites::default() }
}

pub(crate) fn history(program: &Path, size: CampaignSize) -> anyhow::Result<()> {
    let clone = std::env::var_os(UPSTREAM)
        .with_context(|| format!("set {UPSTREAM} to a full clone of ClusterLabs/fence-agents"))?;
    let path = std::env::var_os("PATH").unwrap_or_default();
    let path = std::env::join_paths([SDKS.bin()].into_iter().chain(std::env::split_paths(&path)))?;
    let sample = size.sample_arguments("--only 626 revert-cdu");
    run("history", script("history", program).arg(clone).args(sample).env("PATH", path))
}

pub(crate) fn slips(program: &Path, size: CampaignSize) -> anyhow::Result<()> {
    run("slips", script("slips", program).args(size.sample_arguments("--count=3")))
}

fn script(name: &str, program: &Path) -> Command {
    let mut script = Command::new(workspace_root().join(format!("xtask/{name}.py")));
    script.arg("--results").arg(tools::target().join(name)).arg(program);
    script
}
