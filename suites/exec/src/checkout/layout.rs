//! Finds the agents and the library of a checkout, by reading it. Nothing is run.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::aliases::{self, MakefileText};
use super::relevance::is_inert;
use crate::programs::is_program;

/// The folder of the agents and that of the library, in today's releases and in those before 4.2.
const LAYOUTS: [(&str, &str); 2] = [("agents", "lib"), ("fence/agents", "fence/agents/lib")];
/// The endings of the templates of agents.
const TEMPLATE_ENDINGS: [&str; 4] = [".py", ".sh", ".pl", ".in"];
/// The module that every library has.
pub(super) const MAIN_LIBRARY: &str = "fencing.py";
const PREFIX: &str = "fence_";

/// The agents of a checkout that a path names.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum AgentSelection {
    /// Those below this folder, which is relative to the root.
    Folder(PathBuf),
    /// The one of this name.
    Agent(String),
}

impl AgentSelection {
    pub(super) fn includes(&self, name: &str, source: &AgentSource) -> bool {
        match self {
            AgentSelection::Folder(folder) => source.file.starts_with(folder),
            AgentSelection::Agent(wanted) => wanted == name,
        }
    }
}

/// What must be done with a file before it runs.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum SourceKind {
    /// It is copied, and its placeholders are filled in. A script that `make` has built counts as one, too.
    Template,
    /// `make` compiles it. The file may not exist yet.
    Compiled,
    /// It runs as it is.
    Program,
}

/// The file from which an agent is made. Aliases share it.
#[derive(Clone, Debug)]
pub(super) struct AgentSource {
    /// Its path, relative to the root.
    pub(super) file: PathBuf,
    pub(super) kind: SourceKind,
    /// The agent's own folder in a source tree, relative to the root.
    folder: Option<PathBuf>,
}

/// The agents and the library of a checkout.
#[derive(Debug)]
pub(super) struct TreeLayout {
    pub(super) root: PathBuf,
    pub(super) agents: BTreeMap<String, AgentSource>,
    /// The files that agents may load, relative to the root, by the name under which they are loaded.
    pub(super) libraries: BTreeMap<String, PathBuf>,
}

/// Returns the canonical root of the checkout that a path belongs to, and the agents that the path names.
pub(super) fn locate(path: &Path) -> io::Result<(PathBuf, AgentSelection)> {
    let path = std::path::absolute(path)?;
    let is_folder = path.is_dir();
    // A link to an agent is not followed, because an agent is known by its name.
    let folder = if is_folder { &path } else { path.parent().unwrap_or(&path) }.canonicalize()?;
    // A path belongs to a source tree if its folder is the root, or is in the folder of the agents.
    let is_root = |root: &&Path| {
        folders(root).is_some_and(|(agents, _)| *root == folder || folder.starts_with(root.join(agents)))
    };
    let tree = folder.ancestors().find(is_root).map(Path::to_owned);
    if is_folder {
        let root = tree.unwrap_or_else(|| folder.clone());
        let below = folder.strip_prefix(&root).unwrap_or(Path::new("")).to_owned();
        return Ok((root, AgentSelection::Folder(below)));
    }
    let name = file_name(&path);
    let name = if tree.is_some() { template_name(name).unwrap_or(name) } else { name };
    Ok((tree.unwrap_or(folder), AgentSelection::Agent(name.to_owned())))
}

/// Returns whether a folder is the root of a source tree.
pub(super) fn is_source_tree(root: &Path) -> bool {
    folders(root).is_some()
}

/// Returns the folders of the agents and of the library, if this is the root of a source tree.
fn folders(root: &Path) -> Option<(&'static str, &'static str)> {
    LAYOUTS.into_iter().find(|(agents, library)| {
        let has_library =
            [MAIN_LIBRARY, "fencing.py.py"].iter().any(|name| root.join(library).join(name).is_file());
        // A change may have removed the library, and its agents must then fail.
        root.join(agents).is_dir()
            && (has_library || root.join("make/fencebuild.mk").is_file() && root.join(library).is_dir())
    })
}

impl TreeLayout {
    /// Reads a source tree, or a plain folder.
    pub(super) fn read(root: &Path) -> io::Result<Self> {
        let mut layout =
            TreeLayout { root: root.to_owned(), agents: BTreeMap::new(), libraries: BTreeMap::new() };
        match folders(root) {
            Some((agents, library)) => layout.read_tree(Path::new(agents), Path::new(library))?,
            None => layout.read_plain_folder()?,
        }
        Ok(layout)
    }

