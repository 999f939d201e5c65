//! The faults of a console.

use crate::fault::FaultSupport;
use crate::interpreter::written::CONSOLE_ERRORS;

pub(super) const FAULTS: FaultSupport = FaultSupport {
    datagram_order: false,
    split_word: true,
    one_session: true,
    other_object: true,
    other_type: false,
    other_id: false,
    malformed: false,
    restructure: true,
    errors: &CONSOLE_ERRORS,
    errors_with_body: &CONSOLE_ERRORS,
    denial: Some("denied"),
    outages: &[],
};
