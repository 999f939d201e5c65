//! Each file, command and error line is used, is known to be harmless, or prevents a pass.

use fencelab_check::{CheckReport, CheckVerdict, InputReader, check, known_agent};
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;

use crate::common::{EXAMPLE, kinds};

const COMMANDS: &str = "pcs cluster setup web n1 n2
pcs stonith create vc fence_vmware_rest ip=192.0.2.9 username=u password='Walnut77 Hazel88' pcmk_host_map='n1:a;n2:b' pcmk_delay_max=15
pcs property set stonith-timeout=120s
";
const LISTING: &str = "node n1
node n2
primitive disk stonith:external/sbd params pcmk_delay_max=30s
property cib-bootstrap-options: have-watchdog=true stonith-enabled=true stonith-timeout=150
";
const HEALTHY_LOG: &str = "\
Mar 03 10:00:00 n1 corosync[7]: [KNET  ] host: host: 2 has no active links
Mar 03 10:00:00 [7] n1 corosync warning [WD    ] Watchdog not enabled by configuration
Mar 03 10:00:01 n1 sbd[9]: cluster: warning: set_servant_health: Connected to corosync but requires both nodes present
Mar 03 10:00:01 n1 sbd[8]: warning: inquisitor_child: pcmk health check: UNHEALTHY
Mar 03 10:00:01 n1 sbd[8]: warning: inquisitor_child: Servant pcmk is outdated (age: 79)
Mar 03 10:00:03 n1 sbd[8]: notice: inquisitor_child: Servant pcmk is healthy (age: 0)
Mar 03 10:00:02 n1 sbd[8]: warning: inquisitor_child: cluster health check: UNHEALTHY
Mar 03 10:00:03 n1 corosync[7]: [TOTEM ] Marking ringid 1 interface 192.0.2.1 FAULTY
Mar 03 10:00:04 n1 corosync[7]: [TOTEM ] Automatically recovered ring 1
Mar 03 10:00:04 n1 pacemaker-fenced[5]: warning: Blind faith: not fencing unseen nodes
Mar 03 10:00:05 n1 pacemaker-fenced[5]: warning: fence_redfish[60] stderr: [ pool.py:8: InsecureRequestWarning: Unverified HTTPS request ]
Mar 03 10:00:05 n1 pacemaker-fenced[5]: warning: fence_redfish[60] stderr: [  ]
Mar 03 10:00:06 n1 sshd[3]: error: Connection closed by remote host
";
const RECOVERED_LOG: &str = "\
Mar 03 10:00:05 n1 pacemaker-fenced[5]: error: Operation 'reboot' targeting n2 by n1 for stonith_admin.3@n1: Timer expired
Mar 03 10:00:09 n1 pacemaker-fenced[5]: notice: Operation 'reboot' targeting n2 by n1 for stonith_admin.4@n1: OK
";
/// In these two lists, `WORD` stands for a word that the check has never seen.
const ERROR_LINES: &[&str] = &[
    "pacemaker-fenced[5]: warning: fence_aws[77] stderr: [ WORD ]",
    "pacemaker-fenced[5]: warning: fence_aws[77] stderr: [ ERROR: WORD ]",
    "pacemaker-fenced    [5] (main) \terror: WORD",
    "stonith-ng[5]: warning: WORD",
    "fence_gce[77]: WORD",
    "sbd[8]: /dev/sdb: warning: servant_md: WORD",
    "corosync[7]: [TOTEM ] Cannot WORD",
    "corosync error   [MAIN  ] WORD",
    "corosync-qdevice[6]: Can't WORD",
    "pacemaker-controld[4]: error: Corosync WORD",
    "systemd[1]: sbd.service: Failed with result 'WORD'.",
    "dlm_controld[9]: 885 fence result 2 pid 51 result 1 WORD",
    "WORD[9]: fencing of n2 has failed",
    "kernel: drbd WORD: fence-peer helper broken, returned 1",
];
const UNKNOWN_COMMANDS: &[&str] = &[
    "pcs WORD",
    "pcs stonith WORD vc",
    "pcs resource WORD vc",
    "pcs cluster cib-push WORD.xml",
    "pcs resource disable $WORD",
    "pcs stonith delete WORD",
    "crm node WORD n1",
    "crm configure WORD",
    "crm configure load update WORD",
    "crm -f WORD",
    "crm configure <<END\nWORD vc\nEND",
    "crm configure delete $(WORD)",
    "cibadmin --WORD",
    "crm_attribute --WORD",
    "crm_resource --WORD",
    "stonith_admin --WORD",
    "WORD 30 pcs stonith delete vc",
    "ssh WORD 'pcs property set stonith-enabled=false'",
    "echo WORD | xargs pcs stonith delete",
    "pcs stonith status | WORD | xargs -n1 pcs stonith disable",
    "$WORD stonith delete vc",
    "for WORD in vc; do pcs stonith delete $WORD; done",
    "if WORD; then\n:\nelse\npcs property set stonith-enabled=true\nfi",
    "sed -i s/WORD// /etc/sysconfig/sbd",
];
const LAYOUTS: &[&str] = &[
    COMMANDS,
    LISTING,
    HEALTHY_LOG,
    include_str!("../forms/pcs-0.9.txt"),
    include_str!("../forms/pcs-0.12.txt"),
    include_str!("../forms/crm.txt"),
    include_str!("../forms/commands.txt"),
    include_str!("../forms/post.txt"),
    include_str!("../forms/pcs.json.txt"),
];
const FILLERS: &[&str] =
    &["", "\n \t", "#", "#####", "  # It's a note.", "#note", "# pcmk_delay_max=9", "# pcs is needed here"];

