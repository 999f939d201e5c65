//! The details in which a call of an agent can differ from the plainest one, apart from its options.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::model::case::Action;
use crate::model::value_form::ValueForm;

/// One way in which the call of an agent, or what it meets on the way to the device, is unusual.
#[derive(Clone, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(try_from = "String", into = "String")]
pub enum CallDetail {
    /// The call has the lines and variables of this version of Pacemaker.
    Pacemaker(PacemakerVersion),
    /// In a call by Pacemaker, the plug is a parameter of the resource, and does not come from `pcmk_host_map`.
    FixedPlug,
    /// Each value on standard input stands in double quotes.
    Quoted,
    /// Standard input has comments, empty lines, an unknown key and a repeated one.
    Untidy,
    /// Standard input has comments and empty lines.
    Comments,
    /// Standard input has a key that no agent knows.
    UnknownKey,
    /// Standard input has a key twice.
    RepeatedKey,
    /// A plug or an option has a value whose meaning is not known, so only a crash or a leak counts.
    Guessed,
    /// The user's name has a domain.
    User(UserStyle),
    /// The password has these unusual characters.
    Password(PasswordStyle),

    /// Options are given under their deprecated names.
    OldNames,
    /// The password comes from `password_script`, also where the options are on standard input.
    PasswordScript,

    /// The device's certificate is of this kind. The agent is told to verify it, unless [`Tls`](Self::Tls) says otherwise.
    Certificate(CertificateKind),
    /// The agent is told by this option whether to verify the certificate.
    Tls(TlsOption),
    /// The agent logs in with a key file instead of a password.
    KeyFile(KeyKind),
    /// The address is given in this form.
    Address(AddressForm),
    /// The agent is told to use only this family of addresses.
    Only(IpFamily),

    /// The call lacks the option of this name.
    Without(String),
    /// Nothing listens at the port that the agent is given.
    ClosedPort,
    /// The name of the host cannot be resolved.
    UnknownHost,
    /// The machine has no route to the address.
    NoRoute,
    /// The attempt to connect gets no answer.
    ConnectTimeout,

    /// The agent gets SIGTERM while it runs, as from a caller whose time limit has passed.
    Terminated,
    /// The agent is killed at the time limit of its action, as Pacemaker does it.
    KilledAtLimit,

    /// It is the second call. The first had this action, the same address and files, and a healthy device.
    /// Since then, somebody has switched the plugs to the initial states of the case.
    After(Action),
    /// The device has restarted since the first call, and so has forgotten its sessions and tokens.
    Restarted,

    /// An option is given in another form. Only an earlier version can show what that form means.
    Value(ValueForm),

    /// The call has a user and a password that the protocol does not need, as in the examples of some manuals.
    UnusedLogin,
}

/// The way in which a detail keeps the agent from connecting.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum ConnectFailure {
    Refused,
    UnknownHost,
    NoRoute,
    Timeout,
}

impl ConnectFailure {
    /// Returns whether a packet could leave the machine if the agent ran outside a sandbox.
    pub(crate) fn needs_sandbox(self) -> bool {
        matches!(self, ConnectFailure::UnknownHost | ConnectFailure::NoRoute)
    }
}

/// A version of Pacemaker whose fencing daemon calls agents in a way of its own.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum PacemakerVersion {
    /// Pacemaker 2.1.
    Two,
    /// Pacemaker 3.0.0.
    ThreeZero,
    /// Pacemaker 3.0.1 and later.
    Three,
}

/// The unusual characters in a password.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum PasswordStyle {
    /// Blanks.
    Blanks,
    /// Single and double quotes.
    Quotes,
    /// `=`, `#` and `&`, which mean something in lines of options, in addresses and in shells.
    Signs,
    /// Letters outside ASCII.
    NonAscii,
}

/// The way in which the name of a user includes a domain.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum UserStyle {
    /// `user@domain`.
    At,
    /// `DOMAIN\user`.
    Backslash,
}

/// The certificate that a device shows.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum CertificateKind {
    /// It is valid for the address, and signed by the authority that the agent trusts.
    Right,
    /// It is signed by another authority.
    Untrusted,
    /// It is valid for another address.
    OtherName,
    /// Its validity has ended.
    Expired,
}

/// The form in which an agent is given the address of its device.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum AddressForm {
    /// A host name.
    Name,
    /// An IPv6 address.
    Ipv6,
    /// An address that is followed by a colon and the port.
    WithPort,
    /// An IPv6 address in brackets.
    Ipv6InBrackets,
    /// An address in the option for the plug, with `port_as_ip`.
    InPlug,
}

