//! `compare` and `merge` tell apart what could not be tested, also where names differ only in digits.

use serde_json::json;

use crate::fixture::agents::{FIX, PDU, sample_agent};
use crate::fixture::{Exit, Fixture};

/// Tests two agents, of which these do not start, and writes the report in the present format and in format 1.10.
fn run(fixture: &Fixture, name: &str, broken: &[&str]) {
    for agent in ["fence_ilo3", "fence_ilo4"] {
        let text =
            if broken.contains(&agent) { "#!/bin/sh\nexit 1\n".to_owned() } else { sample_agent(&[FIX]) };
        fixture.write_program(&format!("{name}/{agent}"), &text);
    }
    let agents = format!("--agent {name}/fence_ilo3 --agent {name}/fence_ilo4");
    fixture.run(&format!("test {PDU} {agents} --action off --power on --fault= --json {name}.json"));
    save_as_old_format(fixture, name);
}

fn save_as_old_format(fixture: &Fixture, name: &str) {
    let mut report = fixture.read_json(&format!("{name}.json"));
    report["format"] = json!("1.10");
    report.as_object_mut().unwrap().remove("untested").unwrap();
    // The releases of that format had other words for an idle fault.
    let text = report
        .to_string()
        .replace("`drop@nth=999` was never triggered, because", "drop@nth=999 never acted:");
    fixture.write(&format!("{name}-1.10.json"), text);
}

fn assert_compares(fixture: &Fixture, old: &str, new: &str, exit: Exit) {
    for (old_format, new_format) in [("", ""), ("-1.10", ""), ("", "-1.10"), ("-1.10", "-1.10")] {
        fixture.run(&format!("compare {old}{old_format}.json {new}{new_format}.json")).assert_exit(exit);
    }
}

#[test]
fn an_agent_is_lost_although_its_namesake_never_started() {
    let fixture = Fixture::new();
    run(&fixture, "old", &["fence_ilo3"]);
    run(&fixture, "same", &["fence_ilo3"]);
    run(&fixture, "both", &["fence_ilo3", "fence_ilo4"]);
    run(&fixture, "other", &["fence_ilo4"]);

    assert_compares(&fixture, "old", "same", Exit::Success);
    assert_compares(&fixture, "old", "both", Exit::Findings);
    assert_compares(&fixture, "old", "other", Exit::Findings);
}

#[test]
fn a_merged_report_names_each_agent_that_did_not_start() {
    let fixture = Fixture::new();
    run(&fixture, "a", &["fence_ilo3"]);
    run(&fixture, "b", &["fence_ilo4"]);

    let merged = fixture.run_with_report("merge a.json b-1.10.json");

    let parts = merged.report()["untested"].as_array().unwrap();
    assert_eq!(parts.len(), 2);
    for (part, agent) in parts.iter().zip(["a/fence_ilo3", "b/fence_ilo4"]) {
        assert_eq!(part["reason"], "agent-not-loaded");
        assert!(part["agent"].as_str().unwrap().ends_with(agent), "{part}");
    }
}

#[test]
fn a_trouble_on_one_device_does_not_excuse_that_on_another() {
    let fixture = Fixture::with_sample_agent(&[FIX]);
    for device in ["pdu1", "pdu2"] {
        fixture.copy("transcripts/corpus/apc/rpdu-cli/device.toml", &format!("my/{device}/device.toml"));
    }
    for (name, devices) in [("one", "--device ./my/pdu1"), ("two", "--device ./my/pdu1 --device ./my/pdu2")] {
        let case = "--action off --power on --fault drop@nth=999";
        let line = format!(
            "test ./fence_mine {} {case} --json {name}.json",
            PDU.replace("--device apc/rpdu-cli", devices)
        );
        fixture.run(&line).assert_exit(Exit::Untested);
        save_as_old_format(&fixture, name);
    }

    assert_compares(&fixture, "one", "two", Exit::Untested);
    fixture.run("compare one.json two.json").assert_prints("pdu2").assert_never_prints("pdu1");
    assert_compares(&fixture, "two", "one", Exit::Success);
}

#[test]
fn each_agent_gets_the_endpoint_of_its_own_protocol() {
    for agent in ["fence_ipmilan", "fence_redfish"] {
        let line = format!("test builtin:{agent} generic/bmc --action off --cases 5");

        Fixture::new().run(&line).assert_success().assert_never_prints("CANNOT FENCE");
    }
}

#[test]
fn an_agent_of_another_protocol_gets_no_verdict() {
    let run = Fixture::new().run("test builtin:fence_redfish dell/idrac9 --action off --cases 5");

    run.assert_prints("dell/idrac9 has only ipmi").assert_never_prints("CANNOT FENCE");
}

#[test]
fn an_agent_of_another_protocol_is_not_advised_to_use_the_host_network() {
    let fixture = Fixture::new();
    fixture.write_program(
        "fence_web",
        r#"#!/bin/sh
case "$* $(cat)" in *metadata*) ;; *) exit 1 ;; esac
echo '<resource-agent name="fence_web"><parameters>
<parameter name="ip"><content type="string"/></parameter>
<parameter name="ipport"><content type="integer" default="443"/></parameter>
</parameters><actions><action name="off"/><action name="status"/></actions></resource-agent>'
"#,
    );

    let run = fixture.run("test ./fence_web dell/idrac9 --action off --cases 5");

    run.assert_prints("dell/idrac9 has only ipmi").assert_never_prints("--host-network");
}