fn run(texts: &[&str]) -> CheckReport {
    let mut reader = InputReader::default();
    for (number, text) in texts.iter().enumerate() {
        reader.add_stream(&format!("file{number}"), text.as_bytes()).unwrap();
    }
    let now = jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC);
    check(reader.finish().unwrap(), &known_agent, &now).unwrap()
}

#[track_caller]
fn assert_kinds(texts: &[&str], expected: &str) {
    let report = run(texts);
    assert_eq!(kinds(&report), expected, "{}\n{report}", texts[texts.len() - 1]);
}

fn insert(text: &str, place: Index, line: &str) -> String {
    let mut lines: Vec<_> = text.lines().collect();
    lines.insert(place.index(lines.len() + 1), line);
    lines.join("\n")
}

fn has_reason(report: &CheckReport, words: &str) -> bool {
    report.findings.iter().any(|finding| finding.reason.contains(words))
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 100, failure_persistence: None, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default()
    })]

    #[test]
    fn an_unknown_error_line_is_quoted_and_prevents_a_pass(
        log in select(&[HEALTHY_LOG, RECOVERED_LOG][..]),
        form in select(ERROR_LINES),
        word in "zq[a-j]{3,8}",
        place: Index,
    ) {
        let line = format!("Mar 03 10:00:05 n1 {}", form.replace("WORD", &word));

        let report = run(&[COMMANDS, &insert(log, place, &line)]);

        prop_assert!(report.verdict != CheckVerdict::Passed && has_reason(&report, &word), "{report}");
    }

    #[test]
    fn an_unknown_command_is_named_and_prevents_a_pass(
        text in select(&[COMMANDS, LISTING][..]),
        form in select(UNKNOWN_COMMANDS),
        word in "zq[a-j]{3,8}",
        place: Index,
    ) {
        let report = run(&[&insert(text, place, &form.replace("WORD", &word))]);

        prop_assert!(report.verdict != CheckVerdict::Passed, "{report}");
        prop_assert!(has_reason(&report, "not understood: line "), "{report}");
    }

    #[test]
    fn blank_lines_and_comments_change_nothing(
        text in select(LAYOUTS),
        fillers in prop::collection::vec((any::<Index>(), select(FILLERS)), 1..12),
    ) {
        let filled = fillers.iter().fold(text.to_owned(), |text, (place, line)| insert(&text, *place, line));

        prop_assert_eq!(run(&[&filled]).to_string(), run(&[text]).to_string(), "{}", filled);
    }
}

