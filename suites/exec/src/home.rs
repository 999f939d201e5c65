//! Keeps an agent out of the user's home, except for the Python packages that are installed there.
//!
//! `HOME` is not enough. ssh and other tools look up the home in the password file, and would use the settings,
//! keys and jump hosts there. A preloaded library changes that answer, which needs no namespaces.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

use fencelab_base::process::program_folder::suits_programs;

/// The compiled `preload/home.rs`. It is empty on a system without the GNU C library.
const LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/home.so"));

/// The variable that names the home for the password file. Without it, `HOME` does.
pub const HOME_VARIABLE: &str = "FENCELAB_HOME";
/// The variable that loads the library.
pub const PRELOAD_VARIABLE: &str = "LD_PRELOAD";

/// The library that gives the user another home in the password file.
#[derive(Debug)]
pub struct HomeLibrary(PathBuf);

impl HomeLibrary {
    /// Writes the library into a folder. Returns `None` if no program could load it.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn install(folder: &Path) -> io::Result<Option<Self>> {
        if LIBRARY.is_empty() || !suits_programs(folder) {
            tracing::warn!(
                "programs that agents run may read your home folder; to prevent that, fencelab needs the \
                 GNU C library and a TMPDIR with a plain absolute path that is not mounted noexec"
            );
            return Ok(None);
        }

        let path = folder.join("home.so");
        std::fs::write(&path, LIBRARY)?;
        Ok(Some(Self(path)))
    }

    /// Returns the value of [`PRELOAD_VARIABLE`] that loads it after `others`.
    #[must_use]
    pub fn preload_after(&self, others: Option<&str>) -> String {
        match others {
            Some(others) => format!("{others}:{}", self.0.display()),
            None => self.0.display().to_string(),
        }
    }
}

/// Returns the variable by which Python finds the packages of `pip install --user` in spite of another `HOME`.
pub(crate) fn python_user_base() -> Option<(String, OsString)> {
    const VARIABLE: &str = "PYTHONUSERBASE";

    let base = match std::env::var_os(VARIABLE) {
        Some(base) if !base.is_empty() => PathBuf::from(base),
        _ => std::env::home_dir()?.join(".local"),
    };
    Some((VARIABLE.to_owned(), std::path::absolute(base).ok()?.into()))
}
