//! `fencelab test RECORDING -- COMMAND`: makes the plan that tests a user's own command on a device like the recorded one.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::Args;
use fencelab_devices::{DeviceSpec, Power};
use fencelab_exec::programs::find_program;
use fencelab_exec::testability::refuse_confined;
use fencelab_learn::{NamedTranscript, PowerTraffic};
use fencelab_suites::{Action, CommandPromise, HealthyRun, Plan, Suite, TestedCommand, shell_quote};
use fencelab_transcript::actions::{ActionKind, MarkedAction, MarkedPower};

use super::TestArgs;
use super::drafts::RecordedDevices;
use crate::credentials::arguments;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::terminal::{harmless, print_notice};
use crate::verb::replay::{self, CommandArgs};
use crate::{scratch, wire_marks};

/// A command that needs this long for one run gets an estimate of the whole time.
const SLOW_RUN: Duration = Duration::from_secs(2);
/// The least and the most time of a test, in healthy runs. About 150 cases start the command, and a fault makes it poll longer.
const USUAL_RUNS: [u32; 2] = [150, 450];

/// The options for a user's own command.
#[derive(Args, Debug)]
#[command(next_help_heading = "Options for a recorded command")]
pub(crate) struct RecordedCommandArgs {
    /// A file with the login that the command uses, as for `record`. It is needed only if fencelab does not find the login.
    #[arg(long, value_name = "FILE", requires = "command")]
    credentials: Option<PathBuf>,
    /// A script or playbook to test in place of an agent. Name its recording, or a folder of recordings, in place of a device.
    ///
    /// The command runs unchanged, some hundred times, in the same sandbox as in a replay. Its changes to files are discarded.
    #[arg(
        last = true,
        value_name = "COMMAND",
        conflicts_with_all = [
            "agent", "device", "suite", "plug", "impostor", "by_name", "argv", "service", "call", "login", "option", "env",
            "changed", "against", "install_modules", "journal", "lab",
        ]
    )]
    pub(super) command: Vec<String>,
}

/// What the recorded command has done.
struct RecordedGoal {
    action: Action,
    /// The power from which the action has work to do.
    start: Power,
    /// The plug, if the recording names one.
    plug: Option<String>,
    promise: CommandPromise,
    /// Whether the command has read the old state after its power command, and has not waited for the new one.
    has_ignored_old_state: bool,
    traffic: PowerTraffic,
}

/// Turns a plan into that for the command.
pub(super) fn fill(plan: &mut Plan, args: &TestArgs) -> Result<(), VerbError> {
    let RecordedCommandArgs { credentials, command: words } = &args.recorded;
    let [path] = args.devices.as_slice() else {
        let words =
            "name one recording or one folder before `--`, as in `fencelab test off.jsonl -- ./power.sh off`";
        return Err(VerbError::new(ExitKind::Usage, words));
    };
    refuse_confined(words).map_err(|why| VerbError::new(ExitKind::Refused, why))?;
    let folder = scratch::program_folder_until_exit().or_exit(ExitKind::System)?;

    let command_args = CommandArgs::for_test(words, credentials.as_deref(), &args.search.given.network);
    let chosen = replay::choose_for_test(Path::new(path), command_args, plan.action.take())?;
    let goal = RecordedGoal::read(&chosen.recording, &chosen.all, path)?;
    let mut devices = RecordedDevices::new(
        &folder,
        &chosen.recording,
        chosen.all,
        goal.promise,
        goal.traffic.devices.clone(),
    );
    let mut command = TestedCommand::new(chosen.client.clone(), chosen.recording.transcript.clone());

    let mut first_failure = None;
    let (spec, plug, took) = loop {
        let Some(spec) = devices.next() else {
            return Err(first_failure.unwrap_or_else(|| devices.explain_lack(path, words)));
        };
        let begun = Instant::now();
        let run = command.try_on(&spec, goal.start, &plan.stop).map_err(|why| chosen.client.failure(&why))?;
        check_other_hosts(&run)?;
        match run.plug {
            Some(plug) if run.exit.is_success() => break (spec, plug, begun.elapsed()),
            _ => drop(first_failure.get_or_insert_with(|| explain_failure(&command, &run, path))),
        }
    };

    // If the command switches another plug than in its recording, the test must find that.
    let plug = goal.plug.clone().filter(|recorded| spec.plant.index(recorded).is_some()).unwrap_or(plug);

    arguments::show_command_as(command.shown_words());
    print_notice(goal.describe(&chosen.recording.name, &spec, &plug));
    if goal.has_ignored_old_state {
        print_notice(format!(
            "warning: in the recording, the command read the state \"{}\" after its power command, and still exited with 0. If the command is meant to wait, its check does not work",
            goal.start
        ));
    }
    if took >= SLOW_RUN && plan.faults.is_none() && plan.cases.is_none() {
        let [least, most] = USUAL_RUNS.map(|runs| (took * runs).as_secs() / 60);
        print_notice(format!(
            "one run of the command took {:.1} s, so the test may take {least} to {most} minutes. The most important cases run first, and `--cases 40` stops after them",
            took.as_secs_f64()
        ));
    }
    plan.paths.insert(spec.id.clone(), path.clone());
    plan.devices = vec![spec];
    plan.agents.clear();
    plan.subjects =
        vec![Arc::new(command.into_subject(&script_of(words), (goal.action, plug), goal.promise))];
    plan.suites = vec![Suite::Properties];
    plan.concurrency = 1;
    plan.again
        .extend(credentials.iter().flat_map(|file| ["--credentials".to_owned(), file.display().to_string()]));
    Ok(())
}

