//! Decides which files the programs under a filter may change, and which sockets, named pipes and terminals they may use.
//!
//! Landlock enforces the rules for whole folders. It cannot tell a pipe from a file beside it, and reports nothing.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File, Metadata};
use std::os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::libc;
use nix::unistd::{AccessFlags, access};

use super::caller::Caller;
use super::calls::{self, PathArgument, PathUse, WRITING_FLAGS};
use super::listener::{Answer, Question};
use super::private_home::PrivateHomes;
use crate::sandbox::blocked::ATTEMPT_LIMIT;
use crate::sandbox::reach::DEVICES;
use crate::sandbox::{BlockedAttempts, FileReach, Reach, channels};

/// The paths that mean something else in each process. They lead to descriptors that the caller has anyway.
const OWN_DESCRIPTORS: [&str; 6] =
    ["/dev/fd", "/dev/stdin", "/dev/stdout", "/dev/stderr", "/proc/self", "/proc/thread-self"];
/// The C library asks this cache at each lookup, and does without it.
pub(super) const NAME_CACHE: &str = "nscd/socket";
const TERMINALS: &str = "/dev/pts";
/// The start of the paths of POSIX semaphores, without which Python cannot start worker processes.
const SEMAPHORES: &str = "/dev/shm/sem.";
/// libuuid writes this file if it may, for example when Ansible starts. An ordinary user may not, and it does without.
const UUID_CLOCK: &str = "/var/lib/libuuid/clock.txt";

/// What tells a file from a later one that gets the same inode.
type FileIdentity = (u64, u64, Option<std::time::SystemTime>);

#[derive(Debug)]
pub(super) struct FilePolicy {
    pub(super) has_all_sockets: bool,
    pub(super) blocked: BlockedAttempts,
    is_read_only: bool,
    /// The temporary folder of this program, in which everything is allowed.
    own_folder: PathBuf,
    homes: PrivateHomes,
    allowed: BTreeSet<PathBuf>,
    writable: Vec<PathBuf>,
    /// Each file that is opened in the place of another, with the given and the real path of that place.
    replacements: Vec<(PathBuf, [PathBuf; 2])>,
    /// The names of those places. They spare nearly every open for reading the search for its real path.
    replaced_names: BTreeSet<OsString>,
    /// The sockets and pipes that the programs are making, and those that they have made.
    announced_channels: Vec<PathBuf>,
    own_channels: BTreeSet<FileIdentity>,
}

impl FilePolicy {
    pub(super) fn new(
        folder: &Path,
        reach: &Reach,
        replacements: Vec<(PathBuf, PathBuf)>,
        homes: PrivateHomes,
    ) -> Self {
        let replacements =
            Vec::from_iter(replacements.into_iter().map(|(file, place)| (file, [real_path(&place), place])));
        let places = replacements.iter().flat_map(|(_, places)| places);
        Self {
            has_all_sockets: reach.has_all_sockets,
            blocked: BlockedAttempts::default(),
            is_read_only: matches!(reach.files, FileReach::Private),
            own_folder: channels::own_folder().unwrap_or_else(|| folder.to_owned()),
            homes,
            allowed: reach.allowed_paths(),
            writable: reach.writable_paths(),
            replaced_names: places.filter_map(|place| place.file_name()).map(Into::into).collect(),
            replacements,
            announced_channels: Vec::new(),
            own_channels: BTreeSet::new(),
        }
    }

    /// Returns a line for the name of each file that is replaced.
    pub(super) fn replaced_names(&self) -> OsString {
        self.replaced_names.iter().flat_map(|name| [name.as_os_str(), "\n".as_ref()]).collect()
    }

    /// Decides about a call with paths.
    pub(super) fn decide(&mut self, caller: Caller, question: &Question) -> Answer {
        self.find_own_channels();
        for argument in calls::path_arguments().filter(|argument| argument.call == question.call) {
            match self.decide_path(caller, argument, &question.arguments) {
                Answer::Allow => {}
                answer => return answer,
            }
        }
        Answer::Allow
    }

