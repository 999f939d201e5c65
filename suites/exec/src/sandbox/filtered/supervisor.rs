//! The thread that answers the questions of all filters of one sandbox.
//!
//! Each start of a program installs a filter of its own, and sends its listener to a socket in the sandbox's folder.

use std::fs::File;
use std::io::{self, IoSlice, IoSliceMut, PipeReader, PipeWriter};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use fencelab_clock::CallFilter;
use nix::errno::Errno;
use nix::libc;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage,
    SendFlags,
};

use super::caller::{Caller, Peer};
use super::file_policy::FilePolicy;
use super::listener::{Answer, Listener, Question};
use super::network_policy::NetworkPolicy;
use crate::sandbox::BlockedAttempts;

/// The size of an `mmsghdr`, and the most of them that the kernel sends in one call.
const MESSAGE_BYTES: u64 = 64;
const MESSAGE_LIMIT: u64 = 1024;

#[derive(Debug)]
pub(super) struct Supervisor {
    arrivals: UnixDatagram,
    /// It is locked from before a question is taken until it has been answered.
    state: Mutex<SupervisorState>,
}

#[derive(Debug)]
struct SupervisorState {
    listeners: Vec<Arc<Listener>>,
    network: NetworkPolicy,
    files: FilePolicy,
}

impl Supervisor {
    /// Starts the thread, which runs until the returned pipe is closed.
    pub(super) fn start(
        folder: &Path,
        network: NetworkPolicy,
        files: FilePolicy,
    ) -> io::Result<(Arc<Self>, PipeWriter)> {
        let arrivals = UnixDatagram::bind(socket_path(&File::open(folder)?))?;
        let state = Mutex::new(SupervisorState { listeners: Vec::new(), network, files });
        let supervisor = Arc::new(Self { arrivals, state });
        fencelab_clock::watch_filter(Arc::downgrade(&supervisor) as _);

        let (stop, running) = io::pipe()?;
        let own = Arc::clone(&supervisor);
        std::thread::Builder::new().name("sandbox-filter".to_owned()).spawn(move || own.serve(&stop))?;
        Ok((supervisor, running))
    }

    pub(super) fn blocked(&self) -> BlockedAttempts {
        let state = lock(&self.state);
        BlockedAttempts { hosts: state.network.other_hosts(), ..state.files.blocked.clone() }
    }

    fn serve(&self, stop: &PipeReader) {
        loop {
            let listeners = lock(&self.state).listeners.clone();
            let sources =
                [stop.as_fd(), self.arrivals.as_fd()].into_iter().chain(listeners.iter().map(AsFd::as_fd));
            let events = poll_all(sources, PollTimeout::NONE);
            let [stopped, arrived, asked @ ..] = events.as_slice() else { continue };

            let mut state = lock(&self.state);
            if !stopped.is_empty() {
                return state.listeners.clear();
            }
            if !arrived.is_empty() {
                state.listeners.extend(self.receive_listener().map(Listener::new).map(Arc::new));
            }
            for (listener, events) in listeners.iter().zip(asked) {
                if events.contains(PollFlags::POLLIN) {
                    state.answer(listener);
                } else if events.contains(PollFlags::POLLHUP) {
                    state.listeners.retain(|other| !Arc::ptr_eq(other, listener));
                }
            }
        }
    }

    fn receive_listener(&self) -> Option<OwnedFd> {
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        let flags = RecvFlags::CMSG_CLOEXEC | RecvFlags::DONTWAIT;
        rustix::net::recvmsg(&self.arrivals, &mut [IoSliceMut::new(&mut [0])], &mut control, flags).ok()?;
        control.drain().find_map(|message| match message {
            RecvAncillaryMessage::ScmRights(mut descriptors) => descriptors.next(),
            _ => None,
        })
    }
}

impl CallFilter for Supervisor {
    fn has_open_question(&self) -> bool {
        let Ok(state) = self.state.try_lock() else { return true };
        let sources = state.listeners.iter().map(AsFd::as_fd).chain([self.arrivals.as_fd()]);
        let events = poll_all(sources, PollTimeout::ZERO);
        events.is_empty()
            || events.iter().any(|events| events.intersects(PollFlags::POLLIN | PollFlags::POLLERR))
    }
}

