//! The agents of a checkout: a source tree of fence-agents, built or not, or a plain folder of programs.
//!
//! Templates are filled in, together with the tree's library, in a temporary folder. Nothing is written into the
//! tree, and no agent is started.

mod aliases;
mod callers;
mod difference;
mod git;
mod help_texts;
mod imports;
mod layout;
mod placeholders;
mod prepare;
mod python;
mod recipe;
mod relevance;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use tempfile::TempDir;

pub(crate) use self::difference::stable_text;
pub use self::difference::{CheckoutDiff, CodeDifference};
use self::git::GitRepository;
use self::layout::{AgentSelection, SourceKind, TreeLayout};
use self::placeholders::PlaceholderValues;
pub use self::recipe::BuildRecipe;
use self::relevance::ProgramSurroundings;
use crate::agent::Agent;
use crate::environment::AgentVariables;

/// The reason why a checkout, or a version of it, cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CheckoutError {
    /// The path leads to no agent.
    #[error(
        "{0} contains no fence agent; give a fence-agents source tree, or a folder of executable fence_* \
         programs"
    )]
    NoAgents(PathBuf),
    /// The checkout lacks this agent.
    #[error("{checkout} has no agent `{name}`")]
    NoSuchAgent {
        /// The label of the checkout.
        checkout: PathBuf,
        /// The name that was asked for.
        name: String,
    },
    /// Git has failed. The text says why, and what to do.
    #[error("{0}")]
    Git(String),
    /// A file or folder cannot be read or written.
    #[error("{path}: {error}")]
    File {
        /// Its path.
        path: PathBuf,
        /// What the system said.
        error: std::io::Error,
    },
}

impl CheckoutError {
    fn at(path: &Path) -> impl FnOnce(std::io::Error) -> Self {
        move |error| CheckoutError::File { path: path.to_owned(), error }
    }
}

/// One version of some agents. The agents that it returns work only until it is dropped.
#[derive(Debug)]
pub struct Checkout {
    /// The folder that reports show: the root, or `ROOT@COMMIT`.
    label: PathBuf,
    layout: TreeLayout,
    selection: AgentSelection,
    environment: AgentVariables,
    /// The interpreter, which all versions of a checkout share.
    python: Arc<OnceLock<Result<String, String>>>,
    placeholders: PlaceholderValues,
    /// The canonical path of the folder for the filled-in templates.
    prepared: PathBuf,
    /// For an earlier version, the folder of the work tree that was copied, and its copy.
    copied: Option<(PathBuf, PathBuf)>,
    _folder: TempDir,
}

/// The agents that a change touches.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct TouchedAgents {
    /// The names of those that it changes or adds.
    pub changed: BTreeSet<String>,
    /// The names of those that it removes.
    pub removed: BTreeSet<String>,
}

impl Checkout {
    /// Returns whether a path should be tested as a checkout: it is a folder with agents, or names an agent that needs
    /// the templates, the library or the history of its folder.
    pub fn is_needed_for(path: &Path) -> bool {
        if split_commit(path).is_some() {
            return true;
        }
        let Ok((root, selection)) = layout::locate(path) else { return false };
        let is_tree = layout::is_source_tree(&root);
        let agents = || TreeLayout::read(&root).map(|layout| layout.agents).unwrap_or_default();
        match selection {
            AgentSelection::Folder(_) => is_tree || !agents().is_empty(),
            // A program in a plain folder needs a checkout only if the library is in `lib` beside it.
            AgentSelection::Agent(name) if !is_tree => {
                root.join("lib").join(layout::MAIN_LIBRARY).is_file() && agents().contains_key(&name)
            }
            // `TREE/fence_x` names an agent of the tree, although there is no such file.
            AgentSelection::Agent(name) if !path.exists() => layout::is_agent_name(&name),
            // A file in the folder of its template stands for that template. Any other program that happens to be in a
            // tree is tested as it is.
            AgentSelection::Agent(name) => agents().get(&name).is_some_and(|source| {
                let folder =
                    std::path::absolute(path).ok().and_then(|path| path.parent()?.canonicalize().ok());
                source.kind == SourceKind::Template && root.join(&source.file).parent() == folder.as_deref()
            }),
        }
    }

    /// Opens a source tree, the folder of an agent in it, a template, `TREE/NAME`, a plain folder of programs, one
    /// program, or `FOLDER@COMMIT/NAME`. The agents get the variables of `environment`, and `PYTHON` among them names
    /// the interpreter for templates.
    ///
    /// # Errors
    /// The path leads to no agent, or cannot be read.
    pub fn open(path: &Path, environment: &AgentVariables) -> Result<Self, CheckoutError> {
        let checkout = match split_commit(path) {
            Some(CommitLabel { folder, commit, name }) => {
                let root = folder.canonicalize().map_err(CheckoutError::at(&folder))?;
                let selection = AgentSelection::Agent(name);
                Self::new(&root, selection, environment, Arc::default())?.at_revision(&commit)?
            }
            None => {
                let (root, selection) = layout::locate(path).map_err(CheckoutError::at(path))?;
                Self::new(&root, selection, environment, Arc::default())?
            }
        };
        match &checkout.selection {
            _ if !checkout.names().is_empty() => Ok(checkout),
            AgentSelection::Agent(name) => Err(checkout.no_such_agent(name)),
            AgentSelection::Folder(_) => Err(CheckoutError::NoAgents(path.to_owned())),
        }
    }

