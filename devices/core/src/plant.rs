//! The true state of a device: plugs with their power, relay delays, and a timeline of every change with its
//! cause.
//!
//! Verdicts depend only on this state, never on what a device reports.

mod access;
mod boot;
mod driven;
mod history;
mod image;
mod power;

use std::collections::VecDeque;
use std::time::Duration;

pub use access::{AccessChange, DiskAccess};
pub(crate) use boot::BootState;
pub use boot::{BootDevice, BootOverride};
pub use history::{PowerCause, PowerChange, SignalPulse};
pub use image::{ImageLocation, MediaImage};
pub use power::{PlugDelays, Power, PowerCommand, ReportedPower};

/// One plug, with its true power and its pending changes.
#[derive(Clone, Debug)]
pub struct Plug {
    name: String,
    power: Power,
    /// When it last became on, if in this run.
    last_on: Option<Duration>,
    /// When it last became off, if in this run.
    last_off: Option<Duration>,
    /// Power at the beginning of the kept timeline.
    initial: Power,
    pending: VecDeque<PendingChange>,
    driver: Option<Box<driven::PlugDriver>>,
    boot: BootState,
    /// The inserted image, with the address of its drive.
    image: Option<(String, MediaImage)>,
}

/// A change of power that is scheduled but not yet due.
#[derive(Clone, Debug)]
struct PendingChange {
    at: Duration,
    power: Power,
    cause: PowerCause,
}

impl Plug {
    /// The plug's name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The power after the last [`Plant::advance`].
    #[must_use]
    pub fn power(&self) -> Power {
        self.power
    }

    /// Returns whether an ordered change is still pending.
    #[must_use]
    pub fn is_turning(&self) -> bool {
        self.pending.front().is_some_and(|pending| pending.power != self.power)
    }

    /// Returns when the plug last changed to `power`, if it did in this run.
    #[must_use]
    pub fn last(&self, power: Power) -> Option<Duration> {
        match power {
            Power::On => self.last_on,
            Power::Off => self.last_off,
        }
    }
}

/// The true state of a device: its plugs and their history.
#[derive(Clone, Debug)]
pub struct Plant {
    plugs: Vec<Plug>,
    timing: PlugDelays,
    timeline: Vec<PowerChange>,
    pulses: Vec<SignalPulse>,
    access: DiskAccess,
    now: Duration,
    /// No pending change is due before this time. It spares a scan of all plugs on each of the many calls
    /// between two changes.
    quiet_until: Duration,
}

impl Plant {
    /// Creates a plant from the names of its plugs and their initial power.
    #[must_use]
    pub fn new(plugs: impl IntoIterator<Item = (String, Power)>, timing: PlugDelays) -> Self {
        let plugs = plugs
            .into_iter()
            .map(|(name, power)| Plug {
                name,
                power,
                last_on: None,
                last_off: None,
                initial: power,
                pending: VecDeque::new(),
                driver: None,
                boot: BootState::default(),
                image: None,
            })
            .collect();
        let now = Duration::ZERO;
        let quiet_until = Duration::ZERO;
        Self {
            plugs,
            timing,
            timeline: Vec::new(),
            pulses: Vec::new(),
            access: DiskAccess::default(),
            now,
            quiet_until,
        }
    }

    /// Returns the plugs in the device's order.
    #[must_use]
    pub fn plugs(&self) -> &[Plug] {
        &self.plugs
    }

    /// Returns the index of a plug.
    #[must_use]
    pub fn index(&self, plug: &str) -> Option<usize> {
        self.plugs.iter().position(|p| p.name == plug)
    }

    /// Returns the plug after the one at this index, and the first after the last. Returns `None` if there is only one.
    pub(crate) fn plug_after(&self, index: usize) -> Option<&Plug> {
        if self.plugs.len() < 2 {
            return None;
        }
        self.plugs.get((index + 1) % self.plugs.len())
    }

    /// Returns the delays.
    #[must_use]
    pub fn timing(&self) -> PlugDelays {
        self.timing
    }

    /// Gives `plug` a command with the device's own delays. Returns `false`, and does nothing, if the plug is
    /// unknown.
    pub fn command(&mut self, now: Duration, plug: &str, command: PowerCommand, cause: PowerCause) -> bool {
        self.command_after(now, plug, command, self.timing.until(command), cause)
    }

    /// Like [`command`](Self::command), with another delay before the first effect. The newest command wins,
    /// so the pending changes of the plug are dropped.
    pub fn command_after(
        &mut self,
        now: Duration,
        plug: &str,
        command: PowerCommand,
        delay: Duration,
        cause: PowerCause,
    ) -> bool {
        self.advance(now);
        let Some(index) = self.index(plug) else { return false };
        let timing = self.timing;
        let Some(target) = self.plugs.get_mut(index) else { return false };
        target.note_order(now, command);
        let has_driver = target.notify_driver(command);
        if has_driver && command == PowerCommand::SoftOff {
            // A real machine decides by itself when it has shut down.
            return true;
        }
        let at = now.saturating_add(delay);
        self.quiet_until = Duration::ZERO;
        let mut plan = |steps: &[(Duration, Power)]| {
            target.pending =
                steps.iter().map(|&(at, power)| PendingChange { at, power, cause: cause.clone() }).collect();
        };
        match command {
            PowerCommand::On => plan(&[(at, Power::On)]),
            PowerCommand::Off | PowerCommand::SoftOff => plan(&[(at, Power::Off)]),
            PowerCommand::Cycle if target.power == Power::On => {
                let on_at = at.saturating_add(timing.cycle).saturating_add(timing.on);
                plan(&[(at, Power::Off), (on_at, Power::On)]);
            }
            // IPMI 2.0 §28.3 recommends that a cycle does nothing while the power is off.
            PowerCommand::Cycle => {}
            PowerCommand::Reset | PowerCommand::Nmi if target.power == Power::On => {
                if command == PowerCommand::Reset {
                    target.note_start(at);
                }
                self.record_pulse(SignalPulse { at, plug: plug.to_owned(), command, cause });
            }
            // A machine without power notices no signal.
            PowerCommand::Reset | PowerCommand::Nmi => {}
            PowerCommand::Cancel => plan(&[]),
        }
        self.advance(now);
        true
    }