#[test]
fn the_inputs_of_the_properties_pass() {
    for texts in [[COMMANDS, HEALTHY_LOG], [COMMANDS, RECOVERED_LOG], [LISTING, HEALTHY_LOG]] {
        assert_kinds(&texts, "");
    }
}

#[test]
fn a_comment_after_a_statement_changes_nothing() {
    assert_kinds(&[&LISTING.replace('\n', " # It's a note.\n")], "");
}

#[test]
fn harmless_commands_pass() {
    for script in [
        "pcs resource cleanup\ntimeout 9 pcs status | grep Online",
        "pcs cluster cib a.xml\npcs -f a.xml stonith update bmc1 power_wait=1\npcs cluster cib-push a.xml",
        "pcs property set maintenance-mode=false\n\nwait=1\npcs stonith update bmc1 power_wait=$wait",
        "if ! pcs stonith status; then\n  pcs property set stonith-enabled=true\nfi",
        "echo 'pcs stonith delete bmc1'\ncibadmin -Ql\ncrm node standby n1",
    ] {
        assert_kinds(&[EXAMPLE, script], "");
    }
}

#[test]
fn a_command_within_a_line_of_a_shell_is_applied() {
    for start in ["PCS=/usr/sbin/pcs\n$PCS", "cd /root && pcs", "if true; then pcs"] {
        assert_kinds(&[EXAMPLE, &format!("{start} property set stonith-enabled=false")], "fencing-disabled");
    }
}

#[test]
fn a_file_of_which_nothing_is_used_is_named() {
    for text in ["", "# SBD_DEVICE=\n", "<domain id='1'><name/></domain>"] {
        for report in [run(&[text, EXAMPLE]), run(&[text, RECOVERED_LOG])] {
            assert_eq!(report.verdict, CheckVerdict::Unknown, "{report}");
            assert!(has_reason(&report, "file0"), "{report}");
        }
    }
}

#[test]
fn a_status_as_xml_is_read() {
    let nodes = "<nodes><node name='n1' id='1' online='true'/><node name='n2' id='2' online='true'/></nodes>";
    let event = "<fence_event action='off' target='n2' client='crmd.9' origin='n1' status='success'/>";
    for (content, expected) in [
        (event, ""),
        (event.replace("success", "failed").as_str(), "fencing-failed"),
        (event.replace("success", "new").as_str(), "not-evaluated"),
        ("<cluster_options stonith-enabled='false'/>", "fencing-disabled"),
        ("<resource id='vc' resource_agent='stonith:fence_vmware_rest' failed='true'/>", "failed-device"),
        (
            "<failure op_key='vc_start_0' node='n1' exitstatus='error' exitcode='1'/>",
            "fencing-trouble failed-device",
        ),
        ("<status code='102' message='Not connected'/>", "not-evaluated"),
    ] {
        for root in ["pacemaker-result", "crm_mon"] {
            assert_kinds(
                &[COMMANDS, &format!("<?xml version='1.0'?>\n<{root}>{nodes}{content}</{root}>")],
                expected,
            );
        }
    }
}

#[test]
fn a_device_that_a_status_marks_as_failed_is_found() {
    assert_kinds(&[COMMANDS, "  * vc\t(stonith:fence_vmware_rest):\t FAILED n1"], "failed-device");
}

#[test]
fn a_status_whose_only_device_is_stopped_says_so() {
    let status = |state| format!("Online: [ n1 n2 ]\n  * vc\t(stonith:fence_vmware_rest):\t {state}");

    assert!(run(&[&status("Stopped")]).answer().why.starts_with("No fence device is running"));
    assert!(!has_reason(&run(&[&status("Started n1")]), "No fence device is running"));
}

#[test]
fn a_program_that_waits_for_fencing_prevents_a_pass_until_it_reports_a_success() {
    let waiting = format!("{RECOVERED_LOG}Mar 03 10:00:10 n1 dlm_controld[9]: 884 shared wait for fencing\n");
    let success = |node| {
        format!("{waiting}Mar 03 10:00:11 {node} dlm_controld[9]: 885 fence status 2 receive 0 from 1\n")
    };

    assert!(has_reason(&run(&[&waiting]), "shared wait for fencing"));
    assert_eq!(run(&[&success("n3")]).verdict, CheckVerdict::Unknown);
    assert_eq!(run(&[&success("n1")]).verdict, CheckVerdict::Passed);
}

