//! The faults and the error names of HTTP.

use crate::fault::FaultSupport;

pub(super) const FAULTS: FaultSupport = FaultSupport {
    datagram_order: false,
    split_word: false,
    one_session: false,
    other_object: false,
    other_type: false,
    other_id: false,
    malformed: false,
    restructure: true,
    errors: &HTTP_ERRORS,
    errors_with_body: &HTTP_ERRORS,
    denial: Some("http-403"),
    outages: &HTTP_OUTAGES,
};

/// Status codes of HTTP that a service may answer any request with.
pub(crate) const HTTP_ERRORS: [&str; 13] = [
    "http-400", "http-401", "http-403", "http-404", "http-409", "http-412", "http-500", "http-501",
    "http-503", "http-302", "http-429", "http-502", "http-504",
];

/// The codes for a missing login, an internal error and an unavailable service.
pub(crate) const HTTP_OUTAGES: [&str; 3] = ["http-401", "http-500", "http-503"];
