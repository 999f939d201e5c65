//! Decides which changed files can matter to an agent. A file matters unless it is known not to.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::Checkout;
use crate::agent::Agent;
use crate::fingerprint::AgentFingerprint;

const DOCUMENT_ENDINGS: [&str; 3] = ["adoc", "md", "rst"];
/// The names of documents, of the settings of git and CI, and of what a run leaves behind.
const INERT_NAMES: [&str; 11] = [
    ".git",
    ".github",
    ".gitignore",
    ".gitlab-ci.yml",
    "CHANGELOG",
    "COPYING",
    "LICENSE",
    "README",
    "__pycache__",
    "fencelab-findings",
    "fencelab-report",
];

/// What is known about the files around a plain program, which may read any of them.
pub(super) struct ProgramSurroundings {
    fingerprint: AgentFingerprint,
    programs: BTreeSet<PathBuf>,
}

impl ProgramSurroundings {
    pub(super) fn new(checkout: &Checkout, agent: &Agent) -> Self {
        let layout = &checkout.layout;
        ProgramSurroundings {
            fingerprint: AgentFingerprint::of(agent, &checkout.environment),
            programs: layout.agents.values().map(|source| layout.root.join(&source.file)).collect(),
        }
    }

    /// Returns whether a change of `file`, which is relative to `folder`, can change what the program does.
    pub(super) fn may_matter(&self, folder: &Path, file: &Path) -> bool {
        let path = folder.join(file);
        self.fingerprint.uses(&path) || !(self.programs.contains(&path) || is_inert(file))
    }
}

/// Returns whether a file is of a kind that no agent reads without naming it.
pub(super) fn is_inert(file: &Path) -> bool {
    file.extension().is_some_and(|ending| DOCUMENT_ENDINGS.iter().any(|known| ending == *known))
        || file.iter().any(|part| INERT_NAMES.iter().any(|name| part == *name))
}
