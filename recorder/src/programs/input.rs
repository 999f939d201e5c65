//! Gives a program its input, and finds out what that was. What the program does not read stays for the next reader.
//!
//! A file is simply inherited, and its position shows whether it was read. Of a pipe or a socket, the program gets a copy, and
//! bytes are removed from the original only when the program has read them from the copy.

use std::io::{self, PipeReader, PipeWriter, Seek, Write};
use std::os::fd::BorrowedFd;
use std::os::unix::fs::FileExt;
use std::process::Stdio;
use std::thread::JoinHandle;
use std::time::Duration;

use fencelab_wire::command::MESSAGE_MAX;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, ioctl_fionbio, ioctl_fionread};

use crate::shared_input::{InputKind, PEEK_MAX, SharedInput};

/// No event says that a program has read a part of a pipe, so the pipe is looked at after these pauses.
const PAUSE_MIN: Duration = Duration::from_millis(1);
const PAUSE_MAX: Duration = Duration::from_millis(16);

/// The input of a running program.
pub(super) enum WatchedInput {
    /// A terminal or a device, which is not recorded.
    Unseen,
    /// A file, with its position at the start.
    File(SharedInput, u64),
    /// A copy that a thread keeps filled. Closing this pipe stops the thread, which then returns the input.
    Copy(PipeWriter, JoinHandle<io::Result<Vec<u8>>>),
}

impl WatchedInput {
    /// Starts to watch an input. Returns the copy that the program must get, or `None` if it can have the input itself.
    pub(super) fn start(input: BorrowedFd<'_>) -> io::Result<(Self, Option<Stdio>)> {
        let Some(source) = SharedInput::new(input) else { return Ok((Self::Unseen, None)) };
        if source.kind == InputKind::File {
            let start = (&source.file).stream_position()?;
            return Ok((Self::File(source, start), None));
        }
        let (copy, to) = io::pipe()?;
        ioctl_fionbio(&to, true)?;
        let for_program = copy.try_clone()?.into();
        let mut relay =
            InputRelay { source, copy, to: Some(to), unread: 0, given: Vec::new(), was_read: false };
        // What is waiting must be there when the program starts, because it may look only once.
        relay.offer()?;
        let (stopped, stop) = io::pipe()?;
        Ok((Self::Copy(stop, std::thread::spawn(move || relay.run(&stopped))), Some(for_program)))
    }

    /// Returns the input of the program, which has ended. It is empty unless the program has read from it. It includes the bytes
    /// that were still waiting, because a stand-in reads those too.
    pub(super) fn finish(self) -> io::Result<Vec<u8>> {
        match self {
            Self::Unseen => Ok(Vec::new()),
            Self::File(source, start) => {
                let read = (&source.file).stream_position()?.saturating_sub(start);
                if read == 0 {
                    return Ok(Vec::new());
                }
                let mut bytes =
                    vec![0; usize::try_from(read).unwrap_or(usize::MAX).clamp(PEEK_MAX, MESSAGE_MAX)];
                let length = source.file.read_at(&mut bytes, start)?;
                bytes.truncate(length);
                Ok(bytes)
            }
            Self::Copy(stop, relay) => {
                drop(stop);
                relay.join().map_err(|_| io::Error::other("cannot copy the input"))?
            }
        }
    }
}

/// A copier of the waiting bytes of a pipe or a socket to the program.
struct InputRelay {
    source: SharedInput,
    /// The end of the copy that the program reads. It is kept here only to ask how many bytes are left in it.
    copy: PipeReader,
    /// The other end of the copy. It is closed when the source has ended.
    to: Option<PipeWriter>,
    /// The number of bytes that are both in the source and in the copy.
    unread: usize,
    /// What was put into the copy, as far as a message can hold it.
    given: Vec<u8>,
    was_read: bool,
}

