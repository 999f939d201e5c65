//! Converts the refusal of an SNMP login to a failure.

use fencelab_wire::snmp::manager::AgentRefusal;

use crate::failure::{AgentFailure, FailedStep};

/// Returns the failure for a refused login. It is permanent, because the device has already refused twice.
pub(crate) fn refusal(refused: &AgentRefusal) -> AgentFailure {
    AgentFailure::permanent(FailedStep::Login, refused.to_string())
}
