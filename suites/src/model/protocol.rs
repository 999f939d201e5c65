//! What the suites must know about each protocol: the options with which an agent reaches a device, their
//! variants, the options that a recorded session implies, and the logins that must fail.
//!
//! Each protocol has one file and one entry in [`PROTOCOLS`]. A protocol without an entry is reached by
//! address, port, user and password.

mod console;
mod http;
mod ipmi;
mod redfish;
mod snmp;
mod virt;

use std::collections::BTreeMap;
use std::fmt::Debug;

use fencelab_devices::DeviceSpec;
use fencelab_devices::spec::{FaceSpec, FaceTransport};
use fencelab_transcript::{Map, Transcript};

use crate::model::account::Account;
use crate::model::case::{Case, Login, Mode};
use crate::model::metadata::Advert;
use crate::model::time_limits::Effort;

/// The options of an agent, by the contract's names with `_`.
pub(crate) type Options = BTreeMap<String, String>;

/// One change of the usual options: each key with its new value, or with `None` to leave it out.
pub(crate) type Variant = Vec<(&'static str, Option<String>)>;

/// The options with which an agent logs in. Each has its alternative names in the contract, and its value.
pub(crate) type Credentials = Vec<(&'static [&'static str], String)>;

const USER: &[&str] = &["username", "login"];
/// The names of the option that takes a password.
pub(crate) const PASSWORD: &[&str] = &["password", "passwd"];
/// The names of the option that takes a program which prints the password.
pub(crate) const PASSWORD_SCRIPT: &[&str] = &["password_script", "passwd_script"];

/// A function that returns the protocol of a device if the device speaks that protocol.
type Find = fn(&DeviceSpec) -> Option<Link>;

/// The protocols that need more than the defaults of [`Protocol`].
const PROTOCOLS: &[Find] = &[console::of, http::of, ipmi::of, redfish::of, snmp::of, virt::of];

/// Variables that point the tools of a protocol at the agent's own folder.
pub(crate) const FOLDER_VARIABLES: [&str; 1] = [snmp::STATE_FOLDER];

/// Returns whether an option of an agent takes a secret, or a program that prints one.
#[must_use]
pub fn is_secret_option(name: &str) -> bool {
    [PASSWORD, PASSWORD_SCRIPT].iter().chain(&snmp::SECRETS).any(|names| names.contains(&name))
}

/// The protocol of a device, as the suites see it.
pub(crate) type Link = Box<dyn Protocol>;

/// Returns the protocol of a device's first endpoint. For a console, it covers all endpoints.
pub(crate) fn of(spec: &DeviceSpec) -> Link {
    PROTOCOLS.iter().find_map(|find| find(spec)).unwrap_or_else(|| Box::new(Plain(configured(spec))))
}

/// Returns whether a device talks over byte streams rather than datagrams.
pub(crate) fn is_stream(spec: &DeviceSpec) -> bool {
    spec.faces.first().is_some_and(|face| face.transport().is_stream())
}

/// A protocol without special knowledge, with the options that the device needs.
#[derive(Clone, Debug)]
struct Plain(Options);

impl Protocol for Plain {
    fn ways(&self, metadata: &Advert) -> Vec<Options> {
        vec![known(metadata, self.0.clone())]
    }

    fn effort(&self, _: &DeviceSpec, _by_name: bool) -> Effort {
        // A greeting and a login may come before the query.
        Effort { ask: 3, list: 3, ..Effort::default() }
    }
}

/// Returns the options that an operator gives any agent for this device.
fn configured(spec: &DeviceSpec) -> Options {
    let mut options = spec.options.clone();
    if spec.faces.first().is_some_and(|face| face.transport() == FaceTransport::Tls) {
        // The certificate of a device in a lab is not signed by a trusted authority.
        options.insert("ssl_insecure".to_owned(), "1".to_owned());
    }
    options
}

/// The knowledge that differs between protocols. The defaults suit a device that asks for a user and a
/// password.
pub(crate) trait Protocol: Debug + Send + Sync {
    /// Returns a set of options for each fundamentally different way in which this agent can open a session,
    /// such as telnet and SSH. The usual way comes first.
    fn ways(&self, _: &Advert) -> Vec<Options> {
        vec![Options::new()]
    }

