//! The built-in agent describes the device, and nothing overrules it.

use super::*;

const SNMP_PDU: &str = "fence_apc_snmp ip=192.0.2.9 community=Secret-Pw-7 pcmk_host_map=n1:1;n2:2;n3:3";

fn with_labels(labels: [&str; 3]) -> DeviceAnswer {
    let rows =
        labels.iter().zip(1..).map(|(label, plug): (_, u8)| vec![plug.to_string(), (*label).to_owned()]);
    DeviceAnswer { plugs: Some(rows.collect()), ..state(true) }
}

/// Returns a machine whose device ignores SNMPv1, and gives this answer to SNMPv2c.
fn only_version_2c(agent: Script, answer: DeviceAnswer) -> ScriptedHost {
    let silence = no_state(FailedStage::Reach, Some(DeviceCode::Silence));
    let device =
        move |input: &str| Some(if input.contains("snmp_version=2c") { &answer } else { &silence }.clone());
    ScriptedHost { device: Box::new(device), ..ScriptedHost::new(agent) }
}

fn needs_version_2c(input: &str) -> (i32, &'static str) {
    (i32::from(!input.contains("snmp_version=2c")), "")
}

fn crossed_nodes(report: &CheckReport) -> Vec<&str> {
    let crossed = report.findings.iter().filter(|finding| finding.kind == FindingKind::CrossedNames);
    crossed.flat_map(|finding| &finding.nodes).map(String::as_str).collect()
}

#[test]
fn an_objection_counts_although_the_nodes_are_offline() {
    let offline = ScriptedHost::cib(&[HYPERVISOR], "").replace(
        "in_ccm='true' crmd='online' expected='member'",
        "in_ccm='false' crmd='offline' expected='down'",
    );

    let says_off: Script = |input| if input.ends_with("=status\n") { (2, "Status: OFF") } else { (0, "") };

    for (answer, expected) in [
        (state(false), CheckVerdict::Passed),
        (state(true), CheckVerdict::Failed),
        (no_state(FailedStage::Command, None), CheckVerdict::Failed),
        (no_state(FailedStage::Parse, None), CheckVerdict::Failed),
    ] {
        let report = ScriptedHost::with_device(says_off, answer).probe_text(&offline);
        assert_eq!(report.verdict, expected, "{report}");
    }

    let unreached = ScriptedHost::with_device(says_off, no_state(FailedStage::Reach, None));
    assert_ne!(unreached.probe_text(&offline).verdict, CheckVerdict::Passed);
}

#[test]
fn on_does_not_pass_if_the_built_in_agent_reads_something_else() {
    for answer in [state(false), no_state(FailedStage::Parse, None)] {
        let report = ScriptedHost::with_device(|_| (0, "Status: ON"), answer).probe(&[PDU], "");

        assert_ne!(report.verdict, CheckVerdict::Passed);
        assert!(report.answer().why.contains("is on, but fencelab's built-in agent"), "{report}");
    }
}

#[test]
fn the_installed_agent_lists_no_plugs_for_the_probe() {
    let host = ScriptedHost::with_device(|_| (0, "Status: ON"), with_labels(["a", "b", "c"]));

    assert_eq!(host.probe(&[PDU], "").verdict, CheckVerdict::Passed);
    assert!(host.inputs.into_inner().iter().all(|input| !input.ends_with("=list\n")));
}

#[test]
fn a_label_with_the_name_of_another_node_is_a_finding() {
    for (labels, expected) in [
        (["n1", "n2", "n3"], &[][..]),
        (["Outlet 1", "n20", "n3 and n1"], &[]),
        (["n1", "n3", "n2"], &["n2", "n3"]),
        (["n1PS1", "n3PS1", "n2PS1"], &["n2", "n3"]),
        (["N2 PSU-A", "n2.example.org", "rack4.n1"], &["n1", "n3"]),
    ] {
        let report = ScriptedHost::with_device(|_| (0, ""), with_labels(labels)).probe(&[PDU], "");
        assert_eq!(crossed_nodes(&report), expected, "{report}");
    }
}

#[test]
fn the_labels_of_an_agent_without_a_counterpart_are_compared_too() {
    let (report, _) =
        probe(PDU, |input| (0, if input.ends_with("=list\n") { "1,n1\n2,n3\n3,n2" } else { "" }));

    assert_eq!(crossed_nodes(&report), ["n2", "n3"]);
}

#[test]
fn the_name_of_a_redfish_system_is_its_label() {
    let systems = Some(vec![vec!["/s/7".to_owned(), "n1".to_owned()]]);
    let answer = DeviceAnswer { system: Some("/s/7".to_owned()), systems, ..state(true) };
    let device = "fence_redfish ip=192.0.2.9 username=u password=p systems_uri=/s/7 pcmk_host_list=n3";

    assert_eq!(crossed_nodes(&ScriptedHost::with_device(|_| (0, ""), answer).probe(&[device], "")), ["n3"]);
}

