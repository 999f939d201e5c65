//! Reads the state of a plug once, and returns the result as values. `fencelab check --probe` uses this to
//! describe a device before it runs the installed agent.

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
    /// All systems of a Redfish service.
    pub systems: Option<Vec<ListedSystem>>,
    /// Each plug of the device with its label, if the list was wanted and could be read. The list is empty if
    /// the device shows no plugs to this agent and account.
    pub plugs: Option<Vec<(String, String)>>,
}

/// Reads the state with the options of a call for `status`. It sends no order, whatever the action is, and
/// does not repeat a login. Returns `None` if there is no such agent.
pub fn inspect(invocation: &Invocation, world: &mut dyn World, wants_list: bool) -> Option<Inspection> {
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
            let inspection = ask(
                fence.as_mut(),
                &mut context,
                &plugs(&agent, &values),
                wants_list && agent.abilities.many_plugs,
            );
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
        Self { is_on: Err(failure), system: None, systems: None, plugs: None }
    }
}

fn ask(
    fence: &mut dyn Fence,
    context: &mut RunContext<'_>,
    plugs: &[String],
    wants_list: bool,
) -> Inspection {
    let first_plug = plugs.first().map_or("", String::as_str);
    let read =
        is_any_on(fence, context, plugs).and_then(|is_on| Ok((is_on, fence.chosen_system(first_plug)?)));
    let mut inspection = match read {
        Ok((is_on, system)) => Inspection { is_on: Ok(is_on), system, systems: None, plugs: None },
        Err(failure) => Inspection::failed(failure),
    };

    // After these failures, a further request could be another refused login, or would wait as long again.
    let failure = inspection.is_on.as_ref().err();
    if failure.is_some_and(|failure| {
        matches!(failure.step, FailedStep::Reach | FailedStep::Login)
            || matches!(failure.code, Some(FailureCode::HttpStatus(403) | FailureCode::Silence))
    }) {
        return inspection;
    }

    // A plug that is refused as an option has not led to a login yet.
    if wants_list && failure.is_none_or(|failure| failure.step != FailedStep::Options) {
        inspection.plugs = list_plugs(fence, context);
    }
    inspection.systems = fence.systems(context, first_plug);
    inspection
}

fn list_plugs(fence: &mut dyn Fence, context: &mut RunContext<'_>) -> Option<Vec<(String, String)>> {
    match fence.list(context, false) {
        Ok(outlets) => Some(outlets?.into_iter().map(|outlet| (outlet.plug, outlet.alias)).collect()),
        Err(failure) => (failure.code == Some(FailureCode::NoPlugs)).then(Vec::new),
    }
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
