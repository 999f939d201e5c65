//! A case: one test of an agent on a device, with its action, plugs, options and faults. It holds everything
//! that a replay needs.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use fencelab_devices::fault::{Fault, FaultKind};
use fencelab_devices::quirk::{ExpectedBehaviour, Quirk};
use fencelab_devices::{Power, SiteVariation};
use serde::{Deserialize, Serialize};

use crate::model::call_detail::{CallDetail, CallDetails};
use crate::model::flag;
use crate::model::source::Point;

/// An action of the fence agent contract.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "each is the contract's own word")]
pub enum Action {
    Off,
    On,
    Reboot,
    Status,
    Monitor,
    List,
    ListStatus,
    Metadata,
    Manpage,
    ValidateAll,
    Diag,
    Enable,
    Disable,
    /// Whatever a client does that is no fence agent, such as setting a boot device. It is not in the contract.
    Call,
}

impl Action {
    /// Every action of the contract.
    pub const ALL: [Action; 13] = [
        Action::Off,
        Action::On,
        Action::Reboot,
        Action::Status,
        Action::Monitor,
        Action::List,
        Action::ListStatus,
        Action::Metadata,
        Action::Manpage,
        Action::ValidateAll,
        Action::Diag,
        Action::Enable,
        Action::Disable,
    ];

    /// Returns the name of the action in the contract.
    pub fn name(self) -> &'static str {
        match self {
            Action::Off => "off",
            Action::On => "on",
            Action::Reboot => "reboot",
            Action::Status => "status",
            Action::Monitor => "monitor",
            Action::List => "list",
            Action::ListStatus => "list-status",
            Action::Metadata => "metadata",
            Action::Manpage => "manpage",
            Action::ValidateAll => "validate-all",
            Action::Diag => "diag",
            Action::Enable => "enable",
            Action::Disable => "disable",
            Action::Call => "call",
        }
    }

    /// Returns whether success of the action means that the plug was off.
    pub fn promises_off(self) -> bool {
        matches!(self, Action::Off | Action::Reboot | Action::Disable)
    }

    /// Returns the state in which a successful action leaves the plug, if it guarantees one. Reboot does not,
    /// because switching on is best effort.
    pub fn final_power(self) -> Option<Power> {
        match self {
            Action::Off | Action::Disable => Some(Power::Off),
            Action::On | Action::Enable => Some(Power::On),
            _ => None,
        }
    }

    /// Returns whether the action needs no device at all.
    pub fn is_offline(self) -> bool {
        matches!(self, Action::Metadata | Action::Manpage | Action::ValidateAll)
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The error for a name that is not an action of the contract.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("there is no action `{0}`; use one of {known}", known = Action::ALL.map(Action::name).join(", "))]
pub struct UnknownAction(pub String);

impl FromStr for Action {
    type Err = UnknownAction;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        // Older agents advertise `meta-data`; both are one action.
        let text = if text == "meta-data" { "metadata" } else { text };
        Action::ALL
            .into_iter()
            .find(|action| action.name() == text)
            .ok_or_else(|| UnknownAction(text.to_owned()))
    }
}

/// The way in which the agent is given its options.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum OptionMode {
    /// `key=value` lines on standard input, as Pacemaker does. The password goes the same way.
    #[default]
    Stdin,
    /// Long options on the command line. Passwords come from a `password_script`, never from an argument.
    Argv,
}

/// The kind of login that the agent is given: the right one, or one that must fail.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum LoginKind {
    /// The lab's account, which may do everything.
    #[default]
    Right,
    /// The right name, a wrong password.
    WrongPassword,
    /// A name the device does not know.
    UnknownUser,
    /// The right account, asking for a privilege level below the one that power control needs.
    LowPrivilege,
    /// An account that can log in, but to which the device refuses even to show the power state.
    NoRights,
}

impl LoginKind {
    /// The logins that must fail, each with its name after `--login`.
    pub const WRONG: [(LoginKind, &'static str); 4] = [
        (LoginKind::WrongPassword, "wrong-password"),
        (LoginKind::UnknownUser, "unknown-user"),
        (LoginKind::LowPrivilege, "low-privilege"),
        (LoginKind::NoRights, "no-rights"),
    ];

    /// Returns the name after `--login`, or `None` for the right login, which is the default.
    pub fn name(self) -> Option<&'static str> {
        LoginKind::WRONG.into_iter().find(|(login, _)| *login == self).map(|(_, word)| word)
    }
}

