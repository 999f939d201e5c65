//! Replays a folder or one transcript to its agents or to the user's command on the virtual clock, and writes the reports.

use std::io::Write;
use std::path::PathBuf;
use std::time::Instant;

use clap::Args;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::report::publish::VerbResult;
use fencelab_common::scratch::ScratchFolder;
use fencelab_common::terminal::{ColorChoice, TermPainter};
use fencelab_common::{input, output, scratch, signals};
use fencelab_suites::replay::RunError;
use fencelab_suites::replay::{
    ActionVerdict, JobLoader, ReplayJob, ReplaySettings, ReplayedAction, Replayer,
};
use fencelab_suites::{AgentChoice, Plan};

use super::ReplayArgs;
use super::agents::{self, NamedAgents};
use super::command::{self, UserCommand};
use super::files::{self, FolderContents, FoundTranscript};
use super::speed::{FolderSpeed, FolderSpeedArgs};
use crate::network::NetworkArgs;
use crate::progress::SuiteProgressBar;
use crate::report::replayed_actions::{ReplayReport, ReplayRow, RowResult};
use crate::verb::suite_run::args::AgentArgs;

/// The options for agents. With any of them, one transcript is replayed and not served.
#[derive(Args, Debug)]
#[command(next_help_heading = "Agents")]
pub(super) struct FolderArgs {
    /// Use this agent in place of the recorded one: a path, a source tree, a name, or builtin. May be repeated.
    #[arg(long, value_name = "AGENT")]
    agent: Vec<AgentChoice>,
    #[command(flatten)]
    given: AgentArgs,
    /// Leave out this file or folder. May be repeated.
    #[arg(long, value_name = "PATH")]
    exclude: Vec<PathBuf>,
    /// Run the agents or the command in real time, without the virtual clock.
    #[arg(long)]
    real_time: bool,
    #[command(flatten)]
    speed: FolderSpeedArgs,
}

impl FolderArgs {
    pub(super) fn network(&self) -> &NetworkArgs {
        &self.given.network
    }

    /// Returns whether an option is about the call of an agent.
    pub(super) fn is_for_agents(&self) -> bool {
        !self.agent.is_empty()
            || !self.given.option.is_empty()
            || !self.given.env.is_empty()
            || self.speed.against.is_some()
    }

    pub(super) fn is_given(&self) -> bool {
        self.is_for_agents() || !self.exclude.is_empty() || self.real_time || self.speed.is_given()
    }

    fn plan(&self) -> Plan {
        Plan {
            options: self.given.options(),
            environment: self.given.environment(),
            real_time: self.real_time,
            ..Plan::new(Vec::new())
        }
    }
}

pub(super) fn run(args: &ReplayArgs) -> Result<ExitKind, VerbError> {
    args.folder.given.network.apply();
    if args.no_delays && args.folder.speed.is_given() {
        return Err(VerbError::new(
            ExitKind::Usage,
            "comparing speed needs the recorded delays; remove --no-delays",
        ));
    }
    let is_timed = args.folder.speed.is_given() || args.reports.json.is_some() && !args.no_delays;

    let begun = Instant::now();
    args.reports.check()?;
    let FolderContents { transcripts, unusable, skipped } = read_contents(args)?;

    let mut plan = args.folder.plan();
    let mut command =
        (!args.command.is_empty()).then(|| UserCommand::new(args.command_args())).transpose()?;
    let scratch = if command.is_some() {
        // The runs of a command share the user's folder, input and port.
        plan.concurrency = 1;
        // From here on, all temporary files are in a folder that is cleaned up.
        scratch::program_folder_until_exit().or_exit(ExitKind::System)?;
        let stop = plan.stop.clone();
        signals::stop_on_signal("stopping the command", move || stop.request())?;
        None
    } else {
        let scratch = ScratchFolder::start();
        signals::ask_to_stop(plan.stop.clone())?;
        Some(scratch)
    };
    let clients = transcripts.iter().filter_map(|found| found.transcript.header.speaker.as_ref());
    let agents = NamedAgents::new(&args.folder.agent, clients, &plan.environment)?;
    let speed = FolderSpeed::new(&args.folder.speed, &agents, &args.folder.agent, &plan)?;
    let (jobs, mut rows) = match &mut command {
        Some(command) => command.load_jobs(&transcripts),
        None => load_jobs(&plan, &agents, transcripts),
    };
    rows.splice(
        ..0,
        unusable.into_iter().map(|(name, why)| ReplayRow::new(name, RowResult::NotReplayed, &why)),
    );
    rows.extend(skipped.into_iter().map(|(name, why)| ReplayRow::new(name, RowResult::Skipped, why)));

    let replayer = Replayer::new(&plan).or_exit(ExitKind::System)?;
    let settings = ReplaySettings {
        slowdown: if args.no_delays { 0.0 } else { 1.0 },
        watches_programs: is_timed,
        ..ReplaySettings::default()
    };
    let results = replay_all(&replayer, &jobs, &settings, scratch.as_ref());
    match &command {
        Some(command) => rows.extend(command.rows(&jobs, &results)?),
        None => rows.extend(jobs.iter().zip(&results).map(|(job, result)| agent_row(job, result))),
    }

    let mut report = ReplayReport::new(args.file.display().to_string(), rows, begun.elapsed());
    if !is_timed {
        return publish(&report, &results, args);
    }

    let timings = speed.measure(&replayer, &jobs, &results);
    report.sections.push(speed.section(&timings, plan.stop.is_requested())?);
    args.folder.speed.gate.write_history(&timings).and(publish(&report, &results, args))
}

