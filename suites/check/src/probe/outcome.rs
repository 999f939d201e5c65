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
    /// The built-in agent or the recorder has seen what the device does.
    Device(DeviceFailure),
    /// The installed agent reports a state, and the built-in agent reads the other state or none.
    Disagreement {
        installed_says_on: bool,
        built_in: Option<DeviceFailure>,
    },
    /// The device answers, but shows no plugs to this agent and account.
    NoPlugs {
        /// Whether the installed agent reports "off" all the same.
        says_off: bool,
    },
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
    /// The device answers with this change. A second round with both agents shows whether it then works.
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
    /// Whether the built-in agent has read the state of this plug.
    pub(super) works_with_built_in: bool,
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
            Self::Device(failure) => cause_of(failure),
            Self::Disagreement { built_in, .. } => {
                built_in.as_ref().map_or(CauseKind::StatusUnreadable, cause_of)
            }
            Self::IgnoredLogin => CauseKind::LoginRefused,
            Self::Unreachable { .. } => CauseKind::DeviceUnreachable,
            Self::Certificate(_) => CauseKind::CertificateRefused,
            Self::OtherProtocol { expected: "SSH", .. } => CauseKind::WrongProtocol,
            Self::OtherProtocol { .. } | Self::Handshake { .. } => CauseKind::HandshakeFailed,
            Self::NoPlugs { .. } | Self::SeveralSystems(_) => CauseKind::PlugUnknown,
            Self::SlowMonitor { .. } => CauseKind::AgentTimeout,
            Self::SshOptions(_) | Self::WorksWith(_) => CauseKind::BadOption,
            Self::Said(call) => *call.causes.first().filter(|_| call.causes.len() == 1)?,
        };
        Some(kind.name())
    }
}

/// Returns the cause that the stage and the code of a failure show.
pub(super) fn cause_of(failure: &DeviceFailure) -> CauseKind {
    match (failure.code, failure.stage) {
        (Some(DeviceCode::HttpStatus(status)), _) => {
            cause_of_status(status).unwrap_or(CauseKind::DeviceError)
        }
        (Some(DeviceCode::Login), _) => CauseKind::LoginRefused,
        (Some(DeviceCode::Privilege), _) => CauseKind::NotPermitted,
        (Some(DeviceCode::Protocol), _) => CauseKind::WrongProtocol,
        (Some(DeviceCode::Silence), _) => CauseKind::NoAnswer,
        (Some(DeviceCode::NoSuchPlug), _) => CauseKind::PlugUnknown,
        (Some(DeviceCode::Busy), _) | (None, FailedStage::Command) => CauseKind::DeviceError,
        (Some(DeviceCode::PortClosed), _) => CauseKind::DeviceUnreachable,
        (Some(DeviceCode::Prompt), _) | (None, FailedStage::Reach | FailedStage::Login) => {
            CauseKind::NoSession
        }
        (None, FailedStage::Options) => CauseKind::BadOption,
        (None, FailedStage::Parse) => CauseKind::StatusUnreadable,
    }
}

/// Returns the cause for an HTTP status that means the same on all devices.
pub(super) fn cause_of_status(status: u16) -> Option<CauseKind> {
    match status {
        401 => Some(CauseKind::LoginRefused),
        403 => Some(CauseKind::NotPermitted),
        429 | 500 | 502..=504 => Some(CauseKind::DeviceError),
        _ => None,
    }
}
