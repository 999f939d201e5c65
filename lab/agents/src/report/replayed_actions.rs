//! The result of a replay: one row for each recorded action, and the answer that they give.

mod files;
mod html;
mod text;

use std::collections::BTreeSet;
use std::time::Duration;

use fencelab_common::conclusion::{Answer, Conclusion};
use fencelab_common::exit::VerbError;
use fencelab_common::report::publish::VerbResult;
use fencelab_common::terminal;
use fencelab_common::terminal::TermPainter;
use fencelab_common::wording::counted;
use fencelab_suites::replay::RunError;
use fencelab_suites::replay::{ActionVerdict, PlugVerdict, ReplayJob, ReplayedAction};
use fencelab_suites::{Action, Harm, RunClock};
use quick_junit::TestSuite;
use serde::{Deserialize, Serialize};

/// The number of requests that a row keeps, from the end of its dialogue.
const KEPT_REQUESTS: usize = 60;
/// The number of power commands that the text names. The JSON report has all.
const NAMED_COMMANDS: usize = 8;

/// The result of a row, the gravest first.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum RowResult {
    /// For scripts, this is a difference like any other. The row has a field that sets it apart.
    #[serde(rename = "differs", skip_deserializing)]
    Unsafe,
    Differs,
    NotReplayed,
    AsRecorded,
    Skipped,
}

impl RowResult {
    fn label(self) -> &'static str {
        match self {
            Self::Unsafe => "unsafe",
            Self::Differs => "differs",
            Self::NotReplayed => "not replayed",
            Self::AsRecorded => "as recorded",
            Self::Skipped => "skipped",
        }
    }
}

/// One recorded action with one agent, or a file without any.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct ReplayRow {
    name: String,
    result: RowResult,
    #[serde(default, rename = "unsafe")]
    is_unsafe: bool,
    pub(crate) reason: String,
    /// What the reader should know about the recording. It does not change the result.
    #[serde(default)]
    pub(crate) notes: Vec<String>,
    agent: Option<String>,
    action: Option<String>,
    plug: Option<String>,
    /// The power commands of the recording.
    #[serde(default)]
    power_commands: Vec<String>,
    recorded_seconds: Option<f64>,
    replayed_seconds: Option<f64>,
    /// Why the agent ran in real time.
    real_time: Option<String>,
    /// The last requests and their answers, unless it is as recorded.
    #[serde(default)]
    dialogue: Vec<String>,
    /// Whether the agent has failed, although it got only recorded answers.
    #[serde(skip)]
    has_failed: bool,
    /// Whether the transcript has no exit code to compare with.
    #[serde(skip)]
    lacks_exit: bool,
}

impl ReplayRow {
    pub(crate) fn new(name: String, result: RowResult, reason: &str) -> Self {
        Self {
            name,
            result,
            is_unsafe: result == RowResult::Unsafe,
            reason: reason.to_owned(),
            notes: Vec::new(),
            agent: None,
            action: None,
            plug: None,
            power_commands: Vec::new(),
            recorded_seconds: None,
            replayed_seconds: None,
            real_time: None,
            dialogue: Vec::new(),
            has_failed: false,
            lacks_exit: false,
        }
    }

