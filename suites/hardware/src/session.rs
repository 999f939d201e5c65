//! One run's use of a node, from its reservation until it is restored.

mod cases;
mod outstanding;
mod restoring;
mod timeline;

use std::fs::File;
use std::process::Command;
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use fencelab_devices::Power;
use fencelab_suites::{Action, StopHandle};

use crate::access::DeviceAccess;
use crate::guard::SwitchPermit;
use crate::interlock::NodeInterlock;
use crate::inventory::LabNode;
use crate::journal::OrderPurpose;
use crate::supervisor_link::SupervisorProcess;
use crate::witness::{RUN_POLL_SECONDS, WitnessThreads};
use crate::{Error, NodeStatus, StateStore, clock, reservation};

/// The user is told about any wait that is longer than this.
const ANNOUNCED_WAIT_SECONDS: f64 = 15.0;
/// The pause between two attempts to read a BMC.
const BMC_RETRY_SECONDS: f64 = 2.0;

/// The state of each outlet of a node. `None` means that it is unknown, or is to be left as it is.
type OutletStates = Vec<Option<Power>>;

/// A run's exclusive use of a node, with its witnesses, its interlock and its supervisor.
pub struct NodeSession<'a> {
    node: Arc<LabNode>,
    access: Arc<DeviceAccess>,
    watch: WitnessThreads,
    status: Arc<Mutex<NodeStatus>>,
    interlock: Arc<Mutex<NodeInterlock>>,
    /// The callback that tells the user about slow steps.
    notify: &'a dyn Fn(&str),
    /// A lock that makes `lab check` and the live page leave the node's witnesses to this run.
    _wanted: Option<File>,
    /// This field is dropped last, because the supervisor can restore only after the witnesses of this
    /// process have released their port.
    supervisor: Option<SupervisorProcess>,
}

impl<'a> NodeSession<'a> {
    /// Reserves a node for a test, and starts its witnesses and its supervisor. Nothing is switched. `supervisor` is a command that
    /// calls [`supervise`](crate::supervise).
    ///
    /// # Errors
    /// Another run has the node, an earlier run has not restored it, or an operation on this machine fails.
    pub fn open(
        node: &Arc<LabNode>,
        access: &Arc<DeviceAccess>,
        store: &StateStore,
        supervisor: Command,
        notify: &'a dyn Fn(&str),
    ) -> Result<Self, Error> {
        let mut interlock = NodeInterlock::reserve(node, store, notify)?;
        if let Some(run) = interlock.unfinished() {
            return Err(run.error());
        }
        let wanted = store.lock(&format!("{}.wanted", node.key()))?;
        let watch = WitnessThreads::start(node, access, store, RUN_POLL_SECONDS)?;
        let supervisor = if node.allow.is_empty() {
            None
        } else {
            Some(SupervisorProcess::start(supervisor, node, store)?)
        };
        interlock.supervisor = supervisor.as_ref().map(|supervisor| supervisor.link.clone());
        interlock.hold_place(OrderPurpose::Testing)?;
        let mut session = Self::new(interlock, node, access, store, watch, Some(wanted), notify);
        session.supervisor = supervisor;
        Ok(session)
    }

    /// Continues a run that has died. If the witnesses cannot start, the outlets are still restored, but that is not confirmed.
    pub(crate) fn for_restoring(
        interlock: NodeInterlock,
        node: &Arc<LabNode>,
        access: &Arc<DeviceAccess>,
        store: &StateStore,
        notify: &'a dyn Fn(&str),
    ) -> Self {
        let wanted = store.lock(&format!("{}.wanted", node.key())).ok();
        let watch = WitnessThreads::start(node, access, store, RUN_POLL_SECONDS)
            .unwrap_or_else(WitnessThreads::failed);
        Self::new(interlock, node, access, store, watch, wanted, notify)
    }

    fn new(
        interlock: NodeInterlock,
        node: &Arc<LabNode>,
        access: &Arc<DeviceAccess>,
        store: &StateStore,
        mut watch: WitnessThreads,
        wanted: Option<File>,
        notify: &'a dyn Fn(&str),
    ) -> Self {
        let status = NodeStatus { holder: Some(reservation::current_user()), ..NodeStatus::new(node) };
        Self {
            node: Arc::clone(node),
            access: Arc::clone(access),
            status: status.publish(node, &mut watch, store),
            watch,
            interlock: Arc::new(Mutex::new(interlock)),
            notify,
            _wanted: wanted,
            supervisor: None,
        }
    }