#[test]
fn a_success_for_one_victim_does_not_end_the_wait_for_another() {
    let log = |victim| {
        format!(
            "{RECOVERED_LOG}Mar 03 10:00:10 n1 dlm_controld[9]: 884 fence wait {victim} pid 7 running\n\
             Mar 03 10:00:11 n1 dlm_controld[9]: 885 fence result 2 pid 7 result 0 exit status\n"
        )
    };

    assert_eq!(run(&[&log(2)]).verdict, CheckVerdict::Passed);
    assert_eq!(run(&[&log(3)]).verdict, CheckVerdict::Unknown);
}

#[test]
fn a_fencing_message_in_a_slot_matters_unless_sbd_always_starts() {
    for (mode, message, matters) in
        [("clean", "reset\tn1", true), ("clean", "clear", false), ("always", "off\tn1", false)]
    {
        let report = run(&[LISTING, &format!("SBD_STARTMODE={mode}\n0\tn1\tclear\n1\tn2\t{message}")]);
        assert_eq!(has_reason(&report, "fencing message for n2"), matters, "{report}");
    }
}

#[test]
fn crm_cluster_init_creates_a_cluster() {
    assert_kinds(&["crm cluster init -y -n web -N n1 -N root@n2 -s /dev/sdb"], "");
    assert_kinds(&["crm cluster init\ncrm cluster join -c n1", LISTING], "");
    assert_kinds(&[LISTING, "crm cluster init sbd -S -y"], "not-evaluated");
}

#[test]
fn a_node_list_needs_no_ids_without_knet() {
    let file = "totem {\ntransport: udpu\n}\nquorum {\nprovider: corosync_votequorum\ntwo_node: 1\n}\n\
                nodelist {\nnode {\nring0_addr: n2\n}\nnode {\nring0_addr: n1\n}\n}\n";

    assert_kinds(&[LISTING, file], "");
    assert_kinds(&[EXAMPLE, file], "");
    assert_kinds(&[EXAMPLE, &file.replace("udpu", "knet")], "not-evaluated");
}

#[test]
fn no_part_of_a_password_is_quoted() {
    for text in [
        "fence_x[7] stderr: [ odd pasword=Pecan11 Pecan22 ]",
        "fence_x[7] stderr: [ odd password: Pecan11 Pecan22 ]",
        "fence_x[7] stderr: [ odd tool -PPecan11 Pecan22 ]",
        "fence_x[7] stderr: [ odd https://u:Pecan11 Pecan22@bmc/ ]",
        "fence_x[7] stderr: [ Unused arguments on command line: ['Pecan22'] ]",
        "fence_x[7] stderr: [ odd Hazel88 ]",
        "ssh n1 pcs stonith update vc password=Pecan11 Pecan22",
        "ssh n1 crm resource param vc set passwd Pecan11",
        "sshpass -p Pecan11 ssh n1 pcs -p Pecan22 stonith delete vc",
        "pcs stonith create b fence_apc ip=192.0.2.8 username=u password=Pecan11 Pecan22=x",
    ] {
        let report = run(&[COMMANDS, text]);

        let all = format!("{report}{}", serde_json::to_string(&report).unwrap());
        assert!(
            has_reason(&report, "not understood") || has_reason(&report, "does not understand"),
            "{text}\n{report}"
        );
        assert!(!all.contains("Pecan") && !all.contains("Hazel"), "{report}");
    }
}

#[test]
fn the_start_of_a_line_does_not_hide_its_error() {
    for line in [
        "/var/log/warn:Mar 03 10:00:05 n1 sbd[8]: error: odd",
        "Mar 03 10:00:05 n1 <user.err> fence_gce[77]: odd",
        "Sun 2024-03-03 10:00:05 CET n1 fence_gce[77]: odd",
        "[  812.204711] n1 fence_gce[77]: odd",
        "Mar 03 10:00:05 n1 /usr/sbin/fence_gce: odd",
    ] {
        assert_kinds(&[COMMANDS, &format!("{HEALTHY_LOG}{line}")], "not-evaluated");
    }
}

