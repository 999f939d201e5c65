//! What the suites must know of a protocol: how an agent is told to reach a device, in which other ways it may ask, what a
//! recorded session shows of its options, and which accounts are too low. One file a protocol, and a line in [`PROTOCOLS`]; a
//! protocol that has none is reached by address, port, user and password.

mod console;
mod http;
mod ipmi;
mod redfish;
mod snmp;
mod virt;

use std::collections::BTreeMap;
use std::fmt::Debug;

use fencelab_devices::DeviceSpec;
use fencelab_devices::spec::{FaceSpec, Transport};
use fencelab_transcript::{Map, Transcript};

use crate::model::account::Account;
use crate::model::case::{Case, Login, Mode};
use crate::model::metadata::Advert;
use crate::model::time_limits::Effort;

/// Options of an agent, by the contract's names with `_`.
pub(crate) type Options = BTreeMap<String, String>;

/// One change of the usual options: keys with their new values, or to be left out.
pub(crate) type Variant = Vec<(&'static str, Option<String>)>;

/// How an agent proves who it is, in the contract's names: each of several names for one thing, with the value.
pub(crate) type Credentials = Vec<(&'static [&'static str], String)>;

const USER: &[&str] = &["username", "login"];
/// The names of the option that takes a password.
pub(crate) const PASSWORD: &[&str] = &["password", "passwd"];
/// The names of the option that takes a program which prints the password.
pub(crate) const PASSWORD_SCRIPT: &[&str] = &["password_script", "passwd_script"];

/// Finds out whether a device is spoken to over one protocol.
type Find = fn(&DeviceSpec) -> Option<Link>;

/// The protocols that need more than the defaults of [`Protocol`].
const PROTOCOLS: [Find; 6] = [console::of, http::of, ipmi::of, redfish::of, snmp::of, virt::of];

/// Variables that point the tools of a protocol at the agent's own folder.
pub(crate) const FOLDER_VARIABLES: [&str; 1] = [snmp::STATE_FOLDER];

/// Returns whether an option of an agent takes a secret, or a program that prints one.
#[must_use]
pub fn is_secret_option(name: &str) -> bool {
    [PASSWORD, PASSWORD_SCRIPT].iter().chain(&snmp::SECRETS).any(|names| names.contains(&name))
}

/// The protocol of a device, as the suites see it.
pub(crate) type Link = Box<dyn Protocol>;

/// How this device is reached: by its first endpoint; a console by all of its ways in.
pub(crate) fn of(spec: &DeviceSpec) -> Link {
    PROTOCOLS.iter().find_map(|find| find(spec)).unwrap_or_else(|| Box::new(Plain(configured(spec))))
}

/// Whether a device is spoken to over byte streams.
pub(crate) fn is_stream(spec: &DeviceSpec) -> bool {
    spec.faces.first().is_some_and(|face| face.transport().is_stream())
}

/// A protocol of which nothing special is known, with the options that the device needs.
#[derive(Clone, Debug)]
struct Plain(Options);

impl Protocol for Plain {
    fn ways(&self, advert: &Advert) -> Vec<Options> {
        vec![known(advert, self.0.clone())]
    }

    fn effort(&self, _: &DeviceSpec, _by_name: bool) -> Effort {
        // A greeting and a login may come before the question.
        Effort { ask: 3, list: 3, ..Effort::default() }
    }
}

/// Returns the options that an operator gives any agent for this device.
fn configured(spec: &DeviceSpec) -> Options {
    let mut options = spec.options.clone();
    if spec.faces.first().is_some_and(|face| face.transport() == Transport::Tls) {
        // Nobody has signed the certificate of a device in a lab.
        options.insert("ssl_insecure".to_owned(), "1".to_owned());
    }
    options
}

/// What differs between protocols. The defaults are those of a device that asks for a user and a password.
pub(crate) trait Protocol: Debug + Send + Sync {
    /// All the ways in which this agent can open a session with the device that are as different as two protocols: each a set
    /// of options, the usual one first.
    fn ways(&self, _: &Advert) -> Vec<Options> {
        vec![Options::new()]
    }

    /// What an operator must tell this agent to reach the device at all.
    fn options(&self, advert: &Advert) -> Options {
        known(advert, self.ways(advert).into_iter().next().unwrap_or_default())
    }

