//! Derives the action and the plug from a command line.

use fencelab_transcript::actions::ActionKind;

/// The spellings of actions, each with its name in a mark.
const ACTIONS: [(&str, &str); 17] = [
    ("cycle", "cycle"),
    ("diag", "diag"),
    ("disable", "off"),
    ("enable", "on"),
    ("list", "list"),
    ("monitor", "monitor"),
    ("off", "off"),
    ("on", "on"),
    ("power-off", "off"),
    ("power-on", "on"),
    ("poweroff", "off"),
    ("poweron", "on"),
    ("reboot", "reboot"),
    ("reset", "reset"),
    ("soft", "soft"),
    ("stat", "status"),
    ("status", "status"),
];

/// The tools of net-snmp with their actions. Only the device knows which plug a request concerns, and whether
/// it switches it.
const SNMP_TOOLS: [(&str, &str); 8] = [
    ("snmpget", "get"),
    ("snmpgetnext", "get"),
    ("snmpbulkget", "get"),
    ("snmpset", "set"),
    ("snmpwalk", "walk"),
    ("snmpbulkwalk", "walk"),
    ("snmptable", "walk"),
    ("snmpstatus", "get"),
];

const SHELLS: [&str; 5] = ["sh", "bash", "dash", "ksh", "zsh"];

/// The action of a command and the plug that it concerns, for the marks of a transcript.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct CommandIntent {
    /// The action: `off`, `on`, `reboot`, `status` …
    pub action: Option<String>,
    /// The name of the plug.
    pub plug: Option<String>,
}

impl CommandIntent {
    /// Reads a command line: the program and its arguments.
    ///
    /// Fence agents, ipmitool and the tools of net-snmp are recognised, also after wrappers such as `sudo`
    /// and `env`. For other programs the usual spellings are understood: `--action=off --plug=3`, `-o off -n
    /// 3`, `power off`, `off 3`.
    pub fn from_command(command: &[String]) -> Self {
        let words = words(command);
        let known = words.iter().enumerate().find_map(|(at, word)| Some((tool(word)?, at)));
        let (tool, at) = known.unwrap_or((KnownTool::Other, 0));
        let args = words.get(at + 1..).unwrap_or_default();
        match tool {
            KnownTool::FenceAgent => {
                let default = (!args.is_empty()).then(|| String::from("reboot"));
                let action = values(args, Some('o'), "action").pop().map(str::to_lowercase);
                let plug = values(args, Some('n'), "plug").pop().map(String::from);
                Self { action: action.or(default), plug }
            }
            KnownTool::Snmp(action) => Self { action: Some(action.to_owned()), plug: None },
            KnownTool::Ipmitool => {
                let power = args.iter().position(|arg| *arg == "power").and_then(|at| args.get(at + 1));
                Self { action: power.and_then(|word| action(word)), plug: None }
            }
            KnownTool::Other => Self::from_unknown_program(args),
        }
    }

    /// Reads the options that a fence agent gets on standard input: a line `name=value` for each.
    pub fn from_input(text: &str) -> Self {
        // `option` and `port` are the old names. Some agents mean the network's port by the second.
        Self {
            action: input_value(text, &["action", "option"]).map(|word| word.to_lowercase()),
            plug: input_value(&text.replace("port={port}", ""), &["plug", "port"]),
        }
    }

    /// Returns whether a plug may have been switched although the action or the plug is unknown. `has_plugs`
    /// means that the device has more than one.
    pub fn is_unclear(&self, has_plugs: bool) -> bool {
        match self.action.as_deref() {
            None | Some("set") => true,
            Some(action) => has_plugs && self.plug.is_none() && ActionKind::from_name(action).switches(),
        }
    }

    fn from_unknown_program(args: &[&str]) -> Self {
        let named = [(Some('o'), "action"), (None, "power"), (None, "state")]
            .into_iter()
            .find_map(|(short, long)| values(args, short, long).into_iter().rev().find_map(action));
        let plug = [(Some('n'), "plug"), (None, "outlet")]
            .into_iter()
            .find_map(|(short, long)| values(args, short, long).pop().map(String::from));
        if named.is_some() {
            return Self { action: named, plug };
        }
        let Some((action_index, bare_action)) = find_bare_action(args) else { return Self::default() };
        Self { action: Some(bare_action), plug: plug.or(number_beside(args, action_index)) }
    }
}

