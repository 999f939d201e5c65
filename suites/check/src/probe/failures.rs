//! Describes each failure of a probe. The first sentence has the cause, because the answer of a report shows only that.

use std::net::IpAddr;

use super::findings::{describe_list, describe_plug};
use super::outcome::{ProbeFailure, UnexplainedCall, cause_of, cause_of_status};
use super::{ContactError, DeviceCode, DeviceFailure, ProbeTarget};
use crate::finding::{CheckFinding, FindingKind, Severity, join_with_and};
use crate::fix::ConfigChange;
use crate::log::{self, CauseKind};
use crate::rules::RuleContext;

const READ_DEVICE_LOG: &str = "Read the device's own log for the time of this probe.";

/// Returns the finding for a failure that was seen on the machine `from`.
pub(super) fn finding(
    target: &ProbeTarget<'_>,
    failure: &ProbeFailure,
    from: &str,
    context: &RuleContext<'_>,
) -> CheckFinding {
    let id = target.candidate.id();
    match failure {
        ProbeFailure::NotAsked(why) => {
            CheckFinding::new(FindingKind::NotEvaluated, format!("The probe skipped {id}, because {why}."))
                .remedy("Fix that, and run the probe again on a cluster node.")
        }
        ProbeFailure::Secret { option, why } => error(
            format!("Pacemaker cannot use {id} on {from}, because it rejects the stored {option}: {why}."),
            "Store the secret with `cibsecret set`, which writes it and its checksum to all nodes.",
        ),
        ProbeFailure::UnusableFile { option, path, defect } => error(
            format!("{id} fails, because the file {path} ({option}) {defect} on {from}."),
            "Correct the file on each node, or change the option.",
        ),
        ProbeFailure::Unreachable { host, port, error } => {
            unreachable(target, host, *port, error, from, context)
        }
        ProbeFailure::OtherProtocol { expected, port } => error(
            format!(
                "{id} fails, because its agent uses {expected}, but port {port} of the device speaks another protocol."
            ),
            format!("Correct ipport, or enable {expected} on the device."),
        ),
        ProbeFailure::Handshake { protocol, why } => error(
            format!(
                "{id} fails, because the {protocol} handshake between {from} and the device fails ({why})."
            ),
            "Update the firmware or the settings of the device. If that is not possible, allow the device's protocol version and algorithms on each node, in the ssh configuration or the crypto policy.",
        ),
        ProbeFailure::Certificate(why) => error(
            format!("{id} fails, because {from} does not trust the certificate of the device ({why})."),
            "Renew the device's certificate if it has expired. Otherwise install the CA certificate on each node, and set ip to the host name in the certificate. To turn verification off, set ssl_insecure=1.",
        ),
        ProbeFailure::HostKey => error(
            format!(
                "{id} fails, because ssh on {from} rejects the device's host key. The key has changed, or is not allowed."
            ),
            "Make sure that the address still belongs to this device. Then put its current key into root's known_hosts on each node.",
        ),
        ProbeFailure::SshOptions(words) => error(
            format!(
                "{id} fails, because ssh on {from} rejects the options of the agent ({}).",
                log::quote_agent(words, context.root)
            ),
            "Set ssh_options to what both sides support.",
        ),
        ProbeFailure::IgnoredLogin => error(
            format!("{id} fails, because the device answers SNMP but ignores this login."),
            "Check the community (for SNMPv3, the keys and their protocols), and check that the device accepts requests from this address.",
        ),
        ProbeFailure::Device(failure) => refused_by_device(target, failure),
        ProbeFailure::Disagreement { installed_says_on, built_in } => {
            disagreement(target, *installed_says_on, built_in.as_ref())
        }
        ProbeFailure::NoPlugs { says_off } => no_plugs(target, *says_off),
        ProbeFailure::SeveralSystems(listed) => {
            let reason = format!(
                "{id} has no systems_uri, and its Redfish service has several systems. ClusterLabs' agent then always switches the last system, no matter which node is being fenced.{}",
                describe_list(listed, context)
            );
            CheckFinding::new(FindingKind::PlugUnknown, reason)
                .remedy("Set systems_uri to the system of the node.")
        }
        ProbeFailure::UnconfirmedSystem(why) => {
            let reason = format!(
                "{id} reports a state, but the probe cannot tell which system that state belongs to ({why})."
            );
            CheckFinding::new(FindingKind::NotEvaluated, reason)
                .remedy("Set systems_uri to the path under which the service lists the system of the node.")
        }
        ProbeFailure::SlowMonitor { seconds, has_ended, limit } => {
            slow_monitor(id, *seconds, *has_ended, *limit)
        }
        ProbeFailure::WorksWith((name, value)) => error(
            format!("{id} fails with its current options, but the device answers with {name}={value}."),
            "Run the probe again.",
        ),
        ProbeFailure::Said(call) => unexplained(target, call),
    }
}

fn error(reason: String, remedy: impl Into<String>) -> CheckFinding {
    CheckFinding::new(FindingKind::ProbeFailed, reason).remedy(remedy)
}

