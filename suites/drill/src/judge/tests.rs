use super::*;

const START: &str = "-9 a booted, -9 b booted, -5 a started db";

/// Judges entries such as `3 a power-off`, which follow a start with `db` on `a`.
fn summary_of(service: Service, losers: &[&str], entries: &str) -> String {
    let timeline = TimelineEntry::parse_all(&format!("{START}, {entries}"));
    judge(&timeline, &Expectation { services: &[service], idle: &[], losers: losers.to_vec() }).summary
}

fn summary(losers: &[&str], entries: &str) -> String {
    summary_of(Service::single("db"), losers, entries)
}

#[test]
fn a_service_that_moves_after_the_fencing_has_recovered() {
    let entries = "0 a hangs, 9 a power-off, 12 b fencing-succeeded a, 13 b started db";
    assert_eq!(summary(&["a"], entries), "a is fenced after 12 s; db runs on b after 13 s");
}

#[test]
fn a_service_on_a_node_that_hangs_still_runs() {
    let entries = "0 a hangs, 12 b fencing-succeeded a, 13 b started db, 14 a power-off";
    assert_eq!(summary(&["a"], entries), "db runs on a and b after 13 s");
}

#[test]
fn a_report_without_a_loss_of_power_is_false() {
    assert_eq!(
        summary(&["b"], "0 b hangs, 12 a fencing-succeeded b"),
        "b is reported as fenced, but never goes off"
    );
}

#[test]
fn a_late_loss_of_power_is_harmless_while_no_service_moves() {
    let entries = "0 b hangs, 12 a fencing-succeeded b, 14 b power-off";
    assert_eq!(summary(&["b"], entries), "b is fenced after 14 s; no service moves");
}

#[test]
fn a_race_without_a_winner_leaves_nobody() {
    assert_eq!(
        summary(&["a", "b"], "0 a isolated, 8 a power-off, 9 b power-off"),
        "both nodes are off after 9 s"
    );
}

#[test]
fn a_loser_that_fences_the_winner_is_a_loop() {
    let entries = "0 a isolated, 8 b power-off, 9 a fencing-succeeded b, 40 b booted, 70 a power-off";
    assert_eq!(summary(&["a", "b"], entries), "b boots again, and a goes off after 70 s");
}

#[test]
fn a_bystander_must_not_go_off() {
    assert_eq!(summary(&["a"], "0 a hangs, 9 b power-off"), "the wrong node, b, goes off after 9 s");
}

#[test]
fn a_node_without_power_is_not_fenced_until_the_cluster_knows() {
    assert_eq!(summary(&["a"], "0 a power-off, 60 b fencing-failed a"), "a is not fenced; db stays down");
}

#[test]
fn only_the_promoted_role_of_a_promotable_clone_is_limited() {
    let clone =
        || Service { id: "db".to_owned(), running_max: None, promoted_max: Some(1), ..Service::default() };
    let start = "-4 b started db, -3 a promoted db, 0 a hangs";

    let fenced = format!("{start}, 9 a power-off, 10 b fencing-succeeded a, 11 b promoted db");
    assert_eq!(
        summary_of(clone(), &["a"], &fenced),
        "a is fenced after 10 s; db is promoted on b after 11 s"
    );
    assert_eq!(
        summary_of(clone(), &["a"], &format!("{start}, 11 b promoted db")),
        "db is promoted on a and b after 11 s"
    );
}

#[test]
fn a_service_that_returns_only_with_the_failed_node_has_not_recovered() {
    let entries = "0 a hangs, 9 a power-off, 12 b fencing-succeeded a, 40 a booted, 45 a started db";
    assert_eq!(summary(&["a"], entries), "db stays down");
}

#[test]
fn after_the_loss_of_the_disks_no_node_may_go_off() {
    assert_eq!(summary(&[], "0 a disks-lost, 0 b disks-lost"), "all nodes and services keep running");
    assert_eq!(summary(&[], "0 a disks-lost, 6 b power-off watchdog"), "b goes off after 6 s");
}

#[test]
fn a_service_that_has_recovered_may_move_back_while_another_is_down() {
    let lines = "a booted, b booted, b started web, a power-off, b fencing-succeeded a, a booted, b stopped web, a started web";
    let timeline = Vec::from_iter(lines.split(", ").map(|line| TimelineEntry::parse(1.0, line).unwrap()));
    let services = ["db", "web"].map(Service::single);
    assert_eq!(
        judge(&timeline, &Expectation { services: &services, idle: &[], losers: vec!["a"] }).summary,
        "db stays down"
    );
}

#[test]
fn a_service_that_was_idle_need_not_run_but_must_not_run_twice() {
    let idle = [Service::single("db")];
    let expectation = Expectation { services: &[], idle: &idle, losers: vec!["a"] };
    let summary = |entries| judge(&TimelineEntry::parse_all(entries), &expectation).summary;

    assert_eq!(
        summary("-9 b booted, 9 a power-off, 10 b fencing-succeeded a"),
        "a is fenced after 10 s; no service moves"
    );
    assert_eq!(summary("1 a started db, 2 b started db"), "db runs on a and b after 2 s");
}

#[test]
fn a_node_local_service_may_stay_down_only_with_its_own_node() {
    let local = || Service { is_node_local: true, ..Service::single("db") };

    let own_node = "0 a hangs, 9 a power-off, 12 b fencing-succeeded a";
    assert_eq!(summary_of(local(), &["a"], own_node), "a is fenced after 12 s; no service moves");
    let other_node = "0 b hangs, 5 a stopped db, 9 b power-off, 12 a fencing-succeeded b";
    assert_eq!(summary_of(local(), &["b"], other_node), "db stays down");
}
