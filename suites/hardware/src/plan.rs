//! Plans a test on a real node. A plan lists what the run would do, and its id is the permission to do
//! exactly that.

use std::fmt::Write as _;
use std::sync::Arc;

use fencelab_devices::Power;
use fencelab_suites::hardware::{self, HardwareSchedule, LabPermissions};
use fencelab_suites::report::HardwareRun;
use fencelab_suites::{Action, Agent, LoginKind, Plan, Suite, agents_for};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::clock::{self, HOUR};
use crate::inventory::{LabInventory, LabNode, NodeOutlet, RealDevice};
use crate::journal::Journal;
use crate::witness::BMC_SILENCE;
use crate::witness::evidence::SILENCE;
use crate::{Error, StateStore, access, protocol};

/// Options with which an agent could bypass the guard, or ask for other plugs than those of the case.
const RESERVED_OPTIONS: [&str; 7] = ["ip", "ipaddr", "ipport", "port_as_ip", "plug", "port", "action"];

/// The number of hex digits of a plan's digest that form its id.
const ID_DIGITS: usize = 8;

/// The plan for testing one agent on one node.
pub struct TestPlan {
    node: Arc<LabNode>,
    /// The outlets that the agent is asked for, by their index in the node. They belong to one device.
    pub(crate) outlets: Vec<usize>,
    pub(crate) agent: String,
    pub(crate) schedule: HardwareSchedule,
    /// Whether options have left out cases that the lab allows.
    is_narrowed: bool,
    /// The digest of the files that the plan depends on.
    sources: Sha256,
}

/// The record of an issued plan in the state folder.
#[derive(Deserialize, Serialize)]
struct IssuedPlan {
    digest: String,
    made: f64,
}

