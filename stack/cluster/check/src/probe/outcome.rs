//! What a probe can find out about one plug.

use super::experiments::OptionChange;
use super::{ContactError, DeviceCode, DeviceFailure, FailedStage};
use crate::log::CauseKind;

/// One line of `list`, or one system of a Redfish service: the plug, and often its label.
pub(super) type ListedPlug = Vec<String>;

pub(super) type PlugResult = Result<PlugState, ProbeFailure>;

/// What a device that works says of a plug. The lists have the plugs that it has, if it can list them.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum PlugState {
    On {
        /// The path of the Redfish system, after all redirects.
        system: Option<String>,
    },
    Off {
        listed: Vec<ListedPlug>,
        /// What the built-in agent has found, if that is not "off".
        objection: Option<String>,
    },
    Unknown {
        plug: String,
        listed: Vec<ListedPlug>,
    },
}

/// The reason why a device has given no state, or none that can be trusted.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum ProbeFailure {
    /// Its agent was not run, for this reason.
    NotAsked(String),
    /// Pacemaker refuses the stored secret of this option, for this reason.
    Secret {
        option: String,
        why: String,
    },
    /// The file of an option cannot be used.
    UnusableFile {
        option: String,
        path: String,
        defect: &'static str,
    },
    Unreachable {
        host: String,
        port: u16,
        error: ContactError,
    },
    /// The agent uses SSH or TLS, and something else listens on the port.
    OtherProtocol {
        expected: &'static str,
        port: u16,
    },
    /// The handshake of SSH or TLS fails, for this reason.
    Handshake {
        protocol: &'static str,
        why: String,
    },
    /// The agent refuses the certificate, and so does this machine, for this reason.
    Certificate(String),
    /// The `ssh` of this machine refuses the key of the device.
    HostKey,
    /// The `ssh` of this machine refuses its options with these words.
    SshOptions(String),
    /// The device answers SNMP, but not with the configured login.
    IgnoredLogin,
    /// The built-in agent has found the cause, or at least a status of HTTP.
    Device(DeviceFailure),
    /// The login works, and the list of the device is empty.
    NoPlugs,
    /// The Redfish service has these systems, and none is chosen.
    SeveralSystems(Vec<ListedPlug>),
    /// The agent has reported a state, but it is not known of which Redfish system, for this reason.
    UnconfirmedSystem(String),
    /// The monitor has worked in `seconds`, or has not ended in them. Pacemaker allows only `limit`.
    SlowMonitor {
        seconds: u64,
        has_ended: bool,
        limit: u32,
    },
    /// The call works with this change.
    WorksWith(OptionChange),
    /// Nothing has shown the cause, apart from the words of the agent.
    Said(Box<UnexplainedCall>),
}

/// A failed call of the installed agent, and what is known beside it.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(super) struct UnexplainedCall {
    pub(super) action: &'static str,
    /// The words of the agent. They are empty if it did not end.
    pub(super) words: String,
    /// The causes that these words can mean, without those that the probe has ruled out.
    pub(super) causes: Vec<CauseKind>,
    /// Whether something is known to answer at the address.
    pub(super) is_reachable: bool,
    /// Whether the agent's `list` has printed nothing.
    pub(super) has_empty_list: bool,
    /// The result of the built-in agent, if it was asked: whether the plug is on, or its words.
    pub(super) built_in: Option<Result<bool, String>>,
    /// The reason why further calls were left out.
    pub(super) obstacle: Option<String>,
}

impl ProbeFailure {
    /// Returns the name of its cause in reports, if exactly one is known.
    pub(super) fn cause(&self) -> Option<&'static str> {
        let kind = match self {
            Self::NotAsked(_) | Self::UnconfirmedSystem(_) => return None,
            Self::Secret { .. } | Self::UnusableFile { .. } => return Some("file-unusable"),
            Self::HostKey => return Some("host-key-refused"),
            Self::Device(DeviceFailure { code: Some(DeviceCode::Prompt), .. }) => {
                return Some("prompt-unknown");
            }
            Self::Device(failure) => cause_of(failure)?,
            Self::IgnoredLogin => CauseKind::LoginRefused,
            Self::Unreachable { .. } => CauseKind::DeviceUnreachable,
            Self::Certificate(_) => CauseKind::CertificateRefused,
            Self::OtherProtocol { expected: "SSH", .. } => CauseKind::WrongProtocol,
            Self::OtherProtocol { .. } | Self::Handshake { .. } => CauseKind::HandshakeFailed,
            Self::NoPlugs | Self::SeveralSystems(_) => CauseKind::PlugUnknown,
            Self::SlowMonitor { .. } => CauseKind::AgentTimeout,
            Self::SshOptions(_) | Self::WorksWith(_) => CauseKind::BadOption,
            Self::Said(call) => *call.causes.first().filter(|_| call.causes.len() == 1)?,
        };
        Some(kind.name())
    }
}

/// Returns the cause that the stage and the code of a failure show.
pub(super) fn cause_of(failure: &DeviceFailure) -> Option<CauseKind> {
    let Some(code) = failure.code else {
        return (failure.stage == FailedStage::Options).then_some(CauseKind::BadOption);
    };
    match code {
        DeviceCode::Login | DeviceCode::HttpStatus(401) => Some(CauseKind::LoginRefused),
        DeviceCode::Privilege | DeviceCode::HttpStatus(403) => Some(CauseKind::NotPermitted),
        DeviceCode::Busy | DeviceCode::HttpStatus(429 | 500 | 502..=504) => Some(CauseKind::DeviceError),
        DeviceCode::Protocol => Some(CauseKind::WrongProtocol),
        DeviceCode::Silence => Some(CauseKind::NoAnswer),
        DeviceCode::NoSuchPlug => Some(CauseKind::PlugUnknown),
        DeviceCode::HttpStatus(_) | DeviceCode::Prompt => None,
    }
}
