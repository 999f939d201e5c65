//! A node in the hands of one run: from its reservation until it is restored.

mod play;
mod truth;

use std::fs::File;
use std::sync::{Arc, Mutex};

use fencelab_devices::Power;
use fencelab_suites::Stop;

use crate::access::Access;
use crate::guard::Permit;
use crate::interlock::{self, Interlock};
use crate::inventory::Node;
use crate::witness::{BRISK, Watch};
use crate::{Error, Status, Store, clock, lock};

/// The state of each outlet of a node. `None` is unknown, or to be left as it is.
type States = Vec<Option<Power>>;

/// A reserved and watched node.
pub struct Session<'a> {
    node: Arc<Node>,
    access: Arc<Access>,
    watch: Watch,
    status: Arc<Mutex<Status>>,
    interlock: Arc<Mutex<Interlock>>,
    /// Shows the user what takes long.
    say: &'a dyn Fn(&str),
    _wanted: File,
}

impl<'a> Session<'a> {
    /// Reserves a node and starts its witnesses. Nothing is switched.
    ///
    /// # Errors
    /// Somebody else has the node.
    pub fn open(
        node: &Arc<Node>,
        access: &Arc<Access>,
        store: &Store,
        say: &'a dyn Fn(&str),
    ) -> Result<Self, Error> {
        let interlock = Arc::new(Mutex::new(Interlock::reserve(node, store)?));
        let wanted = store.lock(&format!("{}.wanted", node.key()))?;
        let mut watch = Watch::start(node, access, store, BRISK)?;
        let status =
            Status { holder: Some(interlock::user()), ..Status::new(node) }.publish(node, &mut watch, store);
        Ok(Self {
            node: Arc::clone(node),
            access: Arc::clone(access),
            watch,
            status,
            interlock,
            say,
            _wanted: wanted,
        })
    }

    /// Returns whether a run has left something to restore, or is still going on.
    ///
    /// # Errors
    /// A journal cannot be read.
    pub fn is_unfinished(node: &Node, store: &Store) -> Result<bool, Error> {
        node.outlets.iter().try_fold(false, |any, outlet| {
            Ok(any || interlock::Journal::of(store, outlet)?.unfinished.is_some())
        })
    }

    /// Restores what an earlier run has left, unless the node is broken.
    ///
    /// # Errors
    /// The node is broken, or turns out to be.
    pub fn resume(&self) -> Result<(), Error> {
        let broken = lock(&self.interlock).unfinished().and_then(|run| run.broken.clone());
        broken.map_or_else(|| self.restore(), |why| Err(self.broken(&why)))
    }

    /// Brings the outlets back into the states in the journal, and has the witnesses confirm it. Ctrl-C does not stop this.
    ///
    /// # Errors
    /// That has failed. The node is marked as broken, and stays reserved.
    pub fn restore(&self) -> Result<(), Error> {
        if lock(&self.interlock).unfinished().is_none() {
            return Ok(());
        }
        (self.say)(&format!("Restoring {}.", self.node.name));
        lock(&self.status).doing = Some("restoring".to_owned());
        let found = lock(&self.interlock).found.clone();
        let result = self.bring(&found, true, &Stop::default()).map_err(|error| error.to_string());
        lock(&self.interlock).finish(result.as_ref().err().map(String::as_str))?;
        (self.say)(&format!(
            "{} is {}, as its witnesses confirm.",
            self.node.name,
            result.map_err(|why| self.broken(&why))?.0
        ));
        Ok(())
    }

    /// Gives up the journal without switching, after a person has looked after the node.
    ///
    /// # Errors
    /// The journal cannot be written.
    pub fn forget(&self) -> Result<(), Error> {
        lock(&self.interlock).finish(None)
    }

    fn broken(&self, why: &str) -> Error {
        Error::Refused(format!(
            "{0} is broken and stays reserved: {why}. Fix that, then run `fencelab lab restore {0}`",
            self.node.name
        ))
    }

    /// Returns a permit for some outlets of one device.
    fn permit(&self, outlets: &[usize], is_restoring: bool) -> Permit {
        let plugs: Vec<usize> = outlets.iter().map(|outlet| self.node.outlets[*outlet].index).collect();
        let outlet_of: std::collections::BTreeMap<usize, usize> =
            plugs.iter().copied().zip(outlets.iter().copied()).collect();
        let interlock = Arc::clone(&self.interlock);
        let decide = move |orders: &[(usize, _)]| {
            let orders: Vec<_> = orders.iter().map(|(plug, command)| (outlet_of[plug], *command)).collect();
            lock(&interlock).permit(&orders, is_restoring)
        };
        Permit { plugs, decide: Box::new(decide) }
    }

    fn wait_until(&self, time: f64, why: &str, stop: &Stop) -> Result<(), Error> {
        if time > clock::now() + 15.0 {
            (self.say)(&format!("Waiting {:.0} s {why}.", time - clock::now()));
        }
        clock::wait_until(time, stop).then_some(()).ok_or_else(|| Error::System("interrupted".to_owned()))
    }

    /// Waits until the last order has been carried out. Before that, a device may still report the old state.
    fn wait_for_devices(&self, stop: &Stop) -> Result<(), Error> {
        let time = lock(&self.interlock).quiet_at();
        self.wait_until(time, "for the last order to take effect", stop)
    }

