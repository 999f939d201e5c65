//! A fence device and its `pcmk_*` options.

use std::collections::BTreeMap;

use crate::Element;

/// The actions that have the options `pcmk_ACTION_action`, `_timeout` and `_retries`.
const ACTIONS: [&str; 6] = ["reboot", "off", "on", "list", "monitor", "status"];

/// The other options, with their types, defaults and meanings.
const OPTIONS: [[&str; 4]; 7] = [
    ["host_argument", "string", "port", "The parameter that tells the agent the node, or none"],
    ["host_map", "string", "", "The plugs of each node, such as node1:1;node2:2,3"],
    ["host_list", "string", "", "The nodes that the device can fence"],
    [
        "host_check",
        "string",
        "dynamic-list",
        "How those nodes are found: static-list, dynamic-list, status or none",
    ],
    ["delay_max", "time", "0s", "The longest random delay before fencing, including pcmk_delay_base"],
    [
        "delay_base",
        "string",
        "0s",
        "A fixed delay before fencing, or one for each node, such as node1:5s;node2:0",
    ],
    ["action_limit", "integer", "1", "The number of agents that may use the device at once, or -1 for any"],
];

/// Returns the description of the options, which pcs and crmsh read.
#[must_use]
pub fn metadata() -> String {
    let words = |text: &str| {
        format!("<longdesc lang=\"en\">{text}.</longdesc><shortdesc lang=\"en\">{text}</shortdesc>")
    };
    let parameter = |[name, kind, default, text]: [&str; 4]| {
        format!(
            "<parameter name=\"pcmk_{name}\">{}<content type=\"{kind}\" default=\"{default}\"/></parameter>\n",
            words(text)
        )
    };
    let of_action = |action| {
        parameter([
            &format!("{action}_action"),
            "string",
            action,
            &format!("Advanced use only: the action to run for {action}"),
        ]) + &parameter([
            &format!("{action}_timeout"),
            "time",
            "60s",
            &format!("Advanced use only: the time that {action} may take"),
        ]) + &parameter([
            &format!("{action}_retries"),
            "integer",
            "2",
            &format!("Advanced use only: the number of attempts at {action}"),
        ])
    };
    let (about, parameters) = (
        words("Options of all fence devices"),
        OPTIONS.map(parameter).concat() + &ACTIONS.map(of_action).concat(),
    );
    format!(
        "<?xml version=\"1.0\"?>\n<resource-agent name=\"pacemaker-fenced\"><version>1.1</version>{about}\n<parameters>\n{parameters}</parameters></resource-agent>"
    )
}

/// A device as it is configured.
#[derive(Clone, Default, Eq, PartialEq)]
pub struct Device {
    /// The name of its agent.
    pub agent: String,
    /// The options for the agent, and those that start with `pcmk_`.
    pub options: BTreeMap<String, String>,
    /// Whether each node must be switched on with it before it may run resources.
    pub provides_unfencing: bool,
}

/// What the metadata of an agent says.
#[derive(Default)]
pub(crate) struct Abilities {
    actions: Vec<Element>,
    parameters: Vec<String>,
}

impl Abilities {
    pub(crate) fn read(metadata: &str) -> Self {
        let root = Element::parse(metadata).unwrap_or_default();
        Self {
            actions: root.all("action").into_iter().cloned().collect(),
            parameters: root.all("parameter").iter().map(|it| it.get("name").to_owned()).collect(),
        }
    }

    pub(crate) fn is_known(&self) -> bool {
        !self.actions.is_empty()
    }

    pub(crate) fn can(&self, action: &str) -> bool {
        self.actions.iter().any(|known| known.get("name") == action)
    }

    pub(crate) fn marks(&self, action: &str, mark: &str) -> bool {
        self.actions.iter().any(|known| known.get("name") == action && known.is(mark))
    }

    pub(crate) fn takes(&self, parameter: &str) -> bool {
        self.parameters.iter().any(|known| known == parameter)
    }
}

/// Reads a time such as `20`, `1500ms` or `PT2M` as whole seconds, rounded up.
fn seconds(text: &str) -> Option<u32> {
    let text = text.trim().to_lowercase();
    let (mut rest, mut sum) = (text.strip_prefix("pt").unwrap_or(&text), None);
    while !rest.is_empty() {
        let (number, after) = rest.split_at(rest.find(char::is_alphabetic).unwrap_or(rest.len()));
        let (unit, after) = after.split_at(after.find(char::is_numeric).unwrap_or(after.len()));
        let factor = match unit {
            "ms" | "msec" => 0.001,
            "" | "s" | "sec" => 1.0,
            "m" | "min" => 60.0,
            "h" | "hr" => 3600.0,
            _ => return None,
        };
        (rest, sum) = (after, Some(sum.unwrap_or(0.0) + number.trim().parse::<f64>().ok()? * factor));
    }
    sum.map(|sum| sum.ceil() as u32)
}

/// Returns the value for a node in a text such as `node1:1;node2=2,3`. A backslash takes the meaning from the next sign.
fn mapped(map: &str, node: &str) -> Option<String> {
    let (mut entries, mut signs) = (vec![(None, String::new())], map.chars());
    while let (Some(sign), Some((name, text))) = (signs.next(), entries.last_mut()) {
        match sign {
            '\\' => text.extend(signs.next()),
            ':' | '=' if name.is_none() => *name = Some(std::mem::take(text)),
            ';' | ' ' | '\t' | '\n' => entries.push((None, String::new())),
            _ => text.push(sign),
        }
    }
    entries
        .into_iter()
        .rfind(|(name, _)| name.as_ref().is_some_and(|name| name.eq_ignore_ascii_case(node)))
        .map(|(_, value)| value)
}

