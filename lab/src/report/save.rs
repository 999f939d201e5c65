//! Saves findings to a folder: for each, the dialogue as a transcript and the text of a bug report.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use fencelab_suites::Finding;

use super::{agent_label, bug_report};
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::outcome::RunOutcome;
use crate::output;

/// Saves every unexpected finding. Returns the paths of the transcripts by each finding's replay command,
/// which is unique.
pub(crate) fn save_all<'a>(
    outcome: &'a RunOutcome,
    folder: &Path,
) -> Result<BTreeMap<&'a str, PathBuf>, VerbError> {
    let mut saved = BTreeMap::new();
    let mut names = BTreeSet::new();
    for finding in outcome.unexpected().flat_map(|(_, findings)| findings) {
        let Some(transcript) = &finding.transcript else { continue };
        std::fs::create_dir_all(folder)
            .map_err(|error| anyhow::anyhow!("cannot make the folder {}: {error}", folder.display()))
            .or_exit(ExitKind::System)?;
        let mut name = name(finding);
        // Two suites may have the same finding.
        while !names.insert(name.clone()) {
            name += "-again";
        }
        let path = folder.join(format!("{name}.jsonl"));
        transcript.save(&path).or_exit(ExitKind::System)?;
        let text = bug_report::render(finding, &outcome.report);
        output::to_file(&folder.join(format!("{name}.md")), text.as_bytes())?;
        saved.insert(finding.replay.as_str(), path);
    }
    Ok(saved)
}

/// Returns a stable file name for a finding. It begins with the id, so that a shell can complete it.
fn name(finding: &Finding) -> String {
    let (agent, _) = agent_label(&finding.agent);
    // A file's name has at most 255 bytes.
    let agent: String = agent.chars().take(40).collect();
    let name = [&finding.id, &agent, &finding.check, finding.action.name()].join("-");
    name.chars().map(|c| if c.is_alphanumeric() || "-_.".contains(c) { c } else { '-' }).collect()
}
