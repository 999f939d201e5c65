//! What the user has asked for.

use std::path::PathBuf;
use std::time::Duration;

use fencelab_devices::Power;
use fencelab_exec::sandbox::agents;
use fencelab_suites::AgentVariables;

/// The settings of a session. Most of them are the options of `fencelab new` with the same names.
pub struct RecordingOptions {
    /// The agent and its arguments.
    pub command: Vec<String>,
    pub variables: AgentVariables,
    pub device: String,
    /// Whether `device` names the programs that the agent runs, and not an address.
    pub records_programs: bool,
    pub has_host_network: bool,
    /// The spare plugs.
    pub plugs: Vec<String>,
    pub missing_plug: Option<String>,
    pub state: Option<Power>,
    pub wrong_login: bool,
    pub settle: Duration,
    pub output: Option<PathBuf>,
    pub forget: bool,
    pub force: bool,
}

impl RecordingOptions {
    /// Returns a further line for the message about a call that has failed on the real device.
    pub fn network_advice(&self) -> String {
        let is_isolated = agents::is_isolated() && !self.records_programs;
        if is_isolated { format!("\nNote that {}.", agents::ADVICE) } else { String::new() }
    }
}