    /// Which of the device's endpoints an agent with these options comes to.
    fn face(&self, _: &DeviceSpec, _: &Options) -> usize {
        0
    }

    /// The host of a device at an address in memory, by this endpoint of it, and how our agents are told it.
    fn host(&self, _: Option<&dyn FaceSpec>, address: &str) -> (String, String) {
        (address.to_owned(), address.to_owned())
    }

    /// Limits that keep an agent in real time brisk, beside those of the contract.
    fn brisk(&self) -> &'static [(&'static str, &'static str)] {
        &[]
    }

    /// Options among the usual ones that only save time, and that an operator may not know of.
    fn shortcuts(&self) -> &'static [&'static str] {
        &[]
    }

    /// Other ways to ask for the same, one change each; only such as the agent can say.
    fn variants(&self, _: &Advert) -> Vec<Variant> {
        Vec::new()
    }

    /// Options that the lab always says itself, so that two names of one program may differ in their defaults.
    fn always_said(&self) -> &'static [&'static str] {
        &[]
    }

    /// Wrong ways to log in that mean something with this agent, each with the options for it.
    fn wrong_logins(&self, advert: &Advert) -> Vec<(Login, Options)> {
        let logins = [Login::WrongPassword, Login::UnknownUser];
        logins.map(|login| (login, self.options(advert))).into()
    }

    /// How the agent of a case proves who it is. `script` prints the password.
    fn credentials(&self, case: &Case, account: &Account, script: &str) -> Credentials {
        usual_credentials(case, account, script)
    }

    /// Returns the name of a file in the agent's folder that must hold the password, if the credentials refer to one.
    fn key_file(&self) -> Option<&'static str> {
        None
    }

    /// The option that leads an agent without plugs to the controller of this one; `None`: the device has one controller.
    fn detour(&self, _plug: &str) -> Option<(&'static [&'static str], String)> {
        None
    }

    /// Whether one call of an agent may be about this plug and others: not where each has a controller of its own.
    fn takes_several(&self, advert: &Advert, plug: &str) -> bool {
        advert.parameters.contains_key("plug_separator") && self.detour(plug).is_none()
    }

    /// Options for the session that a recorded agent opened.
    fn shown(&self, _: &Map) -> Vec<(String, String)> {
        Vec::new()
    }

    /// What a transcript says of power, as an agent of ours asks; `None` where ours words its questions otherwise than the
    /// agents of the field, so that no transcript of theirs can be repeated to the letter.
    fn essence(&self, _: &Transcript) -> Option<Transcript> {
        None
    }

    /// Returns whether an error only asks the client to try again.
    fn is_transient(&self, _error: &str) -> bool {
        false
    }

    /// Returns whether no client could take an error for the end of a list.
    fn interrupts_list(&self, _error: &str) -> bool {
        false
    }

    /// Parts of messages that are never written down.
    fn redacted(&self) -> &'static [&'static str] {
        &[]
    }

    /// What actions cost on this link, where the device has these plugs, and the agent is told them by the names that people gave
    /// them, or not.
    fn effort(&self, _: &DeviceSpec, _by_name: bool) -> Effort {
        Effort::default()
    }
}

/// Those options that an agent lists.
fn known(advert: &Advert, mut options: Options) -> Options {
    options.retain(|key, _| advert.parameters.contains_key(key));
    options
}

/// Those changes that an agent can be told.
fn sayable(advert: &Advert, mut variants: Vec<Variant>) -> Vec<Variant> {
    variants.retain(|change| {
        change.iter().all(|(key, value)| value.is_none() || advert.parameters.contains_key(*key))
    });
    variants
}

/// A user and a password.
fn usual_credentials(case: &Case, account: &Account, script: &str) -> Credentials {
    let told = account.as_told(case.login);
    vec![(USER, told.user), password(case.mode, told.password, script)]
}

/// The password, as the mode allows: everybody can read arguments.
fn password(mode: Mode, password: String, script: &str) -> (&'static [&'static str], String) {
    match mode {
        Mode::Stdin => (PASSWORD, password),
        Mode::Argv => (PASSWORD_SCRIPT, script.to_owned()),
    }
}

#[cfg(test)]
pub(crate) use ipmi::any as any_bmc;
