//! `fencelab test DEVICE|RECORDING -- COMMAND`: makes the plan that tests a user's own command.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::scratch;
use fencelab_common::terminal::{harmless, print_notice};
use fencelab_common::wording::counted;
use fencelab_exec::programs::find_program;
use fencelab_exec::testability::refuse_confined;
use fencelab_suites::{CommandPromise, Plan, Suite, TestedCommand, TestedDevice};

use super::TestArgs;
use super::copies::{CopiedDevice, CopyRack};
use super::rack::{RecordedRack, WorkingCommand};
use crate::credentials::arguments;
use crate::network::{CommandOpenings, HOST_NETWORK};
use crate::verb::replay::{self, CommandArgs};

const NO_WAIT: &str = "--no-wait";
/// The number of jobs, and of devices with the same job, that the notice names.
const NAMED: usize = 4;
/// A command that needs this long for one run gets an estimate of the whole time.
const SLOW_RUN: Duration = Duration::from_secs(2);
/// The least and the most time of a test, in healthy runs. About 150 cases start the command, and a fault makes it poll longer.
const USUAL_RUNS: [u32; 2] = [150, 450];

/// The options for a user's own command.
#[derive(Args, Debug)]
#[command(next_help_heading = "Options for a script or another command")]
pub(crate) struct RecordedCommandArgs {
    /// A file with the login that the command uses, as for `record`. It is needed only if fencelab does not find the login.
    #[arg(long, value_name = "FILE", requires = "command")]
    credentials: Option<PathBuf>,
    /// Do not require the command to wait for the result. Its success then means only that each device has accepted each write.
    #[arg(long, requires = "command")]
    no_wait: bool,
    #[command(flatten)]
    openings: CommandOpenings,
    /// A script or playbook to test in place of an agent. Name one device, a recording, or a folder of recordings.
    ///
    /// With a device, the command meets a copy of it at each host that it contacts.
    /// The command runs unchanged, some hundred times, in the same sandbox as in a replay. Its changes to files are discarded.
    #[arg(
        last = true,
        value_name = "COMMAND",
        conflicts_with_all = [
            "agent", "suite", "plug", "impostor", "by_name", "argv", "service", "call", "login", "option", "env",
            "changed", "against", "install_modules", "journal", "lab",
        ]
    )]
    pub(super) command: Vec<String>,
}

