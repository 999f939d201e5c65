//! What the suites must know about each protocol: the options with which an agent reaches a device, their
//! variants, the options that a recorded session implies, and the logins that must fail.
//!
//! Each protocol has one file and one entry in [`PROTOCOLS`]. A protocol without an entry is reached by
//! address, port, user and password. [`standard_options`] and [`tools`] hold the tables that span all protocols.

mod command;
mod console;
mod http;
mod ipmi;
mod redfish;
mod snmp;
pub(crate) mod standard_options;
mod storage;
pub(crate) mod tools;
mod virt;

use std::collections::BTreeMap;
use std::fmt::Debug;

use fencelab_devices::spec::{FaceSpec, FaceTransport, SandboxSpec};
use fencelab_devices::{DeviceSpec, LoginPart, ReplayFace};
use fencelab_transcript::{Map, Transcript};

use crate::model::account::Account;
use crate::model::case::{Case, LoginKind};
use crate::model::metadata::AgentMetadata;
use crate::model::time_limits::ExchangeCounts;

/// The options of an agent, by the contract's names with `_`.
pub(crate) type AgentOptions = BTreeMap<String, String>;

/// One change of the usual options: each key with its new value, or with `None` to leave it out.
pub(crate) type OptionVariant = Vec<(&'static str, Option<String>)>;

/// The options with which an agent logs in. Each has its alternative names in the contract, and its value.
pub(crate) type LoginOptions = Vec<(&'static [&'static str], String)>;

/// The names of the option that takes a user.
pub(crate) const USER: &[&str] = &["username", "login"];
/// The names of the option that takes a password.
pub(crate) const PASSWORD: &[&str] = &["password", "passwd"];
/// The names of the option that takes a program which prints the password.
pub(crate) const PASSWORD_SCRIPT: &[&str] = &["password_script", "passwd_script"];

/// A function that returns the protocol of a device if the device speaks that protocol.
type DetectProtocol = fn(&DeviceSpec) -> Option<BoxedProtocol>;

/// The protocols that need more than the defaults of [`DeviceProtocol`].
const PROTOCOLS: &[DetectProtocol] = &[
    console::detect,
    http::detect,
    ipmi::detect,
    redfish::detect,
    snmp::detect,
    virt::detect,
    storage::detect,
    command::detect,
];

/// The protocols whose services commonly take accounts of a directory.
pub(crate) const DOMAIN_PROTOCOLS: [&str; 3] = ["http", "https", "redfish"];

/// Returns whether the suites themselves give the secret of the login in this option, so that nobody else may set it.
#[must_use]
pub fn is_login_option(name: &str) -> bool {
    SECRETS.iter().any(|names| names.contains(&name))
}

/// The secrets of a login, each with the options that take it or a script for it.
pub(crate) const SECRETS: [&[&str]; 3] = [
    &["password", "passwd", "password_script", "passwd_script"],
    &["community"],
    &["snmp_priv_passwd", "snmp_priv_passwd_script"],
];

/// The protocol of a device, as the suites see it.
pub(crate) type BoxedProtocol = Box<dyn DeviceProtocol>;

/// Returns the protocol of a device's first endpoint. For a console, it covers all endpoints.
pub(crate) fn for_device(spec: &DeviceSpec) -> BoxedProtocol {
    PROTOCOLS
        .iter()
        .find_map(|detect| detect(spec))
        .unwrap_or_else(|| Box::new(PlainProtocol(configured_options(spec))))
}

/// Returns the logins that must fail, each with its options. In a sandbox, the user or the password may reach the agent by any
/// option, variable or file, or not at all.
pub(crate) fn wrong_logins(spec: &DeviceSpec, metadata: &AgentMetadata) -> Vec<(LoginKind, AgentOptions)> {
    let mut logins = for_device(spec).wrong_logins(metadata);
    logins.retain(|(login, _)| is_checked(spec, *login));
    // The other protocols have options of their own for a login, such as a community.
    let takes_usual_options = spec
        .faces
        .first()
        .is_some_and(|face| face.carrier().is_some() || DOMAIN_PROTOCOLS.contains(&face.protocol()));
    if spec.sandbox.is_none() && !takes_usual_options {
        return logins;
    }

    let options = keep_listed(metadata, spec.options.clone());
    let is_given = |names, placeholder| {
        metadata.find_parameter(names).is_some()
            || spec.sandbox.as_ref().is_some_and(|sandbox| sandbox.uses(placeholder))
            || options.values().any(|value| value.contains(placeholder))
    };
    logins.retain(|(login, _)| match login {
        LoginKind::WrongPassword => {
            for_device(spec).key_file().is_some() || is_given(PASSWORD, SandboxSpec::PASSWORD)
        }
        LoginKind::UnknownUser => is_given(USER, SandboxSpec::USER),
        LoginKind::Right | LoginKind::LowPrivilege | LoginKind::NoRights => true,
    });
    logins
}

