//! Gives a tested command a copy of ping that has no privileges.
//!
//! The installed ping often has a file capability. The loader then ignores the libraries of the virtual clock and of the
//! sandbox. The copy uses the kernel's sockets for ping, which need no capability.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::{fs, io};

use fencelab_common::scratch;
use fencelab_exec::programs::find_program;

const NAMES: [&str; 3] = ["ping", "ping4", "ping6"];

/// Returns the folder of the copies, which belongs at the front of `PATH`.
pub(super) fn folder() -> io::Result<&'static Path> {
    static FOLDER: OnceLock<PathBuf> = OnceLock::new();
    match FOLDER.get() {
        Some(folder) => Ok(folder),
        None => copy_programs().map(|new| FOLDER.get_or_init(|| new).as_path()),
    }
}

fn copy_programs() -> io::Result<PathBuf> {
    let folder = scratch::program_folder_until_exit()?;
    for name in NAMES {
        // Some systems let nobody read a privileged program. The command then gets the installed one.
        let Some(bytes) = find_program(name).iter().find_map(|it| fs::read(it).ok()) else { continue };
        fs::write(folder.join(name), bytes)?;
        fs::set_permissions(folder.join(name), fs::Permissions::from_mode(0o755))?;
    }
    Ok(folder)
}