fn unreachable(
    target: &ProbeTarget<'_>,
    host: &str,
    port: u16,
    contact: &ContactError,
    from: &str,
    context: &RuleContext<'_>,
) -> CheckFinding {
    let why = match contact {
        ContactError::UnknownName => format!("{from} cannot resolve the host name {host}"),
        ContactError::Refused => format!("nothing listens on port {port} of {host}"),
        _ => format!("{from} gets no answer from port {port} of {host}"),
    };
    let finding = error(
        format!("{} fails, because {why}.", target.candidate.id()),
        "Check the address, the port and the firewall.",
    );

    // A server often cannot reach its own BMC.
    let runners = &target.candidate.runners;
    let is_member = context.setup.members().any(|member| member == from);
    match runners.first() {
        Some(runner) if is_member && !runners.contains(&from) && *contact == ContactError::Silent => {
            CheckFinding {
                severity: Severity::Unknown,
                ..finding.remedy(format!("Run the probe on {runner}, which would use this device."))
            }
        }
        _ => finding,
    }
}

fn refused_by_device(target: &ProbeTarget<'_>, failure: &DeviceFailure) -> CheckFinding {
    let (why, remedy) = explain(target, failure);
    let id = target.candidate.id();
    let reason = match failure.code {
        Some(DeviceCode::HttpStatus(401)) => format!("{id} fails, because {why} (HTTP status 401)."),
        Some(DeviceCode::HttpStatus(status)) => {
            format!("{id} fails, because {why} (HTTP status {status}). Details: {}.", failure.words)
        }
        _ => format!("{id} fails, because {why} ({}).", failure.words),
    };
    error(reason, remedy)
}

/// Returns what an answer of the device means, and what to do.
fn explain(target: &ProbeTarget<'_>, failure: &DeviceFailure) -> (&'static str, &'static str) {
    const REFUSES_REQUEST: &str = "the device refuses the request";

    match (cause_of(failure), failure.code) {
        (_, Some(DeviceCode::Prompt)) => (
            "its agent does not recognize the prompt of the device",
            "Correct command_prompt, or use the agent that was written for this device.",
        ),
        (_, Some(DeviceCode::HttpStatus(400 | 421))) if has_host_name(target) => (
            REFUSES_REQUEST,
            "Some BMCs refuse a host name that they do not know. Set that name on the device, or use the device's IP address.",
        ),
        (_, Some(DeviceCode::HttpStatus(404))) => (
            "the device does not have the path that the agent asks for",
            "Check that the address and the port lead to this kind of device, and check any option with a path or an API version.",
        ),
        (_, Some(DeviceCode::HttpStatus(status))) if cause_of_status(status).is_none() => {
            (REFUSES_REQUEST, READ_DEVICE_LOG)
        }
        (CauseKind::LoginRefused, _) => (
            "the device refuses the login",
            "Check the user name and the password or key, and check that the account is enabled.",
        ),
        (CauseKind::NotPermitted, _) => (
            "the account lacks a permission, or has a different privilege or security level",
            "Allow the account to read and switch the power. IPMI needs at least the level operator. If the agent has the option privlvl or snmp_sec_level, that option must match the account's level.",
        ),
        (CauseKind::WrongProtocol, _) => (
            "the device does not accept this IPMI version, cipher or authentication type",
            "Check that lanplus=1 is set, and that cipher names a suite which the BMC allows. `ipmitool lan print` on the node lists the suites.",
        ),
        (CauseKind::DeviceError, _) => (
            "the device reports an error",
            "Fix the cause of that error on the device, whose own log may say more. If the device is only busy, run the probe again later.",
        ),
        (CauseKind::NoAnswer, _) if target.candidate.options.takes("community") => (
            "the device does not answer",
            "Check the address and the firewall. Also check the community, because devices silently ignore a wrong one.",
        ),
        (CauseKind::NoAnswer, _) => (
            "the device does not answer in time",
            "Check the address and the login, and check whether the device is overloaded.",
        ),
        (CauseKind::PlugUnknown, _) => (
            "the device cannot switch this plug or machine",
            "Set the plug, or systems_uri, to one that the device can switch.",
        ),
        (CauseKind::BadOption, _) => ("one of its options cannot work", "Correct that option."),
        (CauseKind::StatusUnreadable, _) => (
            "the device's answer is neither on nor off",
            "Check the state of the machine on the device, and check that the agent was written for this model and firmware.",
        ),
        _ => (
            "the device ends the connection or the login early",
            "Log in by hand from this node with the same account, and read what the device says.",
        ),
    }
}

