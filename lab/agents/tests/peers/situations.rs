//! A finding describes a situation of a cluster: the agent's own defaults, a true state of the device, and a
//! workaround that was played.

use serde_json::Value;

use crate::fixture::{Exit, Fixture, Run};

fn fence(device: &str, agent: &str, words: &str) -> Run {
    Fixture::new().run_with_report(&format!("test {device} --agent /usr/sbin/{agent} --power on {words}"))
}

fn unsafe_cause(run: &Run) -> &Value {
    let cause = &run.assert_exit(Exit::Findings).report()["causes"][0];
    assert_eq!(cause["harm"], "unsafe", "{}", run.text());
    cause
}

#[test]
fn fence_sbd_reboots_with_its_default_method_and_the_workaround_passes() {
    let case = "--property no-false-off --action reboot --plug node3 --shape variant=read-only --fault=";

    let run = fence("clusterlabs/sbd", "fence_sbd", case);
    // No message can be written to this disk, with any method.
    let workaround = unsafe_cause(&run)["workaround"].as_str().unwrap();
    assert!(workaround.starts_with("set method=onoff; this only removes the false report"), "{workaround}");
    fence("clusterlabs/sbd", "fence_sbd", &format!("{case} --option method=onoff")).assert_success();
}

#[test]
fn an_old_baseline_of_fence_sbd_is_played_with_the_method_that_it_had() {
    let fixture = Fixture::new();
    let test = "test clusterlabs/sbd --agent /usr/sbin/fence_sbd --suite properties --property no-false-off --no-expected";
    let case = "--action reboot --power on --shape variant=just-written --option method=onoff --fault=";
    let mut old = fixture.run_with_report(&format!("{test} {case}")).report().clone();
    // That method was the lab's own, so a report did not list it among the options.
    old["findings"][0]["options"] = serde_json::json!([]);
    fixture.write("old.json", old.to_string());

    let run = fixture.run(&format!("{test} --action reboot --cases 1 --baseline old.json"));

    run.assert_success().assert_prints("0 new, 1 unchanged");
}

#[test]
fn naming_the_system_is_the_workaround_for_a_bmc_with_several() {
    let case = "--property no-false-off --action off --shape quirk=hypervisor --fault=";
    let run = fence("generic/redfish", "fence_redfish", case);

    let cause = unsafe_cause(&run);
    assert!(cause["workaround"].as_str().unwrap().starts_with("set systems_uri=/redfish/v1/Systems/"));
    assert!(cause["title"].as_str().unwrap().contains("if the device lists several systems"), "{cause}");
    // The lines that read the state are right. The agent has chosen the wrong system.
    let finding = &run.findings()[0];
    assert_eq!((&finding["place"], &finding["function"]), (&Value::Null, &"find_systems_resource".into()));
}

#[test]
fn no_line_is_blamed_for_the_wrong_system_of_a_site_variant_either() {
    let run =
        fence("openbmc/redfish-hypervisor", "fence_redfish", "--property no-false-off --action off --fault=");

    unsafe_cause(&run);
    assert_eq!(run.findings()[0]["place"], Value::Null);
    run.assert_never_prints("decided at").assert_never_prints("even on a healthy device");
}

#[test]
fn the_builtin_agent_is_the_workaround_where_no_option_helps() {
    let case = "--property no-false-off --action off --fault value(0)";
    let run = fence("apc/rpdu", "fence_apc_snmp", case);

    let workaround = unsafe_cause(&run)["workaround"].as_str().unwrap();
    assert!(workaround.starts_with("use fencelab's own fence_apc_snmp"), "{workaround}");
}

#[test]
fn the_builtin_agent_fences_on_a_host_with_another_language() {
    let case = "--property no-false-off --action off --plug vm3 --shape variant=translated --fault=";

    let run = fence("libvirt/virsh", "fence_virsh", case);
    assert_eq!(unsafe_cause(&run)["workaround"], "use fencelab's own fence_virsh");

    let own =
        Fixture::new().run(&format!("test libvirt/virsh --agent builtin:fence_virsh --power on {case}"));
    own.assert_success().assert_prints("Success: Powered OFF");
}

#[test]
fn a_workaround_that_cannot_fence_in_its_case_says_so() {
    for (device, agent, case) in [
        ("oracle/virtualbox", "fence_vbox", "--action off --plug vm3 --fault state(teleported)"),
        ("generic/bmc", "fence_ipmilan", "--action reboot --option method=cycle --fault not-done"),
        ("raritan/dominion-px-clp", "fence_raritan", "--action off --plug 3 --fault flap(1200ms)"),
    ] {
        let run = fence(device, agent, &format!("--property no-false-off {case}"));

        let workaround = unsafe_cause(&run)["workaround"].as_str().unwrap();
        assert!(workaround.contains("only removes the false report"), "{workaround}");
        assert_eq!(run.findings()[0]["workaround-fails-to-fence"], true);
    }
}

#[test]
fn a_sleeping_blade_is_documented_and_a_false_state_is_not() {
    for (device, agent, case, rating) in [
        ("ibm/bladecenter", "fence_ibmblade", "--power on --fault state(standby)", "unsafe"),
        ("hpe/ilo2-ribcl", "fence_ilo2", "--power off --fault state(on)", "possibly-unsafe"),
    ] {
        let test = format!("test {device} --agent /usr/sbin/{agent} --action off {case}");
        let run = Fixture::new().run_with_report(&test);

        assert_eq!(run.report()["verdicts"][0]["rating"], rating, "{}", run.text());
    }
}

#[test]
fn an_option_that_changes_nothing_is_no_workaround() {
    let case = "--property no-false-off --action off --plug LNX49 --option missing_as_off=0 --fault=";
    let run = fence("ibm/zvm-smapi", "fence_zvmip", case);

    assert_eq!(unsafe_cause(&run)["workaround"], Value::Null);
}

#[test]
fn an_ignored_false_ssl_insecure_is_the_bug_of_the_library() {
    let case = "--property obeys-options --action status --option ssl_insecure=0 --fault=";
    let run = fence("generic/redfish", "fence_redfish", case);

    assert_eq!(run.findings()[0]["cause-key"]["library-bug"], "false-flag-is-set");
}

#[test]
fn a_power_command_ends_the_sleep_of_a_machine() {
    let case = "--property no-false-off --action off --plug node3 --fault state(suspended)";
    let run = fence("xenserver/xapi", "fence_xenapi", case);

    run.assert_success().assert_prints("Success: Powered OFF");
}

#[test]
fn on_resumes_a_sleeping_machine_although_the_device_refuses_it_for_a_running_one() {
    let case = "--property every-action --action on --plug node3 --fault state(suspended)";

    fence("vmware/vsphere", "fence_vmware_soap", case).assert_success().assert_prints("Success: Powered ON");
}

#[test]
fn a_finding_says_that_the_machine_only_sleeps() {
    let case = "--property no-false-off --action off --plug node3 --fault state(suspended)";
    let run = fence("vmware/vcenter-rest", "fence_vmware_rest", case);

    assert!(unsafe_cause(&run)["title"].as_str().unwrap().contains("the machine only sleeps"));
    assert_eq!(run.findings()[0]["asleep"], true);
}

#[test]
fn the_set_tries_plug_0_of_a_switch() {
    let words = "--suite properties --property right-plug --action off --first";
    let run = fence("lindy/ipower-classic-8", "fence_lindypdu", words);

    unsafe_cause(&run);
    assert_eq!(run.findings()[0]["plugs"][0], "1:0");
}
