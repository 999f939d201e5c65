//! A node gets its former state back, however its test ends.

use std::io::{BufRead, BufReader, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use fencelab_base::process::GroupId;
use fencelab_peers::run;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

use crate::support::rack::{
    FENCELAB, GIVES_UP, ONE_OFF, PASSWORD, PDU, TestRack, crash, emulate, ends, find_supervisor, moves,
    wait_for_lock,
};
use crate::support::time::in_virtual_time;

/// Ends a run at each of its four orders, and gives no further command.
fn is_restored_after(end: impl Fn(&mut Child), check: impl Fn(&TestRack)) {
    for order in 0..4 {
        let rack = TestRack::new();
        let mut command = rack.lab_command(&rack.plan(ONE_OFF));
        command.process_group(0).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let (mut run, held) = rack.wire.hold(order, || command.spawn().unwrap());
        end(&mut run);
        held.deliver();
        run.wait_with_output().unwrap();
        rack.wait_for_supervisor();
        assert_eq!(rack.states(), "on on on on", "order {order}");
        assert_eq!(moves(&rack.devices).last().unwrap(), "11 on", "order {order}");
        check(&rack);
    }
}

fn is_released(rack: &TestRack) {
    rack.expect("lab restore", 0, "nothing to restore");
}

/// Sends a signal to the whole process group, as a terminal does.
fn signal(run: &Child, signal: Signal) {
    GroupId::from_leader(run.id()).signal(signal).unwrap();
}

fn close_output(run: &mut Child) {
    (run.stdout, run.stderr) = (None, None);
}

#[test]
fn ctrl_c_restores_although_it_ends_the_reader_of_the_output_too() {
    in_virtual_time(|| {
        let end = |run: &mut Child| {
            close_output(run);
            signal(run, Signal::SIGINT);
        };
        is_restored_after(end, is_released);
    });
}

#[test]
fn a_hangup_restores() {
    in_virtual_time(|| {
        is_restored_after(|run| signal(run, Signal::SIGHUP), is_released);
    });
}

#[test]
fn a_kill_restores() {
    in_virtual_time(|| {
        is_restored_after(|run| signal(run, Signal::SIGKILL), is_released);
    });
}

#[test]
fn a_closed_pipe_restores() {
    in_virtual_time(|| {
        is_restored_after(close_output, is_released);
    });
}

#[test]
fn a_full_disk_restores() {
    in_virtual_time(|| {
        let forbid_writing = |test: &mut Child| {
            for pid in [find_supervisor(test).to_string(), test.id().to_string()] {
                assert_eq!(run(Command::new("prlimit").args(["--fsize=0", "--pid", &pid])).code, Some(0));
            }
        };
        // The journal could not be closed.
        is_restored_after(forbid_writing, |rack| drop(rack.expect("lab restore", 0, "node1 is on")));
    });
}

#[test]
fn the_supervisor_needs_no_files_and_ignores_signals() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        let (mut run, held) = rack.wire.hold(1, || rack.spawn(&rack.plan(ONE_OFF)));
        let lock = std::fs::File::open(rack.path("state/PDU-0001.3.supervised")).unwrap();
        for signal in [Signal::SIGHUP, Signal::SIGINT, Signal::SIGQUIT, Signal::SIGTERM] {
            kill(find_supervisor(&run), signal).unwrap();
        }
        for file in ["lab.toml", "lab.credentials"] {
            std::fs::remove_file(rack.path(file)).unwrap();
        }
        std::fs::rename(rack.path("state"), rack.path("gone")).unwrap();
        run.kill().unwrap();
        run.wait().unwrap();
        held.deliver();
        wait_for_lock(lock);
        assert_eq!(moves(&rack.devices), ["11 off", "3 off", "3 on", "11 on"]);
    });
}

#[test]
fn a_test_without_its_supervisor_switches_nothing_more() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        let (run, held) = rack.wire.hold(0, || rack.spawn(&rack.plan(&format!("{ONE_OFF} {GIVES_UP}"))));
        kill(find_supervisor(&run), Signal::SIGKILL).unwrap();
        rack.wait_for_supervisor();
        held.deliver();
        ends(run, 8, "the supervisor has ended");
        assert_eq!(moves(&rack.devices), ["11 off", "11 on"]);
    });
}

