//! A test and its supervisor end only when every order was seen done, or was cancelled.

use std::io::{BufRead, BufReader};
use std::process::{Child, Stdio};

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};
use fencelab_peers::run;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};

use crate::support::rack::{BMC, ONE_OFF, PDU, TestRack, crash, ends, get, moves, wait_for_lock};
use crate::support::time::{in_virtual_time, wait_for_rest};

const BY_PDU: &str = "node1 --agent builtin:fence_apc_snmp --fault= --option power_timeout=2";
const BY_BMC: &str = "node1 --agent builtin:fence_ipmilan --fault= --option power_timeout=2";
const OUTSTANDING: &str = "the order \"off\" for bmc is outstanding";

/// Returns a rack whose node is switched by a BMC with this fault. A BMC cannot cancel an order.
fn faulty_bmc(fault: &str) -> TestRack {
    let rack = TestRack::new();
    rack.use_bmc();
    rack.set_faults(BMC, &[fault]);
    rack
}

fn wait_for_supervisor_of_bmc(rack: &TestRack) {
    wait_for_lock(std::fs::File::open(rack.path("state/BMC-0001.1.supervised")).unwrap());
}

/// Sends a signal to a run when it says these words. Returns its exit code and its later messages.
fn signal_at(mut run: Child, words: &str, signal: Signal) -> (Option<i32>, String) {
    let mut messages = BufReader::new(run.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(messages.any(|line| line.contains(words)), "the run has not said {words:?}");
    wait_for_rest();
    kill(Pid::from_raw(run.id().cast_signed()), signal).unwrap();
    (run.wait_with_output().unwrap().status.code(), messages.collect::<Vec<_>>().join(" "))
}

fn count_cancellations(rack: &TestRack) -> usize {
    let log = get(&rack.devices, "/devices/0/requests");
    let cancels = |request: &&Value| request["effect"].to_string().contains("cancel");
    log["requests"].as_array().unwrap().iter().filter(cancels).count()
}

#[test]
fn a_pdu_cancels_the_orders_that_it_has_not_carried_out() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        rack.set_faults(PDU, &["done-late(60m)@off"]);
        let text = run(&mut rack.lab_command(&rack.plan(&format!("{BY_PDU} --action off")))).text();
        assert!(
            text.contains("are cancelled") && text.contains("node1 is on, as its witnesses confirm"),
            "{text}"
        );
        assert!(count_cancellations(&rack) >= 2 && moves(&rack.devices).is_empty());
        rack.expect("lab check", 0, "node1: on");
    });
}

