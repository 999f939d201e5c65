//! `fencelab new`: records a real device with its agent, learns a draft of it, and tests the agent there.
//!
//! It runs the verbs `record`, `learn` and `test` as processes. Only `session` lets real power move.

mod agent;
mod args;
mod certificate;
mod draft;
mod folder;
mod listing;
mod login;
mod masking;
mod plan;
mod plug_places;
mod recorder;
mod requests;
mod route;
mod scripts;
mod session;
mod test_options;
mod watch;

use std::convert::Infallible;
use std::io::{IsTerminal, Read};

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::terminal::harmless_lines;
use fencelab_exec::sandbox::agents;
use fencelab_transcript::call::CallTemplate;

use self::agent::RealAgent;
pub use self::args::NewArgs;
use self::folder::{DraftFolder, Notes};
use self::plan::RecordingPlan;
use self::recorder::Recorder;
use crate::questions::Questions;
use crate::report_target;

/// The most bytes of options on standard input.
const INPUT_LIMIT: u64 = 1 << 16;

pub fn run(args: &NewArgs) -> Result<ExitKind, VerbError> {
    let mut folder = None;
    let Err(failure) = record_and_test(args, &mut folder);

    // Whatever has ended the command, a plug that is not restored matters more.
    let notes = folder.map(|folder| folder.notes).or_else(|| Notes::of_earlier_call(args));
    let Some(warning) = notes.and_then(|notes| notes.describe_unrestored()) else { return Err(failure) };
    Err(VerbError::new(ExitKind::Refused, format!("{:#}\n{warning}", failure.error)))
}

/// Ends as the test, and so returns only after a failure. `opened` gets the folder as soon as it has been read.
fn record_and_test(args: &NewArgs, opened: &mut Option<DraftFolder>) -> Result<Infallible, VerbError> {
    let input = piped_options(&args.command)?;
    report_target::check_reports_against(&args.test.words, &input)?;
    let mut questions = Questions::open(!input.is_empty());
    // Ctrl-C at a question ends this process at once.
    if questions.has_terminal()
        && let Some(warning) = Notes::of_earlier_call(args).and_then(|notes| notes.describe_unrestored())
    {
        eprintln!("{}\n", harmless_lines(&warning));
    }

    agree_to_network(args, &mut questions)?;
    let agent = RealAgent::new(args, &input, &mut questions)?;
    let folder = opened.insert(DraftFolder::open(args, &agent)?);

    let mut plan = RecordingPlan::new(args, &agent, folder)?;
    if plan.is_empty(folder) {
        eprintln!("{} already has all recordings, so the device is not contacted.", folder.path.display());
    } else {
        plan.agree(args, &agent, folder, &mut questions)?;
        let routes = route::candidates(args, &agent, &mut questions)?;
        session::record(&Recorder::new(args, &agent)?, routes, &plan, folder, &mut questions)?;
    }

    draft::learn(args, &agent, folder)?;
    Err(draft::become_test(args, &agent, folder))
}

/// Fails unless the agent is isolated, or the user agrees. Even when it is asked for its metadata, a script may act on
/// built-in defaults.
fn agree_to_network(args: &NewArgs, questions: &mut Questions) -> Result<(), VerbError> {
    args.test.network.apply();
    agents::sandbox()
        .map_err(|error| VerbError::new(ExitKind::Refused, format!("the agent was not started: {error}")))?;

    let question = "The agent will be started with access to this machine's network, and may switch any device that it knows. \
                    Is that safe?";
    if !args.test.network.host_network || args.yes || questions.confirm(question, "--yes")? {
        return Ok(());
    }
    Err(VerbError::new(ExitKind::Refused, "the agent was not started"))
}

/// Reads standard input if the agent has no arguments, as the agent itself would.
fn piped_options(command: &[String]) -> Result<String, VerbError> {
    let has_arguments = CallTemplate::agent_position(command).is_none_or(|at| at + 1 < command.len());
    if has_arguments || std::io::stdin().is_terminal() {
        return Ok(String::new());
    }

    let mut input = Vec::new();
    let mut stdin = std::io::stdin().take(INPUT_LIMIT);
    stdin.read_to_end(&mut input).or_exit(ExitKind::Input)?;
    if stdin.limit() == 0 {
        return Err(VerbError::new(
            ExitKind::Input,
            "standard input is too long for the options of an agent",
        ));
    }
    if let Some(line) = fencelab_base::encoding::find_invalid_line(&input) {
        let message = format!("standard input:{line}: {}", fencelab_base::encoding::INVALID_BYTE);
        return Err(VerbError::new(ExitKind::Input, message));
    }
    // Joined files may have a byte order mark before any option, which would hide it from all checks.
    Ok(fencelab_base::encoding::decode_with_unix_lines(&input).replace('\u{feff}', ""))
}
