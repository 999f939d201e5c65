//! Conclusions from several facts, advice that fits its case, and the answer that leads the report.

use fencelab_check::{CheckInput, CheckReport, CheckVerdict, check, known_agent};

use super::outlines;

pub(super) const CLUSTER: &str = "pcs cluster setup web ash elm
pcs stonith create vc fence_vmware_rest ip=192.0.2.9 username=u password=example pcmk_host_map='ash:a;elm:e' pcmk_delay_max=15
";
const LOSS: &str = "\
Jun  3 08:00:00 ash corosync[8]: [TOTEM ] A processor failed, forming new configuration.
Jun  3 08:00:04 ash corosync[8]: [TOTEM ] A new membership (1.20) was formed. Members left: 2
";
const OWN_LOSS: &str =
    "Jun  3 08:00:04 elm corosync[8]: [TOTEM ] A new membership (2.20) was formed. Members left: 1\n";
const DECISION: &str = "Jun  3 08:00:05 ash pengine[7]: warning: Cluster node elm will be fenced: peer is no longer part of the cluster\n";
const SUCCESS: &str =
    "Jun  3 08:01:00 ash stonith-ng[9]: notice: Operation reboot of elm by ash for crmd.5@ash.1: OK\n";
const OWN_SUCCESS: &str =
    "Jun  3 08:01:00 elm stonith-ng[9]: notice: Operation reboot of elm by ash for crmd.5@ash.1: OK\n";

pub(super) fn report(parts: &[&str]) -> CheckReport {
    let input = CheckInput::read(parts.concat().as_bytes()).unwrap();
    check(input, &known_agent, &jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC))
        .unwrap()
}

#[track_caller]
pub(super) fn assert_why(parts: &[&str], words: &str) {
    let report = report(parts);
    assert!(report.answer().why.contains(words), "{report}");
}

#[test]
fn nodes_that_lose_each_other_show_a_split() {
    let by_name = "\
Jun  3 08:00:04 ash crmd[5]: notice: crm_update_peer_proc: Node elm[2] - state is now lost (was member)
Jun  3 08:00:04 elm crmd[5]: notice: Node ash state is now lost
";

    assert_why(&[LOSS, OWN_LOSS, DECISION, SUCCESS], "network split");
    assert_why(&[by_name, DECISION, SUCCESS], "network split");
    assert_why(&[LOSS, OWN_LOSS, SUCCESS], "network split");
    assert_why(&[LOSS, OWN_LOSS], "network split");
}

#[test]
fn the_survivors_of_a_crash_show_no_split() {
    let report = report(&[LOSS, &LOSS.replace("ash", "oak")]).to_string();

    assert!(report.contains("The logs show no fencing") && !report.contains("network split"), "{report}");
}

#[test]
fn a_real_pause_is_no_split_even_without_its_warning() {
    for log in
        [include_str!("../../logs/2.1-journal/paused.log"), include_str!("../../logs/3.0-files/paused.log")]
    {
        let lines: Vec<_> =
            log.split_inclusive('\n').filter(|line| !line.contains("not scheduled")).collect();

        let report = report(&lines).to_string();

        assert!(!report.contains("network split"), "{report}");
    }
}

#[test]
fn a_real_cut_cable_is_a_split() {
    assert_why(&[include_str!("../../logs/2.1-journal/cable.log")], "network split");
    assert_why(&[include_str!("../../logs/3.0-files/cable.log")], "network split");
}

#[test]
fn only_the_kernel_of_the_target_counts() {
    let lockup = "Jun  3 07:59:58 elm kernel: watchdog: BUG: soft lockup - CPU#1 stuck for 22s!\n";

    assert_why(&[lockup, LOSS, DECISION, SUCCESS], "soft lockup");
    assert_why(&[&lockup.replace("elm", "ash"), LOSS, DECISION, SUCCESS], "lost its token");
}

#[test]
fn a_node_that_logs_its_own_reboot_has_survived() {
    assert_eq!(outlines(&report(&[OWN_SUCCESS])), "elm ? succeeded target-survived");
    assert_eq!(report(&[&OWN_SUCCESS.replace("reboot", "on")]).verdict, CheckVerdict::Passed);
}