/// Returns the first action that is not the value of an option, as in `off 3` or `--off`, with its index.
fn find_bare_action(args: &[&str]) -> Option<(usize, String)> {
    let mut candidates = args.iter().enumerate().filter(|(index, _)| !is_value(args, *index));
    candidates.find_map(|(index, arg)| Some((index, action(arg.trim_start_matches('-'))?)))
}

/// Returns the number just after or else just before an argument, unless it is the value of an option.
fn number_beside(args: &[&str], index: usize) -> Option<String> {
    let is_number =
        |at: &usize| !is_value(args, *at) && args.get(*at).is_some_and(|arg| arg.parse::<u16>().is_ok());
    let neighbour = [Some(index + 1), index.checked_sub(1)].into_iter().flatten().find(is_number)?;
    Some(args[neighbour].to_owned())
}

/// Returns the last value that the lines `name=value` of a fence agent's input have for one of these names.
pub(super) fn input_value(text: &str, names: &[&str]) -> Option<String> {
    text.lines().rev().find_map(|line| {
        let (name, value) = line.split_once('=')?;
        names.contains(&name.trim()).then(|| value.trim().to_owned())
    })
}

/// Returns the value of an option on a command line. Its letter counts only for a fence agent.
pub(super) fn argument_value(command: &[String], letter: char, names: &[&str]) -> Option<String> {
    let words = words(command);
    let agent = words.iter().position(|word| matches!(tool(word), Some(KnownTool::FenceAgent)));
    let args = words.get(agent.unwrap_or_default() + 1..)?;
    names.iter().find_map(|name| values(args, agent.map(|_| letter), name).pop()).map(String::from)
}

