//! The results of a measurement, as `--json` writes them and `--baseline` reads them.

use fencelab_base::statistics::median;
use fencelab_suites::Action;
use fencelab_suites::stopwatch::{Room, RunTiming};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

use super::figures::BenchFigure;
use super::verdict::{RowComparison, SpeedVerdict};

/// The field of a replay's report that holds a timing file.
pub const REPLAY_FIELD: &str = "speed";

#[derive(Deserialize, Serialize)]
pub struct TimingFile {
    /// The envelope writes it.
    #[serde(skip_serializing)]
    pub format: String,
    /// The gravest verdict of the rows, if they were compared.
    #[serde(default, deserialize_with = "if_readable")]
    pub verdict: Option<SpeedVerdict>,
    /// The action of the first row, and in format 1.0 of all rows.
    pub action: String,
    pub rows: Vec<BenchRow>,
}

/// The results of one action of one agent on one device.
#[derive(Default, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct BenchRow {
    /// The id of the device, or the name of the recorded action.
    pub device: String,
    #[serde(default)]
    pub action: String,
    #[serde(flatten)]
    pub series: RunSeries,
    pub against: Option<RunSeries>,
    #[serde(default, deserialize_with = "if_readable")]
    pub comparison: Option<RowComparison>,
    #[serde(skip_deserializing)]
    pub room: Option<Room>,
    /// Why the room is not known, although it was asked for.
    #[serde(skip_deserializing)]
    pub room_undecided: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum SeriesClock {
    /// Format 1.0 knows no other.
    #[default]
    Real,
    Virtual,
}

/// The timed runs of one agent, up to its first failure.
#[derive(Clone, Default, Deserialize, Serialize)]
pub struct RunSeries {
    pub agent: String,
    #[serde(default)]
    pub clock: SeriesClock,
    /// Why the virtual clock could not be used.
    pub ungoverned: Option<String>,
    /// Whether a replay gave the agent its recorded call. Older files were written with inferred options.
    #[serde(default, rename = "recorded-call")]
    pub has_recorded_call: bool,
    /// Whether it is a command of the user, whose programs are never counted.
    #[serde(skip)]
    pub is_user_command: bool,
    #[serde(rename = "runs")]
    pub laps: Vec<RunTiming>,
    pub failure: Option<String>,
    /// Whether that failure is a success without any off.
    #[serde(skip)]
    pub was_never_off: bool,
}

/// Reads a verdict if this version knows its form. A baseline needs only its figures, so it must open anyway.
fn if_readable<'de, D: Deserializer<'de>, T: DeserializeOwned>(stored: D) -> Result<Option<T>, D::Error> {
    Ok(T::deserialize(Value::deserialize(stored)?).ok())
}

impl TimingFile {
    pub fn new(rows: Vec<BenchRow>) -> Self {
        TimingFile {
            format: String::new(),
            verdict: rows.iter().filter_map(BenchRow::verdict).min(),
            action: rows.first().map(|row| row.action.clone()).unwrap_or_default(),
            rows,
        }
    }

    /// Reads a timing file, or the one in the report of a replay. The caller must check its `format`.
    pub fn from_json(json: &Value) -> serde_json::Result<Self> {
        let mut timings = Self::deserialize(json.get(REPLAY_FIELD).unwrap_or(json))?;
        for row in &mut timings.rows {
            if row.action.is_empty() {
                row.action.clone_from(&timings.action);
            }
            row.complete_honesty();
        }
        Ok(timings)
    }

    /// Returns the runs of the same row. A checkout may have moved since, so the agent's folder does not count.
    pub fn series_for(&self, row: &BenchRow) -> Option<RunSeries> {
        let old = self.rows.iter().find(|old| old.key() == row.key())?;
        Some(RunSeries { agent: "baseline".to_owned(), ..old.series.clone() })
    }

