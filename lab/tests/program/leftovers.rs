//! Nothing that an agent starts outlives a run, however the run ends.

use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::os::unix::process::ExitStatusExt;
use std::process::{ExitStatus, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::sys::stat::Mode;
use nix::unistd::{Pid, mkfifo};

use crate::process::fencelab;
use crate::sample_agent::{AgentFolder, PDU};

/// Sends a signal to a hunt whose output nobody reads, while a child of its agent runs in another process group. Returns when that
/// child has ended, which closes its end of a named pipe.
fn end_hunt(shop: &AgentFolder, signal: Signal) -> ExitStatus {
    let pipe = shop.path().join("pipe");
    let scratch = shop.path().join("tmp");
    mkfifo(&pipe, Mode::S_IRWXU).unwrap();
    std::fs::create_dir(&scratch).unwrap();
    // The child computes, because a virtual clock would jump over any wait.
    let hang = format!("\ntimeout 9000 sh -c 'echo; while :; do :; done' >'{}'\n", pipe.display());
    shop.write_agent(&[("\nlog_in\n", &hang)]);
    let mut hunt = fencelab();
    hunt.args(format!("hunt ./fence_mine {PDU} --cases 1 --json r.json").split(' ')).current_dir(shop.path());
    let mut hunt =
        hunt.env("TMPDIR", &scratch).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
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
        let shop = AgentFolder::new(&[]);
        assert_eq!(end_hunt(&shop, signal).code(), Some(8), "{signal}");
        let report = std::fs::read_to_string(shop.path().join("r.json")).unwrap();
        assert!(report.contains(r#""reason": "interrupted""#), "{report}");
        assert_eq!(std::fs::read_dir(shop.path().join("tmp")).unwrap().count(), 0);
    }
}

#[test]
fn the_agents_of_a_killed_run_end_too() {
    assert_eq!(end_hunt(&AgentFolder::new(&[]), Signal::SIGKILL).signal(), Some(Signal::SIGKILL as i32));
}

#[test]
fn a_daemon_that_hides_its_origin_ends_with_the_run() {
    let shop = AgentFolder::new(&[]);
    let file = shop.path().join("pid");
    let daemon = format!(
        "\nmkfifo ready\n(cd /; env -i /usr/bin/timeout 9000 /bin/sh -c 'echo $$ >$0; exec /bin/sleep 9000' \"$HOME/ready\" &) >/dev/null 2>&1\n\
         cat ready >'{}'\nrm ready\nlog_in\n",
        file.display()
    );
    shop.write_agent(&[("\nlog_in\n", &daemon)]);
    shop.run("r.json", &format!("test ./fence_mine {PDU} --action status --fault=")).expect(0, "");
    let pid: u32 = std::fs::read_to_string(file).unwrap().trim().parse().unwrap();
    assert!(!std::path::Path::new(&format!("/proc/{pid}")).exists());
}
