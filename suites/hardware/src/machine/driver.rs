//! Keeps one machine and its plugs in step. A plug changes after the machine, never before it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use fencelab_devices::{Plant, Power, PowerCommand};
use fencelab_serve::DeviceHandle;

use super::Machine;
use super::backend::MachineBackend;
use crate::{Error, clock};

/// How often a machine is asked for its state, which others may change.
const POLL: Duration = Duration::from_secs(1);
/// The load of a machine that runs or boots, unless its settings have `load`.
const DEFAULT_LOAD_WATTS: f64 = 200.0;
/// The load of a machine that is off, unless its settings have `standby`.
const DEFAULT_STANDBY_WATTS: f64 = 10.0;

/// A handle to a machine that follows its plugs until the program ends.
#[derive(Debug)]
pub struct MachineHandle {
    /// Its name.
    pub name: String,
    /// The number of each plug's device, and its index there.
    pub plugs: Vec<(usize, usize)>,
    is_running: Arc<AtomicBool>,
}

impl MachineHandle {
    /// Returns its state.
    #[must_use]
    pub fn power(&self) -> Power {
        if self.is_running.load(Ordering::Relaxed) { Power::On } else { Power::Off }
    }
}

impl Machine {
    /// Starts a thread that makes the machine follow its plugs. If the state of the machine can be read, the
    /// plugs start in that state. Otherwise the machine is switched to theirs.
    ///
    /// # Errors
    /// The machine cannot be asked or switched.
    pub fn start(self, devices: &[DeviceHandle]) -> Result<MachineHandle, Error> {
        let handle =
            MachineHandle { name: self.title(), plugs: self.places.clone(), is_running: Arc::default() };
        let input_error = |what: String| Error::Input(format!("{}: {what}", handle.name));
        let mut backend: MachineBackend = self.power.parse().map_err(input_error)?;
        if let Some(status) = &self.status {
            backend.set_status_command(status);
        }
        let to_plug = |(number, index): &(usize, usize)| {
            let device = devices[*number].clone();
            MachinePlug {
                is_switch: self.places.len() == 1
                    || device.with(|device, _| device.plant().plugs().len() == 1),
                device,
                index: *index,
            }
        };
        let cords: Vec<MachinePlug> = self.places.iter().map(to_plug).collect();
        let mut driver = MachineDriver {
            cords: cords.clone(),
            machine: self,
            backend,
            is_running: Arc::clone(&handle.is_running),
            boots_at: None,
        };
        let synced = if driver.backend.status.is_some() {
            driver.sync_plugs()
        } else {
            driver.set(driver.supply(None))
        };
        synced.map_err(input_error)?;

        // From now on, each order for a plug wakes the driver's thread.
        let takes_image = driver.backend.image_filter();
        let thread = thread::spawn(move || driver.run());
        let waker = clock::thread_waker(thread.thread().clone());
        cords.iter().for_each(|cord| cord.with(|plant| plant.drive(cord.index, waker.clone(), takes_image)));
        waker.wake();
        Ok(handle)
    }
}

/// An emulated plug that powers a machine.
#[derive(Clone)]
struct MachinePlug {
    device: DeviceHandle,
    index: usize,
    /// Whether this is the BMC or the only plug, which shows the state of the machine. Other plugs are feeds,
    /// of which one is enough.
    is_switch: bool,
}

impl MachinePlug {
    fn with<T>(&self, act: impl FnOnce(&mut Plant) -> T) -> T {
        self.device.with(|device, _| act(device.plant_mut()))
    }

    fn power(&self) -> Power {
        self.with(|plant| plant.plugs()[self.index].power())
    }

    /// Returns how long it is until its next order is due, and that order.
    fn next_order(&self) -> Option<(Duration, Power)> {
        self.with(|plant| plant.plugs()[self.index].ordered())
            .map(|(at, power)| (at.saturating_sub(self.device.now()), power))
    }

    fn confirm(&self, power: Power) {
        self.with(|plant| plant.confirm(self.index, power));
    }
}

/// The state of the thread that keeps one machine and its plugs in step.
struct MachineDriver {
    machine: Machine,
    /// All plugs of the machine: its switch, if it has one, and its feeds.
    cords: Vec<MachinePlug>,
    backend: MachineBackend,
    is_running: Arc<AtomicBool>,
    /// When the machine starts, if it has power and is still waiting for its boot delay.
    boots_at: Option<Instant>,
}

impl MachineDriver {
    fn run(mut self) {
        let mut polled_at = Instant::now();
        let mut last_error = None;
        loop {
            let mut result = (0..self.cords.len()).try_for_each(|cord| self.carry_out_orders(cord));
            if self.boots_at.take_if(|at| *at <= Instant::now()).is_some() {
                result = result.and(self.set(Power::On));
            }
            if polled_at.elapsed() >= POLL {
                result = result.and(self.sync_plugs());
                polled_at = Instant::now();
            }
            if let Err(why) = &result
                && last_error.as_ref() != Some(why)
            {
                tracing::error!("{}: {why}", self.machine.title());
            }
            last_error = result.err();
            self.show_load();

            // Sleep until the next order, the boot or the next poll is due.
            let until_boot = self.boots_at.map(|at| at.saturating_duration_since(Instant::now()));
            let until_orders = self.cords.iter().filter_map(MachinePlug::next_order).map(|(wait, _)| wait);
            thread::park_timeout(
                until_orders.chain(until_boot).fold(POLL.saturating_sub(polled_at.elapsed()), Duration::min),
            );
        }
    }

