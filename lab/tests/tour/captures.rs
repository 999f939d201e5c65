//! `import` and `export` of packet captures.

use fencelab_peers::captures;

use crate::process::{fencelab, succeed};

#[test]
fn without_the_password_nothing_is_lost_and_nothing_is_read() {
    let capture = captures::own("ipmi/ipmisim-ipmitool-C3-poweroff.pcap");
    let text = succeed(fencelab().args(["import", "--from", "pcap"]).arg(capture));
    assert!(text.contains(r#""why""#), "{text}");
    assert!(!text.contains(r#""netfn":0,"cmd":2"#), "{text}");
}