impl TestPlan {
    /// Plans the suites of `plan`, and fills in its device and plugs. `via` names the device, if the agent does not make that clear.
    ///
    /// # Errors
    /// Something is asked for that cannot be done safely on hardware.
    pub fn new(
        lab: &LabInventory,
        node: &Arc<LabNode>,
        via: Option<&str>,
        plan: &mut Plan,
    ) -> Result<Self, Error> {
        if let Some(fault) = plan.faults.iter().flatten().find(|fault| !hardware::is_safe(fault)) {
            return Err(Error::Refused(format!(
                "the guard cannot make the fault `{fault}`; it makes drop, delay, duplicate and reorder, and cut and split with @from-device"
            )));
        }
        if node.beats.is_none() {
            return Err(Error::Input(format!(
                "{} has no witness `beats`, so nothing can be judged",
                node.name
            )));
        }
        let has_suites =
            [Suite::Conformance, Suite::Properties].iter().all(|suite| plan.suites.contains(suite));
        let is_narrowed = plan.is_narrowed() || plan.faults.is_some() || !has_suites;
        let (first, agent) = choose_outlet_and_agent(node, via, plan)?;
        let device = &node.outlets[first].device;
        let subject =
            Arc::new(hardware::load_agent(agent, &plan.environment, &device.spec).map_err(Error::Input)?);
        check_options(plan, device)?;

        // Choose the outlets that the agent is asked for.
        let is_on_device = |index: &usize| node.outlets[*index].device.name == device.name;
        let mut outlets: Vec<usize> = (first..node.outlets.len()).filter(is_on_device).collect();
        if let Some(plug) =
            plan.plugs.iter().find(|plug| outlets.iter().all(|index| node.outlets[*index].id() != *plug))
        {
            return Err(Error::Refused(format!(
                "plug {plug} of {} does not belong to {}",
                device.name, node.name
            )));
        }
        outlets.retain(|index| plan.plugs.is_empty() || plan.plugs.contains(node.outlets[*index].id()));
        if !hardware::takes_several(&device.spec, &subject, node.outlets[first].id()) {
            outlets.truncate(1);
        }
        plan.plugs = outlets.iter().map(|index| node.outlets[*index].id().clone()).collect();
        // An agent is asked about one switch of a stack at a time.
        plan.plugs = hardware::case(&device.spec, &subject, Action::Off, &plan.plugs, plan.options.clone())
            .plugs()
            .cloned()
            .collect();
        outlets.retain(|index| plan.plugs.contains(node.outlets[*index].id()));
        plan.devices = vec![Arc::clone(&device.spec)];
        plan.paths.insert(device.spec.id.clone(), node.name.clone());
        plan.again.extend(["--via".to_owned(), device.name.clone()]);

        // In a reboot the node must stay off for as long as the limits and the witnesses need.
        let off_seconds = node.limits.off_at_least.max(node.load.map_or(0.0, |load| load.lag.0) + 2.0)
            + device.spec.plant.timing.off.as_secs_f64();
        let options = |action| {
            let mut options = access::agent_options(device, &subject);
            if action == Action::Reboot {
                options.insert("power_wait".to_owned(), off_seconds.ceil().to_string());
            }
            options.extend(plan.options.clone());
            options
        };

        // Schedule only the cases that the node allows, and that its witnesses can judge.
        let reboot_obstacle = why_no_reboot_is_seen(node, &node.outlets[first]);
        if let Some(why) = reboot_obstacle
            && plan.action == Some(Action::Reboot)
        {
            return Err(Error::Refused(format!(
                "no witness could judge a reboot through {}: {why}",
                device.name
            )));
        }
        let can_see_reboot = reboot_obstacle.is_none();
        let allowed = LabPermissions {
            actions: node
                .allow
                .iter()
                .copied()
                .filter(|action| can_see_reboot || *action != Action::Reboot)
                .collect(),
            wrong_logins: node.limits.wrong_logins,
            arguments: protocol::for_device(device).secret_options(device).is_empty(),
        };
        let mut schedule =
            HardwareSchedule::new(plan, Arc::clone(&device.spec), Arc::clone(&subject), &allowed, &options);
        if node.allow.is_empty() {
            schedule.keep_only(plan.power.unwrap_or(Power::On));
        }
        if schedule.runs().next().is_none() {
            return Err(Error::Refused(format!(
                "none of these cases can run on {} ({})",
                node.name,
                crate::NodeStatus::new(node).allowed
            )));
        }
        if !node.allow.is_empty() {
            check_witnesses(node, first)?;
        }

        // The id covers everything that decides what the run does, so that any change makes the permission
        // void.
        let mut sources = Sha256::new()
            .chain_update(&lab.text)
            .chain_update(format!("{:?}", (&node.name, &outlets, &plan.environment)));
        for outlet in node.outlets.iter().chain(&node.meters) {
            for file in outlet.device.spec.folder.description() {
                sources.update(Sha256::digest(file));
            }
        }
        if let Agent::External(path) = &subject.agent {
            sources.update(std::fs::read(path).unwrap_or_default());
        }
        Ok(Self {
            node: Arc::clone(node),
            outlets,
            agent: subject.agent.to_string(),
            schedule,
            is_narrowed,
            sources,
        })
    }

    /// Returns what the report says was tested.
    pub(crate) fn subject(&self) -> HardwareRun {
        let device = &self.node.outlets[self.outlets[0]].device;
        HardwareRun {
            node: self.node.name.clone(),
            device: device.name.clone(),
            serial: device.serial.clone(),
            narrowed: self.is_narrowed,
            ..HardwareRun::default()
        }
    }

    fn digest(&self) -> String {
        let cases = format!("{:?}", self.schedule.runs().collect::<Vec<_>>());
        fencelab_base::hex::encode(&self.sources.clone().chain_update(cases).finalize())
    }

    /// Allows the plan for one hour, and returns its id.
    ///
    /// # Errors
    /// The state folder cannot be written.
    pub fn issue(&self, store: &StateStore) -> Result<String, Error> {
        let ticket = IssuedPlan { digest: self.digest(), made: clock::now() };
        let id = ticket.digest[..ID_DIGITS].to_owned();
        store.write(&format!("{id}.plan"), &ticket, false).map(|()| id)
    }

