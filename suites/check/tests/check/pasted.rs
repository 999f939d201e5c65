//! Clusters that cannot fence, or fence the wrong node, as pasted commands.

use fencelab_check::{
    CallOutcome, CheckInput, CheckPeers, CheckReport, CheckVerdict, MistakenSetting, PlannedCall,
    RehearsedMistake, check, check_with, known_agent,
};

use crate::common::kinds;

fn check_text(text: &str) -> CheckReport {
    let now = jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC);
    check(CheckInput::read(text.as_bytes()).unwrap(), &known_agent, &now).unwrap()
}

fn fixes(report: &CheckReport) -> Vec<&str> {
    report.findings.iter().flat_map(|finding| &finding.fix.pcs).map(String::as_str).collect()
}

fn with_vcenter(nodes: &str, options: &str) -> String {
    format!(
        "pcs cluster setup c {nodes}\npcs stonith create f fence_vmware_rest ip=192.0.2.5 username=a password=b {options}\n"
    )
}

#[test]
fn a_plug_that_is_named_after_another_node_is_found_and_asked_for() {
    for (nodes, map, expected) in [
        ("n1 n2", "n1:vm-n1;n2:vm-n2", ""),
        ("n1 n10", "n1:vm-n1;n10:vm-n10", ""),
        ("n1 n2", "n1:vm-n2;n2:vm-n1", "crossed-names"),
        ("n1.example.com n2.example.com", "n1.example.com:n2;n2.example.com:n1", "crossed-names"),
        ("n1 n2", "n1:n2;n2:n1", "shared-plug"),
    ] {
        let report = check_text(&with_vcenter(nodes, &format!("pcmk_delay_max=15 pcmk_host_map='{map}'")));
        assert_eq!(kinds(&report), expected, "{report}");
        for fix in fixes(&report).iter().filter(|fix| fix.contains("pcmk_host_map")) {
            assert_eq!(fix.matches(":<PLUG").count(), 2, "{fix}");
        }
    }
}

#[test]
fn a_bmc_of_another_node_or_without_the_right_to_switch_is_found() {
    for (options, expected) in [
        ("ip=n1-ilo", ""),
        ("ip=n2-ilo.example.com", "crossed-names"),
        ("ip=n1-ilo privlvl=USER", "invalid-value"),
    ] {
        let create = "pcs stonith create f1 fence_ipmilan username=a password=b lanplus=1";
        let other = create.replace("f1", "f2");
        let report = check_text(&format!(
            "pcs cluster setup c n1 n2\n{create} {options} pcmk_host_list=n1 pcmk_delay_base=9\n{other} ip=192.0.2.2 pcmk_host_list=n2\n"
        ));
        assert_eq!(kinds(&report), expected, "{report}");
    }
}

#[test]
fn an_old_pacemaker_has_no_delay_for_each_node() {
    let with_version = |version: &str, options: &str| {
        let device = with_vcenter("n1 n2", &format!("pcmk_host_map='n1:a;n2:b' {options}"));
        check_text(&format!("{device}pcs property set dc-version={version}\n"))
    };
    let per_node = "pcmk_delay_base='n1:15s;n2:0s'";
    assert_eq!(kinds(&with_version("2.1.2", per_node)), "");
    let old = with_version("1.1.19", per_node);
    assert_eq!(kinds(&old), "fence-race");
    assert!(fixes(&old).is_empty() && old.to_string().contains("a separate device for each node"), "{old}");
    assert_eq!(kinds(&with_version("1.1.19", "pcmk_delay_max=15s")), "");
}

#[test]
fn settings_with_which_sbd_resets_nothing_are_errors() {
    for (setting, expected) in [
        ("SBD_DEVICE=/dev/a\nSBD_OPTS=\"-Z -Z\"", "unsafe-sbd"),
        ("SBD_DEVICE=\"/dev/a /dev/b\"", "broken-sbd"),
        ("SBD_DEVICE=/dev/a", ""),
    ] {
        let report = check_text(&format!(
            "pcs cluster setup c n1 n2 n3\npcs stonith create f fence_sbd\nSBD_PACEMAKER=yes\nSBD_WATCHDOG_DEV=/dev/watchdog\n{setting}\n"
        ));
        assert_eq!(kinds(&report), expected, "{report}");
    }
}

#[test]
fn prose_does_not_hide_an_agents_error_and_a_mistyped_password_is_masked() {
    let report = check_text(
        "It failed with \"Couldn't fence n2: No data available\".\n\
         Jun 17 10:36:05 n1 pacemaker-fenced[1]:  notice: Requesting peer fencing (reboot) targeting n2\n\
         Jun 17 10:36:13 n1 pacemaker-fenced[1]:  warning: fence_ipmilan[5] stderr: [ ERROR: Parse error: Ignoring unknown option 'pasword=Walnut77' ]\n\
         Jun 17 10:36:14 n1 pacemaker-fenced[1]:  error: Operation 'reboot' targeting n2 by n1 for pacemaker-controld.1@n1: Error\n",
    );
    let json = serde_json::to_string(&report).unwrap();
    assert!(
        json.contains("pasword") && !json.contains("Walnut77") && !json.contains("No data available"),
        "{report}"
    );
}

#[test]
fn a_watchdog_timeout_of_zero_is_an_error_without_disks() {
    let report = check_text(
        "pcs cluster setup c n1 n2 n3\npcs property set stonith-watchdog-timeout=10\n\
         SBD_PACEMAKER=yes\nSBD_WATCHDOG_DEV=/dev/watchdog\nSBD_WATCHDOG_TIMEOUT=0\n",
    );
    assert!(report.findings.iter().any(|it| it.reason.starts_with("The watchdog timeout is 0")), "{report}");
    assert_eq!(report.verdict, CheckVerdict::Failed);
}

#[test]
fn a_note_about_a_device_does_not_hide_its_failed_rehearsal() {
    // Without systems_uri, this agent gets a note of the kind lying-option.
    let create = |node: u8| {
        format!(
            "pcs stonith create f{node} fence_redfish ip=192.0.2.{node} username=a password=b pcmk_host_list=n{node}\n"
        )
    };
    let text = format!("pcs cluster setup c n1 n2 n3\n{}", String::from_iter([1, 2, 3].map(create)));
    let setting = MistakenSetting::Option("power_wait".to_owned());
    let mistakes = vec![RehearsedMistake { setting, is_lie: true, said: "Success".to_owned() }];
    let outcome = CallOutcome::Played {
        model: "a/b".to_owned(),
        seconds: 1,
        left_out: Vec::new(),
        supplied: Vec::new(),
        mistakes,
    };
    let rehearse = |calls: &[PlannedCall]| vec![outcome.clone(); calls.len()];
    let now = jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC);
    let input = CheckInput::read(text.as_bytes()).unwrap();
    let report = check_with(
        input,
        &known_agent,
        CheckPeers { rehearse: Some(&rehearse), ..CheckPeers::default() },
        &now,
    )
    .unwrap();
    assert_eq!(kinds(&report), "rehearsal-lied", "{report}");
    assert!(report.nodes.iter().all(|node| node.best_seconds.is_none()), "{report}");
}
