//! Puts the replays of a folder through the gate for speed.

use std::sync::Mutex;

use clap::Args;
use fencelab_base::sync::lock;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_compare::speed::file::{REPLAY_FIELD, TimingFile};
use fencelab_compare::speed::measure::{SpeedTask, TimedAgent};
use fencelab_suites::replay::RunError;
use fencelab_suites::replay::{JobLoader, ReplayJob, ReplayedAction, Replayer};
use fencelab_suites::stopwatch::TranscriptAction;
use fencelab_suites::{AgentChoice, Plan};

use super::agents::NamedAgents;
use crate::report::replayed_actions::ReplaySection;
use crate::speed::gate::SpeedGate;
use crate::speed::{SpeedArgs, export, summary, table};

/// The options that judge the speed of a folder.
#[derive(Args, Debug)]
pub(super) struct FolderSpeedArgs {
    /// Compare speed with this agent, source tree or git revision of --agent. fencelab exits with 1 if that version
    /// is faster.
    #[arg(long, value_name = "OTHER", conflicts_with = "baseline")]
    pub(super) against: Option<String>,
    #[command(flatten)]
    pub(super) gate: SpeedArgs,
}

impl FolderSpeedArgs {
    pub(super) fn is_given(&self) -> bool {
        self.against.is_some()
            || self.gate.baseline.is_some()
            || self.gate.room
            || self.gate.history.is_some()
    }
}

/// What the speed of a folder is compared with.
pub(super) struct FolderSpeed<'a> {
    args: &'a FolderSpeedArgs,
    baseline: Option<TimingFile>,
    earlier: Option<NamedAgents>,
    loader: Mutex<JobLoader<'a>>,
}

impl<'a> FolderSpeed<'a> {
    pub(super) fn new(
        args: &'a FolderSpeedArgs,
        agents: &NamedAgents,
        choices: &[AgentChoice],
        plan: &'a Plan,
    ) -> Result<Self, VerbError> {
        args.gate.check_history()?;
        let earlier =
            args.against.as_ref().map(|against| agents.earlier(against, choices, &plan.environment));
        Ok(FolderSpeed {
            args,
            baseline: args.gate.read_baseline()?,
            earlier: earlier.transpose()?,
            loader: Mutex::new(JobLoader::new(plan)),
        })
    }

    /// Takes the first run of each job from `results`, whose programs must have been watched.
    pub(super) fn measure(
        &self,
        replayer: &Replayer<'_>,
        jobs: &[ReplayJob],
        results: &[Result<ReplayedAction, RunError>],
    ) -> TimingFile {
        let gate = SpeedGate {
            args: &self.args.gate,
            baseline: self.baseline.as_ref(),
            compares: self.baseline.is_some() || self.earlier.is_some(),
            real_time: false,
            real_rounds: None,
            jobs: replayer.plan.concurrency,
            stop: &replayer.plan.stop,
        };
        let timings = gate.measure(&Vec::from_iter(jobs.iter().zip(results)), |&(job, result)| SpeedTask {
            device: job.recorded.name(),
            action: job.recorded.action,
            agent: timed(replayer, job.clone(), Some(result.clone())),
            against: self.earlier_version(replayer, job),
        });
        match &self.baseline {
            Some(baseline) => timings.doubt_renamed(baseline),
            None => timings,
        }
    }

    fn earlier_version<'r>(&self, replayer: &'r Replayer<'_>, job: &ReplayJob) -> Option<TimedAgent<'r>> {
        let choice = self.earlier.as_ref()?.version_of(&job.subject.agent)?;
        Some(match lock(&self.loader).subject(&choice, &job.device) {
            Ok(subject) => timed(replayer, ReplayJob { subject, ..job.clone() }, None),
            Err(why) => TimedAgent { name: "the other version".to_owned(), action: Err(why) },
        })
    }

    /// Unless speed was asked about, the figures only go into the JSON, which can then be a baseline.
    pub(super) fn section(
        &self,
        timings: &TimingFile,
        was_stopped: bool,
    ) -> Result<ReplaySection, VerbError> {
        let conclusion = summary::conclusion(timings, was_stopped);
        let mut section = ReplaySection {
            key: REPLAY_FIELD,
            json: serde_json::to_value(export::json(timings, &conclusion)).or_exit(ExitKind::System)?,
            conclusion: None,
            text: String::new(),
            html: String::new(),
            junit: None,
        };
        if self.args.is_given() {
            section.conclusion = Some(conclusion);
            section.text = table::changes_for_terminal(timings);
            section.html = table::for_page(timings);
            section.junit = Some(export::junit(timings));
        }
        Ok(section)
    }
}

fn timed<'a>(
    replayer: &'a Replayer<'_>,
    job: ReplayJob,
    first: Option<Result<ReplayedAction, RunError>>,
) -> TimedAgent<'a> {
    TimedAgent {
        name: job.subject.agent.to_string(),
        action: Ok(Box::new(TranscriptAction { replayer, job, first: first.into() })),
    }
}