/// The error for a name that is not one of the wrong logins.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("there is no kind of login `{0}`; use one of {known}", known = LoginKind::WRONG.map(|(_, word)| word).join(", "))]
pub struct UnknownLogin(pub String);

impl FromStr for LoginKind {
    type Err = UnknownLogin;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let known = LoginKind::WRONG.into_iter().find(|(_, word)| *word == text);
        known.map(|(login, _)| login).ok_or_else(|| UnknownLogin(text.to_owned()))
    }
}

/// The contract's option for the switch that a plug belongs to.
pub(crate) const SWITCH: &str = "switch";

/// The file that an agent writes its log to, in the folder of its run.
pub(crate) const DEBUG_FILE: &str = "debug.log";

/// One test of an agent on a device. It holds everything that a run depends on, except the device's
/// description and the agent's program.
#[derive(Clone, Debug, PartialEq)]
pub struct Case {
    /// `vendor/model` of the device.
    pub device: String,
    /// Label of the agent under test.
    pub agent: String,
    /// The action that is requested.
    pub action: Action,
    /// The plug that it is requested for.
    pub plug: String,
    /// Further plugs in the same call, joined to the first by the agent's `plug_separator`.
    pub also: Vec<String>,
    /// The state of that plug when the agent starts.
    pub power: Power,
    /// Whether it is the job of a user's own command. The further plugs then have that state too.
    pub is_job: bool,
    /// The faults, which are installed before the agent starts.
    pub faults: Vec<Fault>,
    /// Seed of the device's and the agent's randomness.
    pub seed: u64,
    /// How options are handed over.
    pub mode: OptionMode,
    /// The kind of login.
    pub login: LoginKind,
    /// Options beyond address, account and action: timing, method, `lanplus`, … Keys are the contract's names with `_`.
    pub options: BTreeMap<String, String>,
    /// Whether the action is left to the agent's own default, which must be [`action`](Self::action).
    pub unsaid: bool,
    /// The shape of the device, which says how it differs from its description. Empty if it does not differ.
    pub shape: String,
    /// Another device of the same protocol (`vendor/model`) that answers at the address instead of the
    /// intended one.
    pub impostor: Option<String>,
    /// Whether the agent is given the plugs' display names instead of their ids.
    pub by_name: bool,
    /// The display names, by plug. The executor fills them in, because they depend on the device that
    /// answers.
    pub names: BTreeMap<String, String>,
    /// Whether the agent is told that the fencing daemon runs it (`PCMK_service=pacemaker-fenced`), which lifts its timeouts.
    pub as_service: bool,
    /// What else is unusual about the call.
    pub details: CallDetails,
    /// What the variant of the device expects of the agent. It is filled in once the case has been played, because only the
    /// device's description has it.
    pub variant_expects: ExpectedBehaviour,
    /// In an experiment, the outcome that one decision of the agent is forced to have.
    pub forced: Option<Point>,
}

impl Case {
    /// Returns the parts of the shape. No device takes a shape that cannot be read, so such a case is never played. It counts
    /// as the plain device here, which excuses nothing.
    pub(crate) fn variation(&self) -> SiteVariation {
        self.shape.parse().unwrap_or_default()
    }

    /// Returns what the quirk and the variant of the device, if it has them in this case, expect of the agent.
    pub(crate) fn expected_behaviour(&self) -> ExpectedBehaviour {
        if let Some(name) = self.variation().quirk
            && let Ok(quirk) = Quirk::named(name)
            && quirk.agent != ExpectedBehaviour::Succeeds
        {
            return quirk.agent;
        }
        self.variant_expects
    }

    /// Creates a case on a healthy device, with options on standard input, the right login and no faults.
    pub fn healthy(device: &str, agent: &str, action: Action, plug: &str, power: Power) -> Self {
        Case {
            device: device.to_owned(),
            agent: agent.to_owned(),
            action,
            plug: plug.to_owned(),
            also: Vec::new(),
            power,
            is_job: false,
            faults: Vec::new(),
            seed: 1,
            mode: OptionMode::default(),
            login: LoginKind::default(),
            options: BTreeMap::new(),
            unsaid: false,
            shape: String::new(),
            impostor: None,
            by_name: false,
            names: BTreeMap::new(),
            as_service: false,
            details: CallDetails::default(),
            variant_expects: ExpectedBehaviour::Succeeds,
            forced: None,
        }
    }

    /// Sets the option `switch` from the plug: `2:7` is plug 7 of switch 2. Plugs of other switches are
    /// removed, because one call addresses one switch.
    pub fn set_switch_option(&mut self) {
        let Some((switch, _)) = self.plug.split_once(':') else { return };
        let prefix = format!("{switch}:");
        self.also.retain(|plug| plug.starts_with(&prefix));
        self.options.insert(SWITCH.to_owned(), switch.to_owned());
    }

