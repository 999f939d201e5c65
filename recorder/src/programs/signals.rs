//! Makes a wrapper get signals, and end by them, as its program would.

use std::io;

use nix::sys::prctl::set_dumpable;
use nix::sys::signal::{SigSet, Signal, kill, raise};
use nix::sys::signalfd::SignalFd;
use nix::unistd::Pid;

/// The signals with which callers talk to a program.
const FORWARDED: [Signal; 6] =
    [Signal::SIGHUP, Signal::SIGINT, Signal::SIGQUIT, Signal::SIGTERM, Signal::SIGUSR1, Signal::SIGUSR2];

/// The signals for a program, which wait until they are forwarded.
pub(super) struct HeldSignals(SignalFd);

impl HeldSignals {
    /// Holds the signals back. This must come before the first thread, which inherits the setting.
    pub(super) fn hold() -> io::Result<Self> {
        let signals = SigSet::from_iter(FORWARDED);
        signals.thread_block()?;
        Ok(Self(SignalFd::with_flags(&signals, nix::sys::signalfd::SfdFlags::SFD_CLOEXEC)?))
    }

    /// Lets the signals through again, in a process that has inherited the setting.
    pub(super) fn release() -> io::Result<()> {
        Ok(SigSet::from_iter(FORWARDED).thread_unblock()?)
    }

    /// Sends each signal to a process from now on.
    pub(super) fn forward_to(self, process: u32) {
        std::thread::spawn(move || {
            while let Ok(Some(caught)) = self.0.read_signal() {
                // The signals of a terminal have no sender, and reach the program anyway.
                if caught.ssi_pid != 0 {
                    let signal = Signal::try_from(caught.ssi_signo.cast_signed()).ok();
                    let _ = kill(Pid::from_raw(process.cast_signed()), signal);
                }
            }
        });
    }
}

/// Ends this process by the signal that has ended its program. Returns if this process ignores that signal.
pub(super) fn end_by(signal: i32) -> io::Result<()> {
    // A core dump would be that of the wrong program.
    set_dumpable(false)?;
    HeldSignals::release()?;
    Ok(raise(Signal::try_from(signal)?)?)
}
