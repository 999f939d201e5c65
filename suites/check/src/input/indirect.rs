//! Finds commands that may change fencing in a way that the check does not follow: a tool after `ssh` or
//! `xargs`, a tool in a variable, or an edit of a file.

use std::sync::LazyLock;

use regex::{Regex, regex};

use super::commands;
use super::draft::InputDraft;
use super::words::ShellCommand;

/// Matches a call of a tool anywhere in a command. A variable or function is known by the words after it.
static CALL: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(concat!(
        r#"(?:^|[\s;&|("'`/\\])(?:(?<tool>pcs|crm)["')`]? +["']?(?:[-$<]|(?:stonith|resource|property|"#,
        r"constraint|cluster|node|quorum|qdevice|tag|conf\w*|corosync|sbd|cib|script)\b)|",
        r#"(?<low>sbd|crm_attribute|crm_resource|cibadmin|stonith_admin)"? +["$-]|"#,
        r#"(?<alias>\$\{?\w[^\s"]*|^\w*(?:pcs|crm|run|_)\w*)"? +(?:-\S+ +(?:\S+ +)?)*(?:stonith +[a-z]|property +(?:un)?set|"#,
        r"resource +(?:delete|remove|disable|stop|update|meta|param|ban)|constraint +location|",
        r"cluster +(?:node|destroy|cib-push)|quorum +(?:update|device)|",
        r"configure +(?:delete|primitive|property|load|erase|location|fencing_topology)))",
    )).expect("the pattern is valid")
});

/// Matches the other commands that change sbd, corosync, the agents or the CIB.
static OTHER_CHANGE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(concat!(
        r"\bsystemctl +(?:-\S+ +)*(?:disable|mask|stop)\b.* (?:sbd|corosync-qdevice)\b|",
        r"(?:\b(?:sed +(?:\S+ +)*(?:-\w*i|--in-place)|rm |mv |truncate )|\b(?:echo|printf) .*(?:>|\btee ))",
        r".*(?:(?:sysconfig|default)/sbd|corosync\.conf|/cib/\S*)(?:$|[^.\w])|",
        r#"\bcp +(?:\S+ +)+\S*(?:(?:sysconfig|default)/sbd|/etc/corosync/corosync\.conf)$|"#,
        r"\b(?:dnf|yum|zypper|apt|apt-get) .*\b(?:remove|erase|purge|rm) .*(?:fence-|sbd)|",
        r"\b(?:crm_node .*(?:-R|--remove)|crm_shadow .*(?:-C|--commit)|corosync-cmapctl +-[sdD]|",
        r"corosync-quorumtool +-[ev]|cibsecret +(?:set|delete)|(?:sle)?ha-(?:cluster-)?remove)\b|",
        r"\| *(?:sudo +)?(?:crm(?: +conf\w*)? *$|xargs .*\b(?:pcs|crm)(?: +\w+)? *$)|",
        r#"^"?\$\{?(?i:cibadmin|crm_attribute|crm_resource|stonith_admin|sbd)\}?"? +-"#,
    ))
    .expect("the pattern is valid")
});

/// Returns whether a line reads like a sentence. A command in one is often mere advice.
pub(super) fn is_sentence(text: &str) -> bool {
    regex!(r"^(?:(?:\d+[.)]|[*-]) +)?\**[A-Z][a-z']*[,:*]* +\S+ +\S").is_match(text)
}

/// Returns whether a line has a command that must be accounted for.
pub(super) fn has_command(text: &str) -> bool {
    (CALL.is_match(text) || OTHER_CHANGE.is_match(text)) && !is_sentence(text)
}

/// Returns whether a line changes the cluster with a program whose calls are never applied.
pub(super) fn has_other_change(line: &str) -> bool {
    OTHER_CHANGE.is_match(line)
}

/// Returns whether a command calls a tool, and that call is not known to be harmless.
pub(super) fn has_changing_call(text: &str) -> bool {
    CALL.captures_iter(text).any(|found| {
        let Some(tool) = found.name("tool").or(found.name("low")) else { return true };
        let arguments = text[tool.end()..].trim_start_matches(['"', '\'', ')', '`']);
        let arguments = arguments.split([';', '|', '&', ')', '`', '>']).next().unwrap_or_default();
        let text = format!("{}{}", tool.as_str(), arguments.replace(['"', '\''], ""));
        if tool.as_str() == "sbd" && !commands::is_tool_call(&text) {
            return false;
        }

        let command = ShellCommand { text, ..ShellCommand::default() };
        commands::run(&mut InputDraft::default(), "", &command).is_none_or(|outcome| outcome.changes_cluster)
    })
}

/// Returns the part of a line that a report may quote from, if the line is a command.
pub(super) fn from_program(text: &str) -> Option<&str> {
    if let Some(tool) = commands::tool_in(text) {
        return Some(&text[tool.start()..]);
    }
    if let Some(program) = CALL.captures(text).and_then(|found| found.iter().skip(1).flatten().next()) {
        return Some(&text[program.start()..]);
    }
    // The first argument of another program may already be a secret.
    OTHER_CHANGE.find(text)?.as_str().trim_start_matches(['|', ' ']).split(' ').next()
}
