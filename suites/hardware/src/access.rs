//! Runs agents against real devices, always through the guard. This serves both the agent under test and the
//! agents with which the lab itself reads and restores outlets.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_devices::Power;
use fencelab_devices::fault::{FaultDirection, FaultKind};
use fencelab_suites::model::account::Account;
use fencelab_suites::model::run::AgentExit;
use fencelab_suites::{
    Action, AgentChoice, AgentJob, AgentResult, AgentRunner, AgentUnderTest, AgentVariables, Case, LoginKind,
    StopHandle, agents_for, hardware,
};

use crate::guard::{Guard, GuardTraffic, SwitchPermit, mask_secrets};
use crate::inventory::{LabNode, NodeOutlet, RealDevice};
use crate::{Error, clock, protocol};

/// The length of the longest text that an error quotes as the serial number of a device.
const QUOTED_SERIAL_MAX: usize = 64;

/// The runner through which all agents reach real devices.
pub struct DeviceAccess {
    runner: AgentRunner,
    /// The lab's own agent for each device, by the name of the device.
    agents: Mutex<BTreeMap<String, Arc<AgentUnderTest>>>,
}

/// The result of one call of an agent through the guard.
pub struct GuardedCall {
    /// The agent's exit status and output.
    pub end: AgentResult,
    /// The traffic that the guard saw.
    pub traffic: GuardTraffic,
    /// When the guard started, in seconds since 1970.
    pub(crate) origin: f64,
    /// When the agent ended, counted from `origin`.
    pub(crate) ended: Duration,
    /// Whether no order of the call is expected to act: the device has refused or ignored each, or the login was wrong.
    pub(crate) is_refused: bool,
}

impl GuardedCall {
    /// Returns the error for a failed call, with the first dropped request or else the agent's last line as
    /// the reason.
    pub(crate) fn failure(&self, device: &RealDevice, doing: &str) -> Error {
        let why = match self.traffic.dropped.first() {
            Some(reason) => reason.to_string(),
            None => mask_secrets(self.end.stderr.trim().lines().last().unwrap_or_default(), device),
        };
        // Only a program has notes about its process.
        let advice = fencelab_suites::network_advice().filter(|_| self.end.process.is_some());
        let why = why + &advice.map(|advice| format!(" ({advice})")).unwrap_or_default();
        Error::Unreachable(format!("cannot {doing} at {}: {why}", device.target))
    }
}

/// Returns the options with which an agent reaches a device.
#[must_use]
pub fn agent_options(device: &RealDevice, subject: &AgentUnderTest) -> BTreeMap<String, String> {
    let mut options = hardware::options(&device.spec, subject);
    options.extend(protocol::for_device(device).options(device).unwrap_or_default());
    options.extend(device.options.clone());
    options
}

impl DeviceAccess {
    /// Starts the runtime for guards and agents.
    ///
    /// # Errors
    /// The system cannot provide threads or a temporary folder.
    pub fn new() -> Result<Arc<Self>, Error> {
        let runner =
            AgentRunner::new(false).map_err(|error| Error::System(format!("cannot run agents: {error}")))?;
        Ok(Arc::new(Self { runner, agents: Mutex::default() }))
    }

    /// Like [`new`](Self::new), but on a full disk it returns a runner that can still run the built-in
    /// agents.
    pub(crate) fn for_restoring() -> Result<Arc<Self>, Error> {
        Self::new().or_else(|error| {
            let runner = AgentRunner::for_builtin_agents().map_err(|_| error)?;
            Ok(Arc::new(Self { runner, agents: Mutex::default() }))
        })
    }