    fn feeds(&self) -> impl Iterator<Item = &MachinePlug> {
        self.cords.iter().filter(|cord| !cord.is_switch)
    }

    fn is_fed(&self) -> bool {
        self.feeds().next().is_none() || self.feeds().any(|feed| feed.power() == Power::On)
    }

    /// Returns whether the machine gets power. With `change`, it answers as if the cord at that index had
    /// that power.
    fn supply(&self, change: Option<(usize, Power)>) -> Power {
        let power_of = |index: usize| match change {
            Some((changed, power)) if changed == index => power,
            _ => self.cords[index].power(),
        };
        // The machine needs its switch, if it has one, and one of its feeds, if it has any.
        let are_all_off = |is_switch: bool| {
            let indexes = (0..self.cords.len()).filter(|index| self.cords[*index].is_switch == is_switch);
            let states: Vec<Power> = indexes.map(power_of).collect();
            !states.is_empty() && !states.contains(&Power::On)
        };
        if are_all_off(true) || are_all_off(false) { Power::Off } else { Power::On }
    }

    fn set(&mut self, power: Power) -> Result<(), String> {
        self.boots_at = None;
        let switch = self.cords.iter().find(|cord| cord.is_switch && power == Power::On);
        let boot = switch.and_then(|cord| cord.with(|plant| plant.boot_override(cord.index)));
        self.backend.boot = boot;
        self.backend.image =
            self.cords.iter().find_map(|cord| cord.with(|plant| plant.image(cord.index).cloned()));
        self.backend.set(power)?;
        if let Some(cord) = switch
            && boot.is_some_and(|boot| !boot.is_persistent)
        {
            cord.with(|plant| {
                // A client may have set the next override while the machine was starting.
                if plant.boot_override(cord.index) == boot {
                    plant.set_boot_override(cord.index, None);
                }
            });
        }
        self.is_running.store(power == Power::On, Ordering::Relaxed);
        Ok(())
    }

    fn boot(&mut self) -> Result<(), String> {
        self.boots_at = Some(Instant::now() + clock::to_duration(self.machine.boot.0));
        if self.machine.boot.0 == 0.0 { self.set(Power::On) } else { Ok(()) }
    }

    /// Carries out what is due at one plug.
    fn carry_out_orders(&mut self, cord_index: usize) -> Result<(), String> {
        let cord = self.cords[cord_index].clone();
        if let Some((Duration::ZERO, power)) = cord.next_order() {
            // Compare the supply of the machine before and after this order.
            let result = match (self.supply(None), self.supply(Some((cord_index, power)))) {
                (Power::On, Power::Off) => {
                    thread::sleep(clock::to_duration(self.machine.shutdown.0));
                    self.set(Power::Off)
                }
                (Power::Off, Power::On) => self.boot(),
                // Somebody else may have started it since the last poll.
                (Power::Off, Power::Off) if !matches!(self.backend.power(), Ok(None | Some(Power::Off))) => {
                    self.set(Power::Off)
                }
                (Power::On, Power::On) if power == Power::On && cord.is_switch => self.backend.wake(),
                _ => Ok(()),
            };
            result.inspect_err(|_| cord.with(|plant| plant.give_up(cord.index)))?;
            cord.confirm(power);
        }
        for signal in cord.with(|plant| plant.take_signals(cord.index)) {
            match signal {
                _ if !self.is_running.load(Ordering::Relaxed) => {}
                PowerCommand::Reset => self.set(Power::Off).and_then(|()| self.boot())?,
                PowerCommand::Nmi => self.backend.interrupt()?,
                _ => {
                    let was_asked = self.backend.shut_down()?;
                    // A machine that cannot be asked to shut down is switched off.
                    if !was_asked {
                        self.set(Power::Off)?;
                        cord.confirm(Power::Off);
                    }
                }
            }
        }
        Ok(())
    }

    /// Updates the plugs if the machine has started or stopped without an order.
    fn sync_plugs(&mut self) -> Result<(), String> {
        let Some(power) = self.backend.poll()? else { return Ok(()) };
        if self.boots_at.is_some() {
            return Ok(());
        }
        self.is_running.store(power == Power::On, Ordering::Relaxed);
        if power != self.supply(None) {
            // The switch follows the machine. The feeds do so only if it runs although all of them are off.
            let needs_feeds = !self.is_fed();
            self.cords
                .iter()
                .filter(|cord| cord.is_switch || needs_feeds)
                .for_each(|cord| cord.confirm(power));
        }
        Ok(())
    }

    /// Divides the load among the feeds that are on. If none is on, the BMC stops answering.
    fn show_load(&self) {
        let is_busy = self.is_running.load(Ordering::Relaxed) || self.boots_at.is_some();
        let watts = if is_busy {
            self.machine.load.map_or(DEFAULT_LOAD_WATTS, |load| load.0)
        } else {
            self.machine.standby.map_or(DEFAULT_STANDBY_WATTS, |load| load.0)
        };
        let feeds = self.feeds().filter(|feed| feed.power() == Power::On).count();
        let is_fed = self.is_fed();
        for cord in &self.cords {
            let share = if cord.is_switch { watts } else { watts / feeds.max(1) as f64 };
            cord.with(|plant| plant.set_watts(cord.index, share as u32));
            if cord.is_switch {
                cord.device.with(|device, _| device.set_powered(is_fed));
            }
        }
    }
}
