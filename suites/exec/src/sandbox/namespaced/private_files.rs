//! Gives a sandbox a private, writable view of the files. Its changes stay in memory, and end with it.
//!
//! All mounts become read-only first, so a folder that cannot get an overlay is still safe. In a user namespace, the kernel
//! refuses an overlay of a folder that has mounts below it. Such a folder is rebuilt from its entries instead.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, chown, symlink};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::mount::{MsFlags, mount};
use nix::unistd::{AccessFlags, access};
use serde::{Deserialize, Serialize};

use super::mount_step::{NONE, bind, make_read_only, make_writable, mount_points};
use crate::namespaces::step;
use crate::sandbox::{Reach, channels};

/// The folder of the sandbox that holds the changes.
const LAYERS: &str = "layers";
/// The folders that hold no ordinary files, apart from `/dev/shm`.
const KERNEL_FOLDERS: [&str; 3] = ["/dev", "/proc", "/sys"];
/// The folders of root in which every user may write, and that are not at the top of the file system.
const COMMON_FOLDERS: [&str; 2] = ["/run/lock", "/var/tmp"];
/// The size up to which a file in a rebuilt folder is copied. A larger one stays read-only.
const COPY_BYTES: u64 = 1 << 20;

/// What the keeper has to know about the user's surroundings.
#[derive(Debug, Deserialize, Serialize)]
pub(super) struct PrivateFiles {
    /// The folder in which the command runs.
    current: OsString,
    /// The further folders in which it probably writes.
    usual: Vec<OsString>,
    /// The temporary folder of this program, through which it follows the command.
    own: Option<OsString>,
    /// The sockets and pipes that stay connected.
    allowed: Vec<OsString>,
    /// The files and folders whose changes are kept.
    writable: Vec<OsString>,
}

impl PrivateFiles {
    pub(super) fn new(reach: &Reach) -> Self {
        let variables = ["HOME", "TMPDIR", "XDG_RUNTIME_DIR"].into_iter().filter_map(std::env::var_os);
        let usual = variables.chain(COMMON_FOLDERS.map(Into::into)).flat_map(fs::canonicalize);
        let allowed = reach.allowed_paths().into_iter().flat_map(fs::canonicalize);
        Self {
            current: std::env::current_dir().unwrap_or_default().into(),
            usual: usual.map(Into::into).collect(),
            writable: reach.writable_paths().into_iter().map(Into::into).collect(),
            own: channels::own_folder().map(Into::into),
            allowed: allowed.filter(|path| !path.starts_with("/dev")).map(Into::into).collect(),
        }
    }

    /// Mounts the view. The current folder is that of the sandbox, and stays shared.
    pub(super) fn mount(&self) -> io::Result<()> {
        let folder = std::env::current_dir()?;
        let own = self.own.as_ref().map_or(folder.as_path(), Path::new);
        let own_handle = open_path(own)?;
        let allowed = Vec::from_iter(
            self.writable
                .iter()
                .chain(&self.allowed)
                .filter_map(|path| Some((open_path(path.as_ref()).ok()?, path))),
        );
        let mut view = ViewBuilder { files: self, mounts: mount_points()?, layers: 0 };

        fs::create_dir(LAYERS)?;
        make_read_only(Path::new("/"))?;
        mount(Some("tmpfs"), LAYERS, Some("tmpfs"), MsFlags::empty(), NONE)?;
        view.make_private(Path::new("/"))?;
        view.make_private(Path::new("/dev/shm"))?;

        for (handle, path) in &allowed {
            if !Path::new(path).exists() {
                fs::write(path, "")?;
            }
            bind(&handle_path(handle), path.as_ref())?;
        }
        self.writable.iter().try_for_each(|path| make_writable(path.as_ref()))?;
        bind(&handle_path(&own_handle), own)?;
        make_writable(own)?;
        std::env::set_current_dir(&folder)
    }
}

struct ViewBuilder<'a> {
    files: &'a PrivateFiles,
    /// The mounts as the machine has them.
    mounts: BTreeMap<PathBuf, MsFlags>,
    layers: usize,
}

