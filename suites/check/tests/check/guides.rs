//! Configurations after the vendors' guides, which are in `tests/guides`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use fencelab_check::{CheckVerdict, NodeFenceability};
use fencelab_cib::Element;

use crate::common::{kinds, run_check};
use crate::pcs;

/// Each guide, with a mistake as commands of pcs, and the kinds of all findings that it causes.
pub(crate) const GUIDES: &[(&str, &str, &str)] = &[
    ("aws-rhel", "stonith update aws pcmk_host_map=ash:i-0a1;elm:i-0a1", "shared-plug"),
    ("aws-sles", "stonith update aws port=ash", "shared-plug unknown-targets"),
    (
        "azure-rhel",
        "stonith update azure pcmk_host_map=vm-ash:ash;vm-elm:elm",
        "unfenceable-node unknown-node broken-level",
    ),
    ("azure-sles", "stonith update azure pcmk_delay_max=", "fence-race"),
    ("google-rhel", "stonith update gce-elm port=ash", "shared-plug victim-only unknown-targets"),
    ("google-sles", "constraint location gce-ash avoids elm", "unfenceable-node unusable-device"),
    ("google-three", "stonith update gce-ash port=elm | stonith update gce-elm port=ash", "shared-plug"),
    ("redhat-ipmi", "stonith update bmc-elm method=cycle", "lying-option"),
    ("redhat-multipath", "stonith update disk pcmk_host_map=ash:1;elm:2;oak:2", "shared-plug"),
    ("redhat-pdu", "stonith update pdu pcmk_host_map=ash:1;elm:2", "unfenceable-node unknown-node"),
    ("redhat-scsi", "cluster node add yew", "unfenceable-node"),
    ("redhat-two-feeds", "stonith level delete 2 target oak | stonith level add 2 oak pdu-a", "split-feeds"),
    ("redhat-vmware-kdump", "stonith level delete 2 target elm", "unfenceable-node"),
    ("suse-fence-sbd", "stonith disable sbd", "unfenceable-node unusable-device"),
    ("suse-ipmi", "stonith update bmc-oak ipaddr=192.0.2.12", "shared-plug"),
    ("suse-kdump", "stonith update dump-elm timeout=120", "short-timeout"),
    ("suse-rsa", "stonith update rsa-elm nodename=elm.example.org", "unfenceable-node unknown-node"),
    ("suse-sbd", "property set stonith-enabled=false", "fencing-disabled"),
    ("suse-vcenter", "stonith update vcenter HOSTLIST=ash=vm-ash;elm=vm-ash", "shared-plug"),
];

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/guides")
}

/// Returns a guide after commands of pcs, which `|` separates.
pub(crate) fn edit_guide(name: &str, commands: &str) -> Element {
    let text = std::fs::read_to_string(folder().join(name).with_extension("xml")).unwrap();
    let mut cib = Element::parse_document(&text).unwrap();
    for command in commands.split(" | ").filter(|it| !it.is_empty()) {
        pcs::apply(&mut cib, &pcs::words(&format!("pcs {command}")));
    }
    cib
}

#[test]
fn each_guide_passes_and_has_no_note_twice() {
    assert_eq!(folder().read_dir().unwrap().count(), GUIDES.len());
    for (name, ..) in GUIDES {
        let report = run_check(edit_guide(name, ""), None);
        assert_eq!(report.verdict, CheckVerdict::Passed, "{name}\n{report}");
        assert!(report.nodes.iter().all(|node| node.fenceable == NodeFenceability::Yes), "{name}\n{report}");
        let notes: BTreeSet<_> = report.findings.iter().map(|finding| finding.kind).collect();
        assert_eq!(notes.len(), report.findings.len(), "{name}\n{report}");
    }
}

#[test]
fn the_mistake_in_each_guide_is_found() {
    let wrong = GUIDES.iter().filter_map(|(name, mistake, expected)| {
        let report = run_check(edit_guide(name, mistake), None);
        (kinds(&report) != *expected).then(|| format!("{name}: {mistake}\nexpected: {expected}\n{report}"))
    });
    let wrong = Vec::from_iter(wrong);
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