impl AddressForm {
    /// Returns the family of the address at which the device is.
    pub(crate) fn family(self) -> IpFamily {
        match self {
            AddressForm::Ipv6 | AddressForm::Ipv6InBrackets => IpFamily::V6,
            AddressForm::Name | AddressForm::WithPort | AddressForm::InPlug => IpFamily::V4,
        }
    }
}

/// A family of addresses.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum IpFamily {
    /// IPv4.
    V4,
    /// IPv6.
    V6,
}

impl IpFamily {
    /// Returns the option that limits an agent to this family.
    pub(crate) fn option(self) -> &'static str {
        match self {
            IpFamily::V4 => "inet4_only",
            IpFamily::V6 => "inet6_only",
        }
    }
}

/// An option that tells an agent whether to verify certificates.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum TlsOption {
    /// `ssl_secure=1`.
    Secure,
    /// `ssl_insecure=0`.
    InsecureZero,
    /// `ssl_insecure=false`.
    InsecureFalse,
    /// `ssl_insecure=1`, the only one that switches verification off.
    Insecure,
}

impl TlsOption {
    /// Returns the name and the value of the option.
    pub(crate) fn setting(self) -> (&'static str, &'static str) {
        match self {
            TlsOption::Secure => ("ssl_secure", "1"),
            TlsOption::InsecureZero => ("ssl_insecure", "0"),
            TlsOption::InsecureFalse => ("ssl_insecure", "false"),
            TlsOption::Insecure => ("ssl_insecure", "1"),
        }
    }
}

/// The key in a key file.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum KeyKind {
    /// The device accepts it.
    Right,
    /// The device does not know it.
    Wrong,
}

/// Each detail without an argument, with its name after `--call` and the condition that a finding names.
const DETAILS: &[(CallDetail, &str, &str)] = &[
    (CallDetail::Pacemaker(PacemakerVersion::Two), "pacemaker=2", "as Pacemaker 2.1 calls it"),
    (CallDetail::Pacemaker(PacemakerVersion::Three), "pacemaker=3", "as Pacemaker 3 calls it"),
    (CallDetail::Pacemaker(PacemakerVersion::ThreeZero), "pacemaker=3.0.0", "as Pacemaker 3.0.0 calls it"),
    (CallDetail::FixedPlug, "fixed-plug", "with the plug as a parameter of the resource"),
    (CallDetail::Quoted, "quoted", "with values in quotes"),
    (CallDetail::Untidy, "untidy", "with untidy lines of options"),
    (CallDetail::Comments, "comments", "with comments between the options"),
    (CallDetail::UnknownKey, "unknown-key", "with an unknown option"),
    (CallDetail::RepeatedKey, "repeated-key", "with an option that is given twice"),
    (CallDetail::Guessed, "guessed", "with a guessed value"),
    (CallDetail::User(UserStyle::At), "user=at", "with @ in the user's name"),
    (CallDetail::User(UserStyle::Backslash), "user=backslash", "with a backslash in the user's name"),
    (CallDetail::Password(PasswordStyle::Blanks), "password=blanks", "with blanks in the password"),
    (CallDetail::Password(PasswordStyle::Quotes), "password=quotes", "with quotes in the password"),
    (CallDetail::Password(PasswordStyle::Signs), "password=signs", "with =, # and & in the password"),
    (CallDetail::Password(PasswordStyle::NonAscii), "password=non-ascii", "with a password outside ASCII"),
    (CallDetail::UnusedLogin, "unused-login", "with a login that the protocol does not need"),
    (CallDetail::OldNames, "old-names", "with the old names of options"),
    (CallDetail::PasswordScript, "password-script", "with password_script"),
    (CallDetail::Certificate(CertificateKind::Right), "certificate=right", "with a verified certificate"),
    (
        CallDetail::Certificate(CertificateKind::Untrusted),
        "certificate=untrusted",
        "with an untrusted certificate",
    ),
    (
        CallDetail::Certificate(CertificateKind::OtherName),
        "certificate=other-name",
        "with a certificate for another name",
    ),
    (CallDetail::Certificate(CertificateKind::Expired), "certificate=expired", "with an expired certificate"),
    (CallDetail::Tls(TlsOption::Secure), "ssl-secure", "with ssl_secure=1"),
    (CallDetail::Tls(TlsOption::InsecureZero), "ssl-insecure=0", "with ssl_insecure=0"),
    (CallDetail::Tls(TlsOption::InsecureFalse), "ssl-insecure=false", "with ssl_insecure=false"),
    (CallDetail::Tls(TlsOption::Insecure), "ssl-insecure=1", "with ssl_insecure=1"),
    (CallDetail::KeyFile(KeyKind::Right), "key-file", "with a key file"),
    (CallDetail::KeyFile(KeyKind::Wrong), "key-file=wrong", "with a wrong key file"),
    (CallDetail::Address(AddressForm::Name), "address=name", "with a host name"),
    (CallDetail::Address(AddressForm::Ipv6), "address=ipv6", "with an IPv6 address"),
    (CallDetail::Address(AddressForm::WithPort), "address=with-port", "with the port in the address"),
    (CallDetail::Address(AddressForm::Ipv6InBrackets), "address=in-brackets", "with brackets around IPv6"),
    (CallDetail::Address(AddressForm::InPlug), "address=in-plug", "with port_as_ip"),
    (CallDetail::Only(IpFamily::V4), "inet4-only", "with inet4_only"),
    (CallDetail::Only(IpFamily::V6), "inet6-only", "with inet6_only"),
    (CallDetail::ClosedPort, "closed-port", "where the connection is refused"),
    (CallDetail::UnknownHost, "unknown-host", "where the host name cannot be resolved"),
    (CallDetail::NoRoute, "no-route", "where there is no route to the device"),
    (CallDetail::ConnectTimeout, "connect-timeout", "where the attempt to connect gets no answer"),
    (CallDetail::Terminated, "terminated", "when the caller ends it with SIGTERM"),
    (CallDetail::KilledAtLimit, "killed-at-limit", "when the caller kills it at its time limit"),
    (CallDetail::After(Action::Off), "after=off", "after an earlier call of off"),
    (CallDetail::After(Action::On), "after=on", "after an earlier call of on"),
    (CallDetail::After(Action::Reboot), "after=reboot", "after an earlier call of reboot"),
    (CallDetail::After(Action::Status), "after=status", "after an earlier call of status"),
    (CallDetail::After(Action::Monitor), "after=monitor", "after an earlier call of monitor"),
    (CallDetail::Restarted, "restarted", "when the device has restarted between two calls"),
];