impl InputRelay {
    /// Keeps the copy filled until `stopped` is closed. Returns what the program was given, or nothing if it has never read.
    fn run(mut self, stopped: &PipeReader) -> io::Result<Vec<u8>> {
        let mut pause = PAUSE_MIN;
        loop {
            let mut events = vec![PollFd::new(stopped, PollFlags::IN)];
            // An empty copy waits for the source. Otherwise the loop looks after a pause whether the program has read from it.
            let is_idle = self.unread == 0;
            if is_idle && self.to.is_some() {
                events.push(PollFd::new(&self.source.file, PollFlags::IN));
            }
            let timeout = if is_idle { None } else { Timespec::try_from(pause).ok() };
            match poll(&mut events, timeout.as_ref()) {
                Ok(_) | Err(Errno::INTR) => {}
                Err(error) => return Err(error.into()),
            }
            let has_ended = !events[0].revents().is_empty();
            let has_read = self.consume_what_was_read()?;
            pause = if has_read { PAUSE_MIN } else { PAUSE_MAX.min(pause * 2) };
            if has_ended {
                return Ok(if self.was_read { self.given } else { Vec::new() });
            }
            self.offer()?;
        }
    }

    /// Removes from the source what the program has read from the copy since the last call. Returns whether that was anything.
    fn consume_what_was_read(&mut self) -> io::Result<bool> {
        let left = usize::try_from(ioctl_fionread(&self.copy)?).unwrap_or(usize::MAX);
        let read = self.unread.saturating_sub(left);
        self.source.consume(read)?;
        self.unread -= read;
        self.was_read |= read > 0;
        Ok(read > 0)
    }

    /// Copies the bytes that have come since the last call, and passes the end of the input on.
    fn offer(&mut self) -> io::Result<()> {
        let Some(to) = &mut self.to else { return Ok(()) };
        let is_complete = self.source.is_complete(Duration::ZERO);
        let waiting = self.source.waiting()?;
        if waiting > self.unread {
            let bytes = self.source.peek()?;
            let new = bytes.get(self.unread..).unwrap_or_default();
            let written = match to.write(new) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => 0,
                written => written?,
            };
            self.unread += written;
            if self.given.len() <= MESSAGE_MAX {
                self.given.extend(&new[..written]);
            }
        }
        if is_complete && waiting <= self.unread {
            self.to = None;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::io::Read;
    use std::os::fd::{AsFd, OwnedFd};
    use std::os::unix::net::UnixStream;
    use std::process::Command;

    use super::*;

    /// Returns a file, a pipe and a socket that hold these bytes.
    fn inputs(bytes: &[u8]) -> [File; 3] {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(bytes).and_then(|()| file.rewind()).unwrap();
        let filled = |reader: OwnedFd, writer: OwnedFd| {
            let bytes = bytes.to_vec();
            std::thread::spawn(move || File::from(writer).write_all(&bytes));
            File::from(reader)
        };
        let (pipe, socket) = (io::pipe().unwrap(), UnixStream::pair().unwrap());
        [file, filled(pipe.0.into(), pipe.1.into()), filled(socket.0.into(), socket.1.into())]
    }

    #[test]
    fn a_program_takes_only_what_it_reads() {
        let long = "0123456\n".repeat(40_000);
        for (script, text, printed, is_recorded, left) in [
            (":", "3\n11\n", "", false, "3\n11\n"),
            ("read -r line; echo $line", "3\n11\n", "3\n", true, "11\n"),
            ("cat", "", "", false, ""),
            ("cat", &long, &long, true, ""),
        ] {
            for mut input in inputs(text.as_bytes()) {
                let (watched, copy) = WatchedInput::start(input.as_fd()).unwrap();
                let stdin = copy.unwrap_or_else(|| input.try_clone().unwrap().into());
                let output = Command::new("sh").args(["-c", script]).stdin(stdin).output().unwrap();
                let recorded = watched.finish().unwrap();
                let mut rest = String::new();
                input.read_to_string(&mut rest).unwrap();
                assert!(output.stdout == printed.as_bytes() && rest == left, "{script}: {input:?}");
                assert!(recorded == if is_recorded { text.as_bytes() } else { b"" }, "{script}: {input:?}");
            }
        }
    }
}
