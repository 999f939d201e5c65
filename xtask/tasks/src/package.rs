//! `cargo xtask package`: packages for Debian, Fedora and Python.

mod deb;
mod manifest;
mod notices;
mod python;
mod rpm;
mod tree;
mod trial;

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::Context;
use clap::Args;

use crate::apt;
use crate::feature::CargoFeature;
use crate::needs::Prerequisites;
use crate::step::{self, cargo, run};
use crate::tools;

/// The features of the packaged programs. Only the quorum device may link the libraries of corosync.
const FEATURES: &str =
    "--features=fencelab/labgrid,fencelab/old-tls,fencelab-agents/old-tls,fencelab-quorum/corosync";

/// The tools that build packages.
pub(crate) const BUILD_TOOLS: &[apt::AptPackage] =
    &[("dpkg-shlibdeps", "dpkg-dev"), ("git", "git"), ("rpmbuild", "rpm"), ("strip", "binutils")];

/// The tools that check packages. The tests of the wheel run an agent of ClusterLabs.
pub(crate) const TRIAL_TOOLS: &[apt::AptPackage] = &[
    ("fence_ipmilan", "fence-agents"),
    ("ipmitool", "ipmitool"),
    ("lintian", "lintian"),
    ("mmdebstrap", "mmdebstrap"),
    // mmdebstrap needs it where it does not run as root.
    ("newuidmap", "uidmap"),
    ("rpmlint", "rpmlint"),
    ("snmpget", "snmp"),
];

/// Build the .deb and .rpm packages of packaging/manifest.toml, and a Python wheel, into target/package.
#[derive(Args)]
pub(crate) struct PackageArgs {
    /// The profile of cargo to build with.
    #[arg(long, value_name = "NAME", default_value = "release")]
    profile: String,
}

impl PackageArgs {
    /// Builds the packages, and prints their paths.
    ///
    /// # Errors
    /// When a tool can't be installed or fails.
    pub(crate) fn run(self) -> anyhow::Result<()> {
        let needs = Prerequisites {
            libraries: [CargoFeature::Corosync.libraries(), CargoFeature::OldTls.libraries()].concat(),
            programs: [BUILD_TOOLS, crate::python::PACKAGES].concat(),
            downloads: vec![&crate::python::GET_PACKAGING],
        };
        needs.install()?;
        build_programs(cargo().args(["build", "--profile", &self.profile]), &self.profile)?;
        let packages = build(self.profile == "dev")?;
        for file in [packages.debs, packages.rpms, vec![packages.wheel]].concat() {
            println!("{}", file.strip_prefix(step::workspace_root()).unwrap_or(&file).display());
        }
        Ok(())
    }
}

/// Builds the programs for [`try_out`], from the libraries that the other parts of CI use.
///
/// # Errors
/// When they can't be built.
pub(crate) fn build_trial_programs() -> anyhow::Result<()> {
    let mut command = step::linting(cargo());
    // With a test, the libraries get the features that they have in the other steps.
    command.args(["build", step::OPTIMIZED, "--workspace", "--test=tidy"]);
    // This one has fewer features in a package, so it is built again. The trial does not need it to be fast.
    build_programs(command.arg("--config=profile.dev.package.fencelab-fabric.opt-level=0"), "dev")
}

/// Packages the programs of [`build_trial_programs`], and uses each package in a minimal Debian.
///
/// # Errors
/// When one of them can't be built, has a fault or does not work.
pub(crate) fn try_out() -> anyhow::Result<()> {
    trial::run_all(&build(true)?)
}

/// The files of the finished packages.
struct PackageFiles {
    debs: Vec<PathBuf>,
    rpms: Vec<PathBuf>,
    wheel: PathBuf,
}

/// The inputs and the output folder of a build of packages.
struct PackageBuild {
    /// The folder of the packages, and of what they are made of.
    output: PathBuf,
    /// The folder of the programs, without symbols.
    programs: PathBuf,
    /// Licences and copyright notices of the libraries in the programs.
    notices: String,
    /// Whether the packages are only for tests on this machine, so that speed matters more than size.
    is_trial: bool,
}

/// Returns the folder of the packaged programs.
fn programs() -> PathBuf {
    tools::target().join("package-programs")
}

/// Builds the programs with a command of cargo, and copies them to [`programs`].
fn build_programs(cargo: &mut Command, profile: &str) -> anyhow::Result<()> {
    // lab/build.rs then links the program as that of a release is linked.
    cargo.env("FENCELAB_PACKAGING", "1");
    let entries = manifest::read()?;
    let names = || entries.iter().flat_map(manifest::PackageEntry::programs);
    cargo.args(["--locked", FEATURES]).args(names().map(|program| format!("--bin={program}")));
    run("package: programs", cargo)?;
    let built = tools::target().join(if ["dev", "test"].contains(&profile) { "debug" } else { profile });
    fs::create_dir_all(programs())?;
    for program in names() {
        fs::copy(built.join(program), programs().join(program))
            .with_context(|| format!("cannot copy {program}"))?;
    }
    Ok(())
}

/// Builds all packages from the programs.
fn build(is_trial: bool) -> anyhow::Result<PackageFiles> {
    let entries = manifest::read()?;
    let output = tools::target().join("package");
    if output.exists() {
        fs::remove_dir_all(&output).with_context(|| format!("cannot empty {}", output.display()))?;
    }
    fs::create_dir_all(&output)?;
    for program in entries.iter().flat_map(manifest::PackageEntry::programs) {
        run("package: strip", Command::new("strip").arg("--strip-unneeded").arg(programs().join(program)))?;
    }
    let build = PackageBuild { output, programs: programs(), notices: notices::collect()?, is_trial };
    fs::write(build.output.join("manifest.toml"), manifest::TEXT)?;
    let [debs, rpms] = [deb::build, rpm::build]
        .map(|make| entries.iter().map(|entry| make(&build, entry)).collect::<anyhow::Result<_>>());
    Ok(PackageFiles { debs: debs?, rpms: rpms?, wheel: python::wheel(&build)? })
}

/// Returns the time of the newest commit in seconds since 1970, so that the same source gives the same
/// packages.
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
