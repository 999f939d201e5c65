//! Answers the questions of the observed programs, each in a thread of its own.

use std::collections::HashMap;
use std::ffi::{OsStr, OsString};
use std::fs::{self, Permissions};
use std::io;
use std::net::IpAddr;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use nix::libc;
use nix::sys::socket::sockopt::PeerCredentials;
use nix::sys::socket::{Shutdown, getsockopt, shutdown};
use nix::unistd::geteuid;

use super::program::{ProgramKind, StarterIds};
use super::starter::{self, StartMode};
use super::{Contact, ObserverPolicy, Transport};
use crate::observer_messages::{self, Fields, SOCKET_FILE, parse};
use crate::procfs::{ProcessState, ProgramCall, file_of};
use crate::programs::is_program;

/// When this many calls are known, those of the processes that have ended are forgotten.
const CALLS_MAX: usize = 4096;

/// The thread that accepts questions. It ends when this is dropped.
#[derive(Debug)]
pub(super) struct AnswerService(UnixListener);

pub(super) struct Answers {
    folder: PathBuf,
    /// This program, which is also the starter.
    own_program: PathBuf,
    policy: Arc<dyn ObserverPolicy>,
    /// The answer that names the watched files.
    watch: Fields,
    calls: Mutex<HashMap<u32, KnownCall>>,
    names: Mutex<HashMap<IpAddr, Vec<String>>>,
}

#[derive(Clone)]
struct KnownCall {
    call: Arc<ProgramCall>,
    started: u64,
    role: CallRole,
}

#[derive(Clone, Copy, Eq, PartialEq)]
enum CallRole {
    Ordinary,
    /// It has been told to become its wrapper.
    Wrapped,
    Wrapper,
    Starter,
}

impl AnswerService {
    pub(super) fn start(answers: Answers) -> io::Result<Self> {
        let path = answers.folder.join(SOCKET_FILE);
        let listener = UnixListener::bind(&path)?;
        fs::set_permissions(&path, Permissions::from_mode(0o666))?;
        let (own, answers) = (listener.try_clone()?, Arc::new(answers));
        std::thread::Builder::new().name("observer".to_owned()).spawn(move || accept(&own, &answers))?;
        Ok(Self(listener))
    }
}

impl Drop for AnswerService {
    fn drop(&mut self) {
        // This refuses further questions, and ends the wait of the thread.
        let _ = shutdown(std::os::fd::AsRawFd::as_raw_fd(&self.0), Shutdown::Both);
    }
}

fn accept(listener: &UnixListener, answers: &Arc<Answers>) {
    for stream in listener.incoming() {
        match stream {
            Ok(stream) => {
                let answers = Arc::clone(answers);
                // Without an answer, the program goes on by itself.
                let _ = std::thread::Builder::new().spawn(move || answers.serve(stream));
            }
            Err(error) if error.kind() == io::ErrorKind::InvalidInput => return,
            Err(_) => std::thread::yield_now(),
        }
    }
}

impl Answers {
    pub(super) fn new(folder: &Path, own_program: &Path, policy: Arc<dyn ObserverPolicy>) -> Self {
        let watched = policy.watched_files();
        let inodes = watched.files.iter().flat_map(fs::metadata).map(|file| file.ino().to_string().into());
        let mut watch = Fields::from(["watch", watched.name_part.unwrap_or_default()].map(OsString::from));
        watch.extend(inodes);
        if watched.files.is_empty() && watched.name_part.is_none() {
            watch.clear();
        }
        let (folder, own_program) = (folder.to_owned(), own_program.to_owned());
        Self { folder, own_program, policy, watch, calls: Mutex::default(), names: Mutex::default() }
    }

    fn serve(&self, mut stream: UnixStream) -> io::Result<()> {
        let peer = getsockopt(&stream, PeerCredentials)?;
        let asker = peer.pid().cast_unsigned();
        if peer.uid() != geteuid().as_raw() && !is_descendant(asker) {
            return Ok(());
        }
        let [kind, about, fields @ ..] = &observer_messages::read(&mut stream)?[..] else { return Ok(()) };
        let process = parse(about).unwrap_or(asker);

        let answer = match kind.to_str().unwrap_or_default() {
            "start" => Some(self.note_start(process)),
            "starter" => Some(self.note_starter(process)),
            "exec" => self.choose_start(process, StarterIds { user: peer.uid(), group: peer.gid() }, fields),
            "connect" => self.route(process, fields, true),
            "send" => self.route(process, fields, false),
            "name" => self.note_name(fields),
            "open" => self.replace_file(process, fields),
            "unobserved" => {
                let call = self.call_of(process);
                self.policy.note_unobserved(&call.program, &call.arguments);
                None
            }
            _ => None,
        };
        observer_messages::write(&mut stream, &answer.unwrap_or_default())
    }

    fn known(&self, process: u32) -> Option<KnownCall> {
        let started = ProcessState::read(process)?.started;
        lock(&self.calls).get(&process).filter(|known| known.started == started).cloned()
    }

    fn role_of(&self, process: u32) -> Option<CallRole> {
        self.known(process).map(|known| known.role)
    }

    /// Returns the call as it was at the start. A fork has not reported its own.
    fn call_of(&self, process: u32) -> Arc<ProgramCall> {
        self.known(process).map_or_else(|| Arc::new(ProgramCall::read(process)), |known| known.call)
    }

    fn remember(&self, call: ProgramCall, role: CallRole) {
        let started = ProcessState::read(call.process).unwrap_or_default().started;
        let mut calls = lock(&self.calls);
        if calls.len() >= CALLS_MAX {
            calls.retain(|process, _| file_of(*process, "stat").exists());
        }
        calls.insert(call.process, KnownCall { call: Arc::new(call), started, role });
    }

