//! Finds the Unix sockets and named pipes of this machine. Each leads to a process that may reach a real device.
//!
//! The kernel has no complete list of them, so this combines what `/proc` shows with a search of the usual folders.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, FileType};
use std::io::ErrorKind;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use nix::unistd::geteuid;

use super::namespaced::mount_points;
use super::walk::walk;

/// The folders that are searched in depth, besides the home and the current one.
const USUAL_FOLDERS: [&str; 8] = ["/dev/shm", "/etc", "/opt", "/run", "/srv", "/tmp", "/var", "/var/tmp"];
/// The number of folders that are read below each of those.
const FOLDER_LIMIT: usize = 300;

/// The mode of the socket that takes the place of a hidden one. No server gives its socket the sticky bit.
pub(super) const DEAD_SOCKET_MODE: u32 = nix::libc::S_IFSOCK | nix::libc::S_ISVTX;

/// Returns whether a file is a socket or a named pipe.
pub(super) fn is_channel(kind: FileType) -> bool {
    kind.is_socket() || kind.is_fifo()
}

/// Returns the real paths of the sockets and named pipes that existed when this process first asked, apart from its own.
pub(super) fn of_machine() -> &'static BTreeSet<PathBuf> {
    static FOUND: LazyLock<BTreeSet<PathBuf>> = LazyLock::new(|| find(&own_folder().unwrap_or_default()));
    &FOUND
}

/// Returns the temporary folder of this process, unless that is the one that all programs share.
pub(super) fn own_folder() -> Option<PathBuf> {
    let folder = tempfile::env::temp_dir();
    folder.canonicalize().ok().filter(|_| folder != std::env::temp_dir())
}

/// Returns the real paths of the sockets and named pipes outside of `own_folder`, which may be empty.
fn find(own_folder: &Path) -> BTreeSet<PathBuf> {
    let used = UsedPaths::read();
    let mut found = BTreeSet::new();
    let mut search = |folder: &Path, limit: usize| {
        walk(folder, limit, |entry| {
            let Ok(kind) = entry.file_type() else { return false };
            if is_channel(kind) {
                found.insert(entry.path());
            }
            kind.is_dir() && entry.path() != own_folder
        });
    };

    let personal = [std::env::current_dir().ok(), std::env::home_dir(), Some(std::env::temp_dir())];
    let roots = USUAL_FOLDERS.map(PathBuf::from).into_iter().chain(personal.into_iter().flatten());
    for root in BTreeSet::from_iter(roots.flat_map(fs::canonicalize)) {
        if root != Path::new("/") {
            search(&root, FOLDER_LIMIT);
        }
    }
    // ssh binds its socket under a temporary name and then renames it, so the whole folder counts.
    let socket_folders = used.sockets.iter().filter_map(|socket| socket.parent());
    for folder in BTreeSet::from_iter(socket_folders.chain(used.folders.iter().map(PathBuf::as_path))) {
        search(folder, 1);
    }

    // A container gets a socket of its host as a mount.
    let mounted = mount_points().unwrap_or_default().into_keys();
    let single = mounted.chain(used.files);
    found.extend(single.filter(|path| path.symlink_metadata().is_ok_and(|it| is_channel(it.file_type()))));

    found.retain(|path| used.sockets.contains(path) || !is_own_leftover(path));
    found
        .iter()
        .flat_map(fs::canonicalize)
        .filter(|path| !path.ancestors().any(|it| it == own_folder))
        .collect()
}

/// The paths that the visible processes use.
#[derive(Default)]
struct UsedPaths {
    /// The names under which sockets were bound, in any network namespace.
    sockets: BTreeSet<PathBuf>,
    /// The working folders, where a relative name starts.
    folders: BTreeSet<PathBuf>,
    /// The open files.
    files: BTreeSet<PathBuf>,
}

impl UsedPaths {
    fn read() -> Self {
        let mut used = Self::default();
        let mut networks = BTreeSet::new();
        for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
            if !entry.file_name().as_bytes().iter().all(u8::is_ascii_digit) {
                continue;
            }
            let process = entry.path();
            // All processes of one network share the inode of this table.
            let table = process.join("net/unix");
            if table.metadata().is_ok_and(|metadata| networks.insert(metadata.ino())) {
                used.sockets.extend(bound_paths(&fs::read(table).unwrap_or_default()));
            }
            used.folders.extend(fs::read_link(process.join("cwd")));
            let descriptors = fs::read_dir(process.join("fd")).into_iter().flatten().flatten();
            used.files
                .extend(descriptors.flat_map(|it| fs::read_link(it.path())).filter(|it| it.is_absolute()));
        }
        used
    }
}

/// Returns the absolute paths in `/proc/net/unix`. A path is the eighth column, and may have blanks.
fn bound_paths(table: &[u8]) -> impl Iterator<Item = PathBuf> {
    table.split(|byte| *byte == b'\n').filter_map(|line| {
        let start = line.iter().position(|byte| matches!(byte, b'/' | b'@'))?;
        (line[start] == b'/' && line[..start].ends_with(b" "))
            .then(|| OsStr::from_bytes(&line[start..]).into())
    })
}

/// Returns whether a socket belongs to the user and nothing is bound to it. The command may have left it behind in an
/// earlier run, and could not replace it if it were hidden.
fn is_own_leftover(path: &Path) -> bool {
    let is_own =
        |metadata: fs::Metadata| metadata.file_type().is_socket() && metadata.uid() == geteuid().as_raw();
    if !path.symlink_metadata().is_ok_and(is_own) || path.starts_with("/run") {
        return false;
    }
    // The kernel answers this by itself. A server notices nothing, because no datagram is sent.
    let result = UnixDatagram::unbound().and_then(|socket| socket.connect(path));
    result.is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused)
}

#[cfg(test)]
mod tests {
    use std::os::unix::net::UnixListener;

    use super::*;

    #[test]
    fn only_absolute_paths_are_taken_from_the_table() {
        let table = b"Num RefCount Protocol Flags Type St Inode Path\n\
                      0: 2 0 10000 1 1 77 /run/my daemon/socket\n0: 2 0 10000 1 1 78 @/abstract\n\
                      0: 2 0 10000 1 1 79 relative/socket\n0: 3 0 0 1 3 80\n";

        assert_eq!(Vec::from_iter(bound_paths(table)), [Path::new("/run/my daemon/socket")]);
    }

    #[test]
    fn a_renamed_socket_and_a_pipe_are_found_but_not_a_leftover() {
        let folder = tempfile::tempdir_in("/tmp").unwrap();
        let path = |name: &str| folder.path().canonicalize().unwrap().join(name);
        let _listener = UnixListener::bind(path("temporary")).unwrap();
        fs::rename(path("temporary"), path("shared")).unwrap();
        nix::unistd::mkfifo(&path("pipe"), nix::sys::stat::Mode::S_IRWXU).unwrap();
        let socket = nix::sys::stat::SFlag::S_IFSOCK;
        nix::sys::stat::mknod(&path("leftover"), socket, nix::sys::stat::Mode::S_IRWXU, 0).unwrap();

        let mut found = find(Path::new("/nonexistent"));

        found.retain(|channel| channel.starts_with(path("")));
        assert_eq!(found, BTreeSet::from([path("pipe"), path("shared")]));
    }
}
