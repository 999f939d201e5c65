//! Sweeps over all devices of the corpus.

use crate::process::{fencelab, succeed, workspace};

#[test]
fn the_shipped_corpus_has_nothing_to_fix() {
    let corpus = workspace().join("transcripts/corpus");
    assert_eq!(succeed(fencelab().args(["lint", "--strict"]).arg(corpus)), "");
}

/// Outside a campaign, these are the devices that speak SNMP or IPMI.
#[test]
fn every_device_is_recorded_verified_made_again_contributed_and_switched() {
    crate::agreement::assert_tools_agree(|_| true);
}

#[test]
fn one_part_of_the_list_can_be_asked_for() {
    let parts = [("devices", "known from"), ("agents", "on this machine"), ("faults", "what goes wrong")];
    for (asked, _) in parts {
        let text = succeed(fencelab().args(["list", asked]).env_remove("COLUMNS"));
        for (part, title) in parts {
            assert_eq!(text.contains(title), part == asked, "list {asked}: {text}");
        }
    }
}
