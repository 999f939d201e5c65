//! Recordings of real programs, which tests read.
//!
//! Ours are in the folder `captures` of this crate. If the variable `FENCELAB_CAPTURES` names a folder of the same shape
//! (`ipmi/*.pcap`, `snmprec/*.snmprec` and so on), the tests read the files in it as well.

use std::path::{Path, PathBuf};

const OURS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/captures");

/// Returns the path of one of our recordings, such as `ipmi/ipmisim-ipmitool-C3-poweroff.pcap`.
///
/// # Panics
/// If there is no such file.
#[must_use]
pub fn own(file: &str) -> PathBuf {
    let path = Path::new(OURS).join(file);
    assert!(path.is_file(), "{} does not exist", path.display());
    path
}

/// Returns the path of a recording in the folder that `FENCELAB_CAPTURES` names, if the variable is set and
/// the file exists.
///
/// # Panics
/// If the variable names something that is not a folder.
#[must_use]
pub fn further(file: &str) -> Option<PathBuf> {
    further_folder().map(|folder| folder.join(file)).filter(|path| path.is_file())
}

/// Returns our recording and any further one of the same name. Both show the same commands.
///
/// # Panics
/// As [`own`] and [`further`].
#[must_use]
pub fn named(file: &str) -> Vec<PathBuf> {
    [own(file)].into_iter().chain(further(file)).collect()
}

/// Returns all recordings of a kind, such as `ipmi`, including the further ones.
///
/// # Panics
/// If we have none, or `FENCELAB_CAPTURES` names something that is not a folder.
#[must_use]
pub fn all(kind: &str) -> Vec<PathBuf> {
    let ours = files(&Path::new(OURS).join(kind));
    assert!(!ours.is_empty(), "{OURS}/{kind} has no files");
    let further = further_folder().map(|folder| files(&folder.join(kind))).unwrap_or_default();
    [ours, further].concat()
}

fn further_folder() -> Option<PathBuf> {
    let folder = PathBuf::from(std::env::var_os("FENCELAB_CAPTURES").filter(|value| !value.is_empty())?);
    assert!(folder.is_dir(), "FENCELAB_CAPTURES names {}, which is not a folder", folder.display());
    Some(folder)
}

/// Returns the files of a folder, sorted by name. A missing folder has none.
fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.path()).filter(|path| path.is_file()).collect();
    files.sort();
    files
}
