//! Sorts the lines of fence agents, and reads the errors that [`signatures`] does not explain.

use std::sync::LazyLock;

use regex::bytes::{Regex, regex};

use super::cause::CauseKind;
use super::header::compile;
use super::signatures;

/// The failures that the campaign for signatures does not bring about. The first row that matches counts.
const NOT_EMULATED: &[(CauseKind, &str)] = &[
    // Broken installations.
    (CauseKind::AgentMissing, r"fence_\w+: command not found"),
    (CauseKind::ToolMissing, r"Unable to run |No module named|command not found|SDK not found"),
    // Some agents ignore a failed import, and crash when they use the library.
    (
        CauseKind::ToolMissing,
        r"^ImportError: |name '(?:boto3|botocore|google\w*|oauth2client|httplib2|pycurl|requests|pexpect|kubernetes)' is not defined",
    ),
    (CauseKind::AgentMissing, r"[Aa]gent .*not (?:found|installed)|'stonith:\S+ it is not installed"),
    (
        CauseKind::ToolMissing,
        r"bad interpreter|env: \S*python\S*: No such|error while loading shared lib|Couldn.?t import",
    ),
    (CauseKind::BlockedLocally, r"\[Errno 13\] Permission denied"),
    // Only the name of the file shows this cause, and signatures hold no names.
    (CauseKind::NotUnfenced, r#"Cannot open file "?\S*fence_(?:scsi|mpath)\.(?:key|dev)"#),
    // The real sbd, libvirt and disks.
    (CauseKind::PlugUnknown, r"No slot found for|[Dd]omain not found|failed to get domain"),
    (
        CauseKind::DiskUnusable,
        r"Opening device \S+ failed|Header magic does not|Message is not delivered|sbd list failed",
    ),
    (
        CauseKind::ReservationFailed,
        r"PR (?:in|out).*(?:not supported|Illegal request)|sg_persist failed: Illegal request",
    ),
    // Options on a command line, and those of single agents.
    (
        CauseKind::BadOption,
        r"Incorrect Region|must specify a region|must be supplied|option -\S+ (?:not recognized|requires argument|must not have)|No sbd device\(s\) found",
    ),
    // The node's own ssh says these before it connects.
    (CauseKind::BadOption, r"Unknown cipher type '|SSH protocol v\.1 is no longer"),
    // Emulated devices are neither old nor large.
    (
        CauseKind::HandshakeFailed,
        r"(?i)no matching (?:key exchange method|host key type|cipher|MAC) found|dh.key.too.small|SSL.*(?:unsupported.protocol|wrong.version.number)|alert.(?:handshake.failure|protocol.version)|unsafe.legacy.renegotiation",
    ),
    (CauseKind::TooManyMachines, r"Too many virtual machines|More than 1000 VMs"),
    (
        CauseKind::WrongPowerState,
        r"Control to \S+ failed: Command not supported in present state|IncorrectInstanceState",
    ),
    (
        CauseKind::NoCredentials,
        r"Unable to locate credentials|DefaultCredentialsError|Identity not found|Default Credentials are not available",
    ),
    // Real services put their own sentences around these words.
    (
        CauseKind::CertificateRefused,
        r"(?i)self.signed certificate|certificate.verify.failed|certificate issuer (?:is not|has been marked)",
    ),
    (
        CauseKind::NotPermitted,
        r"(?:unauthorized|invalid) role|correct privileges|sufficient rights|AuthorizationFailed|UnauthorizedOperation|does not have authorization|403 Forbidden|HttpError 403|insufficient authentication scopes|Permission to perform this operation was denied|is forbidden: User",
    ),
    (
        CauseKind::LoginRefused,
        r"(?i)RAKP \d .*(?:invalid|unauthorized)|AuthFailure|AADSTS(?:7000215|7000222|700016|70002|50012|90002)\b|InvalidClientTokenId|SignatureDoesNotMatch|401 Unauthorized|invalid (?:user ?name|password)|incorrect user name or password|Permission denied(?: \(|, please try)|Authentication failure \(",
    ),
    (
        CauseKind::PlugUnknown,
        r"ResourceNotFound|ResourceGroupNotFound|InvalidInstanceID|/instances/\S+ was not found",
    ),
    // Libraries also put such words before other errors, so they count only at the end of a line.
    (CauseKind::LoginRefused, r"(?i)(?:authentication ?failed|invalid credentials|login incorrect)\W*$"),
    (
        CauseKind::NotPermitted,
        r"(?i)(?:privilege level exceeds \w*\s?limit|insufficient privilege level)\W*$",
    ),
    // A sandbox has neither a router nor a name server, and reaches a cloud through a proxy.
    (
        CauseKind::DeviceUnreachable,
        r"No route to host|Name or service not known|Could not connect to the endpoint|failure in name resolution|Unable to find the server at",
    ),
];

/// The step at which an agent gave up. It names a list of causes, and is all that is known without a signature.
const SYMPTOMS: &[(CauseKind, &str)] = &[
    (CauseKind::ObjectUnknown, r"\(noSuchName\)|No Such (?:Instance|Object)"),
    (CauseKind::PowerUnchanged, r"Timed out waiting to power"),
    (
        CauseKind::NoAnswer,
        r"Timeout: No Response|Connection timed out|[Rr]ead timed out|Connect timeout on|timeout: timed out",
    ),
    (CauseKind::NoDump, r"timeout after \d+ seconds"),
    (
        CauseKind::NoSession,
        r"Unable to connect/login|Unable to establish (?:IPMI|LAN)|Unable to connect to AWS",
    ),
    (CauseKind::StatusUnreadable, r"[Uu]nable to obtain correct plug status|Unable to get PowerState"),
    (CauseKind::ReservationFailed, r"Cannot get (?:registration|reservation) key"),
    (CauseKind::SbdTimeout, r"power timeout needs to be\s+greater"),
    (CauseKind::ToolMissing, r"not found or not accessible"),
    (CauseKind::BadOption, r"You have to (?:set|specify|enter (?:name|email))"),
    (CauseKind::NotPermitted, r"(?:Exception|HTTP).*[ (]403\)?$"),
    (CauseKind::LoginRefused, r"(?:Exception|HTTP).*[ (]401\)?$"),
    (CauseKind::AgentCrashed, r"^[\w.]*(?:\wError|Exception|\.error): "),
];

fn any_error_pattern() -> &'static Regex {
    regex!(r"(?-u)ERROR|CRIT|\b[Ff]ailed|\b[Ee]rror:")
}