    fn new(
        root: &Path,
        selection: AgentSelection,
        environment: &AgentVariables,
        python: Arc<OnceLock<Result<String, String>>>,
    ) -> Result<Self, CheckoutError> {
        let (folder, path) = temporary_folder()?;
        let mut layout = TreeLayout::read(root).map_err(CheckoutError::at(root))?;
        layout.add_named_program(&selection);
        Ok(Checkout {
            label: root.to_owned(),
            layout,
            selection,
            environment: environment.clone(),
            python,
            placeholders: PlaceholderValues::read(root),
            prepared: path,
            copied: None,
            _folder: folder,
        })
    }

    /// Returns the folder that reports show for it.
    pub fn label(&self) -> &Path {
        &self.label
    }

    /// Returns the abbreviated commit, if it is a version from a git repository.
    pub fn commit(&self) -> Option<&str> {
        // Only a copy from a repository has a commit in its label.
        self.copied.as_ref()?;
        self.label.to_str()?.rsplit('@').next()
    }

    /// Returns the names of the agents that its path selects, aliases included, in alphabetical order.
    pub fn names(&self) -> Vec<String> {
        let selected =
            self.layout.agents.iter().filter(|(name, source)| self.selection.includes(name, source));
        selected.map(|(name, _)| name.clone()).collect()
    }

    /// Returns whether its path names one agent, rather than a folder of them.
    pub fn is_one_agent(&self) -> bool {
        match &self.selection {
            AgentSelection::Agent(_) => true,
            AgentSelection::Folder(folder) => !folder.as_os_str().is_empty() && self.names().len() == 1,
        }
    }

    /// Returns whether the agent is written in C, and is not built or is older than its sources.
    pub fn needs_build(&self, name: &str) -> bool {
        self.layout.agents.get(name).is_some_and(|source| self.layout.needs_build(source))
    }

    /// Returns the source of an agent, relative to the root.
    pub fn source_of(&self, name: &str) -> Option<&Path> {
        Some(&self.layout.agents.get(name)?.file)
    }

    /// Prepares an agent without starting it. If its template cannot be filled in, loading it says why.
    ///
    /// # Errors
    /// There is no such agent, or a file cannot be read or written.
    pub fn agent(&self, name: &str) -> Result<Agent, CheckoutError> {
        let source = self.layout.agents.get(name).ok_or_else(|| self.no_such_agent(name))?;
        prepare::prepare(self, name, source)
    }

    /// Returns the same agents as another folder has them. For one program, `path` may also be the other program.
    ///
    /// # Errors
    /// The path cannot be read.
    pub fn in_folder(&self, path: &Path) -> Result<Self, CheckoutError> {
        let (root, selection) = layout::locate(path).map_err(CheckoutError::at(path))?;
        let is_whole = selection == AgentSelection::Folder(PathBuf::new());
        // If this checkout is one agent and `path` is a whole tree or folder, only that agent is selected there.
        let selection = if is_whole && self.is_one_agent() {
            self.names().pop().map_or(selection, AgentSelection::Agent)
        } else {
            selection
        };
        Self::new(&root, selection, &self.environment, Arc::clone(&self.python))
    }

    /// Returns the same agents as they were at a revision of their git repository. It has none if they did not exist.
    ///
    /// # Errors
    /// The checkout is in no repository, or the revision is not known there.
    pub fn at_revision(&self, revision: &str) -> Result<Self, CheckoutError> {
        let repository = GitRepository::containing(&self.layout.root)?;
        self.at_commit(&repository, &repository.commit(revision)?)
    }

    /// Does the same as [`at_revision`](Self::at_revision) for the commit at which `HEAD` branched off from the
    /// revision. A pull request is compared with that commit.
    ///
    /// # Errors
    /// As for `at_revision`, or the clone is too shallow.
    pub fn at_merge_base(&self, revision: &str) -> Result<Self, CheckoutError> {
        let repository = GitRepository::containing(&self.layout.root)?;
        self.at_commit(&repository, &repository.merge_base(revision)?)
    }

