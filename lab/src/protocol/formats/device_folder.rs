//! Writes the folder of an imported device.

use std::path::Path;

use anyhow::anyhow;
use fencelab_base::atomic;

use crate::exit::{ExitKind, OrExit, VerbError};

/// Writes `device.toml` and the data file that it refers to, either both or neither.
pub(super) fn write(
    folder: &Path,
    force: bool,
    description: &str,
    data: (&str, &[u8]),
) -> Result<(), VerbError> {
    let files = [data, ("device.toml", description.as_bytes())];
    if let Some(path) =
        files.iter().rev().map(|(name, _)| folder.join(name)).find(|path| !force && path.exists())
    {
        let words =
            format!("{} exists already; choose another folder, or replace it with --force", path.display());
        return Err(VerbError::new(ExitKind::Refused, words));
    }
    atomic::write_folder(folder, &files)
        .map_err(|error| anyhow!("cannot write {}: {error}", folder.display()))
        .or_exit(ExitKind::System)
}
