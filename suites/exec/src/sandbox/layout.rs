//! Finds what an agent needs of the file system, so that this stays visible if it is installed in a folder that a sandbox hides.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use fencelab_devices::spec::SandboxSpec;

use crate::environment::AgentVariables;
use crate::{interpreter, observed, shebang, trust};

/// What belongs to a folder of programs, relative to its parent. The rest of `~/.local` or `~/.cargo` may hold credentials.
const INSTALLATION: [&str; 7] = ["bin", "sbin", "lib", "lib64", "libexec", "share/fence", "pyvenv.cfg"];
/// The variables that list folders of libraries.
const LIBRARY_VARIABLES: [&str; 3] = ["PYTHONPATH", "PYTHONHOME", "LD_LIBRARY_PATH"];

/// What distinguishes the file system of one sandbox from that of another.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct SandboxLayout {
    /// The files and folders that must not be hidden.
    pub(super) visible: BTreeSet<PathBuf>,
    /// The files of trusted certificates, in which the lab's authority replaces all others.
    pub(super) bundles: BTreeSet<PathBuf>,
    pub(super) block_devices: Vec<String>,
    /// Whether `/sys/block` is replaced.
    pub(super) has_own_disks: bool,
    /// Whether `/etc/hosts` is replaced.
    pub(super) has_own_hosts: bool,
}

impl SandboxLayout {
    /// Returns the layout for these programs, which the user gives the variables `env`.
    #[must_use]
    pub fn new(programs: &[&Path], env: &BTreeMap<String, String>, spec: &SandboxSpec) -> Self {
        let mut layout = SandboxLayout {
            visible: BTreeSet::from([tempfile::env::temp_dir()]),
            bundles: trust::BUNDLES.into_iter().map(PathBuf::from).collect(),
            block_devices: spec.block_devices.clone(),
            has_own_hosts: spec.direct_hosts().next().is_some(),
            has_own_disks: spec.files.keys().any(|path| Path::new(path).starts_with("/sys/block")),
        };
        // The stand-ins of a device's tools start this program.
        if let Ok(own_program) = std::env::current_exe() {
            layout.visible.insert(own_program);
        }
        let path = env.get("PATH").cloned().or_else(|| std::env::var("PATH").ok()).unwrap_or_default();
        for folder in std::env::split_paths(&path) {
            layout.add_program_folder(&folder);
        }
        let libraries = LIBRARY_VARIABLES.iter().filter_map(|name| env.get(*name));
        for folder in libraries.flat_map(std::env::split_paths) {
            layout.add_module_folder(&folder);
        }
        for program in programs.iter().filter_map(|program| std::path::absolute(program).ok()) {
            layout.add_program(&program);
            layout.add_interpreter(&program, env);
            for folder in observed::library_folders(&program) {
                layout.add_module_folder(&folder);
            }
        }
        layout.visible.retain(|path| path.is_absolute());
        layout
    }

    fn add_interpreter(&mut self, script: &Path, env: &BTreeMap<String, String>) {
        for file in shebang::files(&shebang::command(script).unwrap_or_default()) {
            self.add_program(&file);
        }

        let interpreter = interpreter::of_script(script, &AgentVariables::from_values(env));
        let Some(python) = interpreter.as_ref().and_then(|it| it.python.as_ref()) else { return };
        self.add_program(&python.executable);
        for folder in &python.path {
            self.add_module_folder(folder);
        }
    }

    fn add_module_folder(&mut self, folder: &Path) {
        if folder.is_absolute() {
            self.visible.insert(folder.to_owned());
            self.bundles.insert(folder.join("certifi/cacert.pem"));
        }
    }

    fn add_program(&mut self, program: &Path) {
        for path in [program.to_owned()].into_iter().chain(program.canonicalize()) {
            if let Some(folder) = path.parent() {
                self.add_program_folder(folder);
            }
            self.visible.insert(path);
        }
    }

    fn add_program_folder(&mut self, folder: &Path) {
        let is_new = self.visible.insert(folder.to_owned());
        let is_installation = folder.ends_with("bin") || folder.ends_with("sbin");
        if !is_new || !is_installation {
            return;
        }
        let Some(prefix) = folder.parent() else { return };
        self.visible.extend(INSTALLATION.map(|name| prefix.join(name)));
        let libraries = fs::read_dir(prefix.join("lib")).into_iter().flatten().flatten();
        let pythons = libraries.filter(|entry| entry.file_name().to_string_lossy().starts_with("python"));
        self.bundles.extend(pythons.map(|python| python.path().join("site-packages/certifi/cacert.pem")));
        // A virtual environment names the folder of the interpreter that it was made from.
        let settings = fs::read_to_string(prefix.join("pyvenv.cfg")).unwrap_or_default();
        if let Some(base) = settings.lines().find_map(|line| line.strip_prefix("home = ")) {
            self.add_program_folder(Path::new(base.trim()));
        }
    }
}
