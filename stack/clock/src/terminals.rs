//! Pseudo-terminals. A worker of the kernel delivers what is written to one, so bytes may be under way while all programs sleep.
//! A poll of the reading side waits for that worker.

use std::fs::{self, File};
use std::os::fd::AsFd;
use std::os::unix::fs::OpenOptionsExt;

use nix::libc;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

/// The master of a pseudo-terminal, in the process that has opened it.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct TerminalMaster {
    pub(crate) process: u32,
    pub(crate) descriptor: u16,
}

impl TerminalMaster {
    /// Delivers what was written to the master. Returns false if the master has been closed.
    ///
    /// The master itself cannot be opened from outside, so its own process has to poll it for the other direction.
    pub(crate) fn flush_to_slave(self) -> bool {
        let TerminalMaster { process, descriptor } = self;
        let facts = fs::read_to_string(format!("/proc/{process}/fdinfo/{descriptor}")).unwrap_or_default();
        let Some(number) = facts.lines().find_map(|line| line.strip_prefix("tty-index:")) else {
            return false;
        };
        // A sandbox has terminals of its own.
        let path = format!("/proc/{process}/root/dev/pts/{}", number.trim());
        if let Ok(slave) =
            File::options().read(true).custom_flags(libc::O_NOCTTY | libc::O_NONBLOCK).open(path)
        {
            let _ = poll(&mut [PollFd::new(slave.as_fd(), PollFlags::POLLIN)], PollTimeout::ZERO);
        }
        true
    }
}
