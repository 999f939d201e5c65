//! Builds the file system of a node. It has only what is listed here, so the machine's cluster, disks, watchdog and
//! secrets are not in it.

use std::fs;
use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use fencelab_exec::namespaces::step;
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sys::statvfs::{FsFlags, statvfs};
use nix::unistd::pivot_root;

use super::{HUB_MEMORY, NodeLayout, RESOURCE_AGENTS};

/// The folders of programs and libraries. Most systems have some of them only below `/usr`.
const PROGRAM_FOLDERS: [&str; 6] = ["usr", "opt", "bin", "sbin", "lib", "lib64"];
/// The settings that programs need to start, and that hold no secret.
const SETTINGS: [&str; 8] = [
    "etc/alternatives",
    "etc/crypto-policies",
    "etc/ld.so.cache",
    "etc/localtime",
    "etc/pki/tls/openssl.cnf",
    "etc/protocols",
    "etc/services",
    "etc/ssl/openssl.cnf",
];
const DEVICES: [&str; 6] = ["dev/null", "dev/zero", "dev/full", "dev/random", "dev/urandom", "dev/tty"];
const LINKS: [(&str, &str); 6] = [
    ("dev/fd", "/proc/self/fd"),
    ("dev/stdin", "/proc/self/fd/0"),
    ("dev/stdout", "/proc/self/fd/1"),
    ("dev/stderr", "/proc/self/fd/2"),
    ("dev/ptmx", "pts/ptmx"),
    ("var/run", "/run"),
];
const EMPTY_FOLDERS: [&str; 8] = ["dev/pts", "dev/shm", "proc", "root", "run", "sys", "tmp", "var/tmp"];
/// Pacemaker would slow down if it saw the load of all other nodes as its own.
const IDLE_LOAD: &str = "0.00 0.00 0.00 1/1 1\n";
/// fence_kdump fails on a node that has reserved no memory for a crash kernel.
const COMMAND_LINE: &str = "crashkernel=256M\n";

/// Builds the file system, and makes it the root of this process. The old one is gone afterwards.
pub(super) fn enter(layout: &NodeLayout) -> io::Result<()> {
    let root = NewRoot(Path::new(HUB_MEMORY).join("root"));
    fs::create_dir_all(&root.0)?;
    mount_memory(&root.0)?;
    for folder in EMPTY_FOLDERS {
        fs::create_dir_all(root.path(folder))?;
    }

    root.add_system(&layout.system)?;
    root.add_devices()?;
    root.add_processes()?;
    mount_memory(&root.path(RESOURCE_AGENTS))?;
    for (program, inner) in &layout.replacements {
        root.bind_read_only(program, inner)?;
    }

    let disk = Path::new(HUB_MEMORY).join(format!("disk-{}", layout.disk));
    fs::create_dir_all(&disk)?;
    root.bind(&disk, "var/lib")?;
    for (outer, inner) in &layout.shared {
        root.bind(outer, inner)?;
    }
    for (inner, text) in &layout.files {
        root.add_file(inner, text)?;
    }

    std::env::set_current_dir(&root.0)?;
    step("changing the root", pivot_root(".", "."))?;
    step("removing the old root", umount2(".", MntFlags::MNT_DETACH))
}

pub(super) fn mount_memory(folder: &Path) -> io::Result<()> {
    let result = mount(Some("tmpfs"), folder, Some("tmpfs"), MsFlags::MS_NOSUID, Some("mode=755"));
    step(format_args!("mounting memory on {}", folder.display()), result)
}

/// The folder that becomes the root.
struct NewRoot(PathBuf);

impl NewRoot {
    fn path(&self, inner: impl AsRef<Path>) -> PathBuf {
        let inner = inner.as_ref();
        self.0.join(inner.strip_prefix("/").unwrap_or(inner))
    }

