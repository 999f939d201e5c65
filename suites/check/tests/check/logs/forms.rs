//! Logs of programs and versions that the scenarios do not run, and logs as people paste them. They are written by hand after the sources.

use fencelab_check::{CauseKind, CheckVerdict, FindingKind, LogCollector};

use super::{explain, outlines};
use crate::common::edit_example;

const OLD_FAILURE: &str = "\
Jun  3 08:00:01 ash corosync[900]: [TOTEM ] A processor failed, forming new configuration.
Jun  3 08:00:03 ash corosync[900]: [TOTEM ] A new membership (192.0.2.1:48) was formed. Members left: 2
Jun  3 08:00:04 ash pengine[915]: warning: Node elm will be fenced because the node is no longer part of the cluster
Jun  3 08:00:04 ash stonith-ng[911]:  notice: Client crmd.916.0a1b2c3d wants to fence (reboot) 'elm' with device '(any)'
Jun  3 08:00:04 ash stonith-ng[911]:  notice: vc can fence (reboot) elm (aka. 'Elm'): static-list
Jun  3 08:00:05 ash stonith-ng[911]: warning: fence_vmware_soap[70] stderr: [ Unable to connect/login to fencing device ]
Jun  3 08:00:05 ash stonith-ng[911]:   error: Operation 'reboot' [70] (call 2 from crmd.916) for host 'elm' with device 'vc' returned: -201 (Generic Pacemaker error)
Jun  3 08:00:05 ash stonith-ng[911]:  notice: Couldn't find anyone to fence (reboot) elm with any device
Jun  3 08:00:05 ash stonith-ng[911]:   error: Operation reboot of elm by <no-one> for crmd.916@ash.0a1b2c3d: No route to host
";

