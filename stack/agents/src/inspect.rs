//! Reads the state of a plug once, and returns the result as values. `fencelab check --probe` finds out in this
//! way why another agent has failed.

use fencelab_link::World;

use crate::{
    agent::AgentDescription,
    catalogue::find_agent,
    context::RunContext,
    failure::{AgentFailure, FailedStep, FailureCode, FailureKind},
    fence::{Fence, ListedSystem, PowerState},
    invocation::Invocation,
    log::AgentLog,
    options::OptionValues,
    run::{PreparedRun, plugs, prepare},
    timing::RunTimeouts,
};

/// The shortest passphrase of SNMPv3, in bytes (RFC 3414 §11.2).
const PASSPHRASE_MIN: usize = 8;

/// What a device has answered to one query.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Inspection {
    /// Whether one of the plugs is on.
    pub is_on: Result<bool, AgentFailure>,
    /// The path of the Redfish system that was read, after all redirects.
    pub system: Option<String>,
    /// All systems of a Redfish service. They are not read if `systems_uri` names one that is on.
    pub systems: Option<Vec<ListedSystem>>,
}

/// Reads the state with the options of a call for `status`. It sends no order, whatever the action is, and
/// does not repeat a login. Returns `None` if there is no such agent.
pub fn inspect(invocation: &Invocation, world: &mut dyn World) -> Option<Inspection> {
    let agent = find_agent(&invocation.program)?;
    let mut discard = |_: &str| ();
    let mut log = AgentLog::new(&mut discard);
    let values = match prepare(invocation, &agent, world, &mut log) {
        Ok(PreparedRun::Ready(request)) => request.values,
        Ok(PreparedRun::Done(_)) => return None,
        Err(errors) => {
            let message = log.clean(&errors.join("; "));
            return Some(Inspection::failed(AgentFailure::permanent(FailedStep::Options, message)));
        }
    };

    let mut context = RunContext::new(world, log, RunTimeouts::new(&values, &invocation.env));
    context.is_single_try = true;
    let mut inspection = match check_secrets(&agent, &values).and_then(|()| (agent.build)(&values)) {
        Ok(mut fence) => {
            let inspection = ask(fence.as_mut(), &mut context, &plugs(&agent, &values), &values);
            fence.close(&mut context);
            inspection
        }
        Err(failure) => Inspection::failed(failure),
    };

    if let Err(failure) = &mut inspection.is_on {
        failure.message = context.mask(&failure.message);
        if failure.kind == FailureKind::Absent {
            failure.code = Some(FailureCode::NoSuchPlug);
        }
    }
    Some(inspection)
}

impl Inspection {
    fn failed(failure: AgentFailure) -> Self {
        Self { is_on: Err(failure), system: None, systems: None }
    }
}

fn ask(
    fence: &mut dyn Fence,
    context: &mut RunContext<'_>,
    plugs: &[String],
    values: &OptionValues,
) -> Inspection {
    let first_plug = plugs.first().map_or("", String::as_str);
    let read =
        is_any_on(fence, context, plugs).and_then(|is_on| Ok((is_on, fence.chosen_system(first_plug)?)));
    let mut inspection = match read {
        Ok((is_on, system)) => Inspection { is_on: Ok(is_on), system, systems: None },
        Err(failure) => Inspection::failed(failure),
    };

    let needs_systems = match &inspection.is_on {
        Ok(is_on) => !is_on || values.non_empty("systems_uri").is_none(),
        // A further request could be another refused login, or would wait as long again.
        Err(failure) => {
            !matches!(failure.step, FailedStep::Reach | FailedStep::Login)
                && !matches!(failure.code, Some(FailureCode::HttpStatus(403) | FailureCode::Silence))
        }
    };
    if needs_systems {
        inspection.systems = fence.systems(context, first_plug);
    }
    inspection
}

fn is_any_on(
    fence: &mut dyn Fence,
    context: &mut RunContext<'_>,
    plugs: &[String],
) -> Result<bool, AgentFailure> {
    let mut is_on = false;
    for plug in plugs {
        match fence.power(context, plug)? {
            PowerState::Unknown(why) => return Err(AgentFailure::permanent(FailedStep::Parse, why)),
            state => is_on |= state == PowerState::On,
        }
    }
    Ok(is_on)
}

/// Refuses the secrets that ipmitool and net-snmp refuse before they send anything. An ordinary run tries them.
fn check_secrets(agent: &AgentDescription, values: &OptionValues) -> Result<(), AgentFailure> {
    if agent.options.iter().any(|option| option.name == "lanplus") {
        let (version, length_max) = if values.flag("lanplus") { ("2.0", 20) } else { ("1.5", 16) };
        if values.text("password").is_some_and(|password| password.len() > length_max) {
            let message =
                format!("the password is too long; IPMI {version} allows at most {length_max} bytes");
            return Err(AgentFailure::permanent(FailedStep::Options, message));
        }
    }

    for name in ["password", "snmp_priv_passwd"] {
        let is_short = values.non_empty(name).is_some_and(|secret| secret.len() < PASSPHRASE_MIN);
        if is_short && values.text("snmp_version") == Some("3") {
            let message = format!("the {name} is too short; SNMPv3 needs at least {PASSPHRASE_MIN} bytes");
            return Err(AgentFailure::permanent(FailedStep::Options, message));
        }
    }
    Ok(())
}