    /// Sets the power of `plug` at once and drops its pending changes, for the control interface and for
    /// tests. Returns `false` if the plug is unknown.
    pub fn set(&mut self, now: Duration, plug: &str, power: Power) -> bool {
        self.schedule(now, plug, &[(now, power)], PowerCause::Control)
    }

    /// Does what [`set`](Self::set) does for each plug of a new plant, in their order, without looking any of them up.
    pub fn start_with(&mut self, powers: impl Iterator<Item = Power>) {
        for (index, power) in powers.enumerate() {
            self.change(index, PendingChange { at: self.now, power, cause: PowerCause::Control });
        }
    }

    /// Replaces what is pending for `plug` by changes at given instants, in order of time.
    pub(crate) fn schedule(
        &mut self,
        now: Duration,
        plug: &str,
        steps: &[(Duration, Power)],
        cause: PowerCause,
    ) -> bool {
        self.advance(now);
        let Some(index) = self.index(plug) else { return false };
        let Some(target) = self.plugs.get_mut(index) else { return false };
        target.wake_driver();
        self.quiet_until = Duration::ZERO;
        target.pending =
            steps.iter().map(|&(at, power)| PendingChange { at, power, cause: cause.clone() }).collect();
        self.advance(now);
        true
    }

    /// Adds changes to those pending for `plug` (a flap after a commanded change).
    pub(crate) fn schedule_more(&mut self, plug: &str, steps: &[(Duration, Power)], cause: &PowerCause) {
        let Some(index) = self.index(plug) else { return };
        let Some(target) = self.plugs.get_mut(index) else { return };
        self.quiet_until = Duration::ZERO;
        target.pending.extend(steps.iter().map(|&(at, power)| PendingChange {
            at,
            power,
            cause: cause.clone(),
        }));
        target.pending.make_contiguous().sort_by_key(|pending| pending.at);
    }

    /// Returns the last pending change of `plug`, if the pending changes have any effect.
    pub(crate) fn pending_end(&self, plug: &str) -> Option<(Duration, Power)> {
        let plug = self.plugs.get(self.index(plug)?)?;
        if plug.pending.iter().all(|pending| pending.power == plug.power) {
            return None;
        }
        plug.pending.back().map(|pending| (pending.at, pending.power))
    }

    /// Returns whether the machine at `plug` is up after the last advance, which means that it has had power
    /// for the boot delay.
    #[must_use]
    pub fn is_up(&self, plug: &str, now: Duration) -> Option<bool> {
        let target = self.plugs.get(self.index(plug)?)?;
        let booted = target.last_on.is_none_or(|since| now >= since.saturating_add(self.timing.boot));
        Some(target.power == Power::On && booted)
    }

    /// Applies every pending change that is due at `now`. Time never runs backwards, so an earlier `now` is
    /// ignored.
    pub fn advance(&mut self, now: Duration) {
        self.now = self.now.max(now);
        if self.now < self.quiet_until {
            return;
        }
        while let Some(index) = self.earliest_due_plug() {
            let Some(plug) = self.plugs.get_mut(index) else { return };
            let Some(due) = plug.pending.pop_front() else { return };
            self.change(index, due);
        }
        self.quiet_until = self.next_change().unwrap_or(Duration::MAX);
    }

    /// Returns the index of the plug whose next change is the earliest of those that are due.
    fn earliest_due_plug(&self) -> Option<usize> {
        let (index, _) = self
            .plugs
            .iter()
            .enumerate()
            .filter_map(|(index, plug)| Some((index, plug.next_change()?)))
            .filter(|(_, at)| *at <= self.now)
            .min_by_key(|(_, at)| *at)?;
        Some(index)
    }

    /// Applies a change to the plug at this index and records it, unless the plug already has that power.
    fn change(&mut self, index: usize, due: PendingChange) {
        let Some(plug) = self.plugs.get_mut(index) else { return };
        if plug.power == due.power {
            return;
        }
        plug.power = due.power;
        match due.power {
            Power::On => {
                plug.last_on = Some(due.at);
                plug.note_start(due.at);
            }
            Power::Off => plug.last_off = Some(due.at),
        }
        let change = PowerChange { at: due.at, plug: plug.name.clone(), power: due.power, cause: due.cause };
        self.record_change(change);
    }

    /// Returns when the next pending change is due.
    #[must_use]
    pub fn next_change(&self) -> Option<Duration> {
        self.plugs.iter().filter_map(Plug::next_change).min()
    }
}

#[cfg(test)]
mod tests;
