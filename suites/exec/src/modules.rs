//! Installs the Python modules that an agent lacks into a cache. Only names from `needs.toml` reach pip.

use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;

use sha2::{Digest, Sha256};

use crate::environment::AgentVariables;
use crate::script::ModuleTree;
use crate::testability::{absent_modules, modules_of};
use crate::{interpreter, observed};

/// By this name, fingerprints tell installed packages from an agent's own files.
const PACKAGES: &str = "site-packages";

/// The projects on PyPI that one interpreter lacks. Each such set has a folder of its own, which never changes.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct MissingModules {
    python: PathBuf,
    projects: BTreeSet<&'static str>,
}

impl MissingModules {
    /// Returns what the versions of an agent and their libraries lack, if anything.
    #[must_use]
    pub fn of(versions: &[&Path], environment: &AgentVariables) -> Option<Self> {
        let program = versions.first()?;
        let files = versions.iter().flat_map(|version| ModuleTree::read(version).files.into_values());
        let mut needed = Vec::from_iter(files.flat_map(|text| modules_of(&text)));
        if needed.is_empty() {
            return None;
        }

        let command = interpreter::python_command(program, environment)?;
        let absent = absent_modules(&command, observed::library_folders(program), environment);
        needed.retain(|module| absent.contains(&module.name));

        let projects = BTreeSet::from_iter(needed.iter().filter_map(|module| module.pypi.as_deref()));
        let python = interpreter::of_script(program, environment)?.python.as_ref()?.executable.clone();
        (!projects.is_empty()).then_some(Self { python, projects })
    }

    /// Returns the folder for `PYTHONPATH`. If the cache lacks it, `on_download` is called, and then pip.
    ///
    /// # Errors
    /// The cache cannot be written, or pip fails. The text says why.
    pub fn install(&self, on_download: impl FnOnce()) -> Result<PathBuf, String> {
        let cache = cache_folder().ok_or("there is no cache folder; set XDG_CACHE_HOME")?;
        let folder = cache.join(self.cache_key()?);
        let packages = folder.join(PACKAGES);
        if packages.is_dir() {
            return Ok(packages);
        }

        on_download();
        let partial = std::fs::create_dir_all(&cache)
            .and_then(|()| tempfile::tempdir_in(&cache))
            .map_err(|error| format!("{}: {error}; set XDG_CACHE_HOME to another folder", cache.display()))?;
        // Python looks in the current folder first, and a checkout may have a `pip.py`.
        output_of(
            Command::new(&self.python)
                .current_dir(partial.path())
                .args(["-m", "pip", "install", "--disable-pip-version-check", "--target", PACKAGES])
                .args(&self.projects),
        )?;

        // Another run may have been faster.
        match std::fs::rename(partial.path(), &folder) {
            Err(error) if !packages.is_dir() => Err(format!("{}: {error}", folder.display())),
            _ => Ok(packages),
        }
    }

    /// Compiled modules fit only one version of Python on one kind of processor.
    fn cache_key(&self) -> Result<String, String> {
        let version = output_of(Command::new(&self.python).arg("--version"))?;
        let sum = Sha256::digest(format!("{version} {} {self}", std::env::consts::ARCH));
        Ok(fencelab_base::hex::encode(&sum[..8]))
    }
}

impl fmt::Display for MissingModules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.projects.iter().copied()).join(", "))
    }
}

fn cache_folder() -> Option<PathBuf> {
    let given = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    Some(given.or_else(|| Some(std::env::home_dir()?.join(".cache")))?.join("fencelab/modules"))
}

/// Returns what a command prints, or the last line of its errors.
fn output_of(command: &mut Command) -> Result<String, String> {
    let output = command.output().map_err(|error| format!("Python does not start: {error}"))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let errors = String::from_utf8_lossy(&output.stderr);
    Err(errors.trim_end().lines().last().map_or_else(|| output.status.to_string(), str::to_owned))
}
