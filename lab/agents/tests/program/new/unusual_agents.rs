//! `fencelab new` with plugins, fabric agents, programs and serial lines.

use fencelab_peers::HANG_LIMIT;

use super::{AGENT, AGREED, PASSWORD, SHORT_TEST, Site, USUAL, shared};
use crate::fixture::{Exit, Fixture};
use crate::process::ServingProgram;

/// A Linux-HA plugin that fails to describe itself.
const MUTE_PLUGIN: &str = "#!/bin/sh\ncase $1 in gethosts | getconfignames | getinfo-xml) exit 1 ;; esac\n";

#[test]
fn a_plugin_that_is_set_up_for_another_node_is_refused() {
    let site = Site::new();
    site.fixture.write_program("fence_web", MUTE_PLUGIN);

    let run = site.run_agent(AGREED, "<<END\nservername=5\npassword=x\nplug=3\nEND");

    run.assert_exit(Exit::Usage).assert_prints("not in the plugin's `servername`");
}

#[test]
fn a_plugin_for_one_node_needs_no_plug_and_its_node_is_no_password() {
    let site = Site::new();
    site.fixture.write_program("fence_web", MUTE_PLUGIN);

    let run = site.run_agent("--link http --state on", "<<END\nhostname=node1\nEND");

    run.assert_exit(Exit::Refused).assert_prints("SWITCH plug node1 off and on");
    site.run_agent("--link http --state on --yes", "<<END\nhostlist=node1\nEND")
        .assert_never_prints("SWITCH plug node1");
}

#[test]
fn the_status_of_a_plugin_is_never_taken_for_a_state() {
    let site = Site::new();
    site.fixture.write_program("fence_web", MUTE_PLUGIN);

    let run = site.run_agent(AGREED, "<<END\nhostlist=2,3\npassword=x\nplug=3\nEND");

    run.assert_exit(Exit::Refused).assert_prints("cannot read the power state");
}

/// Returns a site whose agent has `disable` and the given `enable` in place of `reboot`.
fn with_fabric_agent(enable: &str) -> Site {
    let site = Site::new();
    site.fixture.edit("fence_web", "off reboot status", "off disable enable status");
    site.fixture.edit(
        "fence_web",
        "reboot) ",
        &format!("disable) switch off ;;\nenable) {enable} ;;\nreboot) "),
    );
    site
}

#[test]
fn disable_and_enable_of_a_fabric_agent_are_recorded() {
    let site = with_fabric_agent("switch on");

    site.run(AGREED).assert_success().assert_prints("SWITCH plug 3 with `disable` and `enable`");

    assert_eq!(site.switched(), "3 off, 3 on, 3 off, 3 on");
    site.fixture.run("test ./fence_web my/web --suite regression --action disable").assert_success();
}

#[test]
fn a_plug_is_restored_although_enable_is_broken() {
    let site = with_fabric_agent("exit 1");

    site.run(AGREED).assert_exit(Exit::Command).assert_prints("`enable` of plug 3");

    assert_eq!(site.switched(), "3 off, 3 on, 3 off, 3 on");
}

#[test]
fn the_plan_names_the_actions_that_are_left_out() {
    let site = Site::new();
    site.fixture.edit("fence_web", "off reboot status", "off reboot diag disable enable status");

    let run = site.run("--plug 3");

    run.assert_prints("`diag` is left out").assert_prints("`disable` is left out");
    run.assert_never_prints("with `disable`");
}

#[test]
fn the_state_for_a_plugin_is_asked_at_the_terminal() {
    let site = Site::new();
    site.fixture.write_program("fence_web", MUTE_PLUGIN);
    let command = site.command("--link http --plug 3,4", "<<END\nhostlist=3,4\npassword=x\nplug=3\nEND");
    let limit = Some(HANG_LIMIT.as_millis().try_into().unwrap());
    let mut terminal = rexpect::session::spawn_command(command, limit).unwrap();

    terminal.exp_string("on or off now?").unwrap();
    terminal.send_line("on").unwrap();

    assert!(
        terminal.exp_string("Is that safe?").unwrap().contains("SWITCH plug 3 on if no state can be read")
    );
}

#[test]
fn a_program_is_recorded_although_an_option_or_its_default_has_its_path() {
    for (device, tool) in [("switch", "--tool=./switch"), ("./switch", "")] {
        let fixture = Fixture::with_switch();
        let line = format!(
            "new --link command --device {device} --plug node1 --yes {SHORT_TEST} -- ./fence_switch {USUAL} {tool}"
        );

        let run = fixture.run_command(fixture.command(line.trim_end()).env("SWITCH_SECRET", PASSWORD));

        run.assert_prints("my/switch is ready").assert_never_prints("the draft is at fault");
    }
}

#[test]
fn an_agent_need_not_take_values_in_quotes() {
    let site = shared::PLAIN.copy();

    let run = site.fixture.run("test ./fence_web my/web --property every-action --action status --cases 30");

    run.assert_prints("checks passed").assert_never_prints("in quotes");
}

/// An agent that has neither `reboot` nor a default action.
const SERIAL_AGENT: &str = r#"#!/usr/bin/env bash
while IFS='=' read -r name value; do printf -v "$name" %s "$value"; done < <(if (($#)); then printf '%s\n' "${@#--}"; else cat; fi)
if [[ $action == metadata ]]; then
    echo '<resource-agent name="fence_line"><parameters>' '<parameter name="'{action,line,plug}'"/>'
    echo '</parameters><actions>' '<action name="'{on,off,status,metadata}'"/>' '</actions></resource-agent>'
    exit
fi
[[ $action ]] && exec 3<>"$line" && stty 9600 raw -echo <&3 || exit 1
ask() {
    printf '%s\r' "$1 $plug" >&3
    answer=
    until [[ $answer == *[a-z]*'>' ]]; do answer+=$(dd bs=99 count=1 <&3 2>/dev/null) || exit 1; done
}
[[ $action == status ]] || ask "$action"
ask status
case $action/$answer in status/*'is off'*) exit 2 ;; status/*'is on'* | */*"is $action"*) ;; *) exit 1 ;; esac
"#;

#[test]
fn a_device_on_a_serial_line_gets_a_verdict() {
    let fixture = Fixture::new();
    fixture.write_program("fence_line", SERIAL_AGENT);
    fixture.write("strip/device.toml", include_str!("line.toml"));
    let mut strip = ServingProgram::start(&mut fixture.command("emulate ./strip"));
    let path = strip.ready()["path"].as_str().unwrap().to_owned();

    let line = format!("new --device {path} --plug 3 --yes {SHORT_TEST} -- ./fence_line --line={path}");

    fixture.run(&line).assert_success().assert_prints("over serial:");
}

#[test]
fn a_call_that_was_recorded_with_snmp_v3_has_the_login_of_each_version() {
    let fixture = Fixture::new();
    let names = "action ip ipport username password plug community snmp_{version,sec_level,auth_prot,priv_prot,priv_passwd}";
    let agent = AGENT.replace("action ip ipport username password plug", names);
    let agent = agent
        .replace("\tsocket)", "\tcommunity | snmp_priv_passwd) echo \"got $name\" >&2; exit 1 ;;\n\tsocket)");
    fixture.write_program("fence_web", &agent);
    fixture.write("pdu/device.toml", include_str!("snmp.toml"));

    let line = "test ./fence_web ./pdu --action status --power on --fault=";

    fixture.run(line).assert_prints("got snmp_priv_passwd");
    fixture.run(&format!("{line} --option snmp_version=2c")).assert_prints("got community");
}
