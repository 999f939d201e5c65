//! Carries out the actions on plugs in the same way for every device: read the state, order, wait and verify.

use std::time::Duration;

use crate::{
    action::FenceAction,
    context::RunContext,
    failure::{AgentFailure, FailedStep, FailureKind},
    fence::{Fence, ListedOutlet, PowerState, WantedState},
};

/// The shortest pause between two status queries, so that `stonith_status_sleep=0` does not flood a device.
const SLEEP_MIN: Duration = Duration::from_millis(50);

/// The pause between status queries during a power cycle, whose off phase may be short.
const CYCLE_SLEEP: Duration = Duration::from_millis(50);

/// The minimum time for a query that starts before the time limit, so that an answer in transit still counts.
const LAST_QUERY_TIME: Duration = Duration::from_secs(1);

/// The exit status with which `status` reports a plug that is off.
const EXIT_OFF: i32 = 2;

/// An action with its plugs and the options that affect it.
pub(crate) struct FenceJob {
    pub(crate) action: FenceAction,
    /// The plugs. A device with a single plug has one empty name.
    pub(crate) plugs: Vec<String>,
    /// Whether a reboot is the device's own power cycle.
    pub(crate) cycle: bool,
    /// Whether a plug that the device does not know counts as off.
    pub(crate) missing_as_off: bool,
    /// Whether the device has many plugs, in which case `monitor` reads their list.
    pub(crate) many_plugs: bool,
    /// The separator between the columns of a list.
    pub(crate) separator: String,
}

/// The exit code and the output of an action that did not fail.
#[derive(Debug, Default, Eq, PartialEq)]
pub(crate) struct ActionOutput {
    pub(crate) exit: i32,
    pub(crate) stdout: String,
}

impl ActionOutput {
    fn success(text: &str) -> Self {
        Self { exit: 0, stdout: format!("{text}\n") }
    }
}

/// Carries out a job. The caller closes the session with the device.
pub(crate) fn drive(
    job: &FenceJob,
    fence: &mut dyn Fence,
    context: &mut RunContext<'_>,
) -> Result<ActionOutput, AgentFailure> {
    let mut driver = JobRunner { job, fence, context };
    match job.action {
        FenceAction::Status => driver.status(),
        FenceAction::Monitor => driver.monitor(),
        FenceAction::List | FenceAction::ListStatus => driver.list(),
        FenceAction::On => driver.switch_to(WantedState::On),
        FenceAction::Off => driver.switch_to(WantedState::Off),
        FenceAction::Reboot if job.cycle => driver.cycle(),
        FenceAction::Reboot => driver.reboot(),
        FenceAction::Diag => driver.diag(),
        FenceAction::Metadata | FenceAction::Manpage | FenceAction::ValidateAll => {
            Ok(ActionOutput::default())
        }
    }
}

/// An order that was sent for a plug.
struct SentOrder {
    plug: String,
    /// The reason why the device has not accepted it.
    failure: Option<AgentFailure>,
}

/// The plugs that have not yet reached the wanted state.
#[derive(Default)]
struct PendingPlugs {
    plugs: Vec<String>,
    /// A description of the state of each, for messages.
    descriptions: Vec<String>,
}

/// A job in progress, with the device and the context that it uses.
struct JobRunner<'d, 'c> {
    job: &'d FenceJob,
    fence: &'d mut dyn Fence,
    context: &'d mut RunContext<'c>,
}

impl JobRunner<'_, '_> {
    fn status(&mut self) -> Result<ActionOutput, AgentFailure> {
        let state = self.combined_state()?;
        match state {
            PowerState::On => Ok(ActionOutput::success("Status: ON")),
            PowerState::Off => Ok(ActionOutput { exit: EXIT_OFF, ..ActionOutput::success("Status: OFF") }),
            PowerState::Unknown(why) => Err(AgentFailure::permanent(FailedStep::Parse, why)),
        }
    }

    fn monitor(&mut self) -> Result<ActionOutput, AgentFailure> {
        if self.job.many_plugs && self.fence.list(self.context, false)?.is_some() {
            return Ok(ActionOutput::default());
        }
        match self.combined_state()? {
            PowerState::Unknown(why) => Err(AgentFailure::permanent(FailedStep::Parse, why)),
            PowerState::On | PowerState::Off => Ok(ActionOutput::default()),
        }
    }

