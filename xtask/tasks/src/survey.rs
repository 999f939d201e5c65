//! The campaign that runs the complete set for each agent of a release of fence-agents.
//!
//! Each agent's report is kept in `target/survey`, together with the build of fencelab that has made it. An interrupted campaign
//! goes on with that build, for the agents whose reports are missing.

mod cause_notes;
mod known_bugs;
mod records;
mod replays;
mod safety_table;
mod tracker_pages;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};
use fencelab_base::parallel;
use serde_json::Value;

use self::cause_notes::CauseNotes;
use self::replays::RecordedCases;
use crate::step::{output, workspace_root};
use crate::{newest, tools};

/// One run keeps all processors busy, except while it confirms its findings in real time.
const AGENTS_AT_ONCE: usize = 3;

/// These agents are written in C, and only those in Python are unpacked from the newest release. The installed ones take their place.
const COMPILED_AGENTS: [&str; 2] = ["fence_virt", "fence_xvm"];

/// The agents that most clusters use, in our judgement. They are tested and listed first.
const MOST_USED: [&str; 16] = [
    "fence_sbd",
    "fence_scsi",
    "fence_mpath",
    "fence_ipmilan",
    "fence_redfish",
    "fence_vmware_rest",
    "fence_vmware_soap",
    "fence_aws",
    "fence_azure_arm",
    "fence_gce",
    "fence_virsh",
    "fence_xvm",
    "fence_virt",
    "fence_apc_snmp",
    "fence_ilo3_ssh",
    "fence_cisco_ucs",
];

const TABLE: &str = "docs/safety.md";
const RECORDS: &str = "stack/cluster/check/unsafe-bugs.jsonl";
const KNOWN_BUGS: &str = "transcripts/corpus/expected.toml";

/// A release of fence-agents on this machine.
struct Release {
    folder: PathBuf,
    /// Upstream's version, such as `4.12.1`.
    version: String,
    /// Whether its files are those of the package. Its agents then run on all their devices, and not only on one.
    is_installed: bool,
    /// The names of each of its agents, the most used first.
    agents: Vec<Vec<String>>,
}

/// One agent with the result of its run.
struct SurveyedAgent {
    /// All names of its program.
    names: Vec<String>,
    /// The version of its release.
    version: String,
    /// Whether any device lists it.
    has_device: bool,
    /// Its report, if its run has ended.
    report: Option<Value>,
    /// Without that, the reports of its recorded cases.
    replays: Vec<Value>,
}

#[derive(Clone, Copy)]
enum MissingReports<'a> {
    Skip,
    Replay(&'a RecordedCases),
    Make,
}

/// Writes docs/safety.md, the pages for upstream's tracker, and the records that `check` reads. It fails if they have changed.
pub(crate) fn safety(build: fn() -> anyhow::Result<PathBuf>) -> anyhow::Result<()> {
    let program = kept_program(build)?;
    let newest = Release::newest()?;
    let mut compiled = Release::installed()?;
    compiled.agents.retain(|names| names.iter().any(|name| COMPILED_AGENTS.contains(&name.as_str())));

    // The campaign takes hours, so the files first get what an interrupted one has found.
    let recorded = RecordedCases::load()?;
    let notes = CauseNotes::load()?;
    let old_page = std::fs::read_to_string(workspace_root().join(TABLE))?;
    for missing in [MissingReports::Replay(&recorded), MissingReports::Make] {
        let mut agents = newest.survey(&program, missing)?;
        agents.extend(compiled.survey(&program, missing)?);

        let records = agents.iter().flat_map(records::of_agent);
        let bugs = records::by_bug(records.map(|record| record.with_note(&notes)));
        let pages = tracker_pages::write(&program, &bugs)?;
        write(TABLE, &safety_table::render(&newest.version, &agents, (&bugs, &pages), &old_page))?;
        write(RECORDS, &records::render(&bugs)?)?;
    }
    // The pages for the tracker hold addresses and times, which differ in each run.
    ensure_as_committed(&[TABLE, RECORDS])
}

