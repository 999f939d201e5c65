//! Describes each failure of a probe. The first sentence has the cause, because the answer of a report shows only that.

use std::net::IpAddr;

use super::findings::describe_list;
use super::outcome::{ProbeFailure, UnexplainedCall, cause_of};
use super::{ContactError, DeviceCode, DeviceFailure, ProbeTarget};
use crate::finding::{CheckFinding, FindingKind, Severity, join_with_and};
use crate::fix::ConfigChange;
use crate::log::{self, CauseKind};
use crate::rules::RuleContext;

const COMPARE: &str = "Compare the options with the settings of the device.";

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
            CheckFinding::new(FindingKind::NotEvaluated, format!("{id} was not asked: {why}."))
                .remedy("Remove that obstacle, and run the probe again on a node.")
        }
        ProbeFailure::Secret { option, why } => error(
            format!(
                "Pacemaker runs no action of {id} on {from}, because it refuses the stored {option}: {why}."
            ),
            "Store the secret with `cibsecret set`, which writes it and its checksum to all nodes.",
        ),
        ProbeFailure::UnusableFile { option, path, defect } => error(
            format!("{id} fails, and on {from} its {option}, {path}, {defect}."),
            "Correct the file on each node, or the option.",
        ),
        ProbeFailure::Unreachable { host, port, error } => {
            unreachable(target, host, *port, error, from, context)
        }
        ProbeFailure::OtherProtocol { expected, port } => error(
            format!("{id} fails, because it uses {expected}, and port {port} of the device does not."),
            format!("Correct ipport, or enable {expected} on the device."),
        ),
        ProbeFailure::Handshake { protocol, why } => error(
            format!("{id} fails, because the {protocol} handshake of {from} with the device fails ({why})."),
            "Update the firmware or the settings of the device. If that is not possible, allow its version and algorithms on each node, in the settings of ssh or in the crypto policy.",
        ),
        ProbeFailure::Certificate(why) => error(
            format!("{id} fails, because {from} does not trust the certificate of the device ({why})."),
            "Install the authority of the certificate on each node, and use the name that it is for. ssl_insecure=1 turns the check off.",
        ),
        ProbeFailure::HostKey => error(
            format!(
                "{id} fails, because the ssh of {from} refuses the host key of the device, which has changed or is not allowed."
            ),
            "Make sure that the address still belongs to this device. Then put its present key into root's known_hosts on each node.",
        ),
        ProbeFailure::SshOptions(words) => error(
            format!(
                "{id} fails, because the ssh of {from} refuses its options ({}).",
                log::quote_agent(words, context.root)
            ),
            "Set ssh_options to what both sides support.",
        ),
        ProbeFailure::IgnoredLogin => error(
            format!("{id} fails, because the device answers SNMP but ignores this login."),
            "Check the community, or the keys and their protocols, and from which addresses the device accepts them.",
        ),
        ProbeFailure::Device(failure) => refused_by_device(target, failure),
        ProbeFailure::NoPlugs => no_plugs(target),
        ProbeFailure::SeveralSystems(listed) => {
            let reason = format!(
                "{id} has no systems_uri, and its service has several systems. ClusterLabs' agent then switches the last one, whichever node is to be fenced.{}",
                describe_list(listed, context)
            );
            CheckFinding::new(FindingKind::PlugUnknown, reason)
                .remedy("Set systems_uri to the system of the node.")
        }
        ProbeFailure::UnconfirmedSystem(why) => {
            let reason = format!("{id} reports a state, but the probe cannot tell of which system ({why}).");
            CheckFinding::new(FindingKind::NotEvaluated, reason)
                .remedy("Set systems_uri to the path under which the service lists the system of the node.")
        }
        ProbeFailure::SlowMonitor { seconds, has_ended, limit } => {
            slow_monitor(id, *seconds, *has_ended, *limit)
        }
        ProbeFailure::WorksWith((name, value)) => {
            error(format!("{id} fails as it is configured, and answers with {name}={value}."), COMPARE)
        }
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
        ContactError::UnknownName => format!("{from} finds no address for the name {host}"),
        ContactError::Refused => format!("nothing listens on port {port} of {host}"),
        _ => format!("port {port} of {host} does not answer {from}"),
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
    let (why, remedy) = match (cause_of(failure), failure.code) {
        (Some(CauseKind::LoginRefused), _) => (
            "the device refuses the login",
            "Check the user and the password or key, and that the account is enabled.",
        ),
        (Some(CauseKind::NotPermitted), _) => (
            "the account lacks a right, or has another level of privilege or security",
            "Give the account the rights to read and to switch the power, and set privlvl or snmp_sec_level to its level if the agent has that option.",
        ),
        (Some(CauseKind::WrongProtocol), _) => (
            "the device does not accept this version, cipher or authentication type of IPMI",
            "Set lanplus=1, and a cipher that the BMC allows, which is usually 17 or 3.",
        ),
        (Some(CauseKind::DeviceError), _) => (
            "the device is busy or has an error of its own",
            "Read the device's own log, and run the probe again later.",
        ),
        (Some(CauseKind::NoAnswer), _) => {
            ("the device does not answer in time", "Check the address, the login and the load of the device.")
        }
        (Some(CauseKind::PlugUnknown), _) => ("the device cannot switch this plug or machine", COMPARE),
        (Some(CauseKind::BadOption), _) => ("one of its options cannot work", "Correct that option."),
        (_, Some(DeviceCode::Prompt)) => (
            "its agent does not go on at the prompt of the device",
            "Correct command_prompt, or use the agent for this device.",
        ),
        (_, Some(DeviceCode::HttpStatus(400 | 421))) if has_host_name(target) => (
            "the device refuses the request",
            "Some BMCs refuse a host name that they do not know. Set that name on the device, or use its IP address.",
        ),
        (_, Some(DeviceCode::HttpStatus(_))) => ("the device refuses the request", COMPARE),
        _ => ("the device does not complete the login", COMPARE),
    };

    let id = target.candidate.id();
    let reason = match failure.code {
        Some(DeviceCode::HttpStatus(401)) => format!("{id} fails, because {why} (HTTP status 401)."),
        Some(DeviceCode::HttpStatus(status)) => {
            format!(
                "{id} fails, because {why} (HTTP status {status}). The built-in agent said \"{}\".",
                failure.words
            )
        }
        _ => format!("{id} fails, because {why} ({}).", failure.words),
    };
    error(reason, remedy)
}

