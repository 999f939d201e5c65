//! `fencelab new` judges agents that run net-snmp's tools, also where no template fits their PDU.

use std::fmt::Write as _;

use crate::fixture::{Exit, Fixture, Run};
use crate::process::{ServingProgram, ask};

const PASSWORD: &str = "Walnut-7731";
const TEST: &str = "--suite conformance --action off --fail-on unsafe";
const REPLAY: &str = "the agent works on a replay of the recordings";

/// The words in capitals stand for its actions, and for the arguments of `snmpset`.
const AGENT: &str = r#"#!/bin/bash
while IFS='=' read -r name value; do printf -v "$name" %s "$value"; done
if [[ $action == metadata ]]; then
    echo '<resource-agent name="fence_pdu"><parameters>' '<parameter name="'{action,ip,ipport,community,plug}'"/>'
    echo '</parameters><actions>' '<action name="'{ACTIONS,metadata}'"/>' '</actions></resource-agent>'
    exit
fi
pdu=.1.3.6.1.4.1.32473.7
snmp() { "snmp$1" -v2c -c "$community" -Oqv -m '' "$ip:$ipport" "${@:2}"; }
case $action in
status) case $(snmp get "$pdu.2.$plug") in 1) ;; 0) exit 2 ;; *) exit 1 ;; esac ;;
off) snmp set SWITCH_OFF >/dev/null ;;
on) snmp set SWITCH_ON >/dev/null ;;
*) exit 1 ;;
esac
"#;

/// Column 3 switches off, column 4 on, and column 6 both. The object 5.0 takes the number of an outlet for off, and 100 more for on.
fn description() -> String {
    let mut text = "format = \"1.0\"\n[device]\nvendor = \"Example\"\nmodel = \"PDU\"\n\
                    provenance = { kind = \"described\", from = [\"a test\"] }\n\
                    [plant]\nplugs = { count = 8, power = \"on\" }\n[face.snmp]\n"
        .to_owned();
    for (arcs, keys) in [
        ("2.{plug}", "shows = { on = 1, off = 0 }"),
        ("3.{plug}", "orders = { off = 0 }"),
        ("4.{plug}", "orders = { on = 0 }"),
        ("6.{plug}", "orders = { off = 0, on = 1 }"),
        ("5.0", "plugs = [\"3\"]\norders = { off = 3, on = 103 }"),
    ] {
        writeln!(text, "[[face.snmp.object]]\noid = \"1.3.6.1.4.1.32473.7.{arcs}\"\n{keys}").unwrap();
    }
    text
}

/// Runs `new` for plug 3, and checks that no other plug has moved.
fn run_new(actions: &str, commands: [&str; 2], options: &str) -> (Fixture, Run) {
    run_agent(&agent(actions, commands), PASSWORD, &format!("community={PASSWORD}"), options)
}

fn agent(actions: &str, [off, on]: [&str; 2]) -> String {
    AGENT.replace("ACTIONS", actions).replace("SWITCH_OFF", off).replace("SWITCH_ON", on)
}

fn run_agent(agent: &str, community: &str, login: &str, options: &str) -> (Fixture, Run) {
    let fixture = Fixture::new();
    fixture.write_program("fence_pdu", agent);
    fixture.write("pdu/device.toml", description());
    let mut emulate = fixture.command("emulate ./pdu --port 0 --control 127.0.0.1:0");
    let mut pdu = ServingProgram::start(emulate.env("FENCELAB_PASSWORD", community));
    let ready = pdu.ready();

    let port = &ready["port"];
    let run = fixture.run_command(&mut fixture.shell(&format!(
        "printf '%s\\n' ip=127.0.0.1 ipport={port} {login} | \"$0\" new --device 127.0.0.1:{port} \
         --link snmp --plug 3 --yes --settle 0s {TEST} --json r.json {options} -- ./fence_pdu"
    )));

    let (_, timeline) = ask(&ready["control"], "GET", "/devices/0/timeline", "", "");
    assert!(timeline["changes"].as_array().unwrap().iter().all(|change| change["plug"] == "3"), "{timeline}");
    (fixture, run)
}

const COLUMNS: [&str; 2] = [r#""$pdu.3.$plug" i 0"#, r#""$pdu.4.$plug" i 0"#];

#[track_caller]
fn assert_follows_its_plug((fixture, run): &(Fixture, Run)) {
    run.assert_success().assert_prints(REPLAY);
    assert_eq!(fixture.read_json("r.json")["coverage"][0]["second-plug"], "4");
}

#[test]
fn off_and_on_may_have_columns_of_their_own() {
    assert_follows_its_plug(&run_new("off,on,status", COLUMNS, ""));
}

#[test]
fn a_row_that_the_agent_does_not_list_is_no_plug() {
    let list = r#"list) snmp walk "$pdu.2" | nl -w1 -s, | tail -n +2 ;;"#;
    let agent = agent("off,on,status,list", [r#""$pdu.6.$plug" i 0"#, r#""$pdu.6.$plug" i 1"#]);
    let agent = agent.replace("*) exit 1 ;;\nesac", &format!("{list}\n*) exit 1 ;;\nesac"));

    let (fixture, run) = run_agent(&agent, PASSWORD, &format!("community={PASSWORD}"), "");

    run.assert_prints("the draft has 7 plugs");
    let draft = fencelab_devices::DeviceSpec::load(&fixture.path("my/pdu")).unwrap();
    assert_eq!(draft.plant.index("1"), None);
}

#[test]
fn an_agent_needs_no_status() {
    assert_follows_its_plug(&run_new("off,on", COLUMNS, "--state on"));
}

#[test]
fn an_agent_may_have_a_usual_community_built_in() {
    let agent = agent("off,on,status", COLUMNS).replace(",community,", ",").replace("$community", "private");

    assert_follows_its_plug(&run_agent(&agent, "private", "", ""));
}

#[test]
fn the_plug_may_be_in_the_written_value() {
    let commands = [r#""$pdu.5.0" i "$plug""#, r#""$pdu.5.0" i $((plug + 100))"#];

    assert_follows_its_plug(&run_new("off,on,status", commands, ""));
}

#[test]
fn a_command_that_is_fixed_to_the_spare_plug_is_unsafe() {
    let (_, run) = run_new("off,on,status", [r#""$pdu.3.3" i 0"#, COLUMNS[1]], "");

    run.assert_exit(Exit::Findings).assert_prints("as it does for plug 3");
}
