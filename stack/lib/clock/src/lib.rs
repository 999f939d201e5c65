//! One clock for this process and for other people's programs, which jumps to the next deadline when all of them wait.
//!
//! Our own code reads and waits with a [`Clock`]. The programs get a preloaded library, whose source is in `preload`. It takes the
//! time from a shared page, and notes each deadline there. [`Clock::govern`] watches the programs in `/proc`, and moves the time.
//! What it cannot account for is an [`Ungoverned`] error, and never a guess.

mod alarms;
mod clock;
mod files;
mod filters;
mod install;
mod keeper;
mod name;
mod page;
mod processes;
mod starts;
mod state;
mod terminals;
mod threads;

pub use clock::{Clock, VirtualTime};
pub use files::ClockLibrary;
pub use filters::{CallFilter, watch_filter};
pub use name::ProgramName;
pub use starts::start_program;

/// The variable that tells a program which clock to follow.
pub const CLOCK_VARIABLE: &str = match page::PAGE_VARIABLE.to_str() {
    Ok(name) => name,
    Err(_) => unreachable!(),
};

/// The mode by which a seccomp filter recognises the files that the preloaded library opens for itself.
pub const OWN_OPEN_MODE: u32 = page::OWN_OPEN_MODE;

/// The reason why programs have to run in real time.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd, thiserror::Error)]
pub enum Ungoverned {
    /// This machine or this build has no virtual clock.
    #[error("this machine has no virtual clock: {0}")]
    Unavailable(String),
    /// A program has not loaded the library, and either waits or is not known to be static.
    #[error("{0} ignores the virtual clock, as static and set-user-ID programs do")]
    IgnoresClock(ProgramName),
    /// A program starts another one without the clock's variables, or with other process ids.
    #[error("{0} starts a program that cannot follow the virtual clock")]
    StrayProgram(ProgramName),
    /// A program has found a function in the preloaded library whose original does not exist.
    #[error("{0} calls a function that the virtual clock cannot find in this C library")]
    MissingFunction(ProgramName),
    /// A thread waits in the kernel, perhaps with a timeout of its own.
    #[error("{program} waits in a way that the virtual clock does not know (system call {call})")]
    UnknownWait {
        /// The name of the program.
        program: ProgramName,
        /// The number of the system call.
        call: String,
    },
    /// A program has set a timer of the kernel.
    #[error("{0} sets a timer that the virtual clock does not have, such as the timeout of a socket")]
    ForeignTimer(ProgramName),
    /// A program has opened a file that shows the real time.
    #[error("{0} reads the real time from a file, such as /proc/uptime")]
    ForeignClock(ProgramName),
    /// A thread is still asleep, although the clock has ended its wait.
    #[error("{0} has missed the signal with which the virtual clock ends a wait")]
    MissedWakeUp(ProgramName),
    /// The programs have more threads, timers, variables or children than the page can hold.
    #[error("the programs are too many or too large for the virtual clock")]
    Overflow,
    /// A program keeps a processor busy.
    #[error("{0} computes for a long time without waiting")]
    NeverWaits(ProgramName),
}
