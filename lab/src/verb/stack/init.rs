//! `fencelab stack init`: the table of LSB 5.0, section 22.2.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::Context;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::exit::{Exit, Failure, OrExit};
use crate::output;

/// What is done to the service, the right exit codes of that, and the right code of `status` afterwards.
const WALK: [(&str, &str, &[i32], i32); 12] = [
    ("stop", "stopped", &[0], 3),
    ("try-restart", "stopped", &[0, 2, 3], 3),
    ("reload", "stopped", &[2, 3, 7], 3),
    ("start", "stopped", &[0], 0),
    ("start", "running", &[0], 0),
    ("restart", "running", &[0], 0),
    ("force-reload", "running", &[0], 0),
    ("no-such-action", "running", &[2, 3], 0),
    (KILL, "running", &[0], 1),
    ("start", "killed or running", &[0], 0),
    ("stop", "running", &[0], 3),
    ("restart", "stopped", &[0], 0),
];
const KILL: &str = "SIGKILL";

#[derive(clap::Args, Debug)]
pub(super) struct InitArgs {
    /// The init script. Its service must be stopped.
    script: PathBuf,
    /// The file with the daemon's process id. With it, the daemon is also killed once.
    #[arg(long, value_name = "FILE")]
    pidfile: Option<PathBuf>,
}

pub(super) fn run(args: &InitArgs) -> Result<Exit, Failure> {
    let script = std::path::absolute(&args.script).or_exit(Exit::Input)?;
    let call = |action: &str| {
        let status = Command::new("timeout")
            .args(["--foreground", "60"])
            .arg(&script)
            .arg(action)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .status();
        status.map(|status| status.code().unwrap_or(-1)).context("cannot run timeout").or_exit(Exit::Command)
    };
    match call("status")? {
        0 => {
            return Err(Failure::new(
                Exit::Refused,
                "`status` says that the service runs; stop it first, or fix `status` if it is stopped",
            ));
        }
        126 | 127 => return Err(Failure::new(Exit::Input, format!("cannot run {}", script.display()))),
        _ => {}
    }
    let (mut exit, mut status) = (Exit::Success, 3);
    for (action, before, right, after) in WALK {
        let code = match &args.pidfile {
            _ if action != KILL => call(action)?,
            // Only a running service vouches for its file.
            Some(file) if status == 0 => i32::from(end(file).is_none()),
            _ => continue,
        };
        status = call("status")?;
        if right.contains(&code) && status == after {
            output::line(format!("ok     {action} while {before}"))?;
        } else {
            output::line(format!(
                "wrong  {action} while {before}: exit {code}, then status {status}; LSB wants {right:?}, then {after}"
            ))?;
            exit = Exit::Findings;
        }
    }
    call("stop").map(|_| exit)
}

/// Kills the daemon, and waits until it is gone.
fn end(pidfile: &Path) -> Option<()> {
    let (id, begun) =
        (std::fs::read_to_string(pidfile).ok()?.trim().parse().ok().filter(|id| *id > 1)?, Instant::now());
    kill(Pid::from_raw(id), Signal::SIGKILL).ok()?;
    while kill(Pid::from_raw(id), None).is_ok() && begun.elapsed() < Duration::from_secs(2) {
        std::thread::sleep(Duration::from_millis(10));
    }
    Some(())
}
