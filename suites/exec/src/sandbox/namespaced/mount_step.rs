//! The steps that build the file system of a sandbox, and how a helper carries them out in its mount namespace.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::{FileTypeExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::mount::{MsFlags, mount};
use nix::sys::stat::{Mode, SFlag, mknod};
use serde::{Deserialize, Serialize};

use crate::namespaces::step;
use crate::sandbox::channels::DEAD_SOCKET_MODE;

/// The empty file in the folder of a sandbox that takes the place of a hidden one.
const EMPTY_FILE: &str = "empty";
/// The same for a socket. A script that checks with `test -S` first still shows that it wants the socket.
const DEAD_SOCKET: &str = "dead-socket";

pub(super) const NONE: Option<&str> = None;

/// One change of the mounts. A relative path starts in the folder of the sandbox, which may get covered itself.
///
/// The paths are of the type `OsString`, because JSON can hold those even if they are not UTF-8.
#[derive(Debug, Deserialize, Serialize)]
pub(super) enum MountStep {
    /// Makes the first path appear at the second, with all mounts below it.
    Bind(OsString, OsString),
    /// Puts an empty, read-only file in the place of a file or a named pipe, or a dead socket in that of a socket, if that is still there.
    Hide(OsString),
    /// Makes all mounts at or below a path read-only, except `/proc` itself.
    ReadOnly(OsString),
    /// Makes a folder writable again.
    Writable(OsString),
    /// Keeps the device node at a mount point from being opened.
    Unusable(OsString),
    /// Mounts a new set of pseudo-terminals.
    Terminals(OsString),
    /// Makes a pseudo-terminal of the machine appear in such a set, under this number.
    ShowTerminal { source: OsString, set: OsString, number: u32 },
}

/// Keeps the mounts of this namespace and those of the machine from affecting each other.
pub(super) fn detach_from_machine() -> io::Result<()> {
    step("making the mounts private", mount(NONE, "/", NONE, MsFlags::MS_REC | MsFlags::MS_PRIVATE, NONE))
}

/// Carries out the steps in the current folder. The returned files must stay open as long as the sandbox exists.
pub(super) fn carry_out(steps: &[MountStep]) -> io::Result<Vec<File>> {
    fs::write(EMPTY_FILE, "")?;
    mknod(DEAD_SOCKET, SFlag::S_IFSOCK, Mode::from_bits_truncate(DEAD_SOCKET_MODE), 0)?;
    for stand_in in [EMPTY_FILE, DEAD_SOCKET].map(Path::new) {
        bind(stand_in, stand_in)?;
        make_read_only(&std::path::absolute(stand_in)?)?;
    }

    let mut held = Vec::new();
    for one in steps {
        step(format_args!("the mount {one:?}"), one.carry_out(&mut held))?;
    }
    Ok(held)
}

impl MountStep {
    fn carry_out(&self, held: &mut Vec<File>) -> io::Result<()> {
        match self {
            Self::Bind(source, target) => bind(source.as_ref(), target.as_ref())?,
            Self::Hide(path) => match bind(stand_in_for(path.as_ref()), path.as_ref()) {
                // What we cannot reach, the program cannot reach either.
                Err(Errno::ENOENT | Errno::ENOTDIR | Errno::EACCES) => {}
                result => result?,
            },
            Self::ReadOnly(path) => make_read_only(path.as_ref())?,
            Self::Writable(path) => {
                bind(path.as_ref(), path.as_ref())?;
                make_writable(path.as_ref())?;
            }
            Self::Unusable(path) => {
                remount(path.as_ref(), MsFlags::MS_NODEV | MsFlags::MS_NOSUID | MsFlags::MS_NOEXEC)?;
            }
            Self::Terminals(path) => {
                let options = Some("newinstance,ptmxmode=0666");
                mount(Some("devpts"), Path::new(path), Some("devpts"), MsFlags::empty(), options)?;
            }
            Self::ShowTerminal { source, set, number } => {
                let target = Path::new(set).join(number.to_string());
                held.extend(open_terminals_until(Path::new(set), &target)?);
                bind(source.as_ref(), &target)?;
            }
        }
        Ok(())
    }
}

fn stand_in_for(path: &Path) -> &'static Path {
    let is_socket = path.metadata().is_ok_and(|metadata| metadata.file_type().is_socket());
    Path::new(if is_socket { DEAD_SOCKET } else { EMPTY_FILE })
}

