//! Nothing passes without an observation, and a finding blames only what it needs.

use std::process::Command;

use serde_json::json;

use crate::process::{all_output, run};
use crate::sample_agent::{AgentFolder, FIX, NO_ORDER, PDU};

#[test]
fn the_command_of_a_finding_shows_it_until_the_agent_is_fixed() {
    let shop = AgentFolder::new(&[]);
    let found = shop
        .run("r.json", &format!("test ./fence_mine {PDU} --action off --fault state-unknown"))
        .expect(1, "(lie)");
    let again = || {
        let line = found.report["findings"][0]["replay"].as_str().unwrap().replacen("fencelab", "\"$0\"", 1);
        run(Command::new("sh").args(["-c", &line, env!("CARGO_BIN_EXE_fencelab")]).current_dir(shop.path()))
    };
    let output = again();
    assert!(
        output.status.code() == Some(1) && all_output(&output).contains("olStatus 3"),
        "{}",
        all_output(&output)
    );
    shop.write_agent(&[FIX]);
    let output = again();
    assert!(
        output.status.success() && all_output(&output).contains("the agent reported a failure"),
        "{}",
        all_output(&output)
    );
}

#[test]
fn a_fault_that_never_acted_is_no_pass() {
    let shop = AgentFolder::new(&[]);
    for (device, fault, why) in [
        ("apc/rpdu", "error(http-500)", "snmp has no error(http-500)"),
        ("apc/rpdu", "split-word(before)", "snmp has no split-word(before)"),
        ("apc/rpdu", "state(sleeping)", "the device has no state `sleeping`"),
        ("apc/rpdu", "drop@status,nth=900", "within its scope"),
        ("apc/rpdu", "cut(60000)", "within its scope"),
        ("apc/rpdu", "delay(1ms)+not-done@on", "the fault not-done@on never acted"),
        ("apc/rpdu-cli", "duplicate", "telnet has no duplicate"),
    ] {
        let ran = shop.run("r.json", &format!("test builtin {device} --action off --fault {fault}"));
        assert_eq!(ran.expect(8, "never acted").expect(8, why).report["holds"], false);
    }
    shop.run("r.json", "test builtin apc/rpdu --fault not-done@on")
        .expect(0, "not-done@on never acted in this run");
}

#[test]
fn a_named_property_that_was_not_observed_is_no_pass() {
    let shop = AgentFolder::new(&[]);
    shop.run("r.json", "test builtin apc/rpdu --property segmentation --cases 5")
        .expect(8, "segmentation was not observed");
    shop.run("r.json", "test builtin apc/rpdu --property idempotent --action off --power on --fault=")
        .expect(8, "idempotent was not observed: the plug had another state");
    shop.run("r.json", "test builtin apc/rpdu --property idempotent --action off --power off --fault=")
        .expect(0, "all holds");
}

#[test]
fn no_leak_holds_only_where_the_arguments_were_watched() {
    let status = format!("test ./fence_mine {PDU} --action status --fault=");
    let leak = ("\nlog_in\n", "\n(env -i /bin/echo \"-P$password\" \"$0\" >/dev/null)\nlog_in\n");
    let shop = AgentFolder::new(&[leak]);
    assert_eq!(shop.run("r.json", &status).expect(0, "").cell("no-leak")["result"], "not-run");
    shop.run("r.json", &format!("{status} --property no-leak"))
        .expect(1, "the password appears in the arguments of env");
    shop.write_agent(&[("\nlog_in\n", "\n/bin/echo \"$plug\" >/dev/null\nlog_in\n")]);
    let sound = shop.run("r.json", &format!("{status} --property no-leak")).expect(0, "all holds");
    assert!(
        sound.cell("no-leak")["evidence"].as_str().unwrap().contains("in the arguments of 2 programs"),
        "{}",
        sound.text
    );
}

#[test]
fn a_finding_blames_no_fault_that_it_does_not_need() {
    let shop = AgentFolder::new(&[NO_ORDER]);
    let ran = shop
        .run("r.json", &format!("test ./fence_mine {PDU} --action off --fault split-word(before)"))
        .expect(1, "");
    let findings = ran.report["findings"].as_array().unwrap();
    assert!(findings.iter().all(|it| it["fault"] == "" && it["property"] != "segmentation"), "{}", ran.text);
    assert_eq!(ran.cell("segmentation")["reason"], "the case also fails without its fault");
}

#[test]
fn the_name_of_a_known_agent_excuses_nothing() {
    let shop = AgentFolder::new(&[NO_ORDER]);
    std::fs::rename(shop.path().join("fence_mine"), shop.path().join("fence_cyberpower_ssh")).unwrap();
    let ran = shop.run(
        "r.json",
        &format!("test ./fence_cyberpower_ssh {PDU} --suite properties --action off --cases 1"),
    );
    assert!(
        ran.expect(1, "no-false-off").report["findings"]
            .as_array()
            .unwrap()
            .iter()
            .all(|it| it["expected"].is_null())
    );
}

#[test]
fn a_test_completes_the_set_and_a_hunt_says_that_it_did_not() {
    let shop = AgentFolder::new(&[]);
    let test = shop
        .run("r.json", "test builtin apc/rpdu --suite properties --budget 0s")
        .expect(0, "The run is complete: all ");
    let coverage = &test.report["coverage"][0];
    assert_eq!((&coverage["basics-left"], &coverage["played"]), (&json!(0), &test.report["cases"]));
    assert!(coverage["played"].as_u64() > Some(40), "{}", test.text);
    let hunt =
        shop.run("r.json", "hunt builtin apc/rpdu --cases 3").expect(0, "The run is not complete: it lacks ");
    assert!(hunt.text.contains("\nno findings: "));
    shop.run("r.json", "hunt builtin apc/rpdu --budget 0s").expect(8, "nothing was tested: out of time");
}

#[test]
fn both_verbs_take_agents_and_devices_in_any_form() {
    let shop = AgentFolder::new(&[]);
    for words in [
        "builtin hpe/ilo4",
        "hpe/ilo4 builtin",
        "--agent builtin --device hpe/ilo4",
        "builtin --device hpe/ilo4",
    ] {
        let [test, hunt] = ["test --suite properties", "hunt"]
            .map(|verb| shop.run("r.json", &format!("{verb} {words} --cases 9")));
        assert_eq!(test.report["coverage"][0]["passed"], hunt.report["coverage"][0]["passed"], "{words}");
        assert_eq!(
            (test.code, hunt.code, &hunt.report["devices"][0]["id"]),
            (Some(0), Some(0), &json!("hpe/ilo4"))
        );
    }
    let output = run(crate::process::fencelab().args(["test", "./fence_mine"]).current_dir(shop.path()));
    assert!(all_output(&output).contains("say which device it is for: --device"), "{}", all_output(&output));
}
