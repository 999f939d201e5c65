//! `fencelab stack init`: checks an init script against the table in LSB 5.0, section 22.2.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::Context;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::output;
use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, wait, waitpid};
use nix::unistd::Pid;

// The exit codes of `status`.
const RUNNING: i32 = 0;
const DEAD_WITH_PIDFILE: i32 = 1;
const STOPPED: i32 = 3;

/// One step of the test.
struct Step {
    action: &'static str,
    /// The state of the service before the action, in words.
    before: &'static str,
    /// The exit codes that the action may have.
    right_codes: &'static [i32],
    /// The exit code that `status` must have afterwards.
    status_after: i32,
}

const fn step(
    action: &'static str,
    before: &'static str,
    right_codes: &'static [i32],
    status_after: i32,
) -> Step {
    Step { action, before, right_codes, status_after }
}

/// The steps of the test. An action exits with 0 for success, 2 for invalid arguments, 3 if it is not implemented, and 7 if
/// the service is not running.
const STEPS: [Step; 12] = [
    step("stop", "stopped", &[0], STOPPED),
    step("try-restart", "stopped", &[0, 2, 3], STOPPED),
    step("reload", "stopped", &[2, 3, 7], STOPPED),
    step("start", "stopped", &[0], RUNNING),
    step("start", "running", &[0], RUNNING),
    step("restart", "running", &[0], RUNNING),
    step("force-reload", "running", &[0], RUNNING),
    step("no-such-action", "running", &[2, 3], RUNNING),
    step(KILL, "running", &[0], DEAD_WITH_PIDFILE),
    step("start", "killed or running", &[0], RUNNING),
    step("stop", "running", &[0], STOPPED),
    step("restart", "stopped", &[0], RUNNING),
];
const KILL: &str = "SIGKILL";
/// How long a killed daemon may take to disappear.
const KILL_LIMIT: Duration = Duration::from_secs(60);

// Options of `stack init`.
#[derive(clap::Args, Debug)]
pub(super) struct InitArgs {
    /// The init script. Its service must be stopped.
    script: PathBuf,
    /// The file with the daemon's process id. With this option, the test also kills the daemon once.
    #[arg(long, value_name = "FILE")]
    pidfile: Option<PathBuf>,
}

pub(super) fn run(args: &InitArgs) -> Result<ExitKind, VerbError> {
    let script = std::path::absolute(&args.script).or_exit(ExitKind::Input)?;
    // Many scripts take a zombie for a running daemon, and in many containers process 1 reaps no orphans. So this process does.
    nix::sys::prctl::set_child_subreaper(true)
        .context("cannot adopt the daemon")
        .or_exit(ExitKind::System)?;
    let call =
        |action: &str| run_script(&script, action).context("cannot run timeout").or_exit(ExitKind::Command);
    match call("status")? {
        RUNNING => {
            return Err(VerbError::new(
                ExitKind::Refused,
                "`status` says that the service is running; stop the service first, or fix `status` if the service is already stopped",
            ));
        }
        // `timeout` exits with these codes if it cannot execute or cannot find the script.
        126 | 127 => return Err(VerbError::new(ExitKind::Input, format!("cannot run {}", script.display()))),
        _ => {}
    }
    let mut exit = ExitKind::Success;
    let mut status = STOPPED;
    for Step { action, before, right_codes, status_after } in STEPS {
        // `KILL` is no action of the script. It counts as exit code 0 if the daemon could be killed, and it is skipped
        // without a file with the process id.
        let code = match &args.pidfile {
            _ if action != KILL => call(action)?,
            // The process id in the file can be trusted only while the service runs.
            Some(file) if status == RUNNING => i32::from(kill_daemon(file).is_none()),
            _ => continue,
        };
        status = call("status")?;
        if right_codes.contains(&code) && status == status_after {
            output::line(format!("ok     {action} while {before}"))?;
        } else {
            output::line(format!(
                "wrong  {action} while {before}: exit {code}, then status {status}; LSB requires {right_codes:?}, then {status_after}"
            ))?;
            exit = ExitKind::Findings;
        }
    }
    call("stop").map(|_| exit)
}

/// Runs the script and returns its exit code. Meanwhile it reaps every adopted process that ends.
fn run_script(script: &Path, action: &str) -> std::io::Result<i32> {
    let mut command = Command::new("timeout");
    command.args(["--foreground", "60"]).arg(script).arg(action).stdin(Stdio::null()).stdout(Stdio::null());
    let id = Pid::from_raw(command.spawn()?.id().cast_signed());
    loop {
        match wait() {
            Ok(WaitStatus::Exited(ended, code)) if ended == id => return Ok(code),
            Ok(WaitStatus::Signaled(ended, ..)) if ended == id => return Ok(-1),
            // EINVAL is how nix reports a process that a real-time signal has ended.
            Err(Errno::EINVAL) if kill(id, None).is_err() => return Ok(-1),
            Ok(_) | Err(Errno::EINTR | Errno::EINVAL) => {}
            Err(error) => return Err(error.into()),
        }
    }
}

/// Kills the daemon, and waits until it is gone.
fn kill_daemon(pidfile: &Path) -> Option<()> {
    let id = std::fs::read_to_string(pidfile).ok()?.trim().parse().ok().filter(|id| *id > 1)?;
    let begun = Instant::now();
    kill(Pid::from_raw(id), Signal::SIGKILL).ok()?;
    while kill(Pid::from_raw(id), None).is_ok() && begun.elapsed() < KILL_LIMIT {
        std::thread::sleep(Duration::from_millis(10));
        while waitpid(None, Some(WaitPidFlag::WNOHANG)).is_ok_and(|status| status != WaitStatus::StillAlive) {
        }
    }
    Some(())
}
