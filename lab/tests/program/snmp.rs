//! What `record --walk` refuses.

use crate::process::{all_output, fencelab, run};

#[test]
fn only_a_link_that_can_be_walked_is_walked() {
    let refused =
        run(fencelab().args(["record", "--link", "ipmi", "--device", "127.0.0.1:1", "--walk", "1.3.6.1"]));
    assert_eq!(refused.status.code(), Some(2), "{}", all_output(&refused));
    let nobody =
        run(fencelab().args(["record", "--link", "snmp", "--device", "127.0.0.1:1", "--walk", "1.3.6.1"]));
    assert_eq!(nobody.status.code(), Some(2), "{}", all_output(&nobody));
    assert!(all_output(&nobody).contains("FENCELAB_SNMP_COMMUNITY"), "{}", all_output(&nobody));
}
