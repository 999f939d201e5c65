//! Commands that would harm a running cluster stay out of the plan.

use fencelab_check::{CheckInput, PlanEffect, check, known_agent};

use crate::common::{edit_example, run_check};
use crate::plan::{PAIR, PDU, check_text};

const STARTUP: &str = "cib-bootstrap-options + <nvpair id='s' name='startup-fencing' value='false'/>";

#[test]
fn the_device_of_another_machine_is_not_simply_renamed() {
    let bmc = "fence_ipmilan ip=192.0.2.7 lanplus=1 username=u password=p";
    for (device, name, expected) in [
        (bmc, "retired", "pcmk_host_list=<NODE1 for=old> ip=<ADDRESS1 for=old>"),
        (bmc, "birc", "pcmk_host_list=<NODE1 for=old> ip=<ADDRESS1 for=old>"),
        (bmc, "birch.example.org", "pcmk_host_list=birch"),
        (
            "fence_apc_snmp ip=192.0.2.7 community=c plug=4",
            "retired",
            "pcmk_host_list=<NODE1 for=old> plug=<PLUG1 for=old>",
        ),
    ] {
        let report = check_text(&format!(
            "{PAIR}{PDU} pcmk_host_map=alder:1 pcmk_delay_base=15s\npcs stonith create old {device} pcmk_host_list={name}\n"
        ));

        assert_eq!(report.plan.commands.pcs, [format!("pcs stonith update old {expected}")], "{report}");
    }
}

#[test]
fn without_the_scheduler_no_command_can_fence_or_stop_anything() {
    let ignore = format!(
        "{} | cib-bootstrap-options + <nvpair id='q' name='no-quorum-policy' value='ignore'/>",
        crate::THIRD_NODE
    );
    let unfences =
        "bmc2 + <meta_attributes id='m'><nvpair id='u' name='provides' value='unfencing'/></meta_attributes>";
    let misspelled = "bmc2-options + <nvpair id='o' name='pcmk_rebot_timeout' value='90'/>";
    for (edits, is_withheld) in [
        ("stonith-enabled value=false", true),
        (STARTUP, true),
        (&ignore, true),
        (&format!("{misspelled} | {unfences}"), true),
        (misspelled, false),
    ] {
        let input = CheckInput { cib: Some(edit_example(edits)), ..CheckInput::default() };

        let report = check(input, &known_agent, &jiff::ZonedDateTime::default()).unwrap();

        assert_eq!(report.plan.commands.pcs.is_empty(), is_withheld, "{report}");
        assert_eq!(matches!(report.plan.effect, PlanEffect::Unknown { .. }), !is_withheld, "{report}");
        assert_eq!(
            report.plan.decisions.concat().contains("scheduler was not asked"),
            is_withheld,
            "{report}"
        );
    }
}

#[test]
fn fencing_is_not_enabled_after_a_command_that_may_be_refused() {
    let report = run_check(edit_example("stonith-enabled value=false | pdu-a-hosts value=n1:1;n2:1"), None);

    assert!(!report.plan.placeholders.is_empty(), "{report}");
    assert!(!report.to_string().contains("stonith-enabled=true"), "{report}");
}

#[test]
fn startup_fencing_waits_until_each_node_can_be_fenced() {
    for (edits, is_planned) in [("", true), ("resources - | constraints - | fencing-topology -", false)] {
        let report = run_check(edit_example(&format!("{STARTUP} | {edits}")), None);

        assert_eq!(
            report.plan.commands.pcs.concat().contains("startup-fencing=true"),
            is_planned,
            "{report}"
        );
    }
}
