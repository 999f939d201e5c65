//! Runs an agent: parses and checks its options, carries out the action, and builds the outcome.

use fencelab_link::{LogLevel, World};

use crate::{
    action::FenceAction,
    agent::AgentDescription,
    catalogue::find_agent,
    context::RunContext,
    drive::{ActionOutput, FenceJob, drive},
    failure::{AgentFailure, FailedStep},
    invocation::{Invocation, Outcome},
    log::AgentLog,
    metadata::metadata,
    options::{OptionValues, parse_argv, parse_stdin, validate},
    timing::RunTimeouts,
    usage::usage,
};

/// Runs an agent with the same code as the program. All I/O apart from arguments, input and environment goes
/// through `world`, so the outcome depends only on these.
pub fn run(invocation: &Invocation, world: &mut dyn World) -> Outcome {
    run_streaming(invocation, world, &mut |_| ())
}

/// Like [`run`], but passes each line for standard error to `stderr` at once, so that it is not lost if the
/// agent is killed. The outcome also has all these lines.
pub fn run_streaming(
    invocation: &Invocation,
    world: &mut dyn World,
    stderr: &mut dyn FnMut(&str),
) -> Outcome {
    let mut log = AgentLog::new(stderr);
    let Some(agent) = find_agent(&invocation.program) else {
        log.write(world, LogLevel::Error, &format!("no agent is called {:?}", invocation.program));
        return Outcome { exit: 1, stdout: String::new(), stderr: log.into_stderr() };
    };
    let result = match prepare(invocation, &agent, world, &mut log) {
        Ok(PreparedRun::Done(result)) => Ok(result),
        Ok(PreparedRun::Ready(ready)) => {
            let timing = RunTimeouts::new(&ready.values, &invocation.env);
            let mut context = RunContext::new(world, log, timing);
            let result = act(&agent, &ready, &mut context);
            if let Err(failure) = &result {
                context.error(&failure.to_string());
            }
            log = context.into_log();
            result
        }
        Err(errors) => {
            for line in errors {
                log.write(
                    world,
                    LogLevel::Error,
                    &AgentFailure::permanent(FailedStep::Options, line).to_string(),
                );
            }
            log.write(world, LogLevel::Error, "Please use '-h' for usage");
            Ok(ActionOutput { exit: 1, stdout: String::new() })
        }
    };
    let ActionOutput { exit, stdout } = result.unwrap_or(ActionOutput { exit: 1, stdout: String::new() });
    Outcome { exit, stdout, stderr: log.into_stderr() }
}

/// The result of parsing and checking the options.
pub(crate) enum PreparedRun {
    /// The action needs no device, and is finished.
    Done(ActionOutput),
    /// The action needs the device.
    Ready(Box<CheckedRequest>),
}

/// An action with its checked options.
pub(crate) struct CheckedRequest {
    pub(crate) values: OptionValues,
    action: FenceAction,
}

/// Parses and checks the options. `Err` has the messages about invalid ones.
pub(crate) fn prepare(
    invocation: &Invocation,
    agent: &AgentDescription,
    world: &mut dyn World,
    log: &mut AgentLog<'_>,
) -> Result<PreparedRun, Vec<String>> {
    let from_stdin = invocation.args.is_empty();
    let parsed = if from_stdin {
        parse_stdin(&agent.options, invocation.stdin.as_deref().unwrap_or_default())
    } else {
        parse_argv(&agent.options, &invocation.args)
    };
    let (mut values, mut warnings) = parsed.map_err(|failure| vec![failure.message])?;
    for secret in values.secrets(&agent.options) {
        log.hide(secret);
    }
    values.fill_defaults(&agent.options);

    if values.flag("help") {
        return Ok(PreparedRun::Done(ActionOutput { exit: 0, stdout: usage(agent) }));
    }
    if values.flag("version") {
        return Ok(PreparedRun::Done(ActionOutput {
            exit: 0,
            stdout: concat!(env!("CARGO_PKG_VERSION"), "\n").to_owned(),
        }));
    }
    let action = FenceAction::parse(values.text("action").unwrap_or_default(), agent.abilities.fabric);
    if matches!(action, Some(FenceAction::Metadata | FenceAction::Manpage)) {
        return Ok(PreparedRun::Done(ActionOutput { exit: 0, stdout: metadata(agent) }));
    }

    let level = verbose_level(&values, from_stdin, &mut warnings);
    log.set_verbosity(level, values.flag("quiet"));
    if let Some(path) = values.non_empty("debug_file") {
        log.set_debug_file(path);
    }
    for warning in warnings {
        log.write(world, LogLevel::Warning, &warning);
    }

    let action = action.filter(|&action| action != FenceAction::Diag || agent.abilities.diag);
    let Some(action) = action else {
        return Err(vec![format!("unknown action; {} knows {}", agent.name, agent.actions().join(", "))]);
    };
    address_by_plug(agent, &mut values, from_stdin)?;
    let mut errors = validate(&agent.options, agent.needs, action, &mut values);
    let (agent_errors, notes) = (agent.check)(&values);
    errors.extend(agent_errors);
    if !errors.is_empty() {
        return Err(errors);
    }
    for note in notes {
        log.write(world, LogLevel::Info, &note);
    }
    if action == FenceAction::ValidateAll {
        if let Some(path) = values.non_empty("identity_file") {
            world.read_key(path).map_err(|error| vec![format!("--identity-file: {error}")])?;
        }
        return Ok(PreparedRun::Done(ActionOutput::default()));
    }
    run_scripts(&mut values, world, log).map_err(|why| vec![why])?;
    Ok(PreparedRun::Ready(Box::new(CheckedRequest { values, action })))
}

