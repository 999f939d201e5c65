//! The tracer is a thread that the clock does not watch, and a traced process waits for it at each signal and at its end.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use fencelab_process::trace;
use tokio::sync::oneshot;

use crate::run::{BOUND, SCENES, variables, with_clock};

/// Returns the output of a traced script, and the whole seconds that it has taken.
fn traced(script: &str) -> (String, u64) {
    with_clock(async |clock| {
        let mut command = trace::command(Path::new("/bin/sh"));
        command.args(["-c", script, &SCENES]).env_clear().envs(variables(clock));
        let (sender, ended) = oneshot::channel();
        let process = trace::spawn(command, move |trace| drop(sender.send(trace))).unwrap();
        let trace = clock.govern(Some(process.id), clock.timeout(BOUND, ended)).await.unwrap();
        let trace = trace.expect("the clock has jumped to the bound").unwrap().unwrap();
        clock.settle().await.unwrap();
        assert!(trace.programs.is_some(), "this system forbids ptrace");
        let mut output = String::new();
        File::from(process.stdout).read_to_string(&mut output).unwrap();
        (output, clock.now().as_secs())
    })
}

#[test]
fn a_traced_parent_sees_each_child_end_before_time_passes() {
    let script = "for it in $(seq 30); do timeout 600 sleep 100 || echo late; done";
    assert_eq!(traced(script), (String::new(), 3000));
}

#[test]
fn the_same_holds_for_children_with_threads() {
    let script = r#"for it in $(seq 20); do "$0" leave || echo failed; done"#;
    assert_eq!(traced(script), (String::new(), 2000));
}