fn disagreement(
    target: &ProbeTarget<'_>,
    installed_says_on: bool,
    built_in: Option<&DeviceFailure>,
) -> CheckFinding {
    let (id, plug) = (target.candidate.id(), describe_plug(target));
    let [said, other] = if installed_says_on { ["on", "off"] } else { ["off", "on"] };
    let objection = match built_in {
        Some(failure) => format!("gets no state from the device ({})", failure.words),
        None => format!("reads that it is {other}"),
    };
    let reason = format!("{id} says that {plug} is {said}, but fencelab's built-in agent {objection}.");

    if installed_says_on {
        let kind = if built_in.is_some() { FindingKind::NotEvaluated } else { FindingKind::PlugOff };
        return CheckFinding::new(kind, reason)
            .remedy("Look at the device to see which agent is right, and check that the installed agent was written for this model.");
    }

    let remedy = match built_in {
        Some(_) => "Fix the error that the built-in agent reports. For example, a hypervisor must have its tools installed for this account.".to_owned(),
        None => format!(
            "Use fencelab's own {}, or make the device answer as the installed agent expects. For example, a hypervisor must answer this account in English.",
            target.candidate.device.agent
        ),
    };
    let reason = format!(
        "{reason} Fencing {} would report success without switching anything. Many agents report \"off\" for any answer that they do not understand, so the plug itself may be right.",
        join_with_and(&target.nodes)
    );
    CheckFinding::new(FindingKind::PlugOff, reason).remedy(remedy)
}

fn has_host_name(target: &ProbeTarget<'_>) -> bool {
    let endpoint = target.endpoint();
    endpoint.is_some_and(|endpoint| endpoint.host.parse::<IpAddr>().is_err())
}

fn no_plugs(target: &ProbeTarget<'_>, says_off: bool) -> CheckFinding {
    let options = target.candidate.options;
    let mut reason = format!(
        "{} reaches the device, but the device shows no outlets or machines to this agent and account.",
        target.candidate.id()
    );
    if says_off {
        reason += " The installed agent reports \"off\" anyway, so fencing would report success without switching anything.";
    }

    let mut remedy = "Allow the account or community to see them, and check that the address is right and that the agent was written for this model.".to_owned();
    if options.takes("use_sudo") && !options.is_set("use_sudo") {
        remedy += " A user other than root may need use_sudo=1.";
    }
    CheckFinding::new(FindingKind::PlugUnknown, reason).remedy(remedy)
}

fn slow_monitor(id: &str, seconds: u64, has_ended: bool, limit: u32) -> CheckFinding {
    let start = format!("Pacemaker would stop {id}, because the monitor has a timeout of {limit} s");
    if !has_ended {
        return error(
            format!("{start} and was still running after {seconds} s."),
            "Find out why the device is slow, and raise pcmk_monitor_timeout if it needs that long.",
        );
    }

    // The device may be slower under load.
    let advised = format!("{}s", (2 * seconds).max(60).next_multiple_of(10));
    error(format!("{start} and took {seconds} s."), "Raise pcmk_monitor_timeout.")
        .fixed_by([ConfigChange::option(id, "pcmk_monitor_timeout", advised)])
}

fn unexplained(target: &ProbeTarget<'_>, call: &UnexplainedCall) -> CheckFinding {
    let start = format!("The `{}` action of {} fails", call.action, target.candidate.id());
    let said = if call.words.is_empty() {
        "did not finish in time".to_owned()
    } else {
        format!("said \"{}\"", call.words)
    };
    let (mut reason, remedy) = if call.works_with_built_in {
        (
            format!(
                "{start}, and its agent {said}. fencelab's built-in agent can log in and read the state of this plug."
            ),
            "Check the installed agent and the tools that it runs, and check options such as the prompt, the cipher and the timeouts.",
        )
    } else {
        let (meaning, remedy) = interpret_words(call);
        (format!("{start}, and its agent {said}.{meaning}"), remedy)
    };
    if call.has_empty_list {
        reason += " The agent lists no plugs.";
    }
    reason.extend(call.obstacle.as_ref().map(|why| format!(" The probe tried nothing else, because {why}.")));
    error(reason, remedy)
}

/// Returns the sentences about what the words of an agent can mean, and what to do.
fn interpret_words(call: &UnexplainedCall) -> (String, &'static str) {
    let meanings = Vec::from_iter(call.causes.iter().filter_map(|cause| describe_cause(*cause)));
    if let ([_], [meaning]) = (&call.causes[..], &meanings[..]) {
        return (format!(" That means {meaning}."), "Correct that, and run the probe again.");
    }

    let mut text = if call.is_reachable { " The device does answer at its address." } else { "" }.to_owned();
    if !meanings.is_empty() {
        text += &format!(" The possible causes are {}.", join_with_and(meanings));
    }
    let suggests_login = call.is_reachable && call.causes.contains(&CauseKind::LoginRefused);
    (
        text,
        if suggests_login {
            "Check the user and the password first, and then the device's own log."
        } else {
            READ_DEVICE_LOG
        },
    )
}

fn describe_cause(cause: CauseKind) -> Option<&'static str> {
    match cause {
        CauseKind::HandshakeFailed => Some("a failed TLS or SSH handshake"),
        CauseKind::BlockedLocally => Some("a file or connection to which this machine denies access"),
        _ => log::cause_in_words(cause),
    }
}
