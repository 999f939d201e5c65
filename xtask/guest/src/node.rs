//! Runs commands in one guest of a lab, and stops and restarts it.

use std::io::{Read, Write};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use nix::sys::signal::Signal;

use crate::error::GuestError;
use crate::machine::GuestMachine;
use crate::options::Kernel;
use crate::plan::BootPlan;
use crate::process::{GuestOutput, Process};

/// One guest of a lab. It has the name `nodeN`, the address `10.77.0.N` on `eth0`, and the RDMA device
/// [`Node::device`].
pub struct Node {
    number: usize,
    plan: Arc<BootPlan>,
    machine: Mutex<Arc<GuestMachine>>,
}

impl Node {
    pub(crate) fn start(number: usize, plan: &Arc<BootPlan>) -> Result<Self, GuestError> {
        let machine = Mutex::new(Arc::new(plan.start(number)?));
        Ok(Self { number, plan: Arc::clone(plan), machine })
    }

    /// Returns the number of the guest, counted from 1.
    #[must_use]
    pub fn number(&self) -> usize {
        self.number
    }

    /// Returns its address in the guests' network.
    #[must_use]
    pub fn address(&self) -> String {
        format!("10.77.0.{}", self.number)
    }

    /// Returns its RDMA device, which is `rxe0` or `siw0`.
    #[must_use]
    pub fn device(&self) -> String {
        format!("{}0", self.plan.options.rdma.name())
    }

    /// Returns the device of its console, on which a shell can read the input of [`Node::type_from`].
    #[must_use]
    pub fn terminal(&self) -> &'static str {
        match self.plan.options.kernel {
            Kernel::Debian => "/dev/ttyS0",
            Kernel::UserMode => "/dev/tty0",
        }
    }

    /// Runs a command to its end, within the lab's default time limit.
    ///
    /// # Errors
    /// If it can't be started, does not end in time, or the guest has ended. A failing command is not an
    /// error; see [`GuestOutput::code`].
    pub fn run<S: Into<String>>(&self, argv: impl IntoIterator<Item = S>) -> Result<GuestOutput, GuestError> {
        self.run_within(self.plan.options.patience, argv)
    }

    /// Like [`Node::run`], with another time limit.
    ///
    /// # Errors
    /// As [`Node::run`].
    pub fn run_within<S: Into<String>>(
        &self,
        limit: Duration,
        argv: impl IntoIterator<Item = S>,
    ) -> Result<GuestOutput, GuestError> {
        let process = self.spawn(argv)?;
        process.close_input()?;
        process.wait(limit)
    }

    /// Starts a command in the background.
    ///
    /// # Errors
    /// If the guest has ended. A missing program is reported when the process is waited for.
    pub fn spawn<S: Into<String>>(&self, argv: impl IntoIterator<Item = S>) -> Result<Process, GuestError> {
        self.spawn_with(argv, &[])
    }

    /// Like [`Node::spawn`], with additional environment variables.
    ///
    /// # Errors
    /// As [`Node::spawn`].
    pub fn spawn_with<S: Into<String>>(
        &self,
        argv: impl IntoIterator<Item = S>,
        environment: &[(&str, &str)],
    ) -> Result<Process, GuestError> {
        let argv = argv.into_iter().map(Into::into).collect();
        let environment =
            environment.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
        Process::start(self.machine(), argv, environment)
    }

    /// Waits until a program in the guest listens on a TCP port.
    ///
    /// # Errors
    /// If none does within the lab's default time limit, or the guest has ended.
    pub fn wait_until_listening(&self, port: u16) -> Result<(), GuestError> {
        // The kernel's table: local address, remote address, state 0A (listening).
        let script = format!(
            "until grep -q ':{port:04X} 0*:0000 0A ' /proc/net/tcp /proc/net/tcp6; do usleep 10000; done"
        );
        self.run(["sh", "-c", &script]).map(drop)
    }

    /// Writes an executable file in the guest.
    ///
    /// # Errors
    /// When it can't be written.
    pub fn put(&self, path: &str, bytes: &[u8]) -> Result<(), GuestError> {
        let script = "cat > \"$0\" && chmod 755 \"$0\"";
        let process = self.spawn(["sh", "-c", script, path])?;
        process.write(bytes)?;
        process.close_input()?;
        self.succeeded("writing", path, &process.wait(self.plan.options.patience)?)
    }

    /// Reads a file of the guest.
    ///
    /// # Errors
    /// When it can't be read.
    pub fn get(&self, path: &str) -> Result<Vec<u8>, GuestError> {
        let ran = self.run(["cat", path])?;
        self.succeeded("reading", path, &ran)?;
        Ok(ran.stdout)
    }

    /// Stops the whole guest as if it hung. It runs and answers nothing, but its clocks continue.
    pub fn freeze(&self) {
        self.machine().signal(Signal::SIGSTOP);
    }

    /// Resumes a frozen guest.
    pub fn thaw(&self) {
        self.machine().signal(Signal::SIGCONT);
    }

    /// Kills the guest as if its power were cut, and waits until it has ended.
    pub fn kill(&self) {
        let machine = self.machine();
        machine.signal(Signal::SIGKILL);
        drop(machine.wait(self.plan.options.patience, |_| false));
    }

    /// Returns whether the guest has ended.
    #[must_use]
    pub fn is_gone(&self) -> bool {
        self.machine().is_gone()
    }

    /// Boots the guest again from any state, and waits until it is up.
    ///
    /// # Errors
    /// When it does not come up.
    pub fn restart(&self) -> Result<(), GuestError> {
        self.kill();
        let machine = Arc::new(self.plan.start(self.number)?);
        *self.machine.lock().unwrap_or_else(PoisonError::into_inner) = machine;
        self.wait_until_up()
    }

    /// Returns the output of its console, or the end of it if it is long.
    #[must_use]
    pub fn console(&self) -> String {
        self.machine().console()
    }

    /// Copies all further output of the console to `to`.
    pub fn echo_console(&self, to: impl Write + Send + 'static) {
        self.machine().echo_console(Box::new(to));
    }

    /// Types all input from `from` on the console, followed by Ctrl-D. A program must read it there, such as
    /// a shell on [`Node::terminal`].
    pub fn type_from(&self, mut from: impl Read + Send + 'static) {
        // A read from a terminal cannot be interrupted, so this thread must not keep the guest alive. It ends
        // with the program.
        let machine = Arc::downgrade(&self.machine());
        thread::spawn(move || {
            let mut bytes = [0; 256];
            while let Ok(length) = from.read(&mut bytes) {
                let Some(machine) = machine.upgrade() else { return };
                let typed: &[u8] = if length == 0 { b"\x04" } else { &bytes[..length] };
                if machine.type_on_console(typed).is_err() || length == 0 {
                    return;
                }
            }
        });
    }

    pub(crate) fn wait_until_up(&self) -> Result<(), GuestError> {
        self.machine().wait_until_up(self.plan.options.boot_limit)
    }

    fn machine(&self) -> Arc<GuestMachine> {
        Arc::clone(&self.machine.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn succeeded(&self, what: &str, path: &str, ran: &GuestOutput) -> Result<(), GuestError> {
        if ran.is_success() {
            return Ok(());
        }
        let command = format!("{what} {path}");
        let problem = ran.text();
        Err(GuestError::CannotRun { node: self.number, command, problem })
    }
}