    /// Adds a program that the user has named, although its name does not begin with `fence_`.
    pub(super) fn add_named_program(&mut self, selection: &AgentSelection) {
        if let AgentSelection::Agent(name) = selection
            && is_program(&self.root.join(name))
        {
            let source = AgentSource { file: name.into(), kind: SourceKind::Program, folder: None };
            self.agents.insert(name.clone(), source);
        }
    }

    fn read_plain_folder(&mut self) -> io::Result<()> {
        for file in self.list(Path::new(""))? {
            if is_agent_name(file_name(&file)) && is_program(&self.root.join(&file)) {
                let name = file_name(&file).to_owned();
                self.agents.insert(name, AgentSource { file, kind: SourceKind::Program, folder: None });
            }
        }
        // As in Python, a file beside the program comes first.
        for folder in ["", "lib"] {
            for file in self.list(Path::new(folder)).unwrap_or_default() {
                if self.root.join(&file).is_file() {
                    self.libraries.entry(file_name(&file).to_owned()).or_insert(file);
                }
            }
        }
        Ok(())
    }

    fn read_tree(&mut self, agents: &Path, library: &Path) -> io::Result<()> {
        // The template of the module `fencing.py` is called `fencing.py.py`.
        // In alphabetical order a template follows the file that was once built from it, and so replaces it.
        for file in self.list(library)? {
            let name = file_name(&file);
            let name =
                name.strip_suffix(".py").filter(|rest| rest.ends_with(".py")).unwrap_or(name).to_owned();
            if name.ends_with(".py") {
                self.libraries.insert(name, file);
            }
        }

        // Each folder below `agents` has the templates of one or more agents.
        let configure = self.text(Path::new("configure.ac"));
        let mut makefiles = vec![agents.to_owned()];
        for folder in self.list(agents)? {
            // configure.ac removes some folders from its list with sed. One with its own library is a tool.
            let is_excluded = configure.contains(&format!("s#{}/[", file_name(&folder)))
                || self.root.join(&folder).join(MAIN_LIBRARY).exists();
            if folder == library || is_excluded || !self.root.join(&folder).is_dir() {
                continue;
            }
            let files = self.list(&folder)?;
            for file in &files {
                self.add_template(&folder, file)?;
            }
            if !files.iter().any(|file| template_name(file_name(file)).is_some()) {
                self.add_built_scripts(&folder, &files);
            }
            makefiles.push(folder);
            makefiles.extend(files.into_iter().filter(|file| self.root.join(file).is_dir()));
        }

        // Aliases come last, because they refer to the agents.
        for source in self.agents.clone().into_values() {
            for alias in aliases::in_template(&self.text(&source.file)) {
                self.add_alias(alias, &source);
            }
        }
        for folder in makefiles {
            self.read_makefile(agents, &folder);
        }
        Ok(())
    }

    fn add_template(&mut self, folder: &Path, file: &Path) -> io::Result<()> {
        let Some(name) = template_name(file_name(file)) else { return Ok(()) };
        let source = AgentSource {
            file: file.to_owned(),
            kind: SourceKind::Template,
            folder: Some(folder.to_owned()),
        };
        match self.agents.insert(name.to_owned(), source) {
            Some(other) => Err(io::Error::other(format!(
                "{} and {} both build the agent {name}; remove one of them",
                other.file.display(),
                file.display()
            ))),
            None => Ok(()),
        }
    }

    /// Adds the scripts of a folder that has no templates, as in a separate folder for the build.
    fn add_built_scripts(&mut self, folder: &Path, files: &[PathBuf]) {
        for file in files.iter().filter(|file| is_agent_name(file_name(file))) {
            if self.text(file).starts_with("#!") {
                let folder = Some(folder.to_owned());
                let source = AgentSource { file: file.clone(), kind: SourceKind::Template, folder };
                self.agents.entry(file_name(file).to_owned()).or_insert(source);
            }
        }
    }

    fn add_alias(&mut self, alias: String, source: &AgentSource) {
        if is_agent_name(&alias) {
            self.agents.entry(alias).or_insert_with(|| source.clone());
        }
    }