pub(crate) fn lists(list: &str, name: &str) -> bool {
    list.split([' ', '\t', '\r', '\n', ',', ';']).any(|word| word.eq_ignore_ascii_case(name))
}

impl Device {
    pub(crate) fn option(&self, name: &str) -> Option<&str> {
        self.options.get(&format!("pcmk_{name}")).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// Checks what would make the daemon run another program, or give the agent other options than these.
    ///
    /// # Errors
    /// What is wrong. It quotes no value.
    pub fn check(&self) -> Result<(), String> {
        if !self.agent.starts_with("fence_") || self.agent.contains('/') {
            return Err("the agent must be a name that starts with fence_".to_owned());
        }
        let broken = self.options.iter().find(|(name, value)| {
            !name.starts_with("pcmk_") && [name, value].iter().any(|text| text.contains('\n'))
        });
        broken.map_or(Ok(()), |(name, _)| Err(format!("the option {name:?} has several lines")))
    }

    /// Returns what the agent is told for an action.
    pub(crate) fn action<'a>(&'a self, action: &'a str) -> &'a str {
        // Old configurations have `action=off` for a node that is to stay off.
        let old =
            self.options.get("action").filter(|old| action == "reboot" && *old == "off").map(String::as_str);
        self.option(&format!("{action}_action")).or(old).unwrap_or(action)
    }

    pub(crate) fn timeout(&self, action: &str) -> Option<u32> {
        seconds(self.option(&format!("{action}_timeout"))?).filter(|seconds| *seconds > 0)
    }

    /// Returns the shortest and the longest delay.
    pub(crate) fn delays(&self, action: &str, target: &str) -> (u32, u32) {
        if !matches!(action, "off" | "reboot") {
            return (0, 0);
        }
        let base = self
            .option("delay_base")
            .and_then(|text| seconds(text).or_else(|| seconds(&mapped(text, target)?)))
            .unwrap_or(0);
        let max = self.option("delay_max").and_then(seconds).filter(|max| *max > 0).unwrap_or(base);
        (base.min(max), max)
    }

    pub(crate) fn plug(&self, target: &str) -> Option<String> {
        mapped(self.option("host_map")?, target)
    }

    /// Returns whether the device can fence a node, or the action that tells.
    pub(crate) fn reaches(&self, target: &str, agent: &Abilities) -> Result<bool, &'static str> {
        let is_named =
            self.plug(target).is_some() || self.option("host_list").is_some_and(|list| lists(list, target));
        match self.option("host_check").map(str::to_lowercase).as_deref() {
            Some("none") => Ok(true),
            Some("dynamic-list") => Err("list"),
            Some("status") => Err("status"),
            // A device whose agent has not described itself might switch any node.
            None if self.option("host_list").or(self.option("host_map")).is_none() => ["list", "status"]
                .into_iter()
                .find(|action| agent.can(action))
                .map_or(Ok(agent.is_known()), Err),
            _ => Ok(is_named),
        }
    }

    /// Returns the options for the agent's standard input.
    pub(crate) fn input(&self, action: &str, target: &str, agent: &Abilities) -> BTreeMap<String, String> {
        let mut input = self.options.clone();
        input.retain(|name, _| {
            !["pcmk_", "CRM_meta", "crm_feature_set"].iter().any(|start| name.starts_with(start))
                && !["provides", "priority", "stonith-timeout"].contains(&name.as_str())
        });
        if !target.is_empty() {
            input.entry("nodename".to_owned()).or_insert(target.to_owned());
            let name = self
                .option("host_argument")
                .unwrap_or(if agent.takes("plug") && !input.contains_key("port") { "plug" } else { "port" });
            if name != "none"
                && self.agent != "fence_legacy"
                && self.options.get(name).is_none_or(|given| given == "dynamic")
            {
                input.insert(name.to_owned(), self.plug(target).unwrap_or(target.to_owned()));
            }
        }
        input.insert("action".to_owned(), self.action(action).to_owned());
        input
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn maps_and_times_are_read_as_administrators_write_them() {
        let map = r"n1:1; N2=2,13 n3:my\ guest;n4:1:5";
        assert_eq!(
            ["n1", "n2", "n3", "n4", "n"].map(|node| mapped(map, node).unwrap_or_default()),
            ["1", "2,13", "my guest", "1:5", ""]
        );
        assert_eq!(
            ["20", "1500ms", "2 min", "PT1M30S", "n1:5", ""].map(seconds),
            [Some(20), Some(2), Some(120), Some(90), None, None]
        );
        let options = [("pcmk_delay_base", "n1:5s;n2:20"), ("pcmk_delay_max", "10")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let device = Device { options: options.into(), ..Device::default() };
        assert_eq!(["n1", "n2", "n3"].map(|node| device.delays("off", node)), [(5, 10), (10, 10), (0, 10)]);
        assert_eq!(device.delays("on", "n1"), (0, 0));
    }
}
