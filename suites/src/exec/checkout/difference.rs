//! Compares two versions of an agent by reading them, before either is started.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::{Checkout, CheckoutError};
use crate::exec::lines::SourceStore;
use crate::model::agent::Agent;
use crate::model::source_change::SourceChange;
use crate::model::source_report::{ReachGap, UnreachedLine};

/// How an agent differs from its earlier version.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum CodeDifference {
    /// All its files are the same, byte for byte.
    None,
    /// Only comments, layout and the spelling of constants differ.
    Harmless,
    /// Its own script does the same, but a library may not.
    Library,
    /// Its own script differs in these lines, or it may read files that are not known.
    Own(Vec<UnreachedLine>),
}

/// A reader of the differences between two checkouts. It reads a library once for all agents.
pub struct CheckoutDiff<'a> {
    new: &'a Checkout,
    old: &'a Checkout,
    store: SourceStore,
}

impl<'a> CheckoutDiff<'a> {
    /// Prepares the comparison.
    ///
    /// # Errors
    /// The system refuses a temporary folder.
    pub fn new(new: &'a Checkout, old: &'a Checkout) -> Result<Self, CheckoutError> {
        let store = SourceStore::new().map_err(CheckoutError::at(&tempfile::env::temp_dir()))?;
        Ok(CheckoutDiff { new, old, store })
    }

    /// Compares an agent of the new checkout with one of the old.
    pub fn compare(&self, new: &Agent, old: &Agent) -> CodeDifference {
        if new.has_same_code(old) {
            return CodeDifference::None;
        }
        let unknown = || {
            let path = new.with_source_paths(new.program().unwrap_or(Path::new("")).display().to_string());
            CodeDifference::Own(vec![UnreachedLine {
                path,
                line: 1,
                gap: ReachGap::NotFollowed,
                text: String::new(),
            }])
        };
        let files = |agent: &Agent| {
            let templates = agent.origin()?.templates.clone()?;
            Some([agent.program()?.to_owned()].into_iter().chain(templates).collect::<Vec<_>>())
        };
        let (Some(new_files), Some(old_files)) = (files(new), files(old)) else {
            return match self.changed_lines((new, old), new.program().zip(old.program())) {
                Some(None) if self.has_same_other_files(new) => CodeDifference::Harmless,
                Some(lines) => CodeDifference::Own(lines.unwrap_or_default()),
                None => unknown(),
            };
        };
        let mut changes =
            new_files.iter().zip(&old_files).map(|it| self.changed_lines((new, old), Some((it.0, it.1))));
        match changes.next().flatten() {
            None => unknown(),
            Some(Some(lines)) => CodeDifference::Own(lines),
            Some(None) if new_files.len() == old_files.len() && changes.all(|it| it == Some(None)) => {
                CodeDifference::Harmless
            }
            Some(None) => CodeDifference::Library,
        }
    }

    /// Returns the changed lines of a file, with `Some(None)` if it does the same. Returns `None` if that cannot be told.
    fn changed_lines(
        &self,
        (new, old): (&Agent, &Agent),
        paths: Option<(&Path, &Path)>,
    ) -> Option<Option<Vec<UnreachedLine>>> {
        let (new_path, old_path) = paths?;
        let steady = |agent: &Agent, path: &Path| {
            let text = String::from_utf8(std::fs::read(path).ok()?).ok()?;
            Some(agent.origin()?.volatile.iter().fold(text, |text, it| text.replace(it, "")))
        };
        let texts = steady(new, new_path).zip(steady(old, old_path))?;
        if texts.0 == texts.1 {
            return Some(None);
        }
        // The first line is a comment that chooses the interpreter.
        if [&texts.0, &texts.1].iter().any(|it| it.starts_with("#!"))
            && texts.0.lines().next() != texts.1.lines().next()
        {
            return None;
        }
        let new = self.store.read_one(new, new_path, &self.new.environment).ok()?;
        let change =
            SourceChange::between(&new, &self.store.read_one(old, old_path, &self.old.environment).ok()?);
        Some((!change.is_empty()).then(|| change.unreached().cloned().collect()))
    }

    /// Returns whether nothing else differs in the folders of a plain program. It may read any file there.
    fn has_same_other_files(&self, agent: &Agent) -> bool {
        let is_whole = self.old.copied.as_ref().is_none_or(|(original, _)| *original == self.new.layout.root);
        let others = |checkout: &Checkout| {
            let mut files = BTreeMap::new();
            read_folder(&checkout.layout.root, Path::new(""), &mut files)?;
            files.remove(&checkout.layout.agents.get(agent.name())?.file)?;
            Some(files)
        };
        is_whole
            && self.new.environment.is_empty()
            && others(self.new).is_some_and(|it| Some(it) == others(self.old))
    }
}

/// Reads all files below a folder. Returns `None` if one cannot be read, or if the folder is too large to be an agent's own.
fn read_folder(root: &Path, below: &Path, files: &mut BTreeMap<PathBuf, Vec<u8>>) -> Option<()> {
    const MOST_FILES: usize = 500;
    const LARGEST: u64 = 1 << 20;
    for entry in std::fs::read_dir(root.join(below)).ok()? {
        let entry = entry.ok()?;
        let (path, data) = (below.join(entry.file_name()), entry.metadata().ok()?);
        if [".git", "__pycache__"].iter().any(|name| entry.file_name() == *name) {
            continue;
        }
        if data.is_dir() {
            read_folder(root, &path, files)?;
        } else if data.is_file() && data.len() <= LARGEST && files.len() < MOST_FILES {
            files.insert(path, std::fs::read(entry.path()).ok()?);
        } else {
            return None;
        }
    }
    Some(())
}
