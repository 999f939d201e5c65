//! A power command that arrives after its own repetition does not outlast the test.

use std::io::{BufRead, BufReader};
use std::process::Child;
use std::time::Duration;

use crate::support::rack::{BMC, ONE_OFF, PDU, TestRack, crash, ends, moves};
use crate::support::time::{advance, in_virtual_time};

/// How late the first command is. Without a wait for it, the whole test would end sooner.
const DELAY: Duration = Duration::from_secs(12);
const WAITING: &str = "may still take effect";

/// Returns a rack at whose device the first command of this kind arrives late.
fn delaying(agent: &str, device: usize, command: &str) -> TestRack {
    let rack = TestRack::for_agent(agent);
    // The relay passes one request at a time, so nothing overtakes there.
    rack.edit("lab.toml", &rack.wire.address.to_string(), &rack.devices.address().to_string());
    rack.edit("lab.toml", "off-within = \"6s\"", "off-within = \"13s\"");
    rack.set_faults(device, &[&format!("delay({DELAY:?})@to-device,{command},first=1")]);
    rack
}

/// Starts a test in which the lab's own "off" is overtaken, and returns when the lab waits for that.
fn start_waiting() -> (TestRack, Child) {
    let rack = delaying("fence_apc_snmp", PDU, "off");
    let mut run = rack.spawn(&rack.plan(ONE_OFF));
    let mut messages = BufReader::new(run.stderr.as_mut().unwrap()).lines();
    assert!(messages.any(|line| line.unwrap().contains(WAITING)));
    (rack, run)
}

#[track_caller]
fn assert_stays(rack: &TestRack, states: &str) {
    advance(DELAY);
    assert_eq!(rack.states(), states);
    rack.expect("lab restore", 0, "nothing to restore");
}

#[test]
fn the_test_waits_for_an_overtaken_off_of_the_agent() {
    in_virtual_time(|| {
        for (agent, device) in [("fence_apc_snmp", PDU), ("fence_ipmilan", BMC)] {
            let rack = delaying(agent, device, "off");
            rack.edit("lab.toml", "cancels = true\n", "");

            rack.expect(
                &rack.plan(&format!("node1 --agent builtin:{agent} --action off --fault=")),
                0,
                WAITING,
            );

            assert_stays(&rack, "on on on on");
        }
    });
}

#[test]
fn the_test_waits_for_an_overtaken_off_of_the_lab_although_the_pdu_can_cancel() {
    in_virtual_time(|| {
        let (rack, run) = start_waiting();

        ends(run, 0, "node1 is on");

        assert_stays(&rack, "on on on on");
    });
}

#[test]
fn the_supervisor_waits_for_an_overtaken_off() {
    in_virtual_time(|| {
        let (rack, mut run) = start_waiting();

        run.kill().unwrap();
        run.wait().unwrap();
        rack.wait_for_supervisor();

        assert_stays(&rack, "on on on on");
    });
}

#[test]
fn restoring_from_the_journal_waits_for_an_overtaken_off() {
    in_virtual_time(|| {
        let (rack, run) = start_waiting();

        crash(run);
        rack.expect("lab restore", 0, WAITING);

        assert_stays(&rack, "on on on on");
    });
}

#[test]
fn an_overtaken_on_of_the_lab_does_not_undo_the_off_of_the_agent() {
    in_virtual_time(|| {
        let rack = delaying("fence_apc_snmp", PDU, "on");
        for outlet in [3, 11] {
            rack.put(&format!("/devices/0/plugs/{outlet}"), r#"{"power":"off"}"#);
        }

        rack.expect(&rack.plan(ONE_OFF), 0, "checks passed");

        assert_stays(&rack, "off off off on");
        assert_eq!(moves(&rack.devices), ["3 off", "11 off", "3 on", "3 off"]);
    });
}