/// Lines of source in a traceback, and commands and requests that a verbose agent shows. The latter can hold passwords.
fn noise_pattern() -> &'static Regex {
    regex!(
        r#"(?-u)^(?:File "|raise |fail\w*\(|logging\.|except )|Executing: |Running command|Sent: |Please use '-h'|^[<>] "#
    )
}

/// A cause with its rank. The lowest rank is the most precise.
pub(super) type RankedCause = (usize, CauseKind);

/// Returns the cause of a failure that has no signature.
pub(super) fn not_emulated(text: &str) -> Option<RankedCause> {
    static ROWS: LazyLock<Vec<(CauseKind, Regex)>> = LazyLock::new(|| compile_rows(NOT_EMULATED));
    first_match(&ROWS, text)
}

pub(super) fn symptom(text: &str) -> Option<RankedCause> {
    static ROWS: LazyLock<Vec<(CauseKind, Regex)>> = LazyLock::new(|| compile_rows(SYMPTOMS));
    first_match(&ROWS, text)
}

fn compile_rows(rows: &[(CauseKind, &str)]) -> Vec<(CauseKind, Regex)> {
    rows.iter().map(|(kind, pattern)| (*kind, compile(pattern))).collect()
}

fn first_match(rows: &[(CauseKind, Regex)], text: &str) -> Option<RankedCause> {
    let rank = rows.iter().position(|(_, pattern)| pattern.is_match(text.as_bytes()))?;
    Some((rank, rows[rank].0))
}

pub(super) fn is_known(text: &str) -> bool {
    not_emulated(text).is_some() || symptom(text).is_some() || signatures::is_known(without_prefix(text))
}

/// Returns whether a line of an agent is worth keeping.
pub(super) fn matters(text: &str) -> bool {
    !noise_pattern().is_match(text.as_bytes())
        && (any_error_pattern().is_match(text.as_bytes()) || is_known(text))
}

/// Removes the arguments of a command, or the value of a header, that an agent quotes. Any word of them can be a password.
pub(super) fn without_arguments(text: &str) -> String {
    let command_pattern = regex!(
        r"(?-u)\b(?:ipmitool|snmp(?:get|set|walk)|sshpass|curl|(?:Unable to run|run command) \S+) -|(?i:Authorization|Cookie): \S|unknown option '[^'=]*="
    );
    let start = command_pattern.find(text.as_bytes()).and_then(|command| text.get(..command.end() - 1));
    start.map_or_else(|| text.to_owned(), |start| format!("{start}…"))
}

/// Returns the words of an agent without the time and the level that its library puts before them.
pub(super) fn without_prefix(text: &str) -> &str {
    let prefix_pattern = regex!(r"(?-u)^(?:[\d-]+ [\d:,]+ )?(?:(?:ERROR|WARNING|DEBUG|INFO):(?:root:)? ?)?");
    prefix_pattern.find(text.as_bytes()).and_then(|prefix| text.get(prefix.end()..)).unwrap_or(text)
}

/// Returns whether a line is only a part of a traceback, or shows a command or a request.
pub(super) fn is_noise(text: &str) -> bool {
    noise_pattern().is_match(text.as_bytes())
}

/// Returns the causes that the lines of a failed run can have, and the line that says most.
pub(crate) fn agent_causes<'a>(
    agent: &str,
    lines: impl Iterator<Item = &'a str>,
) -> (Vec<CauseKind>, Option<&'a str>) {
    // A verbose ipmitool marks its remarks on the login as curl marks its requests.
    let lines = lines.map(str::trim).map(|line| {
        line.strip_prefix("> ").filter(|_| signatures::family(agent) == Some("ipmi")).unwrap_or(line)
    });
    let lines = Vec::from_iter(lines.filter(|line| matters(line)));
    let precise = lines.iter().filter_map(|line| Some((not_emulated(line)?, *line))).min();
    if let Some(((_, cause), line)) = precise {
        return (vec![cause], Some(line));
    }

    let mut meanings = Vec::new();
    for line in &lines {
        meanings.extend(
            signatures::causes(agent, without_prefix(line)).into_iter().map(|causes| (causes, *line)),
        );
    }
    let line = meanings.iter().min_by_key(|(causes, _)| causes.len()).map(|(_, line)| *line);
    (super::candidates::combine(meanings.into_iter().map(|(causes, _)| causes).collect()), line)
}
