//! Finds the parts of a job that a recording cannot show, by running the command on emulated devices: what it does to a
//! server in the other power state, and what it does if a device fails.

use fencelab_devices::Power;
use fencelab_devices::fault::{Fault, FaultKind};

use super::{HealthyRun, TestedCommand};
use crate::execution::run_error::RunError;
use crate::execution::stop::StopHandle;
use crate::model::case::Action;
use crate::model::job;

impl TestedCommand {
    /// Completes the jobs. `first` is the run from the usual state. Returns the run that shows the whole job.
    ///
    /// # Errors
    /// The command was interrupted.
    pub fn find_whole_job(&mut self, first: HealthyRun, stop: &StopHandle) -> Result<HealthyRun, RunError> {
        self.add_skipped_servers(&first);
        let mut run = self.find_restart(first, stop)?;
        self.find_triggers(&mut run, stop)?;
        Ok(run)
    }

    /// The recorded command has left a server alone that had the wanted state already. That server has the same job as the others.
    fn add_skipped_servers(&mut self, run: &HealthyRun) {
        let action = self.action();
        for (device, visit) in self.devices.iter_mut().zip(&run.visits) {
            if device.writes.commands.is_empty()
                && visit.writes.action() == Some(action.name())
                && action.final_power().is_some_and(|power| device.recorded_power() == Some(power))
            {
                device.writes.commands.clone_from(&visit.writes.commands);
            }
        }
    }

    /// Makes a restart the job of each device that was recorded while its server was off, if the command restarts a running one.
    fn find_restart(&mut self, first: HealthyRun, stop: &StopHandle) -> Result<HealthyRun, RunError> {
        if !self.devices.iter().any(|it| !it.is_fallback && it.writes.action() == Some(Action::On.name())) {
            return Ok(first);
        }
        let usual = job::usual_start(self.action());
        let other = HealthyRun::of(self.run_healthy(usual.opposite(), stop)?);
        let [from_off, from_on] = if usual == Power::Off { [&first, &other] } else { [&other, &first] };

        let mut has_restart = false;
        for ((device, off), on) in self.devices.iter_mut().zip(&from_off.visits).zip(&from_on.visits) {
            let is_as_recorded = off.writes.commands == device.writes.commands;
            if is_as_recorded
                && on.writes.action() == Some("reboot")
                && on.writes.plugs() == off.writes.plugs()
            {
                device.writes.commands.clone_from(&on.writes.commands);
                has_restart = true;
            }
        }
        Ok(if has_restart && usual == Power::Off { other } else { first })
    }

    /// Finds, for each fallback, a fault of the first device that makes the command succeed through that fallback.
    fn find_triggers(&mut self, run: &mut HealthyRun, stop: &StopHandle) -> Result<(), RunError> {
        let power = job::usual_start(self.action());
        for fault in [FaultKind::Drop, FaultKind::NotDone].map(Fault::new) {
            if self.devices.iter().all(|device| !device.is_fallback || device.trigger.is_some()) {
                break;
            }
            let failed = HealthyRun::of(self.run_with(power, Some(&fault), stop)?);
            for ((device, visit), kept) in self.devices.iter_mut().zip(failed.visits).zip(&mut run.visits) {
                let is_used = device.is_fallback && failed.exit.is_success() && visit.has_written();
                if is_used && device.trigger.is_none() {
                    (device.trigger, *kept) = (Some(fault.clone()), visit);
                }
            }
        }
        Ok(())
    }
}