    fn add_system(&self, system: &Path) -> io::Result<()> {
        for name in PROGRAM_FOLDERS {
            let folder = system.join(name);
            if folder.is_dir() && !folder.is_symlink() {
                self.bind_read_only(&folder, name)?;
            } else if system.join("usr").join(name).is_dir() {
                symlink(Path::new("usr").join(name), self.path(name))?;
            }
        }
        for name in SETTINGS.into_iter().filter(|name| system.join(name).exists()) {
            self.bind_read_only(&system.join(name), name)?;
        }
        Ok(())
    }

    fn add_devices(&self) -> io::Result<()> {
        for name in DEVICES {
            let device = Path::new("/").join(name);
            if device.exists() {
                self.bind(&device, name)?;
            }
        }
        for (link, target) in LINKS {
            symlink(target, self.path(link))?;
        }

        let options = Some("newinstance,ptmxmode=0666");
        step(
            "mounting /dev/pts",
            mount(Some("devpts"), &self.path("dev/pts"), Some("devpts"), MsFlags::empty(), options),
        )
    }

    /// Mounts `/proc` read-only, because root could change the kernel through it even in a user namespace.
    fn add_processes(&self) -> io::Result<()> {
        let flags = MsFlags::MS_RDONLY | MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
        step("mounting /proc", mount(Some("proc"), &self.path("proc"), Some("proc"), flags, None::<&str>))?;
        if self.path("proc/sysrq-trigger").exists() {
            self.bind(Path::new("/dev/null"), "proc/sysrq-trigger")?;
        }

        for (name, text) in [("loadavg", IDLE_LOAD), ("cmdline", COMMAND_LINE)] {
            let own = Path::new("run/drill").join(name);
            self.add_file(&own, text)?;
            self.bind(&self.path(own), Path::new("proc").join(name))?;
        }
        Ok(())
    }

    /// Writes a file unless it exists. One that begins with `#!` becomes a program.
    fn add_file(&self, inner: &Path, text: &str) -> io::Result<()> {
        let path = self.path(inner);
        if path.exists() {
            return Ok(());
        }

        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        step(inner.display(), fs::write(&path, text))?;
        fs::set_permissions(
            &path,
            fs::Permissions::from_mode(if text.starts_with("#!") { 0o700 } else { 0o600 }),
        )
    }

    fn bind(&self, outer: &Path, inner: impl AsRef<Path>) -> io::Result<()> {
        let target = self.path(inner);
        if outer.is_dir() {
            fs::create_dir_all(&target)?;
        } else if !target.exists() {
            target.parent().map_or(Ok(()), fs::create_dir_all)?;
            fs::write(&target, "")?;
        }

        let flags = MsFlags::MS_BIND | MsFlags::MS_REC;
        step(
            format_args!("mounting {}", outer.display()),
            mount(Some(outer), &target, None::<&str>, flags, None::<&str>),
        )
    }

    fn bind_read_only(&self, outer: &Path, inner: impl AsRef<Path>) -> io::Result<()> {
        self.bind(outer, &inner)?;

        // The flag applies to one mount, and there may be others below it.
        let target = self.path(inner).canonicalize()?;
        for point in mount_points()?.into_iter().filter(|point| point.starts_with(&target)) {
            let mut flags = MsFlags::MS_REMOUNT
                | MsFlags::MS_BIND
                | MsFlags::MS_RDONLY
                | MsFlags::MS_NOSUID
                | MsFlags::MS_NODEV;
            // A user namespace may not clear this flag.
            flags.set(MsFlags::MS_NOEXEC, statvfs(&point)?.flags().contains(FsFlags::ST_NOEXEC));
            let result = mount(None::<&str>, &point, None::<&str>, flags, None::<&str>);
            step(format_args!("making {} read-only", outer.display()), result)?;
        }
        Ok(())
    }
}

fn mount_points() -> io::Result<Vec<PathBuf>> {
    let table = fs::read("/proc/self/mountinfo")?;
    let table = String::from_utf8_lossy(&table);
    let points = table.lines().filter_map(|line| line.split(' ').nth(4));
    Ok(points.map(|point| point.replace("\\040", " ").into()).collect())
}
