//! Nothing that an agent starts outlives a run, however the run ends.

use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::os::unix::process::ExitStatusExt;
use std::process::{ExitStatus, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::sys::stat::Mode;
use nix::unistd::{Pid, mkfifo};

use crate::fixture::Fixture;
use crate::fixture::agents::PDU;

/// Sends a signal to a hunt whose output nobody reads, while a child of its agent runs in another process group. Returns when that
/// child has ended, which closes its end of a named pipe.
fn end_hunt(fixture: &Fixture, signal: Signal) -> ExitStatus {
    let pipe = fixture.path("pipe");
    mkfifo(&pipe, Mode::S_IRWXU).unwrap();
    // The child computes, because a virtual clock would jump over any wait.
    let hang = format!("\ntimeout 9000 sh -c 'echo; while :; do :; done' >'{}'\n", pipe.display());
    fixture.write_sample_agent(&[("\nlog_in\n", &hang)]);
    let mut hunt =
        fixture.command(&format!("hunt ./fence_mine {PDU} --cases 1 --json r.json --allow-socket pipe"));
    let mut hunt = hunt.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    drop((hunt.stdout.take(), hunt.stderr.take()));
    let mut pipe = BufReader::new(File::open(pipe).unwrap());
    pipe.read_line(&mut String::new()).unwrap();
    kill(Pid::from_raw(hunt.id().cast_signed()), signal).unwrap();
    let status = hunt.wait().unwrap();
    pipe.read_to_end(&mut Vec::new()).unwrap();
    status
}

#[test]
fn a_closed_terminal_or_an_interrupt_leaves_a_report_and_nothing_else() {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).unwrap();
    // Under `nohup` the program keeps ignoring the signal, as it must.
    let hangup = (u64::from_str_radix(ignored.trim(), 16).unwrap() & 1 == 0).then_some(Signal::SIGHUP);
    for signal in [Signal::SIGINT, Signal::SIGTERM].into_iter().chain(hangup) {
        let fixture = Fixture::new();
        assert_eq!(end_hunt(&fixture, signal).code(), Some(8), "{signal}");
        let report = std::fs::read_to_string(fixture.path("r.json")).unwrap();
        assert!(report.contains(r#""reason": "interrupted""#), "{report}");
        assert_eq!(std::fs::read_dir(fixture.path("../tmp")).unwrap().count(), 0);
    }
}

#[test]
fn the_agents_of_a_killed_run_end_too() {
    assert_eq!(end_hunt(&Fixture::new(), Signal::SIGKILL).signal(), Some(Signal::SIGKILL as i32));
}

#[test]
fn a_daemon_that_hides_its_origin_ends_with_the_run() {
    let fixture = Fixture::new();
    let file = fixture.path("pid");
    let daemon = format!(
        "\nmkfifo ready\n(cd /; env -i /usr/bin/timeout 9000 /bin/sh -c 'echo $$ >$0; exec /bin/sleep 9000' \"$HOME/ready\" &) >/dev/null 2>&1\n\
         cat ready >'{}'\nrm ready\nlog_in\n",
        file.display()
    );
    fixture.write_sample_agent(&[("\nlog_in\n", &daemon)]);
    fixture.run(&format!("test ./fence_mine {PDU} --action status --fault=")).assert_success();
    let pid: u32 = std::fs::read_to_string(file).unwrap().trim().parse().unwrap();
    assert!(!std::path::Path::new(&format!("/proc/{pid}")).exists());
}
