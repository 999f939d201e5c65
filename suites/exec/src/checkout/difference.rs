//! Compares two versions of an agent by reading them, before either is started.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::git::GitRepository;
use super::help_texts::{HelpComparer, names_other_interpreter};
use super::layout::SourceKind;
use super::relevance::ProgramSurroundings;
use super::{Checkout, CheckoutError, callers};
use crate::agent::Agent;
use crate::fingerprint::AgentFingerprint;
use crate::lines::SourceStore;
use crate::source_change::SourceChange;
use crate::source_report::{ReachGap, UnreachedLine};

/// How an agent differs from its earlier version.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum CodeDifference {
    /// All its files are the same, byte for byte.
    None,
    /// Only comments, layout and the spelling of constants differ.
    Harmless,
    /// These lines of its script and its libraries differ, or it may read files that are not known.
    Lines(Vec<UnreachedLine>),
}

/// How one file differs from its earlier version.
enum FileDifference {
    /// It does the same.
    Harmless,
    /// It does something else, in these lines.
    Lines(Vec<UnreachedLine>),
}

/// A reader of the differences between two checkouts. It reads a library once for all agents.
pub struct CheckoutDiff<'a> {
    new: &'a Checkout,
    old: &'a Checkout,
    store: SourceStore,
    help: HelpComparer,
}

impl<'a> CheckoutDiff<'a> {
    /// Prepares the comparison.
    ///
    /// # Errors
    /// The system refuses a temporary folder.
    pub fn new(new: &'a Checkout, old: &'a Checkout) -> Result<Self, CheckoutError> {
        let store = SourceStore::new().map_err(CheckoutError::at(&tempfile::env::temp_dir()))?;
        Ok(CheckoutDiff { new, old, store, help: HelpComparer::default() })
    }

    /// Compares an agent of the new checkout with one of the old.
    pub fn compare(&self, new: &Agent, old: &Agent) -> CodeDifference {
        if new.has_same_code(old) && (templates(new).is_some() || self.has_same_other_files(new, old)) {
            return CodeDifference::None;
        }

        let mut changed: Vec<Vec<UnreachedLine>> = Vec::new();
        for (file, old_file) in file_pairs(new, old) {
            match old_file.and_then(|old_file| self.compare_file((new, file), (old, old_file))) {
                Some(FileDifference::Harmless) => {}
                Some(FileDifference::Lines(lines)) => changed.push(lines),
                None => changed.push(vec![not_followed(new.with_source_paths(file.display().to_string()))]),
            }
        }
        if changed.is_empty() && self.is_rest_same(new, old) {
            CodeDifference::Harmless
        } else {
            CodeDifference::Lines(changed.concat())
        }
    }

    /// Returns whether two versions of a Python agent run the same code, apart from the help texts in their metadata.
    pub fn differs_only_in_help(&self, new: &Agent, old: &Agent) -> bool {
        let has_same_code = |(file, old_file): (&Path, Option<&Path>)| {
            old_file.is_some_and(|it| self.help.has_same_code((new, file), (old, it), &self.new.environment))
        };
        file_pairs(new, old).into_iter().all(has_same_code) && self.is_rest_same(new, old)
    }

    /// Returns whether nothing can differ outside the script and the libraries of an agent.
    fn is_rest_same(&self, new: &Agent, old: &Agent) -> bool {
        // The files of a template are all known. A plain program may read others.
        let are_both_templates = templates(new).is_some() && templates(old).is_some();
        are_both_templates || self.new.environment.is_empty() && self.has_same_other_files(new, old)
    }

    /// Compares the sources of an agent that is not built, and returns the first changed line of each file.
    pub fn compare_unbuilt(&self, name: &str) -> Vec<UnreachedLine> {
        let sources = |checkout: &Checkout| {
            let folder = checkout.layout.agents.get(name)?.file.parent()?;
            let mut files = BTreeMap::new();
            read_folder(&checkout.layout.root, folder, &mut files)?;
            files.retain(|file, _| {
                file.extension().is_some_and(|extension| extension == "c" || extension == "h")
            });
            Some(files)
        };
        let Some(agent) = self.new.layout.agents.get(name) else { return Vec::new() };
        let whole = vec![not_followed(self.new.label.join(&agent.file).display().to_string())];
        let Some((new, old)) = sources(self.new).zip(sources(self.old)) else { return whole };

        let changed = new.iter().filter(|(file, text)| old.get(*file) != Some(text));
        let lines = Vec::from_iter(changed.map(|(file, text)| UnreachedLine {
            line: old.get(file).map_or(1, |old_text| first_changed_line(text, old_text)),
            ..not_followed(self.new.label.join(file).display().to_string())
        }));
        if lines.is_empty() && new != old { whole } else { lines }
    }

