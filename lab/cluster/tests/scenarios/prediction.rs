//! The table of Pacemaker's scheduler. These clusters have a device that cannot be emulated, so no node is booted.

use std::fs;
use std::process::Command;

use serde_json::Value;

const IN_CLOUD: &str = "node 1: alder
node 2: birch
primitive cloud stonith:fence_azure_arm params resourceGroup=north subscriptionId=1 msi=true pcmk_host_map=\"alder:i-1;birch:i-2\" pcmk_delay_max=30
primitive db ocf:heartbeat:pgsql meta priority=10
primitive web ocf:heartbeat:apache
location db-on-alder db 50: alder
location web-on-birch web 50: birch
property cib-bootstrap-options: stonith-enabled=true
";

/// Returns the report for the cluster with further statements.
fn predict(more: &str) -> Value {
    predict_with(more, &[])
}

fn predict_with(more: &str, options: &[&str]) -> Value {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("cluster.txt"), [IN_CLOUD, more].concat()).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_fencelab"));
    let output =
        command.args(["drill", "cluster.txt", "--json"]).args(options).current_dir(&folder).output().unwrap();

    assert_eq!(output.status.code(), Some(8), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Returns each row as the id, the state and the fate after the loss of each node.
fn table(report: &Value) -> Vec<String> {
    let mut rows = Vec::new();
    for row in report["services"].as_array().unwrap() {
        let cells = row["losses"].as_array().unwrap();
        assert!(cells.iter().all(|cell| cell["evidence"] == "predicted"));
        let words = [&row["id"], &row["state"]].into_iter().chain(cells.iter().map(|cell| &cell["fate"]));
        rows.push(Vec::from_iter(words.map(|word| word.as_str().unwrap())).join(" "));
    }
    rows
}

fn advice(report: &Value) -> &str {
    report["answer"]["advice"].as_str().unwrap()
}

#[test]
fn a_service_that_is_ordered_after_a_moving_one_restarts() {
    let report = predict("order db-first Mandatory: db web\n");

    assert_eq!(table(&report), ["db running moves keeps-running", "web running restarts moves"]);
}

#[test]
fn a_forgotten_ban_gets_the_command_of_the_clusters_tool() {
    let report = predict("location cli-ban-db-on-birch db -inf: birch\n");

    assert_eq!(table(&report)[0], "db running stays-down keeps-running");
    assert_eq!(advice(&report).lines().next(), Some("crm configure delete cli-ban-db-on-birch"));
}

#[test]
fn a_ban_that_protects_another_service_is_not_deleted() {
    let report = predict(
        "primitive test lsb:test meta priority=20\nlocation cli-ban-test-on-birch test -inf: birch\n\
         location cli-ban-test-on-alder test -inf: alder\nlocation web-only-on-birch web -inf: alder\n\
         location db-only-on-alder db -inf: birch\ncolocation db-apart -inf: db test\ncolocation web-apart -inf: web test\n",
    );

    assert!(table(&report).contains(&"test not-started".to_owned()));
    assert!(advice(&report).contains("test would otherwise displace"), "{report:#}");
    assert!(!advice(&report).contains("delete cli-ban-test"), "{report:#}");
}

#[test]
fn a_service_that_waits_for_a_disabled_one_is_listed_and_is_no_difference() {
    let report =
        predict("primitive disk lsb:disk meta target-role=Stopped\norder disk-first Mandatory: disk web\n");

    assert_eq!(table(&report), ["db running moves keeps-running", "web not-started", "disk disabled"]);
    assert_eq!(report["differences"], serde_json::json!([]));
}

#[test]
fn an_attribute_of_an_unknown_agent_is_a_condition() {
    let report = predict(
        "primitive health ocf:vendor:health\nclone healths health\n\
         location db-healthy db rule -inf: not_defined fabric or fabric lte 0\n",
    );

    assert_eq!(table(&report)[0], "db running moves keeps-running");
    assert!(report["conditions"].to_string().contains("node attribute fabric"), "{report:#}");
    assert_eq!(report["differences"], serde_json::json!([]));
}

#[test]
fn a_pinned_service_names_the_option_that_declares_it() {
    let pin = "location db-only-on-alder db -inf: birch\n";

    let report = predict(pin);
    assert!(
        advice(&report).contains("`--node-local db`") && !advice(&report).contains("delete"),
        "{report:#}"
    );

    assert_eq!(
        table(&predict_with(pin, &["--node-local", "db"]))[0],
        "db running down-with-node keeps-running"
    );
}

#[test]
fn the_table_knows_whose_loss_ends_quorum() {
    let report = predict(
        "quorum {\nprovider: corosync_votequorum\nauto_tie_breaker: 1\n}\n\
         nodelist {\nnode {\nnodeid: 1\nname: alder\n}\nnode {\nnodeid: 2\nname: birch\n}\n}\n",
    );

    assert_eq!(table(&report)[0], "db running stays-down keeps-running");
    assert!(report["answer"]["what"].as_str().unwrap().contains("loss of quorum"), "{report:#}");
}

#[test]
fn a_pasted_failure_is_applied_or_named() {
    let failure = |key: &str| {
        predict(&format!(
            "Failed Resource Actions:\n  * {key} on birch 'error' (1): call=21, status='complete'\n"
        ))
    };

    assert_eq!(table(&failure("db_start_0"))[0], "db running stays-down keeps-running");
    assert!(failure("web_monitor_10000")["differences"].to_string().contains("web on birch (monitor)"));
}

#[test]
fn a_remote_node_is_named_as_left_out() {
    let report = predict("primitive far ocf:pacemaker:remote params server=192.0.2.7\n");

    assert!(report["differences"].to_string().contains("remote node far"), "{report:#}");
}

#[test]
fn a_loop_of_orders_has_a_reason() {
    let report = predict("order first Mandatory: db web\norder second Mandatory: web db\n");

    assert!(report["differences"].to_string().contains("invalid transition"), "{report:#}");
}
