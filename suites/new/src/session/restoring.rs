//! Keeps track of the power commands that were sent, and puts the plugs back.

use fencelab_devices::{Power, PowerCommand};
use fencelab_hardware::WatchedOrders;
use fencelab_suites::Action;

use super::Session;
use crate::call::{RecordedCall, Request};
use crate::error::Error;
use crate::plug::describe_plug;
use crate::user::Progress;

const RESTORE_ATTEMPTS: usize = 2;

impl Session<'_> {
    /// Saves the state that is to be restored, and returns the present one, which is in doubt from now on.
    pub(super) fn note_first_state(&mut self, plug: &str) -> Result<Power, Error> {
        let state = self.known_state(plug)?;
        self.folder.notes.unrestored.entry(plug.to_owned()).or_insert(state);
        self.orders_of(plug).note_state(state);
        self.folder.save_notes()?;
        self.states.remove(plug);
        Ok(state)
    }

    /// Calls an action that switches. Its command is outstanding from before the call, so that SIGKILL cannot hide it.
    pub(super) fn send(&mut self, request: Request<'_>) -> Result<RecordedCall, Error> {
        let command = match request.action {
            Action::Off | Action::Disable => PowerCommand::Off,
            Action::Reboot => PowerCommand::Cycle,
            _ => PowerCommand::On,
        };
        let before = self.orders_of(request.plug).clone();
        self.orders_of(request.plug).add(command);
        if let Err(error) = self.folder.save_notes() {
            *self.orders_of(request.plug) = before;
            return Err(error);
        }

        let call = self.call(request);
        let requests = call.requests();
        let is_harmless =
            call.is_unsent || call.transcript.is_some() && !self.status_requests.may_have_switched(&requests);
        // A reboot may be over before `status` is asked, and without `status` no command can be seen.
        let has_succeeded = call.exit == Some(0) && (command == PowerCommand::Cycle || !self.reads_state);
        // An agent that fails after it has left the cycle to the device waits for no `off` that may still come.
        let is_own_cycle = command == PowerCommand::Cycle
            && self.commands.contains_key(request.plug)
            && !self.has_known_command(request.plug, &requests)
            && self.status_requests.ends_with_only_command(&requests);
        if is_harmless || has_succeeded || is_own_cycle {
            self.orders_of(request.plug).dismiss_last();
        }
        Ok(call)
    }

    /// Returns whether a `reboot` may still take the power from a plug.
    pub(super) fn has_outstanding_cycle(&self, plug: &str) -> bool {
        self.folder
            .notes
            .orders
            .get(plug)
            .is_some_and(|orders| orders.outstanding_against(Power::On).is_some())
    }

    fn orders_of(&mut self, plug: &str) -> &mut WatchedOrders {
        self.folder.notes.orders.entry(plug.to_owned()).or_default()
    }

    /// Gives the outstanding commands of an earlier call the time to act.
    pub(super) fn await_earlier_orders(&mut self) {
        for (plug, power) in self.folder.notes.unrestored.clone() {
            if self.reads_state && self.folder.notes.outstanding(&plug).is_some() {
                self.user.tell(Progress::Waiting(&plug));
                self.wait_for(&plug, power.opposite(), self.options.settle);
            }
        }
    }

    /// Puts every plug back that this call or an earlier one may have switched. The notes keep those that are not.
    pub(super) fn restore(&mut self) -> Result<(), Error> {
        if self.folder.notes.unrestored.is_empty() {
            return Ok(());
        }

        self.is_restoring = true;
        let mut failures = Vec::new();
        for (plug, power) in self.folder.notes.unrestored.clone() {
            let name = describe_plug(&plug);
            if let Err(quotation) = self.restore_plug(&plug, power) {
                failures.push(format!("the agent did not switch {name} back {power}{quotation}"));
            } else if self.folder.notes.outstanding(&plug).is_some() {
                failures.push(format!("{name} is {power} now, but may still change state"));
            } else {
                self.user.tell(Progress::Restored { plug: &plug, power, is_confirmed: self.reads_state });
                self.folder.notes.unrestored.remove(&plug);
                self.folder.notes.orders.remove(&plug);
                self.states.insert(plug, power);
            }
        }
        self.is_restoring = false;

        let saved = self.folder.save_notes();
        if failures.is_empty() { saved } else { Err(Error::Refused(failures.join("\n"))) }
    }

    /// The error is what the agent has printed.
    fn restore_plug(&mut self, plug: &str, wanted: Power) -> Result<(), String> {
        // After an unconfirmed order the status may be what is broken, so the order is sent in any case.
        let is_confirmed = self.reads_state && self.states.get(plug) == Some(&wanted);
        if is_confirmed && self.status(plug).state() == Some(wanted) {
            return Ok(());
        }

        // The command that is to be undone may have acted since the last look, and the next one would hide that.
        if self.reads_state && self.folder.notes.outstanding(plug).is_some() {
            self.status(plug);
        }
        // `on` may not undo a `disable`, and `enable` may be what is broken, so both are sent.
        if self.is_disabling && plug == self.plan.first_plug() {
            self.call(Request::new(self.action_for(wanted), plug));
        }

        let mut quotation = String::new();
        for _ in 0..RESTORE_ATTEMPTS {
            // It needs no note, because it cannot undo the restored state. So it also works on a full disk.
            let order = self.call(Request::new(self.agent.order_for(wanted), plug));
            let status = self.wait_for(plug, wanted, self.options.settle);
            if status.map_or(order.exit == Some(0), |status| status.state() == Some(wanted)) {
                return Ok(());
            }
            quotation = order.quotation;
        }
        Err(quotation)
    }
}
