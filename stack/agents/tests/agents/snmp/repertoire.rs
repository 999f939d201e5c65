//! Every action of the SNMP agents on each model of device, and the ways to name a plug.

use fencelab_devices::Power;
use fencelab_wire::snmp::Value;

use crate::{
    emulated::{PASSWORD, USER, expect, expect_failure},
    snmp::{
        bench::{RELAY_PRIVACY, SnmpBench},
        models::{
            CISCO_MDS, EATON_SWITCHED, IF_MIB, LINDY, MASTER_SWITCH_PLUS, MODELS, RACK_PDU, UNKNOWN_APC_PDU,
        },
    },
};

#[test]
fn every_kind_of_device_does_every_action_over_every_version() {
    for model in MODELS.iter() {
        for version in ["1", "2c", "3"] {
            let mut bench = SnmpBench::new(&model.spec);
            for plug in model.plug_options {
                let play = |bench: &mut SnmpBench, action: &str| {
                    bench.play_version(model.agent, version, &["-n", plug, "-o", action, "--power-wait=0"])
                };
                expect(&play(&mut bench, "status"), 0, "Status: ON\n");
                expect(&play(&mut bench, "on"), 0, "Success: Already ON\n");
                let earlier_changes = bench.changes().len();
                expect(&play(&mut bench, "off"), 0, "Success: Powered OFF\n");
                assert_eq!(bench.plugs_off(), [model.plug()], "{} {version}: no other plug", model.agent);
                expect(&play(&mut bench, "status"), 2, "Status: OFF\n");
                expect(&play(&mut bench, "off"), 0, "Success: Already OFF\n");
                expect(&play(&mut bench, "monitor"), 0, "");
                expect(&play(&mut bench, "on"), 0, "Success: Powered ON\n");
                if model.is_fabric() {
                    expect(&play(&mut bench, "disable"), 0, "Success: Powered OFF\n");
                    expect(&play(&mut bench, "enable"), 0, "Success: Powered ON\n");
                    assert_eq!(play(&mut bench, "reboot").outcome.exit, 1, "a fabric has no reboot");
                } else {
                    expect(&play(&mut bench, "reboot"), 0, "Success: Rebooted\n");
                }
                assert!(bench.plugs_off().is_empty());
                assert_eq!(bench.changes().len() - earlier_changes, 4, "{} {version}", model.agent);
            }
        }
    }
}

#[test]
fn every_kind_lists_its_plugs_and_their_states() {
    for model in MODELS.iter() {
        for version in ["1", "2c", "3"] {
            let mut bench = SnmpBench::new(&model.spec);
            let own = model.plug();
            bench.set_power(own, Power::Off);
            let list = bench.play_version(model.agent, version, &["-o", "list"]);
            assert_eq!(list.outcome.exit, 0, "{list:?}");
            assert_eq!(list.outcome.stdout.lines().count(), model.list_length, "{list:?}");
            assert!(list.outcome.stdout.lines().any(|line| line == model.listed), "{list:?}");
            let states = bench.play_version(model.agent, version, &["-o", "list-status"]).outcome.stdout;
            for (line, listed) in states.lines().zip(list.outcome.stdout.lines()) {
                let state = if listed == model.listed { "OFF" } else { "ON" };
                assert_eq!(line, format!("{listed},{state}"));
            }
            expect(&bench.play_version(model.agent, version, &["-o", "monitor"]), 0, "");
        }
    }
}

#[test]
fn what_is_listed_can_be_asked_for() {
    for model in MODELS.iter() {
        let mut bench = SnmpBench::new(&model.spec);
        let list = bench.play(model.agent, &["-o", "list"]).outcome.stdout;
        for line in list.lines() {
            let plug = line.split(',').next().unwrap();
            if model.spec.plant.index(plug).is_none() {
                // A switch also lists interfaces that are not ports, such as a VLAN. They are always up.
                expect(&bench.play(model.agent, &["-o", "status", "-n", plug]), 0, "Status: ON\n");
                continue;
            }
            bench.set_power(plug, Power::Off);
            expect(&bench.play(model.agent, &["-o", "status", "-n", plug]), 2, "Status: OFF\n");
            bench.set_power(plug, Power::On);
        }
    }
}