    fn list(&mut self) -> Result<ActionOutput, AgentFailure> {
        let states = self.job.action == FenceAction::ListStatus;
        let Some(outlets) = self.fence.list(self.context, states)? else {
            return Ok(ActionOutput::success("N/A"));
        };
        let separator = &self.job.separator;
        let line = |ListedOutlet { plug, alias, state }: &ListedOutlet| match self.job.action {
            FenceAction::ListStatus => format!("{plug}{separator}{alias}{separator}{}\n", state.word()),
            _ => format!("{plug}{separator}{alias}\n"),
        };
        Ok(ActionOutput { exit: 0, stdout: outlets.iter().map(line).collect() })
    }

    /// Carries out the action `on` or `off`.
    fn switch_to(&mut self, wanted: WantedState) -> Result<ActionOutput, AgentFailure> {
        let mut plugs_to_switch = Vec::new();
        let mut all_in_wanted_state = true;
        // Some devices report off for a plug that has power, so they get the order in any case.
        let is_doubted = wanted == WantedState::Off && self.fence.doubts_off();
        for plug in &self.job.plugs {
            let state = self.read_state(plug)?;
            all_in_wanted_state &= wanted.matches(&state);
            if is_doubted || !wanted.matches(&state) {
                plugs_to_switch.push(plug.clone());
            }
        }
        let already_output = ActionOutput::success(&format!("Success: Already {}", wanted.word()));
        if plugs_to_switch.is_empty() {
            return Ok(already_output);
        }
        let attempts = match wanted {
            WantedState::On => self.context.timing.retry_on.saturating_add(1),
            WantedState::Off => 1,
        };
        self.order_and_verify(&plugs_to_switch, wanted, attempts, self.context.timing.power)?;
        Ok(if all_in_wanted_state {
            already_output
        } else {
            ActionOutput::success(&format!("Success: Powered {}", wanted.word()))
        })
    }

    /// Switches the plugs off and verifies that, and then tries to switch them on.
    fn reboot(&mut self) -> Result<ActionOutput, AgentFailure> {
        let mut plugs_to_switch = Vec::new();
        for plug in &self.job.plugs {
            let mut state = self.read_state(plug)?;
            if state == PowerState::Off {
                // Fencing depends on this state alone if no order follows, so it is read a second time.
                state = self.read_state(plug)?;
            }
            if state != PowerState::Off || self.fence.doubts_off() {
                plugs_to_switch.push(plug.clone());
            }
        }
        if !plugs_to_switch.is_empty() {
            self.order_and_verify(&plugs_to_switch, WantedState::Off, 1, self.context.timing.power)?;
        }
        let timing = self.context.timing;
        // The node is down, so fencing has succeeded. The limit applies even if timeouts are lifted, because
        // otherwise a plug that stays off would block the agent until its caller treats the reboot as failed.
        let plugs = &self.job.plugs;
        if let Err(failure) =
            self.order_and_verify(plugs, WantedState::On, timing.retry_on.max(1), Some(timing.power_given))
        {
            self.context.error(&format!("the plug was switched off, but did not come on again: {failure}"));
        }
        Ok(ActionOutput::success("Success: Rebooted"))
    }

    /// Reboots with the device's own power cycle, which is verified by observing the off phase.
    fn cycle(&mut self) -> Result<ActionOutput, AgentFailure> {
        for plug in &self.job.plugs {
            self.cycle_plug(plug)?;
        }
        Ok(ActionOutput::success("Success: Rebooted"))
    }

    /// Orders a power cycle and watches it. Returns what [`watch_cycle`](Self::watch_cycle) has seen.
    fn order_cycle(&mut self, plug: &str, before: &PowerState) -> Result<(bool, PowerState), AgentFailure> {
        let mut attempts = self.context.timing.retry_on.saturating_add(1);
        while let Err(failure) = self.fence.cycle(self.context, plug) {
            // Perhaps only the answer was lost, and a second cycle would interrupt the node again.
            if failure.is_transient() {
                self.context.warn(&format!("the power cycle command failed ({failure}); checking whether the device carries it out anyway"));
                let (was_off, last_state) = self.watch_cycle(plug, before);
                if was_off && (*before != PowerState::Off || last_state == PowerState::On) {
                    return Ok((was_off, last_state));
                }
            }

            attempts -= 1;
            if !failure.is_transient() || attempts == 0 || self.context.is_cancelled() {
                return Err(if *before == PowerState::Off {
                    let message = format!(
                        "{}; {} is off, and many devices cannot cycle a plug that is off; use method=onoff to reboot it",
                        failure.message,
                        name(plug)
                    );
                    AgentFailure { message, ..failure }
                } else {
                    failure
                });
            }
            self.context.warn("no power cycle was seen; trying again, which may restart the node twice");
        }
        Ok(self.watch_cycle(plug, before))
    }