/// Runs the scripts that print secrets, and stores their output in the options.
fn run_scripts(
    values: &mut OptionValues,
    world: &mut dyn World,
    log: &mut AgentLog<'_>,
) -> Result<(), String> {
    for (script, secret) in [("password_script", "password"), ("snmp_priv_passwd_script", "snmp_priv_passwd")]
    {
        let Some(command) = values.non_empty(script) else { continue };
        let output = world.run_script(command).map_err(|error| format!("{script}: {error}"))?;
        log.hide(&output);
        values.replace(secret, output);
    }
    Ok(())
}

/// Makes the plug the address if `port_as_ip` is set. Otherwise a device with a single plug needs no plug. It
/// is then an error on the command line, and is ignored on stdin, where a cluster sends the name of the node.
fn address_by_plug(
    agent: &AgentDescription,
    values: &mut OptionValues,
    from_stdin: bool,
) -> Result<(), Vec<String>> {
    let takes_address = agent.options.iter().any(|option| option.name == "port_as_ip");
    if !takes_address {
        return Ok(());
    }
    let Some(plug) = values.non_empty("plug").map(str::to_owned) else {
        return Ok(());
    };
    if values.flag("port_as_ip") {
        values.replace("ip", plug);
    } else if !from_stdin {
        return Err(vec!["a plug (-n) means something to this device only with --port-as-ip".to_owned()]);
    }
    Ok(())
}

/// Returns the level of verbosity. An invalid value only causes a warning, because it must not prevent
/// fencing.
fn verbose_level(values: &OptionValues, from_stdin: bool, warnings: &mut Vec<String>) -> u32 {
    match values.text("verbose_level") {
        Some(text) => text.trim().parse().unwrap_or_else(|_| {
            warnings.push("verbose_level must be a whole number; it is taken for 0".to_owned());
            0
        }),
        None if from_stdin => u32::from(values.flag("verbose")),
        None => values.verbose_count.max(u32::from(values.flag("verbose"))),
    }
}

/// Returns the named plugs, or the only plug of the device.
pub(crate) fn plugs(agent: &AgentDescription, values: &OptionValues) -> Vec<String> {
    let takes_plugs = agent.abilities.many_plugs || values.flag("port_as_ip");
    let separator = values.non_empty("plug_separator").unwrap_or(",");
    match values.non_empty("plug") {
        Some(plugs) if takes_plugs => {
            let mut plugs: Vec<String> = plugs
                .split(separator)
                .map(|plug| plug.trim().to_owned())
                .filter(|plug| !plug.is_empty())
                .collect();
            // Keep only the first mention of each plug.
            let mut unique_plugs = std::collections::BTreeSet::new();
            plugs.retain(|plug| unique_plugs.insert(plug.clone()));
            plugs
        }
        _ => vec![String::new()],
    }
}

/// Waits for the delay, carries out the action, and closes the session.
fn act(
    agent: &AgentDescription,
    request: &CheckedRequest,
    context: &mut RunContext<'_>,
) -> Result<ActionOutput, AgentFailure> {
    let CheckedRequest { values, action } = request;
    let job = FenceJob {
        action: *action,
        plugs: plugs(agent, values),
        cycle: values.text("method") == Some("cycle"),
        missing_as_off: values.flag("missing_as_off"),
        many_plugs: agent.abilities.many_plugs,
        separator: values.text("separator").unwrap_or(",").to_owned(),
    };
    if job.plugs.is_empty() {
        return Err(AgentFailure::permanent(FailedStep::Options, "the plug names nothing but separators"));
    }
    if action.is_delayed() && !context.timing.delay.is_zero() {
        context.info(&format!("waiting {} s, as delay asks", context.timing.delay.as_secs()));
        context.sleep(context.timing.delay);
    }
    context.first_response_deadline = context.timing.first_response.map(|time| context.now() + time);
    let mut fence = (agent.build)(values)?;
    let result = drive(&job, fence.as_mut(), context);
    fence.close(context);
    result
}
