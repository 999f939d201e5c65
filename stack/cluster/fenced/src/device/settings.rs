//! A fence device with its parsed `pcmk_*` options.

use std::collections::BTreeMap;

use fencelab_base::timeout::parse_seconds;

use super::AgentCapabilities;
use super::hosts::{self, HostCheck, HostMap};
use crate::{FenceAction, PacemakerRelease};

/// The description of a valid duration, for errors.
const EXPECTED_TIME: &str = "a time such as 20s";
const DEFAULT_ATTEMPTS: u32 = 2;

/// An error in the options of a device. The text quotes no value, because values may be secrets.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum DeviceError {
    /// The agent's name could make the daemon run a program that is not a fence agent.
    #[error("the agent must be a name that starts with fence_")]
    Agent,
    /// The device is Pacemaker's stand-in for a watchdog.
    #[error("this daemon does not fence by watchdog")]
    Watchdog,
    /// The name of an option could be read as another option.
    #[error("{0:?} is not a valid name for an option")]
    Name(String),
    /// The value of an option is not understood.
    #[error("the option {option} must be {expected}")]
    Value {
        /// The name of the option.
        option: String,
        /// A description of the valid values.
        expected: &'static str,
    },
}

/// The parameter by which the agent gets the plug of the target.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum HostArgument {
    /// `port` or `plug`, depending on the metadata.
    Automatic,
    /// The agent gets no plug.
    None,
    /// The parameter of this name.
    Named(String),
}

/// The value of `pcmk_delay_base`, in seconds.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum DelayBase {
    /// One delay for all targets.
    Fixed(u32),
    /// A delay for each target that is named.
    PerNode(Vec<(String, u32)>),
}

impl DelayBase {
    fn parse(text: &str) -> Option<Self> {
        if let Some(delay) = delay(text) {
            return Some(Self::Fixed(delay));
        }
        let map = HostMap::parse(text, PacemakerRelease::USUAL)?;
        let delays = map.entries().iter().map(|(node, time)| Some((node.clone(), parse_seconds(time)?)));
        delays.collect::<Option<_>>().map(Self::PerNode)
    }
}

/// The options `pcmk_ACTION_*` of one action.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct ActionSettings {
    /// The action that the agent gets in place of this one.
    pub command: Option<String>,
    /// The seconds that all attempts together may take. It overrides the timeout of the request.
    pub timeout: Option<u32>,
    /// The number of attempts. The default is two.
    pub attempts: Option<u32>,
}

impl ActionSettings {
    /// Applies the option `name`, which ends with `setting`: `action`, `timeout` or `retries`.
    fn set(&mut self, setting: &str, name: &str, value: &str) -> Result<(), DeviceError> {
        match setting {
            "action" => self.command = Some(command(name, value)?),
            "timeout" => {
                let seconds = require_valid(name, parse_seconds(value), EXPECTED_TIME)?;
                self.timeout = (seconds > 0).then_some(seconds);
            }
            _ => {
                let attempts: i32 = require_valid(name, value.trim().parse().ok(), "a whole number")?;
                self.attempts = Some(attempts.max(1).unsigned_abs());
            }
        }
        Ok(())
    }
}

/// A fence device whose options are all valid.
#[derive(Clone, Eq, PartialEq)]
#[non_exhaustive]
pub struct Device {
    /// The name of its agent.
    pub agent: String,
    /// The options for the agent, which may be secrets.
    pub parameters: BTreeMap<String, String>,
    /// Whether each node must be switched on with it before it may run resources.
    pub provides_unfencing: bool,
    /// `pcmk_host_list`. An empty list names no node.
    pub host_list: Option<Vec<String>>,
    /// `pcmk_host_map`. An empty map names no node.
    pub host_map: Option<HostMap>,
    /// `pcmk_host_check`.
    pub host_check: Option<HostCheck>,
    /// `pcmk_host_argument`.
    pub host_argument: HostArgument,
    /// `pcmk_delay_base`.
    pub delay_base: DelayBase,
    /// `pcmk_delay_max` in seconds, unless it is 0.
    pub delay_max: Option<u32>,
    /// The number of agents that may use the device at once, or `None` for any number.
    pub action_limit: Option<usize>,
    /// The options of single actions.
    pub actions: BTreeMap<FenceAction, ActionSettings>,
    /// The release of Pacemaker whose rules apply to it.
    pub release: PacemakerRelease,
}