    /// Polls until a plug has been seen off and then on again. Returns whether it was off, and its last state.
    fn watch_cycle(&mut self, plug: &str, before: &PowerState) -> (bool, PowerState) {
        let until = self.context.now().saturating_add(self.context.timing.power_given);
        let mut was_off = *before == PowerState::Off;
        let mut last_state = before.clone();
        loop {
            last_state = self.read_state_until(plug, until).unwrap_or(last_state);
            was_off |= last_state == PowerState::Off;
            let is_complete = was_off && last_state == PowerState::On;
            if is_complete || self.context.now() >= until || self.context.is_cancelled() {
                return (was_off, last_state);
            }
            // After the off phase was observed, frequent queries are no longer needed.
            let sleep = if was_off { self.context.timing.status_sleep.max(SLEEP_MIN) } else { CYCLE_SLEEP };
            self.context.sleep_until(until.min(self.context.now().saturating_add(sleep)));
        }
    }

    fn cycle_plug(&mut self, plug: &str) -> Result<(), AgentFailure> {
        let before = self.read_state(plug)?;
        let (was_off, last_state) = self.order_cycle(plug, &before)?;

        let name = name(plug);
        let power_given = self.context.timing.power_given;
        if !was_off {
            let message = format!(
                "the device accepted a power cycle, but for {} s {name} was never seen off, so the cycle is not confirmed; if the off phase is too short to be seen, use method=onoff",
                power_given.as_secs()
            );
            return Err(AgentFailure::permanent(FailedStep::Verify, message));
        }
        if last_state != PowerState::On {
            self.context.error(&format!("{name} was switched off, but did not come on again"));
        }
        self.context.sleep(self.context.timing.power_wait);
        Ok(())
    }

    fn diag(&mut self) -> Result<ActionOutput, AgentFailure> {
        for plug in &self.job.plugs {
            self.fence.diag(self.context, plug)?;
        }
        self.context
            .info("the diagnostic interrupt was accepted; the agent cannot see how the node reacts to it");
        Ok(ActionOutput::success("Success: Diagnostic interrupt sent"))
    }

    /// Orders each plug, and polls until all have the wanted state. Transient failures are retried.
    fn order_and_verify(
        &mut self,
        plugs: &[String],
        wanted: WantedState,
        attempts: u32,
        limit: Option<Duration>,
    ) -> Result<(), AgentFailure> {
        let mut plugs = plugs.to_vec();
        let mut attempts = attempts;
        loop {
            let result = self.attempt(&mut plugs, wanted, limit);
            attempts -= 1;
            match result {
                Err(failure) if attempts > 0 && failure.is_transient() && !self.context.is_cancelled() => {
                    self.context.warn(&format!("{failure}; trying again"));
                }
                other => return other,
            }
        }
    }

    /// Makes one attempt. It succeeds only if one round of queries shows all plugs of the job in the wanted
    /// state, because an order for one plug may have changed another. Afterwards, `plugs` has those that are
    /// in another state.
    fn attempt(
        &mut self,
        plugs: &mut Vec<String>,
        wanted: WantedState,
        limit: Option<Duration>,
    ) -> Result<(), AgentFailure> {
        let mut orders = Vec::new();
        for plug in plugs.iter() {
            let failure = self.order(plug, wanted);
            orders.push(SentOrder { plug: plug.clone(), failure });
            self.context.sleep(self.context.timing.power_wait);
        }

        let started = self.context.now();
        let until = limit.map(|limit| started.saturating_add(limit));
        loop {
            let PendingPlugs { plugs: missing, descriptions } =
                self.poll_plugs(wanted, until.unwrap_or(Duration::MAX));
            if missing.is_empty() {
                return Ok(());
            }
            plugs.clone_from(&missing);
            let now = self.context.now();
            let is_time_up = until.is_some_and(|until| now >= until) || self.context.is_cancelled();
            // If the device has permanently refused an order, there is no point in waiting.
            for order in &orders {
                if let Some(failure) = &order.failure
                    && !failure.is_transient()
                    && missing.contains(&order.plug)
                {
                    let message = format!("{}; {}", failure.message, descriptions.join(", "));
                    return Err(AgentFailure { message, ..failure.clone() });
                }
            }
            if is_time_up {
                let waited = now.saturating_sub(started).as_secs();
                let message = format!(
                    "{} s after the {} command was sent: {}",
                    waited,
                    wanted.word(),
                    descriptions.join(", ")
                );
                return Err(AgentFailure::transient(FailedStep::Verify, message));
            }

            let sleep = self.context.timing.status_sleep.max(SLEEP_MIN);
            let wake = now.saturating_add(sleep);
            self.context.sleep_until(until.map_or(wake, |until| wake.min(until)));

            // An unanswered order may never have arrived, and repeating it is harmless.
            self.set_deadline(until.unwrap_or(Duration::MAX));
            for SentOrder { plug, failure } in &mut orders {
                if failure.is_some() && missing.contains(plug) {
                    *failure = self.order(plug, wanted);
                }
            }
            self.context.deadline = None;
        }
    }