    /// Copies the files of a commit into a temporary folder, and opens the copy under the label `ROOT@COMMIT`.
    fn at_commit(&self, repository: &GitRepository, commit: &str) -> Result<Self, CheckoutError> {
        const SHOWN_DIGITS: usize = 12;
        let root = &self.layout.root;
        // A program outside a source tree may load files from anywhere in its repository.
        let original = if layout::is_source_tree(root) { root } else { repository.top() };
        let (folder, path) = temporary_folder()?;
        let copy = path.join("source");
        let old_root = copy.join(root.strip_prefix(original).unwrap_or(Path::new("")));
        repository.export(commit, original, &copy, &path.join("index"))?;
        std::fs::create_dir_all(&old_root).map_err(CheckoutError::at(&old_root))?;
        let prepared = path.join("agents");
        std::fs::create_dir(&prepared).map_err(CheckoutError::at(&prepared))?;
        let mut label = self.label.clone().into_os_string();
        label.push(format!("@{}", commit.get(..SHOWN_DIGITS).unwrap_or(commit)));
        Ok(Checkout {
            label: label.into(),
            prepared,
            copied: Some((original.to_owned(), copy)),
            _folder: folder,
            ..Self::new(&old_root, self.selection.clone(), &self.environment, Arc::clone(&self.python))?
        })
    }

    /// Returns the agents that differ between the merge base with a revision and the work tree, in their own files, in
    /// a library that they import, or in a value that is filled in. Uncommitted and untracked files count.
    /// A plain program is touched by each file of its repository that is not known to be harmless.
    ///
    /// # Errors
    /// As for [`at_merge_base`](Self::at_merge_base).
    pub fn touched_since(&self, revision: &str) -> Result<TouchedAgents, CheckoutError> {
        let repository = GitRepository::containing(&self.layout.root)?;
        let base = repository.merge_base(revision)?;
        let old = self.at_commit(&repository, &base)?;
        let files = repository.changed_files(&base, &self.layout.root)?;
        let all_files = repository.changed_files(&base, repository.top())?;
        // Then no library or placeholder has changed, and the templates need not be filled in.
        let is_within_agents = files.iter().all(|file| self.layout.is_template_or_inert(file));

        let mut touched = TouchedAgents::default();
        for name in self.names() {
            let Some(source) = self.layout.agents.get(&name) else { continue };
            let has_other_code = match old.layout.agents.get(&name) {
                None => true,
                // Git has only the sources of such a program.
                Some(_) if source.kind == SourceKind::Compiled => false,
                Some(_) if source.kind == SourceKind::Template && is_within_agents => false,
                Some(_) => old.checksum(&name)? != self.checksum(&name)?,
            };
            let has_other_files = if source.kind == SourceKind::Program {
                let surroundings = ProgramSurroundings::new(self, &self.agent(&name)?);
                all_files.iter().any(|file| surroundings.may_matter(repository.top(), file))
            } else {
                let layout = &self.layout;
                files
                    .iter()
                    .any(|file| layout.is_own_file(source, file) || layout.is_unknown_library_file(file))
            };
            if has_other_code || has_other_files {
                touched.changed.insert(name);
            }
        }
        touched.removed =
            old.names().into_iter().filter(|name| !self.layout.agents.contains_key(name)).collect();
        Ok(touched)
    }

    fn checksum(&self, name: &str) -> Result<Option<String>, CheckoutError> {
        Ok(self.agent(name)?.origin().map(|origin| origin.checksum.clone()))
    }

    /// Returns the folder that reports show for the copied part of the repository.
    fn label_of_copy(&self) -> PathBuf {
        let label = self.label.to_string_lossy();
        let commit = label.rsplit('@').next().unwrap_or_default();
        let original = self.copied.as_ref().map_or(&self.label, |(original, _)| original);
        format!("{}@{commit}", original.display()).into()
    }

    fn no_such_agent(&self, name: &str) -> CheckoutError {
        CheckoutError::NoSuchAgent { checkout: self.label.clone(), name: name.to_owned() }
    }
}

/// Makes a temporary folder, and returns it with its canonical path, which is the one that Python shows.
fn temporary_folder() -> Result<(TempDir, PathBuf), CheckoutError> {
    let folder = tempfile::Builder::new().prefix("fencelab-checkout-").tempdir();
    let folder = folder.map_err(CheckoutError::at(&tempfile::env::temp_dir()))?;
    let path = folder.path().canonicalize().map_err(CheckoutError::at(folder.path()))?;
    Ok((folder, path))
}

/// The parts of the label `FOLDER@COMMIT/NAME` of an agent of an earlier version.
struct CommitLabel {
    folder: PathBuf,
    commit: String,
    name: String,
}

/// Returns the parts of a path, if it is such a label.
fn split_commit(path: &Path) -> Option<CommitLabel> {
    let parent = path.parent().filter(|parent| !parent.exists())?;
    let (folder, commit) = parent.to_str()?.rsplit_once('@')?;
    let is_commit = !commit.is_empty() && commit.bytes().all(|byte| byte.is_ascii_hexdigit());
    let name = path.file_name()?.to_str()?;
    (is_commit && Path::new(folder).is_dir()).then(|| CommitLabel {
        folder: folder.into(),
        commit: commit.to_owned(),
        name: name.to_owned(),
    })
}
