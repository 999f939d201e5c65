//! Saves findings to a folder: for each, the dialogue as a transcript, the text of a bug report, and the finding as JSON.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context;
use fencelab_base::input::InputKind;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::{input, output};
use fencelab_suites::{Finding, shell_quote};

use super::{agent_label, bug_report};
use crate::outcome::RunOutcome;

/// The end of the name of a file that holds one finding, for `fencelab reproduce`.
const FINDING_SUFFIX: &str = ".finding.json";

/// Saves every unexpected finding. Returns the paths of the transcripts by the id of each finding.
pub(crate) fn save_all<'a>(
    outcome: &'a RunOutcome,
    folder: &Path,
) -> Result<BTreeMap<&'a str, PathBuf>, VerbError> {
    let mut saved = BTreeMap::new();
    for finding in outcome.unexpected().flat_map(|(_, findings)| findings) {
        let Some(transcript) = &finding.transcript else { continue };
        std::fs::create_dir_all(folder)
            .map_err(|error| anyhow::anyhow!("cannot create the folder {}: {error}", folder.display()))
            .or_exit(ExitKind::System)?;
        let name = name(finding);
        let path = folder.join(format!("{name}.jsonl"));
        transcript.save(&path).or_exit(ExitKind::System)?;
        let json = serde_json::to_vec(finding)
            .context("cannot write a finding as JSON")
            .or_exit(ExitKind::System)?;
        output::to_file(&folder.join(format!("{name}{FINDING_SUFFIX}")), &json)?;
        let text = bug_report::render(finding, &outcome.report)
            + &bug_report::reproducer_hint(finding, &shell_quote(&folder.to_string_lossy()));
        output::to_file(&folder.join(format!("{name}.md")), text.as_bytes())?;
        saved.insert(finding.id.as_str(), path);
    }
    Ok(saved)
}

/// Reads the findings that [`save_all`] has saved in a folder.
pub(crate) fn load_all(folder: &Path) -> Result<Vec<Finding>, VerbError> {
    let mut findings = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(|error| input::unreadable(folder, error))? {
        let path = entry.map_err(|error| input::unreadable(folder, error))?.path();
        if path.to_string_lossy().ends_with(FINDING_SUFFIX) {
            let finding = serde_json::from_slice(&output::read(&path, InputKind::Report)?);
            findings.push(finding.map_err(|error| input::unreadable(&path, format!("{error}; remove it")))?);
        }
    }
    findings.iter_mut().for_each(Finding::upgrade);
    Ok(findings)
}

/// Returns a stable file name for a finding. It begins with the id, so that a shell can complete it.
fn name(finding: &Finding) -> String {
    let (agent, _) = agent_label(&finding.agent);
    // A file's name has at most 255 bytes.
    let agent: String = agent.chars().take(40).collect();
    let name = [&finding.id, &agent, &finding.check, finding.action.name()].join("-");
    name.chars().map(|c| if c.is_alphanumeric() || "-_.".contains(c) { c } else { '-' }).collect()
}