    pub(crate) fn of_job(job: &ReplayJob, replayed: &Result<ReplayedAction, RunError>) -> Self {
        let (result, reason) = match replayed.as_ref().map(|it| &it.verdict) {
            Ok(ActionVerdict::AsRecorded) => (RowResult::AsRecorded, ""),
            Ok(ActionVerdict::Lies(lie)) if lie.harm() == Some(Harm::Unsafe) => {
                (RowResult::Unsafe, lie.evidence.as_str())
            }
            Ok(ActionVerdict::Lies(lie)) => (RowResult::Differs, lie.evidence.as_str()),
            Ok(ActionVerdict::Differs(how)) => (RowResult::Differs, how.as_str()),
            Ok(ActionVerdict::Undecided(why)) => (RowResult::NotReplayed, why.as_str()),
            Err(error) => (RowResult::NotReplayed, error.message()),
        };
        let mut row = Self {
            agent: Some(job.subject.agent.to_string()),
            action: Some(job.recorded.action)
                .filter(|action| *action != Action::Call)
                .map(|it| it.to_string()),
            lacks_exit: !job.recorded.has_exit,
            plug: job.recorded.plug.clone(),
            power_commands: job.recorded.power_commands(),
            recorded_seconds: Some(job.recorded.took().as_secs_f64()),
            ..Self::new(job.recorded.name(), result, reason)
        };
        let Ok(ReplayedAction { run, clock, plug, missing_time, .. }) = replayed else { return row };

        if let PlugVerdict::RecordedLie(lie) = plug {
            row.notes.push(format!(
                "the recorded agent behaved the same way, so this is not counted as a failure: {}",
                lie.evidence
            ));
        }
        if row.lacks_exit {
            row.notes.push(format!(
                "the recording has no exit code for the command as a whole, so the command's result ({}) was not compared",
                run.exit
            ));
        }
        row.notes.extend(missing_time.map(|missing| missing.to_string()));

        row.replayed_seconds = Some(run.took().as_secs_f64());
        if let RunClock::Real(why) = clock {
            row.real_time = Some(why.clone());
        }
        if result != RowResult::AsRecorded {
            let has_left_recording = run.device.as_ref().is_some_and(|device| device.has_left_recording);
            row.has_failed = !run.exit.is_success() && !has_left_recording;
            for request in run.requests.iter().skip(run.requests.len().saturating_sub(KEPT_REQUESTS)) {
                let at = request.at.saturating_sub(run.started).as_secs_f64();
                row.dialogue.push(format!("{at:7.3} s  {} → {}", request.request, request.answer));
            }
        }
        row
    }

    /// Returns a text such as `off.jsonl (fence_apc, off of plug 3)`.
    fn title(&self) -> String {
        let Some(agent) = &self.agent else { return self.name.clone() };
        let agent = agent.rsplit('/').next().unwrap_or(agent);
        let Some(action) = &self.action else { return format!("{} ({agent})", self.name) };
        let plug = self.plug.as_ref().map(|plug| format!(" of plug {plug}")).unwrap_or_default();
        format!("{} ({agent}, {action}{plug})", self.name)
    }
}

/// A further judgement of the same runs, in the form for each report.
pub(crate) struct ReplaySection {
    /// Its field in the JSON report.
    pub(crate) key: &'static str,
    pub(crate) json: serde_json::Value,
    /// `None` if nobody has asked for this judgement.
    pub(crate) conclusion: Option<Conclusion>,
    pub(crate) text: String,
    /// Markup, in which all text is escaped already.
    pub(crate) html: String,
    pub(crate) junit: Option<TestSuite>,
}

/// The result of a whole folder. `show` reads it from the JSON report.
#[derive(Deserialize)]
pub(crate) struct ReplayReport {
    #[serde(default)]
    folder: String,
    /// The gravest come first.
    #[serde(rename = "actions", deserialize_with = "files::read_rows")]
    rows: Vec<ReplayRow>,
    #[serde(default, rename = "seconds", deserialize_with = "files::read_seconds")]
    took: Duration,
    #[serde(skip)]
    pub(crate) sections: Vec<ReplaySection>,
}

impl VerbResult for ReplayReport {
    fn verb(&self) -> &str {
        "replay"
    }

    /// The gravest of the rows and the sections is the headline, and the others follow as notes.
    fn conclusion(&self) -> Conclusion {
        let mut parts = vec![self.conclusion_of_rows()];
        parts.extend(self.sections.iter().filter_map(|section| section.conclusion.clone()));
        parts.sort_by_key(|part| part.answer);

        let gravest = parts.remove(0);
        gravest.with_notes(parts.into_iter().flat_map(|part| [part.headline].into_iter().chain(part.notes)))
    }

    fn details(&self, _: TermPainter) -> String {
        text::details(self, terminal::width())
    }

    fn json(&self, conclusion: &Conclusion) -> Result<String, VerbError> {
        files::json(self, conclusion)
    }

    fn junit(&self) -> Vec<TestSuite> {
        files::junit(self)
    }

    fn took(&self) -> Option<Duration> {
        Some(self.took)
    }

    fn html(&self, conclusion: &Conclusion) -> String {
        html::render(self, conclusion)
    }
}

