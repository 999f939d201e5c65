//! Notices that a program waits for a service outside its sandbox, which does not follow the virtual clock.
//!
//! The clock stands still meanwhile. Otherwise it would jump to the program's timeout before the service could answer.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use nix::libc;

use super::caller::Caller;
use crate::sandbox::blocked::SERVICE_LIMIT;

/// The real time for which any open connection holds the clock. After that, only a program that waits for input does.
const GRACE: Duration = Duration::from_secs(10);
/// The system calls in which a thread waits for a time, a child or a signal.
const OTHER_WAITS: [libc::c_long; 5] = [
    libc::SYS_nanosleep,
    libc::SYS_clock_nanosleep,
    libc::SYS_wait4,
    libc::SYS_waitid,
    libc::SYS_rt_sigsuspend,
];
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

    /// Returns whether a program waits for a service. A wait that has reached the limit goes to `give_up`, and is over.
    pub(super) fn is_waiting(&mut self, mut give_up: impl FnMut(Caller)) -> bool {
        for wait in self.0.extract_if(.., |wait| wait.since.elapsed() >= SERVICE_LIMIT) {
            if wait.lasts() {
                give_up(wait.caller);
            }
        }
        self.0.iter().any(OutsideWait::lasts)
    }

    fn replace(&mut self, caller: Caller, target: Option<PathBuf>) {
        self.0.retain(|wait| wait.caller.0 != caller.0 && wait.caller.file("fd").exists());
        self.0.extend(target.map(|target| OutsideWait { caller, target, since: Instant::now() }));
    }
}

impl OutsideWait {
    fn lasts(&self) -> bool {
        let place = fs::read_to_string(self.caller.file("wchan")).unwrap_or_default();
        if self.target.is_absolute() && PIPE_OPENING.contains(&place.as_str()) {
            return true;
        }
        if self.since.elapsed() < GRACE {
            self.is_open_in(self.caller)
        } else {
            self.is_awaited_by(self.caller)
        }
    }

    fn is_open_in(&self, caller: Caller) -> bool {
        let mut descriptors = fs::read_dir(caller.file("fd")).into_iter().flatten().flatten();
        descriptors.any(|it| it.path().read_link().is_ok_and(|link| link == self.target))
    }

    /// A shell opens a service, and lets a child read from it.
    fn is_awaited_by(&self, caller: Caller) -> bool {
        let children =
            fs::read_to_string(caller.file(&format!("task/{}/children", caller.0))).unwrap_or_default();
        let mut children = children.split_whitespace().filter_map(|id| id.parse().ok()).map(Caller);
        self.is_open_in(caller) && self.may_wait_in_call(caller)
            || children.any(|child| self.is_awaited_by(child))
    }

    /// Returns false only if a thread is known to wait for something else, such as a time or a child.
    fn may_wait_in_call(&self, caller: Caller) -> bool {
        let line = fs::read_to_string(caller.file("syscall")).unwrap_or_default();
        let mut words = line.split_whitespace();
        let Some(call) = words.next().and_then(|word| word.parse().ok()) else { return true };
        let mut arguments =
            words.map(|word| u64::from_str_radix(word.trim_start_matches("0x"), 16).unwrap_or(0));
        let [first, second] = [arguments.next(), arguments.next()].map(Option::unwrap_or_default);
        match call {
            libc::SYS_read | libc::SYS_readv | libc::SYS_recvfrom | libc::SYS_recvmsg => {
                caller.descriptor(first as i32).read_link().is_ok_and(|link| link == self.target)
            }
            // Without descriptors, these are sleeps.
            libc::SYS_ppoll => second != 0,
            libc::SYS_pselect6 => first != 0,
            _ => !OTHER_WAITS.contains(&call),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, pipe};
    use std::os::fd::AsRawFd;
    use std::process::{Command, Stdio};

    use super::*;

    /// Returns whether a shell, whose input has been a service for `age`, holds the clock, and whether it is given up.
    fn judge(script: &str, age: Duration) -> (bool, bool) {
        let (input, writer) = pipe().unwrap();
        let target = fs::read_link(format!("/proc/self/fd/{}", input.as_raw_fd())).unwrap();
        let mut shell = Command::new("sh");
        let mut child = shell
            .args(["-c", &format!("echo; {script}")])
            .stdin(input)
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        child.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
        let caller = Caller(child.id());
        while !fs::read_to_string(caller.file("stat")).unwrap().contains(") S ") {
            std::thread::yield_now();
        }

        let since = Instant::now().checked_sub(age).unwrap();
        let mut is_given_up = false;
        let is_waiting =
            OutsideWaits(vec![OutsideWait { caller, target, since }]).is_waiting(|_| is_given_up = true);
        drop(writer);
        child.kill().and_then(|()| child.wait()).unwrap();
        (is_waiting, is_given_up)
    }

    #[test]
    fn a_slow_service_holds_the_clock_until_the_limit_which_is_reported() {
        assert_eq!(judge("read word", GRACE), (true, false));
        assert_eq!(judge("read word", SERVICE_LIMIT), (false, true));
    }

    #[test]
    fn a_program_that_only_keeps_a_service_open_does_not_wait_for_it() {
        assert_eq!(judge("exec sleep 999", GRACE), (false, false));
        assert_eq!(judge("exec sleep 999", SERVICE_LIMIT), (false, false));
    }
}
