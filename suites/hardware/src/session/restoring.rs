//! Brings a node back into the state in its journal, and keeps it there for as long as an order is outstanding.

use fencelab_base::sync::lock;
use fencelab_devices::Power;
use fencelab_suites::StopHandle;

use super::NodeSession;
use crate::journal::OrderPurpose;
use crate::reservation::SUPERVISOR_STAYS;
use crate::{Error, clock};

/// The seconds between two readings of the outlets while an order is overdue.
const OVERDUE_POLL_SECONDS: f64 = 1.0;
/// The longest pause between two attempts to reach a device.
const RETRY_PAUSE_MAX_SECONDS: f64 = 60.0;

impl NodeSession<'_> {
    /// Brings the outlets back into the states in the journal, and has the witnesses confirm it. `stop` does not end this, but leaves
    /// the wait for an overdue order to the supervisor.
    ///
    /// # Errors
    /// Restoring has failed or an order is outstanding, so the node stays reserved; or the journal cannot be written.
    pub fn restore(&self, stop: &StopHandle) -> Result<(), Error> {
        let result =
            self.restore_within(self.node.limits.up_within, &|is_late| is_late || stop.is_requested());
        let is_waiting = lock(&self.interlock).unfinished().is_some_and(|run| run.awaits_order);
        if is_waiting
            && let Some(supervisor) = &self.supervisor
            && supervisor.leave_running()
        {
            return result.map_err(|error| Error::Refused(format!("{error}. {SUPERVISOR_STAYS}")));
        }
        result
    }

    /// Returns the process id of the supervisor, which may have to outlive this process.
    #[must_use]
    pub fn supervisor_id(&self) -> Option<u32> {
        self.supervisor.as_ref().map(|supervisor| supervisor.id())
    }

    /// Restores, and tries again for `retry_seconds` while a device does not answer as it should.
    ///
    /// `gives_up` decides whether to stop waiting for an outstanding order. It is told whether that has taken longer than the limits allow.
    pub(crate) fn restore_within(
        &self,
        retry_seconds: f64,
        gives_up: &dyn Fn(bool) -> bool,
    ) -> Result<(), Error> {
        if lock(&self.interlock).unfinished().is_none() {
            return Ok(());
        }
        let name = &self.node.name;
        (self.notify)(&format!("Restoring {name}."));
        lock(&self.status).doing = Some("restoring".to_owned());
        let held = lock(&self.interlock).hold_place(OrderPurpose::Restoring);
        let result = held.and_then(|()| self.restore_after_last_order(retry_seconds, gives_up));
        let mut interlock = lock(&self.interlock);
        let power = match result {
            Ok(power) => power,
            Err(error) => return Err(interlock.keep_reserved(&error.to_string())),
        };
        let saved = interlock.release();
        (self.notify)(&format!("{name} is {power}, as its witnesses confirm."));
        saved.map_err(|error| {
            Error::System(format!(
                "{name} is restored, but stays reserved: {error}; fix that, then run `fencelab lab restore {name}`"
            ))
        })
    }

    /// Switches the outlets back whenever they move, until no order is outstanding. Returns the confirmed state of the node.
    fn restore_after_last_order(
        &self,
        retry_seconds: f64,
        gives_up: &dyn Fn(bool) -> bool,
    ) -> Result<Power, Error> {
        let found = lock(&self.interlock).found.clone();
        let stop = StopHandle::default();
        let mut announced = String::new();
        loop {
            self.retry(retry_seconds, &|| self.switch_all(&found, OrderPurpose::Restoring, &stop))?;
            if !lock(&self.interlock).has_opposing_order() {
                break;
            }

            // The next round waits for the orders that cannot be seen.
            let Some((what, since)) = lock(&self.interlock).outstanding() else { continue };
            let until = since + self.node.limits.order_patience();
            if gives_up(clock::now() >= until) {
                return Err(Error::Refused(what));
            }
            if what != announced {
                // Other commands learn from the journal that they need not wait for this process.
                lock(&self.interlock).keep_reserved(&what);
                lock(&self.status).doing = Some(format!("waiting, because {what}"));
                (self.notify)(&format!(
                    "{} stays reserved, because {what}. Waiting up to {:.0} s for it.",
                    self.node.name,
                    (until - clock::now()).max(0.0)
                ));
                announced = what;
            }
            clock::wait_until(clock::now() + OVERDUE_POLL_SECONDS, &stop);
        }
        lock(&self.interlock).note_end_of_waiting();
        self.retry(retry_seconds, &|| self.confirm_outlets(&found, &stop)).map(|(power, _)| power)
    }

    /// Repeats a step for `retry_seconds` while a device does not answer as it should.
    fn retry<T>(&self, retry_seconds: f64, step: &dyn Fn() -> Result<T, Error>) -> Result<T, Error> {
        let mut result = step();
        let until = clock::now() + retry_seconds;
        // The pauses grow, because some devices block a client after a burst of failed logins.
        let mut pause = 2.0;
        while let Err(Error::Unreachable(why)) = &result
            && clock::now() < until
        {
            (self.notify)(&format!("Trying again in {pause} s: {why}."));
            clock::wait_until(clock::now() + pause, &StopHandle::default());
            pause = f64::min(pause * 2.0, RETRY_PAUSE_MAX_SECONDS);
            result = step();
        }
        result
    }
}
