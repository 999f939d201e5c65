//! Options that a command gets on standard input: they are read to mark what it does, and passed on.

use std::io::{self, Read, Write};
use std::os::fd::AsFd;
use std::process::ChildStdin;
use std::time::{Duration, Instant};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::stat::{SFlag, fstat};

use crate::Place;

/// How long the end of the options is waited for. Whoever pipes them has them ready; a pipe that stays open for another reason
/// must not keep the command from starting.
const PATIENCE: Duration = Duration::from_millis(500);

/// Options are shorter than this.
const BYTES_MAX: usize = 65_536;

/// What stood on standard input before the command was started.
#[derive(Debug)]
pub(super) struct Input {
    read: Vec<u8>,
    /// Whether standard input has ended.
    is_whole: bool,
}

impl Input {
    /// Takes what stands on standard input, if that is a pipe or a file.
    pub(super) fn take() -> Option<Self> {
        let stdin = io::stdin();
        let kind = SFlag::from_bits_truncate(fstat(&stdin).ok()?.st_mode) & SFlag::S_IFMT;
        (kind == SFlag::S_IFIFO || kind == SFlag::S_IFREG).then(|| Self::of(stdin.lock(), PATIENCE))
    }

    fn of(mut from: impl AsFd + Read, patience: Duration) -> Self {
        let until = Instant::now() + patience;
        let mut input = Self { read: Vec::new(), is_whole: false };
        let mut piece = [0; 4096];
        while input.read.len() < BYTES_MAX && is_readable(&from, until) {
            match from.read(&mut piece) {
                Ok(length @ 1..) => input.read.extend(piece.get(..length).unwrap_or_default()),
                Ok(0) | Err(_) => {
                    input.is_whole = true;
                    break;
                }
            }
        }
        input
    }

    /// The options, if they are all there.
    pub(super) fn text(&self) -> Option<&str> {
        std::str::from_utf8(&self.read).ok().filter(|text| self.is_whole && !text.trim().is_empty())
    }

    /// Gives the command what was read, with `{host}` and `{port}` replaced by the place, and whatever is still to come.
    pub(super) fn pass_on(self, mut to: ChildStdin, place: &Place) {
        let filled = self.text().map(|text| place.filled_in(&[text.to_owned()]).concat().into_bytes());
        let bytes = filled.unwrap_or(self.read);
        // A thread of its own, which nobody waits for: a command need not read its input, and the input need not end.
        std::thread::spawn(move || {
            let passed = to.write_all(&bytes);
            if passed.is_ok() && !self.is_whole {
                let _ = io::copy(&mut io::stdin().lock(), &mut to);
            }
        });
    }
}

fn is_readable(from: &impl AsFd, until: Instant) -> bool {
    let left = until.saturating_duration_since(Instant::now());
    let timeout = PollTimeout::try_from(left).unwrap_or(PollTimeout::ZERO);
    let mut waited = [PollFd::new(from.as_fd(), PollFlags::POLLIN)];
    matches!(poll(&mut waited, timeout), Ok(1..))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_are_read_to_their_end_and_an_open_pipe_is_left() {
        let (reader, mut writer) = io::pipe().unwrap();
        writer.write_all(b"action=off\nip={host}\n").unwrap();
        let open = Input::of(reader.try_clone().unwrap(), Duration::ZERO);
        assert_eq!((open.text(), open.read.len()), (None, 21), "more may come");
        writer.write_all(b"plug=3\n").unwrap();
        drop(writer);
        assert_eq!(Input::of(reader, fencelab_peers::HANG_LIMIT).text(), Some("plug=3\n"));
    }
}