    /// Queries each plug of the job once, and returns those that are not in the wanted state.
    fn poll_plugs(&mut self, wanted: WantedState, until: Duration) -> PendingPlugs {
        let mut pending = PendingPlugs::default();
        for plug in &self.job.plugs {
            let description = match self.read_state_until(plug, until) {
                Ok(state) if wanted.matches(&state) => continue,
                Ok(PowerState::Unknown(why)) => format!("{} is UNKNOWN: {why}", name(plug)),
                Ok(state) => format!("{} is {}", name(plug), state.word()),
                Err(failure) => format!("the state of {} could not be read: {failure}", name(plug)),
            };
            self.context.debug(&description);
            pending.descriptions.push(description);
            pending.plugs.push(plug.clone());
        }
        pending
    }

    /// Sends one order, and returns its failure if there is one.
    fn order(&mut self, plug: &str, wanted: WantedState) -> Option<AgentFailure> {
        self.context.info(&format!("ordering {} {}", name(plug), wanted.word()));
        let failure = self.fence.set(self.context, plug, wanted).err()?;
        self.context.warn(&format!("the {} command failed: {failure}", wanted.word()));
        Some(failure)
    }

    /// Returns the combined state of all plugs: unknown if any is unknown, and off only if all are off.
    fn combined_state(&mut self) -> Result<PowerState, AgentFailure> {
        let mut combined = PowerState::Off;
        for plug in &self.job.plugs {
            match self.read_state(plug)? {
                PowerState::Off => {}
                PowerState::On => combined = PowerState::On,
                PowerState::Unknown(why) => return Ok(PowerState::Unknown(why)),
            }
        }
        Ok(combined)
    }

    /// Limits each exchange to `until`, or to a moment from now if that is later.
    fn set_deadline(&mut self, until: Duration) {
        self.context.deadline = Some(until.max(self.context.now().saturating_add(LAST_QUERY_TIME)));
    }

    /// Reads the state of a plug, with the time limit of `set_deadline`.
    fn read_state_until(&mut self, plug: &str, until: Duration) -> Result<PowerState, AgentFailure> {
        self.set_deadline(until);
        let state = self.read_state(plug);
        self.context.deadline = None;
        state
    }

    fn read_state(&mut self, plug: &str) -> Result<PowerState, AgentFailure> {
        let state = match self.fence.power(self.context, plug) {
            Err(AgentFailure { kind: FailureKind::Absent, .. }) if self.job.missing_as_off => {
                self.context.warn(&format!(
                    "{} is not known to the device, and missing_as_off treats such a plug as off",
                    name(plug)
                ));
                PowerState::Off
            }
            other => other?,
        };
        match &state {
            // A deadline is set only while we poll after our own order. A transitional state is expected
            // then, and needs no warning.
            PowerState::Unknown(why) if self.context.deadline.is_some() => {
                self.context.info(&format!("{} is UNKNOWN: {why}", name(plug)))
            }
            PowerState::Unknown(why) => self.context.warn(&format!("{} is UNKNOWN: {why}", name(plug))),
            known => self.context.info(&format!("{} is {}", name(plug), known.word())),
        }
        Ok(state)
    }
}

/// Returns the name of a plug for messages.
fn name(plug: &str) -> String {
    if plug.is_empty() { "the plug".to_owned() } else { format!("plug {plug}") }
}

#[cfg(test)]
mod tests;
