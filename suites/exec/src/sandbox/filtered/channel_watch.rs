//! Notes the Unix sockets, named pipes and device files that the programs in namespaces have tried to use.
//!
//! Mounts hide these files, but leave no trace of an attempt. So a small filter asks about the calls that could use one.
//! The filter protects nothing.

use std::collections::BTreeMap;
use std::io::{self, PipeWriter};
use std::os::unix::fs::MetadataExt;
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use nix::errno::Errno;
use nix::libc;

use super::caller::{Caller, Peer};
use super::file_policy::{NAME_CACHE, is_special, names_descriptor};
use super::listener::{Answer, Question};
use super::supervisor::{self, Policy, Supervisor};
use super::{LIBRARY, LIBRARY_FILE, add_library, calls, check_listener};
use crate::programs::suits_programs;
use crate::sandbox::blocked::ATTEMPT_LIMIT;
use crate::sandbox::channels::DEAD_SOCKET_MODE;
use crate::sandbox::{BlockedAttempts, OtherHost};

/// The attempts in each sandbox, by the inode of its IPC namespace. The fork of a warm interpreter moves to the sandbox of
/// its run, but still asks the supervisor of the interpreter's sandbox.
static ATTEMPTS: Mutex<BTreeMap<u64, BlockedAttempts>> = Mutex::new(BTreeMap::new());

#[derive(Debug)]
pub(in crate::sandbox) struct ChannelWatch {
    namespace: u64,
    supervisor: Arc<Supervisor>,
    _running: PipeWriter,
}

impl ChannelWatch {
    /// Returns why the sandbox in `folder` cannot have a watch, if there is a reason.
    pub(in crate::sandbox) fn find_obstacle(folder: &Path) -> Option<String> {
        if let Err(why) = check_listener() {
            return Some(format!("it has no filter for system calls ({why}); run it on another machine"));
        }
        (!suits_programs(folder)).then(|| {
            format!("programs cannot load a library from {}; set TMPDIR to another folder", folder.display())
        })
    }

    /// Watches the sandbox in `folder`, whose namespaces are those of the process `keeper`.
    pub(in crate::sandbox) fn start(folder: &Path, keeper: u32) -> io::Result<Self> {
        // The library repeats the calls which a signal has interrupted during their question.
        std::fs::write(folder.join(LIBRARY_FILE), LIBRARY)?;
        let namespace = namespace_of(Caller(keeper))?;
        let (supervisor, _running) = Supervisor::start(folder, WatchPolicy { namespace })?;
        lock(&ATTEMPTS).insert(namespace, BlockedAttempts::default());
        Ok(Self { namespace, supervisor, _running })
    }

    pub(in crate::sandbox) fn blocked(&self) -> BlockedAttempts {
        self.supervisor.blocked()
    }
}

impl Drop for ChannelWatch {
    fn drop(&mut self) {
        lock(&ATTEMPTS).remove(&self.namespace);
    }
}

/// The helper's connection to the watch. It is made before the helper joins the namespaces, which hide that socket.
pub(in crate::sandbox) struct WatchEntry(UnixDatagram);

impl WatchEntry {
    pub(in crate::sandbox) fn connect(folder: &Path) -> io::Result<Self> {
        supervisor::connect(folder).map(Self)
    }

    /// Puts this thread, which has to become the program, under the watch.
    pub(in crate::sandbox) fn submit(self, folder: &Path, command: &mut Command) -> io::Result<()> {
        add_library(command, folder.join(LIBRARY_FILE).as_os_str());
        supervisor::submit(self.0, &calls::watching_program())
    }
}

#[derive(Debug)]
struct WatchPolicy {
    namespace: u64,
}

impl WatchPolicy {
    fn note(&self, caller: Caller, attempt: &BlockedAttempts) {
        let namespace = namespace_of(caller).unwrap_or(self.namespace);
        if let Some(attempts) = lock(&ATTEMPTS).get_mut(&namespace)
            && attempts.channels.len() < ATTEMPT_LIMIT
        {
            attempts.add(attempt);
        }
    }
}

impl Policy for WatchPolicy {
    fn answer(&mut self, question: &Question) -> Answer {
        let caller = Caller(question.thread);
        let path = named_path(caller, question);
        // The other errors mean a bad pointer, or a caller that has been killed.
        if path.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied) {
            self.note(
                caller,
                &BlockedAttempts { hosts: vec![OtherHost::Unknown], ..BlockedAttempts::default() },
            );
        }
        let Some(hidden) = path.ok().flatten().and_then(|path| hidden_channel(caller, &path)) else {
            return Answer::Allow;
        };
        self.note(caller, &BlockedAttempts { channels: [hidden].into(), ..BlockedAttempts::default() });
        Answer::Refuse(Errno::EACCES)
    }

    fn blocked(&self) -> BlockedAttempts {
        lock(&ATTEMPTS).get(&self.namespace).cloned().unwrap_or_default()
    }
}

fn namespace_of(process: Caller) -> io::Result<u64> {
    Ok(process.file("ns/ipc").metadata()?.ino())
}

/// Returns the file that a call opens, or the socket that it addresses.
fn named_path(caller: Caller, question: &Question) -> io::Result<Option<PathBuf>> {
    let arguments = question.arguments;
    let [address, length] = match question.call {
        libc::SYS_connect => [arguments[1], arguments[2]],
        libc::SYS_sendto => [arguments[4], arguments[5]],
        libc::SYS_sendmmsg | libc::SYS_sendmsg => caller.read_words(arguments[1])?,
        call => {
            let Some(argument) = calls::path_arguments().find(|argument| argument.call == call) else {
                return Ok(None);
            };
            let given = caller.read_path(arguments[argument.position])?;
            return Ok(
                (!names_descriptor(&given)).then(|| caller.locate(argument.folder(&arguments), &given))
            );
        }
    };
    let Peer::Path(given) = caller.read_peer(address, length)? else { return Ok(None) };
    Ok(Some(caller.locate(libc::AT_FDCWD, &given)))
}

/// Returns the real path of a socket, a named pipe or a device file of the machine, unless the caller has one there too.
fn hidden_channel(caller: Caller, path: &Path) -> Option<PathBuf> {
    let real =
        path.canonicalize().ok().filter(|real| is_special_file(real) && !real.ends_with(NAME_CACHE))?;
    let inside = caller.file("root").join(real.strip_prefix("/").ok()?);
    let is_shown = inside.metadata().is_ok_and(|it| is_special(&it) && it.mode() != DEAD_SOCKET_MODE);
    // A caller that has been killed meanwhile has no files at all.
    (!is_shown && caller.file("root").exists()).then_some(real)
}

fn is_special_file(path: &Path) -> bool {
    path.metadata().is_ok_and(|metadata| is_special(&metadata))
}