#[test]
fn a_command_waits_for_the_supervisor() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        let (mut run, held) = rack.wire.hold(1, || rack.spawn(&rack.plan(ONE_OFF)));
        run.kill().unwrap();
        run.wait().unwrap();
        let mut restore = rack.spawn("lab restore");
        let mut messages = BufReader::new(restore.stderr.take().unwrap()).lines();
        assert!(messages.next().unwrap().unwrap().contains("Waiting for the supervisor"));
        held.deliver();
        assert!(messages.any(|line| line.unwrap().contains("was restored in the meantime")));
        assert!(restore.wait().unwrap().success());
        assert_eq!(rack.states(), "on on on on");
    });
}

/// Returns a rack whose node is off after a crash.
fn crashed() -> TestRack {
    let rack = TestRack::new();
    rack.edit("lab.toml", "[limits]", &format!("# The community is {PASSWORD}.\n[limits]"));
    let (run, held) = rack.wire.hold(1, || rack.spawn(&rack.plan(ONE_OFF)));
    crash(run);
    held.deliver();
    rack
}

const SECOND_FEED: &str = r#", { device = "pdu", outlet = "11", name = "node1-b" }"#;

#[test]
fn the_journal_restores_whatever_the_file_says_today() {
    in_virtual_time(|| {
        for (from, to, names) in [
            (SECOND_FEED, "", ""),
            ("PDU-0001", "PDU-0002", " node1"),
            ("node.node1", "node.alpha", " node1"),
            ("node.node1", "node.alpha", " alpha"),
            ("[limits]", "[limits", ""),
            ("", "", ""),
        ] {
            let rack = crashed();
            assert!(!rack.read("state/PDU-0001.3.journal").contains(PASSWORD));
            match from {
                "" => std::fs::remove_file(rack.path("lab.toml")).unwrap(),
                _ => rack.edit("lab.toml", from, to),
            }
            rack.expect(&format!("lab restore{names}"), 0, "node1 is on, as its witnesses confirm");
            assert_eq!(rack.states(), "on on on on", "{from} -> {to}");
        }
    });
}

#[test]
fn a_journal_of_an_earlier_release_restores_all_its_outlets_or_fails() {
    in_virtual_time(|| {
        let rack = crashed();
        for name in ["state/PDU-0001.3.journal", "state/PDU-0001.11.journal"] {
            let mut journal: Value = serde_json::from_str(&rack.read(name)).unwrap();
            journal["unfinished"].as_object_mut().unwrap().remove("snapshot").unwrap();
            rack.write(name, journal.to_string());
        }
        let right = rack.read("lab.toml");
        rack.edit("lab.toml", SECOND_FEED, "");
        rack.expect("lab restore", 4, "node1 is not restored");
        rack.write("lab.toml", &right);
        rack.expect("lab restore", 0, "node1 is on");
        assert_eq!(rack.states(), "on on on on");
        rack.write("state/PDU-0001.3.journal", "{");
        assert!(!rack.expect("lab restore", 7, "cannot read").contains("nothing to restore"));
    });
}

/// Returns a rack whose node was found off, and is on after a crash.
fn crashed_while_on() -> TestRack {
    let rack = TestRack::new();
    for outlet in [3, 11] {
        rack.put(&format!("/devices/0/plugs/{outlet}"), r#"{"power":"off"}"#);
    }
    let (run, held) = rack.wire.hold(0, || rack.spawn(&rack.plan(ONE_OFF)));
    crash(run);
    held.deliver();
    rack
}

#[test]
fn restoring_switches_nothing_off_that_is_protected_or_belongs_to_another_machine_today() {
    in_virtual_time(|| {
        let rack = crashed_while_on();
        let right = rack.read("lab.toml");
        std::fs::create_dir(rack.path("elsewhere")).unwrap();
        let protected = format!("{right}[protect]\noutlets = [{{ device = 'pdu', outlet = 3 }}]\n");
        for text in [protected.clone(), format!("{protected}[device.unfinished]")] {
            rack.write("lab.toml", &text);
            let ran =
                run(rack.lab_command("lab restore --state ../state").current_dir(rack.path("elsewhere")));
            assert!(ran.code == Some(4) && ran.text().contains("is not switched off"), "{}", ran.text());
        }
        assert_eq!(rack.states(), "on on off on");
        let nodes = "[node.db]\nplugs = [3, 11]\npower = '{true|false}'";
        rack.write("db.toml", nodes);
        let recabled =
            emulate(&format!("apc/rpdu --serial PDU-0001 --nodes {}", rack.path_text("db.toml")), 1);
        rack.wire.replug(recabled.address());
        for text in [right.replace("node1", "db"), right.replace("node1-", "db-")] {
            rack.write("lab.toml", &text);
            rack.expect("lab restore", 4, "is called \"db-a\" on the device");
        }
        assert!(moves(&recabled).is_empty());
    });
}

#[test]
fn restoring_tries_again_while_a_device_does_not_answer_as_it_should() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        let other = emulate("eaton/managed-epdu", 1);
        let (mut run, held) = rack.wire.hold(1, || rack.spawn(&rack.plan(ONE_OFF)));
        kill(Pid::from_raw(run.id().cast_signed()), Signal::SIGINT).unwrap();
        rack.wire.replug(other.address());
        held.deliver();
        let mut messages = BufReader::new(run.stderr.take().unwrap()).lines();
        assert!(messages.any(|line| line.unwrap().contains("Trying again")));
        rack.wire.replug(rack.devices.address());
        run.wait_with_output().unwrap();
        assert_eq!(rack.states(), "on on on on");
    });
}

