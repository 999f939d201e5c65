//! The temporary folder of a run. A second process owns it and cleans up however this one ends, even by
//! SIGKILL.

use std::ffi::OsString;
use std::fs::Permissions;
use std::io::{self, Read, Write};
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;

use anyhow::Context;
use fencelab_base::process::ProcessGroup;
use fencelab_base::process::leftovers::{self, LeftoverGuard};
use fencelab_base::process::orphans::OrphanGuard;
use fencelab_base::process::program_folder;
use fencelab_base::sync::lock;

use crate::exit::{ExitKind, OrExit, VerbError};

/// A guard for the temporary folder of a run. While it exists, all temporary files of this program and the
/// folders of all agents are in there.
pub struct ScratchFolder {
    orphans: Option<OrphanGuard>,
}

/// The process that owns the temporary folder.
static OWNER: Mutex<Option<ProcessGroup>> = Mutex::new(None);

impl ScratchFolder {
    /// Starts the owner. A run also works without one, but then leaves its agents behind if it is killed.
    pub fn start() -> Self {
        let warn = |error: &io::Error| tracing::warn!(%error, "this run may leave agent processes running");
        let _ = ensure_owner(&program_folder::temp_dir()).inspect_err(warn);
        Self { orphans: OrphanGuard::adopt().inspect_err(warn).ok() }
    }

    /// Has the owner kill the processes of a command, wherever they work, when this program ends.
    pub fn mark(&self, command: &mut Command) {
        if lock(&OWNER).is_some() {
            command.env(leftovers::VARIABLE, tempfile::env::temp_dir());
        }
    }

    /// Lets a child of this process outlive the run.
    pub fn spare(&mut self, pid: u32) {
        if let Some(orphans) = &mut self.orphans {
            orphans.spare(pid);
        }
    }

    /// Reaps the orphans that have ended, so that a long search does not use up the process ids.
    pub fn reap(&self) {
        if let Some(orphans) = &self.orphans {
            orphans.reap();
        }
    }
}

impl Drop for ScratchFolder {
    fn drop(&mut self) {
        drop(self.orphans.take());
        end_owner();
    }
}

/// Removes the temporary folder, if there is one, and waits for that.
fn end_owner() {
    if let Some(mut owner) = lock(&OWNER).take() {
        drop(owner.take_stdin());
        let _ = owner.wait();
    }
}

/// Makes sure that the files of sandboxes are removed. On a full disk, a sandbox finds another place by itself.
pub fn prepare_for_sandboxes() {
    let _ = ensure_owner(&program_folder::temp_dir());
}

/// Makes a private folder that is removed when this program ends, however it ends.
pub fn folder_until_exit() -> io::Result<PathBuf> {
    owned_folder(&std::env::temp_dir())
}

/// Like [`folder_until_exit`], for programs that an agent starts.
pub fn program_folder_until_exit() -> io::Result<PathBuf> {
    owned_folder(&program_folder::temp_dir())
}

/// Makes a folder in that of the owner, which is started in `parent` if there is none yet.
fn owned_folder(parent: &Path) -> io::Result<PathBuf> {
    ensure_owner(parent)?;
    Ok(tempfile::Builder::new().permissions(Permissions::from_mode(0o700)).tempdir()?.keep())
}

fn ensure_owner(parent: &Path) -> io::Result<()> {
    let mut owner = lock(&OWNER);
    if owner.is_none() {
        *owner = Some(start_owner(parent)?);
    }
    Ok(())
}

/// Starts the owner process, and makes its folder the place for all further temporary files of this program.
///
/// The owner cleans up when its standard input is closed, which the kernel does however this program ends.
fn start_owner(parent: &Path) -> io::Result<ProcessGroup> {
    let mut command = Command::new(std::env::current_exe()?);
    command.env("TMPDIR", parent);
    // It must not hold the pipes of our caller open.
    command.arg("clean-up").stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut owner = ProcessGroup::spawn(command)?;
    // The owner prints the name of its folder, and then a zero byte.
    let mut folder = Vec::new();
    for byte in io::BufReader::new(owner.take_stdout()?).bytes() {
        match byte? {
            0 => {
                let folder = PathBuf::from(OsString::from_vec(folder));
                tempfile::env::override_temp_dir(&folder)
                    .map_err(|_| io::Error::other("the temporary folder has already been set"))?;
                return Ok(owner);
            }
            byte => folder.push(byte),
        }
    }
    Err(io::Error::other("cannot create a temporary folder; check TMPDIR"))
}

/// Runs the owner process, which makes a folder and prints its name. When its input ends, it kills the agents
/// there and removes the folder.
pub fn run_owner() -> Result<ExitKind, VerbError> {
    let folder = tempfile::Builder::new()
        .prefix("fencelab-")
        .tempdir()
        .context("cannot make a folder")
        .or_exit(ExitKind::System)?;
    let _leftovers = LeftoverGuard::for_all_runs(folder.path());
    let mut stdout = io::stdout();
    let name = [folder.path().as_os_str().as_bytes(), &[0]].concat();
    stdout.write_all(&name).and_then(|()| stdout.flush()).or_exit(ExitKind::System)?;
    io::copy(&mut io::stdin(), &mut io::sink()).or_exit(ExitKind::System)?;
    Ok(ExitKind::Success)
}
