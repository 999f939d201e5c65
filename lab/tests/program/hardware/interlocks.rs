//! Nothing real moves by accident.

use std::io::{BufRead, BufReader};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::support::rack::{GIVES_UP, ONE_OFF, Rack, emulate, ends, moves};

#[test]
fn a_run_that_is_killed_before_or_after_any_order_is_restored() {
    let kill_at = |order: usize, arrives: bool| {
        let rack = Rack::new();
        if order < 2 && !arrives {
            // Restoring waits that long for a lost order to switch off.
            rack.shorten_off_within();
        }
        let (mut run, held) = rack.wire.hold(order, || rack.spawn(&rack.plan(ONE_OFF)));
        run.kill().unwrap();
        run.wait().unwrap();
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
    };
    std::thread::scope(|scope| {
        (0..8).for_each(|step| drop(scope.spawn(move || kill_at(step / 2, step % 2 == 0))))
    });
}

#[test]
fn a_node_that_was_off_ends_off_even_if_restoring_is_killed_too() {
    let rack = Rack::new();
    for outlet in [3, 11] {
        rack.put(&format!("/devices/0/plugs/{outlet}"), r#"{"power":"off"}"#);
    }
    for (line, arrives) in [(rack.plan(ONE_OFF), true), ("lab restore".to_owned(), false)] {
        let (mut run, held) = rack.wire.hold(0, || rack.spawn(&line));
        run.kill().unwrap();
        run.wait().unwrap();
        if arrives {
            held.deliver();
        }
    }
    assert_eq!(rack.states(), "on on off on");
    rack.expect("lab restore", 0, "node1 is off");
    assert!(rack.states().starts_with("off off off"));
}

#[test]
fn ctrl_c_restores_and_nobody_else_gets_the_outlets_meanwhile() {
    let rack = Rack::new();
    rack.write(
        "other.toml",
        &rack
            .read("lab.toml")
            .replace("node.node1", "node.other")
            .replace("pdu\"", "strip\"")
            .replace("rstrip", "rpdu")
            .replace("[device.pdu]", "[device.strip]\nlogin = 'pdu'"),
    );
    let other = rack.plan(&ONE_OFF.replace("node1", "other --lab other.toml"));
    let (run, held) = rack.wire.hold(1, || rack.spawn(&rack.plan(ONE_OFF)));
    rack.expect(&other, 4, "outlet 3 of strip is reserved by desk/tester");
    kill(Pid::from_raw(run.id().cast_signed()), Signal::SIGINT).unwrap();
    held.deliver();
    ends(run, 8, "node1 is on");
    assert_eq!(moves(&rack.devices), ["11 off", "3 off", "3 on", "11 on"]);
}

#[test]
fn only_the_very_plan_runs_and_only_for_an_hour() {
    let rack = Rack::new();
    rack.expect(&format!("test {ONE_OFF} --lab lab.toml"), 4, "this plan was not run");
    rack.expect(&format!("test {ONE_OFF} --lab lab.toml --plan 7f3a"), 4, "does not exist");
    rack.expect(&rack.plan(ONE_OFF).replace("action off", "action reboot"), 4, "other options");
    let planned = rack.plan(ONE_OFF);
    rack.edit("lab.toml", "= 100", "= 99");
    rack.expect(&planned, 4, "has changed");
    let planned = rack.plan(ONE_OFF);
    let file = format!("state/{}.plan", planned.rsplit(' ').next().unwrap());
    let mut ticket: serde_json::Value = serde_json::from_str(&rack.read(&file)).unwrap();
    ticket["made"] = (ticket["made"].as_f64().unwrap() - 3601.0).into();
    rack.write(&file, &ticket.to_string());
    rack.expect(&planned, 4, "older than an hour");
    rack.expect(&format!("lab plan {ONE_OFF}cut(9)@to-device"), 4, "cannot make the fault");
    rack.expect(&format!("lab plan {ONE_OFF} --option ipport=161"), 4, "past the guard");
    rack.expect(&format!("lab plan {ONE_OFF} --plug 4"), 4, "does not belong to node1");
    assert!(moves(&rack.devices).is_empty());
}

#[test]
fn identities_must_match_and_protection_wins() {
    let rack = Rack::new();
    let right = rack.read("lab.toml");
    for (from, to, words) in [
        ("PDU-0001", "PDU-000", "reports PDU-0001"),
        ("outlet = \"11\"", "outlet = \"12\"", "outlet 12 of pdu is called"),
        ("node1-b", "node2-b", "is called \"node1-b\" on the device"),
        ("PDU-0001\"", "PDU-0002\"\n[protect]\nserials = ['pdu-0001']", "protected serial number"),
    ] {
        rack.write("lab.toml", &right.replace(from, to));
        rack.expect("lab check", 1, words);
        rack.expect(&rack.plan(ONE_OFF), 4, words);
    }
    for protected in ["serials = ['PDU-0001']", "outlets = [{ device = 'pdu', outlet = '11' }]"] {
        rack.write("lab.toml", &format!("{right}[protect]\n{protected}"));
        rack.expect(&format!("lab plan {ONE_OFF}"), 4, "protected, never switched");
    }
    rack.write("lab.toml", &right.replace("allow =", "# allow ="));
    rack.expect(&format!("lab plan {ONE_OFF}"), 4, "only read");
    assert!(moves(&rack.devices).is_empty());
}

#[test]
fn a_device_that_takes_over_the_address_during_a_run_is_not_switched() {
    let (rack, stranger) = (Rack::new(), emulate("apc/rpdu --plug 11=off --serial PDU-0002", 1));
    let before = moves(&stranger);
    let (run, held) = rack.wire.hold(0, || rack.spawn(&rack.plan(ONE_OFF)));
    rack.wire.replug(stranger.address());
    held.deliver();
    ends(run, 4, "reports PDU-0002");
    assert_eq!(moves(&stranger), before);
    rack.wire.replug(rack.devices.address());
    rack.expect(&rack.plan(ONE_OFF), 4, "node1 is broken and stays reserved");
    rack.expect("lab check", 1, "reserved by desk/tester");
    rack.expect("lab restore", 0, "node1 is on");
    assert_eq!(rack.states(), "on on on on");
}

#[test]
fn no_order_passes_that_is_not_in_the_journal() {
    let rack = Rack::new();
    // Restoring waits that long for the order that was dropped.
    rack.shorten_off_within();
    let (run, held) = rack.wire.hold(0, || rack.spawn(&rack.plan(&format!("{ONE_OFF} {GIVES_UP}"))));
    let journal = rack.path("state/PDU-0001.3.journal");
    std::fs::remove_file(&journal).unwrap();
    std::fs::create_dir(&journal).unwrap();
    held.deliver();
    ends(run, 7, "cannot write");
    assert_eq!(moves(&rack.devices), ["11 off"]);
}

#[test]
fn the_cycles_of_an_hour_count_across_runs() {
    let rack = Rack::new();
    rack.edit("lab.toml", "= 100", "= 1");
    rack.expect(&rack.plan(ONE_OFF), 0, "no findings: 5 checks held");
    let mut run = rack.spawn(&rack.plan(ONE_OFF));
    assert!(
        BufReader::new(run.stderr.take().unwrap())
            .lines()
            .any(|line| line.unwrap().contains("until the limits allow"))
    );
    run.kill().unwrap();
    run.wait().unwrap();
    assert_eq!(moves(&rack.devices).len(), 4);
}

#[test]
fn an_agent_cannot_switch_on_too_early() {
    let rack = Rack::new();
    rack.edit("lab.toml", "off-at-least = \"1s\"", "off-at-least = \"20s\"");
    let hasty = ONE_OFF.replace("off", &format!("reboot --option power_wait=0 {GIVES_UP}"));
    rack.expect(&rack.plan(&hasty), 8, "must stay off for 20 s");
    assert_eq!(rack.states(), "on on on on");
}

#[test]
fn a_feed_that_the_file_lacks_accuses_no_agent() {
    let rack = Rack::new();
    rack.edit("lab.toml", r#", { device = "pdu", outlet = "11", name = "node1-b" }"#, "");
    rack.shorten_off_within();

    rack.expect(&rack.plan(ONE_OFF), 8, "is alive although its devices report it off");
    assert_eq!(rack.states(), "on on on on");
}

#[test]
fn unknown_never_passes() {
    let rack = Rack::new();
    rack.edit("lab.toml", "\"25W\"", "\"0W\"");
    rack.shorten_off_within();

    rack.expect(&rack.plan(ONE_OFF), 8, "no witness has proven it off");
    assert_eq!(rack.states(), "on on on on");
}

#[test]
fn a_second_machine_of_the_same_name_stops_the_run() {
    let rack = Rack::new();
    let (run, held) = rack.wire.hold(0, || rack.spawn(&rack.plan(ONE_OFF)));
    let mut twin = rack.spawn(&format!("beat --to {} --node node1", rack.beats));
    held.deliver();
    let ended = std::thread::spawn(|| ends(run, 4, "two machines send beats")).join();
    twin.kill().unwrap();
    twin.wait().unwrap();
    ended.unwrap();
    assert_eq!(rack.states(), "on on on on");
    rack.expect("lab restore node1 --forget", 0, "");
    rack.expect("lab check", 0, "node1: on");
}

#[test]
fn restoring_waits_for_an_order_that_a_slow_device_has_not_carried_out_yet() {
    let rack = Rack::new();
    rack.put("/devices/0/faults", r#"["done-late(3s)@off"]"#);
    let (mut run, held) = rack.wire.hold(0, || rack.spawn(&rack.plan(ONE_OFF)));
    run.kill().unwrap();
    run.wait().unwrap();
    held.deliver();
    rack.expect("lab restore", 0, "node1 is on");
    assert_eq!(moves(&rack.devices), ["11 off", "11 on"]);
}
