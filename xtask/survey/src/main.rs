//! Keeps the case of each known bug of ClusterLabs' agents in one file, and renders from it the built-in list, the records
//! of `check` and the safety table. `cargo xtask campaign survey` and `known-bugs` call it; see xtask/README.md.

mod agent;
mod bug_list;
mod case_file;
mod cause_notes;
mod lab;
mod records;
mod replay;
mod safety_table;
mod stored_report;
mod tracker_page;

use std::path::{Path, PathBuf};

use anyhow::Context;
use clap::{Parser, Subcommand};

use self::case_file::CaseFile;
use self::cause_notes::CauseNotes;
use self::lab::Lab;
use self::replay::CaseSelection;
use self::stored_report::StoredReport;

const TABLE: &str = "docs/safety.md";
const RECORDS: &str = "suites/check/unsafe-bugs.jsonl";
const BUG_LIST: &str = "transcripts/corpus/expected.toml";

#[derive(Parser)]
#[command(about)]
struct Args {
    #[command(subcommand)]
    job: Job,
}

#[derive(Subcommand)]
enum Job {
    /// Write the three files from the cases, without running an agent.
    Render,
    /// Add the findings of reports that show a new bug, or a known one in a new way.
    Add {
        /// The release of fence-agents that the reports are about, such as 4.12.1.
        #[arg(long)]
        release: String,
        /// Files that `--json` of `test` or `hunt` has written.
        #[arg(required = true)]
        reports: Vec<PathBuf>,
    },
    /// Run the complete set for each agent that has not had the present one, and add what it finds.
    Complete {
        #[command(flatten)]
        lab: Lab,
        /// Run only this agent. Repeat it for several.
        #[arg(long, value_name = "NAME")]
        agent: Vec<String>,
    },
    /// Run the cases again, and keep their new results. It fails if one has changed.
    Replay {
        #[command(flatten)]
        lab: Lab,
        #[command(flatten)]
        selection: CaseSelection,
    },
    /// Print the reports for upstream's tracker, each with a reproducer.
    Reports {
        #[command(flatten)]
        lab: Lab,
    },
}

fn main() -> anyhow::Result<()> {
    let job = Args::parse().job;
    let mut file = CaseFile::load()?;

    match job {
        Job::Render => save(&file),
        Job::Add { release, reports } => {
            for path in reports {
                file.add(&release, &StoredReport::read(&path)?)?;
            }
            save(&file)
        }
        Job::Complete { lab, agent } => lab.complete(file, &agent, save),
        Job::Replay { lab, selection } => {
            let result = replay::run(&mut file, &lab, &selection);
            save(&file)?;
            result
        }
        Job::Reports { lab } => {
            let bugs = records::bugs(&file, &CauseNotes::load()?);
            print!("{}", tracker_page::render(&lab, &bugs)?);
            Ok(())
        }
    }
}

/// Writes the cases, and all that follows from them.
fn save(file: &CaseFile) -> anyhow::Result<()> {
    for (path, text) in render(file)? {
        // An interrupt must not leave half of a file.
        let (target, unfinished) = (in_workspace(path), in_workspace(path).with_extension("new"));
        std::fs::write(&unfinished, text)
            .and_then(|()| std::fs::rename(&unfinished, target))
            .with_context(|| format!("cannot write {path}"))?;
    }
    Ok(())
}

fn render(file: &CaseFile) -> anyhow::Result<[(&'static str, String); 4]> {
    let bugs = records::bugs(file, &CauseNotes::load()?);
    Ok([
        (case_file::PATH, file.render()?),
        (BUG_LIST, bug_list::render(file)?),
        (RECORDS, records::render(&bugs)?),
        (TABLE, safety_table::render(file, &bugs)),
    ])
}

fn in_workspace(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

fn read(path: &str) -> anyhow::Result<String> {
    std::fs::read_to_string(in_workspace(path)).with_context(|| format!("cannot read {path}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_committed_files_are_rendered_from_the_cases() {
        for (path, text) in render(&CaseFile::load().unwrap()).unwrap() {
            assert!(
                read(path).unwrap() == text,
                "{path} is out of date; run `cargo run --bin fencelab-survey render`"
            );
        }
    }

    /// A new bug changes the numbers of the later ones, and a link with an old number would still lead somewhere.
    #[test]
    fn a_page_of_findings_links_only_to_bugs_of_its_agents() {
        let (file, notes) = (CaseFile::load().unwrap(), CauseNotes::load().unwrap());
        let bugs = records::bugs(&file, &notes);
        let folders = ["docs/findings", "docs/findings/newest"].map(in_workspace);
        let paths = folders.iter().flat_map(|it| it.read_dir().unwrap()).map(|entry| entry.unwrap().path());

        let mut links = 0;
        for path in paths.filter(|path| path.extension().is_some_and(|it| it == "md")) {
            let page = std::fs::read_to_string(&path).unwrap();
            for section in page.split("\n## ") {
                for link in section.split("safety.md#bug-").skip(1) {
                    let number: usize = link.split(')').next().unwrap().parse().unwrap();
                    let mut names = bugs[number - 1].records.iter().flat_map(|record| &record.agent.names);
                    assert!(
                        names.any(|name| section.contains(name)),
                        "{}: renumber bug {number}",
                        path.display()
                    );
                    links += 1;
                }
            }
        }
        assert!(links > 0);
    }
}