    fn decide_path(&mut self, caller: Caller, argument: &PathArgument, arguments: &[u64; 6]) -> Answer {
        let PathArgument { position, has_folder, usage, .. } = *argument;
        let folder = argument.folder(arguments);
        if usage == PathUse::ChangeOpenFile {
            return self.change_open_file(caller, arguments[position] as i32);
        }
        // Without a path, the call is for a descriptor or fails. Landlock still covers a caller that cannot be read.
        let given = caller.read_path(arguments[position]).unwrap_or_default();
        let is_for_descriptor = names_descriptor(&given);
        if is_for_descriptor && usage == PathUse::Change {
            let number = given.file_name().and_then(|name| name.to_str()?.parse().ok());
            return self.change_open_file(caller, number.unwrap_or(folder));
        }
        if is_for_descriptor {
            return Answer::Allow;
        }

        let flags = arguments[position + 1] as i32;
        let path = caller.locate(folder, &given);
        if usage == PathUse::Open && flags & WRITING_FLAGS == 0 {
            let is_ordinary = self.is_ordinary_read(&given, &path);
            return if is_ordinary { Answer::Allow } else { self.open(caller, &path, flags) };
        }

        // `rm` has seen a link there, and would fail if a folder took its place.
        let is_unlink = usage == PathUse::Unlink && !(has_folder && flags & libc::AT_REMOVEDIR != 0);
        self.copy_into_home(path.parent().filter(|_| is_unlink).unwrap_or(&path));
        let exists = path.symlink_metadata().is_ok();
        match usage {
            PathUse::Open => self.open(caller, &path, flags),
            PathUse::Overwrite => self.open(caller, &path, libc::O_WRONLY | libc::O_CREAT | libc::O_TRUNC),
            PathUse::MakeNode => self.create_channel(&path),
            // The kernel refuses these by itself, and callers such as `mkdir -p` and `rm -f` expect its error.
            PathUse::Create if exists => Answer::Allow,
            PathUse::Unlink | PathUse::Remove | PathUse::Change if !exists => Answer::Allow,
            PathUse::Create => self.write(real_entry(&path)),
            PathUse::Unlink | PathUse::Remove | PathUse::Replace => self.change(real_entry(&path)),
            PathUse::Change | PathUse::ChangeOpenFile => self.change(real_path(&path)),
        }
    }

    /// Returns whether an open for reading finds an ordinary file that is not replaced, or nothing.
    fn is_ordinary_read(&self, given: &Path, path: &Path) -> bool {
        if given.file_name().is_some_and(|name| self.replaced_names.contains(name)) {
            return false;
        }
        // Landlock keeps a program from the descriptors of the processes outside.
        given.as_os_str().as_encoded_bytes().starts_with(b"/proc/")
            || !path.metadata().is_ok_and(|metadata| is_special(&metadata))
    }

    /// Makes a path writable, if it leads through a hidden entry of a private home.
    fn copy_into_home(&self, path: &Path) {
        if !self.is_read_only {
            return;
        }
        for link in Vec::from_iter(path.ancestors()).into_iter().rev().filter(|it| it.is_symlink()) {
            // If the link stays, it leads to a read-only file, and the change is reported as blocked.
            let _ = self.homes.replace_link(&real_entry(link));
        }
    }

    /// A descriptor without a path, such as that of a pipe, leads to nothing of the user's.
    fn change_open_file(&mut self, caller: Caller, descriptor: i32) -> Answer {
        match caller.descriptor(descriptor).canonicalize() {
            Ok(real) if !DEVICES.iter().any(|device| real == Path::new(device)) => self.change(real),
            _ => Answer::Allow,
        }
    }

    fn open(&mut self, caller: Caller, path: &Path, flags: i32) -> Answer {
        let real = real_path(path);
        if let Some((file, _)) =
            self.replacements.iter().find(|(_, places)| places.iter().any(|it| *it == real || it == path))
        {
            return open_replacement(file, flags);
        }
        let metadata = match real.metadata() {
            Ok(metadata) if is_special(&metadata) => metadata,
            _ if flags & WRITING_FLAGS == 0 => return Answer::Allow,
            Err(_) if flags & libc::O_CREAT == 0 => return Answer::Allow,
            _ => return self.write(real),
        };

        let is_allowed = if channels::is_channel(metadata.file_type()) {
            self.may_use_channel(&real, &metadata)
        } else {
            self.may_use_device(caller, &real)
        };
        self.allow_or_note(is_allowed, real)
    }

    /// Decides about a connection to the Unix socket at a path.
    pub(super) fn connect(&mut self, path: &Path) -> Answer {
        if self.has_all_sockets {
            return Answer::Allow;
        }
        self.find_own_channels();
        let Ok(metadata) = path.metadata() else { return Answer::Refuse(Errno::ENOENT) };
        if !metadata.file_type().is_socket() {
            return Answer::Refuse(Errno::ECONNREFUSED);
        }
        let real = real_path(path);
        if real.ends_with(NAME_CACHE) {
            return Answer::Refuse(Errno::ENOENT);
        }
        self.allow_or_note(self.may_use_channel(&real, &metadata), real)
    }

