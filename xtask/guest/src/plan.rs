//! What the guests of one lab boot from: the kernel, the initial RAM disk with the host's files, and the folder of the sockets.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use crate::archive::CpioArchive;
use crate::error::GuestError;
use crate::image::GuestImage;
use crate::libraries::{self, LibraryPaths};
use crate::machine::{self, GuestMachine};
use crate::options::{Accel, GuestFile, Kernel, Options};
use crate::parts::GuestConfig;
use crate::switch::GuestSwitch;
use crate::user_mode_kernel;

/// The files and options that all guests of a lab boot with.
pub(crate) struct BootPlan {
    pub(crate) options: Options,
    count: usize,
    kernel: PathBuf,
    initrd: PathBuf,
    memory: usize,
    pub(crate) folder: TempDir,
}

impl BootPlan {
    pub(crate) fn new(count: usize, options: Options) -> Result<Self, GuestError> {
        assert!((1..=254).contains(&count), "a lab has 1 to 254 guests, not {count}");
        let image = GuestImage::ready()?;
        let kernel = match options.kernel {
            Kernel::Debian => image.kernel,
            Kernel::UserMode => user_mode_kernel::ready()?,
        };
        // The path of a socket has at most 107 bytes, so the folder must not be deeply nested.
        let folder = tempfile::Builder::new()
            .prefix("guests-")
            .tempdir()
            .map_err(GuestError::file("make a temporary folder in", &std::env::temp_dir()))?;
        let initrd = folder.path().join("initrd");
        let size = write_initrd(&initrd, &image.base, &options.inside)?;
        // The archive is in memory twice: packed and unpacked.
        let memory = options.memory + 2 * usize::try_from(size >> 20).unwrap_or_default();
        Ok(Self { options, count, kernel, initrd, memory, folder })
    }

    pub(crate) fn start(&self, number: usize) -> Result<GuestMachine, GuestError> {
        let folder = self.folder.path();
        GuestMachine::start(&GuestConfig {
            kind: self.options.kernel,
            kvm: self.options.accel == Accel::Kvm,
            rdma: self.options.rdma,
            node: number,
            node_count: self.count,
            kernel: &self.kernel,
            initrd: &self.initrd,
            memory: self.memory,
            mtu: self.options.mtu,
            pinned: self.options.pinned,
            agent: &machine::agent_socket(folder, number),
            port: &GuestSwitch::socket(folder, number),
        })
    }
}

/// Writes the image's archive, followed by that of the host's files. The kernel unpacks both. Returns the
/// size in bytes.
fn write_initrd(path: &Path, base: &Path, host_files: &[GuestFile]) -> Result<u64, GuestError> {
    let mut from = File::open(base).map_err(GuestError::file("open", base))?;
    let mut to = File::create(path).map_err(GuestError::file("make", path))?;
    let size = std::io::copy(&mut from, &mut to).map_err(GuestError::file("write", path))?;
    let host_archive = archive(host_files)?;
    to.write_all(&host_archive).map_err(GuestError::file("write", path))?;
    Ok(size + host_archive.len() as u64)
}

/// Returns the archive of the host's files, beginning with our agent.
fn archive(host_files: &[GuestFile]) -> Result<Vec<u8>, GuestError> {
    let agent = GuestFile { host: agent()?, guest: "/bin/fencelab-guest-agent".to_owned() };
    let mut archive = CpioArchive::default();
    let mut needed = LibraryPaths::new();
    for GuestFile { host, guest } in std::iter::once(&agent).chain(host_files) {
        let bytes = fs::read(host).map_err(GuestError::file("read", host))?;
        let parents: Vec<&Path> = Path::new(guest).ancestors().skip(1).collect();
        // The folders above the file are added from the top down, except for the root.
        for parent in parents.iter().rev().filter(|parent| parent.parent().is_some()) {
            archive.folder(&parent.display().to_string());
        }
        archive.file(guest, 0o755, &bytes);
        libraries::add(Path::new("/"), host, &mut needed)?;
    }
    for (guest_path, path) in &needed {
        archive.file(guest_path, 0o755, &fs::read(path).map_err(GuestError::file("read", path))?);
    }
    Ok(archive.finish())
}

/// Returns the path of the agent. Cargo puts it with the other programs, above the tests.
fn agent() -> Result<PathBuf, GuestError> {
    let program = std::env::current_exe().map_err(GuestError::file("find", Path::new("our own program")))?;
    // The agent is beside the folder `build` of a test, or beside any other program itself.
    let is_build =
        |folder: &&Path| folder.ends_with("build") && folder.with_file_name(".cargo-lock").exists();
    let sibling = program.ancestors().find(is_build).unwrap_or(&program);
    let path = sibling.with_file_name("fencelab-guest-agent");
    if path.is_file() { Ok(path) } else { Err(GuestError::NoAgent { path }) }
}