/// A family of programs whose command line is understood.
enum KnownTool {
    FenceAgent,
    Ipmitool,
    Snmp(&'static str),
    Other,
}

fn tool(word: &str) -> Option<KnownTool> {
    let name = word.rsplit('/').next().unwrap_or(word);
    if name.starts_with("fence_") {
        return Some(KnownTool::FenceAgent);
    }
    if name == "ipmitool" {
        return Some(KnownTool::Ipmitool);
    }
    SNMP_TOOLS.iter().find(|(tool, _)| *tool == name).map(|(_, action)| KnownTool::Snmp(action))
}

/// Returns the words of a command, or those of the script if it is a shell with `-c`.
pub(super) fn words(command: &[String]) -> Vec<&str> {
    let name = command.first().map(|program| program.rsplit('/').next().unwrap_or(program));
    match command {
        [_, flag, script, ..] if flag == "-c" && name.is_some_and(|name| SHELLS.contains(&name)) => script
            .split(|c: char| c.is_whitespace() || matches!(c, ';' | '&' | '|' | '\'' | '"'))
            .filter(|word| !word.is_empty())
            .collect(),
        _ => command.iter().map(String::as_str).collect(),
    }
}

fn action(word: &str) -> Option<String> {
    let word = word.to_lowercase();
    ACTIONS.iter().find(|(spelling, _)| *spelling == word).map(|(_, action)| String::from(*action))
}

/// Returns whether a word may be the value of the option before it, as in `--timeout 5`.
fn is_value(args: &[&str], at: usize) -> bool {
    let before = at.checked_sub(1).and_then(|before| args.get(before));
    before.is_some_and(|before| {
        before.starts_with('-') && !before.contains('=') && action(before.trim_start_matches('-')).is_none()
    })
}

/// Returns the values of an option in any of the forms `-o V`, `-oV`, `--action V`, `--action=V` and
/// `action=V`.
fn values<'a>(args: &[&'a str], short: Option<char>, long: &str) -> Vec<&'a str> {
    let mut found = Vec::new();
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        let name = arg.strip_prefix("--");
        let attached = short.and_then(|short| arg.strip_prefix('-')?.strip_prefix(short));
        if name == Some(long) || attached == Some("") {
            if let Some(value) = args.next() {
                found.push(*value);
            }
        } else if let Some(value) =
            name.unwrap_or(arg).strip_prefix(long).and_then(|rest| rest.strip_prefix('='))
        {
            found.push(value);
        } else if let Some(value) = attached {
            found.push(value);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_line_shows_action_and_plug() {
        for (line, action, plug) in [
            ("fence_ipmilan -a {host} -o off", Some("off"), None),
            ("/usr/sbin/fence_apc -ooff -n 3", Some("off"), Some("3")),
            ("fence_apc --action=status --plug=7", Some("status"), Some("7")),
            ("fence_apc --action on --plug 7 --action OFF", Some("off"), Some("7")),
            ("fence_ipmilan -a {host}", Some("reboot"), None),
            ("fence_ipmilan", None, None),
            ("sudo -u lab /usr/sbin/fence_apc -o off -n 3", Some("off"), Some("3")),
            ("ipmitool -I lanplus chassis power off", Some("off"), None),
            ("ipmitool -I lanplus power cycle", Some("cycle"), None),
            ("ipmitool mc info", None, None),
            ("ipmitool mc reset cold", None, None),
            ("fence_apc_snmp -a {host} -u {port} -n 7 -o on -d 1 -c x", Some("on"), Some("7")),
            ("fence_eaton_snmp --plug=1:7 --action=off", Some("off"), Some("1:7")),
            ("/usr/bin/snmpset -v1 -c x {host}:{port} 1.3.6.1 i 2", Some("set"), None),
            ("snmpget -v2c -c x {host}:{port} 1.3.6.1", Some("get"), None),
            ("snmpbulkwalk -v2c -c x {host}:{port}", Some("walk"), None),
            ("./pdu.sh --action=off --plug=3", Some("off"), Some("3")),
            ("./pdu.sh -o off -n 3", Some("off"), Some("3")),
            ("./pdu.sh -o log.txt --action on --outlet=rack-7", Some("on"), Some("rack-7")),
            ("./pdu.sh {host} {port} off 3", Some("off"), Some("3")),
            ("./pdu.sh 3 on", Some("on"), Some("3")),
            ("./pdu.sh --timeout 5 off", Some("off"), None),
            ("./pdu.sh action=off plug=3", Some("off"), Some("3")),
            ("powerman --off 3", Some("off"), Some("3")),
            ("ipmipower -h {host} --stat", Some("status"), None),
            ("curl --color off {host}", None, None),
            ("./pdu.sh", None, None),
            ("", None, None),
        ] {
            let words: Vec<String> = line.split_whitespace().map(String::from).collect();
            let intent = CommandIntent::from_command(&words);
            assert_eq!((intent.action.as_deref(), intent.plug.as_deref()), (action, plug), "{line}");
        }
        let script = ["sh", "-c", "ipmitool -H {host} power off; true"].map(String::from);
        assert_eq!(CommandIntent::from_command(&script).action.as_deref(), Some("off"));
    }

    #[test]
    fn options_on_standard_input_show_it_too() {
        let intent = CommandIntent::from_input("ip=10.0.0.5\r\nipport=161\r\naction=off\r\nport = 3\r\n");
        assert_eq!((intent.action.as_deref(), intent.plug.as_deref()), (Some("off"), Some("3")));
        assert_eq!(CommandIntent::from_input("ip=10.0.0.5"), CommandIntent::default());
    }

    #[test]
    fn what_is_unclear_is_known() {
        let intent = |action: &str, plug: Option<&str>| CommandIntent {
            action: Some(action.to_owned()).filter(|action| !action.is_empty()),
            plug: plug.map(String::from),
        };
        assert!(intent("", None).is_unclear(false) && intent("set", None).is_unclear(false));
        assert!(intent("off", None).is_unclear(true) && !intent("off", None).is_unclear(false));
        assert!(!intent("off", Some("3")).is_unclear(true) && !intent("status", None).is_unclear(true));
    }
}