/// Only agents have a scratch folder, and a bar for the progress. A command may need the terminal.
fn replay_all(
    replayer: &Replayer<'_>,
    jobs: &[ReplayJob],
    settings: &ReplaySettings,
    scratch: Option<&ScratchFolder>,
) -> Vec<Result<ReplayedAction, RunError>> {
    let Some(scratch) = scratch else { return replayer.replay_all(jobs, settings, &mut |_| {}) };
    let mut bar = SuiteProgressBar::new();
    let results = replayer.replay_all(jobs, settings, &mut |progress| {
        bar.show(progress);
        scratch.reap();
    });
    bar.end();
    crate::network::print_blocked();
    results
}

fn read_contents(args: &ReplayArgs) -> Result<FolderContents, VerbError> {
    if !args.command.is_empty() && !args.file.is_dir() {
        return Ok(FolderContents {
            transcripts: vec![command::read_file(&args.file)?],
            ..FolderContents::default()
        });
    }
    args.file.metadata().map_err(|error| input::unreadable(&args.file, error))?;

    let contents = files::read(&args.file, &args.folder.exclude);
    if contents.transcripts.is_empty() && contents.unusable.is_empty() {
        let words = "no transcript was found; create one with `fencelab record` or `fencelab import`";
        return Err(VerbError::new(ExitKind::Input, format!("{}: {words}", args.file.display())));
    }
    Ok(contents)
}

/// Returns what can be replayed, and a row for everything else.
fn load_jobs(
    plan: &Plan,
    agents: &NamedAgents,
    transcripts: Vec<FoundTranscript>,
) -> (Vec<ReplayJob>, Vec<ReplayRow>) {
    let mut loader = JobLoader::new(plan);
    let (mut jobs, mut rows) = (Vec::new(), Vec::new());
    for found in transcripts {
        let client = found.transcript.header.speaker.as_ref();
        let loaded = match agents.for_client(client) {
            _ if plan.stop.is_requested() => vec![Err("interrupted".to_owned())],
            Ok(agents) => agents
                .iter()
                .flat_map(|agent| loader.load(&found.name, &found.transcript, found.device.as_ref(), agent))
                .collect(),
            Err(why) => vec![Err(why)],
        };
        for job in loaded {
            match job {
                Ok(job) => jobs.push(job),
                Err(why) => {
                    let why = agents::with_advice(why, client);
                    rows.push(ReplayRow::new(found.name.clone(), RowResult::NotReplayed, &why));
                }
            }
        }
    }
    JobLoader::complete(&mut jobs);
    (jobs, rows)
}

fn agent_row(job: &ReplayJob, result: &Result<ReplayedAction, RunError>) -> ReplayRow {
    let mut row = ReplayRow::of_job(job, result);
    let client = job.recorded.transcript.header.speaker.as_ref();
    let is_other_client = client.is_some_and(|client| client.name != job.subject.agent.name());
    if is_other_client && result.as_ref().is_ok_and(|it| matches!(it.verdict, ActionVerdict::Undecided(_))) {
        row.reason = agents::with_advice(row.reason, client);
    }
    row
}

/// Passes on what the command has printed, and then prints the result and writes its files. One failure does not
/// cost the other outputs.
fn publish(
    report: &ReplayReport,
    results: &[Result<ReplayedAction, RunError>],
    args: &ReplayArgs,
) -> Result<ExitKind, VerbError> {
    let (reports, colors) = (&args.reports, ColorChoice::default());
    let mut written = Ok(());
    for printed in results.iter().flatten().filter_map(|replayed| replayed.output.as_ref()) {
        if reports.replaces_text() {
            let _ = std::io::stderr().write_all(&printed.stdout);
        } else {
            written = written.and(output::to_stdout(&printed.stdout));
        }
        let _ = std::io::stderr().write_all(&printed.stderr);
        if printed.is_cut {
            eprintln!(
                "note: the command's output is truncated, because it exceeded 64 MiB or a process kept it open"
            );
        }
    }
    if report.has_failed_agent() && args.command.is_empty() {
        crate::network::print_advice();
    }

    // Without a report or a folder, standard output belongs to the command, so that a script can read it.
    let exit = if args.is_plain() {
        let conclusion = report.conclusion();
        eprintln!("{}", report.text(&conclusion, TermPainter::stderr(colors)).trim_end());
        conclusion.exit()
    } else {
        reports.publish(report, TermPainter::stdout(colors))?
    };
    written.map(|()| exit)
}
