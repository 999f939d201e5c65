//! Finds what an agent needs of the file system, so that this stays visible if it is installed in a folder that a sandbox hides.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use fencelab_devices::spec::SandboxSpec;

use crate::environment::AgentVariables;
use crate::sandbox::{SandboxLayout, secrets};
use crate::{interpreter, observed, shebang, trust};

/// What belongs to a folder of programs, relative to its parent. The rest of `~/.local` or `~/.cargo` may hold credentials.
const INSTALLATION: [&str; 7] = ["bin", "sbin", "lib", "lib64", "libexec", "share/fence", "pyvenv.cfg"];
/// The variables that list folders of libraries.
const LIBRARY_VARIABLES: [&str; 3] = ["PYTHONPATH", "PYTHONHOME", "LD_LIBRARY_PATH"];
/// The folders to which the names of net-snmp's MIBs lead.
const MIB_FOLDERS: [&str; 2] = ["/var/lib/mibs", "/var/lib/snmp/mibs"];

/// Returns whether a sandbox is more than the standard port of a device, as that of a cloud or of a disk is.
pub(super) fn needs_namespaces(spec: &SandboxSpec) -> bool {
    !spec.has_fixed_port
        || !spec.block_devices.is_empty()
        || spec.files.keys().any(|path| path.starts_with('/'))
}

impl SandboxLayout {
    /// Returns the layout for these programs, which the user gives the variables `env`.
    pub(super) fn new(programs: &[&Path], env: &BTreeMap<String, String>, spec: &SandboxSpec) -> Self {
        let variables = AgentVariables::from_values(env);
        // A stored variable such as `PYTHONPATH` must not decide what is visible.
        let env = &variables.without_stored().values();
        let mut layout = SandboxLayout {
            searched: variables.restriction.as_ref().map(|restriction| restriction.paths.clone()),
            visible: BTreeSet::from([tempfile::env::temp_dir()]),
            bundles: trust::BUNDLES.into_iter().map(PathBuf::from).collect(),
            needs_namespaces: needs_namespaces(spec),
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
            layout.add_library_folders(&program);
        }
        if let Some(searched) = &layout.searched {
            layout.visible.extend(searched.iter().cloned().chain(MIB_FOLDERS.map(PathBuf::from)));
        }
        layout.visible.retain(|path| path.is_absolute());
        layout
    }

    fn add_library_folders(&mut self, program: &Path) {
        let mut folders = observed::library_folders(program);
        if let Some(searched) = &mut self.searched {
            // Code from a stored call can add any folder to `sys.path`.
            let homes = secrets::homes();
            folders.retain(|folder| secrets::may_show(folder, &[], &homes));
            let files = [program.to_owned()].into_iter().chain(program.canonicalize());
            searched
                .extend(files.filter_map(|file| file.parent().map(Path::to_owned)).chain(folders.clone()));
        }
        for folder in folders {
            self.add_module_folder(&folder);
        }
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
