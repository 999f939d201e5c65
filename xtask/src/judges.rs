//! Emulated Redfish services before the programs with which DMTF judges services, and emulated iLOs before python-hpilo.

use std::path::PathBuf;
use std::process::Command;

use crate::package::tools::environment;
use crate::step::{run, workspace_root};

const PACKAGES: &[(&str, &str)] = &[
    ("python-hpilo", "4.4.3"),
    ("redfish-protocol-validator", "1.3.2"),
    ("redfish-service-validator", "3.1.8"),
    ("redfish-use-case-checkers", "2.1.1"),
];

/// Installs them, and returns the folder of their programs.
///
/// # Errors
/// When they can't be installed.
pub(crate) fn install() -> anyhow::Result<PathBuf> {
    environment("judges", PACKAGES)
}

/// Runs them.
///
/// # Errors
/// When they can't be installed, or find a mistake.
pub(crate) fn judge(step: &str) -> anyhow::Result<()> {
    let bin = install()?;
    let root = workspace_root();
    let program = root.join("target/debug/fencelab");
    run(step, Command::new(root.join("xtask/judges.sh")).arg(program).arg(bin))
}
