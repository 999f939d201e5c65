//! Chooses the clock and the number of runs for each row, and plays them.

use std::time::Duration;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};
use fencelab_suites::replay::ReplaySettings;
use fencelab_suites::stopwatch::{RunTiming, TimedAction, find_room};
use fencelab_suites::{Action, RunClock, StopHandle};

use super::figures;
use super::file::{BenchRow, RunSeries, SeriesClock, TimingFile};
use super::tolerance::Tolerance;
use super::verdict::{RESOLUTION, ROUNDS_MIN, RowComparison, SpeedVerdict};

/// The number of runs in virtual time of an agent whose runs differ.
const ROUNDS_IF_UNSTEADY: usize = 8;

/// The work for one row.
pub struct SpeedTask<'a> {
    pub device: String,
    pub action: Action,
    pub agent: TimedAgent<'a>,
    pub against: Option<TimedAgent<'a>>,
}

pub struct TimedAgent<'a> {
    pub name: String,
    /// Its action, or the reason why it cannot run.
    pub action: Result<Box<dyn TimedAction + 'a>, String>,
}

/// Shows how far a measurement has come. Each row is a step, and so is each round in real time.
pub trait SpeedProgress: Sync {
    fn add_steps(&self, count: u64);
    fn finish_step(&self);
    /// Announces the search for room, which is slow.
    fn begin_slowing(&self, row: &BenchRow);
}

/// The settings of a measurement.
pub struct Measurement<'a> {
    pub tolerances: &'a [Tolerance],
    /// Whether to find out how much slower the device may become.
    pub finds_room: bool,
    /// The time that Pacemaker allows for the action, if it is not the default.
    pub stonith_timeout: Option<Duration>,
    pub baseline: Option<&'a TimingFile>,
    pub compares: bool,
    /// Whether all rows get rounds in real time.
    pub real_time: bool,
    /// The number of rounds of a row that needs real time, or `None` if there are to be none.
    pub real_rounds: Option<u16>,
    pub jobs: usize,
    pub stop: &'a StopHandle,
    pub progress: &'a dyn SpeedProgress,
}