#[test]
fn the_memberships_show_an_early_return() {
    let joined =
        "Jun  3 08:00:50 ash corosync[8]: [TOTEM ] A new membership (1.24) was formed. Members joined: 2\n";

    assert_why(&[LOSS, DECISION, joined, OWN_SUCCESS], "rejoined");
    assert_why(&[LOSS, DECISION, &joined.replace(": 2", ": 3"), OWN_SUCCESS], "was running");
}

#[test]
fn the_configuration_shows_why_a_node_kept_running() {
    let disks = "pcs cluster setup web ash elm oak
pcs stonith create disk fence_scsi devices=/dev/sdb pcmk_host_list='ash elm oak' meta provides=unfencing
";

    assert_why(&[disks, OWN_SUCCESS], "fence_scsi only cuts");
    assert!(!report(&[CLUSTER, OWN_SUCCESS]).to_string().contains("fence_scsi"));
}

#[test]
fn a_name_is_unknown_only_if_all_nodes_are_listed() {
    let failure = "Error: unable to fence 'elm.example.org'\n";
    let (_, device) = CLUSTER.split_once('\n').unwrap();

    assert_why(&[CLUSTER, failure], "not the name of a node");
    assert_why(&["2 nodes configured\nOnline: [ ash elm ]\n", failure], "not the name of a node");
    assert_why(&[device, failure], "do not show why");
    assert_why(&[CLUSTER, "Error: unable to fence 'elm'\n"], "do not show why");
}

#[test]
fn each_form_of_a_delegation_names_the_target() {
    for form in [
        "ash perform op reboot elm for crmd.5 (72s)",
        "'ash' perform op 'elm reboot' for crmd.5 (72s, 0s)",
        "'ash' perform op 'elm reboot' with 'vc' for crmd.5 (72s)",
        "ash perform 'reboot' action targeting elm using 'vc'",
    ] {
        let line = format!("Jun  3 08:00:05 ash stonith-ng[9]: info: Requesting that {form}\n");

        let report = report(&[&line, SUCCESS]);

        assert_eq!(outlines(&report), "elm ? succeeded");
        assert!(report.fencings[0].steps[0].text.starts_with("ash is asked to run `reboot`"), "{report}");
    }
}

#[test]
fn a_timeout_names_the_option_of_its_action() {
    for (form, action) in [
        ("'monitor' [4] for device 'vc' returned:", "monitor"),
        ("'list' [4] (merged) using vc returned", "list"),
        ("'off' [4] (call 2 from crmd.5) for host 'elm' with device 'vc' returned (merged):", "off"),
        ("'reboot' [4] (merged call 2 from crmd.5) targeting elm using vc returned", "reboot"),
        ("on for node elm on vc failed:", "on"),
    ] {
        let report = report(&[&format!("error: Operation {form} -62 (Timer expired)")]);

        assert!(report.answer().advice.contains(&format!("pcmk_{action}_timeout")), "{report}");
    }
}

#[test]
fn diskless_sbd_gets_no_advice_about_disks() {
    let cluster = "pcs cluster setup web ash elm oak\npcs property set stonith-watchdog-timeout=10\n";
    let warning =
        "Jun  3 08:00:01 elm sbd[5]: warning: Latency: No liveness for 4 s exceeds threshold of 3 s\n";

    assert!(report(&[warning]).fencings[0].causes[0].advice.contains("disk"));
    assert!(!report(&[cluster, warning]).fencings[0].causes[0].advice.contains("disk"));
}

#[test]
fn advice_names_options_as_the_version_does() {
    for (version, option) in [("2.1.7", "stonith-timeout"), ("3.0.2", "fencing-timeout")] {
        let property = format!("pcs property set dc-version={version}\n");

        let report = report(&[CLUSTER, &property, &SUCCESS.replace("OK", "Timer expired")]);

        assert!(report.answer().advice.contains(option), "{report}");
    }
}