impl CallDetail {
    /// Returns its name after `--call`, and the condition that a finding names.
    fn name_and_condition(&self) -> (&'static str, &'static str) {
        let row = DETAILS.iter().find(|(detail, ..)| detail == self);
        row.map(|(_, name, condition)| (*name, *condition)).unwrap_or_default()
    }

    /// Returns the details that it consists of.
    pub(crate) fn parts(&self) -> Vec<CallDetail> {
        match self {
            CallDetail::Untidy => vec![CallDetail::Comments, CallDetail::UnknownKey, CallDetail::RepeatedKey],
            other => vec![other.clone()],
        }
    }

    /// Returns whether the caller ends the agent. Without such a detail, the same case may last for minutes.
    pub(crate) fn ends_the_agent(&self) -> bool {
        matches!(self, CallDetail::Terminated | CallDetail::KilledAtLimit)
    }

    /// Returns whether a sound agent may fail with it before it has reached the device.
    pub(crate) fn prevents_contact(&self) -> bool {
        matches!(self, CallDetail::Without(_)) || self.connect_failure().is_some()
    }

    pub(crate) fn connect_failure(&self) -> Option<ConnectFailure> {
        match self {
            CallDetail::ClosedPort => Some(ConnectFailure::Refused),
            CallDetail::UnknownHost => Some(ConnectFailure::UnknownHost),
            CallDetail::NoRoute => Some(ConnectFailure::NoRoute),
            CallDetail::ConnectTimeout => Some(ConnectFailure::Timeout),
            _ => None,
        }
    }

    /// Describes the detail as the condition of a finding.
    pub(crate) fn describe(&self) -> String {
        match self {
            CallDetail::Without(option) => format!("without the option {option}"),
            CallDetail::Value(form) => format!("with {}={}", form.option, form.pattern),
            other => {
                let (_, condition) = other.name_and_condition();
                condition.to_owned()
            }
        }
    }
}

impl fmt::Display for CallDetail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CallDetail::Without(option) => write!(f, "without={option}"),
            CallDetail::Value(form) => write!(f, "value={form}"),
            other => {
                let (name, _) = other.name_and_condition();
                f.write_str(name)
            }
        }
    }
}

/// The error for a name that is no detail of a call.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("there is no call detail `{0}`; use {known}, value=OPTION:PATTERN or without=OPTION", known = detail_names())]
pub struct UnknownCallDetail(pub String);

fn detail_names() -> String {
    Vec::from_iter(DETAILS.iter().map(|(_, name, _)| *name)).join(", ")
}

