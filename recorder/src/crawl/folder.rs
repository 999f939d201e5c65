//! Writes a crawl in the long form of DMTF's mockups (DSP2043): `redfish/v1/Systems/index.json` and so on.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tempfile::TempDir;

use super::queue::own_address;

/// The one folder of a mockup. Whatever stands beside it is left alone.
const TOP: &str = "redfish";

/// The place of a crawl. It is prepared before the device is asked, so that a crawl is not made in vain.
#[derive(Debug)]
pub struct CrawlFolder {
    folder: PathBuf,
    /// A new folder on the same file system. No link in it can lead elsewhere.
    staged: TempDir,
}

impl CrawlFolder {
    /// Prepares a folder, which need not exist.
    ///
    /// # Errors
    /// Nothing can be written there.
    pub fn prepare(folder: &Path) -> io::Result<Self> {
        if folder.exists() && !folder.is_dir() {
            return Err(io::ErrorKind::NotADirectory.into());
        }
        let existing = folder.ancestors().find(|above| above.is_dir()).unwrap_or(Path::new("."));
        let staged = tempfile::Builder::new().prefix(".crawl-").tempdir_in(existing)?;
        Ok(Self { folder: folder.to_owned(), staged })
    }

    /// Writes the resources. They replace an earlier crawl only when all of them are on the disk.
    ///
    /// # Errors
    /// A file cannot be written. An earlier crawl is then unchanged.
    pub fn write(self, resources: &BTreeMap<String, Value>) -> io::Result<()> {
        let new = self.staged.path().join(TOP);
        write_index(&new, &json!({"v1": "/redfish/v1/"}))?;
        for (address, resource) in resources {
            let address = own_address(address)
                .ok_or_else(|| io::Error::other(format!("cannot use {address:?} as a file name")))?;
            write_index(&self.staged.path().join(address.trim_start_matches('/')), resource)?;
        }
        fs::create_dir_all(&self.folder)?;
        let target = self.folder.join(TOP);
        if target.symlink_metadata().is_err() {
            return fs::rename(new, target);
        }
        // Move the earlier crawl aside, and move it back if the new one cannot take its place.
        let old = self.staged.path().join("old");
        fs::rename(&target, &old)?;
        fs::rename(new, &target).inspect_err(|_| {
            if fs::rename(old, &target).is_err() {
                // It holds the only copy of the earlier crawl.
                drop(self.staged.keep());
            }
        })
    }

    /// Writes the resources into one new file among the temporary ones, for when [`write`](Self::write) has failed.
    ///
    /// # Errors
    /// That cannot be written either.
    pub fn rescue(resources: &BTreeMap<String, Value>) -> io::Result<PathBuf> {
        let mut file = tempfile::Builder::new().prefix("fencelab-crawl-").suffix(".json").tempfile()?;
        file.write_all(&serde_json::to_vec(resources)?)?;
        Ok(file.keep()?.1)
    }
}

fn write_index(folder: &Path, resource: &Value) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    let mut file = File::create_new(folder.join("index.json"))?;
    file.write_all(format!("{resource:#}\n").as_bytes())?;
    file.sync_data()
}
