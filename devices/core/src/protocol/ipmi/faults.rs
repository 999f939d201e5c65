//! The faults and the error names of IPMI.

use fencelab_wire::ipmi::CompletionCode;

use crate::fault::FaultSupport;

pub(super) const FAULTS: FaultSupport = FaultSupport {
    datagram_order: true,
    split_word: false,
    one_session: true,
    other_object: false,
    other_type: false,
    other_id: false,
    malformed: false,
    restructure: false,
    errors: &ERRORS,
    errors_with_body: &ERRORS,
    denial: Some("insufficient-privilege"),
    outages: &[],
};

/// Completion codes of IPMI that any command may be answered with (IPMI 2.0, table 5-2).
const ERRORS: [&str; CompletionCode::NAMED.len()] = {
    let mut names = [""; CompletionCode::NAMED.len()];
    let mut at = 0;
    while at < names.len() {
        names[at] = CompletionCode::NAMED[at].0;
        at += 1;
    }
    names
};
