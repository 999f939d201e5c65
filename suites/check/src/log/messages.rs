//! The messages of Pacemaker 1.1 to 3, corosync and sbd that say something about fencing.

use std::sync::LazyLock;

use regex::bytes::{Regex, RegexSet, RegexSetBuilder};

use super::cause::CauseKind;
use super::header::compile;

/// What a message states.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub(super) enum Fact {
    // These are in the order in which they occur in a fencing.
    /// The cluster software starts on a node, which has forgotten all its requests.
    Started,
    KernelTrouble,
    LinkDown,
    TokenLost,
    MessagesLost,
    CorosyncStalled,
    Membership,
    NodeLost,
    NodeJoined,
    WaitsForAll,
    QuorumAcquired,
    WatchdogWarning,
    WatchdogRefused,
    /// A daemon or a tool names a cause by itself.
    Complaint(CauseKind),
    DeviceKnown,
    /// A resource has failed in some action.
    FailureCounted,
    ResourceFailed,
    ResourceStarted,
    NoDeviceDefined,
    Unclean,
    NoQuorum,
    FencingDisabled,
    Scheduled,
    Requested,
    Listed,
    Eligible,
    NotEligible,
    Delegated,
    Delayed,
    WaitsForWatchdog,
    ResetReceived,
    SelfReset,
    AgentSaid,
    ListFailed,
    DeviceChecked,
    DeviceEnded,
    Confirmed,
    Ended,
    Survived,
    GaveUp,
    /// A line of `pcs status` or of the history. It repeats what a log says.
    Summary,
}