#[test]
fn several_plugs_at_once() {
    for (agent, spec, plugs) in [
        ("fence_apc_snmp", &RACK_PDU, ["3", "4", "24"]),
        ("fence_apc_snmp", &MASTER_SWITCH_PLUS, ["1:3", "2:3", "3:8"]),
        ("fence_lindypdu", &LINDY, ["1:3", "1:4", "1:8"]),
        ("fence_cisco_mds", &CISCO_MDS, ["fc1/3", "fc1/4", "fc1/24"]),
        ("fence_ifmib", &IF_MIB, ["GigabitEthernet0/1", "GigabitEthernet0/2", "GigabitEthernet0/24"]),
    ] {
        // It is harder if the device shows each order late, above all where one string holds all plugs.
        let mut bench = SnmpBench::new(spec).with_faults("done-late(3s)");
        let all = plugs.join(",");
        expect(&bench.play(agent, &["-n", &all, "-o", "off"]), 0, "Success: Powered OFF\n");
        assert_eq!(bench.plugs_off(), plugs);
        expect(&bench.play(agent, &["-n", &all, "-o", "status"]), 2, "Status: OFF\n");
        bench.set_power(plugs[1], Power::On);
        expect(&bench.play(agent, &["-n", &all, "-o", "status"]), 0, "Status: ON\n");
        expect(&bench.play(agent, &["-n", &all, "-o", "on"]), 0, "Success: Powered ON\n");
        assert!(bench.plugs_off().is_empty());
    }
}

#[test]
fn argv_and_stdin_are_the_same_run() {
    for model in MODELS.iter() {
        for action in ["status", "off", "list-status"] {
            let mut argv = SnmpBench::new(&model.spec);
            let by_argv = argv.play(model.agent, &["-n", model.plug_options[0], "-o", action]);
            let mut stdin = SnmpBench::new(&model.spec);
            let plug = model.plug_options[0];
            let text = format!(
                "action={action}\nipaddr=pdu\nport={plug}\nsnmp_version=2C\ncommunity={PASSWORD}\nnodename=x\n"
            );
            assert_eq!(stdin.run_with_stdin(model.agent, text).outcome, by_argv.outcome);
            assert_eq!(argv.requests(), stdin.requests(), "to the microsecond");
        }
    }
}

#[test]
fn secrets_may_come_from_scripts() {
    // The relay's user has two different passphrases.
    let mut bench = SnmpBench::rewriting(&RACK_PDU, |_, answer| Some(answer));
    bench.world.script("auth", format!("{PASSWORD}\n"));
    bench.world.script("priv", format!("{RELAY_PRIVACY}\n"));
    let args = [
        "-a", "pdu", "-d", "3", "-l", USER, "-S", "auth", "-R", "priv", "-b", "sha-256", "-B", "aes", "-n",
        "1",
    ];
    // Both scripts together select the level authPriv.
    let ran = bench.run_with_args("fence_apc_snmp", &[&args[..], &["-o", "status", "-v"]].concat());
    expect(&ran, 0, "Status: ON\n");
    bench.assert_hidden(RELAY_PRIVACY, &ran);
}

