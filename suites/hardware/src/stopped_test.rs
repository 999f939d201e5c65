//! Keeps a stopped test from leaving its node off. This runs in the supervisor, because a process cannot catch SIGSTOP.

use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, getppid};

const POLL: Duration = Duration::from_millis(500);

/// From now on, interrupts the parent of this process whenever that stays stopped, and lets it continue.
///
/// The test cannot simply go on, because its witnesses have missed that time. If it is stopped once more, the second signal ends it,
/// and the supervisor restores the node.
pub fn interrupt_when_stopped() {
    let test = getppid();
    std::thread::spawn(move || {
        let mut was_stopped = false;
        while getppid() == test {
            let is_stopped = is_stopped(test);
            if was_stopped && is_stopped {
                // These fail only if the test has ended.
                let _ = kill(test, Signal::SIGTERM).and(kill(test, Signal::SIGCONT));
            }
            // The test is interrupted when two polls in a row find it stopped. After that, the count starts again.
            was_stopped = is_stopped && !was_stopped;
            std::thread::sleep(POLL);
        }
    });
}

fn is_stopped(process: Pid) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
    status.lines().any(|line| line.starts_with("State:\tT"))
}