/// Returns whether the description of a device can tell this login from the right one.
pub(crate) fn is_checked(spec: &DeviceSpec, login: LoginKind) -> bool {
    let unchecked = &spec.provenance.unchecked_login;
    match login {
        LoginKind::WrongPassword => !unchecked.contains(&LoginPart::Password),
        LoginKind::UnknownUser => !unchecked.contains(&LoginPart::User),
        // A draft that lets anybody in cannot know what a privilege allows, for example in a bridged request.
        LoginKind::LowPrivilege => unchecked.is_empty(),
        LoginKind::Right | LoginKind::NoRights => true,
    }
}

/// Returns whether a device talks over byte streams rather than datagrams.
pub(crate) fn is_stream(spec: &DeviceSpec) -> bool {
    spec.faces.first().is_some_and(|face| face.transport().is_stream())
}

/// The way in which requests reach a device.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum RequestFlow {
    /// Each is a datagram.
    Datagrams,
    /// The last request may be lost when the connection closes.
    Stream,
    /// Agents send several at once, so their order means nothing.
    Parallel,
    /// As `Stream`, to a draft that may take any id in a request, because the agent draws a new one each time.
    WithRandomIds,
}

/// Returns the way in which requests reach a device.
pub(crate) fn request_flow(spec: &DeviceSpec) -> RequestFlow {
    match (for_device(spec).is_asked_in_parallel(), is_stream(spec)) {
        (true, _) => RequestFlow::Parallel,
        (false, true) if !spec.provenance.left_out.is_empty() => RequestFlow::WithRandomIds,
        (false, true) => RequestFlow::Stream,
        (false, false) => RequestFlow::Datagrams,
    }
}

/// A protocol without special knowledge, with the options that the device needs.
#[derive(Clone, Debug)]
struct PlainProtocol(AgentOptions);

impl DeviceProtocol for PlainProtocol {
    fn connection_options(&self, metadata: &AgentMetadata) -> Vec<AgentOptions> {
        vec![keep_listed(metadata, self.0.clone())]
    }

    fn exchange_counts(&self, _: &DeviceSpec, _by_name: bool) -> ExchangeCounts {
        // A greeting and a login may come before the query.
        ExchangeCounts { ask: 3, list: 3, ..ExchangeCounts::default() }
    }
}

/// Returns the options that an operator gives any agent for this device.
fn configured_options(spec: &DeviceSpec) -> AgentOptions {
    let mut options = spec.options.clone();
    if spec.faces.first().is_some_and(|face| face.transport() == FaceTransport::Tls) {
        // The certificate of a device in a lab is not signed by a trusted authority.
        options.insert("ssl_insecure".to_owned(), "1".to_owned());
    }
    options
}

/// Returns the options that open the recorded kind of session, if the device is a draft that replays its recordings.
fn options_of_replay(spec: &DeviceSpec, read: fn(&Map) -> Vec<(String, String)>) -> AgentOptions {
    let replay = spec.endpoint::<ReplayFace>().filter(|(_, face)| face.follows_plug());
    replay.and_then(|(_, face)| face.first_session().map(read)).into_iter().flatten().collect()
}

/// The knowledge that differs between protocols. The defaults suit a device that asks for a user and a
/// password.
pub(crate) trait DeviceProtocol: Debug + Send + Sync {
    /// Returns a set of options for each fundamentally different way in which this agent can open a session,
    /// such as telnet and SSH. The usual way comes first.
    fn connection_options(&self, _: &AgentMetadata) -> Vec<AgentOptions> {
        vec![AgentOptions::new()]
    }

    /// Returns whether an agent also works with devices that do not list it. They are no impostors for it.
    fn knows_unlisted_devices(&self, _agent: &str) -> bool {
        false
    }

    /// Returns the [`connection_options`](Self::connection_options), with the settings of the agent's recorded call.
    fn ways(&self, metadata: &AgentMetadata) -> Vec<AgentOptions> {
        let mut ways = self.connection_options(metadata);
        if let Some(call) = &metadata.call {
            call.fit_ways(&mut ways);
        }
        ways
    }

    /// Returns the options that an operator must give this agent to reach the device at all.
    fn options(&self, metadata: &AgentMetadata) -> AgentOptions {
        keep_listed(metadata, self.ways(metadata).into_iter().next().unwrap_or_default())
    }

    /// Returns the index of the endpoint that an agent with these options connects to.
    fn face(&self, _: &DeviceSpec, _: &AgentOptions) -> usize {
        0
    }

    /// Returns the host under which an in-memory endpoint at `address` is routed, and the value that built-in
    /// agents are given for it.
    fn host(&self, _: Option<&dyn FaceSpec>, address: &str) -> (String, String) {
        (address.to_owned(), address.to_owned())
    }

