//! Reproducers of recorded calls, and Linux-HA's plugins. These tests need user namespaces, python3 and
//! net-snmp.

use crate::fixture::{Exit, Fixture};

const PLUGIN: &str = r#"
case $1 in
    gethosts | getconfignames) exit ;;
    getinfo-xml) echo '<parameters><parameter name="stripip"/></parameters>'; exit ;;
esac
[[ $stripip = *:* ]] && server=$stripip || server=$stripip:80
zone=north action=$1 outlet=$2"#;

fn with_plugin() -> Fixture {
    Fixture::with_recorded_call(PLUGIN, "./agent", "stripip={host}:{port}\nplug=3\naction=$action\n")
}

#[track_caller]
fn assert_lie_is_reproduced(fixture: &Fixture, device: &str) {
    fixture.write_lying_copy();
    let line = format!("test {device} ./liar --action off --power on --fault not-done --json lie.json");
    fixture.run(&line).assert_exit(Exit::Findings);

    let id = fixture.read_json("lie.json")["findings"][0]["id"].as_str().unwrap().to_owned();
    fixture.run(&format!("reproduce lie.json {id} -o lie.py")).assert_success();
    fixture.run_command(&mut fixture.shell("python3 lie.py")).assert_prints("BUG:");
}

#[test]
fn a_reproducer_makes_the_recorded_call() {
    let call = "env server={host}:{port} ./agent north 3 $action";

    assert_lie_is_reproduced(
        &Fixture::with_recorded_call("zone=$1 outlet=$2 action=$3", call, ""),
        "./draft",
    );
}

#[test]
fn a_plugin_is_recorded_and_tested_like_an_agent() {
    with_plugin().run("test ./draft ./agent --suite regression --suite conformance").assert_success();
}

#[test]
fn a_plugin_gets_nothing_but_the_answer_from_net_snmp() {
    let fixture = Fixture::new();
    let ask = r#"[ "$(snmpget -m '' -v1 -c "$community" "$stripip" 1.3.6.1.2.1.1.2.0 2>&1 | wc -l)" = 1 ]"#;
    fixture.write_program("plugin", &format!("#!/bin/bash{PLUGIN}\n{ask}\n"));
    fixture.edit("plugin", "<parameters>", r#"<parameters><parameter name="community"/>"#);

    fixture.run("test apc/rpdu ./plugin --action monitor --fault=").assert_success();
}

#[test]
fn a_plugin_needs_no_recording() {
    assert_lie_is_reproduced(&with_plugin(), "./strip");
}

#[test]
fn a_sandbox_has_a_folder_for_locks() {
    let fixture = with_plugin();
    fixture.edit("agent", "zone=north action", "[ -w /run/lock ] || exit 1\nzone=north action");

    fixture.run("test ./strip ./agent --action off --fault=").assert_success();
}

#[test]
fn a_plugin_may_fail_for_a_plug_that_its_host_list_lacks() {
    let plugin = format!("{PLUGIN}\n[[ $2 = 3 ]] || exit 1");
    let input = "stripip={host}:{port}\nhostlist=2 3\nplug=3\naction=$action\n";
    let fixture = Fixture::with_recorded_call(&plugin, "./agent", input);

    let [unlisted, listed] = [1, 2].map(|plug| {
        fixture
            .run_with_report(&format!("test ./draft ./agent --action off --power on --fault= --plug {plug}"))
            .findings()
            .len()
    });

    assert!(unlisted == 0 && listed > 0, "{unlisted} and {listed} findings");
}