#[test]
fn an_ignored_delay_map_leaves_other_delays_alone() {
    let report = report(&["pcs cluster setup web ash elm
pcs stonith create a fence_ilo2 ip=192.0.2.1 username=u password=example pcmk_host_list=ash delay=15
pcs stonith create e fence_ilo2 ip=192.0.2.2 username=u password=example pcmk_host_list=elm pcmk_delay_base=elm:15s
pcs property set dc-version=2.0.5
"]);

    assert_eq!(report.verdict, CheckVerdict::Passed, "{report}");
    assert_eq!(report.nodes[1].best_seconds, Some(1));
    assert!(report.to_string().contains("ignores the pcmk_delay_base of e"), "{report}");
}

#[test]
fn the_fix_of_a_race_is_printed_once() {
    let cluster = CLUSTER.replace(" pcmk_delay_max=15", "");
    let levels = "pcs stonith level add 1 ash vc\npcs stonith level add 2 ash vc\n";
    let log = include_str!("../../logs/2.1-journal/race.log").replace("n1", "ash").replace("n2", "elm");

    let report = report(&[&cluster, levels, &log]).to_string();

    assert_eq!(report.matches("pcs stonith update vc 'pcmk_delay_base").count(), 1, "{report}");
}

#[test]
fn a_failure_leads_the_report_of_a_sound_configuration() {
    let failure = "error: Operation 'off' [4] targeting elm using vc returned -62 (Timer expired)";

    let report = report(&[CLUSTER, failure]).to_string();

    assert_eq!(
        report.lines().take(3).collect::<Vec<_>>(),
        [
            "Power-off of elm failed, and no later one succeeded.",
            "Why: The agent of vc did not finish in time, so Pacemaker killed it.",
            "Do:  Ask the device with `fencelab check --probe`. If the device answers, raise pcmk_off_timeout.",
        ]
    );
}

#[test]
fn the_answer_quotes_a_whole_line() {
    assert_why(&[CLUSTER, "Jun  3 08:00:01 elm sbd[5]: error: It broke. Run away\n"], "It broke. Run away");
}

#[test]
fn the_answer_quotes_an_unknown_error_of_the_agent() {
    let log = "warning: fence_x[7] stderr: [ ERROR: The moon is full ]
error: Operation 'off' [7] targeting elm using vc returned 1";

    assert_why(&[log], "The moon is full");
}

#[test]
fn no_word_of_a_password_is_printed() {
    let cluster = CLUSTER.replace("password=example", "password='Xk29known Xk29too'");
    for words in [
        "password=Xk29one Xk29two",
        "passwd = Xk29one Xk29two=3",
        "Password: Xk29one Xk29two",
        "--password Xk29one Xk29two",
        "fence_x -p Xk29one Xk29two",
        "https://admin:Xk29one Xk29two@bmc/",
        "unknown option 'Xk29two=3'",
        "sh: Xk29too",
        "sh: Xk29known Xk29lost",
    ] {
        let log = format!(
            "warning: fence_x[7] stderr: [ Failed: Connection refused, {words} ]\nerror: Operation 'off' [7] targeting elm using vc returned 1"
        );

        let report = report(&[&cluster, &log]);

        let all = format!("{report}{}", serde_json::to_string(&report).unwrap());
        assert!(all.contains("Connection refused") && !all.contains("Xk29"), "{report}");
    }
}

#[test]
fn a_reboot_that_does_not_switch_on_is_reported() {
    let run = "\
Jun  3 08:01:00 ash fence_apc[70]: Timed out waiting to power ON
Jun  3 08:01:00 ash stonith-ng[9]: notice: Operation 'reboot' [70] targeting elm using pdu returned 0
";

    let report = report(&[run, SUCCESS]);

    assert_eq!(outlines(&report), "elm ? succeeded left-off");
    assert_eq!((report.verdict, report.findings.len()), (CheckVerdict::Failed, 1));
}

#[test]
fn the_end_of_a_message_decides_its_cause() {
    for (line, why) in [
        ("fence_gce[7] stderr: [ NameError: name 'googleapiclient' is not defined ]", "a library"),
        ("fence_gce[7] stderr: [ NameError: name 'zone' is not defined ]", "an exception"),
        ("fence_x[7] stderr: [ ERROR: Exception in a query: 403 ]", "a permission"),
        ("fence_x[7] stderr: [ ERROR: Exception in a query: (401) ]", "refused the login"),
        ("sbd[5]: warning: Latency: 9s exceeded limit 3s on disk /dev/sdq", "reset the node: Latency: 9s"),
        ("* vc_start_0 on ash 'error' (1): call=4, status='Timed Out'", "did not finish in time"),
    ] {
        assert_why(&[CLUSTER, line], why);
    }
}

#[test]
fn advice_fits_the_reason_why_a_watchdog_does_not_open() {
    for (reason, advice) in
        [("Device or resource busy", "Another program"), ("No such file", "Load the driver")]
    {
        let report = report(&["sbd[5]: error: Cannot open watchdog device '/dev/watchdog1': ", reason]);
        assert!(report.answer().advice.starts_with(advice), "{report}");
    }
}

#[test]
fn silence_with_the_old_ipmi_points_to_lanplus() {
    let text = "\
pcs stonith create bmc fence_ipmilan ip=192.0.2.8 username=u password=example pcmk_host_list=elm
Jun  3 08:00:00 ash stonith-ng[9]: warning: bmc:70 [ Error: Unable to establish LAN session ]
Jun  3 08:00:00 ash stonith-ng[9]: warning: bmc:70 [ Unable to get Chassis Power Status ]
";

    let answer = report(&[text]).answer();

    assert!(answer.why.contains("lanplus") && answer.advice.starts_with("Try lanplus=1"), "{answer:?}");
}

/// Checks the sound cluster together with a second file.
fn with_second_file(text: &str) -> CheckReport {
    let mut reader = fencelab_check::InputReader::default();
    reader.add_stream("cluster", CLUSTER.as_bytes()).unwrap();
    reader.add_stream("notes", text.as_bytes()).unwrap();
    check(reader.finish().unwrap(), &known_agent, &jiff::ZonedDateTime::now()).unwrap()
}

#[test]
fn output_in_comments_prevents_a_pass_and_a_harmless_command_does_not() {
    assert_eq!(with_second_file("sudo pcs status\n").verdict, CheckVerdict::Passed);
    assert_eq!(
        with_second_file("sudo pcs status\n#   * Node elm: UNCLEAN (offline)\n").verdict,
        CheckVerdict::Unknown
    );
}

#[test]
fn the_debug_lines_of_an_agent_alone_prevent_a_pass() {
    let report = with_second_file("Jun  3 08:00:01 ash fence_apc[70]: DEBUG: Received: nothing\n");

    assert_eq!(report.verdict, CheckVerdict::Unknown, "{report}");
}

#[test]
fn the_unknown_line_of_a_failed_run_is_quoted() {
    let report = report(&["\
Jun  3 08:00:03 ash pacemaker-fenced[16]: warning: fence_ipmilan[70] stderr: [ /bin/sh: 1: /opt/login.sh: not found ]
Jun  3 08:00:03 ash pacemaker-fenced[16]: warning: fence_ipmilan[70] stderr: [ ERROR: Failed: Unable to obtain correct plug status or plug is not available ]
Jun  3 08:00:03 ash pacemaker-fenced[16]: error: Operation 'reboot' [70] targeting elm using bmc returned 1
"]);

    assert!(report.to_string().contains("/opt/login.sh"), "{report}");
}

#[test]
fn a_node_that_has_left_fails_the_check_until_it_is_fenced() {
    let has_trouble = |expected: &str| {
        let cib = format!(
            "<cib><configuration><nodes><node id='1' uname='elm'/></nodes></configuration>\
             <status><node_state id='1' uname='elm' in_ccm='0' crmd='0' expected='{expected}'/></status></cib>"
        );
        report(&[&cib])
            .findings
            .iter()
            .any(|finding| finding.kind == fencelab_check::FindingKind::FencingTrouble)
    };

    assert!(has_trouble("member"));
    assert!(!has_trouble("down"));
}
