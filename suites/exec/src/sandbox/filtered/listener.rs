//! The listener of a seccomp filter, which gets its questions and gives the answers (seccomp_unotify(2)).

#![allow(unsafe_code, reason = "no crate offers a seccomp filter with a listener")]

use std::fs::File;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};

use nix::errno::Errno;
use nix::libc;

/// The flag that lets the asker and the supervisor take turns on one processor. Linux 6.6 has brought it.
const SYNCHRONOUS_WAKE_UP: u64 = 1;

/// A system call that waits for its answer.
#[derive(Debug)]
pub(super) struct Question {
    id: u64,
    pub(super) thread: u32,
    pub(super) call: libc::c_long,
    pub(super) arguments: [u64; 6],
}

#[derive(Debug)]
pub(super) enum Answer {
    /// The kernel carries the call out.
    Allow,
    /// The call fails with this error.
    Refuse(Errno),
    /// The call returns 0 without doing anything.
    Pretend,
    /// The call returns a descriptor of this file, with these flags of open(2).
    Open(File, i32),
    /// This socket takes the place of the descriptor with this number and these flags, and the call returns 0.
    Replace { socket: OwnedFd, number: i32, flags: i32 },
}

#[derive(Debug)]
pub(super) struct Listener(OwnedFd);

impl Listener {
    pub(super) fn new(descriptor: OwnedFd) -> Self {
        // SAFETY: the argument is a plain number. An older kernel refuses the request, and is only slower.
        unsafe {
            libc::ioctl(descriptor.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SET_FLAGS, SYNCHRONOUS_WAKE_UP)
        };
        Self(descriptor)
    }

    /// Returns the question that a poll has announced, unless a signal has ended its call meanwhile.
    pub(super) fn receive(&self) -> Option<Question> {
        let data = libc::seccomp_data { nr: 0, arch: 0, instruction_pointer: 0, args: [0; 6] };
        let mut call = libc::seccomp_notif { id: 0, pid: 0, flags: 0, data };
        // SAFETY: the request fills a structure of this type.
        let result =
            unsafe { libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_RECV, &raw mut call) };
        let question =
            Question { id: call.id, thread: call.pid, call: call.data.nr.into(), arguments: call.data.args };
        (result == 0).then_some(question)
    }

    pub(super) fn answer(&self, question: &Question, answer: Answer) {
        let (result, flags) = match answer {
            Answer::Allow => (Ok(0), libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32),
            Answer::Refuse(error) => (Err(error), 0),
            Answer::Pretend => (Ok(0), 0),
            Answer::Open(file, flags) => (self.give(question, file.as_fd(), None, flags), 0),
            Answer::Replace { socket, number, flags } => {
                (self.give(question, socket.as_fd(), Some(number), flags).map(|_| 0), 0)
            }
        };
        let (val, error) = result.map_or_else(|error| (0, -(error as i32)), |value| (value.into(), 0));
        let mut answer = libc::seccomp_notif_resp { id: question.id, val, error, flags };
        // SAFETY: the request reads a structure of this type. It fails only if the call no longer waits.
        unsafe { libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SEND, &raw mut answer) };
    }

    /// Gives the asker a descriptor of a file, and returns its number there.
    fn give(
        &self,
        question: &Question,
        file: BorrowedFd<'_>,
        number: Option<i32>,
        flags: i32,
    ) -> nix::Result<i32> {
        let mut request = libc::seccomp_notif_addfd {
            id: question.id,
            flags: number.map_or(0, |_| libc::SECCOMP_ADDFD_FLAG_SETFD as u32),
            srcfd: file.as_raw_fd().cast_unsigned(),
            newfd: number.unwrap_or_default().cast_unsigned(),
            newfd_flags: (flags & libc::O_CLOEXEC).cast_unsigned(),
        };
        // SAFETY: the request reads a structure of this type.
        Errno::result(unsafe {
            libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_ADDFD, &raw mut request)
        })
    }
}

/// Returns a copy of a descriptor of another process (pidfd_getfd(2)).
pub(super) fn take_descriptor(process: u32, number: i32) -> nix::Result<OwnedFd> {
    // SAFETY: the arguments are plain numbers, and each result is a new descriptor that nothing else owns.
    unsafe {
        let handle = Errno::result(libc::syscall(libc::SYS_pidfd_open, process, 0))?;
        let handle = OwnedFd::from_raw_fd(handle as RawFd);
        let copy = Errno::result(libc::syscall(libc::SYS_pidfd_getfd, handle.as_raw_fd(), number, 0))?;
        Ok(OwnedFd::from_raw_fd(copy as RawFd))
    }
}

impl AsFd for Listener {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}