    fn wait_for_limits(&self, outlet: usize, power: Power, stop: &Stop) -> Result<(), Error> {
        let time = lock(&self.interlock).allowed_at(outlet, power);
        self.wait_until(
            time,
            &format!("until the limits allow {} to be switched {power}", self.node.outlets[outlet]),
            stop,
        )
    }

    /// Reads one outlet. After an order a BMC gets time, because it boots with its feeds and may share the node's network port.
    fn read(&self, index: usize, stop: &Stop) -> Result<Power, Error> {
        let outlet = &self.node.outlets[index];
        let until = if outlet.is_feed() {
            0.0
        } else {
            lock(&self.interlock).quiet_at() + self.node.limits.up_within
        };
        let mut power = self.access.status(outlet, stop);
        while power.is_err() && clock::now() < until && clock::wait_until(clock::now() + 2.0, stop) {
            power = self.access.status(outlet, stop);
        }
        lock(&self.status).plugs[index].power = power.clone().ok();
        power.inspect(|power| lock(&self.interlock).saw(index, *power))
    }

    fn read_all(&self, stop: &Stop) -> Result<States, Error> {
        self.wait_for_devices(stop)?;
        let mut states = Vec::new();
        for (index, outlet) in self.node.outlets.iter().enumerate() {
            states.push(
                (outlet.is_feed() || self.node.is_fed(&states))
                    .then(|| self.read(index, stop))
                    .transpose()?,
            );
        }
        Ok(states)
    }

    fn set(&self, index: usize, power: Power, is_restoring: bool, stop: &Stop) -> Result<(), Error> {
        let mut now = self.read(index, stop)?;
        // An order that is still on its way would undo what is set here.
        while lock(&self.interlock).journals[index].awaited.is_some_and(|(awaited, _)| awaited != power) {
            self.wait_until(clock::now() + BRISK, "", stop)?;
            now = self.read(index, stop)?;
        }
        if now == power {
            return Ok(());
        }
        if !is_restoring || power == Power::On {
            self.wait_for_limits(index, power, stop)?;
        }
        let outlet = &self.node.outlets[index];
        self.access.verify(&self.node, outlet, stop)?;
        // Behind the guard, a refusal would look like silence, and the agent would keep trying.
        lock(&self.interlock).permit(&[], is_restoring).map_err(Error::Refused)?;
        self.access.switch(outlet, power, self.permit(&[index], is_restoring), stop)
    }

    /// Brings the outlets into these states. Returns the state of the node, and a time after which the witnesses have confirmed it.
    fn bring(
        &self,
        wanted: &[Option<Power>],
        is_restoring: bool,
        stop: &Stop,
    ) -> Result<(Power, f64), Error> {
        self.wait_for_devices(stop)?;
        let mut steps: Vec<(usize, Power)> =
            wanted.iter().enumerate().filter_map(|(index, power)| Some((index, (*power)?))).collect();
        // Feeds go on first and off last, so that neither the node nor its BMC loses power in between.
        steps.sort_by_key(|(index, power)| {
            if self.node.outlets[*index].is_feed() { 2 * u8::from(*power == Power::Off) } else { 1 }
        });
        let mut result = Ok(());
        for (index, power) in steps {
            // One failed device must not keep the others from bringing the node back.
            if result.is_ok() || (is_restoring && power == Power::On) {
                result = result.and(self.set(index, power, is_restoring, stop));
            }
        }
        result?;
        let states = self.read_all(stop)?;
        for (outlet, (state, wanted)) in self.node.outlets.iter().zip(states.iter().zip(wanted)) {
            if let Some((state, wanted)) = state.zip(*wanted).filter(|(state, wanted)| state != wanted) {
                return Err(Error::Refused(format!(
                    "{outlet} is {state}, although it was {wanted} a moment ago"
                )));
            }
        }
        let (power, since) = (self.node.power(&states), clock::now());
        self.confirm(power, since, stop).map(|()| (power, since))
    }

    /// Waits until the witnesses prove a state for some time after `since`. A node that is on must also send beats.
    fn confirm(&self, power: Power, since: f64, stop: &Stop) -> Result<(), Error> {
        let (name, limits) = (&self.node.name, self.node.limits);
        let patience = if power == Power::On { limits.up_within } else { limits.off_within };
        let is_proven = self.watch.wait(patience, stop, |seen| {
            let is_up = seen.evidence.beats().next_back().is_some_and(|(at, _)| at > since);
            seen.evidence.has_twins
                || (seen.evidence.after(since) == Some(power) && (is_up || power == Power::Off))
        });
        let seen = lock(&self.watch.seen);
        let errors: String = seen
            .errors
            .iter()
            .map(|(witness, why)| format!("; the witness {witness} fails: {why}"))
            .collect();
        Err(Error::Refused(
            match (power, seen.evidence.after(clock::now() - self.watch.valid.min(patience / 2.0))) {
                _ if seen.evidence.has_twins => {
                    format!("the state of {name} is unknown, because two machines send beats under this name")
                }
                _ if is_proven => return Ok(()),
                _ if stop.is_asked() => "interrupted".to_owned(),
                (Power::Off, Some(Power::On)) => format!(
                    "{name} is alive although its devices report it off; it has a feed that the lab's file lacks, or a device is faulty"
                ),
                (Power::Off, _) => format!(
                    "the state of {name} is unknown: no witness has proven it off within {patience} s{errors}"
                ),
                (Power::On, _) => {
                    format!("{name} has sent no beat within {patience} s, although its devices report it on")
                }
            },
        ))
    }
}