    /// Returns the options that an operator must give this agent to reach the device at all.
    fn options(&self, metadata: &Advert) -> Options {
        known(metadata, self.ways(metadata).into_iter().next().unwrap_or_default())
    }

    /// Returns the index of the endpoint that an agent with these options connects to.
    fn face(&self, _: &DeviceSpec, _: &Options) -> usize {
        0
    }

    /// Returns the host under which an in-memory endpoint at `address` is routed, and the value that built-in
    /// agents are given for it.
    fn host(&self, _: Option<&dyn FaceSpec>, address: &str) -> (String, String) {
        (address.to_owned(), address.to_owned())
    }

    /// Returns the protocol's own timeouts, shortened for an agent in real time. They come on top of those of
    /// the contract.
    fn brisk(&self) -> &'static [(&'static str, &'static str)] {
        &[]
    }

    /// Returns the names of the usual options that only save time, and that an operator may not know of.
    fn shortcuts(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns other ways to request the same thing, each as one change of the options. Only those that the
    /// agent supports are included.
    fn variants(&self, _: &Advert) -> Vec<Variant> {
        Vec::new()
    }

    /// Returns the options that the suites always set. Two names of one program may differ in their defaults
    /// and still count as the same.
    fn always_said(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns the logins that must fail and that this agent supports, each with its options.
    fn wrong_logins(&self, metadata: &Advert) -> Vec<(Login, Options)> {
        let logins = [Login::WrongPassword, Login::UnknownUser];
        logins.map(|login| (login, self.options(metadata))).into()
    }

    /// Returns the options with which the agent of a case logs in. `script` is a program that prints the
    /// password.
    fn credentials(&self, case: &Case, account: &Account, script: &str) -> Credentials {
        usual_credentials(case, account, script)
    }

    /// Returns the name of a file in the agent's folder that must hold the password, if the credentials refer to one.
    fn key_file(&self) -> Option<&'static str> {
        None
    }

    /// Returns the option that leads an agent without plugs to the controller of this plug, or `None` if the
    /// device has only one controller.
    fn detour(&self, _plug: &str) -> Option<(&'static [&'static str], String)> {
        None
    }

    /// Returns whether one call of an agent may address this plug and others. It may not if each plug has its
    /// own controller.
    fn takes_several(&self, metadata: &Advert, plug: &str) -> bool {
        metadata.parameters.contains_key("plug_separator") && self.detour(plug).is_none()
    }

    /// Returns the options that reproduce a recorded session, given the details of its opening event.
    fn shown(&self, _: &Map) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Reduces a transcript to the requests that a built-in agent would send. Returns `None` if built-in
    /// agents send other requests than the recorded agent, so that the transcript cannot be replayed to them.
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

    /// Returns the parts of messages that transcripts never store.
    fn redacted(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns the number of exchanges that actions need on this device. It can be larger if the plugs are
    /// called by their display names.
    fn effort(&self, _: &DeviceSpec, _by_name: bool) -> Effort {
        Effort::default()
    }
}

/// Keeps only the options that the agent lists.
fn known(metadata: &Advert, mut options: Options) -> Options {
    options.retain(|key, _| metadata.parameters.contains_key(key));
    options
}

/// Keeps only the variants whose options the agent lists.
fn sayable(metadata: &Advert, mut variants: Vec<Variant>) -> Vec<Variant> {
    variants.retain(|change| {
        change.iter().all(|(key, value)| value.is_none() || metadata.parameters.contains_key(*key))
    });
    variants
}

/// Returns the options for a user and a password.
fn usual_credentials(case: &Case, account: &Account, script: &str) -> Credentials {
    let told = account.as_told(case.login);
    vec![(USER, told.user), password(case.mode, told.password, script)]
}

/// Returns the option for the password. As an argument it is the script instead, because every user can read
/// arguments.
fn password(mode: Mode, password: String, script: &str) -> (&'static [&'static str], String) {
    match mode {
        Mode::Stdin => (PASSWORD, password),
        Mode::Argv => (PASSWORD_SCRIPT, script.to_owned()),
    }
}

#[cfg(test)]
pub(crate) use ipmi::any as any_bmc;
