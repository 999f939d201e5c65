//! Converts the refusal of an SNMP login to a failure.

use fencelab_wire::snmp::manager::Refused;

use crate::failure::{Failure, Step};

/// Returns the failure for a refused login. It is permanent, because the device has already refused twice.
pub(crate) fn refusal(refused: &Refused) -> Failure {
    Failure::lasting(Step::Login, refused.to_string())
}
