//! Failures in the shapes in which people post them. The texts are made up.

use fencelab_check::CheckVerdict;

use super::combined::{CLUSTER, assert_why, report};
use super::outlines;

const LOG: &str = "\
Jun  3 08:00:04 ash pacemaker-schedulerd[7]: warning: Cluster node elm will be fenced: peer is no longer part of the cluster
Jun  3 08:00:05 ash pacemaker-fenced[9]: warning: fence_vmware_rest[70] stderr: [ Failed: the service has answered the request for the machine with 403 Forbidden ]
Jun  3 08:00:05 ash pacemaker-fenced[9]: error: Operation 'reboot' [70] (call 2 from pacemaker-controld.5) for host 'elm' with device 'vc' returned: -201 (Generic Pacemaker error)
Jun  3 08:00:35 ash pacemaker-fenced[9]: error: Operation 'reboot' [71] (call 2 from pacemaker-controld.5) for host 'elm' with device 'pdu' returned: -62 (Timer expired)
";
const OUTLINE: &str = "elm node-left failed not-permitted agent-timeout";

#[track_caller]
fn assert_outline(text: &str, expected: &str) {
    let report = report(&[text]);
    assert_eq!(outlines(&report), expected, "{text}\n{report}");
}

fn wrap(line: &str, width: usize) -> String {
    let mut lines = Vec::<String>::new();
    for word in line.split(' ') {
        match lines.last_mut().filter(|last| last.len() + word.len() < width) {
            Some(last) => last.extend([" ", word]),
            None => lines.push(word.to_owned()),
        }
    }
    lines.join("\n") + "\n"
}

#[test]
fn a_mail_may_wrap_a_line_several_times() {
    for width in 70..=80 {
        assert_outline(&String::from_iter(LOG.lines().map(|line| wrap(line, width))), OUTLINE);
    }
}

#[test]
fn a_page_may_lose_the_breaks_between_lines() {
    assert_outline(&LOG.replace('\n', " "), OUTLINE);
}

#[test]
fn markdown_may_escape_a_log() {
    assert_outline(&LOG.replace('[', "\\[").replace('_', "\\_").replace('\'', "’"), OUTLINE);
}

#[test]
fn the_output_in_a_terminal_belongs_to_its_agent() {
    for (text, expected) in [
        ("# fence_apc -x -o status\nno matching cipher found.", "fence_apc ? failed handshake-failed"),
        ("$ sudo fence_aws -o list\nUnable to locate credentials", "fence_aws ? failed no-credentials"),
        (
            "[root@ash ~]# fence_xvm -o list\nTimed out waiting for response",
            "fence_xvm ? failed one-of-several",
        ),
        ("  File \"/sbin/fence_x\", line 3\nImportError: No module named x", "fence_x ? failed tool-missing"),
    ] {
        assert_outline(text, expected);
    }
}

#[test]
fn what_follows_the_output_of_an_agent_is_not_its_error() {
    for between in ["Status: ON\n", "$ ssh elm\n", "If it says "] {
        let report = report(&[CLUSTER, "$ fence_apc -o status\n", between, "Connection refused\n"]);

        assert_eq!(report.verdict, CheckVerdict::Passed, "{report}");
    }
}

#[test]
fn a_daemon_or_a_tool_can_name_the_cause() {
    for (line, cause) in [
        ("sbd[5]: error: Not a valid header on /dev/sdq", "sbd-disk-failed"),
        ("sbd[5]: warning: Found fencing message - aborting start-up.", "sbd-slot-not-cleared"),
        ("systemd[1]: sbd.service: start operation timed out.", "sbd-start-timeout"),
        ("corosync[5]: [MAIN  ] Totem is unable to form a cluster", "corosync-blocked"),
        ("crmd[5]: error: Corosync quorum is not configured", "corosync-refused"),
        ("crmd[5]: crit: Fencing daemon connection failed", "fencer-lost"),
        ("corosync[5]: parse error in config: no such transport", "corosync-refused"),
        ("WARNING: no stonith devices and stonith-enabled is not false", "no-device-defined"),
        ("ERROR: /etc/default/sbd is not consistent across cluster nodes", "settings-differ"),
        ("Following stonith devices have the 'method' option set to 'cycle': bmc", "cycle-method"),
        ("Error: Agent 'fence_x' is not installed", "no-metadata"),
        ("Error: required stonith option 'ip' is missing", "setting-refused"),
    ] {
        assert_outline(line, &format!("setup ? failed {cause}"));
    }
}

#[test]
fn a_refused_option_may_be_a_part_of_a_password() {
    let report = report(&["Error: invalid stonith option 'Pecan22', allowed options are: ip"]);

    assert!(!serde_json::to_string(&report).unwrap().contains("Pecan22"), "{report}");
}

#[test]
fn a_failure_without_a_cause_is_shown_with_the_other_evidence() {
    let failure = "Error: unable to fence 'elm'\n";

    assert_why(
        &[failure, "sbd[5]: error: mbox read failed in servant.\n"],
        "may be related: sbd cannot read",
    );
    assert_why(&[&CLUSTER.replace("192.0.2.9", "192.0.2.9/24"), failure], "The ip of vc has a prefix length");
    assert!(!report(&[CLUSTER, failure]).answer().why.contains("related"));
}

