//! Notices that a program waits for a service outside its sandbox, which does not follow the virtual clock.
//!
//! The clock stands still meanwhile. Otherwise it would jump to the program's timeout before the service could answer.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::caller::Caller;

/// How long a service may take in real time. A connection that stays open holds the clock no longer than this.
const PATIENCE: Duration = Duration::from_secs(10);
/// Where the kernel puts a thread to sleep that opens a named pipe whose other end is not open yet.
const PIPE_OPENING: [&str; 2] = ["wait_for_partner", "fifo_open"];

/// The latest use of a service by each thread.
#[derive(Debug, Default)]
pub(super) struct OutsideWaits(Vec<OutsideWait>);

#[derive(Debug)]
struct OutsideWait {
    caller: Caller,
    /// What the link of its descriptor in `/proc` reads.
    target: PathBuf,
    since: Instant,
}

impl OutsideWaits {
    /// Notes that a thread uses a socket. If its peer is not outside, the thread has stopped waiting for any service.
    pub(super) fn note_socket(&mut self, caller: Caller, socket: i32, is_outside: bool) {
        let target = is_outside.then(|| caller.descriptor(socket).read_link().ok()).flatten();
        self.replace(caller, target);
    }

    /// Notes that a thread opens the named pipe with this real path.
    pub(super) fn note_pipe(&mut self, caller: Caller, pipe: &Path) {
        self.replace(caller, Some(pipe.to_owned()));
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.0.iter().any(OutsideWait::lasts)
    }

    fn replace(&mut self, caller: Caller, target: Option<PathBuf>) {
        self.0.retain(|wait| wait.caller.0 != caller.0 && wait.since.elapsed() < PATIENCE);
        self.0.extend(target.map(|target| OutsideWait { caller, target, since: Instant::now() }));
    }
}

impl OutsideWait {
    fn lasts(&self) -> bool {
        let is_opening = || {
            let place = fs::read_to_string(self.caller.file("wchan")).unwrap_or_default();
            self.target.is_absolute() && PIPE_OPENING.contains(&place.as_str())
        };
        let is_open = || {
            let mut descriptors = fs::read_dir(self.caller.file("fd")).into_iter().flatten().flatten();
            descriptors.any(|it| it.path().read_link().is_ok_and(|link| link == self.target))
        };
        self.since.elapsed() < PATIENCE && (is_opening() || is_open())
    }
}