impl std::fmt::Debug for Device {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let names = self.parameters.keys();
        f.debug_struct("Device")
            .field("agent", &self.agent)
            .field("parameters", &names)
            .finish_non_exhaustive()
    }
}

fn is_word(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_alphanumeric() || "_-.:".contains(c))
}

/// Parses a delay. An empty one is 0, as in Pacemaker.
fn delay(text: &str) -> Option<u32> {
    if text.is_empty() { Some(0) } else { parse_seconds(text) }
}

/// Returns the parsed value of an option, or the error that names the option.
fn require_valid<T>(option: &str, value: Option<T>, expected: &'static str) -> Result<T, DeviceError> {
    value.ok_or_else(|| DeviceError::Value { option: option.to_owned(), expected })
}

fn command(option: &str, value: &str) -> Result<String, DeviceError> {
    require_valid(option, is_word(value).then(|| value.to_owned()), "the name of an action")
}

impl Device {
    /// Reads the options of a device by the rules of [`PacemakerRelease::USUAL`].
    ///
    /// # Errors
    /// An option is not understood, or would make the daemon run another program or give the agent further options.
    pub fn new(
        agent: &str,
        options: &BTreeMap<String, String>,
        provides_unfencing: bool,
    ) -> Result<Self, DeviceError> {
        Self::for_release(PacemakerRelease::USUAL, agent, options, provides_unfencing)
    }

    /// Reads the options of a device by the rules of a release.
    pub(crate) fn for_release(
        release: PacemakerRelease,
        agent: &str,
        options: &BTreeMap<String, String>,
        provides_unfencing: bool,
    ) -> Result<Self, DeviceError> {
        if !agent.starts_with("fence_") || !is_word(agent) {
            return Err(DeviceError::Agent);
        }
        if agent == "fence_watchdog" {
            return Err(DeviceError::Watchdog);
        }
        let mut device = Self {
            agent: agent.to_owned(),
            parameters: BTreeMap::new(),
            provides_unfencing,
            host_list: None,
            host_map: None,
            host_check: None,
            host_argument: HostArgument::Automatic,
            delay_base: DelayBase::Fixed(0),
            delay_max: None,
            action_limit: Some(1),
            actions: BTreeMap::new(),
            release,
        };
        for (name, value) in options {
            device.set(name, value)?;
        }
        // Old configurations have `action` where newer ones have `pcmk_reboot_action` and `pcmk_off_action`.
        if let Some(old) = options.get("action")
            && !old.is_empty()
            && old != "reboot"
        {
            let old = command("action", old)?;
            for action in [FenceAction::Reboot, FenceAction::Off] {
                device.actions.entry(action).or_default().command.get_or_insert_with(|| old.clone());
            }
        }
        Ok(device)
    }

