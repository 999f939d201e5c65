//! The part `platforms` of a campaign, which `xtask/platforms/run.sh` carries out.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context;

use crate::campaign_size::CampaignSize;
use crate::host::as_root;
use crate::needs::Prerequisites;
use crate::step::{cargo, output, run, workspace_root};
use crate::tools;

/// The variable that names the folder in which the systems are kept between runs.
const ROOTS: &str = "FENCELAB_ROOTS";
/// The variable that names the systems to run, with blanks between them. Without it, all run.
const SYSTEMS: &str = "FENCELAB_SYSTEMS";

pub(crate) fn needs() -> Prerequisites {
    Prerequisites { programs: vec![("debootstrap", "debootstrap"), ("jq", "jq")], ..Prerequisites::default() }
}

/// Runs the agents on each system.
pub(crate) fn compare(program: &Path, size: CampaignSize) -> anyhow::Result<()> {
    // The build in Debian 11 uses this machine's toolchain and crates.
    run("platforms: crates", cargo().args(["fetch", "--locked"]))?;
    let sysroot = String::from_utf8(output(Command::new("rustc").args(["--print", "sysroot"]))?)?;
    let cargo_home = std::env::var("CARGO_HOME").context("start this task by `cargo xtask`")?;
    let roots = std::env::var_os(ROOTS).map_or_else(|| tools::own_root().join("roots"), PathBuf::from);

    // sudo would replace the path that leads to micromamba.
    let mut script = as_root(format!("PATH={}:/usr/sbin:/sbin", std::env::var("PATH")?));
    script.arg(format!("RUST_SYSROOT={}", sysroot.trim())).arg(format!("CARGO_HOME={cargo_home}"));
    script.arg(workspace_root().join("xtask/platforms/run.sh")).arg(program).arg(roots);
    let systems = std::env::var(SYSTEMS).unwrap_or_else(|_| size.choose("", "python-3.6").to_owned());
    run("platforms", script.args(systems.split_whitespace()))
}
