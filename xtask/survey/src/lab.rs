//! Runs the program with the agents of the releases on this machine.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::Mutex;

use anyhow::{Context, ensure};
use clap::Args;
use fencelab_base::parallel;
use fencelab_base::sync::lock;
use fencelab_suites::{CaseCoverage, Finding, SafetyRating};

use crate::agent::SurveyedAgent;
use crate::case_file::CaseFile;
use crate::stored_report::StoredReport;

/// One run keeps all processors busy, except while it confirms its findings in real time.
const AGENTS_AT_ONCE: usize = 3;

/// The reports of complete runs stay here, so that `add` can read one again without another run.
const REPORTS: &str = "target/survey";

/// Only findings that fail a run are confirmed in real time.
const OPTIONS: [&str; 2] = ["--no-expected", "--fail-on=unsafe"];

/// The program and the agents.
#[derive(Args)]
pub(crate) struct Lab {
    /// The build of fencelab.
    #[arg(long)]
    pub(crate) program: PathBuf,
    /// A release of fence-agents, with the folder of its agents. Repeat it for each.
    #[arg(long = "release", value_name = "VERSION=FOLDER", value_parser = parse_release, required = true)]
    releases: Vec<(String, PathBuf)>,
}

fn parse_release(text: &str) -> Result<(String, PathBuf), &'static str> {
    let (version, folder) = text.split_once('=').ok_or("write VERSION=FOLDER")?;
    Ok((version.to_owned(), folder.into()))
}

impl Lab {
    pub(crate) fn has_release(&self, version: &str) -> bool {
        self.releases.iter().any(|(known, _)| known == version)
    }

    /// Runs the command of a case. Its findings are saved in `folder`.
    pub(crate) fn run_case(
        &self,
        release: &str,
        case: &Finding,
        folder: &Path,
    ) -> anyhow::Result<StoredReport> {
        let mut command = case.replay.clone();
        command.set_agent(&self.path_of(release, &case.agent)?.to_string_lossy());
        let arguments = command.arguments();
        ensure!(!arguments.is_empty(), "the case has no command");

        run(Command::new(&self.program).args(arguments), folder)
    }

    /// Gives each agent the present complete set, unless it has had that. The file is saved after each, so that an interrupted
    /// campaign goes on with the others. `only` names agents that run in any case, and in place of all.
    pub(crate) fn complete(
        &self,
        file: CaseFile,
        only: &[String],
        save: fn(&CaseFile) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        self.check_agents(&file)?;
        let is_due = |agent: &SurveyedAgent| match only {
            [] => !agent.has_had_present_set(),
            _ => only.iter().any(|name| agent.has_name(name)),
        };
        let mut due = Vec::from_iter(file.agents.iter().cloned().enumerate());
        due.retain(|(_, it)| it.device.is_some() && self.has_release(&it.release) && is_due(it));
        due.sort_by_key(|(_, agent)| (agent.rank_of_use(), !agent.in_table));

        let file = Mutex::new(file);
        let results = parallel::map(AGENTS_AT_ONCE, due.into_iter(), |(index, agent)| {
            let result = self.run_complete_set(&agent).and_then(|stored| {
                let mut file = lock(&file);
                file.add(&agent.release, &stored)?;
                note_complete_run(&mut file.agents[index], &stored)?;
                save(&file)?;
                Ok(file.agents[index].cases.len())
            });

            let label = format!("{} {}", agent.name, agent.release);
            match &result {
                Ok(count) => println!("{label}: {count} cases"),
                Err(error) => eprintln!("{label}: {error:#}"),
            }
            result.is_err().then_some(label)
        });

        let failed = Vec::from_iter(results.into_iter().flatten());
        ensure!(
            failed.is_empty(),
            "these runs failed, and have their reports in {REPORTS}: {}",
            failed.join(", ")
        );
        Ok(())
    }