    fn note_start(&self, process: u32) -> Fields {
        let call = ProgramCall::read(process);
        let earlier = self.role_of(process);
        let of_parent = ProcessState::read(process).and_then(|state| self.role_of(state.parent));
        let is_from_wrapper = [earlier, of_parent].contains(&Some(CallRole::Wrapper));

        if let Some(words) = self.policy.wrapper(&call.program).filter(|_| !is_from_wrapper) {
            self.remember(call, CallRole::Wrapped);
            return [OsString::from("wrap")].into_iter().chain(words).collect();
        }
        let role = if earlier == Some(CallRole::Wrapped) { CallRole::Wrapper } else { CallRole::Ordinary };
        self.remember(call, role);
        self.watch.clone()
    }

    /// The starter's call stands for that of its program, which may never report one.
    fn note_starter(&self, process: u32) -> Fields {
        let mut call = ProgramCall::read(process);
        if let Some((program, arguments)) = starter::program_of(&call.arguments) {
            (call.program, call.arguments) = (program.into(), arguments.to_vec());
        }
        self.remember(call, CallRole::Starter);
        self.watch.clone()
    }

    /// Returns the words of the starter, unless the program can start by itself.
    fn choose_start(&self, process: u32, ids: StarterIds, fields: &[OsString]) -> Option<Fields> {
        let [name, has_library, searches, folders, arguments @ ..] = fields else { return None };
        if self.role_of(process) == Some(CallRole::Starter) {
            return None;
        }
        let program = find_program(process, name, (searches == "true").then_some(folders.as_os_str()))?;
        let kind = ProgramKind::of(&file_of(process, "cwd").join(&program), ids);
        if matches!(kind, ProgramKind::Privileged | ProgramKind::Foreign) {
            self.policy.note_unobserved(&program, arguments);
        }

        let mode = match kind {
            ProgramKind::Dynamic if has_library == "true" => return None,
            ProgramKind::Privileged => return None,
            ProgramKind::Dynamic => StartMode { has_library: true, has_filter: false },
            ProgramKind::Static => StartMode { has_library: true, has_filter: true },
            ProgramKind::OtherLibrary => StartMode { has_library: false, has_filter: true },
            ProgramKind::Foreign => StartMode { has_library: false, has_filter: false },
        };
        Some(starter::words(&self.own_program, &self.folder, mode, &program, arguments.first()?))
    }

    fn route(&self, process: u32, fields: &[OsString], can_redirect: bool) -> Option<Fields> {
        let [protocol, peer] = fields else { return None };
        let transport = match parse(protocol)? {
            libc::IPPROTO_TCP | libc::IPPROTO_MPTCP => Transport::Tcp,
            libc::IPPROTO_UDP => Transport::Udp,
            _ => return None,
        };
        let peer: std::net::SocketAddr = parse(peer)?;
        let names = lock(&self.names).get(&peer.ip()).cloned().unwrap_or_default();

        // The loopback of another network has no recorder.
        let network = fs::read_link(file_of(process, "ns/net")).ok();
        let is_elsewhere = network.is_some() && network != fs::read_link("/proc/self/ns/net").ok();
        let (call, can_redirect) = (self.call_of(process), can_redirect && !is_elsewhere);
        let route = self.policy.route(&Contact { call: &call, transport, peer, names: &names, can_redirect });
        can_redirect.then(|| route.to_fields())
    }

    fn note_name(&self, fields: &[OsString]) -> Option<Fields> {
        let (name, addresses) = fields.split_first()?;
        let name = name.to_str().filter(|name| name.parse::<IpAddr>().is_err())?.to_ascii_lowercase();
        let mut names = lock(&self.names);
        for address in addresses.iter().filter_map(|address| parse(address)) {
            let known = names.entry(address).or_default();
            if !known.contains(&name) {
                known.push(name.clone());
            }
        }
        None
    }

    fn replace_file(&self, process: u32, fields: &[OsString]) -> Option<Fields> {
        let [folder, is_written, path] = fields else { return None };
        let start = match parse(folder)? {
            libc::AT_FDCWD => "cwd".to_owned(),
            descriptor => format!("fd/{descriptor}"),
        };
        let path = fs::read_link(file_of(process, &start)).unwrap_or_default().join(path);
        let other = self.policy.replace_file(&self.call_of(process), &path, is_written == "true")?;
        Some(vec![other.into()])
    }
}

/// Finds a program as execvp(3) does in `folders`, or as execve(2) does without them.
fn find_program(process: u32, name: &OsStr, folders: Option<&OsStr>) -> Option<PathBuf> {
    let candidates = match folders.filter(|_| !name.as_encoded_bytes().contains(&b'/')) {
        Some(folders) => {
            let folders = if folders.is_empty() { "/bin:/usr/bin".as_ref() } else { folders };
            Vec::from_iter(std::env::split_paths(folders).map(|folder| folder.join(name)))
        }
        None => vec![name.into()],
    };
    // The starter must not search for it again.
    let mut paths = candidates
        .into_iter()
        .map(|path| if path.parent() == Some(Path::new("")) { Path::new(".").join(path) } else { path });
    // Such a path means another file for the starter.
    let is_relative_to_process = |path: &PathBuf| path.starts_with("/proc") || path.starts_with("/dev/fd");
    paths.find(|path| !is_relative_to_process(path) && is_program(&file_of(process, "cwd").join(path)))
}

fn is_descendant(process: u32) -> bool {
    let mut parents =
        std::iter::successors(Some(process), |process| Some(ProcessState::read(*process)?.parent));
    parents.any(|parent| parent == std::process::id())
}