    /// Runs an agent through a new guard.
    ///
    /// # Errors
    /// The guard cannot start, or `stop` was requested.
    pub fn call(
        &self,
        device: &RealDevice,
        subject: &AgentUnderTest,
        case: &Case,
        permit: SwitchPermit,
        watches_tools: bool,
        stop: &StopHandle,
    ) -> Result<GuardedCall, Error> {
        let _turn = device.take_turn();
        let login = device.login.credentials();
        // The wrong password is not derived from the right one, which it could reveal.
        let password =
            if case.login == LoginKind::WrongPassword { "Zq-not-the-one".to_owned() } else { login.password };
        let account = Account { user: login.user, password };
        // The guard has to read what the agent sends, also with a wrong login.
        let mut guarded_device = device.clone();
        let sent_login = account.for_login(case.login);
        for (key, value) in [
            ("user", &sent_login.user),
            ("password", &sent_login.password),
            ("community", &sent_login.password),
        ] {
            guarded_device.login.0.entry(key.to_owned()).and_modify(|entry| entry.clone_from(value));
        }
        let guard = self.runner.runtime.block_on(async {
            Guard::start_in(&subject.agent.network()?, &guarded_device, permit, case.faults.clone())
        });
        let guard = guard
            .map_err(|error| Error::System(format!("cannot start the guard for {}: {error}", device.name)))?;
        let origin = clock::now() - guard.now().as_secs_f64();

        // Run the agent, and stop the guard even if the agent was interrupted.
        let secret_options = protocol::for_device(device).secret_options(device);
        let job = AgentJob {
            subject,
            spec: &device.spec,
            case,
            place: guard.place.clone(),
            account,
            secret_options,
            watches_tools,
            authority: None,
            device: None,
            sandbox: None,
        };
        let outcome =
            self.runner.call(&job, stop).map(|(end, at)| (end, guard.now().saturating_sub(at.elapsed())));
        let traffic = guard.finish();
        let (end, ended) = outcome.ok_or_else(|| Error::System("interrupted".to_owned()))?;

        let is_refused = are_orders_refused(device, case, &traffic);
        Ok(GuardedCall { end, traffic, origin, ended, is_refused })
    }

    /// Finds the lab's own agents for a node now, so that restoring it later needs no files.
    pub(crate) fn prepare(&self, node: &LabNode) -> Result<(), Error> {
        node.outlets.iter().try_for_each(|outlet| self.own_agent(&outlet.device).map(drop))
    }

    /// Returns the agent with which the lab itself reads and restores a device.
    fn own_agent(&self, device: &RealDevice) -> Result<Arc<AgentUnderTest>, Error> {
        if let Some(subject) = lock(&self.agents).get(&device.name) {
            return Ok(Arc::clone(subject));
        }
        let input_error = |what: String| Error::Input(format!("[device.{}]: {what}", device.name));
        let choice =
            device.agent.as_ref().and_then(|agent| agent.parse().ok()).unwrap_or(AgentChoice::Builtin);
        let agent = agents_for(&device.spec, &[choice])
            .map_err(|error| input_error(error.to_string()))?
            .into_iter()
            .next();
        let agent = agent.ok_or_else(|| {
            input_error(format!(
                "no built-in agent knows {}; set `agent` to one that you trust to restore it",
                device.spec.id
            ))
        })?;
        let subject = Arc::new(
            hardware::load_agent(agent, &AgentVariables::default(), &device.spec).map_err(input_error)?,
        );
        lock(&self.agents).insert(device.name.clone(), Arc::clone(&subject));
        Ok(subject)
    }

    /// Runs the lab's own agent for one outlet.
    fn own_call(
        &self,
        outlet: &NodeOutlet,
        action: Action,
        permit: SwitchPermit,
        stop: &StopHandle,
    ) -> Result<GuardedCall, Error> {
        let device = &outlet.device;
        let subject = self.own_agent(&outlet.device)?;
        let mut options = agent_options(device, &subject);
        // The agent polls until the plug has changed, so it need not wait first.
        options.entry("power_wait".to_owned()).or_insert("0".to_owned());
        let case = hardware::case(&device.spec, &subject, action, std::slice::from_ref(outlet.id()), options);
        self.call(device, &subject, &case, permit, false, stop)
    }

    /// Returns the state that the device reports for an outlet.
    pub(crate) fn status(&self, outlet: &NodeOutlet, stop: &StopHandle) -> Result<Power, Error> {
        let call = self.own_call(outlet, Action::Status, SwitchPermit::read_only(), stop)?;
        match call.end.exit {
            AgentExit::Code(0) => Ok(Power::On),
            AgentExit::Code(2) => Ok(Power::Off),
            _ => Err(call.failure(&outlet.device, &format!("read {outlet}"))),
        }
    }