#[test]
fn a_device_that_cannot_start_is_found_whatever_its_result() {
    for result in ["not installed", "6 (not configured)", "Invalid parameter"] {
        let line =
            format!("Mar 03 10:00:05 n1 crmd[4]: notice: Result of start operation for vc on n1: {result}");
        assert_kinds(&[COMMANDS, &line], "fencing-trouble");
    }
}

#[test]
fn lines_that_only_look_like_errors_pass() {
    for line in [
        "failover1 corosync[7]: [QUORUM] Members[2]: 1 2",
        "n1 corosync[7]: [MAIN  ] Engine ('UNKNOWN'): started and ready to provide service.",
        "n1 sbd[8]: warning: main: Should think about enabling SBD_SYNC_RESOURCE_STARTUP.",
        "n1 stonith-ng[5]: warning: fence_legacy[60] stderr: [ ++ failed=0 ]",
    ] {
        assert_kinds(&[COMMANDS, &format!("Mar 03 10:00:05 {line}")], "");
    }
}

#[test]
fn other_spellings_of_known_commands_pass() {
    for script in [
        "pcs cluster cib a.xml\npcs cluster cib-push scope=configuration a.xml",
        "crm conf<<END\nproperty stonith-timeout=130\nEND",
    ] {
        assert_kinds(&[COMMANDS, script], "");
    }
}

#[test]
fn an_ignored_switch_for_fencing_matters_only_if_it_says_off() {
    for (value, expected) in [("true", ""), ("false", "ignored-option")] {
        assert_kinds(
            &[COMMANDS, &format!("pcs property set dc-version=2.1.5 fencing-enabled={value}")],
            expected,
        );
    }
}

#[test]
fn a_failed_action_of_what_may_be_a_device_is_the_answer_and_prevents_a_pass() {
    let line = "* st-disk_monitor_15000 on n1 'error' (1): call=5, status='Timed Out', exitreason=''";

    assert_kinds(&[EXAMPLE, line], "log-incomplete");
    assert!(run(&[line]).answer().why.starts_with("The monitor of st-disk timed out"));
}

#[test]
fn a_failed_action_of_an_ordinary_resource_passes_whatever_its_name() {
    let resource =
        "<resources><primitive id='ipmi-link' class='ocf' provider='heartbeat' type='ethmonitor'/>";
    let cib = EXAMPLE.replace("<resources>", resource);

    assert_kinds(&[&cib, "* ipmi-link_start_0 on n1 'error' (1): call=5"], "");
}

#[test]
fn the_reason_of_a_failed_action_can_show_that_it_is_of_a_device() {
    let line = "* x start on n1 could not be executed (Timed Out: Fence agent did not complete within 20s)";

    assert!(run(&[line]).answer().why.contains("The agent of x did not finish in time"));
}

#[test]
fn a_mentioned_error_names_its_cause_and_prevents_a_pass() {
    for (line, cause) in [
        ("I keep getting Failed: keys cannot be same. You can not fence yourself. Why?", "own-key"),
        ("`ImportError: cannot import name x`", "tool-missing"),
        ("\"Unable to connect/login to fencing device\"", "no-session"),
        (
            "It says `Error: Unable to create resource 'stonith:fence_x', it is not installed`",
            "agent-missing",
        ),
    ] {
        assert_eq!(run(&[&format!("{line}\n{COMMANDS}")]).verdict, CheckVerdict::Unknown, "{line}");
        assert!(run(&[line]).answer().why.contains(cause), "{line}");
    }
}

#[test]
fn an_error_that_a_script_would_print_is_no_mention() {
    assert_kinds(&[&format!("echo 'ERROR: command not found'\n{COMMANDS}")], "");
}

#[test]
fn a_mentioned_error_is_quoted_without_its_password() {
    let report = run(&["It says Failed: Unable to run ipmitool -P Walnut77"]);

    assert!(has_reason(&report, "Unable to run") && !has_reason(&report, "Walnut77"), "{report}");
}

