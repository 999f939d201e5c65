//! Installs Debian's packages.

use std::path::Path;
use std::sync::Mutex;

use anyhow::bail;
use fencelab_base::sync::lock;

use crate::host::{as_root, find};
use crate::step::{run, workspace_root};

/// The name of a program or an absolute path, and the package that has it.
pub(crate) type AptPackage = (&'static str, &'static str);

/// Returns the names of the packages whose program or file is missing, each once.
pub(crate) fn missing(packages: &[AptPackage]) -> Vec<&'static str> {
    let is_there =
        |file: &str| if file.starts_with('/') { Path::new(file).exists() } else { find(file).is_some() };
    let mut names: Vec<_> =
        packages.iter().filter(|(file, _)| !is_there(file)).map(|(_, name)| *name).collect();
    names.sort_unstable();
    names.dedup();
    names
}

/// Installs the packages that are missing. None of their services is started or enabled.
///
/// # Errors
/// When apt-get is missing or fails, or a file is still missing afterwards.
pub(crate) fn install(packages: &[AptPackage]) -> anyhow::Result<()> {
    let names = missing(packages);
    if names.is_empty() {
        return Ok(());
    }
    if find("apt-get").is_none() {
        bail!("the packages {} are missing and there is no apt-get; install them by hand", names.join(", "));
    }
    update()?;
    {
        // Steps that run at the same time take turns.
        static TURN: Mutex<()> = Mutex::new(());
        let _turn = lock(&TURN);
        run("apt-get install", as_root(workspace_root().join("xtask/apt-install.sh")).args(names))?;
    }
    match packages.iter().find(|package| !missing(&[**package]).is_empty()) {
        Some((file, name)) => bail!("{file} is missing although the package {name} was installed"),
        None => Ok(()),
    }
}

/// Fetches the lists of packages, unless this run has done so.
///
/// # Errors
/// When apt-get is missing or fails.
pub(crate) fn update() -> anyhow::Result<()> {
    static HAS_LISTS: Mutex<bool> = Mutex::new(false);
    let mut has_lists = lock(&HAS_LISTS);
    if !*has_lists {
        run("apt-get update", as_root("apt-get").args(["-q", "update"]))?;
        *has_lists = true;
    }
    Ok(())
}
