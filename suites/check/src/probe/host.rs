//! What a probe needs of the machine on which it runs.

use std::io;
use std::net::IpAddr;
use std::path::Path;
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

    /// Runs an installed agent with the recorder as its HTTP proxy. Returns `None`, and runs nothing, if the recorder
    /// cannot reach the server.
    ///
    /// # Errors
    /// As for [`run_agent`](Self::run_agent).
    fn watch_agent(
        &self,
        request: &AgentRequest,
        server: &WebServer,
    ) -> Result<Option<WatchedAnswer>, String>;

    /// Reads the state once with the built-in agent of the same name, and the list of plugs if that is wanted. Returns
    /// `None` if there is no such agent.
    ///
    /// # Errors
    /// As for [`run_agent`](Self::run_agent).
    fn ask_device(&self, request: &AgentRequest, wants_list: bool) -> Result<Option<DeviceAnswer>, String>;

    /// Runs a program with its arguments, in the environment of an agent and without input.
    ///
    /// # Errors
    /// As for [`run_agent`](Self::run_agent).
    fn run_program(&self, words: &[String], limit: Duration) -> Result<AgentAnswer, String>;

    /// Returns the mode of a file, or `None` if there is no such file.
    fn file_mode(&self, path: &str) -> Option<u32>;

    /// Reads a file of `cibsecret`.
    ///
    /// # Errors
    /// It cannot be read.
    fn read_file(&self, path: &Path) -> io::Result<String>;

    /// Returns the lowest address of a host name, if it has any.
    fn resolve(&self, host: &str) -> Option<IpAddr>;

    /// Finds out whether something answers at an address. It sends no login.
    ///
    /// # Errors
    /// Nothing does, or the handshake of [`Transport::Tls`] fails.
    fn contact(&self, host: &str, port: u16, transport: Transport) -> Result<(), ContactError>;
}

/// One run of an agent. It holds secrets, so it cannot be printed.
pub struct AgentRequest {
    /// The name of the agent.
    pub agent: String,
    /// Its standard input.
    pub input: String,
    /// The time after which it is killed.
    pub limit: Duration,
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
    /// The time that it has taken.
    pub took: Duration,
}

/// The web server of a device.
#[derive(Clone, Debug)]
pub struct WebServer {
    /// Its name or address.
    pub host: String,
    /// Its port.
    pub port: u16,
    /// Whether it speaks HTTPS.
    pub uses_tls: bool,
}

/// The result of an agent that had the recorder as its proxy.
#[derive(Clone, Debug)]
pub struct WatchedAnswer {
    /// What the agent has printed and returned.
    pub answer: AgentAnswer,
    /// Its requests. There are none if the agent has ignored the proxy.
    pub exchanges: Vec<HttpExchange>,
    /// Whether the recorder has kept the agent from working, for example with its certificate.
    pub was_hindered: bool,
}

/// A request of an agent, and the status of the response.
#[derive(Clone, Debug, Default)]
pub struct HttpExchange {
    /// The method of the request.
    pub method: String,
    /// Its path and query.
    pub target: String,
    /// Its content.
    pub body: Vec<u8>,
    /// Whether it has the header `Authorization` or a cookie.
    pub has_credentials: bool,
    /// The status of the response, if there was one.
    pub status: Option<u16>,
}

/// What a device has answered to the built-in agent.
#[derive(Clone, Debug)]
pub struct DeviceAnswer {
    /// Whether the plug is on.
    pub is_on: Result<bool, DeviceFailure>,
    /// The path of the Redfish system that was read, after all redirects.
    pub system: Option<String>,
    /// The path of each system of a Redfish service, and often its name.
    pub systems: Option<Vec<Vec<String>>>,
    /// Each plug of the device, and often its label. The list is empty if the device shows no plugs to this account.
    pub plugs: Option<Vec<Vec<String>>>,
}

/// The reason why a device has given no state, as the built-in agent or the recorder has seen it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DeviceFailure {
    /// How far it has come.
    pub stage: FailedStage,
    /// The answer of the device, if it has a known meaning.
    pub code: Option<DeviceCode>,
    /// What it has observed. The secrets that it knows are masked.
    pub words: String,
}

/// The stages of a query.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum FailedStage {
    /// Reading the options.
    Options,
    /// Getting any answer.
    Reach,
    /// Logging in.
    Login,
    /// Asking for the state.
    Command,
    /// Understanding the answer.
    Parse,
}

/// The answers of a device that have a known meaning.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum DeviceCode {
    /// This status of HTTP.
    HttpStatus(u16),
    /// It refuses the user, the password or a key.
    Login,
    /// It refuses the level of privilege or of security.
    Privilege,
    /// It lacks the version or the algorithms of the protocol.
    Protocol,
    /// It is busy, or has no free session.
    Busy,
    /// It has not answered in time.
    Silence,
    /// It shows a prompt that the agent does not expect.
    Prompt,
    /// It has no such plug, or none that can be switched.
    NoSuchPlug,
    /// Its host reports that nothing listens on the port.
    PortClosed,
}

impl DeviceFailure {
    /// Returns whether the device may have counted it against the account.
    pub(super) fn is_refused_login(&self) -> bool {
        self.stage == FailedStage::Login
            && !matches!(self.code, Some(DeviceCode::Protocol | DeviceCode::Busy | DeviceCode::Prompt))
    }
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
    /// The question to an SNMPv3 agent for its engine.
    Snmp,
}

/// The reason why an address could not be used.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ContactError {
    /// The name of the host has no address.
    UnknownName,
    /// Nothing listens on the port.
    Refused,
    /// Something else answers in place of SSH or TLS.
    OtherProtocol,
    /// The handshake of TLS fails, for this reason.
    Handshake(String),
    /// There is no route, or no answer in the expected protocol.
    Silent,
    /// The certificate is not trusted, for this reason.
    Certificate(String),
}
