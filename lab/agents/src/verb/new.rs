//! `fencelab new`: records a real device with its agent, learns a draft of it, and tests the agent there.
//!
//! [`fencelab_new`] decides what is switched, and restores it. These modules hold the options, the questions and the messages,
//! and call the verbs `record`, `learn` and `test`.

mod args;
mod certificate;
mod consent;
mod draft;
mod failure;
mod first_call;
mod login;
mod masking;
mod recorder;
mod route;
mod scripts;
mod terminal;
mod test_options;

use std::convert::Infallible;
use std::io::{IsTerminal, Read};
use std::path::Path;

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::terminal::{harmless_lines, print_notice};
use fencelab_exec::sandbox::agents;
use fencelab_new::agent::RealAgent;
use fencelab_new::folder::{DraftFolder, Notes};
use fencelab_new::options::RecordingOptions;
use fencelab_new::plan::RecordingPlan;
use fencelab_new::session::{self, SessionTask};
use fencelab_transcript::call::CallTemplate;

pub use self::args::NewArgs;
use self::failure::verb_error;
use self::login::Login;
use self::recorder::{Recorder, RoutedRecorder};
use self::route::Route;
use self::terminal::SessionTerminal;
use crate::questions::Questions;
use crate::report_target;

/// The most bytes of options on standard input.
const INPUT_LIMIT: u64 = 1 << 16;

pub fn run(args: &NewArgs) -> Result<ExitKind, VerbError> {
    let options = args.recording_options();
    let mut folder = None;
    let Err(failure) = record_and_test(args, &options, &mut folder);

    // Whatever has ended the command, a plug that is not restored matters more.
    let notes = folder.map(|folder| folder.notes).or_else(|| Notes::of_earlier_call(&options));
    let Some(warning) = notes.and_then(|notes| notes.describe_unrestored()) else { return Err(failure) };
    Err(VerbError::new(ExitKind::Refused, format!("{:#}\n{warning}", failure.error)))
}

/// Ends as the test, and so returns only after a failure. `opened` gets the folder as soon as it has been read.
fn record_and_test(
    args: &NewArgs,
    options: &RecordingOptions,
    opened: &mut Option<DraftFolder>,
) -> Result<Infallible, VerbError> {
    let input = piped_options(&args.command)?;
    report_target::check_reports_against(&args.test.words, &input)?;
    let mut questions = Questions::open(!input.is_empty());
    // Ctrl-C at a question ends this process at once.
    if questions.has_terminal()
        && let Some(warning) = Notes::of_earlier_call(options).and_then(|notes| notes.describe_unrestored())
    {
        eprintln!("{}\n", harmless_lines(&warning));
    }

    agree_to_network(args, &mut questions)?;
    let can_agree = args.yes || questions.has_terminal();
    let mut agent = RealAgent::new(options, &input, can_agree).map_err(verb_error)?;
    let login = Login::take_from(&mut agent, args, &mut questions)?;
    let folder = opened.insert(DraftFolder::open(options, &agent, parse_notes).map_err(verb_error)?);

    let mut plan = RecordingPlan::new(options, &agent, folder).map_err(verb_error)?;
    if plan.is_empty(folder) {
        eprintln!("{} already has all recordings, so the device is not contacted.", folder.path.display());
    } else {
        consent::agree(&mut plan, args, &agent, folder, &mut questions)?;
        let routes = route::candidates(args, &agent, &mut questions)?;
        let task = SessionTask { agent: &agent, options, plan: &plan };
        record(&Recorder::new(args, &agent, &login)?, task, &routes, folder, &mut questions)?;
    }

    draft::learn(args, &agent, folder)?;
    Err(draft::become_test(args, &agent, folder))
}

fn parse_notes(file: &Path, bytes: &[u8]) -> Result<Notes, fencelab_new::Error> {
    fencelab_common::input::json(file.display(), bytes, "give another folder with -o")
        .map_err(|error| fencelab_new::Error::Input(error.to_string()))
}

/// Finds the route to the device, and runs the session over it.
fn record(
    recorder: &Recorder<'_>,
    task: SessionTask<'_>,
    routes: &[Route],
    folder: &mut DraftFolder,
    questions: &mut Questions,
) -> Result<(), VerbError> {
    folder.reserve().map_err(verb_error)?;
    // The replays of this session repeat the call that the user has just given.
    fencelab_suites::trust_stored_calls();
    let needs_sandbox = |route: &Route| !route.call.holds("{port}") && !route.call.holds("{path}");
    if task.options.has_host_network && !task.options.records_programs && routes.iter().all(needs_sandbox) {
        print_notice(
            "warning: --host-network has no effect. The agent has no option for a port, so fencelab records it in a sandbox",
        );
    }

    let must_restore = !folder.notes.unrestored.is_empty();
    let (route, first_status) =
        first_call::find_route(recorder, task.options, routes, task.plan, must_restore)?;
    eprintln!("Recording {} over {}:", route.device, route.link_name());
    let mut terminal = SessionTerminal::new(recorder, task.plan, first_status.as_ref(), questions);
    session::record(task, first_status.as_ref(), folder, &RoutedRecorder { recorder, route }, &mut terminal)
        .map_err(verb_error)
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
    if let Some(reason) = fencelab_base::input::packed_file_error(&input) {
        return Err(VerbError::new(ExitKind::Input, format!("cannot read standard input: {reason}")));
    }
    if let Some(line) = fencelab_base::encoding::find_invalid_line(&input) {
        let message = format!("standard input:{line}: {}", fencelab_base::encoding::INVALID_BYTE);
        return Err(VerbError::new(ExitKind::Input, message));
    }
    // Joined files may have a byte order mark before any option, which would hide it from all checks.
    Ok(fencelab_base::encoding::decode_with_unix_lines(&input).replace('\u{feff}', ""))
}
