//! What a probe needs of the machine on which it runs.

use std::time::Duration;

/// The machine that contacts the devices.
pub trait ProbeHost {
    /// Returns its name.
    fn name(&self) -> String;

    /// Tells the user what will be contacted. It is called before anything is.
    fn announce(&self, text: &str);

    /// Runs an installed agent, and waits until it has ended.
    ///
    /// # Errors
    /// It was not run to its end for this reason, such as an interruption or the time limit of the whole probe.
    fn run_agent(&self, request: &AgentRequest) -> Result<AgentAnswer, String>;

    /// Returns the mode of a file, or `None` if there is no such file.
    fn file_mode(&self, path: &str) -> Option<u32>;

    /// Returns an option of a device that `cibsecret` has stored.
    fn stored_secret(&self, device: &str, option: &str) -> Option<String>;

    /// Finds out whether something answers at an address. It sends no login.
    ///
    /// # Errors
    /// Nothing does, or the certificate of [`Transport::Tls`] is not trusted.
    fn contact(&self, host: &str, port: u16, transport: Transport) -> Result<(), ContactError>;
}

/// One run of an agent. It holds secrets, so it cannot be printed.
pub struct AgentRequest {
    /// The id of the device.
    pub device: String,
    /// The name of the agent.
    pub agent: String,
    /// Its standard input.
    pub input: String,
    /// The time after which it is killed.
    pub limit: Duration,
    /// Whether it is verbose. It then keeps its own timeouts, and must not reach the system's log with its passwords.
    pub is_verbose: bool,
}

/// The result of an agent.
#[derive(Clone, Debug, Default)]
pub struct AgentAnswer {
    /// Its exit code, or `None` if it was killed.
    pub code: Option<i32>,
    /// Its standard output.
    pub output: String,
    /// Its standard error.
    pub errors: String,
}

/// The way in which an address is tried.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Transport {
    /// A connection.
    Tcp,
    /// A connection and a handshake, with the certificates that the machine trusts.
    Tls,
    /// A connection on which the device greets as a server of SSH.
    Ssh,
    /// The question to a BMC which logins it offers.
    Ipmi,
    /// The question to an SNMPv3 agent for its engine.
    Snmp,
}

/// The reason why an address could not be used.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ContactError {
    /// The name of the host has no address.
    UnknownName,
    /// Nothing listens on the port, or something else greets in place of SSH.
    Refused,
    /// There is no route, or no answer in the expected protocol.
    Silent,
    /// The certificate is not trusted, for this reason.
    Certificate(String),
}