    /// Returns whether a plug is on the switch that the case names, or no switch is named.
    pub fn is_on_switch(&self, plug: &str) -> bool {
        self.options
            .get(SWITCH)
            .is_none_or(|switch| plug.split_once(':').is_none_or(|(prefix, _)| prefix == switch))
    }

    /// Returns a plug as the agent is given it: by its display name, or without the prefix of the switch that
    /// the case names.
    pub fn plug_argument<'a>(&'a self, plug: &'a str) -> &'a str {
        if let Some(name) = self.names.get(plug) {
            return name;
        }
        if let Some(switch) = self.options.get(SWITCH)
            && let Some((prefix, rest)) = plug.split_once(':')
            && prefix == switch
        {
            return rest;
        }
        plug
    }

    /// Returns all requested plugs.
    pub fn plugs(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.plug).chain(&self.also)
    }

    /// Returns whether a boolean option is given and true.
    pub fn flag(&self, key: &str) -> bool {
        self.options.get(key).is_some_and(|value| flag::is_set(value))
    }

    /// Returns whether an option asks the agent to log more than its result.
    pub(crate) fn is_verbose(&self) -> bool {
        let is_set = |value: &String| !["0", "no", "off", "false"].contains(&value.to_lowercase().as_str());
        let keys = ["verbose", "verbose_level", "debug", "debug_file"];
        keys.iter().any(|key| self.options.get(*key).is_some_and(is_set))
    }

    /// Returns whether the case has `method=cycle`, with which the device itself switches off and on.
    pub fn uses_cycle(&self) -> bool {
        self.options.get("method").is_some_and(|method| method == "cycle")
    }

    /// Returns whether the case is a reboot with that method. The option means nothing to other actions.
    pub(crate) fn is_cycle(&self) -> bool {
        self.action == Action::Reboot && self.uses_cycle()
    }

    /// Describes the plugs for a report: `plug 3`, or `plugs 3 and 5`.
    pub fn describe_plugs(&self) -> String {
        if self.also.is_empty() {
            return format!("plug {}", self.plug);
        }
        format!("plugs {}", self.plugs().map(String::as_str).collect::<Vec<_>>().join(" and "))
    }

    /// Returns the same case without these faults.
    pub(crate) fn without_faults(&self, faults: &[Fault]) -> Cow<'_, Case> {
        if !self.faults.iter().any(|fault| faults.contains(fault)) {
            return Cow::Borrowed(self);
        }
        let mut case = self.clone();
        case.faults.retain(|fault| !faults.contains(fault));
        Cow::Owned(case)
    }

    /// Returns the same case with its options given as arguments.
    pub(crate) fn with_arguments(&self) -> Case {
        Case { mode: OptionMode::Argv, ..self.clone() }
    }

    /// Returns whether the agent gets its password from a script.
    pub(crate) fn uses_password_script(&self) -> bool {
        self.mode == OptionMode::Argv || self.details.contains(&CallDetail::PasswordScript)
    }

    /// Returns whether the device gives an answer of a structure that no real one is known to give.
    pub(crate) fn has_invented_answer(&self) -> bool {
        self.faults.iter().any(|fault| matches!(fault.kind, FaultKind::Restructure(..)))
    }

    /// Returns the fault expression, or an empty text where there is none.
    pub fn fault_expression(&self) -> String {
        Fault::display_all(&self.faults)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_switch_is_named_beside_its_plugs() {
        let mut case = Case::healthy("v/m", "a", Action::Off, "2:7", Power::On);
        case.also = vec!["2:8".to_owned(), "1:7".to_owned()];
        case.set_switch_option();
        assert_eq!(case.plugs().map(|plug| case.plug_argument(plug)).collect::<Vec<_>>(), ["7", "8"]);
        assert!(case.is_on_switch("2:1") && !case.is_on_switch("1:1"));
        let plain = Case::healthy("v/m", "a", Action::Off, "2:7", Power::On);
        assert!(plain.plug_argument("2:7") == "2:7" && plain.is_on_switch("1:1"));
    }

    #[test]
    fn every_action_reads_back() {
        for action in Action::ALL {
            assert_eq!(action.name().parse(), Ok(action));
        }
        assert_eq!("meta-data".parse(), Ok(Action::Metadata));
        assert!("of".parse::<Action>().is_err());
    }
}
