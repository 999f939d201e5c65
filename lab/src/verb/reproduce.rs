//! `fencelab reproduce FINDINGS [ID]`: turns a finding into one Python file for somebody without fencelab.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

use anyhow::{Context, ensure};
use clap::Args;
use fencelab_base::shell::split_words;
use fencelab_devices::DeviceSpec;
use fencelab_exec::checkout::Checkout;
use fencelab_exec::interpreter::python_command;
use fencelab_exec::programs::find_program;
use fencelab_suites::{AgentVariables, Finding};

use crate::corpus::CorpusArgs;
use crate::exit::{ExitKind, VerbError};
use crate::output::{self, OutputArgs};
use crate::report::finding_choice;
use crate::reproducer;
use crate::terminal::harmless;

/// Options of `reproduce`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  fencelab reproduce fencelab-findings 64ea988f -o bug.py   # after a run of `test` or `hunt`
  fencelab reproduce report.json 64ea -o bug.py             # from a JSON report
  python3 bug.py ./fence_mine                               # 1: the bug is there; 0: it is fixed

This verb runs the agent that the finding names, so give it only reports that you trust.

The exit code is 8 if the finding cannot be turned into a file that shows it.")]
pub(crate) struct ReproduceArgs {
    /// A JSON report of `test` or `hunt`, or the folder in which they have saved their findings.
    #[arg(value_name = "FINDINGS")]
    source: PathBuf,
    /// The id of the finding, or its beginning. It may be left out if there is only one.
    id: Option<String>,
    #[command(flatten)]
    output: OutputArgs,
    /// An agent in which the bug is fixed. The file learns its further requests, and must pass with it.
    #[arg(long, value_name = "AGENT")]
    fixed: Option<PathBuf>,
    /// Do not run the file once to check that it shows the finding.
    #[arg(long)]
    no_check: bool,
    #[command(flatten)]
    corpus: CorpusArgs,
}

pub(crate) fn run(args: &ReproduceArgs) -> Result<ExitKind, VerbError> {
    args.output.check()?;
    let findings = finding_choice::load(&args.source)?;
    let finding =
        finding_choice::choose(&findings, args.id.as_deref().unwrap_or_default(), args.source.display())?;
    let refuse = |reason: anyhow::Error| {
        let Finding { id, replay, .. } = finding;
        let words =
            format!("finding {id} has no reproducer: {reason:#}; with fencelab, this shows it: {replay}");
        VerbError::new(ExitKind::Untested, harmless(&words))
    };
    if finding.is_static() {
        return Err(refuse(anyhow::anyhow!("it was found without a device")));
    }

    let spec = find_device(finding, &args.corpus)?;
    let fixed = args.fixed.as_deref().map(find_fixed).transpose()?;
    let reproducer = reproducer::build(finding, &spec, fixed.as_deref()).map_err(refuse)?;
    if !args.no_check {
        check(&find_python(&finding.agent), &reproducer.text, fixed.as_deref()).map_err(refuse)?;
    }
    if !reproducer.has_further_runs {
        eprintln!(
            "warning: {} could not be run on the healthy device, so the file knows only the requests of the finding",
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
    // The command is `fencelab test DEVICE …`.
    let words = split_words(&finding.replay).unwrap_or_default();
    let name = words.get(2).filter(|word| !word.starts_with('-')).unwrap_or(&finding.device);
    let recorded = words.iter().skip_while(|word| *word != "--corpus").nth(1).map(PathBuf::from);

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

/// Runs a reproducer. One that passes although the bug is there would mislead its reader, so it is not handed out.
fn check(python: &[String], text: &str, fixed: Option<&Path>) -> anyhow::Result<()> {
    const HINT: &str = "(--no-check writes the file all the same)";
    let folder = tempfile::tempdir().context("cannot make a temporary folder")?;
    let path = folder.path().join("reproducer.py");
    output::to_file(&path, text.as_bytes()).map_err(|error| error.error)?;
    let (code, verdict) = run_file(python, &path, None)?;
    let has_run = ["BUG: ", "PASS: ", "CANNOT TELL: "].iter().any(|start| verdict.starts_with(start))
        && !verdict.starts_with("CANNOT TELL: this file cannot run");
    ensure!(
        has_run,
        "{} cannot run the file ({verdict}); it needs a complete Python 3.6 or later {HINT}",
        python.join(" ")
    );
    ensure!(
        !verdict.contains("Give the path of the agent"),
        "its agent cannot be run here ({verdict}) {HINT}"
    );
    ensure!(
        code == Some(1) && verdict.starts_with("BUG: "),
        "the file does not show it ({verdict}), so the agent has changed, or a table cannot emulate this trouble {HINT}"
    );
    if fixed.is_some() {
        let (code, verdict) = run_file(python, &path, fixed)?;
        ensure!(code == Some(0), "the file does not pass with the fixed agent ({verdict}) {HINT}");
    }
    Ok(())
}

/// Returns the exit code and the last line of a reproducer.
fn run_file(python: &[String], path: &Path, agent: Option<&Path>) -> anyhow::Result<(Option<i32>, String)> {
    let (program, flags) = python.split_first().context("there is no Python")?;
    let result = Command::new(program).args(flags).arg(path).args(agent).stdin(Stdio::null()).output();
    let result =
        result.context("python3 cannot be run to check it (--no-check writes the file without that)")?;
    let printed =
        String::from_utf8_lossy(if result.stdout.is_empty() { &result.stderr } else { &result.stdout });
    Ok((result.status.code(), printed.lines().last().unwrap_or_default().to_owned()))
}