    /// Returns a permit for some outlets of one device.
    fn permit(&self, outlets: &[usize], purpose: OrderPurpose) -> SwitchPermit {
        let plugs: Vec<usize> = outlets.iter().map(|outlet| self.node.outlets[*outlet].index).collect();
        let outlet_of: std::collections::BTreeMap<usize, usize> =
            plugs.iter().copied().zip(outlets.iter().copied()).collect();
        let interlock = Arc::clone(&self.interlock);
        let seen = Arc::clone(&self.watch.seen);
        let status = Arc::clone(&self.status);
        let decide = move |orders: &[(usize, _)]| {
            let orders: Vec<_> = orders.iter().map(|(plug, command)| (outlet_of[plug], *command)).collect();
            // The states that were read before are now out of date, even if another feed is read next.
            orders.iter().for_each(|(outlet, _): &(usize, _)| lock(&status).plugs[*outlet].power = None);
            lock(&seen).are_feeds_off = false;
            let beat = lock(&seen).evidence.last_beat();
            let mut interlock = lock(&interlock);
            interlock.note_beat(beat);
            interlock.permit(&orders, purpose)
        };
        SwitchPermit { plugs, decide: Box::new(decide) }
    }

    fn wait_until(&self, time: f64, why: &str, stop: &StopHandle) -> Result<(), Error> {
        if time > clock::now() + ANNOUNCED_WAIT_SECONDS {
            (self.notify)(&format!("Waiting {:.0} s {why}.", time - clock::now()));
        }
        if clock::wait_until(time, stop) { Ok(()) } else { Err(Error::System("interrupted".to_owned())) }
    }

    /// Waits until the last order has been carried out. Before that, a device may still report the old state.
    fn wait_for_devices(&self, stop: &StopHandle) -> Result<(), Error> {
        let time = lock(&self.interlock).quiet_at();
        self.watch_cycles(time, stop);
        self.wait_until(time, "for the last order to take effect", stop)
    }

    fn wait_for_limits(&self, outlet: usize, power: Power, stop: &StopHandle) -> Result<(), Error> {
        let time = lock(&self.interlock).allowed_at(outlet, power);
        self.wait_until(
            time,
            &format!("until the limits allow {} to be switched {power}", self.node.outlets[outlet]),
            stop,
        )
    }

    /// Reads one outlet. After an order, reading a BMC is retried for a while, because it boots with its
    /// feeds and may share the node's network port.
    fn read(&self, index: usize, stop: &StopHandle) -> Result<Power, Error> {
        let outlet = &self.node.outlets[index];
        let retry_until = if outlet.is_feed() {
            0.0
        } else {
            lock(&self.interlock).quiet_at() + self.node.limits.up_within
        };
        let mut asked_at = clock::now();
        let mut power = self.access.status(outlet, stop);
        while power.is_err()
            && clock::now() < retry_until
            && clock::wait_until(clock::now() + BMC_RETRY_SECONDS, stop)
        {
            asked_at = clock::now();
            power = self.access.status(outlet, stop);
        }

        // The status and the witnesses learn of a failed reading too, and the journal only of a state.
        let mut status = lock(&self.status);
        status.plugs[index].power = power.clone().ok();
        let states: OutletStates = status.plugs.iter().map(|plug| plug.power).collect();
        drop(status);
        lock(&self.watch.seen).are_feeds_off = !self.node.is_fed(&states);
        let power = power?;
        let beat = lock(&self.watch.seen).evidence.last_beat();
        let mut interlock = lock(&self.interlock);
        interlock.observe(index, |journal, limits| journal.note_state(power, asked_at, limits));
        interlock.note_beat(beat);
        Ok(power)
    }

    /// Reads all outlets. The BMC is skipped while all its feeds are off.
    fn read_all(&self, stop: &StopHandle) -> Result<OutletStates, Error> {
        self.wait_for_devices(stop)?;
        let mut states = Vec::new();
        for (index, outlet) in self.node.outlets.iter().enumerate() {
            let can_answer = outlet.is_feed() || self.node.is_fed(&states);
            states.push(if can_answer { Some(self.read(index, stop)?) } else { None });
        }
        Ok(states)
    }

