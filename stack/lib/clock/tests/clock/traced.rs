//! The tracer is a thread that the clock does not watch, and a traced process waits for it at each signal and at its end.

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::time::Duration;

use fencelab_base::process::trace;
use fencelab_clock::start_program;
use nix::sys::ptrace;
use nix::sys::wait::waitpid;
use nix::unistd::Pid;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::sync::oneshot;

use crate::run::{BOUND, Program, SCENES, let_the_keeper_look, variables, with_clock};

/// Returns the output of a traced script, and the whole seconds that it has taken.
fn traced(script: &str) -> (String, u64) {
    with_clock(async |clock| {
        let mut command = trace::command(Path::new("/bin/sh"));
        command.args(["-c", script, &SCENES]).env_clear().envs(variables(clock));
        let (sender, ended) = oneshot::channel();
        let process = start_program(
            || trace::spawn(command, move |trace| drop(sender.send(trace))),
            |process| Some(process.id),
        )
        .unwrap();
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

/// The test itself is the tracer here, so that it can be as slow as one on a busy machine.
#[test]
fn no_time_passes_until_the_tracer_has_reaped_a_child() {
    with_clock(async |clock| {
        let mut program = Program::start(clock, &["sh", "-c", "sh -c 'echo $$; read line'; true"]);
        let parent = &mut program.child;
        let mut lines = BufReader::new(parent.stdout.take().unwrap()).lines();
        let child = Pid::from_raw(lines.next_line().await.unwrap().unwrap().parse().unwrap());
        ptrace::seize(child, ptrace::Options::empty()).expect("this system forbids ptrace");
        drop(parent.stdin.take());
        let leader = parent.id();
        let work = async {
            let_the_keeper_look().await;
            waitpid(child, None).unwrap();
            parent.wait().await.unwrap().success()
        };
        let ended = clock.govern(leader, clock.timeout(BOUND, work)).await;
        assert_eq!((ended, clock.now()), (Ok(Some(true)), Duration::ZERO));
    });
}

#[test]
fn a_traced_parent_sees_children_with_threads_end_before_time_passes() {
    let script = r#"for it in $(seq 20); do "$0" leave || echo failed; done"#;
    assert_eq!(traced(script), (String::new(), 2000));
}
