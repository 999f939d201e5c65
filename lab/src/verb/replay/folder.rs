//! `fencelab replay FOLDER`: replays each transcript to its agent on the virtual clock, and writes the reports.

use std::path::PathBuf;
use std::time::Instant;

use clap::Args;
use fencelab_suites::replay::{JobLoader, ReplayJob, ReplaySettings, Replayer};
use fencelab_suites::{AgentChoice, Plan};

use super::ReplayArgs;
use super::agents::NamedAgents;
use super::files::{self, FolderContents};
use super::speed::{FolderSpeed, FolderSpeedArgs};
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::progress::SuiteProgressBar;
use crate::report::annotations::without_commands;
use crate::report::replay::{self as report, ReplayReport, ReplayRow, RowResult};
use crate::scratch::ScratchFolder;
use crate::terminal::{self, ColorChoice, TermPainter};
use crate::verb::suite_run::args::{AgentArgs, check_file};
use crate::{input, output, signals};

/// The options for a folder. With any of them, one transcript is replayed like a folder.
#[derive(Args, Debug)]
#[command(next_help_heading = "A folder of transcripts")]
pub(super) struct FolderArgs {
    /// Use this agent in place of the recorded one: a path, a source tree, a name, or builtin. May be repeated.
    #[arg(long, value_name = "AGENT")]
    agent: Vec<AgentChoice>,
    #[command(flatten)]
    given: AgentArgs,
    /// Leave out this file or folder. May be repeated.
    #[arg(long, value_name = "PATH")]
    exclude: Vec<PathBuf>,
    /// Run the agents in real time, without the virtual clock.
    #[arg(long)]
    real_time: bool,
    /// Write a JUnit report to this file.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write a summary in Markdown to this file, for a CI job or a pull request.
    #[arg(long, value_name = "FILE")]
    markdown: Option<PathBuf>,
    #[command(flatten)]
    speed: FolderSpeedArgs,
}

impl FolderArgs {
    pub(super) fn is_given(&self) -> bool {
        !self.agent.is_empty()
            || !self.given.option.is_empty()
            || !self.given.env.is_empty()
            || self.given.network.host_network
            || !self.exclude.is_empty()
            || self.real_time
            || self.junit.is_some()
            || self.markdown.is_some()
            || self.speed.is_given()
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
            "speed is judged with the recorded times; leave out --no-delays",
        ));
    }
    let is_timed = args.folder.speed.is_given() || args.over.json.is_some() && !args.no_delays;

    let begun = Instant::now();
    report_files(args).try_for_each(|(path, _)| check_file(path))?;
    let contents = read_folder(args)?;

    let plan = args.folder.plan();
    let scratch = ScratchFolder::start();
    signals::ask_to_stop(plan.stop.clone())?;
    let clients = contents.transcripts.iter().filter_map(|found| found.transcript.header.speaker.as_ref());
    let agents = NamedAgents::new(&args.folder.agent, clients, &plan.environment)?;
    let speed = FolderSpeed::new(&args.folder.speed, &agents, &args.folder.agent, &plan)?;
    let (jobs, mut rows) = load_jobs(&plan, &agents, contents);

    let replayer = Replayer::new(&plan).or_exit(ExitKind::System)?;
    let settings = ReplaySettings {
        slowdown: if args.no_delays { 0.0 } else { 1.0 },
        watches_programs: is_timed,
        ..ReplaySettings::default()
    };
    let mut bar = SuiteProgressBar::new();
    let results = replayer.replay_all(&jobs, &settings, &mut |progress| {
        bar.show(progress);
        scratch.reap();
    });
    bar.end();

    rows.extend(jobs.iter().zip(&results).map(|(job, result)| ReplayRow::of_job(job, result)));
    let mut report = ReplayReport::new(args.file.display().to_string(), rows, begun.elapsed());
    if !is_timed {
        return publish(&report, args);
    }

    let timings = speed.measure(&replayer, &jobs, &results);
    report.sections.push(speed.section(&timings, plan.stop.is_requested())?);
    args.folder.speed.gate.write_history(&timings).and(publish(&report, args))
}

fn read_folder(args: &ReplayArgs) -> Result<FolderContents, VerbError> {
    args.file.metadata().map_err(|error| input::unreadable(&args.file, error))?;

    let contents = files::read(&args.file, &args.folder.exclude);
    if contents.transcripts.is_empty() && contents.unusable.is_empty() {
        let words = "it has no transcript to replay; `fencelab record` and `fencelab import` make one";
        return Err(VerbError::new(ExitKind::Input, format!("{}: {words}", args.file.display())));
    }
    Ok(contents)
}

/// Returns what can be replayed, and a row for everything else.
fn load_jobs(
    plan: &Plan,
    agents: &NamedAgents,
    contents: FolderContents,
) -> (Vec<ReplayJob>, Vec<ReplayRow>) {
    let FolderContents { transcripts, mut unusable, skipped } = contents;
    let mut loader = JobLoader::new(plan);
    let mut jobs = Vec::new();
    for found in transcripts {
        let loaded = match agents.for_client(found.transcript.header.speaker.as_ref()) {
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
                Err(why) => unusable.push((found.name.clone(), why)),
            }
        }
    }
    JobLoader::complete(&mut jobs);

    let unusable = unusable.into_iter().map(|(name, why)| ReplayRow::new(name, RowResult::NotReplayed, &why));
    let skipped = skipped.into_iter().map(|(name, why)| ReplayRow::new(name, RowResult::Skipped, why));
    (jobs, unusable.chain(skipped).collect())
}

type RenderReplay = fn(&ReplayReport) -> Result<String, VerbError>;

/// Returns the reports that were asked for.
fn report_files(args: &ReplayArgs) -> impl Iterator<Item = (&PathBuf, RenderReplay)> {
    let files: [(_, RenderReplay); 4] = [
        (&args.over.json, report::files::json),
        (&args.folder.junit, report::files::junit),
        (&args.over.html, |it| Ok(report::html::render(it))),
        (&args.folder.markdown, |it| Ok(report::text::for_markdown(it))),
    ];
    files.into_iter().filter_map(|(path, render)| Some((path.as_ref()?, render)))
}

/// Prints the result, and writes its files. One failure does not cost the other outputs.
fn publish(report: &ReplayReport, args: &ReplayArgs) -> Result<ExitKind, VerbError> {
    let pen = TermPainter::stdout(ColorChoice::default());
    let text = without_commands(report::text::for_terminal(report, terminal::width(), pen));

    let mut written = output::to_stdout(text.as_bytes());
    for (path, render) in report_files(args) {
        written = written.and(render(report).and_then(|text| output::to_file(path, text.as_bytes())));
    }
    if report.has_failed_agent() {
        crate::network::print_advice();
    }
    written.map(|()| report.exit())
}
