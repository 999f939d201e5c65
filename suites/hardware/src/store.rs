//! The folder in which all runs on this machine keep their locks, journals and plans.

use std::fs::{File, Permissions, TryLockError};
use std::io::{self, ErrorKind};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Error;

/// The permissions of all files. The users of a lab share the folder through their group.
const FILE_MODE: u32 = 0o664;
/// The pause between two attempts to take a lock.
pub(crate) const LOCK_PAUSE: Duration = Duration::from_millis(100);

/// The state folder, with its locks and JSON files.
#[derive(Clone, Debug)]
pub struct StateStore(PathBuf);

impl StateStore {
    /// Opens the folder even if it cannot be written, because restoring needs only to read it.
    ///
    /// # Errors
    /// It is missing and cannot be made.
    pub fn open_for_restoring(folder: &Path) -> Result<Self, Error> {
        if folder.is_dir() { Ok(Self(folder.to_owned())) } else { Self::open(folder) }
    }

    /// Opens the folder, which is made if it is missing.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn open(folder: &Path) -> Result<Self, Error> {
        // The temporary file shows whether the folder can be written.
        if let Err(error) = std::fs::create_dir_all(folder).and_then(|()| tempfile::tempfile_in(folder)) {
            let folder = folder.display();
            return Err(Error::System(format!(
                "cannot use {folder} for locks and journals: {error}; make it for all users of the lab: sudo install -d -m 2775 -g GROUP {folder}; if you are its only user, name another by --state DIR or FENCELAB_STATE"
            )));
        }
        Ok(Self(folder.to_owned()))
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.0
    }

    /// Returns the names of the files with this suffix, without the suffix.
    pub(crate) fn keys(&self, suffix: &str) -> Result<Vec<String>, Error> {
        let entries = std::fs::read_dir(&self.0).and_then(Iterator::collect::<io::Result<Vec<_>>>);
        let names = entries.map_err(self.failure("list", ""))?.into_iter().map(|entry| entry.file_name());
        Ok(names.filter_map(|name| Some(name.to_str()?.strip_suffix(suffix)?.to_owned())).collect())
    }

    /// Removes a file, if it is there.
    pub(crate) fn remove(&self, name: &str) {
        let _ = std::fs::remove_file(self.0.join(name));
    }

    fn failure(&self, doing: &str, name: &str) -> impl Fn(io::Error) -> Error {
        move |error| Error::System(format!("cannot {doing} {}: {error}", self.0.join(name).display()))
    }

    /// Reads a JSON file. Returns `None` if it does not exist.
    pub(crate) fn read<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, Error> {
        match std::fs::read(self.0.join(name)) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            read => {
                read.and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)).map_err(self.failure("read", name))
            }
        }
    }

    /// Replaces a file in one step. If it is `durable`, it is on the disk when this returns.
    pub(crate) fn write(&self, name: &str, value: &impl Serialize, durable: bool) -> Result<(), Error> {
        let sync = |file: &File| if durable { file.sync_all() } else { Ok(()) };
        let write = || {
            let file = tempfile::NamedTempFile::new_in(&self.0)?;
            std::fs::write(&file, serde_json::to_vec(value)?)?;
            file.as_file().set_permissions(Permissions::from_mode(FILE_MODE))?;
            sync(file.as_file())?;
            file.persist(self.0.join(name))?;
            sync(&File::open(&self.0)?)
        };
        write().map_err(self.failure("write", name))
    }

    fn lock_file(&self, name: &str) -> Result<File, Error> {
        // Other users need only read a file to lock it.
        let path = self.0.join(name);
        let create = |_| {
            File::create(&path).inspect(|file| drop(file.set_permissions(Permissions::from_mode(FILE_MODE))))
        };
        File::open(&path).or_else(create).map_err(self.failure("open", name))
    }

    /// Takes a lock, which lasts until the file is dropped or the process ends. Returns `None` if another
    /// process has it.
    pub(crate) fn try_lock(&self, name: &str) -> Result<Option<File>, Error> {
        let file = self.lock_file(name)?;
        match file.try_lock() {
            Ok(()) => Ok(Some(file)),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(self.failure("lock", name)(error)),
        }
    }

    /// Returns whether somebody has an exclusive lock. Those who ask at the same time do not take each other for its holder.
    pub(crate) fn is_locked(&self, name: &str) -> bool {
        File::open(self.0.join(name))
            .is_ok_and(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))
    }

    /// Waits for a shared lock.
    pub(crate) fn lock_shared(&self, name: &str) -> Result<File, Error> {
        self.wait_for_lock(name, File::try_lock_shared)
    }

    /// Waits for an exclusive lock.
    pub(crate) fn lock(&self, name: &str) -> Result<File, Error> {
        self.wait_for_lock(name, File::try_lock)
    }

    /// Polls, because the virtual clock cannot govern a thread that sleeps in flock(2).
    fn wait_for_lock(
        &self,
        name: &str,
        attempt: fn(&File) -> Result<(), TryLockError>,
    ) -> Result<File, Error> {
        let file = self.lock_file(name)?;
        loop {
            match attempt(&file) {
                Ok(()) => return Ok(file),
                Err(TryLockError::WouldBlock) => std::thread::sleep(LOCK_PAUSE),
                Err(TryLockError::Error(error)) => return Err(self.failure("lock", name)(error)),
            }
        }
    }
}