/// The first row that matches counts. `{name}` is a word, `{name…}` the rest of the line, and a blank any white space.
///
/// A group `ok` or `failed` gives the result. Without either, a row with a `result` has it there.
const MESSAGES: &[(Fact, &str)] = &[
    // A device may be named like an agent.
    (Fact::FailureCounted, r"^[\s>*]*{resource}: migration-threshold=\S+ fail-count=[1-9I]"),
    // fencelab's own fencing daemon. What an agent says comes first, because it can contain any words.
    (Fact::AgentSaid, r"fencelab.fenced.*?: (?<agent>fence_\w+) (?:of {device} )?says: {text…}"),
    (Fact::Requested, r"fencelab.fenced.*?: {client} asks for '{action}' of {target}"),
    (
        Fact::Delegated,
        r"fencelab.fenced.*?: Asking {by} to perform '{action}' action targeting {target} using {device}",
    ),
    (Fact::DeviceChecked, r"The action '{action}' targeting no node using {device} returned {result…}"),
    (Fact::DeviceEnded, r"The action '{action}' targeting {target} using {device} returned {result…}"),
    (
        Fact::Ended,
        r"Operation '{action}' targeting {target} by {executor} for (?:{client}|\S+) ended with {result…}",
    ),
    // What agents write. It comes early, because it can contain any words.
    (
        Fact::AgentSaid,
        r"(?<agent>fence_\w+?)(?:_[a-z]+_\d+(?:of\d+)?)?(?:\[{pid}\]|:{pid}:stderr) (?:stderr: |error output )?\[{text…}",
    ),
    (
        Fact::AgentSaid,
        r"(?:warning|error|log_operation\)?): (?:log_operation: )?{device}(?::{pid}|\[{pid}\]) \[{text…}",
    ),
    (
        Fact::AgentSaid,
        r"(?:^[\s>]*|(?::\d\d:\d\d\S*|^\[?\s*\d+\.\d+\]?) (?:\S+ |(?:[^\s:]+ ){2,3})?)(?:/(?:\w+/)*)?(?<agent>fence_\w+|external/[\w-]+)(?:\([\w.-]+\))?(?:\[{pid}\])?: {text…}",
    ),
    // An agent that was run by hand writes its errors without its name.
    (
        Fact::AgentSaid,
        r"^[\s>]*(?:[\d-]+ [\d:,]+ ERROR: {text…}|(?:ERROR:(?:root:| ))?(?<text>(?:Failed: |Unable to connect/login).*))",
    ),
    // The kernel. These lines count only on a node that is then fenced.
    (Fact::KernelTrouble, r"kernel: .*?(?<text>Kernel panic|soft lockup|hard LOCKUP|Out of memory)"),
    (Fact::LinkDown, r"kernel: .*?(?<text>[Ll]ink (?:is )?[Dd]own)"),
    (Fact::Started, r"Corosync Cluster Engine \S+ starting up|Starting Pacemaker \d"),
    // corosync.
    (Fact::TokenLost, r"A processor failed, forming new"),
    (Fact::MessagesLost, r"\] FAILED TO RECEIVE"),
    (Fact::CorosyncStalled, r"Corosync main process was not scheduled (?:\(@\d+\) )?for (?<text>\d+)[.\s]"),
    (Fact::Membership, r"A new membership \({text…}|A processor joined or left the membership"),
    (Fact::NodeLost, r"Node {text}(?:\[\d+\] -)? state is now lost"),
    (Fact::NodeJoined, r"Node {text}(?:\[\d+\] -)? state is now member"),
    (Fact::WaitsForAll, r"Waiting for all cluster members"),
    // sbd.
    (Fact::ResetReceived, r"Received command (?<action>reset|off|crashdump) from {by}"),
    (
        Fact::ResetReceived,
        r"(?:sbd\b|inquisitor_child).* /\S+ requested a (?<action>reset|shutoff|crashdump)",
    ),
    (Fact::SelfReset, r"Rebooting system(?:: |\. Reason: )\w"),
    (
        Fact::WatchdogWarning,
        r"(?<text>Latency: No liveness|Latency: \d+\s?s? exceeded .* on disk \S+|Servant \S+ is outdated|Majority of devices lost|\w+ health check: UNHEALTHY|Quorum lost: (?:Stop|Self).*)",
    ),
    (
        Fact::WatchdogRefused,
        r"(?<text>(?:stonith|fencing)-watchdog-timeout .{0,40}(?:too short|SBD not active|requires SBD)|Cannot open watchdog device.*|Failed to set watchdog timer to .*)",
    ),
    // Pacemaker goes on after these, so a resource that starts does not show that they are over.
    (
        Fact::Complaint(CauseKind::WatchdogRefused),
        r"(?<text>Ignoring watchdog fence device .*|Watchdog fence device not configured)",
    ),
    (
        Fact::AgentSaid,
        r"(?<agent>sbd)(?:\[\d+\])?:.*?(?<text>(?:Opening device \S+ failed|No slot found for|Message is not delivered|Header magic does not match).*)",
    ),
    (
        Fact::Complaint(CauseKind::SbdDiskFailed),
        r"(?<text>(?:Not a|No longer found a) valid header on \S+|Unable to read (?:header from device|node entry on) \S+|(?:mbox|slot) read failed (?:during start-up )?in servant|No devices were available at start-up|== disk \S+ unreadable|(?:Header|Slots) on disk \S+ NOT dumped|Failed to (?:submit IO request!|retrieve IO events) \(rw=\d\))",
    ),
    (Fact::Complaint(CauseKind::SbdDisksDiffer), r"(?<text>Timeouts on \S+ do not match first device)"),
    (Fact::Complaint(CauseKind::SbdSlotNotCleared), r"(?<text>Found fencing message - aborting start-up)"),
    (
        Fact::Complaint(CauseKind::SbdStartTimeout),
        r"(?<text>sbd\.service:? (?:[Ss]tart )?operation timed out)",
    ),
    // What keeps corosync, the fencing daemon or an agent from working at all.
    (
        Fact::Complaint(CauseKind::CorosyncRefused),
        r"(?<text>Corosync quorum is not configured|configuration error: (?:nodelist|two_node|auto_tie_breaker|quorum\.device).*)",
    ),
    (
        Fact::Complaint(CauseKind::CorosyncRefused),
        r"(?:^[\s>]*|corosync.*|\[MAIN \] )(?<text>parse error in config: .*)",
    ),
    (
        Fact::Complaint(CauseKind::SettingsDiffer),
        r"(?<text>/\S*(?:sbd|corosync)\S* is not consistent across cluster nodes)",
    ),
    (
        Fact::Complaint(CauseKind::CycleMethod),
        r"(?<text>stonith devices have the 'method' option set to 'cycle'.*)",
    ),
    (
        Fact::Complaint(CauseKind::CorosyncBlocked),
        r"(?<text>Totem is unable to form a cluster|Received message has invalid digest)",
    ),
    (
        Fact::Complaint(CauseKind::FencerLost),
        r"(?:crit|error): (?:\w+: )?(?<text>Fencing daemon connection failed|Lost fencer connection|STONITH connection failed|Connection to fencer failed|Could not connect to fencer)",
    ),
    (
        Fact::Complaint(CauseKind::NoMetadata),
        r"(?<text>Unknown fence agent: \S+|Could not retrieve metadata for fencing agent \S+|Can't get fence agent (?:\S+ )?meta-data|Could not execute metadata action for \S+|Failed to \w+ meta-data for stonith:\S+)",
    ),
    (
        Fact::Complaint(CauseKind::NoMetadata),
        r"^[\s>]*(?:Error|ERROR): (?<text>.*(?:stonith:|fence_)\S+ (?:(?:it )?is not installed|no such resource agent|got no meta-data))",
    ),
    (
        Fact::Complaint(CauseKind::SettingRefused),
        r"(?<text>Error: (?:invalid stonith option|required stonith option.* missing|stonith option .* has to be specified|missing required option.* stonith:\S+)|Invalid value for pcmk_host_check)",
    ),
    (
        Fact::Complaint(CauseKind::BlockedLocally),
        r#"(?<text>avc: denied [^}]*\}).* comm="(?<agent>fence_\w+)".* permissive=0"#,
    ),
    (
        Fact::Complaint(CauseKind::AgentTimeout),
        r"Child process {pid} performing action '{action}' timed out|(?<agent>fence_\w+)_{action}_\d+(?:of\d+)?(?:\[\d+\]|:\d+ -| process \(PID \d+\)) timed out",
    ),
    (
        Fact::Complaint(CauseKind::NoDeviceLeft),
        r"(?<text>Couldn't find anyone to fence .* (?:any device|<any>))",
    ),
    // The scheduler.
    (
        Fact::FailureCounted,
        r"Forcing {resource} away from \S+ after \d+ fail|{resource} cannot run on \S+ due to reaching migration",
    ),
    (
        Fact::Scheduled,
        r"[Nn]ode {target} will be fenced(?: \(by recovering[^)]*\))?(?::| because| to recover from)? {text…}",
    ),
    (Fact::Scheduled, r"Scheduling [Nn]ode {target} for (?:STONITH|fencing)"),
    (Fact::Scheduled, r"Fence \((?<action>reboot|off)\) {target}(?: \(resource: \S+\))? '(?<text>[^']*)"),
    (Fact::Unclean, r"[Nn]ode {target} is unclean(?:(?::| because) {text…}|!| but cannot be fenced)"),
    (
        Fact::NoQuorum,
        r"until quorum is attained|[Ff]encing and resource management disabled|partition WITHOUT quorum|Updating quorum status to false",
    ),
    (
        Fact::QuorumAcquired,
        r"[Qq]uorum acquired|This node is within the primary component|Updating quorum status to true",
    ),
    (Fact::FencingDisabled, r"ENABLE STONITH TO KEEP YOUR|data integrity cannot be guaranteed"),
    (
        Fact::NoDeviceDefined,
        r"since no (?:STONITH|fencing) resources have been defined|[Nn]o stonith devices and stonith-enabled is not false",
    ),
    (
        Fact::ResourceFailed,
        r"Unexpected result \((?<result>.*?)\) was recorded for {action} of {resource}(?::\d+)? on {by}",
    ),
    (
        Fact::ResourceFailed,
        r"Processing failed (?:op )?{action} (?:of|for) {resource}(?::\d+)? on {by}: {result…}",
    ),
    // The controller.
    (Fact::ResourceStarted, r"Result of start operation for {resource} on {by}: (?:0 \()?(?:ok|OK)"),
    (Fact::ResourceStarted, r"Operation {resource}_start_0: ok"),
    (
        Fact::ResourceFailed,
        r"Result of (?<action>start|stop|monitor) operation for {resource} on {by}: (?:\d+ \()?(?<result>(?:(?:unknown )?[Ee]rror|(?i:timed out|not installed|not configured|invalid parameter|insufficient priv|unimplemented))[^|]*)",
    ),
    (
        Fact::ResourceFailed,
        r"Operation {resource}_(?<action>start|stop|monitor)_\d+: (?<result>unknown error|Timed Out|not installed|not configured|invalid parameter|insufficient privileges)",
    ),
    // Pacemaker 1.1 has this form in its log and in its status.
    (
        Fact::ResourceFailed,
        r"{resource}(?::\d+)?_(?<action>start|stop|monitor)_\d+ \((?:node|call)=.*?(?:status=|\):? )(?<result>Timed Out|Error|unknown (?:exec )?error|not installed|not configured)",
    ),
    (
        Fact::Requested,
        r"(?:Requesting|Executing) (?:fencing \({action}\) (?:of|targeting) node|{action} fencing operation \(\d+\) on) {target}",
    ),
    (
        Fact::Ended,
        r"Peer {target} was (?:(?<failed>not) |(?<ok>))terminated \({action}\) by {executor}(?: (?:for|on behalf of) (?:{client}|[^\s:]+)(?:@[^\s:]+)?: {result…})?",
    ),
    (Fact::Ended, r"{target} was (?:successfully )?(?<ok>)(?<action>unfenced) by {executor}"),
    (Fact::Ended, r"(?<action>Unfencing) of {target} by {executor} (?<failed>failed)[:\s(]*{result…}"),
    (Fact::Survived, r"We were alleged?ly just fenced by {executor}"),
    (Fact::GaveUp, r"Too many failures (?:\(\d+\) )?to fence {target}"),
    (Fact::GaveUp, r"No devices found in cluster to fence {target}, (?<result>giving up)"),
    (
        Fact::GaveUp,
        r"(?:Stonith|Fence) operation \d+ for {target} failed[:\s(]+(?<result>[^(:)]*).*giving up",
    ),
    (
        Fact::Summary,
        r"(?:Stonith|Fence) operation \d+ for {target} (?<failed>failed)[:\s(]+(?<result>[^(:)]*)",
    ),
    // The fencing daemon.
    (Fact::Requested, r"Client {client}\S* wants to fence \({action}\) '?{target}"),
    (Fact::Requested, r"Requesting peer fencing \({action}\) (?:of|targeting) {target}"),
    (Fact::Requested, r"Initiating remote operation {action} for {target}"),
    (
        Fact::Eligible,
        r"{device} (?:can|is eligible to) fence (?:\({action}\) )?{target}(?: \([^)]*\))?: {text…}",
    ),
    (
        Fact::NotEligible,
        r"{device} (?:can not|is not eligible to) fence (?:\({action}\) )?{target}(?: \([^)]*\))?: {text…}",
    ),
    (Fact::Listed, r"Refreshing (?:port|target) list for {device}"),
    (Fact::ListFailed, r"Assuming {device} cannot fence {target},? because (?<result>list .*)"),
    (Fact::ListFailed, r"Disabling port list queries for {device}{text…}"),
    // From 1.1.14 to 1.1.21 and up to 2.0.2, the target comes before the action.
    (
        Fact::Delegated,
        r"Requesting that '?{by}'? perform (?:op '{target} {action}'|op {action} {target}|'{action}' action targeting {target})(?: (?:with|using) '?{device})?",
    ),
    (
        Fact::Delayed,
        r"Delaying '?{action}'? (?:action targeting {target} )?(?:on|using) {device} for (?<text>\d+m?s)",
    ),
    (Fact::WaitsForWatchdog, r"Waiting (?<text>\d\S*) for {target} to self-(?:fence|terminate)"),
    (Fact::Confirmed, r"(?:Received|Injecting) manual confirmation that {target}"),
    (
        Fact::DeviceEnded,
        r"Operation '{action}' (?:\[{pid}\] )?(?:\((?:merged )?call \d+ from {client}\) )?(?:for host '{target}' with device '{device}'|targeting {target} using {device}) (?:returned(?: \(merged\))?:?|could not be executed:) {result…}",
    ),
    (
        Fact::DeviceChecked,
        r"Operation '{action}' (?:\[{pid}\] )?(?:\(merged\) )?(?:for device '{device}'|using {device}) (?:returned(?: \(merged\))?:?|could not be executed:) {result…}",
    ),
    (
        Fact::Ended,
        r"Operation '?{action}'? (?:of|targeting) {target} (?:by|on) {executor} for (?:{client}|[^\s:]+)(?:@[^\s:]+)?(?: \(merged\))?: (?<result>[A-Z]\w.*)",
    ),
    // Up to 2.1.0, for an agent that could not be started.
    (
        Fact::DeviceEnded,
        r"Operation '?{action}'? (?:for node|targeting) {target} (?:on|using) {device} (?<failed>failed): {result…}",
    ),
    (
        Fact::DeviceChecked,
        r"Operation '?(?<action>monitor|list)'? (?:on|using) {device} (?<failed>failed): {result…}",
    ),
    // If such a line is cut, only its level shows the result. Failures have the level "notice" on other nodes, too.
    (
        Fact::Ended,
        r"(?<failed>error): (?:\w+: )?Operation '?(?<action>reboot|off|on)'? (?:of|targeting) {target} (?:by|on) (?:{executor} )?",
    ),
    (
        Fact::Summary,
        r"(?<failed>)(?<result>(?:No peers \(out of \d+\)|None of the \d+ peers) have devices capable) of (?:fencing \({action}\)|terminating) {target}",
    ),
    (Fact::DeviceKnown, r"Added '{device}' to (?:the )?device list"),
    // The history, `pcs status`, and `pcs stonith fence`.
    (
        Fact::Summary,
        r"(?<action>reboot|turning off|unfencing) of {target} (?:by {executor} )?for (?:{client}|\S+)@\S+ (?:last )?(?:(?<ok>successful)|(?<failed>failed)|pending)(?: \((?<result>.*?)\))?{text…}",
    ),
    (
        Fact::Summary,
        r"(?<action>reboot|turning off|unfencing) of {target} (?:(?<ok>successful)|(?<failed>failed)|pending)(?: \((?<result>.*)\))?: (?:delegate={executor}?, )?(?:client={client})?{text…}",
    ),
    (
        Fact::Summary,
        r"{executor} (?:(?<ok>was able)|(?<failed>failed)) to (?<action>reboot|turn off|turn on) node {target} on behalf of {client}",
    ),
    (
        Fact::Summary,
        r"(?:^[\s>*]*|: )(?<failed>Error: unable to fence|Couldn't fence) '?{target}'?(?:: {result…})?",
    ),
    (Fact::Summary, r"^[\s>]*Node: {target} (?<ok>fenced)"),
    (Fact::Summary, r"^[\s>*]*(?:Remote)?Node {target}(?: \(\d+\))?: (?<text>UNCLEAN)"),
    (Fact::DeviceKnown, r"^[\s>*]*{device} \(stonith::?(?<agent>[\w/]+)\):(?:.*(?<failed>FAILED))?"),
    // If the agent did not end by itself, the status says more than the exit code.
    (
        Fact::ResourceFailed,
        r"{resource}(?::\d+)?_(?<action>start|stop|monitor)_\d+ on {by} '.*status='?(?<result>Timed [Oo]ut|Not installed)",
    ),
    (
        Fact::ResourceFailed,
        r"{resource}(?::\d+)?_(?<action>start|stop|monitor)_\d+ on {by} '(?<result>[^']*)'",
    ),
    (
        Fact::ResourceFailed,
        r"{resource} (?:\S+-interval )?(?<action>start|stop|monitor|probe) on {by} (?:returned '|could not be executed \()(?<result>[^')]*)",
    ),
];