pub(super) fn bind(source: &Path, target: &Path) -> nix::Result<()> {
    mount(Some(source), target, NONE, MsFlags::MS_BIND | MsFlags::MS_REC, NONE)
}

fn remount(path: &Path, flags: MsFlags) -> nix::Result<()> {
    mount(NONE, path, NONE, MsFlags::MS_REMOUNT | MsFlags::MS_BIND | flags, NONE)
}

pub(super) fn make_writable(mount_point: &Path) -> io::Result<()> {
    let flags = mount_points()?.remove(&fs::canonicalize(mount_point)?).unwrap_or(MsFlags::empty());
    Ok(remount(mount_point, flags - MsFlags::MS_RDONLY)?)
}

pub(super) fn make_read_only(root: &Path) -> io::Result<()> {
    for (path, flags) in mount_points()? {
        // A process writes the ids of a new user namespace into /proc.
        if !path.starts_with(root) || path == Path::new("/proc") || flags.contains(MsFlags::MS_RDONLY) {
            continue;
        }
        match remount(&path, flags | MsFlags::MS_RDONLY) {
            // The mount lies under another one, or in a folder that the user cannot enter.
            Ok(()) | Err(Errno::ENOENT | Errno::ENOTDIR | Errno::EINVAL | Errno::EACCES) => {}
            Err(error) => return step(path.display(), Err(error)),
        }
    }
    Ok(())
}

/// A pseudo-terminal exists only while its master is open, and each new one gets the lowest free number. Returns the
/// master of `wanted`, unless that terminal existed before.
fn open_terminals_until(set: &Path, wanted: &Path) -> io::Result<Option<File>> {
    let mut masters = Vec::new();
    while !wanted.exists() {
        let mut options = File::options();
        masters
            .push(options.read(true).write(true).custom_flags(nix::libc::O_NOCTTY).open(set.join("ptmx"))?);
    }
    Ok(masters.pop())
}

/// Returns each mount point of this process, with the flags that a remount has to repeat.
pub(in crate::sandbox) fn mount_points() -> io::Result<BTreeMap<PathBuf, MsFlags>> {
    Ok(parse_mount_points(&fs::read("/proc/self/mountinfo")?))
}

/// Reads the format of proc_pid_mountinfo(5). Of several mounts at one point, the last is on top.
fn parse_mount_points(table: &[u8]) -> BTreeMap<PathBuf, MsFlags> {
    let mut points = BTreeMap::new();
    for line in table.split(|byte| *byte == b'\n') {
        let mut fields = line.split(|byte| *byte == b' ').skip(4);
        let (Some(path), Some(options)) = (fields.next(), fields.next()) else { continue };
        let flags = options.split(|byte| *byte == b',').map(|option| match option {
            b"ro" => MsFlags::MS_RDONLY,
            b"nodev" => MsFlags::MS_NODEV,
            b"noexec" => MsFlags::MS_NOEXEC,
            b"nosuid" => MsFlags::MS_NOSUID,
            _ => MsFlags::empty(),
        });
        points.insert(unescape(path), flags.collect());
    }
    points
}

/// The kernel writes a blank in a path as `\040`.
fn unescape(mut text: &[u8]) -> PathBuf {
    let mut bytes = Vec::new();
    loop {
        text = match text {
            [b'\\', a @ b'0'..=b'3', b @ b'0'..=b'7', c @ b'0'..=b'7', rest @ ..] => {
                bytes.push((a - b'0') << 6 | (b - b'0') << 3 | (c - b'0'));
                rest
            }
            [byte, rest @ ..] => {
                bytes.push(*byte);
                rest
            }
            [] => return OsString::from_vec(bytes).into(),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mount_point_has_the_flags_of_its_top_mount() {
        let table = b"1 0 8:1 / /my\\040disk rw,noexec - ext4 /dev/a rw\n\
                      2 1 8:2 / /my\\040disk ro,nosuid,relatime - ext4 /dev/b rw\n";

        let expected = [(PathBuf::from("/my disk"), MsFlags::MS_RDONLY | MsFlags::MS_NOSUID)];
        assert_eq!(parse_mount_points(table), BTreeMap::from(expected));
    }
}
