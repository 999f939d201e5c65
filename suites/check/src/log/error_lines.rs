//! Tells the errors of agents and daemons from what they log in a healthy cluster.

use std::sync::LazyLock;

use regex::bytes::{Regex, regex};

use super::header::{after_host, compile};

/// What daemons log with the level or the words of an error, although fencing works.
const ORDINARY: &[&str] = &[
    // corosync, whenever a node starts or stops. A node that is lost has a message of its own.
    r"has no active links|link: \d+ is down|Failed to receive the leave message|Discarding (?:JOIN|LEAVE) message",
    r"downlist left_list|Denied connection, is not ready|Unknown node -> we will not deliver|exiting normally",
    r"exiting with status 0|Received packet from \S+ to \S+ on i/f",
    // corosync makes up for these by itself.
    r"Retransmit List|Token has not been received in|trying unprivileged|Automatically recovered ring",
    // corosync describes its settings.
    r"Watchdog (?:not enabled|disabled) by conf|No [Ww]atchdog.*try modprobe|missing a (?:recovery|state) key",
    r"no resources configured|bindnetaddr is used together|Please migrate config|is deprecated|fail to recv const",
    r"heartbeat_failures_allowed|Last Man Standing feature is supported|active with no faults",
    r"started and ready to provide service|Corosync built-in features",
    // Some releases of sbd give this advice on every call, even if it is followed.
    r"Should think about enabling SBD_SYNC_RESOURCE_STARTUP",
    // The watchers of sbd, while the cluster starts or stops. If that lasts, sbd calls them outdated.
    r"requires both nodes present|Node state: (?:pending|OFFLINE|(?:\S+ is )?UNKNOWN)|Notifying parent",
    r"Disconnected from CIB|CIB reconnect failed|Servant for \S+ \(pid: \d+\) has terminated",
    // The fencing daemon reads the CIB with the scheduler's code, and repeats its remarks.
    r"Blind faith|Support for .* (?:deprecated|will be removed)|Application of (?:an )?update diff failed",
    r"Removal of device \S+ purged operation|Setting 'action' in|Specifying action=|Ignoring action=",
    // These follow the message that no device is defined, which is judged by itself.
    r"Either configure some or disable|Clusters with shared data need",
    // An agent for disks has no reboot, and Pacemaker makes up for these values.
    r"does not (?:advertise support for|support) '?reboot|limiting to max(?:imum |-)delay|No match for //@st_delegate",
    r"Could not (?:increase RLIMIT_MEMLOCK|set SCHED_RR)|missing process priority setting|member section is used",
    // Pacemaker 2.1.5 logs this for a delay that names no node, and then heeds the delay.
    r"pcmk_delay_base: empty value in mapping",
    // A client has left before its answer.
    r"(?:[Nn]otification of|reply to) client .* failed|new_event_notification .*(?:Broken pipe|Bad file)",
];

/// What daemons log besides the result of a failed action.
const ECHOES_OF_FAILURE: &[&str] = &[
    r"Couldn't find anyone to fence|All fencing options|Call to \S+ for|Attempted to execute agent",
    r"(?:Action|[Pp]eer's) .*(?:timed out|failed)|Child process \d+ performing action|fence_\S+ .*timed out",
    r"Could not (?:retrieve|get|execute) .*meta-?data|(?:Cannot|Unable to) execute .*fence_",
    r"Failed to (?:receive|retrieve|get) meta-?data|No metadata for|Action \d+ \(\S+\) on \S+ failed",
    r"Result of \w+ operation for",
];

/// What daemons log while a node is fenced.
const ECHOES_OF_FENCING: &[&str] = &[
    r"Node state: UNCLEAN|Quorum lost|Will handle own fencing",
    r"Skipping duplicate notification|Already sent notifications|Result arrived too late",
];

/// What agents write in a run that works.
const ORDINARY_OF_AGENTS: &[&str] = &[
    r"^\W*$|^(?i:success): |^Status: O|^Performing: stonith|Please use '-h'|Delay \d+ second",
    r"^(?:\[debug\]: )?(?:waiting for|received valid|discard) message|device OK",
    r"(?:InsecureRequest|InsecurePlatform|SNIMissing|SubjectAltName|Deprecation|Future|Syntax|Dependency)Warning",
    r"^warnings\.warn\(|^(?:from \S+ )?import \w|^Warning: Permanently added",
    // Pacemaker passes these options to every agent.
    r"Ignoring unknown option '(?:nodename|nodeid|port|plug|CRM_meta_\w+|crm_feature_set|pcmk_\w+)=",
    // A shell script traces its commands.
    r"^\++ ",
    // ipmitool goes on after these.
    r"^Unable to Get Channel Cipher Suites|^Get HPM\.x Capabilities request failed",
];