/// Expands the placeholders of a row. The groups get numbers, because a name may occur in two alternatives.
fn expand(row: &str) -> String {
    let placeholder_pattern = regex::regex!(r"\{([a-z]+)(…)?\}");
    let mut count = 0;
    let expanded = placeholder_pattern.replace_all(row, |found: &regex::Captures<'_>| {
        count += 1;
        let (name, pattern) = match &found[1] {
            name if found.get(2).is_some() => (name, ".*"),
            "pid" => ("pid", r"\d+"),
            "client" => ("client", r"[\w.-]+?\.\d+\b"),
            "executor" => ("by", r"unknown node|the cluster|a human|[^\s'(),:]+"),
            name => (name, r"[^\s'(),:\[\]]+"),
        };
        format!("(?<{name}_{count}>{pattern})")
    });
    expanded.replace(' ', r"\s+")
}

static ALL: LazyLock<RegexSet> = LazyLock::new(|| {
    let mut all = RegexSetBuilder::new(MESSAGES.iter().map(|(_, row)| expand(row)));
    all.unicode(false)
        .dfa_size_limit(32 << 20)
        .build()
        .expect("the patterns are constants that tests compile")
});

static EACH: LazyLock<Vec<Regex>> =
    LazyLock::new(|| MESSAGES.iter().map(|(_, row)| compile(&expand(row))).collect());

