//! Knows the commands that change nothing about fencing. Any other one must be applied, or counts as unread.

/// The first words of calls, each with the words that may come next.
const CALLS: &[(&str, &str)] = &[
    ("pcs", "status help acl alert booth client dr host pcsd"),
    ("pcs config", "show backup export diff"),
    ("pcs config checkpoint", "view diff"),
    ("pcs cluster", "auth start stop enable disable status pcsd-status sync cib cib-upgrade verify report"),
    ("pcs cluster", "corosync reload standby unstandby uidgid authkey kill"),
    ("pcs cluster config", "show uuid"),
    ("pcs constraint", "show list config ref order colocation ticket"),
    ("pcs constraint location", "show config list"),
    ("pcs node", "standby unstandby maintenance unmaintenance utilization attribute"),
    ("pcs property", "show list config defaults describe"),
    ("pcs qdevice", "setup status start enable"),
    ("pcs quorum", "status config"),
    ("pcs quorum device", "status"),
    ("pcs resource", "show status config list describe standards providers agents cleanup refresh failcount"),
    ("pcs resource", "restart manage unmanage utilization relations relocate bundle"),
    ("pcs resource", "debug-start debug-stop debug-monitor debug-promote debug-demote"),
    ("pcs resource defaults", "config"),
    ("pcs resource group", "list"),
    ("pcs stonith", "show status config list describe cleanup refresh failcount history fence confirm"),
    ("pcs stonith level", "config verify"),
    ("pcs stonith sbd", "status config watchdog"),
    ("pcs tag", "config list"),
    ("crm", "status help ra history report verify maintenance options version"),
    ("crm cluster", "status start stop restart enable disable health wait_for_startup"),
    ("crm configure", "show verify commit get_property get-property"),
    ("crm corosync", "show status get diff log reload push"),
    ("crm node", "show status list standby online maintenance ready fence clearstate utilization server"),
    (
        "crm resource",
        "status show list cleanup refresh reprobe restart failcount manage unmanage maintenance",
    ),
    ("crm resource", "locate scores constraints operations trace untrace promote demote utilization"),
    ("crm sbd", "status"),
];

/// The beginnings of those calls that change where services run.
const SERVICE_CALLS: &str = "pcs cluster standby, pcs cluster unstandby, pcs constraint ticket add, \
    pcs constraint ticket delete, pcs constraint ticket remove, pcs constraint ticket set, pcs node maintenance, \
    pcs node standby, pcs node unmaintenance, pcs node unstandby, pcs resource bundle, pcs resource manage, \
    pcs resource relocate run, pcs resource unmanage, crm maintenance, crm node maintenance, crm node online, \
    crm node ready, crm node standby, crm node utilization, crm resource demote, crm resource maintenance, \
    crm resource manage, crm resource promote, crm resource unmanage, crm resource utilization";

/// The statements of crmsh that have no bearing on fencing, and the commands of its prompt.
const STATEMENTS: &str = "order colocation collocation rsc_ticket alert role user acl_target acl_group monitor \
    bundle op_defaults rsc_defaults show verify commit up end back cd quit exit bye help ls refresh cleanup list \
    graph ptest simulate save upgrade get_property get-property";

/// Returns whether a call of pcs or crm is harmless. `words` are its arguments without the options.
pub(super) fn is_call(tool: &str, words: &[&str]) -> bool {
    let call: Vec<_> = [tool].into_iter().chain(words.iter().copied().map(without_punctuation)).collect();
    CALLS.iter().any(|(start, verbs)| match call.strip_prefix(&Vec::from_iter(start.split(' '))[..]) {
        // Without a verb, the tools print a listing or their usage.
        Some([]) => true,
        Some(["attribute", _, _, ..]) | None => false,
        Some([verb, ..]) => verbs.split(' ').any(|known| known == *verb),
    })
}

/// Returns whether a call that is harmless for fencing changes where services run.
pub(super) fn affects_services(tool: &str, words: &[&str]) -> bool {
    let call = format!("{tool} {} ", words.join(" "));
    SERVICE_CALLS.split(", ").any(|start| call.starts_with(&format!("{start} ")))
}

pub(super) fn is_statement(keyword: &str) -> bool {
    STATEMENTS.split(' ').any(|known| known == without_punctuation(keyword))
}

/// In a mail, a command is often the heading of its output, as in `pcs status:`.
fn without_punctuation(word: &str) -> &str {
    word.trim_end_matches([':', '.', ','])
}