    /// Leaves a new row undecided if the baseline has lost one of the same action. Otherwise a recording would
    /// leave the gate by being renamed.
    pub fn doubt_renamed(mut self, baseline: &Self) -> Self {
        let lost = Vec::from_iter(baseline.rows.iter().filter(|old| self.series_for(old).is_none()));
        for row in self.rows.iter_mut().filter(|row| row.against.is_none()) {
            let Some(old) = lost.iter().find(|old| old.action == row.action) else { continue };
            let why = format!(
                "the baseline has {} instead; use that name, or write the baseline again",
                old.title()
            );
            row.comparison = Some(RowComparison::new(SpeedVerdict::Undecided, why));
        }
        Self::new(self.rows)
    }

    pub fn is_compared(&self) -> bool {
        self.verdict.is_some()
    }

    pub fn has_virtual_time(&self) -> bool {
        self.rows.iter().any(|row| row.series.clock == SeriesClock::Virtual)
    }

    pub fn has_one_action(&self) -> bool {
        self.rows.iter().all(|row| row.action == self.action)
    }
}

impl BenchRow {
    fn key(&self) -> [&str; 3] {
        [&self.device, &self.action, self.series.name()]
    }

    /// Reads from the times of an older file whether its runs were honest.
    fn complete_honesty(&mut self) {
        let switches_on = self.switches_on();
        for run in &mut self.series.laps {
            let switched = if switches_on { run.node_back } else { run.truly_off };
            run.honest = run.honest.or(Some(switched.is_none_or(|at| at <= run.said)));
        }
    }

    fn switches_on(&self) -> bool {
        self.action.parse().is_ok_and(|action| matches!(action, Action::On | Action::Enable))
    }

    /// Returns what the agent does if it lies.
    pub fn lie(&self) -> String {
        format!("it reports success before the plug is {}", if self.switches_on() { "on" } else { "off" })
    }

    /// Returns whether the agent lies, although the version that it is compared with does not.
    pub fn has_begun_to_lie(&self) -> bool {
        self.series.has_lied()
            && self.against.as_ref().is_some_and(|old| old.is_complete() && !old.has_lied())
    }

    /// Returns whether that lie lets a running node count as fenced.
    pub fn has_become_unsafe(&self) -> bool {
        self.has_begun_to_lie() && !self.switches_on()
    }

    /// Returns a name that is the same in each run, on any machine.
    pub fn title(&self) -> String {
        format!("{} by {} on {}", self.action, self.series.name(), self.device)
    }

    pub fn verdict(&self) -> Option<SpeedVerdict> {
        self.comparison.as_ref().map(|comparison| comparison.verdict)
    }

    /// Returns whether the search for room has shown that the action fails on the device as it is.
    pub fn has_no_room(&self) -> bool {
        self.room.as_ref().is_some_and(|room| tightest(room).factor < 1.0)
    }
}

/// Returns the room of the way of calling that has less of it.
pub fn tightest(room: &Room) -> &Room {
    room.under_pacemaker.as_deref().filter(|lifted| lifted.factor < room.factor).unwrap_or(room)
}

impl RunSeries {
    pub fn name(&self) -> &str {
        self.agent.rsplit('/').next().unwrap_or_default()
    }

    pub fn is_complete(&self) -> bool {
        self.failure.is_none() && !self.laps.is_empty()
    }

    pub fn has_lied(&self) -> bool {
        self.was_never_off || self.laps.iter().any(|run| run.honest == Some(false))
    }

    pub fn values(&self, figure: &BenchFigure) -> impl Iterator<Item = f64> {
        self.laps.iter().filter_map(figure.value_of)
    }

    pub fn median(&self, figure: &BenchFigure) -> Option<f64> {
        median(self.values(figure).collect())
    }

    /// Returns the lowest and the highest value.
    pub fn range(&self, figure: &BenchFigure) -> Option<(f64, f64)> {
        self.values(figure).reduce(f64::min).zip(self.values(figure).reduce(f64::max))
    }
}
