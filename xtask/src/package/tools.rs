//! The tools of packaging: Debian's packages, and programs of Python in an environment of their own.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::tree::output;
use crate::step::run;
use crate::{apt, tools};

/// What builds packages.
pub(super) const BUILD: &[(&str, &str)] =
    &[("dpkg-shlibdeps", "dpkg-dev"), ("rpmbuild", "rpm"), ("strip", "binutils")];

/// Programs that Debian does not have, or has only in versions that are too old.
const PYTHON: &[(&str, &str)] =
    &[("maturin", "1.16.0"), ("mypy", "2.4.1"), ("pytest", "9.2.0"), ("ruff", "0.17.7"), ("wheel", "0.48.0")];

/// A program of the environment for packaging.
///
/// # Errors
/// When it can't be installed.
pub(super) fn python(program: &str) -> anyhow::Result<Command> {
    Ok(Command::new(for_packaging()?.join(program)))
}

/// Returns the folder of the programs of the environment for packaging.
///
/// # Errors
/// When it can't be installed.
pub(super) fn for_packaging() -> anyhow::Result<PathBuf> {
    environment("python", PYTHON)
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
    make_environment(&folder, &["--without-pip"])?;
    // Python compiles a module when it is first imported, and most of them never are.
    run("pip install", pip(&bin)?.args(["install", "--quiet", "--no-compile"]).args(&versions))?;
    std::fs::write(note, list)?;
    Ok(bin)
}

/// Returns pip for the environment whose programs are in `bin`. All environments share one pip, which takes seconds to install.
///
/// # Errors
/// When it can't be installed.
pub(super) fn pip(bin: &Path) -> anyhow::Result<Command> {
    let folder = tools::own_root().join("pip");
    let program = folder.join("bin/pip");
    if !program.is_file() {
        // Debian's python3 comes without pip for environments.
        if output(Command::new("python3").args(["-c", "import ensurepip"])).is_err() {
            apt::install(&["python3-venv"])?;
        }
        make_environment(&folder, &[])?;
    }
    let mut pip = Command::new(program);
    pip.arg("--python").arg(bin.join("python3"));
    Ok(pip)
}

fn make_environment(folder: &Path, options: &[&str]) -> anyhow::Result<()> {
    run("python3 -m venv", Command::new("python3").args(["-m", "venv", "--clear"]).args(options).arg(folder))
}
