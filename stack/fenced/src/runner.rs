//! The queue of calls of agents: delays, limits, retries and timeouts.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::Outcome;

const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// One process of an agent. The shell must kill it after `timeout`, and report its end in any case.
#[derive(Clone, Default)]
pub struct Run {
    /// The number under which its end is reported.
    pub id: u64,
    /// The device, unless the run is for metadata.
    pub device: String,
    /// The name of the agent.
    pub agent: String,
    /// Its options, which may be secrets.
    pub input: BTreeMap<String, String>,
    /// How long it may take.
    pub timeout: Duration,
}

/// An action with all its attempts.
#[derive(Default)]
pub(crate) struct Call {
    pub(crate) run: Run,
    pub(crate) action: String,
    pub(crate) target: String,
    pub(crate) not_before: Duration,
    /// Time in the queue counts, so that no order starts after its sender has given it up.
    pub(crate) deadline: Duration,
    /// The number of calls that may run on the device.
    pub(crate) limit: usize,
    pub(crate) attempts_max: u32,
    pub(crate) attempts: u32,
    pub(crate) is_running: bool,
}

pub(crate) fn is_order(action: &str) -> bool {
    matches!(action, "off" | "on" | "reboot")
}

#[derive(Default)]
pub(crate) struct Runner {
    calls: Vec<Call>,
    /// The results that nobody has fetched yet.
    pub(crate) ended: BTreeMap<u64, Outcome>,
}

impl Runner {
    pub(crate) fn add(&mut self, call: Call) {
        self.calls.push(call);
        // Fencing does not wait behind monitors that have not started.
        self.calls.sort_by_key(|call| !is_order(&call.action));
    }

    /// Ends the calls whose time is over, and returns those that start now.
    pub(crate) fn advance(&mut self, now: Duration) -> Vec<Run> {
        let late = self.calls.extract_if(.., |call| !call.is_running && call.deadline <= now);
        self.ended.extend(late.map(|call| {
            (call.run.id, Outcome::failed(Outcome::TIMEOUT, "the device was busy with other actions"))
        }));
        let mut runs = Vec::new();
        while let Some(at) = self
            .calls
            .iter()
            .position(|call| !call.is_running && call.not_before <= now && self.has_room(call))
        {
            let call = &mut self.calls[at];
            (call.is_running, call.attempts) = (true, call.attempts + 1);
            if call.attempts > 1 {
                tracing::info!("Attempt {} to execute {} ({})", call.attempts, call.run.agent, call.action);
            }
            runs.push(Run { timeout: call.deadline - now, ..call.run.clone() });
        }
        runs
    }

    fn has_room(&self, call: &Call) -> bool {
        let running = || self.calls.iter().filter(|other| other.is_running);
        running().filter(|other| other.run.device == call.run.device).count() < call.limit
            && !running().any(|other| {
                is_order(&call.action)
                    && is_order(&other.action)
                    && other.target.eq_ignore_ascii_case(&call.target)
            })
    }

    pub(crate) fn end(&mut self, now: Duration, id: u64, outcome: Outcome) {
        let Some(call) = self.calls.extract_if(.., |call| call.run.id == id).next() else { return };
        let has_failed =
            outcome.status == 0 && outcome.code != 0 && (call.action.as_str(), outcome.code) != ("status", 2);
        if has_failed && call.attempts >= call.attempts_max {
            tracing::info!(
                "Attempted to execute agent {} ({}) the maximum number of times",
                call.run.agent,
                call.action
            );
        } else if has_failed && now + RETRY_PAUSE + call.run.timeout / 4 < call.deadline {
            return self.add(Call { is_running: false, not_before: now + RETRY_PAUSE, ..call });
        }
        self.ended.insert(id, outcome);
    }

    pub(crate) fn times(&self) -> impl Iterator<Item = Duration> {
        self.calls.iter().filter(|call| !call.is_running).flat_map(|call| [call.not_before, call.deadline])
    }
}
