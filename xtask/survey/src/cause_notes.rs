//! Reads the notes that explain unsafe bugs from the agents' source.
//!
//! A run shows where a result is decided, which is often a bare `return`. A maintainer also needs the mistake and its line.

use std::collections::BTreeMap;

use anyhow::Context;
use fencelab_suites::{Condition, Finding};
use serde::Deserialize;

pub(crate) const PATH: &str = "xtask/unsafe-causes.toml";

/// The notes for one release.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CauseNotes {
    release: String,
    pub(crate) cause: Vec<CauseNote>,
}

/// The explanation of one bug. The file describes the keys.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CauseNote {
    pub(crate) mistake: String,
    conditions: Vec<Condition>,
    #[serde(default)]
    asleep: bool,
    release: Option<String>,
    file: Option<String>,
    pub(crate) lines: BTreeMap<String, u32>,
    pub(crate) title: Option<String>,
    pub(crate) needs: Option<String>,
    pub(crate) text: String,
}

impl CauseNotes {
    pub(crate) fn load() -> anyhow::Result<Self> {
        toml::from_str(&crate::read(PATH)?).with_context(|| format!("cannot read {PATH}"))
    }

    /// Returns the first note that fits a case. Another release has other lines, and gets none.
    pub(crate) fn find(&self, release: &str, case: &Finding) -> Option<&CauseNote> {
        self.cause.iter().find(|note| {
            note.release.as_ref().unwrap_or(&self.release) == release
                && note.lines.contains_key(&case.agent)
                && note.asleep == case.asleep
                && note.conditions.iter().any(|condition| case.triggers.contains(condition))
        })
    }
}

impl CauseNote {
    /// Returns the file and the line to change.
    pub(crate) fn line(&self, agent: &str) -> Option<String> {
        Some(format!("{}:{}", self.file.as_deref().unwrap_or(agent), self.lines.get(agent)?))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::agent::tests::finding;

    #[test]
    fn a_note_fits_only_its_release_its_agent_and_its_condition() {
        let notes = "release = '2'\n\
            cause = [{ mistake = 'M', conditions = ['no-state'], lines = { fence_a = 7 }, text = 'Why.' }]";
        let notes: CauseNotes = toml::from_str(notes).unwrap();
        let line = |release, members| notes.find(release, &finding(&members))?.line("fence_a");

        assert_eq!(line("2", json!({})).unwrap(), "fence_a:7");
        assert_eq!(line("3", json!({})), None);
        assert_eq!(line("2", json!({"agent": "fence_b"})), None);
        assert_eq!(line("2", json!({"triggers": ["pieces"]})), None);
        assert_eq!(line("2", json!({"asleep": true})), None);
    }
}
