//! Finds a temporary folder from which programs can run.

use std::path::{Path, PathBuf};

use nix::sys::statvfs::{FsFlags, statvfs};
use nix::unistd::{AccessFlags, access};

/// Returns the temporary folder for programs that agents start. It is the usual one, unless that forbids
/// programs or its path would need quotes, which agents do not put around the paths of their tools.
#[must_use]
pub fn temp_dir() -> PathBuf {
    let usual = tempfile::env::temp_dir();
    if suits_programs(&usual) {
        return usual;
    }

    let mut others = ["/tmp", "/var/tmp"].into_iter().map(PathBuf::from);
    others.find(|folder| suits_programs(folder) && access(folder, AccessFlags::W_OK).is_ok()).unwrap_or(usual)
}

/// Returns whether a folder allows programs, and has a path that is safe in a command line and in a list.
#[must_use]
pub fn suits_programs(folder: &Path) -> bool {
    let bytes = folder.as_os_str().as_encoded_bytes();
    folder.is_absolute()
        && bytes.iter().all(|byte| byte.is_ascii_alphanumeric() || b"/._-+@".contains(byte))
        && !statvfs(folder).is_ok_and(|file_system| file_system.flags().contains(FsFlags::ST_NOEXEC))
}