#[test]
fn the_answer_has_the_mistake_that_fits_the_cause() {
    let failure = "error: Operation reboot of elm by <no-one> for crmd.5@ash.1: No such device";

    assert_why(&[&CLUSTER.replace("elm:e", "eln:e"), failure], "eln");
}

#[test]
fn an_excerpt_needs_no_reason_of_the_scheduler() {
    let decision = "warning: Scheduling Node elm for STONITH";
    for (before, expected) in [
        ("warning: Processing failed stop of db on elm: unknown error", "elm stop-failed unknown"),
        ("notice: Node elm state is now lost", "elm node-left unknown"),
        ("notice: Node oak state is now lost", "elm ? unknown"),
    ] {
        assert_outline(&format!("{before}\n{decision}"), expected);
    }
}

#[test]
fn the_lack_of_a_device_is_normal_if_the_watchdog_fences() {
    let lack = "Jun  3 08:00:05 ash stonith-ng[9]: notice: Couldn't find anyone to fence (reboot) elm with any device\n";
    let success =
        "Jun  3 08:00:15 ash stonith-ng[9]: notice: Operation reboot of elm by ash for crmd.5@ash.1: OK";

    assert_outline(lack, "setup ? failed no-device-left");
    assert_eq!(report(&[lack, success]).verdict, CheckVerdict::Passed);
}

#[test]
fn an_exception_is_a_hint_in_a_text_about_an_agent() {
    assert_why(&["With fence_x, I get\nKeyError: 'Power'"], "agent-crashed");
}

#[test]
fn the_error_of_a_failed_run_gets_no_second_timeline() {
    assert_outline(LOG, OUTLINE);
}

#[test]
fn similar_words_of_another_program_name_no_cause() {
    for words in ["parse error in config: line 3", "mbox read failed", "Failed to submit IO request"] {
        assert_outline(&format!("Jun  3 08:00:05 ash mailer[9]: {words}"), "");
    }
}

#[test]
fn a_started_resource_does_not_excuse_an_ignored_watchdog() {
    let log = "\
Jun  3 08:00:05 ash pacemaker-fenced[9]: error: Ignoring watchdog fence device named dog
Jun  3 08:00:09 ash pacemaker-controld[5]: notice: Result of start operation for db on ash: ok";

    assert_outline(log, "setup ? failed watchdog-refused");
}

#[test]
fn the_advice_names_the_setting_that_the_error_is_about() {
    for (line, setting) in [
        ("sbd[5]: error: Not a valid header on /dev/sdq", "SBD_DEVICE"),
        ("fence_apc: Unknown cipher type 'old'", "does not support the settings in ssh_options"),
        ("fence_aws: Failed: (SignatureDoesNotMatch) Signature expired", "clock"),
        ("fence_aws: Failed: (IncorrectInstanceState)", "state of the instance"),
        ("fence_azure_arm: Failed: AADSTS90002", "tenantId"),
        ("fence_azure_arm: Failed: (ResourceGroupNotFound)", "resourceGroup"),
    ] {
        let report = report(&[line]);

        assert!(report.answer().advice.contains(setting), "{report}");
    }
}

const OUTDATED: &str = "Jun  3 08:00:01 elm sbd[5]: warning: Servant pcmk is outdated (age: 9)\n";

#[test]
fn the_answer_says_what_sbd_has_lost() {
    assert_why(&[OUTDATED, "Jun  3 08:00:04 elm sbd[5]: warning: Latency: No liveness for 4 s"], "pcmk");
}

#[test]
fn a_reset_on_request_is_not_blamed_on_an_earlier_warning() {
    let reset = "\
Jun  3 08:00:04 elm sbd[5]: warning: /dev/sdq requested a reset
Jun  3 08:00:04 elm sbd[5]: emerg: Rebooting system: reboot";

    assert_why(&[OUTDATED, reset], "obeyed a fencing message");
}

#[test]
fn a_wait_for_all_nodes_counts_while_pacemaker_lacks_quorum() {
    let wait = "Jun  3 08:00:01 ash corosync[5]: [VOTEQ ] Waiting for all cluster members.\n";
    let lack = "Jun  3 08:00:05 ash crmd[7]: notice: Updating quorum status to false\n";
    let end = "Jun  3 08:00:09 ash corosync[5]: [QUORUM] This node is within the primary component";

    assert_why(&[CLUSTER, wait, lack], "waits for all nodes");
    assert_eq!(report(&[CLUSTER, wait]).verdict, CheckVerdict::Passed);
    assert_eq!(report(&[CLUSTER, wait, lack, end]).verdict, CheckVerdict::Passed);
}

#[test]
fn a_quoted_error_of_a_tool_is_a_hint_in_a_text_about_an_agent() {
    assert_why(
        &["With fence_scsi, I see `sg_persist failed: Illegal request` at once."],
        "reservation-failed",
    );
    assert_why(&["With fence_aws, I see `Unable to locate credentials` at once."], "no-credentials");
}

#[test]
fn an_unknown_error_says_more_than_what_the_input_lacks() {
    assert_why(&["pcs property set stonith-timeout=90\n", "sbd[5]: error: odd"], "error: odd");
}