    /// Decides about making a socket or a named pipe, which the programs may then use.
    pub(super) fn create_channel(&mut self, path: &Path) -> Answer {
        if path.symlink_metadata().is_ok() {
            return Answer::Allow;
        }
        self.copy_into_home(path);
        let real = real_entry(path);
        self.announced_channels.extend((self.announced_channels.len() < ATTEMPT_LIMIT).then(|| real.clone()));
        self.change(real)
    }

    /// Notes the announced channels that exist by now. ssh renames its socket after it has begun to listen.
    pub(super) fn find_own_channels(&mut self) {
        self.announced_channels.retain(|path| {
            let metadata = path.symlink_metadata();
            self.own_channels.extend(metadata.as_ref().map(identity));
            metadata.is_err()
        });
    }

    fn may_use_channel(&self, real: &Path, metadata: &Metadata) -> bool {
        self.has_all_sockets
            || real.starts_with(&self.own_folder)
            || self.is_allowed(real)
            || self.own_channels.contains(&identity(metadata))
    }

    fn may_use_device(&self, caller: Caller, real: &Path) -> bool {
        let is_harmless = real.starts_with("/dev") && real.ends_with("ptmx")
            || DEVICES.iter().any(|device| real == Path::new(device));
        is_harmless || self.is_allowed(real) || real.starts_with(TERMINALS) && caller.has_terminal(real)
    }

    fn is_allowed(&self, real: &Path) -> bool {
        real.ancestors().any(|path| self.allowed.contains(path))
    }

    fn allow_or_note(&mut self, is_allowed: bool, real: PathBuf) -> Answer {
        if is_allowed {
            return Answer::Allow;
        }
        self.blocked.channels.extend((self.blocked.channels.len() < ATTEMPT_LIMIT).then_some(real));
        Answer::Refuse(Errno::EACCES)
    }

    /// Decides about writing or creating a file. An attempt that fails outside the sandbox too is not noted.
    fn write(&mut self, real: PathBuf) -> Answer {
        if !self.is_read_only || real.starts_with(&self.own_folder) {
            return self.change(real);
        }
        let target = if real.exists() { real.clone() } else { real.with_file_name(".") };
        match access(&target, AccessFlags::W_OK) {
            Err(error @ (Errno::ENOENT | Errno::ENOTDIR | Errno::EACCES)) => Answer::Refuse(error),
            _ if real == Path::new(UUID_CLOCK) => Answer::Refuse(Errno::EACCES),
            _ => self.change(real),
        }
    }

    fn change(&mut self, real: PathBuf) -> Answer {
        if self.writable.iter().any(|path| real.starts_with(path)) {
            return Answer::Allow;
        }
        let real = self.homes.read_only_original(&real).unwrap_or(real);
        let is_semaphore = real.as_os_str().as_encoded_bytes().starts_with(SEMAPHORES.as_bytes());
        let is_terminal = real.starts_with(TERMINALS);
        if !self.is_read_only || real.starts_with(&self.own_folder) || is_semaphore || is_terminal {
            return Answer::Allow;
        }
        self.blocked.changes.extend((self.blocked.changes.len() < ATTEMPT_LIMIT).then_some(real));
        Answer::Refuse(Errno::EROFS)
    }
}

fn open_replacement(file: &Path, flags: i32) -> Answer {
    let access = flags & libc::O_ACCMODE;
    let further = flags & (libc::O_APPEND | libc::O_NONBLOCK | libc::O_PATH) | libc::O_NOCTTY;
    let mut options = File::options();
    match options
        .read(access != libc::O_WRONLY)
        .write(access != libc::O_RDONLY)
        .custom_flags(further)
        .open(file)
    {
        Ok(file) => Answer::Open(file, flags),
        Err(error) => Answer::Refuse(error.raw_os_error().map_or(Errno::EIO, Errno::from_raw)),
    }
}

pub(super) fn names_descriptor(given: &Path) -> bool {
    given.as_os_str().is_empty() || OWN_DESCRIPTORS.iter().any(|own| given.starts_with(own))
}

/// Returns whether a file is a socket, a named pipe or a device file.
pub(super) fn is_special(metadata: &Metadata) -> bool {
    !metadata.is_file() && !metadata.is_dir()
}

fn identity(metadata: &Metadata) -> FileIdentity {
    (metadata.dev(), metadata.ino(), metadata.created().ok())
}

/// Returns the real path of a file, or that of its entry if it does not exist.
fn real_path(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| real_entry(path))
}

/// Returns the real path of an entry in a folder. If the entry is a link, that is not followed.
fn real_entry(path: &Path) -> PathBuf {
    match (path.parent(), path.file_name()) {
        (Some(folder), Some(name)) => real_path(folder).join(name),
        _ => fs::canonicalize(path).unwrap_or_else(|_| path.to_owned()),
    }
}