    /// Checks that an id was issued for exactly this plan.
    ///
    /// # Errors
    /// The id is unknown, belongs to another plan, or has expired.
    pub fn redeem(&self, store: &StateStore, id: &str) -> Result<(), Error> {
        let ticket = if id.chars().all(|c| c.is_ascii_hexdigit()) {
            store.read::<IssuedPlan>(&format!("{}.plan", id.to_lowercase()))?
        } else {
            None
        };
        let why = match ticket {
            None => "does not exist",
            Some(ticket) if ticket.digest != self.digest() => {
                "was made for other options, or the lab's file, a device folder, the agent or fencelab has changed"
            }
            Some(ticket) if (clock::now() - ticket.made).abs() > HOUR => "is older than an hour",
            Some(_) => return Ok(()),
        };
        Err(Error::Refused(format!("plan {id} {why}; make a new one with `fencelab lab plan`")))
    }

    /// Describes each step, the number of cycles and the duration.
    ///
    /// # Errors
    /// A journal cannot be read.
    pub fn describe(&self, store: &StateStore) -> Result<String, Error> {
        let node = &self.node;
        let names = |outlets: &[usize]| {
            outlets.iter().map(|index| node.outlets[*index].to_string()).collect::<Vec<_>>().join(" and ")
        };
        let first = &node.outlets[self.outlets[0]];
        let mut text = format!("Plan: {} on {}, through {}\n", self.agent, node.name, names(&self.outlets));
        let other_feeds: Vec<usize> = (0..node.feeds().count())
            .filter(|index| first.is_feed() && !node.allow.is_empty() && !self.outlets.contains(index))
            .collect();
        if !other_feeds.is_empty() {
            let _ = writeln!(text, "       the lab switches {} off until the end", names(&other_feeds));
        }

        // List the cases, and count the power cycles that they and their preparation need.
        let mut power = Power::On;
        let mut cycles = 0;
        let mut runs = 0;
        let numbered = (1..).zip(self.schedule.cases()).flat_map(|(number, (case, second))| {
            [Some((format!("{number}"), case.clone())), second.map(|case| ("and".to_owned(), case))]
        });
        for (label, case) in numbered.flatten() {
            if case.power != power && !node.allow.is_empty() {
                let _ = writeln!(text, "       the lab switches the node {}", case.power);
                cycles += usize::from(case.power == Power::Off);
            }
            if case.power == Power::On && case.login == LoginKind::Right && case.action.promises_off() {
                cycles += 1;
            }
            power = hardware::final_power(&case);
            runs += 1;
            let _ = writeln!(text, "  {label:>3}  {}", hardware::describe_case(&case));
        }
        if node.allow.is_empty() {
            return Ok(text + "Nothing is switched.\n");
        }

        // Estimate the duration, including the time that the limit on cycles may add.
        let end = node.afterwards.map_or("restores the state that it found".to_owned(), |power| {
            format!("leaves the node {power}")
        });
        let limits = node.limits;
        let used_cycles = Journal::read(store, &first.key())?.recent_cycles();
        let minutes =
            (cycles as f64 * (limits.off_at_least + 2.0 * limits.rest + 3.0) + f64::from(runs) * 3.0) / 60.0;
        let _ = writeln!(
            text,
            "       the lab {end}\nPower cycles: {cycles}. The limit is {} an hour, of which {used_cycles} are used.",
            limits.cycles_per_hour
        );
        let hours = if cycles == 0 { 0 } else { (used_cycles + cycles - 1) / limits.cycles_per_hour };
        let waiting = if hours > 0 {
            format!(", and up to {hours} h of waiting for that limit")
        } else {
            String::new()
        };
        Ok(text
            + &format!(
                "Duration: about {} min, plus one boot of the node for each cycle{waiting}.\n",
                minutes.ceil()
            ))
    }
}

