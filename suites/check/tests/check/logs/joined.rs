//! Joins the logs of a real cluster of two nodes with each other and with its configuration.

use fencelab_check::{CheckReport, CheckVerdict, InputReader, check, known_agent};

const USER_LEVEL: &str = include_str!("../../grove/user-level.xml");
const TIMEOUT: &str = include_str!("../../grove/user-level.log");
const SURVIVOR: &str = include_str!("../../grove/survivor.log");
const VICTIM: &str = include_str!("../../grove/corosync-killed.log");
const OUR_FENCER: &str = include_str!("../../grove/our-fencer.log");

fn check_files(texts: &[&str]) -> CheckReport {
    let mut reader = InputReader::default();
    for (number, text) in texts.iter().enumerate() {
        reader.add_stream(&format!("file{number}"), text.as_bytes()).unwrap();
    }
    check(reader.finish().unwrap(), &known_agent, &jiff::ZonedDateTime::default()).unwrap()
}

fn sound_cib() -> String {
    USER_LEVEL.replace(r#"value="user""#, r#"value="operator""#)
}

#[test]
fn a_mistake_leads_the_answer_only_if_it_can_make_the_failed_device_fail() {
    let other_device = TIMEOUT.replace("bmc-birch", "bmc-alder");
    let no_delay = sound_cib().replace(r#"value="10s""#, r#"value="0s""#);
    for (cib, log, start) in [
        (USER_LEVEL, TIMEOUT, "With privlvl=user, bmc-birch"),
        (USER_LEVEL, &other_device, "The agent of bmc-alder did not finish"),
        (&no_delay, TIMEOUT, "The agent of bmc-birch did not finish"),
    ] {
        let report = check_files(&[cib, log]);

        assert!(report.answer().why.starts_with(start), "{report}");
    }
}

#[test]
fn a_request_for_a_mistyped_name_does_not_take_the_answer() {
    let typo = "Jan 09 18:00:00 alder pacemaker-fenced[24]: notice: Client stonith_admin.7 wants to fence (reboot) brich using any device
Jan 09 18:00:00 alder pacemaker-fenced[24]: error: Operation 'reboot' targeting brich by unknown node for stonith_admin.7@alder: Error occurred (No fence device)\n";
    for files in [&[typo, TIMEOUT][..], &[sound_cib().as_str(), typo, TIMEOUT]] {
        let report = check_files(files);

        assert!(report.answer().what.starts_with("Reboot of birch"), "{report}");
    }
}

#[test]
fn errors_of_a_lost_node_are_quoted_and_prevent_no_pass() {
    let report = check_files(&[SURVIVOR, VICTIM]);

    assert_eq!(report.verdict, CheckVerdict::Passed, "{report}");
    assert!(report.fencings[0].steps[0].text.contains("Connection to the CPG API failed"), "{report}");
    assert!(!report.answer().advice.contains("log of birch"), "{report}");
}

#[test]
fn the_same_errors_count_at_another_time_or_on_another_node() {
    for (old, new) in [(" 19:03:", " 19:02:"), (" 19:03:", " 19:05:"), (" birch ", " alder ")] {
        let report = check_files(&[SURVIVOR, &VICTIM.replace(old, new)]);

        assert_eq!(report.verdict, CheckVerdict::Unknown, "{report}");
    }
}

#[test]
fn the_logs_of_other_nodes_are_advised_only_while_one_is_missing() {
    let failure = TIMEOUT
        .lines()
        .last()
        .unwrap()
        .replace("Timed Out (Fence agent did not complete within 60s)", "Error");
    let other =
        "Jan 09 19:00:00 birch pacemaker-controld[28]: notice: State transition S_PENDING -> S_NOT_DC";
    for (files, is_advised) in
        [(&[sound_cib().as_str(), &*failure][..], true), (&[sound_cib().as_str(), &*failure, other], false)]
    {
        let report = check_files(files);

        assert_eq!(report.to_string().contains("Add the log"), is_advised, "{report}");
    }
}

#[test]
fn our_own_daemon_shows_what_its_agent_said() {
    let report = check_files(&[OUR_FENCER]);

    assert!(report.answer().why.contains("Unable to obtain correct plug status"), "{report}");
    assert_eq!(report.fencings[0].causes[0].devices, ["bmc-birch"]);
}
