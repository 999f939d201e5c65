//! Notes the Unix sockets, named pipes and device files that the programs in namespaces have tried to use.
//!
//! Mounts hide these files, but leave no trace of an attempt. Neither does a ping without a route. So a small filter asks
//! about the calls that could be such an attempt.
//! The filter protects nothing.

use std::collections::BTreeMap;
use std::io::{self, PipeWriter};
use std::net::IpAddr;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex};

use fencelab_base::process::program_folder::suits_programs;
use fencelab_base::sync::lock;
use nix::errno::Errno;
use nix::libc;

use super::caller::{Caller, IpProtocol, Peer};
use super::file_policy::{NAME_CACHE, is_special, names_descriptor};
use super::listener::{Answer, Question};
use super::outside_waits::OutsideWaits;
use super::supervisor::{self, Policy, Supervisor};
use super::{LIBRARY, LIBRARY_FILE, add_library, calls, check_listener};
use crate::sandbox::blocked::ATTEMPT_LIMIT;
use crate::sandbox::channels::DEAD_SOCKET_MODE;
use crate::sandbox::{BlockedAttempts, HostWatch, OtherHost, Reach};

/// The file in a sandbox's folder which says that a named pipe may be allowed, for which a program may wait.
const PIPES_MARK: &str = "has-pipes";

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
    pub(in crate::sandbox) fn start(folder: &Path, keeper: u32, reach: &Reach) -> io::Result<Self> {
        // The library repeats the calls which a signal has interrupted during their question.
        std::fs::write(folder.join(LIBRARY_FILE), LIBRARY)?;
        if reach
            .services
            .iter()
            .any(|path| path.metadata().is_ok_and(|it| it.is_dir() || it.file_type().is_fifo()))
        {
            std::fs::write(folder.join(PIPES_MARK), "")?;
        }
        let namespace = namespace_of(Caller(keeper))?;
        let devices = reach.devices.iter().map(|device| device.address).collect();
        let pingable = (reach.watch() == HostWatch::Every).then_some(devices);
        let policy = WatchPolicy {
            namespace,
            pingable,
            services: reach.services.clone(),
            waits: OutsideWaits::default(),
        };
        let (supervisor, _running) = Supervisor::start(folder, policy)?;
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
pub(in crate::sandbox) struct WatchEntry {
    connection: UnixDatagram,
    has_pipes: bool,
}

impl WatchEntry {
    pub(in crate::sandbox) fn connect(folder: &Path) -> io::Result<Self> {
        Ok(Self { connection: supervisor::connect(folder)?, has_pipes: folder.join(PIPES_MARK).exists() })
    }

    /// Puts this thread, which has to become the program, under the watch.
    pub(in crate::sandbox) fn submit(self, folder: &Path, command: &mut Command) -> io::Result<()> {
        add_library(command, folder.join(LIBRARY_FILE).as_os_str());
        supervisor::submit(self.connection, &calls::watching_program(self.has_pipes))
    }
}

#[derive(Debug)]
struct WatchPolicy {
    namespace: u64,
    /// The addresses besides loopback that answer a ping, if pings to the others are noted.
    pingable: Option<Vec<IpAddr>>,
    /// The sockets and pipes that lead to services outside.
    services: Vec<PathBuf>,
    waits: OutsideWaits,
}

impl WatchPolicy {
    fn note(&self, caller: Caller, attempt: &BlockedAttempts) {
        let namespace = namespace_of(caller).unwrap_or(self.namespace);
        if let Some(attempts) = lock(&ATTEMPTS).get_mut(&namespace)
            && attempts.channels.len() + attempts.hosts.len() < ATTEMPT_LIMIT
        {
            attempts.add(attempt);
        }
    }

    fn is_lost_ping(&self, caller: Caller, socket: i32, address: IpAddr) -> bool {
        self.pingable.as_ref().is_some_and(|devices| !address.is_loopback() && !devices.contains(&address))
            && caller.protocol(socket).is_ok_and(|protocol| protocol == IpProtocol::Icmp)
    }
}

impl Policy for WatchPolicy {
    fn answer(&mut self, question: &Question) -> Answer {
        let caller = Caller(question.thread);
        if let Some(lookup) = read_lookup(question) {
            self.note(caller, &lookup);
            return Answer::Refuse(Errno::EBADF);
        }
        note_service(&mut self.waits, &self.services, question);
        let host = match read_target(caller, question) {
            Ok(Peer::Path(path)) => {
                let Some(hidden) = hidden_channel(caller, &path) else { return Answer::Allow };
                self.note(
                    caller,
                    &BlockedAttempts { channels: [hidden].into(), ..BlockedAttempts::default() },
                );
                return Answer::Refuse(Errno::EACCES);
            }
            Ok(Peer::Ip(peer)) if self.is_lost_ping(caller, question.arguments[0] as i32, peer.ip()) => {
                OtherHost::Pinged(peer.ip())
            }
            // The other errors mean a bad pointer, or a caller that has been killed.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => OtherHost::Unknown,
            _ => return Answer::Allow,
        };
        self.note(caller, &BlockedAttempts { hosts: vec![host], ..BlockedAttempts::default() });
        Answer::Allow
    }

    fn awaits_service(&mut self) -> bool {
        let mut overdue = None;
        let is_waiting = self.waits.is_waiting(|caller| overdue = Some(caller));
        if let Some(caller) = overdue {
            self.note(caller, &BlockedAttempts { has_slow_service: true, ..BlockedAttempts::default() });
        }
        is_waiting
    }

    fn blocked(&self) -> BlockedAttempts {
        lock(&ATTEMPTS).get(&self.namespace).cloned().unwrap_or_default()
    }
}

/// Returns the failed lookup that the preloaded library reports. It connects no socket, and passes a name and a port.
pub(super) fn read_lookup(question: &Question) -> Option<BlockedAttempts> {
    let [socket, name, port, ..] = question.arguments;
    if question.call != libc::SYS_connect || socket as i32 != -1 {
        return None;
    }
    let name = Caller(question.thread).read_path(name).ok()?.into_os_string().into_string().ok()?;
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    let lookups = is_plain.then_some((name, port as u16)).into_iter().collect();
    Some(BlockedAttempts { lookups, ..BlockedAttempts::default() })
}

/// Notes a call that uses one of the sockets and named pipes in `services`, or that turns to the network afterwards.
pub(super) fn note_service(waits: &mut OutsideWaits, services: &[PathBuf], question: &Question) {
    if services.is_empty() {
        return;
    }
    let (caller, socket) = (Caller(question.thread), question.arguments[0] as i32);
    let real = match read_target(caller, question) {
        Ok(Peer::Path(path)) => path.canonicalize().unwrap_or(path),
        Ok(Peer::Ip(_)) => return waits.note_socket(caller, socket, false),
        _ => return,
    };
    match real.metadata().ok().filter(|_| services.iter().any(|service| real.starts_with(service))) {
        Some(file) if file.file_type().is_fifo() => waits.note_pipe(caller, &real),
        Some(file) if file.file_type().is_socket() => waits.note_socket(caller, socket, true),
        _ => {}
    }
}

fn namespace_of(process: Caller) -> io::Result<u64> {
    Ok(process.file("ns/ipc").metadata()?.ino())
}

/// Returns the file that a call opens, or the peer that it addresses.
fn read_target(caller: Caller, question: &Question) -> io::Result<Peer> {
    let arguments = question.arguments;
    let [address, length] = match question.call {
        libc::SYS_connect => [arguments[1], arguments[2]],
        libc::SYS_sendto => [arguments[4], arguments[5]],
        libc::SYS_sendmmsg | libc::SYS_sendmsg => caller.read_words(arguments[1])?,
        call => {
            let Some(argument) = calls::path_arguments().find(|it| it.call == call) else {
                return Ok(Peer::None);
            };
            let given = caller.read_path(arguments[argument.position])?;
            if names_descriptor(&given) {
                return Ok(Peer::None);
            }
            return Ok(Peer::Path(caller.locate(argument.folder(&arguments), &given)));
        }
    };
    Ok(match caller.read_peer(address, length)? {
        Peer::Path(given) => Peer::Path(caller.locate(libc::AT_FDCWD, &given)),
        peer => peer,
    })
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