    /// Applies one option. Those that are not meant for Pacemaker become parameters of the agent.
    fn set(&mut self, name: &str, value: &str) -> Result<(), DeviceError> {
        match name {
            "pcmk_host_list" => self.host_list = Some(hosts::split_host_list(value).collect()),
            "pcmk_host_map" => {
                let map = HostMap::parse(value, self.release);
                self.host_map = Some(require_valid(name, map, HostMap::expected(self.release))?);
            }
            "pcmk_host_check" => {
                let expected = "static-list, dynamic-list, status or none";
                self.host_check = Some(require_valid(name, HostCheck::parse(value), expected)?);
            }
            "pcmk_host_argument" if value.eq_ignore_ascii_case("none") => {
                self.host_argument = HostArgument::None;
            }
            "pcmk_host_argument" => {
                let is_parameter = is_word(value) && !value.eq_ignore_ascii_case("action");
                let named = is_parameter.then(|| HostArgument::Named(value.to_owned()));
                self.host_argument = require_valid(name, named, "none or the name of a parameter")?;
            }
            "pcmk_delay_base" => {
                self.delay_base =
                    require_valid(name, DelayBase::parse(value), "like 5s or node1:5s;node2:0")?;
            }
            "pcmk_delay_max" => {
                let seconds = require_valid(name, delay(value), EXPECTED_TIME)?;
                self.delay_max = (seconds > 0).then_some(seconds);
            }
            "pcmk_action_limit" => {
                let limit: i32 = require_valid(name, value.trim().parse().ok(), "a whole number")?;
                // A negative limit allows any number.
                self.action_limit = usize::try_from(limit).ok().map(|limit| limit.max(1));
            }
            // These are meant for Pacemaker's other daemons.
            "provides" | "stonith-timeout" | "crm_feature_set" => {}
            _ if name.contains("CRM_meta") || name.eq_ignore_ascii_case("action") => {}
            _ => match name.strip_prefix("pcmk_").and_then(|rest| rest.split_once('_')) {
                Some((action, setting @ ("action" | "timeout" | "retries"))) => {
                    // The daemon never runs other actions, such as `start`.
                    if let Ok(action) = action.parse::<FenceAction>() {
                        self.actions.entry(action).or_default().set(setting, name, value)?;
                    }
                }
                _ if !is_word(name) => return Err(DeviceError::Name(name.to_owned())),
                _ => {
                    let is_line = !value.contains(|c: char| c.is_control() && c != '\t');
                    let value = require_valid(name, is_line.then_some(value), "one line of text")?;
                    self.parameters.insert(name.to_owned(), value.to_owned());
                }
            },
        }
        Ok(())
    }

    /// Returns the name that the agent gets for an action.
    #[must_use]
    pub fn command(&self, action: FenceAction) -> &str {
        self.actions.get(&action).and_then(|settings| settings.command.as_deref()).unwrap_or(action.name())
    }

    /// Returns the seconds that an action may take, if the device overrides those of the request.
    #[must_use]
    pub fn timeout(&self, action: FenceAction) -> Option<u32> {
        self.actions.get(&action)?.timeout
    }

    /// Returns the greatest number of attempts at an action.
    #[must_use]
    pub fn attempts(&self, action: FenceAction) -> u32 {
        self.actions.get(&action).and_then(|settings| settings.attempts).unwrap_or(DEFAULT_ATTEMPTS)
    }

    /// Returns the shortest and the longest delay before an action, in seconds.
    #[must_use]
    pub fn delays(&self, action: FenceAction, target: &str) -> (u32, u32) {
        if !action.is_fencing() {
            return (0, 0);
        }
        let base = match &self.delay_base {
            DelayBase::Fixed(delay) => *delay,
            DelayBase::PerNode(delays) => delays
                .iter()
                .find(|(node, _)| node.eq_ignore_ascii_case(target))
                .map_or(0, |(_, delay)| *delay),
        };
        let max = self.delay_max.unwrap_or(base);
        (base.min(max), max)
    }

    /// Returns the name that the device has for a node.
    #[must_use]
    pub fn plug<'a>(&'a self, target: &'a str) -> &'a str {
        self.host_map.as_ref().and_then(|map| map.get(target)).unwrap_or(target)
    }

    /// Returns whether the host list or the host map names a node.
    #[must_use]
    pub fn names(&self, target: &str) -> bool {
        self.host_list.iter().flatten().any(|name| name.eq_ignore_ascii_case(target))
            || self.host_map.as_ref().is_some_and(|map| map.get(target).is_some())
    }