#[test]
fn a_wrong_login_fails_with_its_reason() {
    let mut bench = SnmpBench::new(&RACK_PDU);
    let ran = bench.play("fence_apc_snmp", &["-c", "wrong-community", "-n", "1", "-o", "status"]);
    expect_failure(&ran, "reach", "a wrong community or version looks so");
    assert!((8.0..9.0).contains(&ran.seconds), "login and shell timeout together: {}", ran.seconds);
    for (args, seen) in [
        (["-l", "nobody"], "user"),
        (["-p", "wrong-password"], ""),
        (["-P", "wrong-privacy"], ""),
        (["-E", "authNoPriv"], ""),
    ] {
        let args = [&args[..], &["-n", "1", "-o", "off"]].concat();
        let ran = bench.play_version("fence_apc_snmp", "3", &args);
        assert_eq!(ran.outcome.exit, if args[1] == "authNoPriv" { 0 } else { 1 }, "{args:?}: {ran:?}");
        if ran.outcome.exit != 0 {
            let line = ran.outcome.stderr.lines().last().unwrap();
            assert!(line.to_lowercase().contains(seen), "{line}");
        }
    }
}

#[test]
fn a_device_that_is_not_known_is_not_taken_for_another() {
    // The agent tries an unknown PDU of APC as the oldest model, and says so.
    let mut bench = SnmpBench::new(&UNKNOWN_APC_PDU);
    let ran = bench.play("fence_apc_snmp", &["-n", "3", "-o", "off"]);
    expect(&ran, 0, "Success: Powered OFF\n");
    assert!(
        ran.outcome.stderr.contains("which this agent does not know; it is tried as APC MasterSwitch"),
        "{ran:?}"
    );
    // A device that has none of its objects is no PDU of APC's, whatever missing_as_off says.
    let mut bench = SnmpBench::new(&CISCO_MDS);
    for agent in ["fence_apc_snmp", "fence_ipdu"] {
        let ran = bench.play(agent, &["-n", "3", "-o", "off", "--missing-as-off"]);
        expect_failure(&ran, "command", "so it is no ");
    }
    for agent in ["fence_eaton_snmp", "fence_lindypdu"] {
        let ran = bench.play(agent, &["-n", "3", "-o", "off", "--missing-as-off"]);
        expect_failure(&ran, "parse", "this agent knows ");
    }
    // An outlet that a device of unknown kind does not have is not off either.
    let mut bench = SnmpBench::new(&UNKNOWN_APC_PDU);
    let ran = bench.play("fence_apc_snmp", &["-n", "9", "-o", "off", "--missing-as-off"]);
    expect_failure(&ran, "command", "the device has no such plug");
}

#[test]
fn a_plug_that_is_not_there_is_off_only_with_missing_as_off() {
    for (agent, spec, plug) in [
        ("fence_apc_snmp", &RACK_PDU, "25"),
        ("fence_apc_snmp", &MASTER_SWITCH_PLUS, "4:1"),
        ("fence_eaton_snmp", &EATON_SWITCHED, "37"),
        // The device has an object for this one, which says that it is absent.
        ("fence_eaton_snmp", &EATON_SWITCHED, "25"),
        ("fence_lindypdu", &LINDY, "9"),
        ("fence_cisco_mds", &CISCO_MDS, "fc3/1"),
    ] {
        for version in ["1", "2c"] {
            let mut bench = SnmpBench::new(spec);
            let mut play =
                |args: &[&str]| bench.play_version(agent, version, &[&["-n", plug], args].concat());
            for action in ["status", "off", "on"] {
                expect_failure(&play(&["-o", action]), "command", "");
            }
            let ran = play(&["-o", "off", "--missing-as-off"]);
            expect(&ran, 0, "Success: Already OFF\n");
            assert!(ran.outcome.stderr.contains("is not known to the device"), "{ran:?}");
            assert!(bench.plugs_off().is_empty() && bench.orders().is_empty());
        }
    }
    // A name may be misspelt: it is never off.
    let mut bench = SnmpBench::new(&RACK_PDU);
    let ran = bench.play("fence_apc_snmp", &["-n", "Outlet", "-o", "off", "--missing-as-off"]);
    expect_failure(&ran, "command", "no plug of the device is called Outlet");
}