    fn run_complete_set(&self, agent: &SurveyedAgent) -> anyhow::Result<StoredReport> {
        let mut test = Command::new(&self.program);
        test.args(["test", "--agent"]).arg(self.path_of(&agent.release, &agent.name)?);
        test.args(agent.device.as_ref().filter(|_| !agent.installed));

        let folder = crate::in_workspace(REPORTS).join(format!("{}-{}", agent.name, agent.release));
        // A run that ends without a report must not find an earlier one.
        if folder.exists() {
            std::fs::remove_dir_all(&folder)?;
        }
        std::fs::create_dir_all(&folder)?;
        let stored = run(&mut test, &folder)?;

        // An agent may lack its modules in a release that is installed. That is harmless only if it has nothing to lose.
        if agent.in_table || !agent.cases.is_empty() {
            // A crash before the first request may be the fault of this machine, so only a known one is believed.
            if stored.findings.iter().any(|finding| agent.is_known_to_prevent_fencing(finding)) {
                stored.check_no_trouble()?;
            } else {
                stored.check_agent_ran(false)?;
            }
            ensure!(!stored.verdicts.is_empty(), "it has no verdict");
            let is_cut_short = stored.report.coverage.iter().any(|it| it.played < it.planned);
            ensure!(!is_cut_short, "its run has not reached the end of the set");
        }
        Ok(stored)
    }

    /// Fails if a release has an agent that the file does not know, so that a new one is not left out in silence.
    fn check_agents(&self, file: &CaseFile) -> anyhow::Result<()> {
        let mut unknown = BTreeMap::<&str, Vec<String>>::new();
        // Other packages put programs with such names beside the installed agents.
        let is_installed = |version: &str| file.agents.iter().any(|it| it.release == version && it.installed);
        for (version, folder) in self.releases.iter().filter(|(version, _)| !is_installed(version)) {
            for entry in
                std::fs::read_dir(folder).with_context(|| format!("cannot read {}", folder.display()))?
            {
                let name = entry?.file_name().to_string_lossy().into_owned();
                let is_known =
                    file.agents.iter().any(|agent| agent.release == *version && agent.has_name(&name));
                if name.starts_with("fence_") && !is_known {
                    unknown.entry(version).or_default().push(name);
                }
            }
        }
        ensure!(
            unknown.is_empty(),
            "give each of these agents a line in {}: {unknown:?}",
            crate::case_file::PATH
        );
        Ok(())
    }

    fn path_of(&self, release: &str, agent: &str) -> anyhow::Result<PathBuf> {
        let found = self.releases.iter().find(|(version, _)| version == release);
        let (_, folder) =
            found.with_context(|| format!("this machine does not have fence-agents {release}"))?;
        Ok(folder.join(agent))
    }
}

fn run(command: &mut Command, folder: &Path) -> anyhow::Result<StoredReport> {
    let path = folder.join("report.json");
    command.current_dir(folder).args(OPTIONS).arg("--json").arg(&path).arg("--findings").arg(folder);
    let Output { stderr, .. } = command.output().context("cannot start fencelab")?;

    let stored = StoredReport::read(&path).with_context(|| String::from_utf8_lossy(&stderr).into_owned())?;
    ensure!(!stored.report.is_interrupted(), "the run was interrupted");
    Ok(stored)
}

/// Marks an agent as done, unless its cases give a better verdict than its run has.
fn note_complete_run(agent: &mut SurveyedAgent, stored: &StoredReport) -> anyhow::Result<()> {
    let verdict = stored.verdicts.iter().find(|verdict| Some(&verdict.device) == agent.device.as_ref());
    let done = SurveyedAgent {
        undecided: verdict.filter(|it| it.rating == SafetyRating::Undecided).map(|it| it.sentence.clone()),
        fingerprint: stored
            .report
            .coverage
            .first()
            .filter(|_| agent.installed)
            .map(|it| it.fingerprint.clone()),
        set_version: Some(CaseCoverage::SET_VERSION),
        ..agent.clone()
    };

    if let (true, Some(of_run), Some(of_cases)) = (agent.in_table, verdict, done.verdict()) {
        let (of_run, of_cases) = (of_run.rating, of_cases.rating);
        ensure!(
            of_cases <= of_run,
            "its run says {}, but its cases only {}",
            of_run.label(),
            of_cases.label()
        );
    }

    *agent = done;
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::agent::tests::agent;

    #[test]
    fn an_agent_is_done_only_if_its_cases_are_as_bad_as_its_run() {
        let mut with_case = SurveyedAgent { set_version: None, ..agent(&[json!({})]) };
        let mut without_case = SurveyedAgent { cases: Vec::new(), ..with_case.clone() };
        let report = with_case.report().unwrap();
        let unsafe_run = StoredReport { findings: Vec::new(), verdicts: report.verdicts(), report };

        note_complete_run(&mut with_case, &unsafe_run).unwrap();
        let error = note_complete_run(&mut without_case, &unsafe_run).unwrap_err();

        assert_eq!(error.to_string(), "its run says UNSAFE, but its cases only SAFE");
        assert_eq!([with_case, without_case].map(|it| it.has_had_present_set()), [true, false]);
    }
}
