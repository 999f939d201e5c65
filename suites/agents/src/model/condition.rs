//! The conditions under which a case was played. Similar faults and shapes are one condition.

use std::fmt;

use fencelab_devices::DeviceSpec;
use fencelab_devices::fault::FaultCondition;
use serde::{Deserialize, Serialize};

use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case, LoginKind, OptionMode};
use crate::model::protocol::AgentOptions;

/// The options that every description of a case names.
pub(crate) const ALWAYS_NAMED_OPTIONS: [&str; 5] =
    ["method", "missing_as_off", "verbose", "debug_file", "retry_on"];

/// One unusual thing about a case. Faults sort first, in the order in which a description names them.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Condition {
    /// The answer names neither on nor off.
    NoState,
    /// The device answers with an error.
    Error,
    /// The answer belongs to something else.
    OtherAnswer,
    /// The answer is damaged.
    Damaged,
    /// The answer arrives in pieces.
    Pieces,
    /// The device does not answer.
    Silence,
    /// The device reports something false.
    Misled,
    /// The relay does not do what was acknowledged.
    Relay,
    /// The answer has another structure.
    Structure,
    /// The call names several plugs.
    SeveralPlugs,
    /// The call names a plug that does not exist.
    MissingPlug,
    /// The call has the display name of its plug.
    ByName,
    /// Another device answers.
    OtherDevice,
    /// The device has a shape of this kind and value. A number is left out.
    Shape(String, String),
    /// The login must fail.
    Login(LoginKind),
    /// The options are on the command line.
    Arguments,
    /// The agent is told that the fencing daemon runs it.
    UnderPacemaker,
    /// The call has this detail.
    Call(CallDetail),
    /// The call has the option of this name and value.
    Option(String, String),
}

impl Condition {
    pub(crate) fn of_fault(condition: FaultCondition) -> Self {
        match condition {
            FaultCondition::NoState => Condition::NoState,
            FaultCondition::Error => Condition::Error,
            FaultCondition::OtherAnswer => Condition::OtherAnswer,
            FaultCondition::Damaged => Condition::Damaged,
            FaultCondition::Pieces => Condition::Pieces,
            FaultCondition::Silence => Condition::Silence,
            FaultCondition::Misled => Condition::Misled,
            FaultCondition::Relay => Condition::Relay,
            FaultCondition::Structure => Condition::Structure,
        }
    }

    /// Returns the condition for one part of a shape. `plugs=100` and `plugs=1000` are the same.
    pub(crate) fn of_shape(part: &str) -> Self {
        let (kind, value) = part.split_once('=').unwrap_or((part, ""));
        let value = if value.parse::<u16>().is_ok() { "" } else { value };
        Condition::Shape(kind.to_owned(), value.to_owned())
    }

    pub(crate) fn is_fault(&self) -> bool {
        *self <= Condition::Structure
    }

    /// Returns whether it keeps the agent from getting a usable answer.
    pub(crate) fn withholds_answer(&self) -> bool {
        match self {
            Condition::Pieces | Condition::Relay | Condition::Call(CallDetail::Without(_)) => false,
            Condition::MissingPlug | Condition::OtherDevice | Condition::Login(_) => true,
            Condition::Call(detail) => detail.prevents_contact(),
            other => other.is_fault(),
        }
    }

    /// Returns whether it is a quirk or a variant of the device.
    pub(crate) fn is_firmware(&self) -> bool {
        matches!(self, Condition::Shape(kind, _) if kind == "quirk" || kind == "variant")
    }

    /// Returns whether it is only one of the ways in which clusters call every agent.
    pub fn is_ordinary_call(&self) -> bool {
        matches!(
            self,
            Condition::Arguments
                | Condition::UnderPacemaker
                | Condition::Call(CallDetail::Pacemaker(_) | CallDetail::FixedPlug)
        )
    }

    /// Returns how far it is from a healthy device. Findings with a smaller sum are shown first.
    pub fn rarity(&self) -> usize {
        const COMMON: [Condition; 14] = [
            Condition::Silence,
            Condition::Error,
            Condition::NoState,
            Condition::Relay,
            Condition::Damaged,
            Condition::OtherAnswer,
            Condition::Misled,
            Condition::MissingPlug,
            Condition::Login(LoginKind::WrongPassword),
            Condition::SeveralPlugs,
            Condition::ByName,
            Condition::OtherDevice,
            Condition::UnderPacemaker,
            Condition::Arguments,
        ];
        1 + COMMON.iter().position(|common| common == self).unwrap_or(COMMON.len())
    }
}