    /// Returns `old` with a note on whether only the program itself differs.
    pub fn as_earlier(&self, new: &Agent, mut old: Agent) -> Agent {
        let is_plain = new.origin().is_some_and(|origin| !origin.is_template());
        let is_same = is_plain && self.has_same_other_files(new, &old);
        if let Agent::Prepared { origin, .. } = &mut old {
            Arc::make_mut(origin).has_same_surroundings = is_same;
        }
        old
    }

    /// Returns whether a template differs only in functions of its libraries that it never calls.
    pub fn is_out_of_reach(&self, new: &Agent, old: &Agent) -> bool {
        self.may_reach(new, old) == Some(false)
    }

    /// Returns `None` if that cannot be told.
    fn may_reach(&self, new: &Agent, old: &Agent) -> Option<bool> {
        let [files, old_files] = [new, old].map(template_texts);
        let (files, old_files) = (files?, old_files?);
        if files.len() != old_files.len() {
            return None;
        }

        for ((path, text), (old_path, old_text)) in files.iter().zip(&old_files) {
            if text == old_text {
                continue;
            }
            if Some(*path) == new.program() || path.file_name() != old_path.file_name() {
                return Some(true);
            }

            let library = self.store.read_one(new, path, &self.new.environment).ok()?;
            let old_library = self.store.read_one(old, old_path, &self.old.environment).ok()?;
            let functions = callers::entrances(&library, &SourceChange::between(&library, &old_library))?;
            if files
                .iter()
                .any(|(other, code)| other != path && callers::may_call(code, &library, &functions))
            {
                return Some(true);
            }
        }
        Some(false)
    }

    /// Returns the changed files that may matter to these templates once they are installed. No run has them.
    pub fn files_beside_templates(&self, names: &[String]) -> Vec<UnreachedLine> {
        let layout = &self.new.layout;
        let sources = names.iter().filter_map(|name| layout.agents.get(name));
        let templates = Vec::from_iter(sources.filter(|source| source.kind == SourceKind::Template));
        // Only git tells sources from what a build has left.
        let Some((top, files)) = self.old.commit().and_then(|_| self.differing_files()) else {
            return Vec::new();
        };

        let paths = files.iter().map(|file| top.join(file)).filter(|path| {
            let Ok(file) = path.strip_prefix(&layout.root) else { return false };
            !layout.is_template_or_inert(file)
                && templates
                    .iter()
                    .any(|it| layout.is_own_file(it, file) || layout.is_unknown_library_file(file))
        });
        paths.map(|path| not_followed(path.display().to_string())).collect()
    }

    /// Compares a file of the new agent with a file of the old one. Returns `None` if the difference cannot be told.
    fn compare_file(
        &self,
        (new, new_path): (&Agent, &Path),
        (old, old_path): (&Agent, &Path),
    ) -> Option<FileDifference> {
        let (new_text, old_text) = stable_text(new, new_path).zip(stable_text(old, old_path))?;
        if new_text == old_text {
            return Some(FileDifference::Harmless);
        }
        if names_other_interpreter(&new_text, &old_text) {
            return None;
        }
        let new_sources = self.store.read_one(new, new_path, &self.new.environment).ok()?;
        let old_sources = self.store.read_one(old, old_path, &self.old.environment).ok()?;
        let change = SourceChange::between(&new_sources, &old_sources);
        if change.is_empty() {
            return Some(FileDifference::Harmless);
        }
        Some(FileDifference::Lines(change.unreached().cloned().collect()))
    }