    /// Asks the lab's own agent to switch an outlet.
    pub(crate) fn switch(
        &self,
        outlet: &NodeOutlet,
        power: Power,
        permit: SwitchPermit,
        stop: &StopHandle,
    ) -> Result<GuardedCall, Error> {
        self.own_call(outlet, if power == Power::On { Action::On } else { Action::Off }, permit, stop)
    }

    /// Checks by the device's serial number and the outlet's name that an outlet is the one that the lab file
    /// means.
    pub(crate) fn verify(&self, node: &LabNode, outlet: &NodeOutlet, stop: &StopHandle) -> Result<(), Error> {
        self.identity_problems(node, outlet, stop).into_iter().next().map_or(Ok(()), Err)
    }

    /// Returns all that [`Self::verify`] refuses an outlet for.
    pub(crate) fn identity_problems(
        &self,
        node: &LabNode,
        outlet: &NodeOutlet,
        stop: &StopHandle,
    ) -> Vec<Error> {
        let (texts, list) = match self.read_identity(outlet, stop) {
            Ok(identity) => identity,
            Err(error) => return vec![error],
        };
        let mut problems = Vec::from_iter(check_serial(node, &outlet.device, texts).err());
        if let Some(wanted) = &outlet.name
            && let Err(what) = check_name(&list, outlet.id(), wanted)
        {
            problems.push(Error::Refused(format!("{outlet} {what}")));
        }
        problems
    }

    /// Returns the texts in which a device may report its serial number, and for a feed its list of outlets.
    fn read_identity(&self, outlet: &NodeOutlet, stop: &StopHandle) -> Result<(Vec<String>, String), Error> {
        let device = &outlet.device;
        let identity = protocol::for_device(device).identity(device);
        let identity = identity.map_err(|error| {
            Error::Unreachable(format!(
                "cannot read the serial number of {} at {}: {error}",
                device.name, device.target
            ))
        })?;
        // The agent has to run if a feed's name must be checked in its list, or if there is no other way to
        // see the serial number.
        let action = if outlet.is_feed() { Action::List } else { Action::Monitor };
        let listing = if identity.is_none() || outlet.is_feed() {
            Some(self.own_call(outlet, action, SwitchPermit::read_only(), stop)?)
        } else {
            None
        };
        if let Some(call) = &listing
            && !call.end.exit.is_success()
        {
            return Err(call.failure(device, &format!("read the outlets of {}", device.name)));
        }
        // If the protocol has no request for the serial number, it must appear somewhere in the device's
        // answers to the agent.
        let texts = match (identity, &listing) {
            (Some(texts), _) => texts,
            (None, Some(call)) => vec![String::from_utf8_lossy(&call.traffic.answers).into_owned()],
            (None, None) => Vec::new(),
        };
        Ok((texts, listing.map(|call| call.end.stdout).unwrap_or_default()))
    }
}

/// Returns whether no order of a call is expected to act: the login was wrong, or the device has refused or
/// ignored each order.
fn are_orders_refused(device: &RealDevice, case: &Case, traffic: &GuardTraffic) -> bool {
    let queries = protocol::for_device(device);
    // Under a fault, the answer that follows an order may belong to another request.
    let is_refusal =
        |at| case.faults.is_empty() && traffic.answer_to(at).is_some_and(|answer| queries.is_refusal(answer));
    let only_delays_requests = !case.faults.is_empty()
        && case.faults.iter().all(|fault| {
            matches!(fault.kind, FaultKind::Delay(_))
                && fault.scope.direction == Some(FaultDirection::ToDevice)
        });
    case.login != LoginKind::Right
        || traffic.orders.iter().all(|(at, _)| is_refusal(*at))
        || (only_delays_requests && queries.has_ignored_delayed_orders(&traffic.dialogue))
}

/// The reason why an outlet cannot be switched by its name. The message follows the name of the outlet.
#[derive(Debug, Eq, PartialEq, thiserror::Error)]
enum OutletNameError {
    #[error("is not in the device's list exactly once; check `like` and `outlet`")]
    NotListedOnce,
    #[error(
        "is called {listed:?} on the device, and {wanted:?} in the lab's file; check the cables and both names"
    )]
    OtherName { listed: String, wanted: String },
    #[error(
        "shares the name {name:?} with outlet {other:?}, so an order could reach both; rename one of them on the device"
    )]
    Shared { name: String, other: String },
}

