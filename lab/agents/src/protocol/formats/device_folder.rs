//! Writes the folder of an imported device.

use std::path::Path;

use anyhow::anyhow;
use fencelab_base::atomic;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_devices::DeviceSpec;
use fencelab_devices::corpus::DeviceFolder;

/// Writes `device.toml` and the data file that it refers to, either both or neither. It refuses a device that
/// `emulate` would refuse.
pub(super) fn write(
    folder: &Path,
    force: bool,
    description: &str,
    data: (&str, &[u8]),
) -> Result<(), VerbError> {
    let files = [data, ("device.toml", description.as_bytes())];
    let mut paths = files.iter().rev().map(|(name, _)| folder.join(name));
    if !force && let Some(path) = paths.find(|path| path.exists()) {
        let words =
            format!("{} already exists; choose another folder, or replace it with --force", path.display());
        return Err(VerbError::new(ExitKind::Refused, words));
    }
    DeviceSpec::load(DeviceFolder::in_memory(folder, &files))
        .map_err(|error| {
            anyhow!("{} was not written, because `emulate` would refuse it: {error}", folder.display())
        })
        .or_exit(ExitKind::Input)?;
    atomic::write_folder(folder, &files)
        .map_err(|error| anyhow!("cannot write {}: {error}", folder.display()))
        .or_exit(ExitKind::System)
}