/// Logs, and the outlines of their fencings.
const CASES: &[(&str, &str)] = &[
    (OLD_FAILURE, "elm token-lost failed no-session"),
    (
        "Jun 03 08:00:05 [911] ash.example.org stonith-ng:   notice: can_fence_host_with_device:\tvc can not fence (reboot) elm: dynamic-list
Jun 03 08:00:05 [911] ash.example.org stonith-ng:    error: remote_op_done:\tOperation reboot of elm by &lt;no-one&gt; for stonith_admin.5@ash.0a1b2c3d: No such device",
        "elm manual-request failed not-in-device-list",
    ),
    (
        "error: Operation 'reboot' targeting elm on <no-one> for pacemaker-controld.9@ash.0a1b2c3d: No such device",
        "elm ? failed no-device",
    ),
    // A mail program wrapped and quoted it.
    (
        "> Jun  3 08:00:05 ash stonith-ng[911]:    error: Operation reboot of elm by
> <no-one> for stonith_admin.5@ash.0a1b2c3d: No such device",
        "elm manual-request failed no-device",
    ),
    // journalctl cut it.
    ("Jun 03 08:00:05 ash stonith-ng[911]: error: Operation reboot of elm by ash for crmd.9@a...pired", "elm ? failed"),
    // The words of the agent belong to a monitor of another device.
    (
        "Jun  3 08:00:04 ash stonith-ng[911]: warning: fence_apc[69] stderr: [ Connection timed out ]
Jun  3 08:00:04 ash stonith-ng[911]:  notice: Operation 'monitor' [69] for device 'pdu' returned: -110 (Connection timed out)
Jun  3 08:00:05 ash stonith-ng[911]:   error: Operation 'reboot' [70] (call 2 from crmd.916) for host 'elm' with device 'vc' returned: -201 (Generic Pacemaker error)",
        "elm ? failed; pdu ? failed no-answer",
    ),
    (
        "Jun  3 08:00:05 ash stonith-ng[911]:   error: Operation 'reboot' [70] (call 2 from crmd.916) for host 'elm' with device 'disk' returned: -62 (Timer expired)",
        "elm ? failed agent-timeout",
    ),
    (
        "Jun  3 08:00:05 ash stonith-ng[911]:    error: log_operation: Operation 'on' [70] (call 2 from crmd.916) for host 'ash' with device 'scsi' returned: -201 (Generic Pacemaker error)
Jun  3 08:00:05 ash stonith-ng[911]:  warning: log_operation: scsi:70 [ Failed: device \"/dev/sdq\" does not exist ]
Jun  3 08:00:05 ash crmd[916]:    error: Unfencing of ash by <anyone> failed: Generic Pacemaker error (-201)
Jun  3 08:00:05 ash crmd[916]:   notice: Stonith operation 2 for ash failed (Generic Pacemaker error): aborting transition.",
        "ash unfencing failed disk-unusable",
    ),
    (
        "Jun  3 08:00:05 ash stonith-ng[911]: warning: fence_rhevm[70] stderr: [ Failed: Unable to obtain correct plug status or plug is not available ]",
        "fence_rhevm ? failed status-unreadable",
    ),
    ("2024-06-03 08:00:05,120 ERROR: Failed: You have to enter fence address", "a fence agent ? failed bad-option"),
    (
        "Jun  3 08:00:05 ash pacemaker-fenced[9]: notice: Operation 'reboot' targeting elm on ash for stonith-api.33@ash.0a1b2c3d: OK",
        "elm other-client succeeded",
    ),
    (
        "Jun  3 08:00:01 ash pacemaker-schedulerd[8]: warning: Cluster node elm will be fenced: peer is no longer part of the cluster
Jun  3 08:00:01 ash pacemaker-fenced[9]: notice: Waiting 10s for elm to self-fence (reboot) for client pacemaker-controld.7
Jun  3 08:00:11 ash pacemaker-fenced[9]: notice: Operation 'reboot' targeting elm by ash for pacemaker-controld.7@ash: OK (complete)",
        "elm node-left succeeded",
    ),
    (
        "2024-06-03T08:00:01+0200 elm sbd[5]: warning: inquisitor_child: Latency: No liveness for 4 s exceeds threshold of 3 s (healthy servants: 0)
2024-06-03T08:00:03+0200 elm sbd[5]: emerg: do_exit: Rebooting system: reboot",
        "elm self-reset succeeded",
    ),
    ("Jun  3 08:00:01 elm sbd: [5]: WARN: Latency: No liveness for 4 s exceeds threshold of 3 s (healthy servants: 0)", "sbd ? unknown sbd-unhealthy"),
    (
        "Jun  3 08:00:01 elm sbd[6]: /dev/sdb: notice: servant: Received command reset from ash on disk /dev/sdb
Jun  3 08:00:01 elm sbd[5]: emerg: do_exit: Rebooting system: reboot",
        "elm ? succeeded",
    ),
    (
        "Jun  3 08:00:01 elm pacemaker-controld[7]: emerg: Shutting down: stonith-watchdog-timeout (4s) too short (must be >5000ms)",
        "setup ? failed watchdog-refused",
    ),
    (
        "Failed Fencing Actions:
* reboot of elm failed: delegate=ash, client=pacemaker-controld.7, origin=ash,
    last-failed='Mon Jun  3 08:00:05 2024'
Fencing History:
* reboot of elm successful: delegate=ash, client=stonith_admin.8, origin=ash,
    last-successful='Mon Jun  3 09:00:05 2024'",
        "elm ? failed recovered; elm manual-request succeeded",
    ),
    (
        "We failed to reboot node elm on behalf of crmd.7 from ash at Mon Jun  3 08:00:05 2024
ash was able to reboot node elm on behalf of crmd.7 from ash at Sun Jun  2 08:00:05 2024",
        "elm ? succeeded; elm ? failed",
    ),
    (
        "  * Current DC: ash (version 2.1.7) - partition WITHOUT quorum\n  * Node elm: UNCLEAN (offline)",
        "elm ? blocked no-quorum",
    ),
    (
        "Jun  3 08:00:04 ash external/ipmi(bmc)[75]: ERROR: error executing ipmitool: Error: Unable to establish LAN session
Jun  3 08:00:05 ash stonith-ng[911]: error: Operation 'reboot' [70] (call 2 from crmd.916) for host 'elm' with device 'bmc' returned: -201 (Generic Pacemaker error)",
        "elm ? failed no-session",
    ),
    (
        "Jun  3 08:00:04 ash stonith-ng[911]: warning: fence_scsi[70] stderr: [ Failed: nodename or key is required ]
Jun  3 08:00:04 ash stonith-ng[911]: notice: Disabling port list queries for scsi (-201): (null)
Jun  3 08:00:05 ash stonith-ng[911]: error: Operation on of ash by <no-one> for crmd.916@ash.0a1b2c3d: No such device",
        "ash unfencing failed list-failed bad-option",
    ),
    (
        "Jun  3 08:00:04 ash pacemaker-schedulerd[9]: warning: Cluster node elm is unclean: db is thought to be active there
Jun  3 08:00:04 ash pacemaker-schedulerd[9]: notice: Unclean nodes will not be fenced until quorum is attained or no-quorum-policy is set to ignore",
        "elm node-left blocked no-quorum",
    ),
    // The machine vm2 is the node elm.
    (
        "Jun  3 08:00:04 vm1 pacemaker-fenced[9]: notice: Operation 'reboot' [70] (call 2 from pacemaker-controld.7) for host 'elm' with device 'xvm' returned: 0 (OK)
Jun  3 08:00:04 vm2 pacemaker-controld[7]: crit: We were allegedly just fenced by ash for ash!",
        "elm ? succeeded target-survived",
    ),
    // The year changes between the failure and the success.
    (
        "Jan  1 09:00:00 ash stonith-ng[9]: notice: Operation reboot of elm by ash for crmd.7@ash.0a1b2c3e: OK
Dec 31 08:00:00 ash stonith-ng[9]: error: Operation reboot of elm by ash for crmd.7@ash.0a1b2c3d: Timer expired",
        "elm ? failed recovered request-timeout; elm ? succeeded",
    ),
    // The token was lost for another node, a minute earlier.
    (
        "Jun  3 08:00:01 ash corosync[900]: [TOTEM ] A processor failed, forming new configuration.
Jun  3 08:00:03 ash corosync[900]: [TOTEM ] A new membership (1.48) was formed. Members left: 3
Jun  3 08:01:04 ash pacemaker-schedulerd[8]: warning: Cluster node elm will be fenced: peer process is no longer available",
        "elm pacemaker-lost unknown",
    ),
];

#[test]
fn each_form_is_explained() {
    let found =
        CASES.iter().map(|(log, expected)| (log, expected, outlines(&explain(&[("paste", log)], None))));
    let wrong: Vec<_> = found.filter(|(_, expected, found)| **expected != found).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
    for line in CASES.iter().flat_map(|(log, _)| log.lines()).filter(|line| !line.starts_with("> <")) {
        assert!(LogCollector::default().add_line("paste", line), "{line}");
    }
}

#[test]
fn the_same_lines_in_two_files_are_one_timeline() {
    let steps = |logs: &[(&str, &str)]| {
        explain(logs, None).fencings.iter().map(|it| it.steps.len()).collect::<Vec<_>>()
    };
    let with_years = OLD_FAILURE.replace("Jun  3 ", "2024-06-03T");
    assert_eq!(steps(&[("messages", OLD_FAILURE), ("journal", &with_years)]), [6]);
    assert_eq!(steps(&[("messages", OLD_FAILURE)]), [6]);
}

#[test]
fn only_a_later_success_makes_up_for_a_failure() {
    let verdict = |time: &str, action: &str| {
        let success = format!(
            "Jun  3 {time} ash stonith-ng[911]: notice: Operation {action} of elm by ash for stonith_admin.5@ash.1: OK"
        );
        explain(&[("messages", OLD_FAILURE), ("later", &success)], None).verdict
    };
    assert_eq!(verdict("11:00:00", "reboot"), CheckVerdict::Passed);
    assert_eq!(verdict("07:00:00", "reboot"), CheckVerdict::Failed);
    assert_eq!(verdict("11:00:00", "on"), CheckVerdict::Failed);
}

#[test]
fn a_log_that_is_not_understood_is_no_pass() {
    let foreign = "Jun  3 08:00:01 ash sshd[4]: Connection closed";
    let quiet = "Jun  3 08:00:01 ash pacemakerd[4]: notice: Starting Pacemaker";
    assert_eq!(explain(&[("log", foreign)], None).verdict, CheckVerdict::Unknown);
    assert_eq!(explain(&[("log", foreign)], Some(edit_example(""))).verdict, CheckVerdict::Unknown);
    assert_eq!(explain(&[("log", quiet)], None).verdict, CheckVerdict::Unknown);
    assert_eq!(
        explain(&[("history", "0 events found")], Some(edit_example(""))).verdict,
        CheckVerdict::Passed
    );
    assert_eq!(explain(&[("log", quiet)], Some(edit_example(""))).verdict, CheckVerdict::Passed);
}

#[test]
fn a_cause_is_linked_to_the_findings_of_its_node_and_device() {
    let linked = |edits: &str, log: &str| {
        let report = explain(&[("log", log)], Some(edit_example(edits)));
        let findings = &report.fencings[0].causes[0].findings;
        findings.iter().map(|finding| (finding.kind, finding.fix.pcs.join(";"))).collect::<Vec<_>>()
    };
    let refused = "warning: fence_ilo2[7] stderr: [ Failed: You have to set login name ]
error: Operation 'reboot' [7] targeting n2 using bmc2 returned 1";
    let found = linked("bmc2-username -", refused);
    assert!(
        matches!(&found[..], [(FindingKind::MissingOption, fix)] if fix.contains("update bmc2")),
        "{found:?}"
    );
    assert_eq!(linked("bmc1-username -", refused), []);
    let no_device =
        |node| format!("error: Operation reboot of {node} by <no-one> for crmd.9@n1.1: No such device");
    let third = "nodes + <node id='3' uname='n3'/>";
    assert!(matches!(linked(third, &no_device("n3"))[..], [(FindingKind::UnfenceableNode, _)]));
    assert_eq!(linked(third, &no_device("n2")), []);
}

#[test]
fn secrets_are_masked() {
    for words in [
        "Unable to run ipmitool -H bmc -U admin -P Tr0ub4dor3 chassis power status",
        "Unable to run /usr/bin/snmpget -m '' -Oeqn -v '2c' -c 'Tr0ub4dor3' pdu",
        "Unable to run snmpget -v 3 -A 'Tr0ub4dor3' -X 'Tr0ub4dor3' pdu",
        "Failed: https://admin:Tr0ub4dor3@bmc/redfish: connection refused",
        "Failed: connection refused {\"password\": \"Tr0ub4dor3\"}",
        "ERROR: login with passwd=Tr0ub4dor3 failed: invalid password",
        "ERROR: Failed: 401 Unauthorized, Authorization: Bearer Tr0ub4dor3",
        "Failed: invalid password Xk29configured",
    ] {
        let log = format!(
            "warning: fence_x[7] stderr: [ {words} ]\nerror: Operation 'off' [7] targeting n2 using bmc2 returned 1"
        );
        let cib = edit_example("bmc2-password value=Xk29configured");
        let report = explain(&[("log", &log)], Some(cib));
        let all = format!("{report}{}", serde_json::to_string(&report).unwrap());
        assert!(
            !report.fencings[0].causes.is_empty() && !all.contains("Tr0ub4dor3") && !all.contains("Xk29"),
            "{report}"
        );
    }
}

#[test]
fn a_flood_of_lines_does_not_push_out_a_fencing() {
    let flood = "Jun  4 08:00:00 ash crmd[9]: notice: Result of start operation for db on ash: 0 (ok)\n"
        .repeat(5_000);
    let report = explain(&[("messages", OLD_FAILURE), ("more", &flood)], None);
    assert_eq!(outlines(&report), "elm token-lost failed no-session");
    assert!(report.remarks.iter().any(|remark| remark.contains("only the last 4000")), "{report}");
}

#[test]
fn a_line_cannot_paint_the_terminal() {
    let report = explain(&[("log", &OLD_FAILURE.replace("elm", "e\u{1b}c\u{202e}ä"))], None).to_string();
    assert!(report.contains(r"Reboot of e\u{1b}c\u{202e}ä") && !report.contains('\u{1b}'), "{report}");
}

#[test]
fn the_manual_lists_each_cause() {
    let page = include_str!("../../../../../docs/reference/check.md");
    for kind in CauseKind::ALL {
        assert!(page.contains(&format!("`{}`", kind.name())), "{kind:?}");
    }
}
