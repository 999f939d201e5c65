//! Looks at standard input without taking it away from the other programs that share it, such as the loop of a shell.

use std::fs::File;
use std::io::{self, Read, Seek};
use std::os::fd::BorrowedFd;
use std::os::unix::fs::{FileExt, FileTypeExt};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::net::{RecvFlags, recv};
use rustix::pipe::{SpliceFlags, tee};

/// The most bytes that can be looked at, which is what a pipe holds.
pub(crate) const PEEK_MAX: usize = 1 << 16;

/// An input whose waiting bytes can be looked at.
#[derive(Debug)]
pub(crate) struct SharedInput {
    pub(crate) file: File,
    pub(crate) kind: InputKind,
}

/// The kinds of input that can be looked at.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum InputKind {
    File,
    Pipe,
    Socket,
}

impl SharedInput {
    /// Returns `None` for any other input, such as a terminal.
    pub(crate) fn new(input: BorrowedFd<'_>) -> Option<Self> {
        let file = File::from(input.try_clone_to_owned().ok()?);
        let kind = match file.metadata().ok()?.file_type() {
            kind if kind.is_file() => InputKind::File,
            kind if kind.is_fifo() => InputKind::Pipe,
            kind if kind.is_socket() => InputKind::Socket,
            _ => return None,
        };
        Some(Self { file, kind })
    }

    /// Returns the number of bytes that can be read at once.
    pub(crate) fn waiting(&self) -> io::Result<usize> {
        Ok(usize::try_from(rustix::io::ioctl_fionread(&self.file)?).unwrap_or(usize::MAX))
    }

    /// Returns the first of the waiting bytes, and leaves them where they are.
    pub(crate) fn peek(&self) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; self.waiting()?.min(PEEK_MAX)];
        let length = match self.kind {
            _ if bytes.is_empty() => Ok(0),
            InputKind::File => self.file.read_at(&mut bytes, (&self.file).stream_position()?),
            InputKind::Socket => recv(&self.file, &mut bytes[..], RecvFlags::PEEK | RecvFlags::DONTWAIT)
                .map(|(length, _)| length)
                .map_err(io::Error::from),
            InputKind::Pipe => {
                let (mut copy, to) = io::pipe()?;
                let copied = tee(&self.file, to, bytes.len(), SpliceFlags::NONBLOCK);
                copied.map_err(io::Error::from).and_then(|_| copy.read(&mut bytes))
            }
        };
        match length {
            // Another program has just read them.
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => bytes.clear(),
            length => bytes.truncate(length?),
        }
        Ok(bytes)
    }

    /// Removes this number of bytes, as far as they are still there.
    pub(crate) fn consume(&self, count: usize) -> io::Result<()> {
        (&self.file).read_exact(&mut vec![0; count.min(self.waiting()?)])
    }

    /// Returns whether no bytes will follow the waiting ones. It waits this long for the writer to close its end.
    pub(crate) fn is_complete(&self, patience: Duration) -> bool {
        let mut inputs = [PollFd::new(&self.file, PollFlags::RDHUP)];
        self.kind == InputKind::File || poll(&mut inputs, Timespec::try_from(patience).ok().as_ref()) == Ok(1)
    }
}
