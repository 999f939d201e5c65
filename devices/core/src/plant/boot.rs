//! The device from which a machine is told to start. IPMI and Redfish set the same value.

use std::time::Duration;

use super::{Plant, Plug, Power, PowerCommand};

/// A device from which a machine can start.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum BootDevice {
    /// The network, by PXE.
    Network,
    /// The first disk.
    Disk,
    /// A CD or DVD, which may be virtual.
    Cd,
    /// A floppy disk or another removable medium.
    Floppy,
    /// The set-up program of the firmware.
    Setup,
    /// The diagnostic program of the firmware.
    Diagnostics,
}

impl BootDevice {
    /// Returns the name that the command of a machine gets.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Network => "network",
            Self::Disk => "disk",
            Self::Cd => "cd",
            Self::Floppy => "floppy",
            Self::Setup => "setup",
            Self::Diagnostics => "diagnostics",
        }
    }
}

/// A request to start from another device than the usual one.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct BootOverride {
    /// The device to start from.
    pub device: BootDevice,
    /// Whether it applies to all later starts, and not only to the next one.
    pub is_persistent: bool,
    /// Whether the machine should start with UEFI, and not as a legacy PC.
    pub is_uefi: bool,
}

/// The override of a plug, with the countdown after which a BMC forgets it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct BootState {
    wanted: Option<BootOverride>,
    /// The end of the countdown. Only an override that was set over IPMI has one.
    expires_at: Option<Duration>,
    /// The last start that came too late for its override, and the device that the machine has missed.
    missed: Option<(Duration, BootDevice)>,
}

impl BootState {
    /// Returns whether the countdown has run out.
    pub(crate) fn has_expired(&self, now: Duration) -> bool {
        self.expires_at.is_some_and(|end| end <= now)
    }

    /// Lets the override expire at this time.
    pub(crate) fn start_countdown(&mut self, end: Duration) {
        self.expires_at = self.wanted.map(|_| end);
    }

    /// Gives a running countdown another end, or stops it.
    pub(crate) fn move_countdown(&mut self, now: Duration, end: Option<Duration>) {
        if self.expires_at.is_some_and(|old| now < old) {
            self.expires_at = end;
        }
    }

    fn begin_start(&mut self, now: Duration) {
        if self.has_expired(now)
            && let Some(boot) = self.wanted.take()
        {
            self.missed = Some((now, boot.device));
        }
        self.expires_at = None;
    }
}

impl Plug {
    /// Ends the countdown if a command starts the machine. The time that the start itself takes does not count.
    pub(super) fn note_order(&mut self, now: Duration, command: PowerCommand) {
        let needed = if command == PowerCommand::On { Power::Off } else { Power::On };
        if command.starts() && self.power == needed {
            self.boot.begin_start(now);
        }
    }

    /// Uses up a one-time override, unless a driver does that when it starts the real machine.
    pub(super) fn note_start(&mut self, at: Duration) {
        self.boot.begin_start(at);
        if self.driver.is_none() {
            self.boot.wanted.take_if(|boot| !boot.is_persistent);
        }
    }
}

impl Plant {
    /// Returns the override for the next start of the machine at a plug, which is given by its index.
    #[must_use]
    pub fn boot_override(&self, plug: usize) -> Option<BootOverride> {
        let boot = &self.plugs.get(plug)?.boot;
        boot.wanted.filter(|_| !boot.has_expired(self.now))
    }

    /// Returns a boot device that had expired when its machine was started, at this time or later.
    #[must_use]
    pub fn missed_boot_device(&self, since: Duration) -> Option<BootDevice> {
        let mut missed = self.plugs.iter().filter_map(|plug| plug.boot.missed);
        missed.find(|(at, _)| *at >= since).map(|(_, device)| device)
    }

    pub(crate) fn boot_state(&self, plug: usize) -> BootState {
        self.plugs.get(plug).map(|plug| plug.boot).unwrap_or_default()
    }

    pub(crate) fn change_boot_state(&mut self, plug: usize, change: impl FnOnce(&mut BootState)) {
        if let Some(plug) = self.plugs.get_mut(plug) {
            change(&mut plug.boot);
        }
    }

    /// Stops the countdowns while the BMC restarts. No specification says that they run on.
    pub(crate) fn pause_countdowns(&mut self, now: Duration, pause: Duration) {
        for boot in self.plugs.iter_mut().map(|plug| &mut plug.boot) {
            boot.move_countdown(now, boot.expires_at.map(|end| end.saturating_add(pause)));
        }
    }

    /// Notes that a BMC has accepted a power command, even if a fault then delays or loses that command.
    pub(crate) fn note_accepted(&mut self, now: Duration, plug: usize, command: PowerCommand) {
        if let Some(plug) = self.plugs.get_mut(plug) {
            plug.note_order(now, command);
        }
    }

    /// Returns when the machine at a plug last started, if it did in this run.
    pub(crate) fn last_start(&self, plug: usize) -> Option<Duration> {
        let plug = self.plugs().get(plug)?;
        let mut pulses = self.pulses().iter().rev();
        let reset = pulses.find(|pulse| pulse.command == PowerCommand::Reset && pulse.plug == plug.name());
        plug.last(Power::On).max(reset.map(|pulse| pulse.at))
    }

    /// Sets or clears the override of a plug.
    pub fn set_boot_override(&mut self, plug: usize, boot: Option<BootOverride>) {
        self.change_boot_state(plug, |state| (state.wanted, state.expires_at) = (boot, None));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plant::{PlugDelays, PowerCause};

    #[test]
    fn only_a_start_uses_up_an_override_and_only_a_one_time_one() {
        for (command, is_persistent, is_kept) in [
            (PowerCommand::Cycle, false, false),
            (PowerCommand::Reset, false, false),
            (PowerCommand::Off, false, true),
            (PowerCommand::On, false, true),
            (PowerCommand::Nmi, false, true),
            (PowerCommand::Cycle, true, true),
        ] {
            let mut plant = Plant::new([("a".to_owned(), Power::On)], PlugDelays::default());
            let boot = BootOverride { device: BootDevice::Network, is_persistent, is_uefi: false };
            plant.set_boot_override(0, Some(boot));
            plant.command(Duration::ZERO, "a", command, PowerCause::Control);
            plant.advance(Duration::from_secs(60));
            assert_eq!(plant.boot_override(0), is_kept.then_some(boot), "{command}");
        }
    }
}