    /// Returns the names of the usual options that only save time, and that an operator may not know of.
    fn shortcuts(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns other ways to request the same thing, each as one change of the options. Only those that the
    /// agent supports are included.
    fn variants(&self, _: &AgentMetadata) -> Vec<OptionVariant> {
        Vec::new()
    }

    /// Returns the options that the suites always set. Two names of one program may differ in their defaults
    /// and still count as the same.
    fn explicit_options(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns the logins that must fail and that this agent supports, each with its options.
    fn wrong_logins(&self, metadata: &AgentMetadata) -> Vec<(LoginKind, AgentOptions)> {
        let logins = [LoginKind::WrongPassword, LoginKind::UnknownUser];
        logins.map(|login| (login, self.options(metadata))).into()
    }

    /// Returns the options with which the agent of a case logs in. `script` is a program that prints the
    /// password.
    fn credentials(&self, case: &Case, account: &Account, script: &str) -> LoginOptions {
        usual_credentials(case, account, script)
    }

    /// Returns the name of a file in the agent's folder that must hold the password, if the credentials refer to one.
    fn key_file(&self) -> Option<&'static str> {
        None
    }

    /// Returns the option that leads an agent without plugs to the controller of this plug, or `None` if the
    /// device has only one controller.
    fn controller_option(&self, _plug: &str) -> Option<(&'static [&'static str], String)> {
        None
    }

    /// Returns the options that an operator may add, so that the agent does not have to find this plug by itself.
    fn precautions(&self, _plug: &str) -> AgentOptions {
        AgentOptions::new()
    }

    /// Returns whether an agent must be given the plug even if it has `port_as_ip`, as `fence_powerman` must.
    fn needs_plug(&self) -> bool {
        false
    }

    /// Returns whether the [`credentials`](Self::credentials) identify this plug. Its own option then has the name of the node, as in
    /// a cluster, so an agent that overlooks the other option fails.
    fn credentials_name_plug(&self, _plug: &str) -> bool {
        false
    }

    /// Returns the environment variables that the agent of a case passes on to its programs.
    fn variables(&self, _: &Case) -> BTreeMap<String, String> {
        BTreeMap::new()
    }

    /// Returns whether `on` gives a node its disks back, which may succeed for only some of them.
    fn unfences(&self) -> bool {
        false
    }

    /// Returns whether an agent can tell a plug that does not exist from one that is off. If not, no case asks for such a plug.
    fn shows_which_plugs_exist(&self) -> bool {
        true
    }

    /// Returns whether a plug may switch after its order was answered, so that options can make an agent wait for it.
    fn may_switch_late(&self) -> bool {
        true
    }

    /// Returns whether agents send several requests at once.
    fn is_asked_in_parallel(&self) -> bool {
        false
    }

    /// Returns whether one call of an agent may address this plug and others. It may not if each plug has its
    /// own controller.
    fn takes_several(&self, metadata: &AgentMetadata, plug: &str) -> bool {
        metadata.parameters.contains_key("plug_separator") && self.controller_option(plug).is_none()
    }

    /// Returns the options that reproduce a recorded session, given the details of its opening event.
    fn recorded_options(&self, _: &Map) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Returns whether a transcript has answers to the requests of a built-in agent.
    fn replays_to_builtin(&self, _: &Transcript) -> bool {
        false
    }

    /// Returns whether a device that does not have this plug says that it is missing.
    fn reports_as_missing(&self, _plug: &str) -> bool {
        true
    }

    /// Returns whether a login can succeed although each of its requests arrives twice.
    fn login_survives_repetition(&self) -> bool {
        true
    }

    /// Returns whether the device drops all traffic for a while after a plug comes on. Its log does not show those requests.
    fn is_silent_after_power_on(&self) -> bool {
        false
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
    fn redacted_parts(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns the number of exchanges that actions need on this device. It can be larger if the plugs are
    /// called by their display names.
    fn exchange_counts(&self, _: &DeviceSpec, _by_name: bool) -> ExchangeCounts {
        ExchangeCounts::default()
    }
}

/// Keeps only the options that the agent lists.
fn keep_listed(metadata: &AgentMetadata, mut options: AgentOptions) -> AgentOptions {
    options.retain(|key, _| metadata.parameters.contains_key(key));
    options
}

/// Keeps only the variants whose options the agent lists.
fn keep_supported(metadata: &AgentMetadata, mut variants: Vec<OptionVariant>) -> Vec<OptionVariant> {
    variants.retain(|change| {
        change.iter().all(|(key, value)| value.is_none() || metadata.parameters.contains_key(*key))
    });
    variants
}

/// Returns the options for a user and a password.
fn usual_credentials(case: &Case, account: &Account, script: &str) -> LoginOptions {
    let given = account.for_login(case.login);
    vec![(USER, given.user), password(case, given.password, script)]
}

/// Returns the option for the password. As an argument it is the script instead, because every user can read
/// arguments.
fn password(case: &Case, password: String, script: &str) -> (&'static [&'static str], String) {
    if case.uses_password_script() { (PASSWORD_SCRIPT, script.to_owned()) } else { (PASSWORD, password) }
}

pub(crate) use command::options_of_tools;
#[cfg(test)]
pub(crate) use ipmi::any as any_bmc;
