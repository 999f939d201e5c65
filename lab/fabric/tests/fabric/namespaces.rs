//! Nodes in namespaces of their own, and programs under a process 1 that reaps no orphans.

use std::path::Path;
use std::process::Command;

use fencelab_fabric::bench::NodeFailure;
use fencelab_peers::{HANG_LIMIT, run};

use crate::{measure, read_report};

/// Each node has an address and a link of its own, which is no loopback.
#[test]
fn nodes_run_in_namespaces_of_their_own() {
    let report = measure(
        "--namespaces --transport udp,multicast,tcp --parts rings --offer flood --sizes 64,4096 --seconds 0.2 --repeat 1",
    );
    assert_eq!(report.transports.len(), 3);
    for tested in &report.transports {
        assert_eq!(tested.cases.len(), 2, "{tested:?}");
        assert!(tested.cases.iter().any(|case| case.median("received").unwrap() > 0.0), "{tested:?}");
    }
    let interface = report.environments[2].interface.as_ref().unwrap();
    assert_eq!((interface.name.as_str(), interface.kind, interface.mtu), ("eth0", 1, 1500));
}

/// Runs a bash script in `folder`, under a process 1 that reaps no orphans. It must succeed and leave no process behind.
fn run_without_reaper(folder: &Path, script: &str) {
    let mut command = Command::new("unshare");
    if !nix::unistd::geteuid().is_root() {
        command.arg("--map-root-user");
    }
    // `timeout` waits only for its own child.
    command.args("--mount --net --pid --fork --kill-child --mount-proc timeout --signal KILL".split(' '));
    command.arg(HANG_LIMIT.as_secs().to_string());
    command.args(["bash", "-c", include_str!("no_reaper.sh"), "bash", script]);
    let ran = run(command.env("FENCELAB", env!("CARGO_BIN_EXE_fencelab")).current_dir(folder));
    assert_eq!(ran.code, Some(0), "{}", ran.text());
}

fn failures_are_noticed_without_a_reaper(transport: &str) {
    let folder = tempfile::tempdir().unwrap();
    let options = "--namespaces --waiting events --parts detection --repeat 1 --detection-token 1000 --json report.json";
    run_without_reaper(
        folder.path(),
        &format!(r#""$FENCELAB" bench fabric --transport {transport} {options}"#),
    );
    let report = read_report(&folder.path().join("report.json"));
    assert_eq!(
        report.transports[0].detection.iter().map(|found| found.how).collect::<Vec<_>>(),
        NodeFailure::ALL
    );
}

#[test]
fn killed_nodes_are_reaped_without_help_from_process_1() {
    failures_are_noticed_without_a_reaper("udp");
}

#[test]
fn killed_nodes_of_corosync_are_reaped_without_help_from_process_1() {
    failures_are_noticed_without_a_reaper("corosync-udpu");
}

#[test]
fn ctrl_c_ends_the_namespaces_without_help_from_process_1() {
    let folder = tempfile::tempdir().unwrap();
    // Like a terminal, it sends the signal to the whole process group. The first line about a ring comes when the nodes exist.
    let script = r#"
        mkfifo progress
        set -m
        "$FENCELAB" bench fabric --namespaces --transport udp --parts rings --seconds 600 --json report.json 2>progress &
        set +m
        exec 3<progress
        until [[ ${line-} == *': ring'* ]]; do read -r line <&3; done
        kill -s INT -- -$!
        wait $! || code=$?
        [ "$code" = 8 ]
    "#;
    run_without_reaper(folder.path(), script);
    assert!(read_report(&folder.path().join("report.json")).interrupted);
}

#[test]
fn an_init_script_that_uses_kill_0_passes_without_help_from_process_1() {
    let folder = tempfile::tempdir().unwrap();
    let service = r#"#!/bin/sh
        runs() { [ -e pid ] && kill -0 "$(cat pid)" 2>/dev/null; }
        start() { runs || { sleep 1000 & echo $! >pid; }; }
        stop() { while runs; do kill "$(cat pid)"; done; rm -f pid; }
        case $1 in
        start) start ;;
        stop) stop ;;
        restart | force-reload) stop && start ;;
        status) runs || if [ -e pid ]; then exit 1; else exit 3; fi ;;
        *) exit 3 ;;
        esac
    "#;
    std::fs::write(folder.path().join("service.txt"), service).unwrap();
    run_without_reaper(
        folder.path(),
        r#"install service.txt service; "$FENCELAB" stack init service --pidfile pid"#,
    );
}
