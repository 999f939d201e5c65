//! The folder `target/guest`, which keeps downloads, images and kernels from one run to the next.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use crate::error::GuestError;

/// Creates the cache folder and takes a lock in it, because tests run in parallel in separate processes.
/// Dropping the file releases the lock.
pub(crate) fn lock(cache: &Path, name: &str) -> Result<File, GuestError> {
    fs::create_dir_all(cache).map_err(GuestError::file("make the folder", cache))?;
    let path = cache.join(name);
    let lock = File::create(&path).map_err(GuestError::file("make", &path))?;
    lock.lock().map_err(GuestError::file("lock", &path))?;
    Ok(lock)
}

/// Returns the cache folder.
pub(crate) fn folder() -> PathBuf {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let target = std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| root.join("target"), PathBuf::from);
    target.join("guest")
}

pub(crate) fn write(path: &Path, bytes: &[u8]) -> Result<(), GuestError> {
    fs::write(path, bytes).map_err(GuestError::file("write", path))
}

/// Removes a file or a folder, if it exists.
pub(crate) fn remove(path: &Path) -> Result<(), GuestError> {
    let result = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    match result {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(GuestError::file("remove", path)(error))
        }
        _ => Ok(()),
    }
}