// The ids of stored findings and users' lists of expected findings depend on these words.
impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let words = match self {
            Condition::NoState => "where the answer names neither on nor off",
            Condition::Error => "where the device answers with an error",
            Condition::OtherAnswer => "where the answer belongs to something else",
            Condition::Damaged => "where the answer is damaged",
            Condition::Pieces => "where the answer arrives in pieces",
            Condition::Silence => "where the device does not answer, or lets nobody in",
            Condition::Misled => "where the device tells what is not so",
            Condition::Relay => "where the relay does not do what was acknowledged",
            Condition::Structure => "where the answer has another structure",
            Condition::SeveralPlugs => "with several plugs in one call",
            Condition::MissingPlug => "for a plug that the device does not have",
            Condition::ByName => "with the plug called by its name",
            Condition::OtherDevice => "with another device at the address",
            Condition::Shape(kind, _) if kind == "plugs" => "with another number of plugs",
            Condition::Shape(kind, value) if value.is_empty() => &format!("with {kind} of another length"),
            Condition::Shape(kind, value) => &format!("with {kind} {value}"),
            Condition::Login(LoginKind::Right) => "with the right login",
            Condition::Login(LoginKind::WrongPassword) => "with a wrong password",
            Condition::Login(LoginKind::UnknownUser) => "as an unknown user",
            Condition::Login(LoginKind::LowPrivilege) => "with too low a privilege",
            Condition::Login(LoginKind::NoRights) => "with an account without rights",
            Condition::Arguments => "with options as arguments",
            Condition::UnderPacemaker => "under pacemaker-fenced",
            Condition::Call(detail) => &detail.describe(),
            Condition::Option(name, _) if name == "debug_file" => "with debug_file",
            Condition::Option(name, value) if name == super::job::FAULTY_DEVICE => &format!("at {value}"),
            Condition::Option(name, value) => &format!("with {name}={value}"),
        };
        f.write_str(words)
    }
}

/// Describes some conditions. Without any, that is `on a healthy device`.
pub fn describe(conditions: &[Condition]) -> String {
    if conditions.is_empty() {
        return "on a healthy device".to_owned();
    }
    Vec::from_iter(conditions.iter().map(Condition::to_string)).join(", ")
}

/// Returns the conditions of a case. With `names_options`, they include all `unusual` options. Otherwise they
/// include only a few, because the id of a finding depends on them.
pub(crate) fn parts_for(
    case: &Case,
    spec: &DeviceSpec,
    names_options: bool,
    unusual: &AgentOptions,
) -> Vec<Condition> {
    let mut parts = parts(case, spec);
    if names_options || case.details.contains(&CallDetail::Guessed) {
        let others = unusual.iter().filter(|(key, _)| !ALWAYS_NAMED_OPTIONS.contains(&key.as_str()));
        parts.extend(others.map(|(key, value)| Condition::Option(key.clone(), value.clone())));
    }
    parts
}

/// Returns the conditions of a case, with only the options that are always named.
pub(crate) fn parts(case: &Case, spec: &DeviceSpec) -> Vec<Condition> {
    let faults = case.faults.iter().map(|fault| Condition::of_fault(fault.kind.entry().condition));
    let mut parts = Vec::from_iter(faults);
    parts.sort();
    parts.dedup();

    let names_plugs = !case.action.is_offline()
        && !matches!(case.action, Action::List | Action::ListStatus | Action::Monitor);
    let is_plug_missing = names_plugs && case.plugs().any(|plug| spec.plant.index(plug).is_none());
    parts.extend((names_plugs && !case.also.is_empty()).then_some(Condition::SeveralPlugs));
    parts.extend(is_plug_missing.then_some(Condition::MissingPlug));
    parts.extend(case.by_name.then_some(Condition::ByName));

    // If the plug is missing, the reason for that does not matter.
    parts.extend((case.impostor.is_some() && !is_plug_missing).then_some(Condition::OtherDevice));
    let shapes = case.shape.split(',');
    let shapes = shapes.filter(|part| !(part.is_empty() || is_plug_missing && part.starts_with("plugs=")));
    parts.extend(shapes.map(Condition::of_shape));

    parts.extend((case.login != LoginKind::Right).then_some(Condition::Login(case.login)));
    parts.extend((case.mode == OptionMode::Argv).then_some(Condition::Arguments));
    parts.extend(case.as_service.then_some(Condition::UnderPacemaker));
    parts.extend(case.details.iter().cloned().map(Condition::Call));
    for key in ALWAYS_NAMED_OPTIONS {
        parts.extend(case.options.get(key).map(|value| Condition::Option(key.to_owned(), value.clone())));
    }
    parts
}

/// Describes what was unusual about the call, as a suffix for the evidence.
pub(crate) fn describe_call(case: &Case) -> &'static str {
    match (case.login, case.mode, case.as_service) {
        (LoginKind::WrongPassword, ..) => " with a wrong password",
        (LoginKind::UnknownUser, ..) => " as an unknown user",
        (LoginKind::LowPrivilege, ..) => " with too low a privilege",
        (LoginKind::NoRights, ..) => " with an account without rights",
        (LoginKind::Right, OptionMode::Argv, _) => " by argv",
        (LoginKind::Right, OptionMode::Stdin, true) => " under pacemaker-fenced",
        (LoginKind::Right, OptionMode::Stdin, false) => "",
    }
}
