//! The corpus: device folders `<vendor>/<model>/device.toml`, in directories and in an archive that a program carries.

use std::path::Path;
use std::sync::Arc;

use crate::error::Error;
use crate::spec::DeviceSpec;

pub use crate::folder::{Corpus, Folder};

/// The result of loading a folder.
pub type Loaded = Result<Arc<DeviceSpec>, Error>;

impl Corpus {
    /// Loads every device; those that do not load are there with their error.
    ///
    /// # Errors
    /// A directory cannot be read.
    pub fn load_all(&self) -> Result<Vec<(Folder, Loaded)>, Error> {
        let folders = self.folders()?.into_iter();
        Ok(folders.map(|folder| (folder.clone(), DeviceSpec::load(&folder))).collect())
    }

    /// Finds a device by `vendor/model` (or by the model alone if only one vendor has it), or by the path of its folder.
    ///
    /// # Errors
    /// There is no such device; the error names those that were perhaps meant. Or it does not load.
    pub fn find(&self, name: &str) -> Loaded {
        DeviceSpec::load(&self.folder(name)?)
    }
}

/// All device folders in a directory, sorted by id.
///
/// # Errors
/// The directory cannot be read.
pub fn folders(root: &Path) -> Result<Vec<Folder>, Error> {
    Corpus::default().and_directory(root).folders()
}

/// Loads every device in a directory; those that do not load are there with their error.
///
/// # Errors
/// The directory cannot be read.
pub fn load_all(root: &Path) -> Result<Vec<(Folder, Loaded)>, Error> {
    Corpus::default().and_directory(root).load_all()
}

/// Finds a device in a directory, as [`Corpus::find`] does.
///
/// # Errors
/// As [`Corpus::find`].
pub fn find(root: &Path, name: &str) -> Loaded {
    Corpus::default().and_directory(root).find(name)
}
