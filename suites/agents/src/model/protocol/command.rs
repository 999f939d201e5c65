//! How agents reach devices through programs. The executor gives them the stand-ins.

use fencelab_devices::protocol::command::recorded;
use fencelab_devices::{CommandFace, DeviceSpec, ReplayFace};
use fencelab_transcript::Transcript;

use super::{AgentOptions, BoxedProtocol, DeviceProtocol, LoginOptions, keep_listed};
use crate::model::account::Account;
use crate::model::case::{Case, LoginKind};
use crate::model::metadata::AgentMetadata;
use crate::model::time_limits::ExchangeCounts;

/// The beginning of the names of net-snmp's tools.
const SNMP_TOOLS: &str = "snmp";

/// The standard options that agents pass on to a tool: the beginning of its name, its flag, and the option.
const PASSED_OPTIONS: [(&str, &str, &str); 7] = [
    ("ipmitool", "-A", "auth"),
    ("ipmitool", "-C", "cipher"),
    ("ipmitool", "-L", "privlvl"),
    (SNMP_TOOLS, "-v", "snmp_version"),
    (SNMP_TOOLS, "-l", "snmp_sec_level"),
    (SNMP_TOOLS, "-a", "snmp_auth_prot"),
    (SNMP_TOOLS, "-x", "snmp_priv_prot"),
];

/// Returns the options of an agent that show in its first call of ipmitool or net-snmp. An imported log has no others.
pub(crate) fn options_of_tools(transcript: &Transcript) -> Vec<(String, String)> {
    let Some(call) = recorded::calls(transcript).into_iter().next().map(|it| it.call) else {
        return Vec::new();
    };
    let value_of = |flag: &str| call.arguments.iter().skip_while(|word| *word != flag).nth(1).cloned();

    let passed = PASSED_OPTIONS.iter().filter(|(tool, ..)| call.program.starts_with(tool));
    let mut options =
        Vec::from_iter(passed.filter_map(|(_, flag, name)| Some(((*name).to_owned(), value_of(flag)?))));
    if call.program == "ipmitool" && value_of("-I").is_some_and(|interface| interface == "lanplus") {
        options.push(("lanplus".to_owned(), "1".to_owned()));
    }
    options
}

/// The protocol of a device with programs.
#[derive(Debug)]
struct CommandProtocol {
    configured: AgentOptions,
    /// The logins that its programs refuse.
    refused: Vec<LoginKind>,
    /// Whether a login may be needed. Only the recording knows that of a replay.
    gives_login: bool,
    needs_plug: bool,
    /// Whether its programs are those of net-snmp, which take a community.
    runs_snmp_tools: bool,
}

/// Returns the protocol if agents reach the device through programs.
pub(super) fn detect(spec: &DeviceSpec) -> Option<BoxedProtocol> {
    let first = spec.faces.first().filter(|face| !face.programs().is_empty())?;
    let face = first.downcast_ref::<CommandFace>();
    let mut refused = Vec::new();
    if face.is_some_and(CommandFace::checks_password) {
        refused.push(LoginKind::WrongPassword);
    }
    if face.is_some_and(CommandFace::checks_user) {
        refused.push(LoginKind::UnknownUser);
    }
    let gives_login = face.is_some() || first.downcast_ref::<ReplayFace>().is_some();
    let needs_plug = face.is_none_or(CommandFace::names_plugs);
    let runs_snmp_tools = first.programs().iter().all(|program| program.name.starts_with(SNMP_TOOLS));
    Some(Box::new(CommandProtocol {
        configured: spec.options.clone(),
        refused,
        gives_login,
        needs_plug,
        runs_snmp_tools,
    }))
}

impl DeviceProtocol for CommandProtocol {
    fn connection_options(&self, metadata: &AgentMetadata) -> Vec<AgentOptions> {
        vec![keep_listed(metadata, self.configured.clone())]
    }

    fn wrong_logins(&self, metadata: &AgentMetadata) -> Vec<(LoginKind, AgentOptions)> {
        self.refused.iter().map(|login| (*login, self.options(metadata))).collect()
    }

    fn credentials(&self, case: &Case, account: &Account, script: &str) -> LoginOptions {
        if self.runs_snmp_tools {
            return super::snmp::credentials(None, case, account, script);
        }
        if self.gives_login { super::usual_credentials(case, account, script) } else { Vec::new() }
    }

    fn needs_plug(&self) -> bool {
        self.needs_plug
    }

    fn exchange_counts(&self, _: &DeviceSpec, _by_name: bool) -> ExchangeCounts {
        // A check of the program's version and a list may come before the query.
        ExchangeCounts { ask: 3, list: 3, by_power_timeout: true }
    }
}
