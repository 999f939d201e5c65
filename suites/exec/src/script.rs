//! Reads a script without running it, to find the modules that it imports and the other files that it uses.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;

use crate::needs::NEEDS;
use crate::programs::find_program;

/// The text of a script. It is empty for any other file.
#[derive(Default)]
pub(crate) struct ScriptText {
    bytes: Vec<u8>,
    /// Its lines, without those that are comments.
    pub(crate) code: String,
    pub(crate) has_interpreter: bool,
    /// Whether it imports the library of a cloud, or has the address of one.
    pub(crate) names_cloud: bool,
    /// The full names of what it imports.
    imported: BTreeSet<String>,
    /// The absolute paths that it adds to `sys.path`.
    folders: Vec<PathBuf>,
    /// The words that may name a program.
    program_words: BTreeSet<String>,
}

/// A script with the modules of its own that it may import, directly or indirectly.
pub(crate) struct ModuleTree {
    pub(crate) files: BTreeMap<PathBuf, Arc<ScriptText>>,
    /// The absolute paths that they add to `sys.path`.
    pub(crate) folders: BTreeSet<PathBuf>,
}

impl ModuleTree {
    /// Follows imports to whatever lies beside a file or in the added folders. It does not enter the bundled
    /// library of a cloud, which may have thousands of files.
    pub(crate) fn read(script: &Path) -> Self {
        let mut tree = Self { files: BTreeMap::new(), folders: BTreeSet::new() };
        let mut pending = vec![script.to_owned()];
        while let Some(file) = pending.pop() {
            let Ok(file) = file.canonicalize() else { continue };
            if tree.files.contains_key(&file) {
                continue;
            }

            let text = ScriptText::read(&file);
            tree.folders.extend(text.folders.iter().cloned());
            for name in &text.imported {
                let module = name.trim_start_matches('.').replace('.', "/");
                pending.extend(module_files(file.with_file_name(&module)));
                for folder in &tree.folders {
                    let files = module_files(folder.join(&module));
                    pending.extend(files.filter(|file| !text.names_cloud || file.parent() == Some(folder)));
                }
            }
            tree.files.insert(file, text);
        }
        tree
    }
}

impl ScriptText {
    pub(crate) fn read(path: &Path) -> Arc<Self> {
        /// Each case asks about the same files, so a text is parsed again only if it has changed.
        static PARSED: Mutex<BTreeMap<PathBuf, Arc<ScriptText>>> = Mutex::new(BTreeMap::new());

        if !is_script(path) {
            return Arc::default();
        }
        let bytes = fs::read(path).unwrap_or_default();
        let mut parsed = lock(&PARSED);
        let script = parsed.entry(path.to_owned()).or_default();
        if script.bytes != bytes {
            *script = Arc::new(Self::parse(bytes));
        }
        Arc::clone(script)
    }

    fn parse(bytes: Vec<u8>) -> Self {
        let text = String::from_utf8_lossy(&bytes).into_owned();
        let lines = Vec::from_iter(text.lines().filter(|line| !line.trim_start().starts_with('#')));
        let changes = lines.iter().filter(|line| line.trim_start().starts_with("sys.path."));
        let paths = changes.filter_map(|line| line.split(['"', '\'']).nth(1)).map(PathBuf::from);
        let code = lines.join("\n");
        let words = code.split(|letter: char| !letter.is_alphanumeric() && !"/._-+".contains(letter));
        let programs = words.filter(|word| word.contains('/') || word.starts_with("fence_"));
        let mut script = Self {
            bytes,
            program_words: programs.map(str::to_owned).collect(),
            code,
            has_interpreter: text.starts_with("#!"),
            names_cloud: false,
            imported: lines
                .iter()
                .filter(|line| line.contains("import"))
                .flat_map(|line| imports_of(line))
                .collect(),
            folders: paths.filter(|path| path.is_absolute()).collect(),
        };

        script.names_cloud = NEEDS.confined.importing.iter().any(|module| script.imports(module))
            || NEEDS.confined.addresses.iter().any(|address| script.code.contains(address));
        script
    }

    /// Returns whether it imports this module or a part of it.
    pub(crate) fn imports(&self, module: &str) -> bool {
        let is_in_module = |name: &String| {
            name.strip_prefix(module).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        self.imported.iter().any(is_in_module)
    }

    /// Returns the programs that the script at `path` names by a path or as an agent. They need not exist.
    pub(crate) fn named_programs(&self, path: &Path) -> Vec<PathBuf> {
        let folder = path.parent().unwrap_or(path);
        let places = |word: &str| {
            // A path may begin with a variable that holds the folder of the script.
            let beside = folder.join(word.trim_start_matches('/'));
            let usual = if word.contains('/') { Some(word.into()) } else { find_program(word) };
            usual.into_iter().chain([beside])
        };
        self.program_words.iter().map(String::as_str).flat_map(places).collect()
    }
}

/// Returns the file of the module or the package at this place.
fn module_files(place: PathBuf) -> impl Iterator<Item = PathBuf> {
    [place.with_extension("py"), place.join("__init__.py")].into_iter().filter(|file| file.is_file())
}

fn is_script(path: &Path) -> bool {
    // Opening a pipe would wait for its writer, and reading it would take the input of a command.
    if !path.is_file() {
        return false;
    }
    let mut head = [0; 2];
    path.extension().is_some_and(|extension| extension == "py")
        || (File::open(path).and_then(|mut file| file.read_exact(&mut head)).is_ok() && head == *b"#!")
}

/// Returns the full names of what the statements of one line import. `from a import b` imports `a` and `a.b`.
fn imports_of(line: &str) -> Vec<String> {
    let mut names = Vec::new();
    for statement in line.split('#').next().unwrap_or_default().split([';', ':']) {
        let mut words = statement.split([' ', '\t', ',', '(', ')']).filter(|word| !word.is_empty());
        match words.next() {
            Some("import") => names.extend(words.map(str::to_owned)),
            Some("from") => {
                let (Some(module), Some("import")) = (words.next(), words.next()) else { continue };
                names.push(module.to_owned());
                names.extend(words.map(|name| format!("{module}.{name}")));
            }
            _ => {}
        }
    }
    names
}
