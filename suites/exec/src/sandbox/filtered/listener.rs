//! The listener of a seccomp filter, which gets its questions and gives the answers (seccomp_unotify(2)).

#![allow(unsafe_code, reason = "no crate offers a seccomp filter with a listener")]

use std::fs::File;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};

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
            Answer::Open(file, flags) => (self.give(question, &file, flags), 0),
        };
        let (val, error) = result.map_or_else(|error| (0, -(error as i32)), |value| (value.into(), 0));
        let mut answer = libc::seccomp_notif_resp { id: question.id, val, error, flags };
        // SAFETY: the request reads a structure of this type. It fails only if the call no longer waits.
        unsafe { libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SEND, &raw mut answer) };
    }

    /// Gives the asker a descriptor of a file, and returns its number there.
    fn give(&self, question: &Question, file: &File, flags: i32) -> nix::Result<i32> {
        let mut request = libc::seccomp_notif_addfd {
            id: question.id,
            flags: 0,
            srcfd: file.as_raw_fd().cast_unsigned(),
            newfd: 0,
            newfd_flags: (flags & libc::O_CLOEXEC).cast_unsigned(),
        };
        // SAFETY: the request reads a structure of this type.
        Errno::result(unsafe {
            libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_ADDFD, &raw mut request)
        })
    }
}

impl AsFd for Listener {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}
