//! The files through which programs find a clock: the preloaded library, the page of shared memory, and the bell, a FIFO with which
//! a program wakes the keeper of the clock.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::ops::Deref;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, SystemTime};

use memmap2::MmapRaw;
use nix::libc;
use nix::sys::stat::Mode;
use nix::sys::statvfs::{FsFlags, statvfs};
use tempfile::TempDir;

use crate::page::{Page, SharedText};
use crate::{CLOCK_VARIABLE, Ungoverned};

const PRELOAD_VARIABLE: &str = "LD_PRELOAD";
/// The path of the temporary folder must be shorter than this, so that the paths of its files fit into a [`SharedText`].
const FOLDER_BYTES_LIMIT: usize = 400;
/// What the steady clocks show at the start. It is the same in every run, and larger than any timeout that is subtracted from it.
const START_UPTIME: Duration = Duration::from_secs(1_000_000);

/// The preloaded library in a temporary folder, which also holds the files of each clock.
#[derive(Debug)]
pub struct ClockLibrary {
    folder: TempDir,
    path: String,
}

impl ClockLibrary {
    /// Writes the library with this code, if the machine has what the clock needs.
    pub(crate) fn unpack(code: &[u8]) -> Result<Self, Ungoverned> {
        let unavailable = |why: &str| Ungoverned::Unavailable(why.to_owned());
        if code.is_empty() {
            return Err(unavailable("it needs x86-64 or AArch64, and the GNU C library"));
        }
        if !is_proc_usable() {
            return Err(unavailable(
                "/proc does not show the children and the system calls of our processes",
            ));
        }
        if crate::threads::has_queued_packets().is_none() {
            return Err(unavailable("/proc/net/softnet_stat does not show the queues of packets"));
        }
        let candidates = [
            std::path::absolute(tempfile::env::temp_dir()).unwrap_or_default(),
            "/tmp".into(),
            "/var/tmp".into(),
        ];
        let Some(parent) = candidates.into_iter().find(|folder| can_hold_library(folder)) else {
            return Err(unavailable("no temporary folder may hold programs; set TMPDIR to one"));
        };
        Self::write(&parent, code).map_err(|error| unavailable(&format!("{}: {error}", parent.display())))
    }

    fn write(parent: &Path, code: &[u8]) -> io::Result<Self> {
        let folder = tempfile::Builder::new().prefix("fencelab-clock-").tempdir_in(parent)?;
        let path = folder.path().join("preload.so");
        fs::write(&path, code)?;
        Ok(Self { path: path.display().to_string(), folder })
    }
}

/// Returns whether `/proc` uses our process ids, and has the files that the keeper reads.
fn is_proc_usable() -> bool {
    let own_id = std::process::id().to_string();
    fs::read_link("/proc/self").is_ok_and(|link| link == Path::new(&own_id))
        && ["children", "syscall"].iter().all(|name| Path::new("/proc/thread-self").join(name).exists())
}

/// Returns whether the loader can load the library from this folder.
fn can_hold_library(folder: &Path) -> bool {
    // The loader gives these characters a special meaning in `LD_PRELOAD`.
    folder.to_str().is_some_and(|text| text.len() < FOLDER_BYTES_LIMIT && !text.contains([' ', ':', '$']))
        && statvfs(folder).is_ok_and(|file_system| !file_system.flags().contains(FsFlags::ST_NOEXEC))
}

fn store_path(text: &SharedText, path: &Path) {
    for (cell, byte) in text.iter().zip(path.as_os_str().as_bytes()) {
        cell.store(*byte, SeqCst);
    }
}

/// The page and the bell of one clock. Their files are removed when it is dropped.
#[derive(Debug)]
pub(crate) struct SharedPage {
    map: MmapRaw,
    path: PathBuf,
    bell_path: PathBuf,
    library_path: String,
}

impl SharedPage {
    /// Creates the files in `folder` or beside the library, and returns the page and the reading end of the bell.
    pub(crate) fn create(library: &ClockLibrary, folder: Option<&Path>) -> io::Result<(Self, File)> {
        static NEXT_CLOCK: AtomicU64 = AtomicU64::new(0);
        let number = NEXT_CLOCK.fetch_add(1, SeqCst);
        let folder = folder.unwrap_or(library.folder.path());
        let [path, bell_path] = ["page", "bell"].map(|name| folder.join(format!("{name}-{number}")));
        let file = File::options().read(true).write(true).create_new(true).open(&path)?;
        // A write into a hole would end a program with SIGBUS if the disk is full.
        nix::fcntl::posix_fallocate(&file, 0, size_of::<Page>() as i64)?;
        let page =
            SharedPage { map: MmapRaw::map_raw(&file)?, path, bell_path, library_path: library.path.clone() };
        nix::unistd::mkfifo(&page.bell_path, Mode::S_IRUSR | Mode::S_IWUSR)?;
        let bell =
            File::options().read(true).write(true).custom_flags(libc::O_NONBLOCK).open(&page.bell_path)?;

        store_path(&page.own_path, &page.path);
        store_path(&page.deref().bell_path, &page.bell_path);
        store_path(&page.deref().library_path, Path::new(&library.path));
        // Certificates and tokens are checked against the real date. A whole second makes programs that count seconds repeatable.
        let date = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs() + 1;
        page.start_date.store(Duration::from_secs(date).as_nanos() as u64, SeqCst);
        page.start_uptime.store(START_UPTIME.as_nanos() as u64, SeqCst);
        Ok((page, bell))
    }

    /// Returns whether a process was started with the variables of this clock.
    pub(crate) fn is_given_to(&self, process: u32) -> bool {
        let own = format!("{CLOCK_VARIABLE}={}", self.path.display());
        let variables = fs::read(format!("/proc/{process}/environ")).unwrap_or_default();
        variables.split(|byte| *byte == 0).any(|variable| variable == own.as_bytes())
    }

    /// Adds the variables that make a program follow this clock.
    pub(crate) fn set_variables(&self, variables: &mut BTreeMap<String, String>) {
        let others = variables.get(PRELOAD_VARIABLE).map(|others| format!(":{others}")).unwrap_or_default();
        variables.insert(PRELOAD_VARIABLE.to_owned(), format!("{}{others}", self.library_path));
        variables.insert(CLOCK_VARIABLE.to_owned(), self.path.display().to_string());
    }
}

impl Deref for SharedPage {
    type Target = Page;

    fn deref(&self) -> &Page {
        // SAFETY: the mapping is aligned, has the size of a page and lives as long as `self`. A page has only atomic integers, so
        // any bytes are valid, and other processes may write them.
        unsafe { &*self.map.as_ptr().cast::<Page>() }
    }
}

impl Drop for SharedPage {
    fn drop(&mut self) {
        // What is left goes with the library's folder.
        let _ = fs::remove_file(&self.path);
        let _ = fs::remove_file(&self.bell_path);
    }
}
