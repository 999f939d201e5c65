//! Reads the notes that explain unsafe bugs from the agents' source.
//!
//! A run shows where a result is decided, which is often a bare `return`. A maintainer also needs the line to change, and the reason.

use std::collections::BTreeMap;

use anyhow::Context;
use serde::Deserialize;

use crate::step::workspace_root;

pub(super) const FILE: &str = "xtask/unsafe-causes.toml";

/// The notes for one release.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CauseNotes {
    release: String,
    cause: Vec<Entry>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    words: String,
    file: Option<String>,
    lines: BTreeMap<String, u32>,
    title: Option<String>,
    text: String,
}

/// The explanation of one record.
#[derive(Debug, PartialEq)]
pub(super) struct CauseNote {
    /// The file and the line to change.
    pub(super) line: String,
    /// A title that is more exact than the one of the run.
    pub(super) title: Option<String>,
    pub(super) text: String,
}

impl CauseNotes {
    pub(super) fn load() -> anyhow::Result<Self> {
        let text = std::fs::read_to_string(workspace_root().join(FILE))?;
        toml::from_str(&text).with_context(|| format!("cannot read {FILE}"))
    }

    /// Returns the note for a record. Another release has other lines, and gets none.
    pub(super) fn find(&self, release: &str, agent: &str, title: &str) -> Option<CauseNote> {
        if release != self.release {
            return None;
        }

        self.cause.iter().filter(|entry| title.contains(&entry.words)).find_map(|entry| {
            let (file, line) = (entry.file.as_deref().unwrap_or(agent), entry.lines.get(agent)?);
            Some(CauseNote {
                line: format!("{file}:{line}"),
                title: entry.title.clone(),
                text: entry.text.clone(),
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::survey::{RECORDS, text};

    #[test]
    fn a_note_fits_only_its_release_its_agent_and_its_words() {
        let notes =
            "release = '2'\ncause = [{ words = 'in pieces', lines = { fence_a = 7 }, text = 'Why.' }]";
        let notes: CauseNotes = toml::from_str(notes).unwrap();

        assert_eq!(notes.find("2", "fence_a", "lies in pieces").unwrap().line, "fence_a:7");
        assert_eq!(notes.find("3", "fence_a", "lies in pieces"), None);
        assert_eq!(notes.find("2", "fence_b", "lies in pieces"), None);
        assert_eq!(notes.find("2", "fence_a", "lies always"), None);
    }

    #[test]
    fn each_note_explains_a_record() {
        let records = std::fs::read_to_string(workspace_root().join(RECORDS)).unwrap();
        let records =
            Vec::from_iter(records.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()));

        for entry in CauseNotes::load().unwrap().cause {
            for agent in entry.lines.keys() {
                let words = entry.title.as_ref().unwrap_or(&entry.words);
                let fits = |it: &Value| it["agent"] == **agent && text(&it["title"]).contains(words);
                assert!(records.iter().any(fits), "{FILE}: {agent} has no record with \"{words}\"");
            }
        }
    }
}