#[test]
fn a_device_with_crossed_labels_gets_no_command() {
    let sound = only_version_2c(needs_version_2c, with_labels(["n1", "n2", "n3"])).probe(&[SNMP_PDU], "");
    assert_eq!(fixes(&sound), ["pcs stonith update fence snmp_version=2c"]);

    let device = format!("{SNMP_PDU} power_wiat=2");
    let crossed = only_version_2c(needs_version_2c, with_labels(["n1", "n3", "n2"])).probe(&[&device], "");
    assert!(!crossed.to_string().contains("pcs stonith"), "{crossed}");
}

#[test]
fn a_node_whose_name_is_on_another_plug_is_a_finding() {
    for (device, labels, expected) in [
        ("n1:1", ["nas", "n1", ""], &["n1"][..]),
        ("n1:1", ["n1", "n1 BMC", ""], &[]),
        ("n1:1,2", ["", "n1", ""], &[]),
    ] {
        let device = PDU.replace("n1:1;n2:2;n3:3", device);
        let report = ScriptedHost::with_device(|_| (0, ""), with_labels(labels)).probe(&[&device], "");
        assert_eq!(crossed_nodes(&report), expected, "{report}");
    }
}

#[test]
fn a_crossed_label_withholds_the_commands_for_other_devices_of_both_nodes() {
    // Only the first device has a crossed label, which names the node of the second.
    let devices = ["n1:1", "n2:2"].map(|map| SNMP_PDU.replace("n1:1;n2:2;n3:3", map));
    let host = only_version_2c(needs_version_2c, with_labels(["n2", "n2 PSU", ""]));

    let report = host.probe(&[&devices[0], &devices[1]], "");

    assert_eq!(crossed_nodes(&report), ["n1"]);
    assert!(!fixes(&report).iter().any(|fix| fix.contains("snmp_version")), "{report}");
}

#[test]
fn a_bmc_that_answers_in_the_old_protocol_keeps_it() {
    let device = BMC.replace(" lanplus=1", "");

    let report = ScriptedHost::with_device(|_| (0, "Status: ON"), state(true)).probe(&[&device], "");

    assert!(!report.to_string().contains("lanplus"), "{report}");
}

#[test]
fn a_change_gets_no_command_unless_both_agents_agree() {
    let says_off: Script =
        |input| if input.contains("snmp_version=2c") { (2, "Status: OFF") } else { (1, "") };

    assert_eq!(fixes(&only_version_2c(says_off, state(true)).probe(&[SNMP_PDU], "")), [""; 0]);
    assert!(
        !ScriptedHost::with_working_device(says_off)
            .probe(&[SNMP_PDU], "")
            .to_string()
            .contains("snmp_version")
    );
}

#[test]
fn hidden_outlets_are_not_blamed_on_the_version() {
    let says_off: Script =
        |input| if input.contains("snmp_version=2c") { (2, "Status: OFF") } else { (1, "") };
    let hidden = DeviceAnswer { plugs: Some(Vec::new()), ..no_state(FailedStage::Command, None) };
    let report = ScriptedHost::with_device(says_off, hidden).probe(&[SNMP_PDU], "");

    assert!(report.answer().why.contains("shows no outlets"), "{report}");
    assert!(!report.to_string().contains("snmp_version"), "{report}");
}

#[test]
fn a_bmc_that_falls_silent_during_the_login_gets_no_experiment() {
    let host = ScriptedHost::failing(FailedStage::Login, Some(DeviceCode::Silence));

    assert_eq!(causes(&host.probe(&[BMC], "")), ["no-answer"]);
    assert_eq!(host.built_in_inputs.into_inner().len(), 1);
}

#[test]
fn an_agent_that_may_log_in_twice_is_not_run_after_a_refusal() {
    let host = ScriptedHost::failing(FailedStage::Login, Some(DeviceCode::Login));

    assert_eq!(causes(&host.probe(&[PDU], "")), ["login-refused"; 3]);
    assert_eq!((host.built_in_inputs.borrow().len(), host.inputs.borrow().len()), (1, 0));
}

#[test]
fn a_server_with_a_refused_host_key_gets_no_password_from_the_built_in_agent() {
    let ssh: SshScript = |words| {
        if words.contains("Checking=no") {
            "u@h: Permission denied (password)."
        } else {
            "Host key verification failed."
        }
    };
    let host = ScriptedHost { ssh, ..ScriptedHost::with_working_device(|_| (1, "")) };

    assert_eq!(causes(&host.probe(&[HYPERVISOR], "")), ["host-key-refused"; 3]);
    assert_eq!(host.built_in_inputs.into_inner(), [""; 0]);
}
