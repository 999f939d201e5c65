//! The faults and the error names of SNMP.

use crate::fault::FaultSupport;

pub(super) const FAULTS: FaultSupport = FaultSupport {
    datagram_order: true,
    split_word: false,
    one_session: false,
    other_object: true,
    other_type: true,
    other_id: true,
    malformed: true,
    restructure: true,
    errors: &ERRORS,
    errors_with_body: STATUSES,
    denial: Some("authorization-error"),
    outages: &[],
};

/// SNMP's errors that a device may answer a request with (RFC 3416 §3; in v1 those of RFC 1157), then the exceptions, which
/// stand in place of a value.
const ERRORS: [&str; 16] = [
    "gen-err",
    "no-such-name",
    "too-big",
    "bad-value",
    "read-only",
    "no-access",
    "wrong-type",
    "wrong-value",
    "not-writable",
    "inconsistent-value",
    "resource-unavailable",
    "commit-failed",
    "authorization-error",
    "no-such-object",
    "no-such-instance",
    "end-of-mib-view",
];

/// Errors of the whole answer: beside an exception there is no room for a value.
const STATUSES: &[&str] = ERRORS.split_at(13).0;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::snmp::described::SnmpFailure;

    #[test]
    fn what_is_named_the_protocol_has() {
        assert!(ERRORS.iter().all(|name| SnmpFailure::by_name(name).is_some()));
        assert!(
            STATUSES.iter().all(|name| matches!(SnmpFailure::by_name(name), Some(SnmpFailure::Error(_))))
        );
        let exceptions = ERRORS.iter().skip(STATUSES.len());
        assert!(
            exceptions.clone().all(|name| !matches!(SnmpFailure::by_name(name), Some(SnmpFailure::Error(_))))
        );
    }
}
