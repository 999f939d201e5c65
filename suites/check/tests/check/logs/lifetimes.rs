//! A request ends with the node that made it.

use fencelab_check::CheckVerdict;

use super::{explain, outlines};

fn request(time: &str, node: &str, target: &str) -> String {
    format!(
        "Mar 03 10:{time} {node} pacemaker-controld[4]: notice: Requesting fencing (reboot) of node {target}\n"
    )
}

fn delay(time: &str, node: &str, target: &str) -> String {
    format!(
        "Mar 03 10:{time} {node} pacemaker-fenced[5]: notice: Delaying 'reboot' action targeting {target} using bmc for 15s\n"
    )
}

fn success(time: &str, node: &str, target: &str) -> String {
    format!(
        "Mar 03 10:{time} {node} pacemaker-fenced[5]: notice: Operation 'reboot' targeting {target} by {node} for pacemaker-controld.4@{node}: OK\n"
    )
}

fn start(time: &str, node: &str) -> String {
    format!("Mar 03 10:{time} {node} pacemakerd[3]: notice: Starting Pacemaker 2.1.5\n")
}

/// The log of n1, which wins a split against n2.
fn winner() -> String {
    request("00:10", "n1", "n2") + &success("00:15", "n1", "n2")
}

/// The log of n2 until it is fenced.
fn loser() -> String {
    request("00:10", "n2", "n1") + &delay("00:10", "n2", "n1")
}

#[test]
fn the_request_of_the_loser_of_a_split_needs_no_result() {
    let both = explain(&[("n1.log", &winner()), ("n2.log", &loser())], None);
    let only_loser = explain(&[("n2.log", &loser())], None);

    assert_eq!(both.verdict, CheckVerdict::Passed, "{both}");
    assert!(both.fencings.iter().any(|fencing| fencing.ended_with_its_node), "{both}");
    assert_eq!(only_loser.verdict, CheckVerdict::Unknown, "{only_loser}");
}

#[test]
fn a_fenced_node_that_completes_its_own_request_has_survived() {
    let survivor = loser() + &success("00:30", "n2", "n1");
    let report = explain(&[("n1.log", &winner()), ("n2.log", &survivor)], None);

    assert_eq!(outlines(&report), "n2 ? succeeded target-survived; n1 ? succeeded");
    assert!(report.to_string().contains("n2 kept running"), "{report}");
}

#[test]
fn a_request_after_a_reboot_is_another_fencing_and_shows_a_loop() {
    let rebooted =
        loser() + &start("00:40", "n2") + &request("01:05", "n2", "n1") + &success("01:25", "n2", "n1");
    let report = explain(&[("n1.log", &winner()), ("n2.log", &rebooted)], None);

    assert_eq!(outlines(&report), "n2 ? succeeded; n1 ? unknown recovered; n1 ? succeeded fence-loop");
    assert_eq!(report.verdict, CheckVerdict::Failed);
}

#[test]
fn a_node_that_has_rejoined_before_it_fences_is_in_no_loop() {
    let joined = "Mar 03 10:00:42 n2 pacemakerd[3]: notice: Node n1 state is now member\n";
    let later = start("00:40", "n2") + joined + &request("05:00", "n2", "n1") + &success("05:05", "n2", "n1");
    let report = explain(&[("n1.log", &winner()), ("n2.log", &later)], None);

    assert_eq!(outlines(&report), "n2 ? succeeded; n1 ? succeeded");
}

#[test]
fn the_complaint_about_a_plain_delay_is_no_error() {
    let complaint =
        "Mar 03 10:00:10 n1 pacemaker-fenced[5]: error: pcmk_delay_base: empty value in mapping\n";
    let report = explain(&[("n1.log", &(complaint.to_owned() + &winner()))], None);

    assert_eq!(report.verdict, CheckVerdict::Passed, "{report}");
}