    /// Adds the compiled agents and the aliases that the Makefile.am of a folder names.
    fn read_makefile(&mut self, agents: &Path, folder: &Path) {
        let makefile = MakefileText::new(&self.text(&folder.join("Makefile.am")));
        for program in makefile.words("sbin_PROGRAMS") {
            let file = folder.join(program);
            let agent_folder =
                file.ancestors().find(|ancestor| ancestor.parent() == Some(agents)).map(Path::to_owned);
            if agent_folder.is_some() && is_agent_name(file_name(&file)) {
                let name = file_name(&file).to_owned();
                self.agents.entry(name).or_insert(AgentSource {
                    file,
                    kind: SourceKind::Compiled,
                    folder: agent_folder,
                });
            }
        }
        for (alias, original) in makefile.aliases() {
            if let Some(source) = self.agents.get(&original).cloned() {
                self.add_alias(alias, &source);
            }
        }
    }

    /// Returns whether a file, relative to the root, is in the agent's folder and is not the source of another agent.
    pub(super) fn is_own_file(&self, source: &AgentSource, file: &Path) -> bool {
        let is_of_another = || self.agents.values().any(|other| other.file == file);
        file == source.file
            || source.folder.as_ref().is_some_and(|folder| file.starts_with(folder) && !is_of_another())
    }

    /// Returns whether a file is the source of an agent, a document or a test.
    pub(super) fn is_template_or_inert(&self, file: &Path) -> bool {
        is_inert(file) || file.starts_with("tests") || self.agents.values().any(|source| source.file == file)
    }

    /// Returns the folder of the library of a source tree, relative to the root.
    pub(super) fn library_folder(&self) -> Option<&'static Path> {
        folders(&self.root).map(|(_, library)| Path::new(library))
    }

    /// Returns whether a file is in the library's folder, and is no module, test or makefile. Nothing says
    /// which agents use it.
    pub(super) fn is_unknown_library_file(&self, file: &Path) -> bool {
        let Some(Ok(rest)) = self.library_folder().map(|folder| file.strip_prefix(folder)) else {
            return false;
        };
        let is_module = rest.iter().count() == 1 && file_name(rest).ends_with(".py");
        // The build makes manual pages and schemas from the metadata with these.
        let is_for_build = rest.extension().is_some_and(|ending| ending == "xsl" || ending == "rng");
        !(is_module
            || is_for_build
            || rest.starts_with("tests")
            || file_name(rest).starts_with("Makefile")
            || is_inert(rest))
    }

    /// Returns whether a compiled agent is missing, or is older than a source in its folder.
    pub(super) fn needs_build(&self, source: &AgentSource) -> bool {
        let (SourceKind::Compiled, Some(folder)) = (source.kind, &source.folder) else { return false };
        let modified =
            |file: &Path| -> Option<SystemTime> { self.root.join(file).metadata().ok()?.modified().ok() };
        // `make` does not link it again for a change in the subfolder of another program.
        let is_shared = |subfolder: &&PathBuf| {
            source.file.starts_with(subfolder)
                || !self.agents.values().any(|agent| agent.file.starts_with(subfolder))
        };
        let mut files = self.list(folder).unwrap_or_default();
        let below: Vec<PathBuf> =
            files.iter().filter(is_shared).flat_map(|subfolder| self.list(subfolder)).flatten().collect();
        files.extend(below);
        let sources = files
            .iter()
            .filter(|file| file.extension().is_some_and(|extension| extension == "c" || extension == "h"));
        if !is_program(&self.root.join(&source.file)) {
            return true;
        }
        let build_time = modified(&source.file);
        sources.filter_map(|file| modified(file)).any(|time| build_time.is_none_or(|built| time > built))
    }

    /// Returns the text of a file, or nothing if it cannot be read.
    pub(super) fn text(&self, file: &Path) -> String {
        read_text(&self.root.join(file))
    }

    /// Returns the entries of a folder in alphabetical order. Both are relative to the root.
    fn list(&self, folder: &Path) -> io::Result<Vec<PathBuf>> {
        let entries = std::fs::read_dir(self.root.join(folder))?;
        let mut files =
            entries.map(|entry| Ok(folder.join(entry?.file_name()))).collect::<io::Result<Vec<_>>>()?;
        files.sort();
        Ok(files)
    }
}

/// Returns the text of a regular file, or nothing. Reading a pipe would never end.
pub(super) fn read_text(path: &Path) -> String {
    if !path.is_file() {
        return String::new();
    }
    String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).into_owned()
}

fn file_name(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

/// Returns whether a word can be the name of an agent, and so of a file in one folder.
pub(super) fn is_agent_name(name: &str) -> bool {
    name.starts_with(PREFIX) && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte))
}

/// Returns the name of the agent that a file of this name is the template of.
fn template_name(file: &str) -> Option<&str> {
    TEMPLATE_ENDINGS.iter().find_map(|ending| file.strip_suffix(ending)).filter(|name| is_agent_name(name))
}
