//! Installs Debian's packages.

use std::process::Command;
use std::sync::{Mutex, PoisonError};

use anyhow::bail;

use crate::peers::{as_root, find};
use crate::step::run;

/// Installs these packages.
///
/// # Errors
/// When apt-get is missing or fails.
pub(crate) fn install(packages: &[&str]) -> anyhow::Result<()> {
    // Steps that run at the same time take turns, and only the first one fetches the lists.
    static HAS_LISTS: Mutex<bool> = Mutex::new(false);
    if packages.is_empty() {
        return Ok(());
    }
    if find("apt-get").is_none() {
        bail!(
            "the packages {} are missing and there is no apt-get; install them by hand",
            packages.join(", ")
        );
    }
    let mut has_lists = HAS_LISTS.lock().unwrap_or_else(PoisonError::into_inner);
    if !*has_lists {
        run("apt-get update", apt_get().arg("update"))?;
        *has_lists = true;
    }
    run("apt-get install", apt_get().args(["install", "-y", "--no-install-recommends"]).args(packages))
}

/// Installs the packages of those programs that are missing. Each pair is a program and its package.
///
/// # Errors
/// When apt-get is missing or fails.
pub(crate) fn install_programs(programs: &[(&str, &str)]) -> anyhow::Result<()> {
    let missing = programs.iter().filter(|(program, _)| find(program).is_none());
    install(&missing.map(|(_, package)| *package).collect::<Vec<_>>())
}

/// Returns apt-get without questions, and through sudo where we are not root.
fn apt_get() -> Command {
    let mut command = as_root("env");
    // Another installation, such as the automatic updates of a fresh machine, may hold the lock.
    command.args(["DEBIAN_FRONTEND=noninteractive", "apt-get", "-q", "-o", "DPkg::Lock::Timeout=600"]);
    command
}
