//! Writes a page for upstream's tracker for each of the bugs that matter most. It has the bug report that fencelab has saved, and a
//! reproducer that needs only Python.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, bail};

use super::records::{UnsafeBug, UnsafeRecord};
use super::{survey_folder, text};
use crate::newest;
use crate::step::workspace_root;

const PAGES: usize = 10;
/// GitHub refuses a longer issue.
const ISSUE_BYTES_MAX: usize = 65_536;
const FOLDER: &str = "docs/findings/reports";

/// The exit code of `fencelab reproduce` for a finding that cannot have a reproducer.
const NO_REPRODUCER: i32 = 8;

/// For the title of a bug, the path of its page below `docs`.
pub(super) type TrackerPages = BTreeMap<String, String>;

/// Replaces the pages by those of the first bugs that have a reproducer.
pub(super) fn write(program: &Path, bugs: &[UnsafeBug]) -> anyhow::Result<TrackerPages> {
    let mut written = TrackerPages::new();
    let mut files = Vec::new();
    for bug in bugs {
        if files.len() == PAGES {
            break;
        }
        let Some((record, page)) = first_page(program, bug)? else { continue };

        let name = format!("{}-{}.md", record.agent, text(&record.finding["id"]));
        written.insert(bug.title.clone(), format!("findings/reports/{name}"));
        files.push((name, page));
    }

    let folder = workspace_root().join(FOLDER);
    if folder.exists() {
        std::fs::remove_dir_all(&folder)?;
    }
    std::fs::create_dir_all(&folder)?;
    for (name, page) in files {
        super::write(&format!("{FOLDER}/{name}"), &page)?;
    }
    Ok(written)
}

/// Returns the first record of a bug that has a source and a reproducer, with its page, if that fits into an issue.
fn first_page<'a>(program: &Path, bug: &'a UnsafeBug) -> anyhow::Result<Option<(&'a UnsafeRecord, String)>> {
    for record in bug.records.iter().filter(|record| record.has_source()) {
        let Some(reproducer) = reproducer(program, record)? else { continue };
        let page = page(bug, record, &reproducer)?;
        if page.len() <= ISSUE_BYTES_MAX {
            return Ok(Some((record, page)));
        }
    }
    Ok(None)
}

/// Returns the Python file that shows a record's finding. fencelab writes it only after it has shown the bug.
fn reproducer(program: &Path, record: &UnsafeRecord) -> anyhow::Result<Option<String>> {
    let (folder, id) = (findings_folder(record), text(&record.finding["id"]));
    let path = folder.join(format!("reproduce-{id}.py"));

    if !path.is_file() {
        let ended =
            Command::new(program).arg("reproduce").arg(&folder).args([id, "-o"]).arg(&path).output()?;
        if ended.status.code() == Some(NO_REPRODUCER) {
            return Ok(None);
        }
        if !ended.status.success() {
            bail!("no reproducer for {id} of {}:\n{}", record.agent, String::from_utf8_lossy(&ended.stderr));
        }
    }
    Ok(Some(std::fs::read_to_string(path)?))
}

fn page(bug: &UnsafeBug, record: &UnsafeRecord, reproducer: &str) -> anyhow::Result<String> {
    let mut saved = saved_report(record)?.replace("env PYTHONPATH=<PYTHONPATH> ", "");
    // Another agent is of no use to the makers of this one.
    if (record.workaround.is_none() || record.advises_builtin_agent())
        && let Some((start, end)) = saved.find("## Workaround").zip(saved.find("## Versions"))
    {
        saved.replace_range(start..end, "");
    }
    if let Some(note) = &record.note {
        let cause = format!("\n## Cause\n\n`{}`: {}\n\n## What happens\n", note.line, note.text);
        saved = saved.replacen("\n## What happens\n", &cause, 1);
    }
    // The last section tells a user of fencelab how to make the reproducer.
    let (report, _) = saved.split_once("\n## Without fencelab").unwrap_or((&saved, ""));

    let mut page = format!("{report}- fence-agents {}\n", record.release);
    let others = bug.records.iter().filter(|other| other.agent != record.agent && other.has_source());
    let others = Vec::from_iter(others.map(|other| match other.best_line() {
        Some(line) => format!("{} (`{line}`)", other.agent),
        None => other.agent.clone(),
    }));
    if !others.is_empty() {
        page += &format!("\n## Other agents\n\nThese have a similar bug: {}.\n", others.join(", "));
    }

    page += &format!(
        "\n## Without fencelab\n\nSave this file as `bug.py`, and run `python3 bug.py /usr/sbin/{}`. It plays the device in a network \
         namespace of its own, and ends with 1 until the agent is fixed.\n\n\
         <details><summary>bug.py</summary>\n\n````python\n{reproducer}````\n\n</details>\n",
        record.agent
    );
    Ok(page.replace(&*newest::folder().to_string_lossy(), "/usr/sbin"))
}

/// Reads the bug report that the run has saved for a record's finding.
fn saved_report(record: &UnsafeRecord) -> anyhow::Result<String> {
    let [id, property, action] = ["id", "property", "action"].map(|key| text(&record.finding[key]));
    let path = findings_folder(record).join(format!("{id}-{}-{property}-{action}.md", record.agent));
    std::fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))
}

fn findings_folder(record: &UnsafeRecord) -> PathBuf {
    survey_folder().join(&record.release).join("findings")
}