/// Turns a plan into that for the command.
pub(super) fn fill(plan: &mut Plan, args: &TestArgs) -> Result<(), VerbError> {
    let RecordedCommandArgs { credentials, no_wait, openings, command: words } = &args.recorded;
    let ([path], [] | [_]) = (args.devices.as_slice(), args.device.as_slice()) else {
        let words = "name one recording or one folder before `--`, or one device, as in \
                     `fencelab test dell/idrac9 -- ./restart.sh`, and at most one --device";
        return Err(VerbError::new(ExitKind::Usage, words));
    };
    refuse_confined(words).map_err(|why| VerbError::new(ExitKind::Refused, why))?;
    let folder = scratch::program_folder_until_exit().or_exit(ExitKind::System)?;

    let built_in = CopiedDevice::find(path, &args.search.corpus)?;
    let mut network = args.search.given.network.clone();
    if built_in.is_some() && std::mem::take(&mut network.host_network) {
        print_notice(format!(
            "{HOST_NETWORK} has no effect without a recording, because any host may be a device; name each service \
             with --allow-host"
        ));
    }
    let command_args = CommandArgs::for_test(words, credentials.as_deref(), (&network, openings));
    let action = plan.action.take();
    let (recordings, copies) = match &built_in {
        Some(device) => CopyRack::new(device, command_args, &plan.stop)?.find_job()?,
        None => (replay::choose_for_test(Path::new(path), command_args, action)?, Vec::new()),
    };
    let only = args.device.first().map(String::as_str);
    let names = Vec::from_iter(recordings.iter().map(|it| it.name.as_str()));
    if let Some(name) = only.filter(|name| !names.contains(name)) {
        let words =
            format!("the job in {path} has no device `{name}`; give --device one of {}", names.join(", "));
        return Err(VerbError::new(ExitKind::Usage, words));
    }

    let promise = if *no_wait { CommandPromise::Accepted } else { CommandPromise::NewState };
    let rack = RecordedRack { recordings: &recordings, promise, path, words, has_copies: built_in.is_some() };
    let WorkingCommand { command, run, took } = if rack.has_copies {
        rack.try_on(copies, &plan.stop)?
    } else {
        rack.find_devices(&folder, &plan.stop)?
    };
    arguments::show_command_as(command.shown_words());
    describe_job(&command, path).iter().for_each(|line| print_notice(harmless(line)));
    if command.devices.iter().all(|device| device.writes.commands.is_empty()) {
        print_notice(
            "none of these writes is a known power command, so the writes are judged, but not the power",
        );
    }
    if took >= SLOW_RUN && plan.faults.is_none() && plan.cases.is_none() {
        let [least, most] = USUAL_RUNS.map(|runs| (took * runs).as_secs() / 60);
        print_notice(format!(
            "one run of the command took {:.1} s, so the test may take {least} to {most} processor minutes. The most important cases run first, and `--cases 40` stops after them",
            took.as_secs_f64()
        ));
    }

    let (subject, kinds) = command.into_subject(&script_of(words), run, only);
    plan.paths.extend(kinds.iter().map(|spec| (spec.id.clone(), path.clone())));
    plan.devices = kinds;
    plan.agents.clear();
    plan.subjects = vec![Arc::new(subject)];
    plan.suites = vec![Suite::Properties];
    // Runs share nothing, except for the services and files that these options open.
    if !network.words().is_empty() || !openings.words().is_empty() {
        plan.concurrency = 1;
    }
    plan.again
        .extend(credentials.iter().flat_map(|file| ["--credentials".to_owned(), file.display().to_string()]));
    plan.again.extend(openings.words());
    plan.again.extend(no_wait.then(|| NO_WAIT.to_owned()));
    Ok(())
}

/// Says what a success of the command must mean, with one line for the devices that have the same job.
fn describe_job(command: &TestedCommand, path: &str) -> Vec<String> {
    if let [device] = command.devices.as_slice()
        && !device.is_copy
    {
        return vec![format!("in {path}, the command {}", describe_writes(device))];
    }
    let mut groups: Vec<(String, Vec<&str>)> = Vec::new();
    for device in &command.devices {
        let writes = describe_writes(device);
        match groups.iter_mut().find(|(known, _)| *known == writes) {
            Some((_, names)) => names.push(&device.name),
            None => groups.push((writes, vec![&device.name])),
        }
    }

    let mut lines = Vec::from_iter(groups.iter().take(NAMED).map(|(writes, names)| {
        let place = if names.len() > NAMED { counted(names.len(), "device") } else { names.join(", ") };
        format!("on {place}, the command {writes}")
    }));
    lines.extend(
        (groups.len() > NAMED)
            .then(|| format!("{path} has {}", counted(groups.len() - NAMED, "further job"))),
    );
    lines
}

fn describe_writes(device: &TestedDevice) -> String {
    let job = &device.writes;
    let target = match job.plugs().as_slice() {
        _ if device.spec.plant.plugs.len() == 1 => "the server".to_owned(),
        [plug] => format!("plug {plug}"),
        plugs => format!("plugs {}", plugs.join(", ")),
    };
    let mut parts = Vec::from_iter(job.settings.iter().map(|it| format!("writes {}", it.setting.name)));
    parts.dedup();
    parts.extend(match job.action() {
        _ if job.commands.is_empty() => None,
        Some("reboot") => Some(format!("restarts {target}")),
        Some(power) => Some(format!("switches {target} {power}")),
        None => Some(format!("switches {target}")),
    });
    let text = if parts.is_empty() { "only reads".to_owned() } else { parts.join(" and ") };
    if device.is_fallback { format!("{text} as a fallback") } else { text }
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
