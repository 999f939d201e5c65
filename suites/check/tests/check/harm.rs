//! Commands that would harm a running cluster stay out of the plan.

use crate::common::{edit_example, run_check};
use crate::plan::{PAIR, PDU, check_text};

const STARTUP: &str = "cib-bootstrap-options + <nvpair id='s' name='startup-fencing' value='false'/>";

fn online(node: &str, history: &str) -> String {
    format!(
        "status + <node_state id='{node}' uname='{node}' in_ccm='true' crmd='online' expected='member'>\
         <lrm><lrm_resources><lrm_resource id='db'>{history}</lrm_resource></lrm_resources></lrm></node_state>"
    )
}

#[test]
fn the_device_of_another_machine_is_not_simply_renamed() {
    let bmc = "fence_ipmilan ip=192.0.2.7 lanplus=1 username=u password=p";
    for (device, name, expected) in [
        (bmc, "retired", "pcmk_host_list=NODE ip=ADDRESS"),
        (bmc, "birc", "pcmk_host_list=NODE ip=ADDRESS"),
        (bmc, "birch.example.org", "pcmk_host_list=birch"),
        ("fence_apc_snmp ip=192.0.2.7 community=c plug=4", "retired", "pcmk_host_list=NODE plug=PLUG"),
    ] {
        let report = check_text(&format!(
            "{PAIR}{PDU} pcmk_host_map=alder:1 pcmk_delay_base=15s\npcs stonith create old {device} pcmk_host_list={name}\n"
        ));

        assert_eq!(report.plan.commands.pcs, [format!("pcs stonith update old {expected}")], "{report}");
    }
}

#[test]
fn fencing_is_not_enabled_while_that_would_fence_a_node() {
    let db = "resources + <primitive id='db' class='lsb' type='db'><operations><op id='o' name='monitor' interval='9' on-fail='fence'/></operations></primitive>";
    let record = |id, action, code| {
        online(
            "n2",
            &format!("<lrm_rsc_op id='db_{id}_0' operation='{action}' rc-code='{code}' op-status='0'/>"),
        )
    };
    for (second, victim) in [
        (record("last", "stop", 0), None),
        (record("last_failure", "start", 1), None),
        (record("last_failure", "stop", 1), Some("n2 (db has failed there)")),
        (record("last_failure", "monitor", 7), Some("n2 (db has failed there)")),
        (online("n2", "").replace("'true'", "'false'"), Some("n2 (it left without a shutdown)")),
        (String::new(), Some("n2 (it has not joined)")),
    ] {
        let edits = format!("stonith-enabled value=false | {db} | {} | {second}", online("n1", ""));

        let report = run_check(edit_example(&edits), None);

        assert_eq!(report.plan.commands.pcs.is_empty(), victim.is_some(), "{report}");
        assert!(victim.is_none_or(|it| report.plan.decisions.concat().contains(it)), "{report}");
    }
}

#[test]
fn startup_fencing_waits_until_each_node_is_present_and_can_be_fenced() {
    let no_devices = "resources - | constraints - | fencing-topology -";
    for (edits, is_planned) in [("", true), (no_devices, false), (&online("n1", ""), false)] {
        let report = run_check(edit_example(&format!("{STARTUP} | {edits}")), None);

        assert_eq!(
            report.plan.commands.pcs.concat().contains("startup-fencing=true"),
            is_planned,
            "{report}"
        );
    }
}
