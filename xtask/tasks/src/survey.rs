//! The campaigns that play the complete set for each agent of a release of fence-agents.
//!
//! Each agent's report is kept in `target/survey`, and an interrupted campaign goes on with those that are missing.

mod known_bugs;
mod safety_table;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context;
use fencelab_base::parallel;
use serde_json::Value;

use crate::step::{output, workspace_root};
use crate::{newest, tools};

/// One run keeps all processors busy, except while it confirms its findings in real time.
const AGENTS_AT_ONCE: usize = 3;

/// A release of fence-agents on this machine.
struct Release {
    folder: PathBuf,
    /// Upstream's version, such as `4.12.1`.
    version: String,
    /// Whether its files are those of the package. Its agents then run on all their devices, and not only on one.
    is_installed: bool,
}

/// One agent with the result of its run.
struct SurveyedAgent {
    /// All names of its program.
    names: Vec<String>,
    /// Whether any device lists it.
    has_device: bool,
    /// Its report, if its run has ended.
    report: Option<Value>,
}

#[derive(Clone, Copy)]
enum MissingReports {
    Skip,
    Make,
}

/// Writes docs/safety.md.
pub(crate) fn safety(program: &Path) -> anyhow::Result<()> {
    let release = Release::newest()?;

    // The campaign takes hours, so the page first gets what an interrupted one has found.
    for missing in [MissingReports::Skip, MissingReports::Make] {
        write("docs/safety.md", &safety_table::render(&release.version, &release.survey(program, missing)?))?;
    }
    Ok(())
}

/// Writes the built-in list of known bugs.
pub(crate) fn known_bugs(program: &Path) -> anyhow::Result<()> {
    let mut list = known_bugs::BugList::default();
    for release in [Release::installed()?, Release::newest()?] {
        for agent in release.survey(program, MissingReports::Make)? {
            list.add(&release, &agent)?;
        }
    }
    write("transcripts/corpus/expected.toml", &list.render())
}

fn write(path: &str, text: &str) -> anyhow::Result<()> {
    std::fs::write(workspace_root().join(path), text).with_context(|| format!("cannot write {path}"))?;
    println!("Wrote {path}.");
    Ok(())
}

impl Release {
    fn newest() -> anyhow::Result<Self> {
        let version = upstream_version(&std::fs::read(newest::folder().join("version"))?);
        Ok(Release { folder: newest::folder(), version, is_installed: false })
    }

    fn installed() -> anyhow::Result<Self> {
        let mut query = Command::new("dpkg-query");
        let version =
            upstream_version(&output(query.args(["--show", "--showformat=${Version}", "fence-agents"]))?);
        Ok(Release { folder: PathBuf::from("/usr/sbin"), version, is_installed: true })
    }

    fn survey(&self, program: &Path, missing: MissingReports) -> anyhow::Result<Vec<SurveyedAgent>> {
        let devices = newest::devices(program)?;
        let agents = newest::distinct_agents(&self.folder)?;
        let surveyed = parallel::map(AGENTS_AT_ONCE, agents.iter(), |names| {
            let pair = choose_pair(names, &devices);
            let report = match (pair, missing) {
                (None, _) => None,
                (Some((name, _)), MissingReports::Skip) => read_finished(&self.report_path(name)),
                (Some((name, device)), MissingReports::Make) => Some(self.report(program, name, device)?),
            };
            Ok(SurveyedAgent { names: names.clone(), has_device: pair.is_some(), report })
        });
        surveyed.into_iter().collect()
    }

    fn report_folder(&self) -> PathBuf {
        tools::target().join("survey").join(&self.version)
    }

    fn report_path(&self, name: &str) -> PathBuf {
        self.report_folder().join(format!("{name}.json"))
    }

    /// Returns the report of an agent, and tests the agent first if there is none.
    fn report(&self, program: &Path, name: &str, device: &str) -> anyhow::Result<Value> {
        let (folder, path) = (self.report_folder(), self.report_path(name));
        if let Some(report) = read_finished(&path) {
            return Ok(report);
        }

        std::fs::create_dir_all(&folder)?;
        // An agent of a cloud can take longer than the usual limit of a step, and each of its cases has its own.
        let mut test = Command::new(program);
        // Only findings that fail a run are confirmed in real time.
        test.args(["test", "--no-expected", "--fail-on=unsafe", "--agent"]).arg(self.folder.join(name));
        test.args((!self.is_installed).then_some(device));
        let ended = test.arg("--json").arg(&path).arg("--findings").arg(folder.join("findings")).output()?;

        let report = read_finished(&path)
            .with_context(|| format!("{name} has no report:\n{}", String::from_utf8_lossy(&ended.stderr)))?;
        println!(
            "{name} {}: {}",
            self.version,
            report["verdicts"][0]["safety"].as_str().unwrap_or("not tested")
        );
        Ok(report)
    }
}

/// Returns the best-known of the sorted names of an agent, and its most general device.
fn choose_pair<'a>(names: &'a [String], devices: &'a [Value]) -> Option<(&'a str, &'a str)> {
    let most_listed = names.iter().rev().max_by_key(|name| newest::devices_for(name, devices).count())?;
    let name = names.iter().find(|name| most_listed.starts_with(*name))?;
    let device = newest::devices_for(name, devices).min_by_key(|id| !id.starts_with("generic/"))?;
    Some((name, device))
}

fn read_finished(path: &Path) -> Option<Value> {
    let report: Value = serde_json::from_slice(&std::fs::read(path).ok()?).ok()?;
    let is_interrupted = report["ended-by"] == "interrupt"
        || items(&report["untested"]).any(|part| part["reason"] == "interrupted");
    (!is_interrupted).then_some(report)
}

fn upstream_version(of_debian: &[u8]) -> String {
    String::from_utf8_lossy(of_debian).trim().split('-').next().unwrap_or_default().to_owned()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
