//! Finds out how much slower a device may become before an action fails, and which timeout then ends.
//!
//! Both answers come from runs. The device is slowed down until the action fails, and a timeout is named
//! only if raising it makes that run work.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{TimedAction, Trial};
use crate::model::case::Action;
use crate::model::case_runs::RunClock;
use crate::model::deadline::{FENCING_DEFAULT, MONITOR_DEFAULT};
use crate::model::run::AgentExit;
use crate::replay::ReplaySettings;

/// The search multiplies the device's times by this until the result changes.
const STEP: f64 = 4.0;
/// Nine steps turn an answer of half a millisecond into two minutes.
const MAX_STEPS: usize = 9;
/// The search ends when the factor that fails is at most this multiple of the one that works.
const PRECISION: f64 = 1.025;
/// The seconds to which a timeout is raised if its value is not known.
const LONG_TIMEOUT: f64 = 120.0;

/// The room that an action has.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Room {
    /// The largest factor on the device's times at which it has worked. Below 1, it fails already.
    pub factor: f64,
    /// The seconds that it took there.
    pub said: f64,
    /// What makes it fail on a slower device.
    pub limit: RoomLimit,
    /// The room when Pacemaker's fencing daemon calls the agent, if the agent then lifts its timeouts.
    pub under_pacemaker: Option<Box<Room>>,
}

/// What ends the room of an action.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum RoomLimit {
    /// Pacemaker's timeout of this number of seconds.
    Pacemaker(f64),
    /// These options of the agent, with their values if they are known.
    Options(BTreeMap<String, Option<f64>>),
    /// The agent reports success while the plug is still on.
    FalseSuccess,
    /// The agent fails in this way, and raising its timeouts does not help.
    Failure(String),
}

/// Finds the room of an action. Without `timeout`, Pacemaker's default applies.
///
/// # Errors
/// The runs cannot show it. The text says why.
pub fn find_room(timed: &dyn TimedAction, action: Action, timeout: Option<Duration>) -> Result<Room, String> {
    let deadline =
        timeout.unwrap_or(if action == Action::Monitor { MONITOR_DEFAULT } else { FENCING_DEFAULT });
    let search = RoomSearch { timed, deadline, as_service: false };
    let mut room = search.run()?;

    if timed.subject().metadata.parameters.contains_key("disable_timeout") {
        let lifted = RoomSearch { as_service: true, ..search }.run()?;
        if (lifted.factor, &lifted.limit) != (room.factor, &room.limit) {
            room.under_pacemaker = Some(Box::new(lifted));
        }
    }
    Ok(room)
}

struct RoomSearch<'a> {
    timed: &'a dyn TimedAction,
    deadline: Duration,
    as_service: bool,
}

/// A run on a device whose times were multiplied by `factor`.
struct Probe {
    factor: f64,
    trial: Trial,
}

impl RoomSearch<'_> {
    fn run(&self) -> Result<Room, String> {
        let (mut good, mut bad) = self.enclose()?;
        while bad.factor / good.factor > PRECISION {
            let middle = self.probe((good.factor * bad.factor).sqrt(), BTreeMap::new())?;
            if self.is_good(&middle.trial) {
                good = middle;
            } else {
                bad = middle;
            }
        }

        let said = good.trial.run.took().as_secs_f64();
        Ok(Room { factor: good.factor, said, limit: self.find_limit(&bad)?, under_pacemaker: None })
    }

    /// Returns a run that works, and one on a slower device that does not.
    fn enclose(&self) -> Result<(Probe, Probe), String> {
        let mut last = self.probe(1.0, BTreeMap::new())?;
        if last.trial.has_right_exit && !matches!(last.trial.run.exit, AgentExit::Code(0 | 2)) {
            return Err("the recorded action has failed".to_owned());
        }
        if let Some(missing) = last.trial.missing_time {
            return Err(missing.to_string());
        }

        let works_now = self.is_good(&last.trial);
        let step = if works_now { STEP } else { STEP.recip() };
        for _ in 0..MAX_STEPS {
            let next = self.probe(last.factor * step, BTreeMap::new())?;
            if self.is_good(&next.trial) != works_now {
                return Ok(if works_now { (last, next) } else { (next, last) });
            }
            last = next;
        }

        Err(if works_now {
            "the emulated device has no delays that affect this action; use a recording of the device"
                .to_owned()
        } else {
            "the action does not finish in time on a faster device either".to_owned()
        })
    }

    fn probe(&self, factor: f64, options: BTreeMap<String, String>) -> Result<Probe, String> {
        let settings =
            ReplaySettings { slowdown: factor, options, as_service: self.as_service, ..Default::default() };
        let trial = self.timed.play(&settings)?;
        match &trial.clock {
            RunClock::Real(why) => Err(format!(
                "this measurement needs the virtual clock, but the agent ran in real time: {why}"
            )),
            RunClock::Virtual | RunClock::Derived => Ok(Probe { factor, trial }),
        }
    }

    fn is_good(&self, trial: &Trial) -> bool {
        has_worked(trial) && trial.run.took() <= self.deadline
    }

    fn find_limit(&self, bad: &Probe) -> Result<RoomLimit, String> {
        let run = &bad.trial.run;
        if run.took() > self.deadline {
            return Ok(RoomLimit::Pacemaker(self.deadline.as_secs_f64()));
        }
        if run.exit == AgentExit::Killed {
            return Err(format!("fencelab ends the agent after {:.0?}, before any timeout", run.took()));
        }
        if bad.trial.has_right_exit {
            return Ok(RoomLimit::FalseSuccess);
        }

        let mut needed = self.timeouts(&bad.trial);
        if needed.is_empty() || !self.works_with_longer(&needed, bad)? {
            return Ok(RoomLimit::Failure(bad.trial.describe_end()));
        }
        // Several timeouts may end at once, so all are raised, and those that are not needed are taken back.
        for name in needed.clone().keys() {
            let mut others = needed.clone();
            others.remove(name);
            if !others.is_empty() && self.works_with_longer(&others, bad)? {
                needed = others;
            }
        }
        Ok(RoomLimit::Options(needed))
    }

    /// Returns the options that may be timeouts, with their values.
    fn timeouts(&self, trial: &Trial) -> BTreeMap<String, Option<f64>> {
        let mut timeouts = BTreeMap::new();
        for (name, parameter) in &self.timed.subject().metadata.parameters {
            if name.contains("timeout") && name != "disable_timeout" {
                let value = trial.case.options.get(name).or(parameter.default.as_ref());
                timeouts.insert(name.clone(), value.and_then(|text| text.parse().ok()));
            }
        }
        timeouts
    }

    fn works_with_longer(
        &self,
        timeouts: &BTreeMap<String, Option<f64>>,
        bad: &Probe,
    ) -> Result<bool, String> {
        let raised = timeouts
            .iter()
            .map(|(name, value)| (name.clone(), value.map_or(LONG_TIMEOUT, |value| value * 2.0).to_string()));
        Ok(has_worked(&self.probe(bad.factor, raised.collect())?.trial))
    }
}

fn has_worked(trial: &Trial) -> bool {
    let is_false_off = trial.has_lied && trial.case.action.promises_off();
    trial.has_right_exit && !is_false_off
}
