//! The tools of packaging: Debian's packages, and programs of Python in an environment of their own.

use std::path::PathBuf;
use std::process::Command;

use super::tree::output;
use crate::step::run;
use crate::{peers, tools};

/// What builds packages.
pub(super) const BUILD: &[(&str, &str)] =
    &[("dpkg-shlibdeps", "dpkg-dev"), ("rpmbuild", "rpm"), ("strip", "binutils")];

/// Programs that Debian does not have, or has only in versions that are too old.
const PYTHON: &[(&str, &str)] =
    &[("maturin", "1.16.0"), ("mypy", "2.4.1"), ("pytest", "9.2.0"), ("ruff", "0.17.7"), ("wheel", "0.48.0")];

/// Installs Debian's packages of those programs that are missing.
///
/// # Errors
/// When apt-get is missing or fails.
pub(crate) fn install(programs: &[(&str, &str)]) -> anyhow::Result<()> {
    let missing: Vec<&str> = programs
        .iter()
        .filter(|(program, _)| peers::find(program).is_none())
        .map(|(_, package)| *package)
        .collect();
    if missing.is_empty() { Ok(()) } else { apt_install(&missing) }
}

pub(crate) fn apt_install(packages: &[&str]) -> anyhow::Result<()> {
    run("package: apt-get update", peers::apt_get().args(["update", "-q"]))?;
    let install = ["install", "-q", "-y", "--no-install-recommends"];
    run("package: apt-get install", peers::apt_get().args(install).args(packages))
}

/// A program of the environment for packaging.
///
/// # Errors
/// When it can't be installed.
pub(super) fn python(program: &str) -> anyhow::Result<Command> {
    Ok(Command::new(environment("python", PYTHON)?.join(program)))
}

/// The programs of an environment for Python that has these packages. It is made when it is first needed.
///
/// # Errors
/// When it can't be installed.
pub(crate) fn environment(name: &str, packages: &[(&str, &str)]) -> anyhow::Result<PathBuf> {
    let folder = tools::own_root().join(name);
    let bin = folder.join("bin");
    let versions: Vec<String> = packages.iter().map(|(name, version)| format!("{name}=={version}")).collect();
    // Written last, so that an environment that was not finished is made again.
    let (list, note) = (versions.join("\n"), folder.join("installed"));
    if std::fs::read_to_string(&note).is_ok_and(|installed| installed == list) {
        return Ok(bin);
    }
    // Debian's python3 comes without what makes environments.
    let mut ensurepip = Command::new("python3");
    if output(ensurepip.args(["-c", "import ensurepip"])).is_err() {
        apt_install(&["python3-venv"])?;
    }
    run("python3 -m venv", Command::new("python3").args(["-m", "venv", "--clear"]).arg(&folder))?;
    run("pip install", Command::new(bin.join("pip")).args(["install", "--quiet"]).args(&versions))?;
    std::fs::write(note, list)?;
    Ok(bin)
}