impl ReplayReport {
    pub(crate) fn new(folder: String, mut rows: Vec<ReplayRow>, took: Duration) -> Self {
        rows.sort_by_key(|row| row.result);
        Self { folder, rows, took, sections: Vec::new() }
    }

    pub(crate) fn has_failed_agent(&self) -> bool {
        self.rows.iter().any(|row| row.has_failed)
    }

    fn conclusion_of_rows(&self) -> Conclusion {
        let [lying, differing, unplayed, same] =
            [RowResult::Unsafe, RowResult::Differs, RowResult::NotReplayed, RowResult::AsRecorded]
                .map(|result| self.rows.iter().filter(|row| row.result == result).count());
        let all = counted(lying + differing + unplayed + same, "action");

        if lying > 0 {
            return Conclusion::new(
                Answer::Failed,
                format!("UNSAFE. {lying} of {all} reported success while the plug was on."),
            );
        }
        if differing > 0 {
            let rest =
                if unplayed > 0 { format!(", and {unplayed} could not be replayed") } else { String::new() };
            return Conclusion::new(
                Answer::Failed,
                format!("DIFFERS. {differing} of {all} did not match the recording{rest}."),
            );
        }
        if unplayed > 0 || same == 0 {
            return Conclusion::new(
                Answer::Undecided,
                format!("UNDECIDED. {unplayed} of {all} could not be replayed."),
            );
        }
        let exit = if self.rows.iter().any(|row| row.lacks_exit) { "" } else { " and exit code" };
        let has_commands = self.rows.iter().any(|row| !row.power_commands.is_empty());
        let what = if has_commands {
            format!("had the same power commands{exit}")
        } else {
            format!("kept to the recorded requests{exit}")
        };
        Conclusion::new(Answer::Passed, format!("AS RECORDED. {all} {what}."))
    }

    fn replayed_rows(&self) -> impl Iterator<Item = &ReplayRow> {
        self.rows.iter().filter(|row| row.replayed_seconds.is_some())
    }

    fn recorded_seconds(&self) -> f64 {
        self.replayed_rows().filter_map(|row| row.recorded_seconds).fold(0.0, |sum, seconds| sum + seconds)
    }

    /// Returns each note with the title of its row.
    fn notes(&self) -> impl Iterator<Item = (String, &str)> {
        self.rows.iter().flat_map(|row| row.notes.iter().map(|note| (row.title(), note.as_str())))
    }

    /// Says which power commands the passing rows have compared.
    fn compared_commands(&self) -> Option<String> {
        let mut passed = self.rows.iter().filter(|row| row.result == RowResult::AsRecorded).peekable();
        passed.peek()?;
        let mut seen = BTreeSet::new();
        let commands = passed.flat_map(|row| &row.power_commands).filter(|command| seen.insert(*command));
        let commands = Vec::from_iter(commands.map(String::as_str));
        Some(match commands.split_at(commands.len().min(NAMED_COMMANDS)) {
            // A row that differs has named its own commands.
            ([], _) if self.rows.iter().any(|row| !row.power_commands.is_empty()) => return None,
            ([], _) => "No power commands were compared, because fencelab recognised none in the recording."
                .to_owned(),
            (named, []) => format!("Compared power commands: {}.", named.join("; ")),
            (named, rest) => {
                format!("Compared power commands: {}; and {} more.", named.join("; "), rest.len())
            }
        })
    }

    /// Returns sentences about the agents, the time and the clock.
    fn remarks(&self) -> Vec<String> {
        let agents = BTreeSet::from_iter(self.replayed_rows().filter_map(|row| row.agent.as_deref()));
        if agents.is_empty() {
            return Vec::new();
        }

        let mut remarks = Vec::from_iter(self.compared_commands());
        remarks.push(format!(
            "Replayed {:.1} s of recordings in {:.1} s, to {}.",
            self.recorded_seconds(),
            self.took.as_secs_f64(),
            Vec::from_iter(agents).join(", ")
        ));
        let reasons = BTreeSet::from_iter(self.rows.iter().filter_map(|row| row.real_time.as_ref()));
        remarks.extend(reasons.into_iter().map(|why| format!("Real time was used, because {why}.")));
        remarks
    }
}
