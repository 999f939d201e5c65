//! The suites on a node, judged by its witnesses.

use std::process::Command;

use fencelab_peers::run;
use serde_json::Value;

use crate::fixture::Fixture;
use crate::support::rack::{PASSWORD, TestRack, moves};

#[test]
fn the_agent_that_switches_one_of_two_feeds_is_found_in_emulation_and_confirmed_on_the_node() {
    let rack = TestRack::new();
    rack.expect("lab check", 0, "witness heartbeat: on");
    assert!(moves(&rack.devices).is_empty());
    rack.write("none.toml", "");
    rack.expect("test apc/rpdu --agent fence_apc_snmp --plug 5,6 --action off --fault= --property no-false-off --expected none.toml --json emulated.json", 1, "lie");
    let report: Value = serde_json::from_str(&rack.read("emulated.json")).unwrap();
    let finding =
        format!("--finding {} --report emulated.json", report["findings"][0]["id"].as_str().unwrap());
    let output = rack.expect(
        &rack.plan(&format!("node1 --agent fence_apc_snmp {finding} --json real.json")),
        1,
        "is confirmed on node1",
    );
    assert!(
        output.contains("heartbeat: on")
            && output.contains("plug 11 was on all the time")
            && !output.contains("but plug 3 is on"),
        "{output}"
    );
    assert_eq!(moves(&rack.devices), ["3 off", "3 on"]);
    rack.expect("merge real.json --html real.html", 1, "");
    assert!(rack.read("real.html").contains(">heartbeat</text>"));
    rack.expect(
        &rack.plan(&format!("node1 --agent builtin:fence_apc_snmp {finding}")),
        0,
        "did not occur on node1",
    );
    assert_eq!(
        run(Command::new("grep").args(["-rl", PASSWORD]).current_dir(rack.path(""))).stdout,
        "lab.credentials\n"
    );
}

#[test]
fn a_guest_whose_init_is_the_static_heartbeat_is_rebooted_by_fence_ipmilan() {
    let desk = Fixture::new();
    let kernel = fencelab_guest::GuestImage::ready().unwrap().kernel;
    let made = run(Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../suites/hardware/initrd.sh"))
        .arg(desk.path_text("beat.cpio")));
    assert_eq!(made.code, Some(0), "{}", made.text());
    let guest = format!(
        "qemu-system-x86_64 -m 128 -nodefaults -display none -kernel {} -initrd {} -serial udp:{{beats}}@127.0.0.1:0 \
         -append \"console=ttyS0 quiet no_timer_check cryptomgr.notests initcall_blacklist=crypto_kdf108_init -- --to - --node node1\"",
        kernel.display(),
        desk.path_text("beat.cpio")
    );
    let rack = TestRack::with(desk, &guest);
    rack.use_bmc();
    rack.expect(
        &rack.plan("node1 --agent fence_ipmilan --action reboot --fault= --property no-false-off"),
        0,
        "all passed",
    );
    assert_eq!(rack.states(), "on on on on");
}