/// Checks that an agent's list has an outlet under this name, and that an order by the name can reach no other outlet.
fn check_name(list: &str, id: &str, wanted: &str) -> Result<(), OutletNameError> {
    let outlets = list.lines().map(|line| line.split_once([',', ' ']).unwrap_or((line, "")));
    let (with_id, others): (Vec<_>, Vec<_>) =
        outlets.map(|(plug, name)| (plug, name.trim())).partition(|(plug, _)| *plug == id);
    let [(_, name)] = with_id[..] else {
        return Err(OutletNameError::NotListedOnce);
    };
    // Virtual machines have no number besides their name.
    if name != wanted && id != wanted {
        return Err(OutletNameError::OtherName { listed: name.to_owned(), wanted: wanted.to_owned() });
    }
    let is_wanted = |text: &str| !text.is_empty() && text.to_lowercase() == wanted.to_lowercase();
    match others.iter().find(|(plug, name)| is_wanted(plug) || is_wanted(name)) {
        Some((other, _)) => {
            Err(OutletNameError::Shared { name: wanted.to_owned(), other: (*other).to_owned() })
        }
        None => Ok(()),
    }
}

/// Checks that `texts` contain the serial number of the device and, for a node that may be switched, no
/// protected one.
fn check_serial(node: &LabNode, device: &RealDevice, mut texts: Vec<String>) -> Result<(), Error> {
    let is_reported = |serial: &&String| texts.iter().any(|text| has_word(text, serial));
    let name = &device.name;
    let target = &device.target;
    if !node.allow.is_empty()
        && let Some(serial) = node.protected_serials.iter().find(is_reported)
    {
        return Err(Error::Refused(format!(
            "{name} at {target} reports the protected serial number {serial}; check its address"
        )));
    }
    if is_reported(&&device.serial) {
        return Ok(());
    }
    // A whole dialogue would not help, and may hold tokens.
    texts.retain(|text| (1..=QUOTED_SERIAL_MAX).contains(&text.trim().len()));
    texts.dedup();
    if device.serial.is_empty() {
        return Err(Error::Refused(match texts.first() {
            Some(first) => format!(
                "{name} at {target} reports {}; if that is the right device, add `serial = {:?}` to [device.{name}]",
                mask_secrets(&texts.join(" and "), device),
                mask_secrets(first.trim(), device)
            ),
            None => format!(
                "{name} at {target} shows no serial number in a known place; add the one on its label as `serial`, and if need be `serial-at`"
            ),
        }));
    }
    let reported = if texts.is_empty() {
        "another serial number or none (see `serial-at`)".to_owned()
    } else {
        mask_secrets(&texts.join(" and "), device)
    };
    Err(Error::Refused(format!(
        "{name} at {target} reports {reported}, and the lab's file has `serial = {:?}`; check its address, and that number",
        device.serial
    )))
}

/// Returns whether a word is in a text, and not only as a part of a longer one.
fn has_word(text: &str, word: &str) -> bool {
    let text = text.to_uppercase();
    let word = word.trim().to_uppercase();
    let is_word_char = |c: char| c.is_alphanumeric() || "-_".contains(c);
    !word.is_empty()
        && text.match_indices(&word).any(|(at, _)| {
            !text[..at].ends_with(is_word_char) && !text[at + word.len()..].starts_with(is_word_char)
        })
}

#[cfg(test)]
mod tests {
    use super::{OutletNameError, check_name};

    #[test]
    fn a_name_must_belong_to_one_outlet() {
        assert_eq!(check_name("1,web-b\n2,\n3,web\n", "3", "web"), Ok(()));
        for (list, wanted) in [("1,web\n3,web", "web"), ("3,web\n4,WEB ", "web"), ("1,a\n3,1", "1")] {
            assert!(matches!(check_name(list, "3", wanted), Err(OutletNameError::Shared { .. })), "{list}");
        }
    }
}