fn has_host_name(target: &ProbeTarget<'_>) -> bool {
    let endpoint = target.endpoint();
    endpoint.is_some_and(|endpoint| endpoint.host.parse::<IpAddr>().is_err())
}

fn no_plugs(target: &ProbeTarget<'_>) -> CheckFinding {
    let options = target.candidate.options;
    let reason =
        format!("{} logs in, but the list of the device is empty for this account.", target.candidate.id());
    let mut remedy = "Check the address, and give the account the right to see the machines.".to_owned();
    if options.takes("use_sudo") && !options.is_set("use_sudo") {
        remedy += " A user other than root may need use_sudo=1.";
    }
    CheckFinding::new(FindingKind::PlugUnknown, reason).remedy(remedy)
}

fn slow_monitor(id: &str, seconds: u64, has_ended: bool, limit: u32) -> CheckFinding {
    let start = format!("Pacemaker cannot keep {id} started, because it allows {limit} s for its monitor");
    if !has_ended {
        return error(
            format!("{start}, which did not end in {seconds} s."),
            "Find out why the device is slow, and raise pcmk_monitor_timeout if it needs that long.",
        );
    }

    // The device may be slower under load.
    let advised = format!("{}s", (2 * seconds).max(60).next_multiple_of(10));
    error(format!("{start}, which took {seconds} s."), "Raise pcmk_monitor_timeout.")
        .fixed_by([ConfigChange::option(id, "pcmk_monitor_timeout", advised)])
}

fn unexplained(target: &ProbeTarget<'_>, call: &UnexplainedCall) -> CheckFinding {
    let start = format!("The {} of {} fails", call.action, target.candidate.id());
    let said = if call.words.is_empty() {
        "did not end in time".to_owned()
    } else {
        format!("said \"{}\"", call.words)
    };
    let (mut reason, remedy) = match &call.built_in {
        Some(Ok(_)) => (
            format!(
                "{start}, and its agent {said}. The built-in agent logs in and reads the state of this plug."
            ),
            "Check the installed agent and its tools, and options such as its prompt, its cipher and its timeouts.",
        ),
        Some(Err(words)) => {
            (format!("{start}, also with the built-in agent ({words}). The installed one {said}."), COMPARE)
        }
        None => {
            let (meaning, remedy) = interpret_words(call);
            (format!("{start}, and its agent {said}.{meaning}"), remedy)
        }
    };
    if call.has_empty_list {
        reason += " Its list of plugs is empty.";
    }
    reason.extend(call.obstacle.as_ref().map(|why| format!(" Nothing further was tried: {why}.")));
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
            COMPARE
        },
    )
}

fn describe_cause(cause: CauseKind) -> Option<&'static str> {
    match cause {
        CauseKind::HandshakeFailed => Some("a failed handshake of TLS or SSH"),
        CauseKind::BlockedLocally => Some("a file or a connection that this machine denies"),
        _ => log::cause_in_words(cause),
    }
}
