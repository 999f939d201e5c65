//! Handles the signals that end the program, and sets up the runtime and the limit of open files.

use std::path::PathBuf;
use std::sync::LazyLock;

use fencelab_base::process::Signal;
use fencelab_base::stop::StopHandle;
use tokio::signal::unix::{SignalKind, signal};

use crate::exit::{ExitKind, OrExit, VerbError};

/// The exit code that shells report for SIGINT: 128 plus its number.
pub const INTERRUPTED: i32 = 130;

/// The listeners for the signals that end the program.
pub struct ShutdownSignals {
    interrupt: tokio::signal::unix::Signal,
    terminate: tokio::signal::unix::Signal,
    hangup: Option<tokio::signal::unix::Signal>,
}

impl ShutdownSignals {
    /// Begins to catch SIGINT, SIGTERM and SIGHUP. Call it before the program announces that it is ready.
    pub fn catch() -> Result<Self, VerbError> {
        let catch = |kind| {
            signal(kind)
                .map_err(|error| anyhow::anyhow!("cannot catch signals: {error}"))
                .or_exit(ExitKind::System)
        };
        let hangup = (!is_hangup_ignored()).then(|| catch(SignalKind::hangup())).transpose()?;
        Ok(Self {
            interrupt: catch(SignalKind::interrupt())?,
            terminate: catch(SignalKind::terminate())?,
            hangup,
        })
    }

    /// Waits for one of them.
    pub async fn wait(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            Some(()) = async { self.hangup.as_mut()?.recv().await } => {
                // A closing terminal and its shell each send one, and the second must not cut the clean-up short.
                self.hangup = None;
            }
        }
    }
}

/// Returns whether this program was started by `nohup` or the like, and must survive its terminal.
fn is_hangup_ignored() -> bool {
    is_ignored(Signal::SIGHUP)
}

/// Returns whether this program was started with a signal ignored.
pub fn is_ignored(signal: Signal) -> bool {
    static AT_START: LazyLock<u64> = LazyLock::new(|| {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let mut lines = status.lines();
        lines
            .find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok())
            .unwrap_or_default()
    });
    // Signal 1 has the lowest bit.
    *AT_START >> (signal as u32 - 1) & 1 == 1
}

/// From now on, SIGINT, SIGTERM or SIGHUP stops the run, which then reports what it has found. A second
/// signal ends the program at once.
pub fn ask_to_stop(stop: StopHandle) -> Result<(), VerbError> {
    stop_on_signal("the report shows what was found so far", move || stop.request())?;
    // Agents would inherit the ignored SIGHUP, and their tools would then outlive their terminals. A handler is not
    // inherited, so one that does nothing is installed. tokio keeps it after the listener is dropped.
    if is_hangup_ignored() {
        let runtime = runtime()?;
        let _entered = runtime.enter();
        drop(signal(SignalKind::hangup()).or_exit(ExitKind::System)?);
    }
    Ok(())
}

/// Like [`ask_to_stop`], for any work. `outcome` tells the user what becomes of the part that is done.
pub fn stop_on_signal(outcome: &'static str, stop: impl FnOnce() + Send + 'static) -> Result<(), VerbError> {
    let runtime = runtime()?;
    let mut signals = runtime.block_on(async { ShutdownSignals::catch() })?;
    std::thread::spawn(move || {
        runtime.block_on(signals.wait());
        stop();
        // If nobody reads standard error, this blocks, and the second signal must still end the program.
        std::thread::spawn(move || {
            eprintln!("fencelab: interrupted; {outcome} (interrupt again to exit immediately)");
        });
        runtime.block_on(signals.wait());
        std::process::exit(INTERRUPTED);
    });
    Ok(())
}

/// Makes the program survive every signal that is usually sent to end one, except SIGKILL. Its children keep
/// the default behaviour.
pub fn ignore_all() -> Result<(), VerbError> {
    use nix::sys::signal::Signal::{SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGXFSZ};
    let runtime = runtime()?;
    let _entered = runtime.enter();
    // tokio never removes a handler.
    [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGXFSZ]
        .into_iter()
        .try_for_each(|kind| signal(SignalKind::from_raw(kind as i32)).map(drop))
        .map_err(|error| anyhow::anyhow!("cannot catch signals: {error}"))
        .or_exit(ExitKind::System)
}

/// From now on, SIGINT, SIGTERM or SIGHUP removes these files and ends the program at once. The files need
/// not exist.
pub fn remove_when_interrupted(unfinished: Vec<PathBuf>) -> Result<(), VerbError> {
    let runtime = runtime()?;
    let mut signals = runtime.block_on(async { ShutdownSignals::catch() })?;
    std::thread::spawn(move || {
        runtime.block_on(signals.wait());
        for file in unfinished {
            // It fails where the file is not there yet, or not any more.
            let _ = std::fs::remove_file(file);
        }
        std::process::exit(INTERRUPTED);
    });
    Ok(())
}

/// Has the kernel kill this process when its parent ends, however that ends.
pub fn end_with_parent(parent: u32) -> Result<(), VerbError> {
    nix::sys::prctl::set_pdeathsig(nix::sys::signal::Signal::SIGKILL).or_exit(ExitKind::System)?;
    // The kernel does nothing for a parent that has ended already.
    if std::os::unix::process::parent_id() != parent {
        std::process::exit(INTERRUPTED);
    }
    Ok(())
}

/// Returns a runtime for sockets and signals. It has one thread, because handling a datagram costs less than
/// waking another thread for it.
pub fn runtime() -> Result<tokio::runtime::Runtime, VerbError> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| anyhow::anyhow!("cannot start the runtime: {error}"))
        .or_exit(ExitKind::System)
}

/// Raises the limit of open files as far as allowed, because thousands of devices need a socket each.
pub fn raise_file_limit() {
    use nix::sys::resource::{Resource, getrlimit, setrlimit};
    let raised = getrlimit(Resource::RLIMIT_NOFILE)
        .and_then(|(_, hard)| setrlimit(Resource::RLIMIT_NOFILE, hard, hard));
    if let Err(error) = raised {
        tracing::debug!("cannot raise the limit on open files: {error}");
    }
}