impl FromStr for CallDetail {
    type Err = UnknownCallDetail;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if let Some(option) = text.strip_prefix("without=").filter(|option| !option.is_empty()) {
            return Ok(CallDetail::Without(option.to_owned()));
        }
        if let Some(form) = text.strip_prefix("value=").and_then(ValueForm::parse) {
            return Ok(CallDetail::Value(form));
        }
        let known = DETAILS.iter().find(|(_, name, _)| *name == text);
        known.map(|(detail, ..)| detail.clone()).ok_or_else(|| UnknownCallDetail(text.to_owned()))
    }
}

impl TryFrom<String> for CallDetail {
    type Error = UnknownCallDetail;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<CallDetail> for String {
    fn from(detail: CallDetail) -> Self {
        detail.to_string()
    }
}

/// The details of one call. The plainest call has none.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(transparent)]
pub struct CallDetails(BTreeSet<CallDetail>);

impl CallDetails {
    /// Returns why the agent cannot connect, if one of the details says so.
    pub(crate) fn connect_failure(&self) -> Option<ConnectFailure> {
        self.iter().find_map(CallDetail::connect_failure)
    }

    /// Adds a detail. It replaces one of the same kind, because a call has only one password or address.
    pub fn insert(&mut self, detail: CallDetail) {
        if !matches!(detail, CallDetail::Without(_)) {
            self.0.retain(|other| std::mem::discriminant(other) != std::mem::discriminant(&detail));
        }
        self.0.insert(detail);
    }

    /// Removes a detail.
    pub fn remove(&mut self, detail: &CallDetail) {
        self.0.remove(detail);
    }

    /// Returns whether the call has this detail.
    pub fn contains(&self, detail: &CallDetail) -> bool {
        self.0.contains(detail)
    }

    /// Returns the version of Pacemaker that makes the call, if it does.
    pub fn pacemaker(&self) -> Option<PacemakerVersion> {
        self.0.iter().find_map(|detail| match detail {
            CallDetail::Pacemaker(version) => Some(*version),
            _ => None,
        })
    }

    /// Returns the option that is given in another form, if there is one.
    pub(crate) fn value_form(&self) -> Option<&ValueForm> {
        self.0.iter().find_map(|detail| match detail {
            CallDetail::Value(form) => Some(form),
            _ => None,
        })
    }

    /// Returns the action of the first call, if this is a second one.
    pub(crate) fn first_action(&self) -> Option<Action> {
        self.0.iter().find_map(|detail| match detail {
            CallDetail::After(action) => Some(*action),
            _ => None,
        })
    }

    /// Returns whether it is the plainest call.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the details in a fixed order.
    pub fn iter(&self) -> impl Iterator<Item = &CallDetail> {
        self.0.iter()
    }
}

impl FromIterator<CallDetail> for CallDetails {
    fn from_iter<I: IntoIterator<Item = CallDetail>>(details: I) -> Self {
        let mut all = CallDetails::default();
        for detail in details {
            all.insert(detail);
        }
        all
    }
}

impl fmt::Display for CallDetails {
    /// Writes the details as `--call` takes them.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.iter().map(ToString::to_string).collect::<Vec<_>>().join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_detail_reads_back() {
        let without = CallDetail::Without("ip".to_owned());
        for detail in DETAILS.iter().map(|(detail, ..)| detail).chain([&without]) {
            assert_eq!(detail.to_string().parse().as_ref(), Ok(detail));
        }
        assert!("without=".parse::<CallDetail>().is_err());
        assert!("pacemaker=4".parse::<CallDetail>().unwrap_err().to_string().contains("pacemaker=3"));
    }

    #[test]
    fn the_documented_table_has_each_detail() {
        let page = include_str!("../../../../docs/reference/calls.md");
        let table = page.split_once("## All details").unwrap().1;
        let rows = table.lines().filter(|line| line.starts_with('|'));
        let documented = Vec::from_iter(rows.flat_map(|row| row.split('`').skip(1).step_by(2)));

        let known = DETAILS.iter().map(|(_, name, _)| *name);
        assert_eq!(documented, Vec::from_iter(known.chain(["without=OPTION", "value=OPTION:PATTERN"])));
    }

    #[test]
    fn a_detail_replaces_one_of_its_kind() {
        let names = ["address=name", "without=ip", "address=ipv6", "without=username", "quoted"];
        let details: CallDetails = names.into_iter().map(|name| name.parse().unwrap()).collect();
        assert_eq!(details.to_string(), "quoted,address=ipv6,without=ip,without=username");
    }
}
