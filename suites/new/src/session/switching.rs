//! Switches and reboots a spare plug, and waits for the effect.

use std::time::{Duration, Instant};

use fencelab_devices::Power;
use fencelab_suites::Action;
use fencelab_suites::draft_proof::{Observation, PowerWitness};
use fencelab_transcript::ActionMark;

use super::Session;
use crate::call::{RecordedCall, Request};
use crate::error::Error;
use crate::plug::describe_plug;
use crate::requests::SentRequest;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The usual wait for a change that may be over already, or that the agent cannot see.
const UNSEEN_CHANGE: Duration = Duration::from_secs(5);
/// The default of `--settle`.
const USUAL_SETTLE: Duration = Duration::from_secs(20);

/// A user who raises `--settle` has a slow device, where an early order could overtake the one before it.
fn unseen_wait(settle: Duration) -> Duration {
    if settle > USUAL_SETTLE { settle } else { settle.min(UNSEEN_CHANGE) }
}

impl Session<'_> {
    pub(super) fn switch_and_back(&mut self, plug: &str) -> Result<(), Error> {
        let first = self.known_state(plug)?;
        // An earlier yes was about the recordings that are replaced now. Only a new yes replaces a no.
        let is_replaced = |witness: &mut PowerWitness| witness.plug == plug && witness.lost_power;
        self.folder.notes.witness.take_if(|witness| is_replaced(witness) && !self.is_disabling);
        let mut bank = None;
        if self.reads_state {
            let status = self.status(plug);
            if status.state() != Some(first) {
                let words =
                    format!("{} is no longer {first}, although it was not switched", describe_plug(plug));
                self.note_first_state(plug)?;
                return Err(Error::Findings(words + &status.quotation));
            }
            bank = self.watch_bank(plug, first, &status);
            self.keep(status, Some(first), Observation::default());
        }

        let away = self.switch(plug, first.opposite())?;
        if plug == self.plan.first_plug() {
            self.check_doubtful_plug(plug)?;
        }
        let companions = self.find_companions(plug, &away, first.opposite());
        if let Some(bank) = &mut bank {
            self.note_bank(bank, &away);
        }
        let back = self.switch(plug, first)?;
        self.check_companions(plug, &companions, first)?;
        if let Some(bank) = bank {
            self.check_bank(&bank)?;
        }
        let (off, on) = if first == Power::On { (away, back) } else { (back, away) };
        self.check_commands(plug, &off, &on)
    }

    pub(super) fn known_state(&self, plug: &str) -> Result<Power, Error> {
        let state = self.states.get(plug).copied();
        state.ok_or_else(|| Error::Refused(format!("the state of {} is not known", describe_plug(plug))))
    }

    /// Switches a plug, and returns the requests by which the agent has done that.
    fn switch(&mut self, plug: &str, wanted: Power) -> Result<Vec<SentRequest>, Error> {
        self.check_interrupt()?;
        let before = self.note_first_state(plug)?;
        let order = self.send(Request::new(self.action_for(wanted), plug))?;
        // An order that failed or was interrupted may still be carried out, and must not undo the restoring.
        let status = self.wait_for(plug, wanted, self.options.settle);
        let list = self.check_others(plug)?;
        self.check_interrupt()?;

        let name = describe_plug(plug);
        let action = order.action;
        let state = status.as_ref().map_or(Some(wanted), RecordedCall::state);
        if order.exit != Some(0) {
            let mut words = format!("`{action}` of {name} {} on the real device", order.describe_failure());
            if self.reads_state && state == Some(wanted) {
                words += ", although the plug was switched. In that case, an agent must exit with 0";
            }
            words += &order.quotation;
            words += &self.describe_commands(plug, &order);
            if !self.agent.has_off_and_on() {
                words += "\nThe agent's metadata lists only `disable` and `enable`. If the agent accepts `off` and `on`, add them to the metadata.";
            } else if !self.reads_state || state != Some(wanted) {
                words += &self.options.network_advice();
            }
            return Err(Error::Command(words));
        }
        if state != Some(wanted) {
            let words = format!(
                "`{action}` reported success on the real device, but `status` does not show {name} as {wanted}. \
                 Fix the agent, or give a slow device more time with --settle.{}{}",
                if self.agent.metadata.is_none() {
                    " If the agent has no `status`, add --state."
                } else {
                    ""
                },
                self.describe_commands(plug, &order)
            );
            return Err(Error::Findings(words));
        }

        self.states.insert(plug.to_owned(), wanted);
        if wanted == Power::Off {
            self.ask_witness(plug)?;
        }
        let requests = order.requests();
        self.keep(order, Some(before), Observation::default());
        if let Some(status) = status {
            self.keep(status, state, Observation::default());
        }
        if let Some(mut list) = list {
            // The marks of a list name no plug, and the learner cannot know which row has changed.
            for mark in list.marks().filter(|mark| mark.phase == ActionMark::BEGIN) {
                mark.before.insert(plug.to_owned(), wanted.to_string().into());
            }
            let listed = self.watch.as_ref().and_then(|(_, listing)| listing.state_of(plug));
            self.keep(
                list,
                None,
                Observation { showed_off: listed == Some(Power::Off), ..Observation::default() },
            );
        }
        Ok(requests)
    }

    /// Records a reboot, also one that fails or leaves the plug off. The test judges it.
    pub(super) fn reboot(&mut self, plug: &str, method: Option<&str>) -> Result<(), Error> {
        if self.known_state(plug)? == Power::Off {
            self.switch(plug, Power::On)?;
        }
        self.check_interrupt()?;
        self.note_first_state(plug)?;
        let order = self.send(Request { method, ..Request::new(Action::Reboot, plug) })?;

        // A device that cycles by itself may not even have begun when the agent ends.
        let settle = self.options.settle;
        let requests = order.requests();
        let has_own_command =
            self.status_requests.may_have_switched(&requests) && !self.has_known_command(plug, &requests);
        let delay = match method {
            _ if self.has_outstanding_cycle(plug) => settle,
            Some("onoff") => Duration::ZERO,
            _ if has_own_command => settle,
            _ => unseen_wait(settle),
        };
        let showed_off =
            self.wait_for(plug, Power::Off, delay).is_some_and(|it| it.state() == Some(Power::Off));
        let status = self.wait_for(plug, Power::On, settle);
        self.check_others(plug)?;
        self.check_aim(plug, Action::Reboot, &requests)?;

        let Some(state) = status.as_ref().map_or(Some(Power::On), RecordedCall::state) else {
            let words = format!("`status` of {} fails after `reboot`", describe_plug(plug));
            return Err(Error::Command(words));
        };
        self.states.insert(plug.to_owned(), state);
        if self.is_real_action(&order) {
            self.keep(
                order,
                Some(Power::On),
                Observation { showed_off, lines: 0, unknown: !self.reads_state },
            );
        }
        if let Some(status) = status {
            self.keep(status, Some(state), Observation::default());
        }
        Ok(())
    }

    /// Asks until the plug has this state or the time is over. Returns the last `status`, if there is one.
    pub(super) fn wait_for(&mut self, plug: &str, wanted: Power, limit: Duration) -> Option<RecordedCall> {
        if !self.reads_state {
            std::thread::sleep(unseen_wait(limit));
            return None;
        }

        let started = Instant::now();
        loop {
            let status = self.status(plug);
            if status.state() == Some(wanted) || started.elapsed() >= limit {
                return Some(status);
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_raised_settle_time_is_waited_in_full() {
        assert_eq!([0, 20, 60].map(|settle| unseen_wait(Duration::from_secs(settle)).as_secs()), [0, 5, 60]);
    }
}