/// Returns the events of each source, or nothing if the poll was interrupted.
fn poll_all<'a>(sources: impl Iterator<Item = BorrowedFd<'a>>, timeout: PollTimeout) -> Vec<PollFlags> {
    let mut sources = Vec::from_iter(sources.map(|source| PollFd::new(source, PollFlags::POLLIN)));
    if poll(&mut sources, timeout).is_err() {
        return Vec::new();
    }
    sources.iter().map(|source| source.revents().unwrap_or(PollFlags::empty())).collect()
}

impl SupervisorState {
    fn answer(&mut self, listener: &Listener) {
        let Some(question) = listener.receive() else { return };
        let answer = self.decide(&question).unwrap_or_else(|error| {
            // Any other error means that the arguments are invalid, or that the caller has ended.
            if error.kind() == io::ErrorKind::PermissionDenied {
                self.network.note_unknown_host();
            }
            Answer::Refuse(
                error
                    .raw_os_error()
                    .filter(|code| *code != libc::ENOENT)
                    .map_or(Errno::EBADF, Errno::from_raw),
            )
        });
        listener.answer(&question, answer);
    }

    fn decide(&mut self, question: &Question) -> io::Result<Answer> {
        let caller = Caller(question.thread);
        let [socket, first, second, _, address, length] = question.arguments;
        let socket = socket as i32;
        match question.call {
            libc::SYS_bind | libc::SYS_listen => {
                self.network.note_own_socket(caller.socket_inode(socket)?);
                self.files.find_own_channels();
                if question.call == libc::SYS_bind
                    && let Peer::Path(path) = caller.read_peer(first, second)?
                {
                    return Ok(self.files.create_channel(&caller.locate(libc::AT_FDCWD, &path)));
                }
                Ok(Answer::Allow)
            }
            libc::SYS_connect => self.reach(caller, socket, caller.read_peer(first, second)?, None),
            libc::SYS_sendto => {
                self.reach(caller, socket, caller.read_peer(address, length)?, Some([first, second]))
            }
            libc::SYS_sendmsg => self.send_messages(caller, socket, first, 1),
            libc::SYS_sendmmsg => {
                self.send_messages(caller, socket, first, u64::from(second as u32).min(MESSAGE_LIMIT))
            }
            _ => Ok(self.files.decide(caller, question)),
        }
    }

    /// Allows the messages only if each of them is allowed.
    fn send_messages(
        &mut self,
        caller: Caller,
        socket: i32,
        messages: u64,
        count: u64,
    ) -> io::Result<Answer> {
        for index in 0..count {
            // A `msghdr` begins with the address, its length, the pieces of the content, and their number.
            let [address, length, pieces, piece_count] =
                caller.read_words(messages.wrapping_add(index * MESSAGE_BYTES))?;
            let content = if piece_count == 0 { [0, 0] } else { caller.read_words(pieces)? };
            match self.reach(caller, socket, caller.read_peer(address, length)?, Some(content))? {
                Answer::Allow => {}
                answer => return Ok(answer),
            }
        }
        Ok(Answer::Allow)
    }

    /// Decides about a connect, or about a send with the address and the length of its `content`.
    fn reach(
        &mut self,
        caller: Caller,
        socket: i32,
        peer: Peer,
        content: Option<[u64; 2]>,
    ) -> io::Result<Answer> {
        match peer {
            Peer::None => self.network.use_connected(caller, socket, content),
            Peer::Ip(address) => self.network.reach(caller, socket, address, content),
            Peer::Path(path) => Ok(self.files.connect(&caller.locate(libc::AT_FDCWD, &path))),
            Peer::Abstract(name) if self.files.has_all_sockets || self.network.is_own_name(&name) => {
                Ok(Answer::Allow)
            }
            Peer::Abstract(_) => Ok(Answer::Refuse(Errno::ECONNREFUSED)),
            Peer::Other if self.network.has_host_network() => Ok(Answer::Allow),
            Peer::Other => Ok(Answer::Refuse(Errno::EAFNOSUPPORT)),
        }
    }
}

/// Sends a listener to the supervisor of the sandbox in `folder`.
pub(super) fn hand_over(folder: &Path, listener: &OwnedFd) -> io::Result<()> {
    let socket = UnixDatagram::unbound()?;
    socket.connect(socket_path(&File::open(folder)?))?;
    let descriptors = [listener.as_fd()];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&descriptors));
    rustix::net::sendmsg(&socket, &[IoSlice::new(&[0])], &mut control, SendFlags::NOSIGNAL)?;
    Ok(())
}

/// The path of a socket has at most 107 bytes, which that of the folder may exceed.
fn socket_path(folder: &File) -> String {
    format!("/proc/self/fd/{}/listeners", folder.as_raw_fd())
}
