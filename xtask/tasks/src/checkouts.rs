//! The part `checkouts` of a campaign: tests source trees of fence-agents, as their developers would.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::needs::{Prerequisites, ToolDownload};
use crate::step::{run, workspace_root};
use crate::{peers, tools};

/// The variable that names source trees, separated by colons. Without it, that of Debian is used.
const TREES: &str = "FENCELAB_TREES";

/// Debian's source of fence-agents. It is GPL, so it is fetched and never committed.
const DEBIAN_SOURCE: ToolDownload = ToolDownload {
    name: "from Debian: the source of fence-agents",
    is_there: || debian_tree().join("configure.ac").exists(),
    fetch: || {
        let archive = peers::source("fence-agents", &tools::own_root().join("fence-agents"))?;
        std::fs::create_dir_all(debian_tree())?;
        let mut tar = Command::new("tar");
        tar.args(["--strip-components=1", "-xf"]).arg(archive).current_dir(debian_tree());
        run("checkouts: unpack", &mut tar)
    },
};

fn debian_tree() -> PathBuf {
    tools::own_root().join("fence-agents/tree")
}

pub(crate) fn needs() -> Prerequisites {
    let programs = [peers::LAB, &[("git", "git")]].concat();
    let downloads = if std::env::var_os(TREES).is_some() { Vec::new() } else { vec![&DEBIAN_SOURCE] };
    Prerequisites { programs, downloads, ..Prerequisites::default() }
}

/// Checks each tree, and returns the results.
pub(crate) fn check_all(program: &Path) -> Vec<anyhow::Result<()>> {
    let trees = match std::env::var_os(TREES) {
        Some(named) => std::env::split_paths(&named).collect(),
        None => vec![debian_tree()],
    };
    trees.iter().map(|tree| check(program, tree)).collect()
}

fn check(program: &Path, tree: &Path) -> anyhow::Result<()> {
    let mut script = Command::new(workspace_root().join("xtask/checkout.sh"));
    run(&format!("checkout {}", tree.display()), script.arg(program).arg(tree))
}