    /// Switches one outlet, unless it has this state already.
    fn set(&self, index: usize, power: Power, purpose: OrderPurpose, stop: &StopHandle) -> Result<(), Error> {
        // A second "off" would hide whether the first one has been carried out.
        if purpose != OrderPurpose::Restoring
            && lock(&self.interlock).journals[index].orders.awaits(Power::Off)
        {
            self.settle_orders(index, Power::On, purpose, stop)?;
        }
        if self.settle_orders(index, power, purpose, stop)? == power {
            return Ok(());
        }
        if power == Power::Off && !self.node.allow.contains(&Action::Off) {
            let outlet = &self.node.outlets[index];
            let file = self.node.file.display();
            return Err(Error::Refused(format!(
                "{outlet} is not switched off, because {file} protects an outlet of the node or cannot be read"
            )));
        }
        // Restoring is not limited by the number of cycles, but it keeps the minimum time without power.
        if purpose != OrderPurpose::Restoring || power == Power::On {
            self.wait_for_limits(index, power, stop)?;
        }
        let outlet = &self.node.outlets[index];
        self.access.verify(&self.node, outlet, stop)?;
        // The interlock is asked first: through the guard, a refusal would look like silence, and the agent
        // would keep trying.
        lock(&self.interlock).permit(&[], purpose).map_err(|why| Error::Refused(why.to_string()))?;
        let call = self.access.switch(outlet, power, self.permit(&[index], purpose), stop)?;
        self.note_call(&[index], &call);
        if call.end.exit.is_success() {
            Ok(())
        } else {
            Err(call.failure(&outlet.device, &format!("switch {outlet} {power}")))
        }
    }

    /// Brings the outlets into these states.
    fn switch_all(
        &self,
        wanted: &[Option<Power>],
        purpose: OrderPurpose,
        stop: &StopHandle,
    ) -> Result<(), Error> {
        self.wait_for_devices(stop)?;
        let mut steps: Vec<(usize, Power)> =
            wanted.iter().enumerate().filter_map(|(index, power)| Some((index, (*power)?))).collect();
        // Feeds go on first and off last, so that neither the node nor its BMC loses power in between.
        steps.sort_by_key(|(index, power)| match (self.node.outlets[*index].is_feed(), power) {
            (true, Power::On) => 0,
            (false, _) => 1,
            (true, Power::Off) => 2,
        });
        let mut result = Ok(());
        for (index, power) in steps {
            // One failed device must not keep the others from bringing the node back.
            if result.is_ok() || (purpose == OrderPurpose::Restoring && power == Power::On) {
                result = result.and(self.set(index, power, purpose, stop));
            }
        }
        result
    }

    /// Checks that the outlets have these states. Returns the state of the node, and a time after which the witnesses have confirmed it.
    fn confirm_outlets(&self, wanted: &[Option<Power>], stop: &StopHandle) -> Result<(Power, f64), Error> {
        let states = self.read_all(stop)?;
        for (outlet, (state, wanted)) in self.node.outlets.iter().zip(states.iter().zip(wanted)) {
            if let (Some(state), Some(wanted)) = (state, wanted)
                && state != wanted
            {
                return Err(Error::Refused(format!(
                    "{outlet} is {state}, although it was {wanted} a moment ago"
                )));
            }
        }
        let power = self.node.power(&states);
        let since = clock::now();
        self.confirm(power, since, stop).map(|()| (power, since))
    }

    /// Waits until the witnesses prove a state for some time after `since`. A node that is on must also send beats.
    fn confirm(&self, power: Power, since: f64, stop: &StopHandle) -> Result<(), Error> {
        if let Some(error) = &self.watch.failure {
            return Err(error.clone());
        }
        let name = &self.node.name;
        let limits = self.node.limits;
        let timeout_seconds = if power == Power::On { limits.up_within } else { limits.off_within };
        let is_proven = self.watch.wait(timeout_seconds, stop, |seen| {
            let is_up = seen.evidence.beats().next_back().is_some_and(|(at, _)| at > since);
            seen.evidence.has_twins
                || (seen.evidence.state_after(since) == Some(power) && (is_up || power == Power::Off))
        });
        let seen = lock(&self.watch.seen);
        let errors: String = seen
            .errors
            .iter()
            .map(|(witness, why)| format!("; the witness {witness} fails: {why}"))
            .collect();
        let recent_power =
            seen.evidence.state_after(clock::now() - self.watch.valid.min(timeout_seconds / 2.0));
        let why = match (power, recent_power) {
            _ if seen.evidence.has_twins => {
                format!("the state of {name} is unknown, because two machines send beats under this name")
            }
            _ if seen.evidence.has_outlived_silence => format!(
                "{name} has lived on while its feeds were off and its BMC was silent, so no result of this test counts; \
                     these outlets may power its network instead"
            ),
            _ if is_proven => return Ok(()),
            _ if stop.is_requested() => "interrupted".to_owned(),
            (Power::Off, Some(Power::On)) => format!(
                "{name} is alive although its devices report it off; it has a feed that the lab's file lacks, or a device is faulty"
            ),
            (Power::Off, _) => format!(
                "the state of {name} is unknown: no witness has proven it off within {timeout_seconds} s{errors}"
            ),
            (Power::On, _) => {
                format!(
                    "{name} has sent no beat within {timeout_seconds} s, although its devices report it on"
                )
            }
        };
        Err(Error::Refused(why))
    }
}
