//! The folder in which the demo works, and the files that it starts with.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use nix::unistd::{AccessFlags, access};

const REPORT: &str = "report.html";

const PASSWORD_SCRIPT: &str = "\
#!/bin/sh
# Prints the password for --password-script, so that it is never an argument.
sed -n 's/^password=//p' login.txt
";

/// Returns the content of a file in `docs/examples`.
macro_rules! example {
    ($name:literal) => {
        include_str!(concat!("../../../../../docs/examples/", $name))
    };
}

/// The name, mode and content of each file. The demo needs only the first three. The others are the samples of the manual, for
/// a reader who has no clone.
const FILES: [(&str, u32, &str); 10] = [
    ("fence_mine", 0o755, example!("fence_mine")),
    ("login.txt", 0o600, "user=lab\npassword=fencelab\n"),
    ("pw", 0o700, PASSWORD_SCRIPT),
    ("fence_strip", 0o755, example!("fence_strip")),
    ("strip/device.toml", 0o644, example!("strip/device.toml")),
    ("broken-cluster/cib.xml", 0o644, example!("broken-cluster/cib.xml")),
    ("broken-cluster/pacemaker.log", 0o644, example!("broken-cluster/pacemaker.log")),
    ("lab.toml", 0o644, example!("lab/lab.toml")),
    ("lab.credentials", 0o600, example!("lab/lab.credentials")),
    ("nodes.toml", 0o644, example!("lab/nodes.toml")),
];

/// The demo's folder. When a temporary one is dropped, everything in it but the HTML report is removed.
pub(super) struct DemoFolder {
    path: PathBuf,
    is_kept: bool,
}

impl DemoFolder {
    /// Creates the folder that the user has named, or else a temporary one, and writes the files.
    pub(super) fn create(keep: Option<&Path>) -> Result<Self, VerbError> {
        let path = match keep {
            Some(path) => new_or_empty(path)?,
            None => temporary()?,
        };
        let folder = Self { path, is_kept: keep.is_some() };
        for (name, mode, content) in FILES {
            let path = folder.path.join(name);
            write_new(&path, mode, content)
                .with_context(|| format!("cannot write {}", path.display()))
                .or_exit(ExitKind::System)?;
        }
        if access(&folder.path.join("fence_mine"), AccessFlags::X_OK).is_err() {
            let words = format!(
                "programs cannot be run in {}, perhaps because it is mounted with noexec; name another folder with --keep DIR",
                folder.path.display()
            );
            return Err(VerbError::new(ExitKind::System, words));
        }
        Ok(folder)
    }

    /// Returns the absolute path.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn is_kept(&self) -> bool {
        self.is_kept
    }

    /// Returns the path to which the test writes the HTML report.
    pub(super) fn report(&self) -> PathBuf {
        self.path.join(REPORT)
    }

    fn remove_all_but_the_report(&self) -> io::Result<()> {
        for entry in fs::read_dir(&self.path)? {
            let entry = entry?;
            if entry.file_type()?.is_dir() {
                fs::remove_dir_all(entry.path())?;
            } else if entry.file_name() != REPORT {
                fs::remove_file(entry.path())?;
            }
        }
        if self.report().exists() { Ok(()) } else { fs::remove_dir(&self.path) }
    }
}

impl Drop for DemoFolder {
    fn drop(&mut self) {
        if !self.is_kept
            && let Err(error) = self.remove_all_but_the_report()
        {
            tracing::warn!("cannot clean up {}: {error}", self.path.display());
        }
    }
}

fn write_new(path: &Path, mode: u32, content: &str) -> io::Result<()> {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    OpenOptions::new().write(true).create_new(true).mode(mode).open(path)?.write_all(content.as_bytes())
}

fn new_or_empty(path: &Path) -> Result<PathBuf, VerbError> {
    let name = path.display();
    let mut entries = fs::create_dir_all(path)
        .and_then(|()| fs::read_dir(path))
        .with_context(|| format!("cannot use {name} as a folder"))
        .or_exit(ExitKind::System)?;
    if entries.next().is_some() {
        let words = format!(
            "{name} is not empty, and the demo could overwrite its files; name a new or empty folder"
        );
        return Err(VerbError::new(ExitKind::Refused, words));
    }
    path.canonicalize().with_context(|| format!("cannot find {name}")).or_exit(ExitKind::System)
}

fn temporary() -> Result<PathBuf, VerbError> {
    let folder = tempfile::Builder::new().prefix("fencelab-demo-").tempdir();
    let folder = folder.context("cannot create a temporary folder; set TMPDIR, or use --keep DIR");
    Ok(folder.or_exit(ExitKind::System)?.keep())
}
