//! The cargo subcommands that CI needs in addition to the toolchain. A machine that has them uses its own.
//! Otherwise they are installed once into `target/tools`, from conda-forge if micromamba is available, which
//! takes seconds, or else from their source.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context;

use crate::needs::ToolDownload;
use crate::step::{self, OPTIMIZED, cargo};

/// A cargo subcommand and the version that is built where it is missing.
pub(crate) struct CargoTool {
    name: &'static str,
    version: &'static str,
}

/// Runs tests side by side, each in its own process.
pub(crate) const NEXTEST: CargoTool = CargoTool { name: "cargo-nextest", version: "0.9.143" };

/// Checks licences, sources and duplicate versions of the dependencies.
pub(crate) const DENY: CargoTool = CargoTool { name: "cargo-deny", version: "0.20.2" };

pub(crate) const GET_NEXTEST: ToolDownload = ToolDownload {
    name: "from conda-forge if micromamba is there, else from its source: cargo-nextest",
    is_there: || NEXTEST.find().is_some(),
    fetch: || NEXTEST.install(),
};

pub(crate) const GET_DENY: ToolDownload = ToolDownload {
    name: "from conda-forge if micromamba is there, else from its source: cargo-deny",
    is_there: || DENY.find().is_some(),
    fetch: || DENY.install(),
};

/// Returns the folder that cargo builds in.
pub(crate) fn target() -> PathBuf {
    step::workspace_root().join(std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()))
}

/// Returns the folder of what is downloaded and built for CI.
pub(crate) fn own_root() -> PathBuf {
    target().join("tools")
}

impl CargoTool {
    /// Returns a command that runs the tool in the root of the workspace.
    ///
    /// # Errors
    /// When it is not installed.
    pub(crate) fn command(&self) -> anyhow::Result<Command> {
        let program =
            self.find().with_context(|| format!("{} is missing; the step `install` gets it", self.name))?;
        let mut command = Command::new(program);
        command.current_dir(step::workspace_root());
        Ok(command)
    }

    /// Returns the machine's own program, or ours.
    fn find(&self) -> Option<PathBuf> {
        let ours = [self.conda_prefix(), own_root()].map(|root| root.join("bin").join(self.name));
        [PathBuf::from(self.name)].into_iter().chain(ours).find(|program| works(program))
    }

    fn conda_prefix(&self) -> PathBuf {
        own_root().join("conda").join(self.name)
    }

    fn install(&self) -> anyhow::Result<()> {
        if fetch(self, &self.conda_prefix()) && self.find().is_some() {
            return Ok(());
        }
        // A debug build compiles in a third of the time, and the tool mostly waits for other programs. The default features
        // would add a second TLS library, with which nextest updates itself.
        let mut cargo = step::cargo();
        cargo.args([
            "install",
            "--locked",
            "--debug",
            "--no-default-features",
            "--config=profile.dev.debug=false",
        ]);
        cargo.args(["--version", self.version, self.name, "--root"]).arg(own_root());
        // cargo takes the tool for a workspace, whose code is not ours to lint.
        step::run(&format!("tools: {}", self.name), cargo.env_remove("RUSTC_WORKSPACE_WRAPPER"))
    }
}

fn works(program: &Path) -> bool {
    Command::new(program).arg("--version").output().is_ok_and(|output| output.status.success())
}

/// Installs what conda-forge has built into `prefix`. It may have an older version, which does as well.
fn fetch(tool: &CargoTool, prefix: &Path) -> bool {
    let mut micromamba = Command::new("micromamba");
    micromamba.args(["create", "--yes", "--quiet", "--channel", "conda-forge", "--prefix"]).arg(prefix);
    micromamba.arg(tool.name).output().is_ok_and(|output| output.status.success())
}

/// Builds all programs with optimization, with these further targets. Returns the folder that has them.
pub(crate) fn build_for_tests(targets: &[&str]) -> anyhow::Result<PathBuf> {
    step::run("build", cargo().args(["build", "--locked", "--bins", OPTIMIZED]).args(targets))?;
    Ok(target().join("debug"))
}
