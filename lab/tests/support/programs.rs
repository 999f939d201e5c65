//! The programs that tests start besides `fencelab`.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::process::succeed;

/// Options for an agent that must not give up on a busy machine. Each is as long as [`fencelab_peers::HANG_LIMIT`].
pub(crate) const LONG_TIMEOUTS: [&str; 3] =
    ["--login-timeout=120", "--shell-timeout=120", "--power-timeout=120"];

/// Returns the program of all our agents. Another crate builds it.
pub(crate) fn our_agents() -> PathBuf {
    let program = Path::new(env!("CARGO_BIN_EXE_fencelab")).with_file_name("fence-agents");
    assert!(program.exists(), "{} is missing; `cargo build` builds it", program.display());
    program
}

/// Links one of our agents into a folder under its name, and returns the link.
pub(crate) fn our_agent(folder: &Path, name: &str) -> PathBuf {
    let link = folder.join(name);
    std::os::unix::fs::symlink(our_agents(), &link).unwrap();
    link
}

/// Writes a script that prints a password, and returns its path.
pub(crate) fn script(folder: &Path, password: &str) -> PathBuf {
    let path = folder.join(format!("password-{}", password.len()));
    // A shell writes it. If this process did, the child of another thread could inherit the open file, which then cannot be run.
    let write = r#"printf '%s' "$1" >"$0" && chmod 700 "$0""#;
    succeed(Command::new("sh").args(["-c", write]).arg(&path).arg(format!("#!/bin/sh\necho '{password}'\n")));
    path
}