    /// Returns how the targets are found, given the metadata of the agent if it has any.
    #[must_use]
    pub fn check(&self, agent: Option<&AgentCapabilities>) -> HostCheck {
        match (self.host_check, agent) {
            (Some(check), _) => check,
            _ if self.host_list.is_some() || self.host_map.is_some() => HostCheck::StaticList,
            // Without metadata and without a list, the device is used for no node, because it might switch
            // any.
            (None, None) => HostCheck::StaticList,
            (None, Some(agent)) if agent.supports(FenceAction::List) => HostCheck::DynamicList,
            (None, Some(agent)) if agent.supports(FenceAction::Status) => HostCheck::Status,
            (None, Some(_)) => HostCheck::None,
        }
    }

    /// Returns the name of the parameter that gets the plug of the target, unless the configuration fixes the plug.
    #[must_use]
    pub fn plug_parameter(&self, agent: Option<&AgentCapabilities>) -> Option<&str> {
        let takes = |name| agent.is_some_and(|agent| agent.takes(name));
        let has = |name| self.parameters.contains_key(name);
        let name = match &self.host_argument {
            _ if self.agent == "fence_legacy" => return None,
            HostArgument::None => return None,
            HostArgument::Named(name) => name,
            // Most agents have both names for one parameter, so adding the other name could override a configured plug.
            // `takes` is about the metadata, and `has` about the options of this device.
            HostArgument::Automatic if takes("plug") && !takes("port") => "plug",
            HostArgument::Automatic if takes("plug") && has("plug") && !has("port") => "plug",
            HostArgument::Automatic if takes("plug") && self.release.prefers_plug() && !has("port") => "plug",
            HostArgument::Automatic
                if agent.is_none() || takes("port") || self.release.passes_unlisted_port() =>
            {
                "port"
            }
            HostArgument::Automatic => return None,
        };
        // A configured value fixes the plug, unless it is `dynamic`.
        self.parameters.get(name).is_none_or(|given| given.eq_ignore_ascii_case("dynamic")).then_some(name)
    }

