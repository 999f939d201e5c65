//! The thread that answers the questions of all filters of one sandbox.
//!
//! Each start of a program installs a filter of its own, and sends its listener to a socket in the sandbox's folder.

use std::fmt::Debug;
use std::fs::File;
use std::io::{self, IoSlice, IoSliceMut, PipeReader, PipeWriter};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::sync::{Arc, Mutex, mpsc};

use fencelab_base::sync::lock;
use fencelab_clock::CallFilter;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage,
    SendFlags,
};

use super::listener::{Answer, Listener, Question};
use crate::namespaces::step;
use crate::sandbox::BlockedAttempts;
use crate::sandbox::bpf::{self, Instruction};

/// What a supervisor answers.
pub(super) trait Policy: Debug + Send {
    fn answer(&mut self, question: &Question) -> Answer;

    /// Returns what the programs have tried in vain so far.
    fn blocked(&self) -> BlockedAttempts;

    /// Returns whether a program waits for a service outside.
    fn awaits_service(&mut self) -> bool {
        false
    }
}

#[derive(Debug)]
pub(super) struct Supervisor {
    arrivals: UnixDatagram,
    /// It is locked from before a question is taken until it has been answered.
    state: Mutex<SupervisorState>,
}

#[derive(Debug)]
struct SupervisorState {
    listeners: Vec<Arc<Listener>>,
    policy: Box<dyn Policy>,
}

impl Supervisor {
    /// Starts the thread, which runs until the returned pipe is closed.
    pub(super) fn start(folder: &Path, policy: impl Policy + 'static) -> io::Result<(Arc<Self>, PipeWriter)> {
        let arrivals = UnixDatagram::bind(socket_path(&File::open(folder)?))?;
        let state = Mutex::new(SupervisorState { listeners: Vec::new(), policy: Box::new(policy) });
        let supervisor = Arc::new(Self { arrivals, state });
        fencelab_clock::watch_filter(Arc::downgrade(&supervisor) as _);

        let (stop, running) = io::pipe()?;
        let own = Arc::clone(&supervisor);
        std::thread::Builder::new().name("sandbox-filter".to_owned()).spawn(move || own.serve(&stop))?;
        Ok((supervisor, running))
    }

    pub(super) fn blocked(&self) -> BlockedAttempts {
        lock(&self.state).policy.blocked()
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
                    if let Some(question) = listener.receive() {
                        listener.answer(&question, state.policy.answer(&question));
                    }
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
        let Ok(mut state) = self.state.try_lock() else { return true };
        let sources = state.listeners.iter().map(AsFd::as_fd).chain([self.arrivals.as_fd()]);
        let events = poll_all(sources, PollTimeout::ZERO);
        events.is_empty()
            || state.policy.awaits_service()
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

/// Returns a connection to the supervisor of the sandbox in `folder`.
pub(super) fn connect(folder: &Path) -> io::Result<UnixDatagram> {
    let socket = UnixDatagram::unbound()?;
    socket.connect(socket_path(&File::open(folder)?))?;
    Ok(socket)
}

/// Puts this thread under a filter, and hands the filter's listener to a supervisor.
pub(super) fn submit(connection: UnixDatagram, filter: &[Instruction]) -> io::Result<()> {
    // Under the filter, sending the listener would itself wait for an answer. So another thread sends it.
    let (sender, receiver) = mpsc::channel();
    let courier = std::thread::Builder::new()
        .spawn(move || hand_over(&connection, &receiver.recv().map_err(io::Error::other)?))?;
    let listener = step("installing the filter for system calls", bpf::filter_system_calls(filter))?;
    sender.send(listener).map_err(io::Error::other)?;
    step("reaching fencelab", courier.join().unwrap_or_else(|_| Err(io::ErrorKind::Interrupted.into())))
}

fn hand_over(socket: &UnixDatagram, listener: &OwnedFd) -> io::Result<()> {
    let descriptors = [listener.as_fd()];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&descriptors));
    rustix::net::sendmsg(socket, &[IoSlice::new(&[0])], &mut control, SendFlags::NOSIGNAL)?;
    Ok(())
}

/// The path of a socket has at most 107 bytes, which that of the folder may exceed.
fn socket_path(folder: &File) -> String {
    format!("/proc/self/fd/{}/listeners", folder.as_raw_fd())
}