/// Syslog drops the levels of corosync and of agents, so there only the words show an error.
const ERROR_WORDS: &str = concat!(
    r"(?i)error|fail|\b(?:err|emerg|alert|crit|critical|warn|warning|fatal|faulty|cannot|",
    r"can'?t|can not|could not|couldn'?t|unable|invalid|denied|refus\w+|reject\w*|abort\w*|timed out|",
    r"exception|traceback|bad|corrupt\w*|mismatch|missing|unsupported|unknown|unreachable|unreadable|lost|",
    r"exiting|is down|too \w+|no such|no space|no valid|out of|already running|different|incompatible|",
    r"(?:is|are|does|did|was) not|doesn't|didn't|not (?:found|configured|compatible)|must be)\b",
);

/// How an error of a daemon may be accounted for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum DaemonError {
    /// It adds nothing to a failure at the same time.
    EchoOfFailure,
    /// It adds nothing to a fencing at the same time.
    EchoOfFencing,
    Unknown,
}

/// Returns whether a text matches a pattern, which is compiled once.
macro_rules! has {
    ($text:expr, $pattern:expr) => {{
        static PATTERN: LazyLock<Regex> = LazyLock::new(|| compile($pattern));
        PATTERN.is_match($text.as_bytes())
    }};
}

/// Returns the kind of a line of a log, if it is an error that may matter for fencing.
pub(super) fn daemon_error(line: &str) -> Option<DaemonError> {
    let line = after_host(line);
    if !has_error_words(line) || !is_error(line) || has!(line, &ORDINARY.join("|")) {
        return None;
    }

    Some(if has!(line, &ECHOES_OF_FAILURE.join("|")) {
        DaemonError::EchoOfFailure
    } else if has!(line, &ECHOES_OF_FENCING.join("|")) {
        DaemonError::EchoOfFencing
    } else {
        DaemonError::Unknown
    })
}

fn is_error(line: &str) -> bool {
    let level_pattern =
        regex!(r"(?i-u)\b(?:emerg|alert|crit|error|err|warning|warn|notice|info|debug|trace)(?::| +\[)");
    if has!(line, r"\bsystemd(?:\[1\])?: ") {
        return is_failed_service(line);
    }

    let level = level_pattern.find(line.as_bytes());
    let (head, message) = line.split_at(level.map_or(line.len(), |level| level.start()));
    let is_grave = has!(message, r"(?i)^(?:emerg|alert|crit|err)");
    let is_warning = has!(message, r"(?i)^warn");
    let is_fencer_or_sbd =
        has!(head, r"(?:^|\s)(?:sbd(?:\.sh)?|\w+-fenced|stonith(?:d|-ng|_admin|-api)?)(?: *\[\d+\]|:)");
    let is_corosync = has!(head, r"(?:^|\s)corosync(?:-q\w+)?(?: *\[|:| +$)") || has_corosync_tag(line);
    if is_fencer_or_sbd || is_corosync {
        let is_noted_failure = has!(message, r"^notice.*(?:Couldn't|\b[Ff]ailed\b|timed out)");
        return level.is_none() || is_grave || is_warning || is_noted_failure;
    }

    // The other daemons of Pacemaker mostly complain about resources. An excerpt may name no program at all.
    let is_pacemaker =
        has!(head, r"^[\s>]*$|\b(?:pacemaker[\w-]*|crmd|pengine|lrmd|attrd|cib)(?: *\[\d+\]|:)");
    is_pacemaker && is_grave && has!(message, r"(?i)corosync|quorum|sbd|stonith|fenc|watchdog")
}

fn has_corosync_tag(line: &str) -> bool {
    has!(line, r"\[(?:TOTEM|QUORUM|VOTEQ|KNET|MAIN|SERV|CPG|CMAP) *\] ")
}

fn is_failed_service(line: &str) -> bool {
    has!(line, r"(?:sbd|corosync[\w-]*|pacemaker)\.service|Shared-storage based fencing|Corosync|Pacemaker")
        && has!(line, r"(?i)fail|timed out")
}

/// Returns whether a line without the start of a log is an error of a daemon or of a tool for fencing.
pub(super) fn is_bare_error(text: &str) -> bool {
    has!(text, r"^(?:sbd failed|== ?(?:disk \S+ unreadable|Header on disk \S+ NOT)|Traceback \(most recent)")
        || has!(text, r"^(?:Job for (?:sbd|corosync|pacemaker)\.service failed|ERROR:root:)")
        || has!(text, r"^(?:Error|ERROR): .*(?i:corosync|sbd|stonith|fenc|watchdog)")
        || has_corosync_tag(text) && daemon_error(text).is_some()
}

pub(super) fn has_error_words(text: &str) -> bool {
    has!(text, ERROR_WORDS)
}

/// Returns whether an agent writes these words in a run that works.
pub(super) fn is_ordinary_for_agent(text: &str) -> bool {
    has!(text, &ORDINARY_OF_AGENTS.join("|"))
}

/// Returns whether an agent writes these words only if it is verbose.
pub(super) fn is_debugging(text: &str) -> bool {
    has!(
        text,
        r"^(?:[\d-]+ [\d:,]+ )?(?:\[?(?i:debug|info|notice)\]?:|Executing: |Running command|Sent: |[<>] )"
    )
}
