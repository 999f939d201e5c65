//! One build of the workspace for several parts of CI, and the tests in it.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Command;
use std::{env, thread};

use super::CiPart;
use crate::feature::CargoFeature;
use crate::host::as_root;
use crate::needs::Prerequisites;
use crate::step::{OPTIMIZED, cargo, linting, run, workspace_root};
use crate::{peers, python, tools};

/// The optimized build that the parts of CI share. It has all their features, because different features would
/// rebuild most crates.
pub(crate) struct SharedBuild {
    parts: BTreeSet<CiPart>,
    features: BTreeSet<CargoFeature>,
}

impl SharedBuild {
    pub(crate) fn new(parts: impl IntoIterator<Item = CiPart>) -> Self {
        let parts = BTreeSet::from_iter(parts);
        let features = parts.iter().flat_map(|part| part.features()).copied().collect();
        Self { parts, features }
    }

    /// Turns on every feature, as a whole run of CI does. Runs of different parts then share one build.
    pub(crate) fn with_all_features(self) -> Self {
        Self { features: CargoFeature::ALL.iter().copied().collect(), ..self }
    }

    pub(crate) fn has(&self, part: CiPart) -> bool {
        self.parts.contains(&part)
    }

    pub(crate) fn needs(&self) -> Prerequisites {
        let libraries = self.features.iter().flat_map(|feature| feature.libraries()).copied().collect();
        let of_features = Prerequisites { libraries, ..Prerequisites::default() };
        self.parts.iter().map(|part| part.needs()).fold(of_features, Prerequisites::and)
    }

    /// Returns the options of cargo that every command on this build needs.
    pub(crate) fn options(&self) -> Vec<&'static str> {
        self.features.iter().copied().map(CargoFeature::option).chain(["--locked", OPTIMIZED]).collect()
    }

    /// Builds and lints the programs and the tests. Tests of one crate start the programs of another.
    pub(crate) fn compile(&self, name: &str) -> anyhow::Result<()> {
        let mut command = linting(cargo());
        command.args(["build", "--workspace", "--bins", "--examples"]).args(self.options());
        if self.has(CiPart::Lint) {
            command.arg("--bench=*");
            command.args(test_targets([CiPart::Searches, CiPart::Lab, CiPart::Cluster, CiPart::Fabric]));
        } else {
            // With any test, the libraries get the features that they have in the later steps.
            command.arg("--test=tidy").args(test_targets(self.parts.iter().copied()));
        }
        run(name, &mut command)
    }

    /// Builds only the programs and the examples, which tests start.
    pub(crate) fn compile_programs(&self, name: &str) -> anyhow::Result<()> {
        let mut command = linting(cargo());
        command.args(["build", "--workspace", "--bins", "--examples", "--test=tidy"]);
        run(name, command.args(self.options()))
    }

    /// Runs the unit tests that `cargo test` leaves out because they are behind the features `corosync` and `verbs`.
    pub(crate) fn test_features(&self, name: &str) -> anyhow::Result<()> {
        let mut command = linting(cargo());
        // The other two have no library. They give the dependencies the features of the whole workspace.
        let packages = ["fencelab-fabric", "fencelab", "fencelab-microbenches"];
        command.args(["test", "--lib"]).args(packages.map(|package| format!("--package={package}")));
        run(name, command.args(self.options()).args(["--", "corosync::", "verbs::ffi::"]))
    }

    /// Writes the list of the test programs. With it, nextest does not wait for the lock of cargo, which `docs` holds.
    pub(crate) fn list_tests(&self, name: &str) -> anyhow::Result<()> {
        let targets = test_targets(self.parts.iter().copied());
        self.list_selected_tests(name, &Vec::from_iter(targets.chain(["--workspace".to_owned()])))
    }

    /// Like [`Self::list_tests`], for the packages and the targets that these options of cargo select.
    pub(crate) fn list_selected_tests(&self, name: &str, selection: &[String]) -> anyhow::Result<()> {
        let mut nextest = linting(tools::NEXTEST.command()?);
        nextest.args(["nextest", "list"]).args(self.options()).args(selection);
        nextest.args(["--list-type", "binaries-only", "--message-format", "json"]);
        fs::create_dir_all(tools::own_root())?;
        run(name, nextest.stdout(File::create(test_list())?))
    }

    /// Returns the command that runs the listed tests, apart from the scenarios.
    pub(crate) fn nextest() -> anyhow::Result<Command> {
        let mut nextest = Command::new(workspace_root().join("xtask/short-tables.sh"));
        nextest.arg(tools::NEXTEST.command()?.get_program()).current_dir(workspace_root());
        nextest.args(["nextest", "run", "--binaries-metadata"]).arg(test_list());
        // ClusterLabs' agents mostly sleep, so one test for each processor would leave the machine idle.
        let threads = thread::available_parallelism().map_or(2, usize::from) * 3;
        nextest.args(["--test-threads", &threads.to_string()]);
        nextest.env("PATH", path_without_shims()?);
        nextest.env("FENCELAB_CPGBENCH", peers::cpgbench());
        nextest.env("FENCELAB_FENCE_VIRTD", peers::fence_virtd());
        nextest.env("FENCELAB_LABGRID", python::LABGRID.bin());
        nextest.env("FENCELAB_PDUDAEMON", python::PDUDAEMON.bin());
        nextest.env("FENCELAB_POWER_CLIENTS", peers::power_clients());
        nextest.env("SNMPCONFPATH", workspace_root().join("xtask/net-snmp"));
        Ok(nextest)
    }

    /// Runs the scenarios of `suites/cluster/scripts` among the listed tests.
    pub(crate) fn run_scenarios(name: &str, filters: &[String]) -> anyhow::Result<()> {
        // The tests use sudo too, but cannot ask for a password.
        run(&format!("{name}: root"), &mut as_root("true"))?;
        let mut nextest = tools::NEXTEST.command()?;
        run(
            name,
            nextest
                .args(["nextest", "run", "--profile=scenarios", "--binaries-metadata"])
                .arg(test_list())
                .args(filters),
        )
    }
}

/// Returns `PATH` without the wrappers of tools such as pyenv. The tests start python3 thousands of times, and such a
/// wrapper costs more than Debian's Python itself.
fn path_without_shims() -> anyhow::Result<OsString> {
    let path = env::var_os("PATH").unwrap_or_default();
    Ok(env::join_paths(env::split_paths(&path).filter(|folder| !folder.ends_with("shims")))?)
}

fn test_targets(parts: impl IntoIterator<Item = CiPart>) -> impl Iterator<Item = String> {
    parts.into_iter().flat_map(CiPart::test_targets).map(|target| format!("--test={target}"))
}

fn test_list() -> PathBuf {
    tools::own_root().join("tests.json")
}