impl Measurement<'_> {
    /// Measures a row for each item.
    pub fn measure<'t, T: Sync>(&self, items: &[T], task: impl Fn(&T) -> SpeedTask<'t> + Sync) -> TimingFile {
        self.progress.add_steps(items.len() as u64);
        let items = items.iter().take_while(|_| !self.stop.is_requested());
        let mut rows = fencelab_base::parallel::map(self.jobs, items, |item| self.row(&task(item)));

        rows.sort_by_key(|row| (row.device.clone(), row.series.agent.clone(), row.action.clone()));
        TimingFile::new(rows)
    }

    fn row(&self, task: &SpeedTask<'_>) -> BenchRow {
        let mut row = BenchRow {
            device: task.device.clone(),
            action: task.action.to_string(),
            series: task.agent.empty_series(),
            against: task.against.as_ref().map(TimedAgent::empty_series),
            ..BenchRow::default()
        };
        let saved = self.baseline.and_then(|baseline| baseline.series_for(&row));
        let saved_clock = saved.as_ref().filter(|old| old.is_complete()).map(|old| old.clock);
        let was_ungoverned = saved.as_ref().is_some_and(|old| old.is_complete() && old.ungoverned.is_some());
        row.against = row.against.take().or(saved);

        let mut unplayed = None;
        match self.real_rounds {
            Some(rounds) if self.real_time || was_ungoverned => {
                self.real_rounds(task, &mut row, rounds);
            }
            rounds => {
                unplayed = self.virtual_rounds(task, &mut row).err();
                let is_ungoverned =
                    sides(task, &mut row).iter().any(|(_, series)| series.ungoverned.is_some());
                if let Some(rounds) = rounds.filter(|rounds| {
                    *rounds > 1 && is_ungoverned && saved_clock != Some(SeriesClock::Virtual)
                }) {
                    self.real_rounds(task, &mut row, rounds);
                }
            }
        }

        row.comparison = self.compares.then(|| match unplayed {
            Some(why) => RowComparison::new(SpeedVerdict::Undecided, why),
            None => row.compare(self.tolerances),
        });
        if self.finds_room
            && let Ok(timed) = &task.agent.action
        {
            self.progress.begin_slowing(&row);
            match find_room(&**timed, task.action, self.stonith_timeout) {
                Ok(room) => row.room = Some(room),
                Err(why) => row.room_undecided = Some(why),
            }
        }
        self.progress.finish_step();
        row
    }

    /// Plays each agent once. A difference has to show again, because an agent may decide by chance.
    ///
    /// An error is a run that could not be played, which is no fault of the agent.
    fn virtual_rounds(&self, task: &SpeedTask<'_>, row: &mut BenchRow) -> Result<(), String> {
        // The figures of a baseline can only be compared with those of the same call.
        let saved = row.against.as_ref().filter(|old| task.against.is_none() && old.is_complete());
        let infers_options = saved.is_some_and(|old| !old.has_recorded_call);
        let settings = ReplaySettings { watches_programs: true, infers_options, ..ReplaySettings::default() };
        for round in 1..=ROUNDS_IF_UNSTEADY {
            for (timed, series) in sides(task, row) {
                let trial = timed
                    .play(&settings)
                    .inspect_err(|why| self.note(task.action, series, Err(why.clone())))?;
                self.note(task.action, series, trial.timing());
                series.has_recorded_call = trial.has_recorded_call;
                series.is_user_command = trial.is_user_command;
                (series.clock, series.ungoverned) = match trial.clock {
                    RunClock::Real(why) => (SeriesClock::Real, Some(why)),
                    RunClock::Virtual | RunClock::Derived => (SeriesClock::Virtual, None),
                };
            }

            if !self.needs_another_round(task, row, round) {
                break;
            }
        }
        Ok(())
    }

    fn needs_another_round(&self, task: &SpeedTask<'_>, row: &mut BenchRow, played: usize) -> bool {
        let verdict = row.compare(self.tolerances).verdict;
        if verdict >= SpeedVerdict::Same {
            return false;
        }

        let has_open_times = task.against.is_some() && row.is_in_real_time();
        let sides = sides(task, row);
        if sides.iter().any(|(_, series)| series.clock == SeriesClock::Real) {
            // Without rounds of its own, such as on a serial line, this is all that real time gets.
            let is_open = has_open_times || verdict == SpeedVerdict::Worse;
            return self.real_rounds.is_none() && played < ROUNDS_MIN && is_open;
        }
        played == 1 || !sides.iter().all(|(_, series)| is_steady(series))
    }

    fn real_rounds(&self, task: &SpeedTask<'_>, row: &mut BenchRow, rounds: u16) {
        for (_, series) in sides(task, row) {
            series.laps.clear();
            series.clock = SeriesClock::Real;
        }
        self.progress.add_steps(rounds.into());

        let mut random = ChaCha8Rng::seed_from_u64(1);
        for _ in (0..rounds).take_while(|_| !self.stop.is_requested()) {
            let mut sides = sides(task, row);
            // The order is random, because the second run of a round finds warm caches.
            if random.next_u32() % 2 == 1 {
                sides.reverse();
            }
            for (timed, series) in sides {
                let Some(mut measured) = timed.measure_in_real_time() else { return };
                // The processor time of an external agent can be measured only with one job.
                if let Ok(timing) = &mut measured
                    && self.jobs > 1
                    && !timed.subject().agent.is_builtin()
                {
                    timing.processor = None;
                }
                self.note(task.action, series, measured);
            }
            self.progress.finish_step();
        }
    }

    fn note(&self, action: Action, series: &mut RunSeries, measured: Result<RunTiming, String>) {
        match measured {
            // Such a run has no time to report.
            Ok(RunTiming { honest: Some(false), truly_off: None, .. }) if action.promises_off() => {
                series.was_never_off = true;
                series.failure = Some(format!("{action} reported success, but the plug was never off"));
            }
            Ok(timing) => series.laps.push(timing),
            // A run that was interrupted is no failure of the agent.
            Err(_) if self.stop.is_requested() => {}
            Err(why) => series.failure = Some(why),
        }
    }
}

impl TimedAgent<'_> {
    fn empty_series(&self) -> RunSeries {
        RunSeries {
            agent: self.name.clone(),
            failure: self.action.as_ref().err().cloned(),
            ..RunSeries::default()
        }
    }
}

/// Returns the agents that have not failed yet, each with its runs.
fn sides<'a>(
    task: &'a SpeedTask<'_>,
    row: &'a mut BenchRow,
) -> Vec<(&'a dyn TimedAction, &'a mut RunSeries)> {
    let other = task.against.as_ref().zip(row.against.as_mut());
    let mut sides: Vec<(&dyn TimedAction, _)> = Vec::new();
    for (agent, series) in [(&task.agent, &mut row.series)].into_iter().chain(other) {
        if let (Ok(timed), None) = (&agent.action, &series.failure) {
            sides.push((&**timed, series));
        }
    }
    sides
}

fn is_steady(series: &RunSeries) -> bool {
    figures::judged().filter_map(|figure| series.range(figure)).all(|(low, high)| high - low < RESOLUTION)
}
