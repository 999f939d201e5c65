//! Applies the plan for each planted mistake, and for seeded pairs of them, with the real pcs and crmsh. The cluster must
//! then pass, and Pacemaker's scheduler must recover each service that it recovered before.
//!
//! It takes minutes, so it is part of `cargo xtask campaign check`. An argument selects the mistakes whose edits contain it.

#[path = "../tests/common/mod.rs"]
mod common;

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use common::{MISTAKES, edit_example, fill_placeholders, kinds, run_check, seeded_pairs};
use fencelab_check::{CheckVerdict, ClusterTool};
use fencelab_cib::Element;

const SERVICE: &str = "resources + <primitive id='db' class='ocf' provider='pacemaker' type='Dummy'/>";

fn read(file: &Path) -> Element {
    Element::parse(&std::fs::read_to_string(file).unwrap()).unwrap()
}

/// Runs a command that works on the CIB in a file, and returns its output.
fn shell(command: &str, file: &Path) -> Result<String, String> {
    let output = Command::new("sh").args(["-c", command]).env("CIB_file", file).output().unwrap();
    if !output.status.success() {
        return Err(format!("{command}\n{}", String::from_utf8_lossy(&output.stderr)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Returns the nodes after whose loss the scheduler runs the service on the other node.
fn survived_losses(file: &Path) -> Result<BTreeSet<&'static str>, String> {
    let mut survived = BTreeSet::new();
    for (lost, other) in [("n1", "n2"), ("n2", "n1")] {
        let script = format!(
            r#"crm_simulate -QS -x "$CIB_file" --quorum true --node-up n1 --node-up n2 -O "$CIB_file.up" &&
               crm_simulate -S -x "$CIB_file.up" --node-fail {lost}"#
        );
        let output = shell(&script, file)?;
        let last = output.lines().rfind(|line| line.contains("pacemaker:Dummy"));
        survived.extend(last.is_some_and(|line| line.ends_with(&format!("Started {other}"))).then_some(lost));
    }
    Ok(survived)
}

/// Applies the plan once. Returns the number of commands, and that of the losses which the cluster survived before.
fn repair(edits: &str, tool: ClusterTool) -> Result<(usize, usize), String> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("cib.xml");
    std::fs::write(&file, format!("{:#}", edit_example(&format!("{edits} | {SERVICE}")))).unwrap();
    let before = survived_losses(&file)?;

    let commands = fill_placeholders(run_check(read(&file), None).plan.commands.for_tool(tool));
    for command in &commands {
        shell(&command.replacen("pcs ", "pcs -f \"$CIB_file\" ", 1), &file)?;
    }

    let report = run_check(read(&file), None);
    if report.verdict != CheckVerdict::Passed {
        return Err(format!("the plan leaves {}\n{report}", kinds(&report)));
    }
    let after = survived_losses(&file)?;
    if !after.is_superset(&before) {
        return Err(format!("the service survived the loss of {before:?}, and now only that of {after:?}"));
    }
    Ok((commands.len(), before.len()))
}

fn main() {
    let wanted = std::env::args().nth(1).unwrap_or_default();
    let mut mistakes =
        Vec::from_iter(MISTAKES.iter().map(|(edits, _)| (*edits).to_owned()).chain(seeded_pairs(20)));
    mistakes.retain(|edits| edits.contains(&wanted));

    let mut errors = Vec::new();
    for tool in [ClusterTool::Pcs, ClusterTool::Crmsh] {
        let (mut repaired, mut commands, mut losses) = (0, 0, 0);
        for edits in &mistakes {
            match repair(edits, tool) {
                Ok(counts) => {
                    (repaired, commands, losses) = (repaired + 1, commands + counts.0, losses + counts.1)
                }
                Err(error) => errors.push(format!("{tool:?}: {edits}\n{error}")),
            }
        }
        let all = mistakes.len();
        println!(
            "{tool:?}: {repaired} of {all} plans work. They have {commands} commands, and keep {losses} recoveries."
        );
    }
    assert!(errors.is_empty() && !mistakes.is_empty(), "{}", errors.join("\n\n"));
}
