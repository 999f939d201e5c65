//! `fencelab reproduce FINDINGS [ID]`: turns a finding into one Python file for somebody without fencelab.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

use anyhow::{Context, bail, ensure};
use clap::Args;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::output;
use fencelab_common::output::OutputArgs;
use fencelab_common::terminal::harmless;
use fencelab_corpus::CorpusArgs;
use fencelab_devices::DeviceSpec;
use fencelab_exec::checkout::Checkout;
use fencelab_exec::interpreter::python_command;
use fencelab_exec::programs::find_program;
use fencelab_suites::{AgentVariables, Finding, SubjectKind};

use crate::report::finding_choice;

/// Options of `reproduce`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  fencelab reproduce fencelab-findings 64ea988f -o bug.py   # after a run of `test` or `hunt`
  fencelab reproduce report.json 64ea -o bug.py             # from a JSON report
  python3 bug.py ./fence_mine                               # 1: the bug is there; 0: it is fixed

This command runs the agent that the finding names, so use it only with reports that you trust.

It exits with 8 if it cannot write a file that shows the finding.")]
pub struct ReproduceArgs {
    /// A JSON report of `test` or `hunt`, or a folder of saved findings such as fencelab-findings.
    #[arg(value_name = "FINDINGS")]
    source: PathBuf,
    /// The id of the finding, or its first characters. You can omit the id if there is only one finding.
    id: Option<String>,
    #[command(flatten)]
    output: OutputArgs,
    /// A version of the agent in which the bug is fixed. The file then also answers that version's requests, and must pass with it.
    #[arg(long, value_name = "AGENT")]
    fixed: Option<PathBuf>,
    /// Skip the trial run that checks whether the file shows the finding.
    #[arg(long)]
    no_check: bool,
    #[command(flatten)]
    corpus: CorpusArgs,
}

pub fn run(args: &ReproduceArgs) -> Result<ExitKind, VerbError> {
    args.output.check()?;
    let findings = finding_choice::load(&args.source)?;
    let finding =
        finding_choice::choose(&findings, args.id.as_deref().unwrap_or_default(), args.source.display())?;
    let refuse = |reason: anyhow::Error| {
        let Finding { id, replay, .. } = finding;
        let words = format!(
            "finding {id} has no reproducer: {reason:#}. To repeat the finding with fencelab, run: \
                     {replay}"
        );
        VerbError::new(ExitKind::Untested, harmless(&words))
    };
    if finding.is_static() {
        return Err(refuse(anyhow::anyhow!(
            "it was found in the agent's source or metadata, without a device"
        )));
    }
    if finding.subject_kind() == SubjectKind::Command {
        return Err(refuse(anyhow::anyhow!("`reproduce` cannot write a file for your own command")));
    }

    let spec = find_device(finding, &args.corpus)?;
    let fixed = args.fixed.as_deref().map(find_fixed).transpose()?;
    let reproducer = fencelab_reproduce::build(finding, &spec, fixed.as_deref()).map_err(refuse)?;
    if !args.no_check {
        check(&find_python(&finding.agent), &reproducer.text, fixed.as_deref()).map_err(refuse)?;
    }
    if !reproducer.has_further_runs {
        eprintln!(
            "warning: {} could not be run on the healthy device, so the file can answer only the requests \
             that the agent sent in this finding",
            harmless(&finding.agent)
        );
    }
    match &args.output.output {
        Some(path) => output::to_file(path, reproducer.text.as_bytes())?,
        None => output::to_stdout(reproducer.text.as_bytes())?,
    }
    Ok(ExitKind::Success)
}

/// Finds the device as the command of the finding names it. Its id alone may be that of another device.
fn find_device(finding: &Finding, given: &CorpusArgs) -> Result<Arc<DeviceSpec>, VerbError> {
    let name = finding.replay.device().unwrap_or(&finding.device);
    let recorded = finding.replay.option("--corpus").map(PathBuf::from);

    // With `--corpus`, the user says where a device is that has moved.
    let is_given = given.corpus.as_ref().is_some_and(|folder| folder.join(&finding.device).is_dir());
    if is_given && !Path::new(name).is_dir() {
        return given.device(&finding.device);
    }
    CorpusArgs { corpus: recorded.or_else(|| given.corpus.clone()) }.device(name)
}

fn find_fixed(agent: &Path) -> Result<PathBuf, VerbError> {
    std::path::absolute(agent).ok().filter(|path| path.is_file() || Checkout::is_needed_for(path)).ok_or_else(
        || {
            let words =
                format!("--fixed: {} is not a file; give the path of the fixed agent", agent.display());
            VerbError::new(ExitKind::Input, harmless(&words))
        },
    )
}

/// Returns the command for `python3`, or else for the agent's own Python, which is the only one on RHEL 8.
fn find_python(agent: &str) -> Vec<String> {
    if find_program("python3").is_none()
        && let Some(command) = python_command(Path::new(agent), &AgentVariables::default())
    {
        return command;
    }
    vec!["python3".to_owned()]
}

/// What a reproducer has found. Its exit code and the capitalised start of its last line must agree on that.
#[derive(Clone, Copy, PartialEq)]
enum FileVerdict {
    Bug,
    Pass,
    CannotTell,
    /// Python ended without a verdict, for example with a syntax error.
    Missing,
}

/// Runs a reproducer. A file that passes although the bug is there would mislead its reader, so it is not written.
fn check(python: &[String], text: &str, fixed: Option<&Path>) -> anyhow::Result<()> {
    const HINT: &str = "To write the file anyway, add --no-check";
    let folder = tempfile::tempdir().context("cannot create a temporary folder")?;
    let path = folder.path().join("reproducer.py");
    output::to_file(&path, text.as_bytes()).map_err(|error| error.error)?;

    let (verdict, line) = run_file(python, &path, None)?;
    match verdict {
        FileVerdict::Bug => {}
        FileVerdict::Pass => bail!(
            "the file does not show the bug ({line}). Either the agent has changed, or the file cannot emulate \
             this fault. {HINT}"
        ),
        FileVerdict::CannotTell => bail!("the file reached no verdict on this machine ({line}). {HINT}"),
        FileVerdict::Missing => bail!(
            "{} cannot run the file ({line}). The file needs a complete Python 3.6 or later. {HINT}",
            python.join(" ")
        ),
    }

    if fixed.is_some() {
        let (verdict, line) = run_file(python, &path, fixed)?;
        ensure!(verdict == FileVerdict::Pass, "the file does not pass with the fixed agent ({line}). {HINT}");
    }
    Ok(())
}

/// Returns the verdict and the last line of a reproducer.
fn run_file(python: &[String], path: &Path, agent: Option<&Path>) -> anyhow::Result<(FileVerdict, String)> {
    let (program, flags) = python.split_first().context("there is no Python")?;
    let result = Command::new(program).args(flags).arg(path).args(agent).stdin(Stdio::null()).output();
    let result = result.context("cannot start python3 to check the file (--no-check skips the check)")?;
    let printed =
        String::from_utf8_lossy(if result.stdout.is_empty() { &result.stderr } else { &result.stdout });
    let line = printed.lines().last().unwrap_or_default();

    let verdict = match (result.status.code(), line.split_once(": ")) {
        (Some(0), Some(("PASS", _))) => FileVerdict::Pass,
        (Some(1), Some(("BUG", _))) => FileVerdict::Bug,
        (Some(2), Some(("CANNOT TELL", _))) => FileVerdict::CannotTell,
        _ => FileVerdict::Missing,
    };
    Ok((verdict, line.to_owned()))
}
