//! Records an emulated device in virtual time: the dialogues of its agent, and a walk.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::{Credentials, Device, DeviceSpec, Power, SnmpFace};
use fencelab_suites::{Action, AgentChoice, FaultRun, Plan, agents_for, builtin_names, run_plan};
use fencelab_transcript::{ActionMark, EventKind};
use fencelab_wire::Secret;
use fencelab_wire::snmp::{Binding, Message, Oid, Pdu, PduBody, PduKind, Version, walk};

/// The agent of a device, with the options that the device asks for.
pub(crate) struct DeviceAgent {
    choice: AgentChoice,
    original: Arc<DeviceSpec>,
}

impl DeviceAgent {
    /// Returns the first built-in agent that the device lists, or else an installed one. The newest version comes first, unless it
    /// cannot read the device, as fence_ibmz cannot with urllib3 2.
    pub(crate) fn find(spec: &Arc<DeviceSpec>, may_be_installed: bool) -> Option<Self> {
        let builtin = spec.agents.iter().find(|name| builtin_names().contains(&name.as_str()));
        let agent = |choice| Self { choice, original: Arc::clone(spec) };
        let versions = |name: &String| {
            [AgentChoice::Named(name.clone()), AgentChoice::Path(Path::new("/usr/sbin").join(name))]
        };
        let installed = || {
            let mut all = spec.agents.iter().filter(|_| may_be_installed).flat_map(versions).map(agent);
            all.clone().find(Self::can_read).or_else(|| all.find(Self::is_installed))
        };
        builtin.cloned().map(AgentChoice::BuiltinNamed).map(agent).or_else(installed)
    }

    fn can_read(&self) -> bool {
        self.run(&self.original, (Action::Status, Power::On), None, 1)
            .is_ok_and(|run| has_reported(&run, Power::On))
    }

    /// Returns whether this machine has the agent and the libraries that it needs. Any other obstacle fails the device later.
    fn is_installed(&self) -> bool {
        let lacks_library = |why: String| why.contains("not tested: ") && why.contains(" lacks ");
        agents_for(&self.original, std::slice::from_ref(&self.choice)).is_ok()
            && !self.run(&self.original, (Action::Status, Power::On), None, 1).is_err_and(lacks_library)
    }

    /// Returns the same agent, in whose options these values are replaced.
    pub(crate) fn with_replaced_options(&self, replacements: BTreeMap<&str, &str>) -> Self {
        let mut spec = DeviceSpec::clone(&self.original);
        for value in spec.options.values_mut() {
            if let Some(new) = replacements.get(value.as_str()) {
                (*new).clone_into(value);
            }
        }
        Self { choice: self.choice.clone(), original: Arc::new(spec) }
    }

    /// Runs one action on a healthy device whose plug has this power. Without a plug, the suites choose one.
    pub(crate) fn run(
        &self,
        spec: &Arc<DeviceSpec>,
        (action, power): (Action, Power),
        plug: Option<&str>,
        seed: u64,
    ) -> Result<FaultRun, String> {
        // A recording cannot say what an agent must be told, or which surroundings it needs.
        let mut spec = DeviceSpec::clone(spec);
        spec.options.extend(self.original.options.clone());
        spec.sandbox.clone_from(&self.original.sandbox);
        let plan = Plan {
            agents: vec![self.choice.clone()],
            action: Some(action),
            power: Some(power),
            plugs: plug.map(str::to_owned).into_iter().collect(),
            faults: Some(Vec::new()),
            seed,
            ..Plan::new(vec![Arc::new(spec)])
        };
        let mut report = run_plan(&plan, &mut |_| {});
        report.trials.pop().ok_or_else(|| format!("{action} did not run: {}", report.troubles.join("; ")))
    }

    /// Switches a plug off and on, and checks its true power.
    pub(crate) fn switch(&self, spec: &Arc<DeviceSpec>, plug: Option<&str>, seed: u64) -> Result<(), String> {
        for (action, from) in [(Action::Off, Power::On), (Action::On, Power::Off)] {
            let run = self.run(spec, (action, from), plug, seed)?;
            if !has_switched(&run) {
                return Err(format!(
                    "{action} of {:?}: {}, {}: {}",
                    run.plugs,
                    run.said.exit,
                    run.timeline.describe(),
                    run.said.stderr
                ));
            }
        }
        Ok(())
    }
}

/// Returns whether the agent has succeeded, and its plug has the power that was asked for.
pub(crate) fn has_switched(run: &FaultRun) -> bool {
    let mut events = run.transcript.iter().flat_map(|transcript| &transcript.events);
    events.any(|event| match &event.kind {
        EventKind::Mark(mark) if mark.phase == ActionMark::END && mark.exit == Some(0) => {
            run.plugs.iter().all(|plug| mark.after.get(plug).is_some_and(|it| it == run.action.name()))
        }
        _ => false,
    })
}

/// Returns whether a status has ended with the exit code for this power.
pub(crate) fn has_reported(run: &FaultRun, power: Power) -> bool {
    run.said.exit == if power == Power::On { "exit 0" } else { "exit 2" }
}

/// Returns the walk of a device at which this plug is off, or `None` if it has no community.
pub(crate) fn walk(spec: &Arc<DeviceSpec>, off: &str) -> Option<String> {
    let (index, face) = spec.endpoint::<SnmpFace>()?;
    let version = face.versions.iter().copied().rfind(|version| *version != Version::V3)?;
    let credentials = Credentials::default();
    let mut device = Device::new(Arc::clone(spec), &credentials, 1);
    device.plant_mut().set(Duration::ZERO, off, Power::Off);
    let mut objects: Vec<Binding> = Vec::new();
    for number in 1..100_000 {
        let now = Duration::from_secs(u64::from(i32::unsigned_abs(number)));
        let last = objects.last().map_or_else(|| Oid::from([1, 3]), |last| last.object.clone());
        let body = PduBody::Pdu(Pdu::new(PduKind::GetNext, number, vec![Binding::ask(last)]));
        let community = Secret::from(credentials.password.as_str());
        let request = Message::Community { version, community, body }.emit();
        device.handle(now, index, SocketAddr::from(([192, 0, 2, 1], 40_000)), &request);
        let answer = device.take_output_for(now + Duration::from_millis(900), index).pop()?;
        let answer = Message::parse(&answer.bytes).ok()?;
        let Some(PduBody::Pdu(pdu)) = answer.body() else { return None };
        match pdu.bindings.first().filter(|it| pdu.error.is_ok() && !it.value.is_exception()) {
            Some(binding) => objects.push(binding.clone()),
            None => break,
        }
    }
    Some(walk::to_snmprec(&objects))
}