#[test]
fn the_supervisor_outlives_the_test_and_restores_after_the_order() {
    in_virtual_time(|| {
        let rack = faulty_bmc("done-late(60m)@off");
        let planned = rack.plan(&format!("{BY_BMC} --action off"));
        let mut command = rack.lab_command(&planned);
        // Without this variable, the end of a run takes its children for those of an agent.
        command.env_remove("HOME").stdout(Stdio::piped()).stderr(Stdio::piped());
        let (code, text) = signal_at(command.spawn().unwrap(), "stays reserved, because", Signal::SIGINT);
        assert!(
            code == Some(4) && text.contains(OUTSTANDING) && text.contains("The supervisor stays"),
            "{text}"
        );
        rack.expect("lab check", 1, OUTSTANDING);
        rack.expect("lab restore", 4, OUTSTANDING);
        rack.expect(&planned, 4, "The supervisor stays");
        rack.put("/devices/1/plugs/system", r#"{"power":"off"}"#);
        wait_for_supervisor_of_bmc(&rack);
        assert_eq!(rack.states(), "on on on on");
        rack.expect("lab restore", 0, "nothing to restore");
    });
}

#[test]
fn an_order_that_never_comes_keeps_the_node_until_it_is_forgotten() {
    in_virtual_time(|| {
        let rack = faulty_bmc("not-done@off");
        let test = rack.spawn(&rack.plan(&format!("{BY_BMC} --action off")));
        signal_at(test, "Restoring node1", Signal::SIGKILL);
        rack.expect("lab restore", 4, "lab restore node1 --forget");
        rack.expect("lab restore node1 --forget", 0, "");
        wait_for_supervisor_of_bmc(&rack);
        rack.expect("lab check", 0, "node1: on");
    });
}

#[test]
fn an_order_that_the_device_has_refused_keeps_no_node() {
    in_virtual_time(|| {
        for (agent, error) in [("ipmilan", "insufficient-privilege"), ("redfish", "http-403")] {
            let rack = faulty_bmc(&format!("error({error})@off"));
            if agent == "redfish" {
                rack.use_redfish();
            }
            let options = format!("{} --action off", BY_BMC.replace("ipmilan", agent));
            let text = run(&mut rack.lab_command(&rack.plan(&options))).text();
            assert!(text.contains("node1 is on, as") && !text.contains("outstanding"), "{text}");
        }
    });
}

#[test]
fn a_journal_of_an_earlier_release_keeps_its_outstanding_order() {
    in_virtual_time(|| {
        let rack = faulty_bmc("done-late(60m)@off");
        let mut test = rack.spawn(&rack.plan(&format!("{BY_BMC} --action off")));
        let mut messages = BufReader::new(test.stderr.take().unwrap()).lines();
        assert!(messages.any(|line| line.unwrap().contains("Restoring node1")));
        crash(test);
        let name = "state/BMC-0001.1.journal";
        let mut unfinished = serde_json::from_str::<Value>(&rack.read(name)).unwrap()["unfinished"].take();
        unfinished.as_object_mut().unwrap().remove("awaits-order").unwrap();
        let old = json!({"unfinished": unfinished, "cycles": [1e9], "off-since": 1e9, "quiet-at": 1e9, "awaited": ["off", 1e9]});
        rack.write(name, old.to_string());
        rack.expect("lab restore", 4, OUTSTANDING);
        rack.put("/devices/1/plugs/system", r#"{"power":"off"}"#);
        rack.expect("lab restore", 0, "node1 is on");
    });
}

#[test]
fn a_stopped_test_keeps_no_node_off() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        let (test, held) = rack.wire.hold(1, || rack.spawn(&rack.plan(ONE_OFF)));
        kill(Pid::from_raw(test.id().cast_signed()), Signal::SIGSTOP).unwrap();
        held.deliver();
        ends(test, 8, "node1 is on, as its witnesses confirm");
        assert_eq!(moves(&rack.devices), ["11 off", "3 off", "3 on", "11 on"]);
    });
}

/// The unit tests of `fencelab-hardware` try far longer delays and many more orders.
#[test]
fn no_change_of_a_plug_is_left_when_the_test_and_its_supervisor_have_ended() {
    in_virtual_time(|| {
        for seed in 0..6_u64 {
            let mut random = ChaCha8Rng::seed_from_u64(seed);
            let (by_bmc, cycles) = (seed.is_multiple_of(2), seed.is_multiple_of(4));
            let (delay, is_killed) =
                (4_000 + random.next_u32() % 10_000, random.next_u32().is_multiple_of(2));
            let fault = format!("done-late({delay}ms)@{}", if cycles { "cycle" } else { "off" });
            let story = format!("seed {seed}: {fault}, by the BMC: {by_bmc}, killed: {is_killed}");
            let action = if cycles { "reboot --option method=cycle" } else { "off" };
            let rack = if by_bmc { faulty_bmc(&fault) } else { TestRack::new() };
            if !by_bmc {
                rack.edit("lab.toml", "cancels = true\n", "");
                rack.set_faults(PDU, &[&fault]);
            }
            let test = rack
                .spawn(&rack.plan(&format!("{} --action {action}", if by_bmc { BY_BMC } else { BY_PDU })));
            signal_at(test, "Restoring node1", if is_killed { Signal::SIGKILL } else { Signal::SIGCONT });
            if by_bmc {
                wait_for_supervisor_of_bmc(&rack);
                let changes = get(&rack.devices, "/devices/1/timeline")["changes"].as_array().unwrap().len();
                assert_eq!(changes, 2, "{story}");
            } else {
                rack.wait_for_supervisor();
                let offs = moves(&rack.devices).iter().filter(|change| change.ends_with("off")).count();
                assert!(offs > 0 && count_cancellations(&rack) == 0, "{story}");
            }
            assert_eq!(rack.states(), "on on on on", "{story}");
            rack.expect("lab restore", 0, "nothing to restore");
        }
    });
}