impl ViewBuilder<'_> {
    fn make_private(&mut self, folder: &Path) -> io::Result<()> {
        let flags = folder.ancestors().find_map(|path| self.mounts.get(path));
        let is_writable = flags.is_some_and(|flags| !flags.contains(MsFlags::MS_RDONLY));
        let has_mounts_below = self.mounts.keys().any(|point| point != folder && point.starts_with(folder));

        if has_mounts_below {
            for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
                let is_of_kernel = KERNEL_FOLDERS.iter().any(|name| entry.path() == Path::new(name));
                if entry.file_type().is_ok_and(|kind| kind.is_dir()) && !is_of_kernel {
                    self.make_private(&entry.path())?;
                }
            }
        }
        // The mount is read-only by now, which the kernel reports only if the user has the permission.
        let may_write = matches!(access(folder, AccessFlags::W_OK), Ok(()) | Err(Errno::EROFS));
        let result = match (is_writable, has_mounts_below) {
            (true, false) => self.overlay(folder),
            (true, true) if may_write && folder.parent().is_some() => self.rebuild(folder),
            _ => Ok(()),
        };
        // Any other folder stays complete, and read-only.
        let mut needed = self.files.usual.iter().chain([&self.files.current]);
        if needed.any(|path| Path::new(path).starts_with(folder)) {
            step(folder.display(), result)
        } else {
            Ok(())
        }
    }

    fn new_layer(&mut self) -> io::Result<PathBuf> {
        self.layers += 1;
        let layer = Path::new(LAYERS).join(self.layers.to_string());
        fs::create_dir(&layer).map(|()| layer)
    }

    fn overlay(&mut self, folder: &Path) -> io::Result<()> {
        let (lower, upper, work) = (open_path(folder)?, self.new_layer()?, self.new_layer()?);
        // The kernel cannot copy a folder whose owner the user namespace lacks, so these are in the layer from the start.
        let usual = self.files.usual.iter().chain([&self.files.current]);
        let below = Vec::from_iter(usual.filter_map(|path| Path::new(path).strip_prefix(folder).ok()));
        below.iter().try_for_each(|path| fs::create_dir_all(upper.join(path)))?;
        for path in below.iter().flat_map(|path| path.ancestors()).chain([Path::new("")]) {
            copy_rights(&folder.join(path), &upper.join(path))?;
        }

        let (lower_path, upper, work) = (handle_path(&lower), upper.display(), work.display());
        let options = format!("lowerdir={},upperdir={upper},workdir={work},userxattr", lower_path.display());
        Ok(mount(Some("overlay"), folder, Some("overlay"), MsFlags::empty(), Some(options.as_str()))?)
    }

    fn rebuild(&mut self, folder: &Path) -> io::Result<()> {
        let layer = self.new_layer()?;
        copy_entries(folder, &layer)?;
        copy_rights(folder, &layer)?;
        Ok(bind(&layer, folder)?)
    }
}

fn copy_entries(folder: &Path, layer: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let (original, copy) = (entry.path(), layer.join(entry.file_name()));
        let result = copy_entry(&original, &copy);
        // The command could not use an entry either that is gone by now, or that the user cannot look at.
        if result.is_err() && original.symlink_metadata().is_ok() {
            return step(format_args!("copying {}", original.display()), result);
        }
    }
    Ok(())
}

fn copy_entry(original: &Path, copy: &Path) -> io::Result<()> {
    let metadata = original.symlink_metadata()?;
    if metadata.is_symlink() {
        return symlink(fs::read_link(original)?, copy);
    }
    if metadata.is_dir() {
        fs::create_dir(copy)?;
    } else if !metadata.is_file() {
        return Ok(());
    } else if metadata.len() <= COPY_BYTES && fs::copy(original, copy).is_ok() {
        File::open(copy)?.set_modified(metadata.modified()?)?;
        return copy_rights(original, copy);
    } else {
        fs::write(copy, "")?;
    }
    Ok(bind(original, copy)?)
}

fn copy_rights(original: &Path, copy: &Path) -> io::Result<()> {
    let metadata = original.metadata()?;
    // Only root has the ids of other users in its namespace.
    let _ = chown(copy, Some(metadata.uid()), Some(metadata.gid()));
    fs::set_permissions(copy, metadata.permissions())
}

/// Returns a handle by which a file can still be mounted after it has been covered.
fn open_path(path: &Path) -> io::Result<File> {
    File::options().read(true).custom_flags(nix::libc::O_PATH).open(path)
}

fn handle_path(handle: &File) -> PathBuf {
    format!("/proc/self/fd/{}", handle.as_raw_fd()).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_that_cannot_be_copied_is_named() {
        let folder = tempfile::tempdir().unwrap();
        symlink("elsewhere", folder.path().join("settings")).unwrap();

        let error = copy_entries(folder.path(), &folder.path().join("no-layer")).unwrap_err();

        assert!(error.to_string().contains("/settings"), "{error}");
    }
}