#[test]
fn a_failure_of_an_undefined_resource_prevents_a_pass_whatever_its_name() {
    for line in [
        "* oak_start_0 on n1 'error' (1): call=5",
        "- oak 1m-interval monitor on n1 returned 'error' at noon",
        "oak_start_0 (node=n1, call=5, rc=1, status=complete): unknown error",
        "* oak: migration-threshold=3 fail-count=3",
        "* oak (stonith:fence_apc): FAILED n1",
        "Mar 03 10:00:05 n1 pengine[4]: warning: Forcing oak away from n1 after 3 failures (max=3)",
    ] {
        let report = run(&[EXAMPLE, line]);

        assert!(report.verdict != CheckVerdict::Passed && has_reason(&report, "of oak"), "{line}\n{report}");
    }
}

#[test]
fn a_status_can_show_that_a_failed_resource_is_no_device() {
    assert_kinds(
        &[EXAMPLE, "* oak (ocf::heartbeat:Dummy): Stopped\n* oak_start_0 on n1 'error' (1): call=5"],
        "",
    );
}

#[test]
fn a_command_in_a_comment_of_a_saved_file_is_not_applied() {
    let comment = "# pcs property set stonith-enabled=false\n";
    for text in [LISTING, COMMANDS, include_str!("../forms/pcs-0.12.txt")] {
        let expected = kinds(&run(&[text]));

        assert_kinds(&[&format!("{comment}{text}")], &expected);
        assert_kinds(&[&format!("{text}{comment}")], &expected);
    }
}

#[test]
fn a_command_after_the_prompt_of_root_is_applied_and_remarked() {
    let report =
        run(&[&format!("# crm configure show\n{LISTING}# crm configure property stonith-enabled=false")]);

    assert_eq!(kinds(&report), "fencing-disabled");
    assert!(report.to_string().contains("read as root's shell prompt"), "{report}");
}

#[test]
fn a_guide_may_show_the_lack_of_devices_before_it_creates_one() {
    let complaint = "error: Resource start-up disabled since no STONITH resources have been defined\n";

    assert_kinds(&[&format!("{complaint}{COMMANDS}")], "");
    assert_kinds(&[complaint, COMMANDS], "fencing-trouble");
}

#[test]
fn a_note_about_a_lying_agent_is_one_line() {
    let report = run(&[COMMANDS, "pcs property set startup-fencing=false\n"]).to_string();

    assert!(
        report.lines().any(|line| line.starts_with("note: lying-agent: ") && line.ends_with(".md).")),
        "{report}"
    );
}

#[test]
fn the_advice_is_the_whole_remedy_of_the_finding() {
    let report = run(&[COMMANDS, "sbd[8]: error: odd"]);

    assert_eq!(
        report.answer().advice,
        "Read the lines around them. If you have already fixed their cause, pass only the logs written since then."
    );
}

#[test]
fn the_settings_of_sbd_are_read_as_systemd_reads_them() {
    for (line, expected) in [
        ("SBD_OPTS = -v", "-v"),
        ("  SBD_OPTS= \"-v -P\"  ", "-v -P"),
        ("SBD_OPTS=-n \"a\"", "-n \"a\""),
        ("SBD_OPTS='a'\"b\"", "ab"),
        ("SBD_OPTS=a\n;SBD_OPTS=b\nexport SBD_OPTS=c", "a"),
    ] {
        let input = fencelab_check::CheckInput::read(line.as_bytes()).unwrap();
        assert_eq!(input.sbd_settings.unwrap()["SBD_OPTS"], expected, "{line}");
    }
}

#[test]
fn a_setting_that_systemd_would_read_unlike_a_shell_prevents_a_pass() {
    for line in ["export SBD_PACEMAKER=yes", "SBD_PACEMAKER=yes # default", "SBD_OPTS=\"-v", "SBD_OPTS=-v \\"]
    {
        let report = run(&[LISTING, line]);
        assert!(has_reason(&report, "line 1 of file1 (for systemd"), "{report}");
    }
}