/// A message with its parts. A part that it does not have is empty.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub(super) struct Message {
    pub(super) fact: Fact,
    pub(super) target: String,
    pub(super) action: String,
    pub(super) device: String,
    pub(super) resource: String,
    pub(super) agent: String,
    pub(super) pid: String,
    /// The node that acts.
    pub(super) by: String,
    pub(super) client: String,
    pub(super) result: String,
    pub(super) text: String,
    /// Whether the operation succeeded, if the message says so.
    pub(super) succeeded: Option<bool>,
}

impl Message {
    /// Returns the message in a line, if the table has it.
    pub(super) fn find(line: &str) -> Option<Self> {
        if !ALL.is_match(line.as_bytes()) {
            return None;
        }
        let row = ALL.matches(line.as_bytes()).into_iter().next()?;
        let found = EACH[row].captures(line.as_bytes())?;
        let group = |wanted: &str| {
            // `expand` has added a number to the names of the groups.
            let groups = EACH[row].capture_names().zip(found.iter());
            groups
                .filter(|(name, _)| name.and_then(|name| name.split('_').next()) == Some(wanted))
                .find_map(|(_, part)| part)
        };
        let part =
            |name| group(name).map_or(String::new(), |part| clean(&String::from_utf8_lossy(part.as_bytes())));
        let name = |name| part(name).trim_end_matches('.').to_owned();
        let result = part("result");
        let result = result.split(" (ref=").next().unwrap_or_default().to_owned();
        let succeeded = match (group("ok"), group("failed")) {
            (Some(_), _) => Some(true),
            (_, Some(_)) => Some(false),
            _ if result.is_empty() || result.starts_with("Result arrived too late") => None,
            _ => Some(result.starts_with("OK") || result.split([' ', ',']).next() == Some("0")),
        };
        let action = match part("action").as_str() {
            "unfenced" | "Unfencing" | "unfencing" | "turn on" => "on",
            "turning off" | "turn off" | "poweroff" | "shutoff" => "off",
            "reset" => "reboot",
            other => other,
        }
        .to_owned();
        let mut by = name("by");
        if ["<no-one>", "<anyone>", "unknown node", "the cluster", "We", "nobody"].contains(&by.as_str()) {
            by.clear();
        }
        let (fact, _) = MESSAGES[row];
        Some(Self {
            fact,
            target: name("target"),
            action,
            device: name("device"),
            resource: name("resource"),
            agent: part("agent"),
            pid: part("pid"),
            by,
            client: part("client"),
            result,
            text: part("text").trim_end_matches(']').trim_end().to_owned(),
            succeeded,
        })
    }