    /// Returns whether nothing differs around a plain program that could matter to it.
    fn has_same_other_files(&self, new: &Agent, old: &Agent) -> bool {
        let Some((folder, files)) = self.differing_files() else { return false };
        let surroundings = ProgramSurroundings::new(self.new, new);
        let mut others = files.iter().filter(|file| Some(folder.join(file).as_path()) != new.program());
        let [new_files, old_files] =
            [new, old].map(|agent| AgentFingerprint::of(agent, &self.new.environment));

        // A program may act by its name.
        new.name() == old.name()
            && new_files.checksum_without_program() == old_files.checksum_without_program()
            && !others.any(|file| surroundings.may_matter(&folder, file))
    }

    /// Returns a folder of the new version, and the files in it that differ. `None` if that cannot be told.
    fn differing_files(&self) -> Option<(PathBuf, Vec<PathBuf>)> {
        let root = &self.new.layout.root;
        if let Some(commit) = self.old.commit() {
            let repository = GitRepository::containing(root).ok()?;
            let files = repository.changed_files(commit, repository.top()).ok()?;
            return Some((repository.top().to_owned(), files));
        }
        let (mut new, mut old) = (BTreeMap::new(), BTreeMap::new());
        read_folder(root, Path::new(""), &mut new)?;
        read_folder(&self.old.layout.root, Path::new(""), &mut old)?;
        let files = new.keys().chain(old.keys()).filter(|file| new.get(*file) != old.get(*file));
        Some((root.clone(), files.cloned().collect()))
    }
}

/// Returns the libraries of an agent that was made from a template.
fn templates(agent: &Agent) -> Option<&[PathBuf]> {
    agent.origin()?.templates.as_deref()
}

/// Returns the script and each library of an agent, together with the earlier version of that file.
fn file_pairs<'a>(new: &'a Agent, old: &'a Agent) -> Vec<(&'a Path, Option<&'a Path>)> {
    let mut files = Vec::from_iter(new.program().map(|script| (script, old.program())));
    for file in templates(new).unwrap_or_default() {
        let old_file =
            templates(old).unwrap_or_default().iter().find(|it| it.file_name() == file.file_name());
        files.push((file.as_path(), old_file.map(PathBuf::as_path)));
    }
    files
}

/// Returns the script and the libraries of a template, each with its text.
fn template_texts(agent: &Agent) -> Option<Vec<(&Path, String)>> {
    let libraries = agent.origin()?.templates.as_ref()?.iter().map(PathBuf::as_path);
    agent.program().into_iter().chain(libraries).map(|path| Some((path, stable_text(agent, path)?))).collect()
}

/// Returns the text of a file without the parts that differ between two copies of one version.
pub(crate) fn stable_text(agent: &Agent, path: &Path) -> Option<String> {
    let text = String::from_utf8(std::fs::read(path).ok()?).ok()?;
    Some(agent.origin()?.volatile.iter().fold(text, |text, part| text.replace(part, "\0")))
}

fn first_changed_line(new: &[u8], old: &[u8]) -> u32 {
    let common = new.trim_ascii_end().iter().zip(old).take_while(|(new, old)| new == old);
    1 + common.map(|(byte, _)| u32::from(*byte == b'\n')).sum::<u32>()
}

fn not_followed(path: String) -> UnreachedLine {
    UnreachedLine { path, line: 1, gap: ReachGap::NotFollowed, text: String::new() }
}

/// Reads all files below a folder. Returns `None` if one cannot be read, or if the folder is too large to be an agent's own.
fn read_folder(root: &Path, below: &Path, files: &mut BTreeMap<PathBuf, Vec<u8>>) -> Option<()> {
    const MAX_FILES: usize = 500;
    const MAX_FILE_BYTES: u64 = 1 << 20;
    // An earlier run has left the last two, so they are no change of the agent.
    const IGNORED: [&str; 4] = [".git", "__pycache__", "fencelab-findings", "fencelab-report"];
    for entry in std::fs::read_dir(root.join(below)).ok()? {
        let entry = entry.ok()?;
        let (path, metadata) = (below.join(entry.file_name()), entry.metadata().ok()?);
        if IGNORED.iter().any(|name| entry.file_name() == *name) {
            continue;
        }
        if metadata.is_dir() {
            read_folder(root, &path, files)?;
        } else if metadata.is_file() && metadata.len() <= MAX_FILE_BYTES && files.len() < MAX_FILES {
            files.insert(path, std::fs::read(entry.path()).ok()?);
        } else {
            return None;
        }
    }
    Some(())
}
