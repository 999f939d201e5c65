//! The records of the safety table decide what the check says about ClusterLabs' agents.

use fencelab_check::{CheckFinding, CheckReport, FindingKind, Severity};

use crate::common::{edit_example, run_check};

fn with_option(agent: &str, name: &str, value: &str) -> String {
    format!("bmc2 type={agent} | bmc2-options + <nvpair id='x' name='{name}' value='{value}'/>")
}

fn find(report: &CheckReport, kind: FindingKind) -> Option<&CheckFinding> {
    report.findings.iter().find(|finding| finding.kind == kind && finding.devices == ["bmc2"])
}

#[test]
fn a_setting_that_triggers_a_bug_is_an_error_with_its_workaround() {
    let report = run_check(edit_example(&with_option("fence_hpblade", "missing_as_off", "false")), None);

    let finding = find(&report, FindingKind::LyingOption).unwrap();
    assert_eq!(finding.severity, Severity::Error);
    assert_eq!(finding.fix.pcs, ["pcs stonith update bmc2 missing_as_off="]);
}

#[test]
fn a_flag_that_the_agent_sets_by_default_gets_no_advice_to_remove_it() {
    let report = run_check(edit_example(&with_option("fence_zvmip", "missing_as_off", "0")), None);

    assert!(find(&report, FindingKind::LyingOption).unwrap().fix.pcs.is_empty(), "{report}");
}

#[test]
fn a_bug_of_reboot_does_not_count_for_a_device_that_only_switches_off() {
    let cycle = with_option("fence_ipmilan", "method", "cycle");
    let only_off = format!("{cycle} | bmc2-options + <nvpair id='y' name='pcmk_reboot_action' value='off'/>");

    assert!(find(&run_check(edit_example(&cycle), None), FindingKind::LyingOption).is_some());
    assert!(find(&run_check(edit_example(&only_off), None), FindingKind::LyingOption).is_none());
}

#[test]
fn the_bugs_that_every_user_has_are_one_note() {
    let report = run_check(edit_example("bmc2 type=fence_sbd"), None);

    let note = find(&report, FindingKind::LyingAgent).unwrap();
    assert!(note.reason.ends_with("more such bugs (docs/safety.md)."), "{}", note.reason);
    // method=onoff avoids one of them, and causes another.
    assert!(!report.to_string().contains("method=onoff"), "{report}");
}
