//! `cargo xtask package`: packages for Debian, Fedora and Python.

mod deb;
mod manifest;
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

use crate::apt;
use crate::step::{self, cargo, run};
use crate::tools::own_root;

/// The crates of the programs, as options of cargo.
const CRATES: [&str; 6] = [
    "--workspace",
    "--exclude=xtask",
    "--exclude=fencelab-benches",
    "--exclude=fencelab-guest",
    "--exclude=fencelab-peers",
    FEATURES,
];
const FEATURES: &str = "--features=fencelab/labgrid,fencelab-quorum/corosync";

/// Build the .deb and .rpm packages of packaging/manifest.toml, and a Python wheel, into target/package.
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
        for file in [packages.debs, packages.rpms, vec![packages.wheel]].concat() {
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
    apt::install_programs(&[tools::BUILD, trial::PROGRAMS].concat())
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
    debs: Vec<PathBuf>,
    rpms: Vec<PathBuf>,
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
    apt::install_programs(tools::BUILD)?;
    crate::peers::install_libraries()?;
    let entries = manifest::read()?;
    let names = || entries.iter().flat_map(manifest::Entry::programs);
    let target = own_root().parent().map(Path::to_owned).context("there is no folder target")?;
    let output = target.join("package");
    if output.exists() {
        fs::remove_dir_all(&output).with_context(|| format!("cannot empty {}", output.display()))?;
    }
    let programs = output.join("programs");
    fs::create_dir_all(&programs)?;
    let is_trial = profile == "dev";
    let mut command = if is_trial { step::linting(cargo()) } else { cargo() };
    command
        .args(["build", "--locked", "--profile", profile])
        .args(names().map(|program| format!("--bin={program}")));
    if is_trial {
        // With a test and these features, libraries have the features that the tests' build gave them, and are not built again.
        command.args(["--workspace", "--test", "tidy", FEATURES, "--features=fencelab/old-tls"]);
        // This one has fewer features in a package, so it is built again. The trial does not need it to be fast.
        command.arg("--config=profile.dev.package.fencelab-fabric.opt-level=0");
    } else {
        command.args(CRATES);
    }
    run("package: programs", &mut command)?;
    let built = target.join(if is_trial { "debug" } else { profile });
    for program in names() {
        let mut strip = Command::new("strip");
        strip.arg("--strip-unneeded").arg(built.join(program)).arg("-o").arg(programs.join(program));
        run("package: strip", &mut strip)?;
    }
    let build = Build { output, programs, notices: notices::collect()?, is_trial };
    fs::write(build.output.join("manifest.toml"), manifest::TEXT)?;
    let [debs, rpms] = [deb::build, rpm::build]
        .map(|make| entries.iter().map(|entry| make(&build, entry)).collect::<anyhow::Result<_>>());
    Ok(Packages { debs: debs?, rpms: rpms?, wheel: python::wheel(&build)? })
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
