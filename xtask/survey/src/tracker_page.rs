//! Renders a report for upstream's tracker for each of the bugs that matter most. Each has a reproducer that needs only Python.

use std::process::Command;

use anyhow::{Context, ensure};
use fencelab_suites::Finding;
use fencelab_suites::check::advice;

use crate::lab::Lab;
use crate::records::{UnsafeBug, UnsafeRecord};
use crate::safety_table::{describe_cause, how_real};

const REPORTS: usize = 10;
/// GitHub refuses a longer issue.
const ISSUE_BYTES_MAX: usize = 65_536;
/// The exit code of `fencelab reproduce` for a finding that cannot have a reproducer.
const NO_REPRODUCER: i32 = 8;

/// Runs the cases of the first bugs, and returns their reports. Each stands in a block from which it can be copied.
pub(crate) fn render(lab: &Lab, bugs: &[UnsafeBug<'_>]) -> anyhow::Result<String> {
    let mut sections = Vec::new();
    for bug in bugs {
        if sections.len() == REPORTS {
            break;
        }
        if let Some((record, report)) = first_report(lab, bug)? {
            let title = format!("{}: {}", record.agent.name, bug.title);
            sections.push(format!("## {title}\n\n`````markdown\n{report}`````\n\n"));
        }
    }
    Ok(sections.concat())
}

/// Returns the first record of a bug that has a source and a reproducer, with its report, if that fits into an issue.
fn first_report<'b, 'a>(
    lab: &Lab,
    bug: &'b UnsafeBug<'a>,
) -> anyhow::Result<Option<(&'b UnsafeRecord<'a>, String)>> {
    for record in bug.records.iter().filter(|record| record.case.has_source()) {
        let Some((finding, reproducer)) = reproduce(lab, record)? else { continue };
        let report = describe(bug, record, &finding, &reproducer);
        if report.len() <= ISSUE_BYTES_MAX {
            return Ok(Some((record, report)));
        }
    }
    Ok(None)
}

/// Returns the finding of a record's case, and the Python file that shows it. fencelab writes that only after it has shown the bug.
fn reproduce(lab: &Lab, record: &UnsafeRecord<'_>) -> anyhow::Result<Option<(Finding, String)>> {
    let folder = tempfile::tempdir()?;
    let case = &record.case;
    let mut findings = lab.run_case(&record.agent.release, case, folder.path())?.findings.into_iter();
    let finding = findings.find(|it| it.symptom == case.symptom);
    let finding = finding.with_context(|| format!("this case no longer shows its bug: {}", case.replay))?;

    let path = folder.path().join("bug.py");
    let mut reproduce = Command::new(&lab.program);
    let ended =
        reproduce.arg("reproduce").arg(folder.path()).args([&finding.id, "-o"]).arg(&path).output()?;
    if ended.status.code() == Some(NO_REPRODUCER) {
        return Ok(None);
    }
    ensure!(
        ended.status.success(),
        "no reproducer for {}:\n{}",
        case.replay,
        String::from_utf8_lossy(&ended.stderr)
    );

    let reproducer =
        std::fs::read_to_string(path)?.replace(&finding.agent, &format!("/usr/sbin/{}", case.agent));
    Ok(Some((finding, reproducer)))
}

fn describe(bug: &UnsafeBug<'_>, record: &UnsafeRecord<'_>, finding: &Finding, reproducer: &str) -> String {
    let agent = &record.agent.name;
    let mut report = format!(
        "In {agent} {}, {}.\n\n{}\n\n### What happens\n\n{}\n\n{}\n\n### Expected behaviour\n\n{}\n",
        record.agent.release,
        record.title(),
        describe_cause(record).unwrap_or_default(),
        finding.evidence,
        how_real(record),
        advice::for_finding(finding).why,
    );

    let others = bug.records.iter().filter(|other| other.agent.name != *agent && other.case.has_source());
    let others = Vec::from_iter(
        others.map(|other| format!("`{}`", other.best_line().unwrap_or(other.agent.name.clone()))),
    );
    if !others.is_empty() {
        report += &format!("\n### Other agents\n\nThese have the same mistake: {}.\n", others.join(", "));
    }

    report
        + &format!(
            "\n### To reproduce\n\nSave this file as `bug.py`, and run `python3 bug.py /usr/sbin/{agent}`. It emulates the device in a \
         network namespace of its own, and ends with 1 until the agent is fixed.\n\n\
         <details><summary>bug.py</summary>\n\n````python\n{reproducer}````\n\n</details>\n"
        )
}
