//! `cargo xtask package`: packages for Debian, Fedora and Python.

mod deb;
mod notices;
mod python;
mod rpm;
mod scripts;
pub(crate) mod tools;
mod tree;
mod trial;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context;
use clap::Args;

use crate::step::{self, cargo, run};
use crate::tools::own_root;

/// What the packages install into `/usr/bin`.
const PROGRAMS: [&str; 4] = ["fencelab", "fence-agents", "fencelab-fenced", "fencelab-kdump"];
/// Their crates, as options of cargo.
const CRATES: [&str; 5] = [
    "-pfencelab",
    "-pfencelab-agents",
    "-pfencelab-fenced",
    "-pfencelab-kdump",
    "--features=fencelab/labgrid",
];

/// Build a .deb, an .rpm and a Python wheel into target/package.
#[derive(Args)]
pub(crate) struct Package {
    /// The profile of cargo to build with. CI uses `dev`, and packages what its tests have built.
    #[arg(long, value_name = "NAME", default_value = "release")]
    profile: String,
}

impl Package {
    /// Builds the packages, and prints their paths.
    ///
    /// # Errors
    /// When a tool can't be installed or fails.
    pub(crate) fn run(self) -> anyhow::Result<()> {
        let packages = build(&self.profile)?;
        for file in [packages.deb, packages.rpm, packages.wheel] {
            println!("{}", file.strip_prefix(step::workspace_root()).unwrap_or(&file).display());
        }
        Ok(())
    }
}

pub(crate) use scripts::check_scripts;

/// Installs what builds and checks packages.
///
/// # Errors
/// When apt-get is missing or fails.
pub(crate) fn install_tools() -> anyhow::Result<()> {
    tools::install(&[tools::BUILD, trial::PROGRAMS].concat())
}

/// Packages what the tests have built, and uses each package in a minimal Debian.
///
/// # Errors
/// When one of them can't be built, has a fault or does not work.
pub(crate) fn try_out() -> anyhow::Result<()> {
    trial::run_all(&build("dev")?)
}

/// The files of the finished packages.
struct Packages {
    deb: PathBuf,
    rpm: PathBuf,
    wheel: PathBuf,
}

/// What is packaged, and where.
struct Build {
    /// The folder of the packages, and of what they are made of.
    output: PathBuf,
    /// The folder of the programs, without symbols.
    programs: PathBuf,
    /// Licences and copyright notices of the libraries in the programs.
    notices: String,
    /// Whether the packages are for this machine's tests only: fast beats small.
    is_trial: bool,
}

/// Builds the programs and all packages.
fn build(profile: &str) -> anyhow::Result<Packages> {
    tools::install(tools::BUILD)?;
    let target = own_root().parent().map(Path::to_owned).context("there is no folder target")?;
    let output = target.join("package");
    if output.exists() {
        fs::remove_dir_all(&output).with_context(|| format!("cannot empty {}", output.display()))?;
    }
    let programs = output.join("programs");
    fs::create_dir_all(&programs)?;
    let is_trial = profile == "dev";
    let mut command = cargo();
    command
        .args(["build", "--locked", "--profile", profile])
        .args(PROGRAMS.map(|program| format!("--bin={program}")));
    if is_trial {
        // With a test and these features, libraries have the features that the tests' build gave them, and are not built again.
        command.args(["--workspace", "--test", "tidy", "--features", "fencelab/old-tls,fencelab/labgrid"]);
    } else {
        command.args(CRATES);
    }
    run("package: programs", &mut command)?;
    let built = target.join(if is_trial { "debug" } else { profile });
    for program in PROGRAMS {
        let mut strip = Command::new("strip");
        strip.arg("--strip-unneeded").arg(built.join(program)).arg("-o").arg(programs.join(program));
        run("package: strip", &mut strip)?;
    }
    let build = Build { output, programs, notices: notices::collect()?, is_trial };
    Ok(Packages { deb: deb::build(&build)?, rpm: rpm::build(&build)?, wheel: python::wheel(&build)? })
}

/// Seconds since 1970 of the newest commit, so that the same source gives the same packages.
fn source_date() -> anyhow::Result<String> {
    let output = Command::new("git")
        .current_dir(step::workspace_root())
        .args(["log", "-1", "--format=%ct"])
        .output()
        .context("cannot start git")?;
    let seconds = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    // A source without its history has no date of its own.
    Ok(if seconds.is_empty() { "0".to_owned() } else { seconds })
}
