//! The campaigns about the known bugs of ClusterLabs' agents. The program in xtask/survey does their work.

use std::path::Path;
use std::process::Command;

use anyhow::ensure;
use clap::Args;

use crate::step::{output, run, workspace_root};
use crate::{newest, tools};

/// The cases of the known bugs, and the files that are rendered from them.
const FILES: [&str; 4] = [
    "xtask/known-bugs.jsonl",
    "docs/safety.md",
    "suites/check/unsafe-bugs.jsonl",
    "transcripts/corpus/expected.toml",
];

/// The agents and properties that these campaigns are limited to.
#[derive(Args)]
pub(crate) struct SurveyArgs {
    /// Of `survey` and `known-bugs`, run only this agent. Repeat it for several.
    #[arg(long, value_name = "NAME")]
    agent: Vec<String>,
    /// Of `known-bugs`, run only the cases of this property. Repeat it for several.
    #[arg(long, value_name = "NAME")]
    property: Vec<String>,
}

impl SurveyArgs {
    /// Runs the case of each known bug, and fails if its result has changed.
    pub(crate) fn replay(&self) -> anyhow::Result<()> {
        let mut replay = job("replay")?;
        replay.args(self.property.iter().map(|name| format!("--property={name}")));
        run("known-bugs", replay.args(self.agents()))
    }

    /// Runs the complete set, and fails if it has found something new.
    pub(crate) fn complete(&self) -> anyhow::Result<()> {
        let mut complete = job("complete")?;
        // It takes hours, and each of its runs has its own limits.
        let status = complete.args(self.agents()).status()?;
        ensure!(status.success(), "survey failed with {status}");
        ensure_as_committed()
    }

    fn agents(&self) -> impl Iterator<Item = String> {
        self.agent.iter().map(|name| format!("--agent={name}"))
    }
}

/// Returns the reports for upstream's tracker, for the book.
pub(crate) fn tracker_reports() -> anyhow::Result<Vec<u8>> {
    output(&mut job("reports")?)
}

/// Builds the programs, and returns the command for a job with both releases.
fn job(name: &str) -> anyhow::Result<Command> {
    let programs = tools::build_for_tests(&[])?;
    let mut query = Command::new("dpkg-query");
    let installed = output(query.args(["--show", "--showformat=${Version}", "fence-agents"]))?;
    let unpacked = std::fs::read(newest::folder().join("version"))?;

    let mut job = Command::new(programs.join("fencelab-survey"));
    job.arg(name).arg("--program").arg(programs.join("fencelab"));
    job.args([release(&installed, Path::new("/usr/sbin")), release(&unpacked, &newest::folder())]);
    Ok(job)
}

fn release(debian_version: &[u8], folder: &Path) -> String {
    let version = String::from_utf8_lossy(debian_version);
    format!("--release={}={}", version.trim().split('-').next().unwrap_or_default(), folder.display())
}

/// Fails if a result has changed. It asks git, because an interrupted run has already written a part of its results.
fn ensure_as_committed() -> anyhow::Result<()> {
    let mut git = Command::new("git");
    git.current_dir(workspace_root()).args(["diff", "--stat", "HEAD", "--"]).args(FILES);
    let changes = String::from_utf8(output(&mut git)?)?;

    ensure!(
        changes.is_empty(),
        "the results differ from the committed ones; read `git diff`, and commit them if they are right:\n{changes}"
    );
    Ok(())
}