/// Writes the built-in list of known bugs, and fails if it has changed. An agent keeps its old entries until its run has ended.
pub(crate) fn known_bugs(build: fn() -> anyhow::Result<PathBuf>) -> anyhow::Result<()> {
    let program = kept_program(build)?;
    let releases = [Release::installed()?, Release::newest()?];
    let old_list = std::fs::read_to_string(workspace_root().join(KNOWN_BUGS))?;

    for missing in [MissingReports::Skip, MissingReports::Make] {
        let mut list = known_bugs::BugList::new(&old_list)?;
        for release in &releases {
            for agent in release.survey(&program, missing)? {
                list.add(release, &agent)?;
            }
        }
        write(KNOWN_BUGS, &list.render())?;
    }
    ensure_as_committed(&[KNOWN_BUGS])
}

/// Fails if a result has changed. It asks git, because an interrupted run has already written a part of its results.
fn ensure_as_committed(paths: &[&str]) -> anyhow::Result<()> {
    let mut git = Command::new("git");
    git.current_dir(workspace_root()).args(["diff", "--stat", "HEAD", "--"]).args(paths);
    let changes = String::from_utf8(output(&mut git)?)?;

    ensure!(
        changes.is_empty(),
        "the results differ from the committed ones; read `git diff`, and commit them if they are right:\n{changes}"
    );
    Ok(())
}

/// Returns the build of fencelab that makes all reports. The first campaign builds it.
fn kept_program(build: fn() -> anyhow::Result<PathBuf>) -> anyhow::Result<PathBuf> {
    let program = survey_folder().join("fencelab");
    if program.is_file() {
        println!("The campaign goes on with {}. To start anew, remove that folder.", program.display());
        return Ok(program);
    }

    std::fs::create_dir_all(survey_folder())?;
    std::fs::copy(build()?, &program).with_context(|| format!("cannot write {}", program.display()))?;
    Ok(program)
}

fn survey_folder() -> PathBuf {
    tools::target().join("survey")
}

/// Returns the place of an agent among the most used ones. All others come after those.
fn rank_of_use(names: &[String]) -> usize {
    MOST_USED.iter().position(|used| names.iter().any(|name| name == used)).unwrap_or(MOST_USED.len())
}

fn write(path: &str, text: &str) -> anyhow::Result<()> {
    std::fs::write(workspace_root().join(path), text).with_context(|| format!("cannot write {path}"))?;
    println!("Wrote {path}.");
    Ok(())
}

impl Release {
    fn newest() -> anyhow::Result<Self> {
        Self::new(newest::folder(), &std::fs::read(newest::folder().join("version"))?, false)
    }

    fn installed() -> anyhow::Result<Self> {
        let mut query = Command::new("dpkg-query");
        let version = output(query.args(["--show", "--showformat=${Version}", "fence-agents"]))?;
        Self::new(PathBuf::from("/usr/sbin"), &version, true)
    }

    fn new(folder: PathBuf, debian_version: &[u8], is_installed: bool) -> anyhow::Result<Self> {
        let mut agents = newest::distinct_agents(&folder)?;
        agents.sort_by_key(|names| rank_of_use(names));
        Ok(Release { folder, version: upstream_version(debian_version), is_installed, agents })
    }

    fn survey(&self, program: &Path, missing: MissingReports<'_>) -> anyhow::Result<Vec<SurveyedAgent>> {
        let devices = newest::devices(program)?;
        let surveyed = parallel::map(AGENTS_AT_ONCE, self.agents.iter(), |names| {
            let pair = choose_pair(names, &devices);
            let report = match (pair, missing) {
                (None, _) => None,
                (Some((name, device)), MissingReports::Make) => Some(self.report(program, name, device)?),
                (Some((name, _)), _) => read_finished(&self.report_path(name)),
            };
            let replays = match (pair, missing, &report) {
                (Some((name, _)), MissingReports::Replay(recorded), None) => {
                    recorded.replay(program, self, name)?
                }
                _ => Vec::new(),
            };

            let (names, version) = (names.clone(), self.version.clone());
            Ok(SurveyedAgent { names, version, has_device: pair.is_some(), report, replays })
        });
        surveyed.into_iter().collect()
    }

    fn report_folder(&self) -> PathBuf {
        survey_folder().join(&self.version)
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

fn file_name(path: &Value) -> &str {
    text(path).rsplit('/').next().unwrap_or_default()
}