#[test]
fn a_name_must_be_that_of_one_plug() {
    let mut bench =
        SnmpBench::overriding(&RACK_PDU, "1.3.6.1.4.1.318.1.1.12.3.5.1.1.2.9", Value::text("Outlet 7"));
    let ran = bench.play("fence_apc_snmp", &["-n", "Outlet 7", "-o", "off"]);
    expect_failure(&ran, "command", "Outlet 7 is the name of 2 plugs (7, 9); use the plug's number");
    assert!(bench.orders().is_empty());

    let mut bench =
        SnmpBench::overriding(&IF_MIB, "1.3.6.1.2.1.2.2.1.2.10101", Value::text("GigabitEthernet0/7"));
    expect_failure(
        &bench.play("fence_ifmib", &["-n", "GigabitEthernet0/7", "-o", "off"]),
        "command",
        "(10101, 10107)",
    );
    let list = bench.play("fence_ifmib", &["-o", "list"]).outcome.stdout;
    assert!(
        list.contains("10101,node1\n") && list.contains("10107,node7\n"),
        "each is listed by its index: {list}"
    );
}

#[test]
fn plugs_that_mean_nothing_are_refused_before_anything_moves() {
    for (agent, spec, plug) in [
        ("fence_cisco_mds", &CISCO_MDS, "7"),
        ("fence_cisco_mds", &CISCO_MDS, "fc1/0"),
        ("fence_eaton_snmp", &EATON_SWITCHED, "one"),
        ("fence_apc_snmp", &RACK_PDU, "2:7"),
        ("fence_lindypdu", &LINDY, "0"),
    ] {
        let mut bench = SnmpBench::new(spec);
        let ran = bench.play(agent, &["-n", plug, "-o", "off"]);
        assert_eq!(ran.outcome.exit, 1, "{agent} {plug}: {ran:?}");
        assert!(bench.orders().is_empty(), "{agent} {plug}");
    }
}

#[test]
fn the_switch_of_a_plain_number_is_the_one_of_the_option() {
    let mut bench = SnmpBench::new(&LINDY);
    expect(&bench.play("fence_lindypdu", &["-s", "1", "-n", "7", "-o", "off"]), 0, "Success: Powered OFF\n");
    assert_eq!(bench.plugs_off(), ["1:7"]);
    expect_failure(
        &bench.play("fence_lindypdu", &["-s", "3", "-n", "7", "-o", "off"]),
        "command",
        "no switch 3",
    );
    let list = bench.play("fence_lindypdu", &["-s", "all", "-o", "list-status"]);
    assert!(
        list.outcome.stdout.contains("1:7,Outlet17,OFF\n")
            && list.outcome.stdout.contains("1:8,Outlet18,ON\n"),
        "{list:?}"
    );
    expect_failure(
        &bench.play("fence_lindypdu", &["-s", "all", "-n", "7", "-o", "off"]),
        "options",
        "on which switch",
    );
    // A number on a MasterSwitch plus means the first switch, as in ClusterLabs' agent.
    let mut bench = SnmpBench::new(&MASTER_SWITCH_PLUS);
    expect(&bench.play("fence_apc_snmp", &["-n", "7", "-o", "off"]), 0, "Success: Powered OFF\n");
    assert_eq!(bench.plugs_off(), ["1:7"]);
}

#[test]
fn the_default_action_of_a_fabric_is_off() {
    let mut bench = SnmpBench::new(&CISCO_MDS);
    expect(&bench.play("fence_cisco_mds", &["-n", "FC1/3"]), 0, "Success: Powered OFF\n");
    assert_eq!(bench.plugs_off(), ["fc1/3"]);
}

#[test]
fn a_run_is_decided_by_its_inputs() {
    let once = || {
        let mut bench = SnmpBench::new(&RACK_PDU);
        let ran = bench.play_version("fence_apc_snmp", "3", &["-n", "Outlet 7", "-o", "reboot", "-v"]);
        (ran.outcome, bench.requests())
    };
    assert_eq!(once(), once());
}
