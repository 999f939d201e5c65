//! The faults of Redfish. Its error names are those of HTTP.

use crate::fault::FaultSupport;
use crate::protocol::http::faults::{HTTP_ERRORS, HTTP_OUTAGES};

pub(super) const FAULTS: FaultSupport = FaultSupport {
    datagram_order: false,
    split_word: false,
    one_session: false,
    other_object: true,
    other_type: false,
    other_id: false,
    malformed: false,
    restructure: true,
    errors: &HTTP_ERRORS,
    errors_with_body: &HTTP_ERRORS,
    denial: Some("http-403"),
    outages: &HTTP_OUTAGES,
};