    /// Returns a line that an agent has printed in a terminal.
    pub(super) fn of_agent(agent: &str, text: &str) -> Option<Self> {
        let message = Self::find(&format!("fence_agent: {text}"))?;
        Some(Self { agent: agent.to_owned(), ..message })
    }

    /// Returns whether a person has confirmed that the target is down.
    pub(super) fn is_confirmation(&self) -> bool {
        self.fact == Fact::Confirmed || self.by == "a human"
    }

    pub(super) fn is_unfencing(&self) -> bool {
        self.action == "on"
    }

    /// Returns whether it gives the result of a whole fencing.
    pub(super) fn is_result(&self) -> bool {
        matches!(self.fact, Fact::Ended | Fact::Summary) && self.succeeded.is_some()
    }

    /// Returns the client, unless it is a daemon of Pacemaker.
    pub(super) fn outside_client(&self) -> Option<&str> {
        let is_daemon = ["crmd", "pacemaker-", "stonith-ng"].iter().any(|name| self.client.starts_with(name));
        (!is_daemon && !self.client.is_empty()).then_some(&self.client)
    }
}

/// Removes the details that only Pacemaker's own log file has, so that a message is the same there and in the journal.
fn clean(text: &str) -> String {
    text.split(" | ").next().unwrap_or_default().split_whitespace().collect::<Vec<_>>().join(" ")
}