/// Refuses options with which the agent could reach the device directly, or ask for other plugs.
fn check_options(plan: &Plan, device: &RealDevice) -> Result<(), Error> {
    for (name, value) in plan.options.iter().chain(&device.options) {
        // Some agents take the port as a part of the address. `{host}` becomes the address of the guard.
        let is_address_of_guard =
            matches!(name.as_str(), "ip" | "ipaddr") && matches!(value.as_str(), "{host}" | "{host}:{port}");
        let is_reserved = RESERVED_OPTIONS.contains(&name.replace('-', "_").as_str());
        let links_to_device = value.contains(&format!("//{}", device.target.host));
        if (is_reserved && !is_address_of_guard) || links_to_device {
            return Err(Error::Refused(format!(
                "the option `{name}` could lead the agent past the guard; leave it out"
            )));
        }
    }
    Ok(())
}

/// Returns why no witness could see the node without power in the middle of an agent's call, or `None` if one
/// could.
fn why_no_reboot_is_seen(node: &LabNode, tested: &NodeOutlet) -> Option<&'static str> {
    if tested.is_feed() && node.load.is_none() {
        return Some("that needs the witness `load`");
    }
    let takes_turns =
        |meter: &NodeOutlet| meter.device.turn.is_some() && meter.device.name == tested.device.name;
    node.meters.iter().any(takes_turns).then_some(
        "the load cannot be read at its console while the agent uses it; add an entry with the same `serial` for its SNMP",
    )
}

/// Refuses a plan in which no witness could ever prove the node off. `tested` is an outlet of the device under test.
fn check_witnesses(node: &LabNode, tested: usize) -> Result<(), Error> {
    let tested = &node.outlets[tested];
    let off_within = node.limits.off_within;
    let why = match node.load {
        _ if off_within <= SILENCE => {
            format!("`off-within` must be longer than the {SILENCE} s for which beats must be silent")
        }
        // A BMC that is tested keeps its own power, so it can report "off" to the second login.
        _ if node.reader.is_some() && !tested.is_feed() => return Ok(()),
        // Without a load, only the silence of the BMC shows that the feeds are off.
        None if off_within <= BMC_SILENCE => {
            "`off-within` is too short to notice that its BMC is silent".to_owned()
        }
        None => return Ok(()),
        Some(load) if load.off_below.0 <= 0.0 => "no load is below an `off-below` of 0 W".to_owned(),
        Some(load) if load.lag.0 >= off_within => {
            "`off-within` must be longer than the `lag` of the load".to_owned()
        }
        Some(_) => return Ok(()),
    };
    Err(Error::Refused(format!("no witness could prove {} off: {why}", node.name)))
}

/// Returns the first outlet of the device under test, and the agent.
fn choose_outlet_and_agent(node: &LabNode, via: Option<&str>, plan: &Plan) -> Result<(usize, Agent), Error> {
    let mut choices = Vec::new();
    for (index, outlet) in
        node.outlets.iter().enumerate().filter(|(_, outlet)| via.is_none_or(|via| via == outlet.device.name))
    {
        let agents =
            agents_for(&outlet.device.spec, &plan.agents).map_err(|error| Error::Input(error.to_string()))?;
        // If the outlets are on different models, the agent must be one that the device's description names.
        let is_unambiguous =
            via.is_some() || node.outlets.iter().all(|other| other.device.spec.id == outlet.device.spec.id);
        choices.extend(
            agents
                .into_iter()
                .filter(|agent| {
                    is_unambiguous || outlet.device.spec.agents.iter().any(|name| name == agent.name())
                })
                .map(|agent| (index, agent)),
        );
    }
    choices.into_iter().next().ok_or_else(|| {
        let mut devices: Vec<&str> = node.outlets.iter().map(|outlet| outlet.device.name.as_str()).collect();
        devices.dedup();
        Error::Input(format!(
            "name the device that the agent is for with --via; those of {} are: {}",
            node.name,
            devices.join(", ")
        ))
    })
}