    /// Returns the options for the agent's standard input.
    pub(crate) fn input(
        &self,
        action: FenceAction,
        target: Option<&str>,
        agent: Option<&AgentCapabilities>,
    ) -> BTreeMap<String, String> {
        let mut input = self.parameters.clone();
        if let Some(target) = target {
            input.entry("nodename".to_owned()).or_insert_with(|| target.to_owned());
            if let Some(name) = self.plug_parameter(agent) {
                input.insert(name.to_owned(), self.plug(target).to_owned());
            }
        }
        input.insert("action".to_owned(), self.command(action).to_owned());
        input
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(options: &[(&str, &str)]) -> Result<Device, DeviceError> {
        let options = options.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        Device::new("fence_x", &options, false)
    }

    fn agent(actions: &str, parameters: &str) -> Option<AgentCapabilities> {
        let elements = |kind: &str, names: &str| -> String {
            names.split_whitespace().map(|name| format!("<{kind} name='{name}'/>")).collect()
        };
        AgentCapabilities::parse(&format!(
            "<a>{}{}</a>",
            elements("action", actions),
            elements("parameter", parameters)
        ))
    }

    #[test]
    fn options_that_are_not_understood_or_would_add_options_are_refused() {
        for option in [
            ("pcmk_host_check", ""),
            ("pcmk_host_check", "static"),
            ("pcmk_host_map", "n1:1,n2:2"),
            ("pcmk_host_argument", ""),
            ("pcmk_host_argument", "action"),
            ("pcmk_host_argument", "action=status\nplug"),
            ("pcmk_delay_base", "n1:soon"),
            ("pcmk_delay_max", "-1"),
            ("pcmk_action_limit", "many"),
            ("pcmk_off_timeout", "long"),
            ("pcmk_off_retries", ""),
            ("pcmk_off_action", ""),
            ("pcmk_off_action", "off\nplug=2"),
            ("action", "off\nplug=2"),
            ("ip", "a\naction=status"),
            ("ip", "a\raction=status"),
            ("pcmk_other", "a\naction=status"),
            ("action=status", "x"),
            (" action", "status"),
            ("", "x"),
        ] {
            assert!(read(&[option]).is_err(), "{option:?}");
        }
        for agent in ["sh", "fence_x/../sh", "fence_watchdog"] {
            assert!(Device::new(agent, &BTreeMap::new(), false).is_err(), "{agent}");
        }
    }

    #[test]
    fn the_host_check_follows_the_options_and_then_the_agent() {
        for (options, actions, expected) in [
            (&[("pcmk_host_list", "")][..], "list status", HostCheck::StaticList),
            (&[("pcmk_host_map", "")], "list status", HostCheck::StaticList),
            (&[("pcmk_host_list", "n1"), ("pcmk_host_check", "Status")], "list", HostCheck::Status),
            (&[], "list status", HostCheck::DynamicList),
            (&[], "status", HostCheck::Status),
            (&[], "off", HostCheck::None),
            (&[], "", HostCheck::StaticList),
        ] {
            assert_eq!(read(options).unwrap().check(agent(actions, "").as_ref()), expected, "{options:?}");
        }
    }

    #[test]
    fn the_old_action_option_fills_in_the_newer_ones() {
        for (options, expected) in [
            (&[("action", "reboot")][..], ["reboot", "off", "on"]),
            (&[("action", "off")], ["off", "off", "on"]),
            (&[("action", "poweroff")], ["poweroff", "poweroff", "on"]),
            (&[("action", "poweroff"), ("pcmk_reboot_action", "cycle")], ["cycle", "poweroff", "on"]),
        ] {
            let device = read(options).unwrap();
            assert_eq!(
                [FenceAction::Reboot, FenceAction::Off, FenceAction::On].map(|it| device.command(it)),
                expected
            );
        }
    }

    #[test]
    fn the_agent_gets_the_plug_once() {
        for (options, parameters, expected) in [
            (&[][..], "", "nodename=n1 port=n1"),
            (&[], "plug", "nodename=n1 plug=n1"),
            (&[("pcmk_host_map", "n1:3")], "plug port", "nodename=n1 port=3"),
            (&[("plug", "3")], "plug port", "nodename=n1 plug=3"),
            (&[("port", "3")], "plug port", "nodename=n1 port=3"),
            (&[("port", "dynamic")], "port", "nodename=n1 port=n1"),
            (&[("pcmk_host_argument", "vm")], "port", "nodename=n1 vm=n1"),
            (
                &[("pcmk_host_argument", "None"), ("CRM_meta_x", "1"), ("provides", "x")],
                "port",
                "nodename=n1",
            ),
        ] {
            let input =
                read(options).unwrap().input(FenceAction::Off, Some("n1"), agent("off", parameters).as_ref());
            let lines: Vec<_> = input.iter().map(|(name, value)| format!("{name}={value}")).collect();
            assert_eq!(lines.join(" "), format!("action=off {expected}"));
        }
    }

    #[test]
    fn the_release_chooses_the_parameter_for_the_plug() {
        let releases = [PacemakerRelease(2, 1, 9), PacemakerRelease(3, 0, 0), PacemakerRelease(3, 0, 1)];
        for (options, parameters, expected) in [
            (&[][..], "plug port", [Some("port"), Some("port"), Some("plug")]),
            (&[], "port", [Some("port"); 3]),
            (&[], "ip", [Some("port"), None, None]),
            (&[("port", "3")], "plug port", [None; 3]),
            (&[("plug", "3")], "plug port", [None; 3]),
        ] {
            for (release, expected) in releases.into_iter().zip(expected) {
                let device = Device { release, ..read(options).unwrap() };
                assert_eq!(device.plug_parameter(agent("off", parameters).as_ref()), expected, "{release}");
            }
        }
    }

    #[test]
    fn the_longest_delay_limits_the_fixed_one() {
        let device = read(&[("pcmk_delay_base", "n1:5s;n2:20"), ("pcmk_delay_max", "10")]).unwrap();
        assert_eq!(
            ["n1", "n2", "n10"].map(|it| device.delays(FenceAction::Off, it)),
            [(5, 10), (10, 10), (0, 10)]
        );
        assert_eq!(device.delays(FenceAction::On, "n1"), (0, 0));
    }
}
