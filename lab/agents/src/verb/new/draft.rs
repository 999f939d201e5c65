//! Runs `learn` and `test` on the folder. Neither contacts the real device.

use std::collections::BTreeSet;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_devices::DeviceSpec;
use fencelab_new::agent::RealAgent;
use fencelab_new::folder::DraftFolder;
use fencelab_suites::TRUST_VARIABLE;
use fencelab_suites::model::stored_call;
use fencelab_suites::{Action, shell_quote};
use fencelab_transcript::values::open_questions;

use super::args::NewArgs;
use super::failure::verb_error;
use crate::transcript_file;
use crate::unknown_values::print_questions;

/// Learns the draft, unless the user has edited it and nothing new was recorded.
pub(super) fn learn(args: &NewArgs, agent: &RealAgent, folder: &mut DraftFolder) -> Result<(), VerbError> {
    let description = folder.description();
    if folder.is_edited() {
        if !folder.notes.is_stale {
            eprintln!("You have edited {}, so fencelab keeps that file.", description.display());
            return Ok(());
        }
        let copy = unused_name(&description);
        std::fs::rename(&description, &copy).or_exit(ExitKind::System)?;
        eprintln!("fencelab learns the draft again, and has saved your edited draft as {}.", copy.display());
    }

    // Only the recorded agent can prove a replay, and the user may have changed it since.
    let leaves_out =
        || DeviceSpec::load(folder.path.as_path()).is_ok_and(|spec| !spec.provenance.left_out.is_empty());
    if !folder.notes.is_stale && leaves_out() {
        return Ok(());
    }

    check_answers(folder)?;
    eprintln!("\nLearning the draft:");
    // Only a new process hides the sockets that the real calls have left, such as a shared SSH connection to the device.
    let mut learn = Command::new(std::env::current_exe().or_exit(ExitKind::System)?);
    learn.args(["learn", "--force", "-o"]).arg(&folder.path).args(folder.recordings().map_err(verb_error)?);
    learn.arg("--parent").arg(std::process::id().to_string());
    learn.arg("--agent").arg(&agent.program).envs(args.test.variables());
    // The stored call is the one that the user has just given.
    learn.env(TRUST_VARIABLE, "1");
    learn.args(args.test.variables().iter().map(|(name, _)| format!("--keep-variable={name}")));
    learn.args(args.test.network.words()).args(args.test.words.iter().filter(|word| *word == "--verbose"));
    if !folder.notes.surplus.is_empty() {
        learn.arg("--may-switch-others");
    }
    let status = learn.stdin(Stdio::null()).status().or_exit(ExitKind::System)?;
    folder.note_learnt().map_err(verb_error)?;
    if status.success() {
        return Ok(());
    }

    // The draft has only the recorded plugs, so it cannot answer a request for another.
    if let Some(warning) = folder.notes.surplus.values().next() {
        let words = format!(
            "ANOTHER PLUG MAY BE OFF NOW, and no draft fits the recordings. {warning}\n\
             If another plug has changed state, restore that plug yourself, and fix the agent. Otherwise follow the advice above."
        );
        return Err(VerbError::new(ExitKind::Findings, words));
    }
    if !agent.has(Action::Status) {
        eprintln!(
            "The agent never reads the power state, so its `off` may have switched nothing, or ANOTHER PLUG. Check all plugs, and read the agent's requests with `fencelab show`."
        );
    }
    if !agent.call.holds_password() {
        eprintln!(
            "The agent was given no password. If a password or a community is built into the agent, the emulated device \
             does not know it. In that case, make the agent read it from an option, and repeat this command with --force."
        );
    }
    let words = format!(
        "the agent was not tested, because it does not work on any device learned from its recordings. The recordings are in {folder}, and \
         `fencelab replay {folder}` checks a changed agent against them. Once you have fixed the problems above, \
         repeat this command",
        folder = folder.path.display()
    );
    Err(VerbError::new(ExitKind::Untested, words))
}

/// Fails if a recording has a mask without an answer, because no draft could tell a right request from a wrong one there.
fn check_answers(folder: &DraftFolder) -> Result<(), VerbError> {
    let mut questions = Vec::new();
    for file in folder.recordings().map_err(verb_error)? {
        questions.extend(open_questions(&transcript_file::read(&file)?.events));
    }
    questions.sort_by_key(|question| question.number);
    questions.dedup_by_key(|question| question.number);
    if questions.is_empty() {
        return Ok(());
    }
    let folder = folder.path.display().to_string();
    print_questions(&folder, &format!("{}/*.jsonl", shell_quote(&folder)), &questions);
    let words = "the agent was not tested yet. Answer for each masked value, and repeat this command. It will not record again";
    Err(VerbError::new(ExitKind::Untested, words))
}

fn unused_name(description: &Path) -> PathBuf {
    let mut names = (1_u32..).map(|number| description.with_extension(format!("toml.{number}")));
    names.find(|name| !name.exists()).unwrap_or_default()
}

/// Replaces this process by the test, so that no report or list of processes has our arguments with their
/// password. It returns only if that fails.
pub(super) fn become_test(args: &NewArgs, agent: &RealAgent, folder: &DraftFolder) -> VerbError {
    let mut words = vec!["test".to_owned(), as_path(&agent.program), as_path(&folder.path)];
    words.extend(args.test.network.words());
    if std::env::var_os("PYTHONPATH").is_some() {
        words.push("--env=PYTHONPATH".to_owned());
    }

    // The value of a variable may be a secret.
    let mut names =
        BTreeSet::from_iter(args.test.variables().into_iter().map(|(name, _)| format!("--env={name}")));
    names.retain(|word| !words.contains(word));
    let shown = Vec::from_iter(words.iter().chain(&names).map(|word| shell_quote(word))).join(" ");
    let trust = if needs_trust(agent, folder) { format!("{TRUST_VARIABLE}=1 ") } else { String::new() };
    eprintln!("\nTo test again, or in CI:  {trust}fencelab {shown}");
    eprintln!(
        "To share the device:      {trust}fencelab contribute {}/*.jsonl --agent {}",
        shell_quote(&as_path(&folder.path)),
        shell_quote(&as_path(&agent.program))
    );
    eprintln!(
        "The recordings and the draft are in {}. The test saves its findings in {}.\n",
        folder.path.display(),
        args.test.findings_folder()
    );

    let error = match std::env::current_exe() {
        Ok(program) => {
            Command::new(program).args(words).args(&args.test.words).env(TRUST_VARIABLE, "1").exec()
        }
        Err(error) => error,
    };
    VerbError::new(ExitKind::System, format!("cannot start the test: {error}"))
}

/// Returns whether a later command would restrict the agent, because it cannot know that the stored call is the user's own.
fn needs_trust(agent: &RealAgent, folder: &DraftFolder) -> bool {
    let call = DeviceSpec::load(folder.path.as_path()).ok().and_then(|spec| spec.provenance.call.clone());
    call.is_some_and(|call| {
        !stored_call::review(&call, &agent.metadata.clone().unwrap_or_default()).is_empty()
    })
}

/// Spells a path so that it is not taken for the name of an installed agent or of a device of the corpus.
fn as_path(path: &Path) -> String {
    Path::new(".").join(path.strip_prefix(".").unwrap_or(path)).display().to_string()
}
