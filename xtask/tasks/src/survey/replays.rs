//! Plays the cases of the recorded bugs again, for an agent whose complete run has not ended.
//!
//! This takes a small part of the time. So a campaign that is interrupted loses no bug, and still describes each with its own build.

use std::path::Path;
use std::process::Command;

use anyhow::Context;
use serde_json::Value;

use super::{RECORDS, Release, read_finished, text};
use crate::step::workspace_root;

/// The records as they were before the campaign.
pub(super) struct RecordedCases(Vec<Value>);

impl RecordedCases {
    pub(super) fn load() -> anyhow::Result<Self> {
        let file = std::fs::read_to_string(workspace_root().join(RECORDS))?;
        Ok(Self(file.lines().map(serde_json::from_str).collect::<Result<_, _>>()?))
    }

    /// Returns a report for each recorded case of an agent.
    pub(super) fn replay(
        &self,
        program: &Path,
        release: &Release,
        agent: &str,
    ) -> anyhow::Result<Vec<Value>> {
        let records = self.0.iter().filter(|record| record["agent"] == agent);
        records.map(|record| replay(program, release, agent, text(&record["again"]))).collect()
    }
}

fn replay(program: &Path, release: &Release, agent: &str, command: &str) -> anyhow::Result<Value> {
    let folder = release.report_folder();
    let path =
        folder.join(format!("replays/{agent}-{:016x}.json", fencelab_base::fnv::hash_words([command])));
    if let Some(report) = read_finished(&path) {
        return Ok(report);
    }

    // The command is quoted for a shell.
    let words =
        command.strip_prefix("fencelab ").with_context(|| format!("{RECORDS} has the command {command}"))?;
    let words = words.replace(&format!("--agent {agent}"), "--agent \"$1\"");
    let script =
        format!("exec \"$0\" {words} --no-expected --fail-on=unsafe --json \"$2\" --findings \"$3\"");

    std::fs::create_dir_all(folder.join("replays"))?;
    let mut shell = Command::new("sh");
    shell.args(["-c", &script]).args([program, &release.folder.join(agent), &path, &folder.join("findings")]);
    let ended = shell.output()?;
    read_finished(&path)
        .with_context(|| format!("no report of {command}:\n{}", String::from_utf8_lossy(&ended.stderr)))
}