impl RecordedGoal {
    fn read(recording: &NamedTranscript, all: &[NamedTranscript], path: &str) -> Result<Self, VerbError> {
        let NamedTranscript { name, transcript } = recording;
        let marked = transcript.actions().first().map(|action| (action.kind(), action.exit()));
        let (action, goal) = match marked {
            Some((ActionKind::Switch(MarkedPower::Off), _)) => (Action::Off, Power::Off),
            Some((ActionKind::Switch(MarkedPower::On), _)) => (Action::On, Power::On),
            Some((ActionKind::Cycle, _)) => (Action::Reboot, Power::Off),
            _ => {
                let advice = wire_marks::advice(Path::new(path), false);
                let words = format!(
                    "{name} shows no off, on or reboot of one plug, so there is nothing to test. {advice}"
                );
                return Err(VerbError::new(ExitKind::Input, words));
            }
        };
        if let Some((_, Some(code @ 1..))) = marked {
            let words = format!(
                "the command in {name} failed with exit code {code}; the test needs a recording of a successful run"
            );
            return Err(VerbError::new(ExitKind::Input, words));
        }

        let traffic = PowerTraffic::read(transcript, &wire_marks::known_devices);
        let plug = transcript.actions().first().and_then(|action| action.plug()).map(str::to_owned);
        let has_worked_on_plug = |other: &&NamedTranscript| {
            let has_worked = |it: &MarkedAction<'_>| it.exit() == Some(0) || it.found_power().is_some();
            other.name != *name
                && other.transcript.actions().iter().all(|it| it.plug() == plug.as_deref() && has_worked(it))
        };
        let others =
            Vec::from_iter(all.iter().filter(has_worked_on_plug).map(|other| other.transcript.clone()));
        let has_waited = traffic.has_waited_for(goal, transcript, &others);
        let promise = if has_waited { CommandPromise::NewState } else { CommandPromise::Accepted };
        let start = goal.opposite();
        let has_ignored_old_state =
            !has_waited && action != Action::Reboot && traffic.has_waited_for(start, transcript, &others);
        Ok(Self { action, start, plug, promise, has_ignored_old_state, traffic })
    }

    fn describe(&self, name: &str, spec: &DeviceSpec, plug: &str) -> String {
        let target =
            if spec.plant.plugs.len() > 1 { format!("plug {plug}") } else { "the server".to_owned() };
        let action = match self.action {
            Action::Reboot => format!("restarts {target}"),
            action => format!("switches {target} {action}"),
        };
        let promise = match self.promise {
            CommandPromise::NewState => format!("waits for the state \"{}\"", self.start.opposite()),
            CommandPromise::Accepted => "does not wait for the result".to_owned(),
        };
        harmless(&format!("in {name}, the command {action} and {promise}")).to_string()
    }
}

fn check_other_hosts(run: &HealthyRun) -> Result<(), VerbError> {
    // No case could be judged, because each would meet the same blocked write.
    if !run.output.blocked.changes.is_empty() {
        let words = format!("the command was not tested: {}", run.output.blocked.describe_paths().join("; "));
        return Err(VerbError::new(ExitKind::Untested, words));
    }
    let Some(hosts) = run.output.blocked.host_list() else { return Ok(()) };
    let words = format!(
        "the command was not tested, because it also tries to reach {hosts}. If that is a second device, test each device separately. If it is a service such as a vault, add --host-network"
    );
    Err(VerbError::new(ExitKind::Untested, words))
}

/// Either the command or the emulated device is at fault, and only a replay can tell which.
fn explain_failure(command: &TestedCommand, run: &HealthyRun, path: &str) -> VerbError {
    let what = match &run.plug {
        Some(_) => format!("it failed ({})", run.exit),
        None => format!("the device got no power command from it ({})", run.exit),
    };
    let output = String::from_utf8_lossy(&run.output.stderr);
    let last_line = output.lines().rfind(|line| !line.trim().is_empty());
    let quote = last_line
        .map(|line| format!(" Its last message was: {}", harmless(&command.mask(line))))
        .unwrap_or_default();
    let blocked = run.output.blocked.describe_paths();
    if !blocked.is_empty() {
        let words = format!(
            "the command was not tested, because {what} on a healthy device: {}.{quote}",
            blocked.join("; ")
        );
        return VerbError::new(ExitKind::Untested, words);
    }
    let words = format!(
        "the command was not tested, because it does not work on a healthy device like the recorded one: {what}. \
         `fencelab replay {} -- COMMAND` shows whether the command has changed. If its login is refused, add \
         --credentials FILE. If it needs a Unix socket, add --allow-socket PATH.{quote}",
        shell_quote(path)
    );
    VerbError::new(ExitKind::Untested, words)
}

/// Returns the name of the command in reports. That is the script of `bash SCRIPT`, and otherwise the first word.
fn script_of(words: &[String]) -> String {
    match words {
        [shell, script, ..] if shell.rsplit('/').next() == Some("bash") && Path::new(script).is_file() => {
            script.clone()
        }
        [program, ..] if program.contains('/') => program.clone(),
        [program, ..] => find_program(program).map_or(program.clone(), |path| path.display().to_string()),
        [] => String::new(),
    }
}