#[test]
fn a_reader_that_has_stopped_reading_keeps_no_node_off() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        let (reader, full) = UnixStream::pair().unwrap();
        full.set_nonblocking(true).unwrap();
        while (&full).write(b"x").is_ok() {}
        full.set_nonblocking(false).unwrap();
        let mut command = rack.lab_command(&rack.plan(ONE_OFF));
        command.stdout(Stdio::null()).stderr(OwnedFd::from(full));
        let (mut run, held) = rack.wire.hold(3, || command.spawn().unwrap());
        held.deliver();
        rack.wait_for_supervisor();
        assert_eq!(rack.states(), "on on on on");
        drop(reader);
        assert!(run.wait().unwrap().success());
    });
}

#[test]
fn the_journal_restores_on_a_full_disk() {
    in_virtual_time(|| {
        let rack = crashed();
        let mut restore = Command::new("sh");
        restore.args(["-c", "trap '' XFSZ; ulimit -f 0; exec \"$0\" lab restore --state state", FENCELAB]);
        let output = restore.current_dir(rack.path("")).output().unwrap();
        let messages = String::from_utf8(output.stderr).unwrap();
        assert!(messages.contains("node1 is restored, but stays reserved"), "{messages}");
        assert_eq!(rack.states(), "on on on on");
    });
}

#[test]
fn restoring_switches_without_witnesses_but_claims_no_success() {
    in_virtual_time(|| {
        let rack = crashed();
        let port = std::net::UdpSocket::bind(&rack.beats).unwrap();
        rack.expect("lab restore", 4, "cannot listen for the beats");
        assert_eq!(rack.states(), "on on on on");
        drop(port);
        rack.expect("lab restore", 0, "node1 is on");
    });
}

#[test]
fn after_a_crash_before_or_after_any_order_the_journal_restores() {
    in_virtual_time(|| {
        for (order, arrives) in (0..4).flat_map(|order| [(order, true), (order, false)]) {
            let rack = TestRack::new();
            let (run, held) = rack.wire.hold(order, || rack.spawn(&rack.plan(ONE_OFF)));
            crash(run);
            if arrives {
                held.deliver();
                rack.expect("lab restore", 0, "node1 is on, as its witnesses confirm");
            } else {
                drop(held);
                // Any later test restores first, even one that may not run.
                rack.expect(
                    &format!("test {ONE_OFF} --lab lab.toml"),
                    4,
                    "node1 is on, as its witnesses confirm",
                );
            }
            assert_eq!(rack.states(), "on on on on", "order {order}");
            rack.expect("lab restore", 0, "nothing to restore");
        }
    });
}

#[test]
fn a_node_that_was_off_ends_off_even_if_restoring_is_killed_too() {
    in_virtual_time(|| {
        let rack = crashed_while_on();
        let (mut run, held) = rack.wire.hold(0, || rack.spawn("lab restore"));
        run.kill().unwrap();
        run.wait().unwrap();
        drop(held);
        assert_eq!(rack.states(), "on on off on");
        rack.expect("lab restore", 0, "node1 is off");
        assert!(rack.states().starts_with("off off off"));
    });
}

#[test]
fn restoring_waits_for_an_order_that_a_slow_device_has_not_carried_out_yet() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        rack.set_faults(PDU, &["done-late(3s)@off"]);
        let (mut run, held) = rack.wire.hold(0, || rack.spawn(&rack.plan(ONE_OFF)));
        run.kill().unwrap();
        run.wait().unwrap();
        held.deliver();
        rack.wait_for_supervisor();
        assert_eq!(moves(&rack.devices), ["11 off", "11 on"]);
    });
}
