//! Classifies the refusals of a BMC as transient or permanent.

use fencelab_wire::ipmi::{
    CompletionCode, NetFn, Response, client::Refused, command::completion::meaning,
    command::number::SEND_MESSAGE,
};

use crate::failure::{AgentFailure, FailedStep, FailureCode};

/// The transient status codes of RMCP+ (IPMI 2.0 table 13-15). The BMC has no room for a session, or none at
/// this privilege level, or has forgotten the session during the login.
const TRANSIENT_STATUS_CODES: &[u8] = &[0x01, 0x02, 0x08, 0x0b];

/// Completion codes of Activate Session that say "no slot free" (IPMI 2.0 §22.17).
const NO_SLOT: std::ops::RangeInclusive<u8> = 0x81..=0x83;

/// The completion code "BMC initialization in progress".
const BMC_INITIALIZING: CompletionCode = CompletionCode(0xd2);

/// Returns whether a completion code refuses a command only temporarily.
pub(crate) fn is_busy(completion: CompletionCode) -> bool {
    matches!(
        completion,
        CompletionCode::NODE_BUSY | CompletionCode::TIMEOUT | CompletionCode::OUT_OF_SPACE | BMC_INITIALIZING
    )
}

/// Converts a refused login to a failure.
pub(crate) fn refusal(refused: &Refused) -> AgentFailure {
    let is_transient = match refused {
        Refused::Status { status, .. } => TRANSIENT_STATUS_CODES.contains(status),
        Refused::Completion { step, completion, .. } => {
            is_busy(*completion)
                || (step.to_lowercase().contains("activate") && NO_SLOT.contains(&completion.0))
        }
        // A malformed message was damaged in transit, or comes from a BMC that is still starting.
        Refused::Malformed { .. } | Refused::OtherAlgorithms => true,
        _ => false,
    };
    let message = match refused {
        Refused::Version(_) | Refused::AuthType { offered: 0, .. } => {
            format!("{refused}; lanplus chooses between IPMI 1.5 (off) and 2.0 (on)")
        }
        _ => refused.to_string(),
    };
    let failure = if is_transient {
        AgentFailure::transient(FailedStep::Login, message)
    } else {
        AgentFailure::permanent(FailedStep::Login, message)
    };
    failure.with_code(code_of(refused))
}

/// Returns the meaning of a refusal (IPMI 2.0 table 13-15, and §22.16 to §22.18).
fn code_of(refused: &Refused) -> Option<FailureCode> {
    Some(match refused {
        Refused::Status { status, .. } => match status {
            0x01 | 0x0b => FailureCode::Busy,
            0x04..=0x07 | 0x10 | 0x11 => FailureCode::Protocol,
            0x09 | 0x0a => FailureCode::Privilege,
            0x0c | 0x0d | 0x0f => FailureCode::Login,
            _ => return None,
        },
        Refused::Completion { step, completion, .. } => match (*step, completion.0) {
            _ if is_busy(*completion) => FailureCode::Busy,
            _ if *completion == CompletionCode::INSUFFICIENT_PRIVILEGE => FailureCode::Privilege,
            ("get session challenge", 0x81 | 0x82) => FailureCode::Login,
            ("activate session", code) if NO_SLOT.contains(&code) => FailureCode::Busy,
            ("activate session", 0x86) | ("set session privilege level", 0x80 | 0x81) => {
                FailureCode::Privilege
            }
            _ => return None,
        },
        Refused::Authentication { .. } => FailureCode::Login,
        Refused::Privilege { .. } => FailureCode::Privilege,
        Refused::AuthType { .. } | Refused::Version(_) | Refused::CipherSuite(_) => FailureCode::Protocol,
        _ => return None,
    })
}

/// The transient completion codes of Send Message: lost arbitration and bus error (IPMI 2.0 §22.7).
const TRANSIENT_BUS_ERRORS: [CompletionCode; 2] = [CompletionCode(0x81), CompletionCode(0x82)];

/// Returns the failure if a BMC does not forward a request to the bridged controller. A BMC that is only busy
/// is asked again.
pub(crate) fn bridging_failure(target: Option<u8>, response: &Response) -> Option<AgentFailure> {
    let target = target?;
    let completion = response.completion;
    if (response.netfn, response.command) != (NetFn::APP.response(), SEND_MESSAGE) || is_busy(completion) {
        return None;
    }
    let meaning = meaning(NetFn::APP, SEND_MESSAGE, completion);
    let message = format!(
        "the bmc does not reach the controller at {target:#04x} (target): {:#04x}, {meaning}",
        completion.0
    );
    Some(if TRANSIENT_BUS_ERRORS.contains(&completion) {
        AgentFailure::transient(FailedStep::Command, message)
    } else {
        AgentFailure::permanent(FailedStep::Command, message)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_session_table_passes_and_a_wrong_password_stays() {
        let full = Refused::Status { step: "open session", status: 0x01 };
        assert!(refusal(&full).is_transient());
        let slot = Refused::Completion {
            step: "activate session",
            completion: CompletionCode(0x81),
            meaning: "no slot",
        };
        assert!(refusal(&slot).is_transient());
        let user = Refused::Completion {
            step: "get session challenge",
            completion: CompletionCode(0x81),
            meaning: "no such user",
        };
        assert!(!refusal(&user).is_transient());
        assert!(!refusal(&Refused::Authentication { step: "rakp 2" }).is_transient());
    }
}
