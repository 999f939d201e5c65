//! Converts the refusal of an SNMP login to a failure.

use fencelab_wire::snmp::manager::AgentRefusal;

use crate::failure::{AgentFailure, FailedStep, FailureCode};

/// Returns the failure for a refused login. It is permanent, because the device has already refused twice.
pub(crate) fn refusal(refused: &AgentRefusal) -> AgentFailure {
    let code = match refused {
        AgentRefusal::UnknownUser | AgentRefusal::WrongDigest | AgentRefusal::Decryption => {
            Some(FailureCode::Login)
        }
        AgentRefusal::UnsupportedLevel => Some(FailureCode::Privilege),
        _ => None,
    };
    AgentFailure::permanent(FailedStep::Login, refused.to_string()).with_code(code)
}
