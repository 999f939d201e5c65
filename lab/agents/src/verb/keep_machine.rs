//! The hidden verb `keep-machine`: the process between the emulator and a machine of `run:`.

use std::process::{Command, Stdio};

use anyhow::Context;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::signals;

pub fn run(command: &str) -> Result<ExitKind, VerbError> {
    // Nobody else knows the machine's processes, so signals that are meant for the emulator must not end this one.
    signals::ignore_all()?;
    let _ = nix::sys::prctl::set_name(c"machine-keeper");
    let mut shell = Command::new("sh");
    shell.args(["-c", command]).stdin(Stdio::null());
    fencelab_base::process::tree::keep(shell).context("cannot run the machine").or_exit(ExitKind::System)?;
    Ok(ExitKind::Success)
}
