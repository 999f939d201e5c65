//! Asks at the terminal. Without one, a question is an error that names the option with its answer.

use std::fs::File;
use std::io::{self, BufRead, BufReader, IsTerminal, Write};
use std::os::fd::AsFd;
use std::time::{Duration, Instant};

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use nix::sys::termios::{LocalFlags, SetArg, tcgetattr, tcsetattr};
use nix::unistd::{getpgrp, tcgetpgrp};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

/// How often a question that waits for its answer looks for an interrupt.
const POLL_INTERVAL: Timespec = Timespec { tv_sec: 0, tv_nsec: 100_000_000 };

/// The user's terminal, if there is one.
pub(crate) struct Questions(Option<BufReader<File>>);

impl Questions {
    /// `is_input_used` says that standard input held the agent's options.
    pub(crate) fn open(is_input_used: bool) -> Self {
        if io::stdin().is_terminal() {
            return Self(io::stdin().as_fd().try_clone_to_owned().ok().map(|it| BufReader::new(it.into())));
        }
        if is_input_used
            && io::stderr().is_terminal()
            && let Ok(terminal) = File::open("/dev/tty")
        {
            return Self(Some(BufReader::new(terminal)));
        }
        Self(None)
    }

    /// Returns the terminal on which this program prints its messages, whatever its standard input is. A job in the
    /// background has none, because reading would stop it.
    pub(crate) fn of_messages() -> Self {
        let is_in_foreground = tcgetpgrp(io::stderr()).is_ok_and(|group| group == getpgrp());
        Self(File::open("/dev/tty").ok().filter(|_| is_in_foreground).map(BufReader::new))
    }

    /// Asks for a secret, which the terminal does not show.
    pub(crate) fn ask_hidden(&mut self, question: &str) -> Option<String> {
        let terminal = self.0.as_mut()?;
        let usual = tcgetattr(terminal.get_ref()).ok()?;
        let mut hidden = usual.clone();
        hidden.local_flags.remove(LocalFlags::ECHO);
        hidden.local_flags.insert(LocalFlags::ECHONL);
        tcsetattr(terminal.get_ref(), SetArg::TCSANOW, &hidden).ok()?;

        let mut answer = String::new();
        let read = write!(io::stderr(), "{question} ").and_then(|()| terminal.read_line(&mut answer));
        tcsetattr(terminal.get_ref(), SetArg::TCSANOW, &usual).ok()?;
        read.ok().map(|_| answer.trim_end_matches(['\r', '\n']).to_owned())
    }

    pub(crate) fn has_terminal(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn ask(&mut self, question: &str, option: &str) -> Result<String, VerbError> {
        let Some(terminal) = &mut self.0 else {
            let words = format!("{question} fencelab cannot ask without a terminal, so answer with {option}");
            return Err(VerbError::new(ExitKind::Refused, words));
        };

        write!(io::stderr(), "{question} ").or_exit(ExitKind::System)?;
        let mut answer = String::new();
        terminal.read_line(&mut answer).or_exit(ExitKind::Input)?;
        Ok(answer.trim().to_owned())
    }

    /// Returns an empty answer if there is no terminal, if the time is over, or once the command `is_interrupted`.
    pub(crate) fn ask_within(
        &mut self,
        question: &str,
        limit: Duration,
        is_interrupted: &dyn Fn() -> bool,
    ) -> Result<String, VerbError> {
        let mut answer = String::new();
        let Some(terminal) = &mut self.0 else { return Ok(answer) };
        write!(io::stderr(), "{question} ").or_exit(ExitKind::System)?;

        let started = Instant::now();
        while started.elapsed() < limit && !is_interrupted() {
            let mut watched = [PollFd::new(terminal.get_ref(), PollFlags::IN)];
            if poll(&mut watched, Some(&POLL_INTERVAL)).is_ok_and(|ready| ready > 0) {
                terminal.read_line(&mut answer).or_exit(ExitKind::Input)?;
                return Ok(answer.trim().to_owned());
            }
        }
        writeln!(io::stderr()).or_exit(ExitKind::System)?;
        Ok(answer)
    }

    /// Returns true only for an explicit yes.
    pub(crate) fn confirm(&mut self, question: &str, option: &str) -> Result<bool, VerbError> {
        let choices = if self.has_terminal() { " [y/N]" } else { "" };
        let answer = self.ask(&format!("{question}{choices}"), option)?;
        Ok(matches!(answer.to_lowercase().as_str(), "y" | "yes"))
    }
}
