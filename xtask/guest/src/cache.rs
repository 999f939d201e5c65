//! The folder `target/guest`, which keeps downloads, images and kernels from one run to the next.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use crate::error::GuestError;

/// Makes the cache's folder, and makes others wait who want to do the same in it: tests run side by side in processes of their
/// own. The lock goes with the file.
pub(crate) fn lock(cache: &Path, name: &str) -> Result<File, GuestError> {
    fs::create_dir_all(cache).map_err(GuestError::file("make the folder", cache))?;
    let path = cache.join(name);
    let lock = File::create(&path).map_err(GuestError::file("make", &path))?;
    lock.lock().map_err(GuestError::file("lock", &path))?;
    Ok(lock)
}

/// The folder of all that is made once.
pub(crate) fn folder() -> PathBuf {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let target = std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| root.join("target"), PathBuf::from);
    target.join("guest")
}

pub(crate) fn write(path: &Path, bytes: &[u8]) -> Result<(), GuestError> {
    fs::write(path, bytes).map_err(GuestError::file("write", path))
}

/// Removes a file or a folder, which need not be there.
pub(crate) fn remove(path: &Path) -> Result<(), GuestError> {
    let result = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    match result {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(GuestError::file("remove", path)(error))
        }
        _ => Ok(()),
    }
}
